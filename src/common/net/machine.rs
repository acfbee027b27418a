//! Tells a machine that is gone from a process that is busy. The kernel accepts or refuses a
//! connection whatever the process does. Only a machine without power or network does neither.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use klog_os::{Socket, TaskSet, resolve};

/// A node that has been silent for so long is probed. It is longer than the time between two
/// heartbeats, and than a leader of the quorum holds a fetch.
pub const SUSPECT_AFTER: Duration = Duration::from_millis(600);
const ANSWER_WITHIN: Duration = Duration::from_millis(500);
/// The kernel repeats a lost SYN only after a second. So several attempts overlap.
const ATTEMPTS: u32 = 3;
const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(100);

/// Whether none of a machine's addresses accepts or refuses a connection within half a second.
pub async fn is_machine_gone(addresses: impl IntoIterator<Item = (String, u16)>) -> bool {
    let mut attempts = TaskSet::default();
    for (host, port) in addresses {
        // A name server that is slow says nothing about the machine.
        let Ok(found) = resolve(&host, port).await else { return false };
        for (address, attempt) in
            found.into_iter().flat_map(|it| (0..ATTEMPTS).map(move |at| (it, at)))
        {
            attempts.spawn(async move {
                sleep(BETWEEN_ATTEMPTS * attempt).await;
                match timeout(ANSWER_WITHIN - BETWEEN_ATTEMPTS * attempt, Socket::connect(address))
                    .await
                {
                    Ok(Ok(_)) => false,
                    Ok(Err(error)) => error.kind() == std::io::ErrorKind::HostUnreachable,
                    Err(_) => true,
                }
            });
        }
    }
    let mut is_gone = false;
    while let Some(is_silent) = attempts.join_next().await {
        is_gone = is_silent.unwrap_or(false);
        if !is_gone {
            break;
        }
    }
    is_gone
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use socket2::{Domain, Type};

    use super::*;

    /// A socket that listens and never accepts.
    fn listening(backlog: i32) -> (socket2::Socket, SocketAddr) {
        let socket = socket2::Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
        socket.listen(backlog).unwrap();
        let address = socket.local_addr().unwrap().as_socket().unwrap();
        (socket, address)
    }

    fn at(address: SocketAddr) -> (String, u16) {
        (address.ip().to_string(), address.port())
    }

    #[tokio::test]
    async fn busy_or_ended_process_is_no_lost_machine() {
        let (socket, address) = listening(128);
        assert!(!is_machine_gone([at(address)]).await);
        drop(socket);
        assert!(!is_machine_gone([at(address)]).await);
        assert!(!is_machine_gone([]).await);
    }

    #[tokio::test]
    async fn machine_is_gone_when_all_its_addresses_are_silent() {
        // The kernel drops a SYN for a full queue without an answer.
        let ((_full, silent), (_other, answering)) = (listening(0), listening(128));
        let _queued = Socket::connect(silent).await.unwrap();
        assert!(is_machine_gone([at(silent)]).await);
        assert!(!is_machine_gone([at(silent), at(answering)]).await);
    }
}
