//! Users with their passwords and quotas, ACLs, and delegation tokens.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use serde::Deserialize;

use super::configs::{add_quotas, configs_in, decoded};
use super::old_cluster::{InvalidZnode, OldCluster, Znodes};
use klog_auth::{Operation, PatternType, Permission, ResourceType, SaslMechanism, ScramCredential};
use klog_base::TopicId;
use klog_image::records::security::AccessControlEntryRecord;
use klog_image::scram_record;
use klog_quota::EntityType;

const USERS: &str = "/config/users";
const TOKENS: &str = "/delegation_token/tokens";

pub(crate) fn read(
    znodes: &Znodes,
    cluster: &mut OldCluster,
    new_id: &mut impl FnMut() -> TopicId,
) -> Result<(), InvalidZnode> {
    for name in znodes.children(USERS) {
        let path = format!("{USERS}/{name}");
        let mut configs = configs_in(znodes, &path)?;
        for mechanism in [SaslMechanism::ScramSha256, SaslMechanism::ScramSha512] {
            let Some(text) = configs.remove(mechanism.name()) else { continue };
            let credential = credential(&text)
                .ok_or_else(|| InvalidZnode::new(&path, "a password has no salt or key"))?;
            let record = scram_record(&decoded(name), mechanism, credential);
            cluster.records.extend(record.map(Into::into));
        }
        add_quotas(cluster, &[(EntityType::User, name)], &configs);
        let clients = format!("{path}/clients");
        for client in znodes.children(&clients) {
            let entity = [(EntityType::User, name), (EntityType::ClientId, client)];
            add_quotas(cluster, &entity, &configs_in(znodes, &format!("{clients}/{client}"))?);
        }
    }
    for (folder, pattern) in [
        ("/kafka-acl", PatternType::Literal),
        ("/kafka-acl-extended/prefixed", PatternType::Prefixed),
    ] {
        for kind in znodes.children(folder) {
            let Some(resource) = ResourceType::parse(kind) else { continue };
            let folder = format!("{folder}/{kind}");
            for name in znodes.children(&folder) {
                let path = format!("{folder}/{name}");
                let Some((acls, _)) = znodes.json::<Acls>(&path)? else { continue };
                for acl in acls.acls {
                    let record = acl.record(resource, pattern, name, new_id());
                    let unknown = || InvalidZnode::new(&path, "an ACL has an unknown operation");
                    cluster.records.push(record.ok_or_else(unknown)?.into());
                }
            }
        }
    }
    match znodes.children(TOKENS).count() {
        0 => {}
        tokens => {
            cluster.left_out.push(format!("{tokens} delegation tokens: clients need new ones"))
        }
    }
    Ok(())
}

/// Reads `salt=…,stored_key=…,server_key=…,iterations=…`.
fn credential(text: &str) -> Option<ScramCredential> {
    let value =
        |key: &str| text.split(',').find_map(|part| part.strip_prefix(key)?.strip_prefix('='));
    let bytes = |key| Some(Bytes::from(BASE64.decode(value(key)?).ok()?));
    Some(ScramCredential {
        salt: bytes("salt")?,
        stored_key: bytes("stored_key")?,
        server_key: bytes("server_key")?,
        iterations: value("iterations")?.parse().ok()?,
    })
}

#[derive(Deserialize)]
struct Acls {
    acls: Vec<Acl>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Acl {
    principal: String,
    permission_type: String,
    operation: String,
    host: String,
}

impl Acl {
    fn record(
        self,
        resource: ResourceType,
        pattern: PatternType,
        name: &str,
        id: TopicId,
    ) -> Option<AccessControlEntryRecord> {
        Some(AccessControlEntryRecord {
            id,
            resource_type: resource.to_wire(),
            resource_name: name.into(),
            pattern_type: pattern.to_wire(),
            principal: self.principal.into(),
            host: self.host.into(),
            operation: Operation::parse(&self.operation)?.to_wire(),
            permission_type: Permission::parse(&self.permission_type)?.to_wire(),
            ..AccessControlEntryRecord::default()
        })
    }
}
