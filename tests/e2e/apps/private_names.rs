//! A later release of a framework, of `BullMQ` or of ioredis lacks one of the names in `preload/private-names.cjs`.
//!
//! `NAMES=appStarted,_getQueue` selects some of them.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use cabloy_testkit::cabloy::post;
use cabloy_testkit::npm;
use cabloy_testkit::process::child_command;
use cabloy_tests::shop::connection;
use serde::Deserialize;

use super::*;

stories! {
    an_app_works_without_each_private_name_and_the_status_names_the_loss: nightly_cabloy4, nightly_vona;
}

/// Timeout for each step after the pod is ready. It is short, so that one run can list all names that fail.
const STEP: Duration = Duration::from_secs(30);

/// One row of `tests/preload/renamings.mjs`.
#[derive(Deserialize)]
struct Renaming {
    name: String,
    pattern: String,
    files: String,
    losses: Vec<String>,
}

fn renamings(framework: &str) -> Result<Vec<Renaming>> {
    let script = npm::fixture("preload").join("renamings.mjs");
    let output = child_command("node").arg(script).arg(framework).output()?;
    let mut rows: Vec<Renaming> = serde_json::from_slice(&output.stdout)
        .with_context(|| String::from_utf8_lossy(&output.stderr).into_owned())?;
    // Without this row, a warning that is always there would pass.
    let control = Renaming {
        name: "nothing".into(),
        pattern: "noSuchName".into(),
        files: "^$".into(),
        losses: Vec::new(),
    };
    rows.insert(0, control);
    if let Ok(names) = std::env::var("NAMES") {
        rows.retain(|row| names.split(',').any(|name| name == row.name));
    }
    Ok(rows)
}

async fn an_app_works_without_each_private_name_and_the_status_names_the_loss(
    framework: Framework,
) -> Result<()> {
    let (name, flags) = match framework {
        // The app loads that file itself.
        Framework::Vona => ("vona", String::new()),
        Framework::Cabloy4 => {
            let rename = npm::fixture("apps/vona").join("app/rename.mjs");
            ("cabloy4", format!("--require {}", rename.display()))
        }
    };
    let project = Project {
        // Each release must write its schedule.
        debounce_ms: 1_000,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    let ledger = cabloy_testkit::redis::Redis::start();
    let spec = json!({
        "workloads": [{"name": "web", "nodeOptions": flags}],
        "redis": {"roles": {"redlock": connection(&ledger)}},
    });
    let shop = &mut Shop::apply(app, &spec)?;

    let mut failed = Vec::new();
    for (index, row) in renamings(name)?.iter().enumerate() {
        let schedule = format!("report{index}");
        let release = Release::new(&index.to_string())
            .schedules(&json!({&schedule: {"pattern": "* * * * * *"}}))
            .env("FX_OWN_JOBS", "1")
            .env("FX_RENAME", &row.pattern)
            .env("FX_RENAME_IN", &row.files);
        shop.deploy(&release);
        let pod = shop.start_pod("web").await?;
        match check(shop, &pod, &schedule, &row.losses).await {
            Ok(()) => eprintln!("{name} works without {}", row.name),
            Err(error) => {
                eprintln!("{name} fails without {}: {error:#}", row.name);
                failed.push(row.name.clone());
            }
        }
        // The jobs of one release could not be read by the next.
        shop.drain(&pod)?;
        shop.kill(&pod)?;
        shop.app.redis.flush();
    }
    ensure!(failed.is_empty(), "{name} fails without {failed:?}");
    Ok(())
}

async fn check(shop: &mut Shop, pod: &str, schedule: &str, losses: &[String]) -> Result<()> {
    shop.until_ready(pod).await?;
    let json = [("content-type", "application/json")];
    let port = shop.pod(pod)?.port;
    let answer = post(port, "/api/shop/release/work/push", &json, "{}").await?;
    ensure!(answer.status == 200, "the app answers {}", answer.status);
    shop.until_within(STEP, "the job", |shop| shop.app.count("mail", pod) > 0)
        .await?;

    // A tick that waits for other pods would leave a gap.
    shop.until_within(STEP, "two ticks in a row", |shop| {
        let ticks = shop.app.ticks(schedule, "");
        ticks.windows(2).any(|pair| pair[1] - pair[0] == 1_000)
    })
    .await?;

    for loss in losses {
        shop.until_within(STEP, loss, |shop| {
            has_problem(shop, ProblemKind::FrameworkUnsupported, loss)
        })
        .await?;
    }
    let warns = has_problem(shop, ProblemKind::FrameworkUnsupported, "");
    ensure!(warns != losses.is_empty(), "{}", shop.describe());
    Ok(())
}
