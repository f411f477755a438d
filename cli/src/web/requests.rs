//! Routes that explain a request of the user, and carry it out.

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use cabloy_crds::agent_status::DISMISSES;
use cabloy_crds::native_requests::{JobAction, JobRequest};
use cabloy_crds::request::{Request, new_id};
use cabloy_crds::schedule_view::ScheduleView;
use jiff::Timestamp;

use super::failed_jobs::selected_jobs;
use super::frame::{PageContext, fields, render};
use super::pages::{self, ConfirmationPage};
use crate::format::{local_zone, number, zone_name, zoned};
use crate::model::app::App;
use crate::model::failed_jobs::{has_stalled_job, request_time};
use crate::model::open_runs;
use crate::user_request::{self, Names, UserRequest};

/// Reads a request from the fields of a query or of a form. `None`: they make no request.
fn parse(fields: &BTreeMap<String, String>, id: String, user: &str) -> Option<UserRequest> {
    let field = |name: &str| fields.get(name).filter(|value| !value.is_empty()).cloned();
    let name = field("name");
    let names = || {
        name.clone()
            .map_or(Names::All, |name| Names::These(vec![name]))
    };
    let for_jobs = |action| {
        field("name")?;
        let request = JobRequest::new(
            action,
            selected_jobs(fields),
            field("at")?.parse().ok()?,
            user,
        );
        Some(UserRequest::Add(Request::FailedJobs(request)))
    };
    Some(match fields.get("do")?.as_str() {
        "run" => UserRequest::Add(Request::Trigger(name?, id)),
        "tick" => UserRequest::Add(crate::user_request::tick(
            name?,
            id,
            fields.get("tick")?.parse().ok()?,
        )),
        "failed" => UserRequest::Add(Request::repair(
            name?,
            id,
            field("from")?.parse().ok()?,
            field("to")?.parse().ok()?,
        )),
        "dismiss" => UserRequest::Add(Request::Dismiss(name?, field("at")?.parse().ok()?)),
        "cancel" => user_request::cancel(&name?, fields.get("at")?.parse().ok()?, user),
        "retry" => for_jobs(JobAction::Retry)?,
        "remove" => for_jobs(JobAction::Remove)?,
        "startup" => UserRequest::Add(Request::Rerun(name?, id)),
        "suspend" => user_request::suspend(names(), user, field("reason").as_deref()),
        "resume" => UserRequest::Resume(names()),
        _ => return None,
    })
}

/// Returns the verb and the explanation of the request that a page asks for.
fn words_of_request(context: &PageContext) -> Option<(&'static str, &'static str)> {
    let w = context.w;
    Some(
        match (context.field("do"), context.field("name").is_empty()) {
            ("run", false) => (w.run_now, w.explain_run),
            ("tick", false) => (w.run_again, w.explain_tick),
            ("failed", false) => (w.run_failed, w.explain_failed),
            ("dismiss", false) => (w.dismiss, w.explain_dismiss),
            ("startup", false) => (w.run_again, w.explain_startup),
            ("retry", false) if context.field("job").is_empty() => (w.retry_all, w.explain_retry),
            ("retry", false) => (w.retry, w.explain_retry),
            ("remove", false) if context.field("job").is_empty() => {
                (w.remove_all, w.explain_remove)
            }
            ("remove", false) => (w.remove, w.explain_remove),
            ("cancel", false) => (w.cancel, w.explain_cancel),
            ("suspend", false) => (w.suspend, w.explain_suspend),
            ("suspend", true) => (w.suspend_all, w.explain_suspend),
            ("resume", false) => (w.resume, w.explain_resume),
            ("resume", true) => (w.resume_all, w.explain_resume),
            _ => return None,
        },
    )
}

/// Returns the fields of the query that the form passes on. `offers_ticks`: the form has its own choice of a tick.
fn passed_fields(context: &PageContext, offers_ticks: bool) -> Vec<(&'static str, String)> {
    let names: &[&str] = match context.field("do") {
        "retry" => &["at", "tenant", "job"],
        "remove" => &["tenant", "job"],
        "failed" => &["from", "to"],
        "dismiss" => &["at"],
        "tick" if !offers_ticks => &["tick"],
        _ => &[],
    };
    let with_value = |name: &&'static str| (*name, context.field(name).to_owned());
    let mut passed: Vec<_> = names.iter().map(with_value).collect();
    if let ("remove", Ok(at)) = (context.field("do"), context.field("at").parse()) {
        let until = request_time(JobAction::Remove, at, Timestamp::now());
        passed.push(("at", until.to_string()));
    }
    passed
}

/// Returns what a person must know before a retry or a removal. It refuses a request that would find no job.
async fn remarks_on_jobs(context: &PageContext, app: &App) -> Result<Vec<String>, Response> {
    let w = context.w;
    let jobs = selected_jobs(&context.fields);
    let failed = context.shared.source.failed_jobs(app, &jobs).await;
    let failed =
        failed.map_err(|why| context.message(StatusCode::BAD_GATEWAY, w.unavailable, &why))?;
    if failed.jobs.is_empty() {
        return Err(context.message(StatusCode::CONFLICT, w.refused, w.no_such_job));
    }

    let mut remarks = Vec::new();
    if jobs.id.is_none() {
        remarks.push(format!(
            "{}{}{}",
            w.failed_jobs,
            w.colon,
            number(failed.total)
        ));
    }
    if context.field("do") == "retry" && has_stalled_job(&failed) {
        remarks.push(w.explain_stalled.to_owned());
    }
    Ok(remarks)
}

/// Explains a request. It changes nothing.
pub(super) async fn request_page(
    context: PageContext,
    Path(app): Path<String>,
) -> Result<Response, Response> {
    let w = context.w;
    if context.shared.source.is_shared() {
        return Err(context.message(StatusCode::FORBIDDEN, w.refused, w.shared_read_only));
    }
    let snapshot = context.app(&app).await?;
    let name = context.field("name").to_owned();
    let Some((verb, explanation)) = words_of_request(&context) else {
        return Err(context.message(StatusCode::NOT_FOUND, w.not_found, ""));
    };
    let schedule = ScheduleView::named(&snapshot.app.schedules, &name);
    let schedule = schedule.as_ref();
    let ticks = match schedule {
        Some(schedule) if context.field("do") == "tick" && context.field("tick").is_empty() => {
            pages::past_ticks(w, schedule.worst, &schedule.worst.zone(&local_zone()))
        }
        _ => Vec::new(),
    };
    // Agents run each id once. So a double click, or a form that is sent again, does no harm.
    let id = new_id(context.shared.source.user(), Timestamp::now());
    let mut fields = context.fields.clone();
    if let Some(tick) = ticks.first() {
        fields.insert("tick".to_owned(), tick.value.to_string());
    }
    let mut hidden = vec![
        ("do", context.field("do").to_owned()),
        ("name", name.clone()),
        ("id", id.clone()),
    ];
    hidden.extend(passed_fields(&context, !ticks.is_empty()));
    let obstacle = match context.field("do") {
        "dismiss" => snapshot.app.warning_if_unsupported(DISMISSES),
        "remove" => snapshot.app.obstacle_to_removal(),
        _ => None,
    };
    if let Some(obstacle) = obstacle {
        return Err(context.message(StatusCode::CONFLICT, w.refused, &obstacle));
    }
    if context.field("do") == "cancel" {
        // The form names the runs that the user has seen, so that it never cancels a later one.
        let at = open_runs::open_until(&snapshot.app, &name)
            .map_err(|failure| context.failure(&failure))?;
        let at = at.ok_or_else(|| context.message(StatusCode::CONFLICT, w.refused, w.none_open))?;
        fields.insert("at".to_owned(), at.to_string());
        hidden.push(("at", at.to_string()));
    }
    let command = match parse(&fields, id, context.shared.source.user()) {
        Some(request) => context.shared.source.command(&app, &request).await,
        None => Ok(None),
    };
    let command = command.map_err(|failure| context.failure(&failure))?;
    let zone = snapshot.app.zone_of(&name, &local_zone());
    let subject = match context.field("tick").parse() {
        _ if name.is_empty() => snapshot.app.name.clone(),
        Ok(tick) => format!("{name}{}{}", w.comma, zoned(tick, &zone)),
        Err(_) => format!("{name} {}", context.field("job"))
            .trim_end()
            .to_owned(),
    };
    let mut remarks = match context.field("do") {
        "retry" | "remove" => remarks_on_jobs(&context, &snapshot.app).await?,
        _ => Vec::new(),
    };
    let has_open_run =
        schedule.is_some_and(|found| found.shards.iter().any(|shard| !shard.runs.is_empty()));
    if has_open_run
        && matches!(context.field("do"), "run" | "tick")
        && !cabloy_crds::task_id::is_native(&name)
    {
        remarks.push(w.run_is_open.to_owned());
    }
    Ok(render(&ConfirmationPage {
        page: context.page(format!("{verb}{}{subject}", w.colon), Some(&snapshot.app)),
        explanation,
        remarks,
        verb,
        takes_reason: context.field("do") == "suspend",
        zone: zone_name(&zone).to_owned(),
        fields: hidden,
        // The command would name the newest tick, whichever tick the user selects in the form.
        command: if ticks.is_empty() { command } else { None },
        ticks,
        back: page_path(&app, schedule.map(|found| found.name)),
        is_laptop: context.shared.source.is_laptop(),
    }))
}

/// Carries out a request, and leads to the page that shows the result.
pub(super) async fn post_request(
    context: PageContext,
    Path(app): Path<String>,
    body: String,
) -> Response {
    let fields = fields(&body);
    let id = fields.get("id").cloned().unwrap_or_default();
    let Some(request) = parse(&fields, id, context.shared.source.user()) else {
        return context.message(StatusCode::BAD_REQUEST, context.w.refused, "");
    };
    let is_task = matches!(request, UserRequest::Add(Request::Rerun(..)));
    let schedule = fields
        .get("name")
        .filter(|name| !is_task && !name.is_empty())
        .cloned();
    let next = match request {
        UserRequest::Add(Request::FailedJobs(_)) => format!("/{app}/queues"),
        _ => page_path(&app, schedule.as_deref()),
    };
    if let Err(failure) = context.shared.source.request(&app, request).await {
        return context.failure(&failure);
    }
    context.shared.accept(&app);
    context.shared.redirect(&next)
}

/// Returns the page of a schedule, or of all.
fn page_path(app: &str, schedule: Option<&str>) -> String {
    match schedule {
        Some(schedule) => format!("/{app}/schedules/{schedule}"),
        None => format!("/{app}/"),
    }
}
