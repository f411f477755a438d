//! Creates the client of the API server.

use std::{io, time::Duration};

use anyhow::Context as _;
use hyper::{Request, Response};
use kube::{Client, Config, client::Body};
use tower::BoxError;

/// Time after which the API server ends a watch, in seconds. The next watch continues at the same position.
///
/// A load balancer may drop a connection without closing it. The operator notices that only when the watch fails to end
/// in time, so this also limits how long an edit can go unnoticed.
pub const WATCH_SECONDS: u32 = 50;

/// Timeout of a silent watch.
const READ_TIMEOUT: Duration = Duration::from_secs(WATCH_SECONDS as u64 + 10);

/// Deadline of a request. A webhook may take 30 s, and its refusal says more than our timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(40);

/// Returns a client for the kubeconfig, or for the pod's service account.
pub async fn connect() -> anyhow::Result<Client> {
    let failure = "no way to the API server is configured";
    let config = Config::infer().await.context(failure)?;
    with_timeouts(config).context(failure)
}

fn with_timeouts(mut config: Config) -> kube::Result<Client> {
    config.read_timeout = Some(READ_TIMEOUT);
    // Start the read timeout at each request. Otherwise the time that a connection has been idle in the pool would
    // count too, and a watch could time out early.
    config.reset_reader_on_write = true;
    // kube would repeat a throttled request for minutes, in silence. Each caller has its own backoff.
    config.default_retry = false;
    Ok(with_deadline(Client::try_from(config)?, REQUEST_TIMEOUT))
}

/// Returns a client whose requests fail unless their whole answer arrives in time.
///
/// A watch and the log of a pod only have to begin in time.
#[must_use]
pub fn with_deadline(client: Client, timeout: Duration) -> Client {
    let namespace = client.default_namespace().to_owned();
    let service = tower::service_fn(move |request: Request<Body>| {
        let answer = tokio::time::timeout(timeout, answer(client.clone(), request));
        async move {
            let Ok(answer) = answer.await else {
                let seconds = timeout.as_secs();
                let text = format!("the API server has not answered within {seconds} s");
                return Err(io::Error::new(io::ErrorKind::TimedOut, text).into());
            };
            answer.map_err(BoxError::from)
        }
    });
    Client::new(service, namespace)
}

async fn answer(client: Client, request: Request<Body>) -> kube::Result<Response<Body>> {
    let query = request.uri().query().unwrap_or_default();
    let is_watch = query.split('&').any(|part| part == "watch=true");
    let last_segments: Vec<_> = request.uri().path().rsplit('/').take(3).collect();
    let is_log = matches!(last_segments[..], ["log", _, "pods"]);
    let response = client.send(request).await?;
    if is_watch || is_log {
        return Ok(response);
    }
    let (head, body) = response.into_parts();
    Ok(Response::from_parts(
        head,
        body.collect_bytes().await?.into(),
    ))
}

#[cfg(test)]
mod tests {
    use futures::TryStreamExt as _;
    use k8s_openapi::api::core::v1::Pod;
    use kube::api::{Api, WatchParams};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::{net::TcpListener, time};

    use super::*;

    const HALF_AN_ANSWER: &str = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{";

    #[tokio::test]
    async fn a_request_without_a_whole_answer_fails_and_a_silent_watch_lasts_until_its_usual_end() {
        for (is_watch, sent, seconds) in [
            (false, "", 40),
            (false, HALF_AN_ANSWER, 40),
            (true, "", 40),
            (true, HALF_AN_ANSWER, 60),
        ] {
            let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}", server.local_addr().unwrap());
            let client = with_timeouts(Config::new(url.parse().unwrap())).unwrap();
            let pods = Api::<Pod>::default_namespaced(client);
            let (began, has_begun) = tokio::sync::oneshot::channel();
            let mut request = tokio::spawn(async move {
                if !is_watch {
                    return pods.get("web").await.is_ok();
                }
                let Ok(events) = pods.watch(&WatchParams::default(), "0").await else {
                    return false;
                };
                began.send(()).unwrap();
                let first = Box::pin(events).try_next().await;
                matches!(first, Ok(Some(_)))
            });
            let (mut connection, _) = server.accept().await.unwrap();
            connection.read_u8().await.unwrap();
            connection.write_all(sent.as_bytes()).await.unwrap();
            if is_watch && !sent.is_empty() {
                has_begun.await.unwrap();
            }

            time::pause();
            let early = time::timeout(Duration::from_secs(seconds - 9), &mut request).await;
            assert!(early.is_err(), "{is_watch} {sent}: {early:?}");
            let ended = time::timeout(Duration::from_secs(20), request).await;
            assert!(!ended.expect("the request still waits").unwrap());
            time::resume();
        }
    }
}
