//! Routes of the dashboard.

use super::activity::{ActivityPage, Selection};
use super::cache::Shared;
use super::failed_jobs::{FailedPage, JobPage, selected_jobs};
use super::frame::{LANGUAGE, PageContext, fields, query, redirect, render};
use super::history::PastRuns;
use super::language::Words;
use super::pages::{AppsPage, Filter, Page, PodsPage, SchedulePage, SchedulesPage};
use super::queues::QueuesPage;
use super::requests::{post_request, request_page};
use super::run::RunPage;
use crate::format::local_zone;
use crate::model::app::App;
use crate::model::failed_jobs::{only_job, selector_of};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cabloy_crds::history::{History, Row, Verdict};
use cabloy_crds::schedule_view::ScheduleView;
use jiff::Timestamp;
use std::sync::Arc;

/// Headers of all answers. With `no-referrer`, browsers would send `Origin: null`, and each request would be refused.
const HEADERS: [(&str, &str); 4] = [
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
];

pub(super) fn router(shared: Arc<Shared>) -> Router {
    Router::new()
        .route("/", get(index))
        .route("/{app}/", get(schedules))
        .route("/{app}/schedules/{*name}", get(schedule))
        .route("/{app}/activity", get(activity))
        .route("/{app}/runs/{*name}", get(run))
        .route("/{app}/queues", get(queues))
        .route("/{app}/failed", get(failed_jobs))
        .route("/{app}/pods", get(pods))
        .route("/{app}/ask", get(request_page).post(post_request))
        .route(
            "/assets/app.css",
            get(async || asset("text/css", include_str!("../../assets/app.css"))),
        )
        .route(
            "/assets/app.js",
            get(async || asset("text/javascript", include_str!("../../assets/app.js"))),
        )
        .fallback(async |context: PageContext| {
            context.message(StatusCode::NOT_FOUND, context.w.not_found, "")
        })
        .layer(middleware::from_fn_with_state(shared.clone(), check))
        .with_state(shared)
}

fn asset(kind: &'static str, text: &'static str) -> Response {
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

/// Admits requests that have the key, and stores key and language in cookies. A redirect removes both from the address.
async fn check(
    State(shared): State<Arc<Shared>>,
    request: axum::extract::Request,
    next: Next,
) -> Response {
    let method = request.method();
    let headers = request.headers();
    let uri = request.uri();
    let mut fields = fields(uri.query().unwrap_or_default());
    let key = fields.remove("key");
    let is_local_host = shared.access.check_host(headers).is_ok();
    let language = fields.remove("lang");
    let is_authorized = shared.access.check(method, headers).is_ok();
    let cookie = match (key, language) {
        (Some(key), _) if is_local_host => shared.access.accept(&key),
        (_, Some(language)) if is_authorized => Words::by_key(&language).map(|words| {
            format!(
                "{LANGUAGE}={}; Path=/; SameSite=Lax; Max-Age=31536000",
                words.key
            )
        }),
        _ => None,
    };
    let mut response = if let Some(cookie) = cookie {
        let rest = query(&fields);
        let place = format!("{}{rest}", uri.path());
        ([(header::SET_COOKIE, cookie)], redirect(&place)).into_response()
    } else if is_authorized {
        next.run(request).await
    } else {
        let context = PageContext::new(shared, headers, uri);
        context.message(StatusCode::FORBIDDEN, context.w.forbidden, "")
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Opens the only app, or lists all.
async fn index(context: PageContext) -> Response {
    match context.shared.source.apps().await {
        Ok(apps) if apps.len() == 1 => {
            redirect(&format!("/{}/", context.shared.source.key(&apps[0])))
        }
        Ok(apps) => render(&AppsPage::new(
            context.page(context.w.apps, None),
            apps,
            |app| context.shared.source.key(app),
        )),
        Err(failure) => context.failure(&failure),
    }
}

async fn schedules(context: PageContext, Path(app): Path<String>) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let page = context.live_page(&snapshot.app.name, &snapshot);
    let is_laptop = context.shared.source.is_laptop();
    let page = SchedulesPage::new(
        page,
        &snapshot.app,
        &Filter {
            text: context.field("q"),
            state: context.field("state"),
        },
        is_laptop,
        &local_zone(),
    );
    Ok(render(&page))
}

async fn schedule(
    context: PageContext,
    Path((app, name)): Path<(String, String)>,
) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let schedule = ScheduleView::named(&snapshot.app.schedules, &name);
    let schedule = schedule
        .ok_or_else(|| context.message(StatusCode::NOT_FOUND, context.w.not_found, &name))?;
    let page = context.live_page(&name, &snapshot);
    // A cluster that has just failed to answer would delay the page once more.
    let mut history = match &snapshot.error {
        None => context.shared.source.history(&snapshot.app, &name).await,
        Some(error) => crate::model::history::complete(&snapshot.app, &name, Err(error.clone())),
    };
    // The whole histories would take a request for each shard in each refresh.
    for shard in schedule.shards.iter().filter(|shard| shard.name != name) {
        let last =
            crate::model::history::complete(&snapshot.app, &shard.name, Ok(History::default()));
        history.add_shard(&shard.name, last);
        history
            .problem
            .get_or_insert(context.w.only_last_runs.into());
    }
    let zone = schedule.worst.zone(&local_zone());
    let past = PastRuns::new(context.w, &history, context.field("show"), &zone);
    Ok(render(&SchedulePage::new(
        page,
        &snapshot.app,
        &schedule,
        past,
        &zone,
    )))
}

async fn activity(context: PageContext, Path(app): Path<String>) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let app = &snapshot.app;
    let selection = Selection {
        period: context.field("period"),
        show: context.field("show"),
        name: context.field("q"),
    };
    let query = selection.query(app.read_at);
    let activity = match &snapshot.error {
        None => context.shared.source.activity(app, &query).await,
        Some(error) => crate::model::history::activity(app, &query, Err(error.clone())),
    };
    let mut page = context.live_page(context.w.activity, &snapshot);
    // The agent reads the history of each schedule for this page.
    page.every = page.every.map(|seconds| 3 * seconds);
    Ok(render(&ActivityPage::new(
        page,
        app,
        selection,
        activity,
        &local_zone(),
    )))
}

async fn run(
    context: PageContext,
    Path((app, name)): Path<(String, String)>,
) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let app = &snapshot.app;
    let source = &context.shared.source;
    let history = source.history(app, &name).await;
    let is_wanted = |row: &&Row| row.end.as_millisecond().to_string() == context.field("end");
    let Some(row) = history.rows.iter().find(is_wanted) else {
        let why = history.problem.unwrap_or_default();
        return Err(context.message(StatusCode::NOT_FOUND, context.w.run_not_found, &why));
    };
    let log = match row.result {
        Verdict::Missed => None,
        _ => Some(source.log(context.w, app, &name, row).await),
    };
    // A finished run does not change.
    let page = Page {
        every: None,
        ..context.live_page(&name, &snapshot)
    };
    let zone = app.zone_of(&name, &local_zone());
    Ok(render(&RunPage::new(page, app, row, log, &zone)))
}

async fn queues(context: PageContext, Path(app): Path<String>) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    if !snapshot.app.has_queues {
        return Err(context.message(StatusCode::NOT_FOUND, context.w.not_found, ""));
    }
    let by_tenant = context.field("tenants") == "true";
    let report = match snapshot.error.clone() {
        None => context.shared.source.queues(&snapshot.app, by_tenant).await,
        Some(error) => Err(error),
    };
    let page = context.live_page(context.w.queues, &snapshot);
    Ok(render(&QueuesPage {
        page,
        report,
        by_tenant,
        now: Timestamp::now(),
    }))
}

/// Lists the failed jobs of a queue, or shows the one in the field `job`.
async fn failed_jobs(context: PageContext, Path(app): Path<String>) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let app = &snapshot.app;
    let source = &context.shared.source;
    let jobs = selected_jobs(&context.fields);
    let failed = source.failed_jobs(app, &jobs).await;
    let failed = failed
        .map_err(|why| context.message(StatusCode::BAD_GATEWAY, context.w.unavailable, &why))?;
    // The buttons cover the jobs that the user sees, so the page does not change by itself.
    let page = Page {
        every: None,
        ..context.live_page(context.w.failed_jobs, &snapshot)
    };
    if jobs.id.is_none() {
        return Ok(render(&FailedPage::new(
            page,
            jobs,
            failed,
            Timestamp::now(),
        )));
    }
    let job = only_job(&failed, context.w).map_err(|why| {
        context.message(StatusCode::NOT_FOUND, context.w.not_found, &why.to_string())
    })?;
    let data = source.job_data(app, &selector_of(&jobs.queue, job)).await;
    Ok(render(&JobPage::new(
        page,
        jobs.queue,
        job.clone(),
        data,
        app.framework,
        &local_zone(),
    )))
}

async fn pods(context: PageContext, Path(app): Path<String>) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let is_laptop = context.shared.source.is_laptop();
    let title = if is_laptop {
        context.w.agents
    } else {
        context.w.pods_and_redis
    };
    Ok(render(&PodsPage {
        page: context.live_page(title, &snapshot),
        is_rolling: snapshot.app.pods.iter().any(|pod| !pod.newest),
        app: App::clone(&snapshot.app),
        is_laptop,
    }))
}
