use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

use super::*;

/// Posts with these keys, in which `SERVER` gives this answer. Returns the head of its request, and the error.
async fn posted(keys: &[(&str, &str)], answer: &str) -> (String, String) {
    let dir = tempfile::tempdir().unwrap();
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let place = server.local_addr().unwrap().to_string();
    for (key, text) in keys {
        std::fs::write(
            dir.path().join(format!("ops.{key}")),
            text.replace("SERVER", &place),
        )
        .unwrap();
    }
    let mut head = String::new();
    let serve = async {
        // After a refused tunnel, the client asks for the status.
        for _ in 0..2 {
            let mut stream = BufReader::new(server.accept().await.unwrap().0);
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            stream
                .write_all(format!("HTTP/1.1 {answer}").as_bytes())
                .await
                .unwrap();
        }
        std::future::pending().await
    };
    let receiver = serde_json::from_str(r#"{"name": "ops", "type": "Webhook"}"#).unwrap();
    let destination = Destination::read(dir.path(), None, "ops").unwrap();
    let sent = tokio::select! { sent = destination.post(&receiver, Message::default()) => sent, never = serve => never };
    (
        head,
        sent.err()
            .map_or_default(|error| error.to_string().replace(&place, "SERVER")),
    )
}

#[tokio::test]
async fn a_receiver_gets_login_and_headers_and_its_refusal_shows_neither() {
    let keys = [
        ("url", "http://ops:p%40ss@SERVER/hook"),
        ("headers", "\u{feff}X-Key: sesame\r\n\r\nX-Team: night\r\n"),
    ];
    let (head, error) = posted(
        &keys,
        "400 Bad Request\r\n\r\n{\"description\":\"no chat /hook for p@ss or sesame\"}",
    )
    .await;
    for line in [
        "GET /hook HTTP/1.1",
        "authorization: Basic b3BzOnBAc3M=",
        "x-key: sesame",
        "x-team: night",
    ] {
        assert!(head.lines().any(|sent| sent == line), "{head}");
    }
    assert_eq!(
        error,
        "Webhook answers 400 Bad Request no chat [secret] for [secret] or [secret]"
    );
}

#[tokio::test]
async fn a_proxy_gets_its_login_and_no_error_shows_it() {
    for (url, start) in [
        ("http://127.0.0.1:1/a", "GET http://127.0.0.1:1/a "),
        ("https://127.0.0.1:1/a", "CONNECT 127.0.0.1:1 "),
    ] {
        let (head, error) = posted(
            &[("url", url), ("proxy", "http://ops:p%40ss@SERVER")],
            "407 No\r\n\r\n",
        )
        .await;
        assert!(
            head.split_terminator("\r\n\r\n")
                .all(|head| head.starts_with(start) && head.contains("Basic b3BzOnBAc3M="))
                && !head.is_empty(),
            "{head}"
        );
        assert!(
            error.to_lowercase().contains("proxy auth") && !error.contains("p%40"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn the_refusal_of_a_proxy_shows_its_status_and_no_login_that_it_repeats() {
    let proxy = ("proxy", "http://ops:p%40ss@SERVER");
    let answer = "403 No\r\n\r\nProxy-Authorization: Basic b3BzOnBAc3M=";
    for url in ["http://127.0.0.1:1/a", "https://127.0.0.1:1/a"] {
        let (_, error) = posted(&[("url", url), proxy], answer).await;
        assert!(
            error.contains("403") && !error.contains("b3BzOn"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn an_error_names_the_key_to_correct() {
    for (key, text, said) in [
        (
            "headers",
            "A: b\nBearer sesame",
            "line 2 of ops.headers is invalid",
        ),
        (
            "headers",
            "Content-Length: 1",
            "line 1 of ops.headers is invalid",
        ),
        ("proxy", "socks5://sesame@SERVER", "ops.proxy is invalid"),
        (
            "proxy",
            "",
            "301 Moved Permanently, to https://new.test: write the new address in key ops.url",
        ),
    ] {
        let (_, error) = posted(
            &[("url", "http://SERVER/"), (key, text)],
            "301 No\r\nlocation: https://new.test/sesame\r\n\r\n",
        )
        .await;
        assert!(error.contains(said) && !error.contains("sesame"), "{error}");
    }
}

#[test]
fn the_value_of_a_header_may_be_chinese() {
    let (name, value) = parse_header("X-Team: 运维").unwrap();
    assert_eq!(name, "x-team");
    assert_eq!(value.as_bytes(), "运维".as_bytes());
}
