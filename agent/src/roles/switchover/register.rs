//! Calls `register.lua`, which makes each change of a switchover's state in one atomic step.
//!
//! Processes and agents never talk to each other. They agree on the instant of the switchover because the commit is a
//! single write to the register. Each write of a mover checks its token there, so a late one changes nothing.

use std::collections::BTreeMap;

use cabloy_model::switchover::{Commit, Delay, Switchover};
use redis::{Cmd, ToRedisArgs};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::log::OrLog as _;
use crate::roles::transfer::keys::printable;
use crate::roles::transfer::server::{Error, OpenServer, script};
use crate::roles::transfer::{AGENT_INFIX, RETENTION, millis};

/// Fields of the register that the operator needs.
#[derive(Debug)]
pub(super) struct Snapshot {
    pub incarnation: Option<String>,
    pub commit: Option<Commit>,
    pub copied: u64,
    pub delay: Option<Delay>,
    pub can_skip_keys: bool,
    /// Pod in which a process uses the new server already.
    pub bypassed_by: Option<String>,
    pub prefixes: Vec<ReportedPrefix>,
}

/// Field `delay` of the register. The flag is in the same field, so that it ends with its delay.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct StoredDelay {
    #[serde(flatten)]
    delay: Delay,
    #[serde(default)]
    can_skip_keys: bool,
}

/// `keyPrefix` of a client that is configured for the new server. The client need not take part in the switchover.
#[derive(Debug)]
pub(super) struct ReportedPrefix {
    pub client: String,
    pub prefix: String,
}

/// Returns the start of the register's key. An access control list allows it on both servers.
pub(super) fn prefix(spec: &Switchover) -> &str {
    spec.register.split(AGENT_INFIX).next().unwrap_or_default()
}

/// Result of a step that the members of the register, which are the app's processes, can delay.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Done,
    /// A process in this pod has not reported lately, or has not confirmed the hold.
    Late(String),
    /// A process in this pod is gone without its last report. The mover must start again.
    Silent(String),
    /// Members have reported further keys.
    KeysChanged,
    /// The hold has ended, and the processes continue on the old server.
    Expired,
}

/// Register of a switchover, with the token of one attempt.
pub(super) struct Register {
    pub server: OpenServer,
    keys: [String; 4],
    token: String,
}

impl Register {
    pub(super) fn new(server: OpenServer, spec: &Switchover) -> Self {
        Self {
            server,
            keys: [
                spec.register.clone(),
                format!("{}:changed", spec.register),
                // This key does not depend on the register's key. A later switchover to this server has another
                // register, and must still know which keys are copies.
                format!("{}{AGENT_INFIX}copies", prefix(spec)),
                format!("{}:deleted", spec.register),
            ],
            token: uuid::Uuid::new_v4().simple().to_string(),
        }
    }

    /// Returns a key that only this attempt uses.
    pub(super) fn own_key(&self, name: &str) -> String {
        format!("{}:{name}:{}", self.keys[0], self.token)
    }

    /// Reads the register, and creates it if it is missing. Makes the permit `withdrawn` void, unless it has led to a
    /// commit.
    pub(super) async fn inspect(&self, withdrawn: Option<&str>) -> Result<Snapshot, Error> {
        let call = self.call("inspect", withdrawn.unwrap_or_default());
        let (_, fields): (String, BTreeMap<String, String>) = self.server.query(&call).await?;
        let text = |name: &str| fields.get(name).filter(|text| !text.is_empty());
        let number = |name: &str| -> Option<u64> {
            text(name)?.parse().or_log("parse a number of a register")
        };
        let list = |name: &str| -> Option<Vec<String>> {
            serde_json::from_str(text(name)?).or_log("parse a list of a register")
        };
        let copied = number("copied").unwrap_or_default();
        let prefixes = fields.keys().filter_map(|name| {
            let (client, prefix) = name.strip_prefix("prefix:")?.split_once(' ')?;
            Some(ReportedPrefix {
                client: client.to_owned(),
                prefix: prefix.to_owned(),
            })
        });
        let stored: Option<StoredDelay> =
            text("delay").and_then(|json| serde_json::from_str(json).or_log("parse a delay"));
        Ok(Snapshot {
            incarnation: text("incarnation").cloned(),
            commit: text("committed").map(|_| Commit {
                pause_ms: number("pauseMs"),
                copied,
                kept: list("kept").unwrap_or_default(),
                existing: number("existing").unwrap_or_default(),
                deleted: number("deleted").unwrap_or_default(),
                emptied: number("emptied").unwrap_or_default(),
                incomplete: list("incomplete").unwrap_or_default(),
            }),
            copied,
            can_skip_keys: stored.as_ref().is_some_and(|stored| stored.can_skip_keys),
            delay: stored.map(|stored| stored.delay),
            bypassed_by: text("bypassedBy").map(|pod| printable(pod.as_bytes())),
            prefixes: prefixes.collect(),
        })
    }

    /// Makes this attempt the only one that may write, and lets members report the keys that the `tracked` clients
    /// change. Fails if members have reported more than `prefixes` prefixes.
    pub(super) async fn start(
        &self,
        permit: &str,
        tracked: &[String],
        prefixes: usize,
    ) -> Result<(), Error> {
        let tracked = format!(" {} ", tracked.join(" "));
        self.run("start", (permit, tracked, prefixes)).await
    }

    /// Keeps other agents from starting. Fails if this attempt was dismissed.
    pub(super) async fn renew(&self) -> Result<(), Error> {
        self.run("renew", NO_ARGUMENTS).await
    }

    /// Ends this attempt, so that the next one need not wait.
    pub(super) async fn stop(&self) -> Result<(), Error> {
        self.run("stop", NO_ARGUMENTS).await
    }

    /// Stores why the switchover waits, so that each agent can report it.
    pub(super) async fn set_delay(&self, delay: Option<&Delay>) -> Result<(), Error> {
        let json = delay.map(|delay| json!(delay).to_string());
        self.run("delay", json.unwrap_or_default()).await
    }

    /// Stores that the switchover waits because of keys that a person may leave behind.
    pub(super) async fn set_skippable_delay(&self, message: String) -> Result<(), Error> {
        let stored = StoredDelay {
            delay: Delay::Stuck(message),
            can_skip_keys: true,
        };
        self.run("delay", json!(stored).to_string()).await
    }

    pub(super) async fn forget_silent_members(&self) -> Result<(), Error> {
        self.run("forget-silent", NO_ARGUMENTS).await
    }

    /// Removes some of the reported keys from the register, and returns them.
    pub(super) async fn take_changed_keys(&self) -> Result<Vec<Vec<u8>>, Error> {
        self.query("take", NO_ARGUMENTS).await
    }

    pub(super) async fn delete_caches(&self, keys: &[Vec<u8>]) -> Result<(), Error> {
        self.run("delete-caches", keys).await
    }

    /// Forgets which keys earlier attempts have copied, unless they have copied the data with this ID.
    pub(super) async fn resume_copies(&self, lineage: &str) -> Result<(), Error> {
        self.run("resume-copies", lineage).await
    }

    /// Checks keys of the new server. Each comes with whether the old server has it too. Deletes a key that the old
    /// server lacks if it is a copy or outdated. Returns how many of the remaining keys were there before any copy.
    pub(super) async fn sweep(
        &self,
        is_outdated: bool,
        keys: &[(&[u8], bool)],
    ) -> Result<u64, Error> {
        let counts: Vec<u64> = self.query("sweep", (is_outdated, keys)).await?;
        Ok(counts.iter().sum())
    }

    /// Deletes those of these keys that a copy has added.
    pub(super) async fn discard(&self, keys: &[Vec<u8>]) -> Result<(), Error> {
        self.run("discard", keys).await
    }

    /// Writes keys, each with its result of `snapshot.lua` and with whether its value on this server is outdated.
    /// `copied` is the count for the status. Returns the keys that the server cannot take in this form.
    pub(super) async fn write(
        &self,
        copied: u64,
        snapshots: &[(&[u8], Vec<u8>, bool)],
    ) -> Result<Vec<Vec<u8>>, Error> {
        self.query("write", (copied, snapshots)).await
    }

    /// Replaces a big key by its finished copy. `ttl` is the result of `PTTL` for the original.
    pub(super) async fn rename(&self, key: &[u8], copy: &str, ttl: i64) -> Result<(), Error> {
        self.run("rename", (key, copy, ttl)).await
    }

    /// Pauses all members, unless one of them is late.
    pub(super) async fn hold(&self) -> Result<Outcome, Error> {
        self.step("hold", uuid::Uuid::new_v4().simple().to_string())
            .await
    }

    /// Commits, and writes these keys and values in the same step.
    pub(super) async fn commit(
        &self,
        result: &Commit,
        markers: &[(&str, &str)],
    ) -> Result<Outcome, Error> {
        let kept = json!(result.kept).to_string();
        let incomplete = json!(result.incomplete).to_string();
        let arguments = (result.copied, kept, result.existing, incomplete, markers);
        self.step("commit", arguments).await
    }

    /// Commits without a hold.
    pub(super) async fn force(&self) -> Result<(), Error> {
        self.step("force", NO_ARGUMENTS).await.map(drop)
    }

    /// Runs a step that changes keys or prepares the commit. After the commit, such a step must end the attempt.
    async fn run(&self, step: &str, arguments: impl ToRedisArgs) -> Result<(), Error> {
        self.query::<redis::Value>(step, arguments).await.map(drop)
    }

    /// Works like [`Self::run`], and returns the list in the step's reply.
    async fn query<T: redis::FromRedisValue>(
        &self,
        step: &str,
        arguments: impl ToRedisArgs,
    ) -> Result<T, Error> {
        let reply: (Reply, T) = self.server.query(&self.call(step, arguments)).await?;
        match reply {
            (Reply::Ok, list) => Ok(list),
            _ => Err(Error::LeaseTaken),
        }
    }

    async fn step(&self, step: &str, arguments: impl ToRedisArgs) -> Result<Outcome, Error> {
        let (reply, pods): (Reply, Vec<Vec<u8>>) =
            self.server.query(&self.call(step, arguments)).await?;
        let pod = pods.first().map_or_default(|pod| printable(pod));
        match reply {
            Reply::Ok | Reply::Committed => Ok(Outcome::Done),
            Reply::Late => Ok(Outcome::Late(pod)),
            Reply::Silent => Ok(Outcome::Silent(pod)),
            Reply::Changed => Ok(Outcome::KeysChanged),
            Reply::Expired => Ok(Outcome::Expired),
            Reply::Dismissed => Err(Error::LeaseTaken),
        }
    }

    fn call(&self, step: &str, arguments: impl ToRedisArgs) -> Cmd {
        let mut call = script(include_str!("register.lua"), &self.keys);
        call.arg(step).arg(&self.token).arg(millis(RETENTION));
        call.arg(arguments);
        call
    }
}

const NO_ARGUMENTS: &[&str] = &[];

/// First element of each answer of `register.lua`.
#[derive(Clone, Copy, Debug)]
enum Reply {
    Ok,
    Committed,
    Dismissed,
    Late,
    Silent,
    Changed,
    Expired,
}

impl redis::FromRedisValue for Reply {
    fn from_redis_value(value: redis::Value) -> Result<Self, redis::ParsingError> {
        match String::from_redis_value(value)?.as_str() {
            "ok" => Ok(Self::Ok),
            "committed" => Ok(Self::Committed),
            "dismissed" => Ok(Self::Dismissed),
            "late" => Ok(Self::Late),
            "silent" => Ok(Self::Silent),
            "changed" => Ok(Self::Changed),
            "expired" => Ok(Self::Expired),
            _ => Err("no outcome of register.lua".into()),
        }
    }
}
