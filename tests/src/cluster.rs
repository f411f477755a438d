//! A Kubernetes cluster for tests.

use std::io::BufRead as _;
use std::net::SocketAddr;
use std::ops::Deref;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::OnceLock;
use std::time::Duration;
use std::{env, fmt, fs, io};

use anyhow::{Context as _, ensure};
use k8s_openapi::api::core::v1 as core;
use kube::api::{ObjectMeta, PostParams};
use kube::config::Kubeconfig;
use kube::{Api, Client};
use tempfile::TempDir;
use tokio::io::AsyncWriteExt as _;

pub use crate::supervisor::{Info, Shape};
pub use cabloy_testkit::skip::Unavailable;

use crate::client::{client, client_from};
use crate::forward::Forward;
use crate::supervisor::check_node;
use crate::tools::Tools;
use cabloy_testkit::process::{self, program};
use cabloy_testkit::wait;

/// Program that supervises a cluster.
const SUPERVISOR: &str = "cabloy-test-cluster";

/// Variable with the folder of a run of `tests/run.sh`. Each test of such a run is a process of its own.
pub const TEST_RUN: &str = "CABLOY_TEST_RUN";

/// A running cluster. It ends with the process that started it.
#[derive(Debug)]
pub struct Cluster {
    info: Info,
    supervisor: PathBuf,
    /// The supervisor. The cluster runs until the supervisor's stdin closes. `None` if the cluster existed before.
    process: Option<Child>,
    _dir: Option<TempDir>,
}

impl Cluster {
    /// Returns the control plane that all tests of this package share. The first call starts it.
    ///
    /// If `CABLOY_CONTROL_PLANE` names the folder of a cluster started by `cabloy-test-cluster up --detach`, that
    /// cluster is used.
    ///
    /// # Panics
    /// Panics if the control plane does not start.
    pub fn control_plane() -> &'static Self {
        static CLUSTER: OnceLock<Cluster> = OnceLock::new();
        CLUSTER.get_or_init(|| Self::shared(Shape::ControlPlane, "CABLOY_CONTROL_PLANE"))
    }

    /// Returns the cluster with a node that all tests of this package share; see
    /// [`require_node!`](crate::require_node).
    ///
    /// If `CABLOY_NODE` names the folder of a cluster started by `cabloy-test-cluster up --detach`, that cluster is
    /// used.
    ///
    /// # Errors
    /// Fails if this machine cannot run a node. The code under test is not the cause.
    ///
    /// # Panics
    /// Panics if the node does not start although the machine can run one.
    pub fn node() -> Result<&'static Self, Unavailable> {
        static CLUSTER: OnceLock<Result<Cluster, Unavailable>> = OnceLock::new();
        let cluster =
            CLUSTER.get_or_init(|| check_node().map(|()| Self::shared(Shape::Node, "CABLOY_NODE")));
        cluster.as_ref().map_err(Clone::clone)
    }

    fn shared(shape: Shape, variable: &str) -> Self {
        let cluster = match (env::var_os(variable), env::var_os(TEST_RUN)) {
            (Some(dir), _) => Self::attach(Path::new(&dir)).context(variable.to_owned()),
            (None, Some(run)) => Self::of_run(shape, Path::new(&run)),
            (None, None) => Self::start(shape),
        };
        match cluster {
            Ok(cluster) => cluster,
            Err(error) => panic!("no test cluster: {error:#}"),
        }
    }

    /// Returns the cluster that the tests of this package share in a run. The first of them starts it.
    fn of_run(shape: Shape, run: &Path) -> anyhow::Result<Self> {
        let dir = run.join(format!("{}-{shape:?}", env::var("CARGO_PKG_NAME")?));
        let turn = fs::File::create(dir.with_extension("lock"))?;
        turn.lock()?;
        if !dir.join("cluster.json").exists() {
            // The run holds this pipe open, so the cluster outlives this test and ends with the run.
            let alive = fs::File::open(run.join("alive"))?;
            let log = dir.with_extension("log");
            Self::supervise(shape, &dir, alive.into(), fs::File::create(&log)?.into())
                .with_context(|| process::tail(&log, 50))?;
        }
        Self::attach(&dir)
    }

    /// Starts a separate cluster, which ends when it is dropped.
    ///
    /// # Errors
    /// Fails if the cluster does not start.
    pub fn start(shape: Shape) -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-cluster-")?;
        let (process, info) = Self::supervise(shape, dir.path(), Stdio::piped(), Stdio::inherit())?;
        Ok(Self {
            info,
            supervisor: program(SUPERVISOR)?,
            process: Some(process),
            _dir: Some(dir),
        })
    }

    /// Starts a supervisor, and waits until its cluster is ready. The cluster ends when `stdin` closes.
    fn supervise(
        shape: Shape,
        dir: &Path,
        stdin: Stdio,
        stderr: Stdio,
    ) -> anyhow::Result<(Child, Info)> {
        // Here the progress of a first download is visible.
        crate::supervisor::programs(shape)?;
        let supervisor = program(SUPERVISOR)?;
        let mut process = Command::new(&supervisor)
            .args(["up", "--shape"])
            .arg(serde_json::to_value(shape)?.as_str().unwrap_or_default())
            .arg("--dir")
            .arg(dir)
            .stdin(stdin)
            .stderr(stderr)
            .stdout(Stdio::piped())
            // Ctrl-C in the terminal must reach only the test. The supervisor notices when the test ends.
            .process_group(0)
            .spawn()
            .with_context(|| supervisor.display().to_string())?;
        let mut line = String::new();
        let output = process.stdout.take().context("a pipe was asked for")?;
        io::BufReader::new(output).read_line(&mut line)?;
        ensure!(
            !line.is_empty(),
            "the supervisor gave up; it says why above"
        );
        Ok((process, serde_json::from_str(&line)?))
    }

    /// Stops the cluster and waits until all its processes and files are removed.
    ///
    /// # Errors
    /// Fails if something cannot be removed.
    pub fn stop(&self) -> anyhow::Result<()> {
        let down = Command::new(&self.supervisor)
            .args(["down", "--dir"])
            .arg(&self.info.dir)
            .status()?;
        ensure!(
            down.success(),
            "not all of the cluster in {} could be taken down",
            self.info.dir.display()
        );
        Ok(())
    }

    /// Uses an existing cluster, whose folder is `dir`.
    ///
    /// # Errors
    /// Fails if the folder does not describe a cluster.
    pub fn attach(dir: &Path) -> anyhow::Result<Self> {
        let text = fs::read(dir.join("cluster.json"))?;
        Ok(Self {
            info: serde_json::from_slice(&text)?,
            supervisor: program(SUPERVISOR)?,
            process: None,
            _dir: None,
        })
    }

    /// Returns what the supervisor reported about the cluster.
    #[must_use]
    pub fn info(&self) -> &Info {
        &self.info
    }

    /// Returns the path of the administrator's kubeconfig.
    #[must_use]
    pub fn kubeconfig(&self) -> &Path {
        &self.info.kubeconfig
    }

    /// Returns a client with administrator rights. Each async runtime needs its own client, because a client stops with
    /// the runtime that created it.
    ///
    /// # Panics
    /// Panics if the kubeconfig is invalid.
    pub async fn client(&self) -> Client {
        match client(&self.info.kubeconfig).await {
            Ok(client) => client,
            Err(error) => panic!("{error:#}"),
        }
    }

    /// Creates a namespace whose name begins with `prefix`. It exists as long as the cluster.
    ///
    /// # Panics
    /// Panics if the API server refuses it.
    pub async fn namespace(&self, prefix: &str) -> Namespace {
        let client = self.client().await;
        let namespace = core::Namespace {
            metadata: ObjectMeta {
                generate_name: Some(format!("{prefix}-")),
                ..ObjectMeta::default()
            },
            ..core::Namespace::default()
        };
        let made = Api::all(client.clone())
            .create(&PostParams::default(), &namespace)
            .await;
        let name = match made {
            Ok(namespace) => namespace.metadata.name.unwrap_or_default(),
            Err(error) => panic!("namespace {prefix}: {error}"),
        };
        // The API server refuses pods until this account exists.
        let accounts = Api::<core::ServiceAccount>::namespaced(client, &name);
        wait::until(
            "the default service account",
            Duration::from_secs(30),
            async || accounts.get("default").await,
        )
        .await;
        Namespace(name)
    }

    /// Returns a kubeconfig that has only the rights of a service account. It contains a token from the API server.
    ///
    /// # Panics
    /// Panics if the service account does not exist.
    pub async fn kubeconfig_of(&self, namespace: &str, service_account: &str) -> Kubeconfig {
        let token = self
            .kubectl(&["create", "token", "--namespace", namespace, service_account])
            .await;
        let token = token.success().trim().to_owned();
        let mut config = match Kubeconfig::read_from(&self.info.kubeconfig) {
            Ok(config) => config,
            Err(error) => panic!("{error}"),
        };
        for user in &mut config.auth_infos {
            user.auth_info = Some(kube::config::AuthInfo {
                token: Some(token.clone().into()),
                ..kube::config::AuthInfo::default()
            });
        }
        config
    }

    /// Returns a client that has only the rights of a service account.
    ///
    /// # Panics
    /// Panics if the service account does not exist.
    pub async fn client_of(&self, namespace: &str, service_account: &str) -> Client {
        let config = self.kubeconfig_of(namespace, service_account).await;
        match client_from(config).await {
            Ok(client) => client,
            Err(error) => panic!("{error:#}"),
        }
    }

    /// Runs kubectl as the administrator.
    ///
    /// # Panics
    /// Panics if kubectl cannot be started.
    pub async fn kubectl(&self, args: &[&str]) -> Output {
        self.kubectl_with(args, "").await
    }

    /// Begins to delete a namespace. Errors do not matter, because everything ends with the cluster.
    pub(crate) fn delete_namespace(&self, namespace: &Namespace) {
        _ = std::process::Command::new(&Tools::get().kubectl)
            .args(["delete", "namespace", namespace, "--wait=false"])
            .env("KUBECONFIG", &self.info.kubeconfig)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
    }

    /// Runs kubectl with text on its stdin, such as for `apply --filename=-`.
    ///
    /// # Panics
    /// Panics if kubectl cannot be started.
    pub async fn kubectl_with(&self, args: &[&str], stdin: &str) -> Output {
        self.run(&Tools::get().kubectl, args, stdin).await
    }

    /// Runs Helm as the administrator.
    ///
    /// # Panics
    /// Panics if Helm cannot be started.
    pub async fn helm(&self, args: &[&str]) -> Output {
        self.run(&Tools::get().helm, args, "").await
    }

    /// Runs a shell script as the administrator, with kubectl and helm in its `PATH`. It ends at the first error.
    ///
    /// # Panics
    /// Panics if the shell cannot be started.
    pub async fn shell(&self, script: &str) -> Output {
        self.run(Path::new("sh"), &["-e", "-c", script], "").await
    }

    /// Runs a program with `KUBECONFIG` set, and with the variables of `ctr`. Its caches and settings are separate from
    /// those of the user.
    async fn run(&self, program: &Path, args: &[&str], stdin: &str) -> Output {
        let mut command = Command::new(program);
        let path = env::var("PATH").unwrap_or_default();
        command
            .args(args)
            .env("PATH", format!("{}:{path}", self.info.bin.display()))
            .env("KUBECONFIG", &self.info.kubeconfig)
            // Most commands end before they need to collect garbage.
            .env("GOGC", "800")
            .env("SUPERVISOR_PID", self.info.pid.to_string())
            .env("HOME", &self.info.dir);
        if let Some(socket) = &self.info.containerd {
            command
                .env("CONTAINERD_ADDRESS", socket)
                .env("CONTAINERD_NAMESPACE", "k8s.io");
        }
        for variable in ["XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"] {
            command.env_remove(variable);
        }
        match output(command, stdin).await {
            Ok(output) => output,
            Err(error) => panic!("{}: {error}", program.display()),
        }
    }

    /// Imports the images of a tar file into the node.
    ///
    /// # Panics
    /// Panics if the cluster has no node, or if the import fails.
    pub async fn import_image(&self, tar: &Path) {
        self.ctr(&["images", "import", &tar.to_string_lossy()])
            .await;
    }

    /// Adds a name to an image on the node.
    ///
    /// # Panics
    /// Panics if the image does not exist.
    pub async fn tag_image(&self, image: &str, name: &str) {
        self.ctr(&["images", "tag", "--force", image, name]).await;
    }

    /// Runs `ctr`, the client of containerd, on the node.
    async fn ctr(&self, args: &[&str]) {
        let _ = self.run(Path::new("ctr"), args, "").await.success();
    }

    /// Forwards a local port to an address in the cluster: of a pod, a Service or the node.
    ///
    /// # Panics
    /// Panics if the cluster has no node.
    #[must_use]
    pub fn forward(&self, to: SocketAddr) -> Forward {
        let Some(netns) = &self.info.netns else {
            panic!("a control plane has no network of its own");
        };
        match Forward::open(&self.supervisor, netns, to, &self.info.dir) {
            Ok(forward) => forward,
            Err(error) => panic!("forward to {to}: {error:#}"),
        }
    }

    /// Waits until the API server serves the project's CRD. `kubectl wait` would fail while it has no condition yet.
    ///
    /// # Panics
    /// Panics if that takes more than 30 s.
    pub async fn await_crd(&self) {
        let status = r#"--output=jsonpath={.status.conditions[?(@.type=="Established")].status}"#;
        wait::until(
            "the CRD to be established",
            Duration::from_secs(30),
            async || {
                let get = ["get", "crd/cabloyclusters.cabloy.io", status];
                self.kubectl(&get).await.stdout == "True"
            },
        )
        .await;
    }

    /// Returns the last lines of the log of one of the cluster's programs, such as `kubelet`.
    #[must_use]
    pub fn log_tail(&self, program: &str, lines: usize) -> String {
        process::tail(&self.info.dir.join(format!("logs/{program}.log")), lines)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if let Some(mut process) = self.process.take() {
            drop(process.stdin.take());
            let _ = process.wait();
        }
    }
}

/// Name of a namespace that a test uses.
#[derive(Debug, Clone)]
pub struct Namespace(String);

impl Deref for Namespace {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Exit status and output of a program.
#[derive(Debug)]
pub struct Output {
    /// Exit status.
    pub status: ExitStatus,
    /// Text on stdout.
    pub stdout: String,
    /// Text on stderr.
    pub stderr: String,
}

impl Output {
    /// Returns the text on stdout.
    ///
    /// # Panics
    /// Panics if the program failed.
    #[must_use]
    #[track_caller]
    pub fn success(self) -> String {
        let Self {
            status,
            stdout,
            stderr,
        } = self;
        assert!(status.success(), "{status}\n{stdout}{stderr}");
        stdout
    }
}

async fn output(command: Command, stdin: &str) -> io::Result<Output> {
    let mut command = tokio::process::Command::from(command);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    let mut child = command.spawn()?;
    let input = child.stdin.take();
    let feed = async {
        if let Some(mut input) = input {
            // If the program does not read its input, its exit status says whether that is an error.
            let _ = input.write_all(stdin.as_bytes()).await;
        }
    };
    let ((), output) = tokio::join!(feed, child.wait_with_output());
    let output = output?;
    Ok(Output {
        status: output.status,
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    })
}
