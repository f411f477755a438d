//! Opens TCP connections to Redis servers.
//!
//! A machine that disappears does not close its connections. Keepalive probes and a user timeout end them in seconds.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use cabloy_model::redis_client::HostPort;
use redis::io::tcp::socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

/// Interval of the probes on an idle connection.
const KEEPALIVE: Duration = Duration::from_secs(5);

/// Timeout after which a peer that acknowledges nothing counts as unreachable. macOS cannot set it.
#[cfg(target_os = "linux")]
const USER_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn tcp(HostPort { host, port }: &HostPort) -> io::Result<TcpStream> {
    let addresses: Vec<_> = super::dns::addresses(host)
        .await?
        .into_iter()
        .map(|address| SocketAddr::new(address, *port))
        .collect();
    let tcp = TcpStream::connect(&addresses[..]).await?;
    tcp.set_nodelay(true)?;
    let socket = SockRef::from(&tcp);
    socket.set_tcp_keepalive(
        &TcpKeepalive::new()
            .with_time(KEEPALIVE)
            .with_interval(KEEPALIVE)
            .with_retries(2),
    )?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(USER_TIMEOUT))?;
    Ok(tcp)
}
