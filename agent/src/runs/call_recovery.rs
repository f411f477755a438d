//! Recovers calls after a restart of the agent. The app may still run them, so the new process queries their results.
//!
//! Executes the decisions of [`cabloy_engine::calls_after_restart`] with the ledger and the app. Works without leading.

use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::calls_after_restart::{Process, RecoveredCall, recoverable_calls};
use cabloy_engine::result_write::ResultWrite;
use cabloy_engine::runs::missing_route::leave_to_other_workloads;
use cabloy_engine::runs::{Outcome, elapsed};
use cabloy_engine::safeguards::Rules;
use tracing::Instrument as _;

use crate::app::CallResult;
use crate::config::files::LoadedConfig;
use crate::election::Elector;
use crate::log::OrLog as _;
use crate::pod::Identity;
use crate::runs::Runs;
use crate::runs::calls;
use crate::runs::targets::dispatch;

/// Delay before the ledger is read again if no majority has answered.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Finds the calls of the previous process, and starts a query for each.
pub(crate) async fn recover_calls(runs: Arc<Runs>) {
    let mut electors = runs.pod.elector.subscribe();
    // The senders live as long as this task, so waiting does not fail.
    let elector = electors
        .wait_for(Option::is_some)
        .await
        .ok()
        .and_then(|elector| elector.clone());
    let Some(elector) = elector else {
        return;
    };
    // An elector exists only after a configuration was loaded.
    let Some(loaded) = runs.pod.loaded() else {
        return;
    };
    let ledger = elector.ledger().measured(runs.pod.metrics.ledger.clone());
    let records = loop {
        if let Some(records) = ledger
            .read_all()
            .await
            .or_log("read the open calls of the previous process")
        {
            break records;
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    };

    let Identity {
        pod,
        uid,
        environment,
        ..
    } = &runs.pod.identity;
    let process = Process {
        pod,
        uid,
        environment,
        nonces: &runs.pod.process,
    };
    for recovered in recoverable_calls(
        &records,
        &loaded.file,
        process,
        Rules::default(),
        elector.time(),
    ) {
        let span = calls::run_span(&recovered.start.id, &recovered.start.attempt);
        let task = recover_call(
            Arc::clone(&runs),
            elector.clone(),
            Arc::clone(&loaded),
            recovered,
        );
        runs.call_tasks.spawn(task.instrument(span));
    }
}

/// Queries a call until the app reports its result, unless the engine has decided one, and records the result. So other
/// agents need not wait for the deadline.
async fn recover_call(
    runs: Arc<Runs>,
    elector: Elector,
    loaded: Arc<LoadedConfig>,
    RecoveredCall {
        start,
        token,
        outcome: known,
    }: RecoveredCall,
) {
    let id = start.id.clone();
    let attempt = start.attempt.clone();
    let startup_run = start.startup_run.clone();
    tracing::info!(
        id,
        attempt = attempt.number,
        asks_app = known.is_none(),
        "a former agent started this run"
    );

    let cancel = runs.register_call(&start, token);
    let call = calls::build_call(&runs, &loaded, start, Some(token));
    let started = elector.time();
    let transports = runs.transports(&loaded);
    let left = elapsed(started, attempt.deadline);
    let called = if let Some(outcome) = known {
        Some(CallResult::from_outcome(outcome))
    } else {
        tokio::select! {
            biased;
            () = cancel.cancelled() => {
                Some(CallResult::from_outcome(Outcome::cancelled(elector.time())))
            }
            called = dispatch::dispatch(&transports, &call, left) => called,
        }
    };

    if let Some(CallResult { outcome, .. }) = called {
        let mut outcome = Outcome {
            at: elector.time(),
            ..outcome
        };
        let workload = &runs.pod.identity.workload;
        leave_to_other_workloads(&mut outcome, &loaded.file, workload, Rules::default());
        runs.traces
            .record_call(&call, started..outcome.at, Some(&outcome));
        let write = ResultWrite::for_call(id.clone(), &attempt, &outcome);
        let ledger = elector.ledger().measured(runs.pod.metrics.ledger.clone());
        let recorded = calls::record(&ledger, &write, || elector.time()).await;
        runs.traces
            .record_result(&id, &attempt, outcome.at..elector.time(), recorded);
        if recorded {
            runs.ledger_copy.lock().recorded(&id, &write.result);
            calls::finish_startup(&runs, &loaded, &call, startup_run, Some(&outcome));
        }
        tracing::info!(id, outcome = ?outcome.kind, recorded, "the run has its result");
    } else {
        tracing::warn!(
            id,
            "the app does not know the result; the deadline still applies"
        );
    }
    runs.unregister_call(&attempt.nonce);
}
