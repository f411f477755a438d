//! The hint after a run that has outlasted the grace period.

use super::*;

/// Returns the hints after a run of the schedule `report`, which has these further fields.
fn hints_after(seconds: u64, fields: &Value, grace: u64) -> Vec<Finding> {
    let mut spec = scheduled(&["report"]);
    for (field, value) in fields.as_object().unwrap() {
        spec["schedules"][0][field] = value.clone();
    }
    let validated = sound(&spec);
    let workload =
        json!({"spec": {"template": {"spec": {"terminationGracePeriodSeconds": grace}}}});
    let leader = AgentStatus {
        schedules: vec![agent_status::ScheduleStatus {
            name: "report".into(),
            longest_run_seconds: Some(seconds),
            ..agent_status::ScheduleStatus::default()
        }],
        ..AgentStatus::default()
    };
    let reference = validated.workloads[0].reference.clone();
    let observed = ObservedState {
        leader: Some(Arc::new(leader)),
        workloads: [(reference, Some(LiveWorkload(workload)))].into(),
        ..ObservedState::default()
    };
    long_runs::hints(&validated, &observed)
}

#[test]
fn a_run_that_outlasts_the_grace_period_gets_a_hint_whose_advice_ends_it() {
    let route = json!({});
    let command = json!({"target": {"command": ["node", "report.js"]}});
    for (seconds, fields, advised) in [(96, &route, 125), (96, &command, 130), (21, &command, 36)] {
        let hints = hints_after(seconds, fields, 30);
        assert_eq!(hints[0].kind(), ProblemKind::GracePeriodTooShort);
        let advice = format!("terminationGracePeriodSeconds: {advised} ");
        assert!(hints[0].message.contains(&advice), "{hints:?}");
        assert_eq!(hints_after(seconds, fields, advised).len(), 0);
    }
    assert_eq!(hints_after(25, &route, 30).len(), 0);
    assert_eq!(
        hints_after(96, &json!({"onInterrupt": "Retry"}), 30).len(),
        0
    );
}
