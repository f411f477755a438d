//! Short texts for requests and replies in a trace.

use std::fmt;

use cabloy_redlock::message::{Body, PutVerdict, Reply, Request};
use cabloy_redlock::record::Record;

/// Formats a request.
pub(crate) struct ShownRequest<'a>(pub(crate) &'a Request);

impl fmt::Display for ShownRequest<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Request::Grant {
                token, agent, ttl, ..
            } => write!(f, "grant {token} to {} for {ttl:?}", agent.process),
            Request::Read { token } => write!(f, "read under {token}"),
            Request::Put { token, entries } => {
                write!(f, "put under {token}:")?;
                entries.iter().try_for_each(|entry| {
                    write!(
                        f,
                        " {}{}",
                        if entry.claim { "claim " } else { "" },
                        Kept(&entry.record)
                    )
                })
            }
            Request::Renew { owner, ttl, .. } => write!(f, "renew {owner} for {ttl:?}"),
            Request::Release { owner, publish } => {
                write!(
                    f,
                    "release {owner}{}",
                    if *publish { ", and say so" } else { "" }
                )
            }
            Request::AskForLease { agent } => write!(f, "{agent} needs the lease"),
            Request::Finish { id, result } => {
                write!(
                    f,
                    "finish {id} by {}{}",
                    result.nonce,
                    if result.done { ", done" } else { "" }
                )
            }
            Request::PrepareSeed { mark } => write!(f, "mark {mark}"),
            Request::Offer { records } => write!(f, "offer {} records", records.len()),
            Request::ReadStale { incarnation } => {
                write!(f, "recall {}:{}", incarnation.run, incarnation.mark)
            }
            Request::Seed {
                incarnation,
                promised,
                records,
                ..
            } => {
                write!(
                    f,
                    "seed {}:{} promised {promised}:",
                    incarnation.run, incarnation.mark
                )?;
                records
                    .iter()
                    .try_for_each(|record| write!(f, " {}", Kept(record)))
            }
            Request::Peek { ids: Some(ids) } => write!(f, "read {}", ids.join(" ")),
            Request::Peek { ids: None } => write!(f, "read all"),
            Request::Delete { token, seq, ids } => {
                write!(f, "delete under {token}.{seq}: {}", ids.join(" "))
            }
        }
    }
}

/// Formats a reply.
pub(crate) struct ShownReply<'a>(pub(crate) &'a Reply);

impl fmt::Display for ShownReply<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Reply {
            incarnation,
            intact,
            promised,
            owner,
            accepted,
            body,
            ..
        } = self.0;
        write!(f, "{}", if *accepted { "yes" } else { "no" })?;
        write!(f, " ({}:{}", incarnation.run, incarnation.mark)?;
        write!(
            f,
            "{}, promised {promised}",
            if *intact { "" } else { " amnesiac" }
        )?;
        match owner {
            Some((owner, Some(left))) => write!(f, ", lock {owner} for {left:?})")?,
            Some((owner, None)) => write!(f, ", lock {owner})")?,
            None => write!(f, ", free)")?,
        }
        match body {
            Body::Empty => Ok(()),
            Body::Records(records) => records
                .iter()
                .try_for_each(|record| write!(f, " {}", Kept(record))),
            Body::Closed => write!(f, " closed"),
            Body::Verdicts(verdicts) => verdicts.iter().try_for_each(|verdict| match verdict {
                PutVerdict::Stored => write!(f, " stored"),
                PutVerdict::Superseded => write!(f, " overtaken"),
                PutVerdict::Done(record) => write!(f, " done: {}", Kept(record)),
            }),
        }
    }
}

/// Formats a record.
pub(crate) struct Kept<'a>(pub(crate) &'a Record);

impl fmt::Display for Kept<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Record {
            id,
            attempt,
            token,
            seq,
            nonce,
            results,
            ..
        } = self.0;
        write!(f, "[{id} #{attempt} {nonce} at {token}.{seq}")?;
        for result in results {
            write!(
                f,
                " {}{}",
                result.nonce,
                if result.done { " done" } else { " failed" }
            )?;
        }
        write!(f, "]")
    }
}
