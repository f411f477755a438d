//! Turns the advice in the table of problems into a remedy, and into a page of the dashboard. This module does no I/O.

use cabloy_diagnosis::finding::Finding;
use cabloy_diagnosis::texts::EN;
use cabloy_model::message::Suggestion;
use cabloy_model::page::Page;
use cabloy_model::problem::{Advice, Source};
use cabloy_model::remedy::{LogLines, Place, Remedy};
use cabloy_model::task_id::TaskId;

use crate::model::app::App;

/// Returns the command that shows more about a problem, after its purpose. `None` if its message has it already.
pub fn next_command(app: &App, finding: &Finding, place: &Place) -> Option<String> {
    let more = more_about(app, finding)?;
    let known = finding.message.suggestions();
    if known.iter().any(|known| known.remedy == more.remedy) {
        return None;
    }
    more.line(place)
}

fn more_about(app: &App, finding: &Finding) -> Option<Suggestion> {
    // The description of a pod has the command that suits its fault.
    if finding.pod.is_some() {
        return None;
    }
    let pods = app.pods.iter().filter(|pod| !pod.draining);
    // `false` sorts first.
    let pod = pods.min_by_key(|pod| (pod.app_error.is_none(), pod.ready));
    let (purpose, remedy) = match finding.kind().advice() {
        Advice::None => return command_for(&page_of(app, finding)?),
        Advice::RunLog => (EN.to_read_log, finding.run_log()?),
        Advice::AppLog => (
            EN.to_read_log,
            Remedy::PodLog {
                pod: pod?.name.clone(),
                container: pod?.container.clone()?,
                lines: LogLines::Tail,
            },
        ),
        Advice::Probe => (
            "test all servers from a pod",
            Remedy::Probe {
                pod: pod?.name.clone(),
            },
        ),
        Advice::Load => ("the load of all servers", Remedy::RedisLoad),
    };
    Some(Suggestion::new(purpose, remedy))
}

/// Returns the remedy that shows as much as a page.
pub fn command_for(page: &Page) -> Option<Suggestion> {
    Some(match page.clone() {
        Page::Queues => Suggestion::new("all queues", Remedy::Queues),
        Page::Queue(queue) => Suggestion::new("its jobs", Remedy::Jobs { queue }),
        Page::FailedJobs(queue) => Suggestion::new("list them", Remedy::FailedJobs { queue }),
        // The status itself shows as much as these pages.
        Page::Schedule(_) | Page::Activity(_) | Page::Pods => return None,
    })
}

/// Returns the page that shows more about a problem.
pub fn page_of(app: &App, finding: &Finding) -> Option<Page> {
    let kind = finding.kind();
    match &finding.task {
        Some(task) if kind.source() == Source::Schedule && app.schedule(task).is_ok() => {
            Some(Page::Schedule(TaskId::parse(task).whole().to_string()))
        }
        Some(task) => Some(Page::Activity(task.clone())),
        None if finding.pod.is_some() => Some(Page::Pods),
        None => Page::of_problem(kind, finding.path.as_deref()),
    }
}
