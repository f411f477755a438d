//! Inputs at the edges of what the last release accepts.

use super::stories::Story;
use crate::harness::Answer;

/// Permissions that users have stored in Redis, from an earlier edition of the manual.
const FORMER_ACL: &str = "~cabloy:* &cabloy:* -@all +auth +select +ping +info +time +eval \
                          +evalsha +script|load +subscribe +publish +pubsub|numsub +config|get \
                          +get +set +del +pttl +pexpire +hget +hset +hmget +hgetall +hdel";

/// What differs from an app that answers 200, with a near Redis and a plain file.
pub enum Input {
    /// Answers to the call, and to polls of `/jobs/7`. The run must succeed, unless `NO_SUCCESS` lists it.
    Answers(Answer, Answer),
    /// The app asks for a delay of these seconds. The retry must wait for them.
    RetryAfter(u64),
    /// URL in a Secret, in which `HOST` is the server. Agent and app must use database `used`.
    Url {
        url: &'static str,
        written: u32,
        used: u32,
    },
    /// URL of a `generic` app, which has no preload.
    AgentUrl(&'static str),
    /// Permissions of the Redis user of an app of `CabloyJS` 4. They must cause no warning of a duty.
    Acl(&'static str),
    /// Round trip to Redis in milliseconds, and `agent` of the resource.
    Distance(u64, &'static str),
    /// Framework of an app that listens on port 7002, without `app.port`.
    FormerPort(&'static str),
    /// Text of the manifest, and what replaces it.
    Manifest(&'static str, &'static str),
    /// Situation that needs more than one resource and one run.
    Story(Story),
}

pub fn all() -> Vec<(&'static str, Input)> {
    use Input::{Acl, AgentUrl, Answers, Distance, FormerPort, Manifest, RetryAfter};
    let answer = |answer| Answers(answer, Answer::Status(404));
    let accepted =
        |location: &str, poll| Answers(Answer::Location(location.to_owned()), Answer::Status(poll));
    let url = |url, written, used| Input::Url { url, written, used };
    let stories = Story::ALL.map(|(name, story)| (name, Input::Story(story)));
    let inputs = vec![
        ("Redis 140 ms away", Distance(140, "{}")),
        ("Redis 200 ms away", Distance(200, "{}")),
        (
            "Redis 200 ms away, lease of 5 s",
            Distance(200, "{election: {ttl: 5s}}"),
        ),
        ("the ACL of the former manual", Acl(FORMER_ACL)),
        (
            "an ACL without dangerous commands",
            Acl("~* &* +@all -@dangerous"),
        ),
        ("Vona on port 7002", FormerPort("vona")),
        ("?db=3 and db: 3", url("redis://HOST?db=3", 3, 3)),
        ("?db=3 alone", url("redis://HOST?family=0&db=3", 0, 0)),
        ("/2 and ?db=3", url("redis://HOST/2?db=3", 0, 2)),
        ("/2 and db: 5", url("redis://HOST/2", 5, 5)),
        (
            "valkey://, an escaped password and a line end",
            url("valkey://default:100%25@HOST/\r\n", 0, 0),
        ),
        (
            "a bare % in the password",
            url("redis://default:100%@HOST", 0, 0),
        ),
        (
            "a bare % in the password of a user",
            AgentUrl("redis://shop:100%@HOST"),
        ),
        ("Retry-After of an hour", RetryAfter(3_600)),
        ("Retry-After of two hours", RetryAfter(7_200)),
        ("Retry-After of a day", RetryAfter(86_400)),
        ("204", answer(Answer::Status(204))),
        (
            "200 with 2 MiB of text",
            answer(Answer::Text(200, "x".repeat(2 << 20))),
        ),
        ("202 without Location", answer(Answer::Status(202))),
        ("202, path in Location", accepted("/jobs/7", 200)),
        (
            "202, localhost in Location",
            accepted("http://localhost/jobs/7", 200),
        ),
        (
            "202, other service in Location",
            accepted("https://reports.example/jobs/7", 404),
        ),
        (
            "202, other service, app takes no GET",
            accepted("http://reports.example:8080/jobs/7", 405),
        ),
        (
            "202, bucket in Location",
            accepted("s3://reports/jobs/7", 500),
        ),
        (
            "202, relative Location, poll fails",
            accepted("jobs/7", 500),
        ),
        (
            "202, public name in Location, poll fails",
            accepted("https://shop.example/jobs/7", 500),
        ),
        ("202, Location is no address", accepted("urn:job:7", 200)),
        (
            "cron with seconds and a time zone",
            Manifest("every: 1s", "cron: '* * * * * *', timeZone: Asia/Shanghai"),
        ),
        (
            "durations of several units",
            Manifest("every: 1s", "every: 1s500ms, timeout: 1h30m"),
        ),
        (
            "GET with a query",
            Manifest("path: /job", "path: '/job?a=1&b=%20', method: GET"),
        ),
        (
            "a Chinese body",
            Manifest("path: /job", "path: /job, body: {名称: 日报}"),
        ),
        ("a file with CRLF", Manifest("\n", "\r\n")),
        ("a file with comments", Manifest("\n", "  # 注释\n\n")),
        (
            "a file with other documents",
            Manifest(
                "apiVersion:",
                "---\napiVersion: v1\nkind: Service\nmetadata: {name: web}\n---\napiVersion:",
            ),
        ),
    ];
    stories.into_iter().chain(inputs).collect()
}
