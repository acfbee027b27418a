use super::super::{
    SaslClient, SaslCredentials, SaslServer, TokenFault, TokenOwner, scram_salt,
    scram_salted_password,
};
use super::*;
use klog_base::Secret;

/// A user with the same password for every mechanism.
struct One(&'static str, &'static str);

fn credential(mechanism: SaslMechanism, password: &str, salt: &[u8]) -> ScramCredential {
    let salted = scram_salted_password(mechanism, &Secret::new(password), salt, 4096).unwrap();
    ScramCredential::from_salted(mechanism, &salted, salt.to_vec().into(), 4096).unwrap()
}

impl Accounts for One {
    fn password(&self, user: &str) -> Option<Secret> {
        (user == self.0).then(|| Secret::new(self.1))
    }

    fn scram(&self, mechanism: SaslMechanism, user: &str, token: bool) -> Option<ScramCredential> {
        (user == self.0 && !token).then(|| credential(mechanism, self.1, &scram_salt([7; 17])))
    }

    fn check_token(&self, _: &str) -> Result<TokenOwner, TokenFault> {
        Err(TokenFault::Malformed)
    }

    fn decoy_seed(&self) -> Vec<u8> {
        b"seed".to_vec()
    }

    fn decoy_iterations(&self, _: SaslMechanism) -> i32 {
        4096
    }
}

/// A login with klog's client; the number of tokens that the server answered.
fn login(accounts: &One, credentials: &SaslCredentials) -> (usize, Result<LoggedIn, LoginRefused>) {
    let (mut client, mut token) = SaslClient::start(credentials, [1; 18]);
    let mut server = SaslServer::start(credentials.mechanism, [2; 18]);
    for answered in 0.. {
        let answer = match server.respond(&token, accounts) {
            Ok(answer) => answer,
            Err(refused) => return (answered, Err(refused)),
        };
        let next = client.respond(&answer.token).expect("the client accepts the server");
        match answer.login {
            Some(login) => return (answered + 1, Ok(login)),
            None => token = next.expect("the client has more to say"),
        }
    }
    unreachable!("a login ends")
}

#[test]
fn every_mechanism_admits_the_right_password_only() {
    // Kafka's pattern for user names excludes the second one.
    for user in ["alice", "Zoë,=2C=ß 管"] {
        let accounts = One(user, "pässword,=");
        for mechanism in SaslMechanism::WITH_PASSWORDS {
            let try_as = |user: &str, password: &str| {
                login(&accounts, &SaslCredentials::new(mechanism, user, password))
            };
            let (_, admitted) = try_as(user, "pässword,=");
            let login = LoggedIn { user: user.to_owned(), is_token: false, max_session: None };
            assert_eq!(admitted, Ok(login));
            let wrong = try_as(user, "pässword,");
            assert_eq!(wrong.1, Err(LoginRefused::WrongPassword), "{mechanism}");
            assert_eq!(try_as("bob", "pässword,="), wrong, "{mechanism}: an unknown user differs");
        }
    }
}

#[test]
fn unknown_user_keeps_a_salt_of_the_usual_form() {
    let first = |user: &str| {
        let mut server = SaslServer::start(SaslMechanism::ScramSha256, [2; 18]);
        let token = format!("n,,n={user},r=N");
        let answer = server.respond(token.as_bytes(), &One("alice", "x")).unwrap().token;
        String::from_utf8(answer).unwrap()
    };
    assert_eq!(first("bob"), first("bob"));
    assert_ne!(first("bob"), first("bobby"));
    for user in ["alice", "bob", "bobby"] {
        let answer = first(user);
        let salt = STANDARD.decode(attribute(&answer, 1, "s=").unwrap()).unwrap();
        assert!(matches!(salt.len(), 24..=26), "{user}: {}", salt.len());
        assert!(salt.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z')), "{user}");
    }
    assert_eq!(scram_salt([0xff; 17]), b"1omfro7zwmumr3umxudzyj6scf"); // Java's BigInteger
}

/// The examples of RFC 5802, section 5, and RFC 7677, section 3.
#[test]
fn examples_of_the_rfcs_are_verified() {
    struct Fixed(Hash, &'static str);
    impl Accounts for Fixed {
        fn password(&self, _: &str) -> Option<Secret> {
            None
        }
        fn scram(&self, _: SaslMechanism, user: &str, _: bool) -> Option<ScramCredential> {
            assert_eq!(user, "user");
            let salt = STANDARD.decode(self.1).unwrap();
            let salted = self.0.salted_password("pencil", &salt, 4096);
            Some(ScramCredential {
                salt: salt.into(),
                stored_key: self.0.digest(&self.0.hmac(&salted, b"Client Key")).into(),
                server_key: self.0.hmac(&salted, b"Server Key").into(),
                iterations: 4096,
            })
        }
        fn check_token(&self, _: &str) -> Result<TokenOwner, TokenFault> {
            Err(TokenFault::Malformed)
        }

        fn decoy_seed(&self) -> Vec<u8> {
            unreachable!()
        }
        fn decoy_iterations(&self, _: SaslMechanism) -> i32 {
            unreachable!()
        }
    }
    for (hash, client, server, salt, proof, signature) in [
        (
            Hash::Sha1,
            "fyko+d2lbbFgONRv9qkxdawL",
            "3rfcNHYJY1ZVvWVs7j",
            "QSXCR+Q6sek8bf92",
            "v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=",
            "rmF9pqV8S7suAoZWja4dJRkFsKQ=",
        ),
        (
            Hash::Sha256,
            "rOprNGfwEbeRWgbNEkqO",
            "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
            "W22ZaJ0SNY7soEsUEjb6gQ==",
            "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
        ),
    ] {
        let accounts = Fixed(hash, salt);
        let mut machine = ScramServer::start(SaslMechanism::ScramSha256, hash, server.to_owned());
        let first = format!("n,,n=user,r={client}");
        let answer = machine.respond(first.as_bytes(), &accounts).unwrap();
        assert_eq!(answer.token, format!("r={client}{server},s={salt},i=4096").into_bytes());
        let last = format!("c=biws,r={client}{server},p={proof}");
        let answer = machine.respond(last.as_bytes(), &accounts).unwrap();
        assert_eq!(answer.token, format!("v={signature}").into_bytes());
        assert_eq!(answer.login.unwrap().user, "user");
    }
}

#[test]
fn first_messages_that_weaken_the_login_are_refused() {
    for (token, named) in [
        ("y,,n=alice,r=N", "channel binding"),
        ("p=tls-unique,,n=alice,r=N", "channel binding"),
        ("n,a=bob,n=alice,r=N", "act as another"),
        ("n,,m=x,n=alice,r=N", "user name"),
        ("n,,n=,r=N", "user name"),
        ("n,,n=a=b,r=N", "user name"),
        ("n,,n=alice", "nonce"),
        ("n,,n=alice,r=", "nonce"),
        ("n,,n=alice,r=a\tb", "nonce"),
        ("n,n=alice,r=N", "user name"),
        ("", "channel binding"),
    ] {
        let mut server = SaslServer::start(SaslMechanism::ScramSha256, [2; 18]);
        let refused = server.respond(token.as_bytes(), &One("alice", "x")).unwrap_err();
        assert!(refused.to_string().contains(named), "{token}: {refused}");
    }
}

/// A final message of alice with a right proof, after `change` was applied to its other text.
fn prove(server: &mut SaslServer, change: impl Fn(String) -> String) -> String {
    let first = server.respond(b"n,,n=alice,r=N", &One("alice", "x")).unwrap().token;
    let first = String::from_utf8(first).unwrap();
    let nonce = attribute(&first, 0, "r=").unwrap();
    let last = change(format!("c=biws,r={nonce},p="));
    let unproved = last.split(",p=").next().unwrap();
    let hash = Hash::Sha256;
    let salted = hash.salted_password("x", &scram_salt([7; 17]), 4096);
    let key = hash.hmac(&salted, b"Client Key");
    let signature = hash.digest(&key);
    let signature = hash.hmac(&signature, format!("n=alice,r=N,{first},{unproved}").as_bytes());
    let proof: Vec<u8> = key.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
    format!("{last}{}", STANDARD.encode(proof))
}

/// Kafka refuses such clients too, since the fix of CVE-2024-56128.
#[test]
fn old_librdkafka_that_repeats_its_nonce_is_named() {
    let mut server = SaslServer::start(SaslMechanism::ScramSha256, [2; 18]);
    let last = prove(&mut server, |text| text);
    assert!(server.respond(last.as_bytes(), &One("alice", "x")).unwrap().login.is_some());
    let mut server = SaslServer::start(SaslMechanism::ScramSha256, [2; 18]);
    let last = prove(&mut server, |text| text.replace("r=N", "r=NN"));
    let refused = server.respond(last.as_bytes(), &One("alice", "x")).unwrap_err();
    assert!(refused.to_string().contains("librdkafka before 2.6.1"), "{refused}");
}

/// CVE-2024-56128: the final message must repeat the client's and the server's nonce.
#[test]
fn final_message_with_another_nonce_or_header_is_refused() {
    let accounts = One("alice", "x");
    for change in [
        |text: String| text.replace("r=N", "r=M"),
        |text: String| text.replace("AgIC", ""),
        |text: String| text.replace(",p=", "x,p="),
        |text: String| text.replace("biws", "eSws"),
        |text: String| text.split(",p=").next().unwrap().to_owned(),
    ] {
        // The proof covers the changed text, so only the comparison can refuse it.
        let mut server = SaslServer::start(SaslMechanism::ScramSha256, [2; 18]);
        let last = prove(&mut server, change);
        let refused = server.respond(last.as_bytes(), &accounts).unwrap_err();
        assert!(matches!(refused, LoginRefused::BadToken { .. }), "{last}: {refused}");
        // A failed login stays failed.
        server.respond(last.as_bytes(), &accounts).unwrap_err();
    }
}

#[test]
fn plain_tokens_have_three_parts_and_one_identity() {
    for (token, is_admitted) in [
        ("\0alice\0x", true),
        ("alice\0alice\0x", true),
        ("bob\0alice\0x", false),
        ("alice\0x", false),
        ("\0alice\0x\0", false),
        ("\0alice\0", false),
        ("\0bob\0", false),
        ("\0\0x", false),
        ("", false),
    ] {
        let mut server = SaslServer::start(SaslMechanism::Plain, [0; 18]);
        let answer = server.respond(token.as_bytes(), &One("alice", "x"));
        assert_eq!(answer.is_ok(), is_admitted, "{token:?}");
    }
}
