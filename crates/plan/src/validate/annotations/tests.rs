mod kinds;

use serde_json::{Value, json};

use super::*;
use crate::validate::tests::{apply, sound};
use cabloy_model::object_names::{CANCEL, RERUN};

fn ticks(schedule: &Schedule, backfill: &Backfill) -> impl Iterator<Item = Timestamp> {
    Timetable::new(schedule)
        .unwrap()
        .ticks(backfill.from, backfill.to)
        .collect::<Vec<_>>()
        .into_iter()
}

/// Returns the schedules and the messages about invalid requests.
fn with_requests(trigger: &str, backfill: &str) -> (Vec<Schedule>, Vec<String>) {
    let http = json!({ "http": { "path": "/x" } });
    let mut validated = sound(&json!({ "schedules": [
        { "name": "nightly", "cron": "0 3 * * *", "timeZone": "Asia/Shanghai", "target": http },
        { "name": "often", "every": "5s", "target": http },
    ] }));
    let annotations =
        [(TRIGGER, trigger), (BACKFILL, backfill)].map(|(name, text)| (name.into(), text.into()));
    apply(
        &mut validated,
        &annotations.into(),
        &[],
        "2026-11-23T12:00:00Z".parse().unwrap(),
    );
    (
        validated.schedules,
        validated
            .requests
            .refusals
            .iter()
            .map(ToString::to_string)
            .collect(),
    )
}

#[test]
fn manual_runs_are_added_to_their_schedule() {
    let (schedules, refusals) = with_requests(
        " nightly/2026-11-23, often/a ,often/b.c_D,often/a,",
        "nightly/w/2026-11-01T00:00:00Z/2026-11-08T00:00:00+08:00",
    );
    assert!(refusals.is_empty(), "{refusals:?}");
    let ids = |schedule: &Schedule| {
        schedule
            .triggers
            .iter()
            .map(|trigger| trigger.id.clone())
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
        let accepted: Vec<_> = validated.requests.accepted.into_iter().collect();
        (accepted, validated.requests.refusals.len())
    };
    let (accepted, _) = applied("nightly", &[]);
    assert_eq!(applied("renamed", &accepted), (accepted, 0));
    assert_eq!(applied("renamed", &[]), (vec![], 1));
}

#[test]
fn a_rerun_names_an_existing_task() {
    let with_requests = |text: &str| {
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
            .requests
            .refusals
            .iter()
            .map(ToString::to_string)
            .collect();
        (validated.requests.runs, refusals.join("; "))
    };
    assert_eq!(
        with_requests("migrate/2026-11-23"),
        (
            vec![(Request::Rerun("migrate".into(), "2026-11-23".into()), false)],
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
        assert!(
            with_requests(text).1.contains(said),
            "{text}: {:?}",
            with_requests(text)
        );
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
        let found: Vec<_> = validated
            .schedules
            .iter()
            .map(|schedule| schedule.suspend)
            .collect();
        assert_eq!(found, suspended, "{text}");
        assert_eq!(validated.requests.refusals.len(), refused, "{text}");
    }
}

#[test]
fn the_first_moment_is_part_of_a_backfill_and_the_last_is_not() {
    let (schedules, _) = with_requests("", "often/x/2026-11-23T10:00:00Z/2026-11-23T10:00:10Z");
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
        let (schedules, refusals) = with_requests(&format!("{trigger},often/good"), &backfill);
        assert_eq!(refusals.len(), 1, "{trigger} {backfill}: {refusals:?}");
        assert!(refusals[0].contains(said), "{refusals:?}");
        assert_eq!(schedules[1].triggers.last().unwrap().id, "good");
        assert_eq!(schedules[0].backfills.last().unwrap().id, "good");
    }
    let many: Vec<_> = (0..200).map(|number| format!("often/{number}")).collect();
    let (schedules, refusals) = with_requests(&many.join(","), "");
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
    let mut validated = sound(&json!({ "schedules": (0..500).map(schedule).collect::<Value>() }));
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
        .requests
        .refusals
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
        match validated.requests.refusals.first() {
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

#[test]
fn a_backfill_of_holidays_has_no_tick() {
    let schedule = json!({"name": "a", "cron": "0 3 * * *", "calendar": "office", "target": {"http": {"path": "/"}}});
    let mut validated = sound(
        &json!({"schedules": [schedule], "calendars": [{"name": "office", "holidays": ["2026-10-01"]}]}),
    );
    let request = (
        BACKFILL.into(),
        "a/b/2026-10-01T00:00:00Z/2026-10-02T00:00:00Z".into(),
    );
    apply(&mut validated, &[request].into(), &[], Timestamp::MAX);
    assert!(
        validated.requests.refusals[0]
            .to_string()
            .contains("has no tick")
    );
}
