//! Entry point of the operator.

use cabloy_operator::Cli;
use clap::Parser as _;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    Cli::parse().run().await
}
