//! Elects one replica of the operator with a Lease. Only its holder reconciles.
//!
//! The rules are those of client-go:
//!
//! - A candidate measures with its own clock how long the Lease has not changed.
//! - Each write requires the resource version that was read.
//! - A holder that cannot renew in time stops before another replica may start.

use std::{io, os::unix::process::CommandExt as _, process::Command, time::Duration};

use jiff::Timestamp;
use k8s_openapi::{
    api::coordination::v1::{Lease, LeaseSpec},
    apimachinery::pkg::apis::meta::v1::MicroTime,
};
use kube::{
    Api, Client,
    api::{ObjectMeta, PostParams},
};
use rand::RngExt as _;
use tokio::time::{Instant, sleep, timeout_at};

use crate::api_client::with_deadline;

/// Time without a change after which the Lease is free.
const LEASE_DURATION: Duration = Duration::from_secs(15);

/// Timeout after which a holder that cannot renew the Lease stops.
const RENEW_TIMEOUT: Duration = Duration::from_secs(10);

/// Interval between two attempts to acquire or renew the Lease.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Timeout of one request. After a lost answer, the holder still has time for another attempt.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// Variable with which [`LeaseLock::stand_by`] passes on the name of the holder.
const HOLDER_VARIABLE: &str = "CABLOY_LEASE_HOLDER";

/// Lease, as seen by one replica.
pub struct LeaseLock {
    api: Api<Lease>,
    namespace: String,
    name: String,
    /// Unique for each process.
    holder: String,
    /// Last known Lease, and the time of its last change.
    seen: Option<(Lease, Instant)>,
}

impl LeaseLock {
    /// Creates a candidate for the Lease `name` in `namespace`.
    #[must_use]
    pub fn new(client: Client, namespace: &str, name: &str) -> Self {
        let pod = std::env::var("HOSTNAME").unwrap_or_default();
        let holder = std::env::var(HOLDER_VARIABLE)
            .unwrap_or_else(|_| format!("{pod}_{:08x}", rand::rng().random::<u32>()));
        Self {
            api: Api::namespaced(with_deadline(client, REQUEST_TIMEOUT), namespace),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            holder,
            seen: None,
        }
    }

    /// Waits until this process holds the Lease.
    #[tracing::instrument(name = "lease", skip_all, fields(namespace = self.namespace))]
    pub async fn acquire(&mut self) {
        tracing::info!(
            lease = self.name,
            holder = self.holder,
            "waits for the Lease"
        );
        loop {
            match self.acquire_or_renew().await {
                Ok(true) => break tracing::info!(lease = self.name, "holds the Lease"),
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(lease = self.name, %error, "the Lease cannot be acquired");
                }
            }
            sleep(RETRY_INTERVAL.mul_f64(rand::rng().random_range(1.0..1.2))).await;
        }
    }

    /// Renews the Lease. Returns when this process no longer holds it.
    #[tracing::instrument(name = "lease", skip_all, fields(namespace = self.namespace))]
    pub async fn keep(&mut self) {
        let mut renewed = Instant::now();
        while renewed.elapsed() < RENEW_TIMEOUT {
            sleep(RETRY_INTERVAL).await;
            let started = Instant::now();
            match timeout_at(renewed + RENEW_TIMEOUT, self.acquire_or_renew()).await {
                Ok(Ok(true)) => renewed = started,
                Ok(Ok(false)) => {
                    tracing::warn!(lease = self.name, "another replica has taken the Lease");
                    return;
                }
                Err(_elapsed) => {
                    tracing::warn!(lease = self.name, "the renewal of the Lease has timed out");
                    return;
                }
                Ok(Err(error)) => {
                    tracing::warn!(lease = self.name, %error, "the Lease cannot be renewed");
                }
            }
        }
    }

    /// Stops all work at once after the Lease is lost, by replacing this process with a new candidate. It returns only
    /// if that fails.
    ///
    /// An exit would do the same. But after repeated outages of the API server, kubelet would delay the restart for
    /// minutes, and a candidate with a new name would then wait for its own Lease to expire.
    pub fn stand_by(&self) -> io::Error {
        tracing::warn!(lease = self.name, "has lost the Lease, and stands by");
        match std::env::current_exe() {
            Ok(program) => Command::new(program)
                .args(std::env::args_os().skip(1))
                .env(HOLDER_VARIABLE, &self.holder)
                .exec(),
            Err(error) => error,
        }
    }

    /// Releases the Lease, so that another replica takes over at once.
    #[tracing::instrument(name = "lease", skip_all, fields(namespace = self.namespace))]
    pub async fn release(self) {
        let mut released = self.try_release().await;
        // The API server may have executed a cancelled renewal in the meantime.
        if matches!(&released, Err(kube::Error::Api(status)) if status.is_conflict()) {
            tracing::debug!(lease = self.name, "retries the release after a conflict");
            released = self.try_release().await;
        }
        // If this fails, the Lease expires.
        if let Err(error) = released {
            tracing::warn!(lease = self.name, %error, "the Lease cannot be released");
        }
    }

    async fn try_release(&self) -> Result<(), kube::Error> {
        let lease = self.api.get(&self.name).await?;
        let spec = lease.spec.unwrap_or_default();
        if spec.holder_identity.as_ref() != Some(&self.holder) {
            return Ok(());
        }
        let released = LeaseSpec {
            holder_identity: None,
            lease_duration_seconds: Some(1),
            ..spec
        };
        let lease = Lease {
            spec: Some(released),
            ..lease
        };
        let parameters = PostParams::default();
        self.api.replace(&self.name, &parameters, &lease).await?;
        Ok(())
    }

    /// Acquires or renews the Lease once. Returns whether this process holds it.
    async fn acquire_or_renew(&mut self) -> Result<bool, kube::Error> {
        let current = self.api.get_opt(&self.name).await?;
        let spec = current
            .as_ref()
            .and_then(|lease| lease.spec.clone())
            .unwrap_or_default();
        let last_spec = self.seen.as_ref().and_then(|(seen, _)| seen.spec.as_ref());
        if last_spec.is_none_or(|last| last.holder_identity != spec.holder_identity) {
            let holder = spec.holder_identity.as_deref().unwrap_or("none");
            tracing::debug!(lease = self.name, holder, "sees a new holder of the Lease");
        }

        let unchanged = match &self.seen {
            Some((seen, since)) if seen.spec.as_ref() == Some(&spec) => since.elapsed(),
            _ => Duration::ZERO,
        };
        if let Some(current) = &current
            && unchanged.is_zero()
        {
            self.seen = Some((current.clone(), Instant::now()));
        }
        if !is_available(&spec, &self.holder, unchanged) {
            return Ok(false);
        }

        let claimed = Some(claim(spec, &self.holder, Timestamp::now()));
        let parameters = PostParams::default();
        let exists = current.is_some();
        let new = || ObjectMeta {
            name: Some(self.name.clone()),
            ..ObjectMeta::default()
        };
        let lease = Lease {
            metadata: current.map_or_else(new, |lease| lease.metadata),
            spec: claimed,
        };
        let written = if exists {
            // The write contains the resource version that was read. So only one of two candidates succeeds.
            self.api.replace(&self.name, &parameters, &lease).await?
        } else {
            self.api.create(&parameters, &lease).await?
        };
        self.seen = Some((written, Instant::now()));
        Ok(true)
    }
}

/// Returns whether `holder` may write a Lease that has not changed for `unchanged`.
fn is_available(spec: &LeaseSpec, holder: &str, unchanged: Duration) -> bool {
    let duration = spec
        .lease_duration_seconds
        .and_then(|seconds| u64::try_from(seconds).ok())
        .map_or(LEASE_DURATION, Duration::from_secs);
    match spec.holder_identity.as_deref() {
        None | Some("") => true,
        Some(current) => current == holder || unchanged > duration,
    }
}

/// Returns the Lease as `holder` writes it at `now`.
fn claim(before: LeaseSpec, holder: &str, now: Timestamp) -> LeaseSpec {
    let is_renewal = before.holder_identity.as_deref() == Some(holder);
    let transitions = before.lease_transitions.unwrap_or_default();
    let acquire_time = match before.acquire_time {
        Some(time) if is_renewal => time,
        _ => MicroTime(now),
    };
    LeaseSpec {
        holder_identity: Some(holder.to_owned()),
        lease_duration_seconds: i32::try_from(LEASE_DURATION.as_secs()).ok(),
        acquire_time: Some(acquire_time),
        renew_time: Some(MicroTime(now)),
        lease_transitions: Some(if is_renewal {
            transitions
        } else {
            transitions.saturating_add(1)
        }),
        ..before
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::{Arc, Mutex};

    use hyper::Method;
    use serde_json::Value;
    use tokio::time::timeout;

    use super::*;
    use crate::fake_api;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn a_lease_is_available_when_it_is_free_ours_or_unchanged_for_its_duration() {
        let free = LeaseSpec::default();
        assert!(is_available(&free, "a", Duration::ZERO));
        let held = claim(free, "a", at(0));
        assert!(is_available(&held, "a", Duration::ZERO));
        assert!(
            !is_available(&held, "b", Duration::ZERO),
            "however old its times are: clocks may differ"
        );
        assert!(!is_available(&held, "b", LEASE_DURATION));
        assert!(is_available(
            &held,
            "b",
            LEASE_DURATION + Duration::from_millis(1)
        ));
    }

    #[test]
    fn a_renewal_keeps_the_time_of_acquisition_and_a_new_holder_counts_as_a_transition() {
        let first = claim(LeaseSpec::default(), "a", at(1));
        let renewed = claim(first.clone(), "a", at(2));
        assert_eq!(
            (&renewed.acquire_time, renewed.lease_transitions),
            (&first.acquire_time, first.lease_transitions)
        );
        assert_eq!(renewed.renew_time, Some(MicroTime(at(2))));
        let next = claim(renewed, "b", at(3));
        assert_eq!(
            (next.acquire_time, next.lease_transitions),
            (Some(MicroTime(at(3))), Some(2))
        );
    }

    /// Returns an API server with one Lease. It checks resource versions like the real one.
    fn api_server() -> Client {
        let stored = Arc::new(Mutex::new((0_u32, Value::Null)));
        fake_api::client(move |method, _, mut body| {
            let mut stored = stored.lock().unwrap();
            let version = stored.0.to_string();
            match (method, stored.1.is_null()) {
                (&Method::GET, true) => return fake_api::failure(404, "there is none"),
                (&Method::GET, false) => return (200, stored.1.clone()),
                (&Method::POST, false) => return fake_api::failure(409, "it exists"),
                (&Method::PUT, _) if body["metadata"]["resourceVersion"] != version.as_str() => {
                    return fake_api::failure(409, "it has changed");
                }
                _ => {}
            }
            stored.0 += 1;
            body["metadata"]["resourceVersion"] = stored.0.to_string().into();
            stored.1 = body.clone();
            (200, body)
        })
    }

    #[tokio::test]
    async fn one_of_two_candidates_holds_the_lease_until_it_is_released() {
        let client = api_server();
        let candidate = || LeaseLock::new(client.clone(), "system", "operator");
        let mut one = candidate();
        let mut other = candidate();
        assert!(one.acquire_or_renew().await.unwrap());
        assert!(!other.acquire_or_renew().await.unwrap());
        assert!(one.acquire_or_renew().await.unwrap(), "a renewal");
        assert!(
            !other.acquire_or_renew().await.unwrap(),
            "a renewal is a change"
        );
        one.release().await;
        assert!(other.acquire_or_renew().await.unwrap());
        assert!(!candidate().acquire_or_renew().await.unwrap());
    }

    #[tokio::test]
    async fn a_lease_is_released_after_a_renewal_whose_answer_is_lost() {
        let client = api_server();
        let candidate = || LeaseLock::new(client.clone(), "system", "operator");
        let mut holder = candidate();
        assert!(holder.acquire_or_renew().await.unwrap());
        let before = holder.seen.clone();
        assert!(holder.acquire_or_renew().await.unwrap());
        holder.seen = before;
        holder.release().await;
        assert!(candidate().acquire_or_renew().await.unwrap());
    }

    #[tokio::test(start_paused = true)]
    async fn one_lost_answer_stops_neither_a_candidate_nor_the_holder() {
        let (server, loses_next) = (api_server(), Arc::new(AtomicBool::new(true)));
        let lose = Arc::clone(&loses_next);
        let link = tower::service_fn(move |request| {
            let (server, is_lost) = (server.clone(), lose.swap(false, Ordering::Relaxed));
            async move {
                if is_lost {
                    std::future::pending::<()>().await;
                }
                server.send(request).await
            }
        });
        let mut lock = LeaseLock::new(Client::new(link, "default"), "system", "operator");
        assert!(timeout(LEASE_DURATION, lock.acquire()).await.is_ok());
        loses_next.store(true, Ordering::Relaxed);
        assert!(timeout(LEASE_DURATION * 2, lock.keep()).await.is_err());
    }

    #[test]
    fn a_holder_stops_before_another_replica_may_start() {
        assert!(RENEW_TIMEOUT + RETRY_INTERVAL < LEASE_DURATION);
    }
}
