//! Lets real Argo CD install the chart and an app from Git, with the health check of the guide.

use std::path::Path;

use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::{require, wait::until};
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::testbed::{
    CHART, POD, app_manifest, import_images, redis_manifest, shop_manifest,
};
use cabloy_tests::{supervisor::check_node, tools};
use serde_json::{Value, json};

use crate::{cli::User, deploys::migration, ticks::ticking};

const GUIDE: &str = include_str!("../../docs/operate/deploys.md");

/// Starts Argo CD in the network of the node. `dir/git` is its repository.
async fn start(cluster: &Cluster, dir: &Path) -> [Process; 3] {
    let (sources, argocd) = tools::argo_cd().unwrap();
    let info = cluster.info();
    let (_, section) = GUIDE.split_once("### Flux and Argo CD").unwrap();
    let health = section
        .split("```")
        .nth(1)
        .unwrap()
        .trim_start_matches("yaml");
    std::fs::write(dir.join("health"), health).unwrap();
    let script = format!(
        r#"cd {}
        git init --quiet git; cp -r {CHART} git/chart; mkdir git/shop
        kubectl apply --server-side --kustomize {}/manifests/crds
        kubectl create secret generic argocd-secret --from-literal=server.secretkey=test
        kubectl create configmap argocd-cm
        kubectl patch configmap argocd-cm --patch-file health
        kubectl label configmap/argocd-cm secret/argocd-secret app.kubernetes.io/part-of=argocd
        for _ in $(seq 100); do ! kubectl get applications,appprojects || break; done
        kubectl config view --flatten | sed 's|server: .*|server: https://{}:6443|' >kubeconfig
        echo '{{"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject", "metadata": {{"name": "default"}}, "spec": {{
          "sourceRepos": ["*"], "destinations": [{{"namespace": "*", "server": "*"}}],
          "clusterResourceWhitelist": [{{"group": "*", "kind": "*"}}]}}}}' | kubectl apply --filename -"#,
        dir.display(),
        sources.display(),
        info.node_address.unwrap()
    );
    let _ = cluster.shell(&script).await.success();
    [
        ("redis", Path::new("redis-server"), "--bind 127.0.0.1"),
        (
            "argocd-repo-server",
            &argocd,
            "--redis=127.0.0.1:6379 --disable-tls",
        ),
        (
            "argocd-application-controller",
            &argocd,
            "--redis=127.0.0.1:6379 --repo-server=127.0.0.1:8081 --repo-server-plaintext",
        ),
    ]
    .map(|(name, program, args)| {
        let mut command = child_command("nsenter");
        command
            .arg(format!("--net={}", info.netns.as_ref().unwrap().display()))
            .arg(program)
            .args(args.split(' '))
            .current_dir(dir)
            .env_clear()
            .envs([
                ("ARGOCD_BINARY_NAME", name),
                ("ARGOCD_FAKE_IN_CLUSTER", "true"),
                ("ARGOCD_GPG_ENABLED", "false"),
            ])
            .envs([
                ("HOME", dir),
                ("TMPDIR", dir),
                ("KUBECONFIG", &dir.join("kubeconfig")),
            ])
            .env(
                "PATH",
                format!("{}:{}", info.bin.display(), std::env::var("PATH").unwrap()),
            );
        Process::spawn(name, command, &dir.join(format!("{name}.log"))).unwrap()
    })
}

/// Commits the files, and waits until Argo CD has deployed them. No state on the way may be `Degraded`.
async fn sync(cluster: &Cluster, git: &Path, folder: &str, namespace: &str, option: &str) {
    let application = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
        "metadata": {"name": folder, "annotations": {"argocd.argoproj.io/refresh": "hard"}},
        "spec": {"project": "default",
            "source": {"repoURL": format!("file://{}", git.display()), "path": folder},
            "destination": {"server": "https://kubernetes.default.svc", "namespace": namespace},
            "syncPolicy": {"automated": {"selfHeal": true, "prune": true}, "syncOptions": ["CreateNamespace=true", option]}}});
    let script = format!("cd {}; git add .; git -c user.name=test -c user.email= commit --quiet --allow-empty --message edit
        echo '{application}' | kubectl apply --filename - >/dev/null; git rev-parse HEAD", git.display());
    let commit = cluster.shell(&script).await.success();
    until("Synced and Healthy", 2 * POD, async || {
        let status = cluster
            .kubectl(&["get", "application", folder, "--output=jsonpath={.status}"])
            .await
            .success();
        let status: Value = serde_json::from_str(&status).unwrap_or_default();
        // Argo CD calls each new CustomResourceDefinition degraded until it is established.
        assert!(
            folder == "chart" || status["health"]["status"] != "Degraded",
            "{status}"
        );
        let state = json!([
            status["sync"]["revision"],
            status["sync"]["status"],
            status["health"]["status"],
            status["operationState"]["phase"]
        ]);
        (state == json!([commit.trim(), "Synced", "Healthy", "Succeeded"]))
            .then_some(())
            .ok_or(status.to_string())
    })
    .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_chart_and_app_are_synced_and_healthy_with_self_heal_and_waves() {
    require!(check_node());
    let cluster = Cluster::start(Shape::Node).unwrap();
    let dir = tempfile::tempdir().unwrap();
    import_images(&cluster).await;
    let _argo = start(&cluster, dir.path()).await;
    let git = dir.path().join("git");
    let chart = async || {
        sync(
            &cluster,
            &git,
            "chart",
            "cabloy-system",
            "ServerSideApply=false",
        )
        .await;
    };
    chart().await;
    let deploy = async |version: &str, wave: &str, startups: Value, option: &str| {
        cluster
            .tag_image(
                "docker.io/library/node:26-slim",
                &format!("docker.io/library/shop:{version}"),
            )
            .await;
        let spec =
            json!({"redis": {"host": "audit"}, "schedules": ticking(), "startups": startups});
        let mut shop: Value = serde_json::from_str(&shop_manifest(&spec)).unwrap();
        shop["metadata"]["annotations"] = json!({"argocd.argoproj.io/sync-wave": wave});
        let all = [
            redis_manifest("audit", "[]"),
            app_manifest("shop-web", 2, version),
            shop.to_string(),
        ];
        std::fs::write(git.join("shop/all.yaml"), all.join("\n---\n")).unwrap();
        sync(&cluster, &git, "shop", "shop", option).await;
        let _ = cluster
            .shell("kubectl -n shop wait cabloycluster/shop --for=condition=Ready --timeout=2m")
            .await
            .success();
    };
    deploy("1", "-1", json!([]), "ServerSideApply=false").await;
    let mei = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: "shop",
    };
    mei.expect(&["suspend", "--all"], 0, "suspended").await;
    // The old image lacks the route of the new task.
    deploy(
        "2",
        "0",
        migration("/migrate?status1=404"),
        "ServerSideApply=false",
    )
    .await;
    deploy(
        "3",
        "1",
        migration("/migrate?status1=404"),
        "ServerSideApply=true",
    )
    .await;

    let heal = r#"kubectl -n shop patch cabloycluster shop --type=merge --patch '{"spec": {"agent": {"election": {"ttl": "4s"}}}}'
        kubectl -n shop wait cabloycluster/shop --for='jsonpath={.spec.agent.election.ttl}=3s' --timeout=2m"#;
    let _ = cluster.shell(heal).await.success();
    mei.await_answer(&["status"], 0, &["SUSPENDED", "migrate"])
        .await;
    chart().await;
}
