//! Requests of other nodes that are a command for the active controller.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{Answer, ClusterAnswer, ClusterCommand, Command};
use klog_quorum::SubmitError;

/// Serves a request that is a command. `respond` makes the response.
pub fn submit<R, T>(
    call: Call<R>,
    command: impl FnOnce(R) -> ClusterCommand + Send + 'static,
    respond: impl FnOnce(Result<ClusterAnswer, SubmitError>) -> T + Send + 'static,
) -> Reply<T>
where
    R: Send + 'static,
    T: Send + 'static,
{
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let submitted = node.store.submit(Command::Cluster(command(request))).await;
        respond(submitted.map(Answer::cluster))
    })
}

/// The error code of a refused command, for a response.
pub(crate) fn code_of(answer: &Result<ClusterAnswer, SubmitError>) -> i16 {
    answer.as_ref().err().map_or(ErrorCode::None, SubmitError::code).to_wire()
}
