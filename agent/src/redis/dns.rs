//! Resolves the host names of Redis servers.
//!
//! A slow name server must not use up the time of each attempt to connect. So a look-up runs in the background, and a
//! connection falls back to the last known address if the answer is late.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

/// Maximum time for which a connection waits for a newer address than the last one.
const MAX_REFRESH_WAIT: Duration = Duration::from_millis(300);
/// Timeout of a look-up. The resolver tries another name server after 5 s.
const TIMEOUT: Duration = Duration::from_secs(12);
/// Parts of the errors of glibc, musl and macOS for a name that does not exist. The cache then drops the name's last
/// address, because another server may have it now.
const NO_SUCH_NAME: [&str; 3] = ["not known", "does not resolve", "No address"];

static NAMES: Mutex<BTreeMap<String, watch::Sender<Lookup>>> = Mutex::new(BTreeMap::new());

#[derive(Debug, Default)]
struct Lookup {
    is_running: bool,
    addresses: Vec<IpAddr>,
    error: String,
}

/// Returns the addresses of a host. The look-up continues if the caller stops waiting, and serves its next attempt.
pub(super) async fn addresses(host: &str) -> io::Result<Vec<IpAddr>> {
    if let Ok(address) = host.parse() {
        return Ok(vec![address]);
    }
    let name = host.to_owned();
    look_up(host, move || {
        Ok((name, 0)
            .to_socket_addrs()?
            .map(|address| address.ip())
            .collect())
    })
    .await
}

/// Waits until a host has an address, old or new.
pub(super) async fn wait_for_address(host: &str) -> io::Result<()> {
    if NAMES
        .lock()
        .get(host)
        .is_some_and(|lookup| !lookup.borrow().addresses.is_empty())
    {
        return Ok(());
    }
    let timed_out = |_| {
        io::Error::other(format!(
            "the name server does not answer the look-up of {host}"
        ))
    };
    tokio::time::timeout(TIMEOUT, addresses(host))
        .await
        .map_err(timed_out)?
        .map(drop)
}

async fn look_up(
    host: &str,
    resolve: impl FnOnce() -> io::Result<Vec<IpAddr>> + Send + 'static,
) -> io::Result<Vec<IpAddr>> {
    let shared = NAMES.lock().entry(host.to_owned()).or_default().clone();
    let mut state = shared.subscribe();
    // Only one look-up of a host runs at a time. Other callers wait for its result.
    let was_idle =
        shared.send_if_modified(|lookup| !std::mem::replace(&mut lookup.is_running, true));
    if was_idle {
        let span = tracing::debug_span!("dns", host);
        // The resolver cannot be cancelled, and ends by its own timeout.
        tokio::task::spawn_blocking(move || {
            let answer = resolve();
            if let Err(error) = &answer {
                // Callers do not see this error while the last addresses serve.
                span.in_scope(|| tracing::debug!(%error, "cannot resolve a host name"));
            }
            shared.send_modify(|lookup| lookup.finish(answer));
        });
    }
    let max_wait = if state.borrow().addresses.is_empty() {
        Duration::MAX
    } else {
        MAX_REFRESH_WAIT
    };
    // After a timeout, the last known addresses serve.
    _ = tokio::time::timeout(max_wait, state.wait_for(|lookup| !lookup.is_running)).await;
    let Lookup {
        addresses, error, ..
    } = &*state.borrow();
    if addresses.is_empty() {
        return Err(io::Error::other(error.clone()));
    }
    Ok(addresses.clone())
}

impl Lookup {
    fn finish(&mut self, answer: io::Result<Vec<IpAddr>>) {
        self.is_running = false;
        match answer {
            Ok(addresses) => self.addresses = addresses,
            Err(error) => {
                self.error = error.to_string();
                if NO_SUCH_NAME.iter().any(|part| self.error.contains(part)) {
                    self.addresses.clear();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[tokio::test]
    async fn the_last_address_serves_until_the_name_is_gone() {
        let address = || Ok(vec![IpAddr::from([127, 0, 0, 7])]);
        let fails = |text: &'static str| move || Err(io::Error::other(text));
        assert_eq!(look_up("a", address).await.ok(), address().ok());
        assert_eq!(
            look_up("a", fails("Temporary failure")).await.ok(),
            address().ok()
        );
        let (answer, wait) = std::sync::mpsc::channel();
        assert_eq!(
            look_up("a", move || wait.recv().unwrap()).await.ok(),
            address().ok()
        );
        drop(answer.send(address()));

        let mut lookup = Lookup::default();
        lookup.finish(address());
        lookup.finish(fails("Name or service not known")());
        assert_matches!(lookup.addresses[..], []);
    }
}
