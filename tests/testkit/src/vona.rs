//! The real Vona app in `tests/apps/vona`. [`full_app`] runs it.

pub mod full_app;

use std::path::PathBuf;

use crate::npm;
use crate::skip::Unavailable;

/// Folder of the app's sources in `tests`.
const FIXTURE: &str = "apps/vona";

/// Name of the app, which its Redis keys contain.
pub const APP: &str = "shop";

/// Checks whether this machine can run the app.
///
/// # Errors
/// A program is missing.
pub fn available() -> Result<(), Unavailable> {
    npm::available()
}

/// Returns the path of Node.js 24, which Vona needs.
#[must_use]
pub fn node() -> PathBuf {
    npm::node("node24")
}
