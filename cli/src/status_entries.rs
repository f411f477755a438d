//! The one list of what a person should know about an app. `cabloy status` and the first page of
//! the dashboard both show all of it, so neither can hide what the other one names.
//!
//! To add an entry, write a method of [`Collector`], and call it in [`status_entries`]. This module does no I/O.

use std::collections::BTreeSet;

use cabloy_diagnosis::finding::{Finding, shown};
use cabloy_diagnosis::texts::{Texts, fill};
use cabloy_model::finished_run::Verdict;
use cabloy_model::message;
use cabloy_model::message::Suggestion;
use cabloy_model::page::Page;
use cabloy_model::problem::{ProblemKind, Source};
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::reports::termination::cause_of;
use cabloy_plan::pod_fault::PodFault;
use jiff::tz::TimeZone;

use crate::cluster::ClusterArgs;
use crate::format::{in_zone, span, zoned};
use crate::model::app::{App, AppState};
use crate::model::pod::{Pod, PodProblem};
use crate::model::queue_cells;
use crate::next_command::{command_for, next_command, page_of};

/// Something that a person should know about an app.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusEntry {
    pub topic: Topic,
    /// Whether somebody should act.
    pub is_fault: bool,
    /// Kind of the problem, or name of the schedule, pod or queue.
    pub title: String,
    pub text: String,
    /// Commands that help, each after its purpose.
    pub remedies: Vec<String>,
    /// Command that shows more, after its purpose.
    pub command: Option<String>,
    /// Page that shows more.
    pub page: Option<Page>,
}

/// What an entry is about. Each view places it by that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    /// The app is not ready, and no problem says why.
    NotReady,
    /// Only the operator's summary could be read.
    DetailsMissing,
    /// Problem that concerns more than one schedule.
    Problem,
    /// Why a pod does not work, in the words of Kubernetes.
    PodFault,
    /// Problem of the schedule or shard in the title. Views add its last run.
    Schedule,
    /// State of one pod or run.
    Detail,
    /// Event of the last hour. It is no problem, but it often explains a complaint.
    Recent,
}

/// Returns the entries, the cause first. Their commands get the options in `cluster`.
pub fn status_entries(
    app: &App,
    texts: &Texts,
    zone: &TimeZone,
    cluster: &ClusterArgs,
) -> Vec<StatusEntry> {
    let collector = Collector {
        app,
        texts,
        zone,
        place: cluster.place(app),
    };
    let mut entries = Vec::from_iter(collector.unexplained_state());
    entries.extend(collector.problems());
    entries.extend(collector.removed_runs());
    entries.extend(app.pods.iter().flat_map(|pod| collector.state_of(pod)));
    entries.extend(collector.exits());
    entries.extend(collector.failed_jobs());
    entries.extend(collector.missing_details());
    entries
}

impl StatusEntry {
    /// Creates an entry that only informs. It has no remedy, command or page.
    fn note(topic: Topic, title: &str, text: String) -> Self {
        Self {
            topic,
            is_fault: false,
            title: title.to_owned(),
            text,
            remedies: Vec::new(),
            command: None,
            page: None,
        }
    }
}

struct Collector<'a> {
    app: &'a App,
    texts: &'a Texts,
    zone: &'a TimeZone,
    place: Place,
}

impl Collector<'_> {
    fn unexplained_state(&self) -> Option<StatusEntry> {
        let app = self.app;
        let is_explained = app
            .diagnosis
            .iter()
            .any(|finding| finding.reason == app.reason);
        (app.state == AppState::NotReady && !is_explained).then(|| StatusEntry {
            is_fault: true,
            ..StatusEntry::note(Topic::NotReady, self.texts.not_ready, app.message.clone())
        })
    }

    fn missing_details(&self) -> Option<StatusEntry> {
        let why = self.app.summary_only.clone()?;
        let title = self.texts.details_missing;
        Some(StatusEntry::note(Topic::DetailsMissing, title, why))
    }

    fn problems(&self) -> Vec<StatusEntry> {
        let mut entries = Vec::new();
        // One end of a pod can interrupt many runs.
        let mut named_pods = BTreeSet::new();
        for finding in shown(&self.app.diagnosis) {
            if let Some(fault) = self.app.fault_of(finding) {
                if named_pods.insert(&fault.pod) {
                    entries.push(self.pod_fault(finding, fault));
                }
                continue;
            }
            if let Some((pod, entry)) = self.interruption(finding)
                && named_pods.insert(pod)
            {
                entries.push(entry);
            }
            entries.push(self.problem(finding));
        }
        entries
    }

    fn problem(&self, finding: &Finding) -> StatusEntry {
        let task = finding.task.as_deref();
        let schedule = task
            .filter(|_| finding.kind().source() == Source::Schedule)
            .and_then(|task| self.app.schedule(task).ok());
        let (topic, title) = match schedule {
            Some(schedule) => (Topic::Schedule, &schedule.name),
            None if finding.pod.is_some() => (Topic::PodFault, &finding.reason),
            None => (Topic::Problem, &finding.reason),
        };
        StatusEntry {
            topic,
            is_fault: !finding.is_hint() && !finding.is_progress(),
            title: title.clone(),
            text: self
                .app
                .sentence(finding, &finding.text(self.texts), self.zone),
            remedies: finding.message.commands(&self.place),
            command: next_command(self.app, finding, &self.place),
            page: page_of(self.app, finding),
        }
    }

    fn pod_fault(&self, finding: &Finding, fault: &PodFault) -> StatusEntry {
        let (reason, text) = self.app.problem_line(finding, self.texts);
        StatusEntry {
            title: reason.to_owned(),
            text: text.to_string(),
            remedies: Vec::new(),
            command: fault.more.line(&self.place),
            ..self.problem(finding)
        }
    }

    /// Describes a failed run as a fault of its pod, if Kubernetes knows that its app has ended.
    fn interruption(&self, finding: &Finding) -> Option<(&String, StatusEntry)> {
        if !matches!(
            finding.kind(),
            ProblemKind::TickFailed | ProblemKind::TickUnknown | ProblemKind::SchedulePaused
        ) {
            return None;
        }
        let name = finding.task.as_ref()?;
        let run = self.app.schedule(name).ok()?.failed_run()?;
        let pod = run.pod.as_ref().filter(|_| run.terminated)?;
        // The run's own message also has a command and the symptom. Its schedule shows it.
        let exits: Vec<_> = self
            .app
            .pods
            .iter()
            .filter_map(|pod| pod.last_exit.clone())
            .collect();
        let cause = cause_of(&exits, run).map_or(&run.message, |exit| &exit.message);
        let cause = cause.map_text(|text| text.replace('\n', " "));
        let message = message!["pod {pod}, during {name}: ", cause]
            .suggesting("more", Remedy::DescribePod { pod: pod.clone() });
        let fault = Finding::of_pod(finding.kind(), pod, message);
        Some((pod, self.problem(&fault)))
    }

    fn removed_runs(&self) -> impl Iterator<Item = StatusEntry> {
        self.app.removed_runs.iter().map(|run| {
            let (name, run) = (&run.schedule, &run.result);
            let word = self.texts.verdict(run.verdict);
            let result = match run.verdict {
                Verdict::Done | Verdict::Cancelled => word.to_lowercase(),
                Verdict::Failed | Verdict::Unknown | Verdict::Missed => {
                    format!("{} {}", word.to_uppercase(), run.failure().as_str())
                }
            };
            let tick = zoned(run.tick, self.zone);
            let text = fill(self.texts.removed_during_run, &[&tick, &result]);
            let history = Suggestion::new("past runs", Remedy::History { task: name.clone() });
            StatusEntry {
                command: history.line(&self.place),
                page: Some(Page::Activity(name.clone())),
                ..StatusEntry::note(Topic::Detail, name, text.replace('\n', " "))
            }
        })
    }

    /// Returns what is wrong with a pod, as far as it is no problem of the app yet.
    fn state_of(&self, pod: &Pod) -> Vec<StatusEntry> {
        if pod.draining {
            return Vec::new();
        }
        let findings = &self.app.diagnosis;
        let is_reported = |kind, path: Option<&str>| {
            findings.iter().any(|finding| {
                finding.kind() == kind && (path.is_none() || finding.path.as_deref() == path)
            })
        };
        let note = |text| self.about_pod(Topic::Detail, pod, text);

        let mut entries = Vec::new();
        if let Some(error) = &pod.app_error
            && !is_reported(ProblemKind::AppUnhealthy, None)
            // The error of a pod that migrates is the progress of that.
            && !is_reported(ProblemKind::NativeStartupRunning, None)
        {
            entries.push(note(fill(self.texts.app_is_unhealthy, &[error])));
        }
        // The problems of the app include those of ready pods.
        if pod.ready {
            return entries;
        }
        let is_named = findings
            .iter()
            .any(|finding| finding.pod.as_ref() == Some(&pod.name));
        if let Some(fault) = pod.fault.as_ref().filter(|_| !is_named) {
            entries.push(StatusEntry {
                command: fault.more.line(&self.place),
                ..note(fault.cause.clone())
            });
        }
        let is_new = |problem: &&PodProblem| match problem {
            PodProblem::Kubernetes(_) => false,
            PodProblem::Startup(_) => true,
            PodProblem::Agent(problem) => !is_reported(problem.reason, problem.path.as_deref()),
        };
        for problem in pod.problems.iter().filter(is_new) {
            let message = problem.message();
            entries.push(StatusEntry {
                remedies: message.commands(&self.place),
                ..note(in_zone(&message, self.zone))
            });
        }
        entries
    }

    fn exits(&self) -> impl Iterator<Item = StatusEntry> {
        self.app.pods.iter().filter_map(|pod| {
            let exit = pod.last_exit.as_ref()?;
            let age = span(exit.at, self.app.read_at);
            let text = fill(self.texts.exited, &[&age, &exit.message.as_str()]);
            Some(self.about_pod(Topic::Recent, pod, text))
        })
    }

    fn failed_jobs(&self) -> impl Iterator<Item = StatusEntry> {
        self.app.queues_with_failures.iter().filter_map(|queue| {
            let failure = queue.last_failure.as_ref()?;
            let age = span(failure.at, self.app.read_at);
            let count = if queue.failed_last_hour > 0 {
                fill(
                    self.texts.failed_in_hour,
                    &[&queue_cells::failed(queue), &age],
                )
            } else {
                fill(self.texts.attempt_failed, &[&age])
            };
            let error = self.texts.job_error(failure);
            let text = format!("{count}{}{error}", self.texts.colon);
            // With `removeOnFail` or a backoff, the list of failed jobs lacks this one.
            let page = if queue.failed > 0 && queue.failed_last_hour > 0 {
                Page::FailedJobs(queue.name.clone())
            } else {
                Page::Queue(queue.name.clone())
            };
            Some(StatusEntry {
                command: command_for(&page).and_then(|more| more.line(&self.place)),
                page: Some(page),
                ..StatusEntry::note(Topic::Recent, &queue.name, text)
            })
        })
    }

    fn about_pod(&self, topic: Topic, pod: &Pod, text: String) -> StatusEntry {
        let describe = Suggestion::new(
            "more",
            Remedy::DescribePod {
                pod: pod.name.clone(),
            },
        );
        StatusEntry {
            command: describe.line(&self.place),
            page: Some(Page::Pods),
            ..StatusEntry::note(topic, &pod.name, text)
        }
    }
}

#[cfg(test)]
mod tests {
    use cabloy_diagnosis::texts::EN;
    use cabloy_model::reports::agent_problem::Problem;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{state, zone};

    /// Returns the details of an unready pod whose app and file have errors.
    fn details_beside(finding: Finding) -> Vec<String> {
        let mut app = state(&json!({}));
        app.diagnosis = vec![finding];
        let pod = &mut app.pods[1];
        pod.ready = false;
        pod.app_error = Some("503".into());
        pod.problems = vec![PodProblem::Agent(Problem {
            reason: ProblemKind::MissingFile,
            message: "absent".into(),
            path: Some("queue.json".into()),
        })];
        status_entries(&app, &EN, &zone(), &ClusterArgs::default())
            .into_iter()
            .filter(|entry| entry.topic == Topic::Detail)
            .map(|entry| entry.text)
            .collect()
    }

    #[test]
    fn kind_and_path_decide_whether_the_error_of_a_pod_is_a_repetition() {
        let (app, file) = (fill(EN.app_is_unhealthy, &[&503]), "queue.json: absent");
        let app = app.as_str();
        for (kind, path, message, expected) in [
            (ProblemKind::AppUnhealthy, None, "reworded", &[file][..]),
            (ProblemKind::NativeStartupRunning, None, "", &[file]),
            (
                ProblemKind::MissingFile,
                Some("queue.json"),
                "reworded",
                &[app],
            ),
            (
                ProblemKind::MissingFile,
                Some("io.json"),
                "absent",
                &[app, file],
            ),
            (
                ProblemKind::JobsFailing,
                None,
                "the mail server says 503",
                &[app, file],
            ),
        ] {
            let finding = Finding {
                path: path.map(str::to_owned),
                ..Finding::new(kind, message)
            };
            assert_eq!(details_beside(finding), expected, "{kind} {path:?}");
        }
    }
}
