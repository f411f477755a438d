//! Stories of apps whose pods are local processes. Each starts from a spec, and most serve both frameworks.

/// Makes tests of a story: one for each framework, for `make e2e` or for the night.
macro_rules! stories {
    ($($story:ident: $($case:tt),+;)+) => {
        $(mod $story { $(stories!(@$case $story);)+ })+
    };
    (@cabloy4 $story:ident) => { stories!(@test $story, cabloy4, Cabloy4, "e2e"); };
    (@vona $story:ident) => { stories!(@test $story, vona, Vona, "e2e"); };
    (@nightly_cabloy4 $story:ident) => { stories!(@test $story, nightly_cabloy4, Cabloy4, "nightly"); };
    (@nightly_vona $story:ident) => { stories!(@test $story, nightly_vona, Vona, "nightly"); };
    (@test $story:ident, $name:ident, $framework:ident, $suite:literal) => {
        #[tokio::test(flavor = "multi_thread")]
        #[ignore = $suite]
        async fn $name() {
            cabloy_testkit::require!(cabloy_testkit::cabloy::available());
            let story = super::$story(cabloy_tests::shop::Framework::$framework);
            Box::pin(story).await.unwrap();
        }
    };
}

mod adoption;
mod backlog;
mod deploys;
mod guard;
mod idle;
mod last_release;
mod moves;
mod native_work;
mod private_names;
mod repairs;
mod startups;
mod takeover;
mod tenants;
mod workloads;

use anyhow::Result;
use cabloy_diagnosis::schedule_state::{Health, evaluate_report};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::ScheduleStatus;
use cabloy_tests::shop::{Framework, Project, RealApp, Release};
use jiff::Timestamp;
use serde_json::{Value, json};

type Shop = cabloy_tests::shop::Shop<RealApp>;

/// Interval of a schedule that must not tick during a test. An hourly one would tick at the full hour.
const RARELY_MS: i64 = 20 * 86_400_000;

/// Returns the name of one of the module's schedules in the status.
fn native(schedule: &str) -> String {
    format!("app/shop-release.{schedule}")
}

fn has_problem(shop: &Shop, reason: ProblemKind, words: &str) -> bool {
    shop.problems()
        .any(|problem| problem.reason == reason && problem.message.contains(words))
}

async fn until_problem(shop: &mut Shop, reason: ProblemKind, words: &str) -> Result<()> {
    let what = format!("{reason:?} with {words:?}");
    shop.until(&what, |shop| has_problem(shop, reason, words))
        .await
}

/// Waits for a report of the leader about one of the module's schedules.
async fn until_report(
    shop: &mut Shop,
    schedule: &str,
    health: Health,
    enough: impl Fn(&ScheduleStatus) -> bool,
) -> Result<ScheduleStatus> {
    let is_wanted = |report: &&ScheduleStatus| {
        report.name == native(schedule)
            && evaluate_report(report, Timestamp::now()).health == health
            && enough(report)
    };
    let report = |shop: &Shop| shop.leader()?.all_schedules().find(is_wanted).cloned();
    shop.until(&health.words(), report).await
}

/// Waits until the guard sees pods of only one revision.
async fn until_rolled_out(shop: &mut Shop) -> Result<()> {
    shop.until("the guard to see the end of the rollout", |shop| {
        let guard = shop.leader()?.guard.as_ref()?;
        (!guard.rolling && guard.schedules > 0).then_some(())
    })
    .await
}
