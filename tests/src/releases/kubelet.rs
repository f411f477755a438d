//! Does the part of kubelet for the pods of a sample, so that a Deployment can replace them while they are recorded.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use cabloy_testkit::pod::Agent;
use cabloy_testkit::port::PodAddress;
use cabloy_testkit::wait::try_until;
use serde_json::{Value, json};

use super::operator::LocalOperator;
use super::{SamplePod, TIMEOUT, items, text};

struct RunningPod {
    agent: Agent,
    is_ready: bool,
    // Dropped after the agent, which listens there.
    _address: PodAddress,
}

/// Runs an agent for each pod of the resource `shop`. All agents share the app, Redis and the files.
pub(super) struct LocalKubelet<'a> {
    operator: &'a LocalOperator<'a>,
    sample_pod: &'a SamplePod,
    program: PathBuf,
    mounted: Value,
    pods: BTreeMap<String, RunningPod>,
}

impl<'a> LocalKubelet<'a> {
    pub(super) fn new(
        operator: &'a LocalOperator<'a>,
        sample_pod: &'a SamplePod,
        program: PathBuf,
    ) -> Self {
        Self {
            operator,
            sample_pod,
            program,
            mounted: Value::Null,
            pods: BTreeMap::new(),
        }
    }

    /// Keeps pods and files up to date until the resource is as wanted, and returns it.
    pub(super) async fn until(
        &mut self,
        what: &str,
        is_wanted: impl Fn(&Value) -> bool,
    ) -> Result<Value> {
        let resource = try_until(what, TIMEOUT, async || {
            self.sync().await?;
            let resource = self.operator.get(&["cabloycluster", "shop"]).await;
            ensure!(is_wanted(&resource), "{}", resource["status"]);
            Ok(resource)
        })
        .await;
        resource.with_context(|| self.logs())
    }

    /// Returns the agent of a pod. After a rollout, there is only one.
    pub(super) fn agent(&mut self) -> Result<&mut Agent> {
        let pod = self.pods.values_mut().next().context("no pod runs")?;
        Ok(&mut pod.agent)
    }

    async fn sync(&mut self) -> Result<()> {
        let config_maps = self.operator.of_shop("configmaps").await;
        if config_maps != self.mounted {
            self.sample_pod.mount(&config_maps)?;
            self.mounted = config_maps;
        }

        let pods = self.operator.of_shop("pods").await;
        let hashes: BTreeMap<_, _> = items(&pods)
            .map(|pod| &pod["metadata"])
            .map(|pod| {
                (
                    text(&pod["name"]),
                    text(&pod["labels"]["pod-template-hash"]),
                )
            })
            .collect();
        let deleted = |name: &String, _: &mut RunningPod| !hashes.contains_key(name.as_str());
        for (_, mut pod) in self.pods.extract_if(.., deleted) {
            pod.agent.terminate();
            pod.agent.exit().await;
        }
        for (name, hash) in hashes {
            match self.pods.get_mut(name) {
                None => self.start(name, hash).await?,
                Some(pod) if !pod.is_ready && pod.agent.is_ready().await => {
                    let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
                    set_status(self.operator, name, &ready).await?;
                    pod.is_ready = true;
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    async fn start(&mut self, name: &str, hash: &str) -> Result<()> {
        let address = PodAddress::reserve()?;
        let settings = self.sample_pod.agent(&self.program, name, hash);
        let agent = settings.listen(address.agent).try_start()?;
        set_status(self.operator, name, &address.running_status()).await?;
        let pod = RunningPod {
            agent,
            is_ready: false,
            _address: address,
        };
        self.pods.insert(name.to_owned(), pod);
        Ok(())
    }

    fn logs(&self) -> String {
        let logs: Vec<_> = self
            .pods
            .values()
            .map(|pod| pod.agent.process.log_tail(10))
            .chain([self.operator.log_tail()])
            .collect();
        logs.join("\n")
    }
}

async fn set_status(operator: &LocalOperator<'_>, pod: &str, status: &Value) -> Result<()> {
    let patch = format!("--patch={}", json!({"status": status}));
    let subresource = "--subresource=status";
    operator
        .kubectl(&["patch", "pod", pod, subresource, "--type=merge", &patch])
        .await
}
