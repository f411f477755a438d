//! Says who may see the pages: one user, or a team.

pub mod team;
#[cfg(test)]
mod tests;
pub(super) mod user;

use self::team::TeamAccess;
use self::user::UserAccess;

/// Who may see the pages.
pub enum Access {
    User(UserAccess),
    Team(TeamAccess),
}

impl Access {
    /// Returns the start of all links.
    pub fn prefix(&self) -> &str {
        match self {
            Self::User(_) => "",
            Self::Team(access) => &access.url.prefix,
        }
    }
}
