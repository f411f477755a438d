//! Decides what a workload keeps when it loses its resource.
//!
//! The agent always goes. But after a move, the app's own settings lead to outdated data, and `configFrom` may have the
//! only password of its database. Such a workload keeps the preload, with a boot `ConfigMap` that belongs to it alone.
//! The resource is gone by then, so everything comes from the stored files.
//!
//! The tests are in `tests/removal.rs`, because they remove an app during its edits.

mod servers;

use cabloy_crds::resource::DeletionPolicy;
use cabloy_model::{
    adoption::{Adoption, ClientsReport, EarlierSettings},
    files::agent_config::{BootFile, to_text},
    names::{BOOT_DIR, BOOT_FILE, COMMANDS_FILE, HOLD_FILE},
    object_names::{
        APP_CONFIG_VOLUME, BOOT_CONFIG_MAP, BOOT_VOLUME, FORMER_SECRETS_VOLUME, INJECT,
        INJECTED_FIELDS, SECRETS_VOLUME, boot_prefix,
    },
    syntax::digest::hex,
};
use k8s_openapi::{api::core::v1::ConfigMap, apimachinery::pkg::apis::meta::v1::OwnerReference};
use kube_core::ObjectMeta;
use serde_json::{Value, json};

use self::servers::Servers;
use crate::{
    boot::{Boot, has_preload},
    injected_fields::InjectedFields,
    json::items_of,
    observed::ObservedState,
    scripts::RUNNER,
    validate::ClusterRef,
    workload::{LiveWorkload, WorkloadRef, has_name},
};

/// Key that the kept `ConfigMap` has if the app's own settings have led away from its data.
const LEADS_ELSEWHERE: &str = "leads-elsewhere";

/// What happens to the injected fields of a workload.
#[derive(Clone, Debug, PartialEq)]
pub enum Removal {
    /// The workload becomes as its owner wrote it.
    Everything,
    /// The workload becomes as its owner wrote it, because an annotation asks for that. But the app's own settings do
    /// not lead to its data. The text names the servers that have the data.
    EverythingDespiteData(String),
    /// The workload loses the agent, and keeps the preload with the settings that lead to its data.
    Agent(Box<KeptSettings>),
    /// An agent may commit a switchover at any moment, so it is unknown which server has the data.
    AwaitsSwitchover,
}

/// Settings that stay in a workload.
#[derive(Clone, Debug, PartialEq)]
pub struct KeptSettings {
    /// Boot `ConfigMap` with these settings. It has none of our labels, so the operator's cleanup ignores it. The
    /// workload owns it, so Kubernetes deletes it with the workload.
    pub config_map: ConfigMap,
    /// Fields that replace the injected ones.
    pub fields: InjectedFields,
    /// What to write into the manifest. It ends with the command that removes the rest.
    pub advice: String,
}

/// Plans the removal from a workload. `map` is the boot `ConfigMap` that it names, with its scripts.
///
/// # Errors
/// A file cannot be written as JSON.
pub fn plan_removal(
    identity: &ClusterRef,
    (reference, live): (&WorkloadRef, &LiveWorkload),
    map: Option<&ConfigMap>,
    policy: Option<DeletionPolicy>,
    observed: &ObservedState,
) -> serde_json::Result<Removal> {
    if policy == Some(DeletionPolicy::Withdraw) || live.is_copy() {
        return Ok(Removal::Everything);
    }
    let boot = map.and_then(Boot::read);
    let (Some(map), Some(boot), Some(fields)) = (map, boot, InjectedFields::of(live, map)) else {
        return Ok(Removal::Everything);
    };
    let file = &boot.file;
    if !has_preload(file.framework)
        || runs_without_preload((reference, live), file, &fields, observed)
    {
        return Ok(Removal::Everything);
    }

    let servers = Servers::in_use(&boot, &fields, observed);
    let reports = current_reports(reference, live, observed);
    if live.refuses_injection() {
        // A workload that has only kept settings has no agent to report, so the report from the removal counts. A
        // deploy since then may or may not have corrected the app's own settings.
        let was_elsewhere = map
            .data
            .iter()
            .any(|data| data.contains_key(LEADS_ELSEWHERE));
        let leads_elsewhere =
            was_elsewhere || reports.iter().any(|report| !report.has_own_settings);
        return Ok(match servers {
            Some(servers) if leads_elsewhere => {
                Removal::EverythingDespiteData(servers.describe(observed))
            }
            Some(_) | None => Removal::Everything,
        });
    }
    let Some(servers) = servers else {
        return Ok(Removal::AwaitsSwitchover);
    };
    let has_own_settings =
        !reports.is_empty() && reports.iter().all(|report| report.has_own_settings);
    let finds_its_data = file.roles.is_empty() || (servers.are_settled() && has_own_settings);
    if finds_its_data && file.config_from.is_empty() {
        return Ok(Removal::Everything);
    }

    let mut data = map.data.clone().unwrap_or_default();
    for name in RUNNER
        .map(|(name, _)| name)
        .into_iter()
        .chain([COMMANDS_FILE, INJECTED_FIELDS])
    {
        data.remove(name);
    }
    let mut settings: Value = serde_json::from_str(&data[BOOT_FILE])?;
    remove_agent(&mut settings, file, &reports, observed);
    if reports.iter().any(|report| !report.has_own_settings) {
        data.insert(LEADS_ELSEWHERE.to_owned(), "true".to_owned());
    }
    servers.write(&mut settings, &mut data)?;
    data.insert(BOOT_FILE.to_owned(), to_text(&settings)?);

    let parts = data.values().map(String::as_str).chain([live.uid()]);
    let hash = hex(&parts.map(str::as_bytes).collect::<Vec<_>>(), 10);
    let name = format!("{}{hash}", boot_prefix(&identity.name));
    let kept = kept_fields(&fields, &name);
    data.insert(INJECTED_FIELDS.to_owned(), to_text(&kept)?);

    let mut missing = Vec::new();
    if !finds_its_data {
        missing.push(servers.describe(observed));
    }
    missing.extend(config_secrets(&kept).map(|name| format!("the settings of Secret {name}")));
    let advice = format!(
        "{reference} has lost its agent, and keeps the settings that the app may lack. Write them \
         into its manifest or its image, and keep their Secrets until then: {}. Then run \
         kubectl annotate {}/{} --namespace {} \
         {INJECT}=false",
        missing.join("; "),
        reference.kind.as_str().to_lowercase(),
        reference.name,
        identity.namespace
    );
    let owner = OwnerReference {
        api_version: "apps/v1".to_owned(),
        kind: reference.kind.as_str().to_owned(),
        name: reference.name.clone(),
        uid: live.uid().to_owned(),
        ..OwnerReference::default()
    };
    Ok(Removal::Agent(Box::new(KeptSettings {
        config_map: ConfigMap {
            metadata: ObjectMeta {
                name: Some(name),
                namespace: Some(identity.namespace.clone()),
                owner_references: Some(vec![owner]),
                ..ObjectMeta::default()
            },
            data: Some(data),
            immutable: Some(true),
            ..ConfigMap::default()
        },
        fields: InjectedFields(kept),
        advice,
    })))
}

/// Returns whether the app serves without the preload, on its own settings. The workload must then keep nothing,
/// because the resource's settings may be the reason why no injected pod has become ready.
fn runs_without_preload(
    (reference, live): (&WorkloadRef, &LiveWorkload),
    file: &BootFile,
    fields: &InjectedFields,
    observed: &ObservedState,
) -> bool {
    let mut manifest = live.0.clone();
    fields.remove_from(&mut manifest);
    if !fields.conflicts(&manifest["spec"]["template"]).is_empty() {
        return true;
    }

    let has_worked = observed.pods.iter().any(|pod| pod.was_ready)
        || observed
            .agent_file
            .iter()
            .any(|file| !file.switchovers.active.is_empty());
    let is_first_adoption = file.adoption.as_ref().is_some_and(|adoption| {
        let is_own = |earlier: &EarlierSettings| *earlier == EarlierSettings::Own;
        !adoption.clients.is_empty() && adoption.clients.values().all(is_own)
    });
    is_first_adoption && !has_worked && observed.ready_without_agent(live, reference.kind) > 0
}

/// Returns what the pods report about the app's own settings. Those depend on the image and the variables of the
/// present pod template, so this returns no report during a rollout.
fn current_reports<'a>(
    reference: &WorkloadRef,
    live: &LiveWorkload,
    observed: &'a ObservedState,
) -> Vec<&'a ClientsReport> {
    let pods = observed.pods_of(live);
    let is_current = pods
        .iter()
        .all(|pod| pod.boot_config_map.as_deref() == live.boot());
    if is_current && !live.is_rolling(reference.kind) {
        observed.client_reports(pods).collect()
    } else {
        Vec::new()
    }
}

/// Removes the fields that need the agent from `boot.json`. All other fields keep the format of the release that wrote
/// the file, because the kept scripts come from that release too.
fn remove_agent(
    settings: &mut Value,
    file: &BootFile,
    reports: &[&ClientsReport],
    observed: &ObservedState,
) {
    if let Some(settings) = settings.as_object_mut() {
        for field in ["takesOver", "guardsStartups", "borrowing"] {
            settings.remove(field);
        }
    }
    if let Some(Adoption { mut clients, .. }) = file.adoption.clone() {
        let known = observed
            .agent_file
            .as_ref()
            .map(|file| &file.operator_state.adoption);
        let mut states = known.cloned().unwrap_or_default();
        let follows = std::mem::take(&mut states.follows);
        clients.retain(|name, _| !follows.contains(name));
        let places = reports.iter().flat_map(|report| report.own_places.clone());
        settings["adoption"] = json!(Adoption {
            clients,
            states,
            own_places: places.collect(),
        });
    }
}

/// Returns the injected fields that the preload needs, for the boot `ConfigMap` with this name.
fn kept_fields(InjectedFields(fields): &InjectedFields, boot: &str) -> Value {
    let is_kept = |item: &&Value| {
        let name = item["name"].as_str().unwrap_or_default();
        [BOOT_VOLUME, SECRETS_VOLUME, FORMER_SECRETS_VOLUME].contains(&name)
            || name.starts_with(APP_CONFIG_VOLUME)
    };
    let mut volumes: Vec<_> = items_of(&fields["spec"]["volumes"])
        .filter(is_kept)
        .cloned()
        .collect();
    for volume in volumes
        .iter_mut()
        .filter(|volume| has_name(volume, BOOT_VOLUME))
    {
        volume["configMap"]["name"] = json!(boot);
    }

    let app = &fields["spec"]["containers"][0];
    let mut env = vec![json!({ "name": "CABLOY_BOOT_DIR", "value": BOOT_DIR })];
    let options = items_of(&app["env"]).find(|variable| has_name(variable, "NODE_OPTIONS"));
    if let Some(flags) = options.and_then(|variable| variable["value"].as_str()) {
        let flags = flags.replace(&format!("--require {BOOT_DIR}/{HOLD_FILE} "), "");
        env.push(json!({ "name": "NODE_OPTIONS", "value": flags }));
    }
    let mounts: Vec<_> = items_of(&app["volumeMounts"]).filter(is_kept).collect();
    json!({
        "metadata": { "annotations": { BOOT_CONFIG_MAP: boot } },
        "spec": {
            "containers": [{ "name": app["name"], "env": env, "volumeMounts": mounts }],
            "volumes": volumes,
        },
    })
}

/// Returns the names of the Secrets of `configFrom`.
fn config_secrets(fields: &Value) -> impl Iterator<Item = &str> {
    items_of(&fields["spec"]["volumes"])
        .filter_map(|volume| volume["secret"]["secretName"].as_str())
}
