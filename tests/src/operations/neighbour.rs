//! A second installation with the same names. It has a database on a server that the first one uses too.

use cabloy_testkit::wait::try_until;
use serde_json::json;

use super::{checks, setup};
use crate::testbed::{POD, Testbed, shop_manifest};

/// Redis server in the first installation's namespace. No operation harms it.
pub const SERVER: &str = "audit";

/// Database of the neighbour on that server.
pub const DATABASE: u32 = 1;

/// The neighbour, and its only pod.
pub struct Neighbour {
    pub stage: Testbed,
    pod: String,
}

impl Neighbour {
    /// Installs the neighbour, and waits for its pod with an agent.
    pub async fn start(beside: &Testbed) -> anyhow::Result<Self> {
        let stage = Testbed::new(beside.cluster, "neighbour", &[]).await;
        stage.apply(&manifests(beside.namespace())).await;
        let pod = try_until("the neighbour", POD, async || stage.agents().await.pop())
            .await?
            .pod;
        Ok(Self { stage, pod })
    }

    /// Checks that it has kept its pod, and that each of its ticks and jobs ran once. No operation excuses anything.
    pub async fn check(&self, until: i64) -> Result<(), String> {
        let pods: Vec<_> = self
            .stage
            .pods()
            .await
            .iter()
            .map(kube::ResourceExt::name_any)
            .collect();
        if pods != [self.pod.as_str()] {
            return Err(format!("its pod was {}, and now it has {pods:?}", self.pod));
        }
        checks::status(&self.stage.shop().await, &self.stage.agents().await)?;
        let calls = self.stage.calls().await;
        checks::jobs(&calls, until, &[])?;
        checks::later_jobs(&calls, until, &[])
    }
}

/// Returns the neighbour's manifests. `namespace` is that of the first installation.
pub fn manifests(namespace: &str) -> String {
    let mut app = setup::app();
    app["spec"]["replicas"] = json!(1);
    app["spec"]["template"]["metadata"]["labels"]["neighbour"] = json!("yes");
    let shop = shop_manifest(&json!({
        "app": setup::app_settings(),
        "schedules": [setup::job_schedule()],
        "redis": {"host": format!("{SERVER}.{namespace}"), "db": DATABASE},
    }));
    [shop, setup::code().to_string(), app.to_string()].join("\n---\n")
}
