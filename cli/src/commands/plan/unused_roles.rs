//! Warns of Redis roles that the framework does not use. They are valid, because the app's own code may use them.

use cabloy_model::enums::Framework;
use cabloy_model::names::DEFAULT_CONNECTION;
use cabloy_model::role_contents::{CABLOY4_ROLES, RoleContents, SUMMER_ROLE, VONA_ROLES};
use cabloy_plan::ValidatedCluster;

pub(super) fn warnings(planned: &ValidatedCluster) -> Vec<String> {
    let schedules = planned.schedules.iter().map(|schedule| &schedule.target);
    let startups = planned.startups.iter().map(|task| &task.target);
    let targets: Vec<_> = schedules.chain(startups).collect();
    planned
        .roles
        .iter()
        .map(|role| role.name.as_str())
        .filter(|role| targets.iter().all(|target| target.role() != Some(*role)))
        .filter_map(|role| warning(planned.spec.app.framework, role))
        .collect()
}

fn warning(framework: Framework, role: &str) -> Option<String> {
    let (name, used) = match framework {
        Framework::Cabloy4 => ("CabloyJS 4", CABLOY4_ROLES),
        Framework::Vona => ("Vona", VONA_ROLES),
        Framework::Generic => return None,
    };
    if used.contains(&role) || [DEFAULT_CONNECTION, SUMMER_ROLE].contains(&role) {
        return None;
    }
    let contents = RoleContents::of(framework, role);
    let instead = used
        .iter()
        .find(|other| RoleContents::of(framework, other) == contents)
        .filter(|_| contents != RoleContents::Unknown)
        .map_or_default(|other| format!(", and keeps its {} in role {other}", contents.name()));
    Some(format!(
        "redis.roles.{role}: {name} does not use this role{instead}: remove {role}, unless your \
         own code uses it"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unused_role_is_named_with_the_one_that_has_its_data() {
        let auth = warning(Framework::Vona, "auth").unwrap();
        assert!(auth.contains("sign-ins in role cache"), "{auth}");
        let own = warning(Framework::Vona, "reports").unwrap();
        assert!(own.contains("does not use this role: remove"), "{own}");
    }

    #[test]
    fn roles_of_the_framework_and_of_a_generic_app_get_no_warning() {
        assert_eq!(warning(Framework::Cabloy4, "auth"), None);
        assert_eq!(warning(Framework::Cabloy4, "summer"), None);
        assert_eq!(warning(Framework::Generic, "reports"), None);
    }
}
