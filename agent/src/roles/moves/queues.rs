//! Finds the queues on the old server, counts their jobs, and prepares the same queues on the new one.
//!
//! The agent does not know the names of the app's queues, so it scans for them. Before jobs arrive, each queue on the
//! new server needs the counter of job IDs and the settings of the old one.

use std::collections::BTreeMap;

use cabloy_model::enums::Framework;
use futures::future::try_join_all;

use super::Mover;
use crate::bullmq::finder::QueueFinder;
use crate::bullmq::version::BullMqVersion;
use crate::redis::concurrently;
use crate::roles::transfer::server::{Error, OpenServer, command, script};
use crate::roles::transfer::{RETENTION, millis};

/// States that move, in their order, and whether they are lists. A repeatable job must be there before its tick runs,
/// and a parent before its children. Active jobs move if their workers have died.
pub(super) const STATES: [(&str, bool); 8] = [
    ("repeat", false),
    ("waiting-children", false),
    ("wait", true),
    ("paused", true),
    ("prioritized", false),
    ("active", true),
    ("delayed", false),
    ("failed", false),
];

/// Maximum number of a queue's repeatable jobs that the estimate of its native schedules reads.
const MAX_SCHEDULES: usize = 1_000;

/// Number of jobs of a state whose size is read.
const SAMPLES: u64 = 5;

/// Memory that a job needs on the new server beside its data, in bytes.
const JOB_OVERHEAD: u64 = 500;

/// Name of a queue's key for [`NOTE_PASSED_ON`].
pub(super) const PASSED_ON: &str = "cabloy-agent:settings";

/// Records on the old server which settings a move has passed on, if they pause or limit the queue. The old server
/// keeps these settings. If the app returns, `prepare.lua` needs the record to know that the app has resumed the queue
/// on the other server.
///
/// `UNLINK` comes first so that this works on a full server: once a script has made a write that needs no memory, Redis
/// also allows its other writes.
const NOTE_PASSED_ON: &str = "local settings = by_name({unpack(ARGV, 2)})
redis.call('UNLINK', KEYS[1])
if settings.paused or settings.concurrency or settings.max then
  redis.call('SET', KEYS[1], cmsgpack.pack(settings, tonumber(ARGV[1])))
end";

/// Fields of a hash with their values.
pub(super) type Fields = Vec<(Vec<u8>, Vec<u8>)>;

/// Queue on the old server.
#[derive(Debug)]
pub(super) struct Queue {
    pub(super) name: String,
    /// Number of members of each of the [`STATES`].
    pub(super) counts: Vec<u64>,
    /// Approximate number of jobs that have to move.
    pub(super) left: u64,
    /// Last job ID that `BullMQ` has generated.
    counter: u64,
    /// Its hash `meta`.
    settings: BTreeMap<Vec<u8>, Vec<u8>>,
    /// Whether it has the key `meta-paused`, from which Bull reads a pause.
    is_paused_by_bull: bool,
}

/// Queues of an app on the old server.
#[derive(Debug)]
pub(super) struct Queues {
    /// Start of all keys, with its colon.
    pub(super) root: String,
    pub(super) version: BullMqVersion,
    /// Major version of `BullMQ` for the scripts. 0 if the app may have any.
    pub(super) major: u8,
    pub(super) finder: QueueFinder,
    /// Settings that the new server has seen, by queue.
    prepared: BTreeMap<String, BTreeMap<Vec<u8>, Vec<u8>>>,
}

impl Queues {
    pub(super) fn new(prefix: &str, framework: Framework) -> Self {
        let version = BullMqVersion::of(framework);
        Self {
            major: if framework == Framework::Generic {
                0
            } else {
                version.number()
            },
            root: format!("{prefix}:"),
            version,
            finder: QueueFinder::of_all(prefix),
            prepared: BTreeMap::new(),
        }
    }

    fn key(&self, queue: &str, name: &str) -> String {
        format!("{}{queue}:{name}", self.root)
    }

    async fn read(&self, from: &OpenServer, name: String) -> Result<Queue, Error> {
        let count = async |(state, is_list)| {
            let count = command(
                if is_list { "LLEN" } else { "ZCARD" },
                self.key(&name, state),
            );
            Ok::<u64, Error>(from.read(&count).await?.unwrap_or_default())
        };
        let mut repeat = command("ZRANGE", self.key(&name, "repeat"));
        let id = command("GET", self.key(&name, "id"));
        let meta = command("HGETALL", self.key(&name, "meta"));
        let bull_pause = command("EXISTS", self.key(&name, "meta-paused"));
        let (counts, counter, settings, is_paused_by_bull, members) = tokio::try_join!(
            try_join_all(STATES.map(count)),
            from.read::<Option<Vec<u8>>>(&id),
            from.read(&meta),
            from.query::<bool>(&bull_pause),
            from.read::<Vec<Vec<u8>>>(repeat.arg(0).arg(MAX_SCHEDULES - 1)),
        )?;
        let native = members
            .iter()
            .flatten()
            .map(|member| String::from_utf8_lossy(member))
            .filter(|member| self.version.is_native(&name, member))
            .count();
        let counter = counter
            .flatten()
            .and_then(|bytes| String::from_utf8(bytes).ok());
        // The first state, `repeat`, has no jobs. The next job of each native schedule stays on the old server.
        let jobs: u64 = counts[1..].iter().sum();
        Ok(Queue {
            left: jobs.saturating_sub(native as u64),
            counts,
            counter: counter
                .and_then(|text| text.parse().ok())
                .unwrap_or_default(),
            settings: settings.unwrap_or_default(),
            is_paused_by_bull,
            name,
        })
    }

    /// Returns about how many bytes the jobs of a queue need on the new server.
    async fn size(&self, from: &OpenServer, queue: &Queue) -> Result<u64, Error> {
        let Queue { name, counts, .. } = queue;
        let mut bytes = 0;
        let states = STATES.iter().zip(counts).skip(1);
        for ((state, is_list), count) in states.filter(|(_, count)| **count > 0) {
            let sample = async |number: u64| {
                let index = (count - 1) * number / (SAMPLES - 1);
                let mut at = command(
                    if *is_list { "LRANGE" } else { "ZRANGE" },
                    self.key(name, state),
                );
                let ids: Vec<Vec<u8>> = from.query(at.arg(index).arg(index)).await?;
                let job = self.key(name, &String::from_utf8_lossy(&ids.concat()));
                let size = from.read(command("HSTRLEN", job).arg("data")).await?;
                Ok::<u64, Error>(size.unwrap_or_default())
            };
            let mut sizes = try_join_all((0..SAMPLES).map(sample)).await?;
            // Use the median: one huge job must not make the move wait for memory that it does not need.
            sizes.sort_unstable();
            bytes += count * (sizes[sizes.len() / 2] + JOB_OVERHEAD);
        }
        Ok(bytes)
    }

    /// Runs `prepare.lua`, which remembers the settings in `settings_key`.
    async fn prepare(
        &self,
        (from, to): (&OpenServer, &OpenServer),
        queue: &Queue,
        settings_key: String,
    ) -> Result<(), Error> {
        let passed_on = self.key(&queue.name, PASSED_ON);
        // A queue of Bull has no setting but its pause.
        let has_data = !queue.settings.is_empty()
            || queue.counter > 0
            || from.query(&command("EXISTS", &passed_on)).await?;
        let mut call = script(
            concat!(
                include_str!("../../bullmq/paused.lua"),
                include_str!("prepare.lua")
            ),
            &[&settings_key, &passed_on],
        );
        call.arg(millis(RETENTION)).arg(self.major);
        call.arg(self.key(&queue.name, ""));
        call.arg((queue.counter, queue.is_paused_by_bull, has_data));
        to.query::<()>(call.arg(&queue.settings)).await?;
        let mut note = script(NOTE_PASSED_ON, &[passed_on]);
        from.query(note.arg(queue.counter).arg(&queue.settings))
            .await
    }
}

impl Mover {
    /// Searches all keys for further queues, and reads all queues.
    pub(super) async fn read_queues(
        &mut self,
        from: &OpenServer,
        queues: &mut Queues,
    ) -> Result<Vec<Queue>, Error> {
        let mut connection = from.connection.clone();
        let mut is_last = false;
        while !is_last {
            self.renew_lease().await?;
            is_last = from.with_address(queues.finder.step(&mut connection).await)?;
        }
        let queues = &*queues;
        let names = queues.finder.names().iter();
        let reads = concurrently::run(names.map(|name| queues.read(from, name.clone())));
        self.collect_with_lease(reads).await
    }

    /// Returns about how many bytes all jobs need on the new server.
    pub(super) async fn needed_memory(
        &mut self,
        from: &OpenServer,
        queues: &Queues,
        found: &[Queue],
    ) -> Result<u64, Error> {
        let sizes = concurrently::run(found.iter().map(|queue| queues.size(from, queue)));
        Ok(self.collect_with_lease(sizes).await?.into_iter().sum())
    }

    /// Copies counters of new queues, and settings that have changed.
    pub(super) async fn prepare(
        &mut self,
        servers: (&OpenServer, &OpenServer),
        queues: &mut Queues,
        found: &[Queue],
    ) -> Result<(), Error> {
        let changed: Vec<_> = found
            .iter()
            .filter(|queue| queues.prepared.get(&queue.name) != Some(&queue.settings))
            .collect();
        let key_start = self.key("queue");
        let steps =
            concurrently::run(changed.iter().map(|queue| {
                queues.prepare(servers, queue, format!("{key_start} {}", queue.name))
            }));
        self.collect_with_lease(steps).await?;
        for Queue { name, settings, .. } in changed {
            queues.prepared.insert(name.clone(), settings.clone());
        }
        Ok(())
    }
}
