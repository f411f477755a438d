//! `cabloy run`: runs a schedule or a startup task now, and waits for the result.

mod progress;

use std::time::{Duration, Instant};

use anyhow::anyhow;
use cabloy_crds::resource::CabloyCluster;
use cabloy_diagnosis::texts::EN;
use cabloy_model::message::Suggestion;
use cabloy_model::remedy::Remedy;
use cabloy_model::request::{Request, new_id, unused_id};
use cabloy_model::syntax::invocation::Invocation;
use cabloy_model::task_id::TaskId;
use clap::Args;
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::json;

use self::progress::{Progress, ProgressTracker};
use crate::cluster::{Cluster, ClusterArgs};
use crate::exit_code::{Failure, needs_takeover};
use crate::format;
use crate::leader_wait::{
    MAX_READ_OUTAGE, POLL_INTERVAL, read_with_leader, wait_before_poll, warn_if_operator_is_down,
};
use crate::model::app::App;
use crate::model::failed_ticks::Repair;
use crate::model::schedule::Schedule;
use crate::terminal::{self, Output, Styled};
use crate::user_request::{self, UserRequest};

/// Time after which the command says why the run has not started.
const EXPLAIN_AFTER: Duration = Duration::from_secs(15);

/// Maximum time in which the leader learns from the operator why an app has ended.
const CAUSE_DELAY: Duration = Duration::from_secs(10);

/// Options of `cabloy run`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct RunArgs {
    /// Name of a schedule, or startup/NAME for a startup task
    name: String,
    /// Run the tick of this time again, such as 2026-12-17T03:00. The app gets the old time
    #[arg(long, value_name = "TIME")]
    tick: Option<String>,
    /// Run all ticks from this time on again, one after another
    #[arg(long, value_name = "TIME", requires = "to", conflicts_with = "tick")]
    from: Option<String>,
    /// End of that range. A tick at this time does not run
    #[arg(long, value_name = "TIME", requires = "from")]
    to: Option<String>,
    /// List the failed and missed ticks, and repeat them. Finished shards and tenants do not run again.
    /// With --tick, only that one
    #[arg(long, conflicts_with_all = ["from", "to"])]
    failed: bool,
    /// Only list them
    #[arg(long, requires = "failed")]
    dry_run: bool,
    /// Do not ask before repeating ticks that a later success may have covered
    #[arg(long, requires = "failed")]
    yes: bool,
    /// Do not wait for the result
    #[arg(long)]
    no_wait: bool,
    /// Stop waiting after this time, such as 10m, with exit code 4. The run continues. Default: no limit, as with 0
    #[arg(long, value_name = "DURATION", value_parser = format::parse_timeout)]
    #[arg(conflicts_with = "no_wait")]
    timeout: Option<Duration>,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Print only the result. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

impl RunArgs {
    /// Prints a line with the time of this computer.
    fn print(&self, text: &str) {
        self.print_styled(text.into());
    }

    fn print_styled(&self, text: Styled) {
        if self.output.is_none() {
            Styled::from(format!("{}  ", clock(Timestamp::now())))
                .then(text)
                .then("\n")
                .print();
        }
    }

    /// Asks a person whether to repeat ticks that a later success may have covered. A script is not asked.
    async fn confirm_repeat(&self, runs: usize) -> Result<bool, Failure> {
        if self.yes || self.output.is_some() || !terminal::is_interactive() {
            return Ok(true);
        }
        let ticks = EN.ticks(runs as u64);
        terminal::confirm(&format!("Their work may be done twice. Run {ticks}?")).await
    }

    /// Says how many failed ticks a repair leaves out, and where they are.
    fn left_out(&self, repair: &Repair<'_>) -> Option<String> {
        let unlisted = EN.unlisted_ticks(repair.unlisted)?;
        let history = Invocation::new("history", &[&self.name]).with(["--failed"]);
        let history = self.cluster.command(&history);
        Some(format!("{unlisted}; list them: {history}"))
    }

    fn print_result(&self, id: &str, state: &str, message: &str) -> Result<(), Failure> {
        match self.output {
            None => Ok(()),
            Some(output) => output.print(&json!({ "id": id, "state": state, "message": message })),
        }
    }
}

pub async fn run(args: RunArgs) -> Result<(), Failure> {
    let zone = format::local_zone();
    let time = |text: &Option<String>| {
        let invalid = |text| {
            Failure::Usage(format!(
                "{text:?} is no time: write one such as 2026-12-17T03:00 or 2026-12-17T03:00:00Z"
            ))
        };
        let parse = |text| format::parse_time(text, &zone).ok_or_else(|| invalid(text));
        text.as_deref().map(parse).transpose()
    };
    let tick = time(&args.tick)?;
    let range = time(&args.from)?.zip(time(&args.to)?);

    let cluster = args.cluster.connect().await?;
    let user = cluster.user().await;
    let mut id = new_id(&user, Timestamp::now());
    let mut request = request(&args.name, tick, range, id.clone())?;
    let resource = cluster.resource().await?;
    let mut runs = None;
    let mut left_out = None;
    if args.failed {
        let app = read_with_leader(&cluster, &args.name).await?;
        let repair = select_repair(&app, &resource, &args.name, tick)?;
        left_out = args.left_out(&repair);
        let lines = repair.lines(&EN, &zone);
        for line in &lines {
            args.print(&format!("{}: {line}", EN.failed_ticks));
        }
        if args.dry_run && (left_out.is_some() || !lines.is_empty()) {
            if let Some(text) = &left_out {
                args.print(text);
            }
            let lines: Vec<_> = lines.into_iter().chain(left_out).collect();
            return args.print_result(&id, "Listed", &lines.join("\n"));
        }
        let Some((from, to)) = repair.period() else {
            if let Some(left_out) = left_out {
                return Err(Failure::No(anyhow!("nothing was run: {left_out}")));
            }
            args.print(&format!(
                "no tick of {} has failed or was missed, so nothing runs",
                args.name
            ));
            return args.print_result(&id, "Done", "no tick is undone");
        };
        if let Some(text) = &left_out {
            args.print(text);
        }
        if repair.may_be_covered() && !args.confirm_repeat(repair.runs()).await? {
            let dismiss = args
                .cluster
                .command(&Invocation::new("dismiss", &[&args.name]));
            return Err(Failure::No(anyhow!(
                "nothing was run; --tick runs one tick; to clear the list: {dismiss}"
            )));
        }
        request = Request::repair(args.name.clone(), id.clone(), from, to);
        runs = Some(repair.runs());
    }
    // A failed read only omits the warning, so a user who may only patch the resource can still request a run.
    if let Ok(app) = cluster.read(&resource, 1).await
        && let Ok(shards) = app.shards(&args.name)
        && let Some(warning) = shards.into_iter().find_map(Schedule::open_run_warning)
    {
        eprintln!("{}", terminal::sanitize(&warning));
    }
    cluster
        .request_with(|current| {
            id = unused_id(current.annotations(), &args.name, &user, Timestamp::now());
            request.set_id(&id);
            UserRequest::Add(request.clone())
        })
        .await?;
    args.print(&format!("asked for, as {id}"));
    warn_if_operator_is_down(&cluster).await;
    if args.no_wait {
        return args.print_result(&id, "Requested", left_out.as_deref().unwrap_or_default());
    }
    let result = Box::pin(async {
        let tracker = ProgressTracker::new(&request, &resource)?.expecting(runs);
        follow(&args, &cluster, &request, tracker, left_out.as_deref()).await
    });
    await_result(&args, &id, result).await
}

/// Returns the failed ticks of a schedule, or only `tick`.
fn select_repair<'a>(
    app: &'a App,
    resource: &CabloyCluster,
    name: &str,
    tick: Option<Timestamp>,
) -> Result<Repair<'a>, Failure> {
    let all = Repair::find(app, name)?;
    let Some(tick) = tick else {
        return Ok(all);
    };
    if all.surrounds(tick) {
        let plan = user_request::plan(resource, name, app.read_at)?;
        user_request::check_tick(&plan, tick, app.read_at)?;
    }
    let one = all.only(tick);
    if one.runs() == 0 {
        return Err(Failure::No(anyhow!(
            "this tick of {name} is not listed as failed or missed: remove --failed to run it again"
        )));
    }
    Ok(one)
}

/// Waits for the result of a stored request. Only a run that has failed ends with the code of a failure.
async fn await_result(
    args: &RunArgs,
    id: &str,
    result: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let result = match args.timeout {
        Some(limit) if !limit.is_zero() => tokio::time::timeout(limit, result).await,
        _ => Ok(result.await),
    };
    let history = args
        .cluster
        .command(&Invocation::new("history", &[&args.name]));
    let advice = format!("The request stays, so do not repeat it. Its result: {history}");
    let why = match result {
        Err(_) => "the run has no result within the timeout".to_owned(),
        Ok(Err(Failure::No(error))) => format!("{error:#}"),
        Ok(Err(Failure::Cluster(why))) => return Err(Failure::Cluster(format!("{why}\n{advice}"))),
        Ok(ended) => return ended,
    };
    args.print_result(id, "Requested", &why)?;
    Err(Failure::Pending(format!("{why}\n{advice}")))
}

/// Prints the progress of a request until its end. `left_out` names the failed ticks that it does not repeat.
async fn follow(
    args: &RunArgs,
    cluster: &Cluster,
    request: &Request,
    mut tracker: ProgressTracker<'_>,
    left_out: Option<&str>,
) -> Result<(), Failure> {
    if args.output.is_none() {
        tracker.zone = Some(format::local_zone());
    }
    let requested_at = Instant::now();
    let doctor = args.cluster.doctor();
    let (_, id) = request.run().unwrap_or_default();
    let print = |text: &str| args.print(text);
    let mut seen = Progress::Waiting;
    let mut last_read = requested_at;
    let mut has_explained = false;
    loop {
        wait_before_poll(requested_at).await;
        let app = match read_app(cluster, request).await {
            Ok(app) => app,
            Err(_) if last_read.elapsed() < MAX_READ_OUTAGE => continue,
            Err(failure) => return Err(failure),
        };
        last_read = Instant::now();
        let mut progress = tracker.progress(&app);
        if let Progress::Failed(why) = &mut progress {
            let limit = time_for_cause(args.timeout, requested_at.elapsed());
            let update = Box::pin(add_cause(cluster, request, &mut tracker, why));
            // The app may not have ended at all. Then the failure keeps its message.
            let _ = tokio::time::timeout(limit, update).await;
        }
        if progress != seen {
            match &progress {
                Progress::Waiting => {}
                Progress::Range(bar) => print(bar),
                Progress::Runs { attempt, deadline } => {
                    let limit = deadline.map_or_default(|deadline| {
                        format!(", for at most {}", format::span(Timestamp::now(), deadline))
                    });
                    print(&format!("runs, attempt {attempt}{limit}"));
                }
                Progress::Done => {
                    if let Some(bar) = tracker.bar() {
                        print(&bar);
                    }
                    print("ok");
                    if let Some(text) = left_out {
                        print(text);
                    }
                    return args.print_result(id, "Done", left_out.unwrap_or_default());
                }
                Progress::Needless(why) => {
                    print(&format!("ok: {why}"));
                    return args.print_result(id, "Done", why);
                }
                Progress::Failed(why) => {
                    args.print_styled(Styled::alarm("failed").then(format!(" {why}")));
                    let log = Suggestion::new(
                        EN.to_read_log,
                        Remedy::RunLog {
                            task: args.name.clone(),
                        },
                    );
                    if let Some(line) = log.line(&args.cluster.place(&app)) {
                        print(&line);
                    }
                    args.print_result(id, "Failed", why)?;
                    return Err(Failure::Shown);
                }
            }
            has_explained |= progress != Progress::Waiting;
            seen = progress;
        }
        if seen == Progress::Waiting && !has_explained && requested_at.elapsed() > EXPLAIN_AFTER {
            has_explained = true;
            let why = waiting_cause(&app, &args.name);
            print(&format!("waits: {why}; to see problems: {doctor}"));
        }
    }
}

/// Explains why the run of a request has not started.
fn waiting_cause(app: &App, name: &str) -> String {
    let shards = app.shards(name).unwrap_or_default();
    let reported = shards
        .iter()
        .find_map(|shard| shard.retry_in(&format::local_zone()));
    match (reported, &app.leader) {
        (Some(cause), _) => cause,
        (None, Some(leader)) => format!("the agent in pod {} has not read the request", leader.pod),
        (None, None) => "no pod leads".to_owned(),
    }
}

/// Returns how long a failed run may wait for its cause. `--timeout` must not hide the failure.
fn time_for_cause(timeout: Option<Duration>, elapsed: Duration) -> Duration {
    match timeout {
        Some(limit) if !limit.is_zero() => {
            CAUSE_DELAY.min(limit.saturating_sub(elapsed + POLL_INTERVAL))
        }
        _ => CAUSE_DELAY,
    }
}

/// Updates the message of a failure for as long as the end of an app may still explain it.
async fn add_cause(
    cluster: &Cluster,
    request: &Request,
    tracker: &mut ProgressTracker<'_>,
    why: &mut String,
) {
    while tracker.awaits_cause() {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Ok(app) = read_app(cluster, request).await
            && let Progress::Failed(newer) = tracker.progress(&app)
        {
            *why = newer;
        }
    }
}

/// Reads the app. Fails if its state cannot show the result of `request`.
async fn read_app(cluster: &Cluster, request: &Request) -> Result<App, Failure> {
    let resource = cluster.resource().await?;
    let app = cluster.read(&resource, 1).await?;

    // Only the leader reports the ids of runs. The operator's summary has none.
    let needs_leader = matches!(
        request,
        Request::Trigger(..) | Request::Backfill(..) | Request::Repair(..)
    );
    if needs_leader && let Some(why) = &app.summary_only {
        return Err(Failure::Cluster(format!(
            "the run was asked for, but its result cannot be read: {why}"
        )));
    }
    Ok(app)
}

/// Returns the request for a schedule, or for `startup/<task>`.
fn request(
    name: &str,
    tick: Option<Timestamp>,
    range: Option<(Timestamp, Timestamp)>,
    id: String,
) -> Result<Request, Failure> {
    match (TaskId::parse(name), tick, range) {
        (TaskId::Startup(task), None, None) => Ok(Request::Rerun(task.into(), id)),
        (TaskId::Startup(_), ..) => Err(Failure::Usage(
            "a startup task has no ticks: remove --tick, --from and --to".into(),
        )),
        (TaskId::Native(_), Some(_), _) | (TaskId::Native(_), _, Some(_)) => {
            Err(needs_takeover("run a past tick"))
        }
        (_, Some(tick), _) => Ok(user_request::tick(name.into(), id, tick)),
        (_, _, Some((from, to))) => Ok(Request::backfill(name.into(), id, from, to)),
        _ => Ok(Request::Trigger(name.into(), id)),
    }
}

fn clock(time: Timestamp) -> String {
    time.to_zoned(format::local_zone())
        .strftime("%H:%M:%S")
        .to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_for_a_cause_ends_before_the_timeout() {
        for (timeout, expected) in [(None, 10), (Some(0), 10), (Some(9), 3), (Some(5), 0)] {
            let time = time_for_cause(timeout.map(Duration::from_secs), Duration::from_secs(5));
            assert_eq!(time.as_secs(), expected);
        }
    }

    #[test]
    fn one_tick_is_repaired_only_if_it_is_a_tick_and_has_failed() {
        let resource = crate::fixtures::shop(&json!({}));
        let mut app = crate::fixtures::state(&json!({}));
        let range =
            json!({"first": "2026-12-17T02:00:00Z", "last": "2026-12-17T02:02:30Z", "ticks": 6});
        let list = json!({"ranges": [range], "unlisted": 8});
        app.schedules[1].failed_ticks = serde_json::from_value(list).unwrap();
        for (time, expected) in [
            (None, "6 runs, 8 left out"),
            (Some("02:01:00"), "1 runs, 0 left out"),
            (Some("02:01:01"), "had no tick at"),
            (Some("02:03:00"), "is not listed"),
        ] {
            let tick = time.map(|time| format!("2026-12-17T{time}Z").parse().unwrap());
            let answer = match select_repair(&app, &resource, "restock", tick) {
                Ok(repair) => format!("{} runs, {} left out", repair.runs(), repair.unlisted),
                Err(failure) => failure.to_string(),
            };
            assert!(answer.contains(expected), "{answer}");
        }
    }
}
