//! Classifies errors of Redis servers.
//!
//! The text of a raw error differs between versions and providers, and can quote a command with its password. A
//! [`NodeError`] has a category on which code can decide, and a message that is safe to show.

use std::error::Error;
use std::io;
use std::sync::Arc;

use cabloy_model::files::format::Format;
use cabloy_model::problem::ProblemKind;
use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_redlock::ErrorKind;
use redis::RedisError;
use tokio_rustls::rustls::{self, AlertDescription, CertificateError};

/// Error of a server that keeps only a part of the keys.
const IN_CLUSTER: &str =
    "it is part of a Redis Cluster; CabloyJS needs a server without cluster mode";

/// Texts with which versions of Redis deny a command of a script.
const SCRIPT_DENIALS: [&str; 2] = [
    "ACL failure in script",
    "The user executing the script can't",
];

/// Error codes of servers that refuse all writes, with the reasons.
const WRITE_REFUSALS: [(&str, &str); 4] = [
    ("READONLY", "it is a replica: name the master"),
    ("MASTERDOWN", "it is a replica: name the master"),
    (
        "NOREPLICAS",
        "it has fewer replicas than its min-replicas-to-write",
    ),
    ("MISCONF", "it cannot save its data: see its log"),
];

/// Last error of a master. Contains no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{kind}: {message}")]
pub struct NodeError {
    /// Category of the error.
    pub kind: ErrorKind,
    /// Case within that category.
    pub detail: Detail,
    /// Cause for people. Code decides by `kind` and `detail`.
    pub message: String,
}

/// Cases of errors that callers treat in a way of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// The user may not run a command. The message names it.
    DeniedCommand,
    /// The user may not access a key or channel. In a script, Redis 7.0 reports a denied command
    /// in the same way.
    DeniedKeys,
    /// The server lacks a command.
    UnknownCommand,
    /// The server executes no command until a script has ended.
    Busy,
    /// The server accepts no further connection.
    MaxClients,
    /// A connection with TLS has reached a port without it.
    PlainPort,
    /// The category says all that callers need.
    Other,
}

impl NodeError {
    /// Creates an error without a special case.
    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            detail: Detail::Other,
            message: message.into(),
        }
    }

    pub(crate) fn with_detail(self, detail: Detail) -> Self {
        Self { detail, ..self }
    }

    pub(super) fn max_clients() -> Self {
        let message = "it has reached its maxclients: raise it, or close other clients";
        Self::new(ErrorKind::Unreachable, message).with_detail(Detail::MaxClients)
    }

    pub(super) fn plain_port() -> Self {
        let message = "the port speaks no TLS: name the TLS port, or remove tls";
        Self::new(ErrorKind::Tls, message).with_detail(Detail::PlainPort)
    }

    /// Returns whether the server has not answered at all.
    pub(crate) fn is_silence(&self) -> bool {
        matches!(self.kind, ErrorKind::Unreachable | ErrorKind::Timeout)
            && self.detail != Detail::MaxClients
    }

    /// Returns whether the server has executed nothing, and is likely to accept the same command later.
    #[must_use]
    pub fn is_temporary_refusal(&self) -> bool {
        matches!(self.kind, ErrorKind::Loading | ErrorKind::OutOfMemory)
            || self.detail == Detail::Busy
    }
}

/// Returns the problem to report for a category.
#[must_use]
pub fn problem_kind(kind: ErrorKind) -> ProblemKind {
    match kind {
        ErrorKind::Unreachable => ProblemKind::Unreachable,
        ErrorKind::Timeout => ProblemKind::Timeout,
        ErrorKind::Tls => ProblemKind::TlsFailed,
        ErrorKind::WrongPassword => ProblemKind::WrongPassword,
        ErrorKind::NoPermission => ProblemKind::NoPermission,
        ErrorKind::Loading => ProblemKind::Loading,
        ErrorKind::ReadOnly => ProblemKind::ReadOnlyMaster,
        ErrorKind::OutOfMemory => ProblemKind::OutOfMemory,
        ErrorKind::Protocol => ProblemKind::UnexpectedAnswer,
    }
}

/// Returns the reason that outcomes use for a category.
#[must_use]
pub fn reason(kind: ErrorKind) -> &'static str {
    problem_kind(kind).as_str()
}

/// Returns whether the connection must be replaced. A demoted master keeps its connections open, although the DNS name
/// already leads to the new master.
pub(crate) fn needs_reconnect(error: &RedisError) -> bool {
    error.is_unrecoverable_error()
        || error.is_io_error()
        || classify(error).kind == ErrorKind::ReadOnly
}

impl From<RedisError> for NodeError {
    fn from(error: RedisError) -> Self {
        classify(&error)
    }
}

/// Returns the category of an error of a connection.
pub(crate) fn classify_io(error: &io::Error) -> NodeError {
    let tls = error.get_ref().and_then(|inner| inner.downcast_ref());
    if let Some(error) = tls {
        return classify_tls(error);
    }
    let (kind, message) = match error.kind() {
        io::ErrorKind::TimedOut => (ErrorKind::Timeout, "no answer".to_owned()),
        io::ErrorKind::FileTooLarge => (ErrorKind::Protocol, error.to_string()),
        io::ErrorKind::BrokenPipe
        | io::ErrorKind::ConnectionReset
        | io::ErrorKind::ConnectionAborted
        | io::ErrorKind::UnexpectedEof => {
            (ErrorKind::Unreachable, "the connection was closed".into())
        }
        kind if error.raw_os_error().is_some() => (ErrorKind::Unreachable, kind.to_string()),
        // The host name cannot be resolved.
        _ => (ErrorKind::Unreachable, error.to_string()),
    };
    NodeError::new(kind, message)
}

/// Returns an error of TLS with what a person can do about it.
fn classify_tls(error: &rustls::Error) -> NodeError {
    use AlertDescription as Alert;
    use CertificateError as Bad;
    let text = match error {
        // The signature is bad if two authorities have the same name.
        rustls::Error::InvalidCertificate(Bad::UnknownIssuer | Bad::BadSignature) => {
            "the server's certificate comes from an unknown authority: name it in tls.caSecretRef"
        }
        rustls::Error::InvalidCertificate(Bad::NotValidForNameContext {
            expected,
            presented,
        }) => {
            let expected = expected.to_str();
            let names: Vec<_> = presented.iter().map(|name| bare_name(name)).collect();
            return tls_error(if names.is_empty() {
                format!("the server's certificate has no subjectAltName: issue one for {expected}")
            } else {
                let names = names.join(", ");
                format!(
                    "the server's certificate is not for {expected}: write one of its names \
                     in tls.serverName: {names}"
                )
            });
        }
        rustls::Error::InvalidCertificate(Bad::Expired | Bad::ExpiredContext { .. }) => {
            "the server's certificate has expired"
        }
        rustls::Error::AlertReceived(Alert::CertificateRequired) => {
            "the server requires a client certificate: name one in tls.certSecretRef"
        }
        rustls::Error::AlertReceived(
            Alert::UnknownCA
            | Alert::BadCertificate
            | Alert::CertificateUnknown
            | Alert::CertificateExpired,
        ) => "the server refuses the client certificate",
        rustls::Error::InvalidMessage(_) => return NodeError::plain_port(),
        // For example, the certificate is of X.509 version 1.
        rustls::Error::InvalidCertificate(Bad::Other(_) | Bad::BadEncoding) => {
            "the server's certificate is not one of a server: issue one with CA:FALSE and a \
             subjectAltName, signed by the authority in tls.caSecretRef"
        }
        error => return tls_error(error.to_string()),
    };
    tls_error(text.to_owned())
}

/// Returns the name in `DnsName("redis")` or `IpAddress(10.0.0.1)`.
fn bare_name(name: &str) -> &str {
    name.split_once('(')
        .and_then(|(_, rest)| rest.strip_suffix(')'))
        .unwrap_or(name)
        .trim_matches('"')
}

/// Returns an error of a TLS connection.
pub(super) fn tls_error(message: String) -> NodeError {
    NodeError::new(ErrorKind::Tls, message)
}

/// Returns the command between `before` and a quotation mark in an error text.
fn named_command<'a>(text: &'a str, before: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(before)?;
    let (command, _) = rest.split_once(['\'', '`'])?;
    let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '|' | '-' | '_');
    command.chars().all(is_name).then_some(command)
}

/// Returns whether an error has this code. In scripts, older servers wrap the code in another text.
fn has_code(error: &RedisError, wanted: &str) -> bool {
    let code = error.code().unwrap_or_default();
    code == wanted || (code == "ERR" && error.to_string().contains(wanted))
}

/// Returns whether the server belongs to a Redis Cluster, so that it has only a part of the keys.
fn is_of_cluster(error: &RedisError) -> bool {
    error.is_cluster_error()
        || has_code(error, "CROSSSLOT")
        || error.to_string().contains("cluster mode")
}

/// Returns the server's first sentence, up to a quotation: that may have a command with its arguments.
fn first_sentence(code: &str, detail: &str) -> ForeignText<160> {
    let quotation = detail.char_indices().find(|(at, char)| {
        let is_apostrophe = *char == '\'' && detail[..*at].ends_with(char::is_alphabetic);
        ['\'', '"', '`', '['].contains(char) && !is_apostrophe
    });
    let unquoted = quotation.map_or(detail, |(at, _)| &detail[..at]);
    let first = unquoted.split(". ").next().unwrap_or_default();
    format!("{code} {first}").trim_end().into()
}

/// Returns the category of an error. The message names the fix or the missing permission, or quotes the server.
pub(crate) fn classify(error: &RedisError) -> NodeError {
    // The source of a Redis error is the shared error itself.
    let source = error
        .source()
        .and_then(|source| source.downcast_ref::<Arc<dyn Error + Send + Sync>>());
    if let Some(error) = source.and_then(|source| source.downcast_ref::<io::Error>()) {
        return classify_io(error);
    }
    // The error of a pipeline has no code of its own.
    let errors = error.clone().into_server_errors();
    let first = errors.and_then(|errors| Some(RedisError::from(errors.first()?.1.clone())));
    let error = first.as_ref().unwrap_or(error);
    if is_of_cluster(error) {
        return NodeError::new(ErrorKind::Protocol, IN_CLUSTER);
    }
    let text = error.to_string();
    let code = error.code().unwrap_or_default();
    let has = |wanted: &str| has_code(error, wanted);
    let refused = named_command(&text, "permissions to run the '");
    let refuses_writes = WRITE_REFUSALS.iter().find(|(code, _)| has(code));
    let needs_password = has("NOAUTH") || text.contains("Authentication required");
    let kind = if matches!(error.kind(), redis::ErrorKind::AuthenticationFailed)
        || has("WRONGPASS")
        || needs_password
    {
        ErrorKind::WrongPassword
    } else if refused.is_some()
        || has("NOPERM")
        || SCRIPT_DENIALS.iter().any(|denial| text.contains(denial))
    {
        ErrorKind::NoPermission
    } else if has("LOADING") {
        ErrorKind::Loading
    } else if refuses_writes.is_some() {
        ErrorKind::ReadOnly
    } else if has("OOM") {
        ErrorKind::OutOfMemory
    } else if error.is_io_error() {
        ErrorKind::Unreachable
    } else {
        ErrorKind::Protocol
    };
    let unknown = ["unknown command '", "unknown command `"];
    let with = |detail, message: &str| NodeError::new(kind, message).with_detail(detail);
    let other = |message: &str| NodeError::new(kind, message);
    if let Some(command) = refused {
        with(Detail::DeniedCommand, &format!("+{command}"))
    } else if kind == ErrorKind::NoPermission {
        with(Detail::DeniedKeys, "access to these keys or channels")
    } else if let Some((_, reason)) = refuses_writes {
        other(reason)
    } else if needs_password {
        other("the server needs a password: write passwordSecretRef")
    } else if has("NEWERFORMAT") {
        let number = text.split(' ').next_back().unwrap_or("?");
        let supported = Format::NUMBER;
        other(&format!(
            "a newer version wrote its ledger in format {number}, and this version reads up \
             to format {supported}"
        ))
    } else if code == "BUSY" || text.contains(" is busy running a ") {
        // A refused `SELECT` has no code, only the text.
        with(Detail::Busy, "BUSY: it runs a slow script")
    } else if text.contains("refused to switch database") {
        other("it does not have this database: write another db, such as 0")
    } else if let Some(command) = unknown
        .iter()
        .find_map(|before| named_command(&text, before))
    {
        let message = format!("it does not know the command {command}");
        with(Detail::UnknownCommand, &message)
    } else if code.is_empty() {
        other(error.category())
    } else if kind == ErrorKind::Protocol {
        other(&first_sentence(code, error.detail().unwrap_or_default()))
    } else {
        other(code)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentence_ends_at_a_quotation_and_not_at_an_apostrophe() {
        assert_eq!(
            first_sentence("ERR", "This instance can't run 'AUTH s3cret'. Sorry"),
            "ERR This instance can't run"
        );
    }

    #[test]
    fn each_answer_that_callers_treat_in_its_own_way_has_its_detail() {
        for (answer, detail) in [
            (
                "NOPERM User a has no permissions to run the 'set' command",
                Detail::DeniedCommand,
            ),
            ("NOPERM No permissions to access a key", Detail::DeniedKeys),
            (
                "ERR unknown command 'UNLINK', with args",
                Detail::UnknownCommand,
            ),
            ("BUSY Redis is busy running a script.", Detail::Busy),
            (
                "ERR the proxy does not know the command +set",
                Detail::Other,
            ),
        ] {
            let value = redis::parse_redis_value(format!("-{answer}\r\n").as_bytes());
            let error = value.and_then(redis::Value::extract_error).unwrap_err();
            assert_eq!(classify(&error).detail, detail, "{answer}");
        }
    }
}
