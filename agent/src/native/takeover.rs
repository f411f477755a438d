//! Takeover of native schedules, which are repeatable jobs of `BullMQ`.
//!
//! A schedule of the resource can replace a native one, and then both would run. So the leader removes the native
//! schedule from the app's queues, and repeats this whenever a pod has added it again. Pods that start with the current
//! configuration no longer add it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::{AgentFile, Takeover};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use prometheus_client::metrics::counter::Counter;
use redis::{RedisResult, Script};

use super::role_client::RoleClient;
use super::schedule_error::{QueueError, ScheduleError};
use crate::bullmq::finder::QueueFinder;
use crate::bullmq::version::{BullMqVersion, name_of};
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::pod::Pod;
use crate::pod::duty::{Duty, Next, Report, Round};
use crate::redis::dial::Connection;
use crate::redis::keyspace_owners::Owners;
use crate::redis::role_connections::RoleConnections;
use crate::redis::side_by_side;

/// Duty that removes replaced native schedules from the queues.
pub(crate) struct Remover {
    connections: Arc<RoleConnections>,
    removed: Counter,
}

impl Remover {
    pub(crate) fn new(pod: &Pod) -> Self {
        Self {
            connections: Arc::clone(&pod.connections),
            removed: pod.metrics.native_removed.clone(),
        }
    }

    async fn connect_and_remove(
        &self,
        loaded: &LoadedConfig,
        takeover: &Takeover,
        schedules: &mut NativeSchedules,
        natives: &BTreeSet<&str>,
    ) -> Result<u64, ScheduleError> {
        let mut client = RoleClient::open(&self.connections, loaded, &takeover.role).await?;
        let removed = schedules
            .remove_unless_shared(&mut client.connection, &loaded.file, natives)
            .await;
        removed.map_err(|error| error.with_server(&client))
    }
}

impl Duty for Remover {
    const TASK: OptionalTask = OptionalTask::Takeover;
    const INTERVAL: Duration = Duration::from_secs(1);
    type Output = ();
    type TermState = Option<NativeSchedules>;

    async fn round(&mut self, known: &mut Self::TermState, round: Round<'_>) -> Report {
        let file = &round.loaded.file;
        let natives: BTreeSet<_> = file
            .schedules
            .iter()
            .filter_map(|schedule| schedule.takes_over.as_deref())
            .collect();
        let Some(takeover) = &file.takeover else {
            return Next::AfterEdit.into();
        };
        if natives.is_empty() {
            return Next::AfterEdit.into();
        }

        // After an edit, the search for queues starts again.
        let version = BullMqVersion::of(file.app.framework);
        known.take_if(|known| known.takeover != *takeover || known.version != version);
        let schedules = known.get_or_insert_with(|| NativeSchedules::new(takeover, version));

        let mut report = Report::default();
        let removal = self.connect_and_remove(round.loaded, takeover, schedules, &natives);
        match removal.await {
            Ok(removed) => {
                self.removed.inc_by(removed);
            }
            Err(error) => {
                tracing::warn!(
                    reason = error.reason(),
                    %error,
                    "native schedules are not taken over"
                );
                report.problems.push(Problem {
                    reason: ProblemKind::NotTakenOver,
                    message: format!("native schedules that are taken over run as well: {error}")
                        .into(),
                    path: None,
                });
            }
        }
        report
    }
}

/// Native schedules of an app. Each tenant has its own queue.
#[derive(Debug)]
pub struct NativeSchedules {
    takeover: Takeover,
    version: BullMqVersion,
    queues: QueueFinder,
}

impl NativeSchedules {
    /// Creates an instance for the queues in the configuration.
    #[must_use]
    pub fn new(takeover: &Takeover, version: BullMqVersion) -> Self {
        Self {
            queues: QueueFinder::of_tenants(&takeover.prefix, &takeover.queue),
            takeover: takeover.clone(),
            version,
        }
    }

    /// Another installation that uses the same queues may still need the native schedules.
    async fn remove_unless_shared(
        &mut self,
        connection: &mut Connection,
        file: &AgentFile,
        natives: &BTreeSet<&str>,
    ) -> Result<u64, QueueError> {
        let owners = Owners::read(connection, &format!("{}:", self.takeover.prefix), file).await?;
        if let Some(other) = owners.any_active() {
            return Err(QueueError::Shared(other.to_string()));
        }
        Ok(self.remove(connection, natives).await?)
    }

    /// Removes these native schedules from all queues. Returns the number of removals.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn remove(
        &mut self,
        connection: &mut Connection,
        natives: &BTreeSet<&str>,
    ) -> RedisResult<u64> {
        self.queues.search(connection).await?;
        let existing = self.existing(connection, natives).await?;
        let schedules = &*self;
        let removals = side_by_side::all(
            connection,
            existing,
            |mut connection, (native, queue)| async move {
                let is_removed = schedules
                    .remove_from(&mut connection, native, &queue)
                    .await?;
                if is_removed {
                    tracing::info!(
                        native,
                        queue,
                        "removed a native schedule that is taken over"
                    );
                }
                Ok(u64::from(is_removed))
            },
        );
        Ok(removals.await?.into_iter().sum())
    }

    fn key(&self, queue: &str, name: &str) -> String {
        format!("{}:{queue}:{name}", self.takeover.prefix)
    }

    /// Returns the name of a native schedule's jobs in the queue of a tenant.
    fn job_name(&self, native: &str, queue: &str) -> String {
        let tenant = queue.strip_suffix(&self.takeover.queue).unwrap_or(queue);
        // The default tenant is `-` in the name of a queue, and empty in the name of a job.
        let tenant = if tenant == "-" { "" } else { tenant };
        format!("{tenant}.{}", self.version.job_name(native))
    }

    /// Returns the native schedules that exist, with their queues.
    async fn existing<'a>(
        &self,
        connection: &mut Connection,
        natives: &BTreeSet<&'a str>,
    ) -> RedisResult<Vec<(&'a str, String)>> {
        let mut pipe = redis::pipe();
        for queue in self.queues.names() {
            pipe.cmd("ZRANGE")
                .arg(self.key(queue, "repeat"))
                .arg(0)
                .arg(-1);
        }
        let keys: Vec<Vec<String>> = pipe.query_async(connection).await?;

        let mut existing = Vec::new();
        for (queue, keys) in self.queues.names().iter().zip(&keys) {
            let names: BTreeSet<_> = keys.iter().map(|key| name_of(key)).collect();
            for native in natives {
                if names.contains(&*self.job_name(native, queue)) {
                    existing.push((*native, queue.clone()));
                }
            }
        }
        Ok(existing)
    }

    async fn remove_from(
        &self,
        connection: &mut Connection,
        native: &str,
        queue: &str,
    ) -> RedisResult<bool> {
        let script = Script::new(include_str!("takeover/remove.lua"));
        let mut call = script.prepare_invoke();
        call.key(self.key(queue, "repeat"));
        call.key(self.key(queue, "delayed"));
        call.arg(self.key(queue, ""))
            .arg(self.job_name(native, queue));
        call.invoke_async(connection).await
    }
}
