//! Scans the old server at the end of a move, and classifies each key.
//!
//! This is the evidence for `done`. So it shares no code with the scripts that move data, and ignores a key only if it
//! knows the key.

use std::collections::BTreeSet;

use cabloy_model::enums::Framework;
use cabloy_model::names::DEFAULT_CONNECTION;
use cabloy_model::role_move::MovedData;

use super::Mover;
use super::queues::PASSED_ON;
use crate::bullmq::scan::Scan;
use crate::bullmq::version::BullMqVersion;
use crate::redis::concurrently;
use crate::roles::transfer::AGENT_INFIX;
use crate::roles::transfer::keys::printable;
use crate::roles::transfer::queue_keys::OpenQueues;
use crate::roles::transfer::server::{Error, OpenServer, command};

/// Number of keys that keep a move open, after which the search ends.
const MAX_FINDINGS: u64 = 1_000;

/// Maximum number of keys that a message names.
const MAX_EXAMPLES: usize = 3;

/// Keys of a queue that hold no work, with their types. A name that ends with a colon is a prefix. The jobs in
/// `delayed` are classified by their own keys.
const BOOKKEEPING: [(&str, &str); 18] = [
    ("id", "string"),
    ("pc", "string"),
    ("meta", "hash"),
    ("meta-paused", "string"),
    ("events", "stream"),
    ("delay", "stream"),
    ("marker", "zset"),
    ("priority", "zset"),
    ("completed", "zset"),
    ("delayed", "zset"),
    ("stalled", "set"),
    ("limiter", "string"),
    ("limiter:", "string"),
    ("limiter:", "hash"),
    ("limiter:", "set"),
    ("metrics:", "hash"),
    ("metrics:", "list"),
    ("de:", "string"),
];

/// Ends of the keys that belong to a job, with their types. `BullMQ` leaves some behind when it removes a job.
const PARTS: [(&str, &str); 6] = [
    (":lock", "string"),
    (":logs", "list"),
    (":dependencies", "set"),
    (":processed", "hash"),
    (":failed", "hash"),
    (":unsuccessful", "zset"),
];

/// What a key on the old server is.
#[derive(Debug)]
enum KeyClass {
    /// The key is gone, has moved, or only has bookkeeping data, such as a counter or the logs of a job.
    Ignorable,
    Completed,
    NativeSchedules(u64),
    /// A worker has the lock of this job.
    Running,
    /// A job or a repeatable job in this queue.
    Unfinished(String),
    Unknown,
}

/// Keys of one class.
#[derive(Debug, Default)]
pub(super) struct Keys {
    pub(super) names: Vec<Vec<u8>>,
}

impl Keys {
    fn add(&mut self, key: &[u8]) {
        self.names.push(key.to_vec());
    }

    pub(super) fn count(&self) -> u64 {
        self.names.len() as u64
    }

    /// Returns the keys for a message, such as `5, such as a, b, c`. `None` if there are none.
    pub(super) fn text(&self) -> Option<String> {
        let first = self.names.iter().take(MAX_EXAMPLES);
        let examples = Vec::from_iter(first.map(|key| printable(key))).join(", ");
        match self.count() {
            0 => None,
            _ if self.names.len() <= MAX_EXAMPLES => Some(examples),
            MAX_FINDINGS.. => Some(format!("{MAX_FINDINGS} or more, such as {examples}")),
            count => Some(format!("{count}, such as {examples}")),
        }
    }
}

/// Keys of the old server, by class.
#[derive(Debug, Default)]
pub(super) struct Audit {
    pub(super) completed: u64,
    pub(super) native_schedules: u64,
    pub(super) running: Keys,
    pub(super) unfinished: Keys,
    pub(super) unknown: Keys,
    /// Queues of the unfinished jobs.
    pub(super) queues: BTreeSet<String>,
}

impl Audit {
    /// Returns the number of keys that keep the move open.
    pub(super) fn blocking_keys(&self) -> u64 {
        self.running.count() + self.unfinished.count() + self.unknown.count()
    }

    fn add(&mut self, key: &[u8], class: KeyClass) {
        match class {
            KeyClass::Ignorable => {}
            KeyClass::Completed => self.completed += 1,
            KeyClass::NativeSchedules(count) => self.native_schedules += count,
            KeyClass::Running => self.running.add(key),
            KeyClass::Unfinished(queue) => {
                self.unfinished.add(key);
                self.queues.insert(queue);
            }
            KeyClass::Unknown => self.unknown.add(key),
        }
    }
}

/// Kind of data that the audit expects, with what it needs to classify a key.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    /// Start of the queues' keys, and their version.
    Jobs(&'a str, BullMqVersion),
    Copies,
}

impl Mover {
    /// Finds the queues of a generic app that no move takes, because the resource can name only one prefix.
    pub(super) async fn find_other_queues(&mut self, from: &OpenServer) -> Result<(), Error> {
        let declared = match &self.spec.data {
            _ if self.spec.unused || self.loaded()?.file.app.framework != Framework::Generic => {
                return Ok(());
            }
            MovedData::Jobs { .. } => self.spec.prefixes(),
            // If the app has no role for its queues, they are in the database of role `default`.
            MovedData::Keys { .. } if self.spec.role == DEFAULT_CONNECTION => {
                self.skipped_prefixes()
            }
            MovedData::Keys { .. } | MovedData::Messages { .. } => return Ok(()),
        };
        let mut search = OpenQueues::default();
        while !search.step(from, &declared).await? {
            self.renew_lease().await?;
        }
        self.details.other_queues = search.found;
        Ok(())
    }

    /// Classifies each key that matches one of the patterns.
    pub(super) async fn audit(
        &mut self,
        (from, to): (&OpenServer, &OpenServer),
        patterns: &[String],
        subject: Subject<'_>,
    ) -> Result<Audit, Error> {
        let records = self.key("copied");
        let mut audit = Audit::default();
        for pattern in patterns {
            let mut scan = Scan::default();
            let mut is_last = false;
            while !is_last && audit.blocking_keys() < MAX_FINDINGS {
                self.renew_lease().await?;
                let mut keys;
                (keys, is_last) = from.scan(&mut scan, pattern).await?;
                if matches!(subject, Subject::Copies) {
                    keys = self.keys_to_copy(from, keys).await?;
                }
                let steps = concurrently::run(
                    keys.iter()
                        .map(|key| classify((from, to), subject, &records, key)),
                );
                let classes = self.collect_with_lease(steps).await?;
                for (key, class) in keys.iter().zip(classes) {
                    audit.add(key, class);
                }
            }
        }
        Ok(audit)
    }
}

/// `records` is the hash on the new server that has each copied key.
async fn classify(
    (from, to): (&OpenServer, &OpenServer),
    subject: Subject<'_>,
    records: &str,
    key: &[u8],
) -> Result<KeyClass, Error> {
    if let Subject::Jobs(root, version) = subject {
        let class = classify_queue_key(from, root, version, key).await?;
        if !matches!(class, KeyClass::Unknown) {
            return Ok(class);
        }
    }
    let is_ignorable = to.query(&command("HEXISTS", (records, key))).await?
        || !from.query::<bool>(&command("EXISTS", key)).await?;
    Ok(if is_ignorable {
        KeyClass::Ignorable
    } else {
        KeyClass::Unknown
    })
}

async fn classify_queue_key(
    server: &OpenServer,
    root: &str,
    version: BullMqVersion,
    key: &[u8],
) -> Result<KeyClass, Error> {
    let Some(rest) = str::from_utf8(key)
        .ok()
        .and_then(|key| key.strip_prefix(root))
    else {
        return Ok(KeyClass::Unknown);
    };
    if let Some(agent_key) = rest.strip_prefix(AGENT_INFIX) {
        let has_jobs = agent_key.starts_with("moving");
        return Ok(if has_jobs {
            KeyClass::Unknown
        } else {
            KeyClass::Ignorable
        });
    }
    let key_type: String = server.query(&command("TYPE", key)).await?;
    if key_type == "none" {
        return Ok(KeyClass::Ignorable);
    }
    // Names of queues and IDs of jobs can both contain colons, so try each colon as the end of the queue's name.
    for (at, _) in rest.match_indices(':') {
        let queue = &rest[..at];
        let name = &rest[at + 1..];
        let in_queue = InQueue {
            server,
            root,
            version,
            queue,
        };
        if let Some(class) = in_queue.classify(name, &key_type).await? {
            return Ok(class);
        }
    }
    // Two kinds of keys hold no job and need no queue: those of `BullMQ`'s relay, and the settings that an earlier move
    // has recorded for a queue that was deleted since.
    let has_no_queue = rest.starts_with(":relay:") || rest.ends_with(PASSED_ON);
    if has_no_queue || is_left_by_worker(server, key, &key_type).await? {
        return Ok(KeyClass::Ignorable);
    }
    Ok(KeyClass::Unknown)
}

/// Returns whether a worker has written this key without a job, maybe after its whole queue was deleted.
async fn is_left_by_worker(server: &OpenServer, key: &[u8], key_type: &str) -> Result<bool, Error> {
    match key_type {
        "string" => Ok(key.ends_with(b":stalled-check")),
        "hash" => {
            let mut read = redis::pipe();
            read.hlen(key)
                .hexists(key, "failedReason")
                .hexists(key, "stacktrace");
            // `BullMQ` 2 stores these two fields for a job that was deleted while it ran.
            Ok(server.query_all::<(u64, bool, bool)>(&read).await? == (2, true, true))
        }
        _ => Ok(false),
    }
}

/// Reads a key as part of a queue.
struct InQueue<'a> {
    server: &'a OpenServer,
    root: &'a str,
    version: BullMqVersion,
    queue: &'a str,
}

impl InQueue<'_> {
    fn key(&self, name: &str) -> String {
        format!("{}{}:{name}", self.root, self.queue)
    }

    async fn has(&self, set: &str, member: &str) -> Result<bool, Error> {
        let mut score = command("ZSCORE", self.key(set));
        let score: Option<Option<String>> = self.server.read(score.arg(member)).await?;
        Ok(score.flatten().is_some())
    }

    /// Returns `None` if the queue has no such key.
    async fn classify(&self, name: &str, key_type: &str) -> Result<Option<KeyClass>, Error> {
        if key_type == "hash" && self.has("completed", name).await? {
            return Ok(Some(KeyClass::Completed));
        }
        let names = [
            "id",
            "meta",
            "events",
            "wait",
            "paused",
            "delayed",
            "repeat",
            "completed",
            "failed",
            "active",
        ];
        let is_queue = command("EXISTS", &names.map(|name| self.key(name))[..]);
        if !self.server.query::<bool>(&is_queue).await? {
            return Ok(None);
        }
        if key_type == "hash"
            && let Some(class) = self.job(name).await?
        {
            return Ok(Some(class));
        }
        if (name, key_type) == ("repeat", "zset") {
            return self.repeatable_jobs().await.map(Some);
        }
        let is_named = |(known, expected_type): &(&str, &str)| {
            *expected_type == key_type
                && (name == *known || known.ends_with(':') && name.starts_with(known))
        };
        let is_part =
            |(end, expected_type): &(&str, &str)| *expected_type == key_type && name.ends_with(end);
        let is_ignorable = name.starts_with(AGENT_INFIX)
            || BOOKKEEPING.iter().any(is_named)
            || PARTS.iter().any(is_part);
        Ok(is_ignorable.then_some(KeyClass::Ignorable))
    }

    /// Classifies a hash that is not a completed job. Returns `None` if it is no job.
    async fn job(&self, id: &str) -> Result<Option<KeyClass>, Error> {
        let member = id.strip_prefix("repeat:");
        if let Some(member) = member
            && self.has("repeat", member).await?
        {
            // The class of the set `repeat` covers this hash.
            return Ok(Some(KeyClass::Ignorable));
        }
        let mut read = redis::pipe();
        read.hexists(self.key(id), "data")
            .hexists(self.key(id), "processedOn");
        read.hget(self.key(id), "rjk")
            .exists(self.key(&format!("{id}:lock")));
        let (is_job, has_run, schedule, is_locked): (bool, bool, Option<String>, bool) =
            self.server.query_all(&read).await?;
        let is_native = member.is_some()
            && self
                .version
                .is_native(self.queue, &schedule.unwrap_or_default());
        Ok(if !is_job {
            None
        } else if is_locked {
            Some(KeyClass::Running)
        } else if is_native && !has_run && self.has("delayed", id).await? {
            Some(KeyClass::Ignorable)
        } else {
            Some(KeyClass::Unfinished(self.queue.to_owned()))
        })
    }

    async fn repeatable_jobs(&self) -> Result<KeyClass, Error> {
        let mut count = 0;
        loop {
            let mut read = command("ZRANGE", self.key("repeat"));
            let members: Vec<Vec<u8>> = self.server.query(read.arg(count).arg(count + 999)).await?;
            let is_native = |member: &Vec<u8>| {
                self.version
                    .is_native(self.queue, &String::from_utf8_lossy(member))
            };
            if members.is_empty() {
                return Ok(KeyClass::NativeSchedules(count));
            } else if !members.iter().all(is_native) {
                return Ok(KeyClass::Unfinished(self.queue.to_owned()));
            }
            count += members.len() as u64;
        }
    }
}
