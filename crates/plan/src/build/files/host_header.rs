//! Finds the header `Host` that a generic app accepts.
//!
//! Frameworks such as Django and Rails refuse a request for `127.0.0.1`. The readiness probe of such an app already has
//! a name that works. In `CabloyJS` and Vona, that name would select a tenant, so they keep the default.

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::Revision;

use crate::{
    containers,
    json::items_of,
    observed::{ObservedRevision, ObservedState},
    validate::ValidatedCluster,
    workload_revisions::{is_newest, owner},
};

/// Returns the `Host` of the readiness probe in a revision. `before` is the entry of that in the previous file.
pub(super) fn of(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
    before: Option<&Revision>,
) -> Option<String> {
    if validated.app.framework != Framework::Generic {
        return None;
    }
    let (workload, live) = owner(validated, observed, revision)?;
    // The manifest describes only the newest pods, and the old ones may refuse the name of the new ones.
    if !is_newest(observed, revision) || !observed.has_present_revision(live) {
        return before?.host_header.clone();
    }
    let app = containers::of_app(live, workload.container.as_deref(), &validated.spec.app)?;
    items_of(&app.manifest["readinessProbe"]["httpGet"]["httpHeaders"])
        .find(|header| {
            let name = header["name"].as_str().unwrap_or_default();
            name.eq_ignore_ascii_case("host")
        })
        .and_then(|header| header["value"].as_str())
        .filter(|host| !host.is_empty() && host.chars().all(|char| char.is_ascii_graphic()))
        .map(str::to_owned)
}
