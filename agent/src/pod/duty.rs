//! Work that the leader repeats beside its engine.
//!
//! Each such duty must start with a term, stop when the term is lost, and show its problems in `/status`. One driver,
//! [`LeadershipView::drive`], does that for all. To add a duty, implement [`Duty`], and list it in `agent.rs`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cabloy_model::reports::agent_problem::Problem;
use parking_lot::Mutex;
use tracing::Instrument as _;

use super::leadership_view::LeadershipView;
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::election::{Elector, Role, Term};

/// Work that the leader repeats.
pub(crate) trait Duty: Send + 'static {
    /// Its circuit breaker. Logs and `--duty-interval` have its name.
    const TASK: OptionalTask;
    /// Interval between two rounds. A change of the files starts one at once.
    const INTERVAL: Duration;
    /// Whether the duty waits until the pod is ready. A pod with a closed gate leads only for a moment.
    const NEEDS_READY_POD: bool = true;
    /// State that ends with the term.
    type TermState: Default + Send;

    /// What a round finds beside problems.
    type Output: Clone + Default + Send;

    /// Does the work once. The end of the term drops it, which may leave a command in flight. That is as safe as a
    /// command just before the end of the lease.
    fn round(
        &mut self,
        state: &mut Self::TermState,
        round: Round<'_>,
    ) -> impl Future<Output = Report<Self::Output>> + Send;

    /// Delays the next round beyond its pause, while there is nothing to do. A change of the files drops it.
    fn wait_for_work(_state: &mut Self::TermState) -> impl Future<Output = ()> + Send {
        async {}
    }
}

/// What each round gets.
#[derive(Clone, Copy)]
pub(crate) struct Round<'a> {
    pub loaded: &'a LoadedConfig,
    pub elector: &'a Elector,
    pub term: &'a Term,
}

/// Start of the next round.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Next {
    #[default]
    AfterInterval,
    /// After this time, if the interval is longer.
    Within(Duration),
    /// After this time, if the interval is shorter.
    NotBefore(Duration),
    AfterEdit,
    InNextTerm,
}

/// Result of a round. `/status` and the metrics show it until the next one, or until the term ends.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report<Output = ()> {
    pub next: Next,
    pub problems: Vec<Problem>,
    pub output: Output,
}

impl<Output: Default> From<Next> for Report<Output> {
    fn from(next: Next) -> Self {
        Self {
            next,
            ..Self::default()
        }
    }
}

/// Last report of one duty. It is empty while this agent does not lead.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastReport<Output>(Arc<Mutex<Report<Output>>>);

impl<Output: Clone> LastReport<Output> {
    pub(crate) fn get(&self) -> Report<Output> {
        self.0.lock().clone()
    }

    fn set(&self, report: Report<Output>) {
        *self.0.lock() = report;
    }
}

impl LeadershipView {
    /// Carries out a duty in each term of this agent. Returns only when the election has ended.
    pub(crate) async fn drive<D: Duty>(
        mut self,
        mut duty: D,
        interval: Duration,
        last_report: LastReport<D::Output>,
    ) -> Option<()> {
        let elector = self.elector.wait_for(Option::is_some).await.ok()?.clone()?;
        let may_start = |is_open: &bool| *is_open || !D::NEEDS_READY_POD;
        if !may_start(&self.gate.borrow()) {
            tracing::debug!("the duty waits until the gate is open");
        }
        self.gate.wait_for(may_start).await.ok()?;

        let mut role = elector.watch();
        loop {
            let current = role.borrow_and_update().clone();
            if let Role::Leader(term) = &current {
                let rounds = self
                    .run_rounds(&mut duty, interval, &last_report, &elector, term)
                    .instrument(tracing::info_span!("duty", duty = D::TASK.name()));
                term.lost().run_until_cancelled(rounds).await;
                last_report.set(Report::default());
            }
            role.changed().await.ok()?;
        }
    }

    /// Repeats the duty until it has nothing more to do in this term.
    async fn run_rounds<D: Duty>(
        &mut self,
        duty: &mut D,
        interval: Duration,
        last_report: &LastReport<D::Output>,
        elector: &Elector,
        term: &Term,
    ) -> Option<()> {
        let mut state = D::TermState::default();
        loop {
            let running = self.breakers.start(D::TASK).await;
            let loaded = self.config.borrow_and_update().loaded.clone()?;
            let round = Round {
                loaded: &loaded,
                elector,
                term,
            };
            let started = Instant::now();
            let report = duty.round(&mut state, round).await;
            drop(running);

            let pause = match report.next {
                Next::AfterInterval => interval,
                Next::Within(pause) => pause.min(interval),
                Next::NotBefore(pause) => pause.max(interval),
                Next::AfterEdit => Duration::MAX,
                Next::InNextTerm => return Some(()),
            };
            tracing::debug!(
                next = ?report.next,
                seconds = started.elapsed().as_secs_f64(),
                problems = report.problems.len(),
                "round finished"
            );
            last_report.set(report);

            let idle = async {
                tokio::time::sleep(pause).await;
                D::wait_for_work(&mut state).await;
            };
            tokio::select! {
                () = idle => {}
                // The channel closes only when the agent ends.
                changed = self.config.changed() => changed.ok()?,
            }
        }
    }
}
