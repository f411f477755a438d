//! Reads the counts of queues, their jobs, and the data of a job.

use std::time::Duration;

use cabloy_diagnosis::finding::Finding;
use cabloy_model::job_request::JobSelector;
use cabloy_model::names::AGENT_CONTAINER;
use cabloy_model::reports::job_report::Jobs;
use cabloy_model::reports::queue_report::{Cursor, FailedJobs, JobData, QueueReport};
use cabloy_model::syntax::job_pattern::JobPattern;

use crate::cluster::Cluster;
use crate::exit_code::Failure;
use crate::lookup::find;
use crate::model::app::App;

/// Time for which a status without a leader waits for the queues. Redis may be why no pod leads.
const STALLS_TIMEOUT: Duration = Duration::from_secs(2);

impl Cluster {
    /// Reads the counts of one queue, or of all, from the leader or from another agent.
    pub async fn queues(
        &self,
        app: &App,
        name: Option<&str>,
        by_tenant: bool,
    ) -> Result<QueueReport, String> {
        self.query_any_agent(app, &queues_path(name, by_tenant))
            .await
    }

    /// Adds the jobs that keep stalling, if no leader reports them. Such a job may have ended the app in each pod.
    pub(super) async fn add_stalling_jobs(&self, app: &mut App) {
        let has_crashed = app.pods.iter().any(|pod| pod.last_exit.is_some());
        if !app.has_queues || !has_crashed || app.leader_has_answered() {
            return;
        }
        let by_tenant = false;
        // The other problems say why no agent answers.
        let Ok(Ok(report)) =
            tokio::time::timeout(STALLS_TIMEOUT, self.queues(app, None, by_tenant)).await
        else {
            return;
        };
        for problem in report
            .queues
            .iter()
            .filter_map(cabloy_model::reports::queue_report::QueueCounts::stalling_warning)
        {
            let finding = Finding::from(&problem);
            for findings in [&mut app.diagnosis, &mut app.problems] {
                findings.retain(|known| {
                    (&known.reason, &known.path) != (&finding.reason, &finding.path)
                });
                findings.insert(0, finding.clone());
            }
        }
    }

    /// Reads a page of the failed jobs of a queue.
    pub async fn failed_jobs(
        &self,
        app: &App,
        jobs: &JobSelector,
        after: Option<Cursor>,
    ) -> Result<FailedJobs, String> {
        self.query_any_agent(app, &failed_jobs_path(jobs, after))
            .await
    }

    /// Reads the job with the selected id in any state, or else the open jobs of a queue.
    pub async fn jobs(&self, app: &App, jobs: &JobSelector) -> Result<Jobs, String> {
        self.query_any_agent(app, &jobs_path(jobs)).await
    }

    /// Reads the data of a job by a command in a pod, or says why it cannot.
    pub async fn job_data(&self, app: &App, job: &JobSelector) -> Result<JobData, String> {
        let pod = app.pods.iter().min_by_key(|pod| (!pod.leading, !pod.ready));
        let pod = &pod.ok_or("the app has no pod")?.name;
        let namespace = &self.namespace;
        if !self
            .may_exec(pod)
            .await
            .map_err(|failure| failure.to_string())?
        {
            return Err(format!(
                "you lack the right to create pods/exec in namespace {namespace}"
            ));
        }

        let tenant = job
            .tenant
            .as_ref()
            .map(|tenant| format!("--tenant={tenant}"));
        let mut arguments = vec![
            "exec",
            pod,
            "--namespace",
            namespace,
            "--container",
            AGENT_CONTAINER,
        ];
        arguments.extend(["--", "/cabloy-agent", "job"]);
        arguments.extend(tenant.as_deref());
        arguments.extend(["--", &job.queue, job.id.as_deref().unwrap_or_default()]);
        let kubectl = &self
            .forwarding
            .as_ref()
            .ok_or("kubectl is not available")?
            .kubectl;
        let output = kubectl
            .output(&arguments)
            .await
            .map_err(|error| error.to_string())?;
        serde_json::from_str(&output).map_err(|error| error.to_string())
    }
}

/// Returns the endpoint of the counts of one queue, or of all.
pub fn queues_path(name: Option<&str>, by_tenant: bool) -> String {
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("tenants", &by_tenant.to_string())
        .extend_pairs(name.map(|name| ("name", name)))
        .finish();
    format!("queues?{query}")
}

/// Returns the endpoint of a page of failed jobs.
pub fn failed_jobs_path(jobs: &JobSelector, after: Option<Cursor>) -> String {
    let cursor = after.map(|cursor| format!("&after={cursor}"));
    format!(
        "queues/failed?{}{}",
        query_of(jobs),
        cursor.unwrap_or_default()
    )
}

/// Returns the endpoint of jobs in any state.
pub fn jobs_path(jobs: &JobSelector) -> String {
    format!("queues/jobs?{}", query_of(jobs))
}

fn query_of(jobs: &JobSelector) -> String {
    let JobSelector {
        queue,
        tenant,
        id,
        pattern,
    } = jobs;
    let fields = [
        ("name", Some(queue.as_str())),
        ("tenant", tenant.as_deref()),
        ("id", id.as_deref()),
        ("match", pattern.as_ref().map(JobPattern::as_str)),
    ]
    .into_iter()
    .filter_map(|(field, value)| Some((field, value?)));
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs(fields)
        .finish()
}

/// Fails if the app has no such queue, or if its queues cannot be read.
pub async fn check_exists(cluster: &Cluster, app: &App, name: &str) -> Result<(), Failure> {
    let by_tenant = false;
    read(cluster, app, Some(name), by_tenant).await?;
    Ok(())
}

/// Reads the counts of one queue, or of all.
pub async fn read(
    cluster: &Cluster,
    app: &App,
    name: Option<&str>,
    by_tenant: bool,
) -> Result<QueueReport, Failure> {
    if !app.has_queues {
        return Err(Failure::Usage(format!(
            "the queues of {} are not watched: write queues in its resource, with \
             queues.prefix for framework generic",
            app.name
        )));
    }
    // With the name, an agent also finds a queue that is not in its list yet. If it fails, the list explains why.
    if name.is_some()
        && let Ok(report) = cluster.queues(app, name, by_tenant).await
    {
        return Ok(report);
    }
    let report = cluster.queues(app, None, by_tenant).await;
    let report =
        report.map_err(|why| Failure::Cluster(format!("the queues cannot be read: {why}")))?;
    let Some(name) = name else { return Ok(report) };
    find(
        "queue",
        report.queues.iter().map(|queue| (queue.name.as_str(), ())),
        name,
    )?;
    let matching = report.queues.into_iter().filter(|queue| queue.name == name);
    Ok(QueueReport {
        problem: report.problem,
        ..QueueReport::new(matching, by_tenant)
    })
}
