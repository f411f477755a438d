//! Real agents count the queues of the real `BullMQ` of `CabloyJS` 4 and Vona.

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::queue_report::{FailedJobs, QueueCounts, QueueReport};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{npm, require, wait};
use serde_json::{Value, json};

use crate::harness::{Agent, SOON, Stage};
use crate::targets::App;

/// Frameworks with the name of their queue `shop-report.render`.
pub const FRAMEWORKS: [(&str, &str); 2] = [
    ("cabloy4", "-||shop-report||render"),
    ("vona", "-||shop-report.queue.render"),
];

const RENDER: &str = "/queues?name=shop-report.render";
const HASH: &str = "bull_shop:queue:cabloy-agent:queues";

/// Returns a stage whose agents watch the queues on `server`.
pub fn watching(framework: &str, server: &Redis) -> Stage {
    let stage = Stage::new(1);
    stage.files.role(
        "queue",
        &json!({"host": "127.0.0.1", "port": server.addr().port(), "db": 0}),
    );
    stage.files.edit(|file| {
        file["app"]["framework"] = json!(framework);
        file["queues"] = json!({"role": "queue", "prefix": "bull_shop:queue"});
    });
    stage
}

/// Waits until `enough` accepts the first queue in the answer to `path`, and returns that answer.
async fn counted(agent: &Agent, path: &str, enough: impl Fn(&QueueCounts) -> bool) -> QueueReport {
    wait::until("the counts", SOON, async || {
        let (_, text) = agent.get(path).await;
        let report = serde_json::from_str::<QueueReport>(&text).ok();
        report
            .filter(|report| report.queues.first().is_some_and(&enough))
            .ok_or(text)
    })
    .await
}

async fn refused(agent: &Agent, status: u16, text: &str) {
    wait::until(text, SOON, async || {
        let answer = agent.get(RENDER).await;
        (answer.0 == status && answer.1.contains(text))
            .then_some(())
            .ok_or(format!("{answer:?}"))
    })
    .await;
}

/// Adds a waiting job to a queue, as far as counts can tell.
pub fn add_job(server: &Redis, queue: &str) {
    let id: u64 = server.run(&["INCR", &format!("bull_shop:queue:{queue}:id")]);
    let () = server.run(&[
        "LPUSH",
        &format!("bull_shop:queue:{queue}:wait"),
        &id.to_string(),
    ]);
}

async fn counts_equal_those_of_bullmq(framework: &str) {
    let server = Redis::start();
    let stage = watching(framework, &server);
    let mut app = App::start(framework, &server).await;
    let add = async |app: &mut App, options: Value, data: Value| {
        app.tell(json!({"add": ["job", options, data]})).await
    };
    for data in [
        json!({}),
        json!({"fails": 1}),
        json!({"hangs": server.addr().port()}),
    ] {
        add(&mut app, json!({}), data).await;
    }
    app.until("a job hangs", |line| line["hangs"].is_string())
        .await;
    app.tell(json!({"stop": null})).await;
    // In an empty queue of `BullMQ` 2, a delayed job leaves a marker.
    add(&mut app, json!({"delay": 3_600_000}), json!({})).await;
    let agent = stage.agent("a").start();
    let queue = counted(&agent, RENDER, |_| true).await.queues.remove(0);
    assert_eq!(
        (queue.waiting, queue.oldest_seconds, queue.backlog),
        (0, None, 1),
        "{queue:?}"
    );

    let old = jiff::Timestamp::now().as_millisecond() - 600_000;
    for options in [
        json!({}),
        json!({"priority": 2}),
        json!({"delay": 120_000, "timestamp": old}),
    ] {
        add(&mut app, options, json!({})).await;
    }
    let queue = counted(&agent, RENDER, |counts| counts.waiting == 3)
        .await
        .queues
        .remove(0);
    let theirs = app.tell(json!({"counts": null})).await;
    let ours =
        json!({"active": queue.active, "completed": queue.completed, "failed": queue.failed});
    assert!(
        ours.as_object()
            .unwrap()
            .iter()
            .all(|(state, jobs)| theirs[state] == *jobs && *jobs == 1),
        "{theirs} {ours}"
    );
    assert_eq!(
        (
            queue.delayed,
            queue.backlog,
            queue.failed_last_hour,
            &theirs["delayed"]
        ),
        (1, 4, 1, &json!(2))
    );
    assert!(
        (480..600).contains(&queue.oldest_seconds.unwrap()),
        "{queue:?}"
    );
    assert_eq!(queue.last_failure.unwrap().message, "as it was told");

    app.tell(json!({"pause": null})).await;
    let report = counted(&agent, RENDER, |counts| counts.paused).await;
    assert_eq!((report.backlog, report.queues[0].waiting), (0, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_equal_those_of_both_versions_of_bullmq() {
    require!(npm::available());
    tokio::join!(
        counts_equal_those_of_bullmq("cabloy4"),
        counts_equal_those_of_bullmq("vona")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn only_the_newest_finished_jobs_stay_also_on_a_full_server() {
    require!(npm::available());
    for (framework, queue) in FRAMEWORKS {
        let server = Redis::start();
        let stage = watching(framework, &server);
        let mut app = App::start(framework, &server).await;
        app.tell(json!({"fill": 100})).await;
        let completed = format!("bull_shop:queue:{queue}:completed");
        wait::until("all jobs", SOON, async || {
            server.run::<u64>(&["ZCARD", &completed]) == 100
        })
        .await;
        let agent = stage.agent("a").start();
        agent
            .until("the counts", |status| status.counted_queues == Some(1))
            .await;
        assert_eq!(
            agent
                .metric(r#"cabloy_agent_queue_jobs{queue="shop-report.render",state="completed"}"#)
                .await,
            "100"
        );
        let newest: Vec<String> = server.run(&["ZRANGE", &completed, "-3", "-1"]);
        drop(app);
        let () = server.run(&["CONFIG", "SET", "maxmemory", "1"]);
        stage
            .files
            .edit(|file| file["queues"]["history"] = json!({"completed": 3}));
        counted(&agent, RENDER, |counts| counts.completed == 3).await;
        assert_eq!(
            server.run::<Vec<String>>(&["ZRANGE", &completed, "0", "-1"]),
            newest
        );
        assert_eq!(
            server
                .run::<Vec<String>>(&["KEYS", &format!("bull_shop:queue:{queue}:[0-9]*")])
                .len(),
            3
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn any_agent_answers_and_none_answers_a_false_zero() {
    let server = Redis::start();
    let stage = watching("cabloy4", &server);
    let queue = FRAMEWORKS[0].1;
    add_job(&server, queue);
    let follower = stage.agent("b").elect(false).start();
    refused(&follower, 503, "no leader has finished its search").await;
    let leader = stage.agent("a").start();
    leader
        .until("the counts", |status| status.counted_queues.is_some())
        .await;
    leader.kill();
    add_job(&server, queue);
    assert_eq!(
        counted(&follower, RENDER, |counts| counts.waiting == 2)
            .await
            .backlog,
        2
    );
    let (status, text) = follower
        .get("/queues?name=shop-report.render&name=render")
        .await;
    assert!(
        status == 404 && text.ends_with("the known ones are: shop-report.render"),
        "{status} {text}"
    );
    assert_eq!(
        follower.get("/queues?queue=shop-report.render").await.0,
        400
    );

    let () = server.run(&["DEL", &format!("bull_shop:queue:{queue}:wait")]);
    let client = |port: u16| json!({"host": "127.0.0.1", "port": port, "db": 0});
    let from = client(stage.redis[0].addr().port());
    let to = client(server.addr().port());
    let data = json!({"jobs": {"prefix": "bull_shop:queue"}});
    let moving =
        json!([{"id": 7, "role": "queue", "data": data, "from": from, "to": to, "rolling": true}]);
    stage.files.edit(|file| file["moves"] = moving);
    refused(&follower, 503, "jobs are moving").await;
    server.kill();
    refused(&follower, 503, "role queue").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn tenants_are_summed_and_a_stuck_or_serial_queue_is_known() {
    let server = Redis::start();
    let stage = watching("cabloy4", &server);
    let each = "for n = 1, 1000 do local root = 'bull_shop:queue:t' .. n .. \
                '||shop-report||render:' redis.call('SET', root .. 'id', 2) \
                redis.call('LPUSH', root .. 'wait', 1, 2) end";
    let () = server.run(&["EVAL", each, "0"]);
    // A key of another type, a job with an id of its own, and a queue that waits since the time of another leader.
    let () = server.run(&[
        "SET",
        "bull_shop:queue:t1||shop-report||render:delayed",
        "x",
    ]);
    let () = server.run(&["SET", "bull_shop:queue:t1||shop-report||render:de:id", "x"]);
    let () = server.run(&[
        "HSET",
        HASH,
        "t7||shop-report||render",
        r#"{"unattended":["1","2026-01-01T00:00:00Z"]}"#,
    ]);
    let agent = stage.agent("a").start();
    let status = agent
        .until("the counts", |status| status.counted_queues.is_some())
        .await;
    let [stuck] = &status.problems[..] else {
        panic!("{status:#?}")
    };
    assert!(
        stuck.reason == ProblemKind::QueueStuck
            && stuck.message.starts_with("jobs of tenant t7 wait"),
        "{stuck:?}"
    );
    assert_eq!(agent.get("/metrics").await.1.matches("{queue=").count(), 9);
    assert_eq!(counted(&agent, "/queues", |_| true).await.backlog, 2_000);
    assert_eq!(
        counted(&agent, "/queues?tenants=true", |_| true)
            .await
            .queues
            .len(),
        1_000
    );

    let () = server.run(&[
        "RPOPLPUSH",
        "bull_shop:queue:t7||shop-report||render:wait",
        "bull_shop:queue:t7||shop-report||render:active",
    ]);
    let () = stage.redis[0].run(&["SET", "redlock_shop:~:queue:t7||shop-report||render", "x"]);
    assert_eq!(
        counted(&agent, "/queues", |counts| counts.serial)
            .await
            .backlog,
        1_000
    );
    agent
        .until("no warning", |status| status.problems.is_empty())
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_missing_permission_is_named() {
    let server = Redis::start();
    let stage = watching("cabloy4", &server);
    let () = server.run(&["ACL", "SETUSER", "default", "-scan"]);
    let agent = stage.agent("a").start();
    let status = agent
        .until("a warning", |status| !status.problems.is_empty())
        .await;
    let problem = &status.problems[0];
    assert!(
        problem.reason == ProblemKind::QueuesUnknown && problem.message.contains("+scan"),
        "{problem:?}"
    );
    assert!(problem.message.contains("watch: false"), "{problem:?}");
    assert_eq!(status.counted_queues, None);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_leader_warns_only_beyond_its_memory_and_a_named_queue_is_still_counted() {
    let server = Redis::start();
    let fill = "for n = 1, 8191 do local queue = 'bull_shop:queue:q' .. n redis.call('SET', \
                queue .. ':id', 1) redis.call('HSET', queue .. ':meta', 'a', 1) \
                redis.call('LPUSH', queue .. ':wait', 1) end";
    let () = server.run(&["EVAL", fill, "0"]);
    add_job(&server, "mail:send");
    // A deduplication ID, and a queue of another app with a longer prefix.
    let () = server.run(&["SET", "bull_shop:queue:q1:de:id", "1"]);
    add_job(&server, "other:mail");
    let () = server.run(&[
        "HSET",
        "bull_shop:queue:other:mail:meta",
        "version",
        "bullmq:5.74.1",
    ]);
    let stage = watching("generic", &server);
    let agent = stage.agent("a").start();
    let report = counted(&agent, "/queues", |_| true).await;
    assert_eq!(
        (report.backlog, report.queues.len(), report.problem),
        (8192, 8192, None)
    );
    let status = agent
        .until("a count", |status| status.counted_queues == Some(8192))
        .await;
    assert_eq!(status.problems, []);

    for name in ["q1:de", "other:mail"] {
        assert_eq!(agent.get(&format!("/queues?name={name}")).await.0, 404);
    }

    add_job(&server, "one-more");
    agent
        .until("a warning", |status| {
            status
                .problems
                .iter()
                .any(|problem| problem.reason == ProblemKind::QueuesUnknown)
        })
        .await;
    assert_eq!(
        counted(&agent, "/queues?name=q999", |_| true).await.backlog,
        1
    );
    refused(&agent, 404, "there is no queue").await;
}

/// Adds the event with which a job of the queue `shop-report.render` of Vona ends.
fn end_job(server: &Redis, event: &str, reason: &str) {
    let events = format!("bull_shop:queue:{}:events", FRAMEWORKS[1].1);
    let _: String = server.run(&[
        "XADD",
        &events,
        "*",
        "event",
        event,
        "jobId",
        "1",
        "failedReason",
        reason,
    ]);
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_count_also_if_the_app_removes_failed_jobs() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    add_job(&server, queue);
    end_job(&server, "completed", "");
    for number in 1..=7 {
        end_job(&server, "failed", &format!("no ink {number}"));
    }
    let stage = watching(framework, &server);
    let agent = stage.agent("a").hasten("queues").start();
    let report = counted(&agent, RENDER, |counts| counts.last_failure.is_some()).await;
    let counts = &report.queues[0];
    assert_eq!(
        (counts.failed, counts.failed_last_hour, counts.more_failed),
        (0, 7, false)
    );
    assert_eq!(counts.last_failure.as_ref().unwrap().message, "no ink 7");
    let is_failing = || {
        server
            .run::<String>(&["HGET", HASH, queue])
            .contains("failingSince")
    };
    wait::until("the start of the failures", SOON, async || is_failing()).await;
    end_job(&server, "completed", "");
    wait::until("their end", SOON, async || !is_failing()).await;

    end_job(&server, "failed", "poison");
    let () = server.run(&[
        "ZADD",
        &format!("bull_shop:queue:{queue}:failed"),
        "1000",
        "7",
    ]);
    wait::until("a new failure", SOON, async || is_failing()).await;
    let removal = json!({"action": "Remove", "jobs": {"queue": "shop-report.render"}, "until": "1970-01-01T00:00:01Z"});
    stage
        .files
        .edit(|file| file["queues"]["moreRequests"] = json!([removal]));
    wait::until("its removal", SOON, async || !is_failing()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_finished_retry_is_not_repeated_for_the_jobs_of_an_older_snapshot() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    add_job(&server, queue);
    let failed = format!("bull_shop:queue:{queue}:failed");
    let fail = || server.run::<()>(&["ZADD", &failed, "1000", "7"]);
    fail();
    let stage = watching(framework, &server);
    let request = json!({"jobs": {"queue": "shop-report.render"}, "until": "2026-01-01T00:00:00Z"});
    stage
        .files
        .edit(|file| file["queues"]["moreRequests"] = json!([request]));
    let agent = stage.agent("a").hasten("queues").start();
    agent
        .until("the retry", |status| status.job_receipts.len() == 1)
        .await;
    assert!(!server.run::<bool>(&["EXISTS", &failed]));

    fail();
    // The leader counts a new queue only after a further whole round.
    for (other, count) in [("-||a.queue.b", 2), ("-||a.queue.c", 3)] {
        add_job(&server, other);
        agent
            .until("a round", |status| status.counted_queues == Some(count))
            .await;
    }
    assert!(server.run::<bool>(&["EXISTS", &failed]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_queue_is_counted_listed_and_retried_without_a_scan() {
    for (framework, queue) in FRAMEWORKS {
        let server = Redis::builder().without(&["SCAN"]).start();
        let of_tenant = queue.replacen('-', "acme", 1);
        let listed = of_tenant.replace("render", "mail");
        add_job(&server, &listed);
        let () = server.run(&["HSET", HASH, ":searched", "{}", &listed, "{}"]);
        let stage = watching(framework, &server);
        let agent = stage.agent("a").hasten("queues").start();
        refused(&agent, 404, "the known ones are: shop-report.mail").await;

        add_job(&server, queue);
        add_job(&server, &of_tenant);
        let failed = format!("bull_shop:queue:{of_tenant}:failed");
        let () = server.run(&["ZADD", &failed, "1000", "7"]);
        let (_, text) = agent.get(RENDER).await;
        let report: QueueReport = serde_json::from_str(&text).expect(&text);
        assert_eq!(report.backlog, 2);
        let (_, text) = agent.get("/queues/failed?name=shop-report.render").await;
        let jobs: FailedJobs = serde_json::from_str(&text).expect(&text);
        assert_eq!(jobs.total, 1);

        let request =
            json!({"jobs": {"queue": "shop-report.render"}, "until": "2026-01-01T00:00:00Z"});
        stage
            .files
            .edit(|file| file["queues"]["moreRequests"] = json!([request]));
        agent
            .until("the retry", |status| status.job_receipts.len() == 1)
            .await;
        assert!(!server.run::<bool>(&["EXISTS", &failed]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_active_job_without_a_lock_is_no_long_job() {
    let server = Redis::start();
    let (framework, queue) = FRAMEWORKS[1];
    let root = format!("bull_shop:queue:{queue}:");
    // A full server leaves a job such as `left` behind.
    let fill = "local root = ARGV[1]
        redis.call('SET', root .. 'id', 3)
        redis.call('LPUSH', root .. 'wait', 'next')
        redis.call('HSET', root .. 'next', 'timestamp', 1)
        redis.call('LPUSH', root .. 'active', 'left', 'hung')
        redis.call('HSET', root .. 'left', 'processedOn', 1000)
        redis.call('HSET', root .. 'hung', 'processedOn', 9000)
        redis.call('SET', root .. 'hung:lock', 'token')";
    let () = server.run(&["EVAL", fill, "0", &root]);
    let stage = watching(framework, &server);
    let agent = stage.agent("a").hasten("queues").start();

    let hint = wait::until("the hint", SOON, async || {
        let problems = agent.until("a status", |_| true).await.problems;
        let mut problems = problems.into_iter();
        problems.find(|problem| problem.reason == ProblemKind::LongJob)
    })
    .await
    .message;
    assert!(hint.starts_with("job hung "), "{hint:?}");
}
