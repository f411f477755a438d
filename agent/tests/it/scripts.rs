//! Compares the Lua scripts on a real Redis server with the model of a node that the simulators use.

use std::time::Duration;

use cabloy_agent::clock::{Clock as _, SystemClock};
use cabloy_agent::masters::script::{self, Keys};
use cabloy_redlock::message::{Body, Entry, Incarnation, PutVerdict, Reply, Request};
use cabloy_redlock::model::ModelNode;
use cabloy_redlock::record::{Record, RunResult};
use cabloy_redlock::rule::Rules;
use cabloy_redlock::{AgentId, Owner};
use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::require;
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::json;

/// Longer than any test, so that no lock expires.
const TTL: Duration = Duration::from_mins(10);

/// Time by which a clock is set back. It is longer than all other durations.
const BACK: Duration = Duration::from_hours(1);

fn agent() -> impl Strategy<Value = AgentId> {
    // One pod name is a prefix of the other. Each pod may also have had an earlier process.
    (prop_oneof!["a", "ab"], prop_oneof!["1", "2"]).prop_map(|(pod, process)| AgentId {
        pod,
        uid: "u".into(),
        process,
    })
}

fn owner() -> impl Strategy<Value = Owner> {
    (agent(), token()).prop_map(|(agent, token)| Owner::Agent { agent, token })
}

fn token() -> impl Strategy<Value = u64> {
    prop_oneof![1u64..6, Just((1 << 53) - 1)]
}

fn result() -> impl Strategy<Value = RunResult> {
    (nonce(), any::<bool>(), 0..3).prop_map(|(nonce, done, data)| RunResult {
        nonce,
        done,
        data: json!([data, {}]).into(),
    })
}

fn nonce() -> impl Strategy<Value = String> {
    prop_oneof!["1", "2", "n/\u{e9}\""]
}

fn id() -> impl Strategy<Value = String> {
    prop_oneof![4 => "run", 4 => "other", 1 => "next"]
}

fn record(token: u64) -> impl Strategy<Value = Record> {
    (id(), 1u32..4, 1u64..5, nonce(), vec(result(), 0..3)).prop_map(move |(id, attempt, seq, nonce, results)| {
        let data = json!({"list": [], "map": {}, "text": "a/b \u{1f600}", "large": u64::MAX, "none": null}).into();
        let mut record = Record { id, attempt, token, seq, nonce, data, results: Vec::new() };
        for result in results {
            record.add_result(result);
        }
        record
    })
}

fn mark() -> impl Strategy<Value = std::sync::Arc<str>> {
    prop_oneof!["m", "o"].prop_map(Into::into)
}

fn incarnation(run: &str) -> impl Strategy<Value = Incarnation> + use<> {
    (
        prop_oneof![9 => Just(run.to_owned()), 1 => Just("0".repeat(40))],
        mark(),
    )
        .prop_map(|(run, mark)| Incarnation {
            run: run.into(),
            mark,
        })
}

/// Operation on a node.
#[derive(Clone, Debug)]
enum Step {
    Ask(Request),
    /// Runs FLUSHALL.
    Flush,
    /// Redis evicts the records because memory is full.
    Evict,
    /// Sets the clock back.
    Back,
}

fn step(run: &str) -> impl Strategy<Value = Step> + use<> {
    let seeds = prop_oneof![
        3 => mark().prop_map(|mark| Request::PrepareSeed { mark }),
        3 => vec(token().prop_flat_map(record), 0..3).prop_map(|records| Request::Offer { records: records.into_iter().map(Into::into).collect() }),
        1 => incarnation(run).prop_map(|incarnation| Request::ReadStale { incarnation }),
        3 => (incarnation(run), token(), any::<bool>(), vec(record(1), 0..3)).prop_map(|(incarnation, promised, led, records)| Request::Seed {
            incarnation,
            promised,
            led,
            records: records.into_iter().map(Into::into).collect()
        }),
    ];
    prop_oneof![10 => request().prop_map(Step::Ask), 3 => seeds.prop_map(Step::Ask), 1 => Just(Step::Flush), 1 => Just(Step::Evict), 1 => Just(Step::Back)]
}

fn request() -> impl Strategy<Value = Request> {
    let put = token().prop_flat_map(|token| {
        let entry = (record(token), any::<bool>()).prop_map(|(record, claim)| Entry {
            record: record.into(),
            claim,
        });
        vec(entry, 1..4).prop_map(move |entries| Request::Put {
            token,
            entries: entries.into(),
        })
    });
    prop_oneof![
        2 => (token(), agent(), proptest::option::of(owner())).prop_map(|(token, agent, former)| {
            Request::Grant { token, agent, ttl: TTL, former }
        }),
        1 => token().prop_map(|token| Request::Read { token }),
        3 => put,
        1 => (token(), owner()).prop_map(|(token, owner)| Request::Renew { token, owner, ttl: TTL }),
        1 => (owner(), any::<bool>()).prop_map(|(owner, publish)| Request::Release { owner, publish }),
        1 => agent().prop_map(|agent| Request::AskForLease { agent }),
        1 => (id(), result()).prop_map(|(id, result)| Request::Finish { id: id.into(), result: result.into() }),
        1 => proptest::option::of(vec(id(), 1..3)).prop_map(|ids| Request::Peek { ids: ids.map(Into::into) }),
        1 => (token(), 1u64..5, vec(id(), 1..3)).prop_map(|(token, seq, ids)| Request::Delete {
            token,
            seq,
            ids: ids.into()
        }),
    ]
}

/// Returns the parts of a reply that must be equal. Times may differ.
fn essence(reply: Reply) -> (bool, bool, Incarnation, u64, bool, Option<Owner>, Body) {
    let Reply {
        accepted,
        intact,
        incarnation,
        promised,
        led,
        owner,
        body,
        ..
    } = reply;
    let body = match body {
        Body::Records(mut records) => {
            records.sort_by(|a, b| a.id.cmp(&b.id));
            Body::Records(records)
        }
        body => body,
    };
    (
        accepted,
        intact,
        incarnation,
        promised,
        led,
        owner.map(|(owner, _)| owner),
        body,
    )
}

/// Returns the remaining time of the lock, according to a reply.
fn left(reply: &Reply) -> Duration {
    reply
        .owner
        .as_ref()
        .and_then(|(_, left)| *left)
        .unwrap_or_default()
}

/// Returns the requests that initialize the state of a new node.
fn memory(run: &str) -> [Request; 2] {
    let incarnation = Incarnation {
        run: run.into(),
        mark: "m".into(),
    };
    [
        Request::PrepareSeed { mark: "m".into() },
        Request::Seed {
            incarnation,
            promised: 0,
            led: false,
            records: [].into(),
        },
    ]
}

fn run_id(server: &Redis) -> String {
    let info: String = server.run(&["INFO", "server"]);
    info.lines()
        .find_map(|line| line.strip_prefix("run_id:"))
        .expect("a run id")
        .trim()
        .to_owned()
}

#[test]
#[ignore = "e2e"]
fn the_model_does_what_the_scripts_do() {
    let server = Redis::start();
    compare(&server, &run_id(&server), false);
}

#[test]
#[ignore = "e2e"]
fn the_model_does_so_without_a_run_id() {
    let server = Redis::builder().without(&["INFO"]).start();
    compare(&server, "-", true);
}

/// So what the simulator shows with the model also holds on a full server.
#[test]
#[ignore = "e2e"]
fn the_model_does_so_on_a_full_server_of_each_version() {
    for version in Version::ALL.into_iter().chain([Version::V5_0]) {
        let builder = Redis::builder().binary(require!(version.program()));
        let server = builder.setting("maxmemory", "1").start();
        assert!(server.try_run::<String>(&["SET", "key", "value"]).is_err());
        compare(&server, &run_id(&server), false);
    }
}

fn compare(server: &Redis, run: &str, hides_run_id: bool) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let client = redis::Client::open(server.url()).unwrap();
    let connection = runtime
        .block_on(client.get_multiplexed_async_connection())
        .unwrap();
    let keys = Keys::new("prod/shop", 0);
    let config = ProptestConfig {
        cases: 300,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    proptest!(config, |(seeded: bool, steps in vec(step(run), 1..40))| {
        let () = server.run(&["FLUSHALL"]);
        let mut model = ModelNode::new(run, Rules::default());
        model.hides_run_id = hides_run_id;
        let first = memory(run).map(Step::Ask).into_iter().filter(|_| seeded);
        // The test cannot change the server's clock. It extends the lock on the server instead, and moves the model's
        // clock.
        let mut ahead = BACK * 100;
        for step in first.chain(steps) {
            let request = match step {
                Step::Ask(request) => request,
                Step::Flush => {
                    let () = server.run(&["FLUSHALL"]);
                    model.flush();
                    continue;
                }
                Step::Evict => {
                    let _: i64 = server.run(&["DEL", "cabloy:{prod/shop}:records"]);
                    model.evict_records();
                    continue;
                }
                Step::Back => {
                    ahead -= BACK;
                    let key = "cabloy:{prod/shop}:lock";
                    let left: i64 = server.run(&["PTTL", key]);
                    let longer = (left + i64::try_from(BACK.as_millis()).unwrap()).to_string();
                    let _: i64 = server.run(&["PEXPIRE", key, &longer]);
                    continue;
                }
            };
            let real = runtime.block_on(script::run(&connection, &keys, &request.clone().into())).unwrap();
            let (modelled, _) = model.apply(SystemClock.now() + ahead, &request);
            let apart = left(&real).abs_diff(left(&modelled));
            prop_assert!(apart < BACK / 2, "{:?}, {:?} after {:?}", real, modelled, request);
            prop_assert_eq!(essence(real), essence(modelled), "{:?}", request);
        }
    });
}

/// After a restart, a server does not vote even if it has loaded data, because some of it may be missing.
#[test]
fn state_belongs_to_one_incarnation_of_the_server() {
    let server = Redis::builder().durable().start();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let keys = Keys::new("prod/shop", 0);
    let run = |request: &Request| {
        let client = redis::Client::open(server.url()).unwrap();
        let connection = runtime
            .block_on(client.get_multiplexed_async_connection())
            .unwrap();
        runtime
            .block_on(script::run(&connection, &keys, &request.clone().into()))
            .unwrap()
    };
    let first = run_id(&server);
    assert!(memory(&first).iter().all(|request| run(request).accepted));
    let agent = AgentId {
        pod: "a".into(),
        uid: "u".into(),
        process: "1".into(),
    };
    let grant = |token| Request::Grant {
        token,
        agent: agent.clone(),
        ttl: TTL,
        former: None,
    };
    let granted = run(&grant(7));
    assert!(granted.accepted && granted.intact);
    let node = &keys.wake.replace("wake", "node");
    let noted = format!("1 {first} m");
    let () = server.run(&["HSET", node, "intact_since", &noted]);
    let year = Some(Duration::from_hours(365 * 24));
    assert!(run(&Request::Read { token: 7 }).intact_for > year);
    server.restart();
    let refused = run(&grant(8));
    assert_eq!(refused.intact_for, None);
    assert_eq!(
        (refused.accepted, refused.intact, refused.promised),
        (false, false, 7)
    );
    assert!(!run(&Request::Read { token: 7 }).accepted);
    let again = run_id(&server);
    assert_ne!(first, again);
    assert!(memory(&again).iter().all(|request| run(request).accepted));
    let granted = run(&grant(8));
    assert!(granted.accepted && granted.intact_for.is_some() && granted.intact_for < year);
}

#[test]
fn many_records_go_in_parts() {
    let server = Redis::start();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let client = redis::Client::open(server.url()).unwrap();
    let connection = runtime
        .block_on(client.get_multiplexed_async_connection())
        .unwrap();
    let keys = Keys::new("prod/shop", 0);
    let run = |request: &Request| {
        runtime
            .block_on(script::run(&connection, &keys, &request.clone().into()))
            .unwrap()
    };
    let agent = AgentId {
        pod: "a".into(),
        uid: "u".into(),
        process: "1".into(),
    };
    assert!(
        memory(&run_id(&server))
            .iter()
            .all(|request| run(request).accepted)
    );
    assert!(
        run(&Request::Grant {
            token: 1,
            agent,
            ttl: TTL,
            former: None
        })
        .accepted
    );
    let entry = |index: u64| {
        let id = format!("run/{index:04}");
        let nonce = "n".to_owned();
        let record = Record {
            id,
            attempt: 1,
            token: 1,
            seq: index,
            nonce,
            data: json!(null).into(),
            results: Vec::new(),
        };
        Entry {
            record: record.into(),
            claim: true,
        }
    };
    let put = run(&Request::Put {
        token: 1,
        entries: (0..1234).map(entry).collect(),
    });
    assert_eq!(put.body, Body::Verdicts(vec![PutVerdict::Stored; 1234]));
    let Body::Records(records) = run(&Request::Read { token: 1 }).body else {
        panic!("no records")
    };
    assert_eq!(records.len(), 1234);
}
