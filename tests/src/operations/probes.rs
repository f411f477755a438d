//! Checks the data of a real app. Pod `probes` uses it all the time, and records each wrong result and failed request.
//!
//! `fixtures/probes/probes.js` says what is wrong. This module says which steps excuse that.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use super::{Kind, Operation, RealApp, Step, checks, placement::Data};
use crate::{load, testbed::Testbed};

const POD_NAME: &str = "probes";

/// Maximum age in seconds of a user's last good round.
const RECENT: i64 = 15;

/// What a user of the app relies on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Probe {
    /// A lock has one holder at a time.
    Lock,
    /// No number is given twice.
    Sequence,
    /// A limiter admits one caller at a time.
    Limiter,
    /// A user is signed in until signing out, and no longer.
    Session,
    /// A cached row shows its last edit.
    Row,
    /// An open socket receives each push once.
    Push,
}

impl Probe {
    const ALL: [Self; 6] = [
        Self::Lock,
        Self::Sequence,
        Self::Limiter,
        Self::Session,
        Self::Row,
        Self::Push,
    ];

    /// Returns whether the operation restarts or harms the server that this probe needs.
    fn loses_server(self, operation: &Operation) -> bool {
        let data = match self {
            Self::Lock | Self::Sequence => Data::Locks,
            Self::Limiter | Self::Session | Self::Row | Self::Push => Data::Default,
        };
        operation.destroys.contains(&data)
    }

    fn may_be_wrong(self, operation: &Operation) -> bool {
        match self {
            // A lost cache is only slow. But without a switchover, each pod clears only the cache on its own server.
            Self::Row => operation.kind.has_no_switchover(),
            Self::Session if operation.kind == Kind::MoveFromRestarting => false,
            // The socket of a killed pod can look open.
            Self::Push if operation.kind == Kind::KillLeader => true,
            _ => self.loses_server(operation),
        }
    }
}

/// Report of pod `probes`.
#[derive(Debug, Default, Deserialize)]
pub struct Report {
    users: Vec<User>,
    wrong: Vec<Finding>,
    failures: Vec<Finding>,
}

/// Loop that repeats the rounds of one probe.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct User {
    probe: Probe,
    /// Number of good rounds.
    rounds: u64,
    /// Start of the last good round, in milliseconds since the Unix epoch.
    verified_at: i64,
}

/// A round with a wrong result or a failed request. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Deserialize)]
struct Finding {
    probe: Probe,
    begun: i64,
    ended: i64,
    error: String,
}

impl Finding {
    fn is_during(&self, steps: &[Step], excuse: fn(Probe, &Operation) -> bool) -> bool {
        steps.iter().any(|step| {
            let mut operations = step.operations.iter();
            let overlaps = self.begun / 1_000 <= step.end && self.ended / 1_000 >= step.begin;
            overlaps && operations.any(|operation| excuse(self.probe, operation))
        })
    }

    fn describe(&self, what: &str) -> String {
        let Self { probe, error, .. } = self;
        let [begun, ended] = [self.begun, self.ended].map(|at| checks::time(at / 1_000));
        format!("{probe:?} {what} between {begun} and {ended}: {error}")
    }
}

/// Starts the probes.
pub async fn start(stage: &Testbed, app: RealApp) {
    let files = json!({
        "main.js": include_str!("../../apps/fixtures/probes/main.js"),
        "probes.js": include_str!("../../apps/fixtures/probes/probes.js"),
        "app.js": include_str!("../../apps/fixtures/probes/app.js"),
    });
    let env = json!([{"name": "FRAMEWORK", "value": app.framework()}]);
    load::start_pod(stage, POD_NAME, &files, &env).await;
}

impl Report {
    /// Returns what the probes have found so far.
    pub async fn read(stage: &Testbed) -> Self {
        load::report_of(stage, POD_NAME).await
    }

    /// Checks that each finding has an excuse.
    pub fn check_findings(&self, steps: &[Step]) -> Result<(), String> {
        let wrong = self
            .wrong
            .iter()
            .filter(|finding| !finding.is_during(steps, Probe::may_be_wrong))
            .map(|finding| finding.describe("was wrong"));
        let failures = self
            .failures
            .iter()
            .filter(|finding| !finding.is_during(steps, Probe::loses_server))
            .filter(|finding| {
                let seconds = finding.begun / 1_000..=finding.ended / 1_000;
                !checks::may_be_cut(&seconds, &finding.error, steps)
            })
            .map(|finding| finding.describe("failed"));
        checks::none(&wrong.chain(failures).collect::<Vec<_>>())
    }

    /// Checks that each user has had a good round that is recent, and that started at second `since` or later. So a
    /// step does not end before the probes have seen all its effects.
    pub fn check_progress(&self, since: i64, now: i64) -> Result<(), String> {
        let since = since.max(now - RECENT);
        for probe in Probe::ALL {
            let verified = self
                .users
                .iter()
                .filter(|user| user.probe == probe)
                .map(|user| user.verified_at / 1_000)
                .min()
                .unwrap_or_default();
            if verified < since {
                let time = checks::time(verified);
                let last = self
                    .wrong
                    .iter()
                    .chain(&self.failures)
                    .filter(|finding| finding.probe == probe)
                    .max_by_key(|finding| finding.ended);
                return Err(format!(
                    "{probe:?} has had no good round since {time}; its last finding: {last:?}"
                ));
            }
        }
        Ok(())
    }

    /// Returns the counts of a run that has passed.
    pub fn summary(&self) -> String {
        let mut rounds: BTreeMap<Probe, u64> = BTreeMap::new();
        for user in &self.users {
            *rounds.entry(user.probe).or_default() += user.rounds;
        }
        format!(
            "good rounds of the probes: {rounds:?}; steps excuse {} wrong results and {} failed requests",
            self.wrong.len(),
            self.failures.len()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN: i64 = 1_800_000_000;
    const END: i64 = BEGIN + 60;

    fn during(kind: Kind, destroys: &[Data]) -> [Step; 1] {
        let operation = Operation {
            destroys: destroys.to_vec(),
            ..Operation::of_kind(kind)
        };
        [Step {
            operations: vec![operation],
            begin: BEGIN,
            end: END,
        }]
    }

    fn finding(probe: Probe, second: i64) -> Vec<Finding> {
        vec![Finding {
            probe,
            begun: second * 1_000,
            ended: second * 1_000,
            error: String::new(),
        }]
    }

    /// Returns the probes whose wrong result at a second is excused.
    fn excused(second: i64, steps: &[Step]) -> Vec<Probe> {
        let is_excused = |probe: &Probe| {
            let report = Report {
                wrong: finding(*probe, second),
                ..Report::default()
            };
            report.check_findings(steps).is_ok()
        };
        Probe::ALL.into_iter().filter(is_excused).collect()
    }

    #[test]
    fn no_move_and_no_failover_excuses_a_wrong_result() {
        for kind in [Kind::MoveRedis, Kind::MoveRedlock, Kind::FailOver] {
            assert_eq!(excused(BEGIN, &during(kind, &[])), []);
        }
    }

    #[test]
    fn a_restart_excuses_only_the_data_of_its_server_and_only_during_its_step() {
        let restart = |data| during(Kind::RestartRedis, data);
        assert_eq!(excused(BEGIN, &restart(&[])), []);
        let of_locks = restart(&[Data::Locks]);
        assert_eq!(excused(END, &of_locks), [Probe::Lock, Probe::Sequence]);
        assert_eq!(excused(END + 1, &of_locks), []);
        assert_eq!(excused(BEGIN - 1, &of_locks), []);
        assert_eq!(
            excused(BEGIN, &restart(&[Data::Default])),
            [Probe::Limiter, Probe::Session, Probe::Push]
        );
    }

    #[test]
    fn a_killed_pod_excuses_pushes_and_failed_requests() {
        let killed = during(Kind::KillLeader, &[]);
        assert_eq!(excused(BEGIN, &killed), [Probe::Push]);
        let failed = Report {
            failures: finding(Probe::Lock, BEGIN),
            ..Report::default()
        };
        assert_eq!(failed.check_findings(&killed), Ok(()));
        assert!(
            failed
                .check_findings(&during(Kind::MoveRedis, &[]))
                .is_err()
        );
    }

    #[test]
    fn a_probe_that_is_missing_or_has_stopped_is_found() {
        let user = |probe| User {
            probe,
            rounds: 1,
            verified_at: END * 1_000,
        };
        let mut report = Report {
            users: Probe::ALL.map(user).into(),
            ..Report::default()
        };
        assert_eq!(report.check_progress(END, END + RECENT), Ok(()));
        assert!(report.check_progress(END + 1, END + 1).is_err());
        assert!(report.check_progress(BEGIN, END + RECENT + 1).is_err());
        report.users.pop();
        assert!(report.check_progress(END, END).is_err());
    }
}
