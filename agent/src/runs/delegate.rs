//! Calls the app for the leader, for schedules with `runOn: AnyPod` and those whose route the leader's app lacks.
//!
//! The leader's app alone may lack the capacity for all runs, so the leader assigns some to other pods. This task
//! executes the decisions of [`cabloy_engine::any_pod::Delegate`], and also carries the messages of this agent's
//! engine. `links` sends them by Pub/Sub on the masters.

mod links;

use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::any_pod::{
    ANSWER_LIFETIME, Delegate, DelegateAction, DelegateContext, Envelope, Message, TICKET_LIFETIME,
};
use cabloy_engine::safeguards::Rules;
use cabloy_engine::startup::RuntimeEnvironment;
use cabloy_model::files::agent_config::AgentFile;
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::links::Links;
use crate::clock::{Clock as _, Instant, SystemClock};
use crate::masters::memory::MemoryMaster;
use crate::runs::Runs;
use crate::runs::calls::{CallClock, Caller, FinishedCall};

/// Interval at which a connected delegate checks whether it is still needed.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);

/// Answers the leader's discovery, and runs what it assigns, until `end`. It connects to nothing unless a schedule
/// has `runOn: AnyPod`, or the app has several workloads.
pub async fn serve_leader(runs: Arc<Runs>, memory: Option<MemoryMaster>, end: CancellationToken) {
    let mut outbox = runs.to_delegates.open();
    let (received, mut inbox) = mpsc::unbounded_channel();
    let (ended, mut ends) = mpsc::unbounded_channel();
    let mut driver = Driver {
        delegate: Delegate::new(runs.member(), Rules::default()),
        links: Links::new(runs.pod.process.clone(), memory, received),
        last_message: None,
        runs: Arc::clone(&runs),
        ended,
    };
    let mut config = runs.pod.config.clone();
    let mut app = runs.pod.app.clone();
    let mut draining = runs.pod.draining.subscribe();
    let mut shutdown_blocker = None;
    config.mark_changed();
    loop {
        tokio::select! {
            biased;
            () = end.cancelled() => break,
            Ok(()) = draining.changed() => {}
            Ok(()) = app.changed() => {}
            Ok(()) = config.changed() => driver.connect(),
            Some(envelope) = outbox.recv() => driver.send(Some(envelope)),
            Some(call) = ends.recv() => driver.report(call),
            Some(message) = inbox.recv() => driver.handle(message),
            () = sleep(IDLE_INTERVAL), if driver.last_message.is_some() => driver.connect(),
        }

        if !driver.is_ready() {
            let withdrawal = driver.delegate.withdraw();
            driver.send(withdrawal);
        }

        // The leader may still assign runs after the last answer, and a stopping agent must refuse them. The token
        // makes the shutdown wait for that, as it waits for a call.
        if is_within(driver.delegate.last_answer(), ANSWER_LIFETIME) {
            shutdown_blocker.get_or_insert_with(|| runs.call_tasks.token());
        } else {
            shutdown_blocker = None;
        }
    }
    driver.links.close().await;
}

fn is_within(since: Option<Instant>, span: Duration) -> bool {
    since.is_some_and(|since| SystemClock.now().since(since) < span)
}

struct Driver {
    delegate: Delegate,
    links: Links,
    /// Time of the last message that this agent has sent, while an attempt may depend on it.
    last_message: Option<Instant>,
    runs: Arc<Runs>,
    ended: mpsc::UnboundedSender<FinishedCall>,
}

impl Driver {
    fn is_ready(&self) -> bool {
        let runs = &self.runs;
        // The pod of a Job may end at any time.
        runs.pod.identity.environment != RuntimeEnvironment::PodWithoutRevision
            && runs.pod.is_ready()
            && runs.pod.app.borrow().healthy
            && !*runs.pod.draining.borrow()
    }

    /// Connects to the current masters while messages are needed. After an edit, attempts may still be open.
    fn connect(&mut self) {
        if !is_within(self.last_message, TICKET_LIFETIME) {
            self.last_message = None;
        }
        let may_get_runs = |file: &AgentFile| {
            file.schedules
                .iter()
                .any(|schedule| file.may_assign(schedule))
        };
        let loaded = self.runs.pod.loaded();
        let needed =
            loaded.filter(|loaded| self.last_message.is_some() || may_get_runs(&loaded.file));
        self.links.follow(needed.as_deref());
    }

    fn send(&mut self, envelope: Option<Envelope>) {
        let Some(envelope) = envelope else { return };
        self.last_message = Some(SystemClock.now());
        if !self.links.is_open() {
            self.connect();
        }
        self.links.send(&envelope);
    }

    fn handle(&mut self, message: Message) {
        let runs = Arc::clone(&self.runs);
        if message.is_for_leader() {
            return runs.to_engine.send(message);
        }
        let Some(loaded) = runs.pod.loaded() else {
            return;
        };
        let Some(ledger) = runs.pod.ledger() else {
            return;
        };
        let now = runs.pod.time();
        let context = DelegateContext {
            clock: SystemClock.now(),
            now,
            file: &loaded.file,
            is_ready: self.is_ready(),
            is_failing: runs.is_failing(now),
            capabilities: *runs.startups.capabilities.borrow(),
        };

        let ended = self.ended.clone();
        let caller = |now| Caller {
            runs: Arc::clone(&runs),
            ledger,
            clock: CallClock::Since(now, context.clock),
            ended,
        };
        match self.delegate.handle(context, message) {
            Some(DelegateAction::Send(envelope)) => self.send(Some(envelope)),
            Some(DelegateAction::Call {
                request,
                token,
                now,
            }) => caller(now).start(Arc::clone(&loaded), *request, token),
            Some(DelegateAction::Cancel(nonce)) => _ = runs.cancel_call(&nonce),
            Some(DelegateAction::Refuse {
                id,
                attempt,
                outcome,
            }) => {
                tracing::info!(
                    id,
                    reason = outcome.message.as_str(),
                    "the run does not start here"
                );
                caller(outcome.at).record_refused(id, attempt, outcome);
            }
            None => {}
        }
    }

    /// Notifies the leader of a result that a majority has stored.
    fn report(&mut self, call: FinishedCall) {
        if let FinishedCall::Ended {
            id,
            nonce,
            outcome: Some(mut outcome),
            is_recorded: true,
            higher_token: stale,
        } = call
        {
            let output = outcome.output.take();
            let log = outcome.log.take();
            let message = Message::Ended {
                id,
                nonce,
                outcome,
                output,
                log,
                stale,
            };
            self.send(self.delegate.to_leader(message));
        }
    }
}
