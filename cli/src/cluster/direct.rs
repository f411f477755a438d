//! Reaches agents at their own addresses, for a dashboard inside the cluster and for `cabloy dev`.
//!
//! The right `pods/proxy` would open each port of each pod, so the shared dashboard does without it. Many people may
//! have the same page open, so they share each answer for a moment.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use tokio::sync::OnceCell;

use super::AgentRequest;

/// Time for which readers share an answer.
pub const MAX_AGE: Duration = Duration::from_secs(5);

type Answer = Arc<OnceCell<Result<String, String>>>;

/// Recent answers of agents, by URL, each with the time of its request.
#[derive(Default)]
pub(super) struct SharedAnswers(Mutex<BTreeMap<String, (Instant, Answer)>>);

impl SharedAnswers {
    /// Reads an endpoint, unless somebody has just done that, or is doing it.
    pub(super) async fn read<T: DeserializeOwned>(
        &self,
        address: SocketAddr,
        request: AgentRequest<'_>,
    ) -> Result<T, String> {
        let url = format!("http://{address}/{}", request.endpoint);
        let answer = {
            let mut answers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            // A reader that still waits has a reference.
            answers
                .retain(|_, (at, answer)| at.elapsed() < MAX_AGE || Arc::strong_count(answer) > 1);
            let new = || (Instant::now(), Answer::default());
            Arc::clone(&answers.entry(url).or_insert_with(new).1)
        };
        parse(answer.get_or_init(|| get(address, request)).await)
    }
}

/// Reads an endpoint of an agent of `cabloy dev`, which has no token.
pub async fn read<T: DeserializeOwned>(
    address: SocketAddr,
    endpoint: &str,
    timeout: Duration,
) -> Result<T, String> {
    let request = AgentRequest {
        endpoint,
        token: None,
        timeout,
    };
    parse(&get(address, request).await)
}

fn parse<T: DeserializeOwned>(answer: &Result<String, String>) -> Result<T, String> {
    serde_json::from_str(answer.as_ref()?).map_err(|error| error.to_string())
}

async fn get(address: SocketAddr, request: AgentRequest<'_>) -> Result<String, String> {
    match tokio::time::timeout(request.timeout, request.send(address)).await {
        Ok(Ok((status, text))) if status.is_success() => Ok(text),
        Ok(Ok((_, refusal))) => Err(refusal.trim().to_owned()),
        Ok(Err(error)) => Err(error.root_cause().to_string()),
        Err(_) => Err("the agent does not answer: a NetworkPolicy may block its port".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use futures::future::join_all;

    use super::*;

    #[tokio::test]
    async fn twenty_readers_cause_one_request_for_each_endpoint() {
        static REQUESTS: AtomicU32 = AtomicU32::new(0);
        let agent = axum::Router::new()
            .fallback(async || REQUESTS.fetch_add(1, Ordering::Relaxed).to_string());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = tokio::spawn(async { axum::serve(listener, agent).await });

        let answers = SharedAnswers::default();
        for (endpoint, number) in [("queues", 0), ("history", 1)] {
            let readers = (0..20).map(|_| {
                answers.read::<u32>(
                    address,
                    AgentRequest {
                        endpoint,
                        token: None,
                        timeout: MAX_AGE,
                    },
                )
            });
            assert_eq!(join_all(readers).await, vec![Ok(number); 20]);
        }
        server.abort();
    }
}
