//! Applies changed configuration files while the agent runs.
//!
//! An edit of a schedule or a new password should need no restart of the pod. So the agent watches its files, and also
//! reads them periodically. If they become invalid, the last valid configuration stays active.

mod pod_revision;
mod secret_changes;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::names::AGENT_FILE;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use jiff::Timestamp;
use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

use self::pod_revision::PodRevision;
use self::secret_changes::{SecretSignals, follow_secrets};
use crate::app::processes::Processes;
use crate::app::signing::SigningKeys;
use crate::config::files::{self, InvalidConfig, LoadedConfig, PartsCache};
use cabloy_engine::startup::RuntimeEnvironment;

/// Changes come in bursts. The files are read after this time without a change.
const DEBOUNCE: Duration = Duration::from_millis(20);

/// Interval for reading the files without a notification. Some file systems send none.
const REREAD_INTERVAL: Duration = Duration::from_secs(10);

/// The same interval while the files are invalid, or do not describe the pod's revision yet.
const REREAD_INTERVAL_INVALID: Duration = Duration::from_secs(1);

/// Paths of the files.
#[derive(Clone, Debug)]
pub struct ConfigPaths {
    /// Folder of the configuration files.
    pub dir: PathBuf,
    /// File with the keys that sign calls. `None`: calls are not signed.
    pub signing_key: Option<PathBuf>,
    /// Folder of the passwords that the app and the agent share. It may be missing.
    pub secrets: PathBuf,
    /// Folder with the Redis settings of the app. It may be missing.
    pub boot: Option<PathBuf>,
}

impl ConfigPaths {
    /// Returns the link that kubelet replaces whenever a password changes.
    fn secrets_link(&self) -> PathBuf {
        self.secrets.join("..data")
    }
}

/// State of the configuration.
#[derive(Clone, Debug, Default)]
pub struct ConfigState {
    /// Active configuration. `None` until the files are valid for the first time.
    pub loaded: Option<Arc<LoadedConfig>>,
    /// Time at which it was applied.
    pub loaded_at: Option<Timestamp>,
    /// Problems of the current files. Empty if all their parts are active.
    pub problems: Vec<Problem>,
    /// Number of applied configurations.
    pub applied: u64,
    /// Number of configurations that were rejected as a whole or in parts.
    pub rejected: u64,
    /// Time at which kubelet wrote the last passwords that have passed their test, if there are any.
    pub secrets_at: Option<Timestamp>,
    /// Whether such a Secret names another server than it did at the start.
    pub has_new_address: bool,
    /// Problems of changed Secrets that the agent does not use.
    pub rejected_secrets: BTreeSet<Problem>,
}

/// Watches folders for changes.
#[derive(Debug)]
struct FolderWatcher {
    /// `None` if the operating system has no watches left. The files are still read periodically.
    watcher: Option<RecommendedWatcher>,
    watched: BTreeSet<PathBuf>,
    changes: mpsc::Receiver<()>,
}

impl FolderWatcher {
    fn new() -> Self {
        let (sender, changes) = mpsc::channel(1);
        let watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
            // Ignore read events, because the agent causes them itself. If the channel is full, it already contains a
            // change.
            if event.map_or(true, |event| !event.kind.is_access()) {
                let _ = sender.try_send(());
            }
        })
        .inspect_err(|error| tracing::warn!(%error, "cannot watch files"))
        .ok();
        Self {
            watcher,
            watched: BTreeSet::new(),
            changes,
        }
    }

    /// Watches exactly these folders. Existing watches are replaced, because a path may lead to a new folder.
    fn watch(&mut self, folders: BTreeSet<PathBuf>) {
        let Some(watcher) = &mut self.watcher else {
            return;
        };
        for folder in std::mem::replace(&mut self.watched, folders) {
            // This fails if kubelet has removed the folder, and then the watch is gone anyway.
            let _ = watcher.unwatch(&folder);
        }
        for folder in &self.watched {
            if let Err(error) = watcher.watch(folder, RecursiveMode::NonRecursive) {
                tracing::debug!(%error, folder = %folder.display(), "cannot watch");
            }
        }
    }

    /// Waits for a change, and then until the changes stop.
    async fn changed(&mut self) {
        if self.changes.recv().await.is_none() {
            return std::future::pending().await;
        }
        while let Ok(Some(())) = tokio::time::timeout(DEBOUNCE, self.changes.recv()).await {}
    }
}

/// Updates `config` and `signing` from the files forever.
pub async fn watch_files(
    paths: ConfigPaths,
    pod: RuntimeEnvironment,
    processes: watch::Receiver<Processes>,
    config: watch::Sender<ConfigState>,
    signing: watch::Sender<SigningKeys>,
) {
    let app_redis = paths.boot.as_deref().and_then(files::AppRedis::read);
    let app_redis = Arc::new(app_redis.unwrap_or_default());
    let secrets = SecretSignals::default();
    tokio::join!(
        reload(&paths, &pod, &app_redis, &config, &signing, &secrets),
        Box::pin(follow_secrets(&app_redis, &config, &secrets)),
        follow_kept_clients(&app_redis, processes, &secrets)
    );
}

/// Has the files read again when the app reports that a client stays in another database than its role.
async fn follow_kept_clients(
    app_redis: &files::AppRedis,
    mut processes: watch::Receiver<Processes>,
    signals: &SecretSignals,
) {
    while processes.changed().await.is_ok() {
        // While the app restarts, its data stays where it was.
        let report = processes.borrow_and_update().redis_clients();
        if report.is_some_and(|report| app_redis.set_kept(report.kept)) {
            signals.accepted.notify_one();
        }
    }
}

async fn reload(
    paths: &ConfigPaths,
    pod: &RuntimeEnvironment,
    app_redis: &Arc<files::AppRedis>,
    config: &watch::Sender<ConfigState>,
    signing: &watch::Sender<SigningKeys>,
    signals: &SecretSignals,
) {
    let mut folders = FolderWatcher::new();
    let mut secrets = Vec::new();
    let cache = Arc::default();
    let mut revision = PodRevision::new(pod);
    loop {
        // Watch the folders before reading the files. Otherwise a change in between would be missed.
        let link = paths.secrets_link();
        folders.watch(files::watched_folders(
            &paths.dir,
            secrets.iter().chain(&paths.signing_key).chain([&link]),
        ));
        let Snapshot {
            config: read,
            keys,
            secrets_at,
        } = read(paths.clone(), Arc::clone(app_redis), Arc::clone(&cache)).await;
        // If the files name other secrets than those that are watched, watch these and read again.
        let named = match &read {
            Ok((_, named)) => named,
            Err(invalid) => &invalid.secrets,
        };
        if *named != secrets {
            tracing::debug!(files = ?named, "watching the secret files of the configuration");
            secrets.clone_from(named);
            continue;
        }
        config.send_if_modified(|config| {
            let loaded = read.map(|(mut loaded, _)| {
                revision.complete(&mut loaded);
                loaded
            });
            apply_config(config, loaded, Timestamp::now())
        });
        signals.written_at.send_replace(secrets_at);
        signing.send_if_modified(|signing| apply_keys(signing, keys));
        let invalid = !config.borrow().problems.is_empty() || !signing.borrow().problems.is_empty();
        let recheck = if invalid || revision.is_awaited() {
            REREAD_INTERVAL_INVALID
        } else {
            REREAD_INTERVAL
        };
        tokio::select! {
            () = folders.changed() => {}
            () = signals.accepted.notified() => {}
            () = tokio::time::sleep(recheck) => {}
        }
    }
}

/// Result of one read of all files.
struct Snapshot {
    /// The configuration, and the secret files that it names.
    config: Result<(LoadedConfig, Vec<PathBuf>), InvalidConfig>,
    keys: SigningKeys,
    secrets_at: Option<Timestamp>,
}

/// Reads the files on a separate thread, because a file system can be slow.
async fn read(
    paths: ConfigPaths,
    app_redis: Arc<files::AppRedis>,
    cache: Arc<Mutex<PartsCache>>,
) -> Snapshot {
    let span = tracing::Span::current();
    let read = move || {
        let _entered = span.enter();
        let keys = paths.signing_key.as_deref().map(SigningKeys::read);
        Snapshot {
            keys: keys.unwrap_or_default(),
            config: files::load_again(&paths.dir, app_redis, &mut cache.lock()),
            secrets_at: created_at(&paths.secrets_link()),
        }
    };
    match tokio::task::spawn_blocking(read).await {
        Ok(snapshot) => snapshot,
        Err(error) => {
            let problem = Problem {
                reason: ProblemKind::UnreadableFile,
                message: error.to_string().into(),
                path: None,
            };
            Snapshot {
                config: Err(problem.into()),
                keys: SigningKeys::default(),
                secrets_at: None,
            }
        }
    }
}

/// Returns the creation time of a link, if it exists.
fn created_at(link: &Path) -> Option<Timestamp> {
    Timestamp::try_from(link.symlink_metadata().ok()?.modified().ok()?).ok()
}

/// Applies the keys. Returns whether anything has changed.
fn apply_keys(signing: &mut SigningKeys, read: SigningKeys) -> bool {
    if *signing == read {
        return false;
    }
    for Problem {
        reason,
        message,
        path,
    } in &read.problems
    {
        tracing::warn!(
            %reason,
            path = path.as_deref().unwrap_or_default(),
            error = message.as_str(),
            "invalid signing keys"
        );
    }
    tracing::info!(keys = read.keys(), "signing keys loaded");
    *signing = read;
    true
}

/// Applies the configuration, or reports its problems. Returns whether anything has changed.
fn apply_config(
    config: &mut ConfigState,
    read: Result<LoadedConfig, InvalidConfig>,
    now: Timestamp,
) -> bool {
    let (is_applied, problems) = match read.and_then(|loaded| require_same_cluster(config, loaded))
    {
        Ok(loaded) => {
            let problems = loaded.problems.clone();
            (apply_usable(config, loaded, now), problems)
        }
        Err(InvalidConfig { problems, .. }) => (false, problems),
    };
    if problems == config.problems {
        return is_applied;
    }
    for Problem {
        reason,
        message,
        path,
    } in &problems
    {
        let path = path.as_deref().unwrap_or_default();
        tracing::warn!(
            %reason,
            path,
            error = message.as_str(),
            kept = config.loaded.is_some(),
            "configuration rejected"
        );
    }
    if !problems.is_empty() {
        config.rejected += 1;
    }
    config.problems = problems;
    true
}

/// Applies the usable parts of a configuration. Returns whether they are new.
fn apply_usable(config: &mut ConfigState, mut loaded: LoadedConfig, now: Timestamp) -> bool {
    if let Some(active) = &config.loaded {
        loaded.fall_back_to(active);
        let only_unusable_parts_differ =
            !loaded.problems.is_empty() && loaded.is_equivalent_to(active);
        if active.fingerprint == loaded.fingerprint || only_unusable_parts_differ {
            tracing::trace!(only_unusable_parts_differ, "the active configuration stays");
            return false;
        }
    }
    tracing::info!(
        hash = loaded.hash,
        schedules = loaded.file.schedules.len(),
        "configuration loaded"
    );
    config.loaded = Some(Arc::new(loaded));
    config.loaded_at = Some(now);
    config.applied += 1;
    true
}

/// Rejects a new cluster name, because the election and all stored state depend on it.
fn require_same_cluster(
    config: &ConfigState,
    loaded: LoadedConfig,
) -> Result<LoadedConfig, InvalidConfig> {
    match &config.loaded {
        Some(active) if active.file.cluster != loaded.file.cluster => {
            let message = format!(
                "cluster: it cannot change from {} while the agent runs",
                active.file.cluster
            );
            let problem = Problem {
                reason: ProblemKind::InvalidFile,
                message: message.into(),
                path: Some(AGENT_FILE.to_owned()),
            };
            Err(problem.into())
        }
        _ => Ok(loaded),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn loaded(fingerprint: u128) -> LoadedConfig {
        loaded_of("prod/shop", fingerprint)
    }

    fn loaded_of(cluster: &str, fingerprint: u128) -> LoadedConfig {
        let file = serde_json::from_value(serde_json::json!({
            "cluster": cluster,
            "app": {"name": "shop", "framework": "cabloy4", "port": 7002, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
        }));
        LoadedConfig {
            hash: fingerprint.to_string(),
            fingerprint,
            ..LoadedConfig::from_file(file.unwrap())
        }
    }

    fn invalid() -> InvalidConfig {
        InvalidConfig {
            problems: vec![Problem {
                reason: ProblemKind::InvalidFile,
                message: "m".into(),
                path: None,
            }],
            secrets: vec![],
        }
    }

    #[test]
    fn invalid_files_change_only_the_reported_problems() {
        let mut config = ConfigState::default();
        let now = Timestamp::UNIX_EPOCH;
        assert!(apply_config(&mut config, Err(invalid()), now) && config.loaded.is_none());
        assert!(
            !apply_config(&mut config, Err(invalid()), now),
            "the same again is no change"
        );
        assert!(apply_config(&mut config, Ok(loaded(1)), now) && config.problems.is_empty());
        assert!(
            !apply_config(&mut config, Ok(loaded(1)), now),
            "nor are the same files"
        );
        assert!(apply_config(&mut config, Err(invalid()), now));
        assert_eq!(config.loaded.as_ref().unwrap().hash, "1");
        assert!(
            apply_config(&mut config, Ok(loaded(1)), now),
            "that they are good again is a change"
        );
        assert_eq!((config.applied, config.rejected), (1, 2));
        assert!(apply_config(
            &mut config,
            Ok(loaded_of("prod/other", 2)),
            now
        ));
        assert_eq!(config.loaded.as_ref().unwrap().hash, "1");
    }
}
