//! The clients that an ACL applies to: all, one address, or a range of addresses (KIP-1276).

use core::net::IpAddr;

use ipnet::IpNet;

use super::acl::WILDCARD;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AclHost {
    Any,
    Address(IpAddr),
    Range(IpNet),
}

/// The reason why the host of an ACL matches no client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidHost {
    #[error("the host is empty: write * for all clients")]
    Empty,
    #[error("the host is not a range of addresses such as 10.0.0.0/8 or 2001:db8::/32")]
    Range,
    /// Kafka stores such an ACL.
    #[error("the host matches no client: ACLs compare IP addresses, not names")]
    Name,
}

impl AclHost {
    /// # Errors
    /// The text is neither `*`, an address nor a range.
    pub fn parse(text: &str) -> Result<AclHost, InvalidHost> {
        match text {
            "" => Err(InvalidHost::Empty),
            WILDCARD => Ok(AclHost::Any),
            _ if text.contains('/') => {
                let range: IpNet = text.parse().map_err(|_| InvalidHost::Range)?;
                // Clients with such an address count as IPv4.
                let is_mapped = range.addr().to_canonical() != range.addr();
                if is_mapped { Err(InvalidHost::Range) } else { Ok(AclHost::Range(range)) }
            }
            _ => {
                let address: IpAddr = text.parse().map_err(|_| InvalidHost::Name)?;
                Ok(AclHost::Address(address.to_canonical()))
            }
        }
    }

    pub fn matches(self, client: IpAddr) -> bool {
        match self {
            AclHost::Any => true,
            AclHost::Address(address) => address == client.to_canonical(),
            AclHost::Range(range) => range.contains(&client.to_canonical()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_matches_the_addresses_with_its_prefix() {
        let matches = |host, client: &str| {
            AclHost::parse(host).expect(host).matches(client.parse().expect(client))
        };
        assert!(matches("10.0.0.0/8", "10.255.0.1"));
        assert!(matches("10.1.2.3/16", "::ffff:10.1.0.9"));
        assert!(matches("2001:db8::/32", "2001:db8:1::5"));
        assert!(!matches("10.0.0.0/8", "11.0.0.0"));
        assert!(!matches("0.0.0.0/0", "2001:db8::1"));
    }

    #[test]
    fn host_that_matches_no_client_is_invalid() {
        assert_eq!(AclHost::parse(""), Err(InvalidHost::Empty));
        assert_eq!(AclHost::parse("db.example"), Err(InvalidHost::Name));
        for range in ["10.0.0.0/33", "10.0.0/8", "db/8", "10.0.0.0/", "::ffff:10.0.0.0/104"] {
            assert_eq!(AclHost::parse(range), Err(InvalidHost::Range), "{range}");
        }
    }
}
