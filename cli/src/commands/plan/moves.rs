//! Says what an edit of Redis will move, from where to where.

use cabloy_model::{
    enums::Framework,
    names::{BOOT_DIR, QUEUE_ROLE, REDLOCK_ROLE},
    object_names::{SKIP_REDIS_TEST, role_config_map},
    redis_client::RedisClient,
    redis_edit::secret_name,
    role_contents::{RoleContents, Transfer},
    role_move::{MovedData, Ownership, RoleMove},
    switchover::{SwitchedClient, Switchover},
};
use cabloy_plan::{
    ObservedState, RoleMoves, ValidatedCluster, edit_id, key_searches, unfollowed_roles,
};

use super::report::{Row, Section};

/// Returns the moves, with their warnings and hints.
pub(super) fn rows(
    before: Option<&ValidatedCluster>,
    planned: &ValidatedCluster,
    observed: &ObservedState,
    moves: &RoleMoves,
) -> Vec<Row> {
    let warning = unfollowed_warning(planned, &unfollowed_roles(planned, observed));
    let hint = before.and_then(|before| test_hint(before, planned));
    let questions = key_searches(planned, observed).into_iter().map(|(old, _)| {
        let to_take = if old.role == QUEUE_ROLE {
            "queues.prefix"
        } else {
            "move: Copy"
        };
        let text = format!(
            "the edit waits if it has keys on {}: write {to_take} or move: None",
            old.client.server()
        );
        (old.role, text)
    });
    describe(planned, observed, moves)
        .into_iter()
        .chain(questions)
        .map(|(role, text)| Section::Moves.row(role, text))
        .chain(warning.map(|text| Section::Warnings.row("redis", text)))
        .chain(hint.map(|text| Section::Hints.row("redis", text)))
        .collect()
}

/// Returns the role and the description of each move.
fn describe(
    planned: &ValidatedCluster,
    observed: &ObservedState,
    moves: &RoleMoves,
) -> Vec<(String, String)> {
    let framework = planned.app.framework;
    let mut rows = Vec::new();
    for open in &moves.switchovers.state.open {
        rows.extend(describe_switchover(open, framework));
    }
    for (role, obstacle) in &moves.switchovers.inexact {
        let risk = risk_of_split(planned, role);
        let text = format!("no switchover, because {obstacle}: during the rollout, {risk}");
        rows.push((role.clone(), text));
    }
    for open in &moves.open {
        let text = describe_move(open, planned.agent.is_some());
        rows.push((open.canonical_role().to_owned(), text));
    }
    let Some(file) = &observed.agent_file else {
        return rows;
    };
    let left = moves
        .former
        .iter()
        .filter(|server| !file.operator_state.former_servers.contains(server));
    rows.extend(left.map(|server| {
        (
            server.role.clone(),
            format!(
                "nothing moves to {}: its data stays on {}",
                server.to, server.from
            ),
        )
    }));
    let servers = |clients: &[RedisClient]| {
        let mut servers: Vec<_> = clients.iter().map(RedisClient::server).collect();
        servers.sort();
        servers.join(", ")
    };
    if let Some((set, role)) = file.election.sets.first().zip(planned.role(REDLOCK_ROLE)) {
        let from = servers(&set.masters);
        let to = servers(role.clients());
        if from != to {
            let text = format!("election and history move from {from} to {to}");
            rows.push((role.name.clone(), text));
        }
    }
    rows
}

/// Returns a row for the switchover, and one for the keys of each client.
fn describe_switchover(open: &Switchover, framework: Framework) -> Vec<(String, String)> {
    let from = &open.from.server;
    let to = &open.to.server;
    let roles = open.shown_roles().join(", ");
    let text = format!("all pods switch from {from} to {to} at one instant");
    let mut rows = vec![(roles.clone(), text)];
    if let Some(secret) = common_secret(open) {
        let text = format!("both servers must accept the password in Secret {secret} until then");
        rows.push((roles.clone(), text));
    }
    for client in &open.clients {
        let role = client.shown_role().to_owned();
        rows.push((role, describe_keys(client, framework)));
    }
    rows.extend(describe_deletions(open).map(|text| (roles, text)));
    rows
}

/// Returns the Secret that has the password of both servers.
fn common_secret(open: &Switchover) -> Option<&str> {
    let from = &open.from.client;
    let to = &open.to.client;
    if from.endpoint == to.endpoint || from.password != to.password {
        return None;
    }
    secret_name(&to.password.as_ref()?.file)
}

/// Says what the switchover may delete on the new server. Only agents can see whether the app has left it before.
fn describe_deletions(open: &Switchover) -> Option<String> {
    let mut emptied = Vec::new();
    let mut copied = Vec::new();
    for client in &open.clients {
        emptied.extend(client.emptied.iter().map(|prefix| format!("{prefix}*")));
        copied.extend(client.copied.iter().map(|prefix| format!("{prefix}*")));
    }
    let mut parts = Vec::new();
    if !emptied.is_empty() {
        parts.push(format!("the caches {} are deleted", emptied.join(", ")));
    }
    if !copied.is_empty() {
        parts.push(format!(
            "outdated keys {} are deleted if an earlier edit has marked this server as left",
            copied.join(", ")
        ));
    }
    if parts.is_empty() {
        return None;
    }
    Some(format!(
        "on {}, {}; other keys stay, unless the copy overwrites them",
        open.to.server,
        parts.join(", and ")
    ))
}

fn describe_keys(client: &SwitchedClient, framework: Framework) -> String {
    let contents = client.contents(framework);
    let name = contents.name();
    let with = |transfer: Transfer| format!("{name} {}", transfer.effect());
    match (&client.copied, &client.emptied, client.copies_changes) {
        (Some(prefix), ..) => format!("{}: {prefix}*", with(Transfer::Copy)),
        (None, Some(prefix), false) => format!("{}: {prefix}*", with(Transfer::Empty)),
        (None, Some(prefix), true) => {
            let caches = RoleContents::DatabaseCache.name();
            let in_use = with(Transfer::CopyInUse);
            format!(
                "{in_use}, and {caches} {}: {prefix}*",
                Transfer::Empty.effect()
            )
        }
        (None, None, true) => with(Transfer::CopyInUse),
        (None, None, false) if contents.transfer() == Transfer::Nothing => with(Transfer::Nothing),
        (None, None, false) => format!("{name} stay behind, because of move: None"),
    }
}

/// Returns what can go wrong if old and new pods use different servers for a role.
fn risk_of_split(planned: &ValidatedCluster, role: &str) -> &'static str {
    let framework = planned.app.framework;
    // The only connection of Vona also has the sign-ins.
    let has_everything = framework == Framework::Vona && !planned.config_merge;
    if has_everything && role != REDLOCK_ROLE {
        return RoleContents::SignIns.risk_of_split();
    }
    RoleContents::of(framework, role).risk_of_split()
}

fn describe_move(open: &RoleMove, has_agents: bool) -> String {
    let from = open.from.server();
    let to = open.to.server();
    match &open.data {
        _ if !has_agents => format!("its data stays on {from}, because pods have no agent"),
        _ if open.unused => format!("nothing moves from {from}, because no pod has worked with it"),
        _ if open.ownership == Ownership::Guessed => {
            format!(
                "the move waits while {from} has jobs: write queues.prefix to move them to {to}, \
                 or abandon the move"
            )
        }
        MovedData::Jobs { prefix } => format!("jobs {prefix}:* move from {from} to {to}"),
        MovedData::Keys { .. } if open.copies_database() => format!(
            "all keys are copied from {from} to {to}, except queues of BullMQ and the prefixes of \
             other roles"
        ),
        MovedData::Keys { patterns } => {
            let mut parts = Vec::new();
            if !patterns.is_empty() {
                let keys = patterns.join(", ");
                parts.push(format!("keys {keys} are copied from {from} to {to}"));
            }
            if !open.emptied.is_empty() {
                let caches = open.emptied.join("*, ");
                parts.push(format!("the caches {caches}* are deleted on {to}"));
            }
            parts.join(", and ")
        }
        MovedData::Messages { .. } => {
            format!("messages pass between {from} and {to} during the rollout")
        }
    }
}

/// Returns a warning about the roles whose new server the manifests of a generic app do not read.
fn unfollowed_warning(planned: &ValidatedCluster, roles: &[String]) -> Option<String> {
    let name_of = |role: &String| role_config_map(&planned.identity.name, role);
    let names: Vec<_> = roles.iter().map(name_of).collect();
    (!names.is_empty()).then(|| {
        format!(
            "not each workload reads host, port and db from ConfigMap {}: deploy that before this \
             edit, unless the app reads the files in {BOOT_DIR}. Otherwise it keeps the old \
             server, and a move of its jobs and keys waits",
            names.join(", ")
        )
    })
}

/// Says whether agents test the edit first. They can use only the Secrets that their pods mount.
fn test_hint(before: &ValidatedCluster, planned: &ValidatedCluster) -> Option<String> {
    let id = edit_id(planned);
    let is_tested = planned.agent.is_some()
        && id != edit_id(before)
        && !planned.requests.skipped_tests.contains(&id);
    if !is_tested {
        return None;
    }
    let mounted = before.redis_secrets();
    Some(match planned.redis_secrets().difference(&mounted).next() {
        Some((name, key)) => format!(
            "agents cannot test a connection with key {key} of Secret {name} first, because their \
             pods lack it: new pods stay unready until they have connected"
        ),
        None => format!(
            "agents test the new connections first, unless you add the annotation \
             {SKIP_REDIS_TEST}={id}"
        ),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::validated;
    use super::*;
    use crate::fixtures::{now, shop};

    #[test]
    fn a_generic_app_is_told_which_config_map_to_read_before_its_server_changes() {
        let planned = validated(&shop(&json!({})), now()).unwrap();
        assert_eq!(unfollowed_warning(&planned, &[]), None);
        let warning = unfollowed_warning(&planned, &["queue".to_owned()]).unwrap();
        assert!(warning.contains("ConfigMap shop-redis-queue:"), "{warning}");
        assert!(warning.contains("before this edit"), "{warning}");
    }

    #[test]
    fn no_test_is_promised_for_a_secret_that_the_pods_lack() {
        let with = |host: &str, secret: &str| {
            let mut resource = shop(&json!({}));
            let password = json!({ "name": secret, "key": "password" });
            let redis = json!({ "host": host, "passwordSecretRef": password });
            resource.spec.redis = serde_json::from_value(redis).unwrap();
            validated(&resource, now()).unwrap()
        };
        let before = with("old", "first");
        assert_eq!(test_hint(&before, &before), None);
        let hint = test_hint(&before, &with("new", "first")).unwrap();
        assert!(hint.starts_with("agents test the new"), "{hint}");
        let hint = test_hint(&before, &with("new", "second")).unwrap();
        let start = "agents cannot test a connection with key password of Secret second";
        assert!(hint.starts_with(start), "{hint}");
    }

    #[test]
    fn a_switchover_says_for_each_role_what_is_copied_and_what_may_be_deleted() {
        let location = |host: &str| {
            let password = json!({ "$file": "/etc/cabloy/former-secrets/redis/password" });
            let client = json!({ "host": host, "port": 6379, "db": 0, "password": password });
            json!({ "server": host, "id": host, "client": client })
        };
        let clients = json!([
            { "name": "broadcast", "role": "broadcast", "copiesChanges": false },
            { "name": "cache", "role": "cache", "copied": "cache_shop:", "copiesChanges": true },
            { "name": "io", "role": "io", "copiesChanges": false },
            { "name": "limiter", "role": "limiter", "copiesChanges": true },
            { "name": "model", "role": "model", "emptied": "model_shop:", "copiesChanges": false },
        ]);
        let open = json!({
            "id": 1, "register": "r", "from": location("a"), "to": location("b"), "clients": clients,
            "stage": { "name": "Borrowing" }, "dataSince": 7,
        });
        let open: Switchover = serde_json::from_value(open).unwrap();
        let rows: Vec<_> = describe_switchover(&open, Framework::Vona)
            .iter()
            .map(|(role, text)| format!("{role}: {text}"))
            .collect();
        assert_eq!(
            rows,
            [
                "broadcast, cache, io, limiter, model: all pods switch from a to b at one instant",
                "broadcast, cache, io, limiter, model: both servers must accept the password in Secret redis until then",
                "broadcast: broadcasts reach every pod",
                "cache: sign-ins are copied: cache_shop:*",
                "io: sockets of users stay behind, because of move: None",
                "limiter: counters of limiters are copied as far as they are in use",
                "model: caches of the database start empty: model_shop:*",
                "broadcast, cache, io, limiter, model: on b, the caches model_shop:* are deleted, and outdated keys cache_shop:* are deleted if an earlier edit has marked this server as left; other keys stay, unless the copy overwrites them",
            ]
        );
    }
}
