//! Tests of the election and the ledger on real Redis servers.

use std::time::Duration;

use crate::election_harness::{
    Agent, LOCK, LONG, SOON, TIMING, TTL, Terms, commands_run, despite_stalls, follows, leader,
    leader_on_all, listen, masters, now, servers, stalled_in, start, start_with, watch_stalls,
};
use cabloy_agent::election::ledger::{FinishError, Put, PutError, RunResult};
use cabloy_agent::election::{Candidacy, ErrorKind, MasterSets, NodeStatus, Owner, Role};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::{Value, json};

const RECORDS: &str = "cabloy:{prod/shop}:records";

fn claim(id: &str, attempt: u32) -> Put {
    Put {
        id: id.into(),
        attempt,
        nonce: format!("{id}-{attempt}"),
        data: json!({"tick": [], "by": {}}).into(),
    }
}

fn result(nonce: &str, done: bool) -> RunResult {
    RunResult {
        nonce: nonce.into(),
        done,
        data: json!({"code": 0}).into(),
    }
}

#[tokio::test]
async fn three_agents_have_one_leader() {
    despite_stalls(async || {
        let servers = servers::<3>();
        let terms = Terms::default();
        let agents = start::<3>(&masters(&servers), &terms);
        let (first, term) = leader_on_all(&agents, &servers, &terms).await;
        let stalls = watch_stalls(&servers);
        let name = &agents[first].name;
        for agent in agents.iter().filter(|agent| agent.name != *name) {
            follows(agent, name).await;
            assert!(!agent.leads() || term.lost().is_cancelled());
        }
        // The leader keeps the lock for two more leases by renewing it.
        tokio::time::sleep(TTL * 2).await;
        let begin = format!("{name}/uid-{name}/");
        let end = format!(":{}", term.token());
        // A busy server may have missed the last renewal.
        wait::until("the lock on healthy servers", SOON, async || {
            let status = agents[first].status();
            let lock: Option<String> = servers[0].run(&["GET", LOCK]);
            let is_held = status.lease_remaining > Some(TTL / 3)
                && lock.is_some_and(|value| value.starts_with(&begin) && value.ends_with(&end));
            let is_healthy = |node: &NodeStatus| {
                node.reachable && node.error.is_none() && node.warning.is_none()
            };
            if term.lost().is_cancelled() || is_held && status.nodes.iter().all(is_healthy) {
                Ok(())
            } else {
                Err(format!("{status:#?}"))
            }
        })
        .await;
        let count = terms.lock().unwrap().len();
        stalled_in(&term, stalls)?;
        assert_eq!(count, 1);
        Some(())
    })
    .await;
}

#[tokio::test]
async fn a_killed_leader_is_followed_after_its_lease() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let mut agents = start::<3>(&masters(&servers), &terms);
    let (first, _) = leader(&agents).await;
    let name = agents[first].name.clone();
    for agent in agents.iter().filter(|agent| agent.name != name) {
        follows(agent, &name).await;
    }
    let killed = now();
    let status = agents[first].status();
    let lease = status.lease_remaining.unwrap_or_default();
    agents.remove(first).kill();
    let (_, next) = leader(&agents).await;
    let gap = next.since().since(killed);
    assert!(
        gap + TTL / 4 > lease,
        "the lease was not waited for: {gap:?} of {lease:?}"
    );
}

#[tokio::test]
async fn a_leader_that_resigns_is_followed_at_once() {
    let servers = servers::<3>();
    resigns(&masters(&servers), &servers).await;
}

/// Lets leaders resign. `servers` are those of `masters`, if they are processes.
pub async fn resigns(masters: &(impl Into<MasterSets> + Clone), servers: &[Redis]) {
    let terms = Terms::default();
    let agents = start_with::<3>(LONG, masters, &terms);
    let (mut at, mut term) = leader(&agents).await;
    for _ in 0..20 {
        for agent in agents.iter().filter(|agent| agent.name != agents[at].name) {
            follows(agent, &agents[at].name).await;
        }
        let stalls = watch_stalls(servers);
        let before = now();
        agents[at].elector.resign().await;
        assert!(!term.may_claim());
        let others = agents
            .iter()
            .enumerate()
            .filter(|(index, _)| *index != at)
            .collect::<Vec<_>>();
        let (next, next_term) = leader(others.iter().map(|(_, agent)| *agent)).await;
        let gap = next_term.since().since(before);
        let stalled = stalls.finish();
        assert!(
            gap < TTL / 2 + stalled,
            "the lease was waited for: {gap:?}, {stalled:?} of it the machine stood still"
        );
        agents[at].elector.set_candidacy(Candidacy::Candidate);
        (at, term) = (others[next].0, next_term);
    }
}

#[tokio::test]
async fn shutdown_resigns_and_ends_every_task() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let mut agents = start::<2>(&masters(&servers), &terms);
    let (first, _) = leader(&agents).await;
    let stalls = watch_stalls(&servers);
    let before = now();
    agents.remove(first).stop().await;
    let (_, next) = leader(&agents).await;
    assert!(next.since().since(before) < TTL / 2 + stalls.finish());
}

#[tokio::test]
#[ignore = "e2e"]
async fn one_dead_node_of_three_does_not_matter() {
    despite_stalls(async || {
        let servers = servers::<3>();
        let terms = Terms::default();
        let agents = start::<2>(&masters(&servers), &terms);
        let (first, term) = leader_on_all(&agents, &servers, &terms).await;
        let stalls = watch_stalls(&servers);
        servers[0].kill();
        wait::until("the node to be missed", SOON, async || {
            !agents[first].status().nodes[0].reachable
        })
        .await;
        tokio::time::sleep(TTL * 2).await;
        let ledger = agents[first].elector.ledger();
        let put = ledger.put(&term, vec![claim("run", 1)]).await;
        stalled_in(&term, stalls)?;
        assert_eq!(put, [Ok(())]);

        // The server returns without data, and the leader restores it. After that, any other server may fail.
        let stalls = watch_stalls(&servers);
        servers[0].restart_empty();
        wait::until("the lock on the node that came back", SOON, async || {
            servers[0].run::<Option<String>>(&["GET", LOCK]).is_some()
        })
        .await;
        servers[1].kill();
        let put = ledger.put(&term, vec![claim("other", 1)]).await;
        tokio::time::sleep(TTL * 2).await;
        let count = terms.lock().unwrap().len();
        stalled_in(&term, stalls)?;
        assert_eq!((put, count), (vec![Ok(())], 1));
        Some(())
    })
    .await;
}

#[tokio::test]
async fn a_late_server_counts_as_healthy_once_it_answers_again() {
    let servers = servers::<1>();
    let agents = start::<1>(&masters(&servers), &Terms::default());
    leader(&agents).await;
    // From now on the agent sends nothing by itself.
    agents[0].elector.set_candidacy(Candidacy::Withdrawn);
    wait::until("the lease to be released", SOON, async || {
        !agents[0].status().leading
    })
    .await;
    let is_late = || agents[0].status().nodes[0].error.is_some();
    servers[0].pause();
    let ledger = agents[0].elector.ledger();
    let read = ledger.read_confirmed(vec!["run".into()]).await;
    assert!(read.is_err());
    wait::until("the error", SOON, async || is_late()).await;
    servers[0].resume();
    wait::until("no error", SOON, async || !is_late()).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn without_a_majority_nobody_leads() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start::<2>(&masters(&servers), &terms);
    let (first, term) = leader_on_all(&agents, &servers, &terms).await;
    // Pause the servers instead of killing them. Their connections stay open, but they do not answer.
    let stalls = watch_stalls(&servers);
    let paused = now();
    servers[0].pause();
    servers[1].pause();
    tokio::time::timeout(SOON, term.lost().cancelled())
        .await
        .expect("the term ends");
    let lost = now().since(paused);
    let stalled = stalls.finish();
    println!("lost after {lost:?}");
    assert!(
        lost < TTL + stalled && lost + stalled > TTL / 3,
        "{lost:?}, {stalled:?} of it the machine stood still"
    );
    assert!(!term.may_claim());
    assert_eq!(
        agents[first]
            .elector
            .ledger()
            .put(&term, vec![claim("run", 1)])
            .await,
        [Err(PutError::TermLost)]
    );
    tokio::time::sleep(TTL * 2).await;
    assert!(agents.iter().all(|agent| agent.term().is_none()));
    wait::until("nobody to follow", SOON, async || {
        agents.iter().all(|agent| agent.status().leader.is_none())
    })
    .await;

    servers[0].resume();
    servers[1].resume();
    let (_, next) = leader(&agents).await;
    assert!(next.token() > term.token());
}

#[tokio::test]
#[ignore = "e2e"]
async fn killed_servers_that_return_are_found_again() {
    let servers: [Redis; 3] = std::array::from_fn(|_| Redis::builder().durable().start());
    let terms = Terms::default();
    let agents = start::<2>(&masters(&servers), &terms);
    let (_, term) = leader_on_all(&agents, &servers, &terms).await;
    servers[0].kill();
    servers[1].kill();
    tokio::time::timeout(SOON, term.lost().cancelled())
        .await
        .expect("the term ends");
    wait::until("both to be missed", SOON, async || {
        agents.iter().all(|agent| {
            agent
                .status()
                .nodes
                .iter()
                .filter(|node| node.reachable)
                .count()
                == 1
        })
    })
    .await;
    assert!(agents.iter().all(|agent| agent.term().is_none()));
    servers[0].restart();
    servers[1].restart();
    let (_, next) = leader(&agents).await;
    assert!(next.token() > term.token());
}

#[tokio::test]
async fn one_server_will_do() {
    let server = Redis::start();
    let terms = Terms::default();
    let mut agents = start::<2>(&masters([&server]), &terms);
    let (first, term) = leader(&agents).await;
    assert_eq!(
        agents[first]
            .elector
            .ledger()
            .put(&term, vec![claim("run", 1)])
            .await,
        [Ok(())]
    );
    agents.remove(first).kill();
    let (_, next) = leader(&agents).await;
    assert_eq!(next.records()[0].nonce, "run-1");
}

#[tokio::test]
async fn the_next_leader_reads_recorded_results() {
    let servers = servers::<3>();
    records_results(&masters(&servers), &servers).await;
}

/// Records runs and their results in several terms. `servers` are those of `masters`, if they are processes.
pub async fn records_results(masters: &(impl Into<MasterSets> + Clone), servers: &[Redis]) {
    let terms = Terms::default();
    let agents = start_with::<2>(LONG, masters, &terms);
    let (first, term) = leader_on_all(&agents, servers, &terms).await;
    let old = &agents[first];
    let new = &agents[1 - first];
    let ledger = old.elector.ledger();
    let ids: Vec<_> = (0..1200).map(|index| format!("run/{index:04}")).collect();
    let puts: Vec<_> = ids.iter().map(|id| claim(id, 1)).collect();
    let answers = ledger.put(&term, puts).await;
    assert_eq!(answers.into_iter().find_map(Result::err), None);
    assert_eq!(term.records().len(), 1200);
    ledger
        .finish("run/0000", result("run/0000-1", true))
        .await
        .unwrap();
    assert_eq!(
        ledger.finish("run/0000", result("other", true)).await,
        Err(FinishError::NotCurrent)
    );
    assert_eq!(
        ledger.finish("none", result("none-1", true)).await,
        Err(FinishError::NotCurrent)
    );

    old.elector.resign().await;
    let (_, next) = leader([new]).await;
    let records = next.records();
    assert_eq!(records.len(), 1200);
    assert_eq!(records[0].results, [result("run/0000-1", true)]);
    assert_eq!(records[1].results, []);
    assert_eq!((records[1].attempt, &*records[1].nonce), (1, "run/0001-1"));
    assert_eq!(records[1].data, json!({"tick": [], "by": {}}).into());
    assert!(records.iter().all(|record| record.token == next.token()));

    // The old leader can still record the result of its run. The new leader cannot start that run again.
    assert_eq!(
        ledger.put(&term, vec![claim("run/0001", 2)]).await,
        [Err(PutError::TermLost)]
    );
    ledger
        .finish("run/0001", result("run/0001-1", true))
        .await
        .unwrap();
    let ledger = new.elector.ledger();
    let answers = ledger
        .put(
            &next,
            vec![
                claim("run/0000", 2),
                claim("run/0001", 2),
                claim("run/0002", 2),
            ],
        )
        .await;
    let done = |id: &str| Err(PutError::AlreadyDone(result(&format!("{id}-1"), true)));
    assert_eq!(answers, [done("run/0000"), done("run/0001"), Ok(())]);
    let record = next
        .records()
        .into_iter()
        .find(|record| record.id == "run/0001")
        .unwrap();
    assert_eq!(
        (record.attempt, record.results),
        (1, vec![result("run/0001-1", true)])
    );

    // A failed attempt does not prevent the next one, and its result is kept.
    ledger
        .finish("run/0002", result("run/0002-2", false))
        .await
        .unwrap();
    assert_eq!(
        ledger.put(&next, vec![claim("run/0002", 3)]).await,
        [Ok(())]
    );

    ledger.delete(&next, ids[3..].to_vec()).await.unwrap();
    assert_eq!(next.records().len(), 3);
    new.elector.resign().await;
    old.elector.set_candidacy(Candidacy::Candidate);
    let (_, last) = leader([old]).await;
    let records = last.records();
    assert_eq!(records.len(), 3);
    assert_eq!(
        (records[2].attempt, &*records[2].results),
        (3, &[result("run/0002-2", false)][..])
    );
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_result_that_one_master_holds_counts_once_most_of_them_do() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start_with::<1>(LONG, &masters(&servers), &terms);
    let (_, term) = leader(&agents).await;
    let ledger = agents[0].elector.ledger();
    assert_eq!(
        ledger
            .put(&term, vec![claim("run", 1), claim("other", 1)])
            .await,
        [Ok(()), Ok(())]
    );
    let stored = |server: &Redis, id: &str| -> String {
        let text: Option<String> = server.run(&["HGET", RECORDS, id]);
        text.unwrap_or_default()
    };
    // Two numbers and a flag are before the JSON. The flag says whether the record has results.
    let kept = |server: &Redis, id: &str| -> Value {
        let text = stored(server, id);
        let json = text.find('{').map(|start| &text[start..]);
        json.map_or(Value::Null, |json| serde_json::from_str(json).unwrap())
    };
    let with_results = |server: &Redis, id: &str, json: &Value| -> String {
        let text = stored(server, id);
        let numbers: Vec<_> = text.split(' ').take(2).collect();
        format!("{} 1 {json}", numbers.join(" "))
    };
    wait::until("all masters to have the claims", SOON, async || {
        servers
            .iter()
            .all(|server| !kept(server, "run").is_null() && !kept(server, "other").is_null())
    })
    .await;
    // One server has results that the others lack. For one of the runs, it also has a later attempt.
    let mut run = kept(&servers[0], "run");
    run["r"] = json!({"run-1": "1{\"code\":0}"});
    let mut other = kept(&servers[0], "other");
    (other["n"], other["r"]) = (json!("other-2"), json!({"other-2": "1{\"code\":0}"}));
    let () = servers[0].run(&[
        "HSET",
        RECORDS,
        "run",
        &with_results(&servers[0], "run", &run),
        "other",
        &with_results(&servers[0], "other", &other),
    ]);
    // A read finds the result, although only one server has it.
    servers[2].kill();
    let read = wait::until("a read", SOON, async || {
        ledger.read(vec!["run".into()]).await
    })
    .await;
    assert_eq!(read[0].results, [result("run-1", true)]);
    assert_eq!(
        kept(&servers[1], "run")["r"].get("run-1"),
        None,
        "a minority has it"
    );

    let confirmed = wait::until("a confirmed read", SOON, async || {
        ledger
            .read_confirmed(vec!["run".into(), "other".into()])
            .await
    })
    .await;
    let results = |id: &str| {
        &confirmed
            .iter()
            .find(|record| record.id == id)
            .unwrap()
            .results
    };
    assert_eq!(*results("run"), [result("run-1", true)]);
    assert_eq!(*results("other"), [], "no majority can have it");
    assert_eq!(
        kept(&servers[1], "run")["r"]["run-1"],
        run["r"]["run-1"],
        "now most of them have it"
    );
}

#[tokio::test]
#[ignore = "e2e"]
async fn another_redlock_client_is_respected() {
    let servers = servers::<3>();
    let terms = Terms::default();
    let agents = start_with::<1>(LONG, &masters(&servers), &terms);
    // From now on, the masters have state.
    leader(&agents).await;
    agents[0].elector.resign().await;
    let taken = now();
    for server in &servers[..2] {
        let () = server.run(&["SET", LOCK, "some other client", "PX", "4000"]);
    }
    agents[0].elector.set_candidacy(Candidacy::Candidate);
    let mut role = agents[0].elector.watch();
    let other = Owner::Other("some other client".into());
    let seen =
        |role: &Role| matches!(role, Role::Follower { leader: Some(leader) } if *leader == other);
    tokio::time::timeout(SOON, role.wait_for(seen))
        .await
        .expect("it is seen")
        .unwrap();
    let (_, term) = leader(&agents).await;
    let waited = term.since().since(taken);
    assert!(waited > Duration::from_millis(3900), "{waited:?}");
    // The other client respects the agent's lock too.
    let nil: Option<Value> = servers[0]
        .run::<Option<String>>(&["SET", LOCK, "x", "NX"])
        .map(Value::from);
    assert_eq!(nil, None);
}

#[tokio::test]
async fn an_invalid_password_is_reported_until_it_is_corrected() {
    let servers: [Redis; 3] =
        std::array::from_fn(|_| Redis::builder().password("right horse").start());
    let terms = Terms::default();
    let mut wrong = masters(&servers);
    for master in &mut wrong {
        master.password = Some("battery staple".into());
    }
    let agents = start::<1>(&wrong, &terms);
    let kind = async |kind: ErrorKind| {
        let is = |node: &NodeStatus| node.error.as_ref().is_some_and(|error| error.kind == kind);
        wait::until("the error", SOON, async || {
            agents[0].status().nodes.iter().all(is)
        })
        .await;
    };
    kind(ErrorKind::WrongPassword).await;
    assert!(!format!("{:?}", agents[0].status()).contains("staple"));
    assert!(agents[0].term().is_none());

    // A user without permission to run scripts.
    for server in &servers {
        let () = server.run(&[
            "ACL",
            "SETUSER",
            "poor",
            "on",
            ">pw",
            "~*",
            "&*",
            "+@all",
            "-@scripting",
        ]);
    }
    let mut poor = wrong.clone();
    for master in &mut poor {
        (master.username, master.password) = (Some("poor".into()), Some("pw".into()));
    }
    agents[0].elector.reconfigure(poor, TIMING);
    kind(ErrorKind::NoPermission).await;

    let mut right = wrong.clone();
    for master in &mut right {
        master.password = Some("right horse".into());
    }
    agents[0].elector.reconfigure(right, TIMING);
    leader(&agents).await;
}

#[tokio::test]
async fn an_eviction_policy_is_warned_of() {
    let server = Redis::builder()
        .setting("maxmemory-policy", "allkeys-lru")
        .start();
    let terms = Terms::default();
    let agents = start::<1>(&masters([&server]), &terms);
    leader(&agents).await;
    let warning = agents[0].status().nodes[0].warning.clone().unwrap();
    assert!(warning.contains("allkeys-lru"), "{warning}");
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_follower_costs_nearly_nothing() {
    despite_stalls(async || {
        let servers = servers::<3>();
        let terms = Terms::default();
        let agents = start::<5>(&masters(&servers), &terms);
        let (first, term) = leader_on_all(&agents, &servers, &terms).await;
        let name = agents[first].name.clone();
        for agent in agents.iter().filter(|agent| agent.name != name) {
            follows(agent, &name).await;
        }
        listen(&servers, agents.len()).await;
        let stalls = watch_stalls(&servers);
        let from = now();
        let before: Vec<_> = servers.iter().map(commands_run).collect();
        tokio::time::sleep(TTL * 4).await;
        let after: Vec<_> = servers.iter().map(commands_run).collect();
        let took = now().since(from);
        let stalled = stalled_in(&term, stalls)?;
        // The leader renews at most every 9/30 of a lease, and more often while servers are late. Followers must add no calls
        // to that.
        let renewals = took.div_duration_f64(TIMING.renewal() * 9 / 10);
        let repeated = stalled.div_duration_f64(TIMING.node_timeout() / 2);
        let leads = renewals + repeated + 1.0;
        for (before, after) in before.iter().zip(after) {
            let calls = after - before;
            println!("{calls} calls in {took:?}; the leader alone makes at most {leads}");
            assert!(f64::from(calls) <= leads, "the followers ask: {calls}");
        }
        Some(())
    })
    .await;
}

#[tokio::test]
async fn an_agent_that_needs_the_lease_gets_it_at_once() {
    let servers = servers::<3>();
    needs_lease(&masters(&servers), &servers).await;
}

/// Lets an agent ask for the lease. `servers` are those of `masters`, if they are processes.
pub async fn needs_lease(masters: &(impl Into<MasterSets> + Clone), servers: &[Redis]) {
    let terms = Terms::default();
    let old = start_with::<2>(LONG, masters, &terms);
    let (first, term) = leader(&old).await;
    follows(&old[1 - first], &old[first].name).await;
    let new = Agent::idle(LONG, "new-0", masters.clone(), &terms);
    wait::until("its connections", SOON, async || {
        new.status().nodes.iter().all(|node| node.reachable)
    })
    .await;
    listen(servers, 3).await;
    let stalls = watch_stalls(servers);
    let before = now();
    new.elector.set_candidacy(Candidacy::NeedsLease);
    let (_, next) = leader([&new]).await;
    let gap = next.since().since(before);
    let stalled = stalls.finish();
    println!("it leads after {gap:?}");
    assert!(
        gap < TTL / 3 + stalled,
        "no renewal was waited for: {gap:?}"
    );
    assert!(!term.may_claim());

    for agent in &old {
        follows(agent, "new-0").await;
    }
    let stalls = watch_stalls(servers);
    let done = now();
    new.stop().await;
    let (_, last) = leader(&old).await;
    let gap = last.since().since(done);
    let stalled = stalls.finish();
    assert!(
        gap < TTL / 3 + stalled,
        "the others have waited for it: {gap:?}"
    );
}

#[tokio::test]
async fn the_election_moves_to_other_masters() {
    let here = servers::<3>();
    let there = servers::<1>();
    let terms = Terms::default();
    let agents = start::<1>(&masters(&here), &terms);
    let (_, term) = leader(&agents).await;
    agents[0].elector.reconfigure(masters(&there), TIMING);
    tokio::time::timeout(SOON, term.lost().cancelled())
        .await
        .expect("it resigns first");
    let mut role = agents[0].elector.watch();
    let led = |role: &Role| matches!(role, Role::Leader(next) if next.token() > term.token());
    tokio::time::timeout(SOON, role.wait_for(led))
        .await
        .expect("it leads there")
        .unwrap();
    assert_eq!(here[0].run::<Option<String>>(&["GET", LOCK]), None);
    assert_eq!(agents[0].status().nodes.len(), 1);
}
