//! What must hold for the visitors, and in the calls that the module `shop-order` records.

use cabloy_testkit::wait::until;
use cabloy_tests::load;
use cabloy_tests::testbed::{Call, OPERATOR, Testbed};
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use serde::Deserialize;

/// Name of the pod that runs `visitors.js`.
pub const VISITORS: &str = "visitors";

/// The default tenant, and one that is only in the database.
const TENANTS: [&str; 2] = ["", "north"];

/// Time between two ticks of the schedule `report`.
const REPORT_INTERVAL: SignedDuration = SignedDuration::from_secs(2);

/// Report of the visitors.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Seen {
    /// Purchases that the app has accepted. Each adds a job.
    pub purchases: Vec<String>,
    /// Number of messages that have arrived on a WebSocket.
    pub messages: usize,
    /// Number of requests whose sign-in the app did not know.
    pub sign_outs: usize,
    pub failures: Vec<String>,
}

pub async fn seen(stage: &Testbed) -> Seen {
    load::report_of(stage, VISITORS).await
}

fn calls_of<'a>(calls: &'a [Call], path: &str) -> Vec<&'a Call> {
    calls.iter().filter(|call| call.path == path).collect()
}

/// Returns how often a schedule has run for each tenant.
pub fn runs(calls: &[Call], schedule: &str) -> [usize; 2] {
    TENANTS.map(|tenant| calls_of(calls, &format!("/{schedule}/{tenant}")).len())
}

/// Waits until a schedule has run `count` more times for each tenant.
pub async fn await_runs(stage: &Testbed, schedule: &str, count: usize) {
    let wanted = runs(&stage.calls().await, schedule).map(|before| before + count);
    until(
        &format!("{wanted:?} runs of {schedule}"),
        OPERATOR,
        async || {
            let found = runs(&stage.calls().await, schedule);
            let is_enough = found
                .iter()
                .zip(&wanted)
                .all(|(found, wanted)| found >= wanted);
            is_enough.then_some(()).ok_or_else(|| format!("{found:?}"))
        },
    )
    .await;
}

/// Checks all work since the first start, and that it goes on.
pub async fn nothing_is_lost(stage: &Testbed) {
    await_runs(stage, "report", 2).await;
    no_visitor_is_harmed(stage).await;
    each_tick_ran_once(&stage.calls().await);
    one_pod_leads(stage).await;
}

/// Checks requests, sign-ins, messages and jobs.
pub async fn no_visitor_is_harmed(stage: &Testbed) {
    let before = seen(stage).await;
    each_ships_once(stage, &before.purchases).await;
    until("purchases and messages", OPERATOR, async || {
        let seen = seen(stage).await;
        assert!(seen.failures.is_empty(), "{:#?}", seen.failures);
        seen.purchases.len() > before.purchases.len() && seen.messages > before.messages
    })
    .await;
}

/// Waits for the jobs of these purchases, and checks that none has started twice.
pub async fn each_ships_once(stage: &Testbed, purchases: &[String]) {
    until("the job of each purchase", OPERATOR, async || {
        let calls = stage.calls().await;
        let jobs = calls_of(&calls, "/ship");
        for purchase in purchases {
            let events: Vec<_> = jobs
                .iter()
                .filter(|call| call.key.as_ref() == Some(purchase))
                .map(|call| call.event.as_str())
                .collect();
            if events != ["start", "end"] {
                return Err(format!("{purchase}: {events:?}"));
            }
        }
        Ok(())
    })
    .await;
}

fn each_tick_ran_once(calls: &[Call]) {
    for tenant in TENANTS {
        let mut ticks: Vec<Timestamp> = calls_of(calls, &format!("/report/{tenant}"))
            .iter()
            .map(|call| call.tick.as_ref().unwrap().parse().unwrap())
            .collect();
        ticks.sort();
        let wrong: Vec<_> = ticks
            .array_windows()
            .filter(|[earlier, later]| later.duration_since(*earlier) != REPORT_INTERVAL)
            .collect();
        assert!(
            wrong.is_empty(),
            "tenant {tenant:?} lost or repeated ticks between {wrong:?}"
        );
    }
}

/// Checks that a present pod leads Vona's own election, and that each earlier term has ended before the next began.
pub async fn one_pod_leads(stage: &Testbed) {
    until("a leader of Vona's election", OPERATOR, async || {
        let calls = stage.calls().await;
        let events = calls_of(&calls, "/election");
        let (ended_terms, open_term) = events.as_chunks();
        for [start, end] in ended_terms {
            let is_term = start.event == "start" && end.event == "end" && start.pod == end.pod;
            assert!(is_term, "a term has no end before the next: {events:#?}");
        }
        let pods = stage.pods().await;
        matches!(open_term, [start] if pods.iter().any(|pod| pod.name_any() == start.pod))
    })
    .await;
}

/// Checks the steps of `fileVersion` 1 and 2, and the startup task of the resource.
pub fn each_release_migrated_once(calls: &[Call]) {
    for path in ["/update", "/init/", "/init/north"] {
        let steps: Vec<_> = calls_of(calls, path)
            .iter()
            .map(|call| call.key.as_deref())
            .collect();
        assert_eq!(steps, [Some("1"), Some("2")], "{path}");
    }
    let releases: Vec<_> = calls_of(calls, "/search")
        .iter()
        .map(|call| call.version.as_str())
        .collect();
    assert_eq!(releases, ["1", "2"]);
}

pub fn daily_schedule_ran_once(calls: &[Call]) {
    assert_eq!(runs(calls, "daily"), [1, 1]);
}
