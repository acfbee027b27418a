//! Authorization: decides what a client may do, before a handler sees the request.
//!
//! Each API has a guard, which takes the refused parts out of the request, and adds their errors to the
//! response. An item of a list stays only with a [`Pass`], which only a successful check makes, so the
//! handler never decides about rights. Without an authorizer, only the limit on repetitions applies.

mod audit;
mod operations;
mod right;

use std::hash::Hash;
use std::net::IpAddr;
use std::sync::Arc;

pub use self::operations::{CLUSTER_OPERATIONS, GROUP_OPERATIONS, TOPIC_OPERATIONS};
pub use self::right::Right;

use self::audit::{Question, Reason};
use super::dispatch::{Call, Handler};
use super::node::Node;
use klog_auth::{CLUSTER_NAME, Client, Permission, Principal, ResourceType, Verdict};
use klog_base::{ErrorCode, HashSet, TopicId};
use klog_config::BrokerConfig;
use klog_connections::{Origin, Reply};
use klog_image::Image;
use klog_net::ClientLogLimiter;
use klog_wire::{Fields, Request};

/// A resource name that Kafka asks about to find out whether a client may use any resource.
const ANY_NAME: &str = "hardcode";

/// The settings of the authorization.
#[derive(Debug)]
pub struct Authorizer {
    super_users: HashSet<Principal>,
    allow_without_acls: bool,
    limiter: ClientLogLimiter<Principal>,
}

impl Authorizer {
    pub fn is_super_user(&self, principal: &Principal) -> bool {
        self.super_users.contains(principal)
    }

    /// `None` if everyone may do everything.
    pub fn new(config: &BrokerConfig) -> Option<Authorizer> {
        config.checks_acls.then(|| Authorizer {
            super_users: config
                .super_users
                .iter()
                .filter_map(|user| Principal::parse(user))
                .collect(),
            allow_without_acls: config.allow_without_acls,
            limiter: ClientLogLimiter::default(),
        })
    }
}

/// The rights of the client of one request.
#[derive(Clone, Debug)]
pub struct Access {
    pub node: Arc<Node>,
    pub image: Arc<Image>,
    pub principal: Principal,
    address: IpAddr,
    is_super: bool,
    is_loaded: bool,
    api: &'static str,
    pub version: i16,
    /// Whether the request came to a listener for the nodes of the cluster.
    pub for_controller: bool,
    pub may_use_tokens: bool,
}

impl Access {
    /// `None` without an authorizer.
    pub fn new<R: Request>(node: &Arc<Node>, origin: &Origin, version: i16) -> Option<Access> {
        let authorizer = node.authorizer.as_ref()?;
        // In this order: the image of a node that is catching up has ACLs that were deleted since.
        let is_loaded = node.store.is_current();
        let image = node.image();
        Some(Access {
            is_super: authorizer.super_users.contains(&origin.principal),
            is_loaded,
            principal: origin.principal.clone(),
            address: origin.peer.ip(),
            for_controller: origin.is_for_controller,
            may_use_tokens: origin.may_use_tokens(),
            node: node.clone(),
            image,
            api: R::API.name,
            version,
        })
    }

    /// The rights of a client of the schema registry; `None` without an authorizer.
    pub fn of_registry(node: &Arc<Node>, principal: Principal, address: IpAddr) -> Option<Access> {
        Some(Access {
            is_super: node.authorizer.as_ref()?.is_super_user(&principal),
            // Before the image, as above.
            is_loaded: node.store.is_current(),
            image: node.image(),
            principal,
            address: address.to_canonical(),
            for_controller: false,
            may_use_tokens: false,
            node: node.clone(),
            api: "SchemaRegistry",
            version: 0,
        })
    }

    /// Whether the client may do what it asks for. The audit log gets a refusal.
    pub fn allows(&self, right: Right, name: &str) -> bool {
        let (allowed, reason) = self.decide(right, name);
        self.log(right, name, allowed, &reason);
        allowed
    }

    /// Allows or refuses a request as a whole.
    pub fn require<T: Fields>(&self, right: Right, name: &str) -> Checked<T> {
        if self.allows(right, name) {
            Checked::Allowed
        } else {
            Checked::Refused(T::failed(right.error()))
        }
    }

    /// As [`Self::allows`], for an item of a request.
    pub fn check(&self, right: Right, name: &str) -> Result<Pass, ErrorCode> {
        if self.allows(right, name) { Ok(Pass(())) } else { Err(right.error()) }
    }

    /// As [`Self::check`], where a right on the cluster stands for the right on every resource.
    pub fn check_either(
        &self,
        on_cluster: Right,
        right: Right,
        name: &str,
    ) -> Result<Pass, ErrorCode> {
        if self.permits(on_cluster, CLUSTER_NAME) { Ok(Pass(())) } else { self.check(right, name) }
    }

    /// Whether the client may set the password of a principal. No ACL binds a super user, so only a
    /// super user may make a login for one.
    pub fn may_manage(&self, other: &Principal) -> bool {
        self.is_super || self.node.authorizer.as_ref().is_none_or(|it| !it.is_super_user(other))
    }

    /// Checks a topic that a request names by its id if `by_id`, else by its name. The topic of an
    /// unknown id may appear before the handler runs, so the id does not pass.
    pub fn check_topic(
        &self,
        right: Right,
        by_id: bool,
        name: &str,
        id: TopicId,
    ) -> Result<Pass, ErrorCode> {
        match by_id {
            true => self.check(right, self.topic_name(id).ok_or_else(|| self.unknown_id())?),
            false => self.check(right, name),
        }
    }

    /// The error for an id that no topic has. A client without a right on any topic gets the same
    /// error for all ids.
    pub(crate) fn unknown_id(&self) -> ErrorCode {
        match self.has_grants(ResourceType::Topic) {
            true => ErrorCode::UnknownTopicId,
            false => ErrorCode::TopicAuthorizationFailed,
        }
    }

    /// Whether the client may have some right on some resource of the type.
    pub fn has_grants(&self, resource: ResourceType) -> bool {
        let is_open = self.node.authorizer.as_ref().is_none_or(|it| it.allow_without_acls);
        self.is_super || is_open || self.image.acls().has_grants(&self.principal, resource)
    }

    /// As [`Self::allows`], for a right on the cluster.
    pub fn allows_cluster(&self, right: Right) -> bool {
        self.allows(right, CLUSTER_NAME)
    }

    /// Whether the client may do something that it did not ask for, or has another right for.
    pub fn permits(&self, right: Right, name: &str) -> bool {
        self.decide(right, name).0
    }

    /// Whether the client may do an operation on at least one resource of the type.
    pub fn permits_any(&self, right: Right) -> bool {
        let client = Client { principal: &self.principal, address: self.address };
        let find = || self.image.acls().decide_for_any(client, right.operation, right.resource);
        self.permits(right, ANY_NAME) || self.is_loaded && find().is_some()
    }

    fn decide(&self, right: Right, name: &str) -> (bool, Reason) {
        if self.is_super {
            return (true, Reason::SuperUser);
        }
        if !self.is_loaded {
            return (false, Reason::NotLoaded);
        }
        let client = Client { principal: &self.principal, address: self.address };
        let verdict = self.image.acls().decide(client, right.operation, right.resource, name);
        let allowed = match &verdict {
            Verdict::Rule(acl) => acl.permission == Permission::Allow,
            Verdict::NoRule => false,
            Verdict::NoAcl => self.node.authorizer.as_ref().is_none_or(|it| it.allow_without_acls),
        };
        (allowed, Reason::Acls(verdict))
    }

    fn log(&self, right: Right, name: &str, allowed: bool, reason: &Reason) {
        let Some(authorizer) = &self.node.authorizer else { return };
        let (principal, address, api) = (&self.principal, self.address, self.api);
        let question = Question { principal, address, api, right, name };
        audit::log(&question, allowed, reason, &authorizer.limiter);
    }

    /// The name of a topic that the request names by id; `None` if no topic has the id.
    pub fn topic_name(&self, id: TopicId) -> Option<&str> {
        self.image.topic_by_id(id).map(|topic| topic.name.as_str())
    }
}

/// The proof that an item of a request has passed its check.
pub struct Pass(());

/// Adds to a response what the client may not see or do.
type Completion<T> = Box<dyn FnOnce(&mut T) + Send>;

/// The outcome of a check.
pub enum Checked<T> {
    /// The handler serves the whole request.
    Allowed,
    /// This is the response.
    Refused(T),
    /// The handler serves what is left of the request.
    Partly(Completion<T>),
    /// The connection is closed: the client expects no response that could hold the error.
    Closed,
}

impl<T: 'static> Checked<T> {
    pub fn partly(complete: impl FnOnce(&mut T) + Send + 'static) -> Checked<T> {
        Checked::Partly(Box::new(complete))
    }

    /// Allows the rest of a request, and adds a refusal of each item to a list of the response.
    pub fn except<I: Send + 'static, R: 'static>(
        refused: Vec<I>,
        refusal: impl FnMut(I) -> R + Send + 'static,
        list: fn(&mut T) -> &mut Vec<R>,
    ) -> Checked<T> {
        if refused.is_empty() {
            return Checked::Allowed;
        }
        Checked::partly(move |response| list(response).extend(refused.into_iter().map(refusal)))
    }
}

/// Calls a handler for the allowed parts of a request.
pub(crate) fn guard<R: Request>(
    access: &Access,
    mut call: Call<R>,
    handler: &Handler<R>,
) -> Reply<R::Response>
where
    R::Response: Send + 'static,
{
    call.checked_image = Some(access.image.clone());
    match (handler.authorize)(&mut call.request, access) {
        Checked::Allowed => (handler.handle)(call),
        Checked::Refused(response) => Reply::ready(response),
        Checked::Partly(complete) => (handler.handle)(call).completed(complete),
        Checked::Closed => Reply::Close,
    }
}

/// Takes the items without a pass out of a list, each with its error code.
pub fn take_refused<T>(
    items: &mut Vec<T>,
    mut check: impl FnMut(&T) -> Result<Pass, ErrorCode>,
) -> Vec<(T, i16)> {
    let mut codes = Vec::new();
    let is_refused = |item: &mut T| check(item).map_err(|code| codes.push(code.to_wire())).is_err();
    let refused: Vec<T> = items.extract_if(.., is_refused).collect();
    refused.into_iter().zip(codes).collect()
}

/// The number of items that equal an earlier one.
pub fn count_repetitions<K: Eq + Hash>(keys: impl IntoIterator<Item = K>) -> usize {
    let mut seen = HashSet::default();
    keys.into_iter().filter_map(|key| seen.replace(key)).count()
}

/// Kafka refuses a repeated item before it looks at the rights.
pub fn unless_repeated(is_repeated: bool, code: ErrorCode) -> ErrorCode {
    if is_repeated { ErrorCode::InvalidRequest } else { code }
}

/// The items that occur more than once.
pub fn repeated<K: Eq + Hash>(keys: impl IntoIterator<Item = K>) -> HashSet<K> {
    let mut seen = HashSet::default();
    keys.into_iter().filter_map(|key| seen.replace(key)).collect()
}

/// A repeated topic has one result.
pub fn keep_first<T, K: Eq + Hash>(refused: &mut Vec<(T, i16)>, key: impl Fn(&T) -> K) {
    let mut seen = HashSet::default();
    refused.retain(|(topic, _)| seen.insert(key(topic)));
}
