//! `cabloy dev`: runs the schedules of a file on a laptop, without Kubernetes.
//!
//! * [`session`] reads the file, and [`agent_files`] turns it into the files of an agent. [`preview`] shows what
//!   the operator would make of it.
//! * [`agents`] runs the agents. [`log`] decides what to print about them, and [`app_state`] what the dashboard shows.
//! * [`typed_commands`] carries out what the user types. [`signing_key`](mod@signing_key) and [`header_secrets`] stand
//!   in for Secrets.

mod agent_files;
mod agents;
mod app_state;
mod header_secrets;
mod log;
mod preview;
#[cfg(test)]
mod proptests;
mod runner;
mod session;
mod signing_key;
mod typed_commands;

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cabloy_agent::masters::memory::MemoryMaster;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::task_id::TaskId;
use clap::Args;
use jiff::Timestamp;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, watch};
use tokio::time::interval;

use self::agent_files::{Laptop, Redis};
use self::agents::{Agents, Shared};
use self::app_state::LastBuild;
use self::log::{Line, Log, whole_seconds};
use self::session::Session;
use self::signing_key::signing_key;
use self::typed_commands::{commands, next, run_command};
use crate::dashboard::Dashboard;
use crate::dashboard::source::{self, LaptopRequest, Source, read_history};
use crate::exit_code::Failure;
use crate::format::local_zone;
use crate::manifest;
use crate::terminal::sanitize;

/// Interval at which the agents are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Interval at which the file is read.
const READ_INTERVAL: Duration = Duration::from_millis(250);

/// Options of `cabloy dev`.
#[derive(Debug, Args)]
pub struct DevArgs {
    /// File with the resource. `-` is the standard input
    file: PathBuf,
    /// Name of the resource, if the file has several
    #[arg(long)]
    app: Option<String>,
    /// Host on which the app listens. Default: this computer
    #[arg(long)]
    host: Option<String>,
    /// Port on which the app listens. Default: `app.port` in the file
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Number of agents. One of them leads
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=9))]
    agents: u8,
    /// Redis server, as HOST:PORT or HOST:PORT/DB. It also elects the leader and remembers all runs, and the web page
    /// shows its queues. Default: the leader is elected in memory, and targets `queue` and `broadcast` use 127.0.0.1:6379
    #[arg(long)]
    redis: Option<Redis>,
    /// Address of the web page, for a container. Default: the first free port of 127.0.0.1, beginning with 7099
    #[arg(long, value_name = "IP:PORT")]
    dashboard: Option<SocketAddr>,
    /// Folder with the values of headers from Secrets, as files SECRET/KEY. A variable `CABLOY_SECRET_<SECRET>_<KEY>`
    /// wins
    #[arg(long, value_name = "DIR")]
    secrets_dir: Option<PathBuf>,
    /// Send notifications, to the addresses in the files RECEIVER.url of this folder
    #[arg(long, value_name = "DIR")]
    notify_dir: Option<PathBuf>,
    /// Run the commands of the file on this computer, in the current folder
    #[arg(long)]
    commands: bool,
    /// Print the log of the agents
    #[arg(short, long)]
    verbose: bool,
}

impl DevArgs {
    fn laptop(&self, started: Timestamp) -> Laptop {
        Laptop {
            host: self.host.clone(),
            port: self.port,
            redis: self.redis.clone(),
            secrets_dir: self.secrets_dir.clone(),
            notify_dir: self.notify_dir.clone(),
            runs_commands: self.commands,
            started: whole_seconds(started).to_string(),
        }
    }
}

/// Runs the command until it is interrupted.
pub async fn run(args: DevArgs) -> Result<(), Failure> {
    if args.verbose {
        let log = tracing_subscriber::fmt().with_writer(io::stderr);
        log.with_env_filter(cabloy_agent::log::filter()).init();
    }
    let started = Timestamp::now();
    let laptop = args.laptop(started);
    let file = args.file;
    let app = args.app;
    let name = sanitize(&file.to_string_lossy());
    let is_stdin = file == Path::new("-");
    let (mut session, text) = start_session(&file, &name, app, laptop)?;
    let mut applied = Ok(text);
    let mut last_read = applied.clone();

    let width = subject_width(session.file());
    let print = |line: &Line| print(line, width);
    let signing_key_file = signing_key();
    let (state, app) = watch::channel(app_state::app(&session, &BTreeMap::new(), started));
    let (requests, mut received) = mpsc::channel::<LaptopRequest>(1);
    let (leads, leader) = watch::channel(None);
    let source = Source::Laptop(source::Laptop {
        app,
        leader,
        requests,
        config_dir: session.config_dir().to_owned(),
    });

    let dashboard = Dashboard::bind(source, args.dashboard, None).await?;
    print_headline(&name, &session, args.redis.as_ref());
    let address = dashboard.address().map_err(anyhow::Error::from)?;
    tokio::spawn(dashboard.serve());
    let mut hints = session.hints(&signing_key_file);
    hints.iter().for_each(print);

    let shared = Shared {
        config_dir: session.config_dir().to_owned(),
        signing_key_file: signing_key_file.as_ref().ok().cloned(),
        notify_dir: args.notify_dir,
        runs_commands: args.commands,
        memory_master: args.redis.is_none().then(MemoryMaster::default),
    };
    let mut agents = Agents::start(shared, args.agents.into()).await?;
    let mut log = Log::since(started);
    let mut input = if is_stdin { None } else { Some(commands()) };
    if input.is_some() {
        print_keys(args.agents);
    }
    anstream::println!("To see all schedules in a browser, open {address}");

    let listen = |kind| signal(kind).map_err(anyhow::Error::from);
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let mut last_build = LastBuild::default();
    let mut poll = interval(POLL_INTERVAL);
    let mut reread = interval(READ_INTERVAL);
    loop {
        tokio::select! {
            _ = interrupt.recv() => break,
            _ = terminate.recv() => break,
            _ = poll.tick() => {
                agents.restart().await?;
                let status = agents.poll().await;
                session.update_requests(&status).iter().for_each(print);
                leads.send_replace(agents.leader());
                let lines = log.new_lines(&status, session.file());
                let lines = with_answers(lines, &mut log, agents.leader(), session.file()).await;
                lines.iter().for_each(print);
                let now = Timestamp::now();
                if last_build.is_current(&status, now) {
                    state.send_modify(|app| app.read_at = now);
                } else {
                    let app = app_state::app(&session, &status, now);
                    log.new_states(&app.schedules).iter().for_each(print);
                    state.send_replace(app);
                    last_build = LastBuild { agents: status, at: now };
                }
            }
            _ = reread.tick(), if !is_stdin => {
                // While an editor saves the file, it can be missing or incomplete. So two reads must be equal.
                let current = manifest::text(&file).map_err(|error| error.to_string());
                if current != applied && current == last_read {
                    apply_edit(&mut session, &name, &current).iter().for_each(print);
                    applied.clone_from(&current);

                    let previous_hints = hints;
                    hints = session.hints(&signing_key_file);
                    hints.iter().filter(|hint| !previous_hints.contains(hint)).for_each(print);
                }
                last_read = current;
            }
            Some(LaptopRequest { request, answer }) = received.recv() => {
                // The browser may have gone.
                _ = answer.send(session.request(&request));
            }
            Some(command) = next(&mut input) => match command.trim() {
                "q" => break,
                command => {
                    let app = state.borrow();
                    run_command(command, &mut session, &mut agents, &mut log, &app, print);
                }
            },
        }
    }
    agents.stop().await;
    Ok(())
}

/// Reads the file, and writes the files of the agents. Also returns the text that it has read.
fn start_session(
    file: &Path,
    name: &str,
    app: Option<String>,
    laptop: Laptop,
) -> Result<(Session, String), Failure> {
    let text = manifest::text(file)
        .map_err(|error| Failure::Usage(format!("{name} cannot be read: {error}")))?;
    // The session would refuse the file too, but a wrong `--app` has another exit code than a wrong file.
    manifest::Manifest::find(file, &text, app.as_deref()).map_err(|error| error.in_file(file))?;
    let session = Session::start(file, &text, app, laptop)
        .map_err(|refusal| manifest::refused(file, &refusal))?;
    Ok((session, text))
}

fn print_headline(name: &str, session: &Session, redis: Option<&Redis>) {
    anstream::println!(
        "{name}   {}, {}   lock: {}",
        count(session.cluster().spec.schedules.len(), "schedule"),
        count(session.file().startups.len(), "startup task"),
        redis.map_or("in memory", |_| "in Redis"),
    );
    if let Some(preview) = session.preview() {
        anstream::println!("{}", preview.text());
    }
}

/// Says what the user can type.
fn print_keys(agents: u8) {
    if agents > 1 {
        anstream::println!("To stop the leader and see another agent take over, type k and Enter.");
    }
    if io::stdin().is_terminal() {
        anstream::println!("To run a schedule, type r NAME and Enter. c NAME cancels it, q ends.");
    }
}

/// Adds what the app has answered after the last line about each schedule and startup task.
async fn with_answers(
    lines: Vec<Line>,
    log: &mut Log,
    leader: Option<SocketAddr>,
    file: &AgentFile,
) -> Vec<Line> {
    let mut all = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        all.push(line.clone());
        let subject = &line.subject;
        let name = if file
            .schedules
            .iter()
            .any(|schedule| schedule.name == *subject)
        {
            subject.clone()
        } else if file.startups.iter().any(|task| task.name == *subject) {
            TaskId::Startup(subject).to_string()
        } else {
            continue;
        };
        if lines[index + 1..]
            .iter()
            .all(|later| later.subject != *subject)
            && let Ok(history) = read_history(leader, &name).await
        {
            all.extend(log.new_answers(subject, &history.rows));
        }
    }
    all
}

/// Applies the text of an edited file. Returns the lines about its effects.
fn apply_edit(session: &mut Session, name: &str, text: &Result<String, String>) -> Vec<Line> {
    let previous_preview = session.preview().cloned().unwrap_or_default();
    let changes = match text {
        Ok(text) => session.apply(text),
        Err(error) => Err(vec![format!("it cannot be read: {error}")]),
    };
    let mut lines = vec![edit(name, changes)];
    if let Some(preview) = session.preview() {
        lines.extend(preview.changes_since(&previous_preview));
    }
    lines
}

/// Describes the result of an edit.
fn edit(name: &str, result: Result<Vec<String>, Vec<String>>) -> Line {
    match result {
        Ok(changes) if changes.is_empty() => Line::good(name, "valid; no field has changed"),
        Ok(changes) => Line::good(name, format!("changed: {}", changes.join("; "))),
        Err(refusal) => Line::bad(
            name,
            format!(
                "refused, the version before stays in force:\n{}",
                refusal.join("\n")
            ),
        ),
    }
}

/// Returns the width of the column with the names of schedules and startup tasks.
fn subject_width(file: &AgentFile) -> usize {
    file.schedules
        .iter()
        .map(|schedule| schedule.name.len())
        .chain(file.startups.iter().map(|task| task.name.len()))
        .max()
        .unwrap_or_default()
        .clamp(10, 20)
}

/// Prints a line with the time of day.
fn print(line: &Line, width: usize) {
    let Line {
        subject,
        text,
        is_bad,
    } = line;
    let subject = sanitize(subject);
    let text = sanitize(text).replace('\n', "\n          ");
    let (colour, plain) = if *is_bad {
        ("\x1b[31m", "\x1b[0m")
    } else {
        ("", "")
    };
    let time = Timestamp::now().to_zoned(local_zone()).strftime("%H:%M:%S");
    anstream::println!("{time}  {subject:<width$}   {colour}{text}{plain}");
}

fn count(number: usize, thing: &str) -> String {
    format!("{number} {thing}{}", if number == 1 { "" } else { "s" })
}
