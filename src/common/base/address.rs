//! Addresses of the form `host:port`, in which an IPv6 address has brackets.

pub fn host_port(host: &str, port: impl std::fmt::Display) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// The host of an address, without brackets. The port is not checked.
pub fn host_of(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host)
}

/// The inverse of [`host_port`]; `None` without a valid port.
pub fn split_host_port(address: &str) -> Option<(&str, u16)> {
    let (_, port) = address.rsplit_once(':')?;
    Some((host_of(address), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_splits_into_the_parts_that_made_it() {
        for host in ["node1", "10.0.0.1", "::1", ""] {
            assert_eq!(split_host_port(&host_port(host, 9092)), Some((host, 9092)));
        }
        for address in ["node1", "node1:", "node1:65536", "[::1]"] {
            assert_eq!(split_host_port(address), None, "{address}");
        }
    }
}
