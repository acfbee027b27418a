//! TLS, logins, ACLs and quotas with every client.

mod acl_logins;
mod bounds;
mod delegation_tokens;
mod guarded_node;
mod indirect_rights;
mod kafka_acls;
mod kafka_quotas;
mod kerberos;
mod listener_tls;
mod listener_tls_mistakes;
pub mod logins;
mod oauth;
mod quotas;
mod random_requests;
mod registry_bounds;
mod secured;
mod users;
