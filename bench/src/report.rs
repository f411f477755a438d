//! Collects figures, and renders them as Markdown.

use std::fmt::{self, Display};

/// Name of this project's programs in tables.
pub const OURS: &str = "Cabloy Operator";

/// Figures of one part.
#[derive(Debug)]
pub struct Section {
    title: &'static str,
    /// How the figures are measured, if their names do not say it.
    method: Option<&'static str>,
    measurements: Vec<Measurement>,
    goals: Vec<Goal>,
}

/// A quantity, measured for one or more programs.
#[derive(Debug)]
struct Measurement {
    what: &'static str,
    /// Values by program, one for each round.
    programs: Vec<(String, Vec<f64>)>,
}

impl Measurement {
    fn values(&self, program: &str) -> &[f64] {
        self.programs
            .iter()
            .find(|(name, _)| name == program)
            .map_or(&[], |(_, values)| values)
    }

    /// Returns this project's values divided by those of another program. Each ratio is of one round.
    fn ratios(&self, program: &str) -> Vec<f64> {
        self.values(OURS)
            .iter()
            .zip(self.values(program))
            .map(|(ours, theirs)| ours / theirs)
            .collect()
    }
}

/// A goal, and whether it is met.
#[derive(Debug)]
struct Goal {
    text: &'static str,
    measured: f64,
    is_met: bool,
    /// What limits the program if the goal is not met.
    reason: String,
}

impl Section {
    /// Creates a section without figures.
    pub fn new(title: &'static str) -> Self {
        Self {
            title,
            method: None,
            measurements: vec![],
            goals: vec![],
        }
    }

    /// Adds a paragraph about the method.
    pub fn with_method(self, method: &'static str) -> Self {
        let method = Some(method);
        Self { method, ..self }
    }

    /// Returns a link to this section, if it has that measurement.
    pub fn link_to(&self, what: &str) -> Option<String> {
        self.measurement(what)?;
        let anchor = self.title.to_lowercase().replace(',', "").replace(' ', "-");
        Some(format!("#{anchor}"))
    }

    fn measurement(&self, what: &str) -> Option<&Measurement> {
        self.measurements
            .iter()
            .find(|measurement| measurement.what == what)
    }

    /// Adds the value of one round, and prints it.
    pub fn record(&mut self, what: &'static str, program: &str, value: f64) {
        eprintln!("{what}: {program} {}", number(value));
        let known = self
            .measurements
            .iter()
            .position(|measurement| measurement.what == what);
        let index = known.unwrap_or_else(|| {
            self.measurements.push(Measurement {
                what,
                programs: vec![],
            });
            self.measurements.len() - 1
        });
        let programs = &mut self.measurements[index].programs;
        match programs.iter_mut().find(|(name, _)| name == program) {
            Some((_, values)) => values.push(value),
            None => programs.push((program.to_owned(), vec![value])),
        }
    }

    /// Returns the median of a program's values.
    pub fn median(&self, what: &str, program: &str) -> f64 {
        self.of(what, |measurement| measurement.values(program).to_vec())
    }

    /// Returns the largest of a program's values.
    pub fn maximum(&self, what: &str, program: &str) -> f64 {
        self.measurement(what).map_or(f64::NAN, |measurement| {
            spread(measurement.values(program))[2]
        })
    }

    /// Returns the median of the ratios between this project and another program.
    pub fn ratio(&self, what: &str, program: &str) -> f64 {
        self.of(what, |measurement| measurement.ratios(program))
    }

    fn of(&self, what: &str, values: impl Fn(&Measurement) -> Vec<f64>) -> f64 {
        self.measurement(what)
            .map_or(f64::NAN, |measurement| spread(&values(measurement))[1])
    }

    /// Returns the programs of a measurement with their medians.
    pub fn bars(&self, what: &str) -> Vec<(&str, f64)> {
        self.measurement(what)
            .into_iter()
            .flat_map(|measurement| &measurement.programs)
            .map(|(name, values)| (&**name, spread(values)[1]))
            .collect()
    }

    /// Adds a goal with a lower bound. `reason` says what limits the program if the goal is not met.
    pub fn at_least(&mut self, goal: &'static str, measured: f64, bound: f64, reason: String) {
        self.goals.push(Goal {
            text: goal,
            measured,
            is_met: measured >= bound,
            reason,
        });
    }

    /// Adds a goal with an upper bound.
    pub fn below(&mut self, goal: &'static str, measured: f64, bound: f64, reason: String) {
        self.goals.push(Goal {
            text: goal,
            measured,
            is_met: measured < bound,
            reason,
        });
    }
}

impl Display for Section {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "## {}\n", self.title)?;
        if let Some(method) = self.method {
            writeln!(f, "{}\n", wrap(method))?;
        }
        writeln!(f, "| | | median (range) | ratio |")?;
        writeln!(f, "|---|---|--:|--:|")?;
        for measurement in &self.measurements {
            let mut what = measurement.what;
            let is_comparison = measurement.programs.len() > 1;
            for (program, values) in &measurement.programs {
                // Such a row may be about Redis or the app, so our name would mislead.
                let name = if is_comparison { program } else { "" };
                let figure = match spread(values).map(number) {
                    [min, median, max] if min == max => median,
                    [min, median, max] => format!("{median} ({min}–{max})"),
                };
                let [_, ratio, _] = spread(&measurement.ratios(program));
                let ratio = if program == OURS || ratio.is_nan() {
                    String::new()
                } else {
                    number(ratio)
                };
                writeln!(f, "| {what} | {name} | {figure} | {ratio} |")?;
                what = "";
            }
        }
        Ok(())
    }
}

/// Table of a section's goals. Only the terminal shows it, because the goals are for contributors.
#[derive(Debug)]
pub struct Goals<'a>(pub &'a Section);

impl Display for Goals<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.goals.is_empty() {
            return Ok(());
        }
        writeln!(f, "\n| goal | measured | met | reason |")?;
        writeln!(f, "|---|--:|---|---|")?;
        for Goal {
            text,
            measured,
            is_met,
            reason,
        } in &self.0.goals
        {
            let (met, reason) = if *is_met {
                ("yes", "")
            } else {
                ("**no**", &**reason)
            };
            let measured = number(*measured);
            writeln!(f, "| {text} | {measured} | {met} | {reason} |")?;
        }
        Ok(())
    }
}

/// Breaks a paragraph into lines of at most 120 characters, as in all Markdown files.
fn wrap(paragraph: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in paragraph.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < 120 => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

/// Returns minimum, median and maximum.
fn spread(values: &[f64]) -> [f64; 3] {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    match &sorted[..] {
        [] => [f64::NAN; 3],
        [min, .., max] => [*min, sorted[sorted.len() / 2], *max],
        [one] => [*one; 3],
    }
}

/// Formats a number with a comma after thousands, and with three digits if it has a fraction.
pub fn number(value: f64) -> String {
    let rounded = value.round();
    if value.is_nan() {
        "–".to_owned()
    } else if value < 0.0 {
        format!("-{}", number(-value))
    } else if rounded >= 1_000.0 {
        format!("{:.0},{:03.0}", (rounded / 1e3).trunc(), rounded % 1e3)
    } else if value >= 100.0 || value.fract() == 0.0 {
        format!("{value:.0}")
    } else if value >= 10.0 {
        format!("{value:.1}")
    } else if value >= 0.01 {
        format!("{value:.2}")
    } else {
        format!("{value:.4}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short() {
        let numbers = [0.123, 3.0, 12.34, 123.4, 1_234.5, 12_999.7, f64::NAN].map(number);
        assert_eq!(
            numbers,
            ["0.12", "3", "12.3", "123", "1,235", "13,000", "–"]
        );
    }

    #[test]
    fn a_negative_difference_is_as_short_as_a_positive_one() {
        let numbers = [-0.1621, -12.34, -1_234.5].map(number);
        assert_eq!(numbers, ["-0.16", "-12.3", "-1,235"]);
    }

    #[test]
    fn each_ratio_is_of_one_round() {
        let mut section = Section::new("Speed");
        for (ours, theirs) in [(10.0, 1.0), (40.0, 8.0), (60.0, 20.0)] {
            section.record("runs", OURS, ours);
            section.record("runs", "others", theirs);
        }
        assert!((section.ratio("runs", "others") - 5.0).abs() < f64::EPSILON);
        let text = section.to_string();
        assert!(
            text.contains("| runs | Cabloy Operator | 40 (10–60) |  |\n"),
            "{text}"
        );
        assert!(text.contains("|  | others | 8 (1–20) | 5 |\n"), "{text}");
    }

    #[test]
    fn a_figure_without_a_comparison_names_no_program() {
        let mut section = Section::new("Load");
        section.record("Redis alone", OURS, 7.0);
        let text = section.to_string();
        assert!(text.contains("| Redis alone |  | 7 |  |\n"), "{text}");
    }
}
