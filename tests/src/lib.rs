//! Real Kubernetes clusters for tests and the demo.
//!
//! All processes that this crate starts end with the process that started them, even if that is killed: see
//! [`supervisor`].

pub use cabloy_testkit as testkit;

pub mod api_proxy;
mod client;
pub mod cluster;
pub mod forward;
pub mod images;
pub mod load;
pub mod locks;
pub mod oci;
pub mod operations;
pub mod prepare;
pub mod releases;
pub mod shop;
pub mod supervisor;
pub mod testbed;
pub mod tools;
pub mod writes;

/// Returns the node that all tests of this process share. If the machine cannot run a node, the test reports that and
/// returns.
#[macro_export]
macro_rules! require_node {
    () => {
        $crate::testkit::require!($crate::cluster::Cluster::node())
    };
}
