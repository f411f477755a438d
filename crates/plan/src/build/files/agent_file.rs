//! Builds `agent.json`, the configuration of the agents.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::{
    files::{
        agent_config::{
            AgentFile, App, Election, OperatorState, Revision, Workload, incidents::Incidents,
            installation::Installation, notifications::Notifications,
        },
        format::Format,
    },
    names::REDLOCK_ROLE,
    reports::agent_status::StartupState,
    role_move::RoleMove,
    syntax::digest::hex,
};

use super::{
    app_port::{common_port, follows_manifests, is_port_of_other_container, port},
    edit_times, host_header, incidents,
    master_sets::{epoch_clock, with_master_sets, without_abandoned},
    request_times,
    secret_names::SecretNames,
    workload_problems::workload_problems,
};
use crate::{
    build::{
        Settings,
        startups::{
            images, resource_identity,
            revisions::{
                TaskInputs, finished_startups, succeeded_pod_startups, task_revisions,
                with_block_keys,
            },
        },
    },
    observed::{ObservedState, PollResult},
    redis_edit::{AdoptedClients, RoleMoves},
    request_receipts::settle_requests,
    terminations::most_recent,
    validate::{AgentSettings, ResolvedRole, ValidatedCluster},
    workload::LiveWorkload,
    workload_revisions::{first_seen, is_newest, owner, position},
};

/// Minimum increase of the fencing token that causes a write of the file on its own. Each write reaches every pod.
const TOKEN_STEP: u64 = 100;

/// Builds the file from the resource and from what the agents have reported.
pub(crate) fn agent_file(
    validated: &ValidatedCluster,
    agent: &AgentSettings,
    observed: &ObservedState,
    moves: &RoleMoves,
    adopted: &AdoptedClients,
    names: &SecretNames<'_>,
    settings: &Settings,
) -> serde_json::Result<AgentFile> {
    let observed = &*resource_identity::without_foreign_tasks(&validated.identity, observed);
    let before = observed.agent_file.as_ref();
    let state_before = before.map_or_default(|file| file.operator_state.clone());
    let token = state_before.token.max(highest_token(observed));
    let installation = Installation {
        id: match before.and_then(|file| file.installation.as_ref()) {
            Some(known) => known.id.clone(),
            None => hex(&[validated.identity.uid.as_bytes()], 8),
        },
        keyspaces: validated.keyspaces(),
        shared_with: shared_with(validated),
    };
    let election = election(validated, agent, observed, &installation, names);

    let port = common_port(validated, observed);
    let task_inputs = TaskInputs::read(validated, observed);
    let revisions = revisions(validated, observed, &task_inputs)?;
    let mut ports = revisions
        .values()
        .filter_map(|revision| revision.port)
        .chain([port]);
    let fallback_port = validated.app.fallback_port.filter(|fallback| {
        ports.any(|port| port != *fallback)
            && !is_port_of_other_container(*fallback, validated, observed)
    });

    let mut file = AgentFile {
        format: Format,
        cluster: format!(
            "{}/{}",
            validated.identity.namespace, validated.identity.name
        ),
        installation: Some(installation),
        resource: Some(resource_identity::of(&validated.identity, observed)),
        agent_token: observed.agent_token(&validated.identity.uid).cloned(),
        unverified: validated.redis_edit.unverified.clone(),
        app: App {
            port,
            fallback_port,
            ..validated.app.clone()
        },
        election: without_abandoned(election, &validated.requests.abandoned_moves, observed),
        tracing: agent.tracing.clone(),
        queues: validated.queues.clone(),
        redis_load: validated.redis_load.clone(),
        history: validated.history,
        notifications: notifications(validated, settings),
        operator_state: OperatorState {
            token: state_before.token,
            requests: Vec::new(),
            job_receipts: Vec::new(),
            redis: validated.redis_edit.state.clone(),
            adoption: adopted.states.clone(),
            former_servers: moves.former.clone(),
            startups: finished_startups(validated, &state_before, observed),
            pod_startups: succeeded_pod_startups(validated, &state_before, observed),
            startup_digests: BTreeMap::new(),
            startup_inputs: BTreeMap::new(),
            startup_code_images: BTreeMap::new(),
            startup_builds: BTreeMap::new(),
            startup_images: BTreeMap::new(),
            replaced_images: BTreeMap::new(),
            answered_ports: answered_ports(&state_before, observed),
            config_version: state_before.config_version,
            terminations: most_recent(&state_before.terminations, &observed.terminations),
            incidents: Incidents::default(),
            workload_problems: match validated.notifications {
                Some(_) => workload_problems(observed),
                None => Vec::new(),
            },
        },
        schedules: validated.schedules.clone(),
        startups: with_block_keys(validated, observed),
        has_no_ready_pod: has_no_ready_pod(validated, observed),
        ended: observed.ended.clone(),
        moves: shared_moves(moves, names),
        switchovers: moves.switchovers.state.clone(),
        guard: validated.guard.clone(),
        takeover: validated.takeover.clone(),
        revisions,
        workloads: workloads(validated, observed),
        unprobed_ports: super::app_port::unprobed_ports(validated, observed),
        unusable_schedules: BTreeSet::new(),
    };
    settle_requests(
        &mut file,
        &validated.requests,
        &validated.identity,
        observed,
    );
    request_times::record(&mut file, observed);
    edit_times::record(&mut file, observed);
    // This must follow `settle_requests`, because a requested rerun changes the revision of its task.
    images::record(&mut file, validated, observed);
    task_inputs.record(&mut file, validated, observed);
    incidents::record(&mut file, validated, observed)?;

    set_version(&mut file, observed);

    // A slightly higher token is not worth a write, so it waits for another change of the file.
    if before != Some(&file) || token >= state_before.token.saturating_add(TOKEN_STEP) {
        file.operator_state.token = token;
    }
    Ok(file)
}

/// Returns the settings of messages, with the app's page on the dashboard.
fn notifications(validated: &ValidatedCluster, settings: &Settings) -> Option<Notifications> {
    let app = &validated.identity;
    let url = settings.dashboard_url.as_ref();
    Some(Notifications {
        dashboard: url.map(|url| format!("{url}/{}_{}", app.namespace, app.name)),
        ..validated.notifications.clone()?
    })
}

/// Returns whether a startup task has been tried without success, and no pod serves. Workloads with `elect: false` do
/// not count as serving, because such workers answer no visitors.
fn has_no_ready_pod(validated: &ValidatedCluster, observed: &ObservedState) -> bool {
    let has_unfinished_task = observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .flat_map(|status| &status.startups)
        .filter(|task| validated.tasks.contains_key(&task.name))
        .any(|task| (task.attempt > 0 || task.is_blocked) && task.state != StartupState::Done);
    let is_serving = validated
        .workloads
        .iter()
        .filter(|workload| workload.elect)
        .filter_map(|workload| observed.live(&workload.reference))
        .any(LiveWorkload::has_ready_pod);
    has_unfinished_task && !is_serving
}

/// Returns the ports on which the app has answered, now or earlier.
fn answered_ports(before: &OperatorState, observed: &ObservedState) -> BTreeSet<u16> {
    observed
        .reports
        .values()
        .filter_map(PollResult::status)
        .filter_map(|status| status.app.port)
        .chain(before.answered_ports.iter().copied())
        .collect()
}

/// Returns the election with its sets of masters.
fn election(
    validated: &ValidatedCluster,
    agent: &AgentSettings,
    observed: &ObservedState,
    installation: &Installation,
    names: &SecretNames<'_>,
) -> Election {
    let masters: Vec<_> = validated
        .role(REDLOCK_ROLE)
        .map_or(&[][..], ResolvedRole::clients)
        .iter()
        .map(|master| names.shared(master))
        .collect();
    let clock = epoch_clock(installation, observed.at);
    let mut election = with_master_sets(&agent.election, &masters, observed, clock);
    let former_sets = election.sets.iter_mut().rev().skip(1);
    for master in former_sets.flat_map(|set| &mut set.masters) {
        *master = names.former_master(master);
    }
    election
}

/// Returns the open moves. The paths of their old servers name their Secrets already.
fn shared_moves(moves: &RoleMoves, names: &SecretNames<'_>) -> Vec<RoleMove> {
    let mut open = moves.open.clone();
    for role_move in &mut open {
        role_move.to = names.shared(&role_move.to);
    }
    open
}

/// Gives the file a higher version if its `agent.json` differs from the current one. Changes of `leader.json` do not
/// count, because they reach the other pods only after a minute.
pub(crate) fn set_version(file: &mut AgentFile, observed: &ObservedState) {
    let for_all_agents = |file: &AgentFile| file.clone().split().0;
    let before = observed.agent_file.as_ref();
    let is_unchanged = before.map(for_all_agents) == Some(for_all_agents(file));
    let version = &mut file.operator_state.config_version;
    if *version == 0 || !is_unchanged {
        // The clock keeps versions rising, even if somebody has deleted the `ConfigMap`.
        *version = observed.at.as_second().unsigned_abs().max(*version + 1);
    }
}

/// Returns the resources in `app.sharedWith`, each with its namespace.
fn shared_with(validated: &ValidatedCluster) -> Vec<String> {
    let qualified = |name: &String| {
        if name.contains('/') {
            name.clone()
        } else {
            format!("{}/{name}", validated.identity.namespace)
        }
    };
    validated
        .spec
        .app
        .shared_with
        .iter()
        .map(qualified)
        .collect()
}

/// Returns the workloads that a run may go to if another one lacks its route. A run never waits for a workload that
/// does not exist, has no agents, or is scaled to 0.
fn workloads(validated: &ValidatedCluster, observed: &ObservedState) -> BTreeMap<String, Workload> {
    let mut workloads = BTreeMap::new();
    for workload in &validated.workloads {
        let reference = &workload.reference;
        let Some(live) = observed.live(reference) else {
            continue;
        };
        let has_rollout = observed.rollouts.iter().any(|(of, _)| of == reference);
        let has_pods = live.replicas(reference.kind) > 0 || has_rollout;
        let mut revisions = observed.revisions.iter();
        if has_pods && revisions.any(|revision| revision.owner == live.uid()) {
            let elect = workload.elect;
            workloads.insert(reference.name.clone(), Workload { elect });
        }
    }
    if workloads.len() < 2 {
        workloads.clear();
    }
    workloads
}

fn highest_token(observed: &ObservedState) -> u64 {
    observed
        .reports
        .values()
        .filter_map(|report| report.status())
        .filter_map(|status| status.election.as_ref()?.token)
        .max()
        .unwrap_or_default()
}

/// Returns the existing revisions, by the hash in the labels of their pods.
fn revisions(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    task_inputs: &TaskInputs,
) -> serde_json::Result<BTreeMap<String, Revision>> {
    let mut revisions = BTreeMap::new();
    for revision in &observed.revisions {
        let outdated = !is_newest(observed, revision);
        let file = observed.agent_file.as_ref();
        let before = file.and_then(|file| file.revisions.get(&revision.hash));

        // The resource and the manifests describe the newest revision. Older revisions keep their values.
        let kept = if outdated { before } else { None };

        let (startups, awaits_image) =
            task_revisions(validated, observed, task_inputs, revision, kept)?;

        let port = match kept {
            Some(kept) if follows_manifests(validated, observed) => {
                kept.port.or(file.map(|file| file.app.port))
            }
            _ => owner(validated, observed, revision)
                .and_then(|(workload, live)| port(validated, workload, live, observed)),
        };
        let position = if startups.is_empty() {
            None
        } else {
            position(validated, observed, revision)
        };
        revisions.insert(
            revision.hash.clone(),
            Revision {
                outdated,
                port,
                host_header: host_header::of(validated, observed, revision, before),
                startups,
                awaits_image,
                position,
                first_seen: first_seen(validated, observed, revision),
            },
        );
    }
    Ok(revisions)
}
