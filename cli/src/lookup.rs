//! Finds what a person has named, or says what they may have meant.

use cabloy_model::task_id::TaskId;

use crate::exit_code::Failure;

/// Returns the item called `name`.
pub fn find<'a, T>(
    kind: &str,
    items: impl Iterator<Item = (&'a str, T)>,
    name: &str,
) -> Result<T, Failure> {
    let mut names = Vec::new();
    for (known, item) in items {
        if known == name {
            return Ok(item);
        }
        names.push(known);
    }
    Err(Failure::Usage(if names.is_empty() {
        format!("the app has no {kind}")
    } else {
        let instead = cabloy_plan::instead(name, names);
        format!("there is no {kind} {name:?}: {instead}")
    }))
}

/// Returns the schedule called `name`, or all its shards. The list is never empty.
pub fn select<'a, T>(
    items: impl Iterator<Item = (&'a str, T)>,
    name: &str,
) -> Result<Vec<T>, Failure> {
    let (found, others): (Vec<_>, Vec<_>) =
        items.partition(|(known, _)| TaskId::parse(name).includes(known));
    if found.is_empty() {
        // Shards are listed only for a person who has asked for one.
        let is_meant = |known: &str| TaskId::parse(known).name() == TaskId::parse(name).name();
        let mut names: Vec<_> = others
            .iter()
            .map(|(known, _)| {
                if is_meant(known) {
                    *known
                } else {
                    TaskId::parse(known).name()
                }
            })
            .collect();
        names.dedup();
        find("schedule", names.into_iter().map(|known| (known, ())), name)?;
    }
    Ok(found.into_iter().map(|(_, item)| item).collect())
}
