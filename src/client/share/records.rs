//! Picks the records that a member has acquired out of the batches of a response.

use super::super::error::ConsumeError;
use super::super::record::{ConsumedRecord, Header};
use super::ShareRecord;
use klog_base::{TopicId, TopicName, with_causes};
use klog_record::{MAX_DECOMPRESSED_BYTES, records, split_fetched};
use klog_wire::share_fetch::PartitionData;

/// More offsets without a record are left to the end of their lock.
const MAX_GAPS: usize = 1 << 20;

/// Returns the records, and the acquired offsets that have none.
pub(super) fn acquired_records(
    (topic, topic_id, broker): (&TopicName, TopicId, i32),
    data: PartitionData,
) -> Result<(Vec<ShareRecord>, Vec<i64>), ConsumeError> {
    let (partition, acquired, mut held) = (data.partition_index, data.acquired_records, Vec::new());
    let offset = acquired.first().map_or(-1, |it| it.first_offset);
    let corrupt = |error: &(dyn std::error::Error + 'static)| ConsumeError::Corrupt {
        topic: topic.clone(),
        partition,
        offset,
        detail: with_causes(error),
    };
    for batch in split_fetched(data.records.unwrap_or_default().into_bytes()) {
        let batch =
            batch.and_then(|batch| batch.check_crc().map(|()| batch)).map_err(|it| corrupt(&it))?;
        let header = batch.header();
        if header.is_control() {
            continue;
        }
        for record in records(&batch, MAX_DECOMPRESSED_BYTES).map_err(|it| corrupt(&it))? {
            let record = record.map_err(|it| corrupt(&it))?;
            let range = acquired.get(acquired.partition_point(|it| it.last_offset < record.offset));
            let Some(range) = range.filter(|it| it.first_offset <= record.offset) else { continue };
            let record = ConsumedRecord {
                topic: topic.clone(),
                partition,
                offset: record.offset,
                timestamp: Some(record.timestamp).filter(|it| *it != -1),
                timestamp_type: header.timestamp_type(),
                leader_epoch: Some(header.partition_leader_epoch).filter(|it| *it >= 0),
                key: record.key,
                value: record.value,
                headers: record
                    .headers
                    .into_iter()
                    .map(|it| Header { key: it.key, value: it.value })
                    .collect(),
            };
            held.push(ShareRecord {
                record,
                deliveries: range.delivery_count.unsigned_abs(),
                topic_id,
                broker,
            });
        }
    }
    let offsets = acquired.iter().flat_map(|it| it.first_offset..=it.last_offset);
    let gaps = offsets.filter(|at| held.binary_search_by_key(at, |it| it.record.offset).is_err());
    let gaps = gaps.take(MAX_GAPS).collect();
    Ok((held, gaps))
}
