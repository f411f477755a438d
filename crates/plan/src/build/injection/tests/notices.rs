//! When the user gets a notice about a workload, and when not.

use super::*;

impl World {
    fn notices(&self, spec: &Value) -> Vec<WorkloadNotice> {
        match self.plan(&sound(spec)).0 {
            WorkloadPlan::Apply { notes, .. } => notes,
            WorkloadPlan::Skip(blocked) => panic!("{blocked}"),
        }
    }
}

fn injected_revision(owner: &str) -> ObservedRevision {
    ObservedRevision {
        owner: owner.into(),
        boot: Some("mall-boot-1a".into()),
        ..ObservedRevision::default()
    }
}

#[test]
fn the_flags_of_env_from_are_guessed_at_only_if_no_script_can_report_them() {
    let world = World::with_app(&json!({ "envFrom": [{ "secretRef": { "name": "env" } }] }));
    let only_flags = json!({
        "app": { "framework": "generic" },
        "workloads": [{ "name": "web", "nodeOptions": "--no-warnings" }],
    });
    for (spec, notice) in [
        (json!({}), WorkloadNotice::ImageNodeOptions),
        (
            json!({ "agent": { "enabled": false } }),
            WorkloadNotice::EnvFrom,
        ),
        (only_flags, WorkloadNotice::EnvFrom),
    ] {
        assert_eq!(world.notices(&spec), [notice], "{spec}");
    }
}

#[test]
fn the_flags_of_the_image_are_mentioned_only_until_the_first_rollout_has_finished() {
    for (owners, updated, is_mentioned) in [
        (&["uid-of-other"][..], 2, true),
        (&["uid-of-web"], 1, true),
        (&["uid-of-web"], 2, false),
        (&["uid-of-web", "uid-of-web"], 1, false),
    ] {
        let mut world = World::with_app(&json!({}));
        world.live.0["status"] =
            json!({ "observedGeneration": 1, "updatedReplicas": updated, "availableReplicas": 2 });
        world.observed.revisions = owners.iter().copied().map(injected_revision).collect();
        let notices = world.notices(&json!({}));
        assert_eq!(
            notices.contains(&WorkloadNotice::ImageNodeOptions),
            is_mentioned,
            "{owners:?} {updated}"
        );
    }
}

#[test]
fn an_emptied_list_is_reported_until_the_next_change_after_its_repair() {
    let emptied = |owner| ObservedRevision {
        emptied_list: Some("env".into()),
        ..injected_revision(owner)
    };
    let mut world = World::with_app(&json!({}));
    world.observed.revisions = vec![emptied("uid-of-web"), injected_revision("uid-of-web")];
    assert_eq!(
        world.notices(&json!({})),
        [WorkloadNotice::ListEmptied("env".into())]
    );
    world
        .observed
        .revisions
        .extend([injected_revision("uid-of-web"), emptied("uid-of-other")]);
    assert_eq!(world.notices(&json!({})), []);
}

#[test]
fn a_changed_secret_rolls_the_pods_with_its_own_notice() {
    for (has_new_address, expected) in [
        (false, WorkloadNotice::SecretsChanged),
        (true, WorkloadNotice::SecretAddressChanged),
    ] {
        let (pod, (uid, report)) = pod_of("a", STARTED, LATER, None);
        let mut status = report.status().unwrap().clone();
        status.config.has_new_address = has_new_address;
        let mut world = World::with_app(&json!({}));
        world.observed = observed_with([(pod, (uid, PollResult::Answered(Arc::new(status))))]);
        assert_eq!(world.reconcile(&sound(&json!({}))), [expected]);
        assert!(world.live.secrets_changed_at().is_some());
    }
}
