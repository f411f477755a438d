//! What the app's container says about itself, apart from the ends of commands. No I/O.
//!
//! Each report has a connection of its own. So a process whose event loop is blocked can send one.

use cabloy_engine::command_slots::CommandSlots;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::syntax::foreign_text::ForeignText;
use serde::Deserialize;

use crate::app::node_options::NodeOptions;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Report {
    /// Why there is no runner.
    StartError(ForeignText),
    Runner(RunnerState),
    Mismatch(Mismatch),
}

/// The runner sends this when it connects, and after each change.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RunnerState {
    /// `None` if the container has no memory limit.
    pub slots: Option<CommandSlots>,
    pub node_options: Option<NodeOptions>,
}

/// How a process of the app differs from the one that commands inherit from. It repeats this while it lives.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Mismatch {
    /// Script of the container's first Node.js process.
    program: ForeignText<60>,
    /// Whether that process has ended, so that only the commands before the app's start have inherited from it.
    is_replaced: bool,
    command_user: u32,
    app_user: u32,
    /// Names of the variables that only the app has.
    variables: Vec<ForeignText<60>>,
}

impl Mismatch {
    pub(super) fn problem(&self) -> Problem {
        let Self {
            program,
            is_replaced,
            command_user,
            app_user,
            variables,
        } = self;
        let difference = if command_user == app_user {
            let names: Vec<_> = variables.iter().map(|name| &**name).collect();
            format!("without the app's variables {}", names.join(", "))
        } else {
            let root = if *command_user == 0 { " (root)" } else { "" };
            format!("as user {command_user}{root}, and the app as user {app_user}")
        };
        let (commands, advice) = if *is_replaced {
            let advice = format!("write NODE_OPTIONS= before {program} in the start script");
            ("startup commands", advice)
        } else if command_user == app_user {
            ("commands", "set them in the manifest too".to_owned())
        } else {
            let advice = format!(
                "write runAsUser: {app_user} in the manifest, and remove the change of the user \
                 from the start script"
            );
            ("commands", advice)
        };
        Problem {
            reason: ProblemKind::EnvironmentMismatch,
            message: format!(
                "{commands} run {difference}, because they inherit from {program}, the \
                 container's first Node.js process: {advice}"
            )
            .into(),
            path: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_depends_on_what_differs_and_on_whether_the_first_process_has_ended() {
        for (is_replaced, command_user, difference, advice) in [
            (
                true,
                0,
                "startup commands run as user 0 (root), and",
                "NODE_OPTIONS= before npm",
            ),
            (
                false,
                0,
                "commands run as user 0 (root), and",
                "runAsUser: 1000",
            ),
            (
                false,
                1000,
                "commands run without the app's variables A, B,",
                "manifest too",
            ),
        ] {
            let mismatch = Mismatch {
                program: "npm".into(),
                is_replaced,
                command_user,
                app_user: 1000,
                variables: vec!["A".into(), "B".into()],
            };
            let message = mismatch.problem().message;
            assert!(
                message.starts_with(difference) && message.contains(advice),
                "{message:?}"
            );
        }
    }
}
