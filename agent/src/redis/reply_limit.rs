//! Ends a connection whose server sends more than the agent can hold.
//!
//! The client library keeps a reply in memory until it is complete, whatever its size. So the stream counts what has
//! arrived since the last reply was handed over, and fails at the limit.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::limits;

/// Memory that a parsed reply needs for each of its lines. A list of short texts needs far more than its bytes.
pub(crate) const LINE_COST: usize = 24;

/// Upper bound of the cost of a Pub/Sub message, without its channel and payload.
const MESSAGE_COST: usize = 10 * LINE_COST;

fn cost(bytes: &[u8]) -> usize {
    let line_ends = memchr::memchr_iter(b'\n', bytes).count();
    bytes.len() + line_ends * LINE_COST
}

/// Estimated bytes that a connection has received and its caller has not read yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Buffered(Arc<AtomicUsize>);

impl Buffered {
    /// Records that a request has its reply. Replies arrive in order, so none completes while a later one grows.
    pub(super) fn release_reply(&self) {
        self.0.store(0, Ordering::Relaxed);
    }

    /// Records that a subscriber has taken a message. Those that wait for it still count.
    pub(super) fn release_message(&self, message: &redis::Msg) {
        let cost =
            cost(message.get_payload_bytes()) + message.get_channel_name().len() + MESSAGE_COST;
        self.0
            .update(Ordering::Relaxed, Ordering::Relaxed, |bytes| {
                bytes.saturating_sub(cost)
            });
    }
}

/// Stream that fails when too much is buffered.
#[derive(Debug)]
pub(super) struct Limited<S> {
    stream: S,
    buffered: Buffered,
}

impl<S> Limited<S> {
    pub(super) fn new(stream: S) -> (Self, Buffered) {
        let buffered = Buffered::default();
        let limited = Self {
            stream,
            buffered: buffered.clone(),
        };
        (limited, buffered)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Limited<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        let added = cost(&buffer.filled()[before..]);
        if self.buffered.0.fetch_add(added, Ordering::Relaxed) + added > limits::reply_bytes() {
            buffer.set_filled(before);
            return Poll::Ready(Err(limits::exceeded("a reply of Redis is")));
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Limited<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
