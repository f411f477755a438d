//! Checks that the receiver of a real app gets no message without a cause. People who get a warning during a move
//! revert it.

use serde::Deserialize;

use super::{Operation, Step, checks};
use crate::testbed::Call;

/// Minimum time in seconds between two messages to a receiver.
const MIN_INTERVAL: i64 = 60;

/// Time in seconds that the leader has to send a message that is due.
const DELIVERY: i64 = 10;

#[derive(Deserialize)]
struct Message {
    text: String,
    items: Vec<AlertEntry>,
}

#[derive(Deserialize)]
struct AlertEntry {
    name: String,
    state: String,
}

/// Checks that the receiver was greeted, and that a step explains each other message.
pub fn check(calls: &[Call], steps: &[Step]) -> Result<(), String> {
    let mut earlier = Vec::new();
    let mut alerts = Vec::new();
    for call in calls.iter().filter(|call| call.path == "/message") {
        let body = call.key.as_deref().unwrap_or_default();
        let message: Message =
            serde_json::from_str(body).map_err(|error| format!("{body}: {error}"))?;
        let second = call.at / 1_000;

        // A recovery comes five minutes after its alert has ended, during any step.
        let is_expected = |item: &AlertEntry| match item.state.as_str() {
            "Connected" => earlier.is_empty(),
            "Ok" => alerts.contains(&item.name),
            _ => false,
        };
        if !message.items.iter().all(is_expected) && !has_cause(second, &earlier, steps) {
            let time = checks::time(second);
            return Err(format!(
                "no step explains the message at {time}: {}",
                message.text
            ));
        }
        earlier.push(second);
        alerts.extend(message.items.into_iter().map(|item| item.name));
    }
    if earlier.is_empty() {
        return Err("the receiver has no greeting".into());
    }
    Ok(())
}

/// Returns whether a step may cause a message at this second. `earlier` has the seconds of the messages before it.
fn has_cause(second: i64, earlier: &[i64], steps: &[Step]) -> bool {
    steps
        .iter()
        .filter(|step| step.operations.iter().any(Operation::may_alert))
        .any(|step| {
            let previous = earlier.iter().rfind(|sent| **sent <= step.end);
            let throttled_until = previous.map_or(0, |sent| sent + MIN_INTERVAL);
            let due = step.end.max(throttled_until);
            (step.begin..=due.saturating_add(DELIVERY)).contains(&second)
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::operations::Kind;

    const BEGIN: i64 = 1_000;
    const END: i64 = 1_030;

    /// Checks a greeting and then these messages, each with its second and state.
    fn check_during(kind: Kind, messages: &[(i64, &str)]) -> Result<(), String> {
        let call = |(second, state): &(i64, &str)| {
            let name = if *state == "Connected" {
                "ops"
            } else {
                "report"
            };
            let body = json!({"text": state, "items": [{"name": name, "state": state}]});
            let call = json!({
                "event": "message", "at": second * 1_000, "pod": "notify", "version": "1", "path": "/message",
                "key": body.to_string(), "signed": false,
            });
            serde_json::from_value(call).unwrap()
        };
        let calls: Vec<Call> = [(0, "Connected")]
            .iter()
            .chain(messages)
            .map(call)
            .collect();
        let step = Step {
            operations: vec![Operation::of_kind(kind)],
            begin: BEGIN,
            end: END,
        };
        check(&calls, &[step])
    }

    #[test]
    fn a_receiver_without_any_message_proves_nothing() {
        assert!(check(&[], &[]).is_err());
        assert_eq!(check_during(Kind::MoveRedis, &[]), Ok(()));
    }

    #[test]
    fn any_message_during_a_move_is_found() {
        for state in ["Warning", "Ok", "Connected"] {
            assert!(check_during(Kind::MoveRedis, &[(BEGIN, state)]).is_err());
        }
    }

    #[test]
    fn a_harm_explains_its_alert_and_the_later_recovery() {
        let messages = [(END, "Failed"), (END + 300, "Ok")];
        assert_eq!(check_during(Kind::AppFails, &messages), Ok(()));
    }

    #[test]
    fn an_alert_may_be_late_only_after_a_recent_message() {
        let late = (END + MIN_INTERVAL, "Warning");
        assert!(check_during(Kind::RestartRedis, &[late]).is_err());
        let throttled = [(END, "Failed"), late];
        assert_eq!(check_during(Kind::RestartRedis, &throttled), Ok(()));
    }
}
