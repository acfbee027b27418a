use super::*;
use crate::config::supported::supported;

fn entries(pairs: &[(&str, &str)]) -> Vec<Entry> {
    pairs.iter().map(|(n, v)| (n.to_string(), v.to_string())).collect()
}

fn accepted(role: Role, text: &str) -> Vec<Entry> {
    shared_properties(role, &parse_properties(text).unwrap()).unwrap()
}

fn refused(text: &str) -> String {
    let problems = shared_properties(Role::Admin, &parse_properties(text).unwrap()).unwrap_err();
    problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

#[test]
fn shared_file_gives_each_role_its_properties() {
    let text = "
        bootstrap.servers=a:1
        client.dns.lookup=use_all_dns_ips
        acks=all
        session.timeout.ms=45000
        group.protocol=consumer
        key.serializer=org.apache.kafka.common.serialization.StringSerializer
        value.deserializer=org.apache.kafka.common.serialization.StringDeserializer
        interceptor.classes=com.example.Tracing
        metric.reporters=
        statistics.interval.ms=1000
        enable.metrics.push=true
        security.protocol=PLAINTEXT
        schema.registry.url=http://localhost:8081
        basic.auth.credentials.source=USER_INFO
    ";
    let names = |role| {
        let accepted = accepted(role, text);
        ClientConfig::from_properties(role, &accepted).unwrap();
        ProducerConfig::from_properties(&accepted).unwrap();
        ConsumerConfig::from_properties(&accepted).unwrap();
        accepted.into_iter().map(|(name, _)| name).collect::<Vec<_>>()
    };
    let all = ["bootstrap.servers", "client.dns.lookup", "security.protocol"];
    assert_eq!(names(Role::Admin), all);
    assert_eq!(names(Role::Producer), [all[0], all[1], "acks", all[2]]);
    assert_eq!(
        names(Role::Consumer),
        [all[0], all[1], "session.timeout.ms", "group.protocol", all[2]]
    );
}

#[test]
fn misspelt_name_in_a_shared_file_is_refused() {
    for (misspelt, right) in [
        ("bootstrap.server=a:1", "`bootstrap.servers`"),
        ("sesion.timeout.ms=1", "`session.timeout.ms`"),
        ("security.protocl=SSL", "`security.protocol`"),
        ("linger_ms=1", "`linger.ms`"),
        ("request.timeout=1", "`request.timeout.ms`"),
    ] {
        assert!(refused(misspelt).ends_with(&format!("{right}?")), "{}", refused(misspelt));
    }
}

#[test]
fn shared_file_never_ignores_a_protection() {
    for (asked, reason) in [
        ("ssl.engine.factory.class=com.example.Engine", "ssl.keystore.location"),
        ("security.protocol=SSL\nssl.crl.location=/x", "revocation"),
        ("security.protocol=SASL_SSL\nsasl.login.class=com.example.Login", "sasl.jaas.config"),
        ("sasl.newer.than.klog=1", "no property"),
    ] {
        let refused = refused(asked);
        assert!(refused.contains(reason), "{refused}");
    }
}

#[test]
fn properties_of_unused_protections_are_ignored() {
    for (protocol, unused) in [
        ("PLAINTEXT", "ssl.truststore.location=/x\nsasl.mechanism=GSSAPI\nssl.crl.location=/x"),
        ("SSL", "sasl.mechanism=GSSAPI\nsasl.login.class=com.example.Login"),
        ("SSL", "sasl.kerberos.service.name=kafka\nsasl.oauthbearer.scope=x"),
    ] {
        let text = format!("{unused}\nsecurity.protocol={protocol}");
        let entries = accepted(Role::Admin, &text);
        let config = ClientConfig::from_properties(Role::Admin, &entries).unwrap();
        assert!(config.security.sasl.is_none());
        assert_eq!(config.security.tls.is_some(), protocol == "SSL");
    }
}

#[test]
fn quotes_stay_only_in_values_that_can_have_them() {
    let text = "bootstrap.servers=\"a:1,b:2\"\nrequest.timeout.ms='5'\nclient.id=\"me\"\n";
    let wanted =
        [("bootstrap.servers", "a:1,b:2"), ("request.timeout.ms", "5"), ("client.id", "\"me\"")];
    assert_eq!(accepted(Role::Admin, text), entries(&wanted));
}

#[test]
fn line_ends_of_all_systems_are_accepted() {
    let wanted = entries(&[("a", "1"), ("b", "2"), ("c", "34")]);
    for end in ["\n", "\r\n", "\r"] {
        let text = ["a=1 ", "", "b = 2", "c=3\\", "  4"].join(end);
        assert_eq!(parse_properties(&text).unwrap(), wanted, "{end:?}");
    }
    let bad = parse_properties("ok=1\r\nnothing\r\n").unwrap_err();
    assert_eq!(bad, [PropertyError::BadLine { line: 2 }]);
}

#[test]
fn properties_files_parse_as_in_java() {
    let text =
        "# comment\n! another\n\na=1\n b : two words \nc d\ne=x\\\n   y\nf\\=g=\\u0041\\t\\\\\n";
    let got = parse_properties(text).unwrap();
    assert_eq!(
        got,
        entries(&[("a", "1"), ("b", "two words"), ("c", "d"), ("e", "xy"), ("f=g", "A\t\\")])
    );
    assert_eq!(
        parse_properties("ok=1\nnothing\n").unwrap_err(),
        [PropertyError::BadLine { line: 2 }]
    );
}

#[test]
fn documentation_lists_every_property() {
    let page = include_str!("../../../docs/client-properties.md");
    let settable = supported().filter(|(_, setter)| !matches!(setter, Setter::Fixed(_)));
    for name in settable.flat_map(|(names, _)| names.iter()) {
        assert!(page.contains(&format!("`{name}`")), "{name}");
    }
}
