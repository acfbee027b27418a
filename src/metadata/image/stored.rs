//! Records about ACLs, credentials, tokens, quotas and controllers. klog stores them for Kafka: each
//! replaces, or removes, the earlier record with the same key.

use bytestring::ByteString;
use imbl::OrdMap;

use super::MetadataRecord;
use super::records::nodes::RegisterControllerRecord;
use super::records::security::{
    AccessControlEntryRecord, ClientQuotaRecord, DelegationTokenRecord, EntityData,
    UserScramCredentialRecord,
};
use klog_base::{Order as _, TopicId};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum StoredKey {
    Controller(i32),
    /// The id of an ACL.
    Acl(TopicId),
    /// User and mechanism.
    Scram(ByteString, i8),
    Token(ByteString),
    /// Entity and quota.
    Quota(Vec<(ByteString, Option<ByteString>)>, ByteString),
    ZkMigration,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StoredRecords(OrdMap<StoredKey, MetadataRecord>);

impl StoredRecords {
    /// Applies a record. Returns false if records of this type are not stored here.
    pub(super) fn replay(&mut self, record: &MetadataRecord) -> bool {
        let (key, is_removed) = match record {
            MetadataRecord::RegisterController(it) => {
                (StoredKey::Controller(it.controller_id), false)
            }
            MetadataRecord::UnregisterController(it) => {
                (StoredKey::Controller(it.controller_id), true)
            }
            MetadataRecord::AccessControlEntry(it) => (StoredKey::Acl(it.id), false),
            MetadataRecord::RemoveAccessControlEntry(it) => (StoredKey::Acl(it.id), true),
            MetadataRecord::UserScramCredential(it) => {
                (StoredKey::Scram(it.name.clone(), it.mechanism), false)
            }
            MetadataRecord::RemoveUserScramCredential(it) => {
                (StoredKey::Scram(it.name.clone(), it.mechanism), true)
            }
            MetadataRecord::DelegationToken(it) => (StoredKey::Token(it.token_id.clone()), false),
            MetadataRecord::RemoveDelegationToken(it) => {
                (StoredKey::Token(it.token_id.clone()), true)
            }
            MetadataRecord::ClientQuota(it) => (quota_key(&it.entity, &it.key), it.remove),
            MetadataRecord::ZkMigrationState(_) => (StoredKey::ZkMigration, false),
            _ => return false,
        };
        match is_removed {
            true => self.0.remove(&key),
            false => self.0.insert(key, record.clone()),
        };
        true
    }

    /// The registration of a controller.
    pub(super) fn controller(&self, id: i32) -> Option<&RegisterControllerRecord> {
        match self.0.get(&StoredKey::Controller(id)) {
            Some(MetadataRecord::RegisterController(it)) => Some(it),
            _ => None,
        }
    }

    pub(super) fn controllers(&self) -> impl Iterator<Item = &RegisterControllerRecord> {
        self.iter().filter_map(|record| match record {
            MetadataRecord::RegisterController(it) => Some(it),
            _ => None,
        })
    }

    /// The ACL with this id.
    pub(super) fn acl(&self, id: TopicId) -> Option<&AccessControlEntryRecord> {
        match self.0.get(&StoredKey::Acl(id)) {
            Some(MetadataRecord::AccessControlEntry(it)) => Some(it),
            _ => None,
        }
    }

    /// The credential of a user for a mechanism.
    pub(super) fn scram(&self, user: &str, mechanism: i8) -> Option<&UserScramCredentialRecord> {
        match self.0.get(&StoredKey::Scram(user.into(), mechanism)) {
            Some(MetadataRecord::UserScramCredential(it)) => Some(it),
            _ => None,
        }
    }

    pub(super) fn acls(&self) -> impl Iterator<Item = &AccessControlEntryRecord> {
        self.iter().filter_map(|record| match record {
            MetadataRecord::AccessControlEntry(it) => Some(it),
            _ => None,
        })
    }

    /// The credentials of all users, ordered by name.
    pub(super) fn scram_records(&self) -> impl Iterator<Item = &UserScramCredentialRecord> {
        self.0.range(StoredKey::Scram(ByteString::new(), i8::MIN)..).map_while(|(_, record)| {
            match record {
                MetadataRecord::UserScramCredential(it) => Some(it),
                _ => None,
            }
        })
    }

    pub(super) fn token(&self, id: &str) -> Option<&DelegationTokenRecord> {
        match self.0.get(&StoredKey::Token(id.into())) {
            Some(MetadataRecord::DelegationToken(it)) => Some(it),
            _ => None,
        }
    }

    /// The quota of an entity.
    pub(super) fn quota(
        &self,
        entity: &[EntityData],
        key: &ByteString,
    ) -> Option<&ClientQuotaRecord> {
        match self.0.get(&quota_key(entity, key)) {
            Some(MetadataRecord::ClientQuota(it)) => Some(it),
            _ => None,
        }
    }

    /// All delegation tokens, ordered by id.
    pub(super) fn tokens(&self) -> impl Iterator<Item = &DelegationTokenRecord> {
        let first = StoredKey::Token(ByteString::new());
        self.0.range(first..).map_while(|(_, record)| match record {
            MetadataRecord::DelegationToken(it) => Some(it),
            _ => None,
        })
    }

    /// The quotas, ordered by entity.
    pub(super) fn quota_records(&self) -> impl Iterator<Item = &ClientQuotaRecord> {
        let first = StoredKey::Quota(Vec::new(), ByteString::new());
        self.0.range(first..).map_while(|(_, record)| match record {
            MetadataRecord::ClientQuota(it) => Some(it),
            _ => None,
        })
    }

    /// Whether nothing has changed since `other`. May return false for equal records.
    pub(super) fn is(&self, other: &StoredRecords) -> bool {
        self.0.ptr_eq(&other.0)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &MetadataRecord> {
        self.0.values()
    }
}

/// The order of the entity's parts does not matter.
fn quota_key(entity: &[EntityData], key: &ByteString) -> StoredKey {
    let part = |part: &EntityData| (part.entity_type.clone(), part.entity_name.clone());
    let mut entity: Vec<_> = entity.iter().map(part).collect();
    entity.order();
    StoredKey::Quota(entity, key.clone())
}
