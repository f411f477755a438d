//! Builds the project's images and the replacements for public images. Prints the paths of their tar files.

use anyhow::Result;
use cabloy_tests::images::{self, dockerfile};
use clap::Parser;

/// Container images for tests and the demo.
#[derive(Parser)]
enum Args {
    /// Build the project's own images.
    Build,
    /// Build all images, including the replacements for `redis:7` and `node:26-slim`.
    All,
}

fn main() -> Result<()> {
    let args = Args::parse();
    let own = dockerfile::release()?;
    let mut tars = vec![own.agent_tar, own.operator_tar];
    tars.extend(own.cli_tar);
    if matches!(args, Args::All) {
        tars.extend([images::redis()?, images::node()?]);
    }
    for tar in tars {
        println!("{}", tar.display());
    }
    Ok(())
}
