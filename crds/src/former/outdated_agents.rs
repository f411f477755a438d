//! Names an agent as too old where it blames its file.
//!
//! An earlier agent reports a new value of an enum, such as the target `command`, as an invalid
//! file, in the words of its parser. The file is right, and only a newer agent helps.

use crate::model::problem::ProblemKind;
use crate::reports::agent_status::AgentStatus;

/// Start of the parser's error for such a value, which follows in backticks.
const UNKNOWN_VALUE: &str = "unknown variant `";

/// Words with which those agents quote that error for a startup task.
const UNUSABLE_TASK: &str = "this agent cannot run the task: ";

/// Rewrites the reports of an agent about the parts of its file that only later releases know.
pub fn name_missing_features(agent: &mut AgentStatus) {
    if agent.version == env!("CARGO_PKG_VERSION") {
        return;
    }
    let release = super::release_of(agent).to_owned();
    let too_old = |message: &str| {
        let (subject, rest) = message.split_once(UNKNOWN_VALUE)?;
        let (value, _) = rest.split_once('`')?;
        Some(format!(
            "{subject}the agent of release {release} is too old for `{value}`: finish the \
             rollout, or update it with kubectl rollout restart"
        ))
    };

    for problem in &mut agent.problems {
        let Some(message) = too_old(&problem.message) else {
            continue;
        };
        if problem.reason == ProblemKind::InvalidFile {
            problem.reason = ProblemKind::OutdatedLeader;
            problem.path = None;
            problem.message = message;
        } else if problem.message.contains(UNUSABLE_TASK) {
            problem.message = message;
        }
    }
    for task in &mut agent.startups {
        if task.message.starts_with(UNUSABLE_TASK)
            && let Some(message) = too_old(&task.message)
        {
            task.message = message;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ERROR: &str = "startups.migrate: unknown variant `command`, expected one of `http`";
    const TOO_OLD: &str = "startups.migrate: the agent of release 0.4.0 is too old for `command`: \
        finish the rollout, or update it with kubectl rollout restart";

    fn read(version: &str, reason: &str, message: &str) -> AgentStatus {
        let problem = json!({ "reason": reason, "message": message, "path": "agent.json" });
        let task = json!({ "name": "migrate", "state": "Failed", "attempt": 0,
            "message": message });
        let mut agent = AgentStatus {
            version: version.to_owned(),
            problems: vec![serde_json::from_value(problem).unwrap()],
            startups: vec![serde_json::from_value(task).unwrap()],
            ..AgentStatus::default()
        };
        name_missing_features(&mut agent);
        agent
    }

    #[test]
    fn an_agent_that_lacks_a_feature_is_too_old_and_its_file_is_not_invalid() {
        let problem = read("0.4.0", "InvalidFile", ERROR).problems.remove(0);
        assert_eq!(
            (problem.reason, &*problem.message, problem.path),
            (ProblemKind::OutdatedLeader, TOO_OLD, None)
        );

        let agent = read("0.4.0", "StartupFailed", &format!("{UNUSABLE_TASK}{ERROR}"));
        let expected = format!("{UNUSABLE_TASK}{TOO_OLD}");
        assert_eq!(agent.problems[0].reason, ProblemKind::StartupFailed);
        assert_eq!(agent.problems[0].message, expected);
        assert_eq!(agent.startups[0].message, expected);
    }

    #[test]
    fn a_broken_file_and_an_error_of_the_app_stay_as_they_are() {
        for (version, reason, message) in [
            ("0.4.0", "InvalidFile", "expected value at line 1"),
            (env!("CARGO_PKG_VERSION"), "InvalidFile", ERROR),
            (
                "0.4.0",
                "StartupFailed",
                "ServerError: unknown variant `paid`",
            ),
        ] {
            let agent = read(version, reason, message);
            assert_eq!(agent.problems[0].reason.as_str(), reason);
            assert_eq!(agent.problems[0].message, message);
            assert_eq!(agent.startups[0].message, message);
        }
    }
}
