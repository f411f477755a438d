//! Stories of one pod and its gate. Times are in seconds.

mod bad_days;
mod blocks;
mod other_revisions;
mod per_pod;
mod per_revision;

use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_redlock::Candidacy;
use cabloy_redlock::record::RunResult;
use serde_json::{Value, json};

use super::*;

/// The migration of the old release, and that of the new one.
const OLD: &str = "u/migrate/r1";
const NEW: &str = "u/migrate/r2";
const NO_IDS: [&str; 0] = [];

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

/// Returns a task with a timeout of 60 s, and one retry after 10 s.
fn task(name: &str, run: &str, after: &[&str]) -> Value {
    json!({
        "name": name, "run": run, "after": after, "gate": "Ready", "timeoutMs": 60_000,
        "retry": {"limit": 1, "initialDelayMs": 10_000, "factor": 1.0, "maxDelayMs": 10_000},
        "target": {"http": {"path": "/", "method": "POST"}},
    })
}

fn migrate() -> Value {
    task("migrate", "OncePerRevision", &[])
}

fn outcome(kind: &str, reason: &str, second: i64) -> Outcome {
    let outcome = json!({"kind": kind, "reason": reason, "message": "m", "at": at(second)});
    serde_json::from_value(outcome).unwrap()
}

/// Returns the record of a first attempt that `pod` has claimed at second 10. Its deadline is at second 70.
fn claimed(id: &str, pod: &str) -> Record {
    let (workload, _) = pod.split_once('-').unwrap();
    let claim = json!({
        "at": at(10), "deadline": at(70), "pod": pod, "uid": pod, "node": "n1", "signs": true,
        "routing": {"callee": {"workload": workload, "revision": "new"}},
    });
    Record {
        id: id.to_owned(),
        attempt: 1,
        token: 1,
        seq: 1,
        nonce: "n".to_owned(),
        data: claim.into(),
        results: Vec::new(),
    }
}

/// Adds a result at second 20.
fn ended(mut record: Record, kind: &str, reason: &str) -> Record {
    record.add_result(RunResult {
        nonce: record.nonce.clone(),
        done: kind == "Done",
        data: json!(outcome(kind, reason, 20)).into(),
    });
    record
}

fn done(id: &str) -> Record {
    ended(claimed(id, "web-2"), "Done", "")
}

fn rejected(id: &str) -> Record {
    ended(claimed(id, "web-2"), "Rejected", "BadRequest")
}

/// The pod `web-1`, during a rollout from revision `old` to `new`.
struct Pod {
    gate: StartupGate,
    file: AgentFile,
    capabilities: Capabilities,
    now: Timestamp,
}

impl Pod {
    /// Creates a pod whose app is not healthy yet.
    fn of(revision: &str, tasks: &[Value]) -> Self {
        let position = |number: u64| json!({"workload": "web", "owner": "web", "number": number});
        let file = json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "startups": tasks,
            "revisions": {
                "old": {"outdated": true, "startups": {"migrate": "r1"}, "position": position(1)},
                "new": {"startups": {"migrate": "r2", "seed": "r2"}, "position": position(2)},
            },
        });
        let member = Member {
            pod: "web-1".to_owned(),
            uid: "uid-1".to_owned(),
            workload: "web".to_owned(),
            ..Member::default()
        };
        let mut pod = Self {
            gate: StartupGate::new(member, RuntimeEnvironment::Pod(revision.to_owned())),
            file: serde_json::from_value(file).unwrap(),
            capabilities: Capabilities::ALL,
            now: at(0),
        };
        assert_eq!(
            pod.gate.step(&pod.file, Capabilities::default(), pod.now),
            []
        );
        pod
    }

    /// Makes a step with a healthy app. Returns each call as `name#attempt`.
    fn step(&mut self, second: i64) -> Vec<String> {
        self.now = at(second);
        let calls = self.gate.step(&self.file, self.capabilities, self.now);
        let describe = |call: &CallRequest| format!("{}#{}", call.name, call.attempt.number);
        calls.iter().map(describe).collect()
    }

    /// Lets the gate read what it asks for from a ledger with these records. Returns the calls that follow.
    fn read(&mut self, second: i64, ledger: &[Record]) -> Vec<String> {
        let ids = self.gate.runs_to_read(at(second));
        self.gate.read(&ids, ledger, at(second));
        self.step(second)
    }

    /// Lets three reads in a row miss the heartbeat of each attempt that the gate watches.
    fn miss_heartbeats(&mut self) {
        let mut heartbeats = HeartbeatMonitor::default();
        self.gate.watch(&mut heartbeats, self.now);
        let missing = BTreeSet::from_iter(heartbeats.to_read(self.now));
        for _ in 0..3 {
            heartbeats.read(Some(&missing));
        }
        self.gate.watch(&mut heartbeats, self.now);
    }

    fn candidacy(&self) -> Candidacy {
        self.gate.candidacy(true, self.now)
    }

    fn awaited_pods(&self) -> Vec<String> {
        self.gate
            .awaited_pods(self.now)
            .flat_map(|(_, pods)| pods)
            .map(|awaited| awaited.pod)
            .collect()
    }

    /// Returns the status of the first task.
    fn status(&self) -> StartupStatus {
        self.gate.tasks(self.now).remove(0)
    }

    #[track_caller]
    fn assert_shows(&self, state: StartupState, message: &str) {
        let status = self.status();
        assert_eq!((status.state, &*status.message), (state, message));
    }
}

#[test]
fn a_pod_stays_unready_until_the_file_describes_its_revision() {
    let mut pod = Pod::of("newest", &[]);
    pod.step(1);
    assert!(!pod.gate.is_open());
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn);

    crate::startup::assume_revision(&mut pod.file, "newest");
    pod.step(2);
    assert!(pod.gate.is_open());
    assert_eq!(pod.candidacy(), Candidacy::Candidate);
}

#[test]
fn an_open_gate_stays_open_when_an_edit_adds_a_task() {
    let mut pod = Pod::of("new", &[]);
    pod.file.startups = serde_json::from_value(json!([migrate()])).unwrap();
    pod.step(1);
    pod.read(1, &[]);
    assert!(pod.gate.is_open());
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
}

#[test]
fn a_gate_that_the_driver_has_opened_waits_for_no_task() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.gate.open();
    pod.step(1);
    assert!(pod.gate.is_open());
}

#[test]
fn a_pod_without_a_revision_is_ready_at_once_and_never_leads() {
    let file = Pod::of("new", &[migrate(), task("warm", "OncePerPod", &[])]).file;
    let mut gate = StartupGate::new(Member::default(), RuntimeEnvironment::PodWithoutRevision);
    assert_eq!(gate.step(&file, Capabilities::ALL, at(0)), []);
    assert!(gate.is_open());
    assert_eq!(gate.candidacy(true, at(0)), Candidacy::Withdrawn);
}

#[test]
fn an_outdated_pod_campaigns_later_only_if_a_schedule_repeats_runs_after_a_deploy() {
    for (revision, on_interrupt, expected) in [
        ("old", "Retry", Candidacy::Reserve),
        ("old", "Fail", Candidacy::Candidate),
        ("new", "Retry", Candidacy::Candidate),
    ] {
        let schedule = json!({
            "name": "a", "everyMs": 1_000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
            "timeoutMs": 1_000, "onTimeout": "Fail", "onInterrupt": on_interrupt, "suspend": false,
            "retry": migrate()["retry"], "target": migrate()["target"],
        });
        let mut pod = Pod::of(revision, &[]);
        pod.file.schedules = vec![serde_json::from_value(schedule).unwrap()];
        pod.step(1);
        assert_eq!(pod.candidacy(), expected, "{revision} {on_interrupt}");
    }
}
