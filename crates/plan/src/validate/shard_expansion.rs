//! Expands schedules into their shards. Agents run each shard as a schedule of its own.

use cabloy_crds::resource;
use cabloy_model::{
    files::agent_config::{Schedule, target::Target},
    syntax::json_text::JsonText,
};
use serde_json::{Map, Value, json};

use super::{ValidationError, size::bytes};
use crate::limits::MAX_FILES;

/// Maximum number of schedules. Each shard counts as one.
const MAX_SCHEDULES: usize = 500;

/// Returns the schedules that agents run. It checks the limits first, because too many copies would fill the memory.
pub(super) fn expand_all(
    schedules: &[(&resource::schedule::Schedule, Schedule)],
    errors: &mut Vec<ValidationError>,
) -> Vec<Schedule> {
    if let Err(error) = check_limits(schedules) {
        errors.push(error);
        return Vec::new();
    }

    let mut expanded = Vec::new();
    for (written, whole) in schedules {
        match expand(written, whole) {
            Ok(shards) => expanded.extend(shards),
            Err(error) => errors.push(error),
        }
    }
    expanded
}

fn check_limits(
    schedules: &[(&resource::schedule::Schedule, Schedule)],
) -> Result<(), ValidationError> {
    let count: usize = schedules
        .iter()
        .map(|(written, _)| written.names().len())
        .sum();
    if count > MAX_SCHEDULES {
        let message = format!(
            "has {count} schedules and shards together, and the limit is {MAX_SCHEDULES}: \
             write fewer shards"
        );
        return Err(ValidationError::invalid("schedules", message));
    }

    let sizes: Vec<_> = schedules
        .iter()
        .filter(|(written, _)| written.shards.is_some())
        .map(|(written, whole)| (written.names().len() * bytes(whole), &written.name))
        .collect();
    let total: usize = sizes.iter().map(|(size, _)| size).sum();
    if total <= MAX_FILES {
        return Ok(());
    }

    let Some((size, name)) = sizes.into_iter().max() else {
        return Ok(());
    };
    let [size, total, limit] = [size, total, MAX_FILES].map(|bytes| bytes.div_ceil(1_024));
    let message = format!(
        "each has a copy of the schedule. They take {size} of the {total} KiB of all shards, \
         and the limit is {limit} KiB: write fewer shards or tenants, or keep large data in \
         the app"
    );
    Err(ValidationError::invalid(
        format!("schedules[{name}].shards"),
        message,
    ))
}

/// Returns the schedules that agents run for one schedule of the resource.
fn expand(
    written: &resource::schedule::Schedule,
    whole: &Schedule,
) -> Result<Vec<Schedule>, ValidationError> {
    let Some(total) = written.shards else {
        return Ok(vec![whole.clone()]);
    };
    written
        .names()
        .into_iter()
        .zip(0..)
        .map(|(name, index)| {
            let mut shard = Schedule {
                name,
                ..whole.clone()
            };
            add_shard(&mut shard.target, index, total).map_err(|(field, message)| {
                ValidationError::invalid(
                    format!("schedules[{}].target.{field}", whole.name),
                    message,
                )
            })?;
            Ok(shard)
        })
        .collect()
}

/// Writes the shard into a target. An error has the field, and what to write instead.
fn add_shard(
    target: &mut Target,
    index: i32,
    total: i32,
) -> Result<(), (&'static str, &'static str)> {
    let (field, data) = match target {
        Target::Http(http) => {
            let query = http.path.split_once('?').map(|(_, query)| query);
            if query
                .unwrap_or_default()
                .split('&')
                .filter_map(|parameter| parameter.split('=').next())
                .any(|key| ["shard", "shards"].contains(&key))
            {
                return Err((
                    "http.path",
                    "each run gets the parameters shard and shards: remove them",
                ));
            }
            let separator = if query.is_some() { '&' } else { '?' };
            http.path = format!("{}{separator}shard={index}&shards={total}", http.path);
            return Ok(());
        }
        Target::Bean(bean) => ("bean.data", &mut bean.data),
        Target::Queue(queue) => {
            // `CabloyJS` runs the jobs of one sub-queue one after the other.
            queue
                .queue_name_sub
                .get_or_insert_with(|| format!("shard-{index}"));
            ("queue.data", &mut queue.data)
        }
        // A command gets its shard in variables, and the schema refuses shards for the others.
        Target::Command(_) | Target::Broadcast(_) | Target::WarmUp(_) => return Ok(()),
    };
    let text = data.as_ref().map_or("{}", JsonText::as_str);
    let mut object: Map<_, _> = serde_json::from_str(text).map_err(|_| {
        (
            field,
            "each run gets its shard in this object: write an object, such as {ids: [1, 2]}",
        )
    })?;
    let shard = json!({ "index": index, "total": total });
    if object.insert("shard".to_owned(), shard).is_some() {
        return Err((
            field,
            "each run gets its shard in the key shard: rename yours",
        ));
    }
    *data = Some(Value::Object(object).into());
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    use crate::validate::tests::{refused, sound};

    fn settle(target: &Value, more: &Value) -> Value {
        let mut schedule =
            json!({ "name": "settle", "every": "1m", "shards": 2, "target": target });
        for (key, value) in more.as_object().into_iter().flatten() {
            schedule[key] = value.clone();
        }
        json!({ "schedules": [schedule] })
    }

    fn http(path: &str) -> Value {
        json!({ "http": { "path": path } })
    }

    fn bean(data: &Value) -> Value {
        json!({ "bean": { "module": "a-b", "name": "schedule.c", "data": data } })
    }

    #[test]
    fn each_shard_is_a_schedule_whose_target_names_it() {
        let queue =
            |sub| json!({ "queue": { "module": "a-b", "queueName": "c", "queueNameSub": sub } });
        let shard = json!({ "index": 1, "total": 2 });
        for (target, pointer, expected) in [
            (http("/a"), "/http/path", json!("/a?shard=1&shards=2")),
            (
                http("/a?b=c"),
                "/http/path",
                json!("/a?b=c&shard=1&shards=2"),
            ),
            (
                bean(&json!({ "a": 1 })),
                "/bean/data",
                json!({ "a": 1, "shard": shard }),
            ),
            (queue(None), "/queue/data", json!({ "shard": shard })),
            (queue(None), "/queue/queueNameSub", json!("shard-1")),
            (queue(Some("own")), "/queue/queueNameSub", json!("own")),
        ] {
            let schedules = sound(&settle(&target, &Value::Null)).schedules;
            let names: Vec<_> = schedules.iter().map(|schedule| &schedule.name).collect();
            assert_eq!(names, ["settle.0of2", "settle.1of2"]);
            assert_eq!(json!(schedules[1].target).pointer(pointer), Some(&expected));
        }
    }

    #[test]
    fn what_shards_and_other_pods_cannot_do_is_refused() {
        let broadcast = json!({ "broadcast": { "module": "a-b", "broadcastName": "c" } });
        let queue = json!({ "queue": { "module": "a-b", "queueName": "c" } });
        for (target, more, expected) in [
            (
                http("/a?shard=1"),
                json!({}),
                "http.path: each run gets the parameters",
            ),
            (
                bean(&json!([1])),
                json!({}),
                "bean.data: each run gets its shard in this object",
            ),
            (bean(&json!({ "shard": 1 })), json!({}), "rename yours"),
            (broadcast, json!({}), "each shard would do all the work"),
            (
                http("/"),
                json!({ "takesOver": "a.b" }),
                "each shard would do all the work",
            ),
            (http("/"), json!({ "shards": 1 }), "shards"),
            (http("/"), json!({ "shards": 65 }), "shards"),
            (queue, json!({ "runOn": "AnyPod" }), "all pods share jobs"),
            (
                http("/"),
                json!({ "workloads": ["web"] }),
                "workloads goes with runOn: AnyPod",
            ),
            (
                http("/"),
                json!({ "runOn": "AnyPod", "workloads": ["wbe"] }),
                "write one of web",
            ),
        ] {
            let errors: Vec<_> = refused(&settle(&target, &more))
                .iter()
                .map(ToString::to_string)
                .collect();
            assert!(
                matches!(&errors[..], [error] if error.contains(expected)),
                "{more}: {errors:?}"
            );
        }
    }

    #[test]
    fn shards_count_towards_the_limit_of_schedules() {
        let schedules = |count| {
            let one = |index| json!({ "name": format!("s{index}"), "every": "1m", "shards": 50, "target": http("/") });
            json!({ "schedules": (0..count).map(one).collect::<Vec<_>>() })
        };
        assert_eq!(sound(&schedules(10)).schedules.len(), 500);
        assert!(
            refused(&schedules(11))[0]
                .to_string()
                .contains("has 550 schedules")
        );
    }

    #[test]
    fn a_request_means_all_shards_or_one() {
        let mut validated = sound(&settle(&http("/"), &Value::Null));
        let requests = [("trigger", "settle/now"), ("suspend", "settle.1of2")];
        let requests = BTreeMap::from(
            requests.map(|(key, value)| (format!("cabloy.io/{key}"), value.to_owned())),
        );
        crate::validate::tests::apply(&mut validated, &requests, &[], jiff::Timestamp::UNIX_EPOCH);
        let shards = validated
            .schedules
            .iter()
            .map(|shard| (shard.triggers.len(), shard.suspend));
        assert_eq!(shards.collect::<Vec<_>>(), [(1, false), (1, true)]);
    }

    #[test]
    fn copies_of_large_data_are_refused_before_they_are_made() {
        let target = json!({ "http": { "path": "/", "body": "x".repeat(20 << 10) } });
        let errors = format!("{:?}", refused(&settle(&target, &json!({ "shards": 64 }))));
        assert!(errors.contains("schedules[settle].shards"), "{errors}");
        assert_eq!(
            sound(&settle(&target, &json!({ "shards": 48 })))
                .schedules
                .len(),
            48
        );
    }

    #[test]
    fn requests_that_do_not_fit_into_all_shards_are_reported_and_displace_no_accepted_one() {
        let mut validated = sound(&settle(&http("/"), &json!({ "shards": 64 })));
        let requests = |end: &str| {
            (0..100)
                .map(|id| format!("settle/{id:063}{end}"))
                .collect::<Vec<_>>()
        };
        let backfills = requests("/2026-11-01T00:00:00Z/2026-11-01T00:05:00Z");
        let accepted = [format!("cabloy.io/backfill={}", backfills[99])];
        let all = BTreeMap::from([
            ("cabloy.io/trigger".to_owned(), requests("").join(",")),
            ("cabloy.io/backfill".to_owned(), backfills.join(",")),
        ]);
        crate::validate::tests::apply(
            &mut validated,
            &all,
            &accepted,
            "2026-11-23T12:00:00Z".parse().unwrap(),
        );
        assert!(bytes(&validated.schedules) < MAX_FILES);
        assert!(
            validated.requests.refusals[0]
                .to_string()
                .contains("remove requests that are done")
        );
        assert!(
            validated.schedules[63]
                .backfills
                .iter()
                .any(|backfill| backfill.id.ends_with("99"))
        );
    }
}
