//! The top of an app's first page: its state, and the entries that explain it.

use std::collections::BTreeSet;

use cabloy_diagnosis::finding::Finding;
use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::texts::fill;
use cabloy_model::page::Page as Link;
use cabloy_model::problem::{ProblemKind, Trait};
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::{View, why};
use crate::dashboard::language::Words;
use crate::dashboard::layout::{Page, ProblemRow};
use crate::dashboard::widgets::link_to;
use crate::model::app::{App, AppState};
use crate::status_entries::{StatusEntry, Topic, status_entries};

/// Maximum number of schedules whose problem stands at the top of the page.
const MAX_PROBLEMS: usize = 5;

pub(super) struct Summary {
    pub class: &'static str,
    pub state: String,
    pub text: String,
    pub problems: Vec<ProblemRow>,
}

/// Returns the class and the word for the state of an app.
pub(super) fn app_state(w: &'static Words, app: &App) -> (&'static str, &'static str) {
    let is_deploying = !app.problems.is_empty() && app.problems.iter().all(Finding::is_progress);
    match app.state {
        AppState::Ok => ("done", w.ok),
        AppState::Attention => ("warn", w.attention),
        AppState::NotReady if is_deploying => ("warn", w.not_ready),
        AppState::NotReady => ("failed", w.not_ready),
    }
}

pub(super) fn summary(page: &Page, app: &App, is_laptop: bool, zone: &TimeZone) -> Summary {
    let w = page.w;
    let (class, state) = if page.error.is_some() {
        let age = w.relative(app.read_at, Timestamp::now().max(app.read_at));
        ("warn", fill(w.last_read, &[&age]))
    } else {
        let (class, state) = app_state(w, app);
        (class, state.to_owned())
    };
    let views = || View::all(&app.schedules);
    let bad = || views().filter(|view| view.worst.evaluation.needs_attention());
    let ok = views().filter(|view| view.worst.evaluation.health == Health::Ok);
    let has_failed_ticks = app
        .schedules
        .iter()
        .any(|schedule| !schedule.failed_ticks.is_empty());
    let schedules = match (bad().count(), ok.count(), views().count()) {
        (.., 0) => String::new(),
        // Their last runs say nothing about the next ones.
        (0, ..)
            if app
                .diagnosis
                .iter()
                .any(|finding| finding.kind() == ProblemKind::NoLeader) =>
        {
            String::new()
        }
        (0, ok, all) if ok == all && !has_failed_ticks => w.all_well.to_owned(),
        (0, ok, all) => fill(w.are_ok, &[&ok, &all]),
        (bad, _, all) => fill(w.need_attention[usize::from(bad != 1)], &[&bad, &all]),
    };
    let (ready, all) = app.ready_pods();
    let pods = match app.pods_without_agent {
        _ if is_laptop => fill(w.agents_ready, &[&ready, &all]),
        0 => fill(w.pods_ready, &[&ready, &all]),
        without => fill(w.pods_ready_without_agent, &[&ready, &all, &without]),
    };
    Summary {
        class,
        state,
        text: [schedules, pods].join(w.space).trim_start().to_owned(),
        problems: problems(page, app, zone),
    }
}

/// Returns the line that says why no schedule can run.
pub fn outage(page: &Page, app: &App, zone: &TimeZone) -> Option<ProblemRow> {
    let (reason, _) = app.problem_line(app.cause_of_outage()?, page.w);
    let mut entries = status_entries(app, page.w, zone, &page.cli);
    entries.retain(|entry| entry.title == reason);
    lines(page, app, entries, zone).into_iter().next()
}

fn problems(page: &Page, app: &App, zone: &TimeZone) -> Vec<ProblemRow> {
    let mut entries = status_entries(app, page.w, zone, &page.cli);
    // Each queue can have a warning. They would push a failed schedule off the screen of a phone.
    let is_schedule = |entry: &StatusEntry| entry.topic == Topic::Schedule && entry.is_fault;
    if let Some(last) = entries.iter().rposition(is_schedule) {
        entries[..=last].sort_by_key(concerns_only_its_queue);
    }
    lines(page, app, entries, zone)
}

fn concerns_only_its_queue(entry: &StatusEntry) -> bool {
    let ends_pods = ProblemKind::named(&entry.title).is_some_and(|kind| kind.has(Trait::EndsPods));
    matches!(entry.page, Some(Link::Queue(_))) && !ends_pods
}

fn lines(page: &Page, app: &App, entries: Vec<StatusEntry>, zone: &TimeZone) -> Vec<ProblemRow> {
    let w = page.w;
    let mut problems = Vec::new();
    let mut listed = BTreeSet::new();
    for entry in entries {
        let StatusEntry {
            topic,
            is_fault,
            title,
            text,
            remedies,
            command,
            page: more,
        } = entry;
        let text = [vec![text], remedies].concat().join("\n");
        let (title, message) = match topic {
            // The page of the queue has the facts of the English message in the reader's language.
            Topic::Problem
                if let Some(Link::Queue(queue)) = &more
                    && let advice = w.advised(&title, "")
                    && !advice.is_empty() =>
            {
                ([w.reason(&title), queue].join(w.colon), advice)
            }
            Topic::Problem => (w.reason(&title).to_owned(), w.advised(&title, &text)),
            // The usual advice would contradict the cause that Kubernetes names. No page has the
            // log or the Events of a pod, so the command stands here too.
            Topic::PodFault => {
                let lines: Vec<_> = [text].into_iter().chain(command).collect();
                (w.reason(&title).to_owned(), lines.join("\n"))
            }
            Topic::Schedule => {
                // The shards of a schedule share a line, and the list below has all schedules.
                let name = TaskId::parse(&title).whole().to_string();
                if listed.len() >= MAX_PROBLEMS || !listed.insert(name.clone()) {
                    continue;
                }
                let schedule = app.schedule(&title);
                (
                    name,
                    schedule.map_or(text, |schedule| {
                        why(w, schedule, zone, &page.cli.place(app))
                    }),
                )
            }
            Topic::NotReady | Topic::DetailsMissing | Topic::Detail | Topic::Recent => {
                (title, text)
            }
        };
        problems.push(ProblemRow {
            class: if is_fault { "failed" } else { "none" },
            title,
            link: more.map(|more| link_to(&page.base, &more)),
            message,
        });
    }
    problems
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::dashboard::pages::tests::page;
    use crate::fixtures::{state, zone};

    #[test]
    fn schedules_are_not_said_to_run_while_no_pod_leads() {
        let mut app = state(&json!({}));
        app.schedules.retain(|schedule| {
            schedule.evaluation.health == Health::Ok && schedule.failed_ticks.is_empty()
        });
        let says_all_well = |app: &App| {
            summary(&page(), app, false, &zone())
                .text
                .contains(page().w.all_well)
        };
        assert!(says_all_well(&app));
        app.diagnosis.push(cabloy_diagnosis::finding::Finding::new(
            ProblemKind::NoLeader,
            "",
        ));
        assert!(!says_all_well(&app));
    }

    #[test]
    fn an_old_state_has_its_age_in_place_of_the_green() {
        let mut app = state(&json!({}));
        app.state = AppState::Ok;
        app.read_at = Timestamp::now() - jiff::SignedDuration::from_secs(730);
        let head = |error: Option<&str>| {
            let page = Page {
                error: error.map(str::to_owned),
                ..page()
            };
            let summary = summary(&page, &app, false, &zone());
            format!("{}: {}", summary.class, summary.state)
        };
        assert_eq!(head(None), "done: OK");
        assert_eq!(head(Some("no answer")), "warn: Last read 12 min ago");
    }

    #[test]
    fn pods_that_serve_without_the_agent_are_counted() {
        let mut app = state(&json!({}));
        app.pods_without_agent = 2;
        let text = summary(&page(), &app, false, &zone()).text;
        let expected = "3 of 4 pods ready, 2 of them without the agent.";
        assert!(text.ends_with(expected), "{text}");
    }

    #[test]
    fn warnings_of_queues_follow_a_failed_schedule_and_are_in_one_language() {
        let mut app = state(&json!({}));
        app.diagnosis.retain(|finding| finding.task.is_some());
        for (kind, queue) in [
            (ProblemKind::JobsFailing, "mails"),
            (ProblemKind::JobStalling, "images"),
        ] {
            let finding = Finding {
                path: Some(format!("queues.{queue}")),
                ..Finding::new(kind, "in English")
            };
            app.diagnosis.insert(0, finding);
        }
        let shown = |key| {
            let w = Words::by_key(key).unwrap();
            problems(&Page { w, ..page() }, &app, &zone())
        };
        let english = shown("en");
        let titles: Vec<_> = english.iter().map(|line| &line.title).collect();
        assert_eq!(
            titles[..3],
            ["JobStalling", "nightly-report", "JobsFailing"]
        );
        assert_eq!(english[2].message, "in English");
        let chinese = &shown("zh")[2];
        assert!(chinese.title.ends_with("：mails"), "{}", chinese.title);
        assert!(!chinese.message.contains("English"), "{}", chinese.message);
    }
}
