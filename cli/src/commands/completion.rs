//! `cabloy completion`: prints the script with which a shell completes commands, options and names.
//!
//! The script calls this program for each completion. So the names of apps and schedules come from the cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::anyhow;
use cabloy_model::task_id::TaskId;
use clap::{Command, FromArgMatches as _};
use clap_complete::env::Shells;
use clap_complete::{ArgValueCandidates, CompleteEnv, CompletionCandidate, Shell};
use kube::ResourceExt as _;

use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::user_request;

/// Variable with which the script asks for completions.
const VARIABLE: &str = "CABLOY_COMPLETE";

/// Time for which a person may wait after the Tab key.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Commands whose `NAME` may be a startup task too, and those that take only schedules.
const FOR_TASKS: [&str; 4] = ["status", "history", "logs", "run"];
const FOR_SCHEDULES: [&str; 4] = ["cancel", "dismiss", "suspend", "resume"];

#[derive(Clone, Copy)]
enum Names {
    Apps,
    Schedules,
    SchedulesAndTasks,
}

pub fn run(shell: Shell) -> Result<(), Failure> {
    let shells = Shells::builtins();
    let completer = shells
        .completer(&shell.to_string())
        .ok_or_else(|| anyhow!("there is no script for {shell}"))?;
    let program = std::env::args()
        .next()
        .unwrap_or_else(|| "cabloy".to_owned());
    let mut stdout = std::io::stdout();
    let written = completer.write_registration(VARIABLE, "cabloy", "cabloy", &program, &mut stdout);
    Ok(written.map_err(anyhow::Error::from)?)
}

/// Prints the completions and exits, if the script has started this program.
pub fn answer_shell(command_line: fn() -> Command) {
    let candidates =
        move |names| ArgValueCandidates::new(move || candidates(command_line(), names));
    let with_names = move || {
        let with_apps = move |command: Command| {
            command.mut_args(|option| match option.get_id().as_str() {
                "app" => option.add(candidates(Names::Apps)),
                _ => option,
            })
        };
        with_apps(command_line()).mut_subcommands(|command| {
            let names = match command.get_name() {
                name if FOR_TASKS.contains(&name) => Names::SchedulesAndTasks,
                name if FOR_SCHEDULES.contains(&name) => Names::Schedules,
                _ => return with_apps(command),
            };
            with_apps(command).mut_args(|argument| {
                if argument.is_positional() {
                    argument.add(candidates(names))
                } else {
                    argument
                }
            })
        })
    };
    CompleteEnv::with_factory(with_names)
        .var(VARIABLE)
        .complete();
}

/// Returns the names in the cluster that the typed options select. An error would garble the line, so it gives none.
fn candidates(command: Command, names: Names) -> Vec<CompletionCandidate> {
    let typed = std::env::args().skip_while(|word| word != "--").skip(1);
    let matches = command.ignore_errors(true).try_get_matches_from(typed);
    let Ok(cluster) = matches.and_then(|matches| ClusterArgs::from_arg_matches(&matches)) else {
        return Vec::new();
    };
    let read = async { tokio::time::timeout(TIMEOUT, read_names(cluster, names)).await };
    match tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(read)) {
        Ok(Ok(names)) => names.into_iter().map(CompletionCandidate::new).collect(),
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}

async fn read_names(mut args: ClusterArgs, names: Names) -> Result<BTreeSet<String>, Failure> {
    if matches!(names, Names::Apps) {
        // It has the start of the name that is being completed.
        args.app = None;
    }
    let mut found = BTreeSet::new();
    for resource in args.connect().await?.resources().await? {
        if matches!(names, Names::Apps) {
            found.insert(resource.name_any());
            continue;
        }
        let shards = user_request::names(&resource, jiff::Timestamp::now());
        found.extend(
            shards
                .iter()
                .map(|shard| TaskId::parse(shard).whole().to_string()),
        );
        if matches!(names, Names::SchedulesAndTasks) {
            found.extend(
                resource
                    .spec
                    .startups
                    .iter()
                    .map(|task| TaskId::Startup(&task.name).to_string()),
            );
        }
    }
    Ok(found)
}
