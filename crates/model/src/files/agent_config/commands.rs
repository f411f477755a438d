//! The commands that a pod may run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Schedule, Startup};
use crate::files::agent_config::target::Target;
use crate::task_id::TaskId;

/// `commands.json` in the boot `ConfigMap`. That cannot be edited, so a call can only select what the resource names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CommandsFile {
    /// Program and arguments, by [`Self::key`].
    pub commands: BTreeMap<String, Vec<String>>,
    /// Keys of the startup tasks for which the app waits before its first line.
    pub before_boot: Vec<String>,
    /// Time between the start of the pod's shutdown and the app's SIGTERM.
    pub pause_seconds: i64,
    /// Time between that start and SIGKILL.
    pub grace_seconds: i64,
    /// Time after which the user's startup probe restarts the container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub startup_seconds: Option<i64>,
}

impl CommandsFile {
    /// Lists the commands of these schedules and startup tasks.
    #[must_use]
    pub fn new(schedules: &[Schedule], startups: &[Startup]) -> Self {
        let schedules = schedules
            .iter()
            .map(|schedule| (TaskId::parse(&schedule.name), &schedule.target));
        let startups = startups
            .iter()
            .map(|task| (TaskId::Startup(&task.name), &task.target));
        let mut file = Self::default();
        for (task, target) in schedules.chain(startups) {
            if let Target::Command(command) = target {
                file.commands.insert(Self::key(task), command.argv.clone());
                file.before_boot
                    .extend(command.before_boot.then(|| Self::key(task)));
            }
        }
        file
    }

    /// Returns program and arguments of a startup task.
    #[must_use]
    pub fn of_startup(&self, name: &str) -> Option<&Vec<String>> {
        self.commands.get(&Self::key(TaskId::Startup(name)))
    }

    /// Returns the name by which a call selects the command of a task. All shards of a schedule share one.
    #[must_use]
    pub fn key(task: TaskId<'_>) -> String {
        task.whole().to_string()
    }
}
