//! Tests with versions of `CabloyJS` 4 that lack a private interface, or have it in another place.

use super::{NODES, Pod};

const WORKER: &str = "egg-cluster/lib/app_worker.js";

/// Returns a pod whose worker process runs this script.
fn pod_with(script: &str) -> Pod {
    let pod = Pod::new("cabloy4");
    pod.text(&format!("app/{WORKER}"), script);
    pod
}

#[test]
#[ignore = "e2e"]
fn an_app_without_the_lock_of_startups_starts_with_a_warning() {
    let pod = pod_with(
        "require('../../lib/module/startup.js')({ app: { name: 'shop', meta: {} } }); process.exit(0);",
    );
    pod.text("app/lib/module/startup.js", "module.exports = () => {};");
    pod.boot(|boot| boot["guardsStartups"] = true.into());
    for node in NODES {
        let ended = pod.node(node, &[WORKER]);
        assert_eq!(ended.code, Some(0), "{node}: {ended:?}");
        let lost = "a failed startup with debounce is not repeated";
        assert!(ended.stderr.contains(lost), "{node}: {ended:?}");
        // These Node.js versions have all that the adapter needs.
        assert!(!ended.stderr.contains("crypto"), "{node}: {ended:?}");
    }
}

#[test]
#[ignore = "e2e"]
fn a_worker_from_any_file_takes_no_job_during_the_drain() {
    let mut pod = pod_with(
        r"
        require('../../lib/loader/mixin/config.js');
        class Worker extends require('events') {
          async getNextJob() { return 'job'; }
          async moveToActive() {}
          async processJob() {}
        }
        process.exitCode = 2;
        new Worker().getNextJob('token', { block: false }).then(job => process.exit(job ? 1 : 0));",
    );
    pod.text(
        "app/lib/loader/mixin/config.js",
        "exports.loadConfig = () => {};",
    );
    pod.text("state/draining", "");
    pod.env("CABLOY_STATE_DIR", &pod.path("state").display().to_string());
    for node in NODES {
        let ended = pod.node(node, &[WORKER]);
        assert_eq!(ended.code, Some(0), "{node}: {ended:?}");
    }
}
