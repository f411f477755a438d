//! Does one step for many queues at once.
//!
//! An app may have thousands of tenants, and its Redis may be 30 ms away. A loop that awaits each answer would take
//! minutes. Clones of a connection share its socket, so the commands of many steps travel together.

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use redis::RedisResult;

use super::dial::Connection;

/// Maximum number of steps that wait for Redis. Their replies may arrive together, so each should be small.
const MAX_STEPS: usize = 500;

/// Runs the steps, and yields their results in their order. A dropped stream starts no more steps.
pub(crate) fn run<'a, Step>(
    steps: impl IntoIterator<Item = Step, IntoIter: Send + 'a>,
) -> BoxStream<'a, Step::Output>
where
    Step: Future<Output: Send> + Send + 'a,
{
    stream::iter(steps).buffered(MAX_STEPS).boxed()
}

/// Does [`run`] with one step for each item. Each step gets its own clone of the connection.
pub(crate) fn each<'a, Item, Step, T>(
    connection: &Connection,
    items: impl IntoIterator<Item = Item, IntoIter: Send + 'a>,
    mut step: impl FnMut(Connection, Item) -> Step + Send + 'a,
) -> BoxStream<'a, RedisResult<T>>
where
    Step: Future<Output = RedisResult<T>> + Send + 'a,
    T: Send + 'a,
{
    let connection = connection.clone();
    let items = items.into_iter();
    run(items.map(move |item| step(connection.clone(), item)))
}

/// Collects the results of [`each`], up to the first error.
pub(crate) fn all<'a, Item, Step, T>(
    connection: &Connection,
    items: impl IntoIterator<Item = Item, IntoIter: Send + 'a>,
    step: impl FnMut(Connection, Item) -> Step + Send + 'a,
) -> BoxFuture<'a, RedisResult<Vec<T>>>
where
    Step: Future<Output = RedisResult<T>> + Send + 'a,
    T: Send + 'a,
{
    each(connection, items, step).try_collect().boxed()
}
