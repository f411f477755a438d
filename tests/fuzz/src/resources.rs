//! Input: the spec of a resource, as JSON.

use std::assert_matches;
use std::collections::BTreeMap;

use cabloy_crds::resource::CabloyClusterSpec;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::names::AGENT_FILE;
use cabloy_plan::{
    ClusterRef, ObservedState, Requests, Settings, ValidatedCluster, ValidationError,
};

use crate::NOW;

pub(crate) fn check(text: &str) -> bool {
    match read(text).and_then(|spec| validate(&spec, &BTreeMap::new())) {
        Ok(validated) => {
            let schedules = agent_file(&validated).map_or(0, |file| file.schedules.len());
            assert_eq!(schedules, validated.schedules.len());
            true
        }
        Err(errors) => {
            assert_matches!(errors[..], [_, ..]);
            false
        }
    }
}

pub(crate) fn read(spec: &str) -> Result<CabloyClusterSpec, Vec<ValidationError>> {
    let head = r#""apiVersion":"cabloy.io/v1alpha1","metadata":{"name":"shop"}"#;
    cabloy_plan::read_file(&format!(r#"{{{head},"spec":{spec}}}"#)).map(|resource| resource.spec)
}

pub(crate) fn validate(
    spec: &CabloyClusterSpec,
    annotations: &BTreeMap<String, String>,
) -> Result<ValidatedCluster, Vec<ValidationError>> {
    let identity = ClusterRef {
        created: None,
        namespace: "prod".into(),
        name: "shop".into(),
        uid: "uid".into(),
        generation: 1,
    };
    let requests = Requests {
        annotations,
        accepted: &[],
    };
    cabloy_plan::validate(&identity, spec, requests, NOW)
}

/// Returns the file of the agents as they read it. `None` if there are no agents.
pub(crate) fn agent_file(validated: &ValidatedCluster) -> Option<AgentFile> {
    let observed = ObservedState::default();
    let edit = cabloy_plan::plan_edit(validated, &observed);
    let built = cabloy_plan::build(validated, edit, &observed, &Settings::default());
    let config_maps = built.unwrap_or_else(|error| panic!("{error}")).config_maps;
    let file = config_maps
        .into_iter()
        .filter_map(|config_map| config_map.data)
        .find_map(|mut data| data.remove(AGENT_FILE))?;
    Some(serde_json::from_str(&file).unwrap_or_else(|error| panic!("{error}: {file}")))
}

/// Returns a spec with the schedules and startup tasks that the seeds of other targets name.
pub(crate) fn sample() -> CabloyClusterSpec {
    let spec = include_str!("../seeds/resources.txt").lines().next();
    read(spec.unwrap_or_default()).unwrap_or_else(|errors| panic!("{errors:?}"))
}
