//! Keeps web pages from using a visitor's browser against the registry.

use std::net::Ipv4Addr;

use klog_http_server::ApiRequest;
use klog_registry::api::ApiError;

/// A page can make a browser send forms and text to any address, but not JSON.
pub(crate) fn check_content_type(request: &ApiRequest) -> Result<(), ApiError> {
    let is_json = |kind: &str| {
        let kind = kind.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        let subtype = kind.strip_prefix("application/").unwrap_or_default();
        matches!(subtype, "json" | "octet-stream") || subtype.ends_with("+json")
    };
    // A browser goes by the last type of a list.
    let is_typed = match request.header("content-type") {
        Some(kinds) => kinds.split(',').all(is_json),
        None => request.header("origin").is_none(),
    };
    let has_body = matches!(request.head.method.as_str(), "POST" | "PUT");
    if is_typed || !has_body { Ok(()) } else { Err(ApiError::WrongContentType) }
}

/// A page can point its own domain at the loopback address (DNS rebinding), and then send anything.
/// Other clients may use any name for this machine.
pub(crate) fn check_host(request: &ApiRequest) -> Result<(), ApiError> {
    let is_browser = request.header("origin").is_some()
        || request.header("user-agent").is_some_and(|it| it.starts_with("Mozilla/"));
    let host = request.header("host").and_then(|it| it.split(':').next()).unwrap_or_default();
    let is_fixed = host == "localhost" || host.starts_with('[') || host.parse::<Ipv4Addr>().is_ok();
    if is_fixed || !is_browser { Ok(()) } else { Err(ApiError::WrongHost) }
}
