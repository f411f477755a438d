//! Decides whether keys on the new server are outdated ones of this app, or of unknown origin.
//!
//! It compares the [`LineageMarker`]s of both servers, for each prefix that a switchover copies.

use cabloy_model::switchover::Switchover;

use super::register;
use crate::roles::transfer::lineage_marker::{LineageMarker, Presence};
use crate::roles::transfer::server::{Error, OpenServer};

/// Origin of the keys that the new server has before the copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The app has left them there, and has lost no data since. Those that the old server lacks are deleted.
    Outdated,
    /// Nothing shows that the keys are outdated, so those that the old server lacks stay.
    Unknown,
}

/// Marker of one prefix.
#[derive(Debug)]
pub(super) struct Marker {
    prefix: String,
    pub key: String,
    pub id: String,
    origin: Origin,
}

impl Marker {
    async fn read(
        prefix: &str,
        spec: &Switchover,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<Self, Error> {
        let id = LineageMarker::read_or_create(from, prefix, &spec.data_since.to_string()).await?;
        let left = LineageMarker::id_if(to, prefix, Presence::Left).await?;
        let origin = if left.as_ref() == Some(&id) {
            Origin::Outdated
        } else {
            Origin::Unknown
        };
        tracing::debug!(prefix, ?origin, "has read the markers of a prefix");
        Ok(Self {
            prefix: prefix.to_owned(),
            key: LineageMarker::key(prefix),
            id,
            origin,
        })
    }
}

/// Returns whether Bottleneck keeps running jobs or clients in this key. Outdated ones would falsify its count.
fn is_of_limiter(key: &[u8]) -> bool {
    let ends = [
        "_settings",
        "_job_weights",
        "_job_expirations",
        "_job_clients",
        "_client_running",
        "_client_num_queued",
        "_client_last_registered",
        "_client_last_seen",
    ];
    key.starts_with(b"b_") && ends.iter().any(|end| key.ends_with(end.as_bytes()))
}

/// Markers of all keys that a switchover copies.
#[derive(Debug)]
pub(super) struct Lineage {
    /// Marker beside the register. It also stands for the keys of limiters, which have no prefix.
    pub main: Marker,
    others: Vec<Marker>,
    /// Prefixes whose keys are copied.
    copied: Vec<String>,
}

impl Lineage {
    pub(super) async fn read(
        spec: &Switchover,
        copied: &[String],
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<Self, Error> {
        let main = Marker::read(register::prefix(spec), spec, from, to).await?;
        let mut others = Vec::new();
        for prefix in copied.iter().filter(|prefix| **prefix != main.prefix) {
            others.push(Marker::read(prefix, spec, from, to).await?);
        }
        Ok(Self {
            main,
            others,
            copied: copied.to_vec(),
        })
    }

    pub(super) fn markers(&self) -> impl Iterator<Item = &Marker> {
        self.others.iter().chain([&self.main])
    }

    pub(super) fn origin_of(&self, key: &[u8]) -> Origin {
        let prefix = self
            .copied
            .iter()
            .find(|prefix| key.starts_with(prefix.as_bytes()));
        // A key outside the copied prefixes may never have been copied, so the new server may have its only value.
        if prefix.is_none() && !is_of_limiter(key) {
            return Origin::Unknown;
        }
        let marker = self
            .others
            .iter()
            .find(|marker| Some(&marker.prefix) == prefix);
        marker.unwrap_or(&self.main).origin
    }

    /// Fails unless `id`, just read from the old server, is still the ID of the main marker. Otherwise that server has
    /// lost its data, and a missing key does not mean that the app has deleted it.
    pub(super) fn check(&self, id: Option<&str>, from: &OpenServer) -> Result<(), Error> {
        if id == Some(self.main.id.as_str()) {
            return Ok(());
        }
        let address = from.address();
        Err(Error::CheckFailed(format!(
            "{address} has lost its data during the copy, so the copy starts again"
        )))
    }

    /// Records on the old server that the app has left it. Call it only after the commit.
    pub(super) async fn mark_as_left(&self, from: &OpenServer) -> Result<(), Error> {
        for Marker { prefix, id, .. } in self.markers() {
            LineageMarker::mark_as_left(from, prefix, id).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_a_server_that_the_app_has_left_only_keys_that_were_copied_are_outdated() {
        let prefix = "cache_shop:".to_owned();
        let lineage = Lineage {
            copied: vec![prefix.clone()],
            main: Marker {
                prefix,
                key: String::new(),
                id: String::new(),
                origin: Origin::Outdated,
            },
            others: Vec::new(),
        };
        for (key, origin) in [
            ("cache_shop:ann", Origin::Outdated),
            ("b_shop:mail_job_weights", Origin::Outdated),
            ("ranking", Origin::Unknown),
            ("b_orders", Origin::Unknown),
        ] {
            assert_eq!(lineage.origin_of(key.as_bytes()), origin, "{key}");
        }
    }
}
