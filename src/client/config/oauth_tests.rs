use crate::{ClientConfig, Role};
use klog_net::{OAuthTokens, OAuthUrl, TlsSource};

const MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const URL: &str = "https://issuer.example/token";

fn tokens(pairs: &[(&str, &str)]) -> Result<OAuthTokens, String> {
    let mut entries = vec![("security.protocol".to_owned(), "SASL_SSL".to_owned())];
    entries.extend(pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())));
    let config = ClientConfig::from_properties(Role::Admin, &entries);
    let config = config.map_err(|problems| {
        problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
    })?;
    assert!(config.security.sasl.is_none());
    assert!(!format!("{config:?}").contains("hunter2"), "{config:?}");
    Ok(config.security.oauth.expect("the mechanism is OAUTHBEARER"))
}

#[test]
fn properties_of_java_and_librdkafka_mean_the_same() {
    let line = format!(
        "{MODULE} clientId=\"me\" clientSecret=\"hunter2\" scope=\"a\" extension_pool=\"p\" \
         ssl.truststore.location=\"/ca.pem\";"
    );
    let in_jaas = [
        ("sasl.mechanism", "OAUTHBEARER"),
        ("sasl.jaas.config", &*line),
        ("sasl.oauthbearer.token.endpoint.url", URL),
        (
            "sasl.login.callback.handler.class",
            "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
        ),
    ];
    let ca_and_pool = format!("{MODULE} extension_pool=p ssl.truststore.location=\"/ca.pem\";");
    let java = [
        ("sasl.mechanism", "OAUTHBEARER"),
        ("sasl.jaas.config", &ca_and_pool),
        ("sasl.oauthbearer.token.endpoint.url", URL),
        ("sasl.oauthbearer.client.credentials.client.id", "me"),
        ("sasl.oauthbearer.client.credentials.client.secret", "hunter2"),
        ("sasl.oauthbearer.scope", "a"),
    ];
    let librdkafka = [
        ("sasl.mechanisms", "OAUTHBEARER"),
        ("sasl.oauthbearer.method", "oidc"),
        ("sasl.oauthbearer.token.endpoint.url", URL),
        ("sasl.oauthbearer.client.id", "me"),
        ("sasl.oauthbearer.client.secret", "hunter2"),
        ("sasl.oauthbearer.scope", "a"),
        ("sasl.oauthbearer.extensions", "pool=p"),
        ("https.ca.location", "/ca.pem"),
    ];
    for pairs in [&in_jaas[..], &java, &librdkafka] {
        let tokens = tokens(pairs).unwrap();
        let settings = tokens.settings();
        assert_eq!((settings.url.to_string(), &*settings.client_id), (URL.to_owned(), "me"));
        assert_eq!((settings.client_secret.expose(), &*settings.scope), ("hunter2", "a"));
        assert_eq!(settings.extensions, [("pool".to_owned(), "p".to_owned())]);
        let trusted = &settings.tls.settings().trusted;
        assert!(matches!(&trusted[..], [TlsSource::Path(path)] if path.ends_with("ca.pem")));
    }
}

#[test]
fn token_file_needs_no_credentials() {
    let url = ("sasl.oauthbearer.token.endpoint.url", "file:///run/token");
    let tokens = tokens(&[("sasl.mechanism", "OAUTHBEARER"), url]).unwrap();
    assert_eq!(tokens.settings().url, OAuthUrl::File("/run/token".into()));
}

#[test]
fn faults_name_the_property_and_hide_the_secret() {
    let mechanism = ("sasl.mechanism", "OAUTHBEARER");
    let url = ("sasl.oauthbearer.token.endpoint.url", URL);
    let secret = ("sasl.oauthbearer.client.secret", "hunter2");
    let unsigned = format!("{MODULE} unsecuredLoginStringClaim_sub=\"hunter2\";");
    for (pairs, told) in [
        (vec![mechanism], "`sasl.oauthbearer.token.endpoint.url` must be the URL"),
        (vec![mechanism, url], "`sasl.oauthbearer.client.id` must be set"),
        (vec![mechanism, url, secret], "`sasl.oauthbearer.client.id` must be set"),
        (vec![mechanism, url, ("sasl.jaas.config", &unsigned)], "tokens need a signature"),
        (vec![mechanism, ("sasl.oauthbearer.token.endpoint.url", "issuer")], "https://"),
        (vec![mechanism, url, ("sasl.oauthbearer.grant.type", "password")], "no other grant"),
        (vec![mechanism, url, ("sasl.login.callback.handler.class", "com.x.Y")], "no Java classes"),
        (vec![("sasl.mechanism", "PLAIN"), ("sasl.jaas.config", &unsigned)], "OAUTHBEARER, as"),
    ] {
        let refused = tokens(&pairs).unwrap_err();
        assert!(refused.contains(told) && !refused.contains("hunter2"), "{refused}");
    }
}
