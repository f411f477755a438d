//! The agent that copies the keys and commits.
//!
//! All agents that have the Secrets try, and the register admits one. After any error the attempt ends, and the next
//! one has a new token and copies everything again. Until the commit, the app works on the old server.

use std::convert::Infallible;
use std::time::Duration;

use cabloy_model::role_move::Doubt;
use cabloy_model::switchover::{Delay, Stage, Switchover};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::copy::{KeyCopy, empty_caches};
use super::lineage::Lineage;
use super::prefixes::Prefixes;
use super::register::{Outcome, Register};
use super::{POLL_INTERVAL, connect, loaded};
use crate::circuit_breaker::OptionalTask;
use crate::log::OrLog as _;
use crate::pod::Pod;
use crate::redis::role_connections::RoleConnections;
use crate::roles::foreign_keys::Arrival;
use crate::roles::transfer::checks::write_marker;
use crate::roles::transfer::keys::printable;
use crate::roles::transfer::lineage_marker::LineageMarker;
use crate::roles::transfer::server::{Error, OpenServer, command, read_owners};
use crate::roles::transfer::wait_reason::WaitReason;

/// Time that an attempt waits before it copies. Meanwhile the last command of an old pod may still reach the old
/// server. So may commands of a process that the register no longer lists, because the new server has lost its data.
/// Within this time, Bottleneck also sends a command that names all its keys.
const SETTLING_TIME: Duration = Duration::from_secs(10);

/// Interval between two looks for changed keys, and between two tries of the commit during a hold.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(50);
const COMMIT_INTERVAL: Duration = Duration::from_millis(2);

/// Maximum number of changed keys in the last batch before a hold. With more, the copy lags behind the app.
const FEW_KEYS: usize = 100;

/// Each failed hold pauses the app, so the time until the next one doubles within these bounds.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_mins(5);

/// Time after an error that a person must repair, until the next attempt.
const RETRY_DELAY: Duration = Duration::from_secs(15);

/// Time without a successful hold after which a person should know.
const STUCK_AFTER: Duration = Duration::from_secs(30);

/// If one changing key takes this long to copy, no hold can succeed. A hold lasts 700 ms, and copies such a key twice:
/// at its start, and after the processes' last reports.
const TOO_SLOW_FOR_HOLD: Duration = Duration::from_millis(350);

/// Number of failed attempts of one agent that are reported only as retries, because a restart or a failover of Redis
/// can explain them.
const MAX_QUIET_FAILURES: u32 = 3;

/// Makes attempts as long as the operator permits a commit, and restarts whenever it changes the switchover.
pub(super) async fn move_when_permitted(pod: &Pod, mut specs: watch::Receiver<Switchover>) {
    let connections = RoleConnections::default();
    let mut draining = pod.draining.subscribe();
    loop {
        let spec = specs.borrow_and_update().clone();
        tokio::select! {
            biased;
            _ = draining.wait_for(|draining| *draining) => return,
            changed = specs.changed() => if changed.is_err() {
                return;
            },
            () = keep_trying(pod, &connections, &spec) => {}
        }
    }
}

/// Never returns.
async fn keep_trying(pod: &Pod, connections: &RoleConnections, spec: &Switchover) {
    if let Stage::Permitted(permit) | Stage::Forced(permit) = &spec.stage {
        let mut last_reason = None;
        let mut failures = 0;
        while let Err(error) =
            Box::pin(attempt(pod, connections, spec, permit, &mut failures)).await
        {
            let reason = error.wait_reason();
            if last_reason.as_ref() != Some(&reason) {
                tracing::debug!(%reason, "the switchover waits");
                last_reason = Some(reason);
            }
            sleep(POLL_INTERVAL).await;
        }
    }
    std::future::pending::<()>().await;
}

async fn attempt(
    pod: &Pod,
    connections: &RoleConnections,
    spec: &Switchover,
    permit: &str,
    failures: &mut u32,
) -> Result<(), Error> {
    let _running = pod.breakers.start(OptionalTask::Moves).await;
    let to = connect(pod, connections, &spec.to).await?;
    let from = match spec.stage {
        Stage::Forced(_) => None,
        _ => Some(connect(pod, connections, &spec.from).await?),
    };
    let register = Register::new(to, spec);
    let mut spec = spec.clone();
    if let Some(from) = &from
        && is_one_database(from, &register).await?
    {
        tracing::debug!("touches no key, because both addresses lead to one database");
        spec.clients.clear();
    }
    let spec = &spec;
    let reported = register.inspect(None).await?.prefixes;
    // The watcher reports a shared prefix, and the operator gives the switchover up.
    let prefixes = Prefixes::new(spec, &reported, &loaded(pod)?.file.app.name)
        .map_err(|shared| Error::CheckFailed(shared.to_string()))?;
    let tracked = &prefixes.tracked;
    register.start(permit, tracked, reported.len()).await?;
    tracing::info!(
        from = spec.from.server,
        to = spec.to.server,
        is_forced = from.is_none(),
        "switches the app to another server"
    );

    let work = async {
        let switched = match &from {
            Some(from) => switch(pod, spec, &prefixes, from, &register).await,
            None => force(&prefixes, &register).await.map(|()| None),
        };
        if let Err(error) = &switched {
            *failures += 1;
            give_up(&register, error, *failures).await;
        }
        switched
    };
    // Poll the work first. After the commit, the register refuses a renewal, which would look as if another agent had
    // taken over.
    let lineage = tokio::select! {
        biased;
        switched = Box::pin(work) => switched?,
        Err(error) = keep_renewing(&register) => return Err(error),
    };
    if let Some((lineage, from)) = lineage.zip(from.as_ref()) {
        // The commit has happened, so only log a failure. Without the marker, a later revert keeps the outdated keys on
        // the old server.
        let marked = lineage.mark_as_left(from).await;
        marked.or_log("mark the old server as left");
    }
    Ok(())
}

async fn is_one_database(from: &OpenServer, register: &Register) -> Result<bool, Error> {
    let to = &register.server;
    let marker = register.own_key("marker");
    let written = write_marker(from, to, &marker).await;
    to.query::<()>(&command("UNLINK", marker)).await?;
    Ok(written?.is_none())
}

async fn keep_renewing(register: &Register) -> Result<Infallible, Error> {
    loop {
        sleep(POLL_INTERVAL).await;
        register.renew().await?;
    }
}

/// Stores the error for the status, and lets the next attempt start.
async fn give_up(register: &Register, error: &Error, failures: u32) {
    let message = error.to_string();
    let delay = match error {
        Error::LeaseTaken | Error::Unable(_) => return,
        Error::OwnershipUnclear(..) => Delay::OwnershipUnclear(message),
        // Retry quietly at first. If the server stays unreachable, the watcher reports its outage.
        Error::NoConnection(..) | Error::Unconfirmed(..) if failures <= MAX_QUIET_FAILURES => {
            Delay::Retrying(message)
        }
        Error::NoConnection(..)
        | Error::Unconfirmed(..)
        | Error::CheckFailed(_)
        | Error::Refused(..)
        | Error::CommandDenied(..)
        | Error::TooLarge(..)
        | Error::Uncopyable(_) => Delay::Stuck(message),
    };
    tracing::warn!(%error, "cannot switch the app to another server");
    let stored = match error {
        Error::Uncopyable(keys) => register.set_skippable_delay(keys.clone()).await,
        _ => register.set_delay(Some(&delay)).await,
    };
    stored.or_log("store why a switchover waits");
    if !matches!(delay, Delay::Retrying(_)) {
        // This attempt keeps the register meanwhile, so that no other agent repeats the failure at once.
        sleep(RETRY_DELAY).await;
    }
    register.stop().await.or_log("end an attempt to switch");
}

/// Commits without a copy. The new server is often a promoted replica, so all keys but the caches stay.
async fn force(prefixes: &Prefixes, register: &Register) -> Result<(), Error> {
    empty_caches(register, &prefixes.emptied).await?;
    for prefix in &prefixes.copied {
        LineageMarker::mark_as_returned(&register.server, prefix).await?;
    }
    register.force().await?;
    tracing::warn!("switched the app without the keys of the old server");
    Ok(())
}

/// Copies the keys and commits. Returns the lineage with which to mark the old server as left. Returns `None` if there
/// are no keys to copy, or if the copy is incomplete: a revert must then not delete the originals as outdated.
async fn switch(
    pod: &Pod,
    spec: &Switchover,
    prefixes: &Prefixes,
    from: &OpenServer,
    register: &Register,
) -> Result<Option<Lineage>, Error> {
    let to = &register.server;
    let loaded = loaded(pod)?;
    let arrival = Arrival::of_switchover(spec, &prefixes.copied, &loaded.file);
    if spec.is_confirmed {
        arrival.record(to).await?;
        arrival.accept(to).await?;
    } else {
        check_owners(pod, spec, from, to).await?;
        if let Some(reason) = arrival.objection(from, to).await? {
            return Err(Error::OwnershipUnclear(Doubt::SharedNewServer, reason));
        }
    }
    let started = Instant::now();
    while started.elapsed() < SETTLING_TIME {
        sleep(POLL_INTERVAL).await;
        // The server may close an idle connection.
        from.query::<()>(&redis::cmd("PING")).await?;
    }
    register.forget_silent_members().await?;

    empty_caches(register, &prefixes.emptied).await?;
    let lineage = if prefixes.tracked.is_empty() {
        None
    } else {
        Some(Lineage::read(spec, &prefixes.copied, from, &register.server).await?)
    };
    let mut copy = KeyCopy::new(pod, from, register, lineage.as_ref(), spec);
    copy.copy_prefixes(&prefixes.copied).await?;
    register.set_delay(None).await?;

    arrival.allow_return(from).await;
    hold_and_commit(&mut copy, from, register).await?;
    let copied = copy.result.copied;
    tracing::info!(copied, "switched the app to another server");
    if !copy.result.incomplete.is_empty() {
        tracing::info!("does not mark the old server as left, because only it has some keys whole");
        return Ok(None);
    }
    Ok(lineage)
}

/// Fails if another installation uses the same keys. Its keys on the new server would be overwritten.
async fn check_owners(
    pod: &Pod,
    spec: &Switchover,
    from: &OpenServer,
    to: &OpenServer,
) -> Result<(), Error> {
    let loaded = loaded(pod)?;
    for client in &spec.clients {
        let Some(prefix) = client.copied.as_ref().or(client.emptied.as_ref()) else {
            continue;
        };
        let old_owners = read_owners(from, prefix, &loaded.file).await?;
        let new_owners = read_owners(to, prefix, &loaded.file).await?;
        for (server, owners, doubt) in [
            (from, old_owners, Doubt::SharedOldServer),
            (to, new_owners, Doubt::SharedNewServer),
        ] {
            if let Some(other) = owners.active().next() {
                let address = server.address();
                let reason = format!("{other} uses the same keys on {address}");
                return Err(Error::OwnershipUnclear(doubt, reason));
            }
        }
    }
    Ok(())
}

/// Follows the app's changes, and tries holds until one of them leads to the commit.
async fn hold_and_commit(
    copy: &mut KeyCopy<'_>,
    from: &OpenServer,
    register: &Register,
) -> Result<(), Error> {
    let started = Instant::now();
    let mut next_try = started;
    let mut backoff = FIRST_BACKOFF;
    // Forget the big keys of the first full copy. Only a big key that the app changes again can delay the commit.
    copy.biggest_key = None;
    loop {
        let changed = copy.copy_changed().await?;
        let lags = changed > FEW_KEYS;
        if Instant::now() < next_try {
            if !lags {
                sleep(FOLLOW_INTERVAL).await;
            }
            continue;
        }

        let mut pause = FIRST_BACKOFF;
        let outcome = if lags {
            if started.elapsed() < STUCK_AFTER {
                continue;
            }
            Outcome::KeysChanged
        } else {
            // A copy from a former master would be outdated.
            from.confirm_master().await?;
            match register.hold().await? {
                Outcome::Done => {
                    pause = backoff;
                    backoff = (backoff * 2).min(MAX_BACKOFF);
                    commit_in_hold(copy, register).await?
                }
                outcome => outcome,
            }
        };
        let Some(cause) = cause_of_delay(&outcome, copy) else {
            return Ok(());
        };

        tracing::info!(cause, "cannot commit the switchover yet");
        if started.elapsed() < STUCK_AFTER {
            register.set_delay(Some(&Delay::Retrying(cause))).await?;
        } else {
            match too_big_key(&outcome, copy) {
                Some(key) if copy.skips_keys => {
                    copy.skip(key).await?;
                    (pause, backoff) = (FIRST_BACKOFF, FIRST_BACKOFF);
                }
                Some(_) => register.set_skippable_delay(cause).await?,
                None => register.set_delay(Some(&Delay::Stuck(cause))).await?,
            }
        }
        if matches!(outcome, Outcome::Silent(_)) {
            return Err(Error::Unable(WaitReason::MemberSilent));
        }
        next_try = Instant::now() + pause;
    }
}

/// Tries the commit until the hold expires. Returns `Done`, or else what has last prevented it.
async fn commit_in_hold(copy: &mut KeyCopy<'_>, register: &Register) -> Result<Outcome, Error> {
    copy.biggest_key = None;
    let markers = copy.markers();
    let mut last_outcome = Outcome::KeysChanged;
    loop {
        copy.copy_changed().await?;
        match register.commit(&copy.result, &markers).await? {
            end @ (Outcome::Done | Outcome::Silent(_)) => return Ok(end),
            Outcome::Expired => return Ok(last_outcome),
            Outcome::KeysChanged => last_outcome = Outcome::KeysChanged,
            late @ Outcome::Late(_) => {
                last_outcome = late;
                sleep(COMMIT_INTERVAL).await;
            }
        }
    }
}

/// Returns a key that has prevented the commit on its own, however few other keys the app changes.
fn too_big_key(outcome: &Outcome, copy: &KeyCopy<'_>) -> Option<Vec<u8>> {
    let (time, key) = copy.biggest_key.as_ref()?;
    let has_waited_for_keys = matches!(outcome, Outcome::KeysChanged | Outcome::Expired);
    (has_waited_for_keys && *time >= TOO_SLOW_FOR_HOLD).then(|| key.clone())
}

/// Describes why a try has not led to the commit. Returns `None` if it has.
fn cause_of_delay(outcome: &Outcome, copy: &KeyCopy<'_>) -> Option<String> {
    Some(match (outcome, &copy.biggest_key) {
        (Outcome::Done, _) => return None,
        (Outcome::Late(pod), _) => format!(
            "a process in pod {pod} does not pause in time: it is busy, or has an open MULTI"
        ),
        (Outcome::Silent(pod), _) => {
            format!("a process in pod {pod} has stopped without a report, so the copy starts again")
        }
        (Outcome::KeysChanged | Outcome::Expired, Some((_, key))) => {
            format!("the key {} is too big for the pause", printable(key))
        }
        (Outcome::KeysChanged | Outcome::Expired, None) => {
            "the app changes keys faster than they are copied".to_owned()
        }
    })
}
