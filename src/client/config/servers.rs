//! Parses `bootstrap.servers` in the spellings of Java and librdkafka, and as copied from
//! `advertised.listeners`.

use super::PropertyError;
use super::value::Expected;

/// Kafka's port, for servers without one.
const PORT: u16 = 9092;

/// Parses a list of brokers: `host:port`, `host` (port 9092), `[v6]:port` or
/// `PLAINTEXT://host:port`, separated by commas or white space. Returns each as `host:port`.
/// Ignores empty items, such as after a comma at the end.
///
/// # Errors
/// `BadValue` for the first item that is not valid: a protocol other than PLAINTEXT, a bad port, an
/// IPv6 address without brackets; or if the list is empty.
pub fn parse_bootstrap_servers(text: &str) -> Result<Vec<String>, PropertyError> {
    parse(text).map_err(|wanted| PropertyError::BadValue {
        name: "bootstrap.servers".to_owned(),
        value: text.to_owned(),
        wanted,
    })
}

pub(super) fn parse(text: &str) -> Result<Vec<String>, Expected> {
    let items = text.split(|c: char| c == ',' || c.is_whitespace() || c == '\u{feff}');
    let items = items.filter(|item| !item.is_empty());
    let servers: Vec<String> = items.map(server).collect::<Result<_, Expected>>()?;
    if servers.is_empty() { Err("host:port, several separated by commas") } else { Ok(servers) }
}

fn server(text: &str) -> Result<String, Expected> {
    let rest = match text.split_once("://") {
        Some((scheme, rest)) => {
            check_protocol(scheme)?;
            rest.strip_suffix('/').unwrap_or(rest)
        }
        None => text,
    };
    let (host, port) = match rest.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, port),
        Some(_) if !(rest.starts_with('[') && rest.ends_with(']')) => {
            return Err("an IPv6 address in brackets, for example [::1]:9092");
        }
        _ => (rest, ""),
    };
    let port = match port {
        "" if rest.ends_with(':') => return Err("a port after the colon"),
        "" => PORT,
        port => match port.parse::<u16>() {
            Ok(port) if port > 0 => port,
            _ => return Err("a port from 1 to 65535 after the colon"),
        },
    };
    let is_name = |c: char| c.is_alphanumeric() || "-._%:[]".contains(c);
    match !host.is_empty() && host.chars().all(is_name) {
        true => Ok(format!("{host}:{port}")),
        false => Err("host:port, several separated by commas"),
    }
}

/// Refuses listeners of other protocols: an address alone does not turn on TLS.
fn check_protocol(scheme: &str) -> Result<(), Expected> {
    match scheme.to_ascii_uppercase().as_str() {
        "PLAINTEXT" => Ok(()),
        "SSL" => Err("host:port without `SSL://`; `security.protocol=SSL` turns on TLS"),
        "SASL_PLAINTEXT" => Err(
            "host:port without `SASL_PLAINTEXT://`; `security.protocol=SASL_PLAINTEXT` turns on SASL",
        ),
        "SASL_SSL" => Err(
            "host:port without `SASL_SSL://`; `security.protocol=SASL_SSL` turns on TLS and SASL",
        ),
        _ => Err("host:port or PLAINTEXT://host:port"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_parse_in_every_spelling_of_other_clients() {
        let spellings = [
            ("a", "a:9092"),
            ("PLAINTEXT://a:1", "a:1"),
            ("plaintext://[::1]:1/", "[::1]:1"),
            ("a:1,", "a:1"),
            (" a:1\r", "a:1"),
            ("\u{feff}a:1\r\n", "a:1"),
            ("[::1]", "[::1]:9092"),
            ("a_b.c-d:1", "a_b.c-d:1"),
        ];
        for (text, server) in spellings {
            assert_eq!(parse(text).as_deref(), Ok(&[server.to_owned()][..]), "{text:?}");
        }
        assert_eq!(parse("a, b:1 ,[::1]:2 c").unwrap(), ["a:9092", "b:1", "[::1]:2", "c:9092"]);
    }

    #[test]
    fn refused_server_names_its_fault() {
        let faults = [
            ("SSL://a:1", "TLS"),
            ("SASL_PLAINTEXT://a:1", "SASL"),
            ("sasl_ssl://a:1", "TLS and SASL"),
            ("http://a:1", "PLAINTEXT://host:port"),
            ("a:70000", "65535"),
            ("a:0", "65535"),
            ("a:b", "port"),
            ("a:", "port"),
            ("::1", "brackets"),
            (":1", "host:port"),
            ("a/b:1", "host:port"),
            ("", "host:port"),
            (" ,\r\n", "host:port"),
        ];
        for (text, named) in faults {
            let fault = parse(text).unwrap_err();
            assert!(fault.contains(named), "{text:?}: {fault}");
        }
    }
}
