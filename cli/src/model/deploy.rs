//! Decides whether the present edit and deploy have succeeded, have failed, or need more time. No I/O.
//!
//! Right after a deploy, the status still describes the release before it, which may be ready or may have failed. So a
//! part of the status counts only if it names the present generation of the resource, and of each workload.

use cabloy_crds::resource::CabloyCluster;
use cabloy_crds::resource::status::{CabloyClusterStatus, WorkloadStatus};
use cabloy_diagnosis::finding::Finding;
use cabloy_model::condition::{ConditionStatus, ConditionType};
use cabloy_model::object_names::CONFIRM_MOVE;
use cabloy_model::problem::{ProblemKind, Severity};
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::reports::agent_status::StartupState;
use cabloy_plan::{LiveWorkload, WorkloadRef, items_of};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

/// A workload that the resource lists, and its object if that exists.
pub type Listed = (WorkloadRef, Option<LiveWorkload>);

#[derive(Debug, PartialEq, Eq)]
pub enum DeployState {
    Done,
    /// It may still succeed by itself. The text says what it waits for.
    Waiting(String),
    /// It continues only after a person has acted. The text has the cause.
    Failed(String),
}

/// Evaluates a resource, with its workloads as they were read after it.
pub fn evaluate(resource: &CabloyCluster, workloads: &[Listed], place: &Place) -> DeployState {
    let generation = resource.metadata.generation;
    let unseen = || DeployState::Waiting("the operator has not seen the present edit".to_owned());
    let Some(status) = &resource.status else {
        return unseen();
    };
    let condition = |type_: &str| {
        status.conditions.iter().find(|condition| {
            condition.type_ == type_ && condition.observed_generation == generation
        })
    };
    let Some(ready) = condition("Ready") else {
        return unseen();
    };
    match condition(ConditionType::Accepted.as_str()) {
        Some(accepted) if is_true(accepted) => {}
        Some(refused) => return DeployState::Failed(describe(refused)),
        // The resource is paused, or the operator's attempt has failed. The problems are those of an earlier edit.
        None if condition("Stalled").is_some() => return DeployState::Failed(describe(ready)),
        None => return DeployState::Waiting(describe(ready)),
    }

    for listed in workloads {
        if let Some(WorkloadStatus {
            state,
            message: Some(obstacle),
            ..
        }) = present_entry(status, listed)
        {
            return DeployState::Failed(format!("{state}: {}: {obstacle}", listed.0));
        }
    }
    if let Some(problem) = status.problems.iter().find(|problem| stops_edit(problem)) {
        return failed(problem, place);
    }
    let undescribed = workloads
        .iter()
        .find(|listed| present_entry(status, listed).is_none());
    if let Some((reference, _)) = undescribed {
        return DeployState::Waiting(format!(
            "the operator has not reported on the present deploy of {reference}; one older than \
             0.8.0 never does"
        ));
    }
    let fatal = status
        .problems
        .iter()
        .find(|problem| stops_deploy(problem, status, workloads));
    if let Some(problem) = fatal {
        return failed(problem, place);
    }

    let Some(rolled_out) = condition(ConditionType::RolledOut.as_str()) else {
        return unseen();
    };
    // An app without agents moves no data, and lacks this condition.
    let moved = condition(ConditionType::DataMoved.as_str());
    [ready, rolled_out]
        .into_iter()
        .chain(moved)
        .find(|condition| !is_true(condition))
        .map_or(DeployState::Done, |open| {
            DeployState::Waiting(describe(open))
        })
}

fn is_true(condition: &Condition) -> bool {
    condition.status == ConditionStatus::True
}

fn describe(condition: &Condition) -> String {
    format!("{}: {}", condition.reason, condition.message)
}

fn failed(problem: &Finding, place: &Place) -> DeployState {
    let mut message = problem.message.clone();
    if let Some(log) = problem.run_log() {
        message = message.suggesting("its log", log);
    }
    let message = message.written_for(place);
    DeployState::Failed(format!("{}: {}", problem.reason, message.as_str()))
}

/// Returns the entry of a workload in the status, if that describes the workload as it is now.
fn present_entry<'a>(
    status: &'a CabloyClusterStatus,
    (reference, live): &Listed,
) -> Option<&'a WorkloadStatus> {
    let entry = status
        .workloads
        .iter()
        .find(|entry| entry.kind == reference.kind.as_str() && entry.name == reference.name)?;
    let is_present = match live {
        Some(live) => entry.observed_generation == Some(live.generation()),
        None => entry.state == ProblemKind::WorkloadNotFound.as_str(),
    };
    is_present.then_some(entry)
}

/// Returns whether an edit of Redis is refused or needs a decision. No deploy changes that.
fn stops_edit(problem: &Finding) -> bool {
    match problem.kind() {
        ProblemKind::RedisTestFailed | ProblemKind::MoveUndecided | ProblemKind::RolloutPending => {
            true
        }
        // Any other move continues by itself, as when its server is back.
        ProblemKind::DataNotMoved => problem.message.suggestions().iter().any(|suggestion| {
            matches!(&suggestion.remedy, Remedy::Annotate { key, .. } if key == CONFIRM_MOVE)
        }),
        _ => false,
    }
}

fn stops_deploy(problem: &Finding, status: &CabloyClusterStatus, workloads: &[Listed]) -> bool {
    match problem.kind() {
        // While no pod is ready, a failed task may have a next attempt.
        ProblemKind::StartupFailed => status
            .startups
            .iter()
            .all(|task| task.state != StartupState::Failed || task.until.is_none()),
        // A quota may refuse a new pod only until an old one has ended.
        ProblemKind::RolloutFailed => workloads
            .iter()
            .filter_map(|(_, live)| live.as_ref())
            .flat_map(|live| items_of(&live.0["status"]["conditions"]))
            .any(|condition| condition["reason"] == "ProgressDeadlineExceeded"),
        kind => {
            kind.condition() == ConditionType::WorkloadsApplied
                && kind.severity() == Severity::Error
        }
    }
}

#[cfg(test)]
mod tests {
    use cabloy_model::message::Message;
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::shop;

    fn condition(type_: &str, status: &str, generation: i64) -> Value {
        json!({
            "type": type_, "status": status, "reason": format!("Of{type_}"), "message": "why",
            "observedGeneration": generation, "lastTransitionTime": "2026-12-14T00:00:00Z",
        })
    }

    /// Evaluates generation 2 of a resource and generation 5 of its workload. `status` replaces fields of a good one.
    fn state(status: &Value, workload_reason: &str) -> String {
        let mut whole = json!({ "conditions": conditions("", 2), "workloads": entry(5) });
        for (field, value) in status.as_object().unwrap() {
            whole[field] = value.clone();
        }
        let mut resource = shop(&json!({}));
        resource.metadata.generation = Some(2);
        resource.status = serde_json::from_value(whole).unwrap();
        let live = LiveWorkload(json!({
            "metadata": { "generation": 5 },
            "status": { "conditions": [{ "reason": workload_reason }] },
        }));
        let listed = (WorkloadRef::from(&resource.spec.workloads[0]), Some(live));
        let place = Place::of_app("shop", "shop");
        format!("{:?}", evaluate(&resource, &[listed], &place))
    }

    /// Returns conditions that are True, except for one.
    fn conditions(false_one: &str, generation: i64) -> Value {
        let status = |type_: &str| if type_ == false_one { "False" } else { "True" };
        ["Ready", "Accepted", "RolledOut", "DataMoved"]
            .into_iter()
            .map(|type_| condition(type_, status(type_), generation))
            .collect()
    }

    fn entry(generation: i64) -> Value {
        json!([{
            "kind": "Deployment", "name": "shop-web", "state": "Applied",
            "observedGeneration": generation,
        }])
    }

    fn problem(kind: ProblemKind) -> Value {
        json!([Finding::new(kind, "why")])
    }

    fn assert_states(rows: &[(Value, &str)]) {
        for (status, start) in rows {
            let state = state(status, "");
            assert!(
                state.replace('"', "").starts_with(start),
                "{status}: {state}"
            );
        }
    }

    #[test]
    fn a_deploy_is_done_when_it_is_ready_rolled_out_and_moved() {
        let with_false = |type_: &str| json!({ "conditions": conditions(type_, 2) });
        assert_states(&[
            (json!({}), "Done"),
            (
                json!({ "problems": problem(ProblemKind::TickFailed) }),
                "Done",
            ),
            (with_false("Ready"), "Waiting(OfReady"),
            (with_false("RolledOut"), "Waiting(OfRolledOut"),
            (with_false("DataMoved"), "Waiting(OfDataMoved"),
            (with_false("Accepted"), "Failed(OfAccepted: why"),
        ]);
    }

    #[test]
    fn neither_the_success_nor_the_failure_of_an_earlier_generation_counts() {
        let failure = problem(ProblemKind::StartupFailed);
        let unapplied = |summary: &str| {
            let conditions = [
                condition("Ready", "False", 2),
                condition(summary, "True", 2),
                condition("Accepted", "True", 1),
            ];
            json!({ "conditions": conditions, "problems": failure })
        };
        let mut blocked = entry(4);
        blocked[0]["message"] = json!("why");
        assert_states(&[
            (json!({ "conditions": conditions("", 1) }), "Waiting"),
            (
                json!({ "conditions": conditions("Accepted", 1) }),
                "Waiting",
            ),
            (json!({ "workloads": entry(4) }), "Waiting"),
            (json!({ "workloads": blocked }), "Waiting"),
            (
                json!({ "workloads": entry(4), "problems": failure }),
                "Waiting",
            ),
            (unapplied("Reconciling"), "Waiting(OfReady"),
            (unapplied("Stalled"), "Failed(OfReady"),
        ]);
    }

    #[test]
    fn only_a_problem_that_needs_a_person_fails_the_deploy() {
        let unready =
            |problems: Value| json!({ "conditions": conditions("Ready", 2), "problems": problems });
        let of = |kind: ProblemKind| unready(problem(kind));
        let mut retried = of(ProblemKind::StartupFailed);
        retried["startups"] =
            json!([{ "name": "migrate", "state": "Failed", "until": "2026-12-14T00:00:30Z" }]);
        let confirm = Remedy::Annotate {
            key: CONFIRM_MOVE.to_owned(),
            value: "queue/1".to_owned(),
        };
        let question = Message::from("why").suggesting("confirm it", confirm);
        let question = json!([Finding::new(ProblemKind::DataNotMoved, question)]);
        assert_states(&[
            (of(ProblemKind::StartupFailed), "Failed(StartupFailed: why"),
            (retried, "Waiting"),
            (of(ProblemKind::RedisTestFailed), "Failed"),
            (of(ProblemKind::MoveUndecided), "Failed"),
            (of(ProblemKind::RolloutPending), "Failed"),
            (of(ProblemKind::OtherDatabase), "Failed"),
            (unready(question), "Failed"),
            (of(ProblemKind::DataNotMoved), "Waiting"),
            (of(ProblemKind::Unreachable), "Waiting"),
            (of(ProblemKind::RolloutFailed), "Waiting"),
        ]);
        let expired = state(&of(ProblemKind::RolloutFailed), "ProgressDeadlineExceeded");
        assert!(expired.starts_with("Failed"), "{expired}");
    }
}
