//! Finds the flags of `envFrom` that the app has lost, because the operator sets `NODE_OPTIONS` too. No I/O.

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::syntax::foreign_text::ForeignText;
use serde::Deserialize;

/// What kubelet leaves in the variable if `envFrom` sets no `NODE_OPTIONS`.
const NOT_EXPANDED: &str = "$(NODE_OPTIONS)";

/// Flags that Node.js takes several times. For each other one, a new value is the user's choice.
const REPEATABLE: [&str; 4] = ["--require", "-r", "--import", "--loader"];

/// Values of `NODE_OPTIONS`, as a process of the app sees them.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct NodeOptions {
    /// That of `envFrom`.
    replaced: String,
    current: String,
}

/// Splits a value into its flags, each with its argument.
fn flags(options: &str) -> Vec<String> {
    let mut flags: Vec<String> = Vec::new();
    for word in options.split_whitespace() {
        match flags.last_mut() {
            Some(flag) if !word.starts_with('-') => *flag = format!("{flag} {word}"),
            _ => flags.push(word.to_owned()),
        }
    }
    flags
}

/// Returns what two flags have in common if one stands for the other.
fn identity(flag: &str) -> String {
    let (name, value) = flag.split_once(['=', ' ']).unwrap_or((flag, ""));
    if REPEATABLE.contains(&name) {
        value.to_owned()
    } else {
        name.replace('_', "-")
    }
}

impl NodeOptions {
    fn lost(&self) -> Vec<String> {
        let current: Vec<_> = flags(&self.current)
            .iter()
            .map(|flag| identity(flag))
            .collect();
        flags(&self.replaced)
            .into_iter()
            .filter(|flag| flag != NOT_EXPANDED && !current.contains(&identity(flag)))
            .collect()
    }

    pub(crate) fn problem(&self) -> Option<Problem> {
        let lost = self.lost();
        if lost.is_empty() {
            return None;
        }
        let flags = ForeignText::<300>::line(&lost.join(" "));
        Some(Problem {
            reason: ProblemKind::NodeOptionsOverridden,
            message: message![
                "the operator replaces NODE_OPTIONS of envFrom, so the app runs without ",
                Message::quote(flags),
                ": write that in workloads[].nodeOptions"
            ],
            path: None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_is_lost_until_the_resource_has_it() {
        let heap = "--max-old-space-size=512";
        for (replaced, own, lost) in [
            (NOT_EXPANDED, "", ""),
            ("", "", ""),
            (heap, "", heap),
            (heap, heap, ""),
            ("--max_old_space_size=256", heap, ""),
            (
                "-r  dd-trace/init --no-warnings",
                "--no-warnings",
                "-r dd-trace/init",
            ),
            ("-r dd-trace/init", "--require=dd-trace/init", ""),
        ] {
            let options = NodeOptions {
                replaced: replaced.to_owned(),
                current: format!("--require /etc/cabloy/boot/hold.cjs {own}"),
            };
            assert_eq!(options.lost().join(" "), lost, "{replaced}");
            assert_eq!(options.problem().is_none(), lost.is_empty());
        }
    }
}
