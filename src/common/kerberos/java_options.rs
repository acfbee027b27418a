//! The system properties that Kafka's scripts pass to Java in `KAFKA_OPTS`, and the JAAS file that
//! one of them names.

use klog_auth::{JaasLogin, LoginModule, parse_jaas_file};
use klog_base::decode_properties;

const MAX_FILE_BYTES: u64 = 1 << 20;

/// The value of `-DNAME=VALUE` in `KAFKA_OPTS`.
pub fn java_option(name: &str) -> Option<String> {
    let (options, prefix) = (std::env::var("KAFKA_OPTS").ok()?, format!("-D{name}="));
    options.split_whitespace().rev().find_map(|word| word.strip_prefix(&prefix)).map(str::to_owned)
}

/// The options of `module` in the first of `sections` that the JAAS file has.
///
/// # Errors
/// The file cannot be read or parsed. The message does not quote it.
pub fn jaas_file_login(
    sections: &[&str],
    module: LoginModule,
) -> Result<Option<JaasLogin>, String> {
    let Some(path) = java_option("java.security.auth.login.config") else { return Ok(None) };
    // With a second `=`, Java reads no other file.
    let path = path.trim_start_matches('=').trim_start_matches("file:");
    let fault =
        |cause: String| format!("the JAAS file {path} of KAFKA_OPTS is not usable: {cause}");
    let bytes = klog_os::read_whole_file(path.as_ref(), MAX_FILE_BYTES)
        .map_err(|cause| fault(cause.to_string()))?;
    let text = decode_properties(&bytes).map_err(|cause| fault(cause.to_string()))?;
    let mut all = parse_jaas_file(&text).map_err(|cause| {
        let line = text.chars().take(cause.column - 1).filter(|it| *it == '\n').count() + 1;
        fault(format!("line {line}: {} expected", cause.wanted))
    })?;
    let logins = sections.iter().find_map(|name| all.remove(*name));
    Ok(logins.into_iter().flatten().find(|login| login.module == module))
}

/// Fills in system properties such as `${user.home}`. Unknown ones stay, and so show in errors.
pub(crate) fn expand(mut text: &str) -> String {
    let mut out = String::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((name, after)) = rest.split_once('}')
    {
        let value = java_option(name).or_else(|| match name {
            "/" => Some("/".into()),
            "user.home" => std::env::var("HOME").ok(),
            "user.name" => std::env::var("USER").ok(),
            _ => None,
        });
        (out, text) = (out + before + &value.unwrap_or(format!("${{{name}}}")), after);
    }
    out + text
}
