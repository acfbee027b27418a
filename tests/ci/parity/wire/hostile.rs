//! Hostile frames: they never cause a panic, and take memory in proportion to their length.

use bytes::Bytes;
use klog::base::Cursor;
use klog::wire::{Fault, RequestHeader, decode_client_id, decode_response_header};

use super::random::{Rng, Shape, body};
use super::{MessageType, message_types};
use crate::memory::peak_of;

/// The memory limit for a frame of this length. klog's own limit is 16 times the length plus 64
/// KiB. A growing list of unknown tagged fields briefly exists twice.
fn allowed(length: usize) -> usize {
    24 * length + 96 * 1024
}

/// Decodes a frame and checks the memory that this takes.
fn decode(message: &MessageType, version: i16, body: Vec<u8>) -> Result<(), Fault> {
    let (length, body) = (body.len(), Bytes::from(body));
    let (result, peak) = peak_of(|| message.decode(version, body));
    let name = message.schema.name;
    assert!(peak <= allowed(length), "{name} v{version}: {peak} bytes for a frame of {length}");
    if let Err(error) = &result {
        assert!(error.position <= length, "{error} beyond the {length} bytes of {name} v{version}");
    }
    result.map_err(|error| error.fault)
}

fn mutate(frame: &mut Vec<u8>, rng: &mut Rng) {
    for _ in 0..=rng.below(3) {
        let at = rng.below(frame.len() + 1);
        match rng.below(5) {
            0 => frame.truncate(at),
            1 => frame.insert(at, rng.next() as u8),
            2 if at < frame.len() => frame[at] ^= 1 << rng.below(8),
            3 if at < frame.len() => frame[at] = [0x00, 0x01, 0x7f, 0x80, 0xff][rng.below(5)],
            _ => {
                let large: &[u8] = match rng.below(4) {
                    0 => &[0x7f, 0xff, 0xff, 0xff],
                    1 => &[0xff, 0xff, 0xff, 0xff, 0x0f],
                    2 => &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
                    _ => &[0x80, 0x00, 0x00, 0x00],
                };
                frame.splice(at..at, large.iter().copied());
            }
        }
    }
}

#[test]
fn mutated_frame_is_decoded_or_refused() {
    let mut rng = Rng::seeded();
    let (mut read, mut refused) = (0, 0);
    for message in message_types() {
        for version in message.versions() {
            for _ in 0..60 {
                let flexible = message.api.flexible(version);
                let mut frame = body(message.schema, version, flexible, Shape::Usual, &mut rng);
                mutate(&mut frame, &mut rng);
                match decode(&message, version, frame) {
                    Ok(()) => read += 1,
                    Err(_) => refused += 1,
                }
            }
        }
    }
    assert!(
        read > 100 && refused > 100,
        "{read} read, {refused} refused: the mutations are too mild or too wild"
    );
}

#[test]
fn random_bytes_are_decoded_or_refused() {
    let mut rng = Rng::seeded();
    for message in message_types() {
        for version in message.versions() {
            for _ in 0..60 {
                let length = rng.below(200);
                let mild = rng.one_in(2);
                let byte = |rng: &mut Rng| rng.next() as u8 & if mild { 0x03 } else { 0xff };
                let _ = decode(&message, version, (0..length).map(|_| byte(&mut rng)).collect());
            }
        }
    }
}

#[test]
fn truncated_or_extended_frame_is_refused() {
    let mut rng = Rng::seeded();
    for message in message_types() {
        for version in message.versions() {
            let flexible = message.api.flexible(version);
            let frame = body(message.schema, version, flexible, Shape::Usual, &mut rng);
            for end in (0..frame.len()).step_by(1 + frame.len() / 50) {
                assert!(decode(&message, version, frame[..end].to_vec()).is_err());
            }
            let longer = [&frame[..], &[0]].concat();
            let refused = decode(&message, version, longer);
            assert_eq!(refused, Err(Fault::Trailing { count: 1 }), "{}", message.schema.name);
        }
    }
}

#[test]
fn large_lists_of_small_elements_fit_the_memory_limit() {
    let mut rng = Rng::seeded();
    let mut refused = 0;
    for message in message_types() {
        for version in message.versions() {
            for (list, tags) in (0..5).flat_map(|list| [(list, 0), (list, 1), (list, 9)]) {
                let shape = Shape::Bulk { list, elements: 3_000, tags };
                let flexible = message.api.flexible(version);
                let frame = body(message.schema, version, flexible, shape, &mut rng);
                match decode(&message, version, frame) {
                    Ok(()) => {}
                    Err(Fault::Memory { .. }) => refused += 1,
                    Err(other) => panic!("{} v{version}: {other}", message.schema.name),
                }
            }
        }
    }
    assert!(refused > 0, "no list reached the limit: the test shows nothing");
}

#[test]
fn random_header_is_decoded_or_refused() {
    let mut rng = Rng::seeded();
    let api = message_types().first().unwrap().api;
    for _ in 0..20_000 {
        let length = rng.below(24);
        let bytes: Bytes = (0..length).map(|_| rng.next() as u8 & 0x0f).collect();
        let mut input = Cursor::new(bytes.clone());
        let (_, peak) = peak_of(|| {
            if RequestHeader::decode(&mut input).is_ok() {
                let _ = decode_client_id(rng.one_in(2), &mut input);
            }
            let _ = decode_response_header(api, api.versions.max, bytes);
        });
        assert!(peak <= 4096, "{peak}");
    }
}
