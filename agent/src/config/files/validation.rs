//! Checks the rules of `agent.json` that its types cannot express.
//!
//! These are the rules on which the election, the ledger and the engine rely, such as the shortest lease and unique
//! names. What only the operator derives, such as the names of queues, is not checked again. Each error names the part
//! that it concerns, so that the agent can leave out that part alone.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_engine::schedule::Timetable;
use cabloy_model::files::agent_config::notifications::Notifications;
use cabloy_model::files::agent_config::target::{Header, Target};
use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::request::is_manual_id;
use cabloy_model::retry::Retry;
use cabloy_model::task_id::TaskId;

/// Minimum lease. The safety margins would take most of a shorter one.
const MIN_TTL_MS: u64 = 500;

/// Part of `agent.json` that the agent can do without.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    /// Fields that all other parts need.
    Whole,
    Tracing,
    Guard,
    History,
    Notifications,
    Queues,
    RedisLoad,
    Schedule(String),
    Startup(String),
}

/// Field of a part, and what is wrong with it.
type FieldError = (&'static str, &'static str);

/// Messages, each with the part that it concerns.
#[derive(Default)]
struct Errors(Vec<(Part, String)>);

impl Errors {
    /// Adds the errors of the part at `path`.
    fn add(&mut self, part: &Part, path: &str, found: Vec<FieldError>) {
        for (field, text) in found {
            self.0
                .push((part.clone(), format!("{path}{field}: {text}")));
        }
    }
}

/// Returns the message of each broken rule, with the part that it concerns.
pub(super) fn check(file: &AgentFile) -> Vec<(Part, String)> {
    let mut errors = Errors::default();
    check_settings(file, &mut errors);
    check_schedules(file, &mut errors);
    check_startups(file, &mut errors);
    check_timetables(file, &mut errors);
    errors.0
}

/// Checks all parts except schedules and startup tasks.
fn check_settings(file: &AgentFile, errors: &mut Errors) {
    errors.add(&Part::Whole, "", check_election(file));
    errors.add(
        &Part::Whole,
        "app",
        check_headers(".headers", &file.app.headers),
    );
    let too_many =
        file.history.runs > cabloy_model::files::agent_config::history::RunHistory::MAX_RUNS;
    errors.add(
        &Part::History,
        "history",
        failed_checks([(too_many, ".runs", "write at most 1000")]),
    );
    if let Some(notifications) = &file.notifications {
        errors.add(
            &Part::Notifications,
            "notifications",
            check_receivers(notifications),
        );
    }
    if let Some(tracing) = &file.tracing {
        let found = tracing.validation_errors();
        errors.add(&Part::Tracing, "tracing.", found.into_iter().collect());
    }
}

fn check_schedules(file: &AgentFile, errors: &mut Errors) {
    let mut names = BTreeSet::new();
    let mut natives = BTreeSet::new();
    for schedule in &file.schedules {
        let name = &schedule.name;
        let native = schedule.takes_over.as_ref();
        let mut found = failed_checks([
            (!names.insert(name), "", "the name is there twice"),
            (
                native.is_some_and(|native| !natives.insert(native)),
                ".takesOver",
                "another schedule takes over the same",
            ),
        ]);
        found.extend(check_manual_runs(schedule));
        found.extend(check_call(name, schedule.timeout_ms, &schedule.retry));
        found.extend(check_target(&schedule.target));
        let path = TaskId::parse(name).path();
        errors.add(&Part::Schedule(name.clone()), &path, found);
    }
}

fn check_startups(file: &AgentFile, errors: &mut Errors) {
    let mut names = BTreeSet::new();
    let unreachable = unreachable_startups(file);
    for task in &file.startups {
        let name = &task.name;
        let mut found = failed_checks([
            (!names.insert(name), "", "the name is there twice"),
            (
                task.target.role().is_some(),
                ".target",
                "only a call to the app tells when a task is done: write http or bean",
            ),
            (
                unreachable.contains(&name.as_str()),
                ".after",
                "it names a task that is not there, or leads back to itself",
            ),
        ]);
        found.extend(check_call(name, task.timeout_ms, &task.retry));
        found.extend(check_target(&task.target));
        let path = TaskId::Startup(name).path();
        errors.add(&Part::Startup(name.clone()), &path, found);
    }
}

fn check_timetables(file: &AgentFile, errors: &mut Errors) {
    for schedule in &file.schedules {
        if let Err(error) = Timetable::new(schedule) {
            let name = &schedule.name;
            let message = format!("{}: {error}", TaskId::parse(name).path());
            errors.0.push((Part::Schedule(name.clone()), message));
        }
    }
}

fn check_election(file: &AgentFile) -> Vec<FieldError> {
    let parts = file.cluster.split_once('/');
    let is_forbidden = |char: char| char.is_control() || "{}\"\\".contains(char);
    failed_checks([
        (
            parts.is_none_or(|(namespace, name)| namespace.is_empty() || name.is_empty()),
            "cluster",
            "write <namespace>/<name>",
        ),
        (
            file.cluster.chars().any(is_forbidden),
            "cluster",
            "braces, quotes and control characters cannot be part of it",
        ),
        (
            file.election.ttl_ms < MIN_TTL_MS,
            "election.ttlMs",
            "write at least 500",
        ),
    ])
}

fn check_manual_runs(schedule: &Schedule) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let trigger_ids = schedule.triggers.iter().map(|trigger| &trigger.id);
    let period_ids = schedule.periods().map(|period| &period.id);
    for id in trigger_ids.chain(period_ids) {
        if !is_manual_id(id) {
            let fix = "write an id of at most 63 letters, digits, -, . and _";
            errors.push((".triggers, .backfills", fix));
        }
    }
    if schedule.periods().any(|period| period.from >= period.to) {
        let fix = "write a time in to that is after the one in from";
        errors.push((".backfills", fix));
    }
    errors
}

fn check_headers(field: &'static str, headers: &[Header]) -> Vec<FieldError> {
    Header::invalid(headers)
        .map(|(_, fix)| (field, fix))
        .collect()
}

fn check_receivers(notifications: &Notifications) -> Vec<FieldError> {
    let mut names = BTreeSet::new();
    let mut receivers = notifications.receivers.iter();
    failed_checks([(
        !receivers.all(|receiver| is_manual_id(&receiver.name) && names.insert(&receiver.name)),
        ".receivers",
        "give each a name of its own: letters, digits and -",
    )])
}

fn check_call(name: &str, timeout_ms: u64, retry: &Retry) -> Vec<FieldError> {
    let valid_name = !name.is_empty()
        && name
            .chars()
            .all(|char| char.is_ascii_graphic() && !"/@#\"\\".contains(char));
    failed_checks([
        (!valid_name, ".name", "write letters, digits, - and ."),
        (timeout_ms == 0, ".timeoutMs", "write at least 1"),
        (
            !retry.factor.is_finite() || retry.factor < 1.0,
            ".retry.factor",
            "write at least 1",
        ),
    ])
}

fn check_target(target: &Target) -> Vec<FieldError> {
    match target {
        Target::Http(http) => check_headers(".target.http.headers", &http.headers),
        _ => Vec::new(),
    }
}

/// Returns field and message of each check whose first value is `true`, which means that it has failed.
fn failed_checks<const N: usize>(
    checks: [(bool, &'static str, &'static str); N],
) -> Vec<FieldError> {
    checks
        .into_iter()
        .filter_map(|(bad, part, message)| bad.then_some((part, message)))
        .collect()
}

/// Returns the startup tasks that can never start because of their `after`.
fn unreachable_startups(file: &AgentFile) -> Vec<&str> {
    let mut left: BTreeMap<&str, &Vec<String>> = file
        .startups
        .iter()
        .map(|task| (task.name.as_str(), &task.after))
        .collect();
    let mut reached = BTreeSet::new();
    loop {
        let next: Vec<&str> = left
            .iter()
            .filter(|(_, after)| after.iter().all(|name| reached.contains(name.as_str())))
            .map(|(name, _)| *name)
            .collect();
        if next.is_empty() {
            return left.into_keys().collect();
        }
        for name in next {
            left.remove(name);
            reached.insert(name);
        }
    }
}
