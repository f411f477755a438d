//! Turns a `CabloyCluster` and the observed state of the cluster into the objects to write.
//!
//! The operator and `cabloy` both use this crate, so they cannot disagree about a resource. It has no client and no
//! runtime.
//!
//! 1. [`validate`] checks the resource, and fills in defaults.
//! 2. [`build`] renders `ConfigMaps` and injected fields.

mod build;
mod former;
mod injected_fields;
mod observed;
mod pod;
mod validate;
mod workload;

pub use build::{
    Blocked, BuildError, FLAT_KEYS, Prepared, RoleMoves, Settings, WorkloadNotice, WorkloadPlan,
    build, labels, progress,
};
pub use injected_fields::InjectedFields;
pub use observed::{ObservedRevision, ObservedState, PollResult};
pub use pod::AgentPod;
pub use validate::{
    ClusterRef, Requests, ResolvedRole, ValidatedCluster, ValidationError, validate,
};
pub use workload::{DEFAULT_GRACE_PERIOD, LiveWorkload, WorkloadRef};
