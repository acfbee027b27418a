//! Text with escapes, `NAME=VALUE`, `HOST:PORT`, regular expressions.

use bytes::Bytes;
use klog_client::{PropertyError, parse_bootstrap_servers};
use klog_text::unescape;

/// [`unescape`] for the value of an option.
pub fn text(text: &str) -> Result<Bytes, String> {
    unescape(text).map(Bytes::from)
}

/// `NAME=VALUE`, split at the first `=`.
pub fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("write it as NAME=VALUE".to_owned()),
    }
}

/// A name that is part of a file's name.
pub fn file_stem(text: &str) -> Result<String, String> {
    match text.is_empty() || text.starts_with('.') || text.contains(['/', '\\']) {
        true => Err("a profile has a name, not a path; --command-config takes any file".to_owned()),
        false => Ok(text.to_owned()),
    }
}

/// `HOST:PORT`, with brackets around an IPv6 address.
pub fn server(text: &str) -> Result<String, String> {
    let example = |address: &str| format!("give HOST:PORT, for example {address}");
    let Some((host, port)) = text.rsplit_once(':') else {
        // `--listen 9092` means the port.
        return Err(match text {
            "" => example("localhost:9092"),
            port if port.parse::<u16>().is_ok() => example(&format!("127.0.0.1:{port}")),
            host => example(&format!("{host}:9092")),
        });
    };
    if host.is_empty() {
        return Err(example(&format!("localhost:{port}")));
    }
    if text.contains("//") {
        return Err("give HOST:PORT, without a protocol".to_owned());
    }
    if host.contains(':') && !(host.starts_with('[') && host.ends_with(']')) {
        return Err(format!("an IPv6 address needs brackets, for example [{host}]:{port}"));
    }
    port.parse::<u16>().map_err(|_| "a port is a number up to 65535".to_owned())?;
    Ok(text.to_owned())
}

/// `HOST[:PORT][,…]`, by default with port 9092. Also accepts `PLAINTEXT://HOST:PORT`, white space and empty items, as people
/// copy them from `advertised.listeners` or from a file saved on Windows.
pub fn servers(text: &str) -> Result<String, String> {
    let items = text.split(|c: char| c == ',' || c.is_whitespace() || c == '\u{feff}');
    for item in items.filter(|item| !item.is_empty()) {
        let address = item.rsplit('/').find(|part| !part.is_empty()).unwrap_or(item);
        if let Some((protocol @ ("http" | "https"), _)) = item.split_once("://") {
            return Err(format!("give HOST:PORT, without {protocol}://"));
        }
        if address.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(format!("the host is missing, for example localhost:{address}"));
        }
    }
    match parse_bootstrap_servers(text) {
        Ok(servers) => Ok(servers.join(",")),
        Err(PropertyError::BadValue { wanted, .. }) => {
            Err(format!("give {wanted}, for example localhost:9092"))
        }
        Err(error) => Err(error.to_string()),
    }
}

/// A regular expression over bytes, because keys and values need not be UTF-8.
pub fn pattern(text: &str) -> Result<regex::bytes::Regex, String> {
    regex::bytes::Regex::new(text).map_err(|e| pattern_error(&e))
}

/// The last line of an error: the lines before it are a drawing.
pub(super) fn pattern_error(error: &regex::Error) -> String {
    let text = error.to_string();
    let why = text.lines().last().unwrap_or_default();
    format!("not a regular expression: {}", why.strip_prefix("error: ").unwrap_or(why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_become_bytes() {
        assert_eq!(unescape(r"a\tb\n\0\\\x1f").as_deref(), Ok(&b"a\tb\n\0\\\x1f"[..]));
        assert!(unescape(r"\q").is_err());
        assert!(unescape(r"\x1").is_err());
        assert!(unescape("\\").is_err());
    }

    #[test]
    fn server_needs_host_and_port() {
        assert!(server("localhost:9092").is_ok());
        assert!(server("[::1]:9092").is_ok());
        for bad in ["", "localhost", ":9092", "::1:9092", "host:port", "host:70000", "http://a:1"] {
            assert!(server(bad).is_err(), "{bad:?}");
        }
        assert_eq!(server("9092"), Err("give HOST:PORT, for example 127.0.0.1:9092".to_owned()));
    }

    #[test]
    fn servers_are_read_as_people_copy_them() {
        for text in ["a:1,b:2", "PLAINTEXT://a:1,plaintext://b:2/", "a:1\r,b:2,", " a:1 b:2 "] {
            assert_eq!(servers(text).as_deref(), Ok("a:1,b:2"), "{text:?}");
        }
        assert_eq!(servers("[::1]:9092").as_deref(), Ok("[::1]:9092"));
        assert_eq!(servers("a,PLAINTEXT://b,[::1]").as_deref(), Ok("a:9092,b:9092,[::1]:9092"));
        for bad in ["", ",", "9092", "a 9092", "a:", ":9092", "a:port", "SSL://a:1"] {
            let error = servers(bad).unwrap_err();
            assert!(error.contains(":9092"), "{bad:?}: {error}");
        }
        assert_eq!(servers("http://a:1"), Err("give HOST:PORT, without http://".to_owned()));
    }

    #[test]
    fn pair_is_split_at_the_first_equals_sign() {
        assert_eq!(key_value("a=b=c"), Ok(("a".into(), "b=c".into())));
        assert_eq!(key_value("a="), Ok(("a".into(), String::new())));
        assert!(key_value("a").is_err());
        assert!(key_value("=b").is_err());
    }
}
