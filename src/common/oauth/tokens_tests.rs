use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex as SyncMutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::time::Instant;

use super::*;

/// A token endpoint on this machine. Gives all requests the same answer.
struct Endpoint {
    url: OAuthUrl,
    answer: Arc<SyncMutex<String>>,
    request: Arc<SyncMutex<String>>,
    requests: Arc<AtomicUsize>,
}

impl Endpoint {
    async fn start(answer: String) -> Endpoint {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = OAuthUrl::parse(&format!("http://{}/token?a=b", socket.local_addr().unwrap()));
        let endpoint = Endpoint {
            url: url.unwrap(),
            answer: Arc::new(SyncMutex::new(answer)),
            request: Arc::default(),
            requests: Arc::default(),
        };
        let (answer, seen) = (endpoint.answer.clone(), endpoint.request.clone());
        let requests = endpoint.requests.clone();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = socket.accept().await {
                let mut request = Vec::new();
                while !request.ends_with(b"credentials") && !request.ends_with(b"b%2F%C3%A9") {
                    let mut window = [0; 1000];
                    match stream.read(&mut window).await {
                        Ok(count @ 1..) => request.extend_from_slice(&window[..count]),
                        _ => break,
                    }
                }
                requests.fetch_add(1, Ordering::Relaxed);
                *seen.lock() = String::from_utf8(request).unwrap();
                let answer = answer.lock().clone();
                let _ = stream.write_all(answer.as_bytes()).await; // the client may have enough
            }
        });
        endpoint
    }

    fn settings(&self) -> OAuthSettings {
        OAuthSettings::new(self.url.clone(), "me", "hunter2")
    }

    fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }
}

fn http(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

async fn token(tokens: &OAuthTokens) -> Result<String, String> {
    let credentials = tokens.credentials().await.map_err(|cause| cause.to_string())?;
    assert_eq!((credentials.mechanism, &*credentials.username), (SaslMechanism::OAuthBearer, "me"));
    Ok(credentials.password.expose().to_owned())
}

#[tokio::test]
async fn token_is_requested_as_issuers_expect() {
    let answer = r#"{"access_token": "a.b.c", "token_type": "Bearer", "expires_in": 300}"#;
    let endpoint = Endpoint::start(http("200 OK", answer)).await;
    let mut settings = endpoint.settings();
    settings.client_secret = Secret::new("hunter2 é");
    token(&OAuthTokens::new(settings.clone())).await.unwrap();
    let request = endpoint.request.lock().clone();
    let (head, body) = request.split_once("\r\n\r\n").unwrap();
    let head = head.to_lowercase();
    assert!(head.starts_with("post /token?a=b http/1.1\r\n"), "{head}");
    assert!(head.contains("content-type: application/x-www-form-urlencoded"), "{head}");
    assert!(head.contains("\r\nhost: 127.0.0.1:"), "{head}");
    let basic = |text: &str| format!("authorization: Basic {}", STANDARD.encode(text));
    assert!(request.contains(&basic("me:hunter2 é")), "{request}");
    assert_eq!(body, "grant_type=client_credentials");

    settings.encodes_credentials = true;
    settings.scope = "a b/é".to_owned();
    token(&OAuthTokens::new(settings)).await.unwrap();
    let request = endpoint.request.lock().clone();
    assert!(request.contains(&basic("me:hunter2+%C3%A9")), "{request}");
    assert!(request.ends_with("\r\n\r\ngrant_type=client_credentials&scope=a+b%2F%C3%A9"));
}

#[tokio::test]
async fn token_is_shared_until_it_is_old() {
    let answer =
        |token| http("200 OK", &format!(r#"{{"access_token":"{token}","expires_in":300}}"#));
    let endpoint = Endpoint::start(answer("one")).await;
    let tokens = OAuthTokens::new(endpoint.settings());
    for _ in 0..3 {
        assert_eq!(token(&tokens.clone()).await.unwrap(), "one");
    }
    assert_eq!(endpoint.requests(), 1);
    let age =
        async || tokens.login.current.lock().await.as_mut().unwrap().renew_at = Instant::now();

    age().await;
    *endpoint.answer.lock() = http("503 Service Unavailable", "");
    assert_eq!(token(&tokens).await.unwrap(), "one", "it is still valid");
    assert_eq!(token(&tokens).await.unwrap(), "one");
    assert_eq!(endpoint.requests(), 2, "the client does not ask at once again");

    age().await;
    *endpoint.answer.lock() = answer("two");
    assert_eq!(token(&tokens).await.unwrap(), "two");

    *endpoint.answer.lock() = answer("three");
    tokens.login.discard(&tokens.login.lease(&Dialer::default()).await.unwrap());
    assert_eq!(token(&tokens).await.unwrap(), "three");

    tokens.login.current.lock().await.as_mut().unwrap().expires_at = Instant::now();
    age().await;
    *endpoint.answer.lock() = http("503 Service Unavailable", "");
    let refused = tokens.credentials().await.unwrap_err();
    assert!(refused.retriable() && refused.to_string().contains("status 503"), "{refused}");
}

#[tokio::test]
async fn refusals_are_explained_without_the_secret() {
    let endpoint = Endpoint::start(String::new()).await;
    let refusal = r#"{"error":"invalid_client","error_description":"hunter2 is wrong"}"#;
    let long = "x".repeat(2 << 20);
    for (answer, told) in [
        (
            http("401 Unauthorized", refusal),
            "status 401 Unauthorized: invalid_client ((hidden) is wrong)",
        ),
        (http("200 OK", "{}"), "the answer has no access_token"),
        (http("200 OK", r#"{"access_token":"a\nb"}"#), "the answer has no access_token"),
        (http("302 Found\r\nlocation: http://127.0.0.1:1", ""), "status 302 Found"),
        (http("200 OK", &long), "the answer is longer than 1 MiB"),
        (format!("HTTP/1.1 200 OK\r\nx: {long}"), "the answer is not valid"),
        ("SSH-2.0-OpenSSH\r\n".to_owned(), "the answer is not valid"),
        (String::new(), "the answer is not valid"),
    ] {
        *endpoint.answer.lock() = answer;
        let refused = token(&OAuthTokens::new(endpoint.settings())).await.unwrap_err();
        assert!(refused.starts_with("no token from http://127.0.0.1:"), "{refused}");
        assert!(refused.contains(told) && !refused.contains("hunter2"), "{refused}");
    }
    assert!(!format!("{:?}", OAuthTokens::new(endpoint.settings())).contains("hunter2"));
}

#[tokio::test]
async fn file_with_a_token_is_read_for_each_login() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let url = OAuthUrl::File(file.path().to_owned());
    let tokens = OAuthTokens::new(OAuthSettings::new(url, "me", ""));
    for text in ["one", "two"] {
        std::fs::write(file.path(), format!("{text}\n")).unwrap();
        assert_eq!(token(&tokens).await.unwrap(), text);
    }
    std::fs::write(file.path(), "").unwrap();
    assert!(token(&tokens).await.unwrap_err().contains("it has no token"));
}

#[tokio::test]
async fn busy_issuer_is_asked_again_and_may_quote_the_lifetime() {
    let endpoint = Endpoint::start(http("429 Too Many Requests", "")).await;
    let tokens = OAuthTokens::new(endpoint.settings());
    assert!(tokens.credentials().await.is_err_and(|error| error.retriable()));
    *endpoint.answer.lock() = http("200 OK", r#"{"access_token":"abc","expires_in":"599"}"#);
    assert_eq!(token(&OAuthTokens::new(endpoint.settings())).await.as_deref(), Ok("abc"));
}
