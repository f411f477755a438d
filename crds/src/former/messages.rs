//! Reads from the sentences of earlier releases what later ones report in fields.
//!
//! Released programs do not change their words, so only these functions may search a message.

use crate::reports::agent_status::Problem;

/// Splits a warning of an agent up to 0.5.0 into its advice and its edit of the resource.
#[must_use]
pub fn split_edit(message: &str) -> Option<(&str, &str)> {
    message.split_once(". Write ")
}

/// Returns the location with which operators up to 0.5.0 start the message of a problem.
pub(crate) fn path_in(message: &str) -> Option<&str> {
    Some(message.split_once(": ")?.0)
}

/// Returns the command that operators up to 0.5.0 have only in the description of a pod.
pub(crate) fn command_in(message: &str) -> Option<&str> {
    let (before, after) = message.split_once(" --namespace ")?;
    let start = before.rfind("kubectl ")?;
    let rest = after.trim_start_matches(|char: char| char.is_ascii_alphanumeric() || char == '-');
    message.get(start..message.len() - rest.len())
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
