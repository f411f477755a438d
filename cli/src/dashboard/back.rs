//! Finds the list to which an error page leads back. This module does no I/O.

use std::collections::BTreeMap;

use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_model::job_request::JobSelector;

use super::job::{failed_link, jobs_link};
use super::widgets::path_of;
use crate::model::app::App;

/// Returns the list that has the subject of the page at `path`. Both paths are below that of the app.
pub fn list_of(app: &App, path: &str, fields: &BTreeMap<String, String>) -> String {
    let field = |name: &str| fields.get(name).map_or("", String::as_str);
    let queue = JobSelector {
        queue: field("name").to_owned(),
        ..JobSelector::default()
    };
    let schedule_or = |name: &str, other: &str| match ScheduleView::named(&app.schedules, name) {
        Some(view) => path_of(".", "schedules", view.name).replacen("./", "", 1),
        None => other.to_owned(),
    };
    let has_job = !field("job").is_empty();
    match path.split_once('/').unwrap_or((path, "")) {
        ("ask", _) => match field("do") {
            "retry" | "remove" => failed_link(&queue),
            "cancel" if has_job => jobs_link(&queue),
            _ => schedule_or(field("name"), ""),
        },
        ("runs", name) => schedule_or(name, "activity"),
        ("jobs" | "failed", _) if has_job || !field("match").is_empty() => failed_link(&queue),
        ("jobs" | "failed", _) => "queues".to_owned(),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::frame::fields;

    #[test]
    fn an_error_page_leads_to_the_list_of_its_subject() {
        let app = crate::fixtures::state(&serde_json::json!({}));
        for (path, query, list) in [
            ("jobs", "name=mails&job=7", "failed?name=mails"),
            ("failed", "name=mails&match=%0A", "failed?name=mails"),
            ("failed", "name=gone", "queues"),
            ("ask", "do=remove&name=mails&job=7", "failed?name=mails"),
            ("ask", "do=cancel&name=mails&job=7", "jobs?name=mails"),
            ("ask", "do=cancel&name=restock", "schedules/restock"),
            ("ask", "do=run&name=gone", ""),
            ("runs/restock", "end=1", "schedules/restock"),
            ("runs/startup/migrate", "end=1", "activity"),
            ("schedules/gone", "", ""),
        ] {
            assert_eq!(list_of(&app, path, &fields(query)), list, "{path}?{query}");
        }
    }
}
