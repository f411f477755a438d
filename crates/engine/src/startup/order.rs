//! A startup task can depend on others: a seed needs the tables that a migration creates. So a task starts only when
//! the tasks in its `after` list are done. The leader and the gate of each pod follow the same rule.

use std::collections::BTreeSet;

use super::{StartupPlan, Task};
use crate::safeguards::Rule;

impl StartupPlan {
    /// Returns whether this agent can run `task`, and all tasks in its `after` list are done. Tasks of other revisions
    /// do not count.
    #[must_use]
    pub fn may_start(&self, task: &Task, done: &BTreeSet<String>) -> bool {
        let are_dependencies_done = self
            .tasks
            .iter()
            .filter(|other| task.startup.after.contains(&other.startup.name))
            .all(|dependency| done.contains(&dependency.id()));
        task.startup.unusable.is_none()
            && (are_dependencies_done || !self.rules.enforce(Rule::TaskOrder))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::startup::tests::{file, plan};

    #[test]
    fn order_and_gate_follow_what_is_done() {
        let plan = plan("new");
        let mut done = BTreeSet::new();
        let may_start = |done: &BTreeSet<String>| -> Vec<bool> {
            plan.tasks
                .iter()
                .map(|task| plan.may_start(task, done))
                .collect()
        };
        assert_eq!(may_start(&done), [true, false, false, true]);
        done.insert("u/migrate/r1".to_owned());
        assert_eq!(
            may_start(&done),
            [true, false, false, true],
            "done for another revision is not done"
        );
        done.insert("u/migrate/r2".to_owned());
        assert_eq!(may_start(&done), [true, true, false, true]);
        done.insert("u/seed/r2".to_owned());
        assert_eq!(may_start(&done), [true; 4]);
        assert!(!plan.is_open(&done));
        done.insert("i/warm".to_owned());
        assert!(
            plan.is_open(&done),
            "a task without a gate keeps nothing shut"
        );
    }

    #[test]
    fn a_task_of_another_revision_is_not_waited_for() {
        let plan = plan("old");
        assert!(
            plan.may_start(&plan.tasks[1], &BTreeSet::new()),
            "seed is not this revision's"
        );
        assert_eq!(
            plan.done_in_operator_state(&file()).collect::<Vec<_>>(),
            ["u/migrate/r1"]
        );
        assert!(
            self::plan("new")
                .done_in_operator_state(&file())
                .next()
                .is_none()
        );
    }
}
