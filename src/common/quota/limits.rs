//! Finds the quota that applies to a client.

use core::net::IpAddr;

use bytestring::ByteString;

use super::{Part, QuotaEntity, QuotaKey};
use klog_base::HashMap;

/// All quotas.
#[derive(Clone, Default, Debug)]
pub struct QuotaLimits {
    clients: HashMap<(QuotaKey, Part, Part), f64>,
    addresses: HashMap<IpAddr, f64>,
    any_address: Option<f64>,
}

/// The limit of a client. Clients with the same user and client id here share it.
#[derive(Clone, PartialEq, Debug)]
pub struct ClientLimit {
    pub value: f64,
    /// `None`: the limit does not depend on the user.
    pub user: Option<ByteString>,
    /// `None`: the limit does not depend on the client id.
    pub client_id: Option<ByteString>,
}

impl QuotaLimits {
    /// Adds a quota. Kafka's metadata may hold host names instead of addresses, which klog does not
    /// look up.
    pub fn insert(&mut self, entity: QuotaEntity, key: QuotaKey, value: f64) {
        match entity {
            QuotaEntity::Client { user, client_id } => {
                self.clients.insert((key, user, client_id), value);
            }
            QuotaEntity::Ip(None) => self.any_address = Some(value),
            QuotaEntity::Ip(Some(address)) => {
                if let Ok(address) = address.parse::<IpAddr>() {
                    self.addresses.insert(address.to_canonical(), value);
                }
            }
        }
    }

    /// Whether any client has a quota.
    pub fn has_clients(&self) -> bool {
        !self.clients.is_empty()
    }

    /// The limit of a client. A quota for the user goes before one for the client id, and a name
    /// before a default.
    pub fn of_client(
        &self,
        key: QuotaKey,
        user: &ByteString,
        client_id: &ByteString,
    ) -> Option<ClientLimit> {
        if self.clients.is_empty() {
            return None;
        }
        let named = |name: &ByteString| [Part::Named(name.clone()), Part::Default, Part::Any];
        let client_ids = named(client_id);
        for user_part in named(user) {
            for client_part in &client_ids {
                let found = self.clients.get(&(key, user_part.clone(), client_part.clone()));
                if let Some(value) = found {
                    return Some(ClientLimit {
                        value: *value,
                        user: (user_part != Part::Any).then(|| user.clone()),
                        client_id: (*client_part != Part::Any).then(|| client_id.clone()),
                    });
                }
            }
        }
        None
    }

    /// The most new connections per second from an address.
    pub fn of_address(&self, address: IpAddr) -> Option<f64> {
        self.addresses.get(&address.to_canonical()).copied().or(self.any_address)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Kafka's order: the first quota that exists applies.
    const ORDER: [(&str, &str); 8] = [
        ("name", "name"),
        ("name", "default"),
        ("name", ""),
        ("default", "name"),
        ("default", "default"),
        ("default", ""),
        ("", "name"),
        ("", "default"),
    ];

    fn part(kind: &str, name: &str) -> Part {
        match kind {
            "name" => Part::Named(ByteString::from(name)),
            "default" => Part::Default,
            _ => Part::Any,
        }
    }

    proptest! {
        /// Each quota has its own value, so the found value tells which quota was found.
        #[test]
        fn first_quota_in_kafkas_order_applies(
            quotas in prop::collection::btree_set((0..8_usize, 0..3_u8, 0..3_u8), 0..12),
            user in 0..3_u8,
            client_id in 0..3_u8,
        ) {
            let mut limits = QuotaLimits::default();
            let mut expected = None;
            let (key, names) = (QuotaKey::ProducerByteRate, ["a", "b", "c"]);
            for (value, (at, of_user, of_client)) in (1..).zip(&quotas) {
                let (user_kind, client_kind) = ORDER[*at];
                let entity = QuotaEntity::Client {
                    user: part(user_kind, names[usize::from(*of_user)]),
                    client_id: part(client_kind, names[usize::from(*of_client)]),
                };
                let matches = (user_kind != "name" || *of_user == user)
                    && (client_kind != "name" || *of_client == client_id);
                // A later quota for the same entity replaces the earlier one.
                if matches && expected.is_none_or(|(best, _)| *at <= best) {
                    expected = Some((*at, value));
                }
                limits.insert(entity, key, f64::from(value));
            }
            let names = names.map(ByteString::from_static);
            let (user, client_id) = (&names[usize::from(user)], &names[usize::from(client_id)]);
            let found = limits.of_client(key, user, client_id);
            prop_assert_eq!(
                found.as_ref().map(|limit| limit.value),
                expected.map(|(_, value): (usize, i32)| f64::from(value))
            );
            if let Some((limit, (at, _))) = found.zip(expected) {
                prop_assert_eq!(limit.user.is_some(), !ORDER[at].0.is_empty());
                prop_assert_eq!(limit.client_id.is_some(), !ORDER[at].1.is_empty());
            }
            prop_assert_eq!(limits.of_client(QuotaKey::ConsumerByteRate, user, client_id), None);
        }
    }

    #[test]
    fn address_without_a_quota_has_the_default() {
        let mut limits = QuotaLimits::default();
        let key = QuotaKey::ConnectionCreationRate;
        limits.insert(QuotaEntity::Ip(Some("::1".into())), key, 5.0);
        limits.insert(QuotaEntity::Ip(Some("some.host".into())), key, 7.0);
        let [known, other]: [IpAddr; 2] = ["::1", "10.0.0.7"].map(|ip| ip.parse().expect("an ip"));
        assert_eq!((limits.of_address(known), limits.of_address(other)), (Some(5.0), None));
        limits.insert(QuotaEntity::Ip(None), key, 2.0);
        assert_eq!((limits.of_address(known), limits.of_address(other)), (Some(5.0), Some(2.0)));
    }
}
