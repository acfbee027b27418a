//! The causes of failed logins.

use std::time::Duration;

use crate::UnmappedName;
use klog_net::SecurityError;

/// The library's codes count from here. The first 128 are the errors of RFC 4120, 7.5.9.
const FIRST_CODE: i32 = -1_765_328_384;
pub(crate) const UNKNOWN_SERVICE: i32 = FIRST_CODE + 7;
const NEVER_VALID: i32 = FIRST_CODE + 11;
const PREAUTHENTICATION_FAILED: i32 = FIRST_CODE + 24;
const KDC_UNAVAILABLE: i32 = FIRST_CODE + 29;
const BAD_INTEGRITY: i32 = FIRST_CODE + 31;
const EXPIRED: i32 = FIRST_CODE + 32;
const NOT_YET_VALID: i32 = FIRST_CODE + 33;
const REPLAY: i32 = FIRST_CODE + 34;
const NOT_US: i32 = FIRST_CODE + 35;
const SKEW: i32 = FIRST_CODE + 37;
const BAD_KEY_VERSION: i32 = FIRST_CODE + 44;
const NO_KEY: i32 = FIRST_CODE + 45;
const WRONG_PRINCIPAL: i32 = FIRST_CODE + 144;
const KDC_SKEW: i32 = FIRST_CODE + 148;
const UNKNOWN_REALM: i32 = FIRST_CODE + 154;
const KDC_UNREACHABLE: i32 = FIRST_CODE + 156;
const KDC_UNRESOLVED: i32 = FIRST_CODE + 220;

/// Why a login failed. No message contains a key or a ticket.
#[derive(Clone, Debug, thiserror::Error)]
pub enum KerberosError {
    #[error(
        "cannot load MIT's Kerberos library ({0}); install libgssapi-krb5-2 (Debian) or krb5-libs (Red Hat)"
    )]
    NoLibrary(String),
    #[error("{text}{}", explanation(*code).map(|it| format!(" ({it})")).unwrap_or_default())]
    Library { code: i32, text: String },
    #[error("cannot use {keytab} for {principal}: {cause}")]
    Keytab { keytab: String, principal: String, cause: Box<KerberosError> },
    #[error("no ticket: {0}; run kinit, or set sasl.kerberos.keytab and sasl.kerberos.principal")]
    NoTicket(Box<KerberosError>),
    #[error("{cache} belongs to {owner}, not to {principal}")]
    OtherOwner { cache: String, owner: String, principal: String },
    #[error("{0} is empty")]
    EmptyCache(String),
    #[error("the ticket of {principal} in {cache} has expired; run kinit")]
    Expired { principal: String, cache: String },
    #[error("no ticket for {service}: {cause}")]
    Service { service: String, cause: Box<KerberosError> },
    #[error("the KDC did not answer within {0:?}")]
    SilentKdc(Duration),
    #[error("{0:?} is not a valid name")]
    BadName(String),
    #[error(transparent)]
    Unmapped(#[from] UnmappedName),
    #[error("invalid GSSAPI message: {0}")]
    Protocol(&'static str),
    #[error("the login was interrupted")]
    Interrupted,
}

impl KerberosError {
    /// Whether no KDC has given a verdict.
    pub(crate) fn is_outage(&self) -> bool {
        matches!(self, Self::SilentKdc(_) | Self::Interrupted)
            || matches!(
                self.code(),
                Some(KDC_UNAVAILABLE | KDC_UNREACHABLE | KDC_UNRESOLVED | UNKNOWN_REALM)
            )
    }

    pub(crate) fn is_other_owner(&self) -> bool {
        matches!(self, Self::NoTicket(cause) if matches!(**cause, Self::OtherOwner { .. }))
    }

    /// The library's code at the root of this error.
    pub(crate) fn code(&self) -> Option<i32> {
        match self {
            Self::Library { code, .. } => Some(*code),
            Self::Keytab { cause, .. } | Self::Service { cause, .. } => cause.code(),
            _ => None,
        }
    }
}

/// The usual cause of a code, without names or paths: brokers also send it to strangers.
pub(crate) fn explanation(code: i32) -> Option<&'static str> {
    Some(match code {
        UNKNOWN_SERVICE => {
            "the host name and sasl.kerberos.service.name must match the broker's principal"
        }
        SKEW | KDC_SKEW | NOT_YET_VALID | NEVER_VALID => {
            "the clocks of client, broker and KDC differ too much"
        }
        EXPIRED => "the ticket has expired, or the clocks differ too much",
        PREAUTHENTICATION_FAILED | BAD_INTEGRITY | BAD_KEY_VERSION => {
            "the keytab or the ticket is older than the principal's key"
        }
        NOT_US | NO_KEY | WRONG_PRINCIPAL => {
            "the ticket is for another host name or service than the broker's principal"
        }
        REPLAY => "the same message has logged in before",
        UNKNOWN_REALM | KDC_UNREACHABLE | KDC_UNRESOLVED => {
            "/etc/krb5.conf, or the file in KRB5_CONFIG, lists the KDCs"
        }
        _ => return None,
    })
}

impl From<KerberosError> for SecurityError {
    fn from(error: KerberosError) -> SecurityError {
        // A ticket may expire during a login.
        let may_recover = error.is_outage() || error.code() == Some(EXPIRED);
        SecurityError::Kerberos { detail: error.to_string(), may_recover }
    }
}
