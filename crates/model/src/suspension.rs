//! Who has suspended schedules, when, and why.
//!
//! `cabloy.io/suspend` has only names, and released operators refuse anything else in it. So a second annotation has
//! these records. Nothing but the views reads it.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::native_requests::ALL_NATIVE;
use crate::object_names::SUSPENDED_BY;
use crate::request::ALL;
use crate::task_id::{TaskId, is_native};

/// Maximum length of a reason, in characters.
pub const MAX_REASON: usize = 200;

/// Request of a person to suspend schedules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspension {
    /// Name of the person, as the API server knows it.
    pub by: String,
    /// Time of the request.
    pub at: Timestamp,
    /// Reason that the person has given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Suspension with the parts of `cabloy.io/suspend` that it has added.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    names: Vec<String>,
    #[serde(flatten)]
    suspension: Suspension,
}

/// Content of the annotation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspensions(Vec<Record>);

impl Suspensions {
    /// Reads the annotation. Invalid JSON counts as empty, and the next request replaces it.
    #[must_use]
    pub fn of(annotations: &BTreeMap<String, String>) -> Self {
        let text = annotations.get(SUSPENDED_BY).map_or("", String::as_str);
        serde_json::from_str(text).unwrap_or_default()
    }

    /// Returns the newest suspension that covers a schedule or shard.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&Suspension> {
        let covers = |part: &String| covers(part, name);
        let record = self
            .0
            .iter()
            .rfind(|record| record.names.iter().any(covers))?;
        Some(&record.suspension)
    }

    /// Returns the annotation for the new `parts` of `cabloy.io/suspend`. Each gets the suspension that `of` returns.
    pub fn annotation(parts: &[String], of: impl Fn(&str) -> Option<Suspension>) -> Option<String> {
        let mut records: Vec<Record> = Vec::new();
        for part in parts {
            let Some(suspension) = of(part) else {
                continue;
            };
            let same = |record: &&mut Record| record.suspension == suspension;
            match records.iter_mut().find(same) {
                Some(record) => record.names.push(part.clone()),
                None => records.push(Record {
                    names: vec![part.clone()],
                    suspension,
                }),
            }
        }
        if records.is_empty() {
            return None;
        }
        serde_json::to_string(&records).ok()
    }
}

/// Returns whether a part of `cabloy.io/suspend` covers a schedule, a shard or another part.
#[must_use]
pub fn covers(part: &str, name: &str) -> bool {
    let all = if is_native(name) { ALL_NATIVE } else { ALL };
    part == all || TaskId::parse(part).includes(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Suspensions {
        Suspensions::of(&BTreeMap::from([(SUSPENDED_BY.into(), text.into())]))
    }

    /// Returns the annotation for these parts, each with the person who has added it.
    fn annotation(people: &[(&str, Option<&str>)]) -> Option<String> {
        let parts: Vec<_> = people.iter().map(|(part, _)| (*part).to_owned()).collect();
        Suspensions::annotation(&parts, |wanted| {
            let (_, person) = people.iter().find(|(part, _)| *part == wanted)?;
            Some(Suspension {
                by: (*person)?.to_owned(),
                at: Timestamp::UNIX_EPOCH,
                reason: None,
            })
        })
    }

    #[test]
    fn a_star_covers_the_schedules_of_its_kind_and_a_name_its_shards() {
        let names = ["pay", "pay.0of2", "mail", "app/shop.pay"];
        for (part, expected) in [
            ("*", [true, true, true, false]),
            ("app/*", [false, false, false, true]),
            ("pay", [true, true, false, false]),
            ("pay.0of2", [false, true, false, false]),
            ("app/shop.pay", [false, false, false, true]),
        ] {
            assert_eq!(names.map(|name| covers(part, name)), expected, "{part}");
        }
    }

    #[test]
    fn the_parts_of_one_request_share_a_record_and_those_of_kubectl_have_none() {
        let people = [("a", Some("mei")), ("b", None), ("c", Some("mei"))];
        assert_eq!(
            annotation(&people).unwrap(),
            r#"[{"names":["a","c"],"by":"mei","at":"1970-01-01T00:00:00Z"}]"#
        );
        assert_eq!(annotation(&[("b", None)]), None);
    }

    #[test]
    fn a_schedule_shows_the_newest_suspension_that_covers_it() {
        let text = annotation(&[("*", Some("ann")), ("pay", Some("mei"))]);
        let suspensions = read(&text.unwrap());
        let person = |name| suspensions.find(name).map(|suspension| &*suspension.by);
        assert_eq!(person("pay.0of2"), Some("mei"));
        assert_eq!(person("mail"), Some("ann"));
        assert_eq!(person("app/shop.pay"), None);
    }

    #[test]
    fn invalid_json_counts_as_empty() {
        assert_eq!(read("mei"), Suspensions::default());
    }
}
