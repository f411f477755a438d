//! Reads apps from a cluster and writes requests into them, with the rights of the user's kubeconfig.
//!
//! The resource has only a summary of each schedule. The details come from the agents, which this module queries
//! through the proxy of the API server, or by `kubectl port-forward` if the API server cannot reach the pods.

mod agent_request;
mod connect;
pub mod direct;
mod flags;
mod kubectl;
pub mod logs;
pub mod operator;
mod proxy_or_port_forward;
pub mod queues;
mod rights;
mod services;
mod several_apps;
mod suspensions;

use std::sync::{Arc, atomic::AtomicBool};
use std::{collections::BTreeMap, time::Duration};

use cabloy_crds::resource::{CabloyCluster, CabloyClusterSpec};
use cabloy_model::{
    agent_token::AgentToken,
    object_names::CLUSTER_LABEL,
    remedy::Place,
    reports::{
        activity::{Activity, Query},
        agent_status::AgentStatus,
        history::History,
    },
    syntax::invocation::Invocation,
    task_id::TaskId,
};
use cabloy_operator::read_pod_events;
use cabloy_plan::{StoredCluster, pod_fault::needs_events};
use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::{authentication::v1::SelfSubjectReview, core::v1::Pod, events::v1::Event};
use kube::{
    Api, Client, ResourceExt as _,
    api::{ListParams, Patch, PatchParams, PostParams},
};
use serde::de::DeserializeOwned;
use serde_json::json;

use self::agent_request::AgentRequest;
pub use self::connect::ClusterArgs;
use self::direct::SharedAnswers;
use self::kubectl::Kubectl;
use crate::exit_code::Failure;
use crate::format::url_path;
use crate::invocation::command_name;
use crate::model::app::{App, build};
use crate::model::history::{check_name, complete};
use crate::model::pod;
use crate::model::problems::Operator;
use crate::model::versions::update_advice;
use crate::user_request::{self, UserRequest};

/// Timeout for the answer of an agent. The API server itself waits for 30 seconds.
const AGENT_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for an answer from Redis. The agent may first wait for a server that does not answer.
const REDIS_TIMEOUT: Duration = Duration::from_secs(15);

/// Maximum number of agents that are asked for their problems.
pub const MAX_AGENTS: usize = 20;

/// Maximum number of agents that are tried for one answer from Redis.
const MAX_QUERIED_PODS: usize = 3;

/// Endpoint that each command reads first.
const STATUS_ENDPOINT: &str = "status";

/// Reason that kube gives to an error in plain text, as agents send it. Those of the API server are JSON.
const NO_STATUS: &str = "Failed to parse error data";

/// Answer of an API server that does not know the resource.
const UNKNOWN_KIND: &str = "404 page not found";

/// Maximum number of attempts to edit a resource that others edit too.
const MAX_EDITS: usize = 5;

/// Namespace of a cluster, and the app that the user means.
#[derive(Clone)]
pub struct Cluster {
    pub client: Client,
    pub context: Option<String>,
    pub namespace: String,
    app: Option<String>,
    /// Options with which the user has reached it.
    args: Arc<ClusterArgs>,
    forwarding: Option<Arc<Forwarding>>,
    /// Present if this process reaches the agents at the addresses of their pods.
    direct: Option<Arc<SharedAnswers>>,
}

/// Port forwarding, for agents that the API server cannot reach.
struct Forwarding {
    kubectl: Kubectl,
    /// Whether a query has needed port forwarding. Later queries then try it first.
    is_needed: AtomicBool,
}

impl Cluster {
    /// Returns the same namespace with another app.
    pub fn with_app(&self, app: &str) -> Self {
        Self {
            app: Some(app.to_owned()),
            ..self.clone()
        }
    }

    /// Returns the same cluster for a process in it, which needs no kubectl to reach the agents.
    pub fn reached_from_inside(self) -> Self {
        Self {
            forwarding: None,
            direct: Some(Arc::default()),
            ..self
        }
    }

    /// Returns where the user runs the remedies for an app of this namespace.
    pub fn place(&self, app: &str) -> Place {
        self.args.shell(&self.namespace, app)
    }

    /// Returns the API of the namespace's apps.
    pub fn apps(&self) -> Api<StoredCluster> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Reads the resource that the user has named, or all of the namespace.
    pub async fn resources(&self) -> Result<Vec<CabloyCluster>, Failure> {
        if self.app.is_some() {
            return Ok(vec![self.resource().await?]);
        }
        let apps = self.apps().list(&ListParams::default()).await;
        // The status of an unreadable resource says what is wrong with it.
        let read = |stored: StoredCluster| with_spec(&stored, stored.spec().unwrap_or_default());
        Ok(apps.map_err(failure)?.items.into_iter().map(read).collect())
    }

    /// Reads the resources of all namespaces, or those with the name that the user has given.
    pub async fn resources_everywhere(&self) -> Result<Vec<CabloyCluster>, Failure> {
        let apps = Api::<StoredCluster>::all(self.client.clone())
            .list(&ListParams::default())
            .await
            .map_err(failure)?;
        let named = apps.iter().filter(|stored| {
            self.app
                .as_ref()
                .is_none_or(|app| stored.name_any() == *app)
        });
        Ok(named
            .map(|stored| with_spec(stored, stored.spec().unwrap_or_default()))
            .collect())
    }

    /// Returns the same cluster with the namespace of `resource`.
    pub fn in_namespace_of(&self, resource: &CabloyCluster) -> Self {
        Self {
            namespace: resource
                .namespace()
                .unwrap_or_else(|| self.namespace.clone()),
            ..self.clone()
        }
    }

    /// Reads the resource that the user means.
    pub async fn resource(&self) -> Result<CabloyCluster, Failure> {
        let apps = self.named_app_or_all().await?;
        let names: Vec<_> = apps.iter().map(kube::ResourceExt::name_any).collect();
        let namespace = &self.namespace;
        let mut found = apps.into_iter().filter(|stored| {
            self.app
                .as_ref()
                .is_none_or(|app| stored.name_any() == *app)
        });
        match (found.next(), found.next(), &self.app) {
            (Some(app), None, _) => match app.spec() {
                Ok(spec) => Ok(with_spec(&app, spec)),
                Err(error) => {
                    Err(anyhow::anyhow!("app {} cannot be read: {error}", app.name_any()).into())
                }
            },
            (Some(_), Some(_), _) => Err(Failure::Usage(format!(
                "namespace {namespace} has several apps: write --app with one of {}",
                names.join(", ")
            ))),
            (None, _, Some(app)) if !names.is_empty() => Err(Failure::Usage(format!(
                "namespace {namespace} has no app {app}: {}",
                cabloy_plan::instead(app, names.iter().map(String::as_str))
            ))),
            (None, ..) => Err(self.no_app()),
        }
    }

    /// Reads only the app that the user has named, because commands poll it. If it is missing, lists all for the error.
    async fn named_app_or_all(&self) -> Result<Vec<StoredCluster>, Failure> {
        // A name such as `a,b` would break the field selector, and no app can have it.
        let is_in_name = |char: char| char.is_ascii_alphanumeric() || "-.".contains(char);
        if let Some(app) = self.app.as_ref().filter(|app| app.chars().all(is_in_name)) {
            let by_name = ListParams::default().fields(&format!("metadata.name={app}"));
            let named = self.apps().list(&by_name).await.map_err(failure)?;
            if !named.items.is_empty() {
                return Ok(named.items);
            }
        }
        let all = self.apps().list(&ListParams::default()).await;
        Ok(all.map_err(failure)?.items)
    }

    /// Returns the error for a namespace without an app.
    pub fn no_app(&self) -> Failure {
        Failure::Usage(format!(
            "namespace {} has no CabloyCluster: write --namespace, or create one with \
             `kubectl apply`",
            self.namespace
        ))
    }

    /// Reads the state of an app, with the answers of at most `agents` agents.
    pub async fn read(&self, resource: &CabloyCluster, agents: usize) -> Result<App, Failure> {
        let pods = self.pods(&resource.name_any()).await?;
        let answers = self.agents(resource, &pods, agents).await;
        Ok(self.app_of(resource, &pods, &[], answers, &Operator::Present))
    }

    /// Reads the state of an app for a person who looks for problems. It also checks the operator, and reads
    /// the Events of pods that do not work.
    pub async fn inspect(&self, resource: &CabloyCluster) -> Result<App, Failure> {
        let operator = self.operator_state().await;
        self.inspect_with(resource, &operator).await
    }

    async fn inspect_with(
        &self,
        resource: &CabloyCluster,
        operator: &Operator,
    ) -> Result<App, Failure> {
        let pods = self.pods(&resource.name_any()).await?;
        let answers = self.agents(resource, &pods, MAX_AGENTS).await;
        let now = Timestamp::now();
        let suspects = pods.iter().filter(|pod| {
            needs_events(
                pod,
                answers.0.get(&pod.name_any()),
                now - pod::EXIT_SHOWN_FOR,
                now,
            )
        });
        let events = read_pod_events(&self.client, suspects.collect()).await;
        let mut app = self.app_of(resource, &pods, &events, answers, operator);
        self.explain_redis_problems(&mut app).await;
        self.add_stalling_jobs(&mut app).await;
        Ok(app)
    }

    /// Checks whether the operator is known to be down.
    pub async fn operator_state(&self) -> Operator {
        match self.operator_outage().await {
            Some(outage) => Operator::Down(outage.message),
            None => Operator::Present,
        }
    }

    /// Lists the pods of an app.
    async fn pods(&self, app: &str) -> Result<Vec<Pod>, Failure> {
        let selector = ListParams::default().labels(&format!("{CLUSTER_LABEL}={app}"));
        let pods = Api::<Pod>::namespaced(self.client.clone(), &self.namespace);
        Ok(pods.list(&selector).await.map_err(failure)?.items)
    }

    fn app_of(
        &self,
        resource: &CabloyCluster,
        pods: &[Pod],
        events: &[Event],
        (agents, error): (BTreeMap<String, AgentStatus>, Option<String>),
        operator: &Operator,
    ) -> App {
        let mut app = build::app_with(
            resource,
            Some(pods),
            events,
            &agents,
            operator,
            Timestamp::now(),
        );
        app.context.clone_from(&self.context);
        let leader_has_answered = agents
            .values()
            .filter_map(|agent| agent.election.as_ref())
            .any(|election| election.leading);
        if !leader_has_answered {
            app.summary_only = error;
        }
        app
    }

    /// Reads `/status` of the leader, of the pods that are not ready, and of some others. Returns the answers by the
    /// name of the pod, and the first error.
    async fn agents(
        &self,
        resource: &CabloyCluster,
        pods: &[Pod],
        count: usize,
    ) -> (BTreeMap<String, AgentStatus>, Option<String>) {
        let leader = resource
            .status
            .as_ref()
            .and_then(|status| status.leader.as_ref())
            .map(|leader| leader.pod.as_str());
        let is_ready = |pod: &Pod| {
            let status = pod.status.as_ref();
            status
                .and_then(|status| status.conditions.as_ref())
                .into_iter()
                .flatten()
                .any(|condition| condition.type_ == "Ready" && condition.status == "True")
        };
        let mut pods: Vec<_> = pods
            .iter()
            .filter(|pod| {
                pod.status
                    .as_ref()
                    .is_some_and(|status| status.pod_ip.is_some())
                    && !cabloy_plan::pod_fault::has_ended(pod)
            })
            .collect();
        // `false` sorts first: the leader, then the pods that are not ready.
        pods.sort_by_key(|pod| (Some(pod.name_any().as_str()) != leader, is_ready(pod)));
        let token = resource
            .status
            .as_ref()
            .and_then(|status| status.agent_token.as_ref());
        let answers = pods
            .iter()
            .take(count)
            .map(|pod| async move { (pod.name_any(), self.agent(pod, token).await) });
        let mut answers = join_all(answers).await;
        // A new leader may be among the pods that were not queried.
        let new_leader = answers
            .iter()
            .filter_map(|(_, answer)| answer.as_ref().ok()?.election.as_ref()?.leader.clone())
            .find(|leader| answers.iter().all(|(name, _)| name != leader));
        if let Some(leader) = pods.iter().find(|pod| pod.metadata.name == new_leader) {
            answers.push((leader.name_any(), self.agent(leader, token).await));
        }
        let mut error = None;
        let mut agents = BTreeMap::new();
        for (name, answer) in answers {
            match answer {
                Ok(status) => {
                    agents.insert(name, status);
                }
                Err(message) => {
                    error.get_or_insert(message);
                }
            }
        }
        (agents, error)
    }

    /// Writes a request of the user into the resource.
    pub async fn request(&self, request: &UserRequest) -> Result<(), Failure> {
        self.request_with(|_| request.clone()).await
    }

    /// Writes the request that `make` derives from the resource. After a conflict, it calls `make` again.
    pub async fn request_with(
        &self,
        mut make: impl FnMut(&CabloyCluster) -> UserRequest,
    ) -> Result<(), Failure> {
        for attempt in 0..MAX_EDITS {
            let resource = self.resource().await?;
            // The check takes time, in which another user can edit the resource again.
            if attempt == 0 {
                self.check_leader(&resource).await?;
            }
            let edit = user_request::edit(&resource, &make(&resource), Timestamp::now())?;
            // The resource version prevents overwriting the request of another user.
            let patch = json!({ "metadata": {
                "resourceVersion": resource.resource_version(),
                "annotations": edit.annotations(),
            } });
            let name = resource.name_any();
            let parameters = PatchParams::default();
            match self
                .apps()
                .patch(&name, &parameters, &Patch::Merge(patch))
                .await
            {
                Ok(_) => return Ok(()),
                // Commands that start together would meet again.
                Err(kube::Error::Api(status)) if status.is_conflict() => {
                    tokio::time::sleep(Duration::from_millis(rand::random_range(0..300))).await;
                }
                Err(kube::Error::Api(status)) if status.code < 500 => {
                    return Err(failure(kube::Error::Api(status)));
                }
                // The API server may have stored the request before its answer was lost.
                Err(error) => {
                    return Err(Failure::Cluster(format!(
                        "{}. The request may be stored nevertheless, so check `{}` before you \
                         repeat it",
                        failure(error),
                        self.args.command(&Invocation::new("status", &[]))
                    )));
                }
            }
        }
        Err(Failure::Cluster(
            "others keep changing the resource: try again".into(),
        ))
    }

    /// Fails while an agent leads that is older than the last release.
    async fn check_leader(&self, resource: &CabloyCluster) -> Result<(), Failure> {
        // A request needs no right to read pods, so an unknown leader does not stop it.
        let Ok(pods) = self.pods(&resource.name_any()).await else {
            return Ok(());
        };
        let agents = self.agents(resource, &pods, 1).await;
        let app = self.app_of(resource, &pods, &[], agents, &Operator::Present);
        let Some(cause) = app.unsupported_leader() else {
            return Ok(());
        };
        let advice = update_advice(resource, &self.place(&app.name));
        Err(anyhow::anyhow!("{cause}, so nothing was changed: to update it, {advice}").into())
    }

    /// Returns the name of the user, as the API server knows it.
    pub async fn user(&self) -> String {
        let review = Api::<SelfSubjectReview>::all(self.client.clone())
            .create(&PostParams::default(), &SelfSubjectReview::default())
            .await;
        let status = review.ok().and_then(|review| review.status);
        status
            .and_then(|status| status.user_info?.username)
            .unwrap_or_else(|| "unknown".to_owned())
    }

    /// Reads a history from the leader, or from another agent.
    pub async fn history(&self, app: &App, name: &str) -> Result<History, String> {
        self.query_any_agent(app, &history_path(name)?).await
    }

    /// Reads the history of a schedule with those of its shards, or of a startup task.
    pub async fn whole_history(
        &self,
        resource: &CabloyCluster,
        app: &App,
        name: &str,
    ) -> Result<History, Failure> {
        let read = self.history(app, name).await;
        // A schedule that was renamed or removed keeps its history.
        if !read.as_ref().is_ok_and(|history| !history.rows.is_empty()) {
            check_name(resource, app, name)?;
        }
        let completed = |name: &str, read: Result<History, String>| {
            if let Err(why) = read {
                return Err(Failure::Cluster(format!(
                    "the history cannot be read: {why}"
                )));
            }
            Ok(complete(app, name, read))
        };
        let mut history = completed(name, read)?;
        for shard in app.shards(name).unwrap_or_default() {
            if shard.name != name {
                let read = self.history(app, &shard.name).await;
                history.add_shard(&shard.name, completed(&shard.name, read)?);
            }
        }
        Ok(history)
    }

    /// Reads the runs of all schedules and startup tasks from the leader, or from another agent.
    pub async fn activity(&self, app: &App, query: &Query) -> Result<Activity, String> {
        self.query_any_agent(app, &activity_path(query)).await
    }

    /// Reads an endpoint that any agent answers from Redis.
    async fn query_any_agent<T: DeserializeOwned>(
        &self,
        app: &App,
        endpoint: &str,
    ) -> Result<T, String> {
        let mut pods: Vec<_> = app.pods.iter().collect();
        pods.sort_by_key(|pod| (!pod.leading, !pod.ready));
        let mut error = None;
        for pod in pods.iter().take(MAX_QUERIED_PODS) {
            let request = AgentRequest {
                endpoint,
                token: app.agent_token.as_ref(),
                timeout: REDIS_TIMEOUT,
            };
            match self.query(&pod.name, pod.ip, request).await {
                Ok(answer) => return Ok(answer),
                Err(message) => {
                    error.get_or_insert(message);
                }
            }
        }
        match (error, app.unsupported_leader()) {
            (Some(_), Some(cause)) => Err(format!(
                "{cause}: `{} doctor` with the same options prints the command \
 that updates it",
                crate::invocation::command_name()
            )),
            (Some(error), None) => Err(error),
            (None, _) => Err("the app has no pod whose agent could read it from Redis".to_owned()),
        }
    }

    /// Reads `/status` of an agent.
    async fn agent(&self, pod: &Pod, token: Option<&AgentToken>) -> Result<AgentStatus, String> {
        let request = AgentRequest {
            endpoint: STATUS_ENDPOINT,
            token,
            timeout: AGENT_TIMEOUT,
        };
        self.query(&pod.name_any(), pod::ip_of(pod), request).await
    }
}

/// Returns the endpoint of the runs of all schedules.
pub fn activity_path(query: &Query) -> String {
    let fields = form_urlencoded::Serializer::new(String::new())
        .append_pair("since", &query.since.to_string())
        .append_pair("until", &query.until.to_string())
        .append_pair("failed", &query.only_failed.to_string())
        .append_pair("name", &query.name)
        .finish();
    format!("history?{fields}")
}

/// Returns the endpoint of a history. It becomes a part of a path of the API server, which it must not leave.
pub fn history_path(name: &str) -> Result<String, String> {
    let is_valid = match TaskId::parse(name) {
        // The app chooses these names.
        TaskId::Native(_) => name.split('/').all(|part| !["", ".", ".."].contains(&part)),
        task => {
            let is_plain = |char: char| char.is_ascii_alphanumeric() || char == '-';
            !task.name().is_empty() && task.name().chars().all(is_plain)
        }
    };
    if !is_valid {
        return Err(format!("{name:?} is no name of a schedule"));
    }
    Ok(format!("history/{}", url_path(name)))
}

/// Returns a resource with its parsed spec.
pub fn with_spec(stored: &StoredCluster, spec: CabloyClusterSpec) -> CabloyCluster {
    CabloyCluster {
        metadata: stored.metadata.clone(),
        spec,
        status: stored.status.clone(),
    }
}

/// Returns the reason for the user, with exit code 3.
pub fn failure(error: kube::Error) -> Failure {
    Failure::Cluster(match error {
        kube::Error::Api(status) if status.is_forbidden() => {
            format!("you lack a right: {}", status.message)
        }
        // For a kind that it does not know, the API server answers with plain text.
        kube::Error::Api(status) if status.message.trim() == UNKNOWN_KIND => format!(
            "the operator is not installed in this cluster: `{} doctor` with the same options \
             says how",
            command_name()
        ),
        kube::Error::Api(status) if status.code == 401 => {
            "the cluster does not accept your login. Has it expired?".to_owned()
        }
        kube::Error::Api(status) => status.message.clone(),
        kube::Error::SerdeError(error) => format!(
            "{} {} does not understand the cluster's answer: {error}. Use the version of your \
             operator",
            command_name(),
            env!("CARGO_PKG_VERSION")
        ),
        kube::Error::Auth(error) => format!("you cannot log in to the cluster: {error}"),
        error => format!(
            "the cluster does not answer: {}. `kubectl cluster-info` shows its address",
            describe(error)
        ),
    })
}

/// Returns the cause of an error, without the layers of the HTTP client.
fn describe(error: kube::Error) -> String {
    match error {
        kube::Error::Api(status) => status.message.trim().to_owned(),
        error => anyhow::Error::from(error).root_cause().to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering;

    use serde_json::Value;

    use super::*;
    use crate::fixtures::{client, leader, pods, shop};

    async fn read(agent: impl Fn(&str) -> (u16, Value) + Clone + Send + 'static) -> App {
        let client = client(move |path| match path {
            "/api/v1/namespaces/shop/pods" => (200, json!({ "metadata": {}, "items": pods() })),
            path => agent(path),
        });
        let cluster = Cluster {
            args: Arc::default(),
            client,
            context: None,
            namespace: "shop".into(),
            app: None,
            forwarding: None,
            direct: None,
        };
        cluster.read(&shop(&json!({})), 20).await.unwrap()
    }

    #[tokio::test]
    async fn the_history_of_a_shard_can_be_read_and_no_other_path() {
        let cluster = Cluster {
            args: Arc::default(),
            client: client(|_| (200, json!(History::default()))),
            context: None,
            namespace: "shop".into(),
            app: None,
            forwarding: None,
            direct: None,
        };
        let app = crate::fixtures::state(&json!({}));
        for (name, is_read) in [
            ("settle.0of8", true),
            ("startup/migrate", true),
            ("app/shop.日报 $(x)?#", true),
            ("app/../status", false),
            ("..", false),
            ("a.b/../status", false),
            ("", false),
        ] {
            assert_eq!(cluster.history(&app, name).await.is_ok(), is_read, "{name}");
        }
        let path = history_path("app/a.日 +?").unwrap();
        assert_eq!(path, "history/app/a.%E6%97%A5%20%2B%3F");
    }

    #[tokio::test]
    async fn the_leader_is_read_through_the_api_server() {
        let leads = "/api/v1/namespaces/shop/pods/shop-web-7d9c6-k2xq4:7070/proxy/status";
        let app = read(move |path| match path {
            _ if path == leads => (200, serde_json::to_value(leader()).unwrap()),
            _ => (
                503,
                json!({ "message": "no route", "reason": "", "code": 503 }),
            ),
        })
        .await;
        assert_eq!(app.summary_only, None);
        assert_eq!(app.schedules[0].results.len(), 7);
    }

    #[tokio::test]
    async fn a_request_is_refused_only_while_an_agent_before_the_last_release_leads() {
        let suspend = async |version: &'static str| {
            let edits = Arc::new(AtomicUsize::new(0));
            let count = edits.clone();
            let respond = move |path: &str| {
                let resource = json!(shop(&json!({})));
                let list = |items| (200, json!({ "metadata": {}, "items": items }));
                match path.rsplit('/').next().unwrap() {
                    "cabloyclusters" => list(json!([resource])),
                    "pods" => list(json!(crate::fixtures::pods())),
                    "status" => {
                        let version = version.to_owned();
                        (
                            200,
                            json!(AgentStatus {
                                version,
                                ..leader()
                            }),
                        )
                    }
                    "shop" => {
                        count.fetch_add(1, Ordering::Relaxed);
                        (200, resource)
                    }
                    _ => list(json!([])),
                }
            };
            let mut args = ClusterArgs::default();
            args.context = Some("prod".into());
            let cluster = Cluster {
                args: Arc::new(args),
                client: client(respond),
                context: Some("prod".into()),
                namespace: "shop".into(),
                app: None,
                forwarding: None,
                direct: None,
            };
            let request = user_request::suspend(user_request::Names::All, "mei", None);
            let refusal = cluster.request(&request).await.err();
            let refusal = refusal.map(|failure| failure.to_string());
            (edits.load(Ordering::Relaxed), refusal)
        };

        assert_eq!(suspend("0.7.0").await, (1, None));
        let (edits, refusal) = suspend("0.6.0").await;
        assert_eq!(edits, 0);
        let refusal = refusal.unwrap();
        let command = "kubectl rollout restart deployment/shop-web --namespace shop --context prod";
        assert!(refusal.ends_with(command), "{refusal}");
    }

    #[tokio::test]
    async fn a_request_is_sent_again_if_somebody_else_was_faster() {
        let edits = Arc::new(AtomicUsize::new(0));
        let count = edits.clone();
        let cluster = Cluster {
            args: Arc::default(),
            client: client(move |path| match path {
                "/apis/cabloy.io/v1alpha1/namespaces/shop/cabloyclusters" => {
                    let list = json!({ "metadata": {}, "items": [shop(&json!({}))] });
                    (200, list)
                }
                "/api/v1/namespaces/shop/pods" => (200, json!({ "metadata": {}, "items": [] })),
                _ if count.fetch_add(1, Ordering::Relaxed) == 0 => {
                    let conflict = json!({ "message": "", "reason": "Conflict", "code": 409 });
                    (409, conflict)
                }
                _ => (200, json!(shop(&json!({})))),
            }),
            context: None,
            namespace: "shop".into(),
            app: None,
            forwarding: None,
            direct: None,
        };
        let suspend = user_request::suspend(user_request::Names::All, "mei", None);
        cluster.request(&suspend).await.unwrap();
        assert_eq!(edits.load(Ordering::Relaxed), 2);
    }

    #[tokio::test]
    async fn an_answer_of_another_version_is_not_reported_as_no_answer() {
        let client = client(|_| (200, json!({ "metadata": {}, "items": [{ "spec": 1 }] })));
        let apps = Api::<CabloyCluster>::namespaced(client, "shop");
        let error = apps.list(&ListParams::default()).await.unwrap_err();
        let message = failure(error).to_string();
        assert!(message.contains("does not understand"), "{message}");
    }

    #[tokio::test]
    async fn without_the_right_to_reach_pods_the_summary_is_shown() {
        let app = read(|_| {
            (
                403,
                json!({ "message": "no", "reason": "Forbidden", "code": 403 }),
            )
        });
        let app = app.await;
        assert!(
            app.summary_only
                .is_some_and(|why| why.contains("pods/proxy"))
        );
        assert_eq!(app.schedules[0].results.len(), 1);
    }
}
