//! Text in which a view has marked the states that need attention.
//!
//! The marks stand beside the text. So a table measures only what the reader sees, and no message
//! of an app can colour itself.

use std::fmt;
use std::io::Write as _;
use std::ops::{Deref, Range};

use unicode_width::UnicodeWidthStr as _;

use super::sanitize;

/// Space between two columns.
const GAP: usize = 3;

/// Text with red parts. Colour only repeats what the words say.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Styled {
    text: String,
    /// Bytes of `text` that are red, in their order.
    alarms: Vec<Range<usize>>,
}

impl Styled {
    /// Creates the word for a state that needs attention. Capitals mark it without colours too.
    pub fn alarm(word: &str) -> Self {
        let text = word.to_uppercase();
        Self {
            alarms: std::iter::once(0..text.len()).collect(),
            text,
        }
    }

    pub fn push(&mut self, more: impl Into<Self>) {
        let Self { text, alarms } = more.into();
        let offset = self.text.len();
        let moved = alarms
            .into_iter()
            .map(|alarm| offset + alarm.start..offset + alarm.end);
        self.alarms.extend(moved);
        self.text.push_str(&text);
    }

    pub fn then(mut self, more: impl Into<Self>) -> Self {
        self.push(more);
        self
    }

    /// Aligns the columns of a table.
    pub fn table(rows: &[Vec<Self>]) -> Self {
        let columns = rows.iter().map(Vec::len).max().unwrap_or_default();
        let width = |column: usize| {
            rows.iter()
                .filter_map(|row| row.get(column))
                .map(|cell| cell.width())
                .max()
                .unwrap_or_default()
        };
        let widths: Vec<_> = (0..columns).map(width).collect();
        let mut table = Self::default();
        for row in rows {
            let mut line = Self::default();
            for (cell, width) in row.iter().zip(&widths) {
                line.push(cell.clone());
                line.push(" ".repeat(width + GAP - cell.width()));
            }
            line.trim_end_in_place();
            table.push(line.then("\n"));
        }
        table
    }

    /// Prints the sanitized text. It has colours if the terminal supports them and `NO_COLOR` is
    /// not set.
    pub fn print(&self) {
        // The reader may have gone, as with `| head`.
        let _ = anstream::stdout().write_all(self.with_colours().as_bytes());
    }

    /// Returns the sanitized text with the terminal's codes for its colours.
    pub fn with_colours(&self) -> String {
        let mut parts = Vec::new();
        let mut position = 0;
        for alarm in &self.alarms {
            parts.push(sanitize(&self.text[position..alarm.start]));
            let word = sanitize(&self.text[alarm.clone()]);
            parts.push(format!("\x1b[31m{word}\x1b[0m"));
            position = alarm.end;
        }
        parts.push(sanitize(&self.text[position..]));
        parts.concat()
    }

    fn trim_end_in_place(&mut self) {
        let end_of_alarms = self.alarms.last().map_or(0, |alarm| alarm.end);
        let length = self.text.trim_end().len().max(end_of_alarms);
        self.text.truncate(length);
    }
}

impl From<String> for Styled {
    fn from(text: String) -> Self {
        Self {
            text,
            alarms: Vec::new(),
        }
    }
}

impl From<&str> for Styled {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl Deref for Styled {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Styled {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&self.text)
    }
}

impl fmt::Write for Styled {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.text.push_str(text);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chinese_character_takes_two_columns() {
        let rows = [["报表", "ok"], ["sync", "ok"]].map(|row| row.map(Styled::from).to_vec());
        assert_eq!(&*Styled::table(&rows), "报表   ok\nsync   ok\n");
    }

    #[test]
    fn only_a_marked_state_is_red_and_its_colour_takes_no_room_in_a_table() {
        let rows = [
            vec![Styled::alarm("failed"), "--state NOT_FAILED".into()],
            vec!["ok".into(), "\x1b[31mFAILED".into()],
        ];
        assert_eq!(
            Styled::table(&rows).with_colours(),
            "\x1b[31mFAILED\x1b[0m   --state NOT_FAILED\nok       [31mFAILED\n"
        );
    }
}
