//! The queues of a real app move to another server.

use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::connection;

use super::*;

stories! {
    a_tick_that_the_last_old_pod_leaves_behind_runs_once: nightly_cabloy4, vona;
}

/// Vona removes its finished jobs here, and `CabloyJS` 4 keeps them.
async fn a_tick_that_the_last_old_pod_leaves_behind_runs_once(framework: Framework) -> Result<()> {
    let [ledger, new] = [Redis::start(), Redis::start()];
    let app = RealApp::new(framework, Project::default()).await?;
    let roles = json!({"redlock": connection(&ledger)});
    let shop = &mut Shop::apply(app, &json!({"redis": {"roles": roles}}))?;
    shop.deploy(&Release::new("1").schedules(&json!({"stock": {"pattern": "* * * * * *"}})));
    let old = shop.add_ready_pod("web").await?;
    until_three_more_ticks(shop).await?;

    shop.spec["redis"]["roles"]["queue"] = connection(&new);
    shop.add_ready_pod("web").await?;
    until_three_more_ticks(shop).await?;
    shop.drain(&old)?;
    until_three_more_ticks(shop).await?;
    shop.terminate(&old).await?;
    shop.until("the end of the move", |shop| {
        shop.file().is_some_and(|file| file.moves.is_empty())
    })
    .await?;
    until_three_more_ticks(shop).await?;
    shop.app.check_no_job_ran_twice()
}

async fn until_three_more_ticks(shop: &mut Shop) -> Result<()> {
    let wanted = shop.app.runs("stock").len() + 3;
    shop.until("three ticks", |shop| shop.app.runs("stock").len() >= wanted)
        .await
}
