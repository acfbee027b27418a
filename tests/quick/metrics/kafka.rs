//! Requests of known sizes.

use bytestring::ByteString;
use klog::record::{BatchBuilder, BatchOptions};
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use klog::wire::{Encoder, Request, encode_request_header};

use harness::raw::Raw;
pub use harness::raw::requests::{FETCH, PRODUCE, create, fetch, produce};

/// The OffsetCommit version of the tests: the last one with topic names.
pub const COMMIT: i16 = 9;

/// A batch of records with 100 bytes each. The first has this timestamp, each further one is a
/// second later.
pub fn batch(records: usize, timestamp: i64) -> bytes::Bytes {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for at in 0..records as i64 {
        batch.append(timestamp + 1000 * at, None, Some(&[7; 100]), []).expect("it fits");
    }
    batch.build().expect("it has records")
}

pub fn commit(group: &str, topic: &str, offset: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition { committed_offset: offset, ..Default::default() };
    let topic = OffsetCommitRequestTopic {
        name: ByteString::from(topic),
        partitions: vec![partition],
        ..Default::default()
    };
    OffsetCommitRequest {
        group_id: ByteString::from(group),
        topics: vec![topic],
        ..Default::default()
    }
}

/// Creates `__consumer_offsets`, and waits until groups can commit.
pub fn prepare_groups(kafka: &mut Raw) {
    let request = FindCoordinatorRequest {
        coordinator_keys: vec![ByteString::from("any")],
        ..Default::default()
    };
    loop {
        let found = kafka.call(4, &request);
        if found.coordinators[0].error_code == 0 {
            return;
        }
    }
}

/// The size of a request on the wire, with its length field.
pub fn size<R: Request>(version: i16, request: &R) -> usize {
    let mut out = Encoder::default();
    encode_request_header(R::API, version, 1, None, &mut out).expect("a header");
    request.encode(version, &mut out).expect("the version carries it");
    out.len() + size_of::<i32>()
}
