//! Round trips through another implementation of the protocol, the crate kafka-protocol.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestKind, ResponseKind};

use super::random::{Rng, Shape, body};
use super::{MessageType, message_types};

const ROUNDS: usize = 12;

/// A message of the other implementation.
#[derive(PartialEq, Debug)]
enum Theirs {
    Request(RequestKind),
    Response(ResponseKind),
}

/// Returns `None` if the other implementation lacks a version that it claims for the API.
fn decode(message: &MessageType, key: ApiKey, version: i16, body: &Bytes) -> Option<Theirs> {
    let mut rest = body.clone();
    let read = match message.is_response {
        false => RequestKind::decode(key, &mut rest, version).map(Theirs::Request),
        true => ResponseKind::decode(key, &mut rest, version).map(Theirs::Response),
    };
    let name = message.schema.name;
    match read {
        Ok(message) => {
            assert!(rest.is_empty(), "they leave {} bytes of {name} v{version}", rest.len());
            Some(message)
        }
        Err(e) if format!("{e:#}").contains("version not supported by this message") => None,
        Err(error) => panic!("they refuse {name} v{version}: {error:#}, {body:02x?}"),
    }
}

fn encode(message: &Theirs, version: i16) -> Bytes {
    let mut out = BytesMut::new();
    match message {
        Theirs::Request(request) => request.encode(&mut out, version).unwrap(),
        Theirs::Response(response) => response.encode(&mut out, version).unwrap(),
    }
    out.freeze()
}

/// Passes a random message through both implementations. Returns false if the other one lacks the
/// version.
fn check(message: &MessageType, key: ApiKey, version: i16, rng: &mut Rng) -> bool {
    let flexible = message.api.flexible(version);
    let made = Bytes::from(body(message.schema, version, flexible, Shape::Usual, rng));
    let what = || format!("{} v{version}: {made:02x?}", message.schema.name);
    let ours =
        message.recode(version, made.clone()).unwrap_or_else(|e| panic!("{e} in {}", what()));
    let Some(theirs) = decode(message, key, version, &made) else { return false };
    assert_eq!(
        decode(message, key, version, &ours).as_ref(),
        Some(&theirs),
        "they read ours otherwise, {}",
        what()
    );
    let returned = encode(&theirs, version);
    let same = message.same(version, &made, &returned);
    assert_eq!(same, Ok(true), "we read theirs otherwise, {}", what());
    assert_eq!(message.recode(version, returned).unwrap(), ours, "another order, {}", what());
    true
}

#[test]
fn messages_survive_a_trip_through_another_implementation() {
    let mut rng = Rng::seeded();
    let mut compared = 0;
    for message in message_types() {
        // The other implementation lacks the newest APIs.
        let Ok(key) = ApiKey::try_from(message.api.key) else { continue };
        let theirs = key.valid_versions();
        for version in message.versions().filter(|v| (theirs.min..=theirs.max).contains(v)) {
            let rounds = (0..ROUNDS).filter(|_| check(&message, key, version, &mut rng)).count();
            compared += usize::from(rounds == ROUNDS);
        }
    }
    assert!(compared > 150, "only {compared} versions of messages were compared");
}

#[test]
fn every_version_decodes_its_own_encoding() {
    let mut rng = Rng::seeded();
    for message in message_types() {
        for version in message.versions() {
            for _ in 0..ROUNDS {
                let flexible = message.api.flexible(version);
                let made = body(message.schema, version, flexible, Shape::Usual, &mut rng).into();
                let ours = message.recode(version, Bytes::clone(&made)).unwrap();
                assert_eq!(
                    message.same(version, &made, &ours),
                    Ok(true),
                    "{}",
                    message.schema.name
                );
            }
        }
    }
}
