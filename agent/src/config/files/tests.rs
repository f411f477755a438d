use std::os::unix::fs::symlink;

use cabloy_testkit::certs::Authority;
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::*;

fn agent() -> Value {
    json!({
        "cluster": "prod/shop",
        "app": {"name": "shop", "framework": "cabloy4", "port": 7002, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
        "tracing": {"endpoint": "http://otel:4318", "sampleRatio": 1.0},
        "schedules": [{
            "name": "a", "everyMs": 1000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0, "timeoutMs": 1000,
            "onTimeout": "Fail", "retry": {"limit": 0, "initialDelayMs": 1, "factor": 2.0, "maxDelayMs": 1},
            "suspend": false, "target": {"http": {"path": "/a", "method": "POST"}}, "triggers": [], "backfills": []
        }],
        "startups": [{
            "name": "m", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1000, "after": [],
            "retry": {"limit": 0, "initialDelayMs": 1, "factor": 2.0, "maxDelayMs": 1},
            "target": {"http": {"path": "/m", "method": "POST"}}
        }]
    })
}

fn write(dir: &Path, agent: &Value, masters: &Value) {
    std::fs::create_dir_all(dir.join("redis/redlock")).unwrap();
    std::fs::write(dir.join("agent.json"), agent.to_string()).unwrap();
    std::fs::write(dir.join("redis/redlock/client.json"), masters.to_string()).unwrap();
}

fn messages(dir: &Path) -> Vec<String> {
    let problems = match load(dir) {
        Ok((loaded, _)) => loaded.problems,
        Err(invalid) => invalid.problems,
    };
    assert!(!problems.is_empty(), "bad files");
    problems
        .into_iter()
        .map(|problem| {
            format!(
                "{} {} {}",
                problem.reason,
                problem.message.as_str(),
                problem.path.unwrap_or_default()
            )
        })
        .collect()
}

#[test]
fn a_changed_password_changes_only_the_secret_fingerprint() {
    let dir = TempDir::new().unwrap();
    let secret = dir.path().join("password");
    std::fs::write(&secret, "one\n").unwrap();
    write(
        dir.path(),
        &agent(),
        &json!([{"host": "a", "port": 1, "db": 0, "password": {"$file": secret}}]),
    );
    let (first, secrets) = load(dir.path()).unwrap();
    assert_eq!(
        (first.masters.sets[&0].len(), secrets),
        (1, vec![secret.clone()])
    );
    assert_eq!(load(dir.path()).unwrap().0.fingerprint, first.fingerprint);
    std::fs::write(&secret, "two").unwrap();
    let second = load(dir.path()).unwrap().0;
    assert_eq!(
        second.hash, first.hash,
        "a secret is no part of what is shown"
    );
    assert_ne!(second.fingerprint, first.fingerprint);
}

#[test]
fn certificates_are_read_and_checked() {
    let dir = TempDir::new().unwrap();
    let ca = dir.path().join("ca.crt");
    let cert = dir.path().join("tls.crt");
    let key = dir.path().join("tls.key");
    let authority = Authority::new().unwrap();
    let [one, other] = ["one", "other"].map(|name| authority.client(name, None).unwrap());
    std::fs::write(&ca, &authority.pem).unwrap();
    std::fs::write(&cert, &one.cert).unwrap();
    std::fs::write(&key, &one.key).unwrap();
    write(
        dir.path(),
        &agent(),
        &json!([{
            "sentinels": [{"host": "s", "port": 1}], "name": "main", "db": 0,
            "tls": {"ca": {"$file": ca}, "cert": {"$file": cert}, "key": {"$file": key}},
        }]),
    );
    let (first, secrets) = load(dir.path()).unwrap();
    assert_eq!(secrets, [ca.clone(), cert.clone(), key.clone()]);
    assert_eq!(first.masters.sets[&0][0].address(), "main@s:1/0");

    std::fs::write(&key, &other.key).unwrap();
    let found = messages(dir.path());
    assert!(
        found[0].contains("tls.key: the key does not belong"),
        "{found:?}"
    );
    std::fs::write(&cert, &other.cert).unwrap();
    let second = load(dir.path()).unwrap().0;
    assert_ne!(second.fingerprint, first.fingerprint);
    std::fs::write(&ca, "not a certificate").unwrap();
    let found = messages(dir.path());
    assert!(found[0].starts_with("InvalidFile"), "{found:?}");
    assert!(
        found[0].contains("tls.ca: the file holds no certificate"),
        "{found:?}"
    );
    assert!(found[0].ends_with("/ca.crt"), "{found:?}");
}

#[test]
fn an_address_can_be_in_a_secret() {
    let dir = TempDir::new().unwrap();
    let secret = |key: &str, text: &str| {
        let file = dir.path().join(key);
        std::fs::write(&file, text).unwrap();
        json!({"$file": file})
    };
    let master = json!([{
        "host": secret("host", "redis-a\n"), "port": secret("port", "6380"), "db": 0, "username": secret("user", "shop"),
    }]);
    write(dir.path(), &agent(), &master);
    let found = || {
        let loaded = load(dir.path()).unwrap().0;
        let master = loaded.masters.sets[&0][0].clone();
        (master.address(), master.username, loaded.fingerprint)
    };
    let (address, username, first) = found();
    assert_eq!(
        (&*address, username.as_deref()),
        ("redis-a:6380/0", Some("shop"))
    );
    secret("host", "redis-b");
    assert_ne!(found().2, first);

    secret("port", "http");
    let message = "client.json[0].port: must be between 1 and 65535";
    assert!(messages(dir.path())[0].contains(message));
    std::fs::remove_file(dir.path().join("host")).unwrap();
    let found = &messages(dir.path())[0];
    assert!(found.starts_with("MissingSecret"), "{found}");
    assert!(
        found.contains("client.json[0].host: ") && found.ends_with("/host"),
        "{found}"
    );
}

#[test]
fn a_url_in_a_secret_has_all_parts() {
    let dir = TempDir::new().unwrap();
    let url = dir.path().join("url");
    let read = |text: &str, more: Value| {
        std::fs::write(&url, text).unwrap();
        let mut client = json!({"host": {"$file": url}, "db": 0});
        client
            .as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        read_server(&serde_json::from_value(client).unwrap(), "queue")
    };
    let server = read("rediss://shop:p%40ss@redis.prod:7/2\n", json!({})).unwrap();
    assert_eq!(
        (&*server.address(), server.username.as_deref()),
        ("redis.prod:7/2", Some("shop"))
    );
    assert_eq!(server.password.unwrap().expose_secret(), "p@ss");
    assert!(server.tls.is_some());
    let server = read(
        "redis://[::1]",
        json!({"port": 8, "db": 1, "username": "own"}),
    )
    .unwrap();
    assert_eq!(
        (&*server.address(), server.username.as_deref()),
        ("[::1]:8/1", Some("own"))
    );
    assert!(server.password.is_none() && server.tls.is_none());
    for (text, written, address) in [
        ("redis://a?family=0&db=3", 3, "a:6379/3"),
        ("redis://a?db=3", 0, "a:6379/0"),
        ("redis://:100%zz@a/2?db=3", 0, "a:6379/2"),
        ("\u{feff}my_redis.prod.\r\n", 0, "my_redis.prod.:6379/0"),
        ("fd00::1", 0, "[fd00::1]:6379/0"),
    ] {
        assert_eq!(
            read(text, json!({"db": written})).unwrap().address(),
            address
        );
    }
    for no_host in [
        "a:6380,password=hidden,ssl=True",
        "redis://a,password=hidden",
        ":hidden@a",
        "a hidden",
        "a:hidden",
    ] {
        let Problem { message, .. } = read(no_host, json!({})).unwrap_err();
        assert!(
            message.contains("is no host name") && !message.contains("hidden"),
            "{message:?}"
        );
    }
    for invalid in ["http://redis", "redis://:hidden@", "rediss://a:b"] {
        let problem = read(invalid, json!({})).unwrap_err();
        assert!(
            problem.message.contains("must be redis://user"),
            "{problem:?}"
        );
        assert!(!problem.message.contains("hidden"), "{problem:?}");
    }
}

#[test]
fn a_projected_volume_is_read_through_its_link() {
    let dir = TempDir::new().unwrap();
    write(
        &dir.path().join("..1"),
        &agent(),
        &json!([{"host": "a", "port": 1, "db": 0}]),
    );
    symlink("..1", dir.path().join("..data")).unwrap();
    symlink("..data/agent.json", dir.path().join("agent.json")).unwrap();
    symlink("..data/redis", dir.path().join("redis")).unwrap();
    assert!(load(dir.path()).is_ok());
    assert!(watched_folders(dir.path(), &[]).contains(dir.path()));
}

#[test]
fn missing_files_are_named() {
    let dir = TempDir::new().unwrap();
    assert!(messages(dir.path())[0].starts_with("MissingFile"));
    let secret = dir.path().join("none");
    write(
        dir.path(),
        &agent(),
        &json!([{"host": "a", "port": 1, "db": 0}, {"host": "b", "port": 1, "db": 0, "password": {"$file": secret}}]),
    );
    let found = messages(dir.path());
    assert_eq!(found.len(), 1);
    assert!(
        found[0].starts_with("MissingSecret redis/redlock/client.json[1].password"),
        "{found:?}"
    );
    assert!(found[0].ends_with("/none"), "{found:?}");
    write(dir.path(), &agent(), &json!([]));
    assert!(messages(dir.path())[0].contains("need a leader"));
}

#[test]
fn all_errors_are_reported_at_once() {
    let masters = json!([{"host": "a", "port": 1, "db": 0}, {"host": "a", "port": 1, "db": 0}]);
    for (pointer, value, expected) in [
        ("/cluster", json!("shop"), "cluster: write"),
        ("/election/ttlMs", json!(1), "election.ttlMs"),
        (
            "/tracing/endpoint",
            json!("https://otel:4318"),
            "tracing.endpoint: agents speak no TLS",
        ),
        (
            "/tracing/endpoint",
            json!("http://otel"),
            "tracing.endpoint: must be http://<host>:<port>",
        ),
        (
            "/tracing/sampleRatio",
            json!(-0.1),
            "tracing.sampleRatio: must be",
        ),
        (
            "/schedules/0/everyMs",
            json!(0),
            "schedules.a: write exactly one",
        ),
        ("/schedules/0/timeZone", json!(1), "invalid type"),
        (
            "/schedules/0/triggers",
            json!([{"id": "a/b"}]),
            "schedules.a.triggers",
        ),
        (
            "/schedules/0/backfills",
            json!([{"id": "a", "from": "2026-11-23T00:00:00Z", "to": "2026-11-23T00:00:00Z"}]),
            "schedules.a.backfills",
        ),
        ("/schedules/0/name", json!("a b"), ".name"),
        ("/startups/0/after", json!(["m"]), "startups.m.after"),
        ("/startups/0/after", json!(["none"]), "startups.m.after"),
        ("/startups/0/retry/factor", json!(0.5), ".retry.factor"),
    ] {
        let dir = TempDir::new().unwrap();
        let mut agent = agent();
        *agent.pointer_mut(pointer).unwrap() = value;
        write(dir.path(), &agent, &masters);
        let found = messages(dir.path());
        assert!(
            found.iter().any(|message| message.contains(expected)),
            "{pointer}: {found:?}"
        );
        if !expected.starts_with("invalid") {
            assert!(
                found
                    .iter()
                    .any(|message| message.contains("two of the servers")),
                "{pointer}: {found:?}"
            );
        }
    }
}

fn through_redis() -> Value {
    let mut agent = agent();
    let [mut jobs, mut broadcast] = [0, 1].map(|_| agent["schedules"][0].clone());
    jobs["name"] = json!("jobs");
    jobs["target"] = json!({"queue": {
        "role": "queue", "prefix": "bull_shop:queue", "queue": "-||m||q", "module": "m", "queueName": "q", "subdomain": "",
    }});
    broadcast["name"] = json!("news");
    broadcast["target"] = json!({"broadcast": {
        "role": "broadcast", "channel": "broadcast_shop:", "module": "m", "broadcastName": "b", "subdomain": "",
    }});
    agent["schedules"] = json!([jobs, broadcast]);
    agent
}

fn write_role(dir: &Path, role: &str, client: &Value) {
    std::fs::create_dir_all(dir.join("redis").join(role)).unwrap();
    std::fs::write(
        dir.join("redis").join(role).join("client.json"),
        client.to_string(),
    )
    .unwrap();
}

#[test]
fn the_roles_that_targets_go_through_are_read_with_their_secrets() {
    let dir = TempDir::new().unwrap();
    let secret = dir.path().join("password");
    std::fs::write(&secret, "one\n").unwrap();
    write(
        dir.path(),
        &through_redis(),
        &json!([{"host": "a", "port": 1, "db": 0}]),
    );
    let client = json!({"host": "q", "port": 1, "db": 2, "password": {"$file": secret}});
    for role in ["queue", "broadcast", "cache"] {
        write_role(dir.path(), role, &client);
    }
    let (first, secrets) = load(dir.path()).unwrap();
    assert_eq!(
        first.servers.keys().collect::<Vec<_>>(),
        ["broadcast", "queue"],
        "and no other"
    );
    assert_eq!(secrets, std::slice::from_ref(&secret));
    std::fs::write(&secret, "two").unwrap();
    assert_ne!(load(dir.path()).unwrap().0.fingerprint, first.fingerprint);
    std::fs::remove_file(&secret).unwrap();
    let found = messages(dir.path());
    assert_eq!(found.len(), 2);
    assert!(
        found[1].starts_with("MissingSecret redis/queue/client.json.password"),
        "{found:?}"
    );
}

#[test]
fn target_errors_are_reported() {
    let masters = json!([{"host": "a", "port": 1, "db": 0}]);
    let found = |edit: &dyn Fn(&mut Value), client: Option<Value>| {
        let dir = TempDir::new().unwrap();
        let mut agent = through_redis();
        edit(&mut agent);
        write(dir.path(), &agent, &masters);
        write_role(
            dir.path(),
            "broadcast",
            &json!({"host": "b", "port": 1, "db": 0}),
        );
        if let Some(client) = client {
            write_role(dir.path(), "queue", &client);
        }
        messages(dir.path()).join("\n")
    };
    let good = json!({"host": "q", "port": 1, "db": 0});
    let set = |pointer: &'static str, value: Value| {
        move |agent: &mut Value| *agent.pointer_mut(pointer).unwrap() = value.clone()
    };
    let queue = through_redis()["schedules"][0]["target"].clone();
    let bean =
        json!({"bean": {"path": "/run", "module": "m", "name": "schedule.s", "tenants": "Some"}});
    for (target, expected) in [(queue, "startups.m.target: only a call"), (bean, "Tenants")] {
        let found = found(&set("/startups/0/target", target), Some(good.clone()));
        assert!(found.contains(expected), "{found}");
    }
    assert!(found(&|_| (), None).contains(
        "MissingFile a schedule or the guard needs the Redis of role queue redis/queue/client.json"
    ));
    let prefixed = json!({"host": "q", "port": 1, "db": 0, "keyPrefix": "x:"});
    assert!(found(&|_| (), Some(prefixed)).contains("keyPrefix"));
    assert!(found(&|_| (), Some(json!([good, good]))).contains("one server"));
}

#[test]
fn an_unusable_part_is_left_out_and_the_rest_is_loaded() {
    let dir = TempDir::new().unwrap();
    let mut agent = through_redis();
    let good = self::agent()["schedules"][0].clone();
    let [mut newer, mut broken] = [0, 1].map(|_| good.clone());
    (newer["name"], newer["overlap"]) = (json!("newer"), json!("FromTheFuture"));
    (broken["name"], broken["everyMs"]) = (json!("broken"), json!(0));
    agent["schedules"] = json!([newer, good, broken, agent["schedules"][0]]);
    agent["tracing"] = json!({"grpc": true});
    agent["startups"][0]["target"] = json!({"exec": {}});
    let masters = json!([{"host": "a", "port": 1, "db": 0}]);
    write(dir.path(), &agent, &masters);
    write_role(dir.path(), "cache", &json!("no client"));
    let leader = json!({"floor": {"token": 7}, "moves": [{"data": "FromTheFuture"}]});
    std::fs::write(dir.path().join("leader.json"), leader.to_string()).unwrap();

    let LoadedConfig { file, problems, .. } = load(dir.path()).unwrap().0;
    let names: Vec<_> = file
        .schedules
        .iter()
        .map(|schedule| &schedule.name)
        .collect();
    assert_eq!(names, ["a", "jobs"]);
    let unusable: Vec<_> = file.unusable_schedules.iter().collect();
    assert_eq!(unusable, ["broken", "newer"]);
    assert_eq!((&file.tracing, file.operator_state.token), (&None, 7));
    let why = file.startups[0].unusable.as_deref().unwrap();
    assert!(why.starts_with("startups.m: unknown variant"), "{why}");
    // The parts above, the move, role cache, and the missing role queue.
    assert_eq!(problems.len(), 7, "{problems:#?}");
}

#[test]
fn an_unusable_file_reports_whether_the_pod_must_wait_for_a_task() {
    let waits = |text: &str| {
        let dir = TempDir::new().unwrap();
        std::fs::write(dir.path().join("agent.json"), text).unwrap();
        let problems = load(dir.path()).unwrap_err().problems;
        problems
            .iter()
            .map(|problem| problem.reason)
            .any(|reason| reason == ProblemKind::StartupFailed)
    };
    let mut agent = agent();
    agent["app"]["framework"] = json!("FromTheFuture");
    assert!(waits(&agent.to_string()));
    assert!(waits(&agent.to_string()[..100]), "the rest may name one");
    agent["startups"][0]["gate"] = json!("None");
    assert!(!waits(&agent.to_string()));
}

#[test]
fn a_broadcast_goes_to_the_borrowed_server_as_long_as_old_pods_may_listen_there() {
    let client = |host: &str| json!({"host": host, "port": 6379, "db": 0});
    let location = |host: &str| json!({"server": host, "id": host, "client": client(host)});
    let boot = TempDir::new().unwrap();
    let clients = json!({"broadcast": {"role": "broadcast", "location": location("new")}});
    let settings = json!({
        "app": "shop", "framework": "cabloy4", "roles": ["broadcast"],
        "borrowing": {"leaderFile": "", "secrets": {}, "clients": clients},
    });
    std::fs::write(boot.path().join("boot.json"), settings.to_string()).unwrap();
    std::fs::write(
        boot.path().join("broadcast.json"),
        client("new").to_string(),
    )
    .unwrap();
    let app_redis = Arc::new(AppRedis::read(boot.path()).unwrap());

    for (stage, expected) in [("Borrowing", "old:6379"), ("Announced", "new:6379")] {
        let mut file = agent();
        file["schedules"][0]["target"] = json!({"broadcast": {
            "role": "broadcast", "channel": "c", "module": "m", "broadcastName": "b", "subdomain": "",
        }});
        file["switchovers"] = json!({
            "active": {"broadcast": {"number": 1, "location": location("old")}},
            "open": [{
                "id": 1, "register": "r", "from": location("old"), "to": location("new"), "stage": {"name": stage},
                "clients": [{"name": "broadcast", "role": "broadcast", "copiesChanges": false}],
            }],
        });
        let dir = TempDir::new().unwrap();
        write(dir.path(), &file, &json!([client("master")]));
        let cache = &mut PartsCache::default();
        let (loaded, _) = load_again(dir.path(), Arc::clone(&app_redis), cache).unwrap();
        assert_eq!(loaded.broadcast_server("broadcast").unwrap().name, expected);
    }
}

#[test]
fn after_the_removal_of_roles_each_pod_uses_the_servers_of_its_own_app() {
    let client = |host: &str| json!({"host": host, "port": 6379, "db": 0});
    let mut file = agent();
    file["app"]["framework"] = json!("vona");
    file["guard"] = json!({
        "role": "default", "prefix": "bull_shop:queue", "queue": "||a-schedule.queue.schedule",
        "startups": {"role": "default", "keys": "worker_shop:startupDebounce:*"},
    });
    file["schedules"][0]["target"] = json!({"broadcast": {
        "role": "default", "channel": "c", "module": "m", "broadcastName": "b", "subdomain": "",
    }});
    let dir = TempDir::new().unwrap();
    write(dir.path(), &file, &json!([client("master")]));

    // Each role has a host of its own name.
    let servers_of_pod = |roles: &[&str]| {
        let boot = TempDir::new().unwrap();
        let settings = json!({"app": "shop", "framework": "vona", "roles": roles});
        std::fs::write(boot.path().join("boot.json"), settings.to_string()).unwrap();
        for role in roles {
            let path = boot.path().join(format!("{role}.json"));
            std::fs::write(path, client(role).to_string()).unwrap();
        }
        let app_redis = Arc::new(AppRedis::read(boot.path()).unwrap());
        let (loaded, _) = load_again(dir.path(), app_redis, &mut PartsCache::default()).unwrap();
        let guard = loaded.file.guard.as_ref().unwrap();
        let target = loaded.file.schedules[0].target.role().unwrap();
        [guard.role.as_str(), target].map(|role| loaded.servers[role].name.clone())
    };
    assert_eq!(
        servers_of_pod(&["default", "queue", "worker", "broadcast"]),
        ["queue:6379", "broadcast:6379"]
    );
    assert_eq!(servers_of_pod(&["default"]), ["default:6379"; 2]);
}
