//! The app's one key on each server.
//!
//! Only the question "is this the latest value?" matters. So a value has no content, which keeps the states few.

use super::rule::{Rule, Rules};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Server {
    A,
    B,
    C,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Value {
    Absent,
    /// What the last `Set` wrote.
    Latest,
    Outdated,
}

impl Value {
    /// Notes that the app has changed the key somewhere.
    pub(super) fn outdate(&mut self) {
        if *self == Self::Latest {
            *self = Self::Outdated;
        }
    }
}

/// Command of the app, such as a sign-in or a sign-out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Command {
    Set,
    Delete,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Data {
    values: [Value; 3],
    /// Whether a marker shows that the value is a copy, or that the app has left it behind. Any other value stays.
    is_deletable: [bool; 3],
    /// What a single Redis would have.
    expected: Value,
}

impl Data {
    /// The key exists on server A.
    pub(super) const INITIAL: Self = Self {
        values: [Value::Latest, Value::Absent, Value::Absent],
        is_deletable: [false; 3],
        expected: Value::Latest,
    };

    pub(super) fn get(&self, server: Server) -> Value {
        self.values[server as usize]
    }

    pub(super) fn set(&mut self, server: Server, value: Value) {
        self.values[server as usize] = value;
        self.is_deletable[server as usize] = false;
    }

    /// Writes a copy, or deletes the key if the old server lacks it.
    pub(super) fn copy(&mut self, server: Server, value: Value, rules: Rules) {
        if value != Value::Absent {
            self.set(server, value);
            self.is_deletable[server as usize] = rules.enforce(Rule::RecordCopies);
        } else if self.is_deletable[server as usize] {
            self.set(server, value);
        }
    }

    pub(super) fn commit(&mut self, from: Server, to: Server, rules: Rules) {
        // Without a value, the marker must not make states differ.
        let has_value = self.get(from) != Value::Absent;
        self.is_deletable[from as usize] = has_value && rules.enforce(Rule::MarkLeftServer);
        self.is_deletable[to as usize] = false;
    }

    pub(super) fn execute(&mut self, server: Server, command: Command) {
        self.values.iter_mut().for_each(Value::outdate);
        self.expected = match command {
            Command::Set => Value::Latest,
            Command::Delete => Value::Absent,
        };
        self.set(server, self.expected);
    }

    pub(super) fn is_current(&self, server: Server) -> bool {
        self.get(server) == self.expected
    }
}
