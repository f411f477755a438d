//! The `CabloyCluster` resource, and the YAML of its `CustomResourceDefinition`.
//!
//! The types that it shares with the agent are in `crates/model`.

pub mod former;
pub mod resource;
