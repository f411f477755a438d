//! Translates requests to a master into Lua calls, and parses the replies.
//!
//! A master must check and change its state in one atomic step, so each request is a script in `lua/`. All scripts
//! start with `prelude.lua`, which defines their keys and the common part of their replies.

use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use cabloy_redlock::message::{Body, Entry, Incarnation, PutVerdict, Reply, Request};
use cabloy_redlock::node_sets::Epoch;
use cabloy_redlock::record::Record;
use cabloy_redlock::{AgentId, Owner};
use futures::future::try_join_all;
use redis::aio::ConnectionLike;
use redis::{Cmd, FromRedisValue, RedisError, RedisResult, Script, ServerErrorKind, Value};

use crate::redis::dial::Connection;
use cabloy_model::names::KEY_PREFIX;

/// Maximum number of records in one call. A long script blocks all other clients.
const MAX_RECORDS_PER_CALL: usize = 500;

/// Field in the hash of records that is no record: it identifies the seed that the records come from.
const SEED_FIELD: &str = "seed";

/// Defines a script with the common prelude.
macro_rules! script {
    ($name:ident, $file:literal) => {
        static $name: LazyLock<Script> = LazyLock::new(|| {
            Script::new(concat!(
                include_str!("lua/prelude.lua"),
                include_str!("lua/former.lua"),
                include_str!($file)
            ))
        });
    };
}

script!(GRANT, "lua/grant.lua");
script!(RENEW, "lua/renew.lua");
script!(RELEASE, "lua/release.lua");
script!(ASK_FOR_LEASE, "lua/ask.lua");
script!(READ, "lua/read.lua");
script!(PUT, "lua/put.lua");
script!(FINISH, "lua/finish.lua");
script!(PREPARE_SEED, "lua/prepare_seed.lua");
script!(READ_STALE, "lua/read_stale.lua");
script!(OFFER, "lua/offer.lua");
script!(SEED, "lua/seed.lua");
script!(PEEK, "lua/peek.lua");
script!(DELETE, "lua/delete.lua");

/// Keys of an election on every master. All share one hash tag.
#[derive(Clone, Debug)]
pub struct Keys {
    lock: String,
    node: String,
    records: String,
    /// Channel of [`NodeMessage`](cabloy_redlock::message::NodeMessage)s.
    pub wake: String,
    /// First argument of each script: the channel, and the database if messages name it.
    channel_argument: String,
}

impl Keys {
    /// Returns the keys for the cluster `<namespace>/<name>` and one set of masters. Each set has its own keys, even if
    /// it shares masters with another set. The keys of epoch 0 do not contain the epoch.
    #[must_use]
    pub fn new(cluster: &str, epoch: Epoch) -> Self {
        let set = if epoch == 0 {
            String::new()
        } else {
            format!("{epoch}:")
        };
        let key = |name: &str| format!("{KEY_PREFIX}{{{cluster}}}:{set}{name}");
        Self {
            lock: key("lock"),
            node: key("node"),
            records: key("records"),
            wake: key("wake"),
            channel_argument: key("wake"),
        }
    }

    /// Returns the keys for a master whose messages name its database.
    #[must_use]
    pub fn in_database(&self, db: u32) -> Self {
        Self {
            channel_argument: format!("{} {db}", self.wake),
            ..self.clone()
        }
    }

    fn call(&self, script: &Script) -> Cmd {
        let mut call = redis::cmd("EVALSHA");
        call.arg(script.get_hash())
            .arg(3)
            .arg(&self.lock)
            .arg(&self.node)
            .arg(&self.records)
            .arg(&self.channel_argument);
        call
    }

    fn put(&self, token: u64, entries: &[Entry]) -> Cmd {
        let mut call = self.call(&PUT);
        // One argument has a digit for each entry: 1 for a claim.
        let digit = |entry: &Entry| if entry.claim { '1' } else { '0' };
        call.arg(token)
            .arg(entries.iter().map(digit).collect::<String>());
        for Entry { record, claim: _ } in entries {
            call.arg(&record.id).arg(record.encode());
        }
        call
    }
}

/// Request to some or all masters of a set. They share its encoded records.
#[derive(Debug)]
pub struct SharedRequest {
    /// Request of the protocol.
    pub request: Request,
    /// Encoded script calls of a put, and the `Keys::channel_argument` that they contain.
    puts: OnceLock<(String, Vec<Cmd>)>,
}

impl From<Request> for SharedRequest {
    fn from(request: Request) -> Self {
        Self {
            request,
            puts: OnceLock::new(),
        }
    }
}

impl SharedRequest {
    /// Returns whether `other` puts the same records.
    #[must_use]
    pub fn is_same_put(&self, other: &Request) -> bool {
        match (&self.request, other) {
            (
                Request::Put { token, entries },
                Request::Put {
                    token: other_token,
                    entries: other_entries,
                },
            ) => token == other_token && Arc::ptr_eq(entries, other_entries),
            _ => false,
        }
    }
}

/// Returns a command that the scripts need and that the user may not run, if any, the run ID of the server if
/// scripts can read it, and whether the server is full.
///
/// # Errors
/// Returns the error of Redis.
pub async fn check_permissions(
    connection: &Connection,
    keys: &Keys,
) -> RedisResult<(Option<String>, Option<String>, bool)> {
    let test_key = format!("{}:permissions", keys.wake);
    let mut eval = redis::cmd("EVAL");
    eval.arg(include_str!("lua/permissions.lua")).arg(1);
    eval.arg(&test_key)
        .arg(&test_key)
        .query_async(&mut connection.clone())
        .await
}

/// Loads all scripts, so that the first election is not delayed.
///
/// # Errors
/// Returns the error of Redis.
pub async fn load(connection: &Connection) -> RedisResult<()> {
    let scripts = [
        &GRANT,
        &RENEW,
        &RELEASE,
        &ASK_FOR_LEASE,
        &READ,
        &PUT,
        &FINISH,
        &PREPARE_SEED,
        &READ_STALE,
        &SEED,
        &PEEK,
        &DELETE,
    ];
    let load = async |script: &Script| script.load_async(&mut connection.clone()).await;
    try_join_all(scripts.map(|script| load(script))).await?;
    Ok(())
}

/// Executes a request.
///
/// # Errors
/// Returns the error of Redis, or an error if the reply has an unexpected format.
pub async fn run<C: ConnectionLike + Clone>(
    connection: &C,
    keys: &Keys,
    SharedRequest { request, puts }: &SharedRequest,
) -> RedisResult<Reply> {
    if let Request::Put { token, entries } = request {
        let parts = || entries.chunks(MAX_RECORDS_PER_CALL);
        let encode = || parts().map(|part| keys.put(*token, part)).collect();
        let (channel_argument, shared) =
            puts.get_or_init(|| (keys.channel_argument.clone(), encode()));
        // The shared calls name the database of the first master. A master in another database needs its own.
        let unshared = (*channel_argument != keys.channel_argument).then(encode);
        let calls = unshared.as_ref().unwrap_or(shared);
        let parts = calls
            .iter()
            .zip(parts())
            .map(|(call, part)| put(connection, call, part));
        return merge_replies(try_join_all(parts).await?);
    }

    let (script, call) = encode(keys, request)?;
    let (mut reply, body) = parse(invoke(connection, script, &call).await?)?;
    let returns_records = matches!(
        request,
        Request::Read { .. } | Request::Peek { .. } | Request::ReadStale { .. }
    );
    if returns_records && reply.accepted {
        reply.body = Body::Records(records(body)?);
    } else if matches!(request, Request::Finish { .. })
        && matches!(body, Value::Array(values) if !values.is_empty())
    {
        reply.body = Body::Closed;
    }
    Ok(reply)
}

/// Returns the script of a request other than a put, and its call.
fn encode(keys: &Keys, request: &Request) -> RedisResult<(&'static Script, Cmd)> {
    let script: &Script;
    let mut call;
    match request {
        Request::Grant {
            token,
            agent,
            ttl,
            former,
        } => {
            script = &GRANT;
            call = keys.call(script);
            let owner = Owner::Agent {
                agent: AgentId::clone(agent),
                token: *token,
            };
            call.arg(*token)
                .arg(owner.to_string())
                .arg(format!("{agent}:"))
                .arg(millis(*ttl));
            call.arg(former.as_ref().map_or_default(Owner::to_string));
        }
        Request::Renew { token, owner, ttl } => {
            script = &RENEW;
            call = keys.call(script);
            call.arg(*token).arg(owner.to_string()).arg(millis(*ttl));
        }
        Request::Release { owner, publish } => {
            script = &RELEASE;
            call = keys.call(script);
            call.arg(owner.to_string()).arg(u8::from(*publish));
        }
        Request::AskForLease { agent } => {
            script = &ASK_FOR_LEASE;
            call = keys.call(script);
            call.arg(agent.to_string());
        }
        Request::Read { token } => {
            script = &READ;
            call = keys.call(script);
            call.arg(*token);
        }
        Request::Put { .. } => return Err(unexpected("a put has its own calls")),
        Request::Finish { id, result } => {
            script = &FINISH;
            call = keys.call(script);
            call.arg(&**id).arg(&result.nonce).arg(result.encode());
        }
        Request::PrepareSeed { mark } => {
            script = &PREPARE_SEED;
            call = keys.call(script);
            call.arg(&**mark);
        }
        Request::ReadStale { incarnation } => {
            script = &READ_STALE;
            call = keys.call(script);
            call.arg(&*incarnation.run).arg(&*incarnation.mark);
        }
        Request::Seed {
            incarnation,
            promised,
            led,
            records,
        } => {
            script = &SEED;
            call = keys.call(script);
            call.arg(&*incarnation.run)
                .arg(&*incarnation.mark)
                .arg(*promised)
                .arg(u8::from(*led));
            for record in &**records {
                call.arg(&record.id).arg(record.encode());
            }
        }
        Request::Offer { records } => {
            script = &OFFER;
            call = keys.call(script);
            for record in &**records {
                call.arg(&record.id).arg(record.encode());
            }
        }
        Request::Peek { ids } => {
            script = &PEEK;
            call = keys.call(script);
            call.arg(u8::from(ids.is_none()))
                .arg(ids.as_deref().unwrap_or_default());
        }
        Request::Delete { token, seq, ids } => {
            script = &DELETE;
            call = keys.call(script);
            call.arg(*token).arg(*seq).arg(&ids[..]);
        }
    }
    Ok((script, call))
}

/// Executes a script. Loads it if the server has forgotten it since the connection was opened.
async fn invoke<C: ConnectionLike + Clone>(
    connection: &C,
    script: &Script,
    call: &Cmd,
) -> RedisResult<Value> {
    let mut connection = connection.clone();
    match call.query_async(&mut connection).await {
        Err(error) if error.kind() == redis::ErrorKind::Server(ServerErrorKind::NoScript) => {
            script.load_async(&mut connection).await?;
            call.query_async(&mut connection).await
        }
        answer => answer,
    }
}

async fn put<C: ConnectionLike + Clone>(
    connection: &C,
    call: &Cmd,
    entries: &[Entry],
) -> RedisResult<Reply> {
    let (mut reply, body) = parse(invoke(connection, &PUT, call).await?)?;
    if reply.accepted {
        reply.body = Body::Verdicts(verdicts(entries, body)?);
    }
    Ok(reply)
}

/// Merges the replies to the parts of one request. All parts must come from the same incarnation of the server.
fn merge_replies(parts: Vec<Reply>) -> RedisResult<Reply> {
    let mut parts = parts.into_iter();
    let mut all = parts.next().ok_or_else(|| unexpected("no answer"))?;
    let mut verdicts = Vec::new();
    if let Body::Verdicts(first) = std::mem::replace(&mut all.body, Body::Empty) {
        verdicts.extend(first);
    }
    for part in parts {
        if part.incarnation != all.incarnation {
            return Err(unexpected("the node was started again meanwhile"));
        }
        all.accepted &= part.accepted;
        all.promised = all.promised.max(part.promised);
        if let Body::Verdicts(more) = part.body {
            verdicts.extend(more);
        }
    }
    if all.accepted {
        all.body = Body::Verdicts(verdicts);
    }
    Ok(all)
}

fn millis(ttl: Duration) -> u64 {
    u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX)
}

fn unexpected(what: &'static str) -> RedisError {
    (redis::ErrorKind::UnexpectedReturnType, what).into()
}

/// Splits a reply into the common part and the script's own result.
fn parse(answer: Value) -> RedisResult<(Reply, Value)> {
    type CommonReply = (
        bool,
        String,
        String,
        u8,
        u64,
        Option<Vec<u8>>,
        i64,
        u64,
        u64,
        Option<u64>,
        Value,
    );
    let (accepted, run, mark, flags, promised, owner, left, seconds, micros, intact_for, body) =
        CommonReply::from_redis_value(answer)?;
    let owner = owner.map(|value| {
        // `PTTL` is negative for a lock that never expires.
        let left = u64::try_from(left).ok().map(Duration::from_millis);
        (Owner::parse(&String::from_utf8_lossy(&value)), left)
    });
    let reply = Reply {
        incarnation: Incarnation {
            run: run.into(),
            mark: mark.into(),
        },
        intact: flags & 1 != 0,
        intact_for: intact_for.map(Duration::from_secs),
        led: flags & 2 != 0,
        is_full: flags & 4 != 0,
        promised,
        owner,
        time: seconds * 1_000_000 + micros,
        accepted,
        body: Body::Empty,
    };
    Ok((reply, body))
}

fn records(body: Value) -> RedisResult<Vec<Record>> {
    let fields = Vec::<String>::from_redis_value(body)?;
    fields
        .as_chunks::<2>()
        .0
        .iter()
        .filter(|field| field[0] != SEED_FIELD)
        .map(|field| decode(&field[0], &field[1]))
        .collect()
}

/// Returns a verdict for each entry. The script lists only those that it has refused, by index.
fn verdicts(entries: &[Entry], body: Value) -> RedisResult<Vec<PutVerdict>> {
    let mut verdicts = vec![PutVerdict::Stored; entries.len()];
    for refused in Vec::<Value>::from_redis_value(body)? {
        let (index, stored) = <(usize, String)>::from_redis_value(refused)?;
        let entry = entries
            .get(index)
            .ok_or_else(|| unexpected("a verdict without a record"))?;
        verdicts[index] = if stored.is_empty() {
            PutVerdict::Superseded
        } else {
            PutVerdict::Done(decode(&entry.record.id, &stored)?)
        };
    }
    Ok(verdicts)
}

fn decode(id: &str, stored: &str) -> RedisResult<Record> {
    Record::decode(id, stored).map_err(|error| {
        (
            redis::ErrorKind::UnexpectedReturnType,
            "a record that cannot be read",
            error.to_string(),
        )
            .into()
    })
}
