//! A schedule with its shards, as people see it. It counts once, and has the state of its worst shard.

use crate::schedule_state::Health;
use cabloy_model::task_id::TaskId;

/// Shard, or schedule without shards, whose state has been evaluated.
pub trait Evaluated {
    /// Returns the name under which agents run it.
    fn name(&self) -> &str;
    /// Returns its state.
    fn health(&self) -> Health;
}

/// Schedule with its shards. A filtered list may have only some of them.
#[derive(Debug)]
pub struct ScheduleView<'a, T> {
    /// Name of the schedule, or of the only shard.
    pub name: &'a str,
    /// The shards, or the schedule itself if it has none.
    pub shards: &'a [T],
    /// First shard with the worst state.
    pub worst: &'a T,
}

impl<'a, T: Evaluated> ScheduleView<'a, T> {
    /// Groups a list in which the shards of a schedule follow each other.
    pub fn all(list: &'a [T]) -> impl Iterator<Item = Self> {
        let is_same_schedule = |one: &T, next: &T| {
            let task = TaskId::parse(one.name());
            task.shard().is_some() && task.whole().includes(next.name())
        };
        list.chunk_by(is_same_schedule).map(Self::of)
    }

    /// Returns the schedule or the single shard called `name`.
    pub fn named(all: &'a [T], name: &str) -> Option<Self> {
        let is_included = |shard: &T| TaskId::parse(name).includes(shard.name());
        let first = all.iter().position(is_included)?;
        let last = all.iter().rposition(is_included)?;
        Some(Self::of(&all[first..=last]))
    }

    fn of(shards: &'a [T]) -> Self {
        // `Ok` ranks last. `Health` declares its other states with the worst first.
        let rank = |shard: &&T| (shard.health() == Health::Ok, shard.health());
        let worst = shards.iter().min_by_key(rank).unwrap_or(&shards[0]);
        let name = match shards {
            [only] => only.name(),
            _ => TaskId::parse(worst.name()).name(),
        };
        Self {
            name,
            shards,
            worst,
        }
    }

    /// Returns the number of shards in this state and the number of all. `None` unless there are several.
    #[must_use]
    pub fn count(&self, health: Health) -> Option<(usize, usize)> {
        let total = TaskId::parse(self.worst.name()).shard()?.total;
        let same = self.shards.iter().filter(|shard| shard.health() == health);
        (self.shards.len() > 1).then(|| (same.count(), total as usize))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Evaluated for (&str, Health) {
        fn name(&self) -> &str {
            self.0
        }

        fn health(&self) -> Health {
            self.1
        }
    }

    const LIST: [(&str, Health); 7] = [
        ("mail", Health::Ok),
        ("pay.0of4", Health::Ok),
        ("pay.1of4", Health::Running),
        ("pay.2of4", Health::Failed),
        ("pay.3of4", Health::Failed),
        ("ship.0of2", Health::Ok),
        ("ship.1of2", Health::Running),
    ];

    #[test]
    fn a_schedule_counts_once_and_has_the_state_of_its_first_worst_shard() {
        let views = ScheduleView::all(&LIST).map(|view| (view.name, view.worst.0));
        assert_eq!(
            views.collect::<Vec<_>>(),
            [("mail", "mail"), ("pay", "pay.2of4"), ("ship", "ship.1of2")]
        );
    }

    #[test]
    fn a_name_selects_a_schedule_with_its_shards_or_one_shard() {
        for (name, shards) in [("mail", 0..1), ("pay", 1..5), ("pay.1of4", 2..3)] {
            let view = ScheduleView::named(&LIST, name).unwrap();
            assert_eq!((view.name, view.shards), (name, &LIST[shards]));
        }
        assert!(ScheduleView::named(&LIST, "pa").is_none());
    }

    #[test]
    fn several_shards_are_counted_against_all_also_in_a_filtered_list() {
        let failed = |list, name| ScheduleView::named(list, name)?.count(Health::Failed);
        assert_eq!(failed(&LIST[..], "pay"), Some((2, 4)));
        assert_eq!(failed(&LIST[..4], "pay"), Some((1, 4)));
        assert_eq!(failed(&LIST[..], "pay.2of4"), None);
        assert_eq!(failed(&LIST[..], "mail"), None);
    }
}
