//! Names that programs show only in rare states. They come from the types and constants that the programs share.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use cabloy_model::condition::ConditionType;
use cabloy_model::object_names;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::reports::history::History;
use cabloy_model::reports::queue_report::QueueReport;
use serde::Deserialize as _;
use serde_json::json;

use super::command::Answers;
use super::{Names, json};

const ANNOTATIONS: &[&str] = &[
    object_names::ABANDON_MOVE,
    object_names::BACKFILL,
    object_names::BOOT_CONFIG_MAP,
    object_names::CANCEL,
    object_names::CLAIMED_BY,
    object_names::CLUSTER_LABEL,
    object_names::CONFIG_SYNCED,
    object_names::INJECT,
    object_names::ON_DELETION,
    object_names::PAUSED,
    object_names::REDIS_INPUTS,
    object_names::RERUN,
    object_names::REWIND,
    object_names::SECRETS_CHANGED_AT,
    object_names::SUSPEND,
    object_names::TRIGGER,
    object_names::WORKLOAD_INPUTS,
];

/// Names without a shared constant, each with its kind. The operator's executable must contain them.
const PRIVATE: [(&str, &str); 4] = [
    ("annotation", "cabloy.io/pause"),
    ("annotation", "cabloy.io/withdraw"),
    ("condition", "RemovedRunFinished"),
    ("variable", "CABLOY_APP_CONFIG"),
];

pub(super) fn names(programs: &Path, answers: &Answers) -> Result<Names> {
    let operator = programs.join("cabloy-operator");
    let mut names = Names::new();
    for name in conditions() {
        // The checkout can have more conditions than the release that it records.
        if Command::new("grep")
            .args(["-qaF", name])
            .arg(&operator)
            .status()?
            .success()
        {
            names.insert(format!("condition {name}"));
        }
    }
    names.extend(ANNOTATIONS.iter().map(|name| format!("annotation {name}")));
    for (kind, name) in PRIVATE {
        // `cabloy.io/paused` must not count as `cabloy.io/pause`.
        let longer = ANNOTATIONS.iter().filter(|other| other.starts_with(name));
        let mut grep = Command::new("grep");
        grep.env("LC_ALL", "C").args(["-aoF", "-e", name]);
        grep.args(longer.flat_map(|other| ["-e", other]));
        let found = grep.arg(&operator).output()?.stdout;
        if String::from_utf8(found)?.lines().any(|line| line == name) {
            names.insert(format!("{kind} {name}"));
        }
    }
    // A type drops the fields that it does not know.
    for (path, answer) in answers {
        let (kind, written) = match path.split_once("/proxy/") {
            Some((_, "status")) => (
                "agent-status",
                AgentStatus::deserialize(answer).map(|read| json!(read)),
            ),
            Some((_, "queues")) => (
                "agent-queues",
                QueueReport::deserialize(answer).map(|read| json!(read)),
            ),
            Some((_, "history/done")) => (
                "agent-history",
                History::deserialize(answer).map(|read| json!(read)),
            ),
            _ => continue,
        };
        names.extend(json::names(kind, &written.context(kind)?));
    }
    Ok(names)
}

/// Returns the types and reasons of conditions.
fn conditions() -> impl Iterator<Item = &'static str> {
    let types = ConditionType::ALL.iter().map(|kind| kind.as_str());
    let reasons = ProblemKind::ALL.iter().map(|kind| kind.as_str());
    types.chain(reasons)
}
