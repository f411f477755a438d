//! Migrations and schedules without any option, with a real kubelet. A folder stands for the database.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{POD, Testbed};
use jiff::{SignedDuration, Timestamp, tz::TimeZone};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cli::User;

/// It works for as long as the file `hold` exists.
const MIGRATE: &str = "echo migrate $RELEASE >> /data/notes; while [ -f /data/hold ]; do sleep 1; done; \
                       : > /data/schema-$RELEASE";

const SERVE: &str = "const {NAME, RELEASE} = process.env; \
    const schema = fs.existsSync(`/data/schema-${RELEASE}`) ? 'migrated' : 'unmigrated'; \
    fs.appendFileSync('/data/notes', `${NAME} ${RELEASE} ${schema} ${process.title}\\n`); \
    process.on('SIGTERM', () => process.exit()); \
    http.createServer((request, response) => request.url === '/migrate' \
        ? fs.appendFileSync('/data/notes', 'route\\n') : response.end()).listen(process.env.PORT)";

const WEB: &str = "deployment/web";

struct App {
    stage: Testbed,
    data: TempDir,
}

impl App {
    async fn new(cluster: &'static cabloy_tests::cluster::Cluster, name: &str) -> Self {
        let data = TempDir::new().unwrap();
        fs::set_permissions(data.path(), fs::Permissions::from_mode(0o777)).unwrap();
        let stage = Testbed::new(cluster, name, &["redis"]).await;
        Self { stage, data }
    }

    async fn apply_resource(&self, mut spec: Value) {
        spec["app"] = json!({"framework": "generic"});
        spec["workloads"] = json!([{"name": "web"}]);
        spec["redis"] = json!({"host": "redis"});
        let shop = json!({"apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"}, "spec": spec});
        self.stage.apply(&shop.to_string()).await;
    }

    async fn apply_migration(&self) {
        let task = json!({"name": "migrate", "target": {"command": ["sh", "-c", MIGRATE]}});
        self.apply_resource(json!({"startups": [task]})).await;
    }

    fn deployment(&self, containers: &[Value]) -> Value {
        let volume = json!({"name": "data", "hostPath": {"path": self.data.path()}});
        let pod = json!({"terminationGracePeriodSeconds": 12, "containers": containers, "volumes": [volume]});
        let labels = json!({"app": "shop-web"});
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
            "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}},
        })
    }

    async fn deploy(&self, containers: &[Value]) {
        let deployment = self.deployment(containers).to_string();
        self.stage.apply(&deployment).await;
    }

    async fn until_ready(&self) {
        self.stage.rolled_out(WEB).await;
        self.stage.condition("Ready", "True", "", POD).await;
    }

    fn notes(&self) -> String {
        fs::read_to_string(self.data.path().join("notes")).unwrap_or_default()
    }

    async fn until_noted(&self, note: &str) {
        until(note, POD, async || {
            let notes = self.notes();
            notes.contains(note).then_some(()).ok_or(notes)
        })
        .await;
    }

    fn hold(&self, is_held: bool) {
        let file = self.data.path().join("hold");
        if is_held {
            fs::write(file, "").unwrap();
        } else {
            fs::remove_file(file).unwrap();
        }
    }

    fn user(&self) -> User<'_> {
        User {
            kubeconfig: self.stage.cluster.kubeconfig(),
            namespace: self.stage.namespace(),
        }
    }
}

fn container(name: &str, port: u16, release: u8) -> Value {
    let variables = [
        ("NAME", name.to_owned()),
        ("PORT", port.to_string()),
        ("RELEASE", release.to_string()),
    ];
    json!({
        "name": name, "image": format!("shop:{release}"), "command": ["node", "-e", SERVE],
        "env": variables.map(|(name, value)| json!({"name": name, "value": value})),
        "ports": [{"containerPort": port}], "resources": {"limits": {"memory": "256Mi"}},
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1},
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    })
}

fn web(release: u8) -> Value {
    container("app", 7002, release)
}

fn with_own_flags(mut container: Value) -> Value {
    let flags = json!({"name": "NODE_OPTIONS", "value": "--max-old-space-size=100"});
    container["env"].as_array_mut().unwrap().push(flags);
    container
}

fn is_far(deadline: Option<Timestamp>) -> bool {
    deadline > Some(Timestamp::now() + SignedDuration::from_hours(23))
}

#[tokio::test]
#[ignore = "e2e"]
async fn no_container_of_a_new_deployment_or_a_new_install_starts_before_its_migration() {
    let app = App::new(require_node!(), "first").await;
    let settings = [
        "create",
        "configmap",
        "settings",
        "--from-literal=NODE_OPTIONS=--title=kept",
    ];
    app.stage.kubectl(&settings).await;
    let mut containers = [container("worker", 4000, 1), web(1)];
    containers[0]["livenessProbe"] =
        json!({"tcpSocket": {"port": 4000}, "periodSeconds": 1, "initialDelaySeconds": 5});
    for container in &mut containers {
        container["envFrom"] = json!([{"configMapRef": {"name": "settings"}}]);
    }

    // The second install finds the files of the first, whose pod still ends. The third finds only Redis.
    for install in 1..=3 {
        if install == 3 {
            until("the end of the files", POD, async || {
                !app.stage
                    .kubectl(&["get", "configmaps"])
                    .await
                    .contains("shop-agent")
            })
            .await;
        }
        app.apply_migration().await;
        app.deploy(&containers).await;
        app.until_ready().await;
        let mut notes: Vec<_> = app.notes().lines().map(str::to_owned).collect();
        notes.sort();
        assert_eq!(
            notes,
            ["app 1 migrated kept", "migrate 1", "worker 1 migrated kept"]
        );

        app.stage
            .kubectl(&["delete", "cabloycluster/shop", WEB])
            .await;
        for file in ["notes", "schema-1"] {
            fs::remove_file(app.data.path().join(file)).unwrap();
        }
    }
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_migration_that_a_deploy_has_stopped_waits_for_a_person() {
    let app = App::new(require_node!(), "stopped").await;
    app.apply_migration().await;
    app.deploy(&[web(1)]).await;
    app.until_ready().await;

    app.hold(true);
    app.deploy(&[web(2)]).await;
    app.until_noted("migrate 2").await;
    until("a day for the migration", POD, async || {
        let agents = app.stage.agents().await;
        let mut tasks = agents.iter().flat_map(|agent| &agent.startups);
        tasks.any(|task| is_far(task.deadline))
    })
    .await;
    app.deploy(&[web(3)]).await;
    let message = app
        .stage
        .condition("StartupsDone", "False", "StartupFailed", POD)
        .await;
    assert!(message.contains("of another release"), "{message}");

    app.hold(false);
    app.deploy(&[web(1)]).await;
    app.stage
        .condition("StartupsDone", "False", "StartupBlocked", POD)
        .await;
    assert!(!app.notes().contains("migrate 3"), "{}", app.notes());
    app.user()
        .expect(&["run", "startup/migrate"], 0, "the block is lifted")
        .await;

    app.deploy(&[web(3)]).await;
    app.until_ready().await;
    let notes = app.notes();
    let migrations: Vec<_> = notes
        .lines()
        .filter(|note| note.starts_with("migrate"))
        .collect();
    assert_eq!(migrations, ["migrate 1", "migrate 2", "migrate 3"]);
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_route_that_outlasts_its_timeout_is_not_called_again() {
    let app = App::new(require_node!(), "route").await;
    let task =
        json!({"name": "migrate", "timeout": "2s", "target": {"http": {"path": "/migrate"}}});
    app.apply_resource(json!({"startups": [task]})).await;
    app.deploy(&[web(1)]).await;
    let message = app
        .stage
        .condition("StartupsDone", "False", "StartupFailed", POD)
        .await;
    assert!(message.contains("database may still work"), "{message}");
    assert_eq!(app.notes().matches("route").count(), 1);
}

#[tokio::test]
#[ignore = "e2e"]
async fn nightly_the_tick_of_an_outage_runs_and_has_until_the_next_night() {
    let app = App::new(require_node!(), "outage").await;
    let work = json!({"command": ["sh", "-c", "echo report >> /data/notes; sleep 600"]});
    let daily =
        |cron: &str| json!({"schedules": [{"name": "report", "cron": cron, "target": work}]});
    app.apply_resource(daily("0 3 1 1 *")).await;
    app.deploy(&[web(1)]).await;
    app.until_ready().await;

    let tick = Timestamp::now() + SignedDuration::from_secs(45);
    let cron = tick
        .to_zoned(TimeZone::UTC)
        .strftime("%-S %-M %-H * * *")
        .to_string();
    app.apply_resource(daily(&cron)).await;
    until("the new timetable", POD, async || {
        let schedules = app.stage.schedules().await;
        schedules
            .iter()
            .any(|schedule| schedule.next.is_some_and(|next| next <= tick))
    })
    .await;
    app.stage.kubectl(&["scale", WEB, "--replicas=0"]).await;
    until("the end of the window", 3 * POD, async || {
        Timestamp::now() > tick + SignedDuration::from_secs(65)
    })
    .await;
    assert!(!app.notes().contains("report"));

    app.stage.kubectl(&["scale", WEB, "--replicas=1"]).await;
    app.until_noted("report").await;
    let schedule = app.stage.schedules().await.remove(0);
    assert!(
        schedule.missed == 0 && is_far(schedule.runs[0].deadline),
        "{schedule:?}"
    );
    app.user()
        .expect(&["cancel", "report"], 0, "cancelled")
        .await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn nightly_a_release_with_its_own_flags_waits_and_continues_after_kubernetes_has_given_up() {
    let app = App::new(require_node!(), "waits").await;
    app.apply_migration().await;
    app.deploy(&[with_own_flags(web(1))]).await;
    app.stage
        .condition("RolledOut", "False", "DeployWaiting", POD)
        .await;

    // Kubernetes makes its last attempt after 82 s.
    tokio::time::sleep(Duration::from_secs(100)).await;
    assert_eq!(app.notes(), "");
    app.stage.kubectl(&["delete", "cabloycluster/shop"]).await;
    app.stage.rolled_out(WEB).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn nightly_a_new_worker_waits_for_the_migration() {
    let app = App::new(require_node!(), "later").await;
    app.apply_migration().await;
    app.deploy(&[web(1)]).await;
    app.until_ready().await;
    app.deploy(&[web(2), container("worker", 4000, 2)]).await;
    app.until_noted("worker 2").await;
    app.until_ready().await;
    assert!(!app.notes().contains("unmigrated"), "{}", app.notes());
}

#[tokio::test]
#[ignore = "e2e"]
async fn nightly_deploys_continue_after_ten_minutes_by_a_pause_or_by_the_return_of_the_operator() {
    let mut app = App::new(require_node!(), "down").await;
    app.apply_migration().await;
    let task = json!({"name": "migrate", "target": {"command": ["true"]}});
    let blog = json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "blog"},
        "spec": {"app": {"framework": "generic"}, "workloads": [{"name": "blog"}], "redis": {"host": "redis"}, "startups": [task]},
    });
    app.stage.apply(&blog.to_string()).await;
    let of_shop = app.deployment(&[web(1)]).to_string();
    let of_blog = app.deployment(&[container("blog", 7002, 2)]).to_string();
    let of_blog = of_blog
        .replace("shop-web", "blog")
        .replace(r#""web""#, r#""blog""#);

    let wait_and_pause = async |stage: &Testbed| {
        stage.apply(&of_shop).await;
        stage.apply(&of_blog).await;
        tokio::time::sleep(Duration::from_mins(10)).await;
        assert_eq!(
            stage
                .kubectl(&[
                    "get",
                    "pods",
                    "--output=name",
                    "--selector=app in (shop-web, blog)"
                ])
                .await,
            ""
        );
        stage
            .kubectl(&["annotate", "cabloycluster/blog", "cabloy.io/paused=true"])
            .await;
        stage
            .kubectl(&["annotate", "deployment/blog", "retry=1"])
            .await;
        stage.rolled_out("deployment/blog").await;
    };
    app.stage.without_operator(wait_and_pause).await;
    app.until_noted("app 1").await;
    assert!(app.notes().contains("app 1 migrated"), "{}", app.notes());
}

#[tokio::test]
#[ignore = "e2e"]
async fn an_app_with_recreate_is_never_left_without_pods() {
    let app = App::new(require_node!(), "recreate").await;
    app.apply_migration().await;
    let recreated = |container: Value| {
        let mut deployment = app.deployment(&[container]);
        deployment["spec"]["strategy"] = json!({"type": "Recreate"});
        deployment.to_string()
    };
    app.stage.apply(&recreated(web(1))).await;
    app.until_noted("app 1").await;
    app.until_ready().await;

    // The release loses the injected fields, and its probe keeps the operator from adding them.
    let mut next = web(2);
    next["startupProbe"] = json!({"tcpSocket": {"port": 7002}, "failureThreshold": 30});
    let namespace = app.stage.namespace();
    let replace = ["replace", "--namespace", namespace, "--filename=-"];
    let manifest = recreated(next);
    let output = app.stage.cluster.kubectl_with(&replace, &manifest).await;
    assert!(output.status.success(), "{}", output.stderr);
    app.until_noted("app 2").await;
    assert!(
        app.notes().starts_with("migrate 1\napp 1 migrated"),
        "{}",
        app.notes()
    );
}
