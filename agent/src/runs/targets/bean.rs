//! Calls that run a bean of the app.
//!
//! A bean has no route of its own. The integration module adds one route for all beans, and the body names the bean.

use cabloy_engine::runs::missing_route::NOT_IN_THIS_VERSION;
use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_model::enums::Method;
use cabloy_model::files::agent_config::target::{BeanTarget, HttpTarget};
use serde_json::json;

use crate::app::{CallResult, outcome_now};

/// Bodies that `CabloyJS` 4 sends with a 500 if the path names a missing module, with newer and older Node.js. Errors
/// of the integration module differ, because they name the failed tenant.
const NO_MODULE: [&str; 2] = [
    r#"{"message":"Cannot read properties of null (reading 'info')"}"#,
    r#"{"message":"Cannot read property 'info' of null"}"#,
];

/// Returns the HTTP request that runs the bean.
#[must_use]
pub fn request(target: &BeanTarget) -> HttpTarget {
    let BeanTarget {
        path,
        module,
        name,
        data,
        tenants,
    } = target;
    let body = json!({"module": module, "name": name, "data": data, "instances": tenants}).into();
    HttpTarget {
        path: path.clone(),
        method: Method::Post,
        body: Some(body),
        idempotent: true,
        headers: Vec::new(),
    }
}

/// Explains a call that failed because the app has no integration module, or has it at another path. The module itself
/// never responds with 404.
#[must_use]
pub fn explain_missing_module(called: CallResult, target: &BeanTarget) -> CallResult {
    let Outcome {
        reason, message, ..
    } = &called.outcome;
    if reason != NOT_IN_THIS_VERSION && !NO_MODULE.iter().any(|body| message.ends_with(body)) {
        return called;
    }
    let message = format!(
        "the app has no POST {}: install the integration module cabloy-agent in it, or \
         correct app.beanPath",
        target.path
    );
    CallResult {
        outcome: outcome_now(OutcomeKind::Rejected, NOT_IN_THIS_VERSION, &message),
        ..called
    }
}

#[cfg(test)]
mod tests {
    use cabloy_model::enums::TenantSet;
    use cabloy_model::files::agent_config::target::Tenants;

    use super::*;

    fn target() -> BeanTarget {
        BeanTarget {
            path: "/api/cabloy/agent/run".into(),
            module: "shop-report".into(),
            name: "schedule.nightly".into(),
            data: None,
            tenants: Tenants::default(),
        }
    }

    #[test]
    fn the_body_names_the_bean_and_its_tenants() {
        let body = |tenants: Tenants| {
            request(&BeanTarget {
                tenants,
                ..target()
            })
            .body
            .map(|body| json!(body))
            .unwrap()
        };
        let named = json!({"module": "shop-report", "name": "schedule.nightly", "data": null, "instances": "Default"});
        assert_eq!(body(Tenants::default()), named);
        assert_eq!(body(Tenants::Set(TenantSet::All))["instances"], "All");
        assert_eq!(
            body(Tenants::Listed(vec![String::new(), "north".into()]))["instances"],
            json!(["", "north"])
        );
    }

    #[test]
    fn a_missing_module_is_distinguished_from_other_errors() {
        let explained = |kind: OutcomeKind, reason: &str, message: &str| {
            explain_missing_module(
                CallResult::from_outcome(outcome_now(kind, reason, message)),
                &target(),
            )
            .outcome
        };
        let null = r#"500 Internal Server Error: {"message":"Cannot read properties of null (reading 'info')"}"#;
        for (kind, reason, message) in [
            (
                OutcomeKind::Rejected,
                NOT_IN_THIS_VERSION,
                "404 Not Found: {}",
            ),
            (OutcomeKind::Failed, "ServerError", null),
        ] {
            let outcome = explained(kind, reason, message);
            assert_eq!(
                (outcome.kind, &*outcome.reason),
                (OutcomeKind::Rejected, NOT_IN_THIS_VERSION)
            );
            assert!(
                outcome.message.contains("/api/cabloy/agent/run")
                    && outcome.message.contains("install")
            );
        }
        let module_error = null.replace("Cannot", "(default): Cannot");
        assert_eq!(
            explained(OutcomeKind::Failed, "ServerError", &module_error).message,
            module_error
        );
        assert_eq!(
            explained(OutcomeKind::Rejected, "Refused", "422").reason,
            "Refused"
        );
    }
}
