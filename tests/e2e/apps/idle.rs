//! The frameworks open clients, queues and tenants at their first use. Pods that get no request must lose none of them.

use cabloy_testkit::cabloy::post;
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::connection;

use super::*;

/// Only the first release starts this tenant by itself.
const TENANT: &str = "acme";

const CONFIG: &str = "config/app.json";

stories! {
    an_idle_app_loses_nothing_in_a_deploy_and_a_switchover: cabloy4, vona;
}

async fn an_idle_app_loses_nothing_in_a_deploy_and_a_switchover(
    framework: Framework,
) -> Result<()> {
    let [new, of_carts] = [Redis::start(), Redis::start()];
    let mut shop = run_first_release(framework).await?;
    let name = shop.spec["app"]["name"].as_str().unwrap().to_owned();
    let order = format!("order_{name}:41");
    let () = shop
        .app
        .redis
        .run(&["MSET", &order, "paid", "cart:ann", "3 books"]);
    let mails = leave_a_mail_in_a_paused_queue(&mut shop).await?;

    shop.deploy(&release("2"));
    shop.roll_out().await?;
    until_each_tenant_ticks(&mut shop).await?;

    // Role `cart` gets a switchover of its own, in which no client ever connects.
    shop.spec["redis"]["connections"]["default"] = connection(&new);
    shop.spec["redis"]["roles"]["cart"] = connection(&of_carts);
    shop.roll_out().await?;
    shop.until("both switchovers", |shop| {
        let file = shop.file();
        file.is_some_and(|file| file.switchovers.open.is_empty())
    })
    .await?;
    let get = |server: &Redis, key| server.run::<Option<String>>(&["GET", key]);
    assert_eq!(get(&new, &order).as_deref(), Some("paid"));
    assert_eq!(get(&of_carts, "cart:ann").as_deref(), Some("3 books"));

    let channels: Vec<String> = new.run(&["PUBSUB", "CHANNELS"]);
    assert!(
        channels.contains(&format!("broadcast_{name}:")),
        "{channels:?}"
    );
    until_each_tenant_ticks(&mut shop).await?;

    let paused = format!("{mails}paused");
    shop.until("the mail to move", |_| {
        new.run::<bool>(&["EXISTS", &paused])
    })
    .await?;
    let () = new.run(&["HDEL", &format!("{mails}meta"), "paused"]);
    let () = new.run(&["RENAME", &paused, &format!("{mails}wait")]);
    shop.until("the mail", |shop| {
        shop.app.count("mail", &shop.pods[0].name) == 1
    })
    .await
}

fn release(tag: &str) -> Release {
    Release::new(tag).schedules(&json!({"stock": {"every": 2000}}))
}

/// Starts an app whose configuration has two clients of its own. Later pods are not told to start the tenant.
async fn run_first_release(framework: Framework) -> Result<Shop> {
    let mut project = Project::default();
    let clients = match framework {
        Framework::Cabloy4 => {
            project.tenants = &[TENANT];
            let lazy = |prefix: &str| json!({"keyPrefix": prefix, "lazyConnect": true, "weakDependent": true});
            let order = format!("order_{}:", cabloy_testkit::cabloy::APP);
            json!({"order": lazy(&order), "cart": lazy("cart:")})
        }
        Framework::Vona => json!({"order": {"keyPrefix": true}, "cart": {"keyPrefix": "cart:"}}),
    };
    let config = json!({"redis": {"clients": clients}});
    let mut first_config = config.clone();
    if framework == Framework::Vona {
        first_config["instance"] = json!({"instances": {TENANT: {}}});
    }

    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let spec = json!({
        "app": {"configFrom": [{"secretRef": {"name": "config"}}]},
        "redis": {"roles": {"cart": {"connection": "default"}}},
    });
    let mut shop = Shop::apply(app, &spec)?;
    shop.secrets.insert(CONFIG.into(), first_config.to_string());
    shop.deploy(&release("1"));
    shop.roll_out().await?;
    until_each_tenant_ticks(&mut shop).await?;

    shop.secrets.insert(CONFIG.into(), config.to_string());
    shop.spec["app"].as_object_mut().unwrap().remove("tenants");
    Ok(shop)
}

/// Returns the start of the queue's keys.
async fn leave_a_mail_in_a_paused_queue(shop: &mut Shop) -> Result<String> {
    let queue = match shop.app.framework() {
        Framework::Cabloy4 => "shop-release||mail",
        Framework::Vona => "shop-release.queue.mail",
    };
    let name = shop.spec["app"]["name"].as_str().unwrap();
    let prefix = format!("bull_{name}:queue:-||{queue}:");
    let () = shop
        .app
        .redis
        .run(&["HSET", &format!("{prefix}meta"), "paused", "1"]);
    let json = [("content-type", "application/json")];
    let answer = post(
        shop.pods[0].port,
        "/api/shop/release/work/push",
        &json,
        "{}",
    );
    assert_eq!(answer.await?.status, 200);
    let paused = format!("{prefix}paused");
    shop.until("the mail to wait", |shop| {
        shop.app.redis.run::<bool>(&["EXISTS", &paused])
    })
    .await?;
    Ok(prefix)
}

async fn until_each_tenant_ticks(shop: &mut Shop) -> Result<()> {
    for tenant in ["", TENANT] {
        let before = shop.app.ticks("stock", tenant).len();
        let has_ticked = |shop: &Shop| shop.app.ticks("stock", tenant).len() > before;
        shop.until(&format!("a tick of tenant {tenant:?}"), has_ticked)
            .await?;
    }
    Ok(())
}
