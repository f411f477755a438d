//! Turns the settings of a Redis client into a server to connect to.
//!
//! The configuration has only the paths of passwords and certificates. This module reads them. If a URL in a Secret has
//! a login or a database too, the values of the resource win.

use super::connection_string::{read_address, read_text};
use super::problem;
use super::secret_file::{is_padded, read_secret};
use crate::redis::Server;
use crate::redis::tls::{Certificates, Tls};
use cabloy_model::names::role_file;
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::{ClientEndpoint, Endpoint, HostPort, RedisClient, TlsFiles};
use cabloy_model::reports::agent_problem::Problem;

/// Returns the server of a client with its secrets. `field` names the client in problems.
pub(crate) fn read_server(client: &RedisClient, field: &str) -> Result<Server, Problem> {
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
    let tls = match tls {
        Some(files) => Some(read_tls(files, field)),
        None if address.has_tls => Some(read_tls(&TlsFiles::default(), field)),
        None => None,
    };
    Ok(Server {
        name: address.endpoint.to_string(),
        db: address.effective_db(*db),
        username: read_text(username.as_ref(), field, "username")?.or(address.username),
        password: read_secret(password.as_ref(), field, "password")?.or(address.password),
        is_password_trimmed: password.as_ref().is_some_and(is_padded),
        sentinel_password: read_secret(sentinel_password, field, "sentinelPassword")?,
        tls: tls.transpose()?,
        endpoint: address.endpoint,
    })
}

/// Returns a hint if the URL of a client names a database that is not used.
pub(crate) fn ignored_database(client: &RedisClient) -> Option<Problem> {
    let address = read_address(&client.endpoint, "").ok()?;
    let used = address.effective_db(client.db);
    let ignored = address.ignored_db.filter(|db| *db != used)?;
    let message = format!(
        "?db={ignored} in the Secret's URL has no effect, and database {used} is used: remove \
         it, or write db: {ignored} in the resource"
    );
    Some(problem(
        ProblemKind::DatabaseIgnored,
        message,
        address.endpoint.to_string(),
    ))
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

pub(crate) fn without_secrets(client: &RedisClient) -> RedisClient {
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

/// Returns the one client of a role that targets or the guard use.
pub(super) fn role_client<'a>(
    role: &str,
    clients: Option<&'a Vec<RedisClient>>,
) -> Result<&'a RedisClient, Problem> {
    let name = role_file(role);
    match clients.map(Vec::as_slice) {
        None => Err(problem(
            ProblemKind::MissingFile,
            format!("a schedule or the guard needs the Redis of role {role}"),
            name,
        )),
        Some([client]) if client.key_prefix.as_deref().is_none_or(str::is_empty) => Ok(client),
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
