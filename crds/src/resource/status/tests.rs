use jiff::Timestamp;
use serde_json::{Value, json};

use super::*;
use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::agent_status;

const TICK: &str = "2026-11-01T03:00:00Z";
const NEXT: &str = "2026-11-02T03:00:00Z";

/// Reads the status of a daily schedule with these further fields.
fn schedule(mut fields: Value) -> ScheduleStatus {
    fields["name"] = json!("pay");
    fields["lastTick"] = json!(TICK);
    fields["nextTick"] = json!(NEXT);
    serde_json::from_value(fields).unwrap()
}

#[test]
fn a_reader_of_the_status_gets_the_evaluation_of_the_operator() {
    let missed = ScheduleHealth {
        problem: Some(ProblemKind::TicksMissed),
        message: "pay missed its tick".into(),
        tick: TICK.parse().ok(),
        ..ScheduleHealth::plain(Health::Missed)
    };
    let mut status = schedule(json!({}));
    for evaluation in [missed, ScheduleHealth::plain(Health::Ok)] {
        status = status.with(&evaluation);
        let expected = Stored {
            evaluation,
            next: NEXT.parse().ok(),
        };
        assert_eq!(status.stored(), Some(expected));
    }
}

#[test]
fn a_state_of_a_newer_version_is_no_evidence_but_its_problem_needs_attention() {
    assert_eq!(schedule(json!({"state": "FromTheFuture"})).stored(), None);

    let problem = json!({"reason": "FromTheFuture", "message": ""});
    let status = schedule(json!({"state": "Failed", "problem": problem}));
    let evaluation = status.stored().unwrap().evaluation;
    assert_eq!(evaluation.problem, Some(ProblemKind::Other));
}

#[test]
fn a_status_without_a_state_keeps_its_last_result_but_is_no_evidence() {
    let status = schedule(json!({"lastResult": "Failed: ServerError"}));
    assert_eq!(status.result().unwrap().verdict, Verdict::Failed);
    assert_eq!(status.stored(), None);
}

#[test]
fn the_message_of_the_last_run_begins_with_its_reason() {
    for (text, verdict, reason, message) in [
        (
            "Refused: 409: busy",
            Verdict::Failed,
            "Refused",
            "409: busy",
        ),
        ("Cancelled", Verdict::Cancelled, "Cancelled", ""),
    ] {
        let status = schedule(json!({"lastResult": "Failed", "message": text}));
        let expected = FinishedRun {
            verdict,
            reason: reason.into(),
            message: Message::quote(message),
            attempts: 0,
            ..FinishedRun::done(TICK.parse::<Timestamp>().unwrap())
        };
        assert_eq!(status.result(), Some(expected));
    }
}

#[test]
fn stored_native_schedules_count_until_a_leader_has_read_them() {
    let schedules = json!({"schedules": [{"name": "pay"}, {"name": "app/shop.old"}]});
    let status: CabloyClusterStatus = serde_json::from_value(schedules).unwrap();
    assert_eq!(status.native_names(None), ["app/shop.old"]);

    let mut leader = AgentStatus::default();
    assert_eq!(status.native_names(Some(&leader)), ["app/shop.old"]);

    leader.native_schedules = Some(vec![agent_status::ScheduleStatus {
        name: "app/shop.new".into(),
        ..agent_status::ScheduleStatus::default()
    }]);
    assert_eq!(status.native_names(Some(&leader)), ["app/shop.new"]);
}

#[test]
fn the_default_status_of_the_schema_is_not_written_by_an_operator() {
    let is_written = |status: &Value| {
        CabloyClusterStatus::deserialize(status)
            .unwrap()
            .is_written()
    };
    let crd = crate::resource::crd();
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    assert!(!is_written(&schema["properties"]["status"]["default"]));
    assert!(is_written(&json!({"observedGeneration": 1})));
}

#[test]
fn the_status_lists_requests_in_annotations_and_explains_abandoned_ones() {
    let receipts = json!([
        {"request": "open"},
        {"request": "removed", "withdrawn": true},
        {"request": "lost", "state": "Abandoned", "message": "Redis has lost its data"},
    ]);
    let listed = RequestStatus::of(&Vec::deserialize(receipts).unwrap());
    let [open, lost] = &listed[..] else {
        panic!("{listed:?}");
    };
    assert_eq!((open.state, open.hint()), (RequestState::Open, None));
    assert_eq!(lost.state, RequestState::Abandoned);
    assert_eq!(
        lost.hint().unwrap(),
        "lost starts no further run, because Redis has lost its data: check the history, and \
         remove it from the annotation"
    );
}
