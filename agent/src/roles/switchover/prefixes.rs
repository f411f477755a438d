//! Finds the prefixes of the keys that a switchover copies.
//!
//! The operator knows only the prefixes of the framework and of the resource. The app's image can give a client another
//! `keyPrefix`, or add a client. So each process reports the prefixes of all clients in its configuration, and those
//! are copied too.

use cabloy_model::framework_keys::bull_prefix;
use cabloy_model::names::KEY_PREFIX;
use cabloy_model::switchover::Switchover;

use super::register::ReportedPrefix;
use crate::roles::transfer::keys::printable;

/// What a switchover does with the keys on the new server.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Prefixes {
    /// Prefixes whose keys are copied. None of them starts with another.
    pub copied: Vec<String>,
    /// Prefixes of caches of the database. They are emptied first.
    pub emptied: Vec<String>,
    /// Clients whose changed keys the processes must report.
    pub tracked: Vec<String>,
}

/// Reason why there can be no switchover: it would overwrite keys that the app is using on the new server.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("another client of the app has keys with the prefix {0} on the new server")]
pub(super) struct SharedPrefix(String);

impl Prefixes {
    pub(super) fn new(
        spec: &Switchover,
        reported: &[ReportedPrefix],
        app: &str,
    ) -> Result<Self, SharedPrefix> {
        let mut prefixes = Self::default();
        for client in &spec.clients {
            prefixes.copied.extend(client.copied.clone());
            prefixes.emptied.extend(client.emptied.clone());
        }

        // If the image gives a cache another prefix, copy its keys instead of emptying them, because other data may
        // have the same prefix.
        let queues = bull_prefix(app);
        for ReportedPrefix { client, prefix } in reported {
            let has_keys = spec.clients.iter().any(|known| {
                known.name == *client && (known.copies_changes || known.emptied.is_some())
            });
            if !has_keys || is_within(prefix, &prefixes.emptied) {
                continue;
            }
            if overlap(prefix, &queues) || overlap(prefix, KEY_PREFIX) {
                return Err(SharedPrefix(printable(prefix.as_bytes())));
            }
            prefixes.copied.push(prefix.clone());
        }
        prefixes.copied.sort();
        prefixes
            .copied
            .dedup_by(|longer, shorter| longer.starts_with(shorter.as_str()));

        for ReportedPrefix { client, prefix } in reported {
            let mut touched = prefixes.copied.iter().chain(&prefixes.emptied);
            if !spec.has_client(client) && touched.any(|touched| overlap(prefix, touched)) {
                return Err(SharedPrefix(printable(prefix.as_bytes())));
            }
        }

        for client in &spec.clients {
            let mut own = reported
                .iter()
                .filter(|own| own.client == client.name)
                .map(|own| &own.prefix)
                .chain(&client.emptied);
            if client.copies_changes || own.any(|prefix| is_within(prefix, &prefixes.copied)) {
                prefixes.tracked.push(client.name.clone());
            }
        }
        Ok(prefixes)
    }
}

fn is_within(prefix: &str, others: &[String]) -> bool {
    others.iter().any(|other| prefix.starts_with(other))
}

fn overlap(one: &str, other: &str) -> bool {
    one.starts_with(other) || other.starts_with(one)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn with_reports(reported: &[(&str, &str)]) -> Result<Prefixes, SharedPrefix> {
        let location =
            json!({"server": "a", "id": "a", "client": {"host": "a", "port": 1, "db": 0}});
        let spec = json!({
            "id": 1, "register": "r", "from": location, "to": location, "stage": {"name": "Borrowing"},
            "clients": [
                {"name": "cache", "role": "cache", "copied": "cache_shop:", "copiesChanges": true},
                {"name": "io", "role": "io", "copiesChanges": false},
                {"name": "model", "role": "model", "emptied": "model_shop:", "copiesChanges": false},
            ],
        });
        let reported: Vec<_> = reported
            .iter()
            .map(|&(client, prefix)| ReportedPrefix {
                client: client.to_owned(),
                prefix: prefix.to_owned(),
            })
            .collect();
        Prefixes::new(&serde_json::from_value(spec).unwrap(), &reported, "shop")
    }

    #[test]
    fn a_reported_prefix_is_copied_once_unless_its_keys_stay_behind_or_are_emptied() {
        let reported = [
            ("cache", "cart:"),
            ("cache", "cart:gifts:"),
            ("cache", "model_shop:"),
            ("io", "sockets:"),
            ("other", "worker_shop:"),
        ];
        let prefixes = with_reports(&reported).unwrap();
        assert_eq!(prefixes.copied, ["cache_shop:", "cart:"]);
        assert_eq!(prefixes.tracked, ["cache"]);
    }

    #[test]
    fn a_cache_with_its_own_prefix_is_copied_with_its_changes_and_never_emptied() {
        let prefixes = with_reports(&[("model", "rows:")]).unwrap();
        assert_eq!(prefixes.copied, ["cache_shop:", "rows:"]);
        assert_eq!(prefixes.emptied, ["model_shop:"]);
        assert_eq!(prefixes.tracked, ["cache", "model"]);
    }

    #[test]
    fn a_prefix_that_is_in_use_on_the_new_server_prevents_the_switchover() {
        for reported in [
            &[("cache", "app:"), ("other", "app:")][..],
            &[("other", "model_")],
            &[("cache", "bull")],
            &[("cache", "cabloy:")],
        ] {
            assert!(with_reports(reported).is_err(), "{reported:?}");
        }
    }
}
