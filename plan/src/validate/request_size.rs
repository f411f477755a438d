//! Finds the requests for runs that do not fit into the agents' file. Each shard has a copy of its requests.

use cabloy_crds::task_id::TaskId;
use std::collections::BTreeSet;

use super::{ValidatedCluster, size::bytes};
use crate::limits::MAX_FILES;

/// Size that stays free for revisions, masters, moves and cancellations.
const RESERVED: usize = 96 << 10;

/// Minimum size that requests may take. So a resource near the limit still has manual runs.
const MIN_SPACE: usize = 16 << 10;

/// Maximum size of the JSON around the values of a request.
const SYNTAX: usize = 28;

/// Returns the `requests` that do not fit. Each is an annotation with one of its parts. A new one never displaces one
/// of `accepted`.
pub(super) fn surplus<'a>(
    validated: &ValidatedCluster,
    mut requests: Vec<(&'a str, &'a str)>,
    accepted: &[String],
) -> BTreeSet<(&'a str, &'a str)> {
    if requests.is_empty() {
        return BTreeSet::new();
    }
    let used = bytes(&validated.schedules) + bytes(&validated.startups) + RESERVED;
    let mut space = MAX_FILES.saturating_sub(used).max(MIN_SPACE);
    requests.sort_by_cached_key(|(annotation, part)| {
        !accepted.contains(&format!("{annotation}={part}"))
    });
    let surplus = requests.into_iter().filter(|(_, part)| {
        let (name, values) = part.split_once('/').unwrap_or_default();
        let copies = validated
            .schedules
            .iter()
            .filter(|schedule| TaskId::parse(name).includes(&schedule.name));
        let left = space.checked_sub(copies.count() * (values.len() + SYNTAX));
        space = left.unwrap_or(space);
        left.is_none()
    });
    surplus.collect()
}
