//! Tests an edit of Redis before the workloads get it.
//!
//! A typing error in a Redis address must not take down a running app. So workloads keep the applied settings until
//! running agents have tested the new connections. Agents cannot test some connections, for example if the Secret is
//! new. Then the edit applies, and its pods stay unready until an agent has connected.
//!
//! The tests are in `tests/wrong_edits.rs`, because they follow an edit through its move.

mod borrowed;
mod results;

use std::collections::BTreeMap;

use cabloy_crds::resource::CabloyClusterSpec;
use cabloy_model::{
    files::agent_config::AgentFile,
    names::REDLOCK_ROLE,
    redis_client::RedisClient,
    redis_edit::{Blocks, ConnectionCheck, EditTest, RedisState, RoleConnection, TestFailure},
    syntax::digest::hex,
};
use jiff::SignedDuration;
use serde_json::json;

use self::{borrowed::BorrowedServers, results::TestResults};
use super::{
    placement::Placements,
    role_moves::{incoming_keys, undecided_keys},
};
use crate::{
    observed::ObservedState,
    validate::{RedisEdit, Requests, ResolvedRole, ValidatedCluster, validate},
};

/// Timeout for the first results. A busy kubelet takes half of it to update the files of an agent.
const TEST_TIMEOUT: SignedDuration = SignedDuration::from_mins(1);

/// Returns the id by which an annotation skips the test of these settings.
#[must_use]
pub fn edit_id(validated: &ValidatedCluster) -> String {
    hex(&[json!(validated.connections()).to_string().as_bytes()], 10)
}

/// Returns the resource to apply. This is `wanted`, but with the previous Redis settings until the edited settings have
/// passed their test.
#[must_use]
pub fn test_edit(
    wanted: ValidatedCluster,
    requests: Requests<'_>,
    observed: &ObservedState,
) -> ValidatedCluster {
    let file = match &observed.agent_file {
        Some(file) if needs_preflight(&wanted, file) => file,
        _ => return apply_settings(wanted, RedisEdit::default()),
    };

    let edit = Edit::new(wanted, file, observed);
    match edit.preflight(requests) {
        Preflight::Pending(deferred) | Preflight::Undecided(deferred) => edit.defer(deferred, None),
        Preflight::Failed(deferred, failure) => edit.defer(deferred, Some(failure)),
        Preflight::Skipped => edit.apply_untested(),
        Preflight::Passed => edit.apply(Vec::new()),
        Preflight::Unverified(connections) => edit.apply(connections),
    }
}

/// Returns whether the pods have agents, and there is an edit of Redis, an unverified connection, or a request to skip
/// a test.
fn needs_preflight(wanted: &ValidatedCluster, file: &AgentFile) -> bool {
    if wanted.agent.is_none() {
        return false;
    }

    let applied = file.operator_state.redis.applied.as_ref();
    let is_edited = applied.is_some_and(|applied| *applied != json!(wanted.spec.redis));
    is_edited || !file.unverified.is_empty() || !wanted.requests.skipped_tests.is_empty()
}

/// Returns `wanted` with `edit`, and records its Redis settings as the applied ones.
fn apply_settings(wanted: ValidatedCluster, mut edit: RedisEdit) -> ValidatedCluster {
    edit.state.applied = Some(json!(wanted.spec.redis));
    ValidatedCluster {
        redis_edit: edit,
        ..wanted
    }
}

/// Outcome of the test that precedes an edit of Redis.
enum Preflight {
    /// Agents are about to report their first results.
    Pending(DeferredEdit),
    /// A changed connection fails, or it has failed and its new result is missing.
    Failed(DeferredEdit, TestFailure),
    /// The edit would leave keys on the old server, and the user has not chosen `move: Copy` or `move: None` for their
    /// role.
    Undecided(DeferredEdit),
    /// An annotation skips the test of these settings.
    Skipped,
    /// Agents have verified each changed connection.
    Passed,
    /// The edit applies, although no agent has verified these connections. For example, their Secret is new.
    Unverified(Vec<RoleConnection>),
}

/// Edit that the workloads do not get yet.
struct DeferredEdit {
    /// The resource, with the Redis settings from before the edit.
    applied: Box<ValidatedCluster>,
    /// Connections that agents must test.
    changed: Vec<RoleConnection>,
}

/// Edit of the Redis settings, with all that is known about its connections.
struct Edit<'a> {
    wanted: ValidatedCluster,
    /// Where the clients have their data, and what the wanted settings would do with it.
    placements: Placements,
    observed: &'a ObservedState,
    /// State from the last reconcile.
    stored: &'a RedisState,
    results: TestResults<'a>,
    /// Connections of pods that have been ready.
    working: Vec<RoleConnection>,
    /// Connections that were applied without a successful test, and still have none.
    unverified: Vec<ConnectionCheck>,
    /// Test of the wanted connections. If the user edits the connections again, a new test starts.
    test: EditTest,
    borrowed: BorrowedServers,
    /// Old connections that agents search for keys.
    searches: Vec<ConnectionCheck>,
}

impl<'a> Edit<'a> {
    fn new(wanted: ValidatedCluster, file: &'a AgentFile, observed: &'a ObservedState) -> Self {
        let stored = &file.operator_state.redis;
        let placements = Placements::derive(&wanted, observed);
        let connections = wanted.connections();
        let results = TestResults::of(observed);
        let working = working_connections(observed);
        let unverified =
            still_unverified(&file.unverified, &connections, &working, &results, observed);

        let id = edit_id(&wanted);
        let mut test = match &stored.test {
            Some(test) if test.id == id => test.clone(),
            _ => EditTest {
                id,
                since: observed.at,
                failure: None,
                refused_since: None,
                undecided: BTreeMap::new(),
            },
        };
        let borrowed =
            BorrowedServers::evaluate(&placements, &results, test.refused_since, observed.at);
        test.refused_since = borrowed.refused_since;
        let searches = searches(&wanted, &placements);
        // If no agent has an answer from the old server now, as during its restart, keep the last result, and with it
        // `MoveUndecided`. A server that was dead before the edit has no such result, so the app can leave it at once.
        // The question is about the old server, so it also outlasts an edit of the new one.
        let asked = stored.test.as_ref().map(|last| &last.undecided);
        test.undecided.clear();
        for ConnectionCheck { connection, .. } in &searches {
            let RoleConnection { role, client } = connection;
            let may_have_keys = results.may_have_keys(connection);
            let was_asked = asked.and_then(|asked| asked.get(role)) == Some(&client.server());
            if may_have_keys.unwrap_or(was_asked) {
                test.undecided.insert(role.clone(), client.server());
            }
        }

        Self {
            wanted,
            placements,
            observed,
            stored,
            results,
            working,
            unverified,
            test,
            borrowed,
            searches,
        }
    }

    /// Decides whether the workloads get the edit now.
    ///
    /// If they can keep their current settings, they do so while the test fails, however long that takes. They wait for
    /// a first result only until [`TEST_TIMEOUT`]. After that the edit applies as `Unverified`, and [`Self::apply`]
    /// decides whether new pods stay unready until an agent has connected.
    fn preflight(&self, annotations: Requests<'_>) -> Preflight {
        if self.wanted.requests.skipped_tests.contains(&self.test.id) {
            return Preflight::Skipped;
        }

        // `None` if the rest of the resource needs the new settings, such as a new role. Then the edit cannot be deferred,
        // and only the gate of the new pods protects the app.
        let before_edit = self.with_applied_settings(annotations);
        let changed = self.changed_connections(before_edit.as_ref());

        if let Some(before_edit) = before_edit {
            let applied = Box::new(before_edit);
            if let Some(failure) = self.failure(&changed) {
                return Preflight::Failed(DeferredEdit { applied, changed }, failure);
            }
            // Only an edit of the connections waits for the search for keys. Pods from before an earlier edit may still
            // name an old server, which must not delay an edit of other fields.
            let is_edited = applied.connections() != self.wanted.connections();
            if is_edited && !self.test.undecided.is_empty() {
                return Preflight::Undecided(DeferredEdit { applied, changed });
            }
            let searched = self.searches.iter().map(|entry| entry.connection.clone());
            if is_edited && self.awaits_first_results(&searched.collect::<Vec<_>>()) {
                return Preflight::Pending(DeferredEdit { applied, changed });
            }
            let awaits_old_servers = self.borrowed.may_recover
                || self.awaits_first_results(&self.borrowed.connections());
            if self.awaits_first_results(&changed) || (awaits_old_servers && !changed.is_empty()) {
                return Preflight::Pending(DeferredEdit { applied, changed });
            }
        }

        let mut unverified = changed;
        unverified.retain(|connection| !self.results.verifies(connection));
        if unverified.is_empty() {
            Preflight::Passed
        } else {
            Preflight::Unverified(unverified)
        }
    }

    /// Returns the wanted resource with the Redis settings that the workloads have.
    ///
    /// Returns `None` if there are no settings to keep, for example because other edited fields need a new role.
    fn with_applied_settings(&self, requests: Requests<'_>) -> Option<ValidatedCluster> {
        let mut spec = CabloyClusterSpec {
            redis: serde_json::from_value(self.stored.applied.clone()?).ok()?,
            ..self.wanted.spec.clone()
        };
        if self.wanted.implies_merge {
            // The user did not write `configMerge`: the edited settings imply it. Let `validate` decide again whether
            // the applied settings need it.
            spec.app.config_merge = None;
        }
        validate(&self.wanted.identity, &spec, requests, self.observed.at).ok()
    }

    /// Returns the wanted connections that are not applied, and with which no pod has been ready.
    fn changed_connections(&self, applied: Option<&ValidatedCluster>) -> Vec<RoleConnection> {
        let applied = applied.map_or_default(ValidatedCluster::connections);
        let mut changed = self.wanted.connections();
        changed.retain(|connection| {
            !applied.contains(connection) && !self.working.contains(connection)
        });
        changed
    }

    /// Returns the failure that agents report now, or else the last one while a result is missing.
    fn failure(&self, changed: &[RoleConnection]) -> Option<TestFailure> {
        if let Some(failure) = self.results.failure(changed, &self.wanted) {
            return Some(failure);
        }

        // The last test failed. If a result is missing now, as after a restart of the agents, keep the failure without
        // a timeout. Otherwise the broken edit would apply.
        let last_failure = self.test.failure.as_ref()?;
        let lacks_result = self.results.awaits_any(changed) || !self.results.has_all(changed);
        lacks_result.then(|| last_failure.clone())
    }

    fn awaits_first_results(&self, changed: &[RoleConnection]) -> bool {
        let elapsed = self.observed.at.duration_since(self.test.since);
        self.results.awaits_any(changed) && elapsed < TEST_TIMEOUT
    }

    /// Keeps the applied settings, and lists the changed connections for agents to test.
    fn defer(self, deferred: DeferredEdit, failure: Option<TestFailure>) -> ValidatedCluster {
        let DeferredEdit { applied, changed } = deferred;
        let mut unverified = self.unverified;
        for mut entry in unverified_entries(changed, Blocks::Edit, &self.wanted) {
            // Agents check the new server for foreign keys only while the edit is deferred. Once the edit has applied,
            // the agent that moves the data makes this check, and the user can override it with a confirmation.
            entry.incoming = incoming_keys(
                &self.wanted,
                &self.placements,
                &entry.connection,
                &self.test,
            );
            unverified.push(entry);
        }
        unverified.extend(self.borrowed.entries);
        unverified.extend(self.searches);

        let redlock = self.wanted.role(REDLOCK_ROLE);
        let masters = redlock.into_iter().flat_map(ResolvedRole::clients);
        let redis_edit = RedisEdit {
            state: RedisState {
                applied: self.stored.applied.clone(),
                test: Some(EditTest {
                    failure,
                    ..self.test
                }),
            },
            unverified,
            is_skipped: false,
            held_masters: masters.map(RedisClient::server).collect(),
            refusals: BTreeMap::new(),
        };
        ValidatedCluster {
            redis_edit,
            ..*applied
        }
    }

    /// Applies the wanted settings. None of their connections keeps a pod unready.
    fn apply_untested(mut self) -> ValidatedCluster {
        self.unverified.retain(|entry| entry.withdrawn);
        let edit = RedisEdit {
            unverified: self.unverified,
            is_skipped: true,
            ..RedisEdit::default()
        };
        apply_settings(self.wanted, edit)
    }

    /// Applies the wanted settings. New pods stay unready until an agent has verified the `unverified` connections.
    fn apply(self, unverified: Vec<RoleConnection>) -> ValidatedCluster {
        // If no pod has been ready, there is no working pod to protect from the rollout.
        let blocks = if self.working.is_empty() {
            Blocks::Nothing
        } else {
            Blocks::Pods
        };
        let mut entries = self.unverified;
        entries.retain(|entry| !unverified.contains(&entry.connection));
        entries.extend(unverified_entries(unverified, blocks, &self.wanted));

        // The test continues while the resource names an unverified connection.
        let open: Vec<_> = entries
            .iter()
            .filter(|entry| !entry.withdrawn)
            .map(|entry| entry.connection.clone())
            .collect();
        let mut edit = RedisEdit {
            unverified: entries,
            refusals: self.borrowed.refusals,
            ..RedisEdit::default()
        };
        if !open.is_empty() {
            let failure = self.results.failure(&open, &self.wanted);
            edit.state.test = Some(EditTest {
                failure,
                undecided: BTreeMap::new(),
                ..self.test
            });
        }
        apply_settings(self.wanted, edit)
    }
}

/// Returns an entry for each old connection that agents search for keys.
fn searches(wanted: &ValidatedCluster, placements: &Placements) -> Vec<ConnectionCheck> {
    let entry = |(connection, search)| ConnectionCheck {
        connection,
        prefix: None,
        blocks: Blocks::Edit,
        withdrawn: false,
        is_left: true,
        incoming: Vec::new(),
        search: Some(search),
    };
    undecided_keys(wanted, placements)
        .into_iter()
        .map(entry)
        .collect()
}

/// Returns the connections of pods that have been ready. They need no test, so a revert applies at once while such a
/// pod exists.
fn working_connections(observed: &ObservedState) -> Vec<RoleConnection> {
    observed
        .used_settings()
        .iter()
        .filter(|used| used.was_ready)
        .flat_map(|used| used.boot.connections.clone())
        .collect()
}

/// Returns the applied connections that are still unverified.
///
/// A connection stays listed while a revision has it. Otherwise its pods would become ready after a revert.
fn still_unverified(
    before: &[ConnectionCheck],
    wanted: &[RoleConnection],
    working: &[RoleConnection],
    results: &TestResults<'_>,
    observed: &ObservedState,
) -> Vec<ConnectionCheck> {
    let revisions = observed
        .revisions
        .iter()
        .filter_map(|revision| revision.boot.as_deref());
    let existing = observed.connections(observed.used_boots().into_keys().chain(revisions));

    let mut unverified = before.to_vec();
    unverified.retain_mut(|entry| {
        entry.withdrawn = !wanted.contains(&entry.connection);
        let is_open = match entry.blocks {
            Blocks::Edit => false,
            Blocks::Pods => !working.contains(&entry.connection),
            Blocks::Nothing => true,
        };
        let exists = existing
            .values()
            .any(|boot| boot.contains(&entry.connection));
        is_open && !results.verifies(&entry.connection) && (exists || !entry.withdrawn)
    });
    unverified
}

fn unverified_entries(
    connections: Vec<RoleConnection>,
    blocks: Blocks,
    wanted: &ValidatedCluster,
) -> impl Iterator<Item = ConnectionCheck> {
    let keyspaces = wanted.keyspaces();
    connections
        .into_iter()
        .map(move |connection| ConnectionCheck {
            prefix: keyspaces
                .iter()
                .find(|keyspace| keyspace.role == connection.role)
                .map(|keyspace| keyspace.prefix.clone()),
            connection,
            blocks,
            withdrawn: false,
            is_left: false,
            incoming: Vec::new(),
            search: None,
        })
}
