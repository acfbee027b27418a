//! Stand-ins for managed clusters, their clouds and bastions. All listen on loopback, and all
//! credentials are invented.

pub mod bastion;
pub mod cloud;
pub mod gateway;

use std::io::{self, Read as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use crate::ports::free_address;

/// A host name that fails without a question to a name server: its label is too long.
pub fn unresolvable(name: &str) -> String {
    format!("{name:x<64}.invalid")
}

/// Serves each connection in a thread, and returns the address.
fn listen(serve: impl Fn(TcpStream) -> io::Result<()> + Send + Sync + 'static) -> String {
    let (address, serve) = (free_address(), Arc::new(serve));
    let socket = TcpListener::bind(&address).expect("the address is free");
    thread::spawn(move || {
        for stream in socket.incoming().flatten() {
            let serve = serve.clone();
            thread::spawn(move || stream.set_nodelay(true).and_then(|()| serve(stream)).ok());
        }
    });
    address
}

fn take(mut stream: &TcpStream, count: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; count];
    stream.read_exact(&mut bytes).map(|()| bytes)
}

fn http_head(stream: &TcpStream) -> io::Result<String> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(take(stream, 1)?[0].into());
    }
    Ok(head)
}
