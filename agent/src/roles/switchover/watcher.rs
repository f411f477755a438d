//! Tells the operator what it cannot see itself: whether the servers answer, and what the register says.
//!
//! It also carries out a withdrawal. Any agent may do that, so a withdrawal does not wait for the mover.

use cabloy_model::switchover::{Stage, Switchover, SwitchoverProgress};
use tokio::sync::watch;
use tokio::time::timeout;

use super::contact::{Contact, Failure, check_register_write, check_write};
use super::prefixes::Prefixes;
use super::register::{Register, Snapshot};
use super::{POLL_INTERVAL, SwitchoverBoard};
use crate::pod::Pod;
use crate::roles::transfer::server::OpenServer;

/// Publishes the state of a switchover until it is committed.
pub(super) async fn watch(
    pod: &Pod,
    mut specs: watch::Receiver<Switchover>,
    board: &SwitchoverBoard,
) {
    let mut old = Contact::default();
    let mut new = Contact::default();
    // Keep a lasting refusal once it is found. A full server accepts a write now and then, and the operator could
    // otherwise miss the refusal by polling at such a moment.
    let mut refusal = None;
    loop {
        let spec = specs.borrow_and_update().clone();
        let (written, snapshot) = tokio::join!(
            async { check_write(&old.reach(pod, &spec, &spec.from).await?, &spec).await },
            async { inspect(new.reach(pod, &spec, &spec.to).await?, &spec).await }
        );

        let mut progress = SwitchoverProgress {
            id: spec.id,
            old_server_outage: old.outage(written.as_ref().err()),
            new_server_outage: new.outage(snapshot.as_ref().err()),
            obstacle: old
                .refused_commands
                .clone()
                .or(new.refused_commands.clone()),
            ..SwitchoverProgress::default()
        };
        if let Err(failure) = &written
            && refusal.is_none()
            && borrows(pod, &spec)
        {
            refusal = old.lasting_refusal(failure, &spec.from.server);
        }
        progress.old_server_refusal.clone_from(&refusal);
        if let Ok(snapshot) = snapshot {
            let app = pod.loaded().map(|loaded| loaded.file.app.name.clone());
            add_register(&mut progress, snapshot, &spec, &app.unwrap_or_default());
        }

        // Stop watching after the commit, so that the board keeps reporting it even if a restart of the new server
        // loses the register.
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

/// Returns whether this is a new pod, which borrows the old server. Other pods have other Secrets, so their failures do
/// not show whether new pods can use that server.
fn borrows(pod: &Pod, spec: &Switchover) -> bool {
    let loaded = pod.loaded();
    !*pod.draining.borrow() && loaded.is_some_and(|loaded| loaded.app_redis.borrows_in(spec))
}

async fn inspect(server: OpenServer, spec: &Switchover) -> Result<Snapshot, Failure> {
    check_register_write(&server, spec).await?;
    let withdrawn = match &spec.stage {
        Stage::Withdrawing(permit) => Some(permit.as_str()),
        _ => None,
    };
    Ok(Register::new(server, spec).inspect(withdrawn).await?)
}

fn add_register(
    progress: &mut SwitchoverProgress,
    snapshot: Snapshot,
    spec: &Switchover,
    app: &str,
) {
    let Snapshot {
        incarnation,
        commit,
        copied,
        delay,
        can_skip_keys,
        bypassed_by,
        prefixes,
    } = snapshot;
    progress.copied = copied;
    if commit.is_some() {
        progress.commit = commit;
        return;
    }

    let permit = spec.stage.permit();
    let void_permit = permit.filter(|permit| incarnation.as_deref() != Some(permit));
    progress.void_permit = void_permit.map(str::to_owned);
    progress.incarnation = incarnation;
    progress.delay = delay;
    progress.can_skip_keys = can_skip_keys;
    if let Some(pod) = bypassed_by {
        progress.obstacle = Some(format!(
            "the preload does not recognize the Redis clients of the app in pod {pod}"
        ));
    } else if let Err(shared) = Prefixes::new(spec, &prefixes, app) {
        progress.obstacle = Some(shared.to_string());
    }
}
