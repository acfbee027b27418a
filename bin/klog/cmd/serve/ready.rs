//! Notifies a service manager that the broker is ready (systemd's `sd_notify`).

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use klog_os::platform::abstract_socket;

/// Sends `READY=1` to the socket in NOTIFY_SOCKET, if that is set. `@` marks an abstract name.
///
/// # Errors
/// If the socket cannot be reached.
pub fn notify(socket: Option<&OsStr>) -> io::Result<()> {
    let Some(name) = socket.filter(|name| !name.is_empty()) else { return Ok(()) };
    let address = match name.as_bytes().strip_prefix(b"@") {
        Some(name) => abstract_socket(name)?,
        None => SocketAddr::from_pathname(name)?,
    };
    UnixDatagram::unbound()?.send_to_addr(b"READY=1", &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn abstract_socket_receives_the_notification() {
        let name = format!("klog-test-{}", std::process::id());
        if !klog_os::platform::IS_LINUX {
            return assert!(notify(Some(OsStr::new("@klog"))).is_err());
        }
        let address = abstract_socket(name.as_bytes()).expect("a valid name");
        let socket = UnixDatagram::bind_addr(&address).expect("the name is free");
        notify(Some(OsStr::new(&format!("@{name}")))).expect("the socket is open");
        let mut buffer = [0; 16];
        let length = socket.recv(&mut buffer).expect("a message");
        assert_eq!(&buffer[..length], b"READY=1");
        assert!(notify(None).is_ok());
    }
}
