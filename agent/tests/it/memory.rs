//! Tests of masters that lose their data, on real Redis servers. A majority with state continues. Without it, the
//! election starts again. No fencing token is used twice.

use std::assert_matches;

use crate::election_harness::{
    Agent, LOCK, LONG, SOON, Terms, commands_run, holds_lock, leader, leader_on_all, listen,
    masters, servers, start, start_with,
};
use cabloy_agent::election::ledger::{Put, RunResult};
use cabloy_agent::election::{Candidacy, Obstacle, Role, Timing};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::json;

const STATE: &str = "cabloy:{prod/shop}:node";
const RECORDS: &str = "cabloy:{prod/shop}:records";

fn claim(id: &str) -> Put {
    Put {
        id: id.into(),
        attempt: 1,
        nonce: format!("{id}-1"),
        data: json!({}).into(),
    }
}

/// Waits until the agent sees that all masters have state.
async fn all_remember(agent: &Agent) {
    let remember = || {
        agent
            .status()
            .nodes
            .iter()
            .all(|node| node.reachable && node.without_state.is_none())
    };
    wait::until("all masters to have their memory", SOON, async || {
        remember()
    })
    .await;
}

/// Waits until a master that lost its data has been seeded.
async fn seeded(server: &Redis) {
    let info: String = server.run(&["INFO", "server"]);
    let run = info
        .lines()
        .find_map(|line| line.strip_prefix("run_id:"))
        .map(|run| run.trim().to_owned());
    let is_seeded = || {
        let of: Option<String> = server.run(&["HGET", STATE, "run"]);
        let records: u32 = server.run(&["EXISTS", RECORDS]);
        of == run && records == 1
    };
    wait::until("the master to be seeded", SOON, async || is_seeded()).await;
}

async fn ids(agent: &Agent, wanted: &[&str]) -> Vec<String> {
    let ledger = agent.elector.ledger();
    let records = wait::until("a read", SOON, async || {
        let wanted = wanted.iter().map(|id| (*id).to_owned());
        ledger.read(wanted.collect()).await
    })
    .await;
    records.into_iter().map(|record| record.id).collect()
}

#[tokio::test]
async fn the_first_start_loses_nothing() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start::<3>(&masters(&servers), &terms);
    let (first, _) = leader(&agents).await;
    assert!(
        agents
            .iter()
            .all(|agent| agent.status().state_lost.is_none()),
        "there was nothing to lose"
    );
    all_remember(&agents[first]).await;
}

/// One master after another loses its data, each in a different way. The leader stays and restores the state, so any
/// other master may fail next.
#[tokio::test]
async fn masters_may_lose_their_data_one_after_another() {
    let servers = servers::<3>();
    servers[1].save();
    let terms = Terms::default();
    let agents = start_with::<2>(LONG, &masters(&servers), &terms);
    let (first, term) = leader_on_all(&agents, &servers, &terms).await;
    // A rival that campaigns between a seed and the leader's renewal leaves a higher promise there. The leader then
    // starts another term, which the next test covers.
    let rival = &agents[1 - first].elector;
    rival.set_candidacy(Candidacy::Withdrawn);
    let ledger = agents[first].elector.ledger();
    assert_eq!(
        ledger.put(&term, vec![claim("one"), claim("two")]).await,
        [Ok(()), Ok(())]
    );
    let done = RunResult {
        nonce: "two-1".into(),
        done: true,
        data: json!(2).into(),
    };
    ledger.finish("two", done.clone()).await.unwrap();

    let lose: [fn(&Redis); 3] = [Redis::restart_empty, Redis::restart, |redis| {
        let () = redis.run(&["FLUSHALL"]);
    }];
    for (server, lose) in servers.iter().zip(lose) {
        // The leader takes the lock of a master a moment after its seed. A loss before that leaves it no majority.
        wait::until("the leader to hold all locks", SOON, async || {
            if servers.iter().all(|master| holds_lock(&term, master)) {
                Ok(())
            } else {
                Err(format!("{:#?}", agents[first].status()))
            }
        })
        .await;
        lose(server);
        seeded(server).await;
        assert!(term.may_claim(), "the leader stays");
    }
    assert_eq!(terms.lock().unwrap().len(), 1);

    // Now each master has only restored state.
    rival.set_candidacy(Candidacy::Candidate);
    agents[first].elector.resign().await;
    let (next, term) = leader(&agents[1 - first..2 - first]).await;
    assert_eq!(next, 0);
    let records = term.records();
    assert_eq!(
        records.iter().map(|record| &*record.id).collect::<Vec<_>>(),
        ["one", "two"]
    );
    assert_eq!(records[1].results, [done]);
    assert!(
        agents
            .iter()
            .all(|agent| agent.status().state_lost.is_none())
    );
}

/// A candidate that has lost can leave a higher promise on one master. The leader then has only the other two.
#[tokio::test]
async fn a_leader_with_two_of_three_masters_may_lose_one_of_them() {
    // The lease outlasts each timeout of this test, so its expiry cannot be what restores the majority.
    let timing = Timing { ttl: SOON * 10 };
    let lose: [fn(&Redis); 3] = [Redis::kill, Redis::restart_empty, |redis| {
        let () = redis.run(&["FLUSHALL"]);
    }];
    for lose in lose {
        let servers = servers::<3>();
        let terms = Terms::default();
        let agent = Agent::start_with(timing, "shop-0", masters(&servers), &terms);
        let (_, first) = leader([&agent]).await;
        wait::until("the lock on the third master", SOON, async || {
            servers[2].run::<Option<String>>(&["GET", LOCK])
        })
        .await;
        let promise = (first.token() + 1).to_string();
        let outbid = "redis.call('HSET', KEYS[1], 'promised', ARGV[1]) redis.call('DEL', KEYS[2])";
        let () = servers[2].run(&["EVAL", outbid, "2", STATE, LOCK, &promise]);
        lose(&servers[0]);

        let ledger = agent.elector.ledger();
        wait::until("a claim that two masters store", SOON, async || {
            let term = agent.term()?;
            let put = tokio::time::timeout(SOON, ledger.put(&term, vec![claim("one")]));
            (put.await.ok()? == [Ok(())]).then_some(())
        })
        .await;
        assert_eq!(ids(&agent, &["one"]).await, ["one"]);
        assert!(servers[2].run::<bool>(&["HEXISTS", RECORDS, "one"]));
        assert_eq!(terms.lock().unwrap().len(), 2);
        assert_eq!(agent.status().state_lost, None);
    }
}

/// An old snapshot contains an old promise. It must not lead to a token that was already used.
#[tokio::test]
#[ignore = "e2e"]
async fn a_master_with_an_old_snapshot_does_not_vote() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start::<2>(&masters(&servers), &terms);
    let (mut at, first) = leader(&agents).await;
    let mut highest = first.token();
    servers[0].save();
    // These terms are newer than the snapshot.
    for _ in 0..3 {
        agents[at].elector.resign().await;
        highest = leader([&agents[1 - at]]).await.1.token();
        agents[at].elector.set_candidacy(Candidacy::Candidate);
        at = 1 - at;
    }
    servers[1].kill();
    servers[0].restart();
    // The restarted master has no valid state, so there is no majority. The agents cannot reach all masters either.
    let missing = |agent: &Agent| agent.status().obstacle == Some(Obstacle::NeedsAllNodes);
    wait::until(
        "the agents to see why there is no leader",
        SOON,
        async || {
            agents
                .iter()
                .all(|agent| agent.term().is_none() && missing(agent))
        },
    )
    .await;
    servers[1].restart();
    let (_, last) = leader(&agents).await;
    assert!(last.token() > highest && highest > first.token());
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_total_loss_is_reported_and_tokens_keep_rising() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start::<3>(&masters(&servers), &terms);
    let (first, term) = leader_on_all(&agents, &servers, &terms).await;
    assert_eq!(
        agents[first]
            .elector
            .ledger()
            .put(&term, vec![claim("one")])
            .await,
        [Ok(())]
    );
    servers.iter().for_each(Redis::kill);
    servers.iter().for_each(Redis::restart_empty);
    let mut role = agents[first].elector.watch();
    tokio::time::timeout(SOON, term.lost().cancelled())
        .await
        .expect("the term ends");
    drop(role.borrow_and_update());
    let (_, next) = leader(&agents).await;
    assert!(
        next.token() > term.token(),
        "{} after {}",
        next.token(),
        term.token()
    );
    assert!(
        agents
            .iter()
            .any(|agent| agent.status().state_lost.is_some()),
        "runs are at-least-once, and that is said"
    );
    assert_matches!(next.records()[..], []);

    // New agents without any knowledge continue with higher tokens.
    for agent in agents {
        agent.stop().await;
    }
    let again = start::<1>(&masters(&servers), &terms);
    let (_, last) = leader(&again).await;
    assert!(last.token() > next.token());
}

/// If every write is on disk, nothing is lost when all masters restart at the same time.
#[tokio::test]
#[ignore = "e2e"]
async fn durable_masters_keep_everything() {
    for count in [1, 3] {
        let servers: Vec<_> = (0..count)
            .map(|_| Redis::builder().durable().start())
            .collect();
        let terms = Terms::default();
        let agents = start::<2>(&masters(&servers), &terms);
        let (first, term) = leader_on_all(&agents, &servers, &terms).await;
        assert_eq!(
            agents[first]
                .elector
                .ledger()
                .put(&term, vec![claim("one")])
                .await,
            [Ok(())]
        );
        servers.iter().for_each(Redis::kill);
        servers.iter().for_each(Redis::restart);
        tokio::time::timeout(SOON, term.lost().cancelled())
            .await
            .expect("the term ends");
        let (next, later) = leader(&agents).await;
        assert!(later.token() > term.token());
        assert_eq!(ids(&agents[next], &["one"]).await, ["one"]);
        assert!(
            agents
                .iter()
                .all(|agent| agent.status().state_lost.is_none()),
            "{count}"
        );
    }
}

/// Fifty agents wait while the leader resigns. The release and the next election must take fewer than 200 commands.
#[tokio::test(flavor = "multi_thread")]
async fn a_release_makes_no_stampede() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start_with::<51>(LONG, &masters(&servers), &terms);
    let (first, _) = leader(&agents).await;
    let name = agents[first].name.clone();
    for agent in agents.iter().filter(|agent| agent.name != name) {
        crate::election_harness::follows(agent, &name).await;
    }
    listen(&servers, agents.len()).await;
    let before: u32 = servers.iter().map(commands_run).sum();
    agents[first].elector.resign().await;
    let others: Vec<_> = agents.iter().filter(|agent| agent.name != name).collect();
    let (next, _) = leader(others.iter().copied()).await;
    for agent in others
        .iter()
        .filter(|agent| agent.name != others[next].name)
    {
        let mut role = agent.elector.watch();
        let settled = |role: &Role| matches!(role, Role::Follower { leader: Some(_) });
        tokio::time::timeout(SOON, role.wait_for(settled))
            .await
            .expect("it follows")
            .unwrap();
    }
    crate::election_harness::follows(&agents[first], &others[next].name).await;
    let cost = servers.iter().map(commands_run).sum::<u32>() - before;
    println!("a release among 50 that wait: {cost} commands");
    assert!(cost < 200, "{cost} commands");
}
