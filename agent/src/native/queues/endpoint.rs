//! Computes the answer to `/queues`, which any agent serves.
//!
//! Autoscalers poll it, and remove all workers if it shows no backlog. So the answer is an error if a 0 may be wrong.
//! The requests for a name share one count for a few seconds, so that they cannot overload Redis.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::reports::queue_report::{Keyspace, QueueCounts, QueueReport};
use http::StatusCode;
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::CountError;
use super::backlog::{self, Queue, split_name};
use super::count_limit::Coverage;
use super::store::{JOBS_ARE_MOVING, Purpose, QueueStore, SEARCHED};
use crate::bullmq::queue_state::EventSummaries;
use crate::config::files::LoadedConfig;
use crate::limits;
use crate::redis::role_connections::RoleConnections;

const CACHE_TTL: Duration = Duration::from_secs(5);

/// Counts of the queues that a request asks for.
#[derive(Debug)]
pub(crate) struct Counts {
    coverage: Coverage,
    is_moving: bool,
    queues: Vec<QueueCounts>,
    /// Names of all the app's queues, for the error message if the request names an unknown queue.
    known: Option<BTreeSet<String>>,
    keyspace: Option<Keyspace>,
}

/// What one count has read from Redis.
#[derive(Debug)]
struct Snapshot {
    coverage: Coverage,
    is_moving: bool,
    queues: Vec<Queue>,
}

/// One count with the time of its end. All requests share it, also an error.
type SharedCount = OnceCell<(Instant, Result<Arc<Snapshot>, CountError>)>;

/// What this agent remembers of its last counts.
#[derive(Debug, Default)]
pub(crate) struct QueueCache {
    /// By the name of the queue. `None` stands for all queues.
    counts: Mutex<BTreeMap<Option<String>, Arc<SharedCount>>>,
    /// Summaries of the queues' events. The leader's periodic counts use the same ones.
    pub(super) event_summaries: Arc<EventSummaries>,
}

impl QueueCache {
    /// Counts the jobs of the queues with these names, or of all, unless that was done a moment ago.
    pub(crate) async fn count(
        &self,
        connections: &RoleConnections,
        loaded: Option<Arc<LoadedConfig>>,
        names: &[String],
        now: Timestamp,
    ) -> Result<Counts, CountError> {
        let loaded = loaded.ok_or(CountError::NotWatched)?;
        let framework = loaded.file.app.framework;
        let mut counts = Counts {
            coverage: Coverage::All,
            is_moving: false,
            queues: Vec::new(),
            known: None,
            keyspace: loaded.file.queues.as_ref().map(|config| Keyspace {
                role: config.role.clone(),
                prefix: config.prefix.clone(),
            }),
        };
        let mut wanted = Vec::new();
        for name in names {
            if !wanted.contains(&Some(name.as_str())) {
                wanted.push(Some(name.as_str()));
            }
        }
        if wanted.is_empty() {
            wanted.push(None);
        }
        for name in wanted {
            let snapshot = self.snapshot(connections, &loaded, name).await?;
            // One unknown name fails the request.
            if name.is_some() && snapshot.queues.is_empty() {
                counts.known = Some(known_names(connections, &loaded).await?);
                break;
            }
            counts.coverage = snapshot.coverage;
            counts.is_moving |= snapshot.is_moving;
            let queues = backlog::evaluate(&snapshot.queues, framework, now);
            counts.queues.extend(queues);
        }
        Ok(counts)
    }

    async fn snapshot(
        &self,
        connections: &RoleConnections,
        loaded: &LoadedConfig,
        name: Option<&str>,
    ) -> Result<Arc<Snapshot>, CountError> {
        let shared = {
            let mut cache = self.counts.lock();
            cache.retain(|name, count| match count.get() {
                // Do not cache that a name is unknown. The queue may appear at any time, and a client could fill the
                // cache with any number of unknown names.
                Some((_, Ok(snapshot))) if name.is_some() && snapshot.queues.is_empty() => false,
                Some((counted_at, _)) => counted_at.elapsed() < CACHE_TTL,
                None => Arc::strong_count(count) > 1,
            });
            Arc::clone(cache.entry(name.map(str::to_owned)).or_default())
        };
        let counted = shared.get_or_init(|| async {
            let snapshot = read(connections, loaded, name, &self.event_summaries).await;
            (Instant::now(), snapshot.map(Arc::new))
        });
        counted.await.1.clone()
    }
}

/// Returns the answer to `/queues`: the queues with these names, or all.
///
/// # Errors
/// Returns a status and a message if the backlog is unknown. A false 0 would make an autoscaler remove all workers.
pub(crate) fn report(
    counts: Result<Counts, CountError>,
    names: &[String],
    by_tenant: bool,
) -> Result<QueueReport, (StatusCode, String)> {
    let unavailable = |message| (StatusCode::SERVICE_UNAVAILABLE, message);
    let counts = counts.map_err(|error| unavailable(error.to_string()))?;
    let queues = counts.queues;

    let is_counted = |name: &String| queues.iter().any(|queue| queue.name == *name);
    if let Some(unknown) = names.iter().find(|name| !is_counted(name)) {
        let known = Vec::from_iter(counts.known.unwrap_or_default()).join(", ");
        return Err((
            StatusCode::NOT_FOUND,
            format!("there is no queue {unknown:?}; the known ones are: {known}"),
        ));
    }

    let searched = counts.keyspace.filter(|_| queues.is_empty());
    let report = QueueReport::new(queues, by_tenant);
    let problem = if counts.is_moving {
        Some(JOBS_ARE_MOVING.to_owned())
    } else if counts.coverage == Coverage::All {
        None
    } else {
        Some(CountError::TooMany(limits::counted_queues()).to_string())
    };
    let may_lack_jobs = counts.is_moving || counts.coverage == Coverage::Part;
    match problem {
        Some(problem) if may_lack_jobs && report.backlog == 0 => Err(unavailable(problem)),
        problem => Ok(QueueReport {
            problem,
            searched,
            ..report
        }),
    }
}

async fn read(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    name: Option<&str>,
    summaries: &EventSummaries,
) -> Result<Snapshot, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let (queues, coverage) = match name {
        Some(name) => (store.count_named(name, summaries).await?, Coverage::All),
        None => store.count(Purpose::Request, summaries).await?,
    };
    Ok(Snapshot {
        coverage,
        is_moving: store.is_moving,
        queues,
    })
}

async fn known_names(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
) -> Result<BTreeSet<String>, CountError> {
    let mut store = QueueStore::open(connections, loaded).await?;
    let mut entries = store.entries().await?;
    entries.remove(SEARCHED);
    let names = entries.keys();
    Ok(names
        .map(|queue| split_name(queue, store.framework).1)
        .collect())
}
