//! Parts that several pages share.

use std::collections::BTreeMap;

use cabloy_model::finished_run::Verdict;
use cabloy_model::page::Page;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::language::Words;
use crate::format::url_path;

pub(super) fn query(fields: &BTreeMap<String, String>) -> String {
    if fields.is_empty() {
        return String::new();
    }
    let text = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(fields)
        .finish();
    format!("?{text}")
}

/// Link that chooses a part of a list.
pub struct Choice {
    /// Value of the query parameter.
    pub key: &'static str,
    pub name: &'static str,
    pub count: usize,
    pub is_current: bool,
}

/// Returns the person in the id of a request.
pub fn started_by(id: Option<&String>) -> Option<String> {
    id.map(|id| cabloy_model::request::person_of(id).to_owned())
}

/// Formats times that stand below each other. They show seconds if one of them has some.
pub fn times(times: impl Iterator<Item = Timestamp> + Clone, zone: &TimeZone) -> Vec<String> {
    let format = if times.clone().all(|time| time.as_second() % 60 == 0) {
        "%Y-%m-%d %H:%M"
    } else {
        "%Y-%m-%d %H:%M:%S"
    };
    let text = |time: Timestamp| time.to_zoned(zone.clone()).strftime(format).to_string();
    times.map(text).collect()
}

/// Returns the class, the word and the sign for a result.
pub fn result_style(
    w: &'static Words,
    result: Verdict,
) -> (&'static str, &'static str, Option<&'static str>) {
    let (class, sign) = match result {
        Verdict::Done => ("done", None),
        Verdict::Cancelled => ("none", Some("–")),
        Verdict::Unknown => ("warn", Some("?")),
        Verdict::Missed => ("missed", Some("!")),
        Verdict::Failed => ("failed", Some("×")),
    };
    (class, w.verdict(result), sign)
}

/// Returns the path of a page about a schedule or startup task. The app chooses the names of native schedules.
pub fn path_of(base: &str, page: &str, name: &str) -> String {
    format!("{base}/{page}/{}", url_path(name))
}

/// Returns the link to a page of the app whose paths start with `base`.
pub fn link_to(base: &str, page: &Page) -> String {
    let path = url_path(&page.segments().join("/"));
    let fields = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(page.query())
        .finish();
    if fields.is_empty() {
        return format!("{base}/{path}");
    }
    format!("{base}/{path}?{fields}")
}

/// Returns the link to the page of a run. Its end tells it from the other runs of its schedule.
pub fn run_link(app: &str, name: &str, end: Timestamp) -> String {
    format!(
        "{}?end={}",
        path_of(app, "runs", name),
        end.as_millisecond()
    )
}
