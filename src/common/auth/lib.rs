//! Authentication: principals, SASL mechanisms and JAAS lines. Authorization: ACLs.
//!
//! [`SaslClient`] is the client's side of a login: it turns the server's tokens into the client's,
//! and checks that the server knows the password too. [`parse_jaas`] reads the credentials out of a
//! `sasl.jaas.config`. [`SaslServer`] is the server's side; it asks [`Accounts`] for passwords, keys
//! and the owners of tokens, which [`TokenRules`] checks. [`AclIndex`] decides what a principal may do. Pure: random bytes are an argument.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod acl;
mod acl_filter;
mod acl_host;
mod acl_index;
mod client;
mod delegation_token;
mod distinguished_name;
mod issuer_keys;
mod jaas;
mod jwt;
mod mechanism;
mod oauthbearer;
mod principal;
mod principal_rules;
#[cfg(test)]
mod rsa_signatures;
mod scram;
mod scram_credential;
mod scram_server;
mod server;

pub use acl::{
    Acl, CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, WILDCARD, target,
};
pub use acl_filter::{AclFilter, PatternFilter, optional};
pub use acl_host::{AclHost, InvalidHost};
pub use acl_index::{AclIndex, Client, Verdict};
pub use client::{SaslClient, SaslCredentials, SaslError};
pub use delegation_token::{token_credential, token_hmac};
pub use distinguished_name::distinguished_name;
pub use issuer_keys::{Algorithm, IssuerKeys, IssuerKeysFault};
pub use jaas::{JaasError, JaasLogin, LoginModule, parse_jaas, parse_jaas_file};
pub use jwt::{TokenFault, TokenOwner, TokenRules, token_lifetime};
pub use mechanism::{GSSAPI, SaslMechanism};
pub use principal::Principal;
pub use principal_rules::PrincipalRules;
pub use scram_credential::{
    DEFAULT_ITERATIONS, SALT_BYTES, ScramCredential, scram_salt, scram_salted_password,
};
pub use server::{Accounts, DelegationOwner, LoggedIn, LoginRefused, SaslServer, ServerToken};
