//! Input: annotations such as `trigger=report/once`, with tabs between them.

use std::sync::LazyLock;

use cabloy_crds::resource::CabloyClusterSpec;

use crate::resources;

static SPEC: LazyLock<CabloyClusterSpec> = LazyLock::new(resources::sample);

pub(crate) fn check(text: &str) -> bool {
    let annotations = text
        .split('\t')
        .filter_map(|pair| pair.split_once('='))
        .map(|(key, value)| (format!("cabloy.io/{key}"), value.to_owned()));
    let Ok(validated) = resources::validate(&SPEC, &annotations.collect()) else {
        panic!("an annotation has made the resource invalid");
    };
    for refusal in validated.requests.refusals.iter().map(ToString::to_string) {
        assert!(refusal.len() < 2_000, "{refusal}");
        assert!(!refusal.contains(char::is_control), "{refusal:?}");
    }
    let file = resources::agent_file(&validated);
    assert_eq!(
        file.map(|file| file.schedules.len()),
        Some(SPEC.schedules.len())
    );
    validated.requests.refusals.is_empty()
}
