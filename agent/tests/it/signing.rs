//! Tests of the signatures in a real agent's calls. The app verifies them with the public Standard Webhooks library.

use std::path::Path;

use crate::harness::{SOON, Stage, get, schedule};
use cabloy_model::problem::ProblemKind;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::{npm, wait};
use serde::Deserialize;
use serde_json::json;

/// Keys that the app accepts.
const KEYS: [&str; 2] = [
    "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD",
    "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw",
];

/// A call as the app received it.
#[derive(Debug, Deserialize)]
struct Call {
    path: String,
    body: String,
    id: Option<String>,
    key: Option<String>,
    attempt: Option<String>,
    /// Whether the signature of each key is valid.
    verified: [bool; 2],
    /// Whether the app accepts the call after a change to its body or ID.
    forged: Vec<bool>,
}

struct App {
    port: u16,
    process: Process,
}

impl App {
    fn start(dir: &Path) -> Self {
        let port = free_port().unwrap();
        let mut command = child_command("node");
        command
            .arg(npm::fixture("apps/webhooks").join("app.js"))
            .arg(port.to_string())
            .arg(npm::modules("apps/webhooks"));
        command.args(KEYS);
        Self {
            port,
            process: Process::spawn("app", command, &dir.join("app.log")).unwrap(),
        }
    }

    async fn calls(&self) -> Vec<Call> {
        wait::until("the app to tell its calls", SOON, async || {
            match get(self.port, "/calls").await {
                Ok((_, text)) => Ok(serde_json::from_str(&text).unwrap()),
                Err(error) => Err(format!("{error}: {}", self.process.log_tail(5))),
            }
        })
        .await
    }

    /// Waits for a call that is signed with exactly these keys.
    async fn signed_by(&self, keys: [bool; 2]) {
        let seen = self.calls().await.len();
        wait::until(
            &format!("a call that is signed by {keys:?}"),
            SOON,
            async || {
                let calls = self.calls().await;
                calls[seen..]
                    .iter()
                    .any(|call| call.verified == keys)
                    .then_some(())
                    .ok_or(format!("{:?}", calls.last()))
            },
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_verifies_its_agent_and_keys_change_while_both_run() {
    let stage = Stage::new(1);
    let app = App::start(stage.dir());
    let key_file = stage.dir().join("signing/key");
    std::fs::create_dir_all(key_file.parent().unwrap()).unwrap();
    let write = |text: &str| {
        // Replace the file in one step, as kubelet does.
        std::fs::write(key_file.with_extension("new"), text).unwrap();
        std::fs::rename(key_file.with_extension("new"), &key_file).unwrap();
    };
    stage.files.edit(|file| {
        file["schedules"] = json!(["retried", "accepted"].map(|name| {
            let mut schedule = schedule(name, 300);
            schedule["target"]["http"]["body"] = json!({"word": "Übermut"});
            schedule["retry"]["limit"] = json!(1);
            schedule
        }));
    });
    write(KEYS[0]);
    let agent = stage
        .agent_beside("a", app.port)
        .signing_key(&key_file)
        .start();
    app.signed_by([true, false]).await;
    wait::until("an answer to each kind of request", SOON, async || {
        let calls = app.calls().await;
        let has = |path: &str, attempt: Option<&str>| {
            calls
                .iter()
                .any(|call| call.path == path && call.attempt.as_deref() == attempt)
        };
        has("/retried", Some("2")) && has("/jobs/1", None)
    })
    .await;
    assert_signed_by_first_key(&app).await;

    // The new key is added to the old one, and then replaces it.
    write(&format!("{}\n{}\n", KEYS[1], KEYS[0]));
    app.signed_by([true, true]).await;
    agent
        .until("it signs with both", |status| {
            status.signing.keys == 2 && status.problems.is_empty()
        })
        .await;
    write(KEYS[1]);
    app.signed_by([false, true]).await;

    // The status reports an invalid key. The agent continues, and so do its calls.
    write(&format!("{} whsec_tooshort", KEYS[1]));
    agent
        .until("the bad key is named", |status| {
            status.problems.iter().any(|problem| {
                problem.reason == ProblemKind::InvalidSigningKey
                    && problem.message.starts_with("key 2 of 2 is left out")
                    && problem.path.as_deref() == key_file.to_str()
            })
        })
        .await;
    app.signed_by([false, true]).await;
    std::fs::remove_file(&key_file).unwrap();
    app.signed_by([false, false]).await;
    assert_eq!(
        app.calls().await.last().unwrap().id,
        None,
        "no signature, no other header of it"
    );
    agent
        .until("the key is missed", |status| {
            let mut problems = status.problems.iter();
            status.signing.keys == 0
                && problems.any(|problem| problem.reason == ProblemKind::MissingSigningKey)
        })
        .await;
    assert!(agent.is_ready().await);
    write(KEYS[0]);
    app.signed_by([true, false]).await;
    agent
        .until("nothing is wrong", |status| status.problems.is_empty())
        .await;

    let shown = format!("{}{}", agent.log(), agent.get("/status").await.1);
    assert!(
        shown.contains("signing keys")
            && !shown.contains("C2FVsBQI")
            && !shown.contains("tooshort"),
        "{shown}"
    );
}

async fn assert_signed_by_first_key(app: &App) {
    let calls = app.calls().await;
    for call in &calls {
        assert_eq!(call.verified, [true, false], "{call:?}");
        assert!(call.forged.iter().all(|verified| !verified), "{call:?}");
        // A poll of an accepted run has no idempotency key.
        let id = call.id.as_deref().unwrap();
        assert!(id.starts_with("prod/shop/"), "{id}");
        assert!(
            call.key
                .as_ref()
                .is_none_or(|key| *key == format!("\"{id}\"")),
            "{call:?}"
        );
    }
    assert!(
        calls.iter().any(|call| call.body.contains("Übermut")),
        "bytes are signed, whatever they stand for"
    );
    let again = calls
        .iter()
        .find(|call| call.attempt.as_deref() == Some("2"))
        .unwrap();
    assert!(
        calls
            .iter()
            .any(|call| call.attempt.as_deref() == Some("1") && call.id == again.id),
        "one run, one id"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_is_given_no_key_signs_nothing_and_misses_nothing() {
    let stage = Stage::new(1);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("a", 200)]));
    let agent = stage.agent("a").start();
    let calls = stage.calls_until("a tick", |calls| !calls.is_empty()).await;
    assert!(
        calls[0]
            .headers
            .keys()
            .all(|name| !name.starts_with("webhook-")),
        "{:?}",
        calls[0].headers
    );
    agent
        .until("no key and no problem", |status| {
            status.signing.keys == 0 && status.problems.is_empty()
        })
        .await;
}
