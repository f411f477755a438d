//! What a page says after a button has stored a request. This module does no I/O.

use cabloy_diagnosis::texts::fill;
use cabloy_model::job_request::{JobAction, JobReceipt};
use cabloy_model::problem::ProblemKind;

use super::language::Words;
use crate::format::number;
use crate::model::app::App;

#[derive(Clone, Debug)]
pub struct Receipt {
    pub class: &'static str,
    pub text: String,
}

impl Receipt {
    pub fn new(w: &Words, app: &App) -> Self {
        let lacks_operator = app
            .diagnosis
            .iter()
            .any(|finding| finding.kind() == ProblemKind::OperatorDown);
        if lacks_operator || app.leader.is_none() {
            Self {
                class: "warn",
                text: w.request_waits.to_owned(),
            }
        } else {
            Self {
                class: "done",
                text: w.accepted.to_owned(),
            }
        }
    }

    /// Says how many jobs the leader has retried or removed.
    pub fn of_jobs(w: &Words, receipt: &JobReceipt) -> Self {
        let text = match receipt.request.action {
            JobAction::Retry => w.jobs_retried,
            JobAction::Remove => w.jobs_removed,
            JobAction::Cancel => w.fails_at_next_stall,
        };
        Self {
            class: if receipt.count > 0 { "done" } else { "warn" },
            text: fill(text, &[&number(receipt.count)]),
        }
    }
}

#[cfg(test)]
mod tests {
    use cabloy_diagnosis::finding::Finding;
    use serde_json::json;

    use super::*;
    use crate::dashboard::language::EN;
    use crate::fixtures::state;

    #[test]
    fn a_request_is_said_to_wait_while_the_operator_is_down() {
        let mut app = state(&json!({}));
        assert_eq!(Receipt::new(&EN, &app).text, EN.accepted);
        app.diagnosis
            .push(Finding::new(ProblemKind::OperatorDown, "down"));
        assert_eq!(Receipt::new(&EN, &app).text, EN.request_waits);
    }
}
