//! Input: a cron expression.

use cabloy_model::syntax::cron;

use crate::NOW;

pub(crate) fn check(text: &str) -> bool {
    let Ok(parsed) = cron::parse(text) else {
        return false;
    };
    let portable = cron::parse(parsed.portable()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(portable.portable(), parsed.portable());
    assert_eq!(portable.fields(), parsed.fields());
    assert!(
        parsed
            .warnings(text)
            .iter()
            .all(|warning| !warning.is_empty())
    );
    // Lord Howe moves its clocks by half an hour.
    for name in ["UTC", "Australia/Lord_Howe"] {
        let zone = cron::time_zone(name).unwrap_or_else(|error| panic!("{error}"));
        let mut time = NOW;
        for _ in 0..3 {
            let tick = parsed.next_after(time, &zone);
            assert_eq!(tick, portable.next_after(time, &zone));
            let Some(tick) = tick else {
                panic!("no tick after {time} in {name}");
            };
            assert!(tick > time);
            let halfway = time + tick.duration_since(time) / 2;
            assert_eq!(parsed.next_after(halfway, &zone), Some(tick));
            assert!(parsed.has_day(zone.to_datetime(tick).date()), "{tick}");
            time = tick;
        }
    }
    true
}
