//! Tests with Vona's real core and modules, in an app that merges its configuration as the documentation says.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use cabloy_testkit::certs::Authority;
use cabloy_testkit::npm;
use cabloy_testkit::process;
use cabloy_testkit::redis::{Builder, Redis, Sentinels};
use cabloy_testkit::wait::try_until_blocking;
use rustix::process::Signal;
use serde_json::{Value, json};

use super::config::every_topology;
use super::failover::demote;
use super::locks::assert_takes_lock;
use super::real_app::{
    App, assert_files_hide_secrets, assert_processes_hide_secrets, pid_of, tree,
};
use super::refusals::{Case, assert_refused};
use super::{Pod, assert_no_secret, golden};

const NODE: &str = "node24";

/// Vona's Redis clients, except those of locks.
const CLIENTS: [&str; 9] = [
    "broadcast",
    "cache",
    "default",
    "io",
    "limiter",
    "model",
    "queue",
    "summer",
    "worker",
];

/// Main script whose workers answer a request of their own, and wait for a job.
const WORKER: &str = r"
import cluster from 'node:cluster';
import http from 'node:http';
import { start } from './start.mjs';
const own = { 'a-instance': () => import('./instance.mjs'), 'shop-report': () => import('./report.mjs') };
await start(['a-election', 'a-worker', 'a-queue', 'a-broadcast'], own);
if (cluster.isWorker) {
  const app = globalThis.__app__;
  const { rendered } = await app.bean._getBean('shop-report.queue.render').pushAsync({ pages: 2 });
  const ports = ['cache', 'queue'].map(name => app.bean.redis.get(name).options.port);
  const server = http.createServer((_, response) => response.end()).listen({ port: 0, host: '127.0.0.1', exclusive: true }, () => {
    http.get({ host: '127.0.0.1', port: server.address().port }, ({ headers: { connection } }) => {
      console.log(`FACTS ${JSON.stringify({ list: app.config.list, ports, connection, rendered })}`);
    });
  });
}
";

/// Returns the only code block in this language from the documentation.
fn documented(language: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/app-configuration.md");
    let text = fs::read_to_string(path).unwrap();
    let blocks: Vec<_> = text
        .split("```")
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'))
        .collect();
    assert_eq!(blocks.len(), 1, "blocks of {language}");
    blocks[0].to_owned()
}

/// Returns the app of `tests/apps/vona`, which contains nothing for Cabloy.
pub(super) fn plain() -> Pod {
    static MODULES: LazyLock<PathBuf> = LazyLock::new(|| npm::modules("apps/vona"));
    let pod = Pod::new("vona");
    fs::remove_dir_all(pod.path("app")).unwrap();
    npm::copy(&npm::fixture("apps/vona").join("app"), &pod.path("app")).unwrap();
    symlink(&*MODULES, pod.path("app/node_modules")).unwrap();
    pod.text(
        "app/config/config.prod.ts",
        "export default async () => ({});",
    );
    pod
}

/// Returns an app that declares the variable but does not merge it.
fn declaring() -> Pod {
    let pod = plain();
    pod.boot(|boot| boot["configMerge"] = true.into());
    let declared = fs::read_to_string(pod.path("app/env/.env")).unwrap() + &documented("ini");
    pod.text("app/env/.env", &declared);
    pod
}

/// Returns an app that declares and merges the variable.
fn merging() -> Pod {
    let pod = declaring();
    pod.text("app/config/config.prod.ts", &documented("ts"));
    pod
}

fn start(pod: &Pod) -> App {
    App::start(pod, NODE, &[pod.path("app/bootstrap.mjs")])
}

fn client(redis: &Redis) -> Value {
    json!({"host": "127.0.0.1", "port": redis.addr().port()})
}

/// Returns the client of a role with more fields.
fn with(mut client: Value, more: &Value) -> Value {
    client
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    client
}

/// Returns all keys of a database.
fn keys(redis: &Redis, db: u32) -> Vec<String> {
    let script = "redis.call('SELECT', ARGV[1]) return redis.call('KEYS', '*')";
    redis.run(&["EVAL", script, "0", &db.to_string()])
}

/// Returns the connections of other clients.
fn connections(redis: &Redis) -> Vec<String> {
    let list: String = redis.run(&["CLIENT", "LIST"]);
    list.lines()
        // Ignore connections of this test. One may still be open.
        .filter(|line| !line.contains("cmd=client") && !line.contains("cmd=info"))
        .map(str::to_owned)
        .collect()
}

/// Starts a Redis server with the user `shop` for the app.
fn server() -> Redis {
    let redis = Redis::start();
    let () = redis.run(&[
        "ACL",
        "SETUSER",
        "shop",
        "on",
        ">secret of shop",
        "~*",
        "&*",
        "+@all",
    ]);
    redis
}

#[test]
#[ignore = "e2e"]
fn each_role_is_on_its_own_server() {
    assert_each_role_is_on_its_own_server(merging());
}

#[test]
#[ignore = "e2e"]
fn an_unchanged_image_gets_a_server_for_each_role() {
    let pod = plain();
    pod.boot(|boot| boot["configMerge"] = true.into());
    assert_each_role_is_on_its_own_server(pod);
}

fn assert_each_role_is_on_its_own_server(mut pod: Pod) {
    let password = pod.secret("shop/password", "secret of shop");
    let user = json!({"username": "shop", "password": password});
    let masters = [server(), server(), server()];
    let servers: Vec<_> = CLIENTS.iter().map(|role| (*role, server())).collect();
    let mine = server();
    pod.role(
        "redlock",
        &masters
            .iter()
            .map(|master| with(with(client(master), &user), &json!({"db": 3})))
            .collect(),
    );
    for (db, (role, redis)) in servers.iter().enumerate() {
        pod.role(role, &with(with(client(redis), &user), &json!({"db": db})));
    }
    pod.role(
        "mine",
        &with(
            with(client(&mine), &user),
            &json!({"keyPrefix": "mine_shop:"}),
        ),
    );
    pod.write(
        "boot/io.json",
        &with(
            with(client(&servers[3].1), &user),
            &json!({"db": 3, "keyPrefix": "io_mine:"}),
        ),
    );
    // Precedence: the image, then the manifest, then configFrom, then roles.
    pod.env(
        "CABLOY_APP_CONFIG",
        &json!({"list": ["manifest"], "redis": {"clients": {"queue": {"host": "manifest", "connectTimeout": 1234}}}})
            .to_string(),
    );
    pod.config_from("config");
    pod.write(
        "config/a.json",
        &json!({"list": ["configFrom"], "redis": {"clients": {"queue": {"port": 1}}}}),
    );

    let app = start(&pod);
    let seen = &app.seen(1)[0];
    assert_eq!(
        (&seen["rendered"], &seen["heard"]),
        (&json!({"rendered": {"pages": 2}}), &json!({"shelf": 7}))
    );
    assert_eq!(seen["list"], json!(["configFrom"]));
    assert_eq!(seen["redis"]["clients"]["queue"]["connectTimeout"], 1234);
    assert_eq!(seen["redlock"]["base"]["clients"], json!(["redlock"]));
    assert_eq!(
        seen["redlock"]["base"]["options"]["retryDelay"], 200,
        "the options of the image stay"
    );

    for (db, (role, redis)) in servers.iter().enumerate() {
        let db = u32::try_from(db).unwrap();
        let prefix = match *role {
            "io" => "io_mine:".to_owned(),
            "queue" => "bull_shop:queue:".to_owned(),
            // The image sets no key prefix for this client.
            "limiter" => "used-as-limiter".to_owned(),
            _ => format!("{role}_shop:"),
        };
        let all = keys(redis, db);
        assert!(
            all.iter().all(|key| key.starts_with(&prefix)),
            "{role}: {all:?}"
        );
        assert_eq!(all.is_empty(), *role == "broadcast", "{role}");
        assert_elsewhere_empty(role, redis, db);
        assert_connections(role, redis, db);
    }
    let channels: Vec<String> = servers[0].1.run(&["PUBSUB", "CHANNELS"]);
    assert_eq!(channels, ["broadcast_shop:"]);
    assert_eq!(keys(&mine, 0), ["mine_shop:used-as-mine"]);
    // Only the agents use the other masters. Vona's redlock does not tolerate the loss of one of several.
    let [first, others @ ..] = &masters;
    assert_eq!(keys(first, 3), ["redlock_shop:~:held"]);
    assert_elsewhere_empty("redlock", first, 3);
    assert_connections("redlock", first, 3);
    for other in others {
        assert_eq!(connections(other), Vec::<String>::new());
        other.kill();
    }
    assert_takes_lock(&app, seen, "the others are down");

    assert_no_secret("/proc/self/environ", &seen["environ"].to_string());
    assert_no_secret("what children inherit", &seen["inherited"].to_string());
    assert_processes_hide_secrets(&tree(app.main.pid()));
    drop(app);
    assert_files_hide_secrets(pod.dir.path());
}

/// Asserts that all connections of the app use its user and this database.
fn assert_connections(role: &str, redis: &Redis, db: u32) {
    let wanted =
        |line: &String| line.contains(" user=shop ") && line.contains(&format!(" db={db} "));
    // The server may not have noticed yet that an earlier connection of this test is closed.
    let checked = try_until_blocking(role, crate::harness::SOON, || {
        let all = connections(redis);
        let is_right = !all.is_empty() && all.iter().all(wanted);
        is_right.then_some(()).ok_or(format!("{all:?}"))
    });
    checked.unwrap();
}

fn assert_elsewhere_empty(role: &str, redis: &Redis, db: u32) {
    let keyspace: String = redis.run(&["INFO", "keyspace"]);
    let others = keyspace
        .lines()
        .filter(|line| line.starts_with("db") && !line.starts_with(&format!("db{db}:")));
    assert_eq!(others.count(), 0, "{role}: {keyspace}");
}

#[test]
#[ignore = "e2e"]
fn clients_connect_again_if_their_server_becomes_a_replica() {
    let locks = Redis::start();
    let others = Redis::start();
    let pod = merging();
    pod.role("redlock", &json!([client(&locks)]));
    for role in CLIENTS {
        pod.role(role, &client(&others));
    }
    let app = start(&pod);
    let seen = &app.seen(1)[0];
    let newest = || {
        let id = |line: &String| {
            let (id, _) = line.strip_prefix("id=")?.split_once(' ')?;
            id.parse::<u64>().ok()
        };
        connections(&locks).iter().filter_map(id).max()
    };
    let before = newest();
    demote(&locks);
    process::signal(pid_of(seen), Signal::HUP);
    app.wait("another connection", || newest() > before);
}

/// Runs an app with its own prefixes and sentinels for all roles, and checks that it writes these keys.
fn assert_keys_with_sentinels(fixed_prefixes: &[&str], expected: [&str; 4]) {
    let [master, replica] = [Redis::start(), Redis::start()];
    replica.replicate(&master);
    let sentinels = Sentinels::start(&master);
    let pod = plain();
    pod.boot(|boot| boot["configMerge"] = true.into());
    pod.boot(|boot| boot["fixedPrefixes"] = json!(fixed_prefixes));
    for role in CLIENTS {
        pod.role(role, &sentinels.client());
    }
    if fixed_prefixes.contains(&"order") {
        pod.role("order", &sentinels.client());
    }
    let clients = json!({"limiter": {"keyPrefix": true}, "io": {"keyPrefix": "sockets:"}, "order": {"keyPrefix": true}});
    let config = json!({"redis": {"clients": clients}});
    pod.text(
        "app/config/config.prod.ts",
        &format!("export default async () => ({config});"),
    );
    start(&pod).seen(1);

    let all = keys(&master, 0);
    for key in expected {
        assert!(all.iter().any(|found| found == key), "{key} in {all:?}");
    }
}

#[test]
#[ignore = "e2e"]
fn clients_with_sentinels_have_the_prefixes_of_the_configuration() {
    let keys = [
        "cache_shop:used-as-cache",
        "limiter_shop:used-as-limiter",
        "order_shop:used-as-order",
        "sockets:used-as-io",
    ];
    assert_keys_with_sentinels(&[], keys);
}

#[test]
#[ignore = "e2e"]
fn roles_with_fixed_prefixes_have_those_of_release_0_4_0() {
    let keys = [
        "cache_shop:used-as-cache",
        "used-as-limiter",
        "used-as-order",
        "io_shop:used-as-io",
    ];
    assert_keys_with_sentinels(&["cache", "io", "limiter", "order"], keys);
}

#[test]
#[ignore = "e2e"]
fn a_fixed_prefix_stays_on_one_plain_server() {
    let redis = Redis::start();
    let pod = plain();
    pod.boot(|boot| boot["fixedPrefixes"] = json!(["io"]));
    pod.role("default", &client(&redis));
    pod.text(
        "app/config/config.prod.ts",
        "export default async () => ({redis: {clients: {io: {keyPrefix: 'sockets:'}}}});",
    );
    start(&pod).seen(1);

    let all = keys(&redis, 0);
    assert!(all.iter().any(|key| key == "io_shop:used-as-io"), "{all:?}");
}

/// Tests an app without the lines from the documentation.
#[test]
#[ignore = "e2e"]
fn one_connection_serves_all_roles() {
    assert_serves_all_roles(Redis::builder(), |_| json!({}));
}

#[test]
#[ignore = "e2e"]
fn the_one_connection_can_use_tls() {
    let authority = Authority::new().unwrap();
    assert_serves_all_roles(
        Redis::builder().tls(&authority, true),
        |pod| json!({"tls": pod.tls(&authority)}),
    );
}

fn assert_serves_all_roles(redis: Builder, more: impl Fn(&Pod) -> Value) {
    let redis = redis.password("secret of redis").start();
    let pod = plain();
    let password = pod.secret("default/password", "secret of redis");
    let role = with(client(&redis), &json!({"db": 3, "password": password}));
    pod.role("default", &with(role, &more(&pod)));
    let app = start(&pod);
    let seen = &app.seen(1)[0];
    assert_eq!(
        (&seen["rendered"], &seen["heard"]),
        (&json!({"rendered": {"pages": 2}}), &json!({"shelf": 7}))
    );
    let all = keys(&redis, 3);
    for key in [
        "cache_shop:used-as-cache",
        "default_shop:used-as-default",
        "bull_shop:queue:~||shop-report.queue.render:id",
    ] {
        assert!(all.iter().any(|one| one == key), "{key} in {all:?}");
    }
    // Vona has no environment variable for the database of locks.
    assert_eq!(keys(&redis, 0), ["redlock_shop:~:held"]);
    assert_processes_hide_secrets(&tree(app.main.pid()));
}

#[test]
#[ignore = "e2e"]
fn an_app_is_refused_if_neither_it_nor_the_adapter_merges() {
    let mut pod = plain();
    pod.env("FX_RENAME", "__app__");
    pod.boot(|boot| boot["configMerge"] = true.into());
    pod.role("queue", &json!({"host": "queue", "port": 6379}));
    let message = "environment variable CABLOY_APP_CONFIG: is not declared in the app's \
                   build; declare it in env/.env and merge it in config.ts (docs/guides/app-configuration.md), \
                   or take spec.app.configMerge out of the CabloyCluster";
    let ended = pod.node(NODE, &["bootstrap.mjs"]);
    assert_refused(&pod, &ended, message, "not declared");
}

#[test]
#[ignore = "e2e"]
fn workers_get_the_variables_of_the_container_and_drain_under_any_main_script() {
    let [image, queues] = [Redis::start(), Redis::start()];
    let mut pod = plain();
    pod.boot(|boot| boot["configMerge"] = true.into());
    pod.role("queue", &client(&queues));
    pod.text("app/main.mjs", WORKER);
    pod.text("state/draining", "");
    pod.env("CABLOY_STATE_DIR", &pod.path("state").display().to_string());
    pod.env("SERVER_WORKERS", "2");
    pod.env("CABLOY_APP_CONFIG", r#"{"list": ["own"]}"#);
    pod.env("REDIS_DEFAULT_HOST", "127.0.0.1");
    pod.env("REDIS_DEFAULT_PORT", &image.addr().port().to_string());
    pod.env("REDIS_DEFAULT_PASSWORD", "");
    let app = App::start(&pod, NODE, &[pod.path("app/main.mjs")]);
    let expected = json!({
        "list": ["own"], "ports": [image.addr().port(), queues.addr().port()], "connection": "close", "rendered": {"pages": 2},
    });
    for seen in app.seen(2) {
        assert_eq!(seen, expected);
    }
}

/// Starts the app under a tracer, while its clients borrow a server. An error of Redis that it catches must not end it.
fn assert_runs_under(tracer: &str) {
    let [old, new] = [Redis::start(), Redis::start()];
    let mut pod = plain();
    pod.role("default", &client(&new));
    let at = |redis: &Redis| json!({"location": {"server": redis.url(), "id": redis.url(), "client": with(client(redis), &json!({"db": 0}))}});
    let active = with(at(&old), &json!({"number": 1}));
    pod.write(
        "leader.json",
        &json!({"switchovers": {"active": {"cache": active}}}),
    );
    let borrowing = json!({"leaderFile": pod.path("leader.json"), "secrets": {}, "clients": {"cache": at(&new)}});
    pod.boot(|boot| boot["borrowing"] = borrowing);
    pod.env(
        "NODE_PATH",
        &npm::modules("libraries/tracers").display().to_string(),
    );

    let script = npm::fixture("libraries/tracers").join(tracer);
    let app = App::start(
        &pod,
        NODE,
        &["--require".into(), script, pod.path("app/bootstrap.mjs")],
    );
    process::signal(pid_of(&app.seen(1)[0]), Signal::USR1);
    app.wait("the answer and its span", || {
        let said = app.said();
        let has_span = said
            .lines()
            .any(|line| line.starts_with("SPAN") && line.contains("incr"));
        has_span && said.contains("CAUGHT ERR") && said.contains("ANSWERED")
    });
    assert!(keys(&old, 0).contains(&"cache_shop:word".to_owned()));
}

#[test]
#[ignore = "nightly"]
fn nightly_an_app_that_borrows_runs_under_sentry() {
    assert_runs_under("sentry.js");
}

#[test]
#[ignore = "nightly"]
fn nightly_an_app_that_borrows_runs_under_opentelemetry() {
    assert_runs_under("opentelemetry.js");
}

#[test]
#[ignore = "e2e"]
fn an_app_that_does_not_merge_the_variable_finds_no_redis() {
    let image = Redis::start();
    let mut pod = declaring();
    pod.role("default", &json!({"host": "default", "port": 6379}));
    pod.env("REDIS_DEFAULT_HOST", "127.0.0.1");
    pod.env("REDIS_DEFAULT_PORT", &image.addr().port().to_string());
    pod.env("REDIS_DEFAULT_PASSWORD", "");
    let app = start(&pod);
    app.wait("word of it", || {
        fs::read_to_string(&app.log)
            .unwrap()
            .contains("cabloy-app-config-is-not-merged.invalid")
    });
    assert_eq!(connections(&image), Vec::<String>::new());
}

#[test]
#[ignore = "e2e"]
fn settings_vona_cannot_express_are_rejected() {
    let cases: [Case; 4] = [
        (
            "a database that locks cannot be in",
            |pod| {
                pod.write(
                    "boot/redlock.json",
                    &json!([{"host": "a", "port": 1, "db": 16}]),
                );
            },
            "<pod>/boot/redlock.json: [0].db is more than 15, and Vona's locks know no more; \
             write a lower db for redis.roles.redlock in the CabloyCluster",
        ),
        (
            "the variable of the manifest is not JSON",
            |pod| pod.env("CABLOY_APP_CONFIG", "secret"),
            "environment variable CABLOY_APP_CONFIG: is not valid JSON<at>; correct it in the \
             pod template",
        ),
        (
            "a configFrom without its Secret",
            |pod| pod.config_from("config"),
            "<pod>/config: is missing; create the Secret that spec.app.configFrom names, with \
             a JSON object under each of its keys",
        ),
        (
            "another app",
            |pod| pod.env("APP_NAME", "other"),
            "environment variable APP_NAME: is \"other\", but the configuration is for the \
             app \"shop\"; delete the CabloyCluster and apply it again with the right \
             spec.app.name",
        ),
    ];
    for (what, damage, message) in cases {
        let mut pod = merging();
        pod.role("redlock", &json!([{"host": "a", "port": 1}]));
        damage(&mut pod);
        assert_refused(&pod, &pod.node(NODE, &["bootstrap.mjs"]), message, what);
    }
}

/// Checks only the configuration. `tests/e2e/apps/takeover.rs` shows that an app applies it.
#[test]
#[ignore = "e2e"]
fn schedules_that_are_taken_over_are_disabled() {
    let pod = Pod::new("vona");
    pod.boot(|boot| {
        boot["configMerge"] = true.into();
        boot["takesOver"] = json!(["shop-report.nightly", "shop.tick"]);
    });
    let ended = pod.node(NODE, &["-p", "process.env.CABLOY_APP_CONFIG"]);
    let config: Value = serde_json::from_str(&ended.stdout).unwrap();
    let disabled = json!({"enable": false});
    assert_eq!(
        config["onions"],
        json!({"schedule": {"shop-report:nightly": disabled, "shop:tick": disabled}})
    );
}

/// Checks the configuration for each topology, but not whether a-redis accepts it.
#[test]
#[ignore = "e2e"]
fn every_topology_has_a_complete_configuration() {
    let mut pod = every_topology();
    pod.env.clear();
    pod.boot(|boot| {
        boot["framework"] = "vona".into();
        boot["configMerge"] = true.into();
    });
    let ended = pod.node(NODE, &["-p", "process.env.CABLOY_APP_CONFIG"]);
    golden("vona.json", &serde_json::from_str(&ended.stdout).unwrap());
    let default = pod.node(NODE, &["-p", "process.env.REDIS_DEFAULT_HOST"]);
    assert_eq!(
        default.stdout, "undefined\n",
        "no role default: clients that only the image knows stay"
    );
}
