//! Expands schedules into their shards, and checks the workloads that they name.

use cabloy_crds::{
    agent_config::{Schedule, Target},
    json_text::JsonText,
    resource::{self, CabloyClusterSpec},
};
use serde_json::{Map, Value, json};

use super::ValidationError;
use crate::error::{shortened, some_of};

/// Maximum number of schedules. Each shard counts as one.
const MAX_SCHEDULES: usize = 500;

/// Returns the schedules that agents run for one schedule of the resource.
pub(super) fn expand(
    written: &resource::Schedule,
    whole: &Schedule,
) -> Result<Vec<Schedule>, ValidationError> {
    let Some(total) = written.shards else {
        return Ok(vec![whole.clone()]);
    };
    let shards = written.names().into_iter().zip(0..).map(|(name, index)| {
        let mut shard = Schedule {
            name,
            ..whole.clone()
        };
        add_shard(&mut shard.target, index, total).map_err(|(field, message)| {
            ValidationError::invalid(format!("schedules[{}].target.{field}", whole.name), message)
        })?;
        Ok(shard)
    });
    shards.collect()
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
            let mut keys = query
                .unwrap_or_default()
                .split('&')
                .filter_map(|it| it.split('=').next());
            if keys.any(|key| ["shard", "shards"].contains(&key)) {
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
        // The schema refuses shards for these.
        Target::Broadcast(_) | Target::WarmUp(_) => return Ok(()),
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

/// Checks the number of all shards, and the names of workloads.
pub(super) fn check(spec: &CabloyClusterSpec, refusals: &mut Vec<ValidationError>) {
    let count: usize = spec.schedules.iter().map(|it| it.names().len()).sum();
    if count > MAX_SCHEDULES {
        let message = format!(
            "has {count} schedules and shards together, and the limit is {MAX_SCHEDULES}: write fewer shards"
        );
        refusals.push(ValidationError::invalid("schedules", message));
    }
    let names: Vec<_> = spec.workloads.iter().map(|it| it.name.as_str()).collect();
    for schedule in &spec.schedules {
        let mut written = schedule.workloads.iter().flatten();
        if let Some(unknown) = written.find(|it| !names.contains(&it.as_str())) {
            let (unknown, names) = (shortened(unknown), some_of(&names));
            refusals.push(ValidationError::invalid(
                format!("schedules[{}].workloads", schedule.name),
                format!("spec.workloads has no {unknown:?}: write one of {names}"),
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::validate::annotations;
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
            let names: Vec<_> = schedules.iter().map(|it| &it.name).collect();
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
                matches!(&errors[..], [it] if it.contains(expected)),
                "{more}: {errors:?}"
            );
        }
    }

    #[test]
    fn shards_count_towards_the_limit_of_schedules() {
        let schedules = |count| {
            let one = |it| json!({ "name": format!("s{it}"), "every": "1m", "shards": 50, "target": http("/") });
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
        let requests =
            BTreeMap::from(requests.map(|(key, it)| (format!("cabloy.io/{key}"), it.to_owned())));
        annotations::apply(&mut validated, &requests, &[], jiff::Timestamp::UNIX_EPOCH);
        let shards = validated
            .schedules
            .iter()
            .map(|it| (it.triggers.len(), it.suspend));
        assert_eq!(shards.collect::<Vec<_>>(), [(1, false), (1, true)]);
    }
}
