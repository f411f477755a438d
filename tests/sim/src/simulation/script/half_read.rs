//! A leader writes back what it has read before it leads (PROTOCOL 2).
//!
//! Without this rule, the following does harm. Only one node has stored a claim. The next leader reads it there. It
//! resigns before another node has the record, and then no agent can reach that one node. The third leader does not
//! know the claim.

use super::{RUN, ScriptStep};
use crate::simulation::stream::Stream;

pub(super) const STEPS: &[ScriptStep] = &[
    ScriptStep {
        when: |_, _| true,
        then: |world, actors| {
            world.delay(Stream::records(actors.leader, actors.witness));
            world.delay(Stream::records(actors.leader, actors.third));
            world.claim_run(actors.leader, RUN).map(|_| ())
        },
    },
    ScriptStep {
        when: |world, actors| world.has_claim(actors.forgetful, RUN),
        then: |world, actors| {
            world.delay(Stream::locks(actors.other, actors.third));
            world.delay(Stream::records(actors.other, actors.third));
            world.delay(Stream::records(actors.other, actors.witness));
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
        when: |world, actors| world.pods[actors.other].may_claim(world.now),
        then: |world, actors| world.succeed_without(actors.forgetful, actors.other),
    },
];
