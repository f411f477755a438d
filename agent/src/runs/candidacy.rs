//! Decides whether this agent wants to lead, and runs a [`leader`](super::leader) engine for each term that it wins.
//!
//! An agent may lead only while its app is healthy or waits for a migration, its pod does not drain, and its configuration is not outdated.
//! When that ends, the order matters: the engine must finish its pending claims before the lease is released, or the
//! next leader finds claims without calls.

use std::sync::Arc;

use cabloy_engine::startup::RuntimeEnvironment;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinHandle};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use super::Runs;
use super::leader::engine::Engine;
use crate::election::{Candidacy, Elector, Role, Term};
use crate::log::OrLog as _;

/// Task of the engine of one term.
struct EngineTask {
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl EngineTask {
    fn start(runs: &Arc<Runs>, elector: &Elector, term: Term) -> Self {
        tracing::info!(token = term.token(), "became leader");
        runs.pod.metrics.transitions.inc();

        let stop = CancellationToken::new();
        let ledger = elector.ledger().measured(runs.pod.metrics.ledger.clone());
        let span = tracing::info_span!("term", token = term.token());
        let engine = Engine::run(Arc::clone(runs), ledger, term, stop.clone());
        Self {
            stop,
            task: tokio::spawn(engine.instrument(span)),
        }
    }

    /// Stops the engine, and waits until it has no pending claim.
    async fn stop(self) {
        self.stop.cancel();
        self.task.await.or_log("stop the schedule engine");
    }
}

/// Announces the candidacy of this agent, and runs an engine while it leads. Sets `released` when a drain has
/// released the lease.
pub(crate) async fn run_leadership(
    runs: Arc<Runs>,
    released: watch::Sender<bool>,
    end: CancellationToken,
) {
    let mut draining = runs.pod.draining.subscribe();
    let mut electors = runs.pod.elector.subscribe();
    let elector = tokio::select! {
        () = end.cancelled() => return,
        elector = electors.wait_for(Option::is_some) => {
            elector.ok().and_then(|elector| elector.clone())
        }
        _ = draining.wait_for(|draining| *draining) => None,
    };
    let Some(elector) = elector else {
        // The pod drains before any election, so there is no lease to release.
        released.send_replace(true);
        return end.cancelled().await;
    };

    let mut app = runs.pod.app.clone();
    let mut role = elector.watch();
    let mut engine: Option<EngineTask> = None;
    let mut wanted = runs.startups.candidacy.subscribe();
    let mut outdated = runs.has_outdated_config.subscribe();
    let mut gate = runs.pod.gate.subscribe();
    let mut config = runs.pod.config.clone();
    let mut logged = None;
    loop {
        config.mark_unchanged();
        gate.mark_unchanged();
        app.mark_unchanged();
        wanted.mark_unchanged();
        outdated.mark_unchanged();
        let commands_changed = runs.pod.commands.changed();
        let candidacy = runs.candidacy();
        if tracing::enabled!(tracing::Level::DEBUG) {
            let reason = reason_for(candidacy, &runs);
            if logged != Some((candidacy, reason)) {
                logged = Some((candidacy, reason));
                tracing::debug!(?candidacy, reason, "the candidacy has changed");
            }
        }
        if !candidacy.is_candidate()
            && let Some(engine) = engine.take()
        {
            // Wait for pending claims first. A claim in doubt would block its run until its deadline.
            engine.stop().await;
        }
        if *draining.borrow_and_update() {
            elector.resign().await;
            released.send_replace(true);
            return end.cancelled().await;
        }

        elector.set_candidacy(candidacy);
        let term = match &*role.borrow_and_update() {
            Role::Leader(term) if candidacy.is_candidate() && engine.is_none() => {
                Some(term.clone())
            }
            _ => None,
        };
        if let Some(term) = term {
            engine = Some(EngineTask::start(&runs, &elector, term));
        }

        tokio::select! {
            () = end.cancelled() => break,
            Ok(()) = app.changed() => {}
            Ok(()) = config.changed() => {}
            () = commands_changed => {}
            Ok(()) = gate.changed() => {}
            Ok(()) = draining.changed() => {}
            Ok(()) = wanted.changed() => {}
            Ok(()) = outdated.changed() => {}
            changed = role.changed() => if changed.is_err() { break },
            finished = engine_finished(&mut engine) => {
                if let Err(error) = finished {
                    tracing::error!(%error, "the schedule engine stopped unexpectedly");
                    return;
                }
                tracing::info!("lost leadership");
                engine = None;
                // Wait until the elector reports the loss too. Otherwise the same term would get a second engine.
                let _ = role.wait_for(|role| !has_lost_term(role)).await;
            }
        }
    }
    if let Some(engine) = engine {
        engine.stop().await;
    }
}

/// Explains a candidacy that [`Runs::candidacy`] has returned.
fn reason_for(candidacy: Candidacy, runs: &Runs) -> &'static str {
    let pod = &runs.pod;
    let is_gate_open = *pod.gate.borrow();
    let has_revision = pod.identity.environment != RuntimeEnvironment::PodWithoutRevision;
    match candidacy {
        Candidacy::Withdrawn if *pod.draining.borrow() => "the pod drains",
        Candidacy::Withdrawn if !pod.app.borrow().healthy => "the app is not healthy",
        Candidacy::Withdrawn if !runs.has_working_app() => "a schedule needs the app's port",
        Candidacy::Withdrawn if *runs.has_outdated_config.borrow() => {
            "its configuration is outdated"
        }
        Candidacy::Withdrawn if !has_revision => "the pod belongs to no revision",
        Candidacy::Withdrawn if !pod.identity.elect => {
            "its workload may not lead, and no startup task needs a claim"
        }
        Candidacy::Withdrawn => "the gate is closed, and no startup task needs a claim",
        Candidacy::Reserve if !is_gate_open => "no pod is ready to send the alert about a task",
        Candidacy::Reserve => "the revision is outdated, so newer pods lead first",
        Candidacy::Candidate if is_gate_open && pod.identity.elect => {
            "the app is healthy, and the gate is open"
        }
        Candidacy::Candidate => "a startup task may need a claim",
        Candidacy::NeedsLease => "a startup task needs a claim",
    }
}

/// Returns whether the role still names a term that is lost.
fn has_lost_term(role: &Role) -> bool {
    matches!(role, Role::Leader(term) if term.lost().is_cancelled())
}

/// Returns when the engine has ended. Never returns if there is no engine.
async fn engine_finished(engine: &mut Option<EngineTask>) -> Result<(), JoinError> {
    match engine {
        Some(engine) => (&mut engine.task).await,
        None => std::future::pending().await,
    }
}
