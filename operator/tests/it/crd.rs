//! Tests of the CRD on a real API server. It accepts the examples. It refuses invalid resources, with a message that
//! names the field and says what to write instead.

use std::{path::Path, time::Duration};

use cabloy_crds::resource::CabloyCluster;
use cabloy_testkit::wait::until;
use cabloy_tests::cluster::Cluster;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::{
    Api, Client, CustomResourceExt, Error, ResourceExt,
    api::{Patch, PatchParams, PostParams},
};
use serde_json::{Value, json};

/// Installs the CRD from the repository, and waits until the API server serves it.
async fn install(client: &Client) {
    let text = std::fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../crds/cabloyclusters.yaml"),
    )
    .unwrap();
    let crd: CustomResourceDefinition = serde_yaml::from_str(&text).unwrap();
    let crds = Api::<CustomResourceDefinition>::all(client.clone());
    crds.patch(
        &crd.name_any(),
        &PatchParams::apply("test").force(),
        &Patch::Apply(&crd),
    )
    .await
    .unwrap();
    until(
        "the CRD to be established",
        Duration::from_secs(30),
        || async {
            crds.get(&crd.name_any()).await.is_ok_and(|crd| {
                crd.status.is_some_and(|status| {
                    status
                        .conditions
                        .unwrap_or_default()
                        .iter()
                        .any(|c| c.type_ == "Established" && c.status == "True")
                })
            })
        },
    )
    .await;
}

/// Sends an object to the API server without storing it. Validation is strict, as in `kubectl apply`.
///
/// Also checks that `cabloy plan --offline` decides as the API server does.
async fn admit(client: &Client, namespace: &str, object: &Value) -> Result<Value, String> {
    let resource = CabloyCluster::api_resource();
    let path = format!(
        "/apis/{}/{}/namespaces/{namespace}/{}?dryRun=All&fieldValidation=Strict",
        resource.group, resource.version, resource.plural
    );
    let request = http::Request::post(path)
        .header("content-type", "application/json")
        .body(serde_json::to_vec(object).unwrap())
        .unwrap();
    let answer = match client.request::<Value>(request).await {
        Ok(admitted) => Ok(admitted),
        Err(Error::Api(status)) => Err(status.message.clone()),
        Err(error) => panic!("the API server did not answer: {error}"),
    };
    let offline = cabloy_plan::read_file(&object.to_string()).err();
    assert_eq!(
        offline.is_none(),
        answer.is_ok(),
        "{object}\n{offline:?}\n{answer:?}"
    );
    answer
}

/// Returns the minimal resource with `changes` merged into it.
fn with(changes: &Value) -> Value {
    let mut object = json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
        "spec": {
            "app": {"name": "shop", "framework": "cabloy4"},
            "workloads": [{"name": "shop-web"}],
            "redis": {"connections": {"default": {"host": "redis"}}}
        }
    });
    merge(&mut object, changes);
    object
}

/// Applies a JSON merge patch (RFC 7396).
fn merge(target: &mut Value, patch: &Value) {
    match (target, patch) {
        (target, Value::Object(patch)) => {
            if !target.is_object() {
                *target = json!({});
            }
            for (key, value) in patch {
                if value.is_null() {
                    target.as_object_mut().unwrap().remove(key);
                } else {
                    merge(&mut target[key], value);
                }
            }
        }
        (target, patch) => *target = patch.clone(),
    }
}

fn schedule(fields: &Value) -> Value {
    let mut schedule =
        json!({"name": "tick", "every": "30s", "target": {"http": {"path": "/tick"}}});
    merge(&mut schedule, fields);
    json!({"spec": {"schedules": [schedule]}})
}

/// Returns a schedule with a target other than an HTTP call.
fn target(target: &Value) -> Value {
    let mut target = target.clone();
    target["http"] = Value::Null;
    schedule(&json!({"target": target}))
}

fn startup(fields: &Value) -> Value {
    let mut startup = json!({"name": "migrate", "target": {"http": {"path": "/migrate"}}});
    merge(&mut startup, fields);
    json!({"spec": {"startups": [startup]}})
}

fn app(fields: &Value) -> Value {
    json!({"spec": {"app": fields}})
}

fn with_app(fields: &Value, mut changes: Value) -> Value {
    changes["spec"]["app"] = fields.clone();
    changes
}

fn workload(fields: &Value) -> Value {
    let mut workload = json!({"name": "shop-web"});
    merge(&mut workload, fields);
    json!({"spec": {"workloads": [workload]}})
}

/// Replaces the connections of the minimal resource.
fn connections(connections: &Value) -> Value {
    let mut all = json!({"default": null});
    for (name, fields) in connections.as_object().unwrap() {
        all[name] = fields.clone();
    }
    json!({"spec": {"redis": {"connections": all}}})
}

fn connection(fields: &Value) -> Value {
    json!({"spec": {"redis": {"connections": {"default": fields}}}})
}

fn roles(fields: &Value) -> Value {
    json!({"spec": {"redis": {"roles": fields}}})
}

#[tokio::test]
async fn the_examples_are_admitted() {
    let client = Cluster::control_plane().client().await;
    install(&client).await;
    let mut seen = 0;
    for entry in
        std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples")).unwrap()
    {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "yaml") {
            continue;
        }
        for document in std::fs::read_to_string(&path).unwrap().split("\n---\n") {
            let object: Value = serde_yaml::from_str(document).unwrap();
            if object["kind"] == "CabloyCluster" {
                admit(&client, "default", &object)
                    .await
                    .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
                seen += 1;
            }
        }
    }
    assert!(
        seen >= 2,
        "the least and the full resource are among the examples"
    );
}

/// Returns the connections that the guide shows for the Secrets of operators and Helm charts.
fn documented_secrets() -> Vec<Value> {
    let guide = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/redis.md");
    let guide = std::fs::read_to_string(guide).unwrap();
    let (_, table) = guide
        .split_once("| Secret of | Write |\n|---|---|\n")
        .unwrap();
    let rows = table.lines().take_while(|line| line.starts_with('|'));
    let connection_of = |row: &str| {
        let (_, fields) = row.trim_end_matches('|').rsplit_once('|').unwrap();
        let fields: Vec<_> = fields.split('`').skip(1).step_by(2).collect();
        let fields = fields.join(", ").replace("port: …", "port: 1");
        let yaml = format!("{{{}}}", fields.replace('…', "x"));
        let mut fields: Value = serde_yaml::from_str(&yaml).unwrap();
        // Removes the host of the minimal resource, unless the row has one.
        _ = fields
            .as_object_mut()
            .unwrap()
            .entry("host")
            .or_insert(Value::Null);
        connection(&fields)
    };
    rows.map(connection_of).collect()
}

#[tokio::test]
async fn good_resources_are_admitted() {
    let client = Cluster::control_plane().client().await;
    install(&client).await;
    let secrets = documented_secrets();
    assert!(secrets.len() > 5, "{secrets:?}");
    let good = [
        json!({}),
        app(&json!({"name": "Shop_2.x-y", "port": 8080, "healthPath": "/health?deep=1"})),
        app(
            &json!({"framework": "vona", "configMerge": true, "configFrom": [{"secretRef": {"name": "x"}}]}),
        ),
        workload(
            &json!({"kind": "DaemonSet", "container": "app", "elect": false, "nodeOptions": "--title='x'"}),
        ),
        json!({"spec": {"workloads": [{"name": "web"}, {"name": "web", "kind": "StatefulSet"}]}}),
        connection(&json!({"host": "10.0.0.7", "port": 6380, "db": 15})),
        connection(&json!({"host": "fd00::7"})),
        connection(&json!({"host": "redis-0.redis.prod.svc.cluster.local"})),
        connection(
            &json!({"tls": {"caSecretRef": {"name": "ca", "key": "ca.crt"}, "certSecretRef": {"name": "shop-client"}}}),
        ),
        connection(&json!({
            "username": "shop", "secretRef": {"name": "x", "keys": {"password": "p", "ca": "ca", "cert": "c", "key": "k"}}, "tls": {}
        })),
        connection(&json!({"username": "shop", "secretRef": {"name": "x"}})),
        connection(&json!({"host": null, "port": 6380, "secretRef": {"name": "x"}})),
        connection(
            &json!({"host": null, "secretRef": {"name": "x", "keys": {"url": "REDIS_URL"}}}),
        ),
        connection(&json!({
            "host": null, "tls": {}, "secretRef": {"name": "x", "keys": {"host": "h", "port": "p", "username": "u", "password": "w", "ca": "ca"}}
        })),
        connection(&json!({
            "host": null, "sentinel": {"masterName": "m", "nodes": [{"host": "s"}], "passwordSecretRef": {"name": "s", "key": "k"}},
            "db": 1, "tls": {}
        })),
        roles(&json!({
            "cache": {"db": 3, "keyPrefix": "c:"}, "sessionStore": {"host": "other"},
            "auth": {"move": "Copy"}, "queue": {"move": "None"},
            "redlock": {"connections": ["default"]}
        })),
        schedule(&json!({"every": null, "cron": "0 3 * * MON-FRI", "timeZone": "Europe/Berlin"})),
        schedule(
            &json!({"every": null, "cron": "*/5 * * * * *", "overlap": "Skip", "suspend": true}),
        ),
        schedule(&json!({
            "overlap": "CancelOther", "catchUp": {"window": "8760h", "policy": "Latest"}, "pauseOnFailure": true
        })),
        schedule(&json!({"overlap": "AllowAll", "catchUp": {"policy": "None"}})),
        json!({"spec": {
            "calendars": [{"name": "china", "holidays": ["2026-10-01/2026-10-07"], "workdays": ["2026-10-10"]}],
            "schedules": [{"name": "a", "cron": "@daily", "calendar": "china", "target": {"http": {"path": "/a"}}}]
        }}),
        schedule(&json!({
            "retry": {"limit": 0, "factor": 1.5}, "target": {"http": {"path": "/a/b?c=d", "body": [1, "x", null]}}
        })),
        target(
            &json!({"queue": {"module": "shop-report", "queueName": "render", "subdomain": "", "data": [1, null]}}),
        ),
        target(&json!({"queue": {
            "module": "m", "queueName": "q", "queueNameSub": "a.b c", "jobName": "hourly", "subdomain": "t1",
            "jobOptions": {"attempts": 3, "backoff": {"type": "exponential", "delay": "5s"}, "removeOnComplete": true}
        }})),
        target(&json!({"broadcast": {"module": "shop-report", "broadcastName": "refresh"}})),
        startup(&json!({"run": "OncePerPod", "gate": "None", "timeout": "1h30m"})),
        json!({"spec": {"agent": {"enabled": false}}}),
        json!({"spec": {"agent": {"tracing": {"endpoint": "http://[fd00::7]:4318"}}}}),
        json!({"spec": {"redis": {"connections": null, "host": "redis.prod.svc.cluster.local.", "port": 6380, "db": 1, "tls": {}}}}),
        schedule(
            &json!({"every": "365d", "timeout": "1d", "catchUp": {"window": "1d12h", "policy": "All"}}),
        ),
        schedule(&json!({"every": null, "cron": "@Midnight"})),
        json!({"spec": {
            "app": {"name": null},
            "redis": {"host": "redis", "connections": null, "roles": {"cache": {"db": 1}}}
        }}),
    ];
    for changes in good.iter().chain(&secrets) {
        if let Err(error) = admit(&client, "default", &with(changes)).await {
            panic!("refused: {changes}\n{error}");
        }
    }
}

#[tokio::test]
#[expect(clippy::too_many_lines, reason = "a table")]
async fn invalid_resources_are_rejected_with_the_field_and_the_fix() {
    let client = Cluster::control_plane().client().await;
    install(&client).await;
    // An invalid change, then the field and the fix that the message must name.
    let bad: Vec<(Value, &str, &str)> = vec![
        (
            json!({"metadata": {"name": "a-name-of-more-than-forty-characters-in-all"}}),
            "metadata.name",
            "at most 40",
        ),
        (json!({"spec": null}), "spec", "Required value"),
        (
            app(&json!({"name": ""})),
            "spec.app.name",
            "name in the app's package.json",
        ),
        (
            app(&json!({"name": "my shop"})),
            "spec.app.name",
            "letters, digits",
        ),
        (app(&json!({"name": "x".repeat(64)})), "spec.app.name", "63"),
        (
            app(&json!({"framework": null})),
            "spec.app.framework",
            "Required value",
        ),
        (
            app(&json!({"framework": "v5"})),
            "spec.app.framework",
            r#"supported values: "cabloy4", "vona", "generic""#,
        ),
        (
            app(&json!({"port": 0})),
            "spec.app.port",
            "greater than or equal to 1",
        ),
        (
            app(&json!({"port": 70000})),
            "spec.app.port",
            "less than or equal to 65535",
        ),
        (app(&json!({"port": "7002"})), "spec.app.port", "integer"),
        (
            app(&json!({"port": 7070})),
            "spec.app.port",
            "port of the agent",
        ),
        (
            app(&json!({"healthPath": "healthz"})),
            "spec.app.healthPath",
            "begins with '/'",
        ),
        (
            app(
                &json!({"framework": "vona", "configMerge": false, "configFrom": [{"secretRef": {"name": "x"}}]}),
            ),
            "spec.app",
            "of vona with configMerge",
        ),
        (
            app(&json!({"framework": "cabloy4", "configMerge": true})),
            "spec.app",
            "is for framework vona: remove it",
        ),
        (
            app(&json!({"configFrom": [{"secretRef": {"name": "Not A Name"}}]})),
            "spec.app.configFrom[0].secretRef.name",
            "lower-case",
        ),
        (
            app(&json!({"framework": "generic", "warmUp": true})),
            "spec.app",
            "are for framework cabloy4",
        ),
        (
            app(&json!({"warmUp": false, "tenants": ["acme"]})),
            "spec.app",
            "set warmUp to true",
        ),
        (
            app(&json!({"drain": {"pause": "500ms"}})),
            "spec.app.drain.pause",
            "whole seconds",
        ),
        (
            app(&json!({"tenants": ["-acme"]})),
            "spec.app.tenants",
            "names of tenants",
        ),
        (
            app(&json!({"tenants": ["acme", "acme"]})),
            "spec.app.tenants[1]",
            "Duplicate value",
        ),
        (
            app(&json!({"colour": "red"})),
            "spec.app.colour",
            "unknown field",
        ),
        (
            json!({"spec": {"workloads": []}}),
            "spec.workloads",
            "at least 1",
        ),
        (
            json!({"spec": {"workloads": [{"name": "a"}, {"name": "a", "kind": "Deployment"}]}}),
            "spec.workloads",
            "remove the repeated one",
        ),
        (
            workload(&json!({"kind": "Pod"})),
            "spec.workloads[0].kind",
            r#""Deployment", "StatefulSet", "DaemonSet""#,
        ),
        (
            workload(&json!({"name": "Web"})),
            "spec.workloads[0].name",
            "lower-case",
        ),
        (
            workload(&json!({"container": "cabloy-agent"})),
            "spec.workloads[0].container",
            "the app's container",
        ),
        (
            workload(&json!({"nodeOptions": "--a\n--b"})),
            "spec.workloads[0].nodeOptions",
            "one line",
        ),
        (
            connections(&json!({})),
            "spec.redis.connections",
            "at least 1",
        ),
        (
            connections(&json!({"Main": {"host": "x"}})),
            "spec.redis.connections",
            "lower-case",
        ),
        (
            connection(&json!({"host": null})),
            "spec.redis.connections",
            "write one of host, sentinel and secretRef.keys.host",
        ),
        (
            connection(&json!({"sentinel": {"masterName": "m", "nodes": [{"host": "s"}]}})),
            "spec.redis.connections",
            "write one of host, sentinel and secretRef.keys.host",
        ),
        (
            connection(&json!({"host": "redis://redis:6379"})),
            "host",
            "remove redis://",
        ),
        (
            connection(&json!({"host": "redis:6379"})),
            "host",
            "write the port in port",
        ),
        (
            connection(&json!({"port": 65536})),
            "spec.redis.connections.default.port",
            "65535",
        ),
        (
            connection(&json!({"db": -1})),
            "spec.redis.connections.default.db",
            "greater than or equal to 0",
        ),
        (
            connection(&json!({"username": "shop"})),
            "spec.redis.connections",
            "username needs passwordSecretRef",
        ),
        (
            connection(
                &json!({"secretRef": {"name": "x"}, "passwordSecretRef": {"name": "s", "key": "k"}}),
            ),
            "spec.redis.connections",
            "remove passwordSecretRef",
        ),
        (
            connection(&json!({"secretRef": {"name": "x", "keys": {"ca": "ca.crt"}}})),
            "spec.redis.connections",
            "add tls: {}",
        ),
        (
            connection(
                &json!({"secretRef": {"name": "x", "keys": {"cert": "tls.crt"}}, "tls": {}}),
            ),
            "secretRef.keys",
            "cert and key go together",
        ),
        (
            connection(&json!({
                "secretRef": {"name": "x", "keys": {"ca": "ca.crt"}}, "tls": {"caSecretRef": {"name": "s", "key": "k"}}
            })),
            "spec.redis.connections",
            "write each certificate once",
        ),
        (
            connection(&json!({"secretRef": {"name": "x", "keys": {"host": "host"}}})),
            "spec.redis.connections",
            "write one of host, sentinel and secretRef.keys.host",
        ),
        (
            connection(
                &json!({"host": null, "secretRef": {"name": "x", "keys": {"password": "p"}}}),
            ),
            "spec.redis.connections",
            "write one of host, sentinel and secretRef.keys.host",
        ),
        (
            connection(&json!({"secretRef": {"name": "x", "keys": {"port": "port"}}})),
            "secretRef.keys",
            "port goes with host",
        ),
        (
            connection(
                &json!({"host": null, "secretRef": {"name": "x", "keys": {"url": "u", "host": "h"}}}),
            ),
            "secretRef.keys",
            "url has the host already",
        ),
        (
            connection(
                &json!({"host": null, "port": 1, "secretRef": {"name": "x", "keys": {"host": "h", "port": "p"}}}),
            ),
            "spec.redis.connections",
            "write port and username once",
        ),
        (
            connection(&json!({"username": "a b", "passwordSecretRef": {"name": "s", "key": "k"}})),
            "username",
            "ACL user",
        ),
        (
            connection(&json!({"passwordSecretRef": {"name": "s"}})),
            "spec.redis.connections.default.passwordSecretRef.key",
            "Required value",
        ),
        (
            connection(&json!({"passwordSecretRef": {"name": "s", "key": "a/b"}})),
            "passwordSecretRef.key",
            "must be a key of the Secret",
        ),
        (
            connection(&json!({"password": "hunter2"})),
            "spec.redis.connections.default.password",
            "unknown field",
        ),
        (
            connections(&json!({"c": {"cluster": {"nodes": [{"host": "a"}]}}})),
            "spec.redis.connections.c.cluster",
            "unknown field",
        ),
        (
            connections(&json!({"s": {"sentinel": {"masterName": "m", "nodes": []}}})),
            "spec.redis.connections.s.sentinel.nodes",
            "at least 1",
        ),
        (
            connections(
                &json!({"s": {"sentinel": {"masterName": "m", "nodes": [{"host": "a"}]}, "port": 1}}),
            ),
            "spec.redis.connections",
            "port goes with host",
        ),
        (
            roles(&json!({"cache": {"connection": "nowhere"}})),
            "roles.<role>.connection",
            "add the connection",
        ),
        (
            roles(&json!({"redlock": {"connections": ["default", "nowhere"]}})),
            "roles.redlock.connections",
            "add the connections",
        ),
        (
            roles(&json!({"redlock": {"connections": ["default", "default"]}})),
            "connections[1]",
            "Duplicate value",
        ),
        (
            roles(&json!({"redlock": {"connections": []}})),
            "spec.redis.roles.redlock.connections",
            "at least 1",
        ),
        (
            roles(&json!({"redlock": {"connections": ["default"], "db": 1}})),
            "spec.redis.roles",
            "connections stands alone",
        ),
        (
            roles(&json!({"cache": {"connections": ["default"]}})),
            "only roles.redlock takes connections",
            "write connection",
        ),
        (
            roles(&json!({"queue": {"keyPrefix": "q:"}})),
            "keyPrefix",
            "remove it",
        ),
        (
            roles(&json!({"broadcast": {"keyPrefix": "q:"}})),
            "keyPrefix",
            "remove it",
        ),
        (
            roles(&json!({"queue": {"move": "Copy"}})),
            "move: Copy is not for the roles queue",
            "remove it",
        ),
        (
            roles(&json!({"redlock": {"move": "None"}})),
            "move: Copy is not for the roles",
            "remove it",
        ),
        (
            roles(&json!({"io": {"keyPrefix": "a\u{7}"}})),
            "keyPrefix",
            "printable ASCII",
        ),
        (
            roles(&json!({"io": {"username": "x"}})),
            "spec.redis.roles",
            "username needs passwordSecretRef",
        ),
        (
            roles(&json!({"io": {"connection": "default", "host": "x"}})),
            "spec.redis.roles",
            "inherits nothing",
        ),
        (
            json!({"spec": {"redis": {"host": "x"}}}),
            "spec.redis",
            "short form of connections.default",
        ),
        (
            json!({"spec": {"redis": {"connections": null}}}),
            "spec.redis",
            "write host or connections",
        ),
        (
            roles(&json!({"my role": {}})),
            "spec.redis.roles",
            "letters, digits",
        ),
        (
            roles(&json!({"Cache": {}, "cache": {}})),
            "spec.redis.roles",
            "upper and lower case",
        ),
        (
            json!({"spec": {"redis": {
                "connections": {"default": null, "main": {"host": "x"}}, "roles": {"cache": {"db": 1}}
            }}}),
            "connections.default",
            "add it",
        ),
        (
            json!({"spec": {"nativeSchedules": "Watch"}}),
            "spec.nativeSchedules",
            r#""Guard", "Ignore""#,
        ),
        (
            json!({"spec": {"nativeSchedules": "Guard", "app": {"framework": "generic"}}}),
            "nativeSchedules",
            "write Ignore",
        ),
        (
            json!({"spec": {"nativeSchedules": "Guard", "agent": {"enabled": false}}}),
            "nativeSchedules",
            "to true",
        ),
        (
            json!({"spec": {
                "nativeSchedules": "Guard",
                "redis": {"connections": {"default": null, "main": {"host": "x"}}, "roles": {"redlock": {"connection": "main"}}}
            }}),
            "nativeSchedules",
            "add them to redis.roles",
        ),
        (
            json!({"spec": {"nativeSchedules": "Ignore", "nativeScheduleHistory": {"failed": 1}}}),
            "nativeScheduleHistory",
            "to Guard",
        ),
        (
            json!({"spec": {"nativeSchedules": "Guard", "nativeScheduleHistory": {"failed": -1}}}),
            "spec.nativeScheduleHistory.failed",
            "greater than or equal to 0",
        ),
        (
            json!({"spec": {"agent": {"update": "Never"}}}),
            "spec.agent.update",
            r#""WithRollout", "Manual""#,
        ),
        (
            json!({"spec": {"agent": {"election": {"ttl": "100ms"}}}}),
            "spec.agent.election.ttl",
            "between 1s and 5m",
        ),
        (
            json!({"spec": {"agent": {"election": {"ttl": "10"}}}}),
            "spec.agent.election.ttl",
            "such as 30s",
        ),
        (
            json!({"spec": {"agent": {"election": {"ttl": 10}}}}),
            "spec.agent.election.ttl",
            "string",
        ),
        (
            json!({"spec": {"agent": {"tracing": {"endpoint": "https://otel:4318"}}}}),
            "spec.agent.tracing.endpoint",
            "agents speak no TLS",
        ),
        (
            json!({"spec": {"agent": {"tracing": {"endpoint": "http://otel"}}}}),
            "endpoint",
            "http://<host>:<port>",
        ),
        (
            json!({"spec": {"agent": {"tracing": {"endpoint": "http://otel:4318", "sampleRatio": 1.5}}}}),
            "spec.agent.tracing.sampleRatio",
            "less than or equal to 1",
        ),
        (
            json!({"spec": {
                "agent": {"enabled": false},
                "schedules": [{"name": "a", "every": "1s", "target": {"http": {"path": "/"}}}]
            }}),
            "agent.enabled",
            "set agent.enabled to true",
        ),
        (
            json!({"spec": {
                "redis": {"connections": {"default": null, "main": {"host": "x"}}},
                "schedules": [{"name": "a", "every": "1s", "target": {"http": {"path": "/"}}}]
            }}),
            "redis.roles.redlock",
            "add redis.roles.redlock",
        ),
        (
            schedule(&json!({"name": "Nightly Report"})),
            "spec.schedules[0].name",
            "such as nightly-report",
        ),
        (
            schedule(&json!({"every": null})),
            "spec.schedules[0]",
            "exactly one of cron and every",
        ),
        (
            schedule(&json!({"cron": "@daily"})),
            "spec.schedules[0]",
            "exactly one of cron and every",
        ),
        (
            schedule(&json!({"every": null, "cron": "* * *"})),
            "spec.schedules[0].cron",
            "5 or 6 fields",
        ),
        (
            schedule(&json!({"every": "10ms"})),
            "spec.schedules[0].every",
            "between 1s",
        ),
        (
            schedule(&json!({"every": "1w"})),
            "spec.schedules[0].every",
            "units ms, s, m, h or d",
        ),
        (
            schedule(&json!({"every": "365d1s"})),
            "spec.schedules[0].every",
            "between 1s and 8760h",
        ),
        (
            schedule(&json!({"timeout": "1d1s"})),
            "spec.schedules[0].timeout",
            "between 1s and 24h",
        ),
        (
            schedule(&json!({"timeout": "24h1ms"})),
            "spec.schedules[0].timeout",
            "between 1s and 24h",
        ),
        (
            schedule(&json!({"every": null, "cron": "@every 5m"})),
            "spec.schedules[0].cron",
            "every: 5m",
        ),
        (
            json!({"spec": {"redis": {"port": 6380}}}),
            "spec.redis",
            "go with host",
        ),
        (
            schedule(&json!({"timeZone": "UTC"})),
            "spec.schedules[0]",
            "timeZone goes with cron",
        ),
        (
            schedule(&json!({"overlap": "Queue"})),
            "spec.schedules[0].overlap",
            "Skip",
        ),
        (
            schedule(&json!({"catchUp": {"window": "8761h", "policy": "All"}})),
            "spec.schedules[0].catchUp.window",
            "at most 8760h",
        ),
        (
            schedule(&json!({"catchUp": {"policy": "Oldest"}})),
            "spec.schedules[0].catchUp.policy",
            r#""None", "Latest", "All""#,
        ),
        (
            schedule(&json!({"pauseOnFailure": "yes"})),
            "spec.schedules[0].pauseOnFailure",
            "boolean",
        ),
        (
            schedule(&json!({"jitter": "25h"})),
            "spec.schedules[0].jitter",
            "at most 24h",
        ),
        (
            schedule(&json!({"timeout": "0s"})),
            "spec.schedules[0].timeout",
            "between 1s and 24h",
        ),
        (
            schedule(&json!({"onTimeout": "Ignore"})),
            "spec.schedules[0].onTimeout",
            r#""Fail", "Retry""#,
        ),
        (
            schedule(&json!({"retry": {"limit": -1}})),
            "spec.schedules[0].retry.limit",
            "greater than or equal to 0",
        ),
        (
            schedule(&json!({"retry": {"factor": 0.5}})),
            "spec.schedules[0].retry.factor",
            "greater than or equal to 1",
        ),
        (
            schedule(&json!({"calendar": "china"})),
            "spec.schedules[0]",
            "write a cron expression",
        ),
        (
            schedule(&json!({"every": null, "cron": "@daily", "calendar": "china"})),
            "spec",
            "add the calendar",
        ),
        (
            json!({"spec": {"calendars": [{"name": "china", "holidays": ["1 October"]}]}}),
            "spec.calendars[0].holidays[0]",
            "such as 2026-10-01",
        ),
        (
            schedule(&json!({"takesOver": "nightly"})),
            "spec.schedules[0].takesOver",
            "<module>.<schedule>",
        ),
        (
            schedule(&json!({"target": null})),
            "spec.schedules[0].target",
            "Required value",
        ),
        (
            schedule(&json!({"target": {"http": null}})),
            "spec.schedules[0].target",
            "exactly one of http, command, bean, queue and broadcast",
        ),
        (
            schedule(&json!({"target": {"bean": {"module": "m", "name": "n"}}})),
            "spec.schedules[0].target",
            "exactly one of http, command, bean, queue and broadcast",
        ),
        (
            schedule(&json!({"target": {"http": null, "bean": {"module": "m", "name": "a b"}}})),
            "spec.schedules[0].target.bean.name",
            "must be the name that the app uses",
        ),
        (
            schedule(&json!({"target": {"http": {"path": "http://other/x"}}})),
            "spec.schedules[0].target.http.path",
            "begins with '/'",
        ),
        (
            schedule(&json!({"target": {"http": {"method": "FETCH"}}})),
            "spec.schedules[0].target.http.method",
            r#""POST""#,
        ),
        (
            target(&json!({"queue": {"module": "shop:report", "queueName": "q"}})),
            "spec.schedules[0].target.queue.module",
            "such as shop-report",
        ),
        (
            target(&json!({"queue": {"module": "m", "queueName": ""}})),
            "spec.schedules[0].target.queue.queueName",
            "letters, digits",
        ),
        (
            target(&json!({"queue": {"module": "m", "queueName": "q", "subdomain": "~"}})),
            "spec.schedules[0].target.queue.subdomain",
            "empty for the default one",
        ),
        (
            target(
                &json!({"queue": {"module": "m", "queueName": "q", "jobOptions": {"attempts": 0}}}),
            ),
            "spec.schedules[0].target.queue.jobOptions.attempts",
            "greater than or equal to 1",
        ),
        (
            target(
                &json!({"queue": {"module": "m", "queueName": "q", "jobOptions": {"backoff": {"delay": "1s"}}}}),
            ),
            "spec.schedules[0].target.queue.jobOptions",
            "backoff goes with attempts",
        ),
        (
            target(
                &json!({"queue": {"module": "m", "queueName": "q", "jobOptions": {"jobId": "mine"}}}),
            ),
            "spec.schedules[0].target.queue.jobOptions.jobId",
            "unknown field",
        ),
        (
            target(&json!({"broadcast": {"module": "m"}})),
            "spec.schedules[0].target.broadcast.broadcastName",
            "Required value",
        ),
        (
            with_app(
                &json!({"framework": "generic"}),
                target(&json!({"broadcast": {"module": "m", "broadcastName": "b"}})),
            ),
            "framework generic has none",
            "write target.http",
        ),
        (
            with_app(
                &json!({"framework": "generic"}),
                target(&json!({"bean": {"module": "m", "name": "schedule.b"}})),
            ),
            "framework generic has none",
            "write target.http",
        ),
        (
            with_app(
                &json!({"framework": "generic"}),
                startup(
                    &json!({"target": {"http": null, "bean": {"module": "m", "name": "startup.b"}}}),
                ),
            ),
            "the target bean is one of CabloyJS",
            "write target.http",
        ),
        (
            app(&json!({"framework": "generic", "beanPath": "/run"})),
            "spec.app",
            "framework generic has none",
        ),
        (
            app(&json!({"beanPath": "run"})),
            "spec.app.beanPath",
            "begins with '/'",
        ),
        (
            startup(&json!({"target": {"http": null, "queue": {"module": "m", "queueName": "q"}}})),
            "spec.startups[0].target.queue",
            "unknown field",
        ),
        (
            json!({"spec": {"schedules": [
                {"name": "a", "every": "1s", "target": {"http": {"path": "/"}}},
                {"name": "a", "every": "2s", "target": {"http": {"path": "/"}}}
            ]}}),
            "spec.schedules[1]",
            "Duplicate value",
        ),
        (
            startup(&json!({"run": "Pod"})),
            "spec.startups[0].run",
            r#""OncePerRevision", "OncePerPod""#,
        ),
        (
            startup(&json!({"gate": "Closed"})),
            "spec.startups[0].gate",
            r#""Ready", "None""#,
        ),
        (
            startup(&json!({"revision": "a b"})),
            "spec.startups[0].revision",
            "such as v42",
        ),
        (
            startup(&json!({"run": "OncePerPod", "revision": "v1"})),
            "spec.startups[0]",
            "revision goes with run: OncePerRevision",
        ),
        (
            startup(&json!({"after": ["migrate"]})),
            "spec.startups[0]",
            "must not name the task itself",
        ),
        (
            startup(&json!({"after": ["seed"]})),
            "startups[].after",
            "add the task",
        ),
        (
            startup(&json!({"timeout": "25h"})),
            "spec.startups[0].timeout",
            "between 1s and 24h",
        ),
        (
            json!({"spec": {"rollout": {"onRedisChange": "Never"}}}),
            "spec.rollout.onRedisChange",
            r#""Restart", "Manual""#,
        ),
        (
            json!({"spec": {"deletionPolicy": "Keep"}}),
            "spec.deletionPolicy",
            r#""Withdraw", "Orphan""#,
        ),
    ];
    assert!(bad.len() >= 40);
    let mut wrong = Vec::new();
    for (changes, field, remedy) in &bad {
        match admit(&client, "default", &with(changes)).await {
            Ok(_) => wrong.push(format!("admitted: {changes}")),
            Err(message) if message.contains(field) && message.contains(remedy) => {}
            Err(message) => wrong.push(format!(
                "{changes}\n  wanted {field:?} and {remedy:?}\n  got {message}"
            )),
        }
    }
    assert!(
        wrong.is_empty(),
        "{} of {}:\n{}",
        wrong.len(),
        bad.len(),
        wrong.join("\n")
    );
}

#[tokio::test]
async fn the_name_of_the_app_cannot_be_changed() {
    let cluster = Cluster::control_plane();
    let client = cluster.client().await;
    install(&client).await;
    let namespace = cluster.namespace("immutable").await;
    let api = Api::<CabloyCluster>::namespaced(client, &namespace);
    let object: CabloyCluster = serde_json::from_value(with(&json!({}))).unwrap();
    api.create(&PostParams::default(), &object).await.unwrap();
    let patch = Patch::Merge(json!({"spec": {"app": {"name": "other"}}}));
    let error = api
        .patch("shop", &PatchParams::default(), &patch)
        .await
        .expect_err("the name is immutable")
        .to_string();
    assert!(
        error.contains("spec.app.name") && error.contains("delete the CabloyCluster"),
        "{error}"
    );
}

#[tokio::test]
async fn rules_hold_for_former_names_too() {
    let client = Cluster::control_plane().client().await;
    install(&client).await;
    let former = |generation| json!({"framework": null, "generation": generation});
    let bean = || target(&json!({"bean": {"module": "a-b", "name": "schedule.c"}}));
    assert!(
        admit(&client, "default", &with(&with_app(&former("v4"), bean())))
            .await
            .is_ok()
    );
    for (changes, message) in [
        (with_app(&former("generic"), bean()), "generic"),
        (app(&json!({"framework": null})), "framework"),
        (app(&json!({"generation": "v4"})), "remove generation"),
        (
            schedule(&json!({"onUnknown": "Skip", "onTimeout": "Fail"})),
            "remove onUnknown",
        ),
        (
            startup(&json!({"scope": "Instance", "revision": "1"})),
            "revision",
        ),
    ] {
        let error = admit(&client, "default", &with(&changes))
            .await
            .unwrap_err();
        assert!(
            error.contains(message) && !error.contains("no such key"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn kubectl_reads_the_crd_as_it_was_generated() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crds/cabloyclusters.yaml");
    let file = format!("--filename={}", file.display());
    let read = Cluster::control_plane()
        .kubectl(&["create", "--dry-run=client", "--output=json", &file])
        .await;
    let read: CustomResourceDefinition = serde_json::from_str(&read.stdout).unwrap();
    let generated: CustomResourceDefinition =
        serde_json::from_value(cabloy_crds::resource::crd()).unwrap();
    assert_eq!(read.spec, generated.spec);
}

#[tokio::test]
async fn a_resource_that_no_operator_has_seen_is_behind_its_generation() {
    let client = Cluster::control_plane().client().await;
    install(&client).await;
    let object = json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": { "name": "unseen" },
        "spec": { "app": { "framework": "generic" }, "workloads": [{ "name": "web" }], "redis": { "host": "redis" } },
    });
    let admitted = admit(&client, "default", &object).await.unwrap();
    assert_eq!(admitted["status"], json!({ "observedGeneration": -1 }));
}
