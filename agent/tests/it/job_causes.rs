//! Real agents count the causes of many failed jobs, list them page by page, and handle those of one cause.

use std::collections::BTreeSet;

use cabloy_model::reports::queue_report::FailedJobs;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::json;

use crate::harness::{Agent, SOON, Stage};
use crate::queues::{FRAMEWORKS, add_job, watching};

const QUEUE: &str = "shop-report.render";

/// Lets jobs fail, 70 in each millisecond. A `#` in the error stands for the number of the job.
const FAIL: &str = "local root, error = ARGV[1], ARGV[2]
    for _ = 1, tonumber(ARGV[3]) do
      local id = redis.call('INCR', root .. 'id')
      redis.call('ZADD', root .. 'failed', math.floor(id / 70), id)
      redis.call('HSET', root .. id, 'timestamp', 1, 'name', 'send', 'data', '{\"to\":\"private\"}',
        'failedReason', (string.gsub(error, '#', id)))
    end";

fn root(tenant: &str) -> String {
    format!(
        "bull_shop:queue:{}:",
        FRAMEWORKS[1].1.replacen('-', tenant, 1)
    )
}

async fn start(server: &Redis, failures: &[(&str, &str, u32)]) -> (Stage, Agent) {
    for (tenant, error, count) in failures {
        add_job(server, &FRAMEWORKS[1].1.replacen('-', tenant, 1));
        let () = server.run(&["EVAL", FAIL, "0", &root(tenant), error, &count.to_string()]);
    }
    let stage = watching(FRAMEWORKS[1].0, server);
    let agent = stage.agent("a").hasten("queues").start();
    agent
        .until("the queues", |status| status.counted_queues.is_some())
        .await;
    (stage, agent)
}

async fn list(agent: &Agent, fields: &[(&str, &str)]) -> FailedJobs {
    let query = url::form_urlencoded::Serializer::new(String::new())
        .append_pair("name", QUEUE)
        .extend_pairs(fields)
        .finish();
    let (_, text) = agent.get(&format!("/queues/failed?{query}")).await;
    serde_json::from_str(&text).expect(&text)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_cause_of_the_whole_set_is_counted_and_a_request_covers_only_its_jobs() {
    let server = Redis::start();
    let failures = [
        ("-", "connect ETIMEDOUT", 6_000),
        ("acme", "locale is null", 3_800),
        ("-", "no mailbox for user#@example.com", 200),
    ];
    let (stage, agent) = start(&server, &failures).await;
    let causes = list(&agent, &[]).await.causes.unwrap().rows;
    let counted: Vec<_> = causes
        .iter()
        .map(|cause| (&*cause.error, cause.jobs))
        .collect();
    assert_eq!(
        counted,
        [
            ("connect ETIMEDOUT", 6_000),
            ("locale is null", 3_800),
            ("no mailbox for *", 200)
        ]
    );
    for cause in &causes {
        assert_eq!(
            list(
                &agent,
                &[("match", cause.pattern.as_ref().unwrap().as_str())]
            )
            .await
            .total,
            cause.jobs
        );
    }
    assert_eq!(list(&agent, &[("match", "send")]).await.total, 10_000);

    let until = "1970-01-01T00:00:01Z";
    stage.files.edit(|file| {
        file["queues"]["moreRequests"] = json!([
            {"action": "Remove", "jobs": {"queue": QUEUE, "match": "no mailbox for *"}, "until": until},
            {"jobs": {"queue": QUEUE, "match": "locale"}, "until": until},
        ]);
    });
    let status = agent
        .until("the receipts", |status| status.job_receipts.len() == 2)
        .await;
    let counts: Vec<_> = status
        .job_receipts
        .iter()
        .map(|receipt| (receipt.count, receipt.skipped))
        .collect();
    assert_eq!(counts, [(3_800, 0), (200, 0)]);
    assert_eq!(
        server.run::<u64>(&["LLEN", &(root("acme") + "wait")]),
        3_801
    );
    assert_eq!(list(&agent, &[]).await.total, 6_000);
    assert_eq!(list(&agent, &[("match", "ETIMEDOUT")]).await.total, 6_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_removal_of_a_cause_leaves_the_jobs_whose_error_only_contains_it() {
    let server = Redis::start();
    let failures = [
        ("-", "order #: Request failed with status code 503", 12),
        ("-", "order #: Request failed", 5),
        ("acme", "order #: Request failed", 3),
        ("acme", "order #: Request failed with status code 404", 2),
    ];
    let (stage, agent) = start(&server, &failures).await;
    let causes = list(&agent, &[]).await.causes.unwrap().rows;
    let counts: Vec<_> = causes.iter().map(|cause| cause.jobs).collect();
    assert_eq!(counts, [12, 8, 2]);

    let jobs = json!({"queue": QUEUE, "match": causes[1].pattern});
    stage.files.edit(|file| {
        file["queues"]["moreRequests"] =
            json!([{"action": "Remove", "jobs": jobs, "until": "1970-01-01T00:00:01Z"}]);
    });
    let status = agent
        .until("the receipt", |status| !status.job_receipts.is_empty())
        .await;
    assert_eq!(status.job_receipts[0].count, 8);
    let left = list(&agent, &[]).await.causes.unwrap().rows;
    assert_eq!(left, [causes[0].clone(), causes[2].clone()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pages_have_each_job_once_also_while_further_jobs_fail() {
    let server = Redis::start();
    let failures = [
        ("-", "no ink", 330),
        ("acme", "no paper", 40),
        ("acme", "no ink", 150),
    ];
    let (_stage, agent) = start(&server, &failures).await;
    for (filter, total) in [(None, 520), (Some(("match", "no ink")), 480)] {
        let mut page = list(&agent, filter.as_slice()).await;
        let mut jobs = page.jobs;
        let () = server.run(&["ZADD", &(root("-") + "failed"), "9000", "newer"]);
        for _ in 0..6 {
            let Some(next) = page.next.map(|next| next.to_string()) else {
                break;
            };
            page = list(&agent, &[filter.as_slice(), &[("after", &next)]].concat()).await;
            jobs.append(&mut page.jobs);
        }
        assert!(jobs.is_sorted_by(|newer, older| newer.failure.at >= older.failure.at));
        let distinct: BTreeSet<_> = jobs.iter().map(|job| (&job.tenant, &job.id)).collect();
        assert_eq!(
            (jobs.len(), distinct.len(), page.next),
            (total, total, None)
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_error_keeps_its_cause_and_a_search_reveals_neither_data_nor_secrets() {
    let server = Redis::start();
    let statement = format!(
        "insert into `invoice` values ({}) - Column 'amount' cannot be null",
        "'南京路', ".repeat(9_000)
    );
    let long_token = format!("GET https://api?token={}", "s3cret".repeat(900));
    let failures = [
        ("-", "GET https://api?key=s3cret fails", 1),
        ("-", &*long_token, 1),
        ("-", &*statement, 30),
    ];
    let (_stage, agent) = start(&server, &failures).await;
    let failed = list(&agent, &[]).await;
    assert_eq!(failed.causes.as_ref().unwrap().sampled, 32);
    let cause = &failed.causes.as_ref().unwrap().rows[0].error;
    assert!(
        cause.starts_with("insert into") && cause.ends_with("'amount' cannot be null"),
        "{cause}"
    );
    assert!(!json!(failed).to_string().contains("cret"));
    for (pattern, total) in [
        (&**cause, 30),
        ("key=", 1),
        ("key=s", 0),
        ("cret", 0),
        ("private", 0),
    ] {
        assert_eq!(
            list(&agent, &[("match", pattern)]).await.total,
            total,
            "{pattern}"
        );
    }
    for query in ["match=", "match=*", "after=7", "macth=ink"] {
        let (status, _) = agent
            .get(&format!("/queues/failed?name={QUEUE}&{query}"))
            .await;
        assert_eq!(status, 400, "{query}");
    }

    let now = jiff::Timestamp::now().as_millisecond().to_string();
    let () = server.run(&["ZADD", &(root("-") + "failed"), &now, "30"]);
    wait::until("the last failure", SOON, async || {
        agent
            .get("/status")
            .await
            .1
            .contains("'amount' cannot be null")
    })
    .await;
}
