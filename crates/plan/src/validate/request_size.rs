//! Finds the requests for runs that do not fit into the agents' file. Each shard has a copy of its requests.

use cabloy_model::{
    files::agent_config::{Schedule, Startup},
    request::Request,
    task_id::TaskId,
};
use std::collections::BTreeSet;

use super::size::bytes;
use crate::limits::MAX_FILES;

/// Size that stays free for revisions, masters, moves and cancellations.
const RESERVED: usize = 96 << 10;

/// Minimum size that requests may take. So a resource near the limit still has manual runs.
const MIN_SPACE: usize = 16 << 10;

/// Maximum size of the JSON around the values of a request.
const SYNTAX: usize = 74;

/// Returns the `requests` that do not fit. Each is an annotation with one of its parts. A new one never displaces one
/// of `accepted`.
pub(super) fn surplus<'a>(
    schedules: &[Schedule],
    startups: &[Startup],
    mut requests: Vec<(&'a str, &'a str)>,
    accepted: &[String],
) -> BTreeSet<(&'a str, &'a str)> {
    if requests.is_empty() {
        return BTreeSet::new();
    }
    let used = bytes(&schedules) + bytes(&startups) + RESERVED;
    let mut space = MAX_FILES.saturating_sub(used).max(MIN_SPACE);
    // `false` sorts first, so accepted requests get their space before new ones.
    requests.sort_by_cached_key(|(annotation, part)| {
        !accepted.contains(&format!("{annotation}={part}"))
    });

    let mut surplus = BTreeSet::new();
    for (annotation, part) in requests {
        let request = Request::parse(annotation, part).ok();
        let (name, _) = request.as_ref().and_then(Request::run).unwrap_or_default();
        let copies = schedules
            .iter()
            .filter(|schedule| TaskId::parse(name).includes(&schedule.name));
        let size = copies.count() * (part.len() - name.len() + SYNTAX);
        if size <= space {
            space -= size;
        } else {
            surplus.insert((annotation, part));
        }
    }
    surplus
}
