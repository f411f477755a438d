//! Reads and copies keys that are too big for one command.
//!
//! Redis serves nobody else while it runs a command. So the agent reads such a key in pieces of about 256 KiB, and
//! writes them to a temporary key on the other server.

use redis::Cmd;

use super::dumps;
use super::pieces::{MAX_ELEMENTS, PIECE_BYTES, Pieces};
use super::server::{Error, OpenServer, command, script};
use super::streams::{Part, StreamReader, name_permissions};

/// Time after which a server forgets the copy of an agent that has died, in milliseconds.
pub(crate) const COPY_TTL_MS: u64 = 3_600_000;

/// Returns the times to live of the fields in ARGV, if any has one.
const READ_TTLS: &str =
    "local ttls = field_ttls(KEYS[1], ARGV, 1) return ttls and cmsgpack.pack(ttls) or false";

/// Applies them, and returns whether the server could.
const WRITE_TTLS: &str = "return expire_fields(KEYS[1], cmsgpack.unpack(ARGV[1])) and 1 or 0";

/// Type of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    String,
    List,
    Set,
    Hash,
    SortedSet,
    Stream,
    /// Type of a module, or a stream whose parts the user may not read.
    Dump,
}

/// Names of the commands for a key whose pieces are plain elements.
#[derive(Clone, Copy)]
struct Commands {
    read_piece: &'static str,
    add_piece: &'static str,
    count: &'static str,
}

/// Start of the next elements.
#[derive(Clone)]
enum Position {
    Cursor(u64),
    /// A scan returns at least a whole bucket of the hash table. If that is too large, its entries are read one by one,
    /// in the order of their digests.
    InBucket {
        cursor: u64,
        after: String,
    },
}

/// What is left to read.
enum Source {
    /// The position is `None` after the last piece.
    Elements(Commands, Option<Position>),
    Stream(StreamReader),
    Dump(Option<Vec<u8>>),
}

/// Position in a key.
pub(crate) struct Reader<'a> {
    pieces: Pieces<'a>,
    pub(crate) kind: Kind,
    source: Source,
    /// Whether a copied field has lost its time to live, because the other server is too old.
    pub(crate) has_lost_ttl: bool,
}

impl<'a> Reader<'a> {
    /// Returns `None` if the key does not exist.
    pub(crate) async fn open(server: &'a OpenServer, key: &'a [u8]) -> Result<Option<Self>, Error> {
        let pieces = Pieces::new(server, key);
        let elements = |kind, read_piece, add_piece, count| {
            let commands = Commands {
                read_piece,
                add_piece,
                count,
            };
            Some((kind, Source::Elements(commands, Some(Position::Cursor(0)))))
        };
        let opened = match &*server.query::<String>(&command("TYPE", key)).await? {
            "none" => None,
            "string" => elements(Kind::String, "GETRANGE", "APPEND", "STRLEN"),
            "list" => elements(Kind::List, "LRANGE", "RPUSH", "LLEN"),
            "set" => elements(Kind::Set, "SSCAN", "SADD", "SCARD"),
            "hash" => elements(Kind::Hash, "HSCAN", "HSET", "HLEN"),
            "zset" => elements(Kind::SortedSet, "ZSCAN", "ZADD", "ZCARD"),
            "stream" => open_stream(&pieces).await?,
            _ => open_dump(&pieces).await?,
        };
        Ok(opened.map(|(kind, source)| Self {
            pieces,
            kind,
            source,
            has_lost_ttl: false,
        }))
    }

    /// Returns the next elements. Fields and members of sorted sets are followed by their values.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Vec<u8>>>, Error> {
        let pieces = &mut self.pieces;
        match &mut self.source {
            Source::Elements(_, None) => Ok(None),
            Source::Elements(commands, Some(position)) => {
                let commands = *commands;
                let (piece, next) = match position {
                    Position::Cursor(cursor) => {
                        read_elements(pieces, self.kind, commands, *cursor).await?
                    }
                    Position::InBucket { cursor, after } => {
                        read_entry(pieces, commands, *cursor, after).await?
                    }
                };
                self.source = Source::Elements(commands, next);
                Ok(Some(piece))
            }
            Source::Stream(stream) => Ok(stream.next(pieces).await?.map(Part::into_elements)),
            Source::Dump(dump) => Ok(dump.take().map(|dump| vec![dump])),
        }
    }

    /// Appends the next elements to `copy` on the server `to`, where it expires unless the caller renames it. Returns
    /// false if there were none left.
    pub(crate) async fn copy_piece(&mut self, to: &OpenServer, copy: &[u8]) -> Result<bool, Error> {
        if matches!(&self.source, Source::Stream(stream) if stream.needs_dump()) {
            self.source = Source::Dump(dumps::read(&self.pieces).await?);
        }
        match &mut self.source {
            Source::Elements(commands, _) => {
                let add_piece = commands.add_piece;
                let Some(piece) = self.next().await? else {
                    return Ok(false);
                };
                self.write_elements(add_piece, piece, to, copy).await?;
            }
            Source::Stream(stream) => {
                let Some(part) = stream.next(&mut self.pieces).await? else {
                    return Ok(false);
                };
                let mut write = redis::pipe();
                part.add_writes(&mut write, copy);
                write.cmd("PEXPIRE").arg(copy).arg(COPY_TTL_MS);
                let written = to.query_all::<()>(&write).await;
                written.map_err(|error| name_permissions(error, to))?;
                part.write_counters(to, copy).await?;
            }
            Source::Dump(dump) => {
                let Some(dump) = dump.take() else {
                    return Ok(false);
                };
                dumps::restore(to, copy, COPY_TTL_MS, &dump).await?;
            }
        }
        Ok(true)
    }

    async fn write_elements(
        &mut self,
        add_piece: &str,
        mut piece: Vec<Vec<u8>>,
        to: &OpenServer,
        copy: &[u8],
    ) -> Result<(), Error> {
        if piece.is_empty() {
            return Ok(());
        }
        if self.kind == Kind::SortedSet {
            // `ZSCAN` returns each member before its score, and `ZADD` takes the score first.
            piece.reverse();
        }
        let mut write = redis::pipe();
        write.cmd(add_piece).arg(copy).arg(&piece);
        write.cmd("PEXPIRE").arg(copy).arg(COPY_TTL_MS);
        to.query_all::<()>(&write).await?;
        if self.kind == Kind::Hash {
            self.copy_ttls(&piece, to, copy).await?;
        }
        Ok(())
    }

    async fn copy_ttls(
        &mut self,
        piece: &[Vec<u8>],
        to: &OpenServer,
        copy: &[u8],
    ) -> Result<(), Error> {
        let fields: Vec<_> = piece.iter().step_by(2).collect();
        for fields in fields.chunks(MAX_ELEMENTS) {
            let mut read = script(READ_TTLS, &[self.pieces.key]);
            let ttls: Option<Vec<u8>> = self.pieces.server.query(read.arg(fields)).await?;
            if let Some(ttls) = ttls {
                let mut write = script(WRITE_TTLS, &[copy]);
                let is_written: bool = to.query(write.arg(ttls)).await?;
                self.has_lost_ttl |= !is_written;
            }
        }
        Ok(())
    }

    /// Returns a command whose answer is the same for the key and for a whole copy.
    pub(crate) fn size(&self, key: &[u8]) -> Cmd {
        match &self.source {
            Source::Elements(commands, _) => command(commands.count, key),
            Source::Stream(_) | Source::Dump(_) => command("EXISTS", key),
        }
    }
}

/// Falls back to a dump if the user may not read the parts, so that only a big stream needs further permissions.
async fn open_stream(pieces: &Pieces<'_>) -> Result<Option<(Kind, Source)>, Error> {
    match StreamReader::open(pieces).await {
        Err(denial @ Error::Uncopyable(_)) => match open_dump(pieces).await {
            Err(error) if error.why_uncopyable().is_some() => Err(denial),
            opened => opened,
        },
        opened => Ok(opened?.map(|stream| (Kind::Stream, Source::Stream(stream)))),
    }
}

async fn open_dump(pieces: &Pieces<'_>) -> Result<Option<(Kind, Source)>, Error> {
    let dump = dumps::read(pieces).await?;
    Ok(dump.map(|dump| (Kind::Dump, Source::Dump(Some(dump)))))
}

/// Elements, and the next position unless they are the last ones.
type Piece = (Vec<Vec<u8>>, Option<Position>);

async fn read_elements(
    pieces: &mut Pieces<'_>,
    kind: Kind,
    commands: Commands,
    cursor: u64,
) -> Result<Piece, Error> {
    let read_piece = commands.read_piece;
    let after = move |count: usize| cursor + count as u64;
    let range = move |count: usize| (cursor, after(count) - 1);
    if kind == Kind::String {
        let mut read = command(read_piece, pieces.key);
        let bytes: Vec<u8> = pieces.server.query(read.arg(range(PIECE_BYTES))).await?;
        let next = (bytes.len() == PIECE_BYTES).then(|| Position::Cursor(after(PIECE_BYTES)));
        Ok((vec![bytes], next))
    } else if kind == Kind::List {
        let (piece, count): (Vec<Vec<u8>>, _) = pieces.read_next(read_piece, range).await?;
        let next = (piece.len() == count).then(|| Position::Cursor(after(count)));
        Ok((piece, next))
    } else {
        let scan = move |count: usize| (cursor, "COUNT", count);
        match pieces.read_next(read_piece, scan).await {
            Ok(((next, piece), _)) => Ok((piece, after_scan(next))),
            Err(Error::TooLarge(..)) => read_entry(pieces, commands, cursor, "").await,
            Err(error) => Err(error),
        }
    }
}

/// Reads the next entry of a bucket. The piece is empty if none is left.
async fn read_entry(
    pieces: &Pieces<'_>,
    commands: Commands,
    cursor: u64,
    after: &str,
) -> Result<Piece, Error> {
    let arguments = (cursor, "COUNT", 1, "AFTER", after);
    let (next, entry, digest): (u64, _, Option<String>) =
        pieces.read(commands.read_piece, arguments).await?;
    let position = match digest {
        Some(after) => Some(Position::InBucket { cursor, after }),
        None => after_scan(next),
    };
    Ok((entry, position))
}

fn after_scan(cursor: u64) -> Option<Position> {
    (cursor != 0).then_some(Position::Cursor(cursor))
}
