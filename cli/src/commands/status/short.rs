//! Renders `cabloy status --short`: one row for each app. This module does no I/O.

use cabloy_diagnosis::texts::EN;
use cabloy_model::syntax::one_line::one_line;
use jiff::tz::TimeZone;

use super::render::app_state;
use crate::model::app::{App, AppState};
use crate::terminal::{Styled, cells};

pub fn table(apps: &[App], zone: &TimeZone) -> Styled {
    let titles = ["NAMESPACE", "NAME", "STATE", "READY", "PROBLEM"];
    let mut rows = vec![cells(titles)];
    rows.extend(apps.iter().map(|app| row(app, zone)));
    Styled::table(&rows)
}

fn row(app: &App, zone: &TimeZone) -> Vec<Styled> {
    let (ready, all) = app.ready_pods();
    let problem = match app.diagnosis.iter().find(|finding| !finding.is_hint()) {
        Some(finding) => {
            let (reason, line) = app.problem_line(finding, &EN);
            let line = app.sentence(finding, &line, zone);
            format!("{reason}: {line}")
        }
        None if app.state == AppState::NotReady => app.message.clone(),
        None => "-".to_owned(),
    };
    vec![
        app.namespace.as_str().into(),
        app.name.as_str().into(),
        app_state(app),
        format!("{ready}/{all}").into(),
        one_line(&problem).into(),
    ]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::state;

    #[test]
    fn each_app_has_one_row_with_its_first_problem() {
        let failing = state(&json!({}));
        let start = format!("shop shop ATTENTION 1/2 {}: ", failing.diagnosis[0].reason);
        let healthy = App {
            state: AppState::Ok,
            diagnosis: Vec::new(),
            ..failing.clone()
        };
        let rows: Vec<_> = table(&[failing, healthy], &TimeZone::UTC)
            .lines()
            .map(one_line)
            .collect();
        assert_eq!(rows.len(), 3);
        assert!(rows[1].starts_with(&start), "{rows:?}");
        assert_eq!(rows[2], "shop shop ok 1/2 -");
    }
}
