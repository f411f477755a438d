//! Says who may see the pages: one user, or a team.

use super::request_guard::Access;
use super::team_guard::TeamAccess;

/// Who may see the pages.
pub enum Guard {
    User(Access),
    Team(TeamAccess),
}

impl Guard {
    /// Returns the start of all links.
    pub fn prefix(&self) -> &str {
        match self {
            Self::User(_) => "",
            Self::Team(access) => &access.url.prefix,
        }
    }
}
