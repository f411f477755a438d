//! Reads which Redis servers the app beside the agent uses.
//!
//! The app reads its Redis settings at its start, and keeps them for the life of the pod. After an edit, the agent's
//! files already name the new servers. But a job must go to the server on which this app waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use cabloy_model::adoption::KeptClient;
use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::files::agent_config::{AgentFile, BootFile};
use cabloy_model::names::{
    BOOT_FILE, BROADCAST_ROLE, DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE, WORKER_ROLE,
};
use cabloy_model::object_names::INJECTED_FIELDS;
use cabloy_model::redis_client::{RedisClient, RoleFile};
use cabloy_model::redis_edit::{RoleConnection, named_paths, secret_name};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::switchover::{Location, NamedClients, Switchover, SwitchoverState};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use super::logins::Logins;
use crate::log::OrLog as _;
use crate::redis::Server;

/// Roles whose work an app with one connection does on `default`.
const WORK_ROLES: [&str; 3] = [QUEUE_ROLE, WORKER_ROLE, BROADCAST_ROLE];

/// Redis settings in the boot `ConfigMap` of the pod. Empty outside Kubernetes.
#[derive(Debug, Default)]
pub struct AppRedis {
    roles: BTreeMap<String, Vec<RedisClient>>,
    /// Paths that name the Secrets, by their paths in this pod.
    named_paths: BTreeMap<String, String>,
    /// Clients that can borrow another server.
    clients: NamedClients,
    /// Clients that the app reports at another place than their role.
    kept: Mutex<BTreeMap<String, KeptClient>>,
    /// Contents of the Secrets that the agent uses.
    pub(crate) logins: Logins,
}

impl AppRedis {
    /// Reads the folder. Returns `None` if a file is missing or invalid. The app itself reports that too.
    pub(crate) fn read(dir: &Path) -> Option<Self> {
        let boot: BootFile = read_json(dir, BOOT_FILE)?;
        let roles = boot.roles.into_iter().map(|role| {
            let file: RoleFile = read_json(dir, &format!("{role}.json"))?;
            Some((role, file.clients().to_vec()))
        });
        let fields = read_json(dir, INJECTED_FIELDS);
        let (secrets, clients) = boot
            .borrowing
            .map_or_default(|borrowing| (borrowing.secrets, borrowing.clients));
        // Only the boot file of an app with the preload lists them.
        let mut paths = named_paths(&fields.unwrap_or_default());
        paths.extend(secrets.into_iter().map(|(named, mounted)| (mounted, named)));
        Some(Self {
            roles: roles.collect::<Option<_>>()?,
            named_paths: paths,
            clients,
            kept: Mutex::default(),
            logins: Logins::default(),
        })
    }

    /// Records the clients that do not follow their roles. Returns whether that is new.
    pub(crate) fn set_kept(&self, kept: BTreeMap<String, KeptClient>) -> bool {
        let mut known = self.kept.lock();
        let is_new = *known != kept;
        *known = kept;
        is_new
    }

    /// Returns the servers on which the app really works. The database of a role may belong to somebody else.
    fn used_roles(&self) -> BTreeMap<String, Vec<RedisClient>> {
        let mut roles = self.roles.clone();
        let kept = self.kept.lock();
        if !kept.is_empty()
            && let Some(default) = self.roles.get(DEFAULT_CONNECTION)
        {
            for role in WORK_ROLES {
                roles.entry(role.to_owned()).or_insert(default.clone());
            }
        }
        for (name, kept) in kept.iter() {
            let Some(client) = roles.get_mut(name).and_then(|all| all.first_mut()) else {
                continue;
            };
            if kept.is_same_server {
                client.db = kept.client.db;
            } else {
                // The role's password must not reach another server.
                *client = kept.client.clone();
            }
        }
        roles
    }

    /// Names the app's own roles again where an edit has replaced them by `default`.
    ///
    /// The file of an app with one connection names `default` for all work. But after the removal of role `queue`,
    /// an old pod still has its jobs on that server.
    pub(super) fn keep_own_roles(&self, file: &mut Arc<AgentFile>) {
        let roles = self.used_roles();
        let has_own_roles = WORK_ROLES.iter().any(|role| roles.contains_key(*role));
        if !has_own_roles || !super::used_roles(file).contains(DEFAULT_CONNECTION) {
            return;
        }

        let keep = |named: &mut String, own: &str| {
            if named == DEFAULT_CONNECTION && roles.contains_key(own) {
                tracing::trace!(role = own, "keeping a role that only this pod still has");
                own.clone_into(named);
            }
        };
        let file = Arc::make_mut(file);
        if let Some(guard) = &mut file.guard {
            keep(&mut guard.role, QUEUE_ROLE);
        }
        if let Some(queues) = &mut file.queues {
            keep(&mut queues.role, QUEUE_ROLE);
        }
        for schedule in &mut file.schedules {
            match &mut schedule.target {
                Target::Queue(queue) => keep(&mut queue.role, QUEUE_ROLE),
                Target::Broadcast(broadcast) => keep(&mut broadcast.role, BROADCAST_ROLE),
                Target::Http(_) | Target::Bean(_) | Target::WarmUp(_) | Target::Command(_) => {}
            }
        }
    }

    /// Replaces the servers of the resource by those of the app, except the masters. Those change by epochs.
    pub(super) fn apply_to(
        &self,
        roles: &mut BTreeMap<String, Vec<RedisClient>>,
        needed: &BTreeSet<&str>,
        framework: Framework,
    ) {
        // The pod lacks the file of a role that an edit has added. Its app does that work on its default server.
        if framework != Framework::Cabloy4
            && let Some(default) = self.roles.get(DEFAULT_CONNECTION)
        {
            for role in needed {
                roles.insert((*role).to_owned(), default.clone());
            }
        }

        roles.extend(
            self.used_roles()
                .into_iter()
                .filter(|(role, _)| role != REDLOCK_ROLE),
        );
    }

    /// Returns the resource's `clients` of a role, or the app's if an edit has given the path of a Secret to another
    /// server. In this pod, that path still has the old password.
    pub(crate) fn with_own_logins(
        &self,
        role: &str,
        clients: Vec<RedisClient>,
    ) -> Vec<RedisClient> {
        if clients.iter().any(|client| self.has_foreign_login(client)) {
            self.roles.get(role).cloned().unwrap_or_default()
        } else {
            clients
        }
    }

    /// Returns whether, in this pod, a file of the client belongs to another server.
    fn has_foreign_login(&self, client: &RedisClient) -> bool {
        let files = client.files();
        let own_clients = || self.roles.values().flatten();
        let app_uses_it =
            own_clients().any(|own| own.server() == client.server() && own.files() == files);
        if app_uses_it {
            return false;
        }
        own_clients()
            .filter(|own| own.server() != client.server())
            .any(|own| own.files().iter().any(|file| files.contains(file)))
    }

    /// Gives the masters the paths of this pod. Uses the app's login for each master that the app knows, because a newer
    /// login may need a Secret that this pod lacks.
    pub(super) fn localize_masters(&self, masters: &mut [RedisClient]) {
        for master in masters {
            *master = match self.own_master(master) {
                Some(own) => own.clone(),
                None => self.localize(master),
            };
        }
    }

    /// Returns whether the pod is of another revision than this master, so that it may lack its Secrets.
    pub(super) fn is_other_master(&self, master: &RedisClient) -> bool {
        self.is_injected() && self.own_master(master).is_none()
    }

    fn own_master(&self, master: &RedisClient) -> Option<&RedisClient> {
        let mut own = self.roles.get(REDLOCK_ROLE).into_iter().flatten();
        own.find(|own| own.server() == master.server())
    }

    /// Returns whether the pod has the new server of a switchover, so that its processes borrow the old one.
    pub(crate) fn borrows_in(&self, switchover: &Switchover) -> bool {
        self.clients.iter().any(|(name, own)| {
            switchover.has_client(name) && own.location.server == switchover.to.server
        })
    }

    /// Returns the names of a client's Secrets. Outside Kubernetes, returns the paths of its files.
    pub(crate) fn secret_names(&self, client: &RedisClient) -> BTreeSet<String> {
        let paths = client.with_paths(&self.named_paths).files();
        paths
            .iter()
            .map(|path| secret_name(path).unwrap_or(path))
            .map(str::to_owned)
            .collect()
    }

    /// Returns whether the operator has configured the app.
    pub(crate) fn is_injected(&self) -> bool {
        !self.roles.is_empty()
    }

    pub(crate) fn has(&self, connection: &RoleConnection) -> bool {
        self.roles
            .get(&connection.role)
            .into_iter()
            .flatten()
            .any(|client| client.with_paths(&self.named_paths) == connection.client)
    }

    /// Returns a client with the paths of this pod, as far as it mounts the Secrets.
    pub(crate) fn localize(&self, client: &RedisClient) -> RedisClient {
        let paths = self
            .named_paths
            .iter()
            .map(|(mounted, named)| (named.clone(), mounted.clone()));
        client.with_paths(&paths.collect())
    }

    /// Returns the server of a client, with the login that has last worked. `field` names the client in problems.
    pub(crate) fn server(&self, client: &RedisClient, field: &str) -> Result<Server, Problem> {
        self.logins.server(&self.localize(client), field)
    }

    /// Returns a server of a switchover, with its secrets.
    pub(crate) fn server_at(&self, location: &Location) -> Result<Server, Problem> {
        let mut server = self.server(&location.client, &location.server)?;
        if location.ignores_url_db {
            server.db = 0;
        }
        Ok(server)
    }

    /// Returns the servers that clients of the app use in place of their own, by the names of the clients.
    pub(super) fn borrowed_servers(&self, state: &SwitchoverState) -> BTreeMap<String, Server> {
        let mut borrowed = BTreeMap::new();
        for (name, active) in &state.active {
            let own = self.clients.get(name);
            if own.is_some_and(|own| own.location.server != active.location.server) {
                let server = self
                    .server_at(&active.location)
                    .map_err(|problem| problem.message.to_string());
                if let Some(server) = server.or_log("read the login of a borrowed server") {
                    borrowed.insert(name.clone(), server);
                }
            }
        }
        borrowed
    }
}

fn read_json<T: DeserializeOwned>(dir: &Path, name: &str) -> Option<T> {
    let text = match std::fs::read_to_string(dir.join(name)) {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            tracing::debug!(file = name, "the app has no such Redis settings");
            return None;
        }
        text => text.map_err(|error| format!("{name}: {error}")),
    };
    let text = text.or_log("read the Redis settings of the app")?;

    // The parser's own message can quote a value.
    serde_json::from_str(&text)
        .map_err(|error| format!("{name} is invalid in line {}", error.line()))
        .or_log("parse the Redis settings of the app")
}
