mod advice;
mod beyond_schema;
mod sizes;

use cabloy_crds::resource::{CabloyCluster, SecretKeyRef};
use cabloy_model::{
    enums::{CatchUpPolicy, Gate, Overlap, TenantSet},
    redis_client::{OrFile, RedisClient},
};
use serde_json::{Value, json};

use super::*;

/// Returns the identity of the test resource. Its name differs from the app's, so that tests detect mixed-up names.
pub(crate) fn identity() -> ClusterRef {
    ClusterRef {
        namespace: "prod".into(),
        name: "mall".into(),
        uid: "uid-of-mall".into(),
        generation: 7,
        created: None,
    }
}

/// Returns a minimal valid spec, with the fields of `over` replaced.
fn spec(over: &Value) -> Result<CabloyClusterSpec, Vec<ValidationError>> {
    let mut spec = json!({
        "app": { "name": "shop", "framework": "cabloy4" },
        "workloads": [{ "name": "web" }],
        "redis": { "host": "redis" },
        "nativeSchedules": "Ignore",
    });
    for (key, value) in over.as_object().into_iter().flatten() {
        spec[key] = value.clone();
    }
    let object =
        json!({ "apiVersion": "cabloy.io/v1alpha1", "metadata": { "name": "mall" }, "spec": spec });
    Ok(crate::read_file(&object.to_string())?.spec)
}

/// Returns the result for a valid spec.
pub(crate) fn sound(over: &Value) -> ValidatedCluster {
    resolve(&identity(), &spec(over).unwrap()).unwrap()
}

/// Returns the errors for an invalid spec.
pub(crate) fn refused(over: &Value) -> Vec<ValidationError> {
    refusals(over)
}

fn refusals(over: &Value) -> Vec<ValidationError> {
    spec(over)
        .and_then(|spec| resolve(&identity(), &spec))
        .expect_err("it must be refused")
}

fn endpoints(over: &Value) -> Vec<(String, String)> {
    let roles = sound(over).roles;
    roles
        .iter()
        .map(|role| {
            (
                role.name.clone(),
                role.clients()
                    .iter()
                    .map(RedisClient::server)
                    .collect::<Vec<_>>()
                    .join(","),
            )
        })
        .collect()
}

fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs
        .iter()
        .map(|(role, servers)| ((*role).to_owned(), (*servers).to_owned()))
        .collect()
}

#[test]
fn the_operator_accepts_every_example() {
    for text in [
        include_str!("../../../../examples/full.yaml"),
        include_str!("../../../../examples/managed-redis.yaml"),
        include_str!("../../../../examples/minimal.yaml"),
        include_str!("../../../../examples/sentinel.yaml"),
        include_str!("../../../../examples/shop.yaml"),
        include_str!("../../../../examples/three-masters.yaml"),
    ] {
        let cluster: CabloyCluster = serde_yaml::from_str(text).unwrap();
        resolve(&identity(), &cluster.spec).unwrap();
    }
}

#[test]
fn roles_that_are_left_out_use_the_default_or_nothing() {
    let all = [
        "auth",
        "broadcast",
        "cache",
        "io",
        "limiter",
        "queue",
        "redlock",
    ]
    .map(|role| (role, "redis:6379/0"));
    assert_eq!(endpoints(&json!({})), pairs(&all));
    let none = json!({ "redis": { "connections": { "one": { "host": "one" } }, "roles": { "cache": { "connection": "one" } } } });
    assert_eq!(endpoints(&none), pairs(&[("cache", "one:6379/0")]));
    let other = ["default", "redlock"].map(|role| (role, "redis:6379/0"));
    assert_eq!(
        endpoints(&json!({ "app": { "name": "shop", "framework": "vona" } })),
        pairs(&other)
    );
    assert_eq!(
        endpoints(&json!({ "app": { "name": "shop", "framework": "generic" } })),
        pairs(&other)
    );
}

#[test]
fn a_role_changes_its_connection_or_has_a_host_and_inherits_nothing() {
    let redis = json!({ "redis": {
        "connections": { "default": { "host": "redis", "port": 6380, "db": 1 }, "b": { "host": "::1" } },
        "roles": { "limiter": { "db": 2 }, "broadcast": { "host": "bus" }, "auth": { "connection": "b", "port": 7 } },
    } });
    let expected = [
        ("auth", "[::1]:7/0"),
        ("broadcast", "bus:6379/0"),
        ("cache", "redis:6380/1"),
        ("io", "redis:6380/1"),
        ("limiter", "redis:6380/2"),
        ("queue", "redis:6380/1"),
        ("redlock", "redis:6380/1"),
    ];
    assert_eq!(endpoints(&redis), pairs(&expected));
}

#[test]
fn a_misspelled_role_is_refused_and_an_own_one_is_not() {
    let role = |name: &str| json!({ "redis": { "host": "redis", "roles": { name: {} } } });
    for (name, meant) in [
        ("queu", "queue"),
        ("queues", "queue"),
        ("redlok", "redlock"),
        ("brodcast", "broadcast"),
    ] {
        let all = refusals(&role(name));
        assert_eq!(all.len(), 1, "{all:?}");
        let message = format!("redis.roles.{name}: there is no such role: did you mean {meant}?");
        let advice = "If it is a custom client of the app, write its keyPrefix";
        assert_eq!(all[0].to_string(), format!("{message} {advice}"));
    }
    for name in ["auth", "sessions", "report", "mine", "redis"] {
        assert!(sound(&role(name)).role(name).is_some(), "{name}");
    }
}

#[test]
fn a_role_with_its_own_key_prefix_may_resemble_a_known_one() {
    let order = |role: Value| {
        json!({
            "app": { "framework": "vona", "configMerge": true },
            "redis": { "host": "redis", "roles": { "order": role } },
        })
    };
    assert_eq!(refusals(&order(json!({}))).len(), 1);
    let with_prefix = order(json!({ "keyPrefix": "order_shop:" }));
    assert!(sound(&with_prefix).role("order").is_some());

    let prefixed = |name: &str| {
        let roles = json!({ name: { "keyPrefix": "other_shop:" } });
        json!({ "redis": { "host": "redis", "roles": roles } })
    };
    for name in ["cache2", "oauth"] {
        assert!(sound(&prefixed(name)).role(name).is_some(), "{name}");
    }
    assert_eq!(
        refusals(&prefixed("Cache"))[0].to_string(),
        "redis.roles.Cache: there is no such role: did you mean cache?"
    );
}

#[test]
fn the_app_is_called_like_the_resource_by_default() {
    let named = |app: Value| sound(&json!({ "app": app })).app.name;
    assert_eq!(named(json!({ "framework": "cabloy4" })), "mall");
    assert_eq!(
        named(json!({ "framework": "cabloy4", "name": "shop" })),
        "shop"
    );
}

#[test]
fn a_password_goes_to_no_other_server() {
    let validated = sound(&json!({ "redis": {
        "connections": { "default": { "host": "redis", "username": "u", "passwordSecretRef": { "name": "s", "key": "p" } } },
        "roles": {
            "broadcast": { "host": "bus" },
            "io": { "host": "io", "passwordSecretRef": { "name": "t", "key": "q" } },
            "cache": { "db": 3 },
        },
    } }));
    let role = |name: &str| {
        let role = validated.role(name).unwrap();
        let client = &role.clients()[0];
        let file = client
            .password
            .as_ref()
            .map(|password| password.file.as_str());
        (
            client.username.clone(),
            file.map(str::to_owned),
            role.secrets
                .iter()
                .map(|secret| secret.key.name.clone())
                .collect::<Vec<_>>(),
        )
    };
    assert_eq!(role("broadcast"), (None, None, vec![]));
    assert_eq!(
        role("io"),
        (
            None,
            Some("/etc/cabloy/secrets/role.io/password".into()),
            vec!["t".into()]
        )
    );
    assert_eq!(
        role("cache"),
        (
            Some(OrFile::Value("u".into())),
            Some("/etc/cabloy/secrets/default/password".into()),
            vec!["s".into()]
        )
    );
}

#[test]
fn certificates_and_passwords_are_files_in_the_folder_of_their_connection() {
    let validated = sound(&json!({ "redis": {
        "connections": {
            "default": {
                "host": "redis", "username": "shop", "passwordSecretRef": { "name": "redis", "key": "password" },
                "tls": { "caSecretRef": { "name": "ca", "key": "root.pem" }, "certSecretRef": { "name": "shop-client" }, "serverName": "redis.prod" },
            },
            "ha": {
                "sentinel": {
                    "masterName": "mymaster", "nodes": [{ "host": "s1" }, { "host": "s2", "port": 7 }],
                    "passwordSecretRef": { "name": "redis", "key": "sentinel" },
                },
                "passwordSecretRef": { "name": "redis", "key": "ha" },
                "tls": {},
            },
        },
        "roles": {
            "queue": { "connection": "ha" },
            "io": { "tls": { "caSecretRef": { "name": "io", "key": "ca" } } },
            "limiter": { "host": "limiter" },
        },
    } }));
    let role = |name: &str| {
        let role = validated.role(name).unwrap();
        let secrets = role.secrets.iter().map(|Secret { folder, file, key }| {
            format!("{folder}/{file}: {}.{}", key.name, key.key)
        });
        (json!(role.file), secrets.collect::<Vec<_>>())
    };
    let file = |path: &str| json!({ "$file": format!("/etc/cabloy/secrets/{path}") });
    let password = "default/password: redis.password";
    let (cache, secrets) = role("cache");
    assert_eq!(
        cache,
        json!({
            "host": "redis", "port": 6379, "db": 0, "username": "shop", "password": file("default/password"),
            "tls": {
                "ca": file("default/ca.crt"), "cert": file("default/tls.crt"), "key": file("default/tls.key"), "servername": "redis.prod",
            },
        })
    );
    assert_eq!(
        secrets,
        [
            password,
            "default/ca.crt: ca.root.pem",
            "default/tls.crt: shop-client.tls.crt",
            "default/tls.key: shop-client.tls.key",
        ]
    );
    let (queue, secrets) = role("queue");
    assert_eq!(
        queue,
        json!({
            "sentinels": [{ "host": "s1", "port": 26379 }, { "host": "s2", "port": 7 }], "name": "mymaster", "db": 0,
            "sentinelPassword": file("ha/sentinel-password"), "password": file("ha/password"), "tls": {},
        })
    );
    assert_eq!(
        secrets,
        [
            "ha/sentinel-password: redis.sentinel",
            "ha/password: redis.ha"
        ]
    );
    let (io, secrets) = role("io");
    assert_eq!(io["tls"], json!({ "ca": file("role.io/ca.crt") }));
    assert_eq!(secrets, [password, "role.io/ca.crt: io.ca"]);
    let plain = json!({ "host": "limiter", "port": 6379, "db": 0 });
    assert_eq!(role("limiter"), (plain, vec![]), "it inherits nothing");
}

#[test]
fn the_address_can_be_in_the_secret() {
    let client = |connection: Value| {
        let redis =
            json!({ "connections": { "default": connection }, "roles": { "cache": { "db": 3 } } });
        let validated = sound(&json!({ "redis": redis }));
        let role = validated.role("cache").unwrap();
        assert_eq!(
            role.clients()[0].clone().files_mut().count(),
            role.secrets.len()
        );
        (json!(role.file), role.clients()[0].server())
    };
    let file = |path: &str| json!({ "$file": format!("/etc/cabloy/secrets/{path}") });
    let expected = json!({
        "host": file("svcbind/host"), "port": file("svcbind/port"), "db": 3, "password": file("default/password"),
    });
    let server = "secret/svcbind/host/3".to_owned();
    assert_eq!(
        client(json!({ "secretRef": { "name": "svcbind" } })),
        (expected, server)
    );

    let keys = json!({ "host": "HOST", "username": "USER", "password": "PASSWORD" });
    let aiven = json!({ "port": 7, "secretRef": { "name": "x", "keys": keys } });
    let expected = json!({
        "host": file("x/HOST"), "port": 7, "db": 3, "username": file("default/username"), "password": file("default/password"),
    });
    assert_eq!(client(aiven), (expected, "secret/x/HOST/3".to_owned()));

    let url = json!({ "secretRef": { "name": "x", "keys": { "url": "REDIS_URL" } } });
    let expected = json!({ "host": file("x/REDIS_URL"), "db": 3 });
    assert_eq!(client(url), (expected, "secret/x/REDIS_URL/3".to_owned()));
}

#[test]
fn one_secret_can_have_the_password_and_the_certificates() {
    let secrets = |connection: Value| {
        let redis = json!({ "connections": { "default": connection } });
        let validated = sound(&json!({ "redis": redis }));
        let secrets = &validated.role("cache").unwrap().secrets;
        secrets
            .iter()
            .map(|secret| {
                let SecretKeyRef { name, key } = &secret.key;
                format!("{}: {name}.{key}", secret.file)
            })
            .collect::<Vec<_>>()
    };
    let svcbind = json!({ "host": "r", "username": "u", "secretRef": { "name": "svcbind" } });
    assert_eq!(secrets(svcbind), ["password: svcbind.password"]);
    let keys = json!({ "password": "password", "ca": "clusterCA", "cert": "clientCert", "key": "clientKey" });
    let all = [
        "password: x.password",
        "ca.crt: x.clusterCA",
        "tls.crt: x.clientCert",
        "tls.key: x.clientKey",
    ];
    assert_eq!(
        secrets(json!({ "host": "r", "tls": {}, "secretRef": { "name": "x", "keys": keys } })),
        all
    );
    let mixed = json!({
        "host": "r", "passwordSecretRef": { "name": "own", "key": "p" }, "secretRef": { "name": "x", "keys": { "ca": "ca.pem" } },
        "tls": { "certSecretRef": { "name": "client" } },
    });
    let both = [
        "password: own.p",
        "ca.crt: x.ca.pem",
        "tls.crt: client.tls.crt",
        "tls.key: client.tls.key",
    ];
    assert_eq!(secrets(mixed), both);
}

/// Returns the predecessors and the tenants of the warm-up task, if there is one.
fn warm_up(spec: &Value) -> Option<(Vec<String>, Vec<String>)> {
    sound(spec)
        .startups
        .into_iter()
        .find_map(|task| match task.target {
            agent_config::target::Target::WarmUp(target) => {
                assert_eq!(
                    (task.name.as_str(), task.run, task.gate),
                    ("warm-up", StartupRun::OncePerPod, Gate::Ready)
                );
                Some((task.after, target.tenants))
            }
            _ => None,
        })
}

#[test]
fn pods_of_cabloy4_are_warmed_up_for_all_tenants_that_are_named() {
    let cabloy4 = |more: Value| {
        let mut app = json!({ "name": "shop", "framework": "cabloy4" });
        app.as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        app
    };
    assert_eq!(warm_up(&json!({})), Some((vec![], vec![String::new()])));
    for framework in ["vona", "generic"] {
        assert_eq!(
            warm_up(&json!({ "app": { "name": "shop", "framework": framework } })),
            None
        );
    }
    assert_eq!(
        warm_up(&json!({ "app": cabloy4(json!({ "warmUp": false })) })),
        None
    );
    let target = |subdomain: &str| json!({ "queue": { "module": "m", "queueName": "q", "subdomain": subdomain } });
    let http = json!({ "http": { "path": "/" } });
    let named = warm_up(&json!({
        "app": cabloy4(json!({ "tenants": ["b", "a"] })),
        "schedules": [
            { "name": "one", "every": "1m", "target": target("c") },
            { "name": "two", "every": "1m", "target": target("a") },
        ],
        "startups": [
            { "name": "migrate", "target": http },
            { "name": "mail", "gate": "None", "target": http },
            { "name": "cache", "run": "OncePerPod", "target": http },
        ],
    }));
    let all = ["", "a", "b", "c"].map(str::to_owned).to_vec();
    assert_eq!(named, Some((vec!["migrate".to_owned()], all)));

    assert_refused([
        (
            json!({ "app": { "name": "shop", "framework": "vona", "port": 7070 } }),
            "Invalid",
            "app.port",
        ),
        (
            json!({ "app": { "name": "shop", "framework": "vona", "warmUp": true } }),
            "Invalid",
            "app.warmUp",
        ),
        (
            json!({ "app": { "name": "shop", "framework": "vona", "tenants": ["a"] } }),
            "Invalid",
            "app.tenants",
        ),
        (
            json!({ "app": cabloy4(json!({ "warmUp": false, "tenants": ["a"] })) }),
            "Invalid",
            "app.tenants",
        ),
        (
            json!({ "app": cabloy4(json!({ "tenants": ["a", "a"] })) }),
            "Invalid",
            "app.tenants[1]",
        ),
        (
            json!({ "app": cabloy4(json!({ "tenants": [""] })) }),
            "Invalid",
            "app.tenants[0]",
        ),
        (
            json!({ "startups": [{ "name": "warm-up", "target": http }] }),
            "Invalid",
            "startups[warm-up].name",
        ),
    ]);
    let own = json!({ "app": cabloy4(json!({ "warmUp": false })), "startups": [{ "name": "warm-up", "target": http }] });
    assert_eq!(sound(&own).startups.len(), 1);
}

/// Returns a spec with one schedule.
fn schedule(over: &Value) -> Value {
    let mut schedule =
        json!({ "name": "s", "cron": "0 3 * * *", "target": { "http": { "path": "/x" } } });
    schedule
        .as_object_mut()
        .unwrap()
        .extend(over.as_object().unwrap().clone());
    json!({ "schedules": [schedule] })
}

/// Checks that each spec is rejected for this reason, at this field.
fn assert_refused(cases: impl IntoIterator<Item = (Value, &'static str, &'static str)>) {
    let mut wrong = Vec::new();
    for (over, reason, field) in cases {
        let all = refusals(&over);
        let at_field =
            |error: &&ValidationError| error.to_string().starts_with(&format!("{field}: "));
        if all.iter().find(at_field).map(|error| error.kind().as_str()) != Some(reason) {
            wrong.push(format!("{field} is not refused, but {all:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn targets_that_cannot_be_are_refused() {
    let of = |kind: &str, mut target: Value, over: Value| {
        target
            .as_object_mut()
            .unwrap()
            .extend(over.as_object().unwrap().clone());
        schedule(&json!({ "target": { kind: target } }))
    };
    let queue = |over: Value| of("queue", json!({ "module": "m", "queueName": "n" }), over);
    let broadcast = |over: Value| {
        of(
            "broadcast",
            json!({ "module": "m", "broadcastName": "n" }),
            over,
        )
    };
    let bean = |over: Value| of("bean", json!({ "module": "m", "name": "schedule.n" }), over);
    let tenants = |mut over: Value, tenants: Value| {
        over["schedules"][0]["tenants"] = tenants;
        over
    };
    let elsewhere = |mut over: Value| {
        over["redis"] = json!({ "connections": { "b": { "host": "b" } }, "roles": { "redlock": { "connection": "b" } } });
        over
    };
    let generic = |mut over: Value| {
        over["app"] = json!({ "name": "shop", "framework": "generic" });
        over
    };
    assert_refused([
        (
            queue(json!({ "module": "m:x" })),
            "Invalid",
            "schedules[s].target.queue.module",
        ),
        (
            queue(json!({ "queueName": "" })),
            "Invalid",
            "schedules[s].target.queue.queueName",
        ),
        (
            queue(json!({ "subdomain": "-" })),
            "Invalid",
            "schedules[s].target.queue.subdomain",
        ),
        (
            queue(json!({ "jobName": "a\nb" })),
            "Invalid",
            "schedules[s].target.queue.jobName",
        ),
        (
            queue(json!({ "queueNameSub": "" })),
            "Invalid",
            "schedules[s].target.queue.queueNameSub",
        ),
        (
            queue(json!({ "jobOptions": { "attempts": 0 } })),
            "Invalid",
            "schedules[s].target.queue.jobOptions.attempts",
        ),
        (
            queue(json!({ "jobOptions": { "backoff": { "delay": "1s" } } })),
            "Invalid",
            "schedules[s].target.queue.jobOptions.backoff",
        ),
        (
            queue(json!({ "jobOptions": { "attempts": 2, "backoff": { "delay": "0s" } } })),
            "Invalid",
            "schedules[s].target.queue.jobOptions.backoff.delay",
        ),
        (
            elsewhere(queue(json!({}))),
            "Invalid",
            "schedules[s].target.queue",
        ),
        (
            elsewhere(broadcast(json!({}))),
            "Invalid",
            "schedules[s].target.broadcast",
        ),
        (generic(queue(json!({}))), "Invalid", "schedules[s]"),
        (generic(broadcast(json!({}))), "Invalid", "schedules[s]"),
        (generic(bean(json!({}))), "Invalid", "schedules[s]"),
        (
            bean(json!({ "module": "" })),
            "Invalid",
            "schedules[s].target.bean.module",
        ),
        (
            bean(json!({ "name": "a b" })),
            "Invalid",
            "schedules[s].target.bean.name",
        ),
        (
            tenants(bean(json!({})), json!(5)),
            "Invalid",
            "schedules[s].tenants",
        ),
        (
            tenants(bean(json!({})), json!("north")),
            "Invalid",
            "schedules[s].tenants",
        ),
        (
            tenants(bean(json!({})), json!([])),
            "Invalid",
            "schedules[s].tenants",
        ),
        (
            tenants(bean(json!({})), json!(["north", "a b"])),
            "Invalid",
            "schedules[s].tenants[1]",
        ),
        (
            tenants(bean(json!({})), json!(["north", "", "north"])),
            "Invalid",
            "schedules[s].tenants[2]",
        ),
        (
            tenants(queue(json!({})), json!("All")),
            "Invalid",
            "schedules[s].tenants",
        ),
        (
            tenants(broadcast(json!({})), json!(["a"])),
            "Invalid",
            "schedules[s].tenants",
        ),
        (
            schedule(&json!({ "tenants": "All" })),
            "Invalid",
            "schedules[s].tenants",
        ),
        (
            json!({ "app": { "name": "shop", "framework": "generic", "beanPath": "/run" } }),
            "Invalid",
            "app.beanPath",
        ),
        (
            json!({ "app": { "name": "shop", "framework": "cabloy4", "beanPath": "run" } }),
            "Invalid",
            "app.beanPath",
        ),
        (
            json!({
                "app": { "name": "shop", "framework": "generic" },
                "startups": [{ "name": "a", "target": { "bean": { "module": "m", "name": "n" } } }],
            }),
            "Invalid",
            "startups[a].target.bean",
        ),
        (
            broadcast(json!({ "module": "" })),
            "Invalid",
            "schedules[s].target.broadcast.module",
        ),
        (
            broadcast(json!({ "broadcastName": "a b" })),
            "Invalid",
            "schedules[s].target.broadcast.broadcastName",
        ),
        (
            broadcast(json!({ "subdomain": "~" })),
            "Invalid",
            "schedules[s].target.broadcast.subdomain",
        ),
        (
            json!({ "startups": [{ "name": "a", "target": { "queue": { "module": "m", "queueName": "n" } } }] }),
            "Invalid",
            "startups[a].target.queue",
        ),
        (
            json!({ "startups": [{ "name": "a", "target": { "broadcast": { "module": "m", "broadcastName": "n" } } }] }),
            "Invalid",
            "startups[a].target.broadcast",
        ),
    ]);
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn errors_name_the_field_and_the_fix() {
    let http = json!({ "http": { "path": "/x" } });
    let role = |name: &str, role: Value| json!({ "redis": { "connections": { "default": { "host": "redis" }, "b": { "host": "b" } }, "roles": { name: role } } });
    let connection =
        |connection: Value| json!({ "redis": { "connections": { "default": connection } } });
    let sentinel = json!({ "masterName": "m", "nodes": [{ "host": "s" }] });
    let cases = [
        (
            connection(json!({ "host": "r", "sentinel": sentinel })),
            "Invalid",
            "redis.connections.default.host",
        ),
        (
            connection(json!({ "sentinel": sentinel, "port": 6379 })),
            "Invalid",
            "redis.connections.default.port",
        ),
        (
            connection(json!({ "sentinel": { "masterName": "m", "nodes": [{ "host": "s:1" }] } })),
            "Invalid",
            "redis.connections.default.sentinel.nodes[0].host",
        ),
        (
            json!({ "redis": { "connections": { "default": { "sentinel": sentinel } }, "roles": { "queue": { "port": 6380 } } } }),
            "Invalid",
            "redis.roles.queue.port",
        ),
        (
            json!({ "redis": {
                "connections": { "a": { "host": "a" }, "b": { "host": "b" }, "c": { "sentinel": sentinel } },
                "roles": { "redlock": { "connections": ["a", "b", "c"] } },
            } }),
            "Invalid",
            "redis.roles.redlock.connections",
        ),
        (
            json!({ "agent": { "tracing": { "endpoint": "https://otel:4318" } } }),
            "Invalid",
            "agent.tracing.endpoint",
        ),
        (
            json!({ "agent": { "tracing": { "endpoint": "http://otel:4318", "sampleRatio": 2.0 } } }),
            "Invalid",
            "agent.tracing.sampleRatio",
        ),
        (
            connection(json!({ "host": "redis://r" })),
            "Invalid",
            "redis.connections.default.host",
        ),
        (
            connection(json!({ "host": "r", "username": "u" })),
            "Invalid",
            "redis.connections.default.username",
        ),
        (
            role("queue", json!({ "keyPrefix": "x" })),
            "Invalid",
            "redis.roles.queue.keyPrefix",
        ),
        (
            role("cache", json!({ "connection": "nowhere" })),
            "Invalid",
            "redis.roles.cache.connection",
        ),
        (
            role("cache", json!({ "connection": "b", "host": "c" })),
            "Invalid",
            "redis.roles.cache.host",
        ),
        (
            json!({ "redis": { "host": "a", "connections": { "default": { "host": "b" } } } }),
            "Invalid",
            "redis.host",
        ),
        (json!({ "redis": {} }), "Invalid", "redis"),
        (
            role("cache", json!({ "connections": ["b"] })),
            "Invalid",
            "redis.roles.cache.connections",
        ),
        (
            role("redlock", json!({ "connections": ["b", "nowhere"] })),
            "Invalid",
            "redis.roles.redlock.connections",
        ),
        (
            role("redlock", json!({ "connections": ["b", "b"] })),
            "Invalid",
            "redis.roles.redlock.connections[1]",
        ),
        (
            schedule(&json!({ "cron": "0 0 30 2 *" })),
            "Invalid",
            "schedules[s].cron",
        ),
        (
            schedule(&json!({ "every": "5s" })),
            "Invalid",
            "schedules[s].cron",
        ),
        (
            schedule(&json!({ "timeZone": "Mars/Olympus" })),
            "Invalid",
            "schedules[s].timeZone",
        ),
        (
            schedule(&json!({ "calendar": "china" })),
            "Invalid",
            "schedules[s].calendar",
        ),
        (
            json!({
                "calendars": [{ "name": "china" }],
                "schedules": [{ "name": "s", "every": "5s", "calendar": "china", "target": http }],
            }),
            "Invalid",
            "schedules[s].calendar",
        ),
        (
            schedule(&json!({ "cron": null, "every": "5s", "jitter": "5s" })),
            "Invalid",
            "schedules[s].jitter",
        ),
        (
            schedule(&json!({ "catchUp": { "policy": "Latest", "window": "8760h1ms" } })),
            "Invalid",
            "schedules[s].catchUp.window",
        ),
        (
            schedule(&json!({ "takesOver": "nightly" })),
            "Invalid",
            "schedules[s].takesOver",
        ),
        (
            schedule(&json!({ "target": {} })),
            "Invalid",
            "schedules[s].target",
        ),
        (
            schedule(&json!({ "retry": { "initialDelay": "2m", "maxDelay": "1m" } })),
            "Invalid",
            "schedules[s].retry.maxDelay",
        ),
        (
            json!({ "startups": [{ "name": "a", "after": ["b"], "target": http }] }),
            "Invalid",
            "startups[a].after",
        ),
        (
            json!({ "startups": [{ "name": "a", "run": "OncePerPod", "revision": "v1", "target": http }] }),
            "Invalid",
            "startups[a].revision",
        ),
        (
            json!({ "agent": { "enabled": false }, "startups": [{ "name": "a", "target": http }] }),
            "Invalid",
            "agent.enabled",
        ),
        (
            json!({ "workloads": [{ "name": "web" }, { "name": "web", "kind": "Deployment" }] }),
            "Invalid",
            "workloads[web].name",
        ),
        (
            json!({ "app": { "name": "shop", "framework": "vona", "configMerge": false, "configFrom": [{ "secretRef": { "name": "x" } }] } }),
            "Invalid",
            "app.configFrom",
        ),
        (
            json!({ "app": { "name": "shop", "framework": "cabloy4", "configMerge": true } }),
            "Invalid",
            "app.configMerge",
        ),
    ];
    assert_refused(cases);
}

#[test]
fn tasks_that_wait_for_each_other_are_named() {
    let task = |name: &str, after: &[&str]| json!({ "name": name, "after": after, "target": { "http": { "path": "/x" } } });
    let startups = json!({ "startups": [task("a", &["c"]), task("b", &["a"]), task("c", &["b"]), task("free", &[])] });
    let all = refusals(&startups);
    assert_eq!(all.len(), 1);
    assert!(all[0].to_string().contains("a, b, c"), "{}", all[0]);
    sound(&json!({ "startups": [task("a", &[]), task("b", &["a"]), task("c", &["a", "b"])] }));
}

#[test]
fn vona_gets_a_whole_configuration_only_if_it_needs_one() {
    let merges = |redis: Value| {
        sound(&json!({ "app": { "name": "shop", "framework": "vona" }, "redis": redis }))
            .config_merge
    };
    assert!(!merges(json!({ "host": "a" })));
    assert!(merges(
        json!({ "host": "a", "roles": { "queue": { "host": "b" } } })
    ));
}

#[test]
fn vona_takes_one_connection() {
    let vona = |redis: Value| json!({ "app": { "name": "shop", "framework": "vona", "configMerge": false }, "redis": redis });
    let message = |redis: Value| {
        refusals(&vona(redis))
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join("\n")
    };
    let connections =
        json!({ "default": { "host": "a" }, "b": { "host": "b" }, "c": { "host": "a" } });
    assert!(
        message(
            json!({ "connections": connections, "roles": { "redlock": { "connection": "b" } } })
        )
        .contains("one connection")
    );
    assert!(
        message(json!({ "connections": connections, "roles": { "cache": {} } }))
            .contains("redis.roles.cache")
    );
    let with_user = json!({ "default": { "host": "a", "username": "u", "passwordSecretRef": { "name": "s", "key": "k" } } });
    assert!(message(json!({ "connections": with_user })).contains("user name"));
    let behind_sentinel =
        json!({ "default": { "sentinel": { "masterName": "m", "nodes": [{ "host": "s" }] } } });
    assert!(message(json!({ "connections": behind_sentinel })).contains("set app.configMerge"));
    sound(&vona(
        json!({ "connections": { "default": { "host": "a", "tls": {} } } }),
    ));
    sound(&vona(
        json!({ "connections": connections, "roles": { "redlock": { "connection": "c" } } }),
    ));
}

#[test]
fn vona_that_merges_its_configuration_takes_any_number_of_connections() {
    let app = json!({ "name": "shop", "framework": "vona", "configMerge": true, "configFrom": [{ "secretRef": { "name": "shop-config" } }] });
    let vona = |redis: Value| json!({ "app": app, "redis": redis });
    let connections = json!({
        "default": { "host": "a", "username": "u", "passwordSecretRef": { "name": "s", "key": "k" } },
        "b": { "host": "b", "db": 3 }, "c": { "host": "c", "db": 3 }, "d": { "host": "d" }, "e": { "host": "e", "db": 16 },
    });
    let roles = |redlock: &[&str]| {
        vona(json!({ "connections": connections, "roles": {
            "redlock": { "connections": redlock }, "queue": { "connection": "d" }, "cache": { "keyPrefix": "cache_mine:" }, "mine": {},
        } }))
    };
    let same = "a:6379/0";
    let mut expected: Vec<_> = [
        "broadcast",
        "cache",
        "default",
        "io",
        "limiter",
        "mine",
        "model",
        "summer",
        "worker",
    ]
    .map(|role| (role, same))
    .into();
    expected.insert(7, ("queue", "d:6379/0"));
    expected.insert(8, ("redlock", "b:6379/3,c:6379/3"));
    assert_eq!(endpoints(&roles(&["b", "c"])), pairs(&expected));
    let one = sound(&roles(&["b"]));
    assert!(one.config_merge && one.warnings.is_empty(), "{one:?}");
    let several = sound(&roles(&["b", "c", "d"])).warnings;
    assert!(
        several[0].contains("only the first one, b:6379"),
        "{several:?}"
    );
    let all = refusals(&roles(&["e"]));
    assert_eq!(all.len(), 1);
    assert!(
        all[0].to_string().contains("cannot be in database 16"),
        "{}",
        all[0]
    );
}

#[test]
fn work_needs_a_leader_and_a_leader_needs_masters() {
    let http = json!({ "http": { "path": "/x" } });
    let redis = json!({ "connections": { "b": { "host": "b" } }, "roles": { "cache": { "connection": "b" } } });
    let over =
        json!({ "redis": redis, "schedules": [{ "name": "s", "every": "5s", "target": http }] });
    let refusal = refusals(&over)[0].to_string();
    assert!(refusal.contains("add redis.roles.redlock"), "{refusal}");
    assert!(!sound(&json!({ "redis": redis })).needs_leader);
}

#[test]
fn an_even_number_of_masters_is_a_warning() {
    let redis = json!({ "connections": { "a": { "host": "a" }, "b": { "host": "b" } }, "roles": { "redlock": { "connections": ["a", "b"] } } });
    let validated = sound(&json!({ "redis": redis }));
    assert!(
        validated.warnings[0].contains("odd number"),
        "{:?}",
        validated.warnings
    );
}

#[test]
fn tick_policies_are_passed_to_the_agent() {
    let http = json!({ "http": { "path": "/x" } });
    let validated = sound(&json!({ "schedules": [
        { "name": "a", "every": "5s", "target": http },
        { "name": "b", "every": "5s", "target": http, "overlap": "CancelOther", "pauseOnFailure": true,
          "catchUp": { "policy": "Latest", "window": "8760h" } },
        { "name": "c", "every": "5s", "target": http, "overlap": "AllowAll", "catchUp": { "policy": "None" } },
    ] }));
    let [a, b, c] = &validated.schedules[..] else {
        panic!("three schedules")
    };
    let of = |schedule: &agent_config::Schedule| {
        (
            schedule.overlap,
            schedule.catch_up.policy,
            schedule.catch_up.window_ms,
            schedule.pause_on_failure,
        )
    };
    assert_eq!(of(a), (Overlap::Skip, CatchUpPolicy::All, 60_000, false));
    assert_eq!(
        of(b),
        (
            Overlap::CancelOther,
            CatchUpPolicy::Latest,
            8_760 * 3_600_000,
            true
        )
    );
    assert_eq!(
        of(c),
        (Overlap::AllowAll, CatchUpPolicy::None, 60_000, false)
    );
    // The stored hash of a paused schedule must not change.
    let text = serde_json::to_string(a).unwrap();
    assert!(
        !text.contains("catchUp") && !text.contains("pauseOnFailure") && !text.contains("triggers"),
        "{text}"
    );
}

#[test]
fn defaults_are_filled_in() {
    let http = json!({ "http": { "path": "/x" } });
    let validated = sound(&json!({
        "schedules": [{ "name": "s", "every": "5s", "target": http, "retry": { "initialDelay": "5m" } }],
        "startups": [{ "name": "a", "target": http }],
    }));
    let schedule = &validated.schedules[0];
    assert_eq!(
        (schedule.timeout_ms, schedule.time_zone.as_str()),
        (300_000, "UTC")
    );
    assert_eq!(
        (schedule.retry.limit, schedule.retry.max_delay_ms),
        (0, 300_000)
    );
    assert_eq!(
        (
            validated.startups[0].timeout_ms,
            validated.startups[0].retry.limit
        ),
        (600_000, 5)
    );
    assert_eq!(validated.agent.unwrap().election.ttl_ms, 2_500);
    assert_eq!(validated.app.port, 7002);
}

#[test]
fn targets_have_the_names_that_their_framework_uses() {
    let targets = |app: &Value, subdomain: &str| -> Vec<agent_config::target::Target> {
        let queue = json!({ "module": "shop-report", "queueName": "render", "subdomain": subdomain, "data": { "a": 1 } });
        let broadcast =
            json!({ "module": "shop-report", "broadcastName": "reload", "subdomain": subdomain });
        let schedule =
            |name: &str, target: Value| json!({ "name": name, "every": "5s", "target": target });
        let validated = sound(&json!({
            "app": app,
            "schedules": [
                schedule("q", json!({ "queue": queue })), schedule("b", json!({ "broadcast": broadcast })),
            ],
        }));
        validated
            .schedules
            .into_iter()
            .map(|schedule| schedule.target)
            .collect()
    };
    let named = |app: &Value, subdomain: &str| match &targets(app, subdomain)[..] {
        [
            agent_config::target::Target::Queue(queue),
            agent_config::target::Target::Broadcast(broadcast),
        ] => {
            assert_eq!(
                (&*queue.prefix, &*broadcast.channel),
                ("bull_shop:queue", "broadcast_shop:")
            );
            assert_eq!(
                (&*queue.subdomain, &*broadcast.subdomain),
                (subdomain, subdomain)
            );
            (
                queue.queue.clone(),
                queue.role.clone(),
                broadcast.role.clone(),
            )
        }
        other => panic!("{other:?}"),
    };
    let texts =
        |queue: &str, one: &str, other: &str| (queue.to_owned(), one.to_owned(), other.to_owned());
    let cabloy4 = json!({ "name": "shop", "framework": "cabloy4" });
    assert_eq!(
        named(&cabloy4, ""),
        texts("-||shop-report||render", "queue", "broadcast")
    );
    assert_eq!(
        named(&cabloy4, "t1"),
        texts("t1||shop-report||render", "queue", "broadcast")
    );
    let mut vona = json!({ "name": "shop", "framework": "vona", "configMerge": false });
    assert_eq!(
        named(&vona, ""),
        texts("-||shop-report.queue.render", "default", "default")
    );
    vona["configMerge"] = true.into();
    assert_eq!(
        named(&vona, ""),
        texts("-||shop-report.queue.render", "queue", "broadcast")
    );
}

#[test]
fn beans_are_run_by_the_module_of_the_app_for_the_tenants_that_are_named() {
    let of = |app: Value, tenants: Value| {
        let bean = json!({ "bean": { "module": "shop-report", "name": "schedule.nightly", "data": { "limit": 10 } } });
        let validated = sound(&json!({
            "app": app,
            "schedules": [{ "name": "s", "every": "30s", "tenants": tenants, "target": bean }],
            "startups": [{ "name": "t", "target": bean }],
        }));
        let targets = [
            validated.schedules[0].target.clone(),
            validated.startups[0].target.clone(),
        ];
        let [
            agent_config::target::Target::Bean(schedule),
            agent_config::target::Target::Bean(startup),
        ] = targets
        else {
            panic!("{targets:?}")
        };
        assert_eq!(
            (&*schedule.module, &*schedule.name),
            ("shop-report", "schedule.nightly")
        );
        assert_eq!(schedule.data, Some(json!({ "limit": 10 }).into()));
        assert_eq!(
            (&schedule.path, &startup.tenants),
            (&startup.path, &agent_config::target::Tenants::default())
        );
        (schedule.path, schedule.tenants)
    };
    let cabloy4 = json!({ "name": "shop", "framework": "cabloy4" });
    let (path, tenants) = of(cabloy4.clone(), json!(null));
    assert_eq!(
        (&*path, tenants),
        (
            "/api/cabloy/agent/run",
            agent_config::target::Tenants::default()
        )
    );
    assert_eq!(
        of(cabloy4.clone(), json!("Default")).1,
        agent_config::target::Tenants::default()
    );
    assert_eq!(
        of(cabloy4.clone(), json!("All")).1,
        agent_config::target::Tenants::Set(TenantSet::All)
    );
    assert_eq!(
        of(cabloy4, json!(["", "north"])).1,
        agent_config::target::Tenants::Listed(vec![String::new(), "north".into()])
    );
    let vona = json!({ "name": "shop", "framework": "vona", "beanPath": "/v1/cabloy/agent/run" });
    assert_eq!(of(vona, json!(null)).0, "/v1/cabloy/agent/run");
}

#[test]
fn a_pause_is_whole_seconds() {
    let app = |pause: &str| json!({ "app": { "name": "shop", "framework": "generic", "drain": { "pause": pause } } });
    assert_eq!(sound(&app("1m5s")).pause, Some(65));
    assert_eq!(sound(&json!({})).pause, None);
    assert_eq!(
        refusals(&app("1500ms")),
        [ValidationError::invalid(
            "app.drain.pause",
            "must be whole seconds, such as 5s"
        )]
    );
}

#[test]
fn invalid_headers_and_receivers_are_refused_with_their_field() {
    let header = |name: &str| json!({ "name": name, "value": "x" });
    let schedule = |name: &str, headers: Value| json!({ "name": name, "every": "5s", "target": { "http": { "path": "/", "headers": headers } } });
    let with = |headers| json!({ "schedules": [schedule("a", headers)] });
    let secret = |number| {
        let from = json!({ "secretKeyRef": { "name": format!("s{number}"), "key": "k" } });
        schedule(
            &format!("a{number}"),
            json!([{ "name": "A", "valueFrom": from }]),
        )
    };
    let notify = |receiver| json!({ "secretRef": { "name": "n" }, "receivers": [receiver] });
    let ops = |kind| notify(json!({ "name": "ops", "type": kind, "schedules": ["payrol"] }));
    for (over, message) in [
        (
            with(json!([header("Authorization:")])),
            "headers[0]: write the name of a header without a colon",
        ),
        (
            with(json!([header("Host"), header("host")])),
            "headers[1]: this header is listed twice",
        ),
        (
            with(json!([header("Idempotency-Key")])),
            "the agent sets this header itself",
        ),
        (
            with(json!([header("CE-Time")])),
            "the agent sets this header itself",
        ),
        (
            with(json!([{ "name": "A", "value": "a\r\nB: c" }])),
            "write a value of one line",
        ),
        (
            with(json!([{ "name": "A" }])),
            "exactly one of value and valueFrom",
        ),
        (
            json!({ "app": { "framework": "generic", "headers": [header("Content-Length")] } }),
            "app.headers[0]",
        ),
        (
            json!({ "schedules": (0..17).map(secret).collect::<Vec<_>>() }),
            "headers name 17 Secrets",
        ),
        (
            json!({ "notifications": ops("Slack") }),
            r#"receivers[ops].schedules: there is no schedule "payrol""#,
        ),
        (
            json!({ "notifications": ops("Heartbeat") }),
            "a heartbeat says only that the leader lives",
        ),
        (
            json!({ "notifications": notify(json!({ "name": "ops", "type": "Slack" })), "agent": { "enabled": false } }),
            "notifications: agents send them",
        ),
        (json!({ "history": { "runs": 1_001 } }), "history.runs"),
    ] {
        let requests = Requests {
            annotations: &BTreeMap::new(),
            accepted: &[],
        };
        let errors = spec(&over)
            .and_then(|spec| validate(&identity(), &spec, requests, Timestamp::UNIX_EPOCH))
            .expect_err(message);
        assert!(
            errors
                .iter()
                .any(|error| error.to_string().contains(message)),
            "{message}: {errors:?}"
        );
    }
}

/// Applies the requests in these annotations.
pub(crate) fn apply(
    validated: &mut ValidatedCluster,
    annotations: &BTreeMap<String, String>,
    accepted: &[String],
    now: Timestamp,
) {
    validated.requests = Requests {
        annotations,
        accepted,
    }
    .apply(
        &mut validated.schedules,
        &validated.startups,
        Watched {
            schedules: validated.guard.is_some(),
            queues: validated.queues.is_some(),
        },
        now,
    );
}

#[test]
fn a_generic_app_is_warned_of_a_role_that_resembles_queue() {
    let warnings = |roles: Value| {
        let redis = json!({ "host": "redis", "roles": roles });
        sound(&json!({ "app": { "framework": "generic" }, "redis": redis })).warnings
    };
    let [warning] = &warnings(json!({ "queues": {} }))[..] else {
        panic!("not one warning")
    };
    assert!(warning.starts_with("redis.roles.queues: "), "{warning}");
    assert!(warning.ends_with("rename it to queue"), "{warning}");
    for roles in [
        json!({ "queue": {} }),
        json!({ "queue": {}, "queue2": {} }),
        json!({ "reports": {} }),
    ] {
        assert_eq!(warnings(roles.clone()), [""; 0], "{roles}");
    }
}

#[test]
fn a_window_without_a_policy_runs_the_latest_tick_within_it() {
    let resolved = |catch_up: Value| {
        let target = json!({ "http": { "path": "/" } });
        let schedule = json!({ "name": "a", "every": "1m", "catchUp": catch_up, "target": target });
        sound(&json!({ "schedules": [schedule] })).schedules
    };
    assert_eq!(
        resolved(json!({ "window": "1h" })),
        resolved(json!({ "window": "1h", "policy": "Latest" }))
    );
    assert_eq!(resolved(json!({})), resolved(json!({ "policy": "All" })));
}
