//! Reads the address of a Redis server from a Secret, and keeps a connection string out of logs.
//!
//! Helm charts and cloud operators write a host name, a URL or a connection string such as `host:6380,password=…`.
//! Status, metrics and logs show the host. So a URL is taken apart, and any other text that is no host name is rejected
//! by a message that does not quote it.

use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::{ClientEndpoint, Endpoint, HostPort, OrFile, SecretFile};
use cabloy_model::reports::agent_problem::Problem;
use redis::{ConnectionAddr, IntoConnectionInfo as _};
use secrecy::{ExposeSecret as _, SecretString};

use super::problem;
use super::secret_file::read_secret;

const DEFAULT_PORT: u16 = 6379;

/// Address of a server. If it comes from a URL, the URL can have more parts of the connection.
pub(super) struct Address {
    pub endpoint: Endpoint,
    pub username: Option<String>,
    pub password: Option<SecretString>,
    db: u32,
    /// Database in the query of the URL. ioredis would use it, but no release has, so the app's data is not there.
    pub ignored_db: Option<u32>,
    pub has_tls: bool,
}

impl Address {
    /// Returns the database to use. `written` is that of the resource.
    pub fn effective_db(&self, written: u32) -> u32 {
        if written == 0 { self.db } else { written }
    }
}

impl From<Endpoint> for Address {
    fn from(endpoint: Endpoint) -> Self {
        Self {
            endpoint,
            username: None,
            password: None,
            db: 0,
            ignored_db: None,
            has_tls: false,
        }
    }
}

/// Returns the address of a client. `field` names the client in problems.
pub(super) fn read_address(endpoint: &ClientEndpoint, field: &str) -> Result<Address, Problem> {
    let (file, port) = match endpoint {
        ClientEndpoint::Known(endpoint) => return Ok(endpoint.clone().into()),
        ClientEndpoint::Secret { host, port } => (host, port),
    };
    let text = read_secret(Some(file), field, "host")?.unwrap_or_default();
    let host = text.expose_secret();
    let mut address = if let Some((scheme, rest)) = host.split_once("://") {
        // The message has no text of the URL, which contains a password.
        parse_url(scheme, rest).ok_or_else(|| {
            let message = "must be redis://user:password@host:port, or rediss:// for TLS; \
                           write % as %25, and a database as /3";
            invalid(file, field, "host", message)
        })?
    } else {
        let host = host.to_owned();
        let port = DEFAULT_PORT;
        Endpoint::Server(HostPort { host, port }).into()
    };
    // Status, metrics and logs show the host. Any other text may be a connection string with a password.
    if matches!(&address.endpoint, Endpoint::Server(server) if !is_host(&server.host)) {
        let message = "is no host name: write only the name or the IP address, or \
                       redis://user:password@host:port";
        return Err(invalid(file, field, "host", message));
    }
    if let Some(port) = port
        && let Endpoint::Server(server) = &mut address.endpoint
    {
        server.port = read_port(port, field)?;
    }
    Ok(address)
}

/// Returns whether a text is a host name or an IP address. An IPv6 address may have a zone, as in `fe80::1%eth0`.
fn is_host(text: &str) -> bool {
    let is_name = |name: &str| {
        name.chars()
            .all(|char| char.is_alphanumeric() || "-._".contains(char))
    };
    let (address, zone) = text.split_once('%').unwrap_or((text, ""));
    is_name(text) || (address.parse::<std::net::Ipv6Addr>().is_ok() && is_name(zone))
}

fn read_port(port: &OrFile<u16>, field: &str) -> Result<u16, Problem> {
    match port {
        OrFile::Value(port) => Ok(*port),
        OrFile::File(file) => {
            let text = read_secret(Some(file), field, "port")?.unwrap_or_default();
            let port = text.expose_secret().parse().ok().filter(|port| *port > 0);
            port.ok_or_else(|| invalid(file, field, "port", "must be between 1 and 65535"))
        }
    }
}

/// Returns a value of the resource or of a Secret.
pub(super) fn read_text(
    text: Option<&OrFile<String>>,
    field: &str,
    part: &str,
) -> Result<Option<String>, Problem> {
    match text {
        Some(OrFile::Value(text)) => Ok(Some(text.clone())),
        Some(OrFile::File(file)) => {
            let text = read_secret(Some(file), field, part)?;
            Ok(text.map(|text| text.expose_secret().to_owned()))
        }
        None => Ok(None),
    }
}

fn parse_url(scheme: &str, rest: &str) -> Option<Address> {
    let has_tls = match scheme {
        "redis" | "valkey" => false,
        "rediss" | "valkeys" => true,
        _ => return None,
    };
    // The parser's error is dropped, because the URL contains a password. The caller reports a fixed text.
    let parsed = format!("redis://{rest}").into_connection_info().ok()?;
    let ConnectionAddr::Tcp(host, port) = parsed.addr().clone() else {
        return None;
    };
    let login = parsed.redis_settings();
    let mut databases = rest
        .split(['?', '&'])
        .skip(1)
        .filter_map(|parameter| parameter.strip_prefix("db="));
    Some(Address {
        endpoint: Endpoint::Server(HostPort { host, port }),
        username: login.username().map(str::to_owned),
        password: login.password().map(SecretString::from),
        db: u32::try_from(login.db()).ok()?,
        ignored_db: databases.find_map(|db| db.parse().ok()),
        has_tls,
    })
}

fn invalid(file: &SecretFile, field: &str, part: &str, message: &str) -> Problem {
    let message = format!("{field}.{part}: {message}");
    problem(ProblemKind::InvalidFile, message, &file.file)
}
