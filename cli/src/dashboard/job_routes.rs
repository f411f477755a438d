//! Routes of the pages with queues and their jobs.

use axum::extract::Path;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use cabloy_model::enums::Framework;
use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::queue_report::QueueReport;
use cabloy_model::syntax::job_pattern::PatternError;
use jiff::Timestamp;

use super::cache::Snapshot;
use super::failed_jobs::FailedPage;
use super::frame::{PageContext, render};
use super::job::{JobPage, selected_jobs};
use super::queues::{QueuePage, QueuesPage};
use super::receipt::Receipt;
use super::widgets::query;
use crate::format::local_zone;
use crate::model::app::App;
use crate::model::failed_jobs::why_none_is_kept;
use crate::model::jobs::{only_job, selector_of};
use crate::model::queue_cells::no_queues;

/// Number of times that a list loads again, two seconds apart, while it waits for the result of a request.
const MAX_RELOADS: u8 = 45;

impl PageContext {
    pub(super) fn bad_pattern(&self, error: &PatternError) -> Response {
        self.message(StatusCode::BAD_REQUEST, self.w.refused, &error.to_string())
    }

    /// Returns the state of an app whose jobs can be read. A cluster that has just failed to answer would fail again.
    async fn answering_app(&self, name: &str) -> Result<Snapshot, Response> {
        let snapshot = self.app(name).await?;
        match &snapshot.error {
            Some(error) => Err(self.unavailable(error)),
            None => Ok(snapshot),
        }
    }

    /// Returns a report that has this queue, if it exists. Only a count of all queues shows that it does not.
    async fn counts_of(
        &self,
        app: &App,
        queue: &str,
        by_tenant: bool,
    ) -> Result<QueueReport, String> {
        let source = &self.shared.source;
        match source.queues(app, Some(queue), by_tenant).await {
            Ok(report) => Ok(report),
            Err(_) => source.queues(app, None, by_tenant).await,
        }
    }

    pub(super) fn unavailable(&self, why: &str) -> Response {
        self.message(StatusCode::BAD_GATEWAY, self.w.unavailable, why)
    }
}

pub(super) async fn queues(
    context: PageContext,
    Path(app): Path<String>,
) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let app = &snapshot.app;
    if !app.has_queues {
        return Err(context.message(StatusCode::NOT_FOUND, context.w.not_found, ""));
    }
    let by_tenant = context.field("tenants") == "true";
    let report = match snapshot.error.clone() {
        None => context.shared.source.queues(app, None, by_tenant).await,
        Some(error) => Err(error),
    };
    let if_empty = match &report {
        Ok(report) if report.queues.is_empty() => no_queues(report, app, context.w),
        _ => context.w.no_queue_matches.to_owned(),
    };
    Ok(render(&QueuesPage {
        page: context.live_page(context.w.queues, &snapshot),
        report,
        if_empty,
        filter: context.field("q").to_owned(),
        has_tenants: app.framework != Framework::Generic,
        by_tenant,
        now: Timestamp::now(),
    }))
}

/// Shows a queue with its open jobs, or the job in the field `job`.
pub(super) async fn jobs(
    context: PageContext,
    Path(app): Path<String>,
) -> Result<Response, Response> {
    let snapshot = context.answering_app(&app).await?;
    let selector = selected_jobs(&context.fields).map_err(|error| context.bad_pattern(&error))?;
    if selector.id.is_some() {
        return job(&context, &snapshot, selector).await;
    }
    let source = &context.shared.source;
    let by_tenant = selector.tenant.is_some();
    let (report, open) = tokio::join!(
        Box::pin(context.counts_of(&snapshot.app, &selector.queue, by_tenant)),
        Box::pin(source.jobs(&snapshot.app, &selector)),
    );
    let counts = report
        .map_err(|why| context.unavailable(&why))?
        .queues
        .into_iter()
        .find(|queue| queue.name == selector.queue && queue.tenant == selector.tenant)
        .ok_or_else(|| {
            context.message(StatusCode::NOT_FOUND, context.w.not_found, &selector.queue)
        })?;
    Ok(render(&QueuePage {
        page: context.live_page(&selector.queue, &snapshot),
        open,
        queue: counts,
        now: Timestamp::now(),
    }))
}

async fn job(
    context: &PageContext,
    snapshot: &Snapshot,
    selector: JobSelector,
) -> Result<Response, Response> {
    let app = &snapshot.app;
    let source = &context.shared.source;
    let found = source
        .jobs(app, &selector)
        .await
        .map_err(|why| context.unavailable(&why))?;
    let job = only_job(&found, context.w).map_err(|why| {
        context.message(StatusCode::NOT_FOUND, context.w.not_found, &why.to_string())
    })?;
    let data = source
        .job_data(context.w, app, &selector_of(&selector.queue, job))
        .await;
    let mut page = context.live_page(format!("{} {}", selector.queue, job.id), snapshot);
    // Each read of the data is a command in a pod.
    page.every = page.every.map(|seconds| 3 * seconds);
    if job.has_ended() {
        page = page.still();
    }
    let zone = local_zone();
    Ok(render(&JobPage::new(
        page,
        selector.queue,
        job.clone(),
        data,
        app.framework,
        &zone,
    )))
}

/// Lists the failed jobs of a queue. The field `request` has the time of a request whose result the page shows.
pub(super) async fn failed_jobs(
    context: PageContext,
    Path(app): Path<String>,
) -> Result<Response, Response> {
    let snapshot = context.answering_app(&app).await?;
    let selector = selected_jobs(&context.fields).map_err(|error| context.bad_pattern(&error))?;
    // Messages in chats keep such links.
    if selector.id.is_some() {
        return job(&context, &snapshot, selector).await;
    }
    let app = &snapshot.app;
    let source = &context.shared.source;
    let after = context.field("after").parse().ok();
    let failed = source
        .failed_jobs(app, &selector, after)
        .await
        .map_err(|why| context.unavailable(&why))?;

    let receipts = || {
        app.job_receipts
            .iter()
            .filter(|receipt| receipt.request.jobs.queue == selector.queue)
    };
    let requested = context.field("request").parse::<Timestamp>().ok();
    let receipt = receipts().find(|receipt| Some(receipt.request.until) == requested);
    let is_waiting = requested.is_some() && receipt.is_none();

    let mut remarks = Vec::new();
    let last = receipts().max_by_key(|receipt| receipt.request.until);
    if failed.total > 0 && last.is_some_and(|receipt| receipt.skipped > 0) {
        remarks.push(format!(
            "{} {}",
            context.w.some_jobs_stay, context.w.jobs_stay
        ));
    }
    // Without the counts, the empty list is still true.
    if failed.total == 0
        && requested.is_none()
        && let Ok(report) = context.counts_of(app, &selector.queue, false).await
    {
        let queue = report
            .queues
            .iter()
            .find(|queue| queue.name == selector.queue)
            .ok_or_else(|| {
                context.message(StatusCode::NOT_FOUND, context.w.not_found, &selector.queue)
            })?;
        remarks.extend(why_none_is_kept(queue, context.w));
    }

    // Each read searches all failed jobs of the queue, so the page does not change by itself.
    let mut page = context.live_page(context.w.failed_jobs, &snapshot).still();
    if let Some(receipt) = receipt {
        page.receipt = Some(Receipt::of_jobs(context.w, receipt));
    } else if is_waiting {
        page.receipt = Some(Receipt::new(context.w, app));
    }
    let page = FailedPage::new(page, selector, failed, remarks, Timestamp::now());
    let mut response = render(&page);
    if is_waiting && let Some(reload) = reload(&context) {
        response.headers_mut().insert(header::REFRESH, reload);
    }
    Ok(response)
}

/// Returns the header that loads this page again, unless it has done that often enough.
fn reload(context: &PageContext) -> Option<HeaderValue> {
    let count: u8 = context.field("reloads").parse().unwrap_or_default();
    if count >= MAX_RELOADS {
        return None;
    }
    let mut fields = context.fields.clone();
    fields.insert("reloads".to_owned(), (count + 1).to_string());
    HeaderValue::try_from(format!("2; url=failed{}", query(&fields))).ok()
}
