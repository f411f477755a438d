//! The lease of a move, and the progress that its holder stores beside it.
//!
//! Each agent sees the same moves in its file. A lease on the new server picks the one that does the work. The others
//! read the stored progress, so that they can report it, and continue from there if the holder ends.

use std::time::Duration;

use cabloy_model::role_move::{MovedData, RoleMoveProgress};
use futures::TryStreamExt as _;
use futures::stream::BoxStream;
use tokio::time::{Instant, sleep};

use super::{Mover, POLL_INTERVAL, initial_details};
use crate::log::OrLog as _;
use crate::roles::transfer::server::{Error, OpenServer, script};
use crate::roles::transfer::wait_reason::WaitReason;
use crate::roles::transfer::{RETENTION, millis};

/// Duration of the lease. If an agent dies, another one continues its moves after this time.
const LEASE: Duration = Duration::from_secs(5);

/// Time for which a revoked lease stays blocked. By then, kubelet has given each agent the edited file.
const REVOKED_FOR: Duration = Duration::from_secs(90);

/// Revokes a lease, and blocks it with a value that is no UID of a pod. Returns whether an agent had it.
const REVOKE: &str = "local count = redis.call('UNLINK', KEYS[1])
redis.call('SET', KEYS[1], 'revoked', 'PX', ARGV[1])
return count";

/// Ends a move. For jobs, `done` counts only together with `verified`, which shows that an audit of the old server has
/// preceded it.
const FINISH: &str =
    "redis.call('HSET', KEYS[1], 'done', 1, 'verified', 1, 'left', 0, 'report', ARGV[1])
redis.call('UNLINK', KEYS[2], KEYS[3])";

impl Mover {
    /// Takes the lease, or renews it once in a [`POLL_INTERVAL`]. Always renews it if `messages` are about to move.
    pub(super) async fn acquire_lease(
        &mut self,
        to: &OpenServer,
        messages: u64,
    ) -> Result<(), Error> {
        if self.pod.is_outdated() {
            return Err(Error::Unable(WaitReason::Outdated));
        }
        let lease = self.lease.as_ref();
        if messages == 0 && lease.is_some_and(|(_, at)| at.elapsed() < POLL_INTERVAL) {
            return Ok(());
        }
        let requested_at = Instant::now();
        let state: (bool, u64, u64, bool, Option<String>) =
            to.query(&self.lease_call(LEASE, messages)).await?;
        let (is_holder, moved, left, is_done, report) = state;

        // The stored report is newer than ours, unless we have held the lease all along.
        if !is_holder || self.lease.is_none() {
            let report = report.and_then(|json| {
                serde_json::from_str(&json).or_log("parse the stored report of a move")
            });
            let RoleMoveProgress { error, details, .. } = report.unwrap_or_default();
            self.progress.left = left;
            self.progress.error = error;
            self.details = details.unwrap_or_else(|| initial_details(&self.spec));
        }
        self.progress.moved = moved;
        self.progress.done |= is_done;
        if !is_holder {
            self.lease = None;
            self.publish();
            return Err(Error::LeaseTaken);
        }
        self.lease = Some((to.clone(), requested_at));
        self.pod.metrics.moved.inc_by(messages);
        Ok(())
    }

    /// Fails if this agent has lost the lease. It is cheap enough to call before each step.
    pub(super) async fn renew_lease(&mut self) -> Result<(), Error> {
        let (to, _) = self.lease.clone().ok_or(Error::LeaseTaken)?;
        self.acquire_lease(&to, 0).await
    }

    /// Collects the results of many steps, which may together outlast the lease.
    pub(super) async fn collect_with_lease<T>(
        &mut self,
        steps: BoxStream<'_, Result<T, Error>>,
    ) -> Result<Vec<T>, Error> {
        self.renew_lease().await?;
        // Keep polling the steps during a renewal. The renewal waits behind their commands in the connection's queue,
        // so it could not finish if they were suspended.
        let renewals = async {
            loop {
                sleep(POLL_INTERVAL).await;
                self.renew_lease().await?;
            }
        };
        tokio::select! {
            results = steps.try_collect() => results,
            lost = renewals => lost,
        }
    }

    /// Stops an earlier move to `target`. An agent that has not got the edit yet may still carry it out.
    pub(super) async fn stop_move(&mut self, id: u64, target: &OpenServer) -> Result<(), Error> {
        let mut revoke = script(REVOKE, &[self.key_of_move(id, "lease")]);
        let had_holder = target.query(revoke.arg(millis(REVOKED_FOR))).await;
        // If the server takes no writes, the earlier move cannot change it either.
        if had_holder.or_log("revoke the lease of an earlier move") == Some(true) {
            // That agent stops at its next renewal, so wait for two intervals.
            for _ in 0..2 {
                sleep(POLL_INTERVAL).await;
                self.renew_lease().await?;
            }
        }
        Ok(())
    }

    /// Lets another agent continue at once.
    pub(super) async fn release_lease(&mut self) {
        let call = self.lease_call(Duration::from_millis(1), 0);
        if let Some((to, _)) = self.lease.take() {
            // If it fails, the lease expires.
            to.query::<redis::Value>(&call)
                .await
                .or_log("release the lease of a move");
        }
    }

    /// Records that nothing needs the old server any more.
    pub(super) async fn finish(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        self.progress.left = 0;
        self.progress.error = None;
        let unfinished = self.unfinished_key(from);
        let mut finish = script(FINISH, &[self.key("state"), self.key("copied"), unfinished]);
        to.query::<()>(finish.arg(self.report_text())).await?;
        self.progress.done = true;
        Ok(())
    }

    fn lease_call(&self, duration: Duration, messages: u64) -> redis::Cmd {
        let kind = match (&self.spec.data, self.spec.rolling) {
            (MovedData::Jobs { .. }, true) => "rolling",
            (MovedData::Jobs { .. }, false) => "jobs",
            (MovedData::Keys { .. } | MovedData::Messages { .. }, _) => "other",
        };
        // Send no report with the call that takes the lease. This agent must first read the report of the previous
        // holder, instead of overwriting it.
        let report = self.lease.as_ref().map(|_| self.report_text());
        let mut call = script(
            include_str!("lease.lua"),
            &[self.key("lease"), self.key("state")],
        );
        call.arg(&self.pod.identity.uid);
        call.arg(millis(duration)).arg(millis(RETENTION));
        call.arg(messages).arg(self.progress.left);
        call.arg(report.unwrap_or_default()).arg(kind);
        call
    }

    fn report_text(&self) -> String {
        serde_json::to_string(&self.report()).unwrap_or_default()
    }
}
