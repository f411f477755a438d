//! Runs a thousand schedules while leaders are killed and masters lose their data. `make soak` runs longer.
//!
//! `.config/nextest.toml` runs it alone. Pods of a Kubernetes node get the processor first, and can leave an agent too
//! little of it for 140 ticks a second.

use std::time::Duration;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::soak::{Config, run};

#[test]
#[ignore = "e2e"]
fn no_tick_of_a_thousand_schedules_is_lost_or_started_twice() {
    let agent = checkout().join("target/optimized/cabloy-agent");
    assert!(agent.exists(), "run `make build-optimized` first");
    let report = run(&Config {
        agent,
        pods: 3,
        faults_for: Duration::from_secs(40),
        settle: Duration::from_mins(2),
    })
    .unwrap();
    println!("{report}");
    assert!(report.is_clean(), "{report}");
    assert!(
        report.leaders > 3 && report.emptied > 1 && report.kills.len() == 3,
        "little has happened: {report}"
    );
    assert!(report.due > 2_000, "{report}");
}
