//! Reads the counts of the queues that the user has named.

use cabloy_crds::queue_report::QueueReport;

use crate::cluster::Cluster;
use crate::exit_code::Failure;
use crate::lookup::find;
use crate::model::app::App;

/// Fails if the app has no such queue, or if its queues cannot be read.
pub async fn check_exists(cluster: &Cluster, app: &App, name: &str) -> Result<(), Failure> {
    let by_tenant = false;
    read(cluster, app, Some(name), by_tenant).await?;
    Ok(())
}

/// Reads the counts of one queue, or of all.
pub async fn read(
    cluster: &Cluster,
    app: &App,
    name: Option<&str>,
    by_tenant: bool,
) -> Result<QueueReport, Failure> {
    if !app.has_queues {
        return Err(Failure::Usage(format!(
            "the queues of {} are not watched: they need the roles queue and redlock, and \
             queues.prefix for framework generic",
            app.name
        )));
    }
    // With the name, an agent also finds a queue that is not in its list yet. If it fails, the list explains why.
    if let Some(name) = name {
        let encoded: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
        let endpoint = format!("queues?tenants={by_tenant}&name={encoded}");
        if let Ok(report) = cluster.query_any_agent(app, &endpoint).await {
            return Ok(report);
        }
    }
    let report = cluster.queues(app, by_tenant).await;
    let report =
        report.map_err(|why| Failure::Cluster(format!("the queues cannot be read: {why}")))?;
    let Some(name) = name else { return Ok(report) };
    find(
        "queue",
        report.queues.iter().map(|queue| (queue.name.as_str(), ())),
        name,
    )?;
    let matching = report.queues.into_iter().filter(|queue| queue.name == name);
    Ok(QueueReport {
        problem: report.problem,
        ..QueueReport::new(matching, by_tenant)
    })
}
