//! `cabloy doctor`: checks the cluster, the operator and the apps of a namespace.

use std::fmt::Write as _;

use cabloy_crds::resource::CabloyCluster;
use cabloy_diagnosis::{finding::Finding, schedule_state::Health, texts::EN};
use cabloy_model::{
    condition::{ConditionStatus, ConditionType},
    problem::{Advice, ProblemKind},
    remedy::Place,
};
use jiff::tz::TimeZone;
use k8s_openapi::{
    api::{
        apps::v1::Deployment,
        authorization::v1::{
            ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
        },
    },
    apimachinery::pkg::apis::meta::v1::Condition,
};
use kube::{Api, Client, ResourceExt as _, api::PostParams};

use clap::Args;
use serde::Serialize;
use serde_json::json;

use crate::cluster::operator::available;
use crate::cluster::{Cluster, ClusterArgs, failure};
use crate::exit_code::Failure;
use crate::format::local_zone;
use crate::model::app::App;
use crate::model::{redis_load, versions};
use crate::next_command::next_command;
use crate::terminal::{Output, Styled};

/// Minor version of Kubernetes 1 that the operator needs.
const MIN_MINOR: u32 = 30;

/// Namespace in which the README installs the operator.
const OPERATOR_NAMESPACE: &str = "cabloy-system";

/// Names both images, because there are no published ones yet.
const INSTALL: &str = "\
helm install cabloy-operator charts/cabloy-operator --namespace cabloy-system --create-namespace \\
  --set image.repository=REGISTRY/cabloy-operator \
    --set agent.image.repository=REGISTRY/cabloy-agent";

/// Rights that an installation needs: API group, resource, and whether it is in [`OPERATOR_NAMESPACE`].
const INSTALL_RIGHTS: [(&str, &str, bool); 6] = [
    ("", "namespaces", false),
    ("apiextensions.k8s.io", "customresourcedefinitions", false),
    (
        "admissionregistration.k8s.io",
        "validatingadmissionpolicies",
        false,
    ),
    ("rbac.authorization.k8s.io", "clusterroles", false),
    ("rbac.authorization.k8s.io", "clusterrolebindings", false),
    ("apps", "deployments", true),
];

/// Options of `cabloy doctor`.
#[derive(Debug, Args)]
pub struct DoctorArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Check the apps of all namespaces
    #[arg(short = 'A', long)]
    all_namespaces: bool,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// Result of one check.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "result", content = "message")]
enum Check {
    Ok(String),
    Warn(String),
    Fail(String),
}

/// Checks of one part.
#[derive(Debug, Serialize)]
struct Group {
    title: String,
    checks: Vec<Check>,
}

impl Group {
    fn new(title: impl Into<String>, checks: Vec<Check>) -> Self {
        let title = title.into();
        Self { title, checks }
    }
}

pub async fn run(args: DoctorArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    // Scripts get the times as the messages have them.
    let zone = args.output.is_none().then(local_zone);
    let version = cluster.client.apiserver_version().await.map_err(failure)?;
    let version = kubernetes(&version.major, &version.minor);
    let mut groups = vec![Group::new("Kubernetes", vec![version])];
    let mut versions = vec![Check::Ok(format!("command {}", env!("CARGO_PKG_VERSION")))];
    if is_installed(&cluster.client).await? {
        let (operators, checks) = operators(&cluster).await;
        groups.push(Group::new("Operator", checks));
        versions.extend(
            operators
                .iter()
                .map(versions::describe_operator)
                .map(Check::Ok),
        );
        let resources = if args.all_namespaces {
            cluster.resources_everywhere().await?
        } else {
            cluster.resources().await?
        };
        let apps = cluster.inspect_all(&resources).await?;
        for (resource, app) in resources.iter().zip(apps) {
            let conditions = resource
                .status
                .as_ref()
                .map_or(&[][..], |status| &status.conditions);
            groups.push(Group::new(
                if args.all_namespaces {
                    format!("App {}/{}", app.namespace, app.name)
                } else {
                    format!("App {}", app.name)
                },
                app_checks(
                    &app,
                    conditions,
                    &args.cluster.of_app(&app.namespace, &app.name),
                    zone.as_ref(),
                ),
            ));
            versions.extend(agent_versions(
                resource,
                &app,
                &operators,
                &cluster.place(&app.name),
            ));
        }
        if resources.is_empty() {
            let none = Check::Ok(if args.all_namespaces {
                "none".to_owned()
            } else {
                format!("none in namespace {}", cluster.namespace)
            });
            groups.push(Group::new("Apps", vec![none]));
        }
    } else {
        let lacking = lacking_rights(&cluster.client).await?;
        groups.push(Group::new("Operator", vec![not_installed(&lacking)]));
    }
    groups.push(Group::new("Versions", versions));

    let (text, faults) = report(&groups);
    match args.output {
        None => text.print(),
        Some(output) => output.print(&json!({ "faults": faults, "groups": groups }))?,
    }
    if faults > 0 {
        return Err(Failure::Shown);
    }
    Ok(())
}

fn kubernetes(major: &str, minor: &str) -> Check {
    // Some providers write "33+".
    let number: u32 = minor
        .trim_end_matches(|char: char| !char.is_ascii_digit())
        .parse()
        .unwrap_or_default();
    let text = format!("version {major}.{minor}; 1.{MIN_MINOR} or later is needed");
    if major == "1" && number < MIN_MINOR {
        Check::Fail(text)
    } else {
        Check::Ok(text)
    }
}

/// Returns whether the API server knows the resource.
async fn is_installed(client: &Client) -> Result<bool, Failure> {
    use kube::Resource as _;
    match client
        .list_api_group_resources(&CabloyCluster::api_version(&()))
        .await
    {
        Ok(list) => Ok(list
            .resources
            .iter()
            .any(|resource| resource.kind == "CabloyCluster")),
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(false),
        Err(error) => Err(failure(error)),
    }
}

/// Returns the rights that the user lacks to install the operator.
async fn lacking_rights(client: &Client) -> Result<Vec<String>, Failure> {
    let reviews = Api::<SelfSubjectAccessReview>::all(client.clone());
    let mut lacking = Vec::new();
    for (group, resource, is_namespaced) in INSTALL_RIGHTS {
        let review = SelfSubjectAccessReview {
            spec: SelfSubjectAccessReviewSpec {
                resource_attributes: Some(ResourceAttributes {
                    group: Some(group.to_owned()),
                    resource: Some(resource.to_owned()),
                    verb: Some("create".to_owned()),
                    namespace: is_namespaced.then(|| OPERATOR_NAMESPACE.to_owned()),
                    ..ResourceAttributes::default()
                }),
                ..SelfSubjectAccessReviewSpec::default()
            },
            ..SelfSubjectAccessReview::default()
        };
        let review = reviews.create(&PostParams::default(), &review).await;
        if !review
            .map_err(failure)?
            .status
            .is_some_and(|status| status.allowed)
        {
            lacking.push(format!("create {resource}"));
        }
    }
    Ok(lacking)
}

fn not_installed(lacking: &[String]) -> Check {
    Check::Fail(if lacking.is_empty() {
        format!("not installed. You may install it:\n{INSTALL}")
    } else {
        format!(
            "not installed. You lack the rights to install it: {}.\nAn administrator may \
             run:\n{INSTALL}",
            lacking.join(", ")
        )
    })
}

async fn operators(cluster: &Cluster) -> (Vec<Deployment>, Vec<Check>) {
    match cluster.operators().await {
        Ok(deployments) => {
            let checks = deployed(&deployments);
            (deployments, checks)
        }
        Err(error) => (
            Vec::new(),
            vec![Check::Warn(format!("cannot be checked: {error}"))],
        ),
    }
}

fn deployed(deployments: &[Deployment]) -> Vec<Check> {
    let place = |deployment: &Deployment| {
        format!(
            "{}/{}",
            deployment.namespace().unwrap_or_default(),
            deployment.name_any()
        )
    };
    let mut checks: Vec<_> = deployments
        .iter()
        .map(|deployment| match available(deployment) {
            0 => Check::Fail(format!(
                "Deployment {} has no available pod: apps continue to run, but changes \
                     have no effect",
                place(deployment)
            )),
            pods => Check::Ok(format!(
                "Deployment {}, {pods} available",
                place(deployment)
            )),
        })
        .collect();
    match deployments {
        // Helm refuses a CRD that kubectl or another release has created.
        [] => checks.push(Check::Fail(format!(
            "the resource is known, but no operator runs:\n{INSTALL} --take-ownership"
        ))),
        [_] => {}
        _ => checks.push(Check::Warn(
            "several operators: each app must belong to only one of them (watchNamespaces)".into(),
        )),
    }
    checks
}

/// Returns the check of the agents' versions, if the app has agents.
fn agent_versions(
    resource: &CabloyCluster,
    app: &App,
    operators: &[Deployment],
    place: &Place,
) -> Option<Check> {
    let agent = resource.spec.agent.as_ref();
    let is_disabled = agent.is_some_and(|agent| !agent.enabled());
    if app.pods.is_empty() || is_disabled {
        return None;
    }
    let text = versions::describe_agents(app);
    let operator = match operators {
        [only] => versions::chart_version(only),
        _ => None,
    };
    Some(
        match operator
            .and_then(|operator| versions::update_commands(resource, app, operator, place))
        {
            Some(update) => Check::Warn(format!("{text}. {update}")),
            None if app.pods.iter().all(|pod| pod.agent_version.is_none()) => Check::Warn(text),
            None => Check::Ok(text),
        },
    )
}

/// Returns a check for each finding, the cause first, and then one for each condition without a finding.
fn app_checks(
    app: &App,
    conditions: &[Condition],
    cluster: &ClusterArgs,
    zone: Option<&TimeZone>,
) -> Vec<Check> {
    // The operator has a group of its own.
    let findings = app
        .diagnosis
        .iter()
        .filter(|finding| finding.kind() != ProblemKind::OperatorDown);
    let mut checks: Vec<_> = findings
        .clone()
        .filter(|finding| finding.caused_by.is_none())
        .map(|finding| finding_check(app, finding, cluster, zone))
        .collect();

    let suspended: Vec<_> = app
        .schedules
        .iter()
        .filter(|schedule| schedule.evaluation.health == Health::Suspended)
        .map(|schedule| schedule.name.as_str())
        .collect();
    if !suspended.is_empty() {
        checks.push(Check::Warn(format!(
            "SchedulesHealthy: suspended: {}",
            suspended.join(", ")
        )));
    }

    let mut explained: Vec<_> = findings.map(|finding| finding.kind().condition()).collect();
    explained.extend(suspended.first().map(|_| ConditionType::SchedulesHealthy));
    for condition in conditions {
        let type_ = ConditionType::ALL
            .iter()
            .find(|type_| type_.as_str() == condition.type_);
        let text = format!("{}: {}", condition.type_, condition.message);
        let is_explained = type_.is_none_or(|type_| explained.contains(type_));
        // If it is False without a finding, the agents have newer knowledge, and no longer report its problem.
        if is_explained || condition.status == ConditionStatus::False {
            continue;
        }
        if condition.status == ConditionStatus::True {
            checks.push(Check::Ok(text));
        } else {
            checks.push(Check::Warn(text));
        }
    }

    if conditions
        .iter()
        .all(|condition| condition.type_ != ConditionType::Accepted.as_str())
    {
        let text = "no operator has reported on it: does one watch this namespace?";
        checks.insert(0, Check::Fail(text.into()));
    }
    if let Some(why) = &app.summary_only {
        checks.push(Check::Warn(format!(
            "the status can show only a summary: {why}"
        )));
    }
    checks
}

fn finding_check(
    app: &App,
    finding: &Finding,
    cluster: &ClusterArgs,
    zone: Option<&TimeZone>,
) -> Check {
    let kind = finding.kind();
    let place = cluster.place(app);
    let message = finding.text(&EN);
    let message = match zone {
        Some(zone) => app.sentence(finding, &message, zone),
        None => message.sentence().to_owned(),
    };
    let mut text = match kind.advice() {
        Advice::Load => {
            let advice = redis_load::Advice::of(app, finding);
            match advice.edit {
                Some(edit) => format!("{kind}: {}. Write:\n{edit}", advice.message),
                None => format!("{kind}: {message}"),
            }
        }
        _ => format!("{}: {message}", kind.condition().as_str()),
    };
    let remedies = finding.message.commands(&place);
    for command in remedies
        .into_iter()
        .chain(next_command(app, finding, &place))
    {
        _ = write!(text, "\n{command}");
    }
    if finding.is_hint() || finding.is_progress() || kind == ProblemKind::NotReported {
        Check::Warn(text)
    } else {
        Check::Fail(text)
    }
}

/// Returns the output and the number of faults.
fn report(groups: &[Group]) -> (Styled, usize) {
    let mut text = Styled::default();
    let mut faults = 0;
    for Group { title, checks } in groups {
        _ = writeln!(text, "{title}");
        for check in checks {
            let (word, message) = match check {
                Check::Ok(message) => ("ok  ".into(), message),
                Check::Warn(message) => ("WARN".into(), message),
                Check::Fail(message) => {
                    faults += 1;
                    (Styled::alarm("fail"), message)
                }
            };
            let message = message.replace('\n', "\n         ");
            text.push("  ");
            text.push(word);
            _ = writeln!(text, "   {message}");
        }
    }
    _ = match faults {
        0 => writeln!(text, "no fault"),
        1 => writeln!(text, "1 fault"),
        _ => writeln!(text, "{faults} faults"),
    };
    (text, faults)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{golden, leader, now, pods, shop, state, zone};

    #[test]
    fn missing_requirements_are_shown_with_the_command_that_installs_them() {
        let groups = [
            Group::new("Kubernetes", vec![kubernetes("1", "29+")]),
            Group::new("Operator", vec![not_installed(&[])]),
            Group::new(
                "Operator",
                vec![not_installed(&["create clusterroles".into()])],
            ),
        ];
        let (text, faults) = report(&groups);
        golden("doctor-before.txt", &text);
        assert_eq!(faults, 3);
        assert_eq!(text.with_colours().matches("\x1b[31mFAIL").count(), 3);
    }

    #[test]
    fn each_condition_of_an_app_is_checked() {
        let deployment = |available: i32| -> Deployment {
            serde_json::from_value(json!({
                "metadata": { "name": "cabloy-operator", "namespace": "cabloy-system" },
                "status": { "availableReplicas": available },
            }))
            .unwrap()
        };
        let mut resource = shop(&json!({}));
        let checks = |resource: &CabloyCluster| {
            let agents = [(leader().pod, leader())].into();
            let app = crate::model::app::build::app(resource, Some(&pods()), &agents, now());
            let conditions = &resource.status.as_ref().unwrap().conditions;
            app_checks(&app, conditions, &ClusterArgs::default(), Some(&zone()))
        };
        let before = checks(&resource);
        let conditions = &mut resource.status.as_mut().unwrap().conditions;
        let redis = conditions
            .iter_mut()
            .find(|condition| condition.type_ == "RedisHealthy")
            .unwrap();
        redis.reason = "Unreachable".into();
        redis.message = "redis-main:6379 cannot be reached".into();
        let mut rollout = conditions[0].clone();
        rollout.type_ = "RolledOut".into();
        rollout.status = "False".into();
        rollout.reason = "RollingOut".into();
        rollout.message = "Deployment shop-web: 1 of 3 pods is new".into();
        conditions.push(rollout);
        let groups = [
            Group::new("Kubernetes", vec![kubernetes("1", "35")]),
            Group::new("Operator", deployed(&[deployment(2), deployment(0)])),
            Group::new("App shop", before),
            Group::new("App shop", checks(&resource)),
        ];
        golden("doctor.txt", &report(&groups).0);
    }

    #[test]
    fn each_advice_about_redis_is_listed_once_with_its_edit() {
        let mut conditions = shop(&json!({})).status.unwrap().conditions;
        conditions.retain(|condition| condition.type_ != "SchedulesHealthy");
        for (status, reason) in [("False", "RedisFull"), ("True", "Healthy")] {
            (conditions[2].status, conditions[2].reason) = (status.into(), reason.into());
            let checks = app_checks(
                &crate::fixtures::loaded(),
                &conditions,
                &ClusterArgs::default(),
                Some(&zone()),
            );
            let text = report(&[Group::new("App", checks)]).0;
            assert!(
                text.contains("FAIL   RoleUnreachable: redis-io:6379"),
                "{text}"
            );
            assert!(text.contains("Write:\n         redis: {roles"), "{text}");
            assert!(!text.contains("RedisHealthy"), "{text}");
        }
    }

    #[test]
    fn old_agents_are_shown_with_the_command_that_replaces_them() {
        let check = |version: &str| {
            let operator =
                json!({ "metadata": { "labels": { "app.kubernetes.io/version": version } } });
            agent_versions(
                &shop(&json!({})),
                &state(&json!({})),
                &[serde_json::from_value(operator).unwrap()],
                &Place::of_app("shop", "shop"),
            )
        };
        assert!(matches!(check("0.7.0"), Some(Check::Ok(_))));
        let Some(Check::Warn(text)) = check("0.8.0") else {
            panic!("no warning")
        };
        assert!(text.starts_with("agents of shop: 0.7.0 in"), "{text}");
        assert!(
            text.contains(", run: kubectl rollout restart deployment/shop-web --namespace "),
            "{text}"
        );
    }
}
