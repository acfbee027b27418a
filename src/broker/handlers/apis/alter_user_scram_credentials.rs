//! AlterUserScramCredentials (key 51), v0. Sets and deletes passwords of SCRAM (KIP-554).

use std::collections::BTreeSet;

use bytestring::ByteString;

use crate::authorization::{Access, Checked, Guarded};
use crate::table::ALTER_USERS;
use klog_auth::Principal;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{Answer, ClusterAnswer, ClusterCommand, Command};
use klog_wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};

pub fn handle(
    call: Call<AlterUserScramCredentialsRequest>,
) -> Reply<AlterUserScramCredentialsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let deleted = request.deletions.iter().map(|it| it.name.clone());
        let names: Vec<_> =
            deleted.chain(request.upsertions.iter().map(|it| it.name.clone())).collect();
        let command = Command::Cluster(ClusterCommand::AlterUsers(request));
        let (code, message) = match node.store.submit(command).await.map(Answer::cluster) {
            Ok(ClusterAnswer::Users(response)) => return response,
            Ok(_) => (ErrorCode::UnknownServerError, None),
            Err(error) => (error.code(), Some(error.to_string().into())),
        };
        let refused = |user| AlterUserScramCredentialsResult {
            user,
            error_code: code.to_wire(),
            error_message: message.clone(),
            ..Default::default()
        };
        let results = names.into_iter().map(refused).collect();
        AlterUserScramCredentialsResponse { results, ..Default::default() }
    })
}

impl Guarded for AlterUserScramCredentialsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AlterUserScramCredentialsResponse> {
        let deleted = self.deletions.iter().map(|deletion| &deletion.name);
        let names = deleted.chain(self.upsertions.iter().map(|upsertion| &upsertion.name));
        let names: BTreeSet<&ByteString> = names.collect();
        let may_manage = |name: &&ByteString| access.may_manage(&Principal::user(name.to_string()));
        let message = match access.allows_cluster(ALTER_USERS) {
            true if names.iter().all(may_manage) => return Checked::Allowed,
            true => Some("only a super user may change the password of a super user".into()),
            false => AlterUserScramCredentialsResult::default().error_message,
        };
        let result = |user: &ByteString| AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: ALTER_USERS.error().to_wire(),
            error_message: message.clone(),
            ..Default::default()
        };
        let results = names.into_iter().map(result).collect();
        Checked::Refused(AlterUserScramCredentialsResponse { results, ..Default::default() })
    }
}
