//! Routes that explain a request of the user, and carry it out.

mod scope;

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_diagnosis::texts::fill;
use cabloy_model::job_request::{JobAction, JobRequest, JobSelector};
use cabloy_model::request::{Request, new_id};
use cabloy_model::syntax::job_pattern::JobPattern;
use jiff::Timestamp;

use self::scope::Scope;
use super::frame::{PageContext, render};
use super::job::{failed_link, fields_of, jobs_link, selected_jobs};
use super::layout::Page;
use super::pages::{self, ConfirmationPage};
use super::widgets::{path_of, query};
use crate::format::{local_zone, number, zone_name, zoned};
use crate::model::app::App;
use crate::model::failed_jobs::{has_stalled_job, request_until};
use crate::model::jobs::{
    obstacle_to_cancel, only_job, request_time, time_of_state, why_not_failed,
};
use crate::user_request::{self, Names, UserRequest};

/// What a page or a form asks for, in its field `do`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Run,
    Tick,
    Repair,
    Dismiss,
    Cancel,
    Jobs(JobAction),
    Startup,
    Suspend,
    Resume,
}

impl Verb {
    fn of(fields: &BTreeMap<String, String>) -> Option<Self> {
        Some(match fields.get("do")?.as_str() {
            "run" => Self::Run,
            "tick" => Self::Tick,
            "failed" => Self::Repair,
            "dismiss" => Self::Dismiss,
            "cancel" if fields.contains_key("job") => Self::Jobs(JobAction::Cancel),
            "cancel" => Self::Cancel,
            "retry" => Self::Jobs(JobAction::Retry),
            "remove" => Self::Jobs(JobAction::Remove),
            "startup" => Self::Startup,
            "suspend" => Self::Suspend,
            "resume" => Self::Resume,
            _ => return None,
        })
    }

    /// Returns whether a second request calls the app a second time.
    fn starts_runs(self) -> bool {
        matches!(self, Self::Run | Self::Tick | Self::Repair | Self::Startup)
    }
}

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
            selected_jobs(fields).ok()?,
            field("at")?.parse().ok()?,
            user,
        );
        Some(UserRequest::Add(Request::FailedJobs(request)))
    };
    Some(match Verb::of(fields)? {
        Verb::Run => UserRequest::Add(Request::Trigger(name?, id)),
        Verb::Tick => UserRequest::Add(crate::user_request::tick(
            name?,
            id,
            fields.get("tick")?.parse().ok()?,
        )),
        Verb::Repair => UserRequest::Add(Request::repair(
            name?,
            id,
            field("from")?.parse().ok()?,
            field("to")?.parse().ok()?,
        )),
        Verb::Dismiss => UserRequest::Add(Request::Dismiss(name?, field("at")?.parse().ok()?)),
        Verb::Cancel => user_request::cancel(&name?, fields.get("at")?.parse().ok()?, user),
        Verb::Jobs(action) => for_jobs(action)?,
        Verb::Startup => UserRequest::Add(Request::Rerun(name?, id)),
        Verb::Suspend => user_request::suspend(names(), user, field("reason").as_deref()),
        Verb::Resume => UserRequest::Resume(names()),
    })
}

/// Returns the label and the explanation of a request. `None` if it lacks a name.
fn words_of_request(context: &PageContext, verb: Verb) -> Option<(&'static str, &'static str)> {
    let w = context.w;
    let is_for_all = context.field("name").is_empty();
    let is_for_all_jobs = context.field("job").is_empty();
    let has_tick = !context.field("tick").is_empty();
    let has_pattern = !context.field("match").is_empty();
    Some(match verb {
        Verb::Suspend if is_for_all => (w.suspend_all, w.explain_suspend),
        Verb::Resume if is_for_all => (w.resume_all, w.explain_resume),
        _ if is_for_all => return None,
        Verb::Run => (w.run_now, w.explain_run),
        Verb::Tick => (w.run_again, w.explain_tick),
        Verb::Repair if has_tick => (w.run_failed_tick, w.explain_failed_tick),
        Verb::Repair => (w.run_failed, w.explain_failed),
        Verb::Dismiss => (w.dismiss, w.explain_dismiss),
        Verb::Startup => (w.run_again, w.explain_startup),
        Verb::Jobs(JobAction::Cancel) => (w.cancel_job, w.explain_cancel_job),
        Verb::Jobs(JobAction::Retry) if has_pattern => (w.retry_these, w.explain_retry),
        Verb::Jobs(JobAction::Remove) if has_pattern => (w.remove_these, w.explain_remove),
        Verb::Jobs(JobAction::Retry) if is_for_all_jobs => (w.retry_all, w.explain_retry),
        Verb::Jobs(JobAction::Retry) => (w.retry, w.explain_retry),
        Verb::Jobs(JobAction::Remove) if is_for_all_jobs => (w.remove_all, w.explain_remove),
        Verb::Jobs(JobAction::Remove) => (w.remove, w.explain_remove),
        Verb::Cancel => (w.cancel, w.explain_cancel),
        Verb::Suspend => (w.suspend, w.explain_suspend),
        Verb::Resume => (w.resume, w.explain_resume),
    })
}

/// Returns the jobs that a request would affect now. It refuses a request that would have no effect.
async fn scope_of_jobs(
    context: &PageContext,
    app: &App,
    action: JobAction,
) -> Result<Scope, Response> {
    let w = context.w;
    let source = &context.shared.source;
    let refusal = |why: &str| context.message(StatusCode::CONFLICT, w.refused, why);
    let jobs = selected_jobs(&context.fields).map_err(|error| context.bad_pattern(&error))?;
    if let Some(obstacle) = app.obstacle_to_request(action) {
        return Err(refusal(&obstacle));
    }
    let mut scope = Scope {
        fields: ["tenant", "job", "match"]
            .map(|name| (name, context.field(name).to_owned()))
            .into(),
        ..Scope::default()
    };
    let now = Timestamp::now();
    if action == JobAction::Cancel {
        let found = source
            .jobs(app, &jobs)
            .await
            .map_err(|why| context.unavailable(&why))?;
        let job = only_job(&found, w).map_err(|why| refusal(&why.to_string()))?;
        if let Some(why) = obstacle_to_cancel(job, w) {
            return Err(refusal(why));
        }
        let seen = job.details.started_at.or(time_of_state(job)).unwrap_or(now);
        scope
            .fields
            .push(("at", request_time(seen, now).to_string()));
        return Ok(scope);
    }
    let failed = source
        .failed_jobs(app, &jobs, None)
        .await
        .map_err(|why| context.unavailable(&why))?;
    if failed.jobs.is_empty() {
        let found = match jobs.id {
            Some(_) => source.jobs(app, &jobs).await.ok(),
            None => None,
        };
        return Err(refusal(&why_not_failed(found.as_ref(), w)));
    }

    let until = request_until(&failed, now).map_err(refusal)?;
    scope.fields.push(("at", until.to_string()));
    // A person who knows one cause may not expect the others.
    let mut lines = vec![[w.failed_jobs, &number(failed.total)].join(w.colon)];
    for cause in failed.causes.iter().flat_map(|causes| &causes.rows) {
        lines.push([&number(cause.jobs), &*cause.error].join(w.colon));
    }
    scope.affected = Some(lines.join("\n"));
    scope.remarks.extend(failed.problem.clone());
    if action == JobAction::Retry && has_stalled_job(&failed) {
        scope.remarks.push(w.explain_stalled.to_owned());
    }
    Ok(scope)
}

/// Returns what identifies a request among the recent ones.
fn identity(context: &PageContext, app: &str) -> [String; 3] {
    [app, context.field("do"), context.field("name")].map(str::to_owned)
}

/// Explains a request. It changes nothing.
pub(super) async fn request_page(
    context: PageContext,
    Path(app): Path<String>,
) -> Result<Response, Response> {
    let w = context.w;
    let source = &context.shared.source;
    if source.is_shared() {
        return Err(context.message(StatusCode::FORBIDDEN, w.refused, w.shared_read_only));
    }
    let snapshot = context.app(&app).await?;
    let name = context.field("name").to_owned();
    let not_found = || context.message(StatusCode::NOT_FOUND, w.not_found, "");
    let verb = Verb::of(&context.fields).ok_or_else(not_found)?;
    let (label, explanation) = words_of_request(&context, verb).ok_or_else(not_found)?;
    let schedule = ScheduleView::named(&snapshot.app.schedules, &name);
    let schedule = schedule.as_ref();
    let tick = match context.field("tick") {
        "" => None,
        text => Some(text.parse::<Timestamp>().map_err(|_| not_found())?),
    };
    let ticks = match schedule {
        Some(schedule) if verb == Verb::Tick && tick.is_none() => {
            pages::past_ticks(w, schedule.worst, &schedule.worst.zone(&local_zone()))
        }
        _ => Vec::new(),
    };

    let mut scope = match verb {
        Verb::Jobs(action) => scope_of_jobs(&context, &snapshot.app, action).await?,
        _ => Scope::of(w, &snapshot.app, verb, &name, tick)
            .map_err(|failure| context.refusal(&failure))?,
    };
    let sent_at = context
        .shared
        .sent()
        .get(&identity(&context, &app))
        .copied();
    if let Some(at) = sent_at {
        let age = w.relative(at, Timestamp::now());
        scope.remarks.insert(0, fill(w.sent_before, &[&age]));
    }

    // Agents run each id once. So a double click, or a form that is sent again, does no harm.
    let id = new_id(source.user(), Timestamp::now());
    let mut hidden = vec![
        ("do", context.field("do").to_owned()),
        ("name", name.clone()),
        ("id", id.clone()),
    ];
    hidden.extend(scope.fields);
    let mut form: BTreeMap<_, _> = hidden
        .iter()
        .map(|(name, value)| ((*name).to_owned(), value.clone()))
        .collect();
    if let Some(tick) = ticks.first() {
        form.insert("tick".to_owned(), tick.value.to_string());
    }
    let request = parse(&form, id, source.user()).ok_or_else(not_found)?;
    let command = source
        .command(&app, &request)
        .await
        .map_err(|failure| context.refusal(&failure))?;

    let zone = snapshot.app.zone_of(&name, &local_zone());
    let subject = match tick {
        _ if name.is_empty() => snapshot.app.name.clone(),
        Some(tick) => format!("{name}{}{}", w.comma, zoned(tick, &zone)),
        None => {
            // The id of a cause says nothing to a person. The confirmation has its error.
            let pattern = context.field("match").parse::<JobPattern>().ok();
            let text = pattern.as_ref().and_then(JobPattern::text);
            format!(
                "{name} {}{}",
                context.field("job"),
                text.unwrap_or_default()
            )
            .trim_end()
            .to_owned()
        }
    };
    let page = context.page(format!("{label}{}{subject}", w.colon), Some(&snapshot.app));
    Ok(render(&ConfirmationPage {
        page: Page {
            outage: pages::outage(&page, &snapshot.app, &local_zone()),
            ..page
        },
        explanation,
        affected: scope.affected,
        remarks: scope.remarks,
        verb: label,
        takes_reason: verb == Verb::Suspend,
        zone: zone_name(&zone).to_owned(),
        fields: hidden,
        // The command would name the newest tick, whichever tick the user selects in the form.
        command: if ticks.is_empty() { command } else { None },
        ticks,
        back: match (verb, selected_jobs(&context.fields)) {
            (Verb::Jobs(_), Ok(jobs)) => format!("/{app}/{}", failed_link(&jobs)),
            _ => page_path(&app, schedule.map(|found| found.name)),
        },
        is_laptop: source.is_laptop(),
    }))
}

/// Carries out a request, and leads to the page that shows the result.
pub(super) async fn post_request(
    context: PageContext,
    Path(app): Path<String>,
    body: String,
) -> Response {
    let context = context.with_form(&body);
    let id = context.field("id").to_owned();
    let Some(request) = parse(&context.fields, id, context.shared.source.user()) else {
        return context.message(StatusCode::BAD_REQUEST, context.w.refused, "");
    };
    let next = match (&request, context.field("name")) {
        (UserRequest::Add(Request::FailedJobs(request)), _) => {
            format!("/{app}/{}", result_link(request))
        }
        (UserRequest::Add(Request::Rerun(..)), _) | (_, "") => page_path(&app, None),
        (_, schedule) => page_path(&app, Some(schedule)),
    };
    if let Err(failure) = context.shared.source.request(&app, request).await {
        return context.refusal(&failure);
    }
    context.shared.accept(&app);
    if Verb::of(&context.fields).is_some_and(Verb::starts_runs) {
        let identity = identity(&context, &app);
        context.shared.sent().insert(identity, Timestamp::now());
    }
    context.shared.redirect(&next)
}

/// Returns the page of a schedule, or of all.
fn page_path(app: &str, schedule: Option<&str>) -> String {
    match schedule {
        Some(schedule) => path_of(&format!("/{app}"), "schedules", schedule),
        None => format!("/{app}/"),
    }
}

/// Returns the page that shows the result of a request for jobs.
fn result_link(request: &JobRequest) -> String {
    let list = match (request.action, &request.jobs.id) {
        (JobAction::Cancel, _) => return jobs_link(&request.jobs),
        (JobAction::Retry | JobAction::Remove, None) => request.jobs.clone(),
        (JobAction::Retry | JobAction::Remove, Some(_)) => JobSelector {
            queue: request.jobs.queue.clone(),
            ..JobSelector::default()
        },
    };
    let mut fields = fields_of(&list);
    fields.insert("request".to_owned(), request.until.to_string());
    format!("failed{}", query(&fields))
}
