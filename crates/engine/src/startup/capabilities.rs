//! A pod can run some startup tasks before others: a command needs only the runner, and a route needs the app. An
//! attempt that the pod cannot start would show as running, and would keep other pods from making it.

use cabloy_model::files::agent_config::target::Target;

use crate::command_slots::{CommandSlots, has_free};

/// What the agent has observed in its pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Capabilities {
    /// Whether the app is healthy, and listens.
    pub takes_calls: bool,
    /// Whether the app is healthy, and has finished its own startups. A worker may have no port.
    pub has_booted: bool,
    /// Whether the runner of commands is connected.
    pub has_runner: bool,
    /// `None` if the container has no memory limit.
    pub command_slots: Option<CommandSlots>,
}

impl Capabilities {
    /// Those of a pod in which everything works.
    pub const ALL: Self = Self {
        takes_calls: true,
        has_booted: true,
        has_runner: true,
        command_slots: None,
    };

    /// Returns whether the pod can start an attempt with this target now.
    #[must_use]
    pub fn can_run(self, target: &Target) -> bool {
        let can_start_command = self.has_runner && has_free(self.command_slots, 0);
        match target {
            Target::Command(command) if command.before_boot => can_start_command,
            Target::Command(_) => can_start_command && self.has_booted,
            Target::Queue(_) | Target::Broadcast(_) => self.takes_calls || self.has_booted,
            Target::Http(_) | Target::Bean(_) | Target::WarmUp(_) => self.takes_calls,
        }
    }
}
