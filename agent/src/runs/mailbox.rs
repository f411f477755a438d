//! Passes messages from one task of the agent to another that may not exist yet, or any more.
//!
//! The delegate lives as long as the agent, but each term has a new engine. A plain channel would close with its first
//! reader, so each new reader opens the mailbox again.

use parking_lot::Mutex;
use tokio::sync::mpsc;

/// Mailbox with at most one reader. Without a reader, messages are lost.
#[derive(Debug)]
pub struct Mailbox<T>(Mutex<Option<mpsc::UnboundedSender<T>>>);

impl<T> Mailbox<T> {
    pub(super) fn new() -> Self {
        Self(Mutex::new(None))
    }

    /// Returns the messages from now on. An earlier reader gets no more.
    pub(crate) fn open(&self) -> mpsc::UnboundedReceiver<T> {
        let (sender, receiver) = mpsc::unbounded_channel();
        *self.0.lock() = Some(sender);
        receiver
    }

    pub(crate) fn send(&self, message: T) {
        if let Some(sender) = &*self.0.lock() {
            _ = sender.send(message);
        }
    }
}
