//! A commit often changes several things: the image with its migration, a command, a schedule, and Redis. Kubernetes
//! then rolls the image out at once, and the operator follows with a second rollout that can meet the migration.

use serde_json::{Value, json};

use super::operation::{AUDIT, ROLLOUT_STATUS};
use super::redis_move::AWAIT_END;

/// Longest time for which the operator is down after the commit, in seconds.
pub const MAX_OPERATOR_DELAY: u32 = 20;

const OPERATOR: &str = "kubectl --namespace=cabloy-system";

/// What a commit can change besides the image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// Adds a startup task that is a command, or gives it other arguments.
    Command,
    /// Adds or edits a schedule of the resource. Each release of a real app changes those in its code.
    Schedule,
    /// Moves role `queue`.
    Redis,
    /// Raises the `fileVersion` of a real app. That step outlasts the grace period.
    FileVersion,
}

/// One commit.
pub struct Commit {
    pub version: u32,
    /// Commands that apply it.
    pub commands: Vec<String>,
    /// Number of the arguments that the startup command has afterwards. 0 if there is none.
    pub arguments: u32,
    /// Seconds for which the operator is down after it.
    pub operator_delay: Option<u32>,
}

impl Commit {
    /// Returns the commands. They fail unless the command has run once for this version, and nothing has run twice.
    pub fn script(self) -> String {
        let Self {
            version,
            commands,
            arguments,
            operator_delay,
        } = self;
        let former = format!("runs-of-{}-in-{version}", arguments.saturating_sub(1));
        let route = format!("migrations-{version}");
        let mut lines = vec![
            format!("{AUDIT} DEL {former} {route}"),
            format!("{AUDIT} SET migration-{version} slow"),
        ];

        if let Some(seconds) = operator_delay {
            lines.extend([
                format!("replicas=$({OPERATOR} get deployments --output=jsonpath={{.items[0].spec.replicas}})"),
                format!("{OPERATOR} scale deployments --all --replicas=0"),
                format!("while {OPERATOR} get pods --output=name | grep .; do sleep 1; done"),
            ]);
            lines.extend(commands);
            lines.push(format!("sleep {seconds}"));
            lines.push(format!(
                "{OPERATOR} scale deployments --all --replicas=$replicas"
            ));
        } else {
            lines.extend(commands);
        }
        lines.extend(AWAIT_END.map(str::to_owned));
        lines.push(ROLLOUT_STATUS.to_owned());

        lines.extend([expect_runs(&former, "-le"), expect_runs(&route, "-le")]);
        if arguments > 0 {
            lines.push(expect_runs(
                &format!("runs-of-{arguments}-in-{version}"),
                "-eq",
            ));
        }
        lines.join("\n")
    }
}

/// Returns the command that compares a counter with 1.
fn expect_runs(counter: &str, comparison: &str) -> String {
    format!(
        "runs=$({AUDIT} INCRBY {counter} 0)\n\
         [ $runs {comparison} 1 ] || {{ echo \"{counter} is $runs\" >&2; exit 1; }}"
    )
}

/// Returns the edit that gives the startup command its arguments with this number. It counts its starts.
pub fn edit_command(arguments: u32, after_boot: bool) -> String {
    let count = r"const audit = net.connect(6379, `audit`).on(`data`, () => setTimeout(() => audit.end(), 8000));
audit.write(`INCR runs-of-${process.argv[1]}-in-${process.env.VERSION}\r\n`)";
    let command = json!(["node", "-e", count, arguments.to_string()]);
    let task = json!({"name": "fill", "afterBoot": after_boot, "target": {"command": command}});
    put("/spec/startups/1", &task, arguments)
}

/// Returns the edit with this number of a further schedule.
pub fn edit_schedule(number: u32) -> String {
    let every = format!("{}s", 2 + number % 2);
    let schedule = json!({"name": "stock", "every": every, "target": {"http": {"path": "/stock"}}});
    put("/spec/schedules/0", &schedule, number)
}

/// Returns the command that inserts an item at its first edit, and replaces it at later ones.
fn put(path: &str, item: &Value, number: u32) -> String {
    let operation = if number == 1 { "add" } else { "replace" };
    let step = json!({"op": operation, "path": path, "value": item});
    format!("kubectl patch cabloycluster shop --type=json --patch='[{step}]'")
}
