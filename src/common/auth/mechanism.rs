use std::fmt;

use crate::LoginModule;

/// The mechanism of Kerberos, which the system's library runs.
pub const GSSAPI: &str = "GSSAPI";

/// A SASL mechanism with a password or a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SaslMechanism {
    /// User and password in clear text (RFC 4616); protected only by TLS.
    Plain,
    /// A proof of the password (RFC 7677).
    ScramSha256,
    /// The same with SHA-512.
    ScramSha512,
    /// A token that a third party has issued and signed (RFC 7628).
    OAuthBearer,
}

impl SaslMechanism {
    pub const ALL: [SaslMechanism; 4] = [
        SaslMechanism::Plain,
        SaslMechanism::ScramSha256,
        SaslMechanism::ScramSha512,
        SaslMechanism::OAuthBearer,
    ];
    /// The mechanisms with user and password.
    pub const WITH_PASSWORDS: [SaslMechanism; 3] =
        [SaslMechanism::Plain, SaslMechanism::ScramSha256, SaslMechanism::ScramSha512];

    /// The registered name.
    pub fn name(self) -> &'static str {
        match self {
            SaslMechanism::Plain => "PLAIN",
            SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
            SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
            SaslMechanism::OAuthBearer => "OAUTHBEARER",
        }
    }

    /// The class of the mechanism's JAAS lines.
    #[doc(hidden)]
    pub fn login_module(self) -> LoginModule {
        match self {
            SaslMechanism::Plain => LoginModule::Plain,
            SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512 => LoginModule::Scram,
            SaslMechanism::OAuthBearer => LoginModule::OAuthBearer,
        }
    }

    /// The number in Kafka's records and requests about users; `None` for mechanisms whose
    /// users are elsewhere.
    pub fn scram_number(self) -> Option<i8> {
        match self {
            SaslMechanism::Plain | SaslMechanism::OAuthBearer => None,
            SaslMechanism::ScramSha256 => Some(1),
            SaslMechanism::ScramSha512 => Some(2),
        }
    }

    /// The mechanism with this number in Kafka's records and requests about users.
    pub fn scram(number: i8) -> Option<SaslMechanism> {
        SaslMechanism::ALL.into_iter().find(|one| one.scram_number() == Some(number))
    }

    /// The mechanism with this name, in any case.
    pub fn named(name: &str) -> Option<SaslMechanism> {
        SaslMechanism::ALL.into_iter().find(|one| one.name().eq_ignore_ascii_case(name))
    }
}

impl fmt::Display for SaslMechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
