//! A pod on this machine: a real agent of any release, with a Redis server and an app that answers every call.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Result;
use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode, Uri};
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Hashes in Redis, by their keys.
type Hashes = BTreeMap<String, BTreeMap<String, String>>;

/// Request that the app has received.
#[derive(Clone, Debug)]
pub(super) struct Call {
    path: String,
    pub headers: HeaderMap,
    pub body: Bytes,
}

/// The pod. Its app answers `/fails` with 500, `/gone` with 410, `/hangs` never, and all else with success.
#[derive(Debug)]
pub struct LocalPod {
    /// Server of all roles.
    pub redis: Redis,
    /// Address of the agent's endpoints.
    pub address: SocketAddr,
    /// Value of `CABLOY_CONTROL_PORT`.
    pub control_port: u16,
    calls: Arc<Mutex<Vec<Call>>>,
    pub(super) app_port: u16,
    folder: TempDir,
    _app: JoinSet<std::io::Result<()>>,
}

impl LocalPod {
    /// Starts Redis and the app.
    ///
    /// # Errors
    /// There is no free port or no temporary folder.
    pub async fn new() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (app_port, calls) = (
            listener.local_addr()?.port(),
            Arc::<Mutex<Vec<_>>>::default(),
        );
        let seen = Arc::clone(&calls);
        let router =
            axum::Router::new().fallback(async move |uri: Uri, headers: HeaderMap, body: Bytes| {
                let path = uri.path();
                seen.lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .push(Call {
                        path: path.to_owned(),
                        headers,
                        body,
                    });
                let status = match path {
                    "/fails" => StatusCode::INTERNAL_SERVER_ERROR,
                    "/gone" => StatusCode::GONE,
                    "/hangs" => std::future::pending().await,
                    _ => StatusCode::OK,
                };
                (status, axum::Json(json!({"code": 0})))
            });
        let mut app = JoinSet::new();
        app.spawn(async { axum::serve(listener, router).await });
        Ok(Self {
            redis: Redis::start(),
            address: ([127, 0, 0, 1], free_port()?).into(),
            control_port: free_port()?,
            calls,
            app_port,
            folder: TempDir::with_prefix("cabloy-pod-")?,
            _app: app,
        })
    }

    /// Writes the agent's files from the `ConfigMaps`, as kubelet does. All hosts become the local Redis server.
    ///
    /// # Errors
    /// A file is no JSON, or cannot be written.
    pub fn mount(&self, config_maps: &Value) -> Result<()> {
        for map in config_maps.as_array().into_iter().flatten() {
            let name = map["metadata"]["name"].as_str().unwrap_or_default();
            let mut folder = self.folder.path().to_owned();
            folder.extend(
                name.split_once("-redis-")
                    .into_iter()
                    .flat_map(|(_, role)| ["redis", role]),
            );
            for file in ["agent.json", "leader.json", "client.json"] {
                let Some(text) = map["data"][file].as_str() else {
                    continue;
                };
                let mut json: Value = serde_json::from_str(text)?;
                self.redirect(&mut json);
                if let Some(port) = json.pointer_mut("/app/port") {
                    *port = json!(self.app_port);
                }
                let revisions = json.get_mut("revisions").and_then(Value::as_object_mut);
                for (_, revision) in revisions.into_iter().flatten() {
                    if let Some(port) = revision.get_mut("port") {
                        *port = json!(self.app_port);
                    }
                }
                fs::create_dir_all(&folder)?;
                fs::write(folder.join(file), json.to_string())?;
            }
        }
        Ok(())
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
            Value::Object(fields) => fields.values_mut().for_each(|it| self.redirect(it)),
            Value::Array(items) => items.iter_mut().for_each(|it| self.redirect(it)),
            _ => {}
        }
    }

    /// Starts an agent in the pod with this name, of the revision with this hash.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn start(&self, program: &Path, name: &str, hash: &str) -> Result<Process> {
        let mut command = child_command(program);
        command.args([
            "run",
            "--pod-name",
            name,
            "--pod-hash",
            hash,
            "--listen",
            &self.address.to_string(),
        ]);
        command.arg("--config-dir").arg(self.folder.path());
        command.env("CABLOY_CONTROL_PORT", self.control_port.to_string());
        command.env("CABLOY_POD_UID", name);
        command.env("CABLOY_WORKLOAD", "shop-web");
        command.env("CABLOY_NOTIFY_DIR", self.folder.path());
        let key = self.folder.path().join("signing-key");
        command.envs(key.exists().then_some(("CABLOY_SIGNING_KEY_FILE", key)));
        Ok(Process::spawn(
            "agent",
            command,
            &self.folder.path().join("log"),
        )?)
    }

    /// Returns the agent's `/status`, or `Null` if it does not answer.
    pub async fn status(&self) -> Value {
        let text = cabloy_testkit::http::get(self.address, "/status").await;
        serde_json::from_str(&text.unwrap_or_default()).unwrap_or_default()
    }

    /// Returns how often a path of the app was called.
    #[must_use]
    pub fn calls(&self, path: &str) -> usize {
        self.requests(path).len()
    }

    pub(super) fn requests(&self, path: &str) -> Vec<Call> {
        let calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        calls
            .iter()
            .filter(|call| call.path == path)
            .cloned()
            .collect()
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
