//! Tests of a master that sentinels replace.

use crate::election_harness::{LOCK, SOON, Terms, leader, masters, start};
use cabloy_agent::redis::role_connections::RoleConnections;
use cabloy_agent::redis::tls::{Certificates, Tls};
use cabloy_agent::{
    election::{NodeError, Term},
    redis::Server,
};
use cabloy_model::redis_client::{Endpoint, HostPort};
use cabloy_testkit::certs::Authority;
use cabloy_testkit::redis::{Redis, Sentinels};
use cabloy_testkit::wait;
use std::time::Duration;

/// Timeout for a failover. If no sentinel gets a majority, they vote again after 20 seconds.
const FAILOVER: Duration = Duration::from_mins(2);

const PASSWORD: &str = "right horse";

/// Ways in which a replica replaces its master.
#[derive(Clone, Copy, Debug)]
enum Failover {
    Planned,
    Killed,
    /// The connections stay open, as when a Kubernetes node is lost.
    Frozen,
}

/// A master, its replica, and the sentinels.
struct Trio {
    old: Redis,
    new: Redis,
    sentinels: Sentinels,
    authority: Option<Authority>,
}

impl Trio {
    fn start(tls: bool) -> Self {
        let authority = tls.then(|| Authority::new().unwrap());
        let redis = || {
            let builder = Redis::builder()
                .password(PASSWORD)
                .setting("masterauth", PASSWORD);
            match &authority {
                Some(authority) => builder.tls(authority, false).start(),
                None => builder.start(),
            }
        };
        let old = redis();
        let new = redis();
        new.replicate(&old);
        let sentinels = Sentinels::start(&old);
        Self {
            old,
            new,
            sentinels,
            authority,
        }
    }

    fn master(&self) -> Server {
        let mut master = masters([&self.old]).remove(0);
        let address = |addr: std::net::SocketAddr| HostPort {
            host: addr.ip().to_string(),
            port: addr.port(),
        };
        master.endpoint = Endpoint::Sentinel {
            sentinels: self.sentinels.addrs().into_iter().map(address).collect(),
            name: Sentinels::MASTER.to_owned(),
            sentinel_password: None,
        };
        master.password = Some(PASSWORD.into());
        master.sentinel_password = Some(PASSWORD.into());
        master.tls = self.authority.as_ref().map(|authority| {
            let certificates = Certificates {
                ca: Some(authority.pem.as_str().into()),
                ..Certificates::default()
            };
            Tls::new(&certificates).unwrap()
        });
        master
    }

    fn fail_over(&self, how: Failover) {
        match how {
            Failover::Planned => self.sentinels.fail_over(),
            Failover::Killed => self.old.kill(),
            Failover::Frozen => self.old.pause(),
        }
    }
}

async fn follows_the_sentinels(tls: bool, how: Failover) {
    let trio = Trio::start(tls);
    let terms = Terms::default();
    let master = trio.master();
    let agents = start::<2>(&vec![master.clone()], &terms);
    let (_, first) = leader(&agents).await;
    let roles = RoleConnections::default();
    let write = async || {
        let mut connection = roles.connection("queue", &master).await?;
        let mut command = redis::cmd("INCR");
        Ok::<i64, NodeError>(command.arg("jobs").query_async(&mut connection).await?)
    };
    wait::until("the first write", SOON, &write).await;

    trio.fail_over(how);
    wait::until(&format!("{how:?}: a later term"), FAILOVER, async || {
        // Sentinels close all connections to a server that they promote.
        let lock: Option<String> = trio.new.try_run(&["GET", LOCK]).ok().flatten();
        let is_later = |term: &Term| term.token() > first.token();
        let later = terms.lock().unwrap().last().is_some_and(is_later);
        if later && lock.is_some() {
            Ok(())
        } else {
            Err(format!("{:#?}", agents[0].status()))
        }
    })
    .await;
    wait::until(&format!("{how:?}: a write"), FAILOVER, &write).await;
    wait::until("the write on the new master", SOON, async || {
        let jobs = trio.new.try_run::<Option<i64>>(&["GET", "jobs"]);
        jobs.is_ok_and(|jobs| jobs.is_some())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn agents_follow_a_planned_failover() {
    follows_the_sentinels(false, Failover::Planned).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn agents_follow_a_planned_failover_over_tls() {
    follows_the_sentinels(true, Failover::Planned).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn agents_find_the_new_master_when_the_old_one_is_killed() {
    follows_the_sentinels(false, Failover::Killed).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn agents_find_the_new_master_when_the_old_one_is_frozen() {
    follows_the_sentinels(false, Failover::Frozen).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_name_is_reported() {
    let trio = Trio::start(false);
    let mut master = trio.master();
    if let Endpoint::Sentinel { name, .. } = &mut master.endpoint {
        "other".clone_into(name);
    }
    let roles = RoleConnections::default();
    wait::until("the reason", SOON, async || {
        let error = roles.connection("queue", &master).await.unwrap_err();
        let is_known = error.message.contains("no master with the name other");
        if is_known { Ok(()) } else { Err(error) }
    })
    .await;
}
