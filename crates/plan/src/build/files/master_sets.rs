//! Plans the sets of masters for the election, which change when somebody edits role `redlock`.
//!
//! [`cabloy_model::files::master_sets`] has the rules. This module passes the observed state to it.

use std::collections::BTreeSet;

use cabloy_model::{
    files::{
        agent_config::{Election, installation::Installation},
        master_sets::{self, PolledAgent},
    },
    names::REDLOCK_ROLE,
    redis_client::RedisClient,
};
use jiff::Timestamp;

use crate::observed::{ObservedState, PollResult};

/// Returns `wanted` with the sets of masters for the next `agent.json`. `masters` are those of the resource.
pub(super) fn with_master_sets(
    wanted: &Election,
    masters: &[RedisClient],
    observed: &ObservedState,
    clock: Timestamp,
) -> Election {
    let agents = observed.pods.iter().map(|pod| {
        let status = observed.reports.get(&pod.uid).and_then(PollResult::status);
        PolledAgent {
            awaited: pod.may_use_former_masters(),
            answered: status.is_some(),
            election: status.and_then(|status| status.election.clone()),
        }
    });
    let before = observed.agent_file.as_ref().map(|file| &file.election);
    let agents: Vec<_> = agents.collect();
    master_sets::with_master_sets(wanted, masters, before, &agents, clock)
}

/// Returns the time from which new sets of masters get their epoch: `now`, minus an offset that differs between
/// installations. Without the offset, two installations with the same name would get the same epoch, and so share an
/// election, if a tool applied both in the same second.
pub(super) fn epoch_clock(installation: &Installation, now: Timestamp) -> Timestamp {
    let lag = i64::from_str_radix(&installation.id, 16).unwrap_or_default() % (1 << 24);
    Timestamp::from_second(now.as_second() - lag).unwrap_or(now)
}

/// Drops the former masters if the user has abandoned them.
///
/// The operator itself gives them up only after it has polled all agents. A network policy can make that impossible.
pub(super) fn without_abandoned(
    mut election: Election,
    abandoned: &BTreeSet<(String, u64)>,
    observed: &ObservedState,
) -> Election {
    let newest = election.sets.pop_if(|newest| {
        observed.leader.is_none() && abandoned.contains(&(REDLOCK_ROLE.to_owned(), newest.epoch))
    });
    match newest {
        Some(newest) => Election {
            sets: vec![newest],
            awaits_agents: false,
            ..election
        },
        None => election,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use cabloy_model::{
        files::agent_config::{AgentFile, MasterSet},
        redis_client::OrFile,
        reports::agent_status::{AgentStatus, ElectionStatus, MasterStatus, NextMasters},
    };
    use jiff::Timestamp;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::pod::AgentPod;

    const EDITED: i64 = 1_767_225_600;

    fn masters(hosts: &[&str]) -> Vec<RedisClient> {
        let master = |host: &&str| json!({ "host": host, "port": 6379, "db": 0 });
        hosts
            .iter()
            .map(|host| serde_json::from_value(master(host)).unwrap())
            .collect()
    }

    fn election() -> Election {
        Election {
            ttl_ms: 10_000,
            sets: Vec::new(),
            awaits_agents: false,
        }
    }

    /// Returns the observed state one minute after `file` was written.
    fn after(file: &Election, agents: &[ElectionStatus]) -> ObservedState {
        let agent_file: AgentFile = serde_json::from_value(json!({
            "cluster": "prod/shop",
            "app": { "name": "shop", "framework": "generic", "port": 7002, "health": { "tcp": {} } },
            "election": file,
        }))
        .unwrap();
        let pod = |index: usize| AgentPod {
            name: format!("web-{index}"),
            uid: index.to_string(),
            agent_runs: true,
            ..AgentPod::default()
        };
        let report = |(index, election): (usize, &ElectionStatus)| {
            let status = AgentStatus {
                election: Some(election.clone()),
                ..AgentStatus::default()
            };
            (index.to_string(), PollResult::Answered(Arc::new(status)))
        };
        let newest = file
            .sets
            .last()
            .map_or(EDITED, |set| i64::try_from(set.epoch).unwrap());
        ObservedState {
            agent_file: Some(agent_file),
            at: Timestamp::from_second(newest + 60).unwrap(),
            pods: (0..agents.len()).map(pod).collect(),
            reports: agents.iter().enumerate().map(report).collect(),
            ..ObservedState::default()
        }
    }

    fn first(hosts: &[&str]) -> Election {
        let observed = ObservedState {
            at: Timestamp::from_second(EDITED).unwrap(),
            ..ObservedState::default()
        };
        with_master_sets(&election(), &masters(hosts), &observed)
    }

    fn hosts(election: &Election) -> Vec<String> {
        let hosts = |set: &MasterSet| {
            set.masters
                .iter()
                .map(|master| master.endpoint.to_string().replace(":6379", ""))
                .collect::<Vec<_>>()
                .join("+")
        };
        election.sets.iter().map(hosts).collect()
    }

    fn leads(epoch: u64) -> ElectionStatus {
        ElectionStatus {
            is_candidate: true,
            leading: true,
            epoch,
            ..ElectionStatus::default()
        }
    }

    fn stuck(epoch: u64, next: u64, reachable: bool) -> ElectionStatus {
        let masters = vec![MasterStatus {
            reachable,
            ..MasterStatus::default()
        }];
        let next = Some(NextMasters {
            epoch: next,
            masters,
            stuck: true,
        });
        ElectionStatus {
            is_candidate: true,
            epoch,
            next,
            ..ElectionStatus::default()
        }
    }

    #[test]
    fn an_edit_lists_the_new_masters_beside_the_old_until_somebody_leads_there() {
        let old = first(&["a"]);
        let epoch = old.sets[0].epoch;
        assert_eq!(epoch, EDITED.unsigned_abs());
        let wanted = masters(&["b", "c", "d"]);
        let both = with_master_sets(&election(), &wanted, &after(&old, &[leads(epoch)]));
        assert_eq!(hosts(&both), ["a", "b+c+d"]);
        let next = both.sets[1].epoch;
        assert!(next > epoch);
        assert_eq!(
            with_master_sets(&election(), &wanted, &after(&both, &[leads(epoch)])),
            both
        );
        let moved = with_master_sets(&election(), &wanted, &after(&both, &[leads(next)]));
        assert_eq!(hosts(&moved), ["b+c+d"]);
        assert_eq!(moved.sets[0].epoch, next);
    }

    #[test]
    fn an_edit_in_the_middle_of_an_edit_is_a_further_set() {
        let one = first(&["a"]);
        let two = with_master_sets(&election(), &masters(&["typo"]), &after(&one, &[]));
        let three = with_master_sets(&election(), &masters(&["b"]), &after(&two, &[]));
        assert_eq!(hosts(&three), ["a", "typo", "b"]);
        // The first host returns as a new set, because the ledger has left the old one.
        let four = with_master_sets(&election(), &masters(&["a"]), &after(&three, &[]));
        assert_eq!(hosts(&four), ["a", "typo", "b", "a"]);
    }

    #[test]
    fn other_credentials_and_another_order_are_the_same_masters() {
        let old = first(&["a", "b", "c"]);
        let mut wanted = masters(&["c", "a", "b"]);
        wanted[0].username = Some(OrFile::Value("shop".into()));
        let new = with_master_sets(&election(), &wanted, &after(&old, &[]));
        assert_eq!(hosts(&new), ["a+b+c"]);
        assert_eq!(new.sets[0].epoch, old.sets[0].epoch);
        assert_eq!(new.sets[0].masters[2].username, wanted[0].username);
    }

    #[test]
    fn dead_masters_are_dropped_when_every_agent_knows() {
        let old = first(&["a"]);
        let wanted = masters(&["b"]);
        let both = with_master_sets(&election(), &wanted, &after(&old, &[]));
        let epoch = both.sets[0].epoch;
        let next = both.sets[1].epoch;
        let plan = |file: &Election, agents: &[ElectionStatus]| {
            with_master_sets(&election(), &wanted, &after(file, agents))
        };
        let waits = ElectionStatus {
            epoch,
            ..ElectionStatus::default()
        };
        assert_eq!(
            plan(&both, &[stuck(epoch, next, false)]),
            both,
            "the new ones do not answer either"
        );
        assert_eq!(plan(&both, &[stuck(epoch, next, true), leads(epoch)]), both);
        let mut silent = after(&both, &[stuck(epoch, next, true), waits.clone()]);
        silent
            .reports
            .insert("1".into(), PollResult::Failed("no answer".into()));
        assert_eq!(
            with_master_sets(&election(), &wanted, &silent),
            both,
            "an agent may lead unseen"
        );

        let alone = plan(&both, &[stuck(epoch, next, true), waits.clone()]);
        assert_eq!(
            (hosts(&alone), alone.awaits_agents),
            (vec!["b".to_owned()], true)
        );
        let knows = ElectionStatus {
            epoch: next,
            awaits_agents: true,
            ..ElectionStatus::default()
        };
        assert!(
            plan(&alone, &[knows.clone(), waits]).awaits_agents,
            "one has the old file"
        );
        let started = plan(&alone, &[knows.clone(), knows.clone()]);
        assert_eq!(
            (hosts(&started), started.awaits_agents),
            (vec!["b".to_owned()], false)
        );

        // An agent that restarts may still have the old file.
        let mut restarts = after(&alone, &[knows.clone(), knows.clone()]);
        restarts.reports.remove("1");
        (restarts.pods[1].agent_runs, restarts.pods[1].agent_restarts) = (false, true);
        assert!(with_master_sets(&election(), &wanted, &restarts).awaits_agents);

        // The operator does not wait for a terminating pod.
        let mut gone = after(&alone, &[knows.clone(), knows]);
        gone.reports.remove("1");
        assert!(with_master_sets(&election(), &wanted, &gone).awaits_agents);
        gone.pods[1].terminating = true;
        assert!(!with_master_sets(&election(), &wanted, &gone).awaits_agents);
    }

    #[test]
    fn users_can_abandon_dead_masters_if_the_operator_cannot_poll_the_agents() {
        let both = with_master_sets(&election(), &masters(&["b"]), &after(&first(&["a"]), &[]));
        let abandon = |epoch: u64, observed: &ObservedState| {
            let abandoned = BTreeSet::from([(REDLOCK_ROLE.to_owned(), epoch)]);
            hosts(&without_abandoned(both.clone(), &abandoned, observed))
        };
        let former = both.sets[0].epoch;
        let newest = both.sets[1].epoch;
        let unseen = ObservedState::default();
        assert_eq!(abandon(newest, &unseen), ["b"]);
        assert_eq!(abandon(former, &unseen), ["a", "b"], "an earlier request");
        let leads = ObservedState {
            leader: Some(Arc::default()),
            ..ObservedState::default()
        };
        assert_eq!(abandon(newest, &leads), ["a", "b"]);
    }

    fn status() -> impl Strategy<Value = ElectionStatus> {
        let [epoch, next] = [0u64..4, 0u64..4]
            .map(|range| range.prop_map(|minutes| EDITED.unsigned_abs() + 60 * minutes));
        (epoch, next, any::<[bool; 3]>()).prop_map(
            |(epoch, next, [leading, reachable, awaits_agents])| ElectionStatus {
                leading,
                awaits_agents,
                ..stuck(epoch, next, reachable)
            },
        )
    }

    proptest! {
        #[test]
        fn the_newest_set_is_always_what_the_resource_names(
            edits in prop::collection::vec((0usize..3, prop::collection::vec(status(), 0..3)), 1..12)
        ) {
            let mut file = first(&["a"]);
            for (host, agents) in edits {
                let wanted = masters(&[["a", "b", "c"][host]]);
                let next = with_master_sets(&election(), &wanted, &after(&file, &agents));
                prop_assert_eq!(&next.sets.last().unwrap().masters, &wanted);
                prop_assert!(next.sets.is_sorted_by(|one, other| one.epoch < other.epoch));
                // Dropped sets do not return.
                let last = file.sets.last().unwrap().epoch;
                let known = |set: &MasterSet| set.epoch > last || file.sets.contains(set);
                prop_assert!(next.sets.iter().all(known));
                file = next;
            }
        }
    }

    fn with_master_sets(
        wanted: &Election,
        masters: &[RedisClient],
        observed: &ObservedState,
    ) -> Election {
        super::with_master_sets(wanted, masters, observed, observed.at)
    }
}
