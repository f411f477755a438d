//! Tests of everyday Redis operations: failover behind a stable address, high latency, and full memory.

use std::fs;
use std::time::Duration;

use crate::election_harness::{
    Agent, LOCK, LONG, SOON, TTL, Terms, at, leader, masters, servers, start, start_with,
};
use crate::harness::{Stage, schedule};
use cabloy_agent::redis::role_connections::RoleConnections;
use cabloy_agent::{
    election::{ErrorKind, Masters, Term},
    redis::Server,
};
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::{Endpoint, HostPort};
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::{Builder, Redis, Version};
use cabloy_testkit::{require, wait};
use serde_json::json;

const NODE: &str = "cabloy:{prod/shop}:node";
const RECORDS: &str = "cabloy:{prod/shop}:records";

/// Upper bound for the records of one schedule with ten ticks a second.
const MAX_RECORDS: u64 = 50;

/// Ways in which a replica replaces its master.
#[derive(Clone, Copy, Debug)]
enum Failover {
    /// The old master becomes a replica and keeps its connections open.
    Planned,
    /// The old master dies.
    Unplanned,
}

/// A master and its replica behind one address.
struct Pair {
    old: Redis,
    new: Redis,
    proxy: Proxy,
}

impl Pair {
    async fn start() -> Self {
        let old = Redis::builder()
            .setting("repl-diskless-sync-delay", "0")
            .start();
        let new = Redis::start();
        let host = old.addr().ip().to_string();
        let port = old.addr().port().to_string();
        let () = new.run(&["REPLICAOF", &host, &port]);
        let link = || new.run::<String>(&["INFO", "replication"]);
        wait::until("the replica to be in sync", SOON, async || {
            link().contains("master_link_status:up")
        })
        .await;
        let proxy = Proxy::start(old.addr(), Duration::ZERO).await;
        Self { old, new, proxy }
    }

    fn master(&self) -> Server {
        let mut masters = masters([&self.old]);
        masters[0].endpoint = at(self.proxy.addr());
        masters.remove(0)
    }

    fn fail_over(&self, how: Failover) {
        let () = self.new.run(&["REPLICAOF", "NO", "ONE"]);
        match how {
            Failover::Planned => {
                let host = self.new.addr().ip();
                let port = self.new.addr().port();
                let () = self
                    .old
                    .run(&["REPLICAOF", &host.to_string(), &port.to_string()]);
            }
            Failover::Unplanned => self.old.kill(),
        }
        self.proxy.switch_to(self.new.addr());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_leads_again_after_a_failover_behind_a_stable_address() {
    for how in [Failover::Planned, Failover::Unplanned] {
        let pair = Pair::start().await;
        let terms = Terms::default();
        let masters: Masters = vec![pair.master()];
        let agents = start::<2>(&masters, &terms);
        let (first, _) = leader(&agents).await;
        pair.fail_over(how);
        wait::until(&format!("{how:?}: a later term"), SOON, async || {
            let terms = terms.lock().unwrap();
            let is_led = terms.last().is_some_and(Term::may_claim);
            if terms.len() > 1 && is_led {
                Ok(())
            } else {
                Err(format!("{:#?}", agents[first].status()))
            }
        })
        .await;
        wait::until("the lock on the new master", SOON, async || {
            pair.new.run::<Option<String>>(&["GET", LOCK])
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_follow_a_stable_address_to_the_new_master() {
    for how in [Failover::Planned, Failover::Unplanned] {
        let pair = Pair::start().await;
        let roles = RoleConnections::default();
        let write = async || {
            let mut connection = roles.connection("queue", &pair.master()).await?;
            let written = redis::cmd("INCR")
                .arg("jobs")
                .query_async(&mut connection)
                .await;
            Ok::<i64, cabloy_agent::election::NodeError>(written.expect("a master takes writes"))
        };
        assert_eq!(wait::until("a write", SOON, &write).await, 1);
        wait::until("the replica to have it", SOON, async || {
            pair.new.run::<Option<i64>>(&["GET", "jobs"]).is_some()
        })
        .await;
        pair.fail_over(how);
        let written = wait::until("a write on the new master", SOON, &write).await;
        assert_eq!(written, 2, "{how:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn both_connections_go_to_another_server_if_one_does() {
    let old = Redis::start();
    let new = Redis::start();
    let proxy = Proxy::start(old.addr(), Duration::ZERO).await;
    let mut masters = masters([&old]);
    masters[0].endpoint = at(proxy.addr());
    let agents = start::<1>(&masters, &Terms::default());
    leader(&agents).await;
    proxy.switch_to(new.addr());
    let clients: String = old.run(&["CLIENT", "LIST", "TYPE", "normal"]);
    let oldest = clients.split([' ', '=']).nth(1).unwrap();
    let _: i64 = old.run(&["CLIENT", "KILL", "ID", oldest]);
    wait::until("the lock on the new server", SOON, async || {
        let lock: Option<String> = new.run(&["GET", LOCK]);
        lock.ok_or_else(|| format!("{:#?}", agents[0].status()))
    })
    .await;
}

/// Waits until the leader has renewed its lease more than once.
async fn leads_on(term: &Term) {
    let end = term.claim_until() + TTL * 3;
    wait::until("the lease to be renewed", SOON, async || {
        assert!(!term.lost().is_cancelled(), "the leader resigned");
        term.claim_until() > end
    })
    .await;
}

/// Waits until a master has recorded the first renewal.
async fn renewed(server: &Redis) {
    wait::until("the first renewal", SOON, async || {
        server
            .run::<Option<String>>(&["HGET", NODE, "led"])
            .as_deref()
            == Some("1")
    })
    .await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_leader_stays_while_redis_has_no_memory_left() {
    let server = Redis::start();
    let agents = start_with::<1>(LONG, &masters([&server]), &Terms::default());
    let (_, term) = leader(&agents).await;
    renewed(&server).await;
    let () = server.run(&["CONFIG", "SET", "maxmemory", "1"]);
    assert!(server.try_run::<String>(&["SET", "key", "value"]).is_err());
    leads_on(&term).await;
}

/// Waits until each agent reports this kind of error for the only master, or none.
async fn until_errors_are(agents: &[Agent], kind: Option<ErrorKind>) {
    wait::until(&format!("the error {kind:?}"), SOON, async || {
        agents.iter().all(|agent| {
            let error = agent.status().nodes[0].error.clone();
            error.map(|error| error.kind) == kind
        })
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn agents_elect_on_a_full_server_of_each_version_and_report_it_until_it_has_room() {
    for version in Version::ALL.into_iter().chain([Version::V5_0]) {
        let builder = Redis::builder().binary(require!(version.program()));
        let server = builder.setting("maxmemory", "1").start();
        let agents = start::<3>(&masters([&server]), &Terms::default());
        let (first, term) = leader(&agents).await;
        agents[first].elector.resign().await;
        let (_, next) = leader(&agents).await;
        assert!(next.token() > term.token(), "{version}");
        until_errors_are(&agents, Some(ErrorKind::OutOfMemory)).await;

        let () = server.run(&["CONFIG", "SET", "maxmemory", "0"]);
        until_errors_are(&agents, None).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_successful_read_hides_no_permission_that_a_write_lacks() {
    let server = Redis::start();
    let agents = start::<1>(&masters([&server]), &Terms::default());
    leader(&agents).await;
    let () = server.run(&["ACL", "SETUSER", "default", "-hset"]);
    // The next renewal must write this field again.
    let _: i64 = server.run(&["HDEL", NODE, "led"]);
    wait::until("the permission to be named", SOON, async || {
        let error = agents[0].status().nodes[0].error.clone();
        error.is_some_and(|error| error.message.contains("+hset"))
    })
    .await;

    // Without a leader, the agent reads the lock again and again.
    let reads = || {
        let stats: String = server.run(&["INFO", "commandstats"]);
        let (_, rest) = stats.split_once("cmdstat_hmget:calls=").unwrap();
        rest.split(',').next().unwrap().parse::<u64>().unwrap()
    };
    let enough = reads() + 20;
    wait::until("more reads", SOON, async || {
        assert!(agents[0].status().nodes[0].error.is_some());
        reads() >= enough
    })
    .await;

    let () = server.run(&["ACL", "SETUSER", "default", "+hset"]);
    until_errors_are(&agents, None).await;
    leader(&agents).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_runs_schedules_on_a_full_server_names_it_and_keeps_few_records() {
    let stage = Stage::new(1);
    let server = &stage.redis[0];
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", 100)]));
    let first = stage.agent("a").start();
    first.until("a run", |status| runs(status) > 0).await;
    let () = server.run(&["CONFIG", "SET", "maxmemory", "1"]);
    first.kill();

    let next = stage.agent("b").start();
    let status = next
        .until("many runs", |status| {
            let records: u64 = server.run(&["HLEN", RECORDS]);
            assert!(records <= MAX_RECORDS, "{records} records");
            runs(status) >= 2 * MAX_RECORDS
        })
        .await;
    let problem = status.election.unwrap().masters.remove(0).problem;
    assert_eq!(problem.unwrap().reason, ProblemKind::OutOfMemory);

    let () = server.run(&["CONFIG", "SET", "maxmemory", "1gb"]);
    next.until("no problem", |status| status.problems.is_empty())
        .await;
}

fn runs(status: &AgentStatus) -> u64 {
    status.schedules.iter().map(|report| report.done).sum()
}

#[tokio::test]
async fn an_evicted_ledger_counts_as_lost() {
    let server = Redis::start();
    let terms = Terms::default();
    let agents = start::<1>(&masters([&server]), &terms);
    leader(&agents).await;
    renewed(&server).await;
    let _: i64 = server.run(&["DEL", RECORDS]);
    wait::until(
        "the loss to be reported, and a new term",
        SOON,
        async || {
            let status = agents[0].status();
            if status.state_lost.is_some() && terms.lock().unwrap().len() > 1 {
                Ok(())
            } else {
                Err(format!("{status:#?}"))
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn masters_in_another_region_elect() {
    let servers = servers::<3>();
    let mut masters = masters(&servers);
    let mut proxies = Vec::new();
    for (server, master) in servers.iter().zip(&mut masters) {
        let proxy = Proxy::start(server.addr(), Duration::from_millis(80)).await;
        master.endpoint = at(proxy.addr());
        proxies.push(proxy);
    }
    let agent = Agent::start_with(LONG, "far", masters, &Terms::default());
    let (_, term) = leader([&agent]).await;
    leads_on(&term).await;
}

const ACL_PAGE: &str = include_str!("../../../docs/guides/redis.md");

/// Returns the documented permissions of the agent's Redis user, except those in `missing`.
fn permissions_without(missing: &[&str]) -> String {
    let rules: Vec<_> = printed_commands()[0]
        .iter()
        .copied()
        .skip("ACL SETUSER shop".split(' ').count())
        .filter(|rule| !missing.contains(rule))
        .collect();
    rules.join(" ")
}

/// Returns the arguments of each `redis-cli` on the page of the ACL.
fn printed_commands() -> Vec<Vec<&'static str>> {
    let arguments = |rest: &'static str| {
        let (command, _) = rest.split_once("```").unwrap();
        command
            .split([' ', '\n', '\\', '\''])
            .filter(|word| !word.is_empty())
            .collect()
    };
    ACL_PAGE
        .split("redis-cli ")
        .skip(1)
        .map(arguments)
        .collect()
}

/// Does what the page says for this version, and nothing else.
async fn the_printed_acl_lets_an_agent_lead(version: Version) {
    let server = Redis::builder().binary(require!(version.program())).start();
    let [mut rules, field_expiry] = printed_commands().try_into().unwrap();
    let (before, _) = ACL_PAGE.split_once("leave out the two rules").unwrap();
    let exception = before.lines().last().unwrap();
    let name = version.to_string();
    if exception.contains(name.split(' ').next_back().unwrap()) {
        rules.retain(|rule| !rule.starts_with('&'));
    }
    let () = server.run(&rules);
    if matches!(version, Version::V8 | Version::Valkey9_1) {
        let () = server.run(&field_expiry);
    }
    let () = server.run(&["ACL", "SETUSER", "shop", "on", ">any"]);

    let mut masters = masters([&server]);
    masters[0].username = Some("shop".into());
    masters[0].password = Some("any".into());
    let agents = start::<2>(&masters, &Terms::default());
    leader(&agents).await;
    until_errors_are(&agents, None).await;
    let denied: Vec<redis::Value> = server.run(&["ACL", "LOG"]);
    assert_eq!(denied, [], "{version}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_printed_acl_works_on_each_version() {
    for version in Version::ALL {
        the_printed_acl_lets_an_agent_lead(version).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_the_printed_acl_works_on_redis_6_0() {
    the_printed_acl_lets_an_agent_lead(Version::V6_0).await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_missing_permission_is_named_as_it_is_granted() {
    for version in Version::ALL {
        let program = require!(version.program());
        let server = Redis::builder().binary(program).start();
        let set_user = |rules: &str| {
            let command = [
                "ACL",
                "SETUSER",
                "agent",
                "reset",
                "on",
                ">any",
                "resetchannels",
            ]
            .into_iter();
            let () = server.run(&command.chain(rules.split_whitespace()).collect::<Vec<_>>());
        };
        set_user(&permissions_without(&[]));
        let mut masters = masters([&server]);
        masters[0].username = Some("agent".into());
        masters[0].password = Some("any".into());
        let agents = start::<1>(&masters, &Terms::default());
        leader(&agents).await;
        for missing in ["+hset", "+publish", "+subscribe", "&cabloy:*", "~cabloy:*"] {
            set_user(&permissions_without(&[missing]));
            let _: i64 = server.run(&["CLIENT", "KILL", "USER", "agent"]);
            let what = format!("{version}: {missing} to be named");
            let error = wait::until(&what, SOON, async || {
                let status = agents[0].status();
                let error = status.nodes[0].error.clone();
                error
                    .filter(|error| error.message.contains(missing))
                    .ok_or(format!("{status:#?}"))
            })
            .await;
            assert_eq!(error.kind, ErrorKind::NoPermission, "{missing}");
        }
        set_user(&permissions_without(&[]));
        wait::until("nothing to be missing", SOON, async || {
            let node = &agents[0].status().nodes[0];
            node.reachable && node.error.is_none()
        })
        .await;
    }
}

/// Starts a replica of a missing master.
fn replica(builder: Builder) -> Redis {
    let server = builder.start();
    let () = server.run(&["REPLICAOF", "127.0.0.1", "1"]);
    server
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn each_reason_to_refuse_an_agent_has_its_own_message() {
    for version in Version::ALL {
        let program = require!(version.program());
        let builder = || Redis::builder().binary(&program);
        let open = builder().start();
        let closed = builder().password("right horse").start();
        let without_select = builder().without(&["SELECT"]).start();
        let without_scripts = builder().without(&["EVAL"]).start();
        let replicas = [replica(builder()), replica(builder().without(&["INFO"]))];
        let alone = builder().setting("min-replicas-to-write", "1").start();
        let full = builder().setting("maxmemory", "1").start();
        // A folder in the place of the snapshot makes the server refuse writes.
        let unsaved = builder().start();
        fs::create_dir(unsaved.dir().join("dump.rdb")).unwrap();
        let () = unsaved.run(&["CONFIG", "SET", "save", "3600 1"]);
        let _: String = unsaved.run(&["BGSAVE"]);

        let on = |server: &Redis, db: u32, password: Option<&str>| {
            let mut master = masters([server]).remove(0);
            (master.db, master.password) = (db, password.map(Into::into));
            master
        };
        let mut cases = vec![
            (on(&closed, 0, None), "needs a password"),
            (on(&closed, 1, None), "needs a password"),
            (on(&closed, 0, Some("battery staple")), "password is wrong"),
            (on(&open, 0, Some("any")), "has no password"),
            (on(&open, 99, None), "not have this database"),
            (on(&without_select, 1, None), "not have this database"),
            (on(&without_scripts, 0, None), "not know the command EVAL"),
            (on(&replicas[0], 0, None), "is a replica"),
            (on(&replicas[1], 0, None), "is a replica"),
            (on(&unsaved, 0, None), "cannot save its data"),
            (on(&full, 0, None), "no memory left"),
        ];
        // Redis 6.2.6 does not apply `min-replicas-to-write` to scripts, so it refuses nothing.
        if version != Version::V6_2 {
            cases.push((on(&alone, 0, None), "fewer replicas"));
        }
        for (master, expected) in cases {
            let agent = Agent::start("a", vec![master], &Terms::default());
            let what = format!("{version}: {expected}");
            wait::until(&what, SOON, async || {
                let error = agent.status().nodes[0].error.clone();
                let text = error.map_or_default(|error| error.to_string());
                if text.contains(expected) {
                    Ok(())
                } else {
                    Err(text)
                }
            })
            .await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_server_that_hides_its_run_id_elects_with_a_warning() {
    for version in Version::ALL {
        let program = require!(version.program());
        let hidden = ["INFO", "CONFIG", "HELLO", "SELECT"];
        let server = Redis::builder().binary(program).without(&hidden).start();
        let terms = Terms::default();
        let agents = start::<2>(&masters([&server]), &terms);
        let (first, term) = leader(&agents).await;
        let warning = agents[first].status().nodes[0].warning.clone();
        assert!(
            warning.is_some_and(|warning| warning.contains("run ID")),
            "{version}"
        );

        // The server comes back with an older state, as after a failover. An agent that knows nothing of the later term
        // does not use its token again.
        server.snapshot();
        agents[first].elector.resign().await;
        let (_, later) = leader(&agents).await;
        assert!(later.token() > term.token(), "{version}");
        agents.into_iter().for_each(Agent::kill);
        server.restart_from_snapshot();
        let fresh = Agent::start("fresh", masters([&server]), &terms);
        let (_, last) = leader([&fresh]).await;
        assert!(last.token() > later.token(), "{version}");
        assert_eq!(
            fresh.status().state_lost,
            None,
            "{version}: the loss is not noticed"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_several_masters_must_tell_its_run_id() {
    let servers = servers::<3>();
    let agents = start::<1>(&masters(&servers), &Terms::default());
    leader(&agents).await;
    let () = servers[2].run(&["ACL", "SETUSER", "default", "-info"]);
    let _: i64 = servers[2].run(&["CLIENT", "KILL", "TYPE", "normal"]);
    let error = wait::until("the third to be refused", SOON, async || {
        let node = agents[0].status().nodes[2].clone();
        node.error.filter(|error| error.message.contains("+info"))
    })
    .await;
    assert_eq!(error.kind, ErrorKind::NoPermission);
    assert!(!agents[0].status().nodes[2].reachable);
    leader(&agents).await;
}

#[tokio::test]
async fn a_redis_cluster_is_refused_with_the_reason() {
    // No slot is assigned, so the server refuses all keys.
    let server = Redis::builder().setting("cluster-enabled", "yes").start();
    let agents = start::<1>(&masters([&server]), &Terms::default());
    wait::until("the reason", SOON, async || {
        let error = agents[0].status().nodes[0].error.clone();
        let is_known = error
            .as_ref()
            .is_some_and(|error| error.message.contains("Redis Cluster"));
        if is_known {
            Ok(())
        } else {
            Err(format!("{error:?}"))
        }
    })
    .await;
}

#[tokio::test]
async fn two_names_of_one_server_are_not_two_masters() {
    let servers = servers::<2>();
    let mut masters = masters([&servers[0], &servers[1], &servers[0]]);
    masters[2].endpoint = Endpoint::Server(HostPort {
        host: "localhost".into(),
        port: servers[0].addr().port(),
    });
    let agents = start::<1>(&masters, &Terms::default());
    let errors = wait::until("the two to be told apart", SOON, async || {
        let status = agents[0].status();
        let errors: Vec<_> = status
            .nodes
            .iter()
            .filter_map(|node| node.error.clone())
            .collect();
        let others = status.nodes.iter().filter(|node| node.reachable).count();
        if others == 2 && errors.len() == 1 {
            Ok(errors)
        } else {
            Err(format!("{status:#?}"))
        }
    })
    .await;
    assert!(
        errors[0].message.contains("the same server as master"),
        "{errors:?}"
    );
    assert!(!agents[0].leads());
}
