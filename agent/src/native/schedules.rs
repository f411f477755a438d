//! The native schedules in Redis, as the leader reads and remembers them. The watch and the results both need them.
//!
//! [`store`] reads and writes Redis, within a `memory_budget`. [`state`] is what a poll observes, and what stays between
//! two polls. `saved_hash` writes only what has changed.

mod memory_budget;
pub(super) mod saved_hash;
pub mod state;
pub mod store;
