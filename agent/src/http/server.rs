//! Accepts HTTP connections within limits.
//!
//! Without a network policy, any pod can open them. Slow or idle clients must not use up the agent's memory or lock
//! out kubelet's probes. So the number, the age and the request heads of connections are limited.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1::Builder;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use crate::log::OrLog as _;

/// What the clients of a server may use.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Maximum number of connections. A further one closes the oldest, so that probes get through.
    pub connections: usize,
    /// Maximum size of the head of a request, in bytes.
    pub head: usize,
    /// Timeout for the head of a request, and for an idle connection.
    pub head_timeout: Duration,
    /// Maximum time for which a connection takes requests.
    pub age: Duration,
    /// Timeout for the last answer of a connection.
    pub last_answer_timeout: Duration,
}

/// Limits of the agent's own ports.
const LIMITS: Limits = Limits {
    connections: 64,
    head: 16 << 10,
    head_timeout: Duration::from_secs(5),
    age: Duration::from_secs(30),
    last_answer_timeout: Duration::from_secs(5),
};

/// Delay after the process had no file descriptor left for a connection.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// Client of a connection. Each request has it as an extension.
#[derive(Clone, Debug, Default)]
pub(crate) struct Client(CancellationToken);

impl Client {
    pub(crate) fn disconnect(&self) {
        self.0.cancel();
    }
}

/// Error: the agent cannot listen on its port.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}")]
pub struct ListenError {
    address: SocketAddr,
    source: std::io::Error,
}

/// Listens on a port.
///
/// # Errors
/// Returns an error if the port is not available.
pub(crate) async fn listen(address: SocketAddr) -> Result<TcpListener, ListenError> {
    bind(address)
        .await
        .map_err(|source| ListenError { address, source })
}

/// Opens a port. `[::]` means IPv4 and IPv6, or IPv4 alone if the machine has no IPv6.
///
/// # Errors
/// The address cannot be used.
pub async fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    if address.ip() != Ipv6Addr::UNSPECIFIED {
        return TcpListener::bind(address).await;
    }
    let Some(socket) = TcpSocket::new_v6().or_log("listen on IPv6") else {
        return TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await;
    };
    socket2::SockRef::from(&socket).set_only_v6(false)?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(1024)
}

/// Serves routes of the agent until `stop`.
pub(crate) async fn serve(listener: TcpListener, router: Router, stop: CancellationToken) {
    serve_within(LIMITS, listener, router, stop).await;
}

/// Serves routes until `stop`.
pub async fn serve_within(
    limits: Limits,
    listener: TcpListener,
    router: Router,
    stop: CancellationToken,
) {
    let mut tasks = JoinSet::new();
    let mut open: VecDeque<AbortHandle> = VecDeque::new();
    while let Some(accepted) = stop.run_until_cancelled(listener.accept()).await {
        let Some((stream, peer)) = accepted.or_log("accept an HTTP connection") else {
            sleep(ACCEPT_RETRY).await;
            continue;
        };
        while tasks.try_join_next().is_some() {}
        open.retain(|task| !task.is_finished());
        if open.len() >= limits.connections
            && let Some(oldest) = open.pop_front()
        {
            tracing::debug!(%peer, "closing the oldest connection, as too many are open");
            oldest.abort();
        }
        let span = tracing::debug_span!("connection", %peer);
        let connection = answer(limits, stream, router.clone(), stop.clone()).instrument(span);
        open.push_back(tasks.spawn(connection));
        // Let the closed connection free its descriptor and the new one get its answer, before accepting the next.
        tokio::task::yield_now().await;
    }
    while tasks.join_next().await.is_some() {}
}

/// Answers the requests of one connection. Its errors concern only its client.
async fn answer(limits: Limits, stream: TcpStream, router: Router, stop: CancellationToken) {
    let client = Client::default();
    let endpoints = TowerToHyperService::new(router);
    let service = service_fn(|mut request: hyper::Request<hyper::body::Incoming>| {
        request.extensions_mut().insert(client.clone());
        endpoints.call(request)
    });
    let connection = Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.head_timeout)
        .max_buf_size(limits.head)
        .serve_connection(TokioIo::new(stream), service);
    tokio::pin!(connection);
    tokio::select! {
        result = &mut connection => {
            // An idle client also ends with an error, after `head_timeout`.
            if let Err(error) = result {
                tracing::trace!(%error, "the connection has ended");
            }
            return;
        }
        () = client.0.cancelled() => return,
        () = sleep(limits.age) => {}
        () = stop.cancelled() => {}
    }
    connection.as_mut().graceful_shutdown();
    if timeout(limits.last_answer_timeout, connection)
        .await
        .is_err()
    {
        tracing::debug!("closing a connection whose last answer takes too long");
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    /// Starts a server. Returns a function that opens a connection and sends a text.
    async fn server() -> impl AsyncFn(&str) -> TcpStream {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new().route("/", get(async || "ok"));
        tokio::spawn(serve(listener, router, CancellationToken::new()));
        async move |text: &str| {
            let mut stream = TcpStream::connect(address).await.unwrap();
            stream.write_all(text.as_bytes()).await.unwrap();
            stream
        }
    }

    /// Reads until the server closes the connection.
    async fn rest(mut stream: TcpStream) -> String {
        let mut text = Vec::new();
        _ = stream.read_to_end(&mut text).await;
        String::from_utf8(text).unwrap()
    }

    #[tokio::test]
    async fn a_probe_evicts_the_oldest_unfinished_request() {
        let send = server().await;
        let mut slow = VecDeque::new();
        for _ in 0..LIMITS.connections {
            slow.push_back(send("GET / HTTP/1.1\r\n").await);
        }
        let probe = send("GET / HTTP/1.1\r\nconnection: close\r\n\r\n").await;
        assert!(rest(probe).await.ends_with("ok"));
        let mut answers = Vec::new();
        for mut stream in slow.drain(..2) {
            _ = stream.write_all(b"connection: close\r\n\r\n").await;
            answers.push(rest(stream).await.ends_with("ok"));
        }
        assert_eq!(answers, [false, true], "only the oldest is closed");
    }

    #[tokio::test]
    async fn a_long_head_is_refused() {
        let head = format!(
            "GET / HTTP/1.1\r\nconnection: close\r\nx: {}\r\n\r\n",
            "x".repeat(2 * LIMITS.head)
        );
        assert!(!rest(server().await(&head).await).await.ends_with("ok"));
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_connection_is_closed() {
        let stream = server().await("GET /").await;
        assert_eq!(rest(stream).await, "");
    }

    #[tokio::test]
    async fn all_addresses_include_both_families() {
        let listener = bind("[::]:0".parse().unwrap()).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        TcpStream::connect(("::1", port)).await.unwrap();
    }
}
