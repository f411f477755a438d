//! Computes the answer to `/queues`, which any agent serves.
//!
//! Autoscalers poll it, and remove all workers if it shows no backlog. So the answer is an error if a 0 may be wrong.
//! All requests share one count for a few seconds, so that they cannot overload Redis.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::queue_report::{Keyspace, QueueCounts, QueueReport};
use http::StatusCode;
use jiff::Timestamp;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::CountError;
use super::backlog::{self, Queue, split_name};
use super::store::{EventsOf, JOBS_ARE_MOVING, QueueStore};
use crate::config::files::LoadedConfig;
use crate::redis::role_connections::RoleConnections;

const CACHE_TTL: Duration = Duration::from_secs(5);

/// Counts of all queues at one time.
#[derive(Debug)]
pub(crate) struct AllCounts {
    /// Whether the app has more queues than are counted.
    is_truncated: bool,
    queues: Vec<QueueCounts>,
    /// Reason why there may be more jobs.
    problem: Option<String>,
    keyspace: Option<Keyspace>,
}

/// What requests have read from Redis since the last count of all listed queues.
#[derive(Debug)]
struct Snapshot {
    is_truncated: bool,
    problem: Option<String>,
    listed: Vec<Queue>,
    /// Queues that the leader's search has not reached, by the name in a request.
    unlisted: BTreeMap<String, Vec<Queue>>,
}

/// Result of one count. All requests share it, also an error.
type CountResult = Result<Snapshot, CountError>;

/// Last counts of this agent.
#[derive(Debug, Default)]
pub(crate) struct QueueCache(Mutex<Option<(Instant, CountResult)>>);

impl QueueCache {
    /// Counts the jobs of the listed queues and of those with these names, unless that was done a moment ago.
    pub(crate) async fn count(
        &self,
        connections: &RoleConnections,
        loaded: Option<Arc<LoadedConfig>>,
        names: &[String],
        now: Timestamp,
    ) -> Result<AllCounts, CountError> {
        let mut cache = self.0.lock().await;
        let loaded = loaded.ok_or(CountError::NotWatched)?;
        let entry = match cache.take() {
            Some((counted_at, counts)) if counted_at.elapsed() < CACHE_TTL => (counted_at, counts),
            _ => {
                let counts = count_listed(connections, &loaded).await;
                (Instant::now(), counts)
            }
        };
        let snapshot = match &mut cache.insert(entry).1 {
            Ok(snapshot) => snapshot,
            Err(error) => return Err(error.clone()),
        };
        snapshot.look_up(connections, &loaded, names).await?;

        let mut queues = snapshot.listed.clone();
        for (name, unlisted) in &snapshot.unlisted {
            if names.contains(name) {
                queues.extend_from_slice(unlisted);
            }
        }
        Ok(AllCounts {
            is_truncated: snapshot.is_truncated,
            queues: backlog::evaluate(&queues, loaded.file.app.framework, now),
            problem: snapshot.problem.clone(),
            keyspace: loaded.file.queues.as_ref().map(|config| Keyspace {
                role: config.role.clone(),
                prefix: config.prefix.clone(),
            }),
        })
    }
}

impl Snapshot {
    /// Adds the unlisted queues with these names. A listed name may have some too, in other tenants.
    async fn look_up(
        &mut self,
        connections: &RoleConnections,
        loaded: &LoadedConfig,
        names: &[String],
    ) -> Result<(), CountError> {
        let framework = loaded.file.app.framework;
        for name in names {
            if self.unlisted.contains_key(name) {
                continue;
            }
            let mut store = QueueStore::open(connections, loaded).await?;
            let found = store.count_unlisted(name, &self.listed).await?;
            let has_name = |queue: &Queue| split_name(&queue.name, framework).1 == *name;
            // One unknown name fails the request. It is not cached, because a client can send any number of them.
            if found.is_empty() && !self.listed.iter().any(has_name) {
                break;
            }
            self.unlisted.insert(name.clone(), found);
        }
        Ok(())
    }
}

/// Returns the answer to `/queues`: the queues with these names, or all.
///
/// # Errors
/// Returns a status and a message if the backlog is unknown. A false 0 would make an autoscaler remove all workers.
pub(crate) fn report(
    counts: Result<AllCounts, CountError>,
    names: &[String],
    by_tenant: bool,
) -> Result<QueueReport, (StatusCode, String)> {
    let unavailable = |message| (StatusCode::SERVICE_UNAVAILABLE, message);
    let counts = counts.map_err(|error| unavailable(error.to_string()))?;
    let queues = &counts.queues;

    let is_known = |name: &String| queues.iter().any(|queue| queue.name == *name);
    if let Some(unknown) = names.iter().find(|name| !is_known(name)) {
        // The queue may exist beyond the limit.
        if counts.is_truncated {
            return Err(unavailable(CountError::TooMany.to_string()));
        }
        let known: BTreeSet<_> = queues.iter().map(|queue| queue.name.as_str()).collect();
        let known = Vec::from_iter(known).join(", ");
        return Err((
            StatusCode::NOT_FOUND,
            format!("there is no queue {unknown:?}; the known ones are: {known}"),
        ));
    }

    let wanted = queues
        .iter()
        .filter(|queue| names.is_empty() || names.contains(&queue.name));
    let report = QueueReport::new(wanted.cloned(), by_tenant);
    match counts.problem.clone() {
        Some(problem) if report.backlog == 0 => Err(unavailable(problem)),
        problem => Ok(QueueReport {
            problem,
            searched: counts.keyspace.filter(|_| queues.is_empty()),
            ..report
        }),
    }
}

async fn count_listed(connections: &RoleConnections, loaded: &LoadedConfig) -> CountResult {
    let mut store = QueueStore::open(connections, loaded).await?;
    let (listed, is_truncated) = store.count(EventsOf::AllQueues).await?;

    let problem = if store.is_moving {
        Some(JOBS_ARE_MOVING.to_owned())
    } else if is_truncated {
        Some(CountError::TooMany.to_string())
    } else {
        None
    };
    Ok(Snapshot {
        is_truncated,
        problem,
        listed,
        unlisted: BTreeMap::new(),
    })
}
