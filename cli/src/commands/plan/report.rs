//! The result of `cabloy plan`, as a table for people and as JSON for scripts.

use std::fmt::Write as _;

use cabloy_model::problem::ProblemKind;
use cabloy_plan::{Blocked, WorkloadRef};
use serde_json::{Value, json};

use super::missing_secret::MissingSecret;
use crate::terminal;

/// Heading of a row. The table has them in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Section {
    Edits,
    Redis,
    Schedules,
    StartupTasks,
    Moves,
    Containers,
    Pods,
    Warnings,
    Hints,
}

impl Section {
    /// Returns the heading. Scripts read it too, in the field `about`.
    fn title(self) -> &'static str {
        match self {
            Self::Edits => "Edits",
            Self::Redis => "Redis",
            Self::Schedules => "Schedules",
            Self::StartupTasks => "Startup tasks",
            Self::Moves => "Moves",
            Self::Containers => "Containers",
            Self::Pods => "Pods",
            Self::Warnings => "Warnings",
            Self::Hints => "Hints",
        }
    }

    pub(super) fn row(self, name: impl Into<String>, change: impl Into<String>) -> Row {
        Row {
            section: self,
            name: name.into(),
            change: change.into(),
            detail: None,
        }
    }
}

/// One thing that the apply changes, or that the user should know.
#[derive(Debug)]
pub(super) struct Row {
    section: Section,
    name: String,
    change: String,
    detail: Option<Detail>,
}

/// Further fact of a row. In JSON, each has a field of its own.
#[derive(Debug)]
pub(super) enum Detail {
    /// The timetable of a schedule in words.
    Words(String),
    /// The `ConfigMap` of a role.
    ConfigMap(String),
}

impl Row {
    pub(super) fn with(mut self, detail: Detail) -> Self {
        self.detail = Some(detail);
        self
    }

    fn text(&self) -> String {
        let change = &self.change;
        match &self.detail {
            None => change.clone(),
            Some(Detail::Words(words)) => format!("{change}\n{words}"),
            Some(Detail::ConfigMap(name)) => format!("{change} (ConfigMap {name})"),
        }
    }

    fn to_json(&self) -> Value {
        let about = self.section.title();
        let mut row = json!({ "about": about, "name": self.name, "change": self.change });
        match &self.detail {
            None => {}
            Some(Detail::Words(words)) => row["words"] = json!(words),
            Some(Detail::ConfigMap(name)) => row["configMap"] = json!(name),
        }
        row
    }
}

/// Reason why the file would not work, although it is valid.
#[derive(Debug)]
pub(super) enum Obstacle {
    Workload(WorkloadRef, Blocked),
    /// The file gives this container a `preStop` hook, while it has that of the operator.
    Hook(WorkloadRef, String),
    Secret(MissingSecret),
}

impl Obstacle {
    fn name(&self) -> String {
        match self {
            Self::Workload(reference, _) | Self::Hook(reference, _) => reference.to_string(),
            Self::Secret(missing) => format!("Secret {}", missing.name),
        }
    }

    fn message(&self) -> String {
        match self {
            Self::Workload(_, blocked) => blocked.to_string(),
            Self::Hook(_, container) => format!(
                "its container {container} has the operator's preStop hook, so the API server \
                 would refuse yours: first deploy app.drain.pause: 0s without your hook, and \
                 then add the hook"
            ),
            Self::Secret(missing) => missing.to_string(),
        }
    }

    fn to_json(&self) -> Value {
        let reason = match self {
            Self::Workload(_, blocked) => blocked.kind(),
            Self::Hook(..) => ProblemKind::WorkloadRefused,
            Self::Secret(_) => ProblemKind::MissingSecret,
        };
        json!({ "name": self.name(), "reason": reason, "message": self.message() })
    }
}

/// All that an apply would do, and all that stands in its way.
#[derive(Debug, Default)]
pub(super) struct Report {
    pub rows: Vec<Row>,
    pub obstacles: Vec<Obstacle>,
    /// Error of a dry run, after which a workload's fate is unknown.
    pub failed_check: Option<kube::Error>,
}

impl Report {
    fn sorted_rows(&self) -> Vec<&Row> {
        let mut rows: Vec<_> = self.rows.iter().collect();
        rows.sort_by_key(|row| row.section);
        rows
    }

    pub(super) fn changes_json(&self) -> Value {
        self.sorted_rows().into_iter().map(Row::to_json).collect()
    }

    pub(super) fn errors_json(&self) -> Value {
        self.obstacles.iter().map(Obstacle::to_json).collect()
    }

    /// Returns the table, and the next step. `apply` is the command that applies the file, if that is known.
    pub(super) fn render(&self, apply: Option<&str>) -> String {
        let rows = self
            .sorted_rows()
            .into_iter()
            .map(|row| (row.section.title(), row.name.clone(), row.text()));
        let errors = self
            .obstacles
            .iter()
            .map(|obstacle| ("Errors", obstacle.name(), obstacle.message()));

        // A title appears once for its rows, and a name only in the first line of its text.
        let mut lines = Vec::new();
        let mut previous_title = "";
        for (title, name, text) in rows.chain(errors) {
            let mut heading = [if title == previous_title { "" } else { title }, &name];
            previous_title = title;
            for line in text.lines() {
                let [title, name] = std::mem::take(&mut heading);
                lines.push([title, name, line].map(str::to_owned).to_vec());
            }
        }

        let next_step = if !self.obstacles.is_empty() {
            "Fix the errors before you apply it.".to_owned()
        } else if self.failed_check.is_some() {
            "The plan is incomplete.".to_owned()
        } else if let Some(apply) = apply {
            format!("To apply it: {apply}")
        } else {
            "The plan has found no error.".to_owned()
        };
        let mut text = terminal::table(&lines);
        _ = writeln!(text, "Nothing was changed. {next_step}");
        text
    }
}

#[cfg(test)]
mod tests {
    use cabloy_crds::resource::workload::WorkloadKind;

    use super::*;

    fn blocked() -> Report {
        let web = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "wbe".into(),
        };
        Report {
            rows: vec![
                Section::Warnings.row("a", "first"),
                Section::Redis
                    .row("queue", "redis:6379/0")
                    .with(Detail::ConfigMap("shop-redis-queue".into())),
                Section::Warnings.row("b", "second"),
            ],
            obstacles: vec![Obstacle::Workload(web, Blocked::WorkloadNotFound)],
            failed_check: None,
        }
    }

    #[test]
    fn a_blocked_workload_stands_under_errors_without_the_command_that_applies() {
        assert_eq!(
            blocked().render(Some("kubectl apply")),
            "\
Redis      queue            redis:6379/0 (ConfigMap shop-redis-queue)
Warnings   a                first
           b                second
Errors     Deployment wbe   it does not exist: create it, or correct workloads[].name
Nothing was changed. Fix the errors before you apply it.
"
        );
    }

    #[test]
    fn scripts_find_a_blocked_workload_among_the_errors() {
        let message = Blocked::WorkloadNotFound.to_string();
        let name = "Deployment wbe";
        assert_eq!(
            blocked().errors_json(),
            json!([{ "name": name, "reason": "WorkloadNotFound", "message": message }])
        );
        let changes = blocked().changes_json();
        assert_eq!(changes.as_array().unwrap().len(), 3);
        assert_eq!(changes[0]["change"], "redis:6379/0");
        assert_eq!(changes[0]["configMap"], "shop-redis-queue");
    }
}
