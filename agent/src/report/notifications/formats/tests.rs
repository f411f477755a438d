use std::assert_matches;

use cabloy_diagnosis::schedule_state::Health;
use cabloy_model::enums::Language;
use cabloy_model::remedy::Remedy;

use super::*;
use cabloy_engine::alerts::{Kind, State};

fn style(kind: ReceiverType, language: Language) -> Style<'static> {
    Style {
        cluster: "shop-prod/shop",
        language,
        has_commands: true,
        dashboard: None,
        environment: None,
        mentions: &[],
        escape: escape(kind),
    }
}

fn failure(message: &str) -> AlertEntry {
    AlertEntry {
        kind: Kind::Schedule,
        name: "nightly-report".to_owned(),
        state: State::Of(Health::Failed),
        description: Some("Sales of yesterday".to_owned()),
        tick: Some("2026-12-16T19:00:00Z".parse().unwrap()),
        attempts: Some(3),
        reason: "ServerError".to_owned(),
        message: message.into(),
        command: Some(Remedy::RunTick {
            task: "nightly-report".into(),
            tick: "2026-12-16T19:00:00Z".parse().unwrap(),
        }),
        zone: "Asia/Shanghai".to_owned(),
        ..AlertEntry::default()
    }
}

fn sent(kind: ReceiverType, key: Option<&str>, items: &[AlertEntry]) -> (Message, Value) {
    let now = Timestamp::from_second(1_767_225_600).unwrap();
    let key = key.map(SecretString::from);
    let message = message(
        kind,
        &style(kind, Language::En),
        items,
        key.as_ref(),
        None,
        now,
    )
    .unwrap();
    let body = serde_json::from_str(message.body.as_deref().unwrap_or("null")).unwrap();
    (message, body)
}

#[test]
fn a_message_has_the_time_of_the_schedule_and_the_command() {
    let ok = AlertEntry {
        name: "restock".to_owned(),
        state: State::Of(Health::Ok),
        ..AlertEntry::default()
    };
    let items = [failure("connect\nECONNREFUSED"), ok];
    let command =
        "cabloy run nightly-report --tick 2026-12-16T19:00:00Z --namespace shop-prod --app shop";
    let log = "cabloy logs nightly-report --failed --namespace shop-prod --app shop";
    assert_eq!(
        style(ReceiverType::DingTalk, Language::En).text(&items),
        format!(
            "[cabloy] shop-prod/shop\nFAILED nightly-report (Sales of yesterday) 2026-12-17 \
             03:00 Asia/Shanghai, 3 attempts: ServerError: connect ECONNREFUSED\n  run it \
             again: {command}\n  its log: {log}\nOK restock works again"
        )
    );
    let chinese = style(ReceiverType::DingTalk, Language::Zh).text(&items);
    assert!(
        chinese.ends_with(&format!(
            "重新执行：{command}\n  查看日志：{log}\n正常 restock 已恢复正常"
        )),
        "{chinese}"
    );
    let in_compose = Style {
        has_commands: false,
        ..style(ReceiverType::Slack, Language::En)
    };
    assert!(!in_compose.text(&items).contains("cabloy run"));
}

#[test]
fn a_long_message_fits_each_service_and_counts_the_rest() {
    for kind in [ReceiverType::WeCom, ReceiverType::Slack] {
        for text in ["库", "&", "<", "😀", "x"] {
            let item = AlertEntry {
                description: Some(text.repeat(200)),
                ..failure(&text.repeat(5_000))
            };
            let text = style(kind, Language::En).text(&vec![item; 500]);
            assert!(text.len() <= 2_000, "{}", text.len());
            let shown = text.matches("FAILED").count();
            assert!(
                shown > 0 && text.ends_with(&format!("\nand {} more", 500 - shown)),
                "{text}"
            );
        }
    }
}

// `openssl dgst -sha256 -hmac` gives the same signatures.
#[test]
fn robots_get_the_body_and_signature_of_their_maker() {
    let (message, body) = sent(ReceiverType::DingTalk, Some("SECtest"), &[]);
    let sign = "VFnS0ToY3dOa75/lvH0rYNwJBmfT5at2UOkds8G1Cuo=".to_owned();
    assert_eq!(
        message.query,
        [("timestamp", "1767225600000".to_owned()), ("sign", sign)]
    );
    let text = "[cabloy] shop-prod/shop";
    assert_eq!(body, json!({"msgtype": "text", "text": {"content": text}}));
    let (message, wecom) = sent(ReceiverType::WeCom, Some("SECtest"), &[]);
    assert_eq!((message.query, wecom), (Vec::new(), body));
    assert_eq!(
        sent(ReceiverType::Feishu, Some("test"), &[]).1,
        json!({"msg_type": "text", "content": {"text": text}, "timestamp": "1767225600",
            "sign": "KKqFt9J1cmmkzmwgDbfFxKMtuk1DRKOQRmFHFYHtrlo="})
    );
    assert_eq!(
        sent(ReceiverType::Heartbeat, None, &[]).0,
        Message::default()
    );
}

#[test]
fn text_of_an_app_mentions_nobody() {
    let item = failure(r#"<!channel> <at user_id="all">all</at> <@all>"#);
    for kind in [
        ReceiverType::Slack,
        ReceiverType::Feishu,
        ReceiverType::WeCom,
    ] {
        let body = sent(kind, None, std::slice::from_ref(&item)).1.to_string();
        assert!(body.contains("channel") && !body.contains('<'), "{body}");
    }
}

#[test]
fn only_the_success_of_the_service_counts_as_delivered() {
    use ReceiverType::{DingTalk, Feishu, Heartbeat, Slack, WeCom, Webhook};
    for (kind, status, body, cause) in [
        (DingTalk, 200, r#"{"errcode":0,"errmsg":"ok"}"#, None),
        (
            DingTalk,
            200,
            r#"{"errcode":310000,"errmsg":"sign not match"}"#,
            Some(Cause::Signature),
        ),
        (
            DingTalk,
            200,
            r#"{"errcode":310000,"errmsg":"keywords not in content"}"#,
            Some(Cause::Keyword),
        ),
        (
            DingTalk,
            200,
            r#"{"errcode":310000,"errmsg":"ip not in whitelist"}"#,
            Some(Cause::Other),
        ),
        (
            DingTalk,
            200,
            r#"{"errcode":430101,"errmsg":"unsafe link"}"#,
            Some(Cause::Content),
        ),
        (
            DingTalk,
            200,
            "<html>Log in to the proxy</html>",
            Some(Cause::Other),
        ),
        (
            WeCom,
            200,
            r#"{"errcode":93000,"errmsg":"invalid webhook url"}"#,
            Some(Cause::Other),
        ),
        (WeCom, 502, r#"{"errcode":0}"#, Some(Cause::Other)),
        (Feishu, 200, r#"{"code":0,"msg":"success"}"#, None),
        (Feishu, 200, r#"{"StatusCode":0}"#, None),
        (
            Feishu,
            200,
            r#"{"code":19021,"StatusCode":0}"#,
            Some(Cause::Signature),
        ),
        (Feishu, 200, "{}", Some(Cause::Other)),
        (Slack, 200, "ok", None),
        (Slack, 200, "<html>", Some(Cause::Other)),
        (Slack, 404, "no_service", Some(Cause::Other)),
        (Webhook, 204, "", None),
        (Webhook, 302, "", Some(Cause::Other)),
        (Heartbeat, 202, "", None),
        (Heartbeat, 200, "OK (not found)", Some(Cause::Other)),
    ] {
        let answer = check(kind, StatusCode::from_u16(status).unwrap(), body.as_bytes());
        assert_eq!(
            answer.err().map(|refusal| refusal.cause),
            cause,
            "{kind:?} {status} {body}"
        );
    }
}

#[test]
fn the_shards_of_a_schedule_share_a_line_and_hide_no_other_failure() {
    let text = |count| {
        let shard = |index| AlertEntry {
            name: format!("settle.{index}of64"),
            ..failure("no")
        };
        let items: Vec<_> = (0..count).map(shard).chain([failure("other")]).collect();
        style(ReceiverType::Slack, Language::En).text(&items)
    };
    for part in [
        "FAILED settle, 60 of 64 shards",
        "cabloy status settle ",
        "FAILED nightly-report",
    ] {
        assert!(text(60).contains(part), "{}", text(60));
    }
    assert!(text(1).contains("FAILED settle.0of64 "));
}

#[test]
fn equal_errors_share_a_line_and_the_rest_is_returned() {
    let item = |index| AlertEntry {
        name: format!("job-{index:03}"),
        description: None,
        ..failure("down")
    };
    let items: Vec<_> = (0..500).map(item).collect();
    let (text, left) = style(ReceiverType::Slack, Language::En).fit(&items);
    assert!(text.contains("FAILED job-000, job-001, job-002"), "{text}");
    assert_matches!(left[..], [_, ..]);
    assert!(
        items
            .iter()
            .all(|item| text.contains(&item.name) != left.contains(&item))
    );
}

#[test]
fn ok_names_the_failed_ticks_that_remain() {
    let ranges = json!({"ranges": [{"first": "2026-12-10T19:00:00Z", "last": "2026-12-12T19:00:00Z", "ticks": 3}]});
    let ok = AlertEntry {
        name: "pay".to_owned(),
        state: State::Of(Health::Ok),
        zone: "Asia/Shanghai".to_owned(),
        failed_ticks: serde_json::from_value(ranges).unwrap(),
        ..AlertEntry::default()
    };
    assert_eq!(
        style(ReceiverType::Slack, Language::En).text(&[ok]),
        "[cabloy] shop-prod/shop\nOK pay works again\n  failed or missed: 2026-12-11 03:00 … 2026-12-13 \
         03:00 (3) Asia/Shanghai"
    );
}

#[test]
fn a_retry_keeps_its_id_and_the_same_text_after_a_delivery_has_another() {
    let kind = ReceiverType::Webhook;
    let key = format!("whsec_{}", "a".repeat(32)).into();
    let id = |previous, now| {
        let sent = message(
            kind,
            &style(kind, Language::En),
            &[],
            Some(&key),
            previous,
            Timestamp::from_second(now).unwrap(),
        );
        sent.unwrap()
            .headers
            .into_iter()
            .find(|(name, _)| *name == "webhook-id")
            .unwrap()
    };
    assert_eq!(id(None, 1), id(None, 61));
    assert_ne!(id(None, 1), id(Some(Timestamp::MAX), 1));
}

#[test]
fn a_failure_mentions_the_people_of_the_resource_and_names_the_environment() {
    for (kind, people, wanted) in [
        (
            ReceiverType::DingTalk,
            "13800138000 0147 all",
            r#""atMobiles":["13800138000"],"atUserIds":["0147"],"isAtAll":true"#,
        ),
        (
            ReceiverType::WeCom,
            "13800138000 mei all",
            r#""mentioned_list":["mei","@all"],"mentioned_mobile_list":["13800138000"]"#,
        ),
        (
            ReceiverType::Feishu,
            "ou_1",
            r#"\n<at user_id=\"ou_1\">ou_1</at>"#,
        ),
        (
            ReceiverType::Slack,
            "U1 S2 all",
            r"\n<@U1> <!subteam^S2> <!channel>",
        ),
        (ReceiverType::Webhook, "mei", r#""mentions":["mei"]"#),
    ] {
        let people: Vec<_> = people.split(' ').map(str::to_owned).collect();
        let style = Style {
            environment: Some("生产"),
            mentions: &people,
            ..style(kind, Language::En)
        };
        for (state, mentions) in [
            (State::Of(Health::Failed), true),
            (State::Test, true),
            (State::Of(Health::Ok), false),
            (State::Connected, false),
        ] {
            let items = [AlertEntry {
                state,
                ..failure("<!here>")
            }];
            let body = message(kind, &style, &items, None, None, Timestamp::UNIX_EPOCH)
                .unwrap()
                .body
                .unwrap();
            assert_eq!(body.contains(wanted), mentions, "{body}");
            assert!(body.contains(r"[cabloy] shop-prod/shop (生产)\n"), "{body}");
            assert!(kind != ReceiverType::Slack || !body.contains("<!here>"));
        }
    }
}

#[test]
fn each_line_links_to_its_page_in_the_dashboard() {
    let style = Style {
        dashboard: Some("https://ops/cabloy/prod_shop"),
        ..style(ReceiverType::Slack, Language::En)
    };
    let tick = Some(jiff::Timestamp::from_second(60).unwrap());
    for (kind, name, health, tick, page) in [
        (
            Kind::Schedule,
            "pay",
            Health::Failed,
            tick,
            "runs/pay?tick=60000",
        ),
        (
            Kind::Schedule,
            "app/a.对账",
            Health::Unknown,
            tick,
            "runs/app/a.%E5%AF%B9%E8%B4%A6?tick=60000",
        ),
        (
            Kind::Startup,
            "startup/migrate",
            Health::Failed,
            None,
            "runs/startup/migrate",
        ),
        (
            Kind::Schedule,
            "pay",
            Health::Overdue,
            tick,
            "schedules/pay",
        ),
        (Kind::Problem, "RolloutFailed", Health::Ok, None, ""),
        (
            Kind::Problem,
            "JobsFailing queues.big mails",
            Health::Ok,
            None,
            "jobs?name=big+mails",
        ),
        (
            Kind::Problem,
            "QueueStuck queues.mails",
            Health::Ok,
            None,
            "jobs?name=mails",
        ),
        (
            Kind::Problem,
            "RedisFull redis:6379",
            Health::Ok,
            None,
            "pods",
        ),
    ] {
        let item = AlertEntry {
            kind,
            name: name.into(),
            state: State::Of(health),
            tick,
            ..AlertEntry::default()
        };
        let text = style.text(&[item]);
        let link = format!("  https://ops/cabloy/prod_shop/{page}");
        assert!(text.lines().any(|line| line == link), "{text}");
    }
}
