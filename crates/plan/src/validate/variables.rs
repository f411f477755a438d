//! Finds `$(NAME)` in targets. Kubelet replaces it in a `CronJob`, from which people copy theirs, and agents do not.

use cabloy_model::files::agent_config::target::{Header, Target};
use cabloy_model::redis_client::OrFile;

use super::ValidatedCluster;

/// Returns a warning for each request with a variable. It is no error, because an app may expect that very text.
pub(super) fn warnings(validated: &ValidatedCluster) -> Vec<String> {
    let schedules = validated
        .written_schedules()
        .map(|(written, schedule)| (format!("schedules[{}]", written.name), &schedule.target));
    let startups = validated.startups.iter();
    let startups = startups.map(|task| (format!("startups[{}]", task.name), &task.target));

    let mut fields = Vec::new();
    if validated.app.headers.iter().any(has_variable) {
        fields.push("app.headers".to_owned());
    }
    for (task, target) in schedules.chain(startups) {
        let Target::Http(http) = target else {
            continue;
        };
        let in_body = http
            .body
            .as_ref()
            .map(|body| serde_json::json!(body).to_string());
        for (field, is_found) in [
            ("path", has_kubernetes_variable(&http.path)),
            ("headers", http.headers.iter().any(has_variable)),
            (
                "body",
                in_body.is_some_and(|body| has_kubernetes_variable(&body)),
            ),
        ] {
            if is_found {
                fields.push(format!("{task}.target.http.{field}"));
            }
        }
    }
    fields.dedup();

    let advice = "nothing replaces $(NAME), so the app gets that text: write the value, or send \
                  it in a header with valueFrom";
    let warning = |field: String| format!("{field}: {advice}");
    fields.into_iter().map(warning).collect()
}

fn has_variable(header: &Header) -> bool {
    matches!(&header.value, OrFile::Value(value) if has_kubernetes_variable(value))
}

pub(super) fn has_kubernetes_variable(word: &str) -> bool {
    word.split("$(")
        .skip(1)
        .filter_map(|rest| rest.split_once(')'))
        .map(|(name, _)| name)
        .any(|name| {
            name.starts_with(|first: char| first.is_ascii_uppercase())
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_')
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::validate::tests::sound;

    #[test]
    fn a_variable_in_a_request_is_named_without_its_surroundings() {
        let header = json!([{ "name": "Authorization", "value": "secret $(TOKEN)" }]);
        for (http, expected) in [
            (json!({ "path": "/cron/$(TOKEN)" }), Some("path")),
            (json!({ "path": "/a", "headers": header }), Some("headers")),
            (
                json!({ "path": "/a", "body": { "key": "$(KEY_2)" } }),
                Some("body"),
            ),
            (
                json!({ "path": "/a", "body": { "script": "$(document)" } }),
                None,
            ),
        ] {
            let schedule = json!({ "name": "a", "every": "1m", "target": { "http": http } });
            let warnings = super::warnings(&sound(&json!({ "schedules": [schedule] })));
            let fields = warnings
                .iter()
                .filter_map(|text| text.split_once(": nothing"));
            let fields: Vec<_> = fields.map(|(field, _)| field.to_owned()).collect();
            let expected = expected.map(|field| format!("schedules[a].target.http.{field}"));
            assert_eq!(fields, Vec::from_iter(expected), "{warnings:?}");
            assert!(!warnings.concat().contains("secret"));
        }
    }
}
