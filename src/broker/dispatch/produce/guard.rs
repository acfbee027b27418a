//! The rights of Produce. Without permission for one topic, the batches for the others are still
//! appended.

use crate::authorization::{Access, Checked, Right, take_refused};
use klog_auth::{Operation, ResourceType};
use klog_wire::Records;
use klog_wire::produce::{
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
    TopicProduceResponse,
};

pub const PRODUCE: Right = Right::new(Operation::Write, ResourceType::Topic);
pub(crate) const PRODUCE_IN_TRANSACTION: Right =
    Right::new(Operation::Write, ResourceType::TransactionalId);
pub const RIGHTS: &[Right] = &[PRODUCE, PRODUCE_IN_TRANSACTION];

/// The position of a batch's attributes, and the bit of a transactional batch there.
const ATTRIBUTES: usize = 22;
const TRANSACTIONAL: u8 = 0x10;

pub(super) fn authorize(request: &mut ProduceRequest, access: &Access) -> Checked<ProduceResponse> {
    let is_named = |id: &bytestring::ByteString| access.allows(PRODUCE_IN_TRANSACTION, id);
    if has_transactional_batch(request) && !request.transactional_id.as_ref().is_some_and(is_named)
    {
        if request.acks == 0 {
            return Checked::Closed;
        }
        let topics = std::mem::take(&mut request.topic_data).into_iter();
        let error_code = PRODUCE_IN_TRANSACTION.error().to_wire();
        let responses = topics.map(|topic| refusal((topic, error_code))).collect();
        return Checked::Refused(ProduceResponse { responses, ..Default::default() });
    }
    let refused = take_refused(&mut request.topic_data, |topic| {
        access.check_topic(PRODUCE, access.version >= 13, &topic.name, topic.topic_id)
    });
    if refused.is_empty() {
        return Checked::Allowed;
    }
    Checked::partly(move |response: &mut ProduceResponse| {
        response.responses.extend(refused.into_iter().map(refusal));
    })
}

/// Whether the first batch of a partition is transactional. The handler accepts only one.
fn has_transactional_batch(request: &ProduceRequest) -> bool {
    let mut partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.any(|partition| match &partition.records {
        Some(Records::Bytes(batch)) => {
            batch.get(ATTRIBUTES).is_some_and(|attributes| attributes & TRANSACTIONAL != 0)
        }
        _ => false,
    })
}

fn refusal((topic, error_code): (TopicProduceData, i16)) -> TopicProduceResponse {
    let partition = |index| PartitionProduceResponse {
        index,
        error_code,
        base_offset: -1,
        ..Default::default()
    };
    TopicProduceResponse {
        name: topic.name,
        topic_id: topic.topic_id,
        partition_responses: topic
            .partition_data
            .iter()
            .map(|data| partition(data.index))
            .collect(),
        ..Default::default()
    }
}
