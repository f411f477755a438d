//! History of a schedule, completed with the last results that the leader reports.

use std::collections::BTreeSet;

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::reports::activity::{Activity, Query};
use cabloy_model::reports::history::History;
use cabloy_model::task_id::TaskId;

use crate::exit_code::Failure;
use crate::lookup::find;
use crate::model::app::App;

/// Adds what the leader knows to the history that an agent has given, or has not.
pub fn complete(app: &App, name: &str, read: Result<History, String>) -> History {
    let mut history = read.unwrap_or_else(|why| History {
        rows: Vec::new(),
        problem: Some(why),
    });
    if let Ok(schedule) = app.schedule(name) {
        history.add_reported(&schedule.results, &schedule.missed_ticks);
    }
    history
}

/// Returns the runs that an agent has given. If none has, or if the history is switched off, it
/// returns the last results that the leader reports.
pub fn activity(app: &App, query: &Query, read: Result<Activity, String>) -> Activity {
    let problem = match read {
        Ok(activity) if activity.problem.is_none() || !activity.lanes.is_empty() => {
            return activity;
        }
        Ok(activity) => activity.problem.unwrap_or_default(),
        Err(why) => why,
    };
    let mut activity = Activity {
        problem: Some(format!(
            "these are only the last results of each schedule: {problem}"
        )),
        ..Activity::default()
    };
    for schedule in app
        .schedules
        .iter()
        .filter(|schedule| query.matches(&schedule.name))
    {
        let mut history = History::default();
        history.add_reported(&schedule.results, &schedule.missed_ticks);
        activity.add(query, &schedule.name, history.rows);
    }
    activity
}

/// Fails with a suggestion if the app has no schedule, shard or startup task of this name.
pub fn check_name(resource: &CabloyCluster, app: &App, name: &str) -> Result<(), Failure> {
    let mut names = BTreeSet::new();
    for schedule in &app.schedules {
        names.insert(schedule.name.clone());
        names.insert(TaskId::parse(&schedule.name).name().to_owned());
    }
    let tasks = resource
        .spec
        .startups
        .iter()
        .map(|task| &task.name)
        .chain(app.startups.iter().map(|task| &task.name));
    names.extend(tasks.map(|task| TaskId::Startup(task).to_string()));

    let startup = TaskId::Startup(name).to_string();
    if names.contains(&startup) && !names.contains(name) {
        return Err(Failure::Usage(format!(
            "{name} is a startup task: write {startup}"
        )));
    }
    find(
        "schedule",
        names.iter().map(|known| (known.as_str(), ())),
        name,
    )
}
