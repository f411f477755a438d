//! Answers the operator's polls for all agents of many resources.
//!
//! The token of a poll tells the resource, and its address tells whether the leader is meant.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Context as _;
use axum::http::{HeaderMap, StatusCode};
use axum::{Json, Router};
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::agent_token::TOKEN_HEADER;
use cabloy_model::names::AGENT_PORT;
use cabloy_model::reports::agent_status::{AgentStatus, AppStatus, ElectionStatus};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Address of each pod that leads. The port is fixed, so agents need addresses of their own.
pub const LEADER_IP: &str = "127.88.32.3";

/// Address of all other pods.
pub const FOLLOWER_IP: &str = "127.88.32.4";

/// Healthy agents, until they are dropped.
pub struct Agents {
    /// Pod that leads each resource, by the resource's token.
    leaders: Arc<Mutex<HashMap<String, String>>>,
    _servers: JoinSet<std::io::Result<()>>,
}

impl Agents {
    pub async fn listen() -> anyhow::Result<Self> {
        let leaders = Arc::<Mutex<HashMap<String, String>>>::default();
        let mut servers = JoinSet::new();
        for ip in [LEADER_IP, FOLLOWER_IP] {
            let leaders = Arc::clone(&leaders);
            let answer = async move |headers: HeaderMap| {
                let token = headers
                    .get(TOKEN_HEADER)
                    .and_then(|token| token.to_str().ok());
                let leaders = leaders.lock().unwrap_or_else(PoisonError::into_inner);
                let leader = token.and_then(|token| leaders.get(token));
                leader
                    .map(|leader| Json(status(leader, ip)))
                    .ok_or(StatusCode::NOT_FOUND)
            };
            let listener = TcpListener::bind((ip, AGENT_PORT)).await?;
            servers.spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
        }
        Ok(Self {
            leaders,
            _servers: servers,
        })
    }

    /// Answers for the pods of a resource from now on.
    pub fn add(&self, resource: &CabloyCluster, leader: &str) -> anyhow::Result<()> {
        let status = resource.status.as_ref().context("no status")?;
        let token = status.agent_token.as_ref().context("no token")?;
        let mut leaders = self.leaders.lock().unwrap_or_else(PoisonError::into_inner);
        leaders.insert(token.expose().to_owned(), leader.to_owned());
        Ok(())
    }
}

fn status(leader: &str, ip: &str) -> AgentStatus {
    let leading = ip == LEADER_IP;
    AgentStatus {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        pod: if leading { leader } else { "follower" }.to_owned(),
        ready: true,
        app: AppStatus {
            healthy: true,
            ..AppStatus::default()
        },
        election: Some(ElectionStatus {
            is_candidate: true,
            leading,
            token: leading.then_some(1),
            leader: Some(leader.to_owned()),
            ..ElectionStatus::default()
        }),
        ..AgentStatus::default()
    }
}
