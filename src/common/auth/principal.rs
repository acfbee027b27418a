use std::fmt;

use bytes::{BufMut, Bytes, BytesMut};
use bytestring::ByteString;

use klog_base::{Cursor, CursorError, put_uvarint};

/// The identity of a client, written as `User:alice`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Principal {
    /// `User` for every client that logs in. ACLs may name other types.
    pub kind: ByteString,
    pub name: ByteString,
}

impl Principal {
    /// A client that has not proved who it is.
    pub const ANONYMOUS: Principal = Principal {
        kind: ByteString::from_static("User"),
        name: ByteString::from_static("ANONYMOUS"),
    };

    pub fn user(name: impl Into<ByteString>) -> Principal {
        Principal { kind: ByteString::from_static("User"), name: name.into() }
    }

    /// Reads `TYPE:NAME`; `None` without a colon or a type. The name may contain colons.
    pub fn parse(text: &str) -> Option<Principal> {
        let (kind, name) = text.split_once(':').filter(|(kind, _)| !kind.is_empty())?;
        Some(Principal { kind: kind.into(), name: name.into() })
    }

    /// The reason why no client can be this principal, if there is one.
    pub fn mismatch(&self) -> Option<String> {
        let Principal { kind, name } = self;
        if *kind != "User" {
            return Some(format!(
                "{self} matches no client: every client is a User, as in User:{name}"
            ));
        }
        (name.trim() != &**name)
            .then(|| format!("'{self}' matches no client: remove the spaces around the name"))
    }

    /// Kafka's `DefaultPrincipalData` in version 0, for a request that a broker forwards.
    /// `by_token` says whether the client logged in with a delegation token.
    pub fn to_forwarded(&self, by_token: bool) -> Bytes {
        let mut out = BytesMut::new();
        out.put_i16(0);
        for text in [&self.kind, &self.name] {
            put_uvarint(&mut out, u32::try_from(text.len() + 1).unwrap_or(u32::MAX));
            out.put_slice(text.as_bytes());
        }
        out.put_u8(by_token.into());
        out.put_u8(0); // no tagged fields
        out.freeze()
    }

    /// Reads what [`Self::to_forwarded`] writes. `None` if it is not valid.
    pub fn from_forwarded(bytes: Bytes) -> Option<(Principal, bool)> {
        let mut input = Cursor::new(bytes);
        if input.i16().ok()? != 0 {
            return None;
        }
        let kind = compact_string(&mut input).ok()??;
        let name = compact_string(&mut input).ok()??;
        Some((Principal { kind, name }, input.u8().ok()? != 0))
    }
}

/// `None` if it is not text.
fn compact_string(input: &mut Cursor) -> Result<Option<ByteString>, CursorError> {
    let length = (input.uvarint()? as usize).saturating_sub(1);
    Ok(ByteString::try_from(input.take(length)?).ok())
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_a_principal_may_contain_colons() {
        let role = Principal::user("CN=a:b,O=c");
        assert_eq!(Principal::parse(&role.to_string()), Some(role));
        assert_eq!(Principal::parse("alice"), None);
        assert_eq!(Principal::parse(":alice"), None);
    }

    #[test]
    fn forwarded_principal_is_the_same() {
        let alice = Principal::user("alice".repeat(40));
        let bytes = alice.to_forwarded(true);
        assert_eq!(Principal::from_forwarded(bytes.clone()), Some((alice, true)));
        assert_eq!(Principal::from_forwarded(bytes.slice(..bytes.len() - 3)), None);
        assert_eq!(Principal::from_forwarded(Bytes::from_static(&[0, 1, 2])), None);
    }
}
