//! Gives the same inputs to the last release and to this code. Each version plans the resource with its own command,
//! and runs the files with its own agent and preload.

mod inputs;
mod stories;
mod trial;

use cabloy_testkit::release::Release;
use cabloy_testkit::{cache, process, require};
use futures::{StreamExt as _, stream};

use self::inputs::Input;
use self::stories::Story;
use self::trial::{Version, works};

/// Inputs whose run must not count as a success, with the reason.
const NO_SUCCESS: [(&str, &str); 3] = [
    (
        "202, relative Location, poll fails",
        "the app reports the failure",
    ),
    ("202, public name in Location, poll fails", "the same"),
    (
        "202, Location is no address",
        "the app promises a result that nobody can read, so it is unknown",
    ),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "builds the last release: make e2e"]
async fn what_worked_with_the_last_release_still_works() {
    let release = require!(Release::last());
    let old = Version {
        programs: release.programs(),
        source: release.source.clone(),
    };
    let command = process::program("cabloy").unwrap();
    let new = Version {
        programs: command.parent().unwrap().to_owned(),
        source: cache::checkout(),
    };
    let verdict = async |(name, input): (&str, Input)| {
        let old = works(&input, &old).await;
        let new = works(&input, &new).await;
        println!(
            "{name}: last release {}, this code {}",
            old.is_ok(),
            new.is_ok()
        );
        if let Some((_, reason)) = NO_SUCCESS.iter().find(|(listed, _)| *listed == name) {
            let has_succeeded = old.is_ok() || new.is_ok();
            return has_succeeded.then(|| format!("{name}: counts as a success, but {reason}"));
        }
        match (old, new) {
            (Ok(()), Ok(())) => None,
            (Ok(()), Err(why)) => Some(format!("{name}: only the last release works: {why}")),
            // Such an input would prove nothing about an upgrade.
            (Err(why), _) => Some(format!("{name}: the last release does not work: {why}")),
        }
    };
    // The start of a real app blocks this task, which would use up the timeouts of the other inputs.
    let has_real_app =
        |(_, input): &(&str, Input)| matches!(input, Input::Story(Story::FailingStartup));
    let (alone, together): (Vec<_>, _) = inputs::all().into_iter().partition(has_real_app);
    let mut verdicts: Vec<_> = stream::iter(together)
        .map(&verdict)
        .buffer_unordered(8)
        .collect()
        .await;
    for input in alone {
        verdicts.push(verdict(input).await);
    }
    let breaks: Vec<_> = verdicts.into_iter().flatten().collect();
    assert!(breaks.is_empty(), "{}", breaks.join("\n"));
}
