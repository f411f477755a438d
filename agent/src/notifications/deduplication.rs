//! Compares what is wrong now with what a receiver has heard. This module does no I/O.

use std::collections::BTreeMap;

use cabloy_crds::agent_config::Receiver;
use cabloy_crds::judge::Health;
use cabloy_crds::task_id::TaskId;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::subjects::{self, Item, PROBLEM_PREFIX, SETTLED, State, Subject};

/// Interval between reminders of a subject that still fails.
const REMINDER: SignedDuration = SignedDuration::from_hours(24);

/// What a receiver has heard. Leaders of other releases read it, so add only optional fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Heard {
    /// Time up to which the receiver knows of failed runs. `None` for a new receiver: it gets no past ones.
    pub until: Option<Timestamp>,
    /// Subjects that were reported, and whose end was not.
    pub open: BTreeMap<String, Reported>,
    /// Number of missed ticks of each schedule that has any.
    pub missed: BTreeMap<String, u64>,
}

/// Last report of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reported {
    at: Timestamp,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    cause: String,
}

/// Returns the lines for a receiver, and what it has heard after them. Bad news comes first.
///
/// A problem without a subject has been absent since `watched_since`.
pub(super) fn news(
    receiver: &Receiver,
    heard: &Heard,
    subjects: &[Subject],
    watched_since: Timestamp,
    now: Timestamp,
) -> (Vec<Item>, Heard) {
    let is_absent = |key: &&String| {
        key.starts_with(PROBLEM_PREFIX) && subjects.iter().all(|it| it.key != **key)
    };
    let ended = heard.open.keys().filter(is_absent).map(|key| Subject {
        works: true,
        wrong_at: Some(watched_since),
        ..subjects::of_problem(key)
    });
    let ended: Vec<_> = ended.collect();
    let is_wanted = |it: &&Subject| {
        let mut wanted = receiver.schedules.iter();
        receiver.schedules.is_empty() || wanted.any(|name| TaskId::parse(name).includes(&it.key))
    };
    let (mut bad, mut good) = (Vec::new(), Vec::new());
    let mut next = Heard {
        until: Some(now),
        ..Heard::default()
    };
    for subject in subjects.iter().chain(&ended) {
        let key = &subject.key;
        let missed = subject
            .missed
            .map(|(count, _)| count)
            .or(heard.missed.get(key).copied());
        next.missed
            .extend(missed.filter(|it| *it > 0).map(|it| (key.clone(), it)));
        if !is_wanted(&subject) {
            continue;
        }
        let mut open = heard.open.get(key).cloned();
        if let Some((item, cause)) = bad_news(subject, heard, now) {
            bad.push(item);
            open = Some(Reported { at: now, cause });
        } else if open.take_if(|it| is_over(subject, it, now)).is_some() {
            good.push(Item {
                state: State::Of(Health::Ok),
                ..subject.plain.clone()
            });
        }
        next.open.extend(open.map(|it| (key.clone(), it)));
    }
    // A new leader knows the native schedules only after a moment.
    for (key, reported) in &heard.open {
        if matches!(TaskId::parse(key), TaskId::Native(_))
            && now.duration_since(reported.at).abs() < REMINDER
            && subjects.iter().all(|subject| subject.key != *key)
        {
            next.open.insert(key.clone(), reported.clone());
        }
    }
    bad.append(&mut good);
    (bad, next)
}

/// Returns the line about a subject that has begun to fail, fails for another cause, or still fails after a day.
fn bad_news(subject: &Subject, heard: &Heard, now: Timestamp) -> Option<(Item, String)> {
    if let Some(reported) = heard.open.get(&subject.key) {
        let is_new = |cause: &String| !cause.is_empty() && *cause != reported.cause;
        if let Some(trouble) = subject.trouble.as_ref().filter(|(_, cause)| is_new(cause)) {
            return Some(trouble.clone());
        }
        // A clock that went back must not silence the reminder.
        if now.duration_since(reported.at).abs() < REMINDER {
            return None;
        }
    }
    if subject.trouble.is_some() {
        return subject.trouble.clone();
    }
    // A success may have followed before anybody has heard of the failure.
    let since = heard.until?;
    let failure = subject.last_failure.clone().filter(|(_, at)| *at > since);
    let missed = subject.missed.and_then(|(count, last)| {
        let new = count.saturating_sub(heard.missed.get(&subject.key).copied().unwrap_or(0));
        (new > 0).then(|| subjects::missed(&subject.plain, new, last))
    });
    Some((failure.map(|(item, _)| item).or(missed)?, String::new()))
}

/// Returns whether a subject works again. It must have been quiet for a while, so that flapping sends few messages.
fn is_over(subject: &Subject, reported: &Reported, now: Timestamp) -> bool {
    let quiet_since = subject
        .wrong_at
        .map_or(reported.at, |it| it.max(reported.at));
    subject.works && (subject.was_fixed || now.duration_since(quiet_since).abs() >= SETTLED)
}

#[cfg(test)]
mod tests;
