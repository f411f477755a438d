//! Turns the advice in the table of problems into a command for the user's cluster, and into a
//! page of the dashboard. This module does no I/O.

use cabloy_crds::diagnosis::Finding;
use cabloy_crds::names::AGENT_CONTAINER;
use cabloy_crds::page::Page;
use cabloy_crds::problem::{Advice, Source};
use cabloy_crds::task_id::TaskId;
use cabloy_crds::texts::{EN, Texts};

use crate::cluster::ClusterArgs;
use crate::model::app::App;
use crate::terminal::quoted;

/// Returns the command that shows more about a problem, after its purpose.
pub fn next_command(app: &App, finding: &Finding, cluster: &ClusterArgs) -> Option<String> {
    // The description of a pod ends with the command that suits its fault.
    if finding.pod.is_some() {
        return None;
    }
    let pods = app.pods.iter().filter(|pod| !pod.draining);
    // `false` sorts first.
    let pod = pods.min_by_key(|pod| (pod.app_error.is_none(), pod.ready));
    let kubectl = |verb: &str| {
        let options = cluster.connection_options();
        Some(format!(
            "kubectl {verb} {} --namespace {}{options}",
            pod?.name, app.namespace
        ))
    };
    Some(match finding.kind().advice() {
        Advice::None => command_for(&page_of(app, finding)?, cluster)?,
        Advice::RunLog => {
            let command = cluster.command(&finding.log_arguments()?);
            format!("{}: {command}", EN.to_read_log)
        }
        Advice::AppLog => {
            let container = pod?.container.as_deref()?;
            format!(
                "{}: {} --container {container} --tail 50",
                EN.to_read_log,
                kubectl("logs")?
            )
        }
        Advice::Probe => format!(
            "test all servers from a pod: {} --container {AGENT_CONTAINER} -- /cabloy-agent probe",
            kubectl("exec")?
        ),
        Advice::Load => format!("the load of all servers: {}", cluster.command("redis")),
    })
}

/// Returns the command that shows as much as a page, after its purpose.
pub fn command_for(page: &Page, cluster: &ClusterArgs) -> Option<String> {
    let (purpose, arguments) = match page {
        Page::Queues => ("all queues", "queues".to_owned()),
        Page::Queue(queue) => ("its jobs", format!("queues {}", quoted(queue))),
        Page::FailedJobs(queue) => ("list them", format!("queues {} --failed", quoted(queue))),
        // The status itself shows as much as these pages.
        Page::Schedule(_) | Page::Activity(_) | Page::Pods => return None,
    };
    Some(format!("{purpose}: {}", cluster.command(&arguments)))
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

/// Returns the English text of a problem, as [`text_in`] does.
pub fn text_of(finding: &Finding, cluster: &ClusterArgs) -> String {
    text_in(&EN, finding, cluster)
}

/// Returns the text of a problem. The command in the description of a pod gets the user's context.
pub fn text_in(texts: &Texts, finding: &Finding, cluster: &ClusterArgs) -> String {
    let text = finding.text(texts);
    match finding.command.as_deref() {
        Some(command) => text.replacen(command, &with_context(command, cluster), 1),
        None => text,
    }
}

/// Adds the user's context to a command of `kubectl`.
pub fn with_context(command: &str, cluster: &ClusterArgs) -> String {
    format!("{command}{}", cluster.connection_options())
}

#[cfg(test)]
mod tests {
    use cabloy_crds::problem::ProblemKind;

    use super::*;

    #[test]
    fn only_our_command_gets_the_context_and_not_one_that_the_message_quotes() {
        let command = "kubectl describe pod web-0 --namespace shop";
        let quoted = "probe kubectl get --namespace a failed";
        let finding = Finding {
            pod: Some("web-0".into()),
            command: Some(command.into()),
            ..Finding::new(ProblemKind::AppUnhealthy, format!("{quoted}; {command}"))
        };
        let mut cluster = ClusterArgs::default();
        cluster.context = Some("prod".into());
        assert_eq!(
            text_of(&finding, &cluster),
            format!("{quoted}; {command} --context prod")
        );
    }
}
