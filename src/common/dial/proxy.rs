//! Asks a proxy for a tunnel: SOCKS5 (RFC 1928, RFC 1929) or HTTP's CONNECT. The proxy resolves names.

use std::io::{self, ErrorKind};
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use klog_os::Socket;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{DialError, split};
use klog_base::Secret;

const MAX_HEAD_BYTES: usize = 16 << 10;
const SOCKS5: u8 = 5;
const NO_LOGIN: u8 = 0;
const PASSWORD: u8 = 2;
const CONNECT: u8 = 1;
const IPV4: u8 = 1;
const NAME: u8 = 3;
const IPV6: u8 = 4;

#[derive(Debug)]
pub(super) struct Proxy {
    pub(super) address: String,
    is_socks: bool,
    login: Option<(String, Secret)>,
}

impl Proxy {
    pub(super) fn parse(url: &str) -> Option<Proxy> {
        let (scheme, rest) = url.split_once("://")?;
        let is_socks = match &*scheme.to_ascii_lowercase() {
            "socks5h" | "socks5" => true,
            "http" => false,
            _ => return None,
        };
        let (login, address) = match rest.rsplit_once('@') {
            None => (None, rest),
            Some((login, address)) => {
                let (user, password) = login.split_once(':')?;
                let part = |text| percent_decoded(text).filter(|it| !is_socks || it.len() <= 255);
                (Some((part(user)?, Secret::new(part(password)?))), address)
            }
        };
        let address = address.trim_end_matches('/');
        split(address).map(|_| Proxy { address: address.to_owned(), is_socks, login })
    }

    /// Turns a connection to the proxy into one to `target`.
    pub(super) async fn tunnel(
        &self,
        mut stream: Socket,
        target: &str,
    ) -> Result<Socket, DialError> {
        let (host, port) = split(target).ok_or_else(|| refused("the target is not HOST:PORT"))?;
        let asked = match self.is_socks {
            true => self.ask_socks(&mut stream, host, port).await,
            false => self.ask_http(&mut stream, target).await,
        };
        match asked {
            Err(DialError::Connect(cause)) if cause.kind() == ErrorKind::UnexpectedEof => {
                Err(failed("closed the connection, as ssh does if it cannot reach the target"))
            }
            asked => asked.map(|()| stream),
        }
    }

    async fn ask_socks(&self, stream: &mut Socket, host: &str, port: u16) -> Result<(), DialError> {
        let methods: &[u8] = if self.login.is_some() { &[NO_LOGIN, PASSWORD] } else { &[NO_LOGIN] };
        stream.write_all(&counted(&[SOCKS5], methods)).await?;
        match (stream.read_u16().await?.to_be_bytes(), &self.login) {
            ([SOCKS5, NO_LOGIN], _) => {}
            ([SOCKS5, PASSWORD], Some((user, password))) => {
                let login = counted(&counted(&[1], user.as_bytes()), password.expose().as_bytes());
                stream.write_all(&login).await?;
                if let [_, 1..=255] = stream.read_u16().await?.to_be_bytes() {
                    return Err(self.login_refused());
                }
            }
            ([SOCKS5, _], _) => return Err(self.login_refused()),
            _ => return Err(refused("the answer is not SOCKS5")),
        }
        let host = match host.parse() {
            Ok(IpAddr::V4(ip)) => [&[IPV4][..], &ip.octets()].concat(),
            Ok(IpAddr::V6(ip)) => [&[IPV6][..], &ip.octets()].concat(),
            Err(_) => counted(&[NAME], host.as_bytes()),
        };
        stream.write_all(&[&[SOCKS5, CONNECT, 0][..], &host, &port.to_be_bytes()].concat()).await?;
        let length = match stream.read_u32().await?.to_be_bytes() {
            [SOCKS5, 0, _, IPV4] => 4,
            [SOCKS5, 0, _, IPV6] => 16,
            [SOCKS5, 0, _, NAME] => stream.read_u8().await?,
            [SOCKS5, 2, ..] => return Err(refused("its rules forbid this target")),
            [SOCKS5, 5, ..] => return Err(failed("the target refused the connection")),
            [SOCKS5, code @ 1..=255, ..] => {
                return Err(failed(&format!("cannot reach the target (SOCKS5 reply {code})")));
            }
            _ => return Err(refused("the answer is not SOCKS5")),
        };
        // The proxy's own address and port.
        stream.read_exact(&mut vec![0; usize::from(length) + 2]).await?;
        Ok(())
    }

    async fn ask_http(&self, stream: &mut Socket, target: &str) -> Result<(), DialError> {
        let mut request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n");
        if let Some((user, password)) = &self.login {
            let login = STANDARD.encode(format!("{user}:{}", password.expose()));
            request += &format!("Proxy-Authorization: Basic {login}\r\n");
        }
        stream.write_all((request + "\r\n").as_bytes()).await?;
        // Byte by byte: all after the blank line belongs to the tunnel.
        let mut head = Vec::new();
        while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
            head.push(stream.read_u8().await?);
            if head.len() > MAX_HEAD_BYTES || head.iter().zip(b"HTTP/").any(|(a, b)| a != b) {
                return Err(refused("the answer is not HTTP"));
            }
        }
        let head = String::from_utf8_lossy(&head);
        match head.split_whitespace().nth(1).and_then(|status| status.parse::<u16>().ok()) {
            Some(200..300) => Ok(()),
            Some(407) => Err(self.login_refused()),
            Some(status @ (404 | 408 | 429 | 500..)) => {
                Err(failed(&format!("cannot reach the target (status {status})")))
            }
            Some(status) => Err(refused(&format!("refused CONNECT with status {status}"))),
            None => Err(refused("the answer is not HTTP")),
        }
    }

    fn login_refused(&self) -> DialError {
        match self.login {
            Some(_) => refused("refused the user or the password"),
            None => refused("needs a user and a password"),
        }
    }
}

fn refused(reason: &str) -> DialError {
    DialError::Refused(reason.to_owned())
}

fn failed(reason: &str) -> DialError {
    io::Error::other(reason).into()
}

/// Appends at most 255 `bytes`, after their length.
fn counted(before: &[u8], bytes: &[u8]) -> Vec<u8> {
    [before, &[bytes.len() as u8], bytes].concat()
}

fn percent_decoded(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next()?);
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}
