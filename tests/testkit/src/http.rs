//! A minimal HTTP client.

use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Returns the body of a GET request.
///
/// # Errors
/// There is no response.
pub async fn get(address: SocketAddr, path: &str) -> io::Result<String> {
    let (_, body) = get_with_status(address, path).await?;
    Ok(body)
}

/// Returns the status and the body of a GET request.
///
/// # Errors
/// There is no response.
pub async fn get_with_status(address: SocketAddr, path: &str) -> io::Result<(u16, String)> {
    get_with_headers(address, path, "").await
}

/// Does the same with further lines in the head of the request, each with its line break.
///
/// # Errors
/// There is no response.
pub async fn get_with_headers(
    address: SocketAddr,
    path: &str,
    headers: &str,
) -> io::Result<(u16, String)> {
    let mut socket = TcpStream::connect(address).await?;
    socket
        .write_all(format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n{headers}\r\n").as_bytes())
        .await?;
    let mut text = String::new();
    socket.read_to_string(&mut text).await?;
    let parse = || {
        let (head, body) = text.split_once("\r\n\r\n")?;
        let status = head.split(' ').nth(1)?.parse().ok()?;
        Some((status, body.to_owned()))
    };
    parse().ok_or_else(|| io::Error::other(format!("no HTTP response: {text:?}")))
}
