//! Turns a `CabloyCluster` and the observed state of the cluster into the objects to write.
//!
//! The operator and `cabloy` both use this crate, so they cannot disagree about a resource. It has no client and no
//! runtime.
//!
//! 1. [`read_file`] and [`StoredCluster`] read the resource, with its limits and the rules of its schema.
//! 2. [`validate`] checks the rest, and fills in defaults.
//! 3. [`test_edit`] keeps the old Redis settings until agents have tested the new ones. [`plan_edit`] then plans how
//!    the data follows them.
//! 4. [`build`] renders `ConfigMaps` and injected fields.

mod boot;
mod build;
mod code_images;
mod config_map_refs;
mod config_maps;
mod containers;
mod env_from;
mod error;
mod flat_keys;
mod former;
mod injected_fields;
mod json;
mod limits;
mod named_clients;
mod observed;
mod pod;
pub mod pod_fault;
mod pod_fields;
mod port_detection;
mod read;
mod redis_edit;
mod request_receipts;
mod rollback;
mod schema;
mod scripts;
pub mod terminations;
pub mod ungated;
mod validate;
mod workload;
mod workload_revisions;

pub use build::{
    Blocked, BuildError, ChangedImage, Deploy, DueStartup, Overlay, Prepared, Settings,
    UndeclaredPort, WorkloadNotice, WorkloadPlan, agent_update_advice, assume_deploy, build,
    build_requests, build_withdrawal, changed_images, check_named_keys, due_startups,
    is_quota_used_up, labels, refusal_hint, undeclared_ports,
};
pub use code_images::code_fields;
pub use config_maps::ConfigMaps;
pub use env_from::env_config_maps;
pub use error::{ValidationError, instead};
pub use flat_keys::FLAT_KEYS;
pub use former::SCRIPT_SINCE_0_5;
pub use injected_fields::InjectedFields;
pub use json::items_of;
pub use limits::is_parsable;
pub use observed::{ObservedRevision, ObservedState, PollResult, UngatedPod, UngatedRevision};
pub use pod::{AgentPod, REPLACEMENT_TIME};
pub use pod_fields::{app_container, revision};
pub use read::{ReadError, StoredCluster, read_file};
pub use redis_edit::{
    EditPlan, KeptSettings, Obstacle, Removal, RoleMoves, SwitchoverReports, Switchovers,
    adoption_advice, edit_id, edit_step, key_searches, plan_edit, plan_removal, pods_in_the_way,
    pods_on_old_server, progress, test_edit, unfollowed_roles,
};
pub use request_receipts::settle_requests;
pub use rollback::earlier_release;
pub use scripts::{PRELOAD, RUNNER};
pub use validate::{
    CheckedRequests, ClusterRef, RedisEdit, Requests, ResolvedRole, ValidatedCluster, validate,
};
pub use workload::{DEFAULT_GRACE_PERIOD, LiveWorkload, WorkloadRef, emptied_list};
