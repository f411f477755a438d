//! Decides what a pod does while the configuration does not describe its revision.
//!
//! A pod can start before the operator has described its revision, or while the operator is down. The pod must not stay
//! unready for that, so after a timeout the agent describes the revision itself. The port of the app and its header
//! `Host` also come from the pod's own revision, because a rollout may change them.

use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::startup::{RuntimeEnvironment, assume_revision};
use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::target::Header;
use cabloy_model::redis_client::OrFile;
use tokio::time::Instant;

use crate::config::files::LoadedConfig;

/// Timeout after which the agent itself describes the revision of its pod if the operator has not done so.
const DESCRIPTION_TIMEOUT: Duration = Duration::from_secs(30);

/// The same timeout if the revision has no tasks according to the configuration. It is not zero, because people often
/// add their first task together with the code that needs it.
const DESCRIPTION_TIMEOUT_WITHOUT_TASKS: Duration = Duration::from_secs(5);

/// Revision of the pod, and whether the configuration describes it.
#[derive(Debug)]
pub(super) struct PodRevision {
    /// Hash in the pod's labels. `None` if there are no revisions.
    hash: Option<String>,
    started: Instant,
    /// The operator has described the revision.
    is_described: bool,
    /// The agent has described the revision itself. It keeps this description, because a task must not run under two
    /// names.
    is_assumed: bool,
    /// The agent has read usable files. It logs only once that it waits.
    has_read_files: bool,
}

impl PodRevision {
    pub(super) fn new(environment: &RuntimeEnvironment) -> Self {
        let hash = match environment {
            RuntimeEnvironment::Pod(hash) => Some(hash.clone()),
            RuntimeEnvironment::PodWithoutRevision | RuntimeEnvironment::OutsideKubernetes(_) => {
                None
            }
        };
        Self {
            hash,
            started: Instant::now(),
            is_described: false,
            is_assumed: false,
            has_read_files: false,
        }
    }

    /// Returns whether the agent still waits for the operator to describe the revision.
    pub(super) fn is_awaited(&self) -> bool {
        let is_late = self.started.elapsed() > DESCRIPTION_TIMEOUT;
        self.hash.is_some() && !self.is_described && !self.is_assumed && !is_late
    }

    /// Applies port and `Host` of the revision. Adds a description of it if the operator has not provided one in time.
    pub(super) fn complete(&mut self, loaded: &mut LoadedConfig) {
        let Some(hash) = &self.hash else {
            return;
        };
        let is_first_read = !self.has_read_files;
        self.has_read_files = true;
        if let Some(revision) = loaded.file.revisions.get(hash) {
            if !self.is_assumed {
                self.is_described = true;
            }
            if let Some(port) = revision.port
                && port != loaded.file.app.port
            {
                Arc::make_mut(&mut loaded.file).app.port = port;
            }
        }

        add_host_header(loaded, hash);

        if is_first_read && !self.is_described {
            tracing::debug!(hash, "waiting for the operator to describe the revision");
        }

        let has_tasks = loaded
            .file
            .startups
            .iter()
            .any(|task| task.run == StartupRun::OncePerRevision);
        let timeout = if has_tasks {
            DESCRIPTION_TIMEOUT
        } else {
            DESCRIPTION_TIMEOUT_WITHOUT_TASKS
        };
        if self.is_described || self.started.elapsed() < timeout {
            return;
        }
        if has_tasks && !self.is_assumed {
            self.is_assumed = true;
            tracing::warn!(
                hash,
                "the operator has not described the revision of this pod: startup tasks count \
                 by its hash"
            );
        }
        assume_revision(Arc::make_mut(&mut loaded.file), hash);
        // The configuration with the revision needs a different fingerprint than without.
        loaded.fingerprint = !loaded.fingerprint;
    }
}

/// Adds the `Host` of a revision to the headers of the app, unless these have one. That of a target replaces it.
fn add_host_header(loaded: &mut LoadedConfig, hash: &str) {
    let revision = loaded.file.revisions.get(hash);
    let Some(host) = revision.and_then(|revision| revision.host_header.clone()) else {
        return;
    };
    let is_host = |header: &Header| header.name.eq_ignore_ascii_case("host");
    if !loaded.file.app.headers.iter().any(is_host) {
        Arc::make_mut(&mut loaded.file).app.headers.push(Header {
            name: "Host".to_owned(),
            value: OrFile::Value(host),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::loaded;
    use super::*;

    /// Returns a configuration that describes these revisions.
    fn describing(hashes: &[&str]) -> LoadedConfig {
        let mut loaded = loaded(1);
        for hash in hashes {
            assume_revision(Arc::make_mut(&mut loaded.file), hash);
        }
        loaded
    }

    /// Adds a task that runs once per revision.
    fn with_task(mut loaded: LoadedConfig) -> LoadedConfig {
        let task = serde_json::from_value(serde_json::json!({
            "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1_000,
            "retry": {"limit": 1, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
            "target": {"http": {"path": "/", "method": "POST"}},
        }));
        let file = Arc::make_mut(&mut loaded.file);
        file.startups.push(task.unwrap());
        loaded
    }

    /// Returns whether the configuration then describes the pod, whether it is unchanged, and whether the agent still
    /// waits for the operator.
    fn complete(revision: &mut PodRevision, mut loaded: LoadedConfig) -> (bool, bool, bool) {
        revision.complete(&mut loaded);
        let is_known = loaded.file.revisions.contains_key("new");
        (is_known, loaded.fingerprint == 1, revision.is_awaited())
    }

    #[tokio::test(start_paused = true)]
    async fn after_30_s_the_agent_describes_its_revision_itself_for_good() {
        let mut revision = PodRevision::new(&RuntimeEnvironment::Pod("new".into()));
        let mut complete = |loaded| complete(&mut revision, with_task(loaded));
        assert_eq!(complete(describing(&["old"])), (false, true, true));
        tokio::time::advance(DESCRIPTION_TIMEOUT).await;
        assert_eq!(complete(describing(&["old"])), (true, false, false));
        assert_eq!(
            complete(describing(&["old", "new"])),
            (true, false, false),
            "a task must not start under two names"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_pod_without_tasks_waits_5_s_for_the_operator() {
        let mut revision = PodRevision::new(&RuntimeEnvironment::Pod("new".into()));
        let mut complete = |loaded| complete(&mut revision, loaded);
        assert_eq!(complete(describing(&["old"])), (false, true, true));
        tokio::time::advance(Duration::from_secs(5)).await;
        assert_eq!(complete(describing(&["old"])), (true, false, true));
        assert_eq!(
            complete(with_task(describing(&["old", "new"]))),
            (true, true, false),
            "the operator names later tasks"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_revision_that_the_operator_has_described_is_never_assumed() {
        let mut revision = PodRevision::new(&RuntimeEnvironment::Pod("new".into()));
        let mut described = describing(&["new"]);
        revision.complete(&mut described);
        tokio::time::advance(DESCRIPTION_TIMEOUT).await;
        let mut without = loaded(1);
        revision.complete(&mut without);
        assert!(!revision.is_awaited() && without.file.revisions.is_empty());

        let outside = RuntimeEnvironment::OutsideKubernetes(String::new());
        let mut revision = PodRevision::new(&outside);
        tokio::time::advance(DESCRIPTION_TIMEOUT).await;
        revision.complete(&mut without);
        assert!(!revision.is_awaited() && without.file.revisions.is_empty());
    }

    #[tokio::test]
    async fn the_host_of_its_own_revision_counts_unless_the_resource_has_one() {
        let header = |name: &str, host: &str| Header {
            name: name.to_owned(),
            value: OrFile::Value(host.to_owned()),
        };
        for (hash, written, expected) in [
            ("new", None, Some(header("Host", "probe"))),
            (
                "new",
                Some(header("host", "own")),
                Some(header("host", "own")),
            ),
            ("old", None, None),
        ] {
            let mut loaded = describing(&["old", "new"]);
            let file = Arc::make_mut(&mut loaded.file);
            file.app.headers.extend(written);
            file.revisions.get_mut("new").unwrap().host_header = Some("probe".to_owned());
            PodRevision::new(&RuntimeEnvironment::Pod(hash.into())).complete(&mut loaded);
            assert_eq!(loaded.file.app.headers, expected.as_slice());
        }
    }

    #[tokio::test]
    async fn the_port_of_its_own_revision_counts() {
        for (hash, port) in [("old", 3000), ("new", 4000), ("unknown", 5000)] {
            let mut loaded = describing(&["old", "new"]);
            let file = Arc::make_mut(&mut loaded.file);
            file.app.port = 5000;
            for (hash, port) in [("old", 3000), ("new", 4000)] {
                file.revisions.get_mut(hash).unwrap().port = Some(port);
            }
            PodRevision::new(&RuntimeEnvironment::Pod(hash.into())).complete(&mut loaded);
            assert_eq!(loaded.file.app.port, port);
        }
    }
}
