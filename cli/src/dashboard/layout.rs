//! What the template around each page shows.

use super::language::Words;
use super::receipt::Receipt;
use crate::cluster::ClusterArgs;

/// What all pages have in common.
pub struct Page {
    pub w: &'static Words,
    pub title: String,
    /// Start of all paths. It is empty unless the dashboard has a path prefix.
    pub root: String,
    /// Start of the paths of the app's pages, such as `/shop`.
    pub base: String,
    /// Options with which a command reaches the app.
    pub cli: ClusterArgs,
    /// Name of the app.
    pub name: String,
    /// Where the app runs: what each part is, and its name.
    pub place: Vec<(&'static str, String)>,
    /// This page in the other language.
    pub language_link: String,
    pub tabs: Vec<Tab>,
    /// Interval in seconds at which the page fetches itself.
    pub every: Option<u64>,
    pub may_act: bool,
    /// Whether a team shares the dashboard.
    pub is_shared: bool,
    /// Answer to a request that has just been stored.
    pub receipt: Option<Receipt>,
    /// Reason why no schedule can run.
    pub outage: Option<ProblemRow>,
    /// Time of day at which the state was read.
    pub updated: Option<String>,
    /// Reason why the state is old.
    pub error: Option<String>,
}

impl Page {
    /// Returns the frame for content that need not refresh. The warning of an outage must still end with it.
    pub fn still(self) -> Self {
        if self.outage.is_some() {
            return self;
        }
        Self {
            every: None,
            ..self
        }
    }
}

/// Row for an entry of the status.
pub struct ProblemRow {
    pub class: &'static str,
    pub title: String,
    /// Page with more about it.
    pub link: Option<String>,
    pub message: String,
}

/// Link to a part of an app.
pub struct Tab {
    pub name: &'static str,
    pub link: String,
    pub is_current: bool,
}
