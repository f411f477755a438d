use serde_json::json;

use super::*;
use crate::remedy::JobName;

const ERROR: &str = "Duplicate entry 'mei@example.com' at 2027-01-05T14:07:30Z";

fn tick() -> Timestamp {
    "2027-01-05T14:07:30Z".parse().unwrap()
}

fn failure() -> Message {
    let task = "import".to_owned();
    message!["import at ", tick(), ": 500"]
        .quoting(ERROR)
        .suggesting("run it again", Remedy::Run { task })
}

fn place() -> Place {
    Place::of_app("prod", "shop")
}

fn read(stored: serde_json::Value) -> Message {
    serde_json::from_value(stored).unwrap()
}

#[test]
fn a_view_converts_our_times_and_none_of_the_app() {
    let sentence = failure().sentence_with(|_| "22:07".to_owned());
    assert_eq!(sentence, format!("import at 22:07: 500: {ERROR}"));
}

#[test]
fn a_tenant_stays_in_a_chat_and_can_be_left_out_after_each_change() {
    let message = message!["jobs of tenant ", Message::tenant("acme"), " wait"].quoting(ERROR);
    assert_eq!(message.redacted(""), "jobs of tenant acme wait");
    for changed in [
        message.redacted(""),
        message.filtered(100),
        message.shortened(30),
        read(json!(message)),
    ] {
        let hidden = changed.without_tenants("?");
        assert!(hidden.starts_with("jobs of tenant ? wait"), "{hidden:?}");
    }
}

#[test]
fn redaction_removes_only_the_text_of_the_app() {
    let joined = message!["role queue: ", failure(), " (pod web)"];
    let redacted = joined.redacted("");
    assert_eq!(
        redacted,
        "role queue: import at 2027-01-05T14:07:30Z: 500 (pod web)"
    );
    assert_eq!(redacted.suggestions(), failure().suggestions());
    assert_eq!(Message::from("500").quoting(ERROR).redacted("?"), "500: ?");
}

#[test]
fn a_redacted_remedy_names_no_job() {
    let job = JobName {
        queue: "mails".into(),
        tenant: None,
        id: "mei@example.com".into(),
    };
    let message = Message::from("it stalls").suggesting("let it fail", Remedy::CancelJob { job });
    let written = message
        .written_for(&place())
        .redacted("")
        .written_for(&place());
    assert_eq!(
        written,
        "it stalls; its jobs: cabloy queues mails --namespace prod --app shop"
    );
}

#[test]
fn commands_come_last_and_are_written_once() {
    let written = failure().written_for(&place());
    let longer = message![written, " (pod web)"]
        .suggesting("more", Remedy::Rewind)
        .written_for(&place());
    let expected = format!(
        "import at 2027-01-05T14:07:30Z: 500: {ERROR} (pod web); \
         run it again: cabloy run import --namespace prod --app shop\n\
         more: cabloy rewind --namespace prod --app shop"
    );
    assert_eq!(longer, expected);
    assert_eq!(
        longer.commands(&Place::Dev),
        ["run it again: type r import", "more: type rewind"]
    );
}

#[test]
fn a_short_message_has_whole_commands_and_keeps_the_rest_of_a_quotation_private() {
    for max in 10..200 {
        let short = failure().written_within(max, &place());
        assert!(short.len() <= max, "{short:?}");
        assert_eq!(
            short.contains("cabloy"),
            short.ends_with("--app shop"),
            "{short:?}"
        );
        assert!(!short.redacted("").contains("Dup"), "{short:?}");
    }
    assert!(
        failure()
            .written_within(150, &place())
            .ends_with("--app shop")
    );
}

#[test]
fn the_filter_shortens_the_text_of_the_app_and_not_our_words() {
    let error = format!("mysql://root:secret@db/shop {}", "长".repeat(300));
    let filtered = Message::from("exit code 1").quoting(&error).filtered(100);
    assert!(
        filtered.starts_with("exit code 1: mysql://***@db/shop"),
        "{filtered:?}"
    );
    assert_eq!(filtered.chars().count(), 100);
    assert_eq!(filtered.redacted(""), "exit code 1");
    assert_eq!(filtered.filtered(100), filtered);
}

#[test]
fn json_has_the_plain_sentence_and_keeps_its_parts() {
    for message in [
        failure(),
        failure().written_for(&place()),
        "ours".into(),
        Message::quote(ERROR),
        Message::default(),
    ] {
        let stored = json!(message);
        assert_eq!(stored["message"], message.as_str());
        assert_eq!(read(stored), message);
    }
}

#[test]
fn a_sentence_without_usable_markup_is_wholly_the_apps() {
    let span = |kind, start, end| json!({"kind": kind, "start": start, "end": end});
    let unusable = [
        json!(null),
        json!({"spans": [span("quote", 0, 99)]}),
        json!({"spans": [span("quote", 4, 6)]}),
        json!({"spans": [span("time", 1, 2), span("quote", 0, 1)]}),
        json!({"spans": [span("commands", 0, 1)]}),
        json!({"spans": [span("ofLaterRelease", 0, 1)]}),
        json!({"suggestions": [{"purpose": "", "remedy": {"action": "OfLaterRelease"}}]}),
    ];
    for markup in unusable {
        let message = read(json!({"message": "500长", "markup": markup}));
        assert_eq!(message, Message::quote("500长"), "{markup}");
    }
    let without_markup = json!({"message": ERROR});
    assert_eq!(json!(read(without_markup.clone())), without_markup);
}

#[test]
fn several_texts_of_the_app_share_the_limit() {
    let message = |first: usize, second: usize| {
        Message::quote("a ".repeat(first / 2)).quoting(&"b ".repeat(second / 2))
    };
    for (first, second) in [(400, 400), (10, 400), (400, 10)] {
        let filtered = message(first, second).filtered(200);
        let length = filtered.chars().count();
        assert!((190..=200).contains(&length), "{length}: {filtered:?}");
        assert_eq!(filtered.filtered(200), filtered);
    }
    assert_eq!(message(10, 180).filtered(200), message(10, 180));
}
