//! What each kind of request does, and where its limits are. The present time is 12:00:00.

use cabloy_model::object_names::{
    ABANDON_MOVE, CONFIRM_MOVE, DISMISS, RETRY, REWIND, SKIP_REDIS_TEST, TEST_NOTIFICATIONS,
};

use super::*;
use crate::ValidatedCluster;

fn today(time: &str) -> Timestamp {
    format!("2026-11-23T{time}Z").parse().unwrap()
}

fn shop() -> Value {
    let http = json!({ "http": { "path": "/x" } });
    json!({
        "nativeSchedules": "Guard",
        "schedules": [
            { "name": "often", "every": "5s", "target": http },
            { "name": "idle", "every": "5s", "suspend": true, "target": http },
        ],
        "startups": [{ "name": "migrate", "target": http }, { "name": "seed", "target": http }],
    })
}

fn annotated(spec: &Value, annotation: &str, text: &str) -> ValidatedCluster {
    let mut validated = sound(spec);
    let annotations = [(annotation.into(), text.into())].into();
    apply(&mut validated, &annotations, &[], today("12:00:00"));
    validated
}

/// Checks that there is one refusal with these words, or none.
#[track_caller]
fn assert_refusal(validated: &ValidatedCluster, words: Option<&str>) {
    let refusals = &validated.requests.refusals;
    assert_eq!(refusals.len(), usize::from(words.is_some()), "{refusals:?}");
    if let Some(words) = words {
        assert!(refusals[0].to_string().contains(words), "{refusals:?}");
    }
}

/// Returns the shop after a request that must be valid.
#[track_caller]
fn accepted(annotation: &str, text: &str) -> ValidatedCluster {
    let validated = annotated(&shop(), annotation, text);
    assert_refusal(&validated, None);
    validated
}

fn period(id: &str, from: &str, to: &str) -> String {
    format!("often/{id}/{}/{}", today(from), today(to))
}

#[test]
fn a_schedule_that_the_spec_suspends_is_not_suspended_by_a_request() {
    let schedules = accepted(SUSPEND, "*").schedules;
    let state = |schedule: &Schedule| (schedule.suspend, schedule.suspended_by_request);
    assert_eq!(state(&schedules[0]), (true, true));
    assert_eq!(state(&schedules[1]), (true, false));
}

#[test]
fn a_native_schedule_is_suspended_only_by_a_request_to_suspend_it() {
    let suspended = accepted(SUSPEND, "app/shop.bill").requests;
    assert_eq!(
        suspended.native_suspensions,
        ["app/shop.bill".into()].into()
    );

    let triggered = accepted(TRIGGER, "app/shop.bill/a").requests;
    let trigger = Request::Trigger("app/shop.bill".into(), "a".into());
    assert_eq!(triggered.runs, [(trigger, false)]);
    assert_eq!(triggered.native_suspensions, BTreeSet::new());
}

#[test]
fn the_name_of_a_native_schedule_has_at_most_128_bytes() {
    for (length, refusal) in [(128, None), (129, Some("write app/<module>.<name>"))] {
        let name = format!("{:x<length$}", "app/shop.");
        assert_refusal(&annotated(&shop(), SUSPEND, &name), refusal);
    }
}

#[test]
fn a_request_for_work_that_no_agent_watches_names_the_field_that_enables_it() {
    let unwatched = json!({ "nativeSchedules": "Ignore", "queues": { "watch": false } });
    for (annotation, text, words) in [
        (TRIGGER, "app/shop.bill/a", "set nativeSchedules to Guard"),
        (SUSPEND, "app/*", "set nativeSchedules to Guard"),
        (RETRY, "mail/2026-11-23T11:00:00Z", "see the field queues"),
    ] {
        assert_refusal(&annotated(&unwatched, annotation, text), Some(words));
    }
}

#[test]
fn the_clock_of_a_person_may_be_30_seconds_ahead() {
    for (time, refusal) in [("12:00:30", None), ("12:00:31", Some("is in the future"))] {
        for (annotation, text) in [
            (RETRY, format!("mail/{}", today(time))),
            (DISMISS, format!("often/{}", today(time))),
            (CANCEL, format!("often/{}", today(time))),
            (BACKFILL, period("a", "11:00:00", time) + "/failed"),
        ] {
            assert_refusal(&annotated(&shop(), annotation, &text), refusal);
        }
    }
}

#[test]
fn the_person_who_cancels_is_one_line_of_at_most_128_bytes() {
    let refusal = Some("write the person in one line");
    for (person, refusal) in [
        ("m".repeat(128), None),
        ("m".repeat(129), refusal),
        ("mei\nli".to_owned(), refusal),
    ] {
        let text = format!("often/{}/{person}", today("11:00:00"));
        assert_refusal(&annotated(&shop(), CANCEL, &text), refusal);
    }
}

#[test]
fn of_several_times_in_an_annotation_the_latest_counts() {
    let latest = Some(today("11:00:00"));
    let times = ["09:00:00", "11:00:00", "10:00:00"].map(today);
    let of_schedule = times.map(|time| format!("often/{time}")).join(",");

    let dismissed = accepted(DISMISS, &of_schedule).schedules;
    assert_eq!([dismissed[0].dismiss, dismissed[1].dismiss], [latest, None]);

    let cancelled = accepted(CANCEL, &of_schedule).schedules;
    assert_eq!(cancelled[0].cancel.as_ref().map(|cancel| cancel.at), latest);

    let alone = times.map(|time| time.to_string()).join(",");
    let tested = accepted(TEST_NOTIFICATIONS, &alone).requests;
    assert_eq!(tested.notification_test, latest);
}

#[test]
fn a_rewind_reaches_each_schedule() {
    let schedules = accepted(REWIND, "a").schedules;
    let ids: Vec<_> = schedules
        .iter()
        .map(|schedule| schedule.rewind.as_deref())
        .collect();
    assert_eq!(ids, [Some("a"), Some("a")]);
}

#[test]
fn requests_about_an_edit_of_redis_are_listed_by_their_kind() {
    let named = BTreeSet::from([("queue".to_owned(), 7)]);
    let confirmed = accepted(CONFIRM_MOVE, "queue/7").requests;
    assert_eq!(confirmed.confirmed_moves, named);
    assert_eq!(confirmed.abandoned_moves, BTreeSet::new());
    assert_eq!(
        accepted(ABANDON_MOVE, "queue/7").requests.abandoned_moves,
        named
    );
    assert_eq!(
        accepted(SKIP_REDIS_TEST, "3fa9").requests.skipped_tests,
        ["3fa9".into()].into()
    );
}

#[test]
fn reruns_of_different_tasks_can_stand_beside_other_runs() {
    let mut validated = sound(&shop());
    let annotations = [(TRIGGER, "often/a"), (RERUN, "migrate/a,seed/a")]
        .map(|(name, text)| (name.into(), text.into()));
    apply(&mut validated, &annotations.into(), &[], today("12:00:00"));
    assert_refusal(&validated, None);
    assert_eq!(validated.requests.runs.len(), 3);
}

#[test]
fn a_backfill_has_1_to_1000_ticks_and_ends_now_at_the_latest() {
    for (from, to, refusal) in [
        ("10:00:00", "10:00:00", Some("is not after")),
        ("10:00:00", "10:00:01", None),
        ("10:00:00", "11:23:20", None),
        ("10:00:00", "11:23:21", Some("more than 1000 ticks")),
        ("11:00:00", "12:00:00", None),
        ("11:00:00", "12:00:01", Some("is in the future")),
    ] {
        assert_refusal(
            &annotated(&shop(), BACKFILL, &period("a", from, to)),
            refusal,
        );
    }
}

#[test]
fn a_backfill_that_is_written_in_two_time_zones_runs_once() {
    let in_utc = period("a", "10:00:00", "11:00:00");
    let in_china = "often/a/2026-11-23T18:00:00+08:00/2026-11-23T19:00:00+08:00";
    let validated = accepted(BACKFILL, &format!("{in_utc},{in_china}"));
    assert_eq!(validated.schedules[0].backfills.len(), 1);
}

#[test]
fn a_backfill_of_failed_ticks_may_be_long_but_not_empty() {
    for (to, refusal) in [("11:00:00", None), ("01:00:00", Some("is not after"))] {
        let text = period("a", "01:00:00", to) + "/failed";
        let validated = annotated(&shop(), BACKFILL, &text);
        assert_refusal(&validated, refusal);
        let often = &validated.schedules[0];
        assert_eq!(often.repairs.len(), usize::from(refusal.is_none()));
        assert_eq!(often.backfills, []);
    }
}

#[test]
fn backfills_of_all_ticks_and_of_failed_ones_share_their_ids() {
    let all = |id| period(id, "10:00:00", "11:00:00");
    let failed = |id| all(id) + "/failed";
    let taken = Some("write another id");
    for (parts, refusal) in [
        ([all("a"), failed("a")], taken),
        ([failed("a"), all("a")], taken),
        ([all("a"), failed("b")], None),
        ([failed("a"), all("b")], None),
    ] {
        assert_refusal(&annotated(&shop(), BACKFILL, &parts.join(",")), refusal);
    }
}
