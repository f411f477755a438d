//! People paste a command up to the end of its line. These tests give such lines to a real shell.

use std::collections::BTreeMap;
use std::path::Path;

use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::{JobName, LogLines, Place, Remedy};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::queue_report::QueueCounts;
use clap::{CommandFactory as _, Parser};
use serde_json::json;

use crate::Cli;
use crate::cluster::ClusterArgs;
use crate::commands::status::render;
use crate::fixtures::{leader, now, pods, shop, zone};

const NAMES: [&str; 12] = [
    "a b",
    "`touch pasted`",
    "$(touch pasted)",
    "x;touch pasted",
    "it's",
    "\"",
    "a\\",
    "*",
    "-n",
    "--all",
    "a=$HOME",
    "订单 #1",
];

const ERROR: &str = "invalid address `touch pasted` $(touch pasted); touch pasted '";

#[derive(Parser)]
struct Options {
    #[command(flatten)]
    cluster: ClusterArgs,
}

fn staging() -> ClusterArgs {
    Options::parse_from(["cabloy", "--context", "my staging"]).cluster
}

/// Returns the program and the arguments that a shell finds in a line.
fn paste(line: &str, dir: &Path) -> Vec<String> {
    let stubs =
        r#"cabloy() { printf '%s\0' cabloy "$@"; }; kubectl() { printf '%s\0' kubectl "$@"; }"#;
    let output = std::process::Command::new("sh")
        .args(["-c", &format!("{stubs}\n{line}")])
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(
        output.status.success() && output.stderr.is_empty(),
        "{line}: {output:?}"
    );
    assert!(!dir.join("pasted").exists(), "{line}");
    let words = String::from_utf8(output.stdout).unwrap();
    words.split_terminator('\0').map(str::to_owned).collect()
}

/// Returns the subcommand and the values that `cabloy` reads from these words, by the name of their option.
fn parsed(words: &[String]) -> BTreeMap<String, String> {
    let matches = Cli::command()
        .try_get_matches_from(words)
        .unwrap_or_else(|error| panic!("{words:?}: {error}"));
    let (subcommand, matches) = matches.subcommand().unwrap();
    let mut values = BTreeMap::from([(String::new(), subcommand.to_owned())]);
    for id in matches.ids() {
        let is_given =
            matches.value_source(id.as_str()) == Some(clap::parser::ValueSource::CommandLine);
        if let Some(value) = matches
            .get_raw(id.as_str())
            .and_then(|mut all| all.next())
            .filter(|_| is_given)
        {
            values.insert(id.to_string(), value.to_string_lossy().into_owned());
        }
    }
    values
}

/// Returns each remedy that has a name, with the number of times that its command has that name.
fn remedies(name: &str) -> Vec<(Remedy, usize)> {
    let name = || name.to_owned();
    let job = || JobName {
        queue: name(),
        tenant: Some(name()),
        id: name(),
    };
    vec![
        (Remedy::Run { task: name() }, 1),
        (
            Remedy::RunTick {
                task: name(),
                tick: now(),
            },
            1,
        ),
        (Remedy::RunFailed { task: name() }, 1),
        (Remedy::Cancel { task: name() }, 1),
        (Remedy::Suspend { task: name() }, 1),
        (Remedy::Status { task: name() }, 1),
        (Remedy::History { task: name() }, 1),
        (Remedy::RunLog { task: name() }, 1),
        (Remedy::Jobs { queue: name() }, 1),
        (Remedy::FailedJobs { queue: name() }, 1),
        (Remedy::Job { job: job() }, 3),
        (Remedy::CancelJob { job: job() }, 3),
        (Remedy::Rewind, 0),
        (Remedy::Queues, 0),
        (Remedy::Tenants, 0),
        (Remedy::RedisLoad, 0),
        (Remedy::Probe { pod: name() }, 1),
        (Remedy::DescribePod { pod: name() }, 1),
        (
            Remedy::PodLog {
                pod: name(),
                container: name(),
                lines: LogLines::Tail,
            },
            2,
        ),
        (Remedy::DeletePod { pod: name() }, 1),
        (Remedy::ForceDeletePod { pod: name() }, 1),
        (
            Remedy::ScaleToZero {
                replica_set: name(),
            },
            1,
        ),
        (
            Remedy::Restart {
                workloads: vec![name(), name()],
            },
            2,
        ),
        (Remedy::ResumeRollout { workload: name() }, 1),
        (
            Remedy::Undo {
                workload: name(),
                revision: 3,
            },
            1,
        ),
        (
            Remedy::Annotate {
                key: "cabloy.io/confirm-move".into(),
                value: name(),
            },
            0,
        ),
    ]
}

fn assert_acts_on_staging(words: &[String]) {
    if words[0] == "cabloy" {
        let values = parsed(words);
        let place =
            ["context", "namespace", "app"].map(|option| values.get(option).map(String::as_str));
        assert_eq!(
            place,
            [Some("my staging"), Some("shop"), Some("shop")],
            "{words:?}"
        );
    } else {
        let place = ["--namespace", "shop", "--context", "my staging"];
        assert!(words.windows(4).any(|some| some == place), "{words:?}");
    }
}

#[test]
fn each_remedy_passes_a_hostile_name_as_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let place = staging().shell("shop", "shop");
    for name in NAMES {
        for (remedy, count) in remedies(name) {
            let words = paste(&remedy.command(&place).unwrap(), dir.path());
            assert_acts_on_staging(&words);
            let values = if words[0] == "cabloy" {
                // A group of options has the names of its members as values, so it never matches.
                parsed(&words).into_values().collect()
            } else {
                words
            };
            let found = values.iter().filter(|value| *value == name).count();
            assert_eq!(found, count, "{remedy:?}: {values:?}");
        }
    }
}

#[test]
fn a_name_that_no_line_can_hold_gets_no_command() {
    for name in ["a\ntouch pasted", "a\u{1b}[2J"] {
        let remedy = Remedy::Jobs { queue: name.into() };
        assert_eq!(remedy.command(&Place::of_app("shop", "shop")), None);
    }
}

#[test]
fn each_command_in_the_status_ends_its_line_and_has_the_readers_context() {
    let dir = tempfile::tempdir().unwrap();
    for name in NAMES {
        let mut leader = leader();
        leader.schedules[0].results[0].message = Message::from("500").quoting(ERROR);
        let queue: QueueCounts = serde_json::from_value(json!({
            "name": name, "failed": 1, "failedLastHour": 1,
            "lastFailure": {"at": now(), "message": ERROR},
            "stalling": {"id": name, "tenant": name, "stalls": 3},
            "longJob": {"id": name, "seconds": 600},
        }))
        .unwrap();
        let failing = Problem {
            reason: ProblemKind::JobsFailing,
            message: Message::from("no job has succeeded")
                .quoting(ERROR)
                .suggesting("list them", Remedy::FailedJobs { queue: name.into() }),
            path: Some(queue.path()),
        };
        leader.problems = vec![
            failing,
            queue.stalling_warning().unwrap(),
            queue.long_job_hint().unwrap(),
        ];
        for problem in &mut leader.problems {
            // An agent writes its commands without a context.
            problem.message = problem
                .message
                .clone()
                .written_for(&Place::of_app("shop", "shop"));
        }
        leader.queues_with_failures = vec![queue];
        let agents = BTreeMap::from([(leader.pod.clone(), leader)]);
        let mut app =
            crate::model::app::build::app(&shop(&json!({})), Some(&pods()), &agents, now());

        let mut printed = render::status(&app, &zone(), &staging()).to_string();
        printed += &render::schedule(&app, &app.schedules[0], &zone(), &staging()).to_string();
        app.write_commands(&staging().place(&app));
        for finding in &app.diagnosis {
            printed.extend([finding.message.as_str(), "\n"]);
        }
        let commands: Vec<_> = printed
            .lines()
            .filter_map(|line| {
                Some(&line[line.find("cabloy ").or_else(|| line.find("kubectl "))?..])
            })
            .map(|line| paste(line, dir.path()))
            .collect();
        for words in &commands {
            assert_acts_on_staging(words);
        }
        for subcommand in ["cancel", "queues", "run", "logs", "history"] {
            assert!(
                commands.iter().any(|words| words[1] == subcommand),
                "{subcommand}: {printed}"
            );
        }
    }
}
