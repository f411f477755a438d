//! Tries the Redis connections of an edit before pods depend on them. It writes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_crds::agent_config::{AgentFile, RedisClient};
use cabloy_crds::agent_status::{ConnectionTest, Problem};
use cabloy_crds::names::{BROADCAST_ROLE, FORMER_SECRETS_DIR};
use cabloy_crds::problem::ProblemKind;
use cabloy_crds::redis_edit::{Blocks, Unproved};
use cabloy_redlock::ErrorKind;
use futures::future::join_all;
use secrecy::ExposeSecret;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::config::files::{LoadedConfig, read_server, without_secrets};
use crate::config::reload::ConfigState;
use crate::keyspaces::Users;
use crate::redis::Server;
use crate::redis::dial::{self, CONNECT_TIMEOUT};
use crate::redis::error::{NodeError, classify, problem_kind};
use crate::redis::role_connections::connect;

/// Interval between two tests. Those that have passed are repeated too, because an edit may wait long for another one.
const INTERVAL: Duration = Duration::from_secs(3);

/// Maximum length of a server's sentence.
const MAX_SENTENCE: usize = 200;

/// Results by the id of the connection.
type Tests = BTreeMap<String, ConnectionTest>;

/// Tests the unproved connections in the files. Returns when nothing watches the files any more.
pub(crate) async fn test_connections(
    mut config: watch::Receiver<ConfigState>,
    results: watch::Sender<Tests>,
) {
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        let known = results.borrow().clone();
        let mut tests = Vec::new();
        for (loaded, entry) in loaded
            .as_deref()
            .map(|loaded| {
                loaded
                    .file
                    .unproved
                    .iter()
                    .map(move |entry| (loaded, entry))
            })
            .into_iter()
            .flatten()
        {
            if entry.withdrawn && !loaded.app_redis.has(&entry.connection) {
                continue;
            }
            let id = entry.connection.id();
            let proof = known
                .get(&id)
                .filter(|test| test.is_proof() && entry.blocks != Blocks::Edit)
                .cloned();
            tests.push(async move {
                match proof {
                    Some(proof) => (id, proof),
                    None => (id, Box::pin(test(loaded, entry)).await),
                }
            });
        }
        let pause = if tests.is_empty() {
            Duration::MAX
        } else {
            INTERVAL
        };
        let tests: Tests = join_all(tests).await.into_iter().collect();
        if let Some(loaded) = loaded.filter(|_| tests != known) {
            for Problem { message, path, .. } in failed_tests(&loaded, &tests) {
                tracing::warn!(
                    server = path,
                    error = message,
                    "an edited connection does not work"
                );
            }
            results.send_replace(tests);
        }
        if let Ok(Err(_)) = timeout(pause, config.changed()).await {
            return;
        }
    }
}

/// Returns whether the app has a connection that no pod has used yet, and that must work before the pod is ready.
pub(crate) fn awaits_proof(loaded: &LoadedConfig, tests: &Tests) -> bool {
    loaded.file.unproved.iter().any(|entry| {
        entry.blocks == Blocks::Pods
            && loaded.app_redis.has(&entry.connection)
            && !tests
                .get(&entry.connection.id())
                .is_some_and(ConnectionTest::is_proof)
    })
}

/// Returns one problem for each server that has failed its test.
pub(crate) fn failed_tests(loaded: &LoadedConfig, tests: &Tests) -> Vec<Problem> {
    let mut servers = BTreeSet::new();
    let failed = loaded
        .file
        .unproved
        .iter()
        .filter_map(|Unproved { connection, .. }| {
            let (error, server) = (
                tests.get(&connection.id())?.error.as_ref()?,
                connection.client.server(),
            );
            servers.insert(server.clone()).then(|| Problem {
                reason: ProblemKind::RedisTestFailed,
                message: format!(
                    "the edit of role {} does not work: {}; correct it or revert it",
                    connection.role, error.message
                ),
                path: Some(server),
            })
        });
    failed.collect()
}

async fn test(loaded: &LoadedConfig, entry: &Unproved) -> ConnectionTest {
    let client = loaded.app_redis.localize(&entry.connection);
    let is_unmounted = |problem: &Problem| {
        problem
            .path
            .as_ref()
            .is_some_and(|path| path.starts_with(FORMER_SECRETS_DIR))
    };
    let (partial, error) = match read_server(&client, &entry.connection.role) {
        Ok(server) => (false, use_once(&server, entry, &loaded.file).await.err()),
        Err(problem) if is_unmounted(&problem) => (true, reach(&client).await),
        Err(problem) => (false, Some(problem)),
    };
    ConnectionTest { partial, error }
}

/// Connects without any Secret. Returns only errors that no Secret can explain.
async fn reach(client: &RedisClient) -> Option<Problem> {
    let bare = Some(without_secrets(client)).filter(|bare| bare.server() == client.server())?;
    let error = connect(&read_server(&bare, "").ok()?).await.err()?;
    let is_certain = match error.kind {
        ErrorKind::Unreachable | ErrorKind::Timeout | ErrorKind::ReadOnly => true,
        ErrorKind::Tls => bare.tls == client.tls,
        _ => false,
    };
    is_certain.then(|| problem(&error, None))
}

/// Logs in, and checks that the server takes writes of the app, and that no other installation has its keys there.
async fn use_once(server: &Server, entry: &Unproved, file: &AgentFile) -> Result<(), Problem> {
    let key = format!(
        "{}cabloy-agent:test",
        entry.prefix.as_deref().unwrap_or_default()
    );
    // The key does not exist, so nothing is written. A replica and a full server still refuse it.
    let mut write = redis::cmd("SET");
    write.arg(&key).arg("").arg("XX");
    let tried = async {
        let mut connection = connect(server).await?;
        match write
            .exec_async(&mut connection)
            .await
            .map_err(NodeError::from)
        {
            // An access control list may allow only keys that the resource does not name, or only channels.
            Err(error)
                if error.kind == ErrorKind::NoPermission
                    && (entry.connection.role == BROADCAST_ROLE
                        || entry.prefix.is_none() && !error.message.starts_with('+')) => {}
            written => written?,
        }
        // A Redis Cluster refuses several keys in one command.
        let several = redis::Cmd::exists(&[format!("{key}:1"), format!("{key}:2")]);
        if let Err(error) = several.exec_async(&mut connection).await
            && classify(&error).kind != ErrorKind::NoPermission
        {
            return Err(error.into());
        }
        Ok(match &entry.prefix {
            Some(prefix) => Users::read(&mut connection, prefix, file).await?,
            None => Users::default(),
        })
    };
    let users = match tried.await {
        Ok(users) => users,
        Err(
            error @ NodeError {
                kind: ErrorKind::Unreachable | ErrorKind::Timeout | ErrorKind::Tls,
                ..
            },
        ) => return Err(problem(&error, None)),
        Err(error) => {
            let sentence = timeout(CONNECT_TIMEOUT, own_words(server, &write)).await;
            return Err(problem(&error, sentence.ok().flatten()));
        }
    };
    match users.living().next().filter(|_| !users.include_us()) {
        Some(other) => Err(Problem {
            reason: ProblemKind::KeyspaceShared,
            message: format!("{other} uses the same keys there"),
            path: None,
        }),
        None => Ok(()),
    }
}

/// Repeats the login and a write with single commands, because the client library hides why a server refuses a login.
async fn own_words(server: &Server, write: &redis::Cmd) -> Option<String> {
    let anonymous = Server {
        db: 0,
        username: None,
        password: None,
        ..server.clone()
    };
    let mut connection = dial::connect(&anonymous, None).await.ok()?;
    let password = server.password.as_ref().map(ExposeSecret::expose_secret);
    let login = password.map(|password| {
        redis::cmd("AUTH")
            .arg(&server.username)
            .arg(password)
            .clone()
    });
    let select = (server.db > 0).then(|| redis::cmd("SELECT").arg(server.db).clone());
    for command in [login.as_ref(), select.as_ref(), Some(write)] {
        if let Some(command) = command
            && let Err(error) = command.exec_async(&mut connection).await
        {
            // An unknown command is quoted with its arguments.
            let detail = error.detail()?.split(", with args").next()?;
            let mut sentence = format!("{} {detail}", error.code()?);
            if let Some(password) = password {
                sentence = sentence.replace(password, "***");
            }
            sentence.truncate(sentence.floor_char_boundary(MAX_SENTENCE));
            return Some(sentence);
        }
    }
    None
}

fn problem(error: &NodeError, sentence: Option<String>) -> Problem {
    let sentence = sentence.map(|sentence| format!(" (the server says: {sentence})"));
    Problem {
        reason: problem_kind(error.kind),
        message: format!("{error}{}", sentence.unwrap_or_default()),
        path: None,
    }
}
