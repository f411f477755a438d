//! Traces of runs. Each run has one trace, even if several agents work on it.
//!
//! ```text
//! schedule nightly          from the tick to the end of the run; by the leader that finds the run finished
//! ├─ claim                  write to the ledger, once for each attempt
//! ├─ POST /api/report       the call; spans of the app are its children, by `traceparent`
//! └─ record                 write of the result to the ledger
//! ```
//!
//! Agents compute the IDs, so they can add to the same trace without communicating. The IDs of the trace and its root
//! come from the run. All others come from the nonce of the attempt. A limited number of spans waits for
//! [`crate::telemetry::otlp`].

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use cabloy_engine::record_id::RecordId;
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::files::agent_config::tracing::Tracing;
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::reports::agent_problem::Problem;
use jiff::Timestamp;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue};
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use opentelemetry_proto::tonic::trace::v1::{Span, Status};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::app::Call;
use crate::app::trace_context::Context;
use crate::config::reload::ConfigState;
use crate::telemetry::metrics::ByResult;
use cabloy_engine::core::Success;
use cabloy_engine::runs::{Attempt, Outcome, OutcomeKind};
use cabloy_model::syntax::digest;

/// Maximum number of waiting spans, which take some megabytes. Further ones are dropped.
const CAPACITY: usize = 2_048;

/// Flag `sampled` of W3C Trace Context. OTLP uses the same value.
const TRACE_FLAG_SAMPLED: u32 = 1;

/// Identity of a run in its spans.
#[derive(Debug)]
struct RunIdentity {
    cluster: String,
    kind: &'static str,
    name: String,
    run: String,
}

impl RunIdentity {
    fn from_call(call: &Call) -> Self {
        Self {
            cluster: call.cluster.clone(),
            kind: call.kind,
            name: call.name.clone(),
            run: call.run.clone(),
        }
    }

    fn trace(&self) -> u128 {
        trace_id(&self.cluster, &self.name, &self.run)
    }
}

/// Part of a span that differs from the other spans of its trace.
struct SpanData<'a> {
    name: String,
    kind: SpanKind,
    id: u64,
    time_range: Range<Timestamp>,
    attributes: Vec<KeyValue>,
    /// Kind and message of the failure, if any.
    failure: Option<(&'a str, &'a str)>,
}

/// Start of a run that this agent has seen.
#[derive(Debug)]
struct RunStart {
    at: Timestamp,
    /// Delay between the tick and its first call, in seconds.
    lateness: Option<f64>,
}

/// Spans that wait for the export, and information for later spans.
#[derive(Debug)]
pub struct Traces {
    config: watch::Receiver<ConfigState>,
    /// UID of the pod. It distinguishes the runs of once-per-pod tasks.
    pod: String,
    counts: ByResult,
    queue: Mutex<VecDeque<Span>>,
    started: Mutex<BTreeMap<String, RunStart>>,
    problem: Mutex<Option<Problem>>,
    spans_added: Notify,
}

impl Traces {
    /// Creates an empty queue of spans. `config` contains the settings, `pod` is the UID of the pod, and `counts`
    /// counts spans by result.
    #[must_use]
    pub fn new(config: watch::Receiver<ConfigState>, pod: String, counts: ByResult) -> Self {
        Self {
            config,
            pod,
            counts,
            queue: Mutex::default(),
            started: Mutex::default(),
            problem: Mutex::default(),
            spans_added: Notify::new(),
        }
    }

    /// Returns the tracing settings. `None` means that nothing is exported.
    #[must_use]
    pub fn settings(&self) -> Option<Tracing> {
        self.config.borrow().loaded.as_ref()?.file.tracing.clone()
    }

    /// Returns whether traces are exported.
    #[must_use]
    pub fn is_enabled(&self) -> bool {
        let config = self.config.borrow();
        let loaded = config.loaded.as_ref();
        loaded.is_some_and(|loaded| loaded.file.tracing.is_some())
    }

    /// Returns the trace context of the call for the attempt `nonce`. If nothing is exported, the trace counts as
    /// sampled, so that the app decides what it records.
    #[must_use]
    pub fn context(&self, cluster: &str, name: &str, run: &str, nonce: &str) -> Context {
        let trace = trace_id(cluster, name, run);
        let sampled = self
            .settings()
            .is_none_or(|settings| is_sampled(trace, settings.sample_ratio));
        Context {
            trace,
            span: span_id(trace, nonce, "call"),
            sampled,
        }
    }

    /// Records the start of an attempt at the run `id`. `lateness` is the delay after the tick, for its first call.
    pub fn record_start(&self, id: &str, lateness: Option<Duration>, now: Timestamp) {
        if self.is_enabled() {
            let lateness = lateness.map(|lateness| lateness.as_secs_f64());
            self.started
                .lock()
                .entry(id.to_owned())
                .or_insert(RunStart { at: now, lateness });
        }
    }

    /// Forgets the runs of the ended term, because another agent finishes them. Keeps once-per-pod tasks.
    pub fn end_term(&self) {
        self.started
            .lock()
            .retain(|id, _| matches!(RecordId::parse(id), Some(RecordId::PodStartup(_))));
    }

    /// Adds the span of a claim.
    pub fn record_claim(
        &self,
        id: &str,
        nonce: &str,
        attempt: u32,
        token: u64,
        time_range: Range<Timestamp>,
        error: Option<&str>,
    ) {
        let Some(identity) = self.identity(id) else {
            return;
        };
        self.add(&identity, || SpanData {
            name: "claim".to_owned(),
            kind: SpanKind::Client,
            id: span_id(identity.trace(), nonce, "claim"),
            time_range,
            attributes: vec![
                int("cabloy.attempt", attempt.into()),
                int("cabloy.fencing_token", token),
            ],
            failure: error.map(|error| ("ClaimFailed", error)),
        });
    }

    /// Adds the span of a call. `outcome` is `None` if there was no response before the deadline.
    pub fn record_call(
        &self,
        call: &Call,
        time_range: Range<Timestamp>,
        outcome: Option<&Outcome>,
    ) {
        if !self.is_enabled() {
            return;
        }
        self.add(&RunIdentity::from_call(call), || {
            let (name, kind, mut attributes) = describe_target(&call.target);
            attributes.push(int("cabloy.attempt", call.attempt.into()));
            attributes.extend(call.token.map(|token| int("cabloy.fencing_token", token)));
            let failure = match outcome {
                None => Some(("DeadlineExceeded", "no answer before the deadline")),
                Some(outcome) if outcome.kind == OutcomeKind::Done => None,
                Some(outcome) => Some((&*outcome.reason, &*outcome.message)),
            };
            SpanData {
                name,
                kind,
                id: call.context.span,
                time_range,
                attributes,
                failure,
            }
        });
    }

    /// Adds the span of a success that the engine has saved with the state of its schedule.
    pub fn record_saved_success(&self, success: &Success, saved_at: Timestamp) {
        let is_recorded = true;
        self.record_result(
            &success.id,
            &success.attempt,
            success.outcome.at..saved_at,
            is_recorded,
        );
    }

    /// Adds the span of writing a result.
    pub fn record_result(
        &self,
        id: &str,
        attempt: &Attempt,
        time_range: Range<Timestamp>,
        is_recorded: bool,
    ) {
        let Some(identity) = self.identity(id) else {
            return;
        };
        self.add(&identity, || SpanData {
            name: "record".to_owned(),
            kind: SpanKind::Client,
            id: span_id(identity.trace(), &attempt.nonce, "record"),
            time_range,
            attributes: vec![int("cabloy.attempt", attempt.number.into())],
            failure: (!is_recorded).then_some((
                "NotRecorded",
                "a later attempt has started, or no majority answered in time",
            )),
        });
    }

    /// Adds the root span of the finished run `id`, which was due or has started at `since`.
    pub fn record_run(&self, id: &str, token: Option<u64>, since: Timestamp, run: &FinishedRun) {
        let started = self.started.lock().remove(id);
        let Some(identity) = self.identity(id) else {
            return;
        };
        self.add(&identity, || {
            let lateness = started.as_ref().and_then(|start| start.lateness);
            let since = started.map_or(since, |start| since.min(start.at));
            let mut attributes = vec![
                text("cabloy.verdict", run.verdict.as_str()),
                int("cabloy.attempts", run.attempts.into()),
            ];
            attributes.extend(token.map(|token| int("cabloy.fencing_token", token)));
            attributes.extend(
                lateness.map(|seconds| attribute("cabloy.lateness", Value::DoubleValue(seconds))),
            );
            SpanData {
                name: format!("{} {}", identity.kind, identity.name),
                kind: SpanKind::Internal,
                id: root_id(identity.trace()),
                time_range: since..run.at,
                attributes,
                failure: run.has_failed().then_some((&run.reason, &run.message)),
            }
        });
    }

    /// Returns the run with the record `id`. Returns `None` if the record belongs to no run, or if nothing is exported.
    fn identity(&self, id: &str) -> Option<RunIdentity> {
        let cluster = {
            let config = self.config.borrow();
            let file = &config.loaded.as_ref()?.file;
            file.tracing.as_ref()?;
            file.cluster.clone()
        };
        let (kind, name, run) = match RecordId::parse(id)? {
            RecordId::PodStartup(task) => ("startup", task, self.pod.clone()),
            RecordId::Startup(task, revision) => ("startup", task, revision.to_owned()),
            RecordId::Run(schedule, run_key) => ("schedule", schedule, run_key.name()),
            RecordId::State(_) | RecordId::Receiver(_) => return None,
        };
        Some(RunIdentity {
            cluster,
            kind,
            name: name.to_owned(),
            run,
        })
    }

    /// Adds a span to the queue if its trace is sampled.
    fn add<'a>(&self, identity: &RunIdentity, part: impl FnOnce() -> SpanData<'a>) {
        let trace = identity.trace();
        let Some(settings) = self.settings() else {
            return;
        };
        if !is_sampled(trace, settings.sample_ratio) {
            return;
        }
        let span = span(identity, trace, part());
        let mut queue = self.queue.lock();
        if queue.len() < CAPACITY {
            queue.push_back(span);
            self.spans_added.notify_one();
        } else {
            self.count("dropped", 1);
        }
    }

    /// Removes and returns the oldest waiting spans, at most `limit`.
    #[must_use]
    pub fn drain(&self, limit: usize) -> Vec<Span> {
        let mut queue = self.queue.lock();
        let count = queue.len().min(limit);
        queue.drain(..count).collect()
    }

    /// Waits until spans have been added since the last call.
    pub async fn wait_for_spans(&self) {
        self.spans_added.notified().await;
    }

    /// Counts spans by result: `exported`, `rejected` by the collector, or `dropped` because the queue was full or the
    /// export failed.
    pub fn count(&self, result: &'static str, spans: u64) {
        self.counts
            .get_or_create(&[("result", result)])
            .inc_by(spans);
    }

    /// Sets the problem that prevents the export, or clears it. Returns whether this is a change between working and
    /// failing.
    pub fn set_problem(&self, problem: Option<Problem>) -> bool {
        let mut known = self.problem.lock();
        let has_changed = known.is_some() != problem.is_some();
        *known = problem;
        has_changed
    }

    /// Returns the problem that prevents the export, if any.
    #[must_use]
    pub fn problem(&self) -> Option<Problem> {
        self.problem.lock().clone()
    }
}

/// Returns the name, kind and attributes of the span of a call to `target`.
fn describe_target(target: &Target) -> (String, SpanKind, Vec<KeyValue>) {
    match target {
        Target::Http(http) => {
            // The query string may contain secrets.
            let path = http.path.split('?').next().unwrap_or_default();
            let method = http.method.as_str();
            let attributes = vec![text("http.request.method", method), text("url.path", path)];
            (format!("{method} {path}"), SpanKind::Client, attributes)
        }
        Target::Bean(bean) => {
            let name = format!("bean {}.{}", bean.module, bean.name);
            let attributes = vec![
                text("http.request.method", "POST"),
                text("url.path", &bean.path),
            ];
            (name, SpanKind::Client, attributes)
        }
        Target::Queue(job) => (
            format!("send {}", job.queue),
            SpanKind::Producer,
            message("bullmq", &job.queue),
        ),
        Target::Command(command) => {
            // The arguments may have secrets.
            let program = command.argv.first().map_or("", String::as_str);
            (
                format!("run {program}"),
                SpanKind::Client,
                vec![text("process.executable.name", program)],
            )
        }
        Target::WarmUp(_) => ("warm up".to_owned(), SpanKind::Client, vec![]),
        Target::Broadcast(broadcast) => (
            format!("publish {}", broadcast.channel),
            SpanKind::Producer,
            message("redis", &broadcast.channel),
        ),
    }
}

/// Returns the trace ID of a run. All its attempts share it, on every pod.
fn trace_id(cluster: &str, name: &str, run: &str) -> u128 {
    // An ID of zero is invalid.
    digest::number(&[cluster.as_bytes(), name.as_bytes(), run.as_bytes()]).max(1)
}

fn root_id(trace: u128) -> u64 {
    span_id(trace, "", "run")
}

fn span_id(trace: u128, nonce: &str, part: &str) -> u64 {
    let digest = digest::number(&[&trace.to_be_bytes(), nonce.as_bytes(), part.as_bytes()]);
    lower_half(digest).max(1)
}

#[expect(clippy::cast_possible_truncation, reason = "that is what is asked for")]
fn lower_half(number: u128) -> u64 {
    number as u64
}

/// Returns whether a trace is sampled. All agents get the same result, as does the sampler `TraceIdRatioBased` of the
/// OpenTelemetry libraries.
fn is_sampled(trace: u128, ratio: f64) -> bool {
    #[expect(clippy::cast_precision_loss, reason = "a share needs no more digits")]
    let position = (lower_half(trace) >> 1) as f64 / (1_u64 << 63) as f64;
    position < ratio
}

fn span(identity: &RunIdentity, trace: u128, part: SpanData<'_>) -> Span {
    let RunIdentity {
        cluster,
        kind,
        name,
        run,
    } = identity;
    let SpanData {
        name: span_name,
        kind: span_kind,
        id,
        time_range,
        mut attributes,
        failure,
    } = part;

    let (name_key, run_key) = match *kind {
        "schedule" => ("cabloy.schedule", "cabloy.tick"),
        _ => ("cabloy.startup", "cabloy.revision"),
    };
    attributes.extend([
        text("cabloy.cluster", cluster),
        text(name_key, name),
        text(run_key, run),
    ]);
    attributes.extend(failure.map(|(reason, _)| text("error.type", reason)));
    let root = root_id(trace);
    Span {
        trace_id: trace.to_be_bytes().to_vec(),
        span_id: id.to_be_bytes().to_vec(),
        parent_span_id: if id == root {
            Vec::new()
        } else {
            root.to_be_bytes().to_vec()
        },
        flags: TRACE_FLAG_SAMPLED,
        name: span_name,
        kind: span_kind.into(),
        start_time_unix_nano: nanos(time_range.start),
        end_time_unix_nano: nanos(time_range.end.max(time_range.start)),
        attributes,
        status: failure.map(|(reason, message)| Status {
            code: StatusCode::Error.into(),
            message: format!("{reason}: {message}"),
        }),
        ..Span::default()
    }
}

fn nanos(time: Timestamp) -> u64 {
    u64::try_from(time.as_nanosecond()).unwrap_or_default()
}

fn attribute(key: &str, value: Value) -> KeyValue {
    KeyValue {
        key: key.to_owned(),
        value: Some(AnyValue { value: Some(value) }),
        ..KeyValue::default()
    }
}

/// Creates an OTLP attribute with a string value.
#[must_use]
pub fn text(key: &str, value: &str) -> KeyValue {
    attribute(key, Value::StringValue(value.to_owned()))
}

fn int(key: &str, value: u64) -> KeyValue {
    attribute(
        key,
        Value::IntValue(i64::try_from(value).unwrap_or(i64::MAX)),
    )
}

/// Returns the attributes of a message through Redis.
fn message(system: &str, destination: &str) -> Vec<KeyValue> {
    vec![
        text("messaging.system", system),
        text("messaging.destination.name", destination),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_ratio_decides_how_many_runs_are_traced() {
        let traces: Vec<_> = (0..10_000)
            .map(|tick: u32| trace_id("prod/shop", "tick", &tick.to_string()))
            .collect();
        let share = |ratio| {
            traces
                .iter()
                .filter(|trace| is_sampled(**trace, ratio))
                .count()
        };
        assert_eq!((share(0.0), share(1.0)), (0, 10_000));
        assert!((2_300..2_700).contains(&share(0.25)), "{}", share(0.25));
        let both = traces
            .iter()
            .all(|trace| !is_sampled(*trace, 0.25) || is_sampled(*trace, 0.5));
        assert!(both, "who records more records all that others do");
        assert!(
            !is_sampled(u128::from(u64::MAX), 0.999),
            "by the lower half"
        );
    }

    #[test]
    fn no_two_spans_of_a_trace_have_the_same_id() {
        let trace = trace_id("prod/shop", "tick", "2026-11-23T03:00:00Z");
        let parts = ["claim", "call", "record"];
        let ids: std::collections::BTreeSet<_> = ["n1", "n2"]
            .into_iter()
            .flat_map(|nonce| parts.map(|part| span_id(trace, nonce, part)))
            .chain([root_id(trace)])
            .collect();
        assert_eq!(ids.len(), 7);
        let context = Context {
            trace: 0xab,
            span: 0xcd,
            sampled: false,
        };
        assert_eq!(
            context.traceparent(),
            format!("00-{}ab-{}cd-00", "0".repeat(30), "0".repeat(14))
        );
    }
}
