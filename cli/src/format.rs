//! Formats times, durations and numbers for the terminal and the dashboard, and parses the times that users type.

pub mod cron;

use cabloy_model::message::Message;
use cabloy_model::syntax::duration::InvalidDuration;
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;

/// Name of a zone whose file does not show its name.
const UNNAMED_ZONE: &str = "local time";

/// Returns the time zone of this computer.
pub fn local_zone() -> TimeZone {
    match TimeZone::try_system() {
        // Debian calls UTC `Etc/UTC`, and people know the short name.
        Ok(zone) if zone.iana_name() != Some("Etc/UTC") => zone,
        _ => TimeZone::UTC,
    }
}

/// Returns the name of a zone, such as `Asia/Shanghai`.
pub fn zone_name(zone: &TimeZone) -> &str {
    zone.iana_name().unwrap_or(UNNAMED_ZONE)
}

/// Formats a time for people, with the name of its zone.
pub fn zoned(at: Timestamp, zone: &TimeZone) -> String {
    format!("{} {}", time(at, zone).replace('T', " "), zone_name(zone))
}

/// Formats a tick in the zone of its schedule, so that `--tick` reads it on a computer in the zone `local`.
pub fn tick(tick: Timestamp, zone: &TimeZone, local: &TimeZone) -> String {
    let text = time(tick, zone);
    if parse_time(&text, local) == Some(tick) {
        return text;
    }
    format!("{text}{}", tick.to_zoned(zone.clone()).strftime("%:z"))
}

/// Returns the sentence of a message, with our times in this zone. The app's text stays as it is.
pub fn in_zone(message: &Message, zone: &TimeZone) -> String {
    message.sentence_with(|at| zoned(at, zone))
}

/// Parses the value of `--timeout`.
pub fn parse_timeout(text: &str) -> Result<Duration, InvalidDuration> {
    // kubectl takes zero without a unit.
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    text.parse::<cabloy_model::syntax::duration::Duration>()
        .map(Duration::from)
}

/// Formats a time so that [`parse_time`] reads it.
pub fn time(time: Timestamp, zone: &TimeZone) -> String {
    let has_seconds = time.as_second() % 60 != 0;
    let format = if has_seconds {
        "%Y-%m-%dT%H:%M:%S"
    } else {
        "%Y-%m-%dT%H:%M"
    };
    time.to_zoned(zone.clone()).strftime(format).to_string()
}

/// Reads a time in this zone, such as `2026-12-17T03:00`, or with an offset, such as `2026-12-17T03:00:00Z`.
pub fn parse_time(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    text.parse::<Timestamp>().ok().or_else(|| {
        let local = text.parse::<jiff::civil::DateTime>().ok()?;
        Some(local.to_zoned(zone.clone()).ok()?.timestamp())
    })
}

/// Returns the time between two times in one unit, such as `7h`.
pub fn span(from: Timestamp, to: Timestamp) -> String {
    let seconds = Duration::try_from(to.duration_since(from)).map_or(0, |span| span.as_secs());
    match seconds {
        0..100 => format!("{seconds}s"),
        100..6_000 => format!("{}m", seconds / 60),
        6_000..172_800 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// Returns a duration in the units that people compare, such as `850ms`, `12.4s` or `3m05s`.
pub fn duration(ms: u64) -> String {
    let seconds = ms / 1_000;
    match ms {
        0..1_000 => format!("{ms}ms"),
        1_000..60_000 => format!("{seconds}.{}s", ms % 1_000 / 100),
        60_000..3_600_000 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        _ => format!("{}h{:02}m", seconds / 3_600, seconds % 3_600 / 60),
    }
}

/// Encodes a name for the path of a URL. Its slashes stay.
pub fn url_path(name: &str) -> String {
    let encode = |part: &str| form_urlencoded::byte_serialize(part.as_bytes()).collect::<String>();
    let parts: Vec<_> = name.split('/').map(encode).collect();
    // Only a query has a plus for a space.
    parts.join("/").replace('+', "%20")
}

/// Returns a number with commas between its thousands.
pub fn number(value: u64) -> String {
    match value {
        0..1_000 => value.to_string(),
        _ => format!("{},{:03}", number(value / 1_000), value % 1_000),
    }
}

/// Returns a program with its arguments, as a person would type it.
pub fn command_line(argv: &[String]) -> String {
    let words: Vec<_> = argv
        .iter()
        .map(|word| cabloy_model::syntax::shell::quoted(word))
        .collect();
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{self, zone};

    #[test]
    fn a_printed_time_can_be_read_again() {
        for text in ["2026-12-16T19:00:00Z", "2026-12-16T19:00:30Z"] {
            let tick = text.parse().unwrap();
            assert_eq!(parse_time(&time(tick, &zone()), &zone()), Some(tick));
            assert_eq!(parse_time(text, &zone()), Some(tick));
        }
        assert_eq!(parse_time("yesterday", &zone()), None);
    }

    #[test]
    fn a_tick_in_another_zone_can_be_given_to_a_command() {
        let at = "2026-12-16T19:00:00Z".parse().unwrap();
        assert_eq!(tick(at, &zone(), &zone()), "2026-12-17T03:00");
        let abroad = tick(at, &zone(), &TimeZone::UTC);
        assert_eq!(abroad, "2026-12-17T03:00+08:00");
        assert_eq!(parse_time(&abroad, &TimeZone::UTC), Some(at));
    }

    #[test]
    fn times_in_messages_get_a_named_zone_and_those_of_the_app_stay() {
        let at: Timestamp = "2026-12-16T19:00:30Z".parse().unwrap();
        let message =
            cabloy_model::message!["a at ", at].quoting("locked since 2026-12-16T19:00:30Z");
        assert_eq!(
            in_zone(&message, &zone()),
            "a at 2026-12-17 03:00:30 Asia/Shanghai: locked since 2026-12-16T19:00:30Z"
        );
    }

    #[test]
    fn spans_have_one_unit() {
        let from = fixtures::now();
        for (seconds, expected) in [(12, "12s"), (300, "5m"), (25_300, "7h"), (259_200, "3d")] {
            assert_eq!(span(from, from + Duration::from_secs(seconds)), expected);
        }
    }
}
