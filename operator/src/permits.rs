//! Limits concurrent work, so that no namespace can take all of it.
//!
//! A webhook or a network policy can make each request of one namespace hang. The others must still get their turn.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Permits for all namespaces together, of which each namespace may hold a share.
pub struct Permits {
    all: Arc<Semaphore>,
    share: usize,
    /// A namespace has a semaphore while a task holds one of its permits, or waits for one.
    namespaces: Mutex<HashMap<String, Weak<Semaphore>>>,
}

/// Allows one piece of work until it is dropped.
pub struct Permit {
    _of_namespace_and_all: [Option<OwnedSemaphorePermit>; 2],
}

impl Permits {
    #[must_use]
    pub fn new(all: usize, share: usize) -> Self {
        Self {
            all: Arc::new(Semaphore::new(all)),
            share,
            namespaces: Mutex::default(),
        }
    }

    /// Waits for a permit. Work that exceeds the share of its namespace takes no place in the common queue.
    pub async fn acquire(&self, namespace: &str) -> Permit {
        // The semaphores are never closed.
        let own = self.semaphore_of(namespace).acquire_owned().await.ok();
        let common = Arc::clone(&self.all).acquire_owned().await.ok();
        Permit {
            _of_namespace_and_all: [own, common],
        }
    }

    fn semaphore_of(&self, namespace: &str) -> Arc<Semaphore> {
        let mut namespaces = self.namespaces.lock();
        if let Some(semaphore) = namespaces.get(namespace).and_then(Weak::upgrade) {
            return semaphore;
        }
        namespaces.retain(|_, semaphore| semaphore.strong_count() > 0);
        let semaphore = Arc::new(Semaphore::new(self.share));
        namespaces.insert(namespace.to_owned(), Arc::downgrade(&semaphore));
        semaphore
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::{FutureExt as _, poll};

    use super::*;

    #[tokio::test]
    async fn a_namespace_holds_only_its_share_and_each_permit_that_ends_is_taken_at_once() {
        let permits = Permits::new(3, 2);
        let held = [permits.acquire("slow").await, permits.acquire("slow").await];
        let mut third = pin!(permits.acquire("slow"));
        assert!(poll!(&mut third).is_pending());
        let other = permits.acquire("other").now_or_never();
        assert!(other.is_some());
        assert!(permits.acquire("further").now_or_never().is_none());
        drop(held);
        assert!(poll!(&mut third).is_ready());
    }
}
