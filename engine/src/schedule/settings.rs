//! The settings of a schedule, without a copy of them.

use std::ops::Deref;
use std::sync::Arc;

use cabloy_crds::agent_config::{AgentFile, Schedule};

/// Settings of a schedule.
#[derive(Clone, Debug)]
pub(crate) enum Settings {
    /// Those at this index of a file's schedules.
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
