//! Calls the real apps by the hosts of the Ingress of each production overlay, with the settings of that overlay.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use cabloy_testkit::cabloy::{self, BOOT};
use cabloy_testkit::process::{Group, child_command};
use cabloy_testkit::vona::full_app;
use cabloy_testkit::{cache::checkout, port::free_port, redis::Redis, require, wait::until};
use cabloy_tests::tools::Tools;
use serde::Deserialize as _;
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// The objects that `kubectl apply --kustomize` would apply.
struct Overlay(Vec<Value>);

impl Overlay {
    fn render(folder: &str) -> Self {
        let output = child_command(&Tools::get().kubectl)
            .arg("kustomize")
            .arg(checkout().join(folder))
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        let documents = serde_yaml::Deserializer::from_slice(&output.stdout);
        Self(
            documents
                .map(|document| Value::deserialize(document).unwrap())
                .collect(),
        )
    }

    /// Returns the first object of a kind whose name starts with `name`.
    fn find(&self, kind: &str, name: &str) -> Option<&Value> {
        self.0.iter().find(|object| {
            object["kind"] == kind && text(&object["metadata"]["name"]).starts_with(name)
        })
    }

    fn containers(&self) -> &Value {
        &self.find("Deployment", "shop-web").unwrap()["spec"]["template"]["spec"]["containers"]
    }

    /// Returns the host of a rule of the Ingress, and the port of the pod to which its Service leads.
    fn route(&self, rule: usize) -> (&str, &Value) {
        let rule = &self.find("Ingress", "shop").unwrap()["spec"]["rules"][rule];
        let backend = &rule["http"]["paths"][0]["backend"]["service"];
        let service = self.find("Service", text(&backend["name"])).unwrap();
        let target = named(&service["spec"]["ports"], text(&backend["port"]["name"])).unwrap();
        let port = list(self.containers())
            .find_map(|container| named(&container["ports"], text(&target["targetPort"])));
        (text(&rule["host"]), &port.unwrap()["containerPort"])
    }

    /// Returns the configuration from the Secrets of `app.configFrom` that the overlay itself creates.
    fn app_config(&self) -> impl Iterator<Item = Value> {
        let app = &self.find("CabloyCluster", "shop").unwrap()["spec"]["app"];
        list(&app["configFrom"])
            .filter_map(|source| self.find("Secret", text(&source["secretRef"]["name"])))
            .flat_map(|secret| secret["data"].as_object().unwrap().values())
            .map(|data| {
                BASE64_STANDARD
                    .decode(text(data).replace('\n', ""))
                    .unwrap()
            })
            .map(|json| serde_json::from_slice(&json).unwrap())
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn named<'a>(items: &'a Value, name: &str) -> Option<&'a Value> {
    list(items).find(|item| item["name"] == name)
}

/// Sends a request as an Ingress controller forwards it, and returns the whole response.
async fn call(port: u16, host: &str, request: &str) -> String {
    let connect = async || TcpStream::connect(("127.0.0.1", port)).await;
    let mut stream = until("the port to open", BOOT, connect).await;
    let head = format!(
        "{request} HTTP/1.0\r\nhost: {host}\r\nx-forwarded-host: {host}\r\ncontent-length: 0\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

fn assert_status(response: &str, status: u16) {
    assert!(
        response.starts_with(&format!("HTTP/1.1 {status} ")),
        "{response}"
    );
}

/// Starts nginx with the overlay's file, in which only ports and the folder of the volumes differ.
fn start_nginx(overlay: &Overlay, volumes: &Path, app: u16, ports: [u16; 2]) -> Group {
    let files = &overlay.find("ConfigMap", "nginx").unwrap()["data"];
    let mut servers = text(&files["nginx.conf"])
        .replace("/usr/share/nginx/app", volumes.to_str().unwrap())
        .replace("127.0.0.1:7002", &format!("127.0.0.1:{app}"));
    for (rule, port) in ports.into_iter().enumerate() {
        let listen = format!("listen {};", overlay.route(rule).1);
        servers = servers.replace(&listen, &format!("listen 127.0.0.1:{port};"));
    }
    let file = volumes.join("nginx.conf");
    let config =
        format!("daemon off; pid nginx.pid; events {{}} http {{ access_log off; {servers} }}");
    fs::write(&file, config).unwrap();
    let mut command = child_command("/usr/sbin/nginx");
    command
        .args(["-e", "stderr", "-p"])
        .arg(volumes)
        .arg("-c")
        .arg(file);
    Group::spawn("nginx", command, &volumes.join("nginx.log")).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_the_cabloy4_overlay_serves_the_app_and_its_cms_at_the_hosts_of_its_ingress() {
    require!(cabloy::available());
    let overlay = Overlay::render("examples/overlays/prod");
    let redis = Redis::start();
    let project = cabloy::Project::new();
    let database = cabloy::database().await;
    let pod = project.pod("web", &database, redis.addr());
    let pod = overlay
        .app_config()
        .fold(pod, |pod, config| pod.config(&config))
        .start()
        .await;

    let volumes = tempfile::tempdir().unwrap();
    // The workers of nginx run as another user.
    fs::set_permissions(volumes.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let site = volumes.path().join("cabloy/shop/public/1/cms/dist");
    fs::create_dir_all(&site).unwrap();
    fs::write(site.join("index.html"), "the first article").unwrap();
    let [web, cms] = [(); 2].map(|()| free_port().unwrap());
    let _nginx = start_nginx(&overlay, volumes.path(), pod.port(), [web, cms]);

    let (host, _) = overlay.route(0);
    let echo = format!("POST {}", cabloy::HEALTH);
    assert_status(&call(web, host, &echo).await, 200);
    assert_status(&call(web, &format!("no-tenant.{host}"), &echo).await, 423);
    for (port, host, request) in [
        (web, host, "GET /cms-test/"),
        (cms, overlay.route(1).0, "GET /"),
    ] {
        let page = call(port, host, request).await;
        assert!(page.ends_with("the first article"), "{host}: {page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_the_vona_overlay_serves_the_app_at_the_host_of_its_ingress() {
    require!(full_app::available());
    let overlay = Overlay::render("examples/vona-overlays/prod");
    let redis = Redis::start();
    let database = full_app::database();
    let mut project = full_app::Project::new(&serde_json::json!({}));
    let name = "SERVER_SUBDOMAINOFFSET";
    let offset = named(&named(overlay.containers(), "app").unwrap()["env"], name);
    project.env = Vec::from_iter(offset.map(|offset| (name, text(&offset["value"]).to_owned())));
    let pod = project.start("web", 1, &database, redis.addr()).await;

    let (host, _) = overlay.route(0);
    let env = &named(overlay.containers(), "app").unwrap()["env"];
    let address = ["SERVER_SERVE_PROTOCOL", "SERVER_SERVE_HOST"]
        .map(|name| text(&named(env, name).unwrap()["value"]));
    assert_eq!(address, ["https", host]);
    let ping = format!("POST {}", full_app::HEALTH);
    assert_status(&call(pod.port(), host, &ping).await, 200);
    assert_status(
        &call(pod.port(), &format!("no-tenant.{host}"), &ping).await,
        423,
    );
}
