//! A Deployment with its revisions, as the operator would observe them.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::names::CLIENT_FILE;
use cabloy_model::object_names::{BOOT_CONFIG_MAP, role_config_map};
use cabloy_plan::{LiveWorkload, ObservedRevision, WorkloadRef};
use cabloy_testkit::cache::sha256;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

/// What a user writes into the app's container.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Release {
    /// Tag of the image.
    pub tag: String,
    /// Variables of the container.
    pub env: BTreeMap<String, String>,
    /// Roles whose `ConfigMap` the manifest reads. The test itself leads the app to their servers.
    pub roles: Vec<String>,
}

impl Release {
    /// Returns a release without variables.
    pub fn new(tag: &str) -> Self {
        Self {
            tag: tag.to_owned(),
            env: BTreeMap::new(),
            roles: Vec::new(),
        }
    }

    /// Sets a variable.
    pub fn env(mut self, name: &str, value: impl Into<String>) -> Self {
        self.env.insert(name.to_owned(), value.into());
        self
    }

    fn image(&self) -> String {
        format!("shop:{}", self.tag)
    }
}

/// A `ReplicaSet`.
#[derive(Clone, Debug)]
pub struct Revision {
    /// Name of its Deployment.
    pub workload: String,
    /// The user's part of the pod template.
    pub release: Release,
    /// Hash in the labels of its pods.
    pub hash: String,
    /// The operator's part of the pod template.
    pub(super) injected: Value,
    number: u64,
    created: Timestamp,
}

impl Revision {
    pub(super) fn boot_config_map(&self) -> Option<String> {
        let name = self.injected["metadata"]["annotations"][BOOT_CONFIG_MAP].as_str();
        name.map(str::to_owned)
    }
}

#[derive(Debug)]
pub(super) struct Deployment {
    pub release: Release,
    pub replicas: usize,
    pub is_paused: bool,
    name: String,
    injected: Value,
    /// Time of its creation, if it has served since before the resource.
    serves_since: Option<Timestamp>,
    /// Oldest first.
    revisions: Vec<Revision>,
}

impl Deployment {
    pub(super) fn new(name: &str) -> Self {
        Self {
            release: Release::new("1"),
            replicas: 1,
            is_paused: false,
            name: name.to_owned(),
            injected: Value::Null,
            serves_since: None,
            revisions: Vec::new(),
        }
    }

    /// Records that it has served for an hour without the operator. Returns the revision of those pods.
    pub(super) fn serve_without_operator(&mut self) -> Revision {
        let created = Timestamp::now() - SignedDuration::from_hours(1);
        self.serves_since = Some(created);
        Revision {
            workload: self.name.clone(),
            release: self.release.clone(),
            hash: "plain".to_owned(),
            injected: Value::Null,
            number: 0,
            created,
        }
    }

    /// Applies the operator's patch.
    pub(super) fn inject(&mut self, patch: &Value) {
        self.injected = patch["spec"]["template"].clone();
    }

    /// Makes the pod template the newest revision, unless the Deployment is paused. Returns whether that is a change.
    pub(super) fn update_revisions(&mut self) -> bool {
        let template = format!("{} {:?} {}", self.name, self.release, self.injected);
        let hash = sha256(template.as_bytes())[..10].to_owned();
        if self.is_paused || self.newest().is_some_and(|newest| newest.hash == hash) {
            return false;
        }
        let number = self.newest().map_or(1, |newest| newest.number + 1);
        // Kubernetes gives the `ReplicaSet` of an earlier template the next number.
        let earlier = self
            .revisions
            .extract_if(.., |revision| revision.hash == hash)
            .next();
        self.revisions.push(Revision {
            workload: self.name.clone(),
            release: self.release.clone(),
            hash,
            injected: self.injected.clone(),
            number,
            created: earlier.map_or_else(Timestamp::now, |earlier| earlier.created),
        });
        true
    }

    pub(super) fn newest(&self) -> Option<&Revision> {
        self.revisions.last()
    }

    pub(super) fn undo(&mut self) -> Result<()> {
        let [previous, _] = self.revisions.last_chunk().context("no earlier revision")?;
        self.release = previous.release.clone();
        self.injected = previous.injected.clone();
        Ok(())
    }

    pub(super) fn observed(&self) -> (WorkloadRef, Option<LiveWorkload>) {
        let reference = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: self.name.clone(),
        };
        let variable = |role: &String| {
            let source = json!({"name": role_config_map("shop", role), "key": CLIENT_FILE});
            json!({"name": role, "valueFrom": {"configMapKeyRef": source}})
        };
        let env: Vec<_> = self.release.roles.iter().map(variable).collect();
        let containers = json!([{"name": "app", "image": self.release.image(), "env": env}]);
        let template =
            json!({"metadata": self.injected["metadata"], "spec": {"containers": containers}});
        let spec =
            json!({"replicas": self.replicas, "paused": self.is_paused, "template": template});
        let mut live = json!({"metadata": {"uid": self.name}, "spec": spec});
        if let Some(created) = self.serves_since {
            live["metadata"]["creationTimestamp"] = json!(created.to_string());
            live["status"] =
                json!({"readyReplicas": self.replicas, "availableReplicas": self.replicas});
        }
        (reference, Some(LiveWorkload(live)))
    }

    pub(super) fn observed_revisions(&self) -> impl Iterator<Item = ObservedRevision> {
        self.revisions.iter().map(|revision| ObservedRevision {
            owner: self.name.clone(),
            hash: revision.hash.clone(),
            number: revision.number,
            created: Some(revision.created),
            boot: revision.boot_config_map(),
            containers: vec![("app".to_owned(), revision.release.image())],
            ..ObservedRevision::default()
        })
    }
}
