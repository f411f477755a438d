//! Changes passwords, and looks for places that show them.

use std::collections::BTreeMap;

use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{POD, Testbed, processes_of};
use serde_json::json;

use crate::cabloy_v4::ROLLOUT;
use crate::roles::checks::{Places, assert_places, exec};
use crate::roles::manifests::{PASSWORD, WORKERS, password, user};

/// Prints the files in some folders that contain a text.
const SEEK: &str = r#"
const fs = require("fs"), [text, ...folders] = process.argv.slice(1);
const seek = at => {
  const is = fs.statSync(at, { throwIfNoEntry: false });
  if (is && is.isDirectory()) fs.readdirSync(at).forEach(name => seek(`${at}/${name}`));
  else if (is && is.isFile() && fs.readFileSync(at).includes(text)) console.log(at);
};
folders.forEach(seek);
"#;

/// Asserts that no password appears in an environment, a command line, a log, a file of the app or a Kubernetes object.
pub(super) async fn assert_hidden(stage: &Testbed) {
    let shown =
        |what: &str, text: &str| assert!(!text.contains(PASSWORD), "a password is in {what}");
    for pod in stage.pods().await {
        let name = pod.metadata.name.unwrap_or_default();
        let mut configured = 0;
        for pid in processes_of(&pod.metadata.uid.unwrap_or_default()) {
            for file in ["environ", "cmdline"] {
                let path = format!("/proc/{}/{file}", pid.as_raw_nonzero());
                let text =
                    String::from_utf8_lossy(&std::fs::read(&path).unwrap_or_default()).into_owned();
                configured += usize::from(text.contains("CABLOY_BOOT_DIR="));
                shown(&format!("{path} of {name}"), &text);
            }
        }
        assert!(
            configured > WORKERS,
            "the app's processes were looked at: {configured}"
        );
        shown(
            "the log",
            &stage.kubectl(&["logs", &name, "--all-containers"]).await,
        );
        let seek = async |folders: &[&str]| {
            exec(
                stage,
                &name,
                &[&["node", "-e", SEEK, PASSWORD], folders].concat(),
            )
            .await
        };
        assert_eq!(
            seek(&["/app/src", "/app/run", "/app/logs", "/home/node", "/tmp"]).await,
            ""
        );
        assert!(
            seek(&["/etc/cabloy/secrets"])
                .await
                .contains("/queue/password"),
            "the search finds what is there"
        );
    }
    for objects in [
        "configmaps,cabloyclusters,events",
        "pods,replicasets --selector=app=shop-web",
        "deployments shop-web",
    ] {
        let args: Vec<_> = ["get", "--output=json"]
            .into_iter()
            .chain(objects.split(' '))
            .collect();
        shown(objects, &stage.kubectl(&args).await);
    }
    shown(
        "the status of agents",
        &json!(stage.agents().await).to_string(),
    );
}

/// Changes the passwords of some connections as docs/guides/redis.md describes. Redis accepts both passwords. Then the
/// Secret gets the new one, and the pods are replaced. Finally, Redis accepts only the new password.
pub(super) async fn rotate(stage: &Testbed, connections: &[(&str, &str)]) {
    let revision = async || {
        let path =
            "--output=jsonpath={.metadata.annotations.deployment\\.kubernetes\\.io/revision}";
        let number = stage
            .kubectl(&["get", "deployment", "shop-web", path])
            .await;
        number
            .parse::<u64>()
            .unwrap_or_else(|error| panic!("{number:?}: {error}"))
    };
    let new = |connection: &str| format!("{PASSWORD}{connection}-since-today");
    let before = revision().await;
    let secret: BTreeMap<_, _> = connections
        .iter()
        .map(|(connection, _)| (connection, new(connection)))
        .collect();
    for (connection, server) in connections {
        let set = [
            "ACL",
            "SETUSER",
            &user(connection),
            &format!(">{}", new(connection)),
        ];
        assert_eq!(
            stage.ask::<String>(&format!("r-{server}"), &set).await,
            "OK"
        );
    }
    let patch = json!({"stringData": secret}).to_string();
    stage
        .kubectl(&["patch", "secret", "redis", "--patch", &patch])
        .await;
    // Kubelet updates the files of a changed pod immediately, and those of other pods within a minute.
    stage
        .kubectl(&["annotate", "pods", "--selector=app=shop-web", "fx/look=1"])
        .await;
    until("the pods to be rolled for it", POD, async || {
        let annotation =
            "--output=jsonpath={.spec.template.metadata.annotations.cabloy\\.io/secrets}";
        let since = stage
            .kubectl(&["get", "deployment", "shop-web", annotation])
            .await;
        if since.is_empty() {
            Err("no annotation")
        } else {
            Ok(())
        }
    })
    .await;
    stage.condition("RolledOut", "True", "", ROLLOUT).await;
    stage.condition("Ready", "True", "", ROLLOUT).await;
    for (connection, server) in connections {
        let old = [
            "ACL",
            "SETUSER",
            &user(connection),
            &format!("<{}", password(connection)),
        ];
        assert_eq!(
            stage.ask::<String>(&format!("r-{server}"), &old).await,
            "OK"
        );
    }
    assert_eq!(revision().await, before + 1, "rolled once");
    let told = stage
        .kubectl(&[
            "get",
            "events",
            "--field-selector=reason=PasswordsChanged",
            "--output=name",
        ])
        .await;
    assert_eq!(told.lines().count(), 1, "{told}");
}

/// Asserts that two pods and their agents continue with the new passwords, and that no password is visible.
pub(super) async fn go_on(stage: &Testbed, places: &Places) {
    // The app and the agents reconnect with the new password. Connections of queues are not killed: BullMQ names a
    // connection only once, and the test counts workers by that name. The third pod will show that new queue
    // connections work.
    let killed: u64 = stage
        .ask("r-redlock", &["CLIENT", "KILL", "USER", &user("redlock")])
        .await;
    assert!(killed > 2, "{killed}");
    assert_places(stage, 2, places).await;
    assert_hidden(stage).await;
    let (_, token) = stage.leader(POD).await;
    let ticks = async || {
        stage
            .schedules()
            .await
            .into_iter()
            .flat_map(|schedule| schedule.results)
            .map(|result| result.tick)
            .max()
    };
    let last = ticks().await;
    until("ticks by the new passwords", POD, async || {
        let now = stage.leader(POD).await.1;
        let next = ticks().await;
        if now >= token && next > last {
            Ok(())
        } else {
            Err(format!("{next:?} by {now}"))
        }
    })
    .await;
}
