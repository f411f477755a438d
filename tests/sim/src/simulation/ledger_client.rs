//! Random requests to the ledger: claims, results, reads and deletions. They include requests that the engine would
//! never send.

use cabloy_redlock::core::{Event, OpId};
use cabloy_redlock::ledger::{FinishError, Put, PutError, ReadError};
use cabloy_redlock::record::{Record, RunResult};
use serde_json::json;

use crate::invariants::{Ballot, Invariant, Violation, broken};
use crate::simulation::open_requests::{Baseline, Claim, EngineRequest, OpenRequest};
use crate::simulation::{Check, Due, PodId, Simulation};

impl Simulation {
    /// Sends the next random request.
    pub(crate) fn send_next_request(&mut self) -> Result<(), Violation> {
        if self.calm {
            return Ok(());
        }
        let next = self.random_delay(self.plan.request_interval);
        self.plan_in(next, Due::ClientRequest);
        self.send_random_request()
    }

    pub(crate) fn send_random_request(&mut self) -> Result<(), Violation> {
        if self.calm {
            return Ok(());
        }
        let leader = (0..self.pods.len()).find(|pod| self.pods[*pod].may_claim(self.now));
        let any = self.rng.index(self.pods.len());
        // Former leaders send requests too.
        let id = if self.rng.chance(700) {
            leader.unwrap_or(any)
        } else {
            any
        };
        if self.pods[id].stopped || !self.pods[id].alive {
            return Ok(());
        }
        match self.rng.below(10) {
            0..4 => self.claim(id),
            4..7 => self.finish(id),
            7..9 => self.read(id),
            _ if self.rng.chance(200) => self.delete(id),
            _ => Ok(()),
        }
    }

    fn random_run(&mut self) -> String {
        format!(
            "r{}",
            self.first_run + self.rng.below(self.plan.runs as u64)
        )
    }

    pub(crate) fn next_op(&mut self) -> OpId {
        self.last_op += 1;
        self.last_op
    }

    fn before(&self) -> Baseline {
        Baseline {
            recorded: self.oracle.recorded(),
            losses: self.oracle.losses,
        }
    }

    /// Claims the next attempt of one or several runs, or repeats known records.
    fn claim(&mut self, id: PodId) -> Result<(), Violation> {
        let Some(token) = self.pods[id]
            .token
            .filter(|_| self.pods[id].may_claim(self.now))
        else {
            return Ok(());
        };
        let op = self.next_op();
        let mut attempts = Vec::new();
        for _ in 0..self.rng.one_of(&[1, 1, 1, 3]) {
            let run = self.random_run();
            let again = self.pods[id].records.contains_key(&run) && self.rng.chance(200);
            attempts.push(self.attempt(id, (token, op), run, again));
        }
        self.put(id, (token, op), attempts)
    }

    /// Claims the next attempt of a run. Returns the number of the request.
    pub(crate) fn claim_run(&mut self, id: PodId, run: &str) -> Result<OpId, Violation> {
        let op = self.next_op();
        if let Some(token) = self.pods[id].token {
            let attempt = self.attempt(id, (token, op), run.to_owned(), false);
            self.put(id, (token, op), vec![attempt])?;
        }
        Ok(op)
    }

    /// Builds the next attempt of a run. With `again`, repeats the known record.
    fn attempt(
        &mut self,
        id: PodId,
        (token, op): Ballot,
        run: String,
        again: bool,
    ) -> (Claim, Put) {
        let (attempt, nonce, data) = match self.pods[id].records.get(&run) {
            Some(known) if again => (known.attempt, known.nonce.clone(), known.data.clone()),
            known => {
                let attempt = known.map_or(0, |known| known.attempt) + 1;
                (
                    attempt,
                    format!("{run}.{attempt}.{token}.{op}"),
                    json!([token, op]).into(),
                )
            }
        };
        self.log_event(|| {
            format!(
                "a{id} {} {nonce} (op {op})",
                if again { "writes again" } else { "claims" }
            )
        });
        let claim = Claim {
            run: run.clone(),
            nonce: nonce.clone(),
            ballot: (token, op),
            again,
        };
        (
            claim,
            Put {
                id: run,
                attempt,
                nonce,
                data,
            },
        )
    }

    fn put(
        &mut self,
        id: PodId,
        (token, op): Ballot,
        attempts: Vec<(Claim, Put)>,
    ) -> Result<(), Violation> {
        let (claims, puts) = attempts.into_iter().unzip();
        let before = self.before();
        self.pods[id]
            .open_requests
            .insert(op, OpenRequest::Put(claims, before));
        self.step(id, Event::Put { op, token, puts })
    }

    pub(crate) fn put_decided(
        &mut self,
        id: PodId,
        op: OpId,
        results: Vec<Result<(), PutError>>,
    ) -> Result<(), Violation> {
        let (claims, before) = match self.pods[id].open_requests.remove(&op) {
            Some(OpenRequest::Put(claims, before)) => (claims, before),
            Some(OpenRequest::Engine(EngineRequest::Put { token, op })) => {
                self.engine_put(id, token, op, results);
                return Ok(());
            }
            _ => return broken(Invariant::Answered, format!("put {op} was never sent")),
        };
        for (
            Claim {
                run,
                nonce,
                ballot,
                again,
            },
            result,
        ) in claims.into_iter().zip(results)
        {
            self.log_event(|| format!("a{id} {nonce}: {result:?}"));
            // The invariants do not apply to requests from before a loss.
            if result.is_err() || again || before.losses != self.oracle.losses {
                continue;
            }
            self.outcome.stats.claims += 1;
            self.oracle.started(&run, ballot, &nonce, before.recorded)?;
            let stored = self.stored.get(&nonce).copied().unwrap_or_default();
            let first = stored.trailing_zeros() as usize;
            if self.check == Check::All
                && (stored == 0 || (stored.count_ones() as usize) < self.majority(first))
            {
                return broken(
                    Invariant::ClaimMajority,
                    format!("{nonce} started below a majority"),
                );
            }
        }
        Ok(())
    }

    /// Records a result for an attempt that an agent knows.
    fn finish(&mut self, id: PodId) -> Result<(), Violation> {
        let run = self.random_run();
        let other = self.rng.index(self.pods.len());
        let known = self.pods[id]
            .records
            .get(&run)
            .or_else(|| self.pods[other].records.get(&run));
        let Some(nonce) = known.map(|known| known.nonce.clone()) else {
            return Ok(());
        };
        let done = self.rng.chance(400);
        self.finish_run(id, run, nonce, done).map(|_| ())
    }

    /// Records the result of an attempt. Returns the number of the request.
    pub(crate) fn finish_run(
        &mut self,
        id: PodId,
        run: String,
        nonce: String,
        done: bool,
    ) -> Result<OpId, Violation> {
        let op = self.next_op();
        self.log_event(|| {
            format!(
                "a{id} finishes {nonce}{} (op {op})",
                if done { ", done" } else { "" }
            )
        });
        let losses = self.oracle.losses;
        self.pods[id].open_requests.insert(
            op,
            OpenRequest::Finish {
                run: run.clone(),
                nonce: nonce.clone(),
                done,
                losses,
            },
        );
        self.step(
            id,
            Event::Finish {
                op,
                id: run,
                result: RunResult {
                    nonce,
                    done,
                    data: json!(id).into(),
                },
            },
        )?;
        Ok(op)
    }

    pub(crate) fn finish_decided(
        &mut self,
        id: PodId,
        op: OpId,
        result: Result<(), FinishError>,
    ) -> Result<(), Violation> {
        let (run, nonce, done, losses) = match self.pods[id].open_requests.remove(&op) {
            Some(OpenRequest::Finish {
                run,
                nonce,
                done,
                losses,
            }) => (run, nonce, done, losses),
            Some(OpenRequest::Engine(asked)) => return self.engine_recorded(id, asked, result),
            _ => return broken(Invariant::Answered, format!("finish {op} was never sent")),
        };
        let recorded = result.is_ok();
        self.log_event(|| {
            format!(
                "a{id} {} the result of {nonce}",
                if recorded { "has recorded" } else { "abandons" }
            )
        });
        if recorded && losses == self.oracle.losses {
            self.outcome.stats.results += 1;
            self.oracle.finished(&run, &nonce, done);
            // Keep most finished runs, to test that new claims are refused.
            if self.oracle.is_done(&run) && self.rng.chance(300) {
                self.first_run += 1;
            }
        }
        Ok(())
    }

    fn read(&mut self, id: PodId) -> Result<(), Violation> {
        let ids = vec![self.random_run()];
        let claims = ids.iter().map(|id| self.oracle.newest(id)).collect();
        let op = self.next_op();
        let before = self.before();
        self.pods[id].open_requests.insert(
            op,
            OpenRequest::Read {
                ids: ids.clone(),
                claims,
                before,
            },
        );
        self.log_event(|| format!("a{id} reads (op {op})"));
        self.step(id, Event::ReadRecords { op, ids: Some(ids) })
    }

    pub(crate) fn read_decided(
        &mut self,
        id: PodId,
        op: OpId,
        found: Result<Vec<Record>, ReadError>,
    ) -> Result<(), Violation> {
        let (ids, claims, before) = match self.pods[id].open_requests.remove(&op) {
            Some(OpenRequest::Read {
                ids,
                claims,
                before,
            }) => (ids, claims, before),
            Some(OpenRequest::Engine(asked)) => return self.engine_read(id, &asked, found),
            _ => return broken(Invariant::Answered, format!("look {op} was never sent")),
        };

        match found {
            Ok(records) if before.losses == self.oracle.losses => {
                self.oracle
                    .check_read(&ids, &records, before.recorded, &claims)
            }
            _ => Ok(()),
        }
    }

    fn delete(&mut self, id: PodId) -> Result<(), Violation> {
        let Some(token) = self.pods[id]
            .token
            .filter(|_| self.pods[id].may_claim(self.now))
        else {
            return Ok(());
        };
        let run = format!("r{}", self.first_run);
        self.first_run += 1;
        let op = self.next_op();
        self.oracle.delete(&run);
        self.log_event(|| format!("a{id} deletes {run} (op {op})"));
        self.pods[id].open_requests.insert(op, OpenRequest::Delete);
        self.step(
            id,
            Event::DeleteRecords {
                op,
                token,
                ids: vec![run],
            },
        )
    }
}
