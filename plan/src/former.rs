//! Supports the stored formats and the agents of earlier releases. No other file of this crate knows them.

use std::collections::BTreeSet;

use crate::json::items_of;
use cabloy_crds::{
    agent_config::{ClientEndpoint, Endpoint, Schedule},
    agent_status::{AgentStatus, BootState, Problem, ScheduleStatus},
    former::{is_before_alpha_3, is_format_1},
    names::BOOT_FILE,
    object_names::CLAIMED_BY,
    redis_edit::RoleConnection,
    request::{Receipt, Request},
};
use cabloy_engine::schedule::Timetable;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;

/// Maximum time until kubelet has brought a request to the leader, and that has started it.
const DELIVERY_TIMEOUT: SignedDuration = SignedDuration::from_mins(5);

/// Default lease up to 0.1.0-alpha.2, in milliseconds.
const LONG_TTL_MS: u64 = 10_000;

/// Annotation of a pod template whose `preStop` hook was injected.
const PAUSE: &str = "cabloy.io/pause";

const NO_TOKEN_VOLUME: &str = "cabloy-no-token";

/// Script by which a boot `ConfigMap` of 0.5.0 differs from earlier ones. The tag of the agent can be any text.
pub const SCRIPT_SINCE_0_5: &str = "schedule-rules.cjs";

/// Returns the roles whose prefix the preload of a Vona app replaces. Up to 0.4.0, it does so for each with sentinels.
pub(crate) fn fixed_prefixes(
    boot: &ConfigMap,
    connections: Vec<RoleConnection>,
) -> BTreeSet<String> {
    let files = boot.data.as_ref();
    if files.is_some_and(|files| files.contains_key(SCRIPT_SINCE_0_5)) {
        return BTreeSet::new();
    }
    connections
        .into_iter()
        .filter(|connection| {
            matches!(
                connection.client.endpoint,
                ClientEndpoint::Known(Endpoint::Sentinel { .. })
            )
        })
        .map(|connection| connection.role)
        .collect()
}

/// Returns whether agents with this image tag are of a release up to 0.2.0.
pub(crate) fn knows_no_switchover(agent_version: &str) -> bool {
    let version = agent_version.trim_start_matches('v');
    version.starts_with("0.1.") || version.starts_with("0.2.")
}

/// Returns the claim that an earlier release has written as an annotation of the workload.
pub(crate) fn claim(workload: &Value) -> Option<&str> {
    workload["metadata"]["annotations"][CLAIMED_BY].as_str()
}

fn has_format_1(boot: &ConfigMap) -> bool {
    let text = boot.data.as_ref().and_then(|data| data.get(BOOT_FILE));
    let file = text.and_then(|text| serde_json::from_str(text).ok());
    file.is_some_and(|file| is_format_1(&file))
}

/// Finds the injected fields of a pod template by their names. A boot `ConfigMap` of format 1 does not list them.
/// `by_names` finds the fields of the current format. Its argument is whether the `preStop` hook is ours.
pub(crate) fn injected_fields(
    template: &Value,
    boot: Option<&ConfigMap>,
    by_names: impl Fn(bool) -> Value,
) -> Option<Value> {
    let pause = &template["metadata"]["annotations"][PAUSE];
    let no_token =
        items_of(&template["spec"]["volumes"]).find(|volume| volume["name"] == NO_TOKEN_VOLUME);
    let is_former = match boot {
        Some(boot) => has_format_1(boot),
        None => !pause.is_null() || no_token.is_some(),
    };
    if !is_former {
        return None;
    }

    let mut fields = by_names(!pause.is_null());
    fields["metadata"]["annotations"][PAUSE] = pause.clone();
    fields["spec"]["volumes"]
        .as_array_mut()?
        .extend(no_token.cloned());
    Some(fields)
}

/// Returns the former default lease while an agent of that time may run. Such an agent waits only a twentieth of the
/// lease for Redis, so the short one would stop the schedules of an app whose Redis is distant.
pub(crate) fn default_ttl_ms(
    answers: &[Option<&AgentStatus>],
    current_ttl_ms: Option<u64>,
) -> Option<u64> {
    let is_unknown = answers.is_empty() || answers.contains(&None);
    let may_run = answers.iter().copied().flatten().any(is_before_alpha_3)
        || (is_unknown && current_ttl_ms == Some(LONG_TTL_MS));
    may_run.then_some(LONG_TTL_MS)
}

/// Returns whether an agent of 0.5.0 reports a migration by `fileVersion`. It does that only in a message.
pub(crate) fn reports_migration(status: &AgentStatus) -> bool {
    let migrates = |problem: &Problem| {
        problem
            .message
            .starts_with("the app has been running startup a-version:")
    };
    status.version == "0.5.0" && status.more_problems.iter().any(migrates)
}

/// Returns the progress of the app's start. Agents up to 0.5.0 report only its health.
pub(crate) fn boot_state(status: &AgentStatus) -> BootState {
    match status.boot {
        Some(state) => state,
        None if status.app.healthy => BootState::Done,
        None => BootState::Starting,
    }
}

/// Returns whether the last results show the end of a request. Leaders before 0.2.0 report nothing else.
pub(crate) fn has_finished(
    report: &ScheduleStatus,
    request: &Request,
    schedule: Option<&Schedule>,
) -> bool {
    report.results.iter().any(|run| match request {
        Request::Trigger(_, id) => run.trigger.as_ref() == Some(id),
        Request::Backfill(_, backfill) if run.backfill.as_ref() == Some(&backfill.id) => schedule
            .and_then(|schedule| Timetable::new(schedule).ok())
            .is_some_and(|table| table.ticks(run.tick, backfill.to).nth(1).is_none()),
        _ => false,
    })
}

/// Returns whether a leader before 0.2.0 should have started the request long ago, but reports no work on any request.
pub(crate) fn has_no_trace(
    report: &ScheduleStatus,
    request: &Request,
    receipt: &Receipt,
    now: Timestamp,
) -> bool {
    let since = if receipt.inherited {
        request.requested_at().unwrap_or_default()
    } else {
        receipt.accepted_at.unwrap_or(now)
    };
    let id = request.run().map(|(_, id)| id);
    let mut runs = report.runs.iter();
    let mut results = report.results.iter();
    let has_activity = report.retry.is_some()
        || runs.any(|run| run.trigger.is_some() || run.backfill.is_some())
        || results.any(|run| run.backfill.as_deref() == id);
    report.requests.is_none() && !has_activity && now.duration_since(since) > DELIVERY_TIMEOUT
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agents_know_switchovers_from_release_0_3_0() {
        for (tag, is_earlier) in [
            ("0.1.0-alpha.2", true),
            ("v0.2.0", true),
            ("0.3.0", false),
            ("0.10.0", false),
        ] {
            assert_eq!(knows_no_switchover(tag), is_earlier, "{tag}");
        }
    }
}
