//! Reads and checks the configuration files. An unusable part is left out and reported.

mod address;
mod check;
mod parts;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cabloy_crds::agent_config::{
    AgentFile, ClientEndpoint, Endpoint, HostPort, RedisClient, RoleFile, SecretFile, TlsFiles,
};
use cabloy_crds::agent_status::Problem;
use cabloy_crds::enums::StartupRun;
use cabloy_crds::names::{AGENT_FILE, LEADER_FILE, REDLOCK_ROLE, role_file};
use cabloy_crds::problem::ProblemKind;
use secrecy::SecretString;

use self::address::{read_address, read_text};
use self::parts::Parts;
use crate::election::{Epoch, MasterSets};
use crate::masters::tls::{Certificates, Tls};
use crate::masters::{Master, Masters};
use cabloy_crds::digest;

/// Folder with the files of all roles.
const ROLES_DIR: &str = "redis";

/// Usable part of the configuration.
#[derive(Clone, Debug)]
pub struct LoadedConfig {
    /// `agent.json`.
    pub file: Arc<AgentFile>,
    /// Masters with their passwords. Empty if nothing needs a leader.
    pub masters: MasterSets,
    /// Redis servers of the roles that targets use, with their passwords.
    pub servers: BTreeMap<String, Master>,
    /// Addresses of every role's servers, as `host:port/db`.
    pub roles: BTreeMap<String, Vec<String>>,
    /// Hash of these files. See [`cabloy_crds::agent_status::ConfigStatus::hash`].
    pub hash: String,
    /// Hash of these files and their secrets. Never shown.
    pub fingerprint: u128,
    /// Problems of the parts that are left out.
    pub problems: Vec<Problem>,
}

impl LoadedConfig {
    /// Fills in unusable schedules and servers from the configuration `before`. So an invalid edit stops nothing that
    /// runs. Old pods also need this when a role gets a Secret that only new pods mount.
    pub(crate) fn keep_from(&mut self, before: &Self) {
        if self.problems.is_empty() {
            return;
        }
        let file = Arc::make_mut(&mut self.file);
        let known = before.file.schedules.iter();
        let kept = known.filter(|it| file.unusable_schedules.remove(&it.name));
        file.schedules.extend(kept.cloned());
        for role in used_roles(file) {
            if let (None, Some(server)) = (self.servers.get(role), before.servers.get(role)) {
                self.servers.insert(role.to_owned(), server.clone());
            }
        }
    }

    /// Returns whether the agent would do the same with both configurations.
    pub(crate) fn works_like(&self, other: &Self) -> bool {
        let servers = |it: &Self| {
            let all = it.masters.sets.values().flatten();
            let all = all.chain(it.servers.values());
            all.map(|it| (it.address(), it.secrets()))
                .collect::<Vec<_>>()
        };
        self.file == other.file && self.roles == other.roles && servers(self) == servers(other)
    }
}

#[cfg(test)]
impl LoadedConfig {
    /// Creates a configuration without Redis servers.
    pub(crate) fn of_file(file: AgentFile) -> Self {
        Self {
            file: Arc::new(file),
            masters: MasterSets::default(),
            servers: BTreeMap::new(),
            roles: BTreeMap::new(),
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
        message,
        path: Some(path.into()),
    }
}

/// Returns the secret files of `clients`.
fn secret_files<'a>(
    clients: impl Iterator<Item = &'a RedisClient>,
) -> impl Iterator<Item = PathBuf> {
    clients.flat_map(|client| {
        let mut client = client.clone();
        let files = client.files_mut().map(|secret| PathBuf::from(&secret.file));
        files.collect::<Vec<_>>()
    })
}

/// Returns the folders to watch for changes of the files. A projected volume renames the link `..data` in its root. A
/// plain file changes in its own folder.
#[must_use]
pub fn watched_folders<'a>(
    dir: &Path,
    secrets: impl IntoIterator<Item = &'a PathBuf>,
) -> BTreeSet<PathBuf> {
    let redis = dir.join(ROLES_DIR);
    let roles = std::fs::read_dir(&redis)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let own = [dir.to_owned(), redis.clone()].into_iter().chain(roles);
    // For a secret, also watch the parent folder. It is the root of the projected volume.
    let secret = secrets
        .into_iter()
        .flat_map(|file| file.ancestors().skip(1).take(2))
        .filter(|folder| folder.parent().is_some());
    own.chain(secret.map(Path::to_owned))
        .filter(|folder| folder.is_dir())
        .collect()
}

/// Reads and checks the files in `dir`. Also returns the secret files that they name.
///
/// # Errors
/// Returns all problems of the files if nothing of them can run.
pub fn load(dir: &Path) -> Result<(LoadedConfig, Vec<PathBuf>), InvalidConfig> {
    let texts = read_texts(dir)?;
    load_texts(&texts).map_err(|mut invalid| {
        if invalid.problems.iter().any(is_of_agent_file) {
            invalid.problems.extend(parts::blocked_gate(&texts.agent));
        }
        invalid
    })
}

/// Returns whether a problem says that `agent.json` is missing or invalid.
pub(crate) fn is_of_agent_file(problem: &Problem) -> bool {
    let kinds = [ProblemKind::MissingFile, ProblemKind::InvalidFile];
    let path = problem.path.as_deref().unwrap_or_default();
    kinds.contains(&problem.reason) && path.ends_with(AGENT_FILE)
}

/// Returns the roles that targets, the guard and takeovers use.
fn used_roles(file: &AgentFile) -> BTreeSet<&str> {
    let targets = file.schedules.iter().filter_map(|it| it.target.role());
    let guard = file.guard.iter();
    let guard = guard.flat_map(|guard| [guard.role.as_str(), guard.startups.role.as_str()]);
    let takeover = file.takeover.iter().map(|takeover| takeover.role.as_str());
    targets.chain(guard).chain(takeover).collect()
}

fn load_texts(texts: &ConfigTexts) -> Result<(LoadedConfig, Vec<PathBuf>), InvalidConfig> {
    let ConfigTexts {
        agent,
        leader,
        roles: role_texts,
    } = texts;
    let Parts {
        file,
        mut problems,
        mut is_useless,
    } = parts::read(agent, leader.as_deref())?;
    let mut roles = RoleClients::new();
    for (role, text) in role_texts {
        match parse_role(role, text) {
            Ok(clients) => _ = roles.insert(role.clone(), clients),
            Err(problem) if role == REDLOCK_ROLE => return Err(problem.into()),
            Err(problem) => problems.push(problem),
        }
    }
    let role_name = role_file(REDLOCK_ROLE);
    let of_role = roles.get(REDLOCK_ROLE).cloned().unwrap_or_default();
    let sets = master_sets(&file, of_role, &role_name);
    let used = used_roles(&file);
    let of_targets = used.iter().filter_map(|role| roles.get(*role)).flatten();
    let voters = sets.iter().flat_map(|set| &set.clients);
    let secrets: BTreeSet<_> = secret_files(voters.chain(of_targets)).collect();
    let secrets: Vec<_> = secrets.into_iter().collect();
    // Without masters there is no leader, so their problems concern everything.
    let of_parts = problems.len();
    problems.extend(check_masters(&file, &sets));
    let mut masters = MasterSets {
        sets: BTreeMap::new(),
        awaits_agents: file.election.awaits_agents,
        memory: None,
    };
    for set in &sets {
        let (found, missing) = set.masters(sets.len() > 1);
        problems.extend(missing);
        masters.sets.insert(set.epoch, found);
    }
    is_useless |= problems.len() > of_parts;
    let mut servers = BTreeMap::new();
    for role in used {
        // The configuration contains the full keys of startup flags.
        let prefixed = file
            .guard
            .as_ref()
            .is_some_and(|guard| guard.startups.role == role && guard.role != role);
        match role_server(role, roles.get(role), prefixed) {
            Ok(server) => _ = servers.insert(role.to_owned(), server),
            Err(problem) => problems.push(problem),
        }
    }
    if is_useless {
        return Err(InvalidConfig { problems, secrets });
    }
    let mut parts = vec![agent.as_bytes()];
    parts.extend(
        role_texts
            .iter()
            .flat_map(|(role, text)| [role.as_bytes(), text.as_bytes()]),
    );
    let hash = digest::hex(&parts, 16);
    parts.extend(leader.as_deref().map(str::as_bytes));
    let with_secrets = masters.sets.values().flatten().chain(servers.values());
    let secrets_of_servers: Vec<_> = with_secrets.map(|it| it.secrets().to_be_bytes()).collect();
    parts.extend(secrets_of_servers.iter().map(<[u8; 16]>::as_slice));
    let fingerprint = digest::number(&parts);
    let address = |client: &RedisClient| format!("{}/{}", client.endpoint, client.db);
    let roles = roles
        .into_iter()
        .map(|(role, clients)| (role, clients.iter().map(address).collect()))
        .collect();
    Ok((
        LoadedConfig {
            file: Arc::new(file),
            masters,
            servers,
            roles,
            hash,
            fingerprint,
            problems,
        },
        secrets,
    ))
}

/// Returns the Redis servers of each role.
///
/// # Errors
/// The files cannot be read.
pub(crate) fn role_clients(dir: &Path) -> Result<RoleClients, InvalidConfig> {
    let texts = read_texts(dir)?.roles.into_iter();
    let roles = texts.map(|(role, text)| Ok((role.clone(), parse_role(&role, &text)?)));
    roles.collect()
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

/// Contents of the files.
#[derive(Debug)]
struct ConfigTexts {
    agent: String,
    leader: Option<String>,
    /// Contents by role.
    roles: BTreeMap<String, String>,
}

/// Reads all files in the same version. A projected volume updates all its files at once by changing the target of
/// `..data`. So all files are read from one target.
fn read_texts(dir: &Path) -> Result<ConfigTexts, InvalidConfig> {
    let data = dir.join("..data");
    loop {
        let target = std::fs::read_link(&data).ok();
        let root = target
            .as_ref()
            .map_or_else(|| dir.to_owned(), |target| dir.join(target));
        let texts = read_from(&root);
        if std::fs::read_link(&data).ok() == target {
            let shown = |name: &str| dir.join(name).display().to_string();
            return texts.map_err(|(name, error)| {
                let (kind, message) = match error.kind() {
                    io::ErrorKind::NotFound => {
                        (ProblemKind::MissingFile, "the file is not there".to_owned())
                    }
                    _ => (ProblemKind::UnreadableFile, error.to_string()),
                };
                problem(kind, message, shown(&name)).into()
            });
        }
    }
}

fn read_from(root: &Path) -> Result<ConfigTexts, (String, io::Error)> {
    let read = |name: &str| {
        std::fs::read_to_string(root.join(name)).map_err(|error| (name.to_owned(), error))
    };
    let agent = read(AGENT_FILE)?;
    let leader = match read(LEADER_FILE) {
        Err((_, error)) if error.kind() == io::ErrorKind::NotFound => None,
        leader => Some(leader?),
    };
    let mut roles = BTreeMap::new();
    // A missing folder means that there are no roles.
    for entry in std::fs::read_dir(root.join(ROLES_DIR))
        .into_iter()
        .flatten()
        .flatten()
    {
        let Ok(role) = entry.file_name().into_string() else {
            continue;
        };
        if !role.starts_with('.') && entry.path().is_dir() {
            roles.insert(role.clone(), read(&role_file(&role))?);
        }
    }
    Ok(ConfigTexts {
        agent,
        leader,
        roles,
    })
}

/// Returns the server of a client with its secrets. `field` names the client in problems.
pub(crate) fn master(client: &RedisClient, field: &str) -> Result<Master, Problem> {
    let RedisClient {
        endpoint,
        db,
        username,
        password,
        key_prefix: _,
        tls,
    } = client;
    let address = read_address(endpoint, field)?;
    let sentinel_password = match &address.endpoint {
        Endpoint::Sentinel {
            sentinel_password, ..
        } => sentinel_password.as_ref(),
        Endpoint::Server(_) => None,
    };
    let tls = tls
        .clone()
        .or_else(|| address.has_tls.then(TlsFiles::default));
    let tls = tls.as_ref().map(|files| read_tls(files, field));
    Ok(Master {
        name: address.endpoint.to_string(),
        db: if *db == 0 { address.db } else { *db },
        username: read_text(username.as_ref(), field, "username")?.or(address.username),
        password: read_secret(password.as_ref(), field, "password")?.or(address.password),
        sentinel_password: read_secret(sentinel_password, field, "sentinelPassword")?,
        tls: tls.transpose()?,
        endpoint: address.endpoint,
    })
}

fn read_secret(
    secret: Option<&SecretFile>,
    field: &str,
    part: &str,
) -> Result<Option<SecretString>, Problem> {
    let Some(SecretFile { file }) = secret else {
        return Ok(None);
    };
    let missing = |message: String| {
        problem(
            ProblemKind::MissingSecret,
            format!("{field}.{part}: {message}"),
            file,
        )
    };
    let text = std::fs::read_to_string(file).map_err(|error| missing(error.kind().to_string()))?;
    let text = text.trim();
    if text.is_empty() {
        Err(missing("the file is empty".to_owned()))
    } else {
        Ok(Some(SecretString::from(text)))
    }
}

fn read_tls(files: &TlsFiles, field: &str) -> Result<Tls, Problem> {
    let TlsFiles {
        ca,
        cert,
        key,
        servername,
    } = files;
    let certificates = Certificates {
        ca: read_secret(ca.as_ref(), field, "tls.ca")?,
        cert: read_secret(cert.as_ref(), field, "tls.cert")?,
        key: read_secret(key.as_ref(), field, "tls.key")?,
        servername: servername.clone(),
    };
    Tls::new(&certificates).map_err(|invalid| {
        let file = match invalid.field {
            "ca" => ca,
            "cert" => cert,
            "key" => key,
            _ => &None,
        };
        let path = file.as_ref().map_or(field, |secret| &secret.file);
        let message = format!("{field}.tls.{}: {}", invalid.field, invalid.message);
        problem(ProblemKind::InvalidFile, message, path)
    })
}

/// Returns the client without its secrets.
fn without_secrets(client: &RedisClient) -> RedisClient {
    let mut client = client.clone();
    client.password = None;
    client.username = None;
    match &mut client.endpoint {
        ClientEndpoint::Known(Endpoint::Sentinel {
            sentinel_password, ..
        }) => *sentinel_password = None,
        ClientEndpoint::Known(Endpoint::Server(_)) => {}
        // No server can have this name.
        ClientEndpoint::Secret { .. } => {
            let host = "address-is-in-a-missing-secret.invalid".to_owned();
            client.endpoint = HostPort { host, port: 6379 }.into();
        }
    }
    // The connection still needs TLS, or anybody could answer it.
    client.tls = client.tls.map(|tls| TlsFiles {
        servername: tls.servername,
        ..TlsFiles::default()
    });
    client
}

/// Returns the one server of a role that targets or the guard use. A key prefix is allowed only if `prefixed` is true.
fn role_server(
    role: &str,
    clients: Option<&Vec<RedisClient>>,
    prefixed: bool,
) -> Result<Master, Problem> {
    let name = role_file(role);
    match clients.map(Vec::as_slice) {
        None => Err(problem(
            ProblemKind::MissingFile,
            format!("a schedule or the guard needs the Redis of role {role}"),
            name,
        )),
        Some([client]) if prefixed || client.key_prefix.as_deref().is_none_or(str::is_empty) => {
            master(client, &name)
        }
        Some([_]) => {
            let message =
                "keyPrefix: CabloyJS names the keys of this role itself, so there can be none";
            Err(problem(ProblemKind::InvalidFile, message.to_owned(), name))
        }
        Some(_) => Err(problem(
            ProblemKind::InvalidFile,
            "a schedule goes through it, so it must be one server".to_owned(),
            name,
        )),
    }
}

/// Servers of one set of masters, and the field that lists them.
struct ListedMasters {
    epoch: Epoch,
    clients: Vec<RedisClient>,
    file: String,
    field: String,
}

impl ListedMasters {
    /// Returns the masters with their passwords. If several sets are listed, a pod may lack the passwords of one. It
    /// then takes no part in that set, but still applies the rest of the file.
    fn masters(&self, may_lack_passwords: bool) -> (Masters, Vec<Problem>) {
        let (mut masters, mut problems) = (Masters::new(), Vec::new());
        for (index, client) in self.clients.iter().enumerate() {
            match master(client, &format!("{}[{index}]", self.field)) {
                Ok(found) => masters.push(found),
                Err(_) if may_lack_passwords => {
                    masters.extend(master(&without_secrets(client), &self.field));
                }
                Err(problem) => problems.push(problem),
            }
        }
        (masters, problems)
    }
}

/// Returns the sets of masters in `agent.json`. If it lists none, returns the servers of role `redlock`.
fn master_sets(file: &AgentFile, of_role: Vec<RedisClient>, role_name: &str) -> Vec<ListedMasters> {
    if file.election.sets.is_empty() {
        let (file, field) = (role_name.to_owned(), role_name.to_owned());
        return vec![ListedMasters {
            epoch: 0,
            clients: of_role,
            file,
            field,
        }];
    }
    let listed = |(index, set): (usize, &cabloy_crds::agent_config::MasterSet)| ListedMasters {
        epoch: set.epoch,
        clients: set.masters.clone(),
        file: AGENT_FILE.to_owned(),
        field: format!("election.sets[{index}].masters"),
    };
    file.election.sets.iter().enumerate().map(listed).collect()
}

fn check_masters(file: &AgentFile, sets: &[ListedMasters]) -> Vec<Problem> {
    let tasks = file
        .startups
        .iter()
        .any(|task| task.run == StartupRun::OncePerRevision);
    let needed = !file.schedules.is_empty() || tasks || file.guard.is_some();
    let mut problems = Vec::new();
    for set in sets {
        let mut places = BTreeSet::new();
        if needed && set.clients.is_empty() {
            let message = "schedules, startup tasks with run: OncePerRevision and the guard need a leader, and no Redis is named to elect it";
            problems.push(problem(
                ProblemKind::MissingFile,
                message.to_owned(),
                &set.file,
            ));
        } else if !set
            .clients
            .iter()
            .all(|it| places.insert((it.endpoint.to_string(), it.db)))
        {
            let message = "two of the servers are the same";
            problems.push(problem(
                ProblemKind::InvalidFile,
                message.to_owned(),
                &set.file,
            ));
        }
    }
    if !sets.is_sorted_by(|one, other| one.epoch < other.epoch) {
        let message = "election.sets: each set needs a higher epoch than the one before";
        problems.push(problem(
            ProblemKind::InvalidFile,
            message.to_owned(),
            AGENT_FILE,
        ));
    }
    problems
}

#[cfg(test)]
mod tests;
