//! Which edits of a startup task run it again, and what a pod with the former command counts for.

use k8s_openapi::api::core::v1::ConfigMap;

use super::*;

/// An app with one Deployment, and the file that the operator has last written.
struct App {
    task: Value,
    observed: ObservedState,
}

impl App {
    fn new(target: &Value) -> Self {
        Self {
            task: json!({"name": "migrate", "target": target}),
            observed: ObservedState {
                revisions: Vec::new(),
                ..observed()
            },
        }
    }

    fn with_command() -> Self {
        Self::new(&json!({"command": ["knex"]}))
    }

    /// Adds a revision whose pods have this command, and returns the revision of its task.
    fn deploy(&mut self, image: &str, program: &str) -> String {
        self.add_revision(image, program);
        self.reconcile()
    }

    /// Deploys a plain image of Node.js, which gets its code from another image.
    fn deploy_code(&mut self, image: &str) -> String {
        self.add_revision("node:26", "knex");
        self.observed.revisions.last_mut().unwrap().code_images = code_from(image);
        self.reconcile()
    }

    fn add_revision(&mut self, image: &str, program: &str) {
        let number = self
            .observed
            .revisions
            .last()
            .map_or(1, |last| last.number + 1);
        let commands = json!({
            "commands": {"startup/migrate": [program]}, "beforeBoot": [], "pauseSeconds": 0, "graceSeconds": 30,
        });
        let boot = ConfigMap {
            data: Some([("commands.json".to_owned(), commands.to_string())].into()),
            ..ConfigMap::default()
        };
        self.observed.config_maps.insert(program.to_owned(), boot);
        self.observed.revisions.push(ObservedRevision {
            boot: Some(program.to_owned()),
            ..revision(&format!("pods-{number}"), number, image)
        });
    }

    /// Makes the first revision the newest one again.
    fn undo(&mut self) -> String {
        let mut first = self.observed.revisions.remove(0);
        first.number = 100;
        self.observed.revisions.push(first);
        self.reconcile()
    }

    /// Returns the revision of the task in the newest pods. A second reconciliation must not change it.
    fn reconcile(&mut self) -> String {
        let validated = sound(&json!({"startups": [self.task]}));
        let [first, second] = [(); 2].map(|()| {
            let file = agent_file(&build(&validated, &self.observed, &settings()).unwrap());
            let newest = &self.observed.revisions.last().unwrap().hash;
            let text = file.revisions[newest].startups["migrate"].clone();
            self.observed.agent_file = Some(file);
            text
        });
        assert_eq!(first, second);
        first
    }

    fn report(&mut self, state: &str, timed_out: bool) {
        let task = json!({
            "name": "migrate", "revision": self.reconcile(), "state": state, "attempt": 1, "timedOut": timed_out,
        });
        let status = AgentStatus {
            startups: vec![serde_json::from_value(task).unwrap()],
            ..AgentStatus::default()
        };
        self.observed = pod_with(status, self.observed.clone());
        self.reconcile();
    }

    /// Starts a pod of the newest revision with this build, and returns the revision of its task.
    fn pull(&mut self, build: &str) -> String {
        let newest = self.observed.revisions.last().unwrap();
        self.observed.pods = vec![AgentPod {
            revision: newest.hash.clone(),
            image_digests: [(newest.containers[0].0.clone(), build.to_owned())].into(),
            ..AgentPod::default()
        }];
        self.reconcile()
    }

    fn awaits_image(&self) -> bool {
        let file = self.observed.agent_file.as_ref().unwrap();
        file.revisions[&self.observed.revisions.last().unwrap().hash].awaits_image
    }

    fn raise_timeout(&mut self) -> String {
        self.task["timeout"] = json!("30m");
        self.reconcile()
    }

    /// Removes what operators up to 0.5.0 did not write.
    fn downgrade_file(&mut self) {
        let file = self.observed.agent_file.as_mut().unwrap();
        file.resource = None;
        file.operator_state.startup_digests.clear();
        file.startups[0].has_default_retry = false;
    }
}

fn code_from(image: &str) -> BTreeMap<String, BTreeSet<String>> {
    [("app".to_owned(), [image.to_owned()].into())].into()
}

#[test]
fn a_new_image_with_the_code_runs_the_task_and_an_earlier_one_does_not() {
    let mut app = App::with_command();
    let without = app.deploy("node:26", "knex");
    app.report("Done", false);
    let first = app.deploy_code("code:1");
    app.report("Done", false);
    assert_ne!(first, without);
    assert_eq!(app.deploy_code("code:1"), first, "a restart");
    assert_ne!(app.deploy_code("code:2"), first);
    app.report("Done", false);

    app.observed.revisions.drain(..3);
    app.raise_timeout();
    assert_eq!(app.deploy_code("code:1"), first);
    assert_ne!(app.deploy_code("code:3"), without);
}

#[test]
fn revisions_that_0_7_0_has_named_without_the_image_of_their_code_keep_their_name() {
    let mut app = App::with_command();
    let name = app.deploy("node:26", "knex");
    app.report("Done", false);
    app.deploy("node:26", "knex");
    let state = |app: &App| app.observed.agent_file.clone().unwrap().operator_state;
    let digests = state(&app).startup_digests;

    app.observed.revisions[0].code_images = code_from("code:1");
    app.observed.revisions[1].code_images = code_from("code:2");
    assert_eq!(app.reconcile(), name);
    assert_eq!(app.deploy_code("code:2"), name);
    assert_eq!(app.undo(), name);

    // After a rollback, 0.7.0 finds its own digest under each name, and drops the field that it does not know.
    let next = app.deploy_code("code:3");
    assert_ne!(next, name);
    let stored = state(&app).startup_digests;
    assert_eq!(stored["migrate"][&next], digests["migrate"][&name]);
    let file = app.observed.agent_file.as_mut().unwrap();
    file.operator_state.startup_code_images.clear();
    assert_eq!(app.reconcile(), next);
    assert_eq!(app.deploy_code("code:2"), name);
}

#[test]
fn an_undo_repeats_no_task_after_an_edit_of_its_settings_even_if_0_5_0_has_run_it() {
    let targets = [json!({"command": ["knex"]}), json!({"http": {"path": "/"}})];
    for (target, image) in targets.iter().zip(["shop:1", "shop:latest"]) {
        let mut app = App::new(target);
        let first = app.deploy(image, "knex");
        app.report("Done", false);
        let second = app.deploy("shop:2", "knex");
        app.report("Done", false);
        app.downgrade_file();
        assert_eq!(app.raise_timeout(), second);
        assert_eq!(app.undo(), first);
        assert_eq!(app.deploy(image, "knex"), first);
    }
}

#[test]
fn a_release_stays_done_after_kubernetes_has_deleted_its_revision() {
    let mut app = App::with_command();
    let first = app.deploy("shop:1", "knex");
    app.report("Done", false);
    app.deploy("shop:2", "knex");
    app.observed.revisions.remove(0);
    app.raise_timeout();
    assert_eq!(app.deploy("shop:1", "knex"), first);
}

#[test]
fn an_edit_of_the_settings_restarts_only_a_task_that_has_failed_in_a_known_way() {
    for (state, timed_out, starts_anew) in [
        ("Running", false, false),
        ("Failed", true, false),
        ("Failed", false, true),
    ] {
        let mut app = App::with_command();
        let before = app.deploy("shop:1", "knex");
        app.report(state, timed_out);
        app.downgrade_file();
        assert_eq!(app.reconcile(), before, "an upgrade is no edit");
        let after = app.raise_timeout();
        assert_eq!(after != before, starts_anew, "{state} {timed_out}");
        assert_eq!(app.deploy("shop:1", "knex"), after);
    }
}

#[test]
fn a_rollout_runs_the_task_again_only_for_another_build_of_a_tag() {
    for (image, follows_builds) in [
        ("shop:staging", true),
        ("shop", true),
        ("shop@sha256:1", false),
    ] {
        let mut app = App::with_command();
        let first = app.deploy(image, "knex");
        assert_eq!((app.pull("a"), app.awaits_image()), (first.clone(), false));
        app.report("Done", false);

        assert_eq!(app.deploy(image, "knex"), first);
        assert_eq!(app.awaits_image(), follows_builds, "a pull may take long");
        assert_eq!((app.pull("a"), app.awaits_image()), (first.clone(), false));

        app.deploy(image, "knex");
        let second = app.pull("b");
        assert_eq!(second != first, follows_builds);
        app.report("Done", false);
        for (build, expected) in [("b", &second), ("a", &first)] {
            app.deploy(image, "knex");
            assert_eq!(app.pull(build), *expected);
        }
    }
}

#[test]
fn after_a_later_release_another_build_of_a_tag_counts_only_if_it_is_always_pulled() {
    for is_always_pulled in [false, true] {
        let mut app = App::with_command();
        let first = app.deploy("shop:2", "knex");
        app.pull("a");
        app.report("Done", false);
        app.pull("a");
        app.deploy("shop:3", "knex");
        app.report("Done", false);

        let pulled = BTreeSet::from_iter(is_always_pulled.then(|| "app".to_owned()));
        app.observed.revisions[0].always_pulled.clone_from(&pulled);
        app.undo();
        assert_eq!(app.pull("b"), first);
        let validated = sound(&json!({"startups": [app.task]}));
        let warnings = changed_images(&validated, &app.observed);
        assert_eq!(warnings.len(), usize::from(is_always_pulled));

        // The warning advises a restart.
        app.add_revision("shop:2", "knex");
        app.observed.revisions.last_mut().unwrap().always_pulled = pulled;
        app.reconcile();
        assert_eq!(app.pull("b") != first, is_always_pulled);
        assert_eq!(changed_images(&validated, &app.observed).len(), 0);
    }
}

#[test]
fn the_migration_of_another_workload_is_no_later_release() {
    let mut app = App::with_command();
    app.deploy("shop:staging", "knex");
    let first = app.pull("a");
    app.report("Done", false);
    app.observed.revisions.push(ObservedRevision {
        owner: "uid-of-worker".into(),
        ..revision("worker", 2, "worker:staging")
    });
    app.report("Done", false);
    app.deploy("shop:staging", "knex");
    assert_ne!(app.pull("b"), first);
}

#[test]
fn a_named_revision_that_comes_with_a_deploy_never_reaches_the_old_pods() {
    let mut app = App::with_command();
    app.task["revision"] = json!("v1");
    app.deploy("shop:1", "knex");
    app.report("Done", false);
    let set_workload = |app: &mut App, observed_generation: u32, number: &str| {
        let live = app
            .observed
            .workloads
            .values_mut()
            .flatten()
            .next()
            .unwrap();
        live.0["metadata"]["generation"] = json!(2);
        live.0["metadata"]["annotations"] = json!({"deployment.kubernetes.io/revision": number});
        live.0["status"] = json!({"observedGeneration": observed_generation});
    };

    app.task["revision"] = json!("v2");
    for (observed_generation, number) in [(1, "1"), (2, "2")] {
        set_workload(&mut app, observed_generation, number);
        assert_eq!(app.reconcile(), "v1");
    }
    assert_eq!(app.deploy("shop:2", "knex"), "v2");
    let file = app.observed.agent_file.unwrap();
    assert_eq!(file.revisions["pods-1"].startups["migrate"], "v1");
}

#[test]
fn a_build_does_not_share_the_open_task_of_another() {
    let mut app = App::with_command();
    app.deploy("shop:staging", "knex");
    let first = app.pull("a");
    app.observed.pods.clear();
    app.deploy("shop:staging", "knex");
    assert_ne!(app.pull("b"), first);
}

#[test]
fn a_young_revision_without_a_build_is_in_the_file_at_once_and_awaits_it() {
    let mut app = App::with_command();
    app.deploy("shop:staging", "knex");
    app.pull("a");
    app.observed.revisions.push(ObservedRevision {
        created: Some(app.observed.at),
        ..revision("young", 2, "shop:staging")
    });
    app.reconcile();
    assert!(app.awaits_image());
}

#[test]
fn the_upgrade_keeps_the_revision_of_latest() {
    let mut app = App::with_command();
    app.deploy("shop:latest", "knex");
    let file = app.observed.agent_file.as_mut().unwrap();
    file.resource = None;
    let by_rollout = [("former".to_owned(), "digest with rollout".to_owned())];
    file.operator_state.startup_inputs = [("migrate".to_owned(), by_rollout.into())].into();
    let pods = file.revisions.get_mut("pods-1").unwrap();
    pods.startups
        .insert("migrate".to_owned(), "former".to_owned());
    assert_eq!(app.pull("a"), "former");
}

#[test]
fn a_resource_that_is_created_again_inherits_no_success() {
    let mut app = App::with_command();
    let first = app.deploy("shop:1", "knex");
    app.report("Done", false);
    let key = app.observed.agent_file.as_ref().unwrap().startups[0]
        .block_key
        .clone();

    let mut validated = sound(&json!({"startups": [app.task]}));
    validated.identity.uid = "another".to_owned();
    for _ in 0..2 {
        let file = agent_file(&build(&validated, &app.observed, &settings()).unwrap());
        assert_ne!(file.revisions["pods-1"].startups["migrate"], first);
        assert_ne!(file.startups[0].block_key, key);
        app.observed.agent_file = Some(file);
    }
}

#[test]
fn another_route_runs_also_if_the_edit_comes_with_the_upgrade() {
    let mut app = App::new(&json!({"http": {"path": "/tables"}}));
    let before = app.deploy("shop:1", "knex");
    app.report("Done", false);
    app.downgrade_file();
    app.task["target"]["http"]["path"] = json!("/fill");
    assert_ne!(app.reconcile(), before);
}

#[test]
fn a_pod_with_the_former_arguments_never_counts_for_the_edited_command() {
    for named in [None, Some("v2")] {
        let mut app = App::with_command();
        app.deploy("shop:1", "knex");
        app.task["target"]["command"] = json!(["fill"]);
        app.task["revision"] = json!(named);
        let former = app.deploy("shop:2", "knex");
        app.report("Done", false);
        let edited = app.deploy("shop:2", "fill");
        assert_ne!(edited, former);
        assert!(named.is_none_or(|named| edited == named));
    }
}

#[test]
fn agents_learn_of_an_outage_only_while_a_task_is_unfinished_and_no_pod_is_ready() {
    for (state, ready, expected) in [
        ("Failed", 0, true),
        ("Failed", 1, false),
        ("Done", 0, false),
    ] {
        let mut app = App::with_command();
        let live = app
            .observed
            .workloads
            .values_mut()
            .flatten()
            .next()
            .unwrap();
        live.0["status"] = json!({"readyReplicas": ready});
        app.deploy("shop:1", "knex");
        app.report(state, false);
        let file = app.observed.agent_file.unwrap();
        assert_eq!(file.has_no_ready_pod, expected, "{state} {ready}");
    }
}
