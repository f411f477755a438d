//! An error of the app reaches neither a client without the token, nor a receiver without `details`.

use cabloy_model::agent_token::LEFT_OUT;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_testkit::{http, require, skip, wait};
use serde_json::json;

use super::OnCall;
use crate::commands::{start_runner, with_command, with_commands};
use crate::harness::{Agent, Answer, RARELY_MS, SOON, schedule, startup};

const TOKEN: &str = "0123456789abcdef0123456789abcdef";

const OF_RUN: &str = "run-of-mei@example.com";
const OF_STARTUP: &str = "startup-of-mei@example.com";
const OF_JOB: &str = "job-of-mei@example.com";
const JOB_ID: &str = "id-of-mei@example.com";
/// What the command of `with_commands` prints.
const OF_COMMAND: &str = "no ink";

const ENDPOINTS: [&str; 12] = [
    "/status",
    "/history",
    "/history/import",
    "/history/report",
    "/history/startup/seed",
    "/queues",
    "/queues?tenants=true",
    "/queues/failed?name=mails",
    "/queues/jobs?name=mails",
    "/metrics",
    "/readyz",
    "/leader",
];

fn texts_in(answer: &str) -> Vec<&'static str> {
    [OF_RUN, OF_STARTUP, OF_JOB, JOB_ID, OF_COMMAND]
        .into_iter()
        .filter(|text| answer.contains(text))
        .collect()
}

async fn ask(agent: &Agent, path: &str, token: Option<&str>) -> (u16, String) {
    let header = token.map_or_default(|token| format!("Cabloy-Token: {token}\r\n"));
    let address = ([127, 0, 0, 1], agent.port()).into();
    http::get_with_headers(address, path, &header)
        .await
        .unwrap()
}

async fn all_answers(agents: &[Agent], token: Option<&str>) -> String {
    let mut answers = Vec::new();
    for agent in agents {
        for path in ENDPOINTS {
            answers.push(format!("{path}: {}", ask(agent, path, token).await.1));
        }
    }
    answers.join("\n")
}

/// Writes a job that has failed, and one that keeps stalling.
fn add_jobs(on_call: &OnCall) {
    let redis = &on_call.stage.redis[0];
    let now = jiff::Timestamp::now().as_millisecond().to_string();
    let stack = json!([OF_JOB]).to_string();
    let stalling = format!("bull:mails:{JOB_ID}");
    for command in [
        &["SET", "bull:mails:id", "2"][..],
        &["HSET", "bull:mails:meta", "opts.maxLenEvents", "10000"],
        &["ZADD", "bull:mails:failed", &now, "1"],
        &[
            "HSET",
            "bull:mails:1",
            "name",
            OF_JOB,
            "failedReason",
            OF_JOB,
            "stacktrace",
            &stack,
            "finishedOn",
            &now,
        ],
        &["LPUSH", "bull:mails:active", JOB_ID],
        &[
            "HSET",
            &stalling,
            "name",
            OF_JOB,
            "timestamp",
            &now,
            "processedOn",
            &now,
            "stc",
            "3",
        ],
    ] {
        let _: redis::Value = redis.run(command);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_error_of_a_run_a_startup_a_job_or_a_command_stays_private() {
    require!(skip::linux());
    let on_call = OnCall::new().await;
    let stage = &on_call.stage;
    stage.answer("/import", Answer::Text(500, OF_RUN.to_owned()));
    stage.answer("/seed", Answer::Text(503, OF_STARTUP.to_owned()));
    stage.files.role("queue", &stage.redis[0].client());
    stage.files.edit(|file| {
        file["agentToken"] = json!(TOKEN);
        file["notifications"].take();
        file["queues"] = json!({"role": "queue", "prefix": "bull"});
        file["schedules"] = json!([
            schedule("import", RARELY_MS),
            with_command(schedule("report", RARELY_MS), false)
        ]);
        file["startups"] = json!([startup("seed")]);
        file["revisions"]["new"] = json!({"startups": {"seed": "r1"}});
    });
    add_jobs(&on_call);
    let pod = stage
        .agent("a")
        .revision("a")
        .hasten("queues")
        .notify_dir(&on_call.file(""));
    let leader = with_commands(stage, pod).start();
    let _runner = start_runner(stage, "a");
    leader
        .until("the schedules", |status| status.schedules.len() == 2)
        .await;
    stage.files.edit(|file| {
        for schedule in file["schedules"].as_array_mut().unwrap() {
            schedule["triggers"] = json!([{"id": "now"}]);
        }
    });
    let agents = [leader, on_call.agent("b", "new")];
    agents[1]
        .until("the failed startup", |status| {
            status
                .startups
                .iter()
                .any(|task| task.state == StartupState::Failed)
        })
        .await;

    // With the token, each text arrives. Otherwise its absence would prove nothing.
    wait::until("all texts", SOON, async || {
        let answers = all_answers(&agents, Some(TOKEN)).await;
        let is_complete = texts_in(&answers).len() == 5 && answers.contains("JobStalling");
        is_complete.then_some(()).ok_or(answers)
    })
    .await;
    for token in [None, Some(""), Some("another")] {
        let answers = all_answers(&agents, token).await;
        assert_eq!(texts_in(&answers), [""; 0], "{answers}");
        for kept in [
            "500 Internal Server Error",
            "503 Service Unavailable",
            "exit code 3",
        ] {
            assert!(
                answers.contains(&format!("{kept}: {LEFT_OUT}")),
                "{kept}: {answers}"
            );
        }
    }
    let (status, backlog) = ask(&agents[0], "/queues?name=mails", None).await;
    assert!(
        status == 200 && backlog.contains(r#""backlog":1"#),
        "{backlog}"
    );
    for search in [
        "/queues/failed?name=mails&match=mei",
        "/queues/jobs?name=mails&id=1",
        "/queues/jobs?name=mails&tenant=acme",
    ] {
        assert_eq!(ask(&agents[0], search, None).await.0, 403);
        assert_eq!(ask(&agents[0], search, Some(TOKEN)).await.0, 200);
    }

    assert_only_a_trusted_receiver_gets_the_texts(&on_call).await;
}

async fn assert_only_a_trusted_receiver_gets_the_texts(on_call: &OnCall) {
    // A new receiver gets all present failures.
    on_call
        .stage
        .files
        .edit(|file| file["notifications"] = json!({"receivers": []}));
    on_call.add(&json!({"name": "trusted", "type": "Webhook", "details": true}));
    let (_, body) = on_call.request("trusted", 1).await;
    assert_eq!(
        texts_in(&body),
        [OF_RUN, OF_STARTUP, JOB_ID, OF_COMMAND],
        "{body}"
    );

    on_call.answer("slack", "ok");
    let kinds = ["DingTalk", "Feishu", "WeCom", "Slack", "Webhook"];
    for kind in kinds {
        on_call.add(&json!({"name": kind.to_lowercase(), "type": kind}));
    }
    for kind in kinds {
        let (_, body) = on_call.request(&kind.to_lowercase(), 1).await;
        assert_eq!(texts_in(&body), [""; 0], "{body}");
        for kept in [
            r"ServerError: 500 Internal Server Error\n",
            r"503 Service Unavailable",
            r"CommandFailed: exit code 3\n",
            r"queues.mails: job has stalled",
            r"cabloy queues mails --namespace prod --app shop\n",
            r"cabloy logs import --failed --namespace prod --app shop\n",
        ] {
            assert!(body.contains(kept), "{kept}: {body}");
        }
    }
}
