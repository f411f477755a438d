//! Schemas of fields that have no type of their own, such as host names.

use cabloy_model::syntax::duration::Duration;

pub(super) fn host_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 253,
        "x-kubernetes-validations": [{
            "rule": "self.matches('^([A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?[.]?|\
                     [0-9a-fA-F:]*:[0-9a-fA-F:.]*)$')",
            "message": "must be only a host name or an IP address: write the port in port, \
                        and remove redis://"
        }]
    })
}

pub(super) fn secret_name_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 253,
        "x-kubernetes-validations": [{
            "rule": "self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')",
            "message": "must be the name of a Secret: lower-case letters, digits, '-' and '.'"
        }]
    })
}

pub(super) fn secret_key_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 253,
        "x-kubernetes-validations": [{
            "rule": "self.matches('^[-._a-zA-Z0-9]+$')",
            "message": "must be a key of the Secret: letters, digits, '-', '_' and '.'"
        }]
    })
}

pub(super) fn username_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 128,
        "x-kubernetes-validations": [{
            "rule": "self.matches('^[!-~]+$')",
            "message": "must be the name of an ACL user: printable ASCII without spaces; \
                        remove it for the server's default user"
        }]
    })
}

/// Name in CabloyJS that becomes a part of Redis keys.
pub(super) fn name_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 128,
        "x-kubernetes-validations": [{
            "rule": "self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*$')",
            "message": "must be the name that the app uses: letters, digits, '.', '_' and \
                        '-', such as shop-report"
        }]
    })
}

pub(super) fn subdomain_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": 128,
        "x-kubernetes-validations": [{
            "rule": "self.matches('^([A-Za-z0-9][A-Za-z0-9._-]*)?$')",
            "message": "must be the name of a tenant: letters, digits, '.', '_' and '-'; \
                        empty for the default one"
        }]
    })
}

/// Any JSON value. The app checks it.
pub(super) fn any_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "x-kubernetes-preserve-unknown-fields": true })
}

/// A word or a list. A structural schema cannot express this, so the operator checks it.
pub(super) fn tenants_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "description": "Tenants for which a bean runs: Default, All, or a list of subdomains.",
        "x-kubernetes-preserve-unknown-fields": true
    })
}

/// Days and periods, as [`cabloy_model::syntax::workdays::Days`] reads them.
pub(super) fn days_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "array",
        "maxItems": 100,
        "items": {
            "type": "string",
            "maxLength": 21,
            "x-kubernetes-validations": [{
                "rule": "self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}\
                         (/[0-9]{4}-[0-9]{2}-[0-9]{2})?$')",
                "message": "must be a day or a period, such as 2026-10-01 or 2026-10-01/2026-10-07"
            }]
        }
    })
}

/// Returns the rule that a duration is between `min` and `max`.
///
/// CEL knows no days. So the rule reads each day as an hour, and adds the other 23 hours, which are 82,800 seconds.
pub(super) fn between(min: &str, max: &str) -> kube::core::Rule {
    let hours = "duration(self.replace('d', 'h'))";
    let seconds = max
        .parse::<Duration>()
        .map_or(0, |max| max.as_millis() / 1_000);
    let rule = format!(
        "{hours} >= duration('{min}') && {hours} <= duration('{max}') && (!self.contains('d') || \
         int(self.find('[0-9]+')) * 82800 + {hours}.getSeconds() <= {seconds})"
    );
    let message = match min {
        "0s" => format!("must be at most {max}"),
        "1ms" => format!("must be more than 0s, and at most {max}"),
        _ => format!("must be between {min} and {max}"),
    };
    kube::core::Rule::new(rule).message(&*message)
}
