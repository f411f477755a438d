//! Until 0.9: agents of 0.7.0 write `RedisTestFailed` into a second list of `/status`. The operator must read it, or it
//! would miss that the test of a Redis edit has failed in their pods.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::agent_problem::Problem;
use super::lists::each_problem;

pub(super) fn serialize<S: Serializer>(
    problems: &[Problem],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct List<'a> {
        problems: &'a [Problem],
    }

    List { problems }.serialize(serializer)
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

    /// Release 0.7.0 has the same reader, so the last line also shows that it understands the one list.
    #[test]
    fn both_lists_are_read_and_one_is_written() {
        let [down, test] = ["Unreachable", "RedisTestFailed"]
            .map(|reason| json!({"reason": reason, "message": ""}));
        let mut report = json!(AgentStatus::default());
        report["problems"] = json!([down]);
        report["moreProblems"] = json!([test]);

        let status: AgentStatus = serde_json::from_value(report).unwrap();
        let written = json!(status);
        assert_eq!(written["problems"], json!([down, test]));
        assert_eq!(written.get("moreProblems"), None);
        assert_eq!(status, serde_json::from_value(written).unwrap());
    }
}
