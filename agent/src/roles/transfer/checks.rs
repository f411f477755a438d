//! Checks the servers before a move writes data.
//!
//! A move takes jobs out of their queues before the new server has them. A missing permission or a full server would
//! strand them there, so the move finds such problems first, and names the fix.

use cabloy_model::names::QUEUE_ROLE;
use cabloy_redlock::ErrorKind;
use redis::{RedisResult, Value};

use super::server::{Error, OpenServer, command, script};
use crate::redis::error::{Detail, NodeError, classify};
use crate::redis::info::Info;
use crate::redis::server_requirements::{Requirements, check_server};

/// Commands that a move of jobs needs on both servers. The index of a group is the number of their arguments.
const COMMANDS: [&str; 5] = [
    "TIME",
    "EXISTS GET HGETALL HLEN INCR LLEN PERSIST PTTL SCAN SCARD SMEMBERS TYPE UNLINK ZCARD",
    "EVAL HDEL HEXISTS HGET HMGET HSCAN HSTRLEN LINDEX LPUSH PEXPIRE RENAME RPUSH SADD SET \
     SREM SSCAN ZREM ZSCAN ZSCORE",
    "HINCRBY HSET LRANGE LREM ZADD ZCOUNT ZRANGE",
    "LINSERT XADD",
];

/// Checks that a server accepts all commands of a move. `scratch` is a key that nothing else uses.
pub(crate) async fn check_commands(server: &OpenServer, scratch: &str) -> Result<(), Error> {
    let mut pipe = redis::pipe();
    let mut names = Vec::new();
    for (arguments, group) in COMMANDS.iter().enumerate() {
        for name in group.split(' ') {
            // Redis checks the permission before it reads the arguments.
            pipe.cmd(name).arg(vec![scratch; arguments]);
            names.push(name);
        }
    }
    pipe.cmd("UNLINK").arg(scratch);
    let answers: Vec<RedisResult<Value>> = server.query_all(pipe.ignore_errors()).await?;
    let mut refused = Vec::new();
    for (name, answer) in names.iter().zip(answers) {
        let Err(error) = answer.map_err(|error| classify(&error)) else {
            continue;
        };
        if matches!(error.detail, Detail::DeniedCommand | Detail::UnknownCommand) {
            refused.push(format!("+{}", name.to_lowercase()));
        } else if error.kind == ErrorKind::NoPermission {
            let keys = scratch.split("cabloy-agent:").next().unwrap_or_default();
            refused.push(format!("~{keys}*"));
        }
    }
    refused.sort();
    refused.dedup();
    if refused.is_empty() {
        return Ok(());
    }
    let address = server.address();
    let refused = refused.join(" ");
    Err(Error::CheckFailed(format!(
        "{address} refuses what the move needs: allow {refused}"
    )))
}

/// Finds out whether two addresses lead to one server, by a marker key that it writes to the new one. Returns the key's
/// value, or `None` if the old server has it too.
pub(crate) async fn write_marker(
    from: &OpenServer,
    to: &OpenServer,
    key: &str,
) -> Result<Option<String>, Error> {
    // All agents of a move use the first value. The key never expires, so it cannot vanish before a slow server
    // answers. `PERSIST` comes first so that this works on a full server: once a script has made a write that needs no
    // memory, Redis also allows its other writes.
    let code = "redis.call('PERSIST', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1], 'NX')
return redis.call('GET', KEYS[1])";
    let new = uuid::Uuid::new_v4().to_string();
    let value: String = to.query(script(code, &[key]).arg(new)).await?;
    let read =
        async |server: &OpenServer| server.query::<Option<String>>(&command("GET", key)).await;
    if read(from).await?.as_ref() == Some(&value) {
        Ok(None)
    } else if read(to).await?.as_ref() == Some(&value) {
        Ok(Some(value))
    } else {
        let reason = "it has lost a key that was just written".to_owned();
        Err(Error::Refused(to.address(), reason))
    }
}

/// Returns what a server with jobs must offer. `root` is the start of their keys.
fn requirements(root: &str) -> Requirements {
    Requirements {
        prefix: Some(root.to_owned()),
        ..Requirements::of_role(QUEUE_ROLE, None)
    }
}

/// Tests the server that receives jobs, as its edit was tested. That test may have been skipped.
pub(crate) async fn check_receiver(server: &OpenServer, root: &str) -> Result<(), Error> {
    match Box::pin(check_server(&server.master, &requirements(root))).await {
        Ok(_) => Ok(()),
        Err(error) if error.kind == ErrorKind::Protocol => {
            Err(cannot_take_jobs(&server.address(), &error))
        }
        Err(error) => Err(server.refusal(error)),
    }
}

fn cannot_take_jobs(address: &str, error: &NodeError) -> Error {
    Error::CheckFailed(format!("{address} cannot take jobs: {}", error.message))
}

/// Memory, eviction policy and replicas of the new server.
#[derive(Debug)]
pub(crate) struct Capacity {
    pub(crate) address: String,
    pub(crate) info: Info,
}

impl Capacity {
    pub(crate) async fn read(server: &OpenServer) -> Result<Self, Error> {
        Ok(Self {
            address: server.address(),
            info: server.with_address(Info::read(&server.connection).await)?,
        })
    }

    pub(crate) fn has_limit(&self) -> bool {
        self.info.free_memory.is_some()
    }

    /// Checks that the server keeps jobs of this size in bytes. Returns a warning if it hides its policy.
    pub(crate) fn check(&self, needed: u64) -> Result<Option<String>, Error> {
        let Self { address, info } = self;
        requirements("")
            .check_policy(info)
            .map_err(|error| cannot_take_jobs(address, &error))?;
        match (&info.policy, info.free_memory) {
            (_, Some(free)) if free < needed => Err(Error::CheckFailed(format!(
                "{address} has {} MB of free memory, and the jobs need about {} MB: raise its \
                 maxmemory",
                free / 1_000_000,
                needed.div_ceil(1_000_000),
            ))),
            (None, _) => Ok(Some(format!(
                "{address} hides its maxmemory-policy: make sure that it is noeviction"
            ))),
            _ => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn checked() -> BTreeSet<&'static str> {
        COMMANDS.iter().flat_map(|group| group.split(' ')).collect()
    }

    #[test]
    fn each_command_of_the_scripts_for_jobs_is_checked() {
        let scripts = [
            include_str!("value.lua"),
            include_str!("../moves/lease.lua"),
            concat!(
                include_str!("../../bullmq/paused.lua"),
                include_str!("../moves/prepare.lua")
            ),
            include_str!("../moves/take.lua"),
            concat!(
                include_str!("../../bullmq/paused.lua"),
                include_str!("../moves/put.lua")
            ),
        ];
        let is_command =
            |word: &&str| word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_uppercase());
        let words = scripts.iter().flat_map(|script| script.split('\''));
        let used: BTreeSet<_> = words.filter(is_command).collect();
        let others: Vec<_> = used.difference(&checked()).copied().collect();
        // No job has a key that is a string. `MEMORY`, `HPTTL`, `HPEXPIRE` and `XRANGE` may fail. The others are options.
        assert_eq!(
            others,
            [
                "BEFORE",
                "COUNT",
                "FIELDS",
                "HPEXPIRE",
                "HPTTL",
                "MAXLEN",
                "MEMORY",
                "SAMPLES",
                "STRLEN",
                "USAGE",
                "WITHSCORES",
                "XRANGE"
            ]
        );
    }

    #[test]
    fn a_server_that_may_evict_or_lacks_memory_gets_no_jobs() {
        let check = |info: &str, needed| {
            let checked = Capacity {
                address: "new".into(),
                info: Info::parse(info),
            }
            .check(needed);
            checked.map_err(|error| error.to_string())
        };
        let limited =
            "maxmemory_policy:volatile-lru\r\nmaxmemory:9000000\r\nused_memory:2000000\r\n";
        assert_eq!(check(limited, 7_000_000), Ok(None));
        assert_eq!(
            check(limited, 7_000_001).unwrap_err(),
            "new has 7 MB of free memory, and the jobs need about 8 MB: raise its maxmemory"
        );
        let unlimited = "maxmemory_policy:noeviction\r\nmaxmemory:0\r\nused_memory:1\r\n";
        assert_eq!(check(unlimited, u64::MAX), Ok(None));
        assert!(check("maxmemory_policy:allkeys-lfu", 0).is_err());
        assert!(check("", 1).unwrap().unwrap().contains("hides"));
    }
}
