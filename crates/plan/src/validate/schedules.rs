//! Validates schedules and startup tasks, and fills in their defaults.

use std::collections::BTreeMap;

use cabloy_crds::resource::{
    CabloyClusterSpec,
    retry::RetrySpec,
    schedule::{CatchUp, Schedule, StartupTask},
};
use cabloy_model::{
    enums::CatchUpPolicy,
    files::agent_config,
    retry::Retry,
    syntax::{cron, duration::Duration, workdays::Workdays},
};

use super::{
    ValidationError, default_timeouts, shard_expansion,
    targets::{self, TargetContext},
};
use crate::error::{shortened, some_of};

/// Shortest timeout of a schedule without one. `default_timeouts` extends it.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(300);

/// The same for a startup task.
const DEFAULT_STARTUP_TIMEOUT: Duration = Duration::from_secs(600);

/// Resolves schedules and startup tasks.
pub(super) fn resolve(
    context: &TargetContext,
    calendars: &BTreeMap<&str, Workdays>,
    schedules: &[Schedule],
    startups: &[StartupTask],
    errors: &mut Vec<ValidationError>,
) -> (Vec<agent_config::Schedule>, Vec<agent_config::Startup>) {
    check_order(startups, errors);
    let whole: Vec<_> = schedules
        .iter()
        .filter_map(|one| Some((one, schedule(context, calendars, one, errors)?)))
        .collect();
    let schedules = shard_expansion::expand_all(&whole, errors);
    let startups = startups
        .iter()
        .filter_map(|one| startup(context, one, errors))
        .collect();
    (schedules, startups)
}

fn schedule(
    context: &TargetContext,
    calendars: &BTreeMap<&str, Workdays>,
    schedule: &Schedule,
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::Schedule> {
    let before = errors.len();
    let Schedule {
        name,
        description,
        cron: expression,
        every,
        time_zone,
        calendar,
        overlap,
        catch_up,
        jitter,
        timeout,
        on_timeout,
        on_interrupt,
        retry: retries,
        suspend,
        pause_on_failure,
        tenants,
        takes_over,
        // `shard_expansion` expands them.
        shards: _,
        run_on,
        workloads,
        target: written_target,
    } = schedule;
    let field = |part: &str| format!("schedules[{name}].{part}");
    let mut refuse = |refusal: ValidationError| errors.push(refusal);

    let parsed = expression.as_deref().map(cron::parse).transpose();
    if let Err(error) = &parsed {
        refuse(ValidationError::invalid(field("cron"), error.to_string()));
    }
    if let Some(Err(error)) = time_zone.as_deref().map(cron::time_zone) {
        refuse(ValidationError::invalid(
            field("timeZone"),
            error.to_string(),
        ));
    }
    let workdays = calendar
        .as_ref()
        .and_then(|name| calendars.get(name.as_str()));
    if let Some(every) = every
        && let Some(jitter) = jitter
        && jitter >= every
    {
        refuse(ValidationError::invalid(
            field("jitter"),
            format!("must be shorter than every ({every}), or ticks would change places"),
        ));
    }
    let retry = retry(retries.as_ref(), Retry::SCHEDULE, &field, errors);
    let target = targets::of_schedule(context, written_target, tenants.as_ref(), &field, errors);
    if errors.len() > before {
        return None;
    }

    let mut resolved = agent_config::Schedule {
        name: name.clone(),
        cron: parsed.ok()?.map(|cron| cron.portable().to_owned()),
        every_ms: every.map(Duration::as_millis),
        time_zone: time_zone.clone().unwrap_or_else(|| "UTC".to_owned()),
        workdays: workdays.cloned(),
        overlap: overlap.unwrap_or_default(),
        jitter_ms: jitter.map_or_default(Duration::as_millis),
        timeout_ms: timeout.unwrap_or(DEFAULT_TIMEOUT).as_millis() + target.as_ref()?.grace_ms(),
        default_timeout_ms: None,
        on_timeout: on_timeout.unwrap_or_default(),
        on_interrupt: on_interrupt.unwrap_or_default(),
        retry,
        suspend: suspend.unwrap_or_default(),
        catch_up: resolved_catch_up(catch_up.as_ref()),
        runs_latest: catch_up.as_ref().is_none_or(|written| {
            written.window.is_none() && written.policy != Some(CatchUpPolicy::None)
        }),
        // `build` adds these.
        requested_at: None,
        edited_at: None,
        pause_on_failure: pause_on_failure.unwrap_or_default(),
        // `annotations` adds these.
        triggers: Vec::new(),
        backfills: Vec::new(),
        repairs: Vec::new(),

        rewind: None,
        suspended_by_request: false,
        cancel: None,
        dismiss: None,
        description: description
            .as_deref()
            .map(one_line)
            .filter(|description| !description.is_empty()),
        takes_over: takes_over.clone(),
        run_on: run_on.unwrap_or_default(),
        workloads: workloads.clone().unwrap_or_default(),
        target: target?,
    };
    if timeout.is_none() {
        resolved.default_timeout_ms = default_timeouts::of_schedule(&resolved);
    }
    Some(resolved)
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn resolved_catch_up(catch_up: Option<&CatchUp>) -> agent_config::CatchUp {
    let default = agent_config::CatchUp::default();
    match catch_up {
        None => default,
        Some(CatchUp { window, policy }) => agent_config::CatchUp {
            window_ms: window.map_or(default.window_ms, Duration::as_millis),
            policy: match (policy, window) {
                (Some(policy), _) => *policy,
                // As with `startingDeadlineSeconds` of a CronJob. `All` could start thousands of runs at once.
                (None, Some(_)) => CatchUpPolicy::Latest,
                (None, None) => default.policy,
            },
        },
    }
}

fn startup(
    context: &TargetContext,
    task: &StartupTask,
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::Startup> {
    let before = errors.len();
    let StartupTask {
        name,
        run,
        // `build` uses it.
        revision: _,
        after,
        // `commands` uses it.
        after_boot: _,
        gate,
        timeout,
        retry: retries,
        target: written_target,
    } = task;
    let field = |part: &str| format!("startups[{name}].{part}");
    let run = run.unwrap_or_default();
    let retry = retry(retries.as_ref(), Retry::STARTUP, &field, errors);
    let target = targets::of_startup(context, written_target, &field, errors);
    if errors.len() > before {
        return None;
    }

    let mut resolved = agent_config::Startup {
        name: name.clone(),
        run,
        after: after.clone().unwrap_or_default(),
        gate: gate.unwrap_or_default(),
        timeout_ms: timeout.unwrap_or(DEFAULT_STARTUP_TIMEOUT).as_millis()
            + target.as_ref()?.grace_ms(),
        default_timeout_ms: None,
        // `build` adds it.
        block_key: None,
        retry,
        has_default_retry: retries.is_none(),
        target: target?,
        unusable: None,
    };
    if timeout.is_none() {
        resolved.default_timeout_ms = default_timeouts::of_startup(&resolved);
    }
    Some(resolved)
}

fn retry(
    retry: Option<&RetrySpec>,
    defaults: Retry,
    field: &impl Fn(&str) -> String,
    errors: &mut Vec<ValidationError>,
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
        errors.push(ValidationError::invalid(
            field("retry.maxDelay"),
            "must not be shorter than initialDelay",
        ));
    }
    resolved
}

/// Checks that no tasks wait for each other.
fn check_order(startups: &[StartupTask], errors: &mut Vec<ValidationError>) {
    let after: BTreeMap<&str, Vec<&str>> = startups
        .iter()
        .map(|task| {
            (
                task.name.as_str(),
                task.after.iter().flatten().map(String::as_str).collect(),
            )
        })
        .collect();
    // Removes each task whose predecessors are all removed. If tasks remain, some of them wait for each other.
    let mut left = after;
    while let Some(free) = left
        .iter()
        .find(|(_, before)| !before.iter().any(|one| left.contains_key(one)))
        .map(|(name, _)| *name)
    {
        left.remove(free);
    }
    if !left.is_empty() {
        let names: Vec<_> = left.keys().copied().collect();
        errors.push(ValidationError::invalid(
            format!("startups[{}].after", names[0]),
            format!(
                "these tasks wait for each other, so none could start: {}; remove one of the names",
                names.join(", ")
            ),
        ));
    }
}

/// Checks that the resource lists each workload that a schedule names.
pub(super) fn check_workloads(spec: &CabloyClusterSpec, errors: &mut Vec<ValidationError>) {
    let names: Vec<_> = spec
        .workloads
        .iter()
        .map(|workload| workload.name.as_str())
        .collect();
    for schedule in &spec.schedules {
        if let Some(unknown) = schedule
            .workloads
            .iter()
            .flatten()
            .find(|name| !names.contains(&name.as_str()))
        {
            let unknown = shortened(unknown);
            let names = some_of(&names);
            errors.push(ValidationError::invalid(
                format!("schedules[{}].workloads", schedule.name),
                format!("spec.workloads has no {unknown:?}: write one of {names}"),
            ));
        }
    }
}
