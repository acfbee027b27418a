//! Creates and deletes ACLs. Each command is one change: all its records apply or none.

use super::command::{Answer, Refused, refuse};
use super::records::security::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use super::stored::StoredRecords;
use super::{Image, MetadataRecord};
use klog_auth::{
    Acl, AclFilter, AclIndex, Operation, PatternFilter, PatternType, Permission, Principal,
    ResourceType,
};
use klog_base::{ErrorCode, HashMap, HashSet, TopicId};

/// The most ACLs that one change creates or deletes, as in Kafka.
const MAX_CHANGES: usize = 10_000;
/// Limits the time for which the filters of one request keep the controller busy.
const MAX_COMPARISONS: usize = 5_000_000;

#[derive(Clone, Debug)]
pub enum AclCommand {
    /// Creates ACLs, each with a new random id. An ACL that exists stays as it is.
    Create(Vec<(Acl, TopicId)>),
    /// Deletes the ACLs that a filter selects. The answer has them for each filter.
    Delete(Vec<AclFilter>),
}

impl AclCommand {
    pub(super) fn decide(&self, image: &Image) -> Result<(Answer, Vec<MetadataRecord>), Refused> {
        let (answer, records) = match self {
            AclCommand::Create(acls) => (Answer::Done, create(image, acls)),
            AclCommand::Delete(filters) => delete(image, filters)?,
        };
        if records.len() > MAX_CHANGES {
            let message = format!(
                "the request changes {} ACLs, but the limit is {MAX_CHANGES}: split it into several requests",
                records.len()
            );
            return refuse(ErrorCode::PolicyViolation, message);
        }
        Ok((answer, records))
    }
}

fn create(image: &Image, acls: &[(Acl, TopicId)]) -> Vec<MetadataRecord> {
    let mut seen = HashSet::default();
    let new = acls.iter().filter(|(acl, _)| !image.acls().contains(acl) && seen.insert(acl));
    new.map(|(acl, id)| to_record(acl, *id).into()).collect()
}

fn delete(image: &Image, filters: &[AclFilter]) -> Result<(Answer, Vec<MetadataRecord>), Refused> {
    let (mut by_name, mut broad) = (HashMap::<&str, Vec<usize>>::default(), Vec::new());
    for (at, filter) in filters.iter().enumerate() {
        match filter.name.as_deref().filter(|_| filter.pattern != PatternFilter::Match) {
            Some(name) => by_name.entry(name).or_default().push(at),
            None => broad.push(at),
        }
    }
    let mut deleted = vec![Vec::new(); filters.len()];
    let (mut records, mut comparisons, mut matches) = (Vec::new(), 0, 0);
    for record in image.stored_acls() {
        let Some(acl) = from_record(record) else { continue };
        let before = matches;
        for at in broad.iter().chain(by_name.get(&*acl.name).into_iter().flatten()) {
            comparisons += 1;
            if filters[*at].matches(&acl) {
                deleted[*at].push(acl.clone());
                matches += 1;
            }
        }
        if matches > before {
            let id = record.id;
            records.push(RemoveAccessControlEntryRecord { id, ..Default::default() }.into());
        }
        if comparisons > MAX_COMPARISONS || matches - records.len() > MAX_CHANGES {
            let message = "the request has too many filters: split it into several requests";
            return refuse(ErrorCode::PolicyViolation, message);
        }
    }
    Ok((Answer::Acls(deleted), records))
}

/// Applies a record to the index. `stored` holds the records before this one.
pub(super) fn replay(index: &mut AclIndex, stored: &StoredRecords, record: &MetadataRecord) {
    let (id, new) = match record {
        MetadataRecord::AccessControlEntry(new) => (new.id, Some(new)),
        MetadataRecord::RemoveAccessControlEntry(removed) => (removed.id, None),
        _ => return,
    };
    if let Some(old) = stored.acl(id).and_then(from_record) {
        index.remove(&old);
    }
    if let Some(acl) = new.and_then(from_record) {
        index.insert(acl.into());
    }
}

fn to_record(acl: &Acl, id: TopicId) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id,
        resource_type: acl.resource.to_wire(),
        resource_name: acl.name.clone(),
        pattern_type: acl.pattern.to_wire(),
        principal: acl.principal.to_string().into(),
        host: acl.host.clone(),
        operation: acl.operation.to_wire(),
        permission_type: acl.permission.to_wire(),
        ..Default::default()
    }
}

/// `None` for a resource or an operation that klog does not know, and so never asks about.
fn from_record(record: &AccessControlEntryRecord) -> Option<Acl> {
    Some(Acl {
        resource: ResourceType::from_wire(record.resource_type)?,
        pattern: PatternType::from_wire(record.pattern_type)?,
        name: record.resource_name.clone(),
        principal: Principal::parse(&record.principal)?,
        host: record.host.clone(),
        operation: Operation::from_wire(record.operation)?,
        permission: Permission::from_wire(record.permission_type)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_auth::WILDCARD;

    fn acl(name: &'static str, user: &str) -> Acl {
        Acl {
            resource: ResourceType::Topic,
            pattern: PatternType::Literal,
            name: name.into(),
            principal: Principal::user(user),
            host: WILDCARD.into(),
            operation: Operation::Read,
            permission: Permission::Allow,
        }
    }

    fn run(image: &mut Image, command: AclCommand) -> (Answer, usize) {
        let (answer, records) = command.decide(image).expect("an allowed change");
        records.iter().for_each(|record| image.replay(record).expect("a valid record"));
        (answer, records.len())
    }

    #[test]
    fn existing_acl_needs_no_record_and_a_deleted_one_is_gone() {
        let mut image = Image::default();
        let id = |byte| TopicId([byte; 16]);
        let new = |names: &[(&'static str, u8)]| {
            AclCommand::Create(
                names.iter().map(|(name, byte)| (acl(name, "alice"), id(*byte))).collect(),
            )
        };
        assert_eq!(run(&mut image, new(&[("a", 1), ("a", 2), ("b", 3)])).1, 2);
        assert_eq!(run(&mut image, new(&[("a", 4)])).1, 0);
        assert_eq!(image.acls().iter().count(), 2);
        let named = |name: &'static str| AclFilter {
            pattern: PatternFilter::Match,
            name: Some(name.into()),
            ..Default::default()
        };
        let delete = AclCommand::Delete(vec![named("a"), named("c"), AclFilter::default()]);
        let (answer, records) = run(&mut image, delete);
        let (a, b) = (acl("a", "alice"), acl("b", "alice"));
        assert_eq!(answer, Answer::Acls(vec![vec![a.clone()], vec![], vec![a, b]]));
        assert_eq!(records, 2);
        assert_eq!(image, Image::default());
    }

    #[test]
    fn snapshot_has_all_acls() {
        let mut image = Image::default();
        let acls = ["x", "a", "m"]
            .iter()
            .zip(1..)
            .map(|(name, byte)| (acl(name, "bob"), TopicId([byte; 16])));
        run(&mut image, AclCommand::Create(acls.collect()));
        let mut copy = Image::default();
        image.to_records().iter().for_each(|record| copy.replay(record).expect("a valid record"));
        assert_eq!(copy, image);
        assert_eq!(copy.acls().iter().count(), 3);
    }
}
