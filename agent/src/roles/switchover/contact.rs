//! Tries one of the two servers in each round, and remembers since when it fails.
//!
//! The kind of failure decides what the operator does. It waits for a silent server until that is dead, because it may
//! only restart. A server that answers with an error is not dead, but processes cannot borrow it either.

use std::time::Duration;

use cabloy_model::problem::ProblemKind;
use cabloy_model::switchover::{
    DEAD_AFTER, Location, Outage, OutageCause, Switchover, describe_refusal, refusal_timeout,
};
use cabloy_redlock::ErrorKind;
use tokio::time::Instant;

use super::{connect, server_at};
use crate::pod::Pod;
use crate::redis::error::{NodeError, classify, problem_kind};
use crate::redis::role_connections::RoleConnections;
use crate::redis::silence;
use crate::roles::transfer::checks::check_commands;
use crate::roles::transfer::server::{Error, OpenServer};

/// Time after which a server counts as refusing if it fails in changing ways, for example in a loop of restarts.
const MAX_UNUSABLE: Duration = Duration::from_mins(5);

/// Reason why a round has failed.
#[derive(Debug)]
pub(super) struct Failure {
    kind: ProblemKind,
    cause: OutageCause,
    /// What the server or the operating system has said.
    detail: String,
    /// The same with the address of the server.
    message: String,
}

impl Failure {
    fn of_server(error: &NodeError, message: String) -> Self {
        let cause = if error.is_silence() {
            OutageCause::Unavailable
        } else {
            OutageCause::Refused
        };
        Self {
            kind: problem_kind(error.kind),
            cause,
            detail: error.to_string(),
            message,
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let (kind, cause, message) = match &error {
            Error::NoConnection(_, failure) => return Self::of_server(failure, error.to_string()),
            Error::Unable(reason) => (
                ProblemKind::MissingSecret,
                OutageCause::MissingSecret,
                reason.to_string(),
            ),
            _ => (
                ProblemKind::UnexpectedAnswer,
                OutageCause::Refused,
                error.to_string(),
            ),
        };
        Self {
            kind,
            cause,
            detail: message.clone(),
            message,
        }
    }
}

/// What this agent knows about one of the two servers.
#[derive(Default)]
pub(super) struct Contact {
    connections: RoleConnections,
    /// Cause of the present outage, and its start.
    failing: Option<(OutageCause, Instant)>,
    /// Start of the rounds that have all failed, whatever the cause.
    unusable_since: Option<Instant>,
    /// Time for which the server has not answered this agent, if it has never answered during this switchover.
    silence: Duration,
    has_checked_commands: bool,
    /// Commands that the server does not allow. Processes need them too, so they would wait for ever.
    pub refused_commands: Option<String>,
}

impl Contact {
    pub(super) async fn reach(
        &mut self,
        pod: &Pod,
        spec: &Switchover,
        location: &Location,
    ) -> Result<OpenServer, Failure> {
        let connected = connect(pod, &self.connections, location).await;
        if self.has_checked_commands {
            return Ok(connected?);
        }

        self.silence = silence::duration(&server_at(pod, location)?);
        let server = connected?;
        match check_commands(&server, &scratch_key(spec)).await {
            Err(Error::CheckFailed(refusal)) => {
                tracing::warn!(refusal, "the switchover cannot be exact");
                self.refused_commands = Some(refusal);
            }
            checked => checked?,
        }
        self.has_checked_commands = true;
        Ok(server)
    }

    /// Records the result of a round, and returns the outage if it has failed.
    pub(super) fn outage(&mut self, failure: Option<&Failure>) -> Option<Outage> {
        if failure.is_some() {
            self.unusable_since.get_or_insert_with(Instant::now);
        } else {
            self.unusable_since = None;
        }
        // A server that loads its data is about to work again.
        let Some(failure) = failure.filter(|failure| failure.kind != ProblemKind::Loading) else {
            self.failing = None;
            return None;
        };
        let Failure { cause, message, .. } = failure;
        if self.failing.is_none_or(|(before, _)| before != *cause) {
            tracing::debug!(error = message, "cannot use a server of the switchover");
            self.failing = Some((*cause, Instant::now()));
        }
        Some(Outage {
            seconds: self.failing_for().max(self.silence).as_secs(),
            cause: *cause,
            error: message.clone(),
        })
    }

    fn failing_for(&self) -> Duration {
        self.failing
            .map_or(Duration::ZERO, |(_, since)| since.elapsed())
    }

    /// Describes the failure of this round if it is a refusal that has lasted too long to wait for its end.
    pub(super) fn lasting_refusal(&self, failure: &Failure, server: &str) -> Option<String> {
        if failure.kind == ProblemKind::Loading {
            return None;
        }
        let timeout = refusal_timeout(failure.kind).unwrap_or(DEAD_AFTER);
        let is_refusal = failure.cause != OutageCause::Unavailable;
        let unusable_for = self.unusable_since.map(|since| since.elapsed());
        let has_lasted = (is_refusal && self.failing_for() >= timeout.unsigned_abs())
            || unusable_for >= Some(MAX_UNUSABLE);
        has_lasted.then(|| describe_refusal(server, failure.kind, &failure.detail))
    }
}

fn scratch_key(spec: &Switchover) -> String {
    format!("{}:scratch", spec.register)
}

/// Sends a write that changes nothing, because its key does not exist. A full or read-only server refuses it.
pub(super) async fn check_write(server: &OpenServer, spec: &Switchover) -> Result<(), Failure> {
    let mut write = redis::cmd("SET");
    write.arg(scratch_key(spec)).arg("").arg("XX");
    let written = write.exec_async(&mut server.connection.clone()).await;
    match written.map_err(|error| classify(&error)) {
        // Ignore a missing permission here. `check_commands` reports it, with the name of the command.
        Err(error) if error.kind != ErrorKind::NoPermission => {
            let message = server.refusal(error.clone()).to_string();
            Err(Failure::of_server(&error, message))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Works like [`check_write`], but accepts a full server. The register works there, and the copy reports it.
pub(super) async fn check_register_write(
    server: &OpenServer,
    spec: &Switchover,
) -> Result<(), Failure> {
    match check_write(server, spec).await {
        Err(failure) if failure.kind == ProblemKind::OutOfMemory => Ok(()),
        checked => checked,
    }
}
