//! Tests of merges and of the stored format.

use serde_json::json;

use super::*;

fn result(nonce: &str, done: bool, data: &str) -> RunResult {
    let nonce = nonce.into();
    let data = json!(data).into();
    RunResult { nonce, done, data }
}

/// Returns a write of the attempt `nonce`, with its failure.
fn failed(token: u64, seq: u64, nonce: &str) -> Record {
    Record {
        id: "run".into(),
        attempt: 2,
        token,
        seq,
        nonce: nonce.into(),
        data: json!({}).into(),
        results: vec![result(nonce, false, "")],
    }
}

fn merged(records: [Record; 2], rules: Rules) -> Record {
    let mut all = Records::new();
    merge_into(&mut all, records, rules);
    Record::clone(&all["run"])
}

#[test]
fn an_attempt_keeps_its_first_result_unless_done_replaces_not_done() {
    for (first, second, kept) in [
        (false, false, "first"),
        (false, true, "second"),
        (true, false, "first"),
        (true, true, "first"),
    ] {
        let mut record = failed(1, 1, "a");
        record.add_result(result("b", first, "first"));
        record.add_result(result("b", second, "second"));
        let expected = result("b", first || second, kept);
        assert_eq!(record.result("b"), Some(&expected));
        assert_eq!(record.results.len(), 2);
    }
}

#[test]
fn only_a_done_result_of_another_attempt_forbids_a_start() {
    let mut record = failed(1, 1, "a");
    let success = result("b", true, "");
    record.add_result(success.clone());
    assert_eq!(record.done_by_other("a"), Some(&success));
    assert_eq!(record.done_by_other("b"), None);
}

#[test]
fn a_merge_has_the_newest_write_and_all_results_in_any_order() {
    for (token, seq) in [(9, 10), (10, 1)] {
        let older = failed(9, 9, "a");
        let newer = failed(token, seq, "b");
        let expected = Record {
            results: [older.results.clone(), newer.results.clone()].concat(),
            ..newer.clone()
        };
        for records in [[older.clone(), newer.clone()], [newer, older]] {
            assert_eq!(merged(records, Rules::default()), expected);
        }
    }
}

#[cfg(feature = "controls")]
#[test]
fn a_merge_without_its_rules_loses_a_result_or_the_newest_write() {
    let older = failed(9, 1, "a");
    let newer = failed(10, 1, "b");
    for records in [[older.clone(), newer.clone()], [newer.clone(), older]] {
        let without = |rule| merged(records.clone(), Rules::without(&[rule]));
        assert_eq!(without(Rule::UnionOfResults), newer);
        let as_text = without(Rule::BallotOrder);
        assert_eq!(
            (as_text.token, as_text.seq, as_text.nonce.as_str()),
            (9, 1, "a")
        );
    }
}

#[test]
fn the_newest_term_wins_a_merge_and_then_its_leader() {
    let leader = Record::last_term(7, TermCopy::Whole);
    let follower = Record::last_term(7, TermCopy::Partial);
    assert_eq!(follower.merge(leader.clone()), leader);
    let later = Record::last_term(8, TermCopy::Partial);
    assert_eq!(leader.merge(later.clone()), later);
    assert_eq!(later.data.parse::<u64>().unwrap(), 8);
}

#[test]
fn a_record_reads_back_from_its_stored_text() {
    let mut record = failed(7, 3, "a");
    record.add_result(result("b", true, "ok"));
    let without_results = Record {
        results: Vec::new(),
        ..record.clone()
    };
    for (record, stored) in [
        (
            record,
            r#"7 3 1 {"a":2,"n":"a","d":"{}","r":{"a":"0\"\"","b":"1\"ok\""}}"#,
        ),
        (without_results, r#"7 3 0 {"a":2,"n":"a","d":"{}","r":{}}"#),
    ] {
        assert_eq!(record.encode(), stored);
        assert_eq!(Record::decode("run", stored).unwrap(), record);
    }
}

#[test]
fn a_damaged_record_is_an_error_that_names_it() {
    for stored in [
        "",
        "7 x 0 {}",
        "7 3 0",
        r#"7 3 1 {"a":2,"n":"a","d":"{}","r":{"a":"{}"}}"#,
    ] {
        let error = Record::decode("run", stored).unwrap_err();
        assert_eq!(error.to_string(), r#"record "run" cannot be read"#);
    }
}
