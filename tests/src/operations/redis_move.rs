//! Edits of connection `default`. People change their Redis on a bad day, so the old server may fail, and the new
//! one has keys already. Each edit must end, and no key may disappear that is not provably outdated.

use super::{Kind, RealApp, operation::patch, setup::connection};

/// State of the old server at the edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OldServer {
    Healthy,
    Full,
    ReadOnly,
    /// It has just lost its data.
    Emptied,
    /// It restarts with its data.
    Restarting,
}

impl Kind {
    /// Returns the state of the old server, if the operation edits connection `default`.
    pub(super) fn old_server(self) -> Option<OldServer> {
        match self {
            Self::MoveRedis => Some(OldServer::Healthy),
            Self::MoveFromFull => Some(OldServer::Full),
            Self::MoveFromReadOnly => Some(OldServer::ReadOnly),
            Self::MoveFromEmptied => Some(OldServer::Emptied),
            Self::MoveFromRestarting => Some(OldServer::Restarting),
            _ => None,
        }
    }

    /// Returns whether the operation harms the app's server before it leaves it.
    pub(super) fn harms_old_server(self) -> bool {
        self.old_server()
            .is_some_and(|state| state != OldServer::Healthy)
    }

    /// Returns whether new pods cannot use the old server, so that the edit is a plain rollout.
    pub(super) fn has_no_switchover(self) -> bool {
        matches!(self, Self::MoveFromFull | Self::MoveFromReadOnly)
    }
}

/// Database of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Database {
    pub host: &'static str,
    pub db: u32,
}

impl Database {
    /// Returns the command that sends these words to the server. It fails if Redis answers with an error.
    pub fn send(self, words: &str) -> String {
        let Self { host, db } = self;
        format!("kubectl exec deployment/audit -- redis-cli -e -h {host} -n {db} {words}")
    }

    /// A failover may run at the same time, so the commands try until the server takes them.
    fn store(self, key: &str) -> String {
        let set = self.send(&format!("SET {key} 1"));
        format!("until {set}; do sleep 1; done")
    }

    /// Stores a key as a backup of `original` would: beside the app's entry among the owners of its prefix.
    fn restore(self, key: &str, prefix: &str, original: Self) -> String {
        let owners = format!("{prefix}cabloy-agent:users");
        let fields = original.send(&format!("HKEYS {owners}"));
        let entry = original.send(&format!("HGET {owners} \"$field\""));
        let set = self.send(&format!("HSET {owners} \"$field\" \"$({entry})\""));
        format!(
            "until field=$({fields} | grep -m 1 '/shop '); do sleep 1; done\n\
             until {set}; do sleep 1; done\n{}",
            self.store(key)
        )
    }

    fn expect(self, key: &str) -> String {
        let Self { host, db } = self;
        let exists = self.send(&format!("EXISTS {key}"));
        format!(
            "until found=$({exists}); do sleep 1; done\n\
             [ $found = 1 ] || {{ echo '{host}/{db} lacks the key {key}' >&2; exit 1; }}"
        )
    }
}

/// An edit of connection `default`.
#[derive(Debug)]
pub struct RedisMove {
    /// Number of the edit in its run.
    pub number: u32,
    pub from: Database,
    pub to: Database,
    pub old_server: OldServer,
    /// Whether the app has left the new server with its data, and has not just lost its data.
    pub may_delete_outdated: bool,
}

/// Commands that wait until an edit has ended.
pub const AWAIT_END: [&str; 2] = [
    "kubectl wait cabloycluster/shop --for=condition=RolledOut --timeout=5m",
    "kubectl wait cabloycluster/shop --for=condition=DataMoved --timeout=5m",
];

impl RedisMove {
    /// Returns the commands. They fail if the edit does not end, or if a key is missing afterwards. `roles` is a merge
    /// patch of the roles in the same edit.
    pub fn script(&self, app: Option<RealApp>, roles: &str) -> String {
        let Self {
            number,
            from,
            to,
            old_server,
            may_delete_outdated,
        } = *self;
        let prefix = app.map_or("cache_shop:", RealApp::sign_in_prefix);
        let [of_app, restored] = ["app", "restored"].map(|name| format!("{prefix}{name}-{number}"));
        let foreign = format!("foreign-{number}");

        let mut default = connection(to.host);
        default["db"] = to.db.into();
        let edit = patch(&format!(
            r#"{{"redis":{{"connections":{{"default":{default}}},"roles":{roles}}}}}"#
        ));
        let [rolled_out, data_moved] = AWAIT_END.map(str::to_owned);

        let mut lines = vec![
            from.store(&of_app),
            to.restore(&restored, prefix, from),
            to.store(&foreign),
        ];
        match old_server {
            OldServer::Healthy => lines.extend([edit, rolled_out, data_moved]),
            OldServer::Full => lines.extend([
                from.send("CONFIG SET maxmemory 1"),
                edit,
                rolled_out,
                data_moved,
                from.send("CONFIG SET maxmemory 0"),
            ]),
            // A job is deleted where it was taken, so jobs leave only a server that takes writes.
            OldServer::ReadOnly => lines.extend([
                from.send("REPLICAOF 127.0.0.1 1"),
                edit,
                rolled_out,
                from.send("REPLICAOF NO ONE"),
                data_moved,
            ]),
            OldServer::Emptied => lines.extend([
                from.send("FLUSHALL"),
                from.store(&of_app),
                edit,
                rolled_out,
                data_moved,
            ]),
            OldServer::Restarting => {
                lines.extend([from.send("SHUTDOWN SAVE"), edit, rolled_out, data_moved]);
            }
        }

        lines.extend([
            from.expect(&of_app),
            to.expect(&of_app),
            to.expect(&foreign),
        ]);
        if !may_delete_outdated {
            lines.push(to.expect(&restored));
        }
        lines.join("\n")
    }
}
