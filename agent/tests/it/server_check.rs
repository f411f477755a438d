//! An edit passes its test only if the role can work on the new server.

use std::net::SocketAddr;
use std::time::Duration;

use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::{require, wait};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::harness::Stage;

/// Returns the error of an edit that gives `role` this server. Role queue is on the stage's master.
async fn test_edit(stage: &Stage, role: &str, server: SocketAddr) -> Option<String> {
    let client = |server: SocketAddr| json!({"host": "127.0.0.1", "port": server.port(), "db": 0});
    stage.files.role("queue", &client(stage.redis[0].addr()));
    let connection = json!({"role": role, "client": client(server)});
    stage.files.edit(|file| {
        file["unproved"] = json!([{"connection": connection, "blocks": "Edit", "prefix": "shop:"}]);
    });
    let agent = stage.agent(&format!("{role}-{}", server.port())).start();
    let status = agent
        .until("a test", |status| !status.connection_tests.is_empty())
        .await;
    Some(
        status
            .connection_tests
            .into_values()
            .next()?
            .error?
            .message
            .to_string(),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn only_roles_with_scripts_need_them() {
    let stage = Stage::new(1);
    let new = Redis::start();
    let () = new.run(&["ACL", "SETUSER", "default", "-@scripting"]);
    let error = test_edit(&stage, "queue", new.addr()).await.unwrap();
    assert!(error.contains("+eval"), "{error}");
    assert_eq!(test_edit(&stage, "cache", new.addr()).await, None);
}

/// Passes each command on, except for scripts.
async fn proxy_of_cluster(listener: TcpListener, server: SocketAddr) {
    let mut connections = JoinSet::new();
    while let Ok((mut client, _)) = listener.accept().await {
        connections.spawn(async move {
            let mut server = TcpStream::connect(server).await?;
            let mut request = [0; 4_096];
            let mut reply = [0; 4_096];
            loop {
                tokio::select! {
                    length = client.read(&mut request) => match &request[..length?] {
                        [] => return std::io::Result::Ok(()),
                        script if script.windows(4).any(|word| word == b"EVAL") => {
                            client.write_all(b"-CROSSSLOT Keys in request don't hash to the same slot\r\n").await?;
                        }
                        other => server.write_all(other).await?,
                    },
                    length = server.read(&mut reply) => client.write_all(&reply[..length?]).await?,
                }
            }
        });
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_behind_a_proxy_is_refused() {
    let stage = Stage::new(1);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::select! {
        error = test_edit(&stage, "queue", address) => assert!(error.unwrap().contains("part of a Redis Cluster")),
        () = proxy_of_cluster(listener, stage.redis[0].addr()) => panic!("the proxy has ended"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_over_several_servers_is_refused_also_if_most_connections_work() {
    let stage = Stage::new(1);
    let master = Redis::start();
    let other = Redis::start();
    let error_of = async |lucky: usize| {
        let service = Proxy::start(master.addr(), Duration::ZERO).await;
        service.balance(&[vec![master.addr(); lucky], vec![other.addr()]].concat());
        test_edit(&stage, "cache", service.addr()).await.unwrap()
    };
    assert!(error_of(2).await.contains("several servers answer"));
    other.replicate(&master);
    assert!(
        error_of(20)
            .await
            .contains("some connections reach a replica")
    );
    assert_eq!(test_edit(&stage, "cache", master.addr()).await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_is_refused_while_its_replica_still_synchronizes() {
    let stage = Stage::new(1);
    let master = Redis::builder()
        .setting("repl-diskless-sync", "yes")
        .setting("repl-diskless-sync-delay", "3600")
        .start();
    let replica = Redis::start();
    let () = replica.run(&["REPLICAOF", "127.0.0.1", &master.addr().port().to_string()]);
    wait::until("a waiting replica", Duration::from_secs(20), async || {
        let info: String = master.run(&["INFO", "replication"]);
        info.contains("state=wait_bgsave")
    })
    .await;
    let service = Proxy::start(master.addr(), Duration::ZERO).await;
    service.balance(&[vec![master.addr(); 20], vec![replica.addr()]].concat());
    let error = test_edit(&stage, "cache", service.addr()).await.unwrap();
    assert!(error.contains("reach a replica"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn eviction_stops_only_an_edit_that_brings_lasting_data_to_the_server() {
    let evicting = || {
        Redis::builder()
            .setting("maxmemory-policy", "allkeys-lru")
            .start()
    };
    let stage = Stage::with(vec![evicting()]);
    let new = evicting();
    for role in ["queue", "auth"] {
        let error = test_edit(&stage, role, new.addr()).await.unwrap();
        assert!(
            error.contains("allkeys-lru: set it to noeviction"),
            "{error}"
        );
    }
    assert_eq!(test_edit(&stage, "cache", new.addr()).await, None);
    assert_eq!(
        test_edit(&stage, "queue", stage.redis[0].addr()).await,
        None
    );
    // Vona keeps its sign-ins there.
    stage
        .files
        .edit(|file| file["app"]["framework"] = json!("vona"));
    assert!(test_edit(&stage, "cache", new.addr()).await.is_some());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn redis_5_can_have_the_queues_of_vona_and_is_named_as_too_old_for_its_caches() {
    let stage = Stage::new(1);
    let old = Redis::builder()
        .binary(require!(Version::V5_0.program()))
        .start();
    stage
        .files
        .edit(|file| file["app"]["framework"] = json!("vona"));
    assert_eq!(test_edit(&stage, "queue", old.addr()).await, None);
    let error = test_edit(&stage, "model", old.addr()).await.unwrap();
    assert!(
        error.ends_with("it is Redis 5.0, which is too old: use version 6.2 or later"),
        "{error}"
    );
}
