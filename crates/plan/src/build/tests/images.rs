//! When a new build under an old image tag causes a warning, and when that ends.

use cabloy_model::task_id::TaskRevision;
use jiff::Timestamp;

use super::*;
use crate::build::startups;

/// An app whose pods are named after their builds: `a1` and `a2` have build `a`.
struct App {
    spec: Value,
    observed: ObservedState,
}

impl App {
    fn new(spec: Value, image: &str) -> Self {
        let observed = ObservedState {
            revisions: vec![revision("new", 1, image)],
            ..observed()
        };
        Self { spec, observed }
    }

    fn file(&self) -> AgentFile {
        agent_file(&build(&sound(&self.spec), &self.observed, &settings()).unwrap())
    }

    /// Replaces the pods by these, oldest first. Returns the pods in the warnings.
    fn run(&mut self, names: &[&str]) -> Vec<String> {
        let pods = names.iter().zip(1..).map(|(name, second)| AgentPod {
            name: (*name).into(),
            revision: "new".into(),
            created: Timestamp::from_second(second).unwrap(),
            image_digests: [("app".to_owned(), name[..1].to_owned())].into(),
            ..AgentPod::default()
        });
        self.observed.pods = pods.collect();
        self.observed.agent_file = Some(self.file());
        self.warnings()
    }

    fn warnings(&self) -> Vec<String> {
        let changed = changed_images(&sound(&self.spec), &self.observed);
        for ChangedImage { task, image, .. } in &changed {
            assert_eq!((&**task, &**image), ("migrate", "shop:staging"));
        }
        changed.into_iter().map(|changed| changed.pod).collect()
    }

    /// Lets the task, or a rerun of it, succeed in a pod. Returns the pods in the warnings.
    fn succeed_in(&mut self, pod: &str, rerun: Option<&str>) -> Vec<String> {
        let mut file = self.file();
        let listed = file.revisions.get_mut("new").unwrap();
        let code = &listed.startups["migrate"];
        let revision = TaskRevision { code, rerun }.to_string();
        listed.startups.insert("migrate".into(), revision.clone());
        let finished = file.operator_state.startups.entry("migrate".into());
        finished
            .or_default()
            .extend([revision.clone(), TaskRevision::parse(&revision).code.into()]);

        let done = json!({"name": "migrate", "revision": revision, "state": "Done", "attempt": 1, "pod": pod});
        let status = AgentStatus {
            startups: vec![serde_json::from_value(done).unwrap()],
            ..AgentStatus::default()
        };
        let mut observed = pod_with(status, self.observed.clone());
        observed.pods.clone_from(&self.observed.pods);
        startups::images::record(&mut file, &sound(&self.spec), &observed);
        self.observed.agent_file = Some(file);
        self.warnings()
    }
}

const NONE: [&str; 0] = [];

#[test]
fn the_warning_ends_only_when_the_task_has_succeeded_on_the_new_build() {
    let mut app = App::new(everything(), "shop:staging");
    app.run(&["a1"]);
    assert_eq!(app.succeed_in("a1", None), NONE);
    assert_eq!(app.run(&["a1", "b1"]), ["b1"]);
    assert_eq!(app.succeed_in("a1", Some("first")), ["b1"]);
    assert_eq!(app.run(&["b1", "a2"]), ["b1"]);
    assert_eq!(app.succeed_in("a1", Some("gone")), ["b1"]);
    assert_eq!(app.succeed_in("b1", Some("second")), NONE);
    assert_eq!(app.run(&["b1", "a3"]), NONE);
    assert_eq!(app.run(&["b1", "c1"]), ["c1"]);
}

#[test]
fn a_fix_under_the_same_tag_is_not_warned_of() {
    for rerun in [None, Some("again")] {
        let mut app = App::new(everything(), "shop:staging");
        app.run(&["a1"]);
        assert_eq!(app.run(&["a1", "b1"]), NONE);
        assert_eq!(app.succeed_in("b1", rerun), NONE);
        assert_eq!(app.run(&["a1", "b1"]), NONE);
        assert_eq!(app.run(&["b1"]), NONE);
        assert_eq!(app.run(&["b1", "a2"]), ["a2"]);
    }
}

#[test]
fn neither_a_digest_nor_a_named_revision_is_warned_of() {
    let mut named = everything();
    named["startups"][0]["revision"] = json!("v42");
    for (spec, image) in [(everything(), "shop@sha256:1"), (named, "shop:staging")] {
        let mut app = App::new(spec, image);
        app.run(&["a1"]);
        app.succeed_in("a1", None);
        assert_eq!(app.run(&["a1", "b1"]), NONE, "{image}");
    }
}

#[test]
fn a_port_on_which_the_app_has_answered_stays_known() {
    let mut status = AgentStatus::default();
    status.app.port = Some(7002);
    let mut app = App::new(everything(), "shop:1");
    app.observed = pod_with(status, app.observed);
    app.observed.agent_file = Some(app.file());
    app.observed.reports.clear();
    assert_eq!(app.file().operator_state.answered_ports, [7002].into());
}

/// Returns an app that was migrated on build `a`, and whose pod `b1` is warned of.
fn warned() -> App {
    let mut app = App::new(everything(), "shop:staging");
    app.run(&["a1"]);
    app.succeed_in("a1", None);
    assert_eq!(app.run(&["a1", "b1"]), ["b1"]);
    app
}

#[test]
fn only_a_started_pod_of_the_newest_revision_is_warned_of() {
    let changes: [fn(&mut ObservedState); 5] = [
        |observed| observed.pods[1].image_digests.clear(),
        |observed| observed.pods[1].terminating = true,
        |observed| observed.agent_file = None,
        |observed| {
            observed.revisions.push(revision("next", 2, "shop:staging"));
            observed.pods[1].revision = "next".into();
        },
        |observed| {
            let file = observed.agent_file.as_mut().unwrap();
            file.revisions.get_mut("new").unwrap().outdated = true;
        },
    ];
    for (index, change) in changes.iter().enumerate() {
        let mut app = warned();
        change(&mut app.observed);
        assert_eq!(app.warnings(), NONE, "{index}");
    }
}

#[test]
fn the_build_of_a_task_is_forgotten_with_its_last_revision() {
    let mut app = warned();
    app.observed.revisions = vec![revision("next", 2, "shop:2")];
    assert_eq!(app.file().operator_state.startup_images, BTreeMap::new());
}

#[test]
fn the_oldest_pod_stands_for_one_that_is_gone() {
    let mut app = App::new(everything(), "shop:staging");
    app.run(&["a1", "b1"]);
    assert_eq!(app.succeed_in("gone", None), ["b1"]);
}

#[test]
fn the_oldest_pod_stands_for_one_that_no_report_of_the_success_names() {
    let mut app = App::new(everything(), "shop:staging");
    app.run(&["a1", "b1"]);
    let revision = app.file().revisions["new"].startups["migrate"].clone();
    let startups = json!([
        {"name": "seed", "revision": revision, "state": "Done", "attempt": 1, "pod": "b1"},
        {"name": "migrate", "revision": revision, "state": "Running", "attempt": 1, "pod": "b1"},
        {"name": "migrate", "revision": revision, "state": "Done", "attempt": 1},
    ]);
    let status = AgentStatus {
        startups: serde_json::from_value(startups).unwrap(),
        ..AgentStatus::default()
    };
    app.observed = pod_with(status, app.observed);
    assert_eq!(app.run(&["a1", "b1"]), ["b1"]);
}
