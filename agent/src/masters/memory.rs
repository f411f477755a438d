//! A master in memory, so that schedules run on a laptop without Redis.
//!
//! All agents that share it run in one process. It votes with the model of a master from `cabloy_redlock`, and also
//! holds what agents otherwise exchange through Redis: heartbeats, the history, and messages to delegates.

use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::sync::Arc;

use cabloy_model::redis_client::{Endpoint, HostPort};
use cabloy_redlock::clock::Instant;
use cabloy_redlock::core::{Event, NodeId};
use cabloy_redlock::message::{NodeMessage, Reply, Request};
use cabloy_redlock::model::ModelNode;
use cabloy_redlock::rule::Rules;
use parking_lot::Mutex;
use tokio::sync::{broadcast, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{Instrument as _, info_span};

use super::MasterSets;
use super::node::{Command, Node};
use crate::clock::{Clock as _, SystemClock};
use crate::redis::Server;

/// Rows of the history by name, and by whether they are failures.
pub(crate) type MemoryLists = Arc<Mutex<BTreeMap<(Arc<str>, bool), VecDeque<String>>>>;

/// Maximum number of messages that wait for an agent. It polls after it has missed some.
const MAX_WAITING_MESSAGES: usize = 64;

/// Maximum number of messages about runs that wait for an agent.
const MAX_WAITING_PACKETS: usize = 1_024;

/// A message about runs as JSON, with the process that receives it. `None`: all agents.
pub(crate) type Packet = Arc<(Option<String>, String)>;

/// Master that votes in memory. Its data ends with the process. Cloning it is cheap.
#[derive(Clone, Debug)]
pub struct MemoryMaster {
    node: Arc<Mutex<ModelNode>>,
    messages: broadcast::Sender<NodeMessage>,
    /// Last heartbeat of each long call, by its nonce.
    pub(crate) heartbeats: Arc<Mutex<BTreeMap<String, tokio::time::Instant>>>,
    /// History of runs.
    pub(crate) history: MemoryLists,
    /// Messages between the leader and delegates.
    pub(crate) delegates: broadcast::Sender<Packet>,
}

impl Default for MemoryMaster {
    fn default() -> Self {
        Self {
            node: Arc::new(Mutex::new(ModelNode::new("memory", Rules::default()))),
            messages: broadcast::Sender::new(MAX_WAITING_MESSAGES),
            heartbeats: Arc::default(),
            history: MemoryLists::default(),
            delegates: broadcast::Sender::new(MAX_WAITING_PACKETS),
        }
    }
}

impl MemoryMaster {
    /// Executes a request by the wall clock, as Redis does, and publishes its messages.
    fn apply(&self, request: &Request) -> Reply {
        let since_1970 = SystemClock.utc().as_nanosecond();
        let now = Instant::from_nanos(u64::try_from(since_1970).unwrap_or_default());
        let mut node = self.node.lock();
        node.listeners = u32::try_from(self.messages.receiver_count()).unwrap_or(u32::MAX);
        let (reply, messages) = node.apply(now, request);
        for message in messages {
            // It fails only if no agent listens.
            _ = self.messages.send(message);
        }
        reply
    }

    /// Starts a task that executes the commands of one agent. It ends when `stop` is cancelled.
    pub(crate) fn connect(
        &self,
        tasks: &TaskTracker,
        stop: &CancellationToken,
        id: NodeId,
        master: Server,
        events: &mpsc::UnboundedSender<Event>,
    ) -> Node {
        let (commands, receiver) = mpsc::unbounded_channel();
        let serve = self.clone().serve(id, receiver, events.clone());
        let stop = stop.clone();
        let task = async move { stop.run_until_cancelled(serve).await };
        tasks.spawn(task.instrument(info_span!("master", address = "memory")));
        Node::in_memory(master, &commands)
    }

    async fn serve(
        self,
        node: NodeId,
        mut commands: mpsc::UnboundedReceiver<Command>,
        events: mpsc::UnboundedSender<Event>,
    ) {
        let mut messages = self.messages.subscribe();
        _ = events.send(Event::NodeConnected {
            node,
            durable: true,
            hides_restarts: false,
        });
        _ = events.send(Event::Subscribed(node));
        loop {
            let event = tokio::select! {
                command = commands.recv() => match command {
                    Some(Command { call, request, timeout: _ }) => {
                        let reply = self.apply(&request.request);
                        Event::Reply { call, result: Ok(reply) }
                    }
                    None => return,
                },
                message = messages.recv() => match message {
                    Ok(message) => Event::Message { node, message },
                    // The agent has missed messages, as if it had just subscribed again.
                    Err(_) => Event::Subscribed(node),
                },
            };
            _ = events.send(event);
        }
    }
}

/// Makes this master the only one.
impl From<MemoryMaster> for MasterSets {
    fn from(memory: MemoryMaster) -> Self {
        let master = Server {
            name: "memory".to_owned(),
            endpoint: Endpoint::Server(HostPort {
                host: "memory".to_owned(),
                port: 0,
            }),
            db: 0,
            username: None,
            password: None,
            is_password_trimmed: false,
            sentinel_password: None,
            tls: None,
        };
        Self {
            sets: BTreeMap::from([(0, vec![master])]),
            awaits_agents: false,
            memory: Some(memory),
        }
    }
}
