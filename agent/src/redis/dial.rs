//! Opens connections to Redis servers: finds the server, connects by TCP and TLS, and logs in. No other code connects.
//!
//! The client library reports many different mistakes as a closed connection or a wrong password. So after a failed
//! login, this module connects again to find the cause, and returns an error that names the fix.

mod sentinel;
mod server_error;

use std::sync::Arc;
use std::time::Duration;

use cabloy_model::redis_client::{Endpoint, HostPort};
use cabloy_redlock::ErrorKind;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use redis::aio::{ConnectionLike, MultiplexedConnection, PubSub};
use redis::{
    AsyncConnectionConfig, Cmd, Msg, Pipeline, ProtocolVersion, RedisConnectionInfo, RedisFuture,
    RedisResult, Value,
};
use secrecy::{ExposeSecret as _, SecretString};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Instrument as _;

pub(crate) use self::sentinel::MasterStatus;
use self::sentinel::Sentinels;
use self::server_error::refusal_despite_password;
pub(crate) use self::server_error::refusal_text;
use super::Server;
use super::error::{NodeError, classify_io};
use super::reply_limit::{Buffered, Limited};
use super::silence;
use super::tcp::tcp;
use super::tls::{self, Tls};

/// Timeout for connecting, including the handshake: five round trips with TLS, and four more to ask a sentinel. Each
/// may take 200 ms.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Part of the error of a server at its `maxclients`.
const TOO_MANY_CLIENTS: &str = "max number of clients";

/// Error of a write to a master that is being replaced.
pub(crate) const FAILOVER: &str = "the sentinels are replacing the master";

type Stream = Either<TcpStream, TlsStream<TcpStream>>;

/// Connection to a Redis server. It closes when the last clone is dropped.
#[derive(Clone, Debug)]
pub struct Connection {
    commands: MultiplexedConnection,
    buffered: Buffered,
    /// Sentinels that have named the server, and its address.
    sentinels: Option<(Arc<Sentinels>, HostPort)>,
    closed: CancellationToken,
    _close: Arc<DropGuard>,
}

impl Connection {
    /// Waits until the connection is closed. No command is needed to notice it.
    pub(crate) async fn closed(&self) {
        self.closed.cancelled().await;
    }

    pub(crate) fn is_open(&self) -> bool {
        !self.closed.is_cancelled()
    }

    /// Asks the sentinels whether the server is still the master, and closes the connection if it is replaced. Returns
    /// `None` if it has no sentinels.
    pub(crate) async fn master_status(&self) -> Option<MasterStatus> {
        let (sentinels, address) = self.sentinels.as_ref()?;
        let status = Box::pin(sentinels.status_of(address)).await;
        if status == MasterStatus::Replaced {
            self.closed.cancel();
        }
        Some(status)
    }

    /// Fails if a failover may drop what was just written. An outage of the sentinels stops no work.
    pub(crate) async fn ensure_no_failover(&self) -> RedisResult<()> {
        match self.master_status().await {
            Some(MasterStatus::FailingOver | MasterStatus::Replaced) => {
                Err(std::io::Error::other(FAILOVER).into())
            }
            Some(MasterStatus::Confirmed { .. } | MasterStatus::Unknown) | None => Ok(()),
        }
    }
}

impl ConnectionLike for Connection {
    fn req_packed_command<'a>(&'a mut self, cmd: &'a Cmd) -> RedisFuture<'a, Value> {
        Box::pin(async {
            let reply = self.commands.send_packed_command(cmd).await?;
            self.buffered.release_reply();
            Ok(reply)
        })
    }

    fn req_packed_commands<'a>(
        &'a mut self,
        pipeline: &'a Pipeline,
        offset: usize,
        count: usize,
    ) -> RedisFuture<'a, Vec<Value>> {
        Box::pin(async move {
            let replies = self
                .commands
                .send_packed_commands(pipeline, offset, count)
                .await?;
            self.buffered.release_reply();
            Ok(replies)
        })
    }

    fn get_db(&self) -> i64 {
        self.commands.get_db()
    }
}

/// Limits the time of an attempt to connect. The DNS look-up comes first, and has its own timeout.
pub(crate) async fn with_connect_timeout<T>(
    server: &Server,
    attempt: impl Future<Output = Result<T, NodeError>>,
) -> Result<T, NodeError> {
    let result = match resolve(server).await {
        Ok(()) => match tokio::time::timeout(CONNECT_TIMEOUT, attempt).await {
            Ok(result) => result,
            Err(_elapsed) => Err(NodeError::new(ErrorKind::Timeout, "no connection")),
        },
        Err(error) => Err(error),
    };
    silence::record(server, result.as_ref().err());
    result
}

/// Waits until DNS knows the server, or one of its sentinels.
async fn resolve(server: &Server) -> Result<(), NodeError> {
    let hosts = match &server.endpoint {
        Endpoint::Server(address) => std::slice::from_ref(address),
        Endpoint::Sentinel { sentinels, .. } => sentinels,
    };
    if !hosts.is_empty() {
        let any = futures::future::select_ok(
            hosts
                .iter()
                .map(|address| Box::pin(super::dns::wait_for_address(&address.host))),
        );
        any.await.map_err(|error| classify_io(&error))?;
    }
    Ok(())
}

/// Connects to a server and logs in. The connection closes when sentinels name another master.
pub(crate) async fn connect(
    server: &Server,
    response_timeout: Option<Duration>,
) -> Result<Connection, NodeError> {
    let (address, sentinels) = find_master(server).await?;
    let tls = server.tls.as_ref();
    let opened = open(&address, tls, &login(server), response_timeout).await;
    let mut connection = opened.map_err(|error| with_trimmed_password(error, server))?;
    if let Some(sentinels) = sentinels {
        connection.sentinels = Some((Arc::clone(&sentinels), address.clone()));
        let closed = connection.closed.clone();
        let span = tracing::info_span!("sentinels", master = %address);
        // It ends with the connection.
        let watch = async move {
            closed
                .run_until_cancelled(sentinels.until_replaced(&address))
                .await;
            closed.cancel();
        };
        tokio::spawn(watch.instrument(span));
    }
    Ok(connection)
}

/// Names a likely cause of a wrong password: a server that takes it from a variable keeps its white space.
fn with_trimmed_password(mut error: NodeError, server: &Server) -> NodeError {
    if error.kind == ErrorKind::WrongPassword && server.is_password_trimmed {
        error.message += "; agents ignore the line break or white space around the password in \
                          its Secret: if the server has that too, remove it from both";
    }
    error
}

/// Messages of channels. They end when the connection breaks, or when sentinels name another master.
pub(crate) type Subscription = BoxStream<'static, Msg>;

/// Connects to a server and subscribes to channels.
pub(crate) async fn subscribe(
    server: &Server,
    channels: &[&str],
) -> Result<Subscription, NodeError> {
    let (address, sentinels) = find_master(server).await?;
    let (stream, buffered) = Limited::new(stream(&address, server.tls.as_ref()).await?);
    let mut pubsub = PubSub::new(&login(server), stream).await?;
    for channel in channels {
        pubsub.subscribe(channel).await?;
    }
    let replaced = async move {
        match sentinels {
            Some(sentinels) => Box::pin(sentinels.until_replaced(&address)).await,
            None => std::future::pending().await,
        }
    };
    let messages = pubsub
        .into_on_message()
        .inspect(move |message| buffered.release_message(message));
    Ok(messages.take_until(replaced).boxed())
}

fn login(server: &Server) -> RedisConnectionInfo {
    let login = credentials(server.password.as_ref()).set_db(i64::from(server.db));
    match &server.username {
        Some(username) => login.set_username(username),
        None => login,
    }
}

/// Some managed services do not know `HELLO`, so all connections speak RESP2.
fn credentials(password: Option<&SecretString>) -> RedisConnectionInfo {
    let login = RedisConnectionInfo::default()
        .set_protocol(ProtocolVersion::RESP2)
        .set_skip_set_lib_name();
    match password {
        Some(password) => login.set_password(password.expose_secret()),
        None => login,
    }
}

/// Returns the current address of a server, and the sentinels that have named it.
async fn find_master(server: &Server) -> Result<(HostPort, Option<Arc<Sentinels>>), NodeError> {
    match &server.endpoint {
        Endpoint::Server(address) => Ok((address.clone(), None)),
        Endpoint::Sentinel {
            sentinels, name, ..
        } => {
            let sentinels = Sentinels::shared(server, sentinels, name);
            Ok((sentinels.master().await?, Some(sentinels)))
        }
    }
}

async fn connect_to_sentinel(address: &HostPort, server: &Server) -> Result<Connection, NodeError> {
    let login = credentials(server.sentinel_password.as_ref());
    open(address, server.tls.as_ref(), &login, None).await
}

/// Connects to one address and logs in. If that fails, replaces a vague error by its cause. If the search
/// for the cause fails too, the first error stays.
async fn open(
    address: &HostPort,
    tls: Option<&Tls>,
    login: &RedisConnectionInfo,
    response_timeout: Option<Duration>,
) -> Result<Connection, NodeError> {
    match log_in(stream(address, tls).await?, login, response_timeout).await {
        // The client library hides what a server says before it closes the connection.
        Err(error)
            if tls.is_none()
                && matches!(
                    error.kind,
                    ErrorKind::Unreachable | ErrorKind::WrongPassword | ErrorKind::Protocol
                )
                && has_too_many_clients(address).await =>
        {
            Err(NodeError::max_clients())
        }
        // A server with TLS closes the connection at the first plain command, without a reason.
        Err(error)
            if tls.is_none()
                && error.kind == ErrorKind::Unreachable
                && tls::answers_in_tls(address).await =>
        {
            Err(NodeError::new(
                ErrorKind::Tls,
                "the port needs TLS: add tls: {} to the connection",
            ))
        }
        Err(error)
            if error.kind == ErrorKind::WrongPassword
                && login.username().is_none()
                && needs_no_password(address, tls).await =>
        {
            Err(NodeError::new(
                ErrorKind::WrongPassword,
                "the server has no password: remove passwordSecretRef",
            ))
        }
        Err(error) if error.kind == ErrorKind::WrongPassword => {
            Err(refusal_despite_password(address, tls, login)
                .await
                .unwrap_or(error))
        }
        opened => opened,
    }
}

/// Returns whether a server without TLS refuses new connections because of its limit.
async fn has_too_many_clients(address: &HostPort) -> bool {
    let Ok(mut tcp) = tcp(address).await else {
        return false;
    };
    // The server may have closed the connection already. Its answer is still there.
    let _ = tcp.write_all(b"PING\r\n").await;
    let mut answer = [0; 64];
    let length = tcp.read(&mut answer).await.unwrap_or_default();
    String::from_utf8_lossy(&answer[..length]).contains(TOO_MANY_CLIENTS)
}

/// Returns whether the default user of a server needs no password. Such a server refuses any password.
async fn needs_no_password(address: &HostPort, tls: Option<&Tls>) -> bool {
    let opened = async { log_in(stream(address, tls).await?, &credentials(None), None).await };
    let Ok(mut connection) = opened.await else {
        return false;
    };
    redis::cmd("PING").exec_async(&mut connection).await.is_ok()
}

async fn log_in(
    stream: Stream,
    login: &RedisConnectionInfo,
    response_timeout: Option<Duration>,
) -> Result<Connection, NodeError> {
    let config = AsyncConnectionConfig::new()
        .set_connection_timeout(None)
        .set_response_timeout(response_timeout);
    let (stream, buffered) = Limited::new(stream);
    let (mut commands, driver) =
        MultiplexedConnection::new_with_config(login, stream, config).await?;
    let closed = CancellationToken::new();
    let close = Arc::new(closed.clone().drop_guard());
    let ended = closed.clone();
    tokio::spawn(async move {
        ended.run_until_cancelled(driver).await;
        ended.cancel();
    });
    // A server refuses a client certificate only after the handshake, and only the first command gets the reason. The
    // login is such a command.
    if login.password().is_none()
        && let Err(error) = redis::cmd("PING").exec_async(&mut commands).await
        && (error.is_io_error() || error.to_string().contains(TOO_MANY_CLIENTS))
    {
        return Err(error.into());
    }
    Ok(Connection {
        commands,
        buffered,
        sentinels: None,
        closed,
        _close: close,
    })
}

async fn stream(address: &HostPort, tls: Option<&Tls>) -> Result<Stream, NodeError> {
    let tcp = tcp(address).await.map_err(|error| classify_io(&error))?;
    match tls {
        Some(tls) => tls.handshake(address, tcp).await.map(Either::Right),
        None => Ok(Either::Left(tcp)),
    }
}
