//! Reports the move of the election to other masters.

use cabloy_crds::resource::status::RedlockMoveStatus;
use cabloy_model::{
    files::agent_config::MasterSet, message, message::Message, names::REDLOCK_ROLE,
    object_names::ABANDON_MOVE, redis_client::RedisClient, remedy::Remedy,
    reports::agent_status::ElectionStatus,
};
use cabloy_plan::{ObservedState, PollResult, RedisEdit, ValidatedCluster};

const AWAITS_LEADER: &str = "waits for a leader that knows the new masters";

/// Returns the running move, according to `agent.json` and the agents.
pub(super) fn redlock_move(observed: &ObservedState) -> Option<RedlockMoveStatus> {
    let election = &observed.agent_file.as_ref()?.election;
    let (newest, former) = election.sets.split_last()?;
    if former.is_empty() && !election.awaits_agents {
        return None;
    }
    let step = if election.awaits_agents {
        let has_left_former_masters =
            |election: &ElectionStatus| election.awaits_agents && election.epoch == newest.epoch;
        waits_for_agents(
            observed,
            "to leave the former masters",
            has_left_former_masters,
        )
    } else {
        waits_for_masters(observed, newest)
    };
    let mut message = Message::from(step);
    let mut reports = observed.reports.values();
    let lacks_answers =
        observed.leader.is_none() && reports.any(|report| report.status().is_none());
    if lacks_answers {
        let abandon = Remedy::Annotate {
            key: ABANDON_MOVE.to_owned(),
            value: format!("{REDLOCK_ROLE}/{}", newest.epoch),
        };
        message = message
            .then("; agents do not answer the operator")
            .suggesting("if the former masters do not return, abandon them", abandon);
    }

    Some(RedlockMoveStatus {
        from: former.iter().flat_map(addresses).collect(),
        to: addresses(newest).collect(),
        message,
    })
}

/// Returns the move of the election that waits for the test of its edit. The status shows it already, because users'
/// scripts keep the old masters running only while the status has a move.
pub(super) fn held(edit: &RedisEdit, observed: &ObservedState) -> Option<RedlockMoveStatus> {
    let from: Vec<_> = addresses(observed.agent_file.as_ref()?.election.sets.last()?).collect();
    let to = edit.held_masters.clone();
    let failure = edit.state.test.as_ref()?.failure.as_ref();
    let cause = failure.map_or("agents test it", |failure| &failure.message);
    let message =
        message!["the election stays on the former masters until the edit works: {cause}"];
    let has_new_master = to.iter().any(|master| !from.contains(master));
    has_new_master.then_some(RedlockMoveStatus { from, to, message })
}

/// Returns the move of the election that this reconciliation has just written. [`redlock_move`] cannot see it yet,
/// because `observed` has the file from before that write.
pub(super) fn just_started(
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Option<RedlockMoveStatus> {
    let from: Vec<_> = addresses(observed.agent_file.as_ref()?.election.sets.last()?).collect();
    // Without agents there is no election to move.
    validated.agent.as_ref()?;
    let role = validated.role(REDLOCK_ROLE)?;
    let to: Vec<_> = role.clients().iter().map(RedisClient::server).collect();
    let is_edited = to.len() != from.len() || to.iter().any(|master| !from.contains(master));
    is_edited.then(|| RedlockMoveStatus {
        from,
        to,
        message: AWAITS_LEADER.into(),
    })
}

fn addresses(set: &MasterSet) -> impl Iterator<Item = String> + '_ {
    set.masters.iter().map(RedisClient::server)
}

fn waits_for_masters(observed: &ObservedState, newest: &MasterSet) -> String {
    let mut next: Vec<_> = observed
        .reports
        .values()
        .filter_map(|report| report.status()?.election.as_ref())
        .filter_map(|election| election.next.as_ref())
        .filter(|next| next.epoch == newest.epoch)
        .collect();
    next.sort_by_key(|next| !next.stuck);
    let Some(next) = next.first() else {
        return AWAITS_LEADER.to_owned();
    };
    let problems: Vec<_> = next
        .masters
        .iter()
        .filter(|master| !master.reachable)
        .map(|master| {
            let problem = master
                .problem
                .as_ref()
                .map_or("cannot be reached", |problem| &problem.message);
            format!("{}: {problem}", master.address)
        })
        .collect();
    if !problems.is_empty() {
        format!(
            "the election stays on the former masters until the new ones answer: {}",
            problems.join("; ")
        )
    } else if next.stuck {
        waits_for_agents(
            observed,
            "to answer before it abandons the former masters",
            |_| true,
        )
    } else {
        "all new masters answer".to_owned()
    }
}

/// Names the pods whose agents do not answer, or for whose answer `done` is false.
fn waits_for_agents(
    observed: &ObservedState,
    what: &str,
    done: impl Fn(&ElectionStatus) -> bool,
) -> String {
    let waits = observed
        .pods
        .iter()
        .filter(|pod| pod.may_use_former_masters())
        .filter(|pod| match observed.reports.get(&pod.uid) {
            Some(PollResult::Answered(status)) => !status.election.as_ref().is_none_or(&done),
            Some(PollResult::Failed(_)) | None => true,
        });
    let pods: Vec<_> = waits.take(5).map(|pod| pod.name.as_str()).collect();
    if pods.is_empty() {
        "no agent uses the former masters: the operator abandons them".to_owned()
    } else {
        format!(
            "the operator waits for the agents of these pods {what}: {}",
            pods.join(", ")
        )
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use cabloy_crds::resource::status::CabloyClusterStatus;
    use cabloy_model::{
        problem::ProblemKind,
        reports::{
            agent_problem::Problem,
            agent_status::{AgentStatus, MasterStatus, NextMasters},
        },
    };
    use cabloy_plan::AgentPod;
    use serde_json::json;

    use super::*;
    use crate::controller::events::redlock_move_change;
    use crate::controller::status::write_interval;

    fn observed(election: &serde_json::Value, status: ElectionStatus) -> ObservedState {
        let file = json!({
            "cluster": "prod/shop",
            "app": { "name": "shop", "framework": "generic", "port": 7002, "health": { "tcp": {} } },
            "election": election,
        });
        let status = AgentStatus {
            election: Some(status),
            ..AgentStatus::default()
        };
        let pod = |name: &str| AgentPod {
            name: name.into(),
            uid: name.into(),
            agent_runs: true,
            ..AgentPod::default()
        };
        ObservedState {
            agent_file: Some(serde_json::from_value(file).unwrap()),
            pods: vec![pod("web-0"), pod("web-1")],
            reports: [("web-0".to_owned(), PollResult::Answered(Arc::new(status)))].into(),
            ..ObservedState::default()
        }
    }

    fn set(epoch: u64, host: &str) -> serde_json::Value {
        json!({ "epoch": epoch, "masters": [{ "host": host, "port": 6379, "db": 0 }] })
    }

    #[test]
    fn a_move_names_what_it_waits_for() {
        let settled = json!({ "ttlMs": 10_000, "sets": [set(1, "a")] });
        assert_eq!(
            redlock_move(&observed(&settled, ElectionStatus::default())),
            None
        );

        let problem = Problem {
            reason: ProblemKind::Unreachable,
            message: "no connection".into(),
            path: None,
        };
        let master = MasterStatus {
            address: "b:6379/0".into(),
            reachable: false,
            problem: Some(problem),
        };
        let next = NextMasters {
            epoch: 2,
            masters: vec![master],
            stuck: false,
        };
        let status = ElectionStatus {
            epoch: 1,
            next: Some(next),
            ..ElectionStatus::default()
        };
        let both = json!({ "ttlMs": 10_000, "sets": [set(1, "a"), set(2, "b")] });
        let moving = redlock_move(&observed(&both, status)).unwrap();
        assert_eq!(
            (moving.from, moving.to),
            (vec!["a:6379/0".to_owned()], vec!["b:6379/0".to_owned()])
        );
        assert!(
            moving.message.contains("b:6379/0: no connection"),
            "{:?}",
            moving.message
        );

        let alone = json!({ "ttlMs": 10_000, "sets": [set(2, "b")], "awaitsAgents": true });
        let has_left_former_masters = ElectionStatus {
            epoch: 2,
            awaits_agents: true,
            ..ElectionStatus::default()
        };
        let mut observed = observed(&alone, has_left_former_masters);
        let message = redlock_move(&observed).unwrap().message;
        assert!(
            message.ends_with("the former masters: web-1"),
            "{message:?}"
        );
        let silent = PollResult::Failed("no connection".into());
        observed.reports.insert("web-1".into(), silent);
        let message = redlock_move(&observed).unwrap().message;
        let commands = message.commands(&cabloy_model::remedy::Place::of_app("prod", "shop"));
        assert!(
            commands[0].ends_with("abandon-move=redlock/2 --namespace prod"),
            "{commands:?}"
        );
    }

    #[test]
    fn beginning_edit_and_end_of_a_move_are_events() {
        let to = |host: &str| CabloyClusterStatus {
            redlock_move: Some(RedlockMoveStatus {
                from: vec!["a:6379/0".into()],
                to: vec![format!("{host}:6379/0")],
                message: "".into(),
            }),
            ..CabloyClusterStatus::default()
        };
        let moving = to("b");
        let edited = to("c");
        let settled = CabloyClusterStatus::default();
        let reason =
            |before, after| redlock_move_change(Some(before), after).map(|(reason, _)| reason);
        assert_eq!(reason(&settled, &moving), Some("MovingRedlock"));
        assert_eq!(reason(&moving, &moving), None);
        assert_eq!(reason(&moving, &edited), Some("MovingRedlock"));
        assert_eq!(
            write_interval(Some(&moving), &edited),
            Some(Duration::ZERO),
            "the Event at the end names the target of the written status"
        );
        assert_eq!(reason(&moving, &settled), Some("RedlockMoved"));
    }
}
