//! Derives the names that a queue may have in `BullMQ` from the name that people know. No I/O.
//!
//! The leader's scan may take hours to reach a new queue. With these names, any agent can check its keys directly.

use std::collections::BTreeSet;

use cabloy_model::enums::Framework;
use cabloy_model::framework_keys::{DEFAULT_TENANT, FrameworkKeys, NO_TENANT, with_tenant};

use super::backlog::split_name;

/// Returns the possible names that are not `listed`. They cover the default tenant, none, and each listed tenant.
pub(super) fn candidates(name: &str, listed: &[String], framework: Framework) -> Vec<String> {
    let mut names = BTreeSet::from([name.to_owned()]);
    if let Some(keys) = FrameworkKeys::of(framework) {
        let rest = name.replacen('.', keys.module_separator, 1);
        let tenants = listed
            .iter()
            .filter_map(|queue| split_name(queue, framework).0);
        for tenant in tenants.chain([DEFAULT_TENANT, NO_TENANT]) {
            names.insert(with_tenant(tenant, &rest));
        }
    }
    for queue in listed {
        names.remove(queue);
    }
    names.retain(|queue| split_name(queue, framework).1 == name);
    names.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn each_known_tenant_may_have_the_queue_unless_it_is_listed() {
        let listed = ["-||shop||mail", "acme||shop||render"].map(str::to_owned);
        assert_eq!(
            candidates("shop.mail", &listed, Framework::Cabloy4),
            ["acme||shop||mail", "shop.mail", "~||shop||mail"]
        );
        assert_eq!(
            candidates("shop.mail", &[], Framework::Vona),
            ["-||shop.queue.mail", "shop.mail", "~||shop.queue.mail"]
        );
        assert_eq!(
            candidates("shop.mail", &listed, Framework::Generic),
            ["shop.mail"]
        );
    }

    #[test]
    fn a_name_that_no_report_shows_has_no_candidate() {
        assert_matches!(candidates("-||shop||mail", &[], Framework::Cabloy4)[..], []);
    }
}
