//! Finds what a request for schedules would affect now. A link may be minutes old, so the confirmation takes both its
//! number and the fields of its form from one state. This module does no I/O.

use anyhow::anyhow;
use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_diagnosis::texts::fill;
use cabloy_model::task_id::is_native;
use jiff::Timestamp;

use super::Verb;
use crate::dashboard::language::Words;
use crate::exit_code::Failure;
use crate::format::local_zone;
use crate::model::app::App;
use crate::model::failed_ticks::Repair;
use crate::model::open_runs::open_until;
use crate::model::schedule::Schedule;

/// What a confirmation shows, and what its form sends.
#[derive(Debug, Default)]
pub(super) struct Scope {
    /// Number of the affected things, and lines that name them.
    pub affected: Option<String>,
    /// What the user should know first, such as that a run is open.
    pub remarks: Vec<String>,
    /// Fields that limit the request to these things.
    pub fields: Vec<(&'static str, String)>,
}

impl Scope {
    /// Returns the scope of a request for the schedule `name`, or for all if that is empty.
    ///
    /// # Errors
    /// The request would have no effect.
    pub fn of(
        w: &Words,
        app: &App,
        verb: Verb,
        name: &str,
        tick: Option<Timestamp>,
    ) -> Result<Self, Failure> {
        match verb {
            Verb::Run => run(w, app, name, None),
            Verb::Tick => run(w, app, name, tick),
            Verb::Repair => repair(w, app, name, tick),
            Verb::Dismiss => dismissal(w, app, name),
            Verb::Cancel => cancellation(w, app, name),
            Verb::Suspend => suspension(w, app, name),
            Verb::Resume => resumption(w, app, name),
            Verb::Startup | Verb::Jobs(_) => Ok(Self::default()),
        }
    }
}

fn refusal(why: &str) -> Failure {
    Failure::No(anyhow!(why.to_owned()))
}

/// Returns a line with the number of the affected things, and the lines that name them.
fn counted(w: &Words, what: &str, count: u64, lines: Vec<String>) -> String {
    let lines: Vec<_> = [format!("{what}{}{count}", w.colon)]
        .into_iter()
        .chain(lines)
        .collect();
    lines.join("\n")
}

fn run(w: &Words, app: &App, name: &str, tick: Option<Timestamp>) -> Result<Scope, Failure> {
    let shards = app.shards(name)?;
    let mut scope = Scope::default();
    if shards.len() > 1 {
        scope.affected = Some(counted(w, w.shards_to_run, shards.len() as u64, Vec::new()));
    }
    if shards.iter().any(|shard| !shard.runs.is_empty()) && !is_native(name) {
        scope.remarks.push(w.run_is_open.to_owned());
    }
    if let Some(tick) = tick {
        scope.fields.push(("tick", tick.to_string()));
    }
    Ok(scope)
}

fn repair(w: &Words, app: &App, name: &str, tick: Option<Timestamp>) -> Result<Scope, Failure> {
    let mut repair = Repair::find(app, name)?;
    if let Some(tick) = tick {
        repair = repair.only(tick);
    }
    let unlisted = w.unlisted_ticks(repair.unlisted);
    let Some((from, to)) = repair.period() else {
        return Err(refusal(unlisted.as_deref().unwrap_or(w.no_failed_tick)));
    };
    let lines = repair.lines(w, &local_zone());
    Ok(Scope {
        affected: Some(counted(w, w.ticks_to_repeat, repair.runs() as u64, lines)),
        remarks: Vec::from_iter(unlisted),
        fields: vec![("from", from.to_string()), ("to", to.to_string())],
    })
}

fn dismissal(w: &Words, app: &App, name: &str) -> Result<Scope, Failure> {
    let failed = Repair::find(app, name)?;
    let until = failed
        .last_failure()
        .ok_or_else(|| refusal(w.no_failed_tick))?;
    let count = failed.runs() as u64 + failed.unlisted;
    let lines = failed.lines(w, &local_zone());
    Ok(Scope {
        affected: Some(counted(w, w.ticks_to_dismiss, count, lines)),
        remarks: Vec::from_iter(w.unlisted_ticks(failed.unlisted)),
        fields: vec![("at", until.to_string())],
    })
}

fn cancellation(w: &Words, app: &App, name: &str) -> Result<Scope, Failure> {
    let until = open_until(app, name)?.ok_or_else(|| refusal(w.none_open))?;
    // Between two attempts, a run is not among `runs`.
    let open = |shard: &Schedule| shard.runs.len().max(usize::from(shard.is_open()));
    let count: usize = app.shards(name)?.into_iter().map(open).sum();
    Ok(Scope {
        affected: Some(counted(w, w.runs_to_cancel, count as u64, Vec::new())),
        remarks: Vec::new(),
        fields: vec![("at", until.to_string())],
    })
}

/// Returns the names of the selected schedules that have a shard with this property.
fn selected<'a>(
    app: &'a App,
    name: &str,
    has_property: impl Fn(&Schedule) -> bool,
) -> Result<Vec<&'a str>, Failure> {
    let views: Vec<_> = if name.is_empty() {
        ScheduleView::all(&app.schedules).collect()
    } else {
        app.shards(name)?;
        Vec::from_iter(ScheduleView::named(&app.schedules, name))
    };
    Ok(views
        .into_iter()
        .filter(|view| view.shards.iter().any(&has_property))
        .map(|view| view.name)
        .collect())
}

fn is_suspended(schedule: &Schedule) -> bool {
    schedule.evaluation.health == Health::Suspended
}

fn suspension(w: &Words, app: &App, name: &str) -> Result<Scope, Failure> {
    let names = selected(app, name, |schedule| !is_suspended(schedule))?;
    if names.is_empty() {
        return Err(refusal(w.is_suspended_already));
    }
    let lines = vec![names.join(w.comma)];
    Ok(Scope {
        affected: Some(counted(w, w.to_suspend, names.len() as u64, lines)),
        ..Scope::default()
    })
}

fn resumption(w: &Words, app: &App, name: &str) -> Result<Scope, Failure> {
    let held = selected(app, name, |schedule| schedule.is_suspended_by_manifest)?;
    let remark = (!held.is_empty()).then(|| fill(w.suspended_by_manifest, &[&held.join(w.comma)]));
    let mut names = selected(app, name, is_suspended)?;
    names.retain(|name| !held.contains(name));
    if names.is_empty() {
        return Err(refusal(remark.as_deref().unwrap_or(w.is_not_suspended)));
    }
    let lines = vec![names.join(w.comma)];
    Ok(Scope {
        affected: Some(counted(w, w.to_resume, names.len() as u64, lines)),
        remarks: Vec::from_iter(remark),
        fields: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use cabloy_diagnosis::schedule_state::ScheduleHealth;
    use serde_json::json;

    use super::*;
    use crate::dashboard::language::EN;
    use crate::fixtures::state;

    /// Returns the first line of a confirmation with its remarks and fields, or the refusal.
    fn summary(app: &App, verb: Verb, name: &str, tick: Option<&str>) -> String {
        let tick = tick.map(|tick| tick.parse().unwrap());
        let scope = match Scope::of(&EN, app, verb, name, tick) {
            Ok(scope) => scope,
            Err(failure) => return format!("refused: {failure}"),
        };
        let mut parts = vec![scope.affected.unwrap().lines().next().unwrap().to_owned()];
        parts.extend(scope.remarks);
        parts.extend(scope.fields.into_iter().map(|(_, value)| value));
        parts.join(" | ")
    }

    #[test]
    fn a_repair_counts_the_ticks_of_its_period_and_those_that_it_leaves_out() {
        const FIRST: &str = "2026-12-17T02:00:00Z";
        const LAST: &str = "2026-12-17T02:02:30Z";
        let mut app = state(&json!({}));
        let range = json!({"first": FIRST, "last": LAST, "ticks": 6, "at": LAST});
        let list = json!({"ranges": [range], "unlisted": 8, "updated": LAST});
        app.schedules[1].failed_ticks = serde_json::from_value(list).unwrap();
        let left_out = EN.unlisted_ticks(8).unwrap();

        assert_eq!(
            summary(&app, Verb::Repair, "restock", None),
            format!("Ticks to repeat: 6 | {left_out} | {FIRST} | 2026-12-17T02:02:30.001Z")
        );
        assert_eq!(
            summary(&app, Verb::Repair, "restock", Some("2026-12-17T02:01:00Z")),
            "Ticks to repeat: 1 | 2026-12-17T02:01:00Z | 2026-12-17T02:01:00.001Z"
        );
        assert_eq!(
            summary(&app, Verb::Repair, "restock", Some("2026-12-17T02:03:00Z")),
            format!("refused: {}", EN.no_failed_tick)
        );
        assert!(summary(&app, Verb::Dismiss, "restock", None).starts_with("Ticks to dismiss: 14"));

        app.schedules[1].failed_ticks.ranges.clear();
        assert_eq!(
            summary(&app, Verb::Repair, "restock", None),
            format!("refused: {left_out}")
        );
        assert_eq!(
            summary(&app, Verb::Dismiss, "restock", None),
            format!("Ticks to dismiss: 8 | {left_out} | {LAST}")
        );
    }

    #[test]
    fn only_schedules_that_would_change_are_counted() {
        let mut app = state(&json!({}));
        for schedule in &mut app.schedules[1..] {
            schedule.evaluation = ScheduleHealth::plain(Health::Suspended);
        }
        app.schedules[1].is_suspended_by_manifest = true;
        let held = "the manifest has `suspend: true` for restock: change it there";
        for (verb, name, expected) in [
            (Verb::Suspend, "", "Schedules to suspend: 1".to_owned()),
            (Verb::Resume, "", format!("Schedules to resume: 1 | {held}")),
            (Verb::Resume, "restock", format!("refused: {held}")),
            (
                Verb::Resume,
                "nightly-report",
                format!("refused: {}", EN.is_not_suspended),
            ),
            (
                Verb::Suspend,
                "cleanup",
                format!("refused: {}", EN.is_suspended_already),
            ),
        ] {
            assert_eq!(summary(&app, verb, name, None), expected);
        }
    }
}
