//! etcd, API server, controller manager and scheduler.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::exec::ExecContext;
use super::kubeconfig;
use super::network::network;
use crate::tools::Tools;
use cabloy_testkit::certs::{Authority, Identity, signing_keys};
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::Process;

/// Name of the API server's process, and of its log.
pub const API_SERVER: &str = "kube-apiserver";

/// Addresses on which the API server and etcd listen.
#[derive(Debug, Clone, Copy)]
pub struct Addresses {
    /// Address of the API server inside its network namespace.
    pub apiserver: SocketAddr,
    etcd: SocketAddr,
    etcd_peers: SocketAddr,
}

impl Addresses {
    /// Chooses free ports on the loopback interface.
    pub fn free() -> anyhow::Result<Self> {
        let free = || anyhow::Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()?)));
        Ok(Self {
            apiserver: free()?,
            etcd: free()?,
            etcd_peers: free()?,
        })
    }

    /// Returns the default ports, for a network namespace without other programs.
    pub fn usual(node: IpAddr) -> Self {
        let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        Self {
            apiserver: SocketAddr::from((node, 6443)),
            etcd: local(2379),
            etcd_peers: local(2380),
        }
    }
}

/// Starts the control plane, and issues certificates for its clients.
pub struct ControlPlane<'a> {
    dir: &'a Path,
    place: &'a ExecContext,
    tools: &'a Tools,
    addresses: Addresses,
    authority: Authority,
}

impl<'a> ControlPlane<'a> {
    /// Creates the certificates of the control plane.
    pub fn new(
        dir: &'a Path,
        place: &'a ExecContext,
        tools: &'a Tools,
        addresses: Addresses,
    ) -> anyhow::Result<Self> {
        fs::create_dir_all(dir.join("pki"))?;
        let control = Self {
            dir,
            place,
            tools,
            addresses,
            authority: Authority::new()?,
        };
        let address = addresses.apiserver.ip().to_string();
        let server = control.authority.server(&[
            "localhost",
            "127.0.0.1",
            &address,
            network().kubernetes,
            "kubernetes",
            "kubernetes.default",
            "kubernetes.default.svc",
            "kubernetes.default.svc.cluster.local",
        ])?;
        control.write_identity("apiserver", &server)?;
        let to_kubelets = control
            .authority
            .client("kube-apiserver", Some("system:masters"))?;
        control.write_identity("apiserver-kubelet", &to_kubelets)?;
        fs::write(control.pki("ca.crt"), &control.authority.pem)?;
        let (private, public) = signing_keys()?;
        fs::write(control.pki("service-account.key"), private)?;
        fs::write(control.pki("service-account.pub"), public)?;
        Ok(control)
    }

    /// Starts etcd and the API server.
    pub fn start_server(&self) -> anyhow::Result<[Process; 2]> {
        let Addresses {
            etcd, etcd_peers, ..
        } = self.addresses;
        let mut command = self.place.command(&self.tools.etcd);
        command
            .arg("--data-dir")
            .arg(self.dir.join("etcd"))
            // A test cluster does not have to survive a crash of the machine.
            .arg("--unsafe-no-fsync")
            .arg(format!("--listen-client-urls=http://{etcd}"))
            .arg(format!("--advertise-client-urls=http://{etcd}"))
            .arg(format!("--listen-peer-urls=http://{etcd_peers}"))
            .arg(format!("--initial-advertise-peer-urls=http://{etcd_peers}"))
            .arg(format!("--initial-cluster=default=http://{etcd_peers}"))
            // etcd 3.4 refuses to start on Arm without this.
            .env("ETCD_UNSUPPORTED_ARCH", "arm64");
        Ok([
            self.spawn("etcd", command)?,
            self.spawn(API_SERVER, self.api_server())?,
        ])
    }

    /// Returns the command of the API server.
    pub fn api_server(&self) -> Command {
        let Addresses {
            apiserver, etcd, ..
        } = self.addresses;
        let mut command = self.place.command(&self.tools.apiserver);
        command
            .arg(format!("--etcd-servers=http://{etcd}"))
            .arg(format!("--bind-address={}", apiserver.ip()))
            .arg(format!("--advertise-address={}", apiserver.ip()))
            .arg(format!("--secure-port={}", apiserver.port()))
            .arg(format!("--service-cluster-ip-range={}", network().services))
            .args(["--authorization-mode=Node,RBAC", "--allow-privileged=true"])
            .arg("--kubelet-preferred-address-types=InternalIP")
            .arg("--service-account-issuer=https://kubernetes.default.svc.cluster.local");
        for (flag, file) in [
            ("cert-dir", ""),
            ("client-ca-file", "ca.crt"),
            ("tls-cert-file", "apiserver.crt"),
            ("tls-private-key-file", "apiserver.key"),
            ("kubelet-certificate-authority", "ca.crt"),
            ("kubelet-client-certificate", "apiserver-kubelet.crt"),
            ("kubelet-client-key", "apiserver-kubelet.key"),
            ("service-account-key-file", "service-account.pub"),
            ("service-account-signing-key-file", "service-account.key"),
        ] {
            command.arg(format!("--{flag}={}", self.pki(file).display()));
        }
        if apiserver.ip().is_loopback() {
            // The API server refuses loopback addresses as endpoints of Service `kubernetes`. Without pods, nothing
            // uses that Service.
            command.arg("--endpoint-reconciler-type=none");
        }
        command
    }

    /// Starts the controller manager and the scheduler. The API server must be running.
    pub fn start_controllers(&self) -> anyhow::Result<[Process; 2]> {
        let config = self.component(
            "kube-controller-manager",
            "system:kube-controller-manager",
            None,
        )?;
        let mut command = self.place.command(&self.tools.controller_manager);
        command
            .arg(format!("--kubeconfig={}", config.display()))
            .arg(format!("--root-ca-file={}", self.pki("ca.crt").display()))
            .arg("--service-account-private-key-file")
            .arg(self.pki("service-account.key"))
            .args([
                "--use-service-account-credentials=true",
                "--leader-elect=false",
            ])
            .arg("--secure-port=0")
            // Each controller requests its own token. With the default rate limit, these requests take half of the
            // startup time.
            .args(["--kube-api-qps=500", "--kube-api-burst=1000"]);
        let controllers = self.spawn("kube-controller-manager", command)?;

        let config = self.component("kube-scheduler", "system:kube-scheduler", None)?;
        let mut command = self.place.command(&self.tools.scheduler);
        command
            .arg(format!("--kubeconfig={}", config.display()))
            .args(["--leader-elect=false", "--secure-port=0"]);
        Ok([controllers, self.spawn("kube-scheduler", command)?])
    }

    /// Writes the administrator's kubeconfig. `server` is the API server's address as seen from the machine.
    pub fn write_admin(&self, path: &Path, server: SocketAddr) -> anyhow::Result<()> {
        let admin = self.authority.client("admin", Some("system:masters"))?;
        kubeconfig::write(path, server, &self.authority.pem, &admin)
    }

    /// Writes the kubeconfig of a component that runs next to the API server. Returns its path.
    pub fn component(
        &self,
        name: &str,
        user: &str,
        group: Option<&str>,
    ) -> anyhow::Result<PathBuf> {
        let path = self.pki(&format!("{name}.kubeconfig"));
        let identity = self.authority.client(user, group)?;
        kubeconfig::write(
            &path,
            self.addresses.apiserver,
            &self.authority.pem,
            &identity,
        )?;
        Ok(path)
    }

    /// Writes a certificate for another server of the cluster, as files `<name>.crt` and `<name>.key`.
    pub fn write_server(&self, name: &str, names: &[&str]) -> anyhow::Result<()> {
        self.write_identity(name, &self.authority.server(names)?)
    }

    /// Returns the path of a certificate or key.
    pub fn pki(&self, file: &str) -> PathBuf {
        self.dir.join("pki").join(file)
    }

    fn write_identity(&self, name: &str, identity: &Identity) -> anyhow::Result<()> {
        fs::write(self.pki(&format!("{name}.crt")), &identity.cert)?;
        fs::write(self.pki(&format!("{name}.key")), &identity.key)?;
        Ok(())
    }

    fn spawn(&self, name: &str, command: Command) -> anyhow::Result<Process> {
        super::spawn(self.dir, name, command)
    }
}
