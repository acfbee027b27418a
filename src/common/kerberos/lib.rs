//! Kerberos logins (SASL GSSAPI, RFC 4752) over MIT's library, which is loaded at its first use.
//!
//! An [`Identity`] says where keys or tickets are. [`Initiator`] is the client's side of a login,
//! and [`Acceptor`] the broker's, which maps principals to users with [`LocalNameRules`]. The library
//! reads files and waits for the KDC, so every step of a login runs on a blocking thread.

mod acceptor;
mod error;
mod gss;
mod identity;
mod initiator;
mod java_options;
mod krb5;
mod library;
mod rules;
mod tickets;

pub use acceptor::{Acceptance, Acceptor, TicketRefusal};
pub use error::KerberosError;
pub use identity::{Identity, KEYTAB, PRINCIPAL, SERVICE_NAME};
pub use initiator::Initiator;
pub use java_options::{jaas_file_login, java_option};
pub use rules::{LocalNameRules, UnmappedName};

/// The offer and the choice of a security layer: none, and so no size of its messages.
const NO_SECURITY_LAYER: [u8; 4] = [1, 0, 0, 0];
