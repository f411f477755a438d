//! Says what an edit means for roles, schedules and startup tasks.

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::{
    files::agent_config::Schedule, object_names::role_config_map, redis_client::RedisClient,
};
use cabloy_plan::{DueStartup, ResolvedRole, ValidatedCluster};
use jiff::{Timestamp, tz::TimeZone};

use super::report::{Detail, Row, Section};
use crate::format::cron::in_words;
use crate::model::schedule::next_ticks;
use crate::spec_diff::differences;

/// Number of coming ticks that are shown for a changed schedule.
const NEXT_TICKS: usize = 3;

/// Returns the edited fields.
pub(super) fn edits(before: &CabloyCluster, after: &CabloyCluster) -> Vec<Row> {
    differences(&before.spec, &after.spec)
        .into_iter()
        .map(|field| Section::Edits.row(field.path, field.change))
        .collect()
}

/// Returns the roles whose `ConfigMap` is created, changed or deleted.
pub(super) fn roles(before: Option<&ValidatedCluster>, after: &ValidatedCluster) -> Vec<Row> {
    let row = |role: &ResolvedRole, change: String| {
        let config_map = role_config_map(&after.identity.name, &role.name);
        Section::Redis
            .row(&role.name, change)
            .with(Detail::ConfigMap(config_map))
    };
    let mut rows = Vec::new();
    let earlier: Vec<_> = before
        .into_iter()
        .flat_map(ValidatedCluster::all_roles)
        .collect();
    for role in after.all_roles() {
        let new = servers(role);
        let change = match earlier.iter().find(|old| old.name == role.name) {
            None => new,
            Some(old) if servers(old) != new => format!("{} -> {new}", servers(old)),
            Some(old) if old.file != role.file => format!("{new}, with other settings"),
            Some(_) => continue,
        };
        rows.push(row(role, change));
    }
    let removed = earlier
        .iter()
        .filter(|old| after.all_roles().all(|role| role.name != old.name));
    rows.extend(removed.map(|old| row(old, "removed".to_owned())));
    rows
}

fn servers(role: &ResolvedRole) -> String {
    let servers: Vec<_> = role.clients().iter().map(RedisClient::server).collect();
    servers.join(",")
}

/// Returns the schedules that are new or get other ticks.
pub(super) fn schedules(
    before: Option<&ValidatedCluster>,
    after: &ValidatedCluster,
    now: Timestamp,
) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut schedules: Vec<_> = after.written_schedules().collect();
    schedules.dedup_by_key(|(written, _)| &written.name);
    for (written, schedule) in schedules {
        let old = before
            .into_iter()
            .flat_map(ValidatedCluster::written_schedules)
            .find(|(old, _)| old.name == written.name);
        let described = describe_next_ticks(schedule, now);
        if old.is_none_or(|(_, old)| describe_next_ticks(old, now) != described) {
            let (ticks, words) = described;
            let row = Section::Schedules.row(&written.name, ticks);
            rows.push(match words {
                Some(words) => row.with(Detail::Words(words)),
                None => row,
            });
        }
        if old.is_some_and(|(old, _)| old.shards != written.shards) {
            let warning = "another number of shards gives new schedules: open runs continue \
                           beside them, and a tick at that moment can run twice or not at all";
            rows.push(Section::Warnings.row(&written.name, warning));
        }
    }
    rows
}

pub(super) fn startup_task((name, due): (&str, DueStartup)) -> Row {
    let change = match due {
        DueStartup::First => "runs",
        DueStartup::Again => "runs again",
        DueStartup::Unfinished => "has not finished yet",
        DueStartup::InEachPod => "runs in each pod",
    };
    Section::StartupTasks.row(name, change)
}

/// Returns the next ticks in the time zone of the schedule, and its timetable in words.
fn describe_next_ticks(schedule: &Schedule, now: Timestamp) -> (String, Option<String>) {
    if schedule.suspend {
        return ("suspended".into(), None);
    }
    let zone = TimeZone::get(&schedule.time_zone).unwrap_or(TimeZone::UTC);
    let ticks = next_ticks(schedule, now, NEXT_TICKS);
    let has_seconds = ticks.iter().any(|tick| tick.as_second() % 60 != 0);
    let format = if has_seconds {
        "%a %d %b %Y %H:%M:%S"
    } else {
        "%a %d %b %Y %H:%M"
    };
    let text = |tick: Timestamp| tick.to_zoned(zone.clone()).strftime(format).to_string();
    let ticks: Vec<_> = ticks.into_iter().map(text).collect();
    let ticks = if ticks.is_empty() {
        "never".to_owned()
    } else {
        ticks.join(", ")
    };
    let words = match (&schedule.cron, schedule.every_ms) {
        (Some(cron), _) => in_words(
            cron,
            schedule.workdays.is_some(),
            &cabloy_diagnosis::texts::EN,
        ),
        (None, every) => every.map(|ms| {
            format!(
                "every {}",
                cabloy_model::syntax::duration::Duration::from_millis(ms)
            )
        }),
    };
    let next = format!("next: {ticks} ({})", schedule.time_zone);
    (next, Some(words.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::report::Report;
    use super::*;
    use crate::fixtures::{golden, now, shop};
    use crate::model::app::build::validated;

    #[test]
    fn edits_are_shown_with_their_effects() {
        let mut before = shop(&json!({}));
        before.spec.redis.roles = serde_json::from_value(json!({ "reports": {} })).unwrap();
        let mut after = before.clone();
        let edited_roles = json!({ "limiter": { "db": 2 }, "io": { "username": "io" } });
        after.spec.redis.roles = serde_json::from_value(edited_roles).unwrap();
        after.spec.schedules[0].cron = Some("30 3 * * *".into());
        after.spec.schedules.remove(2);
        after.spec.startups[0].timeout = serde_json::from_value(json!("1m")).unwrap();
        after.spec.startups[0].revision = Some("v2".into());

        let mut report = Report::default();
        report.rows.extend(edits(&before, &after));
        let before = validated(&before, now()).unwrap();
        let after = validated(&after, now()).unwrap();
        report.rows.extend(roles(Some(&before), &after));
        report.rows.extend(schedules(Some(&before), &after, now()));
        report
            .rows
            .push(startup_task(("migrate", DueStartup::Again)));
        golden(
            "plan.txt",
            &report.render(Some("kubectl apply --filename shop.yaml")),
        );
    }
}
