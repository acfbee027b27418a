//! Keeps the expiring credential of a client, and fetches the next one in time.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::Mutex;
use tokio::time::Instant;

use klog_auth::SaslMechanism;
use klog_base::Secret;
use klog_dial::Dialer;
use klog_tls::SecurityError;

/// The part of its lifetime for which a credential is used before the client asks for another one.
const FRESH: f64 = 0.8;
/// Credentials have their times in whole seconds.
const ROUNDING: Duration = Duration::from_secs(1);
/// The wait after a failure, as long as the last credential is valid.
const RETRY: Duration = Duration::from_secs(5);
const UNKNOWN_LIFETIME: Duration = Duration::from_secs(60);

/// A token, or an access key of AWS.
#[derive(Clone, Debug)]
pub struct Credential {
    /// The client's name, or the id of the key.
    pub name: String,
    pub secret: Secret,
    /// Belongs to a temporary key.
    pub session_token: Option<Secret>,
    /// Zero for a credential that each login fetches again.
    pub lifetime: Option<Duration>,
}

/// An issuer, a file or a program.
pub trait CredentialSource: Send + Sync {
    fn fetch<'a>(&'a self, dialer: &'a Dialer) -> BoxFuture<'a, Result<Credential, SecurityError>>;

    /// OAUTHBEARER, or a mechanism whose only message is [`Self::proof`].
    fn mechanism(&self) -> &'static str {
        SaslMechanism::OAuthBearer.name()
    }

    /// The text for one login at the broker on `host`.
    ///
    /// # Errors
    /// If a setting for this broker is missing.
    fn proof(&self, credential: &Credential, _host: &str) -> Result<Secret, SecurityError> {
        Ok(credential.secret.clone())
    }
}

/// A login with credentials that expire. Clones share the current credential.
#[derive(Clone)]
pub struct RenewingLogin {
    #[doc(hidden)]
    pub source: Arc<dyn CredentialSource>,
    #[doc(hidden)]
    pub extensions: Vec<(String, String)>,
    /// Locked during a fetch: others wait for the same credential.
    pub(crate) current: Arc<Mutex<Option<Lease>>>,
}

/// A credential in use.
#[derive(Clone)]
pub struct Lease {
    pub credential: Arc<Credential>,
    /// Whether a login with the credential has succeeded.
    pub was_accepted: Arc<AtomicBool>,
    pub(crate) renew_at: Instant,
    pub(crate) expires_at: Instant,
}

impl fmt::Debug for RenewingLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RenewingLogin").field(&self.source.mechanism()).finish()
    }
}

impl RenewingLogin {
    #[doc(hidden)]
    pub fn new(source: Arc<dyn CredentialSource>, extensions: Vec<(String, String)>) -> Self {
        RenewingLogin { source, extensions, current: Arc::default() }
    }

    /// A credential that is still valid for a while.
    #[doc(hidden)]
    pub async fn lease(&self, dialer: &Dialer) -> Result<Lease, SecurityError> {
        let mut current = self.current.lock().await;
        let asked_at = Instant::now();
        if let Some(lease) = current.as_ref().filter(|lease| asked_at < lease.renew_at) {
            return Ok(lease.clone());
        }
        let cause = match self.source.fetch(dialer).await {
            Ok(credential) => return Ok(current.insert(Lease::new(credential, asked_at)).clone()),
            Err(cause) => cause,
        };
        let now = Instant::now();
        let last = current.as_mut().filter(|lease| now < lease.expires_at).ok_or(cause.clone())?;
        tracing::warn!("{cause}; the client continues with its last token");
        last.renew_at = last.expires_at.min(now + RETRY);
        Ok(last.clone())
    }

    /// Fetches the next credential in the background if the current one is old.
    #[doc(hidden)]
    pub fn prepare(&self, dialer: &Dialer) {
        let is_old = |it: &Lease| (it.renew_at..it.expires_at).contains(&Instant::now());
        // A locked credential is being fetched.
        if self.current.try_lock().is_ok_and(|current| current.as_ref().is_some_and(is_old)) {
            let (login, dialer) = (self.clone(), dialer.clone());
            tokio::spawn(async move { login.lease(&dialer).await.map(drop) });
        }
    }

    /// Forgets a credential that a broker has refused, unless the next one is there or on its way.
    #[doc(hidden)]
    pub fn discard(&self, refused: &Lease) {
        if let Ok(mut current) = self.current.try_lock() {
            current.take_if(|it| Arc::ptr_eq(&it.credential, &refused.credential));
        }
    }
}

impl Lease {
    fn new(credential: Credential, asked_at: Instant) -> Lease {
        let lifetime = credential.lifetime.unwrap_or(UNKNOWN_LIFETIME).saturating_sub(ROUNDING);
        let after = |time| asked_at.checked_add(time).unwrap_or(asked_at);
        Lease {
            credential: Arc::new(credential),
            was_accepted: Arc::default(),
            renew_at: after(lifetime.mul_f64(FRESH)),
            expires_at: after(lifetime),
        }
    }
}
