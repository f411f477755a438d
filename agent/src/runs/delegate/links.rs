//! Carries the messages of leader and delegates by Pub/Sub.
//!
//! Any master may be down, and Pub/Sub stores nothing. So each message goes over every master, and one working master
//! is enough. A message may arrive several times, or not at all.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::any_pod::{Envelope, Message};
use cabloy_model::names::KEY_PREFIX;
use cabloy_redlock::ErrorKind;
use futures::StreamExt as _;
use tokio::sync::{broadcast, mpsc};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::masters::memory::{MemoryMaster, Packet};
use crate::redis::Server;
use crate::redis::dial;
use crate::redis::error::NodeError;

/// Field of a message with the id of its installation.
const INSTALLATION: &str = "installation";

/// Maximum number of messages that wait for one master. Further ones are lost.
const MAX_WAITING: usize = 10_000;

/// Maximum size of a message, in bytes. No call is larger than the `ConfigMap` that describes it.
const MAX_MESSAGE: usize = 1 << 20;

/// Maximum number of messages in one pipeline.
const MAX_BATCH: usize = 500;

/// Maximum time without a message, such as the leader's discovery. After it, the connection may lead to a former
/// master.
const MAX_SILENCE: Duration = Duration::from_secs(5);

/// The same limit before the first message of a connection. Most apps with several workloads never need one.
const MAX_IDLE: Duration = Duration::from_mins(2);

/// Delay before a broken link connects again.
const RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// Links to all masters in the files, also to those that the ledger moves to.
#[derive(Debug)]
pub(super) struct Links {
    process: String,
    memory: Option<MemoryMaster>,
    received: mpsc::UnboundedSender<Message>,
    /// Id of the installation. Others may use the same channel.
    installation: Option<String>,
    /// Queues of the links, by the hash of address and credentials. A link ends when its queue is dropped.
    queues: BTreeMap<u128, mpsc::Sender<Packet>>,
    tasks: JoinSet<()>,
}

impl Links {
    pub(super) fn new(
        process: String,
        memory: Option<MemoryMaster>,
        received: mpsc::UnboundedSender<Message>,
    ) -> Self {
        Self {
            process,
            memory,
            received,
            installation: None,
            queues: BTreeMap::new(),
            tasks: JoinSet::new(),
        }
    }

    pub(super) fn is_open(&self) -> bool {
        !self.queues.is_empty()
    }

    /// Opens links to the masters of `loaded`, and closes all others.
    pub(super) fn follow(&mut self, loaded: Option<&LoadedConfig>) {
        // Free the tasks of links that have ended.
        while self.tasks.try_join_next().is_some() {}
        let Some(loaded) = loaded else {
            return self.queues.clear();
        };
        let id = loaded
            .file
            .installation
            .as_ref()
            .map(|installation| &installation.id);
        if self.installation.as_ref() != id {
            self.installation = id.cloned();
            self.queues.clear();
        }

        let wanted: BTreeMap<_, _> = match self.memory {
            // The master in memory needs one link, and has no address.
            Some(_) => [(0, None)].into(),
            None => loaded
                .masters
                .sets
                .values()
                .flatten()
                .map(|master| (master.credentials_digest(), Some(master)))
                .collect(),
        };
        self.queues.retain(|key, _| wanted.contains_key(key));
        for (key, master) in wanted {
            if self.queues.contains_key(&key) {
                continue;
            }
            let (queue, waiting) = mpsc::channel(MAX_WAITING);
            self.queues.insert(key, queue);
            let link = Link {
                installation: self.installation.clone(),
                process: self.process.clone(),
                received: self.received.clone(),
                waiting,
            };
            if let Some(memory) = &self.memory {
                self.tasks.spawn(link.over_memory(memory.delegates.clone()));
            } else if let Some(master) = master {
                // Pub/Sub ignores databases, and two installations may differ only in theirs.
                let channel = format!(
                    "{KEY_PREFIX}{{{}}}:runners:{}",
                    loaded.file.cluster, master.db
                );
                let span = tracing::info_span!("link", master = master.address());
                self.tasks
                    .spawn(link.over_redis(master.clone(), channel).instrument(span));
            }
        }
    }

    pub(super) fn send(&self, Envelope { to, message }: &Envelope) {
        let text = match (to, &self.installation) {
            (None, Some(id)) => with_installation(message, id),
            _ => serde_json::to_string(message).unwrap_or_default(),
        };
        let packet = Arc::new((to.clone(), text));
        for queue in self.queues.values() {
            // Any message may be lost.
            queue
                .try_send(Arc::clone(&packet))
                .or_log("queue a message about runs for a master");
        }
    }

    pub(super) async fn close(mut self) {
        self.tasks.shutdown().await;
    }
}

/// Task of one link.
struct Link {
    installation: Option<String>,
    process: String,
    received: mpsc::UnboundedSender<Message>,
    waiting: mpsc::Receiver<Packet>,
}

impl Link {
    async fn over_redis(mut self, master: Server, channel: String) {
        let mut reported = None;
        while !self.waiting.is_closed() {
            let Err(error) = self.exchange(&master, &channel).await else {
                reported = None;
                continue;
            };
            if reported != Some(error.kind) {
                reported = Some(error.kind);
                tracing::warn!(node = master.name, %error, "cannot exchange messages about runs");
            }
            sleep(RECONNECT_DELAY).await;
            // Discard the messages that have queued up while the link was broken.
            while self.waiting.try_recv().is_ok() {}
        }
    }

    /// Sends and receives messages until the link is closed, breaks, or is silent.
    async fn exchange(&mut self, master: &Server, channel: &str) -> Result<(), NodeError> {
        let channel_for = |to: Option<&String>| {
            to.map_or_else(
                || channel.to_owned(),
                |process| format!("{channel}:{process}"),
            )
        };
        let failure = |kind, message: &str| NodeError::new(kind, message);
        let direct_channel = channel_for(Some(&self.process));
        let channels = [channel, &direct_channel];
        let opened = async {
            tokio::try_join!(
                dial::subscribe(master, &channels),
                dial::connect(master, Some(MAX_SILENCE))
            )
        };
        let (mut messages, mut connection) =
            dial::with_connect_timeout(master, Box::pin(opened)).await?;

        let receive = async {
            let mut limit = MAX_IDLE;
            while let Ok(message) = timeout(limit, messages.next()).await {
                limit = MAX_SILENCE;
                let message = message
                    .ok_or_else(|| failure(ErrorKind::Unreachable, "the connection was closed"))?;
                let json = message.get_payload_bytes();
                if json.len() > MAX_MESSAGE {
                    return Err(failure(
                        ErrorKind::Protocol,
                        "a message has more than 1 MiB",
                    ));
                }
                // All installations with this name share `channel`, but only this process has its direct channel.
                let is_direct = message.get_channel_name() != channel;
                if is_direct || !is_foreign(json, self.installation.as_deref()) {
                    receive(&self.received, json);
                }
            }
            Ok(())
        };

        let send = async {
            let mut batch = Vec::new();
            while self.waiting.recv_many(&mut batch, MAX_BATCH).await > 0 {
                let mut pipeline = redis::pipe();
                for packet in batch.drain(..) {
                    pipeline
                        .cmd("PUBLISH")
                        .arg(channel_for(packet.0.as_ref()))
                        .arg(&packet.1);
                }
                pipeline.exec_async(&mut connection).await?;
            }
            Ok(())
        };
        tokio::select! {
            ended = receive => ended,
            ended = send => ended,
        }
    }

    async fn over_memory(mut self, all: broadcast::Sender<Packet>) {
        let mut packets = all.subscribe();
        loop {
            tokio::select! {
                packet = self.waiting.recv() => match packet {
                    Some(packet) => _ = all.send(packet),
                    None => return,
                },
                packet = packets.recv() => {
                    // An error means that this link has lagged behind. Any message may be lost.
                    let Ok(packet) = packet else { continue };
                    let (to, json) = &*packet;
                    if to.as_ref().is_none_or(|to| *to == self.process) {
                        receive(&self.received, json.as_bytes());
                    }
                }
            }
        }
    }
}

/// Serializes a message to all agents, and adds the id of its installation.
fn with_installation(message: &Message, id: &str) -> String {
    let mut json = serde_json::json!(message);
    for fields in json
        .as_object_mut()
        .into_iter()
        .flat_map(|kinds| kinds.values_mut())
    {
        fields[INSTALLATION] = id.into();
    }
    json.to_string()
}

/// Returns whether a message comes from another installation. If either id is unknown, it does not.
fn is_foreign(json: &[u8], installation: Option<&str>) -> bool {
    let kinds: BTreeMap<String, serde_json::Value> =
        serde_json::from_slice(json).unwrap_or_default();
    let sender = kinds
        .values()
        .find_map(|fields| fields[INSTALLATION].as_str());
    sender
        .zip(installation)
        .is_some_and(|(sender, installation)| sender != installation)
}

/// Passes a message on. Kinds of a later release are ignored.
fn receive(received: &mpsc::UnboundedSender<Message>, json: &[u8]) {
    let Ok(message) = serde_json::from_slice(json) else {
        // The error could quote the body of a call.
        tracing::debug!(bytes = json.len(), "an unreadable message is ignored");
        return;
    };
    // The receiver closes only when the agent ends.
    _ = received.send(message);
}
