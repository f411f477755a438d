//! Where the dashboard reads the state of apps, and who carries out requests.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use cabloy_agent::native::queues::job_data;
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::{
    job_request::JobSelector,
    reports::{
        activity::{Activity, Query},
        history::{History, Row},
        job_report::Jobs,
        queue_report::{Cursor, FailedJobs, JobData, QueueReport},
    },
    request::{Backfill, Request},
    syntax::invocation::Invocation,
    task_id::TaskId,
};
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, oneshot, watch};

use super::language::Words;
use super::run::Log;
use crate::cluster::logs::Cursors;
use crate::cluster::queues::{failed_jobs_path, jobs_path, queues_path};
use crate::cluster::{Cluster, ClusterArgs, activity_path, direct, history_path};
use crate::exit_code::Failure;
use crate::format::local_zone;
use crate::model::app::{App, build};
use crate::model::jobs::request_invocation;
use crate::model::run_log::Excerpt;
use crate::user_request::{self, ONE_TICK, UserRequest};

const HISTORY_TIMEOUT: Duration = Duration::from_secs(2);

/// Timeout for the runs of all schedules, and for the log of a run.
const LONG_TIMEOUT: Duration = Duration::from_secs(15);

/// Source of the dashboard's data.
pub enum Source {
    /// Cluster of the user's kubeconfig, or the one in which this process runs.
    Cluster {
        cluster: Cluster,
        audience: Audience,
        args: Box<ClusterArgs>,
        namespaces: Namespaces,
    },
    /// Agents of `cabloy dev`.
    Laptop(Laptop),
}

/// Who sees the pages.
pub enum Audience {
    /// One person, with their own rights in the cluster.
    User { name: String, may_act: bool },
    /// Everybody who has the key. They change nothing, and never see the data of a job.
    Team { sees_logs: bool },
}

/// Namespaces whose apps the dashboard shows.
pub enum Namespaces {
    /// That of the user's context or flag.
    Own,
    All,
    These(Vec<String>),
}

/// Connection to `cabloy dev`.
pub struct Laptop {
    /// State of the app.
    pub app: watch::Receiver<App>,
    /// Address of the leader's endpoints.
    pub leader: watch::Receiver<Option<SocketAddr>>,
    /// Requests, with the place for the answer.
    pub requests: mpsc::Sender<LaptopRequest>,
    /// Folder with the agents' files.
    pub config_dir: PathBuf,
}

impl Laptop {
    async fn read<T: DeserializeOwned>(&self, endpoint: &str) -> Result<T, String> {
        let leader = *self.leader.borrow();
        read_agent(leader, endpoint, LONG_TIMEOUT).await
    }
}

/// Request to `cabloy dev`.
pub struct LaptopRequest {
    pub request: UserRequest,
    pub answer: oneshot::Sender<Result<(), Failure>>,
}

impl Source {
    /// Reads from a cluster for one person. Queries the user's name and right once.
    pub async fn for_user(args: ClusterArgs, namespaces: Namespaces) -> Result<Self, Failure> {
        let cluster = args.connect().await?;
        // Rights differ between namespaces. The API server names a missing one.
        let may_act = cluster.may_act().await? || !matches!(namespaces, Namespaces::Own);
        Ok(Self::Cluster {
            args: Box::new(args),
            namespaces,
            audience: Audience::User {
                name: cluster.user().await,
                may_act,
            },
            cluster,
        })
    }

    /// Reads from the cluster in which this process runs, for a team.
    pub async fn for_team(
        args: ClusterArgs,
        namespaces: Namespaces,
        sees_logs: bool,
    ) -> Result<Self, Failure> {
        Ok(Self::Cluster {
            cluster: args.connect().await?.reached_from_inside(),
            // Each reader has another way to the cluster.
            args: Box::default(),
            namespaces,
            audience: Audience::Team { sees_logs },
        })
    }

    /// Returns the name of an app in paths. Names in Kubernetes have no underscore.
    pub fn key(&self, app: &App) -> String {
        match self {
            Self::Cluster {
                namespaces: Namespaces::Own,
                ..
            }
            | Self::Laptop(_) => app.name.clone(),
            Self::Cluster { .. } => format!("{}_{}", app.namespace, app.name),
        }
    }

    /// Returns the options with which a command reaches an app.
    pub fn cli(&self, app: &App) -> ClusterArgs {
        match self {
            Self::Cluster { args, .. } => args.of_app(&app.namespace, &app.name),
            Self::Laptop(_) => ClusterArgs::default(),
        }
    }

    fn locate(&self, cluster: &Cluster, key: &str) -> Cluster {
        // The namespace becomes a part of a path of the API server.
        let is_label = |text: &str| {
            text.bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        let is_shown = |namespace: &str| match self {
            Self::Cluster {
                namespaces: Namespaces::All,
                ..
            } => is_label(namespace),
            Self::Cluster {
                namespaces: Namespaces::These(names),
                ..
            } => names.iter().any(|name| name == namespace),
            _ => false,
        };
        match key.split_once('_') {
            Some((namespace, name)) if is_shown(namespace) => {
                let mut other = cluster.with_app(name);
                namespace.clone_into(&mut other.namespace);
                other
            }
            _ => cluster.with_app(key),
        }
    }

    /// Returns whether the user may run and suspend schedules.
    pub fn may_act(&self) -> bool {
        match self {
            Self::Cluster { audience, .. } => {
                matches!(audience, Audience::User { may_act: true, .. })
            }
            Self::Laptop(_) => true,
        }
    }

    /// Returns whether a team shares the dashboard.
    pub fn is_shared(&self) -> bool {
        matches!(
            self,
            Self::Cluster {
                audience: Audience::Team { .. },
                ..
            }
        )
    }

    /// Returns whether the agents run on this computer.
    pub fn is_laptop(&self) -> bool {
        matches!(self, Self::Laptop(_))
    }

    /// Returns the maximum age of a state that is shown.
    pub fn max_age(&self) -> Duration {
        match self {
            Self::Cluster { .. } => direct::MAX_AGE,
            Self::Laptop(_) => Duration::from_secs(1),
        }
    }

    /// Returns the name of the user, for the ids of requests.
    pub fn user(&self) -> &str {
        match self {
            Self::Cluster {
                audience: Audience::User { name, .. },
                ..
            } => name,
            Self::Cluster { .. } => "",
            Self::Laptop(_) => "dev",
        }
    }

    /// Returns all apps, as the operator reports them.
    pub async fn apps(&self) -> Result<Vec<App>, Failure> {
        match self {
            Self::Cluster {
                cluster,
                namespaces,
                ..
            } => {
                let apps = match namespaces {
                    Namespaces::Own => cluster.resources().await?,
                    Namespaces::All => cluster.resources_everywhere().await?,
                    Namespaces::These(names) => resources_in(cluster, names).await?,
                };
                // Without an operator, the stored states can be of any age.
                let operator = cluster.operator_state().await;
                let agents = BTreeMap::new();
                let now = jiff::Timestamp::now();
                Ok(apps
                    .iter()
                    .map(|resource| build::app_with(resource, None, &[], &agents, &operator, now))
                    .collect())
            }
            Self::Laptop(laptop) => Ok(vec![laptop.app.borrow().clone()]),
        }
    }

    /// Reads an app.
    pub async fn app(&self, name: &str) -> Result<App, Failure> {
        match self {
            Self::Cluster { cluster, .. } => {
                let cluster = self.locate(cluster, name);
                // Only a person has a namespace of their own.
                if self.is_shared() && !name.starts_with(&format!("{}_", cluster.namespace)) {
                    return Err(Failure::Usage(format!("there is no app {name}")));
                }
                let resource = cluster.resource().await?;
                cluster.inspect(&resource).await
            }
            Self::Laptop(laptop) => {
                let app = laptop.app.borrow().clone();
                if app.name == name {
                    Ok(app)
                } else {
                    Err(Failure::Usage(format!("there is no app {name}")))
                }
            }
        }
    }

    /// Reads the history of a schedule. If that fails, it has the last results and says why.
    pub async fn history(&self, app: &App, name: &str) -> History {
        let read = match self {
            Self::Cluster { cluster, .. } => {
                self.locate(cluster, &self.key(app))
                    .history(app, name)
                    .await
            }
            Self::Laptop(laptop) => {
                let leader = *laptop.leader.borrow();
                read_history(leader, name).await
            }
        };
        crate::model::history::complete(app, name, read)
    }

    /// Reads the runs of all schedules and startup tasks. If that fails, it has the last results and says why.
    pub async fn activity(&self, app: &App, query: &Query) -> Activity {
        let read = match self {
            Self::Cluster { cluster, .. } => {
                self.locate(cluster, &self.key(app))
                    .activity(app, query)
                    .await
            }
            Self::Laptop(laptop) => laptop.read(&activity_path(query)).await,
        };
        crate::model::history::activity(app, query, read)
    }

    /// Reads the counts of one queue, or of all.
    pub async fn queues(
        &self,
        app: &App,
        name: Option<&str>,
        by_tenant: bool,
    ) -> Result<QueueReport, String> {
        match self {
            Self::Cluster { cluster, .. } => {
                self.locate(cluster, &self.key(app))
                    .queues(app, name, by_tenant)
                    .await
            }
            Self::Laptop(laptop) => laptop.read(&queues_path(name, by_tenant)).await,
        }
    }

    /// Reads a page of the failed jobs of a queue.
    pub async fn failed_jobs(
        &self,
        app: &App,
        jobs: &JobSelector,
        after: Option<Cursor>,
    ) -> Result<FailedJobs, String> {
        match self {
            Self::Cluster { cluster, .. } => {
                self.locate(cluster, &self.key(app))
                    .failed_jobs(app, jobs, after)
                    .await
            }
            Self::Laptop(laptop) => laptop.read(&failed_jobs_path(jobs, after)).await,
        }
    }

    /// Reads the job with the selected id in any state, or else the open jobs of a queue.
    pub async fn jobs(&self, app: &App, jobs: &JobSelector) -> Result<Jobs, String> {
        match self {
            Self::Cluster { cluster, .. } => {
                self.locate(cluster, &self.key(app)).jobs(app, jobs).await
            }
            Self::Laptop(laptop) => laptop.read(&jobs_path(jobs)).await,
        }
    }

    /// Reads the data of a job, or says why the user does not get it.
    pub async fn job_data(
        &self,
        w: &Words,
        app: &App,
        job: &JobSelector,
    ) -> Result<JobData, String> {
        match self {
            Self::Cluster {
                audience: Audience::Team { .. },
                ..
            } => Err(w.data_is_private.to_owned()),
            Self::Cluster { cluster, .. } => {
                self.locate(cluster, &self.key(app))
                    .job_data(app, job)
                    .await
            }
            Self::Laptop(laptop) => {
                let read = job_data::read(&laptop.config_dir, None, job).await;
                read.map_err(|error| error.to_string())
            }
        }
    }

    /// Reads the app's log of a run, or says why there is none.
    pub async fn log(&self, w: &Words, app: &App, name: &str, row: &Row) -> Log {
        let mut log = Log::default();
        let Self::Cluster {
            cluster, audience, ..
        } = self
        else {
            log.remarks.push(w.log_on_laptop.to_owned());
            return log;
        };
        let tick = row
            .tick
            .map(|tick| ["--tick".to_owned(), format!("{tick:.0}")]);
        let logs = Invocation::new("logs", &[name])
            .with(tick.into_iter().flatten())
            .with(row.result.is_failure().then_some("--failed"));
        log.command = Some(self.cli(app).command(&logs));
        if let Audience::Team { sees_logs: false } = audience {
            log.remarks.push(w.logs_are_off.to_owned());
            return log;
        }
        let excerpt = Excerpt::of_row(row);
        let cluster = self.locate(cluster, &self.key(app));
        let zone = app.zone_of(name, &local_zone());
        let mut take = |entry| log.add(&excerpt, entry, &zone);
        let mut cursors = Cursors::new();
        let read = cluster.logs(&app.name, &excerpt, &mut cursors, &mut take);
        match tokio::time::timeout(LONG_TIMEOUT, read).await {
            Ok(Ok(coverage)) => log.finish(w, app, row, coverage),
            Ok(Err(failure)) => log.remarks.push(failure.to_string()),
            Err(_) => log.remarks.push(w.log_too_long.to_owned()),
        }
        log
    }

    /// Returns the command that does the same as a request.
    pub async fn command(
        &self,
        name: &str,
        request: &UserRequest,
    ) -> Result<Option<String>, Failure> {
        let Self::Cluster { cluster, args, .. } = self else {
            return Ok(None);
        };
        let cluster = self.locate(cluster, name);
        let resource = cluster.resource().await?;
        user_request::edit(&resource, request, jiff::Timestamp::now())?;
        let mut cluster_args = args.clone();
        cluster_args.namespace = Some(cluster.namespace);
        cluster_args.context = cluster.context;
        cluster_args.app = resource.metadata.name;
        Ok(invocation(request).map(|invocation| cluster_args.command(&invocation)))
    }

    /// Carries out a request.
    pub async fn request(&self, name: &str, request: UserRequest) -> Result<(), Failure> {
        match self {
            Self::Cluster { cluster, .. } => self.locate(cluster, name).request(&request).await,
            Self::Laptop(laptop) => {
                let (answer, answered) = oneshot::channel();
                let gone = || Failure::Cluster("`cabloy dev` is ending".into());
                let sent = laptop
                    .requests
                    .send(LaptopRequest { request, answer })
                    .await;
                sent.map_err(|_| gone())?;
                answered.await.map_err(|_| gone())?
            }
        }
    }
}

/// Lists the apps of some namespaces. One that was deleted has lost its Role, and must not hide the others.
async fn resources_in(
    cluster: &Cluster,
    namespaces: &[String],
) -> Result<Vec<CabloyCluster>, Failure> {
    let mut apps = Vec::new();
    let mut failure = None;
    for namespace in namespaces {
        let mut cluster = cluster.clone();
        cluster.namespace.clone_from(namespace);
        match cluster.resources().await {
            Ok(found) => apps.extend(found),
            Err(error) => {
                anstream::eprintln!("warning: namespace {namespace} cannot be read: {error}");
                failure = Some(error);
            }
        }
    }
    match failure {
        Some(failure) if apps.is_empty() => Err(failure),
        _ => Ok(apps),
    }
}

/// Returns the command that makes a request of a page.
fn invocation(request: &UserRequest) -> Option<Invocation> {
    let run = |name: &str| Invocation::new("run", &[name]);
    Some(match request {
        UserRequest::Suspend(names, _) => names.invocation("suspend"),
        UserRequest::Resume(names) => names.invocation("resume"),
        UserRequest::Add(Request::Trigger(name, _)) => run(name),
        UserRequest::Add(Request::Repair(name, Backfill { from, to, .. }))
            if to.duration_since(*from) <= ONE_TICK =>
        {
            run(name).with(["--failed", "--tick", &from.to_string()])
        }
        UserRequest::Add(Request::Repair(name, _)) => run(name).with(["--failed"]),
        UserRequest::Add(Request::Rerun(task, _)) => run(&TaskId::Startup(task).to_string()),
        UserRequest::Add(Request::Cancel(name, _)) => Invocation::new("cancel", &[name]),
        UserRequest::Add(Request::Dismiss(name, _)) => Invocation::new("dismiss", &[name]),
        UserRequest::Add(Request::FailedJobs(request)) => {
            request_invocation(request.action, &request.jobs)
        }
        UserRequest::Add(_) => return None,
    })
}

/// Reads a history from the agent at `address`.
///
/// # Errors
/// Returns why the agent does not give it.
pub async fn read_history(address: Option<SocketAddr>, name: &str) -> Result<History, String> {
    read_agent(address, &history_path(name)?, HISTORY_TIMEOUT).await
}

async fn read_agent<T: DeserializeOwned>(
    address: Option<SocketAddr>,
    endpoint: &str,
    timeout: Duration,
) -> Result<T, String> {
    direct::read(address.ok_or("no agent leads")?, endpoint, timeout).await
}
