//! Versions of Redis and Valkey for tests. Valkey is a fork of Redis 7.2.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use anyhow::ensure;

use super::legacy;
use crate::process::child_command;
use crate::programs::{self, Dependencies};
use crate::skip::Unavailable;

/// Returns the server for tests that need no certain version: the version in `CABLOY_REDIS`, the server in
/// `PATH`, or else Redis 7.0.
///
/// # Errors
/// The machine has no server, and cannot download one.
pub fn any_server() -> Result<PathBuf, Unavailable> {
    if let Ok(name) = std::env::var("CABLOY_REDIS") {
        let version = <Version as clap::ValueEnum>::from_str(&name, false);
        return version.map_err(Unavailable::new)?.program();
    }
    if let Some(server) = programs::in_path("redis-server") {
        return Ok(server);
    }
    Version::V7_0.program()
}

/// A version for tests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Version {
    /// The oldest version that `BullMQ` and agents support. It has no users.
    #[value(name = "5.0")]
    V5_0,
    /// The version of Azure Cache for Redis.
    #[value(name = "6.0")]
    V6_0,
    /// The oldest version whose users have permissions for channels.
    #[value(name = "6.2")]
    V6_2,
    /// Debian's version.
    #[value(name = "7.0")]
    V7_0,
    /// The newest available version of Redis.
    #[value(name = "8", alias = "8.2")]
    V8,
    /// The newest available version of Valkey.
    #[value(name = "valkey-9.1")]
    Valkey9_1,
}

impl Version {
    /// The versions of conda-forge, the oldest first.
    pub const ALL: [Self; 4] = [Self::V6_2, Self::V7_0, Self::V8, Self::Valkey9_1];

    /// Returns the path of its server: the one in `PATH` if that has this version, or else the one of conda-forge.
    ///
    /// # Errors
    /// This version is not available here.
    pub fn program(self) -> Result<PathBuf, Unavailable> {
        let unavailable = |error: anyhow::Error| Unavailable::new(format!("{self}: {error:#}"));
        let (name, release) = match self {
            Self::V5_0 => return legacy::redis_5().map_err(unavailable),
            Self::V6_0 => return legacy::redis_6_0().map_err(unavailable),
            Self::V6_2 => ("redis-server", "6.2.6"),
            Self::V7_0 => ("redis-server", "7.0.12"),
            Self::V8 => ("redis-server", "8.8.0"),
            Self::Valkey9_1 => ("valkey-server", "9.1.0"),
        };
        if let Some(installed) = programs::in_path(name)
            && self.check(&installed).is_ok()
        {
            return Ok(installed);
        }
        let download = || {
            let package = format!("{name}=={release}");
            let server = programs::download(&[&package], Dependencies::Include)?.join(name);
            self.check(&server)?;
            anyhow::Ok(server)
        };
        download().map_err(unavailable)
    }

    fn check(self, program: &Path) -> anyhow::Result<()> {
        let output = child_command(program).arg("--version").output()?;
        let said = String::from_utf8_lossy(&output.stdout);
        ensure!(
            said.contains(&format!(" v={}.", self.number())),
            "{} answers {:?}",
            program.display(),
            said.trim()
        );
        Ok(())
    }

    /// Returns the start of the version number.
    fn number(self) -> &'static str {
        match self {
            Self::V5_0 => "5.0",
            Self::V6_0 => "6.0",
            Self::V6_2 => "6.2",
            Self::V7_0 => "7.0",
            Self::V8 => "8",
            Self::Valkey9_1 => "9.1",
        }
    }
}

impl Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let product = if *self == Self::Valkey9_1 {
            "Valkey"
        } else {
            "Redis"
        };
        write!(f, "{product} {}", self.number())
    }
}
