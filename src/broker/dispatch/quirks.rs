//! Malformed requests of widespread clients that Kafka accepts. Each quirk is matched by its exact
//! shape; everything else is parsed strictly.

use bytes::Bytes;

use klog_wire::Request;
use klog_wire::metadata::MetadataRequest;

/// Rewrites a request's body to the form that the protocol defines, if a client is known to send it
/// in another.
pub(crate) fn normalize_request(api_key: i16, version: i16, body: Bytes) -> Bytes {
    if api_key == MetadataRequest::API.key && has_wide_null_topics(version, &body) {
        return body.slice(3..);
    }
    body
}

/// librdkafka (seen in 2.12.1) asks Metadata v9 and later for all topics with a null array of four
/// zero bytes, where a compact array takes one. The flags and no tagged fields follow.
fn has_wide_null_topics(version: i16, body: &[u8]) -> bool {
    let flags = match version {
        ..=8 => return false,
        9..=10 => 3,
        _ => 2,
    };
    body.len() == 4 + flags + 1 && body.starts_with(&[0; 4]) && body.ends_with(&[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn normalize_metadata(version: i16, body: &'static [u8]) -> Bytes {
        normalize_request(MetadataRequest::API.key, version, Bytes::from_static(body))
    }

    #[test]
    fn wide_null_of_librdkafka_means_all_topics() {
        let body = normalize_metadata(13, &[0, 0, 0, 0, 1, 0, 0]);
        let request = MetadataRequest::decode(13, body).unwrap();
        assert_eq!((request.topics, request.allow_auto_topic_creation), (None, true));
        let body = normalize_metadata(9, &[0, 0, 0, 0, 1, 0, 0, 0]);
        assert_eq!(MetadataRequest::decode(9, body).unwrap().topics, None);
    }

    #[test]
    fn requests_without_a_quirk_are_unchanged() {
        for (version, body) in [
            (13, &[0, 1, 0, 0][..]),
            (13, &[0, 0, 0, 0][..]),
            (9, &[0, 0, 0, 0, 0][..]),
            (8, &[0, 0, 0, 0, 1, 0, 0][..]),
        ] {
            assert_eq!(normalize_metadata(version, body), body);
        }
        let other = Bytes::from_static(&[0, 0, 0, 0, 1, 0, 0]);
        assert_eq!(normalize_request(0, 13, other.clone()), other);
    }
}
