//! Routes of the dashboard.

use super::activity::{ActivityPage, Selection};
use super::admission::check;
use super::cache::Shared;
use super::frame::{PageContext, render};
use super::history::PastRuns;
use super::job_routes;
use super::pages::{AppsPage, Filter, PodsPage, SchedulePage, SchedulesPage};
use super::requests::{post_request, request_page};
use super::run::{self, Log, RunPage};
use super::widgets::path_of;
use crate::exit_code::Failure;
use crate::format::local_zone;
use crate::model::app::App;
use axum::Router;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::middleware;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::history::History;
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
    let apps = context
        .in_time(Box::pin(context.shared.source.apps()))
        .await
        .unwrap_or_else(|why| Err(Failure::Cluster(why)));
    match apps {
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
    page.every = page.every.map(|seconds| 2 * seconds);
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
    // A cluster that has just failed to answer would delay the page once more.
    let read = match &snapshot.error {
        None => context.in_time(Box::pin(source.history(app, &name))).await,
        Some(error) => Err(error.clone()),
    };
    let outage = read.as_ref().err().cloned();
    let history = read.unwrap_or_else(|why| crate::model::history::complete(app, &name, Err(why)));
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
        if let Some(why) = outage {
            return Err(context.failure(&Failure::Cluster(why)));
        }
        let why = history.problem.unwrap_or_default();
        return Err(context.message(StatusCode::NOT_FOUND, context.w.run_not_found, &why));
    };
    let log = match (row.result, outage) {
        (Verdict::Missed, _) => None,
        (_, Some(why)) => Some(Log::unavailable(why)),
        (_, None) => Some(source.log(context.w, app, &name, row).await),
    };
    // A finished run does not change.
    let page = context.live_page(&name, &snapshot).still();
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

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::future::pending;
    use std::sync::Mutex;
    use std::time::Duration;

    use axum::body::to_bytes;
    use axum::http::HeaderMap;
    use kube::client::Body;
    use serde_json::json;
    use tokio::time::{Instant, advance};

    use super::*;
    use crate::cluster::ClusterArgs;
    use crate::dashboard::access::Access;
    use crate::dashboard::access::user::UserAccess;
    use crate::dashboard::cache::Entry;
    use crate::dashboard::source::{Audience, Namespaces, Source};
    use crate::fixtures::state;

    const TOO_SLOW: &str = "The cluster does not answer in time.";

    /// Returns a request to a dashboard that has just read the app, and whose API server now hangs.
    async fn during_hang(address: &str) -> PageContext {
        let service = tower::service_fn(|_: http::Request<Body>| {
            pending::<Result<http::Response<Body>, Infallible>>()
        });
        let client = kube::Client::new(service, "shop");
        let source = Source::Cluster {
            cluster: ClusterArgs::default().cluster(client, None, "shop".to_owned()),
            audience: Audience::User {
                name: "mei".to_owned(),
                may_act: false,
            },
            args: Box::default(),
            namespaces: Namespaces::Own,
        };
        let entry = Arc::<Entry>::default();
        let read = async { Ok(state(&json!({}))) };
        Arc::clone(&entry)
            .state(read, source.max_age(), "")
            .await
            .unwrap();
        let shared = Shared {
            access: Access::User(UserAccess::new(0)),
            source,
            apps: Mutex::new([("shop".to_owned(), entry)].into()),
            accepted_at: Mutex::default(),
            sent_at: Mutex::default(),
        };
        PageContext::new(
            Arc::new(shared),
            &HeaderMap::new(),
            &address.parse().unwrap(),
        )
    }

    async fn text(response: Response) -> String {
        let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        String::from_utf8(body.to_vec()).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn the_list_of_apps_refreshes_like_other_pages_and_does_not_hang_with_the_api_server() {
        let context = during_hang("/").await;
        assert_eq!(context.list_page(Timestamp::now()).every, Some(5));
        let start = Instant::now();
        let response = index(context).await;
        assert_eq!(start.elapsed().as_secs(), 8);
        assert_eq!(response.status(), StatusCode::BAD_GATEWAY);
        assert!(text(response).await.contains(TOO_SLOW));
    }

    #[tokio::test(start_paused = true)]
    async fn the_page_of_a_run_waits_only_once_for_an_api_server_that_hangs() {
        let tick = "tick=1797447600000";
        let lost = "end=1";
        for (age, query, status) in [
            (60, tick, StatusCode::OK),
            (60, lost, StatusCode::BAD_GATEWAY),
            (0, tick, StatusCode::OK),
        ] {
            let context = during_hang(&format!("/shop/runs/nightly-report?{query}")).await;
            advance(Duration::from_secs(age)).await;
            let start = Instant::now();
            let path = Path(("shop".to_owned(), "nightly-report".to_owned()));
            let response = Box::pin(run(context, path)).await.into_response();
            assert_eq!(start.elapsed().as_secs(), 8, "{age} {query}");
            assert_eq!(response.status(), status, "{age} {query}");
            assert!(text(response).await.contains(TOO_SLOW), "{age} {query}");
        }
    }
}
