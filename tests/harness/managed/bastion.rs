//! A proxy for SOCKS5 and HTTP's CONNECT. Every host name leads to this machine.

use std::io::{self, Write as _};
use std::net::{Shutdown, TcpStream};

use super::{http_head, listen, take};

/// The only login, as a URL has it.
pub const LOGIN: &str = "me:planted%40";

/// Returns the proxy's address.
pub fn start() -> String {
    listen(|mut client| {
        let port = if take(&client, 1)? == [5] { socks(&client)? } else { http(&client)? };
        let Some(port) = port else { return Ok(()) };
        let mut target = TcpStream::connect(("127.0.0.1", port))?;
        let (mut from, mut to) = (target.try_clone()?, client.try_clone()?);
        std::thread::spawn(move || io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both)));
        io::copy(&mut client, &mut target).and(target.shutdown(Shutdown::Both))
    })
}

fn socks(mut client: &TcpStream) -> io::Result<Option<u16>> {
    let counted = move || take(client, take(client, 1)?[0].into());
    if !counted()?.contains(&2) {
        return client.write_all(&[5, 0xff]).map(|()| None);
    }
    client.write_all(&[5, 2])?;
    if [take(client, 1)?, counted()?, counted()?] != [&[1][..], b"me", b"planted@"] {
        return client.write_all(&[1, 1]).map(|()| None);
    }
    client.write_all(&[1, 0])?;
    assert_eq!(take(client, 4)?, [5, 1, 0, 3]);
    let port = counted().and_then(|_| take(client, 2))?;
    client.write_all(b"\x05\0\0\x03\x04self\0\0")?;
    Ok(Some(u16::from_be_bytes([port[0], port[1]])))
}

fn http(mut client: &TcpStream) -> io::Result<Option<u16>> {
    let head = http_head(client)?;
    if !head.contains("\r\nProxy-Authorization: Basic bWU6cGxhbnRlZEA=\r\n") {
        return client.write_all(b"HTTP/1.1 407 No\r\n\r\n").map(|()| None);
    }
    client.write_all(b"HTTP/1.0 200 Connection established\r\nVia: test\r\n\r\n")?;
    Ok(head.split([' ', ':']).nth(2).and_then(|port| port.parse().ok()))
}
