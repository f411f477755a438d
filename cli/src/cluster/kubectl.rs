//! Goes through the user's kubectl, which knows more proxies, certificates and logins than kube.

use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use cabloy_model::names::AGENT_PORT;
use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_operator::with_deadline;
use hyper_util::client::legacy::Client as HttpClient;
use hyper_util::rt::{TokioExecutor, TokioIo};
use kube::{Client, client::Body};
use secrecy::{ExposeSecret, SecretString};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::process::{Child, Command};
use tower::ServiceExt as _;

/// Timeout for an answer of the API server. After a change of network, a connection can stay silent for ever.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// The user's kubectl, with the flags that select the cluster.
pub(super) struct Kubectl(pub Vec<SecretString>);

impl Kubectl {
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("kubectl");
        command
            .args(self.0.iter().map(ExposeSecret::expose_secret))
            .args(arguments)
            .kill_on_drop(true);
        command
    }

    /// Runs a command, and returns its output.
    pub(super) async fn output(&self, arguments: &[&str]) -> Result<String> {
        let output = tokio::time::timeout(READ_TIMEOUT, self.command(arguments).output())
            .await
            .context("kubectl gets no answer")?
            .context("install kubectl, through which this works")?;
        let stderr = String::from_utf8_lossy(&output.stderr);
        // After the error of a command in a pod, kubectl adds only its exit code.
        let error = stderr
            .lines()
            .rfind(|line| !line.starts_with("command terminated"));
        ensure!(
            output.status.success(),
            "kubectl says: {}",
            ForeignText::<1_000>::new(error.unwrap_or_default())
        );
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Lets the login plugin of the kubeconfig talk to the user. It may show a code, and then wait for minutes.
    pub(super) async fn log_in(&self) -> Result<()> {
        let mut command = self.command(&["get", "--raw=/version"]);
        let status = command.stdout(Stdio::null()).status().await?;
        ensure!(status.success(), "kubectl has failed, and says above why");
        Ok(())
    }

    /// Starts a command that listens, and returns its first line. It ends when the child is dropped.
    async fn listen(&self, arguments: &[&str]) -> Result<(Child, String)> {
        let mut child = self
            .command(arguments)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let line = BufReader::new(child.stdout.as_mut().context("kubectl has no output")?)
            .lines()
            .next_line()
            .await?
            .with_context(|| format!("kubectl {} does not start", arguments[0]))?;
        Ok((child, line))
    }

    /// Returns a client of `kubectl proxy`. That lends the user's login, so its socket is in a private folder.
    pub(super) async fn proxy(&self) -> Result<Client> {
        // The proxy would only log why it cannot connect.
        self.output(&["get", "--raw=/version"]).await?;
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        let dir = tempfile::Builder::new().permissions(private).tempdir()?;
        let socket = dir.path().join("api");
        let flag = format!("--unix-socket={}", socket.display());
        let (child, _) = self
            .listen(&["proxy", "--append-server-path", "--reject-paths=^$", &flag])
            .await?;
        let connector = tower::service_fn(move |_| {
            let socket = socket.clone();
            Box::pin(async move { UnixStream::connect(socket).await.map(TokioIo::new) })
        });
        let http = HttpClient::builder(TokioExecutor::new()).build(connector);
        let owned = Arc::new((child, dir));
        let service = tower::service_fn(move |mut request: http::Request<Body>| {
            let http = http.clone();
            let owned = Arc::clone(&owned);
            async move {
                *request.uri_mut() = format!("http://localhost{}", request.uri()).parse()?;
                let answer = http.oneshot(request).await;
                drop(owned);
                anyhow::Ok(answer?)
            }
        });
        Ok(with_deadline(Client::new(service, "default"), READ_TIMEOUT))
    }

    /// Reads an endpoint of an agent by port forwarding, which no network policy blocks. The inner error is the
    /// agent's.
    pub(super) async fn query(
        &self,
        namespace: &str,
        pod: &str,
        request: super::AgentRequest<'_>,
    ) -> Result<Result<String, String>> {
        let pod = format!("pod/{pod}");
        let port = format!(":{AGENT_PORT}");
        let (_child, line) = self
            .listen(&[
                "port-forward",
                "--address=127.0.0.1",
                "--namespace",
                namespace,
                &pod,
                &port,
            ])
            .await?;
        let address = line
            .split(' ')
            .find_map(|word| word.parse::<std::net::SocketAddr>().ok())
            .context("kubectl names no port")?;
        let (status, text) = request.send(address).await?;
        if status.is_server_error() {
            return Ok(Err(text));
        }
        ensure!(status.is_success(), "{}", text.trim());
        Ok(Ok(text))
    }
}
