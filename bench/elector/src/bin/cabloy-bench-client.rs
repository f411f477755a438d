//! Calls an app as cheaply as possible, with the headers of the agent. It shows what the app and the kernel need alone.
//!
//! `cabloy-bench-client PORT CALLS INTERVAL-MS`. All calls of an interval are due together, as the ticks of schedules.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::ensure;
use futures::future::try_join_all;
use jiff::Timestamp;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// Default of `agent.maxConcurrentCalls`.
const CONNECTIONS: usize = 50;

fn request(port: u16, tick: Timestamp) -> String {
    let id = format!("bench/client/schedule-100@{tick}");
    format!(
        "POST /run HTTP/1.1\r\nhost: 127.0.0.1:{port}\r\naccept: application/json\r\n\
         user-agent: cabloy-bench\r\nce-specversion: 1.0\r\nce-id: {id}#1\r\nce-source: \
         /cabloy/bench/client\r\nce-type: io.cabloy.schedule\r\nce-subject: schedule-100\r\n\
         ce-time: {tick}\r\nidempotency-key: \"{id}\"\r\nfencing-scope: {id}\r\nattempt: 1\r\n\
         deadline: {tick}\r\ntraceparent: 00-{:032x}-{:016x}-01\r\nfencing-token: 1\r\n\
         content-length: 0\r\n\r\n",
        u128::MAX,
        u64::MAX
    )
}

/// Makes calls until none is `left`. The app's responses have no body.
async fn call(stream: &mut TcpStream, request: &str, left: &AtomicU64) -> anyhow::Result<()> {
    let order = Ordering::Relaxed;
    let mut response = Vec::with_capacity(1_024);
    while left
        .try_update(order, order, |count| count.checked_sub(1))
        .is_ok()
    {
        stream.write_all(request.as_bytes()).await?;
        response.clear();
        while !response.ends_with(b"\r\n\r\n") {
            ensure!(
                stream.read_buf(&mut response).await? > 0,
                "the app has ended"
            );
        }
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [port, calls, interval] = &arguments[..] else {
        anyhow::bail!("PORT CALLS INTERVAL-MS");
    };
    let port = port.parse()?;
    let calls = calls.parse()?;
    let interval = interval.parse()?;
    let connect = |_| TcpStream::connect((Ipv4Addr::LOCALHOST, port));
    let mut streams = try_join_all((0..CONNECTIONS).map(connect)).await?;
    while let Some(tick) = cabloy_model::syntax::cron::next_multiple(interval, Timestamp::now()) {
        let request = request(port, tick);
        let left = AtomicU64::new(calls);
        let wait = Duration::try_from(tick.duration_since(Timestamp::now()));
        tokio::time::sleep(wait.unwrap_or_default()).await;
        try_join_all(
            streams
                .iter_mut()
                .map(|stream| call(stream, &request, &left)),
        )
        .await?;
    }
    Ok(())
}
