use super::*;
use klog_base::ErrorCode;

const NOW: i64 = 1_000;

fn init_request(current: Option<(i64, i16)>) -> InitRequest {
    let current = current.map(|(id, epoch)| ProducerIdAndEpoch { id, epoch });
    InitRequest { timeout_ms: 60_000, current, new_producer_id: None }
}

fn ready(known: &Transaction, request: InitRequest) -> Transaction {
    match Transaction::init(Some(known), request, TxnVersion::V2, NOW) {
        Ok(InitDecision::Ready(next)) => next,
        other => panic!("{other:?}"),
    }
}

fn first() -> Transaction {
    let request = InitRequest { new_producer_id: Some(7), ..init_request(None) };
    match Transaction::init(None, request, TxnVersion::V2, NOW) {
        Ok(InitDecision::Ready(next)) => next,
        other => panic!("{other:?}"),
    }
}

fn t(partition: i32) -> TopicPartition {
    TopicPartition::from_wire("t", partition).unwrap()
}

fn ongoing(version: TxnVersion) -> Transaction {
    let known = first();
    known.add(known.producer(), &[t(0)], version, NOW).unwrap().unwrap()
}

fn end(
    known: &Transaction,
    producer: ProducerIdAndEpoch,
    commit: bool,
    version: TxnVersion,
) -> Result<EndDecision, Rejection> {
    known.end(EndRequest { producer, commit, version, new_producer_id: None }, NOW)
}

fn ends(known: &Transaction, commit: bool, version: TxnVersion) -> Transaction {
    match end(known, known.producer(), commit, version) {
        Ok(EndDecision::Ends(next)) => next,
        other => panic!("{other:?}"),
    }
}

fn with_epoch(epoch: i16, of: Transaction) -> Transaction {
    Transaction { epoch, ..of }
}

#[test]
fn new_transactional_id_starts_at_epoch_0() {
    let without = Transaction::init(None, init_request(None), TxnVersion::V2, NOW);
    assert_eq!(without, Err(Rejection::NeedsProducerId));
    assert_eq!((first().producer_id, first().epoch), (7, 0));
}

#[test]
fn new_producer_fences_the_previous_one() {
    let old = first();
    let new = ready(&old, init_request(None));
    assert_eq!(new.epoch, 1);
    let added = new.add(old.producer(), &[t(0)], TxnVersion::V2, NOW);
    assert_eq!(added, Err(ErrorCode::ProducerFenced));
    // A producer that recovers from an error (KIP-360) is fenced too.
    let again = Transaction::init(Some(&new), init_request(Some((7, 0))), TxnVersion::V2, NOW);
    assert_eq!(again, Err(ErrorCode::ProducerFenced.into()));
}

#[test]
fn epoch_bump_after_an_error_can_be_retried() {
    let bumped = ready(&first(), init_request(Some((7, 0))));
    assert_eq!((bumped.epoch, bumped.last_epoch), (1, 0));
    assert_eq!(ready(&bumped, init_request(Some((7, 0)))).epoch, 1);
}

#[test]
fn open_transaction_is_aborted_before_a_new_producer_starts() {
    let open = ongoing(TxnVersion::V2);
    let Ok(InitDecision::Aborts(next)) =
        Transaction::init(Some(&open), init_request(None), TxnVersion::V2, NOW)
    else {
        panic!("the transaction is open");
    };
    assert_eq!((next.state, next.epoch), (TxnState::PrepareAbort, 2));
    let early = Transaction::init(Some(&next), init_request(None), TxnVersion::V2, NOW);
    assert_eq!(early, Err(ErrorCode::ConcurrentTransactions.into()));
    assert_eq!(ready(&next.complete(NOW), init_request(None)).epoch, 3);
}

#[test]
fn transaction_begins_with_its_first_partition() {
    let open = ongoing(TxnVersion::V0);
    assert_eq!(open.add(open.producer(), &[t(0)], TxnVersion::V0, NOW), Ok(None));
    let more = open.add(open.producer(), &[t(1)], TxnVersion::V0, NOW + 5).unwrap().unwrap();
    assert_eq!((more.partitions.len(), more.started_at), (2, NOW));
    assert_eq!(more.verify(more.producer(), &t(1)), Ok(()));
    let unknown = more.verify(more.producer(), &t(9));
    assert_eq!(unknown, Err(ErrorCode::TransactionAbortable));
}

#[test]
fn version_0_keeps_the_epoch_when_a_transaction_ends() {
    let ending = ends(&ongoing(TxnVersion::V0), true, TxnVersion::V0);
    assert_eq!((ending.state, ending.epoch), (TxnState::PrepareCommit, 0));
    let twice = end(&ending, ending.producer(), true, TxnVersion::V0);
    assert_eq!(twice, Err(ErrorCode::ConcurrentTransactions.into()));
    let done = ending.complete(NOW);
    assert_eq!(end(&done, done.producer(), true, TxnVersion::V0), Ok(EndDecision::Done));
    let other = end(&done, done.producer(), false, TxnVersion::V0);
    assert_eq!(other, Err(ErrorCode::InvalidTxnState.into()));
}

#[test]
fn version_2_fences_a_late_end_by_its_epoch() {
    let open = ongoing(TxnVersion::V2);
    let was = open.producer();
    let done = ends(&open, true, TxnVersion::V2).complete(NOW);
    assert_eq!(done.epoch, 1);
    assert_eq!(end(&done, was, true, TxnVersion::V2), Ok(EndDecision::Done), "a retry");
    let opposite = end(&done, was, false, TxnVersion::V2);
    assert_eq!(opposite, Err(ErrorCode::InvalidTxnState.into()));
    // The retry arrives after the next transaction has begun.
    let next = done.add(done.producer(), &[t(1)], TxnVersion::V2, NOW).unwrap().unwrap();
    assert_eq!(end(&next, was, true, TxnVersion::V2), Err(ErrorCode::ProducerFenced.into()));
    let late = next.add(was, &[t(2)], TxnVersion::V2, NOW);
    assert_eq!(late, Err(ErrorCode::ProducerFenced));
}

#[test]
fn abort_without_a_transaction_bumps_the_epoch() {
    let aborted = ends(&first(), false, TxnVersion::V2).complete(NOW);
    assert_eq!((aborted.state, aborted.epoch), (TxnState::CompleteAbort, 1));
    let commit = end(&first(), first().producer(), true, TxnVersion::V2);
    assert_eq!(commit, Err(ErrorCode::InvalidTxnState.into()));
}

#[test]
fn exhausted_epochs_rotate_the_producer_id() {
    let last = with_epoch(Transaction::LAST_EPOCH, ongoing(TxnVersion::V2));
    let request = EndRequest {
        producer: last.producer(),
        commit: true,
        version: TxnVersion::V2,
        new_producer_id: Some(8),
    };
    let none = EndRequest { new_producer_id: None, ..request };
    assert_eq!(last.end(none, NOW), Err(Rejection::NeedsProducerId));
    let Ok(EndDecision::Ends(ending)) = last.end(request, NOW) else {
        panic!("the transaction is open")
    };
    assert_eq!((ending.producer_id, ending.epoch), (7, i16::MAX), "the epoch of the markers");
    let done = ending.complete(NOW);
    assert_eq!((done.producer_id, done.epoch), (8, 0));
    assert_eq!(done.end(request, NOW), Ok(EndDecision::Done), "a retry by the previous id");

    let at_rest = with_epoch(Transaction::LAST_EPOCH, first());
    let rotated = ready(&at_rest, InitRequest { new_producer_id: Some(9), ..init_request(None) });
    assert_eq!((rotated.producer_id, rotated.epoch), (9, 0));
}

#[test]
fn fence_at_the_last_epoch_exhausts_the_producer_id() {
    let open = with_epoch(Transaction::LAST_EPOCH, ongoing(TxnVersion::V2));
    let fenced = open.fence(TxnVersion::V2, NOW).complete(NOW);
    assert_eq!(fenced.epoch, i16::MAX);
    let asked = Transaction::init(Some(&fenced), init_request(None), TxnVersion::V2, NOW);
    assert_eq!(asked, Err(Rejection::NeedsProducerId));
}

#[test]
fn transaction_record_survives_a_round_trip() {
    let stored = ends(&ongoing(TxnVersion::V2), false, TxnVersion::V2);
    let (key, value) = encode(&"id".into(), &stored, TxnVersion::V2).unwrap();
    let (id, read) = decode(key.clone(), Some(value)).unwrap().unwrap();
    assert_eq!(id, "id");
    assert_eq!(read, Some(Transaction { last_epoch: -1, ..stored.clone() }));
    assert_eq!(decode(key, None).unwrap().unwrap().1, None);
    // Version 0 loses the tagged fields, but an old Kafka can read it.
    let (_, old) = encode(&"id".into(), &stored, TxnVersion::V0).unwrap();
    assert_eq!(old[..2], [0, 0]);
}

#[test]
fn impossible_records_are_refused() {
    let (key, value) = encode(&"id".into(), &first(), TxnVersion::V2).unwrap();
    let with = |at: usize, byte: u8| {
        let mut value = value.to_vec();
        value[at] = byte;
        decode(key.clone(), Some(value.into())).unwrap_err().to_string()
    };
    assert!(with(1, 9).contains("version 9"));
    assert!(with(16, 77).contains("state 77"));
    assert!(with(2, 0xff).contains("producer -"));
    assert!(decode(key.slice(..1), None).is_err());
}
