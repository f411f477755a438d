//! A dashboard on a real port, with the requests of browsers, proxies and slow clients.

use std::time::Duration;

use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use super::team::TeamAccess;
use crate::dashboard::source::{Laptop, Source};
use crate::dashboard::{Dashboard, LIMITS};
use crate::fixtures::state;

const BROWSER: &str = "accept: text/html,application/xhtml+xml\r\n";

/// The login `mei:proxy`, which a proxy has checked and passed on.
const PROXY_LOGIN: &str = "authorization: Basic bWVpOnByb3h5\r\n";

/// Dashboard of a team, with the key `a+b` and the prefix `/cabloy`.
struct Server {
    address: std::net::SocketAddr,
    _key_file: tempfile::NamedTempFile,
}

impl Server {
    async fn start() -> Self {
        let key_file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&key_file, "a+b").unwrap();
        let url = "https://ops/cabloy".parse().unwrap();
        let team = TeamAccess::new(key_file.path().to_owned(), url).unwrap();
        let source = Source::Laptop(Laptop {
            app: watch::channel(state(&json!({}))).1,
            leader: watch::channel(None).1,
            requests: mpsc::channel(1).0,
            config_dir: "unused".into(),
        });
        let any_port = "127.0.0.1:0".parse().ok();
        let dashboard = Dashboard::bind(source, any_port, Some(team)).await.unwrap();
        let address = dashboard.listener.local_addr().unwrap();
        tokio::spawn(dashboard.serve());
        Self {
            address,
            _key_file: key_file,
        }
    }

    async fn send(&self, text: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        // The server may close the connection before a long head has arrived.
        _ = stream.write_all(text.as_bytes()).await;
        stream
    }

    async fn answer(&self, line: &str, headers: &str, body: &str) -> String {
        let request = format!(
            "{line} HTTP/1.1\r\nconnection: close\r\n{headers}content-length: {}\r\n\r\n{body}",
            body.len()
        );
        until_closed(self.send(&request).await).await
    }

    /// Signs in, and returns the cookie.
    async fn cookie(&self) -> String {
        let answer = self.answer("POST /", BROWSER, "key=a%2Bb").await;
        let (_, rest) = answer.split_once("set-cookie: ").expect(&answer);
        rest.split(';').next().unwrap().to_owned()
    }
}

async fn until_closed(mut stream: TcpStream) -> String {
    let mut text = Vec::new();
    _ = stream.read_to_end(&mut text).await;
    String::from_utf8(text).unwrap()
}

#[tokio::test]
async fn a_person_behind_a_proxy_with_a_login_signs_in_with_a_form_and_reaches_the_linked_page() {
    let server = Server::start().await;
    let link = "/cabloy/shop/failed?queue=mail";
    // Some proxies pass their login on, and others remove it.
    for headers in [format!("{BROWSER}{PROXY_LOGIN}"), BROWSER.to_owned()] {
        let form = server.answer(&format!("GET {link}"), &headers, "").await;
        assert!(form.starts_with("HTTP/1.1 403 "), "{form}");
        assert!(form.contains("name=\"key\""), "{form}");
        assert!(form.contains("content-security-policy"), "{form}");
        assert!(!form.contains("www-authenticate"), "{form}");
        assert!(!form.contains("wrong"), "{form}");

        let wrong = server
            .answer(&format!("POST {link}"), &headers, "key=a")
            .await;
        assert!(
            wrong.contains("location: ?queue=mail&wrong-key=true\r\n"),
            "{wrong}"
        );
        assert!(!wrong.contains("set-cookie"), "{wrong}");
        let again = format!("{link}&wrong-key=true");
        let form = server.answer(&format!("GET {again}"), &headers, "").await;
        assert!(form.contains("The key is wrong."), "{form}");

        let post = format!("POST {again}");
        let right = server.answer(&post, &headers, "key=a%2Bb").await;
        assert!(right.contains(&format!("location: {link}\r\n")), "{right}");
        assert!(right.contains("set-cookie: cabloy-key="), "{right}");
    }
    let chinese = format!("{BROWSER}accept-language: zh-CN\r\n");
    assert!(server.answer("GET /", &chinese, "").await.contains("登录"));
}

#[tokio::test]
async fn a_script_is_asked_for_the_key_as_a_password_and_nobody_may_post() {
    let server = Server::start().await;
    let refusal = server.answer("GET /", "accept: */*\r\n", "").await;
    assert!(refusal.starts_with("HTTP/1.1 401 "), "{refusal}");
    assert!(refusal.contains("www-authenticate: Basic"), "{refusal}");
    assert!(refusal.ends_with("\r\n\r\n"), "{refusal}");

    let signed_in = format!("{BROWSER}cookie: {}\r\n", server.cookie().await);
    let post = server.answer("POST /shop/ask", &signed_in, "do=run").await;
    assert!(post.starts_with("HTTP/1.1 405 "), "{post}");
}

#[tokio::test]
async fn chinese_and_large_cookies_of_other_apps_lock_nobody_out() {
    let server = Server::start().await;
    let own = server.cookie().await;
    let large = format!("token={}", "x".repeat(30_000));
    for other in ["user=小梅", &large] {
        let cookies = format!("cookie: {other}; {own}\r\n");
        let answer = server.answer("GET /assets/app.css", &cookies, "").await;
        assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    }
}

#[tokio::test]
async fn a_head_past_the_limit_is_refused() {
    let header = format!("x: {}\r\n", "x".repeat(3 * LIMITS.head));
    let server = Server::start().await;
    let answer = server.answer("GET /healthz", &header, "").await;
    assert!(!answer.ends_with("ok\n"), "{answer}");
}

#[tokio::test(start_paused = true)]
async fn an_unfinished_head_or_form_is_closed() {
    let server = Server::start().await;
    for unfinished in [
        "GET / HTTP/1.1\r\nAccept: x",
        "POST / HTTP/1.1\r\ncontent-length: 9\r\n\r\nkey",
    ] {
        let stream = server.send(unfinished).await;
        // A paused clock jumps to the next timer while bytes are on their way, so take short steps.
        let ten_minutes = async {
            for _ in 0..600 {
                sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::select! {
            answer = until_closed(stream) => assert_eq!(answer, ""),
            () = ten_minutes => panic!("still open: {unfinished}"),
        }
    }
}
