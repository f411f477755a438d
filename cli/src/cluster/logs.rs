//! Reads the lines of a run from the logs of pods, with the rights of the user.

use std::collections::BTreeMap;

use cabloy_diagnosis::texts::EN;
use cabloy_model::message;
use cabloy_model::message::Message;
use futures::AsyncBufReadExt as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::api::LogParams;
use kube::{Api, ResourceExt as _};

use super::{Cluster, failure};
use crate::exit_code::Failure;
use crate::model::log_cursor::LogCursor;
use crate::model::run_log::{Coverage, Excerpt, Instance, is_at_start, log_container};

/// Line that the app has written, or a remark about the lines.
#[derive(Debug)]
pub enum Entry {
    Line { pod: String, text: String },
    Remark(Message),
}

/// How far the log of each pod was read.
pub type Cursors = BTreeMap<String, LogCursor>;

/// Result of reading one container's log.
enum ContainerLog {
    /// It has the time of the first line, if there is one.
    Served(Option<Timestamp>),
    /// It has the message of Kubernetes.
    Unavailable(String),
}

impl Cluster {
    /// Hands the new entries of an excerpt to `take`, pod after pod. A remark explains each gap.
    ///
    /// # Errors
    /// The cluster does not answer, or the user may not read logs.
    pub async fn logs(
        &self,
        app: &str,
        excerpt: &Excerpt,
        cursors: &mut Cursors,
        take: &mut (impl FnMut(Entry) + Send),
    ) -> Result<Coverage, Failure> {
        let mut pods = self.pods(app).await?;
        pods.retain(|pod| excerpt.is_in(pod));
        if pods.is_empty() {
            let cause = match &excerpt.pod {
                Some(pod) => format!("pod {pod} is gone"),
                None => "all pods of that time are gone".to_owned(),
            };
            take(gone(&cause, excerpt));
            return Ok(Coverage::Missing);
        }

        let mut coverage = Coverage::Complete;
        if excerpt.pod.is_none() {
            take(Entry::Remark(EN.log_of_all_pods.into()));
            // The pod of the run may be gone.
            coverage = Coverage::Uncertain;
        }
        for pod in &pods {
            let cursor = cursors.entry(pod.name_any()).or_default();
            coverage = coverage.max(self.pod_log(pod, excerpt, cursor, take).await?);
        }
        Ok(coverage)
    }

    /// Reads each container in which the pod's app has run during the excerpt.
    async fn pod_log(
        &self,
        pod: &Pod,
        excerpt: &Excerpt,
        cursor: &mut LogCursor,
        take: &mut (impl FnMut(Entry) + Send),
    ) -> Result<Coverage, Failure> {
        let name = pod.name_any();
        let container = log_container(pod).unwrap_or_default();
        let known = cursor.newest();
        // The first read has no such limit, because only a line from before the run proves that none is rotated away.
        let since_time = cursor.start_read();
        let unread = Excerpt {
            from: known.map_or(excerpt.from, |known| known.max(excerpt.from)),
            ..excerpt.clone()
        };
        let instances = unread.instances(pod, container);
        if instances.is_empty() {
            let cause = format!("pod {name} has no container of that time");
            take(gone(&cause, excerpt));
            return Ok(Coverage::Missing);
        }

        let mut worst = Coverage::Complete;
        for instance in instances {
            match instance {
                Instance::Lost => {
                    let cause = format!("the app in pod {name} has restarted more than once since");
                    take(gone(&cause, excerpt));
                    worst = Coverage::Missing;
                    continue;
                }
                Instance::Previous => take(Entry::Remark(message!(
                    "the app in pod {name} has restarted; this is its previous container"
                ))),
                Instance::Current => {}
            }
            let parameters = LogParams {
                container: Some(container.to_owned()),
                previous: instance == Instance::Previous,
                since_time,
                timestamps: true,
                ..LogParams::default()
            };
            match self
                .read_log(&name, &parameters, excerpt, cursor, take)
                .await?
            {
                ContainerLog::Served(Some(first)) if is_at_start(pod, container, first) => {}
                ContainerLog::Served(first) => {
                    let coverage = excerpt.coverage(first, known);
                    if coverage != Coverage::Complete {
                        take(rotated(&name, first, excerpt));
                    }
                    worst = worst.max(coverage);
                }
                ContainerLog::Unavailable(why) => {
                    take(gap(
                        &format!("the log of pod {name} is missing: {why}"),
                        excerpt,
                    ));
                    worst = Coverage::Missing;
                }
            }
        }
        Ok(worst)
    }

    /// Reads one container's log up to the end of the excerpt. The rest may be hours long.
    async fn read_log(
        &self,
        pod: &str,
        parameters: &LogParams,
        excerpt: &Excerpt,
        cursor: &mut LogCursor,
        take: &mut (impl FnMut(Entry) + Send),
    ) -> Result<ContainerLog, Failure> {
        let pods = Api::<Pod>::namespaced(self.client.clone(), &self.namespace);
        let mut log = match pods.log_stream(pod, parameters).await {
            Ok(log) => Box::pin(log),
            Err(kube::Error::Api(status)) if matches!(status.code, 400 | 404) => {
                return Ok(ContainerLog::Unavailable(status.message.clone()));
            }
            Err(error) => return Err(failure(error)),
        };
        let mut bytes = Vec::new();
        let mut first = None;
        let mut kubelet_error = None;
        loop {
            bytes.clear();
            let read = log.read_until(b'\n', &mut bytes).await;
            let broken =
                |error| Failure::Cluster(format!("the log of pod {pod} breaks off: {error}"));
            if read.map_err(broken)? == 0 {
                break;
            }

            let line = String::from_utf8_lossy(&bytes);
            let line = line.trim_end();
            let (time, text) = line.split_once(' ').unwrap_or((line, ""));
            let Ok(at) = time.parse::<Timestamp>() else {
                // Kubelet reports its own errors in the log, without a time.
                kubelet_error = Some(line.to_owned());
                continue;
            };
            first.get_or_insert(at);
            if excerpt.to.is_some_and(|to| at > to) {
                break;
            }
            let is_new = cursor.insert(at);
            if is_new && at >= excerpt.from {
                take(Entry::Line {
                    pod: pod.to_owned(),
                    text: anstream::adapter::strip_str(text).to_string(),
                });
            }
        }
        Ok(kubelet_error.map_or(ContainerLog::Served(first), ContainerLog::Unavailable))
    }
}

fn rotated(pod: &str, first: Option<Timestamp>, excerpt: &Excerpt) -> Entry {
    let state = match first {
        Some(first) => format!("begins at {first:.0}"),
        None => "is empty".to_owned(),
    };
    let cause = format!("the log of pod {pod} {state}, and earlier lines may be rotated away");
    gap(&cause, excerpt)
}

fn gone(cause: &str, excerpt: &Excerpt) -> Entry {
    gap(
        &format!("{cause}, and Kubernetes no longer has the log"),
        excerpt,
    )
}

fn gap(cause: &str, excerpt: &Excerpt) -> Entry {
    let to = excerpt
        .to
        .map_or_default(|to| message![" to ", Message::second(to)]);
    Entry::Remark(message![
        "{cause}. Look in your log store, from ",
        Message::second(excerpt.from),
        to
    ])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::{client, now};

    #[tokio::test]
    async fn a_log_that_kubernetes_does_not_serve_is_missing() {
        let evicted = json!({ "terminated": { "exitCode": 137 } });
        let running = json!({ "running": { "startedAt": "2026-12-01T00:00:00Z" } });
        for (state, code, expected) in [
            (&evicted, 200, "no container"),
            (&running, 400, "unable to retrieve"),
            (&running, 200, "unable to retrieve"),
        ] {
            let pod = json!({
                "metadata": { "name": "web" },
                "spec": { "containers": [{ "name": "app" }] },
                "status": { "containerStatuses": [{ "name": "app", "state": state }] },
            });
            let error = json!({ "message": "unable to retrieve", "reason": "", "code": code });
            let cluster = Cluster {
                args: std::sync::Arc::default(),
                client: client(move |path| {
                    if path.ends_with("/log") {
                        (code, error.clone())
                    } else {
                        (200, json!({ "metadata": {}, "items": [pod] }))
                    }
                }),
                context: None,
                namespace: "shop".into(),
                app: None,
                forwarding: None,
                direct: None,
            };
            let excerpt = Excerpt {
                pod: Some("web".into()),
                from: now(),
                to: Some(now()),
            };
            let mut entries = Vec::new();
            let mut take = |entry: Entry| entries.push(entry);
            let coverage = cluster
                .logs("shop", &excerpt, &mut Cursors::new(), &mut take)
                .await;
            assert_eq!(coverage.unwrap(), Coverage::Missing);
            assert!(format!("{entries:?}").contains(expected), "{entries:?}");
        }
    }
}
