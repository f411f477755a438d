//! What a user does to workloads, and what Kubernetes then does to their pods.
//!
//! [`Shop::roll_out`] replaces all pods. A test that looks at the middle of a rollout starts and stops each pod itself.

use std::process::ExitStatus;

use anyhow::{Context as _, Result};
use jiff::Timestamp;

use super::{App, LocalPod, Release, Revision, Shop};

impl<A: App> Shop<A> {
    /// Gives all workloads this release. It starts no pod.
    pub fn deploy(&mut self, release: &Release) {
        for deployment in self.deployments.values_mut() {
            deployment.release = release.clone();
        }
    }

    /// Gives one workload this release. It starts no pod.
    ///
    /// # Errors
    /// There is no such workload.
    pub fn deploy_to(&mut self, workload: &str, release: &Release) -> Result<()> {
        self.deployment(workload)?.release = release.clone();
        Ok(())
    }

    /// Does `kubectl rollout undo`. It starts no pod.
    ///
    /// # Errors
    /// The workload has no earlier revision.
    pub fn undo(&mut self, workload: &str) -> Result<()> {
        self.deployment(workload)?.undo()
    }

    /// Does `kubectl rollout pause`.
    ///
    /// # Errors
    /// There is no such workload.
    pub fn pause(&mut self, workload: &str) -> Result<()> {
        self.deployment(workload)?.is_paused = true;
        Ok(())
    }

    /// Does `kubectl rollout resume`.
    ///
    /// # Errors
    /// There is no such workload.
    pub fn resume(&mut self, workload: &str) -> Result<()> {
        self.deployment(workload)?.is_paused = false;
        Ok(())
    }

    /// Sets the number of pods that [`Self::roll_out`] leaves. The default is 1.
    ///
    /// # Errors
    /// There is no such workload.
    pub fn scale(&mut self, workload: &str, replicas: usize) -> Result<()> {
        self.deployment(workload)?.replicas = replicas;
        Ok(())
    }

    /// Gives each workload its number of pods, all of its newest revision. An old pod stops when a new one is ready.
    ///
    /// # Errors
    /// A pod does not become ready, or does not end.
    pub async fn roll_out(&mut self) -> Result<()> {
        self.reconcile().await?;
        for workload in self.deployments.keys().cloned().collect::<Vec<_>>() {
            let replicas = self.deployment(&workload)?.replicas;
            let newest = self.newest_revision(&workload)?;
            let (mut new, mut old) = (Vec::new(), Vec::new());
            for pod in &self.pods {
                if pod.revision.hash == newest.hash && new.len() < replicas {
                    new.push(pod.name.clone());
                } else if pod.revision.workload == workload {
                    old.push(pod.name.clone());
                }
            }
            for _ in new.len()..replicas {
                self.add_ready_pod(&workload).await?;
                if let Some(pod) = old.pop() {
                    self.terminate(&pod).await?;
                }
            }
            for pod in old {
                self.terminate(&pod).await?;
            }
        }
        Ok(())
    }

    /// Returns the revision that new pods get, as of the last reconciliation.
    ///
    /// # Errors
    /// There is no such workload, or nothing has reconciled yet.
    pub fn newest_revision(&self, workload: &str) -> Result<Revision> {
        self.deployments
            .get(workload)
            .and_then(|one| one.newest())
            .cloned()
            .context("the workload has no revision")
    }

    /// Starts a pod of the newest revision, and returns its name.
    ///
    /// # Errors
    /// The resource is invalid, or a program does not start.
    pub async fn start_pod(&mut self, workload: &str) -> Result<String> {
        self.reconcile().await?;
        self.start_pod_of(self.newest_revision(workload)?)
    }

    /// Starts a pod of any revision, without a reconciliation. Returns its name.
    ///
    /// # Errors
    /// A program does not start.
    pub fn start_pod_of(&mut self, revision: Revision) -> Result<String> {
        self.created_pods += 1;
        let name = format!("{}-{}", revision.workload, self.created_pods);
        let mut pod = LocalPod::new(&name, revision, self.dir.path())?;
        pod.other_preload.clone_from(&self.other_preload);
        pod.mount(&self.observed.config_maps, &self.secrets)?;
        pod.start_agent(&self.agent_program, self.agent_log, self.quick_duties)?;
        pod.start_app(&self.app)?;
        self.pods.push(pod);
        Ok(name)
    }

    /// Starts a pod with neither agent nor preload, in a workload that is older than the resource. Call it before the
    /// first reconciliation. The pod is not among [`Self::pods`], and ends when it is dropped.
    ///
    /// # Errors
    /// There is no such workload, or the app does not start.
    pub fn start_pod_before_resource(&mut self, workload: &str) -> Result<LocalPod> {
        let revision = self.deployment(workload)?.serve_without_operator();
        self.created = Some(Timestamp::now());
        let mut pod = LocalPod::new(&format!("{workload}-plain"), revision, self.dir.path())?;
        pod.start_app(&self.app)?;
        Ok(pod)
    }

    /// Starts a pod of the newest revision, waits until it is ready, and returns its name.
    ///
    /// # Errors
    /// It does not become ready.
    pub async fn add_ready_pod(&mut self, workload: &str) -> Result<String> {
        let pod = self.start_pod(workload).await?;
        self.until_ready(&pod).await?;
        Ok(pod)
    }

    /// Waits until a pod is ready.
    ///
    /// # Errors
    /// It does not become ready.
    pub async fn until_ready(&mut self, pod: &str) -> Result<()> {
        let is_ready = |shop: &Self| shop.app.is_ready(pod, shop.status(pod));
        self.until(&format!("{pod} to be ready"), is_ready).await
    }

    /// Returns a pod.
    ///
    /// # Errors
    /// There is no such pod.
    pub fn pod(&self, name: &str) -> Result<&LocalPod> {
        Ok(&self.pods[self.position(name)?])
    }

    fn position(&self, name: &str) -> Result<usize> {
        let position = self.pods.iter().position(|pod| pod.name == name);
        position.with_context(|| format!("there is no pod {name}"))
    }

    /// Starts the end of a pod: kubelet runs the agent's hook, and updates no file any more.
    ///
    /// # Errors
    /// There is no such pod.
    pub fn drain(&mut self, pod: &str) -> Result<()> {
        let position = self.position(pod)?;
        self.pods[position].drain();
        Ok(())
    }

    /// Ends a pod as kubelet does. Its app must end by itself.
    ///
    /// # Errors
    /// The app does not end.
    pub async fn terminate(&mut self, pod: &str) -> Result<()> {
        self.drain(pod)?;
        self.signal_app(pod)?;
        self.until_app_ends(pod).await?;
        self.pods.remove(self.position(pod)?).stop_agent().await;
        Ok(())
    }

    /// Kills the processes of a pod, and removes it.
    ///
    /// # Errors
    /// There is no such pod.
    pub fn kill(&mut self, pod: &str) -> Result<()> {
        self.pods.remove(self.position(pod)?);
        Ok(())
    }

    /// Sends the app of a pod its signal for a graceful shutdown.
    ///
    /// # Errors
    /// There is no such pod.
    pub fn signal_app(&self, pod: &str) -> Result<()> {
        self.pod(pod)?.signal_app(self.app.stop_signal());
        Ok(())
    }

    /// Waits until the app of a pod has ended.
    ///
    /// # Errors
    /// It does not end.
    pub async fn until_app_ends(&mut self, pod: &str) -> Result<ExitStatus> {
        let exit_status = |shop: &Self| shop.pod(pod).ok()?.exit_status;
        self.until_within(
            A::STOP_TIMEOUT,
            &format!("the app of {pod} to end"),
            exit_status,
        )
        .await
    }

    /// Starts the app of a pod again after it has ended, as kubelet does.
    ///
    /// # Errors
    /// It does not end, or does not start.
    pub async fn restart_app(&mut self, pod: &str) -> Result<()> {
        self.until_app_ends(pod).await?;
        let position = self.position(pod)?;
        self.pods[position].start_app(&self.app)
    }
}
