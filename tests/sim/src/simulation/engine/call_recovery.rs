//! After a restart, an agent queries its app about the calls of the former process, as the real driver does
//! (`agent/src/runs/call_recovery.rs`).

use cabloy_engine::calls_after_restart::{Process, RecoveredCall, recoverable_calls};
use cabloy_engine::result_write::ResultWrite;
use cabloy_redlock::core::Event as Step;
use cabloy_redlock::ledger::ReadError;
use cabloy_redlock::record::Record;

use super::ScheduledEvent;
use super::agent_host;
use super::app::{self, QueryAnswer};
use crate::clock::MS;
use crate::invariants::Violation;
use crate::simulation::open_requests::EngineRequest;
use crate::simulation::{PodId, Simulation};

/// Delay before the agent reads the ledger again, if no majority has answered.
const RETRY_INTERVAL: u64 = 1000 * MS;

impl Simulation {
    /// Reads the calls of the former process from the ledger.
    pub(crate) fn look_back(&mut self, pod: PodId) -> Result<(), Violation> {
        let op = self.send_request(pod, EngineRequest::Back);
        self.step(pod, Step::ReadRecords { op, ids: None })
    }

    /// Queries the app about each call that the ledger lists.
    pub(super) fn query_app(
        &mut self,
        pod: PodId,
        found: Result<Vec<Record>, ReadError>,
    ) -> Result<(), Violation> {
        let process = self.pods[pod].process;
        let Ok(records) = found else {
            self.engine_in(RETRY_INTERVAL, ScheduledEvent::LookBack { pod, process });
            return Ok(());
        };
        let now = self.time_by_masters(pod);
        let host = &self.hosts[pod];
        let process = Process {
            pod: "",
            uid: &host.uid,
            environment: &host.environment(),
            nonces: &agent_host::nonces(pod, process),
        };
        for RecoveredCall {
            start,
            token,
            outcome,
        } in recoverable_calls(&records, &host.file, process, host.rules, now)
        {
            if let Some(outcome) = outcome {
                let write = ResultWrite::for_call(start.id, &start.attempt, &outcome);
                self.record(pod, write, None)?;
                continue;
            }
            let nonce = start.attempt.nonce.clone();
            self.log_event(|| {
                format!(
                    "a{pod} queries its app about {} #{} {nonce}",
                    start.id, start.attempt.number
                )
            });
            self.outcome.stats.questions += 1;
            self.hosts[pod].copy.open(&start, token);
            self.set_deadline(pod, &start, nonce.clone(), now);
            self.hosts[pod].questions.insert(nonce.clone(), start);
            self.ask_app(pod, nonce)?;
        }
        Ok(())
    }

    /// Sends a query to the app, and schedules the answer or a retry.
    pub(super) fn ask_app(&mut self, pod: PodId, nonce: String) -> Result<(), Violation> {
        let Some(start) = self.hosts[pod].questions.get(&nonce).cloned() else {
            return Ok(());
        };
        let answer = self.app_is_asked(pod, &start)?;
        let process = self.pods[pod].process;
        let late = !self.calm && self.rng.chance(self.workload.long);
        match answer {
            Some(answer) => {
                let way = if late {
                    self.random_delay(300)
                } else {
                    self.task_delay()
                };
                self.engine_in(
                    way,
                    ScheduledEvent::QueryAnswer {
                        pod,
                        process,
                        nonce,
                        answer,
                    },
                );
            }
            None => self.ask_later(pod, nonce),
        }
        Ok(())
    }

    fn ask_later(&mut self, pod: PodId, nonce: String) {
        let process = self.pods[pod].process;
        let pause = if self.calm && !self.books.are_kept {
            MS
        } else {
            self.random_delay(100)
        };
        self.engine_in(
            pause,
            ScheduledEvent::AskApp {
                pod,
                process,
                nonce,
            },
        );
    }

    /// Handles the app's answer, unless the deadline has passed.
    pub(super) fn query_answered(
        &mut self,
        pod: PodId,
        nonce: &str,
        answer: QueryAnswer,
    ) -> Result<(), Violation> {
        if let QueryAnswer::GoesOn = answer {
            self.ask_later(pod, nonce.to_owned());
            return Ok(());
        }
        let Some(start) = self.hosts[pod].questions.remove(nonce) else {
            return Ok(());
        };
        self.log_event(|| {
            format!(
                "app {pod} answers about {} #{}: {answer:?}",
                start.id, start.attempt.number
            )
        });
        let QueryAnswer::Ended(kind) = answer else {
            self.hosts[pod].copy.close(nonce);
            return Ok(());
        };
        let outcome = app::outcome(kind, self.time_by_masters(pod));
        self.record(
            pod,
            ResultWrite::for_call(start.id, &start.attempt, &outcome),
            None,
        )
    }
}
