//! Writes the text of a message, so that a person sees what failed and which command helps.
//!
//! One outage can fail hundreds of schedules, and a service takes only a short text. So equal failures share a line,
//! and the lines that do not fit are counted. This module does no I/O.

use std::fmt::Write as _;

use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::schedule_view::{Evaluated, ScheduleView};
use cabloy_diagnosis::texts::{EN, Texts, ZH, fill};
use cabloy_model::enums::Language;
use cabloy_model::page::Page;
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::syntax::cron;
use cabloy_model::syntax::one_line::one_line;
use jiff::Timestamp;

use cabloy_engine::alerts::{AlertEntry, Kind, State};

cabloy_diagnosis::texts! {
    Phrases { EN_PHRASES, ZH_PHRASES }

    warning: "Warning", "警告";
    connected: "Connected", "已连接";
    test: "Test", "测试";
    gets_messages: " gets messages about failures from now on", " 从现在起接收故障通知";
    is_resolved: " is over", " 已消除";
    works_again: " works again", " 已恢复正常";
    some_shards: "{0} of {1} shards", "{1} 个分片中的 {0} 个";
    ticks_until: "ticks up to this one", "次调度（截至该时间）";
    attempts_made: "attempts", "次尝试";
    more_lines: "and {0} more", "还有 {0} 条";
    to_rewind: "when the clock is right", "时钟校准后执行";
    to_run: "run it now", "立即补执行";
    to_repeat: "run it again", "重新执行";
    to_cancel: "if it hangs", "如果已卡住，请执行";
    to_free: "if the pod has stopped", "确认该 Pod 已停止后执行";
    likewise: "and the same for the others", "其余任务同理";
    to_inspect: "see each shard", "查看各分片";
}

/// Maximum size of a text in bytes. WeCom takes 2,048.
const MAX_BYTES: usize = 2_000;

/// Size that is kept free for the last line.
const LAST_LINE_BYTES: usize = 40;

/// Maximum length of a message of the app or of Redis, in characters. So the first line always fits.
const MAX_MESSAGE: usize = 200;

/// The same for a problem, whose cause is followed by advice.
const MAX_PROBLEM: usize = 500;

/// Maximum size of the names that share a line, in bytes.
const MAX_NAMES: usize = 400;
/// Maximum number of commands under a line.
const MAX_COMMANDS: usize = 3;
/// Maximum number of ranges of failed or missed ticks in a line. `cabloy run --failed` lists all.
const MAX_RANGES: usize = 6;

/// Subjects that have the same state and details.
struct EntryGroup<'a> {
    state: State,
    names: String,
    /// Text after the names.
    rest: String,
    commands: Vec<String>,
    /// Command that prints the log of the first subject. The others have failed in the same way.
    log: Option<String>,
    /// Page of that subject.
    link: Option<String>,
    items: Vec<&'a AlertEntry>,
}

/// Settings of a text.
#[derive(Clone, Copy, Debug)]
pub(super) struct Style<'a> {
    /// `<namespace>/<name>`.
    pub cluster: &'a str,
    pub environment: Option<&'a str>,
    /// Address of the app's pages in the shared dashboard.
    pub dashboard: Option<&'a str>,
    /// People to mention if something fails.
    pub mentions: &'a [String],
    pub language: Language,
    /// Whether `cabloy` can reach the app. It cannot outside Kubernetes.
    pub has_commands: bool,
    /// Escapes the markup of the service.
    pub escape: fn(&str) -> String,
}

/// Returns the page of a failed run, below the address of its app.
fn run_link(mut url: url::Url, item: &AlertEntry) -> Option<String> {
    url.path_segments_mut()
        .ok()?
        .push("runs")
        .extend(item.name.split('/'));
    if let Some(tick) = item.tick {
        url.set_query(Some(&format!("tick={}", tick.as_millisecond())));
    }
    Some(url.into())
}

impl Style<'_> {
    /// Returns the text of a message. Users enter its start as the keyword of their robot.
    pub(super) fn text(&self, items: &[AlertEntry]) -> String {
        self.fit(items).0
    }

    /// Returns the text of a message, and the items that do not fit into it.
    pub(super) fn fit<'a>(&self, items: &'a [AlertEntry]) -> (String, Vec<&'a AlertEntry>) {
        let mut text = format!("[cabloy] {}", self.cluster);
        let lines = self.lines(items);
        if let Some(environment) = self.environment {
            _ = write!(text, " ({})", (self.escape)(environment));
        }
        for (index, line) in lines.iter().enumerate() {
            let mut line = (self.escape)(&self.render(line));
            let free_bytes = (MAX_BYTES - LAST_LINE_BYTES).saturating_sub(text.len());
            // The first line is cut instead, so that each message makes progress.
            if line.len() > free_bytes && index > 0 {
                let more_lines = fill(self.phrases().more_lines, &[&(lines.len() - index)]);
                _ = write!(text, "\n{more_lines}");
                let overflow = lines.into_iter().skip(index).flat_map(|line| line.items);
                return (text, overflow.collect());
            }
            if line.len() > free_bytes {
                // Half of a command could act on another app, so only the first row may be cut inside.
                let end = line.floor_char_boundary(free_bytes);
                line.truncate(line[..end].rfind('\n').unwrap_or(end));
            }
            _ = write!(text, "\n{line}");
        }
        (text, Vec::new())
    }

    /// Returns the whole command of a line.
    pub(super) fn command(&self, item: &AlertEntry) -> Option<String> {
        let place = self.place()?;
        let suggested = item
            .message
            .suggestions()
            .iter()
            .map(|suggestion| &suggestion.remedy);
        item.command
            .iter()
            .chain(suggested)
            .find_map(|remedy| remedy.command(&place))
    }

    /// Returns the page of the run that a line is about, or else that of its subject or of the app.
    pub(super) fn link(&self, item: &AlertEntry) -> Option<String> {
        let mut url = url::Url::parse(self.dashboard?).ok()?;
        let page = match item.kind {
            Kind::Schedule | Kind::Startup if item.is_failed_run() => return run_link(url, item),
            Kind::Schedule => Some(Page::Schedule(item.name.clone())),
            Kind::Problem => item
                .problem()
                .and_then(|(kind, path)| Page::of_problem(kind, path)),
            Kind::Startup | Kind::Receiver => None,
        };
        let Some(page) = page else {
            return Some(format!("{url}/"));
        };
        url.path_segments_mut().ok()?.extend(page.segments());
        for (name, value) in page.query() {
            url.query_pairs_mut().append_pair(name, value);
        }
        Some(url.into())
    }

    /// Returns where readers run the commands.
    fn place(&self) -> Option<Place> {
        let (namespace, app) = self.cluster.split_once('/')?;
        self.has_commands.then(|| Place::of_app(namespace, app))
    }

    fn phrases(&self) -> &'static Phrases {
        match self.language {
            Language::En => &EN_PHRASES,
            Language::Zh => &ZH_PHRASES,
        }
    }

    /// Returns the words that the status and the dashboard have too.
    fn texts(&self) -> &'static Texts {
        match self.language {
            Language::En => &EN,
            Language::Zh => &ZH,
        }
    }

    /// Gives each schedule a line for all its shards, and merges lines that differ only in their names.
    fn lines<'a>(&self, items: &'a [AlertEntry]) -> Vec<EntryGroup<'a>> {
        let groups = items.chunk_by(|one, next| (one.kind, one.state) == (next.kind, next.state));
        let mut lines: Vec<EntryGroup<'a>> = Vec::new();
        for new in groups
            .flat_map(ScheduleView::all)
            .map(|schedule| self.line(&schedule))
        {
            if new.state == State::Of(Health::Ok) {
                lines.push(new);
                continue;
            }
            let can_merge = |line: &&mut EntryGroup<'a>| {
                line.state == new.state
                    && line.rest == new.rest
                    && line.names.len() + new.names.len() < MAX_NAMES
            };
            match lines.iter_mut().find(can_merge) {
                Some(line) => {
                    _ = write!(line.names, "{}{}", self.texts().comma, new.names);
                    line.commands.extend(new.commands);
                    line.commands.dedup();
                    line.items.extend(new.items);
                }
                None => lines.push(new),
            }
        }
        lines
    }

    fn render(&self, line: &EntryGroup<'_>) -> String {
        let EntryGroup {
            state,
            names,
            rest,
            commands,
            log,
            link,
            items: _,
        } = line;
        let texts = self.texts();
        let headline = match state {
            State::Of(health) => texts.health(*health),
            State::Warning => self.phrases().warning,
            State::Connected => self.phrases().connected,
            State::Test => self.phrases().test,
        };
        // The app chooses the names of its queues and schedules.
        let names = one_line(names);
        let mut rows = vec![format!("{} {names}{rest}", headline.to_uppercase())];
        rows.extend(link.clone());
        if commands.len() > MAX_COMMANDS {
            rows.extend([commands[0].clone(), self.phrases().likewise.to_owned()]);
        } else {
            rows.extend_from_slice(commands);
        }
        if let Some(command) = log {
            rows.push(format!("{}{}{command}", texts.to_read_log, texts.colon));
        }
        rows.join("\n  ")
    }

    fn line<'a>(&self, schedule: &ScheduleView<'a, AlertEntry>) -> EntryGroup<'a> {
        let texts = self.texts();
        let mut item = schedule.worst.clone();
        let mut names = schedule.name.to_owned();
        if let Some((same, all)) = schedule.count(item.health()) {
            item.name.clone_from(&names);
            _ = write!(
                names,
                "{}{}",
                texts.comma,
                fill(self.phrases().some_shards, &[&same, &all])
            );
            // For the whole schedule, these commands would also hit the shards that work.
            item.command = schedule
                .shards
                .iter()
                .find_map(|shard| shard.command.clone())
                .map(|remedy| {
                    let task = item.name.clone();
                    match remedy {
                        Remedy::Run { .. } | Remedy::RunTick { .. } => Remedy::Status { task },
                        Remedy::RunFailed { .. } => Remedy::RunFailed { task },
                        Remedy::Cancel { .. } => Remedy::Cancel { task },
                        other => other,
                    }
                });
            let ranges = &mut item.failed_ticks.ranges;
            ranges.extend(
                schedule
                    .shards
                    .iter()
                    .flat_map(|shard| shard.failed_ticks.ranges.clone()),
            );
            ranges.sort_by_key(|range| (range.first, range.last));
            ranges.dedup_by_key(|range| (range.first, range.last));
        }
        if let Some(description) = &item.description {
            _ = write!(names, " ({description})");
        }

        let place = self.place();
        let log = Remedy::RunLog {
            task: item.name.clone(),
        };
        EntryGroup {
            state: item.state,
            names,
            rest: self.details(&item),
            commands: place
                .as_ref()
                .map_or_default(|place| self.commands(&item, place)),
            log: place
                .filter(|_| item.is_failed_run())
                .and_then(|place| log.command(&place)),
            link: self.link(schedule.worst),
            items: schedule.shards.iter().collect(),
        }
    }

    /// Returns a row for each command that helps. A problem has its own remedies, with English purposes.
    fn commands(&self, item: &AlertEntry, place: &Place) -> Vec<String> {
        let Some(remedy) = &item.command else {
            return item.message.commands(place);
        };
        let texts = self.texts();
        let purpose = match remedy {
            Remedy::Rewind => self.phrases().to_rewind,
            Remedy::Status { .. } => self.phrases().to_inspect,
            Remedy::Cancel { .. } | Remedy::DeletePod { .. } => self.phrases().to_cancel,
            Remedy::ForceDeletePod { .. } => self.phrases().to_free,
            Remedy::Tenants => return item.message.commands(place),
            _ if item.ticks.is_some() => self.phrases().to_run,
            Remedy::RunFailed { .. } => texts.to_repair,
            _ => self.phrases().to_repeat,
        };
        let command = remedy.command(place);
        Vec::from_iter(command.map(|command| format!("{purpose}{}{command}", texts.colon)))
    }

    /// Returns the text after the names: the tick, the attempts, the error, and other failed or missed ticks.
    fn details(&self, item: &AlertEntry) -> String {
        let AlertEntry {
            kind,
            name: _,
            state,
            description: _,
            tick,
            ticks,
            failed_ticks,
            attempts,
            reason,
            message,
            lost_pod: _,
            command: _,
            zone,
        } = item;
        let texts @ Texts { colon, comma, .. } = self.texts();
        let mut line = String::from(match (state, kind) {
            (State::Connected | State::Test, _) => self.phrases().gets_messages,
            (State::Of(Health::Ok), Kind::Problem) => self.phrases().is_resolved,
            (State::Of(Health::Ok), _) => self.phrases().works_again,
            _ => "",
        });

        let time = |tick: Timestamp| {
            let format = if tick.as_second() % 60 == 0 {
                "%F %R"
            } else {
                "%F %T"
            };
            cron::time_zone(zone).map_or_else(
                |_| tick.to_string(),
                |time_zone| tick.to_zoned(time_zone).strftime(format).to_string(),
            )
        };
        if let Some(tick) = tick {
            _ = write!(line, " {} {zone}", time(*tick));
        }
        if let Some(ticks) = ticks.filter(|count| *count > 1) {
            _ = write!(line, "{comma}{ticks} {}", self.phrases().ticks_until);
        }
        if let Some(attempts) = attempts.filter(|count| *count > 1) {
            _ = write!(line, "{comma}{attempts} {}", self.phrases().attempts_made);
        }

        let max_length = if *kind == Kind::Problem {
            MAX_PROBLEM
        } else {
            MAX_MESSAGE
        };
        let message: String = one_line(message.sentence())
            .chars()
            .take(max_length + 1)
            .collect();
        for part in [reason, &message]
            .into_iter()
            .filter(|part| !part.is_empty())
        {
            _ = write!(line, "{colon}{part}");
        }

        // The list is left out if it would only repeat the tick of this line.
        if failed_ticks
            .ranges
            .iter()
            .any(|range| Some(range.first) != *tick)
        {
            let (earlier, last) = failed_ticks
                .ranges
                .split_at(failed_ticks.ranges.len().saturating_sub(MAX_RANGES));
            let named: Vec<_> = last.iter().map(|range| range.text(time)).collect();
            _ = write!(
                line,
                "\n  {}{colon}{} {zone}",
                texts.failed_ticks,
                named.join(comma)
            );
            let more = failed_ticks.unlisted + earlier.iter().map(|range| range.ticks).sum::<u64>();
            if more > 0 {
                _ = write!(line, "{comma}{}", fill(self.phrases().more_lines, &[&more]));
            }
        }
        line
    }
}
