//! A Kubernetes node that runs pods: kubelet, containerd, kube-proxy and `CoreDNS`, in separate namespaces.
//!
//! The node is built like a pod: its first process holds the namespaces, and all other processes join them.
//!
//! * PID namespace: when the first process ends, the kernel ends all others, including containers.
//! * Mount namespace: the node has its own `/run`, `/var/lib` and `/var/log`. All mounts disappear with it.
//! * Network namespace: no packet leaves the node.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use k8s_openapi::api::core::v1 as core;
use kube::{Api, Client};
use rustix::process::Signal;
use serde_json::json;

use super::control_plane::ControlPlane;
use super::exec::ExecContext;
use super::network::network;
use super::state::State;
use super::{MARKER, START_TIMEOUT, cgroup};
use crate::oci::Image;
use crate::tools::NodeTools;
use cabloy_testkit::process::{Process, child_command, signal, succeed};
use cabloy_testkit::skip::Unavailable;
use cabloy_testkit::wait::{try_until, try_until_blocking};

const NAME: &str = "node";
/// Image of the container that holds the namespaces of each pod.
const PAUSE: &str = "cabloy.test/pause:1";
/// Folder of the network plugins on Debian.
const CNI_PLUGINS: &str = "/usr/lib/cni";

/// Tries a few of the kernel features that a node needs.
const TRIAL: &str = "
mount --make-rshared /
ip link add node type bridge
ip link set lo up
iptables --wait --table nat --new-chain trial
";

/// Checks whether this machine can run a node.
///
/// # Errors
/// Returns the reason if it cannot.
pub fn check() -> Result<(), Unavailable> {
    let unavailable = |reason: String| Err(Unavailable::new(reason));
    if !rustix::process::geteuid().is_root() {
        return unavailable("a node needs root".to_owned());
    }
    let missing = missing_packages();
    if !missing.is_empty() {
        return unavailable(format!(
            "missing Debian packages: {} (tests/setup-debian.sh installs them)",
            missing.join(" ")
        ));
    }
    let tried = Command::new("unshare")
        .args([
            "--net",
            "--mount",
            "--pid",
            "--fork",
            "--mount-proc",
            "sh",
            "-ec",
            TRIAL,
        ])
        .stdin(Stdio::null())
        .output();
    match tried {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => unavailable(format!(
            "namespaces, a bridge or iptables cannot be had here: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        )),
        Err(error) => unavailable(format!("unshare: {error}")),
    }
}

/// Returns the Debian packages that a node needs and this machine lacks.
fn missing_packages() -> Vec<&'static str> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders: Vec<PathBuf> = std::env::split_paths(&path).collect();
    let lacks = |file: &&str| match file.strip_prefix('/') {
        Some(_) => !Path::new(file).exists(),
        None => !folders.iter().any(|folder| folder.join(file).exists()),
    };
    let plugins = [
        &format!("{CNI_PLUGINS}/ptp"),
        &format!("{CNI_PLUGINS}/host-local"),
    ];
    let needed: [(&str, Vec<&str>); 6] = [
        ("containerd", vec!["containerd", "ctr"]),
        ("runc", vec!["runc"]),
        (
            "containernetworking-plugins",
            plugins.map(String::as_str).to_vec(),
        ),
        ("iptables", vec!["iptables"]),
        ("iproute2", vec!["ip"]),
        ("util-linux", vec!["setpriv", "unshare", "nsenter"]),
    ];
    needed
        .iter()
        .filter(|(_, files)| files.iter().any(lacks))
        .map(|(package, _)| *package)
        .collect()
}

/// Returns the socket of the node's containerd, as a path on the machine.
pub fn containerd_socket(dir: &Path) -> PathBuf {
    dir.join("node/run/containerd/containerd.sock")
}

/// Namespaces of the node. When this value is dropped, all processes in them end.
pub struct Namespaces {
    process: Process,
    init: u32,
    id: String,
}

impl Namespaces {
    pub fn create(state: &State, tools: &NodeTools) -> anyhow::Result<Self> {
        let root = state.dir().join("node");
        for hidden in ["/run", "/var/lib", "/var/log"] {
            ensure!(
                !root.starts_with(hidden),
                "a node has its own {hidden}, so its files cannot be there"
            );
            fs::create_dir_all(root.join(&hidden[1..]))?;
        }
        cgroup::create(state.id())?;

        let mut command = child_command("unshare");
        command
            .args([
                "--net",
                "--mount",
                "--pid",
                "--fork",
                "--kill-child=KILL",
                "--mount-proc",
            ])
            .args(["sh", "-euc", SETUP, "setup"])
            .arg(&root)
            .arg(network().node.to_string())
            .arg(&tools.pod)
            .env(MARKER, state.id());
        let mut process = super::spawn(state.dir(), "namespaces", command)?;
        let children = format!("/proc/{pid}/task/{pid}/children", pid = process.pid());
        let ready = root.join("ready");
        let init = try_until_blocking("namespaces", Duration::from_secs(10), || {
            if process.exited().is_some() {
                return Some(None);
            }
            let child = fs::read_to_string(&children).ok()?;
            ready.exists().then(|| child.trim().parse().ok())
        })?;
        Ok(Self {
            init: init.with_context(|| process.log_tail(10))?,
            process,
            id: state.id().to_owned(),
        })
    }

    pub fn place(&self) -> ExecContext {
        ExecContext::inside(&self.id, self.init)
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // When the first process ends, the kernel first ends all others. `unshare` waits for that. After the timeout, a
        // process that hangs in the kernel is abandoned.
        signal(self.init, Signal::KILL);
        let _ = try_until_blocking("the node to end", Duration::from_secs(20), || {
            self.process.exited()
        });
    }
}

/// Script of the first process. It mounts the node's folders, and creates a network with the loopback interface and one
/// bridge. Then it only waits. Every kernel supports bridges. Packets to other networks go to the bridge and are lost.
const SETUP: &str = r#"
root=$1 address=$2 pod=$3
mount --make-rshared /
for folder in run var/lib var/log; do
    mount --bind "$root/$folder" "/$folder"
done
# Images and containers are gigabytes of small files. On a disk, writing and deleting them takes minutes.
if [ "$(awk '/^MemAvailable:/ { print int($2 / 1048576) }' /proc/meminfo)" -ge 12 ]; then
    mkdir -p /var/lib/containerd
    mount -t tmpfs containerd /var/lib/containerd
fi
ip link set lo up
ip link add node type bridge
ip link set node up
case $address in
*:*)
    ip address add "$address/64" dev node nodad
    ip -6 route add default dev node
    echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
    ;;
*)
    ip address add "$address/24" dev node
    ip route add default dev node
    echo 1 >/proc/sys/net/ipv4/ip_forward
    ;;
esac
: >"$root/ready"
exec "$pod" pause
"#;

/// Starts the programs of the node.
pub struct Node<'a> {
    state: &'a State,
    place: &'a ExecContext,
    tools: &'a NodeTools,
    control: &'a ControlPlane<'a>,
}

impl<'a> Node<'a> {
    /// Writes the configuration files of the programs.
    pub fn new(
        state: &'a State,
        place: &'a ExecContext,
        tools: &'a NodeTools,
        control: &'a ControlPlane<'a>,
    ) -> anyhow::Result<Self> {
        let node = Self {
            state,
            place,
            tools,
            control,
        };
        fs::create_dir_all(node.file("cni"))?;
        fs::write(node.file("containerd.toml"), node.containerd_config())?;
        let address = network().node.to_string();
        control.write_server("kubelet", &[NAME, &address])?;
        // For `tests/second-node.sh`. Only this process has the key of the authority.
        control.write_server("kubelet2", &["node2", "198.18.0.2"])?;
        control.component("kubelet2", "system:node:node2", Some("system:nodes"))?;
        for (file, config) in [
            ("cni/pods.conflist", pod_network()),
            ("kubelet.yaml", node.kubelet_config()),
            ("kube-proxy.yaml", node.proxy_config()?),
        ] {
            fs::write(node.file(file), serde_json::to_vec_pretty(&config)?)?;
        }
        fs::write(node.file("resolv.conf"), format!("nameserver {address}\n"))?;
        fs::write(node.file("Corefile"), node.corefile()?)?;
        Image::new(PAUSE)
            .file("/pause", &tools.pod)?
            .entrypoint(&["/pause", "pause"])
            .write(&node.file("pause.tar"))?;
        Ok(node)
    }

    /// Starts containerd.
    pub fn start_containerd(&self) -> anyhow::Result<Process> {
        let mut command = self.place.command("containerd");
        command.arg("--config").arg(self.file("containerd.toml"));
        self.spawn("containerd", command)
    }

    /// Starts kubelet, kube-proxy and `CoreDNS`, which need the API server.
    pub fn start_agents(&self) -> anyhow::Result<[Process; 3]> {
        // containerd started together with the API server, so it is usually ready by now.
        try_until_blocking("containerd to take the pause image", START_TIMEOUT, || {
            let mut command = self.place.command("ctr");
            command
                .args(["--namespace", "k8s.io", "images", "import"])
                .arg(self.file("pause.tar"));
            succeed(&mut command)
        })?;
        let mut kubelet = self.place.command(&self.tools.kubelet);
        let user = format!("system:node:{NAME}");
        let identity = self
            .control
            .component("kubelet", &user, Some("system:nodes"))?;
        kubelet
            .arg(format!("--config={}", self.file("kubelet.yaml").display()))
            .arg(format!("--kubeconfig={}", identity.display()))
            .arg(format!("--hostname-override={NAME}"))
            .arg(format!("--node-ip={}", network().node));
        let mut proxy = self.place.command(&self.tools.proxy);
        proxy.arg(format!(
            "--config={}",
            self.file("kube-proxy.yaml").display()
        ));
        let mut dns = self.place.command(&self.tools.coredns);
        dns.arg("-conf").arg(self.file("Corefile"));
        Ok([
            self.spawn("kubelet", kubelet)?,
            self.spawn("kube-proxy", proxy)?,
            self.spawn("coredns", dns)?,
        ])
    }

    /// Waits until the node accepts pods and DNS works.
    pub async fn ready(&self, client: &Client) -> anyhow::Result<()> {
        let nodes = Api::<core::Node>::all(client.clone());
        try_until("the node to be ready", START_TIMEOUT, async || {
            let status = nodes.get(NAME).await?.status.unwrap_or_default();
            let conditions = status.conditions.unwrap_or_default();
            let ready = conditions
                .into_iter()
                .find(|condition| condition.type_ == "Ready")
                .context("no condition yet")?;
            ensure!(
                ready.status == "True",
                "{}",
                ready.message.unwrap_or_default()
            );
            Ok(())
        })
        .await?;
        try_until(
            "the name of the API server to resolve",
            START_TIMEOUT,
            async || {
                let mut command = self.place.command(&self.tools.pod);
                command.args([
                    "lookup",
                    &network().node.to_string(),
                    "kubernetes.default.svc.cluster.local.",
                ]);
                succeed(&mut command)
            },
        )
        .await?;
        Ok(())
    }

    fn containerd_config(&self) -> String {
        // On some machines, root lacks CAP_SYS_RESOURCE and cannot lower an OOM score. Hence restrict_oom_score_adj.
        format!(
            r#"
version = 2
disabled_plugins = [
  "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs",
]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{PAUSE}"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    default_runtime_name = "runc"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{CNI_PLUGINS}"
    conf_dir = "{cni}"
"#,
            cni = self.file("cni").display()
        )
    }

    fn kubelet_config(&self) -> serde_json::Value {
        json!({
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "authentication": {
                "anonymous": {"enabled": false},
                "webhook": {"enabled": true},
                "x509": {"clientCAFile": self.control.pki("ca.crt")},
            },
            "authorization": {"mode": "Webhook"},
            "tlsCertFile": self.control.pki("kubelet.crt"),
            "tlsPrivateKeyFile": self.control.pki("kubelet.key"),
            "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
            "cgroupDriver": "cgroupfs",
            "cgroupRoot": cgroup::name(self.state.id()),
            "failCgroupV1": false,
            "failSwapOn": false,
            "clusterDomain": "cluster.local",
            "clusterDNS": [network().node],
            "resolvConf": self.file("resolv.conf"),
            // Tests must run even if the machine is low on disk space.
            "evictionHard": {"memory.available": "50Mi", "nodefs.available": "1%", "imagefs.available": "1%"},
            "imageGCHighThresholdPercent": 100,
        })
    }

    fn proxy_config(&self) -> anyhow::Result<serde_json::Value> {
        let identity = self
            .control
            .component("kube-proxy", "system:kube-proxy", None)?;
        Ok(json!({
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
            "kind": "KubeProxyConfiguration",
            "clientConnection": {"kubeconfig": identity},
            "hostnameOverride": NAME,
            "mode": "iptables",
            "clusterCIDR": network().pods,
            // These limits apply to the whole machine, so kube-proxy must not change them.
            "conntrack": {"maxPerCore": 0, "min": 0},
        }))
    }

    fn corefile(&self) -> anyhow::Result<String> {
        // No other network is reachable. The answer "no such name" is faster than a timeout.
        let identity = self
            .control
            .component("coredns", "coredns", Some("system:masters"))?;
        let address = network().node;
        Ok(format!(
            "cluster.local:53 in-addr.arpa:53 {{
    bind {address}
    errors
    cache 5
    kubernetes {{
        kubeconfig {}
        ttl 5
    }}
}}
.:53 {{
    bind {address}
    template ANY ANY . {{
        rcode NXDOMAIN
    }}
}}
",
            identity.display()
        ))
    }

    fn file(&self, name: &str) -> PathBuf {
        self.state.dir().join("node").join(name)
    }

    fn spawn(&self, name: &str, command: Command) -> anyhow::Result<Process> {
        super::spawn(self.state.dir(), name, command)
    }
}

/// Returns the network configuration of pods: one link for each pod, without a bridge. So all packets between pods pass
/// the node, where kube-proxy handles Services.
fn pod_network() -> serde_json::Value {
    json!({
        "cniVersion": "0.4.0",
        "name": "pods",
        "plugins": [{
            "type": "ptp",
            "ipam": {
                "type": "host-local",
                "ranges": [[{"subnet": network().pods}]],
                "routes": [{"dst": network().all}],
            },
        }],
    })
}
