//! A new Vona project, built by Vona's own builder, on a real node. It follows the guide with the example's own files,
//! and then lives through a deploy, an undo, a suspension, a move and the removal, while two tenants use it.

mod checks;

use std::fs;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use cabloy_testkit::wait::until;
use cabloy_testkit::{cache::checkout, npm, process::program};
use cabloy_tests::images::{postgres, vona_project};
use cabloy_tests::testbed::{POD, Testbed};
use cabloy_tests::{load, require_node};
use futures::FutureExt as _;
use serde_json::json;
use tempfile::TempDir;

use crate::getting_started::blocks;

/// Timeout for the commands of one step.
const STEP: Duration = Duration::from_mins(5);

/// Work of the resource, which the integration module runs.
const BEANS: &str = "
  schedules: [{name: stock, every: 2s, tenants: All, target: {bean: {module: shop-order, name: schedule.stock}}}]
  startups: [{name: search, target: {bean: {module: shop-order, name: startup.search}}}]
";

/// Waits until the Deployment has only pods of its newest revision.
const AWAIT_ROLLOUT: &str = "kubectl rollout status deployment/shop-web
while kubectl get pods --selector app=shop-web --output yaml | grep -q deletionTimestamp; do sleep 1; done";

/// The user's project folder, and the namespace of the app.
struct Project {
    stage: Testbed,
    folder: TempDir,
}

impl Project {
    /// Imports the images, and copies the example as the guide says.
    async fn new(stage: Testbed) -> Self {
        let cluster = stage.cluster;
        for release in vona_project::releases().unwrap() {
            cluster.import_image(&release).await;
        }
        cluster.import_image(&postgres::image().unwrap()).await;
        cluster
            .tag_image(postgres::NAME, "docker.io/library/postgres:18")
            .await;

        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        npm::copy(&checkout().join("examples/vona"), &root.join("k8s")).unwrap();
        // `npm create cabloy` writes this file.
        fs::create_dir_all(root.join("vona/env")).unwrap();
        fs::write(
            root.join("vona/env/.env.prod.local"),
            "SERVER_KEYS = vona_1\n",
        )
        .unwrap();
        fs::copy(cluster.kubeconfig(), root.join("config")).unwrap();
        let project = Self { stage, folder };
        let namespace = project.stage.namespace();
        project
            .shell(&format!(
                "kubectl config set-context --current --namespace {namespace}"
            ))
            .await;
        project
    }

    /// Runs commands in the project's folder, and returns their output.
    async fn shell(&self, commands: &str) -> String {
        eprintln!("{} $ {commands}", jiff::Timestamp::now());
        let cabloy = program("cabloy").unwrap();
        let script = format!(
            "cd {}; export KUBECONFIG=$PWD/config PATH={}:$PATH\n{commands}",
            self.folder.path().display(),
            cabloy.parent().unwrap().display(),
        );
        let output = tokio::time::timeout(STEP, self.stage.cluster.shell(&script)).await;
        output.expect("the commands end in time").success()
    }

    /// Replaces text in a file of the example, and applies the folder.
    async fn edit(&self, file: &str, old: &str, new: &str) {
        let path = self.folder.path().join("k8s").join(file);
        let text = fs::read_to_string(&path).unwrap();
        assert!(text.contains(old), "{file} lacks {old:?}");
        fs::write(path, text.replace(old, new)).unwrap();
        self.shell("kubectl apply --kustomize k8s").await;
    }

    /// Waits until `cabloy status` reports no problem, and returns its output.
    async fn await_ok(&self) -> String {
        self.shell("until cabloy status > status && head -1 status | grep -qw ok; do sleep 2; done; cat status")
            .await
    }

    async fn print_state(&self) {
        let commands = "set +e
cabloy status 2>&1
kubectl get pods,replicasets
kubectl get events --sort-by lastTimestamp | tail -40
kubectl logs deployment/pg --tail 20 2>&1
kubectl logs pod/visitors --tail 20 2>&1
kubectl logs --selector app=shop-web --all-containers --prefix --tail 40 2>&1
true";
        eprintln!("{}", self.shell(commands).await);
    }
}

/// Runs the commands of the guide, without waiting for the database first.
async fn install(project: &Project) {
    let [.., (_, deploy)] = &blocks("start/vona.md", "## 3. Sign in")[..] else {
        panic!("the guide has no commands");
    };
    let services = checkout().join("examples/vona-overlays/services");
    project
        .shell(&format!(
            "kubectl apply --kustomize {}\n{}{AWAIT_ROLLOUT}",
            services.display(),
            deploy.replace("=PASSWORD", "=shop"),
        ))
        .await;
    let revisions = project
        .shell("kubectl get replicasets --selector app=shop-web --output name")
        .await;
    assert_eq!(
        revisions.lines().count(),
        1,
        "pods started without the agent"
    );

    let files = project
        .shell("kubectl exec deployment/shop-web --container app -- ls /var/log/vona /home/node/.vona/shop")
        .await;
    assert!(files.contains("combined-"), "{files}");
    assert!(!files.lines().any(|name| name == "logs"), "{files}");
}

/// Starts the visitors, who sign in with the password of the Secret, and add the tenant `north`.
async fn open_shop(project: &Project) {
    let stage = &project.stage;
    let files = json!({"main.js": include_str!("../apps/vona-project/visitors.js")});
    let password = json!({"secretKeyRef": {"name": "shop", "key": "admin-password"}});
    let env = json!([{"name": "ADMIN_PASSWORD", "valueFrom": password}]);
    load::start_pod(stage, checks::VISITORS, &files, &env).await;

    let redis = "redis: {host: redis}\n";
    project
        .edit("cluster.yaml", redis, &format!("{redis}{BEANS}"))
        .await;
    checks::await_runs(stage, "stock", 2).await;
    checks::nothing_is_lost(stage).await;
    let status = project.await_ok().await;
    assert!(status.contains("app/a-orm.softDeletionPrune"), "{status}");
}

async fn deploy_higher_file_version(project: &Project) {
    let stage = &project.stage;
    let tag = format!("newTag: {}", vona_project::SECOND_TAG);
    project
        .edit("kustomization.yaml", "newTag: dev", &tag)
        .await;
    project.shell(AWAIT_ROLLOUT).await;
    checks::nothing_is_lost(stage).await;
    checks::each_release_migrated_once(&stage.calls().await);
    project.await_ok().await;
}

/// The old image cannot start on the new tables. The status says so, and the new pods keep serving.
async fn undo(project: &Project) {
    project
        .shell(
            "kubectl rollout undo deployment/shop-web
until cabloy status | grep 'the image is older than the database'; do sleep 2; done",
        )
        .await;
    checks::nothing_is_lost(&project.stage).await;

    project
        .shell(&format!("kubectl apply --kustomize k8s\n{AWAIT_ROLLOUT}"))
        .await;
    project.await_ok().await;
    checks::daily_schedule_ran_once(&project.stage.calls().await);
}

/// Moves all roles to another server while a schedule is suspended, and deletes the old server.
async fn suspend_and_move(project: &Project) {
    let stage = &project.stage;
    project.shell("cabloy suspend app/shop-order.digest").await;
    // A run that had begun before the suspension may still finish.
    checks::await_runs(stage, "report", 1).await;
    let before = checks::runs(&stage.calls().await, "digest");

    project
        .edit("cluster.yaml", "{host: redis}", "{host: redis-new}")
        .await;
    project
        .shell(&format!(
            "until kubectl get events --output name --field-selector reason=SwitchedOver | grep .; do sleep 2; done
kubectl wait cabloycluster/shop --for condition=DataMoved --timeout 4m
{AWAIT_ROLLOUT}"
        ))
        .await;
    project.await_ok().await;
    project
        .shell("kubectl delete deployment/redis --cascade=foreground")
        .await;
    // A worker's heartbeat expires after 6 s, and a candidate tries each 3 s. A second leader would appear in this time.
    checks::await_runs(stage, "report", 5).await;
    checks::nothing_is_lost(stage).await;
    let terms: Vec<String> = stage
        .ask("redis-new", &["KEYS", "*election.shop-order.cashier"])
        .await;
    assert_eq!(terms.len(), 1, "{terms:?}");
    assert_eq!(checks::runs(&stage.calls().await, "digest"), before);

    project.shell("cabloy resume app/shop-order.digest").await;
    checks::await_runs(stage, "digest", 2).await;
    checks::daily_schedule_ran_once(&stage.calls().await);
}

/// Follows the manual. After the move, the app's own settings lack the new server.
async fn remove_operator(project: &Project) {
    let stage = &project.stage;
    let [.., (_, delete), (_, print_kept), (_, release)] =
        &blocks("start/install.md", "## Uninstall")[..]
    else {
        panic!("the manual has other commands");
    };
    project.shell(&format!("{delete}{AWAIT_ROLLOUT}")).await;
    checks::no_visitor_is_harmed(stage).await;
    let kept = project.shell(print_kept).await;
    assert!(kept.contains("redis-new"), "{kept}");

    project
        .shell(&format!(
            "kubectl set env deployment/shop-web REDIS_DEFAULT_HOST=redis-new
{release}while kubectl get deployment/shop-web --output yaml | grep -q NODE_OPTIONS; do sleep 1; done
{AWAIT_ROLLOUT}"
        ))
        .await;
    // These pods have ended without a drain, so requests may have failed.
    let before = checks::seen(stage).await;
    checks::await_runs(stage, "report", 2).await;
    checks::one_pod_leads(stage).await;
    let seen = until("purchases and messages", POD, async || {
        let seen = checks::seen(stage).await;
        let has_more =
            seen.purchases.len() > before.purchases.len() + 4 && seen.messages > before.messages;
        has_more.then_some(seen)
    })
    .await;
    checks::each_ships_once(stage, &seen.purchases[before.purchases.len()..]).await;
    assert_eq!(seen.sign_outs, 0, "{:#?}", seen.failures);
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_new_vona_project_is_installed_deployed_moved_and_released() {
    let stage = Testbed::new(require_node!(), "vona", &["redis-new"]).await;
    let project = Project::new(stage).await;
    let story = async {
        install(&project).await;
        open_shop(&project).await;
        deploy_higher_file_version(&project).await;
        undo(&project).await;
        suspend_and_move(&project).await;
        remove_operator(&project).await;
    };
    if let Err(panic) = AssertUnwindSafe(story).catch_unwind().await {
        project.print_state().await;
        resume_unwind(panic);
    }
}
