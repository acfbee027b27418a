//! Tests of which requests a flush wakes, and how many flushes they need.

use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker};

use super::FlushBatcher;
use klog_base::Offset;

/// Counts the requested flushes; the test runs them.
#[derive(Default)]
struct ManualFlushes {
    requested: AtomicUsize,
}

type Wait<'a> = Pin<Box<dyn Future<Output = bool> + 'a>>;

impl ManualFlushes {
    fn wait<'a>(&'a self, commit: &'a FlushBatcher, up_to: i64) -> Wait<'a> {
        let start_flush = || {
            self.requested.fetch_add(1, Ordering::SeqCst);
        };
        let mut wait: Wait<'a> = Box::pin(commit.wait(Offset::new(up_to), start_flush));
        assert_eq!(poll(&mut wait), Poll::Pending);
        wait
    }

    fn requested(&self) -> usize {
        self.requested.load(Ordering::SeqCst)
    }
}

fn poll(wait: &mut Wait<'_>) -> Poll<bool> {
    pin!(wait).poll(&mut Context::from_waker(Waker::noop()))
}

fn commit() -> FlushBatcher {
    FlushBatcher::new(Offset::ZERO)
}

#[test]
fn flush_serves_all_waiting_requests() {
    let (commit, log) = (commit(), ManualFlushes::default());
    let mut waits = [1, 2, 3].map(|up_to| log.wait(&commit, up_to));
    assert_eq!(log.requested(), 1, "one flush is requested for all");
    commit.run(|| commit.note(Offset::new(3)));
    assert!(waits.iter_mut().all(|wait| poll(wait) == Poll::Ready(true)));
}

#[test]
fn request_during_a_flush_is_served_by_the_next_flush() {
    let (commit, log) = (commit(), ManualFlushes::default());
    let mut first = log.wait(&commit, 1);
    let (second, flushes) = (std::cell::RefCell::new(None), std::cell::Cell::new(0));
    commit.run(|| {
        flushes.set(flushes.get() + 1);
        if flushes.get() == 1 {
            *second.borrow_mut() = Some(log.wait(&commit, 2));
        }
        commit.note(Offset::new(flushes.get()));
    });
    assert_eq!((flushes.get(), log.requested()), (2, 1));
    assert_eq!(poll(&mut first), Poll::Ready(true));
    assert_eq!(poll(second.borrow_mut().as_mut().expect("the wait started")), Poll::Ready(true));
}

#[test]
fn durable_offset_needs_no_flush() {
    let commit = FlushBatcher::new(Offset::new(7));
    let mut wait: Wait<'_> = Box::pin(commit.wait(Offset::new(7), || panic!("no flush is needed")));
    assert_eq!(poll(&mut wait), Poll::Ready(true));
}

#[test]
fn incomplete_flush_ends_the_wait_with_an_error() {
    let (commit, log) = (commit(), ManualFlushes::default());
    let mut waits = [1, 2].map(|up_to| log.wait(&commit, up_to));
    commit.run(|| commit.note(Offset::new(1)));
    let [first, second] = waits.each_mut().map(poll);
    assert_eq!((first, second, log.requested()), (Poll::Ready(true), Poll::Ready(false), 1));
}

#[test]
fn flush_from_before_an_append_does_not_cover_it() {
    let (commit, log) = (commit(), ManualFlushes::default());
    let _first = log.wait(&commit, 1);
    let second = std::cell::RefCell::new(None);
    // This flush makes no progress, so `run` starts no other one.
    commit.run(|| *second.borrow_mut() = Some(log.wait(&commit, 2)));
    let mut second = second.take().expect("the wait started");
    assert_eq!((poll(&mut second), log.requested()), (Poll::Pending, 2));
    // A second wake-up for the same flush changes nothing.
    commit.done.notify_waiters();
    assert_eq!(poll(&mut second), Poll::Pending);
    commit.run(|| commit.note(Offset::new(2)));
    assert_eq!(poll(&mut second), Poll::Ready(true));
}

#[test]
fn panicking_flush_ends_the_wait_with_an_error() {
    let (commit, log) = (commit(), ManualFlushes::default());
    let mut wait = log.wait(&commit, 1);
    let panics = || commit.run(|| panic!("on purpose"));
    assert!(std::panic::catch_unwind(std::panic::AssertUnwindSafe(panics)).is_err());
    assert_eq!(poll(&mut wait), Poll::Ready(false));
    let _next = log.wait(&commit, 1);
    assert_eq!(log.requested(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn concurrent_appends_share_flushes() {
    const TASKS: usize = 32;
    const EACH: usize = 500;
    struct Log {
        end: AtomicI64,
        flushes: AtomicUsize,
        commit: FlushBatcher,
    }
    let log =
        Arc::new(Log { end: AtomicI64::new(0), flushes: AtomicUsize::new(0), commit: commit() });
    let flush = |log: &Log| {
        log.flushes.fetch_add(1, Ordering::SeqCst);
        let end = log.end.load(Ordering::SeqCst);
        std::thread::yield_now();
        log.commit.note(Offset::new(end));
    };
    let tasks: Vec<_> = (0..TASKS)
        .map(|_| {
            let log = log.clone();
            tokio::spawn(async move {
                for _ in 0..EACH {
                    let up_to = log.end.fetch_add(1, Ordering::SeqCst) + 1;
                    let start_flush = || {
                        let log = log.clone();
                        tokio::task::spawn_blocking(move || log.commit.run(|| flush(&log)));
                    };
                    assert!(log.commit.wait(Offset::new(up_to), start_flush).await);
                }
            })
        })
        .collect();
    for task in tasks {
        task.await.expect("every wait succeeds");
    }
    let flushes = log.flushes.load(Ordering::SeqCst);
    assert!(flushes < TASKS * EACH, "{flushes} flushes for as many appends");
}
