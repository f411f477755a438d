//! Programs of the test clusters. They are built from the Go module in `tests/kube` and kept in the cache.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use cabloy_testkit::go::GoModule;

/// Version of Kubernetes. `tests/kube/go.mod` must require the same version.
const KUBERNETES: &str = "v1.35.4";

/// Kubernetes programs that are links to one multi-call binary.
const COMPONENTS: [&str; 6] = [
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "kube-proxy",
];

/// Paths of the programs.
#[derive(Debug, Clone)]
pub struct Tools {
    /// Folder of etcd and the Kubernetes programs. It can also serve as `KUBEBUILDER_ASSETS`.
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
    /// kubeconform.
    pub kubeconform: PathBuf,
    /// `CoreDNS`.
    pub coredns: PathBuf,
    /// Static program inside test images: `pause`, `serve ADDR`, `get URL`.
    pub pod: PathBuf,
}

impl Tools {
    /// Returns the programs. The first call on a machine builds them, which takes six minutes.
    ///
    /// # Panics
    /// Panics if the build fails.
    pub fn get() -> &'static Self {
        static TOOLS: OnceLock<Tools> = OnceLock::new();
        TOOLS.get_or_init(|| match Self::build() {
            Ok(tools) => tools,
            Err(error) => panic!("cannot build the programs of the test cluster: {error:#}"),
        })
    }

    /// Builds the programs like [`get`](Self::get), but does not remember the result.
    ///
    /// # Errors
    /// Fails if the build fails.
    pub fn build() -> anyhow::Result<Self> {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("kube");
        let minor = KUBERNETES.split('.').nth(1).unwrap_or_default();
        let version = "-X k8s.io/component-base/version.git";
        let kube = GoModule {
            name: "kube",
            dir: &source,
            ldflags: format!(
                "{version}Version={KUBERNETES} {version}Major=1 {version}Minor={minor}"
            ),
            inlines: false,
            packages: &[
                ".",
                "./coredns",
                "./pod",
                "k8s.io/kubernetes/cmd/kubectl",
                "helm.sh/helm/v3/cmd/helm",
                "github.com/yannh/kubeconform/cmd/kubeconform",
            ],
            links: &COMPONENTS,
        }
        .built()?;

        let assets = std::env::var_os("KUBEBUILDER_ASSETS").map(PathBuf::from);
        let preferred = |name: &str| {
            let given = assets.as_ref().map(|folder| folder.join(name));
            given
                .filter(|path| path.exists())
                .unwrap_or_else(|| kube.join(name))
        };
        Ok(Self {
            etcd: preferred("etcd"),
            apiserver: preferred("kube-apiserver"),
            controller_manager: preferred("kube-controller-manager"),
            scheduler: preferred("kube-scheduler"),
            kubectl: preferred("kubectl"),
            helm: kube.join("helm"),
            kubeconform: kube.join("kubeconform"),
            coredns: kube.join("coredns"),
            pod: kube.join("pod"),
            kube,
        })
    }
}
