//! A result counts only after a second round (PROTOCOL 6).
//!
//! Without this rule, the following does harm. One node stores a result and then loses its data. It is seeded again,
//! without the result. Then a second node stores the result. A majority has acknowledged it, but the other two nodes do
//! not know it.

use super::{RUN, ScriptStep};
use crate::profile::Fault;
use crate::simulation::stream::Stream;

pub(super) const STEPS: &[ScriptStep] = &[
    ScriptStep {
        when: |_, _| true,
        then: |world, actors| {
            world.withdraw(actors.other)?;
            actors.op = world.claim_run(actors.leader, RUN)?;
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| {
            world.is_decided(actors.leader, actors.op)
                && (0..3).all(|node| world.has_claim(node, RUN))
        },
        then: |world, actors| {
            world.delay(Stream::records(actors.other, actors.witness));
            world.delay(Stream::records(actors.other, actors.third));
            let Some(attempt) = world.pods[actors.leader].records.get(RUN) else {
                return Ok(());
            };
            actors.op =
                world.finish_run(actors.other, RUN.to_owned(), attempt.nonce.clone(), true)?;
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.has_result(actors.forgetful, RUN),
        // The agent learns nothing of the new incarnation, because it sends no request.
        then: |world, actors| {
            world
                .inject(Fault::Flush, actors.other, actors.forgetful)
                .map(|_| ())
        },
    },
    ScriptStep {
        when: |world, actors| world.nodes[actors.forgetful].intact,
        then: |world, actors| {
            world.delay(Stream::records(actors.other, actors.forgetful));
            world.release(Stream::records(actors.other, actors.witness));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.is_decided(actors.other, actors.op),
        then: |world, actors| world.succeed_without(actors.witness, actors.leader),
    },
];
