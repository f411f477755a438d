//! Texts that all parts read or write in the same way, such as cron expressions and durations.

pub(crate) mod cause_id;
pub mod cron;
pub mod digest;
pub mod duration;
pub mod foreign_text;
pub mod invocation;
pub mod job_pattern;
pub mod json_text;
pub mod one_line;
mod password_redaction;
mod query_redaction;
pub mod request_path;
pub mod shell;
pub mod workdays;

/// Returns whether a field has its default and can be omitted.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
