use super::*;

fn end(epoch: i32, offset: i64) -> LogEnd {
    LogEnd { epoch: LeaderEpoch::new(epoch), offset: Offset::new(offset) }
}

/// Epoch 2 until offset 10, epoch 4 until 20, epoch 5 until 30.
fn log() -> LogSummary {
    let mut log = LogSummary::default();
    for (epoch, end) in [(2, 5), (2, 10), (4, 20), (5, 30)] {
        log.append(LeaderEpoch::new(epoch), Offset::new(end));
    }
    log
}

#[test]
fn leader_finds_where_a_followers_log_diverges() {
    for (follower, position) in [
        (end(0, 0), Position::Valid),
        (end(2, 7), Position::Valid),
        (end(4, 20), Position::Valid),
        (end(4, 21), Position::Diverging(end(4, 20))),
        (end(3, 12), Position::Diverging(end(2, 10))),
        (end(1, 3), Position::Diverging(end(1, 0))),
        (end(6, 31), Position::Diverging(end(5, 30))),
    ] {
        assert_eq!(log().compare(follower), position, "{follower:?}");
    }
}

#[test]
fn leader_offers_a_snapshot_for_deleted_records() {
    let mut log = log();
    log.add_snapshot(end(4, 15));
    assert_eq!(log.compare(end(2, 7)), Position::Snapshot(end(4, 15)), "its epoch is too old");
    log.delete_before(end(4, 15));
    log.add_snapshot(end(5, 25));
    let newest = Position::Snapshot(end(5, 25));
    for (follower, position) in [
        (end(0, 0), newest),
        (end(4, 14), newest),
        (end(3, 15), newest),
        (end(4, 15), Position::Valid),
        (end(5, 25), Position::Valid),
    ] {
        assert_eq!(log.compare(follower), position, "{follower:?}");
    }
}

#[test]
fn follower_truncates_to_the_last_common_record() {
    for (diverging, common) in
        [(end(4, 15), 15), (end(4, 25), 20), (end(3, 18), 10), (end(5, 40), 30), (end(1, 0), 0)]
    {
        assert_eq!(log().common_end(diverging), Offset::new(common), "{diverging:?}");
    }
}

#[test]
fn flush_covers_no_records_that_were_replaced_meanwhile() {
    let mut log = log();
    assert!(log.begin_flush());
    log.truncate(Offset::new(12));
    log.append(LeaderEpoch::new(6), Offset::new(30));
    log.end_flush();
    assert_eq!((log.flushed(), log.last_flushed()), (Offset::new(12), end(4, 12)));
}

#[test]
fn log_after_a_snapshot_continues_its_epoch() {
    let mut log = log();
    log.add_snapshot(end(5, 30));
    log.delete_before(end(5, 30));
    assert_eq!((log.start(), log.last()), (Offset::new(30), end(5, 30)));
}
