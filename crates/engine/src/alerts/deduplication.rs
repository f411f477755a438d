//! Decides which alerts a receiver gets now. A schedule that fails each minute must not send a message each minute, and
//! a new leader must not repeat the messages of the former one. So each receiver has a [`NotificationLog`], and gets
//! only what differs from it, plus a daily reminder.

use std::collections::BTreeMap;
use std::collections::BTreeSet;

use cabloy_diagnosis::schedule_state::Health;
use cabloy_model::files::agent_config::notifications::Receiver;
use cabloy_model::task_id::TaskId;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::problems::problem_subject;
use super::subjects::{self, AlertEntry, PROBLEM_PREFIX, SETTLE_TIME, State, Subject};

/// Interval between reminders of a subject that still fails.
const REMINDER: SignedDuration = SignedDuration::from_hours(24);

/// The alerts that a receiver has got. Leaders of other releases read it, so add only optional fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NotificationLog {
    /// Time up to which the receiver knows of failed runs. `None` for a new receiver: it gets no past ones.
    until: Option<Timestamp>,
    /// Subjects that were reported, and whose end was not.
    open: BTreeMap<String, Reported>,
    /// Number of missed ticks of each schedule that has any.
    missed: BTreeMap<String, u64>,
    /// For each schedule with failed ticks, the time at which the list that the receiver knows was updated.
    #[serde(rename = "undone")]
    failed_ticks: BTreeMap<String, Timestamp>,
}

impl NotificationLog {
    /// Returns whether more than the time differs.
    #[must_use]
    pub fn differs_from(&self, other: &Self) -> bool {
        let Self {
            until: _,
            open,
            missed,
            failed_ticks,
        } = self;
        (open, missed, failed_ticks) != (&other.open, &other.missed, &other.failed_ticks)
    }

    /// Requeues the alerts that did not fit into their message, by restoring their entries from the log `before`.
    pub fn requeue<'a>(&mut self, lines: impl IntoIterator<Item = &'a AlertEntry>, before: &Self) {
        fn restore<T: Clone>(
            map: &mut BTreeMap<String, T>,
            before: &BTreeMap<String, T>,
            key: &str,
        ) {
            match before.get(key) {
                Some(value) => map.insert(key.to_owned(), value.clone()),
                None => map.remove(key),
            };
        }
        for key in lines.into_iter().map(AlertEntry::key) {
            self.until = before.until.or(self.until);
            restore(&mut self.open, &before.open, &key);
            restore(&mut self.missed, &before.missed, &key);
            restore(&mut self.failed_ticks, &before.failed_ticks, &key);
        }
    }
}

/// Last report of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Reported {
    at: Timestamp,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    cause: String,
    /// Causes before it. Without them, two kinds of failure that alternate would raise an alert each time.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    earlier: BTreeSet<String>,
}

impl Reported {
    fn new(cause: String, before: Option<Self>, now: Timestamp) -> Self {
        let mut earlier = BTreeSet::new();
        if let Some(before) = before
            && now.duration_since(before.at).abs() < REMINDER
        {
            earlier = before.earlier;
            earlier.insert(before.cause);
            // Keep only kinds of failure. Other causes name one attempt or revision.
            earlier.retain(|cause| Health::named(cause).is_some());
        }
        Self {
            at: now,
            cause,
            earlier,
        }
    }
}

/// Returns the alerts to send to a receiver, and its log after they are sent. Firing alerts come before resolved ones.
///
/// An alert resolves when its problem has been absent for [`SETTLE_TIME`]. This leader counts that time only from
/// `watched_since`, its own start. So it sends no OK for a problem that it merely has not seen yet.
#[must_use]
pub fn pending_alerts(
    receiver: &Receiver,
    log: &NotificationLog,
    subjects: &[Subject],
    watched_since: Timestamp,
    now: Timestamp,
) -> (Vec<AlertEntry>, NotificationLog) {
    let ended = ended_problems(log, subjects, watched_since);
    let mut firing = Vec::new();
    let mut resolved = Vec::new();
    let mut next = NotificationLog {
        until: Some(now),
        ..NotificationLog::default()
    };

    for subject in subjects.iter().chain(&ended) {
        let key = &subject.key;
        // The count is kept for unwanted subjects too. Otherwise a receiver that is edited to want them would get old
        // misses.
        let missed = match subject.missed {
            Some((count, _last_tick)) => count,
            None => log.missed.get(key).copied().unwrap_or(0),
        };
        if missed > 0 {
            next.missed.insert(key.clone(), missed);
        }
        if !is_wanted(receiver, subject) {
            continue;
        }

        let mut is_notified = false;
        let reported = log.open.get(key).cloned();
        if let Some((item, cause)) = firing_alert(subject, log, now) {
            firing.push(item);
            is_notified = true;
            next.open
                .insert(key.clone(), Reported::new(cause, reported, now));
        } else if let Some(reported) = reported {
            if is_resolved(subject, &reported, now) {
                resolved.push(AlertEntry {
                    state: State::Of(Health::Ok),
                    // The success may have covered the failed ticks. A repair would then do their work twice.
                    command: None,
                    ..subject.base_item.clone()
                });
                is_notified = true;
            } else {
                next.open.insert(key.clone(), reported);
            }
        }

        // Each alert lists all failed ticks, so the receiver now knows the current list. A new receiver is treated as
        // if it did, because it must not get past failures.
        let is_new_receiver = log.until.is_none();
        let known_update = if is_notified || is_new_receiver {
            subject.base_item.failed_ticks.updated
        } else {
            log.failed_ticks.get(key).copied()
        };
        if let Some(known_update) = known_update {
            next.failed_ticks.insert(key.clone(), known_update);
        }
    }
    // A new leader knows the native schedules only after a moment. Keep their alerts open, so they are not sent again.
    // A schedule that was removed never returns, so its alert is dropped when its reminder would be due.
    for (key, reported) in &log.open {
        if matches!(TaskId::parse(key), TaskId::Native(_))
            && now.duration_since(reported.at).abs() < REMINDER
            && subjects.iter().all(|subject| subject.key != *key)
        {
            next.open.insert(key.clone(), reported.clone());
        }
    }
    firing.append(&mut resolved);
    (firing, next)
}

/// Returns a healthy subject for each reported problem that `subjects` no longer contains.
fn ended_problems(
    log: &NotificationLog,
    subjects: &[Subject],
    watched_since: Timestamp,
) -> Vec<Subject> {
    log.open
        .keys()
        .filter(|key| key.starts_with(PROBLEM_PREFIX))
        .filter(|key| subjects.iter().all(|subject| subject.key != **key))
        .map(|key| Subject {
            is_healthy: true,
            last_problem_at: Some(watched_since),
            ..problem_subject(key)
        })
        .collect()
}

/// Returns whether the receiver gets alerts about this subject. Without a list of schedules, it gets all.
fn is_wanted(receiver: &Receiver, subject: &Subject) -> bool {
    let includes_subject = |name: &String| TaskId::parse(name).includes(&subject.key);
    receiver.schedules.is_empty() || receiver.schedules.iter().any(includes_subject)
}

/// Returns the alert and its cause if a subject has started to fail, fails for another cause, or still fails after a
/// day.
fn firing_alert(
    subject: &Subject,
    log: &NotificationLog,
    now: Timestamp,
) -> Option<(AlertEntry, String)> {
    let failed_ticks = &subject.base_item.failed_ticks;
    let has_unreported = failed_ticks
        .updated
        .is_some_and(|version| log.failed_ticks.get(&subject.key) != Some(&version));
    if let Some(reported) = log.open.get(&subject.key) {
        let is_new = |cause: &String| {
            !cause.is_empty() && *cause != reported.cause && !reported.earlier.contains(cause)
        };
        if let Some(firing) = subject.firing.as_ref().filter(|(_, cause)| is_new(cause)) {
            return Some(firing.clone());
        }
        // A clock that went back must not silence the reminder.
        let is_reminder_due = now.duration_since(reported.at).abs() >= REMINDER;
        let is_tick_due = has_unreported && subject.notifies_each_tick;
        if !is_reminder_due && !is_tick_due {
            return None;
        }
    }

    if subject.firing.is_some() {
        return subject.firing.clone();
    }

    // Nothing fails now, but a success may have followed a failure before the receiver was notified of it.
    let notified_until = log.until?;
    if let Some((failure, at)) = &subject.last_failure
        && *at > notified_until
    {
        return Some(subjects::with_cause(failure.clone()));
    }
    if let Some((count, last)) = subject.missed {
        let reported_count = log.missed.get(&subject.key).copied().unwrap_or(0);
        if count > reported_count {
            let item = subjects::missed(&subject.base_item, count - reported_count, last);
            return Some(subjects::with_cause(item));
        }
    }
    if has_unreported && let Some(range) = failed_ticks.ranges.last() {
        return Some(subjects::with_cause(AlertEntry {
            state: State::Of(Health::Failed),
            tick: Some(range.last),
            ..subject.base_item.clone()
        }));
    }
    None
}

/// Returns whether a subject works again. It must have been quiet for a while, so that flapping sends few messages.
fn is_resolved(subject: &Subject, reported: &Reported, now: Timestamp) -> bool {
    let quiet_since = subject
        .last_problem_at
        .map_or(reported.at, |at| at.max(reported.at));
    subject.is_healthy
        && (subject.was_fixed || now.duration_since(quiet_since).abs() >= SETTLE_TIME)
}

#[cfg(test)]
mod tests;
