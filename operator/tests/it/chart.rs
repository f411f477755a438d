//! Tests of the Helm chart: the objects it renders, the values it refuses, and its installation on a real API server.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::Duration;

use cabloy_testkit::wait;
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::tools::Tools;
use serde_json::{Value, json};

/// Returns the path of a file in the checkout.
fn checkout(path: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("..")
        .join(path)
}

fn chart() -> String {
    checkout("charts/cabloy-operator").display().to_string()
}

/// Runs Helm without a cluster, for the newest supported version of Kubernetes.
fn helm(args: &[&str]) -> Output {
    Command::new(&Tools::get().helm)
        .args(args)
        .args(["--kube-version", "1.35.0"])
        .env("KUBECONFIG", "/dev/null")
        .output()
        .unwrap()
}

/// Returns the objects that `helm template` renders with these values, in order.
fn template(sets: &[&str]) -> Vec<Value> {
    let chart = chart();
    let mut args = vec![
        "template",
        "cabloy-operator",
        &chart,
        "--namespace",
        "cabloy-system",
    ];
    args.extend(sets.iter().flat_map(|set| ["--set", *set]));
    let output = helm(&args);
    assert!(
        output.status.success(),
        "{sets:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    objects(&output.stdout)
}

fn objects(yaml: &[u8]) -> Vec<Value> {
    let documents = serde_yaml::Deserializer::from_slice(yaml);
    documents
        .map(|document| serde::Deserialize::deserialize(document).unwrap())
        .filter(|object: &Value| !object.is_null())
        .collect()
}

fn kinds(objects: &[Value]) -> Vec<&str> {
    objects
        .iter()
        .filter_map(|object| object["kind"].as_str())
        .collect()
}

fn find<'a>(objects: &'a [Value], kind: &str) -> &'a Value {
    objects
        .iter()
        .find(|object| object["kind"] == kind)
        .unwrap()
}

fn operator_args(objects: &[Value]) -> Vec<&str> {
    let args = &find(objects, "Deployment")["spec"]["template"]["spec"]["containers"][0]["args"];
    args.as_array()
        .unwrap()
        .iter()
        .filter_map(Value::as_str)
        .collect()
}

#[test]
fn lint_is_silent() {
    let output = helm(&["lint", "--strict", "--quiet", &chart()]);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{printed}");
    assert_eq!(printed.trim(), "");
}

#[test]
fn chart_has_the_repository_s_crd() {
    let copy =
        fs::read_to_string(checkout("charts/cabloy-operator/files/cabloyclusters.yaml")).unwrap();
    let generated = fs::read_to_string(checkout("crds/cabloyclusters.yaml")).unwrap();
    assert!(
        copy == generated,
        "cp crds/cabloyclusters.yaml charts/cabloy-operator/files/"
    );
}

#[test]
fn chart_and_programs_have_one_version() {
    let chart: Value =
        serde_yaml::from_slice(&fs::read(checkout("charts/cabloy-operator/Chart.yaml")).unwrap())
            .unwrap();
    assert_eq!(chart["appVersion"], cabloy_tests::images::VERSION);
    assert_eq!(chart["version"], cabloy_tests::images::VERSION);
}

#[test]
fn crd_is_the_generated_one_with_and_without_keep() {
    let mut crd: Value =
        serde_yaml::from_slice(&fs::read(checkout("crds/cabloyclusters.yaml")).unwrap()).unwrap();
    assert_eq!(
        *find(&template(&["crds.keep=false"]), "CustomResourceDefinition"),
        crd
    );
    crd["metadata"]["annotations"]["helm.sh/resource-policy"] = "keep".into();
    assert_eq!(*find(&template(&[]), "CustomResourceDefinition"), crd);
    assert!(!kinds(&template(&["crds.enabled=false"])).contains(&"CustomResourceDefinition"));
}

#[test]
fn values_choose_the_objects() {
    let usual = template(&[]);
    let mut found = kinds(&usual);
    found.sort_unstable();
    let expected = [
        "ClusterRole",
        "ClusterRole",
        "ClusterRole",
        "ClusterRoleBinding",
        "CustomResourceDefinition",
        "Deployment",
        "Pod",
        "PodDisruptionBudget",
        "Role",
        "RoleBinding",
        "Service",
        "ServiceAccount",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicyBinding",
        "ValidatingAdmissionPolicyBinding",
        "ValidatingAdmissionPolicyBinding",
        "ValidatingAdmissionPolicyBinding",
        "ValidatingAdmissionPolicyBinding",
    ];
    assert_eq!(found, expected);

    let objects = template(&["watchNamespaces={prod,staging}"]);
    let watched = kinds(&objects);
    assert!(!watched.contains(&"ClusterRoleBinding"));
    let namespaces = |kind: &str| -> Vec<_> {
        objects
            .iter()
            .filter(|o| o["kind"] == kind)
            .map(|o| o["metadata"]["namespace"].clone())
            .collect()
    };
    // The last namespace is for the operator's Lease.
    let roles = ["prod", "staging", "cabloy-system"];
    assert_eq!(namespaces("Role"), roles);
    assert_eq!(namespaces("RoleBinding"), roles);
    assert_eq!(
        find(&objects, "Role")["rules"],
        find(&usual, "ClusterRole")["rules"]
    );
    let args = operator_args(&objects);
    assert!(
        args.contains(&"--watch-namespace=prod") && args.contains(&"--watch-namespace=staging")
    );

    assert!(!kinds(&template(&["replicas=1"])).contains(&"PodDisruptionBudget"));
    assert!(!kinds(&template(&["metrics.service.enabled=false"])).contains(&"Service"));
    assert!(kinds(&template(&["metrics.serviceMonitor.enabled=true"])).contains(&"ServiceMonitor"));
    assert!(kinds(&template(&["networkPolicy.enabled=true"])).contains(&"NetworkPolicy"));
    assert!(
        !kinds(&template(&["rbac.create=false"]))
            .iter()
            .any(|kind| kind.contains("Role") || kind.contains("Policy"))
    );
    let foreign = template(&["serviceAccount.create=false", "serviceAccount.name=robot"]);
    assert!(!kinds(&foreign).contains(&"ServiceAccount"));
    assert_eq!(
        find(&foreign, "ClusterRoleBinding")["subjects"][0]["name"],
        "robot"
    );
}

const DASHBOARD: &str = "dashboard.enabled=true,dashboard.keySecretRef.name=team";

#[test]
fn the_dashboard_is_off_by_default_and_needs_a_key() {
    assert!(
        !json!(template(&["crds.enabled=false"]))
            .to_string()
            .contains("cabloy-cli")
    );
    let output = helm(&["template", &chart(), "--set=dashboard.enabled=true"]);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && error.contains("keySecretRef"),
        "{error}"
    );
}

#[test]
fn the_dashboard_only_reads_and_only_in_the_chart_s_namespaces() {
    for (logs, more) in [
        ("dashboard.logs=false", None),
        ("dashboard.logs=true", Some("get pods/log")),
    ] {
        let mut roles = template(&[DASHBOARD, logs, "watchNamespaces={prod}"]);
        roles.retain(|object| {
            let name = object["metadata"]["name"].as_str().unwrap();
            name.ends_with("dashboard") && object["rules"].is_array()
        });
        assert_eq!(kinds(&roles), ["Role"]);
        assert_eq!(roles[0]["metadata"]["namespace"], "prod");
        let words = |list: &Value| {
            serde_json::from_value::<Vec<String>>(list.clone())
                .unwrap()
                .join(",")
        };
        let rights: Vec<_> = roles[0]["rules"]
            .as_array()
            .unwrap()
            .iter()
            .map(|rule| format!("{} {}", words(&rule["verbs"]), words(&rule["resources"])))
            .collect();
        let usual = ["list cabloyclusters", "list pods", "list events"].into_iter();
        assert_eq!(rights, usual.chain(more).collect::<Vec<_>>());
    }
}

#[test]
fn the_dashboard_gets_its_time_zone_from_the_values() {
    let objects = template(&[DASHBOARD, "dashboard.timeZone=Asia/Shanghai"]);
    let container = objects
        .iter()
        .map(|object| &object["spec"]["template"]["spec"]["containers"][0])
        .find(|container| container["name"] == "dashboard")
        .unwrap();
    assert_eq!(
        container["env"],
        json!([{ "name": "TZ", "value": "Asia/Shanghai" }])
    );
}

#[test]
fn the_ingress_gives_the_dashboard_and_the_messages_their_address() {
    let objects = template(&[
        DASHBOARD,
        "dashboard.ingress.enabled=true",
        "dashboard.ingress.hosts[0].host=ops.example.com",
        "dashboard.ingress.hosts[0].paths[0].path=/cabloy",
        "dashboard.ingress.tls[0].hosts[0]=ops.example.com",
    ]);
    assert_eq!(
        find(&objects, "Ingress")["spec"]["rules"][0]["host"],
        "ops.example.com"
    );
    let linked = objects.iter().filter(|object| {
        object["kind"] == "Deployment"
            && object
                .to_string()
                .contains("url=https://ops.example.com/cabloy")
    });
    assert_eq!(linked.count(), 2);
}

#[test]
fn images_come_from_the_values() {
    let version = cabloy_tests::images::VERSION;
    let image = |objects: &[Value]| {
        find(objects, "Deployment")["spec"]["template"]["spec"]["containers"][0]["image"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let usual = template(&[]);
    assert_eq!(
        image(&usual),
        format!("localhost/cabloy-operator:{version}")
    );
    let args = operator_args(&usual);
    assert!(args.contains(&"--agent-image=localhost/cabloy-agent"));
    assert!(args.contains(&format!("--agent-version={version}").as_str()));

    let digest = format!("sha256:{}", "0".repeat(64));
    let own = template(&[
        "image.repository=registry.example:5000/op",
        "image.tag=v7",
        &format!("image.digest={digest}"),
        "agent.image.repository=registry.example:5000/agent",
        "agent.image.tag=v8",
    ]);
    assert_eq!(image(&own), format!("registry.example:5000/op@{digest}"));
    let args = operator_args(&own);
    assert!(args.contains(&"--agent-image=registry.example:5000/agent"));
    assert!(args.contains(&"--agent-version=v8"));
}

#[test]
fn unknown_and_invalid_values_are_rejected_by_name() {
    for (set, named) in [
        ("replicas=-1", "replicas"),
        ("image.registry=example.com", "registry"),
        ("agent.version=1", "version"),
        ("crds.enable=false", "enable"),
        ("log.format=xml", "format"),
        ("image.digest=latest", "digest"),
        ("concurrency=0", "concurrency"),
        ("watchNamespaces={Prod}", "watchNamespaces"),
        (
            "metrics.service.enabled=false,metrics.serviceMonitor.enabled=true",
            "serviceMonitor",
        ),
    ] {
        let output = helm(&["template", "x", &chart(), "--set", set]);
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success(), "{set} was taken");
        assert!(printed.contains(named), "{set}: {printed}");
    }
    // Another chart that depends on this one also passes its global values.
    template(&["global.region=eu"]);
}

/// Checks that the README's table, the schema and `values.yaml` list the same values.
#[test]
fn readme_and_schema_have_every_value() {
    let dir = checkout("charts/cabloy-operator");
    let values: Value =
        serde_yaml::from_slice(&fs::read(dir.join("values.yaml")).unwrap()).unwrap();
    let schema: Value =
        serde_json::from_slice(&fs::read(dir.join("values.schema.json")).unwrap()).unwrap();
    let readme = fs::read_to_string(dir.join("README.md")).unwrap();

    let mut leaves = Vec::new();
    collect(&values, &schema, "", &mut leaves);
    let mut rows: Vec<&str> = readme
        .lines()
        .filter_map(|line| {
            line.strip_prefix("| `")?
                .split_once('`')
                .map(|(name, _)| name)
        })
        .collect();
    rows.sort_unstable();
    leaves.sort_unstable();
    assert_eq!(rows, leaves);
}

/// Collects the names of all values. It descends into objects that the schema limits to known properties, except
/// `resources`.
fn collect(values: &Value, schema: &Value, path: &str, leaves: &mut Vec<String>) {
    for (name, value) in values.as_object().unwrap() {
        let path = if path.is_empty() {
            name.clone()
        } else {
            format!("{path}.{name}")
        };
        let schema = &schema["properties"][name];
        assert!(schema.is_object(), "{path} is not in the schema");
        if schema["additionalProperties"] == false && name != "resources" {
            let known = schema["properties"].as_object().unwrap().len();
            let documented = value.as_object().unwrap().len();
            assert_eq!(
                known, documented,
                "the schema knows more below {path} than values.yaml"
            );
            collect(value, schema, &path, leaves);
        } else {
            leaves.push(path);
        }
    }
}

#[test]
fn old_kubernetes_is_refused() {
    let chart = chart();
    let old = Command::new(&Tools::get().helm)
        .args(["template", "x", &chart, "--kube-version", "1.29.9"])
        .output()
        .unwrap();
    assert!(!old.status.success() && String::from_utf8_lossy(&old.stderr).contains(">=1.30.0-0"));
}

/// Checks that the API server accepts all objects, even if it refuses unknown fields.
#[tokio::test]
#[ignore = "e2e"]
async fn api_server_takes_every_object() {
    let cluster = Cluster::start(Shape::ControlPlane).unwrap();
    let namespace = cluster.namespace("cabloy-system").await;
    // The pod of `helm test` needs the account, which a dry run does not create.
    let account = [
        "create",
        "serviceaccount",
        "cabloy-operator",
        "--namespace",
        &namespace,
    ];
    let _ = cluster.kubectl(&account).await.success();
    let chart = chart();
    let watched = format!("watchNamespaces={{default,{namespace}}}");
    for sets in [
        &[][..],
        &[
            "crds.keep=false",
            "imagePullSecrets[0].name=registry",
            "rbac.create=false",
        ],
        &[
            &watched,
            DASHBOARD,
            "dashboard.ingress.enabled=true,dashboard.ingress.hosts[0].host=ops.example.com",
            "networkPolicy.enabled=true",
            "networkPolicy.from[0].podSelector.matchLabels.app=prometheus",
        ],
        &[
            "crds.enabled=false",
            "priorityClassName=system-cluster-critical",
            "tolerations[0].operator=Exists",
            "nodeSelector.disk=ssd",
            "topologySpreadConstraints[0].maxSkew=1",
            "topologySpreadConstraints[0].topologyKey=zone",
            "topologySpreadConstraints[0].whenUnsatisfiable=ScheduleAnyway",
            "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].key=disk",
            "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].operator=Exists",
            "podAnnotations.note=text",
            "podLabels.team=shop",
            "serviceAccount.annotations.note=text",
            "metrics.service.annotations.note=text",
            "extraArgs[0]=--verbose",
            "extraEnv[0].name=A",
            "extraEnv[0].value=b",
        ],
    ] {
        let mut args = vec![
            "template",
            "cabloy-operator",
            &chart,
            "--kube-version",
            "1.35.0",
            "--namespace",
            &namespace,
        ];
        args.extend(sets.iter().flat_map(|set| ["--set", *set]));
        let manifest = cluster.helm(&args).await.success();
        let apply = [
            "apply",
            "--dry-run=server",
            "--validate=strict",
            "--filename=-",
        ];
        let answer = cluster.kubectl_with(&apply, &manifest).await.success();
        assert_eq!(
            answer.lines().count(),
            objects(manifest.as_bytes()).len(),
            "{answer}"
        );
    }
}

/// Checks that nobody can use the operator to change workloads or to read Secrets. User `edit` has the role `edit`.
async fn check_editors(cluster: &Cluster) {
    for (user, resources) in [
        ("clerk", "cabloyclusters.cabloy.io"),
        ("deployer", "cabloyclusters.cabloy.io,deployments.apps"),
    ] {
        let role = format!("--role={user}");
        let name = format!("--user={user}");
        let resources = format!("--resource={resources}");
        for create in [
            &["role", user, "--verb=get,patch", &resources][..],
            &["rolebinding", user, &role, &name],
        ] {
            let create = [&["create"], create].concat();
            let _ = cluster.kubectl(&create).await.success();
        }
    }
    let edit_as = async |user: &str, kind: &str| {
        let workloads = format!(r#"{{"spec":{{"workloads":[{{"kind":"{kind}","name":"web"}}]}}}}"#);
        let patch = [
            "patch",
            "cabloycluster/shop",
            "--type=merge",
            "--dry-run=server",
        ];
        let patch = [&patch[..], &["--patch", &workloads, "--as", user]].concat();
        cluster.kubectl(&patch).await
    };
    for (user, kind, missing) in [
        ("clerk", "Deployment", "permission to patch deployments"),
        ("clerk", "DaemonSet", "permission to patch daemonsets"),
        ("deployer", "Deployment", "permission to get secrets"),
        (
            "deployer",
            "StatefulSet",
            "permission to patch statefulsets",
        ),
    ] {
        wait::until(missing, Duration::from_secs(30), async || {
            let answer = edit_as(user, kind).await;
            answer
                .stderr
                .contains(missing)
                .then_some(())
                .ok_or(answer.stderr)
        })
        .await;
    }
    let _ = edit_as("edit", "StatefulSet").await.success();
    let run = [
        "annotate",
        "cabloycluster/shop",
        "cabloy.io/trigger=tick/1",
        "--as=clerk",
    ];
    let _ = cluster.kubectl(&run).await.success();
}

/// Installs the chart over a CRD that kubectl applied, creates the resource from the notes, upgrades, uninstalls and
/// installs again.
#[tokio::test]
#[ignore = "e2e"]
#[expect(
    clippy::too_many_lines,
    reason = "each step needs the release that the step before has left"
)]
async fn install_upgrade_uninstall() {
    let cluster = Cluster::start(Shape::ControlPlane).unwrap();
    let namespace = cluster.namespace("cabloy-system").await;
    let chart = chart();
    let release = ["cabloy-operator", chart.as_str(), "--namespace", &namespace];
    let helm = async |command: &str, more: &[&str]| {
        let args: Vec<&str> = [command]
            .iter()
            .chain(&release)
            .chain(more)
            .copied()
            .collect();
        cluster.helm(&args).await
    };
    let uninstall = async || {
        cluster
            .helm(&["uninstall", "cabloy-operator", "--namespace", &namespace])
            .await
            .success()
    };
    let can = async |verb: &str, resource: &str, place: &str| {
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
        let subresource = format!("--subresource={subresource}");
        let robot = format!("--as=system:serviceaccount:{namespace}:cabloy-operator");
        let args = [
            "auth",
            "can-i",
            verb,
            resource,
            &subresource,
            &robot,
            "--namespace",
            place,
        ];
        cluster.kubectl(&args).await.status.success()
    };
    // The API server applies a new role after a moment.
    let await_right = async |verb: &str, resource: &str, place: &str, allowed: bool| {
        let what = format!("{verb} {resource} in {place}: {allowed}");
        let is_so = async || can(verb, resource, place).await == allowed;
        wait::until(&what, Duration::from_secs(30), is_so).await;
    };
    let exists = async |object: &str| {
        cluster
            .kubectl(&["get", object, "--namespace", &namespace])
            .await
            .status
            .success()
    };
    let crd = "crd/cabloyclusters.cabloy.io";
    let label = format!("namespace/{namespace}");
    let _ = cluster
        .kubectl(&[
            "label",
            &label,
            "pod-security.kubernetes.io/enforce=restricted",
        ])
        .await
        .success();

    let file = checkout("crds/cabloyclusters.yaml").display().to_string();
    let _ = cluster
        .kubectl(&["apply", "--server-side", "--filename", &file])
        .await
        .success();
    assert!(
        !helm("install", &[]).await.status.success(),
        "what kubectl owns is not taken without a word"
    );
    let notes = helm("install", &["--take-ownership"]).await.success();
    cluster.await_crd().await;

    let second = ["install", "second", &chart, "--namespace=default"];
    let second = cluster.helm(&second).await;
    assert!(
        !second.status.success() && second.stderr.contains("cabloyclusters.cabloy.io"),
        "two operators would disturb each other: {second:?}"
    );

    // The pod is allowed in a namespace with the restricted security standard.
    wait::until("the operator's pod", Duration::from_secs(30), async || {
        let selector = "--selector=app.kubernetes.io/instance=cabloy-operator";
        let pods = [
            "get",
            "pods",
            selector,
            "--output=name",
            "--namespace",
            &namespace,
        ];
        !cluster.kubectl(&pods).await.success().is_empty()
    })
    .await;

    assert!(!notes.contains("kubectl rollout restart"), "{notes}");
    // Run the commands of the notes, as a user does.
    let (_, rest) = notes.split_once("<<'EOF'\n").unwrap();
    let (example, _) = rest.split_once("\nEOF\n").unwrap();
    let _ = cluster
        .kubectl_with(&["apply", "--filename=-"], example)
        .await
        .success();

    // The operator has each permission that it needs. For each, a similar one that it does not need is denied.
    for (verb, resource, allowed) in [
        ("patch", "cabloyclusters.cabloy.io/status", true),
        ("patch", "cabloyclusters.cabloy.io", true),
        ("update", "cabloyclusters.cabloy.io", false),
        ("update", "cabloyclusters.cabloy.io/finalizers", false),
        ("delete", "cabloyclusters.cabloy.io", false),
        ("patch", "deployments.apps", true),
        ("patch", "statefulsets.apps", true),
        ("patch", "daemonsets.apps", true),
        ("create", "deployments.apps", false),
        ("delete", "deployments.apps", false),
        ("patch", "deployments.apps/scale", false),
        ("list", "replicasets.apps", true),
        ("watch", "controllerrevisions.apps", true),
        ("patch", "replicasets.apps", false),
        ("patch", "replicasets.apps/scale", true),
        ("create", "pods/eviction", true),
        ("create", "configmaps", true),
        ("patch", "configmaps", true),
        ("delete", "configmaps", true),
        ("deletecollection", "configmaps", false),
        ("patch", "pods", true),
        ("create", "pods", true),
        ("delete", "pods", false),
        ("create", "pods/exec", false),
        ("create", "events.events.k8s.io", true),
        ("list", "events.events.k8s.io", true),
        ("get", "secrets", false),
        ("list", "secrets", false),
        ("create", "secrets", true),
        ("patch", "secrets", false),
        ("update", "secrets", false),
        ("delete", "secrets", false),
        ("get", "namespaces", false),
        ("list", "namespaces", false),
    ] {
        await_right(verb, resource, "default", allowed).await;
    }

    // The policy for kube-system applies only to the operator. Users get permissions through their existing roles.
    let robot = format!("system:serviceaccount:{namespace}:cabloy-operator");
    let create = [
        "create",
        "configmap",
        "a",
        "--namespace=kube-system",
        "--dry-run=server",
    ];
    let as_robot: Vec<_> = create.into_iter().chain(["--as", &robot]).collect();
    wait::until(
        "kube-system to be closed",
        Duration::from_secs(30),
        async || {
            let denied = cluster.kubectl(&as_robot).await;
            denied.stderr.contains("changes nothing in kube-system")
        },
    )
    .await;
    let _ = cluster.kubectl(&create).await.success();
    subresources_in_kube_system_are_closed(&cluster, &robot).await;
    let run = ["run", "a", "--image=a", "--as", &robot];
    let _ = cluster
        .kubectl(&[&run[..], &["--dry-run=server"]].concat())
        .await
        .success();
    assert!(
        cluster
            .kubectl(&run)
            .await
            .stderr
            .contains("only as a dry run")
    );
    for (role, verb, allowed) in [
        ("view", "get", true),
        ("view", "create", false),
        ("edit", "create", true),
    ] {
        let _ = cluster
            .kubectl(&[
                "create",
                "rolebinding",
                role,
                "--clusterrole",
                role,
                "--user",
                role,
            ])
            .await;
        let can = [
            "auth",
            "can-i",
            verb,
            "cabloyclusters.cabloy.io",
            "--as",
            role,
        ];
        wait::until("the aggregated role", Duration::from_secs(30), async || {
            cluster.kubectl(&can).await.status.success() == allowed
        })
        .await;
    }

    check_editors(&cluster).await;

    let watched = format!("watchNamespaces={{{namespace}}}");
    let notes = helm("upgrade", &["--set", &watched, "--set", "log.level=debug"])
        .await
        .success();
    assert!(notes.contains("kubectl rollout restart"), "{notes}");
    assert!(
        notes.contains(&format!(
            "kubectl --namespace {namespace} apply --filename -"
        )),
        "{notes}"
    );
    await_right("list", "cabloyclusters.cabloy.io", &namespace, true).await;
    await_right("list", "cabloyclusters.cabloy.io", "default", false).await;
    let deployment = [
        "get",
        "deployment/cabloy-operator",
        "--output=yaml",
        "--namespace",
        &namespace,
    ];
    let deployment = cluster.kubectl(&deployment).await.success();
    assert!(
        deployment.contains(&format!("--watch-namespace={namespace}"))
            && deployment.contains("value: debug")
    );

    let _ = uninstall().await;
    assert!(!exists("deployment/cabloy-operator").await);
    assert!(
        exists(crd).await
            && cluster
                .kubectl(&["get", "cabloycluster/shop"])
                .await
                .status
                .success()
    );
    let _ = helm("install", &[]).await.success();

    let _ = helm("upgrade", &["--set", "crds.keep=false"])
        .await
        .success();
    let _ = uninstall().await;
    let _ = cluster
        .kubectl(&["wait", "--for=delete", crd, "--timeout=30s"])
        .await
        .success();
}

#[test]
fn the_chart_has_the_operators_default_resources_for_agents() {
    let values = fs::read_to_string(checkout("charts/cabloy-operator/values.yaml")).unwrap();
    let values: Value = serde_yaml::from_str(&values).unwrap();
    let default: Value =
        serde_json::from_str(cabloy_model::names::DEFAULT_AGENT_RESOURCES).unwrap();
    assert_eq!(values["agent"]["resources"], default);
}

/// A rule for `pods` would match neither an eviction nor the scale of a `ReplicaSet`.
async fn subresources_in_kube_system_are_closed(cluster: &Cluster, robot: &str) {
    let name = "guarded-by-the-policy";
    let labels = json!({"app": name});
    let pod = json!({"containers": [{"name": "a", "image": "a"}]});
    let replica_set = json!({
        "apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": name},
        "spec": {
            "replicas": 0,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    });
    let apply = ["apply", "--namespace=kube-system", "--filename=-"];
    let _ = cluster
        .kubectl_with(&apply, &replica_set.to_string())
        .await
        .success();

    let eviction =
        json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}});
    let path = format!("--raw=/api/v1/namespaces/kube-system/pods/{name}/eviction");
    let evict = ["create", &path, "--filename=-", "--as", robot];
    let target = format!("replicaset/{name}");
    let scale = ["scale", &target, "--replicas=0", "--namespace=kube-system"];
    for denied in [
        cluster.kubectl_with(&evict, &eviction.to_string()).await,
        cluster
            .kubectl(&[&scale[..], &["--as", robot]].concat())
            .await,
    ] {
        let error = denied.stderr;
        assert!(error.contains("changes nothing in kube-system"), "{error}");
    }
}
