//! Reads what people see: `kubectl get`, `cabloy status` and the operator's metrics.

use super::one_commit::Change;
use super::{
    Kind, Operation, World,
    truth::{Says, View},
};

/// Prints the metrics of each pod of the operator. Only the one that works has states.
const METRICS: &str = "for pod in $(kubectl get pods --namespace=cabloy-system --output=jsonpath={.items[*].metadata.name}); do
  kubectl get --raw=/api/v1/namespaces/cabloy-system/pods/$pod:8080/proxy/metrics --request-timeout=5s || true
done";

/// Returns the view of each observer, or the output of one that shows no schedule.
pub(super) async fn read(world: &World) -> [Result<View, String>; 3] {
    let output = async |command: &str| {
        let output = world.shell(command).await;
        format!("{}{}", output.stdout, output.stderr)
    };
    let schedule = world.app.map_or("report", |_| "app/shop-jobs.report");
    let resource = format!("resource=\"{}/shop\"", world.stage.namespace());
    let table_output = output("kubectl get cabloycluster shop --output=wide").await;
    let status_output = output("cabloy status").await;
    // The results of native schedules are lost with the queues, and a daily one gets no new result during the test.
    // Before an adoption, it runs in a pod that records no result.
    let lacks_result =
        |operation: &Operation| operation.loses_jobs() || operation.kind == Kind::Adopt;
    let mut operations = world.steps.iter().flat_map(|step| &step.operations);
    let not_due = if operations.any(lacks_result) {
        daily_without_result(&status_output)
    } else {
        0
    };
    [
        table(&table_output, not_due, adds_schedule(world)),
        status(&status_output, schedule),
        metrics(&output(METRICS).await, &resource, schedule),
    ]
}

/// Returns whether the current step adds a schedule. Its state is rightly unknown until a leader has read the edit.
fn adds_schedule(world: &World) -> bool {
    let edits = |operation: &Operation| operation.changes.contains(&Change::Schedule);
    let first = world
        .steps
        .iter()
        .position(|step| step.operations.iter().any(edits));
    first.is_some_and(|index| index + 1 == world.steps.len())
}

/// Returns the cell of a table. Each column starts where its title does.
fn cell<'a>(titles: &str, row: &'a str, title: &str) -> Option<&'a str> {
    row.get(titles.find(title)?..)?.split("   ").next()
}

fn daily_without_result(status: &str) -> usize {
    status
        .lines()
        .filter(|row| row.contains(" every 24h "))
        .filter(|row| row.contains("not run yet"))
        .count()
}

/// Reads the column SCHEDULES of `kubectl get`. `not_due` is the number of schedules that cannot have a result yet.
fn table(output: &str, not_due: usize, has_new_schedule: bool) -> Result<View, String> {
    let text = format!("kubectl get:\n{output}");
    let (titles, row) = output.split_once('\n').ok_or(&text)?;
    let others: Vec<_> = cell(titles, row, "SCHEDULES")
        .filter(|summary| summary.contains(" ok"))
        .ok_or(&text)?
        .split(", ")
        .skip(1)
        .collect();
    let waits = |part: &&str| {
        part.ends_with("running")
            || part.ends_with("not run yet")
            || (has_new_schedule && *part == "1 unknown")
    };
    let says = match others[..] {
        [] => Says::Ok,
        [only] if only == format!("{not_due} not run yet") => Says::Ok,
        _ if others.iter().all(waits) => Says::Wait,
        [only] if only.ends_with("unknown") && cell(titles, row, "LEADER") == Some("") => {
            Says::NoLeader
        }
        _ => Says::Alarm,
    };
    let is_well = cell(titles, row, "READY") == Some("True");
    Ok(View {
        text,
        says,
        is_well,
    })
}

fn status(output: &str, schedule: &str) -> Result<View, String> {
    let text = format!("cabloy status:\n{output}");
    let line = |start: &str| output.lines().find(|line| line.starts_with(start));
    let (titles, row) = line("SCHEDULE")
        .zip(line(&format!("{schedule} ")))
        .ok_or(&text)?;
    let says = match cell(titles, row, "RESULT").ok_or(&text)? {
        result if result.starts_with("ok") => Says::Ok,
        "UNKNOWN" if line("shop ").is_some_and(|row| row.contains("no leader")) => Says::NoLeader,
        // What needs attention is in capitals.
        result if result.starts_with(char::is_uppercase) => Says::Alarm,
        _ => Says::Wait,
    };
    let is_well = line("shop ").is_some_and(|row| row.split_whitespace().nth(1) == Some("ok"));
    Ok(View {
        text,
        says,
        is_well,
    })
}

fn metrics(output: &str, resource: &str, schedule: &str) -> Result<View, String> {
    let is_ours =
        |line: &&str| line.contains(resource) || line.starts_with("cabloy_operator_resources");
    let lines: Vec<_> = output.lines().filter(is_ours).collect();
    let text = format!("metrics:\n{}", lines.join("\n"));
    let report = lines
        .iter()
        .find(|line| line.contains(&format!("schedule=\"{schedule}\"")));
    let state = report.and_then(|line| line.split("state=\"").nth(1)?.split('"').next());
    let says = match state.ok_or(&text)? {
        "Ok" => Says::Ok,
        "Running" | "Cancelled" | "NotRunYet" => Says::Wait,
        "Unknown" if text.contains("reason=\"NoLeader\"") => Says::NoLeader,
        _ => Says::Alarm,
    };
    // It is a share, and the neighbour counts too.
    let is_well = !lines
        .iter()
        .any(|line| line.starts_with("cabloy_operator_resources_ready 0."));
    Ok(View {
        text,
        says,
        is_well,
    })
}
