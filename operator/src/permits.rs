//! Limits concurrent work, so that namespaces whose requests hang do not stop the others.
//!
//! A webhook or a network policy can make each request of a namespace hang, and often concerns several namespaces. So
//! each namespace has only a share of the permits. And work that takes long changes to a larger pool, because it mostly
//! waits: its permit then goes to the next piece of work.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// Time after which work counts as slow.
const SLOW_AFTER: Duration = Duration::from_millis(500);

/// Number of permits for slow work, for each other permit. It is bounded, because on an overloaded API server all work
/// is slow.
const SLOW_PER_PERMIT: usize = 8;

/// Permits for all namespaces together, of which each namespace may hold a share.
pub struct Permits {
    quick: Semaphore,
    slow: Semaphore,
    share: usize,
    /// A namespace has a semaphore while a task holds one of its permits, or waits for one.
    namespaces: Mutex<HashMap<String, Weak<Semaphore>>>,
}

impl Permits {
    #[must_use]
    pub fn new(all: usize, share: usize) -> Self {
        Self {
            quick: Semaphore::new(all),
            slow: Semaphore::new(all * SLOW_PER_PERMIT),
            share,
            namespaces: Mutex::default(),
        }
    }

    /// Does `work` when it gets a permit. Work beyond the share of its namespace takes no place in the common queue.
    pub async fn run<T>(&self, namespace: &str, work: impl Future<Output = T>) -> T {
        // The semaphores are never closed.
        let _own = self.semaphore_of(namespace).acquire_owned().await;
        let quick = self.quick.acquire().await;
        let change_pool = async {
            tokio::time::sleep(SLOW_AFTER).await;
            self.slow.acquire().await
        };

        let mut work = pin!(work);
        let _slow = tokio::select! {
            result = &mut work => return result,
            slow = change_pool => slow,
        };
        drop(quick);
        work.await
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
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::future::join_all;
    use tokio::time::{sleep, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn work_that_hangs_stays_within_its_share_and_its_pool_and_stops_no_other() {
        for (namespaces, started, other_runs) in [(1, 2, true), (5, 10, true), (20, 27, false)] {
            let permits = Permits::new(3, 2);
            let count = AtomicUsize::new(0);
            let hang = async |index: usize| {
                let work = async {
                    count.fetch_add(1, Ordering::Relaxed);
                    std::future::pending::<()>().await;
                };
                permits.run(&(index % namespaces).to_string(), work).await;
            };
            let other = async {
                sleep(Duration::from_secs(10)).await;
                timeout(SLOW_AFTER, permits.run("other", async {})).await
            };
            tokio::select! {
                _ = join_all((0..100).map(hang)) => unreachable!(),
                result = other => assert_eq!(result.is_ok(), other_runs, "{namespaces}"),
            }
            assert_eq!(count.into_inner(), started, "{namespaces}");
        }
    }
}
