//! Requests of users. Each one edits an annotation of the resource. This module does no I/O.
//!
//! The spec stays as it is, so Flux and Argo CD neither report a difference nor revert the request.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::anyhow;
use cabloy_crds::resource::{CabloyCluster, schedule::Schedule};
use cabloy_diagnosis::texts::{EN, fill};
use cabloy_engine::schedule::Timetable;
use cabloy_model::{
    files::agent_config::Schedule as Plan,
    names::{MAX_PERSON, WARM_UP},
    native_requests::ALL_NATIVE,
    object_names::{PAUSED, SUSPEND, SUSPENDED_BY},
    request::{ALL, Backfill, Cancel, MAX_AGE, MAX_PARTS, Request, RequestState, parts},
    suspension::{Suspension, Suspensions, covers},
    syntax::{invocation::Invocation, one_line::one_line},
    task_id::{TaskId, is_native},
};
use jiff::{SignedDuration, Timestamp, ToSpan as _};
use kube::ResourceExt as _;

use crate::exit_code::Failure;
use crate::format;
use crate::lookup::{find, select};
use crate::model::app::build::validated;
use crate::model::schedule::next_ticks;

/// Request of a user. Agents run each id once, so a repeated request does no harm.
#[derive(Clone, Debug)]
pub enum UserRequest {
    /// Adds a request to its annotation.
    Add(Request),
    /// Suspends schedules.
    Suspend(Names, Suspension),
    /// Ends the suspension of schedules.
    Resume(Names),
}

/// Length of the backfill that runs one tick.
pub const ONE_TICK: SignedDuration = SignedDuration::from_millis(1);

/// Returns the request to run one tick again. The app gets the old tick, so reports are about the right day.
pub fn tick(schedule: String, id: String, tick: Timestamp) -> Request {
    let end = tick.checked_add(ONE_TICK).unwrap_or(tick);
    Request::backfill(schedule, id, tick, end)
}

/// Returns the request to cancel the runs that started up to `at`.
pub fn cancel(schedule: &str, at: Timestamp, person: &str) -> UserRequest {
    let mut by = person.replace(|char: char| char == ',' || char.is_control(), "");
    by.truncate(by.floor_char_boundary(MAX_PERSON));
    UserRequest::Add(Request::Cancel(
        schedule.into(),
        Cancel { at, by: Some(by) },
    ))
}

/// Names of schedules.
#[derive(Clone, Debug)]
pub enum Names {
    All,
    These(Vec<String>),
}

impl Names {
    /// Returns a subcommand of `cabloy` for these schedules.
    pub fn invocation(&self, subcommand: &str) -> Invocation {
        match self {
            Self::All => Invocation::new(subcommand, &[]).with(["--all"]),
            Self::These(names) => {
                let names: Vec<_> = names.iter().map(String::as_str).collect();
                Invocation::new(subcommand, &names)
            }
        }
    }
}

/// Returns whether `names` selects this schedule or shard. The name of a schedule selects all its shards.
pub fn includes(names: &Names, name: &str) -> bool {
    match names {
        Names::All => true,
        Names::These(names) => names
            .iter()
            .any(|given| TaskId::parse(given).includes(name)),
    }
}

/// Returns the schedules that the manifest itself suspends.
pub fn suspended_by_manifest<'a>(resource: &'a CabloyCluster, names: &Names) -> Vec<&'a str> {
    resource
        .spec
        .schedules
        .iter()
        .filter(|schedule| {
            schedule.suspend == Some(true)
                && schedule.names().iter().any(|name| includes(names, name))
        })
        .map(|schedule| schedule.name.as_str())
        .collect()
}

/// New value of an annotation. `None` removes it.
#[derive(Debug, PartialEq, Eq)]
pub struct Edit {
    pub annotation: &'static str,
    pub value: Option<String>,
    /// Who has suspended what. It counts only for an edit of the suspensions.
    suspended_by: Option<String>,
}

impl Edit {
    /// Returns all annotations that change, with their new values.
    pub fn annotations(&self) -> BTreeMap<&'static str, Option<&str>> {
        let mut annotations = BTreeMap::from([(self.annotation, self.value.as_deref())]);
        if self.annotation == SUSPEND {
            annotations.insert(SUSPENDED_BY, self.suspended_by.as_deref());
        }
        annotations
    }

    pub fn apply(&self, cluster: &mut CabloyCluster) {
        let annotations = cluster.annotations_mut();
        for (name, value) in self.annotations() {
            match value {
                Some(value) => annotations.insert(name.to_owned(), value.to_owned()),
                None => annotations.remove(name),
            };
        }
    }
}

/// Returns the request of a person to suspend schedules now.
pub fn suspend(names: Names, person: &str, reason: Option<&str>) -> UserRequest {
    let now = Timestamp::now();
    let suspension = Suspension {
        by: person.to_owned(),
        at: Timestamp::from_second(now.as_second()).unwrap_or(now),
        reason: reason.map(one_line).filter(|reason| !reason.is_empty()),
    };
    UserRequest::Suspend(names, suspension)
}

/// Returns who has suspended the new `parts` of `cabloy.io/suspend`. A request covers what it names.
fn suspended_by(
    cluster: &CabloyCluster,
    request: &UserRequest,
    parts: &[String],
) -> Option<String> {
    let earlier = Suspensions::of(cluster.annotations());
    Suspensions::annotation(parts, |part| match request {
        UserRequest::Suspend(Names::All, new) => Some(new.clone()),
        UserRequest::Suspend(Names::These(names), new)
            if names.iter().any(|name| {
                covers(name, part) || (covers(part, name) && earlier.find(part).is_none())
            }) =>
        {
            Some(new.clone())
        }
        _ => earlier.find(part).cloned(),
    })
}

/// Returns the edit that a request needs.
///
/// # Errors
/// The resource has no such schedule or task, or the operator would refuse the request.
pub fn edit(
    cluster: &CabloyCluster,
    request: &UserRequest,
    now: Timestamp,
) -> Result<Edit, Failure> {
    if cluster
        .annotations()
        .get(PAUSED)
        .is_some_and(|value| value == "true")
    {
        return Err(Failure::No(anyhow!(
            "the operator changes nothing while annotation {PAUSED} is \"true\": remove it first"
        )));
    }
    if let UserRequest::Resume(names @ Names::These(_)) = request {
        check_resumable(cluster, names)?;
    }
    let known = names(cluster, now);
    let (annotation, parts) = match request {
        UserRequest::Add(request) => {
            check_subject(cluster, request, &known, now)?;
            (request.annotation(), append(cluster, request, now))
        }
        UserRequest::Suspend(Names::All, _) => {
            // An app without native schedules needs no second part.
            let has_native = known.iter().any(|name| is_native(name))
                || parts(cluster.annotations(), SUSPEND).any(is_native);
            let mut wildcards = vec![ALL.to_owned()];
            if has_native {
                wildcards.push(ALL_NATIVE.to_owned());
            }
            (SUSPEND, wildcards)
        }
        UserRequest::Resume(Names::All) => (SUSPEND, Vec::new()),
        UserRequest::Suspend(Names::These(names), _) | UserRequest::Resume(Names::These(names)) => {
            let chosen: Result<Vec<_>, _> = names.iter().map(|name| shards(&known, name)).collect();
            let suspends = matches!(request, UserRequest::Suspend(..));
            (
                SUSPEND,
                suspensions(cluster, &known, &chosen?.concat(), suspends),
            )
        }
    };
    let value = (!parts.is_empty()).then(|| parts.join(","));
    let edit = Edit {
        annotation,
        value,
        suspended_by: suspended_by(cluster, request, &parts),
    };
    check(cluster, &edit, now)?;
    Ok(edit)
}

/// Refuses to resume a schedule that the manifest suspends, because an annotation cannot override that.
fn check_resumable(cluster: &CabloyCluster, names: &Names) -> Result<(), Failure> {
    let held = suspended_by_manifest(cluster, names);
    if held.is_empty() {
        return Ok(());
    }
    let why = fill(EN.suspended_by_manifest, &[&held.join(", ")]);
    Err(Failure::No(anyhow!(why)))
}

/// Returns the schedule called `name` among the `known` ones, or all its shards.
fn shards<'a>(known: &'a [String], name: &str) -> Result<Vec<&'a str>, Failure> {
    select(
        known.iter().map(|known| (known.as_str(), known.as_str())),
        name,
    )
}

/// Checks that the schedule, tick or startup task of a request exists.
fn check_subject(
    cluster: &CabloyCluster,
    request: &Request,
    known: &[String],
    now: Timestamp,
) -> Result<(), Failure> {
    match request {
        Request::Trigger(name, _)
            if shards(known, name).is_err()
                && cluster.spec.startups.iter().any(|task| task.name == *name) =>
        {
            let task = TaskId::Startup(name);
            return Err(Failure::Usage(format!(
                "{name} is a startup task: write {task}"
            )));
        }
        Request::Trigger(name, _)
        | Request::Cancel(name, _)
        | Request::Repair(name, _)
        | Request::Dismiss(name, _) => {
            shards(known, name)?;
        }
        Request::Backfill(name, Backfill { from, to, .. }) => {
            let plan = plan(cluster, shards(known, name)?[0], now)?;
            if from <= to && to.duration_since(*from) <= ONE_TICK {
                check_tick(&plan, *from, now)?;
            }
        }
        Request::Rerun(name, _) if name != WARM_UP => {
            let tasks = cluster.spec.startups.iter();
            find("startup task", tasks.map(|task| (&*task.name, ())), name)?;
        }
        _ => {}
    }
    Ok(())
}

/// Returns the schedules and shards that are in force. After an invalid edit, those of the status still are.
pub fn names(cluster: &CabloyCluster, now: Timestamp) -> Vec<String> {
    if validated(cluster, now).is_ok() {
        return cluster
            .spec
            .schedules
            .iter()
            .flat_map(Schedule::names)
            .chain(
                cluster
                    .status
                    .iter()
                    .flat_map(|status| status.native_names(None)),
            )
            .collect();
    }
    cluster
        .status
        .iter()
        .flat_map(|status| &status.schedules)
        .map(|schedule| schedule.name.clone())
        .collect()
}

/// Returns the settings of one schedule or of its first shard, even if other schedules are invalid.
pub fn plan(cluster: &CabloyCluster, name: &str, now: Timestamp) -> Result<Plan, Failure> {
    let mut alone = cluster.clone();
    let name = TaskId::parse(name).name();
    let schedules = &mut alone.spec.schedules;
    schedules.retain(|schedule| schedule.name == name);
    alone.spec.notifications = None;
    let planned = validated(&alone, now).map_err(|errors| {
        anyhow!(
            "the ticks of {name} are unknown, because the resource is invalid: {}",
            errors[0]
        )
    })?;
    let plans = planned.schedules.into_iter();
    find("schedule", plans.map(|plan| (name, plan)), name)
}

/// Returns the parts of an annotation with a new request, and without those that it replaces or that are old.
fn append(cluster: &CabloyCluster, new: &Request, now: Timestamp) -> Vec<String> {
    let is_open = |request: &Request| {
        let mut stored = cluster.status.iter().flat_map(|status| &status.requests);
        let key = request.key();
        stored
            .any(|known| Some(&known.request) == key.as_ref() && known.state == RequestState::Open)
    };
    let stays = |part: &&str| match (Request::parse(new.annotation(), part), new) {
        (Ok(Request::Rerun(task, _)), Request::Rerun(name, _)) => task != *name,
        // The time in a request is the start of its run, and an attempt may last a day.
        (Ok(Request::Cancel(schedule, old)), Request::Cancel(name, _)) => {
            schedule != *name && now.duration_since(old.at).abs() < 2 * MAX_AGE
        }
        // The state of a schedule keeps the time. The request must only last until a leader has read it.
        (Ok(Request::Dismiss(schedule, until)), Request::Dismiss(name, _)) => {
            schedule != *name && now.duration_since(until).abs() < 2 * MAX_AGE
        }
        (Ok(Request::FailedJobs(old)), Request::FailedJobs(request)) => old.jobs != request.jobs,
        (
            _,
            Request::Cancel(..)
            | Request::Dismiss(..)
            | Request::Rewind(_)
            | Request::TestNotifications(_),
        ) => false,
        (Ok(old), _) => {
            let is_recent = |requested_at| now.duration_since(requested_at) <= MAX_AGE;
            old != *new && (old.requested_at().is_none_or(is_recent) || is_open(&old))
        }
        (Err(_), _) => true,
    };
    let mut parts: Vec<_> = parts(cluster.annotations(), new.annotation())
        .filter(stays)
        .map(str::to_owned)
        .chain([new.to_string()])
        .collect();
    if let Request::Cancel(..) | Request::Dismiss(..) | Request::FailedJobs(_) = new {
        parts.drain(..parts.len().saturating_sub(MAX_PARTS));
        // The ids of jobs may be long, and all annotations of a resource share 256 KiB.
        while parts.iter().map(String::len).sum::<usize>() > 32 << 10 {
            parts.remove(0);
        }
    }
    parts
}

/// Returns the parts of `cabloy.io/suspend` after `named` are suspended or resumed.
fn suspensions(
    cluster: &CabloyCluster,
    known: &[String],
    named: &[&str],
    suspends: bool,
) -> Vec<String> {
    let written: Vec<_> = parts(cluster.annotations(), SUSPEND).collect();
    // `*` and `app/*` stay until one of their schedules is resumed.
    let all_of = |name: &str| if is_native(name) { ALL_NATIVE } else { ALL };
    let mut wildcards = vec![ALL, ALL_NATIVE];
    wildcards.retain(|all| {
        written.contains(all) && (suspends || named.iter().all(|name| all_of(name) != *all))
    });
    let (suspended, running): (Vec<_>, Vec<_>) = known
        .iter()
        .filter(|name| !wildcards.contains(&all_of(name)))
        .partition(|name| {
            if named.contains(&name.as_str()) {
                suspends
            } else {
                written.iter().any(|part| covers(part, name))
            }
        });
    // The name of a schedule stays valid when the number of its shards changes.
    let parts = suspended.into_iter().map(|name| {
        let task = TaskId::parse(name);
        let is_whole = !running.iter().any(|other| task.whole().includes(other));
        if is_whole { task.whole() } else { task }.to_string()
    });
    Vec::from_iter(
        parts
            .chain(wildcards.into_iter().map(str::to_owned))
            .collect::<BTreeSet<_>>(),
    )
}

/// Checks a request as the operator does, before it is sent.
fn check(cluster: &CabloyCluster, edit: &Edit, now: Timestamp) -> Result<(), Failure> {
    let refusals = |cluster: &CabloyCluster| {
        validated(cluster, now).map_or_default(|validated| validated.requests.refusals)
    };
    let known = refusals(cluster);
    let mut edited = cluster.clone();
    edit.apply(&mut edited);
    let new = refusals(&edited)
        .into_iter()
        .find(|refusal| !known.contains(refusal));
    match new {
        Some(refusal) => Err(Failure::Usage(refusal.to_string())),
        None => Ok(()),
    }
}

/// Checks that the schedule had a tick at this time.
pub fn check_tick(schedule: &Plan, tick: Timestamp, now: Timestamp) -> Result<(), Failure> {
    let before = tick.checked_sub(1.nanosecond());
    if tick < now && before.is_ok_and(|before| next_ticks(schedule, before, 1) == [tick]) {
        return Ok(());
    }
    let zone = format::local_zone();
    let last: Vec<_> = Timetable::new(schedule)
        .map_or_else(
            |_| Vec::new(),
            |table| {
                let ticks = next_ticks(schedule, table.before_last(3, now), 10);
                ticks.into_iter().take_while(|tick| *tick < now).collect()
            },
        )
        .iter()
        .rev()
        .take(3)
        .map(|tick| format::time(*tick, &zone))
        .collect();
    Err(Failure::Usage(format!(
        "{} had no tick at {}; its last ones were {}",
        schedule.name,
        format::time(tick, &zone),
        last.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use cabloy_model::{
        object_names::{BACKFILL, RERUN, TRIGGER},
        request::{new_id as id, unused_id},
    };
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::{now, shop};

    fn value_after(annotations: &Value, request: &UserRequest) -> Result<Option<String>, String> {
        let edit = edit(&shop(annotations), request, now());
        edit.map(|edit| edit.value)
            .map_err(|failure| failure.to_string())
    }

    fn run(schedule: &str) -> UserRequest {
        UserRequest::Add(Request::Trigger(
            schedule.into(),
            "zhen.20261217T021500Z".into(),
        ))
    }

    fn these(names: &[&str]) -> Names {
        Names::These(names.iter().map(|name| (*name).to_owned()).collect())
    }

    #[test]
    fn a_request_is_added_and_old_ones_of_this_program_are_removed() {
        let before = "restock/li.20261215T021500Z, restock/li.20261217T010000Z,restock/after-fix";
        assert_eq!(
            value_after(&json!({ TRIGGER: before }), &run("restock"))
                .unwrap()
                .unwrap(),
            "restock/li.20261217T010000Z,restock/after-fix,restock/zhen.20261217T021500Z"
        );
    }

    #[test]
    fn runs_that_are_requested_in_one_second_get_different_ids() {
        let now = "2026-12-17T02:15:00.7Z".parse().unwrap();
        let range = "restock/li.20261217T021500Z/2026-12-01T00:00:00Z/2026-12-02T00:00:00Z";
        for (annotation, earlier, name, second) in [
            (TRIGGER, "restock/li.20261217T021500Z", "restock", 1),
            (TRIGGER, "restock.1of2/li.20261217T021500Z", "restock", 1),
            (TRIGGER, "app/a-b.c/li.20261217T021500Z", "app/a-b.c", 1),
            (BACKFILL, range, "restock", 1),
            // It has replaced the request of the first second.
            (RERUN, "migrate/li.20261217T021501Z", "startup/migrate", 2),
            (
                TRIGGER,
                "restock/li.20261217T021459Z,restock/fix",
                "restock",
                0,
            ),
            (TRIGGER, "restock/mei.20261217T021500Z", "restock", 0),
            (TRIGGER, "report/li.20261217T021500Z", "restock", 0),
        ] {
            let cluster = shop(&json!({ annotation: earlier }));
            let id = unused_id(cluster.annotations(), name, "li", now);
            assert_eq!(id, format!("li.20261217T02150{second}Z"), "{earlier}");
        }
    }

    #[test]
    fn a_repeated_request_changes_nothing() {
        let annotation = "restock/zhen.20261217T021500Z";
        let again = value_after(&json!({ TRIGGER: annotation }), &run("restock"));
        assert_eq!(again.unwrap().unwrap(), annotation);
    }

    #[test]
    fn a_tick_runs_again_as_a_backfill_of_one_millisecond() {
        let tick = |time: &str| {
            UserRequest::Add(crate::user_request::tick(
                "nightly-report".into(),
                "a".into(),
                time.parse().unwrap(),
            ))
        };
        assert_eq!(
            value_after(&json!({}), &tick("2026-12-16T19:00:00Z"))
                .unwrap()
                .unwrap(),
            "nightly-report/a/2026-12-16T19:00:00Z/2026-12-16T19:00:00.001Z"
        );
        for time in ["2026-12-16T19:01:00Z", "2026-12-17T19:00:00Z"] {
            let refusal = value_after(&json!({}), &tick(time)).unwrap_err();
            assert!(
                refusal.contains("nightly-report had no tick at"),
                "{refusal}"
            );
        }
    }

    #[test]
    fn a_startup_task_has_one_request() {
        let again = UserRequest::Add(Request::Rerun("migrate".into(), "b".into()));
        let annotations = json!({ RERUN: "migrate/a" });
        assert_eq!(
            value_after(&annotations, &again).unwrap().unwrap(),
            "migrate/b"
        );
    }

    #[test]
    fn schedules_are_suspended_and_resumed_by_name_or_all_at_once() {
        let suspend = |names| suspend(names, "mei", None);
        for (before, request, after) in [
            ("", suspend(these(&["restock"])), Some("restock")),
            (
                "restock",
                suspend(these(&["cleanup"])),
                Some("cleanup,restock"),
            ),
            ("restock", suspend(Names::All), Some("*")),
            ("*", suspend(these(&["restock"])), Some("*")),
            (
                "*",
                UserRequest::Resume(these(&["restock"])),
                Some("cleanup,nightly-report"),
            ),
            ("restock", UserRequest::Resume(these(&["restock"])), None),
            ("*", UserRequest::Resume(Names::All), None),
            (
                "gone,restock",
                suspend(these(&["cleanup"])),
                Some("cleanup,restock"),
            ),
        ] {
            let edited = value_after(&json!({ SUSPEND: before }), &request).unwrap();
            assert_eq!(edited.as_deref(), after, "{before:?} {request:?}");
        }
    }

    #[test]
    fn each_suspended_schedule_keeps_its_person_and_reason_until_it_is_resumed() {
        let mut resource = shop(&json!({}));
        let mut after = |request: UserRequest| {
            edit(&resource, &request, now())
                .unwrap()
                .apply(&mut resource);
            let records = Suspensions::of(resource.annotations());
            ["nightly-report", "restock", "cleanup"].map(|name| {
                let found = records.find(name)?;
                Some(format!(
                    "{} {}",
                    found.by,
                    found.reason.as_deref().unwrap_or("-")
                ))
            })
        };
        let mei = || Some("mei new, disk".to_owned());
        assert_eq!(
            after(suspend(Names::All, "mei", Some("new,\ndisk"))),
            [mei(), mei(), mei()]
        );
        assert_eq!(
            after(UserRequest::Resume(these(&["restock"]))),
            [mei(), None, mei()]
        );
        let zhen = Some("zhen -".to_owned());
        assert_eq!(
            after(suspend(these(&["restock"]), "zhen", None)),
            [mei(), zhen, mei()]
        );
        assert_eq!(after(UserRequest::Resume(Names::All)), [None, None, None]);
        assert!(resource.annotations().is_empty());
    }

    #[test]
    fn requests_that_the_operator_would_not_carry_out_are_refused() {
        let refusal = |annotations: Value, request: &UserRequest| {
            value_after(&annotations, request).unwrap_err()
        };
        assert_eq!(
            refusal(json!({}), &run("nightly")),
            "there is no schedule \"nightly\": did you mean nightly-report?"
        );
        assert_eq!(
            refusal(json!({}), &run("migrate")),
            "migrate is a startup task: write startup/migrate"
        );
        let paused = refusal(json!({ PAUSED: "true" }), &run("restock"));
        assert!(paused.contains("cabloy.io/paused"), "{paused}");
        let per_pod = UserRequest::Add(Request::Rerun("warm-up".into(), "a".into()));
        let per_pod = refusal(json!({}), &per_pod);
        assert!(per_pod.contains("restart the pods"), "{per_pod}");
    }

    #[test]
    fn a_schedule_that_the_manifest_suspends_is_not_resumed_by_name() {
        let mut resource = shop(&json!({ SUSPEND: "*" }));
        resource.spec.schedules[1].suspend = Some(true);
        let resume = |names| edit(&resource, &UserRequest::Resume(names), now());
        assert_eq!(
            resume(these(&["restock"])).unwrap_err().to_string(),
            "the manifest has `suspend: true` for restock: change it there"
        );
        assert_eq!(resume(Names::All).unwrap().value, None);
    }

    #[test]
    fn an_id_names_the_user() {
        for (user, name) in [
            ("zhen", "zhen"),
            ("system:serviceaccount:ci:deployer", "deployer"),
            ("arn:aws:iam::1:user/zhen", "zhen"),
            ("zhen.li@example.com", "zhen-li-example-com"),
        ] {
            assert_eq!(id(user, now()), format!("{name}.20261217T021500Z"));
        }
        assert!(cabloy_model::request::is_manual_id(&id(
            &"x".repeat(90),
            now()
        )));
    }

    #[test]
    fn the_first_and_the_last_time_are_no_ticks() {
        for tick in [Timestamp::MIN, Timestamp::MAX] {
            let request = UserRequest::Add(crate::user_request::tick(
                "restock".into(),
                "a".into(),
                tick,
            ));
            let failure = edit(&shop(&json!({})), &request, now()).unwrap_err();
            assert!(failure.to_string().contains("had no tick"), "{failure}");
        }
    }

    #[test]
    fn shards_are_suspended_and_resumed_together_or_alone() {
        let (mut resource, _) = crate::fixtures::sharded(None);
        for (request, expected) in [
            (suspend(these(&["cleanup"]), "mei", None), "cleanup"),
            (
                UserRequest::Resume(these(&["cleanup.1of3"])),
                "cleanup.0of3,cleanup.2of3",
            ),
            (UserRequest::Resume(these(&["cleanup"])), ""),
        ] {
            let value = edit(&resource, &request, now())
                .unwrap()
                .value
                .unwrap_or_default();
            assert_eq!(value, expected);
            resource.annotations_mut().insert(SUSPEND.to_owned(), value);
        }
        let refusal = edit(&resource, &run("cleanup.3of3"), now())
            .unwrap_err()
            .to_string();
        assert!(
            refusal.contains("there is no schedule") && refusal.contains("cleanup.0of3"),
            "{refusal}"
        );
    }

    #[test]
    fn an_invalid_schedule_blocks_no_request_for_another() {
        let mut resource = shop(&json!({}));
        resource.spec.schedules[0].time_zone = Some("Asia/Shangai".into());
        resource.status =
            serde_json::from_value(json!({"schedules": [{"name": "restock"}]})).unwrap();
        assert!(validated(&resource, now()).is_err());
        let past = Request::backfill("restock".into(), "a".into(), now() - 1.hour(), now());
        for request in [
            run("restock"),
            suspend(these(&["restock"]), "mei", None),
            UserRequest::Add(past),
        ] {
            assert!(
                edit(&resource, &request, now())
                    .unwrap()
                    .value
                    .unwrap()
                    .starts_with("restock")
            );
        }
    }

    #[test]
    fn each_wildcard_suspends_only_its_own_kind_of_schedules() {
        let known = ["pay", "app/shop.bill", "app/shop.mail"].map(String::from);
        for (written, named, suspends, result) in [
            ("*", "app/shop.bill", true, "*,app/shop.bill"),
            ("*,app/*", "app/shop.bill", false, "*,app/shop.mail"),
            ("*,app/*", "pay", false, "app/*"),
            ("*", "pay", false, ""),
        ] {
            let mut cluster =
                CabloyCluster::new("shop", cabloy_crds::resource::CabloyClusterSpec::default());
            cluster
                .annotations_mut()
                .insert(SUSPEND.into(), written.into());
            assert_eq!(
                suspensions(&cluster, &known, &[named], suspends).join(","),
                result
            );
        }
    }
}
