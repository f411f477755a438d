//! Summarizes a run that has failed for some of its tenants.
//!
//! The client library runs one part for each tenant, and lists all of them in its response. That is too long for a
//! message, so the summary reads: "3 of 100 tenants failed: a, b: down; c: locked".

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::syntax::one_line::one_line;
use http::HeaderMap;
use serde::Deserialize;

/// Header with the numbers of the failed parts and of all, such as `12/100`. A long body is cut before it shows them.
const PARTS_FAILED: &str = "parts-failed";
/// Maximum number of names before an error, so that the error fits into the message.
const MAX_NAMES: usize = 5;

#[derive(Deserialize)]
struct Parts {
    failed: Vec<Failed>,
    done: Vec<String>,
}

#[derive(Deserialize)]
struct Failed {
    name: String,
    message: String,
}

/// Returns the summary if the response reports several parts and at least one of them has failed.
pub(super) fn describe(headers: &HeaderMap, body: &[u8]) -> Option<Message> {
    let Ok(Parts { mut failed, done }) = serde_json::from_slice(body) else {
        // The body may be cut. The header still has the counts.
        let (failed, all) = headers.get(PARTS_FAILED)?.to_str().ok()?.split_once('/')?;
        let [failed, all] = [failed.parse::<u32>().ok()?, all.parse().ok()?];
        let text = String::from_utf8_lossy(body);
        let errors = one_line(text.trim_start_matches(r#"{"message":""#));
        return Some(message!["{failed} of {all} tenants failed"].quoting(&errors));
    };
    let all = failed.len() + done.len();
    if all <= 1 || failed.is_empty() {
        return None;
    }

    // Tenants with the same error form a group. The groups keep the order of their first tenants.
    let order: Vec<_> = failed.iter().map(|part| part.message.clone()).collect();
    failed.sort_by_cached_key(|part| order.iter().position(|message| *message == part.message));
    let groups: Vec<_> = failed
        .chunk_by(|one, next| one.message == next.message)
        .map(describe_group)
        .collect();
    let count = failed.len();
    Some(message!["{count} of {all} tenants failed"].quoting(&one_line(&groups.join("; "))))
}

/// Returns the first names of a group of tenants, and the error that they share.
fn describe_group(group: &[Failed]) -> String {
    let mut names = Vec::new();
    for part in group.iter().take(MAX_NAMES) {
        if part.name.is_empty() {
            names.push("(default)");
        } else {
            names.push(&part.name);
        }
    }
    if group.len() > MAX_NAMES {
        names.push("…");
    }
    format!("{}: {}", names.join(", "), group[0].message)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_counts_come_first_also_if_the_body_is_cut() {
        let failed = (0..12).map(|index| json!({"name": format!("t{index}"), "message": if index == 1 { "locked" } else { "down" }}));
        let body = json!({"failed": failed.collect::<Vec<_>>(), "done": vec!["t"; 88]}).to_string();
        let mut headers = HeaderMap::new();
        assert_eq!(
            describe(&headers, body.as_bytes()).unwrap(),
            "12 of 100 tenants failed: t0, t2, t3, t4, t5, …: down; t1: locked"
        );
        let cut = br#"{"message":"t0: down; t"#;
        assert_eq!(describe(&headers, cut), None);
        headers.insert(PARTS_FAILED, "12/100".parse().unwrap());
        assert_eq!(
            describe(&headers, cut).unwrap(),
            "12 of 100 tenants failed: t0: down; t"
        );
    }
}
