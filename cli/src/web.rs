//! The dashboard: a web page for the user of this computer.
//!
//! * [`request_guard`] decides who may see it.
//! * [`source`] reads the state and carries out requests.
//! * [`routes`] answers requests, with the state in [`cache`] and the common parts in [`frame`].
//! * [`pages`], [`history`], [`activity`] and [`run`] fill the templates, in the language of [`language`].

mod action;
mod activity;
mod cache;
mod failed_jobs;
mod frame;
mod history;
mod language;
pub mod pages;
mod queues;
mod receipt;
mod request_guard;
mod requests;
mod routes;
mod run;
pub mod source;
mod widgets;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use anyhow::Context as _;
use tokio::net::TcpListener;

use self::cache::Shared;
use self::request_guard::Access;
use self::source::Source;

/// First port that the dashboard tries.
const PORT: u16 = 7099;

/// Number of ports that it tries.
const PORTS: u16 = 20;

/// Dashboard that listens, but does not answer yet.
pub struct Dashboard {
    listener: TcpListener,
    shared: Arc<Shared>,
}

impl Dashboard {
    /// Listens on `address`, or on the first free port of this computer.
    ///
    /// # Errors
    /// The port is not free.
    pub async fn bind(source: Source, address: Option<SocketAddr>) -> anyhow::Result<Self> {
        let free = (PORT..PORT + PORTS).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let addresses = address.map_or_else(|| free.collect(), |address| vec![address]);
        let listener = TcpListener::bind(&addresses[..]).await;
        let listener =
            listener.with_context(|| format!("the web page cannot use {}", addresses[0]))?;
        let port = listener.local_addr()?.port();
        let shared = Arc::new(Shared {
            access: Access::new(port),
            source,
            apps: Mutex::default(),
            accepted_at: Mutex::default(),
        });
        Ok(Self { listener, shared })
    }

    /// Returns the address for the user, with the key.
    pub fn address(&self) -> String {
        self.shared.access.address()
    }

    /// Answers requests.
    ///
    /// # Errors
    /// The listener fails.
    pub async fn serve(self) -> io::Result<()> {
        axum::serve(self.listener, routes::router(self.shared)).await
    }
}
