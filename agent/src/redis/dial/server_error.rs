//! Learns the server's own error when it refuses a connection.
//!
//! The client library reports all refusals of a login alike, although a wrong password and a provider's list of allowed
//! addresses need different fixes. So [`server_error`] repeats the login with single commands. The server's text can
//! quote the password, so it leaves this module only after a check for that.

use cabloy_model::redis_client::HostPort;
use cabloy_model::syntax::foreign_text::ForeignText;
use redis::aio::{ConnectionLike, MultiplexedConnection};
use redis::{Cmd, RedisConnectionInfo, RedisError};

use super::{connect, credentials, login, stream};
use crate::redis::Server;
use crate::redis::error::NodeError;
use crate::redis::reply_limit::Limited;
use crate::redis::tls::Tls;

/// Logs in on an anonymous connection, and then sends `further` commands one by one. Returns the first error, which may
/// contain the password.
async fn server_error(
    mut connection: impl ConnectionLike,
    login: &RedisConnectionInfo,
    further: &[Cmd],
) -> Option<RedisError> {
    let auth = login.password().map(|password| {
        redis::cmd("AUTH")
            .arg(login.username())
            .arg(password)
            .take()
    });
    for command in auth.iter().chain(further) {
        if let Err(error) = command.exec_async(&mut connection).await {
            return Some(error);
        }
    }
    None
}

/// Returns the server's refusal of the login, unless it is about the password.
pub(super) async fn refusal_despite_password(
    address: &HostPort,
    tls: Option<&Tls>,
    login: &RedisConnectionInfo,
) -> Option<NodeError> {
    let password = login.password()?;

    // `log_in` would send `PING` first, and a server that refuses our address closes the connection after one answer.
    let (stream, _) = Limited::new(stream(address, tls).await.ok()?);
    let anonymous = credentials(None);
    let (connection, driver) = MultiplexedConnection::new(&anonymous, stream).await.ok()?;
    // The driver ends when `server_error` drops the connection.
    let (refusal, ()) = tokio::join!(server_error(connection, login, &[]), driver);
    let refusal = refusal?;

    let text = refusal.detail()?;
    let is_about_password = text.contains(password) || text.to_lowercase().contains("password");
    if is_about_password || refusal.code().is_none() {
        return None;
    }
    Some(refusal.into())
}

/// Returns the text with which the server refuses the login, the database or `write`, without the password.
pub(crate) async fn refusal_text(server: &Server, write: Cmd) -> Option<ForeignText> {
    let anonymous = Server {
        db: 0,
        username: None,
        password: None,
        ..server.clone()
    };
    let connection = connect(&anonymous, None).await.ok()?;

    let mut commands = Vec::new();
    if server.db > 0 {
        commands.push(redis::cmd("SELECT").arg(server.db).take());
    }
    commands.push(write);
    let login = login(server);
    let refusal = server_error(connection, &login, &commands).await?;

    // Redis quotes an unknown command with its arguments.
    let detail = refusal.detail()?.split(", with args").next()?;
    let mut text = format!("{} {detail}", refusal.code()?);
    if let Some(password) = login.password() {
        text = text.replace(password, "***");
    }
    Some(text.into())
}
