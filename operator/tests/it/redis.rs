//! Tests of the ConfigMaps and boot configuration that give pods their Redis servers.

use std::path::Path;

use cabloy_model::{
    reports::agent_status::AgentStatus,
    role_move::{MoveDetails, RoleMoveProgress},
};
use cabloy_testkit::pod::Apps;
use cabloy_testkit::port::PodAddress;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{SOON, Stage, agent, boot, deployment, env, shop, text};
use crate::kubelet::RunningPod;

/// Password that must never appear in an object that the operator writes.
const PASSWORD: &str = "correct-horse-battery-staple";

#[tokio::test(flavor = "multi_thread")]
async fn roles_become_config_maps_byte_by_byte_and_without_secrets() {
    let stage = Stage::set("roles").await;
    stage.apply(&json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "redis-main" }, "stringData": { "password": PASSWORD },
    }))
    .await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({
        "redis": {
            "connections": {
                "default": { "host": "redis-main", "username": "shop", "passwordSecretRef": { "name": "redis-main", "key": "password" } },
                "lock-a": { "host": "lock-a" }, "lock-b": { "host": "lock-b", "port": 6380 }, "lock-c": { "host": "lock-c" },
            },
            "roles": {
                "redlock": { "connections": ["lock-a", "lock-b", "lock-c"] },
                "limiter": { "db": 2 },
                "broadcast": { "host": "redis-bus" },
                "io": { "db": 4, "keyPrefix": "io_shop:" },
            },
        },
    })))
    .await;
    let web = stage.await_agent("deployment", "web").await;
    let maps = stage.config_maps().await;
    assert_eq!(
        maps["shop-redis-io"],
        json!({
            "client.json": r#"{
  "host": "redis-main",
  "port": 6379,
  "db": 4,
  "username": "shop",
  "password": {
    "$file": "/etc/cabloy/secrets/default/password"
  },
  "keyPrefix": "io_shop:"
}
"#,
            "host": "redis-main", "port": "6379", "db": "4", "keyPrefix": "io_shop:",
        })
    );
    // Another server does not get the password of this one.
    assert_eq!(
        maps["shop-redis-broadcast"]["client.json"],
        "{\n  \"host\": \"redis-bus\",\n  \"port\": 6379,\n  \"db\": 0\n}\n"
    );
    assert_eq!(
        maps["shop-redis-redlock"]["masters"],
        "lock-a:6379,lock-b:6380,lock-c:6379"
    );
    let roles = [
        "auth",
        "broadcast",
        "cache",
        "io",
        "limiter",
        "queue",
        "redlock",
    ];
    let boot_name = boot(&web);
    let mut names: Vec<_> = roles
        .iter()
        .map(|role| format!("shop-redis-{role}"))
        .collect();
    names.extend(["shop-agent".to_owned(), boot_name.clone()]);
    names.sort();
    assert_eq!(maps.keys().cloned().collect::<Vec<_>>(), names);
    for role in roles {
        assert_eq!(
            maps[&boot_name][format!("{role}.json")],
            maps[&format!("shop-redis-{role}")]["client.json"]
        );
    }
    let boot_map = stage.get("configmap", &boot_name).await;
    assert_eq!(boot_map["immutable"], true);
    for (name, script) in cabloy_plan::PRELOAD {
        assert_eq!(text(&boot_map["data"][name]), script);
    }

    let all = stage
        .kubectl(&[
            "get",
            "configmaps,deployments,replicasets,pods,cabloyclusters,events",
            "--output=yaml",
        ])
        .await;
    assert!(
        !all.contains(PASSWORD) && !all.contains("Y29ycmVjdC1ob3JzZS"),
        "a password is not where it belongs"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_boots_on_the_old_endpoints() {
    let stage = Stage::set("undo").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let first = boot(&stage.await_agent("deployment", "web").await);
    stage.settle("shop").await;
    stage
        .apply(&shop(
            &json!({ "redis": { "connections": { "default": { "host": "redis-new" } } } }),
        ))
        .await;
    let second = until("another boot map", SOON, async || {
        let now = boot(&stage.get("deployment", "web").await);
        (now != first).then_some(now)
    })
    .await;
    stage.settle("shop").await;
    let maps = stage.config_maps().await;
    assert!(
        maps.contains_key(&first) && maps.contains_key(&second),
        "both are named by a ReplicaSet"
    );
    assert!(text(&maps[&first]["cache.json"]).contains("redis-main"));
    assert!(text(&maps[&second]["cache.json"]).contains("redis-new"));

    // With Manual, an edit restarts no pods, and the status reports that.
    let manual = json!({ "redis": { "connections": { "default": { "host": "redis-last" } } }, "rollout": { "onRedisChange": "Manual" } });
    stage.apply(&shop(&manual)).await;
    stage
        .await_condition("shop", "RolledOut", "False", "RolloutPending")
        .await;
    assert_eq!(boot(&stage.get("deployment", "web").await), second);
    assert_eq!(
        stage.get("configmap", "shop-redis-cache").await["data"]["host"],
        "redis-new",
        "a container that restarts gets the server of the others"
    );
    stage.kubectl(&["rollout", "undo", "deployment/web"]).await;
    stage.settle("shop").await;
    assert_eq!(
        boot(&stage.get("deployment", "web").await),
        first,
        "the old endpoints are back"
    );

    // Boot ConfigMaps are deleted with the last revision that uses them.
    stage
        .kubectl(&[
            "patch",
            "deployment",
            "web",
            "--patch",
            r#"{"spec":{"revisionHistoryLimit":0}}"#,
        ])
        .await;
    stage
        .kubectl(&["scale", "deployment", "web", "--replicas=0"])
        .await;
    until("the unused boot map to go", SOON, async || {
        stage.reconcile("shop").await;
        !stage.config_maps().await.contains_key(&second)
    })
    .await;
    assert!(stage.config_maps().await.contains_key(&first));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_edited_role_changes_its_own_config_map_alone() {
    let stage = Stage::set("edit").await;
    stage.apply(&deployment("web")).await;
    let roles = |cache: &str| {
        shop(&json!({ "redis": {
        "connections": { "default": { "host": "redis-main" } },
        "roles": { "cache": { "host": cache }, "sessions": { "db": 7 } },
    } }))
    };
    stage.apply(&roles("redis-cache")).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    assert_eq!(
        stage.get("configmap", "shop-redis-sessions").await["data"]["db"],
        "7",
        "a client of the app's own"
    );
    let before = stage.versions().await;
    stage.apply(&roles("redis-cache-2")).await;
    until("the new endpoint", SOON, async || {
        stage.get("configmap", "shop-redis-cache").await["data"]["host"] == "redis-cache-2"
    })
    .await;
    stage.settle("shop").await;
    let after = stage.versions().await;
    let changed: Vec<_> = after
        .iter()
        .filter(|(name, version)| {
            name.starts_with("configmap/shop-redis-") && before.get(*name) != Some(version)
        })
        .collect();
    assert_eq!(changed.len(), 1, "{changed:?}");

    // The operator restores ConfigMaps that a user deletes or edits, and deletes those that are no longer needed.
    stage
        .kubectl(&["delete", "configmap", "shop-redis-queue"])
        .await;
    stage
        .kubectl(&[
            "patch",
            "configmap",
            "shop-redis-io",
            "--patch",
            r#"{"data":{"host":"elsewhere","client.json":"{}"}}"#,
        ])
        .await;
    until("both ConfigMaps to be back", SOON, async || {
        let maps = stage.config_maps().await;
        maps.get("shop-redis-queue")
            .is_some_and(|map| map["host"] == "redis-main")
            && maps["shop-redis-io"]["host"] == "redis-main"
            && maps["shop-redis-io"]["client.json"] != "{}"
    })
    .await;
    stage.apply(&shop(&json!({}))).await;
    until("the client of the app's own to go", SOON, async || {
        !stage
            .config_maps()
            .await
            .contains_key("shop-redis-sessions")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_an_agent_there_are_roles_alone() {
    let stage = Stage::set("no-agent").await;
    stage.apply(&deployment("web")).await;
    stage
        .apply(&shop(&json!({ "agent": { "enabled": false } })))
        .await;
    let web = until("the boot map in the pod template", SOON, async || {
        let web = stage.get("deployment", "web").await;
        (!boot(&web).is_empty()).then_some(web)
    })
    .await;
    assert!(agent(&web).is_none());
    assert!(!stage.config_maps().await.contains_key("shop-agent"));
    assert!(
        stage.get("secret", "shop-signing").await.is_null()
            && !web.to_string().contains("cabloy-signing")
    );
    assert_eq!(env(&web, "CABLOY_BOOT_DIR"), "/etc/cabloy/boot");
    let hook = &web["spec"]["template"]["spec"]["containers"][0]["lifecycle"]["preStop"];
    assert_eq!(
        (hook, web.to_string().contains("cabloy-state")),
        (&json!({ "sleep": { "seconds": 5 } }), false)
    );
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    stage
        .apply(&shop(&json!({ "agent": { "enabled": false } })))
        .await;
    until("the agent to go", SOON, async || {
        agent(&stage.get("deployment", "web").await).is_none()
    })
    .await;
    stage.settle("shop").await;
    assert!(
        stage.config_maps().await.contains_key("shop-agent"),
        "pods of the older revision may still start"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_config_map_of_the_same_name_is_reported_and_left_alone() {
    let stage = Stage::set("taken").await;
    stage.apply(&deployment("web")).await;
    let theirs = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "shop-redis-cache" }, "data": { "host": "theirs" },
    });
    stage.apply(&theirs).await;
    let before = stage.get("configmap", "shop-redis-cache").await;
    stage.apply(&shop(&json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "ConfigMapConflict")
        .await;
    assert!(
        message.contains("ConfigMap shop-redis-cache") && message.contains("rename it"),
        "{message}"
    );
    // Somebody copies one of the operator's ConfigMaps with its labels.
    let mut copy = stage.get("configmap", "shop-agent").await;
    copy["metadata"] = json!({ "name": "copy", "labels": copy["metadata"]["labels"] });
    stage.apply(&copy).await;
    stage.reconcile("shop").await;
    stage.reconcile("shop").await;
    stage.delete("shop").await;
    until("our ConfigMaps to go", SOON, async || {
        stage.get("configmap", "shop-agent").await.is_null()
    })
    .await;
    assert_eq!(stage.get("configmap", "shop-redis-cache").await, before);
    assert_eq!(stage.get("configmap", "copy").await["data"], copy["data"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn changed_passwords_roll_pods_once_and_not_those_that_started_after() {
    let stage = Stage::set("passwords").await;
    let redis = Redis::start();
    let mut web = deployment("web");
    // Without kubelet, a new pod would never become ready.
    web["spec"]["strategy"] = json!({ "type": "Recreate" });
    stage.apply(&web).await;
    let spec = json!({
        "app": { "name": "shop", "framework": "generic" },
        "redis": { "connections": { "default": { "host": "127.0.0.1", "port": redis.addr().port() } } },
    });
    stage.apply(&shop(&spec)).await;
    stage.await_agent("deployment", "web").await;
    let template = async || {
        let web = stage.get("deployment", "web").await;
        let since = text(&web["spec"]["template"]["metadata"]["annotations"]["cabloy.io/secrets"]);
        (
            web["metadata"]["generation"].as_i64().unwrap_or_default(),
            since,
        )
    };

    let apps = Apps::default();
    let pod = RunningPod::start(&stage, &apps).await;
    pod.mount_secrets();
    pod.app_starts(&stage).await;
    // This condition shows that the agent has responded.
    stage
        .await_condition("shop", "AgentsHealthy", "False", "MissingSigningKey")
        .await;
    stage.settle("shop").await;
    let (first, since) = template().await;
    assert_eq!(since, "", "it runs on the passwords that it started with");
    pod.mount_secrets();
    let (second, since) = until("the pods to be rolled", SOON, async || {
        let (generation, since) = template().await;
        (!since.is_empty()).then_some((generation, since))
    })
    .await;
    assert_eq!(second, first + 1);
    until("an Event with the reason", SOON, async || {
        let events = stage.list("event").await;
        events.iter().any(|event| {
            event["reason"] == "PasswordsChanged" && text(&event["note"]).contains("Deployment web")
        })
    })
    .await;
    let old = pod.name.clone();
    drop(pod);
    until("the pod to be replaced", SOON, async || {
        let pods = stage.list("pod").await;
        (pods.len() == 1 && pods[0]["metadata"]["name"] != old.as_str())
            .then_some(())
            .ok_or(pods.len())
    })
    .await;

    let pod = RunningPod::start(&stage, &apps).await;
    pod.mount_secrets();
    pod.app_starts(&stage).await;
    until("the new agent's answer", SOON, async || {
        let status = stage.get("cabloycluster", "shop").await["status"].clone();
        (status["leader"]["pod"] == pod.name.as_str())
            .then_some(())
            .ok_or(status)
    })
    .await;
    stage.settle("shop").await;
    let (third, kept) = template().await;
    assert_eq!(kept, since, "it started after the change");
    // The generation counts only changes of the Deployment, not the test's own patch of the port.
    assert_eq!(third, second);

    stage
        .edit(&json!({ "rollout": { "onRedisChange": "Manual" } }))
        .await;
    stage.settle("shop").await;
    pod.mount_secrets();
    stage
        .await_condition("shop", "RolledOut", "False", "RolloutPending")
        .await;
    assert_eq!(template().await, (second, since));
}

/// Applies each overlay as `kubectl apply --kustomize` does, but in the namespace of the test.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_overlays_of_the_examples_are_taken() {
    let environments = [("local", true), ("unittest", false), ("prod", true)];
    for (overlays, (environment, with_agent)) in ["overlays", "vona-overlays"]
        .into_iter()
        .flat_map(|overlays| environments.map(|each| (overlays, each)))
    {
        let stage = Stage::set(environment).await;
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../examples")
            .join(overlays)
            .join(environment);
        let manifests = stage
            .cluster
            .kubectl(&["kustomize", &folder.to_string_lossy()])
            .await
            .success();
        let own = format!("namespace: shop-{environment}\n");
        assert!(manifests.contains(&own), "{manifests}");
        let manifests = manifests.replace(&own, &format!("namespace: {}\n", &*stage.namespace));
        let _ = stage
            .cluster
            .kubectl_with(&["apply", "--filename=-"], &manifests)
            .await
            .success();
        stage
            .await_condition("shop", "Accepted", "True", "Accepted")
            .await;
        stage
            .await_condition("shop", "WorkloadsApplied", "True", "Applied")
            .await;
        let web = stage.get("deployment", "shop-web").await;
        assert_eq!(agent(&web).is_some(), with_agent, "{environment}");
        if overlays == "overlays" {
            assert_eq!(env(&web, "EGG_SERVER_ENV"), environment);
        }
        assert!(
            text(env(&web, "NODE_OPTIONS")).contains("preload.cjs"),
            "{environment}"
        );
    }
}

async fn until_the_move_is_an_event(stage: &Stage) {
    until("an Event that reports it", SOON, async || {
        let events = stage.list("event").await;
        events
            .iter()
            .filter(|event| event["reason"] == "JobsMoved")
            .any(|event| text(&event["note"]).contains("12 jobs moved from redis-old:6379/0"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_follow_an_edit_and_the_old_password_stays_readable() {
    let stage = Stage::set("jobs").await;
    let mut web = deployment("web");
    // Without kubelet, a new pod would never become ready.
    web["spec"]["strategy"] = json!({ "type": "Recreate" });
    stage.apply(&web).await;
    let on = |host: &str| {
        let password = json!({ "name": host, "key": "password" });
        let default = json!({ "host": host, "passwordSecretRef": password });
        let roles = json!({ "redlock": { "host": "redis-lock" } });
        shop(&json!({ "redis": { "connections": { "default": default }, "roles": roles } }))
    };
    // Writes the status of a pod with the current template, as kubelet does.
    let write_status = async |status: Value| {
        let boot = boot(&stage.get("deployment", "web").await);
        let name = until("a pod of the newest revision", SOON, async || {
            let pods = stage.list("pod").await;
            let pod = pods
                .iter()
                .map(|pod| &pod["metadata"])
                .find(|pod| pod["annotations"]["cabloy.io/boot"] == boot);
            pod.map(|pod| text(&pod["name"]))
        })
        .await;
        let patch = json!({ "status": status }).to_string();
        let patch = ["--type=merge", "--patch", &patch];
        let pod = ["patch", "pod", &name, "--subresource=status"];
        stage.kubectl(&[&pod[..], &patch[..]].concat()).await;
    };
    stage.apply(&on("redis-old")).await;
    stage.await_agent("deployment", "web").await;
    let ready = json!({ "type": "Ready", "status": "True" });
    write_status(json!({ "phase": "Running", "conditions": [ready] })).await;
    stage
        .await_condition("shop", "DataMoved", "True", "Moved")
        .await;
    stage.settle("shop").await;

    stage.apply(&on("redis-new")).await;
    stage
        .await_condition("shop", "DataMoved", "False", "MovingData")
        .await;
    let moving = until("the old pod to be gone", SOON, async || {
        let file = text(&stage.get("configmap", "shop-agent").await["data"]["leader.json"]);
        let file: Value = serde_json::from_str(&file).unwrap_or_default();
        let moves = file["moves"].as_array().cloned().unwrap_or_default();
        let jobs = moves
            .into_iter()
            .find(|role_move| role_move["role"] == "queue");
        jobs.filter(|role_move| role_move["rolling"] == false)
            .ok_or(file)
    })
    .await;
    let secret = json!({ "$file": "/etc/cabloy/former-secrets/redis-old/password" });
    assert_eq!(moving["from"]["password"], secret);
    let status = stage.get("cabloycluster", "shop").await["status"].clone();
    assert_eq!(
        (&status["moves"][0]["from"], &status["moves"][0]["to"]),
        (&json!("redis-old:6379/0"), &json!("redis-new:6379/0"))
    );
    stage.settle("shop").await;
    let before = stage.get("deployment", "web").await;
    let volumes = before["spec"]["template"]["spec"]["volumes"].to_string();
    assert!(volumes.contains("cabloy-former-secrets"), "{volumes}");

    // An agent reports that the app has switched, and that all jobs have moved.
    let file = text(&stage.get("configmap", "shop-agent").await["data"]["leader.json"]);
    let file: Value = serde_json::from_str(&file).expect("JSON");
    let open = &file["switchovers"]["open"][0];
    assert_eq!(open["from"]["client"]["password"], secret);
    let switched = json!({ "id": open["id"], "commit": { "pauseMs": 93, "copied": 4 } });
    let report = RoleMoveProgress {
        id: moving["id"].as_u64().expect("it is a time"),
        role: "queue".into(),
        done: true,
        moved: 12,
        left: 0,
        error: None,
        details: Some(MoveDetails::default()),
    };
    let report = AgentStatus {
        moves: vec![report],
        switchovers: vec![serde_json::from_value(switched).expect("a report")],
        ..AgentStatus::default()
    };
    let address = PodAddress::reserve().expect("an address");
    let listener = tokio::net::TcpListener::bind(address.agent).await;
    let router = axum::Router::new().fallback(async move || axum::Json(report));
    let agent = tokio::spawn(axum::serve(listener.expect("a free port"), router).into_future());
    write_status(address.running_status()).await;
    stage
        .await_condition("shop", "DataMoved", "True", "Moved")
        .await;
    until_the_move_is_an_event(&stage).await;
    stage.settle("shop").await;
    let status = stage.get("cabloycluster", "shop").await["status"].clone();
    assert_eq!(status["switchovers"][0]["pauseMilliseconds"], 93);
    let after = stage.get("deployment", "web").await;
    assert_eq!(
        after["metadata"]["generation"], before["metadata"]["generation"],
        "the end of a move restarts no pods"
    );
    agent.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_removes_keys_of_the_operator_and_keeps_those_of_people() {
    let stage = Stage::set("keys").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    let note = r#"--patch={"data":{"note":"mine"}}"#;
    stage
        .kubectl(&["patch", "configmap", "shop-redis-queue", note])
        .await;
    let secret =
        json!({ "host": null, "secretRef": { "name": "redis", "keys": { "url": "url" } } });
    stage
        .edit(&json!({ "redis": { "connections": { "default": secret } } }))
        .await;
    let data = until("the host to go", SOON, async || {
        let data = stage.get("configmap", "shop-redis-queue").await["data"].take();
        data["host"].is_null().then_some(data)
    })
    .await;
    assert_eq!(data["note"], "mine");
}
