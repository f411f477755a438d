//! A move meets requests, faults and further edits (M1 to M9).

use super::*;
use crate::Owner;

pub(super) const BOTH: &[(Epoch, usize)] = &[(1, 3), (2, 3)];

impl World {
    pub(super) fn token(&self, id: usize) -> u64 {
        self.agents[id].term.as_ref().expect("it leads").0
    }

    /// Starts a claim in the term `token`, and does not wait for it.
    pub(super) fn start_claim(&mut self, id: usize, token: u64) -> OpId {
        self.last_op += 1;
        let op = self.last_op;
        let puts = vec![Put {
            id: "late".into(),
            attempt: 1,
            nonce: "late-1".into(),
            data: json!(null).into(),
        }];
        self.request(id, Event::Put { op, token, puts });
        op
    }

    /// Runs until the first agent has reached this step of the move.
    fn until_step(&mut self, step: &Transfer) {
        self.until("a step of the move", |world| {
            world.agents[0].sets.transfer == *step
        });
    }

    fn lock(&mut self, epoch: Epoch) -> Option<(Owner, Option<Duration>)> {
        self.serve(epoch, 0, &Request::Peek { ids: None }).owner
    }
}

#[test]
fn a_leader_that_moves_the_ledger_neither_claims_nor_deletes() {
    for step in [Transfer::Closing, Transfer::Reading(2)] {
        let (mut world, leader) = at_work(1, 3);
        let token = world.token(leader);
        world.edit_all(BOTH);
        world.until_step(&step);
        assert_eq!(world.leader(), None);
        assert!(world.agents[leader].sets.is_stuck());

        world.agents[leader].reports.clear();
        let op = world.start_claim(leader, token);
        let ids = vec!["done".to_owned()];
        world.request(leader, Event::DeleteRecords { op: 99, token, ids });
        let results = vec![Err(PutError::TermLost)];
        let result = Err(PutError::TermLost);
        assert_eq!(
            world.agents[leader].reports,
            [
                Action::ReportPut { op, results },
                Action::ReportDelete { op: 99, result }
            ]
        );
        world.leads_in(2);
        assert_eq!(world.known(leader), ledger());
    }
}

#[test]
fn a_record_that_was_deleted_before_the_move_stays_deleted() {
    let (mut world, leader) = at_work(1, 3);
    let token = world.token(leader);
    let ids = vec!["done".to_owned()];
    world.request(leader, Event::DeleteRecords { op: 99, token, ids });
    world.edit_all(BOTH);
    world.leads_in(2);
    assert_eq!(world.known(leader), [("open".into(), false)]);
}

#[test]
fn a_result_that_only_the_nodes_know_moves_along() {
    let (mut world, leader) = at_work(2, 3);
    world.finish(1 - leader, "open");
    world.edit_all(BOTH);
    let new = world.leads_in(2);
    assert_eq!(
        world.known(new),
        [("done".into(), true), ("open".into(), true)]
    );
}

#[test]
fn a_result_for_the_closed_ledger_fails_when_the_agent_changes_sets() {
    let (mut world, leader) = at_work(1, 3);
    world.edit_all(BOTH);
    world.until_step(&Transfer::Reading(2));
    let op = world.finish(leader, "open");
    world.leads_in(2);
    assert_eq!(world.finished(leader, op), Some(false));
}

#[test]
fn a_follower_with_the_newer_file_asks_for_the_lease_and_moves_the_ledger() {
    let (mut world, leader) = at_work(2, 3);
    world.edit(1 - leader, BOTH);
    assert_eq!(world.leads_in(2), 1 - leader);
    assert_eq!(world.known(1 - leader), ledger());
}

#[test]
fn a_move_continues_after_an_outage_of_the_old_nodes() {
    for step in [Transfer::Idle, Transfer::Closing] {
        let (mut world, leader) = at_work(1, 3);
        world.edit_all(BOTH);
        world.until_step(&step);
        world.down.extend([(1, 1), (1, 2)]);
        world.pass(TTL * 2);
        assert_eq!(world.leader(), None);
        world.down.clear();
        world.leads_in(2);
        assert_eq!(world.known(leader), ledger());
    }
}

#[test]
fn the_ledger_stays_open_while_a_write_is_in_flight() {
    let (mut world, leader) = at_work(1, 3);
    world.down.extend([(1, 1), (1, 2)]);
    world.start_claim(leader, world.token(leader));
    world.edit_all(BOTH);
    world.pass(TTL * 2);
    assert_eq!(world.nodes[&1][0].state().record(NEXT), None);
    world.down.clear();
    assert_eq!(world.leads_in(2), leader);
}

#[test]
fn a_new_file_does_not_take_the_ledger_from_the_agent_that_carries_it() {
    let (mut world, leader) = at_work(1, 3);
    world.edit_all(BOTH);
    world.until_step(&Transfer::Carrying);
    world.edit_all(BOTH);
    world.pass(TRIP * 20);
    assert_eq!(world.leader(), Some(leader));
    assert_eq!(world.known(leader), ledger());
}

#[test]
fn an_agent_whose_file_drops_the_next_set_is_no_candidate_until_it_is_listed_again() {
    let (mut world, leader) = at_work(1, 3);
    world.edit_all(BOTH);
    world.until_step(&Transfer::Reading(2));
    world.edit_all(&[(1, 3), (3, 3)]);
    world.pass(TTL);
    world.request(leader, Event::SetCandidacy(Candidacy::Candidate));
    let candidacy = world.agents[leader].sets.core().candidacy();
    assert_eq!(candidacy, Candidacy::Withdrawn);
    assert_eq!(world.lock(1), None);
    assert!(!world.agents[leader].sets.is_stuck());
    world.edit_all(BOTH);
    world.leads_in(2);
    assert_eq!(world.known(leader), ledger());
}

#[test]
fn only_a_candidate_with_several_sets_and_no_leader_is_stuck() {
    let mut world = World::new(1, BOTH);
    assert!(world.agents[0].sets.is_stuck());
    world.request(0, Event::SetCandidacy(Candidacy::Withdrawn));
    assert!(!world.agents[0].sets.is_stuck());

    let mut world = World::new(1, &[(1, 3)]);
    assert!(!world.agents[0].sets.is_stuck());
    world.leads_in(1);
    world.down.insert((2, 0));
    world.edit_all(BOTH);
    assert!(!world.agents[0].sets.is_stuck());
}

#[test]
fn an_agent_that_withdraws_releases_the_locks_of_all_sets() {
    for has_moved in [false, true] {
        let (mut world, leader) = at_work(1, 3);
        world.edit_all(BOTH);
        world.until_step(&Transfer::Carrying);
        if has_moved {
            world.leads_in(2);
        }
        assert!(world.lock(1).is_some(), "it keeps the old lock");
        assert!(world.agents[leader].sets.is_idle());
        world.request(leader, Event::SetCandidacy(Candidacy::Withdrawn));
        assert!(!world.agents[leader].sets.is_idle());
        assert_eq!([world.lock(1), world.lock(2)], [None, None]);
        world.pass(TRIP * 2);
        assert!(world.agents[leader].sets.is_idle());
    }
}

#[test]
fn a_set_that_is_already_listed_gets_a_new_ttl_and_a_higher_token() {
    let (mut world, leader) = at_work(1, 3);
    world.edit_all(BOTH);
    world.request(leader, Event::SetTiming(Timing { ttl: TTL * 2 }));
    world.request(leader, Event::MinToken(1 << 40));
    world.leads_in(2);
    assert!(world.token(leader) > 1 << 40);
    assert!(world.lock(2).unwrap().1 > Some(TTL));
}

#[test]
fn the_only_set_starts_empty_when_it_no_longer_awaits_agents() {
    let mut world = World::new(1, &[]);
    for awaits_agents in [true, false] {
        let list = NodeList {
            awaits_agents,
            ..world.list(&[(2, 3)])
        };
        let actions = world.agents[0].sets.set_list(world.now, list.clone());
        world.execute(0, actions);
        world.connect(0, &list);
        world.pass(TTL * 2);
        assert_eq!(world.agents[0].sets.list(), &list);
        assert_eq!(world.leader().is_none(), awaits_agents);
    }
}

#[test]
fn a_set_that_is_not_listed_is_ignored() {
    let (mut world, leader) = at_work(1, 3);
    let sets = &mut world.agents[leader].sets;
    assert_eq!(sets.step(world.now, 7, Event::Timer(Timer::Renew)), []);
    assert_eq!(sets.close(world.now, &[7].into()), []);
    assert_eq!(sets.inspect_all(world.now), []);
}

#[test]
fn closing_the_current_set_ends_its_term() {
    let (mut world, leader) = at_work(1, 3);
    let actions = world.agents[leader].sets.close(world.now, &[1].into());
    world.execute(leader, actions);
    assert_eq!(world.leader(), None);
    assert_eq!(world.lock(1), None);
}
