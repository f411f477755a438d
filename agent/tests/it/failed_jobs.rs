//! Real agents show and remove the failed jobs of the real `BullMQ` of `CabloyJS` 4 and Vona.

use cabloy_agent::native::queues::job_data::{self, JobDataError};
use cabloy_model::job_request::{JobReceipt, JobSelector};
use cabloy_model::reports::queue_report::{FailedJobs, MAX_JOB_DATA};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{npm, require, wait};
use serde_json::{Value, json};

use crate::harness::{Agent, SOON, Stage};
use crate::queues::{FRAMEWORKS, add_job, watching};
use crate::targets::App;

const QUEUE: &str = "shop-report.render";

fn removal(id: Option<&str>, until: jiff::Timestamp) -> Value {
    json!({"action": "Remove", "jobs": {"queue": QUEUE, "id": id}, "until": until})
}

async fn remove(stage: &Stage, agent: &Agent, request: &Value) -> JobReceipt {
    stage
        .files
        .edit(|file| file["queues"]["moreRequests"] = json!([request]));
    let wanted = serde_json::from_value(request.clone()).unwrap();
    let status = agent
        .until("the removal", |status| {
            status
                .job_receipts
                .iter()
                .any(|receipt| receipt.request == wanted)
        })
        .await;
    status.job_receipts[0].clone()
}

async fn a_failed_job_is_shown_and_removed(framework: &str, queue: &str) {
    let server = Redis::start();
    let stage = watching(framework, &server);
    let mut app = App::start(framework, &server).await;
    for to in ["mei@example.com".to_owned(), "x".repeat(2 * MAX_JOB_DATA)] {
        app.tell(json!({"add": ["invoice", {}, {"fails": 1, "to": to}]}))
            .await;
    }
    let pod = stage.agent("a").hasten("queues");
    let agent = pod.start();
    let (failed, text) = wait::until("two failures", SOON, async || {
        let (_, text) = agent.get(&format!("/queues/failed?name={QUEUE}")).await;
        let failed = serde_json::from_str::<FailedJobs>(&text)
            .ok()
            .filter(|failed| failed.total == 2);
        failed.map(|failed| (failed, text.clone())).ok_or(text)
    })
    .await;
    let job = failed
        .jobs
        .iter()
        .min_by_key(|job| job.details.added_at)
        .unwrap();
    let long = failed.jobs.iter().find(|other| other.id != job.id).unwrap();
    assert_eq!(
        (job.details.name.as_deref(), job.details.attempts),
        (Some("invoice"), Some(1)),
        "{text}"
    );
    assert!(
        job.details
            .stack
            .as_ref()
            .unwrap()
            .contains("as it was told\n    at "),
        "{text}"
    );
    let status = agent
        .until("the failures", |status| {
            !status.queues_with_failures.is_empty()
        })
        .await;
    for public in [
        text,
        json!(status).to_string(),
        agent.get("/metrics").await.1,
        agent.log(),
    ] {
        assert!(!public.contains("example.com"), "{public}");
    }

    let data_of = async |id: &str| {
        let job = JobSelector {
            queue: QUEUE.into(),
            id: Some(id.into()),
            ..JobSelector::default()
        };
        job_data::read(pod.config_dir(), None, &job).await
    };
    let data: Value = serde_json::from_str(&data_of(&job.id).await.unwrap().data).unwrap();
    assert_eq!(data, json!({"fails": 1, "to": "mei@example.com"}));
    let cut = data_of(&long.id).await.unwrap();
    assert!(
        cut.data_is_cut && cut.data.starts_with(r#"{"fails":1"#) && cut.data.len() <= MAX_JOB_DATA
    );

    assert_eq!(
        remove(&stage, &agent, &removal(Some(&job.id), job.failure.at))
            .await
            .count,
        1
    );
    assert!(matches!(
        data_of(&job.id).await,
        Err(JobDataError::NoSuchJob)
    ));
    assert!(!server.run::<bool>(&["EXISTS", &format!("bull_shop:queue:{queue}:{}", job.id)]));
    assert_eq!(app.tell(json!({"counts": null})).await["failed"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_job_is_shown_and_removed_with_both_versions_of_bullmq() {
    require!(npm::available());
    let [one, other] =
        FRAMEWORKS.map(|(framework, queue)| a_failed_job_is_shown_and_removed(framework, queue));
    tokio::join!(one, other);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removal_leaves_later_failures_waiting_jobs_flows_and_schedules() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    let root = format!("bull_shop:queue:{queue}:");
    add_job(&server, queue);
    // The needed jobs are the oldest ones, and fill more than one batch.
    let fill = "local root = ARGV[1]
        local function fail(id, at, ...) redis.call('ZADD', root .. 'failed', at, id) redis.call('HSET', root .. id, 'data', '{}', ...) end
        redis.call('HSET', root .. '1', 'data', '{}')
        redis.call('SADD', 'parent:dependencies', 'a child')
        for n = 1, 150 do fail('child' .. n, 1, 'parentKey', 'parent') end
        redis.call('ZADD', 'failed-parent:unsuccessful', 1, 'a child')
        fail('fatal-child', 2, 'parentKey', 'failed-parent')
        redis.call('ZADD', root .. 'repeat', 500, 'bill')
        fail('repeat:bill:400', 2, 'rjk', 'bill')
        fail('repeat:bill:500', 2, 'rjk', 'bill')
        for n = 1, 10500 do fail('old' .. n, 1000) end
        fail('later', 1001)";
    let () = server.run(&["EVAL", fill, "0", &root]);
    let stage = watching(framework, &server);
    let agent = stage.agent("a").hasten("queues").start();
    let until = jiff::Timestamp::from_millisecond(1_000).unwrap();

    assert_eq!(
        remove(&stage, &agent, &removal(Some("1"), until))
            .await
            .count,
        0
    );
    let receipt = remove(&stage, &agent, &removal(None, until)).await;
    assert_eq!((receipt.count, receipt.skipped), (10_501, 152));
    assert_eq!(server.run::<u64>(&["ZCARD", &format!("{root}failed")]), 153);
    for (id, stays) in [
        ("1", true),
        ("later", true),
        ("child150", true),
        ("repeat:bill:500", true),
        ("repeat:bill:400", false),
        ("old1", false),
    ] {
        assert_eq!(
            server.run::<bool>(&["EXISTS", &format!("{root}{id}")]),
            stays,
            "{id}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_fails_stops_no_later_one() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    let root = format!("bull_shop:queue:{queue}:");
    add_job(&server, queue);
    let fill = "local root = ARGV[1]
        redis.call('ZADD', root .. 'failed', 1, 'broken', 1, 'good')
        redis.call('SET', root .. 'broken', 'no hash')
        redis.call('HSET', root .. 'good', 'data', '{}')";
    let () = server.run(&["EVAL", fill, "0", &root]);
    let stage = watching(framework, &server);
    let until = jiff::Timestamp::from_millisecond(1_000).unwrap();
    let requests = ["broken", "good"].map(|id| removal(Some(id), until));
    stage
        .files
        .edit(|file| file["queues"]["moreRequests"] = json!(requests));

    let agent = stage.agent("a").hasten("queues").start();
    let status = agent
        .until("a receipt", |status| !status.job_receipts.is_empty())
        .await;
    let [receipt] = &status.job_receipts[..] else {
        panic!("{:?}", status.job_receipts)
    };
    assert_eq!(
        (receipt.request.jobs.id.as_deref(), receipt.count),
        (Some("good"), 1)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removal_waits_for_the_end_of_a_move() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    add_job(&server, queue);
    let failed = format!("bull_shop:queue:{queue}:failed");
    let () = server.run(&["ZADD", &failed, "1000", "7", "1000", "8"]);
    let stage = watching(framework, &server);
    let client =
        |server: &Redis| json!({"host": "127.0.0.1", "port": server.addr().port(), "db": 0});
    let until = jiff::Timestamp::from_millisecond(1_000).unwrap();
    let request = removal(Some("7"), until);
    stage.files.edit(|file| {
        let data = json!({"jobs": {"prefix": "bull_shop:queue"}});
        file["moves"] = json!([{"id": 7, "role": "queue", "data": data, "from": client(&stage.redis[0]), "to": client(&server), "rolling": true}]);
        // The same round carries this one out.
        let retry = json!({"jobs": {"queue": QUEUE, "id": "8"}, "until": until});
        file["queues"]["moreRequests"] = json!([request, retry]);
    });
    let agent = stage.agent("a").hasten("queues").start();
    agent
        .until("the retry", |status| !status.job_receipts.is_empty())
        .await;
    assert_eq!(
        server.run::<Vec<String>>(&["ZRANGE", &failed, "0", "-1"]),
        ["7"]
    );
    assert!(
        agent
            .get(&format!("/queues/failed?name={QUEUE}"))
            .await
            .1
            .contains("jobs are moving")
    );

    stage.files.edit(|file| file["moves"] = json!([]));
    remove(&stage, &agent, &request).await;
    assert!(!server.run::<bool>(&["EXISTS", &failed]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flow_that_has_failed_as_a_whole_is_removed_and_leaves_no_deduplication() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    let root = format!("bull_shop:queue:{queue}:");
    add_job(&server, queue);
    let fill = "local root = ARGV[1]
        local function fail(id, at, ...) redis.call('ZADD', root .. 'failed', at, id) redis.call('HSET', root .. id, 'timestamp', 1, 'finishedOn', at, ...) end
        fail('child', 1, 'parentKey', root .. 'parent')
        fail('parent', 2, 'deid', 'bill')
        redis.call('SADD', root .. 'parent:dependencies', root .. 'child')
        redis.call('SET', root .. 'de:bill', 'parent')
        fail('parent-of-1', 3)
        redis.call('HSET', root .. '1', 'timestamp', 1)
        redis.call('SADD', root .. 'parent-of-1:dependencies', root .. '1')";
    let () = server.run(&["EVAL", fill, "0", &root]);
    let stage = watching(framework, &server);
    let agent = stage.agent("a").hasten("queues").start();

    let until = jiff::Timestamp::from_millisecond(1_000).unwrap();
    let receipt = remove(&stage, &agent, &removal(None, until)).await;
    assert_eq!((receipt.count, receipt.skipped), (2, 1));
    let left: Vec<String> = server.run(&["ZRANGE", &format!("{root}failed"), "0", "-1"]);
    assert_eq!(left, ["parent-of-1"]);
    assert!(!server.run::<bool>(&["EXISTS", &format!("{root}de:bill")]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retried_parent_waits_for_its_retried_child() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    let root = format!("bull_shop:queue:{queue}:");
    add_job(&server, queue);
    // The parent sorts before the child that has made it fail.
    let fill = "local root = ARGV[1]
        redis.call('ZADD', root .. 'failed', 1, 'bill', 1, 'page')
        redis.call('HSET', root .. 'bill', 'timestamp', 1)
        redis.call('HSET', root .. 'page', 'timestamp', 1, 'parentKey', root .. 'bill')
        redis.call('ZADD', root .. 'bill:unsuccessful', 1, root .. 'page')";
    let () = server.run(&["EVAL", fill, "0", &root]);
    let stage = watching(framework, &server);
    let retry = json!({"jobs": {"queue": QUEUE}, "until": "1970-01-01T00:00:01Z"});
    stage
        .files
        .edit(|file| file["queues"]["moreRequests"] = json!([retry]));
    let agent = stage.agent("a").hasten("queues").start();

    let status = agent
        .until("the retry", |status| !status.job_receipts.is_empty())
        .await;
    assert_eq!(status.job_receipts[0].count, 2);
    let parents: Vec<String> =
        server.run(&["ZRANGE", &format!("{root}waiting-children"), "0", "-1"]);
    assert_eq!(parents, ["bill"]);
    let waiting: Vec<String> = server.run(&["LRANGE", &format!("{root}wait"), "0", "-1"]);
    assert!(
        waiting[0] == "page" && !waiting.contains(&parents[0]),
        "{waiting:?}"
    );
}
