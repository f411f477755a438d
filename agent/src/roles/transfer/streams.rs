//! Reads a stream in parts, and builds the same stream from them on a server of any version.
//!
//! `XCLAIM` makes only an existing entry pending, but an entry stays pending after the app has trimmed it. So the groups
//! come first, while the copy is empty: each pending ID gets a placeholder, which is claimed and trimmed. The real
//! entries follow. Consumers lose only their idle time, which no command sets.

use redis::Pipeline;

use super::pieces::{MAX_ELEMENTS, Pieces};
use super::server::{Error, OpenServer};
use crate::log::OrLog as _;

/// Permissions that only the copy of a stream in parts needs. An error names all of them, so that the user need not add
/// one after each failed attempt.
const PERMISSIONS: &str = "+xinfo +xpending +xgroup +xreadgroup +xclaim +xsetid";

/// ID before that of any entry.
const NO_ID: &str = "0-0";

/// For how many seconds `XADD IDMP` remembers an ID by default, and how many IDs.
const DEFAULT_IDEMPOTENCY: (u64, u64) = (100, 100);

/// What `XINFO STREAM` says about a stream.
#[derive(Clone)]
pub(super) struct Head {
    last_id: String,
    /// Number of added entries, and the highest deleted ID. Since Redis 7.0.
    counters: Option<(u64, String)>,
    /// Whether the stream has IDs or settings by which `XADD IDMP` drops a repeated entry. Since Redis 8.6.
    uses_idempotency: bool,
}

impl Head {
    async fn read(pieces: &Pieces<'_>) -> Result<Option<Self>, Error> {
        type Number = Option<u64>;
        type Fields = (String, Number, Option<String>, Number, Number, Number);
        let mut rows: Vec<Fields> = pieces.read("XINFO", "STREAM").await?;
        let Some((last_id, added, deleted_id, seconds, count, producers)) = rows.pop() else {
            return Ok(None);
        };
        Ok(Some(Self {
            last_id,
            counters: added.zip(deleted_id),
            uses_idempotency: producers.is_some_and(|producers| producers > 0)
                || seconds
                    .zip(count)
                    .is_some_and(|settings| settings != DEFAULT_IDEMPOTENCY),
        }))
    }
}

/// Name of a group, its last delivered ID, and since Redis 7.0 the number of entries that it has read.
type Group = (Vec<u8>, String, Option<i64>);

/// ID of a pending entry, its consumer, the milliseconds since its delivery, and the number of its deliveries.
type Pending = (String, Vec<u8>, i64, u64);

/// ID of an entry, and its fields with their values.
type Entry = (String, Vec<Vec<u8>>);

/// Part of a stream, in the order of the copy.
pub(super) enum Part {
    Start,
    Group(Group),
    Consumers(Vec<u8>, Vec<Vec<u8>>),
    Pending(Vec<u8>, Vec<Pending>),
    Entries(Vec<Entry>),
    End(Head, Vec<Group>),
}

/// What the reader returns next. A number is the index of a group, and a text is the first ID.
enum Position {
    Start,
    Group(usize),
    Consumers(usize, Vec<Vec<u8>>),
    Pending(usize, String),
    Entries(String),
    End,
    Done,
}

/// Position in a stream.
pub(super) struct StreamReader {
    head: Head,
    groups: Vec<Group>,
    position: Position,
}

impl StreamReader {
    /// Returns `None` if the stream no longer exists.
    pub(super) async fn open(pieces: &Pieces<'_>) -> Result<Option<Self>, Error> {
        let opened = async {
            let head = Head::read(pieces).await?;
            let groups = pieces.read("XINFO", "GROUPS").await?;
            Ok(head.map(|head| Self {
                head,
                groups,
                position: Position::Start,
            }))
        };
        opened
            .await
            .map_err(|error| name_permissions(error, pieces.server))
    }

    /// Returns whether only a dump keeps all of the stream. No command lists the IDs that `XADD IDMP` remembers.
    pub(super) fn needs_dump(&self) -> bool {
        self.head.uses_idempotency
    }

    pub(super) async fn next(&mut self, pieces: &mut Pieces<'_>) -> Result<Option<Part>, Error> {
        let position = std::mem::replace(&mut self.position, Position::Done);
        let Some((part, next)) = self.read_at(position, pieces).await? else {
            return Ok(None);
        };
        self.position = next;
        Ok(Some(part))
    }

    async fn read_at(
        &self,
        position: Position,
        pieces: &mut Pieces<'_>,
    ) -> Result<Option<(Part, Position)>, Error> {
        let name_of = |group: usize| self.groups[group].0.clone();
        Ok(Some(match position {
            Position::Start => (Part::Start, self.start_of_group(0)),
            Position::Group(group) => {
                let consumers = pieces.read("XINFO", ("CONSUMERS", name_of(group))).await?;
                let part = Part::Group(self.groups[group].clone());
                (part, Position::Consumers(group, consumers))
            }
            Position::Consumers(group, mut consumers) => {
                let rest = consumers.split_off(consumers.len().min(MAX_ELEMENTS));
                let next = if rest.is_empty() {
                    Position::Pending(group, NO_ID.to_owned())
                } else {
                    Position::Consumers(group, rest)
                };
                (Part::Consumers(name_of(group), consumers), next)
            }
            Position::Pending(group, first) => {
                let range = |count| {
                    (
                        name_of(group),
                        first.clone(),
                        self.head.last_id.clone(),
                        count,
                    )
                };
                let (pending, count): (Vec<Pending>, _) =
                    pieces.read_next("XPENDING", range).await?;
                let next = match pending.get(count - 1).and_then(|(id, ..)| id_after(id)) {
                    Some(id) => Position::Pending(group, id),
                    None => self.start_of_group(group + 1),
                };
                (Part::Pending(name_of(group), pending), next)
            }
            Position::Entries(first) => {
                // The app may add entries faster than they are read. So read only up to the last ID that the stream had
                // when the copy started.
                let range = |count| (first.clone(), self.head.last_id.clone(), "COUNT", count);
                let (entries, count): (Vec<Entry>, _) = pieces.read_next("XRANGE", range).await?;
                let next = entries.get(count - 1).and_then(|(id, _)| id_after(id));
                let next = next.map_or(Position::End, Position::Entries);
                (Part::Entries(entries), next)
            }
            Position::End => {
                let part = Part::End(self.head.clone(), self.groups.clone());
                (part, Position::Done)
            }
            Position::Done => return Ok(None),
        }))
    }

    fn start_of_group(&self, group: usize) -> Position {
        if group < self.groups.len() {
            Position::Group(group)
        } else {
            Position::Entries(NO_ID.to_owned())
        }
    }
}

impl Part {
    /// Returns what is the same in a stream and in its copy, on any version and at any time.
    pub(super) fn into_elements(self) -> Vec<Vec<u8>> {
        match self {
            Self::Start => Vec::new(),
            Self::Group((name, last_id, _)) => vec![name, last_id.into_bytes()],
            Self::Consumers(_, names) => names,
            Self::Pending(_, pending) => pending
                .into_iter()
                .flat_map(|(id, consumer, _, deliveries)| {
                    [format!("{id} {deliveries}").into_bytes(), consumer]
                })
                .collect(),
            Self::Entries(entries) => entries
                .into_iter()
                .flat_map(|(id, fields)| std::iter::once(id.into_bytes()).chain(fields))
                .collect(),
            Self::End(head, _) => vec![head.last_id.into_bytes()],
        }
    }

    /// Adds the commands that write this part to `copy`.
    pub(super) fn add_writes(&self, write: &mut Pipeline, copy: &[u8]) {
        let add_placeholder = |write: &mut Pipeline, id: &str| {
            write.cmd("XADD").arg((copy, id, "", ""));
        };
        let remove_placeholders = |write: &mut Pipeline| {
            write.cmd("XTRIM").arg((copy, "MAXLEN", 0));
            write.cmd("XSETID").arg((copy, NO_ID));
        };
        match self {
            Self::Start => {
                add_placeholder(write, "0-1");
                remove_placeholders(write);
            }
            Self::Group((name, last_id, _)) => {
                write.cmd("XGROUP").arg(("CREATE", copy, name, last_id));
            }
            Self::Consumers(group, names) => {
                for name in names {
                    // A read creates its consumer. `XGROUP CREATECONSUMER` needs Redis 6.2.
                    let read = ("GROUP", group, name, "STREAMS", copy, NO_ID);
                    write.cmd("XREADGROUP").arg(read);
                }
            }
            Self::Pending(group, pending) => {
                for (id, consumer, idle_ms, deliveries) in pending {
                    add_placeholder(write, id);
                    // After `XNACK`, an entry has no time of delivery, and any consumer may claim it at once.
                    let delivery = if *idle_ms < 0 {
                        ("TIME", 1)
                    } else {
                        ("IDLE", *idle_ms)
                    };
                    let options = (delivery, "RETRYCOUNT", deliveries, "FORCE", "JUSTID");
                    let claim = (copy, group, consumer, 0, id);
                    write.cmd("XCLAIM").arg(claim).arg(options);
                }
                remove_placeholders(write);
            }
            Self::Entries(entries) => {
                for (id, fields) in entries {
                    write.cmd("XADD").arg((copy, id, fields));
                }
            }
            Self::End(head, _) => {
                write.cmd("XSETID").arg((copy, &head.last_id));
            }
        }
    }

    /// Writes the counters from which Redis 7.0 computes the lag of a group. An earlier server has none, and refuses.
    pub(super) async fn write_counters(&self, to: &OpenServer, copy: &[u8]) -> Result<(), Error> {
        let Self::End(head, groups) = self else {
            return Ok(());
        };
        let Some((added, deleted_id)) = &head.counters else {
            return Ok(());
        };
        let mut write = redis::pipe();
        let counters = ("ENTRIESADDED", added, "MAXDELETEDID", deleted_id);
        write.cmd("XSETID").arg((copy, &head.last_id)).arg(counters);
        for (name, last_id, read) in groups {
            if let Some(read) = read {
                let position = ("SETID", copy, name, last_id, "ENTRIESREAD", read);
                write.cmd("XGROUP").arg(position);
            }
        }
        let answers: Vec<redis::RedisResult<redis::Value>> =
            to.query_all(write.ignore_errors()).await?;
        if let Some(error) = answers.into_iter().find_map(Result::err) {
            tracing::debug!(%error, "copies a stream without its counters");
        }
        Ok(())
    }
}

/// Replaces the refusal of one command by all permissions that a stream needs.
pub(super) fn name_permissions(error: Error, server: &OpenServer) -> Error {
    match error {
        Error::CommandDenied(..) | Error::Uncopyable(_) => {
            Error::lacks_permission(server, PERMISSIONS)
        }
        error => error,
    }
}

/// Returns the next possible ID, if there is one. Ranges can exclude their start only since Redis 6.2.
fn id_after(id: &str) -> Option<String> {
    let (time, sequence) = id.split_once('-')?;
    let time: u64 = time.parse().or_log("parse the ID of an entry")?;
    let sequence: u64 = sequence.parse().or_log("parse the ID of an entry")?;
    Some(match sequence.checked_add(1) {
        Some(next) => format!("{time}-{next}"),
        None => format!("{}-0", time.checked_add(1)?),
    })
}
