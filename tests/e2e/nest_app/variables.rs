//! The app takes its Redis from the `ConfigMaps` of its roles, from the guide to the removal of its resource.

use super::*;

const SERVERS: [&str; 3] = ["redis", "redis-queue", "redis-session"];

/// Runs JavaScript in the pod of the visitors. `get` asks the app for a path.
async fn as_visitor(stage: &Testbed, code: &str) -> String {
    let script = format!(
        "const get = (path, cookie = '') => fetch('http://shop-web:7002' + path, {{ headers: {{ cookie }} }});
        (async () => console.log({code}))()"
    );
    let said = stage
        .kubectl(&["exec", "visitor", "--", "node", "--eval", &script])
        .await;
    said.trim().to_owned()
}

/// Users who have signed in, each with a cookie.
#[derive(Default)]
struct Users(Vec<(&'static str, String)>);

impl Users {
    async fn sign_in(&mut self, stage: &Testbed, name: &'static str) {
        let code = format!("(await get('/login/{name}')).headers.get('set-cookie').split(';')[0]");
        self.0.push((name, as_visitor(stage, &code).await));
    }

    async fn assert_signed_in(&self, stage: &Testbed) {
        for (name, cookie) in &self.0 {
            let code = format!("await (await get('/user', '{cookie}')).text()");
            assert_eq!(as_visitor(stage, &code).await, *name);
        }
    }
}

async fn redis_cli(stage: &Testbed, server: &str, password: &str, command: &[&str]) -> String {
    let workload = format!("deployment/{server}");
    let login = format!("--pass {password} --no-auth-warning");
    let mut args = vec!["exec", &workload, "--", "redis-cli"];
    args.extend(login.split(' ').chain(command.iter().copied()));
    stage.kubectl(&args).await.trim().to_owned()
}

async fn write_password(stage: &Testbed, password: &str) {
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "redis"},
        "stringData": {"password": password},
    });
    stage.apply(&secret.to_string()).await;
}

/// Applies the three blocks of the guide, with the workloads and the migration of this app.
async fn follow_the_guide(stage: &Testbed) {
    let mut all = blocks("start/generic-app.md", "With Sentinel, or with an address");
    let guide: Vec<Value> = all
        .drain(all.len() - 3..)
        .map(|(_, block)| serde_yaml::from_str(&block).unwrap())
        .collect();
    let mut spec = guide[0]["spec"].clone();
    spec["workloads"] = json!([{"name": WEB}, {"name": WORKER}]);
    spec["startups"] =
        json!([{"name": "migrate", "target": {"command": ["pnpm", "run", "migrate"]}}]);
    let resource = json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
        "spec": spec,
    });

    let mut env = vec![json!({"name": "NODE_OPTIONS", "$patch": "delete"})];
    for block in &guide[1..] {
        env.extend(block["env"].as_array().unwrap().iter().cloned());
    }
    let container = json!({"name": "app", "env": env, "envFrom": null});
    let patch = json!({"spec": {
        "revisionHistoryLimit": 1, "template": {"spec": {"containers": [container]}},
    }});
    // Until the resource exists, new pods wait for its ConfigMaps.
    for workload in [WEB, WORKER] {
        let patch = patch.to_string();
        stage
            .kubectl(&["patch", "deployment", workload, "--patch", &patch])
            .await;
    }
    stage.apply(&resource.to_string()).await;
    until_ready(stage).await;
    // The pods from before the resource have no drain, so they end before kube-proxy has taken them out.
    until("the Service to forget the old pods", POD, async || {
        let requests = "Promise.all(Array.from({length: 20}, () => get('/mails')))";
        let said = as_visitor(stage, &format!("await {requests}.then(() => '', String)")).await;
        said.is_empty().then_some(()).ok_or(said)
    })
    .await;
}

async fn give_the_roles_their_own_servers(stage: &Testbed) {
    let own =
        |host| json!({"host": host, "passwordSecretRef": {"name": "redis", "key": "password"}});
    let roles = json!({"queue": own("redis-queue"), "session": own("redis-session")});
    stage.edit(&json!({"redis": {"roles": roles}})).await;
    for condition in ["--for=condition=RolledOut", "--for=condition=DataMoved"] {
        stage
            .kubectl(&["wait", "cabloycluster/shop", condition, "--timeout=5m"])
            .await;
    }
    stage.condition("DataMoved", "True", "Moved", POD).await;
    until_ready(stage).await;

    let keys = redis_cli(stage, "redis-session", "first", &["KEYS", "*"]).await;
    let mut of_app = keys.lines().filter(|key| !key.contains("cabloy-agent:"));
    assert!(of_app.all(|key| key.starts_with("sess:")), "{keys}");
    // Nothing may depend on these any more.
    let old = redis_cli(stage, "redis", "first", &["KEYS", "sess:*"]).await;
    let delete = [vec!["DEL"], old.lines().collect()].concat();
    assert_eq!(redis_cli(stage, "redis", "first", &delete).await, "1");
}

async fn rotate_the_password(stage: &Testbed) {
    for server in SERVERS {
        redis_cli(
            stage,
            server,
            "first",
            &["ACL", "SETUSER", "default", ">second"],
        )
        .await;
    }
    let before: Vec<_> = pods(stage)
        .await
        .into_iter()
        .map(|pod| pod.metadata.uid)
        .collect();
    write_password(stage, "second").await;
    until("the restart of all pods", POD * 2, async || {
        let pods = pods(stage).await;
        let is_old = |pod: &Pod| before.contains(&pod.metadata.uid);
        (!pods.iter().any(is_old)).then_some(())
    })
    .await;
    until_ready(stage).await;
    for server in SERVERS {
        redis_cli(
            stage,
            server,
            "second",
            &["ACL", "SETUSER", "default", "<first"],
        )
        .await;
    }
}

async fn until_each_job_has_run_once(stage: &Testbed) {
    until("one mail for each order", POD, async || {
        let counts = as_visitor(stage, "await (await get('/mails')).text()").await;
        let counts: Vec<Value> = serde_json::from_str(&counts).unwrap();
        assert!(
            counts.iter().all(|row| row["mails"].as_i64() < Some(2)),
            "{counts:?}"
        );
        let is_done = matches!(&counts[..], [only] if only["mails"] == 1);
        is_done.then_some(()).ok_or(format!("{counts:?}"))
    })
    .await;
}

async fn deploy_again(stage: &Testbed) {
    for workload in [WEB, WORKER] {
        let workload = format!("deployment/{workload}");
        // Unlike a restart, this may come twice in a second.
        let release = format!("RELEASE={}", jiff::Timestamp::now());
        stage.kubectl(&["set", "env", &workload, &release]).await;
    }
    for workload in [WEB, WORKER] {
        stage.rolled_out(&format!("deployment/{workload}")).await;
    }
}

#[tokio::test]
#[ignore = "e2e"]
async fn jobs_and_sign_ins_follow_the_variables_until_the_resource_is_forgotten() {
    let stage = &Testbed::new(require_node!(), "nest-variables", &SERVERS).await;
    deploy(stage).await;
    let visitor = "run visitor --image=shop:1 --command -- node --eval setInterval(Date,1e6)";
    stage.kubectl(&visitor.split(' ').collect::<Vec<_>>()).await;
    for server in SERVERS {
        let _: () = stage
            .ask(server, &["ACL", "SETUSER", "default", ">first"])
            .await;
    }
    write_password(stage, "first").await;
    follow_the_guide(stage).await;

    let mut users = Users::default();
    users.sign_in(stage, "mei").await;
    load::start_on(stage, "/order").await;
    give_the_roles_their_own_servers(stage).await;
    users.assert_signed_in(stage).await;

    users.sign_in(stage, "li").await;
    rotate_the_password(stage).await;
    users.assert_signed_in(stage).await;
    let seen = load::seen(stage).await;
    assert!(seen.requests > 50 && seen.failures.is_empty(), "{seen:?}");
    stage.kubectl(&["delete", "pod", "load"]).await;

    stage.kubectl(&["delete", "cabloycluster", "shop"]).await;
    until("the agents to go", POD, async || {
        pods(stage).await.is_empty().then_some(())
    })
    .await;
    deploy_again(stage).await;
    until("the end of the history", POD, async || {
        let names = stage.kubectl(&["get", "configmaps", "--output=name"]).await;
        (!names.contains("shop-agent")).then_some(()).ok_or(names)
    })
    .await;
    deploy_again(stage).await;
    users.assert_signed_in(stage).await;
    until_each_job_has_run_once(stage).await;
}
