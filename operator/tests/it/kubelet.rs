//! Does the part of kubelet for a pod of the API server. Its agent is a real process on this machine.

use std::time::Duration;

use cabloy_testkit::pod::{Agent, Apps, Files, Pod};
use cabloy_testkit::port::PodAddress;
use cabloy_testkit::process::program;
use cabloy_testkit::wait::until;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::{SOON, Stage, boot, text};

/// A pod that is running according to the API server.
pub struct RunningPod {
    pub name: String,
    pub agent: Agent,
    pub files: TempDir,
    mounted: std::sync::Mutex<Files>,
    // Dropped after the agent, which listens there.
    _address: PodAddress,
}

impl RunningPod {
    /// Starts an app, gives the resource `shop` its port, and starts the agent of a pod of Deployment `web`.
    pub async fn start(stage: &Stage, apps: &Apps) -> Self {
        let port = apps.start("web", 0);
        stage.edit(&json!({ "app": { "port": port } })).await;
        until("the port in agent.json", SOON, async || {
            agent_file(stage).await["app"]["port"] == port
        })
        .await;
        Self::start_agent(stage).await
    }

    /// Waits for a pod with the current template of Deployment `web`, and starts its agent.
    pub async fn start_agent(stage: &Stage) -> Self {
        let (name, hash) = until("a pod whose revision is in agent.json", SOON, async || {
            let boot = boot(&stage.get("deployment", "web").await);
            let pods = stage.list("pod").await;
            let pod = pods
                .iter()
                .map(|pod| &pod["metadata"])
                .find(|pod| pod["annotations"]["cabloy.io/boot"] == boot)?;
            let hash = text(&pod["labels"]["pod-template-hash"]);
            agent_file(stage).await["revisions"].get(&hash)?;
            Some((text(&pod["name"]), hash))
        })
        .await;
        let files = TempDir::with_prefix("cabloy-agent-").expect("a folder for the files");
        let dir = files.path();
        let mounted = Files::of_config_maps(&stage.list("configmap").await);
        mounted.mount(&dir.join("config")).expect("a volume");
        let address = PodAddress::reserve().expect("an address");
        let agent = Pod::new(&name, program("cabloy-agent").unwrap(), dir)
            .revision(&hash)
            .listen(address.agent)
            .config(&dir.join("config"))
            .state_dir(&dir.join("state"))
            .signing_key(&dir.join("signing/key"))
            .secrets(&dir.join("secrets"))
            .start();
        let status = address.running_status();
        let pod = Self {
            name,
            agent,
            files,
            mounted: mounted.into(),
            _address: address,
        };
        pod.set_status(stage, &status).await;
        pod
    }

    /// Updates the agent's files if a ConfigMap has changed.
    pub async fn sync(&self, stage: &Stage) {
        let files = Files::of_config_maps(&stage.list("configmap").await);
        let mut mounted = self.mounted.lock().unwrap();
        if files != *mounted {
            let volume = self.files.path().join("config");
            files.mount(&volume).expect("a volume");
            *mounted = files;
        }
    }

    /// Keeps the agent's files up to date while `work` runs.
    pub async fn synced<T>(&self, stage: &Stage, work: impl Future<Output = T>) -> T {
        let sync = async {
            let mut period = tokio::time::interval(Duration::from_millis(200));
            loop {
                period.tick().await;
                self.sync(stage).await;
            }
        };
        tokio::select! {
            result = work => result,
            never = sync => never,
        }
    }

    /// Waits until the agent's readiness probe succeeds, and reports the pod as ready.
    pub async fn becomes_ready(&self, stage: &Stage) {
        self.synced(stage, self.agent.until_ready()).await;
        let ready = json!({ "conditions": [{ "type": "Ready", "status": "True" }] });
        self.set_status(stage, &ready).await;
    }

    /// Mounts the key of the Secret `shop-signing`.
    pub async fn mount_stored_signing_key(&self, stage: &Stage) {
        let template = "--template={{.data.key | base64decode}}";
        let get = ["get", "secret", "shop-signing", template];
        self.mount_signing_key(&stage.kubectl(&get).await);
    }

    /// Mounts this signing key.
    pub fn mount_signing_key(&self, key: &str) {
        let files = Files::default().with("key", key.to_owned());
        let volume = self.files.path().join("signing");
        files.mount(&volume).expect("a volume");
    }

    /// Mounts a new version of the passwords.
    pub fn mount_secrets(&self) {
        let volume = self.files.path().join("secrets");
        Files::default().mount(&volume).expect("a volume");
    }

    /// Reports that the app has just started. Then waits for the next second, because the start time has no fractions.
    pub async fn app_starts(&self, stage: &Stage) {
        let now = jiff::Timestamp::now().as_second();
        let started = jiff::Timestamp::from_second(now).expect("it is a time");
        let app = json!({
            "name": "app", "image": "", "imageID": "", "ready": true, "restartCount": 0,
            "state": { "running": { "startedAt": started } },
        });
        self.set_status(stage, &json!({ "containerStatuses": [app] }))
            .await;
        until("the next second", SOON, async || {
            jiff::Timestamp::now().as_second() > now
        })
        .await;
    }

    async fn set_status(&self, stage: &Stage, status: &Value) {
        let patch = format!("--patch={}", json!({ "status": status }));
        let pod = ["patch", "pod", &self.name, "--subresource=status"];
        stage
            .kubectl(&[&pod[..], &["--type=merge", &patch]].concat())
            .await;
    }
}

async fn agent_file(stage: &Stage) -> Value {
    let config_map = stage.get("configmap", "shop-agent").await;
    serde_json::from_str(&text(&config_map["data"]["agent.json"])).unwrap_or_default()
}
