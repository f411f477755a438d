//! Writes the text of a message. This module does no I/O.

use std::fmt::Write as _;

use cabloy_crds::cron;
use cabloy_crds::enums::Language;
use cabloy_crds::judge::Health;
use cabloy_crds::schedule_view::{Judged, ScheduleView};
use cabloy_crds::texts::{EN, Texts, ZH, fill};

use super::subjects::{Item, Kind, State};

/// Maximum size of a text in bytes. WeCom takes 2,048.
const MAX_BYTES: usize = 2_000;

/// Size that is kept free for the last line.
const LAST_LINE_BYTES: usize = 40;

/// Maximum length of a message of the app or of Redis, in characters. So the first line always fits.
const MAX_MESSAGE: usize = 200;

/// Settings of a text.
#[derive(Clone, Copy, Debug)]
pub(super) struct Style<'a> {
    /// `<namespace>/<name>`.
    pub cluster: &'a str,
    pub language: Language,
    /// Whether `cabloy` can reach the app. It cannot outside Kubernetes.
    pub has_commands: bool,
    /// Makes text harmless for the service.
    pub escape: fn(&str) -> String,
}

impl Style<'_> {
    /// Returns the text of a message. Users enter its start as the keyword of their robot.
    pub(super) fn text(&self, items: &[Item]) -> String {
        let mut text = format!("[cabloy] {}", self.cluster);
        let alike = items.chunk_by(|one, next| (one.kind, one.state) == (next.kind, next.state));
        let lines: Vec<_> = alike.flat_map(ScheduleView::all).collect();
        for (index, schedule) in lines.iter().enumerate() {
            let mut line = (self.escape)(&self.line(schedule));
            let room = (MAX_BYTES - LAST_LINE_BYTES).saturating_sub(text.len());
            if line.len() > room && index > 0 {
                let left = lines.len() - index;
                _ = write!(text, "\n{}", fill(self.texts().more_lines, &[&left]));
                break;
            }
            line.truncate(line.floor_char_boundary(room));
            _ = write!(text, "\n{line}");
        }
        text
    }

    /// Returns the whole command of a line.
    pub(super) fn command(&self, item: &Item) -> Option<String> {
        let (namespace, name) = self.cluster.split_once('/')?;
        let arguments = item.command.as_ref().filter(|_| self.has_commands)?;
        Some(format!(
            "cabloy {arguments} --namespace {namespace} --app {name}"
        ))
    }

    fn texts(&self) -> &'static Texts {
        match self.language {
            Language::En => &EN,
            Language::Zh => &ZH,
        }
    }

    fn line(&self, schedule: &ScheduleView<'_, Item>) -> String {
        let (texts, mut item) = (self.texts(), schedule.worst.clone());
        let shards = schedule.count(item.health());
        if let Some((same, all)) = shards {
            let (name, count) = (schedule.name, fill(texts.some_shards, &[&same, &all]));
            item.name = format!("{name}{}{count}", texts.comma);
            item.command = item.command.and(Some(format!("status {name}")));
        }
        let Item {
            kind,
            name,
            state,
            description,
            tick,
            ticks,
            attempts,
            reason,
            message,
            command,
            zone,
        } = &item;
        let (colon, comma) = (texts.colon, texts.comma);
        let headline = match state {
            State::Of(health) => (texts.headline)(*health),
            State::Warning => texts.warning,
            State::Connected => texts.connected,
        };
        let mut line = format!("{} {name}", headline.to_uppercase());
        if let Some(description) = description {
            _ = write!(line, " ({description})");
        }
        line += match (state, kind) {
            (State::Connected, _) => texts.gets_messages,
            (State::Of(Health::Ok), Kind::Problem) => texts.is_over,
            (State::Of(Health::Ok), _) => texts.works_again,
            _ => "",
        };
        if let (Some(tick), Ok(own)) = (tick, cron::time_zone(zone)) {
            let format = if tick.as_second() % 60 == 0 {
                "%F %R"
            } else {
                "%F %T"
            };
            _ = write!(line, " {} {zone}", tick.to_zoned(own).strftime(format));
        }
        if let Some(ticks) = ticks.filter(|it| *it > 1) {
            _ = write!(line, "{comma}{ticks} {}", texts.ticks_until);
        }
        if let Some(attempts) = attempts.filter(|it| *it > 1) {
            _ = write!(line, "{comma}{attempts} {}", texts.attempts_made);
        }
        let message: String = cabloy_crds::one_line::one_line(message)
            .chars()
            .take(MAX_MESSAGE + 1)
            .collect();
        for part in [reason, &message].into_iter().filter(|it| !it.is_empty()) {
            _ = write!(line, "{colon}{part}");
        }
        if let Some(whole) = self.command(&item) {
            let purpose = match command.as_deref() {
                Some("rewind") => texts.to_rewind,
                _ if shards.is_some() => texts.to_inspect,
                _ if ticks.is_some() => texts.to_run,
                _ => texts.to_repeat,
            };
            _ = write!(line, "\n  {purpose}{colon}{whole}");
        }
        line
    }
}
