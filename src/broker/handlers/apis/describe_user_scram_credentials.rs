//! DescribeUserScramCredentials (key 50), v0. Lists the users of SCRAM with their mechanisms, never with
//! their keys (KIP-554).

use bytestring::ByteString;

use crate::authorization::repeated;
use klog_auth::SaslMechanism;
use klog_base::{ErrorCode, Order as _};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::Image;
use klog_wire::describe_user_scram_credentials::{
    CredentialInfo, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
};

pub fn handle(
    call: Call<DescribeUserScramCredentialsRequest>,
) -> Reply<DescribeUserScramCredentialsResponse> {
    let image = call.node.image();
    let wanted: Vec<ByteString> =
        call.request.users.into_iter().flatten().map(|user| user.name).collect();
    let repeated = repeated(wanted.iter().cloned());
    let mut names = if wanted.is_empty() {
        image.scram_records().map(|record| record.name.clone()).collect()
    } else {
        wanted
    };
    names.order();
    names.dedup();
    let results = names.into_iter().map(|name| match repeated.contains(&name) {
        true => refused(name, ErrorCode::DuplicateResource, "the request names the user twice"),
        false => describe(&image, name),
    });
    Reply::ready(DescribeUserScramCredentialsResponse {
        error_message: None,
        results: results.collect(),
        ..Default::default()
    })
}

fn describe(image: &Image, user: ByteString) -> DescribeUserScramCredentialsResult {
    let info = |mechanism| {
        let iterations = image.scram_credential(&user, mechanism)?.iterations;
        Some(CredentialInfo {
            mechanism: mechanism.scram_number()?,
            iterations,
            ..Default::default()
        })
    };
    let credential_infos: Vec<CredentialInfo> =
        SaslMechanism::ALL.into_iter().filter_map(info).collect();
    if credential_infos.is_empty() {
        return refused(user, ErrorCode::ResourceNotFound, "the user has no password for SCRAM");
    }
    DescribeUserScramCredentialsResult {
        user,
        error_message: None,
        credential_infos,
        ..Default::default()
    }
}

fn refused(
    user: ByteString,
    code: ErrorCode,
    message: &'static str,
) -> DescribeUserScramCredentialsResult {
    DescribeUserScramCredentialsResult {
        user,
        error_code: code.to_wire(),
        error_message: Some(ByteString::from_static(message)),
        ..Default::default()
    }
}
