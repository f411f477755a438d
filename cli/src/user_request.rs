//! Requests of users. Each one edits an annotation of the resource. This module does no I/O.
//!
//! The spec stays as it is, so Flux and Argo CD neither report a difference nor revert the request.

use std::{collections::BTreeSet, time::Duration};

use anyhow::anyhow;
use cabloy_crds::task_id::TaskId;
use cabloy_crds::{
    CabloyCluster,
    agent_config::Schedule as Plan,
    object_names::{BACKFILL, CANCEL, PAUSED, RERUN, REWIND, SUSPEND, TRIGGER},
    resource::Schedule,
};
use cabloy_engine::schedule::Timetable;
use jiff::{Timestamp, ToSpan as _, civil::DateTime, tz::TimeZone};
use kube::ResourceExt as _;

use crate::lookup::{find, select};
use crate::{app::validated, failure::Failure, schedule::next_ticks, text};

/// Format of the time in an id.
const ID_TIME: &str = "%Y%m%dT%H%M%SZ";

/// Maximum length of the user's name in an id. An id has at most 63 characters.
const MAX_USER: usize = 40;

/// Maximum size of the user's name in a request to cancel runs, in bytes.
const MAX_PERSON: usize = 128;

/// Maximum number of requests to cancel runs. The operator reads no more.
const MAX_CANCELS: usize = 100;

/// Time after which the id of a request is removed from its annotation.
const MAX_AGE: Duration = Duration::from_hours(24);

/// Value of the annotation that suspends all schedules.
const ALL: &str = "*";

/// What a user asks for. Agents run each id once, so a repeated request does no harm.
#[derive(Clone, Debug)]
pub enum UserRequest {
    /// Runs a schedule once, now.
    Run { schedule: String, id: String },
    /// Runs one tick of the past again. The app gets the old tick, so reports are about the right day.
    Tick {
        schedule: String,
        tick: Timestamp,
        id: String,
    },
    /// Runs a startup task again.
    Startup { task: String, id: String },
    /// Cancels the runs of a schedule that began up to a time.
    Cancel {
        schedule: String,
        at: Timestamp,
        by: String,
    },
    /// Suspends schedules.
    Suspend(Names),
    /// Ends the suspension of schedules.
    Resume(Names),
    /// Sets schedules back whose state is ahead of the clock.
    Rewind { id: String },
}

/// Names of schedules.
#[derive(Clone, Debug)]
pub enum Names {
    All,
    These(Vec<String>),
}

/// New value of an annotation. `None` removes it.
#[derive(Debug, PartialEq, Eq)]
pub struct Edit {
    pub annotation: &'static str,
    pub value: Option<String>,
}

/// Returns the id of a request: `<user>.<time>`.
pub fn id(user: &str, now: Timestamp) -> String {
    let name = user.rsplit(['/', ':']).next().unwrap_or_default();
    let name: String = name
        .chars()
        .map(|char| match char {
            '-' | '_' => char,
            _ if char.is_ascii_alphanumeric() => char,
            _ => '-',
        })
        .take(MAX_USER)
        .collect();
    format!("{name}.{}", now.strftime(ID_TIME))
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
        .is_some_and(|it| it == "true")
    {
        return Err(Failure::No(anyhow!(
            "the operator changes nothing while annotation {PAUSED} is \"true\": remove it first"
        )));
    }
    let plan = validated(cluster, now).map_err(|errors| {
        let errors: Vec<_> = errors.iter().map(ToString::to_string).collect();
        Failure::No(anyhow!(
            "the operator refuses the resource, and applies no request until it is valid: {}",
            errors.join("; ")
        ))
    })?;
    let schedule =
        |name: &str| select(plan.schedules.iter().map(|it| (it.name.as_str(), it)), name);
    let edit = match request {
        UserRequest::Run { schedule: name, id } => {
            schedule(name).map_err(|failure| {
                if plan.startups.iter().any(|task| task.name == *name) {
                    Failure::Usage(format!("{name} is a startup task: write startup/{name}"))
                } else {
                    failure
                }
            })?;
            append(cluster, TRIGGER, &format!("{name}/{id}"), now)
        }
        UserRequest::Tick {
            schedule: name,
            tick,
            id,
        } => {
            check_tick(schedule(name)?[0], *tick, now)?;
            let end = *tick + 1.millisecond();
            append(cluster, BACKFILL, &format!("{name}/{id}/{tick}/{end}"), now)
        }
        UserRequest::Startup { task, id } => {
            find(
                "startup task",
                plan.startups.iter().map(|it| (it.name.as_str(), it)),
                task,
            )?;
            let others = parts(cluster, RERUN).filter(|it| it.split('/').next() != Some(task));
            let new = format!("{task}/{id}");
            Edit {
                annotation: RERUN,
                value: Some(join(others.chain([new.as_str()]))),
            }
        }
        UserRequest::Cancel {
            schedule: name,
            at,
            by,
        } => {
            schedule(name)?;
            cancel_edit(cluster, name, *at, by, now)
        }
        UserRequest::Rewind { id } => Edit {
            annotation: REWIND,
            value: Some(id.clone()),
        },
        UserRequest::Suspend(Names::All) => Edit {
            annotation: SUSPEND,
            value: Some(ALL.to_owned()),
        },
        UserRequest::Resume(Names::All) => Edit {
            annotation: SUSPEND,
            value: None,
        },
        UserRequest::Suspend(Names::These(names)) => {
            let mut suspended = suspended(cluster);
            for name in names {
                suspended.extend(schedule(name)?.iter().map(|it| it.name.clone()));
            }
            names_edit(cluster, &suspended)
        }
        UserRequest::Resume(Names::These(names)) => {
            for name in names {
                schedule(name)?;
            }
            let mut suspended = suspended(cluster);
            suspended.retain(|it| !names.iter().any(|name| TaskId::parse(name).includes(it)));
            names_edit(cluster, &suspended)
        }
    };
    check(cluster, &edit, now)?;
    Ok(edit)
}

/// Checks a request as the operator does, before it is sent.
fn check(cluster: &CabloyCluster, edit: &Edit, now: Timestamp) -> Result<(), Failure> {
    let refusals = |cluster: &CabloyCluster| {
        let refused = validated(cluster, now).map(|it| it.bad_triggers);
        refused.unwrap_or_default()
    };
    let known = refusals(cluster);
    let mut edited = cluster.clone();
    let annotations = edited.annotations_mut();
    match &edit.value {
        Some(value) => annotations.insert(edit.annotation.to_owned(), value.clone()),
        None => annotations.remove(edit.annotation),
    };
    let new = refusals(&edited).into_iter().find(|it| !known.contains(it));
    match new {
        Some(refusal) => Err(Failure::Usage(refusal.to_string())),
        None => Ok(()),
    }
}

fn check_tick(schedule: &Plan, tick: Timestamp, now: Timestamp) -> Result<(), Failure> {
    let before = tick.checked_sub(1.nanosecond());
    if tick < now && before.is_ok_and(|before| next_ticks(schedule, before, 1) == [tick]) {
        return Ok(());
    }
    let zone = text::local_zone();
    let last = Timetable::new(schedule).map_or_else(
        |_| Vec::new(),
        |table| {
            let ticks = next_ticks(schedule, table.before_last(3, now), 10);
            ticks.into_iter().take_while(|tick| *tick < now).collect()
        },
    );
    let last: Vec<_> = last
        .iter()
        .rev()
        .take(3)
        .map(|it| text::time(*it, &zone))
        .collect();
    Err(Failure::Usage(format!(
        "{} had no tick at {}; its last ones were {}",
        schedule.name,
        text::time(tick, &zone),
        last.join(", ")
    )))
}

/// Returns the parts of an annotation.
fn parts<'a>(cluster: &'a CabloyCluster, annotation: &str) -> impl Iterator<Item = &'a str> {
    let text = cluster.annotations().get(annotation);
    let parts = text.map(String::as_str).unwrap_or_default().split(',');
    parts.map(str::trim).filter(|part| !part.is_empty())
}

fn join<'a>(parts: impl Iterator<Item = &'a str>) -> String {
    parts.collect::<Vec<_>>().join(",")
}

/// Appends a part to an annotation, and removes the old ids of this program.
fn append(cluster: &CabloyCluster, annotation: &'static str, part: &str, now: Timestamp) -> Edit {
    let kept = parts(cluster, annotation).filter(|it| !is_old(it, now) && *it != part);
    Edit {
        annotation,
        value: Some(join(kept.chain([part]))),
    }
}

/// Replaces the request to cancel runs of a schedule, and removes old requests.
fn cancel_edit(
    cluster: &CabloyCluster,
    name: &str,
    at: Timestamp,
    by: &str,
    now: Timestamp,
) -> Edit {
    let by: String = by
        .chars()
        .filter(|it| *it != ',' && !it.is_control())
        .collect();
    let new = format!("{name}/{at}/{}", &by[..by.floor_char_boundary(MAX_PERSON)]);
    // The time in a request is the start of its run, and an attempt may last a day.
    let is_recent = |time: &str| {
        time.parse()
            .is_ok_and(|time| now.duration_since(time).unsigned_abs() < 2 * MAX_AGE)
    };
    let kept = parts(cluster, CANCEL).filter(|part| {
        let mut fields = part.split('/');
        fields.next() != Some(name) && fields.next().is_some_and(is_recent)
    });
    let mut kept: Vec<_> = kept.collect();
    kept.drain(..kept.len().saturating_sub(MAX_CANCELS - 1));
    Edit {
        annotation: CANCEL,
        value: Some(join(kept.into_iter().chain([new.as_str()]))),
    }
}

/// Returns whether a part has an id of this program that is older than [`MAX_AGE`]. People's own ids never are.
fn is_old(part: &str, now: Timestamp) -> bool {
    let time = part
        .split('/')
        .nth(1)
        .and_then(|id| id.rsplit_once('.'))
        .and_then(|(_, time)| DateTime::strptime(ID_TIME, time).ok())
        .and_then(|time| time.to_zoned(TimeZone::UTC).ok());
    time.is_some_and(|time| {
        Duration::try_from(now.duration_since(time.timestamp())).is_ok_and(|age| age > MAX_AGE)
    })
}

/// Returns the schedules and shards that the annotation suspends.
fn suspended(cluster: &CabloyCluster) -> BTreeSet<String> {
    let names = cluster.spec.schedules.iter().flat_map(Schedule::names);
    let written: BTreeSet<_> = parts(cluster, SUSPEND).collect();
    let is_written = |name: &String| {
        [ALL, name, TaskId::parse(name).name()]
            .iter()
            .any(|it| written.contains(it))
    };
    names.filter(is_written).collect()
}

fn names_edit(cluster: &CabloyCluster, suspended: &BTreeSet<String>) -> Edit {
    let is_whole = |it: &&Schedule| it.names().iter().all(|name| suspended.contains(name));
    // The name of a schedule stays valid when the number of its shards changes.
    let whole: BTreeSet<_> = cluster
        .spec
        .schedules
        .iter()
        .filter(is_whole)
        .map(|it| &*it.name)
        .collect();
    let is_all =
        parts(cluster, SUSPEND).any(|it| it == ALL) && whole.len() == cluster.spec.schedules.len();
    let shards = suspended
        .iter()
        .map(String::as_str)
        .filter(|it| !whole.contains(TaskId::parse(it).name()));
    Edit {
        annotation: SUSPEND,
        value: if is_all {
            Some(ALL.to_owned())
        } else {
            Some(join(whole.iter().copied().chain(shards))).filter(|names| !names.is_empty())
        },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::{now, shop};

    fn value_after(annotations: &Value, request: &UserRequest) -> Result<Option<String>, String> {
        let edit = edit(&shop(annotations), request, now());
        edit.map(|edit| edit.value).map_err(|it| it.to_string())
    }

    fn run(schedule: &str) -> UserRequest {
        UserRequest::Run {
            schedule: schedule.into(),
            id: "zhen.20261217T021500Z".into(),
        }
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
    fn a_repeated_request_changes_nothing() {
        let annotation = "restock/zhen.20261217T021500Z";
        let again = value_after(&json!({ TRIGGER: annotation }), &run("restock"));
        assert_eq!(again.unwrap().unwrap(), annotation);
    }

    #[test]
    fn a_tick_runs_again_as_a_backfill_of_one_millisecond() {
        let tick = |time: &str| UserRequest::Tick {
            schedule: "nightly-report".into(),
            tick: time.parse().unwrap(),
            id: "a".into(),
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
        let again = UserRequest::Startup {
            task: "migrate".into(),
            id: "b".into(),
        };
        let annotations = json!({ RERUN: "migrate/a" });
        assert_eq!(
            value_after(&annotations, &again).unwrap().unwrap(),
            "migrate/b"
        );
    }

    #[test]
    fn schedules_are_suspended_and_resumed_by_name_or_all_at_once() {
        let suspend = |names| UserRequest::Suspend(names);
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
        let per_pod = UserRequest::Startup {
            task: "warm-up".into(),
            id: "a".into(),
        };
        let per_pod = refusal(json!({}), &per_pod);
        assert!(per_pod.contains("restart the pods"), "{per_pod}");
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
        assert!(cabloy_crds::agent_config::is_manual_id(&id(
            &"x".repeat(90),
            now()
        )));
    }

    #[test]
    fn the_first_and_the_last_time_are_no_ticks() {
        for tick in [Timestamp::MIN, Timestamp::MAX] {
            let request = UserRequest::Tick {
                schedule: "restock".into(),
                tick,
                id: "a".into(),
            };
            let failure = edit(&shop(&json!({})), &request, now()).unwrap_err();
            assert!(failure.to_string().contains("had no tick"), "{failure}");
        }
    }

    #[test]
    fn shards_are_suspended_and_resumed_together_or_alone() {
        let (mut resource, _) = crate::fixtures::sharded(None);
        for (request, expected) in [
            (UserRequest::Suspend(these(&["cleanup"])), "cleanup"),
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
}
