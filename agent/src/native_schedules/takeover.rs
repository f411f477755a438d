//! Takeover of native schedules, which are repeatable jobs of `BullMQ`.
//!
//! The schedule itself runs like any other. In addition, the leader removes the native schedule from the app's queues,
//! and repeats this whenever a pod has added it again. Pods that start with the current configuration no longer add it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cabloy_crds::agent_config::Takeover;
use cabloy_crds::agent_status::Problem;
use cabloy_crds::problem::ProblemKind;
use redis::{RedisResult, Script};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::bullmq::queues::Queues;
use crate::bullmq::version::BullMqVersion;
use crate::bullmq::version::name_of;
use crate::leader::leader_task::run_while_leading;
use crate::native_schedules::guard::with_role;
use crate::redis::dial::Connection;
use crate::state::AgentState;

/// Interval between polls of the queues.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Removes replaced native schedules from the queues while this agent leads, until `stop`.
pub async fn take_over_schedules(shared: Arc<AgentState>, stop: CancellationToken) {
    let (working, resting) = (Arc::clone(&shared), Arc::clone(&shared));
    let work = move |_, _| remove_natives(Arc::clone(&working));
    let over = move || resting.set_takeover_problem(None);
    run_while_leading(shared, stop, work, over).await;
}

async fn remove_natives(shared: Arc<AgentState>) {
    // Before the gate opens, nothing runs in place of the native schedules.
    if shared
        .gate
        .subscribe()
        .wait_for(|open| *open)
        .await
        .is_err()
    {
        return;
    }
    let mut config = shared.config.clone();
    let mut known: Option<NativeSchedules> = None;
    loop {
        config.mark_unchanged();
        let Some(loaded) = shared.loaded() else {
            return;
        };
        let schedules = loaded.file.schedules.iter();
        let natives: BTreeSet<_> = schedules
            .filter_map(|it| it.takes_over.as_deref())
            .collect();
        let takeover = loaded.file.takeover.as_ref();
        let pause = if let Some(takeover) = takeover.filter(|_| !natives.is_empty()) {
            let version = BullMqVersion::of(loaded.file.app.framework);
            let same = known
                .take()
                .filter(|it| it.takeover == *takeover && it.version == version);
            let schedules =
                known.insert(same.unwrap_or_else(|| NativeSchedules::new(takeover, version)));
            let result = with_role(&shared, &takeover.role, async |mut connection| {
                Ok(schedules.remove(&mut connection, &natives).await?)
            });
            let result = result.await;
            match &result {
                Ok(removed) => _ = shared.metrics.native_removed.inc_by(*removed),
                Err(error) => {
                    tracing::warn!(reason = error.reason(), %error, "native schedules are not taken over");
                }
            }
            shared.set_takeover_problem(result.err().map(|error| Problem {
                reason: ProblemKind::NotTakenOver,
                message: format!("native schedules that are taken over run as well: {error}"),
                path: None,
            }));
            POLL_INTERVAL
        } else {
            shared.set_takeover_problem(None);
            Duration::MAX
        };
        tokio::select! {
            changed = config.changed() => if changed.is_err() { return },
            () = sleep(pause) => {}
        }
    }
}

/// Native schedules of an app. Each tenant has its own queue.
#[derive(Debug)]
pub struct NativeSchedules {
    takeover: Takeover,
    version: BullMqVersion,
    queues: Queues,
}

impl NativeSchedules {
    /// Creates an instance for the queues in the configuration.
    #[must_use]
    pub fn new(takeover: &Takeover, version: BullMqVersion) -> Self {
        Self {
            queues: Queues::new(&takeover.prefix, &takeover.queue),
            takeover: takeover.clone(),
            version,
        }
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
        let mut removed = 0;
        for (native, queue) in self.present(connection, natives).await? {
            if self.remove_from(connection, native, &queue).await? {
                tracing::info!(
                    native,
                    queue,
                    "removed a native schedule that is taken over"
                );
                removed += 1;
            }
        }
        Ok(removed)
    }

    fn key(&self, queue: &str, name: &str) -> String {
        format!("{}:{queue}:{name}", self.takeover.prefix)
    }

    /// Returns the name of a native schedule's jobs in the queue of a tenant.
    fn job_name(&self, native: &str, queue: &str) -> String {
        let tenant = queue.strip_suffix(&self.takeover.queue).unwrap_or(queue);
        let tenant = if tenant == "-" { "" } else { tenant };
        format!("{tenant}.{}", self.version.job_name(native))
    }

    /// Returns the native schedules that exist, with their queues.
    async fn present<'a>(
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
        let mut present = Vec::new();
        for (queue, keys) in self.queues.names().iter().zip(&keys) {
            let names: BTreeSet<_> = keys.iter().map(|key| name_of(key)).collect();
            let is_here = |native: &&str| names.contains(&*self.job_name(native, queue));
            let here = natives.iter().copied().filter(is_here);
            present.extend(here.map(|native| (native, queue.clone())));
        }
        Ok(present)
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
