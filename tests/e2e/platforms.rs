//! Runs an app on the cluster that `CABLOY_KUBERNETES` and `CABLOY_IPV6` choose. `make nightly` sets each of them.

use cabloy_tests::require_node;
use cabloy_tests::testbed::{POD, SERVERS, Testbed, shop_manifest};
use serde_json::json;

use crate::deploys::{migration, migrations};
use crate::ticks::{assert_each_second_once, more_ticks, ticking};

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_an_app_is_deployed_and_ticks_on_this_platform() {
    let stage = Testbed::new(require_node!(), "platform", &SERVERS).await;
    stage.app(2, "1").await;
    stage.rolled_out("deployment/shop-web").await;
    let spec = json!({"schedules": ticking(), "startups": migration("/migrate")});
    stage.apply(&shop_manifest(&spec)).await;
    stage.condition("Ready", "True", "", POD).await;
    stage.app(2, "2").await;
    stage.rolled_out("deployment/shop-web").await;
    more_ticks(&stage, "/tick", 3).await;
    assert_each_second_once(&stage, "/tick").await;
    assert_eq!(migrations(&stage).await.len(), 4);
    stage.condition("SchedulesHealthy", "True", "", POD).await;

    let version = stage.client.apiserver_version().await.unwrap().git_version;
    let wanted = std::env::var("CABLOY_KUBERNETES").unwrap_or_default();
    assert!(version.starts_with(&format!("v{wanted}")), "{version}");
    let addresses = stage
        .kubectl(&["get", "pods", "--output=jsonpath={..podIPs[*].ip}"])
        .await;
    assert_eq!(
        addresses.contains('.'),
        std::env::var("CABLOY_IPV6").is_err(),
        "{addresses}"
    );
}
