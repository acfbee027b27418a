//! The calls to ZooKeeper that klog needs: no watches, no TLS and no login.
//!
//! A call is sent when its future is made, and ZooKeeper executes calls in that order. Callers
//! pipeline by making several futures before they await the first, and bound their number.

mod error;
mod jute;
mod session;
#[cfg(test)]
mod tests;

use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

pub use self::error::CallError;
use self::jute::{Fields, Frame};
pub(crate) use self::session::Patience;
use self::session::{Call, OpCode, Session};
use crate::{Ensemble, Znode};

const DEFAULT_PORT: u16 = 2181;
const ANY_VERSION: i32 = -1;
/// Read, write, create, delete and administer.
const ALL_PERMISSIONS: i32 = 31;

#[derive(Clone, Copy)]
pub(crate) enum CreateMode {
    Persistent = 0,
    /// The znode ends with the session.
    Ephemeral = 1,
}

/// A session with ZooKeeper. Paths are relative to the chroot. Dropping it closes the session.
#[derive(Debug)]
pub(crate) struct ZooKeeperClient {
    calls: mpsc::UnboundedSender<Call>,
    /// Empty, or a path.
    chroot: String,
}

impl ZooKeeperClient {
    pub(crate) async fn connect(
        ensemble: &Ensemble,
        session_timeout: Duration,
        patience: Patience,
    ) -> Result<ZooKeeperClient, CallError> {
        let (servers, chroot) = ensemble.servers_and_chroot();
        let servers = servers.split(',').map(host_and_port).collect::<Option<_>>();
        let servers = servers.ok_or(CallError::InvalidAddress)?;
        let calls = Session::start(servers, session_timeout, patience).await?;
        Ok(ZooKeeperClient { calls, chroot: chroot.to_owned() })
    }

    /// Waits until the session ends.
    pub(crate) async fn ended(&self) {
        self.calls.closed().await;
    }

    pub(crate) fn get_data(
        &self,
        path: &str,
    ) -> impl Future<Output = Result<Znode, CallError>> + use<> {
        let response = self.call(OpCode::GetData, self.unwatched(path));
        async {
            let mut response = response.await?;
            let data = response.sized()?.to_vec();
            // The zxids and the times of the creation and of the last change.
            for _ in 0..4 {
                response.long()?;
            }
            Ok(Znode { data, version: response.int()? })
        }
    }

    /// The names of a znode's children.
    pub(crate) fn get_children(
        &self,
        path: &str,
    ) -> impl Future<Output = Result<Vec<String>, CallError>> + use<> {
        let response = self.call(OpCode::GetChildren, self.unwatched(path));
        async { response.await?.strings() }
    }

    pub(crate) fn set_data(
        &self,
        path: &str,
        data: &[u8],
    ) -> impl Future<Output = Result<(), CallError>> + use<> {
        self.change(OpCode::SetData, self.path(path).sized(data).int(ANY_VERSION))
    }

    pub(crate) fn delete(&self, path: &str) -> impl Future<Output = Result<(), CallError>> + use<> {
        self.change(OpCode::Delete, self.path(path).int(ANY_VERSION))
    }

    /// Creates a znode that is open to all clients.
    pub(crate) fn create(
        &self,
        path: &str,
        data: &[u8],
        mode: CreateMode,
    ) -> impl Future<Output = Result<(), CallError>> + use<> {
        self.change(OpCode::Create, creation(self.path(path), data, mode))
    }

    /// Creates an empty znode and its parents below the chroot, as far as they are missing.
    pub(crate) async fn create_with_parents(&self, path: &str) -> Result<(), CallError> {
        self.create_below(&self.chroot, path).await
    }

    pub(crate) async fn create_chroot(&self) -> Result<(), CallError> {
        if self.chroot.is_empty() { Ok(()) } else { self.create_below("", &self.chroot).await }
    }

    /// Begins with the deepest znode: the ACLs further up may refuse even the attempt.
    async fn create_below(&self, root: &str, path: &str) -> Result<(), CallError> {
        let create = |path: &str| {
            let path = Fields::default().sized(format!("{root}{path}").as_bytes());
            let created = self.change(OpCode::Create, creation(path, b"", CreateMode::Persistent));
            async {
                match created.await {
                    Err(CallError::NodeExists) => Ok(()),
                    other => other,
                }
            }
        };
        let (mut next, mut missing) = (path, Vec::new());
        while let Err(error) = create(next).await {
            match next.rsplit_once('/') {
                Some((parent, _)) if error == CallError::NoNode && !parent.is_empty() => {
                    missing.push(std::mem::replace(&mut next, parent));
                }
                _ => return Err(error),
            }
        }
        while let Some(path) = missing.pop() {
            create(path).await?;
        }
        Ok(())
    }

    fn path(&self, path: &str) -> Fields {
        Fields::default().sized(format!("{}{path}", self.chroot).as_bytes())
    }

    fn unwatched(&self, path: &str) -> Fields {
        self.path(path).boolean(false)
    }

    fn change(
        &self,
        op_code: OpCode,
        request: Fields,
    ) -> impl Future<Output = Result<(), CallError>> + use<> {
        let response = self.call(op_code, request);
        async { response.await.map(drop) }
    }

    fn call(
        &self,
        op_code: OpCode,
        request: Fields,
    ) -> impl Future<Output = Result<Frame, CallError>> + use<> {
        let (answer, response) = oneshot::channel();
        // An ended session drops the call, and `answer` with it.
        let _ = self.calls.send(Call { op_code, request, answer });
        async { response.await.unwrap_or(Err(CallError::SessionExpired)) }
    }
}

fn creation(path: Fields, data: &[u8], mode: CreateMode) -> Fields {
    let acls = Fields::default().int(1).int(ALL_PERMISSIONS).sized(b"world").sized(b"anyone");
    path.sized(data).then(&acls).int(mode as i32)
}

/// Parses `host`, `host:port`, `[IPv6]` or `[IPv6]:port`.
fn host_and_port(server: &str) -> Option<(String, u16)> {
    let (host, port) = match server.strip_prefix('[') {
        Some(rest) => match rest.split_once(']')? {
            (host, "") => (host, ""),
            (host, port) => (host, port.strip_prefix(':')?),
        },
        None => server.rsplit_once(':').unwrap_or((server, "")),
    };
    let port = if port.is_empty() { DEFAULT_PORT } else { port.parse().ok()? };
    (!host.is_empty() && port != 0).then(|| (host.to_owned(), port))
}
