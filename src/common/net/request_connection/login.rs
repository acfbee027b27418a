//! The login of a connection with SASL, and its renewal (KIP-368).

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use super::writer::Writer;
use super::{ConnectionError, RequestConnection};
use crate::{KerberosLogin, KerberosStep, RenewingLogin, Security, SecurityError};
use klog_auth::{GSSAPI, SaslClient, SaslCredentials, SaslMechanism};
use klog_base::{ErrorCode, Secret, host_of};
use klog_oauth::without_secrets;
use klog_wire::SecretBytes;
use klog_wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use klog_wire::sasl_handshake::SaslHandshakeRequest;

/// Version 0 of SaslHandshake continues with bare tokens. Brokers since 1.0 have version 1.
const HANDSHAKE_VERSION: i16 = 1;
/// Brokers refuse a renewal within a second after the last one.
const MIN_SESSION: Duration = Duration::from_millis(1100);
/// The time for fetching a token before the next login needs it, so that requests do not wait.
const PREPARATION: Duration = Duration::from_secs(10);
/// The words with which Amazon MSK refuses a login that may succeed a little later.
const DEFERRALS: [&str; 2] = ["Too many connects", "Session too short"];

/// A login that can be repeated.
pub(super) struct Login {
    security: Security,
    /// The version of SaslAuthenticate.
    version: i16,
    renew_at: Option<Instant>,
}

impl Login {
    /// # Errors
    /// `NoSasl` for a broker that has no SaslAuthenticate at all.
    pub(super) fn new(
        security: Security,
        connection: &RequestConnection,
    ) -> Result<Login, ConnectionError> {
        let version = connection
            .version::<SaslAuthenticateRequest>()
            .map_err(|_| ConnectionError::insecure(connection.address(), SecurityError::NoSasl))?;
        Ok(Login { security, version, renew_at: None })
    }

    /// Whether the session has to be renewed before the next request. The broker would close the
    /// connection at a request after the session's end.
    pub(super) fn is_due(&self) -> bool {
        let Some(renew_at) = self.renew_at else { return false };
        let now = Instant::now();
        if let Some(login) = self.security.renewing()
            && now + PREPARATION >= renew_at
        {
            login.prepare(&self.security.dialer);
        }
        now >= renew_at
    }

    /// Logs in, or renews the session.
    pub(super) async fn run(&mut self, writer: &mut Writer) -> Result<(), ConnectionError> {
        if let Some(login) = self.security.kerberos.clone() {
            return self.run_with_ticket(&*login, writer).await;
        }
        match (self.security.renewing().cloned(), self.security.sasl.clone()) {
            (Some(login), _) => self.run_with_lease(&login, writer).await,
            (None, Some(it)) => self.exchange(it.mechanism.name(), &it, writer).await,
            (None, None) => Ok(()),
        }
    }

    async fn run_with_ticket(
        &mut self,
        login: &dyn KerberosLogin,
        writer: &mut Writer,
    ) -> Result<(), ConnectionError> {
        let address = writer.address.clone();
        let insecure = |cause: SecurityError| ConnectionError::insecure(&address, cause);
        if let Some(refusal) = shake_hands(GSSAPI, writer).await? {
            let detail = match refusal {
                HandshakeRefusal::Enables(others) => {
                    format!("the listener does not enable {GSSAPI}, but {}", others.join(", "))
                }
                HandshakeRefusal::Code(code) => code.to_string(),
            };
            return Err(insecure(SecurityError::Kerberos { detail, may_recover: false }));
        }
        let mut step = login.begin(host_of(&address)).await;
        while let KerberosStep::Send(token, exchange) = step.map_err(insecure)? {
            step = match self.authenticate(token, writer).await? {
                Ok(answer) => exchange.respond(answer).await,
                Err(message) => Err(exchange.refused(&message)),
            };
        }
        Ok(())
    }

    async fn run_with_lease(
        &mut self,
        login: &RenewingLogin,
        writer: &mut Writer,
    ) -> Result<(), ConnectionError> {
        let (address, is_renewal) = (writer.address.clone(), self.renew_at.is_some());
        let insecure = |cause: SecurityError| ConnectionError::insecure(&address, cause);
        let lease = login.lease(&self.security.dialer).await.map_err(insecure)?;
        let (credential, name) = (&lease.credential, login.source.mechanism());
        let proof = login.source.proof(credential, host_of(&address)).map_err(insecure)?;
        let (username, mechanism) = (credential.name.clone(), SaslMechanism::OAuthBearer);
        let mut credentials = SaslCredentials::new(mechanism, &username, proof.expose());
        credentials.extensions.clone_from(&login.extensions);
        let Err(error) = self.exchange(name, &credentials, writer).await else {
            lease.was_accepted.store(true, Relaxed);
            return Ok(());
        };
        let session_token = credential.session_token.as_ref().map_or("", Secret::expose);
        let message = match error.security() {
            Some(SecurityError::LoginRefused { message, .. }) => {
                without_secrets(message, &[proof.expose(), session_token])
            }
            Some(SecurityError::MechanismNotEnabled { enabled, .. })
                if name != mechanism.name() =>
            {
                format!("the listener enables only {}", enabled.join(", "))
            }
            _ => return Err(error),
        };
        login.discard(&lease);
        // Only the refusal of a new credential on a new connection is final.
        let is_deferred =
            lease.was_accepted.load(Relaxed) || DEFERRALS.iter().any(|it| message.contains(it));
        Err(insecure(if is_renewal || is_deferred {
            SecurityError::LoginDeferred(message)
        } else if self.security.cloud.is_some() {
            SecurityError::CloudLoginRefused { mechanism: name, message }
        } else {
            SecurityError::LoginRefused { username, mechanism, message }
        }))
    }

    /// If `name` is not the mechanism of the credentials, their password is the only message.
    async fn exchange(
        &mut self,
        name: &'static str,
        credentials: &SaslCredentials,
        writer: &mut Writer,
    ) -> Result<(), ConnectionError> {
        let address = writer.address.clone();
        let insecure = |cause: SecurityError| ConnectionError::insecure(&address, cause);
        let mechanism = credentials.mechanism;
        let refused = |message: String| {
            let username = credentials.username.clone();
            SecurityError::LoginRefused { username, mechanism, message }
        };
        if let Some(refusal) = shake_hands(name, writer).await? {
            return Err(insecure(match refusal {
                HandshakeRefusal::Enables(enabled) => {
                    SecurityError::MechanismNotEnabled { mechanism, enabled }
                }
                HandshakeRefusal::Code(code) => refused(code.to_string()),
            }));
        }

        let mut nonce = [0; 18];
        klog_os::fill_random(&mut nonce);
        let (mut client, first) = match name == mechanism.name() {
            true => SaslClient::start(credentials, nonce),
            false => (SaslClient::Plain, credentials.password.expose().into()),
        };
        let mut token = Some(first);
        while let Some(auth_bytes) = token {
            let answer = self.authenticate(auth_bytes, writer).await?;
            let answer = answer.map_err(|message| insecure(refused(message)))?;
            token = client.respond(&answer).map_err(|cause| insecure(cause.into()))?;
        }
        Ok(())
    }

    /// Sends a token. Returns the broker's token, or the message of its refusal.
    async fn authenticate(
        &mut self,
        token: Vec<u8>,
        writer: &mut Writer,
    ) -> Result<Result<Bytes, String>, ConnectionError> {
        let auth_bytes = SecretBytes(token.into());
        let request = SaslAuthenticateRequest { auth_bytes, ..Default::default() };
        let answer = writer.call(&request, self.version).await?;
        if answer.error_code != 0 {
            let code = ErrorCode::from_wire(answer.error_code);
            return Ok(Err(answer.error_message.map_or(code.to_string(), |text| text.to_string())));
        }
        self.renew_at = renewal(&answer);
        Ok(Ok(answer.auth_bytes.0))
    }
}

enum HandshakeRefusal {
    /// The listener has only these other mechanisms.
    Enables(Vec<String>),
    Code(ErrorCode),
}

async fn shake_hands(
    mechanism: &'static str,
    writer: &mut Writer,
) -> Result<Option<HandshakeRefusal>, ConnectionError> {
    let handshake = SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() };
    let answer = writer.call(&handshake, HANDSHAKE_VERSION).await?;
    match ErrorCode::from_wire(answer.error_code) {
        ErrorCode::None => Ok(None),
        ErrorCode::UnsupportedSaslMechanism if !answer.mechanisms.is_empty() => {
            let enabled = answer.mechanisms.iter().map(ToString::to_string).collect();
            Ok(Some(HandshakeRefusal::Enables(enabled)))
        }
        ErrorCode::IllegalSaslState | ErrorCode::UnsupportedSaslMechanism => {
            Err(ConnectionError::insecure(&writer.address, SecurityError::NoSasl))
        }
        code => Ok(Some(HandshakeRefusal::Code(code))),
    }
}

/// After nine tenths of the session's lifetime; `None` for an unlimited session.
fn renewal(answer: &SaslAuthenticateResponse) -> Option<Instant> {
    let lifetime = u64::try_from(answer.session_lifetime_ms).ok().filter(|ms| *ms > 0)?;
    let wait = Duration::from_millis(lifetime).mul_f64(0.9).max(MIN_SESSION);
    Instant::now().checked_add(wait)
}
