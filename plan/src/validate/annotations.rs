//! Reads requests of people from annotations of the resource.
//!
//! - `cabloy.io/trigger: nightly/2026-11-23` runs schedule `nightly` once.
//! - `cabloy.io/backfill: nightly/again/2026-11-01T00:00:00Z/2026-11-08T00:00:00Z` runs its ticks of that week.
//! - `cabloy.io/rerun: migrate/2026-11-23` runs startup task `migrate` again.
//! - `cabloy.io/suspend: nightly` suspends schedule `nightly`, and `*` suspends all schedules.
//! - `cabloy.io/cancel: nightly/2026-11-23T03:20:00Z/mei` cancels the runs that began up to that time.
//! - `cabloy.io/rewind: 2026-11-23` sets schedules back whose state is ahead of the clock.
//! - `cabloy.io/abandon-move: queue/1767225600` abandons what is left on the old server of role `queue`.
//!
//! The name of a schedule means all its shards, and `settle.3of8` means one.
//!
//! Invalid requests are reported. They do not block valid ones. A request stays in its annotation after its run, so it
//! is ignored if it was valid once: an edit has changed or removed what it names.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::task_id::TaskId;
use cabloy_crds::{
    agent_config::{Backfill, Cancel, Schedule, Trigger, is_manual_id},
    cron,
    judge::is_ahead,
    object_names::{ABANDON_MOVE, BACKFILL, CANCEL, RERUN, REWIND, SUSPEND, TRIGGER},
    resource::StartupRun,
};
use jiff::Timestamp;

use super::{ValidatedCluster, ValidationError, request_size};
use crate::error::{shortened, some_of};

/// Maximum number of requests for runs in one annotation.
const MAX_PARTS: usize = 100;

/// Maximum number of different names in `cabloy.io/suspend`. A resource has at most 500 schedules.
const MAX_SUSPENDED: usize = 1_000;

/// Maximum number of invalid requests that are reported for one annotation.
const MAX_REFUSALS: usize = 10;

/// Maximum length of the name of the person who cancels a run.
const MAX_PERSON: usize = 128;

/// Maximum number of ticks in one backfill.
const MAX_BACKFILL_TICKS: usize = 1_000;

/// Applies the requests to the schedules and startup tasks, and records invalid ones. `accepted` has the requests
/// that were valid before.
pub(super) fn apply(
    validated: &mut ValidatedCluster,
    annotations: &BTreeMap<String, String>,
    accepted: &[String],
    now: Timestamp,
) {
    let mut refusals = Vec::new();
    let runs = [TRIGGER, BACKFILL].into_iter().flat_map(|annotation| {
        parts(annotations, annotation)
            .take(MAX_PARTS)
            .map(move |part| (annotation, part))
    });
    let surplus = request_size::surplus(validated, runs.collect(), accepted);
    for (annotation, take) in [
        (TRIGGER, trigger as ParsePart),
        (BACKFILL, backfill),
        (RERUN, rerun),
        (SUSPEND, suspend),
        (CANCEL, cancel),
        (REWIND, rewind),
        (ABANDON_MOVE, abandon_move),
    ] {
        let limit = if annotation == SUSPEND {
            MAX_SUSPENDED
        } else {
            MAX_PARTS
        };
        let before = refusals.len();
        for (index, part) in parts(annotations, annotation).enumerate() {
            let shown = shortened(part);
            if index == limit {
                refusals.push(ValidationError::invalid(
                    annotation,
                    format!("has more than {limit} parts: remove those that are done; {shown:?} and all after it are ignored"),
                ));
                break;
            }
            let request = format!("{annotation}={part}");
            let is_surplus = surplus.contains(&(annotation, part));
            let taken = if is_surplus {
                Err("the agents' file has no space for a copy in each shard: remove requests that are done".to_owned())
            } else {
                take(part, validated, now)
            };
            match taken {
                Err(message) if is_surplus || !accepted.contains(&request) => {
                    if refusals.len() < before + MAX_REFUSALS {
                        let message =
                            format!("{shown:?}: {message}; or remove it from the annotation");
                        refusals.push(ValidationError::invalid(annotation, message));
                    }
                }
                Ok(()) | Err(_) => _ = validated.accepted_requests.insert(request),
            }
        }
    }
    validated.bad_triggers.extend(refusals);
}

/// Returns the different requests in an annotation.
fn parts<'a>(
    annotations: &'a BTreeMap<String, String>,
    annotation: &str,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let mut seen = BTreeSet::new();
    let text = annotations.get(annotation).map_or("", String::as_str);
    text.split(',')
        .map(str::trim)
        .filter(move |part| !part.is_empty() && seen.insert(*part))
}

/// Applies one request to the schedule or task that it names, or returns what is invalid.
type ParsePart = fn(&str, &mut ValidatedCluster, Timestamp) -> Result<(), String>;

fn trigger(part: &str, validated: &mut ValidatedCluster, _: Timestamp) -> Result<(), String> {
    let (name, id) = part
        .split_once('/')
        .ok_or("write <schedule>/<id>, such as nightly-report/2026-11-23")?;
    let schedules = find(name, &mut validated.schedules)?;
    check_id(id)?;
    for schedule in schedules {
        if !schedule.triggers.iter().any(|known| known.id == id) {
            schedule.triggers.push(Trigger { id: id.to_owned() });
        }
    }
    Ok(())
}

fn backfill(part: &str, validated: &mut ValidatedCluster, now: Timestamp) -> Result<(), String> {
    let parts: Vec<&str> = part.split('/').collect();
    let [name, id, from, to] = parts[..] else {
        return Err("write <schedule>/<id>/<from>/<to>, such as \
                    nightly-report/again/2026-11-01T00:00:00Z/2026-11-08T00:00:00Z"
            .to_owned());
    };
    let schedules = find(name, &mut validated.schedules)?;
    check_id(id)?;
    let backfill = Backfill {
        id: id.to_owned(),
        from: time(from)?,
        to: time(to)?,
    };
    if backfill.from >= backfill.to {
        return Err(format!(
            "{to} is not after {from}: write the earlier time first"
        ));
    }
    if backfill.to > now {
        return Err(format!("{to} is in the future: write a time in the past"));
    }
    match ticks(schedules[0], &backfill)
        .take(MAX_BACKFILL_TICKS + 1)
        .count()
    {
        0 => {
            return Err(format!(
                "{name} has no tick in that time: write another one"
            ));
        }
        count if count > MAX_BACKFILL_TICKS => {
            return Err(format!(
                "{name} has more than {MAX_BACKFILL_TICKS} ticks in that time: write a shorter one"
            ));
        }
        _ => {}
    }
    let mut known = schedules.iter().flat_map(|it| &it.backfills);
    if known.any(|it| it.id == backfill.id && *it != backfill) {
        return Err(format!(
            "id {id} is used for another time already: write another id"
        ));
    }
    for schedule in schedules {
        if !schedule.backfills.contains(&backfill) {
            schedule.backfills.push(backfill.clone());
        }
    }
    Ok(())
}

fn rerun(part: &str, validated: &mut ValidatedCluster, _: Timestamp) -> Result<(), String> {
    let (name, id) = part
        .split_once('/')
        .ok_or("write <task>/<id>, such as migrate/2026-11-23")?;
    let task = validated
        .startups
        .iter()
        .find(|task| task.name == name)
        .ok_or_else(|| {
            let names: Vec<_> = validated
                .startups
                .iter()
                .map(|task| task.name.as_str())
                .collect();
            format!(
                "there is no startup task {:?}: write one of {}",
                shortened(name),
                some_of(&names)
            )
        })?;
    if task.run != StartupRun::OncePerRevision {
        return Err(format!(
            "{name} runs at each start of a pod: restart the pods"
        ));
    }
    check_id(id)?;
    match validated.reruns.insert(name.to_owned(), id.to_owned()) {
        Some(known) if known != id => Err(format!(
            "{name} is listed twice, also with id {known}: remove one of them"
        )),
        _ => Ok(()),
    }
}

fn suspend(name: &str, validated: &mut ValidatedCluster, _: Timestamp) -> Result<(), String> {
    if name == "*" {
        for schedule in &mut validated.schedules {
            schedule.suspend = true;
        }
    } else {
        for schedule in find(name, &mut validated.schedules)? {
            schedule.suspend = true;
        }
    }
    Ok(())
}

fn cancel(part: &str, validated: &mut ValidatedCluster, now: Timestamp) -> Result<(), String> {
    let (name, rest) = part.split_once('/').ok_or(
        "write <schedule>/<the present time>, such as nightly-report/2026-11-23T03:20:00Z",
    )?;
    let schedules = find(name, &mut validated.schedules)?;
    let (at, by) = rest.split_once('/').unwrap_or((rest, ""));
    let at = time(at)?;
    if is_ahead(at, now) {
        return Err(format!("{at} is in the future: write the present time"));
    }
    if by.len() > MAX_PERSON || by.chars().any(char::is_control) {
        return Err(format!(
            "write the person in one line of at most {MAX_PERSON} bytes"
        ));
    }
    for schedule in schedules {
        if schedule.cancel.as_ref().is_none_or(|known| known.at <= at) {
            let by = (!by.is_empty()).then(|| by.to_owned());
            schedule.cancel = Some(Cancel { at, by });
        }
    }
    Ok(())
}

fn rewind(id: &str, validated: &mut ValidatedCluster, _: Timestamp) -> Result<(), String> {
    check_id(id)?;
    for schedule in &mut validated.schedules {
        schedule.rewind = Some(id.to_owned());
    }
    Ok(())
}

fn abandon_move(part: &str, validated: &mut ValidatedCluster, _: Timestamp) -> Result<(), String> {
    let id = part
        .split_once('/')
        .and_then(|(role, id)| Some((role.to_owned(), id.parse().ok()?)));
    let id = id.ok_or("write <role>/<id>, as the condition DataMoved names them")?;
    validated.abandoned_moves.insert(id);
    Ok(())
}

/// Returns the schedule called `name`, or all its shards. The list is never empty.
fn find<'a>(name: &str, schedules: &'a mut [Schedule]) -> Result<Vec<&'a mut Schedule>, String> {
    let is_meant = |it: &Schedule| TaskId::parse(name).includes(&it.name);
    if schedules.iter().any(is_meant) {
        return Ok(schedules.iter_mut().filter(|it| is_meant(it)).collect());
    }
    let names: Vec<_> = schedules.iter().map(|it| it.name.as_str()).collect();
    Err(format!(
        "there is no schedule {:?}: write one of {}",
        shortened(name),
        some_of(&names)
    ))
}

fn time(text: &str) -> Result<Timestamp, String> {
    text.parse().map_err(|_| {
        let text = shortened(text);
        format!("{text:?} is not a time: write one in RFC 3339, such as 2026-11-01T00:00:00Z")
    })
}

fn check_id(id: &str) -> Result<(), String> {
    if is_manual_id(id) {
        return Ok(());
    }
    Err(format!(
        "{id:?} is not a valid id: write at most 63 letters, digits, '-', '.' and '_', such as 2026-11-23"
    ))
}

/// Returns the ticks of a backfill, including its start and excluding its end.
fn ticks(schedule: &Schedule, backfill: &Backfill) -> impl Iterator<Item = Timestamp> {
    let rule = schedule
        .cron
        .as_deref()
        .and_then(|text| cron::parse(text).ok())
        .zip(cron::time_zone(&schedule.time_zone).ok());
    let every = schedule
        .every_ms
        .and_then(|every| i64::try_from(every).ok());
    let next = move |time: Timestamp| match (&rule, every) {
        (Some((cron, zone)), _) => cron.next_after(time, zone),
        (None, Some(every)) => cron::next_multiple(every, time),
        (None, None) => None,
    };
    let to = backfill.to;
    let before = backfill
        .from
        .checked_sub(std::time::Duration::from_nanos(1))
        .unwrap_or(Timestamp::MIN);
    std::iter::successors(next(before), move |tick| next(*tick)).take_while(move |tick| *tick < to)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::validate::tests::sound;

    /// Returns the schedules and the messages about invalid requests.
    fn asked(trigger: &str, backfill: &str) -> (Vec<Schedule>, Vec<String>) {
        let http = json!({ "http": { "path": "/x" } });
        let mut validated = sound(&json!({ "schedules": [
            { "name": "nightly", "cron": "0 3 * * *", "timeZone": "Asia/Shanghai", "target": http },
            { "name": "often", "every": "5s", "target": http },
        ] }));
        let annotations = [(TRIGGER, trigger), (BACKFILL, backfill)]
            .map(|(name, text)| (name.into(), text.into()));
        apply(
            &mut validated,
            &annotations.into(),
            &[],
            "2026-11-23T12:00:00Z".parse().unwrap(),
        );
        (
            validated.schedules,
            validated
                .bad_triggers
                .iter()
                .map(ToString::to_string)
                .collect(),
        )
    }

    #[test]
    fn manual_runs_are_added_to_their_schedule() {
        let (schedules, refusals) = asked(
            " nightly/2026-11-23, often/a ,often/b.c_D,often/a,",
            "nightly/w/2026-11-01T00:00:00Z/2026-11-08T00:00:00+08:00",
        );
        assert!(refusals.is_empty(), "{refusals:?}");
        let ids = |schedule: &Schedule| {
            schedule
                .triggers
                .iter()
                .map(|it| it.id.clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(ids(&schedules[0]), ["2026-11-23"]);
        assert_eq!(ids(&schedules[1]), ["a", "b.c_D"], "once each");
        assert_eq!(
            schedules[0].backfills[0].to.to_string(),
            "2026-11-07T16:00:00Z"
        );
        let days: Vec<_> = ticks(&schedules[0], &schedules[0].backfills[0])
            .map(|tick| tick.to_string())
            .collect();
        assert_eq!((days.len(), days[0].as_str()), (6, "2026-11-01T19:00:00Z"));
    }

    #[test]
    fn a_finished_manual_run_is_no_problem_after_its_schedule_is_removed() {
        let annotations = BTreeMap::from([(TRIGGER.into(), "nightly/a".into())]);
        let applied = |name: &str, accepted: &[String]| {
            let schedule =
                json!({ "name": name, "every": "5s", "target": { "http": { "path": "/x" } } });
            let mut validated = sound(&json!({ "schedules": [schedule] }));
            apply(
                &mut validated,
                &annotations,
                accepted,
                Timestamp::UNIX_EPOCH,
            );
            let accepted: Vec<_> = validated.accepted_requests.into_iter().collect();
            (accepted, validated.bad_triggers.len())
        };
        let (accepted, _) = applied("nightly", &[]);
        assert_eq!(applied("renamed", &accepted), (accepted, 0));
        assert_eq!(applied("renamed", &[]), (vec![], 1));
    }

    #[test]
    fn a_rerun_names_an_existing_task() {
        let asked = |text: &str| {
            let http = json!({ "http": { "path": "/x" } });
            let mut validated = sound(&json!({ "startups": [
                { "name": "migrate", "target": http }, { "name": "warm", "run": "OncePerPod", "target": http },
            ] }));
            apply(
                &mut validated,
                &[(RERUN.into(), text.into())].into(),
                &[],
                Timestamp::UNIX_EPOCH,
            );
            let refusals: Vec<_> = validated
                .bad_triggers
                .iter()
                .map(ToString::to_string)
                .collect();
            (validated.reruns, refusals.join("; "))
        };
        assert_eq!(
            asked("migrate/2026-11-23"),
            (
                [("migrate".into(), "2026-11-23".into())].into(),
                String::new()
            )
        );
        for (text, said) in [
            ("migrate", "write <task>/<id>"),
            (
                "other/a",
                "no startup task \"other\": write one of migrate, warm",
            ),
            ("warm/a", "restart the pods"),
            ("migrate/a b", "\"a b\" is not a valid id"),
            ("migrate/a,migrate/b", "remove one of them"),
        ] {
            assert!(asked(text).1.contains(said), "{text}: {:?}", asked(text));
        }
    }

    #[test]
    fn schedules_are_suspended_by_name_or_all_at_once() {
        for (text, suspended, refused) in [
            ("nightly", [true, false], 0),
            ("often, nightly", [true, true], 0),
            ("*", [true, true], 0),
            ("other,often", [false, true], 1),
        ] {
            let http = json!({ "http": { "path": "/x" } });
            let mut validated = sound(&json!({ "schedules": [
                { "name": "nightly", "cron": "0 3 * * *", "target": http },
                { "name": "often", "every": "5s", "target": http },
            ] }));
            apply(
                &mut validated,
                &[(SUSPEND.into(), text.into())].into(),
                &[],
                Timestamp::UNIX_EPOCH,
            );
            let found: Vec<_> = validated.schedules.iter().map(|it| it.suspend).collect();
            assert_eq!(found, suspended, "{text}");
            assert_eq!(validated.bad_triggers.len(), refused, "{text}");
        }
    }

    #[test]
    fn the_first_moment_is_part_of_a_backfill_and_the_last_is_not() {
        let (schedules, _) = asked("", "often/x/2026-11-23T10:00:00Z/2026-11-23T10:00:10Z");
        assert_eq!(ticks(&schedules[1], &schedules[1].backfills[0]).count(), 2);
    }

    #[test]
    fn invalid_manual_runs_are_reported_and_do_not_block_valid_ones() {
        let day = "2026-11-01T00:00:00Z/2026-11-02T00:00:00Z";
        for (trigger, backfill, said) in [
            (
                "nightly",
                String::new(),
                "cabloy.io/trigger: \"nightly\": write <schedule>/<id>",
            ),
            (
                "other/a",
                String::new(),
                "no schedule \"other\": write one of nightly, often",
            ),
            ("often/a b", String::new(), "\"a b\" is not a valid id"),
            ("often/", String::new(), "\"\" is not a valid id"),
            (
                "",
                "nightly/a".into(),
                "cabloy.io/backfill: \"nightly/a\": write <schedule>/<id>/<from>/<to>",
            ),
            (
                "",
                "nightly/a/yesterday/today".into(),
                "\"yesterday\" is not a time",
            ),
            (
                "",
                "nightly/a/2026-11-02T00:00:00Z/2026-11-01T00:00:00Z".into(),
                "write the earlier time first",
            ),
            (
                "",
                "nightly/a/2026-11-02T00:00:00Z/2026-11-24T00:00:00Z".into(),
                "in the future",
            ),
            (
                "",
                "nightly/a/2026-11-02T00:00:00Z/2026-11-02T01:00:00Z".into(),
                "no tick in that time",
            ),
            ("", format!("often/a/{day}"), "more than 1000 ticks"),
            (
                "",
                format!("nightly/ok/{day},nightly/ok/2026-11-01T00:00:00Z/2026-11-03T00:00:00Z"),
                "another id",
            ),
        ] {
            let backfill = format!("{backfill},nightly/good/{day}");
            let (schedules, refusals) = asked(&format!("{trigger},often/good"), &backfill);
            assert_eq!(refusals.len(), 1, "{trigger} {backfill}: {refusals:?}");
            assert!(refusals[0].contains(said), "{refusals:?}");
            assert_eq!(schedules[1].triggers.last().unwrap().id, "good");
            assert_eq!(schedules[0].backfills.last().unwrap().id, "good");
        }
        let many: Vec<_> = (0..200).map(|number| format!("often/{number}")).collect();
        let (schedules, refusals) = asked(&many.join(","), "");
        assert_eq!(
            (schedules[1].triggers.len(), refusals.len()),
            (MAX_PARTS, 1)
        );
        assert!(
            refusals[0].contains("\"often/100\" and all after it"),
            "{refusals:?}"
        );
    }

    #[test]
    fn a_long_annotation_gives_few_short_messages_and_its_valid_names_count() {
        let schedule = |index| json!({ "name": format!("s{index}"), "every": "5s", "target": { "http": { "path": "/" } } });
        let mut validated =
            sound(&json!({ "schedules": (0..500).map(schedule).collect::<Value>() }));
        let unknown: Vec<_> = (0..20_000).map(|index| format!("x{index}")).collect();
        let text = format!("{}s7,{}", "x,".repeat(20_000), unknown.join(","));
        apply(
            &mut validated,
            &[(SUSPEND.into(), text)].into(),
            &[],
            Timestamp::UNIX_EPOCH,
        );
        assert!(validated.schedules[7].suspend);
        let messages: Vec<_> = validated
            .bad_triggers
            .iter()
            .map(ToString::to_string)
            .collect();
        assert_eq!(messages.len(), MAX_REFUSALS + 1);
        assert!(
            messages[0].contains("s8, s9 and 490 more"),
            "{}",
            messages[0]
        );
        assert!(messages[MAX_REFUSALS].contains("more than 1000 parts"));
    }

    #[test]
    fn a_request_to_cancel_has_a_time_that_is_not_in_the_future_and_perhaps_a_person() {
        let cancel = |value: &str| {
            let schedules =
                json!([{ "name": "a", "every": "5s", "target": { "http": { "path": "/x" } } }]);
            let mut validated = sound(&json!({ "schedules": schedules }));
            let now = "2026-11-23T12:00:00Z".parse().unwrap();
            apply(
                &mut validated,
                &[(CANCEL.into(), value.into())].into(),
                &[],
                now,
            );
            match validated.bad_triggers.first() {
                Some(refusal) => refusal.to_string(),
                None => json!(validated.schedules[0].cancel).to_string(),
            }
        };
        for (value, result) in [
            (
                "a/2026-11-23T20:00:00+08:00",
                r#"{"at":"2026-11-23T12:00:00Z"}"#,
            ),
            (
                "a/2026-11-23T11:00:00Z/arn:user/mei, a/2026-11-23T10:00:00Z",
                r#"00Z","by":"arn:user/mei"}"#,
            ),
            ("a/2026-11-23T20:00:00Z", "is in the future"),
            ("a/now", "is not a time"),
            ("a", "write <schedule>/<the present time>"),
            ("b/2026-11-23T11:00:00Z", "there is no schedule"),
        ] {
            assert!(cancel(value).contains(result), "{value}: {}", cancel(value));
        }
    }
}
