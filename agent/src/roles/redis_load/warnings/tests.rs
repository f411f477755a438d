use serde_json::{Value, json};

use super::*;

const MOVE_QUEUE: &str =
    "Its jobs move after the rollout. Write redis: {roles: {queue: {host: NEW-SERVER}}}";
const MOVE_CACHE: &str = "Write redis: {roles: {cache: {host: NEW-SERVER}}}";

/// Returns an app with one queue that has these counts.
fn app(framework: &str, counts: &Value, history: &Value) -> App {
    let file = json!({
        "cluster": "prod/shop", "election": {"ttlMs": 10_000},
        "app": {"name": "shop", "framework": framework, "port": 1, "health": {"tcp": {}}},
        "queues": {"role": "default", "prefix": "bull", "history": history},
    });
    let loaded = LoadedConfig::from_file(serde_json::from_value(file).unwrap());
    App::new(&loaded, &[serde_json::from_value(counts.clone()).unwrap()])
}

/// Server that is read every 15 seconds.
struct Server {
    advisor: Advisor,
    app: App,
    load: Value,
    now: Duration,
    counters: Counters,
    failure: Option<String>,
}

impl Server {
    fn new(fields: &Value) -> Self {
        let mut load = json!({
            "server": "redis:6379", "roles": ["auth", "cache", "queue", "redlock"], "up": true, "policy": "noeviction",
            "memoryBytes": 10, "maxMemoryBytes": 100, "clients": 10, "maxClients": 100,
        });
        let all = load.as_object_mut().unwrap();
        all.extend(fields.as_object().cloned().unwrap());
        Self {
            advisor: Advisor::default(),
            app: app("cabloy4", &json!({"waiting": 5_000}), &Value::Null),
            load,
            now: Duration::ZERO,
            counters: Counters {
                run_id: Some("a".to_owned()),
                cpu: Duration::ZERO,
                scripts: Some(Duration::ZERO),
            },
            failure: None,
        }
    }

    /// Runs rounds with this share of a core, and this share of scripts in it. Returns the last warnings.
    fn run(&mut self, rounds: u32, cpu: u32, scripts: u32) -> String {
        let mut problems = Vec::new();
        for _ in 0..rounds {
            let step = Duration::from_secs(15);
            let counters = &mut self.counters;
            self.now += step;
            counters.cpu += step * cpu / 100;
            counters.scripts = counters
                .scripts
                .map(|time| time + step * cpu * scripts / 10_000);
            let mut load: ServerLoad = serde_json::from_value(self.load.clone()).unwrap();
            let counters = load.up.then(|| counters.clone());
            let failure = self.failure.clone();
            problems = (self.advisor).advise(&mut load, counters, failure, &self.app, self.now);
        }
        problems
            .iter()
            .map(|problem| format!("{} {}", problem.reason, problem.message.as_str()))
            .collect::<Vec<_>>()
            .join("\n")
    }

    fn warnings(&mut self) -> String {
        self.run(1, 0, 0)
    }
}

#[track_caller]
fn assert_warning(warnings: &str, reason: &str, end: &str) {
    let is_one = warnings.lines().count() == usize::from(!reason.is_empty());
    assert!(
        is_one && warnings.starts_with(reason) && warnings.ends_with(end),
        "{reason} {end}: {warnings}"
    );
}

#[test]
fn each_state_of_a_server_gets_the_advice_that_helps() {
    let full = |roles: Value| json!({"memoryBytes": 81, "roleMemoryBytes": roles});
    let evicting = |roles: Value| json!({"policy": "allkeys-lru", "roles": roles});
    for (fields, reason, end) in [
        (json!({}), "", ""),
        (json!({"memoryBytes": 80, "clients": 80}), "", ""),
        (json!({"memoryBytes": 99, "maxMemoryBytes": 0}), "", ""),
        (
            json!({"memoryBytes": 99, "clients": 99, "maxMemoryBytes": null, "maxClients": null, "policy": null}),
            "",
            "",
        ),
        (
            full(json!({"queue": 60, "cache": 20})),
            "RedisFull",
            MOVE_QUEUE,
        ),
        (
            full(json!({"queue": 20, "cache": 60})),
            "RedisFull",
            MOVE_CACHE,
        ),
        (
            full(json!({"auth": 60})),
            "RedisFull",
            "{auth: {host: NEW-SERVER}}}",
        ),
        (
            full(json!({"queue": 30, "unknown": 51})),
            "RedisFull",
            "full: raise maxmemory",
        ),
        (
            full(json!({"queue": 30, "other": 51})),
            "RedisFull",
            "has moved: raise maxmemory",
        ),
        (
            full(json!({"redlock": 60})),
            "RedisFull",
            "full: raise maxmemory",
        ),
        (full(json!({})), "RedisFull", "full: raise maxmemory"),
        (
            json!({"memoryBytes": 99, "roles": ["cache"]}),
            "RedisFull",
            "full: raise maxmemory",
        ),
        (
            json!({"memoryBytes": 99, "roles": ["cache"], "policy": "allkeys-lru"}),
            "",
            "",
        ),
        (
            evicting(json!(["cache", "queue"])),
            "RedisEvicts",
            MOVE_CACHE,
        ),
        (
            evicting(json!(["auth", "io"])),
            "RedisEvicts",
            "role auth, io: set it to noeviction",
        ),
        (json!({"clients": 81}), "RedisCrowded", MOVE_QUEUE),
        (
            json!({"clients": 81, "roles": ["queue"]}),
            "RedisCrowded",
            "raise maxclients",
        ),
    ] {
        assert_warning(&Server::new(&fields).warnings(), reason, end);
    }
}

#[test]
fn finished_jobs_are_named_only_if_a_limit_would_free_most_of_the_memory() {
    let keep = "Write queues: {history: {completed: 1000, failed: 1000}}";
    let many = json!({"completed": 90_000, "waiting": 10_000});
    let none = Value::Null;
    for (queue, counts, history, end) in [
        (75, &many, &none, keep),
        (75, &many, &json!({"completed": 100_000}), keep),
        (75, &many, &json!({"completed": 1_000}), MOVE_QUEUE),
        (55, &many, &none, MOVE_QUEUE),
        (75, &json!({"completed": 900}), &none, MOVE_QUEUE),
    ] {
        let roles = json!({"queue": queue, "cache": 100 - queue});
        let mut server = Server::new(&json!({"memoryBytes": 90, "roleMemoryBytes": roles}));
        server.app = app("cabloy4", counts, history);
        assert_warning(&server.warnings(), "RedisFull", end);
    }
}

#[test]
fn the_cache_of_vona_counts_as_sign_ins() {
    let of_vona = |fields: Value| {
        let mut server = Server::new(&fields);
        server.app = app("vona", &json!({}), &Value::Null);
        server
    };
    let roles = json!(["cache", "model", "redlock"]);
    let move_model =
        "Its caches of the database start empty. Write redis: {roles: {model: {host: NEW-SERVER}}}";

    let mut full =
        of_vona(json!({"roles": roles, "memoryBytes": 81, "roleMemoryBytes": {"cache": 60}}));
    let copy = "Its sign-ins are copied. Write redis: {roles: {cache: {host: NEW-SERVER}}}";
    assert_warning(&full.warnings(), "RedisFull", copy);

    let mut busy = of_vona(json!({"roles": roles}));
    assert_warning(&busy.run(50, 90, 10), "RedisBusy", move_model);

    let mut evicting = of_vona(json!({"roles": ["cache"], "policy": "allkeys-lru"}));
    assert_warning(
        &evicting.warnings(),
        "RedisEvicts",
        "role cache: set it to noeviction",
    );

    let mut caches =
        of_vona(json!({"roles": ["model", "summer"], "policy": "allkeys-lru", "memoryBytes": 99}));
    assert_warning(&caches.warnings(), "", "");
}

#[test]
fn the_advice_knows_what_each_framework_can_move() {
    for (framework, role, text) in [
        (
            "vona",
            "queue",
            "Its jobs move after the rollout. Write redis: {roles: {queue",
        ),
        (
            "generic",
            "default",
            "Only its jobs move there, after the rollout. Write redis: {roles: {default",
        ),
    ] {
        let mut server = Server::new(&json!({"clients": 90, "roles": [role, "redlock"]}));
        server.app = app(framework, &json!({}), &Value::Null);
        let warnings = server.warnings();
        assert!(warnings.contains(text), "{warnings}");
    }
}

#[test]
fn a_warning_keeps_its_text_and_ends_ten_points_below_its_threshold() {
    for field in ["memoryBytes", "clients"] {
        let mut server = Server::new(&json!({}));
        let [before, first, later, ended, again] = [75, 95, 71, 70, 75].map(|used| {
            server.load[field] = json!(used);
            server.warnings()
        });
        assert!(!first.is_empty() && first == later, "{first} {later}");
        assert_eq!([before, ended, again], ["", "", ""]);
    }
}

#[test]
fn a_server_is_busy_after_ten_minutes_and_the_share_of_scripts_names_the_role() {
    for (roles, scripts, end) in [
        (json!(["cache", "queue"]), 65, MOVE_QUEUE),
        (json!(["cache", "queue"]), 35, MOVE_CACHE),
        (json!(["queue"]), 99, "use a faster server"),
        (json!(["auth", "io"]), 0, "or give a role its own"),
    ] {
        let mut server = Server::new(&json!({"roles": roles}));
        assert_eq!(server.run(40, 90, scripts), "");
        assert_warning(&server.run(1, 90, scripts), "RedisBusy", end);
        assert_warning(&server.run(80, 65, scripts), "RedisBusy", end);
        assert_eq!(server.run(40, 55, scripts), "");
        assert_eq!(server.run(80, 65, scripts), "");
    }
    let mut hiding = Server::new(&json!({}));
    hiding.counters.scripts = None;
    assert_warning(
        &hiding.run(41, 90, 0),
        "RedisBusy",
        "minutes: use a faster server, or give a role its own",
    );
}

#[test]
fn a_restart_drops_the_samples() {
    let restarts: [fn(&mut Counters); 2] = [
        |counters| counters.run_id = None,
        |counters| counters.cpu = Duration::ZERO,
    ];
    for restart in restarts {
        let mut server = Server::new(&json!({}));
        assert_warning(&server.run(41, 90, 99), "RedisBusy", MOVE_QUEUE);
        restart(&mut server.counters);
        assert_eq!(server.run(40, 90, 99), "");
        assert_warning(&server.run(1, 90, 99), "RedisBusy", MOVE_QUEUE);
    }
}

#[test]
fn a_role_is_unreachable_after_a_minute_and_silence_ends_no_warning() {
    let mut server = Server::new(&json!({"clients": 90}));
    let crowded = server.warnings();
    let answering = server.load.clone();
    for _ in 0..2 {
        (server.load, server.failure) = (json!({"up": false}), Some("refused".to_owned()));
        assert_eq!(server.run(4, 0, 0), crowded);
        assert_eq!(
            server.warnings(),
            format!("RoleUnreachable refused\n{crowded}")
        );
        (server.load, server.failure) = (answering.clone(), None);
        assert_eq!(server.warnings(), crowded);
    }
}

#[test]
fn the_load_has_the_edit_of_a_warning_in_a_field() {
    let mut server = Server::new(&json!({"clients": 99}));
    let mut load: ServerLoad = serde_json::from_value(server.load.clone()).unwrap();
    server
        .advisor
        .advise(&mut load, None, None, &server.app, Duration::ZERO);
    let expected = AdvisedEdit {
        reason: "RedisCrowded".into(),
        advice: "it accepts few more clients: raise maxclients, or give role queue its own \
            server. Its jobs move after the rollout"
            .into(),
        edit: "redis: {roles: {queue: {host: NEW-SERVER}}}".into(),
    };
    assert_eq!(load.edits, [expected]);
}

#[test]
fn a_generic_app_is_told_what_follows_the_role_that_fills_its_server() {
    let advice = |role: &str| {
        let mut server = Server::new(&json!({
            "memoryBytes": 90, "roles": ["cache", "default"], "roleMemoryBytes": {role: 80},
        }));
        server.app = app("generic", &json!({"failed": 400}), &Value::Null);
        server.warnings()
    };
    assert_eq!(
        advice("default"),
        "RedisFull the memory is nearly full, and role default uses the most: raise maxmemory, or \
         remove failed jobs, or give role default its own server. First let \
         the app read that role's ConfigMap. Only its jobs move there, after \
         the rollout. Write redis: {roles: {default: {host: NEW-SERVER}}}"
    );
    let end = format!("Without keyPrefix or move: Copy, it starts empty there. {MOVE_CACHE}");
    assert_warning(&advice("cache"), "RedisFull", &end);
    assert!(!advice("cache").contains("remove failed jobs"));
}

#[test]
fn a_full_server_of_the_queues_names_the_removal_of_jobs_only_if_some_have_failed() {
    for (failed, end) in [(0, "raise maxmemory"), (400, "remove failed jobs")] {
        let mut server = Server::new(&json!({"memoryBytes": 90, "roles": ["queue"]}));
        server.app = app("cabloy4", &json!({"failed": failed}), &Value::Null);
        assert_warning(&server.warnings(), "RedisFull", end);
    }
}
