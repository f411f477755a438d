//! Tests of the rules that a node follows, where an agent would need a rare order of commands to meet them.

use serde_json::json;

use super::*;

const TTL: Duration = Duration::from_secs(10);
const NOW: Instant = Instant::from_nanos(1_000_000_000_000);

fn accepts(node: &mut ModelNode, request: &Request) -> bool {
    node.apply(NOW, request).0.accepted
}

fn mark(node: &mut ModelNode, mark: &str) -> Incarnation {
    let mark = mark.into();
    node.apply(NOW, &Request::PrepareSeed { mark })
        .0
        .incarnation
}

fn seed(incarnation: Incarnation) -> Request {
    Request::Seed {
        incarnation,
        promised: 5,
        led: false,
        records: [Arc::new(record(2, "first"))].into(),
    }
}

/// Returns an intact node that has promised 5, and has the attempt `first` with the sequence number 2.
fn seeded() -> ModelNode {
    let mut node = ModelNode::new("start", Rules::default());
    let request = seed(mark(&mut node, "mark"));
    assert!(accepts(&mut node, &request));
    node
}

fn record(seq: u64, nonce: &str) -> Record {
    Record {
        id: "run".into(),
        attempt: 1,
        token: 5,
        seq,
        nonce: nonce.into(),
        data: json!(null).into(),
        results: Vec::new(),
    }
}

fn put(token: u64, record: Record) -> Request {
    let record = Arc::new(record);
    let claim = true;
    let entries = [Entry { record, claim }].into();
    Request::Put { token, entries }
}

fn delete(token: u64, seq: u64) -> Request {
    let ids = ["run".to_owned()].into();
    Request::Delete { token, seq, ids }
}

fn finish(nonce: &str, done: bool) -> Request {
    let nonce = nonce.into();
    let data = json!(null).into();
    Request::Finish {
        id: "run".into(),
        result: Arc::new(RunResult { nonce, done, data }),
    }
}

fn renew(token: u64) -> Request {
    let owner = Owner::parse("p/u/x:5");
    let ttl = TTL;
    Request::Renew { token, owner, ttl }
}

#[test]
fn a_node_serves_only_the_token_that_it_has_promised() {
    for token in [4, 5, 6] {
        let read = Request::Read { token };
        for request in [
            read,
            put(token, record(3, "first")),
            delete(token, 3),
            renew(token),
        ] {
            assert_eq!(accepts(&mut seeded(), &request), token == 5, "{request:?}");
        }
    }
}

#[test]
fn neither_a_put_nor_a_deletion_replaces_a_later_write() {
    for (seq, verdict) in [(1, PutVerdict::Superseded), (2, PutVerdict::Stored)] {
        let mut node = seeded();
        let (reply, _) = node.apply(NOW, &put(5, record(seq, "first")));
        assert_eq!(reply.body, Body::Verdicts(vec![verdict]));
        assert!(accepts(&mut node, &delete(5, seq)));
        assert_eq!(node.state().record("run").is_some(), seq == 1);
    }
}

#[test]
fn after_a_retry_a_node_acknowledges_only_a_result_that_it_already_has() {
    let mut node = seeded();
    assert!(accepts(&mut node, &finish("first", false)));
    assert!(accepts(&mut node, &put(5, record(3, "second"))));
    assert!(accepts(&mut node, &finish("first", false)));
    assert!(!accepts(&mut node, &finish("first", true)));
    assert_eq!(
        node.state().record("run").unwrap().done_by_other("second"),
        None
    );
}

#[test]
fn a_mark_is_valid_until_the_next_mark_restart_or_seed() {
    let changes: [fn(&mut ModelNode); 3] = [
        |node| _ = mark(node, "later"),
        |node| node.restart("again", node.state().clone()),
        |node| assert!(accepts(node, &seed(node.incarnation()))),
    ];
    for change in changes {
        let mut node = ModelNode::new("start", Rules::default());
        let incarnation = mark(&mut node, "mark");
        let seed = seed(incarnation.clone());
        let read = Request::ReadStale { incarnation };
        assert!(accepts(&mut node, &read));
        change(&mut node);
        assert!(!accepts(&mut node, &read));
        assert!(!accepts(&mut node, &seed));
    }
}

#[test]
fn only_an_amnesiac_node_takes_an_offer() {
    let mut node = seeded();
    let records = [Arc::new(record(3, "offered"))].into();
    let offer = Request::Offer { records };
    assert!(!accepts(&mut node, &offer));
    node.evict_records();
    assert_eq!(node.state().record("run"), None);
    assert!(accepts(&mut node, &offer));
    assert_eq!(node.state().record("run"), Some(&record(3, "offered")));
}

#[test]
fn a_restart_with_data_goes_unnoticed_only_if_the_node_hides_its_run_id() {
    for hides_run_id in [false, true] {
        let mut node = seeded();
        node.hides_run_id = hides_run_id;
        node.restart("again", node.state().clone());
        assert_eq!(node.intact(), hides_run_id);
    }
}

#[test]
fn a_lock_ends_after_its_ttl_even_if_the_clock_was_set_back() {
    let mut node = seeded();
    assert!(node.apply(NOW + TTL * 5, &renew(5)).0.accepted);
    let (reply, _) = node.apply(NOW, &Request::Peek { ids: None });
    assert_eq!(reply.owner, Some((Owner::parse("p/u/x:5"), Some(TTL))));
    assert!(!node.lock(NOW + TTL - Duration::from_nanos(1), "client", TTL));
    assert!(node.lock(NOW + TTL, "client", TTL));
}

#[test]
fn a_node_announces_the_first_leader_once() {
    let mut node = seeded();
    let request = put(5, record(3, "first"));
    assert_eq!(node.apply(NOW, &Request::Read { token: 5 }).1, []);
    assert_eq!(node.apply(NOW, &request).1, [NodeMessage::FirstLeader]);
    assert_eq!(node.apply(NOW, &request).1, []);
}
