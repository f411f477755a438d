//! Reads what the pods of the app do, and checks it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use cabloy_model::finished_run::Verdict;
use cabloy_testkit::cabloy::{self, APP, Answer};
use cabloy_testkit::wait::until;
use cabloy_tests::images::cabloy_v4;
use cabloy_tests::testbed::{POD, Testbed};
use serde_json::Value;

use crate::cabloy_v4::ROLLOUT;
use crate::roles::manifests::{EVERYWHERE, HERE, TENANTS, WORKERS, servers, user};

/// Expected server, database and connection of each role.
pub(super) type Places = BTreeMap<&'static str, (&'static str, u8, &'static str)>;

/// Returns the IP addresses of all pods that are not terminating.
pub(super) async fn addresses(stage: &Testbed) -> BTreeSet<IpAddr> {
    let pods = stage.pods().await;
    pods.iter()
        .filter_map(|pod| pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok())
        .collect()
}

/// Waits until all pods are new and ready, and the app's connections match `places`. Each pod must be connected to each
/// server as the right user, with the databases of its roles, and to no other server.
pub(super) async fn assert_places(stage: &Testbed, replicas: usize, places: &Places) {
    until(
        "each role to be on its server and on no other",
        ROLLOUT,
        async || {
            let pods = addresses(stage).await;
            if pods.len() != replicas {
                return Err(format!("{} pods", pods.len()));
            }
            for server in servers() {
                let list: String = stage.ask(&format!("r-{server}"), &["CLIENT", "LIST"]).await;
                let mut seen: BTreeMap<(String, u8), BTreeSet<IpAddr>> = BTreeMap::new();
                for client in list.lines() {
                    let field = |name: &str| {
                        client
                            .split(' ')
                            .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
                    };
                    let from = field("addr")
                        .and_then(|addr| addr.parse::<SocketAddr>().ok())
                        .map(|addr| addr.ip());
                    let db = field("db")
                        .and_then(|db| db.parse().ok())
                        .unwrap_or_default();
                    if let Some(pod) = from.filter(|ip| pods.contains(ip)) {
                        seen.entry((field("user").unwrap_or_default().to_owned(), db))
                            .or_default()
                            .insert(pod);
                    }
                }
                let wanted: BTreeMap<_, _> = places
                    .values()
                    .filter(|(on, ..)| *on == server)
                    .map(|(_, db, by)| ((user(by), *db), pods.clone()))
                    .collect();
                if seen != wanted {
                    return Err(format!(
                        "{server} is used as {seen:?}, and should be as {wanted:?}"
                    ));
                }
            }
            Ok(())
        },
    )
    .await;
}

/// Returns the number of worker processes that consume each queue. The server of role queue reports them.
async fn consumers(stage: &Testbed, server: &str) -> BTreeMap<String, usize> {
    cabloy::consumers(
        &stage
            .ask::<String>(&format!("r-{server}"), &["CLIENT", "LIST"])
            .await,
    )
}

/// Asserts that each worker process consumes all queues of all tenants as soon as the pods are ready.
pub(super) async fn assert_warm(stage: &Testbed, replicas: usize, server: &str) {
    let consumers = consumers(stage, server).await;
    for instance in ["-"].iter().chain(&TENANTS) {
        let queues: Vec<_> = consumers
            .iter()
            .filter(|(queue, _)| queue.starts_with(&format!("{instance}||")))
            .collect();
        assert!(
            queues.len() > 5
                && queues
                    .iter()
                    .all(|(_, count)| **count == replicas * WORKERS),
            "{consumers:?}"
        );
    }
}

/// Sends a request to the app in a pod.
pub(super) async fn post(stage: &Testbed, pod: IpAddr, path: &str, body: &Value) -> Answer {
    let address = stage.reach(SocketAddr::new(pod, cabloy_v4::PORT)).await;
    let headers = [("content-type", "application/json")];
    until(path, POD, async || {
        cabloy::post(address.port(), path, &headers, &body.to_string()).await
    })
    .await
}

/// Runs a program in the app's container and returns its output.
pub(super) async fn exec(stage: &Testbed, pod: &str, program: &[&str]) -> String {
    stage
        .kubectl(&[&["exec", pod, "--container=app", "--"], program].concat())
        .await
}

pub(super) async fn pod_names(stage: &Testbed) -> Vec<String> {
    stage
        .pods()
        .await
        .into_iter()
        .filter_map(|pod| pod.metadata.name)
        .collect()
}

/// Returns the events that module `fx-probe` recorded in all pods.
pub(super) async fn events(stage: &Testbed) -> Vec<Value> {
    let mut events = Vec::new();
    for pod in pod_names(stage).await {
        let text = exec(stage, &pod, &["cat", "/tmp/events"]).await;
        // Skip the last line if the app is still writing it.
        events.extend(
            text.lines()
                .filter_map(|line| serde_json::from_str(line).ok()),
        );
    }
    events
}

/// Asserts that each tick of a bean ran once for each of its tenants, and that the startup task ran once.
pub(super) async fn assert_beans(stage: &Testbed) {
    let schedules = until("ticks of beans", POD, async || {
        let mut schedules = stage.schedules().await;
        schedules.retain(|schedule| [HERE, EVERYWHERE].contains(&&*schedule.name));
        let enough =
            schedules.len() == 2 && schedules.iter().all(|schedule| schedule.results.len() > 1);
        if enough {
            Ok(schedules)
        } else {
            Err(format!("{schedules:?}"))
        }
    })
    .await;
    let events = events(stage).await;
    let of = |kind: &str, key: &str| {
        let mut counts = BTreeMap::new();
        for event in events
            .iter()
            .filter(|event| event["kind"] == kind && event["run"]["key"] == key)
        {
            *counts
                .entry(event["subdomain"].as_str().unwrap_or_default())
                .or_insert(0) += 1;
        }
        counts
    };
    for schedule in schedules {
        let tenants = if schedule.name == EVERYWHERE {
            &TENANTS[..]
        } else {
            &[]
        };
        let wanted: BTreeMap<_, _> = [""]
            .iter()
            .chain(tenants)
            .map(|instance| (*instance, 1))
            .collect();
        for result in &schedule.results {
            assert_eq!(result.verdict, Verdict::Done, "{result:?}");
            let key = format!(
                "{}/shop/{}@{}",
                stage.namespace(),
                schedule.name,
                result.tick
            );
            assert_eq!(of("report", &key), wanted, "{key}");
        }
    }
    let once = events
        .iter()
        .filter(|event| event["kind"] == "startup.once" && event["run"]["key"].is_string())
        .count();
    assert_eq!(once, 1, "before any pod was ready, for both");
}

pub(super) async fn keys(stage: &Testbed, server: &str, db: u8, pattern: &str) -> Vec<String> {
    // A script can select another database than the connection's in a single command.
    let script = "redis.call('SELECT', ARGV[1]) return redis.call('KEYS', ARGV[2])";
    stage
        .ask(
            &format!("r-{server}"),
            &["EVAL", script, "0", &db.to_string(), pattern],
        )
        .await
}

/// Returns the tenants that the app has stored in its database.
pub(super) async fn remembered(stage: &Testbed) -> String {
    let statement = format!("select name, config from {APP}.aInstance order by name");
    let args = [
        "exec",
        "deployment/db",
        "--",
        "mariadb",
        "--no-defaults",
        "--batch",
        "--skip-column-names",
    ];
    let login = [
        "--host=127.0.0.1",
        "--user=cabloy",
        "--password=cabloy",
        "--execute",
        &statement,
    ];
    stage.kubectl(&[&args[..], &login].concat()).await
}
