//! A release reaches web and a worker, also after a pause, a change of the replicas or an undo.

mod mixed_releases;

use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{App, StandInApp, connection};

use super::*;

const MIGRATE: &str = "/api/shop/release/work/migrate";

stories! {
    each_release_of_a_real_app_migrates_once: nightly_cabloy4, nightly_vona;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_release_migrates_once_for_web_and_its_worker() -> Result<()> {
    let redis = Redis::start();
    let spec = json!({"redis": connection(&redis)});
    let migrations = |app: &StandInApp| app.calls_of(MIGRATE).len();
    deploy_pause_scale_and_undo(StandInApp::default(), spec, migrations).await
}

async fn each_release_of_a_real_app_migrates_once(framework: Framework) -> Result<()> {
    let app = RealApp::new(framework, Project::default()).await?;
    deploy_pause_scale_and_undo(app, json!({}), |app| app.work("migrate").len()).await
}

async fn deploy_pause_scale_and_undo<A: App>(
    app: A,
    mut spec: Value,
    migrations: impl Fn(&A) -> usize,
) -> Result<()> {
    spec["workloads"] = json!([{"name": "web"}, {"name": "worker", "elect": false}]);
    spec["startups"] = json!([{"name": "migrate", "target": {"http": {"path": MIGRATE}}}]);
    let mut shop = cabloy_tests::shop::Shop::apply(app, &spec)?;
    let roll_out = async |shop: &mut cabloy_tests::shop::Shop<A>| {
        shop.roll_out().await?;
        let mut pods: Vec<_> = shop
            .pods
            .iter()
            .map(|pod| &pod.revision)
            .map(|revision| format!("{} {}", revision.workload, revision.release.tag))
            .collect();
        pods.sort();
        anyhow::Ok((pods.join(", "), migrations(&shop.app)))
    };
    assert_eq!(roll_out(&mut shop).await?, ("web 1, worker 1".into(), 1));

    shop.pause("worker")?;
    shop.deploy(&Release::new("2"));
    assert_eq!(roll_out(&mut shop).await?, ("web 2, worker 1".into(), 2));

    shop.resume("worker")?;
    assert_eq!(roll_out(&mut shop).await?, ("web 2, worker 2".into(), 2));

    shop.scale("worker", 0)?;
    shop.undo("web")?;
    assert_eq!(roll_out(&mut shop).await?, ("web 1".into(), 2));
    Ok(())
}
