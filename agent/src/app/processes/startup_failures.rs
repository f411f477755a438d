//! Decides whether the startups of the app let its pod be ready.
//!
//! A pod whose startup has failed must get no traffic, unless the app works without that startup. The preload reports
//! for each failure whether it blocks. This module finds the failure that does, and says what to do.

use std::collections::BTreeSet;

use cabloy_model::{
    message,
    message::Message,
    reports::agent_status::BootState,
    syntax::{foreign_text::ForeignText, one_line::one_line},
};
use serde::{Deserialize, Serialize};

use super::Processes;

/// Failure of a startup that the app declares.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct StartupFailure {
    /// Absent for a startup of the whole app.
    pub tenant: Option<String>,
    pub startup: ForeignText,
    pub message: ForeignText<300>,
    /// Whether it keeps the pod unready.
    pub blocks: bool,
    /// Whether the resource lets the app continue without it.
    #[serde(default)]
    pub optional: bool,
    /// Whether the framework refuses to start because a newer release has migrated the database.
    #[serde(default, rename = "databaseIsNewer")]
    pub database_is_newer: bool,
}

impl StartupFailure {
    pub(crate) fn describe(&self) -> Message {
        let cause = if self.database_is_newer {
            "the image is older than the database, so "
        } else {
            ""
        };
        let startup = &self.startup;
        message!["{cause}startup {startup} failed"].quoting(&one_line(&self.message))
    }

    /// Returns advice for the end of a message.
    ///
    /// It never suggests to go on without a startup of the framework, whose modules begin with `a-`. A tenant that has
    /// failed outside its startups names the module `a-instance`.
    pub(crate) fn remedy(&self) -> String {
        let startup = &self.startup;
        if self.database_is_newer {
            "; deploy the newer image again, or restore the database and delete this pod".to_owned()
        } else if is_migration(startup) {
            // Earlier steps may have succeeded, and then the previous image no longer starts.
            "; deploy a fix that keeps each fileVersion, or repair the database and delete this pod"
                .to_owned()
        } else if startup.starts_with("a-") {
            String::new()
        } else {
            format!("; if the app works without it, add {startup} to app.optionalStartups")
        }
    }

    /// Returns the same for a failure that keeps its pod unready.
    pub(crate) fn remedy_for_unready_pod(&self) -> String {
        if is_migration(&self.startup) {
            self.remedy()
        } else {
            format!(": deploy a release that starts{}", self.remedy())
        }
    }
}

/// Returns whether the frameworks run migrations by `fileVersion` in this startup.
pub(super) fn is_migration(startup: &str) -> bool {
    matches!(startup, "a-version:databaseInit" | "a-version:instanceInit")
}

impl Processes {
    pub(crate) fn failures(&self) -> BTreeSet<&StartupFailure> {
        if !self.are_watched {
            return BTreeSet::new();
        }
        let of_running = self.reports.values().flat_map(|report| &report.failures);
        of_running.chain(&self.last_failures).collect()
    }

    /// Returns the failure that keeps the pod unready.
    pub(crate) fn blocker(&self) -> Option<Message> {
        self.failures()
            .into_iter()
            .find(|failure| failure.blocks)
            .map(|failure| failure.describe().then(failure.remedy()))
    }

    /// Vona passes its health check before the startups of its tenants have finished, so both count.
    pub(crate) fn boot_state(&self, is_healthy: bool) -> BootState {
        if self.blocker().is_some() {
            BootState::Failed
        } else if is_healthy && self.are_ready() != Some(false) {
            BootState::Done
        } else {
            BootState::Starting
        }
    }

    /// Returns whether the startups let the pod be ready. `None` if no process reports.
    pub(crate) fn are_ready(&self) -> Option<bool> {
        if self.blocker().is_some() {
            Some(false)
        } else if self.reports.is_empty() {
            None
        } else {
            Some(self.have_started())
        }
    }
}
