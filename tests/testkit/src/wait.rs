//! Waits for conditions. Each wait has a timeout, and its error names the condition.

use std::fmt::Display;
use std::thread;
use std::time::{Duration, Instant};

/// Minimum interval between two polls.
const INTERVAL: Duration = Duration::from_millis(50);

/// Maximum interval between two polls.
const MAX_INTERVAL: Duration = Duration::from_millis(500);

/// Result of a poll: a `bool`, an `Option`, or a `Result` whose error says what is missing.
pub trait Probe {
    /// The value when the condition is true.
    type Value;

    /// Returns the value, or what is missing.
    ///
    /// # Errors
    /// The condition is not true yet.
    fn seen(self) -> Result<Self::Value, String>;
}

impl Probe for bool {
    type Value = ();

    fn seen(self) -> Result<(), String> {
        self.then_some(()).seen()
    }
}

impl<T> Probe for Option<T> {
    type Value = T;

    fn seen(self) -> Result<T, String> {
        self.ok_or_else(String::new)
    }
}

impl<T, E: Display> Probe for Result<T, E> {
    type Value = T;

    fn seen(self) -> Result<T, String> {
        self.map_err(|error| format!("{error:#}"))
    }
}

/// Error: a condition did not become true in time.
#[derive(Debug)]
pub struct TimedOut {
    what: String,
    timeout: Duration,
    last: String,
}

impl Display for TimedOut {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "waited {:?} for {}", self.timeout, self.what)?;
        if self.last.is_empty() {
            return Ok(());
        }
        write!(f, ", and last saw: {}", self.last)
    }
}

impl std::error::Error for TimedOut {}

/// Polls `look` until its condition is true, and returns the value.
///
/// # Errors
/// The condition was not true within `timeout`. A poll that hangs counts as false.
pub async fn try_until<F, R>(
    what: &str,
    timeout: Duration,
    mut look: F,
) -> Result<R::Value, TimedOut>
where
    F: AsyncFnMut() -> R,
    R: Probe,
{
    let deadline = tokio::time::Instant::now() + timeout;
    let mut last = "nothing: the first look did not return".to_owned();
    loop {
        let started = Instant::now();
        let looked = tokio::time::timeout_at(deadline, look()).await;
        match looked.map(Probe::seen) {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(missing)) => last = missing,
            Err(_) => {}
        }
        // An expensive poll, such as kubectl, must not take the processor from the programs that the test waits for.
        let interval = (2 * started.elapsed()).clamp(INTERVAL, MAX_INTERVAL);
        if tokio::time::Instant::now() + interval >= deadline {
            return Err(TimedOut {
                what: what.to_owned(),
                timeout,
                last,
            });
        }
        tokio::time::sleep(interval).await;
    }
}

/// Waits as [`try_until`] does, for tests.
///
/// # Panics
/// The condition was not true within `timeout`. The message names it, and the last result.
pub async fn until<F, R>(what: &str, timeout: Duration, look: F) -> R::Value
where
    F: AsyncFnMut() -> R,
    R: Probe,
{
    match try_until(what, timeout, look).await {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}

/// Waits as [`try_until`] does, without async code.
///
/// # Errors
/// The condition was not true within `timeout`.
pub fn try_until_blocking<R: Probe>(
    what: &str,
    timeout: Duration,
    mut look: impl FnMut() -> R,
) -> Result<R::Value, TimedOut> {
    let deadline = Instant::now() + timeout;
    loop {
        match look().seen() {
            Ok(value) => return Ok(value),
            Err(last) if Instant::now() + INTERVAL >= deadline => {
                return Err(TimedOut {
                    what: what.to_owned(),
                    timeout,
                    last,
                });
            }
            Err(_) => thread::sleep(INTERVAL),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT_TIMEOUT: Duration = Duration::from_millis(200);

    #[tokio::test]
    async fn it_returns_what_was_seen_at_last() {
        let mut looks = 0;
        let seen = until("the third poll", Duration::from_secs(30), async || {
            looks += 1;
            (looks == 3).then_some(looks)
        })
        .await;
        assert_eq!(seen, 3);
    }

    #[tokio::test]
    async fn it_says_for_what_it_waited_and_what_it_saw() {
        let missed = try_until("rain", SHORT_TIMEOUT, async || Err::<(), _>("sun")).await;
        assert_eq!(
            missed.expect_err("no rain").to_string(),
            "waited 200ms for rain, and last saw: sun"
        );
    }

    #[tokio::test]
    async fn a_probe_that_hangs_has_a_timeout() {
        let missed = try_until("an end", SHORT_TIMEOUT, async || {
            std::future::pending::<bool>().await
        })
        .await;
        assert!(
            missed
                .expect_err("no end")
                .to_string()
                .ends_with("the first look did not return")
        );
    }
}
