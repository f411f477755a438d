//! Tests of `cabloy-agent probe` with real Redis servers.

use std::fs;
use std::path::Path;
use std::process::Command;

use cabloy_testkit::port::free_port;
use cabloy_testkit::redis::Redis;
use serde_json::json;

/// Runs the command. Returns whether it succeeds, and what it prints.
fn probe(config_dir: &Path, args: &[&str]) -> (bool, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_cabloy-agent"))
        .arg("probe")
        .args(args)
        .env("CABLOY_CONFIG_DIR", config_dir)
        .output()
        .unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(text).unwrap())
}

#[test]
fn a_probe_uses_the_passwords_of_the_app() {
    let redis = Redis::builder().password("secret").start();
    let dir = tempfile::tempdir().unwrap();
    let password = dir.path().join("password");
    fs::write(&password, "secret").unwrap();
    fs::write(dir.path().join("agent.json"), "{}").unwrap();
    let role = |role: &str, port: u16| {
        let folder = dir.path().join("redis").join(role);
        let client =
            json!({"host": "127.0.0.1", "port": port, "db": 0, "password": {"$file": password}});
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("client.json"), client.to_string()).unwrap();
    };
    role("queue", redis.addr().port());
    let (works, text) = probe(dir.path(), &[]);
    assert!(
        works && text.contains("queue") && text.contains(" ok"),
        "{text}"
    );

    role("cache", free_port().unwrap());
    let (works, text) = probe(dir.path(), &[]);
    assert!(!works && text.contains("cannot be reached"), "{text}");
    assert!(text.contains("1 of 2 servers do not work"), "{text}");

    // A pod from before that edit must not send its password to the new server.
    let boot = json!({"app": "shop", "framework": "generic", "roles": ["cache"]});
    fs::write(dir.path().join("boot.json"), boot.to_string()).unwrap();
    let old_client = dir.path().join("redis/queue/client.json");
    fs::copy(old_client, dir.path().join("cache.json")).unwrap();
    let (works, text) = probe(dir.path(), &["--boot-dir", dir.path().to_str().unwrap()]);
    assert!(works && text.contains("cache"), "{text}");
}

#[test]
fn a_server_can_be_tested_before_the_app_uses_it() {
    let redis = Redis::builder().password("secret").start();
    let server = redis.addr().to_string();
    let nowhere = Path::new("/nonexistent");
    let (works, text) = probe(nowhere, &[&server]);
    assert!(works && text.contains("ok, needs a password"), "{text}");
    let (works, text) = probe(nowhere, &[&server, "--tls"]);
    assert!(!works && text.contains("speaks no TLS"), "{text}");

    let cluster = Redis::builder().setting("cluster-enabled", "yes").start();
    let (works, text) = probe(nowhere, &[&cluster.addr().to_string()]);
    assert!(!works && text.contains("part of a Redis Cluster"), "{text}");
}

#[test]
fn a_server_without_scripts_or_without_room_for_clients_is_named() {
    let nowhere = Path::new("/nonexistent");
    let redis = Redis::builder().without(&["EVAL"]).start();
    let (works, text) = probe(nowhere, &[&redis.addr().to_string()]);
    assert!(
        !works && text.contains("does not know the command EVAL"),
        "{text}"
    );

    let redis = Redis::start();
    let mut only = redis::Client::open(redis.url())
        .unwrap()
        .get_connection()
        .unwrap();
    let limit = redis::cmd("CONFIG")
        .arg(&["SET", "maxclients", "1"])
        .exec(&mut only);
    limit.unwrap();
    let (works, text) = probe(nowhere, &[&redis.addr().to_string()]);
    assert!(!works && text.contains("reached its maxclients"), "{text}");
}
