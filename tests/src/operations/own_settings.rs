//! The Redis settings in the manifest of a real app. They apply without the operator.
//!
//! They name no user, because each server also accepts its default one. So they never equal those of the resource.

use std::collections::BTreeMap;

use anyhow::Context as _;
use cabloy_crds::resource::redis::{Redis, Role};
use cabloy_model::{names::DEFAULT_CONNECTION, role_contents::CABLOY4_ROLES};
use serde::Serialize;
use serde_json::{Value, json};

use super::{RealApp, redis_move::Database};
use crate::images::cabloy_v4;

#[derive(Clone, Debug, Serialize)]
struct Client {
    host: String,
    db: i64,
}

/// Database of each client of the app.
#[derive(Clone, Debug)]
pub struct OwnSettings {
    default: Client,
    roles: BTreeMap<String, Client>,
}

impl OwnSettings {
    /// Returns the settings of an app that has all its data in one database.
    pub fn of_database(Database { host, db }: Database) -> Self {
        Self {
            default: Client {
                host: host.to_owned(),
                db: db.into(),
            },
            roles: BTreeMap::new(),
        }
    }

    /// Returns the settings that lead to the databases of a resource. Locks use its first master.
    pub fn of_resource(redis: &Redis) -> anyhow::Result<Self> {
        let mut roles = BTreeMap::new();
        for (name, role) in &redis.roles {
            roles.insert(name.clone(), client(redis, role)?);
        }
        Ok(Self {
            default: client(redis, &Role::default())?,
            roles,
        })
    }

    /// Returns the server of the clients that have no settings of their own.
    pub fn default_host(&self) -> &str {
        &self.default.host
    }

    /// Returns the variables of the app's container.
    pub fn variables(&self, app: RealApp) -> Vec<(&'static str, String)> {
        match app {
            RealApp::Cabloy4 => vec![("EGG_APP_CONFIG", self.cabloy4_config().to_string())],
            RealApp::Vona => vec![
                ("REDIS_DEFAULT_HOST", self.default.host.clone()),
                ("REDIS_DEFAULT_PASSWORD", String::new()),
                ("REDIS_DEFAULT_DB", self.default.db.to_string()),
                ("FX_REDIS_CLIENTS", json!(self.roles).to_string()),
            ],
        }
    }

    /// Returns the whole configuration of `CabloyJS` 4.
    pub fn cabloy4_config(&self) -> Value {
        let mut config = cabloy_v4::config();
        for role in CABLOY4_ROLES {
            let Client { host, db } = self.roles.get(*role).unwrap_or(&self.default);
            config["redis"]["clients"][*role] = json!({"host": host, "port": 6379, "db": db});
        }
        config
    }
}

fn client(redis: &Redis, role: &Role) -> anyhow::Result<Client> {
    if let Some(host) = &role.host {
        return Ok(Client {
            host: host.clone(),
            db: role.db.unwrap_or(0).into(),
        });
    }
    let first_master = role.connections.iter().flatten().next();
    let name = first_master.or(role.connection.as_ref());
    let name = name.map_or(DEFAULT_CONNECTION, String::as_str);
    let connection = redis.connections.get(name);
    let connection = connection.with_context(|| format!("there is no connection {name}"))?;
    let host = connection.host.clone();
    Ok(Client {
        host: host.with_context(|| format!("connection {name} has no host"))?,
        db: role.db.or(connection.db).unwrap_or(0).into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_client_follows_its_role() {
        let redis = json!({
            "connections": {"default": {"host": "main", "db": 5}, "a": {"host": "a"}, "b": {"host": "b"}},
            "roles": {"redlock": {"connections": ["a", "b"]}, "queue": {"db": 1}, "cache": {"connection": "b"}},
        });
        let settings = OwnSettings::of_resource(&serde_json::from_value(redis).unwrap()).unwrap();
        let config = settings.cabloy4_config();
        for (role, host, db) in [
            ("auth", "main", 5),
            ("queue", "main", 1),
            ("redlock", "a", 0),
            ("cache", "b", 0),
        ] {
            let expected = json!({"host": host, "port": 6379, "db": db});
            assert_eq!(config["redis"]["clients"][role], expected, "{role}");
        }
    }
}
