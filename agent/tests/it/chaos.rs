//! Runs agents on every version of Redis and Valkey while pods, servers, connections and clocks fail. `make chaos` runs
//! longer.

use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Mutex;
use std::time::Duration;

use cabloy_testkit::chaos::fault::Kind;
use cabloy_testkit::chaos::set_checker::SetChecker;
use cabloy_testkit::chaos::{self, Config, World, nemesis};
use cabloy_testkit::network::{Lost, Network};
use cabloy_testkit::redis::{Version, clock};
use cabloy_testkit::require;
use cabloy_testkit::wait::try_until_blocking;

const AGENT: &str = env!("CARGO_BIN_EXE_cabloy-agent");

/// Timeout for steps that take milliseconds, or one lease, on an idle machine.
const SOON: Duration = Duration::from_secs(30);

/// Allows one test at a time, because each one starts a dozen processes.
static TURN: Mutex<()> = Mutex::new(());

#[test]
#[ignore = "e2e"]
fn nothing_is_lost_on_redis_6_2() {
    usual_faults(require!(Config::new(AGENT, Version::V6_2)));
}

#[test]
#[ignore = "nightly"]
fn nightly_nothing_is_lost_on_redis_7_0() {
    usual_faults(require!(Config::new(AGENT, Version::V7_0)));
}

#[test]
#[ignore = "nightly"]
fn nightly_nothing_is_lost_on_redis_8() {
    usual_faults(require!(Config::new(AGENT, Version::V8)));
}

#[test]
#[ignore = "e2e"]
fn nothing_is_lost_on_valkey_9_1() {
    usual_faults(require!(Config::new(AGENT, Version::Valkey9_1)));
}

/// Runs all kinds of faults that leave the state of a majority intact.
fn usual_faults(config: Config) {
    run(&Config {
        seed: 4,
        faults_for: Duration::from_secs(15),
        ..config
    });
}

#[test]
#[ignore = "e2e"]
fn an_agent_leads_again_after_all_masters_lost_their_data() {
    let kinds = vec![Kind::AllFlush, Kind::AllEmpty, Kind::AllKill];
    let config = require!(Config::new(AGENT, Version::V7_0));
    let config = Config {
        faults_for: Duration::from_secs(10),
        kinds,
        ..config
    };
    run(&config);
}

#[test]
#[ignore = "nightly"]
fn nightly_nothing_is_lost_in_planned_failovers() {
    let config = require!(Config::new(AGENT, Version::V7_0));
    run(&Config {
        faults_for: Duration::from_secs(30),
        kinds: vec![
            Kind::PlannedFailover,
            Kind::AgentKill,
            Kind::AgentStop,
            Kind::PodPause,
        ],
        ..config
    });
}

fn run(config: &Config) {
    let _turn = TURN.lock();
    let report = chaos::run(config).unwrap();
    println!("{report}");
    for (kind, reason) in &report.unavailable {
        cabloy_testkit::skip::not_run(&format!("{kind} on {}", config.version), reason);
    }
    assert!(report.is_clean(), "{report}");
    assert!(
        report.terms > 1 && report.injected() > 0,
        "nothing has happened: {report}"
    );
}

/// Starts three pods and three servers without random faults.
fn world(config: &Config, network: Option<Network>) -> World {
    let world = World::start(config, network, None).unwrap();
    world.served(SOON).unwrap();
    world
}

/// Stops a leader between its read and its write until another one has written.
fn overtaken(config: &Config) -> World {
    let world = world(config, None);
    assert!(
        (0..3).any(|_| nemesis::overtake(&world)),
        "nobody was overtaken in three rounds"
    );
    world
}

#[test]
#[ignore = "e2e"]
fn a_leader_that_was_overtaken_overwrites_nothing() {
    let _turn = TURN.lock();
    let world = overtaken(&require!(Config::new(AGENT, Version::V7_0)));
    world.service().with_checker(|register| {
        assert!(register.counts().stale > 0);
        assert!(register.is_clean(), "{register:?}");
    });
}

#[test]
#[ignore = "e2e"]
fn without_the_check_of_the_token_it_does() {
    let _turn = TURN.lock();
    let config = require!(Config::new(AGENT, Version::V7_0));
    let world = overtaken(&Config {
        guarded: false,
        ..config
    });
    world
        .service()
        .with_checker(|register| assert!(!register.lost().is_empty(), "{register:?}"));
}

/// A leader was elected by two of three servers. One of them loses its data, and the other one is paused. The remaining
/// two servers do not know that leader: one never did, and one forgot. They must not elect another agent.
#[test]
#[ignore = "e2e"]
fn a_server_that_forgot_does_not_vote() {
    let _turn = TURN.lock();
    require!(Network::check());
    let config = require!(Config::new(AGENT, Version::V7_0));
    let world = world(&config, Some(Network::new(3, 3).unwrap()));
    let network = world.network().unwrap();
    let service = world.service();
    let [forgets, remembers, _never_knew] = world.servers() else {
        panic!("three servers")
    };
    let first = world.leader().unwrap();
    let [second, third] = [1, 2].map(|next| (first + next) % 3);
    world.pod(third).kill();
    for pod in [first, second] {
        network.cut(pod, 2, Lost::Both).unwrap();
    }
    world.pod(first).kill();
    let token = service.with_checker(SetChecker::highest);
    let next = |register: &SetChecker| (register.highest() > token).then(|| register.highest());
    let token = service.until(SOON, next).expect("a leader by two servers");
    {
        let pod = world.pod(second);
        assert!(
            service.stop_within_call(&pod.agent(), pod.processes().to_vec(), SOON),
            "it calls"
        );
    }
    remembers.pause();
    forgets.restart_empty();
    world.revive(third).unwrap();

    let before = service.with_checker(|register| register.counts().calls);
    let led =
        |register: &SetChecker| (register.counts().calls > before + 10).then(|| register.highest());
    let led = service.until(Duration::from_secs(5), led);
    let violations = service.with_checker(|register| register.violations().to_vec());
    assert!(
        led.is_none(),
        "one that remembers is no majority: after token {token} came {led:?}; {violations:#?}"
    );

    remembers.resume();
    network.heal().unwrap();
    world.served(SOON).expect("somebody leads again");
    world.pod(second).thaw();
    world.served(SOON).expect("somebody goes on to lead");
    service.with_checker(|register| {
        assert!(
            register.is_clean(),
            "{:#?}, lost {:?}",
            register.violations(),
            register.lost()
        );
    });
}

/// Returns the number of established TCP connections from a pod to a server, as the kernel reports them.
fn established(pod: u32, server: SocketAddrV4) -> usize {
    let remote = format!(
        "{:08X}:{:04X}",
        u32::from_ne_bytes(server.ip().octets()),
        server.port()
    );
    let table = std::fs::read_to_string(format!("/proc/{pod}/net/tcp")).unwrap();
    table
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>())
        .filter(|fields| fields[2] == remote && fields[3] == "01")
        .count()
}

/// The network drops all packets between a pod and a server, without an error on either side. The agent must close all
/// its connections, including the one that only subscribes.
#[test]
#[ignore = "e2e"]
fn half_open_connections_are_noticed() {
    let _turn = TURN.lock();
    require!(Network::check());
    let config = require!(Config::new(AGENT, Version::V7_0));
    let world = world(&config, Some(Network::new(3, 3).unwrap()));
    let SocketAddr::V4(server) = world.servers()[0].addr() else {
        panic!("an address of IPv4")
    };
    let pod = (world.leader().unwrap() + 1) % 3;
    let [agent, _] = world.pod(pod).processes();
    let connections = |count: usize| {
        try_until_blocking(&format!("{count} connections"), SOON, || {
            established(agent, server) == count
        })
        .unwrap();
    };
    connections(3);
    world.network().unwrap().cut(pod, 0, Lost::Both).unwrap();
    connections(0);
    world.network().unwrap().heal().unwrap();
    connections(3);
    world
        .service()
        .with_checker(|register| assert!(register.is_clean(), "{:#?}", register.violations()));
}

/// The clocks of all servers jump ahead. So the lock expires before its owner notices, and another agent gets it.
#[test]
#[ignore = "e2e"]
fn leases_that_end_too_early_start_nothing_twice() {
    let _turn = TURN.lock();
    let library = require!(clock::library());
    let config = require!(Config::new(AGENT, Version::V7_0));
    // With a long lease, the leader renews it only every few seconds. This leaves enough time for another agent to
    // start.
    let config = Config {
        ttl: Duration::from_secs(10),
        ..config
    };
    let world = World::start(&config, None, Some(&library)).unwrap();
    world.served(SOON).unwrap();
    let service = world.service();
    let mut successions = 0;
    for hour in 1..=3 {
        let follower = (world.leader().unwrap() + 1) % 3;
        let token = service.with_checker(SetChecker::highest);
        world.pod(follower).kill_agent();
        service.clocks_shift();
        for server in world.servers() {
            server.shift_clock(hour * 3_600_000);
        }
        world.revive(follower).unwrap();
        let next = |register: &SetChecker| (register.highest() > token).then_some(());
        successions += u32::from(service.until(Duration::from_secs(5), next).is_some());
        world.served(SOON).expect("somebody leads");
    }
    assert!(
        successions > 0,
        "nobody has got the lock while another held it"
    );
    service.with_checker(|register| {
        assert!(
            register.is_clean(),
            "{:#?}, lost {:?}",
            register.violations(),
            register.lost()
        );
    });
}

/// If a server's clock goes back to the correct time, a lock from before would last far too long.
#[test]
#[ignore = "e2e"]
fn a_clock_that_was_an_hour_ahead_locks_nobody_out() {
    const LOCK: &str = "cabloy:{prod/chaos}:lock";
    let _turn = TURN.lock();
    let library = require!(clock::library());
    let config = require!(Config::new(AGENT, Version::V7_0));
    let world = World::start(&config, None, Some(&library)).unwrap();
    world.served(SOON).unwrap();
    let servers = world.servers();
    let shift = |ms: i64| {
        for server in servers {
            server.shift_clock(ms);
        }
    };
    let owners = || {
        servers
            .iter()
            .map(|server| server.run::<Option<String>>(&["GET", LOCK]))
            .collect::<Vec<_>>()
    };
    // The jump ends the term, and the next leader may lack one server until its first renewal.
    let sole_owner = || {
        let mut owners = owners();
        owners.dedup();
        match owners.as_slice() {
            [Some(owner)] => Ok(owner.clone()),
            _ => Err(format!("{owners:?}")),
        }
    };
    let pods = || (0..config.pods).map(|index| world.pod(index));
    // The agents are paused while the clocks go back, because each of their scripts would shorten the lock. On a busy
    // machine the lease can end just before that, and then the jump is repeated.
    let leave_long_locks = || {
        shift(3_600_000);
        pods().for_each(|pod| pod.thaw());
        world.served(SOON).unwrap();
        try_until_blocking("one agent's lock on each server", SOON, sole_owner).unwrap();
        pods().for_each(|pod| pod.freeze_agent());
        shift(0);
        let left: Vec<_> = servers
            .iter()
            .map(|server| server.run::<i64>(&["PTTL", LOCK]))
            .collect();
        if left.iter().all(|left| *left > 3_000_000) {
            sole_owner()
        } else {
            Err(format!("{left:?} ms"))
        }
    };
    let dead = try_until_blocking("locks that last an hour", SOON, leave_long_locks).unwrap();
    let leader = pods().find(|pod| dead.starts_with(&format!("{}/", pod.agent())));
    leader.unwrap().kill();
    pods().for_each(|pod| pod.thaw());
    // The app has already received the ticks of that hour, so new calls do not show a new leader. The lock does.
    let followed = || {
        let others = owners().into_iter().flatten();
        others.filter(|owner| *owner != dead).count() >= 2
    };
    try_until_blocking("another leader", chaos::RECOVERY, followed).unwrap();
}
