//! Reports in Redis by which the leader learns the state of the app in other pods.
//!
//! Only the agent in a pod talks to that pod's processes. But the leader must know whether all pods have acknowledged a
//! suspension, and whose startups have failed. The heartbeat of a pod stores its report, if it has one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use cabloy_model::{
    message,
    message::Message,
    native_requests::{ALL_NATIVE, suspends},
    problem::ProblemKind,
    reports::agent_problem::Problem,
    syntax::one_line::one_line,
    task_id::native_name,
};
use jiff::{SignedDuration, Timestamp};
use redis::{AsyncCommands as _, RedisResult};
use serde::{Deserialize, Serialize};

use super::schedules::{state::POD_TIMEOUT_MS, store::Keys};
use crate::app::processes::{MissingSchedule, Processes, StartupFailure};
use crate::log::OrLog as _;
use crate::native::stored_json;
use crate::redis::dial::Connection;

/// Maximum number of tenants or schedules in a message. A report has one failure more, so that the message can say "and more".
const MAX_NAMED: usize = 5;

/// Time for which restored schedules are reported.
const RESTORE_SHOWN_FOR: SignedDuration = SignedDuration::from_mins(1);

/// Cause of the loss of a schedule.
#[derive(Clone, Copy, Debug)]
pub(super) enum LossCause {
    Redis,
    /// Pods with other code have run, and may have deleted it.
    Unknown,
}

/// State of the app in one pod.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PodReport {
    pod: String,
    /// Suspensions that the pod has acknowledged.
    suspended: BTreeSet<String>,
    /// Whether the app is healthy, although none of its processes has ever reported.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    never_reported: bool,
    failures: Vec<StartupFailure>,
    /// Whether a process has just added schedules that Redis had lost.
    restored: bool,
    /// Names of those schedules.
    restored_schedules: BTreeSet<String>,
    /// New schedules that wait for the end of the rollout.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    waiting_schedules: BTreeSet<String>,
    /// Further problems of the processes. The leader reports them, so that they reach the receivers too.
    #[serde(deserialize_with = "cabloy_model::reports::lists::each_problem")]
    problems: Vec<Problem>,
}

impl PodReport {
    pub(crate) fn new(
        pod: &str,
        processes: &Processes,
        suspended: BTreeSet<String>,
        is_app_healthy: bool,
    ) -> Self {
        let reports = || processes.reports.values();
        let can_skip_ticks = reports().all(|report| !report.unsupported.contains("ticks"));
        // A healthy app without a report has no preload. An app that is down counts as suspended, because a process
        // that starts waits for the desired state.
        let lacks_preload = is_app_healthy && processes.reports.is_empty();
        let acknowledges = can_skip_ticks && !lacks_preload;

        let is_recent = |at: Timestamp| Timestamp::now().duration_since(at) < RESTORE_SHOWN_FOR;
        let restorers = || reports().filter(|report| report.restored_at.is_some_and(is_recent));
        let restored = restorers().flat_map(|report| &report.restored);
        Self {
            pod: pod.to_owned(),
            suspended: if acknowledges {
                suspended
            } else {
                BTreeSet::new()
            },
            never_reported: lacks_preload && !processes.have_connected(),
            failures: processes
                .failures()
                .into_iter()
                .take(MAX_NAMED + 1)
                .cloned()
                .collect(),
            restored: restorers().next().is_some(),
            restored_schedules: restored
                .take(MAX_NAMED + 1)
                .map(|name| native_name(name))
                .collect(),
            waiting_schedules: reports()
                .flat_map(|report| &report.waiting_schedules)
                .map(|name| native_name(name))
                .collect(),
            problems: Vec::new(),
        }
    }

    /// Adds what the preload cannot do in this pod, and the worker processes that are gone.
    pub(crate) fn add_problems(&mut self, processes: &Processes, now: Instant) {
        let pod = &self.pod;
        let mut add = |reason, message, path| {
            self.problems.push(Problem {
                reason,
                message,
                path,
            });
        };

        let reports = || processes.reports.values();
        if let Some(report) = reports().find(|report| !report.unsupported.is_empty()) {
            let parts = Vec::from_iter(report.unsupported.clone()).join(", ");
            let loss = report.lost_guarantees.as_ref().map_or_else(
                || format!("these are not watched in this version of the framework: {parts}"),
                ToString::to_string,
            );
            add(
                ProblemKind::FrameworkUnsupported,
                message!["{loss} (pod {pod})"],
                None,
            );
        }
        if let Some((running, expected)) = processes.lacks_workers(now) {
            let message = message!(
                "pod {pod} has only {running} of {expected} worker processes, because Vona does \
                 not replace one that dies: delete the pod, and set SERVER_WORKERS to 1"
            );
            add(ProblemKind::WorkerDied, message, None);
        }
        let missing = reports().flat_map(|report| &report.missing_schedules);
        for MissingSchedule {
            schedule,
            tenant,
            message,
        } in missing.take(MAX_NAMED)
        {
            let name = native_name(schedule);
            let error = match tenant {
                Some(tenant) if !tenant.is_empty() => {
                    one_line(&format!("tenant {tenant}: {message}"))
                }
                _ => one_line(message),
            };
            let message = if name == ALL_NATIVE {
                "the app cannot check whether Redis has its schedules"
            } else {
                "Redis may lack the schedule, and the app cannot add it"
            };
            let message = Message::from(message).quoting(&error);
            add(ProblemKind::ScheduleMissing, message, Some(name));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.suspended.is_empty()
            && !self.never_reported
            && self.failures.is_empty()
            && !self.restored
            && self.waiting_schedules.is_empty()
            && self.problems.is_empty()
    }
}

/// Reports of all active pods, with an empty one for each pod that has none. The list is empty if no pod has one.
#[derive(Debug, Default)]
pub(super) struct PodReports(Vec<PodReport>);

impl PodReports {
    /// Reads the reports, and removes those of pods without a heartbeat.
    pub(super) async fn read(
        connection: &mut Connection,
        keys: &Keys,
        now: i64,
    ) -> RedisResult<Self> {
        let mut texts: BTreeMap<String, String> =
            connection.hgetall(keys.agent_key("notes")).await?;
        if texts.is_empty() {
            return Ok(Self::default());
        }
        let active_pods: Vec<String> = connection
            .zrevrangebyscore(keys.agent_key("pods"), "+inf", now - POD_TIMEOUT_MS)
            .await?;

        let mut reports = Vec::with_capacity(active_pods.len());
        for member in &active_pods {
            // A member of the set is `<revision> <UID of the pod>`.
            let text = member
                .split_once(' ')
                .and_then(|(_, uid)| texts.remove(uid));
            let report: Option<PodReport> =
                text.and_then(|text| stored_json::parse(&text).or_log("read the report of a pod"));
            reports.push(report.unwrap_or_default());
        }
        reports.sort_by(|one, other| one.pod.cmp(&other.pod));

        // The remaining texts are of pods without a heartbeat.
        for uid in texts.keys() {
            let () = connection.hdel(keys.agent_key("notes"), uid).await?;
        }
        Ok(Self(reports))
    }

    /// Returns the name of the first pod whose app runs without the preload.
    pub(super) fn pod_without_preload(&self) -> Option<&str> {
        let report = self.0.iter().find(|report| report.never_reported)?;
        Some(&report.pod)
    }

    /// Returns whether each pod has stopped a schedule.
    pub(super) fn all_acknowledged_suspension(&self, name: &str) -> bool {
        !self.0.is_empty()
            && self
                .0
                .iter()
                .all(|report| suspends(&report.suspended, name))
    }

    /// Returns one problem for each failed startup, and those that the pods have found.
    pub(super) fn problems(&self) -> Vec<Problem> {
        let mut startups = BTreeMap::new();
        for report in &self.0 {
            for failure in &report.failures {
                let key = (&failure.startup, failure.database_is_newer);
                let startup = startups.entry(key).or_insert(FailedStartup {
                    failure,
                    pod: &report.pod,
                    tenants: BTreeSet::new(),
                });
                startup.tenants.extend(failure.tenant.clone());
            }
        }
        let mut problems: Vec<_> = startups.values().map(FailedStartup::problem).collect();

        problems.extend(self.waiting_schedules());

        // All pods of a release have the same problem, so the first one stands for the others.
        let mut seen = BTreeSet::new();
        let others = self.0.iter().flat_map(|report| &report.problems);
        problems.extend(
            others
                .filter(|problem| seen.insert((problem.reason, &problem.path)))
                .cloned(),
        );
        problems
    }

    pub(super) fn has_restored(&self) -> bool {
        self.0.iter().any(|report| report.restored)
    }

    pub(super) fn restored(&self, cause: LossCause) -> Problem {
        let names: BTreeSet<_> = self
            .0
            .iter()
            .flat_map(|report| &report.restored_schedules)
            .collect();
        let what = if names.is_empty() {
            "its schedules".to_owned()
        } else {
            list(names)
        };
        let message = match cause {
            LossCause::Redis => format!(
                "Redis had lost native schedules, and the app has added {what} again: the ticks in \
                 between are lost, and so are waiting jobs if a queue was emptied"
            ),
            LossCause::Unknown => format!(
                "a pod with other code may have deleted native schedules, and the app has added \
                 {what} again: the ticks in between are lost"
            ),
        };
        Problem {
            reason: ProblemKind::SchedulesRestored,
            message: message.into(),
            path: None,
        }
    }

    fn waiting_schedules(&self) -> Option<Problem> {
        let names: BTreeSet<_> = self
            .0
            .iter()
            .flat_map(|report| &report.waiting_schedules)
            .collect();
        if names.is_empty() {
            return None;
        }
        Some(Problem {
            reason: ProblemKind::ScheduleWaiting,
            message: format!(
                "the old pods lack {}, which will start when they have ended, or beside them if \
                 they stay",
                list(names)
            )
            .into(),
            path: None,
        })
    }
}

/// Startup that has failed, with the first pod that reports it, and its tenants in all pods.
struct FailedStartup<'a> {
    failure: &'a StartupFailure,
    pod: &'a str,
    tenants: BTreeSet<String>,
}

impl FailedStartup<'_> {
    fn problem(&self) -> Problem {
        let Self {
            failure,
            pod,
            tenants,
        } = self;
        let remedy = failure.remedy();
        let effect = if failure.optional {
            message!("pod {pod} works without it, because it is in app.optionalStartups")
        } else if failure.blocks {
            let remedy = failure.remedy_for_unready_pod();
            message!("pod {pod} is not ready{remedy}")
        } else {
            let tenants = list_tenants(tenants);
            message!["pod {pod} takes no jobs of tenant ", tenants, remedy]
        };
        Problem {
            reason: ProblemKind::NativeStartupFailed,
            message: message![failure.describe(), "; ", effect],
            path: Some(failure.startup.to_string()),
        }
    }
}

/// Returns the first tenants for a message, such as "default, acme".
pub(super) fn list_tenants(tenants: &BTreeSet<String>) -> Message {
    let names = tenants
        .iter()
        .map(|tenant| if tenant.is_empty() { "default" } else { tenant });
    Message::tenant(list(names))
}

fn list(all: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut all = all.into_iter().map(|name| name.as_ref().to_owned());
    let mut names: Vec<_> = all.by_ref().take(MAX_NAMED).collect();
    if all.next().is_some() {
        names.push("and more".to_owned());
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    /// Returns the problems that the leader reports for two pods, each with these reports of its processes.
    fn problems(reports: &[serde_json::Value], age: Duration) -> Vec<Problem> {
        let mut processes = Processes::default();
        for (id, report) in (0..).zip(reports) {
            processes.record_report(id, serde_json::from_value(report.clone()).unwrap());
        }
        let reports = ["web-0", "web-1"].map(|pod| {
            let mut report = PodReport::new(pod, &processes, BTreeSet::new(), true);
            report.add_problems(&processes, Instant::now() + age);
            serde_json::from_value(json!(report)).unwrap()
        });
        let reports = PodReports(reports.into());
        let restored = reports
            .has_restored()
            .then(|| reports.restored(LossCause::Redis));
        restored.into_iter().chain(reports.problems()).collect()
    }

    #[test]
    fn the_error_of_a_schedule_names_its_tenant() {
        let failure = json!({"schedule": "shop.bill", "tenant": "north", "message": "no database"});
        let problems = problems(&[json!({"missingSchedules": [failure]})], Duration::ZERO);
        assert!(problems[0].message.ends_with("tenant north: no database"));
    }

    #[test]
    fn the_report_that_a_release_has_stored_opens_whole() {
        cabloy_testkit::release::assert_bad_days_open::<PodReport>("podReport");
    }

    #[test]
    fn a_worker_is_missed_only_when_the_others_have_had_time_to_start() {
        let worker = json!({"workers": 2});
        let minute = Duration::from_mins(1);
        assert_eq!(problems(&[worker.clone(), worker.clone()], minute), []);
        let alone = [worker];
        assert_eq!(problems(&alone, Duration::ZERO), []);
        let [problem] = &problems(&alone, minute)[..] else {
            panic!("one pod stands for both");
        };
        assert_eq!(problem.reason, ProblemKind::WorkerDied);
        assert!(
            problem
                .message
                .starts_with("pod web-0 has only 1 of 2 worker processes")
        );
    }

    #[test]
    fn a_new_schedule_that_waits_is_a_hint() {
        let report = json!({"waitingSchedules": ["shop.bill"]});
        let [problem] = &problems(&[report], Duration::ZERO)[..] else {
            panic!("one pod stands for both");
        };
        assert_eq!(problem.reason, ProblemKind::ScheduleWaiting);
        assert!(problem.message.contains("lack app/shop.bill,"));
    }

    #[test]
    fn only_a_startup_of_the_app_itself_may_become_optional() {
        for (startup, is_advised) in [
            ("shop-mail:connect", true),
            ("a-version:databaseInit", false),
        ] {
            let mut processes = Processes::default();
            processes.are_watched = true;
            let report =
                json!({"failures": [{"startup": startup, "message": "no", "blocks": true}]});
            processes.record_report(0, serde_json::from_value(report).unwrap());
            let report = PodReport::new("web-0", &processes, BTreeSet::new(), true);
            let message = &PodReports(vec![report]).problems()[0].message;
            assert_eq!(
                message.contains("optionalStartups"),
                is_advised,
                "{message:?}"
            );
            assert!(!message.contains("undo"), "{message:?}");
        }
    }

    #[test]
    fn a_preload_of_an_earlier_release_is_understood() {
        let report = json!({"missing": ["ticks"], "restoredAt": Timestamp::now()});
        let problems = problems(&[report], Duration::ZERO);
        let reasons: Vec<_> = problems.iter().map(|problem| problem.reason).collect();
        assert_eq!(
            reasons,
            [
                ProblemKind::SchedulesRestored,
                ProblemKind::FrameworkUnsupported
            ]
        );
        assert!(problems[1].message.contains("framework: ticks"));
    }
}
