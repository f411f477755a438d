//! The pod of a sample: a real agent, with a Redis server and an app that answers every call.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Result;
use cabloy_testkit::pod::{Answer, Apps, Files, Pod};
use cabloy_testkit::redis::Redis;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{items, text};

/// Number of databases in a Redis server with the default settings.
const DATABASES: u8 = 16;

/// Fields of a hash in Redis.
type Fields = BTreeMap<String, String>;

/// Hashes in Redis, by their keys.
type Hashes = BTreeMap<String, Fields>;

/// What the agent of a sample works with.
#[derive(Debug)]
pub struct SamplePod {
    /// Server of all roles.
    pub redis: Redis,
    /// The app. It answers `/fails` with 500, `/gone` with 410, `/hangs` never, and all else with success.
    pub app: Apps,
    pub(super) app_port: u16,
    folder: TempDir,
}

impl SamplePod {
    /// Starts Redis and the app.
    ///
    /// # Errors
    /// There is no temporary folder.
    pub fn new() -> Result<Self> {
        let success = json!({"code": 0});
        let app = Apps::answering(Answer::Body(success.clone()));
        app.answer("/fails", Answer::Text(500, success.to_string()));
        app.answer("/gone", Answer::Text(410, success.to_string()));
        app.answer("/hangs", Answer::Hang);
        app.answer("?/hangs", Answer::Hang);
        Ok(Self {
            redis: Redis::start(),
            app_port: app.start("sample", 0),
            app,
            folder: TempDir::with_prefix("cabloy-pod-")?,
        })
    }

    /// Mounts the agent's files from the `ConfigMaps`. All hosts become the local Redis server.
    ///
    /// # Errors
    /// A file is no JSON, or cannot be written.
    pub fn mount(&self, config_maps: &Value) -> Result<()> {
        let files = Files::of_config_maps(items(config_maps)).edit(|file| {
            self.redirect(file);
            if let Some(port) = file.pointer_mut("/app/port") {
                *port = json!(self.app_port);
            }
            let revisions = file.get_mut("revisions").and_then(Value::as_object_mut);
            for (_, revision) in revisions.into_iter().flatten() {
                if let Some(port) = revision.get_mut("port") {
                    *port = json!(self.app_port);
                }
            }
        })?;
        Ok(files.mount(&self.folder.path().join("config"))?)
    }

    /// Writes a key of a Secret: `signing-key`, or one of a receiver.
    pub(super) fn write_secret(&self, key: &str, value: &str) -> Result<()> {
        Ok(fs::write(self.folder.path().join(key), value)?)
    }

    fn redirect(&self, json: &mut Value) {
        match json {
            Value::Object(client) if client.contains_key("host") => {
                client.remove("password");
                client.insert("host".to_owned(), json!("127.0.0.1"));
                client.insert("port".to_owned(), json!(self.redis.addr().port()));
            }
            Value::Object(fields) => fields.values_mut().for_each(|field| self.redirect(field)),
            Value::Array(items) => items.iter_mut().for_each(|item| self.redirect(item)),
            _ => {}
        }
    }

    /// Describes the pod with this name, of the revision with this hash.
    pub fn agent(&self, program: &Path, name: &str, hash: &str) -> Pod {
        let folder = self.folder.path();
        let pod = Pod::new(name, program, folder)
            .config(&folder.join("config"))
            .revision(hash)
            .env("CABLOY_POD_UID", name)
            .env("CABLOY_WORKLOAD", "shop-web")
            .env("CABLOY_NOTIFY_DIR", folder);
        let key = folder.join("signing-key");
        if key.exists() {
            pod.env("CABLOY_SIGNING_KEY_FILE", key)
        } else {
            pod
        }
    }

    /// Returns how often a path of the app was called.
    #[must_use]
    pub fn calls(&self, path: &str) -> usize {
        self.app.calls_of(path).len()
    }

    /// Returns the hashes of the ledger.
    #[must_use]
    pub fn ledger(&self) -> Value {
        let (_, keys): (String, Vec<String>) = self.redis.run(&[
            "SCAN", "0", "MATCH", "cabloy:*", "COUNT", "1000", "TYPE", "hash",
        ]);
        let read = |key: String| (key.clone(), self.redis.run(&["HGETALL", &key]));
        json!(keys.into_iter().map(read).collect::<Hashes>())
    }

    /// Returns the lists of the history.
    #[must_use]
    pub fn history(&self) -> Value {
        let scan = [
            "SCAN", "0", "MATCH", "cabloy:*", "COUNT", "1000", "TYPE", "list",
        ];
        let (_, keys): (String, Vec<String>) = self.redis.run(&scan);
        let read = |key: &String| self.redis.run::<Vec<String>>(&["LRANGE", key, "0", "-1"]);
        keys.iter().map(|key| (key, read(key))).collect()
    }

    /// Returns the strings and hashes with the prefix of role `cache`, by database and key. A switchover of that role
    /// has its register and its markers there.
    #[must_use]
    pub fn cache_keys(&self) -> Value {
        let mut databases = json!({});
        for db in (0..DATABASES).map(|db| db.to_string()) {
            let keys: Vec<String> = self.run_in(&db, &["KEYS", "cache_shop:*"]);
            for key in keys {
                let value = match &*self.run_in::<String>(&db, &["TYPE", &key]) {
                    "string" => json!(self.run_in::<Option<String>>(&db, &["GET", &key])),
                    "hash" => json!(self.run_in::<Fields>(&db, &["HGETALL", &key])),
                    _ => continue,
                };
                databases[&db][&key] = value;
            }
        }
        databases
    }

    /// Stores a result of [`Self::cache_keys`].
    pub fn store_cache_keys(&self, databases: &Value) {
        for (db, keys) in databases.as_object().into_iter().flatten() {
            for (key, value) in keys.as_object().into_iter().flatten() {
                if let Some(fields) = value.as_object() {
                    for (field, value) in fields {
                        let () = self.run_in(db, &["HSET", key, field, text(value)]);
                    }
                } else {
                    let () = self.run_in(db, &["SET", key, text(value)]);
                }
            }
        }
    }

    fn run_in<T: redis::FromRedisValue>(&self, db: &str, command: &[&str]) -> T {
        let script = "redis.call('SELECT', ARGV[1]) return redis.call(unpack(ARGV, 2))";
        self.redis
            .run(&[&["EVAL", script, "0", db], command].concat())
    }

    /// Stores a ledger as if this server had been running since it was written.
    ///
    /// # Errors
    /// It is no result of [`Self::ledger`].
    pub fn store_ledger(&self, ledger: Value) -> Result<()> {
        let server: redis::InfoDict = self.redis.run(&["INFO", "server"]);
        for (key, mut fields) in serde_json::from_value::<Hashes>(ledger)? {
            if let Some(run) = fields.get_mut("run") {
                *run = server.get("run_id").unwrap_or_default();
            }
            let fields = fields
                .iter()
                .flat_map(|(name, value)| [name.as_str(), value]);
            let () = self
                .redis
                .run(&["HSET", &key].into_iter().chain(fields).collect::<Vec<_>>());
        }
        Ok(())
    }
}
