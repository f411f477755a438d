//! Stays compatible with release 0.1.0-alpha.1 (format 1).
//!
//! No other file of this crate knows its forms, except `masters/lua/former.lua`. That release drained an agent by
//! `POST /drain` on a loopback port, so this module still serves and sends that request.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use axum::Router;
use axum::routing::post;
use cabloy_crds::names::AGENT_FILE;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;

use crate::http::server::{self, ListenError};
use crate::pod::drain_socket::{self, DrainError};
use crate::pod::shutdown::Drainer;

const DEFAULT_PORT: u16 = 7071;

/// Flag of `run` and `drain`.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct ControlPort {
    /// Deprecated: use --state-dir. Loopback port of POST /drain
    #[arg(long, env = "CABLOY_CONTROL_PORT")]
    control_port: Option<u16>,
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

impl ControlPort {
    /// Listens if the user has named a port, or if `agent.json` has format 1.
    pub(crate) async fn listen(
        self,
        config_dir: &Path,
    ) -> Result<Option<TcpListener>, ListenError> {
        if let Some(port) = self.control_port {
            return server::listen(loopback(port)).await.map(Some);
        }
        // The task that watches the files reports a missing or invalid one.
        let text = std::fs::read(config_dir.join(AGENT_FILE)).unwrap_or_default();
        let is_format_1 =
            serde_json::from_slice(&text).is_ok_and(|json| cabloy_crds::former::is_format_1(&json));
        if !is_format_1 {
            return Ok(None);
        }
        let listener = server::listen(loopback(DEFAULT_PORT)).await;
        let listener =
            listener.inspect_err(|error| tracing::warn!(%error, "POST /drain is unavailable"));
        Ok(listener.ok())
    }

    /// Drains the agent on this port. Without a port, drains the agent with this state folder. If the folder does not
    /// exist, the agent may still listen on the default port.
    ///
    /// # Errors
    /// See [`DrainError`].
    pub async fn drain(self, state_dir: &Path) -> Result<(), DrainError> {
        if let Some(port) = self.control_port {
            return request_drain(port).await;
        }
        if !state_dir.exists() && request_drain(DEFAULT_PORT).await.is_ok() {
            return Ok(());
        }
        drain_socket::drain(state_dir).await
    }
}

/// Serves `POST /drain` until `stop`.
pub(crate) async fn serve(listener: TcpListener, drainer: Drainer, stop: CancellationToken) {
    let drain = post(move || async move {
        drainer.drain().await;
        "drained\n"
    });
    server::serve(listener, Router::new().route("/drain", drain), stop).await;
}

async fn request_drain(port: u16) -> Result<(), DrainError> {
    let socket = loopback(port).to_string().into();
    let mut stream = match TcpStream::connect(loopback(port)).await {
        Ok(stream) => stream,
        Err(source) => return Err(DrainError::NoAgent { socket, source }),
    };
    let mut answer = String::new();
    let exchange = async {
        stream.write_all(b"POST /drain HTTP/1.0\r\n\r\n").await?;
        stream.read_to_string(&mut answer).await
    };
    match tokio::time::timeout(drain_socket::TIMEOUT, exchange).await {
        Ok(Ok(_)) if answer.ends_with("\r\n\r\ndrained\n") => Ok(()),
        _ => Err(DrainError::NoAnswer { socket }),
    }
}
