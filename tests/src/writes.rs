//! Counts write requests as the API server does, including those that it refuses or that change nothing.

use std::collections::BTreeMap;

use anyhow::Context as _;
use kube::Client;

/// Numbers of write requests, by verb, resource and status code, such as `POST secrets 409`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Writes(pub BTreeMap<String, u32>);

impl Writes {
    /// Reads `apiserver_request_total` for all kinds of objects that the operator may write, except its Lease.
    ///
    /// The metric names no client and no namespace. So no other test may write such objects meanwhile.
    ///
    /// # Errors
    /// Fails if the API server does not answer, or has no such metric.
    pub async fn read(client: &Client) -> anyhow::Result<Self> {
        Self::read_kinds(client, false).await
    }

    /// Works like [`Writes::read`], for all kinds except Leases.
    ///
    /// # Errors
    /// Fails if the API server does not answer, or has no such metric.
    pub async fn read_all(client: &Client) -> anyhow::Result<Self> {
        Self::read_kinds(client, true).await
    }

    async fn read_kinds(client: &Client, of_all: bool) -> anyhow::Result<Self> {
        let request = http::Request::get("/metrics").body(Vec::new())?;
        let text = client.request_text(request).await?;
        let mut writes = BTreeMap::new();
        for line in text.lines() {
            let Some(sample) = line.strip_prefix("apiserver_request_total{") else {
                continue;
            };
            let (labels, count) = sample.split_once("} ").context(line.to_owned())?;
            if let Some(name) = name_of_write(labels, of_all) {
                *writes.entry(name).or_default() += count.parse::<u32>()?;
            }
        }
        // Each API server writes `ConfigMaps` when it starts.
        anyhow::ensure!(!writes.is_empty(), "the API server reports no writes");
        Ok(Self(writes))
    }

    /// Returns the writes after `before`.
    #[must_use]
    pub fn since(mut self, before: &Self) -> Self {
        self.0.retain(|name, count| {
            *count -= before.0.get(name).copied().unwrap_or_default();
            *count > 0
        });
        self
    }

    /// Returns the number of all writes.
    #[must_use]
    pub fn total(&self) -> u32 {
        self.0.values().sum()
    }
}

fn name_of_write(labels: &str, of_all: bool) -> Option<String> {
    let label = |name: &str| {
        labels.split(',').find_map(|pair| {
            pair.strip_prefix(name)?
                .strip_prefix("=\"")?
                .strip_suffix('"')
        })
    };
    let verb = label("verb")?;
    let resource = label("resource")?;
    let part = label("subresource")?;
    // Kubernetes' own controllers write ReplicaSets, the status of workloads, and Events of the core group.
    let is_ours = match label("group")? {
        _ if of_all => resource != "leases",
        "" => ["configmaps", "pods", "secrets"].contains(&resource) && part.is_empty(),
        "apps" => resource != "replicasets" && part.is_empty(),
        group => ["cabloy.io", "events.k8s.io"].contains(&group),
    };
    let name = format!("{verb} {resource}/{part}");
    let name = format!("{} {}", name.trim_end_matches('/'), label("code")?);
    (is_ours && !["GET", "LIST", "WATCH"].contains(&verb)).then_some(name)
}
