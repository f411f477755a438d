//! A simulated app. It starts each call, and finishes it later, fails or hangs. If its target is idempotent, it
//! remembers its runs until it restarts, and answers queries about them.

use std::collections::BTreeMap;

use cabloy_engine::core::{CallRequest, Kind};
use cabloy_engine::runs::{Outcome, OutcomeKind};

use super::ScheduledEvent;
use crate::clock::MS;
use crate::invariants::Violation;
use crate::simulation::{PodId, Simulation, nanos};

#[derive(Debug, Default)]
pub(crate) struct App {
    /// Number of the container's start.
    pub(crate) life: u32,
    pub(crate) down: bool,
    /// Running work, by nonce of the attempt.
    pub(crate) running: BTreeMap<String, Work>,
    /// Results since the container started, by nonce of the attempt.
    pub(super) known: BTreeMap<String, OutcomeKind>,
}

/// An app's answer to a query about an attempt.
#[derive(Clone, Copy, Debug)]
pub(crate) enum QueryAnswer {
    /// The attempt still runs.
    GoesOn,
    /// The attempt finished with this result.
    Ended(OutcomeKind),
    /// The app does not know the attempt.
    Unknown,
    /// No answer yet. The app has treated the query as a call.
    Begun,
}

/// An attempt that an app runs.
#[derive(Clone, Debug)]
pub(crate) struct Work {
    pub(crate) run: String,
    pub(crate) number: u32,
    kind: OutcomeKind,
}

/// Returns the key of a call. Each process counts the attempts of `OncePerPod` tasks from one.
pub(super) fn key(start: &CallRequest, process: u32) -> String {
    let nonce = &start.attempt.nonce;
    if start.id.starts_with("i/") {
        format!("{} #{nonce} of {process}", start.id)
    } else {
        nonce.clone()
    }
}

impl Simulation {
    /// Calls the app of `pod`. Tasks with `OncePerPod` have no token.
    pub(super) fn app_is_called(
        &mut self,
        pod: PodId,
        start: &CallRequest,
        token: Option<u64>,
    ) -> Result<(), Violation> {
        self.keeps_release_order(pod, start)?;
        let process = self.pods[pod].process;
        let nonce = key(start, process);
        if self.hosts[pod].app.down || (!self.calm && self.rng.chance(self.workload.unreached)) {
            self.log_event(|| {
                format!(
                    "a{pod} reaches no app with {} #{}",
                    start.id, start.attempt.number
                )
            });
            self.engine_in(
                MS,
                ScheduledEvent::Answer {
                    pod,
                    process,
                    nonce,
                    kind: OutcomeKind::NotStarted,
                },
            );
            return Ok(());
        }
        if self.hosts[pod].program.lacks_routes() && token.is_some() {
            self.log_event(|| format!("app {pod} answers {} with 404", start.id));
            self.count_missing_route(start);
            let kind = OutcomeKind::Rejected;
            let answer = ScheduledEvent::Answer {
                pod,
                process,
                nonce,
                kind,
            };
            self.engine_in(MS, answer);
            return Ok(());
        }
        self.log_event(|| {
            format!(
                "app {pod} starts {} #{} {nonce} under {token:?}",
                start.id, start.attempt.number
            )
        });
        match token {
            Some(token) => self.begins(pod, start, token)?,
            None => self.own_begins(pod, start)?,
        }
        self.app_works(pod, start, nonce);
        Ok(())
    }

    /// Queries the app about an attempt. Returns `None` if no answer arrives.
    pub(super) fn app_is_asked(
        &mut self,
        pod: PodId,
        start: &CallRequest,
    ) -> Result<Option<QueryAnswer>, Violation> {
        let nonce = &start.attempt.nonce;
        let lost = !self.calm && self.rng.chance(self.workload.unreached);
        let app = &self.hosts[pod].app;
        if app.down {
            return Ok(None);
        }
        let remembers = start.target.is_idempotent();
        let answer = match app.known.get(nonce) {
            _ if remembers && app.running.contains_key(nonce) => QueryAnswer::GoesOn,
            Some(kind) if remembers => QueryAnswer::Ended(*kind),
            _ if remembers && start.is_query => QueryAnswer::Unknown,
            _ => QueryAnswer::Begun,
        };
        if matches!(answer, QueryAnswer::Begun) {
            self.log_event(|| {
                format!(
                    "app {pod} takes the question for a call: {} #{}",
                    start.id, start.attempt.number
                )
            });
            self.attempt_begins(pod, start)?;
            self.app_works(pod, start, start.attempt.nonce.clone());
        }
        Ok((!lost).then_some(answer))
    }

    fn app_works(&mut self, pod: PodId, start: &CallRequest, nonce: String) {
        let workload = &self.workload;
        let (fails, hangs, long) = if self.books.are_kept {
            (workload.fails, 0, 0)
        } else if self.calm {
            (0, 0, 0)
        } else {
            (workload.fails, workload.hangs, workload.long)
        };
        let revision = self.hosts[pod].revision;
        let broken = workload
            .broken
            .filter(|broken| broken.revision == revision && start.kind == Kind::Startup);
        let kind = if self.rng.chance(fails) || broken.is_some_and(|broken| !broken.hangs) {
            OutcomeKind::Failed
        } else if start.id.starts_with("u/") && !self.calm && self.releases.is_broken(revision) {
            self.rng
                .one_of(&[OutcomeKind::Failed, OutcomeKind::Rejected])
        } else {
            OutcomeKind::Done
        };
        let timeout = self.timeout_of(start);
        let span = if self.rng.chance(hangs) || broken.is_some_and(|broken| broken.hangs) {
            3 * timeout
        } else if self.books.are_kept {
            self.rng.between(MS, timeout / 2)
        } else if self.rng.chance(long) {
            self.rng.between(timeout / 2, timeout * 5 / 4)
        } else {
            self.rng.between(MS, (timeout / 8).max(2 * MS))
        };
        let app = &mut self.hosts[pod].app;
        app.running.insert(
            nonce.clone(),
            Work {
                run: start.id.clone(),
                number: start.attempt.number,
                kind,
            },
        );
        let life = app.life;
        self.engine_in(span, ScheduledEvent::Worked { pod, life, nonce });
    }

    fn timeout_of(&self, start: &CallRequest) -> u64 {
        let file = &self.file;
        let ms = match start.kind {
            Kind::Schedule => file
                .schedules
                .iter()
                .find(|schedule| *schedule.name == *start.name)
                .map(|schedule| schedule.timeout_ms),
            Kind::Startup => file
                .startups
                .iter()
                .find(|task| *task.name == *start.name)
                .map(|task| task.timeout_ms),
        };
        ms.map_or(nanos(self.plan.ttl), |ms| ms * MS)
    }

    /// Finishes an attempt, and answers the agent if it still waits.
    pub(super) fn worked(&mut self, pod: PodId, life: u32, nonce: String) {
        let app = &mut self.hosts[pod].app;
        if app.life != life {
            return;
        }
        let Some(Work { run, number, kind }) = app.running.remove(&nonce) else {
            return;
        };
        app.known.insert(nonce.clone(), kind);
        self.log_event(|| format!("app {pod} ends {run} #{number}: {kind:?}"));
        self.run_oracle.ends(&run, &nonce, kind);
        if kind == OutcomeKind::Done {
            self.books.done(&run);
        }
        let process = self.pods[pod].process;
        self.engine_in(
            MS / 10,
            ScheduledEvent::Answer {
                pod,
                process,
                nonce,
                kind,
            },
        );
    }

    /// Stops an attempt, because the agent has closed the connection.
    pub(super) fn hung_up(&mut self, pod: PodId, nonce: &str) {
        if let Some(Work { run, .. }) = self.hosts[pod].app.running.remove(nonce) {
            self.run_oracle.ends(&run, nonce, OutcomeKind::Cancelled);
        }
    }

    /// Stops the app's container, with all its work.
    pub(super) fn app_ends(&mut self, pod: PodId) {
        let process = self.pods[pod].process;
        let app = &mut self.hosts[pod].app;
        (app.life, app.down) = (app.life + 1, true);
        app.known.clear();
        for (nonce, Work { run, .. }) in std::mem::take(&mut app.running) {
            self.run_oracle.ends(&run, &nonce, OutcomeKind::Failed);
            self.engine_in(
                MS,
                ScheduledEvent::Answer {
                    pod,
                    process,
                    nonce,
                    kind: OutcomeKind::Failed,
                },
            );
        }
    }
}

/// Returns the outcome that the agent derives from an answer.
pub(super) fn outcome(kind: OutcomeKind, at: jiff::Timestamp) -> Outcome {
    match kind {
        OutcomeKind::NotStarted => Outcome {
            retry_after_ms: Some(100),
            ..Outcome::not_started(at)
        },
        OutcomeKind::Cancelled => Outcome::cancelled(at),
        _ => Outcome {
            kind,
            reason: "R".to_owned(),
            message: "".into(),
            retry_after_ms: None,
            at,
            output: None,
            log: None,
        },
    }
}
