//! Reads the text of a cron expression.
//!
//! The parser knows only the *strict* syntax. [`parse`] rewrites the other forms, and stored hashes cover its output.

use croner::parser::{CronParser, Seconds, Year};

/// Macros with their expressions.
const MACROS: [(&str, &str); 10] = [
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
    ("@monthly", "0 0 1 * *"),
    ("@weekly", "0 0 * * 0"),
    ("@daily", "0 0 * * *"),
    ("@weekdays", "0 0 * * 1-5"),
    ("@weekends", "0 0 * * 0,6"),
    ("@hourly", "0 * * * *"),
    ("@minutely", "* * * * *"),
    ("@secondly", "* * * * * *"),
];

const MONTHS: [&str; 12] = [
    "JANUARY",
    "FEBRUARY",
    "MARCH",
    "APRIL",
    "MAY",
    "JUNE",
    "JULY",
    "AUGUST",
    "SEPTEMBER",
    "OCTOBER",
    "NOVEMBER",
    "DECEMBER",
];

const DAYS: [&str; 7] = [
    "SUNDAY",
    "MONDAY",
    "TUESDAY",
    "WEDNESDAY",
    "THURSDAY",
    "FRIDAY",
    "SATURDAY",
];

/// Field of an expression.
pub(super) struct Field {
    pub name: &'static str,
    /// Lowest value.
    first: u16,
    /// Number of different values.
    pub count: u16,
    /// Names of the values.
    names: &'static [&'static str],
    /// Example of valid values.
    example: &'static str,
}

const fn field(name: &'static str, first: u16, count: u16, example: &'static str) -> Field {
    Field {
        name,
        first,
        count,
        names: &[],
        example,
    }
}

/// All fields, seconds first.
pub(super) const FIELDS: [Field; 6] = [
    field("second", 0, 60, "0 to 59"),
    field("minute", 0, 60, "0 to 59"),
    field("hour", 0, 24, "0 to 23"),
    field("day of the month", 1, 31, "1 to 31, L, LW or 15W"),
    Field {
        names: &MONTHS,
        ..field("month", 1, 12, "1 to 12 or JAN to DEC")
    },
    Field {
        names: &DAYS,
        ..field("weekday", 0, 7, "0 to 7, SUN to SAT, FRI#2 or FRIL")
    },
];

// Positions in `FIELDS`. Functions take such a position as `kind`.
pub(super) const DAY: usize = 3;
pub(super) const WEEKDAY: usize = 5;

/// Returns the six fields as they are written, seconds first.
pub(super) fn split(expression: &str) -> Result<[&str; 6], String> {
    let expression = expression.trim();
    let fields = match MACROS.iter().find(|(name, _)| *name == expression) {
        Some((_, fields)) => fields,
        None if expression.starts_with('@') => {
            let names = MACROS.map(|(name, _)| name).join(", ");
            return Err(format!("there is no such macro: write one of {names}"));
        }
        None => expression,
    };
    let mut fields: Vec<_> = fields.split_whitespace().collect();
    if fields.len() == 5 {
        fields.insert(0, "0");
    }
    let count = fields.len();
    fields.try_into().map_err(|_| {
        format!(
            "it has {count} fields: write 5, or 6 with seconds first, or a macro such as @daily"
        )
    })
}

/// Parses the strict syntax.
fn parse_strict(fields: [&str; 6]) -> Option<croner::Cron> {
    let mut plain = Vec::new();
    for (kind, field) in fields.into_iter().enumerate() {
        let mut field = field.to_uppercase();
        if kind == WEEKDAY {
            // A range may end with Sunday as the last day of the week. A range from Sunday to Sunday is only Sunday.
            field = field
                .replace("SUN-SUN", "0")
                .replace("0-SUN", "0")
                .replace("-SUN", "-7");
        }
        let field = names_to_numbers(field, &FIELDS[kind]);
        if !field.split(',').all(|item| is_valid_item(item, kind)) {
            return None;
        }
        plain.push(field);
    }

    let parser = CronParser::builder()
        .seconds(Seconds::Required)
        .year(Year::Disallowed)
        .sloppy_ranges(true)
        .build();
    parser.parse(&plain.join(" ")).ok()
}

/// Replaces names of three letters by numbers.
fn names_to_numbers(mut text: String, field: &Field) -> String {
    for (number, name) in (field.first..).zip(field.names) {
        text = text.replace(&name[..3], &number.to_string());
    }
    text
}

/// Returns whether an item of a field is valid. `croner` accepts some invalid ones.
fn is_valid_item(item: &str, kind: usize) -> bool {
    if item.is_empty() || item.starts_with(['/', '+']) {
        return false;
    }

    let letters = item.bytes().filter(u8::is_ascii_alphabetic).count();
    match kind {
        // The only letters are those of `L`, `LW` and `15W`.
        DAY => letters == 0 || item == "L" || item == "LW" || (letters == 1 && item.ends_with('W')),
        // `5L` is the last Friday of the month.
        WEEKDAY if item.contains('L') => letters == 1 && item.len() == 2 && item.ends_with('L'),
        // `5#2`, the second Friday, takes no step.
        WEEKDAY => letters == 0 && !(item.contains('#') && item.contains('/')),
        _ => letters == 0,
    }
}

/// Rewrites long names, and ranges that pass the end of their field.
fn rewrite(text: &str, kind: usize) -> String {
    let field = &FIELDS[kind];
    let mut text = text.to_uppercase();
    for name in field.names {
        for length in (4..=name.len()).rev() {
            text = text.replace(&name[..length], &name[..3]);
        }
    }
    text.split(',')
        .map(|item| expand_wrapping_range(item, kind).unwrap_or_else(|| item.to_owned()))
        .collect::<Vec<_>>()
        .join(",")
}

/// Lists the values of a range such as `22-6`. Returns `None` for other items.
fn expand_wrapping_range(item: &str, kind: usize) -> Option<String> {
    let field @ Field { first, count, .. } = &FIELDS[kind];
    let number = |text: &str| {
        // `parse` alone would accept a plus sign.
        if !text.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        text.parse::<u16>().ok()
    };
    let item = names_to_numbers(item.to_owned(), field);
    let (range, step) = item.split_once('/').unwrap_or((&item, "1"));
    let (start, end) = range.split_once('-')?;
    let start = number(start)?;
    let end = number(end)?;
    let step = number(step)?;

    // Weekdays have one more value than days, because both 0 and 7 are Sunday.
    let last = if kind == WEEKDAY {
        first + count
    } else {
        first + count - 1
    };
    let wraps = *first <= end && end < start && start <= last;
    // Months differ in length, so a step across their end has no single meaning.
    let has_meaning = step == 1 || (step > 1 && kind != DAY);
    if !wraps || !has_meaning {
        return None;
    }

    let values: Vec<_> = (start..=end + count)
        .step_by(step.into())
        .map(|value| ((value - first) % count + first).to_string())
        .collect();
    Some(values.join(","))
}

/// Parses an expression. Also returns it in the strict syntax.
pub(super) fn parse(expression: &str) -> Result<(croner::Cron, String), String> {
    let name = expression.trim().to_lowercase();
    let name = if name == "@midnight" { "@daily" } else { &name };
    let is_other_name = name.starts_with('@') && name != expression.trim();
    let expression = if is_other_name { name } else { expression };

    let written = split(expression)?;
    if let Some(cron) = parse_strict(written) {
        return Ok((cron, expression.to_owned()));
    }

    let fields: [_; 6] = std::array::from_fn(|kind| rewrite(written[kind], kind));
    let fields = fields.each_ref().map(String::as_str);
    let cron = parse_strict(fields).ok_or_else(|| {
        // Finds the field for the message: the first one that is invalid even if all others are `*`.
        let is_invalid = |kind: &usize| {
            let mut alone = ["*"; 6];
            alone[*kind] = fields[*kind];
            parse_strict(alone).is_none()
        };
        let kind = (0..6).find(is_invalid).unwrap_or_default();
        let Field { name, example, .. } = FIELDS[kind];
        let text = written[kind];
        format!("{text:?} is no {name}: write {example}, or *, or a list, range or step of them")
    })?;
    Ok((cron, fields.join(" ")))
}
