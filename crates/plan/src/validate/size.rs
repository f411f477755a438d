//! Finds the parts of a resource that make the agents' files large.

use std::collections::BTreeMap;

use cabloy_model::{files::agent_config::target::Target, syntax::json_text::JsonText};
use serde::Serialize;

use super::ValidatedCluster;
use crate::limits::{Extent, MAX_FILES};

/// Maximum size of a body without a warning.
const WARN_BODY_BYTES: usize = 64 << 10;

/// Maximum number of levels of a body without a warning.
const WARN_BODY_DEPTH: usize = 32;

/// Maximum size of all schedules and startup tasks without a warning.
const WARN_FILES_BYTES: usize = MAX_FILES / 4 * 3;

pub(super) fn bytes(value: &impl Serialize) -> usize {
    serde_json::to_string(value).map_or(0, |text| text.len())
}

/// Returns each `body` and `data` with its field.
fn bodies(validated: &ValidatedCluster) -> impl Iterator<Item = (String, &JsonText)> {
    let schedules = validated
        .written_schedules()
        .map(|(written, schedule)| ("schedules", &written.name, &schedule.target));
    let startups = validated
        .startups
        .iter()
        .map(|task| ("startups", &task.name, &task.target));
    schedules
        .chain(startups)
        .filter_map(|(list, name, target)| {
            let (field, body) = match target {
                Target::Http(target) => ("http.body", &target.body),
                Target::Bean(target) => ("bean.data", &target.data),
                Target::Queue(target) => ("queue.data", &target.data),
                Target::Broadcast(target) => ("broadcast.data", &target.data),
                Target::WarmUp(_) | Target::Command(_) => return None,
            };
            Some((format!("{list}[{name}].target.{field}"), body.as_ref()?))
        })
}

/// Returns the largest part of the agents' files, and a message about it. `total` is their size.
pub(crate) fn largest_part(validated: &ValidatedCluster, total: usize) -> (String, String) {
    let mut parts = BTreeMap::new();
    let mut add = |field: String, size: usize, advice| {
        let (sum, _) = parts.entry(field).or_insert((0, advice));
        *sum += size;
    };
    for (field, body) in bodies(validated) {
        add(field, body.as_str().len(), "keep large data in the app");
    }
    for (spec, schedule) in validated.written_schedules() {
        if let Some(name) = &spec.calendar {
            let advice = "each schedule has a copy of it, so remove past days, and write \
                          periods such as 2026-10-01/2026-10-07";
            add(
                format!("calendars[{name}]"),
                bytes(&schedule.workdays),
                advice,
            );
        }
        if let Some(tenants) = &spec.tenants {
            add(
                format!("schedules[{}].tenants", spec.name),
                bytes(tenants),
                "write All",
            );
        }
        if let Target::Http(http) = &schedule.target {
            add(
                "schedules".to_owned(),
                http.path.len(),
                "write shorter paths, or fewer schedules",
            );
        }
    }

    let largest = parts.into_iter().max_by_key(|(_, (size, _))| *size);
    let (field, (size, advice)) =
        largest.unwrap_or(("spec".to_owned(), (total, "remove schedules")));
    let [size, total, limit] = [size, total, MAX_FILES].map(|bytes| bytes.div_ceil(1_024));
    let message = format!(
        "is the largest part of the app's files, {size} of {total} KiB, and their limit is \
         {limit} KiB: {advice}"
    );
    (field, message)
}

/// Returns warnings about parts that come near a limit.
pub(super) fn warnings(validated: &ValidatedCluster) -> Vec<String> {
    let mut warnings = Vec::new();
    let total = bytes(&validated.schedules) + bytes(&validated.startups);
    if total > WARN_FILES_BYTES {
        let (field, message) = largest_part(validated, total);
        warnings.push(format!("{field}: {message}"));
    }

    let mut bodies: Vec<_> = bodies(validated).collect();
    // Each shard has a copy.
    bodies.dedup_by(|one, other| one.0 == other.0);
    for (field, body) in bodies {
        let size = body.as_str().len();
        let depth = Extent::of(body.as_str()).depth;
        if size > WARN_BODY_BYTES {
            let [size, usual] = [size, WARN_BODY_BYTES].map(|bytes| bytes.div_ceil(1_024));
            warnings.push(format!(
                "{field}: has {size} KiB, which each agent keeps in memory: write at most \
                 {usual} KiB"
            ));
        } else if depth > WARN_BODY_DEPTH {
            warnings.push(format!(
                "{field}: has {depth} levels, which some apps refuse: write at most \
                 {WARN_BODY_DEPTH}"
            ));
        }
    }
    warnings
}
