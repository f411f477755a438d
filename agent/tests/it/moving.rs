//! Moves the ledger to other masters while agents run a schedule.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::harness::{Agent, Call, SOON, Stage, schedule, skipped};
use cabloy_model::reports::agent_status::{AgentStatus, ElectionStatus};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::stalls::StallMonitor;
use serde_json::{Value, json};

const TTL: Duration = Duration::from_millis(1_500);
const PERIOD_MS: i64 = 200;

fn set(epoch: u64, servers: &[Redis]) -> Value {
    let port = |redis: &Redis| redis.addr().port();
    set_at(epoch, &servers.iter().map(port).collect::<Vec<_>>())
}

fn set_at(epoch: u64, ports: &[u16]) -> Value {
    let master = |port: &u16| json!({ "host": "127.0.0.1", "port": port, "db": 0 });
    json!({ "epoch": epoch, "masters": ports.iter().map(master).collect::<Vec<_>>() })
}

fn servers(count: usize) -> Vec<Redis> {
    (0..count).map(|_| Redis::start()).collect()
}

fn ticks(calls: &[Call]) -> BTreeSet<i64> {
    calls
        .iter()
        .map(|call| call.tick().as_millisecond())
        .collect()
}

/// Agents with a schedule that calls the app every 200 ms.
struct Moving {
    stage: Stage,
    agents: Vec<Agent>,
    stalls: StallMonitor,
}

impl Moving {
    async fn start(sets: &[Value]) -> Self {
        let stage = Stage::new(0);
        stage.files.edit(|file| {
            file["schedules"] = json!([schedule("a", PERIOD_MS)]);
            file["election"] = json!({ "ttlMs": TTL.as_millis(), "sets": sets });
        });
        let agents = Vec::from(["a", "b", "c"].map(|name| stage.agent(name).start()));
        let pids = agents.iter().map(Agent::pid).chain([std::process::id()]);
        let stalls = StallMonitor::watch(pids);
        let moving = Self {
            stage,
            agents,
            stalls,
        };
        moving.more_ticks(10).await;
        moving
    }

    fn list(&self, sets: &[&Value]) {
        self.stage
            .files
            .edit(|file| file["election"]["sets"] = json!(sets));
    }

    async fn more_ticks(&self, more: usize) {
        let wanted = ticks(&self.stage.calls()).len() + more;
        self.stage
            .calls_until("further ticks", |calls| ticks(calls).len() >= wanted)
            .await;
    }

    async fn leads_in(&self, epoch: u64) -> AgentStatus {
        let leads = |status: &AgentStatus| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.leading && election.epoch == epoch)
        };
        cabloy_testkit::wait::until("a leader by these masters", SOON, async || {
            let mut seen = Vec::new();
            for agent in &self.agents {
                let status = agent.status().await;
                if leads(&status) {
                    return Ok(status);
                }
                seen.push(status.election);
            }
            Err(format!("{seen:#?}"))
        })
        .await
    }

    async fn all(&self, what: &str, is: impl Fn(&ElectionStatus) -> bool) {
        for agent in &self.agents {
            agent
                .until(what, |status| status.election.as_ref().is_some_and(&is))
                .await;
        }
    }

    /// Asserts that each tick was called at most once, and that only skipped ticks are missing.
    async fn assert_none_lost_or_doubled(&self, epoch: u64) {
        let calls = self.stage.calls();
        self.leads_in(epoch).await;
        let skipped = skipped(&self.agents).await;
        let keys: BTreeSet<_> = calls.iter().map(|call| &call.key).collect();
        assert_eq!(
            keys.len(),
            calls.len(),
            "a tick was called twice: {calls:#?}"
        );
        let ticks = ticks(&calls);
        let span = (ticks.last().unwrap() - ticks.first().unwrap()) / PERIOD_MS + 1;
        let absent = u64::try_from(span).unwrap() - ticks.len() as u64;
        assert!(
            absent <= skipped,
            "{absent} of {span} ticks were not called, {skipped} skipped"
        );
    }

    /// Asserts that no call was later than one lease.
    fn assert_none_late(self) {
        let calls = self.stage.calls();
        let stalled = self.stalls.finish();
        let late = calls
            .iter()
            .map(|call| call.at.duration_since(call.tick()).unsigned_abs());
        let latest = late.skip(10).max().unwrap();
        println!("latest call: {latest:?} after its tick");
        assert!(
            latest < TTL + stalled,
            "a tick came {latest:?} late, {stalled:?} of it the machine stood still"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_runs_while_the_ledger_moves_to_other_masters() {
    let sizes = [1, 1, 3, 3, 1];
    let redis: Vec<_> = sizes.into_iter().map(servers).collect();
    let sets: Vec<_> = (1..)
        .zip(&redis)
        .map(|(epoch, redis)| set(epoch, redis))
        .collect();
    let moving = Moving::start(&sets[..1]).await;
    for (index, pair) in sets.windows(2).enumerate() {
        let epoch = index as u64 + 2;
        moving.list(&[&pair[0], &pair[1]]);
        moving.leads_in(epoch).await;
        moving.list(&[&pair[1]]);
        moving.more_ticks(5).await;
        moving.assert_none_lost_or_doubled(epoch).await;
    }
    moving.assert_none_late();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_dead_master_of_three_is_replaced() {
    let redis = servers(4);
    let ports: Vec<_> = redis.iter().map(|redis| redis.addr().port()).collect();
    let [old, new] = [set_at(1, &ports[..3]), set_at(2, &ports[1..])];
    let moving = Moving::start(std::slice::from_ref(&old)).await;
    redis[0].kill();
    moving.list(&[&old, &new]);
    moving.leads_in(2).await;
    moving.more_ticks(5).await;
    moving.assert_none_lost_or_doubled(2).await;
    moving.assert_none_late();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_mistyped_host_leaves_the_ledger_where_it_is_until_the_next_edit() {
    let redis = [servers(1), servers(3)];
    let nowhere = cabloy_testkit::port::free_port().unwrap();
    let sets = [set(1, &redis[0]), set_at(2, &[nowhere]), set(3, &redis[1])];
    let moving = Moving::start(&sets[..1]).await;
    moving.list(&[&sets[0], &sets[1]]);
    let waits = |election: &ElectionStatus| {
        election.epoch == 1
            && election
                .next
                .as_ref()
                .is_some_and(|next| next.epoch == 2 && !next.masters[0].reachable)
    };
    moving.all("to wait for the host", waits).await;
    moving.more_ticks(5).await;
    moving.list(&[&sets[0], &sets[1], &sets[2]]);
    moving.leads_in(3).await;
    moving.more_ticks(5).await;
    moving.assert_none_lost_or_doubled(3).await;
    moving.assert_none_late();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn dead_masters_can_be_abandoned() {
    let redis = [servers(1), servers(1)];
    let sets = [set(1, &redis[0]), set(2, &redis[1])];
    let moving = Moving::start(&sets[..1]).await;
    redis[0][0].kill();
    moving.list(&[&sets[0], &sets[1]]);
    moving
        .all("to be stuck", |election| {
            election.epoch == 1 && election.next.as_ref().is_some_and(|next| next.stuck)
        })
        .await;
    moving.stage.files.edit(|file| {
        file["election"]["sets"] = json!([sets[1]]);
        file["election"]["awaitsAgents"] = json!(true);
    });
    moving
        .all("to know the new masters alone", |election| {
            election.awaits_agents && election.epoch == 2
        })
        .await;
    assert!(
        moving.agents[0]
            .status()
            .await
            .election
            .is_some_and(|election| !election.leading)
    );
    moving
        .stage
        .files
        .edit(|file| file["election"]["awaitsAgents"] = json!(false));
    moving.leads_in(2).await;
    moving.more_ticks(5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_pod_that_leaves_the_former_masters_does_not_advise_persistence() {
    let stage = Stage::new(1);
    let new = servers(1);
    // The operator has given up a full server after the last pod that knew its records had ended.
    stage.files.edit(|file| {
        file["floor"] = json!({"token": 7});
        file["election"]["sets"] = json!([set(2, &new)]);
        file["election"]["awaitsAgents"] = json!(true);
    });
    let agent = stage.agent("a").start();
    agent
        .until("it knows the new master", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.awaits_agents)
        })
        .await;
    stage
        .files
        .edit(|file| file["election"]["awaitsAgents"] = json!(false));

    agent
        .until("it names the cause", |status| {
            status
                .problems
                .iter()
                .any(|problem| problem.message.contains("left its former masters"))
        })
        .await;
    let problems = format!("{:?}", agent.status().await.problems);
    assert!(!problems.contains("appendonly"), "{problems}");
}
