//! Validates schedules and startup tasks, and fills in their defaults.

use std::collections::BTreeMap;

use cabloy_crds::{
    agent_config, cron,
    duration::Duration,
    resource::{CatchUp, Schedule, StartupRun, StartupTask},
    retry::{Retry, RetrySpec},
    workdays::Workdays,
};

use super::{
    ValidationError, is_label,
    targets::{self, TargetContext},
};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(300);

const DEFAULT_STARTUP_TIMEOUT: Duration = Duration::from_secs(600);

/// Maximum age of a missed tick that can still run.
const LONGEST_WINDOW: Duration = Duration::from_secs(8_760 * 3_600);

/// Resolves schedules and startup tasks.
pub(super) fn resolve(
    context: &TargetContext,
    calendars: &BTreeMap<&str, Workdays>,
    schedules: &[Schedule],
    startups: &[StartupTask],
    refusals: &mut Vec<ValidationError>,
) -> (Vec<agent_config::Schedule>, Vec<agent_config::Startup>) {
    check_names(
        "schedules",
        schedules.iter().map(|schedule| schedule.name.as_str()),
        refusals,
    );
    check_names(
        "startups",
        startups.iter().map(|task| task.name.as_str()),
        refusals,
    );
    check_order(startups, refusals);
    let schedules = schedules
        .iter()
        .filter_map(|one| schedule(context, calendars, one, refusals))
        .collect();
    let startups = startups
        .iter()
        .filter_map(|one| startup(context, one, refusals))
        .collect();
    (schedules, startups)
}

fn check_names<'a>(
    list: &str,
    names: impl Iterator<Item = &'a str>,
    refusals: &mut Vec<ValidationError>,
) {
    let mut seen = Vec::new();
    for (index, name) in names.enumerate() {
        if !is_label(name) || name.len() > 63 {
            refusals.push(ValidationError::invalid(
                format!("{list}[{index}].name"),
                "must be lower-case letters, digits and '-'",
            ));
        }
        if seen.contains(&name) {
            refusals.push(ValidationError::invalid(
                format!("{list}[{index}].name"),
                format!("{name} is used twice: rename one of them"),
            ));
        }
        seen.push(name);
    }
}

fn schedule(
    context: &TargetContext,
    calendars: &BTreeMap<&str, Workdays>,
    schedule: &Schedule,
    refusals: &mut Vec<ValidationError>,
) -> Option<agent_config::Schedule> {
    let before = refusals.len();
    let Schedule {
        name,
        cron: expression,
        every,
        time_zone,
        calendar,
        overlap,
        catch_up,
        jitter,
        timeout,
        on_timeout,
        retry: retries,
        suspend,
        pause_on_failure,
        tenants,
        takes_over,
        target: called,
    } = schedule;
    let field = |part: &str| format!("schedules[{name}].{part}");
    let mut refuse = |refusal: ValidationError| refusals.push(refusal);

    check_cron(schedule, &field, &mut refuse);
    let workdays = calendar
        .as_ref()
        .and_then(|name| calendars.get(name.as_str()));
    if let (Some(name), None) = (calendar, workdays) {
        refuse(ValidationError::invalid(
            field("calendar"),
            format!("there is no calendar {name}: correct the name, or add it to calendars"),
        ));
    }
    if let Some(every) = every
        && every.as_millis() < 1_000
    {
        refuse(ValidationError::invalid(
            field("every"),
            "must be at least 1s",
        ));
    }
    if let (Some(every), Some(jitter)) = (every, jitter)
        && jitter >= every
    {
        refuse(ValidationError::invalid(
            field("jitter"),
            format!("must be shorter than every ({every}), or ticks would change places"),
        ));
    }
    let timeout = timeout.unwrap_or(DEFAULT_TIMEOUT);
    if timeout.as_millis() < 1_000 {
        refuse(ValidationError::invalid(
            field("timeout"),
            "must be at least 1s",
        ));
    }
    let window = catch_up.as_ref().and_then(|catch_up| catch_up.window);
    if window.is_some_and(|window| window > LONGEST_WINDOW) {
        refuse(ValidationError::invalid(
            field("catchUp.window"),
            format!("must be at most {LONGEST_WINDOW}"),
        ));
    }
    let retry = retry(retries.as_ref(), Retry::SCHEDULE, &field, refusals);
    let target = targets::of_schedule(context, called, tenants.as_ref(), &field, refusals);
    (refusals.len() == before).then_some(())?;
    Some(agent_config::Schedule {
        name: name.clone(),
        cron: expression.clone(),
        every_ms: every.map(Duration::as_millis),
        time_zone: time_zone.clone().unwrap_or_else(|| "UTC".to_owned()),
        workdays: workdays.cloned(),
        overlap: overlap.unwrap_or_default(),
        jitter_ms: jitter.map(Duration::as_millis).unwrap_or_default(),
        timeout_ms: timeout.as_millis(),
        on_timeout: on_timeout.unwrap_or_default(),
        retry,
        suspend: suspend.unwrap_or_default(),
        catch_up: resolved_catch_up(catch_up.as_ref()),
        pause_on_failure: pause_on_failure.unwrap_or_default(),
        // `annotations` adds these.
        triggers: Vec::new(),
        backfills: Vec::new(),
        rewind: None,
        takes_over: takes_over.clone(),
        target: target?,
    })
}

/// Checks the cron expression, and the fields that go with it.
fn check_cron(
    schedule: &Schedule,
    field: &impl Fn(&str) -> String,
    refuse: &mut impl FnMut(ValidationError),
) {
    let Schedule {
        cron: expression,
        every,
        time_zone,
        calendar,
        ..
    } = schedule;
    if expression.is_some() == every.is_some() {
        refuse(ValidationError::invalid(
            field("cron"),
            "exactly one of cron and every must be written",
        ));
    }
    if let Some(expression) = expression
        && let Err(error) = cron::parse(expression)
    {
        refuse(ValidationError::invalid(field("cron"), error.to_string()));
    }
    if time_zone.is_some() && expression.is_none() {
        refuse(ValidationError::invalid(
            field("timeZone"),
            "goes with cron: remove it, because every counts from the Unix epoch",
        ));
    }
    if let Some(zone) = time_zone
        && let Err(error) = cron::time_zone(zone)
    {
        refuse(ValidationError::invalid(
            field("timeZone"),
            error.to_string(),
        ));
    }
    if calendar.is_some() && expression.is_none() {
        refuse(ValidationError::invalid(
            field("calendar"),
            "goes with cron: remove it, or write a cron expression",
        ));
    }
}

fn resolved_catch_up(catch_up: Option<&CatchUp>) -> agent_config::CatchUp {
    let default = agent_config::CatchUp::default();
    match catch_up {
        None => default,
        Some(CatchUp { window, policy }) => agent_config::CatchUp {
            window_ms: window.map_or(default.window_ms, Duration::as_millis),
            policy: *policy,
        },
    }
}

fn startup(
    context: &TargetContext,
    task: &StartupTask,
    refusals: &mut Vec<ValidationError>,
) -> Option<agent_config::Startup> {
    let before = refusals.len();
    let StartupTask {
        name,
        run,
        revision,
        after,
        gate,
        timeout,
        retry: retries,
        target: called,
    } = task;
    let field = |part: &str| format!("startups[{name}].{part}");
    let run = run.unwrap_or_default();
    if revision.is_some() && run != StartupRun::OncePerRevision {
        refusals.push(ValidationError::invalid(
            field("revision"),
            "goes with run: OncePerRevision. Remove it, because OncePerPod runs at each start of a pod",
        ));
    }
    let timeout = timeout.unwrap_or(DEFAULT_STARTUP_TIMEOUT);
    if timeout.as_millis() < 1_000 {
        refusals.push(ValidationError::invalid(
            field("timeout"),
            "must be at least 1s",
        ));
    }
    let retry = retry(retries.as_ref(), Retry::STARTUP, &field, refusals);
    let target = targets::of_startup(context, called, &field, refusals);
    (refusals.len() == before).then_some(())?;
    Some(agent_config::Startup {
        name: name.clone(),
        run,
        after: after.clone().unwrap_or_default(),
        gate: gate.unwrap_or_default(),
        timeout_ms: timeout.as_millis(),
        retry,
        target: target?,
        unusable: None,
    })
}

fn retry(
    retry: Option<&RetrySpec>,
    defaults: Retry,
    field: &impl Fn(&str) -> String,
    refusals: &mut Vec<ValidationError>,
) -> Retry {
    let Some(RetrySpec {
        limit,
        initial_delay,
        factor,
        max_delay,
    }) = retry
    else {
        return defaults;
    };
    let resolved = Retry {
        limit: limit
            .and_then(|limit| u32::try_from(limit).ok())
            .unwrap_or(defaults.limit),
        initial_delay_ms: initial_delay.map_or(defaults.initial_delay_ms, Duration::as_millis),
        factor: factor.unwrap_or(defaults.factor),
        max_delay_ms: max_delay.map_or(defaults.max_delay_ms, Duration::as_millis),
    };
    // If only `initialDelay` is set, it may exceed the default `maxDelay`.
    let resolved = match max_delay {
        None => Retry {
            max_delay_ms: resolved.max_delay_ms.max(resolved.initial_delay_ms),
            ..resolved
        },
        Some(_) => resolved,
    };
    if resolved.max_delay_ms < resolved.initial_delay_ms {
        refusals.push(ValidationError::invalid(
            field("retry.maxDelay"),
            "must not be shorter than initialDelay",
        ));
    }
    if !(1.0..=10.0).contains(&resolved.factor) {
        refusals.push(ValidationError::invalid(
            field("retry.factor"),
            "must be between 1 and 10",
        ));
    }
    resolved
}

/// Checks that `after` names existing tasks, and that no tasks wait for each other.
fn check_order(startups: &[StartupTask], refusals: &mut Vec<ValidationError>) {
    let after: BTreeMap<&str, Vec<&str>> = startups
        .iter()
        .map(|task| {
            (
                task.name.as_str(),
                task.after.iter().flatten().map(String::as_str).collect(),
            )
        })
        .collect();
    for (name, before) in &after {
        for one in before {
            if !after.contains_key(one) {
                refusals.push(ValidationError::invalid(
                    format!("startups[{name}].after"),
                    format!("there is no task {one}: correct the name, or add the task"),
                ));
            }
        }
    }
    // Removes each task whose predecessors are all removed. If tasks remain, some of them wait for each other.
    let mut left = after.clone();
    while let Some(free) = left
        .iter()
        .find(|(_, before)| !before.iter().any(|one| left.contains_key(one)))
        .map(|(name, _)| *name)
    {
        left.remove(free);
    }
    if !left.is_empty() {
        let names: Vec<_> = left.keys().copied().collect();
        refusals.push(ValidationError::invalid(
            format!("startups[{}].after", names[0]),
            format!(
                "these tasks wait for each other, so none could start: {}; remove one of the names",
                names.join(", ")
            ),
        ));
    }
}
