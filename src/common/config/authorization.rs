//! Checks the keys for authorization.

use super::broker::BrokerConfig;
use super::value::InvalidValue;

pub const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// The authorizers of Kafka with ZooKeeper. They checked the same ACLs by the same rules.
const OLD_AUTHORIZERS: [&str; 2] =
    ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"];

pub(super) fn checks_acls(class: &str) -> Result<bool, InvalidValue> {
    match class.trim() {
        "" => Ok(false),
        STANDARD_AUTHORIZER => Ok(true),
        old if OLD_AUTHORIZERS.contains(&old) => Ok(true),
        _ => Err(format!("klog runs no Java plug-ins; its authorizer is {STANDARD_AUTHORIZER}")),
    }
}

pub(super) fn super_users(list: &str) -> Result<Vec<String>, InvalidValue> {
    let users = list.split(';').map(str::trim).filter(|user| !user.is_empty());
    let user = |user: &str| match user.split_once(':') {
        Some((kind, name)) if !kind.is_empty() && !name.is_empty() => Ok(user.to_owned()),
        _ => Err(format!(
            "{user} is not a principal; write User:{user}, and separate principals with ';'"
        )),
    };
    users.map(user).collect()
}

impl BrokerConfig {
    /// The problems of the authorization that do not stop the broker.
    pub(super) fn authorization_warnings(&self) -> Vec<String> {
        if !self.checks_acls {
            let unused = !self.super_users.is_empty();
            let message = "super.users has no effect: authorizer.class.name is empty, so every client may do everything";
            return unused.then(|| message.to_owned()).into_iter().collect();
        }
        let mut warnings = Vec::new();
        if self.super_users.iter().any(|user| user == "User:ANONYMOUS") {
            warnings.push(
                "super.users has User:ANONYMOUS: every client without a login may do everything, and ACLs do not stop it".into(),
            );
        }
        if self.allow_without_acls {
            warnings.push(
                "allow.everyone.if.no.acl.found=true: everyone may use the resources that no ACL covers".into(),
            );
        }
        for (kind, name) in self.super_users.iter().filter_map(|user| user.split_once(':')) {
            if name.contains(",User:") || name.contains(", User:") {
                warnings.push(format!(
                    "super.users has the single principal {kind}:{name}; separate principals with ';'"
                ));
            } else if kind != "User" || name == "*" {
                warnings.push(format!(
                    "super.users has {kind}:{name}, which matches no client: name each one as User:NAME"
                ));
            } else if let Some(java) = java_form(name) {
                warnings.push(format!(
                    "super.users has {kind}:{name}, but clients with this certificate are {kind}:{java}"
                ));
            }
        }
        warnings
    }
}

/// The attributes at the end of a distinguished name in Java's order, which is from special to
/// general.
const GENERAL: [&str; 4] = ["C", "O", "DC", "ST"];

/// A distinguished name as Java writes it; `None` if it is so already, or is none. openssl puts
/// spaces between the parts, or slashes, or writes them from general to special.
fn java_form(name: &str) -> Option<String> {
    let parts: Vec<&str> = match name.strip_prefix('/') {
        Some(name) => name.split('/').collect(),
        None => split_unescaped(name),
    };
    let mut pairs: Vec<(&str, &str)> = Vec::new();
    for part in &parts {
        let (key, value) = part.split_once('=')?;
        pairs.push((key.trim(), value.trim()));
    }
    let is_special =
        |pair: Option<&(&str, &str)>| pair.is_some_and(|(key, _)| ["CN", "UID"].contains(key));
    let is_general =
        |pair: Option<&(&str, &str)>| pair.is_some_and(|(key, _)| GENERAL.contains(key));
    if is_general(pairs.first()) && is_special(pairs.last()) {
        pairs.reverse();
    }
    let written =
        pairs.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",");
    (written != name).then_some(written)
}

/// Splits at the commas without a backslash before them.
fn split_unescaped(name: &str) -> Vec<&str> {
    let (mut parts, mut start, mut escaped) = (Vec::new(), 0, false);
    for (at, byte) in name.bytes().enumerate() {
        if byte == b',' && !escaped {
            parts.push(&name[start..at]);
            start = at + 1;
        }
        escaped = byte == b'\\' && !escaped;
    }
    parts.push(&name[start..]);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Entry, Source, parse_yaml};

    fn load(entries: &[(&str, &str)]) -> Result<BrokerConfig, String> {
        let entry = |(key, value): &(&str, &str)| Entry {
            key: (*key).into(),
            value: (*value).into(),
            source: Source::CommandLine,
            shared: false,
        };
        let loaded = BrokerConfig::load(&entries.iter().map(entry).collect::<Vec<_>>());
        loaded.map(|loaded| loaded.config).map_err(|errors| errors[0].message.clone())
    }

    #[test]
    fn authorizers_of_kafka_check_acls_and_others_are_refused() {
        let authorizer = |class| load(&[("authorizer.class.name", class)]);
        for class in [STANDARD_AUTHORIZER, OLD_AUTHORIZERS[0], OLD_AUTHORIZERS[1]] {
            assert!(authorizer(class).expect("a valid class").checks_acls);
        }
        assert!(!authorizer("").expect("no class").checks_acls);
        let error = authorizer("com.example.Authorizer").expect_err("another class");
        assert!(error.contains(STANDARD_AUTHORIZER), "{error}");
    }

    #[test]
    fn super_users_may_have_commas_in_their_names() {
        let users = ["User:admin", "User:CN=node1,O=Ex"];
        let config = load(&[("super.users", " User:admin; User:CN=node1,O=Ex ;")]);
        assert_eq!(config.expect("valid users").super_users, users);
        let (entries, problems) = parse_yaml("super.users: [User:admin, 'User:CN=node1,O=Ex']\n");
        assert_eq!((&*entries[0].value, problems.len()), ("User:admin;User:CN=node1,O=Ex", 0));
        let error = load(&[("super.users", "User:admin;bob")]).expect_err("a name without a type");
        assert!(error.contains("User:bob"), "{error}");
    }

    #[test]
    fn distinguished_name_from_openssl_gets_a_warning_with_javas_form() {
        let java = "CN=node1,OU=Ops,O=Ex\\, Inc,C=DE";
        assert_eq!(java_form(java), None);
        for openssl in [
            "CN=node1, OU=Ops, O=Ex\\, Inc, C=DE",
            "C = DE, O = Ex\\, Inc, OU = Ops, CN = node1",
            "/C=DE/O=Ex\\, Inc/OU=Ops/CN=node1",
        ] {
            assert_eq!(java_form(openssl).as_deref(), Some(java), "{openssl}");
        }
        assert_eq!(java_form("alice"), None);
        let open = [
            ("authorizer.class.name", STANDARD_AUTHORIZER),
            ("allow.everyone.if.no.acl.found", "true"),
            ("super.users", "User:ANONYMOUS;User:C=DE, CN=node1"),
        ];
        let warnings = load(&open).expect("a valid config").authorization_warnings();
        assert_eq!(warnings.len(), 3, "{warnings:?}");
        assert!(warnings[2].ends_with("are User:CN=node1,C=DE"), "{}", warnings[2]);
    }
}
