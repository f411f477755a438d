//! An old reading of the ledger does not replace newer knowledge (`IgnoreStaleReads`).
//!
//! Without this rule, the following does harm. A pod fails during a task. The next leader reads the attempt from the
//! ledger. Before the reply reaches its engine, the operator reports that the pod has terminated, so the engine claims
//! and calls the next attempt. Then the reply arrives, and contains only the first attempt.

use cabloy_engine::core::Event;

use super::{NEW_TASK, ScriptStep, TASK_RUN};
use crate::simulation::engine::{ScheduledEvent, time};

pub(super) const STEPS: &[ScriptStep] = &[
    NEW_TASK,
    ScriptStep {
        when: |world, actors| world.works(actors.leader),
        then: |world, actors| {
            world.replace_pod(actors.leader, 1);
            world.delay_readings();
            Ok(())
        },
    },
    ScriptStep {
        when: |world, _| world.readings.iter().flatten().any(is_of_task),
        then: |world, actors| {
            let now = time(world.now_by_median());
            world.deliver_pod_terminated(format!("u{}.0", actors.leader), now);
            Ok(())
        },
    },
    ScriptStep {
        when: |world, _| (0..world.pods.len()).any(|pod| world.works(pod)),
        then: |world, _| {
            world.release_readings();
            Ok(())
        },
    },
];

/// Returns whether this is a reply to the engine that contains the task.
fn is_of_task(due: &ScheduledEvent) -> bool {
    let ScheduledEvent::EngineEvent {
        event: Event::Read(Ok(records)),
        ..
    } = due
    else {
        return false;
    };
    records.iter().any(|record| record.id == TASK_RUN)
}
