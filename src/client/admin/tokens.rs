//! Delegation tokens (KIP-48), with which other processes log in as a user.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::super::error::ClientError;
use super::{Admin, is_not_controller};
use klog_auth::Principal;
use klog_base::{Millis, Order as _, Secret};
use klog_wire::SecretBytes;
use klog_wire::create_delegation_token::{CreatableRenewers, CreateDelegationTokenRequest};
use klog_wire::describe_delegation_token::DescribeDelegationTokenRequest;
use klog_wire::expire_delegation_token::ExpireDelegationTokenRequest;
use klog_wire::renew_delegation_token::RenewDelegationTokenRequest;

/// A token. A client logs in with SCRAM, with the id as its user and [`Self::password`].
#[derive(Clone, Debug)]
pub struct DelegationToken {
    pub id: String,
    pub owner: Principal,
    /// The principals that may renew the token, besides its owner.
    pub renewers: Vec<Principal>,
    pub issued: Millis,
    pub expires: Millis,
    /// No renewal makes the token valid beyond this time.
    pub renewable_until: Millis,
    hmac: SecretBytes,
}

impl DelegationToken {
    /// The token's HMAC in Base64.
    pub fn password(&self) -> Secret {
        Secret::new(STANDARD.encode(&self.hmac.0))
    }
}

impl Admin {
    /// Lists the tokens that this client may see, oldest first.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn list_tokens(&self) -> Result<Vec<DelegationToken>, ClientError> {
        let request = DescribeDelegationTokenRequest { owners: None, ..Default::default() };
        let response = self.client.call_any_broker(&request).await?;
        ClientError::check(response.error_code, None, || "tokens".to_owned())?;
        let mut tokens = Vec::new();
        for token in response.tokens {
            let renewers = token.renewers.into_iter();
            tokens.push(DelegationToken {
                id: token.token_id.to_string(),
                owner: Principal { kind: token.principal_type, name: token.principal_name },
                renewers: renewers
                    .map(|it| Principal { kind: it.principal_type, name: it.principal_name })
                    .collect(),
                issued: Millis(token.issue_timestamp),
                expires: Millis(token.expiry_timestamp),
                renewable_until: Millis(token.max_timestamp),
                hmac: token.hmac,
            });
        }
        tokens.order_by_key(|token| token.issued.0);
        Ok(tokens)
    }

    /// Creates a token for `owner`, or else for this client's user. Without `max_life`, the token can be
    /// renewed as long as the brokers allow.
    ///
    /// # Errors
    /// If the controller refuses, or does not answer.
    pub async fn create_token(
        &self,
        owner: Option<&Principal>,
        renewers: &[Principal],
        max_life: Option<Duration>,
    ) -> Result<DelegationToken, ClientError> {
        let renewer = |it: &Principal| CreatableRenewers {
            principal_type: it.kind.clone(),
            principal_name: it.name.clone(),
            ..Default::default()
        };
        let mut request = CreateDelegationTokenRequest {
            renewers: renewers.iter().map(renewer).collect(),
            max_lifetime_ms: to_wire(max_life),
            ..Default::default()
        };
        if let Some(Principal { kind, name }) = owner.cloned() {
            (request.owner_principal_type, request.owner_principal_name) = (Some(kind), Some(name));
        }
        let token =
            self.client.call_controller(&request, |it| is_not_controller([it.error_code])).await?;
        ClientError::check(token.error_code, None, || "token".to_owned())?;
        Ok(DelegationToken {
            id: token.token_id.to_string(),
            owner: Principal { kind: token.principal_type, name: token.principal_name },
            renewers: renewers.to_vec(),
            issued: Millis(token.issue_timestamp_ms),
            expires: Millis(token.expiry_timestamp_ms),
            renewable_until: Millis(token.max_timestamp_ms),
            hmac: token.hmac,
        })
    }

    /// Makes a token valid for `period` from now on, or for the brokers' usual time. Returns when it
    /// expires.
    ///
    /// # Errors
    /// If the token has expired, this client may not renew it, or the controller does not answer.
    pub async fn renew_token(
        &self,
        token: &DelegationToken,
        period: Option<Duration>,
    ) -> Result<Millis, ClientError> {
        let (hmac, renew_period_ms) = (token.hmac.clone(), to_wire(period));
        let request = RenewDelegationTokenRequest { hmac, renew_period_ms, ..Default::default() };
        let response =
            self.client.call_controller(&request, |it| is_not_controller([it.error_code])).await?;
        ClientError::check(response.error_code, None, || format!("token {}", token.id))?;
        Ok(Millis(response.expiry_timestamp_ms))
    }

    /// Lets a token expire after `period`, or deletes it at once. Returns when it expires.
    ///
    /// # Errors
    /// As [`Self::renew_token`].
    pub async fn expire_token(
        &self,
        token: &DelegationToken,
        period: Option<Duration>,
    ) -> Result<Millis, ClientError> {
        let (hmac, expiry_time_period_ms) = (token.hmac.clone(), to_wire(period));
        let request =
            ExpireDelegationTokenRequest { hmac, expiry_time_period_ms, ..Default::default() };
        let response =
            self.client.call_controller(&request, |it| is_not_controller([it.error_code])).await?;
        ClientError::check(response.error_code, None, || format!("token {}", token.id))?;
        Ok(Millis(response.expiry_timestamp_ms))
    }
}

fn to_wire(period: Option<Duration>) -> i64 {
    period.map_or(-1, |period| i64::try_from(period.as_millis()).unwrap_or(i64::MAX))
}
