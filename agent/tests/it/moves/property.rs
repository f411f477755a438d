//! Moves random queues of the real `BullMQ` while agents die, connections break, servers are full and sentinels fail
//! over. `moves.mjs` builds the queues, and checks with real workers that each job runs once. `BullMQ` is also the truth
//! for counts and trimming. `make moves` runs further seeds.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::PathBuf;
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::{Redis, Sentinels, Version};
use cabloy_testkit::{npm, require, wait};
use futures::{StreamExt as _, stream};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::failover::demote;
use super::{FRAMEWORKS, MANY, World, jobs, reported};

const SERVERS: [Version; 3] = [Version::V7_0, Version::V8, Version::Valkey9_1];

/// Number of seeds by default: each framework on each server, with and without workers during the move.
const SEEDS: u64 = 12;

/// Further seeds by default: two with `BullMQ` 6, and one with a failover.
const MORE_SEEDS: [u64; 3] = [13, 15, 16];

/// Number of faults during a move.
const FAULTS: usize = 4;

/// Delay of each answer, so that faults hit the middle of a move.
const LATENCY: Duration = Duration::from_millis(4);

/// Returns a digest of each key that is not of the app's queues.
const FOREIGN: &str = "local all = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
  if string.sub(key, 1, 16) ~= 'bull_shop:queue:' then
    local kind = redis.call('TYPE', key).ok
    local value = kind == 'hash' and redis.call('HGETALL', key) or {redis.call('DUMP', key)}
    table.sort(value)
    table.insert(all, key .. ' ' .. redis.call('PTTL', key) .. ' ' .. redis.sha1hex(table.concat(value)))
  end
end
table.sort(all)
return all";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn each_job_of_random_queues_runs_once_after_a_move_with_faults() {
    let mut programs = Vec::new();
    for server in SERVERS {
        programs.push(require!(server.program()));
    }
    let number = |name: &str| {
        std::env::var(name)
            .ok()
            .map(|value| value.parse::<u64>().unwrap())
    };
    let first = number("MOVES_FROM").unwrap_or_default();
    let seeds = first..first + number("MOVES_SEEDS").unwrap_or(SEEDS);
    let run = |seed: u64| {
        let program = |index: u64| programs[usize::try_from(index % 3).unwrap()].clone();
        let [old, new] = [program(seed), program(seed + seed / SEEDS)];
        async move {
            let start = |program: &PathBuf| Redis::builder().binary(program).start();
            // The workers of the test know no sentinels, so these seeds have none during the move.
            let has_failover = seed > SEEDS && seed % 16 < 2;
            check(
                seed,
                [start(&old), start(&new)],
                has_failover.then(|| start(&new)),
            )
            .await;
        }
    };
    let more = MORE_SEEDS
        .into_iter()
        .filter(|_| number("MOVES_SEEDS").is_none());
    stream::iter(seeds.chain(more))
        .for_each_concurrent(3, run)
        .await;
}

/// Lets the leader count the queues on the new server, and keep one failed job in each.
fn count_and_trim(world: &World) {
    let files = &world.stage.files;
    files.role(
        "queue",
        &world.user(&world.new, world.new.addr().port(), &[]),
    );
    files.edit(|file| {
        file["moves"] = json!([]);
        file["queues"] =
            json!({"role": "queue", "prefix": "bull_shop:queue", "history": {"failed": 1}});
    });
}

/// Returns the login of a client, for the master that sentinels name.
fn through_sentinels(login: &Value, sentinels: &Sentinels) -> Value {
    let mut client = sentinels.client();
    for field in ["username", "password"] {
        client[field] = login[field].clone();
    }
    client
}

#[expect(clippy::too_many_lines, reason = "the steps of one story")]
async fn check(seed: u64, [old, new]: [Redis; 2], standby: Option<Redis>) {
    let mut random = StdRng::seed_from_u64(seed);
    let (framework, _) = FRAMEWORKS[usize::from(seed % 2 == 1)];
    let has_workers = seed % 4 >= 2;
    let major = [2, 5 + seed / SEEDS % 2][usize::from(seed % 2 == 1)];
    let world = World::with(framework, jobs(), old, new);
    let servers = [&world.old, &world.new];
    let ports = servers.map(|server| server.addr().port());
    let settings = json!({"seed": seed, "major": major, "ports": ports, "hasWorkers": has_workers});
    let mut node = child_command("node");
    node.arg(npm::fixture("libraries/cabloyjs").join("moves.mjs"))
        .arg(settings.to_string());
    node.env("NODE_PATH", npm::modules("libraries/cabloyjs"));
    node.stdin(Stdio::piped()).stdout(Stdio::piped());
    // A process of tokio would handle `SIGCHLD`, which interrupts the blocking reads of all tests.
    let mut app = spawn(node).unwrap();
    let mut input = app.stdin.take().unwrap();
    let output = app.stdout.take().unwrap();
    let (sender, mut lines) = mpsc::unbounded_channel();
    let reader = thread::spawn(move || {
        for line in BufReader::new(output).lines().map_while(Result::ok) {
            _ = sender.send(line);
        }
        app.wait().unwrap();
    });
    let mut said = async || -> Value {
        let line = timeout(MANY, lines.recv())
            .await
            .ok()
            .flatten()
            .unwrap_or_else(|| panic!("{settings}: no answer"));
        serde_json::from_str(&line).unwrap()
    };
    let built = said().await;
    assert_eq!(built["error"], Value::Null, "{settings}");
    let foreign = || servers.map(|server| server.run::<Vec<String>>(&["EVAL", FOREIGN, "0"]));
    let before = foreign();

    let from = Proxy::start(world.old.addr(), LATENCY).await;
    let to = Proxy::start(world.new.addr(), LATENCY).await;
    let user = |server, proxy: &Proxy| world.user(server, proxy.addr().port(), &[]);
    let mut receiver = user(&world.new, &to);
    let failover = standby.map(|standby| demote(&world.new, standby));
    if let Some((sentinels, master)) = &failover {
        receiver = through_sentinels(&user(master, &to), sentinels);
    }
    world.edit_between(&user(&world.old, &from), &receiver, false);
    let start = |number: usize| {
        world
            .stage
            .agent(&format!("a{number}"))
            .uid("same")
            .hasten("queues")
            .start()
    };
    let mut agent = start(0);
    let state = "bull_shop:queue:cabloy-agent:move:7:state";
    // The sentinels end all connections of the server that they promote, also that of this question.
    let is_done = || matches!(world.new.try_run(&["HEXISTS", state, "done"]), Ok(true));
    for number in 1..=FAULTS {
        let due = world.old.commands_processed() + random.random_range(0..600);
        let has_worked = async || world.old.commands_processed() >= due || is_done();
        wait::until("the move to continue", MANY, has_worked).await;
        match random.random_range(0..5) {
            _ if let Some((sentinels, _)) = &failover => {
                if number == 1 {
                    sentinels.fail_over();
                } else {
                    agent.kill();
                    agent = start(number);
                }
            }
            0 | 1 => {
                agent.kill();
                agent = start(number);
            }
            2 => {
                _ = servers[random.random_range(0..2)]
                    .run::<u64>(&["CLIENT", "KILL", "USER", "shop"]);
            }
            // Workers cannot finish their jobs on a full server, and would run them again.
            3 if !has_workers => {
                let () = world.new.run(&["CONFIG", "SET", "maxmemory", "1"]);
                reported(&agent, |progress| progress.done || progress.error.is_some()).await;
                let () = world.new.run(&["CONFIG", "SET", "maxmemory", "0"]);
            }
            _ => world.old.run(&["CONFIG", "SET", "maxmemory", "1"]),
        }
    }
    let ended = wait::try_until("the end of the move", MANY, async || {
        let moves = agent
            .until("a move", |status| !status.moves.is_empty())
            .await
            .moves;
        let text = format!("{moves:?}");
        moves.into_iter().find(|progress| progress.done).ok_or(text)
    });
    let progress = ended
        .await
        .unwrap_or_else(|error| panic!("{settings}: {error}"));
    wait::until("the failover", MANY, async || world.new.is_master()).await;
    let details = progress.details.unwrap();
    let stay = json!({"completed": details.completed, "native": details.native_schedules});
    assert_eq!(stay, built["stay"], "{settings}");
    assert_eq!(foreign(), before, "{settings}");

    world.old.flush();
    writeln!(input, "{}", agent.port()).unwrap();
    assert_eq!(said().await["error"], Value::Null, "{settings}");
    if !has_workers {
        count_and_trim(&world);
    }
    let checked = said().await;
    assert_eq!(checked["error"], Value::Null, "{settings}");
    reader.join().unwrap();
    println!(
        "{settings}: {} moved, {details:?}, {checked}",
        progress.moved
    );
}
