//! Reports the test of an edit of Redis.

use std::collections::BTreeMap;

use cabloy_model::message;
use cabloy_model::{
    names::QUEUE_ROLE, object_names::SKIP_REDIS_TEST, problem::ProblemKind, redis_edit::Blocks,
};
use cabloy_plan::ValidatedCluster;
use jiff::{SignedDuration, Timestamp};

use cabloy_diagnosis::finding::Finding;

/// Grace period in which a failed test is not an error yet. The same deploy may have created the server, which is
/// still starting, and deploy tools give up at the first error.
const SERVER_START: SignedDuration = SignedDuration::from_mins(2);

/// Maximum length of the errors, so that the advice after them fits into the condition's message.
const MAX_ERRORS: usize = 600;

/// Returns what the edit waits for, or that it was not checked.
pub(super) fn test_finding(validated: &ValidatedCluster, now: Timestamp) -> Option<Finding> {
    let edit = &validated.redis_edit;
    if edit.is_skipped {
        let message = format!(
            "the edit of Redis was not checked, because of the annotation {SKIP_REDIS_TEST}: \
             you can remove it now"
        );
        return Some(Finding::new(ProblemKind::RedisNotChecked, message));
    }
    let test = edit.state.test.as_ref()?;
    if test.failure.is_none() && !test.undecided.is_empty() {
        return Some(question(&test.undecided, validated));
    }
    let mut open = edit
        .unverified
        .iter()
        .filter(|entry| !entry.withdrawn && !entry.is_left);
    let mut roles: Vec<_> = open
        .clone()
        .map(|entry| entry.connection.role.as_str())
        .collect();
    roles.dedup();
    let roles = roles.join(", ");
    let effect = if edit.is_held() {
        "pods keep the old settings"
    } else if open.any(|entry| entry.blocks == Blocks::Pods) {
        "new pods stay unready until they have connected"
    } else {
        "the edit was applied while no pod was ready"
    };
    let Some(failure) = &test.failure else {
        return Some(if edit.is_held() {
            let refusal = if test.refused_since.is_some() {
                "; the old server refuses new pods, and if that lasts, there is no switchover"
            } else {
                ""
            };
            Finding::new(
                ProblemKind::TestingRedis,
                format!("agents test the edit of role {roles}; {effect}{refusal}"),
            )
        } else {
            Finding::new(
                ProblemKind::RedisNotChecked,
                format!(
                    "the edit of role {roles} is not checked, because no running agent could \
                     try it; {effect}"
                ),
            )
        });
    };
    let is_starting = failure.is_transient && now.duration_since(test.since) < SERVER_START;
    let kind = if is_starting {
        ProblemKind::AwaitingRedis
    } else {
        ProblemKind::RedisTestFailed
    };
    let id = &test.id;
    let message = message![
        failure.message.shortened(MAX_ERRORS),
        "; {effect}: correct the edit or revert it. It continues by itself when the connection \
         works, or with the annotation {SKIP_REDIS_TEST}={id}"
    ];
    Some(Finding::new(kind, message))
}

/// Asks what shall happen to the keys of these roles, which are on these servers.
fn question(undecided: &BTreeMap<String, String>, validated: &ValidatedCluster) -> Finding {
    let mut causes = Vec::new();
    let mut fields = Vec::new();
    for (role, server) in undecided {
        causes.push(format!("the keys of role {role} would stay on {server}"));
        if role != QUEUE_ROLE {
            fields.push(format!("redis.roles.{role}.move"));
        }
    }
    let mut answers = Vec::new();
    if !fields.is_empty() {
        let fields = fields.join(" and ");
        answers.push(format!(
            "write Copy in {fields} to take them along, or None to leave them"
        ));
    }
    if undecided.contains_key(QUEUE_ROLE) {
        answers.push(format!(
            "for jobs of BullMQ or Bull, write their prefix in queues.prefix, such as bull. Jobs \
             of other libraries cannot move: write None in redis.roles.{QUEUE_ROLE}.move, and let \
             a worker finish them there"
        ));
    }
    let mut message = format!(
        "{}, so pods keep the old settings: {}",
        causes.join(", and "),
        answers.join("; and ")
    );
    let mut queues = validated.queues.iter();
    if queues.any(|queues| queues.role != QUEUE_ROLE && undecided.contains_key(&queues.role)) {
        message += ". None leaves the jobs too, unless you list role queue";
    }
    Finding::new(ProblemKind::MoveUndecided, message)
}
