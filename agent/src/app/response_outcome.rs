//! Decides what a response of the app means for its run: done, failed, or still in progress.
//!
//! The status alone does not tell. A 409 means "in progress" only on an idempotent route, and `CabloyJS` 4 reports
//! failures with status 200. `docs/reference/calls.md` has the table that this module implements.

use std::time::Duration;

use cabloy_model::enums::Framework;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::retry::granted_delay_ms;
use cabloy_model::syntax::one_line::one_line;
use cabloy_model::syntax::request_path;
use http::StatusCode;
use http::header::{self, HeaderMap};
use jiff::Timestamp;
use serde_json::Value;
use url::{Position, Url};

use super::Worker;
use super::body::{Body, Code};
use super::call::UNAVAILABLE;
use super::call::shortened;
use cabloy_engine::runs::missing_route::NOT_IN_THIS_VERSION;
use cabloy_engine::runs::{Outcome, OutcomeKind, UNCLEAR_ANSWER, elapsed};

/// Default delay before the next poll after a 409, or after a 202 of an unfinished run.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Minimum delay between polls that the app may request.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Maximum delay between polls that the app may request.
const MAX_POLL_INTERVAL: Duration = Duration::from_mins(1);

/// Header of a response that repeats the original response to the call.
const REPLAYED: &str = "idempotent-replayed";

/// Body of the 409 with which each release of the client library answers for a run in progress.
const IN_PROGRESS: &[u8] = br#"{"message":"the run is in progress"}"#;

/// The parts of an HTTP response that the agent uses.
#[derive(Debug)]
pub struct Response {
    /// Path and query of the request.
    pub path: String,
    /// Status of the response.
    pub status: StatusCode,
    /// Headers of the response.
    pub headers: HeaderMap,
    /// Body, read to its end.
    pub body: Body,
}

impl Response {
    /// Returns whether `Location` names a host that may not be the app.
    pub(super) fn names_other_host(&self) -> bool {
        let location = self.headers.get(header::LOCATION);
        let url = location
            .and_then(|text| absolute(&self.path, &String::from_utf8_lossy(text.as_bytes())));
        !matches!(
            url.as_ref().and_then(Url::host_str),
            None | Some("127.0.0.1" | "localhost")
        )
    }

    /// Returns the worker process that has answered, if the response names it.
    #[must_use]
    pub fn worker(&self) -> Option<Worker> {
        let value = self.headers.get("cabloy-worker")?.to_str().ok()?;
        let (id, total) = value.rsplit_once('/')?;
        Some(Worker {
            id: id.to_owned(),
            total: total.parse().ok()?,
        })
    }
}

/// Meaning of a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResponseAction {
    /// The run has finished.
    Finished(Outcome),
    /// The run is in progress. Send the same request again after this delay.
    InProgress(Duration),
    /// The run was accepted. Poll this location for the result.
    Accepted {
        /// Path and query to poll.
        location: String,
        /// Delay before the first poll.
        after: Duration,
    },
    /// The app has seen a higher token.
    StaleToken {
        /// That token, if the app names it.
        highest: Option<u64>,
        /// Outcome of the attempt.
        outcome: Outcome,
    },
}

/// Kind of the request. It decides whether a response can mean that the run is in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Request to a route without idempotency: 409 can mean anything.
    Plain,
    /// Request to an idempotent route: 409 means that the run is in progress.
    Idempotent,
    /// Poll for the result of an accepted run.
    Poll,
    /// First poll of a `Location` that names another host: the app's public name, or another service.
    TrialPoll,
}

/// Interprets a response. See the table in docs/reference/calls.md.
#[must_use]
pub fn interpret_response(
    framework: Framework,
    response: &Response,
    request: RequestKind,
    now: Timestamp,
) -> ResponseAction {
    let Response {
        path,
        status,
        headers,
        body,
    } = response;
    let body = &body.start;
    let location = headers
        .get(header::LOCATION)
        .map(|value| String::from_utf8_lossy(value.as_bytes()));
    let after = retry_after(headers, now);
    let outcome = |kind: OutcomeKind, reason: &str| {
        let message = if kind == OutcomeKind::Done {
            Message::default()
        } else {
            failure_message(response, location.as_deref())
        };
        let retry_after_ms =
            after.map(|delay| u64::try_from(delay.as_millis()).unwrap_or(u64::MAX));
        Outcome {
            kind,
            reason: reason.to_owned(),
            message: shortened(&message),
            retry_after_ms,
            at: now,
            output: None,
            log: None,
        }
    };
    let explained = |kind, reason, message: Message| {
        ResponseAction::Finished(Outcome {
            message: shortened(&message),
            ..outcome(kind, reason)
        })
    };
    // The work may be done, so it is not repeated.
    let unclear = |message| explained(OutcomeKind::Rejected, UNCLEAR_ANSWER, message);
    let poll_delay = poll_interval(after);
    let is_poll = matches!(request, RequestKind::Poll | RequestKind::TrialPoll);
    // An address such as `s3://reports/7` is of another service, so it counts as none.
    let pollable = match &location {
        Some(location) if response.names_other_host() && resolve(path, location).is_none() => None,
        location => location.as_ref(),
    };

    match (status.as_u16(), pollable) {
        (202, Some(location)) => match resolve(path, location) {
            Some(location) => ResponseAction::Accepted {
                location,
                after: poll_delay,
            },
            None => unclear(
                Message::from(
                    "the app accepts the run, but its Location is no HTTP address \
                 that the agent can poll",
                )
                .quoting(&format!("{location:?}")),
            ),
        },
        (202, None) if is_poll => ResponseAction::InProgress(poll_delay),
        (200..=299, _) => match code(framework, response) {
            Code::Fine => ResponseAction::Finished(outcome(OutcomeKind::Done, "")),
            Code::Failure(code) => explained(
                OutcomeKind::Failed,
                "AppFailed",
                code_message(&code.to_string()).quoting(&text(body)),
            ),
            Code::Unreadable => {
                let message = Message::from("the code of the answer cannot be read");
                unclear(message.quoting(&text(body)))
            }
        },
        (303, _) if is_poll => ResponseAction::Finished(outcome(OutcomeKind::Done, "")),
        // The app does not know the path, so it has passed the work on.
        (404 | 405 | 410 | 501, _) if request == RequestKind::TrialPoll => {
            ResponseAction::Finished(outcome(OutcomeKind::Done, ""))
        }
        // These concern the address of the poll, not the route of the schedule.
        (404 | 410, _) if is_poll => {
            let message = message!["the app accepted the run, but answers its poll with {status}"];
            unclear(message.quoting(path))
        }
        (404, _) => ResponseAction::Finished(outcome(OutcomeKind::Rejected, NOT_IN_THIS_VERSION)),
        (409, _) if request != RequestKind::Plain || **body == *IN_PROGRESS => {
            ResponseAction::InProgress(poll_delay)
        }
        (410, _) => ResponseAction::Finished(outcome(OutcomeKind::Rejected, "Gone")),
        (412, _) => ResponseAction::StaleToken {
            highest: highest_token(body),
            outcome: outcome(OutcomeKind::Failed, "StaleToken"),
        },
        (429, _) => ResponseAction::Finished(outcome(OutcomeKind::Failed, "TooManyRequests")),
        (503, _) => ResponseAction::Finished(outcome(OutcomeKind::Failed, UNAVAILABLE)),
        (500..=599, _) => ResponseAction::Finished(outcome(OutcomeKind::Failed, "ServerError")),
        (401 | 403, _) => ResponseAction::Finished(outcome(OutcomeKind::Rejected, "Forbidden")),
        _ => ResponseAction::Finished(outcome(OutcomeKind::Rejected, "Refused")),
    }
}

/// A number is a status code. Any other code is text of the app.
fn code_message(code: &str) -> Message {
    match code.parse::<i32>() {
        Ok(number) => message!["the app answers code {number}"],
        Err(_) => message!["the app answers code ", Message::quote(code)],
    }
}

/// Returns the message for a response that reports no success.
fn failure_message(response: &Response, location: Option<&str>) -> Message {
    let status = response.status;
    let body = &response.body.start;
    if status.is_redirection()
        && let Some(location) = location
    {
        return message!["{status}"].quoting(&format!("to {location}"));
    }
    if let Some(failures) = super::tenant_failures::describe(&response.headers, body) {
        return failures;
    }

    // Error pages begin with their status, which the message should have only once.
    let text = text(body);
    // Express and Koa hide the exception in production, and answer with the name of the status.
    if Some(text.trim_start_matches("Error ")) == status.canonical_reason() {
        return message!["{status}"];
    }
    let status = status.to_string();
    let text = text.strip_prefix(&status).unwrap_or(&text);
    message!["{status}"].quoting(text.trim_start())
}

/// Interprets the response to a query. Returns `None` if it says nothing about the run. A failure counts only if it
/// repeats the original response to the call.
pub(super) fn interpret_query_response(
    framework: Framework,
    response: &Response,
    now: Timestamp,
) -> Option<ResponseAction> {
    let replayed = response
        .headers
        .get(REPLAYED)
        .is_some_and(|value| value.as_bytes() == b"true");
    let status = response.status;
    if status.is_success() || status == StatusCode::CONFLICT || replayed {
        let kind = RequestKind::Idempotent;
        return Some(interpret_response(framework, response, kind, now));
    }

    match status.as_u16() {
        // The app cannot answer now.
        429 | 503 => {
            let after = retry_after(&response.headers, now);
            Some(ResponseAction::InProgress(poll_interval(after)))
        }
        _ => None,
    }
}

/// Returns the code of a response. `ctx.fail` of `CabloyJS` 4 sends status 200 with a code other than 0.
fn code(framework: Framework, response: &Response) -> Code {
    let encoding = response.headers.get(header::CONTENT_ENCODING);
    match framework {
        Framework::Vona | Framework::Generic => Code::Fine,
        Framework::Cabloy4 if encoding.is_some_and(|encoding| encoding != "identity") => {
            Code::Unreadable
        }
        Framework::Cabloy4 => response.body.code(),
    }
}

/// Returns the delay before the next poll. `requested` is the delay in `Retry-After`.
fn poll_interval(requested: Option<Duration>) -> Duration {
    requested.map_or(POLL_INTERVAL, |delay| {
        delay.clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL)
    })
}

/// Returns the highest token that the app has seen, from the body of a 412: a number, or `{"token": number}`.
fn highest_token(body: &[u8]) -> Option<u64> {
    let body: Value = serde_json::from_slice(body).ok()?;
    body.get("token").unwrap_or(&body).as_u64()
}

/// Returns the delay in `Retry-After`: seconds or a date. `None` if it is not plausible.
fn retry_after(headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let text = headers.get(header::RETRY_AFTER)?.to_str().ok()?;
    let delay = match text.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => elapsed(now, jiff::fmt::rfc2822::parse(text).ok()?.timestamp()),
    };
    granted_delay_ms(delay.as_millis().try_into().ok()?).map(Duration::from_millis)
}

/// Returns path and query of a `Location` in the response to `path`.
///
/// The host is dropped. Apps often write their public name there, and the agent calls only its own app.
fn resolve(path: &str, location: &str) -> Option<String> {
    let url = absolute(path, location)?;
    let is_http = matches!(url.scheme(), "http" | "https") && !location.trim().is_empty();
    is_http.then(|| request_path::encode(&url[Position::BeforePath..Position::AfterQuery]))
}

fn absolute(path: &str, location: &str) -> Option<Url> {
    let base = Url::parse(&format!("http://localhost{path}")).ok()?;
    base.join(location).ok()
}

pub(super) fn text(body: &[u8]) -> String {
    one_line(&String::from_utf8_lossy(body))
}

#[cfg(test)]
mod tests {
    use crate::app::call::MESSAGE_LIMIT;
    use http::HeaderName;
    use serde_json::json;

    use super::*;

    fn response(status: u16, headers: &[(&'static str, &str)], body: &Value) -> Response {
        let headers = headers.iter().map(|(name, value)| {
            (
                HeaderName::from_static(name),
                value.as_bytes().try_into().unwrap(),
            )
        });
        let mut read = Body::default();
        read.push(body.to_string().as_bytes());
        Response {
            path: "/api/job?full=1".into(),
            status: StatusCode::from_u16(status).unwrap(),
            headers: headers.collect(),
            body: read,
        }
    }

    #[test]
    fn a_page_that_only_names_its_status_is_left_out() {
        let express = "<html><head><title>Error</title></head><pre>Internal Server Error</pre>";
        for page in [express, "Internal Server Error"] {
            let mut answer = response(500, &[], &Value::Null);
            answer.body = Body::default();
            answer.body.push(page.as_bytes());
            assert_eq!(failure_message(&answer, None), "500 Internal Server Error");
        }
    }

    fn now() -> Timestamp {
        "2026-11-23T10:00:00Z".parse().unwrap()
    }

    fn summary(framework: Framework, response: &Response) -> (OutcomeKind, String, Option<u64>) {
        match interpret_response(framework, response, RequestKind::Plain, now()) {
            ResponseAction::Finished(outcome) | ResponseAction::StaleToken { outcome, .. } => {
                (outcome.kind, outcome.reason, outcome.retry_after_ms)
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn every_status_has_its_meaning() {
        use OutcomeKind::{Done, Failed, Rejected};
        for (status, kind, reason) in [
            (200, Done, ""),
            (202, Done, ""),
            (204, Done, ""),
            (302, Rejected, "Refused"),
            (400, Rejected, "Refused"),
            (401, Rejected, "Forbidden"),
            (403, Rejected, "Forbidden"),
            (404, Rejected, "NotInThisVersion"),
            (409, Rejected, "Refused"),
            (410, Rejected, "Gone"),
            (412, Failed, "StaleToken"),
            (422, Rejected, "Refused"),
            (423, Rejected, "Refused"),
            (429, Failed, "TooManyRequests"),
            (500, Failed, "ServerError"),
            (503, Failed, "Unavailable"),
        ] {
            let answer = summary(Framework::Generic, &response(status, &[], &json!({})));
            assert_eq!(answer, (kind, reason.to_owned(), None), "{status}");
        }
    }

    #[test]
    fn a_v4_app_fails_with_status_200() {
        for (body, kind) in [
            (json!({"code": 0}), OutcomeKind::Done),
            (json!({"data": 1}), OutcomeKind::Done),
            (json!([]), OutcomeKind::Done),
            (json!({"code": 1001, "message": "x"}), OutcomeKind::Failed),
            (json!({"code": "403"}), OutcomeKind::Failed),
        ] {
            assert_eq!(
                summary(Framework::Cabloy4, &response(200, &[], &body)).0,
                kind,
                "{body}"
            );
            assert_eq!(
                summary(Framework::Generic, &response(200, &[], &body)).0,
                OutcomeKind::Done,
                "{body}"
            );
        }
    }

    #[test]
    fn retry_after_delays_the_next_attempt() {
        let seconds = response(503, &[("retry-after", "7")], &json!(null));
        assert_eq!(summary(Framework::Cabloy4, &seconds).2, Some(7_000));
        let date = response(
            429,
            &[("retry-after", "Mon, 23 Nov 2026 10:00:30 GMT")],
            &json!(null),
        );
        assert_eq!(summary(Framework::Cabloy4, &date).2, Some(30_000));
    }

    #[test]
    fn unfinished_runs_are_polled_again() {
        let read = |response: &Response, requested| {
            interpret_response(Framework::Cabloy4, response, requested, now())
        };
        for requested in [RequestKind::Idempotent, RequestKind::Poll] {
            assert_eq!(
                read(&response(409, &[], &json!(null)), requested),
                ResponseAction::InProgress(POLL_INTERVAL)
            );
        }
        let accepted = response(
            202,
            &[("location", "/jobs/7?x=1"), ("retry-after", "2")],
            &json!(null),
        );
        let expected = ResponseAction::Accepted {
            location: "/jobs/7?x=1".into(),
            after: Duration::from_secs(2),
        };
        assert_eq!(read(&accepted, RequestKind::Plain), expected);
        assert_eq!(
            read(&response(202, &[], &json!(null)), RequestKind::Poll),
            ResponseAction::InProgress(POLL_INTERVAL)
        );
        let at_once = response(202, &[("retry-after", "0")], &json!(null));
        assert_eq!(
            read(&at_once, RequestKind::Poll),
            ResponseAction::InProgress(Duration::from_millis(100))
        );
    }

    #[test]
    fn a_location_is_resolved_and_polled_on_the_app_itself() {
        let read = |location| {
            let accepted = response(202, &[("location", location)], &json!(null));
            match interpret_response(Framework::Generic, &accepted, RequestKind::Plain, now()) {
                ResponseAction::Accepted { location, .. } => location,
                ResponseAction::Finished(outcome) => outcome.reason,
                other => panic!("{other:?}"),
            }
        };
        for (location, polled) in [
            ("status/7", "/api/status/7"),
            ("./status", "/api/status"),
            ("../jobs/7#top", "/jobs/7"),
            ("?id=7", "/api/job?id=7"),
            ("https://shop.example.com/jobs/7?a=b", "/jobs/7?a=b"),
            ("//shop.example.com/jobs/7", "/jobs/7"),
            ("/任务/7", "/%E4%BB%BB%E5%8A%A1/7"),
            ("urn:job:7", UNCLEAR_ANSWER),
            ("http://", UNCLEAR_ANSWER),
            ("", UNCLEAR_ANSWER),
        ] {
            assert_eq!(read(location), polled, "{location}");
        }
    }

    #[test]
    fn a_poll_ends_well_with_303_and_unclear_with_404() {
        for (status, kind, reason) in [
            (303, OutcomeKind::Done, ""),
            (404, OutcomeKind::Rejected, UNCLEAR_ANSWER),
            (410, OutcomeKind::Rejected, UNCLEAR_ANSWER),
            (500, OutcomeKind::Failed, "ServerError"),
        ] {
            let response = response(status, &[("location", "/result")], &json!(null));
            match interpret_response(Framework::Generic, &response, RequestKind::Poll, now()) {
                ResponseAction::Finished(outcome) => {
                    assert_eq!((outcome.kind, &*outcome.reason), (kind, reason));
                }
                other => panic!("{other:?}"),
            }
        }
    }

    #[test]
    fn a_compressed_answer_of_a_v4_app_is_not_done() {
        let response = response(200, &[("content-encoding", "gzip")], &json!("…"));
        assert_eq!(summary(Framework::Cabloy4, &response).1, UNCLEAR_ANSWER);
        assert_eq!(summary(Framework::Generic, &response).0, OutcomeKind::Done);
    }

    #[test]
    fn a_retry_after_is_cut_to_a_day_and_a_time_stamp_is_ignored() {
        for (requested, delay) in [
            ("3600", Some(3_600_000)),
            ("7200", Some(7_200_000)),
            ("86401", Some(86_400_000)),
            ("1798129678", None),
            ("1798129678000", None),
            ("Tue, 24 Nov 2026 10:00:00 GMT", Some(86_400_000)),
        ] {
            let response = response(503, &[("retry-after", requested)], &json!(null));
            assert_eq!(
                summary(Framework::Generic, &response).2,
                delay,
                "{requested}"
            );
        }
    }

    #[test]
    fn a_query_returns_only_an_earlier_response() {
        let read = |status, headers: &[(&'static str, &str)]| {
            interpret_query_response(
                Framework::Cabloy4,
                &response(status, headers, &json!(null)),
                now(),
            )
        };
        let kind = |meaning| match meaning {
            Some(
                ResponseAction::Finished(outcome) | ResponseAction::StaleToken { outcome, .. },
            ) => Some(outcome.kind),
            _ => None,
        };
        let replayed = ("idempotent-replayed", "true");
        assert_eq!(kind(read(200, &[])), Some(OutcomeKind::Done));
        assert_eq!(
            kind(read(500, &[replayed])),
            Some(OutcomeKind::Failed),
            "as it failed then"
        );
        assert_eq!(kind(read(503, &[replayed])), Some(OutcomeKind::Failed));
        assert_eq!(kind(read(410, &[replayed])), Some(OutcomeKind::Rejected));
        assert_eq!(
            read(409, &[]),
            Some(ResponseAction::InProgress(POLL_INTERVAL))
        );
        assert_eq!(
            read(503, &[("retry-after", "7")]),
            Some(ResponseAction::InProgress(Duration::from_secs(7)))
        );
        let accepted = ResponseAction::Accepted {
            location: "/jobs/7".into(),
            after: POLL_INTERVAL,
        };
        assert_eq!(read(202, &[("location", "/jobs/7")]), Some(accepted));
        for status in [302, 401, 404, 410, 412, 500, 504] {
            assert_eq!(read(status, &[]), None, "{status} says nothing of the run");
        }
    }

    #[test]
    fn a_stale_token_response_names_the_highest_token() {
        for body in [json!(42), json!({"token": 42})] {
            match interpret_response(
                Framework::Cabloy4,
                &response(412, &[], &body),
                RequestKind::Plain,
                now(),
            ) {
                ResponseAction::StaleToken { highest, .. } => assert_eq!(highest, Some(42)),
                other => panic!("{other:?}"),
            }
        }
    }

    #[test]
    fn long_messages_are_cut_between_characters() {
        assert_eq!(
            shortened(&Message::quote("ü".repeat(300))).chars().count(),
            MESSAGE_LIMIT
        );
        assert_eq!(shortened(&"short".into()), "short");
    }

    #[test]
    fn the_conflict_of_the_client_library_is_never_final() {
        let action = |start: &[u8]| {
            let mut body = Body::default();
            body.start = start.to_vec();
            let response = Response {
                path: "/".to_owned(),
                status: StatusCode::CONFLICT,
                headers: HeaderMap::new(),
                body,
            };
            interpret_response(
                Framework::Generic,
                &response,
                RequestKind::Plain,
                Timestamp::UNIX_EPOCH,
            )
        };
        assert_eq!(
            action(IN_PROGRESS),
            ResponseAction::InProgress(POLL_INTERVAL)
        );
        assert!(
            matches!(action(b"sold out"), ResponseAction::Finished(outcome) if outcome.is_final())
        );
    }
}
