//! A real app of either framework, with the module `shop-release` of `tests/apps/fixtures/shop`.
//!
//! That module does the same in both frameworks, so each story serves both. A [`Release`] names its schedules. All pods
//! record their work in one file, and a test makes that work fail or hang through further files.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use cabloy_testkit::events::{self, Event, tick_of};
use cabloy_testkit::mariadb::MariaDb;
use cabloy_testkit::process::Group;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::vona::{self, full_app};
use cabloy_testkit::{cabloy, npm};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{App, Container, Release, connection};

/// Framework of a real app.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framework {
    /// `CabloyJS` 4.
    Cabloy4,
    /// Vona.
    Vona,
}

/// What all releases of an app have in common.
#[derive(Clone, Copy, Debug)]
pub struct Project {
    /// Tenants beside the default one, whose name is empty.
    pub tenants: &'static [&'static str],
    /// Number of worker processes in each pod.
    pub workers: u32,
    /// Time for which the framework skips a startup that any process has run. Both default to 10 s.
    pub debounce_ms: u64,
}

impl Default for Project {
    fn default() -> Self {
        Self {
            tenants: &[],
            workers: 1,
            debounce_ms: 10_000,
        }
    }
}

impl Release {
    /// Declares the schedules of a [`RealApp`]: the repeat options of BullMQ 5, by name. With Vona, the further options
    /// `queue` and `removeOnComplete` apply too.
    pub fn schedules(self, schedules: &Value) -> Self {
        self.env("FX_SCHEDULES", schedules.to_string())
    }

    /// Sets the `fileVersion` of the module. Without one, the module has no migrations.
    pub fn file_version(self, version: u32) -> Self {
        self.env("FX_FILE_VERSION", version.to_string())
    }

    /// Lets Vona keep its finished jobs, as `CabloyJS` 4 does. Otherwise it removes them, as a new project does.
    pub fn keeping_finished_jobs(self) -> Self {
        self.env("FX_KEEP_JOBS", "1")
    }

    /// Hides the agent from the preload. The framework then writes its own schedules. The pod
    /// still becomes ready.
    pub fn without_link_to_agent(self) -> Self {
        self.env("CABLOY_STATE_DIR", "/nonexistent")
    }
}

/// A schedule of the module in Redis.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoredSchedule {
    /// Its tenant.
    pub tenant: String,
    /// Its name in the module.
    pub name: String,
    /// Its interval in milliseconds, or its cron pattern. It is empty if Redis has only the name.
    pub timetable: String,
}

#[derive(Debug)]
enum Sources {
    Cabloy4(cabloy::Project),
    Vona(full_app::Project),
}

/// The app with its servers.
#[derive(Debug)]
pub struct RealApp {
    /// Server of connection `default`.
    pub redis: Redis,
    project: Project,
    sources: Sources,
    database: MariaDb,
    shared: TempDir,
}

impl RealApp {
    /// Builds the app, with the integration module, and starts its servers.
    ///
    /// # Errors
    /// A file cannot be written.
    pub async fn new(framework: Framework, project: Project) -> Result<Self> {
        let (sources, database) = match framework {
            Framework::Cabloy4 => (cabloy4_sources()?, cabloy::database().await),
            Framework::Vona => (vona_sources(project, &json!({}))?, full_app::database()),
        };
        Self::of_sources(project, sources, database)
    }

    /// Does the same for a Vona app that has `config` in its own `config.prod.ts`.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn vona_with(config: &Value) -> Result<Self> {
        let project = Project::default();
        Self::of_sources(
            project,
            vona_sources(project, config)?,
            full_app::database(),
        )
    }

    fn of_sources(project: Project, sources: Sources, database: MariaDb) -> Result<Self> {
        Ok(Self {
            redis: Redis::start(),
            project,
            sources,
            database,
            shared: TempDir::with_prefix("cabloy-shared-")?,
        })
    }

    /// Returns its framework.
    #[must_use]
    pub fn framework(&self) -> Framework {
        match self.sources {
            Sources::Cabloy4(_) => Framework::Cabloy4,
            Sources::Vona(_) => Framework::Vona,
        }
    }

    /// Returns the default tenant and the others.
    pub fn tenants(&self) -> impl Iterator<Item = &'static str> + use<> {
        [""].into_iter().chain(self.project.tenants.iter().copied())
    }

    /// Returns how often a pod runs each startup of a tenant that has no `debounce`.
    #[must_use]
    pub fn tenants_in_all_workers(&self) -> usize {
        self.tenants().count() * self.project.workers as usize
    }

    /// Puts the tenants into the database, as after an earlier visit. `CabloyJS` 4 loads schedules only for those.
    #[must_use]
    pub fn with_known_tenants(self) -> Self {
        for tenant in self.project.tenants {
            self.insert_tenant(tenant, "0");
        }
        self
    }

    /// Adds a disabled tenant to the database of `CabloyJS` 4.
    pub fn add_disabled_tenant(&self, name: &str) {
        self.insert_tenant(name, "1");
    }

    fn insert_tenant(&self, name: &str, disabled: &str) {
        if self.framework() == Framework::Cabloy4 {
            let table = format!("{}.aInstance (name, disabled, title, config)", cabloy::APP);
            let row = format!("('{name}', {disabled}, '', '{{}}')");
            let _ = self
                .database
                .query(&format!("insert into {table} values {row}"));
        }
    }

    /// Lets these parts of the work fail from now on, and no others. `work.cjs` names the parts.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn fail(&self, parts: &[&str]) -> Result<()> {
        self.tell("fail", parts)
    }

    /// Lets these parts of the work wait, until a later call leaves them out.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn hold(&self, parts: &[&str]) -> Result<()> {
        self.tell("hold", parts)
    }

    fn tell(&self, file: &str, parts: &[&str]) -> Result<()> {
        // No process may read half of the list.
        let new = self.shared.path().join("new");
        fs::write(&new, json!(parts).to_string())?;
        Ok(fs::rename(new, self.shared.path().join(file))?)
    }

    /// Returns the events of one kind that all pods have recorded so far. Each names its `pod` and its `release`.
    #[must_use]
    pub fn work(&self, kind: &str) -> Vec<Event> {
        let mut events = events::read(&self.shared.path().join("work"));
        events.retain(|event| event.kind == kind);
        events
    }

    /// Returns how often a pod has started a part of the work.
    #[must_use]
    pub fn count(&self, kind: &str, pod: &str) -> usize {
        self.work(kind)
            .into_iter()
            .filter(|event| event.more["pod"] == pod)
            .count()
    }

    /// Returns the runs of a schedule. Each names its `tenant` and its `job`.
    #[must_use]
    pub fn runs(&self, schedule: &str) -> Vec<Event> {
        let mut runs = self.work("tick");
        runs.retain(|run| run.more["schedule"] == schedule);
        runs
    }

    /// Returns the ticks of a schedule that the app itself has run for a tenant, in milliseconds.
    #[must_use]
    pub fn ticks(&self, schedule: &str, tenant: &str) -> Vec<i64> {
        self.runs(schedule)
            .into_iter()
            .filter(|run| run.more["tenant"] == tenant && !run.more.contains_key("key"))
            .map(|run| tick_of(run.more["job"].as_str().unwrap_or_default()))
            .collect()
    }

    /// Checks that no job of a schedule has run twice.
    ///
    /// # Errors
    /// One has.
    pub fn check_no_job_ran_twice(&self) -> Result<()> {
        let mut seen = BTreeSet::new();
        for run in self.work("tick") {
            let job = format!("{} of {}", run.more["job"], run.more["tenant"]);
            ensure!(seen.insert(job.clone()), "{job} has run twice");
        }
        Ok(())
    }

    /// Returns the key of the set in which BullMQ lists the schedules of a tenant.
    #[must_use]
    pub fn repeat_key(&self, tenant: &str) -> String {
        let tenant = if tenant.is_empty() { "-" } else { tenant };
        match self.framework() {
            Framework::Cabloy4 => format!(
                "bull_{}:queue:{tenant}||a-base||schedule:repeat",
                cabloy::APP
            ),
            Framework::Vona => format!(
                "bull_{}:queue:{tenant}||a-schedule.queue.schedule:repeat",
                vona::APP
            ),
        }
    }

    /// Returns the module's schedules that Redis lists, in any queue.
    #[must_use]
    pub fn stored_schedules(&self) -> BTreeSet<StoredSchedule> {
        let mut stored = BTreeSet::new();
        for set in self.redis.run::<Vec<String>>(&["KEYS", "bull_*:repeat"]) {
            for member in self.redis.run::<Vec<String>>(&["ZRANGE", &set, "0", "-1"]) {
                stored.extend(self.read_schedule(&set, &member));
            }
        }
        stored
    }

    fn read_schedule(&self, set: &str, member: &str) -> Option<StoredSchedule> {
        let (tenant, rest) = member.split_once(".shop-release.")?;
        let (name, timetable) = match self.framework() {
            Framework::Cabloy4 => (rest.split(':').next()?, rest.rsplit(':').next()?.to_owned()),
            Framework::Vona => {
                let hash = format!("{set}:{member}");
                let (every, pattern): (Option<String>, _) =
                    self.redis.run(&["HMGET", &hash, "every", "pattern"]);
                (
                    rest.strip_prefix("schedule.")?,
                    every.or(pattern).unwrap_or_default(),
                )
            }
        };
        Some(StoredSchedule {
            tenant: tenant.to_owned(),
            name: name.to_owned(),
            timetable,
        })
    }

    /// Returns whether Redis lists the schedule for any tenant.
    #[must_use]
    pub fn is_stored(&self, name: &str) -> bool {
        self.stored_schedules()
            .into_iter()
            .any(|schedule| schedule.name == name)
    }

    fn cabloy4_config(&self) -> Value {
        let tenant = |name| json!({"subdomain": name, "password": "", "title": ""});
        json!({
            "instances": self.tenants().map(tenant).collect::<Value>(),
            "modules": {"fx-probe": {"schedules": {"tick": {"disable": true}}}},
            // The lock of a process that has died in a startup must expire during a test.
            "queue": {"startup": {"debounce": self.project.debounce_ms}, "redlock": {"options": {"lockTTL": 3_000}}},
        })
    }
}

impl App for RealApp {
    fn spec(&self) -> Value {
        let app = match self.framework() {
            Framework::Cabloy4 => {
                json!({"name": cabloy::APP, "framework": "cabloy4", "tenants": self.project.tenants})
            }
            Framework::Vona => json!({"name": vona::APP, "framework": "vona", "configMerge": true}),
        };
        json!({"app": app, "redis": {"connections": {"default": connection(&self.redis)}}})
    }

    fn start(&self, container: &Container<'_>) -> Result<Option<Group>> {
        let launch = cabloy::Launch {
            home: &container.home,
            port: container.port,
            workers: self.project.workers,
            database: self.database.port(),
            // Only the resource may lead the app to its server.
            redis: ([127, 0, 0, 1], cabloy_testkit::port::free_port()?).into(),
        };
        let mut command = match &self.sources {
            Sources::Cabloy4(sources) => sources.command(&launch, &self.cabloy4_config()),
            Sources::Vona(sources) => sources.command(&launch),
        };
        command
            .env("FX_SHARED", self.shared.path())
            .envs([("FX_POD", container.pod), ("FX_RELEASE", container.tag)]);
        container.run(command)
    }

    /// Shows whether each pod has finished the startups of each tenant.
    fn describe(&self) -> String {
        let work = fs::read_to_string(self.shared.path().join("work")).unwrap_or_default();
        work.lines()
            .filter(|line| !line.contains(r#""kind":"tick""#))
            .collect::<Vec<_>>()
            .join("\n")
    }

    fn stop_signal(&self) -> Signal {
        match self.framework() {
            Framework::Cabloy4 => Signal::TERM,
            Framework::Vona => full_app::STOP_SIGNAL,
        }
    }
}

fn cabloy4_sources() -> Result<Sources> {
    let sources = cabloy::Project::new();
    sources.add_agent_module();
    let module = sources.dir().join("src/module/shop-release");
    add_module(&module.join("backend/src"), "cabloy4.js", "main.js")?;
    let package = json!({
        "name": "egg-born-module-shop-release", "version": "1.0.0", "eggBornModule": {"dependencies": {"a-base": "4.0.0"}},
    });
    fs::write(module.join("package.json"), package.to_string())?;
    Ok(Sources::Cabloy4(sources))
}

fn vona_sources(project: Project, own_config: &Value) -> Result<Sources> {
    let tenants = project.tenants.iter().map(|name| (*name, json!({})));
    let mut config = json!({
        "instance": {"instances": tenants.collect::<Value>()},
        "modules": {
            "a-startup": {"startup": {"debounce": project.debounce_ms}},
            // The lock of a process that has died in a startup must expire during a test.
            "a-redlock": {"lockTTL": 8_000},
        },
    });
    cabloy::merge(&mut config, own_config);
    let sources = full_app::Project::new(&config);
    sources.add_agent_module();
    let module = sources.dir().join("src/module/shop-release/src");
    add_module(&module, "vona.ts", "index.ts")?;
    Ok(Sources::Vona(sources))
}

/// Copies the module into `folder`, with the file `main` as `name`.
fn add_module(folder: &Path, main: &str, name: &str) -> Result<()> {
    let fixture = npm::fixture("apps/fixtures/shop");
    fs::create_dir_all(folder)?;
    fs::copy(fixture.join("work.cjs"), folder.join("work.cjs"))?;
    fs::copy(fixture.join(main), folder.join(name))?;
    Ok(())
}
