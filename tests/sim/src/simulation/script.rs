//! Scripts: rare chains of events that random faults do not produce.
//!
//! Some rules matter only in such a chain. A script is a list of steps. A step waits for a condition and then causes
//! something: it holds back messages, wipes a node or sends a request. The agents react as usual. If the next condition
//! never becomes true, the script ends after a timeout.

mod finish_twice;
mod half_done;
mod half_read;
mod half_seen;
mod late_claim;
mod old_reading;
mod seed_fence;
mod seed_in_flight;

use cabloy_redlock::core::{NodeId, OpId};
use cabloy_redlock::message::Request;

use crate::clock::Time;
use crate::invariants::Violation;
use crate::profile::{Fault, ScriptKind};
use crate::simulation::stream::Stream;
use crate::simulation::{PodId, Simulation, nanos};

/// Run that only scripts claim.
const RUN: &str = "story";

/// Startup task that scripts for the engine add.
const TASK: &str = "story";

/// Its run, on the first revision.
const TASK_RUN: &str = "u/story/r1";

/// First step of each script for the engine.
const NEW_TASK: ScriptStep = ScriptStep {
    when: |_, _| true,
    then: |world, _| {
        world.add_task(TASK);
        Ok(())
    },
};

/// Maximum duration of a script, in ttls.
const STEP_TIMEOUT: u64 = 3;

impl ScriptKind {
    fn steps(self) -> &'static [ScriptStep] {
        match self {
            Self::FinishTwice => finish_twice::STEPS,
            Self::SeedFence => seed_fence::STEPS,
            Self::SeedInFlight => seed_in_flight::STEPS,
            Self::HalfRead => half_read::STEPS,
            Self::HalfDone => half_done::STEPS,
            Self::HalfSeen => half_seen::STEPS,
            Self::LateClaim => late_claim::STEPS,
            Self::OldReading => old_reading::STEPS,
        }
    }
}

/// A condition, and what happens as soon as it is true.
struct ScriptStep {
    when: fn(&Simulation, &Actors) -> bool,
    then: fn(&mut Simulation, &mut Actors) -> Result<(), Violation>,
}

/// Agents and nodes with a part in the script.
#[derive(Clone, Copy, Debug)]
struct Actors {
    /// The leader at the start.
    leader: PodId,
    /// A second agent. In some scripts a third one leads at the end.
    other: PodId,
    /// The node that loses its data.
    forgetful: NodeId,
    /// The node that stores the decisive record. At the end no agent can reach it.
    witness: NodeId,
    /// The node without that record.
    third: NodeId,
    /// The last request.
    op: OpId,
}

/// State of a running script.
pub(crate) struct Script {
    /// Remaining steps.
    steps: &'static [ScriptStep],
    actors: Actors,
    /// Time at which the script ends, even if steps remain.
    over: Time,
}

impl Simulation {
    /// Runs the next step of the script if its condition is true.
    pub(crate) fn advance_script(&mut self) -> Result<(), Violation> {
        let Some(kind) = self.plan.script.filter(|_| !self.calm) else {
            return Ok(());
        };
        let Some(mut script) = self.script.take().or_else(|| self.begin(kind)) else {
            return Ok(());
        };
        if self.now >= script.over {
            self.log_event(|| "the script ends".into());
            self.plan.script = None;
            self.release_all();
            return Ok(());
        }
        if let [step, rest @ ..] = script.steps
            && (step.when)(self, &script.actors)
        {
            script.steps = rest;
            (step.then)(self, &mut script.actors)?;
        }
        self.script = Some(script);
        Ok(())
    }

    /// Starts the script when an agent leads and all nodes are intact.
    fn begin(&mut self, kind: ScriptKind) -> Option<Script> {
        let leader = self.pods.iter().position(|pod| pod.may_claim(self.now))?;
        let well = self.nodes.iter().all(|node| node.intact && !node.down);
        if !well || self.now < nanos(self.plan.ttl) / 10 {
            return None;
        }
        let other = (leader + 1) % self.pods.len();
        let forgetful = self.rng.index(3);
        let witness = (forgetful + 1) % 3;
        let third = (forgetful + 2) % 3;
        let actors = Actors {
            leader,
            other,
            forgetful,
            witness,
            third,
            op: 0,
        };
        self.log_event(|| format!("script {kind:?}, by {actors:?}"));
        Some(Script {
            steps: kind.steps(),
            actors,
            over: self.now + STEP_TIMEOUT * nanos(self.plan.ttl),
        })
    }

    fn has_claim(&self, node: NodeId, run: &str) -> bool {
        self.nodes[node].model.state().record(run).is_some()
    }

    fn has_result(&self, node: NodeId, run: &str) -> bool {
        self.nodes[node]
            .model
            .state()
            .record(run)
            .is_some_and(|record| !record.results.is_empty())
    }

    /// Returns whether the app of a pod runs the new task.
    fn works(&self, pod: PodId) -> bool {
        self.hosts[pod]
            .app
            .running
            .values()
            .any(|work| work.run == TASK_RUN)
    }

    /// Returns whether an agent is about to seed the node.
    fn is_marked(&self, node: NodeId) -> bool {
        !self.nodes[node].intact && !self.nodes[node].model.incarnation().mark.is_empty()
    }

    fn is_decided(&self, pod: PodId, op: OpId) -> bool {
        !self.pods[pod].open_requests.contains_key(&op)
    }

    /// Returns whether a candidate's read is held back on its way to this node.
    fn read_is_held(&self, pod: PodId, node: NodeId) -> bool {
        self.holds(Stream::records(pod, node), |request| {
            matches!(request, Request::Read { .. })
        })
    }

    /// Delivers the messages that wait in a stream, and holds back the later ones.
    fn let_one_round_through(&mut self, stream: Stream) {
        self.release(stream);
        self.delay(stream);
    }

    /// Frees the locks of these nodes, so that another agent can take them at once.
    fn offer_locks(&mut self, next: PodId, nodes: &[NodeId]) -> Result<(), Violation> {
        for node in nodes {
            self.inject(Fault::Expire, next, *node)?;
            self.reconnect(next, *node, 2000);
        }
        Ok(())
    }

    /// Cuts off a node and lets the leader resign. The next leader has only the two other nodes.
    fn succeed_without(&mut self, node: NodeId, leader: PodId) -> Result<(), Violation> {
        self.isolate(node, nanos(self.plan.ttl));
        self.withdraw(leader)
    }
}
