//! Turns a `CabloyCluster` and the observed state of the cluster into the objects to write.
//!
//! The operator and `cabloy` both use this crate, so they cannot disagree about a resource. It has no client and no
//! runtime.
//!
//! 1. [`read_file`] and [`StoredCluster`] read the resource, with its limits and the rules of its schema.
//! 2. [`validate`] checks the rest, and fills in defaults.
//! 3. [`test_edit`] keeps the old Redis settings until agents have tested the new ones.
//! 4. [`build`] renders `ConfigMaps` and injected fields.

mod adopted_clients;
mod boot;
mod build;
mod config_map_refs;
mod config_maps;
mod env_from;
mod error;
mod former;
mod injected_fields;
mod json;
mod limits;
mod named_clients;
mod observed;
mod pod;
pub mod pod_fault;
mod pod_fields;
mod read;
mod redis_edit;
mod removal;
mod request_receipts;
mod rollback;
mod schema;
pub mod terminations;
pub mod ungated;
mod validate;
mod workload;

pub use build::{
    Blocked, BuildError, ChangedImage, DueStartup, FLAT_KEYS, Obstacle, PRELOAD, Prepared, RUNNER,
    RoleMoves, Settings, SwitchoverReports, Switchovers, UndeclaredPort, WorkloadNotice,
    WorkloadPlan, adoption_advice, agent_update_advice, build, build_requests, build_withdrawal,
    changed_images, check_named_keys, due_startups, is_quota_used_up, key_searches, labels,
    pods_in_the_way, pods_on_old_server, progress, refusal_hint, undeclared_ports,
    unfollowed_roles,
};
pub use config_maps::ConfigMaps;
pub use env_from::env_config_maps;
pub use error::{ValidationError, instead};
pub use former::SCRIPT_SINCE_0_5;
pub use injected_fields::InjectedFields;
pub use json::items_of;
pub use limits::is_parsable;
pub use observed::{ObservedRevision, ObservedState, PollResult, UngatedPod, UngatedRevision};
pub use pod::{AgentPod, REPLACEMENT_TIME};
pub use pod_fields::{app_container, revision};
pub use read::{ReadError, StoredCluster, read_file};
pub use redis_edit::{edit_id, edit_step, test_edit};
pub use removal::{KeptSettings, Removal, plan_removal};
pub use request_receipts::settle_requests;
pub use rollback::earlier_release;
pub use validate::{
    CheckedRequests, ClusterRef, RedisEdit, Requests, ResolvedRole, ValidatedCluster, validate,
};
pub use workload::{DEFAULT_GRACE_PERIOD, LiveWorkload, WorkloadRef, emptied_list};
