//! Compares a generic app whose Redis is edited with one that never moves. The planner and the agents are real.
//!
//! `differential.mjs` applies the same drawn operations to both apps. This file draws the edits and the faults. The app
//! writes to one server at a time, so the right result is known. `make moves` runs further seeds.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{ChildStdin, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use cabloy_model::role_move::MoveEnd;
use cabloy_testkit::npm;
use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{Release, Shop, StandInApp, connection};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};
use tokio::sync::mpsc;

const ROLES: [&str; 3] = ["cart", "session", "queue"];

/// How the keys of the roles `cart` and `session` are told apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    Prefixes,
    SharedDatabase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Edits {
    One,
    ToThirdServer,
    Revert,
    /// The user names a third server, and the first one again while the keys are copied there.
    RoundTrip,
    /// Role `cart` goes first, and the others follow it.
    RoleByRole,
}

/// How far the first edit has come when the user makes the second one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Copying,
    Switched,
    Ended,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    None,
    OldServerFull,
    NewServerFull,
    OldServerAway,
    NewServerAway,
}

/// When the app leaves its first server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Strategy {
    /// The app works there during the copy, and leaves when the copy has caught up.
    RollingUpdate,
    /// The app stops before the edit, and continues as soon as its new pod is ready.
    Recreate,
}

#[derive(Debug)]
struct Drawn {
    seed: u64,
    library: &'static str,
    layout: Layout,
    edits: Edits,
    progress: Progress,
    fault: Fault,
    has_lasting_keys: bool,
    strategy: Strategy,
}

impl Drawn {
    fn from_seed(seed: u64) -> Self {
        fn one_of<T: Copy>(random: &mut StdRng, all: &[T]) -> T {
            *all.choose(random).unwrap()
        }
        let random = &mut StdRng::seed_from_u64(seed);
        let edits = [
            Edits::One,
            Edits::ToThirdServer,
            Edits::Revert,
            Edits::RoundTrip,
            Edits::RoleByRole,
        ];
        let edits = one_of(random, &edits);
        let progress = [Progress::Copying, Progress::Switched, Progress::Ended];
        let faults = [
            Fault::None,
            Fault::OldServerFull,
            Fault::NewServerFull,
            Fault::OldServerAway,
            Fault::NewServerAway,
        ];
        let mut drawn = Self {
            seed,
            library: one_of(random, &["bullmq", "bullmq-6", "bull"]),
            layout: one_of(random, &[Layout::Prefixes, Layout::SharedDatabase]),
            edits,
            progress: match edits {
                Edits::One | Edits::RoleByRole => Progress::Ended,
                Edits::ToThirdServer | Edits::Revert | Edits::RoundTrip => {
                    one_of(random, &progress)
                }
            },
            fault: one_of(random, &faults),
            has_lasting_keys: edits != Edits::RoleByRole || random.random_bool(0.3),
            strategy: Strategy::RollingUpdate,
        };
        if drawn.progress != Progress::Copying && random.random_bool(0.3) {
            drawn.strategy = Strategy::Recreate;
        }
        drawn
    }

    /// Returns whether the second move may find keys of which nothing shows whether they are outdated.
    fn may_meet_outdated_keys(&self) -> bool {
        let has_no_list = self.fault == Fault::OldServerFull && self.progress == Progress::Ended;
        self.layout == Layout::SharedDatabase
            && match self.edits {
                Edits::RoleByRole => has_no_list || self.has_lasting_keys,
                Edits::Revert | Edits::RoundTrip => has_no_list,
                Edits::One | Edits::ToThirdServer => false,
            }
    }
}

/// The process with both apps.
struct Apps {
    input: ChildStdin,
    answers: mpsc::UnboundedReceiver<String>,
}

impl Apps {
    fn start(drawn: &Drawn, control: &Redis) -> Result<Self> {
        let settings = json!({
            "seed": drawn.seed, "library": drawn.library, "control": control.addr().port(),
            "hasLastingKeys": drawn.has_lasting_keys,
        });
        let mut node = child_command("node");
        node.arg(npm::fixture("libraries/cabloyjs").join("differential.mjs"))
            .arg(settings.to_string())
            .env("NODE_PATH", npm::modules("libraries/cabloyjs"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut process = spawn(node)?;
        let (input, output) = (process.stdin.take(), process.stdout.take());
        let (sender, answers) = mpsc::unbounded_channel();
        std::thread::spawn(move || {
            for line in BufReader::new(output.unwrap())
                .lines()
                .map_while(Result::ok)
            {
                _ = sender.send(line);
            }
            process.wait()
        });
        Ok(Self {
            input: input.context("no input")?,
            answers,
        })
    }

    async fn tell(&mut self, name: &str, argument: Value) -> Result<Value> {
        writeln!(self.input, "{}", json!([name, argument]))?;
        let line = self.answers.recv().await.context("the apps have ended")?;
        let mut answer: Value = serde_json::from_str(&line)?;
        if let Some(error) = answer["error"].as_str() {
            bail!("{name}: {error}");
        }
        Ok(answer["result"].take())
    }
}

/// Index of the server of each of the [`ROLES`].
type Places = [usize; 3];

struct World {
    drawn: Drawn,
    shop: Shop<StandInApp>,
    apps: Apps,
    servers: [Redis; 3],
    /// Servers that the app uses.
    used: Places,
    /// Servers that the resource names.
    wanted: Places,
}

impl World {
    fn ports(&self, places: Places) -> Value {
        let ports = places.map(|index| self.servers[index].addr().port());
        json!(BTreeMap::from_iter(ROLES.into_iter().zip(ports)))
    }

    /// Edits the resource, and starts a pod beside those that run.
    async fn edit(&mut self, wanted: Places) -> Result<()> {
        self.wanted = wanted;
        for (role, index) in ROLES.into_iter().zip(wanted) {
            let mut settings = connection(&self.servers[index]);
            match self.drawn.layout {
                _ if role == "queue" => {}
                Layout::Prefixes => settings["keyPrefix"] = json!(format!("{role}:")),
                Layout::SharedDatabase => settings["move"] = json!("Copy"),
            }
            self.shop.spec["redis"]["roles"][role] = settings;
        }
        self.shop.add_ready_pod("web").await.map(drop)
    }

    async fn work(&mut self) -> Result<()> {
        // A pause that changes while three servers have it has no known order. Nor has one that the move has not seen.
        let has_third_server = self.drawn.edits == Edits::RoundTrip
            || (self.drawn.edits == Edits::ToThirdServer && self.drawn.progress != Progress::Ended);
        let has_moves = self.shop.file().is_some_and(|file| !file.moves.is_empty());
        let pauses = !has_moves || (self.used[2] != self.wanted[2] && !has_third_server);
        let done = self.apps.tell("work", json!({"pauses": pauses})).await;
        done.map(drop)
    }

    /// Waits until a pass has taken a new value of each role from the server in use to the one in the resource.
    async fn probe(&mut self) -> Result<()> {
        let probe = self.apps.tell("probe", Value::Null).await?;
        let has_arrived = |_: &Shop<_>| {
            (0..2).all(|role| {
                let key = format!("{}:probe", ROLES[role]);
                let found: Option<String> = self.servers[self.wanted[role]].run(&["GET", &key]);
                found.as_deref() == probe.as_str()
            })
        };
        self.shop.until("a pass", has_arrived).await
    }

    /// Lets the app work on its old servers while the copy follows.
    async fn work_during_copy(&mut self, fault: Fault) -> Result<()> {
        for round in 0..3 {
            let new = self.wanted[0];
            match fault {
                Fault::NewServerFull if round == 1 => limit_memory(&self.servers[new], "1"),
                Fault::NewServerAway if round == 1 => self.servers[new].kill(),
                _ => {}
            }
            self.work().await?;
            match fault {
                Fault::NewServerFull if round == 1 => limit_memory(&self.servers[new], "0"),
                Fault::NewServerAway if round == 1 => self.servers[new].restart(),
                _ => {}
            }
            self.probe().await?;
        }
        Ok(())
    }

    /// Leads the app to the servers in the resource when the copy has caught up, and lets it work there.
    async fn switch(&mut self, fault: Fault) -> Result<()> {
        if self.used != self.wanted {
            // The first pass after the last write may have begun before it, on each of two servers.
            for _ in 0..3 {
                self.probe().await?;
            }
            self.require_no_differences(Duration::from_secs(20)).await?;
        }
        self.switch_at_once(fault).await
    }

    async fn switch_at_once(&mut self, fault: Fault) -> Result<()> {
        let old = std::mem::replace(&mut self.used, self.wanted);
        self.apps.tell("use", self.ports(self.used)).await?;
        let is_left = !self.used.contains(&old[0]);
        match fault {
            Fault::OldServerFull if is_left => limit_memory(&self.servers[old[0]], "1"),
            Fault::OldServerAway if is_left => self.servers[old[0]].kill(),
            _ => {}
        }
        self.work().await?;
        if fault == Fault::OldServerAway && is_left {
            self.servers[old[0]].restart();
        }
        self.work().await
    }

    async fn require_no_differences(&mut self, patience: Duration) -> Result<()> {
        let end = Instant::now() + patience;
        loop {
            self.shop.reconcile().await?;
            let found = self
                .apps
                .tell("differences", self.ports(self.wanted))
                .await?;
            if found == json!([]) {
                return Ok(());
            }
            ensure!(Instant::now() < end, "{found:#}\n{}", self.shop.describe());
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Ends the old pods. Returns whether the status then says `Moved`, or else names keys that may be outdated.
    async fn end_rollout(&mut self) -> Result<bool> {
        self.shop.roll_out().await?;
        let ended = |shop: &Shop<_>| {
            let mut reports = shop.agents().flat_map(|agent| &agent.moves);
            let names_keys = |error: &String| error.starts_with("the copy cannot be exact");
            if reports.any(|report| report.error.iter().any(names_keys)) {
                return Some(false);
            }
            shop.file()?.moves.is_empty().then_some(true)
        };
        let is_moved = self.shop.until("the end of the moves", ended).await?;
        let former = &self
            .shop
            .file()
            .context("no file")?
            .operator_state
            .former_servers;
        let is_verified = former
            .iter()
            .all(|left| left.end == MoveEnd::Verified && !left.has_findings());
        ensure!(is_verified || !is_moved, "data stays behind: {former:?}");
        for server in &self.servers {
            limit_memory(server, "0");
        }
        Ok(is_moved)
    }
}

fn limit_memory(server: &Redis, bytes: &str) {
    let () = server.run(&["CONFIG", "SET", "maxmemory", bytes]);
}

async fn compare(drawn: Drawn) -> Result<()> {
    let (control, locks) = (Redis::start(), Redis::start());
    let spec = json!({"redis": connection(&locks), "queues": {"prefix": "bull"}});
    let mut shop = Shop::apply(StandInApp::default(), &spec)?;
    shop.deploy(&Release {
        roles: ROLES.map(str::to_owned).into(),
        ..Release::new("1")
    });
    let (edits, progress, fault) = (drawn.edits, drawn.progress, drawn.fault);
    let mut world = World {
        apps: Apps::start(&drawn, &control)?,
        drawn,
        shop,
        servers: [(); 3].map(|()| Redis::builder().durable().start()),
        used: [0; 3],
        wanted: [0; 3],
    };
    world.edit([0; 3]).await?;
    world
        .shop
        .until("a leader", |shop| shop.leader().is_some())
        .await?;
    world.switch(Fault::None).await?;

    let first = if edits == Edits::RoleByRole {
        [1, 0, 0]
    } else {
        [1; 3]
    };
    // The old server is the target of a revert, and must then have room.
    let keeps_fault = progress == Progress::Ended || fault != Fault::OldServerFull;
    let later_fault = if keeps_fault { fault } else { Fault::None };
    if world.drawn.strategy == Strategy::Recreate {
        // With these keys, the first pass takes longer than the start of a pod.
        let fill = "for i = 1, 10000 do redis.call('SET', 'cart:' .. i, i, 'EX', 900) end";
        let () = world.servers[0].run(&["EVAL", fill, "0"]);
        world.edit(first).await?;
        world.switch_at_once(later_fault).await?;
    } else {
        world.edit(first).await?;
        world.work_during_copy(fault).await?;
        if progress != Progress::Copying {
            world.switch(later_fault).await?;
        }
    }
    if progress == Progress::Ended {
        ensure!(world.end_rollout().await?, "the first move does not end");
        world.require_no_differences(Duration::ZERO).await?;
    }

    let second = match edits {
        Edits::One => None,
        Edits::ToThirdServer => Some([2; 3]),
        Edits::Revert | Edits::RoundTrip => Some([0; 3]),
        Edits::RoleByRole => Some([1; 3]),
    };
    if let Some(second) = second {
        world.work().await?;
        if edits == Edits::RoundTrip {
            world.edit([2; 3]).await?;
            world.work_during_copy(Fault::None).await?;
        }
        world.edit(second).await?;
        if world.drawn.may_meet_outdated_keys() {
            // The copy may never catch up, so the app does nothing until the status has spoken.
            world.used = second;
            world.apps.tell("use", world.ports(second)).await?;
        } else {
            world.work_during_copy(Fault::None).await?;
            world.switch(Fault::None).await?;
        }
        if !world.end_rollout().await? {
            ensure!(world.drawn.may_meet_outdated_keys(), "a false alarm");
            return Ok(());
        }
        world.require_no_differences(Duration::ZERO).await?;
    }
    world.apps.tell("finish", Value::Null).await.map(drop)
}

async fn compare_all(seeds: impl Iterator<Item = u64>) -> Result<()> {
    let check = async |seed| {
        let drawn = Drawn::from_seed(seed);
        let name = format!("{drawn:?}");
        let result = Box::pin(compare(drawn)).await;
        println!("{name}: {}", if result.is_ok() { "ok" } else { "FAILED" });
        result.context(name)
    };
    let checks = stream::iter(seeds).map(check).buffer_unordered(4);
    checks.try_collect().await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_moved_app_equals_one_that_never_moves() -> Result<()> {
    compare_all(0..4).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_a_moved_app_equals_one_that_never_moves_with_further_seeds() -> Result<()> {
    let number = |name, default| std::env::var(name).map_or(Ok(default), |text| text.parse());
    let first = number("MOVES_FROM", 4)?;
    compare_all(first..first + number("MOVES_SEEDS", 20)?).await
}
