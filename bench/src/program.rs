//! Starts the programs to measure, and reads their CPU time and memory.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};
use cabloy_testkit::cache::checkout;
use cabloy_testkit::go::GoModule;
use cabloy_testkit::npm;
use cabloy_testkit::process::{child_command, spawn};
use serde::de::DeserializeOwned;
use tokio::task::block_in_place;

/// Returns a command that runs a script of `bench/node`.
pub fn node(script: &str) -> anyhow::Result<Command> {
    node_with(&[], script)
}

/// Returns a command that runs a script of `bench/node` with options for Node.js.
pub fn node_with(options: &[&OsStr], script: &str) -> anyhow::Result<Command> {
    let package = checkout().join("bench/node");
    let mut command = child_command("node");
    command
        .args(options)
        .arg(package.join(script))
        .env("NODE_PATH", npm::install(&package)?);
    Ok(command)
}

/// Returns a command that runs a subcommand of the program in `bench/go`.
pub fn go(subcommand: &str) -> anyhow::Result<Command> {
    let module = GoModule {
        name: "bench",
        dir: &checkout().join("bench/go"),
        ldflags: String::new(),
        inlines: true,
        packages: &["."],
        links: &[],
    };
    let mut command = child_command(module.built()?.join("bench"));
    command.arg(subcommand);
    Ok(command)
}

/// Runs a program that prints its figures as JSON.
pub fn output<T: DeserializeOwned>(mut command: Command) -> anyhow::Result<T> {
    command.stdout(Stdio::piped());
    let output = block_in_place(|| spawn(command)?.wait_with_output())?;
    ensure!(output.status.success(), "it ended with {}", output.status);
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// Returns the name of a package with the version that `bench/node` or `bench/go` requires.
pub fn versioned(name: &str, package: &str) -> anyhow::Result<String> {
    let folder = checkout().join("bench");
    let mut lines = fs::read_to_string(folder.join("node/package.json"))?;
    lines += &fs::read_to_string(folder.join("go/go.mod"))?;
    let version = lines
        .lines()
        .map(|line| line.trim().replace(['"', ':', ','], ""))
        .find_map(|line| Some(line.strip_prefix(package)?.trim().to_owned()))
        .with_context(|| format!("{package} is not required"))?;
    Ok(format!("{name} {}", version.trim_start_matches('v')))
}

/// Returns the CPU time of a process in seconds.
pub fn cpu(pid: u32) -> anyhow::Result<f64> {
    /// Number of the kernel's clock ticks per second, which is the same on all Linux machines.
    const CLOCK_TICKS: f64 = 100.0;
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let fields = stat.rsplit(')').next().unwrap_or_default();
    let used: Result<Vec<f64>, _> = fields
        .split_whitespace()
        .skip(11)
        .take(2)
        .map(str::parse)
        .collect();
    Ok(used?.iter().sum::<f64>() / CLOCK_TICKS)
}

/// Returns the resident memory of a process in megabytes.
pub fn memory(pid: u32) -> anyhow::Result<f64> {
    megabytes(pid, "VmRSS:")
}

/// Returns the most resident memory that a process has had, in megabytes.
pub fn peak_memory(pid: u32) -> anyhow::Result<f64> {
    megabytes(pid, "VmHWM:")
}

fn megabytes(pid: u32, field: &'static str) -> anyhow::Result<f64> {
    let status = fs::read_to_string(Path::new("/proc").join(pid.to_string()).join("status"))?;
    let resident = status.lines().find_map(|line| line.strip_prefix(field));
    let kib: f64 = resident
        .and_then(|text| text.split_whitespace().next())
        .context(field)?
        .parse()?;
    Ok(kib * 1_024.0 / 1e6)
}
