//! Groups the commands in `cabloy --help` by purpose. Clap itself knows only one list.

use std::fmt::Write as _;

use clap::Command;

const GROUPS: &[(&str, &[&str])] = &[
    ("Start here", &["status", "plan", "doctor"]),
    ("Investigate", &["dashboard", "history", "logs", "redis"]),
    (
        "Control schedules and startup tasks",
        &["run", "cancel", "dismiss", "suspend", "resume", "rewind"],
    ),
    ("Work with queues", &["queues", "retry", "remove"]),
    (
        "Set up and develop",
        &["dev", "notify", "version", "completion"],
    ),
];

/// Replaces the list of commands in the help by the groups.
pub fn add(command: Command) -> Command {
    let header = command.get_styles().get_header();
    let literal = command.get_styles().get_literal();
    let width = command
        .get_subcommands()
        .map(|subcommand| subcommand.get_name().len())
        .max()
        .unwrap_or_default();

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (title, names) in GROUPS {
        _ = writeln!(template, "\n{header}{title}:{header:#}");
        for name in *names {
            let about = command
                .find_subcommand(name)
                .and_then(Command::get_about)
                .map_or_default(ToString::to_string);
            _ = writeln!(template, "  {literal}{name:width$}{literal:#}  {about}");
        }
    }
    _ = write!(template, "\n{header}Options:{header:#}\n");
    template.push_str("{options}{after-help}");
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_line;

    #[test]
    fn the_help_lists_each_command_once_with_status_plan_and_doctor_first() {
        let help = command_line().render_help().to_string();
        let (groups, _) = help.split_once("\nOptions:\n  -h, --help").expect(&help);
        let mut listed: Vec<_> = groups
            .lines()
            .filter_map(|line| line.strip_prefix("  ")?.split_once("  "))
            .map(|(name, about)| (name.to_owned(), about.trim().to_owned()))
            .collect();
        let first: Vec<_> = listed.iter().take(3).map(|(name, _)| name).collect();
        assert_eq!(first, ["status", "plan", "doctor"]);

        let described = |command: &Command| {
            let about = command.get_about().unwrap().to_string();
            (command.get_name().to_owned(), about)
        };
        let mut all: Vec<_> = command_line().get_subcommands().map(described).collect();
        all.sort();
        listed.sort();
        assert_eq!(listed, all);
    }
}
