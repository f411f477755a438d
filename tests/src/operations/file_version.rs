//! Migrations that the framework runs itself, when a pod boots with a higher `fileVersion` of module `shop-jobs`.

use serde_json::json;

use super::one_commit::Change;
use super::operation::{AUDIT, FollowUp, ROLLOUT_STATUS};
use super::real_app::{Release, SECOND_TENANT};
use super::{Kind, Step, checks::none};
use crate::testbed::Call;

/// Label of pods and `ReplicaSets`. A rollback selects by it, because a lower `fileVersion` cannot start.
pub const LABEL: &str = "file-version";

/// Returns the command that deploys a release with its `fileVersion`. Later deploys keep that.
pub fn deploy(
    Release {
        version,
        file_version,
    }: Release<'_>,
) -> String {
    let file_version = file_version.to_string();
    let env = json!([{"name": "VERSION", "value": version}, {"name": "FILE_VERSION", "value": file_version}]);
    let patch = json!({"spec": {"template": {
        "metadata": {"labels": {LABEL: file_version}},
        "spec": {"containers": [{"name": "app", "image": format!("shop:{version}"), "env": env}]},
    }}});
    format!("kubectl patch deployment shop-web --patch='{patch}'")
}

/// Deploys a migration that fails, and then its fix, which takes two minutes. The first pod that runs the fix is killed.
pub fn troubled(broken: Release<'_>, fixed: Release<'_>) -> (String, Vec<FollowUp>) {
    let failure = [
        format!("{AUDIT} SET update-{} fails", broken.version),
        deploy(broken),
        "until cabloy status | grep 'the update has a syntax error'; do sleep 2; done".to_owned(),
    ];
    let until_status_names_pod = format!(
        r#"until pod=$({AUDIT} LPOP updating-pods | grep shop-web); do sleep 2; done
until cabloy status | grep "running startup a-version:databaseInit .* for [0-9].*(pod $pod)"; do sleep 2; done"#
    );
    let kill = [
        format!("{AUDIT} SET update-{} slow", fixed.version),
        deploy(fixed),
        until_status_names_pod.clone(),
        "kubectl delete pod $pod --force --grace-period=0".to_owned(),
    ];
    let later = [
        kill.join("\n"),
        until_status_names_pod,
        ROLLOUT_STATUS.to_owned(),
    ];
    (failure.join("\n"), later.map(FollowUp::Commands).into())
}

/// Checks that each step has updated the tables once, and has initialized each tenant once. A further start means that
/// two pods have migrated, or that a probe has ended the first attempt.
pub fn ran_once(calls: &[Call], steps: &[Step]) -> Result<(), String> {
    let expected = steps
        .iter()
        .flat_map(|step| &step.operations)
        .filter_map(|operation| match operation.kind {
            Kind::FileVersion => Some((1, vec![""])),
            Kind::OneCommit if operation.changes.contains(&Change::FileVersion) => {
                Some((1, vec![""]))
            }
            Kind::TroubledFileVersion => Some((2, vec!["", SECOND_TENANT])),
            _ => None,
        });
    let mut wrong = Vec::new();
    for ((starts, tenants), number) in expected.zip(1_u32..) {
        let key = Some(number.to_string());
        let mut expect = |path: &str, event: &str, times: usize| {
            let found: Vec<_> = calls
                .iter()
                .filter(|call| call.path == path && call.event == event && call.key == key)
                .collect();
            if found.len() != times {
                wrong.push(format!(
                    "fileVersion {number} needs {times} {event} of {path}, and has {found:?}"
                ));
            }
        };
        expect("/update", "start", starts);
        expect("/update", "end", 1);
        for tenant in tenants {
            expect(&format!("/init/{tenant}"), "end", 1);
        }
    }
    none(&wrong)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operations::{Operation, Operations, RealApp};

    #[test]
    fn a_migration_that_is_skipped_or_starts_again_is_found() {
        let call = |(path, event)| -> Call {
            let call = json!({
                "event": event, "at": 0, "pod": "web", "version": "2", "path": path, "key": "1", "signed": false,
            });
            serde_json::from_value(call).unwrap()
        };
        let calls = [
            ("/update", "start"),
            ("/update", "start"),
            ("/update", "end"),
            ("/init/", "end"),
        ]
        .map(call);
        let steps = [Step {
            operations: vec![Operation::of_kind(Kind::FileVersion)],
            begin: 0,
            end: 1,
        }];
        assert_eq!(ran_once(&calls[1..], &steps), Ok(()));
        for wrong in [&calls[..], &calls[1..3], &[]] {
            assert!(ran_once(wrong, &steps).is_err());
        }
    }

    #[test]
    fn a_rollback_keeps_the_file_version() {
        let kinds = [Kind::FileVersion, Kind::RollBack];
        let steps = Operations::new(0, &kinds, Some(RealApp::Vona)).each();
        let rollback = steps.flatten().last().unwrap();
        assert!(rollback.script.contains(",file-version=1 "));
    }
}
