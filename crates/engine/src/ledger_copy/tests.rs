use serde_json::json;

use super::*;
use crate::runs::Run;
use crate::schedule::ScheduleState;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn file() -> AgentFile {
    serde_json::from_value(json!({
        "cluster": "prod/shop", "election": {"ttlMs": 1000},
        "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
        "schedules": [{
            "name": "a", "everyMs": 1000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0, "timeoutMs": 1000,
            "onTimeout": "Fail", "suspend": false, "target": {"http": {"path": "/", "method": "POST"}},
            "retry": {"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
        }],
    }))
    .unwrap()
}

/// Returns the call for the trigger `name`, which is also its nonce.
fn call(name: &str) -> CallRequest {
    let attempt = Attempt {
        number: 2,
        nonce: name.to_owned(),
        deadline: at(70),
    };
    let id = format!("s/a/t/{name}");
    CallRequest::of_schedule(&id, &file().schedules[0], attempt, at(10), None).unwrap()
}

fn result(nonce: &str, done: bool) -> RunResult {
    RunResult {
        nonce: nonce.to_owned(),
        done,
        data: json!({}).into(),
    }
}

fn offer(copy: &LedgerCopy) -> Arc<[Arc<Record>]> {
    let member = Member {
        pod: "web-1".to_owned(),
        ..Member::default()
    };
    copy.offer(&file(), &member, Rules::default(), at(100))
}

#[test]
fn an_open_call_is_offered_as_a_claim_that_the_next_leader_waits_for() {
    let mut copy = LedgerCopy::default();
    copy.open(&call("x"), 7);
    assert_eq!(copy.open_calls().collect::<Vec<_>>(), ["x"]);
    let record = Arc::clone(&offer(&copy)[0]);
    assert_eq!((&*record.id, record.token, record.seq), ("s/a/t/x", 7, 0));
    let run = Run::from_record(&record);
    assert_eq!(
        (run.running(), run.origin()),
        (Some(&call("x").attempt), Some((at(10), "web-1")))
    );

    copy.close("x");
    assert!(offer(&copy).is_empty());
}

#[test]
fn the_last_64_results_that_have_finished_a_run_are_offered() {
    let mut copy = LedgerCopy::default();
    for number in 0..=65 {
        let call = call(&number.to_string());
        copy.open(&call, 7);
        copy.recorded(&call.id, &result(&call.attempt.nonce, number < 65));
    }
    let offered = offer(&copy);
    let results: Vec<_> = offered
        .iter()
        .flat_map(|record| record.results.clone())
        .collect();
    let expected: Vec<_> = (1..=64)
        .rev()
        .map(|number: u32| result(&number.to_string(), true))
        .collect();
    assert_eq!(results, expected);
    assert_eq!(copy.open_calls().count(), 0);
}

#[test]
fn the_last_leader_offers_its_records_with_later_results_but_not_the_end_of_a_move() {
    let stored = |id: &str| {
        let record = Record {
            id: id.to_owned(),
            nonce: "x".to_owned(),
            ..Record::last_term(7, TermCopy::Whole)
        };
        (id.to_owned(), Arc::new(record))
    };
    let mut copy = LedgerCopy::default();
    copy.saw_term(["s/a/t/x", NEXT].map(stored).into_iter().collect(), at(50));
    copy.set_last_term(Some((7, TermCopy::Whole)));
    copy.recorded("s/a/t/x", &result("x", true));

    let offered = offer(&copy);
    let [run, last_term] = &*offered else {
        panic!("{offered:?}")
    };
    assert_eq!(
        (&*run.id, &run.results),
        ("s/a/t/x", &vec![result("x", true)])
    );
    assert_eq!(**last_term, Record::last_term(7, TermCopy::Whole));
}

#[test]
fn a_follower_offers_a_placeholder_with_the_end_of_the_last_term() {
    let mut copy = LedgerCopy::default();
    copy.saw_term(Records::new(), at(50));
    let offered = offer(&copy);
    let [state] = &*offered else {
        panic!("{offered:?}")
    };
    assert_eq!(
        (&*state.id, state.token),
        ("m/a", 0),
        "any real state is newer"
    );
    assert_eq!(
        ScheduleState::read(&state.data).unwrap().lost_since,
        Some(at(50))
    );
}
