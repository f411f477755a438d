//! Locks among the tests that share a cluster. They are files, because the tests may be separate processes.

use std::fs::File;
use std::io;

use crate::cluster::{Cluster, TEST_RUN};

/// Takes the lock `name` with `File::lock` or `File::lock_shared`. Dropping the file releases it.
pub(crate) async fn lock(cluster: &Cluster, name: &str, take: fn(&File) -> io::Result<()>) -> File {
    let path = cluster.info().dir.join(name);
    let taken = tokio::task::spawn_blocking(move || {
        // Without the queue, further shared locks would pass a test that waits for the exclusive one.
        let queue = File::create(path.with_extension("queue"))?;
        queue.lock()?;
        let file = File::create(path.with_extension("lock"))?;
        take(&file).map(|()| file)
    });
    let taken = taken.await.unwrap_or_else(|error| Err(error.into()));
    taken.unwrap_or_else(|error| panic!("lock {name}: {error}"))
}

/// Does `work` once for a cluster in each run of the tests. A kept cluster thus gets the programs of each run.
///
/// # Panics
/// Panics if the cluster's folder is not writable.
pub async fn once(cluster: &Cluster, name: &str, work: impl Future<Output = ()>) {
    let _turn = lock(cluster, name, File::lock).await;
    let run = std::env::var(TEST_RUN).unwrap_or_else(|_| std::process::id().to_string());
    let mark = cluster.info().dir.join(name).with_extension("done");
    if !std::fs::read_to_string(&mark).is_ok_and(|last| last == run) {
        work.await;
        std::fs::write(&mark, run).unwrap_or_else(|error| panic!("{}: {error}", mark.display()));
    }
}
