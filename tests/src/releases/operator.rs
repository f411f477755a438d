//! A real operator on this machine, which watches one namespace.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Result, ensure};
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::try_until;
use serde_json::Value;
use tempfile::NamedTempFile;

use super::TIMEOUT;
use crate::cluster::Cluster;

pub(super) struct LocalOperator<'a> {
    pub address: SocketAddr,
    cluster: &'a Cluster,
    namespace: &'a str,
    process: Process,
    _log: NamedTempFile,
}

impl<'a> LocalOperator<'a> {
    /// Applies manifests, and starts the operator in the folder `programs`.
    pub(super) async fn start(
        cluster: &'a Cluster,
        programs: &Path,
        namespace: &'a str,
        manifests: &str,
    ) -> Result<Self> {
        let apply = ["apply", "--namespace", namespace, "--filename=-"];
        let _ = cluster.kubectl_with(&apply, manifests).await.success();
        let address = SocketAddr::from(([127, 0, 0, 1], free_port()?));
        let mut command = child_command(programs.join("cabloy-operator"));
        command
            .args(["run", "--listen", &address.to_string()])
            .args(["--watch-namespace", namespace])
            .env("KUBECONFIG", cluster.kubeconfig());
        let log = NamedTempFile::new()?;
        let process = Process::spawn("operator", command, log.path())?;
        Ok(Self {
            address,
            cluster,
            namespace,
            process,
            _log: log,
        })
    }

    /// Runs kubectl in the operator's namespace.
    pub(super) async fn kubectl(&self, args: &[&str]) -> Result<()> {
        let args = [args, &["--namespace", self.namespace]].concat();
        let output = self.cluster.kubectl(&args).await;
        ensure!(output.status.success(), "{args:?}: {}", output.stderr);
        Ok(())
    }

    /// Returns the answer of `kubectl get`, or `Null`.
    pub(super) async fn get(&self, what: &[&str]) -> Value {
        let get = [
            "get",
            "--namespace",
            self.namespace,
            "--output=json",
            "--show-managed-fields",
        ];
        let output = self.cluster.kubectl(&[&get, what].concat()).await;
        serde_json::from_str(&output.stdout).unwrap_or_default()
    }

    /// Returns the objects of a kind that belong to the resource `shop`.
    pub(super) async fn of_shop(&self, kind: &str) -> Value {
        self.get(&[kind, "--selector=cabloy.io/cluster=shop"]).await["items"].take()
    }

    /// Waits for a pod of `shop` whose revision is in `agent.json`. Returns its name and the hash of the revision.
    pub(super) async fn await_pod(&self) -> Result<(String, String)> {
        let pod = try_until("a pod with a known revision", TIMEOUT, async || {
            let pod = self.of_shop("pods").await[0]["metadata"].clone();
            let [name, hash] = [&pod["name"], &pod["labels"]["pod-template-hash"]]
                .map(|field| field.as_str().map(str::to_owned));
            let maps = self.of_shop("configmaps").await.to_string();
            name.zip(hash)
                .filter(|(_, hash)| maps.contains(hash))
                .ok_or_else(|| self.log_tail())
        });
        Ok(pod.await?)
    }

    pub(super) fn log_tail(&self) -> String {
        self.process.log_tail(10)
    }
}
