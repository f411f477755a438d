//! Commands share the memory limit of the app's container, so a pod runs only as many as it has room for.

use serde::{Deserialize, Serialize};

/// Room for commands in a container with a memory limit, as its runner of commands has last reported it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandSlots {
    /// Number of commands that may run at the same time.
    pub total: u32,
    /// Number of those that run, including startup tasks and commands of earlier terms.
    pub used: u32,
}

/// Returns whether another command fits beside `claimed` ones, of which the report may not know yet.
pub(crate) fn has_free(slots: Option<CommandSlots>, claimed: usize) -> bool {
    slots.is_none_or(|slots| slots.used < slots.total && claimed < slots.total as usize)
}
