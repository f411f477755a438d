//! Edits that leave a server which is full or read-only, or which has another Secret than the new one.

use cabloy_model::problem::ProblemKind;

use super::*;

fn login(server: &Redis, secret: &str) -> Value {
    let mut redis = at(server);
    redis["passwordSecretRef"] = json!({"name": secret, "key": "password"});
    redis
}

/// Edits the server, and asserts that the edit ends as a plain rollout for this reason.
async fn assert_plain_rollout(shop: &mut Shop, new: &Redis, reason: &str) -> Result<()> {
    shop.spec["redis"] = at(new);
    shop.add_pod(AppMode::Idle).await?;
    shop.until("the end of the switchover", |shop| shop.open().is_none())
        .await?;
    assert!(
        has_event(shop, "SwitchoverGivenUp", reason),
        "{:?}",
        shop.events
    );

    drop(shop.pods.remove(0));
    shop.until("the end of the copy", |shop| {
        !shop
            .file()
            .into_iter()
            .flat_map(|file| &file.moves)
            .any(|open| open.is_optional)
    })
    .await?;
    shop.add_pod(AppMode::Checking).await?;
    assert_exact_on(shop, new).await
}

/// Lets the old server refuse writes by this command. The edit must end, with the sign-ins and without a cache.
async fn leave_after(command: &[&str], reason: &str) -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    set(&old, "cache_shop:ann", "token");
    set(&new, "model_shop:product", "outdated");
    mark_as_backup(&new);
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    let () = old.run(command);
    assert_plain_rollout(&mut shop, &new, reason).await?;
    assert!(get(&new, "cache_shop:ann").is_some(), "{:?}", shop.events);
    assert!(get(&new, "model_shop:product").is_none());
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn the_app_leaves_a_full_server_by_a_plain_rollout_with_its_sign_ins() -> Result<()> {
    leave_after(&["CONFIG", "SET", "maxmemory", "1"], "it is full").await
}

#[tokio::test]
#[ignore = "e2e"]
async fn the_app_leaves_a_replica_by_a_plain_rollout_with_its_sign_ins() -> Result<()> {
    let closed = cabloy_testkit::port::free_port()?.to_string();
    leave_after(&["REPLICAOF", "127.0.0.1", &closed], "it is a replica").await
}

#[tokio::test]
#[ignore = "e2e"]
async fn new_pods_start_although_the_secret_of_the_old_server_is_gone() -> Result<()> {
    let (old, new) = (Redis::builder().password("first").start(), Redis::start());
    let mut shop = Shop::new(&login(&old, "old"))?;
    shop.secrets.insert("old/password".into(), "first".into());
    shop.add_pod(AppMode::Idle).await?;
    shop.secrets.clear();
    assert_plain_rollout(&mut shop, &new, "its Secret is gone").await
}

#[tokio::test]
#[ignore = "e2e"]
async fn each_server_gets_only_its_own_password() -> Result<()> {
    let [old, new] =
        ["first", "second"].map(|password| Redis::builder().password(password).start());
    let mut shop = Shop::new(&login(&old, "old"))?;
    shop.secrets.insert("old/password".into(), "first".into());
    shop.secrets.insert("new/password".into(), "second".into());
    start(&mut shop).await?;

    shop.spec["redis"] = login(&new, "new");
    shop.add_pod(AppMode::Checking).await?;
    let pod = shop.pods[2].name.clone();
    shop.until("the new agent to reach all listed masters", |shop| {
        let new_agent = shop.agents().filter(|agent| agent.pod == pod);
        new_agent
            .filter_map(|agent| agent.election.as_ref())
            .any(|election| {
                let next = election.next.iter().flat_map(|next| &next.masters);
                election
                    .masters
                    .iter()
                    .chain(next)
                    .all(|master| master.reachable)
            })
    })
    .await?;
    for election in shop.agents().filter_map(|agent| agent.election.as_ref()) {
        assert!(
            election
                .next
                .iter()
                .flat_map(|next| &next.masters)
                .filter_map(|master| master.problem.as_ref())
                .all(|problem| problem.reason != ProblemKind::WrongPassword)
        );
    }

    shop.stop_pod(0).await?;
    shop.stop_pod(0).await?;
    shop.await_commit().await?;
    for server in [&old, &new] {
        let refused_logins: Vec<Vec<String>> = server.run(&["ACL", "LOG"]);
        assert!(refused_logins.is_empty(), "{refused_logins:?}");
    }
    assert_exact_on(&mut shop, &new).await
}
