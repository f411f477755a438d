//! Test environment for the agent: real Redis servers, processes, ports, npm packages and `CabloyJS` apps.
//!
//! Nothing here needs Kubernetes. All processes end with the process that started them, even if it is killed. See
//! [`process`].

pub mod cabloy;
pub mod cache;
pub mod certs;
pub mod chaos;
pub mod events;
pub mod go;
pub mod http;
pub mod mariadb;
pub mod network;
pub mod npm;
pub mod pod;
pub mod port;
pub mod process;
pub mod programs;
pub mod proxy;
pub mod redis;
pub mod release;
pub mod skip;
pub mod soak;
pub mod stalls;
pub mod vona;
pub mod wait;
