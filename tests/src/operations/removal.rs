//! The last step with a real app. The user deletes the resource, and the app must keep the way to its data. Then the
//! user writes the present servers into the manifest, and removes the rest.

use super::{
    Kind, Operation, RealApp,
    customers::{AWAIT_NEW_POD, CHECK, VISIT},
    operation::FollowUp,
    own_settings::OwnSettings,
};

/// Defines `leftovers PATTERN`, which prints the matching lines of the Deployment, and fails if there are none.
const LEFTOVERS: &str = r#"leftovers() {
  yaml=$(kubectl get deployment shop-web --output=yaml) || exit 1
  printf '%s\n' "$yaml" | grep -v 'cabloy.io/inject: ' | grep -E "$1"
}"#;

/// Pattern for the fields that never stay.
const AGENT_FIELDS: &str = "name: cabloy-agent$|cabloy.io/(claimed-by|cluster): ";

/// Pattern for all fields of the operator.
const ALL_FIELDS: &str = "cabloy.io/|cabloy-|CABLOY_|NODE_OPTIONS|preStop";

/// Returns the operation. `present` leads to the databases of the resource.
pub fn operation(app: RealApp, present: &OwnSettings) -> Operation {
    // Visitors and further pods would only slow the rollouts down.
    let script = format!(
        "kubectl delete pods load probes --ignore-not-found --wait=false
{VISIT}
{CHECK}
kubectl scale deployment/shop-web --replicas=1
{AWAIT_NEW_POD}"
    );
    let parts = [delete_resource(present), remove_rest(app, present)];
    Operation {
        script,
        follow_ups: parts.map(FollowUp::Commands).into(),
        ..Operation::of_kind(Kind::Remove)
    }
}

/// The app's own settings name no user, so those of the resource must stay also if nothing has moved.
fn delete_resource(present: &OwnSettings) -> String {
    let host = present.default_host();
    format!(
        r#"{LEFTOVERS}
kubectl delete cabloycluster shop
while leftovers '{AGENT_FIELDS}'; do sleep 1; done
{AWAIT_NEW_POD}
{CHECK}
kept=$(kubectl get deployment shop-web --output=jsonpath='{{.metadata.annotations.cabloy\.io/kept-settings}}')
echo "$kept" | grep {host} || {{ echo "cabloy.io/kept-settings lacks {host}: $kept" >&2; exit 1; }}
warning=$(kubectl get events --field-selector=involvedObject.name=shop-web,reason=SettingsKept,type=Warning \
  --output=jsonpath='{{.items[*].message}}')
echo "$warning" | grep {host} || {{ echo "the Warning SettingsKept lacks {host}: $warning" >&2; exit 1; }}"#
    )
}

fn remove_rest(app: RealApp, present: &OwnSettings) -> String {
    let variables: Vec<_> = present
        .variables(app)
        .into_iter()
        .map(|(name, value)| format!("'{name}={value}'"))
        .collect();
    let variables = variables.join(" ");
    format!(
        "{LEFTOVERS}
kubectl set env deployment/shop-web --containers=app {variables}
kubectl annotate deployment shop-web cabloy.io/inject=false
while leftovers 'name: NODE_OPTIONS$'; do sleep 1; done
{AWAIT_NEW_POD}
{CHECK}
if leftovers '{ALL_FIELDS}' >&2; then echo 'these fields of the operator stay' >&2; exit 1; fi"
    )
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::operations::adoption::first_database;

    #[test]
    fn the_removal_is_a_valid_script() {
        let present = OwnSettings::of_database(first_database(0));
        for app in [RealApp::Cabloy4, RealApp::Vona] {
            let script = operation(app, &present).whole_script();
            let syntax_check = Command::new("sh").args(["-n", "-c", &script]).status();
            assert!(syntax_check.unwrap().success(), "{script}");
        }
    }
}
