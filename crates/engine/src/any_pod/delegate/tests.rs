mod messages;

use serde_json::json;

use super::*;
use crate::any_pod::nonce;
use crate::record_id::RunKey;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn file() -> AgentFile {
    serde_json::from_value(json!({
        "cluster": "prod/shop", "election": {"ttlMs": 1000},
        "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
        "schedules": [{
            "name": "a", "runOn": "AnyPod", "everyMs": 1000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
            "timeoutMs": 1000, "onTimeout": "Fail", "suspend": false, "target": {"http": {"path": "/", "method": "POST"}},
            "retry": {"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
        }],
    }))
    .unwrap()
}

/// Returns the answers to these starts of a delegate that has issued ticket 1 at second 100.
fn answers(starts: &[Start]) -> Vec<&'static str> {
    let file = file();
    let context = DelegateContext {
        clock: Instant::default(),
        now: at(100),
        file: &file,
        is_ready: true,
        is_failing: false,
        capabilities: Capabilities::ALL,
    };
    let member = Member {
        process: "delegate".to_owned(),
        ..Member::default()
    };
    let mut delegate = Delegate::new(member, Rules::default());
    delegate.handle(
        context,
        Message::Discovery {
            leader: "leader".to_owned(),
            at: at(100),
        },
    );
    let answer = |start: &Start| match delegate.handle(context, Message::Start(start.clone())) {
        Some(DelegateAction::Call { .. }) => "calls",
        Some(DelegateAction::Refuse { .. }) => "refuses",
        None => "ignores",
        Some(other) => panic!("{other:?}"),
    };
    starts.iter().map(answer).collect()
}

fn start(ticket: u64, deadline: i64) -> Start {
    Start {
        id: RunKey::Tick(at(100)).record_id("a"),
        attempt: Attempt {
            number: 1,
            nonce: nonce("delegate", ticket, "x"),
            deadline: at(deadline),
        },
        claimed: at(100),
        token: 1,
        within_ms: 1_000,
        repairs: None,
    }
}

#[test]
fn an_attempt_starts_once_although_each_master_delivers_it() {
    assert_eq!(
        answers(&[start(1, 101), start(1, 101)]),
        ["calls", "ignores"]
    );
}

#[test]
fn an_attempt_with_an_unknown_ticket_does_not_start() {
    assert_eq!(answers(&[start(2, 101)]), ["ignores"]);
}

#[test]
fn an_attempt_is_refused_at_its_deadline_or_with_an_expired_ticket() {
    assert_eq!(answers(&[start(1, 100)]), ["refuses"]);
    let expired = Start {
        within_ms: 0,
        ..start(1, 101)
    };
    assert_eq!(answers(&[expired]), ["refuses"]);
}
