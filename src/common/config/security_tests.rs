use crate::{BrokerConfig, ConfigError, Loaded, SecurityProtocol, parse_properties};

fn load(text: &str) -> Result<Loaded, Vec<ConfigError>> {
    BrokerConfig::load(&parse_properties(text))
}

fn refusal(text: &str) -> String {
    let errors = load(text).expect_err(text);
    errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

const TLS: &str = "listeners=SSL://localhost:1\nssl.keystore.location=/a.pem\n";

#[test]
fn key_with_a_prefix_overrides_the_plain_one() {
    let text = "ssl.keystore.location=/all\nlistener.name.OutSide.ssl.keystore.location=/one\n\
        connections.max.reauth.ms=1\nlistener.name.outside.connections.max.reauth.ms=2\n\
        listener.name.outside.SCRAM-sha-256.connections.max.reauth.ms=3\n\
        ssl.truststore.location=/ca\nlistener.name.outside.ssl.truststore.location=\n\
        listener.name.outside.sasl.jaas.config=a;\nlistener.name.outside.plain.sasl.jaas.config=b;\n";
    let security = load(text).unwrap().config.security;
    let of = |listener, key| security.of_listener(listener, key).map(|value| value.expose());
    assert_eq!(of("OUTSIDE", "ssl.keystore.location"), Some("/one"));
    assert_eq!(of("INSIDE", "ssl.keystore.location"), Some("/all"));
    assert_eq!(of("INSIDE", "ssl.truststore.location"), Some("/ca"));
    assert_eq!(of("OUTSIDE", "ssl.truststore.location"), None);
    let of = |mechanism, key| {
        security.of_mechanism("OUTSIDE", mechanism, key).map(|value| value.expose())
    };
    assert_eq!(of("SCRAM-SHA-256", "connections.max.reauth.ms"), Some("3"));
    assert_eq!(of("PLAIN", "connections.max.reauth.ms"), Some("2"));
    assert_eq!(of("PLAIN", "sasl.jaas.config"), Some("b;"));
    assert_eq!(of("SCRAM-SHA-256", "sasl.jaas.config"), None);
    assert_eq!(security.text("INSIDE", "ssl.enabled.protocols"), "TLSv1.2,TLSv1.3");
}

#[test]
fn passwords_are_never_shown() {
    let text = "ssl.key.password=hunter2\nlistener.name.x.plain.sasl.jaas.config=x hunter2;\n\
        ssl.keystore.key=hunter2\nssl.client.auth=hunter2\n";
    let refused = load(text).unwrap_err();
    assert_eq!(refused.len(), 1, "{refused:?}");
    assert!(!format!("{refused:?}").contains("hunter2"), "{refused:?}");
    let config = load(text.rsplit_once("ssl.client").unwrap().0).unwrap().config;
    assert!(!format!("{config:?}").contains("hunter2"));
    for key in BrokerConfig::keys() {
        assert!(!config.get(key.name).unwrap().contains("hunter2"), "{}", key.name);
    }
    assert_eq!(config.get("ssl.key.password").unwrap(), "(hidden)");
}

#[test]
fn listener_with_tls_needs_a_certificate() {
    let loaded = load(TLS).unwrap();
    let listener = &loaded.config.listeners[0];
    assert_eq!(loaded.config.protocol_of(listener), Some(SecurityProtocol::Ssl));
    assert_eq!(loaded.without_effect, [""; 0]);
    let without = refusal("listeners=SSL://localhost:1\n");
    assert!(without.contains("ssl.keystore.location: listener SSL uses SSL"), "{without}");
    let text =
        "listeners=SSL://localhost:1\nssl.keystore.key=a\nssl.keystore.certificate.chain=b\n";
    load(text).unwrap();
    let both = refusal(&format!("{text}ssl.keystore.location=/a\n"));
    assert!(both.contains("remove one of them"), "{both}");
}

#[test]
fn client_certificates_need_their_cas() {
    let required = format!("{TLS}ssl.client.auth=required\n");
    assert!(refusal(&required).contains("ssl.truststore.location"), "{}", refusal(&required));
    load(&format!("{required}ssl.truststore.location=/ca.pem")).unwrap();
}

#[test]
fn tls_for_other_machines_needs_client_certificates_or_permission() {
    let open = "listeners=SSL://192.168.0.1:1\nssl.keystore.location=/a.pem\nssl.truststore.location=/ca.pem\n";
    assert!(refusal(open).contains("set ssl.client.auth=required"), "{}", refusal(open));
    assert!(refusal(&format!("{open}ssl.client.auth=requested")).contains("authentication"));
    load(&format!("{open}ssl.client.auth=required")).unwrap();
    load(&format!("{open}klog.allow.anonymous.listeners=true")).unwrap();
}

#[test]
fn setting_without_a_listener_for_it_is_reported() {
    let text = "ssl.keystore.location=/a\nsasl.enabled.mechanisms=PLAIN\nsasl.jaas.config=x;\n";
    let tokens = "listeners=SASL_PLAINTEXT://localhost:1\nsasl.enabled.mechanisms=PLAIN\n\
        sasl.oauthbearer.expected.issuer=x\n";
    assert_eq!(load(tokens).unwrap().without_effect, ["sasl.oauthbearer.expected.issuer"]);
    let loaded = load(text).unwrap();
    let keys = ["ssl.keystore.location", "sasl.enabled.mechanisms", "sasl.jaas.config"];
    assert_eq!(loaded.without_effect, keys);
    assert!(loaded.warnings[0].starts_with("sasl.jaas.config is ignored"), "{loaded:?}");
}

#[test]
fn single_node_ignores_the_security_between_nodes() {
    let text = format!("{TLS}security.inter.broker.protocol=SSL\n");
    assert_eq!(load(&text).unwrap().without_effect, ["security.inter.broker.protocol"]);
    // Its listener for other nodes stays closed, because these could not replicate from it.
    let with_controller = "listeners=SSL://localhost:1,C://localhost:2\ncontroller.listener.names=C\n\
        listener.security.protocol.map=SSL:SSL,C:PLAINTEXT\nssl.keystore.location=/a.pem\n";
    assert_eq!(load(with_controller).unwrap().config.controller_sockets, []);
    let both = with_controller.replace("localhost:1,", "localhost:1,PLAINTEXT://localhost:3,");
    let config = load(&both).unwrap().config;
    assert_eq!(config.controller_sockets.len(), 1);
    assert_eq!(config.inter_broker_listener.as_deref(), Some("PLAINTEXT"));
}
