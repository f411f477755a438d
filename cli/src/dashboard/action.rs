//! What a page offers to do. A user who may act gets a button, and any other one the command. No I/O.

use askama::Template;
use cabloy_model::syntax::invocation::Invocation;

use super::layout::Page;
use super::widgets::query;

/// Request that a page offers.
pub struct Action {
    label: &'static str,
    /// Page that explains the request.
    link: String,
    command: String,
}

impl Action {
    /// `fields` describe the request to its page, and `invocation` to the command.
    pub fn new(
        page: &Page,
        label: &'static str,
        fields: &[(&str, &str)],
        invocation: &Invocation,
    ) -> Self {
        let fields = fields
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Self {
            label,
            link: format!("{}/ask{}", page.base, query(&fields.collect())),
            command: page.cli.command(invocation),
        }
    }
}

/// Actions side by side. The first one is the main one.
#[derive(Template)]
#[template(path = "actions.html")]
pub struct Actions {
    may_act: bool,
    all: Vec<Action>,
}

impl askama::filters::HtmlSafe for Actions {}

impl Actions {
    pub fn new(page: &Page, all: impl IntoIterator<Item = Action>) -> Self {
        Self {
            may_act: page.may_act,
            all: all.into_iter().collect(),
        }
    }
}
