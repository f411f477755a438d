//! A leader confirms a result with a majority before it acts on it (`ConfirmReads`).
//!
//! Without this rule, the following does harm. Another agent becomes leader while a startup task runs. The task
//! finishes, but only one node has the result when the first agent fails. The leader reads the result there and reports
//! the task as done, so gates open and later tasks start. Then that node loses its data, and the leader fails too. The
//! third leader finds an attempt without a result, and starts the task again.

use cabloy_redlock::message::Request;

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
            (0..3).for_each(|node| world.delay(Stream::records(actors.leader, node)));
            world.offer_locks(actors.other, &[0, 1, 2])
        },
    },
    // The former leader records the result by nonce.
    ScriptStep {
        when: |world, actors| {
            world.holds(
                Stream::records(actors.leader, actors.forgetful),
                |request| matches!(request, Request::Finish { .. }),
            )
        },
        then: |world, actors| {
            world.pause_process(actors.leader, STEP_TIMEOUT * nanos(world.plan.ttl));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.pods[actors.other].may_claim(world.now),
        then: |world, actors| {
            world.delay(Stream::records(actors.other, actors.third));
            world.release(Stream::records(actors.leader, actors.forgetful));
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
