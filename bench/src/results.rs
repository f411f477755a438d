//! Renders the page `bench/RESULTS.md`, which begins with the figures that a user needs.

use crate::report::{OURS, Section, number};
use crate::{commands, idle_app, pods, switchover};

/// Figure at the top of the page.
struct Headline {
    text: &'static str,
    /// Name of the measurement.
    what: &'static str,
    unit: &'static str,
    /// Program whose figure stands beside ours.
    other: Option<&'static str>,
}

const HEADLINES: [Headline; 6] = [
    Headline {
        text: "memory of an agent with ten schedules",
        what: pods::MEMORY_FEW,
        unit: "MB",
        other: None,
    },
    Headline {
        text: "time until a new pod is ready",
        what: pods::READY,
        unit: "s",
        other: Some(pods::WITHOUT_AGENT),
    },
    Headline {
        text: "time from the leader's crash to the next run",
        what: pods::CRASH,
        unit: "s",
        other: None,
    },
    Headline {
        text: "load on Redis from the agents of two idle pods",
        what: idle_app::FEW_PODS,
        unit: "commands a second",
        other: Some(idle_app::APP),
    },
    Headline {
        text: "delay of a schedule's command",
        what: commands::LATE,
        unit: "ms",
        other: Some(commands::CRON_JOB),
    },
    Headline {
        text: "slowest Redis command while a million keys move",
        what: switchover::LARGE.slowest,
        unit: "ms",
        other: Some(switchover::RESTART),
    },
];

impl Headline {
    /// Returns its row, if this section has the figure.
    fn row(&self, section: &Section) -> Option<String> {
        let link = section.link_to(self.what)?;
        let figure = |program| {
            let median = number(section.median(self.what, program));
            format!("{median} {}", self.unit)
        };
        let other = self
            .other
            .map_or_default(|program| format!("{program}: {}", figure(program)));
        Some(format!(
            "| [{}]({link}) | {} | {other} |\n",
            self.text,
            figure(OURS)
        ))
    }
}

/// Returns the page. `machine` is a table.
pub fn page(rounds: u32, machine: &str, sections: &[Section]) -> String {
    let headlines: String = HEADLINES
        .iter()
        .filter_map(|headline| sections.iter().find_map(|section| headline.row(section)))
        .collect();
    let sections: Vec<_> = sections.iter().map(ToString::to_string).collect();
    format!(
        "# Results

| | {OURS} | for comparison |
|---|--:|---|
{headlines}
One run of `make bench` has measured all figures on this page, with release {release}. All programs ran in turn on the
same machine. Each figure is the median of {rounds} rounds, with their range if they differ. A ratio is the median of our
figure divided by the other one of the same round. The speed of a shared machine can vary by 30 % between rounds.

{machine}
![Ticks per second, and the time without a leader](chart.svg)

{sections}",
        release = env!("CARGO_PKG_VERSION"),
        sections = sections.join("\n")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_begins_with_a_figure_its_comparison_and_a_link_to_its_method() {
        let mut section = Section::new("Deploys, crashes and memory");
        section.record(pods::READY, OURS, 1.5);
        section.record(pods::READY, pods::WITHOUT_AGENT, 1.0);
        let page = page(1, "", &[Section::new("Other"), section]);
        assert_eq!(
            page.lines().nth(4),
            Some(
                "| [time until a new pod is ready](#deploys-crashes-and-memory) | 1.50 s | \
                 without the agent: 1 s |"
            )
        );
    }
}
