//! Until 0.8: the lists in which release 0.6.0 writes and reads the problems of `/status`.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::agent_problem::Problem;
use super::lists::each_problem;
use crate::problem::ProblemKind;

/// Without these names, its operator would let edits of Redis pass untested, and warn of an outdated leader.
const FEATURES: [&str; 14] = [
    "cancel",
    "dismiss",
    "headers",
    "history",
    "jobs that have not failed, and the search of failed ones",
    "mentions, environment and test messages",
    "native schedules and failed jobs",
    "notifications",
    "onInterrupt",
    "queues",
    "repairs",
    "runOn",
    "the removal of jobs",
    "unproved",
];

pub(super) fn serialize<S: Serializer>(all: &[Problem], serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Lists<'a> {
        problems: Vec<&'a Problem>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        more_problems: Vec<&'a Problem>,
        features: &'a [&'a str],
    }

    // In the first list, its operator would show the failed test of one pod as an error of the whole app.
    let (more_problems, problems) = all
        .iter()
        .partition(|problem| problem.reason == ProblemKind::RedisTestFailed);
    let lists = Lists {
        problems,
        more_problems,
        features: &FEATURES,
    };
    lists.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<Problem>, D::Error> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Lists {
        #[serde(default, deserialize_with = "each_problem")]
        problems: Vec<Problem>,
        #[serde(default, deserialize_with = "each_problem")]
        more_problems: Vec<Problem>,
    }

    let lists = Lists::deserialize(deserializer)?;
    Ok([lists.problems, lists.more_problems].concat())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::reports::agent_status::AgentStatus;

    #[test]
    fn both_lists_are_read_as_one_and_only_a_failed_test_is_written_to_the_second() {
        let [down, stuck, test] = ["Unreachable", "QueueStuck", "RedisTestFailed"]
            .map(|reason| json!({"reason": reason, "message": ""}));
        let mut report = json!(AgentStatus::default());
        report["problems"] = json!([down]);
        report["moreProblems"] = json!([stuck, test]);

        let status: AgentStatus = serde_json::from_value(report).unwrap();
        assert_eq!(json!(status.problems), json!([down, stuck, test]));
        let written = json!(status);
        assert_eq!(written["problems"], json!([down, stuck]));
        assert_eq!(written["moreProblems"], json!([test]));
    }
}
