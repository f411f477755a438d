//! Tests of edits of Redis, from their test to the end of their moves.

mod adoption;
mod generic;
mod keys;
mod old_servers;
mod ownership;
mod placements;
mod progress;
mod removal;
mod secrets;
mod stages;
mod switchovers;
mod wrong_edits;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use cabloy_model::{
    files::agent_config::AgentFile,
    redis_client::RedisClient,
    reports::agent_status::AgentStatus,
    role_move::{MoveDetails, MoveEnd, MovedData, Ownership, RoleMove, RoleMoveProgress},
};
use jiff::{SignedDuration, Timestamp};
use kube_core::ResourceExt as _;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{move_notice::MoveNotice, *};
use crate::{
    boot::server_for_role,
    build::{
        WorkloadPlan,
        tests::{agent_file, build, settings},
    },
    observed::PollResult,
    pod::AgentPod,
    validate::tests::sound,
    workload::{LiveWorkload, WorkloadRef},
};

/// Plans the moves as if these were the switchovers.
fn plan(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    switchovers: Switchovers,
) -> RoleMoves {
    let placements = Placements::derive(validated, observed);
    role_moves::plan(validated, observed, &placements, switchovers)
}

/// App with its pods, and the servers where its queue has jobs.
struct World {
    spec: Value,
    /// Time at which the resource was created.
    created: Option<Timestamp>,
    observed: ObservedState,
    with_jobs: BTreeSet<String>,
    pods: usize,
    tests_edits: bool,
    skipped: Option<String>,
    step: Option<cabloy_model::redis_edit::EditStep>,
    notices: Vec<MoveNotice>,
    /// Details that agents report.
    details: Option<MoveDetails>,
    abandoned: BTreeSet<(String, u64)>,
    planned: RoleMoves,
}

impl World {
    /// Returns an app whose only pod is ready and uses `host`.
    fn new(host: &str) -> Self {
        Self::without_switchovers(json!({ "redis": { "host": host } }))
    }

    /// Returns an app that shares its keys with another resource, so all its data moves.
    fn without_switchovers(mut spec: Value) -> Self {
        spec["app"] = json!({ "name": "shop", "framework": "cabloy4", "sharedWith": ["other"] });
        Self::with(spec)
    }

    fn with(spec: Value) -> Self {
        let reference = WorkloadRef {
            kind: cabloy_crds::resource::workload::WorkloadKind::Deployment,
            name: "web".into(),
        };
        let template = json!({ "spec": { "containers": [{ "name": "app" }] } });
        let live = json!({ "metadata": { "uid": "w" }, "spec": { "template": template } });
        let observed = ObservedState {
            workloads: [(reference, Some(LiveWorkload(live)))].into(),
            at: Timestamp::from_second(1_767_225_600).unwrap(),
            ..ObservedState::default()
        };
        let mut world = Self {
            spec,
            created: None,
            abandoned: BTreeSet::new(),
            planned: RoleMoves::default(),
            observed,
            with_jobs: BTreeSet::new(),
            pods: 0,
            tests_edits: false,
            skipped: None,
            step: None,
            notices: Vec::new(),
            details: Some(MoveDetails::default()),
        };
        world.reconcile();
        world.start();
        world.become_ready();
        world
    }

    fn edit(&mut self, host: &str) {
        self.spec["redis"] = json!({ "host": host });
    }

    fn reconcile(&mut self) {
        let mut applied = sound(&self.spec);
        applied.identity.created = self.created;
        if self.tests_edits {
            let requests = crate::Requests {
                annotations: &BTreeMap::new(),
                accepted: &[],
            };
            applied.requests.skipped_tests.extend(self.skipped.clone());
            applied = crate::test_edit(applied, requests, &self.observed);
        }
        applied.requests.abandoned_moves = self.abandoned.clone();
        let prepared = build(&applied, &self.observed, &settings()).unwrap();
        self.planned = prepared.moves.clone();
        self.step = crate::edit_step(&applied, &prepared.moves, &self.observed);
        let WorkloadPlan::Apply { patch, .. } = &prepared.workloads[0].1 else {
            panic!("{:?}", prepared.workloads);
        };
        let live = self
            .observed
            .workloads
            .values_mut()
            .flatten()
            .next()
            .unwrap();
        live.0["spec"]["template"]["metadata"] = patch["spec"]["template"]["metadata"].clone();
        if sound(&self.spec).agent.is_some() {
            self.observed.agent_file = Some(agent_file(&prepared));
        }
        let maps = prepared
            .config_maps
            .into_iter()
            .map(|map| (map.name_any(), map));
        self.observed.config_maps.extend(maps);
        self.observed.at += SignedDuration::from_secs(1);
        self.notices.extend(prepared.moves.notices);
    }

    /// Starts a pod, which is not ready yet.
    fn start(&mut self) {
        let live = self.observed.workloads.values().flatten().next().unwrap();
        self.pods += 1;
        let pod = AgentPod {
            uid: self.pods.to_string(),
            boot_config_map: live.boot().map(str::to_owned),
            ..AgentPod::default()
        };
        self.observed.pods.push(pod);
    }

    /// Makes the newest pod ready. It adds a job, so earlier reports of agents do not count any more.
    fn become_ready(&mut self) {
        let Some(pod) = self.observed.pods.last_mut() else {
            return;
        };
        pod.was_ready = true;
        let boot = pod.boot_config_map.as_deref().unwrap();
        let connections = &self.observed.config_maps.boot(boot).unwrap().connections;
        let client = server_for_role(connections, "queue", cabloy_model::enums::Framework::Vona);
        self.with_jobs.extend(client.map(RedisClient::server));
        let file = self.observed.agent_file.as_mut().unwrap();
        file.operator_state.token = 1_000;
        self.observed.reports.clear();
        self.observed.leader = None;
    }

    fn stop_oldest(&mut self) {
        if !self.observed.pods.is_empty() {
            self.observed.pods.remove(0);
        }
    }

    /// Reports all moves as agents do. Servers without jobs do not answer.
    fn report(&mut self) {
        let file = self.observed.agent_file.as_ref().unwrap();
        let mut moves = Vec::new();
        for role_move in &file.moves {
            let is_there = self.with_jobs.contains(&role_move.from.server());
            let done = is_there && !role_move.rolling;
            moves.push(RoleMoveProgress {
                id: role_move.id,
                role: role_move.role.clone(),
                done,
                moved: 12,
                left: 0,
                error: (!is_there).then(|| "no connection".to_owned()),
                details: self.details.clone(),
            });
            if done && role_move.role == "queue" {
                self.with_jobs.remove(&role_move.from.server());
                self.with_jobs.insert(role_move.to.server());
            }
        }
        let status = AgentStatus {
            ready: true,
            moves,
            ..AgentStatus::default()
        };
        let status = Arc::new(status);
        self.observed.leader = Some(Arc::clone(&status));
        let report = PollResult::Answered(status);
        self.observed.reports = [("agent".to_owned(), report)].into();
    }

    /// Replaces all pods by a new one that is ready.
    fn roll(&mut self) {
        self.start();
        self.become_ready();
        while self.observed.pods.len() > 1 {
            self.stop_oldest();
        }
    }

    /// Returns the open moves of a role as `<from> <to>`, with `rolling` if pods use the old server.
    fn moves(&self, role: &str) -> Vec<String> {
        let moves = self.observed.agent_file.iter().flat_map(|file| &file.moves);
        let text = |role_move: &RoleMove| {
            let rolling = if role_move.rolling { " rolling" } else { "" };
            let text = format!(
                "{} {}{rolling}",
                role_move.from.server(),
                role_move.to.server()
            );
            text.replace(":6379/0", "")
        };
        moves
            .filter(|role_move| role_move.role == role)
            .map(text)
            .collect()
    }

    /// Returns the Events about jobs, without those about the keys that move beside them.
    fn job_notices(&self) -> Vec<&MoveNotice> {
        let notices = self.notices.iter();
        notices
            .filter(|notice| notice.note.starts_with("role queue"))
            .collect()
    }

    fn job_reasons(&self) -> Vec<&'static str> {
        let notices = self.job_notices();
        notices.iter().map(|notice| notice.reason).collect()
    }

    fn reasons(&self) -> Vec<&'static str> {
        self.notices.iter().map(|notice| notice.reason).collect()
    }
}

#[test]
fn jobs_follow_an_edit_when_the_last_old_pod_is_gone() {
    let mut world = World::new("a");
    world.reconcile();
    assert_eq!(world.moves("queue"), [""; 0]);
    world.edit("b");
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b rolling"]);
    assert_eq!(world.moves("broadcast"), ["a b rolling"]);
    world.report();
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b rolling"]);
    world.roll();
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b"]);
    assert_eq!(world.moves("broadcast"), [""; 0]);
    world.report();
    world.reconcile();
    assert_eq!(world.moves("queue"), [""; 0]);
    assert_eq!(world.job_reasons(), ["MovingJobs", "JobsMoved"]);
    assert_eq!(
        world.job_notices()[1].note,
        "role queue: 12 jobs moved from a:6379/0 to b:6379/0; none stays"
    );
}

#[test]
fn a_move_ends_only_after_a_search_and_reports_what_stays() {
    let mut world = World::new("a");
    world.edit("b");
    world.reconcile();
    world.roll();
    world.reconcile();
    world.details = None;
    world.report();
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b"]);
    world.with_jobs.insert("a:6379/0".into());
    world.details = Some(MoveDetails {
        completed: 40,
        native_schedules: 2,
        renamed: 3,
        ..MoveDetails::default()
    });
    world.report();
    world.reconcile();
    assert_eq!(
        world.job_notices()[1].note,
        "role queue: 12 jobs moved from a:6379/0 to b:6379/0; 40 jobs stay, because they are \
         completed; 2 native schedules stay, because the app adds them itself; 3 jobs got a \
         new ID, because theirs was taken"
    );
}

#[test]
fn a_move_of_native_schedules_stays_open_until_a_leader_can_take_their_state() {
    let spec = json!({ "redis": { "host": "a" }, "nativeSchedules": "Guard" });
    let mut world = World::without_switchovers(spec);
    world.edit("b");
    world.reconcile();
    world.roll();
    world.reconcile();
    world.report();
    let leader = world.observed.leader.take();
    let ended = AgentStatus {
        pod: "old".into(),
        ready: true,
        ..AgentStatus::default()
    };
    let unready = AgentStatus::default();
    for absent in [None, Some(ended), Some(unready)] {
        world.observed.leader = absent.map(Arc::new);
        world.reconcile();
        assert_eq!(world.moves("queue"), ["a b"]);
    }
    world.observed.leader = leader;
    world.reconcile();
    assert_eq!(world.moves("queue"), [""; 0]);
}

#[test]
fn a_corrected_typing_error_leaves_no_trace() {
    let mut world = World::new("a");
    world.edit("typo");
    world.reconcile();
    world.start();
    world.edit("b");
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b rolling", "typo b rolling"]);
    world.roll();
    world.reconcile();
    world.report();
    world.reconcile();
    assert_eq!(world.moves("queue"), [""; 0]);
    assert_eq!(
        world.job_reasons(),
        ["MovingJobs", "MovingJobs", "JobsMoved"]
    );
}

#[test]
fn a_server_that_is_gone_for_good_can_be_abandoned() {
    let mut world = World::new("a");
    world.edit("b");
    world.reconcile();
    world.roll();
    world.with_jobs.clear();
    world.report();
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b"]);
    let mut validated = sound(&world.spec);
    let id = world.observed.agent_file.as_ref().unwrap().moves[0].id;
    validated
        .requests
        .abandoned_moves
        .insert(("queue".into(), id));
    let planned = plan(&validated, &world.observed, Switchovers::default());
    assert!(planned.open.iter().all(|open| open.role != "queue"));
    assert_eq!(planned.notices[0].reason, "MoveAbandoned");
    assert!(planned.notices[0].is_warning);
}

#[test]
fn pods_without_an_agent_leave_jobs_behind_and_the_operator_knows_it() {
    let mut world = World::new("a");
    world.spec["agent"] = json!({ "enabled": false });
    world.edit("b");
    let planned = plan(&sound(&world.spec), &world.observed, Switchovers::default());
    let roles: Vec<_> = planned
        .open
        .iter()
        .map(|role_move| role_move.role.as_str())
        .collect();
    assert_eq!((roles, planned.notices), (vec!["queue"], vec![]));
}

#[test]
fn a_lost_pod_does_not_hold_up_a_move() {
    let mut world = World::new("a");
    world.edit("b");
    world.reconcile();
    world.start();
    world.become_ready();
    world.observed.pods[0].is_lost = true;
    world.reconcile();
    assert_eq!(world.moves("queue"), ["a b"]);
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Edit(usize),
    Reconcile,
    Start,
    BecomeReady,
    StopOldest,
    Report,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (0_usize..3).prop_map(Step::Edit),
        Just(Step::Reconcile),
        Just(Step::Start),
        Just(Step::BecomeReady),
        Just(Step::StopOldest),
        Just(Step::Report),
    ]
}

proptest! {
    // Each step renders all files.
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn no_server_with_jobs_is_forgotten(steps in prop::collection::vec(step(), 1..40)) {
        let mut world = World::new("a");
        for step in steps {
            match step {
                Step::Edit(host) => world.edit(["a", "b", "c"][host]),
                Step::Reconcile => world.reconcile(),
                Step::Start => world.start(),
                Step::BecomeReady => world.become_ready(),
                Step::StopOldest => world.stop_oldest(),
                Step::Report => world.report(),
            }
        }
        world.reconcile();
        let to = sound(&world.spec).role("queue").unwrap().clients()[0].server();
        let file = world.observed.agent_file.as_ref().unwrap();
        let moves = file.moves.iter().filter(|role_move| role_move.role == "queue");
        let from: Vec<_> = moves.clone().map(|role_move| role_move.from.server()).collect();
        for place in &world.with_jobs {
            let is_known = *place == to || from.contains(place);
            prop_assert!(is_known, "{place} is forgotten: {from:?}");
        }
        prop_assert!(moves.into_iter().all(|role_move| role_move.to.server() == to));
        prop_assert!(!from.contains(&to));
        let ids: BTreeSet<_> = file.moves.iter().map(|role_move| role_move.id).collect();
        prop_assert_eq!(ids.len(), file.moves.len());
    }
}
