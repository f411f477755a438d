//! Creates the client of the API server.

use std::time::Duration;

use anyhow::Context as _;
use kube::{Client, Config};

/// Timeout of a silent connection. It is longer than a watch, which the API server ends after 290 s.
///
/// kube has none by default. A request to a machine that is gone would block its resource forever, and a few such
/// requests would block all resources, while the operator looks healthy.
const READ_TIMEOUT: Duration = Duration::from_mins(5);

/// Returns a client for the kubeconfig, or for the pod's service account.
pub async fn connect() -> anyhow::Result<Client> {
    let failure = "no way to the API server is configured";
    let config = Config::infer().await.context(failure)?;
    with_timeout(config).context(failure)
}

fn with_timeout(mut config: Config) -> kube::Result<Client> {
    config.read_timeout = Some(READ_TIMEOUT);
    // Otherwise the idle time in the pool would count, and cut a watch short.
    config.reset_reader_on_write = true;
    Client::try_from(config)
}

#[cfg(test)]
mod tests {
    use tokio::{io::AsyncReadExt as _, net::TcpListener, time};

    use super::*;

    #[tokio::test]
    async fn a_request_without_an_answer_fails_but_not_before_a_watch_would_end() {
        let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", server.local_addr().unwrap());
        let client = with_timeout(Config::new(url.parse().unwrap())).unwrap();
        let mut request = tokio::spawn(async move { client.apiserver_version().await });
        let (mut connection, _) = server.accept().await.unwrap();
        connection.read_u8().await.unwrap();

        time::pause();
        let early = time::timeout(Duration::from_secs(291), &mut request).await;
        assert!(early.is_err(), "{early:?}");
        let ended = time::timeout(Duration::from_mins(1), request).await;
        let answer = ended.expect("the request still waits").unwrap();
        assert!(answer.is_err(), "{answer:?}");
    }
}
