use super::*;

fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

fn listen(host: &str, port: u16) -> Result<Vec<SocketAddr>, BindError> {
    let listeners =
        Listener::bind("PLAINTEXT", host, port, None, 16, &ConnectionLimits::new(10, 10))?;
    Ok(listeners.iter().map(|listener| listener.local_addr().unwrap()).collect())
}

#[test]
fn host_addresses_are_distinct_and_ipv4_comes_first() {
    // From a hosts file with `::1 localhost`, and 127.0.0.1 twice.
    let found = ["[::1]:9092", "127.0.0.1:9092", "127.0.0.1:9092"].map(address);
    let wanted = ["127.0.0.1:9092", "[::1]:9092"].map(address);
    assert_eq!(in_order(found.into_iter()), wanted);
}

#[test]
fn wildcard_host_means_all_addresses_of_both_families() {
    let both = ["0.0.0.0:9092", "[::]:9092"].map(address);
    for host in ["", "0.0.0.0"] {
        assert_eq!(addresses(host, 9092).unwrap(), both, "{host:?}");
    }
    assert_eq!(addresses("::", 9092).unwrap(), [both[1], both[0]]);
}

#[tokio::test]
async fn free_port_is_the_same_on_all_addresses() {
    let all = ["127.0.0.1:0", "127.0.0.2:0", "127.0.0.3:0"].map(address);
    let sockets = bind_all(&all, 16).unwrap();
    let bound: Vec<SocketAddr> = sockets.iter().map(|one| one.local_addr().unwrap()).collect();
    assert_eq!(bound.len(), 3);
    assert!(bound.iter().all(|one| one.port() != 0 && one.port() == bound[0].port()), "{bound:?}");
}

#[tokio::test]
async fn missing_address_is_skipped_and_a_used_one_is_an_error() {
    // 192.0.2.0/24 is reserved for documentation: no machine has it.
    let some = ["192.0.2.1:0", "127.0.0.1:0"].map(address);
    let sockets = bind_all(&some, 16).unwrap();
    let taken = sockets[0].local_addr().unwrap();
    assert_eq!((sockets.len(), taken.ip()), (1, some[1].ip()));
    assert!(bind_all(&some[..1], 16).is_err());

    let error = listen("127.0.0.1", taken.port()).unwrap_err();
    assert_eq!((error.source.kind(), &*error.address), (ErrorKind::AddrInUse, &*taken.to_string()));
}

#[tokio::test]
async fn host_name_listens_on_its_addresses() {
    let bound = listen("localhost", 0).unwrap();
    assert!(!bound.is_empty() && bound.iter().all(|address| address.ip().is_loopback()));
    let error = listen("no-such-host.invalid", 9092).unwrap_err();
    assert_eq!(error.address, "no-such-host.invalid:9092");
}

#[test]
fn listener_name_ignores_case() {
    let name = ListenerName::new("Internal");
    assert!(name.is("INTERNAL") && !name.is("EXTERNAL"));
}
