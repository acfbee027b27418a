//! The issuer of the tokens for a listener with OAUTHBEARER: what its tokens must say, and its public
//! keys, which are read again from time to time.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::Mutex;

use klog_auth::{IssuerKeys, IssuerKeysFault, JaasLogin, TokenFault, TokenOwner, TokenRules};
use klog_base::Millis;
use klog_config::SecurityConfig;
use klog_net::{OAuthUrl, Tls};
use klog_oauth::{KeysError, read_keys, tls_of_issuer};
use klog_os::Instant;
use klog_os::sync::Mutex as SyncMutex;

const URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
/// Clients can make klog read the keys with unknown key ids, but not more often than this.
const MIN_PAUSE: Duration = Duration::from_secs(10);

/// The issuer of a listener's tokens.
pub struct TokenIssuer {
    rules: TokenRules,
    url: OAuthUrl,
    tls: Tls,
    refresh: Duration,
    /// The first and the longest wait after a failure.
    backoff: (Duration, Duration),
    keys: ArcSwap<IssuerKeys>,
    /// The end of the last attempt to read the keys.
    last_read: SyncMutex<Option<Instant>>,
    /// Locked during an attempt: others wait for its result.
    reading: Mutex<()>,
}

impl fmt::Debug for TokenIssuer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenIssuer").field("rules", &self.rules).field("url", &self.url).finish()
    }
}

impl TokenIssuer {
    /// Reads the settings of a listener.
    ///
    /// # Errors
    /// A key with its problem.
    pub fn new(
        config: &SecurityConfig,
        listener: &str,
        login: Option<&JaasLogin>,
    ) -> Result<TokenIssuer, (&'static str, String)> {
        let text = |key| config.text_of_mechanism(listener, "OAUTHBEARER", key);
        let number = |key| text(key).parse::<u64>().unwrap_or_default();
        let is_true = |key| text(key).eq_ignore_ascii_case("true");
        let missing = |key, what: &str| {
            (key, format!("is missing: listener {listener} accepts OAUTHBEARER and needs {what}"))
        };
        let url = match OAuthUrl::parse(text(URL)) {
            _ if text(URL).is_empty() => {
                return Err(missing(URL, "the public keys of the tokens' issuer"));
            }
            Ok(OAuthUrl::Http(url)) if !url.is_secure() => {
                let message = "must begin with https:// or file:///, because whoever can change the keys can log in as anyone";
                return Err((URL, message.to_owned()));
            }
            Ok(url) => url,
            Err(wanted) => return Err((URL, format!("must be {wanted}"))),
        };
        let issuer = Some(text(ISSUER)).filter(|issuer| !issuer.is_empty()).map(str::to_owned);
        if issuer.is_none() && !is_true("sasl.oauthbearer.allow.unverified.issuer") {
            return Err(missing(ISSUER, "the issuer that a token must name (`iss`)"));
        }
        let audiences = text(AUDIENCE).split(',').map(str::trim).filter(|it| !it.is_empty());
        let audiences: Vec<String> = audiences.map(str::to_owned).collect();
        if audiences.is_empty() && !is_true("sasl.oauthbearer.allow.unverified.audience") {
            let what = "the audience that a token must name (`aud`); otherwise tokens for other services would do";
            return Err(missing(AUDIENCE, what));
        }
        let tls = login.map_or(Ok(Tls::default()), tls_of_issuer);
        let pause = |key| Duration::from_millis(number(key).max(1));
        Ok(TokenIssuer {
            rules: TokenRules {
                issuer,
                audiences,
                clock_skew: Duration::from_secs(number("sasl.oauthbearer.clock.skew.seconds")),
                user_claim: text("sasl.oauthbearer.sub.claim.name").to_owned(),
                scope_claim: text("sasl.oauthbearer.scope.claim.name").to_owned(),
            },
            url,
            tls: tls.map_err(|wanted| ("sasl.jaas.config", format!("must be {wanted}")))?,
            refresh: pause("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
            backoff: (
                pause("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
                pause("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
            ),
            keys: ArcSwap::default(),
            last_read: SyncMutex::default(),
            reading: Mutex::default(),
        })
    }

    pub fn url(&self) -> &OAuthUrl {
        &self.url
    }

    /// Finds the owner of a token.
    ///
    /// # Errors
    /// The token's fault. `KeysOutdated` if [`Self::refresh`] may find its key.
    pub fn check(&self, token: &str, now: Millis) -> Result<TokenOwner, TokenFault> {
        match self.rules.check(token, &self.keys.load(), now) {
            Err(TokenFault::UnknownKey) if self.may_refresh() => Err(TokenFault::KeysOutdated),
            checked => checked,
        }
    }

    fn may_refresh(&self) -> bool {
        self.last_read.lock().is_none_or(|at| at.elapsed() >= MIN_PAUSE)
    }

    /// Reads the keys again, unless this has just happened.
    pub async fn refresh(&self) {
        let _reading = self.reading.lock().await;
        if self.may_refresh()
            && let Err(cause) = self.read().await
        {
            self.report(&cause);
        }
    }

    /// Reads the keys. Returns their number.
    ///
    /// # Errors
    /// The keys from before are still in use.
    pub async fn read(&self) -> Result<usize, KeysError> {
        let read = read_keys(&self.url, &self.tls).await;
        *self.last_read.lock() = Some(Instant::now());
        if read.as_ref().is_err_and(|cause| *cause == IssuerKeysFault::NoKey.into()) {
            // The issuer has withdrawn the keys from before.
            self.keys.store(Arc::default());
        }
        let keys = read?;
        let count = keys.count();
        self.keys.store(Arc::new(keys));
        tracing::debug!(url = %self.url, count, "read the keys for tokens");
        Ok(count)
    }

    /// Reads the keys at once and then regularly, until the broker stops.
    pub async fn run(self: Arc<Self>) {
        let (first, longest) = self.backoff;
        let mut failures = 0_u32;
        loop {
            let read = async {
                let _reading = self.reading.lock().await;
                self.read().await
            };
            let read = read.await;
            let pause = match read {
                Ok(_) => {
                    failures = 0;
                    self.refresh
                }
                Err(cause) => {
                    if failures == 0 {
                        self.report(&cause);
                    }
                    failures = failures.saturating_add(1);
                    klog_base::backoff(first, longest.max(first), failures - 1)
                }
            };
            tokio::time::sleep(pause).await;
        }
    }

    fn report(&self, cause: &KeysError) {
        let consequence = match self.keys.load().count() {
            0 => "no client can log in with a token",
            _ => "klog continues with the keys from before",
        };
        tracing::error!(
            "cannot read the keys for tokens from {}: {cause}; {consequence}",
            self.url
        );
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use tempfile::NamedTempFile;

    use super::*;
    use klog_config::{BrokerConfig, parse_properties};

    fn issuer(lines: &str) -> Result<TokenIssuer, String> {
        let loaded = BrokerConfig::load(&parse_properties(lines)).unwrap();
        let issuer = TokenIssuer::new(&loaded.config.security, "CLIENTS", None);
        issuer.map_err(|(key, message)| format!("{key} {message}"))
    }

    fn write_key(file: &NamedTempFile, id: &str) {
        let number = URL_SAFE_NO_PAD.encode([1; 32]);
        let key =
            format!(r#"{{"kty":"EC","crv":"P-256","kid":"{id}","x":"{number}","y":"{number}"}}"#);
        std::fs::write(file.path(), format!(r#"{{"keys":[{key}]}}"#)).unwrap();
    }

    #[test]
    fn url_issuer_and_audience_are_required() {
        let url = format!("{URL}=https://issuer/keys\n");
        let issuer_of = |lines: &str| issuer(&format!("{url}{lines}"));
        for (refused, told) in [
            (issuer(""), "jwks.endpoint.url is missing"),
            (issuer(&format!("{URL}=http://issuer/keys")), "must begin with https://"),
            (issuer(&format!("{URL}=issuer")), "must be a URL"),
            (issuer_of(&format!("{AUDIENCE}=klog")), "expected.issuer is missing"),
            (issuer_of(&format!("{ISSUER}=me")), "expected.audience is missing"),
        ] {
            let refused = refused.unwrap_err();
            assert!(refused.contains(told), "{refused}");
        }
        let prefix = "listener.name.clients.oauthbearer.";
        let own = issuer_of(&format!("{ISSUER}=me\n{prefix}{AUDIENCE}=a, b\n")).unwrap();
        assert_eq!((own.rules.issuer.as_deref(), own.rules.audiences.len()), (Some("me"), 2));
        assert_eq!(own.rules.clock_skew, Duration::from_secs(30));
        let allowed = "sasl.oauthbearer.allow.unverified";
        let open = issuer_of(&format!("{allowed}.issuer=true\n{allowed}.audience=true\n")).unwrap();
        assert!(open.rules.issuer.is_none() && open.rules.audiences.is_empty());
    }

    #[tokio::test]
    async fn unknown_key_makes_klog_read_the_keys_once_in_a_while() {
        let file = NamedTempFile::new().unwrap();
        write_key(&file, "one");
        let lines = format!("{URL}=file://{}\n{ISSUER}=a\n{AUDIENCE}=b", file.path().display());
        let issuer = issuer(&lines).unwrap();
        let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"ES256","kid":"two"}"#);
        let check = || issuer.check(&format!("{header}.e30.AA"), Millis(0)).unwrap_err();

        assert_eq!(check(), TokenFault::KeysOutdated, "the keys were never read");
        issuer.refresh().await;
        assert_eq!(check(), TokenFault::UnknownKey);
        write_key(&file, "two");
        issuer.refresh().await;
        assert_eq!(check(), TokenFault::UnknownKey, "it has just read the keys");
        *issuer.last_read.lock() = Instant::now().checked_sub(MIN_PAUSE);
        assert_eq!(check(), TokenFault::KeysOutdated);
        issuer.refresh().await;
        assert_eq!(check(), TokenFault::Signature, "the key is known");

        std::fs::write(file.path(), "{}").unwrap();
        issuer.read().await.unwrap_err();
        assert_eq!(check(), TokenFault::Signature, "the keys from before are still in use");
    }
}
