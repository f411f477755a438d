//! Describes the machine and the programs of a run.

use std::fs;
use std::process::Command;
use std::thread::available_parallelism;

/// Returns a table of the machine and of all versions. `before` is the load at the start.
pub fn describe(before: &str) -> anyhow::Result<String> {
    let cpu = fs::read_to_string("/proc/cpuinfo")?;
    let model = cpu
        .lines()
        .find_map(|line| line.strip_prefix("model name"))
        .unwrap_or_default()
        .trim_matches([' ', '\t', ':']);
    let memory = fs::read_to_string("/proc/meminfo")?
        .split_whitespace()
        .nth(1)
        .unwrap_or_default()
        .parse::<u64>()?
        / 1_000_000;
    let programs = [
        ("redis-server", "--version"),
        ("node", "--version"),
        ("go", "version"),
    ]
    .map(|(program, option)| {
        let output = Command::new(program).arg(option).output();
        let text = output.map_or_else(
            |error| error.to_string(),
            |output| String::from_utf8_lossy(&output.stdout).trim().to_owned(),
        );
        format!("| {program} | {text} |\n")
    });
    Ok(format!(
        "| | |\n|---|---|\n| machine | {} cores, {model}, {memory} GB |\n| load average | \
         {before} at the start, {} at the end |\n{}",
        available_parallelism()?,
        load()?,
        programs.concat()
    ))
}

/// Returns the load average of the last minute.
pub fn load() -> anyhow::Result<String> {
    let load = fs::read_to_string("/proc/loadavg")?;
    Ok(load.split(' ').next().unwrap_or_default().to_owned())
}

/// Returns the CPU time of all processes since the machine started, in seconds.
pub fn cpu() -> anyhow::Result<f64> {
    // The first three numbers are the user, nice and system time, in hundredths of a second.
    let stat = fs::read_to_string("/proc/stat")?;
    let total: Result<f64, _> = stat
        .split_whitespace()
        .skip(1)
        .take(3)
        .map(str::parse::<f64>)
        .sum();
    Ok(total? / 100.0)
}
