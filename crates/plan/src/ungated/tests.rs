use serde_json::json;

use super::*;
use crate::observed::{ObservedRevision, UngatedPod};
use crate::validate::tests::sound;

pub(crate) fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

/// A resource from second 0, and a Deployment from second 1,000. It has one pod without the agent, and one with it.
pub(crate) struct World {
    pub reference: WorkloadRef,
    pub live: LiveWorkload,
    pub first: UngatedRevision,
    pub validated: ValidatedCluster,
    pub observed: ObservedState,
}

pub(crate) type Change = fn(&mut World);

impl World {
    pub(crate) fn new() -> Self {
        let task = json!({"name": "migrate", "target": {"http": {"path": "/"}}});
        let mut validated = sound(&json!({"startups": [task]}));
        validated.identity.created = Some(at(0));
        validated.identity.generation = 1;
        let revision = ObservedRevision {
            owner: "w".into(),
            containers: vec![("app".into(), "shop:2".into())],
            ..ObservedRevision::default()
        };
        Self {
            reference: validated.workloads[0].reference.clone(),
            live: LiveWorkload(json!({"metadata": {"uid": "w", "creationTimestamp": at(1_000)}})),
            first: UngatedRevision {
                created: at(1_000),
                revision: revision.clone(),
                pods: vec![UngatedPod {
                    name: "web-0".into(),
                    created: at(1_001),
                    ..UngatedPod::default()
                }],
                ..UngatedRevision::default()
            },
            validated,
            observed: ObservedState {
                at: at(1_005),
                revisions: vec![revision],
                pods: vec![AgentPod {
                    agent_image: Some("agent".into()),
                    ..AgentPod::default()
                }],
                ..ObservedState::default()
            },
        }
    }
}

fn assert_decides(expected: Decision, cases: &[(&str, Change)]) {
    for (name, change) in cases {
        let mut world = World::new();
        change(&mut world);
        let decision = decide(
            &world.reference,
            &world.live,
            &[world.first],
            &world.validated,
            &world.observed,
        );
        assert_eq!(decision, expected, "{name}");
    }
}

#[test]
fn first_pods_that_were_never_ready_are_stopped() {
    assert_decides(
        Decision::ScaleDown,
        &[
            ("new", |_| {}),
            ("the operator is late for a generic app", |world| {
                world.validated.app.framework = Framework::Generic;
                world.observed.at = at(9_000);
            }),
            ("the controller is slow", |world| {
                world.first.pods[0].created = at(1_010);
            }),
        ],
    );
}

#[test]
fn a_framework_that_may_be_migrating_is_not_stopped() {
    assert_decides(
        Decision::MayMigrate,
        &[("the operator is late", |world| {
            world.observed.at = at(1_012);
        })],
    );
}

#[test]
fn a_deployment_that_may_have_served_keeps_its_pods() {
    assert_decides(
        Decision::MayHaveServed,
        &[
            ("crashes now", |world| {
                world.first.pods[0].ready_at = Some(at(1_020));
            }),
            ("ready since the list of pods", |world| {
                world.first.ready_replicas = 1;
            }),
            ("back from zero", |world| {
                world.first.pods[0].created = at(1_011);
            }),
            ("adopted", |world| world.first.created = at(999)),
            ("served with the agent", |world| {
                world.observed.pods[0].was_ready = true;
            }),
            ("unknown age", |world| {
                world.live.0["metadata"] = json!({"uid": "w"});
            }),
        ],
    );
}

#[test]
fn pods_stay_if_nothing_would_replace_them() {
    assert_decides(
        Decision::NotScalable,
        &[
            ("paused", |world| {
                world.live.0["spec"]["paused"] = json!(true);
            }),
            ("StatefulSet", |world| {
                world.reference.kind = WorkloadKind::StatefulSet;
            }),
        ],
    );
    assert_decides(
        Decision::NoReplacement,
        &[
            ("no newer ReplicaSet", |world| {
                world.observed.revisions.clear();
            }),
            ("refused", |world| world.observed.pods.clear()),
            ("broken", |world| {
                world.observed.pods[0].fault = Some("ErrImagePull".into());
            }),
        ],
    );
    assert_decides(
        Decision::RedisTestFails,
        &[("wrong host", |world| {
            let failure = json!({"message": "refused", "mayPass": false});
            let test = json!({"id": "a", "since": at(0), "failure": failure});
            world.validated.redis_edit.state.test = serde_json::from_value(test).unwrap();
        })],
    );
}

#[test]
fn only_written_tasks_with_a_gate_count() {
    for (gate, expected) in [("Ready", 1), ("None", 0)] {
        let task = json!({"name": "migrate", "gate": gate, "target": {"http": {"path": "/"}}});
        let validated = sound(&json!({"startups": [task]}));
        assert_eq!(gating_tasks(&validated).count(), expected);
    }
}
