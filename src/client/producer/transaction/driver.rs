//! The task that sends the requests of [`TransactionManager::step`] to the coordinators.
//!
//! [`TransactionManager::step`]: super::manager::TransactionManager::step

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::super::super::coordinator::{Coordinator, CoordinatorType};
use super::super::super::error::ClientError;
use super::super::super::handle::Purpose;
use super::super::super::random::backoff;
use super::super::ProducerShared;
use super::Transaction;
use super::manager::{NextAction, Step, StepResult};
use super::requests::{self, RequestContext};
use klog_net::RequestConnection;

/// First pauses while the coordinator still completes a transaction; Kafka's producer uses the same
/// value.
const SHORT: Duration = Duration::from_millis(20);
/// Number of pauses with this length.
const SHORT_ONES: u32 = 5;

struct Coordinators {
    own: Coordinator,
    /// The coordinator of the last group whose offsets were committed.
    group: Option<Coordinator>,
}

/// Runs until the producer is dropped.
pub(super) async fn run(
    producer: Arc<ProducerShared>,
    transaction: Arc<Transaction>,
    stop: CancellationToken,
) {
    let id = transaction.id.as_str().into();
    let own = Coordinator::of(CoordinatorType::Transaction, id);
    let mut coordinators = Coordinators { own, group: None };
    let mut failures = 0;
    loop {
        let incomplete = !producer.unfinished.lock().is_empty();
        let step = transaction.manager.lock().step(incomplete);
        // `step` may complete a transaction without a request.
        transaction.notify_waiters(&producer);
        let Some(step) = step else {
            tokio::select! {
                biased;
                () = transaction.wakeup.notified() => continue,
                () = stop.cancelled() => return,
            }
        };
        let result = tokio::select! {
            biased;
            result = ask(&producer, &transaction, &mut coordinators, &step) => result,
            () = stop.cancelled() => return,
        };
        let then = transaction.manager.lock().on_result(&step, result);
        transaction.notify_waiters(&producer);
        if then == NextAction::Continue {
            failures = 0;
            continue;
        }
        if then == NextAction::FindCoordinator {
            coordinators.forget(&step);
        }
        let pause = match (then, failures) {
            (NextAction::Retry, 0..SHORT_ONES) => SHORT,
            _ => {
                let config = producer.client.config();
                backoff(config.retry_backoff, config.retry_backoff_max, failures)
            }
        };
        failures += 1;
        tokio::select! {
            biased;
            () = tokio::time::sleep(pause) => {}
            () = stop.cancelled() => return,
        }
    }
}

impl Coordinators {
    /// The coordinator that handles this step.
    fn of(&mut self, step: &Step) -> &Coordinator {
        let Step::CommitOffsets { group, .. } = step else { return &self.own };
        let id = &group.group_id;
        let known = self.group.take().filter(|known| known.is_for(id));
        self.group.insert(
            known.unwrap_or_else(|| Coordinator::of(CoordinatorType::Group, id.as_str().into())),
        )
    }

    fn forget(&mut self, step: &Step) {
        self.of(step).forget();
    }
}

async fn ask(
    producer: &ProducerShared,
    transaction: &Transaction,
    coordinators: &mut Coordinators,
    step: &Step,
) -> StepResult {
    let client = &producer.client;
    let found = coordinators.of(step).connection(client, Purpose::General).await;
    let connection: Arc<RequestConnection> = match found {
        Ok(connection) => connection,
        Err(cause) if cause.retriable() => {
            transaction.note_error(&cause);
            return StepResult::NoResponse;
        }
        Err(cause) => return StepResult::Failed(cause),
    };
    let txn_version = {
        let mut manager = transaction.manager.lock();
        if !matches!(step, Step::CommitOffsets { .. }) {
            manager.observe(requests::features(&connection));
        }
        manager.txn_version()
    };
    let context = RequestContext {
        transactional_id: &transaction.id,
        transaction_timeout: producer.config.transaction_timeout,
        within: client.config().request_timeout,
    };
    let result = requests::send(&context, &connection, txn_version, step).await;
    if let StepResult::Response { codes, .. } = &result
        && let Some(code) = codes.iter().find(|code| !code.is_none())
    {
        let what = format!("transactional id {}", transaction.id);
        transaction.note_error(&ClientError::Refused { what, code: *code, message: None });
    }
    result
}
