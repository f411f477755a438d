//! Reads parts of a key without exhausting the agent's memory.
//!
//! Redis limits a piece by its number of elements, and one element can have 512 MB. So `piece.lua` measures each reply
//! on the server, and withholds one that is too large.

use cabloy_redlock::ErrorKind;
use redis::{FromRedisValue, ToRedisArgs};

use super::server::{Error, OpenServer};
use crate::limits;
use crate::redis::error::classify;
use crate::redis::reply_limit::LINE_COST;

/// Size of a piece that the reader aims at, in bytes.
pub(super) const PIECE_BYTES: usize = 256 * 1024;

/// Maximum number of elements in a piece.
pub(super) const MAX_ELEMENTS: usize = 1_000;

/// Returns the maximum size of a piece. Besides the reply, the agent holds the commands that write it, and the buffers
/// of both connections.
pub(super) fn max_bytes() -> usize {
    limits::reply_bytes() / 4
}

/// Key that is read in pieces.
pub(super) struct Pieces<'a> {
    pub server: &'a OpenServer,
    pub key: &'a [u8],
    /// Number of elements in the next piece. It follows their size.
    count: usize,
}

impl<'a> Pieces<'a> {
    pub(super) fn new(server: &'a OpenServer, key: &'a [u8]) -> Self {
        Self {
            server,
            key,
            count: 1,
        }
    }

    /// Runs a command whose reply has no smaller parts.
    pub(super) async fn read<T: FromRedisValue>(
        &self,
        command: &str,
        arguments: impl ToRedisArgs,
    ) -> Result<T, Error> {
        let (_, reply) = self.measure(command, arguments).await?;
        reply.ok_or_else(|| self.too_large())
    }

    /// Runs a command whose `arguments` ask for a number of elements. Returns the reply and that number.
    pub(super) async fn read_next<T: FromRedisValue, A: ToRedisArgs>(
        &mut self,
        command: &str,
        arguments: impl Fn(usize) -> A,
    ) -> Result<(T, usize), Error> {
        loop {
            let count = self.count;
            match self.measure(command, arguments(count)).await? {
                (bytes, Some(reply)) => {
                    // Aim at `PIECE_BYTES`, but grow slowly, because later elements may be bigger.
                    let fitting = count * PIECE_BYTES / bytes.max(1);
                    self.count = fitting.clamp(1, MAX_ELEMENTS.min(count * 4));
                    return Ok((reply, count));
                }
                (_, None) if count > 1 => self.count = 1,
                (_, None) => return Err(self.too_large()),
            }
        }
    }

    pub(super) fn too_large(&self) -> Error {
        let reason = limits::exceeded("a part of it is").to_string();
        Error::TooLarge(self.server.address(), reason)
    }

    async fn measure<T: FromRedisValue>(
        &self,
        command: &str,
        arguments: impl ToRedisArgs,
    ) -> Result<(usize, Option<T>), Error> {
        let mut call = redis::cmd("EVAL");
        call.arg(concat!(
            include_str!("lines.lua"),
            include_str!("piece.lua")
        ))
        .arg(1)
        .arg(self.key);
        call.arg((max_bytes(), LINE_COST, command)).arg(arguments);
        let mut connection = self.server.connection.clone();
        match call.query_async::<redis::Value>(&mut connection).await {
            // In a script, Redis 7.0 does not name the command.
            Err(error) if classify(&error).kind == ErrorKind::NoPermission => {
                let permission = format!("+{}", command.to_lowercase());
                Err(Error::lacks_permission(self.server, &permission))
            }
            // A reply can have a value that a script cannot return intact, such as the number of deliveries of a stream
            // entry that its consumer has given up.
            answer => redis::from_redis_value(self.server.with_address(answer)?).map_err(|_| {
                Error::Uncopyable(format!("the agent cannot read its reply to {command}"))
            }),
        }
    }
}
