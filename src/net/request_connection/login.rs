//! The login of a connection with SASL, and its renewal (KIP-368).

use std::time::Duration;

use tokio::time::Instant;

use super::writer::Writer;
use super::{ConnectionError, RequestConnection};
use crate::{OAuthTokens, Security, SecurityError};
use klog_auth::{SaslClient, SaslCredentials};
use klog_base::ErrorCode;
use klog_wire::SecretBytes;
use klog_wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use klog_wire::sasl_handshake::SaslHandshakeRequest;

/// Version 0 of SaslHandshake continues with bare tokens. Brokers since 1.0 have version 1.
const HANDSHAKE_VERSION: i16 = 1;
/// Brokers refuse a renewal within a second after the last one.
const MIN_SESSION: Duration = Duration::from_millis(1100);
/// The time for fetching a token before the next login needs it, so that requests do not wait.
const PREPARATION: Duration = Duration::from_secs(10);

/// Where the credentials of a login come from.
pub(super) enum LoginSource {
    Password(SaslCredentials),
    /// Each login needs a valid token.
    Tokens(OAuthTokens),
}

impl LoginSource {
    /// `None` for a listener without SASL.
    pub(super) fn of(security: &Security) -> Option<LoginSource> {
        let tokens = security.oauth.clone().map(LoginSource::Tokens);
        tokens.or_else(|| security.sasl.clone().map(LoginSource::Password))
    }

    async fn credentials(&self) -> Result<SaslCredentials, SecurityError> {
        match self {
            LoginSource::Password(credentials) => Ok(credentials.clone()),
            LoginSource::Tokens(tokens) => tokens.credentials().await,
        }
    }
}

/// A login that can be repeated.
pub(super) struct Login {
    source: LoginSource,
    /// The version of SaslAuthenticate.
    version: i16,
    renew_at: Option<Instant>,
}

impl Login {
    /// # Errors
    /// `NoSasl` for a broker that has no SaslAuthenticate at all.
    pub(super) fn new(
        source: LoginSource,
        connection: &RequestConnection,
    ) -> Result<Login, ConnectionError> {
        let version = connection
            .version::<SaslAuthenticateRequest>()
            .map_err(|_| ConnectionError::insecure(connection.address(), SecurityError::NoSasl))?;
        Ok(Login { source, version, renew_at: None })
    }

    /// Whether the session has to be renewed before the next request. The broker would close the
    /// connection at a request after the session's end.
    pub(super) fn is_due(&self) -> bool {
        let Some(renew_at) = self.renew_at else { return false };
        let now = Instant::now();
        if let LoginSource::Tokens(tokens) = &self.source
            && now + PREPARATION >= renew_at
        {
            tokens.prepare();
        }
        now >= renew_at
    }

    /// Logs in, or renews the session.
    pub(super) async fn run(&mut self, writer: &mut Writer) -> Result<(), ConnectionError> {
        let address = writer.address.clone();
        let insecure = |cause: SecurityError| ConnectionError::insecure(&address, cause);
        let credentials = self.source.credentials().await.map_err(insecure)?;
        let mechanism = credentials.mechanism;
        let refused = |message: String| {
            let username = credentials.username.clone();
            SecurityError::LoginRefused { username, mechanism, message }
        };
        let handshake =
            SaslHandshakeRequest { mechanism: mechanism.name().into(), ..Default::default() };
        let answer = writer.call(&handshake, HANDSHAKE_VERSION).await?;
        match ErrorCode::from_wire(answer.error_code) {
            ErrorCode::None => {}
            ErrorCode::UnsupportedSaslMechanism if !answer.mechanisms.is_empty() => {
                let enabled = answer.mechanisms.iter().map(ToString::to_string).collect();
                return Err(insecure(SecurityError::MechanismNotEnabled { mechanism, enabled }));
            }
            ErrorCode::IllegalSaslState | ErrorCode::UnsupportedSaslMechanism => {
                return Err(insecure(SecurityError::NoSasl));
            }
            code => return Err(insecure(refused(code.to_string()))),
        }

        let mut nonce = [0; 18];
        getrandom::fill(&mut nonce).map_err(|cause| insecure(refused(cause.to_string())))?;
        let (mut client, first) = SaslClient::start(&credentials, nonce);
        let mut token = Some(first);
        while let Some(auth_bytes) = token {
            let auth_bytes = SecretBytes(auth_bytes.into());
            let request = SaslAuthenticateRequest { auth_bytes, ..Default::default() };
            let answer = writer.call(&request, self.version).await?;
            if answer.error_code != 0 {
                if let LoginSource::Tokens(tokens) = &self.source {
                    tokens.discard().await;
                }
                let code = ErrorCode::from_wire(answer.error_code);
                let message =
                    answer.error_message.map_or(code.to_string(), |text| text.to_string());
                return Err(insecure(refused(message)));
            }
            token = client.respond(&answer.auth_bytes.0).map_err(|cause| insecure(cause.into()))?;
            self.renew_at = renewal(&answer);
        }
        Ok(())
    }
}

/// After nine tenths of the session's lifetime; `None` for an unlimited session.
fn renewal(answer: &SaslAuthenticateResponse) -> Option<Instant> {
    let lifetime = u64::try_from(answer.session_lifetime_ms).ok().filter(|ms| *ms > 0)?;
    let wait = Duration::from_millis(lifetime).mul_f64(0.9).max(MIN_SESSION);
    Instant::now().checked_add(wait)
}
