//! Measures how long the machine stalled. Tests with limits in milliseconds subtract this time, because other programs
//! may use the machine too.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime};

/// Duration of each sleep.
const WAIT: Duration = Duration::from_millis(1);

/// Maximum delay of a sleep on an idle machine.
const USUAL: Duration = Duration::from_millis(1);

/// Measures how long the whole machine or some processes stalled.
///
/// A thread sleeps for a millisecond again and again, and records each sleep that took longer. The kernel reports how
/// long the processes waited for a processor.
#[derive(Debug)]
pub struct StallMonitor {
    ended: Arc<AtomicBool>,
    thread: JoinHandle<Vec<Late>>,
    /// The processes, and how long each had waited before.
    processes: Vec<(u32, Duration)>,
}

/// A sleep that ended late.
#[derive(Clone, Copy, Debug)]
struct Late {
    /// Time at which it should have ended.
    due: SystemTime,
    /// Time at which it ended.
    end: SystemTime,
}

impl StallMonitor {
    /// Starts the measurement.
    #[must_use]
    pub fn watch(processes: impl IntoIterator<Item = u32>) -> Self {
        let ended = Arc::new(AtomicBool::new(false));
        let thread = thread::spawn({
            let ended = Arc::clone(&ended);
            move || measure(&ended)
        });
        let processes = processes
            .into_iter()
            .map(|process| (process, queued(process)))
            .collect();
        Self {
            ended,
            thread,
            processes,
        }
    }

    /// Ends the measurement. Returns how long the machine and the processes have stalled since the start.
    ///
    /// # Panics
    /// The thread panicked.
    #[must_use]
    pub fn finish(self) -> Duration {
        self.between(SystemTime::UNIX_EPOCH, SystemTime::now())
    }

    /// Ends the measurement. Returns how long the machine stalled between `from` and `to`, plus the time for which the
    /// processes have waited since the start.
    ///
    /// # Panics
    /// The thread panicked.
    #[must_use]
    pub fn between(self, from: SystemTime, to: SystemTime) -> Duration {
        let waited: Duration = self
            .processes
            .iter()
            .map(|(process, before)| queued(*process).saturating_sub(*before))
            .sum();
        self.ended.store(true, Ordering::Relaxed);
        let late = self
            .thread
            .join()
            .unwrap_or_else(|error| std::panic::resume_unwind(error));
        let still = late.iter().map(|late| {
            late.end
                .min(to)
                .duration_since(late.due.max(from))
                .unwrap_or_default()
        });
        waited + still.sum::<Duration>()
    }
}

/// Returns how long the threads of a process have waited for a processor so far. Zero if the process has ended.
#[must_use]
pub fn queued(process: u32) -> Duration {
    let nanoseconds = fs::read_dir(format!("/proc/{process}/task"))
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|thread| {
            let text = fs::read_to_string(thread.path().join("schedstat")).ok()?;
            text.split_whitespace().nth(1)?.parse::<u64>().ok()
        });
    Duration::from_nanos(nanoseconds.sum())
}

fn measure(ended: &AtomicBool) -> Vec<Late> {
    let mut all = Vec::new();
    while !ended.load(Ordering::Relaxed) {
        let due = SystemTime::now() + WAIT;
        thread::sleep(WAIT);
        let end = SystemTime::now();
        if end > due + USUAL {
            all.push(Late { due, end });
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    fn late_waits_count_as_far_as_they_are_in_between() {
        let at = |ms: u64| SystemTime::UNIX_EPOCH + Duration::from_millis(ms);
        let late = vec![
            Late {
                due: at(10),
                end: at(20),
            },
            Late {
                due: at(30),
                end: at(35),
            },
        ];
        let between = |from: u64, to: u64| {
            let ended = Arc::default();
            let late = late.clone();
            StallMonitor {
                ended,
                thread: thread::spawn(move || late),
                processes: vec![],
            }
            .between(at(from), at(to))
            .as_millis()
        };
        assert_eq!(between(0, 100), 15);
        assert_eq!(between(15, 32), 7);
        assert_eq!(between(21, 29), 0);
    }

    #[test]
    fn a_process_waits_while_others_run() {
        let process = std::process::id();
        let before = queued(process);
        let enough = before + Duration::from_millis(50);
        let deadline = Instant::now() + Duration::from_secs(20);
        let threads = 4 * thread::available_parallelism().unwrap().get();
        // There are more threads than processors, so some always wait. Measure while they run, because the kernel
        // forgets the waits of threads that have ended.
        let seen = AtomicBool::new(false);
        thread::scope(|scope| {
            for _ in 0..threads {
                scope.spawn(|| {
                    while !seen.load(Ordering::Relaxed) && Instant::now() < deadline {
                        seen.fetch_or(queued(process) >= enough, Ordering::Relaxed);
                    }
                });
            }
        });
        assert!(seen.into_inner());
        assert_eq!(queued(u32::MAX), Duration::ZERO);
    }
}
