//! Electors on real Redis servers, each with its own threads.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use cabloy_agent::clock::{Clock as _, Instant, SystemClock};
use cabloy_agent::{
    election::{
        Candidacy, ElectionStatus, Elector, MasterSets, Masters, Owner, Pod, Role, Term, Timing,
    },
    redis::Server,
};
use cabloy_model::redis_client::{Endpoint, HostPort};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::stalls::StallMonitor;
use cabloy_testkit::wait;
use futures::future::select_all;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub const TTL: Duration = Duration::from_millis(1500);
pub const TIMING: Timing = Timing { ttl: TTL };
/// Timing for tests that never wait until a lease expires. Such a lease outlasts a stall of the machine.
pub const LONG: Timing = Timing {
    ttl: Duration::from_secs(10),
};
/// Timeout for steps that take milliseconds on an idle machine.
pub const SOON: Duration = Duration::from_secs(30);
pub const LOCK: &str = "cabloy:{prod/shop}:lock";

/// All terms that started in a test, in order.
pub type Terms = Arc<Mutex<Vec<Term>>>;

/// An agent with its own threads, so that a test can kill it.
pub struct Agent {
    pub name: String,
    runtime: Option<Runtime>,
    pub elector: Elector,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

impl Agent {
    pub fn start(name: &str, masters: impl Into<MasterSets>, terms: &Terms) -> Self {
        Self::start_with(TIMING, name, masters, terms)
    }

    pub fn start_with(
        timing: Timing,
        name: &str,
        masters: impl Into<MasterSets>,
        terms: &Terms,
    ) -> Self {
        let agent = Self::idle(timing, name, masters, terms);
        agent.elector.set_candidacy(Candidacy::Candidate);
        agent
    }

    /// Starts an agent that is no candidate yet.
    pub fn idle(timing: Timing, name: &str, masters: impl Into<MasterSets>, terms: &Terms) -> Self {
        // Set `RUST_LOG=cabloy_agent=trace` to see every event and action.
        let filter = tracing_subscriber::EnvFilter::from_default_env();
        _ = tracing_subscriber::fmt()
            .with_env_filter(filter)
            .with_test_writer()
            .try_init();
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let tasks = TaskTracker::new();
        let shutdown = CancellationToken::new();
        let pod = Pod {
            name: name.to_owned(),
            uid: format!("uid-{name}"),
        };
        let elector = {
            let _guard = runtime.enter();
            Elector::spawn(&tasks, shutdown.clone(), pod, masters, timing, "prod/shop")
        };
        let mut role = elector.watch();
        let terms = terms.clone();
        runtime.spawn(async move {
            while role.changed().await.is_ok() {
                let Role::Leader(term) = role.borrow_and_update().clone() else {
                    continue;
                };
                let mut terms = terms.lock().unwrap();
                for earlier in &*terms {
                    assert!(
                        earlier.token() < term.token(),
                        "token {} after {}",
                        term.token(),
                        earlier.token()
                    );
                }
                terms.push(term);
            }
        });
        Self {
            name: name.to_owned(),
            runtime: Some(runtime),
            elector,
            tasks,
            shutdown,
        }
    }

    /// Stops all threads without releasing anything, like SIGKILL.
    pub fn kill(mut self) {
        self.runtime.take().unwrap().shutdown_background();
    }

    pub async fn stop(self) {
        self.shutdown.cancel();
        self.tasks.close();
        tokio::time::timeout(SOON, self.tasks.wait())
            .await
            .expect("all tasks end");
    }

    pub fn term(&self) -> Option<Term> {
        match &*self.elector.watch().borrow() {
            Role::Leader(term) => Some(term.clone()),
            Role::Follower { .. } => None,
        }
    }

    pub fn leads(&self) -> bool {
        self.term().is_some_and(|term| term.may_claim())
    }

    pub fn status(&self) -> ElectionStatus {
        self.elector.status()
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

pub fn servers<const N: usize>() -> [Redis; N] {
    std::array::from_fn(|_| Redis::start())
}

pub fn at(addr: SocketAddr) -> Endpoint {
    Endpoint::Server(HostPort {
        host: addr.ip().to_string(),
        port: addr.port(),
    })
}

pub fn masters<'a>(servers: impl IntoIterator<Item = &'a Redis>) -> Masters {
    let master = |(index, redis): (usize, &Redis)| Server {
        name: format!("m{index}"),
        endpoint: at(redis.addr()),
        db: 0,
        username: None,
        password: None,
        is_password_trimmed: false,
        sentinel_password: None,
        tls: None,
    };
    servers.into_iter().enumerate().map(master).collect()
}

pub fn start<const N: usize>(
    masters: &(impl Into<MasterSets> + Clone),
    terms: &Terms,
) -> Vec<Agent> {
    start_with::<N>(TIMING, masters, terms)
}

pub fn start_with<const N: usize>(
    timing: Timing,
    masters: &(impl Into<MasterSets> + Clone),
    terms: &Terms,
) -> Vec<Agent> {
    let start = |index| {
        let name = format!("shop-{index}");
        Agent::start_with(timing, &name, masters.clone(), terms)
    };
    (0..N).map(start).collect()
}

/// Measures how long this process and the servers cannot run.
pub fn watch_stalls(servers: &[Redis]) -> StallMonitor {
    StallMonitor::watch(servers.iter().map(Redis::pid).chain([std::process::id()]))
}

/// Ends the measurement, and returns how long the machine stalled. Returns `None` if the term has ended because of
/// that.
pub fn stalled_in(term: &Term, stalls: StallMonitor) -> Option<Duration> {
    let is_over = !term.may_claim();
    let stalled = stalls.finish();
    assert!(
        !is_over || stalled > TTL / 5,
        "the leader lost its term, and the machine stalled for only {stalled:?}"
    );
    (!is_over).then_some(stalled)
}

/// Runs a test that returns `None` if a stall of the machine has ended its term, until it gets through.
pub async fn despite_stalls(test: impl AsyncFn() -> Option<()>) {
    for _ in 0..5 {
        if test().await.is_some() {
            return;
        }
    }
    let thread = std::thread::current();
    let reason = "the machine stalled in each of five runs";
    cabloy_testkit::skip::not_run(thread.name().unwrap_or_default(), &reason);
}

/// Waits until one of the agents leads. Returns its index and its term.
pub async fn leader<'a>(agents: impl IntoIterator<Item = &'a Agent>) -> (usize, Term) {
    let leading = agents.into_iter().enumerate().map(|(index, agent)| {
        let mut role = agent.elector.watch();
        Box::pin(async move {
            let term = match &*role
                .wait_for(|role| matches!(role, Role::Leader(_)))
                .await
                .unwrap()
            {
                Role::Leader(term) => term.clone(),
                Role::Follower { .. } => unreachable!(),
            };
            (index, term)
        })
    });
    tokio::time::timeout(SOON, select_all(leading))
        .await
        .expect("nobody leads")
        .0
}

/// Waits until a leader holds the lock on all servers, and removes earlier terms from `terms`. If rivals start together,
/// a leader may need a second term to get there.
pub async fn leader_on_all(agents: &[Agent], servers: &[Redis], terms: &Terms) -> (usize, Term) {
    let (index, term) = wait::until("a leader with all locks", SOON, async || {
        let (index, term) = leader(agents).await;
        let holds_all = servers.iter().all(|server| holds_lock(&term, server));
        holds_all.then_some((index, term))
    })
    .await;
    let mut terms = terms.lock().unwrap();
    terms.retain(|other| other.token() >= term.token());
    (index, term)
}

/// Returns whether the lock on this server is that of the term.
pub fn holds_lock(term: &Term, server: &Redis) -> bool {
    let owner: Option<String> = server.run(&["GET", LOCK]);
    owner.is_some_and(|owner| owner.ends_with(&format!(":{}", term.token())))
}

pub async fn follows(agent: &Agent, leader: &str) {
    let mut role = agent.elector.watch();
    let is = |role: &Role| match role {
        Role::Follower {
            leader: Some(Owner::Agent { agent, .. }),
        } => agent.pod == leader,
        _ => false,
    };
    let seen = tokio::time::timeout(SOON, role.wait_for(is)).await.is_ok();
    assert!(seen, "{leader} is not seen to lead: {:#?}", agent.status());
}

pub fn now() -> Instant {
    SystemClock.now()
}

/// Returns the number of commands that agents have sent to a server. Commands inside scripts and those of the tests are
/// not counted.
pub fn commands_run(server: &Redis) -> u32 {
    const NOT_THEIRS: [&str; 14] = [
        "client", "del", "get", "hdel", "hget", "hgetall", "hmget", "hset", "info", "pexpire",
        "pttl", "publish", "set", "time",
    ];
    let stats: String = server.run(&["INFO", "commandstats"]);
    let calls = stats
        .lines()
        .filter_map(|line| line.strip_prefix("cmdstat_")?.split_once(":calls="));
    let theirs = calls.filter(|(name, _)| {
        !name
            .split('|')
            .next()
            .is_some_and(|command| NOT_THEIRS.contains(&command))
    });
    theirs
        .map(|(_, calls)| calls.split(',').next().unwrap().parse::<u32>().unwrap())
        .sum()
}

/// Waits until `agents` agents have subscribed to each server. After that, they send no more commands for it.
pub async fn listen(servers: &[Redis], agents: usize) {
    for server in servers {
        let listeners = || {
            server
                .run::<String>(&["CLIENT", "LIST", "TYPE", "pubsub"])
                .lines()
                .count()
        };
        wait::until("all agents to listen", SOON, async || listeners() == agents).await;
    }
}
