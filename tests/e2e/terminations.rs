//! A run whose app Kubernetes ends names that cause, on a real node.

use std::time::Duration;

use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{POD, SERVERS, Testbed, shop_manifest};
use serde_json::json;

use crate::cli::User;

/// Kubelet measures the volumes of a pod only once a minute.
const EVICTION: Duration = Duration::from_mins(5);

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_run_that_is_oom_killed_or_evicted_says_so() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "terminations", &SERVERS).await;
    stage.app(2, "1").await;
    let limits = json!({"spec": {"template": {"spec": {
        "containers": [{
            "name": "app", "resources": {"limits": {"memory": "128Mi"}},
            "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}],
        }],
        "volumes": [{"name": "scratch", "emptyDir": {"sizeLimit": "1Mi"}}],
    }}}});
    let patch = limits.to_string();
    stage
        .kubectl(&["patch", "deployment/shop-web", "--patch", &patch])
        .await;
    let schedules = ["leak", "litter"].map(|name| {
        let route = format!("/job?{name}=1&ms=600000");
        json!({"name": name, "cron": "0 3 1 1 *", "timeout": "1h", "target": {"http": {"path": route}}})
    });
    stage
        .apply(&shop_manifest(&json!({"schedules": schedules})))
        .await;
    let user = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };

    for (schedule, cause) in [
        ("leak", "OOMKilled: raise its memory limit of 128Mi"),
        ("litter", "the pod was Evicted: Usage of EmptyDir volume"),
    ] {
        stage.rolled_out("deployment/shop-web").await;
        stage.condition("LeaderElected", "True", "", POD).await;
        user.expect(&["run", schedule, "--no-wait"], 0, "asked for")
            .await;
        for view in ["status", "history"] {
            until(&format!("{cause} in {view}"), EVICTION, async || {
                let (_, said) = user.cabloy(&[view, schedule]).await;
                said.contains(cause).then_some(()).ok_or(said)
            })
            .await;
        }
    }
}
