//! Connection flags of kubectl. The command hands them to kubectl, which knows their meaning.

use clap::{Arg, ArgAction, ArgMatches, Args, Command, Error, FromArgMatches};

const INSECURE: &str = "insecure-skip-tls-verify";
/// Flags that no printed command repeats.
const SECRET: [&str; 2] = ["token", "password"];
const PUBLIC: [&str; 14] = [
    "as",
    "as-group",
    "as-uid",
    "cache-dir",
    "certificate-authority",
    "client-certificate",
    "client-key",
    "cluster",
    INSECURE,
    "request-timeout",
    "server",
    "tls-server-name",
    "user",
    "username",
];

/// Flags that the user has written, with their values.
#[derive(Clone, Debug, Default)]
pub(super) struct KubectlFlags(Vec<(&'static str, secrecy::SecretString)>);

impl KubectlFlags {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the arguments for kubectl.
    pub(super) fn all(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(name, value)| {
            format!("--{name}={}", secrecy::ExposeSecret::expose_secret(value))
        })
    }

    /// Returns those that may be printed.
    pub(super) fn public(&self) -> impl Iterator<Item = String> {
        self.all()
            .zip(&self.0)
            .filter_map(|(text, (name, _))| PUBLIC.contains(name).then_some(text))
    }
}

impl FromArgMatches for KubectlFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let values = |name: &'static str| {
            matches
                .get_many::<String>(name)
                .into_iter()
                .flatten()
                .map(move |value| (name, value.clone().into()))
        };
        Ok(Self(
            PUBLIC.into_iter().chain(SECRET).flat_map(values).collect(),
        ))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        Self::from_arg_matches(matches).map(|flags| *self = flags)
    }
}

impl Args for KubectlFlags {
    fn augment_args(command: Command) -> Command {
        command.args(PUBLIC.into_iter().chain(SECRET).map(|name| {
            let flag = Arg::new(name)
                .long(name)
                .action(ArgAction::Append)
                .hide(true);
            match name {
                INSECURE => flag
                    .num_args(0..=1)
                    .require_equals(true)
                    .default_missing_value("true"),
                "server" => flag.short('s'),
                _ => flag,
            }
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}
