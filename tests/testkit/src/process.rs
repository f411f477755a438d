//! Starts child processes that never outlive their owner.
//!
//! The owner kills them when it drops them. If the owner itself is killed, the kernel kills them. The program `setpriv`
//! of util-linux requests this from the kernel. Rust code would need `unsafe` for it, between fork and exec. macOS has
//! no such request, so there the children of a killed owner remain.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{LazyLock, mpsc};
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::cache::checkout;
use crate::wait;

/// Returns a command whose process the kernel kills when its parent ends.
///
/// An interrupt at the terminal reaches only the parent, which can then stop the child gracefully.
pub fn child_command(program: impl AsRef<OsStr>) -> Command {
    let mut command = if cfg!(target_os = "linux") {
        let mut setpriv = Command::new("setpriv");
        setpriv.args(["--pdeathsig", "KILL", "--"]).arg(program);
        setpriv
    } else {
        Command::new(program)
    };
    command.stdin(Stdio::null()).process_group(0);
    command
}

/// Returns a program of this workspace that Cargo has built with the profile of the running one.
///
/// # Errors
/// The program is not there. Tests never call the compiler.
pub fn program(name: &str) -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe()?;
    let folder = own.parent().context("a program in a target folder")?;
    // Tests run from `target/debug/build/PACKAGE/HASH/out`, and programs from `target/debug`.
    let folder = if folder.ends_with("out") {
        folder.ancestors().nth(4).unwrap_or(folder)
    } else {
        folder
    };
    // With Cargo's setting `build-dir`, the tests lie elsewhere, but the programs stay in `target`.
    let profile = folder.file_name().context("the folder of a profile")?;
    let folders = [folder.to_owned(), checkout().join("target").join(profile)];
    folders
        .iter()
        .map(|folder| folder.join(name))
        .find(|path| path.exists())
        .with_context(|| format!("{name} is not built: run `make build` first"))
}

type Request = (Command, mpsc::Sender<io::Result<Child>>);

/// The thread that starts all child processes. The kernel kills a child when the *thread* that started it ends. Each
/// test has its own thread, so processes that tests share need a thread that stays.
static STARTER: LazyLock<mpsc::Sender<Request>> = LazyLock::new(|| {
    let (requests, inbox) = mpsc::channel::<Request>();
    thread::spawn(move || {
        for (mut command, reply) in inbox {
            // This fails only if the caller is gone.
            let _ = reply.send(command.spawn());
        }
    });
    requests
});

/// Starts a [`child_command`].
///
/// # Errors
/// The program cannot be started.
pub fn spawn(command: Command) -> io::Result<Child> {
    let (reply, answer) = mpsc::channel();
    let gone = |_| io::Error::other("the thread that starts processes is gone");
    STARTER
        .send((command, reply))
        .map_err(|_| io::Error::other("the thread that starts processes is gone"))?;
    answer.recv().map_err(gone)?
}

/// A running program with a name and a log file. It is killed when dropped.
#[derive(Debug)]
pub struct Process {
    name: String,
    child: Child,
    log: PathBuf,
}

impl Process {
    /// Starts a [`child_command`], and appends its output to `log`.
    ///
    /// # Errors
    /// The log cannot be opened, or the program cannot be started.
    pub fn spawn(name: &str, mut command: Command, log: &Path) -> io::Result<Self> {
        let output = File::options().create(true).append(true).open(log)?;
        command.stdout(output.try_clone()?).stderr(output);
        Ok(Self {
            name: name.to_owned(),
            child: spawn(command)?,
            log: log.to_owned(),
        })
    }

    /// Returns its name in messages.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns its process id.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends it a signal.
    ///
    /// # Errors
    /// The process has ended.
    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        Ok(kill_process(Pid::from_child(&self.child), signal)?)
    }

    /// Returns its exit status if it has ended.
    pub fn exited(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    /// Kills it, and waits until it has ended.
    pub fn kill(&mut self) {
        // Both fail only if the process has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Returns the last lines of its log.
    #[must_use]
    pub fn log_tail(&self, lines: usize) -> String {
        tail(&self.log, lines)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A running program with all processes that it starts in its process group. All are killed when it is dropped, or when
/// the test process ends. The kernel alone would kill only the first one.
#[derive(Debug)]
pub struct Group {
    leader: Process,
    watcher: Child,
}

impl Group {
    /// Starts a command as [`Process::spawn`] does.
    ///
    /// # Errors
    /// The log cannot be opened, or the program cannot be started.
    pub fn spawn(name: &str, command: Command, log: &Path) -> io::Result<Self> {
        let leader = Process::spawn(name, command, log)?;
        // The watcher's stdin closes when this process ends, for any reason. Then it kills the group.
        let mut watcher = Command::new("sh");
        watcher.args([
            "-c",
            "cat; kill -KILL -- \"-$0\"",
            &leader.pid().to_string(),
        ]);
        watcher
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0);
        Ok(Self {
            watcher: watcher.spawn()?,
            leader,
        })
    }

    /// Returns the process that was started first.
    #[must_use]
    pub fn leader(&self) -> &Process {
        &self.leader
    }

    /// Returns the exit status of the first process if it has ended.
    pub fn exited(&mut self) -> Option<ExitStatus> {
        self.leader.exited()
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // Stop the watcher first, so that it does not reach its `kill`.
        let _ = self.watcher.kill();
        let _ = self.watcher.wait();
        let _ = kill_process_group(Pid::from_child(&self.leader.child), Signal::KILL);
        self.leader.kill();
    }
}

/// Runs a short command.
///
/// # Errors
/// Returns what the command wrote to stderr if it fails.
pub fn succeed(command: &mut Command) -> anyhow::Result<()> {
    let output = command.output()?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(())
}

/// Sends a signal to any process. Does nothing if the process has ended.
pub fn signal(pid: u32, signal: Signal) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        let _ = kill_process(pid, signal);
    }
}

/// Pauses a process, and waits until all its threads have stopped. [`Signal::CONT`] resumes it.
pub fn freeze(pid: u32) {
    signal(pid, Signal::STOP);
    let state = format!("/proc/{pid}/stat");
    // The kernel shows this state when all threads have stopped. A process that has ended counts too.
    let _ = wait::try_until_blocking("a process to stop", Duration::from_secs(5), || {
        match fs::read_to_string(&state) {
            Ok(stat) => stat
                .rsplit_once(") ")
                .is_none_or(|(_, rest)| rest.starts_with(['T', 'Z', 'X'])),
            Err(_) => true,
        }
    });
}

/// Returns the last lines of a log file, or nothing if there is no file.
#[must_use]
pub fn tail(log: &Path, lines: usize) -> String {
    let text = fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let all: Vec<&str> = text.lines().collect();
    all[all.len().saturating_sub(lines)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

    #[test]
    fn child_processes_end_with_their_group() {
        let dir = tempfile::TempDir::with_prefix("cabloy-group-").unwrap();
        let mut command = child_command("sh");
        command.args(["-c", "sleep 1000 & echo $!; wait"]);
        let log = dir.path().join("log");
        let group = Group::spawn("group", command, &log).unwrap();
        let pid = wait::try_until_blocking("a child", DEFAULT_TIMEOUT, || {
            tail(&log, 1).parse::<u32>().ok()
        })
        .unwrap();
        let is_alive = || {
            // A process that has ended stays a zombie until its new parent collects it.
            let is_zombie = fs::read_to_string(format!("/proc/{pid}/stat"))
                .is_ok_and(|stat| stat.contains(") Z"));
            let pid = Pid::from_raw(pid.cast_signed()).unwrap();
            rustix::process::test_kill_process(pid).is_ok() && !is_zombie
        };
        assert!(is_alive());
        drop(group);
        wait::try_until_blocking("the child to end", DEFAULT_TIMEOUT, || !is_alive()).unwrap();
    }
}
