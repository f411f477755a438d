//! `cabloy plan`: shows what an edit changes, and which pods restart. It changes nothing.
//!
//! It runs the operator's own steps on this computer, and sends their writes as dry runs.

mod admission;
mod effects;
mod file_workloads;
mod image_flags;
mod missing_node;
mod missing_secret;
mod moves;
mod report;
mod schedule_advice;
mod secrets;
mod unused_roles;
mod workloads;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use cabloy_crds::resource::CabloyCluster;
use cabloy_operator::observe_once;
use cabloy_plan::{
    ObservedState, Prepared, Requests, Settings, ValidatedCluster, WorkloadPlan, build,
    due_startups, plan_edit, test_edit,
};
use clap::{Args, ValueEnum};
use jiff::Timestamp;
use kube::Api;
use serde_json::{Value, json};

use self::admission::{Admitted, admit};
use self::report::{Report, Section};
use crate::cluster::{Cluster, ClusterArgs, failure, with_spec};
use crate::exit_code::Failure;
use crate::manifest::{self, Manifest};
use crate::model::app::build::validated;
use crate::terminal;

const REFUSED: &str = "the API server refuses the file";

/// Options of `cabloy plan`.
#[derive(Debug, Args)]
pub struct PlanArgs {
    /// File with the app's resource, and optionally its workloads. `-` is the standard input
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
    let manifest = Manifest::find(args.path(), &text, args.cluster.app.as_deref())
        .map_err(|error| error.in_file(args.path()))?;
    let input = Input {
        path: args.path(),
        manifest,
        now,
    };
    if args.offline {
        plan_offline(&args, &input)
    } else {
        Box::pin(plan_in_cluster(&args, &input)).await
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

    /// Returns the objects that the operator would write, and what that means for the app.
    fn evaluate(
        &self,
        before: Option<&ValidatedCluster>,
        planned: &ValidatedCluster,
        observed: &ObservedState,
        settings: &Settings,
    ) -> Result<(Prepared, Report), Failure> {
        let refused = |error| self.refused(&self.manifest.mistakes(&[error]));
        let edit = plan_edit(planned, observed);
        let prepared = build(planned, edit, observed, settings).map_err(refused)?;
        let due = due_startups(planned, observed, &prepared, settings).map_err(refused)?;
        let warnings = planned
            .warnings
            .iter()
            .chain(&prepared.warnings)
            .cloned()
            .chain(planned.requests.refusals.iter().map(ToString::to_string))
            .chain(unused_roles::warnings(planned))
            .map(|warning| Section::Warnings.row("", self.manifest.with_location(&warning)));

        let mut rows = effects::roles(before, planned);
        rows.extend(effects::schedules(before, planned, self.now));
        rows.extend(due.into_iter().map(effects::startup_task));
        rows.extend(warnings);
        rows.extend(schedule_advice::advice(planned, observed));
        let report = Report {
            rows,
            ..Report::default()
        };
        Ok((prepared, report))
    }

    /// Returns why the dry run of the resource has failed.
    fn not_admitted(&self, error: kube::Error) -> Failure {
        match error {
            // The API server names no lines. Our own check does, and has the same rules.
            kube::Error::Api(status) if matches!(status.code, 400 | 422) => {
                match self.manifest.cluster() {
                    Ok(_) => anyhow!("{REFUSED}: {}", status.message).into(),
                    Err(mistakes) => anyhow!("{REFUSED}:\n  {}", mistakes.join("\n  ")).into(),
                }
            }
            error => failure(error),
        }
    }
}

/// Shows what the file would do to workloads that have no agent yet.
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
    let (prepared, mut report) = input.evaluate(None, &planned, &observed, &Settings::default())?;
    report.rows.extend(workloads::first_containers(&planned));
    show(args, &planned, None, &report, &prepared)
}

/// Compares the file with the resource, the workloads and the Secrets in the cluster.
async fn plan_in_cluster(args: &PlanArgs, input: &Input<'_>) -> Result<(), Failure> {
    let object = input
        .manifest
        .checked_json()
        .map_err(|mistakes| input.refused(&mistakes))?;
    let object: Value = serde_json::from_str(&object).map_err(anyhow::Error::from)?;
    let mut cluster = args.cluster.connect().await?;
    let default_namespace = cluster.namespace.clone();
    if args.cluster.namespace.is_none()
        && let Some(namespace) = object["metadata"]["namespace"].as_str()
    {
        namespace.clone_into(&mut cluster.namespace);
    }
    let Admitted { live, planned } = admit(&cluster.client, &cluster.namespace, &object)
        .await
        .map_err(|error| input.not_admitted(error))?;
    let mut resource = with_spec(&planned, planned.spec().map_err(anyhow::Error::from)?);
    if live.is_none() {
        resource.metadata.uid = Some("plan".to_owned());
    }
    let live = live.and_then(|live| Some(with_spec(&live, live.spec().ok()?)));
    let before = live
        .as_ref()
        .and_then(|live| validated(live, input.now).ok());
    let planned = input.validate(&resource)?;
    let (mut observed, settings) = observe_once(&cluster.client, &resource)
        .await
        .map_err(|error| Failure::Cluster(error.to_string()))?;
    let in_file = input
        .manifest
        .objects_in(&cluster.namespace, &default_namespace);
    let deploys = file_workloads::lay_over(&cluster, &planned, &in_file, &mut observed).await;

    let (prepared, mut report) = input.evaluate(before.as_ref(), &planned, &observed, &settings)?;
    let rows = &mut report.rows;
    if let Some(live) = &live {
        rows.extend(effects::edits(live, &resource));
    }
    rows.extend(moves::rows(
        before.as_ref(),
        &planned,
        &observed,
        &prepared.moves,
    ));
    rows.extend(workloads::port_warnings(&planned, &observed));
    rows.extend(
        image_flags::warnings(&args.cluster, &cluster.namespace, &observed, &prepared).await,
    );
    let missing_node =
        missing_node::warnings(&args.cluster, &cluster, &planned, &observed, &prepared);
    rows.extend(Box::pin(missing_node).await);
    workloads::check(
        &cluster,
        &planned,
        &observed,
        &prepared,
        deploys,
        &mut report,
    )
    .await;
    let api = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    secrets::check(&api, &planned, &in_file, &mut report).await;

    show(args, &planned, Some(&cluster), &report, &prepared)?;
    // Obstacles leave the exit code at 0, because a pipeline may plan before it creates a workload.
    match report.failed_check {
        Some(error) => Err(failure(error)),
        None => Ok(()),
    }
}

fn show(
    args: &PlanArgs,
    planned: &ValidatedCluster,
    cluster: Option<&Cluster>,
    report: &Report,
    prepared: &Prepared,
) -> Result<(), Failure> {
    let name = &planned.identity.name;
    match args.output {
        Some(Output::Json) => terminal::print_json(&json!({
            "name": name,
            "namespace": cluster.map(|cluster| &cluster.namespace),
            "context": cluster.and_then(|cluster| cluster.context.as_ref()),
            "changes": report.changes_json(),
            "errors": report.errors_json(),
        })),
        Some(Output::Yaml) => print_objects(prepared),
        None => {
            let apply = format!(
                "kubectl apply{} --filename {}",
                args.cluster.kubectl_options(),
                terminal::quoted(&args.path().to_string_lossy())
            );
            // What comes through a pipe belongs to another tool, such as Helm, which must apply it.
            let apply = (args.path() != Path::new("-")).then_some(apply.as_str());
            let headline = headline(name, cluster);
            terminal::print(&format!("{headline}\n{}", report.render(apply)));
            Ok(())
        }
    }
}

fn headline(name: &str, cluster: Option<&Cluster>) -> String {
    let Some(cluster) = cluster else {
        return format!("{name}, without a cluster");
    };
    let namespace = &cluster.namespace;
    match &cluster.context {
        Some(context) => format!("{name} in namespace {namespace}, context {context}"),
        None => format!("{name} in namespace {namespace}"),
    }
}

fn print_objects(prepared: &Prepared) -> Result<(), Failure> {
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
        let yaml = manifest::to_yaml(&object)?;
        terminal::print_plain(&format!("---\n{}", yaml.trim_end()));
    }
    Ok(())
}
