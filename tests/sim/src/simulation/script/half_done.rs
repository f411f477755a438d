//! A leader writes back what it has read before it acts on it (`WriteBack`, PROTOCOL 2).
//!
//! Without this rule, the following does harm. A startup task is done, but only one node has the result when the agent
//! fails. The next leader reads the result there and reports the task as done, so gates open and later tasks start.
//! Then that node loses its data, and the leader fails before another node has the result. The third leader finds an
//! attempt without a result, and starts the task again.

use super::{NEW_TASK, STEP_TIMEOUT, ScriptStep, TASK_RUN};
use crate::profile::Fault;
use crate::simulation::nanos;
use crate::simulation::stream::Stream;

pub(super) const STEPS: &[ScriptStep] = &[
    NEW_TASK,
    ScriptStep {
        when: |world, actors| {
            world.works(actors.leader) && (0..3).all(|node| world.has_claim(node, TASK_RUN))
        },
        then: |world, actors| {
            world.delay(Stream::records(actors.leader, actors.witness));
            world.delay(Stream::records(actors.leader, actors.third));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.has_result(actors.forgetful, TASK_RUN),
        then: |world, actors| {
            world.delay(Stream::locks(actors.other, actors.third));
            world.delay(Stream::records(actors.other, actors.third));
            world.delay(Stream::records(actors.other, actors.witness));
            world.pause_process(actors.leader, STEP_TIMEOUT * nanos(world.plan.ttl));
            world.offer_locks(actors.other, &[actors.forgetful, actors.witness])
        },
    },
    ScriptStep {
        when: |world, actors| world.read_is_held(actors.other, actors.witness),
        then: |world, actors| {
            world.let_one_round_through(Stream::records(actors.other, actors.witness));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, _| world.run_oracle.is_reported(TASK_RUN),
        then: |world, actors| {
            world.inject(Fault::Flush, actors.other, actors.forgetful)?;
            let next = (actors.other + 1) % world.pods.len();
            world.pause_process(actors.other, STEP_TIMEOUT * nanos(world.plan.ttl));
            world.offer_locks(next, &[actors.witness, actors.third])
        },
    },
];
