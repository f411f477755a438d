//! A native tick has a job on both servers of a move. Its claim tells whether it has run, because the app may remove
//! finished jobs.

use super::*;

const ROOT: &str = "bull_shop:queue:";

/// A time in the past, in milliseconds.
const DUE: u64 = 1_700_000_000_500;

/// Tick that waits on the old server.
#[derive(Clone, Copy, Debug, Default)]
struct Tick {
    every: Option<u64>,
    /// Counter of its starts, if a worker has taken it. A worker that requeues a job sets it back to 0.
    starts: Option<u8>,
    /// Slot that a pod has claimed.
    claim: Option<u64>,
    /// Result of the finished job with the same ID on the new server.
    kept_result: Option<&'static str>,
}

impl Tick {
    /// Writes it as the framework and the preload do. Returns the key of its queue, and its ID.
    fn write(self, world: &World, framework: &str, name: &str) -> (String, String) {
        let (queue, data, counter) = if framework == "vona" {
            let data = json!({"scheduleName": format!("shop-report:{name}")});
            ("-||a-schedule.queue.schedule", data, "ats")
        } else {
            let data = json!({"subdomain": "", "module": "shop-report", "name": name});
            ("-||a-base||schedule", data, "attemptsMade")
        };
        let repeat = match self.every {
            Some(every) => json!({"every": every}),
            None => json!({"pattern": "* * * * * *"}),
        };
        let id = format!("repeat:{name}:{DUE}");
        let key = |name: &str| format!("{ROOT}{queue}:{name}");
        let set = |server: &Redis, field: &str, value: &str| {
            let () = server.run(&["HSET", &key(&id), field, value]);
        };

        let () = world.old.run(&["INCR", &key("id")]);
        let () = world.old.run(&["LPUSH", &key("wait"), &id]);
        set(&world.old, "name", name);
        set(&world.old, "timestamp", "1");
        set(&world.old, "data", &json!({"data": data}).to_string());
        set(&world.old, "opts", &json!({"repeat": repeat}).to_string());
        if let Some(starts) = self.starts {
            set(&world.old, "processedOn", &DUE.to_string());
            set(&world.old, counter, &starts.to_string());
        }
        if let Some(slot) = self.claim {
            let claim = format!("{ROOT}cabloy-agent:tick:{queue}:shop-report.{name}:{slot}");
            let () = world.old.run(&["SET", &claim, "a server"]);
        }
        if let Some(result) = self.kept_result {
            set(&world.new, "timestamp", "2");
            set(&world.new, "finishedOn", &DUE.to_string());
            set(&world.new, "returnvalue", result);
            let () = world.new.run(&["ZADD", &key("completed"), "1", &id]);
        }
        (key(""), id)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tick_moves_unless_another_job_has_run_it() {
    let unclaimed = Tick::default();
    let claimed = Tick {
        claim: Some(DUE),
        ..unclaimed
    };
    let started = |starts| Tick {
        starts: Some(starts),
        ..claimed
    };
    let interval = |slot| Tick {
        every: Some(1_000),
        claim: Some(slot),
        ..unclaimed
    };
    let beside = |result, tick| Tick {
        kept_result: Some(result),
        ..tick
    };
    let duplicate = "\"cabloy:duplicate\"";
    let rows = [
        ("unclaimed", unclaimed, true),
        ("claimed", claimed, false),
        ("requeued", started(0), false),
        ("stalled", started(1), true),
        ("claimedInterval", interval(DUE / 1_000), false),
        ("nextInterval", interval(DUE / 1_000 - 1), true),
        ("keptRun", beside("null", unclaimed), false),
        ("keptDuplicate", beside(duplicate, started(1)), true),
    ];
    for (framework, _) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let written = rows.map(|(name, tick, _)| tick.write(&world, framework, name));
        let [old, new] =
            [&world.old, &world.new].map(|server| world.user(server, server.addr().port(), &[]));
        world.edit_between(&old, &new, false);
        let agent = world.stage.agent("a").start();
        world.done(&agent).await;

        let mut wrong = Vec::new();
        for ((name, _, moves), (queue, id)) in rows.into_iter().zip(written) {
            let waiting: Vec<String> =
                world
                    .new
                    .run(&["LRANGE", &format!("{queue}wait"), "0", "-1"]);
            let completed: Option<String> =
                world
                    .new
                    .run(&["ZSCORE", &format!("{queue}completed"), &id]);
            if waiting.contains(&id) != moves || (moves && completed.is_some()) {
                wrong.push(name);
            }
        }
        assert_eq!(wrong, [""; 0], "{framework}");
    }
}
