//! Reads from the sentences of earlier releases what later ones report in fields.
//!
//! Released programs do not change their words, so only these functions may search a message.

use crate::diagnosis::Finding;
use crate::reports::agent_status::Problem;

/// Text between the advice of a warning and its edit of the resource, up to 0.5.0.
pub const BEFORE_EDIT: &str = ". Write ";

/// Splits such a warning into its advice and its edit.
#[must_use]
pub fn split_edit(message: &str) -> Option<(&str, &str)> {
    message.split_once(BEFORE_EDIT)
}

/// Returns the location of a problem. Operators up to 0.5.0 have it only in the message.
#[must_use]
pub fn path_of(finding: &Finding) -> Option<&str> {
    let start = || Some(finding.message.split_once(": ")?.0);
    finding.path.as_deref().or_else(start)
}

/// Returns the command in the description of a pod. Operators up to 0.5.0 have it only there.
#[must_use]
pub fn command_of(finding: &Finding) -> Option<&str> {
    if finding.command.is_some() || finding.pod.is_none() {
        return finding.command.as_deref();
    }
    let (before, after) = finding.message.split_once(" --namespace ")?;
    let start = before.rfind("kubectl ")?;
    let rest = after.trim_start_matches(|char: char| char.is_ascii_alphanumeric() || char == '-');
    finding
        .message
        .get(start..finding.message.len() - rest.len())
}

/// Returns the reason of a failed startup task. Agents up to 0.5.0 write `task: reason: message`.
#[must_use]
pub fn reason_of_failed_startup(problem: &Problem) -> Option<&str> {
    problem.message.split(": ").nth(1)
}

/// Splits the last error of a schedule. All releases store it as `reason: message`.
#[must_use]
pub fn split_stored_error(text: &str) -> (&str, &str) {
    text.split_once(": ").unwrap_or((text, ""))
}

/// Returns whether a runner of 0.5.0 has not found a program. It says that only in its error.
#[must_use]
pub fn is_missing_program(error: &str) -> bool {
    error.ends_with("ENOENT")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::problem::ProblemKind;

    #[test]
    fn a_field_counts_before_the_message_of_an_earlier_operator() {
        let message = "redis:6379: down; its log: kubectl logs web-0 --namespace my-shop; refused";
        let mut finding = Finding::new(ProblemKind::AppUnhealthy, message);
        assert_eq!(command_of(&finding), None);

        finding.pod = Some("web-0".into());
        assert_eq!(path_of(&finding), Some("redis:6379"));
        let command = "kubectl logs web-0 --namespace my-shop";
        assert_eq!(command_of(&finding), Some(command));

        finding.path = Some("a path".into());
        finding.command = Some("a command".into());
        assert_eq!(path_of(&finding), Some("a path"));
        assert_eq!(command_of(&finding), Some("a command"));
    }

    #[test]
    fn the_reason_of_a_task_follows_its_name() {
        let problem = Problem {
            reason: ProblemKind::StartupFailed,
            message: "migrate: PodEnded: it is gone".into(),
            path: None,
        };
        assert_eq!(reason_of_failed_startup(&problem), Some("PodEnded"));
    }

    #[test]
    fn only_a_missing_file_is_a_missing_program() {
        assert!(is_missing_program("spawn knex ENOENT"));
        assert!(!is_missing_program("spawn knex EACCES"));
    }
}
