//! Tests of the app's clients while their Redis server is replaced.

use std::net::SocketAddr;
use std::thread;
use std::time::Duration;

use cabloy_testkit::certs::Authority;
use cabloy_testkit::npm::INSTALLED_NODE;
use cabloy_testkit::process::tail;
use cabloy_testkit::redis::{Redis, Sentinels};
use cabloy_testkit::wait::try_until_blocking;
use serde_json::json;

use super::locks::{add_roles, assert_takes_lock, takes_lock};
use super::real_app::App;
use super::{NODES, Pod};

/// Writes to the server at a port, and ends with the result.
const WRITE: &str = r"
const client = new (require('ioredis'))({ port: process.argv[2], enableReadyCheck: false });
client.set('key', 'value').then(() => process.exit(0), error => { console.error(error.message); process.exit(1); });
";

/// Makes a server the replica of a missing master, so that it refuses writes.
pub(super) fn demote(redis: &Redis) {
    let () = redis.run(&["REPLICAOF", "127.0.0.1", "1"]);
}

/// Makes a replica a master after it has refused two writes.
fn promote_after_retry(redis: &Redis) {
    let () = redis.run(&["CONFIG", "RESETSTAT"]);
    let waited = try_until_blocking("a second try", Duration::from_mins(1), || {
        let errors: String = redis.run(&["INFO", "errorstats"]);
        let refused = errors
            .lines()
            .find_map(|line| line.strip_prefix("errorstat_READONLY:count="));
        refused.is_some_and(|count| count.parse::<u32>().unwrap() >= 2)
    });
    let () = redis.run(&["REPLICAOF", "NO", "ONE"]);
    waited.unwrap();
}

#[test]
#[ignore = "e2e"]
fn a_write_that_the_server_of_a_role_refuses_as_a_replica_is_repeated() {
    let redis = Redis::start();
    let pods = ["cabloy4", "vona"].map(Pod::new);
    let client = json!({"host": "localhost", "port": redis.addr().port()});
    for pod in &pods {
        pod.role("default", &client);
    }
    for (pod, node) in pods.iter().flat_map(|pod| NODES.map(|node| (pod, node))) {
        pod.text("app/write.js", WRITE);
        demote(&redis);
        let ended = thread::scope(|scope| {
            scope.spawn(|| promote_after_retry(&redis));
            pod.node(node, &["write.js", &redis.addr().port().to_string()])
        });
        assert_eq!((ended.code, ended.stderr.as_str()), (Some(0), ""), "{node}");
    }
}

#[test]
#[ignore = "e2e"]
fn locks_work_after_sentinel_has_replaced_the_master() {
    let authority = Authority::new().unwrap();
    let server = || {
        let server = Redis::builder().tls(&authority, false).password("secret");
        server.setting("masterauth", "secret").start()
    };
    let master = server();
    let replica = server();
    let port = master.addr().port().to_string();
    let () = replica.run(&["REPLICAOF", "127.0.0.1", &port]);
    let sentinels = Sentinels::start(&master);

    let pod = Pod::new("cabloy4");
    let password = pod.secret("ha/password", "secret");
    let address = |addr: &SocketAddr| json!({"host": "127.0.0.1", "port": addr.port()});
    let client = json!({
        "sentinels": sentinels.addrs().iter().map(address).collect::<Vec<_>>(), "name": Sentinels::MASTER,
        "sentinelPassword": password, "password": password, "tls": pod.tls(&authority),
    });
    add_roles(&pod, &[client]);
    let app = App::egg(&pod, INSTALLED_NODE);
    let worker = &app.seen(2)[1];
    app.wait_started();
    assert_takes_lock(&app, worker, "the first master is there");
    sentinels.fail_over();
    app.wait("the replica to be the master", || {
        // Sentinels close all connections to a server that they promote.
        let state = replica.try_run::<String>(&["INFO", "replication"]);
        state.is_ok_and(|state| state.contains("role:master"))
    });
    // The other sentinels learn of the new master some seconds later.
    let has_lock = takes_lock(&app, worker, Duration::from_mins(1));
    assert!(has_lock, "{}", tail(&app.log, 20));

    // As if its Kubernetes node were lost: the connections stay open, and nothing answers.
    replica.pause();
    let waited = try_until_blocking("a lock on the first master", Duration::from_mins(2), || {
        takes_lock(&app, worker, Duration::from_secs(10))
    });
    assert!(waited.is_ok(), "{}", tail(&app.log, 20));
}
