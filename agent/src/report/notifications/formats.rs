//! Builds the request for each service that receives messages, and reads its answer.
//!
//! Each service has its own body, its own signature, and its own way to refuse a message. This module does no I/O.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cabloy_model::enums::ReceiverType;
use hmac::{Hmac, KeyInit as _, Mac as _};
use http::StatusCode;
use jiff::Timestamp;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::{Value, json};
use sha2::Sha256;

use super::text::Style;
use crate::app::signing::SigningKeys;
use cabloy_engine::alerts::AlertEntry;

/// Codes with which DingTalk refuses the content of a text.
const DINGTALK_REFUSED_TEXT: std::ops::RangeInclusive<i64> = 430_101..=430_104;

/// Request to a receiver, without its address.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Message {
    /// Fields to add to the query of the address.
    pub query: Vec<(&'static str, String)>,
    pub headers: Vec<(&'static str, String)>,
    /// JSON body. Without it, the request is a GET.
    pub body: Option<String>,
}

/// Answer with which a service has not taken a message.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    /// Code and message of the service. They may repeat a part of the address.
    pub answer: String,
    pub cause: Cause,
}

/// Cause of a refusal, as far as it decides what helps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Signature,
    Keyword,
    Content,
    Other,
}

/// Returns the function that keeps text of an app from mentioning everybody.
pub(super) fn escape(kind: ReceiverType) -> fn(&str) -> String {
    match kind {
        ReceiverType::Slack => |text| {
            text.replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;")
        },
        // Feishu reads `<at …>` and WeCom `<@…>`. Neither documents an escape.
        ReceiverType::Feishu | ReceiverType::WeCom => |text| text.replace('<', "‹"),
        ReceiverType::DingTalk | ReceiverType::Webhook | ReceiverType::Heartbeat => str::to_owned,
    }
}

/// Returns the request with these lines. `previous` is the time of the last delivery, so a retry has the same id.
///
/// # Errors
/// Returns what is invalid in the key of a webhook.
pub(super) fn message(
    kind: ReceiverType,
    style: &Style<'_>,
    items: &[AlertEntry],
    key: Option<&SecretString>,
    previous: Option<Timestamp>,
    now: Timestamp,
) -> Result<Message, String> {
    let text = style.text(items);
    let mut message = Message::default();
    let mut body = match kind {
        ReceiverType::Heartbeat => return Ok(message),
        ReceiverType::DingTalk | ReceiverType::WeCom => {
            if kind == ReceiverType::DingTalk
                && let Some(key) = key
            {
                let key = key.expose_secret();
                let time = now.as_millisecond().to_string();
                let sign = hmac(key, &format!("{time}\n{key}"));
                message.query = vec![("timestamp", time), ("sign", sign)];
            }
            json!({ "msgtype": "text", "text": { "content": text } })
        }
        ReceiverType::Feishu => {
            let mut body = json!({ "msg_type": "text", "content": { "text": text } });
            if let Some(key) = key {
                let time = now.as_second().to_string();
                body["sign"] = hmac(&format!("{time}\n{}", key.expose_secret()), "").into();
                body["timestamp"] = time.into();
            }
            body
        }
        ReceiverType::Slack => json!({ "text": text, "mrkdwn": false }),
        ReceiverType::Webhook => {
            let items: Vec<_> = items
                .iter()
                .map(|item| {
                    let mut json = json!(item);
                    if let Some(command) = style.command(item) {
                        json["command"] = command.into();
                    }
                    if let Some(link) = style.link(item) {
                        json["link"] = link.into();
                    }
                    json
                })
                .collect();
            json!({
                "type": "io.cabloy.notification",
                "cluster": style.cluster,
                "text": text,
                "items": items,
            })
        }
    };
    if kind == ReceiverType::Webhook
        && let Some(environment) = style.environment
    {
        body["environment"] = environment.into();
    }
    super::mentions::add(kind, style.mentions, items, &mut body);

    // The signature of a webhook covers the body, so it comes last.
    let body = body.to_string();
    if kind == ReceiverType::Webhook
        && let Some(key) = key
    {
        let previous = previous.unwrap_or_default().to_string();
        let id = format!(
            "msg_{}",
            cabloy_model::syntax::digest::hex(&[previous.as_bytes(), body.as_bytes()], 32)
        );
        message.headers = SigningKeys::parse(key)?.headers(&id, now, body.as_bytes());
    }
    message.body = Some(body);
    Ok(message)
}

/// Returns HMAC-SHA256 in base64. HMAC accepts keys of any length.
fn hmac(key: &str, text: &str) -> String {
    let mac = Hmac::<Sha256>::new_from_slice(key.as_bytes());
    let bytes = mac.map(|mac| mac.chain_update(text).finalize().into_bytes());
    bytes.map_or_default(|bytes| BASE64_STANDARD.encode(bytes))
}

/// Reads the answer of a service. Most of them answer 200 also if they refuse a message.
pub(super) fn check(kind: ReceiverType, status: StatusCode, body: &[u8]) -> Result<(), Refusal> {
    let text = String::from_utf8_lossy(body);
    let text = text.trim();
    let json = serde_json::from_slice::<Value>(body).unwrap_or_default();
    match kind {
        ReceiverType::DingTalk | ReceiverType::WeCom => {
            check_robot_code(status, json["errcode"].as_i64(), &json["errmsg"])
        }
        ReceiverType::Feishu => {
            let code = json["code"].as_i64().or(json["StatusCode"].as_i64());
            check_robot_code(status, code, &json["msg"])
        }
        // healthchecks.io answers `OK (not found)` and `OK (rate limited)`.
        ReceiverType::Heartbeat if text.starts_with("OK (") => refused(text.to_owned()),
        ReceiverType::Slack if status.is_success() && text != "ok" => refused(format!(
            "{status} without ok, so this is no incoming webhook"
        )),
        ReceiverType::Slack | ReceiverType::Webhook | ReceiverType::Heartbeat => {
            if status.is_success() {
                return Ok(());
            }
            let answer = format!("{status} {}", error_description(&json, text));
            refused(answer.trim_end().to_owned())
        }
    }
}

fn refused(answer: String) -> Result<(), Refusal> {
    Err(Refusal {
        answer,
        cause: Cause::Other,
    })
}

/// Returns the part of an error's body that is worth showing: a usual field of its JSON, or its text unless it is HTML.
fn error_description<'a>(json: &'a Value, text: &'a str) -> &'a str {
    let field = ["description", "message", "msg", "error"]
        .into_iter()
        .find_map(|key| json[key].as_str());
    match field {
        Some(description) => description,
        None if text.starts_with('<') => "",
        None => text,
    }
}

/// Reads the code in the answer of a DingTalk, WeCom or Feishu robot. Only 0 means success.
fn check_robot_code(status: StatusCode, code: Option<i64>, message: &Value) -> Result<(), Refusal> {
    let message = message.as_str().unwrap_or_default();
    let cause = match code {
        Some(0) if status.is_success() => return Ok(()),
        None if status.is_success() => {
            return refused(format!("{status} without a code, so this is no such robot"));
        }
        None | Some(0) => return refused(status.to_string()),
        Some(code) if DINGTALK_REFUSED_TEXT.contains(&code) => Cause::Content,
        Some(19021) => Cause::Signature,
        Some(19024) => Cause::Keyword,
        Some(310_000) if message.contains("sign") || message.contains("签名") => Cause::Signature,
        Some(310_000) if message.contains("keyword") || message.contains("关键词") => {
            Cause::Keyword
        }
        Some(_) => Cause::Other,
    };
    let answer = format!("{} {message}", code.unwrap_or_default());
    Err(Refusal { answer, cause })
}

#[cfg(test)]
mod tests;
