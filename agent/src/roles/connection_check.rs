//! Tests the Redis connections of an edit before pods depend on them.
//!
//! A typo in a host or a password must not reach a running app. The operator does not test a connection, because that
//! takes the pod's network and Secrets. So it lists the unverified connections in the agent's file, and reads the
//! results from `/status`. The tests change no data of the app.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::message;
use cabloy_model::names::{DEFAULT_CONNECTION, FORMER_SECRETS_DIR};
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::RedisClient;
use cabloy_model::redis_edit::{Blocks, ConnectionCheck, IncomingKeys, KeySearch, RoleConnection};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::ConnectionTest;
use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_redlock::ErrorKind;
use futures::future::join_all;
use tokio::time::timeout;
use tracing::Instrument as _;

use super::Roles;
use super::foreign_keys::{self, Arrival};
use super::moves::objection_to_return;
use super::transfer::AGENT_INFIX;
use super::transfer::checks::write_marker;
use super::transfer::queue_keys::has_other_keys;
use super::transfer::server::{Error, OpenServer, command};
use crate::circuit_breaker::OptionalTask;
use crate::config::files::{LoadedConfig, read_server, without_secrets};
use crate::log::OrLog as _;
use crate::pod::Pod;
use crate::pod::connection_gate::Tests;
use crate::redis::Server;
use crate::redis::dial::{self, CONNECT_TIMEOUT};
use crate::redis::error::{NodeError, problem_kind};
use crate::redis::keyspace_owners::Owners;
use crate::redis::role_connections::{RoleConnections, connect, connect_to_read};
use crate::redis::server_requirements::{Requirements, check_server};

/// Interval between two tests of a connection. A test that has passed is repeated while its edit is deferred, because
/// the edit may wait long for another connection.
const INTERVAL: Duration = Duration::from_secs(3);

/// Reasons for skipped tests that the log has shown, by the ID of the connection.
type Skipped = BTreeMap<String, &'static str>;

/// Tests the unverified connections in the files. Returns when nothing watches the files any more.
pub(crate) async fn test_connections(pod: Arc<Pod>, roles: Arc<Roles>) {
    let mut config = pod.config.clone();
    let results = &roles.connection_tests;
    let mut skipped = Skipped::new();
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        let mut pause = Duration::MAX;

        if let Some(loaded) = loaded {
            let previous = results.borrow().clone();
            let tests = test_all(&pod, &loaded, &previous, &mut skipped).await;
            if !tests.is_empty() {
                pause = INTERVAL;
            }
            if tests != previous {
                warn_of_failures(&loaded, &tests);
                results.send_replace(tests);
            }
        }

        if let Ok(Err(_closed)) = timeout(pause, config.changed()).await {
            return;
        }
    }
}

/// Tests the connections that concern this pod, all at the same time.
async fn test_all(
    pod: &Pod,
    loaded: &LoadedConfig,
    previous: &Tests,
    skipped: &mut Skipped,
) -> Tests {
    let skipped_before = std::mem::take(skipped);
    let mut pending = Vec::new();
    for entry in &loaded.file.unverified {
        let id = entry.connection.id();
        let span = tracing::debug_span!(
            "connection_test",
            role = entry.connection.role,
            server = entry.connection.client.server()
        );
        let mut log_skip = |reason| {
            if skipped_before.get(&id) != Some(&reason) {
                span.in_scope(|| tracing::debug!(reason, "skips a connection test"));
            }
            skipped.insert(id.clone(), reason);
        };

        if entry.withdrawn && !loaded.app_redis.has(&entry.connection) {
            log_skip("the edit was withdrawn, and this pod does not have the connection");
            continue;
        }
        // A test that has passed is repeated only while an edit still waits for it.
        let verified = previous
            .get(&id)
            .filter(|test| test.is_verified() && entry.blocks != Blocks::Edit);
        if verified.is_some() {
            log_skip("it has passed already");
        }

        pending.push(async move {
            if let Some(verified) = verified {
                return (id, verified.clone());
            }
            let result = Box::pin(test(loaded, entry)).instrument(span.clone()).await;
            span.in_scope(|| log_result(&result));
            (id, result)
        });
    }
    if pending.is_empty() {
        return Tests::new();
    }

    if pod
        .breakers
        .problem(OptionalTask::ConnectionTests)
        .is_some()
    {
        tracing::debug!(
            reason = "the task is paused after a crash",
            "the connection tests wait"
        );
    }
    let _running = pod.breakers.start(OptionalTask::ConnectionTests).await;
    join_all(pending).await.into_iter().collect()
}

fn log_result(ConnectionTest { partial, error, .. }: &ConnectionTest) {
    match error {
        Some(problem) => {
            tracing::debug!(error = problem.message.as_str(), "a connection test failed");
        }
        None if *partial => tracing::debug!(
            reason = "this pod lacks a Secret of the connection, so it cannot log in",
            "a connection test is incomplete"
        ),
        None => tracing::debug!("a connection test passed"),
    }
}

fn warn_of_failures(loaded: &LoadedConfig, tests: &Tests) {
    for Problem { message, path, .. } in failed_tests(loaded, tests) {
        tracing::warn!(
            server = path,
            error = message.as_str(),
            "an edited connection does not work"
        );
    }
}

/// Returns one problem for each server that has failed its test.
pub(crate) fn failed_tests(loaded: &LoadedConfig, tests: &Tests) -> Vec<Problem> {
    let mut servers = BTreeSet::new();
    let mut problems = Vec::new();
    // Skip the servers that the edit leaves. If such a server fails, the edit still works, only without a switchover.
    let entries = loaded.file.unverified.iter();
    for ConnectionCheck { connection, .. } in entries.filter(|entry| !entry.is_left) {
        let test = tests.get(&connection.id());
        let Some(error) = test.and_then(|test| test.error.as_ref()) else {
            continue;
        };
        let server = connection.client.server();
        if servers.insert(server.clone()) {
            problems.push(Problem {
                reason: ProblemKind::RedisTestFailed,
                message: message![
                    "the edit of role ",
                    &connection.role,
                    " does not work: ",
                    &error.message,
                    "; correct it or revert it"
                ],
                path: Some(server),
            });
        }
    }
    problems
}

async fn test(loaded: &LoadedConfig, entry: &ConnectionCheck) -> ConnectionTest {
    let client = loaded.app_redis.localize(&entry.connection.client);
    let is_unmounted = |problem: &Problem| {
        problem
            .path
            .as_ref()
            .is_some_and(|path| path.starts_with(FORMER_SECRETS_DIR))
    };
    match read_server(&client, &entry.connection.role) {
        Ok(server) if let Some(search) = &entry.search => search_keys(server, search).await,
        Ok(server) => {
            let needs = requirements(loaded, entry);
            let verified = async {
                verify_server(&server, &needs, &loaded.file).await?;
                verify_keys(&server, entry, loaded).await
            };
            ConnectionTest {
                partial: false,
                error: verified.await.err(),
                is_empty: false,
            }
        }
        // Only pods that start after the edit have its new Secrets.
        Err(problem) if is_unmounted(&problem) => ConnectionTest {
            partial: true,
            error: test_without_secrets(&client).await,
            is_empty: false,
        },
        Err(problem) => ConnectionTest {
            partial: false,
            error: Some(problem),
            is_empty: false,
        },
    }
}

/// Searches a server that the edit leaves. It reports no key, because the name of a session is a secret.
async fn search_keys(server: Server, search: &KeySearch) -> ConnectionTest {
    let has_keys = async {
        let server = OpenServer::connect_to_read(server).await?;
        has_other_keys(&server, &search.other_prefixes).await
    };
    let mut test = ConnectionTest::default();
    match has_keys.await {
        Ok(has_keys) => test.is_empty = !has_keys,
        Err(Error::NoConnection(_, error)) => test.error = Some(problem(&error, None)),
        Err(error) => tracing::debug!(%error, "cannot search an old server, so it may have keys"),
    }
    test
}

/// Connects without any Secret. Returns only errors that no Secret can explain.
async fn test_without_secrets(client: &RedisClient) -> Option<Problem> {
    let bare = without_secrets(client);
    if bare.server() != client.server() {
        // The address itself is in a Secret.
        return None;
    }
    let server = read_server(&bare, "")
        .map_err(|problem| problem.message.to_string())
        .or_log("prepare a connection test without Secrets")?;
    let error = connect(&server).await.err()?;

    let is_certain = match error.kind {
        ErrorKind::Unreachable | ErrorKind::Timeout | ErrorKind::ReadOnly => true,
        ErrorKind::Tls => bare.tls == client.tls,
        _ => false,
    };
    is_certain.then(|| problem(&error, None))
}

/// Returns what the server of an edited connection must offer.
fn requirements(loaded: &LoadedConfig, entry: &ConnectionCheck) -> Requirements {
    let RoleConnection { role, client } = &entry.connection;
    let mut needs = Requirements::of_role(role, Some(&loaded.file));
    needs.prefix.clone_from(&entry.prefix);
    let is_in_use = loaded
        .clients
        .get(role)
        // A role that the resource does not list yet uses the connection `default`.
        .or(loaded.clients.get(DEFAULT_CONNECTION))
        .into_iter()
        .flatten()
        .any(|used| used.server() == client.server());
    let is_move_target = loaded
        .file
        .moves
        .iter()
        .any(|open| open.role == *role && open.to.server() == client.server());
    let is_switchover_target = loaded
        .file
        .switchovers
        .open
        .iter()
        .any(|open| open.to.server == client.server() && open.roles().contains(role));
    // If the role uses this server already, accept an eviction policy. Otherwise a mere change of the password would
    // fail its test. `RedisEvicts` warns of the policy.
    if is_in_use && !is_move_target && !is_switchover_target {
        needs.keeps_keys = false;
    }
    needs
}

/// Checks that the role can use the server, and that no other installation has its keys there.
async fn verify_server(
    server: &Server,
    needs: &Requirements,
    file: &AgentFile,
) -> Result<(), Problem> {
    let tried = async {
        let (mut connection, _) = check_server(server, needs).await?;
        Ok(match &needs.prefix {
            Some(prefix) => Owners::read(&mut connection, prefix, file).await?,
            None => Owners::default(),
        })
    };
    let owners = match tried.await {
        Ok(owners) => owners,
        Err(
            error @ NodeError {
                kind: ErrorKind::Unreachable | ErrorKind::Timeout | ErrorKind::Tls,
                ..
            },
        ) => return Err(problem(&error, None)),
        Err(error) => {
            // The server's text is only an addition, so the test reports `error` also without it.
            let refusal = dial::refusal_text(server, needs.noop_write());
            let server_error = timeout(CONNECT_TIMEOUT, refusal).await;
            return Err(problem(&error, server_error.ok().flatten()));
        }
    };
    // If this installation uses the keyspace already, `keyspaces` warns of the other one.
    if owners.contains_self() {
        return Ok(());
    }
    match owners.active().next() {
        Some(other) => Err(Problem {
            reason: ProblemKind::KeyspaceShared,
            message: format!(
                "{other} uses the same keys there, which needs app.sharedWith: [{}] if it is \
                 on purpose",
                other.cluster
            )
            .into(),
            path: None,
        }),
        None => Ok(()),
    }
}

/// Checks that the edit would overwrite no foreign key.
async fn verify_keys(
    server: &Server,
    entry: &ConnectionCheck,
    loaded: &LoadedConfig,
) -> Result<(), Problem> {
    if entry.incoming.is_empty() {
        return Ok(());
    }
    let found = async {
        let to = OpenServer::connect(server.clone(), &RoleConnections::default()).await?;
        for keys in &entry.incoming {
            let arrival = Arrival::of_test(entry, keys, &loaded.file);
            if let Some(key) = arrival.preview(&to).await?
                && !is_exempt(&arrival, keys, &to, loaded).await?
            {
                return Ok(Some(message![
                    "it ",
                    foreign_keys::describe(&key),
                    "; to use them without a copy, write move: None for the role"
                ]));
            }
            // A role without a prefix may return to a database that still has its outdated keys. Skip this check if
            // the old server is dead, because the app must be able to leave that server.
            if keys.prefix.is_empty()
                && let Some(master) = old_server(keys, loaded)
                && let Ok(from) = OpenServer::connect_to_read(master).await
                && let Some(objection) =
                    objection_to_return((&from, &to), &keys.other_prefixes, &loaded.file).await?
            {
                return Ok(Some(objection));
            }
        }
        Ok(None)
    };
    let (reason, message) = match found.await {
        Ok(None) => return Ok(()),
        Ok(Some(message)) => (ProblemKind::KeyspaceShared, message),
        Err(Error::NoConnection(_, error)) => return Err(problem(&error, None)),
        Err(error) => (ProblemKind::UnexpectedAnswer, error.to_string().into()),
    };
    Err(Problem {
        reason,
        message,
        path: None,
    })
}

fn old_server(keys: &IncomingKeys, loaded: &LoadedConfig) -> Option<Server> {
    let old = loaded.app_redis.server(&keys.from, "");
    old.map_err(|problem| problem.message.to_string())
        .or_log("read the credentials of an old server")
}

/// Returns whether the old server is dead, or shows that the keys on the new one are ours.
async fn is_exempt(
    arrival: &Arrival<'_>,
    keys: &IncomingKeys,
    to: &OpenServer,
    loaded: &LoadedConfig,
) -> Result<bool, Error> {
    let Some(master) = old_server(keys, loaded) else {
        return Ok(false);
    };
    let from = match connect_to_read(&master).await {
        Ok(connection) => OpenServer { master, connection },
        // A dead old server must not block the edit. If the server is only restarting, the agent that moves the data
        // finds the foreign keys again later.
        Err(error) => return Ok(Error::NoConnection(master.address(), error).is_silence()),
    };
    if arrival.is_related(&from, to).await? {
        return Ok(true);
    }

    // Both addresses may lead to one database, whose keys are then ours. To find out, write a marker to the old server,
    // which is known to be ours, and read it on the new one. If the write fails, assume two databases.
    let marker = format!("{}{AGENT_INFIX}test:{}", keys.prefix, uuid::Uuid::new_v4());
    let written = write_marker(to, &from, &marker).await;
    let removed = from.query::<()>(&command("UNLINK", marker)).await;
    removed.or_log("remove the marker of a test");
    Ok(written.or_log("compare two addresses") == Some(None))
}

fn problem(error: &NodeError, server_error: Option<ForeignText>) -> Problem {
    let message = match server_error {
        Some(text) => format!("{error} (the server says: {text})"),
        None => error.to_string(),
    };
    Problem {
        reason: problem_kind(error.kind),
        message: message.into(),
        path: None,
    }
}
