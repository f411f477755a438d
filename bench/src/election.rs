//! Measures how long an app has no leader, beside other elections.

use std::process::Command;

use anyhow::Context as _;
use cabloy_testkit::process::child_command;
use cabloy_testkit::redis::Redis;
use cabloy_tests::cluster::Cluster;
use serde::Deserialize;

use crate::Settings;
use crate::program::{go, node, output, versioned};
use crate::report::{OURS, Section};

/// Lease of all elections, in milliseconds. A Lease of Kubernetes has whole seconds.
const LEASE_MS: u32 = 2_000;

/// Figures of a number of candidates.
struct Size {
    candidates: u32,
    p50: &'static str,
    p99: &'static str,
    crash: &'static str,
    crash_goal: &'static str,
}

/// The figure that the chart shows.
pub const HAND_OVER: &str = "hand-over among 3, p99, ms";

const SIZES: [Size; 2] = [
    Size {
        candidates: 3,
        p50: "hand-over among 3, p50, ms",
        p99: HAND_OVER,
        crash: "crash of a leader among 3, lease 2 s, ms",
        crash_goal: "crash among 3: a new leader within the lease and 100 ms",
    },
    Size {
        candidates: 10,
        p50: "hand-over among 10, p50, ms",
        p99: "hand-over among 10, p99, ms",
        crash: "crash of a leader among 10, lease 2 s, ms",
        crash_goal: "crash among 10: a new leader within the lease and 100 ms",
    },
];

/// Times without a leader, in milliseconds.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Gaps {
    hand_overs: Vec<f64>,
    crash: f64,
}

impl Gaps {
    /// Lets the candidates of a program lead in turn.
    pub fn measure(
        mut command: Command,
        candidates: u32,
        seconds: u64,
        ports: &[u16],
    ) -> anyhow::Result<Self> {
        command.args(
            [u64::from(candidates), u64::from(LEASE_MS), seconds].map(|number| number.to_string()),
        );
        command.args(ports.iter().map(u16::to_string));
        let mut gaps: Self = output(command)?;
        gaps.hand_overs.sort_by(f64::total_cmp);
        Ok(gaps)
    }

    /// Returns a percentile of the hand-overs.
    pub fn percentile(&self, percent: usize) -> f64 {
        self.hand_overs[self.hand_overs.len() * percent / 100]
    }
}

/// Runs all rounds.
pub fn run(settings: &Settings) -> anyhow::Result<Section> {
    let cluster = Cluster::control_plane();
    let redlock = versioned("node-redlock", "redlock")?;
    let redsync = versioned("redsync", "github.com/go-redsync/redsync/v4")?;
    let client_go = versioned("client-go", "k8s.io/client-go")?;
    let elector = || child_command(settings.programs.join("cabloy-bench-elector"));
    let start_masters = || {
        let masters = [(); 3].map(|()| Redis::start());
        (masters.each_ref().map(|redis| redis.addr().port()), masters)
    };
    let mut section = Section::new("Leaders").with_method(
        "Candidates lead in turn on three masters, over loopback. The ledger is empty.",
    );
    for _ in 0..settings.rounds {
        for size in &SIZES {
            let (ports, _masters) = start_masters();
            let mut lease = go("client-go")?;
            lease.env("KUBECONFIG", cluster.kubeconfig());
            for (name, command, ports) in [
                (OURS, elector(), &ports[..]),
                (&redsync, go("redsync")?, &ports),
                (&redlock, node("redlock.js")?, &ports),
                (&client_go, lease, &[]),
            ] {
                let gaps = Gaps::measure(command, size.candidates, settings.span.as_secs(), ports)
                    .context(name.to_owned())?;
                section.record(size.p50, name, gaps.percentile(50));
                section.record(size.p99, name, gaps.percentile(99));
                section.record(size.crash, name, gaps.crash);
            }
        }
    }
    for size in &SIZES {
        let crash = section.median(size.crash, OURS);
        let bound = f64::from(LEASE_MS) + 100.0;
        section.below(size.crash_goal, crash, bound, String::new());
    }
    Ok(section)
}
