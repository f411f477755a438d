//! Tells people of failures. The leader does this, because the operator cannot read Secrets and may be away.
//!
//! * `subjects` finds what is wrong now, and `deduplication` compares that with what a receiver has heard. Both do no I/O.
//! * `text` writes the message, `formats` speaks to each service, and `post` sends the request.
//! * `delivery` decides when a receiver is due, and keeps its state in the ledger.
//!
//! A message is sent before its state is saved. So it arrives at least once, and no run waits for it.

mod deduplication;
mod delivery;
mod formats;
mod post;
mod subjects;
mod text;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::enums::ReceiverType;
use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::Run;
use cabloy_engine::startup::RuntimeEnvironment;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::delivery::{Delivery, Round};
use self::subjects::{Problems, StartupRuns};
use crate::election::Term;
use crate::election::ledger::Ledger;
use crate::leader::leader_task::run_while_leading;
use crate::state::AgentState;

/// Interval between two searches for news.
const INTERVAL: Duration = Duration::from_secs(5);

/// Interval between two reads of the startup tasks that are not done.
const STARTUP_INTERVAL: SignedDuration = SignedDuration::from_secs(15);

/// Timeout of an operation of the ledger.
const LEDGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Sends messages while this agent leads, until `stop`. `dir` has the files of the receivers.
pub async fn notify(shared: Arc<AgentState>, dir: PathBuf, stop: CancellationToken) {
    // It outlives terms. Otherwise each term would repeat its messages while Redis is too full for their state.
    let deliveries = Mutex::new(BTreeMap::new());
    let work = |elector: crate::election::Elector, term| {
        let (shared, dir, deliveries) = (&shared, &dir, &deliveries);
        async move {
            lead(
                shared,
                dir,
                &elector.ledger(),
                &term,
                &mut *deliveries.lock().await,
            )
            .await;
        }
    };
    let over = || shared.show_receivers(Vec::new());
    run_while_leading(Arc::clone(&shared), stop, work, over).await;
}

async fn lead(
    shared: &AgentState,
    dir: &Path,
    ledger: &Ledger,
    term: &Term,
    deliveries: &mut BTreeMap<String, Delivery>,
) {
    let (mut problems, mut startups) = (Problems::since(term.time()), Startups::default());
    loop {
        // A pod with a shut gate leads only for a moment, and knows no schedule.
        let is_due = shared.is_running_schedules();
        if let Some(loaded) = shared.loaded().filter(|_| is_due) {
            let notifications = loaded.file.notifications.as_ref();
            let receivers = notifications.map_or(&[][..], |it| &it.receivers);
            deliveries.retain(|name, _| receivers.iter().any(|it| it.name == *name));
            for receiver in receivers {
                let delivery = deliveries.entry(receiver.name.clone());
                delivery
                    .or_insert_with(|| Delivery::new(receiver))
                    .update(receiver, term);
            }
            delete_others(ledger, term, deliveries).await;
            if let Some(notifications) = notifications {
                shared.show_receivers(deliveries.values().map(Delivery::status).collect());
                startups.read(ledger, term).await;
                let now = term.time();
                let mut subjects = subjects::of_schedules(&loaded.file, &shared.judged_schedules());
                subjects.extend(subjects::of_startups(&loaded.file, &startups.runs, now));
                subjects.extend(problems.subjects(&loaded.file, &shared.status(), now));
                let round = Round {
                    cluster: &loaded.file.cluster,
                    has_commands: matches!(shared.identity.environment, RuntimeEnvironment::Pod(_)),
                    notifications,
                    dir,
                    metrics: &shared.metrics,
                    subjects: &subjects,
                    watched_since: problems.watched_since(),
                    now,
                };
                deliver(&round, ledger, term, deliveries).await;
            }
            shared.show_receivers(deliveries.values().map(Delivery::status).collect());
        }
        let pause = if is_due { INTERVAL } else { INTERVAL / 10 };
        tokio::time::sleep(pause).await;
    }
}

/// Sends to all receivers at the same time, so that a slow one delays no other.
async fn deliver(
    round: &Round<'_>,
    ledger: &Ledger,
    term: &Term,
    deliveries: &mut BTreeMap<String, Delivery>,
) {
    let silent = deliveries
        .values()
        .find_map(|it| it.long_failure(round.now));
    let sends = deliveries.values_mut().map(async |it| match it.kind() {
        ReceiverType::Heartbeat => it.beat(round, silent.as_deref(), ledger, term).await,
        _ => it.tell(round, ledger, term).await,
    });
    join_all(sends).await;
}

/// Deletes the records of receivers that the file no longer has.
async fn delete_others(ledger: &Ledger, term: &Term, deliveries: &BTreeMap<String, Delivery>) {
    let is_other = |id: &&String| matches!(RecordId::parse(id), Some(RecordId::Receiver(name)) if !deliveries.contains_key(name));
    let others: Vec<_> =
        term.with_records(|records, _, _| records.keys().filter(is_other).cloned().collect());
    if !others.is_empty() {
        // After a failure, the next round tries again.
        _ = timeout(LEDGER_TIMEOUT, ledger.delete(term, others)).await;
    }
}

/// Runs of the startup tasks of all revisions. The leader is often of another revision than a task that fails.
#[derive(Default)]
struct Startups {
    runs: StartupRuns,
    read_at: Option<Timestamp>,
}

impl Startups {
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
        let open = runs
            .values()
            .filter(|it| it.outcome().is_none_or(|it| !it.is_final()));
        let open: Vec<_> = open.map(|it| it.id.clone()).collect();
        if !open.is_empty() {
            let Ok(Ok(records)) = timeout(LEDGER_TIMEOUT, ledger.read(open)).await else {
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
