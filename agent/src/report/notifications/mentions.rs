//! Mentions people in a message, so that a failure does not go unnoticed in a busy channel.
//!
//! Some services take mentions as fields of the body, and others as markup in the text. This module does no I/O.

use cabloy_diagnosis::schedule_state::Health;
use cabloy_engine::alerts::{AlertEntry, State};
use cabloy_model::enums::ReceiverType;
use serde_json::{Value, json};

/// Adds `people` to the body of a message, unless it has only greetings and recoveries.
pub(super) fn add(kind: ReceiverType, people: &[String], items: &[AlertEntry], body: &mut Value) {
    let is_good =
        |item: &AlertEntry| matches!(item.state, State::Connected | State::Of(Health::Ok));
    if people.is_empty() || items.iter().all(is_good) {
        return;
    }

    let is_everybody = people.iter().any(|person| person == "all");
    let named = people
        .iter()
        .map(String::as_str)
        .filter(|person| *person != "all");
    let (mobiles, mut ids): (Vec<_>, Vec<_>) = named.partition(|person| is_mobile(person));
    let append = |text: &mut Value, tag: fn(&str) -> String| {
        let tags: Vec<_> = people.iter().map(|person| tag(person)).collect();
        *text = format!("{}\n{}", text.as_str().unwrap_or_default(), tags.join(" ")).into();
    };
    match kind {
        ReceiverType::DingTalk => {
            body["at"] = json!({"atMobiles": mobiles, "atUserIds": ids, "isAtAll": is_everybody});
        }
        ReceiverType::WeCom => {
            if is_everybody {
                ids.push("@all");
            }
            body["text"]["mentioned_list"] = ids.into();
            body["text"]["mentioned_mobile_list"] = mobiles.into();
        }
        ReceiverType::Feishu => append(&mut body["content"]["text"], |id| {
            format!("<at user_id=\"{id}\">{id}</at>")
        }),
        ReceiverType::Slack => {
            // Mentions need markup. The text of the app is escaped, so it cannot mention anybody.
            body["mrkdwn"] = true.into();
            append(&mut body["text"], |id| match id {
                "all" => "<!channel>".to_owned(),
                _ if id.starts_with('S') => format!("<!subteam^{id}>"),
                _ => format!("<@{id}>"),
            });
        }
        ReceiverType::Webhook => body["mentions"] = people.into(),
        ReceiverType::Heartbeat => {}
    }
}

/// Returns whether `person` is a phone number. User IDs may be digits too, so a number needs its country code unless it
/// is Chinese.
fn is_mobile(person: &str) -> bool {
    let is_chinese_number = person.len() == 11
        && person.starts_with('1')
        && person.bytes().all(|byte| byte.is_ascii_digit());
    person.starts_with('+') || is_chinese_number
}
