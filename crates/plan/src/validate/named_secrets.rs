//! Lists the user's Secrets that the pods of a resource need.

use std::collections::{BTreeMap, BTreeSet};

use super::ValidatedCluster;

impl ValidatedCluster {
    /// Returns name and key of each Secret that a Redis role uses.
    #[must_use]
    pub fn redis_secrets(&self) -> BTreeSet<(&str, &str)> {
        self.roles
            .iter()
            .flat_map(|role| &role.secrets)
            .map(|secret| (secret.key.name.as_str(), secret.key.key.as_str()))
            .collect()
    }

    /// Returns the names of all Secrets, each with the keys that the resource names.
    #[must_use]
    pub fn named_secrets(&self) -> BTreeMap<&str, BTreeSet<&str>> {
        let of_receivers = self
            .notifications
            .iter()
            .flat_map(|notifications| &notifications.secret);
        let mut secrets: BTreeMap<_, _> = self
            .config_from
            .iter()
            .chain(of_receivers)
            .map(|name| (name.as_str(), BTreeSet::new()))
            .collect();
        for (name, key) in self.redis_secrets().into_iter().chain(self.header_keys()) {
            secrets.entry(name).or_default().insert(key);
        }
        secrets
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::validate::tests::sound;

    #[test]
    fn each_field_that_names_a_secret_is_listed() {
        let key = |key: &str| json!({ "name": "shop", "key": key });
        let header = json!({ "name": "x-token", "valueFrom": { "secretKeyRef": key("token") } });
        let target = json!({ "http": { "path": "/", "headers": [header] } });
        let config = json!({ "secretRef": { "name": "config" } });
        let validated = sound(&json!({
            "app": { "framework": "cabloy4", "configFrom": [config] },
            "redis": { "host": "redis", "passwordSecretRef": key("password") },
            "schedules": [{ "name": "a", "every": "1h", "target": target }],
            "notifications": {
                "secretRef": { "name": "chat" },
                "receivers": [{ "name": "team", "type": "Slack" }],
            },
        }));
        let expected = BTreeMap::from([
            ("chat", BTreeSet::new()),
            ("config", BTreeSet::new()),
            ("shop", BTreeSet::from(["password", "token"])),
        ]);
        assert_eq!(validated.named_secrets(), expected);
    }
}
