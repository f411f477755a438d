//! Routes of the dashboard.

use super::activity::{ActivityPage, Selection};
use super::admission::check;
use super::cache::Shared;
use super::frame::{PageContext, render};
use super::history::PastRuns;
use super::job_routes;
use super::layout::Page;
use super::pages::{AppsPage, Filter, PodsPage, SchedulePage, SchedulesPage};
use super::requests::{post_request, request_page};
use super::run::{self, RunPage};
use super::widgets::path_of;
use crate::format::local_zone;
use crate::model::app::App;
use axum::Router;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::middleware;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cabloy_crds::history::{History, Verdict};
use cabloy_crds::schedule_view::ScheduleView;
use jiff::Timestamp;
use std::sync::Arc;

pub(super) fn router(shared: Arc<Shared>) -> Router {
    let pages = Router::new()
        .route("/", get(index))
        .route("/{app}", get(add_last_slash))
        .route("/{app}/", get(schedules))
        .route("/{app}/schedules/{*name}", get(schedule))
        .route("/{app}/activity", get(activity))
        .route("/{app}/runs/{*name}", get(run))
        .route("/{app}/queues", get(job_routes::queues))
        .route("/{app}/jobs", get(job_routes::jobs))
        .route("/{app}/failed", get(job_routes::failed_jobs))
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
        .with_state(shared.clone());
    // The check may change the path, so it comes before the choice of a route.
    Router::new()
        .fallback_service(pages)
        .layer(middleware::from_fn_with_state(shared, check))
}

fn asset(kind: &'static str, text: &'static str) -> Response {
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

/// Opens the only app, or lists all.
async fn index(context: PageContext) -> Response {
    let read_at = Timestamp::now();
    match context.shared.source.apps().await {
        Ok(apps) if apps.len() == 1 => context
            .shared
            .redirect(&format!("/{}/", context.shared.source.key(&apps[0]))),
        Ok(apps) => render(&AppsPage::new(
            context.list_page(read_at),
            &local_zone(),
            apps,
            |app| context.shared.source.key(app),
        )),
        Err(failure) => context.failure(&failure),
    }
}

/// Chat programs often leave the last slash out of a link.
async fn add_last_slash(
    context: PageContext,
    Path(app): Path<String>,
) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let key = context.shared.source.key(&snapshot.app);
    Ok(context.shared.redirect(&format!("/{key}/")))
}

async fn schedules(context: PageContext, Path(app): Path<String>) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let page = context.live_page(&snapshot.app.name, &snapshot);
    let is_laptop = context.shared.source.is_laptop();
    let mut page = SchedulesPage::new(
        page,
        &snapshot.app,
        &Filter {
            text: context.field("q"),
            state: context.field("state"),
        },
        is_laptop,
        &local_zone(),
    );
    // A cluster that has just failed to answer would delay the page once more.
    if snapshot.error.is_none() {
        for name in page.finished_tasks() {
            let history = context.shared.source.history(&snapshot.app, &name).await;
            page.add_last_run(&snapshot.app, &name, &history);
        }
    }
    Ok(render(&page))
}

async fn schedule(
    context: PageContext,
    Path((app, name)): Path<(String, String)>,
) -> Result<Response, Response> {
    let snapshot = context.app(&app).await?;
    let schedule = ScheduleView::named(&snapshot.app.schedules, &name)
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
    let found = run::find(&history.rows, context.field("end"), context.field("tick"));
    let Some(row) = found else {
        // The page of a schedule has its last error too, also if the history has lost the run.
        if context.field("end").is_empty() && app.schedule(&name).is_ok() {
            return Ok(context.shared.redirect(&path_of(
                &format!("/{}", source.key(app)),
                "schedules",
                &name,
            )));
        }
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
