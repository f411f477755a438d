//! Work of the leader: finds the queues, notes what it sees over time, and removes old jobs.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::agent_status::Problem;
use cabloy_crds::enums::Framework;
use cabloy_crds::problem::ProblemKind;
use cabloy_crds::queue_report::{QueueCounts, QueueReport};
use tokio_util::sync::CancellationToken;

use super::backlog::{self, Queue};
use super::{CountError, MAX_QUEUES, SEARCHED, Store};
use crate::bullmq::scan::Scan;
use crate::bullmq::trim::trim;
use crate::config::files::LoadedConfig;
use crate::leader::leader_task::run_while_leading;
use crate::redis::Server;
use crate::state::AgentState;

/// Interval between two rounds.
const INTERVAL: Duration = Duration::from_secs(10);

/// Interval between two rounds while the queues are not known.
const FIRST_INTERVAL: Duration = Duration::from_secs(1);

/// Number of steps of the search in one round. Each reads 1,000 keys, and takes Redis about a millisecond.
const SEARCH_STEPS: usize = 20;

/// Maximum number of warnings about stuck queues.
const MAX_WARNINGS: usize = 20;

/// Watches the queues while this agent leads, until `stop`.
pub async fn watch_queues(shared: Arc<AgentState>, stop: CancellationToken) {
    let over = || shared.show_queues(None, Vec::new());
    run_while_leading(Arc::clone(&shared), stop, |_, _| watch(&shared), over).await;
}

async fn watch(shared: &AgentState) {
    let (mut search, mut has_failed, mut config) =
        (Search::default(), false, shared.config.clone());
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        // A pod with a shut gate leads only for a moment.
        let result = match loaded.filter(|_| shared.is_ready()) {
            Some(loaded) => round(shared, &loaded, &mut search).await,
            None => Err(CountError::NotSearched),
        };
        let pause = match result {
            Err(CountError::NotSearched) => FIRST_INTERVAL,
            _ => INTERVAL,
        };
        match result {
            Ok((queues, problems)) => shared.show_queues(Some(queues), problems),
            Err(CountError::NotWatched | CountError::NotSearched) => {
                shared.show_queues(None, Vec::new());
            }
            // One error may be a failover, or an edit of the role.
            Err(error) => {
                let problem = std::mem::replace(&mut has_failed, true)
                    .then(|| unknown(shared, "counted", &error));
                shared.show_queues(None, Vec::from_iter(problem));
                wait(&mut config, INTERVAL).await;
                continue;
            }
        }
        has_failed = false;
        wait(&mut config, pause).await;
    }
}

/// Waits for `pause`, or until the files change.
async fn wait(
    config: &mut tokio::sync::watch::Receiver<crate::config::reload::ConfigState>,
    pause: Duration,
) {
    tokio::select! {
        Ok(()) = config.changed() => {}
        () = tokio::time::sleep(pause) => {}
    }
}

fn unknown(shared: &AgentState, verb: &str, error: &CountError) -> Problem {
    use cabloy_redlock::ErrorKind::{NoPermission, Protocol};
    let is_refused = matches!(error, CountError::Redis(_, error) if [NoPermission, Protocol].contains(&error.kind));
    let is_optional = shared
        .loaded()
        .and_then(|loaded| Some(loaded.file.queues.as_ref()?.optional))
        == Some(true);
    let fix = match error {
        CountError::Redis(_, it) if it.kind == NoPermission => {
            ": allow it for the Redis user, or write queues: {watch: false}"
        }
        _ => "",
    };
    Problem {
        reason: if is_refused && is_optional {
            ProblemKind::QueuesNotCounted
        } else {
            ProblemKind::QueuesUnknown
        },
        message: format!("the jobs cannot be {verb}: {error}{fix}"),
        path: Some("queues".to_owned()),
    }
}

/// Returns the counts of all queues, summed over their tenants, and their problems.
async fn round(
    shared: &AgentState,
    loaded: &LoadedConfig,
    search: &mut Search,
) -> Result<(Vec<QueueCounts>, Vec<Problem>), CountError> {
    let mut store = Store::open(shared, loaded).await?;
    let place = (
        loaded.servers.get(&store.queues.role).map(Server::address),
        store.queues.prefix.clone(),
    );
    if search.place != place {
        *search = Search {
            place,
            ..Search::default()
        };
    }
    // A full server takes no new names, but the known queues can still be counted.
    let searched = search.advance(&mut store).await;
    let (mut queues, _) = store
        .count()
        .await
        .map_err(|error| searched.clone().err().unwrap_or(error))?;
    let (framework, now) = (loaded.file.app.framework, shared.time());
    let locked = locked(shared, loaded, &queues).await;
    let mut changes = redis::pipe();
    for queue in &mut queues {
        let note = queue.next_note(locked.contains(&queue.name), now);
        if note != queue.note {
            changes
                .hset(
                    store.key(),
                    &queue.name,
                    serde_json::json!(note).to_string(),
                )
                .ignore();
            queue.note = note;
        }
    }
    let noted = if changes.is_empty() {
        Ok(())
    } else {
        changes.query_async::<()>(&mut store.connection).await
    };
    let report = QueueReport::new(backlog::judge(&queues, framework, now), false);
    let stuck = report
        .queues
        .iter()
        .filter_map(|it| backlog::warning(it, framework));
    let mut problems: Vec<_> = stuck.take(MAX_WARNINGS).collect();
    problems.sort();
    problems.extend(
        searched
            .and(noted.map_err(|it| store.error(it)))
            .err()
            .map(|it| unknown(shared, "watched", &it)),
    );
    problems.extend(
        remove_old_jobs(loaded, &mut store, &queues)
            .await
            .err()
            .map(|it| unknown(shared, "removed", &it)),
    );
    Ok((report.queues, problems))
}

/// Search through all keys of a server, over several rounds.
#[derive(Debug, Default)]
struct Search {
    /// Address of the server, and prefix of the keys.
    place: (Option<String>, String),
    scan: Scan,
    /// Queues that the present pass has found.
    found: BTreeSet<String>,
}

impl Search {
    /// Continues the search, and brings the hash up to date.
    async fn advance(&mut self, store: &mut Store<'_>) -> Result<(), CountError> {
        let root = format!("{}:", store.queues.prefix);
        let escaped: String = root
            .chars()
            .flat_map(|it| {
                "*?[]\\"
                    .contains(it)
                    .then_some('\\')
                    .into_iter()
                    .chain([it])
            })
            .collect();
        // Each added job raises `id`. `BullMQ` 2 writes `meta` only for a `Queue` object.
        let (pattern, mut is_over) = (format!("{escaped}*:[im][de]*"), false);
        for _ in 0..SEARCH_STEPS {
            let keys;
            (keys, is_over) = self
                .scan
                .next(&mut store.connection, &pattern)
                .await
                .map_err(|it| store.error(it))?;
            let names = keys.iter().filter_map(|key| {
                let rest = key.strip_prefix(&root)?;
                rest.strip_suffix(":id")
                    .or(rest.strip_suffix(":meta"))
                    .filter(|it| !it.contains(':'))
            });
            // One more than can be counted shows that some are left out.
            let free = (MAX_QUEUES + 1).saturating_sub(self.found.len());
            self.found.extend(names.take(free).map(str::to_owned));
            if is_over {
                break;
            }
        }
        let found = if is_over {
            std::mem::take(&mut self.found)
        } else {
            self.found.clone()
        };
        let (known, mut changes) = (store.notes().await?, redis::pipe());
        for name in found.iter().filter(|it| !known.contains_key(*it)) {
            changes.hset(store.key(), name, "{}").ignore();
        }
        if is_over {
            for name in known
                .keys()
                .filter(|it| *it != SEARCHED && !found.contains(*it))
            {
                changes.hdel(store.key(), name).ignore();
            }
            if !known.contains_key(SEARCHED) {
                changes.hset(store.key(), SEARCHED, "").ignore();
            }
        }
        if changes.is_empty() {
            return Ok(());
        }
        changes
            .query_async(&mut store.connection)
            .await
            .map_err(|it| store.error(it))
    }
}

/// Returns the queues that the app has locked for one job. `CabloyJS` does that unless a queue has `concurrency`.
///
/// If no master tells, the queues count in full. So an autoscaler starts too many workers, not too few.
async fn locked(shared: &AgentState, loaded: &LoadedConfig, queues: &[Queue]) -> BTreeSet<String> {
    let app = &loaded.file.app;
    let busy = queues
        .iter()
        .filter(|it| it.counted.counts.active > 0 && app.framework != Framework::Generic);
    let names: Vec<_> = busy.map(|it| &it.name).collect();
    let keys: Vec<_> = names
        .iter()
        .map(|it| format!("redlock_{}:~:queue:{it}", app.name))
        .collect();
    let masters = loaded
        .masters
        .sets
        .values()
        .next_back()
        .filter(|_| !keys.is_empty());
    for master in masters.into_iter().flatten() {
        // The Redlock library of Vona selects database 0 in its scripts.
        let db = if app.framework == Framework::Vona {
            0
        } else {
            master.db
        };
        let Ok(mut connection) = shared
            .roles
            .connection(
                "locks of queues",
                &Server {
                    db,
                    ..master.clone()
                },
            )
            .await
        else {
            continue;
        };
        let mut exists = redis::pipe();
        for key in &keys {
            exists.exists(key);
        }
        if let Ok(locks) = exists.query_async::<Vec<bool>>(&mut connection).await {
            return names
                .into_iter()
                .zip(locks)
                .filter(|(_, is)| *is)
                .map(|(name, _)| name.clone())
                .collect();
        }
    }
    BTreeSet::new()
}

/// Removes finished jobs beyond `queues.history`. Queues of native schedules follow their own limit, if there is one.
async fn remove_old_jobs(
    loaded: &LoadedConfig,
    store: &mut Store<'_>,
    queues: &[Queue],
) -> Result<(), CountError> {
    let Some(history) = store.queues.history else {
        return Ok(());
    };
    let guard = loaded.file.guard.as_ref().filter(|it| it.history.is_some());
    for queue in queues
        .iter()
        .filter(|it| guard.is_none_or(|guard| !it.name.ends_with(&guard.queue)))
    {
        let (root, counts) = (
            format!("{}:{}:", store.queues.prefix, queue.name),
            &queue.counted.counts,
        );
        for (state, jobs, keep) in [
            ("completed", counts.completed, history.completed),
            ("failed", counts.failed, history.failed),
        ] {
            if let Some(keep) = keep.filter(|it| jobs > u64::from(*it)) {
                trim(&mut store.connection, &root, state, keep)
                    .await
                    .map_err(|it| store.error(it))?;
            }
        }
    }
    Ok(())
}
