//! The dashboard: a web page for the user of this computer, or for a team.
//!
//! * [`access`] says who may see the pages, one user or a team. [`admission`] applies that to each request.
//! * [`sign_in`] asks a person for the key of a team.
//! * [`source`] reads the state and carries out requests.
//! * [`routes`] answers requests, with the state in [`cache`] and the common parts in [`frame`].
//! * [`pages`], [`history`], [`activity`] and [`run`] fill the templates, in the language of [`language`].

pub mod access;
mod action;
mod activity;
mod admission;
mod back;
mod cache;
mod failed_jobs;
mod frame;
mod history;
mod job;
mod job_routes;
mod language;
mod layout;
pub mod pages;
mod queues;
mod receipt;
mod requests;
mod routes;
mod run;
mod sign_in;
pub mod source;
mod widgets;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context as _;
use axum::middleware::from_fn_with_state;
use cabloy_agent::http::server::{self, Limits};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use self::access::Access;
use self::access::team::TeamAccess;
use self::access::user::UserAccess;
use self::cache::Shared;
use self::sign_in::offer_form;
use self::source::Source;

/// First port that the dashboard tries.
const PORT: u16 = 7099;

/// Number of ports that it tries.
const PORTS: u16 = 20;

const LIMITS: Limits = Limits {
    // Each browser opens up to six.
    connections: 256,
    // Browsers also send the cookies of login proxies, and of other apps on the same host.
    head: 64 << 10,
    // An open page keeps its connection from one refresh to the next.
    head_timeout: Duration::from_secs(30),
    age: Duration::from_mins(1),
    // A page may wait for the API server, and then for an agent or a log.
    last_answer_timeout: Duration::from_mins(1),
};

/// Dashboard that listens, but does not answer yet.
pub struct Dashboard {
    listener: TcpListener,
    shared: Arc<Shared>,
}

impl Dashboard {
    /// Listens on `address`, or on the first free port of this computer. Without `team`, it creates a key.
    ///
    /// # Errors
    /// The port is not free.
    pub async fn bind(
        source: Source,
        address: Option<SocketAddr>,
        team: Option<TeamAccess>,
    ) -> anyhow::Result<Self> {
        let free = (PORT..PORT + PORTS).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let addresses = address.map_or_else(|| free.collect(), |address| vec![address]);
        let listener = match address {
            Some(address) => server::bind(address).await,
            None => TcpListener::bind(&addresses[..]).await,
        };
        let listener =
            listener.with_context(|| format!("the web page cannot use {}", addresses[0]))?;
        let port = listener.local_addr()?.port();
        let shared = Arc::new(Shared {
            access: team.map_or_else(|| Access::User(UserAccess::new(port)), Access::Team),
            source,
            apps: Mutex::default(),
            accepted_at: Mutex::default(),
            sent_at: Mutex::default(),
        });
        Ok(Self { listener, shared })
    }

    /// Returns the address for the user, with the key. That of a team stays secret.
    pub fn address(&self) -> io::Result<String> {
        Ok(match &self.shared.access {
            Access::User(access) => access.address(),
            Access::Team(access) => format!(
                "http://{}{}/",
                self.listener.local_addr()?,
                access.url.prefix
            ),
        })
    }

    /// Answers requests until the future is dropped.
    pub async fn serve(self) {
        let pages = routes::router(Arc::clone(&self.shared));
        let router = match self.shared.access {
            Access::User(_) => pages,
            Access::Team(_) => pages.layer(from_fn_with_state(self.shared, offer_form)),
        };
        server::serve_within(LIMITS, self.listener, router, CancellationToken::new()).await;
    }
}
