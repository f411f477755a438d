//! Adds a startup task that warms up each pod of a `CabloyJS` 4 app.

use std::collections::BTreeSet;

use cabloy_crds::resource::app::App;
use cabloy_model::{
    enums::{Gate, StartupRun},
    files::agent_config::{
        Schedule, Startup,
        target::{BeanTarget, Target, Tenants, WarmUpTarget},
    },
    names::WARM_UP,
    retry::Retry,
};

/// Timeout of an attempt in milliseconds. A tenant creates its tables at its first start, which takes time.
const TIMEOUT_MS: u64 = 5 * 60 * 1000;

/// Retries without a limit, because the app needs the warm-up. Typical failures end without a change of the resource,
/// such as an unavailable database.
const RETRY: Retry = Retry {
    limit: u32::MAX,
    initial_delay_ms: 1_000,
    factor: 2.0,
    max_delay_ms: 30_000,
};

/// Returns the warm-up task, if the app needs one.
///
/// It runs after the tasks that pods wait for, because a warm pod takes jobs.
pub(super) fn task(app: &App, schedules: &[Schedule], startups: &[Startup]) -> Option<Startup> {
    let before = startups
        .iter()
        .filter(|task| task.run == StartupRun::OncePerRevision && task.gate == Gate::Ready);
    app.warm_up().then(|| Startup {
        name: WARM_UP.to_owned(),
        run: StartupRun::OncePerPod,
        after: before.map(|task| task.name.clone()).collect(),
        gate: Gate::Ready,
        timeout_ms: TIMEOUT_MS,
        default_timeout_ms: None,
        block_key: None,
        retry: RETRY,
        target: Target::WarmUp(WarmUpTarget {
            tenants: tenants(app, schedules),
        }),
        has_default_retry: false,
        unusable: None,
    })
}

/// Returns the tenants that the resource names, sorted by name. The default tenant comes first.
fn tenants(app: &App, schedules: &[Schedule]) -> Vec<String> {
    let called = schedules
        .iter()
        .flat_map(|schedule| match &schedule.target {
            Target::Queue(queue) => vec![queue.subdomain.clone()],
            Target::Broadcast(broadcast) => vec![broadcast.subdomain.clone()],
            Target::Bean(BeanTarget {
                tenants: Tenants::Listed(listed),
                ..
            }) => listed.clone(),
            // Only the app knows the names of all tenants.
            Target::Bean(BeanTarget {
                tenants: Tenants::Set(_),
                ..
            })
            | Target::Http(_)
            | Target::Command(_)
            | Target::WarmUp(_) => vec![],
        });
    let all: BTreeSet<String> = app
        .tenants
        .iter()
        .cloned()
        .chain(called)
        .chain([String::new()])
        .collect();
    all.into_iter().collect()
}
