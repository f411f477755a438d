//! Notice that moves and switchovers leave for an Event.

/// Start or end of a move, for an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveNotice {
    /// Reason of the Event.
    pub reason: &'static str,
    /// Description for people.
    pub note: String,
    /// Whether data was left behind.
    pub is_warning: bool,
}
