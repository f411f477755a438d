//! Recovers the calls of a former process of the agent. The app may still be running them.
//!
//! When an agent starts, it searches the ledger for attempts that its own pod has made and that have no result. It
//! calls the app again with the same key and the same deadline, and records the result by nonce
//! ([`crate::result_write`]). If this is not possible, the next attempt waits for the deadline.
//!
//! An app that does not remember runs would start the run a second time. So the agent queries only apps that do
//! ([`Target::is_idempotent`](cabloy_model::files::agent_config::target::Target::is_idempotent)), and marks the request
//! as a query. The app may have restarted and forgotten the run. It must not start the run again then, because another
//! agent may already have started the next attempt.
//!
//! A migration that cannot be queried would stay open for up to a day. So the agent records at once that its result is
//! unknown, which blocks the task until a person runs it ([`crate::startup::Blocks`]).

use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::target::Target;
use cabloy_redlock::record::Record;
use jiff::Timestamp;

use crate::core::{CallRequest, Kind};
use crate::record_id::RecordId;
use crate::runs::{Attempt, ClaimData, Outcome, Run};
use crate::safeguards::{Rule, Rules};
use crate::startup::{RuntimeEnvironment, StartupPlan, Task};

/// A process of an agent.
#[derive(Clone, Copy, Debug)]
pub struct Process<'a> {
    /// Name of its pod.
    pub pod: &'a str,
    /// UID of its pod.
    pub uid: &'a str,
    /// Where the pod runs.
    pub environment: &'a RuntimeEnvironment,
    /// Prefix of all its nonces.
    pub nonces: &'a str,
}

impl Process<'_> {
    /// Returns whether the claim names the pod of this process.
    fn is_in_pod_of(&self, claim: &ClaimData) -> bool {
        // Outside Kubernetes, each process may have a new UID, so the name counts too. If another agent has the same
        // name, a query about its call does no harm.
        let is_outside = matches!(self.environment, RuntimeEnvironment::OutsideKubernetes(_));
        claim.uid == self.uid || (is_outside && claim.pod == self.pod)
    }
}

/// A former process's call that has no result.
#[derive(Clone, Debug, PartialEq)]
pub struct RecoveredCall {
    /// The call, with the current settings of the agent's file.
    pub start: CallRequest,
    /// Fencing token. It is not lower than the token of the original call.
    pub token: u64,
    /// Result to record. Without one, the agent queries the app.
    pub outcome: Option<Outcome>,
}

/// Returns the calls of former processes in the same pod that may still be running at `now`.
#[must_use]
pub fn recoverable_calls(
    records: &[Record],
    file: &AgentFile,
    process: Process<'_>,
    rules: Rules,
    now: Timestamp,
) -> Vec<RecoveredCall> {
    if !rules.enforce(Rule::RecoverCalls) {
        return Vec::new();
    }
    // If the file does not contain the pod's revision, the agent does not know its tasks and queries none.
    let plan = StartupPlan::with_rules(rules, file, process.environment).unwrap_or_default();
    let tasks: BTreeMap<String, &Task> = plan
        .tasks
        .iter()
        .filter(|task| task.startup.run == StartupRun::OncePerRevision)
        .map(|task| (task.id(), task))
        .collect();
    let recover = |record: &Record| {
        let claimed: ClaimData = record.data.parse().ok()?;
        let is_from_former_process =
            process.is_in_pod_of(&claimed) && !record.nonce.starts_with(process.nonces);
        let has_pod_ended = file
            .ended
            .get(&claimed.uid)
            .is_some_and(|until| claimed.at <= *until);
        let is_open = Run::from_record(record).runs_elsewhere() && now < claimed.deadline;
        if !is_from_former_process || has_pod_ended || !is_open {
            return None;
        }

        let mut call = recorded_call(record, &claimed, file, &tasks)?;
        let mut outcome = None;
        if !call.target.is_idempotent() && rules.enforce(Rule::RecoverOnlyIdempotent) {
            // Only the claim of a startup task has a key, with which a person can lift the block. An agent that only
            // has the same name may still wait for its answer.
            let is_blockable = claimed.block_key.is_some() && claimed.uid == process.uid;
            if !is_blockable || !matches!(call.target, Target::Http(_)) {
                return None;
            }
            outcome = Some(Outcome::orphaned(now));
        }
        call.is_query = rules.enforce(Rule::RecoverByQuery);
        Some(RecoveredCall {
            start: call,
            token: record.token,
            outcome,
        })
    };
    records.iter().filter_map(recover).collect()
}

/// Returns the call of a recorded attempt, or `None` if the files no longer contain its schedule or task.
fn recorded_call(
    record: &Record,
    claimed: &ClaimData,
    file: &AgentFile,
    tasks: &BTreeMap<String, &Task>,
) -> Option<CallRequest> {
    let ClaimData { at, deadline, .. } = *claimed;
    let attempt = Attempt {
        number: record.attempt,
        nonce: record.nonce.clone(),
        deadline,
    };
    if let Some((name, _)) = RecordId::parse_run(&record.id) {
        let schedule = file
            .schedules
            .iter()
            .find(|schedule| schedule.name == name)?;
        return CallRequest::of_schedule(
            &record.id,
            schedule,
            attempt,
            at,
            claimed.repairs.clone(),
        );
    }
    let Task {
        startup, revision, ..
    } = tasks.get(&record.id)?;
    Some(CallRequest {
        id: record.id.clone(),
        kind: Kind::Startup,
        name: Arc::from(startup.name.as_str()),
        run: revision.clone(),
        time: at,
        attempt,
        claimed: at,
        lateness: None,
        is_rare: false,
        is_query: true,
        startup_run: Some(Box::new(Run::from_record(record))),
        target: startup.target.clone(),
    })
}

#[cfg(test)]
mod tests {
    use cabloy_redlock::record::{Data, RunResult};
    use serde_json::json;

    use super::*;
    use crate::runs::OutcomeKind;

    const PLACE: &str = "new";

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_millisecond(ms).unwrap()
    }

    fn file() -> AgentFile {
        let retry = json!({"limit": 1, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1});
        let schedule = |name: &str, target: serde_json::Value| {
            json!({"name": name, "everyMs": 1_000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
                "timeoutMs": 1_000, "onTimeout": "Fail", "retry": retry, "suspend": false, "target": target})
        };
        let http = |remembers: bool| json!({"http": {"path": "/", "method": "POST", "idempotent": remembers}});
        let bean = json!({"bean": {"path": "/agent", "module": "shop-report", "name": "schedule.nightly"}});
        let broadcast = json!({"broadcast": {
            "role": "broadcast", "channel": "c", "module": "shop-report", "broadcastName": "b", "subdomain": ""}});
        let task = |name: &str, run: &str| {
            json!({"name": name, "run": run, "after": [], "gate": "Ready", "timeoutMs": 1_000, "retry": retry,
                "target": http(true)})
        };
        serde_json::from_value(json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "cabloy4", "port": 7002, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "schedules": [
                schedule("knows", http(true)), schedule("plain", http(false)), schedule("bean", bean),
                schedule("broadcast", broadcast),
            ],
            "startups": [task("migrate", "OncePerRevision"), task("warm", "OncePerPod")],
            "revisions": {"old": {"outdated": true, "startups": {"migrate": "r1"}},
                "new": {"startups": {"migrate": "r2", "warm": ""}}},
        }))
        .unwrap()
    }

    fn record(id: &str, uid: &str, results: Vec<RunResult>) -> Record {
        let data = Data::new(&ClaimData {
            at: at(100),
            deadline: at(1_100),
            pod: "p".into(),
            uid: uid.into(),
            ..ClaimData::default()
        });
        Record {
            id: id.into(),
            attempt: 2,
            token: 7,
            seq: 3,
            nonce: "earlier-1".into(),
            data,
            results,
        }
    }

    fn recovered_calls(records: &[Record], file: &AgentFile, now: i64) -> Vec<RecoveredCall> {
        let environment = RuntimeEnvironment::Pod(PLACE.into());
        let process = Process {
            pod: "",
            uid: "u",
            environment: &environment,
            nonces: "later",
        };
        recoverable_calls(records, file, process, Rules::default(), at(now))
    }

    fn ids(recovered: &[RecoveredCall]) -> Vec<&str> {
        recovered.iter().map(|call| &*call.start.id).collect()
    }

    #[test]
    fn the_query_repeats_the_attempt_of_the_former_process() {
        let tick = "1970-01-01T00:00:01Z";
        let records = [
            record("s/knows/1970-01-01T00:00:01Z", "u", vec![]),
            record("u/migrate/r2", "u", vec![]),
        ];
        let recovered = recovered_calls(&records, &file(), 500);
        assert_eq!(
            ids(&recovered),
            ["s/knows/1970-01-01T00:00:01Z", "u/migrate/r2"],
            "{records:?}"
        );
        let [
            RecoveredCall {
                start: run,
                token,
                outcome: None,
            },
            RecoveredCall { start: task, .. },
        ] = &recovered[..]
        else {
            panic!("two")
        };
        assert_eq!(
            (run.kind, &*run.name, &*run.run, *token),
            (Kind::Schedule, "knows", tick, 7)
        );
        let attempt = Attempt {
            number: 2,
            nonce: "earlier-1".into(),
            deadline: at(1_100),
        };
        assert_eq!(
            (&run.attempt, run.is_query, run.time),
            (&attempt, true, at(1_000))
        );
        assert_eq!(
            (task.kind, &*task.name, &*task.run, task.time),
            (Kind::Startup, "migrate", "r2", at(100))
        );
    }

    #[test]
    fn only_apps_that_remember_runs_are_queried() {
        let of = |name: &str| record(&format!("s/{name}/1970-01-01T00:00:01Z"), "u", vec![]);
        let records = ["knows", "plain", "bean", "broadcast", "gone"].map(of);
        assert_eq!(
            ids(&recovered_calls(&records, &file(), 500)),
            [
                "s/knows/1970-01-01T00:00:01Z",
                "s/bean/1970-01-01T00:00:01Z"
            ]
        );
    }

    #[test]
    fn a_migration_that_cannot_be_queried_gets_an_unknown_result_at_once() {
        let mut open = record("u/migrate/r2", "u", vec![]);
        let mut claim: ClaimData = open.data.parse().unwrap();
        claim.block_key = Some("key".into());
        open.data = Data::new(&claim);
        for (idempotent, expected) in [(true, None), (false, Some(OutcomeKind::Unknown))] {
            let mut file = file();
            let route = json!({"http": {"path": "/", "method": "POST", "idempotent": idempotent}});
            file.startups[0].target = serde_json::from_value(route).unwrap();
            let recovered = recovered_calls(std::slice::from_ref(&open), &file, 500);
            let outcome = recovered[0].outcome.as_ref();
            assert_eq!(outcome.map(|outcome| outcome.kind), expected);
        }
    }

    #[test]
    fn finished_and_foreign_runs_are_ignored() {
        let id = "s/knows/1970-01-01T00:00:01Z";
        let open = record(id, "u", vec![]);
        let left = |record: Record, now, file: &AgentFile| {
            recovered_calls(&[record], file, now).is_empty()
        };
        assert!(!left(open.clone(), 1_099, &file()));
        assert!(left(open.clone(), 1_100, &file()), "past its deadline");
        assert!(
            left(record(id, "another", vec![]), 500, &file()),
            "of another pod"
        );
        assert!(
            left(record(id, "", vec![]), 500, &file()),
            "of nobody knows which"
        );
        assert!(
            left(
                Record {
                    nonce: "later-1".into(),
                    ..open.clone()
                },
                500,
                &file()
            ),
            "of this very process"
        );
        assert!(
            left(record("u/migrate/r1", "u", vec![]), 500, &file()),
            "of another revision"
        );
        assert!(
            left(
                Record {
                    data: json!("x").into(),
                    ..open.clone()
                },
                500,
                &file()
            ),
            "of another make"
        );
        assert!(
            left(
                Record {
                    id: "s/knows".into(),
                    ..open.clone()
                },
                500,
                &file()
            ),
            "the state of a schedule"
        );
        for done in [true, false] {
            let result = RunResult {
                nonce: "earlier-1".into(),
                done,
                data: json!(Outcome::cancelled(at(200))).into(),
            };
            assert!(
                left(record(id, "u", vec![result]), 500, &file()),
                "it has ended"
            );
        }
        let ended = |until| AgentFile {
            ended: BTreeMap::from([("u".to_owned(), at(until))]),
            ..file()
        };
        assert!(
            left(open.clone(), 500, &ended(100)),
            "the app's container has ended since"
        );
        assert!(!left(open, 500, &ended(99)));
    }

    #[test]
    fn only_outside_kubernetes_a_process_with_another_uid_recovers_by_the_name_of_its_pod() {
        let records = [record("s/knows/1970-01-01T00:00:01Z", "former", vec![])];
        for (environment, pod, calls) in [
            (RuntimeEnvironment::OutsideKubernetes(String::new()), "p", 1),
            (RuntimeEnvironment::OutsideKubernetes(String::new()), "q", 0),
            (RuntimeEnvironment::Pod(PLACE.into()), "p", 0),
        ] {
            let process = Process {
                pod,
                uid: "u",
                environment: &environment,
                nonces: "later",
            };
            let recovered =
                recoverable_calls(&records, &file(), process, Rules::default(), at(500));
            assert_eq!(recovered.len(), calls, "{environment:?} {pod}");
        }
    }
}
