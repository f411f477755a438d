//! Prints each line and each remark once. Remarks go to the standard error, so that a pipe gets only the log.

use std::collections::{BTreeSet, VecDeque};

use cabloy_diagnosis::texts::EN;
use cabloy_model::reports::history::Row;
use jiff::tz::TimeZone;

use crate::cluster::Cluster;
use crate::cluster::logs::{Cursors, Entry};
use crate::exit_code::Failure;
use crate::format::in_zone;
use crate::model::app::App;
use crate::model::run_log::{Coverage, Excerpt};
use crate::terminal::{self, sanitize};

pub struct Printer {
    pub zone: TimeZone,
    /// Maximum number of lines of the first read. As with kubectl, all later lines are printed.
    tail: Option<usize>,
    cursors: Cursors,
    remarks: BTreeSet<String>,
    has_lines: bool,
    coverage: Coverage,
}

impl Printer {
    pub fn new(zone: TimeZone, tail: Option<usize>) -> Self {
        Self {
            zone,
            tail,
            cursors: Cursors::new(),
            remarks: BTreeSet::new(),
            has_lines: false,
            coverage: Coverage::Complete,
        }
    }

    pub fn remark(&mut self, text: &str) {
        if self.remarks.insert(text.to_owned()) {
            eprintln!("# {}", sanitize(text));
        }
    }

    /// Prints the lines of an excerpt that no earlier call has read.
    pub async fn print(
        &mut self,
        cluster: &Cluster,
        app: &str,
        excerpt: &Excerpt,
    ) -> Result<(), Failure> {
        let tail = self.tail.take();
        let mut last_lines = VecDeque::<String>::new();
        let mut cursors = std::mem::take(&mut self.cursors);
        let mut take = |entry: Entry| match entry {
            Entry::Remark(text) => self.remark(&in_zone(&text, &self.zone)),
            Entry::Line { pod, text } => {
                self.has_lines = true;
                let mut line = sanitize(&text.replace('\t', "    "));
                if excerpt.pod.is_none() {
                    line = format!("[{pod}] {line}");
                }
                if let Some(tail) = tail {
                    last_lines.push_back(line);
                    if last_lines.len() > tail {
                        last_lines.pop_front();
                    }
                } else {
                    terminal::print_plain(&line);
                }
            }
        };
        let coverage = cluster.logs(app, excerpt, &mut cursors, &mut take).await;
        self.cursors = cursors;
        for line in last_lines {
            terminal::print_plain(&line);
        }
        self.coverage = self.coverage.max(coverage?);
        Ok(())
    }

    /// Prints the lines of a finished run. If Kubernetes has lost them, it prints those that the history has kept.
    pub async fn print_run(
        &mut self,
        cluster: &Cluster,
        app: &str,
        row: &Row,
    ) -> Result<(), Failure> {
        let tail = self.tail.unwrap_or(usize::MAX);
        self.print(cluster, app, &Excerpt::of_row(row)).await?;
        if let Some(kept) = self.coverage.kept_lines(row, self.has_lines) {
            self.remark(EN.kept_log);
            self.has_lines = true;
            for line in kept.lines().skip(kept.lines().count().saturating_sub(tail)) {
                terminal::print_plain(&sanitize(&line.replace('\t', "    ")));
            }
        }
        Ok(())
    }

    /// Explains a run without lines. Fails if that is because its log is missing.
    pub fn finish(mut self, app: &App) -> Result<(), Failure> {
        if self.has_lines {
            return Ok(());
        }
        for remark in self.coverage.explain_no_lines(app.framework, &EN) {
            self.remark(remark);
        }
        match self.coverage {
            Coverage::Missing => Err(Failure::Shown),
            Coverage::Complete | Coverage::Uncertain => Ok(()),
        }
    }
}
