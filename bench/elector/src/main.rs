//! Candidates of the agent's election that lead in turn. Prints how long there was no leader, in milliseconds.
//!
//! `cabloy-bench-elector CANDIDATES LEASE-MS SECONDS REDIS-PORT…`, as `bench/go` and `bench/node/redlock.js`. It is a
//! program of its own, so that it is optimised and built with the same dependencies as the agent. With the variable
//! `SCHEDULES`, the ledger has the states of that many schedules. `HOSTS` lists the hosts of the ports, with commas.

use std::time::{Duration, Instant};

use cabloy_agent::{
    election::{Candidacy, Elector, Masters, Pod, Role, Timing},
    redis::Server,
};
use cabloy_engine::{record_id::RecordId, schedule::ScheduleState};
use cabloy_model::redis_client::{Endpoint, HostPort};
use cabloy_redlock::ledger::{Put, PutError};
use cabloy_redlock::record::Data;
use futures::future::select_all;
use jiff::{Timestamp, ToSpan as _};
use serde_json::json;
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Number of terms in which the leader tries to fill the ledger.
const MAX_TERMS: u32 = 5;

/// A candidate with its own thread. When it is dropped, it ends without a word, as in a crash.
struct Candidate {
    elector: Elector,
    runtime: Option<Runtime>,
}

impl Drop for Candidate {
    fn drop(&mut self) {
        // A runtime that is dropped in async code panics, which would hide the error that `main` returns.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Candidate {
    fn start(name: &str, masters: Masters, timing: Timing) -> std::io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?;
        let pod = Pod {
            name: name.to_owned(),
            uid: name.to_owned(),
        };
        let elector = {
            let _guard = runtime.enter();
            let tasks = TaskTracker::new();
            let shutdown = CancellationToken::new();
            Elector::spawn(&tasks, shutdown, pod, masters, timing, "bench/elector")
        };
        elector.set_candidacy(Candidacy::Candidate);
        let runtime = Some(runtime);
        Ok(Self { elector, runtime })
    }

    async fn save(&self, puts: Vec<Put>) -> Result<(), PutError> {
        let Role::Leader(term) = self.elector.watch().borrow().clone() else {
            return Err(PutError::TermLost);
        };
        let results = self.elector.ledger().put(&term, puts).await;
        results.into_iter().collect()
    }

    async fn leads(&self) {
        let mut role = self.elector.watch();
        let leads = role.wait_for(|role| matches!(role, Role::Leader(_))).await;
        if leads.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Waits until a candidate leads, and returns its index.
async fn leader(candidates: &[Candidate]) -> usize {
    let all = candidates
        .iter()
        .map(|candidate| Box::pin(candidate.leads()));
    select_all(all).await.1
}

/// Returns the states of schedules that have run many times.
fn schedule_states(count: u32) -> anyhow::Result<Vec<Put>> {
    let now = Timestamp::from_second(Timestamp::now().as_second())?;
    let mut state = ScheduleState::new(now, now, "0 * * * * * UTC".to_owned(), false);
    for minute in 0..100 {
        let result = json!({"tick": now + minute.minutes(), "verdict": "Done", "attempts": 1,
            "at": now + minute.minutes() + 123.milliseconds()});
        state.add(serde_json::from_value(result)?);
    }
    let put = |index| Put {
        id: RecordId::State(&format!("schedule-{index}")).to_string(),
        attempt: 0,
        nonce: "m".to_owned(),
        data: Data::new(&state),
    };
    Ok((0..count).map(put).collect())
}

/// Lets the leader save the records.
///
/// The candidates start together, so a loser can leave a higher promise on one master. The winner then replaces its
/// first term within milliseconds (PROTOCOL 2).
async fn fill_ledger(candidates: &[Candidate], puts: &[Put]) -> anyhow::Result<()> {
    for _ in 0..MAX_TERMS {
        let current = &candidates[leader(candidates).await];
        match current.save(puts.to_vec()).await {
            Err(PutError::TermLost) => eprintln!("a term ended before the ledger was filled"),
            result => return Ok(result?),
        }
    }
    anyhow::bail!("no leader has filled the ledger in {MAX_TERMS} terms")
}

fn master(host: &str, port: u16) -> Server {
    Server {
        name: format!("{host}:{port}"),
        endpoint: Endpoint::Server(HostPort {
            host: host.to_owned(),
            port,
        }),
        db: 0,
        username: None,
        password: None,
        is_password_trimmed: false,
        sentinel_password: None,
        tls: None,
    }
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<u64> = std::env::args()
        .skip(1)
        .map(|text| text.parse::<u64>())
        .collect::<Result<_, _>>()?;
    let [count, lease, seconds, ports @ ..] = &arguments[..] else {
        anyhow::bail!("CANDIDATES LEASE-MS SECONDS REDIS-PORT…");
    };
    let hosts = std::env::var("HOSTS").unwrap_or_else(|_| "127.0.0.1".to_owned());
    let masters: Masters = hosts
        .split(',')
        .cycle()
        .zip(ports)
        .map(|(host, port)| u16::try_from(*port).map(|port| master(host, port)))
        .collect::<Result<_, _>>()?;
    let timing = Timing {
        ttl: Duration::from_millis(*lease),
    };
    let start = |index| Candidate::start(&format!("candidate-{index}"), masters.clone(), timing);
    let mut candidates: Vec<_> = (0..*count).map(start).collect::<Result<_, _>>()?;

    // Other libraries poll. So each term lasts long enough that the others wait at different points of their interval.
    let term = || sleep(Duration::from_millis(rand::random_range(10..50)));
    let milliseconds = |since: Instant| since.elapsed().as_secs_f64() * 1e3;
    let mut hand_overs = Vec::new();
    leader(&candidates).await;
    if let Ok(count) = std::env::var("SCHEDULES") {
        fill_ledger(&candidates, &schedule_states(count.parse()?)?).await?;
    }
    let begun = Instant::now();
    while begun.elapsed().as_secs() < *seconds || hand_overs.len() < 10 {
        let current = leader(&candidates).await;
        let current = candidates.swap_remove(current);
        term().await;
        let left = Instant::now();
        current.elector.resign().await;
        leader(&candidates).await;
        hand_overs.push(milliseconds(left));
        current.elector.set_candidacy(Candidacy::Candidate);
        candidates.push(current);
    }
    let current = leader(&candidates).await;
    let current = candidates.swap_remove(current);
    term().await;
    let left = Instant::now();
    drop(current);
    leader(&candidates).await;
    let crash = milliseconds(left);
    println!("{}", json!({"handOvers": hand_overs, "crash": crash}));
    Ok(())
}
