//! The users that log in with SCRAM.

use std::collections::BTreeSet;

use bytestring::ByteString;

use super::records::security::{RemoveUserScramCredentialRecord, UserScramCredentialRecord};
use super::{Image, MetadataRecord};
use klog_auth::{SaslMechanism, ScramCredential};
use klog_base::{ErrorCode, HashMap};
use klog_wire::SecretBytes;
use klog_wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult, ScramCredentialUpsertion,
};

/// Kafka's limits. Clients refuse fewer iterations, and more keep them busy.
const ITERATIONS: std::ops::RangeInclusive<i32> = 4096..=16384;

/// The record of a user's new password.
pub fn scram_record(
    user: &str,
    mechanism: SaslMechanism,
    credential: ScramCredential,
) -> Option<UserScramCredentialRecord> {
    Some(UserScramCredentialRecord {
        name: user.into(),
        mechanism: mechanism.scram_number()?,
        salt: credential.salt,
        stored_key: SecretBytes(credential.stored_key),
        server_key: SecretBytes(credential.server_key),
        iterations: credential.iterations,
        ..Default::default()
    })
}

impl Image {
    /// The credential of a user for a mechanism.
    pub fn scram_credential(
        &self,
        user: &str,
        mechanism: SaslMechanism,
    ) -> Option<ScramCredential> {
        let record = self.stored.scram(user, mechanism.scram_number()?)?;
        Some(ScramCredential {
            salt: record.salt.clone(),
            stored_key: record.stored_key.0.clone(),
            server_key: record.server_key.0.clone(),
            iterations: record.iterations,
        })
    }

    /// The credentials of all users, ordered by name.
    pub fn scram_records(&self) -> impl Iterator<Item = &UserScramCredentialRecord> {
        self.stored.scram_records()
    }
}

/// A refused change of a user.
type Refusal = (ErrorCode, &'static str);

/// Sets and deletes passwords. A refused user does not affect the others.
pub(super) fn alter(
    image: &Image,
    request: &AlterUserScramCredentialsRequest,
) -> (AlterUserScramCredentialsResponse, Vec<MetadataRecord>) {
    let deleted = request.deletions.iter().map(|it| &it.name);
    let mut mentions: HashMap<&ByteString, usize> = HashMap::default();
    for name in deleted.chain(request.upsertions.iter().map(|it| &it.name)) {
        *mentions.entry(name).or_default() += 1;
    }
    let check = |name: &ByteString, mechanism: i8| -> Result<SaslMechanism, Refusal> {
        if mentions.get(name).is_some_and(|count| *count > 1) {
            return Err((ErrorCode::DuplicateResource, "the request names the user twice"));
        }
        if name.is_empty() {
            return Err((ErrorCode::UnacceptableCredential, "the user name is empty"));
        }
        SaslMechanism::scram(mechanism)
            .ok_or((ErrorCode::UnsupportedSaslMechanism, "unknown SCRAM mechanism"))
    };
    let (mut seen, mut results, mut records) = (BTreeSet::new(), Vec::new(), Vec::new());
    let mut answer = |name: &ByteString, decided: Result<MetadataRecord, Refusal>| {
        if !seen.insert(name.clone()) {
            return;
        }
        let refused = decided.as_ref().err().copied();
        results.push(AlterUserScramCredentialsResult {
            user: name.clone(),
            error_code: refused.map_or(ErrorCode::None, |(code, _)| code).to_wire(),
            error_message: refused.map(|(_, message)| ByteString::from_static(message)),
            ..Default::default()
        });
        records.extend(decided);
    };
    for it in &request.deletions {
        let decided = check(&it.name, it.mechanism).and_then(|_| {
            image.stored.scram(&it.name, it.mechanism).ok_or((
                ErrorCode::ResourceNotFound,
                "the user has no password for this mechanism",
            ))?;
            let (name, mechanism) = (it.name.clone(), it.mechanism);
            Ok(RemoveUserScramCredentialRecord { name, mechanism, ..Default::default() }.into())
        });
        answer(&it.name, decided);
    }
    for it in &request.upsertions {
        let decided = check(&it.name, it.mechanism).and_then(|mechanism| set(it, mechanism));
        answer(&it.name, decided);
    }
    (AlterUserScramCredentialsResponse { results, ..Default::default() }, records)
}

fn set(it: &ScramCredentialUpsertion, mechanism: SaslMechanism) -> Result<MetadataRecord, Refusal> {
    if !ITERATIONS.contains(&it.iterations) {
        let message = "the number of iterations must be 4096 to 16384";
        return Err((ErrorCode::UnacceptableCredential, message));
    }
    let (salted, salt) = (&it.salted_password.0, it.salt.clone());
    let credential = ScramCredential::from_salted(mechanism, salted, salt, it.iterations);
    let record = credential.and_then(|keys| scram_record(&it.name, mechanism, keys));
    record.map(Into::into).ok_or((ErrorCode::UnsupportedSaslMechanism, "unknown SCRAM mechanism"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_wire::alter_user_scram_credentials::ScramCredentialDeletion;

    fn upsertion(name: &str, mechanism: i8, iterations: i32) -> ScramCredentialUpsertion {
        ScramCredentialUpsertion {
            name: name.into(),
            mechanism,
            iterations,
            salt: "salt".into(),
            salted_password: SecretBytes("salted".into()),
            ..Default::default()
        }
    }

    fn deletion(name: &str, mechanism: i8) -> ScramCredentialDeletion {
        ScramCredentialDeletion { name: name.into(), mechanism, ..Default::default() }
    }

    /// Applies a change; the error codes by user.
    fn apply(
        image: &mut Image,
        deletions: Vec<ScramCredentialDeletion>,
        upsertions: Vec<ScramCredentialUpsertion>,
    ) -> Vec<(String, i16)> {
        let request =
            AlterUserScramCredentialsRequest { deletions, upsertions, ..Default::default() };
        let (response, records) = alter(image, &request);
        records.iter().for_each(|record| image.replay(record).unwrap());
        response.results.iter().map(|it| (it.user.to_string(), it.error_code)).collect()
    }

    #[test]
    fn password_of_one_mechanism_is_set_and_deleted() {
        let mut image = Image::default();
        let one = |code| vec![("alice".to_owned(), code)];
        assert_eq!(apply(&mut image, vec![], vec![upsertion("alice", 1, 4096)]), one(0));
        assert!(image.scram_credential("alice", SaslMechanism::ScramSha256).is_some());
        assert_eq!(image.scram_credential("alice", SaslMechanism::ScramSha512), None);
        assert_eq!(apply(&mut image, vec![deletion("alice", 2)], vec![]), one(91));
        assert_eq!(apply(&mut image, vec![deletion("alice", 1)], vec![]), one(0));
        assert_eq!(image.scram_records().count(), 0);
    }

    #[test]
    fn refused_users_get_kafkas_errors_and_change_nothing() {
        let mut image = Image::default();
        let upsertions = vec![
            upsertion("few", 1, 4095),
            upsertion("many", 1, 16385),
            upsertion("", 1, 4096),
            upsertion("unknown", 3, 4096),
            upsertion("twice", 1, 4096),
            upsertion("twice", 2, 4096),
            upsertion("both", 2, 4096),
            upsertion("good", 2, 16384),
        ];
        let codes = apply(&mut image, vec![deletion("both", 1)], upsertions);
        let expected = [
            ("both", 92),
            ("few", 93),
            ("many", 93),
            ("", 93),
            ("unknown", 33),
            ("twice", 92),
            ("good", 0),
        ];
        assert_eq!(codes, expected.map(|(user, code)| (user.to_owned(), code)));
        assert_eq!(image.scram_records().count(), 1);
    }
}
