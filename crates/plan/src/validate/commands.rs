//! Validates commands, and decides which of them run before the app boots.

use std::collections::BTreeSet;

use cabloy_crds::resource::schedule::StartupTask;
use cabloy_model::enums::{Gate, StartupRun};
use cabloy_model::files::agent_config::Startup;
use cabloy_model::files::agent_config::target::{CommandTarget, Target};

use super::{ValidationError, variables::has_kubernetes_variable};

/// Words that only a shell understands. Without one, the program would get them as arguments.
const OPERATORS: [&str; 7] = ["&&", "||", "|", ">", ">>", "<", "2>&1"];

pub(super) fn resolve(
    argv: &[String],
    field: &impl Fn(&str) -> String,
    errors: &mut Vec<ValidationError>,
) -> Target {
    if let Some(fix) = mistake(argv) {
        errors.push(ValidationError::invalid(field("target.command"), fix));
    }
    Target::Command(CommandTarget {
        argv: argv.to_vec(),
        before_boot: false,
    })
}

fn mistake(argv: &[String]) -> Option<&'static str> {
    let program = argv.first().map_or("", String::as_str);
    let is_path = program.starts_with(['/', '.']) && argv.len() > 1;
    if program.is_empty() || (program.contains(char::is_whitespace) && !is_path) {
        Some(
            "write the program and each argument as an item of its own, such as [npm, run, report]",
        )
    } else if program.contains('=') || argv.iter().any(|word| OPERATORS.contains(&word.as_str())) {
        Some("it runs without a shell: for variables, && or >, write [sh, -c, \"the whole line\"]")
    } else if argv.iter().any(|word| has_kubernetes_variable(word)) {
        Some("nothing replaces $(NAME): write [sh, -c, \"the whole line, with $NAME\"]")
    } else if argv.iter().any(|word| word.contains('\0')) {
        Some("remove the character NUL")
    } else {
        None
    }
}

/// Marks the commands for which the app waits: those that gate the pod, and those before them. A command that has
/// `afterBoot`, or comes after such a command or a call to the app, needs the app. So it is none of them.
pub(super) fn order_before_boot(startups: &mut [Startup], written: &[StartupTask]) {
    let is_after_boot = |name: &str| {
        written
            .iter()
            .any(|task| task.name == name && task.after_boot == Some(true))
    };
    let mut independent = BTreeSet::new();
    for _ in 0..startups.len() {
        for task in startups.iter() {
            if matches!(task.target, Target::Command(_))
                && !is_after_boot(&task.name)
                && task.after.iter().all(|name| independent.contains(name))
            {
                independent.insert(task.name.clone());
            }
        }
    }

    let mut before_boot: BTreeSet<_> = startups
        .iter()
        .filter(|task| task.gate == Gate::Ready && independent.contains(&task.name))
        .map(|task| task.name.clone())
        .collect();
    for _ in 0..startups.len() {
        for task in startups.iter() {
            if before_boot.contains(&task.name) {
                before_boot.extend(task.after.iter().cloned());
            }
        }
    }

    let migrations: Vec<_> = startups
        .iter()
        .filter(|task| task.run == StartupRun::OncePerRevision && before_boot.contains(&task.name))
        .map(|task| task.name.clone())
        .collect();
    for task in startups {
        match &mut task.target {
            Target::Command(command) if before_boot.contains(&task.name) => {
                command.before_boot = true;
            }
            // A pod that leads for its migration would also claim the other tasks, while its app cannot answer.
            _ => {
                let missing = migrations.iter().filter(|name| !task.after.contains(name));
                task.after.extend(missing.cloned().collect::<Vec<_>>());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_needs_a_shell_is_refused_with_the_form_that_works() {
        for (argv, fix) in [
            (&["npm", "run", "report"][..], None),
            (&["sh", "-c", "a && b > c"], None),
            (&["/opt/my tools/report", "--all"], None),
            (&["npm run report"], Some("an item of its own")),
            (&["./report.sh --all"], Some("an item of its own")),
            (&[""], Some("an item of its own")),
            (&["npm", "ci", "&&", "npm", "test"], Some("[sh, -c,")),
            (&["NODE_ENV=production", "node"], Some("[sh, -c,")),
            (&["node", "--url=$(DB_URL)"], Some("$NAME")),
            (&["sh", "-c", "echo $(date)"], None),
            (&["node", "a\0"], Some("NUL")),
        ] {
            let argv: Vec<_> = argv.iter().map(ToString::to_string).collect();
            let found = mistake(&argv);
            assert_eq!(found.is_some(), fix.is_some(), "{argv:?}");
            assert!(
                found.unwrap_or_default().contains(fix.unwrap_or_default()),
                "{argv:?}"
            );
        }
    }

    #[test]
    fn the_app_waits_only_for_commands_that_do_not_need_it() {
        let command = json!({"command": {"argv": ["x"]}});
        let http = json!({"http": {"path": "/", "method": "POST"}});
        let tasks = [
            ("migrate", &command, "Ready", &["backup"][..]),
            ("backup", &command, "None", &[]),
            ("index", &command, "None", &[]),
            ("seed", &http, "Ready", &["migrate"]),
            ("check", &command, "Ready", &["seed"]),
            ("fill", &command, "Ready", &[]),
            ("count", &command, "Ready", &["fill"]),
        ];
        let mut startups = tasks.map(|(name, target, gate, after)| {
            let retry = json!({"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1});
            serde_json::from_value::<Startup>(
                json!({"name": name, "run": "OncePerRevision", "after": after,
                "gate": gate, "timeoutMs": 1, "retry": retry, "target": target}),
            )
            .unwrap()
        });
        let fill = json!({"name": "fill", "afterBoot": true, "target": {"command": ["x"]}});
        order_before_boot(&mut startups, &[serde_json::from_value(fill).unwrap()]);
        let found = startups.map(|task| (task.target.runs_before_boot(), task.after.join(" ")));
        let expected = [
            (true, "backup"),
            (true, ""),
            (false, "migrate backup"),
            (false, "migrate backup"),
            (false, "seed migrate backup"),
            (false, "migrate backup"),
            (false, "fill migrate backup"),
        ];
        assert_eq!(
            found,
            expected.map(|(is_before, after)| (is_before, after.to_owned()))
        );
    }
}
