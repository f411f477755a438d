//! Builds the message of a broadcast to all processes of a `CabloyJS` app.
//!
//! The app's own subscribers read it, so it must look exactly like one that the app sends. Each framework has its own
//! format.

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::target::BroadcastTarget;
use cabloy_model::syntax::json_text::JsonText;
use serde::Serialize;

use crate::bullmq::add_job::DbInfo;

/// Message of `CabloyJS` 4.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct MessageOfCabloy4<'a> {
    subdomain: &'a str,
    module: &'a str,
    broadcast_name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<&'a JsonText>,
    #[serde(rename = "__callerId")]
    caller_id: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct MessageOfVona<'a> {
    broadcast_name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<&'a JsonText>,
    options: EmitOptions<'a>,
    caller_id: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct EmitOptions<'a> {
    db_info: DbInfo,
    instance_name: &'a str,
}

/// Returns the message of the run `run`. The run ID takes the place of the process ID that the app itself would send.
///
/// # Errors
/// Returns an error if serialization fails, which cannot happen with these types.
pub fn message(
    target: &BroadcastTarget,
    framework: Framework,
    run: &str,
) -> serde_json::Result<String> {
    let BroadcastTarget {
        module,
        broadcast_name,
        subdomain,
        data,
        ..
    } = target;
    let data = data.as_ref();
    let caller_id = run;
    match framework {
        Framework::Cabloy4 | Framework::Generic => serde_json::to_string(&MessageOfCabloy4 {
            subdomain,
            module,
            broadcast_name,
            data,
            caller_id,
        }),
        Framework::Vona => serde_json::to_string(&MessageOfVona {
            broadcast_name: format!("{module}:{broadcast_name}"),
            data,
            options: EmitOptions {
                db_info: DbInfo::NONE,
                instance_name: subdomain,
            },
            caller_id,
        }),
    }
}
