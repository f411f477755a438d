//! Lets each request run once, although it stays in its annotation after the run.
//!
//! A receipt records the state of a request. It is in the agents' `ConfigMap`, so both change in one write.
//!
//! A request is bound to its shards, and a rerun to its revision, when it is accepted. Agents get it only while it is
//! open. It is abandoned as soon as nobody can know whether it ran.

use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::reports::agent_status::{ScheduleStatus, StartupState};
use cabloy_model::request::{MAX_AGE, Receipt, Request, RequestState};
use cabloy_model::syntax::digest::hex;
use cabloy_model::task_id::{TaskId, TaskRevision, is_native};

use crate::observed::{ObservedState, PollResult};
use crate::validate::{CheckedRequests, ClusterRef};

/// Maximum number of receipts whose requests have left their annotations. A revert in Git can bring one back.
const MAX_WITHDRAWN: usize = 50;

/// Reason why a request starts no further run.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum Abandoned {
    #[error("it is old, and nothing shows whether it ran")]
    Unrecorded,
    #[error("the resource was restored, and it may have run since the backup")]
    Restored,
    #[error("Redis has lost the state that showed whether it ran")]
    StateLost,
    #[error("an edit has changed or removed what it names")]
    Edited,
    #[error("the leader knows no such native schedule")]
    NotDeclared,
}

/// Updates the receipts in `file`, and removes the requests that have ended from its schedules.
pub fn settle_requests(
    file: &mut AgentFile,
    requests: &CheckedRequests,
    identity: &ClusterRef,
    observed: &ObservedState,
) {
    let mut known = observed
        .agent_file
        .as_ref()
        .map_or_else(Vec::new, |file| file.operator_state.requests.clone());

    // Removes the ids of reruns and the triggers of native schedules. `distribute` adds those that still apply.
    for (_, text) in newest_tasks(file) {
        *text = TaskRevision::parse(text).code.to_owned();
    }
    if let Some(guard) = &mut file.guard {
        guard.requests.triggers.clear();
        guard
            .requests
            .suspended
            .clone_from(&requests.native_suspensions);
    }
    settle_job_requests(file, requests, observed);
    if let Some(notifications) = &mut file.notifications {
        notifications.test = requests.notification_test;
    }

    let mut receipts = Vec::new();
    for (request, was_accepted) in &requests.runs {
        let key = request.key().unwrap_or_default();
        let stored = known
            .extract_if(.., |receipt| receipt.request == key)
            .next();
        let is_new = stored.is_none();
        let mut receipt =
            stored.unwrap_or_else(|| accept(request, *was_accepted, file, identity, observed));
        if is_new
            && receipt.state == RequestState::Open
            && let Request::Rerun(task, id) = request
        {
            lift_block(file, task, id);
        }
        receipt.withdrawn = false;
        if receipt.state == RequestState::Open {
            let state = match request {
                _ if receipt.resource != identity.uid => Err(Abandoned::Restored),
                Request::Rerun(task, id) => follow_rerun(&mut receipt, task, id, file, observed),
                _ => follow_runs(&mut receipt, request, file, observed),
            };
            set_state(&mut receipt, state);
        }
        distribute(request, &receipt, file);
        receipts.push(receipt);
    }

    // The remaining receipts belong to requests that have left their annotations.
    known.truncate(MAX_WITHDRAWN);
    receipts.extend(known.into_iter().map(|receipt| Receipt {
        withdrawn: true,
        ..receipt
    }));
    file.operator_state.requests = receipts;
}

/// Gives agents the requests for failed jobs that no leader has carried out yet.
fn settle_job_requests(file: &mut AgentFile, requests: &CheckedRequests, observed: &ObservedState) {
    let stored = observed
        .agent_file
        .iter()
        .flat_map(|before| &before.operator_state.job_receipts);
    let reported = observed
        .leader
        .iter()
        .flat_map(|leader| &leader.job_receipts);
    let known: Vec<_> = stored.chain(reported).collect();
    let mut receipts = Vec::new();
    let mut open = Vec::new();
    for request in &requests.job_requests {
        match known.iter().find(|receipt| receipt.request == *request) {
            Some(&receipt) => receipts.push(receipt.clone()),
            None => open.push(request.clone()),
        }
    }
    file.operator_state.job_receipts = receipts;
    if let Some(queues) = &mut file.queues {
        for request in open {
            queues.job_requests.push(request);
        }
    }
}

fn set_state(receipt: &mut Receipt, state: Result<RequestState, Abandoned>) {
    receipt.state = state.unwrap_or(RequestState::Abandoned);
    if let Err(why) = state {
        receipt.message = Some(why.to_string());
    }
    if receipt.state != RequestState::Open {
        receipt.finished_shards.clear();
    }
}

/// Creates the receipt of a request that has none.
fn accept(
    request: &Request,
    was_accepted: bool,
    file: &AgentFile,
    identity: &ClusterRef,
    observed: &ObservedState,
) -> Receipt {
    let before = observed.agent_file.as_ref();
    // The previous file has the request without a receipt, so agents have it already.
    let inherited = before.filter(|before| has_request(before, request));
    let first = schedules_with_request(inherited.unwrap_or(file), request).next();
    let mut receipt = Receipt {
        request: request.key().unwrap_or_default(),
        resource: identity.uid.clone(),
        accepted_at: inherited.map(|_| observed.at),
        shards: first.and_then(|schedule| shard_position(&schedule.name).1),
        inherited: inherited.is_some(),
        ..Receipt::default()
    };

    let is_old = request.requested_at().is_some_and(|requested_at| {
        // A request from before the creation of the resource came with a copy or a backup.
        let is_copied = before.is_none() && Some(requested_at) < identity.created;
        is_copied || observed.at.duration_since(requested_at) > MAX_AGE
    });
    if inherited.is_none() && (was_accepted || is_old) {
        set_state(&mut receipt, Err(Abandoned::Unrecorded));
    }
    receipt
}

/// Returns the state of a trigger or backfill by the leader's report.
fn follow_runs(
    receipt: &mut Receipt,
    request: &Request,
    file: &AgentFile,
    observed: &ObservedState,
) -> Result<RequestState, Abandoned> {
    let (name, id) = request.run().unwrap_or_default();
    let task = TaskId::parse(name);
    let shards = receipt.shards;
    let is_bound = |name: &str| task.includes(name) && shard_position(name).1 == shards;
    let schedule = schedules_with_request(file, request).find(|schedule| is_bound(&schedule.name));
    // A request names either one shard, or a schedule with all its shards.
    let count = match shards {
        Some(total) if task.shard().is_none() => total as usize,
        _ => 1,
    };

    let reports: Vec<_> = observed
        .leader
        .iter()
        .flat_map(|leader| leader.all_schedules())
        .filter(|report| is_bound(&report.name))
        .collect();
    if receipt.accepted_at.is_none() && reports.len() == count {
        // The clock of Redis may be ahead.
        let created = reports.iter().map(|report| report.created);
        receipt.accepted_at = created.chain([observed.at]).max();
    }

    let has_finished = |report: &ScheduleStatus| match (&report.requests, request) {
        (Some(ids), Request::Trigger(..)) => ids.finished_triggers.contains(&id.to_owned()),
        (Some(ids), _) => ids.finished_backfills.contains(&id.to_owned()),
        (None, _) => false,
    };
    let knows_native = observed
        .leader
        .iter()
        .any(|leader| leader.native_schedules.is_some());
    let is_undeclared = file.guard.is_none() || (knows_native && reports.is_empty());
    if is_native(name) && is_undeclared {
        return Err(Abandoned::NotDeclared);
    }
    for report in reports {
        let (index, _) = shard_position(&report.name);
        if receipt.finished_shards.contains(&index) || has_finished(report) {
            receipt.finished_shards.insert(index);
        } else if receipt.accepted_at.is_some_and(|at| report.created > at) {
            return Err(Abandoned::StateLost);
        }
    }

    if receipt.finished_shards.len() == count {
        Ok(RequestState::Finished)
    } else if schedule.is_some() || is_native(name) {
        Ok(RequestState::Open)
    } else {
        Err(Abandoned::Edited)
    }
}

/// Gives a task a new key, so that the attempts that were stopped so far no longer block it.
fn lift_block(file: &mut AgentFile, task: &str, rerun: &str) {
    if let Some(startup) = file
        .startups
        .iter_mut()
        .find(|startup| startup.name == task)
        && let Some(key) = &mut startup.block_key
    {
        *key = hex(&[key.as_bytes(), rerun.as_bytes()], 8);
    }
}

/// Binds a rerun to the newest revisions, and returns its state.
fn follow_rerun(
    receipt: &mut Receipt,
    task: &str,
    id: &str,
    file: &mut AgentFile,
    observed: &ObservedState,
) -> Result<RequestState, Abandoned> {
    let newest: Vec<_> = newest_tasks(file)
        .filter(|(name, _)| *name == task)
        .map(|(_, code)| code.clone())
        .collect();
    let reported = observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .flat_map(|agent| &agent.startups)
        .filter(|status| status.name == task);
    let done = file.operator_state.startups.get(task).into_iter().flatten();
    if receipt.revisions.is_empty() {
        // After a rollback, the person means the block. The old migration may fail on the newer database.
        let is_blocked = reported.clone().any(|status| status.is_blocked);
        let is_due = |code: &String| !is_blocked || done.clone().all(|finished| finished != code);
        receipt.revisions.extend(newest.into_iter().filter(is_due));
        if is_blocked && receipt.revisions.is_empty() {
            receipt.message = Some("the block is lifted, and nothing had to run".to_owned());
            return Ok(RequestState::Finished);
        }
        return Ok(RequestState::Open);
    }

    let ended = reported
        .filter(|status| [StartupState::Done, StartupState::Failed].contains(&status.state));
    let ended: Vec<_> = ended
        .map(|status| &status.revision)
        .chain(done)
        .map(|text| TaskRevision::parse(text))
        .collect();
    let rerun = Some(id);
    let has_ended = |code: &&String| ended.contains(&TaskRevision { code, rerun });
    match receipt.revisions.iter().find(|code| !has_ended(code)) {
        None => Ok(RequestState::Finished),
        Some(code) if newest.contains(code) => Ok(RequestState::Open),
        Some(_) => Err(Abandoned::Edited),
    }
}

/// Writes a request into `file` for the tasks and shards that may still run it, and removes it from the others.
fn distribute(request: &Request, receipt: &Receipt, file: &mut AgentFile) {
    let (name, id) = request.run().unwrap_or_default();
    if let Request::Rerun(..) = request {
        if receipt.state == RequestState::Abandoned {
            return;
        }
        // A finished rerun stays the revision of its task: it has the result that pods wait for.
        for (task, code) in newest_tasks(file) {
            if task == name && receipt.revisions.contains(code) {
                let rerun = Some(id);
                *code = TaskRevision { code, rerun }.to_string();
            }
        }
        return;
    }

    if is_native(name)
        && receipt.state == RequestState::Open
        && let Some(accepted_at) = receipt.accepted_at
        && let Some(guard) = &mut file.guard
    {
        let triggers = guard.requests.triggers.entry(name.to_owned()).or_default();
        triggers.insert(id.to_owned(), accepted_at);
    }

    for schedule in file
        .schedules
        .iter_mut()
        .filter(|schedule| TaskId::parse(name).includes(&schedule.name))
    {
        let (index, _) = shard_position(&schedule.name);
        // Also copies the time of acceptance into the entry of this request.
        let stays = |other: &str, accepted_at: &mut _| {
            if other != id {
                return true;
            }
            *accepted_at = receipt.accepted_at;
            receipt.state == RequestState::Open && !receipt.finished_shards.contains(&index)
        };
        let triggers = &mut schedule.triggers;
        let backfills = &mut schedule.backfills;
        match request {
            Request::Trigger(..) => triggers.retain_mut(|run| stays(&run.id, &mut run.accepted_at)),
            Request::Repair(..) => schedule
                .repairs
                .retain_mut(|runs| stays(&runs.id, &mut runs.accepted_at)),
            _ => backfills.retain_mut(|runs| stays(&runs.id, &mut runs.accepted_at)),
        }
    }
}

/// Returns the index of a shard and the number of all. A schedule without shards has index 0.
fn shard_position(name: &str) -> (u32, Option<u32>) {
    let shard = TaskId::parse(name).shard();
    shard.map_or((0, None), |shard| (shard.index, Some(shard.total)))
}

/// Returns the schedules that have a trigger or backfill.
fn schedules_with_request<'a>(
    file: &'a AgentFile,
    request: &'a Request,
) -> impl Iterator<Item = &'a Schedule> {
    let (name, id) = request.run().unwrap_or_default();
    let matching = file.schedules.iter().filter(move |schedule| match request {
        Request::Trigger(..) => schedule.triggers.iter().any(|trigger| trigger.id == id),
        Request::Backfill(..) | Request::Repair(..) => {
            schedule.periods().any(|backfill| backfill.id == id)
        }
        _ => false,
    });
    matching.filter(move |schedule| TaskId::parse(name).includes(&schedule.name))
}

fn has_request(file: &AgentFile, request: &Request) -> bool {
    let Request::Rerun(task, id) = request else {
        return schedules_with_request(file, request).next().is_some();
    };
    file.revisions
        .values()
        .filter_map(|revision| revision.startups.get(task))
        .any(|text| TaskRevision::parse(text).rerun == Some(id))
}

/// Returns name and revision of each startup task of the newest revisions.
fn newest_tasks(file: &mut AgentFile) -> impl Iterator<Item = (&String, &mut String)> {
    file.revisions
        .values_mut()
        .filter(|revision| !revision.outdated)
        .flat_map(|revision| &mut revision.startups)
}

#[cfg(test)]
mod tests;
