//! The addresses of pages, and of files that may take their place.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;

use hyper::Uri;
use hyper::http::uri::Scheme;

/// Where an issuer's tokens or keys are: a file, or a page of an HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OAuthUrl {
    File(PathBuf),
    Http(HttpUrl),
}

/// An absolute URL with `http` or `https`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpUrl {
    pub(crate) uri: Uri,
    /// Without the brackets of an IPv6 address.
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl OAuthUrl {
    /// Reads a URL with `https`, `http` or `file`.
    ///
    /// # Errors
    /// A description of valid URLs.
    pub fn parse(text: &str) -> Result<OAuthUrl, &'static str> {
        const WANTED: &str = "a URL that begins with https://, http:// or file:///";
        // Java also accepts the form with one slash.
        if let Some(path) = text.strip_prefix("file:") {
            let path = path.strip_prefix("//").unwrap_or(path);
            return match path.starts_with('/') {
                true => Ok(OAuthUrl::File(path.into())),
                false => Err(WANTED),
            };
        }
        let uri: Uri = text.parse().map_err(|_| WANTED)?;
        let is_secure = match uri.scheme() {
            Some(scheme) if *scheme == Scheme::HTTPS => true,
            Some(scheme) if *scheme == Scheme::HTTP => false,
            _ => return Err(WANTED),
        };
        if uri.authority().is_none_or(|authority| authority.as_str().contains('@')) {
            return Err("a URL without a user and a password");
        }
        let host = uri.host().filter(|host| !host.is_empty()).ok_or(WANTED)?;
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let port = uri.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
        Ok(OAuthUrl::Http(HttpUrl { uri, host, port }))
    }
}

impl HttpUrl {
    pub fn parse(text: &str) -> Option<HttpUrl> {
        let Ok(OAuthUrl::Http(url)) = OAuthUrl::parse(text) else { return None };
        Some(url)
    }

    pub fn is_secure(&self) -> bool {
        self.uri.scheme() == Some(&Scheme::HTTPS)
    }

    /// The value of the header `Host`.
    pub fn authority(&self) -> &str {
        self.uri.authority().map_or("", |authority| authority.as_str())
    }

    /// Whether the server is on this machine.
    pub fn is_local(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }
}

/// Without the query, which may have a secret.
impl fmt::Display for HttpUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_secure() { "https" } else { "http" };
        write!(f, "{scheme}://{}{}", self.authority(), self.uri.path())
    }
}

impl fmt::Display for OAuthUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OAuthUrl::File(path) => path.display().fmt(f),
            OAuthUrl::Http(url) => url.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_names_its_server_or_file() {
        for (text, host, port, is_secure) in [
            ("https://issuer.example/token?x=hunter2", "issuer.example", 443, true),
            ("HTTPS://issuer.example", "issuer.example", 443, true),
            ("http://[::1]:8080/token", "::1", 8080, false),
            ("http://localhost", "localhost", 80, false),
        ] {
            let OAuthUrl::Http(url) = OAuthUrl::parse(text).unwrap() else { panic!("{text}") };
            assert_eq!((&*url.host, url.port, url.is_secure()), (host, port, is_secure));
            assert_eq!(url.is_local(), host != "issuer.example");
            assert!(!url.to_string().contains("hunter2"), "{url}");
        }
        for text in ["file:///run/token", "file:/run/token"] {
            assert_eq!(OAuthUrl::parse(text), Ok(OAuthUrl::File("/run/token".into())));
        }
        for text in [
            "",
            "token",
            "/token",
            "file://host/x",
            "file:x",
            "ftp://a/b",
            "https://",
            "https://a:b@c",
        ] {
            assert!(OAuthUrl::parse(text).is_err(), "{text}");
        }
    }
}
