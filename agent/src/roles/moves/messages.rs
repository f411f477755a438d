//! Relays Pub/Sub messages between the two servers while pods use both.
//!
//! The relay receives its own messages too. It counts them by their text, so it relays each message of the app once.
//! Two relays would repeat the messages of each other forever. So the relay renews its lease before each batch.

use std::collections::HashMap;

use futures::{StreamExt as _, stream};
use tokio::time::{Instant, timeout};

use super::{Mover, POLL_INTERVAL};
use crate::redis::dial;
use crate::roles::transfer::server::{Error, OpenServer};
use crate::roles::transfer::wait_reason::WaitReason;

/// Maximum number of messages in one batch.
const BATCH: usize = 256;

impl Mover {
    pub(super) async fn relay(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
        channel: &str,
    ) -> Result<(), Error> {
        if !self.spec.rolling {
            return Ok(());
        }
        let probe = self.key(&self.pod.process);
        let old =
            from.connection_with_address(dial::subscribe(&from.master, &[channel, &probe]).await)?;
        let receivers: u64 = to.query(redis::cmd("PUBLISH").arg(&probe).arg("")).await?;
        if receivers > 0 {
            // Both are databases of one server, which share their channels.
            tracing::debug!("relays no messages, because both addresses lead to one server");
            return Ok(());
        }
        let new = to.connection_with_address(dial::subscribe(&to.master, &[channel]).await)?;
        // A `side` is an index into `servers`. A subscription that ends yields `Err(side)`.
        let servers = [from, to];
        let streams = [old, new].into_iter().enumerate().map(|(side, messages)| {
            let messages =
                messages.map(move |message| Ok((side, message.get_payload_bytes().to_vec())));
            messages.chain(stream::iter([Err(side)]))
        });
        let mut batches = stream::select_all(streams).ready_chunks(BATCH);
        // Texts that this relay has published on each server, and not received yet.
        let mut echoes = [HashMap::<Vec<u8>, u64>::new(), HashMap::new()];
        let mut pinged = Instant::now();

        self.log_wait(WaitReason::OldPodsRun);
        loop {
            self.report_progress();
            let batch = timeout(POLL_INTERVAL, batches.next()).await;
            let mut pipes = [redis::pipe(), redis::pipe()];
            let mut count = 0;
            // A timeout only means that nobody has published.
            for message in batch.ok().flatten().unwrap_or_default() {
                let (side, text) = message.map_err(|side| servers[side].closed())?;
                if let Some(times) = echoes[side].get_mut(&text) {
                    *times -= 1;
                    if *times == 0 {
                        echoes[side].remove(&text);
                    }
                } else {
                    let other = 1 - side;
                    pipes[other].cmd("PUBLISH").arg(channel).arg(&text).ignore();
                    *echoes[other].entry(text).or_default() += 1;
                    count += 1;
                }
            }
            self.acquire_lease(to, count).await?;
            if pinged.elapsed() >= POLL_INTERVAL {
                // Servers close idle connections. The next message would be lost.
                pinged = Instant::now();
                for pipe in &mut pipes {
                    pipe.cmd("PING").ignore();
                }
            }
            for (server, pipe) in servers.iter().zip(&pipes) {
                if !pipe.is_empty() {
                    server.query_all::<()>(pipe).await?;
                }
            }
        }
    }
}
