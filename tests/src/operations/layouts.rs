//! Deploys of a real app that are not one rolling Deployment: a paused worker, a canary, and a pipeline that deletes
//! and creates the Deployment.

use super::operation::{AUDIT, FollowUp, ROLLOUT_STATUS, deploy_to, patch};
use super::own_settings::OwnSettings;
use super::real_app::{RealApp, Release};
use super::redis_move::Database;

const WEB: &str = "shop-web";
const WORKER: &str = "shop-worker";
const CANARY: &str = "shop-canary";

/// The first commands of an operation, and what follows them.
type Scripts = (String, Vec<FollowUp>);

/// A release that adds schedule `extra` and changes the timetable of `stock`, but reaches only one of two workloads.
pub struct PartialRelease {
    pub app: RealApp,
    pub file_version: u32,
    /// A multiple of 3. The operation may use the versions from one below it to three above it.
    pub version: u32,
}

impl PartialRelease {
    /// Deploys web and worker while the worker is paused, and resumes it later.
    pub fn paused_worker(&self) -> Scripts {
        let script = [
            self.choose_versions(),
            self.add(WORKER, "$present"),
            format!("kubectl rollout pause deployment/{WORKER}"),
            deploy_to(WORKER, "'$next'"),
            deploy_to(WEB, "'$next'"),
            ROLLOUT_STATUS.to_owned(),
        ];
        let resume = [
            "until cabloy status | grep 'is paused'; do sleep 2; done".to_owned(),
            format!("kubectl rollout resume deployment/{WORKER}"),
            format!("kubectl rollout status deployment/{WORKER}"),
            scale_to_zero(WORKER),
            remove(WORKER),
        ];
        let follow_ups = vec![
            FollowUp::SchedulesOf(WEB),
            FollowUp::Commands(resume.join("\n")),
        ];
        (script.join("\n"), follow_ups)
    }

    /// Runs the release in a canary, and scales that to zero.
    pub fn withdrawn_canary(&self) -> Scripts {
        let script = [self.choose_versions(), self.add(CANARY, "$next")];
        let row_leaves = "while cabloy status | grep '^app/shop-jobs.extra '; do sleep 2; done";
        let follow_ups = vec![
            FollowUp::SchedulesOf(CANARY),
            FollowUp::Commands(scale_to_zero(CANARY)),
            // The resource still lists the canary, so no edit of it can have restored the timetable.
            FollowUp::SchedulesOf(WEB),
            FollowUp::Commands(row_leaves.to_owned()),
            FollowUp::Commands(remove(CANARY)),
        ];
        (script.join("\n"), follow_ups)
    }

    /// Sets `$present` to the version of web, and `$next` to one with `extra` and the other timetable. After a
    /// rollback, only the cluster knows the first. If it has `extra` already, a usual deploy removes that.
    fn choose_versions(&self) -> String {
        let version = self.version;
        let without_extra = version - 1;
        let read = read_version(WEB);
        let deploy = deploy_to(WEB, without_extra);
        format!(
            "present=$({read})
if [ $((present % 3)) = 0 ]; then
  present={without_extra}
  {deploy}
  {ROLLOUT_STATUS}
fi
next={version}
if [ $((next % 2)) = $((present % 2)) ]; then next=$((next + 3)); fi"
        )
    }

    /// Adds a workload with one pod, which the Service does not select.
    fn add(&self, name: &str, version: &str) -> String {
        let release = Release {
            version,
            file_version: self.file_version,
        };
        let mut deployment = self.app.deployment(name, release, &[]);
        deployment["spec"]["replicas"] = 0.into();
        let elect = name != WORKER;
        let list = patch(&format!(
            r#"{{"workloads":[{{"name":"{WEB}"}},{{"name":"{name}","elect":{elect}}}]}}"#
        ));
        format!(
            "kubectl create --filename=- <<EOF
{deployment}
EOF
{list}
until kubectl get deployment {name} --output=jsonpath='{{.spec.template.spec.initContainers[*].name}}' |
  grep cabloy-agent; do sleep 1; done
kubectl scale deployment/{name} --replicas=1
kubectl rollout status deployment/{name}"
        )
    }
}

/// Replaces the Deployment by its owner's manifest, whose release has a slow migration.
pub fn recreated_deployment(app: RealApp, release: Release<'_>) -> String {
    // As in a user's manifest, a pod without the agent finds a Redis server, and could serve.
    let own = OwnSettings::of_database(Database {
        host: "audit",
        db: 7,
    });
    let deployment = app.deployment(WEB, release, &own.variables(app));
    let version = release.version;
    format!(
        "{AUDIT} SET migration-{version} slow
kubectl replace --force --filename=- <<EOF
{deployment}
EOF
{ROLLOUT_STATUS}"
    )
}

/// Returns the command that prints the version of a Deployment.
pub fn read_version(name: &str) -> String {
    let path = r#"{.spec.template.spec.containers[0].env[?(@.name=="VERSION")].value}"#;
    format!("kubectl get deployment {name} --output=jsonpath='{path}'")
}

fn scale_to_zero(name: &str) -> String {
    format!(
        "kubectl scale deployment/{name} --replicas=0
while kubectl get pods --selector=app={name} --output=name | grep .; do sleep 2; done"
    )
}

fn remove(name: &str) -> String {
    let unlist = patch(&format!(r#"{{"workloads":[{{"name":"{WEB}"}}]}}"#));
    format!("{unlist}\nkubectl delete deployment {name}")
}
