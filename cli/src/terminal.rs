//! Text for the terminal. It is plain ASCII, because Chinese terminals draw some other characters two cells wide.

mod styled;

use std::io::{self, IsTerminal as _, Write as _};

use cabloy_diagnosis::texts::EN;
use cabloy_model::finished_run::Verdict;
use clap::ValueEnum;
use serde::Serialize;

use crate::exit_code::Failure;

pub use self::styled::Styled;
pub use cabloy_model::syntax::shell::quoted;

/// Output of a command for scripts.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Output {
    Json,
    Yaml,
}

impl Output {
    /// Prints a value for scripts.
    pub fn print(self, value: &impl Serialize) -> Result<(), Failure> {
        match self {
            Self::Json => print_json(value),
            Self::Yaml => {
                // Through JSON, so that both formats have the same shape.
                let value = serde_json::to_value(value).map_err(anyhow::Error::from)?;
                let yaml = crate::manifest::to_yaml(&value)?;
                print_plain(yaml.trim_end());
                Ok(())
            }
        }
    }
}

/// Returns the word for the result of a run.
pub fn verdict(verdict: Verdict) -> Styled {
    let word = EN.verdict(verdict);
    if verdict.is_failure() {
        Styled::alarm(word)
    } else {
        word.to_lowercase().into()
    }
}

/// Prints `text` without the characters that control the terminal. [`Styled`] has colours.
pub fn print(text: &str) {
    Styled::from(text).print();
}

/// Returns whether a person reads the output and can answer a question.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// Asks a question. Any answer other than yes counts as no.
pub async fn confirm(question: &str) -> Result<bool, Failure> {
    eprint!("{question} [y/N] ");
    // Ctrl-C must end the command during the read. The runtime would wait for a blocking task, but not for a thread.
    let (sender, answer) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || sender.send(io::stdin().lines().next().transpose()));
    let line = answer.await.map_err(anyhow::Error::from)?;
    let line = line.map_err(anyhow::Error::from)?.unwrap_or_default();
    Ok(["y", "yes"].contains(&line.trim().to_lowercase().as_str()))
}

/// Removes characters that control the terminal. Messages of apps can contain them.
pub fn sanitize(text: &str) -> String {
    text.replace(|char: char| char.is_control() && char != '\n', "")
}

/// Writes each character that controls the terminal as its code, for text in which each character counts.
pub fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for char in text.chars() {
        if char.is_control() {
            escaped.extend(char.escape_default());
        } else {
            escaped.push(char);
        }
    }
    escaped
}

/// Prints a line without colours, for other programs.
pub fn print_plain(text: &str) {
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// Prints a value as JSON.
pub fn print_json(value: &impl Serialize) -> Result<(), Failure> {
    let json = serde_json::to_string_pretty(value).map_err(anyhow::Error::from)?;
    // JSON escapes only the control characters of ASCII.
    let escaped = json.chars().map(|character| match character {
        '\u{7f}'..='\u{9f}' => format!("\\u{:04x}", u32::from(character)),
        _ => character.to_string(),
    });
    print_plain(&escaped.collect::<String>());
    Ok(())
}

/// Aligns the columns of a table without colours.
pub fn table(rows: &[Vec<String>]) -> String {
    let rows: Vec<_> = rows.iter().map(cells).collect();
    Styled::table(&rows).to_string()
}

/// Returns a row without colours.
pub fn cells(texts: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Styled> {
    texts.into_iter().map(|text| text.as_ref().into()).collect()
}

/// Returns a progress bar with its percentage.
pub fn bar(part: u64, all: u64) -> String {
    let percent = part.min(all).saturating_mul(100) / all.max(1);
    let filled = "#".repeat(usize::try_from(percent / 5).unwrap_or_default());
    format!("[{filled:-<20}] {percent}%")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_is_corrected() {
        for (name, expected) in [
            ("restok", "did you mean restock?"),
            ("Report", "did you mean report?"),
            ("sell", "write one of restock, report"),
        ] {
            assert_eq!(cabloy_plan::instead(name, ["restock", "report"]), expected);
        }
    }

    #[test]
    fn a_message_cannot_control_the_terminal() {
        assert_eq!(sanitize("a\x1b[2J\r\nb"), "a[2J\nb");
    }

    #[test]
    fn a_shell_reads_a_quoted_word_as_text() {
        for word in [
            "shop",
            "",
            "a b",
            "x';echo INJECTED;'",
            r"a\';$(id)`id`",
            "*",
            "~",
            "a\nb",
        ] {
            let line = format!("printf '[%s]' {}", quoted(word));
            let output = std::process::Command::new("sh")
                .args(["-c", &line])
                .output()
                .unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), format!("[{word}]"));
        }
        assert_eq!(quoted("a\x1b[201~\x03"), "'a[201~'");
    }
}
