//! Runs many simulations, or one with a trace.

use std::process::ExitCode;
use std::time::Instant;

use cabloy_engine::safeguards as engine;
use cabloy_redlock::rule::{Rule, Rules};
use cabloy_sim::batch::{BatchResult, run_all};
use cabloy_sim::{Check, EVENTS, FAULTS, FullNodes, RuleSets, Scenario, Stats, run};
use clap::Parser;

#[derive(Parser)]
#[command(
    about = "Simulates the election, and the engine on top of it, under every fault that they \
             must bear"
)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
struct Args {
    /// Number of seeds.
    #[arg(long, default_value_t = 1_000_000)]
    seeds: u64,
    /// First seed.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// Run only this seed, with a trace.
    #[arg(long)]
    seed: Option<u64>,
    /// Remove a rule, by its name in crates/redlock/src/rule.rs or crates/engine/src/safeguards.rs. The run should then
    /// find a violation.
    #[arg(long)]
    without: Vec<String>,
    /// Run only the seeds of this profile, by its number in tests/sim/src/profile.rs.
    #[arg(long)]
    profile: Option<u64>,
    /// Include the schedule engine.
    #[arg(long)]
    engine: bool,
    /// Let schedules run on any pod.
    #[arg(long, requires = "engine")]
    spread: bool,
    /// Run rare and long jobs, and account for each tick.
    #[arg(long, requires = "engine", conflicts_with = "spread")]
    nights: bool,
    /// Let releases overlap, fail and be rolled back, with a worker beside web.
    #[arg(long, requires = "engine", conflicts_with = "nights")]
    releases: bool,
    /// Let nodes lose the API server, so that their pods keep old files.
    #[arg(long, requires = "engine", conflicts_with_all = ["nights", "releases"])]
    cut_nodes: bool,
    /// Let nodes run out of memory.
    #[arg(long)]
    full: bool,
    /// Continue after a violation, and count all violations.
    #[arg(long)]
    count: bool,
}

impl Args {
    fn scenario(&self) -> Scenario {
        if self.nights {
            Scenario::Nights
        } else if self.releases {
            Scenario::Releases
        } else if self.cut_nodes {
            Scenario::CutNodes
        } else {
            Scenario::Faults
        }
    }

    fn rule_sets(&self) -> anyhow::Result<RuleSets> {
        let mut election = Vec::new();
        let mut engine = Vec::new();
        for name in &self.without {
            let of_election = Rule::ALL.iter().find(|rule| format!("{rule:?}") == *name);
            let of_engine = engine::Rule::ALL
                .iter()
                .find(|rule| format!("{rule:?}") == *name && self.engine);
            anyhow::ensure!(
                of_election.is_some() || of_engine.is_some(),
                "there is no rule {name}"
            );
            election.extend(of_election);
            engine.extend(of_engine);
        }
        let engine = self.engine.then(|| engine::Rules::without(&engine));
        Ok(RuleSets {
            election: Rules::without(&election),
            engine,
            full_nodes: self.full.then_some(FullNodes::RefuseNobody),
            spreads: self.spread,
            scenario: self.scenario(),
            ..RuleSets::default()
        })
    }
}

fn main() -> anyhow::Result<ExitCode> {
    let args = Args::parse();
    let rules = args.rule_sets()?;
    if let Some(seed) = args.seed {
        let outcome = run(seed, rules, Check::All, true);
        for line in &outcome.trace {
            println!("{line}");
        }
        return Ok(if outcome.violation.is_none() {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        });
    }
    let start = Instant::now();
    let report = |sum: &BatchResult| {
        let Stats {
            steps, elections, ..
        } = sum.stats;
        let rate = u128::from(steps) * 1000 / start.elapsed().as_millis().max(1);
        println!(
            "{} seeds, {steps} steps ({rate}/s), {elections} elections",
            sum.seeds
        );
    };
    let (sum, found) = run_all(
        args.from..args.from + args.seeds,
        args.profile,
        rules,
        Check::All,
        |_| !args.count,
        |sum| {
            if sum.seeds.is_multiple_of(100_000) {
                report(sum);
            }
        },
    );
    report(&sum);
    let Stats {
        claims,
        results,
        losses,
        settled,
        handed_over,
        moves,
        moved,
        faults,
        ..
    } = sum.stats;
    println!("{claims} claims, {results} results, state lost {losses} times");
    println!("settled within {settled:.2} ttls, handed over within {handed_over:.2} ttls");
    println!("{moves} moves to other masters, the last ones within {moved:.2} ttls");
    for (fault, count) in FAULTS.iter().zip(faults) {
        println!("{count:>12} {fault:?}");
    }
    if args.engine {
        let Stats {
            engine_steps,
            calls,
            questions,
            events,
            ..
        } = sum.stats;
        println!("{engine_steps} steps of engines, {calls} calls, {questions} queries");
        for (event, count) in EVENTS.iter().zip(events) {
            println!("{count:>12} {event:?}");
        }
    }
    for (invariant, seeds) in &sum.broken {
        let count = seeds.len();
        let first = seeds.iter().take(10).collect::<Vec<_>>();
        println!("{count:>12} broken: {invariant:?}, first by seeds {first:?}");
    }
    let Some((seed, violation)) = found else {
        return Ok(ExitCode::SUCCESS);
    };
    let flags: String = [
        (args.engine, " --engine"),
        (args.spread, " --spread"),
        (args.nights, " --nights"),
        (args.releases, " --releases"),
        (args.cut_nodes, " --cut-nodes"),
    ]
    .iter()
    .filter(|(is_set, _)| *is_set)
    .map(|(_, flag)| *flag)
    .collect();
    println!("seed {seed}: {violation}; its trace: --seed {seed}{flags}");
    Ok(ExitCode::FAILURE)
}
