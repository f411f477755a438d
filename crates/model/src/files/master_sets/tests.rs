use serde_json::json;

use super::*;
use crate::redis_client::OrFile;
use crate::reports::agent_status::MasterStatus;

const NOW: i64 = 100;

fn master(host: &str) -> RedisClient {
    serde_json::from_value(json!({"host": host, "port": 6379, "db": 0})).unwrap()
}

/// Returns an election with one master in each set.
fn file(sets: &[(u64, &str)]) -> Election {
    let sets = sets.iter().map(|&(epoch, host)| MasterSet {
        epoch,
        masters: vec![master(host)],
    });
    Election {
        ttl_ms: 1_000,
        sets: sets.collect(),
        awaits_agents: false,
    }
}

/// Returns the election while the ledger is to move from `old` to `new`.
fn moving() -> Election {
    file(&[(1, "old"), (2, "new")])
}

/// Returns the election after the operator has given up `old`.
fn given_up() -> Election {
    Election {
        awaits_agents: true,
        ..file(&[(2, "new")])
    }
}

fn next_file(before: &Election, masters: &[RedisClient], agents: &[PolledAgent]) -> Election {
    let now = Timestamp::from_second(NOW).unwrap();
    with_master_sets(&file(&[]), masters, Some(before), agents, now)
}

/// Returns the next election while the resource names `new`.
fn after_poll(before: &Election, agents: &[PolledAgent]) -> Election {
    next_file(before, &[master("new")], agents)
}

fn agent(election: Option<ElectionStatus>) -> PolledAgent {
    PolledAgent {
        awaited: true,
        answered: true,
        election,
    }
}

fn silent(awaited: bool) -> PolledAgent {
    PolledAgent {
        awaited,
        answered: false,
        election: None,
    }
}

fn leader(epoch: u64) -> PolledAgent {
    agent(Some(ElectionStatus {
        leading: true,
        epoch,
        ..ElectionStatus::default()
    }))
}

fn follower(epoch: u64, awaits_agents: bool) -> PolledAgent {
    agent(Some(ElectionStatus {
        epoch,
        awaits_agents,
        ..ElectionStatus::default()
    }))
}

/// Returns an agent that waits for the move to a set, and reaches these of its masters.
fn waiting(epoch: u64, stuck: bool, reachable: &[bool]) -> PolledAgent {
    let masters = reachable.iter().map(|&reachable| MasterStatus {
        reachable,
        ..MasterStatus::default()
    });
    let next = NextMasters {
        epoch,
        masters: masters.collect(),
        stuck,
    };
    agent(Some(ElectionStatus {
        epoch: 1,
        next: Some(next),
        ..ElectionStatus::default()
    }))
}

#[test]
fn the_first_set_has_the_present_time_as_its_epoch() {
    let now = Timestamp::from_second(NOW).unwrap();
    let first = with_master_sets(&file(&[]), &[master("new")], None, &[], now);
    assert_eq!(first, file(&[(100, "new")]));
}

#[test]
fn an_edit_adds_a_set_with_a_higher_epoch_also_if_the_clock_is_behind() {
    for (before, after) in [(1, 100), (100, 101), (500, 501)] {
        assert_eq!(
            after_poll(&file(&[(before, "old")]), &[]),
            file(&[(before, "old"), (after, "new")])
        );
    }
}

#[test]
fn the_revert_of_an_edit_is_a_move_too() {
    assert_eq!(
        next_file(&moving(), &[master("old")], &[]),
        file(&[(1, "old"), (2, "new"), (100, "old")])
    );
}

#[test]
fn a_resource_without_masters_has_no_sets() {
    assert_eq!(next_file(&moving(), &[], &[]), file(&[]));
}

#[test]
fn another_order_and_another_login_keep_the_set_and_the_positions_in_it() {
    let mut before = file(&[(1, "a")]);
    before.sets[0].masters.push(master("b"));
    let edited = RedisClient {
        username: Some(OrFile::Value("shop".into())),
        ..master("b")
    };
    let after = next_file(&before, &[edited.clone(), master("a")], &[]);
    let masters = vec![master("a"), edited];
    assert_eq!(after.sets, [MasterSet { epoch: 1, masters }]);
}

#[test]
fn the_sets_before_that_of_the_newest_leader_are_dropped() {
    let sets = [(1, "first"), (2, "old"), (3, "new")];
    for (agents, dropped) in [
        (vec![follower(3, false)], 0),
        (vec![leader(1)], 0),
        (vec![leader(2)], 1),
        (vec![leader(1), leader(3)], 2),
        // The operator has read an older file than the leader.
        (vec![leader(4)], 2),
    ] {
        let after = after_poll(&file(&sets), &agents);
        assert_eq!(after, file(&sets[dropped..]), "{agents:?}");
    }
}

#[test]
fn lost_masters_are_given_up_only_if_all_agents_answer_and_the_new_ones_are_reachable() {
    let stuck = || waiting(2, true, &[true, true]);
    for (agents, expected) in [
        (vec![stuck(), follower(1, false)], given_up()),
        (vec![stuck(), silent(false)], given_up()),
        (vec![stuck(), silent(true)], moving()),
        (vec![stuck(), leader(1)], moving()),
        (vec![waiting(2, false, &[true, true])], moving()),
        (vec![waiting(2, true, &[true, false])], moving()),
        (vec![waiting(1, true, &[true, true])], moving()),
    ] {
        assert_eq!(after_poll(&moving(), &agents), expected, "{agents:?}");
    }
}

#[test]
fn a_late_report_of_a_stuck_move_does_not_stop_the_only_set() {
    let moved = file(&[(2, "new")]);
    assert_eq!(after_poll(&moved, &[waiting(2, true, &[true])]), moved);
}

#[test]
fn new_masters_start_empty_only_when_no_agent_can_use_the_former_ones() {
    for (other, may_start) in [
        (follower(2, true), true),
        (agent(None), true),
        (silent(false), true),
        (leader(2), true),
        (silent(true), false),
        (follower(2, false), false),
        (follower(1, true), false),
        (leader(1), false),
    ] {
        let agents = [follower(2, true), other];
        let expected = Election {
            awaits_agents: !may_start,
            ..given_up()
        };
        assert_eq!(after_poll(&given_up(), &agents), expected, "{agents:?}");
    }
}

#[test]
fn an_edit_replaces_masters_that_have_never_started() {
    let expected = Election {
        awaits_agents: true,
        ..file(&[(100, "other")])
    };
    assert_eq!(next_file(&given_up(), &[master("other")], &[]), expected);
}
