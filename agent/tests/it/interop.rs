//! Tests that the agent and the Redlock libraries of CabloyJS apps respect each other's locks.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::time::Duration;

use crate::election_harness::{
    Agent, LOCK, TTL, Terms, despite_stalls, masters, now, servers, stalled_in, watch_stalls,
};
use cabloy_agent::clock::Instant;
use cabloy_agent::election::{Owner, Role, Term};
use cabloy_testkit::npm;
use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::redis::Redis;

/// Timeout for steps that take milliseconds, or one lease, on an idle machine.
const SOON: Duration = Duration::from_secs(20);

/// A Node.js process that runs one of the libraries.
struct Library {
    process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Library {
    fn start(name: &str, servers: &[Redis]) -> Self {
        let modules = npm::modules("libraries/redlock");
        let mut node = child_command("node");
        node.arg(npm::fixture("libraries/redlock").join("client.js"))
            .args([name, LOCK])
            .env("NODE_PATH", modules);
        node.args(
            servers
                .iter()
                .map(|server| server.addr().port().to_string()),
        );
        let mut process = spawn({
            node.stdin(Stdio::piped()).stdout(Stdio::piped());
            node
        })
        .unwrap();
        let input = process.stdin.take().unwrap();
        let output = BufReader::new(process.stdout.take().unwrap());
        Self {
            process,
            input,
            output,
        }
    }

    /// Sends a command without waiting for the answer.
    fn begin(&mut self, command: &str) {
        writeln!(self.input, "{command}").unwrap();
    }

    /// Reads the answer. Returns it with the time of its arrival.
    fn answer(&mut self) -> (String, Instant) {
        let mut line = String::new();
        assert_ne!(
            self.output.read_line(&mut line).unwrap(),
            0,
            "the library's process has ended"
        );
        (line.trim_end().to_owned(), now())
    }

    fn tell(&mut self, command: &str) -> String {
        self.begin(command);
        self.answer().0
    }
}

impl Drop for Library {
    fn drop(&mut self) {
        // Both calls fail only if the process has already ended.
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

/// Starts an agent that is a candidate.
fn start(servers: &[Redis]) -> Agent {
    Agent::start("shop-0", masters(servers), &Terms::default())
}

async fn leads(agent: &Agent) -> Term {
    let mut role = agent.elector.watch();
    let role = tokio::time::timeout(SOON, role.wait_for(|role| matches!(role, Role::Leader(_))));
    match &*role.await.expect("it does not lead").unwrap() {
        Role::Leader(term) => term.clone(),
        Role::Follower { .. } => unreachable!(),
    }
}

/// Waits until the agent knows that another client owns the lock.
async fn waits(agent: &Agent) {
    let mut role = agent.elector.watch();
    let other = |role: &Role| {
        matches!(
            role,
            Role::Follower {
                leader: Some(Owner::Other(_))
            }
        )
    };
    tokio::time::timeout(SOON, role.wait_for(other))
        .await
        .expect("it does not see the other one")
        .unwrap();
}

async fn it_respects_our_lock(library: &str) {
    despite_stalls(async || {
        let servers = servers::<3>();
        let mut theirs = Library::start(library, &servers);
        let agent = start(&servers);
        let stalls = watch_stalls(&servers);
        let term = leads(&agent).await;
        // The library tries to acquire the lock, but the agent keeps it.
        let answers = [(); 5].map(|()| theirs.tell("acquire 1000"));
        // The library waits longer than one lease. It gets the lock only when the agent releases it.
        theirs.begin("wait 60000");
        _ = tokio::time::timeout(TTL * 2, term.lost().cancelled()).await;
        // On a busy machine, one server may have missed a renewal.
        let value = |server: &Redis| server.run::<Option<String>>(&["GET", LOCK]);
        let values: Vec<_> = servers.iter().filter_map(value).collect();
        let ours = values
            .iter()
            .filter(|value| value.ends_with(&format!(":{}", term.token())))
            .count();
        stalled_in(&term, stalls)?;
        let is_refusal = |answer: &String| {
            answer.starts_with("LockError") || answer.starts_with("ExecutionError")
        };
        assert!(answers.iter().all(is_refusal), "{answers:?}");
        assert!(ours >= 2, "{values:?}");
        let stopped = now();
        agent.stop().await;
        let (answer, at) = theirs.answer();
        assert_eq!(answer, "done");
        assert!(at > stopped);

        // Check that the library can acquire the lock now. So it failed before only because of the agent.
        assert_eq!(theirs.tell("release"), "done");
        assert_eq!(theirs.tell("acquire 60000"), "done");
        Some(())
    })
    .await;
}

async fn its_lock_is_respected(library: &str) {
    despite_stalls(async || {
        let servers = servers::<3>();
        let mut theirs = Library::start(library, &servers);
        // The library extends its lock beyond the first expiry. After the extension, the agent gets the lock.
        assert_eq!(theirs.tell("acquire 4000"), "done");
        let agent = start(&servers);
        waits(&agent).await;
        let stalls = watch_stalls(&servers);
        let extended = now();
        assert_eq!(theirs.tell("extend 5000"), "done");
        let term = leads(&agent).await;
        let held = term.since().since(extended);
        let stalled = stalls.finish();
        assert!(
            held > Duration::from_millis(4900) && held < Duration::from_millis(6500) + stalled,
            "{held:?}, {stalled:?} of it the machine stood still"
        );
        println!("{library}: we lead {held:?} after an extension by 5 s");
        let stalls = watch_stalls(&servers);
        let answer = theirs.tell("acquire 1000");
        stalled_in(&term, stalls)?;
        assert_ne!(answer, "done");
        agent.stop().await;

        // After a release, the agent gets the lock immediately, or at the latest when it would have expired.
        assert_eq!(theirs.tell("wait 4000"), "done");
        let agent = start(&servers);
        waits(&agent).await;
        let released = now();
        assert_eq!(theirs.tell("release"), "done");
        let next = leads(&agent).await;
        assert!(next.since() > released && next.token() > term.token());
        println!(
            "{library}: we lead {:?} after a release",
            next.since().since(released)
        );
        agent.stop().await;
        Some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn redlock_respects_our_lock() {
    it_respects_our_lock("redlock").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_lock_of_redlock_is_respected() {
    its_lock_is_respected("redlock").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn sesamecare_redlock_respects_our_lock() {
    it_respects_our_lock("@sesamecare-oss/redlock").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_lock_of_sesamecare_redlock_is_respected() {
    its_lock_is_respected("@sesamecare-oss/redlock").await;
}
