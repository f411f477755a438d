//! Remembers since when a server has not answered this agent.
//!
//! People often leave a server because it has died, and the app is down until it has switched. The time in which the
//! server may still come back must therefore start at the last contact, which can be long before the edit.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::Server;
use super::error::NodeError;

/// Maximum time between two failed attempts of one outage. After a longer one, the server may have answered meanwhile.
const MAX_GAP: Duration = Duration::from_secs(45);

/// Outages of this process, by the address of the server without its database.
static OUTAGES: Mutex<BTreeMap<String, FailedAttempts>> = Mutex::new(BTreeMap::new());

struct FailedAttempts {
    first: Instant,
    last: Instant,
}

/// Records the result of an attempt to connect.
pub(super) fn record(server: &Server, error: Option<&NodeError>) {
    let address = server.endpoint.to_string();
    let mut outages = OUTAGES.lock();
    outages.retain(|_, failed| failed.last.elapsed() < MAX_GAP);
    if error.is_some_and(NodeError::is_silence) {
        let now = Instant::now();
        let new = FailedAttempts {
            first: now,
            last: now,
        };
        outages.entry(address).or_insert(new).last = now;
    } else {
        outages.remove(&address);
    }
}

/// Returns for how long no attempt to connect to a server has had an answer.
pub(crate) fn duration(server: &Server) -> Duration {
    let outages = OUTAGES.lock();
    let failed = outages.get(&server.endpoint.to_string());
    failed.map_or(Duration::ZERO, |failed| failed.last - failed.first)
}

#[cfg(test)]
mod tests {
    use cabloy_model::redis_client::Endpoint;
    use cabloy_redlock::ErrorKind;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_outage_lasts_until_any_answer_or_a_gap_between_the_attempts() {
        let server = Server {
            name: String::new(),
            endpoint: Endpoint::Server("silent.invalid:1".parse().unwrap()),
            db: 0,
            username: None,
            password: None,
            is_password_trimmed: false,
            sentinel_password: None,
            tls: None,
        };
        for (after, kind, expected) in [
            (0, ErrorKind::Unreachable, 0),
            (40, ErrorKind::Timeout, 40),
            (40, ErrorKind::Unreachable, 80),
            (1, ErrorKind::WrongPassword, 0),
            (1, ErrorKind::Unreachable, 0),
            (50, ErrorKind::Unreachable, 0),
        ] {
            tokio::time::advance(Duration::from_secs(after)).await;
            let message = String::new();
            record(&server, Some(&NodeError::new(kind, message)));
            assert_eq!(duration(&server).as_secs(), expected, "{kind:?}");
        }
    }
}
