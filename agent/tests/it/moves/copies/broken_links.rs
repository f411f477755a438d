//! Tests that a copy stays exact if its connection breaks between two commands.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use cabloy_testkit::wait;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::{BIG, keys};
use crate::harness::SOON;
use crate::moves::{World, client, reported};

const KEY: &str = "auth_shop:cart";

/// Returns the port of a link to the new server. It closes instead of passing a request on whenever `breaks` says so.
async fn link(world: &World, breaks: impl Fn() -> bool + Send + Sync + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (port, target) = (listener.local_addr().unwrap().port(), world.new.addr());
    let breaks = Arc::new(breaks);
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let breaks = Arc::clone(&breaks);
            tokio::spawn(async move { relay(near, target, &*breaks).await });
        }
    });
    port
}

async fn relay(near: TcpStream, target: SocketAddr, breaks: impl Fn() -> bool) -> io::Result<()> {
    let (mut requests, mut answers) = near.into_split();
    let (mut replies, mut far) = TcpStream::connect(target).await?.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut replies, &mut answers).await });
    let mut buffer = vec![0; 65_536];
    while let count @ 1.. = requests.read(&mut buffer).await?
        && !breaks()
    {
        far.write_all(&buffer[..count]).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_big_key_that_is_deleted_and_set_again_comes_back_although_the_link_breaks_in_between() {
    let world = Arc::new(World::new("cabloy4", keys()));
    let fill = |world: &World| {
        let script = format!("for i = 1, {BIG} do redis.call('HSET', KEYS[1], i, 'a') end");
        let () = world.old.run(&["EVAL", &script, "1", KEY]);
    };
    let awaits_deletion = Arc::new(AtomicBool::new(false));
    let after_deletion = {
        let (world, awaits_deletion) = (Arc::clone(&world), Arc::clone(&awaits_deletion));
        move || {
            let breaks = !world.new.run::<bool>(&["EXISTS", KEY])
                && awaits_deletion.swap(false, Ordering::SeqCst);
            if breaks {
                fill(&world);
            }
            breaks
        }
    };
    let port = link(&world, after_deletion).await;

    fill(&world);
    world.edit_between(&client(world.old.addr().port()), &client(port), true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.moved == 1).await;
    awaits_deletion.store(true, Ordering::SeqCst);
    let () = world.old.run(&["DEL", KEY]);
    wait::until("a second copy", SOON, async || {
        !awaits_deletion.load(Ordering::SeqCst) && world.new.run::<u32>(&["HLEN", KEY]) == BIG
    })
    .await;
}
