//! Tests of edited configuration files and passwords.

use std::collections::BTreeSet;
use std::path::Path;

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::redis::Redis;
use serde_json::json;

use crate::harness::{Call, Stage, schedule};

#[tokio::test(flavor = "multi_thread")]
async fn valid_files_are_applied_while_the_agent_runs_and_invalid_ones_rejected() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", 200)]));
    let agent = stage.agent("a").start();
    stage
        .calls_until("a tick", |calls| calls.iter().any(|call| call.path == "/a"))
        .await;
    let token = agent.status().await.election.unwrap().token;

    stage.files.edit(|file| {
        file["schedules"][0]["everyMs"] = json!(300);
        file["schedules"][0]["target"]["http"]["path"] = json!("/b");
    });
    let calls = stage
        .calls_until("ticks of the new text", |calls| {
            calls.iter().filter(|call| call.path == "/b").count() > 3
        })
        .await;
    let keys: BTreeSet<_> = calls.iter().map(|call| &call.key).collect();
    assert_eq!(keys.len(), calls.len(), "no tick is doubled by the edit");
    assert_eq!(
        agent.status().await.election.unwrap().token,
        token,
        "and nobody had to resign for it"
    );

    stage
        .files
        .edit(|file| file["schedules"][0]["everyMs"] = json!(0));
    agent
        .until("the bad files are refused", |status| {
            status.config.error.is_some()
        })
        .await;
    let before = stage.calls().len();
    stage
        .calls_until("ticks go on by the good files", |calls| {
            calls.len() > before + 3
        })
        .await;
    assert!(agent.is_ready().await);
    stage
        .files
        .edit(|file| file["schedules"][0]["everyMs"] = json!(300));
    agent
        .until("the files are good again", |status| {
            status.config.error.is_none()
        })
        .await;
    assert_eq!(
        agent
            .metric(r#"cabloy_agent_reloads_total{result="taken"}"#)
            .await,
        "2",
        "good again, and nothing new"
    );
    assert_eq!(
        agent
            .metric(r#"cabloy_agent_reloads_total{result="refused"}"#)
            .await,
        "1"
    );

    stage.files.edit(|file| file["schedules"] = json!([]));
    agent
        .until("the schedule is gone", |status| status.schedules.is_empty())
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_secret_is_named_and_heals() {
    let redis = Redis::builder().password("right").start();
    let stage = Stage::with(vec![redis]);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", 200)]));
    let secret = stage.dir().join("secrets/password");
    stage.files.password(&secret);
    let agent = stage.agent("a").start();
    let has = |reason: ProblemKind| {
        move |status: &AgentStatus| {
            status
                .problems
                .iter()
                .any(|problem| problem.reason == reason)
        }
    };
    agent
        .until("the secret is missed", has(ProblemKind::MissingSecret))
        .await;
    let metric = r#"cabloy_agent_problems{reason="MissingSecret"}"#;
    assert_eq!(agent.metric(metric).await, "1");
    let (code, said) = agent.get("/readyz").await;
    assert_eq!(code, 503);
    assert!(
        said.contains("redis/redlock/client.json[0].password"),
        "{said}"
    );
    let problem = agent.status().await.problems.remove(0);
    assert_eq!(problem.path.as_deref(), secret.to_str());

    std::fs::create_dir_all(secret.parent().unwrap()).unwrap();
    std::fs::write(&secret, "wrong\n").unwrap();
    agent
        .until("the password is wrong", has(ProblemKind::WrongPassword))
        .await;
    agent.until_ready().await;
    std::fs::write(&secret, "right\n").unwrap();
    stage.calls_until("a tick", |calls| !calls.is_empty()).await;
    agent
        .until("nothing is wrong", |status| status.problems.is_empty())
        .await;
    assert!(
        !agent.log().contains("right"),
        "no password is ever printed"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_secret_is_used_and_reported_only_when_redis_accepts_it() {
    let stage = Stage::with(vec![Redis::builder().password("first").start()]);
    let redis = &stage.redis[0];
    let secrets = stage.dir().join("secrets");
    bring_secret(&secrets, "..1", Some("first"));
    stage.files.password(&secrets.join("..data/password"));
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", 200)]));
    let agent = stage.agent("a").secrets(&secrets).start();
    let is_leading = |status: &AgentStatus| {
        let mut election = status.election.iter();
        election.any(|election| election.leading)
    };
    let before = agent
        .until("it leads", |status| {
            is_leading(status) && status.config.secrets_at.is_some()
        })
        .await;

    for (version, password, reason) in [
        ("..2", None, ProblemKind::MissingSecret),
        ("..3", Some("second"), ProblemKind::SecretRejected),
    ] {
        bring_secret(&secrets, version, password);
        let has_problem = |status: &AgentStatus| {
            status
                .problems
                .iter()
                .any(|problem| problem.reason == reason)
        };
        agent.until("the problem", has_problem).await;
        // New connections need a login, which the open ones have had.
        let _: u64 = redis.run(&["CLIENT", "KILL", "TYPE", "normal"]);
        let count = stage.calls_until("the ticks so far", |_| true).await.len();
        let has_ticked = |calls: &[Call]| calls.len() > count + 2;
        stage.calls_until("further ticks", has_ticked).await;
        let status = agent.status().await;
        assert_eq!(status.config.secrets_at, before.config.secrets_at);
    }

    let () = redis.run(&["ACL", "SETUSER", "default", ">second"]);
    agent
        .until("the change", |status| {
            let mut problems = status.problems.iter();
            status.config.secrets_at > before.config.secrets_at
                && problems.all(|problem| problem.reason != ProblemKind::SecretRejected)
        })
        .await;
    let () = redis.run(&["ACL", "SETUSER", "default", "<first"]);
    agent
        .until("the new login", |status| {
            status.config.loaded_at > before.config.loaded_at && is_leading(status)
        })
        .await;
}

/// Writes a Secret as kubelet does: creates a new folder, then replaces the link to it in one step.
fn bring_secret(secrets: &Path, version: &str, password: Option<&str>) {
    std::fs::create_dir_all(secrets.join(version)).unwrap();
    if let Some(password) = password {
        std::fs::write(secrets.join(version).join("password"), password).unwrap();
    }
    std::os::unix::fs::symlink(version, secrets.join("..data_tmp")).unwrap();
    std::fs::rename(secrets.join("..data_tmp"), secrets.join("..data")).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_agent_reports_changed_passwords_even_if_it_uses_none() {
    let stage = Stage::new(1);
    let secrets = stage.dir().join("secrets");
    let bring = |version: &str| bring_secret(&secrets, version, Some(version));
    let agent = stage.agent("a").secrets(&secrets).start();
    let first = agent
        .until("files", |status| status.config.hash.is_some())
        .await;
    assert_eq!(first.config.secrets_at, None);
    bring("..1");
    let first = agent
        .until("the first ones", |status| {
            status.config.secrets_at.is_some()
        })
        .await
        .config;
    bring("..2");
    let second = agent
        .until("other ones", |status| {
            status.config.secrets_at > first.secrets_at
        })
        .await
        .config;
    assert_eq!(
        (second.hash, second.loaded_at),
        (first.hash, first.loaded_at),
        "it is no news for the agent's own files"
    );
    let (_, shown) = agent.get("/status").await;
    assert!(!shown.contains("..2"), "nothing is told of what they are");
}
