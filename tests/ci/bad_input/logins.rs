//! Clients that do not log in, or not as they should.

use std::time::{Duration, Instant};

use klog::wire::SecretBytes;
use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::metadata::MetadataRequest;
use klog::wire::sasl_authenticate::SaslAuthenticateRequest;
use klog::wire::sasl_handshake::SaslHandshakeRequest;

use crate::security::logins::{Guarded, PASSWORD};
use harness::assert_speed;
use harness::raw::Raw;

/// The default of `sasl.server.max.receive.size`.
const LONGEST: i32 = 512 << 10;
const SASL_AUTHENTICATION_FAILED: i16 = 58;

#[test]
fn client_that_does_not_log_in_is_disconnected() {
    let broker = Guarded::start("");
    let started = Instant::now();
    let mut silent = Raw::connect(&broker.address);
    let mut busy = Raw::connect(&broker.address);
    let mut open = Raw::connect(&broker.open);

    let mut other = Raw::connect(&broker.address);
    other.send(12, &MetadataRequest::default());
    assert!(other.is_closed(), "only ApiVersions is served before the login");
    let mut long = Raw::connect(&broker.address);
    long.send_bytes(&(LONGEST + 1).to_be_bytes());
    assert!(long.is_closed());
    let mut longest = Raw::connect(&broker.address);
    longest.send_bytes(&LONGEST.to_be_bytes());
    assert!(!longest.is_closed_within(Duration::from_millis(500)), "Kafka's limit is allowed");
    assert_speed!(started.elapsed() < Duration::from_secs(8), "none of them had to wait");

    // Requests do not extend the time for the login.
    while !busy.is_closed_within(Duration::from_millis(100)) {
        assert!(started.elapsed() < Duration::from_secs(30), "the client may stay");
        busy.send(3, &ApiVersionsRequest::default());
        if busy.try_receive::<ApiVersionsRequest>(3).is_none() {
            break;
        }
    }
    assert!(started.elapsed() > Duration::from_secs(9), "{:?}", started.elapsed());
    assert!(silent.is_closed());
    assert!(broker.log().contains("did not log in within 10 seconds"), "{}", broker.log());
    open.call(12, &MetadataRequest::default());
}

#[test]
fn failed_logins_are_answered_after_a_delay() {
    let broker = Guarded::start("connection.failed.authentication.delay.ms=1000\n");
    let tokens = [
        "\0alice\0wrong".to_owned(),
        "\0nobody\0wrong".to_owned(),
        // Another identity than the one with the password.
        format!("bob\0alice\0{PASSWORD}"),
    ];
    let messages = tokens.map(|token| {
        let mut raw = Raw::connect(&broker.address);
        let handshake = SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() };
        assert_eq!(raw.call(1, &handshake).error_code, 0);
        let started = Instant::now();
        let auth_bytes = SecretBytes(token.clone().into());
        let answer = raw.call(2, &SaslAuthenticateRequest { auth_bytes, ..Default::default() });
        assert_eq!(answer.error_code, SASL_AUTHENTICATION_FAILED, "{token:?}");
        assert!(started.elapsed() >= Duration::from_secs(1), "{:?}", started.elapsed());
        assert!(raw.is_closed());
        answer.error_message.expect("a message")
    });
    assert_eq!(messages[0], messages[1], "the message says which users exist");
}
