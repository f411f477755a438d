//! A seed contains the writes in flight (PROTOCOL 7c), even though acknowledgements of old incarnations do not count
//! (PROTOCOL 9).
//!
//! An agent sorts two incarnations of a node by its calls: a later call meets a later incarnation. This holds on one
//! connection, but locks and records use two.
//!
//! 1. A node loses its data. The seed is so late that the leader prepares the node a second time. This request is late
//!    too, on the other connection.
//! 2. The first seed arrives, and then a claim that was sent after the second preparation. The node acknowledges the
//!    claim, loses its data again, and is prepared.
//! 3. The claim did not reach the two other nodes. The leader reads their records and sends the next seed.
//! 4. Only now the leader receives the acknowledgement. It takes that incarnation for the newest. When one of the other
//!    nodes stores the claim too, it counts two.
//!
//! If the seed lacked the claim, the seeded node and the third one would be a majority that does not know it.

use cabloy_redlock::message::Request;

use super::{Actors, RUN, ScriptStep};
use crate::profile::Fault;
use crate::simulation::Simulation;
use crate::simulation::stream::Stream;

pub(super) const STEPS: &[ScriptStep] = &[
    ScriptStep {
        when: |_, _| true,
        then: |world, actors| {
            world
                .inject(Fault::Flush, actors.leader, actors.forgetful)
                .map(|_| ())
        },
    },
    ScriptStep {
        when: |world, actors| world.is_marked(actors.forgetful),
        then: |world, actors| {
            world.delay(Stream::records(actors.leader, actors.forgetful));
            Ok(())
        },
    },
    ScriptStep {
        when: seed_is_held,
        then: |world, actors| {
            world.delay(Stream::locks(actors.leader, actors.forgetful));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| {
            world.holds(Stream::locks(actors.leader, actors.forgetful), |request| {
                matches!(request, Request::PrepareSeed { .. })
            })
        },
        then: |world, actors| {
            world.delay(Stream::records(actors.leader, actors.forgetful).back());
            let others = [actors.witness, actors.third];
            actors.op = world.unheard(actors.leader, &others, |world| {
                world.claim_run(actors.leader, RUN)
            })?;
            world.release(Stream::records(actors.leader, actors.forgetful));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.has_claim(actors.forgetful, RUN),
        then: |world, actors| {
            world.inject(Fault::Flush, actors.leader, actors.forgetful)?;
            world.delay(Stream::records(actors.leader, actors.forgetful));
            world.release(Stream::locks(actors.leader, actors.forgetful));
            Ok(())
        },
    },
    ScriptStep {
        when: seed_is_held,
        then: |world, actors| {
            // The leader must not learn of the new incarnation before the claim has reached the witness.
            world.delay(Stream::locks(actors.leader, actors.forgetful));
            world.delay(Stream::records(actors.leader, actors.third));
            world.release(Stream::records(actors.leader, actors.forgetful).back());
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.is_decided(actors.leader, actors.op),
        then: |world, actors| {
            world.release(Stream::records(actors.leader, actors.forgetful));
            Ok(())
        },
    },
    ScriptStep {
        when: |world, actors| world.nodes[actors.forgetful].intact,
        then: |world, actors| world.succeed_without(actors.witness, actors.leader),
    },
];

fn seed_is_held(world: &Simulation, actors: &Actors) -> bool {
    world.holds(
        Stream::records(actors.leader, actors.forgetful),
        |request| matches!(request, Request::Seed { .. }),
    )
}
