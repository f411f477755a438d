//! Headers that the user has configured, with real agents.

use cabloy_model::problem::ProblemKind;
use serde_json::json;

use crate::harness::{Answer, Call, Stage, schedule};

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_secret_takes_effect_and_its_value_appears_nowhere() {
    let stage = Stage::new(1);
    let secret = stage.dir().join("token");
    let mut report = schedule("report", 200);
    report["target"]["http"]["headers"] = json!([
        {"name": "Authorization", "value": {"$file": secret}},
        {"name": "x-team", "value": "reports"},
    ]);
    stage.files.edit(|file| {
        file["app"]["headers"] =
            json!([{"name": "Host", "value": "shop.example"}, {"name": "X-Team", "value": "all"}]);
        file["app"]["health"] = json!({"http": {"method": "GET", "path": "/alive"}});
        file["history"] = json!({"output": true});
        file["schedules"] = json!([report]);
    });
    let agent = stage.agent("a").start();
    let has_failed = |reason: &'static str| {
        agent.until(reason, move |status| {
            status
                .schedules
                .iter()
                .flat_map(|schedule| &schedule.results)
                .any(|result| result.reason == reason)
        })
    };
    let status = has_failed("MissingSecret").await;
    assert!(
        status
            .problems
            .iter()
            .any(|problem| problem.reason == ProblemKind::MissingSecret),
        "{status:#?}"
    );
    let is_check = |call: &Call| {
        call.path == "/alive"
            && call.headers["host"] == "shop.example"
            && call.headers["x-team"] == "all"
    };
    assert!(stage.calls().iter().all(is_check), "{:#?}", stage.calls());

    stage.answer(
        "/report",
        Answer::Text(
            401,
            "<html><h1>401 Unauthorized</h1>token 0ld-s3cret-t0ken is unknown".to_owned(),
        ),
    );
    std::fs::write(&secret, "Bearer 0ld-s3cret-t0ken\n").unwrap();
    let status = has_failed("Forbidden").await;
    assert_eq!(
        status.schedules[0].results[0].message,
        "401 Unauthorized: token [secret] is unknown"
    );
    let shown = [
        agent.get("/status").await.1,
        agent.get("/history/report").await.1,
        agent.log(),
    ];
    assert!(
        shown.iter().all(|text| !text.contains("s3cret")),
        "{shown:#?}"
    );

    let next = stage.dir().join("next");
    std::fs::write(&next, "Bearer new").unwrap();
    std::fs::rename(next, &secret).unwrap();
    let is_new = |call: &Call| {
        call.headers
            .get("authorization")
            .is_some_and(|value| value == "Bearer new")
    };
    let calls = stage
        .calls_until("the new token", |calls| calls.iter().any(is_new))
        .await;
    let headers = &calls.iter().find(|call| is_new(call)).unwrap().headers;
    assert_eq!(
        [&headers["host"], &headers["x-team"]],
        ["shop.example", "reports"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_old_pod_without_the_secret_leaves_the_run_to_a_new_one() {
    let stage = Stage::new(1);
    let secret = stage.dir().join("token");
    let mut report = schedule("report", 1_000);
    report["target"]["http"]["headers"] =
        json!([{"name": "Authorization", "value": {"$file": secret}}]);
    stage.files.edit(|file| {
        file["schedules"] = json!([report]);
        file["revisions"] = json!({"old": {"outdated": true}, "new": {}});
    });
    let old = stage.agent("a").revision("old").start();
    old.until("a run that waits", |status| {
        status
            .schedules
            .iter()
            .any(|schedule| schedule.retry.is_some())
    })
    .await;
    std::fs::write(&secret, "Bearer new").unwrap();
    let new = stage.agent("b").revision("new").start();
    new.until_standing().await;
    old.drain();
    let status = new
        .until("a run", |status| {
            status.schedules.iter().any(|schedule| schedule.done > 0)
        })
        .await;
    assert_eq!(status.schedules[0].failed, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_in_the_location_of_an_accepted_run_is_not_shown() {
    for (location, hidden) in [
        ("/jobs?key=a%2Bs3cret-t0ken", "/jobs?key=***"),
        ("/jobs?a%2Bs3cret-t0ken", "[secret]"),
        ("urn:a+s3cret-t0ken", "[secret]"),
    ] {
        let stage = Stage::new(1);
        let secret = stage.dir().join("token");
        std::fs::write(&secret, "a+s3cret-t0ken").unwrap();
        let mut report = schedule("report", 200);
        report["target"]["http"]["headers"] =
            json!([{"name": "X-Key", "value": {"$file": secret}}]);
        stage.files.edit(|file| file["schedules"] = json!([report]));
        stage.answer("/report", Answer::Location(location.to_owned()));
        stage.answer("/jobs", Answer::Status(404));
        let agent = stage.agent("a").start();
        let status = agent.until("a result", |status| {
            status
                .schedules
                .iter()
                .any(|report| !report.results.is_empty())
        });
        let shown = format!("{:?} {}", status.await, agent.log());
        assert!(
            shown.contains(hidden) && !shown.contains("s3cret"),
            "{shown}"
        );
    }
}
