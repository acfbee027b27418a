use super::*;
use crate::SaslMechanism;

fn credentials(username: &str, is_token: bool) -> SaslCredentials {
    SaslCredentials {
        mechanism: SaslMechanism::ScramSha256,
        username: username.into(),
        password: Secret::new("pencil"),
        is_token,
        extensions: Vec::new(),
    }
}

/// The examples of RFC 5802, section 5, and RFC 7677, section 3.
#[test]
fn examples_of_the_rfcs_are_reproduced() {
    let examples = [
        (
            Hash::Sha1,
            "fyko+d2lbbFgONRv9qkxdawL",
            "r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096",
            "c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=",
            "v=rmF9pqV8S7suAoZWja4dJRkFsKQ=",
        ),
        (
            Hash::Sha256,
            "rOprNGfwEbeRWgbNEkqO",
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
        ),
    ];
    for (hash, nonce, server_first, client_final, server_final) in examples {
        let start = || ScramClient::start(hash, &credentials("user", false), nonce.to_owned());
        let (mut client, first) = start();
        assert_eq!(first, format!("n,,n=user,r={nonce}").into_bytes());
        let answer = client.respond(server_first.as_bytes()).unwrap().unwrap();
        assert_eq!(String::from_utf8(answer).unwrap(), client_final);
        assert_eq!(client.respond(server_final.as_bytes()), Ok(None));

        // A server that does not know the password has another signature.
        let (mut client, _) = start();
        client.respond(server_first.as_bytes()).unwrap();
        assert_eq!(client.respond(b"v=AAAA"), Err(SaslError::WrongServer));
    }
}

#[test]
fn user_names_are_escaped_and_tokens_marked() {
    let (_, first) = ScramClient::start(Hash::Sha256, &credentials("a=b,c", true), "N".into());
    assert_eq!(first, b"n,,n=a=3Db=2Cc,r=N,tokenauth=true");
}

#[test]
fn server_tokens_that_weaken_the_login_are_refused() {
    for (token, named) in [
        ("r=other,s=QSXCR+Q6sek8bf92,i=4096", "nonce"),
        ("r=N,s=QSXCR+Q6sek8bf92,i=4096", "nonce"),
        ("m=x,r=Nx,s=QSXCR+Q6sek8bf92,i=4096", "nonce"),
        ("r=Nx,s=*,i=4096", "salt"),
        ("r=Nx,s=QSXCR+Q6sek8bf92,i=1", "iterations"),
        ("r=Nx,s=QSXCR+Q6sek8bf92,i=4000000000", "iterations"),
        ("r=Nx,s=QSXCR+Q6sek8bf92", "iterations"),
        ("e=unknown-user", "unknown-user"),
        ("", "nonce"),
    ] {
        let (mut client, _) =
            ScramClient::start(Hash::Sha256, &credentials("user", false), "N".into());
        let refused = client.respond(token.as_bytes()).unwrap_err().to_string();
        assert!(refused.contains(named), "{token}: {refused}");
    }
}
