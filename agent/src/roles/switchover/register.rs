//! Calls `register.lua`, which makes each change of a switchover's state in one atomic step.
//!
//! Processes and agents never talk to each other. They agree on the instant of the switchover because the commit is a
//! single write to the register. Each write of a mover checks its token there, so a late one changes nothing.

use cabloy_crds::foreign_text::ForeignText;
use cabloy_crds::switchover::{Commit, Delay, Switchover};
use redis::{Cmd, ToRedisArgs};
use serde_json::json;

use crate::log::OrLog as _;
use crate::roles::transfer::server::{Error, OpenServer, script};
use crate::roles::transfer::{RETENTION, millis};

/// Fields of the register that the operator needs.
#[derive(Debug)]
pub(super) struct Snapshot {
    pub incarnation: Option<String>,
    pub commit: Option<Commit>,
    pub copied: u64,
    pub delay: Option<Delay>,
    /// Pod in which a process uses the new server already.
    pub bypassed_by: Option<String>,
}

/// Result of a step that members can hold up.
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
    keys: [String; 2],
    token: String,
}

impl Register {
    pub(super) fn new(server: OpenServer, spec: &Switchover) -> Self {
        Self {
            server,
            keys: [spec.register.clone(), format!("{}:changed", spec.register)],
            token: uuid::Uuid::new_v4().simple().to_string(),
        }
    }

    /// Returns a key that all attempts of the switchover use.
    pub(super) fn shared_key(&self, name: &str) -> String {
        format!("{}:{name}", self.keys[0])
    }

    /// Returns a key that only this attempt uses.
    pub(super) fn own_key(&self, name: &str) -> String {
        self.shared_key(&format!("{name}:{}", self.token))
    }

    /// Reads the register, and creates it if it is missing. Makes the permit `withdrawn` void, unless it has led to a
    /// commit.
    pub(super) async fn inspect(&self, withdrawn: Option<&str>) -> Result<Snapshot, Error> {
        let call = self.call("inspect", withdrawn.unwrap_or_default());
        let (_, fields): (String, [String; 7]) = self.server.query(&call).await?;
        let [
            incarnation,
            committed,
            pause_ms,
            copied,
            kept,
            delay,
            bypassed_by,
        ] = fields.map(|field| (!field.is_empty()).then_some(field));

        let number = |field: Option<String>| field?.parse().or_log("parse a number of a register");
        let copied = number(copied).unwrap_or_default();
        let kept = kept.and_then(|json| serde_json::from_str(&json).or_log("parse kept prefixes"));
        Ok(Snapshot {
            incarnation,
            commit: committed.map(|_| Commit {
                pause_ms: number(pause_ms),
                copied,
                kept: kept.unwrap_or_default(),
            }),
            copied,
            delay: delay.and_then(|json| serde_json::from_str(&json).or_log("parse a delay")),
            bypassed_by: bypassed_by.map(|pod| printable(pod.as_bytes())),
        })
    }

    /// Makes this attempt the only one that may write, and lets members report the keys that they change.
    pub(super) async fn start(&self, permit: &str, spec: &Switchover) -> Result<(), Error> {
        let tracked = spec.clients.iter().filter(|client| client.copies_changes);
        let tracked: Vec<_> = tracked.map(|client| client.name.as_str()).collect();
        self.run("start", (permit, format!(" {} ", tracked.join(" "))))
            .await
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

    pub(super) async fn forget_silent_members(&self) -> Result<(), Error> {
        self.run("forget-silent", NO_ARGUMENTS).await
    }

    /// Removes some of the reported keys from the register, and returns them.
    pub(super) async fn take_changed_keys(&self) -> Result<Vec<Vec<u8>>, Error> {
        match self.server.query(&self.call("take", NO_ARGUMENTS)).await? {
            (Reply::Ok, keys) => Ok(keys),
            _ => Err(Error::LeaseTaken),
        }
    }

    pub(super) async fn delete(&self, keys: &[Vec<u8>]) -> Result<(), Error> {
        self.run("delete", keys).await
    }

    /// Writes keys with their results of `snapshot.lua`. `copied` is the count for the status.
    pub(super) async fn write(
        &self,
        copied: u64,
        snapshots: &[(&[u8], Vec<u8>)],
    ) -> Result<(), Error> {
        self.run("write", (copied, snapshots)).await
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

    pub(super) async fn commit(&self, copied: u64, kept: &[String]) -> Result<Outcome, Error> {
        self.step("commit", (copied, json!(kept).to_string())).await
    }

    /// Commits without a hold.
    pub(super) async fn force(&self) -> Result<(), Error> {
        self.step("force", NO_ARGUMENTS).await.map(drop)
    }

    /// Runs a step that changes keys or prepares the commit. After the commit, such a step must end the attempt.
    async fn run(&self, step: &str, arguments: impl ToRedisArgs) -> Result<(), Error> {
        let reply: (Reply, Vec<Vec<u8>>) = self.server.query(&self.call(step, arguments)).await?;
        match reply {
            (Reply::Ok, _) => Ok(()),
            _ => Err(Error::LeaseTaken),
        }
    }

    async fn step(&self, step: &str, arguments: impl ToRedisArgs) -> Result<Outcome, Error> {
        let (reply, pods): (Reply, Vec<Vec<u8>>) =
            self.server.query(&self.call(step, arguments)).await?;
        let pod = pods.first().map(|pod| printable(pod)).unwrap_or_default();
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

/// Returns a name that the app has chosen, for a message.
pub(super) fn printable(name: &[u8]) -> String {
    ForeignText::<100>::line(&String::from_utf8_lossy(name)).to_string()
}
