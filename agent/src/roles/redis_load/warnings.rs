//! Decides which warnings a server gets, and which edit helps. This module does no I/O.
//!
//! A message has no changing number. Otherwise the operator would write the status again and again.

use std::time::Duration;

use cabloy_model::enums::Framework;
use cabloy_model::names::{QUEUE_ROLE, REDLOCK_ROLE};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::queue_report::QueueCounts;
use cabloy_model::reports::redis_load::{AdvisedEdit, OTHER, ServerLoad, UNKNOWN, percent};
use cabloy_model::role_contents::RoleContents;

use super::trend::{Counters, Rate, Trend, WINDOW};
use crate::config::files::LoadedConfig;

/// Time for which a server may fail before that is a warning. Also the time over which the shown rates are measured.
const MINUTE: Duration = Duration::from_mins(1);

/// Maximum share of `maxmemory` and of `maxclients` without a warning, in percent.
const FULL: u64 = 80;

/// Maximum share of one core without a warning, in percent.
const BUSY: u64 = 70;

/// Number of points below its threshold at which a warning ends.
const HYSTERESIS: u64 = 10;

/// Number of completed and of failed jobs that the advice keeps in each queue.
const KEPT_JOBS: u32 = 1_000;

/// What the advice must know about the app.
#[derive(Debug)]
pub(super) struct App {
    framework: Framework,
    /// Role that has the queues.
    queue_role: String,
    /// Whether the agents know the keys of the queues. Only then do the jobs of a generic app move.
    knows_queues: bool,
    /// `None` if no queue is known.
    jobs: Option<JobCounts>,
}

/// Numbers of jobs in all queues.
#[derive(Clone, Copy, Debug, Default)]
struct JobCounts {
    finished: u64,
    failed: u64,
    /// Finished jobs that the advised limit would remove.
    surplus: u64,
    all: u64,
}

impl App {
    pub(super) fn new(loaded: &LoadedConfig, queues: &[QueueCounts]) -> Self {
        let file = &loaded.file;
        let is_cabloy = file.app.framework != Framework::Generic;
        let queue_role = match &file.queues {
            Some(queues) if !is_cabloy => queues.role.as_str(),
            _ => QUEUE_ROLE,
        };

        let history = file.queues.as_ref().and_then(|queues| queues.history);
        let max_completed = history.and_then(|history| history.completed);
        let max_failed = history.and_then(|history| history.failed);
        // The counts are sums over all tenants, but the limit applies to each tenant. So a count can exceed a limit
        // that is already as low as the advised one. The advice would then remove nothing.
        let surplus = |jobs: u64, limit: Option<u32>| match limit {
            Some(0..=KEPT_JOBS) => 0,
            _ => jobs.saturating_sub(KEPT_JOBS.into()),
        };
        let mut jobs = JobCounts::default();
        for queue in queues {
            let finished = queue.completed + queue.failed;
            jobs.finished += finished;
            jobs.failed += queue.failed;
            jobs.surplus +=
                surplus(queue.completed, max_completed) + surplus(queue.failed, max_failed);
            jobs.all += finished + queue.waiting + queue.active + queue.delayed;
        }

        Self {
            queue_role: queue_role.to_owned(),
            knows_queues: file.queues.is_some(),
            framework: file.app.framework,
            jobs: (!queues.is_empty()).then_some(jobs),
        }
    }

    fn contents(&self, role: &str) -> RoleContents {
        RoleContents::of(self.framework, role)
    }

    /// Returns the first cache that shares the server with another role.
    fn movable_cache<'a>(&self, load: &'a ServerLoad) -> Option<&'a str> {
        load.roles
            .iter()
            .map(String::as_str)
            .find(|role| self.contents(role).is_cache() && load.roles.len() > 1)
    }

    /// Returns the advice to give a role its own server, with the edit.
    fn advise_own_server(&self, role: &str) -> Warning {
        let contents = self.contents(role);
        let effect = if self.framework == Framework::Generic {
            let data = if self.knows_queues && role == self.queue_role {
                "Only its jobs move there, after the rollout"
            } else {
                "Without keyPrefix or move: Copy, it starts empty there"
            };
            format!("First let the app read that role's ConfigMap. {data}")
        } else {
            format!("Its {} {}", contents.name(), contents.transfer().effect())
        };

        Warning {
            text: format!("give role {role} its own server. {effect}"),
            edit: Some(format!(
                "redis: {{roles: {{{role}: {{host: NEW-SERVER}}}}}}"
            )),
        }
    }
}

/// Text of a warning, with the edit of the resource that it advises.
#[derive(Debug, Default)]
struct Warning {
    text: String,
    edit: Option<String>,
}

impl Warning {
    fn after(self, start: &str) -> Self {
        Self {
            text: format!("{start}{}", self.text),
            ..self
        }
    }
}

impl From<&str> for Warning {
    fn from(text: &str) -> Self {
        Self::default().after(text)
    }
}

/// Samples and open warnings of one server.
#[derive(Debug, Default)]
pub(super) struct Advisor {
    trend: Trend,
    failing_since: Option<Duration>,
    /// Warnings after the last answer.
    warnings: Vec<(ProblemKind, Warning)>,
}

impl Advisor {
    /// Adds the rates to `load`, and returns the warnings. `failure` says why a role cannot use the server.
    pub(super) fn advise(
        &mut self,
        load: &mut ServerLoad,
        counters: Option<Counters>,
        failure: Option<String>,
        app: &App,
        now: Duration,
    ) -> Vec<Problem> {
        let mut sustained = None;
        if let Some(counters) = counters {
            self.trend.add(now, counters);
            let rate = self.trend.rate(MINUTE);
            load.cpu_percent = rate.map(|rate| rate.cpu_percent);
            load.script_percent = rate.and_then(|rate| rate.script_percent);
            sustained = self.trend.rate(WINDOW).filter(|rate| rate.span >= WINDOW);
        }
        load.finished_jobs = match app.jobs {
            Some(jobs) if has_role(load, &app.queue_role) => Some(jobs.finished),
            _ => None,
        };

        // A server that does not answer keeps its warnings, because nothing shows that they have ended.
        if load.up {
            self.warnings = self.current_warnings(load, app, sustained);
        }

        let mut problems = Vec::new();
        if let Some(failure) = failure {
            let since = *self.failing_since.get_or_insert(now);
            if since + MINUTE <= now {
                problems.push(problem(load, ProblemKind::RoleUnreachable, failure));
            }
        } else {
            self.failing_since = None;
        }
        for (kind, Warning { text, edit }) in &self.warnings {
            let Some(edit) = edit else {
                problems.push(problem(load, *kind, text.clone()));
                continue;
            };
            problems.push(problem(load, *kind, format!("{text}. Write {edit}")));
            load.edits.push(AdvisedEdit {
                reason: kind.to_string(),
                advice: text.clone(),
                edit: edit.clone(),
            });
        }
        problems
    }

    /// Returns the warnings of a server that answers. `sustained` is its rate over a whole [`WINDOW`].
    fn current_warnings(
        &self,
        load: &ServerLoad,
        app: &App,
        sustained: Option<Rate>,
    ) -> Vec<(ProblemKind, Warning)> {
        let share = |used: Option<u64>, limit: Option<u64>| percent(used?, limit?);
        let memory = share(load.memory_bytes, load.max_memory_bytes);
        let clients = share(load.clients, load.max_clients);

        let mut warnings = Vec::new();
        let mut warn = |kind, message| warnings.push((kind, message));
        if let Some(message) = eviction_warning(load, app) {
            warn(ProblemKind::RedisEvicts, message);
        }
        if self.exceeds(ProblemKind::RedisFull, memory, FULL)
            && let Some(message) = memory_warning(load, app)
        {
            warn(ProblemKind::RedisFull, message);
        }
        if let Some(rate) = sustained
            && self.exceeds(ProblemKind::RedisBusy, Some(rate.cpu_percent), BUSY)
        {
            warn(ProblemKind::RedisBusy, cpu_warning(load, app, rate));
        }
        if self.exceeds(ProblemKind::RedisCrowded, clients, FULL) {
            warn(ProblemKind::RedisCrowded, clients_warning(load, app));
        }
        warnings
    }

    /// Returns whether a share is known and above its limit. The limit of an open warning is lower.
    fn exceeds(&self, kind: ProblemKind, share: Option<u64>, limit: u64) -> bool {
        let is_open = self.warnings.iter().any(|(open, _)| *open == kind);
        let limit = if is_open { limit - HYSTERESIS } else { limit };
        share.is_some_and(|share| share > limit)
    }
}

fn problem(load: &ServerLoad, reason: ProblemKind, message: String) -> Problem {
    Problem {
        reason,
        message: message.into(),
        path: Some(load.server.clone()),
    }
}

fn has_role(load: &ServerLoad, role: &str) -> bool {
    load.roles.iter().any(|name| name == role)
}

/// Returns the role of the queues if it shares the server with another role.
fn movable_queue<'a>(load: &ServerLoad, app: &'a App) -> Option<&'a str> {
    let is_shared = has_role(load, &app.queue_role) && load.roles.len() > 1;
    is_shared.then_some(&app.queue_role)
}

fn eviction_policy(load: &ServerLoad) -> Option<&str> {
    load.policy
        .as_deref()
        .filter(|policy| *policy != "noeviction")
}

fn eviction_warning(load: &ServerLoad, app: &App) -> Option<Warning> {
    let policy = eviction_policy(load)?;
    // The election reports the policy of its own servers.
    let is_at_risk = |role: &&str| {
        let contents = app.contents(role);
        *role != app.queue_role && contents != RoleContents::Locks && !contents.may_be_lost()
    };
    let mut persistent = Vec::new();
    if has_role(load, &app.queue_role) {
        persistent.push(app.queue_role.as_str());
    }
    persistent.extend(load.roles.iter().map(String::as_str).filter(is_at_risk));
    let caches = app
        .movable_cache(load)
        .map(|role| app.advise_own_server(role).after(", and "));
    let roles = persistent.join(", ");
    let caches = caches.unwrap_or_default();
    (!persistent.is_empty()).then(|| {
        caches.after(&format!(
            "maxmemory-policy is {policy}, so Redis may evict the data of role {roles}: set \
             it to noeviction"
        ))
    })
}

fn memory_warning(load: &ServerLoad, app: &App) -> Option<Warning> {
    let may_lose_all = load
        .roles
        .iter()
        .all(|role| app.contents(role).may_be_lost());
    if eviction_policy(load).is_some() && may_lose_all {
        return None;
    }
    let largest = match &load.roles[..] {
        [only] => Some((only.as_str(), 100)),
        _ => load.memory_shares().first().copied(),
    };
    // Whether the surplus jobs take more than half of the memory, if the queues take `share` percent of it.
    let holds_old_jobs = |share: u64| {
        let jobs = app.jobs.unwrap_or_default();
        jobs.surplus.saturating_mul(share) > jobs.all.saturating_mul(50)
    };
    let make_room = |role: &str| {
        let has_failed_jobs = app.jobs.is_some_and(|jobs| jobs.failed > 0);
        if role == app.queue_role && has_failed_jobs {
            "raise maxmemory, or remove failed jobs"
        } else {
            "raise maxmemory"
        }
    };
    let advice = match largest {
        Some((role, share)) if role == app.queue_role && holds_old_jobs(share) => Warning {
            text: ", mostly with finished jobs: keep fewer".to_owned(),
            edit: Some(format!(
                "queues: {{history: {{completed: {KEPT_JOBS}, failed: {KEPT_JOBS}}}}}"
            )),
        },
        Some((OTHER, _)) => {
            ", and keys of none of its roles use the most, such as those of other apps or of \
             a role that has moved: raise maxmemory"
                .into()
        }
        Some((role, _)) if load.roles.len() > 1 && ![UNKNOWN, REDLOCK_ROLE].contains(&role) => {
            let start = format!(", and role {role} uses the most: {}, or ", make_room(role));
            app.advise_own_server(role).after(&start)
        }
        Some((role, _)) => Warning::from(make_room(role)).after(": "),
        None => ": raise maxmemory".into(),
    };
    Some(advice.after("the memory is nearly full"))
}

fn cpu_warning(load: &ServerLoad, app: &App, rate: Rate) -> Warning {
    let (cause, role) = match rate.script_percent {
        Some(51..) => (", mostly with scripts", movable_queue(load, app)),
        Some(_) => (", mostly with plain commands", app.movable_cache(load)),
        None => ("", None),
    };
    let advice = match role {
        Some(role) => app.advise_own_server(role),
        None if load.roles.len() > 1 => "use a faster server, or give a role its own".into(),
        None => "use a faster server".into(),
    };
    advice.after(&format!("the CPU has been busy for 10 minutes{cause}: "))
}

fn clients_warning(load: &ServerLoad, app: &App) -> Warning {
    // Each process opens connections for each queue of each tenant.
    let queue =
        movable_queue(load, app).map_or_default(|role| app.advise_own_server(role).after(", or "));
    queue.after("it accepts few more clients: raise maxclients")
}

#[cfg(test)]
mod tests;
