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
        self.reconcile()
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

    fn raise_timeout(&mut self) -> String {
        self.task["timeout"] = json!("30m");
        self.reconcile()
    }

    /// Removes what operators up to 0.5.0 did not write.
    fn downgrade_file(&mut self) {
        let file = self.observed.agent_file.as_mut().unwrap();
        file.operator_state.startup_inputs.clear();
        file.startups[0].has_default_retry = false;
    }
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
        assert_eq!(app.deploy(image, "knex") == first, image != "shop:latest");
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
fn a_restart_with_latest_waits_for_a_person_only_after_a_timeout() {
    for timed_out in [true, false] {
        let mut app = App::with_command();
        let before = app.deploy("shop:latest", "knex");
        app.report("Failed", timed_out);
        let restarted = app.deploy("shop:latest", "knex");
        assert_eq!(restarted == before, timed_out);

        app.observed.reports.clear();
        assert_eq!(app.reconcile(), restarted, "the first pod is gone");
        app.report("Done", false);
        assert_ne!(app.deploy("shop:latest", "knex"), restarted);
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
