//! Manifests of the app, its Redis servers and its resource, as a user deploys them.

use std::path::Path;

use cabloy_testkit::npm;
use serde_json::{Value, json};

use super::{Config, adoption, night, own_settings::OwnSettings};
use crate::testbed::{redis_manifest, shop_manifest};

/// Redis servers of the app. Service `redis-main` leads to `redis-main` or `redis-standby`, which swap roles in a
/// failover.
pub const SERVERS: [&str; 6] = [
    "lock-a",
    "lock-b",
    "lock-c",
    "redis-other",
    "redis-main",
    "redis-standby",
];

/// File in the pod of a Redis server that shifts its clock.
pub const CLOCK: &str = "/dev/shm/clock";

/// Number of shards of schedule `part`.
pub const SHARDS: i32 = 2;

/// Interval of schedule `report`, in seconds.
pub const REPORT_EVERY: i64 = 5;

/// Timeout of schedule `report`, in seconds.
pub const REPORT_TIMEOUT: i64 = 4;

/// Time in seconds for which a tick of schedule `report` can be caught up.
pub const REPORT_WINDOW: i64 = 30;

/// Returns the start of all passwords after `changes` changes.
pub fn password(changes: u32) -> String {
    format!("password-{changes}")
}

/// Returns the name of the Secret with the password of a server. That password ends with the name, so each server has
/// its own. A replica has that of its master.
pub fn secret_of(server: &str) -> &str {
    match server {
        "redis-standby" => "redis-main",
        name => name,
    }
}

/// Returns the Secrets with the passwords after `changes` changes.
pub fn secrets(changes: u32) -> Vec<Value> {
    let names = SERVERS
        .iter()
        .filter(|server| secret_of(server) == **server);
    let start = password(changes);
    names
        .map(|name| secret(name, &json!({"password": format!("{start}-{name}")})))
        .collect()
}

/// Returns all manifests, except the resource of a real app. `faketime` is the library that shifts clocks.
pub fn manifests(faketime: &Path, config: &Config) -> anyhow::Result<String> {
    let has_night = config.has_night();
    let has_receiver = has_night || config.app.is_some();
    let servers = SERVERS.iter().map(|name| {
        // A server that restarts accepts the passwords in Secret `acl`. Its folder outlives the container.
        let secret = secret_of(name);
        let args = format!(
            r#"[--dir, /dev/shm, --save, "", --user, shop, "on", $(OLD)-{secret}, $(NEW)-{secret}, "~*", "&*", "+@all"]"#
        );
        with_clock(&redis_manifest(name, &args), faketime)
    });
    let accepted = format!(">{}", password(0));
    let others = [
        secret("acl", &json!({"OLD": accepted, "NEW": accepted})),
        secret("redis-outdated", &json!({"password": "outdated"})),
        json!({
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": "shop-web"},
            "spec": {"selector": {"app": "shop-web"}, "ports": [{"port": 7002}]}
        }),
    ];
    let of_app = if let Some(app) = config.app {
        let own = OwnSettings::of_database(adoption::first_database(config.seed));
        app.manifests(&own, &config.kinds)?
    } else {
        let mut app = app();
        if config.is_generic {
            app["spec"]["template"]["spec"]["containers"][0]["command"][1] =
                json!("/code/generic.js");
        }
        [code().to_string(), app.to_string(), shop(config)]
    };
    let secrets = secrets(0);
    // The server that records the calls exists already, except when somebody repeats a failed run.
    Ok([
        redis_manifest("audit", "[]"),
        redis_manifest("redis-replica", r#"[--replicaof, 127.0.0.1, "1"]"#),
    ]
    .into_iter()
    .chain(servers)
    .chain(has_receiver.then(night::receiver))
    .chain(others.iter().chain(&secrets).map(Value::to_string))
    .chain(of_app)
    .collect::<Vec<_>>()
    .join("\n---\n"))
}

/// Returns the same manifests, with the app's Deployment scaled to zero.
pub fn without_app_pods(manifests: &str) -> String {
    let scaled = |text: &str| match serde_json::from_str::<Value>(text) {
        Ok(mut object)
            if object["kind"] == "Deployment" && object["metadata"]["name"] == "shop-web" =>
        {
            object["spec"]["replicas"] = json!(0);
            object.to_string()
        }
        _ => text.to_owned(),
    };
    let documents: Vec<_> = manifests.split("\n---\n").map(scaled).collect();
    documents.join("\n---\n")
}

/// Makes the server of a manifest read its time from [`CLOCK`], as `cabloy_testkit::redis::clock` does.
fn with_clock(manifest: &str, faketime: &Path) -> String {
    let start = format!(
        "echo +0d >{CLOCK}; LD_PRELOAD='/faketime.so libc.so.6' FAKETIME_TIMESTAMP_FILE={CLOCK} \
         FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_CACHE_DURATION=1 exec redis-server \"$@\""
    );
    let command = json!(["sh", "-c", start, "sh"]);
    let volumes = json!([{"name": "faketime", "hostPath": {"path": faketime}}]);
    let more = format!(
        "      volumes: {volumes}
      containers:
        - name: redis
          command: {command}
          volumeMounts: [{{name: faketime, mountPath: /faketime.so}}]
"
    );
    manifest.replace("      containers:\n        - name: redis\n", &more)
}

fn secret(name: &str, data: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data})
}

/// Returns the app's code.
pub fn code() -> Value {
    json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shop-code"},
        "data": {
            "server.js": include_str!("../../apps/fixtures/server.js"),
            "night.js": include_str!("../../apps/fixtures/night.js"),
            "generic.js": include_str!("../../apps/fixtures/generic.js"),
            "bootstrap.js": include_str!("../../apps/fixtures/bootstrap.js"),
        }
    })
}

/// Returns the app's Deployment.
pub fn app() -> Value {
    let container = json!({
        "name": "app",
        "image": "shop:1",
        "command": ["node", "/code/bootstrap.js"],
        "env": [{"name": "VERSION", "value": "1"}, {"name": "NODE_PATH", "value": "/modules"}],
        "ports": [{"containerPort": 7002}],
        "readinessProbe": {"httpGet": {"path": "/healthz", "port": 7002}, "periodSeconds": 1, "timeoutSeconds": 5},
        "resources": {"requests": {"cpu": "50m"}},
        "volumeMounts": [{"name": "code", "mountPath": "/code"}, {"name": "modules", "mountPath": "/modules"}, {"name": "client", "mountPath": "/client"}]
    });
    json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "shop-web"},
        "spec": {
            "replicas": 3,
            "selector": {"matchLabels": {"app": "shop-web"}},
            "template": {
                "metadata": {"labels": {"app": "shop-web"}},
                "spec": {
                    "terminationGracePeriodSeconds": 20,
                    "containers": [container],
                    "volumes": [
                        {"name": "code", "configMap": {"name": "shop-code"}},
                        {"name": "client", "hostPath": {"path": Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("client")}},
                        {"name": "modules", "hostPath": {"path": npm::modules("libraries/cabloyjs")}},
                    ]
                }
            }
        }
    })
}

/// Returns the resource. It has a startup task and three schedules that tick each second: one calls the app, one has
/// shards on all pods, and one adds a job to its queue. Schedule `report` is not retried, so that each harm shows in its state.
fn shop(config: &Config) -> String {
    let mut part = schedule("part", &json!({"http": {"path": "/part"}}));
    (part["shards"], part["runOn"]) = (json!(SHARDS), json!("AnyPod"));
    let mut spec = json!({
        "app": app_settings(),
        "schedules": [
            schedule("tick", &json!({"http": {"path": "/tick"}})),
            part,
            job_schedule(),
            {
                "name": "report", "every": format!("{REPORT_EVERY}s"), "timeout": format!("{REPORT_TIMEOUT}s"),
                "retry": {"limit": 0}, "catchUp": {"policy": "Latest", "window": format!("{REPORT_WINDOW}s")},
                "target": {"http": {"path": "/report"}}
            },
        ],
        "startups": [{"name": "migrate", "target": {"http": {"path": "/migrate"}}}],
        "redis": redis(),
    });
    if config.has_night() {
        night::add_to(&mut spec);
    }
    if config.is_generic {
        spec["app"] = json!({"name": "shop", "framework": "generic", "healthPath": "/healthz"});
        spec["queues"] = json!({"prefix": "bull_shop:queue"});
        // Only a framework has the target `queue`. The app still adds jobs itself.
        if let Some(schedules) = spec["schedules"].as_array_mut() {
            schedules.retain(|schedule| *schedule != job_schedule());
        }
    }
    shop_manifest(&spec)
}

/// Returns the field `app` of the resource.
pub fn app_settings() -> Value {
    json!({"name": "shop", "framework": "vona", "configMerge": true, "healthPath": "/healthz"})
}

/// Returns a connection with the app's login.
pub fn connection(host: &str) -> Value {
    json!({"host": host, "username": "shop", "passwordSecretRef": {"name": host, "key": "password"}})
}

/// Returns the schedule that adds a job to the app's queue.
pub fn job_schedule() -> Value {
    let queue = json!({"module": "shop-report", "queueName": "render", "jobOptions": {"removeOnComplete": true}});
    schedule("job", &json!({"queue": queue}))
}

fn schedule(name: &str, target: &Value) -> Value {
    json!({
        "name": name, "every": "1s", "overlap": "AllowAll", "timeout": "5s", "onTimeout": "Retry",
        "retry": {"limit": 20}, "target": target
    })
}

/// Returns the field `redis` of the resource.
pub fn redis() -> Value {
    json!({
        "connections": {
            "default": connection("redis-main"),
            "other": connection("redis-other"),
            "beside": {"host": "audit", "db": 2},
            "lock-a": connection("lock-a"),
            "lock-b": connection("lock-b"),
            "lock-c": connection("lock-c"),
        },
        "roles": {"redlock": {"connections": ["lock-a", "lock-b", "lock-c"]}, "cache": {}, "queue": {}}
    })
}
