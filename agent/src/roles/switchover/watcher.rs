//! Tells the operator what it cannot see itself: whether the servers answer, and what the register says.
//!
//! It also carries out a withdrawal. Any agent may do that, so a withdrawal does not wait for the mover.

use cabloy_crds::switchover::{
    Location, Outage, OutageCause, Stage, Switchover, SwitchoverProgress,
};
use cabloy_redlock::ErrorKind;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::register::{Register, Snapshot};
use super::{POLL_INTERVAL, SwitchoverBoard, connect};
use crate::pod::Pod;
use crate::redis::role_connections::RoleConnections;
use crate::roles::transfer::checks::check_commands;
use crate::roles::transfer::server::{Error, OpenServer};

/// Publishes the state of a switchover until it is committed.
pub(super) async fn watch(
    pod: &Pod,
    mut specs: watch::Receiver<Switchover>,
    board: &SwitchoverBoard,
) {
    let mut old = Contact::default();
    let mut new = Contact::default();
    loop {
        let spec = specs.borrow_and_update().clone();
        let (reached, snapshot) = tokio::join!(old.reach(pod, &spec, &spec.from), async {
            let server = new.reach(pod, &spec, &spec.to).await?;
            inspect(server, &spec).await
        });

        let mut progress = SwitchoverProgress {
            id: spec.id,
            old_server_outage: old.outage(reached.as_ref().err()),
            new_server_outage: new.outage(snapshot.as_ref().err()),
            obstacle: old.refusal.clone().or(new.refusal.clone()),
            ..SwitchoverProgress::default()
        };
        if let Ok(snapshot) = snapshot {
            add_register(&mut progress, snapshot, &spec.stage);
        }

        // The report of a commit must outlive the register, which a restart of the server may lose.
        let is_committed = progress.commit.is_some();
        board.0.lock().insert(spec.id, progress);
        if is_committed {
            tracing::debug!("the switchover is committed");
            return;
        }
        // A change and the end of the interval both start a round.
        _ = timeout(POLL_INTERVAL, specs.changed()).await;
    }
}

async fn inspect(server: OpenServer, spec: &Switchover) -> Result<Snapshot, Error> {
    let withdrawn = match &spec.stage {
        Stage::Withdrawing(permit) => Some(permit.as_str()),
        _ => None,
    };
    Register::new(server, spec).inspect(withdrawn).await
}

fn add_register(progress: &mut SwitchoverProgress, snapshot: Snapshot, stage: &Stage) {
    let Snapshot {
        incarnation,
        commit,
        copied,
        delay,
        bypassed_by,
    } = snapshot;
    progress.copied = copied;
    if commit.is_some() {
        progress.commit = commit;
        return;
    }

    let permit = stage.permit();
    let void_permit = permit.filter(|permit| incarnation.as_deref() != Some(permit));
    progress.void_permit = void_permit.map(str::to_owned);
    progress.incarnation = incarnation;
    progress.delay = delay;
    if let Some(pod) = bypassed_by {
        progress.obstacle = Some(format!(
            "the preload does not recognize the Redis clients of the app in pod {pod}"
        ));
    }
}

/// What this agent knows about one of the two servers.
#[derive(Default)]
struct Contact {
    connections: RoleConnections,
    down_since: Option<Instant>,
    has_checked_commands: bool,
    /// Commands that the server does not allow. Processes need them too, so they would wait for ever.
    refusal: Option<String>,
}

impl Contact {
    async fn reach(
        &mut self,
        pod: &Pod,
        spec: &Switchover,
        location: &Location,
    ) -> Result<OpenServer, Error> {
        let server = connect(pod, &self.connections, location).await?;
        if !self.has_checked_commands {
            match check_commands(&server, &format!("{}:scratch", spec.register)).await {
                Err(Error::CheckFailed(refusal)) => {
                    tracing::warn!(refusal, "the switchover cannot be exact");
                    self.refusal = Some(refusal);
                }
                checked => checked?,
            }
            self.has_checked_commands = true;
        }
        Ok(server)
    }

    /// Records the result of a round, and returns the outage if it has failed.
    fn outage(&mut self, error: Option<&Error>) -> Option<Outage> {
        let Some(error) = error else {
            self.down_since = None;
            return None;
        };
        let (cause, error) = match error {
            Error::Unable(reason) => (OutageCause::MissingSecret, reason.to_string()),
            Error::NoConnection(_, failure)
                if matches!(failure.kind, ErrorKind::WrongPassword | ErrorKind::Tls) =>
            {
                (OutageCause::LoginRefused, error.to_string())
            }
            _ => (OutageCause::Unavailable, error.to_string()),
        };
        let since = self.down_since.get_or_insert_with(|| {
            tracing::debug!(error, "does not reach a server of the switchover");
            Instant::now()
        });
        Some(Outage {
            seconds: since.elapsed().as_secs(),
            cause,
            error,
        })
    }
}
