//! What all pages share: language, query, frame and error pages.

use super::access::user::cookies;
use super::back::list_of;
use super::cache::{LONG_WAIT, Shared, Snapshot};
use super::language::{EN, Words};
use super::layout::{Page, Tab};
use super::pages::{MessagePage, outage};
use super::receipt::Receipt;
use super::widgets::query;
use crate::exit_code::Failure;
use crate::format::{local_zone, zone_name};
use crate::model::app::App;
use askama::Template;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use jiff::Timestamp;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Cookie with the language.
pub(super) const LANGUAGE: &str = "cabloy-language";

impl Shared {
    /// Leads to another page of the dashboard. Two slashes or backslashes at the start would lead to another server.
    pub(super) fn redirect(&self, place: &str) -> Response {
        let place = format!(
            "{}/{}",
            self.access.prefix(),
            place.trim_start_matches(['/', '\\'])
        );
        (StatusCode::SEE_OTHER, [(header::LOCATION, place)]).into_response()
    }
}

/// Returns the fields of a query or of a form.
pub(super) fn fields(text: &str) -> BTreeMap<String, String> {
    form_urlencoded::parse(text.as_bytes())
        .into_owned()
        .collect()
}

/// What a page needs to know about its request.
pub(super) struct PageContext {
    pub shared: Arc<Shared>,
    pub w: &'static Words,
    path: String,
    pub fields: BTreeMap<String, String>,
    /// Whether the fields are those of a form. To load its answer again would send it again.
    is_form: bool,
}

impl axum::extract::FromRequestParts<Arc<Shared>> for PageContext {
    type Rejection = std::convert::Infallible;

    fn from_request_parts(
        parts: &mut axum::http::request::Parts,
        shared: &Arc<Shared>,
    ) -> impl Future<Output = Result<Self, Self::Rejection>> {
        std::future::ready(Ok(Self::new(shared.clone(), &parts.headers, &parts.uri)))
    }
}

impl PageContext {
    pub(super) fn new(shared: Arc<Shared>, headers: &HeaderMap, uri: &Uri) -> Self {
        let chosen = cookies(headers).find(|(name, _)| *name == LANGUAGE);
        let accepted = headers
            .get(header::ACCEPT_LANGUAGE)
            .and_then(|value| value.to_str().ok());
        let w = chosen.and_then(|(_, key)| Words::by_key(key));
        Self {
            shared,
            w: w.unwrap_or_else(|| accepted.map_or(&EN, Words::accepted)),
            path: uri.path().to_owned(),
            fields: fields(uri.query().unwrap_or_default()),
            is_form: false,
        }
    }

    /// Replaces the fields of the query with those of a form.
    pub(super) fn with_form(self, body: &str) -> Self {
        Self {
            fields: fields(body),
            is_form: true,
            ..self
        }
    }

    pub(super) fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    /// Returns the state of an app. One that is not of the last seconds has an error.
    pub(super) async fn app(&self, name: &str) -> Result<Snapshot, Response> {
        let entry = self
            .shared
            .apps()
            .entry(name.to_owned())
            .or_default()
            .clone();
        let (shared, key) = (self.shared.clone(), name.to_owned());
        let source = async move { shared.source.app(&key).await };
        let max_age = self.shared.source.max_age();
        let read = entry.state(source, max_age, self.w.no_answer_in_time).await;
        read.map_err(|failure| {
            // Otherwise each misspelt name would keep its entry.
            self.shared.apps().remove(name);
            self.failure(&failure)
        })
    }

    /// Waits for a read that pages do not share, or says that it takes too long.
    pub(super) async fn in_time<T>(&self, read: impl Future<Output = T>) -> Result<T, String> {
        tokio::time::timeout(LONG_WAIT, read)
            .await
            .map_err(|_| self.w.no_answer_in_time.to_owned())
    }

    /// Returns the frame of a page.
    pub(super) fn page(&self, title: impl Into<String>, app: Option<&App>) -> Page {
        let w = self.w;
        let mut fields = self.fields.clone();
        fields.insert("lang".to_owned(), w.other_key.to_owned());
        let place = match app {
            _ if self.shared.source.is_laptop() => vec![("", w.this_computer.to_owned())],
            None => Vec::new(),
            Some(app) => app
                .context
                .iter()
                .map(|name| (w.context, name.clone()))
                .chain([(w.namespace, app.namespace.clone())])
                .collect(),
        };
        let root = self.shared.access.prefix();
        Page {
            w,
            root: root.to_owned(),
            is_shared: self.shared.source.is_shared(),
            title: title.into(),
            base: app.map_or_default(|app| format!("{root}/{}", self.shared.source.key(app))),
            cli: app.map_or_default(|app| self.shared.source.cli(app)),
            name: app.map_or_default(|app| app.name.clone()),
            place,
            language_link: format!("{root}{}{}", self.path, query(&fields)),
            tabs: Vec::new(),
            every: None,
            receipt: None,
            outage: None,
            may_act: self.shared.source.may_act(),
            updated: None,
            error: None,
        }
    }

    /// Returns the frame of a page that shows the current state of an app.
    pub(super) fn live_page(&self, title: impl Into<String>, snapshot: &Snapshot) -> Page {
        let app = &snapshot.app;
        let pods = if self.shared.source.is_laptop() {
            self.w.agents
        } else {
            self.w.pods_and_redis
        };
        let mut tabs = vec![(self.w.schedules, ""), (self.w.activity, "activity")];
        if app.has_queues {
            tabs.push((self.w.queues, "queues"));
        }
        tabs.push((pods, "pods"));
        let frame = self.page(title, Some(app));
        let link = |page: &str| format!("{}/{page}", frame.base);
        let current = match self.path.split('/').nth(2).unwrap_or_default() {
            "schedules" => "",
            "runs" => "activity",
            "failed" | "jobs" => "queues",
            page => page,
        };
        let tabs = tabs.into_iter().map(|(name, page)| Tab {
            name,
            link: link(page),
            is_current: page == current,
        });
        Page {
            tabs: tabs.collect(),
            every: Some(self.shared.source.max_age().as_secs()),
            outage: outage(&frame, app, &local_zone()),
            updated: Some(time_of_day(app.read_at)),
            error: snapshot.error.clone(),
            receipt: self
                .shared
                .has_receipt(&self.shared.source.key(app))
                .then(|| Receipt::new(self.w, app)),
            ..frame
        }
    }

    /// Returns the frame of the list of apps.
    pub(super) fn list_page(&self, read_at: Timestamp) -> Page {
        Page {
            every: Some(self.shared.source.max_age().as_secs()),
            updated: Some(time_of_day(read_at)),
            ..self.page(self.w.apps, None)
        }
    }

    /// Returns an error page for a user who has the key. One that reports an outage waits for its end.
    pub(super) fn message(&self, status: StatusCode, title: &str, message: &str) -> Response {
        let path = self.path.trim_start_matches('/');
        let (key, path) = path.split_once('/').unwrap_or((path, ""));
        let (page, list) = match self.shared.last_state(key) {
            Some(snapshot) => (
                self.live_page(title, &snapshot),
                list_of(&snapshot.app, path, &self.fields),
            ),
            None => (self.page(title, None), String::new()),
        };
        let base = if page.base.is_empty() {
            &page.root
        } else {
            &page.base
        };
        let waits = status == StatusCode::BAD_GATEWAY && !self.is_form;
        let page = MessagePage {
            back: format!("{base}/{list}"),
            message: message.to_owned(),
            page: Page {
                every: waits.then(|| self.shared.source.max_age().as_secs()),
                receipt: None,
                ..page
            },
        };
        (status, render(&page)).into_response()
    }

    /// Returns the page for a browser without the key. It shows nothing of any app.
    pub(super) fn forbidden(&self) -> Response {
        let page = self.page(self.w.forbidden, None);
        let page = MessagePage {
            back: format!("{}/", page.root),
            message: String::new(),
            page,
        };
        (StatusCode::FORBIDDEN, render(&page)).into_response()
    }

    /// Says why a request cannot work.
    pub(super) fn refusal(&self, failure: &Failure) -> Response {
        match failure {
            Failure::Cluster(_) => self.failure(failure),
            _ => self.message(StatusCode::CONFLICT, self.w.refused, &failure.to_string()),
        }
    }

    pub(super) fn failure(&self, failure: &Failure) -> Response {
        let (status, title) = match failure {
            Failure::Usage(_) => (StatusCode::NOT_FOUND, self.w.not_found),
            Failure::Cluster(_) => (StatusCode::BAD_GATEWAY, self.w.unavailable),
            _ => (StatusCode::CONFLICT, self.w.refused),
        };
        self.message(status, title, &failure.to_string())
    }
}

fn time_of_day(at: Timestamp) -> String {
    let at = at.to_zoned(local_zone());
    format!("{} {}", at.strftime("%T"), zone_name(at.time_zone()))
}

pub(super) fn render(page: &impl Template) -> Response {
    match page.render() {
        Ok(text) => Html(text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}
