//! Reads and copies keys that are too big for one command.
//!
//! Redis serves nobody else while it runs a command. So the agent reads such a key in pieces of about 256 KiB, and
//! writes them to a temporary key on the other server.

use redis::Cmd;

use super::server::{Error, OpenServer, command, script};

/// Size of a piece that the reader aims at, in bytes.
const PIECE_BYTES: usize = 256 * 1024;

/// Maximum number of elements in a piece.
const MAX_ELEMENTS: usize = 1_000;

/// Time after which a server forgets the copy of an agent that has died, in milliseconds.
const COPY_TTL_MS: u64 = 3_600_000;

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
}

/// Names of the commands for one type of key.
struct Commands {
    read_piece: &'static str,
    add_piece: &'static str,
    count: &'static str,
}

impl Kind {
    fn commands(self) -> Commands {
        let (read_piece, add_piece, count) = match self {
            Self::String => ("GETRANGE", "APPEND", "STRLEN"),
            Self::List => ("LRANGE", "RPUSH", "LLEN"),
            Self::Set => ("SSCAN", "SADD", "SCARD"),
            Self::Hash => ("HSCAN", "HSET", "HLEN"),
            Self::SortedSet => ("ZSCAN", "ZADD", "ZCARD"),
        };
        Commands {
            read_piece,
            add_piece,
            count,
        }
    }
}

/// Position in a key.
pub(crate) struct Reader<'a> {
    server: &'a OpenServer,
    key: &'a [u8],
    pub(crate) kind: Kind,
    /// `None` after the last piece.
    cursor: Option<u64>,
    /// Number of elements in the next piece. It follows their size.
    count: usize,
    /// Whether a copied field has lost its time to live, because the other server is too old.
    pub(crate) has_lost_ttl: bool,
}

impl<'a> Reader<'a> {
    /// Returns `None` if the key does not exist, or has a type that cannot be copied.
    pub(crate) async fn open(server: &'a OpenServer, key: &'a [u8]) -> Result<Option<Self>, Error> {
        let kind = match &*server.query::<String>(&command("TYPE", key)).await? {
            "string" => Kind::String,
            "list" => Kind::List,
            "set" => Kind::Set,
            "hash" => Kind::Hash,
            "zset" => Kind::SortedSet,
            _ => return Ok(None),
        };
        Ok(Some(Self {
            server,
            key,
            kind,
            cursor: Some(0),
            count: 4,
            has_lost_ttl: false,
        }))
    }

    /// Returns the next elements. Fields and members of sorted sets are followed by their values.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Vec<u8>>>, Error> {
        let Some(cursor) = self.cursor else {
            return Ok(None);
        };
        let mut read = command(self.kind.commands().read_piece, self.key);
        read.arg(cursor);
        let after = |count: usize| cursor + count as u64;
        let piece: Vec<Vec<u8>> = match self.kind {
            Kind::String => {
                let bytes: Vec<u8> = self.server.query(read.arg(after(PIECE_BYTES) - 1)).await?;
                self.cursor = (bytes.len() == PIECE_BYTES).then(|| after(PIECE_BYTES));
                vec![bytes]
            }
            Kind::List => {
                let piece: Vec<_> = self.server.query(read.arg(after(self.count) - 1)).await?;
                self.cursor = (piece.len() == self.count).then(|| after(self.count));
                piece
            }
            Kind::Set | Kind::Hash | Kind::SortedSet => {
                let (next, piece) = self.server.query(read.arg("COUNT").arg(self.count)).await?;
                self.cursor = (next != 0).then_some(next);
                piece
            }
        };
        // Aim at `PIECE_BYTES`, but grow slowly, because later elements may be bigger.
        let bytes: usize = piece.iter().map(Vec::len).sum();
        let fitting = self.count * PIECE_BYTES / bytes.max(1);
        self.count = fitting.clamp(1, MAX_ELEMENTS.min(self.count * 4));
        Ok(Some(piece))
    }

    /// Appends the next elements to `copy` on the server `to`, where it expires unless the caller renames it. Returns
    /// false if there were none left.
    pub(crate) async fn copy_piece(&mut self, to: &OpenServer, copy: &[u8]) -> Result<bool, Error> {
        let Some(mut piece) = self.next().await? else {
            return Ok(false);
        };
        if self.kind == Kind::SortedSet {
            // `ZSCAN` returns each member before its score, and `ZADD` takes the score first.
            piece.reverse();
        }
        if !piece.is_empty() {
            let mut write = redis::pipe();
            write
                .cmd(self.kind.commands().add_piece)
                .arg(copy)
                .arg(&piece);
            write.cmd("PEXPIRE").arg(copy).arg(COPY_TTL_MS);
            to.query_all::<()>(&write).await?;
            if self.kind == Kind::Hash {
                self.copy_ttls(&piece, to, copy).await?;
            }
        }
        Ok(true)
    }

    async fn copy_ttls(
        &mut self,
        piece: &[Vec<u8>],
        to: &OpenServer,
        copy: &[u8],
    ) -> Result<(), Error> {
        let fields: Vec<_> = piece.iter().step_by(2).collect();
        for fields in fields.chunks(MAX_ELEMENTS) {
            let mut read = script(READ_TTLS, &[self.key]);
            let ttls: Option<Vec<u8>> = self.server.query(read.arg(fields)).await?;
            if let Some(ttls) = ttls {
                let mut write = script(WRITE_TTLS, &[copy]);
                let is_written: bool = to.query(write.arg(ttls)).await?;
                self.has_lost_ttl |= !is_written;
            }
        }
        Ok(())
    }

    pub(crate) fn size(&self, key: &[u8]) -> Cmd {
        command(self.kind.commands().count, key)
    }
}
