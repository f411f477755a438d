//! Schedules, startup tasks and the behaviour of apps, drawn from the seed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_model::enums::{
    CatchUpPolicy, Framework, Gate, Method, OnTimeout, Overlap, RunOn, StartupRun,
};
use cabloy_model::files::agent_config::target::{HttpTarget, Target};
use cabloy_model::files::agent_config::{
    AgentFile, App, CatchUp, Election, Health, MAX_CONCURRENT_CALLS, OperatorState, Revision,
    Schedule, Startup,
};
use cabloy_model::retry::Retry;

use crate::rng::Rng;

/// Kinds of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The container of an app crashes and restarts. Its agent survives.
    AppCrash,
    /// An agent is killed while its app works, and restarts. Sometimes the app crashes too.
    AgentCrash,
    /// A pod disappears at once, and another one replaces it.
    PodCrash,
    /// A pod of the next revision replaces a pod.
    Roll,
    /// A user starts a manual run.
    Trigger,
    /// Every revision gets one more startup task.
    Task,
    /// A user edits a schedule.
    Edit,
}

/// All kinds.
pub const EVENTS: [Event; 7] = [
    Event::AppCrash,
    Event::AgentCrash,
    Event::PodCrash,
    Event::Roll,
    Event::Trigger,
    Event::Task,
    Event::Edit,
];

#[derive(Clone, Debug)]
pub(crate) struct Workload {
    /// The first files.
    pub(crate) file: AgentFile,
    /// Probabilities of events, in the order of [`EVENTS`].
    pub(crate) weights: [u64; EVENTS.len()],
    /// Mean time between two events, in thousandths of the ttl.
    pub(crate) event_interval: u64,
    /// Calls in a thousand that cannot connect.
    pub(crate) unreached: u64,
    /// Calls in a thousand that fail.
    pub(crate) fails: u64,
    /// Calls in a thousand that hang.
    pub(crate) hangs: u64,
    /// Calls in a thousand that take longer than the others.
    pub(crate) long: u64,
    /// Revision whose startup tasks never finish.
    pub(crate) broken: Option<Broken>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Broken {
    pub(crate) revision: u64,
    /// The startup tasks hang. Otherwise they fail.
    pub(crate) hangs: bool,
}

impl Workload {
    pub(crate) fn draw(ttl: Duration, rng: &mut Rng) -> Self {
        let ttl_ms = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
        let count = rng.between(1, 3);
        let schedules = (0..count)
            .map(|number| schedule(number, ttl_ms, rng))
            .collect();
        let startups = if rng.chance(600) {
            startups(ttl_ms, rng)
        } else {
            Vec::new()
        };
        let mut weights = [0; EVENTS.len()];
        for weight in &mut weights {
            if rng.chance(500) {
                *weight = rng.between(1, 8);
            }
        }
        let file = AgentFile {
            agent_token: None,
            installation: None,
            resource: None,
            unverified: Vec::new(),
            format: cabloy_model::files::format::Format,
            cluster: "prod/shop".to_owned(),
            app: App {
                conflict_means_running: false,
                optional_startups: Vec::new(),
                fallback_port: None,
                headers: Vec::new(),
                max_concurrent_calls: MAX_CONCURRENT_CALLS,
                name: "shop".to_owned(),
                framework: Framework::Generic,
                host: None,
                port: 1,
                health: Health::Tcp {},
            },
            election: Election {
                ttl_ms,
                sets: Vec::new(),
                awaits_agents: false,
            },
            operator_state: OperatorState::default(),
            revisions: BTreeMap::from([(hash(1), revision(1, &startups))]),
            workloads: BTreeMap::new(),
            schedules,
            startups,
            has_no_ready_pod: false,
            ended: BTreeMap::new(),
            moves: Vec::new(),
            switchovers: cabloy_model::switchover::SwitchoverState::default(),
            guard: None,
            takeover: None,
            tracing: None,
            history: cabloy_model::files::agent_config::history::RunHistory::default(),
            notifications: None,
            queues: None,
            redis_load: None,
            unprobed_ports: BTreeMap::new(),
            unusable_schedules: BTreeSet::new(),
        };
        Self {
            file,
            weights,
            event_interval: rng.one_of(&[300, 1000, 3000]),
            unreached: rng.one_of(&[0, 0, 50, 300]),
            fails: rng.one_of(&[0, 100, 400]),
            hangs: rng.one_of(&[0, 20, 200]),
            long: rng.one_of(&[0, 100, 400]),
            broken: None,
        }
    }
}

impl Workload {
    /// Disables all faults for a script. If the simulation `spreads`, the first two schedules run on any pod.
    pub(crate) fn adapted(mut self, has_script: bool, spreads: bool) -> Self {
        if has_script {
            self.weights = [0; EVENTS.len()];
            (self.unreached, self.fails, self.hangs, self.long) = (0, 0, 0, 0);
            self.file.schedules.truncate(1);
        }
        for schedule in self.file.schedules.iter_mut().take(2).filter(|_| spreads) {
            schedule.run_on = RunOn::AnyPod;
        }
        self
    }
}

/// Returns the pod hash of a revision.
pub(crate) fn hash(revision: u64) -> String {
    format!("h{revision}")
}

/// Returns the task revision for a revision of the app. Each has its own.
pub(crate) fn task_revision(revision: u64) -> String {
    format!("r{revision}")
}

/// Returns a revision of the app, with all tasks.
pub(crate) fn revision(number: u64, startups: &[Startup]) -> Revision {
    let startups = startups
        .iter()
        .map(|task| (task.name.clone(), task_revision(number)))
        .collect();
    Revision {
        awaits_image: false,
        outdated: false,
        port: None,
        position: None,
        host_header: None,
        first_seen: None,
        startups,
    }
}

fn target(idempotent: bool) -> Target {
    Target::Http(HttpTarget {
        path: "/".to_owned(),
        method: Method::Post,
        body: None,
        idempotent,
        headers: Vec::new(),
    })
}

/// Returns a random schedule.
pub(crate) fn schedule(number: u64, ttl_ms: u64, rng: &mut Rng) -> Schedule {
    let every = every(ttl_ms, rng);
    let overlap = rng.one_of(&[
        Overlap::Skip,
        Overlap::BufferOne,
        Overlap::BufferAll,
        Overlap::BufferAll,
        Overlap::CancelOther,
        Overlap::AllowAll,
        Overlap::AllowAll,
    ]);
    let policy = rng.one_of(&[
        CatchUpPolicy::None,
        CatchUpPolicy::Latest,
        CatchUpPolicy::All,
        CatchUpPolicy::All,
    ]);
    Schedule {
        name: format!("s{number}"),
        cron: None,
        every_ms: Some(every),
        time_zone: "UTC".to_owned(),
        workdays: None,
        overlap,
        jitter_ms: rng.one_of(&[0, 0, every / 4]),
        timeout_ms: every * rng.one_of(&[2, 4, 8]) / 4,
        on_timeout: rng.one_of(&[OnTimeout::Fail, OnTimeout::Retry]),
        retry: retry(rng.one_of(&[0, 1, 3]), ttl_ms),
        suspend: false,
        suspended_by_request: false,
        catch_up: CatchUp {
            window_ms: rng.one_of(&[15_000, 3_600_000, 3_600_000]),
            policy,
        },
        default_timeout_ms: None,
        runs_latest: false,
        requested_at: None,
        edited_at: None,
        pause_on_failure: false,
        triggers: Vec::new(),
        backfills: Vec::new(),
        repairs: Vec::new(),
        on_interrupt: cabloy_model::enums::OnInterrupt::Fail,
        rewind: None,
        cancel: None,
        dismiss: None,
        description: None,
        takes_over: None,
        run_on: RunOn::Leader,
        workloads: Vec::new(),
        target: target(rng.chance(500)),
    }
}

/// Returns a random interval in milliseconds.
pub(crate) fn every(ttl_ms: u64, rng: &mut Rng) -> u64 {
    ttl_ms * rng.one_of(&[1, 2, 4, 8]) / 4
}

pub(super) fn startups(ttl_ms: u64, rng: &mut Rng) -> Vec<Startup> {
    let seed = Startup {
        after: vec!["migrate".to_owned()],
        gate: rng.one_of(&[Gate::Ready, Gate::None]),
        ..startup("seed", ttl_ms)
    };
    let own = Startup {
        run: StartupRun::OncePerPod,
        after: vec![rng.one_of(&["migrate", "seed"]).to_owned()],
        gate: rng.one_of(&[Gate::Ready, Gate::Ready, Gate::None]),
        ..startup("warm", ttl_ms)
    };
    let mut startups = vec![startup("migrate", ttl_ms), seed];
    startups.extend(rng.chance(600).then_some(own));
    startups
}

/// Returns a startup task that blocks the gate.
pub(crate) fn startup(name: &str, ttl_ms: u64) -> Startup {
    Startup {
        block_key: None,
        default_timeout_ms: None,
        name: name.to_owned(),
        run: StartupRun::OncePerRevision,
        after: Vec::new(),
        gate: Gate::Ready,
        timeout_ms: ttl_ms,
        retry: retry(1_000, ttl_ms),
        target: target(true),
        has_default_retry: false,
        unusable: None,
    }
}

fn retry(limit: u32, ttl_ms: u64) -> Retry {
    Retry {
        limit,
        initial_delay_ms: ttl_ms / 10,
        factor: 1.0,
        max_delay_ms: ttl_ms / 10,
    }
}
