//! Round trips of the consumer protocol's bytes.

use super::protocol::*;
use bytes::{BufMut, Bytes, BytesMut};
use bytestring::ByteString;
use proptest::collection::{btree_map, btree_set, vec};
use proptest::option;
use proptest::prelude::*;

fn name() -> impl Strategy<Value = ByteString> {
    "[a-zé😀]{0,6}".prop_map(ByteString::from)
}

fn some_partitions() -> impl Strategy<Value = PartitionsByName> {
    btree_map(name(), vec(any::<i32>(), 0..5), 0..5)
}

fn user_data() -> impl Strategy<Value = Option<Bytes>> {
    option::of(vec(any::<u8>(), 0..9).prop_map(Bytes::from))
}

prop_compose! {
    fn subscription()(
        topics in btree_set(name(), 0..5),
        user_data in user_data(),
        owned in some_partitions(),
        generation_id in any::<i32>(),
        rack_id in option::of(name()),
    ) -> Subscription {
        Subscription { version: NEWEST, topics, user_data, owned, generation_id, rack_id }
    }
}

/// A subscription after a round trip through an older version.
fn as_of(version: i16, subscription: Subscription) -> Subscription {
    let nothing = Subscription::default();
    Subscription {
        version,
        owned: if version >= 1 { subscription.owned } else { nothing.owned },
        generation_id: if version >= 2 {
            subscription.generation_id
        } else {
            nothing.generation_id
        },
        rack_id: if version >= 3 { subscription.rack_id } else { nothing.rack_id },
        ..subscription
    }
}

proptest! {
    #[test]
    fn subscription_survives_a_round_trip(subscription in subscription(), version in 0..=NEWEST) {
        let bytes = subscription.write(version);
        prop_assert_eq!(Subscription::read(bytes.clone()), Ok(as_of(version, subscription)));
        for length in 0..bytes.len() {
            prop_assert!(Subscription::read(bytes.slice(..length)).is_err());
        }
    }

    #[test]
    fn assignment_survives_a_round_trip(
        partitions in some_partitions(), user_data in user_data(), version in 0..=NEWEST,
    ) {
        let subscription = Assignment { version, partitions, user_data };
        let bytes = subscription.write(version);
        prop_assert_eq!(Assignment::read(bytes.clone()), Ok(subscription));
        for length in 1..bytes.len() {
            prop_assert!(Assignment::read(bytes.slice(..length)).is_err());
        }
    }

    #[test]
    fn newer_version_reads_as_the_newest_known(subscription in subscription(), more: Vec<u8>) {
        let mut bytes = BytesMut::from(&subscription.write(NEWEST)[..]);
        bytes[..2].copy_from_slice(&(NEWEST + 1).to_be_bytes());
        bytes.put_slice(&more);
        let read = Subscription { version: NEWEST + 1, ..subscription };
        prop_assert_eq!(Subscription::read(bytes.freeze()), Ok(read));
    }

    #[test]
    fn random_bytes_never_panic(bytes: Vec<u8>, version in -1..=5_i16) {
        let mut versioned = BytesMut::new();
        versioned.put_i16(version);
        versioned.put_slice(&bytes);
        for bytes in [Bytes::from(bytes), versioned.freeze()] {
            let _ = Subscription::read(bytes.clone());
            let _ = Assignment::read(bytes);
        }
    }
}

#[test]
fn malformed_bytes_are_refused() {
    let read = |bytes: &'static [u8]| Subscription::read(Bytes::from_static(bytes));
    assert_eq!(read(&[0xff, 0xff]), Err(ProtocolError::Version { version: -1 }));
    let many = read(&[0, 0, 0x7f, 0xff, 0xff, 0xff, 0, 0]);
    assert_eq!(many, Err(ProtocolError::Count { count: i32::MAX, left_bytes: 2 }));
    let null = read(&[0, 0, 0, 0, 0, 1, 0xff, 0xff]);
    assert_eq!(null, Err(ProtocolError::Count { count: -1, left_bytes: 0 }));
    assert_eq!(read(&[0, 0, 0, 0, 0, 1, 0, 1, 0xff]), Err(ProtocolError::NotUtf8));
}

#[test]
fn overlong_names_are_omitted() {
    let long = ByteString::from("t".repeat(1 << 15));
    let subscription = Subscription {
        topics: [long.clone(), "t".into()].into(),
        owned: [(long.clone(), vec![0])].into(),
        rack_id: Some(long),
        ..Subscription::default()
    };
    let read = Subscription { topics: ["t".into()].into(), ..Subscription::default() };
    assert_eq!(Subscription::read(subscription.write(NEWEST)), Ok(read));
}
