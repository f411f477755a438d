//! Connections to one Redis server: one for the lock, one for records, and one subscription.
//!
//! Each connection has its own task, which reconnects automatically. Commands that cannot be sent fail immediately, so
//! an unreachable master does not delay the others.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_redlock::ErrorKind;
use cabloy_redlock::core::{CallId, Event, NodeId};
use cabloy_redlock::message::{Lane, NodeMessage, Reply};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{Instrument as _, debug, info, info_span, trace, warn};

use super::connection::{ServerInfo, WriteCheck, check_writes, connect};
use super::round_trip;
use super::script::{self, Keys, SharedRequest};
use crate::clock::{Clock as _, SystemClock};
use crate::log::OrLog as _;
use crate::redis::Server;
use crate::redis::dial::CONNECT_TIMEOUT;
use crate::redis::dial::{self, Connection, Subscription};
use crate::redis::error::{NodeError, classify, classify_io, needs_reconnect};
use crate::redis::info::Info;
use cabloy_model::names::KEY_PREFIX;

/// Delay before the first reconnect. It doubles up to [`MAX_RECONNECT_DELAY`].
const MIN_RECONNECT_DELAY: Duration = Duration::from_millis(50);
/// Maximum delay before a reconnect.
const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Delay before a ping to a server that was late.
const PING_DELAY: Duration = Duration::from_millis(500);

/// Delay between two checks of a server that refuses writes.
const WRITE_CHECK_DELAY: Duration = Duration::from_secs(1);

/// Delay between two checks of a server that may evict keys.
const POLICY_CHECK_DELAY: Duration = Duration::from_secs(5);

/// Warning about a server that hides its run ID from scripts.
const HIDES_RESTARTS: &str = "does not tell scripts its run ID, so a failover is not noticed: \
                              what ran shortly before it may run again; if the user has an \
                              access control list, add +info";

/// Health of a master for `/status`.
#[derive(Clone, Debug, Default)]
pub struct Health {
    /// Whether each command connection is open, by lane.
    up: [bool; 2],
    /// Whether the server has closed a connection that worked, and it is being opened again, by lane. Servers and
    /// proxies close idle connections, so this is no problem yet.
    reopening: [bool; 2],
    /// Last error of a command connection.
    error: Option<NodeError>,
    /// Why the server refuses writes. It may still answer reads, so only a write that succeeds ends this.
    write_refusal: Option<NodeError>,
    /// Measured round trip, while it exceeds the timeout of the lock's commands.
    slow_round_trip: Option<Duration>,
    /// Whether the server's policy evicts keys. A person can change that without a restart.
    evicts: bool,
    /// Reason why wake messages do not arrive.
    wake_error: Option<NodeError>,
    /// Run ID of the server process.
    pub run_id: Option<Arc<str>>,
    /// Wall clock of the master minus the agent's, in milliseconds.
    pub time_offset_ms: Option<i64>,
    /// Problem in the configuration of the server.
    pub warning: Option<String>,
}

impl Health {
    /// Returns whether no command connection has failed.
    #[must_use]
    pub fn reachable(&self) -> bool {
        (0..2).all(|lane| self.up[lane] || self.reopening[lane])
    }

    fn is_open(&self) -> bool {
        self.up == [true; 2]
    }

    /// Returns the reason why the master cannot be used, or not fully. `timeout` is that of the lock's commands.
    #[must_use]
    pub fn error(&self, timeout: Duration) -> Option<NodeError> {
        // The distance explains a timeout, but no other error.
        let has_other_error = self.error.is_some() && !self.has_timed_out();
        if !has_other_error
            && let Some(measured) = self.slow_round_trip
            && let Some(too_slow) = round_trip::error_if_too_slow(measured, timeout)
        {
            return Some(too_slow);
        }
        match (&self.error, &self.write_refusal) {
            // Only the check of writes names the permission that a script lacks.
            (Some(error), Some(refusal)) if error.kind == refusal.kind => Some(refusal.clone()),
            (Some(error), _) | (None, Some(error)) => Some(error.clone()),
            (None, None) => self.wake_error.clone(),
        }
    }

    fn has_timed_out(&self) -> bool {
        self.error
            .as_ref()
            .is_some_and(|error| error.kind == ErrorKind::Timeout)
    }
}

/// Server process behind each connection to a set of masters. A server behind two addresses would vote twice.
#[derive(Clone, Debug)]
pub struct ServerIdentities {
    /// Number of masters.
    count: usize,
    known: Arc<Mutex<RunIds>>,
}

/// Run IDs by master and lane.
type RunIds = BTreeMap<(NodeId, usize), Arc<str>>;

impl ServerIdentities {
    /// Creates the record for a set of masters.
    #[must_use]
    pub fn new(count: usize) -> Self {
        Self {
            count,
            known: Arc::default(),
        }
    }

    /// Records the server behind a connection. Returns an error if one server answers for two masters, or two servers
    /// for one master.
    fn record(&self, node: NodeId, lane: Lane, run_id: Option<&Arc<str>>) -> Result<(), NodeError> {
        let Some(run_id) = run_id else {
            if self.count == 1 {
                return Ok(());
            }
            // A majority could rest on a master that has forgotten its promise.
            return Err(NodeError::new(
                ErrorKind::NoPermission,
                "+info in scripts, which only a single master can do without",
            ));
        };
        let mut known = self.known.lock();
        known.remove(&(node, lane as usize));
        for ((other, _), other_run_id) in &*known {
            let message = match (*other == node, other_run_id == run_id) {
                (true, true) | (false, false) => continue,
                (true, false) => "two servers answer at this address".to_owned(),
                (false, true) => format!("it is the same server as master {}", other + 1),
            };
            return Err(NodeError::new(ErrorKind::Protocol, message));
        }
        known.insert((node, lane as usize), run_id.clone());
        Ok(())
    }

    fn forget(&self, node: NodeId, lane: Lane) {
        let mut known = self.known.lock();
        known.remove(&(node, lane as usize));
    }
}

/// Command for a master.
#[derive(Debug)]
pub struct Command {
    /// ID of the call.
    pub call: CallId,
    /// Request of the protocol.
    pub request: Arc<SharedRequest>,
    /// Timeout of the response.
    pub timeout: Duration,
}

/// Handle to the tasks of one master.
#[derive(Debug)]
pub struct Node {
    lanes: [mpsc::UnboundedSender<Command>; 2],
    master: Arc<watch::Sender<Server>>,
    health: Arc<Mutex<Health>>,
}

impl Node {
    /// Starts the tasks. They end when `stop` is cancelled, and report to `events`.
    #[must_use]
    pub fn spawn(
        tasks: &TaskTracker,
        stop: &CancellationToken,
        id: NodeId,
        master: Server,
        keys: &Keys,
        servers: &ServerIdentities,
        events: &mpsc::UnboundedSender<Event>,
    ) -> Self {
        let address = master.address();
        let keys = keys.in_database(master.db);
        let health = Arc::new(Mutex::new(Health::default()));
        let (sender, master) = watch::channel(master);
        let sender = Arc::new(sender);
        let lanes = [Lane::Lock, Lane::Ledger].map(|lane| {
            let (commands, receiver) = mpsc::unbounded_channel();
            let connection = CommandConnection {
                id,
                lane,
                master: master.clone(),
                servers: servers.clone(),
                reconnect: Arc::clone(&sender),
                retry_delay: MIN_RECONNECT_DELAY,
                missed_timeout: None,
                keys: keys.clone(),
                health: health.clone(),
                events: events.clone(),
                commands: receiver,
            };
            let stop = stop.clone();
            let task = async move { stop.run_until_cancelled(Box::pin(connection.run())).await };
            tasks.spawn(task.instrument(info_span!("master", address, ?lane)));
            commands
        });
        let subscriber = WakeSubscriber {
            id,
            master,
            health: health.clone(),
            channel: keys.wake.clone(),
            events: events.clone(),
        };
        let stop = stop.clone();
        let task = async move { stop.run_until_cancelled(subscriber.run()).await };
        tasks.spawn(task.instrument(info_span!("master", address, lane = %"Wake")));
        Self {
            lanes,
            master: sender,
            health,
        }
    }

    /// Creates a handle to a master in memory, which is always reachable.
    pub(super) fn in_memory(master: Server, commands: &mpsc::UnboundedSender<Command>) -> Self {
        let health = Health {
            up: [true; 2],
            time_offset_ms: Some(0),
            ..Health::default()
        };
        Self {
            lanes: [commands.clone(), commands.clone()],
            master: Arc::new(watch::Sender::new(master)),
            health: Arc::new(Mutex::new(health)),
        }
    }

    /// Sends a command. The reply arrives as an event.
    pub fn send(&self, command: Command) {
        let lane = command.request.request.lane() as usize;
        // A task ends only on request. Then no caller waits for the reply.
        _ = self.lanes[lane].send(command);
    }

    /// Applies new credentials or a new name. The address must be the same.
    pub fn update(&self, master: Server) {
        self.master.send_if_modified(|current| {
            let changed = !current.same_credentials(&master);
            *current = master;
            changed
        });
    }

    /// Returns the health for `/status`.
    #[must_use]
    pub fn health(&self) -> Health {
        self.health.lock().clone()
    }

    /// Returns the current name, address and credentials.
    #[must_use]
    pub fn master(&self) -> Server {
        self.master.borrow().clone()
    }
}

/// Task of one connection for commands.
struct CommandConnection {
    id: NodeId,
    lane: Lane,
    master: watch::Receiver<Server>,
    servers: ServerIdentities,
    /// Makes all connections to this master reconnect.
    reconnect: Arc<watch::Sender<Server>>,
    /// Delay before the next attempt to connect. Only a reply resets it: a server may connect and refuse every command.
    retry_delay: Duration,
    /// Timeout that a command has exceeded, until the server is quicker again.
    missed_timeout: Option<Duration>,
    keys: Keys,
    health: Arc<Mutex<Health>>,
    events: mpsc::UnboundedSender<Event>,
    commands: mpsc::UnboundedReceiver<Command>,
}

impl CommandConnection {
    async fn run(mut self) {
        loop {
            let master = self.master.borrow_and_update().clone();
            let keys = self.keys.clone();
            let connected = self.reject_commands_until(connect(&master, &keys)).await;
            let checked = connected.and_then(|(connection, info)| {
                let run_id = info.run_id.as_ref();
                // After a conflict, all connections start again. The other one may lead to a former server, or be older
                // than a failover that a proxy has hidden.
                self.servers
                    .record(self.id, self.lane, run_id)
                    .inspect_err(|_| self.reconnect_all())?;
                Ok((connection, info))
            });
            let error = match checked {
                Ok((connection, info)) => {
                    // With sentinels, the next late command closes the connection before `serve` has measured.
                    if self.missed_timeout.is_some() {
                        let measured = timeout(CONNECT_TIMEOUT, round_trip::measure(&connection));
                        let measured = self
                            .reject_commands_until(measured)
                            .await
                            .or_log("ping a master that was late");
                        self.record_round_trip(measured.flatten());
                    }
                    self.record_connected(&master, info);
                    let opened = SystemClock.now();
                    let error = self.serve(connection, master.has_sentinels()).await;
                    self.servers.forget(self.id, self.lane);

                    // Servers and proxies close idle connections. That is no error, unless it happens at once.
                    let has_worked = SystemClock.now().since(opened) >= MAX_RECONNECT_DELAY;
                    let reopens = has_worked && error.as_ref() == Some(&closed_error());
                    debug!(?error, is_routine = reopens, "the connection has ended");
                    self.record_disconnected(&master, error.clone(), reopens);
                    if reopens { None } else { error }
                }
                Err(error) => {
                    self.health.lock().reopening[self.lane as usize] = false;
                    if error.kind == ErrorKind::NoPermission {
                        // This attempt has checked the writes. So it names the permission, which the refusal of a
                        // command on the former connection does not.
                        self.health.lock().write_refusal = None;
                    }
                    // Log each error once, even if it persists.
                    if self.health.lock().error.as_ref() != Some(&error) {
                        warn!(node = master.name, %error, "cannot connect");
                    }
                    Some(error)
                }
            };

            if let Some(error) = error {
                self.health.lock().error = Some(error);
                // Half of the delay is random, so that agents do not all reconnect at once.
                let pause = self.retry_delay.mul_f64(0.5 + rand::random::<f64>() / 2.0);
                trace!(?pause, "waiting before the next attempt to connect");
                self.reject_commands_until(sleep(pause)).await;
                self.retry_delay = (self.retry_delay * 2).min(MAX_RECONNECT_DELAY);
            }
        }
    }

    /// Answers all commands with the current error until `until` completes.
    async fn reject_commands_until<T>(&mut self, until: impl Future<Output = T>) -> T {
        tokio::pin!(until);
        loop {
            tokio::select! {
                done = &mut until => return done,
                command = self.commands.recv() => match command {
                    Some(command) => self.answer(command.call, Err(self.current_error_kind())),
                    None => return until.await,
                },
            }
        }
    }

    fn current_error_kind(&self) -> ErrorKind {
        match &self.health.lock().error {
            Some(error) => error.kind,
            None => ErrorKind::Unreachable,
        }
    }

    /// Executes commands in parallel until the connection breaks or the credentials change. A master with sentinels
    /// also counts as broken if it is late, because they may know another one.
    ///
    /// Returns the error that broke the connection, or `None` if this agent has closed it.
    async fn serve(&mut self, connection: Connection, has_sentinels: bool) -> Option<NodeError> {
        let keys = self.keys.clone();
        let mut calls = FuturesUnordered::new();
        let mut pings = FuturesUnordered::new();
        let mut write_checks = FuturesUnordered::new();
        let mut policy_checks = FuturesUnordered::new();
        let broken = loop {
            if policy_checks.is_empty() && self.health.lock().evicts {
                let connection = connection.clone();
                policy_checks.push(async move {
                    sleep(POLICY_CHECK_DELAY).await;
                    Info::read(&connection).await
                });
            }
            // A follower writes nothing, so it would never see the end of a refusal.
            if write_checks.is_empty() && self.health.lock().write_refusal.is_some() {
                let connection = connection.clone();
                let keys = &keys;
                write_checks.push(async move {
                    sleep(WRITE_CHECK_DELAY).await;
                    check_writes(&connection, keys).await
                });
            }
            if self.missed_timeout.is_some() && pings.is_empty() {
                let connection = connection.clone();
                pings.push(async move {
                    sleep(PING_DELAY).await;
                    round_trip::measure(&connection).await
                });
            }
            tokio::select! {
                Some(measured) = pings.next() => self.record_round_trip(measured),
                Some(checked) = write_checks.next() => self.record_write_check(checked),
                Some(read) = policy_checks.next() => self.record_policy(read),
                command = self.commands.recv() => {
                    let Some(command) = command else { break None };
                    let connection = connection.clone();
                    let keys = &keys;
                    calls.push(async move {
                        let run = script::run(&connection, keys, &command.request);
                        let result = timeout(command.timeout, run).await;
                        (command.call, result.map_err(|_| command.timeout))
                    });
                }
                Some((call, result)) = calls.next(), if !calls.is_empty() => match result {
                    Ok(Ok(reply)) => {
                        self.record_reply(&reply);
                        self.answer(call, Ok(reply));
                    }
                    Ok(Err(error)) => {
                        let broken = needs_reconnect(&error);
                        let error = classify(&error);
                        self.answer(call, Err(error.kind));
                        self.record_command_error(&error);
                        if error.kind == ErrorKind::ReadOnly {
                            debug!("reconnecting, because the server is read-only");
                            self.reconnect_all();
                        }
                        if broken {
                            break Some(error);
                        }
                    }
                    Err(missed) => {
                        self.missed_timeout = Some(missed);
                        let error = NodeError::new(ErrorKind::Timeout, "no answer");
                        self.answer(call, Err(error.kind));
                        self.record_command_error(&error);
                        if has_sentinels {
                            debug!("reconnecting, because the sentinels may know another server");
                            self.reconnect_all();
                            break Some(error);
                        }
                    }
                },
                () = connection.closed() => {
                    break Some(closed_error());
                },
                changed = self.master.changed() => if changed.is_ok() { break None },
            }
        };

        // It is unknown whether these commands were executed. The protocol treats this like a missing response.
        drop((pings, write_checks, policy_checks, connection));
        while let Some((call, result)) = calls.next().await {
            match result {
                Ok(Ok(reply)) => self.answer(call, Ok(reply)),
                _ => self.answer(call, Err(ErrorKind::Unreachable)),
            }
        }
        broken
    }

    /// Closes the other connections too. They may lead to a lost, demoted or former master, and would stay open until
    /// it ends.
    fn reconnect_all(&self) {
        self.reconnect.send_modify(|_| ());
    }

    fn answer(&self, call: CallId, result: Result<Reply, ErrorKind>) {
        _ = self.events.send(Event::Reply { call, result });
    }

    fn record_command_error(&self, error: &NodeError) {
        let mut health = self.health.lock();
        if matches!(error.kind, ErrorKind::NoPermission | ErrorKind::OutOfMemory) {
            health.write_refusal.get_or_insert_with(|| error.clone());
        }
        let previous = health.error.replace(error.clone());
        if previous.as_ref() != Some(error) {
            debug!(%error, "a command has failed");
        }
    }

    fn record_write_check(&self, checked: Result<WriteCheck, NodeError>) {
        let mut health = self.health.lock();
        match checked {
            Ok(check) => health.write_refusal = check.is_full.then(full_error),
            Err(error) if error.kind == ErrorKind::NoPermission => {
                health.write_refusal = Some(error);
            }
            Err(error) => debug!(%error, "cannot check whether the server takes writes again"),
        }
    }

    fn record_policy(&self, read: redis::RedisResult<Info>) {
        let Some(info) = read.or_log("read the eviction policy of a master") else {
            return;
        };
        let mut health = self.health.lock();
        health.evicts = info.policy.as_deref().is_some_and(evicts);
        health.warning = configuration_warning(info.policy.as_deref(), health.run_id.is_none());
    }

    fn record_round_trip(&mut self, measured: Option<Duration>) {
        let Some(measured) = measured else { return };
        self.missed_timeout.take_if(|missed| measured < *missed);
        let mut health = self.health.lock();
        // A follower may send nothing for minutes. The server must not count as silent for so long.
        health
            .error
            .take_if(|error| error.kind == ErrorKind::Timeout);
        if self.lane == Lane::Lock {
            let smoothed = round_trip::smooth(health.slow_round_trip, measured);
            health.slow_round_trip = self.missed_timeout.is_some().then_some(smoothed);
        }
    }

    fn record_reply(&mut self, reply: &Reply) {
        self.retry_delay = MIN_RECONNECT_DELAY;
        self.missed_timeout = None;
        let mut health = self.health.lock();
        if self.lane == Lane::Lock {
            health.slow_round_trip = None;
        }
        health.error = None;
        if reply.is_full {
            health.write_refusal.get_or_insert_with(full_error);
        }
        health.time_offset_ms = Some(offset_ms(reply.time));
        let known = health.run_id.as_deref();
        if known.is_some_and(|known| *known != *reply.incarnation.run) {
            health.run_id = Some(reply.incarnation.run.clone());
        }
    }

    fn record_connected(&self, master: &Server, info: ServerInfo) {
        let ServerInfo {
            run_id,
            time,
            durable,
            eviction_policy,
            is_full,
        } = info;
        let hides_restarts = run_id.is_none();
        debug!(durable, hides_restarts, "the connection is open");
        let warning = configuration_warning(eviction_policy.as_deref(), hides_restarts);

        let (both_open, has_changed) = {
            let mut known = self.health.lock();
            let has_changed = !known.reachable() || known.warning != warning;
            known.reopening[self.lane as usize] = false;
            known.up[self.lane as usize] = true;
            known.error = None;
            known.write_refusal = is_full.then(full_error);
            known.run_id = run_id;
            known.time_offset_ms = Some(offset_ms(time));
            known.evicts = eviction_policy.as_deref().is_some_and(evicts);
            known.warning.clone_from(&warning);
            (known.is_open(), has_changed)
        };

        // The protocol may use the master only when the connections of both lanes are open.
        if both_open && has_changed {
            info!(node = master.name, "connected");
            if let Some(warning) = warning {
                warn!(node = master.name, warning, "configuration of the server");
            }
        }
        if both_open {
            _ = self.events.send(Event::NodeConnected {
                node: self.id,
                durable,
                hides_restarts,
            });
        }
    }

    fn record_disconnected(&self, master: &Server, error: Option<NodeError>, reopens: bool) {
        let was_open = {
            let mut known = self.health.lock();
            let was_open = known.is_open();
            known.up[self.lane as usize] = false;
            known.reopening[self.lane as usize] = reopens;
            was_open
        };
        if was_open {
            if !reopens {
                let error = error.map(|error| error.to_string());
                warn!(node = master.name, error, "disconnected");
            }
            _ = self.events.send(Event::NodeDisconnected(self.id));
        }
    }
}

fn evicts(policy: &str) -> bool {
    policy != "noeviction"
}

/// Describes the settings of a server that can make a run repeat, if it has any.
fn configuration_warning(eviction_policy: Option<&str>, hides_restarts: bool) -> Option<String> {
    let mut warnings = Vec::new();
    if let Some(policy) = eviction_policy
        && evicts(policy)
    {
        warnings.push(format!(
            "maxmemory-policy is {policy}: Redis may evict the lock and the results of \
             runs; set it to noeviction"
        ));
    }
    if hides_restarts {
        warnings.push(HIDES_RESTARTS.to_owned());
    }
    (!warnings.is_empty()).then(|| warnings.join("; "))
}

fn full_error() -> NodeError {
    NodeError::new(ErrorKind::OutOfMemory, "OOM")
}

fn closed_error() -> NodeError {
    classify_io(&std::io::ErrorKind::ConnectionReset.into())
}

/// Task of the connection that subscribes to wake messages.
struct WakeSubscriber {
    id: NodeId,
    master: watch::Receiver<Server>,
    health: Arc<Mutex<Health>>,
    channel: String,
    events: mpsc::UnboundedSender<Event>,
}

impl WakeSubscriber {
    async fn run(mut self) {
        let mut wait = MIN_RECONNECT_DELAY;
        loop {
            let master = self.master.borrow_and_update().clone();
            let channels = [self.channel.as_str()];
            let subscribed = dial::subscribe(&master, &channels);
            match timeout(CONNECT_TIMEOUT, subscribed).await {
                Ok(Ok(pubsub)) => {
                    debug!("subscribed to wake messages");
                    wait = MIN_RECONNECT_DELAY;
                    self.health.lock().wake_error = None;
                    _ = self.events.send(Event::Subscribed(self.id));
                    self.listen(pubsub).await;
                }
                Ok(Err(error)) if error.kind == ErrorKind::NoPermission => {
                    self.report_no_permission(&master);
                }
                // In this case, the other connections fail too, and report the error.
                Ok(Err(_)) | Err(_) => {}
            }
            sleep(wait.mul_f64(0.5 + rand::random::<f64>() / 2.0)).await;
            wait = (wait * 2).min(MAX_RECONNECT_DELAY);
        }
    }

    /// Handles messages until the connection breaks or must be replaced.
    ///
    /// All databases of a server share their channels. So a script may first publish `db N`, which names the database
    /// of its next message.
    async fn listen(&mut self, mut messages: Subscription) {
        let subscribed_db = self.master.borrow().db.to_string();
        let mut next_is_from_other_db = false;
        loop {
            tokio::select! {
                message = messages.next() => match message {
                    Some(message) => match message.get_payload_bytes().strip_prefix(b"db ") {
                        Some(db) => next_is_from_other_db = db != subscribed_db.as_bytes(),
                        None if next_is_from_other_db => next_is_from_other_db = false,
                        None => self.handle_message(message.get_payload_bytes()),
                    },
                    None => return,
                },
                changed = self.master.changed() => if changed.is_ok() { return },
            }
        }
    }

    fn report_no_permission(&self, master: &Server) {
        let error = NodeError::new(
            ErrorKind::NoPermission,
            format!("+subscribe &{KEY_PREFIX}*"),
        );
        let before = self.health.lock().wake_error.replace(error.clone());
        if before.is_none() {
            warn!(node = master.name, %error, "cannot subscribe");
        }
    }

    fn handle_message(&self, message: &[u8]) {
        if let Some(message) = NodeMessage::parse(&String::from_utf8_lossy(message)) {
            _ = self.events.send(Event::Message {
                node: self.id,
                message,
            });
        }
    }
}

/// Returns the wall clock of a master minus the local one, in milliseconds. `node` is in microseconds.
fn offset_ms(node: u64) -> i64 {
    let local = SystemClock.utc().as_microsecond();
    (i64::try_from(node).unwrap_or(i64::MAX) - local) / 1000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_connections_to_a_master_must_reach_one_server_and_no_other_master() {
        let servers = ServerIdentities::new(2);
        let record = |node, lane, run_id: &str| {
            let result = servers.record(node, lane, Some(&run_id.into()));
            result.map_err(|error| error.message)
        };
        assert_eq!(record(0, Lane::Lock, "a"), Ok(()));
        assert_eq!(record(0, Lane::Ledger, "a"), Ok(()));
        let two = Err("two servers answer at this address".to_owned());
        assert_eq!(record(0, Lane::Ledger, "b"), two);
        let same = Err("it is the same server as master 1".to_owned());
        assert_eq!(record(1, Lane::Lock, "a"), same);
        assert_eq!(record(1, Lane::Lock, "b"), Ok(()));
    }
}
