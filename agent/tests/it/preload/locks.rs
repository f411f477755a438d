//! Tests of the app's locks with several masters, one of which does not respond.

use std::time::Duration;

use cabloy_testkit::npm::INSTALLED_NODE;
use cabloy_testkit::process::{self, tail};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until_blocking;
use rustix::process::Signal;
use serde_json::{Value, json};

use super::Pod;
use super::real_app::{App, pid_of};

/// Timeout for a lock. If one master is frozen, each of the two steps takes `commandTimeout`, half a second. The rest
/// is for a busy machine.
const BOUND: Duration = Duration::from_secs(10);

/// Returns the default options of a lock client, which waits indefinitely.
fn patient() -> Value {
    json!({
        "maxRetriesPerRequest": null, "enableOfflineQueue": true, "commandTimeout": null, "connectTimeout": 10_000,
        "weakDependent": false,
    })
}

/// Returns a pod whose locks use these masters, with additional options for each client.
fn pod_with(masters: &[Redis], options: &Value) -> Pod {
    let client = |master: &Redis| {
        let mut client = json!({"host": "127.0.0.1", "port": master.addr().port()});
        client
            .as_object_mut()
            .unwrap()
            .extend(options.as_object().unwrap().clone());
        client
    };
    let pod = Pod::new("cabloy4");
    add_roles(&pod, &masters.iter().map(client).collect::<Vec<_>>());
    pod
}

/// Adds role `redlock` with these masters, and all other roles with the first one.
pub(super) fn add_roles(pod: &Pod, masters: &[Value]) {
    pod.role("redlock", &masters.into());
    // The image has more clients. Without a server, they would try to connect forever.
    for role in ["limiter", "queue", "broadcast", "cache", "io"] {
        pod.role(role, &masters[0]);
    }
}

fn locks(app: &App) -> usize {
    app.said()
        .lines()
        .filter(|line| line.starts_with("LOCKED "))
        .count()
}

/// Tells a process of the app to take a lock. Returns whether it succeeded in time.
pub(super) fn takes_lock(app: &App, process: &Value, within: Duration) -> bool {
    let before = locks(app);
    process::signal(pid_of(process), Signal::HUP);
    try_until_blocking("a lock", within, || locks(app) > before).is_ok()
}

pub(super) fn assert_takes_lock(app: &App, process: &Value, when: &str) {
    assert!(
        takes_lock(app, process, BOUND),
        "{when}: {}",
        tail(&app.log, 20)
    );
}

/// Returns whether a client has requested a lock from this master since its start.
fn was_asked(master: &Redis) -> bool {
    let statistics: String = master.run(&["INFO", "commandstats"]);
    statistics.contains("cmdstat_eval")
}

#[test]
#[ignore = "e2e"]
fn one_dead_master_of_three_stops_no_lock() {
    let masters: Vec<_> = (0..3).map(|_| Redis::start()).collect();
    let pod = pod_with(&masters, &json!({}));
    let app = App::egg(&pod, INSTALLED_NODE);
    let first = &app.seen(2)[1];
    app.wait_started();
    assert_takes_lock(&app, first, "all are there");
    for master in &masters {
        assert!(was_asked(master), "each of them has a vote");
    }
    let lost = &masters[1];
    lost.pause();
    assert_takes_lock(&app, first, "one is frozen");
    lost.resume();
    lost.kill();
    assert_takes_lock(&app, first, "one is down");
    App::kill(first);
    let second = &app.seen(3)[2];
    assert_takes_lock(&app, second, "the app was started while one is down");
    lost.restart();
    app.wait("the master that came back to be asked", || {
        assert_takes_lock(&app, second, "all are there again");
        was_asked(lost)
    });
}

/// Shows why the preload sets these options. A user can override them in `redlock.json`.
#[test]
#[ignore = "nightly"]
fn nightly_without_the_options_one_frozen_master_stops_all_locks() {
    let masters: Vec<_> = (0..3).map(|_| Redis::start()).collect();
    let pod = pod_with(&masters, &patient());
    let app = App::egg(&pod, INSTALLED_NODE);
    let worker = &app.seen(2)[1];
    assert_takes_lock(&app, worker, "all are there");
    masters[1].pause();
    assert!(
        !takes_lock(&app, worker, Duration::from_secs(5)),
        "it had the lock while a master was frozen"
    );
    masters[1].resume();
    app.wait("the lock that was waited for", || locks(&app) == 2);
}
