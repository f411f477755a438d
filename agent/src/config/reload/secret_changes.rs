//! Tests a changed Secret before the agent uses it, and before the operator restarts pods for it.
//!
//! Running pods have their connections, and keep working whatever the Secret says. Replacing them with a wrong password
//! would take the app down. So the operator learns of a change only when Redis accepts the new contents. The test is
//! repeated until then, because a rotation may change the Secret first and Redis second.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::RedisClient;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::switchover::DEAD_AFTER;
use cabloy_redlock::ErrorKind;
use futures::future::join_all;
use jiff::Timestamp;
use tokio::sync::{Notify, watch};

use super::ConfigState;
use crate::config::files::{AppRedis, Login, read_server};
use crate::redis::error::NodeError;
use crate::redis::role_connections::{connect, connect_to_read};
use crate::redis::server_requirements::{Requirements, check_server};
use crate::redis::{Server, silence};

/// Interval between two tests of a change that has not passed.
const RETEST_INTERVAL: Duration = Duration::from_secs(3);

/// Whether the Secrets are known to have worked in this pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeptLogins {
    Verified,
    /// The agent has just started. A Secret may have changed before that, while the app ran.
    Unverified,
}

/// Result of testing the Secrets of all logins.
#[derive(Debug, Default)]
struct SecretTests {
    /// Whether a new pod might be unable to use some server.
    has_failed: bool,
    /// Whether a login was replaced.
    has_accepted: bool,
    /// Whether such a login has another address.
    has_new_address: bool,
    /// Failures that a person must know of, each with its client.
    rejected: Vec<(RedisClient, Problem)>,
}

/// Result for one login.
enum Outcome {
    Unchanged,
    Passed(Box<Server>),
    /// The problem is absent if it may pass by itself, or if nothing shows that the Secret has changed.
    Failed(Option<Problem>),
}

/// What the reading of the files and the test of the Secrets tell each other. A slow test must delay no configuration.
#[derive(Default)]
pub(super) struct SecretSignals {
    /// Time at which kubelet has last written the Secrets. It is sent after each read of the files.
    pub written_at: watch::Sender<Option<Timestamp>>,
    /// A login was replaced.
    pub accepted: Notify,
}

/// Tests the Secrets after each read of the files, and reports their time when all have passed.
pub(super) async fn follow_secrets(
    app_redis: &AppRedis,
    config: &watch::Sender<ConfigState>,
    signals: &SecretSignals,
) {
    let mut reads = signals.written_at.subscribe();
    loop {
        let written_at = *reads.borrow_and_update();
        let kept = if written_at.is_some() && config.borrow().secrets_at.is_none() {
            KeptLogins::Unverified
        } else {
            KeptLogins::Verified
        };
        let tests = test_secrets(app_redis, kept).await;
        if tests.has_accepted {
            signals.accepted.notify_one();
        }
        config.send_if_modified(|config| apply_secret_tests(config, &tests, written_at));

        let pause = if tests.has_failed {
            RETEST_INTERVAL
        } else {
            Duration::MAX
        };
        // A read and the end of the pause both start a round.
        _ = tokio::time::timeout(pause, reads.changed()).await;
    }
}

/// Applies the results of a test of the Secrets. Returns whether anything has changed.
fn apply_secret_tests(
    config: &mut ConfigState,
    tests: &SecretTests,
    written_at: Option<Timestamp>,
) -> bool {
    // An edit often replaces the Secret together with its server. Only old pods still have that server.
    let is_named = |client: &RedisClient| {
        config
            .loaded
            .iter()
            .flat_map(|loaded| loaded.roles.values())
            .flatten()
            .any(|server| *server == client.server())
    };
    let rejected: BTreeSet<_> = tests
        .rejected
        .iter()
        .filter(|(client, _)| is_named(client))
        .map(|(_, problem)| problem.clone())
        .collect();
    for Problem { message, .. } in rejected.difference(&config.rejected_secrets) {
        tracing::warn!(
            error = message.as_str(),
            "keeps the former contents of a Secret"
        );
    }

    let has_new_time = !tests.has_failed && config.secrets_at != written_at;
    if has_new_time {
        tracing::debug!(at = ?written_at, "kubelet has written the shared secrets");
        config.secrets_at = written_at;
    }
    let is_changed = has_new_time || tests.has_new_address || rejected != config.rejected_secrets;
    config.has_new_address |= tests.has_new_address;
    config.rejected_secrets = rejected;
    is_changed
}

/// Tests the Secrets that differ from the kept logins, and replaces the logins whose test passes.
async fn test_secrets(app_redis: &AppRedis, kept: KeptLogins) -> SecretTests {
    let logins = app_redis.logins.all();
    let mut pending = Vec::new();
    for login in &logins {
        pending.push(Box::pin(test_login(app_redis, login, kept)));
    }
    let outcomes = join_all(pending).await;

    let mut tests = SecretTests::default();
    for (login, outcome) in logins.into_iter().zip(outcomes) {
        match outcome {
            Outcome::Unchanged => {}
            Outcome::Passed(server) => {
                tracing::info!(role = login.role, "a changed Secret has passed its test");
                tests.has_accepted = true;
                tests.has_new_address |= !server.same_address(&login.server);
                app_redis.logins.replace(&login.client, *server);
            }
            Outcome::Failed(problem) => {
                tests.has_failed = true;
                let rejected = problem.map(|problem| (login.client, problem));
                tests.rejected.extend(rejected);
            }
        }
    }
    tests
}

async fn test_login(app_redis: &AppRedis, login: &Login, kept: KeptLogins) -> Outcome {
    let server = match read_server(&login.client, &login.role) {
        Ok(server) => server,
        Err(problem) => return Outcome::Failed(Some(problem)),
    };
    if server.same_credentials(&login.server) {
        if kept == KeptLogins::Unverified
            && let Err(error) = connect(&server).await
            && matches!(error.kind, ErrorKind::WrongPassword | ErrorKind::Tls)
        {
            tracing::debug!(role = login.role, %error, "a Secret does not work");
            return Outcome::Failed(None);
        }
        return Outcome::Unchanged;
    }

    let Err(error) = check(&server, login).await else {
        return Outcome::Passed(Box::new(server));
    };
    tracing::debug!(role = login.role, %error, "a changed Secret fails its test");
    // A server often restarts to get its new password.
    let is_restarting = error.kind == ErrorKind::Loading
        || (error.is_silence() && silence::duration(&server) < DEAD_AFTER.unsigned_abs());
    if is_restarting {
        return Outcome::Failed(None);
    }
    // One dead master must not keep the app from the password that the others have accepted.
    if error.is_silence() && server.same_address(&login.server) && is_in_use(&server, app_redis) {
        return Outcome::Passed(Box::new(server));
    }
    let secrets = app_redis.secret_names(&login.client);
    Outcome::Failed(Some(Problem {
        reason: ProblemKind::SecretRejected,
        message: format!(
            "Secret {} has changed, and its new contents do not work ({error}); running pods keep \
             the former ones, but a new pod would fail: correct the Secret, or let Redis accept it",
            Vec::from_iter(secrets).join(" or ")
        )
        .into(),
        path: Some(server.endpoint.to_string()),
    }))
}

/// Returns whether the agent uses the credentials of `server` for another one.
fn is_in_use(server: &Server, app_redis: &AppRedis) -> bool {
    app_redis.logins.all().into_iter().any(|other| {
        other.server.same_credentials(&Server {
            endpoint: other.server.endpoint.clone(),
            db: other.server.db,
            ..server.clone()
        })
    })
}

/// Tests another server as that of an edit. Of the same server, only what depends on the login counts.
async fn check(server: &Server, login: &Login) -> Result<(), NodeError> {
    connect_to_read(server).await?;
    let needs = Requirements::of_role(&login.role, None);
    match check_server(server, &needs).await {
        Err(error)
            if server.same_address(&login.server)
                && matches!(
                    error.kind,
                    ErrorKind::OutOfMemory | ErrorKind::Protocol | ErrorKind::ReadOnly
                ) =>
        {
            tracing::debug!(%error, "ignores a fault that the former login meets too");
            Ok(())
        }
        checked => checked.map(drop),
    }
}
