mod grace_period;
mod lost_pods;
mod pod_faults;
mod role_moves;
mod switchovers;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use cabloy_crds::resource::{status::ScheduleStatus, workload::WorkloadKind};
use cabloy_diagnosis::schedule_state::Health;
use cabloy_model::{
    finished_run::{FinishedRun, Verdict},
    object_names::BOOT_CONFIG_MAP,
    problem::Severity,
    reports::{
        agent_problem::Problem,
        agent_status::{
            self, AgentStatus, ElectionStatus, MasterStatus, NextMasters, SigningStatus,
            StartupState,
        },
    },
    role_move::{RoleMove, RoleMoveProgress},
};
use cabloy_plan::{
    AgentPod, Blocked, LiveWorkload, PollResult, RoleMoves, WorkloadNotice, WorkloadRef,
};
use serde_json::{Value, json};

use super::{write_interval::PROGRESS_STATUS_INTERVAL, *};
use crate::controller::{apply::WorkloadOutcome, events::restored_schedules_note};

fn identity() -> ClusterRef {
    ClusterRef {
        namespace: "prod".into(),
        name: "mall".into(),
        uid: "uid-of-mall".into(),
        generation: 7,
        created: None,
    }
}

/// Returns a minimal valid resource, with the fields of `over` replaced.
fn sound(over: &Value) -> ValidatedCluster {
    let mut spec = json!({
        "app": { "name": "shop", "framework": "cabloy4" },
        "workloads": [{ "name": "web" }],
        "redis": { "host": "redis" },
        "nativeSchedules": "Ignore",
    });
    spec.as_object_mut()
        .unwrap()
        .extend(over.as_object().unwrap().clone());
    let requests = cabloy_plan::Requests {
        annotations: &BTreeMap::new(),
        accepted: &[],
    };
    let spec = serde_json::from_value(spec).unwrap();
    cabloy_plan::validate(&identity(), &spec, requests, now()).unwrap()
}

fn now() -> Timestamp {
    "2026-01-02T03:04:05.678Z".parse().unwrap()
}

fn live(ready: i64) -> LiveWorkload {
    LiveWorkload(json!({
        "metadata": { "generation": 2, "uid": "w" },
        "spec": { "replicas": 2 },
        "status": { "observedGeneration": 2, "replicas": 2, "updatedReplicas": 2, "availableReplicas": ready },
    }))
}

fn applied(outcome: WorkloadOutcome) -> Applied {
    let reference = WorkloadRef {
        kind: WorkloadKind::Deployment,
        name: "web".into(),
    };
    Applied {
        workloads: vec![(reference, outcome)],
        released: Vec::new(),
        unwritten: Vec::new(),
        warnings: Vec::new(),
        signing_secret_error: None,
        task_revisions: BTreeMap::new(),
        moves: RoleMoves::default(),
        writes: 0,
    }
}

fn rolled_out() -> Applied {
    applied(WorkloadOutcome::Applied {
        live: live(2),
        notes: Vec::new(),
    })
}

fn pod(name: &str) -> AgentPod {
    AgentPod {
        name: name.into(),
        uid: format!("uid-of-{name}"),
        cluster: "mall".into(),
        namespace: "prod".into(),
        scheduled: true,
        was_ready: true,
        agent_image: Some("agent:1".into()),
        agent_runs: true,
        ..AgentPod::default()
    }
}

fn agent(name: &str) -> AgentStatus {
    AgentStatus {
        pod: name.into(),
        ready: true,
        election: Some(ElectionStatus::default()),
        signing: SigningStatus { keys: 1 },
        startups: vec![warm()],
        ..AgentStatus::default()
    }
}

/// Returns the warm-up task that every pod of a cabloy4 app has.
fn warm() -> agent_status::StartupStatus {
    agent_status::StartupStatus {
        silent: false,
        lost_pod: None,
        delegated: false,
        is_blocked: false,
        until: None,
        reason: None,
        name: "warm-up".into(),
        revision: String::new(),
        state: StartupState::Done,
        attempt: 1,
        pod: None,
        start: None,
        deadline: None,
        message: "".into(),
    }
}

fn leader(name: &str) -> AgentStatus {
    let election = ElectionStatus {
        leading: true,
        is_candidate: true,
        token: Some(9),
        ..ElectionStatus::default()
    };
    AgentStatus {
        election: Some(election),
        ..agent(name)
    }
}

fn observed(agents: Vec<AgentStatus>) -> ObservedState {
    let pods = agents.iter().map(|agent| pod(&agent.pod)).collect();
    let leads = |agent: &&AgentStatus| {
        agent
            .election
            .as_ref()
            .is_some_and(|election| election.leading)
    };
    let leader = agents.iter().find(leads).cloned().map(Arc::new);
    let reports = agents
        .into_iter()
        .map(|agent| {
            (
                format!("uid-of-{}", agent.pod),
                PollResult::Answered(Arc::new(agent)),
            )
        })
        .collect::<BTreeMap<_, _>>();
    ObservedState {
        pods,
        reports,
        leader,
        ..ObservedState::default()
    }
}

fn compute_from(
    spec: &Value,
    observed: &ObservedState,
    applied: &Applied,
    before: Option<&CabloyClusterStatus>,
) -> (CabloyClusterStatus, Vec<ConditionChange>) {
    let validated = sound(spec);
    let Computed {
        status, changes, ..
    } = compute(
        &identity(),
        observed,
        &Outcome::Applied(&validated, applied),
        before,
        now(),
    );
    (status, changes)
}

fn status_of(spec: &Value, observed: &ObservedState, applied: &Applied) -> CabloyClusterStatus {
    compute_from(spec, observed, applied, None).0
}

/// Returns `<status>:<reason>` of a condition, or an empty string.
fn condition(status: &CabloyClusterStatus, type_: &str) -> String {
    let matching = status
        .conditions
        .iter()
        .find(|condition| condition.type_ == type_);
    matching.map_or_else(String::new, |condition| {
        format!("{}:{}", condition.status, condition.reason)
    })
}

fn message<'a>(status: &'a CabloyClusterStatus, type_: &str) -> &'a str {
    let matching = status
        .conditions
        .iter()
        .find(|condition| condition.type_ == type_);
    &matching
        .unwrap_or_else(|| panic!("no {type_} in {status:#?}"))
        .message
}

/// Returns the three conditions that summarize the others.
fn summary(status: &CabloyClusterStatus) -> [String; 3] {
    ["Ready", "Reconciling", "Stalled"].map(|type_| condition(status, type_))
}

fn problem(reason: ProblemKind, path: &str) -> Problem {
    Problem {
        reason,
        message: "what is wrong".into(),
        path: Some(path.into()),
    }
}

fn schedule(verdict: Verdict, tick: &str, failed: u64) -> agent_status::ScheduleStatus {
    let tick: Timestamp = tick.parse().unwrap();
    let schedule = json!({
        "name": "tick", "created": tick, "next": now(), "results": [],
        "done": 5, "failed": failed, "skipped": 0, "missed": 0,
    });
    let result = FinishedRun {
        pod: None,
        terminated: false,
        tick,
        trigger: None,
        backfill: None,
        verdict,
        reason: if verdict == Verdict::Failed {
            "ServerError".into()
        } else {
            String::new()
        },
        message: "500".into(),
        attempts: 1,
        at: tick,
    };
    let schedule: agent_status::ScheduleStatus = serde_json::from_value(schedule).unwrap();
    agent_status::ScheduleStatus {
        results: vec![result],
        ..schedule
    }
}

/// Returns a spec with schedules of these names.
fn scheduled(names: &[&str]) -> Value {
    let schedule =
        |name| json!({ "name": name, "every": "5s", "target": { "http": { "path": "/" } } });
    json!({ "schedules": names.iter().map(schedule).collect::<Vec<_>>() })
}

/// Returns a leader whose schedule `tick` has this last result.
fn leader_with(verdict: Verdict) -> AgentStatus {
    AgentStatus {
        schedules: vec![schedule(verdict, "2026-01-01T00:00:00Z", 0)],
        ..leader("web-1")
    }
}

#[test]
fn without_a_pod_or_with_all_schedules_suspended_nothing_is_ok() {
    let mut spec = scheduled(&["tick"]);
    let leads = observed(vec![leader_with(Verdict::Done)]);
    let before = status_of(&spec, &leads, &rolled_out());
    let seen = |spec: &Value, observed: &ObservedState| {
        let (status, _) = compute_from(spec, observed, &rolled_out(), Some(&before));
        assert!(
            condition(&status, "Ready").starts_with("True"),
            "{status:#?}"
        );
        let column = status.schedule_summary.clone().unwrap();
        format!("{column}; {}", condition(&status, "SchedulesHealthy"))
    };
    assert_eq!(seen(&spec, &leads), "1/1 ok; True:Healthy");
    assert_eq!(
        seen(&spec, &observed(vec![])),
        "0/1 ok, 1 no pod; False:NoPod"
    );
    spec["schedules"][0]["suspend"] = json!(true);
    assert_eq!(seen(&spec, &leads), "1/1 ok; True:Healthy", "it still runs");
    let mut stopped = leader_with(Verdict::Done);
    stopped.schedules[0].next = None;
    stopped.schedules[0]
        .requests
        .get_or_insert_default()
        .suspended = true;
    assert_eq!(
        seen(&spec, &observed(vec![stopped])),
        "0/1 ok, 1 suspended; False:AllSuspended"
    );
}

#[test]
fn a_past_incident_does_not_hide_that_there_is_no_pod() {
    let spec = scheduled(&["tick"]);
    let problem = json!({ "reason": "StartupBypassed", "message": "a pod was early" });
    let incident = json!({ "uid": "a", "until": "2100-01-01T00:00:00Z", "problem": problem });
    let mut file: cabloy_model::files::agent_config::AgentFile = serde_json::from_value(json!({
        "cluster": "prod/shop",
        "app": { "name": "shop", "framework": "generic", "port": 7002, "health": { "tcp": {} } },
        "election": { "ttlMs": 3000 },
    }))
    .unwrap();
    file.operator_state.incidents.recent = vec![serde_json::from_value(incident).unwrap()];
    let with_incident = |agents| ObservedState {
        agent_file: Some(file.clone()),
        ..observed(agents)
    };

    let leads = with_incident(vec![leader_with(Verdict::Done)]);
    let before = status_of(&spec, &leads, &rolled_out());
    assert_eq!(message(&before, "Ready"), "a pod was early");
    let (status, _) = compute_from(&spec, &with_incident(vec![]), &rolled_out(), Some(&before));
    assert!(message(&status, "Ready").contains("have no pod"));
}

#[test]
fn without_a_leader_no_schedule_stays_ok() {
    let spec = scheduled(&["tick"]);
    let leads = observed(vec![leader_with(Verdict::Done)]);
    let before = status_of(&spec, &leads, &rolled_out());
    assert_eq!(before.schedule_summary.as_deref(), Some("1/1 ok"));
    let follows = observed(vec![agent("web-1")]);
    let (status, _) = compute_from(&spec, &follows, &rolled_out(), Some(&before));
    assert_eq!(
        status.schedule_summary.as_deref(),
        Some("0/1 ok, 1 unknown")
    );
    assert_eq!(condition(&status, "SchedulesHealthy"), "Unknown:NoLeader");
}

#[test]
fn the_status_names_the_startup_task_for_which_schedules_wait() {
    let spec =
        json!({ "startups": [{ "name": "migrate", "target": { "http": { "path": "/" } } }] });
    let mut pod = agent("web-0");
    pod.app.healthy = true;
    pod.startups.push(agent_status::StartupStatus {
        name: "migrate".into(),
        state: StartupState::Running,
        ..warm()
    });
    let status = status_of(&spec, &observed(vec![pod.clone()]), &rolled_out());
    assert_eq!(
        message(&status, "LeaderElected"),
        "no leader: startup task migrate is not done"
    );
    assert_eq!(condition(&status, "SchedulesHealthy"), "Unknown:NoLeader");
    pod.app.healthy = false;
    let status = status_of(&spec, &observed(vec![pod]), &rolled_out());
    assert_eq!(
        message(&status, "LeaderElected"),
        "no leader: no app passes its health check"
    );
}

#[test]
fn a_restarted_operator_waits_for_the_leader_that_others_name() {
    let mut follower = agent("web-0");
    follower.election.as_mut().unwrap().leader = Some("web-1".into());
    let mut observed = observed(vec![follower, agent("web-1")]);
    assert!(
        !awaits_agents(&observed),
        "it has answered that it does not lead"
    );
    observed.reports.remove("uid-of-web-1");
    assert!(awaits_agents(&observed));
    let failed = PollResult::Failed("timeout".into());
    observed.reports.insert("uid-of-web-1".into(), failed);
    assert!(!awaits_agents(&observed));
}

#[test]
fn a_healthy_resource_has_at_most_ten_conditions_and_all_are_true() {
    let spec = json!({
        "nativeSchedules": "Guard",
        "agent": { "tracing": { "endpoint": "http://otel:4318" } },
        "schedules": [{ "name": "tick", "every": "5s", "target": { "http": { "path": "/" } } }],
        "startups": [{ "name": "migrate", "target": { "http": { "path": "/" } } }],
    });
    let (status, changes) = compute_from(
        &spec,
        &observed(vec![agent("web-0"), leader_with(Verdict::Done)]),
        &rolled_out(),
        None,
    );
    assert!(status.conditions.len() <= 10, "{:#?}", status.conditions);
    assert!(
        status
            .conditions
            .iter()
            .all(|condition| condition.status == "True"),
        "{:#?}",
        status.conditions
    );
    assert_eq!(summary(&status), ["True:Ready", "", ""]);
    let leader = status.leader.as_ref().unwrap();
    assert_eq!((leader.pod.as_str(), leader.token), ("web-1", 9));
    assert_eq!(status.observed_generation, Some(7));
    let time = &status.conditions[0].last_transition_time;
    assert_eq!(time.0.to_string(), "2026-01-02T03:04:05Z");
    assert_eq!(
        changes
            .iter()
            .map(|change| change.type_)
            .collect::<Vec<_>>(),
        ["Ready"]
    );
}

#[test]
fn kstatus_distinguishes_transient_problems_from_those_that_need_people() {
    let agents = observed(vec![leader("web-0")]);
    let rolling = applied(WorkloadOutcome::Applied {
        live: live(1),
        notes: Vec::new(),
    });
    let rolling = status_of(&json!({}), &agents, &rolling);
    assert_eq!(
        summary(&rolling),
        ["False:RollingOut", "True:RollingOut", ""]
    );
    let claimed = applied(WorkloadOutcome::NotApplied(Blocked::AlreadyClaimed(
        "other".into(),
    )));
    let blocked = status_of(&json!({}), &agents, &claimed);
    assert_eq!(
        summary(&blocked),
        ["False:AlreadyClaimed", "", "True:AlreadyClaimed"]
    );
    assert_eq!(blocked.workloads[0].state, "AlreadyClaimed");
    let leaderless = status_of(&json!({}), &observed(vec![agent("web-0")]), &rolled_out());
    assert_eq!(
        summary(&leaderless),
        ["False:NoLeader", "True:NoLeader", ""]
    );
    // An app that is scaled to 0 is ready.
    let nobody = status_of(&json!({}), &ObservedState::default(), &rolled_out());
    assert_eq!(summary(&nobody), ["True:Ready", "", ""]);
    assert_eq!(condition(&nobody, "LeaderElected"), "Unknown:NoAgents");
}

#[test]
fn pods_that_are_refused_for_the_agents_resources_name_the_field() {
    let message_for = |failure: &str| {
        let mut live = live(0);
        live.0["status"]["updatedReplicas"] = json!(0);
        live.0["status"]["conditions"] =
            json!([{ "type": "ReplicaFailure", "status": "True", "message": failure }]);
        let notes = Vec::new();
        let applied = applied(WorkloadOutcome::Applied { live, notes });
        let status = status_of(&json!({}), &observed(Vec::new()), &applied);
        message(&status, "RolledOut").to_owned()
    };
    for failure in [
        "failed quota: team: must specify limits.cpu for: cabloy-agent",
        "minimum memory usage per Container is 64Mi, but request is 16Mi",
    ] {
        let message = message_for(failure);
        assert!(
            message.contains(failure) && message.ends_with("agent.resources"),
            "{message}"
        );
    }
    let full = "exceeded quota: team, requested: pods=1, used: pods=9, limited: pods=9";
    assert!(message_for(full).ends_with(full));
}

#[test]
fn the_worst_problem_is_the_reason_and_all_are_in_the_message() {
    let mut unwell = leader("web-0");
    unwell.problems = vec![
        problem(ProblemKind::RedisConfiguration, "redis-a"),
        problem(ProblemKind::Unreachable, "redis-b"),
        problem(ProblemKind::WrongPassword, "redis-c"),
    ];
    let status = status_of(&json!({}), &observed(vec![unwell]), &rolled_out());
    assert_eq!(condition(&status, "RedisHealthy"), "False:WrongPassword");
    assert_eq!(condition(&status, "Ready"), "False:WrongPassword");
    let message = message(&status, "RedisHealthy");
    assert!(
        message.starts_with("redis-c: ") && message.contains("redis-a: "),
        "{message}"
    );
}

#[test]
fn new_masters_that_cannot_be_used_are_a_problem() {
    let mut moving = leader("web-0");
    let master = MasterStatus {
        address: "redis-b:6379/0".into(),
        reachable: false,
        problem: Some(problem(ProblemKind::TlsFailed, "redis-b:6379/0")),
    };
    moving.election.as_mut().unwrap().next = Some(NextMasters {
        epoch: 2,
        masters: vec![master],
        stuck: false,
    });
    let status = status_of(&json!({}), &observed(vec![moving]), &rolled_out());
    assert_eq!(condition(&status, "RedisHealthy"), "False:TlsFailed");
}

#[test]
fn each_problem_appears_once_in_its_condition() {
    let problems = vec![
        problem(
            ProblemKind::MissingSecret,
            "/etc/cabloy/secrets/default/password",
        ),
        problem(ProblemKind::StateLost, ""),
        problem(ProblemKind::TickFailed, "schedules.tick"),
    ];
    let with = |agent: AgentStatus| AgentStatus {
        problems: problems.clone(),
        ..agent
    };
    let observed = observed(vec![
        with(agent("web-0")),
        with(leader_with(Verdict::Failed)),
    ]);
    let status = status_of(&scheduled(&["tick"]), &observed, &rolled_out());
    assert_eq!(condition(&status, "AgentsHealthy"), "False:MissingSecret");
    assert_eq!(condition(&status, "RedisHealthy"), "False:StateLost");
    assert_eq!(condition(&status, "SchedulesHealthy"), "False:TickFailed");
    let message = message(&status, "SchedulesHealthy");
    assert_eq!(
        message,
        "schedules.tick: tick at 2026-01-01T00:00:00Z: ServerError: 500; its log: cabloy logs \
         tick --failed --namespace prod --app mall\nrun it again: cabloy run tick --tick \
         2026-01-01T00:00:00Z --namespace prod --app mall"
    );
    assert_eq!(status.problems[0].reason, "StateLost");
    assert_eq!(status.problems[2].task.as_deref(), Some("tick"));
    assert!(
        self::message(&status, "AgentsHealthy").ends_with("what is wrong (pod web-0 and 1 more)")
    );
}

#[test]
fn a_missing_secret_is_named_with_its_key() {
    let status = AgentStatus {
        problems: vec![problem(
            ProblemKind::MissingSecret,
            "/etc/cabloy/secrets/default/password",
        )],
        ..leader("web-0")
    };
    let spec = json!({ "redis": { "host": "r", "passwordSecretRef": { "name": "redis", "key": "auth" } } });
    let status = status_of(&spec, &observed(vec![status]), &rolled_out());
    let message = message(&status, "AgentsHealthy");
    assert!(
        message.starts_with("create Secret redis with a value for key auth"),
        "{message}"
    );
}

#[test]
fn only_pods_of_the_newest_configuration_can_lack_a_secret() {
    let status = AgentStatus {
        problems: vec![problem(ProblemKind::MissingSecret, "ca.crt")],
        ..leader("web-0")
    };
    let mut observed = observed(vec![status]);
    let template = json!({ "metadata": { "annotations": { BOOT_CONFIG_MAP: "new" } } });
    let web = LiveWorkload(json!({ "spec": { "template": template } }));
    let (reference, _) = rolled_out().workloads.remove(0);
    observed.workloads.insert(reference, Some(web));
    for (boot, healthy) in [("old", "True:Healthy"), ("new", "False:MissingSecret")] {
        observed.pods[0].boot_config_map = Some(boot.into());
        let status = status_of(&json!({}), &observed, &rolled_out());
        assert_eq!(condition(&status, "AgentsHealthy"), healthy, "{boot}");
    }
}

#[test]
fn a_warning_is_shown_and_leaves_the_resource_ready() {
    for kind in ProblemKind::ALL
        .iter()
        .filter(|kind| kind.condition().is_reported_by_agents())
        // The operator finds these in the leader's report, and not in its list of problems.
        .filter(|kind| kind.source() != cabloy_model::problem::Source::Schedule)
    {
        let agent = AgentStatus {
            problems: vec![problem(*kind, "")],
            ..leader("web-0")
        };
        let startups =
            json!({ "startups": [{ "name": "migrate", "target": { "http": { "path": "/" } } }] });
        let status = status_of(&startups, &observed(vec![agent]), &rolled_out());
        let is_ready = kind.severity() <= Severity::Warning;
        assert_eq!(
            condition(&status, "Ready").starts_with("True"),
            is_ready,
            "{kind}"
        );
        assert_eq!(
            message(&status, "Ready"),
            if kind.source() == cabloy_model::problem::Source::Leader {
                ": what is wrong"
            } else {
                ": what is wrong (pod web-0)"
            },
            "{kind}"
        );
        let own = condition(&status, kind.condition().as_str());
        assert!(own.ends_with(&format!(":{kind}")), "{kind}: {own}");
    }
}

#[test]
fn data_that_moves_is_shown_and_leaves_the_resource_ready() {
    let client = |host: &str| json!({ "host": host, "port": 6379, "db": 0 });
    let role_move = |rolling: bool| -> RoleMove {
        serde_json::from_value(json!({
            "id": 7, "role": "queue", "data": { "jobs": { "prefix": "bull_shop:queue" } },
            "from": client("old"), "to": client("new"), "rolling": rolling,
        }))
        .unwrap()
    };
    let status = |rolling: bool, progress: Option<Option<&str>>| {
        let mut applied = rolled_out();
        applied.moves.open = vec![role_move(rolling)];
        let progress = progress.map(|error| RoleMoveProgress {
            id: 7,
            role: "queue".into(),
            done: false,
            moved: 12,
            left: 3,
            error: error.map(str::to_owned),
            details: None,
        });
        let agent = AgentStatus {
            moves: progress.into_iter().collect(),
            ..leader("web-0")
        };
        status_of(&json!({}), &observed(vec![agent]), &applied)
    };
    let moving = status(true, None);
    assert_eq!(condition(&moving, "DataMoved"), "False:MovingData");
    assert_eq!(condition(&moving, "Ready"), "True:Ready");
    assert_eq!(
        message(&moving, "Ready"),
        "role queue: jobs move from old:6379/0 to new:6379/0: pods still use the old server"
    );
    let counted = status(false, Some(None));
    assert_eq!(
        (counted.moves[0].moved, counted.moves[0].left),
        (Some(12), Some(3))
    );
    let stuck = status(false, Some(Some("no connection")));
    assert_eq!(condition(&stuck, "DataMoved"), "False:DataNotMoved");
    assert_eq!(condition(&stuck, "Ready"), "True:Ready");
    let command = "kubectl annotate cabloycluster mall --field-manager=cabloy --overwrite \
                   cabloy.io/abandon-move=queue/7 --namespace prod";
    let message = message(&stuck, "Ready");
    assert!(
        message.contains("12 moved, 3 left") && message.ends_with(command),
        "{message}"
    );
    let settled = status_of(&json!({}), &observed(vec![leader("web-0")]), &rolled_out());
    assert_eq!(condition(&settled, "DataMoved"), "True:Moved");
}

#[test]
fn a_copy_of_keys_asks_for_a_person_unless_it_ends_by_itself() {
    let client = |host: &str| json!({ "host": host, "port": 6379, "db": 0 });
    let lost = json!({ "oldServerLostAt": "2026-01-02T03:04:05Z" });
    let foreign = json!({ "doubt": { "kind": "SharedNewServer" } });
    for (details, reason, advice) in [
        (lost, "False:MovingData", "in progress"),
        (foreign, "False:DataNotMoved", "confirm-move=auth/7"),
    ] {
        let open = json!({
            "id": 7, "role": "auth", "data": { "keys": { "patterns": ["sess:*"] } },
            "from": client("old"), "to": client("new"), "isOptional": true,
        });
        let progress = json!({
            "id": 7, "role": "auth", "done": false, "moved": 0, "left": 0, "error": "cause", "details": details,
        });
        let mut applied = rolled_out();
        applied.moves.open = vec![serde_json::from_value(open).unwrap()];
        let agent = AgentStatus {
            moves: vec![serde_json::from_value(progress).unwrap()],
            ..leader("web-0")
        };
        let status = status_of(&json!({}), &observed(vec![agent]), &applied);
        assert_eq!(condition(&status, "DataMoved"), reason);
        let message = message(&status, "DataMoved");
        assert!(message.contains(advice), "{message}");
    }
}

#[test]
fn agents_that_do_not_answer_are_named_and_leave_the_resource_ready() {
    let mut observed = observed(vec![leader("web-0")]);
    observed.pods.push(pod("web-1"));
    observed.reports.insert(
        "uid-of-web-1".into(),
        PollResult::Failed("no connection".into()),
    );
    let status = status_of(&json!({}), &observed, &rolled_out());
    assert_eq!(condition(&status, "Ready"), "True:Ready");
    assert_eq!(condition(&status, "AgentsHealthy"), "False:NoAnswer");
    assert!(message(&status, "AgentsHealthy").contains("kubectl delete pod web-1 --force"));
    // A network policy is the likely cause only if no agent answers.
    observed.pods.remove(0);
    let status = status_of(&json!({}), &observed, &rolled_out());
    let message = message(&status, "AgentsHealthy");
    assert!(
        message.contains("web-1: no connection") && message.contains("network policy"),
        "{message}"
    );
}

#[test]
fn a_workload_has_its_generation_only_when_its_agents_report_on_the_present_tasks() {
    let mut applied = rolled_out();
    let tasks = [("migrate".to_owned(), "r2".to_owned())].into();
    applied.task_revisions = [("new".to_owned(), tasks)].into();
    for (hash, revision, expected) in [
        ("new", "r2", Some(2)),
        ("new", "r1", None),
        ("old", "r1", Some(2)),
    ] {
        let mut report = leader("web-0");
        report.revision.hash = hash.into();
        report.startups.push(agent_status::StartupStatus {
            name: "migrate".into(),
            revision: revision.into(),
            ..warm()
        });
        let status = status_of(&json!({}), &observed(vec![report]), &applied);
        let generation = status.workloads[0].observed_generation;
        assert_eq!(generation, expected, "{hash} {revision}");
    }
}

#[test]
fn a_startup_task_has_one_entry_however_many_pods_do_it() {
    let task = |name: &str, revision: &str, state| agent_status::StartupStatus {
        name: name.into(),
        revision: revision.into(),
        state,
        ..warm()
    };
    let agents = (0..100).map(|number| {
        let (warm, migrate) = match number {
            0 => (StartupState::Running, StartupState::Pending),
            1 => (StartupState::Done, StartupState::Running),
            _ => (StartupState::Done, StartupState::Pending),
        };
        let startups = vec![task("warm-up", "", warm), task("migrate", "new", migrate)];
        AgentStatus {
            startups,
            ..leader(&format!("web-{number}"))
        }
    });
    let spec =
        json!({ "startups": [{ "name": "migrate", "target": { "http": { "path": "/" } } }] });
    let status = status_of(&spec, &observed(agents.collect()), &rolled_out());
    let tasks: Vec<_> = status
        .startups
        .iter()
        .map(|task| (task.name.as_str(), task.state))
        .collect();
    assert_eq!(
        tasks,
        [
            ("migrate", StartupState::Running),
            ("warm-up", StartupState::Running)
        ],
        "of one revision the pod knows most that is furthest; each pod warms up for itself"
    );
    assert_eq!(condition(&status, "StartupsDone"), "False:StartupRunning");
}

#[test]
fn an_invalid_resource_keeps_the_status_of_its_schedules() {
    let agents = observed(vec![leader("web-0")]);
    let before = status_of(&json!({}), &agents, &rolled_out());
    let errors = [ValidationError::invalid(
        "redis.connections.default.host",
        "must be a host name",
    )];
    let Computed {
        status, changes, ..
    } = compute(
        &identity(),
        &agents,
        &Outcome::Refused(&errors),
        Some(&before),
        now(),
    );
    assert_eq!(summary(&status), ["False:Invalid", "", "True:Invalid"]);
    assert_eq!(status.workloads, before.workloads);
    assert_eq!(status.leader, before.leader);
    assert_eq!(condition(&status, "RolledOut"), "True:RolledOut");
    assert_eq!(
        changes
            .iter()
            .map(|change| change.type_)
            .collect::<Vec<_>>(),
        ["Accepted"],
        "one Event"
    );
}

#[test]
fn times_move_only_when_the_status_of_a_condition_does() {
    let one = status_of(&json!({}), &observed(vec![agent("web-0")]), &rolled_out());
    let later = now() + jiff::SignedDuration::from_secs(60);
    let at = |agents: Vec<AgentStatus>| {
        let validated = sound(&json!({}));
        let applied = rolled_out();
        let result = Outcome::Applied(&validated, &applied);
        compute(&identity(), &observed(agents), &result, Some(&one), later).status
    };
    assert_eq!(write_interval(Some(&one), &at(vec![agent("web-0")])), None);
    let elected = at(vec![leader("web-0")]);
    assert_eq!(write_interval(Some(&one), &elected), Some(Duration::ZERO));
    let time = |status: &CabloyClusterStatus, type_: &str| {
        status
            .conditions
            .iter()
            .find(|condition| condition.type_ == type_)
            .unwrap()
            .last_transition_time
            .0
    };
    assert_eq!(time(&elected, "RolledOut"), time(&one, "RolledOut"));
    assert!(time(&elected, "LeaderElected") > time(&one, "LeaderElected"));
}

#[test]
fn progress_is_written_each_ten_seconds_and_ticks_each_thirty() {
    let rolling = |updated: i64| {
        let live = LiveWorkload(json!({
            "metadata": { "generation": 2, "uid": "w" },
            "spec": { "replicas": 10_000 },
            "status": {
                "observedGeneration": 2, "replicas": 10_000, "updatedReplicas": updated, "availableReplicas": 9_000,
            },
        }));
        let applied = applied(WorkloadOutcome::Applied {
            live,
            notes: Vec::new(),
        });
        status_of(&json!({}), &observed(vec![leader("web-0")]), &applied)
    };
    assert_eq!(
        write_interval(Some(&rolling(1)), &rolling(2)),
        Some(PROGRESS_STATUS_INTERVAL)
    );
    let with = |verdict, tick: &str, failed: u64| {
        let agent = AgentStatus {
            schedules: vec![schedule(verdict, tick, failed)],
            ..leader("web-0")
        };
        status_of(&scheduled(&["tick"]), &observed(vec![agent]), &rolled_out())
    };
    let before = with(Verdict::Done, "2026-01-01T00:00:00Z", 0);
    let next = with(Verdict::Done, "2026-01-01T00:00:05Z", 0);
    assert_eq!(
        write_interval(Some(&before), &next),
        Some(TICK_STATUS_INTERVAL)
    );
    assert_eq!(write_interval(Some(&before), &before), None);
    let mut overdue = before.clone();
    overdue.schedules[0].state = Some("Overdue".into());
    assert_eq!(
        write_interval(Some(&before), &overdue),
        Some(Duration::ZERO)
    );
}

/// Returns the interval before a write if one of `count` schedules changes its state.
fn interval_of_change(count: usize, [from, to]: [Health; 2], has_run: bool) -> Option<Duration> {
    let status = |health: Health| {
        let schedule = ScheduleStatus {
            state: Some(Health::Ok.as_str().into()),
            last_tick: has_run.then(|| "2026-01-01T00:00:00Z".into()),
            ..ScheduleStatus::default()
        };
        let mut schedules = vec![schedule; count];
        schedules[0].state = Some(health.as_str().into());
        CabloyClusterStatus {
            schedules,
            schedule_summary: Some(health.words()),
            ..CabloyClusterStatus::default()
        }
    };
    write_interval(Some(&status(from)), &status(to))
}

#[test]
fn first_runs_of_500_schedules_are_written_each_thirty_seconds() {
    use Health::{NotRunYet, Ok, Running};
    for change in [[NotRunYet, Running], [NotRunYet, Ok], [Running, Ok]] {
        let intervals = [100, 500].map(|count| interval_of_change(count, change, false));
        let expected = [PROGRESS_STATUS_INTERVAL, TICK_STATUS_INTERVAL];
        assert_eq!(intervals, expected.map(Some), "{change:?}");
    }
}

#[test]
fn failures_retries_and_recoveries_wait_no_longer_with_500_schedules() {
    use Health::{Failed, Missed, NotRunYet, Ok, Overdue, Running, Unknown};
    for (change, has_run) in [
        ([NotRunYet, Failed], false),
        ([NotRunYet, Missed], false),
        ([NotRunYet, Overdue], false),
        ([Unknown, Ok], false),
        ([Ok, Failed], true),
        ([Ok, Running], true),
        ([Running, Ok], true),
        ([Failed, Ok], true),
    ] {
        let [few, many] = [1, 500].map(|count| interval_of_change(count, change, has_run));
        assert_eq!(few, many, "{change:?}");
        assert!(many <= Some(PROGRESS_STATUS_INTERVAL), "{change:?}");
    }
}

#[test]
fn a_workload_without_pods_is_rolled_out_before_its_controller_sees_it() {
    let rolled_out = |wanted: i64, current: i64| {
        let live = LiveWorkload(json!({
            "metadata": { "generation": 2, "uid": "w" },
            "spec": { "replicas": wanted },
            "status": { "observedGeneration": 1, "replicas": current },
        }));
        let notes = Vec::new();
        let applied = applied(WorkloadOutcome::Applied { live, notes });
        condition(
            &status_of(&json!({}), &observed(vec![]), &applied),
            "RolledOut",
        )
    };
    assert_eq!(rolled_out(0, 0), "True:RolledOut");
    assert_eq!(rolled_out(0, 1), "False:RollingOut");
    assert_eq!(rolled_out(1, 0), "False:RollingOut");
}

#[test]
fn the_list_of_resources_shows_how_many_schedules_fail() {
    let tick = "2026-01-01T00:00:00Z";
    let mut paused = schedule(Verdict::Done, tick, 0);
    paused.paused = true;
    let mut schedules = vec![
        schedule(Verdict::Done, tick, 0),
        schedule(Verdict::Failed, tick, 1),
        schedule(Verdict::Unknown, tick, 1),
        paused,
    ];
    let names = ["a", "b", "c", "d"];
    for (schedule, name) in schedules.iter_mut().zip(names) {
        schedule.name = name.into();
    }
    let agent = AgentStatus {
        schedules,
        ..leader("web-0")
    };
    let status = status_of(&scheduled(&names), &observed(vec![agent]), &rolled_out());
    assert_eq!(
        status.schedule_summary.as_deref(),
        Some("1/4 ok, 1 failed, 1 unknown, 1 paused")
    );
    assert_eq!(condition(&status, "SchedulesHealthy"), "False:TickFailed");
    assert_eq!(condition(&status, "Ready"), "True:Ready");
    let failed = &status.schedules[1];
    assert_eq!(failed.last_result, Some(Verdict::Failed.reported()));
    assert_eq!(failed.message.as_deref(), Some("ServerError: 500"));
}

#[test]
fn a_pause_changes_nothing_until_an_edit_is_not_applied() {
    let before = status_of(&json!({}), &observed(vec![leader("web-0")]), &rolled_out());
    let pause = |cluster: &ClusterRef, before: &CabloyClusterStatus| {
        not_reconciled(
            cluster,
            NotReconciled::Paused,
            "Paused",
            "remove it",
            Some(before),
            now(),
        )
        .0
    };
    let paused = pause(&identity(), &before);
    assert_eq!(summary(&paused), ["True:Paused", "", ""]);
    assert_eq!(
        condition(&paused, "LeaderElected"),
        condition(&before, "LeaderElected")
    );
    let edited = ClusterRef {
        generation: 8,
        ..identity()
    };
    let stalled = pause(&edited, &paused);
    assert_eq!(summary(&stalled), ["False:Paused", "", "True:Paused"]);
    assert_eq!(
        stalled.observed_generation,
        Some(8),
        "tools that wait see the reason at once"
    );
    assert_eq!(summary(&pause(&edited, &stalled)), summary(&stalled));
}

#[test]
fn a_failed_reconciliation_is_shown_with_its_reason_until_one_succeeds() {
    let agents = observed(vec![leader("web-0")]);
    let before = status_of(&json!({}), &agents, &rolled_out());
    let fail = |before: &CabloyClusterStatus| {
        not_reconciled(
            &identity(),
            NotReconciled::Failed,
            "ApplyConfigMap",
            "quota",
            Some(before),
            now(),
        )
    };
    let (failed, changes) = fail(&before);
    assert_eq!(
        summary(&failed),
        ["False:ApplyConfigMap", "True:ApplyConfigMap", ""]
    );
    assert_eq!((changes.len(), changes[0].is_warning), (1, true));
    assert!(fail(&failed).1.is_empty(), "one Event");
    let (recovered, changes) = compute_from(&json!({}), &agents, &rolled_out(), Some(&failed));
    assert_eq!(summary(&recovered), ["True:Ready", "", ""]);
    assert_eq!(
        changes
            .iter()
            .map(|change| change.type_)
            .collect::<Vec<_>>(),
        ["Ready"]
    );
}

#[test]
fn invalid_manual_runs_appear_in_the_schedules_condition() {
    let mut validated = sound(&json!({}));
    validated
        .requests
        .refusals
        .push(ValidationError::invalid("cabloy.io/trigger", "no id"));
    let agents = observed(vec![leader("web-0")]);
    let applied = rolled_out();
    let result = Outcome::Applied(&validated, &applied);
    let Computed {
        status, changes, ..
    } = compute(&identity(), &agents, &result, None, now());
    assert_eq!(condition(&status, "SchedulesHealthy"), "False:BadTrigger");
    assert_eq!(condition(&status, "Ready"), "True:Ready");
    assert!(
        changes
            .iter()
            .any(|change| change.reason == "BadTrigger" && change.is_warning),
        "an Event"
    );
}

#[test]
fn without_agents_the_status_has_no_schedules() {
    let agent = AgentStatus {
        schedules: vec![schedule(Verdict::Done, "2026-01-01T00:00:00Z", 0)],
        ..leader("web-0")
    };
    let before = status_of(&scheduled(&["tick"]), &observed(vec![agent]), &rolled_out());
    assert_eq!((before.schedules.len(), before.startups.len()), (1, 1));
    let mut validated = sound(&json!({ "agent": { "enabled": false } }));
    let error = ValidationError::invalid("cabloy.io/trigger", "there is no agent");
    validated.requests.refusals.push(error);
    let applied = rolled_out();
    let result = Outcome::Applied(&validated, &applied);
    let none = ObservedState::default();
    let Computed { status, .. } = compute(&identity(), &none, &result, Some(&before), now());
    assert_eq!((status.schedules.len(), status.startups.len()), (0, 0));
    assert_eq!((status.leader, status.schedule_summary), (None, None));
    let types: Vec<_> = status
        .conditions
        .iter()
        .map(|condition| &*condition.type_)
        .collect();
    assert_eq!(
        types,
        [
            "Ready",
            "Accepted",
            "WorkloadsApplied",
            "RolledOut",
            "SchedulesHealthy"
        ]
    );
}

#[test]
fn notices_of_workloads_are_shown_and_the_condition_stays_true() {
    let notes = vec![WorkloadNotice::EnvFrom];
    let applied = applied(WorkloadOutcome::Applied {
        live: live(2),
        notes,
    });
    let status = status_of(&json!({}), &observed(vec![leader("web-0")]), &applied);
    assert_eq!(
        condition(&status, "WorkloadsApplied"),
        "True:AppliedOverEnvFrom"
    );
}

#[test]
fn native_schedules_that_were_restored_are_worth_one_event() {
    use cabloy_model::reports::agent_status::{GuardStatus, RestoredScheduleStatus};
    let of = |restored: u64| {
        let last = RestoredScheduleStatus {
            queue: "-||a-base||schedule".into(),
            key: ".shop.s::::3000".into(),
            at: now(),
            next: now(),
        };
        let last = if restored > 0 { vec![last] } else { vec![] };
        let guard = GuardStatus {
            rolling: true,
            queues: 2,
            schedules: 6,
            restored,
            last,
            trimmed: 0,
        };
        let agent = AgentStatus {
            guard: Some(guard),
            ..leader("web-0")
        };
        status_of(
            &json!({ "nativeSchedules": "Guard" }),
            &observed(vec![agent]),
            &rolled_out(),
        )
    };
    let before = of(0);
    let after = of(3);
    assert_eq!(
        write_interval(Some(&before), &after),
        Some(TICK_STATUS_INTERVAL)
    );
    let note = restored_schedules_note(Some(&before), &after).unwrap();
    assert!(
        note.contains("again, 3 times") && !note.contains(".shop.s::::3000"),
        "{note}"
    );
    assert_eq!(
        (
            restored_schedules_note(Some(&after), &after),
            restored_schedules_note(None, &after)
        ),
        (None, None)
    );

    // An emptied Redis counts from 0 again.
    let mut again = after.clone();
    let native = again.native_schedules.as_mut().unwrap();
    native.last_restored.as_mut().unwrap().at = "2100-01-01T00:00:00Z".into();
    let note = restored_schedules_note(Some(&after), &again).unwrap();
    assert!(note.contains("again, 3 times"), "{note}");
}

#[test]
fn a_paused_resource_loses_the_conditions_that_this_version_does_not_update() {
    let mut status = status_of(&json!({}), &observed(vec![leader("a")]), &rolled_out());
    let mut stale = status.conditions[0].clone();
    stale.type_ = "RedisReachable".into();
    status.conditions.push(stale);

    let before = Some(&status);
    let (paused, _) = not_reconciled(
        &identity(),
        NotReconciled::Paused,
        "Paused",
        "",
        before,
        now(),
    );
    assert_eq!(condition(&paused, "RedisReachable"), "");
    assert!(condition(&paused, "RedisHealthy").starts_with("True"));
}

#[test]
fn ready_names_what_a_rollout_waits_for_and_no_hint_without_an_end() {
    let outcome = |ready| {
        applied(WorkloadOutcome::Applied {
            live: live(ready),
            notes: vec![WorkloadNotice::EnvFrom],
        })
    };
    let mut sick = agent("web-1");
    sick.problems = vec![Problem {
        reason: ProblemKind::AppUnhealthy,
        message: "write app.port".into(),
        path: None,
    }];
    let status = status_of(
        &json!({}),
        &observed(vec![leader("web-0"), sick]),
        &outcome(1),
    );
    assert_eq!(condition(&status, "Ready"), "False:RollingOut");
    assert!(message(&status, "Ready").starts_with("write app.port (pod web-1); Deployment"));

    let mut observed = observed(vec![leader("web-0")]);
    let status = status_of(&json!({}), &observed, &outcome(2));
    assert_eq!(
        condition(&status, "WorkloadsApplied"),
        "True:AppliedOverEnvFrom"
    );
    assert!(message(&status, "Ready").ends_with("no problem is known"));
    observed.has_unknown_rollout = true;
    assert_eq!(
        condition(&status_of(&json!({}), &observed, &outcome(2)), "RolledOut"),
        "Unknown:NotReported"
    );
}

#[test]
fn agents_before_the_last_release_cause_one_warning_with_the_way_out() {
    let problems = |spec: &Value, version: &str, boot: &str| {
        let agents = [leader("a"), agent("b")].map(|agent| AgentStatus {
            version: version.into(),
            ..agent
        });
        let mut observed = observed(agents.into());
        for pod in &mut observed.pods {
            pod.boot_config_map = Some("old".into());
        }
        let mut live = live(2);
        live.0["spec"]["template"]["metadata"]["annotations"][BOOT_CONFIG_MAP] = boot.into();
        let notes = vec![WorkloadNotice::UpdateAvailable {
            current: "agent:1".into(),
            available: "agent:2".into(),
        }];
        let outcome = WorkloadOutcome::Applied {
            live: live.clone(),
            notes,
        };
        let applied = applied(outcome);
        observed.workloads = [(applied.workloads[0].0.clone(), Some(live))].into();
        let status = status_of(spec, &observed, &applied);
        assert!(condition(&status, "Ready").starts_with("True"));
        let [problem] = &status.problems[..] else {
            panic!("{:?}", status.problems);
        };
        format!("{}: {}", problem.reason, problem.message.as_str())
    };
    let restart = "kubectl rollout restart deployment/web --namespace prod";
    let manual = json!({ "agent": { "update": "Manual" } });
    for (spec, boot, end) in [
        (&json!({}), "old", format!("update it; run: {restart}")),
        (&manual, "old", format!("WithRollout, and run: {restart}")),
        (&json!({}), "new", "finish, which replaces it".to_owned()),
    ] {
        let text = problems(spec, "0.6.0", boot);
        assert!(text.starts_with("OutdatedLeader: pod a has agent 0.6.0"));
        assert!(text.ends_with(&end), "{text}");
    }
    assert!(problems(&json!({}), "0.7.0", "old").starts_with("UpdateAvailable"));
}

#[test]
fn the_warning_of_an_old_agent_says_if_a_restart_alone_would_keep_it() {
    let old = AgentStatus {
        version: "0.5.0".into(),
        ..leader("a")
    };
    let mut observed = observed(vec![old]);
    observed.pods[0].boot_config_map = Some("old".into());
    let mut live = live(2);
    live.0["spec"]["template"]["metadata"]["annotations"][BOOT_CONFIG_MAP] = "old".into();
    observed.workloads = [(rolled_out().workloads[0].0.clone(), Some(live))].into();

    let pinned = status_of(&json!({}), &observed, &rolled_out());
    assert!(message(&pinned, "AgentsHealthy").contains("remove agent.image.tag"));

    let invalid = Outcome::Refused(&[]);
    let refused = compute(&identity(), &observed, &invalid, Some(&pinned), now()).status;
    assert!(message(&refused, "AgentsHealthy").contains("correct the resource first"));
}

#[test]
fn a_schedule_with_shards_counts_once() {
    let mut spec = scheduled(&["tick"]);
    (
        spec["schedules"][0]["shards"],
        spec["schedules"][0]["runOn"],
    ) = (json!(2), json!("AnyPod"));
    let shard = |(name, verdict): (&str, _)| agent_status::ScheduleStatus {
        name: name.into(),
        ..schedule(verdict, "2026-01-01T00:00:00Z", 0)
    };
    let agent = AgentStatus {
        schedules: [("tick.0of2", Verdict::Done), ("tick.1of2", Verdict::Failed)]
            .map(shard)
            .into(),
        ..leader("web-0")
    };
    let status = status_of(&spec, &observed(vec![agent]), &rolled_out());
    assert_eq!(status.schedule_summary.as_deref(), Some("0/1 ok, 1 failed"));
    assert_eq!(status.schedules.len(), 2);
}

#[test]
fn a_stuck_queue_is_a_warning_and_the_app_stays_ready() {
    let mut agent = leader("a");
    let stuck = problem(ProblemKind::QueueStuck, "queues.a");
    agent.problems.push(stuck);
    let status = status_of(&json!({}), &observed(vec![agent]), &rolled_out());
    assert_eq!(condition(&status, "AgentsHealthy"), "False:QueueStuck");
    assert!(condition(&status, "Ready").starts_with("True"));
}

#[test]
fn advice_about_a_redis_server_is_a_warning_and_the_app_stays_ready() {
    for kind in ProblemKind::ALL
        .iter()
        .copied()
        .filter(|kind| kind.advice() == cabloy_model::problem::Advice::Load)
    {
        let mut agent = leader("a");
        agent.problems.push(problem(kind, "redis:6379"));
        let status = status_of(&json!({}), &observed(vec![agent]), &rolled_out());
        assert_eq!(condition(&status, "RedisHealthy"), format!("False:{kind}"));
        assert!(condition(&status, "Ready").starts_with("True"));
    }
}

#[test]
fn a_resource_stays_ready_only_while_it_merely_grows() {
    let validated = sound(&json!({}));
    let observed = observed(vec![leader("a")]);
    let next = |before: &CabloyClusterStatus, [wanted, updated, ready]: [i64; 3], minutes| {
        let mut live = live(ready);
        (
            live.0["spec"]["replicas"],
            live.0["status"]["replicas"],
            live.0["status"]["updatedReplicas"],
        ) = (wanted.into(), wanted.into(), updated.into());
        let applied = applied(WorkloadOutcome::Applied {
            live,
            notes: Vec::new(),
        });
        compute(
            &identity(),
            &observed,
            &Outcome::Applied(&validated, &applied),
            Some(before),
            now() + Duration::from_mins(minutes),
        )
        .status
    };
    let steady = status_of(&json!({}), &observed, &rolled_out());
    let growing = next(&steady, [4, 4, 2], 0);
    assert_eq!(condition(&growing, "RolledOut"), "False:RollingOut");
    for (before, pods, minutes, is_ready) in [
        (&steady, [4, 4, 2], 0, true),
        (&growing, [4, 4, 3], 4, true),
        (&growing, [4, 4, 3], 6, false),
        (&growing, [4, 4, 1], 1, false),
        (&steady, [4, 2, 2], 0, false),
        (&steady, [2, 2, 1], 0, false),
    ] {
        assert_eq!(
            condition(&next(before, pods, minutes), "Ready") == "True:Ready",
            is_ready,
            "{pods:?} {minutes}"
        );
    }
}

#[test]
fn each_open_problem_has_a_gauge_although_a_condition_names_one() {
    let mut leader = leader("a");
    leader.problems = vec![
        problem(ProblemKind::QueueStuck, "mail"),
        problem(ProblemKind::JobsFailing, "bill"),
    ];
    let Computed {
        problems: kinds, ..
    } = compute(
        &identity(),
        &observed(vec![leader]),
        &Outcome::Applied(&sound(&json!({})), &rolled_out()),
        None,
        now(),
    );
    let metrics = crate::metrics::Metrics::default();
    metrics.set_problems(
        None,
        kinds.into_iter().map(|kind| ("prod/mall".to_owned(), kind)),
    );
    for reason in ["QueueStuck", "JobsFailing"] {
        assert!(metrics.text().contains(&format!(r#"cabloy_operator_problems{{resource="prod/mall",reason="{reason}",severity="Warning"}} 1"#)));
    }
    metrics.set_problems(None, std::iter::empty());
    assert!(!metrics.text().contains("QueueStuck"));
}
