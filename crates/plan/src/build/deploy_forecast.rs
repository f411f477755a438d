//! Predicts what a deploy makes of a workload, for `cabloy plan`.
//!
//! A chart changes the resource and its workloads together, so the plan must evaluate the workloads in the file. The
//! file has the whole pod template of its owner, and the deploy keeps the injected fields beside it.

use cabloy_model::object_names::INJECT;
use serde_json::{Value, json};

use super::startup_forecast::next_revision;
use crate::{
    injected_fields::InjectedFields,
    json::items_of,
    observed::ObservedState,
    workload::{LiveWorkload, WorkloadRef},
};

/// The pod template that a deploy gives an existing workload.
#[derive(Debug)]
pub struct Overlay {
    /// The template of the file, with the injected fields. It lacks the defaults of the API server.
    pub template: Value,
    /// Container to which the file adds a `preStop` hook, while the container has that of the operator.
    pub colliding_hook: Option<String>,
}

impl Overlay {
    /// Lays the workload that a file has `written` over the `live` one.
    #[must_use]
    pub fn new(written: &Value, live: &LiveWorkload, observed: &ObservedState) -> Self {
        let mut template = without_injected(written, live, observed);
        let mut colliding_hook = None;
        if let Some(mut fields) = injected(live, observed) {
            let containers = fields.0.pointer_mut("/spec/containers");
            let containers = containers.and_then(Value::as_array_mut);
            for ours in containers.into_iter().flatten() {
                let own = items_of(&template["spec"]["containers"])
                    .find(|own| own["name"] == ours["name"]);
                let (Some(own), Some(ours)) = (own, ours.as_object_mut()) else {
                    continue;
                };
                // A container has only one of each, and the plan evaluates that of the file.
                if own["startupProbe"].is_object() {
                    ours.remove("startupProbe");
                }
                if own["lifecycle"]["preStop"].is_object() {
                    let our_hook = ours.remove("lifecycle");
                    if our_hook.is_some() {
                        colliding_hook = own["name"].as_str().map(str::to_owned);
                    }
                }
            }
            fields.add_to(&mut template);
        }
        Self {
            template,
            colliding_hook,
        }
    }
}

/// What a deploy does to a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deploy {
    /// The workload does not exist yet.
    Creates,
    /// Its pod template changes.
    Restarts,
    /// Its pod template stays.
    KeepsPods,
}

/// Changes `observed` as the deploy of a `written` workload will. `template` is its pod template afterwards.
pub fn assume_deploy(
    observed: &mut ObservedState,
    reference: &WorkloadRef,
    written: &Value,
    template: Value,
) -> Deploy {
    let before = observed.live(reference);
    let new = || json!({ "metadata": { "name": reference.name, "uid": reference.to_string() } });
    let mut after = before.map_or_else(new, |live| live.0.clone());
    after["spec"]["template"] = template;
    after["spec"]["strategy"] = written["spec"]["strategy"].clone();
    if let Some(choice) = written["metadata"]["annotations"].get(INJECT) {
        after["metadata"]["annotations"][INJECT] = choice.clone();
    }

    let mut deploy = Deploy::Creates;
    let mut revision = None;
    if let Some(live) = before {
        // The order of the injected items in their lists may differ, and restarts no pod.
        if without_injected(&after, live, observed) == without_injected(&live.0, live, observed) {
            after["spec"]["template"] = live.0["spec"]["template"].clone();
            deploy = Deploy::KeepsPods;
        } else {
            deploy = Deploy::Restarts;
            if live.is_injected() {
                let template = &after["spec"]["template"];
                revision = Some(next_revision(live.uid(), template, observed));
            }
        }
    }
    observed.revisions.extend(revision);
    observed
        .workloads
        .insert(reference.clone(), Some(LiveWorkload(after)));
    deploy
}

fn injected(live: &LiveWorkload, observed: &ObservedState) -> Option<InjectedFields> {
    let boot = live.boot().and_then(|name| observed.config_maps.get(name));
    InjectedFields::of(live, boot)
}

/// Returns the pod template of a `workload` without the fields that `live` has from the operator.
fn without_injected(workload: &Value, live: &LiveWorkload, observed: &ObservedState) -> Value {
    let mut workload = workload.clone();
    if let Some(fields) = injected(live, observed) {
        fields.remove_from(&mut workload);
    }
    workload["spec"]["template"].clone()
}
