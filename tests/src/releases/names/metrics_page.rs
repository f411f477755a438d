//! Renders the reference of metrics from what running programs have shown.

use super::Names;

/// Start of a line with the help of a metric. That text is no promise.
pub(super) const HELP: &str = "metric-help ";

/// Returns one section for each program.
#[must_use]
pub fn metrics_page(names: &Names) -> String {
    let after = |start: String| {
        names
            .iter()
            .filter_map(move |name| name.strip_prefix(&start))
    };
    let sections = ["Agent", "Operator"].map(|program| {
        let prefix = format!("cabloy_{}_", program.to_lowercase());
        let mut lines = vec![format!(
            "## {program}\n\n| Metric | Type | Labels | Meaning |\n|---|---|---|---|"
        )];
        for (name, help) in after(format!("{HELP}{prefix}")).filter_map(|line| line.split_once(' '))
        {
            let kind: String = after(format!("metric {prefix}{name} = ")).collect();
            let labels: Vec<_> = after(format!("metric {prefix}{name} ."))
                .filter(|label| *label != "le")
                .collect();
            let suffix = if kind == "counter" { "_total" } else { "" };
            lines.push(format!(
                "| `{prefix}{name}{suffix}` | {kind} | {} | {help} |",
                labels.join(", ")
            ));
        }
        lines.join("\n") + "\n"
    });
    sections.join("\n")
}
