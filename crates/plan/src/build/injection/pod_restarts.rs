//! Decides whether an edit restarts the pods of a workload.
//!
//! Kubernetes replaces the pods whenever their injected fields change. So a workload keeps its stored fields unless the
//! user has edited a setting that [`Target::inputs`] covers, or its agent is due for an update. An edit of Redis first
//! waits for its test, and with `rollout.onRedisChange: Manual` it does not restart pods by itself. Each restart
//! waits for a pod that migrates.
//!
//! A new version of the operator therefore restarts no pods, even if it renders different fields.

use cabloy_crds::resource::OnRedisChange;
use k8s_openapi::api::core::v1::ConfigMap;
use kube_core::ResourceExt as _;

use super::{
    agent_update::updates_agent_now,
    open_migration::{self, OpenMigration},
    pod_template::Target,
};
use crate::{
    build::{BootConfig, files::old_secrets},
    former,
    injected_fields::InjectedFields,
    observed::ObservedState,
    workload::LiveWorkload,
};

/// Fields that a workload gets, and what they mean for its pods.
pub(super) struct Decision {
    pub fields: InjectedFields,
    /// Boot `ConfigMap` to write, if the fields were rendered.
    pub config_map: Option<ConfigMap>,
    /// Whether the fields change the pod template.
    pub is_new: bool,
    /// Whether an edit of Redis has not reached the pods because of `onRedisChange: Manual`.
    pub awaits_rollout: bool,
    /// Migration that keeps new fields from reaching the pods.
    pub awaited_migration: Option<OpenMigration>,
}

/// Origin of the fields that a workload gets.
enum FieldSource {
    /// The workload keeps the fields that it has, so no pod restarts.
    Stored(InjectedFields),
    /// An edit was reverted, and the workload gets the fields of its running pods again.
    Reverted(InjectedFields),
    /// The fields are rendered from the resource, with this boot `ConfigMap`.
    Rendered(Box<ConfigMap>),
}

/// Chooses the fields of a workload. `current` and `injected` are the boot `ConfigMap` and the fields that it has now.
///
/// The workload keeps its fields while a Redis edit is under test, if only the operator's version has changed, or if
/// only Redis has changed and `onRedisChange` is `Manual`. If a Redis edit is reverted before any pod has worked with
/// it, the workload gets the fields of its running pods back. Otherwise the fields are rendered anew.
pub(super) fn decide(
    target: &mut Target<'_>,
    boot: &BootConfig,
    live: &LiveWorkload,
    current: Option<&ConfigMap>,
    injected: Option<InjectedFields>,
    observed: &ObservedState,
) -> Decision {
    let validated = target.validated;

    // The boot `ConfigMap` has digests of the user's settings. They show whether the user has edited something.
    let [has_same_redis, has_same_other_settings] = target.inputs().map(|(name, digest)| {
        current.is_some_and(|map| map.annotations().get(&name) == Some(&digest))
    });
    if has_same_redis
        && has_same_other_settings
        && let Some(injected) = &injected
    {
        // During a move, pods also mount the Secrets of the old server. Dropping those mounts when the move ends would
        // restart the pods, so `target` keeps them until the user's next edit.
        let mounted = old_secrets::mounted_files(injected);
        target.former_files.extend(mounted);
    }

    let rendered = target.config_map(boot);
    let is_up_to_date = live.boot() == Some(&rendered.name_any());
    let has_same_containers =
        current.is_none_or(|map| former::has_container_inputs(map, &target.container_inputs()));
    let defers_change = if is_up_to_date || !has_same_other_settings || !has_same_containers {
        false
    } else if has_same_redis {
        // The user has edited nothing. The fields differ for another reason, such as a new operator.
        !updates_agent_now(target, live, observed)
    } else {
        validated.on_redis_change == OnRedisChange::Manual
    };
    // While agents test a Redis edit, the other parts of the same edit wait too, so that pods restart only once.
    let awaits_test = validated.redis_edit.is_pending() && current.is_some();

    let is_restart_due = !is_up_to_date && !defers_change && !awaits_test && injected.is_some();
    let awaited_migration = if is_restart_due {
        open_migration::find(validated, live, observed)
    } else {
        None
    };

    let source = if (defers_change || awaits_test || awaited_migration.is_some())
        && let Some(stored) = injected
    {
        FieldSource::Stored(stored)
    } else if !has_same_redis && let Some(reverted) = reverted_fields(target, live, observed) {
        FieldSource::Reverted(reverted)
    } else {
        FieldSource::Rendered(Box::new(rendered))
    };
    let is_new = match source {
        FieldSource::Stored(_) => false,
        FieldSource::Reverted(_) => true,
        FieldSource::Rendered(_) => !is_up_to_date,
    };
    let (fields, config_map) = match source {
        FieldSource::Stored(fields) | FieldSource::Reverted(fields) => (fields, None),
        FieldSource::Rendered(map) => (InjectedFields(target.fields(&map.name_any())), Some(*map)),
    };

    let awaits_rollout = defers_change && config_map.is_none() && !has_same_redis;
    Decision {
        fields,
        config_map,
        is_new,
        awaits_rollout,
        awaited_migration,
    }
}

/// Returns the fields of the running pods if an edit is reverted before any pod has worked with it.
///
/// New fields could differ from those, for example in the agent's version, and would replace the pods.
fn reverted_fields(
    target: &Target<'_>,
    live: &LiveWorkload,
    observed: &ObservedState,
) -> Option<InjectedFields> {
    let used = observed.used_boots();
    let has_worked = |boot: &str| used.get(boot) == Some(&true);
    if has_worked(live.boot()?) {
        return None;
    }

    let newest_first = observed
        .revisions
        .iter()
        .rev()
        .filter(|revision| revision.owner == live.uid());
    let boot = newest_first
        .filter_map(|revision| revision.boot.as_deref())
        .find(|boot| has_worked(boot))?;
    let boot = observed.config_maps.get(boot)?;
    let is_same = target
        .inputs()
        .iter()
        .all(|(name, digest)| boot.annotations().get(name) == Some(digest));
    if !is_same {
        return None;
    }

    let fields = InjectedFields::read(boot)?;
    let mounted = old_secrets::mounted_files(&fields).collect();
    target.former_files.is_subset(&mounted).then_some(fields)
}
