//! Reads the stream in which `BullMQ` records what happens to the jobs of a queue.
//!
//! The events contain whole errors and results, which may not fit into the agent's memory. So a script truncates them
//! inside Redis. The script costs Redis over ten times as much as a plain `XRANGE`, so it reads only large streams.

use cabloy_model::syntax::foreign_text::ends;
use cabloy_redlock::ErrorKind;
use redis::{Cmd, FromRedisValue, ParsingError, RedisResult, Value};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::limits;
use crate::redis::dial::Connection;
use crate::redis::error::classify;

/// Maximum number of bytes that the agent keeps of an error, a result or the id of a job.
pub(crate) const MAX_TEXT: usize = 1_024;

/// Number of events in the first page of a [`Reader`].
const FIRST_PAGE: usize = 100;

/// Limits the readers that are past their first page, and so the memory of all.
static LONG_READS: Semaphore = Semaphore::const_new(8);

/// Entry of a stream: its position, and its fields with their values.
type Entry = (String, Vec<(Vec<u8>, Vec<u8>)>);

/// Event of a job.
#[derive(Debug, Default)]
pub(crate) struct Event {
    /// ID of the entry in its stream: `<milliseconds>-<sequence>`.
    pub position: String,
    /// Such as `added`, `active` or `failed`.
    pub kind: String,
    pub job_id: String,
    /// Both ends of the job's error or result, or the pod that runs it.
    pub text: String,
}

impl Event {
    /// Takes the same fields as `events.lua`.
    fn from_entry((position, fields): Entry) -> Self {
        let mut event = Self {
            position,
            ..Self::default()
        };
        for (name, value) in fields {
            let field = match name.as_slice() {
                b"event" => &mut event.kind,
                b"jobId" => &mut event.job_id,
                b"failedReason" | b"returnvalue" | b"pod" => &mut event.text,
                _ => continue,
            };
            *field = ends(&value, MAX_TEXT / 2).into_owned();
        }
        event
    }

    /// Returns its time, in milliseconds since the Unix epoch.
    pub(crate) fn at(&self) -> i64 {
        let time = self.position.split('-').next();
        time.and_then(|time| time.parse().ok()).unwrap_or_default()
    }
}

/// Result of one read.
#[derive(Debug, Default)]
pub(crate) struct Page {
    pub events: Vec<Event>,
    pub has_more: bool,
}

impl FromRedisValue for Page {
    fn from_redis_value(value: Value) -> Result<Self, ParsingError> {
        let (has_more, entries): (bool, Vec<[Vec<u8>; 4]>) = redis::from_redis_value(value)?;
        let events = entries.into_iter().map(|fields| {
            // The script may have cut a text inside a character.
            let [position, kind, job_id, text] =
                fields.map(|field| String::from_utf8_lossy(&field).into_owned());
            Event {
                position,
                kind,
                job_id,
                text,
            }
        });
        Ok(Self {
            events: events.collect(),
            has_more,
        })
    }
}

/// Returns the command that reads a [`Page`]. It begins after an event's position, or at a time in milliseconds.
pub(crate) fn command(stream: &str, after: &str, count: usize) -> Cmd {
    let mut command = redis::cmd("EVAL");
    command
        .arg(concat!(
            include_str!("ends.lua"),
            include_str!("events.lua")
        ))
        .arg(1)
        .arg(stream);
    command
        .arg(next_position(after))
        .arg(count)
        .arg(MAX_TEXT / 2);
    command
}

/// Reads the new events of one stream. Hundreds may work side by side, because most need only one short page.
pub(crate) struct Reader {
    stream: String,
    page_size: usize,
    is_first_page: bool,
    permit: Option<SemaphorePermit<'static>>,
}

impl Reader {
    pub(crate) fn new(stream: String, page_size: usize) -> Self {
        Self {
            stream,
            page_size,
            is_first_page: true,
            permit: None,
        }
    }

    pub(crate) async fn next(
        &mut self,
        connection: &mut Connection,
        after: &str,
    ) -> RedisResult<Page> {
        if std::mem::take(&mut self.is_first_page) {
            return read(connection, &self.stream, after, FIRST_PAGE).await;
        }
        if self.permit.is_none() {
            self.permit = LONG_READS.acquire().await.ok();
        }
        read(connection, &self.stream, after, self.page_size).await
    }
}

/// Reads the same page as [`command`].
async fn read(
    connection: &mut Connection,
    stream: &str,
    after: &str,
    count: usize,
) -> RedisResult<Page> {
    if !is_small(connection, stream).await? {
        return command(stream, after, count).query_async(connection).await;
    }
    // A huge event may arrive between the two commands. Then the limit for replies fails this read, and the next one
    // uses the script.
    let mut range = redis::cmd("XRANGE");
    range.arg(stream).arg(next_position(after)).arg("+");
    range.arg("COUNT").arg(count);
    let entries: Vec<Entry> = range.query_async(connection).await?;
    Ok(Page {
        has_more: entries.len() == count,
        events: entries.into_iter().map(Event::from_entry).collect(),
    })
}

/// Returns whether the whole stream is known to fit into the agent's memory.
async fn is_small(connection: &mut Connection, stream: &str) -> RedisResult<bool> {
    let mut usage = redis::cmd("MEMORY");
    usage.arg("USAGE").arg(stream).arg("SAMPLES").arg(0);
    match usage.query_async::<Option<usize>>(connection).await {
        Ok(bytes) => Ok(bytes.unwrap_or(0) <= limits::stream_bytes()),
        Err(error) => {
            let refusal = classify(&error);
            if !matches!(refusal.kind, ErrorKind::NoPermission | ErrorKind::Protocol) {
                return Err(error);
            }
            tracing::trace!(%refusal, "reads events with the script: their size is unknown");
            Ok(false)
        }
    }
}

/// Returns the first position after an event, because Redis before 6.2 has no exclusive ranges. A time stays as it is.
fn next_position(after: &str) -> String {
    if let Some((time, sequence)) = after.split_once('-')
        && let Ok(sequence) = sequence.parse::<u64>()
    {
        format!("{time}-{}", sequence.saturating_add(1))
    } else {
        after.to_owned()
    }
}
