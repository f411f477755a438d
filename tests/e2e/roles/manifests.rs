//! Manifests of the Redis servers, the app and the resource.

use std::collections::BTreeMap;

use cabloy_testkit::cabloy::APP;
use cabloy_tests::images::cabloy_v4;
use cabloy_tests::testbed::redis_manifest;
use serde_json::{Value, json};

/// Route of the app for kubelet's liveness probe.
const ALIVE: &str = "/api/fx/probe/probe/alive";

/// Delay before the first liveness probe, in seconds. On an idle machine, a pod is ready by then. So the app starts
/// without any request, and tenants never receive one.
const QUIET: u32 = 30;

/// Schedules that call a bean: one for the default tenant, one for all tenants.
pub(super) const HERE: &str = "here";

pub(super) const EVERYWHERE: &str = "everywhere";

/// Startup task that calls a bean.
pub(super) const MIGRATE: &str = "migrate";

/// Number of worker processes in each pod.
pub(super) const WORKERS: usize = 2;

/// Tenants in addition to the default one.
pub(super) const TENANTS: [&str; 2] = ["acme", "globex"];

/// Database and key prefix of each role. Each role has its own Redis server.
pub(super) const ROLES: [(&str, u8, Option<&str>); 7] = [
    ("redlock", 0, None),
    ("limiter", 2, None),
    ("queue", 1, None),
    ("broadcast", 5, None),
    ("cache", 3, Some("c_fx:")),
    ("io", 4, Some("io_fx:")),
    ("auth", 6, Some("auth_fx:")),
];

/// Redis server that no role uses at first.
pub(super) const SPARE: &str = "spare";

/// Second connection to the server of role redlock, with a different user.
pub(super) const REDLOCK_TOO: &str = "redlock-too";

/// Prefix of all passwords.
pub(super) const PASSWORD: &str = "pass-of-";

pub(super) fn servers() -> impl Iterator<Item = &'static str> {
    ROLES.iter().map(|(role, ..)| *role).chain([SPARE])
}

/// Returns the connections of the resource, each with its server. Each connection has its own user.
pub(super) fn connections() -> impl Iterator<Item = (&'static str, &'static str)> {
    servers()
        .map(|server| (server, server))
        .chain([(REDLOCK_TOO, "redlock")])
}

/// Returns the Redis user of a connection.
pub(super) fn user(connection: &str) -> String {
    format!("fx-{connection}")
}

pub(super) fn password(connection: &str) -> String {
    format!("{PASSWORD}{connection}")
}

/// Returns the manifests of the Redis servers and Secrets.
pub(super) fn servers_manifest() -> String {
    let redis = servers().map(|server| {
        let users = connections()
            .filter(|(_, to)| *to == server)
            .flat_map(|(connection, _)| {
                let password = format!(">{}", password(connection));
                [
                    "--user".into(),
                    user(connection),
                    "on".into(),
                    password,
                    "~*".into(),
                    "&*".into(),
                    "+@all".into(),
                ]
            });
        // The prefix avoids confusion with ConfigMaps, which are named after the roles.
        redis_manifest(
            &format!("r-{server}"),
            &users.collect::<Value>().to_string(),
        )
    });
    let passwords: BTreeMap<_, _> = connections()
        .map(|(connection, _)| (connection, password(connection)))
        .collect();
    let instances: Vec<_> = [""]
        .iter()
        .chain(&TENANTS)
        .map(|name| json!({"subdomain": name, "title": name}))
        .collect();
    let mut config = cabloy_v4::config();
    config["instances"] = json!(instances);
    let secret = |name: &str, data: Value| {
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}).to_string()
    };
    let secrets = [
        secret("redis", json!(passwords)),
        secret("fx-config", json!({"mysql.json": config.to_string()})),
    ];
    redis.chain(secrets).collect::<Vec<_>>().join("\n---\n")
}

/// Returns the manifest of the app as a user deploys it.
pub(super) fn app_manifest(replicas: usize) -> String {
    format!(
        "
apiVersion: apps/v1
kind: Deployment
metadata: {{name: shop-web}}
spec:
  replicas: {replicas}
  strategy: {{rollingUpdate: {{maxSurge: 0, maxUnavailable: 100%}}}}
  progressDeadlineSeconds: 900
  selector: {{matchLabels: {{app: shop-web}}}}
  template:
    metadata: {{labels: {{app: shop-web}}}}
    spec:
      terminationGracePeriodSeconds: 10
      containers:
        - name: app
          image: {APP}:1
          env: [{{name: EGG_WORKERS, value: \"{WORKERS}\"}}, {{name: FX_EVENTS, value: /tmp/events}}]
          ports: [{{containerPort: {port}}}]
          readinessProbe: {{tcpSocket: {{port: {port}}}, periodSeconds: 1}}
          livenessProbe:
            httpGet: {{path: {ALIVE}, port: {port}, httpHeaders: [{{name: Host, value: 127.0.0.1}}]}}
            initialDelaySeconds: {QUIET}
            periodSeconds: 2
            timeoutSeconds: 30
            failureThreshold: 20
",
        port = cabloy_v4::PORT
    )
}

/// Returns the resource. Each role has its own server. A job runs every two seconds for the default tenant and one
/// other. A bean runs every three seconds for the default tenant, and one for all tenants. A startup task runs once,
/// before any pod is ready.
pub(super) fn cluster_manifest() -> String {
    let connection = |name: &str, server: &str| json!({"host": format!("r-{server}"), "username": user(name), "passwordSecretRef": {"name": "redis", "key": name}});
    let connections: BTreeMap<_, _> = connections()
        .map(|(name, server)| (name, connection(name, server)))
        .collect();
    let role = |role: &str, db: u8, prefix: Option<&str>| {
        if role == "redlock" {
            return json!({"connection": role});
        }
        prefix.map_or_else(
            || json!({"connection": role, "db": db}),
            |prefix| json!({"connection": role, "db": db, "keyPrefix": prefix}),
        )
    };
    let roles: BTreeMap<_, _> = ROLES
        .iter()
        .map(|(name, db, prefix)| (*name, role(name, *db, *prefix)))
        .collect();
    let job = |name: &str, subdomain: &str| {
        let queue = json!({"module": "fx-probe", "queueName": "work", "subdomain": subdomain, "data": {"for": name}});
        json!({"name": name, "every": "2s", "target": {"queue": queue}})
    };
    let bean = |name: &str| json!({"bean": {"module": "fx-probe", "name": name}});
    let report = |name: &str, tenants: &str| json!({"name": name, "every": "3s", "tenants": tenants, "target": bean("schedule.report")});
    json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
        "spec": {
            "app": {
                "name": APP, "framework": "cabloy4", "port": cabloy_v4::PORT, "tenants": TENANTS,
                "configFrom": [{"secretRef": {"name": "fx-config"}}]
            },
            "workloads": [{"name": "shop-web"}],
            "redis": {"connections": connections, "roles": roles},
            "agent": {"election": {"ttl": "5s"}},
            "schedules": [
                job("own", ""), job("tenants", TENANTS[0]), report(HERE, "Default"), report(EVERYWHERE, "All")
            ],
            "startups": [{"name": MIGRATE, "gate": "Ready", "target": bean("startup.once")}],
            "rollout": {"onRedisChange": "Restart"}
        }
    })
    .to_string()
}
