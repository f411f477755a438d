//! Tests of the core over several terms. The test decides when the ledger acknowledges writes.

mod commands;
mod delegates;
mod edits;
mod fixtures;
mod late_ticks;
mod long_jobs;
mod missing_routes;
mod other_leaders;
mod startups;
mod writes;

use std::assert_matches;
use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use cabloy_redlock::record::RunResult;
use serde_json::json;

use cabloy_redlock::ledger::{FinishError, Put, PutError};

use self::fixtures::{HOUR, RUN, hourly, on_workers};
use super::*;
use crate::result_write::ResultWrite;
use crate::runs::OutcomeKind;

fn at(ms: i64) -> Timestamp {
    Timestamp::from_millisecond(ms).unwrap()
}

fn file(startups: &[&str]) -> Arc<AgentFile> {
    let retry = json!({"limit": 3, "initialDelayMs": 100, "factor": 1.0, "maxDelayMs": 100});
    let target = json!({"http": {"path": "/", "method": "POST"}});
    let task = |name: &&str| {
        json!({"name": name, "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 10_000, "retry": retry, "target": target,
            "after": if *name == "migrate" { json!([]) } else { json!(["migrate"]) }})
    };
    let revision: BTreeMap<_, _> = startups.iter().map(|name| (*name, "r1")).collect();
    let file = json!({
        "cluster": "prod/shop",
        "app": {"name": "shop", "framework": "cabloy4", "port": 7002, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
        "schedules": [{"name": "a", "everyMs": 1_000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
            "timeoutMs": 5_000, "onTimeout": "Retry", "suspend": false, "retry": retry, "target": target}],
        "startups": startups.iter().map(task).collect::<Vec<_>>(),
        "revisions": {"h": {"startups": revision}},
    });
    Arc::new(serde_json::from_value(file).unwrap())
}

/// A leader, and a ledger with all acknowledged writes.
struct Term {
    core: Core,
    records: Records,
    now: i64,
    may_claim: bool,
    /// Writes that are not acknowledged yet.
    puts: Vec<(OpId, Vec<Put>)>,
    calls: Vec<CallRequest>,
    updates: Vec<EngineUpdate>,
    others: Vec<Action>,
}

impl Term {
    fn start(file: Arc<AgentFile>, records: Records, now: i64) -> Self {
        let pod = "p".to_owned();
        let uid = "u".to_owned();
        let config = Config {
            intact_since: None,
            pod_created: Timestamp::UNIX_EPOCH,
            capabilities: Capabilities::ALL,
            member: Member {
                node: String::new(),
                process: "leader".to_owned(),
                pod,
                uid,
                workload: "web".to_owned(),
                elect: true,
                revision: "h".to_owned(),
            },
            token: 7,
            environment: RuntimeEnvironment::Pod("h".into()),
            nonces: format!("{now}"),
            rules: Rules::default(),
        };
        let context = StepContext {
            now: at(now),
            may_claim: true,
            records: &records,
        };
        let (core, actions) = Core::start(config, file, BTreeSet::new(), context);
        let puts = Vec::new();
        let calls = Vec::new();
        let updates = Vec::new();
        let others = Vec::new();
        let mut term = Self {
            core,
            records,
            now,
            may_claim: true,
            puts,
            calls,
            updates,
            others,
        };
        term.carry_out(actions);
        term
    }

    /// Starts the first term at 500 ms, with an open gate. The first tick is due at 1,000 ms.
    fn scheduled() -> Self {
        let mut term = Self::start(file(&[]), Records::new(), 500);
        term.step(Event::GateOpen);
        term.take();
        term
    }

    fn carry_out(&mut self, actions: Vec<Action>) {
        for action in actions {
            match action {
                Action::Put { op, puts } => self.puts.push((op, puts)),
                Action::Call(start) => self.calls.push(*start),
                Action::Notify(update) => self.updates.push(update),
                other => self.others.push(other),
            }
        }
    }

    fn step(&mut self, event: Event) {
        let context = StepContext {
            now: at(self.now),
            may_claim: self.may_claim,
            records: &self.records,
        };
        let actions = self.core.step(context, [event]);
        self.carry_out(actions);
    }

    fn wake(&mut self, now: i64) {
        self.now = now;
        self.step(Event::Wake);
    }

    /// Returns the ids of all records in flight.
    fn written(&self) -> Vec<&str> {
        self.puts
            .iter()
            .flat_map(|(_, puts)| puts)
            .map(|put| &*put.id)
            .collect()
    }

    /// Acknowledges all writes in flight.
    fn take(&mut self) {
        while let Some((op, puts)) = self.puts.pop() {
            for Put {
                id,
                attempt,
                nonce,
                data,
            } in &puts
            {
                let results = self
                    .records
                    .get(id)
                    .map_or_default(|record| record.results.clone());
                let id = id.clone();
                let nonce = nonce.clone();
                let data = data.clone();
                let record = Record {
                    id: id.clone(),
                    attempt: *attempt,
                    token: 1,
                    seq: op,
                    nonce,
                    data,
                    results,
                };
                self.records.insert(id, Arc::new(record));
            }
            self.step(Event::Put {
                op,
                results: vec![Ok(()); puts.len()],
            });
        }
    }

    /// Fails all writes in flight, because the term has ended.
    fn lose(&mut self) {
        while let Some((op, puts)) = self.puts.pop() {
            self.step(Event::Put {
                op,
                results: vec![Err(PutError::TermLost); puts.len()],
            });
        }
    }

    /// Ends a call and records its result.
    fn end(&mut self, start: &CallRequest, kind: OutcomeKind) {
        self.end_with_reason(start, kind, "R");
    }

    fn end_with_reason(&mut self, start: &CallRequest, kind: OutcomeKind, reason: &str) {
        let outcome = Outcome {
            kind,
            reason: reason.to_owned(),
            message: "".into(),
            retry_after_ms: None,
            at: at(self.now),
            output: None,
            log: None,
        };
        let ResultWrite { id, result, .. } =
            ResultWrite::for_call(start.id.clone(), &start.attempt, &outcome);
        self.record(&id, result);
        self.step(Event::CallFinished {
            id,
            nonce: start.attempt.nonce.clone(),
            outcome: Some(outcome),
        });
    }

    /// Lets the core read a record. When the core records the result again, the ledger replies with `answer`.
    fn read(&mut self, id: &str, answer: Result<(), FinishError>) {
        self.others.clear();
        self.step(Event::Read(Ok(vec![Record::clone(&self.records[id])])));
        assert!(
            matches!(&self.others[..], [Action::Confirm { id: of, .. }] if of == id),
            "{:?}",
            self.others
        );
        self.step(Event::Confirmed {
            id: id.to_owned(),
            answer,
        });
    }

    fn says_done(&self, id: &str) -> bool {
        self.updates
            .contains(&EngineUpdate::StartupDone(id.to_owned()))
    }

    fn record(&mut self, id: &str, result: RunResult) {
        Arc::make_mut(self.records.get_mut(id).unwrap()).add_result(result);
    }
}

#[test]
fn calls_wait_for_their_claim() {
    let mut term = Term::start(file(&[]), Records::new(), 500);
    term.wake(1_000);
    assert!(term.written().is_empty(), "the gate is shut");
    term.step(Event::GateOpen);
    assert_eq!(
        term.written(),
        ["m/a"],
        "it is seen for the first time, and no tick before that is run"
    );
    term.take();
    term.wake(2_000);
    assert_eq!(
        (term.written(), term.calls.len()),
        (vec!["s/a/1970-01-01T00:00:02Z"], 0)
    );
    term.take();
    assert_eq!(term.calls.len(), 1);
    assert_eq!(
        (&*term.calls[0].run, term.calls[0].attempt.number),
        ("1970-01-01T00:00:02Z", 1)
    );
    assert_eq!(
        (term.calls[0].attempt.deadline, term.calls[0].lateness),
        (at(7_000), Some(Duration::ZERO))
    );
    term.end(&term.calls[0].clone(), OutcomeKind::Done);
    assert_eq!(term.written(), ["m/a"]);
    assert!(
        !term
            .others
            .iter()
            .any(|action| matches!(action, Action::DeleteRecords(_))),
        "the record stays until the state is saved"
    );
    term.take();
    term.wake(2_025);
    assert_eq!(
        term.others,
        [Action::DeleteRecords(vec![
            "s/a/1970-01-01T00:00:02Z".to_owned()
        ])]
    );
}

#[test]
fn an_uncertain_claim_is_recorded_as_not_started_and_never_called() {
    let mut term = Term::scheduled();
    term.wake(1_000);
    term.lose();
    assert_matches!(term.calls[..], []);
    assert!(
        matches!(&*term.others, [Action::RecordNotStarted { attempt, .. }] if attempt.number == 1)
    );
    term.wake(1_250);
    assert!(
        matches!(term.others.last(), Some(Action::Read(ids)) if ids.len() == 1),
        "the ledger is read"
    );
}

#[test]
fn late_claims_are_not_called() {
    // The deadline is at 6,000 ms. By another agent's clock it may have passed slightly earlier.
    for (late, is_called) in [(5_949, true), (5_950, false), (6_000, false)] {
        let mut term = Term::scheduled();
        term.wake(1_000);
        // The process is paused. Another leader may have taken over.
        term.now = late;
        term.take();
        assert_eq!(!term.calls.is_empty(), is_called, "{late}");
        let not_started = matches!(term.others.first(), Some(Action::RecordNotStarted { .. }));
        assert_eq!(not_started, !is_called, "{late}: {:?}", term.others);
    }
}

#[test]
fn a_result_that_was_recorded_just_before_the_deadline_counts() {
    let mut first = Term::scheduled();
    first.wake(1_000);
    first.take();
    let start = first.calls[0].clone();
    let mut next = Term::start(file(&[]), first.records.clone(), 5_900);
    next.step(Event::GateOpen);
    let done = Outcome {
        kind: OutcomeKind::Done,
        ..Outcome::not_started(at(5_950))
    };
    next.record(
        &start.id,
        ResultWrite::for_call(start.id.clone(), &start.attempt, &done).result,
    );
    next.puts.clear();
    next.wake(6_000);
    assert_eq!(
        next.others,
        [Action::Read(vec![start.id.clone()])],
        "nothing is reported before the ledger is read"
    );
    assert!(!next.written().contains(&&*start.id));
    next.read(&start.id, Ok(()));
    assert!(
        next.calls.is_empty() && !next.written().contains(&&*start.id),
        "it is done"
    );
}

#[test]
fn after_the_term_pending_claims_are_called_but_none_are_made() {
    let mut term = Term::scheduled();
    term.wake(1_000);
    term.step(Event::StopClaiming);
    assert!(!term.core.is_settled());
    term.take();
    assert!(term.core.is_settled() && term.calls.len() == 1);
    term.wake(9_000);
    assert_matches!(term.written()[..], []);
    term.step(Event::AbandonClaims);
    assert!(term.others.is_empty(), "what is called is not disowned");
}

#[test]
fn claims_in_flight_are_abandoned_once() {
    let mut term = Term::start(file(&["migrate"]), Records::new(), 500);
    assert_eq!(term.written(), ["u/migrate/r1"]);
    term.step(Event::StopClaiming);
    term.step(Event::AbandonClaims);
    assert!(matches!(&*term.others, [Action::RecordNotStarted { id, .. }] if id == "u/migrate/r1"));
    term.take();
    assert!(term.calls.is_empty(), "too late");
    term.step(Event::AbandonClaims);
    assert_eq!(term.others.len(), 1);
}

#[test]
fn without_a_valid_lease_nothing_is_sent() {
    let mut term = Term::scheduled();
    term.may_claim = false;
    term.wake(1_000);
    assert!(term.written().is_empty() && term.core.is_settled());
    term.may_claim = true;
    term.wake(1_001);
    assert_eq!(term.written(), ["s/a/1970-01-01T00:00:01Z"]);
}

#[test]
fn the_next_leader_waits_for_runs_of_others_and_reads_their_results() {
    let mut first = Term::scheduled();
    first.wake(1_000);
    first.take();
    let start = first.calls[0].clone();
    let mut next = Term::start(file(&[]), first.records.clone(), 1_500);
    next.step(Event::GateOpen);
    next.wake(1_750);
    assert_eq!(next.others, [Action::Read(vec![start.id.clone()])]);
    let failed = Outcome {
        kind: OutcomeKind::Failed,
        ..Outcome::not_started(at(1_800))
    };
    next.record(
        &start.id,
        ResultWrite::for_call(start.id.clone(), &start.attempt, &failed).result,
    );
    next.now = 1_850;
    next.read(&start.id, Ok(()));
    assert!(
        !next.written().contains(&&*start.id),
        "the pause before the next attempt"
    );
    next.wake(1_900);
    next.take();
    assert_eq!(
        next.calls
            .iter()
            .map(|call| call.attempt.number)
            .collect::<Vec<_>>(),
        [2]
    );
}

#[test]
fn a_result_counts_once_a_majority_has_it() {
    let mut first = Term::start(file(&["migrate"]), Records::new(), 0);
    first.take();
    let start = first.calls[0].clone();
    let mut next = Term::start(file(&["migrate"]), first.records.clone(), 500);
    let done = Outcome {
        kind: OutcomeKind::Done,
        ..Outcome::not_started(at(600))
    };
    next.record(
        &start.id,
        ResultWrite::for_call(start.id.clone(), &start.attempt, &done).result,
    );
    for answer in [FinishError::Unreachable, FinishError::NotCurrent] {
        next.now += 300;
        next.wake(next.now);
        next.read(&start.id, Err(answer));
        assert!(!next.says_done(&start.id), "a minority may lose it");
    }
    next.now += 300;
    next.wake(next.now);
    next.read(&start.id, Ok(()));
    assert!(next.says_done(&start.id));
}

#[test]
fn tasks_run_in_order_and_finished_ones_do_not_run_again() {
    let mut term = Term::start(file(&["migrate", "seed"]), Records::new(), 0);
    assert_eq!(term.written(), ["u/migrate/r1"]);
    term.take();
    term.end(&term.calls[0].clone(), OutcomeKind::Done);
    assert_eq!(term.written(), ["u/seed/r1"]);
    term.take();
    assert_eq!(&*term.calls[1].name, "seed");
    let mut next = Term::start(file(&["migrate", "seed"]), term.records.clone(), 1_000);
    assert!(
        next.written().is_empty(),
        "one is done, and the other has started"
    );
    next.step(Event::StartupsDone(["u/seed/r1".to_owned()].into()));
    next.wake(20_000);
    assert!(
        next.written().is_empty(),
        "somebody else knows that it is done"
    );
}

#[test]
fn a_task_that_is_done_before_its_claim_is_answered_is_not_called() {
    let mut mirrored = AgentFile::clone(&file(&["migrate"]));
    mirrored.operator_state.startups = [("migrate".to_owned(), vec!["r1".to_owned()])].into();
    let events = [
        Event::StartupsDone(["u/migrate/r1".to_owned()].into()),
        Event::Files(Arc::new(mirrored)),
    ];
    for (event, has_term_ended) in events
        .iter()
        .flat_map(|event| [(event, false), (event, true)])
    {
        let mut term = Term::start(file(&["migrate"]), Records::new(), 0);
        // The machine sleeps, and its clock stops. Another leader finishes the task.
        if has_term_ended {
            term.step(Event::StopClaiming);
        }
        term.step(event.clone());
        term.take();
        assert_eq!(term.calls, []);
        assert!(matches!(term.others[..], [Action::RecordNotStarted { .. }]));
    }
}

#[test]
fn ticks_that_were_due_before_an_edit_still_run() {
    let mut term = Term::scheduled();
    term.now = 1_500;
    let mut without = AgentFile::clone(&file(&[]));
    without.schedules.clear();
    term.step(Event::Files(Arc::new(without)));
    assert_eq!(
        term.written(),
        ["s/a/1970-01-01T00:00:01Z"],
        "it was due before the edit"
    );
    term.take();
    assert!(
        term.calls.is_empty(),
        "but there is nothing to call any more"
    );
    assert!(
        matches!(&*term.others, [Action::RecordNotStarted { .. }]),
        "and nobody need wait for it"
    );
}

#[test]
fn orphaned_records_are_deleted_when_found_twice() {
    let mut term = Term::start(file(&[]), Records::new(), 500);
    let mut orphaned = |id: &str| {
        let id = id.to_owned();
        let nonce = "n".to_owned();
        let record = Record {
            id: id.clone(),
            attempt: 1,
            token: 1,
            seq: 1,
            nonce,
            data: json!(null).into(),
            results: vec![],
        };
        term.records.insert(id, Arc::new(record));
    };
    ["m/gone", "m/a", "u/migrate/r0"]
        .into_iter()
        .for_each(&mut orphaned);
    term.wake(30_500);
    assert_matches!(term.others[..], []);
    term.wake(60_500);
    assert_eq!(
        term.others,
        [Action::DeleteRecords(vec![
            "m/gone".to_owned(),
            "u/migrate/r0".to_owned()
        ])]
    );
}

#[test]
fn a_crash_loses_no_more_ticks_than_there_is_capacity_for_calls() {
    let mut many = AgentFile::clone(&file(&[]));
    many.app.max_concurrent_calls = 4;
    let named = |number| Schedule {
        name: format!("job-{number}"),
        every_ms: Some(60_000),
        ..many.schedules[0].clone()
    };
    many.schedules = (0..30).map(named).collect();
    let many = Arc::new(many);
    let mut first = Term::start(Arc::clone(&many), Records::new(), 500);
    first.step(Event::GateOpen);
    first.take();
    first.wake(60_000);
    first.take();
    let claimed = first.records.keys().filter(|id| id.starts_with("s/"));
    assert_eq!((claimed.count(), first.calls.len()), (4, 4));

    let mut next = Term::start(many, first.records.clone(), 61_000);
    next.step(Event::GateOpen);
    next.take();
    let mut called: BTreeSet<_> = first.calls.iter().map(|call| call.id.clone()).collect();
    while let Some(call) = next.calls.pop() {
        assert!(called.insert(call.id.clone()), "{} ran twice", call.id);
        next.end(&call, OutcomeKind::Done);
        next.take();
    }
    assert_eq!(called.len(), 30);
}

#[test]
fn new_calls_to_the_app_and_through_redis_share_the_capacity_and_slow_ones_do_not() {
    let mut many = AgentFile::clone(&file(&[]));
    many.app.max_concurrent_calls = 2;
    let app = many.schedules[0].clone();
    let queue = json!({"queue": {
        "role": "queue", "prefix": "p", "queue": "q", "module": "m", "queueName": "q", "subdomain": "",
    }});
    let queue = serde_json::from_value(queue).unwrap();
    let named =
        |(number, target): (usize, &cabloy_model::files::agent_config::target::Target)| Schedule {
            name: format!("job-{number}"),
            every_ms: Some(60_000),
            target: target.clone(),
            ..app.clone()
        };
    let targets = [&app.target, &app.target, &app.target, &queue, &queue];
    many.schedules = targets.into_iter().enumerate().map(named).collect();
    let mut term = Term::start(Arc::new(many), Records::new(), 500);
    term.step(Event::GateOpen);
    term.take();
    term.wake(60_000);
    term.take();
    assert_eq!(term.calls.len(), 2);
    assert_eq!(term.core.wake(), Some(at(61_000)));
    term.wake(61_000);
    term.take();
    assert_eq!(term.calls.len(), 4);
}

#[test]
fn throttled_schedules_share_a_round_of_claims_but_wait_only_a_moment_for_it() {
    let mut many = AgentFile::clone(&file(&[]));
    many.app.max_concurrent_calls = 4;
    let first = many.schedules[0].clone();
    let named = |number| Schedule {
        name: format!("job-{number}"),
        ..first.clone()
    };
    many.schedules = (0..9).map(named).collect();
    let mut term = Term::start(Arc::new(many), Records::new(), 500);
    term.step(Event::GateOpen);
    term.take();
    term.wake(1_000);
    term.take();
    let running = [(); 3].map(|()| {
        let call = term.calls.remove(0);
        term.end(&call, OutcomeKind::Done);
        term.take();
        term.calls.len()
    });
    assert_eq!(running, [3, 4, 3]);
    assert_eq!(term.core.wake(), Some(at(1_005)));
    term.wake(1_005);
    term.take();
    assert_eq!(term.calls.len(), 4);
}

#[test]
fn the_wait_for_other_calls_begins_when_a_late_run_is_opened() {
    let mut two = AgentFile::clone(&file(&[]));
    two.app.max_concurrent_calls = 1;
    two.schedules.push(Schedule {
        name: "other".into(),
        ..two.schedules[0].clone()
    });
    let mut term = Term::start(Arc::new(two), Records::new(), 500);
    term.step(Event::GateOpen);
    term.take();
    term.wake(1_900);
    term.take();
    let delays = term.core.schedules().filter_map(|status| status.delayed);
    let since: Vec<_> = delays.map(|delayed| delayed.due).collect();
    assert_eq!(since, [at(1_900)]);
}

#[test]
fn after_a_late_start_one_tick_waits_and_further_ones_are_skipped() {
    let first = Term::scheduled();
    let mut late = Term::start(file(&[]), first.records.clone(), 1_900);
    late.step(Event::GateOpen);
    late.take();
    for now in [2_000, 3_000, 4_000, 5_000] {
        late.wake(now);
        late.take();
    }
    let mut runs = Vec::new();
    while let Some(call) = late.calls.pop() {
        late.end(&call, OutcomeKind::Done);
        late.take();
        runs.push(call.run);
    }
    assert_eq!(runs, ["1970-01-01T00:00:01Z", "1970-01-01T00:00:02Z"]);
}
