//! The servers of Amazon, Google, Microsoft and an OAuth issuer in one, and the check of their
//! credentials.
//!
//! Each secret begins with `planted`. An issued credential is `planted/OWNER/NUMBER`, and its owner
//! says how it was requested. The secret key of the AWS key `ID` is `planted-ID`.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::signature::{ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use ring::{digest, hmac};
use serde_json::{Value, json};

use super::{http_head, listen, take};

pub const LIFETIME: Duration = Duration::from_secs(2);
pub const REGION: &str = "eu-west-1";

type Pairs = BTreeMap<String, String>;

pub struct Cloud {
    pub address: String,
    pub requests: Arc<AtomicUsize>,
}

impl Cloud {
    /// Accepts the assertions that the owners of `public_keys` sign.
    pub fn start(public_keys: Vec<Vec<u8>>) -> Cloud {
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = requests.clone();
        let address = listen(move |mut stream| {
            let head = http_head(&stream)?;
            let length = header(&head, "content-length").map_or(0, |it| it.parse().unwrap());
            let body = String::from_utf8(take(&stream, length)?).unwrap();
            let (status, page) =
                match answer(&head, &body, counter.fetch_add(1, Relaxed), &public_keys) {
                    Some(page) => (200, page),
                    // A careless server repeats the request.
                    None => (
                        400,
                        json!({"error": "invalid_grant", "error_description": body}).to_string(),
                    ),
                };
            write!(stream, "HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{page}", page.len())
        });
        Cloud { address, requests }
    }
}

fn answer(head: &str, body: &str, number: usize, keys: &[Vec<u8>]) -> Option<String> {
    let form = pairs(body);
    let field = |name: &str| form.get(name).map(String::as_str);
    let has = |name, value| header(head, name) == Some(value);
    let token = |owner: &str| {
        let id_token = format!("e30.{}.", URL_SAFE_NO_PAD.encode(r#"{"email":"person@test"}"#));
        let (token, seconds) = (format!("planted/{owner}/{number}"), LIFETIME.as_secs());
        json!({"access_token": token, "expires_in": seconds, "id_token": id_token}).to_string()
    };
    let key = |owner: &str, token_name| {
        let end = jiff::Timestamp::try_from(SystemTime::now() + LIFETIME).unwrap();
        [
            ("AccessKeyId", owner.to_owned()),
            ("SecretAccessKey", format!("planted-{owner}")),
            (token_name, format!("planted/{owner}/{number}+=")),
            ("Expiration", end.to_string()),
        ]
    };
    let has_session = has("x-aws-ec2-metadata-token", "planted-session");
    let (of_google, of_azure) = (has("metadata-flavor", "Google"), has("metadata", "true"));
    Some(match head.split(" HTTP/").next()? {
        "POST /" => {
            let caller = match field("Action")? {
                "AssumeRoleWithWebIdentity" => {
                    field("WebIdentityToken")?.strip_prefix("planted-")?
                }
                "AssumeRole" => signer_of_post(head, body)?,
                _ => return None,
            };
            let session = field("RoleSessionName")?.replace("aws-msk-iam-auth", "");
            let owner =
                [caller, "-", field("RoleArn")?, &session, field("ExternalId").unwrap_or("")];
            key(&owner.concat(), "SessionToken")
                .map(|(tag, it)| format!("<{tag}>{it}</{tag}>"))
                .concat()
        }
        "GET /container" if has("authorization", "planted-pod") => {
            Value::from_iter(key("container", "Token")).to_string()
        }
        "PUT /latest/api/token" => "planted-session".into(),
        "GET /latest/meta-data/iam/security-credentials/" if has_session => "role".into(),
        "GET /latest/meta-data/iam/security-credentials/role" if has_session => {
            Value::from_iter(key("instance", "Token")).to_string()
        }
        "GET /computeMetadata/v1/instance/service-accounts/default/email" if of_google => {
            "vm@test".into()
        }
        "GET /computeMetadata/v1/instance/service-accounts/default/token" if of_google => {
            token("machine")
        }
        "GET /identity?api-version=1&resource=hub" if of_azure => token("managed"),
        "POST /token" | "POST /tenant/oauth2/v2.0/token" => {
            let proven = |text: &str| {
                text.strip_prefix("planted-").map(str::to_owned).or_else(|| issuer_of(text, keys))
            };
            let client = match (header(head, "authorization"), field("client_assertion")) {
                (Some(basic), None) => {
                    let login = String::from_utf8(STANDARD.decode(&basic[6..]).ok()?).ok()?;
                    Some(login.strip_suffix(":planted-secret")?.to_owned())
                }
                (None, Some(text))
                    if field("client_assertion_type")?.ends_with("type:jwt-bearer") =>
                {
                    Some(proven(text)?)
                }
                _ => None,
            };
            let mut owner = match field("grant_type")? {
                "client_credentials" => client?,
                "refresh_token" => proven(field("refresh_token")?)?,
                "password" => proven(field("password")?)?,
                "urn:ietf:params:oauth:grant-type:jwt-bearer" => proven(field("assertion")?)?,
                _ => return None,
            };
            for value in
                ["client_id", "username", "scope", "audience"].into_iter().filter_map(field)
            {
                owner += &format!(",{value}");
            }
            token(&owner)
        }
        _ => return None,
    })
}

fn issuer_of(assertion: &str, keys: &[Vec<u8>]) -> Option<String> {
    let (text, signature) = assertion.rsplit_once('.')?;
    let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
    let (header, claims) = (json_part(text, 0)?, json_part(text, 1)?);
    let mut keys = keys.iter().map(|key| match header["alg"] == "RS256" {
        true => UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, key),
        false => UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, key),
    });
    keys.find(|key| key.verify(text.as_bytes(), &signature).is_ok())?;
    let is_complete =
        claims["aud"].is_string() && claims["exp"].as_i64()? > claims["iat"].as_i64()?;
    claims["iss"].as_str().filter(|_| is_complete).map(str::to_owned)
}

/// The credential in a login, as `OWNER/NUMBER` or the id of a permanent key.
pub(super) fn credential_in(mechanism: &str, message: &str) -> Option<String> {
    if mechanism == "AWS_MSK_IAM" {
        let fields: Pairs = serde_json::from_str(message).ok()?;
        let is_complete = fields["version"] == "2020_10_22" && fields["host"] == "127.0.0.1";
        return signer_of_connect("127.0.0.1", &fields).filter(|_| is_complete);
    }
    let token = message.strip_prefix("n,,\u{1}auth=Bearer ")?.split('\u{1}').next()?;
    if let Some(credential) = token.strip_prefix("planted/") {
        return Some(credential.to_owned());
    }
    if json_part(token, 0).is_some_and(|header| header["alg"] == "GOOG_OAUTH2_TOKEN") {
        let claims = json_part(token, 1).filter(|it| it["scope"] == "kafka")?;
        return Some(format!(
            "{}:{}",
            claims["sub"].as_str()?,
            part(token, 2)?.strip_prefix("planted/")?
        ));
    }
    let host = format!("kafka.{REGION}.amazonaws.com");
    let fields = pairs(part(token, 0)?.strip_prefix(&format!("https://{host}/?"))?).into_iter();
    signer_of_connect(&host, &fields.map(|(name, it)| (name.to_lowercase(), it)).collect())
}

fn signer_of_connect(host: &str, fields: &Pairs) -> Option<String> {
    let mut query = "Action=kafka-cluster%3AConnect".to_owned();
    for name in ["Algorithm", "Credential", "Date", "Expires", "Security-Token", "SignedHeaders"] {
        if let Some(value) = fields.get(&format!("x-amz-{}", name.to_lowercase())) {
            let value = value.replace('/', "%2F").replace('+', "%2B").replace('=', "%3D");
            query += &format!("&X-Amz-{name}={value}");
        }
    }
    let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", sha256(""));
    let id = fields["x-amz-credential"].split('/').next()?;
    let expected = signature(id, "kafka-cluster", &fields["x-amz-date"], &request);
    let token = fields.get("x-amz-security-token").and_then(|it| it.strip_prefix("planted/"));
    (fields["x-amz-signature"] == expected).then(|| token.unwrap_or(id).to_owned())
}

fn signer_of_post<'a>(head: &'a str, body: &str) -> Option<&'a str> {
    let parts = Vec::from_iter(header(head, "authorization")?.split(['=', ',']));
    let (id, names) = (parts[1].split('/').next()?, parts[3]);
    let line = |name| Some(format!("{name}:{}\n", header(head, name)?));
    let lines: String = names.split(';').map(line).collect::<Option<_>>()?;
    let request = format!("POST\n/\n\n{lines}\n{names}\n{}", sha256(body));
    (parts[5] == signature(id, "sts", header(head, "x-amz-date")?, &request)).then_some(id)
}

fn signature(id: &str, service: &str, time: &str, request: &str) -> String {
    let scope = [&time[..8], REGION, service, "aws4_request"];
    let text = format!("AWS4-HMAC-SHA256\n{time}\n{}\n{}", scope.join("/"), sha256(request));
    let mut key = format!("AWS4planted-{id}").into_bytes();
    for part in scope.into_iter().chain([&*text]) {
        key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().into();
    }
    hex(&key)
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")))
}

fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

fn part(token: &str, at: usize) -> Option<String> {
    String::from_utf8(URL_SAFE_NO_PAD.decode(token.split('.').nth(at)?).ok()?).ok()
}

fn json_part(token: &str, at: usize) -> Option<Value> {
    serde_json::from_str(&part(token, at)?).ok()
}

fn pairs(form: &str) -> Pairs {
    let decode = |text: String, c: char| text.replace(&format!("%{:02X}", c as u8), &c.to_string());
    let pairs = form.split('&').filter_map(|pair| pair.split_once('='));
    pairs
        .map(|(name, it)| (name.into(), ":/+=".chars().fold(it.replace('+', " "), decode)))
        .collect()
}
