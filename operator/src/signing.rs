//! Creates the key that agents sign their calls with.
//!
//! The operator creates its Secret once, and has no permission to read or change it.

use std::{
    collections::{BTreeMap, HashMap},
    time::{Duration, Instant},
};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::{
    names::SIGNING_KEY,
    object_names::{FIELD_MANAGER, agent_config_map},
};
use cabloy_plan::{ClusterRef, labels};
use k8s_openapi::{
    api::core::v1::{ConfigMap, Secret},
    apimachinery::pkg::apis::meta::v1::OwnerReference,
};
use kube::{
    Api, Client, Resource, ResourceExt as _,
    api::{ObjectMeta, PostParams},
};
use parking_lot::Mutex;
use rand::Rng as _;
use secrecy::{ExposeSecret as _, SecretString};

use crate::api_error::refusal;

/// Length of a key in bytes. Standard Webhooks requires 24 to 64.
const KEY_BYTES: usize = 32;

/// Result of creating the Secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretOutcome {
    /// The Secret was created.
    Created,
    /// The Secret already existed. The operator or somebody else has created it.
    AlreadyExists,
    /// The API server rejects the Secret, with this message.
    Forbidden(String),
}

/// Reason to create the Secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// An earlier reconciliation has created it, perhaps before a restart of the operator.
    None,
    /// The resource is new, or a workload gets new fields.
    New,
    /// An agent reports that the key is missing.
    Missing,
}

/// Minimum interval between two attempts to create a Secret.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Last attempt for each resource, by UID.
#[derive(Debug, Default)]
pub struct Attempts(Mutex<HashMap<String, (Instant, SecretOutcome)>>);

impl Attempts {
    /// Returns the result of the last attempt, or `None` if another attempt is due.
    fn last(&self, uid: &str, need: Need, now: Instant) -> Option<SecretOutcome> {
        let attempts = self.0.lock();
        let Some((at, outcome)) = attempts.get(uid) else {
            return (need == Need::None).then_some(SecretOutcome::AlreadyExists);
        };
        // A refused attempt, or a key that an agent misses, is retried after `RETRY_INTERVAL`.
        let is_settled = need != Need::Missing && !matches!(outcome, SecretOutcome::Forbidden(_));
        let is_recent = now.duration_since(*at) < RETRY_INTERVAL;
        (is_settled || is_recent).then(|| outcome.clone())
    }

    fn record(&self, uid: &str, outcome: &SecretOutcome, now: Instant) {
        let known = match outcome {
            SecretOutcome::Created => SecretOutcome::AlreadyExists,
            known => known.clone(),
        };
        let mut attempts = self.0.lock();
        attempts.insert(uid.to_owned(), (now, known));
    }
}

/// Creates the Secret `name`, unless it exists.
///
/// The operator cannot read Secrets. So it tries only if there is a [`Need`], or if its last attempt was refused.
///
/// `config_maps` are those of the resource. The Secret has two owners: the resource, and the agents' `ConfigMap`.
/// Kubernetes deletes it only after both are gone. If only the resource owned it, running pods would lose the key in a
/// foreground deletion. If only the `ConfigMap` owned it, they would lose the key when somebody deletes the
/// `ConfigMap`.
///
/// # Errors
/// The API server does not answer.
pub async fn ensure_signing_secret<'a>(
    client: &Client,
    attempts: &Attempts,
    identity: &ClusterRef,
    name: &str,
    config_maps: impl IntoIterator<Item = &'a ConfigMap>,
    need: Need,
) -> Result<SecretOutcome, kube::Error> {
    if let Some(outcome) = attempts.last(&identity.uid, need, Instant::now()) {
        tracing::debug!(
            secret = name,
            ?need,
            ?outcome,
            "no attempt to create the key is due"
        );
        return Ok(outcome);
    }

    tracing::debug!(secret = name, ?need, "tries to create the signing key");
    let outcome = create(client, identity, name, config_maps).await?;
    attempts.record(&identity.uid, &outcome, Instant::now());
    Ok(outcome)
}

async fn create<'a>(
    client: &Client,
    identity: &ClusterRef,
    name: &str,
    config_maps: impl IntoIterator<Item = &'a ConfigMap>,
) -> Result<SecretOutcome, kube::Error> {
    let agent_map = agent_config_map(&identity.name);
    let agent_map = config_maps
        .into_iter()
        .find(|map| map.metadata.name.as_ref() == Some(&agent_map));
    let owners = [
        Some(owner::<CabloyCluster>(&identity.name, &identity.uid)),
        agent_map.and_then(owner_of),
    ];
    let secret = Secret {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            labels: Some(labels(identity)),
            owner_references: Some(owners.into_iter().flatten().collect()),
            ..ObjectMeta::default()
        },
        string_data: Some(BTreeMap::from([(
            SIGNING_KEY.to_owned(),
            new_key().expose_secret().to_owned(),
        )])),
        ..Secret::default()
    };
    let parameters = PostParams {
        field_manager: Some(FIELD_MANAGER.to_owned()),
        ..PostParams::default()
    };
    match Api::namespaced(client.clone(), &identity.namespace)
        .create(&parameters, &secret)
        .await
    {
        Ok(_) => {
            tracing::info!(secret = name, "made a key to sign calls with");
            Ok(SecretOutcome::Created)
        }
        Err(kube::Error::Api(status)) if status.is_already_exists() => {
            tracing::debug!(secret = name, "leaves the Secret alone: it exists");
            Ok(SecretOutcome::AlreadyExists)
        }
        Err(error) => {
            // The operator may lack the permission, or a quota, policy or webhook may reject the Secret. The
            // reconciliation continues without it.
            let Some(message) = refusal(&error) else {
                return Err(error);
            };
            tracing::debug!(
                secret = name,
                message,
                "may not make a key to sign calls with"
            );
            Ok(SecretOutcome::Forbidden(message.to_owned()))
        }
    }
}

/// Returns a new key in the format of Standard Webhooks.
fn new_key() -> SecretString {
    let mut bytes = [0; KEY_BYTES];
    rand::rng().fill_bytes(&mut bytes);
    format!("whsec_{}", BASE64_STANDARD.encode(bytes)).into()
}

fn owner_of(map: &ConfigMap) -> Option<OwnerReference> {
    Some(owner::<ConfigMap>(
        &map.name_any(),
        map.metadata.uid.as_ref()?,
    ))
}

/// Returns an owner reference that does not block the deletion of the owner.
fn owner<K: Resource<DynamicType = ()>>(name: &str, uid: &str) -> OwnerReference {
    OwnerReference {
        api_version: K::api_version(&()).into_owned(),
        kind: K::kind(&()).into_owned(),
        name: name.to_owned(),
        uid: uid.to_owned(),
        ..OwnerReference::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_created_once_and_again_while_an_agent_misses_it() {
        let attempts = Attempts::default();
        let start = Instant::now();
        assert_eq!(attempts.last("shop", Need::New, start), None);
        attempts.record("shop", &SecretOutcome::Created, start);
        let last = |need: Need, seconds: u64| {
            let now = start + Duration::from_secs(seconds);
            attempts.last("shop", need, now)
        };
        assert_eq!(last(Need::New, 99_999), Some(SecretOutcome::AlreadyExists));
        assert_eq!(last(Need::Missing, 9), Some(SecretOutcome::AlreadyExists));
        assert_eq!(last(Need::Missing, 10), None);
        let refused = SecretOutcome::Forbidden("exceeded quota".into());
        attempts.record("shop", &refused, start);
        assert_eq!(last(Need::None, 9), Some(refused));
        assert_eq!(last(Need::None, 10), None);
        assert_eq!(attempts.last("other", Need::New, start), None);
    }

    #[test]
    fn a_restart_is_no_reason_to_create_a_secret() {
        let last = |need| Attempts::default().last("shop", need, Instant::now());
        assert_eq!(last(Need::None), Some(SecretOutcome::AlreadyExists));
        assert_eq!(last(Need::Missing), None);
    }

    #[test]
    fn keys_are_long_enough_and_never_the_same() {
        let one = new_key();
        let other = new_key();
        let text = one.expose_secret().strip_prefix("whsec_").unwrap();
        assert_eq!(BASE64_STANDARD.decode(text).unwrap().len(), KEY_BYTES);
        assert_ne!(one.expose_secret(), other.expose_secret());
    }
}
