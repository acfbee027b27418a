//! DescribeDelegationToken (key 41), v1 to v3. Lists the tokens of the wanted owners, with what is needed to
//! log in with them (KIP-48). `authorization` takes out those that the client may not see.

use super::common::tokens::{check_client, principal};
use crate::authorization::{Access, Checked, Guarded};
use crate::table::{DESCRIBE_OWNER, DESCRIBE_TOKEN};
use klog_auth::{Principal, token_hmac};
use klog_base::{ErrorCode, Secret};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::records::security::DelegationTokenRecord;
use klog_wire::SecretBytes;
use klog_wire::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
};

pub fn handle(
    call: Call<DescribeDelegationTokenRequest>,
) -> Reply<DescribeDelegationTokenResponse> {
    let Call { node, origin, request, version, .. } = call;
    let refused = |code: ErrorCode| {
        let error_code = code.to_wire();
        Reply::ready(DescribeDelegationTokenResponse { error_code, ..Default::default() })
    };
    if let Err(code) = check_client(&origin) {
        return refused(code);
    }
    let Some(secret) = &node.config.token_secret else {
        return refused(ErrorCode::DelegationTokenAuthDisabled);
    };
    let owners = request.owners.map(|owners| -> Vec<String> {
        let owner = |it: &klog_wire::describe_delegation_token::DescribeDelegationTokenOwner| {
            format!("{}:{}", it.principal_type, it.principal_name)
        };
        owners.iter().map(owner).collect()
    });
    let is_wanted = |token: &&DelegationTokenRecord| {
        owners.as_ref().is_none_or(|owners| owners.iter().any(|owner| concerns(token, owner)))
    };
    let image = node.image();
    let tokens = image.tokens().filter(is_wanted);
    let tokens = tokens.map(|token| describe(token, secret, version)).collect();
    Reply::ready(DescribeDelegationTokenResponse { tokens, ..Default::default() })
}

/// Whether a principal owns a token, has asked for it, or may renew it.
pub fn concerns(token: &DelegationTokenRecord, principal: &str) -> bool {
    *token.owner == *principal
        || *token.requester == *principal
        || token.renewers.iter().any(|renewer| **renewer == *principal)
}

fn describe(
    token: &DelegationTokenRecord,
    secret: &Secret,
    version: i16,
) -> DescribedDelegationToken {
    let owner = principal(&token.owner);
    let renewer = |renewer: Principal| DescribedDelegationTokenRenewer {
        principal_type: renewer.kind,
        principal_name: renewer.name,
        ..Default::default()
    };
    let mut described = DescribedDelegationToken {
        principal_type: owner.kind,
        principal_name: owner.name,
        issue_timestamp: token.issue_timestamp,
        expiry_timestamp: token.expiration_timestamp,
        max_timestamp: token.max_timestamp,
        token_id: token.token_id.clone(),
        hmac: SecretBytes(token_hmac(secret, &token.token_id).into()),
        renewers: token.renewers.iter().map(|it| renewer(principal(it))).collect(),
        ..Default::default()
    };
    if version >= 3 {
        let requester = principal(&token.requester);
        described.token_requester_principal_type = requester.kind;
        described.token_requester_principal_name = requester.name;
    }
    described
}

impl Guarded for DescribeDelegationTokenRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DescribeDelegationTokenResponse> {
        let access = access.clone();
        Checked::partly(move |response: &mut DescribeDelegationTokenResponse| {
            let (image, client) = (access.image.clone(), access.principal.to_string());
            let may_see = |token: &DescribedDelegationToken| {
                let owner = format!("{}:{}", token.principal_type, token.principal_name);
                image.token(&token.token_id).is_some_and(|token| concerns(token, &client))
                    || access.permits(DESCRIBE_TOKEN, &token.token_id)
                    || access.permits(DESCRIBE_OWNER, &owner)
            };
            response.tokens.retain(may_see);
        })
    }
}
