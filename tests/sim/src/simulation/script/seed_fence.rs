//! A seed is read only from nodes that have promised the seeder's token (PROTOCOL 7b).
//!
//! Without this rule, the following does harm. Two nodes elect another agent, and one of them loses its data. The old
//! leader does not know of the election, because only those two nodes could tell it. It seeds the empty node with its
//! own records, which lack the runs that the new leader has started. Now this node and the third one are a majority
//! that does not know those runs.

use super::{RUN, STEP_TIMEOUT, ScriptStep};
use crate::profile::Fault;
use crate::simulation::nanos;
use crate::simulation::stream::Stream;

pub(super) const STEPS: &[ScriptStep] = &[
    ScriptStep {
        when: |_, _| true,
        then: |world, actors| {
            world.delay(Stream::locks(actors.leader, actors.witness));
            world.delay(Stream::records(actors.leader, actors.witness));
            world.offer_locks(actors.other, &[actors.forgetful, actors.witness])
        },
    },
    ScriptStep {
        when: |world, actors| world.pods[actors.other].may_claim(world.now),
        then: |world, actors| {
            actors.op = world.claim_run(actors.other, RUN)?;
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.is_decided(actors.other, actors.op),
        then: |world, actors| {
            let span = STEP_TIMEOUT * nanos(world.plan.ttl);
            (0..3).for_each(|node| world.cut(actors.other, node, span, true, true));
            world
                .inject(Fault::Flush, actors.leader, actors.forgetful)
                .map(|_| ())
        },
    },
    ScriptStep {
        when: |world, actors| world.is_marked(actors.forgetful),
        // If the leader reads from the witness, the reply shows the higher promise.
        then: |world, actors| {
            world.release(Stream::records(actors.leader, actors.witness));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.nodes[actors.forgetful].intact,
        then: |world, actors| world.succeed_without(actors.witness, actors.leader),
    },
];
