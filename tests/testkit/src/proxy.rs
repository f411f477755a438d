//! A stable address for a changing server, like a Service or the primary endpoint of a managed Redis.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// Listens until it is dropped.
#[derive(Debug)]
pub struct Proxy {
    addr: SocketAddr,
    target: Arc<Mutex<Vec<SocketAddr>>>,
    trips: Arc<Trips>,
    _tasks: JoinSet<()>,
}

/// Logical clocks of both sides. Data carries the clock of its sender, so requests that travel together count once.
#[derive(Debug, Default)]
struct Trips {
    clients: AtomicU64,
    server: AtomicU64,
}

impl Proxy {
    /// Starts a proxy that adds `latency` to each round trip.
    ///
    /// # Panics
    /// No port is free.
    pub async fn start(target: SocketAddr, latency: Duration) -> Self {
        Self::try_start(target, latency)
            .await
            .unwrap_or_else(|error| panic!("proxy: {error}"))
    }

    async fn try_start(target: SocketAddr, latency: Duration) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let addr = listener.local_addr()?;
        let target = Arc::new(Mutex::new(vec![target]));
        let mut tasks = JoinSet::new();
        let trips = Arc::default();
        tasks.spawn(accept(
            listener,
            Arc::clone(&target),
            latency / 2,
            Arc::clone(&trips),
        ));
        Ok(Self {
            addr,
            target,
            trips,
            _tasks: tasks,
        })
    }

    /// Returns the address on which it listens.
    #[must_use]
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Returns the number of round trips in a row. Requests that are sent together count as one.
    #[must_use]
    pub fn round_trips(&self) -> u64 {
        self.trips.clients.load(Ordering::Relaxed) / 2
    }

    /// Sends new connections to `target`. Open connections keep their server.
    pub fn switch_to(&self, target: SocketAddr) {
        self.balance(&[target]);
    }

    /// Sends new connections to the targets in turn.
    pub fn balance(&self, targets: &[SocketAddr]) {
        *self.target.lock() = targets.to_vec();
    }
}

async fn accept(
    listener: TcpListener,
    target: Arc<Mutex<Vec<SocketAddr>>>,
    delay: Duration,
    trips: Arc<Trips>,
) {
    let mut connections = JoinSet::new();
    loop {
        let accepted = listener.accept().await;
        let (client, _) = accepted.unwrap_or_else(|error| panic!("proxy: {error}"));
        target.lock().rotate_left(1);
        let Some(target) = target.lock().last().copied() else {
            continue;
        };
        let trips = Arc::clone(&trips);
        connections.spawn(async move {
            let Ok(server) = TcpStream::connect(target).await else {
                return;
            };
            let (client_read, client_write) = client.into_split();
            let (server_read, server_write) = server.into_split();
            tokio::join!(
                copy(
                    client_read,
                    server_write,
                    delay,
                    [&trips.clients, &trips.server]
                ),
                copy(
                    server_read,
                    client_write,
                    delay,
                    [&trips.server, &trips.clients]
                )
            );
        });
    }
}

/// Copies data with a delay, until either side closes.
async fn copy(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    delay: Duration,
    [sender, receiver]: [&AtomicU64; 2],
) {
    let (parts, mut arrived) = mpsc::unbounded_channel::<(Instant, u64, Vec<u8>)>();
    let read = async move {
        let mut buffer = vec![0; 64 * 1024];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            let clock = sender.load(Ordering::Relaxed);
            let _ = parts.send((Instant::now() + delay, clock, buffer[..length].to_vec()));
        }
    };
    let write = async {
        while let Some((at, clock, part)) = arrived.recv().await {
            sleep_until(at).await;
            receiver.fetch_max(clock + 1, Ordering::Relaxed);
            if to.write_all(&part).await.is_err() {
                return;
            }
        }
        let _ = to.shutdown().await;
    };
    tokio::join!(read, write);
}
