//! Replies that wait for a coordinator's records.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::until_durable;
use klog_partition::Unacknowledged;

/// An answer that waits until the records that it reveals are committed. If they cannot be,
/// `refuse` turns it into one with this error.
pub(crate) fn once_durable<T>(
    durable: impl IntoIterator<Item = Unacknowledged>,
    response: T,
    refuse: impl FnOnce(T, ErrorCode) -> T + Send + 'static,
) -> Reply<T>
where
    T: Send + 'static,
{
    let waits: Vec<Unacknowledged> = durable.into_iter().collect();
    if waits.is_empty() {
        return Reply::ready(response);
    }
    Reply::later(async move {
        for records in waits {
            if let Err(code) = until_durable(Some(records)).await {
                return refuse(response, code);
            }
        }
        response
    })
}
