//! Polls the sentinels for the master's address, for as long as a connection to it is open.
//!
//! The server itself does not know that it was replaced. After `SENTINEL FAILOVER`, the old master takes writes for ten
//! more seconds. Then it copies the new master, and those writes are gone. Only the sentinel that leads the failover
//! knows of it from the start, so the agent polls all of them, and the newest configuration counts.
//!
//! Sentinels talk through the master that they watch. So one that still has the address of a dead master never learns
//! of a new one, and after a reset of the others its epoch is the highest. Its reply does not count.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use cabloy_model::redis_client::HostPort;
use cabloy_redlock::ErrorKind;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use redis::RedisResult;
use tokio::time::{Instant, sleep, timeout_at};

use super::{CONNECT_TIMEOUT, Connection, connect_to_sentinel};
use crate::redis::Server;
use crate::redis::error::NodeError;

/// Interval between two polls while a connection is open.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Time for which a poll waits for further sentinels after the first one has answered.
const AFTER_FIRST: Duration = Duration::from_millis(500);

/// Time for which it waits after most have answered. So a dead sentinel delays little.
const AFTER_MAJORITY: Duration = Duration::from_millis(50);

/// Time in milliseconds for which a sentinel may have no link to its master. After a failover it needs a moment.
const MAX_DISCONNECTED_MS: u64 = 3_000;

/// Sentinels in use, by [`Server::secrets`]. All connections to one master share their polls.
static SHARED: Mutex<BTreeMap<u128, Weak<Sentinels>>> = Mutex::new(BTreeMap::new());

type Fields = BTreeMap<String, String>;

/// What one sentinel knows.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Reply {
    master: HostPort,
    /// Number that rises with each failover. `None` if the user may only ask for the address.
    epoch: Option<u64>,
    /// Whether it may have promoted a replica that it does not name yet.
    is_promoting: bool,
    /// Whether it knows that this server is down, or is a replica.
    is_master_down: bool,
    /// Number of replicas that it could promote.
    replicas: usize,
}

impl Reply {
    /// Reads the answers to `GET-MASTER-ADDR-BY-NAME`, `MASTER` and `REPLICAS`.
    fn new(master: HostPort, state: &Fields, replicas: &[Fields]) -> Self {
        let has = |fields: &Fields, name: &str, value: &str| {
            fields.get(name).is_some_and(|found| found == value)
        };
        // Until a failover ends, the state has the address of the old master.
        let names_old_master =
            has(state, "ip", &master.host) && has(state, "port", &master.port.to_string());
        let is_failing_over = state
            .get("flags")
            .is_some_and(|flags| flags.contains("failover_in_progress"));
        let healthy = replicas.iter().filter(|replica| {
            let is_down = replica
                .get("flags")
                .is_none_or(|flags| flags.contains("down") || flags.contains("disconnected"));
            let has_data =
                has(replica, "master-link-status", "ok") || has(replica, "role-reported", "master");
            has_data && !is_down
        });
        // A sentinel may know one server by its name and by its address.
        let run_ids: BTreeSet<_> = healthy.map(|replica| replica.get("runid")).collect();
        Self {
            master,
            epoch: state
                .get("config-epoch")
                .and_then(|epoch| epoch.parse().ok()),
            is_promoting: is_failing_over && names_old_master,
            is_master_down: !is_failing_over && is_down(state),
            replicas: run_ids.len(),
        }
    }
}

/// Returns whether the answer to `SENTINEL MASTER` describes a server that takes no writes.
fn is_down(state: &Fields) -> bool {
    let field = |name: &str| state.get(name).map_or("", String::as_str);
    let silence = field("last-ok-ping-reply").parse::<u64>();
    let is_cut_off = field("flags").contains("disconnected")
        && silence.is_ok_and(|millis| millis > MAX_DISCONNECTED_MS);
    is_cut_off || field("flags").contains("s_down") || field("role-reported") == "slave"
}

/// Combined replies of the sentinels.
#[derive(Clone, Debug)]
struct Poll {
    /// Replies with the highest epoch. Never empty.
    newest: Vec<Reply>,
    has_majority: bool,
}

/// Whether the server of a connection is still the master.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MasterStatus {
    /// A majority of the sentinels has answered, and the server is still the master. A write is safe once `replicas`
    /// replicas have it.
    Confirmed { replicas: usize },
    /// A failover is in progress, so recent writes may get lost.
    FailingOver,
    /// Another server is the master.
    Replaced,
    /// Too few sentinels answer.
    Unknown,
}

impl Poll {
    fn new(mut replies: Vec<Reply>, sentinel_count: usize) -> Self {
        let working: Vec<_> = replies
            .iter()
            .filter(|reply| !reply.is_master_down)
            .map(|reply| reply.master.clone())
            .collect();
        // If most sentinels have lost their master, the others may only have missed a failover.
        if 2 * working.len() >= replies.len() {
            replies.retain(|reply| working.contains(&reply.master));
        }
        let has_majority = replies.len() > sentinel_count / 2;
        let epoch = replies.iter().filter_map(|reply| reply.epoch).max();
        replies.retain(|reply| reply.epoch == epoch);
        Self {
            newest: replies,
            has_majority,
        }
    }

    fn status_of(&self, server: &HostPort) -> MasterStatus {
        let mut replies = self.newest.iter();
        // With equal epochs, two addresses are two names of one server.
        let suggests_failover =
            |reply: &Reply| reply.is_promoting || reply.epoch.is_none() && reply.master != *server;
        if replies.clone().all(|reply| reply.master != *server) {
            MasterStatus::Replaced
        } else if replies.any(suggests_failover) {
            MasterStatus::FailingOver
        } else if self.has_majority {
            let replicas = self.newest.iter().map(|reply| reply.replicas).max();
            MasterStatus::Confirmed {
                replicas: replicas.unwrap_or_default(),
            }
        } else {
            MasterStatus::Unknown
        }
    }
}

/// The sentinels of one master.
#[derive(Debug)]
pub(super) struct Sentinels {
    server: Server,
    name: String,
    /// Each sentinel with its idle connection.
    members: Vec<(HostPort, Mutex<Option<Connection>>)>,
    /// Start and result of the last poll.
    last: tokio::sync::Mutex<Option<(Instant, Result<Poll, NodeError>)>>,
}

impl Sentinels {
    /// Returns the sentinels of a server, which know it by `name`.
    pub(super) fn shared(server: &Server, sentinels: &[HostPort], name: &str) -> Arc<Self> {
        let mut shared = SHARED.lock();
        if let Some(known) = shared
            .get(&server.credentials_digest())
            .and_then(Weak::upgrade)
        {
            return known;
        }
        let new = Arc::new(Self {
            server: server.clone(),
            name: name.to_owned(),
            members: sentinels
                .iter()
                .map(|address| (address.clone(), Mutex::default()))
                .collect(),
            last: tokio::sync::Mutex::default(),
        });
        shared.retain(|_, known| known.strong_count() > 0);
        shared.insert(server.credentials_digest(), Arc::downgrade(&new));
        new
    }

    /// Returns the address of the master.
    pub(super) async fn master(&self) -> Result<HostPort, NodeError> {
        let mut poll = self.poll_since(Instant::now()).await?;
        Ok(poll.newest.swap_remove(0).master)
    }

    /// Returns whether `server` is the master, by a poll that starts after this call.
    pub(super) async fn status_of(&self, server: &HostPort) -> MasterStatus {
        self.status_since(server, Instant::now()).await
    }

    /// Returns when another server than `server` is the master.
    pub(super) async fn until_replaced(&self, server: &HostPort) {
        loop {
            let since = Instant::now();
            sleep(POLL_INTERVAL).await;
            if self.status_since(server, since).await == MasterStatus::Replaced {
                tracing::info!(%server, master = self.name, "the sentinels name another master");
                return;
            }
        }
    }

    async fn status_since(&self, server: &HostPort, since: Instant) -> MasterStatus {
        match self.poll_since(since).await {
            Ok(poll) => poll.status_of(server),
            Err(error) => {
                tracing::debug!(%error, "no sentinel answers");
                MasterStatus::Unknown
            }
        }
    }

    /// Returns the result of a poll that has started at `since` or later.
    async fn poll_since(&self, since: Instant) -> Result<Poll, NodeError> {
        let mut last = self.last.lock().await;
        if let Some((_, poll)) = last.as_ref().filter(|(started, _)| *started >= since) {
            return poll.clone();
        }
        let started = Instant::now();
        let poll = self.poll().await;
        *last = Some((started, poll.clone()));
        poll
    }

    async fn poll(&self) -> Result<Poll, NodeError> {
        let mut pending = FuturesUnordered::new();
        for (address, idle) in &self.members {
            pending.push(async move { (address, self.query(address, idle).await) });
        }
        let mut deadline = Instant::now() + CONNECT_TIMEOUT;
        let mut replies = Vec::new();
        let mut failure = NodeError::new(ErrorKind::Timeout, "no sentinel answers");
        while let Ok(Some((address, reply))) = timeout_at(deadline, pending.next()).await {
            match reply {
                Ok(reply) => {
                    replies.push(reply);
                    let max_wait = if replies.len() > self.members.len() / 2 {
                        AFTER_MAJORITY
                    } else {
                        AFTER_FIRST
                    };
                    deadline = deadline.min(Instant::now() + max_wait);
                }
                Err(NodeError { kind, message, .. }) => {
                    // The other sentinels can hide this failure. Polls are too frequent for DEBUG.
                    tracing::trace!(sentinel = %address, error = message, "a sentinel fails");
                    failure = NodeError::new(kind, format!("sentinel {address}: {message}"));
                }
            }
        }
        if replies.is_empty() {
            return Err(failure);
        }
        Ok(Poll::new(replies, self.members.len()))
    }

    /// Queries one sentinel. Its connection is kept only if it answers.
    async fn query(
        &self,
        address: &HostPort,
        idle: &Mutex<Option<Connection>>,
    ) -> Result<Reply, NodeError> {
        let known = idle.lock().take().filter(Connection::is_open);
        let mut connection = match known {
            Some(connection) => connection,
            None => connect_to_sentinel(address, &self.server).await?,
        };
        let mut commands = redis::pipe();
        for command in ["get-master-addr-by-name", "master", "replicas"] {
            commands.cmd("SENTINEL").arg(command).arg(&self.name);
        }
        let (master, state, replicas): (
            RedisResult<Option<_>>,
            RedisResult<Fields>,
            RedisResult<Vec<Fields>>,
        ) = commands
            .ignore_errors()
            .query_async(&mut connection)
            .await?;
        *idle.lock() = Some(connection);
        let Some((host, port)) = master? else {
            return Err(NodeError::new(
                ErrorKind::Protocol,
                format!("it knows no master with the name {}", self.name),
            ));
        };
        // An access control list may allow only the first command.
        Ok(Reply::new(
            HostPort { host, port },
            &state.unwrap_or_default(),
            &replicas.unwrap_or_default(),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(host: &str) -> HostPort {
        HostPort {
            host: host.to_owned(),
            port: 6379,
        }
    }

    fn fields(text: &str) -> Fields {
        text.split(' ')
            .filter_map(|pair| pair.split_once('='))
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    fn reply(master: &str, state: &str) -> Reply {
        Reply::new(server(master), &fields(state), &[])
    }

    #[test]
    fn the_sentinel_that_leads_a_failover_outweighs_the_others() {
        let status = |leader: Reply, host| {
            let unaware = reply("old", "ip=old port=6379 flags=master config-epoch=0");
            Poll::new(vec![unaware.clone(), leader, unaware], 3).status_of(&server(host))
        };
        let state = "ip=old port=6379 flags=master,failover_in_progress";
        let promoting = reply("old", &format!("{state} config-epoch=0"));
        assert_eq!(status(promoting, "old"), MasterStatus::FailingOver);
        let promoted = reply("new", &format!("{state} config-epoch=1"));
        assert_eq!(status(promoted.clone(), "old"), MasterStatus::Replaced);
        assert_eq!(
            status(promoted, "new"),
            MasterStatus::Confirmed { replicas: 0 }
        );
    }

    #[test]
    fn a_sentinel_whose_master_is_down_does_not_outvote_those_with_a_working_one() {
        let healthy = reply("new", "flags=master role-reported=master config-epoch=0");
        for (state, expected) in [
            ("flags=s_down,master", "new"),
            ("flags=master role-reported=slave", "new"),
            ("flags=master,disconnected last-ok-ping-reply=3001", "new"),
            ("flags=master,disconnected last-ok-ping-reply=20", "old"),
        ] {
            let stale = reply("old", &format!("{state} config-epoch=3"));
            let poll = Poll::new(vec![healthy.clone(), stale, healthy.clone()], 3);
            assert_eq!(poll.newest[0].master, server(expected), "{state}");
        }

        let down = reply("old", "flags=s_down,master config-epoch=3");
        let poll = Poll::new(vec![down.clone(), healthy, down], 3);
        assert_eq!(poll.status_of(&server("new")), MasterStatus::Replaced);
    }

    #[test]
    fn a_minority_confirms_nothing_and_replies_without_an_epoch_must_agree() {
        let status = |replies| Poll::new(replies, 3).status_of(&server("old"));
        assert_eq!(status(vec![reply("old", "")]), MasterStatus::Unknown);
        assert_eq!(
            status(vec![reply("old", ""), reply("new", "")]),
            MasterStatus::FailingOver
        );
    }

    #[test]
    fn a_replica_counts_once_while_it_can_become_the_master() {
        let replicas = [
            "runid=a flags=slave master-link-status=ok",
            "runid=a flags=slave master-link-status=ok",
            "runid=b flags=slave master-link-status=err role-reported=master",
            "runid=c flags=s_down,slave master-link-status=ok",
            "runid=d flags=slave master-link-status=err role-reported=slave",
        ];
        assert_eq!(
            Reply::new(server("old"), &Fields::new(), &replicas.map(fields)).replicas,
            2
        );
    }
}
