//! Checks Redis connections, and resolves each to the client that agents and apps use.

use std::net::Ipv6Addr;

use cabloy_crds::resource::{
    SecretKeyRef,
    redis::{Connection, Node, Redis, Role, Sentinel, Tls},
};
use cabloy_model::{
    names::SECRETS_DIR,
    redis_client::{ClientEndpoint, Endpoint, HostPort, OrFile, RedisClient, SecretFile, TlsFiles},
};

use super::ValidationError;

const DEFAULT_PORT: u16 = 6379;
const DEFAULT_SENTINEL_PORT: u16 = 26379;

/// Key of a Secret, with its path under [`SECRETS_DIR`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Secret {
    /// Folder: the name of the connection, or `role.<role>`. For an address, the name of the Secret.
    pub folder: String,
    /// File in the folder.
    pub file: String,
    /// Key of the Secret.
    pub key: SecretKeyRef,
}

impl Secret {
    /// Returns the path of the file in a pod.
    #[must_use]
    pub fn path(&self) -> String {
        format!("{SECRETS_DIR}/{}/{}", self.folder, self.file)
    }
}

/// Secrets that a client refers to.
#[derive(Default)]
struct Secrets(Vec<Secret>);

impl Secrets {
    /// Adds a file for a key of a Secret, and returns its path.
    fn file(&mut self, folder: &str, file: &str, key: &SecretKeyRef) -> SecretFile {
        let secret = Secret {
            folder: folder.to_owned(),
            file: file.to_owned(),
            key: key.clone(),
        };
        let file = secret.path();
        self.0.push(secret);
        SecretFile { file }
    }

    /// Adds the files of certificates. Those that `tls` does not name can be in the Secret of `connection`.
    fn tls(&mut self, folder: &str, tls: &Tls, connection: Option<&Connection>) -> TlsFiles {
        let Tls {
            ca_secret_ref,
            cert_secret_ref,
            server_name,
        } = tls;
        let pair = |key: &str| {
            let name = cert_secret_ref.as_ref()?.name.clone();
            let key = key.to_owned();
            Some(SecretKeyRef { name, key })
        };
        let ca = ca_secret_ref
            .clone()
            .or_else(|| connection?.secret_key(|keys| &keys.ca));
        let cert = pair("tls.crt").or_else(|| connection?.secret_key(|keys| &keys.cert));
        let key = pair("tls.key").or_else(|| connection?.secret_key(|keys| &keys.key));
        TlsFiles {
            ca: ca.map(|ca| self.file(folder, "ca.crt", &ca)),
            cert: cert.map(|cert| self.file(folder, "tls.crt", &cert)),
            key: key.map(|key| self.file(folder, "tls.key", &key)),
            servername: server_name.clone(),
        }
    }

    /// Adds the files of an address. Their paths identify the server, because the operator cannot read the Secret.
    fn address(&mut self, connection: &Connection, port: Option<i32>) -> Option<ClientEndpoint> {
        let mut file = |key: &SecretKeyRef| self.file(&key.name, &key.key, key);
        let url = connection.secret_key(|keys| &keys.url);
        let host = url.or_else(|| connection.secret_key(|keys| &keys.host))?;
        let host = file(&host);
        let port = match port {
            Some(port) => Some(OrFile::Value(port_or(Some(port), DEFAULT_PORT))),
            None => connection
                .secret_key(|keys| &keys.port)
                .map(|key| OrFile::File(file(&key))),
        };
        Some(ClientEndpoint::Secret { host, port })
    }

    fn sentinel(&mut self, folder: &str, sentinel: &Sentinel) -> Endpoint {
        let Sentinel {
            master_name,
            nodes,
            password_secret_ref,
        } = sentinel;
        let address = |Node { host, port }: &Node| HostPort {
            host: host.clone(),
            port: port_or(*port, DEFAULT_SENTINEL_PORT),
        };
        let password = password_secret_ref.as_ref();
        Endpoint::Sentinel {
            sentinels: nodes.iter().map(address).collect(),
            name: master_name.clone(),
            sentinel_password: password.map(|key| self.file(folder, "sentinel-password", key)),
        }
    }
}

/// Returns the client of a connection with the changes of a role, and the Secrets that it refers to.
///
/// Returns `None` if the connection has no address, which the schema rules out.
pub(super) fn redis_client(
    connection_name: &str,
    connection: &Connection,
    role_name: &str,
    role: &Role,
) -> Option<(RedisClient, Vec<Secret>)> {
    let mut secrets = Secrets::default();
    let port = role.port.or(connection.port);
    let endpoint = match (&connection.host, &connection.sentinel) {
        (Some(host), _) => ClientEndpoint::from(HostPort {
            host: host.clone(),
            port: port_or(port, DEFAULT_PORT),
        }),
        (None, Some(sentinel)) => {
            ClientEndpoint::Known(secrets.sentinel(connection_name, sentinel))
        }
        (None, None) => secrets.address(connection, port)?,
    };
    let role_folder = format!("role.{role_name}");
    let password = match (&role.password_secret_ref, password_key(connection)) {
        (Some(key), _) => Some(secrets.file(&role_folder, "password", key)),
        (None, Some(key)) => Some(secrets.file(connection_name, "password", &key)),
        (None, None) => None,
    };
    let tls = match (&role.tls, &connection.tls) {
        (Some(tls), _) => Some(secrets.tls(&role_folder, tls, None)),
        (None, Some(tls)) => Some(secrets.tls(connection_name, tls, Some(connection))),
        (None, None) => None,
    };
    let db = role.db.or(connection.db);
    let username = role
        .username
        .clone()
        .or(connection.username.clone())
        .map(OrFile::Value)
        .or_else(|| {
            let key = connection.secret_key(|keys| &keys.username)?;
            Some(OrFile::File(secrets.file(
                connection_name,
                "username",
                &key,
            )))
        });
    let client = RedisClient {
        endpoint,
        db: db.and_then(|db| u32::try_from(db).ok()).unwrap_or_default(),
        username,
        password,
        key_prefix: role.key_prefix.clone(),
        tls,
    };
    Some((client, secrets.0))
}

fn password_key(connection: &Connection) -> Option<SecretKeyRef> {
    let reference = connection.password_secret_ref.clone();
    reference.or_else(|| connection.secret_key(|keys| &keys.password))
}

fn port_or(port: Option<i32>, default: u16) -> u16 {
    port.and_then(|port| u16::try_from(port).ok())
        .unwrap_or(default)
}

/// Checks hosts with a colon. The schema cannot tell an IPv6 address from `db:6379`.
pub(super) fn check_hosts(redis: &Redis, errors: &mut Vec<ValidationError>) {
    let mut check = |field: String, host: Option<&String>| {
        if host.is_some_and(|host| host.contains(':') && host.parse::<Ipv6Addr>().is_err()) {
            let message = "must be only a host name or an IP address: write the port in port";
            errors.push(ValidationError::invalid(format!("redis.{field}"), message));
        }
    };
    check("host".to_owned(), redis.host.as_ref());
    for (name, connection) in &redis.connections {
        check(format!("connections.{name}.host"), connection.host.as_ref());
        for (index, node) in connection
            .sentinel
            .iter()
            .flat_map(|sentinel| &sentinel.nodes)
            .enumerate()
        {
            check(
                format!("connections.{name}.sentinel.nodes[{index}].host"),
                Some(&node.host),
            );
        }
    }
    for (name, role) in &redis.roles {
        check(format!("roles.{name}.host"), role.host.as_ref());
    }
}
