//! Checks that the data on the old server belongs to this installation alone.
//!
//! Two environments of an app have the same keys. If they share a server, a move by one of them would take the jobs of
//! the other. So a move waits for a person's confirmation while anything suggests a second owner.
//! It also waits while workers take jobs on the old server, and until a generic app is shown to follow the edit.
//! And it waits while the new server has keys that are not provably ours.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use cabloy_model::enums::Framework;
use cabloy_model::role_move::{Doubt, Ownership};
use redis::FromRedisValue;
use tokio::time::sleep;

use super::queues::Queues;
use super::{Mover, Round};
use crate::bullmq::events;
use crate::redis::concurrently;
use crate::roles::foreign_keys::Arrival;
use crate::roles::transfer::AGENT_INFIX;
use crate::roles::transfer::server::{Error, OpenServer, command, read_owners};

/// Minimum time for which an agent watches the old server. Agents of all releases send a heartbeat each second.
const MIN_WATCH_TIME: Duration = Duration::from_millis(1_200);

/// Minimum time since the last activity of other workers, in milliseconds.
const QUIET_MS: u64 = 30_000;

/// Maximum number of events that are read of a queue.
const MAX_EVENTS: usize = 200;

/// Maximum number of addresses of workers in a report.
const MAX_ADDRESSES: usize = 100;

/// Evidence of workers on the old server.
struct Workers {
    evidence: String,
    addresses: BTreeSet<IpAddr>,
}

/// Outcome of a check that needs no confirmation by a person.
pub(super) enum OwnershipCheck {
    /// The data may move.
    Passed,
    /// Nothing shows that the app's workers use the new server. But the old server has no job, so none can be lost.
    PassedWithoutJobs,
    /// The old server has nothing of this installation, so the round ends with this result.
    NothingToMove(Round),
}

impl Mover {
    /// Fails if the data may belong to another installation. `queues` are those of a move of jobs.
    pub(super) async fn check_ownership(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
        mut queues: Option<&mut Queues>,
    ) -> Result<OwnershipCheck, Error> {
        let loaded = self.loaded()?;
        let Some(installation) = &loaded.file.installation else {
            return Ok(OwnershipCheck::Passed);
        };
        // The preload leads the workers of a framework to the new server. Nothing does that in a generic app.
        let needs_proof = loaded.file.app.framework == Framework::Generic && !self.spec.rolling;
        if self.spec.ownership == Ownership::Confirmed {
            if needs_proof && let Some(queues) = queues {
                self.read_queues(from, queues).await?;
                self.require_no_workers(from, queues, None).await?;
            }
            Arrival::of_move(&self.spec, &loaded.file)
                .accept(to)
                .await?;
            return Ok(OwnershipCheck::Passed);
        }

        let prefix = if let Some(queues) = &mut queues {
            let found = self.read_queues(from, queues).await?;
            self.progress.left = found.iter().map(|queue| queue.left).sum();
            queues.root.clone()
        } else {
            let keyspace = installation
                .keyspaces
                .iter()
                .rfind(|keyspace| keyspace.role == self.spec.role);
            keyspace.map_or_default(|keyspace| keyspace.prefix.clone())
        };
        let old_owners = read_owners(from, &prefix, &loaded.file).await?;
        let new_owners = read_owners(to, &prefix, &loaded.file).await?;

        let is_guessed = self.spec.ownership == Ownership::Guessed;
        let is_unused = self.spec.unused && !old_owners.has_contained_self();
        let is_empty = (is_unused || is_guessed) && self.progress.left == 0;
        let belongs_to_other = is_unused && old_owners.other_owner().is_some();
        if is_empty || belongs_to_other {
            self.progress.left = 0;
            let round = if self.spec.rolling {
                Round::Idle
            } else {
                Round::Done
            };
            return Ok(OwnershipCheck::NothingToMove(round));
        }

        // Moving jobs takes them away from any other owner, also from a partner in `app.sharedWith` that has not moved
        // yet. Copying keys takes nothing away, so a partner does not block a copy.
        let old_owner = if queues.is_some() {
            old_owners.other_owner()
        } else {
            old_owners.active().next()
        };
        let address = from.address();
        let doubt = if is_unused {
            let reason =
                format!("{address} has jobs, but no pod of this installation has worked with it");
            Some((Doubt::UnusedServer, reason))
        } else if is_guessed {
            let reason = format!(
                "{address} has jobs under {prefix}*, and the resource does not name them in \
                 queues.prefix"
            );
            Some((Doubt::UndeclaredPrefix, reason))
        } else if let Some(other) = old_owner {
            let reason = format!("{other} uses the same keys on {address}");
            Some((Doubt::SharedOldServer, reason))
        } else if let Some(other) = new_owners.active().next() {
            let reason = format!("{other} uses the same keys on {}", to.address());
            Some((Doubt::SharedNewServer, reason))
        } else {
            None
        };

        let lacks_proof = match &queues {
            Some(queues) if needs_proof && !self.spec.is_followed => {
                workers_of(to, queues).await?.is_empty()
            }
            Some(_) | None => false,
        };
        let mut doubt = doubt;
        if lacks_proof && self.progress.left > 0 {
            let reason = format!("nothing shows that the app takes jobs on {}", to.address());
            doubt = with_reason(doubt, Doubt::NotFollowed, reason);
        }
        let arrival = Arrival::of_move(&self.spec, &loaded.file);
        if let Some(reason) = arrival.objection(from, to).await? {
            doubt = with_reason(doubt, Doubt::SharedNewServer, reason);
        }

        // Report active workers in preference to any other doubt, so that the user does not confirm the move while
        // workers still take jobs on the old server.
        if !self.spec.rolling
            && let Some(queues) = queues
        {
            let other = doubt.as_ref().map(|(_, reason)| reason.as_str());
            self.require_no_workers(from, queues, other).await?;
        }
        match doubt {
            Some((doubt, reason)) => Err(Error::OwnershipUnclear(doubt, reason)),
            None if lacks_proof => Ok(OwnershipCheck::PassedWithoutJobs),
            None => Ok(OwnershipCheck::Passed),
        }
    }

    /// Fails while a generic app may still write its keys to the old server. A finished copy would miss those writes.
    pub(super) async fn require_followed_copy(
        &self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<(), Error> {
        let file = &self.loaded()?.file;
        let needs_proof = file.app.framework == Framework::Generic && file.installation.is_some();
        let has_proof = self.spec.is_followed || self.spec.ownership == Ownership::Confirmed;
        // A record is removed when its key is gone. If all keys have just expired, there are no records, so check the
        // count of copied keys too.
        let has_had_keys =
            self.progress.moved > 0 || to.query(&command("EXISTS", self.key("copied"))).await?;
        if !needs_proof || has_proof || !has_had_keys {
            return Ok(());
        }
        let reason = format!(
            "nothing shows that the app has left {}, so the copy continues",
            from.address()
        );
        Err(Error::OwnershipUnclear(Doubt::NotFollowed, reason))
    }

    /// Fails while the old server has workers. The error begins with `other`, a further reason to wait.
    async fn require_no_workers(
        &mut self,
        from: &OpenServer,
        queues: &Queues,
        other: Option<&str>,
    ) -> Result<(), Error> {
        let Some(Workers {
            evidence,
            addresses,
        }) = self.find_workers(from, queues).await?
        else {
            return Ok(());
        };
        let workers = format!("workers still take jobs on {}: {evidence}", from.address());
        let reason = match other {
            Some(other) => format!("{other}, and {workers}"),
            None => workers,
        };
        let doubt = Doubt::ActiveWorkers { addresses };
        Err(Error::OwnershipUnclear(doubt, reason))
    }

    /// Searches for workers on the old server. Call it only after the rollout, when ours should have left.
    async fn find_workers(
        &mut self,
        from: &OpenServer,
        queues: &Queues,
    ) -> Result<Option<Workers>, Error> {
        let (seconds, micros): (u64, u64) = from.query(&redis::cmd("TIME")).await?;
        let now = seconds * 1_000 + micros / 1_000;
        if self.watched_since.is_none() {
            sleep(MIN_WATCH_TIME).await;
        }
        let since = now
            .saturating_sub(QUIET_MS)
            .max(*self.watched_since.get_or_insert(now));
        let root = &queues.root;
        let connected = workers_of(from, queues).await?;
        if let Some(first) = connected.first() {
            let addresses: BTreeSet<_> = connected
                .iter()
                // The client of a Unix socket has no IP address.
                .flat_map(|address| address.parse::<SocketAddr>())
                .map(|address| address.ip().to_canonical())
                .collect();
            return Ok(Some(Workers {
                evidence: format!("one is connected from {first}"),
                addresses: addresses.into_iter().take(MAX_ADDRESSES).collect(),
            }));
        }
        let without_address = |evidence| Workers {
            evidence,
            addresses: BTreeSet::new(),
        };
        let mut heartbeats = command("ZCOUNT", format!("{root}{AGENT_INFIX}pods"));
        if if_allowed::<u64>(from, heartbeats.arg(since).arg("+inf")).await? > 0 {
            return Ok(Some(without_address(
                "their agents send heartbeats".to_owned(),
            )));
        }
        let names = queues.finder.names();
        let reads = concurrently::run(
            names
                .iter()
                .map(|name| has_started_job(from, format!("{root}{name}:events"), since)),
        );
        let starts = self.collect_with_lease(reads).await?;
        for (name, has_started) in names.iter().zip(starts) {
            if has_started {
                let evidence = format!("one has started a job of queue {name}");
                return Ok(Some(without_address(evidence)));
            }
        }
        Ok(None)
    }
}

/// Returns whether the events of a queue show the start of a job since that time.
async fn has_started_job(server: &OpenServer, stream: String, since: u64) -> Result<bool, Error> {
    let read = events::command(&stream, &since.to_string(), MAX_EVENTS);
    let page: events::Page = if_allowed(server, &read).await?;
    Ok(page.events.iter().any(|event| event.kind == "active"))
}

/// Adds a further doubt. A confirmation answers all of them, so the person must see each reason.
fn with_reason(
    known: Option<(Doubt, String)>,
    doubt: Doubt,
    reason: String,
) -> Option<(Doubt, String)> {
    match known {
        None => Some((doubt, reason)),
        Some((first, before)) if first != doubt => Some((first, format!("{before}, and {reason}"))),
        same => same,
    }
}

/// Returns the addresses of the workers of these queues. There are none if the server does not list its clients.
async fn workers_of(server: &OpenServer, queues: &Queues) -> Result<BTreeSet<String>, Error> {
    let clients: String = if_allowed(server, &command("CLIENT", "LIST")).await?;
    let addresses = clients
        .lines()
        .filter_map(|line| worker_address(line, &queues.root, server.master.db));
    Ok(addresses.map(str::to_owned).collect())
}

/// Returns the answer, or an empty one if the server does not offer the command to this user.
async fn if_allowed<T: FromRedisValue + Default>(
    server: &OpenServer,
    command: &redis::Cmd,
) -> Result<T, Error> {
    Ok(server.query_if_allowed(command).await?.unwrap_or_default())
}

/// Returns the address in a line of `CLIENT LIST` if it describes a worker of these queues.
///
/// `BullMQ` names it `<prefix>:<queue in Base64>`, possibly followed by `:w:<name>`. Listeners have other endings.
fn worker_address<'a>(line: &'a str, root: &str, db: u32) -> Option<&'a str> {
    let field = |name: &str| line.split(' ').find_map(|part| part.strip_prefix(name));
    let kind = field("name=")?.strip_prefix(root)?.split(':').nth(1);
    let is_worker = kind.is_none_or(|kind| kind == "w");
    if is_worker && field("db=") == Some(&db.to_string()) {
        field("addr=")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_workers_of_the_same_prefix_and_database_count() {
        let counts = |name: &str, db| {
            worker_address(
                &format!("id=4 addr=a:1 laddr=b:2 name={name} db=3 cmd=x"),
                "bull:",
                db,
            ) == Some("a:1")
        };
        assert!(counts("bull:bWFpbA==", 3) && counts("bull:bWFpbA==:w:first", 3));
        assert!(!counts("bull:bWFpbA==", 0));
        for other in [
            "",
            "bull:bWFpbA==:qe",
            "bull:other:bWFpbA==",
            "bull_shop:bWFpbA==",
        ] {
            assert!(!counts(other, 3), "{other}");
        }
    }
}
