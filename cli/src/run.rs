//! `cabloy run`: runs a schedule or a startup task now, and waits for the result.

use std::time::{Duration, Instant};

use cabloy_crds::agent_status::{StartupState, Verdict};
use cabloy_crds::task_id::{TaskId, TaskRevision};
use clap::Args;
use jiff::{Timestamp, tz::TimeZone};
use serde_json::json;

use crate::{
    app::App,
    cluster::ClusterArgs,
    failure::Failure,
    schedule::Schedule,
    text::{self, Output},
    user_request::{self, UserRequest},
};

/// Interval between two reads of the result.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Time after which the command says why the run has not started.
const EXPLAIN_AFTER: Duration = Duration::from_secs(15);

/// Time for which reads may fail. Until then, another pod may lead.
const MAX_SILENCE: Duration = Duration::from_secs(30);

/// Options of `cabloy run`.
#[derive(Debug, Args)]
pub struct RunArgs {
    /// Name of a schedule, or startup/NAME for a startup task
    name: String,
    /// Run the tick of this time again, such as 2026-12-17T03:00. The app gets the old time
    #[arg(long, value_name = "TIME")]
    tick: Option<String>,
    /// Do not wait for the result
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Print only the result. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// Runs the command.
pub async fn run(args: RunArgs) -> Result<(), Failure> {
    let zone = text::local_zone();
    let tick = args
        .tick
        .map(|text| {
            text::parse_time(&text, &zone).ok_or_else(|| {
                Failure::Usage(format!(
                    "{text:?} is no time: write one such as 2026-12-17T03:00 or 2026-12-17T03:00:00Z"
                ))
            })
        })
        .transpose()?;
    let doctor = args.cluster.command("doctor");
    let cluster = args.cluster.connect().await?;
    let id = user_request::id(&cluster.user().await, Timestamp::now());
    let request = request(args.name, tick, id.clone())?;
    if let UserRequest::Run { schedule, .. } | UserRequest::Tick { schedule, .. } = &request
        // A user who may only patch the resource can still ask for a run.
        && let Ok(app) = cluster.read(&cluster.resource().await?, 1).await
        && let Ok(shards) = app.shards(schedule)
        && let Some(warning) = shards.into_iter().find_map(Schedule::open_run_warning)
    {
        eprintln!("{}", text::harmless(&warning));
    }
    cluster.request(&request).await?;
    let print = |text: &str| {
        if args.output.is_none() {
            print(&zone, text);
        }
    };
    let print_result = |state: &str, message: &str| match args.output {
        None => Ok(()),
        Some(Output::Json) => {
            text::print_json(&json!({ "id": id, "state": state, "message": message }))
        }
    };
    print(&format!("asked for, as {id}"));
    if args.no_wait {
        return print_result("Requested", "");
    }

    let asked = Instant::now();
    let (mut seen, mut last_read, mut has_explained) = (Progress::Waiting, asked, false);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let read = async {
            let resource = cluster.resource().await?;
            let app = cluster.read(&resource, 1).await?;
            // The operator's summary has no ids of runs. Until another pod leads, nothing else can be read.
            match (&app.summary_only, &request) {
                (Some(why), UserRequest::Run { .. } | UserRequest::Tick { .. }) => {
                    Err(Failure::Cluster(format!(
                        "the run was asked for, but its result cannot be read: {why}"
                    )))
                }
                _ => Ok(app),
            }
        };
        let app = match read.await {
            Ok(app) => app,
            Err(_) if last_read.elapsed() < MAX_SILENCE => continue,
            Err(failure) => return Err(failure),
        };
        last_read = Instant::now();
        let progress = progress(&app, &request);
        if progress != seen {
            match &progress {
                Progress::Waiting => {}
                Progress::Runs { attempt, deadline } => {
                    let until = deadline.map(|it| format!(", until {}", clock(it, &zone)));
                    let until = until.unwrap_or_default();
                    print(&format!("runs, attempt {attempt}{until}"));
                }
                Progress::Done => {
                    print("ok");
                    return print_result("Done", "");
                }
                Progress::Failed(why) => {
                    print(&format!("FAILED {why}"));
                    print_result("Failed", why)?;
                    return Err(Failure::Shown);
                }
            }
            seen = progress;
        }
        if seen == Progress::Waiting && !has_explained && asked.elapsed() > EXPLAIN_AFTER {
            has_explained = true;
            let why = match &app.leader {
                Some(leader) => format!("the agent in pod {} has not read the request", leader.pod),
                None => "no pod leads".to_owned(),
            };
            print(&format!("waits: {why}; `{doctor}` shows problems"));
        }
    }
}

/// Returns the request for a schedule, or for `startup/<task>`.
fn request(name: String, tick: Option<Timestamp>, id: String) -> Result<UserRequest, Failure> {
    Ok(match (TaskId::parse(&name), tick) {
        (TaskId::Startup(_), Some(_)) => {
            return Err(Failure::Usage(
                "a startup task has no ticks: remove --tick".into(),
            ));
        }
        (TaskId::Startup(task), None) => UserRequest::Startup {
            task: task.to_owned(),
            id,
        },
        (_, Some(tick)) => UserRequest::Tick {
            schedule: name,
            tick,
            id,
        },
        (_, None) => UserRequest::Run { schedule: name, id },
    })
}

/// Prints a line with the time of this computer.
fn print(zone: &TimeZone, text: &str) {
    text::print(&format!("{}  {text}\n", clock(Timestamp::now(), zone)));
}

fn clock(time: Timestamp, zone: &TimeZone) -> String {
    time.to_zoned(zone.clone()).strftime("%H:%M:%S").to_string()
}

/// Progress of a requested run.
#[derive(Debug, PartialEq, Eq)]
enum Progress {
    Waiting,
    Runs {
        attempt: u32,
        deadline: Option<Timestamp>,
    },
    Done,
    Failed(String),
}

fn progress(app: &App, request: &UserRequest) -> Progress {
    match request {
        UserRequest::Run { schedule, id } | UserRequest::Tick { schedule, id, .. } => {
            run_progress(app, schedule, id)
        }
        UserRequest::Startup { task, id } => startup_progress(app, task, id),
        UserRequest::Cancel { .. }
        | UserRequest::Suspend(_)
        | UserRequest::Resume(_)
        | UserRequest::Rewind { .. } => Progress::Done,
    }
}

/// Returns the progress of all shards. The run has ended only when each of them has.
fn run_progress(app: &App, name: &str, id: &str) -> Progress {
    let Ok(shards) = app.shards(name) else {
        return Progress::Failed("the schedule was removed".into());
    };
    let (mut failures, mut open) = (Vec::new(), None);
    for shard in shards {
        match shard_progress(shard, id) {
            Progress::Done => {}
            Progress::Failed(why) if shard.name == name => failures.push(why),
            Progress::Failed(why) => failures.push(format!("{} {why}", shard.name)),
            Progress::Waiting => open = open.or(Some(Progress::Waiting)),
            runs @ Progress::Runs { .. } => open = Some(runs),
        }
    }
    let failed = (!failures.is_empty()).then(|| Progress::Failed(failures.join("; ")));
    open.or(failed).unwrap_or(Progress::Done)
}

fn shard_progress(schedule: &Schedule, id: &str) -> Progress {
    let is_it = |trigger: &Option<String>, backfill: &Option<String>| {
        [trigger, backfill].into_iter().flatten().any(|it| it == id)
    };
    let mut results = schedule.results.iter();
    if let Some(result) = results.find(|it| is_it(&it.trigger, &it.backfill)) {
        return match result.verdict {
            Verdict::Done => Progress::Done,
            _ => Progress::Failed(format!("{}: {}", result.reason, result.message)),
        };
    }
    let mut runs = schedule.runs.iter();
    runs.find(|it| is_it(&it.trigger, &it.backfill))
        .map_or(Progress::Waiting, |run| Progress::Runs {
            attempt: run.attempt,
            deadline: Some(run.deadline),
        })
}

/// The revision of a repeated task ends with the id.
fn startup_progress(app: &App, task: &str, id: &str) -> Progress {
    let is_it = |revision: &str| TaskRevision::parse(revision).rerun == Some(id);
    let task = app
        .startups
        .iter()
        .find(|it| it.name == task && it.revision.as_deref().is_some_and(is_it));
    let Some(task) = task else {
        return Progress::Waiting;
    };
    match task.state {
        StartupState::Pending => Progress::Waiting,
        StartupState::Running => Progress::Runs {
            attempt: task.attempt.and_then(|it| it.try_into().ok()).unwrap_or(1),
            deadline: None,
        },
        StartupState::Done => Progress::Done,
        StartupState::Failed => Progress::Failed(task.message.clone().unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::state;

    #[test]
    fn a_run_is_followed_by_its_id() {
        let mut app = state(&json!({}));
        let request = |id: &str| UserRequest::Run {
            schedule: "restock".into(),
            id: id.into(),
        };
        let ours = request("zhen.20261217T021500Z");
        assert_eq!(progress(&app, &request("other")), Progress::Waiting);
        assert!(matches!(
            progress(&app, &ours),
            Progress::Runs { attempt: 1, .. }
        ));

        let result = &mut app.schedules[1].results[0];
        result.trigger = Some("zhen.20261217T021500Z".into());
        assert_eq!(progress(&app, &ours), Progress::Done);
        let result = &mut app.schedules[1].results[0];
        (result.verdict, result.reason) = (Verdict::Failed, "ServerError".into());
        assert_eq!(
            progress(&app, &ours),
            Progress::Failed("ServerError: ".into())
        );
    }

    #[test]
    fn a_startup_task_is_followed_by_its_revision() {
        let mut app = state(&json!({}));
        app.startups = serde_json::from_value(json!([
            { "name": "migrate", "revision": "v42~a", "state": "Done" },
        ]))
        .unwrap();
        let request = |id: &str| UserRequest::Startup {
            task: "migrate".into(),
            id: id.into(),
        };
        assert_eq!(progress(&app, &request("a")), Progress::Done);
        assert_eq!(progress(&app, &request("b")), Progress::Waiting);
    }

    #[test]
    fn a_run_of_all_shards_ends_with_the_last_one_and_fails_with_any() {
        let of = |third, name| run_progress(&crate::fixtures::sharded(third).1, name, "m");
        assert!(matches!(of(None, "cleanup"), Progress::Runs { .. }));
        assert_eq!(
            of(Some("Done"), "cleanup"),
            Progress::Failed("cleanup.1of3 ServerError: ".into())
        );
        assert_eq!(of(None, "cleanup.0of3"), Progress::Done);
    }
}
