//! Pages of the dashboard that show more about a problem. Its first page and the agents' messages
//! link to the same ones.

use crate::problem::{Advice, Layer, ProblemKind, Source};

/// Page about a part of an app.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    /// One schedule.
    Schedule(String),
    /// The runs of a schedule or startup task in the last week.
    Activity(String),
    /// Pods and Redis servers.
    Pods,
    /// All queues.
    Queues,
    /// One queue, with its open jobs.
    Queue(String),
    /// The failed jobs of a queue.
    FailedJobs(String),
}

impl Page {
    /// Returns the page for a problem at this location. `None` if only the first page has it.
    #[must_use]
    pub fn of_problem(kind: ProblemKind, path: Option<&str>) -> Option<Self> {
        // Only the leader counts queues. A field of the resource can have the same path.
        let path = path
            .filter(|_| kind.source() == Source::Leader)
            .unwrap_or_default();
        match path.strip_prefix("queues.") {
            Some(queue) => Some(Self::Queue(queue.to_owned())),
            None if path == "queues" => Some(Self::Queues),
            None if kind.advice() == Advice::AppLog => Some(Self::Pods),
            None => matches!(kind.layer(), Layer::Redis | Layer::Pods).then_some(Self::Pods),
        }
    }

    /// Returns the segments of its path below that of the app, not yet encoded.
    #[must_use]
    pub fn segments(&self) -> Vec<&str> {
        match self {
            Self::Schedule(name) => ["schedules"].into_iter().chain(name.split('/')).collect(),
            Self::Activity(_) => vec!["activity"],
            Self::Pods => vec!["pods"],
            Self::Queues => vec!["queues"],
            Self::Queue(_) => vec!["jobs"],
            Self::FailedJobs(_) => vec!["failed"],
        }
    }

    /// Returns the fields of its query, not yet encoded.
    #[must_use]
    pub fn query(&self) -> Vec<(&'static str, &str)> {
        match self {
            Self::Activity(name) => vec![("q", name), ("period", "week")],
            Self::Queue(queue) | Self::FailedJobs(queue) => vec![("name", queue)],
            Self::Schedule(_) | Self::Pods | Self::Queues => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_leads_to_the_page_of_its_subject() {
        for (kind, path, page) in [
            (
                ProblemKind::JobsFailing,
                Some("queues.a.b"),
                Some(Page::Queue("a.b".into())),
            ),
            (
                ProblemKind::QueueStuck,
                Some("queues.a"),
                Some(Page::Queue("a".into())),
            ),
            (
                ProblemKind::QueuesUnknown,
                Some("queues"),
                Some(Page::Queues),
            ),
            (ProblemKind::RedisFull, Some("redis:6379"), Some(Page::Pods)),
            (ProblemKind::AppUnhealthy, None, Some(Page::Pods)),
            (ProblemKind::Invalid, Some("queues.prefix"), None),
        ] {
            assert_eq!(Page::of_problem(kind, path), page, "{kind}");
        }
    }
}
