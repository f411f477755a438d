//! Terms with an hourly schedule, and the steps that their stories share.

use cabloy_diagnosis::schedule_state::{Health, evaluate_report};
use cabloy_model::enums::{OnInterrupt, OnTimeout, RunOn};
use cabloy_model::files::agent_config::Revision;
use cabloy_model::request::Cancel;

use super::*;
use crate::any_pod::{Answer, Envelope, Message};

pub(super) const HOUR: i64 = 3_600_000;
/// The run of the first tick.
pub(super) const RUN: &str = "s/a/1970-01-01T01:00:00Z";

/// Starts a term with an hourly schedule that has no retry.
pub(super) fn hourly(edit: impl FnOnce(&mut AgentFile)) -> Term {
    let mut file = Arc::unwrap_or_clone(file(&[]));
    let schedule = &mut file.schedules[0];
    (schedule.every_ms, schedule.timeout_ms) = (Some(3_600_000), 1_800_000);
    (schedule.retry.limit, schedule.on_timeout) = (0, OnTimeout::Fail);
    edit(&mut file);
    let mut term = Term::start(Arc::new(file), Records::new(), 500);
    term.step(Event::GateOpen);
    term.take();
    term
}

impl Term {
    pub(super) fn pass(&mut self, until: i64) {
        self.wake(until);
        self.take();
    }

    pub(super) fn edit(&mut self, change: impl FnOnce(&mut AgentFile)) {
        let mut file = AgentFile::clone(&self.core.file);
        change(&mut file);
        self.step(Event::Files(Arc::new(file)));
        self.take();
    }

    pub(super) fn successor(&self, now: i64) -> Self {
        let mut next = Self::start(self.core.file.clone(), self.records.clone(), now);
        next.core.config.member.pod = format!("p{now}");
        next.step(Event::GateOpen);
        next.take();
        next
    }

    /// Ends the last call, and returns its key and attempt.
    pub(super) fn answer(&mut self, kind: OutcomeKind) -> String {
        let call = self.calls.pop().unwrap();
        self.end(&call, kind);
        self.pass(self.now + 100);
        let key = call.run.trim_start_matches("1970-01-01T");
        format!("{key}#{}", call.attempt.number)
    }

    /// Cancels the open runs of the first schedule, as `cabloy cancel` does.
    pub(super) fn cancel(&mut self) {
        let request = Cancel {
            at: at(self.now),
            by: None,
        };
        self.edit(|file| file.schedules[0].cancel = Some(request));
    }

    /// Returns the status of the first schedule.
    pub(super) fn status(&self) -> ScheduleStatus {
        self.core.schedules().next().unwrap()
    }

    /// Returns the schedule or task of each call.
    pub(super) fn called(&self) -> Vec<&str> {
        self.calls.iter().map(|call| &*call.name).collect()
    }

    /// Returns the ids of the records that the core has asked to delete.
    pub(super) fn deleted(&self) -> Vec<&str> {
        let deletions = self.others.iter().filter_map(|action| match action {
            Action::DeleteRecords(ids) => Some(ids),
            _ => None,
        });
        deletions.flatten().map(String::as_str).collect()
    }

    pub(super) fn health(&self) -> Vec<Health> {
        self.core
            .schedules()
            .map(|report| evaluate_report(&report, at(self.now)).health)
            .collect()
    }

    /// Reports the result of the latest attempt of a run, as its delegate does.
    pub(super) fn report(&mut self, id: &str, kind: OutcomeKind, reason: &str) {
        self.step(Event::Message(Box::new(Message::Ended {
            id: id.to_owned(),
            nonce: self.records[id].nonce.clone(),
            outcome: Outcome {
                kind,
                reason: reason.to_owned(),
                message: "m".into(),
                ..Outcome::not_started(at(self.now))
            },
            output: Some(Box::new("42 rows".into())),
            log: (kind != OutcomeKind::Done).then(|| Box::new("no ink".into())),
            stale: None,
        })));
        self.take();
    }

    /// Answers the read in flight with all records.
    pub(super) fn reply_to_read(&mut self) {
        self.others.clear();
        let records = self.records.values().map(|record| Record::clone(record));
        self.step(Event::Read(Ok(records.collect())));
        self.take();
    }

    /// Records the result of another agent's call.
    pub(super) fn record_result(&mut self, call: &CallRequest, kind: OutcomeKind) {
        let outcome = Outcome {
            kind,
            ..Outcome::not_started(at(self.now))
        };
        let write = ResultWrite::for_call(call.id.clone(), &call.attempt, &outcome);
        self.record(&call.id, write.result);
    }

    pub(super) fn offer(&mut self, pod: &str, revision: &str) {
        self.offer_with(pod, revision, Capabilities::ALL);
    }

    pub(super) fn offer_with(&mut self, pod: &str, revision: &str, capabilities: Capabilities) {
        let [process, pod, uid, revision] = [pod, pod, pod, revision].map(str::to_owned);
        let member = Member {
            process,
            pod,
            uid,
            revision,
            workload: "worker".to_owned(),
            ..Member::default()
        };
        self.step(Event::Message(Box::new(Message::Available(Answer {
            member,
            discovery_at: at(self.now),
            ticket: 1,
            is_failing: false,
            has_no_port: !capabilities.takes_calls,
            command_slots: capabilities.command_slots,
        }))));
    }

    /// Lets delegates answer the discoveries of one second. Returns the messages to single ones.
    pub(super) fn with_delegates(&mut self, delegates: &[(&str, &str)]) -> Vec<(String, Message)> {
        for (pod, revision) in delegates {
            self.offer(pod, revision);
        }
        self.pass(self.now + 1_000);
        self.others
            .drain(..)
            .filter_map(|action| match action {
                Action::Send(Envelope { to, message }) => Some((to?, message)),
                _ => None,
            })
            .collect()
    }
}

/// Returns a term whose first tick has just started on the delegate `a`.
pub(super) fn on_workers() -> Term {
    let mut term = hourly(|file| {
        let schedule = &mut file.schedules[0];
        (schedule.run_on, schedule.workloads, schedule.on_interrupt) =
            (RunOn::AnyPod, vec!["worker".to_owned()], OnInterrupt::Retry);
        file.revisions.insert(
            "old".to_owned(),
            Revision {
                outdated: true,
                ..Revision::default()
            },
        );
    });
    term.pass(HOUR - 1_000);
    assert!(matches!(
        term.with_delegates(&[("a", "old")])[..],
        [(_, Message::Start(_))]
    ));
    term
}
