//! Decides which items of a cluster the files claim. Only those may be changed or pruned.

use std::rc::Rc;

use klog_auth::{Acl, PatternType, ResourceType, WILDCARD};
use regex::Regex;

const NAME_LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

#[derive(Default)]
pub(crate) struct Claims {
    pub documents: Vec<Claim>,
    /// Topics that the caller keeps out of the plan.
    pub excluded: Vec<Regex>,
}

/// A document's claim that its sections list everything within its scope.
pub(crate) struct Claim {
    pub file: Rc<str>,
    pub sections: Vec<Section>,
    pub only: Option<Regex>,
    pub except: Option<Regex>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Section {
    Configs,
    Topics,
    Acls,
    Quotas,
}

impl Claims {
    /// Whether the files claim to list all items of a section like one that concerns this `topic`, or
    /// none. A document with a scope claims only its own topics and their ACLs.
    pub(crate) fn has(&self, section: Section, topic: Option<&str>) -> bool {
        !self.excluded.iter().any(|it| topic.is_some_and(|topic| it.is_match(topic)))
            && self.with(section).any(|claim| self.covers(claim, topic))
    }

    /// An ACL on a prefix or on all topics is claimed only together with every topic that it guards.
    pub(crate) fn has_acl(&self, acl: &Acl) -> bool {
        let has = |topic: Option<&str>| self.has(Section::Acls, topic);
        let has_exceptions =
            !self.excluded.is_empty() || self.documents.iter().any(|it| it.except.is_some());
        match topic_of(acl) {
            Some(prefix) if acl.pattern == PatternType::Prefixed => {
                // A pattern that allows no ending, each letter, and all letters at once is open-ended.
                let mut endings = NAME_LETTERS.split("").chain([NAME_LETTERS]);
                !has_exceptions && endings.all(|ending| has(Some(&format!("{prefix}{ending}"))))
            }
            None if acl.resource == ResourceType::Topic => !has_exceptions && has(None),
            topic => has(topic),
        }
    }

    /// The patterns that keep topics out of the plan.
    pub(crate) fn exclusions(&self) -> impl Iterator<Item = &Regex> {
        self.excluded.iter().chain(self.documents.iter().filter_map(|it| it.except.as_ref()))
    }

    /// Whether a topic is within the scope of a file.
    pub(crate) fn may_list(&self, file: &str, topic: &str) -> bool {
        self.with(Section::Topics).any(|it| *it.file == *file && self.covers(it, Some(topic)))
    }

    fn with(&self, section: Section) -> impl Iterator<Item = &Claim> {
        self.documents.iter().filter(move |claim| claim.sections.contains(&section))
    }

    fn covers(&self, claim: &Claim, topic: Option<&str>) -> bool {
        let matches = |pattern: &Regex| topic.is_some_and(|topic| pattern.is_match(topic));
        // A scope is for its file, or for all files if its file has no sections.
        let is_alone = |it: &Claim| {
            self.documents.iter().all(|other| other.file != it.file || other.sections.is_empty())
        };
        let is_shared = |it: &Claim| it.sections.is_empty() && is_alone(it);
        let scopes = || self.documents.iter().filter(|it| it.file == claim.file || is_shared(it));
        let only = match &claim.only {
            Some(own) => vec![own],
            None => Vec::from_iter(scopes().filter_map(|it| it.only.as_ref())),
        };
        (only.is_empty() || only.into_iter().any(matches))
            && !scopes().filter_map(|it| it.except.as_ref()).any(matches)
    }
}

/// The name or the prefix of the topics that an ACL is about.
pub(crate) fn topic_of(acl: &Acl) -> Option<&str> {
    (acl.resource == ResourceType::Topic && *acl.name != *WILDCARD).then_some(&*acl.name)
}
