//! Writes the heartbeat of a pod, and does so less and less often while the pod stays the same.
//!
//! A heartbeat is dated ahead, to about the time of the next one, so that any leader counts the pod as running until
//! then. A pod that changes, starts or is about to end writes a heartbeat each second. One call of a script stores all
//! that the leader needs to know of a pod.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use cabloy_model::files::agent_config::Guard as GuardConfig;
use redis::Script;

use super::HEARTBEAT_INTERVAL;
use crate::bullmq::registry;
use crate::config::files::LoadedConfig;
use crate::native::queues::list_key;
use crate::native::releases::{Release, Releases};
use crate::native::role_client::{RoleClient, RoleError};
use crate::native::schedules::{state::POD_TIMEOUT_MS, store::Keys};
use crate::pod::Pod;
use crate::redis::dial::Connection;

/// Longest interval between two heartbeats. A pod that is killed counts as running for that much longer.
const MAX_INTERVAL: Duration = Duration::from_mins(1);

/// Longest interval while releases have different timetables for a schedule. If the pods of the newest release end, the
/// other pods must notice that soon, from the reply to a heartbeat.
const MAX_INTERVAL_IN_CONFLICT: Duration = Duration::from_secs(10);

/// Time to remember a pod after its last heartbeat, in milliseconds.
const POD_RETENTION_MS: i64 = 3_600_000;

/// Time after the last heartbeat for which an app can count as starting, in milliseconds.
const STARTING_TIMEOUT_MS: i64 = 4_000;

static SCRIPT: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("announce.lua")));

/// What a heartbeat says of its pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Announcement {
    /// Whether the app may be running its startups. Until 0.9: without this, an agent of 0.7.0 would remove the flags
    /// of those startups.
    pub is_starting: bool,
    /// Whether the pod is expected to stay as it is.
    pub is_steady: bool,
    /// Report for the leader as JSON. Empty if there is nothing to report.
    pub report: String,
    /// Queues that the app's processes have opened.
    pub queues: BTreeSet<String>,
    /// Whether the preload protects the schedules in a rollout. `None` while that is unknown. Until 0.9: without this,
    /// a leader of 0.7.0 would restore schedules as well as the preload.
    pub protects_schedules: Option<bool>,
    pub release: Option<Release>,
}

/// Reply to a heartbeat.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reply {
    /// Time of the last change of the list of releases. It also reveals a release that has come and gone between two
    /// heartbeats.
    pub releases_changed_at: i64,
    /// Whether two releases have different timetables for a schedule.
    has_conflict: bool,
    /// Length of the leader's list of queues.
    pub listed_queues: usize,
    registered_queues: usize,
    /// Number of the heartbeat's queues that the registry lacked.
    added_queues: usize,
}

/// Writer of the heartbeats.
#[derive(Debug, Default)]
pub(super) struct Announcer {
    /// `None` at first, and after an error.
    last: Option<Sent>,
    /// Release under which Redis lists this pod.
    listed: Option<Release>,
}

/// Heartbeat that Redis has.
#[derive(Debug)]
struct Sent {
    announcement: Announcement,
    reply: Reply,
    loaded: Arc<LoadedConfig>,
    connection: Connection,
    at: Instant,
    /// Time until the next heartbeat.
    interval: Duration,
    /// Whether the registry may lack queues of this pod.
    must_register: bool,
}

impl Sent {
    /// Returns whether a further heartbeat would tell Redis nothing new.
    fn says(&self, announcement: &Announcement) -> bool {
        self.announcement == *announcement && !self.must_register
    }

    fn is_due(&self) -> bool {
        !self.announcement.is_steady || self.at.elapsed() >= self.interval
    }
}

impl Announcer {
    /// Writes a heartbeat, unless the last one still holds. Returns the last reply.
    pub(super) async fn announce(
        &mut self,
        pod: &Pod,
        loaded: &Arc<LoadedConfig>,
        guard: &GuardConfig,
        announcement: Announcement,
    ) -> Result<Reply, RoleError> {
        // Forget the last heartbeat, and so write a full one, if the files have changed or the connection is closed. A
        // server that has closed the connection may have lost its data.
        self.last
            .take_if(|last| !Arc::ptr_eq(&last.loaded, loaded) || !last.connection.is_open());
        if let Some(last) = &self.last
            && last.says(&announcement)
            && !last.is_due()
        {
            return Ok(last.reply);
        }

        let last = self.last.take();
        let unchanged = last.as_ref().filter(|last| last.says(&announcement));
        let unchanged_interval = unchanged.map(|last| last.interval);
        let mut interval = next_interval(unchanged_interval, &announcement);
        if unchanged.is_some_and(|last| last.reply.has_conflict) {
            interval = interval.min(MAX_INTERVAL_IN_CONFLICT);
        }
        let registers = last.as_ref().is_none_or(|last| {
            last.must_register || last.announcement.queues != announcement.queues
        });
        let registered_before = last.as_ref().map_or(0, |last| last.reply.registered_queues);

        // A steady pod reuses its connection without a check, which would double its commands. If the server has become
        // a replica, the write itself fails.
        let mut client = match last {
            Some(last) if announcement.is_steady => {
                RoleClient::with_connection(loaded, &guard.role, last.connection)?
            }
            _ => RoleClient::open(&pod.connections, loaded, &guard.role).await?,
        };
        let at = Instant::now();
        let heartbeat = Heartbeat {
            announcement: &announcement,
            listed: self.listed.as_ref(),
            interval,
            registers,
            is_repeated: unchanged_interval.is_some(),
        };
        let reply = heartbeat.write(&mut client, pod, loaded, guard).await?;
        // The registry shrinks only if Redis has lost it. A leader's scan may have refilled it to the same size since,
        // so it also counts as lost if it lacked the queue that this heartbeat sent as a sample.
        let has_lost_registry =
            reply.registered_queues < registered_before || (!registers && reply.added_queues > 0);

        // This heartbeat may be the first to learn of the conflict.
        if reply.has_conflict {
            interval = interval.min(MAX_INTERVAL_IN_CONFLICT);
        }
        self.listed.clone_from(&announcement.release);
        self.last = Some(Sent {
            announcement,
            reply,
            loaded: Arc::clone(loaded),
            connection: client.connection,
            at,
            interval,
            must_register: has_lost_registry,
        });
        Ok(reply)
    }
}

/// Returns the time until the next heartbeat, which doubles while a steady pod has nothing new. `unchanged` is the
/// previous interval, or `None` if the announcement has changed.
fn next_interval(unchanged: Option<Duration>, announcement: &Announcement) -> Duration {
    match unchanged {
        Some(interval) if announcement.is_steady => (2 * interval).min(MAX_INTERVAL),
        _ => HEARTBEAT_INTERVAL,
    }
}

struct Heartbeat<'a> {
    announcement: &'a Announcement,
    listed: Option<&'a Release>,
    interval: Duration,
    /// Whether it carries the names of all queues. Otherwise it has the first one, as a sample.
    registers: bool,
    /// Whether the last heartbeat said the same.
    is_repeated: bool,
}

impl Heartbeat<'_> {
    async fn write(
        &self,
        client: &mut RoleClient<'_>,
        pod: &Pod,
        loaded: &LoadedConfig,
        guard: &GuardConfig,
    ) -> Result<Reply, RoleError> {
        let Announcement {
            is_starting,
            report,
            queues,
            protects_schedules,
            release,
            ..
        } = self.announcement;
        let keys = Keys::new(guard, loaded.file.app.framework);
        let counted = loaded.file.queues.as_ref();
        let list = list_key(counted.map_or(&guard.prefix, |counted| &counted.prefix));
        let ahead = self.interval.saturating_sub(HEARTBEAT_INTERVAL);
        let registry_ttl = if queues.is_empty() {
            0
        } else {
            registry::RETENTION_MS
        };

        let protection = match protects_schedules {
            Some(true) if !self.is_repeated => "1",
            Some(false) if !self.is_repeated => "0",
            _ => "",
        };

        let mut call = SCRIPT.prepare_invoke();
        call.key(&["pods", "starting", "notes"].map(|name| keys.agent_key(name)))
            .key(keys.registry_key())
            .key(list)
            .key(&["changes", "protected", "releases"].map(|name| keys.agent_key(name)));
        call.arg(pod.identity.environment.hash())
            .arg(&pod.identity.uid)
            .arg(u8::from(*is_starting))
            .arg(POD_RETENTION_MS)
            .arg(STARTING_TIMEOUT_MS)
            .arg(ahead.as_millis().to_string())
            .arg(report)
            .arg(registry_ttl)
            .arg(protection)
            .arg(POD_TIMEOUT_MS);
        let member = |release: &Release| serde_json::json!(release).to_string();
        call.arg(release.as_ref().map_or_default(member))
            .arg(self.listed.map_or_default(member));
        if self.registers {
            call.arg(queues);
        } else {
            call.arg(queues.first());
        }
        let written = call.invoke_async(&mut client.connection).await;
        let (added_queues, registered_queues, listed_queues, members, releases_changed_at) =
            written.map_err(|error| client.error(&error))?;
        let members: Vec<String> = members;
        Ok(Reply {
            releases_changed_at,
            has_conflict: Releases::parse(&members).conflict(),
            listed_queues,
            registered_queues,
            added_queues,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_steady_pod_writes_less_and_less_often() {
        for (is_steady, seconds) in [(true, [1, 2, 4, 8, 16, 32, 60, 60]), (false, [1; 8])] {
            let announcement = Announcement {
                is_steady,
                ..Announcement::default()
            };
            let mut last = None;
            for seconds in seconds {
                last = Some(next_interval(last, &announcement));
                assert_eq!(last, Some(Duration::from_secs(seconds)));
            }
        }
    }
}
