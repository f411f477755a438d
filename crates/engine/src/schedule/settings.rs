//! Gives a schedule its settings without a copy of them. A file may have very many schedules, so each refers to its
//! entry in the shared file.

use std::ops::Deref;
use std::sync::Arc;

use cabloy_model::files::agent_config::{AgentFile, Schedule};

/// Settings of a schedule.
#[derive(Clone, Debug)]
pub(crate) enum Settings {
    /// The schedule at this index of the file.
    InFile(Arc<AgentFile>, usize),
    Own(Box<Schedule>),
}

impl Deref for Settings {
    type Target = Schedule;

    fn deref(&self) -> &Schedule {
        match self {
            Self::InFile(file, index) => &file.schedules[*index],
            Self::Own(schedule) => schedule,
        }
    }
}
