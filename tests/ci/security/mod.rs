//! TLS, logins, ACLs and quotas with every client.

mod acl_logins;
mod delegation_tokens;
mod kafka_acls;
mod kafka_quotas;
mod listener_tls;
mod listener_tls_mistakes;
pub mod logins;
mod oauth;
mod quotas;
mod secured;
mod users;
