//! Lists the app's keys on a server. Agents keep their own state under the same prefixes.

use cabloy_model::syntax::foreign_text::ForeignText;

use super::AGENT_INFIX;
use super::server::{Error, OpenServer};
use crate::bullmq::scan::{Scan, escape};

/// Keys of one prefix on a server, without those of the agents.
pub(crate) struct Keys<'a> {
    server: &'a OpenServer,
    pattern: String,
    scan: Scan,
    is_finished: bool,
}

impl<'a> Keys<'a> {
    pub(crate) fn new(server: &'a OpenServer, prefix: &str) -> Self {
        Self {
            server,
            pattern: escape(prefix) + "*",
            scan: Scan::default(),
            is_finished: false,
        }
    }

    /// Returns at least one key, or `None` after the last.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Vec<u8>>>, Error> {
        while !self.is_finished {
            let mut keys;
            (keys, self.is_finished) = self.server.scan(&mut self.scan, &self.pattern).await?;
            keys.retain(|key| !is_agents(key));
            if !keys.is_empty() {
                return Ok(Some(keys));
            }
        }
        Ok(None)
    }
}

pub(crate) fn is_agents(key: &[u8]) -> bool {
    String::from_utf8_lossy(key).contains(AGENT_INFIX)
}

pub(crate) fn has_prefix(key: &[u8], prefixes: &[String]) -> bool {
    prefixes
        .iter()
        .any(|prefix| key.starts_with(prefix.as_bytes()))
}

/// Returns a name that the app has chosen, for a message.
pub(crate) fn printable(name: &[u8]) -> String {
    ForeignText::<100>::line(&String::from_utf8_lossy(name)).to_string()
}
