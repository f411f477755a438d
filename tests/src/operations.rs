//! Random everyday operations on a real Kubernetes node: `make operations`.
//!
//! * [`operation`] draws operations of each [`kind`] from a seed. [`checks`] holds what must be true after each step.
//! * [`setup`] holds the app. It has schedules that tick each second, a queue and a startup task. It records its calls
//!   and jobs. Visitors send it requests.
//! * [`harm`] holds the operations that end badly. [`views`] reads what people see, and [`truth`] compares that with the
//!   app's log.
//! * [`night`] adds a long job to runs that last some minutes, and compares messages with the log.
//! * [`second_node`] drains the leader's node, switches it off, or cuts it off from the API server.
//! * [`one_commit`] changes several things at once.
//! * [`wrong_edit`] makes mistakes that must do no harm, and nothing may touch the [`neighbour`].
//! * [`real_app`] replaces the stand-in. [`probes`] then checks the app's own data while the [`placement`] of its roles
//!   changes, and [`messages`] checks its notifications. [`redis_move`] leaves a server that fails. Its [`releases`]
//!   change schedules and the database, also by [`file_version`] and in other [`layouts`].
//! * A run with a real app starts with its [`adoption`], and ends with the [`removal`] of the resource. Its
//!   [`customers`] must notice neither. Before and afterwards, the app has only its [`own_settings`].

mod adoption;
mod checks;
mod customers;
mod file_version;
mod harm;
mod kind;
mod layouts;
mod messages;
mod neighbour;
mod night;
mod one_commit;
pub mod operation;
mod own_settings;
mod placement;
mod probes;
mod real_app;
mod redis_move;
mod releases;
mod removal;
mod second_node;
mod setup;
mod truth;
mod views;
mod wrong_edit;

use std::{
    collections::BTreeSet,
    fmt::Write as _,
    num::NonZero,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use anyhow::Context as _;
use cabloy_crds::resource::CabloyCluster;
use cabloy_testkit::{process, redis::clock, wait::try_until};
use futures::future::join_all;
use k8s_openapi::{api::apps::v1::Deployment, jiff::Timestamp};
use kube::Api;
use serde_json::Value;

use crate::{
    cluster::{Cluster, Output},
    images, load,
    testbed::{POD, Testbed, redis_manifest},
};
pub use kind::Kind;
use operation::{FollowUp, NEXT_VERSION};
pub use operation::{Operation, Operations};
use own_settings::OwnSettings;
pub use real_app::RealApp;
use truth::{Log, Says};

/// Delay between two checks of the cluster.
const INTERVAL: Duration = Duration::from_millis(500);

/// Delay between two searches for a false OK or a false alarm.
const WATCH_INTERVAL: Duration = Duration::from_secs(5);

/// Number of ticks that must run after each step.
const TICKS: i64 = 3;

/// Timeout for the commands of an operation.
const COMMANDS: Duration = Duration::from_mins(5);

/// Further time for an operation with a second node. Kubernetes alone needs 80 s to give up a pod there.
const SECOND_NODE: Duration = Duration::from_mins(3);

/// Time in which old pods end, the schedules change within their minute, and enough ticks run to show it.
const NEW_SCHEDULES: Duration = Duration::from_mins(2);

/// Maximum factor by which a busy machine extends timeouts.
const MAX_SLOWDOWN: f64 = 5.0;

/// Options of a run.
#[derive(Clone, Debug)]
pub struct Config {
    /// Time during which operations are drawn. `None` runs each kind once.
    pub duration: Option<Duration>,
    /// Seed of the sequence. The same seed repeats it.
    pub seed: u64,
    /// Kinds of operations to draw from.
    pub kinds: Vec<Kind>,
    /// Timeout for all checks to pass after a step.
    pub settle: Duration,
    /// App in place of the stand-in.
    pub app: Option<RealApp>,
    /// Whether the stand-in is a generic app, which has no preload.
    pub is_generic: bool,
}

impl Config {
    /// Returns whether the app has a long job. Each rollout then takes a minute more.
    fn has_night(&self) -> bool {
        let harms_node = self.kinds.iter().any(|kind| kind.needs_second_node());
        (self.duration.is_some() || harms_node) && self.app.is_none()
    }
}

/// Operations that start together.
#[derive(Clone, Debug)]
pub struct Step {
    /// One operation, or two.
    pub operations: Vec<Operation>,
    /// Start time, in seconds since the Unix epoch.
    pub begin: i64,
    /// Time at which all checks passed again. `i64::MAX` until then.
    pub end: i64,
}

/// The app and the steps so far.
struct World {
    app: Option<RealApp>,
    is_generic: bool,
    stage: Testbed,
    neighbour: neighbour::Neighbour,
    settle: Duration,
    steps: Vec<Step>,
    /// Whether visitors and probes have started. They do after the first rollout.
    has_visitors: bool,
    /// Start of the run.
    begun: Instant,
    /// Part of the Deployment's spec that its owner wrote.
    written: Value,
    /// Path of the program `cabloy`.
    cabloy: PathBuf,
}

/// Runs operations until the time is over. Returns whether all checks passed after each step.
///
/// # Errors
/// Fails if the app does not start.
///
/// # Panics
/// Panics if the cluster fails.
pub async fn run(cluster: &'static Cluster, config: &Config) -> anyhow::Result<bool> {
    let stage = Testbed::new(cluster, "operations", &[]).await;
    let image = &match config.app {
        Some(app) => app.prepare(&stage).await?,
        None => "docker.io/library/node:26-slim".to_owned(),
    };
    for version in 1..=operation::VERSIONS {
        let name = format!("docker.io/library/shop:{version}");
        cluster.tag_image(image, &name).await;
    }
    for target in ["agent", "operator"] {
        let image = format!("localhost/cabloy-{target}");
        let [present, next] = [images::VERSION, NEXT_VERSION].map(|tag| format!("{image}:{tag}"));
        cluster.tag_image(&present, &next).await;
    }
    let setup = setup::manifests(&clock::library()?, config)?;
    let namespace = format!("--namespace={}", stage.namespace());
    let context = ["config", "set-context", "--current", &namespace];
    let _ = cluster.kubectl(&context).await.success();
    if config.app.is_none() {
        // Pods from before the injection could serve while the Redis servers still start. The status would say so for an
        // hour.
        stage.apply(&setup::without_app_pods(&setup)).await;
        let agent = "--for=jsonpath={.spec.template.spec.initContainers[0].name}";
        stage
            .kubectl(&["wait", "deployment/shop-web", agent, "--timeout=3m"])
            .await;
    }
    stage.apply(&setup).await;

    let mut world = World {
        neighbour: neighbour::Neighbour::start(&stage).await?,
        written: Value::Null,
        app: config.app,
        is_generic: config.is_generic,
        cabloy: process::program("cabloy")?,
        settle: POD.max(config.settle),
        steps: Vec::new(),
        has_visitors: false,
        begun: Instant::now(),
        stage,
    };
    if let Some(app) = config.app {
        let adoption = adoption::operation(app, config);
        if let Err(error) = world.step(vec![adoption]).await {
            world.report_failure(&error, &setup, config.seed).await?;
            return Ok(false);
        }
    } else {
        world.written = checks::owner_part(&world.deployment().await?);
        let first = world.settled(TICKS).await;
        first.context("before the first step")?;
    }
    world.settle = config.settle;
    load::start_on(&world.stage, config.app.map_or("", RealApp::route)).await;
    if let Some(app) = config.app {
        probes::start(&world.stage, app).await;
    }
    world.has_visitors = true;

    let first_draw = Instant::now();
    let operations = Operations::new(config.seed, &config.kinds, config.app);
    let steps: Box<dyn Iterator<Item = _>> = match config.duration {
        Some(duration) => Box::new(operations.take_while(move |_| first_draw.elapsed() < duration)),
        None => Box::new(operations.each()),
    };
    for operations in steps {
        if let Err(error) = world.step(operations).await {
            world.report_failure(&error, &setup, config.seed).await?;
            return Ok(false);
        }
    }
    if config.duration.is_some() {
        // The last jobs still wait.
        world.settled(TICKS + checks::LATER).await?;
    }
    if config.has_night() {
        println!("{}", world.audit().await?);
    }
    if let Some(app) = config.app {
        println!("{}", probes::Report::read(&world.stage).await.summary());
        if let Err(error) = world.remove(app).await {
            world.report_failure(&error, &setup, config.seed).await?;
            return Ok(false);
        }
    }
    println!(
        "{} steps in {} s, and all was well after each",
        world.steps.len(),
        world.begun.elapsed().as_secs()
    );
    Ok(true)
}

/// Returns the factor by which everything takes longer because other programs use the machine too.
fn slowdown() -> f64 {
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let running = load.split(' ').next().and_then(|field| field.parse().ok());
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let cores = u32::try_from(cores).map_or(1.0, f64::from);
    (running.unwrap_or(cores) / cores).clamp(1.0, MAX_SLOWDOWN)
}

impl World {
    /// Prints the operations of a new step, and records it.
    fn start_step(&mut self, operations: &[Operation]) {
        let second = self.begun.elapsed().as_secs();
        for Operation { kind, script, .. } in operations {
            println!("[{second:>4} s] {kind}\n{script}");
        }
        self.steps.push(Step {
            operations: operations.to_vec(),
            begin: Timestamp::now().as_second(),
            end: i64::MAX,
        });
    }

    async fn step(&mut self, operations: Vec<Operation>) -> anyhow::Result<()> {
        let edits_workload = operations
            .iter()
            .any(|operation| operation.kind.edits_workload());
        self.start_step(&operations);
        let pods = self.pod_names().await;
        self.watched(Box::pin(self.operate(&operations))).await?;
        if edits_workload {
            self.written = checks::owner_part(&self.deployment().await?);
        }
        self.watched(Box::pin(self.settled(TICKS))).await?;
        if operations
            .iter()
            .any(|operation| operation.kind.moves_jobs())
        {
            // The jobs that have moved still wait.
            self.watched(Box::pin(self.settled(TICKS + checks::LATER)))
                .await?;
        }
        if operations
            .iter()
            .all(|operation| operation.kind == Kind::FailOver)
        {
            let now = self.pod_names().await;
            anyhow::ensure!(
                now.is_subset(&pods),
                "a failover replaced pods: {pods:?}, then {now:?}"
            );
        }
        if let Some(step) = self.steps.last_mut() {
            step.end = Timestamp::now().as_second();
        }
        Ok(())
    }

    /// Runs the last step. It has its own checks, because the usual ones need the resource.
    async fn remove(&mut self, app: RealApp) -> anyhow::Result<()> {
        let present = OwnSettings::of_resource(&self.stage.shop().await.spec.redis)?;
        let operations = [removal::operation(app, &present)];
        self.start_step(&operations);
        Box::pin(self.operate(&operations)).await
    }

    /// Keeps the namespaces, and prints how to repeat the run. `setup` has the first manifests.
    async fn report_failure(
        &mut self,
        error: &anyhow::Error,
        setup: &str,
        seed: u64,
    ) -> anyhow::Result<()> {
        let path = std::env::temp_dir().join(format!("operations-{seed}.yaml"));
        std::fs::write(&path, setup)?;
        let neighbour = neighbour::manifests(self.stage.namespace());
        std::fs::write(
            path.with_extension("neighbour.yaml"),
            [redis_manifest("audit", "[]"), neighbour].join("\n---\n"),
        )?;
        self.stage.keep();
        self.neighbour.stage.keep();
        println!("\n{}", self.shell("cabloy status").await.stdout);
        // The error comes last, because logs of CI are read from their end.
        println!(
            "\nNamespace {} is as it was. These commands repeat it:\n\n{}\n{error:#}",
            self.stage.namespace(),
            self.script(&path)
        );
        Ok(())
    }

    /// Runs the operations. A harm is cured when all observers show it.
    async fn operate(&self, operations: &[Operation]) -> anyhow::Result<()> {
        self.run(operations.iter().map(|operation| &operation.script))
            .await?;
        for follow_up in operations
            .iter()
            .flat_map(|operation| &operation.follow_ups)
        {
            match follow_up {
                FollowUp::Commands(script) => {
                    println!("{script}");
                    self.run([script].into_iter()).await?;
                }
                FollowUp::SchedulesOf(name) => self.until_ticks_follow(name).await?,
            }
        }
        for Operation {
            kind, cure, script, ..
        } in operations
        {
            let Some(cure) = cure else { continue };
            let begun = Instant::now();
            let effect = Duration::from_secs(kind.effect().unsigned_abs());
            try_until("all to show the harm", effect + self.settle, async || {
                // A workload that is down gets a pending agent at once, and its new pods lack the harm.
                if *kind == Kind::AppDown {
                    _ = self.shell(script).await;
                }
                self.shows(*kind).await
            })
            .await?;
            println!("# shown after {} s\n{cure}", begun.elapsed().as_secs());
            self.run([cure].into_iter()).await?;
            let cured = Timestamp::now().as_second();
            try_until("the next good run", POD.mul_f64(slowdown()), async || {
                let has_run = self.log().await.ran_since(cured);
                has_run.then_some(()).ok_or("the app's log has none")
            })
            .await?;
        }
        Ok(())
    }

    /// Waits until the native schedules are those of the release in a Deployment.
    async fn until_ticks_follow(&self, name: &str) -> anyhow::Result<()> {
        let output = self.shell(&layouts::read_version(name)).await;
        let version: i64 = output.stdout.trim().parse().context(output.stderr)?;
        let since = Timestamp::now().as_second();
        let what = format!("the ticks to follow version {version} of {name}");
        try_until(&what, NEW_SCHEDULES.mul_f64(slowdown()), async || {
            tokio::time::sleep(INTERVAL).await;
            releases::steady_ticks(&self.stage.calls().await, version, since)
        })
        .await?;
        println!(
            "# waited {} s for {what}",
            Timestamp::now().as_second() - since
        );
        Ok(())
    }

    /// Accounts for each tick of the long job. The message that ends a failure comes after five quiet minutes.
    async fn audit(&self) -> anyhow::Result<String> {
        let stops_ticks = |operation: &Operation| {
            [Kind::Suspend, Kind::Recreate, Kind::WrongClock].contains(&operation.kind)
        };
        let steps = self
            .steps
            .iter()
            .filter(|step| !step.operations.iter().any(stops_ticks));
        let audit = async || {
            night::audit(
                &self.stage.calls().await,
                steps.clone().flat_map(|step| step.begin..step.end),
            )
        };
        Ok(try_until(
            "each tick to be done or named",
            Duration::from_mins(7),
            audit,
        )
        .await?)
    }

    /// Runs scripts at the same time.
    async fn run(&self, scripts: impl Iterator<Item = &String>) -> anyhow::Result<()> {
        let scripts = join_all(scripts.map(|script| self.shell(script)));
        let mut operations = self
            .steps
            .last()
            .into_iter()
            .flat_map(|step| &step.operations);
        let mut timeout = COMMANDS.mul_f64(slowdown());
        if operations.any(|operation| operation.kind.needs_second_node()) {
            timeout += SECOND_NODE;
        }
        let outputs = tokio::time::timeout(timeout, scripts).await;
        for output in outputs.context("the commands did not finish")? {
            anyhow::ensure!(output.status.success(), "{}", output.stderr);
        }
        Ok(())
    }

    async fn shell(&self, script: &str) -> Output {
        let cabloy = self.cabloy.display();
        let script = format!("cabloy() {{ '{cabloy}' \"$@\"; }}\n{script}");
        self.stage.cluster.shell(&script).await
    }

    async fn log(&self) -> Log {
        Log::new(&self.stage.calls().await)
    }

    /// Checks that a harm has had its effect, and that each observer shows it.
    async fn shows(&self, harm: Kind) -> Result<(), String> {
        if harm.stops_reports() && !self.log().await.is_harmed(Timestamp::now().as_second()) {
            return Err("the app's log shows no harm".into());
        }
        for view in views::read(self).await {
            let view = view?;
            let alarms = matches!(view.says, Says::Alarm | Says::NoLeader);
            if !alarms && (view.is_well || harm.stops_reports()) {
                return Err(view.text);
            }
        }
        self.names_cause(harm).await
    }

    /// Checks that the status names the cause of a harm that concerns a password, and that no password shows.
    async fn names_cause(&self, harm: Kind) -> Result<(), String> {
        let cause = match harm {
            Kind::MissingSecret => ["redis-typo", "password"],
            Kind::WrongPassword => ["WrongPassword", ":6379"],
            _ => return Ok(()),
        };
        let conditions = self
            .shell("kubectl get cabloycluster shop --output=jsonpath={.status.conditions}")
            .await
            .stdout;
        if !cause.iter().all(|part| conditions.contains(part)) {
            return Err(format!("the conditions lack {cause:?}: {conditions}"));
        }
        let objects = self.shell("kubectl get configmaps,pods,events,cabloyclusters --output=yaml");
        checks::no_password(&objects.await.stdout)
    }

    async fn pod_names(&self) -> BTreeSet<String> {
        let pods = self.stage.pods().await;
        pods.iter().map(kube::ResourceExt::name_any).collect()
    }

    /// Does `work`, and fails at a false OK or a false alarm in the meantime.
    async fn watched(&self, work: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
        let may_alarm = self
            .steps
            .last()
            .into_iter()
            .flat_map(|step| &step.operations)
            .any(|operation| {
                operation.kind.is_harm()
                || operation.kind.cuts_calls()
                || operation.kind.cuts_requests()
                || operation.loses_jobs()
                // No observer can reach that leader, so none has evidence that its runs succeed.
                || operation.kind == Kind::NoApiServer
            });
        let watch = async {
            loop {
                tokio::time::sleep(WATCH_INTERVAL).await;
                let now = Timestamp::now().as_second();
                let views = views::read(self).await;
                let log = self.log().await;
                // An observer that is gone for a moment says nothing wrong.
                for view in views.iter().flatten() {
                    log.agrees(view, now, may_alarm)
                        .map_err(anyhow::Error::msg)?;
                }
            }
        };
        tokio::select! {
            result = work => result,
            result = Box::pin(watch) => result,
        }
    }

    async fn deployment(&self) -> kube::Result<Deployment> {
        Api::namespaced(self.stage.client.clone(), self.stage.namespace())
            .get("shop-web")
            .await
    }

    /// Waits until this number of ticks has run and all checks pass.
    async fn settled(&self, ticks: i64) -> anyhow::Result<()> {
        let until = Timestamp::now().as_second() + ticks;
        let timeout = self.settle.mul_f64(slowdown());
        try_until("all to be well", timeout, async || {
            tokio::time::sleep(INTERVAL).await;
            self.check(until).await
        })
        .await?;
        Ok(())
    }

    async fn check(&self, until: i64) -> Result<(), String> {
        let deployment = self.deployment().await.map_err(|error| error.to_string())?;
        checks::rolled_out(&deployment)?;
        let now = checks::owner_part(&deployment);
        if now != self.written {
            let written = &self.written;
            return Err(format!("the owner wrote {written}, and now it is {now}"));
        }
        let shop: CabloyCluster =
            Api::namespaced(self.stage.client.clone(), self.stage.namespace())
                .get("shop")
                .await
                .map_err(|error| error.to_string())?;
        checks::status(&shop, &self.stage.agents().await)?;
        let calls = self.stage.calls().await;
        let version = now["template"]["spec"]["containers"][0]["env"][0]["value"].as_str();
        if self.app.is_some() {
            releases::no_old_schema(&calls)?;
            file_version::ran_once(&calls, &self.steps)?;
            checks::native_ticks(&calls, until, &self.steps)?;
            releases::ticks(&calls, version.unwrap_or_default(), until, &self.steps)?;
        } else {
            checks::ticks(&calls, until, &self.steps)?;
            checks::shards(&calls, until, &self.steps)?;
            if !self.is_generic {
                checks::jobs(&calls, until, &self.steps)?;
            }
            checks::startups(&calls, version.unwrap_or_default(), &self.steps)?;
            checks::migrations_in_turn(&calls)?;
        }
        checks::later_jobs(&calls, until, &self.steps)?;
        self.neighbour
            .check(until)
            .await
            .map_err(|error| format!("the neighbour: {error}"))?;

        for view in views::read(self).await {
            let view = view?;
            if !view.is_green() {
                return Err(view.text);
            }
        }
        if !self.has_visitors {
            return Ok(());
        }
        if self.app.is_some() {
            messages::check(&calls, &self.steps)?;
            let report = probes::Report::read(&self.stage).await;
            report.check_findings(&self.steps)?;
            report.check_progress(until - TICKS, Timestamp::now().as_second())?;
        }
        checks::requests(&load::seen(&self.stage).await, &self.steps)
    }

    /// Returns a shell script that repeats all steps.
    fn script(&self, setup: &Path) -> String {
        let mut script = format!("kubectl apply --filename={}\n", setup.display());
        if self.app.is_none() {
            script += "kubectl wait --for=condition=Ready cabloycluster/shop --timeout=5m\n";
        }
        let _ = writeln!(
            script,
            "kubectl create namespace neighbour\nkubectl apply --namespace=neighbour --filename={}",
            setup.with_extension("neighbour.yaml").display()
        );
        if let Some(socket) = &self.stage.cluster.info().containerd {
            let _ = writeln!(
                script,
                "export CONTAINERD_ADDRESS={} CONTAINERD_NAMESPACE=k8s.io",
                socket.display()
            );
        }
        for step in &self.steps {
            match &step.operations[..] {
                [one] => {
                    let _ = writeln!(script, "{}", one.whole_script());
                    if let Some(cure) = &one.cure {
                        let _ = writeln!(script, "sleep {}\n{cure}", one.kind.effect() + 60);
                    }
                }
                several => {
                    for operation in several {
                        let _ = writeln!(script, "({}) &", operation.script);
                    }
                    script += "wait\n";
                }
            }
            // If the last step failed, it has no end.
            if step.end != i64::MAX {
                let _ = writeln!(script, "sleep {}", step.end - step.begin);
            }
        }
        script
    }
}
