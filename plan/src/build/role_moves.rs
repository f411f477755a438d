//! Plans moves of data to other Redis servers after an edit of a role.
//!
//! Pods tell which servers are in use: their boot `ConfigMap` names the server of each role. So the operator finds an
//! edit whenever it looks, even if it was down or somebody has edited the role again. `leader.json` is the only state
//! of a move. It is written before any pod restarts.

use std::{collections::BTreeMap, mem::discriminant};

use cabloy_crds::{
    agent_config::{AgentFile, RedisClient},
    master_sets::unix_time,
    role_move::{MoveDetails, MovedData, RoleMove, RoleMoveProgress},
};

use super::former_secrets::former_client;
use crate::{
    observed::ObservedState,
    validate::{ResolvedRole, RoleData, ValidatedCluster},
};

/// Moves of data between Redis servers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoleMoves {
    /// Moves that have not ended. All moves of a role have the same target.
    pub open: Vec<RoleMove>,
    /// Moves that have just started or ended.
    pub notices: Vec<MoveNotice>,
}

/// Start or end of a move, for an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveNotice {
    /// Reason of the Event.
    pub reason: &'static str,
    /// Description for people.
    pub note: String,
    /// Whether data was left behind.
    pub is_warning: bool,
}

/// Redis server that pods use for a role.
struct UsedServer {
    client: RedisClient,
    /// Whether any of these pods has ever been ready.
    was_ready: bool,
}

/// Returns the moves for the next `leader.json`.
pub(super) fn plan(validated: &ValidatedCluster, found: &ObservedState) -> RoleMoves {
    let has_agents = validated.agent.is_some();
    let before = match &found.agent_file {
        Some(file) if has_agents => file.moves.as_slice(),
        _ => &[],
    };
    let boots = used_boots(found);
    let (mut open, mut ended) = (Vec::new(), Vec::new());
    let ids = before.iter().map(|it| it.id + 1).max().unwrap_or_default();
    let mut next_id = ids.max(unix_time(found.at));
    for role_data in &validated.role_data {
        let role = validated.role(&role_data.role);
        let Some(to) = role.and_then(|role| role.clients().first()) else {
            continue;
        };
        // Without agents, the status names the data that stays behind. Messages leave none.
        if !has_agents && matches!(role_data.data, MovedData::Messages { .. }) {
            continue;
        }
        let used = used_servers(found, &boots, &role_data.role);
        for role_move in moves_to(to, role_data, &used, found, before, &mut next_id) {
            if role_move.rolling || !has_ended(validated, found, &role_move) {
                open.push(role_move);
            } else {
                ended.push(role_move);
            }
        }
    }
    let mut notices = Vec::new();
    if has_agents {
        let is_same = |one: &RoleMove, other: &RoleMove| {
            one.id == other.id && one.to.server() == other.to.server()
        };
        let is_new = |it: &&RoleMove| !before.iter().any(|known| is_same(known, it));
        notices.extend(open.iter().filter(is_new).filter_map(start_notice));
        notices.extend(ended.iter().filter_map(|it| {
            let is_needed = is_needed(validated, found, &open, &it.from);
            end_notice(it, progress(found, it), is_needed)
        }));
    }
    RoleMoves { open, notices }
}

/// Returns all moves of a role's data to the server `to`.
fn moves_to(
    to: &RedisClient,
    RoleData { role, data }: &RoleData,
    used: &[UsedServer],
    found: &ObservedState,
    before: &[RoleMove],
    next_id: &mut u64,
) -> Vec<RoleMove> {
    let known = before
        .iter()
        .filter(|it| it.role == *role && discriminant(&it.data) == discriminant(data));
    let mut moves: Vec<RoleMove> = known.cloned().collect();
    // Pods that were never ready have stored nothing, if they run because of an edit. A corrected typing error is an
    // example.
    let has_worked = |file: &AgentFile| file.floor.token > 0;
    let is_first = !found.agent_file.as_ref().is_some_and(has_worked);
    let is_trial = is_first || moves.iter().any(|it| it.rolling);
    for UsedServer { client, was_ready } in used {
        let is_from = |it: &RoleMove| it.from.server() == client.server();
        if client.server() == to.server() || moves.iter().any(is_from) {
            continue;
        }
        moves.push(RoleMove {
            id: *next_id,
            role: role.clone(),
            data: data.clone(),
            from: client.clone(),
            to: to.clone(),
            rolling: true,
            unused: is_trial && !was_ready,
        });
        *next_id += 1;
    }
    // After an edit back, the data is already where it belongs.
    moves.retain(|it| it.from.server() != to.server());
    for it in &mut moves {
        let former = used
            .iter()
            .find(|used| used.client.server() == it.from.server());
        it.to = to.clone();
        it.rolling = former.is_some();
        it.unused &= !former.is_some_and(|former| former.was_ready);
    }
    moves
}

/// Returns the boot `ConfigMaps` that pods use or will use, and whether any of these pods has ever been ready.
fn used_boots(found: &ObservedState) -> BTreeMap<&str, bool> {
    let pods = found.pods.iter().filter(|pod| !pod.is_lost);
    let pods = pods.filter_map(|pod| Some((pod.boot_config_map.as_deref()?, pod.was_ready)));
    let workloads = found.workloads.values().flatten();
    let templates = workloads.filter_map(|live| Some((live.boot()?, false)));
    let mut boots = BTreeMap::new();
    for (boot, was_ready) in pods.chain(templates) {
        *boots.entry(boot).or_default() |= was_ready;
    }
    boots
}

fn used_servers(
    found: &ObservedState,
    boots: &BTreeMap<&str, bool>,
    role: &str,
) -> Vec<UsedServer> {
    let mut used: Vec<UsedServer> = Vec::new();
    for (boot, was_ready) in boots {
        let boot = found.config_maps.get(*boot);
        let Some(client) = boot.and_then(|boot| former_client(boot, role)) else {
            continue;
        };
        match used
            .iter_mut()
            .find(|it| it.client.server() == client.server())
        {
            Some(known) => known.was_ready |= was_ready,
            None => used.push(UsedServer {
                client,
                was_ready: *was_ready,
            }),
        }
    }
    used
}

/// Returns whether a move whose old server no pod uses has ended.
fn has_ended(validated: &ValidatedCluster, found: &ObservedState, role_move: &RoleMove) -> bool {
    let id = (role_move.role.clone(), role_move.id);
    let is_over = |it: &RoleMoveProgress| {
        let has_nothing = it.done || it.error.is_some() && it.left == 0;
        it.is_verified(&role_move.data) || role_move.unused && has_nothing
    };
    matches!(role_move.data, MovedData::Messages { .. })
        || validated.requests.abandoned_moves.contains(&id)
        || progress(found, role_move).is_some_and(is_over)
}

/// Returns the progress of a move, as the agent reports it that has got furthest. Agents of release 0.1.0-alpha.2 know
/// less than others.
#[must_use]
pub fn progress<'a>(
    found: &'a ObservedState,
    role_move: &RoleMove,
) -> Option<&'a RoleMoveProgress> {
    let reports = found.reports.values().filter_map(|report| report.status());
    reports
        .chain(found.leader.as_deref())
        .flat_map(|status| &status.moves)
        .filter(|it| it.role == role_move.role && it.id == role_move.id)
        .max_by_key(|it| (it.details.is_some(), it.done, it.error.is_none(), it.moved))
}

/// Returns whether anything but a move that has ended needs a server.
fn is_needed(
    validated: &ValidatedCluster,
    found: &ObservedState,
    open: &[RoleMove],
    from: &RedisClient,
) -> bool {
    let roles = validated.roles.iter().flat_map(ResolvedRole::clients);
    let elections = found.agent_file.iter().map(|file| &file.election);
    let masters = elections
        .flat_map(|election| &election.sets)
        .flat_map(|set| &set.masters);
    let moves = open.iter().map(|it| &it.from);
    let place = from.endpoint.to_string();
    roles
        .chain(masters)
        .chain(moves)
        .any(|client| client.endpoint.to_string() == place)
}

/// Returns the notice about a new move. A rollout itself has Events, so messages need none.
fn start_notice(role_move: &RoleMove) -> Option<MoveNotice> {
    let RoleMove { role, from, to, .. } = role_move;
    let (from, to) = (from.server(), to.server());
    let (reason, note) = match role_move.data {
        _ if role_move.unused => return None,
        MovedData::Jobs { .. } => (
            "MovingJobs",
            format!(
                "role {role}: jobs that wait on {from} will move to {to} when no pod uses {from} any more: keep it until \
                 the Event JobsMoved"
            ),
        ),
        MovedData::Keys { .. } => (
            "CopyingKeys",
            format!(
                "role {role}: keys are copied from {from} to {to}: keep {from} until the Event KeysCopied"
            ),
        ),
        MovedData::Messages { .. } => return None,
    };
    Some(MoveNotice {
        reason,
        note,
        is_warning: false,
    })
}

fn end_notice(
    role_move: &RoleMove,
    progress: Option<&RoleMoveProgress>,
    is_needed: bool,
) -> Option<MoveNotice> {
    let RoleMove { role, from, to, .. } = role_move;
    let (reason, data, verb) = match role_move.data {
        _ if role_move.unused => return None,
        MovedData::Jobs { .. } => ("JobsMoved", "jobs", "moved"),
        MovedData::Keys { .. } => ("KeysCopied", "keys", "were copied"),
        MovedData::Messages { .. } => return None,
    };
    let (from, to) = (from.server(), to.server());
    let Some(progress) = progress.filter(|it| it.is_verified(&role_move.data)) else {
        // The number is unknown if the server is unreachable.
        let left = progress.filter(|it| it.left > 0);
        let left = left.map_or_else(String::new, |it| format!("{} ", it.left));
        return Some(MoveNotice {
            reason: "MoveAbandoned",
            note: format!("role {role}: {left}{data} stay on {from}"),
            is_warning: true,
        });
    };
    let mut note = format!(
        "role {role}: {} {data} {verb} from {from} to {to}",
        progress.moved
    );
    let details = progress.details.clone().unwrap_or_default();
    if matches!(role_move.data, MovedData::Jobs { .. }) {
        note += &other_jobs(&details);
    }
    if let Some(warning) = &details.warning {
        note = format!("{note}; {warning}");
    } else if !is_needed {
        note += "; the app does not need the old server any more";
    }
    Some(MoveNotice {
        reason,
        note,
        is_warning: details.warning.is_some(),
    })
}

/// Returns the part of an Event about the jobs that did not simply move.
fn other_jobs(details: &MoveDetails) -> String {
    let stay = details.completed + details.native_schedules;
    let parts = [
        (details.completed, "jobs stay, because they are completed"),
        (
            details.native_schedules,
            "native schedules stay, because the app adds them itself",
        ),
        (
            details.duplicates,
            "jobs were dropped, because the new server had them",
        ),
        (
            details.renamed,
            "jobs got a new ID, because theirs was taken",
        ),
    ];
    let parts = parts.iter().filter(|(count, _)| *count > 0);
    let parts = parts.map(|(count, text)| format!("; {count} {text}"));
    let none = (stay == 0).then(|| "; none stays".to_owned());
    none.into_iter().chain(parts).collect()
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, sync::Arc};

    use cabloy_crds::agent_status::AgentStatus;
    use jiff::{SignedDuration, Timestamp};
    use kube_core::ResourceExt as _;
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        build::{
            WorkloadPlan, build,
            tests::{agent_file, settings},
        },
        observed::PollResult,
        pod::AgentPod,
        validate::tests::sound,
        workload::{LiveWorkload, WorkloadRef},
    };

    /// App with its pods, and the servers where its queue has jobs.
    struct World {
        spec: Value,
        found: ObservedState,
        with_jobs: BTreeSet<String>,
        pods: usize,
        notices: Vec<MoveNotice>,
        /// Details that agents report.
        details: Option<MoveDetails>,
    }

    impl World {
        /// Returns an app whose only pod is ready and uses `host`.
        fn new(host: &str) -> Self {
            let reference = WorkloadRef {
                kind: cabloy_crds::resource::WorkloadKind::Deployment,
                name: "web".into(),
            };
            let template = json!({ "spec": { "containers": [{ "name": "app" }] } });
            let live = json!({ "metadata": { "uid": "w" }, "spec": { "template": template } });
            let found = ObservedState {
                workloads: [(reference, Some(LiveWorkload(live)))].into(),
                at: Timestamp::from_second(1_767_225_600).unwrap(),
                ..ObservedState::default()
            };
            let mut world = Self {
                spec: json!({}),
                found,
                with_jobs: BTreeSet::new(),
                pods: 0,
                notices: Vec::new(),
                details: Some(MoveDetails::default()),
            };
            world.edit(host);
            world.reconcile();
            world.start();
            world.become_ready();
            world
        }

        fn edit(&mut self, host: &str) {
            self.spec["redis"] = json!({ "host": host });
        }

        fn reconcile(&mut self) {
            let prepared = build(&sound(&self.spec), &self.found, &settings()).unwrap();
            let WorkloadPlan::Apply { patch, .. } = &prepared.workloads[0].1 else {
                panic!("{:?}", prepared.workloads);
            };
            let live = self.found.workloads.values_mut().flatten().next().unwrap();
            live.0["spec"]["template"]["metadata"] = patch["spec"]["template"]["metadata"].clone();
            if sound(&self.spec).agent.is_some() {
                self.found.agent_file = Some(agent_file(&prepared));
            }
            let maps = prepared.config_maps.into_iter();
            let maps = maps.map(|map| (map.name_any(), map));
            self.found.config_maps.extend(maps);
            self.found.at += SignedDuration::from_secs(1);
            self.notices.extend(prepared.moves.notices);
        }

        /// Starts a pod, which is not ready yet.
        fn start(&mut self) {
            let live = self.found.workloads.values().flatten().next().unwrap();
            self.pods += 1;
            let pod = AgentPod {
                uid: self.pods.to_string(),
                boot_config_map: live.boot().map(str::to_owned),
                ..AgentPod::default()
            };
            self.found.pods.push(pod);
        }

        /// Makes the newest pod ready. It adds a job, so earlier reports of agents do not count any more.
        fn become_ready(&mut self) {
            let Some(pod) = self.found.pods.last_mut() else {
                return;
            };
            pod.was_ready = true;
            let boot = pod.boot_config_map.as_deref().unwrap();
            let client = former_client(&self.found.config_maps[boot], "queue").unwrap();
            self.with_jobs.insert(client.server());
            let file = self.found.agent_file.as_mut().unwrap();
            file.floor.token = 1_000;
            self.found.reports.clear();
        }

        fn stop_oldest(&mut self) {
            if !self.found.pods.is_empty() {
                self.found.pods.remove(0);
            }
        }

        /// Reports all moves as agents do. Servers without jobs do not answer.
        fn report(&mut self) {
            let file = self.found.agent_file.as_ref().unwrap();
            let mut moves = Vec::new();
            for it in &file.moves {
                let is_there = self.with_jobs.contains(&it.from.server());
                let done = is_there && !it.rolling;
                moves.push(RoleMoveProgress {
                    id: it.id,
                    role: it.role.clone(),
                    done,
                    moved: 12,
                    left: 0,
                    error: (!is_there).then(|| "no connection".to_owned()),
                    details: self.details.clone(),
                });
                if done && it.role == "queue" {
                    self.with_jobs.remove(&it.from.server());
                    self.with_jobs.insert(it.to.server());
                }
            }
            let status = AgentStatus {
                moves,
                ..AgentStatus::default()
            };
            let report = PollResult::Answered(Arc::new(status));
            self.found.reports = [("agent".to_owned(), report)].into();
        }

        /// Replaces all pods by a new one that is ready.
        fn roll(&mut self) {
            self.start();
            self.become_ready();
            while self.found.pods.len() > 1 {
                self.stop_oldest();
            }
        }

        /// Returns the open moves of a role as `<from> <to>`, with `rolling` if pods use the old server.
        fn moves(&self, role: &str) -> Vec<String> {
            let moves = self.found.agent_file.iter().flat_map(|file| &file.moves);
            let text = |it: &RoleMove| {
                let rolling = if it.rolling { " rolling" } else { "" };
                let text = format!("{} {}{rolling}", it.from.server(), it.to.server());
                text.replace(":6379/0", "")
            };
            moves.filter(|it| it.role == role).map(text).collect()
        }

        fn reasons(&self) -> Vec<&'static str> {
            self.notices.iter().map(|it| it.reason).collect()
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
        assert_eq!(world.moves("cache"), [""; 0]);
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
        assert_eq!(world.reasons(), ["MovingJobs", "JobsMoved"]);
        assert_eq!(
            world.notices[1].note,
            "role queue: 12 jobs moved from a:6379/0 to b:6379/0; none stays"
        );
    }

    #[test]
    fn a_move_ends_only_after_a_search_and_says_what_stays() {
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
            world.notices[1].note,
            "role queue: 12 jobs moved from a:6379/0 to b:6379/0; 40 jobs stay, because they are completed; 2 native \
             schedules stay, because the app adds them itself; 3 jobs got a new ID, because theirs was taken"
        );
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
        assert_eq!(world.reasons(), ["MovingJobs", "MovingJobs", "JobsMoved"]);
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
        let id = world.found.agent_file.as_ref().unwrap().moves[0].id;
        validated
            .requests
            .abandoned_moves
            .insert(("queue".into(), id));
        let planned = plan(&validated, &world.found);
        assert_eq!(planned.open, []);
        assert_eq!(planned.notices[0].reason, "MoveAbandoned");
        assert!(planned.notices[0].is_warning);
    }

    #[test]
    fn pods_without_an_agent_leave_jobs_behind_and_the_operator_knows_it() {
        let mut world = World::new("a");
        world.spec["agent"] = json!({ "enabled": false });
        world.edit("b");
        let planned = plan(&sound(&world.spec), &world.found);
        let roles: Vec<_> = planned.open.iter().map(|it| it.role.as_str()).collect();
        assert_eq!((roles, planned.notices), (vec!["queue"], vec![]));
    }

    #[test]
    fn a_lost_pod_does_not_hold_up_a_move() {
        let mut world = World::new("a");
        world.edit("b");
        world.reconcile();
        world.start();
        world.become_ready();
        world.found.pods[0].is_lost = true;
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
            let file = world.found.agent_file.as_ref().unwrap();
            let moves = file.moves.iter().filter(|it| it.role == "queue");
            let from: Vec<_> = moves.clone().map(|it| it.from.server()).collect();
            for place in &world.with_jobs {
                let is_known = *place == to || from.contains(place);
                prop_assert!(is_known, "{place} is forgotten: {from:?}");
            }
            prop_assert!(moves.into_iter().all(|it| it.to.server() == to));
            prop_assert!(!from.contains(&to));
            let ids: BTreeSet<_> = file.moves.iter().map(|it| it.id).collect();
            prop_assert_eq!(ids.len(), file.moves.len());
        }
    }
}
