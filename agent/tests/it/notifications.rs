//! Real agents send messages to a receiver on this machine, over HTTPS.

mod privacy;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::request::Parts;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::certs::Authority;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use hmac::{Hmac, KeyInit as _, Mac as _};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{self, ServerConfig};

use crate::harness::{Agent, Answer, RARELY_MS, SOON, Stage, TTL_MS, schedule, startup};
use crate::native_data::{self, add_schedules, complete_tick, fail_tick};

/// Token in all addresses.
const TOKEN: &str = "t0k3n-of-the-robot";

/// Answer that each service takes for a success, except Slack.
const TAKEN: &str = r#"{"errcode":0,"code":0}"#;

/// Requests and answers of the receivers, by name. An empty answer never comes.
#[derive(Default)]
struct Inbox {
    requests: BTreeMap<String, Vec<(Parts, String)>>,
    answers: BTreeMap<String, String>,
}

/// Agents with the schedule `report`, and a server for their receivers.
struct OnCall {
    stage: Stage,
    inbox: Arc<Mutex<Inbox>>,
    port: u16,
    ca: String,
    _server: JoinSet<()>,
}

impl OnCall {
    async fn new() -> Self {
        let authority = Authority::new().unwrap();
        let identity = authority.server(&["localhost"]).unwrap();
        let chain = vec![CertificateDer::from_pem_slice(identity.cert.as_bytes()).unwrap()];
        let key = PrivateKeyDer::from_pem_slice(identity.key.as_bytes()).unwrap();
        #[expect(deprecated, reason = "the agent has no other provider")]
        let config =
            ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_no_client_auth();
        let tls =
            tokio_rustls::TlsAcceptor::from(Arc::new(config.with_single_cert(chain, key).unwrap()));
        let inbox = Arc::<Mutex<Inbox>>::default();
        let shared = Arc::clone(&inbox);
        let router = axum::Router::new().fallback(async move |parts: Parts, body: String| {
            let name = parts.uri.path()[1..].to_owned();
            let answer = {
                let mut inbox = shared.lock().unwrap();
                inbox
                    .requests
                    .entry(name.clone())
                    .or_default()
                    .push((parts, body));
                inbox
                    .answers
                    .get(&name)
                    .map_or(TAKEN.to_owned(), String::clone)
            };
            if answer.is_empty() {
                std::future::pending::<()>().await;
            }
            answer
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut server = JoinSet::new();
        server.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((tcp, _)) = listener.accept().await {
                let tls = tls.clone();
                let service = TowerToHyperService::new(router.clone());
                connections.spawn(async move {
                    let stream = TokioIo::new(tls.accept(tcp).await.ok()?);
                    hyper::server::conn::http1::Builder::new()
                        .serve_connection(stream, service)
                        .await
                        .ok()
                });
            }
        });
        let stage = Stage::new(1);
        stage.files.edit(|file| {
            file["election"]["ttlMs"] = json!(TTL_MS);
            file["schedules"] = json!([schedule("report", RARELY_MS)]);
            file["schedules"][0]["description"] = json!("Sales");
            file["revisions"] = json!({"a": {}});
            file["notifications"] = json!({"receivers": []});
        });
        std::fs::create_dir(stage.dir().join("notify")).unwrap();
        stage.answer("/report", Answer::Text(500, "no database".to_owned()));
        Self {
            stage,
            inbox,
            port,
            ca: authority.pem,
            _server: server,
        }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.stage.dir().join("notify").join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.file("new"), text).unwrap();
        std::fs::rename(self.file("new"), self.file(name)).unwrap();
    }

    fn url(&self, name: &str) -> String {
        format!(
            "https://localhost:{}/{name}?access_token={TOKEN}\n",
            self.port
        )
    }

    fn add(&self, receiver: &Value) {
        let name = receiver["name"].as_str().unwrap();
        self.write(&format!("{name}.ca"), &self.ca);
        self.write(&format!("{name}.url"), &self.url(name));
        self.stage.files.edit(|file| {
            file["notifications"]["receivers"]
                .as_array_mut()
                .unwrap()
                .push(receiver.clone());
        });
    }

    fn answer(&self, name: &str, answer: &str) {
        self.inbox
            .lock()
            .unwrap()
            .answers
            .insert(name.to_owned(), answer.to_owned());
    }

    fn agent(&self, name: &str, revision: &str) -> Agent {
        self.stage
            .agent(name)
            .revision(revision)
            .notify_dir(&self.file(""))
            .start()
    }

    fn fail(&self) {
        self.stage
            .files
            .edit(|file| file["schedules"][0]["triggers"] = json!([{"id": "night"}]));
    }

    fn requests(&self, name: &str) -> Vec<(Parts, String)> {
        self.inbox
            .lock()
            .unwrap()
            .requests
            .get(name)
            .cloned()
            .unwrap_or_default()
    }

    /// Waits for the request with this number, from 1.
    async fn request(&self, name: &str, number: usize) -> (Parts, String) {
        let what = format!("request {number} of {name}");
        wait::until(&what, SOON, async || {
            self.requests(name).get(number - 1).cloned()
        })
        .await
    }

    /// Waits until the leader has served all receivers once more: a new one gets its greeting then.
    async fn round(&self, agent: &Agent, name: &str) {
        self.add(&json!({"name": name, "type": "Webhook"}));
        agent
            .until("a round", |status| {
                status
                    .receivers
                    .iter()
                    .any(|receiver| receiver.name == name && receiver.delivered_at.is_some())
            })
            .await;
    }
}

fn error(status: &AgentStatus) -> &str {
    status
        .problems
        .iter()
        .find(|problem| problem.reason == ProblemKind::NotDelivered)
        .map_or("", |problem| &problem.message)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_service_is_notified_of_a_failure_once_although_the_leader_dies() {
    let on_call = OnCall::new().await;
    let key = b"a key of 24 bytes or more";
    on_call.write(
        "webhook.secret",
        &format!("whsec_{}", BASE64_STANDARD.encode(key)),
    );
    on_call.write("dingtalk.secret", "SECtest");
    on_call.answer("slack", "ok");
    let kinds = ["DingTalk", "Feishu", "WeCom", "Slack", "Webhook"];
    for kind in kinds {
        on_call
            .add(&json!({"name": kind.to_lowercase(), "type": kind, "details": kind != "Feishu"}));
    }
    let first = on_call.agent("a", "a");
    assert!(
        on_call
            .request("wecom", 1)
            .await
            .1
            .contains("CONNECTED wecom")
    );
    on_call.fail();
    for name in kinds.map(str::to_lowercase) {
        let (_, body) = on_call.request(&name, 2).await;
        assert!(
            body.contains(r"[cabloy] prod/shop\nFAILED report (Sales): ServerError"),
            "{body}"
        );
        assert!(
            body.contains("cabloy run report --failed --namespace prod --app shop"),
            "{body}"
        );
        assert_eq!(body.contains("no database"), name != "feishu", "{body}");
    }
    let query = on_call
        .request("dingtalk", 2)
        .await
        .0
        .uri
        .query()
        .unwrap()
        .to_owned();
    assert!(
        query.starts_with(&format!("access_token={TOKEN}&timestamp=")) && query.ends_with("%3D"),
        "{query}"
    );
    let (Parts { headers, .. }, body) = on_call.request("webhook", 2).await;
    let [id, time] =
        ["webhook-id", "webhook-timestamp"].map(|name| headers[name].to_str().unwrap());
    let mac = Hmac::<sha2::Sha256>::new_from_slice(key)
        .unwrap()
        .chain_update(format!("{id}.{time}.{body}"));
    assert_eq!(
        headers["webhook-signature"],
        format!("v1,{}", BASE64_STANDARD.encode(mac.finalize().into_bytes()))
    );
    assert_eq!(
        serde_json::from_str::<Value>(&body).unwrap()["items"][0]["state"],
        "Failed"
    );

    on_call.round(&first, "before").await;
    first.kill();
    let next = on_call.agent("b", "a");
    on_call.round(&next, "after").await;
    assert!(
        on_call
            .request("after", 1)
            .await
            .1
            .contains("FAILED report"),
        "a new receiver hears what is open"
    );
    assert_eq!(
        kinds.map(|kind| on_call.requests(&kind.to_lowercase()).len()),
        [2; 5]
    );
    assert!(
        next.status()
            .await
            .receivers
            .iter()
            .all(|receiver| receiver.delivered_at.is_some())
    );
    assert_eq!(
        next.metric(r#"cabloy_agent_schedule_failing{schedule="report"}"#)
            .await,
        "1"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn runs_do_not_wait_for_a_silent_receiver_and_the_next_leader_repeats_the_message() {
    let on_call = OnCall::new().await;
    on_call.stage.files.edit(|file| {
        file["schedules"]
            .as_array_mut()
            .unwrap()
            .push(schedule("often", 100));
    });
    let first = on_call.agent("a", "a");
    on_call.round(&first, "ops").await;
    on_call.answer("ops", "");
    on_call.fail();
    on_call.request("ops", 2).await;
    let calls = on_call.stage.calls().len();
    on_call
        .stage
        .calls_until("ticks", |so_far| so_far.len() > calls + 10)
        .await;
    assert_eq!(
        error(&first.status().await),
        "",
        "the request is still open"
    );
    first.kill();
    on_call.answer("ops", TAKEN);
    let _next = on_call.agent("b", "a");
    assert!(on_call.request("ops", 3).await.1.contains("FAILED report"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn each_fault_of_a_receiver_names_its_fix_and_never_the_token() {
    let on_call = OnCall::new().await;
    on_call.add(&json!({"name": "ops", "type": "DingTalk"}));
    on_call.answer(
        "ops",
        &format!(r#"{{"errcode":310000,"errmsg":"sign not match for {TOKEN}"}}"#),
    );
    for file in ["ops.url", "ops.ca"] {
        std::fs::remove_file(on_call.file(file)).unwrap();
    }
    let agent = on_call.agent("a", "a");
    let sign = "DingTalk answers 310000 sign not match for [secret]: write the robot's secret \
                in key ops.secret";
    for (said, file, text) in [
        (
            "has no file ops.url",
            "ops.url",
            format!("oapi.example/send?access_token={TOKEN}"),
        ),
        ("ops.url is invalid", "ops.url", on_call.url("ops")),
        (
            "write its certificate in key ops.ca",
            "ops.ca",
            on_call.ca.clone(),
        ),
        (sign, "ops.secret", "SECtest".to_owned()),
    ] {
        agent
            .until(said, |status| error(status).contains(said))
            .await;
        assert_eq!(
            agent
                .metric(r#"cabloy_agent_receiver_failing{receiver="ops"}"#)
                .await,
            "1"
        );
        if said == sign {
            on_call.answer("ops", TAKEN);
        }
        on_call.write(file, &text);
    }
    agent
        .until("a delivery", |status| {
            error(status).is_empty()
                && status
                    .receivers
                    .iter()
                    .any(|receiver| receiver.delivered_at.is_some())
        })
        .await;
    assert_eq!(
        agent
            .metric(r#"cabloy_agent_notifications_total{receiver="ops",result="Failed"}"#)
            .await,
        "3"
    );
    assert!(!agent.log().contains(TOKEN) && agent.log().contains("not delivered"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_text_that_dingtalk_refuses_is_sent_again_without_the_message_of_the_app() {
    let on_call = OnCall::new().await;
    on_call.fail();
    let agent = on_call.agent("a", "a");
    agent
        .until("the failure", |status| {
            status.schedules.iter().any(|schedule| schedule.failed > 0)
        })
        .await;
    on_call.answer("ops", r#"{"errcode":430101,"errmsg":"unsafe link"}"#);
    on_call.add(&json!({"name": "ops", "type": "DingTalk", "details": true}));
    let first = on_call.request("ops", 1).await.1;
    let second = on_call.request("ops", 2).await.1;
    assert!(
        first.contains("no database")
            && second.contains("FAILED report")
            && !second.contains("no database")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_reports_the_failed_migration_of_another_revision() {
    let on_call = OnCall::new().await;
    on_call.stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({"a": {"outdated": true, "startups": {"migrate": "1"}}, "b": {"startups": {"migrate": "2"}}});
    });
    on_call
        .stage
        .answer_of("new", "/migrate", Answer::Text(500, "no column".to_owned()));
    let old = on_call.agent("old", "a");
    on_call.round(&old, "ops").await;
    let _new = on_call.agent("new", "b");
    let (_, body) = on_call.request("ops", 2).await;
    assert!(
        body.contains(r"FAILED startup/migrate: ServerError: 500 Internal Server Error\n"),
        "{body}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_heartbeat_stays_away_while_redis_takes_no_write() {
    let on_call = OnCall::new().await;
    let agent = on_call.agent("a", "a");
    let redis = &on_call.stage.redis[0];
    on_call.round(&agent, "ops").await;
    let () = redis.run(&["CONFIG", "SET", "maxmemory", "1"]);
    on_call.add(&json!({"name": "watchdog", "type": "Heartbeat"}));
    agent
        .until("a pause", |status| {
            error(status).contains("Redis takes no write")
        })
        .await;
    assert!(on_call.requests("watchdog").is_empty());
    let () = redis.run(&["CONFIG", "SET", "maxmemory", "0"]);
    assert_eq!(on_call.request("watchdog", 1).await.0.method, "GET");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_sends_its_heartbeat_in_its_first_round() {
    let on_call = OnCall::new().await;
    on_call.add(&json!({"name": "watchdog", "type": "Heartbeat"}));
    let first = on_call.agent("a", "a");
    on_call.request("watchdog", 1).await;
    first.drain();
    let next = on_call.agent("b", "a");
    next.until("a round", |status| !status.receivers.is_empty())
        .await;
    assert!(on_call.requests("watchdog").len() > 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_heartbeat_comes_each_minute_and_stops_with_redis() {
    let stopped = OnCall::new().await;
    let healthy = OnCall::new().await;
    let mut agents = Vec::new();
    for on_call in [&stopped, &healthy] {
        on_call.add(&json!({"name": "watchdog", "type": "Heartbeat"}));
        agents.push(on_call.agent("a", "a"));
        on_call.request("watchdog", 1).await;
    }
    stopped.stage.redis[0].kill();
    let started = std::time::Instant::now();
    wait::until("the second beat", Duration::from_mins(2), async || {
        healthy.requests("watchdog").len() == 2
    })
    .await;
    assert!(started.elapsed() > Duration::from_secs(50));
    assert_eq!(stopped.requests("watchdog").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_alert_that_waits_is_sent_after_a_move_of_the_queues() {
    let on_call = OnCall::new().await;
    let old = native_data::guard(&on_call.stage);
    let new = Redis::start();
    for server in [old, &new] {
        add_schedules(server, 1, 1, 0);
    }
    on_call.add(&json!({"name": "team", "type": "Webhook", "details": true}));
    let before = on_call.agent("before", "a");
    on_call.round(&before, "first").await;

    // Like the limit of one message a minute, a missing address makes the alert wait.
    std::fs::remove_file(on_call.file("team.url")).unwrap();
    fail_tick(old, 1, "no paper", 1);
    complete_tick(old, 2);
    let has_recovered = |status: &AgentStatus| {
        let mut schedules = status.all_schedules();
        schedules.any(|schedule| (schedule.failed, schedule.done) == (1, 1))
    };
    before.until("the success", has_recovered).await;
    before.kill();
    assert_eq!(on_call.requests("team").len(), 1);

    native_data::start_move(&on_call.stage, &old.client(), &new.client());
    let after = on_call.agent("after", "a");
    after
        .until("the schedule", |status| status.native_schedules.is_some())
        .await;
    on_call.write("team.url", &on_call.url("team"));
    let (_, body) = on_call.request("team", 2).await;
    assert!(body.contains("no paper"), "{body}");
}
