//! Tests of invalid configurations, with which the app does not start, and of programs that are no app.

use std::fs;
use std::os::unix::fs::symlink;

use cabloy_testkit::npm::INSTALLED_NODE;
use serde_json::json;

use super::{Ended, NODES, Pod, modules};

/// Name of the fault, the change that causes it, and the expected error message.
pub(super) type Case = (&'static str, fn(&mut Pod), &'static str);

const CABLOY4: [Case; 32] = [
    (
        "no boot.json",
        |pod| fs::remove_file(pod.path("boot/boot.json")).unwrap(),
        "<pod>/boot/boot.json: is missing; see the conditions of the CabloyCluster (kubectl \
         describe cabloycluster)",
    ),
    (
        "boot.json is not JSON",
        |pod| pod.text("boot/boot.json", "{\n  \"app\": \"shop\",}"),
        "<pod>/boot/boot.json: is not valid JSON<at>; see the conditions of the CabloyCluster \
         (kubectl describe cabloycluster)",
    ),
    (
        "boot.json is a list",
        |pod| pod.text("boot/boot.json", "[]"),
        "<pod>/boot/boot.json: is not a JSON object; see the conditions of the CabloyCluster \
         (kubectl describe cabloycluster)",
    ),
    (
        "no app",
        |pod| pod.boot(|boot| boot["app"] = "".into()),
        "<pod>/boot/boot.json: app is not a name; see the conditions of the CabloyCluster \
         (kubectl describe cabloycluster)",
    ),
    (
        "a framework to come",
        |pod| pod.boot(|boot| boot["framework"] = "v9".into()),
        "<pod>/boot/boot.json: framework is none of cabloy4, vona, generic; see the \
         conditions of the CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a format to come",
        |pod| pod.boot(|boot| boot["format"] = 3.into()),
        "<pod>/boot/boot.json: format is 3: a newer version wrote it, and this script reads \
         up to format 2; see the conditions of the CabloyCluster (kubectl describe \
         cabloycluster)",
    ),
    (
        "roles are no names",
        |pod| pod.boot(|boot| boot["roles"] = json!([1])),
        "<pod>/boot/boot.json: roles is not a list of names; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "configFrom is no list",
        |pod| pod.boot(|boot| boot["configFrom"] = "a".into()),
        "<pod>/boot/boot.json: configFrom is not a list of folders; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "guardsStartups is a word",
        |pod| pod.boot(|boot| boot["guardsStartups"] = "yes".into()),
        "<pod>/boot/boot.json: guardsStartups is neither true nor false; see the conditions \
         of the CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "another app",
        |pod| pod.write("app/package.json", &json!({"name": "other"})),
        "<pod>/app/package.json: name is \"other\", but the configuration is for the app \
         \"shop\"; start the app from the project's root, or delete the CabloyCluster and apply \
         it again with the right spec.app.name",
    ),
    (
        "no package.json",
        |pod| fs::remove_file(pod.path("app/package.json")).unwrap(),
        "<pod>/app/package.json: is missing; start the app from the project's root, or delete \
         the CabloyCluster and apply it again with the right spec.app.name",
    ),
    (
        "no file for a role",
        |pod| fs::remove_file(pod.path("boot/queue.json")).unwrap(),
        "<pod>/boot/queue.json: is missing; see the conditions of the CabloyCluster (kubectl \
         describe cabloycluster)",
    ),
    (
        "a role's file is not JSON",
        |pod| {
            pod.text(
                "boot/queue.json",
                "{\"host\": \"queue\", \"password\": \"secret\" \"db\": 0}",
            );
        },
        "<pod>/boot/queue.json: is not valid JSON<at>; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a role's file has a list",
        |pod| pod.text("boot/queue.json", "[]"),
        "<pod>/boot/queue.json: the file is not a JSON object; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "no host",
        |pod| pod.write("boot/queue.json", &json!({"port": 6379})),
        "<pod>/boot/queue.json: host is not a host name; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a port that is none",
        |pod| pod.write("boot/queue.json", &json!({"host": "queue", "port": "http"})),
        "<pod>/boot/queue.json: port is not a port number; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a database that is none",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"host": "queue", "port": 6379, "db": -1}),
            );
        },
        "<pod>/boot/queue.json: db is not the number of a database; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a sentinel without a master",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"sentinels": [{"host": "s", "port": 1}]}),
            );
        },
        "<pod>/boot/queue.json: name is not a master's name; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a sentinel without a port",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"sentinels": [{"host": "s", "port": 1}, {"host": "s"}], "name": "m"}),
            );
        },
        "<pod>/boot/queue.json: sentinels[1].port is not a port number; see the conditions of \
         the CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "redlock is no list",
        |pod| pod.write("boot/redlock.json", &json!({"host": "lock", "port": 6379})),
        "<pod>/boot/redlock.json: is not a list of masters; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a master without a host",
        |pod| {
            pod.write(
                "boot/redlock.json",
                &json!([{"host": "lock", "port": 6379}, {"port": 6379}]),
            );
        },
        "<pod>/boot/redlock.json: [1].host is not a host name; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a role with the name of a master",
        |pod| {
            pod.write(
                "boot/redlock.json",
                &json!([{"host": "a", "port": 1}, {"host": "b", "port": 1}]),
            );
            pod.role("redlock2", &json!({"host": "mine", "port": 6379}));
        },
        "<pod>/boot/redlock.json: its masters need the client redlock2, which is a role too; \
         rename that role in the CabloyCluster",
    ),
    (
        "no secret",
        |pod| fs::remove_file(pod.path("secrets/default/password")).unwrap(),
        "<pod>/secrets/default/password: is missing; create the Secret's key that password of \
         <pod>/boot/queue.json asks for, or name another one in the CabloyCluster",
    ),
    (
        "an empty secret",
        |pod| pod.text("secrets/default/password", "\n"),
        "<pod>/secrets/default/password: is empty; create the Secret's key that password of \
         <pod>/boot/queue.json asks for, or name another one in the CabloyCluster",
    ),
    (
        "no host in the secret",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"host": {"$file": pod.path("secrets/redis/host")}}),
            );
        },
        "<pod>/secrets/redis/host: is missing; create the Secret's key that host of \
         <pod>/boot/queue.json asks for, or name another one in the CabloyCluster",
    ),
    (
        "a URL of something else",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"host": pod.secret("redis/url", "http://u:secret@redis")}),
            );
        },
        "<pod>/boot/queue.json: the URL in the Secret is invalid; write \
         redis://user:password@host:port, or rediss:// for TLS; write % as %25, and a database \
         as /3",
    ),
    (
        "a connection string in place of a URL",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"host": pod.secret("redis/url", "redis:6380,password=secret,ssl=True")}),
            );
        },
        "<pod>/boot/queue.json: host is not a host name; see the conditions of the \
         CabloyCluster (kubectl describe cabloycluster)",
    ),
    (
        "a file with something beside it",
        |pod| {
            pod.write(
                "boot/queue.json",
                &json!({"host": "queue", "port": 6379, "tls": {"ca": {"$file": "/a", "secret": 1}}}),
            );
        },
        "<pod>/boot/queue.json: tls.ca: $file must be an absolute path, and alone in its \
         object; correct it",
    ),
    (
        "EGG_APP_CONFIG is not JSON",
        |pod| pod.env("EGG_APP_CONFIG", "{\"redis\": {\"password\": \"secret\"}"),
        "environment variable EGG_APP_CONFIG: is not valid JSON<at>; correct it in the pod \
         template",
    ),
    (
        "EGG_APP_CONFIG is no object",
        |pod| pod.env("EGG_APP_CONFIG", "\"secret\""),
        "environment variable EGG_APP_CONFIG: is not a JSON object; correct it in the pod template",
    ),
    (
        "a configFrom without its Secret",
        |pod| {
            pod.config_from("config");
            fs::create_dir_all(pod.path("config/..data")).unwrap();
        },
        "<pod>/config: has no file; create the Secret that spec.app.configFrom names, with a \
         JSON object under each of its keys",
    ),
    (
        "a configFrom that is not JSON",
        |pod| {
            pod.config_from("config");
            pod.text("config/mysql.json", "password=secret");
        },
        "<pod>/config/mysql.json: is not valid JSON<at>; create the Secret that \
         spec.app.configFrom names, with a JSON object under each of its keys",
    ),
];

/// Returns a valid pod. Each case then breaks it.
fn sound() -> Pod {
    let pod = Pod::new("cabloy4");
    pod.role("redlock", &json!([{"host": "lock", "port": 6379}]));
    pod.role("queue", &json!({"host": "queue", "port": 6379, "password": pod.secret("default/password", "secret")}));
    pod
}

pub(super) fn assert_refused(pod: &Pod, ended: &Ended, message: &str, what: &str) {
    // V8 does not always report the position, and its wording depends on the version.
    let stderr = pod.stable(&ended.stderr);
    let expected: Vec<&str> = message.split("<at>").collect();
    let said = match expected[..] {
        [all] => stderr == format!("cabloy: start refused: {all}\n"),
        [before, after] => {
            let rest = stderr.strip_prefix(&format!("cabloy: start refused: {before}"));
            let at = rest.and_then(|rest| rest.strip_suffix(&format!("{after}\n")));
            at.is_some_and(|at| at.is_empty() || (at.starts_with(" (line ") && at.len() < 30))
        }
        _ => false,
    };
    assert!(said, "{what}: expected {message}, but: {ended:?}");
    assert_eq!(
        (ended.code, ended.stdout.as_str()),
        (Some(78), ""),
        "{what}: {ended:?}"
    );
}

#[test]
#[ignore = "e2e"]
fn an_invalid_start_fails_with_one_line() {
    let start = "start-cluster.js";
    for (what, damage, message) in CABLOY4 {
        let mut pod = sound();
        pod.text("app/start-cluster.js", "process.stdout.write('started')");
        assert_eq!(pod.node(INSTALLED_NODE, &[start]).stdout, "started");
        damage(&mut pod);
        for node in NODES {
            // If the preload recognizes the app's main process, it refuses before any other code runs …
            assert_refused(&pod, &pod.node(node, &[start]), message, what);
        }
        // … and otherwise as soon as the process loads the app's configuration.
        if what == "no package.json" {
            continue; // egg asks for it first
        }
        assert_refused(
            &pod,
            &pod.node(INSTALLED_NODE, &["../load.js", "worker", "egg-core"]),
            message,
            what,
        );
    }
}

#[test]
fn the_starting_command_itself_ends_with_the_code() {
    let pod = sound();
    fs::remove_file(pod.path("boot/queue.json")).unwrap();
    let message = CABLOY4
        .iter()
        .find(|case| case.0 == "no file for a role")
        .unwrap()
        .2;
    let bin = pod.path("app/node_modules/.bin/egg-scripts");
    assert_refused(
        &pod,
        &pod.run(&bin, &["start", "src/backend", "--framework=framework"]),
        message,
        "egg-scripts",
    );
    // npm itself still runs, and returns the exit code.
    pod.write(
        "app/package.json",
        &json!({"name": "shop", "scripts": {"start": "egg-scripts start src/backend"}}),
    );
    let ended = pod.run("npm", &["start", "--silent"]);
    assert_eq!(ended.code, Some(78), "{ended:?}");
    assert_eq!(
        pod.stable(&ended.stderr),
        format!("cabloy: start refused: {message}\n")
    );
}

#[test]
#[ignore = "e2e"]
fn an_egg_core_that_ignores_the_variable_is_refused() {
    let pod = sound();
    let message = "<modules>/egg-core-4.18: egg-core 4.18.0 ignores EGG_APP_CONFIG; update \
                   egg-core to 4.19.0 or later (renew the lock file and rebuild the image)";
    for node in NODES {
        // The preload detects it when egg-core is loaded.
        assert_refused(
            &pod,
            &pod.node(node, &["../load.js", "worker", "egg-core-4.18"]),
            message,
            node,
        );
    }

    // The preload also detects it earlier, by searching as the app does. It must find the nested copy of the framework,
    // not the newer one at the top level.
    pod.text("app/start-cluster.js", "");
    fs::remove_file(pod.path("app/node_modules")).unwrap();
    for (package, link) in [
        ("egg-core", "egg-core"),
        ("egg-core-4.18", "@zhennann/egg/node_modules/egg-core"),
    ] {
        let link = pod.path("app/node_modules").join(link);
        fs::create_dir_all(link.parent().unwrap()).unwrap();
        symlink(modules().join(package), link).unwrap();
    }
    assert_eq!(
        pod.node(INSTALLED_NODE, &["start-cluster.js"]).code,
        Some(0),
        "no framework is installed"
    );
    pod.write(
        "app/node_modules/@zhennann/egg/package.json",
        &json!({"name": "@zhennann/egg", "version": "2.37.0"}),
    );
    pod.write(
        "app/node_modules/egg-born-backend/package.json",
        &json!({"name": "egg-born-backend", "version": "7.1.5"}),
    );
    assert_refused(
        &pod,
        &pod.node(INSTALLED_NODE, &["start-cluster.js"]),
        message,
        "nested",
    );
}

#[test]
fn an_app_made_without_the_known_loader_is_refused() {
    let pod = sound();
    pod.text("app/bundled/egg-cluster/lib/app_worker.js", "");
    let ended = pod.node(INSTALLED_NODE, &["bundled/egg-cluster/lib/app_worker.js"]);
    let message = "<pod>/app/bundled/egg-cluster/lib/app_worker.js: the app was made without \
                   the known loader of egg-core; do not bundle egg-core";
    assert_refused(&pod, &ended, message, "bundled");
}

#[test]
#[ignore = "e2e"]
fn other_programs_are_not_disturbed() {
    for damaged in ["cabloy4", "vona", "broken"] {
        let pod = Pod::new(damaged);
        pod.role("queue", &json!({"password": {"$file": "/missing"}}));
        pod.text("app/script.js", "console.log('fine', process.argv.length)");
        let fine = |ended: &Ended, stdout: &str| {
            assert_eq!(
                (ended.code, ended.stderr.as_str(), ended.stdout.as_str()),
                (Some(0), "", stdout),
                "{damaged}"
            );
        };
        for node in NODES {
            fine(&pod.node(node, &["-e", "console.log('fine')"]), "fine\n");
            fine(
                &pod.node(
                    node,
                    &[
                        "-p",
                        "Object.keys({ ...process.env }).includes('HOME') && \
                             process.env.HOME !== undefined",
                    ],
                ),
                "true\n",
            );
            fine(&pod.node(node, &["script.js", "start"]), "fine 3\n");
            fine(
                &pod.node(
                    node,
                    &[
                        "-e",
                        "require('child_process').execFileSync('true', { env: process.env })",
                    ],
                ),
                "",
            );
            fine(
                &pod.node(
                    node,
                    &[
                        "-e",
                        "new (require('worker_threads').Worker)('console.log(1)', { eval: \
                         true, env: process.env })",
                    ],
                ),
                "1\n",
            );
            fine(
                &pod.node(
                    node,
                    &[
                        "-e",
                        "new \
                                          (require('worker_threads').Worker)('console.log(1)', \
                                          { eval: true, env: \
                                          require('worker_threads').SHARE_ENV })",
                    ],
                ),
                "1\n",
            );
            let repl = pod.node(node, &["-i"]);
            assert!(
                repl.code == Some(0)
                    && repl.stderr.is_empty()
                    && repl.stdout.starts_with("Welcome"),
                "{repl:?}"
            );
            fine(&pod.node(node, &["-e", "require('egg-core')"]), "");
        }
        assert_eq!(pod.run("npm", &["--version"]).code, Some(0));
        let stop = pod.run(
            pod.path("app/node_modules/.bin/egg-scripts"),
            &["stop", "--title=none"],
        );
        assert!(
            stop.code == Some(0) && !stop.stderr.contains("refused"),
            "{stop:?}"
        );
    }
}

#[test]
fn a_file_that_may_not_be_read_is_refused() {
    let pod = sound();
    // Use a folder instead of a file without permission, because root can read every file.
    fs::remove_file(pod.path("boot/queue.json")).unwrap();
    fs::create_dir(pod.path("boot/queue.json")).unwrap();
    let ended = pod.node(INSTALLED_NODE, &["../load.js", "worker", "egg-core"]);
    let message = "<pod>/boot/queue.json: cannot be read (EISDIR); see the conditions of the \
                   CabloyCluster (kubectl describe cabloycluster)";
    assert_refused(&pod, &ended, message, "a folder");
}
