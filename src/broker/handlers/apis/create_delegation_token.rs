//! CreateDelegationToken (key 38), v1 to v3. Makes a token with which other processes log in as its owner
//! (KIP-48). Only for clients that have logged in, or that have a certificate.

use super::common::tokens::{NO_TIME, check_client, submit};
use crate::authorization::{Access, Checked, Guarded};
use crate::table::CREATE_TOKEN;
use klog_auth::{Principal, token_hmac};
use klog_base::{Secret, TopicId};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{NewToken, TokenChange};
use klog_wire::SecretBytes;
use klog_wire::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};

/// The owner of the token that a client asks for.
pub fn owner(request: &CreateDelegationTokenRequest, client: &Principal) -> Principal {
    match &request.owner_principal_name {
        Some(name) if !name.is_empty() => Principal {
            kind: request.owner_principal_type.clone().unwrap_or_default(),
            name: name.clone(),
        },
        _ => client.clone(),
    }
}

/// The response for a client, before the token is there.
pub fn response(
    version: i16,
    owner: &Principal,
    client: &Principal,
) -> CreateDelegationTokenResponse {
    let mut response = CreateDelegationTokenResponse {
        principal_type: owner.kind.clone(),
        principal_name: owner.name.clone(),
        issue_timestamp_ms: NO_TIME,
        expiry_timestamp_ms: NO_TIME,
        max_timestamp_ms: NO_TIME,
        ..Default::default()
    };
    if version >= 3 {
        response.token_requester_principal_type = client.kind.clone();
        response.token_requester_principal_name = client.name.clone();
    }
    response
}

pub fn handle(call: Call<CreateDelegationTokenRequest>) -> Reply<CreateDelegationTokenResponse> {
    let Call { node, origin, request, version, .. } = call;
    let requester = origin.principal.clone();
    let owner = owner(&request, &requester);
    let mut response = response(version, &owner, &requester);
    if let Err(code) = check_client(&origin) {
        response.error_code = code.to_wire();
        return Reply::ready(response);
    }
    let renewers = request.renewers.into_iter();
    let renewer = |it: klog_wire::create_delegation_token::CreatableRenewers| Principal {
        kind: it.principal_type,
        name: it.principal_name,
    };
    let new = NewToken {
        id: TopicId(node.os.random_id()).to_string().into(),
        owner,
        requester,
        renewers: renewers.map(renewer).collect(),
        max_lifetime_ms: request.max_lifetime_ms,
    };
    Reply::later(async move {
        match submit(&node, TokenChange::Create(new)).await {
            Ok(token) => {
                let secret = node.config.token_secret.as_ref();
                let hmac = secret.map(|secret: &Secret| token_hmac(secret, &token.token_id));
                response.hmac = SecretBytes(hmac.unwrap_or_default().into());
                response.issue_timestamp_ms = token.issue_timestamp;
                response.expiry_timestamp_ms = token.expiration_timestamp;
                response.max_timestamp_ms = token.max_timestamp;
                response.token_id = token.token_id;
            }
            Err(code) => response.error_code = code.to_wire(),
        }
        response
    })
}

impl Guarded for CreateDelegationTokenRequest {
    /// Everyone may have own tokens.
    fn authorize(&mut self, access: &Access) -> Checked<CreateDelegationTokenResponse> {
        let owner = owner(self, &access.principal);
        let is_allowed = !access.may_use_tokens
            || owner == access.principal
            || access.allows(CREATE_TOKEN, &owner.to_string());
        match is_allowed {
            true => Checked::Allowed,
            false => Checked::Refused(CreateDelegationTokenResponse {
                error_code: CREATE_TOKEN.error().to_wire(),
                ..response(access.version, &owner, &access.principal)
            }),
        }
    }
}
