//! The leader's part of [`crate::runs::missing_route`] for schedules. It remembers which revisions have answered a
//! schedule with 404, and gives its runs to other pods, as it does for `runOn: AnyPod`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cabloy_model::files::agent_config::target::Target;
use cabloy_model::files::agent_config::{AgentFile, Schedule};

use super::{Action, Core, EngineUpdate};
use crate::runs::missing_route::Callee;
use crate::safeguards::Rule;

/// Revisions that lack the route of a schedule, by its name.
#[derive(Debug, Default)]
pub(super) struct MissingRoutes(BTreeMap<Arc<str>, MissingRoute>);

#[derive(Debug)]
struct MissingRoute {
    target: Target,
    lacking: BTreeSet<Callee>,
}

impl MissingRoutes {
    /// Returns the revisions that lack the route of a schedule.
    pub(super) fn of(&self, schedule: &str) -> Option<&BTreeSet<Callee>> {
        self.0.get(schedule).map(|route| &route.lacking)
    }

    /// Forgets the answers of revisions that are gone, and those about targets that were edited.
    pub(super) fn retain_valid(&mut self, file: &AgentFile) {
        self.0.retain(|name, route| {
            route
                .lacking
                .retain(|callee| file.revisions.contains_key(&callee.revision));
            let is_unchanged =
                |schedule: &Schedule| schedule.name == **name && schedule.target == route.target;
            !route.lacking.is_empty() && file.schedules.iter().any(is_unchanged)
        });
    }
}

impl Core {
    /// Returns whether the leader chooses a pod for each attempt of a schedule, and does not just call its own app.
    pub(super) fn needs_placement(&self, schedule: &Schedule) -> bool {
        let mut lacking = self.missing_routes.of(&schedule.name).into_iter().flatten();
        schedule.is_spread() || lacking.any(|callee| callee.is(&self.config.member))
    }

    /// Returns the workloads that may run a schedule, and whose newest revision is not known to lack its route.
    pub(super) fn workloads_to_ask(&self, schedule: &Schedule) -> Vec<&str> {
        let is_current = |callee: &&Callee| {
            let revision = self.file.revisions.get(&callee.revision);
            revision.is_none_or(|revision| !revision.outdated)
        };
        let asked: Vec<_> = self
            .missing_routes
            .of(&schedule.name)
            .into_iter()
            .flatten()
            .filter(is_current)
            .collect();

        let workloads = self.file.workloads.iter().filter(|(name, workload)| {
            let serves = schedule.workloads.contains(name)
                || (schedule.workloads.is_empty() && workload.elect);
            serves
                && !self.delegate_pool.has_no_port(name)
                && asked.iter().all(|callee| callee.workload != **name)
        });
        workloads.map(|(name, _)| name.as_str()).collect()
    }

    /// Learns from the 404s of the run `id`, whose next attempt is due. Ends the run if no workload is left to ask, and
    /// returns whether it did.
    pub(super) fn fail_if_no_workload_has_route(&mut self, name: &Arc<str>, id: &str) -> bool {
        self.remember_missing_routes(name, id);
        let has_workload_left = self
            .schedules
            .get(name)
            .is_none_or(|active| !self.workloads_to_ask(active.schedule()).is_empty());
        if has_workload_left {
            return false;
        }

        // The next run asks all workloads again, because an app may also answer 404 for missing data.
        let Some(route) = self.missing_routes.0.remove(name) else {
            return false;
        };
        let asked = route.lacking.iter().map(|callee| callee.workload.as_str());
        let active = self.schedules.get_mut(name);
        active
            .and_then(|active| active.run_mut(id))
            .is_some_and(|run| run.fail_for_missing_route(&asked.collect()))
    }

    fn remember_missing_routes(&mut self, name: &Arc<str>, id: &str) {
        let Some(active) = self.schedules.get(name) else {
            return;
        };
        let Some(run) = active.runs().map(|(_, run)| run).find(|run| run.id == id) else {
            return;
        };
        let lacking: Vec<_> = run.lacking_route().cloned().collect();
        if lacking.is_empty() || !self.config.rules.enforce(Rule::RememberMissingRoute) {
            return;
        }

        let route = self
            .missing_routes
            .0
            .entry(Arc::clone(name))
            .or_insert_with(|| MissingRoute {
                target: active.schedule().target.clone(),
                lacking: BTreeSet::new(),
            });
        for callee in lacking {
            let workload = callee.workload.clone();
            if route.lacking.insert(callee) {
                let schedule = Arc::clone(name);
                let update = EngineUpdate::RouteMissing { schedule, workload };
                self.actions.push(Action::Notify(update));
            }
        }
    }
}
