//! Measures how soon the next agent leads, with whole agents and real Redis servers. `.config/nextest.toml` runs
//! no other test at the same time.
//!
//! The limits apply to an idle machine. The tests add the time during which the machine stood still.

use std::time::{Duration, SystemTime};

use cabloy_testkit::redis::Redis;
use cabloy_testkit::stalls::{StallMonitor, queued};
use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
use serde_json::json;
use tokio::sync::Mutex;

use crate::harness::{self, Agent, Stage};

const TTL: Duration = Duration::from_millis(1_500);

/// Held by the running test. Two tests would disturb each other.
static ALONE: Mutex<()> = Mutex::const_new(());

/// Agents with one leader, which all of them know.
struct AgentGroup<'a> {
    stage: &'a Stage,
    agents: Vec<Agent>,
    started: usize,
}

impl<'a> AgentGroup<'a> {
    async fn of_three(stage: &'a Stage) -> Self {
        let mut crew = Self {
            stage,
            agents: Vec::new(),
            started: 0,
        };
        crew.fill().await;
        crew
    }

    /// Starts agents until there are three, and waits until all of them know one leader.
    async fn fill(&mut self) {
        while self.agents.len() < 3 {
            self.agents
                .push(self.stage.agent(&format!("agent-{}", self.started)).start());
            self.started += 1;
        }
        let leader = harness::leader(&self.agents).await.name().to_owned();
        for agent in &self.agents {
            let what = format!("it stands, and {leader} leads");
            agent
                .until(&what, |status| {
                    let election = status.election.as_ref();
                    election.is_some_and(|election| {
                        election.is_candidate && election.leader.as_ref() == Some(&leader)
                    })
                })
                .await;
        }
    }

    /// Removes the leader from the group and returns it.
    async fn leader(&mut self) -> Agent {
        let name = harness::leader(&self.agents).await.name().to_owned();
        let index = self
            .agents
            .iter()
            .position(|agent| agent.name() == name)
            .unwrap();
        self.agents.remove(index)
    }

    /// Returns the time since which the current leader leads.
    async fn next(&self) -> SystemTime {
        harness::leader(&self.agents)
            .await
            .status()
            .await
            .election
            .unwrap()
            .since
            .unwrap()
            .into()
    }

    /// Ends the leader, and measures the time until the next one leads.
    async fn succession(&mut self, end: End) -> Failover {
        self.fill().await;
        let leader = self.leader().await;
        let involved = self
            .agents
            .iter()
            .chain([&leader])
            .map(Agent::pid)
            .chain(self.stage.redis.iter().map(Redis::pid));
        let stillness = StallMonitor::watch(involved);
        let from = SystemTime::now();
        let (still_there, queued) = match end {
            End::Drained => {
                let queued = drain(&leader);
                (Some(leader), queued)
            }
            End::Killed => {
                leader.kill();
                (None, Duration::ZERO)
            }
        };
        let to = self.next().await;
        drop(still_there);
        Failover {
            took: to.duration_since(from).unwrap(),
            still: stillness.between(from, to) + queued,
        }
    }
}

/// Way in which a leader ends.
#[derive(Clone, Copy)]
enum End {
    /// Ends as in a preStop hook: the agent releases its lease and keeps running.
    Drained,
    /// Ends by SIGKILL.
    Killed,
}

/// Time until the next agent led.
#[derive(Debug)]
struct Failover {
    took: Duration,
    /// Part of that time during which other processes kept the agents and servers from running.
    still: Duration,
}

/// Runs the drain command. Returns the time during which it waited for a processor.
fn drain(agent: &Agent) -> Duration {
    let mut command = agent.drain_command().spawn().unwrap();
    // The command has ended, but the kernel keeps its statistics until `wait`.
    waitid(
        WaitId::Pid(Pid::from_child(&command)),
        WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
    )
    .unwrap();
    let queued = queued(command.id());
    assert!(command.wait().unwrap().success());
    queued
}

async fn assert_each_within(bound: Duration, crew: &mut AgentGroup<'_>, end: End, times: usize) {
    let mut all = Vec::new();
    for _ in 0..times {
        all.push(crew.succession(end).await);
    }
    println!("{all:?}");
    let late: Vec<_> = all
        .iter()
        .filter(|succession| succession.took > bound + succession.still)
        .collect();
    assert!(
        late.is_empty(),
        "took more than {bound:?} and the time that the machine stood still: {late:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_leader_that_is_drained_is_followed_within_50_ms() {
    let _alone = ALONE.lock().await;
    let stage = Stage::new(3);
    let mut crew = AgentGroup::of_three(&stage).await;
    assert_each_within(Duration::from_millis(50), &mut crew, End::Drained, 20).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_leader_that_is_killed_is_followed_within_its_ttl_and_100_ms() {
    let _alone = ALONE.lock().await;
    let stage = Stage::new(3);
    stage
        .files
        .edit(|file| file["election"]["ttlMs"] = json!(TTL.as_millis()));
    let mut crew = AgentGroup::of_three(&stage).await;
    assert_each_within(TTL + Duration::from_millis(100), &mut crew, End::Killed, 5).await;
}
