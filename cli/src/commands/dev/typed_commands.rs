//! Lets the user act on the agents while `cabloy dev` runs. Reads the lines that the user types, and carries out
//! `r NAME`, `c NAME`, `k` and `rewind`. The main loop handles `q`.

use std::io::{self, BufRead as _};

use cabloy_model::request::{Request, new_id};
use jiff::Timestamp;
use tokio::sync::mpsc;

use super::agents::Agents;
use super::log::{Line, Log};
use super::session::Session;
use crate::exit_code::Failure;
use crate::model::open_runs;
use crate::model::schedule::Schedule;
use crate::user_request::{self, UserRequest};

/// Carries out a command that the user has typed.
pub fn run_command(
    command: &str,
    session: &mut Session,
    agents: &mut Agents,
    log: &mut Log,
    app: &crate::model::app::App,
    print: impl Fn(&Line),
) {
    match command.split_whitespace().collect::<Vec<_>>()[..] {
        [] => {}
        ["k"] => match agents.kill_leader() {
            Some(name) => {
                log.forget_leader();
                print(&Line::good(
                    name,
                    "killed, as by kill -9; it starts again in 5 s",
                ));
            }
            None => print(&Line::bad("k", "no agent leads")),
        },
        ["r", name] => match session.request(&session.run(name)) {
            Ok(()) => {
                let shards = app.shards(name).unwrap_or_default();
                let warning = shards.into_iter().find_map(Schedule::open_run_warning);
                if let Some(warning) = warning {
                    print(&Line::bad(name, warning));
                }
                print(&Line::good(name, "asked for"));
            }
            Err(failure) => print(&Line::bad("r", failure.to_string())),
        },
        ["c", name] => {
            let requested = open_runs::open_until(app, name).and_then(|at| {
                let at = at.ok_or_else(|| Failure::Usage(format!("no run of {name} is open")))?;
                session.request(&user_request::cancel(name, at, "dev"))
            });
            if let Err(failure) = requested {
                print(&Line::bad("c", failure.to_string()));
            }
        }
        ["rewind"] => match session.request(&UserRequest::Add(Request::Rewind(new_id(
            "dev",
            Timestamp::now(),
        )))) {
            Ok(()) => print(&Line::good("rewind", "asked for")),
            Err(failure) => print(&Line::bad("rewind", failure.to_string())),
        },
        _ => print(&Line::bad(command, "write k, r NAME, c NAME, rewind or q")),
    }
}

/// Returns the lines of the standard input. Its thread ends with the process: nothing can interrupt a read.
pub fn commands() -> mpsc::UnboundedReceiver<String> {
    let (sender, lines) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        // Deleting half of a Chinese character can leave bytes that are not UTF-8, at which `lines` would end.
        for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
            if sender
                .send(String::from_utf8_lossy(&line).into_owned())
                .is_err()
            {
                return;
            }
        }
    });
    lines
}

/// Waits for a line. Returns `None` once at the end of the input, and waits for ever in later calls.
pub async fn next(input: &mut Option<mpsc::UnboundedReceiver<String>>) -> Option<String> {
    let Some(lines) = input else {
        return std::future::pending().await;
    };
    let line = lines.recv().await;
    if line.is_none() {
        *input = None;
    }
    line
}
