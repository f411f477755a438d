//! Names of schedules, shards, startup tasks and their revisions. No other file splits or joins them.

use std::fmt;

const NATIVE: &str = "app/";
const STARTUP: &str = "startup/";
const SCHEDULE_PATH: &str = "schedules.";
const STARTUP_PATH: &str = "startups.";

/// Schedule, shard or startup task, as people and the history name it: `settle`, `settle.3of8` or `startup/migrate`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskId<'a> {
    /// Schedule of the resource, with all its shards.
    Schedule(&'a str),
    /// Shard of a schedule. Agents run it as a schedule of its own. A resource allows no dot in a name.
    Shard(&'a str, Shard),
    /// Startup task.
    Startup(&'a str),
    /// Schedule that the app itself declares, with its whole name: `app/<module>.<name>`.
    Native(&'a str),
}

/// Returns the name of the native schedule `<module>.<name>`.
#[must_use]
pub fn native_name(schedule: &str) -> String {
    format!("{NATIVE}{schedule}")
}

/// Returns whether this is the name of a native schedule.
#[must_use]
pub fn is_native(name: &str) -> bool {
    matches!(TaskId::parse(name), TaskId::Native(_))
}

/// Position of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    /// Number of the shard, from 0.
    pub index: u32,
    /// Number of all shards.
    pub total: u32,
}

impl<'a> TaskId<'a> {
    /// Reads a name. Any text that names no shard and no startup task names a schedule.
    #[must_use]
    pub fn parse(text: &'a str) -> Self {
        if text.starts_with(NATIVE) {
            return Self::Native(text);
        }
        if let Some(name) = text.strip_prefix(STARTUP) {
            return Self::Startup(name);
        }

        let number = |digits: &str| {
            // Each shard has only one name: `03of8` and `+3of8` are not `3of8`.
            if digits != "0" && digits.starts_with(['0', '+']) {
                return None;
            }
            digits.parse().ok()
        };
        let shard = || {
            let (name, shard) = text.split_once('.')?;
            let (index, total) = shard.split_once("of")?;
            let index = number(index)?;
            let total = number(total)?;
            Some(Self::Shard(name, Shard { index, total }))
        };
        shard().unwrap_or(Self::Schedule(text))
    }

    /// Returns the name in the resource.
    #[must_use]
    pub fn name(self) -> &'a str {
        let (Self::Schedule(name)
        | Self::Shard(name, _)
        | Self::Startup(name)
        | Self::Native(name)) = self;
        name
    }

    /// Returns the position of a shard.
    #[must_use]
    pub fn shard(self) -> Option<Shard> {
        match self {
            Self::Shard(_, shard) => Some(shard),
            Self::Schedule(_) | Self::Startup(_) | Self::Native(_) => None,
        }
    }

    /// Returns the schedule of a shard, and any other task itself.
    #[must_use]
    pub fn whole(self) -> Self {
        match self {
            Self::Shard(name, _) => Self::Schedule(name),
            Self::Schedule(_) | Self::Startup(_) | Self::Native(_) => self,
        }
    }

    /// Returns whether `name` is this task, or one of its shards.
    #[must_use]
    pub fn includes(self, name: &str) -> bool {
        let other = TaskId::parse(name);
        self == other || self == other.whole()
    }

    /// Returns the place of the task in the agent's file, by which problems name it.
    #[must_use]
    pub fn path(self) -> String {
        match self {
            Self::Startup(name) => format!("{STARTUP_PATH}{name}"),
            Self::Schedule(_) | Self::Shard(..) | Self::Native(_) => {
                format!("{SCHEDULE_PATH}{self}")
            }
        }
    }

    /// Reads the result of [`Self::path`].
    #[must_use]
    pub fn from_path(path: &'a str) -> Option<Self> {
        path.strip_prefix(STARTUP_PATH)
            .map(Self::Startup)
            .or_else(|| path.strip_prefix(SCHEDULE_PATH).map(Self::parse))
    }
}

impl fmt::Display for TaskId<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Schedule(name) | Self::Native(name) => formatter.write_str(name),
            Self::Shard(name, Shard { index, total }) => {
                write!(formatter, "{name}.{index}of{total}")
            }
            Self::Startup(name) => write!(formatter, "{STARTUP}{name}"),
        }
    }
}

/// Revision for which a startup task runs once: `v42`, or `v42~again` after a person has asked for a rerun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TaskRevision<'a> {
    /// Revision of the code and of the task's settings.
    pub code: &'a str,
    /// Id of the rerun.
    pub rerun: Option<&'a str>,
}

impl<'a> TaskRevision<'a> {
    /// Reads a revision. Neither of its parts contains the separator.
    #[must_use]
    pub fn parse(text: &'a str) -> Self {
        let (code, rerun) = text.split_once('~').unzip();
        let code = code.unwrap_or(text);
        Self { code, rerun }
    }
}

impl fmt::Display for TaskRevision<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.code)?;
        if let Some(id) = self.rerun {
            write!(formatter, "~{id}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_paths_are_read_and_printed_as_released() {
        for (text, task, path) in [
            ("pay", TaskId::Schedule("pay"), "schedules.pay"),
            (
                "pay.0of8",
                TaskId::Shard("pay", Shard { index: 0, total: 8 }),
                "schedules.pay.0of8",
            ),
            (
                "pay.01of8",
                TaskId::Schedule("pay.01of8"),
                "schedules.pay.01of8",
            ),
            ("startup/pay", TaskId::Startup("pay"), "startups.pay"),
        ] {
            assert_eq!(
                (TaskId::parse(text), TaskId::from_path(path)),
                (task, Some(task))
            );
            assert_eq!([task.to_string(), task.path()], [text, path]);
        }
    }

    #[test]
    fn a_schedule_includes_its_shards_and_no_startup_task() {
        let names = ["pay", "pay.1of2", "pay.0of2", "payout", "startup/pay"];
        let included = |text| names.map(|name| TaskId::parse(text).includes(name));
        assert_eq!(included("pay"), [true, true, true, false, false]);
        assert_eq!(included("pay.1of2"), [false, true, false, false, false]);
    }

    #[test]
    fn the_name_in_the_resource_has_no_shard_and_no_prefix_of_startup_tasks() {
        for (text, name) in [
            ("pay.1of2", "pay"),
            ("startup/pay", "pay"),
            ("app/shop.1of2", "app/shop.1of2"),
        ] {
            assert_eq!(TaskId::parse(text).name(), name);
        }
    }

    #[test]
    fn a_revision_names_its_rerun_after_a_tilde() {
        for (text, rerun) in [("v42", None), ("v42~again", Some("again"))] {
            let revision = TaskRevision { code: "v42", rerun };
            assert_eq!(TaskRevision::parse(text), revision);
            assert_eq!(revision.to_string(), text);
        }
    }
}
