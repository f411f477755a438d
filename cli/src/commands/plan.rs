//! `cabloy plan`: shows what an edit changes, and which pods restart. It changes nothing.
//!
//! It runs the operator's own steps on this computer, and sends their writes as dry runs.

mod moves;
mod schedule_advice;
mod unused_roles;

use std::collections::BTreeMap;
use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
};

use anyhow::anyhow;
use cabloy_crds::{
    CabloyCluster,
    agent_config::{RedisClient, Schedule},
    enums::StartupRun,
    object_names::FIELD_MANAGER,
    resource::StartupTask,
};
use cabloy_operator::observe_once;
use cabloy_plan::{
    ObservedState, Prepared, Requests, ResolvedRole, Settings, StoredCluster, ValidatedCluster,
    WorkloadNotice, WorkloadPlan, WorkloadRef, build, test_edit,
};
use clap::{Args, ValueEnum};
use jiff::{Timestamp, tz::TimeZone};
use kube::api::DynamicObject;
use kube::{
    Api, Resource as _, ResourceExt as _,
    api::{Patch, PatchParams},
};
use serde_json::{Value, json};

use crate::cluster::{Cluster, ClusterArgs, failure, with_spec};
use crate::exit_code::Failure;
use crate::format::cron::in_words;
use crate::manifest::{self, Manifest};
use crate::model::app::validated;
use crate::model::schedule::next_ticks;
use crate::spec_diff::differences;
use crate::terminal;

const REFUSED: &str = "the API server refuses the file";

/// Number of coming ticks that are shown for a changed schedule.
const NEXT_TICKS: usize = 3;

/// Options of `cabloy plan`.
#[derive(Debug, Args)]
pub struct PlanArgs {
    /// File with the app's resource. `-` is the standard input
    #[arg(required_unless_present = "filename")]
    file: Option<PathBuf>,
    /// The same file, as kubectl takes it
    #[arg(short, long, value_name = "FILE", conflicts_with = "file")]
    filename: Option<PathBuf>,
    /// Check the file without a cluster
    #[arg(long)]
    offline: bool,
    /// Output format
    #[arg(short, long)]
    output: Option<Output>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl PlanArgs {
    fn path(&self) -> &Path {
        // The parser requires one of the two.
        let given = self.file.as_deref().or(self.filename.as_deref());
        given.unwrap_or(Path::new("-"))
    }
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Output {
    /// The changes, for scripts
    Json,
    /// All objects that the operator would write
    Yaml,
}

pub async fn run(args: PlanArgs) -> Result<(), Failure> {
    let now = Timestamp::now();
    let file = args.path().display();
    let text = manifest::text(args.path())
        .map_err(|error| Failure::Usage(format!("{file} cannot be read: {error}")))?;
    let manifest = Manifest::find(
        args.path(),
        &text,
        args.cluster.app.as_deref(),
        manifest::Grammar::Kubectl,
    )
    .map_err(|error| error.in_file(args.path()))?;
    let input = Input {
        path: args.path(),
        manifest,
        now,
    };
    if args.offline {
        plan_offline(&args, &input)
    } else {
        plan_in_cluster(&args, &input).await
    }
}

/// The user's file. Its methods run the operator's steps, and report mistakes with their lines.
struct Input<'a> {
    path: &'a Path,
    manifest: Manifest,
    now: Timestamp,
}

impl Input<'_> {
    fn refused(&self, mistakes: &[String]) -> Failure {
        manifest::refused(self.path, mistakes)
    }

    fn validate(&self, resource: &CabloyCluster) -> Result<ValidatedCluster, Failure> {
        validated(resource, self.now)
            .map_err(|errors| self.refused(&self.manifest.mistakes(&errors)))
    }

    fn build(
        &self,
        planned: &ValidatedCluster,
        observed: &ObservedState,
        settings: &Settings,
    ) -> Result<Prepared, Failure> {
        build(planned, observed, settings)
            .map_err(|error| self.refused(&self.manifest.mistakes(&[error])))
    }
}

/// Shows what the file would do in an empty cluster.
fn plan_offline(args: &PlanArgs, input: &Input<'_>) -> Result<(), Failure> {
    let resource = input
        .manifest
        .cluster()
        .map_err(|mistakes| input.refused(&mistakes))?;
    let planned = input.validate(&resource)?;
    let observed = ObservedState::default();
    let requests = Requests {
        annotations: &BTreeMap::new(),
        accepted: &[],
    };
    let planned = test_edit(planned, requests, &observed);
    let prepared = input.build(&planned, &observed, &Settings::default())?;

    let mut rows = effects(None, &planned, input.now);
    rows.extend(warnings(&planned, &input.manifest));
    rows.extend(schedule_advice::advice(&planned, &observed));
    show(args, &planned, None, &rows, &prepared)
}

/// Compares the file with the resource and the workloads in the cluster.
async fn plan_in_cluster(args: &PlanArgs, input: &Input<'_>) -> Result<(), Failure> {
    let manifest = &input.manifest;
    let now = input.now;
    let object = manifest
        .checked_json()
        .map_err(|mistakes| input.refused(&mistakes))?;
    let object: Value = serde_json::from_str(&object).map_err(anyhow::Error::from)?;
    let mut cluster = args.cluster.connect().await?;
    if args.cluster.namespace.is_none()
        && let Some(namespace) = object["metadata"]["namespace"].as_str()
    {
        namespace.clone_into(&mut cluster.namespace);
    }
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    let live = cluster.apps().get_opt(name).await.map_err(failure)?;
    let mut resource = match admit(&cluster, object, live.as_ref()).await {
        // The API server names no lines. So prefer the messages of our own check, which has the same rules.
        Err(Failure::No(error)) => {
            return Err(manifest.cluster().map_or_else(
                |mistakes| anyhow!("{REFUSED}:\n  {}", mistakes.join("\n  ")).into(),
                |_| error.into(),
            ));
        }
        admitted => admitted?,
    };
    if live.is_none() {
        resource.metadata.uid = Some("plan".to_owned());
    }
    let planned = input.validate(&resource)?;
    let observed = observe_once(&cluster.client, &resource).await;
    let (observed, settings) = observed.map_err(|error| Failure::Cluster(error.to_string()))?;
    let prepared = input.build(&planned, &observed, &settings)?;
    let live = live.and_then(|live| Some(with_spec(&live, live.spec().ok()?)));
    let mut rows = live
        .as_ref()
        .map_or_else(Vec::new, |live| edits(live, &resource));
    let before = live.and_then(|live| validated(&live, now).ok());
    rows.extend(effects(before.as_ref(), &planned, now));
    rows.extend(
        moves::describe(&planned, &observed, &prepared.moves)
            .into_iter()
            .map(|(role, text)| ["Moves".into(), role, text]),
    );
    rows.extend(warnings(&planned, manifest));
    rows.extend(migration_warnings(&prepared));
    let warning = moves::generic_app_warning(&planned, &prepared.moves);
    rows.extend(warning.map(|warning| ["Warnings".into(), "redis".into(), warning]));
    let hint = before.and_then(|before| moves::test_hint(&before, &planned));
    rows.extend(hint.map(|hint| ["Hints".into(), "redis".into(), hint]));
    rows.extend(schedule_advice::advice(&planned, &observed));
    let (pods, error) = pods(&cluster, &observed, &prepared).await;
    rows.extend(pods);
    show(args, &planned, Some(&cluster), &rows, &prepared)?;
    error.map_or(Ok(()), |error| Err(failure(error)))
}

/// Lets the API server check the resource, and returns it as the server would store it.
async fn admit(
    cluster: &Cluster,
    mut object: Value,
    live: Option<&StoredCluster>,
) -> Result<CabloyCluster, Failure> {
    let apps = CabloyCluster::url_path(&(), Some(&cluster.namespace));
    let query = "dryRun=All&fieldValidation=Strict";
    let request = match live {
        None => http::Request::post(format!("{apps}?{query}")),
        Some(live) => {
            object["metadata"]["resourceVersion"] = live.resource_version().into();
            // `kubectl apply` keeps annotations that the file does not name.
            let annotations = &object["metadata"]["annotations"];
            if annotations.is_object() || annotations.is_null() {
                for (name, value) in live.annotations() {
                    let annotation = &mut object["metadata"]["annotations"][name];
                    if annotation.is_null() {
                        *annotation = value.as_str().into();
                    }
                }
            }
            http::Request::put(format!("{apps}/{}?{query}", live.name_any()))
        }
    };
    let request = request
        .header("content-type", "application/json")
        .body(object.to_string().into_bytes())
        .map_err(anyhow::Error::from)?;
    match cluster.client.request::<StoredCluster>(request).await {
        Ok(stored) => Ok(with_spec(
            &stored,
            stored.spec().map_err(anyhow::Error::from)?,
        )),
        Err(kube::Error::Api(status)) if matches!(status.code, 400 | 422) => {
            Err(anyhow!("{REFUSED}: {}", status.message).into())
        }
        Err(error) => Err(failure(error)),
    }
}

/// Line of the output: title, subject and description.
type Row = [String; 3];

/// Returns the edited fields.
fn edits(before: &CabloyCluster, after: &CabloyCluster) -> Vec<Row> {
    differences(&before.spec, &after.spec)
        .into_iter()
        .map(|field| ["Edits".into(), field.path, field.change])
        .collect()
}

/// Returns what the edit means for roles, schedules and startup tasks.
fn effects(
    before: Option<&ValidatedCluster>,
    after: &ValidatedCluster,
    now: Timestamp,
) -> Vec<Row> {
    let mut rows = Vec::new();
    let endpoints = |role: &ResolvedRole| {
        let servers: Vec<_> = role.clients().iter().map(RedisClient::server).collect();
        servers.join(",")
    };
    for role in &after.roles {
        let old = before
            .and_then(|before| before.role(&role.name))
            .map(endpoints);
        let new = endpoints(role);
        if old.as_ref() != Some(&new) {
            let old = old.map(|old| format!("{old} -> ")).unwrap_or_default();
            rows.push(["Redis".into(), role.name.clone(), format!("{old}{new}")]);
        }
    }
    let mut schedules: Vec<_> = after.written_schedules().collect();
    schedules.dedup_by_key(|(written, _)| &written.name);
    for (written, schedule) in schedules {
        let mut old = before
            .into_iter()
            .flat_map(ValidatedCluster::written_schedules);
        let old = old.find(|(old, _)| old.name == written.name);
        let ticks = describe_next_ticks(schedule, now);
        if old.is_none_or(|(_, old)| describe_next_ticks(old, now) != ticks) {
            rows.push(["Schedules".into(), written.name.clone(), ticks]);
        }
        if old.is_some_and(|(old, _)| old.shards != written.shards) {
            let warning = "another number of shards gives new schedules: open runs continue \
                           beside them, and a tick at that moment can run twice or not at all";
            rows.push(["Warnings".into(), written.name.clone(), warning.into()]);
        }
    }
    let old_tasks = before.map(|before| &before.tasks);
    for (name, task) in &after.tasks {
        let old = old_tasks.and_then(|tasks| tasks.get(name));
        if runs_again(old, task) {
            rows.push(["Startup tasks".into(), name.clone(), "runs again".into()]);
        }
    }
    rows
}

/// Returns what the status would show as hints, and the requests and roles that would be ignored.
fn warnings(planned: &ValidatedCluster, manifest: &Manifest) -> Vec<Row> {
    let requests = planned.requests.refusals.iter().map(ToString::to_string);
    planned
        .warnings
        .iter()
        .cloned()
        .chain(requests)
        .chain(unused_roles::warnings(planned))
        .map(|warning| {
            [
                "Warnings".into(),
                String::new(),
                manifest.with_location(&warning),
            ]
        })
        .collect()
}

/// Returns what the user should know about migrations in each workload.
fn migration_warnings(prepared: &Prepared) -> Vec<Row> {
    let mut rows = Vec::new();
    for (reference, plan) in &prepared.workloads {
        if let WorkloadPlan::Apply { notes, .. } = plan {
            let messages = notes.iter().filter_map(WorkloadNotice::migration_message);
            rows.extend(messages.map(|text| ["Warnings".into(), reference.to_string(), text]));
        }
    }
    rows
}

/// Returns whether a finished task runs again. Without `revision`, its target decides whether it is done.
fn runs_again(old: Option<&StartupTask>, new: &StartupTask) -> bool {
    let is_per_pod = new.run == Some(StartupRun::OncePerPod);
    let is_done = |old: &StartupTask| match new.revision {
        Some(_) => old.revision == new.revision,
        None => old.target == new.target && old.run == new.run,
    };
    old.is_some_and(|old| !is_per_pod && !is_done(old))
}

/// Returns the next ticks in the time zone of the schedule. A second line says the schedule in words.
fn describe_next_ticks(schedule: &Schedule, now: Timestamp) -> String {
    if schedule.suspend {
        return "suspended".into();
    }
    let zone = TimeZone::get(&schedule.time_zone).unwrap_or(TimeZone::UTC);
    let ticks = next_ticks(schedule, now, NEXT_TICKS);
    let has_seconds = ticks.iter().any(|tick| tick.as_second() % 60 != 0);
    let format = if has_seconds {
        "%a %d %b %Y %H:%M:%S"
    } else {
        "%a %d %b %Y %H:%M"
    };
    let text = |tick: Timestamp| tick.to_zoned(zone.clone()).strftime(format).to_string();
    let ticks: Vec<_> = ticks.into_iter().map(text).collect();
    let ticks = if ticks.is_empty() {
        "never".to_owned()
    } else {
        ticks.join(", ")
    };
    let words = match (&schedule.cron, schedule.every_ms) {
        (Some(cron), _) => in_words(cron, schedule.workdays.is_some(), &cabloy_crds::texts::EN),
        (None, every) => {
            every.map(|ms| format!("every {}", cabloy_crds::duration::Duration::from_millis(ms)))
        }
    };
    format!(
        "next: {ticks} ({})\n{}",
        schedule.time_zone,
        words.unwrap_or_default()
    )
}

/// Sends the operator's writes to the workloads as dry runs, and compares the pod templates. Returns also the error of
/// a write that could not be checked.
async fn pods(
    cluster: &Cluster,
    observed: &ObservedState,
    prepared: &Prepared,
) -> (Vec<Row>, Option<kube::Error>) {
    let row = |reference: &WorkloadRef, text: String| ["Pods".into(), reference.to_string(), text];
    let pods = |reference: &WorkloadRef| {
        let live = observed.live(reference);
        match live.map_or(0, |live| live.replicas(reference.kind)) {
            1 => "1 pod restarts".to_owned(),
            pods => format!("{pods} pods restart"),
        }
    };
    let is_migration =
        |notice: &WorkloadNotice| matches!(notice, WorkloadNotice::AwaitsMigration(_));
    let mut rows = Vec::new();
    let mut failed = None;
    for (reference, plan) in &prepared.workloads {
        let patch = match plan {
            WorkloadPlan::Apply { notes, .. } if notes.iter().any(is_migration) => {
                let text = format!("{} after the migration", pods(reference));
                rows.push(row(reference, text));
                continue;
            }
            WorkloadPlan::Apply { patch, .. } => patch,
            WorkloadPlan::Skip(blocked) => {
                rows.push(row(reference, format!("stays: {blocked}")));
                continue;
            }
        };
        let parameters = PatchParams::apply(FIELD_MANAGER).force().dry_run();
        let api = Api::<DynamicObject>::namespaced_with(
            cluster.client.clone(),
            &cluster.namespace,
            &reference.api_resource(),
        );
        let answer = api
            .patch(&reference.name, &parameters, &Patch::Apply(patch))
            .await;
        let live = observed.live(reference);
        rows.push(row(
            reference,
            match answer {
                Err(error) => {
                    failed = Some(error);
                    "cannot be checked".to_owned()
                }
                Ok(after)
                    if live.is_some_and(|workload| {
                        workload.0["spec"]["template"] == after.data["spec"]["template"]
                    }) =>
                {
                    "no restart".to_owned()
                }
                Ok(_) => pods(reference),
            },
        ));
    }
    for reference in &prepared.released_workloads {
        let text = format!("{} without the agent", pods(reference));
        rows.push(row(reference, text));
    }
    (rows, failed)
}

fn show(
    args: &PlanArgs,
    planned: &ValidatedCluster,
    cluster: Option<&Cluster>,
    rows: &[Row],
    prepared: &Prepared,
) -> Result<(), Failure> {
    if let Some(Output::Json) = args.output {
        let changes = rows
            .iter()
            .map(|[about, name, change]| match change.split_once('\n') {
                Some((change, words)) if about == "Schedules" => {
                    json!({ "about": about, "name": name, "change": change, "words": words })
                }
                _ => json!({ "about": about, "name": name, "change": change }),
            });
        return terminal::print_json(&json!({
            "name": planned.identity.name,
            "namespace": cluster.map(|cluster| &cluster.namespace),
            "context": cluster.and_then(|cluster| cluster.context.as_ref()),
            "changes": changes.collect::<Vec<_>>(),
        }));
    }
    if let Some(Output::Yaml) = args.output {
        let patches = prepared
            .workloads
            .iter()
            .filter_map(|(_, plan)| match plan {
                WorkloadPlan::Apply { patch, .. } => Some(serde_json::to_value(patch)),
                WorkloadPlan::Skip(_) => None,
            });
        let objects = prepared.config_maps.iter().map(serde_json::to_value);
        for object in objects.chain(patches) {
            let object = object.map_err(anyhow::Error::from)?;
            let yaml = serde_yaml::to_string(&object).map_err(anyhow::Error::from)?;
            terminal::print_plain(&format!("---\n{}", yaml.trim_end()));
        }
        return Ok(());
    }
    let target = format!(
        "{} --filename {}",
        args.cluster.kubectl_options(),
        terminal::quoted(&args.path().to_string_lossy())
    );
    terminal::print(&render_rows(planned, cluster, rows, &target));
    Ok(())
}

fn render_rows(
    planned: &ValidatedCluster,
    cluster: Option<&Cluster>,
    rows: &[Row],
    target: &str,
) -> String {
    let name = &planned.identity.name;
    let mut text = match cluster {
        None => format!("{name}, without a cluster\n"),
        Some(cluster) => {
            let context = cluster.context.as_ref();
            let context = context
                .map(|context| format!(", context {context}"))
                .unwrap_or_default();
            format!("{name} in namespace {}{context}\n", cluster.namespace)
        }
    };
    // A title appears once for its group of rows, and a subject only in the first line of its description.
    let mut lines = Vec::new();
    let mut previous_title = "";
    for [title, subject, description] in rows {
        let mut heading = [if title == previous_title { "" } else { title }, subject];
        previous_title = title;
        for line in description.lines() {
            let [title, subject] = std::mem::take(&mut heading);
            lines.push([title, subject, line].map(str::to_owned).to_vec());
        }
    }
    text.push_str(&terminal::table(&lines));
    let _ = writeln!(
        text,
        "Nothing was changed. To apply it: kubectl apply{target}"
    );
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{golden, now, shop};

    #[test]
    fn a_finished_task_runs_again_for_another_target_or_revision_only() {
        let task = |edit: &Value| -> StartupTask {
            let mut task = json!({"name": "migrate", "target": {"command": ["knex"]}});
            task.as_object_mut()
                .unwrap()
                .extend(edit.as_object().unwrap().clone());
            serde_json::from_value(task).unwrap()
        };
        for (edit, expected) in [
            (json!({"timeout": "1m"}), false),
            (json!({"target": {"command": ["fill"]}}), true),
            (json!({"revision": "v2"}), true),
        ] {
            assert_eq!(
                runs_again(Some(&task(&json!({}))), &task(&edit)),
                expected,
                "{edit}"
            );
        }
    }

    #[test]
    fn edits_are_shown_with_their_effects() {
        let before = shop(&json!({}));
        let mut after = before.clone();
        after.spec.redis.roles = serde_json::from_value(json!({ "limiter": { "db": 2 } })).unwrap();
        after.spec.schedules[0].cron = Some("30 3 * * *".into());
        after.spec.schedules.remove(2);
        after.spec.startups[0].timeout = serde_json::from_value(json!("1m")).unwrap();
        after.spec.startups[0].revision = Some("v2".into());
        let resources = [before, after];
        let [before, after] = resources
            .each_ref()
            .map(|resource| validated(resource, now()).unwrap());
        let rows = [
            edits(&resources[0], &resources[1]),
            effects(Some(&before), &after, now()),
        ]
        .concat();
        golden(
            "plan.txt",
            &render_rows(&after, None, &rows, " --filename shop.yaml"),
        );
    }
}
