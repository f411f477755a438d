//! Reads and checks the configuration files, and the Secrets that they name.
//!
//! One wrong schedule or one missing password should not stop everything else. So an unusable part is left out and
//! reported. Only an error in what all parts need, such as the masters, rejects the whole configuration.

mod app_redis;
mod atomic_read;
mod connection_string;
mod logins;
mod master_sets;
mod redis_server;
mod secret_file;
mod unusable_parts;
mod validation;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::names::{AGENT_FILE, BROADCAST_ROLE, REDLOCK_ROLE, role_file};
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::{RedisClient, RoleFile};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::switchover::Stage;

pub use self::app_redis::AppRedis;
pub use self::atomic_read::watched_folders;
use self::atomic_read::{ConfigTexts, read_texts};
pub(crate) use self::logins::Login;
use self::master_sets::{ListedMasters, check_masters, master_sets, read_masters};
use self::redis_server::role_client;
pub(crate) use self::redis_server::{ignored_database, read_server, without_secrets};
use self::unusable_parts::Parts;
pub(super) use self::unusable_parts::PartsCache;
use crate::masters::MasterSets;
use crate::redis::Server;
use cabloy_model::syntax::digest;

/// Usable part of the configuration.
#[derive(Clone, Debug)]
pub struct LoadedConfig {
    /// `agent.json`.
    pub file: Arc<AgentFile>,
    /// Masters with their passwords. Empty if nothing needs a leader.
    pub masters: MasterSets,
    /// Addresses of the masters whose Secrets only pods of another revision have.
    pub masters_without_secrets: BTreeSet<String>,
    /// Redis servers of the roles that targets use, with their passwords.
    pub servers: BTreeMap<String, Server>,
    /// Servers that clients of the app use during a switchover, by the names of the clients.
    pub borrowed: BTreeMap<String, Server>,
    /// Addresses of every role's servers, as `host:port/db`.
    pub roles: BTreeMap<String, Vec<String>>,
    /// Clients of every role, as the app in this pod has them. Their secrets may be missing.
    pub clients: RoleClients,
    /// Redis settings with which the app has started.
    pub app_redis: Arc<AppRedis>,
    /// Hash of these files. See [`cabloy_model::reports::agent_status::ConfigStatus::hash`].
    pub hash: String,
    /// Hash of these files and their secrets. Never shown.
    pub fingerprint: u128,
    /// Problems of the parts that are left out.
    pub problems: Vec<Problem>,
}

impl LoadedConfig {
    /// Fills in unusable schedules and servers from the configuration `before`. So an invalid edit stops nothing that
    /// runs. Old pods also need this when a role gets a Secret that only new pods mount.
    pub(crate) fn fall_back_to(&mut self, before: &Self) {
        if self.problems.is_empty() {
            return;
        }
        let file = Arc::make_mut(&mut self.file);
        for schedule in &before.file.schedules {
            if file.unusable_schedules.remove(&schedule.name) {
                tracing::trace!(schedule = schedule.name, "keeping the last usable schedule");
                file.schedules.push(schedule.clone());
            }
        }

        for role in used_roles(file) {
            if !self.servers.contains_key(role)
                && let Some(server) = before.servers.get(role)
            {
                tracing::trace!(role, "keeping the last usable server of a role");
                self.servers.insert(role.to_owned(), server.clone());
            }
        }
    }

    /// Returns the server on which a broadcast of `role` reaches all processes.
    ///
    /// Borrowing processes listen on both servers, and old pods only on the active one. So that one is right until the
    /// old pods are gone, and the pod's own server from then on, also after a commit that the file does not show yet.
    pub(crate) fn broadcast_server(&self, role: &str) -> Option<&Server> {
        let mut open = self.file.switchovers.open.iter();
        let has_old_pods =
            !open.any(|open| open.has_client(BROADCAST_ROLE) && open.stage != Stage::Borrowing);
        match self.borrowed.get(BROADCAST_ROLE) {
            Some(active) if has_old_pods => Some(active),
            _ => self.servers.get(role),
        }
    }

    /// Returns whether the agent would do the same with both configurations.
    pub(crate) fn is_equivalent_to(&self, other: &Self) -> bool {
        let servers = |config: &Self| {
            config
                .masters
                .sets
                .values()
                .flatten()
                .chain(config.servers.values())
                .map(|server| (server.address(), server.credentials_digest()))
                .collect::<Vec<_>>()
        };
        self.file == other.file && self.roles == other.roles && servers(self) == servers(other)
    }
}

#[cfg(test)]
impl LoadedConfig {
    /// Creates a configuration without Redis servers.
    pub(crate) fn from_file(file: AgentFile) -> Self {
        Self {
            file: Arc::new(file),
            masters: MasterSets::default(),
            masters_without_secrets: BTreeSet::new(),
            servers: BTreeMap::new(),
            borrowed: BTreeMap::new(),
            roles: BTreeMap::new(),
            clients: BTreeMap::new(),
            app_redis: Arc::default(),
            hash: String::new(),
            fingerprint: 0,
            problems: Vec::new(),
        }
    }
}

/// Problems of the configuration, and the secret files to watch for a fix.
#[derive(Debug)]
pub struct InvalidConfig {
    /// Problems. At least one.
    pub problems: Vec<Problem>,
    /// Secret files that the configuration names.
    pub secrets: Vec<PathBuf>,
}

impl From<Problem> for InvalidConfig {
    fn from(problem: Problem) -> Self {
        Self {
            problems: vec![problem],
            secrets: Vec::new(),
        }
    }
}

fn problem(reason: ProblemKind, message: String, path: impl Into<String>) -> Problem {
    Problem {
        reason,
        message: message.into(),
        path: Some(path.into()),
    }
}

/// Returns the secret files of `clients`.
fn secret_files<'a>(
    clients: impl Iterator<Item = &'a RedisClient>,
) -> impl Iterator<Item = PathBuf> {
    clients.flat_map(RedisClient::files).map(PathBuf::from)
}

/// Reads and checks the files in `dir`. Also returns the secret files that they name.
///
/// # Errors
/// Returns all problems of the files if nothing of them can run.
pub fn load(dir: &Path) -> Result<(LoadedConfig, Vec<PathBuf>), InvalidConfig> {
    load_again(dir, Arc::default(), &mut PartsCache::default())
}

/// Like [`load`], with the servers that the app of this pod uses.
pub(crate) fn load_for_app(
    dir: &Path,
    app_redis: Arc<AppRedis>,
) -> Result<LoadedConfig, InvalidConfig> {
    let (loaded, _) = load_again(dir, app_redis, &mut PartsCache::default())?;
    Ok(loaded)
}

/// Works like [`load`], but parses the files only if they differ from those of the last call.
pub(super) fn load_again(
    dir: &Path,
    app_redis: Arc<AppRedis>,
    cache: &mut PartsCache,
) -> Result<(LoadedConfig, Vec<PathBuf>), InvalidConfig> {
    let texts = read_texts(dir)?;
    load_texts(&texts, app_redis, cache).map_err(|mut invalid| {
        if invalid.problems.iter().any(concerns_agent_file) {
            invalid
                .problems
                .extend(unusable_parts::blocked_gate(&texts.agent));
        }
        invalid
    })
}

/// Returns whether a problem says that `agent.json` is missing or invalid.
pub(crate) fn concerns_agent_file(problem: &Problem) -> bool {
    let kinds = [ProblemKind::MissingFile, ProblemKind::InvalidFile];
    let path = problem.path.as_deref().unwrap_or_default();
    kinds.contains(&problem.reason) && path.ends_with(AGENT_FILE)
}

/// Returns the roles that targets, the watch of native schedules and the counting of queues use.
fn used_roles(file: &AgentFile) -> BTreeSet<&str> {
    let targets = file
        .schedules
        .iter()
        .filter_map(|schedule| schedule.target.role());
    let guard = file.guard.iter().map(|guard| guard.role.as_str());
    let queues = file.queues.iter().map(|queues| queues.role.as_str());
    targets.chain(guard).chain(queues).collect()
}

fn load_texts(
    texts: &ConfigTexts,
    app_redis: Arc<AppRedis>,
    cache: &mut PartsCache,
) -> Result<(LoadedConfig, Vec<PathBuf>), InvalidConfig> {
    let ConfigTexts {
        agent,
        leader,
        roles: role_texts,
    } = texts;
    let Parts {
        mut file,
        mut problems,
        mut is_fatal,
    } = cache.read(agent, leader.as_deref())?;
    app_redis.keep_own_roles(&mut file);
    let mut roles = RoleClients::new();
    for (role, text) in role_texts {
        match parse_role(role, text) {
            Ok(clients) => _ = roles.insert(role.clone(), clients),
            Err(problem) if role == REDLOCK_ROLE => return Err(problem.into()),
            Err(problem) => problems.push(problem),
        }
    }
    let redlock_file = role_file(REDLOCK_ROLE);
    let redlock_clients = roles.get(REDLOCK_ROLE).cloned().unwrap_or_default();
    let mut sets = master_sets(&file, redlock_clients, &redlock_file);
    let used = used_roles(&file);
    let addresses = addresses(&roles);
    // The app keeps the servers with which it has started, and the agent must use the same ones.
    app_redis.apply_to(&mut roles, &used, file.app.framework);
    for set in &mut sets {
        app_redis.localize_masters(&mut set.clients);
    }
    // The file of the role has the paths of new pods. An old pod may have another password there.
    if let Some((clients, newest)) = roles.get_mut(REDLOCK_ROLE).zip(sets.last()) {
        for client in clients {
            if let Some(master) = newest
                .clients
                .iter()
                .find(|master| master.server() == client.server())
            {
                client.clone_from(master);
            }
        }
    }
    keep_logins(&app_redis, &roles, &sets);
    let target_clients = used.iter().filter_map(|role| roles.get(*role)).flatten();
    let voters = sets.iter().flat_map(|set| &set.clients);
    let secrets: BTreeSet<_> = secret_files(voters.chain(target_clients)).collect();
    let secrets: Vec<_> = secrets.into_iter().collect();
    // Without masters there is no leader, so their problems concern everything.
    let usable = read_masters(&sets, &app_redis);
    let masters = MasterSets {
        sets: usable.sets,
        awaits_agents: file.election.awaits_agents,
        memory: None,
    };
    let master_problems = [check_masters(&file, &sets), usable.problems].concat();
    is_fatal |= !master_problems.is_empty();
    problems.extend(master_problems);

    let mut servers = BTreeMap::new();
    for role in used {
        let client = role_client(role, roles.get(role));
        match client.and_then(|client| app_redis.server(client, &role_file(role))) {
            Ok(server) => _ = servers.insert(role.to_owned(), server),
            Err(problem) => problems.push(problem),
        }
    }
    if is_fatal {
        return Err(InvalidConfig { problems, secrets });
    }

    let (hash, fingerprint) = hash_and_fingerprint(texts, &masters, &servers);
    Ok((
        LoadedConfig {
            borrowed: app_redis.borrowed_servers(&file.switchovers),
            file,
            masters,
            masters_without_secrets: usable.without_secrets,
            servers,
            roles: addresses,
            clients: roles,
            app_redis,
            hash,
            fingerprint,
            problems,
        },
        secrets,
    ))
}

/// Keeps the logins of all roles and masters.
fn keep_logins(app_redis: &AppRedis, roles: &RoleClients, sets: &[ListedMasters]) {
    let mut clients = Vec::new();
    for master in sets.iter().flat_map(|set| &set.clients) {
        clients.push((REDLOCK_ROLE, master));
    }
    for (role, of_role) in roles {
        clients.extend(of_role.iter().map(|client| (role.as_str(), client)));
    }
    app_redis.logins.keep(&clients);
}

/// Returns [`LoadedConfig::hash`] and [`LoadedConfig::fingerprint`]. Only the latter covers `leader.json` and secrets.
fn hash_and_fingerprint(
    texts: &ConfigTexts,
    masters: &MasterSets,
    servers: &BTreeMap<String, Server>,
) -> (String, u128) {
    let mut parts = vec![texts.agent.as_bytes()];
    for (role, text) in &texts.roles {
        parts.extend([role.as_bytes(), text.as_bytes()]);
    }
    let hash = digest::hex(&parts, 16);

    parts.extend(texts.leader.as_deref().map(str::as_bytes));
    let all_servers = masters.sets.values().flatten().chain(servers.values());
    let secret_hashes: Vec<_> = all_servers
        .map(|server| server.credentials_digest().to_be_bytes())
        .collect();
    parts.extend(secret_hashes.iter().map(<[u8; 16]>::as_slice));
    (hash, digest::number(&parts))
}

fn addresses(roles: &RoleClients) -> BTreeMap<String, Vec<String>> {
    roles
        .iter()
        .map(|(role, clients)| {
            (
                role.clone(),
                clients.iter().map(RedisClient::server).collect(),
            )
        })
        .collect()
}

/// Returns the Redis servers of each role.
///
/// # Errors
/// The files cannot be read.
pub(crate) fn role_clients(dir: &Path) -> Result<RoleClients, InvalidConfig> {
    read_texts(dir)?
        .roles
        .into_iter()
        .map(|(role, text)| Ok((role.clone(), parse_role(&role, &text)?)))
        .collect()
}

/// Redis servers by role.
type RoleClients = BTreeMap<String, Vec<RedisClient>>;

fn parse_role(role: &str, text: &str) -> Result<Vec<RedisClient>, Problem> {
    match serde_json::from_str(text) {
        Ok(RoleFile::Masters(clients)) => Ok(clients),
        Ok(RoleFile::Client(client)) => Ok(vec![client]),
        Err(error) => Err(problem(
            ProblemKind::InvalidFile,
            error.to_string(),
            role_file(role),
        )),
    }
}

#[cfg(test)]
mod tests;
