mod ends;

use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_model::object_names::{BACKFILL, RERUN, SUSPEND, TRIGGER};
use cabloy_model::reports::agent_status::{AgentStatus, RequestReport};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::*;
use crate::validate::tests::{apply, sound};
use crate::{ObservedRevision, Prepared, Requests, Settings, build, build_requests};
use RequestState::{Abandoned, Finished, Open};

const NOBODY: [&str; 0] = [];

/// Operator of a resource with the schedule `pay` and the task `migrate`.
struct World {
    spec: Value,
    annotations: BTreeMap<String, String>,
    accepted: Vec<String>,
    identity: ClusterRef,
    observed: ObservedState,
}

impl World {
    fn with_request(annotation: &str, part: &str) -> Self {
        let target = json!({"http": {"path": "/"}});
        Self {
            spec: json!({"schedules": [{"name": "pay", "cron": "0 3 * * *", "target": target}], "startups": [{"name": "migrate", "target": target}]}),
            annotations: [(annotation.into(), part.into())].into(),
            accepted: Vec::new(),
            identity: ClusterRef::default(),
            observed: ObservedState {
                at: "2026-12-17T12:00:00Z".parse().unwrap(),
                ..ObservedState::default()
            },
        }
    }

    fn store(&mut self, prepared: &Prepared) {
        let data = prepared
            .config_maps
            .iter()
            .filter_map(|map| map.data.as_ref())
            .find(|data| data.contains_key("agent.json"))
            .unwrap();
        let file: AgentFile = serde_json::from_str(&data["agent.json"]).unwrap();
        self.observed.agent_file =
            Some(file.join(serde_json::from_str(&data["leader.json"]).unwrap()));
    }

    /// Reconciles, and returns the schedules that get a request.
    fn reconcile(&mut self) -> Vec<String> {
        let mut validated = sound(&self.spec);
        validated.identity = self.identity.clone();
        apply(
            &mut validated,
            &self.annotations,
            &self.accepted,
            self.observed.at,
        );
        self.accepted = validated.requests.accepted.iter().cloned().collect();
        let edit = crate::plan_edit(&validated, &self.observed);
        self.store(&build(&validated, edit, &self.observed, &Settings::default()).unwrap());
        self.file()
            .schedules
            .iter()
            .filter(|schedule| schedule.triggers.len() + schedule.backfills.len() > 0)
            .map(|schedule| schedule.name.clone())
            .collect()
    }

    fn file(&mut self) -> &mut AgentFile {
        self.observed.agent_file.as_mut().unwrap()
    }

    fn state(&mut self) -> RequestState {
        self.file().operator_state.requests[0].state
    }

    fn report(&mut self, schedules: &[ScheduleStatus]) {
        self.observed.leader = Some(Arc::new(AgentStatus {
            schedules: schedules.to_vec(),
            ..AgentStatus::default()
        }));
    }

    /// Makes this image the newest revision, and returns the revision of its task.
    fn deploy(&mut self, image: &str) -> String {
        let revisions = &mut self.observed.revisions;
        let number = revisions.last().map_or(1, |last| last.number + 1);
        revisions.retain(|revision| revision.hash != image);
        revisions.push(ObservedRevision {
            hash: image.into(),
            number,
            containers: vec![("app".into(), image.into())],
            ..ObservedRevision::default()
        });
        self.reconcile();
        self.file().revisions[image].startups["migrate"].clone()
    }
}

fn report(name: &str, has_finished: bool) -> ScheduleStatus {
    let ids = Vec::from_iter(has_finished.then(|| "a".to_owned()));
    ScheduleStatus {
        name: name.into(),
        requests: Some(RequestReport {
            finished_triggers: ids.clone(),
            finished_backfills: ids,
            ..RequestReport::default()
        }),
        ..ScheduleStatus::default()
    }
}

fn both_kinds() -> [World; 2] {
    [
        World::with_request(TRIGGER, "pay/a"),
        World::with_request(BACKFILL, "pay/a/2026-12-01T00:00:00Z/2026-12-03T00:00:00Z"),
    ]
}

/// Events after which Redis no longer knows a request under the present name of its schedule.
const LOSSES: [fn(&mut World); 4] = [
    |world| world.spec["schedules"][0]["shards"] = json!(2),
    |world| {
        world.report(&[ScheduleStatus {
            created: Timestamp::MAX,
            ..report("pay", false)
        }]);
    },
    |world| {
        world.spec["schedules"][0]["name"] = json!("other");
        world.reconcile();
        world.spec["schedules"][0]["name"] = json!("pay");
    },
    |world| (world.identity.uid, world.accepted) = ("restored".into(), Vec::new()),
];

#[test]
fn after_a_loss_a_finished_request_stays_finished_and_an_open_one_is_abandoned() {
    for (index, lose) in LOSSES.iter().enumerate() {
        for (has_finished, state) in [(true, Finished), (false, Abandoned)] {
            for mut world in both_kinds() {
                assert_eq!(world.reconcile(), ["pay"]);
                world.report(&[report("pay", has_finished)]);
                assert_eq!(world.reconcile().is_empty(), has_finished);
                world.observed.leader = None;
                lose(&mut world);
                assert_eq!(world.reconcile(), NOBODY, "{index}");
                assert_eq!(world.state(), state, "{index}");
            }
        }
    }
}

#[test]
fn a_request_ends_with_its_last_shard_and_does_not_return_with_its_annotation() {
    for mut world in both_kinds() {
        world.spec["schedules"][0]["shards"] = json!(2);
        world.report(&[report("pay.0of2", true), report("pay.1of2", false)]);
        assert_eq!(world.reconcile(), ["pay.1of2"]);
        assert_eq!(world.state(), Open);
        assert!(
            json!(world.file().schedules[1])
                .to_string()
                .contains("acceptedAt")
        );
        world.report(&[report("pay.0of2", false), report("pay.1of2", true)]);
        world.reconcile();
        world.observed.leader = None;
        let annotations = std::mem::take(&mut world.annotations);
        world.reconcile();
        world.annotations = annotations;
        assert_eq!(world.reconcile(), NOBODY);
        assert_eq!(world.state(), Finished);
    }
}

#[test]
fn a_request_without_a_receipt_runs_only_if_it_is_new() {
    for (id, created, state) in [
        ("mei.20261217T115900Z", "2026-01-01T00:00:00Z", Open),
        ("mei.20260817T115900Z", "2026-01-01T00:00:00Z", Abandoned),
        ("mei.20261217T115900Z", "2026-12-17T11:59:30Z", Abandoned),
    ] {
        let mut world = World::with_request(TRIGGER, &format!("pay/{id}"));
        world.identity.created = created.parse().ok();
        world.reconcile();
        assert_eq!(world.state(), state, "{id} {created}");
        world.observed.agent_file = None;
        assert_eq!(world.reconcile(), NOBODY, "after the loss of the ConfigMap");
    }
}

#[test]
fn a_stored_request_without_a_receipt_stays_open_until_the_leader_has_finished_it() {
    for (has_finished, state) in [(false, Open), (true, Finished)] {
        let [_, mut world] = both_kinds();
        world.reconcile();
        world.file().operator_state.requests.clear();
        assert_eq!(world.reconcile(), ["pay"], "it may be half done");
        world.report(&[report("pay", has_finished)]);
        world.reconcile();
        assert_eq!(world.state(), state);
    }
}

#[test]
fn a_rollback_after_a_rerun_repeats_no_migration() {
    let mut world = World::with_request(RERUN, "");
    let good = world.deploy("good");
    let bad = world.deploy("bad");
    world.annotations.insert(RERUN.into(), "migrate/a".into());
    assert_eq!(world.deploy("bad"), format!("{bad}~a"));
    assert_eq!(world.deploy("good"), good);
}

#[test]
fn requests_reach_the_last_valid_file_while_the_spec_is_invalid() {
    let mut world = World::with_request(SUSPEND, "pay");
    world.reconcile();
    let annotations = &[(TRIGGER.into(), "pay/a".into())].into();
    let requests = Requests {
        annotations,
        accepted: &[],
    };
    let prepared = build_requests(&world.identity, requests, &world.observed).unwrap();
    world.store(&prepared);
    let pay = &world.file().schedules[0];
    assert_eq!((pay.suspend, pay.triggers.len()), (false, 1));
    assert!(build_requests(&world.identity, requests, &world.observed).is_none());
}

#[test]
fn requests_reach_only_the_native_schedules_that_they_name() {
    let mut world = World::with_request(TRIGGER, "app/shop.bill/once,app/shop.typo/once");
    world.spec["nativeSchedules"] = json!("Guard");
    world.annotations.insert(SUSPEND.into(), "*".into());
    for (finished_triggers, open, state) in
        [(vec![], 1, Open), (vec!["once".to_owned()], 0, Finished)]
    {
        let requests = Some(RequestReport {
            finished_triggers,
            ..RequestReport::default()
        });
        let report = ScheduleStatus {
            name: "app/shop.bill".into(),
            requests,
            ..ScheduleStatus::default()
        };
        world.observed.leader = Some(Arc::new(AgentStatus {
            native_schedules: Some(vec![report]),
            ..AgentStatus::default()
        }));
        world.reconcile();
        let requests = world.file().guard.clone().unwrap().requests;
        assert_eq!(
            (
                requests.triggers.len(),
                requests.suspended.len(),
                world.state()
            ),
            (open, 0, state)
        );
        assert_eq!(world.file().operator_state.requests[1].state, Abandoned);
    }
}

#[test]
fn a_rerun_stays_open_until_a_deploy_replaces_its_revision() {
    let mut world = World::with_request(RERUN, "");
    world.deploy("first");
    world.annotations.insert(RERUN.into(), "migrate/a".into());
    world.reconcile();
    world.reconcile();
    assert_eq!(world.state(), Open);
    world.deploy("second");
    assert_eq!(world.state(), Abandoned);
}

#[test]
fn agents_get_a_request_for_jobs_until_a_leader_has_carried_it_out() {
    use cabloy_model::job_request::JobReceipt;
    use cabloy_model::object_names::{CANCEL_JOB, REMOVE, RETRY};

    for (annotation, request) in [
        (RETRY, "mail/TIME"),
        (REMOVE, "mail/TIME"),
        (RETRY, "mail/match=ink/TIME"),
        (REMOVE, "mail/match=ink/TIME"),
        (CANCEL_JOB, "mail/TIME//7"),
    ] {
        let request = request.replace("TIME", "2026-12-17T11:00:00Z");
        let mut world = World::with_request(annotation, &request);
        world.spec["app"] = json!({"framework": "vona"});
        let queues = |world: &mut World| {
            world.reconcile();
            world.file().queues.clone().unwrap()
        };
        let open = queues(&mut world);
        assert_eq!(json!(open)["moreRequests"].as_array().unwrap().len(), 1);
        assert_eq!(open.requests().count(), 1);
        let receipt = JobReceipt {
            request: open.requests().next().unwrap().clone(),
            count: 3,
            skipped: 0,
        };
        world.observed.leader = Some(Arc::new(AgentStatus {
            job_receipts: vec![receipt.clone()],
            ..AgentStatus::default()
        }));
        assert_eq!(queues(&mut world).requests().count(), 0);
        world.report(&[]);
        assert_eq!(queues(&mut world).requests().count(), 0);
        assert_eq!(world.file().operator_state.job_receipts, [receipt]);
        world.annotations.clear();
        world.reconcile();
        assert_eq!(world.file().operator_state.job_receipts, []);
    }
}

#[test]
fn a_rerun_after_a_rollback_only_lifts_the_block() {
    for is_blocked in [true, false] {
        let mut world = World::with_request(RERUN, "migrate/again");
        let request = std::mem::take(&mut world.annotations);
        let code = world.deploy("shop:1");
        let key = world.file().startups[0].block_key.clone();
        let task = json!({"name": "migrate", "revision": code, "state": "Done", "attempt": 1, "timedOut": is_blocked});
        let status = AgentStatus {
            startups: vec![serde_json::from_value(task).unwrap()],
            ..AgentStatus::default()
        };
        let report = PollResult::Answered(Arc::new(status));
        world.observed.reports.insert("pod".to_owned(), report);

        world.annotations = request;
        world.reconcile();
        let lifted = world.file().startups[0].block_key.clone();
        world.reconcile();
        assert!(lifted != key && lifted == world.file().startups[0].block_key);
        assert_eq!(
            world.file().revisions["shop:1"].startups["migrate"] == code,
            is_blocked
        );
        assert_eq!(world.state() == RequestState::Finished, is_blocked);
    }
}

#[test]
fn the_file_says_when_a_person_has_last_acted_on_a_schedule() {
    let mut world = World::with_request(TRIGGER, "pay/a");
    world.annotations.clear();
    world.reconcile();
    let mut expected = None;
    for (suspend, triggers, has_acted) in [
        (false, "", false),
        (false, "pay/a", true),
        (false, "pay/a", false),
        (true, "pay/a", true),
        (true, "pay/a,pay/b", false),
        (false, "pay/a,pay/b", true),
    ] {
        world.observed.at += jiff::SignedDuration::from_mins(1);
        world.spec["schedules"][0]["suspend"] = json!(suspend);
        world.annotations.insert(TRIGGER.into(), triggers.into());
        world.reconcile();
        expected = has_acted.then_some(world.observed.at).or(expected);
        assert_eq!(world.file().schedules[0].requested_at, expected);
    }
}

#[test]
fn the_file_has_the_time_of_an_edit_without_a_leader_until_a_leader_has_the_schedule() {
    let mut world = World::with_request(TRIGGER, "pay/a");
    world.annotations.clear();
    let edit = |world: &mut World, field: &str, value: &str| {
        world.observed.at += jiff::SignedDuration::from_mins(1);
        world.spec["schedules"][0][field] = json!(value);
        world.reconcile();
        world.file().schedules[0].edited_at
    };
    assert_eq!(
        edit(&mut world, "cron", "0 3 * * *"),
        None,
        "a new resource"
    );
    assert_eq!(edit(&mut world, "timeout", "1m"), None);
    for (field, value) in [
        ("cron", "0 4 * * *"),
        ("timeZone", "Asia/Shanghai"),
        ("name", "bill"),
    ] {
        let edited_at = edit(&mut world, field, value);
        assert_eq!(edited_at, Some(world.observed.at), "{field}");
        assert_eq!(edit(&mut world, field, value), edited_at, "{field}");
    }

    world.observed.leader = Some(Arc::new(AgentStatus {
        ready: true,
        schedules: vec![report("bill", false)],
        ..AgentStatus::default()
    }));
    assert_eq!(edit(&mut world, "timeout", "1m"), None);
    assert_eq!(edit(&mut world, "cron", "0 5 * * *"), None);
    assert_eq!(edit(&mut world, "name", "pay"), None);
}
