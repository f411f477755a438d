//! Counts the commands that a Redis server gets, by sender.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cabloy_testkit::redis::Redis;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::watching::cpu;

/// Commands per second.
#[derive(Debug, Default)]
pub struct Rates {
    /// Those that arrive, by name.
    pub sent: BTreeMap<String, f64>,
    /// Those that scripts run inside the server.
    pub in_scripts: f64,
}

impl Rates {
    /// Returns the rate of all commands that arrive.
    pub fn total(&self) -> f64 {
        self.sent.values().sum()
    }
}

/// What a server has done in one span.
#[derive(Debug, Default)]
pub struct Traffic {
    pub app: Rates,
    /// Commands of agents and preloads.
    pub ours: Rates,
    /// Share of a core.
    pub cpu: f64,
}

/// Returns the addresses of the server's clients, without those of the processes `agents`.
fn app_clients(server: &Redis, agents: &[u32]) -> anyhow::Result<BTreeSet<String>> {
    let list: String = server.run(&["CLIENT", "LIST"]);
    let mut clients: BTreeSet<_> = list
        .split(' ')
        .filter_map(|field| field.strip_prefix("addr="))
        .map(str::to_owned)
        .collect();

    let mut open_files = BTreeSet::new();
    for pid in agents {
        // A file may be closed meanwhile.
        let files = fs::read_dir(format!("/proc/{pid}/fd"))?.flatten();
        open_files.extend(files.filter_map(|file| fs::read_link(file.path()).ok()));
    }
    for line in fs::read_to_string("/proc/net/tcp")?.lines() {
        let columns: Vec<_> = line.split_whitespace().collect();
        if let [_, local, _, _, _, _, _, _, _, inode, ..] = columns[..]
            && open_files.contains(Path::new(&format!("socket:[{inode}]")))
            && let Some((_, port)) = local.split_once(':')
        {
            clients.remove(&format!("127.0.0.1:{}", u16::from_str_radix(port, 16)?));
        }
    }
    Ok(clients)
}

/// Watches a server for `span`. `agents` are their process IDs. A client that connects later counts as one.
pub async fn watch(server: &Redis, agents: &[u32], span: Duration) -> anyhow::Result<Traffic> {
    let app_clients = app_clients(server, agents)?;
    let cpu_before = cpu(server)?;
    let started = Instant::now();
    let mut stream = BufReader::new(TcpStream::connect(server.addr()).await?);
    stream.write_all(b"MONITOR\r\n").await?;
    let mut lines = stream.lines();
    lines.next_line().await?;

    let one = 1.0 / span.as_secs_f64();
    let mut traffic = Traffic::default();
    let mut is_ours = false;
    while let Ok(line) = timeout(span.saturating_sub(started.elapsed()), lines.next_line()).await {
        let line = line?.context("the server has closed the connection")?;
        // +1766900000.123456 [0 127.0.0.1:40000] "zscore" "key" "member"
        let mut words = line.split([' ', ']', '"']).filter(|word| !word.is_empty());
        let (client, command) = words.nth(2).zip(words.next()).context("no command")?;
        let command = command.to_lowercase();

        // The commands of a script follow the one that runs it.
        let is_in_script = client == "lua";
        if !is_in_script {
            // The preload uses a connection of the app, for its lease and to compare schedules.
            let is_preload = line.contains(":cabloy-agent:") || command == "zscore";
            is_ours = is_preload || !app_clients.contains(client);
        }
        let rates = if is_ours {
            &mut traffic.ours
        } else {
            &mut traffic.app
        };
        if is_in_script {
            rates.in_scripts += one;
        } else {
            *rates.sent.entry(command).or_default() += one;
        }
    }
    traffic.cpu = (cpu(server)? - cpu_before) / started.elapsed().as_secs_f64();
    Ok(traffic)
}
