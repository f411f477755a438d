//! The Redis servers between which the roles move. A restart must know which data it destroys.

use super::{
    RealApp, adoption,
    redis_move::{Database, OldServer, RedisMove},
};

/// Masters of role `redlock`, as names of connections.
pub type MasterSet = &'static [&'static str];

/// Sets of the stand-in. Its requests take no locks, so any set may follow any other.
const ANY_MASTERS: [MasterSet; 4] = [
    &["lock-a", "lock-b", "lock-c"],
    &["other"],
    &["other", "lock-b", "default"],
    &["lock-c"],
];

/// Sets of a real app that starts with everything on one server.
const ONE_MASTER: [MasterSet; 2] = [&["default"], &["lock-a"]];

/// Sets of a real app with three masters. A switchover is exact only if each master that stays keeps its position.
const THREE_MASTERS: [MasterSet; 3] = [
    &["default", "lock-b", "lock-c"],
    &["lock-a", "lock-b", "lock-c"],
    &["lock-a", "beside", "lock-c"],
];

/// Databases of connection `default`, in turn: another server, another database, and back. A real app starts on
/// the database of its seed.
const DEFAULTS: [Database; 3] = [
    Database {
        host: "redis-main",
        db: 0,
    },
    Database {
        host: "redis-other",
        db: 0,
    },
    Database {
        host: "redis-other",
        db: 3,
    },
];

/// Data of a real app that is on one server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Data {
    /// The framework's locks.
    Locks,
    /// All that connection `default` has: sign-ins, caches, limiter, sockets and broadcasts.
    Default,
}

/// Where the roles are after the operations so far.
#[derive(Debug)]
pub struct Placement {
    pub app: Option<RealApp>,
    /// Sets that role `redlock` can have.
    pub master_sets: &'static [MasterSet],
    /// The present one of them.
    pub masters: MasterSet,
    /// Deployment behind Service `redis-main`, and its replica.
    pub main: [&'static str; 2],
    /// Databases of connection `default` in this run.
    defaults: [Database; 3],
    /// Index of the present one.
    default: usize,
    /// Number of edits of connection `default`.
    moves: u32,
    /// Databases that the app has left with its data.
    left: Vec<Database>,
    /// Whether the present database has lost its data since the last edit.
    has_lost_data: bool,
}

impl Placement {
    /// Returns the placement at the start. A real app has one master if the seed is even, and otherwise three.
    pub fn new(app: Option<RealApp>, seed: u64) -> Self {
        let master_sets: &[MasterSet] = match app {
            None => &ANY_MASTERS,
            Some(_) if seed.is_multiple_of(2) => &ONE_MASTER,
            Some(_) => &THREE_MASTERS,
        };
        let mut defaults = DEFAULTS;
        if app.is_some() {
            defaults[0] = adoption::first_database(seed);
        }
        Self {
            app,
            master_sets,
            masters: master_sets[0],
            main: ["redis-main", "redis-standby"],
            defaults,
            default: 0,
            moves: 0,
            left: Vec::new(),
            has_lost_data: false,
        }
    }

    /// Moves connection `default` to its next place. A failure concerns all databases of a server, so the app then
    /// goes to another one.
    pub fn move_default(&mut self, old_server: OldServer) -> RedisMove {
        let from = self.defaults[self.default];
        self.default = (self.default + 1) % DEFAULTS.len();
        if old_server != OldServer::Healthy && self.default_host() == from.host {
            self.default = (self.default + 1) % DEFAULTS.len();
        }
        let to = self.defaults[self.default];

        let has_lost_data =
            std::mem::take(&mut self.has_lost_data) || old_server == OldServer::Emptied;
        let may_delete_outdated = !has_lost_data && self.left.contains(&to);
        self.left.retain(|left| *left != to);
        // A read-only server takes writes again after the rollout, so the end of the copy may still mark it as left.
        self.left.push(from);
        self.moves += 1;
        RedisMove {
            number: self.moves,
            from,
            to,
            old_server,
            may_delete_outdated,
        }
    }

    /// Records that a Deployment restarts without its data, and returns the app's data on it.
    pub fn restart(&mut self, server: &str) -> Vec<Data> {
        let data = self.data_on(server);
        self.has_lost_data |= data.contains(&Data::Default);
        data
    }

    /// Returns the host of connection `default`.
    fn default_host(&self) -> &'static str {
        self.defaults[self.default].host
    }

    /// Returns the Deployment behind a connection.
    pub fn server_of(&self, connection: &'static str) -> &'static str {
        match (connection, self.default_host()) {
            ("default", "redis-main") => self.main[0],
            ("default", host) => host,
            ("other", _) => "redis-other",
            ("beside", _) => "audit",
            (name, _) => name,
        }
    }

    /// Returns the data of a real app that a Deployment has.
    pub fn data_on(&self, server: &str) -> Vec<Data> {
        let lock_masters = match self.app {
            Some(RealApp::Vona) => &self.masters[..1],
            Some(RealApp::Cabloy4) | None => self.masters,
        };
        let mut data = Vec::new();
        if lock_masters
            .iter()
            .map(|master| self.server_of(master))
            .any(|lock_server| lock_server == server)
        {
            data.push(Data::Locks);
        }
        if self.server_of("default") == server {
            data.push(Data::Default);
        }
        data
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_master_of_a_real_app_has_the_same_position_in_each_set() {
        for one in THREE_MASTERS {
            for another in THREE_MASTERS {
                for (position, master) in one.iter().enumerate() {
                    assert!(another[position] == *master || !another.contains(master));
                }
            }
        }
    }

    #[test]
    fn the_data_follows_a_failover_and_each_move() {
        let mut placement = Placement::new(Some(RealApp::Cabloy4), 0);
        let all = [Data::Locks, Data::Default];
        placement.main.reverse();
        assert_eq!(placement.data_on("redis-standby"), all);
        placement.move_default(OldServer::Healthy);
        assert_eq!(placement.data_on("redis-standby"), []);
        assert_eq!(placement.data_on("redis-other"), all);
        placement.move_default(OldServer::Healthy);
        placement.move_default(OldServer::Healthy);
        assert_eq!(placement.data_on("redis-standby"), all);
    }

    #[test]
    fn only_a_return_with_the_data_to_a_marked_server_may_delete_keys() {
        let may_delete = |there, back| {
            let mut placement = Placement::new(Some(RealApp::Vona), 0);
            assert!(!placement.move_default(there).may_delete_outdated);
            let back = placement.move_default(back);
            assert_eq!(back.to, adoption::first_database(0));
            back.may_delete_outdated
        };
        assert!(may_delete(OldServer::Healthy, OldServer::Restarting));
        assert!(may_delete(OldServer::ReadOnly, OldServer::Restarting));
        assert!(!may_delete(OldServer::Healthy, OldServer::Emptied));
        assert!(may_delete(OldServer::Healthy, OldServer::ReadOnly));
    }

    #[test]
    fn only_the_first_master_has_locks_of_vona() {
        let data = |app| Placement::new(Some(app), 1).data_on("lock-b");
        assert_eq!(data(RealApp::Vona), []);
        assert_eq!(data(RealApp::Cabloy4), [Data::Locks]);
    }
}
