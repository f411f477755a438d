//! Worlds in which releases overlap, fail and are rolled back, and in which a worker runs beside web. They check the
//! rules of startup tasks, and of routes that only web has.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_engine::core::{CallRequest, Kind};
use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::ClaimData;
use cabloy_engine::runs::missing_route::NOT_IN_THIS_VERSION;
use cabloy_model::files::agent_config::{self, AgentFile, Revision, RevisionPosition};
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_redlock::ledger::Put;

use super::workload::{self, Event, Workload};
use crate::clock::Time;
use crate::invariants::{Invariant, Violation, broken};
use crate::rng::Rng;
use crate::simulation::{PodId, Simulation};

/// Maximum time until all gates of a release are open, in ttls.
const OPENS_WITHIN: Time = 90;

/// The program in a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Program {
    Web,
    Worker {
        has_own_image: bool,
        has_routes: bool,
    },
}

impl Program {
    pub(super) fn workload(self) -> &'static str {
        match self {
            Self::Web => "web",
            Self::Worker { .. } => "worker",
        }
    }

    pub(super) fn hash(self, release: u64) -> String {
        match self {
            Self::Web => workload::hash(release),
            Self::Worker { .. } => format!("w{release}"),
        }
    }

    pub(super) fn task_revision(self, release: u64) -> String {
        match self {
            Self::Worker {
                has_own_image: true,
                ..
            } => format!("rw{release}"),
            _ => workload::task_revision(release),
        }
    }

    pub(super) fn lacks_routes(self) -> bool {
        matches!(
            self,
            Self::Worker {
                has_routes: false,
                ..
            }
        )
    }
}

/// What was deployed, and what the apps have seen of startup tasks.
#[derive(Debug, Default)]
pub(crate) struct Releases {
    /// Release of each deploy, the first one first. A rollback repeats one. It is empty in other worlds.
    deploys: Vec<u64>,
    /// Program of each second pod.
    worker: Option<Program>,
    /// Releases whose startup tasks fail until all is well.
    broken: BTreeSet<u64>,
    /// Number of created pods, by task revision.
    pods: BTreeMap<String, u32>,
    /// Number of calls that an app has worked on, by run.
    calls: BTreeMap<String, u32>,
    /// Number of 404s, by run of a startup task.
    missing_routes: BTreeMap<String, u32>,
    /// Claims of startup tasks, by nonce.
    claims: BTreeMap<String, ClaimData>,
    /// Runs whose success was recorded before anybody could give up on their attempt.
    succeeded: BTreeSet<String>,
    /// The newer release that had succeeded when a claim was sent, by nonce.
    superseded_claims: BTreeMap<String, u64>,
}

impl Releases {
    /// Draws the workloads, and gives all startup tasks few retries.
    pub(crate) fn draw(workload: &mut Workload, agents: usize, rng: &mut Rng) -> Self {
        let worker = Program::Worker {
            has_own_image: rng.chance(400),
            has_routes: rng.chance(400),
        };
        let releases = Self {
            deploys: vec![1],
            worker: (agents > 1 && rng.chance(700)).then_some(worker),
            ..Self::default()
        };

        workload.weights[Event::Roll as usize] = rng.between(4, 16);
        workload.weights[Event::Task as usize] = 0;
        let file = &mut workload.file;
        file.startups = workload::startups(file.election.ttl_ms, rng);
        for task in &mut file.startups {
            // The rounds of a task with `OncePerPod` are those of its pods.
            if task.run == cabloy_model::enums::StartupRun::OncePerRevision {
                task.retry.limit = rng.one_of(&[0, 1, 3]);
                task.timeout_ms *= rng.one_of(&[1, 3]);
            }
        }
        if releases.worker.is_some() {
            let workloads = releases.programs().map(|program| {
                let settings = agent_config::Workload { elect: true };
                (program.workload().to_owned(), settings)
            });
            file.workloads = workloads.collect();
        }
        releases.describe(file);
        releases
    }

    pub(crate) fn are_drawn(&self) -> bool {
        !self.deploys.is_empty()
    }

    pub(crate) fn program_of(&self, pod: PodId) -> Program {
        match self.worker {
            Some(worker) if pod % 2 == 1 => worker,
            _ => Program::Web,
        }
    }

    pub(super) fn is_broken(&self, release: u64) -> bool {
        self.broken.contains(&release)
    }

    pub(super) fn count_pod(&mut self, task_revision: String) {
        *self.pods.entry(task_revision).or_default() += 1;
    }

    fn programs(&self) -> impl Iterator<Item = Program> + use<> {
        [Program::Web].into_iter().chain(self.worker)
    }

    fn current(&self) -> u64 {
        self.deploys.last().copied().unwrap_or_default()
    }

    /// Writes the revisions into the file, as the operator does.
    fn describe(&self, file: &mut AgentFile) {
        for (number, release) in (1..).zip(self.deploys.iter().copied()) {
            for program in self.programs() {
                let tasks = file.startups.iter().map(|task| task.name.clone());
                let revision = Revision {
                    awaits_image: false,
                    outdated: release != self.current(),
                    port: None,
                    host_header: None,
                    first_seen: None,
                    startups: tasks
                        .map(|task| (task, program.task_revision(release)))
                        .collect(),
                    position: Some(RevisionPosition {
                        workload: program.workload().to_owned(),
                        owner: program.workload().to_owned(),
                        number,
                    }),
                };
                file.revisions.insert(program.hash(release), revision);
            }
        }
    }

    /// Returns the releases that were first deployed after the last deploy of `release`.
    fn newer_than(&self, release: u64) -> impl Iterator<Item = u64> {
        let last = self.deploys.iter().rposition(|other| *other == release);
        let (before, after) = self.deploys.split_at(last.unwrap_or_default());
        after
            .iter()
            .skip(1)
            .copied()
            .filter(|other| !before.contains(other))
    }
}

impl Simulation {
    /// Replaces a pod. If it has the current release, a new one or a rollback is deployed first.
    pub(super) fn roll_release(&mut self, pod: PodId) {
        if self.hosts[pod].revision == self.releases.current() || self.rng.chance(200) {
            if self.rng.chance(300) {
                let earlier = self.rng.between(1, self.revision);
                self.deploy(earlier);
            } else {
                self.revision += 1;
                if self.rng.chance(300) {
                    self.releases.broken.insert(self.revision);
                }
                self.deploy(self.revision);
            }
        }
        self.recreate(pod);
    }

    fn deploy(&mut self, release: u64) {
        self.log_event(|| format!("release {release} is deployed"));
        self.releases.deploys.push(release);
        let mut file = AgentFile::clone(&self.file);
        self.releases.describe(&mut file);
        self.publish(file);
    }

    fn recreate(&mut self, pod: PodId) {
        let release = self.releases.current();
        self.log_event(|| format!("pod {pod} goes, one of release {release} comes"));
        self.replace_pod(pod, release);
    }

    /// After the last fault, the pipeline deploys the current release again, and then a new one. Both must succeed
    /// without any help, unless a task of the current one has used up its only attempt.
    pub(super) fn releases_settle(&mut self, ttl: Time) -> Result<(), Violation> {
        // Failures from before a clock was set back would seem newer than the next pods.
        let latest = self.run_oracle.high().as_nanosecond() + self.slack();
        while self.now_by_median() <= latest {
            self.until(ttl, |_| false)?;
        }
        // An attempt that hangs takes three times its timeout.
        self.until(10 * ttl, |_| false)?;
        self.roll_out(ttl)?;
        if !self.has_failed_for_good() {
            self.gates_are_open()?;
        }

        self.revision += 1;
        self.releases.missing_routes.clear();
        self.deploy(self.revision);
        self.roll_out(ttl)?;
        self.gates_are_open()?;
        match self
            .releases
            .missing_routes
            .iter()
            .find(|(_, count)| **count > 1)
        {
            Some((id, count)) => broken(
                Invariant::AskedOnce,
                format!("the worker has answered {id} {count} times with 404"),
            ),
            None => Ok(()),
        }
    }

    /// Replaces all pods, the workers first, and waits until they are ready.
    fn roll_out(&mut self, ttl: Time) -> Result<(), Violation> {
        let mut pods: Vec<_> = (0..self.pods.len()).collect();
        pods.sort_by_key(|pod| self.hosts[*pod].program == Program::Web);
        for pod in pods {
            self.recreate(pod);
            self.until(2 * ttl, |_| false)?;
        }

        self.until(OPENS_WITHIN * ttl, |world| world.closed_gate().is_none())?;
        Ok(())
    }

    fn closed_gate(&self) -> Option<PodId> {
        self.hosts.iter().position(|host| !host.gate.is_open())
    }

    /// Returns whether a pod reports the failure of a task without retries, which only a person can repeat.
    fn has_failed_for_good(&self) -> bool {
        let has_one_attempt = |name: &str| {
            self.file
                .startups
                .iter()
                .any(|task| task.name == name && task.retry.limit == 0)
        };
        self.hosts
            .iter()
            .enumerate()
            .flat_map(|(pod, host)| host.gate.tasks(self.time_by_masters(pod)))
            .any(|task| task.state == StartupState::Failed && has_one_attempt(&task.name))
    }

    fn gates_are_open(&self) -> Result<(), Violation> {
        match self.closed_gate() {
            Some(pod) => {
                let tasks = self.hosts[pod].gate.tasks(self.time_by_masters(pod));
                let what = format!("the gate of pod {pod} stays closed: {tasks:?}");
                broken(Invariant::GateOpens, what)
            }
            None => Ok(()),
        }
    }

    /// Records the claim of a task, and whether a newer release has succeeded before it.
    pub(super) fn startup_is_claimed(&mut self, pod: PodId, put: &Put) {
        let (Some(RecordId::Startup(task, _)), Ok(claim)) =
            (RecordId::parse(&put.id), put.data.parse())
        else {
            return;
        };
        self.releases.claims.insert(put.nonce.clone(), claim);
        if !self.releases.are_drawn() {
            return;
        }

        let host = &self.hosts[pod];
        let has_succeeded = |release: &u64| {
            let revision = host.program.task_revision(*release);
            let id = RecordId::Startup(task, &revision).to_string();
            let in_file = host.file.operator_state.startups.get(task);
            (self.run_oracle.losses() == 0 && self.releases.succeeded.contains(&id))
                || in_file.is_some_and(|done| done.contains(&revision))
        };
        let newer = self.releases.newer_than(host.revision).find(has_succeeded);
        if let Some(newer) = newer {
            self.releases
                .superseded_claims
                .insert(put.nonce.clone(), newer);
        }
    }

    /// Checks that a superseded claim leads to no call. A former leader whose clock has stopped may still send it,
    /// and the masters refuse its token.
    pub(super) fn keeps_release_order(
        &self,
        pod: PodId,
        start: &CallRequest,
    ) -> Result<(), Violation> {
        match self.releases.superseded_claims.get(&start.attempt.nonce) {
            Some(newer) => broken(
                Invariant::ReleaseOrder,
                format!(
                    "a{pod} calls {} after release {newer} has succeeded",
                    start.id
                ),
            ),
            None => Ok(()),
        }
    }

    /// Records that a majority has stored the success of a startup task.
    pub(super) fn startup_has_succeeded(&mut self, id: &str, nonce: &str) {
        let Some(claim) = self.releases.claims.get(nonce).cloned() else {
            return;
        };
        let has_ended = self.file.ended.contains_key(&claim.uid);
        if !has_ended && !self.is_past(claim.deadline) {
            self.releases.succeeded.insert(id.to_owned());
        }
    }

    /// Checks that only the creation of a pod gives a task further attempts, and only if it has retries.
    pub(super) fn count_startup_call(&mut self, start: &CallRequest) -> Result<(), Violation> {
        let task = self
            .file
            .startups
            .iter()
            .find(|task| *task.name == *start.name);
        let round = task.map_or(0, |task| task.retry.limit + 1);
        let pods = self.releases.pods.get(&start.run).copied();
        let further_rounds = if round > 1 {
            pods.unwrap_or_default()
        } else {
            0
        };
        let allowed = round * (1 + further_rounds);

        let calls = self.releases.calls.entry(start.id.clone()).or_default();
        *calls += 1;
        if *calls > allowed && self.run_oracle.losses() == 0 {
            let what = format!("{} has {calls} attempts for {pods:?} pods", start.id);
            return broken(Invariant::RoundPerPod, what);
        }
        Ok(())
    }

    pub(super) fn count_missing_route(&mut self, start: &CallRequest) {
        self.run_oracle.misses_route(&start.id);
        if start.kind == Kind::Startup {
            let count = self.releases.missing_routes.entry(start.id.clone());
            *count.or_default() += 1;
        }
    }

    /// Checks that no run fails for its route, because web has all routes.
    pub(super) fn route_is_found(schedule: &str, result: &FinishedRun) -> Result<(), Violation> {
        if result.reason != NOT_IN_THIS_VERSION {
            return Ok(());
        }
        let what = format!(
            "{schedule} at {} fails: {}",
            result.tick,
            result.message.as_str()
        );
        broken(Invariant::RouteFound, what)
    }
}
