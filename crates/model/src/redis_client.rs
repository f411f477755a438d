//! Redis server of a role, as agents and apps connect to it.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// `client.json`: Redis configuration of a role, with the fields that `ioredis` accepts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
#[expect(
    clippy::large_enum_variant,
    reason = "an app has few roles, and most of them have a single server"
)]
pub enum RoleFile {
    /// Independent masters of role `redlock`.
    Masters(Vec<RedisClient>),
    /// Redis server of any other role.
    Client(RedisClient),
}

impl RoleFile {
    /// Returns the Redis servers of the role.
    #[must_use]
    pub fn clients(&self) -> &[RedisClient] {
        match self {
            Self::Masters(masters) => masters,
            Self::Client(client) => std::slice::from_ref(client),
        }
    }
}

/// Redis server as `ioredis` accepts it, with paths instead of secrets.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RedisClient {
    /// Address of the server.
    #[serde(flatten)]
    pub endpoint: ClientEndpoint,
    /// Number of the database.
    pub db: u32,
    /// ACL user. Default: the server's default user.
    pub username: Option<OrFile<String>>,
    /// File with the password.
    pub password: Option<SecretFile>,
    /// Prefix of all keys. Default: the app's own prefix.
    pub key_prefix: Option<String>,
    /// TLS settings, also for the sentinels. Default: no TLS.
    pub tls: Option<TlsFiles>,
}

impl RedisClient {
    /// Returns the identity of a server: its address and database.
    #[must_use]
    pub fn server(&self) -> String {
        format!("{}/{}", self.endpoint, self.db)
    }

    /// Returns the client with other paths for its files. `paths` maps each current path to its new one.
    #[must_use]
    pub fn with_paths(&self, paths: &BTreeMap<String, String>) -> Self {
        let mut client = self.clone();
        for SecretFile { file } in client.files_mut() {
            if let Some(path) = paths.get(file) {
                file.clone_from(path);
            }
        }
        client
    }

    /// Returns the paths of its files of Secrets.
    #[must_use]
    pub fn files(&self) -> Vec<String> {
        let mut client = self.clone();
        let files = client.files_mut();
        files.map(|secret| secret.file.clone()).collect()
    }

    /// Returns the references to files of Secrets.
    pub fn files_mut(&mut self) -> impl Iterator<Item = &mut SecretFile> {
        let Self {
            endpoint,
            db: _,
            username,
            password,
            key_prefix: _,
            tls,
        } = self;
        let address = match endpoint {
            ClientEndpoint::Known(Endpoint::Sentinel {
                sentinels: _,
                name: _,
                sentinel_password,
            }) => [sentinel_password.as_mut(), None],
            ClientEndpoint::Known(Endpoint::Server(_)) => [None, None],
            ClientEndpoint::Secret { host, port } => {
                [Some(host), port.as_mut().and_then(OrFile::file_mut)]
            }
        };
        let username = username.as_mut().and_then(OrFile::file_mut);
        let tls = tls.iter_mut().flat_map(|tls| {
            let TlsFiles {
                ca,
                cert,
                key,
                servername: _,
            } = tls;
            [ca, cert, key].into_iter().flatten()
        });
        address
            .into_iter()
            .flatten()
            .chain(username)
            .chain(password)
            .chain(tls)
    }
}

/// Address of a Redis server, or the Secret that has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ClientEndpoint {
    /// Address in the resource.
    Known(Endpoint),
    /// Address in a Secret, which only pods can read.
    Secret {
        /// File with the host, or with a URL. Its path ends with the names of the Secret and its key.
        host: SecretFile,
        /// TCP port. Default: the port of the URL, or 6379.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        port: Option<OrFile<u16>>,
    },
}

impl ClientEndpoint {
    /// Returns whether only pods can read the address.
    #[must_use]
    pub fn is_in_secret(&self) -> bool {
        matches!(self, Self::Secret { .. })
    }
}

impl From<HostPort> for ClientEndpoint {
    fn from(server: HostPort) -> Self {
        Self::Known(Endpoint::Server(server))
    }
}

/// Two references to the same key of a Secret are the same server, and any others are not.
impl fmt::Display for ClientEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Known(endpoint) => endpoint.fmt(f),
            Self::Secret { host, .. } => {
                let mut names = host.file.rsplit('/');
                let key = names.next();
                let secret = names.next();
                let [secret, key] = [secret, key].map(Option::unwrap_or_default);
                write!(f, "secret/{secret}/{key}")
            }
        }
    }
}

/// Address of a Redis server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Endpoint {
    /// Master that sentinels name.
    #[serde(rename_all = "camelCase")]
    Sentinel {
        /// Addresses of the sentinels.
        sentinels: Vec<HostPort>,
        /// Name of the master in their configuration.
        name: String,
        /// File with the password of the sentinels.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sentinel_password: Option<SecretFile>,
    },
    /// Server with an address of its own.
    Server(HostPort),
}

/// Host and port of a server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostPort {
    /// Host name or IP address.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') {
            write!(f, "[{host}]:{port}")
        } else {
            write!(f, "{host}:{port}")
        }
    }
}

impl FromStr for HostPort {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let server = text
            .rsplit_once(':')
            .filter(|(host, _)| !host.is_empty())
            .and_then(|(host, port)| {
                Some(Self {
                    host: host.trim_matches(['[', ']']).to_owned(),
                    port: port.parse().ok()?,
                })
            });
        server.ok_or_else(|| format!("{text:?} is no server: write HOST:PORT"))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(server) => server.fmt(f),
            Self::Sentinel {
                sentinels, name, ..
            } => {
                let sentinels: Vec<_> = sentinels.iter().map(HostPort::to_string).collect();
                write!(f, "{name}@{}", sentinels.join(","))
            }
        }
    }
}

/// TLS settings as `ioredis` accepts them, with paths instead of certificates.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TlsFiles {
    /// File with the certificate authorities of the server, in PEM. Default: the public authorities.
    pub ca: Option<SecretFile>,
    /// File with the client's certificate, in PEM.
    pub cert: Option<SecretFile>,
    /// File with the key of that certificate.
    pub key: Option<SecretFile>,
    /// Name in the certificate of the server. Default: the host.
    pub servername: Option<String>,
}

/// Value, or a reference to a file that has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum OrFile<T> {
    /// The value.
    Value(T),
    /// File with the value.
    File(SecretFile),
}

impl<T> OrFile<T> {
    fn file_mut(&mut self) -> Option<&mut SecretFile> {
        match self {
            Self::Value(_) => None,
            Self::File(file) => Some(file),
        }
    }
}

/// Reference to a file. Readers replace it by the text of the file, without surrounding white space.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretFile {
    /// Absolute path of the file.
    #[serde(rename = "$file")]
    pub file: String,
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::files::agent_config::to_text;

    #[test]
    fn an_address_reads_as_it_is_printed() {
        for text in ["redis:6379", "10.0.0.1:6380", "[::1]:6379"] {
            assert_eq!(text.parse::<HostPort>().unwrap().to_string(), text);
        }
        for text in ["redis", ":6379", "redis:many"] {
            assert!(text.parse::<HostPort>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_client_reads_as_documented() {
        let client = RedisClient {
            endpoint: ClientEndpoint::from(HostPort {
                host: "redis-main".into(),
                port: 6379,
            }),
            db: 0,
            username: Some(OrFile::Value("shop".into())),
            password: Some(SecretFile {
                file: "/etc/cabloy/secrets/default/password".into(),
            }),
            key_prefix: None,
            tls: None,
        };
        let expected = r#"{
  "host": "redis-main",
  "port": 6379,
  "db": 0,
  "username": "shop",
  "password": {
    "$file": "/etc/cabloy/secrets/default/password"
  }
}
"#;
        assert_eq!(to_text(&client).unwrap(), expected);
        assert_eq!(
            serde_json::from_str::<RoleFile>(expected).unwrap(),
            RoleFile::Client(client.clone())
        );
        let masters = to_text(std::slice::from_ref(&client)).unwrap();
        assert_eq!(
            serde_json::from_str::<RoleFile>(&masters).unwrap(),
            RoleFile::Masters(vec![client])
        );
    }

    #[test]
    fn the_address_can_be_in_a_secret() {
        let text = r#"{"host":{"$file":"/s/shop-redis/host"},"port":{"$file":"/s/shop-redis/port"},"db":1}"#;
        let client: RedisClient = serde_json::from_str(text).unwrap();
        assert_eq!(client.server(), "secret/shop-redis/host/1");
        assert_eq!(client.files(), ["/s/shop-redis/host", "/s/shop-redis/port"]);
        assert_eq!(serde_json::to_string(&client).unwrap(), text);
    }

    #[test]
    fn each_file_of_a_client_with_sentinels_can_get_another_path() {
        let file = |path| serde_json::json!({"$file": path});
        let json = serde_json::json!({
            "sentinels": [{"host": "a", "port": 1}, {"host": "b", "port": 2}], "name": "main",
            "db": 3, "sentinelPassword": file("/sentinel"), "username": file("/user"),
            "password": file("/old"),
            "tls": {"ca": file("/ca"), "cert": file("/cert"), "key": file("/key")},
        });
        let role: RoleFile = serde_json::from_value(json).unwrap();
        let paths = BTreeMap::from([("/old".to_owned(), "/new".to_owned())]);
        let client = role.clients()[0].with_paths(&paths);
        assert_eq!(client.server(), "main@a:1,b:2/3");
        assert_eq!(
            client.files(),
            ["/sentinel", "/user", "/new", "/ca", "/cert", "/key"]
        );
    }

    #[test]
    fn masters_with_an_address_and_a_user_in_the_resource_have_no_files() {
        let master =
            |host| serde_json::json!({"host": host, "port": 1, "db": 0, "username": "shop"});
        let role = RoleFile::deserialize(serde_json::json!([master("a"), master("b")])).unwrap();
        let servers: Vec<_> = role.clients().iter().map(RedisClient::server).collect();
        assert_eq!(servers, ["a:1/0", "b:1/0"]);
        assert_matches!(role.clients()[0].files()[..], []);
    }
}
