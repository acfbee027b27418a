//! Runs the window against a broker that checks sequences as Kafka does, over a lossy network.

use std::collections::VecDeque;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

const IDENTITY: ProducerIdAndEpoch = ProducerIdAndEpoch { id: 7, epoch: 0 };

/// The broker's log of one partition, and the producer's last five batches.
#[derive(Default)]
struct Broker {
    log: Vec<u32>,
    epoch: i16,
    last_five: VecDeque<i32>,
    next: Option<i32>,
}

#[derive(Debug, PartialEq)]
enum Reply {
    Written,
    OutOfSequence,
}

impl Broker {
    fn produce(&mut self, identity: ProducerIdAndEpoch, sequence: i32, records: &[u32]) -> Reply {
        if identity.epoch > self.epoch {
            if sequence != 0 {
                return Reply::OutOfSequence;
            }
            (self.epoch, self.next) = (identity.epoch, Some(0));
            self.last_five.clear();
        }
        if self.last_five.contains(&sequence) {
            return Reply::Written; // a recognised duplicate
        }
        if self.next.is_some_and(|next| next != sequence) {
            return Reply::OutOfSequence;
        }
        self.last_five.push_back(sequence);
        if self.last_five.len() > 5 {
            self.last_five.pop_front();
        }
        self.next = Some(sequence.wrapping_add(records.len() as i32) & i32::MAX);
        self.log.extend(records);
        Reply::Written
    }

    /// kill -9 and a restart. Apache Kafka then recognises only the last batch.
    fn crash(&mut self) {
        self.last_five.drain(..self.last_five.len().saturating_sub(1));
    }
}

fn window() -> Window<Vec<u32>> {
    let mut window = Window::new(true, 5);
    window.set_identity(IDENTITY);
    window
}

/// A window after its first successful batch.
fn known() -> Window<Vec<u32>> {
    let mut window = window();
    window.push(vec![0], 1);
    let first = take(&mut window).unwrap();
    window.written(first.0);
    window
}

fn take(window: &mut Window<Vec<u32>>) -> Option<(BatchId, i16, i32)> {
    let (sending, _) = window.take()?;
    let (identity, sequence) = sending.producer.unwrap();
    Some((sending.id, identity.epoch, sequence))
}

#[test]
fn first_batch_of_a_producer_is_alone_in_flight() {
    let mut window = window();
    window.push(vec![1], 1);
    window.push(vec![2], 1);
    let first = take(&mut window).unwrap();
    assert_eq!(take(&mut window), None);
    window.written(first.0);
    assert_eq!(take(&mut window).map(|s| s.2), Some(1));
}

#[test]
fn five_batches_are_in_flight_with_record_sequences() {
    let mut window = known();
    for _ in 0..6 {
        window.push(vec![0; 3], 3);
    }
    let sent: Vec<i32> = std::iter::from_fn(|| take(&mut window)).map(|s| s.2).collect();
    assert_eq!(sent, [1, 4, 7, 10, 13]);
}

#[test]
fn retried_batch_keeps_its_sequence() {
    let mut window = known();
    window.push(vec![1], 1);
    window.push(vec![2], 1);
    let first = take(&mut window).unwrap();
    let second = take(&mut window).unwrap();
    window.lost(first.0);
    assert_eq!(take(&mut window), None);
    window.out_of_sequence(second.0);
    assert_eq!(take(&mut window), Some((first.0, 0, 1)));
    assert_eq!(take(&mut window), Some((second.0, 0, 2)));
}

#[test]
fn epoch_increases_after_a_failed_batch() {
    let mut window = known();
    window.push(vec![1], 1);
    window.push(vec![2], 1);
    let first = take(&mut window).unwrap();
    let second = take(&mut window).unwrap();
    assert_eq!(window.failed(first.0), Some(vec![1]));
    window.out_of_sequence(second.0);
    assert_eq!(take(&mut window), Some((second.0, 1, 0)));
}

#[test]
fn abandoned_but_written_batch_keeps_the_epoch() {
    let mut window = known();
    window.push(vec![1], 1);
    window.push(vec![2], 1);
    window.push(vec![3], 1);
    let first = take(&mut window).unwrap();
    let second = take(&mut window).unwrap();
    window.lost(first.0);
    assert_eq!(window.expire(|b| b == &[1]), [(vec![1], true)]);
    assert_eq!(window.written(second.0), Some(vec![2]));
    assert_eq!(take(&mut window).map(|s| (s.1, s.2)), Some((0, 3)));
}

#[test]
fn abandoned_batches_count_in_the_dedup_window() {
    let mut window = known();
    (1..7).for_each(|n| window.push(vec![n], 1));
    let sent: Vec<BatchId> = std::iter::from_fn(|| take(&mut window)).map(|s| s.0).collect();
    window.lost(sent[0]);
    for id in &sent[1..3] {
        window.expire(|batch| batch == &[2] || batch == &[3]);
        window.lost(*id);
    }
    sent[3..].iter().for_each(|id| drop(window.written(*id)));
    assert_eq!(take(&mut window).map(|s| s.2), Some(1));
    // Only four batches may follow the first one: after a fifth, the broker would not recognise it.
    assert_eq!(take(&mut window), None);
}

#[test]
fn batches_that_a_broker_forgot_are_not_sent_in_a_new_epoch() {
    let mut window = known();
    (1..4).for_each(|n| window.push(vec![n], 1));
    let sent: Vec<BatchId> = std::iter::from_fn(|| take(&mut window)).map(|s| s.0).collect();
    sent.iter().for_each(|id| window.lost(*id));
    let again: Vec<BatchId> = std::iter::from_fn(|| take(&mut window)).map(|s| s.0).collect();
    assert_eq!(again, sent);
    again[..2].iter().for_each(|id| window.out_of_sequence(*id));
    assert_eq!(window.take_unrecognised(), [] as [Vec<u32>; 0], "nothing proves them written");
    assert_eq!(window.written(again[2]), Some(vec![3]));
    assert_eq!(window.take_unrecognised(), [[1], [2]]);
    window.push(vec![4], 1);
    assert_eq!(take(&mut window).map(|s| (s.1, s.2)), Some((0, 4)));
}

#[test]
fn batch_before_an_accepted_one_is_written() {
    let mut window = known();
    (1..3).for_each(|n| window.push(vec![n], 1));
    let first = take(&mut window).unwrap();
    let second = take(&mut window).unwrap();
    window.lost(first.0);
    window.written(second.0);
    assert_eq!(take(&mut window), Some(first));
    window.out_of_sequence(first.0);
    assert_eq!(window.take_unrecognised(), [[1]]);
    window.push(vec![3], 1);
    assert_eq!(take(&mut window).map(|s| (s.1, s.2)), Some((0, 3)));
}

#[test]
fn refused_batch_is_sent_in_a_new_epoch_if_nothing_proves_it_written() {
    let mut window = known();
    window.push(vec![1], 1);
    let first = take(&mut window).unwrap();
    window.lost(first.0);
    assert_eq!(take(&mut window), Some(first));
    window.out_of_sequence(first.0);
    assert_eq!(take(&mut window), Some((first.0, 1, 0)));
    window.written(first.0);
    assert_eq!(window.take_unrecognised(), [] as [Vec<u32>; 0]);
}

#[test]
fn first_batch_after_a_pause_is_alone_in_flight() {
    let mut window = known();
    window.expect_forgetting();
    (1..3).for_each(|n| window.push(vec![n], 1));
    assert_eq!(take(&mut window).map(|s| s.2), Some(1));
    assert_eq!(take(&mut window), None);
}

#[test]
fn transactional_window_stops_at_a_gap_until_a_new_epoch() {
    let mut window: Window<Vec<u32>> = Window::transactional(5);
    let next = ProducerIdAndEpoch { epoch: 1, ..IDENTITY };
    assert!(window.switch_identity(IDENTITY));
    (0..4).for_each(|n| window.push(vec![n], 1));
    let first = take(&mut window).unwrap();
    window.written(first.0);
    let second = take(&mut window).unwrap();
    let third = take(&mut window).unwrap();
    assert_eq!(window.failed(second.0), Some(vec![1]));
    assert!(window.is_first(third.0));
    window.lost(third.0);
    // Batches in doubt are sent again; new ones are not sent.
    assert_eq!(take(&mut window), Some((third.0, 0, 2)));
    assert_eq!(take(&mut window), None);
    assert!(!window.switch_identity(next), "a batch is in flight");
    assert_eq!(window.drop_unsent(), [vec![3]]);
    window.refused(third.0);
    assert_eq!(window.drop_unsent(), [] as [Vec<u32>; 0], "the batch is in doubt");
    assert_eq!(take(&mut window).map(|s| s.2), Some(2));
    assert_eq!(window.failed(third.0), Some(vec![2]));
    window.push(vec![4], 1);
    assert!(window.switch_identity(next));
    assert_eq!(take(&mut window).map(|s| (s.1, s.2)), Some((1, 0)));
}

#[test]
fn batches_without_idempotence_keep_their_order() {
    let mut window = Window::new(false, 1);
    window.push(vec![1], 1);
    window.push(vec![2], 1);
    let (sending, _) = window.take().unwrap();
    assert_eq!(sending.producer, None);
    assert!(window.take().is_none());
    window.lost(sending.id);
    assert_eq!(window.take().unwrap().1, &mut vec![1]);
}

#[test]
fn records_stay_unique_and_ordered_under_random_faults() {
    let seed = std::env::var("KLOG_SEED").ok().and_then(|s| s.parse().ok());
    let seed: u64 = seed.unwrap_or_else(|| rand::rng().random());
    println!("KLOG_SEED={seed}");
    for round in 0..300 {
        one_round(&mut StdRng::seed_from_u64(seed.wrapping_add(round)));
    }
}

fn one_round(random: &mut StdRng) {
    let (mut window, mut broker) = (window(), Broker::default());
    let mut on_the_wire: VecDeque<(SequencedBatch, Vec<u32>)> = VecDeque::new();
    let mut lost = klog_base::HashSet::default();
    let (mut next_record, mut written, mut uncertain, mut failed) = (0u32, vec![], vec![], vec![]);
    // Only the batches behind a forgotten one prove that it is written, so none may be abandoned.
    let crashes = random.random_bool(0.5);
    for step in 0..400 {
        let calm = step > 300;
        if !calm && random.random_bool(0.5) {
            let count = random.random_range(1..4);
            window.push((next_record..next_record + count).collect(), count);
            next_record += count;
        }
        while random.random_bool(0.7) {
            let Some((sending, batch)) = window.take() else { break };
            let batch = batch.clone();
            on_the_wire.push_back((sending, batch));
        }
        if !calm && random.random_bool(0.05) {
            // The connection breaks: the broker has received some of the batches, and no response
            // arrives.
            let seen = random.random_range(0..=on_the_wire.len());
            for (at, (sending, batch)) in on_the_wire.drain(..).enumerate() {
                if at < seen {
                    let (identity, sequence) = sending.producer.unwrap();
                    broker.produce(identity, sequence, &batch);
                }
                lost.insert(sending.id);
                window.lost(sending.id);
            }
            if crashes && random.random_bool(0.5) {
                broker.crash();
            }
        }
        if !calm && !crashes && random.random_bool(0.02) {
            let victim = random.random_range(0..next_record + 1);
            for (batch, _) in window.expire(|b| b.contains(&victim)) {
                uncertain.extend(batch);
            }
        }
        let Some((sending, batch)) = on_the_wire.pop_front() else { continue };
        let (identity, sequence) = sending.producer.unwrap();
        match random.random_range(0..20) {
            0 if !calm => window.refused(sending.id),
            1 if !calm && batch.len() > 1 && !lost.contains(&sending.id) => {
                let (a, b) = batch.split_at(1);
                window.split(sending.id, vec![(a.to_vec(), 1), (b.to_vec(), b.len() as u32)]);
            }
            2 if !calm && !crashes => failed.extend(window.failed(sending.id).unwrap_or_default()),
            _ => match broker.produce(identity, sequence, &batch) {
                Reply::Written => written.extend(window.written(sending.id).unwrap_or_default()),
                Reply::OutOfSequence => window.out_of_sequence(sending.id),
            },
        }
        written.extend(window.take_unrecognised().into_iter().flatten());
    }
    let mut sorted = broker.log.clone();
    sorted.sort_unstable();
    sorted.dedup();
    assert_eq!(sorted, broker.log, "duplicates or wrong order");
    assert!(window.is_empty(), "stuck: {window:?}");
    assert!(written.iter().all(|r| broker.log.contains(r)), "an acknowledged record is missing");
    let mut all: Vec<u32> = written.iter().chain(&uncertain).chain(&failed).copied().collect();
    all.sort_unstable();
    assert_eq!(all, (0..next_record).collect::<Vec<_>>(), "each record has one result");
}
