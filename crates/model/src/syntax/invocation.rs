//! A call of `cabloy` as a value. Each command that people are shown for it is written here.

use super::shell;

/// Subcommand of `cabloy` with its arguments, other than those that select the app.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Invocation {
    subcommand: String,
    names: Vec<String>,
    options: Vec<String>,
}

impl Invocation {
    /// `names` are the positional arguments.
    pub fn new(subcommand: &str, names: &[&str]) -> Self {
        Self {
            subcommand: subcommand.to_owned(),
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            options: Vec::new(),
        }
    }

    /// Adds options and their values, as one word each.
    pub fn with<S: Into<String>>(mut self, options: impl IntoIterator<Item = S>) -> Self {
        self.options.extend(options.into_iter().map(Into::into));
        self
    }

    /// Returns the words of the command. `program` is `cabloy` or `kubectl cabloy`, and `app` has the options that
    /// select the app.
    #[must_use]
    pub fn words(&self, program: &str, app: &[String]) -> Vec<String> {
        let mut words: Vec<_> = program.split(' ').map(str::to_owned).collect();
        words.push(self.subcommand.clone());

        // The app chooses the names of queues and jobs. Only after `--` is `-n` no option.
        if self.names.iter().any(|name| name.starts_with('-')) {
            words.extend([&self.options, app, &["--".to_owned()], &self.names].concat());
        } else {
            words.extend([&self.names, &self.options, app].concat());
        }
        words
    }

    /// Returns the same as a line for a shell.
    #[must_use]
    pub fn line(&self, program: &str, app: &[String]) -> String {
        shell::line(&self.words(program, app))
    }
}
