//! Finds the cluster as kubectl does, and connects to it.
//!
//! Neither of the two ways is enough alone. The image of the team's dashboard has no kubectl, and a pipeline may have
//! only a kubeconfig. But only kubectl knows all of its flags, proxies, certificates and logins.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cabloy_operator::with_deadline;
use clap::Args;
use kube::config::{KubeConfigOptions, Kubeconfig, KubeconfigError};
use kube::{Client, Config};

use super::flags::KubectlFlags;
use super::kubectl::{Kubectl, READ_TIMEOUT};
use super::{Cluster, Forwarding, failure};
use crate::exit_code::Failure;
use crate::invocation::command_name;
use crate::model::app::App;
use crate::terminal;
use cabloy_model::remedy::{Place, Shell};
use cabloy_model::syntax::invocation::Invocation;

/// Where the app runs.
#[derive(Clone, Debug, Default, Args)]
pub struct ClusterArgs {
    /// Namespace of the app. Default: the namespace of the context
    #[arg(short, long)]
    pub namespace: Option<String>,
    /// Context of the kubeconfig. Default: the current one
    #[arg(long)]
    pub context: Option<String>,
    /// Name of the app's resource. Default: the only one in the namespace
    #[arg(long)]
    pub app: Option<String>,
    /// File of the kubeconfig. The other connection flags of kubectl work too, such as --server and --as
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<String>,
    #[command(flatten)]
    flags: KubectlFlags,
}

/// Reason why kube has not connected.
enum DirectError {
    /// kubectl would fail in the same way.
    Final(Failure),
    /// kubectl may accept the certificate or renew the login.
    Refused(Failure),
    /// Only kubectl knows this setting.
    Unsupported(&'static str),
}

impl ClusterArgs {
    /// Returns the options that lead `kubectl` to the same namespace, such as ` --namespace shop`.
    pub fn kubectl_options(&self) -> String {
        self.namespace
            .as_ref()
            .map_or_default(|name| format!(" --namespace {}", terminal::quoted(name)))
            + &self.connection_options()
    }

    /// Returns those of the options that select the cluster and the user.
    fn connection_options(&self) -> String {
        let words = self.connection().into_iter();
        words
            .flat_map(|word| [" ".to_owned(), terminal::quoted(&word)])
            .collect()
    }

    fn connection(&self) -> Vec<String> {
        [
            ("--context", &self.context),
            ("--kubeconfig", &self.kubeconfig),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some([name.to_owned(), value.clone()?]))
        .flatten()
        .chain(self.flags.public())
        .collect()
    }

    /// Returns where this user runs the remedies for an app.
    pub fn place(&self, app: &App) -> Place {
        if app.is_local {
            return Place::Dev;
        }
        self.shell(&app.namespace, &app.name)
    }

    /// Returns the same for an app that is known only by its name.
    pub fn shell(&self, namespace: &str, app: &str) -> Place {
        Place::Shell(Shell {
            program: command_name(),
            namespace: namespace.to_owned(),
            app: app.to_owned(),
            connection: self.connection(),
        })
    }

    /// Returns another command for the same app, such as `cabloy run --namespace shop`.
    pub fn command(&self, invocation: &Invocation) -> String {
        let option = |name: &str, value: Option<&String>| {
            value.map_or_default(|value| vec![name.to_owned(), value.clone()])
        };
        let app = [
            option("--namespace", self.namespace.as_ref()),
            self.connection(),
            option("--app", self.app.as_ref()),
        ];
        invocation.line(command_name(), &app.concat())
    }

    /// Returns the command that checks the app's operator, leader and Redis.
    pub fn doctor(&self) -> String {
        self.command(&Invocation::new("doctor", &[]))
    }

    /// Returns the same options with another app.
    pub fn of_app(&self, namespace: &str, app: &str) -> Self {
        Self {
            namespace: Some(namespace.to_owned()),
            app: Some(app.to_owned()),
            ..self.clone()
        }
    }

    /// Returns kubectl for the same cluster.
    fn kubectl(&self) -> Kubectl {
        let selection = [("context", &self.context), ("kubeconfig", &self.kubeconfig)]
            .into_iter()
            .filter_map(|(name, value)| Some(format!("--{name}={}", value.as_ref()?)));
        Kubectl(selection.chain(self.flags.all()).map(Into::into).collect())
    }

    /// Runs a command in a pod of `workload`, such as `Deployment/shop`, and returns its output.
    pub async fn exec(
        &self,
        namespace: &str,
        workload: &str,
        container: &str,
        command: &[&str],
    ) -> anyhow::Result<String> {
        let exec = [
            "exec",
            "--namespace",
            namespace,
            workload,
            "--container",
            container,
            "--",
        ];
        self.kubectl().output(&[&exec, command].concat()).await
    }

    /// Connects to the cluster, directly or through kubectl.
    pub async fn connect(&self) -> Result<Cluster, Failure> {
        match Box::pin(self.connect_directly()).await {
            Ok(cluster) => Ok(cluster),
            Err(DirectError::Final(failure)) => Err(failure),
            Err(DirectError::Refused(failure)) => self
                .connect_through_kubectl()
                .await
                .map_err(|error| Failure::Cluster(format!("{failure}; {error}"))),
            Err(DirectError::Unsupported(setting)) => {
                self.connect_through_kubectl().await.map_err(|error| {
                    Failure::Cluster(format!(
                        "the cluster cannot be reached with {setting}: {error}"
                    ))
                })
            }
        }
    }

    /// Merges the kubeconfigs. As in kubectl, a missing file in a list and an empty context count as absent.
    fn read(&self) -> Result<Kubeconfig, KubeconfigError> {
        let listed = std::env::var_os("KUBECONFIG").unwrap_or_default();
        let files: Vec<PathBuf> = match &self.kubeconfig {
            Some(file) => vec![file.into()],
            None => std::env::split_paths(&listed)
                .filter(|file| file.exists())
                .collect(),
        };
        if files.is_empty() {
            return Kubeconfig::read();
        }
        files
            .iter()
            .try_fold(Kubeconfig::default(), |merged, file| {
                let mut next = Kubeconfig::read_from(file)?;
                next.current_context.take_if(|name| name.is_empty());
                merged.merge(next)
            })
    }

    /// Returns the settings of the kubeconfig or else of the pod, and the current context.
    async fn config(&self) -> Result<(Config, Option<String>), DirectError> {
        let file = match self.read() {
            Ok(file) => file,
            Err(error) => {
                let is_missing = matches!(
                    error,
                    KubeconfigError::ReadConfig(..) | KubeconfigError::FindPath
                );
                let names_a_cluster = self.context.is_some() || self.kubeconfig.is_some();
                if let Ok(in_cluster) = Config::incluster()
                    && is_missing
                    && !names_a_cluster
                {
                    return Ok((in_cluster, None));
                }

                let failure = no_config(error, Kubeconfig::default());
                return Err(if is_missing {
                    DirectError::Final(failure)
                } else {
                    DirectError::Refused(failure)
                });
            }
        };
        let options = KubeConfigOptions {
            context: self.context.clone(),
            ..KubeConfigOptions::default()
        };
        match Config::from_custom_kubeconfig(file.clone(), &options).await {
            Ok(config) => Ok((config, file.current_context)),
            Err(error) => Err(match no_config(error, file) {
                usage @ Failure::Usage(_) => DirectError::Final(usage),
                other => DirectError::Refused(other),
            }),
        }
    }

    async fn connect_directly(&self) -> Result<Cluster, DirectError> {
        if !self.flags.is_empty() {
            return Err(DirectError::Unsupported("these flags"));
        }
        let (mut config, context) = self.config().await?;
        if config.cluster_url.scheme().is_none() {
            return Err(DirectError::Unsupported("a server without https://"));
        }
        if config.proxy_url.is_some() {
            return Err(DirectError::Unsupported("a proxy"));
        }
        config.connect_timeout = Some(Duration::from_secs(10));
        config.read_timeout = Some(READ_TIMEOUT);
        // Otherwise the time between two requests counts too.
        config.reset_reader_on_write = true;
        // An agent answers 503 with its reason, which retries would hide until the timeout.
        config.default_retry = false;
        let namespace = config.default_namespace.clone();
        let client =
            Client::try_from(config).map_err(|error| DirectError::Refused(failure(error)))?;
        let client = with_deadline(client, READ_TIMEOUT);
        // Any answer other than 401 shows that the certificate and the login work.
        match client.apiserver_version().await {
            Err(kube::Error::Api(status)) if status.code != 401 => {}
            Ok(_) | Err(kube::Error::SerdeError(_)) => {}
            Err(error) if is_network_error(&error) => {
                return Err(DirectError::Final(failure(error)));
            }
            Err(error) => return Err(DirectError::Refused(failure(error))),
        }
        Ok(self.cluster(client, context, namespace))
    }

    async fn connect_through_kubectl(&self) -> anyhow::Result<Cluster> {
        let kubectl = self.kubectl();
        // One follows the other, because kubectl rewrites the kubeconfig when it renews a login.
        let view = kubectl.output(&["config", "view", "--output=json"]).await?;
        let view: serde_json::Value = serde_json::from_str(&view)?;
        // With --server, or in a pod, there may be no context.
        let name = self.context.as_deref().or(view["current-context"].as_str());
        let context = view["contexts"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|context| context["name"].as_str() == name);
        let text = |pointer| Some(context?.pointer(pointer)?.as_str()?.to_owned());
        let user = text("/context/user");
        let login = view["users"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|entry| entry["name"].as_str() == user.as_deref());
        if login.is_some_and(|entry| entry["user"]["exec"].is_object()) {
            kubectl.log_in().await?;
        }
        let client = kubectl.proxy().await?;
        let in_cluster = || {
            Config::incluster()
                .ok()
                .map(|config| config.default_namespace)
        };
        let namespace = text("/context/namespace").or_else(in_cluster);
        Ok(self.cluster(
            client,
            text("/name"),
            namespace.unwrap_or_else(|| "default".to_owned()),
        ))
    }

    pub fn cluster(&self, client: Client, context: Option<String>, namespace: String) -> Cluster {
        let context = self.context.clone().or(context);
        // The user may switch to another context while the dashboard runs.
        let args = Self {
            context: context.clone(),
            ..self.clone()
        };
        Cluster {
            client,
            context,
            namespace: self.namespace.clone().unwrap_or(namespace),
            app: self.app.clone(),
            direct: None,
            forwarding: Some(Arc::new(Forwarding {
                kubectl: args.kubectl(),
                is_needed: false.into(),
            })),
            args: Arc::new(args),
        }
    }
}

/// Returns whether the server is down or silent.
fn is_network_error(error: &(dyn std::error::Error + 'static)) -> bool {
    let kinds = [io::ErrorKind::ConnectionRefused, io::ErrorKind::TimedOut];
    error
        .downcast_ref::<io::Error>()
        .is_some_and(|error| kinds.contains(&error.kind()))
        || error.source().is_some_and(is_network_error)
}

/// Explains what the kubeconfig lacks.
fn no_config(error: KubeconfigError, config: Kubeconfig) -> Failure {
    let contexts = || {
        let names: Vec<_> = config
            .contexts
            .into_iter()
            .map(|context| context.name)
            .collect();
        names.join(", ")
    };
    match error {
        KubeconfigError::ReadConfig(error, path) => Failure::Cluster(format!(
            "there is no cluster: the kubeconfig {} cannot be read: {error}",
            path.display()
        )),
        KubeconfigError::LoadContext(name) => Failure::Usage(format!(
            "the kubeconfig has no context {name}: write --context with one of {}",
            contexts()
        )),
        KubeconfigError::CurrentContextNotSet => Failure::Usage(format!(
            "the kubeconfig has no current context: write --context with one of {}",
            contexts()
        )),
        error => Failure::Cluster(format!("the kubeconfig cannot be used: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suggested_command_is_about_the_same_app() {
        let text = |text: &str| Some(text.to_owned());
        let run = Invocation::new("run", &[]);
        let mut args = ClusterArgs::default();
        assert_eq!(args.command(&run), "cabloy run");
        args = ClusterArgs {
            namespace: text("shop"),
            context: text("prod"),
            app: text("mall"),
            ..args
        };
        let command = "cabloy run --namespace shop --context prod --app mall";
        assert_eq!(args.command(&run), command);

        let jobs = Invocation::new("queues", &["-n"]).with(["--failed"]);
        let command = "cabloy queues --failed --namespace shop --context prod --app mall -- -n";
        assert_eq!(args.command(&jobs), command);
    }
}
