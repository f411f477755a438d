//! What goes wrong in a move without one of its rules. The simulator relies on each switch to cause its fault.

use super::moves::BOTH;
use super::*;

fn at_work_without(rule: Rule, agents: usize) -> (World, usize) {
    start_work(World::with_rules(
        Rules::without(&[rule]),
        agents,
        &[(1, 3)],
    ))
}

#[test]
fn without_carried_tokens_a_new_set_counts_from_its_own() {
    for sets in [BOTH, &[(2, 3)]] {
        let (mut world, leader) = at_work_without(Rule::CarryToken, 1);
        world.request(leader, Event::TokenSeen(1 << 30));
        world.leads_in(1);
        let token = world.token(leader);
        world.edit_all(sets);
        world.leads_in(2);
        assert!(world.token(leader) < token);
    }
}

#[test]
fn without_waiting_for_the_ledger_a_set_starts_empty() {
    let mut world = World::with_rules(Rules::without(&[Rule::BringLedger]), 1, BOTH);
    world.leads_in(2);
    assert_eq!(world.known(0), []);
}

#[test]
fn without_stopping_claims_the_ledger_closes_during_a_write() {
    let (mut world, leader) = at_work_without(Rule::StopClaims, 1);
    world.down.extend([(1, 1), (1, 2)]);
    world.start_claim(leader, world.token(leader));
    world.edit_all(BOTH);
    world.pass(TRIP * 5);
    assert!(world.nodes[&1][0].state().record(NEXT).is_some());
    assert_eq!(world.leader(), Some(leader));
}

#[test]
fn without_waiting_for_a_closed_majority_the_last_read_comes_a_round_trip_early() {
    let [careful, hasty] =
        [at_work(1, 3), at_work_without(Rule::NextMajority, 1)].map(|(mut world, _)| {
            let edited = world.now;
            world.edit_all(BOTH);
            world.leads_in(2);
            world.now.since(edited)
        });
    assert_eq!(hasty + TRIP, careful);
}

#[test]
fn without_the_last_read_a_followers_result_is_lost() {
    let (mut world, leader) = at_work_without(Rule::ReadAfterNext, 2);
    world.finish(1 - leader, "open");
    world.edit_all(BOTH);
    let new = world.leads_in(2);
    assert_eq!(world.known(new), ledger());
}

#[test]
fn without_stopping_in_a_closed_ledger_an_agent_with_an_old_file_claims() {
    let (mut world, leader) = at_work_without(Rule::StopWhenClosed, 2);
    world.edit(leader, BOTH);
    world.leads_in(2);
    world.agents.remove(leader);
    world.leads_in(1);
    assert_eq!(world.claim(0, "another"), Ok(()));
}

#[test]
fn without_asking_for_the_lease_a_follower_cannot_move_the_ledger() {
    let (mut world, leader) = at_work_without(Rule::AskToMove, 2);
    world.edit(1 - leader, BOTH);
    world.pass(TTL * 2);
    assert_eq!(world.nodes[&1][0].state().record(NEXT), None);
}
