//! Programs of the test clusters, kept in the cache. Kubernetes, Helm and `CoreDNS` come ready-made from conda-forge.
//! A machine without micromamba compiles them from the Go module in `tests/kube`.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{Context as _, Result};
use cabloy_testkit::cache::{self, checkout};
use cabloy_testkit::go::GoModule;
use cabloy_testkit::process::{child_command, succeed};

/// Version of the downloaded Kubernetes, unless `CABLOY_KUBERNETES` names another.
const DOWNLOADED_VERSION: &str = "1.34.3";

/// Version of the compiled Kubernetes. `tests/kube/go.mod` must require the same version.
const COMPILED_VERSION: &str = "v1.35.4";

/// Compiled programs that are links to one multi-call binary.
const COMPONENTS: [&str; 5] = [
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "kube-proxy",
];

/// Paths of the programs.
#[derive(Debug, Clone)]
pub struct Tools {
    /// Folder of the Kubernetes programs and Helm.
    pub kube: PathBuf,
    /// etcd. Like the rest of the control plane, it comes from `KUBEBUILDER_ASSETS` if that folder contains it.
    pub etcd: PathBuf,
    /// kube-apiserver.
    pub apiserver: PathBuf,
    /// kube-controller-manager.
    pub controller_manager: PathBuf,
    /// kube-scheduler.
    pub scheduler: PathBuf,
    /// kubectl.
    pub kubectl: PathBuf,
    /// Helm 3.
    pub helm: PathBuf,
    /// `CoreDNS`.
    pub coredns: PathBuf,
    /// Static program inside test images: `pause`, `serve ADDR`, `get URL`.
    pub pod: PathBuf,
}

impl Tools {
    /// Returns the programs. The first call on a machine downloads or compiles them.
    ///
    /// # Panics
    /// Panics if that fails.
    pub fn get() -> &'static Self {
        static TOOLS: OnceLock<Tools> = OnceLock::new();
        TOOLS.get_or_init(|| match Self::build() {
            Ok(tools) => tools,
            Err(error) => panic!("cannot get the programs of the test cluster: {error:#}"),
        })
    }

    /// Returns the programs like [`get`](Self::get), but does not remember the result.
    ///
    /// # Errors
    /// Fails if the download or the build fails.
    pub fn build() -> Result<Self> {
        let kube = if can_download() {
            let version = std::env::var("CABLOY_KUBERNETES");
            let version = version.as_deref().unwrap_or(DOWNLOADED_VERSION);
            let parts =
                ["server", "node", "client"].map(|it| format!("kubernetes-{it}=={version}"));
            downloaded(&format!(
                "{} kubernetes-helm==3.19.0 coredns==1.8.4",
                parts.join(" ")
            ))?
        } else {
            compiled()?
        };
        // The etcd of conda-forge is too old. The API server could not serve consistent lists from its cache.
        let own = GoModule {
            name: "etcd",
            dir: &checkout().join("tests/kube"),
            ldflags: String::new(),
            inlines: false,
            packages: &["./etcd", "./pod"],
            links: &[],
        }
        .built()?;

        let assets = std::env::var_os("KUBEBUILDER_ASSETS").map(PathBuf::from);
        let preferred = |folder: &Path, name: &str| {
            let given = assets.as_ref().map(|assets| assets.join(name));
            given
                .filter(|path| path.exists())
                .unwrap_or_else(|| folder.join(name))
        };
        Ok(Self {
            etcd: preferred(&own, "etcd"),
            apiserver: preferred(&kube, "kube-apiserver"),
            controller_manager: preferred(&kube, "kube-controller-manager"),
            scheduler: preferred(&kube, "kube-scheduler"),
            kubectl: preferred(&kube, "kubectl"),
            helm: kube.join("helm"),
            coredns: kube.join("coredns"),
            pod: own.join("pod"),
            kube,
        })
    }
}

/// Returns whether this machine has micromamba, and is of the only platform on which the packages are tested.
fn can_download() -> bool {
    cfg!(all(target_os = "linux", target_arch = "x86_64"))
        && succeed(child_command("micromamba").arg("--version")).is_ok()
}

/// Returns the path of Helm 4. Downloads it first if the cache does not have it.
///
/// # Errors
/// Fails without micromamba.
pub fn helm_4() -> Result<PathBuf> {
    Ok(downloaded("kubernetes-helm==4.2.0")?.join("helm"))
}

fn go_sources(module: &str) -> Result<PathBuf> {
    let output = child_command("go")
        .args(["mod", "download", "-json", module])
        .output()?;
    let module: serde_json::Value = serde_json::from_slice(&output.stdout)?;
    Ok(module["Dir"]
        .as_str()
        .with_context(|| module.to_string())?
        .into())
}

/// Returns the sources of Argo CD, with its manifests, and the program that contains all its parts.
///
/// # Errors
/// Fails without micromamba, or if a download fails.
pub fn argo_cd() -> Result<(PathBuf, PathBuf)> {
    Ok((
        go_sources("github.com/argoproj/argo-cd/v3@v3.4.3")?,
        downloaded("argocd-cli==3.4.3")?.join("argocd"),
    ))
}

/// Returns the sources of Argo Rollouts, with its manifests, and its controller. The first call compiles that.
///
/// # Errors
/// Fails if the download or the build fails.
pub fn argo_rollouts() -> Result<(PathBuf, PathBuf)> {
    let sources = go_sources("github.com/argoproj/argo-rollouts@v1.9.0")?;
    let folder = cache::made_once("argo-rollouts-1.9.0", |folder| {
        cache::progress("building Argo Rollouts (minutes, once) …");
        let mut build = child_command("go");
        build
            .args([
                "build",
                "-buildvcs=false",
                "-gcflags=all=-N -l",
                "-ldflags=-s -w",
                "-o",
            ])
            .arg(folder.join("controller"))
            .arg("./cmd/rollouts-controller");
        succeed(build.current_dir(&sources))
    })?;
    Ok((sources, folder.join("controller")))
}

/// Returns the folder of the programs in these packages of conda-forge. Downloads them first if the cache does not have
/// them.
fn downloaded(packages: &str) -> Result<PathBuf> {
    let digest = cache::sha256(packages.as_bytes());
    let folder = cache::made_once(&format!("kube-{}", &digest[..16]), |folder| {
        cache::progress("downloading Kubernetes from conda-forge …");
        // The root holds the archives, which are not needed afterwards.
        let root = tempfile::tempdir_in(cache::cache_dir()?)?;
        let mut create = child_command("micromamba");
        create
            .args(["create", "--yes", "--no-deps"])
            .args(["--override-channels", "--channel", "conda-forge"])
            .arg("--root-prefix")
            .arg(root.path())
            .arg("--prefix")
            .arg(folder)
            .args(packages.split(' '))
            .env("MAMBA_REGISTER_ENVS", "false");
        succeed(&mut create).context(
            "cannot download Kubernetes. To compile it instead, remove micromamba from PATH",
        )
    })?;
    Ok(folder.join("bin"))
}

/// Returns the folder of the compiled programs. Compiles them first if the cache does not have them, which takes five
/// minutes.
fn compiled() -> Result<PathBuf> {
    let minor = COMPILED_VERSION.split('.').nth(1).unwrap_or_default();
    let version = "-X k8s.io/component-base/version.git";
    let kube = GoModule {
        name: "kube",
        dir: &checkout().join("tests/kube"),
        ldflags: format!(
            "{version}Version={COMPILED_VERSION} {version}Major=1 {version}Minor={minor}"
        ),
        inlines: false,
        packages: &[
            ".",
            "./coredns",
            "k8s.io/kubernetes/cmd/kubectl",
            "helm.sh/helm/v3/cmd/helm",
        ],
        links: &COMPONENTS,
    };
    kube.built()
}
