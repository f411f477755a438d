//! Turns what agents report into what people read. The operator, the agent and `cabloy` share it, so they agree.
//!
//! * [`finding`] sorts the problems of an app so that the cause comes first.
//! * [`schedule_state`] decides the state of a schedule, and [`schedule_view`] joins those of its shards.
//! * [`texts`] has the words for all of that, in English and in Chinese.

pub mod finding;
pub mod schedule_state;
pub mod schedule_view;
pub mod texts;
