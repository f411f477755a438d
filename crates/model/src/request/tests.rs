use super::*;
use crate::job_request::JobSelector;

const FROM: &str = "2026-11-01T00:00:00Z";
const TO: &str = "2026-11-08T00:00:00Z";

fn at(text: &str) -> Timestamp {
    text.parse().unwrap()
}

/// Reads a part in which `FROM` and `TO` stand for these times.
fn parse(annotation: &str, part: &str) -> Result<Request, String> {
    Request::parse(annotation, &part.replace("FROM", FROM).replace("TO", TO))
}

fn annotations(annotation: &str, text: &str) -> BTreeMap<String, String> {
    BTreeMap::from([(annotation.to_owned(), text.to_owned())])
}

#[test]
fn each_documented_request_is_read_and_written_to_its_annotation() {
    let pay = || "pay".to_owned();
    let id = || "again".to_owned();
    let cancel = |by: Option<&str>| {
        let by = by.map(str::to_owned);
        Request::Cancel(pay(), Cancel { at: at(TO), by })
    };
    let jobs = JobSelector {
        queue: "shop.mail".into(),
        tenant: Some("acme".into()),
        id: Some("7".into()),
        pattern: None,
    };
    let of_jobs =
        |action| Request::FailedJobs(JobRequest::new(action, jobs.clone(), at(TO), "mei"));
    let native = Request::Trigger("app/shop.pay".into(), id());
    let backfill = Request::backfill(pay(), id(), at(FROM), at(TO));
    let repair = Request::repair(pay(), id(), at(FROM), at(TO));
    for (annotation, part, request) in [
        (TRIGGER, "pay/again", Request::Trigger(pay(), id())),
        (TRIGGER, "app/again", Request::Trigger("app".into(), id())),
        (TRIGGER, "app/shop.pay/again", native),
        (BACKFILL, "pay/again/FROM/TO", backfill),
        (BACKFILL, "pay/again/FROM/TO/failed", repair),
        (RERUN, "pay/again", Request::Rerun(pay(), id())),
        (SUSPEND, "app/*", Request::Suspend("app/*".into())),
        (CANCEL, "pay/TO", cancel(None)),
        (CANCEL, "pay/TO/", cancel(None)),
        (CANCEL, "pay/TO/role/ops/mei", cancel(Some("role/ops/mei"))),
        (DISMISS, "pay/TO", Request::Dismiss(pay(), at(TO))),
        (REWIND, "again", Request::Rewind(id())),
        (ABANDON_MOVE, "io/7", Request::AbandonMove("io".into(), 7)),
        (CONFIRM_MOVE, "io/7", Request::ConfirmMove("io".into(), 7)),
        (SKIP_REDIS_TEST, "0af", Request::SkipRedisTest("0af".into())),
        (RETRY, "shop.mail/TO/acme/7", of_jobs(JobAction::Retry)),
        (
            REMOVE,
            "shop.mail/TO/acme/7/mei",
            of_jobs(JobAction::Remove),
        ),
        (TEST_NOTIFICATIONS, "TO", Request::TestNotifications(at(TO))),
    ] {
        assert_eq!(parse(annotation, part).as_ref(), Ok(&request), "{part}");
        assert_eq!(request.annotation(), annotation);
        assert_eq!(parse(annotation, &request.to_string()), Ok(request));
    }
}

#[test]
fn an_invalid_request_says_what_to_write() {
    for (annotation, part, start) in [
        (TRIGGER, "pay", "write <schedule>/<id>,"),
        (TRIGGER, "shop/pay/again", "write <schedule>/<id>,"),
        (TRIGGER, "pay/a b", r#""a b" is not a valid id"#),
        (RERUN, "migrate", "write <task>/<id>,"),
        (BACKFILL, "pay/a/FROM", "write <schedule>/<id>/<from>/<to>"),
        (
            BACKFILL,
            "pay/a/FROM/TO/all",
            "write <schedule>/<id>/<from>",
        ),
        (BACKFILL, "pay/a/FROM/now", r#""now" is not a time"#),
        (CANCEL, "pay", "write <schedule>/<the present time>"),
        (DISMISS, "pay/TO/mei", "write <schedule>/<the present time>"),
        (REWIND, "a/b", r#""a/b" is not a valid id"#),
        (ABANDON_MOVE, "queue/last", "write <role>/<id>"),
        (CONFIRM_MOVE, "queue/-1", "write <role>/<id>"),
        (SKIP_REDIS_TEST, "true", "write the id of the edit"),
        (RETRY, "mail", "write <queue>/<time>"),
        (REMOVE, "mail/41", "write <queue>/<time>"),
        (RETRY, "/TO", "write <queue>/<time>"),
        (RETRY, "mail/TO/acme/7/8", "write <queue>/<time>"),
        (TEST_NOTIFICATIONS, "now", r#""now" is not a time"#),
    ] {
        let error = parse(annotation, part).unwrap_err();
        assert!(error.starts_with(start), "{part}: {error}");
    }
}

#[test]
fn an_error_quotes_at_most_80_bytes_and_cuts_no_character() {
    let error = parse(REWIND, &"错".repeat(100)).unwrap_err();
    let start = format!("\"{}\" is not", "错".repeat(26));
    assert!(error.starts_with(&start), "{error}");
}

#[test]
fn a_field_of_a_retry_has_at_most_4096_bytes() {
    let retry = |length| parse(RETRY, &format!("mail/TO/acme/{}", "7".repeat(length)));
    assert!(retry(4_096).is_ok());
    assert!(retry(4_097).is_err());
}

#[test]
fn only_a_request_that_starts_runs_has_a_receipt_and_takes_a_new_id() {
    for (annotation, part, key) in [
        (TRIGGER, "pay/a", "cabloy.io/trigger=pay/b"),
        (RERUN, "seed/a", "cabloy.io/rerun=seed/b"),
        (BACKFILL, "pay/a/FROM/TO", "cabloy.io/backfill=pay/b"),
        (BACKFILL, "pay/a/FROM/TO/failed", "cabloy.io/backfill=pay/b"),
    ] {
        let mut request = parse(annotation, part).unwrap();
        request.set_id("b");
        assert_eq!(request.key().as_deref(), Some(key));
    }

    let mut rewind = Request::Rewind("a".into());
    rewind.set_id("b");
    assert_eq!(rewind.to_string(), "a");
    assert_eq!(rewind.key(), None);
}

#[test]
fn an_annotation_lists_each_request_once_and_without_white_space() {
    let annotations = annotations(SUSPEND, " pay, mail,,pay ,\n");
    assert_eq!(
        parts(&annotations, SUSPEND).collect::<Vec<_>>(),
        ["pay", "mail"]
    );
    assert_eq!(parts(&annotations, TRIGGER).count(), 0);
}

#[test]
fn any_user_gets_a_valid_id_that_shows_the_person_and_the_time() {
    for (user, person) in [
        ("mei_li-2", "mei_li-2"),
        ("mei.li@shop.cn", "mei-li-shop-cn"),
        ("system:serviceaccount:ci:deploy", "deploy"),
        ("arn:aws:iam::1:user/mei", "mei"),
        ("李梅", "--"),
        (&"x".repeat(41), &"x".repeat(40)),
    ] {
        let id = new_id(user, at(TO));
        assert_eq!(id, format!("{person}.20261108T000000Z"));
        assert_eq!(person_of(&id), person);
        let request = parse(TRIGGER, &format!("pay/{id}")).unwrap();
        assert_eq!(request.requested_at(), Some(at(TO)));
    }
}

#[test]
fn an_id_that_a_person_has_chosen_has_no_time() {
    for part in ["pay/2026-11-23", "pay/v1.2"] {
        assert_eq!(parse(TRIGGER, part).unwrap().requested_at(), None);
    }
    assert_eq!(person_of("2026-11-23"), "2026-11-23");
}

#[test]
fn a_further_request_of_a_user_for_a_task_takes_the_next_free_second() {
    for (annotation, text, second) in [
        (TRIGGER, "pay/mei.20261108T000000Z", 1),
        (TRIGGER, "pay.0of2/mei.20261108T000000Z", 1),
        (RERUN, "pay/mei.20261108T000000Z", 1),
        (
            BACKFILL,
            &format!("pay/mei.20261108T000000Z/{FROM}/{TO}"),
            1,
        ),
        (
            TRIGGER,
            "pay/mei.20261108T000004Z,pay/mei.20261108T000000Z",
            5,
        ),
        (TRIGGER, "pay/mei.20261107T000000Z", 0),
        (TRIGGER, "pay/ann.20261108T000000Z", 0),
        (TRIGGER, "mail/mei.20261108T000000Z", 0),
        (TRIGGER, "pay/again,invalid", 0),
        // No second follows the last one that a time can have.
        (TRIGGER, "pay/mei.99991230T220000Z", 0),
    ] {
        let id = unused_id(&annotations(annotation, text), "pay", "mei", at(TO));
        assert_eq!(id, format!("mei.20261108T00000{second}Z"), "{text}");
    }
}

#[test]
fn a_cancelled_run_names_the_person_if_the_request_does() {
    for (by, message) in [
        (Some("mei".to_owned()), "cancelled by mei"),
        (None, "cancelled on request"),
    ] {
        assert_eq!(Cancel { at: at(TO), by }.message(), message);
    }
}
