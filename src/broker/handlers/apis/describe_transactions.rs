//! DescribeTransactions (key 65), v0. The state of transactions by transactional id (KIP-664).

use bytestring::ByteString;

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::table::{DESCRIBE_TRANSACTION, DESCRIBE_TRANSACTION_TOPIC};
use klog_base::{ErrorCode, TopicName, group_by_topic};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_txn::Transaction;
use klog_wire::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TopicData, TransactionState,
};

pub fn handle(call: Call<DescribeTransactionsRequest>) -> Reply<DescribeTransactionsResponse> {
    let Call { node, request, .. } = call;
    let mut waits = Vec::new();
    let describe = |id: ByteString| match node.transactions.describe(&id) {
        Ok((known, durable)) => {
            waits.extend(durable);
            describe(id, &known)
        }
        Err(code) => failed(id, code),
    };
    let transaction_states = request.transactional_ids.into_iter().map(describe).collect();
    let response = DescribeTransactionsResponse { transaction_states, ..Default::default() };
    once_durable(waits, response, |response, code| {
        let states = response.transaction_states.into_iter();
        let transaction_states = states.map(|one| failed(one.transactional_id, code)).collect();
        DescribeTransactionsResponse { transaction_states, ..Default::default() }
    })
}

fn failed(transactional_id: ByteString, code: ErrorCode) -> TransactionState {
    TransactionState { transactional_id, error_code: code.to_wire(), ..Default::default() }
}

fn describe(transactional_id: ByteString, known: &Transaction) -> TransactionState {
    TransactionState {
        transactional_id,
        transaction_state: ByteString::from_static(known.state.name()),
        transaction_timeout_ms: known.timeout_ms,
        transaction_start_time_ms: known.started_at,
        producer_id: known.producer_id,
        producer_epoch: known.epoch,
        topics: topics(known),
        ..Default::default()
    }
}

fn topics(known: &Transaction) -> Vec<TopicData> {
    let partitions = known.partitions.iter().map(|at| (&at.topic, at.partition.get()));
    let data = |(topic, partitions): (&TopicName, Vec<i32>)| TopicData {
        topic: topic.as_str().into(),
        partitions,
        ..Default::default()
    };
    group_by_topic(partitions).into_iter().map(data).collect()
}

impl Guarded for DescribeTransactionsRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.transactional_ids)
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeTransactionsResponse> {
        let refused =
            take_refused(&mut self.transactional_ids, |id| access.check(DESCRIBE_TRANSACTION, id));
        let access = access.clone();
        let refusal = |(transactional_id, error_code)| TransactionState {
            transactional_id,
            error_code,
            ..Default::default()
        };
        Checked::partly(move |response: &mut DescribeTransactionsResponse| {
            for transaction in &mut response.transaction_states {
                transaction
                    .topics
                    .retain(|topic| access.permits(DESCRIBE_TRANSACTION_TOPIC, &topic.topic));
            }
            response.transaction_states.extend(refused.into_iter().map(refusal));
        })
    }
}
