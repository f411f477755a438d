//! Checks that must pass after each step.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::reports::agent_status::AgentStatus;
use k8s_openapi::{api::apps::v1::Deployment, jiff::Timestamp};
use serde_json::Value;

use super::setup::{REPORT_EVERY, SHARDS, password};
use super::{Kind, Operation, Step};
use crate::{
    load::{Failure, Seen},
    testbed::Call,
};

/// Time in seconds for which jobs of the app wait, as `bootstrap.js` adds them.
pub const LATER: i64 = 20;

/// Time in seconds for which Linux remembers an interrupted connection to a pod. A new connection to the Service from
/// the same port goes to that pod, even if the pod is gone.
const REMEMBERED: i64 = 120;

/// Checks that all pods of the Deployment are new and available.
pub fn rolled_out(deployment: &Deployment) -> Result<(), String> {
    let status = deployment.status.clone().unwrap_or_default();
    let wanted = deployment.spec.as_ref().and_then(|spec| spec.replicas);
    let seen = status.observed_generation == deployment.metadata.generation;
    let counts = [
        status.replicas,
        status.updated_replicas,
        status.available_replicas,
    ];
    if seen && counts.iter().all(|count| *count == wanted) {
        Ok(())
    } else {
        Err(format!(
            "{wanted:?} pods are wanted; all, new and available ones: {counts:?}"
        ))
    }
}

/// Checks the status of the resource: it is up to date, all conditions are True, and it names the only leader.
pub fn status(shop: &CabloyCluster, agents: &[AgentStatus]) -> Result<(), String> {
    let status = shop.status.clone().unwrap_or_default();
    if status.observed_generation != shop.metadata.generation {
        return Err("the operator has not seen the last edit".into());
    }
    let unhealthy: Vec<_> = status
        .conditions
        .iter()
        .filter(|condition| condition.status != "True")
        .map(|condition| {
            format!(
                "{}={} {}: {}",
                condition.type_, condition.status, condition.reason, condition.message
            )
        })
        .collect();
    if !unhealthy.is_empty() {
        return Err(unhealthy.join("\n"));
    }
    if !status
        .conditions
        .iter()
        .any(|condition| condition.type_ == "Ready")
    {
        return Err("there is no condition Ready".into());
    }
    let leaders: Vec<_> = agents
        .iter()
        .filter(|agent| {
            agent
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
        })
        .map(|agent| &agent.pod)
        .collect();
    let reported = status.leader.map(|leader| leader.pod);
    if leaders.len() != 1 || reported.as_ref() != leaders.first().copied() {
        return Err(format!("{leaders:?} lead; the status says {reported:?}"));
    }
    if status.redlock_move.is_some() {
        return Err(format!("a move goes on: {:?}", status.redlock_move));
    }
    Ok(())
}

/// Checks that the objects of the app, as kubectl prints them, contain no password of [`password`].
pub fn no_password(objects: &str) -> Result<(), String> {
    if !objects.contains("redlock") {
        return Err(format!("kubectl did not print the objects: {objects}"));
    }
    let mut lines = objects.lines();
    // The first digit is enough to find each password.
    match lines.find(|line| (0..10).any(|digit| line.contains(&password(digit)))) {
        Some(line) => Err(format!("a password shows: {line}")),
        None => Ok(()),
    }
}

/// Checks that each tick called the app exactly once, from the first tick until second `until` of the Unix epoch.
pub fn ticks(calls: &[Call], until: i64, steps: &[Step]) -> Result<(), String> {
    each_once(calls, "/tick", until, steps, &TICKS)
}

/// Checks the same for each shard of schedule `part`.
pub fn shards(calls: &[Call], until: i64, steps: &[Step]) -> Result<(), String> {
    (0..SHARDS).try_for_each(|index| {
        let name = format!("part.{index}of{SHARDS}");
        let own: Vec<_> = calls
            .iter()
            .filter(|call| call.key.as_ref().is_some_and(|key| key.contains(&name)))
            .cloned()
            .collect();
        each_once(&own, "/part", until, steps, &TICKS).map_err(|error| format!("{name}: {error}"))
    })
}

/// Checks the same for the native schedule `report`. The app catches no tick up.
pub fn native_ticks(calls: &[Call], until: i64, steps: &[Step]) -> Result<(), String> {
    // Each start counts as an attempt of its own.
    let numbered = calls.iter().zip(1..).map(|(call, number)| Call {
        attempt: Some(number),
        ..call.clone()
    });
    each_once(
        &numbered.collect::<Vec<_>>(),
        "/report",
        until,
        steps,
        &NATIVE_TICKS,
    )
}

/// Checks that each tick added a job to the queue, and that a worker did it exactly once.
pub fn jobs(calls: &[Call], until: i64, steps: &[Step]) -> Result<(), String> {
    let rule = Rule {
        every: 1,
        delay: 0,
        may_be_lost: |operation| operation.kind.stops_schedules() || operation.loses_jobs(),
        may_be_repeated: |operation| {
            operation.kind.cuts_calls() || operation.kind.cuts_locks() || operation.loses_jobs()
        },
    };
    each_once(calls, "/job", until, steps, &rule)
}

/// Checks that workers did each job exactly once that the app itself added and that was due at second `until`.
pub fn later_jobs(calls: &[Call], until: i64, steps: &[Step]) -> Result<(), String> {
    let rule = Rule {
        every: 1,
        delay: LATER,
        may_be_lost: Operation::loses_jobs,
        may_be_repeated: |operation| {
            operation.kind.cuts_calls()
                || operation.kind.cuts_locks()
                || operation.kind.harms_old_server()
                || operation.loses_jobs()
        },
    };
    let mut jobs: BTreeMap<_, Vec<&Call>> = BTreeMap::new();
    for call in calls.iter().filter(|call| call.path == "/later") {
        jobs.entry(&call.key).or_default().push(call);
    }
    let mut wrong = Vec::new();
    for job in jobs.values() {
        // If a pod was killed, it may have added a job without a record.
        let added = job.iter().find(|call| call.event == "add");
        let second = added.map_or(i64::MAX, |call| call.at / 1_000);
        if second <= until - LATER {
            wrong.extend(rule.check("/later", second, job, steps));
        }
    }
    none(&wrong)
}

/// Operations that may harm a run.
pub struct Rule {
    /// Interval between two runs, in seconds.
    every: i64,
    /// Time in seconds for which the run waits.
    delay: i64,
    pub may_be_lost: fn(&Operation) -> bool,
    pub may_be_repeated: fn(&Operation) -> bool,
}

/// Rule for schedules that call the app.
const TICKS: Rule = Rule {
    every: 1,
    delay: 0,
    may_be_lost: |operation| operation.kind.stops_schedules(),
    may_be_repeated: |operation| operation.kind.cuts_calls() || operation.kind.cuts_locks(),
};

/// Rule for native schedules.
pub const NATIVE_TICKS: Rule = Rule {
    every: REPORT_EVERY,
    delay: 0,
    may_be_lost: |step| {
        step.kind.stops_reports()
            || step.kind.cuts_requests()
            || matches!(step.kind, Kind::RestartRedis | Kind::FailOver)
    },
    may_be_repeated: |step| {
        matches!(step.kind, Kind::KillLeader | Kind::Adopt)
            || step.kind.harms_old_server()
            || step.loses_jobs()
    },
};

impl Rule {
    /// Returns whether an operation for which `excuse` holds may have harmed the run of a second.
    pub fn is_excused(&self, excuse: fn(&Operation) -> bool, second: i64, steps: &[Step]) -> bool {
        steps.iter().any(|step| {
            // A run may start some seconds after it is due.
            let latest = second + self.delay + 10;
            step.operations.iter().any(excuse) && second <= step.end && latest >= step.begin
        })
    }

    /// Returns what is wrong with the run of a second.
    fn check(&self, path: &str, second: i64, run: &[&Call], steps: &[Step]) -> Option<String> {
        let excused = |excuse| self.is_excused(excuse, second, steps);
        let starts: Vec<_> = run.iter().filter(|call| call.event == "start").collect();
        let attempts: BTreeSet<_> = starts.iter().map(|call| call.attempt).collect();
        let is_lost = !run.iter().any(|call| call.event == "end");
        let is_doubled = attempts.len() < starts.len();
        let what = if is_lost && !excused(self.may_be_lost) {
            "lost"
        } else if is_doubled || attempts.len() > 1 && !excused(self.may_be_repeated) {
            "repeated"
        } else {
            return None;
        };
        Some(format!("{path} at {} is {what}: {run:?}", time(second)))
    }
}

fn each_once(
    calls: &[Call],
    path: &str,
    until: i64,
    steps: &[Step],
    rule: &Rule,
) -> Result<(), String> {
    let mut runs: BTreeMap<i64, Vec<&Call>> = BTreeMap::new();
    for call in calls.iter().filter(|call| call.path == path) {
        let tick = call.tick.as_ref().and_then(|tick| tick.parse().ok());
        let second = tick.map_or(0, |tick: Timestamp| tick.as_second());
        runs.entry(second).or_default().push(call);
    }
    let (Some(first), Some(latest)) = (runs.keys().next(), runs.keys().next_back()) else {
        return Err(format!("{path} was not called yet"));
    };
    if *latest < until {
        return Err(format!("the last {path} was at {}", time(*latest)));
    }
    let run = |second| runs.get(&second).map_or(&[][..], |run| run);
    let wrong: Vec<_> = (*first..=until)
        .filter(|second| second % rule.every == 0)
        .filter_map(|second| rule.check(path, second, run(second), steps))
        .collect();
    none(&wrong)
}

/// Checks that no request of the visitors failed, except during operations that may interrupt requests.
pub fn requests(seen: &Seen, steps: &[Step]) -> Result<(), String> {
    let excused = |failure: &&Failure| {
        let [begun, ended] =
            [failure.begun, failure.ended].map(|at| i64::try_from(at / 1_000).unwrap_or_default());
        may_be_cut(&(begun..=ended), &failure.error, steps)
    };
    let wrong: Vec<_> = seen
        .failures
        .iter()
        .filter(|failure| !excused(failure))
        .map(|failure| format!("a request failed: {failure:?}"))
        .collect();
    none(&wrong)
}

/// Returns whether a step may have interrupted a request that was open in these seconds.
pub fn may_be_cut(seconds: &RangeInclusive<i64>, error: &str, steps: &[Step]) -> bool {
    let is_to_dead_pod = error.contains("EHOSTUNREACH");
    let after = if is_to_dead_pod { REMEMBERED } else { 0 };
    steps.iter().any(|step| {
        step.operations
            .iter()
            .any(|operation| operation.kind.cuts_requests())
            && *seconds.start() <= step.end.saturating_add(after)
            && *seconds.end() >= step.begin
    })
}

/// Checks that the startup task ran exactly once for each version of the app.
pub fn startups(calls: &[Call], current: &str, steps: &[Step]) -> Result<(), String> {
    let cut = steps.iter().any(|step| {
        step.operations
            .iter()
            .any(|operation| operation.kind.cuts_calls())
    });
    let mut done: BTreeMap<&str, usize> = BTreeMap::from([(current, 0)]);
    for call in calls {
        if call.path == "/migrate" && call.event == "end" {
            *done.entry(&call.version).or_default() += 1;
        }
    }
    let wrong: Vec<_> = done
        .iter()
        .filter(|(_, count)| **count == 0 || **count > 1 && !cut)
        .map(|(version, count)| format!("the startup task of version {version} ran {count} times"))
        .collect();
    none(&wrong)
}

/// Checks that no migration has started while another one ran.
pub fn migrations_in_turn(calls: &[Call]) -> Result<(), String> {
    let migrations: Vec<_> = calls
        .iter()
        .filter(|call| call.path == "/migrate")
        .collect();
    // The log has the order in which Redis got its entries. So the entry before an end is the start of the same call.
    let wrong: Vec<_> = migrations
        .windows(2)
        .filter(|pair| pair[1].event == "end")
        .filter(|pair| (&pair[0].key, pair[0].attempt) != (&pair[1].key, pair[1].attempt))
        .map(|pair| format!("migrations overlap: {pair:?}"))
        .collect();
    none(&wrong)
}

/// Returns the part of the Deployment's spec that its owner wrote. It omits the fields that
/// `docs/operate/deploys.md` lists as injected.
#[must_use]
pub fn owner_part(deployment: &Deployment) -> Value {
    let mut spec = serde_json::to_value(&deployment.spec).unwrap_or_default();
    let template = &mut spec["template"];
    for field in ["labels", "annotations"] {
        if let Some(map) = template["metadata"][field].as_object_mut() {
            map.retain(|key, _| !key.starts_with("cabloy.io/"));
        }
    }
    let pod = &mut template["spec"];
    retain(&mut pod["initContainers"], |name| name != "cabloy-agent");
    retain(&mut pod["volumes"], |name| !name.starts_with("cabloy-"));
    let app = &mut pod["containers"][0];
    retain(&mut app["env"], |name| {
        !matches!(
            name,
            "CABLOY_BOOT_DIR" | "CABLOY_REPLACED_NODE_OPTIONS" | "NODE_OPTIONS"
        )
    });
    retain(&mut app["volumeMounts"], |name| {
        !name.starts_with("cabloy-")
    });
    app["lifecycle"] = Value::Null;
    without_empty(spec)
}

fn retain(list: &mut Value, keep: impl Fn(&str) -> bool) {
    if let Some(list) = list.as_array_mut() {
        list.retain(|item| item["name"].as_str().is_none_or(&keep));
    }
}

/// Removes fields without a value. An empty field and a missing one mean the same.
fn without_empty(value: Value) -> Value {
    let is_empty = |value: &Value| match value {
        Value::Null => true,
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.is_empty(),
        _ => false,
    };
    match value {
        Value::Array(list) => list.into_iter().map(without_empty).collect(),
        Value::Object(map) => map
            .into_iter()
            .map(|(key, value)| (key, without_empty(value)))
            .filter(|(_, value)| !is_empty(value))
            .collect(),
        value => value,
    }
}

/// Formats a second since the Unix epoch.
pub fn time(second: i64) -> String {
    Timestamp::from_second(second).map_or_else(|_| second.to_string(), |time| time.to_string())
}

/// Fails with these lines, if there are any.
pub fn none(wrong: &[String]) -> Result<(), String> {
    if wrong.is_empty() {
        Ok(())
    } else {
        Err(wrong.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: i64 = 1_800_000_000;

    /// Returns the calls of three ticks, one each second. The tick at second `without` is missing.
    fn calls(without: Option<i64>) -> Vec<Call> {
        (0..3)
            .filter(|second| Some(*second) != without)
            .flat_map(|second| ["start", "end"].map(|event| call(second, event, 1)))
            .collect()
    }

    fn call(second: i64, event: &str, attempt: u32) -> Call {
        Call {
            event: event.into(),
            at: 0,
            pod: "web".into(),
            version: "1".into(),
            path: "/tick".into(),
            host: None,
            tick: Some(time(FIRST + second)),
            key: None,
            attempt: Some(attempt),
            token: None,
            signed: true,
        }
    }

    #[test]
    fn a_job_that_waits_is_checked_when_it_is_due() {
        let job = |event: &str, second: i64| Call {
            path: "/later".into(),
            key: Some("a".into()),
            at: (FIRST + second) * 1_000,
            ..call(0, event, 1)
        };
        let due = FIRST + LATER;
        let added = vec![job("add", 0)];
        assert!(later_jobs(&added, due - 1, &[]).is_ok());
        assert!(later_jobs(&added, due, &during(Kind::MoveQueue)).is_err());
        assert!(later_jobs(&added, due, &during(Kind::RestartRedis)).is_ok());
        let done = [added, vec![job("start", LATER), job("end", LATER)]].concat();
        assert!(later_jobs(&done, due, &[]).is_ok());
        let doubled = [done, vec![job("start", LATER)]].concat();
        assert!(later_jobs(&doubled, due, &during(Kind::KillLeader)).is_err());
    }

    fn during(kind: Kind) -> [Step; 1] {
        [Step {
            operations: vec![Operation::of_kind(kind)],
            begin: FIRST,
            end: FIRST + 2,
        }]
    }

    #[test]
    fn a_lost_tick_is_found_unless_the_resource_was_deleted() {
        assert_eq!(ticks(&calls(None), FIRST + 2, &[]), Ok(()));
        assert!(ticks(&calls(Some(1)), FIRST + 2, &during(Kind::KillLeader)).is_err());
        assert!(ticks(&calls(Some(1)), FIRST + 2, &during(Kind::Recreate)).is_ok());
        assert!(ticks(&calls(Some(2)), FIRST + 2, &during(Kind::Recreate)).is_err());
    }

    #[test]
    fn a_failed_request_is_found_unless_a_pod_was_killed() {
        let seen = |error: &str, after: i64| {
            let at = u64::try_from((FIRST + 2 + after) * 1_000).unwrap();
            Seen {
                requests: 1,
                failures: vec![Failure {
                    begun: at,
                    ended: at,
                    name: "anew".into(),
                    error: error.into(),
                }],
                ..Seen::default()
            }
        };
        assert!(requests(&seen("socket hang up", 0), &during(Kind::Restart)).is_err());
        let killed = during(Kind::KillLeader);
        assert!(requests(&seen("socket hang up", 0), &killed).is_ok());
        assert!(requests(&seen("socket hang up", 1), &killed).is_err());
        assert!(requests(&seen("connect EHOSTUNREACH", 1), &killed).is_ok());
        assert!(requests(&seen("connect EHOSTUNREACH", 121), &killed).is_err());
    }

    #[test]
    fn a_second_attempt_is_found_unless_a_pod_was_killed() {
        let retried = [calls(None), vec![call(1, "start", 2)]].concat();
        assert!(ticks(&retried, FIRST + 2, &during(Kind::Restart)).is_err());
        assert!(ticks(&retried, FIRST + 2, &during(Kind::KillLeader)).is_ok());
        let doubled = [calls(None), vec![call(1, "start", 1)]].concat();
        assert!(ticks(&doubled, FIRST + 2, &during(Kind::KillLeader)).is_err());
    }

    #[test]
    fn a_native_tick_runs_once_during_a_move() {
        let report = |event| Call {
            path: "/report".into(),
            ..call(0, event, 1)
        };
        let twice = ["start", "end", "start", "end"].map(report);
        for kind in [Kind::MoveQueue, Kind::MoveRedis] {
            assert_eq!(native_ticks(&twice[..2], FIRST, &during(kind)), Ok(()));
            assert!(native_ticks(&twice, FIRST, &during(kind)).is_err());
        }
    }

    #[test]
    fn a_password_is_found_and_an_empty_answer_proves_nothing() {
        assert_eq!(no_password("role: redlock\nkey: password"), Ok(()));
        let shown = format!("role: redlock\nmessage: {} is refused", password(12));
        assert!(no_password(&shown).is_err());
        assert!(no_password("").is_err());
    }
}
