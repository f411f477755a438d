//! Notifies people of failures. The leader does this, because the operator cannot read Secrets and may be down.
//!
//! * [`alerts`] decides which alerts a receiver gets.
//! * `text` writes the message, `formats` speaks to each service, and `post` sends the request.
//! * `delivery` decides when a receiver is due, and keeps its state in the ledger.
//!
//! A message is sent before its state is saved. So it arrives at least once, and no run waits for it.

mod delivery;
mod formats;
mod mentions;
mod post;
mod text;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::alerts;
use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::Run;
use cabloy_engine::startup::RuntimeEnvironment;
use cabloy_model::enums::ReceiverType;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, ReceiverStatus};
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use tokio::time::timeout;
use tracing::{Instrument as _, debug, debug_span, trace};

use self::delivery::{Delivery, Dispatch};
use super::overview::Overview;
use crate::circuit_breaker::OptionalTask;
use crate::election::Term;
use crate::election::ledger::Ledger;
use crate::log::OrLog as _;
use crate::pod::duty::{Duty, Next, Report, Round};
use cabloy_engine::alerts::Problems;
use cabloy_engine::startup::StartupRuns;

/// Interval between two reads of the startup tasks that are not done.
const STARTUP_INTERVAL: SignedDuration = SignedDuration::from_secs(15);

/// Timeout of an operation of the ledger.
const LEDGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Duty that sends messages.
pub(crate) struct Notifier {
    /// Folder with the files of the receivers.
    dir: PathBuf,
    overview: Arc<Overview>,
    /// These outlive terms. Otherwise each term would repeat its messages while Redis is too full for their state.
    deliveries: BTreeMap<String, Delivery>,
}

impl Notifier {
    pub(crate) fn new(dir: PathBuf, overview: Arc<Overview>) -> Self {
        Self {
            dir,
            overview,
            deliveries: BTreeMap::new(),
        }
    }
}

impl Duty for Notifier {
    const TASK: OptionalTask = OptionalTask::Notifications;
    const INTERVAL: Duration = Duration::from_secs(5);
    /// If a failed startup task keeps all pods unready, one of these must send the alert.
    const NEEDS_READY_POD: bool = false;
    type Output = Vec<ReceiverStatus>;
    type TermState = (Option<Problems>, StartupCache);

    async fn round(
        &mut self,
        state: &mut Self::TermState,
        round: Round<'_>,
    ) -> Report<Self::Output> {
        let file = &round.loaded.file;
        let term = round.term;
        let ledger = &round.elector.ledger();
        let (problems, startups) = state;
        let deliveries = &mut self.deliveries;
        let Overview { pod, runs, .. } = &*self.overview;
        let is_gate_open = *pod.gate.borrow();
        let is_outage = file.has_no_ready_pod && runs.has_failed_startup();
        if !is_gate_open && !is_outage {
            trace!("notifications wait for a ready pod");
            return Next::Within(Self::INTERVAL / 10).into();
        }

        let receivers: Vec<_> = file
            .notifications
            .iter()
            .flat_map(|all| &all.receivers)
            .collect();
        deliveries.retain(|name, _| receivers.iter().any(|receiver| receiver.name == *name));
        for receiver in receivers {
            let delivery = deliveries.entry(receiver.name.clone());
            delivery
                .or_insert_with(|| Delivery::new(receiver))
                .update(receiver, term);
        }
        delete_removed_receivers(ledger, term, deliveries).await;

        let Some(notifications) = &file.notifications else {
            return Report::default();
        };
        startups.read(ledger, term).await;
        // Before the engine has started its schedules, each of them would seem to have recovered.
        if is_gate_open && !runs.is_running_schedules() {
            trace!("notifications wait until the schedules have started");
            return Next::Within(Self::INTERVAL / 10).into();
        }

        let now = term.time();
        let status = self.overview.status();
        for run in startups.runs.values_mut() {
            run.watch(&mut runs.heartbeats.lock(), now);
        }
        // The first round of a term continues with the problems that the last leader has saved.
        let problems = problems.get_or_insert_with(|| {
            let mut problems = Problems::since(now);
            problems.seen = deliveries
                .values()
                .find_map(Delivery::seen_problems)
                .unwrap_or_default();
            problems
        });
        // A message has the causes first, as all views have.
        let mut subjects = problems.subjects(file, &status, now);
        subjects.extend(alerts::of_startups(file, &startups.runs, now));
        subjects.extend(alerts::of_schedules(file, &status, now));

        let overview = &self.overview;
        let dispatch = Dispatch {
            cluster: &file.cluster,
            // `cabloy` reaches only apps on Kubernetes.
            has_commands: matches!(pod.identity.environment, RuntimeEnvironment::Pod(_)),
            runs_schedules: is_gate_open,
            is_redis_full: &|| is_redis_full(&overview.status()),
            notifications,
            dir: &self.dir,
            sent: &pod.metrics.notifications,
            subjects: &subjects,
            problems,
            now,
        };
        deliver(&dispatch, ledger, term, deliveries).await;

        let receivers: Vec<_> = deliveries.values().map(Delivery::status).collect();
        Report {
            problems: deliveries.values().filter_map(Delivery::problem).collect(),
            output: receivers,
            ..Report::default()
        }
    }
}

/// Returns whether no majority of the masters has free memory.
fn is_redis_full(status: &AgentStatus) -> bool {
    status.election.as_ref().is_some_and(|election| {
        let full = election
            .masters
            .iter()
            .filter_map(|master| master.problem.as_ref())
            .filter(|problem| problem.reason == ProblemKind::OutOfMemory)
            .count();
        full > 0 && 2 * full >= election.masters.len()
    })
}

/// Sends to all receivers at the same time, so that a slow one delays no other.
async fn deliver(
    dispatch: &Dispatch<'_>,
    ledger: &Ledger,
    term: &Term,
    deliveries: &mut BTreeMap<String, Delivery>,
) {
    let failing_receiver = deliveries
        .values()
        .find_map(|delivery| delivery.name_if_failing_long(dispatch.now));
    let failing_receiver = failing_receiver.as_deref();
    let sends = deliveries.iter_mut().map(|(name, delivery)| {
        let send = async move {
            if delivery.kind() != ReceiverType::Heartbeat {
                delivery.notify(dispatch, ledger, term).await;
            } else if dispatch.runs_schedules {
                delivery
                    .send_heartbeat(dispatch, failing_receiver, ledger, term)
                    .await;
            }
        };
        send.instrument(debug_span!("receiver", receiver = name))
    });
    join_all(sends).await;
}

/// Deletes the records of receivers that the file no longer has.
async fn delete_removed_receivers(
    ledger: &Ledger,
    term: &Term,
    deliveries: &BTreeMap<String, Delivery>,
) {
    let is_removed = |id: &&String| match RecordId::parse(id) {
        Some(RecordId::Receiver(name)) => !deliveries.contains_key(name),
        _ => false,
    };
    let removed: Vec<_> =
        term.with_records(|records, _, _| records.keys().filter(is_removed).cloned().collect());
    if !removed.is_empty() {
        debug!(?removed, "deleting the records of removed receivers");
        // After a failure, the next round tries again.
        let delete = ledger.delete(term, removed);
        await_ledger("delete the records of removed receivers", delete).await;
    }
}

/// Waits for an operation of the ledger. Logs its error or timeout, and then returns `None`.
async fn await_ledger<T, E: Display>(
    operation: &'static str,
    request: impl Future<Output = Result<T, E>>,
) -> Option<T> {
    let result = timeout(LEDGER_TIMEOUT, request).await.or_log(operation)?;
    result.or_log(operation)
}

/// Runs of the startup tasks of all revisions. The leader is often of another revision than a task that fails.
#[derive(Default)]
pub(crate) struct StartupCache {
    runs: StartupRuns,
    read_at: Option<Timestamp>,
}

impl StartupCache {
    /// Refreshes the runs, at most once in [`STARTUP_INTERVAL`]. After a failed read, the next round tries again.
    async fn read(&mut self, ledger: &Ledger, term: &Term) {
        let now = term.time();
        if self
            .read_at
            .is_some_and(|at| now.duration_since(at).abs() < STARTUP_INTERVAL)
        {
            return;
        }

        let runs = &mut self.runs;
        term.with_records(|records, _, _| {
            runs.retain(|id, _| records.contains_key(id));
            for (id, record) in records
                .iter()
                .filter(|(id, _)| matches!(RecordId::parse(id), Some(RecordId::Startup(..))))
            {
                runs.entry(id.clone())
                    .or_insert_with(|| Run::from_record(record));
            }
        });

        // An agent records a result without leading, so the records of the term may lack it.
        let unfinished: Vec<_> = runs
            .values()
            .filter(|run| run.outcome().is_none_or(|outcome| !outcome.is_final()))
            .map(|run| run.id.clone())
            .collect();
        if !unfinished.is_empty() {
            let read = ledger.read_confirmed(unfinished);
            let Some(records) = await_ledger("read the startup tasks for alerts", read).await
            else {
                return;
            };
            for record in records {
                let mut run = Run::from_record(&record);
                run.ledger_read(now);
                runs.insert(record.id, run);
            }
        }
        self.read_at = Some(now);
    }
}
