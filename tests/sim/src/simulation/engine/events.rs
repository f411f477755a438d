//! Faults of apps and pods, and the actions of users and the operator.

use std::sync::Arc;

use cabloy_engine::any_pod::Message;
use cabloy_engine::core;
use cabloy_engine::result_write::ResultWrite;
use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::request::Trigger;

use super::app::QueryAnswer;
use super::workload::{EVENTS, Event};
use super::{oracle, workload};
use crate::clock::MS;
use crate::invariants::Violation;
use crate::simulation::{PodId, Simulation};

/// A scheduled event for an engine, a gate or an app.
#[derive(Debug)]
pub(crate) enum ScheduledEvent {
    /// The driver of an agent learns that it leads.
    Begin {
        pod: PodId,
        process: u32,
        token: u64,
    },
    /// An event reaches the engine of a term.
    EngineEvent {
        pod: PodId,
        process: u32,
        token: u64,
        event: core::Event,
    },
    /// The engine's timer fires, unless it was set again.
    Wake { pod: PodId, process: u32, set: u64 },
    /// An app's answer reaches the agent.
    Answer {
        pod: PodId,
        process: u32,
        nonce: String,
        kind: OutcomeKind,
    },
    /// The deadline of a call passes.
    Late {
        pod: PodId,
        process: u32,
        nonce: String,
    },
    /// The agent retries to record the result of an attempt.
    Record {
        pod: PodId,
        process: u32,
        recording: Box<ResultWrite>,
        outcome: Option<Outcome>,
    },
    /// The gate reads the ledger.
    Ask { pod: PodId, process: u32 },
    /// The gate's timer fires, unless it was set again.
    Gate { pod: PodId, process: u32, set: u64 },
    /// The gate has changed the agent's candidacy.
    Candidacy { pod: PodId, process: u32 },
    /// An agent reads the calls of the former process again.
    LookBack { pod: PodId, process: u32 },
    /// The agent queries the app again about an attempt.
    AskApp {
        pod: PodId,
        process: u32,
        nonce: String,
    },
    /// The app's answer to a query arrives.
    QueryAnswer {
        pod: PodId,
        process: u32,
        nonce: String,
        answer: QueryAnswer,
    },
    /// A message of a leader or a delegate reaches a pod.
    Arrives { pod: PodId, message: Box<Message> },
    /// An agent reads such a message.
    Message {
        pod: PodId,
        process: u32,
        message: Box<Message>,
    },
    /// An app finishes an attempt.
    Worked {
        pod: PodId,
        life: u32,
        nonce: String,
    },
    /// New files reach a pod.
    Files {
        pod: PodId,
        version: u64,
        file: Arc<AgentFile>,
    },
    /// The container of an app has restarted.
    AppUp { pod: PodId, life: u32 },
    /// The app or the agent of a pod crashes.
    Crash(Event, PodId),
    /// The next random event is due.
    Fault,
    /// The operator reports that the app of a pod terminated, and when.
    PodTerminated { uid: String, until: jiff::Timestamp },
    /// The operator learns which startup tasks are done.
    Mirror,
}

impl ScheduledEvent {
    /// Returns the process that the event is for, if it is for an agent.
    pub(crate) fn process(&self) -> Option<(PodId, u32)> {
        match self {
            Self::Begin { pod, process, .. }
            | Self::EngineEvent { pod, process, .. }
            | Self::Wake { pod, process, .. }
            | Self::Answer { pod, process, .. }
            | Self::Late { pod, process, .. }
            | Self::Record { pod, process, .. }
            | Self::Ask { pod, process }
            | Self::Candidacy { pod, process }
            | Self::LookBack { pod, process }
            | Self::AskApp { pod, process, .. }
            | Self::QueryAnswer { pod, process, .. }
            | Self::Message { pod, process, .. }
            | Self::Gate { pod, process, .. } => Some((*pod, *process)),
            _ => None,
        }
    }
}

impl Simulation {
    pub(crate) fn engine_in(&mut self, after: u64, due: ScheduledEvent) {
        self.plan_in(after, crate::simulation::Due::Engine(due));
    }

    /// Injects the next random event.
    pub(super) fn inject_random_event(&mut self) -> Result<(), Violation> {
        if self.calm {
            return Ok(());
        }
        let next = self.random_delay(self.workload.event_interval);
        self.engine_in(next, ScheduledEvent::Fault);
        let Some(kind) = self.rng.weighted(&self.workload.weights) else {
            return Ok(());
        };
        let pod = self.rng.index(self.pods.len());
        if self.inject_event(EVENTS[kind], pod)? {
            self.outcome.stats.events[kind] += 1;
        }
        Ok(())
    }

    /// Injects an event. Returns `false` if it is impossible now.
    pub(super) fn inject_event(&mut self, event: Event, pod: PodId) -> Result<bool, Violation> {
        match event {
            Event::AppCrash => {
                if self.hosts[pod].app.down || !self.pods[pod].alive {
                    return Ok(false);
                }
                self.log_event(|| format!("app {pod} crashes"));
                self.app_ends(pod);
                // If a claim is in flight, its call may reach the restarted app. Then the operator's report would be
                // wrong.
                if self.hosts[pod].is_settled() {
                    self.word_of(pod);
                }
                let life = self.hosts[pod].app.life;
                let down = self.random_delay(300);
                self.engine_in(down, ScheduledEvent::AppUp { pod, life });
                self.candidacy_changes(pod);
            }
            Event::AgentCrash => {
                if !self.pods[pod].alive || self.hosts[pod].app.running.is_empty() {
                    return Ok(false);
                }
                let after = self.random_delay(300);
                self.restart_agent(pod, after);
                if self.rng.chance(200) {
                    self.inject_event(Event::AppCrash, pod)?;
                }
            }
            Event::PodCrash => {
                if !self.pods[pod].alive {
                    return Ok(false);
                }
                self.log_event(|| format!("pod {pod} is gone"));
                self.replace_pod(pod, self.hosts[pod].revision);
            }
            Event::Roll => {
                if !self.pods[pod].alive || self.revision > 40 {
                    return Ok(false);
                }
                if self.releases.are_drawn() {
                    self.roll_release(pod);
                    return Ok(true);
                }
                let newest = self.revision;
                if self.hosts[pod].revision == newest {
                    self.add_revision();
                }
                let revision = self.revision;
                self.log_event(|| format!("pod {pod} goes, one of revision {revision} comes"));
                self.replace_pod(pod, revision);
            }
            Event::Trigger => {
                let mut file = AgentFile::clone(&self.file);
                let at = self.rng.index(file.schedules.len());
                self.last_trigger += 1;
                let id = format!("t{}", self.last_trigger);
                self.log_event(|| format!("somebody triggers {id} of s{at}"));
                let triggers = &mut file.schedules[at].triggers;
                triggers.push(Trigger {
                    accepted_at: None,
                    id,
                });
                if triggers.len() > 10 {
                    triggers.remove(0);
                }
                self.publish(file);
            }
            Event::Task => {
                let tasks = self.file.startups.len();
                if tasks > 3 {
                    return Ok(false);
                }
                self.add_task(&format!("more{tasks}"));
            }
            Event::Edit => self.edit(),
        }
        Ok(true)
    }

    /// Adds a startup task to every revision.
    pub(crate) fn add_task(&mut self, name: &str) {
        self.log_event(|| format!("there is one more startup task, {name}"));
        let mut file = AgentFile::clone(&self.file);
        file.startups
            .push(workload::startup(name, file.election.ttl_ms));
        for number in 1..=self.revision {
            if let Some(revision) = file.revisions.get_mut(&workload::hash(number)) {
                let task_revision = workload::task_revision(number);
                revision.startups.insert(name.to_owned(), task_revision);
            }
        }
        self.publish(file);
    }

    /// Adds a revision of the app.
    pub(crate) fn add_revision(&mut self) {
        self.revision += 1;
        let mut file = AgentFile::clone(&self.file);
        for before in file.revisions.values_mut() {
            before.outdated = true;
        }
        let revision = workload::revision(self.revision, &file.startups);
        file.revisions
            .insert(workload::hash(self.revision), revision);
        self.publish(file);
    }

    /// Replaces a pod, with its app and agent.
    pub(crate) fn replace_pod(&mut self, pod: PodId, revision: u64) {
        // Results that the agent has not recorded are lost with the app.
        let results = self.hosts[pod].app.known.keys().cloned().collect();
        self.run_oracle.are_unreported(&results);
        self.app_ends(pod);
        self.word_of(pod);
        let created = oracle::time(self.now_by_median());
        self.hosts[pod].replace(pod, revision, created);
        self.releases.count_pod(self.hosts[pod].task_revision());
        let mirror = self.mirror;
        let rules = self.rules;
        self.pods[pod].clock.go_on_if_stopped(self.now);
        self.pods[pod].replace(pod, mirror, rules);
        self.restart_agent_process(pod);
        let file = Arc::clone(&self.file);
        self.engine_in(
            0,
            ScheduledEvent::Files {
                pod,
                version: self.version,
                file,
            },
        );
        let after = self.random_delay(300);
        self.plan_in(after, crate::simulation::Due::Start(pod));
        let life = self.hosts[pod].app.life;
        self.engine_in(after, ScheduledEvent::AppUp { pod, life });
    }

    /// Schedules the operator's report that the pod has terminated.
    fn word_of(&mut self, pod: PodId) {
        if self.books.are_kept && !self.books.has_operator {
            return;
        }
        let uid = self.hosts[pod].uid.clone();
        let until = oracle::time(self.now_by_median());
        let after = self.random_delay(1000);
        self.engine_in(after, ScheduledEvent::PodTerminated { uid, until });
    }

    pub(crate) fn deliver_pod_terminated(&mut self, uid: String, until: jiff::Timestamp) {
        let mut file = AgentFile::clone(&self.file);
        self.log_event(|| {
            format!("the operator reports that the attempts of {uid} until {until} have ended")
        });
        file.ended.insert(uid, until);
        self.publish(file);
    }

    /// Writes the finished startup tasks into the files, as the operator does.
    pub(super) fn mirror_done(&mut self) {
        let mut file = AgentFile::clone(&self.file);
        for (task, revision) in self.run_oracle.startups_done() {
            let revisions = file.operator_state.startups.entry(task).or_default();
            if !revisions.contains(&revision) {
                revisions.push(revision);
            }
        }
        if file != *self.file {
            self.publish(file);
        }
    }

    /// Sends new files to every pod, with random delays.
    pub(crate) fn publish(&mut self, file: AgentFile) {
        self.file = Arc::new(file);
        self.version += 1;
        for pod in 0..self.pods.len() {
            // In a script, the leader decides before the other agents react.
            let after = match self.plan.script {
                Some(_) if self.leader() != Some(pod) => 500 * MS,
                None if !self.calm => self.random_delay(500),
                _ => 1000,
            };
            self.engine_in(
                after,
                ScheduledEvent::Files {
                    pod,
                    version: self.version,
                    file: Arc::clone(&self.file),
                },
            );
        }
    }

    pub(super) fn files_arrive(
        &mut self,
        pod: PodId,
        version: u64,
        file: Arc<AgentFile>,
    ) -> Result<(), Violation> {
        if self.cut_nodes.pods.contains(&pod) {
            return Ok(());
        }
        if self.hosts[pod].version > version || Arc::ptr_eq(&self.hosts[pod].file, &file) {
            return Ok(());
        }
        (self.hosts[pod].version, self.hosts[pod].file) = (version, file);
        self.hosts[pod].unread = true;
        self.read_files(pod)
    }

    /// Applies new files, unless the agent is paused.
    pub(crate) fn read_files(&mut self, pod: PodId) -> Result<(), Violation> {
        let host = &mut self.hosts[pod];
        if self.pods[pod].stopped || !std::mem::take(&mut host.unread) {
            return Ok(());
        }
        let file = Arc::clone(&host.file);
        self.gate_step(pod)?;
        self.engine_step(pod, core::Event::Files(file))
    }

    pub(super) fn app_is_up(&mut self, pod: PodId, life: u32) {
        if self.hosts[pod].app.life != life {
            return;
        }
        self.hosts[pod].app.down = false;
        if self.hosts[pod].started {
            self.gate_in(pod, 0);
        }
        self.candidacy_changes(pod);
    }
}
