use super::*;
use crate::{Role, Security};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

fn security(pairs: &[(&str, &str)]) -> Result<Security, String> {
    let entries: Vec<_> = pairs.iter().map(|(n, v)| (n.to_string(), v.to_string())).collect();
    let config = ClientConfig::from_properties(Role::Admin, &entries);
    config
        .map(|config| config.security)
        .map_err(|problems| problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
}

#[test]
fn properties_of_java_and_librdkafka_mean_the_same() {
    let line = format!("{SCRAM} username=\"alice\" password=\"hunter2\";");
    let java = [
        ("security.protocol", "SASL_SSL"),
        ("sasl.mechanism", "SCRAM-SHA-512"),
        ("sasl.jaas.config", &*line),
        ("ssl.truststore.location", "/ca.jks"),
        ("ssl.truststore.password", "hunter2"),
        ("ssl.truststore.type", "JKS"),
        ("ssl.endpoint.identification.algorithm", ""),
        ("ssl.enabled.protocols", "TLSv1.2,TLSv1.1"),
    ];
    let librdkafka = [
        ("security.protocol", "sasl_ssl"),
        ("sasl.mechanisms", "SCRAM-SHA-512"),
        ("sasl.username", "alice"),
        ("sasl.password", "hunter2"),
        ("ssl.ca.location", "/ca.jks"),
        ("ssl.endpoint.identification.algorithm", "none"),
    ];
    for pairs in [&java[..], &librdkafka] {
        let security = security(pairs).unwrap();
        let login = security.sasl.as_ref().unwrap();
        assert_eq!((login.mechanism, &*login.username), (SaslMechanism::ScramSha512, "alice"));
        assert_eq!(login.password.expose(), "hunter2");
        let tls = security.tls.as_ref().unwrap().settings();
        assert!(matches!(&tls.trusted[..], [TlsSource::Path(path)] if path.ends_with("ca.jks")));
        assert!(tls.verify_certificate && !tls.verify_hostname);
        assert!(!format!("{security:?}").contains("hunter2"), "{security:?}");
    }
}

#[test]
fn client_certificate_is_one_file_or_two() {
    let identity = |pairs: &[(&str, &str)]| {
        let pairs = [&[("security.protocol", "SSL")], pairs].concat();
        security(&pairs).unwrap().tls.unwrap().settings().identity.len()
    };
    assert_eq!(identity(&[]), 0);
    assert_eq!(identity(&[("ssl.keystore.location", "/k.p12")]), 1);
    assert_eq!(identity(&[("ssl.certificate.location", "/c"), ("ssl.key.location", "/k")]), 2);
}

#[test]
fn faults_say_what_to_do_and_hide_secrets() {
    let plain = format!("{PLAIN} username=\"alice\" password=\"hunter2\";");
    let unfinished = format!("{PLAIN} username=\"alice\" password=\"hunter2;");
    let kerberos = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true;";
    let sasl = ("security.protocol", "SASL_PLAINTEXT");
    for (pairs, wanted) in [
        (vec![("security.protocol", "TLS")], "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"),
        (vec![("sasl.password", "hunter2")], "`security.protocol` must be SSL, SASL_SSL"),
        (vec![sasl], "`sasl.mechanism` must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"),
        (vec![sasl, ("sasl.mechanism", "PLAIN")], "`sasl.jaas.config` must be a login module"),
        (
            vec![sasl, ("sasl.mechanism", "GSSAPI"), ("sasl.jaas.config", &plain)],
            "Krb5LoginModule for GSSAPI",
        ),
        (vec![sasl, ("sasl.jaas.config", &plain)], "must be PLAIN, as sasl.jaas.config has Plain"),
        (
            vec![sasl, ("sasl.mechanism", "SCRAM-SHA-256"), ("sasl.jaas.config", &plain)],
            "must be PLAIN, as sasl.jaas.config has PlainLoginModule, not \"SCRAM-SHA-256\"",
        ),
        (
            vec![sasl, ("sasl.mechanism", "PLAIN"), ("sasl.jaas.config", &unfinished)],
            "a closing quote for the value; the fault is at column 92",
        ),
        (vec![sasl, ("sasl.jaas.config", kerberos)], "`sasl.kerberos.principal` must be set"),
        (
            vec![("security.protocol", "SSL"), ("ssl.keystore.key", "hunter2")],
            "`ssl.keystore.key` must be PEM text; the property for a file ends with `.location`",
        ),
        (
            vec![
                ("security.protocol", "SSL"),
                ("ssl.key.location", "-----BEGIN PRIVATE KEY----- hunter2"),
            ],
            "`ssl.key.location` must be the path of a file",
        ),
        (
            vec![("security.protocol", "SSL"), ("ssl.enabled.protocols", "TLSv1.1")],
            "TLSv1.2, TLSv1.3 or both",
        ),
    ] {
        let said = security(&pairs).unwrap_err();
        assert!(said.contains(wanted) && !said.contains("hunter2"), "{said}");
    }
}
