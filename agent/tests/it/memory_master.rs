//! Tests of the master in memory: electors and the ledger behave as on a Redis server.

use cabloy_agent::election::Candidacy;
use cabloy_agent::election::ledger::Put;
use cabloy_agent::masters::memory::MemoryMaster;
use serde_json::json;

use crate::election;
use crate::election_harness::{Agent, TTL, Terms, follows, leader, now};

/// Starts two agents. Returns the leader and the other one.
async fn two_agents(terms: &Terms) -> [Agent; 2] {
    let memory = MemoryMaster::default();
    let first = Agent::start("shop-0", memory.clone(), terms);
    leader([&first]).await;
    let second = Agent::start("shop-1", memory, terms);
    follows(&second, "shop-0").await;
    [first, second]
}

#[tokio::test]
async fn a_killed_leader_is_followed_after_its_lease() {
    let terms = Terms::default();
    let [first, second] = two_agents(&terms).await;
    let (_, term) = leader([&first]).await;
    let claim = Put {
        id: "s/restock/1".into(),
        attempt: 1,
        nonce: "a".into(),
        data: json!({"tick": []}).into(),
    };
    let written = first.elector.ledger().put(&term, vec![claim]).await;
    assert!(written.iter().all(Result::is_ok), "{written:?}");

    let killed = now();
    let lease = first.status().lease_remaining.unwrap_or_default();
    first.kill();
    let (_, next) = leader([&second]).await;
    let gap = next.since().since(killed);
    assert!(
        gap + TTL / 4 > lease,
        "the lease was not waited for: {gap:?} of {lease:?}"
    );
    let ids: Vec<_> = next.records().into_iter().map(|record| record.id).collect();
    assert_eq!(ids, ["s/restock/1"], "the next leader knows the claim");
}

#[tokio::test]
async fn a_leader_that_withdraws_wakes_the_next() {
    let terms = Terms::default();
    let [first, second] = two_agents(&terms).await;
    first.elector.set_candidacy(Candidacy::Withdrawn);
    leader([&second]).await;
    follows(&first, "shop-1").await;
}

#[tokio::test]
async fn hand_over_and_ledger_work_in_memory_as_on_redis() {
    election::resigns(&MemoryMaster::default(), &[]).await;
    election::records_results(&MemoryMaster::default(), &[]).await;
    election::needs_lease(&MemoryMaster::default(), &[]).await;
}
