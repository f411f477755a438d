//! Checks which routes a server has. No server can list them.

use std::net::SocketAddr;

use anyhow::Result;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::Names;

/// Returns the routes that do not answer 404. `headers` are whole lines.
pub(super) async fn names(
    program: &str,
    address: SocketAddr,
    headers: &str,
    routes: &[&str],
) -> Result<Names> {
    let mut names = Names::new();
    for route in routes {
        let path = route
            .replace("{app}", "shop")
            .replace("/ask", "/ask?do=suspend")
            .replace('*', "")
            .replace("{name}", "done");
        let request = format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n{headers}\r\n");
        let mut socket = TcpStream::connect(address).await?;
        socket.write_all(request.as_bytes()).await?;
        let mut response = String::new();
        socket.read_to_string(&mut response).await?;
        // A server refuses access before it searches for the route.
        if !matches!(
            response.split(' ').nth(1),
            None | Some("401" | "403" | "404")
        ) {
            names.insert(format!("route {program} {route}"));
        }
    }
    Ok(names)
}
