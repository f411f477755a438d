//! Redis servers of the app, and which role uses which server.

mod secret_rules;

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schema::{host_schema, secret_key_schema, secret_name_schema, username_schema};
use super::{SecretKeyRef, SecretRef};
use cabloy_model::names::DEFAULT_CONNECTION;

/// Redis servers of the app, and which role uses which server.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "has(self.host) || has(self.secretRef) ? \
         !has(self.connections) || !('default' in self.connections) : has(self.connections)"
    )
    .message(
        "write host or connections: host and secretRef are the short form of connections.default"
    ),
    validation = Rule::new(
        "!(has(self.port) || has(self.db) || has(self.username) || has(self.passwordSecretRef) || \
         has(self.tls)) || has(self.host) || has(self.secretRef)"
    )
    .message(
        "port, db, username, passwordSecretRef and tls go with host: write them at their connection"
    ),
    validation = Rule::new(
        "!has(self.secretRef) || !has(self.secretRef.keys) || \
         has(self.host) != (has(self.secretRef.keys.host) || has(self.secretRef.keys.url))"
    )
    .message("write one of host, secretRef.keys.host and secretRef.keys.url"),
    validation = secret_rules::username_has_password(),
    validation = secret_rules::password_stands_once(),
    validation = secret_rules::certificates_have_tls(),
    validation = secret_rules::certificates_stand_once(),
    validation = secret_rules::port_and_username_stand_once(),
    validation = Rule::new(
        "!has(self.roles) || self.roles.all(r, !has(self.roles[r].connection) || \
         (has(self.connections) && self.roles[r].connection in self.connections) || \
         ((has(self.host) || has(self.secretRef)) && self.roles[r].connection == 'default'))"
    )
    .message(
        "roles.<role>.connection must be a name of connections: correct it, or add the connection"
    ),
    validation = Rule::new(
        "!has(self.roles) || self.roles.all(r, !has(self.roles[r].connections) || \
         self.roles[r].connections.all(c, (has(self.connections) && c in self.connections) || \
         ((has(self.host) || has(self.secretRef)) && c == 'default')))"
    )
    .message(
        "roles.redlock.connections must be names of connections: correct them, or add the \
         connections"
    ),
    validation = Rule::new(
        "!has(self.roles) || self.roles.all(r, r == 'redlock' || !has(self.roles[r].connections))"
    )
    .message(
        "only roles.redlock takes connections, the list of its independent masters: write \
         connection for any other role"
    ),
    validation = Rule::new(
        "!has(self.roles) || has(self.host) || has(self.secretRef) || \
         (has(self.connections) && 'default' in self.connections) || \
         self.roles.all(r, has(self.roles[r].connection) || has(self.roles[r].connections) || \
         has(self.roles[r].host))"
    )
    .message(
        "a role without connection, connections or host uses connections.default, and there is \
         none: add it, or write roles.<role>.connection"
    ),
    validation = Rule::new(
        "!has(self.roles) || self.roles.all(r, !has(self.roles[r].keyPrefix) || \
         !(r in ['queue', 'redlock', 'broadcast', 'limiter']))"
    )
    .message(
        "keyPrefix cannot be used on the roles queue, redlock, broadcast and limiter, whose keys \
         CabloyJS names itself: remove it"
    ),
    validation = Rule::new(
        "!has(self.roles) || self.roles.all(r, !has(self.roles[r].move) || \
         (self.roles[r].move == 'None' ? r != 'redlock' : \
         !(r in ['queue', 'redlock', 'broadcast', 'limiter'])))"
    )
    .message(
        "move: Copy is not for the roles queue, redlock, broadcast and limiter: remove it; the \
         first two move their data by themselves"
    )
)]
pub struct Redis {
    /// Host name or IP address of the default server. Short form of `connections: {default: {host: ...}}`.
    /// Write either this or `connections.default`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), schema_with = "host_schema")]
    pub host: Option<String>,
    /// TCP port of `host`. Default 6379.
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Number of the database of `host`. Default 0.
    #[schemars(range(min = 0, max = 1023))]
    pub db: Option<i32>,
    /// ACL user for `host`. Default: the default user of the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "username_schema")]
    pub username: Option<String>,
    /// Secret with the password of `host`. Default: no password.
    pub password_secret_ref: Option<SecretKeyRef>,
    /// Secret with several parts of the default server. Short form of `connections: {default: {secretRef: ...}}`.
    /// Default: none.
    pub secret_ref: Option<ConnectionSecret>,
    /// TLS settings of `host`. Default: no TLS.
    pub tls: Option<Tls>,
    /// Redis servers by name. Roles that name no server use the connection `default`. Write either this or `host`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("minProperties" = 1, "maxProperties" = 32))]
    #[x_kube(
        validation = Rule::new(
            "self.all(c, c.size() <= 40 && c.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'))"
        )
        .message("names of connections must be at most 40 lower-case letters, digits and '-'")
    )]
    pub connections: BTreeMap<String, Connection>,
    #[doc = "Servers for single roles, such as queue or redlock. Default: the connection \
             `default`. Without that connection, a\nrole keeps the configuration in the app's \
             image."]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 24))]
    #[x_kube(
        validation = Rule::new(
            "self.all(r, r.size() <= 30 && r.matches('^[a-zA-Z]([-a-zA-Z0-9]*[a-zA-Z0-9])?$'))"
        )
        .message(
            "names of roles must be at most 30 letters, digits and '-', beginning with a letter, \
             such as queue"
        ),
        validation = Rule::new("self.all(a, self.exists_one(b, a.lowerAscii() == b.lowerAscii()))")
            .message(
                "names of roles must differ in more than upper and lower case, because they become \
                 names of ConfigMaps"
            )
    )]
    pub roles: BTreeMap<String, Role>,
}

impl Redis {
    /// Returns whether `host` or `secretRef` stands for the connection `default`.
    #[must_use]
    pub fn has_short_form(&self) -> bool {
        self.host.is_some() || self.secret_ref.is_some()
    }

    /// Writes the short form out: its fields become the connection `default`.
    #[must_use]
    pub fn expand(mut self) -> Self {
        if self.has_short_form() {
            let connection = Connection {
                host: self.host.take(),
                port: self.port.take(),
                db: self.db.take(),
                username: self.username.take(),
                password_secret_ref: self.password_secret_ref.take(),
                tls: self.tls.take(),
                secret_ref: self.secret_ref.take(),
                sentinel: None,
            };
            self.connections
                .insert(DEFAULT_CONNECTION.to_owned(), connection);
        }
        self
    }

    /// Returns the connection of roles that name none.
    #[must_use]
    pub fn default_connection(&self) -> Option<&Connection> {
        self.connections.get(DEFAULT_CONNECTION)
    }
}

#[doc = "A Redis server. Write `host`, `sentinel`, or a `secretRef` with the host. Redis Cluster \
         does not work: CabloyJS and BullMQ use several keys in\none command, and a cluster \
         spreads these over its nodes. Use a server without cluster mode."]
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "has(self.host) || has(self.sentinel) ? has(self.host) != has(self.sentinel) && \
         !(has(self.secretRef) && has(self.secretRef.keys) && \
         (has(self.secretRef.keys.host) || has(self.secretRef.keys.url))) : has(self.secretRef) && \
         (!has(self.secretRef.keys) || has(self.secretRef.keys.host) || \
         has(self.secretRef.keys.url))"
    )
    .message(
        "write one of host, sentinel and secretRef.keys.host: a Redis Cluster does not work, \
         because CabloyJS and BullMQ use several keys in one command"
    ),
    validation = Rule::new("!has(self.port) || !has(self.sentinel)")
        .message("port goes with host: write the ports of the sentinels at their nodes"),
    validation = secret_rules::username_has_password(),
    validation = secret_rules::password_stands_once(),
    validation = secret_rules::certificates_have_tls(),
    validation = secret_rules::certificates_stand_once(),
    validation = secret_rules::port_and_username_stand_once()
)]
pub struct Connection {
    /// Host name or IP address of the server. Default: the server that `sentinel` or `secretRef` names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), schema_with = "host_schema")]
    pub host: Option<String>,
    /// TCP port. Default 6379.
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Number of the database. Default 0.
    #[schemars(range(min = 0, max = 1023))]
    pub db: Option<i32>,
    /// ACL user. Default: the default user of the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "username_schema")]
    pub username: Option<String>,
    /// Secret with the password. Default: no password.
    pub password_secret_ref: Option<SecretKeyRef>,
    /// Secret with several parts of the connection, as Helm charts and cloud operators create it. To move to another
    /// server, name another Secret: data does not move if you edit the host in the Secret. Default: none.
    pub secret_ref: Option<ConnectionSecret>,
    /// TLS settings. Default: no TLS.
    pub tls: Option<Tls>,
    /// Sentinels that name the server, instead of `host`. `tls` applies to them too. Default: none.
    pub sentinel: Option<Sentinel>,
}

/// Secret with several parts of a connection.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectionSecret {
    /// Name of the Secret.
    #[schemars(schema_with = "secret_name_schema")]
    pub name: String,
    #[doc = "Key of each part in the Secret. Default: the keys `host`, `port` and `password`, or \
             only `password` beside `host`\nor `sentinel`."]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<SecretKeys>,
}

impl Connection {
    /// Returns the key of a part, if `secretRef` has that part.
    #[must_use]
    pub fn secret_key(
        &self,
        part: impl Fn(&SecretKeys) -> &Option<String>,
    ) -> Option<SecretKeyRef> {
        let secret = self.secret_ref.as_ref()?;
        let has_address = self.host.is_some() || self.sentinel.is_some();
        let default = SecretKeys {
            host: (!has_address).then(|| "host".to_owned()),
            port: (!has_address && self.port.is_none()).then(|| "port".to_owned()),
            password: Some("password".to_owned()),
            ..SecretKeys::default()
        };
        let key = part(secret.keys.as_ref().unwrap_or(&default)).clone()?;
        Some(SecretKeyRef {
            name: secret.name.clone(),
            key,
        })
    }
}

/// Keys of a Secret. A part without a key is not in the Secret.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("has(self.cert) == has(self.key)")
        .message("cert and key go together: a certificate of the app needs its private key"),
    validation = Rule::new("!has(self.port) || has(self.host)")
        .message("port goes with host: write both in keys, or port beside secretRef"),
    validation = Rule::new("!has(self.url) || !has(self.host)")
        .message("url has the host already: remove host")
)]
pub struct SecretKeys {
    /// Key of the host name or IP address. Default: the host is not in the Secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub host: Option<String>,
    /// Key of the TCP port. Default: the connection's `port`, or 6379.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub port: Option<String>,
    #[doc = "Key of a URL, such as `rediss://user:password@host:6379`. Replaces `host`, `port`, \
             `username` and `password`, and\nturns on TLS if it begins with `rediss`. Default: the \
             Secret has no URL."]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub url: Option<String>,
    /// Key of the ACL user. Default: the connection's `username`, or the default user of the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub username: Option<String>,
    /// Key of the server's password. Default: the Secret has no password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub password: Option<String>,
    /// Key of the server's certificate authority, in PEM. Default: the public authorities.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub ca: Option<String>,
    /// Key of the app's certificate, in PEM. Default: no certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub cert: Option<String>,
    /// Key of the private key for that certificate, in PEM. Default: no certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "secret_key_schema")]
    pub key: Option<String>,
}

/// TLS settings of a Redis server and its sentinels. `tls: {}` is enough for a certificate of a public authority.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tls {
    /// Secret with the certificate authority of the server, in PEM. Default: the public authorities.
    pub ca_secret_ref: Option<SecretKeyRef>,
    /// Secret of type `kubernetes.io/tls` with the certificate of the app, for servers that ask for one. Default: no
    /// certificate.
    pub cert_secret_ref: Option<SecretRef>,
    /// Name in the certificate of the server. Default: the host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), schema_with = "host_schema")]
    pub server_name: Option<String>,
}

/// Sentinels that name a Redis server.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sentinel {
    /// Name of the master in the configuration of the sentinels.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(
        validation = Rule::new("self.matches('^[A-Za-z0-9._-]+$')")
            .message(
                "must be the master's name in the sentinels' configuration: letters, digits, '.', \
                 '_' and '-'"
            )
    )]
    pub master_name: String,
    /// Addresses of the sentinels.
    #[schemars(length(min = 1, max = 9))]
    pub nodes: Vec<Node>,
    /// Secret with the password of the sentinels. Default: no password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_secret_ref: Option<SecretKeyRef>,
}

/// Address of a sentinel.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    /// Host name or IP address.
    #[schemars(length(max = 253), schema_with = "host_schema")]
    pub host: String,
    /// TCP port. Default 26379.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
}

/// Server of one role: a connection with changes, or a server of its own.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "!has(self.connections) || !(has(self.connection) || has(self.host) || has(self.port) || \
         has(self.db) || has(self.username) || has(self.passwordSecretRef) || has(self.tls) || \
         has(self.keyPrefix))"
    )
    .message(
        "connections stands alone: write host, port, db and credentials at each connection it names"
    ),
    validation = Rule::new("!has(self.host) || !has(self.connection)")
        .message(
            "write either connection or host: a role with a host inherits nothing from a connection"
        ),
    validation = Rule::new("!has(self.username) || has(self.passwordSecretRef)")
        .message("username needs passwordSecretRef: add it, or remove username")
)]
pub struct Role {
    /// Name of the connection. Default: the connection `default`.
    #[schemars(length(max = 40))]
    pub connection: Option<String>,
    /// Names of connections that vote as separate lock servers. Only for role redlock. An odd number of three or more
    /// survives the loss of a minority. Default: one server, as `connection` or `host` names it.
    #[schemars(length(min = 1, max = 9), inner(length(max = 40)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub connections: Option<Vec<String>>,
    /// Host name or IP address of a server of its own. The role then inherits nothing: write port, db and credentials
    /// here if they differ from the defaults. Default: the server of the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), schema_with = "host_schema")]
    pub host: Option<String>,
    /// TCP port. Default: the port of the connection, or 6379 beside `host`.
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Number of the database. Default: the database of the connection, or 0 beside `host`.
    #[schemars(range(min = 0, max = 1023))]
    pub db: Option<i32>,
    /// ACL user. Default: the user of the connection, or the default user of the server beside `host`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "username_schema")]
    pub username: Option<String>,
    /// Secret with the password. Default: the password of the connection, or none beside `host`.
    pub password_secret_ref: Option<SecretKeyRef>,
    /// TLS settings. Default: those of the connection, or no TLS beside `host`.
    pub tls: Option<Tls>,
    /// Prefix of all keys of the role. Default: the prefix that the app uses without this resource.
    #[schemars(length(max = 100))]
    #[x_kube(
        validation = Rule::new("self.matches('^[ -~]*$')")
            .message("must be printable ASCII, such as io_shop:")
    )]
    pub key_prefix: Option<String>,
    /// What happens to the data of the role when you edit its server.
    #[serde(default, rename = "move", skip_serializing_if = "Option::is_none")]
    pub data_move: Option<DataMove>,
}

/// What happens to the data of a role when its server changes. `Copy`: agents copy the app's keys with their remaining
/// time to live. `None`: the data stays on the old server, also the jobs of role queue. Default: jobs move, caches
/// of the database start empty, and other keys are copied. In a generic app, a role without `keyPrefix` needs `Copy`
/// for that, which then takes its whole database, except queues and the prefixes of other roles.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DataMove {
    /// Agents copy the keys of the role.
    Copy,
    /// The data stays on the old server.
    None,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_host_with_its_fields_is_the_short_form_of_the_default_connection() {
        let fields = json!({
            "host": "redis", "port": 6380, "db": 1, "username": "shop", "tls": {},
            "passwordSecretRef": {"name": "redis", "key": "password"},
        });
        let short = Redis::deserialize(&fields).unwrap();
        let long = Redis::deserialize(json!({"connections": {"default": fields}})).unwrap();
        assert_eq!(json!(long.default_connection()), fields);
        assert_eq!(short.expand(), long);
        assert_eq!(long.clone().expand(), long);
    }

    #[test]
    fn a_secret_has_the_parts_that_the_connection_lacks_unless_it_lists_its_keys() {
        let secret = json!({"name": "redis"});
        let listed = json!({"name": "redis", "keys": {"host": "address"}});
        let sentinel = json!({"masterName": "main", "nodes": []});
        for (fields, expected) in [
            (json!({"secretRef": secret}), "host port password"),
            (json!({"secretRef": secret, "port": 1}), "host password"),
            (json!({"secretRef": secret, "host": "a"}), "password"),
            (
                json!({"secretRef": secret, "sentinel": sentinel}),
                "password",
            ),
            (json!({"secretRef": listed}), "address"),
            (json!({"host": "a"}), ""),
        ] {
            let connection = Connection::deserialize(&fields).unwrap();
            let parts = [
                connection.secret_key(|keys| &keys.host),
                connection.secret_key(|keys| &keys.port),
                connection.secret_key(|keys| &keys.password),
            ];
            let keys: Vec<_> = parts.into_iter().flatten().map(|part| part.key).collect();
            assert_eq!(keys.join(" "), expected, "{fields}");
        }
    }
}
