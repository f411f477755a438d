//! Checks the requests in the annotations of the resource, and applies them to schedules.
//!
//! Invalid requests are reported. They do not block valid ones. A request stays in its annotation after its run, so it
//! is ignored if it was valid once: an edit has changed or removed what it names.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_diagnosis::schedule_state::overdue::is_ahead;
use cabloy_engine::schedule::Timetable;
use cabloy_model::{
    enums::StartupRun,
    files::agent_config::{Schedule, Startup},
    job_request::JobRequest,
    names::MAX_PERSON,
    object_names::{BACKFILL, SUSPEND, TRIGGER},
    request::{ALL, ANNOTATIONS, Backfill, MAX_PARTS, Request, Trigger, parts},
    task_id::{TaskId, is_native},
};
use jiff::Timestamp;

use super::{ValidationError, request_size};
use crate::error::{shortened, some_of};

/// Maximum number of different names in `cabloy.io/suspend`. A resource has at most 500 schedules.
const MAX_SUSPENDED: usize = 1_000;

/// Maximum number of invalid requests that are reported for one annotation.
const MAX_REFUSALS: usize = 10;

/// Maximum size of the name of a native schedule, in bytes.
const MAX_NATIVE_NAME: usize = 128;

/// Maximum number of ticks in one backfill.
const MAX_BACKFILL_TICKS: usize = 1_000;

const NO_SPACE: &str =
    "the agents' file has no space for a copy in each shard: remove requests that are done";

/// Requests of users in the annotations of a resource, such as manual runs.
#[derive(Clone, Copy, Debug)]
pub struct Requests<'a> {
    /// Annotations of the resource.
    pub annotations: &'a BTreeMap<String, String>,
    /// Requests that were valid before, from the status.
    pub accepted: &'a [String],
}

/// Work of the app itself that agents watch, so that requests can name it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Watched {
    pub schedules: bool,
    pub queues: bool,
}

/// Requests after their check.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CheckedRequests {
    /// Invalid requests.
    pub refusals: Vec<ValidationError>,
    /// Requests that are valid or were valid before, as `<annotation>=<part>`.
    pub accepted: BTreeSet<String>,
    /// Accepted requests for runs, each with whether it was accepted before.
    pub runs: Vec<(Request, bool)>,
    /// Moves to abandon: role and id.
    pub abandoned_moves: BTreeSet<(String, u64)>,
    /// Moves that a person has confirmed: role and id.
    pub confirmed_moves: BTreeSet<(String, u64)>,
    /// Ids of edits of Redis that need no test.
    pub skipped_tests: BTreeSet<String>,
    /// Suspensions of native schedules. Only the leader knows which of them exist.
    pub native_suspensions: BTreeSet<String>,
    /// Requests to retry or remove failed jobs.
    pub job_requests: Vec<JobRequest>,
    /// Time of the last request for a test message.
    pub notification_test: Option<Timestamp>,
}

impl Requests<'_> {
    /// Checks the requests, and applies the valid ones to the schedules.
    pub(crate) fn apply(
        self,
        schedules: &mut [Schedule],
        startups: &[Startup],
        watched: Watched,
        now: Timestamp,
    ) -> CheckedRequests {
        let mut checked = CheckedRequests::default();
        let runs = [TRIGGER, BACKFILL].into_iter().flat_map(|annotation| {
            parts(self.annotations, annotation)
                .take(MAX_PARTS)
                .map(move |part| (annotation, part))
        });
        let surplus = request_size::surplus(schedules, startups, runs.collect(), self.accepted);
        for annotation in ANNOTATIONS {
            let limit = if annotation == SUSPEND {
                MAX_SUSPENDED
            } else {
                MAX_PARTS
            };
            let mut refusals = Vec::new();
            for (index, part) in parts(self.annotations, annotation).enumerate() {
                let shown = shortened(part);
                if index == limit {
                    refusals.push(format!(
                        "has more than {limit} parts: remove those that are done; {shown:?} \
                         and all after it are ignored"
                    ));
                    break;
                }
                let text = format!("{annotation}={part}");
                let was_accepted = self.accepted.contains(&text);
                let outcome = if surplus.contains(&(annotation, part)) {
                    Err(NO_SPACE.to_owned())
                } else {
                    Request::parse(annotation, part).and_then(|request| {
                        match checked.apply_one(&request, schedules, startups, watched, now) {
                            Err(message) if !was_accepted => Err(message),
                            // A request that was valid once stays accepted, even if an edit has removed what it names.
                            _ => Ok(request),
                        }
                    })
                };
                match outcome {
                    Ok(request) => {
                        checked.accepted.insert(text);
                        if request.run().is_some() {
                            checked.runs.push((request, was_accepted));
                        }
                    }
                    Err(_) if refusals.len() == MAX_REFUSALS => {}
                    Err(message) => refusals.push(format!(
                        "{shown:?}: {message}; or remove it from the annotation"
                    )),
                }
            }
            let invalid = |message| ValidationError::invalid(annotation, message);
            checked.refusals.extend(refusals.into_iter().map(invalid));
        }
        checked
    }
}

impl CheckedRequests {
    /// Applies one request to what it names, or returns what is invalid.
    fn apply_one(
        &mut self,
        request: &Request,
        schedules: &mut [Schedule],
        startups: &[Startup],
        watched: Watched,
        now: Timestamp,
    ) -> Result<(), String> {
        let suspend = |schedule: &mut Schedule| {
            if !schedule.suspend {
                schedule.suspend = true;
                schedule.suspended_by_request = true;
            }
        };
        match request {
            Request::Trigger(name, _) | Request::Suspend(name) if is_native(name) => {
                if !watched.schedules {
                    return Err(
                        "native schedules are not watched: set nativeSchedules to Guard".to_owned(),
                    );
                }
                if name.len() > MAX_NATIVE_NAME {
                    return Err("write app/<module>.<name>, as cabloy status lists it".to_owned());
                }
                if matches!(request, Request::Suspend(_)) {
                    self.native_suspensions.insert(name.clone());
                }
            }
            Request::FailedJobs(_) if !watched.queues => {
                return Err("the queues are not watched: see the field queues".to_owned());
            }
            Request::FailedJobs(JobRequest { until, .. }) | Request::Dismiss(_, until)
                if is_ahead(*until, now) =>
            {
                return Err(format!("{until} is in the future: write the present time"));
            }
            Request::TestNotifications(at) => {
                self.notification_test = self.notification_test.max(Some(*at));
            }
            Request::FailedJobs(request) => self.job_requests.push(request.clone()),
            Request::Trigger(name, id) => {
                for schedule in find(name, schedules)? {
                    let id = id.clone();
                    let accepted_at = None;
                    schedule.triggers.retain(|known| known.id != id);
                    schedule.triggers.push(Trigger { id, accepted_at });
                }
            }
            Request::Backfill(name, period) => backfill(name, period, find(name, schedules)?, now)?,
            Request::Repair(name, period) => repair(period, find(name, schedules)?, now)?,
            Request::Rerun(name, _) => self.check_rerun(name, startups)?,
            Request::Suspend(name) if name == ALL => schedules.iter_mut().for_each(suspend),
            Request::Suspend(name) => find(name, schedules)?.into_iter().for_each(suspend),
            Request::Cancel(name, cancel) => {
                let at = cancel.at;
                let person = cancel.by.as_deref().unwrap_or_default();
                if is_ahead(at, now) {
                    return Err(format!("{at} is in the future: write the present time"));
                }
                if person.len() > MAX_PERSON || person.chars().any(char::is_control) {
                    return Err(format!(
                        "write the person in one line of at most {MAX_PERSON} bytes"
                    ));
                }
                for schedule in find(name, schedules)? {
                    if schedule.cancel.as_ref().is_none_or(|known| known.at <= at) {
                        schedule.cancel = Some(cancel.clone());
                    }
                }
            }
            Request::Dismiss(name, until) => {
                for schedule in find(name, schedules)? {
                    schedule.dismiss = schedule.dismiss.max(Some(*until));
                }
            }
            Request::Rewind(id) => {
                for schedule in schedules {
                    schedule.rewind = Some(id.clone());
                }
            }
            Request::ConfirmMove(role, id) => _ = self.confirmed_moves.insert((role.clone(), *id)),
            Request::SkipRedisTest(id) => _ = self.skipped_tests.insert(id.clone()),
            Request::AbandonMove(role, id) => _ = self.abandoned_moves.insert((role.clone(), *id)),
        }
        Ok(())
    }

    fn check_rerun(&self, name: &str, startups: &[Startup]) -> Result<(), String> {
        let Some(task) = startups.iter().find(|task| task.name == name) else {
            let names: Vec<_> = startups.iter().map(|task| task.name.as_str()).collect();
            let name = shortened(name);
            let names = some_of(&names);
            return Err(format!(
                "there is no startup task {name:?}: write one of {names}"
            ));
        };
        if task.run != StartupRun::OncePerRevision {
            return Err(format!(
                "{name} runs at each start of a pod: restart the pods"
            ));
        }
        for (known, _) in &self.runs {
            if let Request::Rerun(task, id) = known
                && task == name
            {
                return Err(format!(
                    "{name} is listed twice, also with id {id}: remove one of them"
                ));
            }
        }
        Ok(())
    }
}

fn backfill(
    name: &str,
    backfill: &Backfill,
    shards: Vec<&mut Schedule>,
    now: Timestamp,
) -> Result<(), String> {
    let Backfill { id, from, to, .. } = backfill;
    let timetable = Timetable::new(shards[0]).map_err(|error| error.to_string())?;
    let has_tick = |index| timetable.ticks(*from, *to).nth(index).is_some();
    if from >= to {
        return Err(format!(
            "{to} is not after {from}: write the earlier time first"
        ));
    }
    if *to > now {
        return Err(format!("{to} is in the future: write a time in the past"));
    }
    if !has_tick(0) {
        return Err(format!(
            "{name} has no tick in that time: write another one"
        ));
    }
    if has_tick(MAX_BACKFILL_TICKS) {
        return Err(format!(
            "{name} has more than {MAX_BACKFILL_TICKS} ticks in that time: write a shorter one"
        ));
    }

    let mut backfills = shards.iter().flat_map(|shard| &shard.backfills);
    let mut repairs = shards.iter().flat_map(|shard| &shard.repairs);
    let is_id_taken = backfills.any(|known| known.id == *id && known != backfill)
        || repairs.any(|known| known.id == *id);
    if is_id_taken {
        return Err(format!(
            "id {id} is used for another time already: write another id"
        ));
    }

    for shard in shards {
        if !shard.backfills.contains(backfill) {
            shard.backfills.push(backfill.clone());
        }
    }
    Ok(())
}

fn repair(period: &Backfill, shards: Vec<&mut Schedule>, now: Timestamp) -> Result<(), String> {
    let Backfill { id, from, to, .. } = period;
    if from >= to {
        return Err(format!(
            "{to} is not after {from}: write the earlier time first"
        ));
    }
    if is_ahead(*to, now) {
        return Err(format!("{to} is in the future: write a time in the past"));
    }
    if shards
        .iter()
        .flat_map(|shard| shard.periods())
        .any(|known| known.id == *id)
    {
        return Err(format!("id {id} is used already: write another id"));
    }
    for shard in shards {
        shard.repairs.push(period.clone());
    }
    Ok(())
}

/// Returns the schedule called `name`, or all its shards. The list is never empty.
fn find<'a>(name: &str, schedules: &'a mut [Schedule]) -> Result<Vec<&'a mut Schedule>, String> {
    let is_named = |schedule: &Schedule| TaskId::parse(name).includes(&schedule.name);
    if schedules.iter().any(is_named) {
        return Ok(schedules
            .iter_mut()
            .filter(|schedule| is_named(schedule))
            .collect());
    }
    let names: Vec<_> = schedules
        .iter()
        .map(|schedule| schedule.name.as_str())
        .collect();
    Err(format!(
        "there is no schedule {:?}: write one of {}",
        shortened(name),
        some_of(&names)
    ))
}

#[cfg(test)]
mod tests;
