//! The dashboard: a web page for the user of this computer.
//!
//! * [`guard`] decides who may see it. [`source`] reads the state and carries out requests.
//! * [`view`] fills the templates, in the language of [`words`].

mod guard;
pub mod source;
mod view;
mod words;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use askama::Template;
use axum::Router;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::middleware::{self, Next};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use clap::Args;
use jiff::Timestamp;
use tokio::net::TcpListener;
use tokio::time::timeout;

use self::guard::{Guard, cookies};
use self::source::Source;
use self::view::{
    AppsPage, AskPage, MessagePage, Page, PodsPage, SchedulePage, SchedulesPage, Tab,
};
use self::words::{EN, Words};
use crate::app::App;
use crate::cluster::ClusterArgs;
use crate::failure::Failure;
use crate::text::local_zone;
use crate::user_request::{self, Names, UserRequest};

/// First port that the dashboard tries.
const PORT: u16 = 7099;

/// Number of ports that it tries.
const PORTS: u16 = 20;

/// Time for which a page waits for a new state, if there is an older one to show.
const PATIENCE: Duration = Duration::from_secs(1);

/// Cookie with the language.
const LANGUAGE: &str = "cabloy-language";

/// Headers of all answers. With `no-referrer`, browsers would send `Origin: null`, and each request would be refused.
const HEADERS: [(&str, &str); 4] = [
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; form-action 'self'; \
         base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
];

/// Options of `cabloy dashboard`.
#[derive(Debug, Args)]
pub struct DashboardArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
}

/// Runs `cabloy dashboard` until it is interrupted.
pub async fn run(args: DashboardArgs) -> Result<(), Failure> {
    let source = Source::cluster(args.cluster.connect().await?).await?;
    let dashboard = Dashboard::bind(source, None).await?;
    anstream::println!("{}\nCtrl-C ends it.", dashboard.address());
    tokio::select! {
        served = dashboard.serve() => served.map_err(|error| anyhow::Error::from(error).into()),
        interrupted = tokio::signal::ctrl_c() => interrupted.map_err(|error| anyhow::Error::from(error).into()),
    }
}

/// Dashboard that listens, but does not answer yet.
pub struct Dashboard {
    listener: TcpListener,
    shared: Arc<Shared>,
}

struct Shared {
    guard: Guard,
    source: Source,
    apps: Mutex<BTreeMap<String, Arc<Entry>>>,
}

/// Last state of an app. All tabs of a browser share it.
#[derive(Default)]
struct Entry {
    known: Mutex<Option<Known>>,
    /// Held during a read, so that requests share its result.
    reading: tokio::sync::Mutex<()>,
}

/// State of an app, and the time and the error of the last attempt to read it.
#[derive(Clone)]
struct Known {
    app: Arc<App>,
    at: Instant,
    error: Option<String>,
}

impl Entry {
    fn known(&self) -> Option<Known> {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        known.clone()
    }

    fn set(&self, known: Option<Known>) {
        *self.known.lock().unwrap_or_else(PoisonError::into_inner) = known;
    }
}

impl Shared {
    fn apps(&self) -> MutexGuard<'_, BTreeMap<String, Arc<Entry>>> {
        self.apps.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads an app, unless it was read a moment ago. If the cluster does not answer, returns the last state.
    async fn read(self: Arc<Self>, name: String, entry: Arc<Entry>) -> Result<Known, Failure> {
        let _reading = entry.reading.lock().await;
        let known = entry.known();
        let max_age = self.source.max_age();
        if let Some(known) = known.clone().filter(|known| known.at.elapsed() < max_age) {
            return Ok(known);
        }
        let read = self.source.app(&name).await;
        let at = Instant::now();
        let new = match (read, known) {
            (Ok(app), _) => Ok(Known {
                app: Arc::new(app),
                at,
                error: None,
            }),
            (Err(Failure::Cluster(message)), Some(known)) => Ok(Known {
                at,
                error: Some(message),
                ..known
            }),
            (Err(failure), _) => Err(failure),
        };
        entry.set(new.as_ref().ok().cloned());
        new
    }
}

impl Dashboard {
    /// Listens on `address`, or on the first free port of this computer.
    ///
    /// # Errors
    /// The port is not free.
    pub async fn bind(source: Source, address: Option<SocketAddr>) -> anyhow::Result<Self> {
        let free = (PORT..PORT + PORTS).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let addresses = address.map_or_else(|| free.collect(), |address| vec![address]);
        let listener = TcpListener::bind(&addresses[..]).await;
        let listener =
            listener.with_context(|| format!("the web page cannot use {}", addresses[0]))?;
        let port = listener.local_addr()?.port();
        let shared = Arc::new(Shared {
            guard: Guard::new(port),
            source,
            apps: Mutex::default(),
        });
        Ok(Self { listener, shared })
    }

    /// Returns the address for the user, with the key.
    pub fn address(&self) -> String {
        self.shared.guard.address()
    }

    /// Answers requests.
    ///
    /// # Errors
    /// The listener fails.
    pub async fn serve(self) -> io::Result<()> {
        let router = Router::new()
            .route("/", get(index))
            .route("/{app}/", get(schedules))
            .route("/{app}/schedules/{name}", get(schedule))
            .route("/{app}/pods", get(pods))
            .route("/{app}/ask", get(request_page).post(post_request))
            .route(
                "/assets/app.css",
                get(async || asset("text/css", include_str!("../assets/app.css"))),
            )
            .route(
                "/assets/app.js",
                get(async || asset("text/javascript", include_str!("../assets/app.js"))),
            )
            .fallback(async |view: View| view.message(StatusCode::NOT_FOUND, view.w.not_found, ""))
            .layer(middleware::from_fn_with_state(self.shared.clone(), check))
            .with_state(self.shared);
        axum::serve(self.listener, router).await
    }
}

fn asset(kind: &'static str, text: &'static str) -> Response {
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

/// Lets in who has the key, and remembers key and language in cookies. A redirect removes both from the address.
async fn check(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    let (method, headers, uri) = (request.method(), request.headers(), request.uri());
    let mut fields = fields(uri.query().unwrap_or_default());
    let key = fields
        .remove("key")
        .filter(|_| shared.guard.check_host(headers).is_ok());
    let language = fields.remove("lang");
    let is_in = shared.guard.check(method, headers).is_ok();
    let cookie = match (key, language) {
        (Some(key), _) => shared.guard.accept(&key),
        (None, Some(language)) if is_in => Words::by_key(&language).map(|words| {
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
    } else if is_in {
        next.run(request).await
    } else {
        let view = View::new(shared, headers, uri);
        view.message(StatusCode::FORBIDDEN, view.w.forbidden, "")
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Leads to another page of the dashboard. Two slashes or backslashes at the start would lead to another server.
fn redirect(place: &str) -> Response {
    let place = format!("/{}", place.trim_start_matches(['/', '\\']));
    (StatusCode::SEE_OTHER, [(header::LOCATION, place)]).into_response()
}

/// Returns the fields of a query or of a form.
fn fields(text: &str) -> BTreeMap<String, String> {
    form_urlencoded::parse(text.as_bytes())
        .into_owned()
        .collect()
}

fn query(fields: &BTreeMap<String, String>) -> String {
    if fields.is_empty() {
        return String::new();
    }
    let text = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(fields)
        .finish();
    format!("?{text}")
}

/// What a page needs to know about its request.
struct View {
    shared: Arc<Shared>,
    w: &'static Words,
    path: String,
    fields: BTreeMap<String, String>,
}

impl axum::extract::FromRequestParts<Arc<Shared>> for View {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(
        parts: &mut axum::http::request::Parts,
        shared: &Arc<Shared>,
    ) -> Result<Self, Self::Rejection> {
        Ok(Self::new(shared.clone(), &parts.headers, &parts.uri))
    }
}

impl View {
    fn new(shared: Arc<Shared>, headers: &HeaderMap, uri: &Uri) -> Self {
        let chosen = cookies(headers).find(|(name, _)| *name == LANGUAGE);
        let accepted = headers.get(header::ACCEPT_LANGUAGE);
        let accepted = accepted.and_then(|it| it.to_str().ok());
        let w = chosen.and_then(|(_, key)| Words::by_key(key));
        Self {
            shared,
            w: w.unwrap_or_else(|| accepted.map_or(&EN, Words::accepted)),
            path: uri.path().to_owned(),
            fields: fields(uri.query().unwrap_or_default()),
        }
    }

    fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    /// Returns the state of an app. A slow cluster does not delay a page that was shown before.
    async fn app(&self, name: &str) -> Result<Known, Response> {
        let entry = self
            .shared
            .apps()
            .entry(name.to_owned())
            .or_default()
            .clone();
        let known = entry.known();
        let read = tokio::spawn(self.shared.clone().read(name.to_owned(), entry));
        let read = match known {
            None => read.await,
            Some(known) => match timeout(PATIENCE, read).await {
                Ok(read) => read,
                Err(_) => return Ok(known),
            },
        };
        let read = read.unwrap_or_else(|error| Err(anyhow::Error::from(error).into()));
        read.map_err(|failure| self.failure(&failure))
    }

    /// Returns the frame of a page.
    fn page(&self, title: impl Into<String>, app: Option<&App>) -> Page {
        let w = self.w;
        let mut fields = self.fields.clone();
        fields.insert("lang".to_owned(), w.other_key.to_owned());
        let place = match app {
            _ if self.shared.source.is_laptop() => vec![("", w.this_computer.to_owned())],
            None => Vec::new(),
            Some(app) => {
                let context = app.context.iter().map(|it| (w.context, it.clone()));
                context
                    .chain([(w.namespace, app.namespace.clone())])
                    .collect()
            }
        };
        Page {
            w,
            title: title.into(),
            place,
            language_link: format!("{}{}", self.path, query(&fields)),
            tabs: Vec::new(),
            every: None,
            may_act: self.shared.source.may_act(),
            updated: None,
            error: None,
        }
    }

    /// Returns the frame of a page that shows the present state of an app.
    fn live_page(&self, title: impl Into<String>, known: &Known) -> Page {
        let app = &known.app;
        let pods = if self.shared.source.is_laptop() {
            self.w.agents
        } else {
            self.w.pods_and_redis
        };
        let pods_link = format!("/{}/pods", app.name);
        let is_pods = self.path == pods_link;
        let tab = |name, link, is_current| Tab {
            name,
            link,
            is_current,
        };
        let updated = app.read_at.to_zoned(local_zone());
        Page {
            tabs: vec![
                tab(self.w.schedules, format!("/{}/", app.name), !is_pods),
                tab(pods, pods_link, is_pods),
            ],
            every: Some(
                self.shared
                    .source
                    .max_age()
                    .max(Duration::from_secs(1))
                    .as_secs(),
            ),
            updated: Some(updated.strftime("%H:%M:%S").to_string()),
            error: known.error.clone(),
            ..self.page(title, Some(app))
        }
    }

    fn message(&self, status: StatusCode, title: &str, message: &str) -> Response {
        let page = MessagePage {
            page: self.page(title, None),
            message: message.to_owned(),
        };
        (status, render(&page)).into_response()
    }

    fn failure(&self, failure: &Failure) -> Response {
        let (status, title) = match failure {
            Failure::Usage(_) => (StatusCode::NOT_FOUND, self.w.not_found),
            Failure::Cluster(_) => (StatusCode::BAD_GATEWAY, self.w.unavailable),
            _ => (StatusCode::CONFLICT, self.w.refused),
        };
        self.message(status, title, &failure.to_string())
    }
}

fn render(page: &impl Template) -> Response {
    match page.render() {
        Ok(text) => Html(text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// Opens the only app, or lists all.
async fn index(view: View) -> Response {
    match view.shared.source.apps().await {
        Ok(apps) if apps.len() == 1 => redirect(&format!("/{}/", apps[0].name)),
        Ok(apps) => render(&AppsPage::new(view.page(view.w.apps, None), apps)),
        Err(failure) => view.failure(&failure),
    }
}

async fn schedules(view: View, Path(app): Path<String>) -> Result<Response, Response> {
    let known = view.app(&app).await?;
    let page = view.live_page(&known.app.name, &known);
    let is_laptop = view.shared.source.is_laptop();
    let page = SchedulesPage::new(page, &known.app, view.field("q"), is_laptop, &local_zone());
    Ok(render(&page))
}

async fn schedule(
    view: View,
    Path((app, name)): Path<(String, String)>,
) -> Result<Response, Response> {
    let known = view.app(&app).await?;
    let schedule = known.app.schedules.iter().find(|it| it.name == name);
    let schedule =
        schedule.ok_or_else(|| view.message(StatusCode::NOT_FOUND, view.w.not_found, &name))?;
    let page = view.live_page(&name, &known);
    Ok(render(&SchedulePage::new(
        page,
        &known.app,
        schedule,
        &local_zone(),
    )))
}

async fn pods(view: View, Path(app): Path<String>) -> Result<Response, Response> {
    let known = view.app(&app).await?;
    let is_laptop = view.shared.source.is_laptop();
    let title = if is_laptop {
        view.w.agents
    } else {
        view.w.pods_and_redis
    };
    Ok(render(&PodsPage {
        page: view.live_page(title, &known),
        is_rolling: known.app.pods.iter().any(|pod| !pod.newest),
        app: App::clone(&known.app),
        is_laptop,
    }))
}

/// Reads a request from the fields of a query or of a form. `None`: they make no request.
fn parse(fields: &BTreeMap<String, String>, id: String) -> Option<UserRequest> {
    let name = fields.get("name").filter(|name| !name.is_empty()).cloned();
    let names = || {
        name.clone()
            .map_or(Names::All, |name| Names::These(vec![name]))
    };
    Some(match fields.get("do")?.as_str() {
        "run" => UserRequest::Run {
            schedule: name?,
            id,
        },
        "tick" => UserRequest::Tick {
            schedule: name?,
            tick: fields.get("tick")?.parse().ok()?,
            id,
        },
        "startup" => UserRequest::Startup { task: name?, id },
        "suspend" => UserRequest::Suspend(names()),
        "resume" => UserRequest::Resume(names()),
        _ => return None,
    })
}

/// Explains a request. It changes nothing.
async fn request_page(view: View, Path(app): Path<String>) -> Result<Response, Response> {
    let known = view.app(&app).await?;
    let (w, name) = (view.w, view.field("name").to_owned());
    let (verb, explanation) = match (view.field("do"), name.is_empty()) {
        ("run", false) => (w.run_now, w.explain_run),
        ("tick", false) => (w.run_again, w.explain_tick),
        ("startup", false) => (w.run_again, w.explain_startup),
        ("suspend", false) => (w.suspend, w.explain_suspend),
        ("suspend", true) => (w.suspend_all, w.explain_suspend),
        ("resume", false) => (w.resume, w.explain_resume),
        ("resume", true) => (w.resume_all, w.explain_resume),
        _ => return Err(view.message(StatusCode::NOT_FOUND, w.not_found, "")),
    };
    let schedule = known.app.schedules.iter().find(|it| it.name == name);
    let ticks = match schedule.filter(|_| view.field("do") == "tick") {
        Some(schedule) => view::past_ticks(w, schedule, &local_zone()),
        None => Vec::new(),
    };
    // Agents run each id once. So a double click, or a form that is sent again, does no harm.
    let id = user_request::id(view.shared.source.user(), Timestamp::now());
    let mut fields = view.fields.clone();
    if let Some(tick) = ticks.first() {
        fields.insert("tick".to_owned(), tick.value.to_string());
    }
    let command = match parse(&fields, id.clone()) {
        Some(request) => view.shared.source.command(&app, &request).await,
        None => Ok(None),
    };
    let command = command.map_err(|failure| view.failure(&failure))?;
    let subject = if name.is_empty() { &app } else { &name };
    Ok(render(&AskPage {
        page: view.page(format!("{verb}{}{subject}", w.colon), Some(&known.app)),
        explanation,
        has_open_run: matches!(view.field("do"), "run" | "tick")
            && schedule.is_some_and(|it| !it.runs.is_empty()),
        verb,
        fields: vec![
            ("do", view.field("do").to_owned()),
            ("name", name.clone()),
            ("id", id),
        ],
        // The command is about the newest tick only.
        command: command.filter(|_| ticks.is_empty()),
        ticks,
        back: place(&app, schedule.map(|it| it.name.as_str())),
        is_laptop: view.shared.source.is_laptop(),
        name: app,
    }))
}

/// Carries out a request, and leads to the page that shows the result.
async fn post_request(view: View, Path(app): Path<String>, body: String) -> Response {
    let fields = fields(&body);
    let id = fields.get("id").cloned().unwrap_or_default();
    let Some(request) = parse(&fields, id) else {
        return view.message(StatusCode::BAD_REQUEST, view.w.refused, "");
    };
    let schedule = match &request {
        UserRequest::Run { schedule, .. } | UserRequest::Tick { schedule, .. } => {
            Some(schedule.clone())
        }
        UserRequest::Suspend(Names::These(names)) | UserRequest::Resume(Names::These(names)) => {
            names.first().cloned()
        }
        UserRequest::Startup { .. }
        | UserRequest::Rewind { .. }
        | UserRequest::Suspend(Names::All)
        | UserRequest::Resume(Names::All) => None,
    };
    if let Err(failure) = view.shared.source.request(&app, request).await {
        return view.failure(&failure);
    }
    // The next page shows the effect of the request.
    view.shared.apps().remove(&app);
    redirect(&place(&app, schedule.as_deref()))
}

/// Returns the page of a schedule, or of all.
fn place(app: &str, schedule: Option<&str>) -> String {
    match schedule {
        Some(schedule) => format!("/{app}/schedules/{schedule}"),
        None => format!("/{app}/"),
    }
}
