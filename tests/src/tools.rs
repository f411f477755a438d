//! Programs of the test clusters.
//!
//! A control plane needs neither root nor Go. Its programs come from `KUBEBUILDER_ASSETS` or `PATH`, or else from
//! conda-forge. A machine that cannot download them compiles them from the Go modules in `tests/tools`.

use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use cabloy_testkit::cache::{self, checkout};
use cabloy_testkit::go::GoModule;
use cabloy_testkit::process::{child_command, succeed};
use cabloy_testkit::programs::{Dependencies, INSTALL_MICROMAMBA, can_download, download, in_path};

/// Version of the downloaded Kubernetes, unless [`VERSION_VARIABLE`] names another.
const DOWNLOADED_VERSION: &str = "1.34.3";

/// Variable with another version of Kubernetes: one on conda-forge, or [`COMPILED_VERSION`].
const VERSION_VARIABLE: &str = "CABLOY_KUBERNETES";

/// Version of the compiled Kubernetes. `tests/tools/kube/go.mod` must require the same version.
const COMPILED_VERSION: &str = "1.38.0";

/// Compiled programs that are links to one multi-call binary.
const COMPONENTS: [&str; 5] = [
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "kube-proxy",
];

/// Servers of a control plane.
const SERVERS: [&str; 4] = [
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
];

/// Clients of a control plane. Many machines have them in some version, but tests compare their messages.
const CLIENTS: [&str; 2] = ["kubectl", "helm"];

/// Paths of the programs of a control plane.
#[derive(Debug, Clone)]
pub struct Tools {
    /// Folder with links to all of them.
    pub bin: PathBuf,
    /// etcd.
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
}

impl Tools {
    /// Returns the programs. The first call on a machine downloads or compiles those that it lacks.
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
        let found: Vec<_> = SERVERS
            .into_iter()
            .chain(CLIENTS)
            .map(|name| (name, installed(name)))
            .collect();
        let version = kubernetes_version();
        let inputs = format!("{found:?} {version} {COMPILED_VERSION} {}", can_download());
        let digest = cache::sha256(inputs.as_bytes());
        let bin = cache::made_once(&format!("control-plane-{}", &digest[..16]), |bin| {
            fs::create_dir(bin)?;
            let packages = [
                &format!("kubernetes-server=={version}"),
                &format!("kubernetes-client=={version}"),
                "kubernetes-helm==3.19.0",
                "etcd==3.4.16",
            ];
            for (name, installed) in found {
                let program = match installed {
                    Some(program) => program,
                    None => fetch(name, &packages)?,
                };
                symlink(program, bin.join(name))?;
            }
            Ok(())
        })?;
        Ok(Self {
            etcd: bin.join("etcd"),
            apiserver: bin.join("kube-apiserver"),
            controller_manager: bin.join("kube-controller-manager"),
            scheduler: bin.join("kube-scheduler"),
            kubectl: bin.join("kubectl"),
            helm: bin.join("helm"),
            bin,
        })
    }
}

/// Paths of the further programs of a node. They need Go.
#[derive(Debug, Clone)]
pub struct NodeTools {
    /// A present etcd. With the one of conda-forge, the API server cannot serve consistent lists from its cache.
    pub etcd: PathBuf,
    /// kubelet.
    pub kubelet: PathBuf,
    /// kube-proxy.
    pub proxy: PathBuf,
    /// `CoreDNS`.
    pub coredns: PathBuf,
    /// Static program inside test images: `pause`, `serve ADDR`, `get URL`.
    pub pod: PathBuf,
}

impl NodeTools {
    /// Returns the programs. The first call on a machine downloads or compiles them.
    ///
    /// # Errors
    /// Fails if the download or the build fails.
    pub fn build() -> Result<Self> {
        let node = format!("kubernetes-node=={}", kubernetes_version());
        let packages = [&node, "coredns==1.8.4"];
        let own = compile_own()?;
        Ok(Self {
            etcd: asset("etcd").unwrap_or_else(|| own.join("etcd")),
            kubelet: fetch("kubelet", &packages)?,
            proxy: fetch("kube-proxy", &packages)?,
            coredns: fetch("coredns", &packages)?,
            pod: own.join("pod"),
        })
    }

    /// Creates a folder with links to the programs of a control plane, and to those that a further node needs.
    ///
    /// # Errors
    /// Fails if a link cannot be created.
    pub fn link_with(&self, control_plane: &Tools, folder: PathBuf) -> Result<PathBuf> {
        if !folder.exists() {
            fs::create_dir(&folder)?;
            for name in SERVERS.into_iter().chain(CLIENTS) {
                symlink(control_plane.bin.join(name), folder.join(name))?;
            }
            symlink(&self.kubelet, folder.join("kubelet"))?;
            symlink(&self.proxy, folder.join("kube-proxy"))?;
        }
        Ok(folder)
    }
}

fn kubernetes_version() -> String {
    env::var(VERSION_VARIABLE).unwrap_or_else(|_| DOWNLOADED_VERSION.to_owned())
}

/// Returns a program in the folder that Kubebuilder's `setup-envtest` fills.
fn asset(name: &str) -> Option<PathBuf> {
    let folder = std::path::absolute(env::var_os("KUBEBUILDER_ASSETS")?).ok()?;
    Some(folder.join(name)).filter(|program| program.exists())
}

/// Returns a program of this machine that the tests should use.
fn installed(name: &str) -> Option<PathBuf> {
    if let Some(program) = asset(name) {
        return Some(program);
    }
    let needs_known_version = CLIENTS.contains(&name) || env::var_os(VERSION_VARIABLE).is_some();
    if needs_known_version && can_download() {
        return None;
    }
    std::path::absolute(in_path(name)?).ok()
}

/// Returns a program from one of these packages of conda-forge. Compiles it if it cannot be downloaded.
fn fetch(name: &str, packages: &[&str]) -> Result<PathBuf> {
    if can_download() && kubernetes_version() != COMPILED_VERSION {
        match download(packages, Dependencies::Omit) {
            Ok(folder) => return Ok(folder.join(name)),
            // The compiled version is another one than the requested one.
            Err(error) if env::var_os(VERSION_VARIABLE).is_some() => return Err(error),
            // conda-forge lacks some packages for some platforms.
            Err(error) => cache::progress(&format!("{error:#}")),
        }
        ensure!(
            in_path("go").is_some(),
            "{name} cannot be downloaded: install Go 1.27, with which the tests compile it"
        );
    }
    ensure!(
        in_path("go").is_some(),
        "{name} is missing: {INSTALL_MICROMAMBA}"
    );
    let folder = match name {
        "etcd" => compile_own()?,
        "helm" => compile_helm()?,
        _ => compile_kubernetes()?,
    };
    Ok(folder.join(name))
}

/// Returns the path of Helm 4. Downloads it first if the cache does not have it.
///
/// # Errors
/// Fails without micromamba.
pub fn helm_4() -> Result<PathBuf> {
    Ok(download(&["kubernetes-helm==4.2.0"], Dependencies::Omit)?.join("helm"))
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
        download(&["argocd-cli==3.4.3"], Dependencies::Omit)?.join("argocd"),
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

/// Returns the folder of the compiled etcd and of the program inside test images.
fn compile_own() -> Result<PathBuf> {
    let own = GoModule {
        name: "etcd",
        dir: &checkout().join("tests/tools/kube"),
        ldflags: String::new(),
        inlines: false,
        packages: &["./etcd", "./pod"],
        links: &[],
    };
    own.built()
}

/// Returns the folder of the compiled Helm.
fn compile_helm() -> Result<PathBuf> {
    let helm = GoModule {
        name: "helm",
        dir: &checkout().join("tests/tools/helm"),
        ldflags: String::new(),
        inlines: false,
        packages: &["helm.sh/helm/v3/cmd/helm"],
        links: &[],
    };
    helm.built()
}

/// Returns the folder of the compiled programs. Compiles them first if the cache does not have them, which takes five
/// minutes.
fn compile_kubernetes() -> Result<PathBuf> {
    let minor = COMPILED_VERSION.split('.').nth(1).unwrap_or_default();
    let version = "-X k8s.io/component-base/version.git";
    let kube = GoModule {
        name: "kube",
        dir: &checkout().join("tests/tools/kube"),
        ldflags: format!(
            "{version}Version=v{COMPILED_VERSION} {version}Major=1 {version}Minor={minor}"
        ),
        inlines: false,
        packages: &[".", "./coredns", "k8s.io/kubernetes/cmd/kubectl"],
        links: &COMPONENTS,
    };
    kube.built()
}
