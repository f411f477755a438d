//! Measures how long an app has no leader, beside other elections.

use std::process::Command;

use anyhow::Context as _;
use cabloy_testkit::process::child_command;
use cabloy_testkit::redis::Redis;
use cabloy_tests::cluster::Cluster;
use serde::Deserialize;

use crate::Settings;
use crate::program::{go, node, output, versioned};
use crate::report::{OURS, Section, number};

/// Lease of all elections, in milliseconds. A Lease of Kubernetes has whole seconds.
const LEASE_MS: u32 = 2_000;

/// Maximum delay of a campaign for each further candidate, as in the election.
const STAGGER_MS: u32 = 2;

/// Figures of a number of candidates.
struct Size {
    candidates: u32,
    p50: &'static str,
    p99: &'static str,
    crash: &'static str,
    hand_over_goal: &'static str,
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
        hand_over_goal: "hand-over among 3: p99 below 5 ms",
        crash_goal: "crash among 3: a new leader within the lease and 100 ms",
    },
    Size {
        candidates: 10,
        p50: "hand-over among 10, p50, ms",
        p99: "hand-over among 10, p99, ms",
        crash: "crash of a leader among 10, lease 2 s, ms",
        hand_over_goal: "hand-over among 10: p99 below 5 ms",
        crash_goal: "crash among 10: a new leader within the lease and 100 ms",
    },
];

/// Times without a leader, in milliseconds.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Gaps {
    hand_overs: Vec<f64>,
    crash: f64,
}

/// Runs all rounds.
pub fn run(settings: &Settings) -> anyhow::Result<Section> {
    let cluster = Cluster::control_plane();
    let redlock = versioned("node-redlock", "redlock")?;
    let redsync = versioned("redsync", "github.com/go-redsync/redsync/v4")?;
    let client_go = versioned("client-go", "k8s.io/client-go")?;
    let mut section = Section::new("Leaders");
    for _ in 0..settings.rounds {
        for size in &SIZES {
            let measure =
                |section: &mut Section, name: &str, mut command: Command, ports: &[u16]| {
                    let seconds = settings.span.as_secs();
                    command.args(
                        [u64::from(size.candidates), u64::from(LEASE_MS), seconds]
                            .map(|it| it.to_string()),
                    );
                    command.args(ports.iter().map(u16::to_string));
                    let mut gaps: Gaps = output(command).context(name.to_owned())?;
                    gaps.hand_overs.sort_by(f64::total_cmp);
                    let count = gaps.hand_overs.len();
                    section.record(size.p50, name, gaps.hand_overs[count / 2]);
                    section.record(size.p99, name, gaps.hand_overs[count * 99 / 100]);
                    section.record(size.crash, name, gaps.crash);
                    anyhow::Ok(())
                };
            let masters = [(); 3].map(|()| Redis::start());
            let ports = masters.each_ref().map(|redis| redis.addr().port());
            let elector = child_command(settings.programs.join("cabloy-bench-elector"));
            measure(&mut section, OURS, elector, &ports)?;
            measure(&mut section, &redsync, go("redsync")?, &ports)?;
            measure(&mut section, &redlock, node("redlock.js")?, &ports)?;
            let mut lease = go("client-go")?;
            lease.env("KUBECONFIG", cluster.kubeconfig());
            measure(&mut section, &client_go, lease, &[])?;
        }
    }
    for size in &SIZES {
        let [p50, p99, crash] =
            [size.p50, size.p99, size.crash].map(|what| section.median(what, OURS));
        let reason = format!(
            "the median is {} ms. A random delay of up to {} ms prevents split votes",
            number(p50),
            (size.candidates - 2) * STAGGER_MS
        );
        section.below(size.hand_over_goal, p99, 5.0, reason);
        section.below(
            size.crash_goal,
            crash,
            f64::from(LEASE_MS) + 100.0,
            String::new(),
        );
    }
    Ok(section)
}
