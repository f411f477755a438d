//! Discoveries, checks and cancellations reach a delegate in any order (R1 to R4).

use super::*;
use crate::runs::OutcomeKind;

/// A delegate whose own time of day is wrong.
struct Pod {
    delegate: Delegate,
    file: AgentFile,
    clock: Instant,
    is_ready: bool,
}

impl Pod {
    /// Creates a delegate that has issued ticket 1 at second 100 of the leader.
    fn new() -> Self {
        let member = Member {
            process: "delegate".to_owned(),
            pod: "web-1".to_owned(),
            uid: "u".to_owned(),
            ..Member::default()
        };
        let mut pod = Self {
            delegate: Delegate::new(member, Rules::default()),
            file: file(),
            clock: Instant::default(),
            is_ready: true,
        };
        assert_eq!(pod.discover("leader", 100), Some(1));
        pod
    }

    fn wait(&mut self, ms: u64) {
        self.clock = self.clock + Duration::from_millis(ms);
    }

    fn handle(&mut self, message: Message) -> Option<DelegateAction> {
        let context = DelegateContext {
            clock: self.clock,
            now: at(0),
            file: &self.file,
            is_ready: self.is_ready,
            capabilities: Capabilities::ALL,
            is_failing: false,
        };
        self.delegate.handle(context, message)
    }

    /// Returns the ticket with which the delegate answers a discovery.
    fn discover(&mut self, leader: &str, second: i64) -> Option<u64> {
        let discovery = Message::Discovery {
            leader: leader.to_owned(),
            at: at(second),
        };
        assert!(!discovery.is_for_leader());
        let action = self.handle(discovery)?;
        let DelegateAction::Send(Envelope {
            to,
            message: Message::Available(answer),
        }) = action
        else {
            panic!("{action:?}")
        };
        assert_eq!(to.as_deref(), Some(leader));
        Some(answer.ticket)
    }

    #[track_caller]
    fn refusal(&mut self, message: Message) -> Outcome {
        match self.handle(message) {
            Some(DelegateAction::Refuse { outcome, .. }) => outcome,
            other => panic!("{other:?}"),
        }
    }
}

fn run() -> Message {
    Message::Start(start(1, 200))
}

fn check() -> Message {
    let Start { id, attempt, .. } = start(1, 200);
    Message::Check { id, attempt }
}

fn cancel() -> Message {
    let Start { id, attempt, .. } = start(1, 200);
    Message::Cancel { id, attempt }
}

#[test]
fn a_ready_pod_answers_each_discovery_of_another_agent_once() {
    let mut pod = Pod::new();
    assert_eq!(pod.discover("leader", 100), None);
    assert_eq!(pod.discover("delegate", 101), None);
    pod.wait(2_000);
    assert_eq!(pod.discover("next", 102), Some(2));
    assert_eq!(pod.delegate.last_answer(), Some(pod.clock));
    pod.is_ready = false;
    assert_eq!(pod.discover("next", 103), None);
}

#[test]
fn a_check_refuses_an_attempt_for_good_unless_it_has_started() {
    let mut pod = Pod::new();
    let outcome = pod.refusal(check());
    assert_eq!(
        (outcome.kind, &*outcome.message),
        (OutcomeKind::NotStarted, "pod web-1 did not receive the run")
    );
    assert_eq!((pod.handle(run()), pod.handle(check())), (None, None));

    let mut pod = Pod::new();
    assert!(matches!(
        pod.handle(run()),
        Some(DelegateAction::Call { .. })
    ));
    assert_eq!(pod.handle(check()), None);
}

#[test]
fn a_check_is_answered_by_the_leaders_clock_while_the_ticket_is_remembered() {
    let mut pod = Pod::new();
    pod.wait(59_000);
    assert_eq!(pod.refusal(check()).at, at(159));

    let mut pod = Pod::new();
    pod.wait(60_000);
    assert_eq!(pod.handle(check()), None);
}

#[test]
fn a_cancellation_closes_a_call_and_prevents_one_that_has_not_started() {
    let mut pod = Pod::new();
    pod.handle(run());
    assert_eq!(
        pod.handle(cancel()),
        Some(DelegateAction::Cancel(nonce("delegate", 1, "x")))
    );

    let mut pod = Pod::new();
    assert_eq!(pod.refusal(cancel()), Outcome::cancelled(at(100)));
    assert_eq!(pod.handle(run()), None);
}

#[test]
fn a_pod_that_has_not_been_ready_since_its_ticket_refuses_the_attempt() {
    let mut unready = Pod::new();
    unready.is_ready = false;

    let mut recovered = Pod::new();
    let Envelope { to, message } = recovered.delegate.withdraw().unwrap();
    assert_eq!(to.as_deref(), Some("leader"));
    assert!(message.is_for_leader());
    assert_eq!(
        message,
        Message::Unavailable {
            uid: "u".to_owned()
        }
    );
    assert_eq!(recovered.delegate.withdraw(), None);

    for mut pod in [unready, recovered] {
        assert_eq!(&*pod.refusal(run()).message, "pod web-1 is not ready");
    }
}

#[test]
fn an_unknown_schedule_is_refused_with_a_pause_that_doubles_up_to_five_seconds() {
    for (number, pause_ms) in [(1, 20), (3, 80), (50, 5_000)] {
        let mut pod = Pod::new();
        pod.file.schedules[0].name = "b".to_owned();
        let mut start = start(1, 200);
        start.attempt.number = number;
        let outcome = pod.refusal(Message::Start(start));
        assert_eq!(
            &*outcome.message,
            "pod web-1 does not know the schedule yet"
        );
        assert_eq!(outcome.retry_after_ms, Some(pause_ms));
    }
}
