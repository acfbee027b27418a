//! Google's Managed Service for Apache Kafka: an access token of the application default
//! credentials, in an envelope that looks like a JSON Web Token.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use hyper::Method;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::assertion::{signed, unsigned};
use crate::grant::JWT_BEARER;
use crate::program::TokenCommand;
use crate::source::{
    Fetched, ask_machine, claims, configured_path, http_url, machine_token, read_text, unusable,
    variable,
};
use klog_base::Secret;
use klog_http_client::HttpRequest;
use klog_net::{Dialer, Tls, TlsSource};
use klog_oauth::{Credential, CredentialSource, TokenEndpoint};
use klog_tls::read_private_key;

pub(crate) const HANDLER: &str = "com.google.cloud.hosted.kafka.auth.GcpLoginCallbackHandler";
const PRINCIPAL: &str = "GOOGLE_MANAGED_KAFKA_AUTH_PRINCIPAL";
const TOKEN_URL: &str = "https://oauth2.googleapis.com/token";
const SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";
/// The claimed lifetime of an access token that does not tell its own.
const UNKNOWN_SECONDS: u64 = 180;

pub(crate) struct GoogleLogin {
    /// Prints the access token.
    pub command: Option<TokenCommand>,
    pub may_ask_machine: bool,
    pub tls: Tls,
}

impl CredentialSource for GoogleLogin {
    fn fetch<'a>(&'a self, dialer: &'a Dialer) -> BoxFuture<'a, Fetched> {
        Box::pin(async move {
            let token = self.access_token(dialer).await?;
            let name = variable(PRINCIPAL).unwrap_or(token.name);
            if name.is_empty() {
                return Err(unusable("Google", format!("set {PRINCIPAL} to the account's email")));
            }
            let now = Timestamp::now().as_second();
            let seconds = token.lifetime.map_or(UNKNOWN_SECONDS, |it| it.as_secs());
            let end = now.saturating_add_unsigned(seconds);
            let envelope = unsigned(
                &json!({"typ": "JWT", "alg": "GOOG_OAUTH2_TOKEN"}),
                &json!({"exp": end, "iat": now, "scope": "kafka", "sub": name}),
            );
            let content = URL_SAFE_NO_PAD.encode(token.secret.expose());
            Ok(Credential { name, secret: Secret::new(format!("{envelope}.{content}")), ..token })
        })
    }
}

impl GoogleLogin {
    /// The name is the account's email, or empty.
    async fn access_token(&self, dialer: &Dialer) -> Fetched {
        if let Some(command) = &self.command {
            return Ok(Credential { name: String::new(), ..command.fetch(dialer).await? });
        }
        let of_gcloud = configured_path("CLOUDSDK_CONFIG", ".config/gcloud")
            .map(|folder| folder.join("application_default_credentials.json"))
            .filter(|path| path.exists());
        match variable("GOOGLE_APPLICATION_CREDENTIALS").map(PathBuf::from).or(of_gcloud) {
            Some(path) => self.of_file(&path, dialer).await,
            None if self.may_ask_machine => of_machine().await,
            None => Err(unusable(
                "Google",
                "set GOOGLE_APPLICATION_CREDENTIALS, or run `gcloud auth application-default login`; klog.machine.role=true uses the service account of this machine",
            )),
        }
    }

    async fn of_file(&self, path: &Path, dialer: &Dialer) -> Fetched {
        let invalid = |detail: &str| unusable(path.display(), detail);
        let file: Value =
            serde_json::from_str(&read_text(path).await?).map_err(|it| invalid(&it.to_string()))?;
        let text =
            |name: &str| file[name].as_str().ok_or_else(|| invalid(&format!("{name} is missing")));
        let url = text("token_uri").unwrap_or(TOKEN_URL);
        let assertion;
        let fields = match text("type")? {
            "service_account" => {
                let now = Timestamp::now().as_second();
                let header = json!({"typ": "JWT", "alg": "RS256", "kid": file["private_key_id"]});
                let issuer = text("client_email")?;
                let claims = json!({"iss": issuer, "scope": SCOPE, "aud": url, "iat": now, "exp": now + 3600});
                let key =
                    read_private_key(&TlsSource::Pem(Secret::new(text("private_key")?)), None);
                let token = key.ok().and_then(|key| signed(&header, &claims, &key));
                assertion = token.ok_or_else(|| invalid("private_key is not a valid RSA key"))?;
                vec![("grant_type", JWT_BEARER), ("assertion", assertion.expose())]
            }
            "authorized_user" => vec![
                ("grant_type", "refresh_token"),
                ("client_id", text("client_id")?),
                ("client_secret", text("client_secret")?),
                ("refresh_token", text("refresh_token")?),
            ],
            _ => {
                return Err(invalid(
                    "klog reads the types service_account and authorized_user; for others, set klog.token.command=gcloud auth application-default print-access-token",
                ));
            }
        };
        let secrets = &Vec::from_iter(fields[1..].iter().map(|(_, value)| *value));
        let endpoint = TokenEndpoint { url: &http_url("token_uri", url)?, tls: &self.tls, secrets };
        let answer = endpoint.ask(HttpRequest::form(&fields, dialer)).await?;
        let parsed: Value = serde_json::from_slice(&answer).unwrap_or_default();
        let user = claims(parsed["id_token"].as_str().unwrap_or_default());
        let names = [&file["client_email"], &user["email"], &file["account"]];
        endpoint
            .access_token(names.into_iter().find_map(Value::as_str).unwrap_or_default(), &answer)
    }
}

async fn of_machine() -> Fetched {
    const HOST: &str = "GCE_METADATA_HOST";
    let host = variable(HOST).unwrap_or_else(|| "metadata.google.internal".to_owned());
    let account = format!("http://{host}/computeMetadata/v1/instance/service-accounts/default");
    let url = |page| http_url(HOST, &format!("{account}/{page}"));
    let header = ("metadata-flavor", "Google");
    let email = ask_machine(Method::GET, &url("email")?, Some(header)).await?;
    machine_token(&url("token")?, header, &email).await
}
