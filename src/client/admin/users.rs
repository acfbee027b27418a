//! The users that log in with SCRAM (KIP-554).

use super::super::error::ClientError;
use super::{Admin, is_not_controller};
use klog_auth::{SALT_BYTES, SaslMechanism, scram_salt, scram_salted_password};
use klog_base::{Order as _, Secret};
use klog_wire::SecretBytes;
use klog_wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ScramCredentialDeletion,
    ScramCredentialUpsertion,
};
use klog_wire::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;

/// A user with a password for one mechanism.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScramUser {
    pub name: String,
    /// The mechanism's name.
    pub mechanism: SaslMechanism,
    pub iterations: i32,
}

impl Admin {
    /// Lists the users, ordered by name. A user is in the list once for each mechanism.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn list_users(&self) -> Result<Vec<ScramUser>, ClientError> {
        let request = DescribeUserScramCredentialsRequest { users: None, ..Default::default() };
        let response = self.client.call_any_broker(&request).await?;
        let message = response.error_message.as_deref();
        ClientError::check(response.error_code, message, || "users".to_owned())?;
        let mut users = Vec::new();
        for result in response.results {
            let message = result.error_message.as_deref();
            ClientError::check(result.error_code, message, || format!("user {}", result.user))?;
            for info in result.credential_infos {
                let Some(mechanism) = SaslMechanism::scram(info.mechanism) else { continue };
                let (name, iterations) = (result.user.to_string(), info.iterations);
                users.push(ScramUser { name, mechanism, iterations });
            }
        }
        users.order();
        Ok(users)
    }

    /// Sets a user's password for one mechanism. The password itself does not leave this process.
    ///
    /// # Errors
    /// If the controller refuses, or does not answer.
    pub async fn set_password(
        &self,
        user: &ScramUser,
        password: &Secret,
    ) -> Result<(), ClientError> {
        let mut random = [0; SALT_BYTES];
        klog_os::fill_random(&mut random);
        let (salt, iterations) = (scram_salt(random), user.iterations);
        let salted = scram_salted_password(user.mechanism, password, &salt, iterations);
        let upsertion = ScramCredentialUpsertion {
            name: user.name.as_str().into(),
            // 0: Kafka answers that it does not know the mechanism.
            mechanism: user.mechanism.scram_number().unwrap_or(0),
            iterations,
            salt: salt.into(),
            salted_password: SecretBytes(salted.unwrap_or_default().into()),
            ..Default::default()
        };
        let upsertions = vec![upsertion];
        self.alter_users(AlterUserScramCredentialsRequest { upsertions, ..Default::default() })
            .await
    }

    /// Deletes a user's password for one mechanism.
    ///
    /// # Errors
    /// If the user has none, or the controller refuses or does not answer.
    pub async fn delete_password(
        &self,
        user: &str,
        mechanism: SaslMechanism,
    ) -> Result<(), ClientError> {
        let (name, mechanism) = (user.into(), mechanism.scram_number().unwrap_or(0));
        let deletions = vec![ScramCredentialDeletion { name, mechanism, ..Default::default() }];
        self.alter_users(AlterUserScramCredentialsRequest { deletions, ..Default::default() }).await
    }

    async fn alter_users(
        &self,
        request: AlterUserScramCredentialsRequest,
    ) -> Result<(), ClientError> {
        let refuses = |response: &AlterUserScramCredentialsResponse| {
            is_not_controller(response.results.iter().map(|result| result.error_code))
        };
        let response = self.client.call_controller(&request, refuses).await?;
        for result in &response.results {
            let message = result.error_message.as_deref();
            ClientError::check(result.error_code, message, || format!("user {}", result.user))?;
        }
        Ok(())
    }
}
