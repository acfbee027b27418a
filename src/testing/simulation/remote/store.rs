//! An object store in memory. A request waits until the world applies it, and again until the world
//! answers it.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Poll, Waker};

use bytes::Bytes;
use parking_lot::Mutex;

use klog_config::BucketUrl;
use klog_remote::{Condition, Listing, Object, Pending, RemoteError, Store, Version};

pub(crate) type Objects = BTreeMap<String, Bytes>;

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    Get,
    Put(Bytes, Condition),
    List,
    Delete(Vec<String>),
}

#[derive(Clone, Debug)]
enum Reply {
    Found(Option<Object>),
    Written(Version),
    Listed(Listing),
    Deleted,
}

#[derive(Debug, Default)]
struct Mailbox {
    reply: Option<Result<Reply, RemoteError>>,
    waker: Option<Waker>,
}

#[derive(Debug)]
pub(crate) struct Request {
    pub url: BucketUrl,
    pub operation: Operation,
    /// Set once the store has applied the request.
    outcome: Option<Result<Reply, RemoteError>>,
    /// `None` once the caller has an answer.
    caller: Option<Arc<Mutex<Mailbox>>>,
}

/// The version is a hash of the content, like an ETag of S3.
fn version_of(bytes: &[u8]) -> Version {
    Version(format!("{:08x}{:08x}", crc32fast::hash(bytes), crc32c::crc32c(bytes)))
}

impl Request {
    pub(crate) fn is_applied(&self) -> bool {
        self.outcome.is_some()
    }

    pub(crate) fn is_conflict(&self) -> bool {
        matches!(self.outcome, Some(Err(RemoteError::Conflict { .. })))
    }

    pub(crate) fn is_abandoned(&self) -> bool {
        self.caller.is_none()
    }

    pub(crate) fn apply(&mut self, objects: &mut Objects) {
        let key = self.url.path();
        self.outcome = Some(match &self.operation {
            Operation::Get => {
                let object =
                    |bytes: &Bytes| Object { version: version_of(bytes), bytes: bytes.clone() };
                Ok(Reply::Found(objects.get(key).map(object)))
            }
            Operation::Put(bytes, condition) => {
                let found = objects.get(key).map(|bytes| version_of(bytes));
                let holds = match condition {
                    Condition::Always => true,
                    Condition::Absent => found.is_none(),
                    Condition::Matches(version) => found.as_ref() == Some(version),
                };
                if holds {
                    objects.insert(key.to_owned(), bytes.clone());
                }
                let conflict = || RemoteError::Conflict { url: self.url.to_string() };
                holds.then(|| Reply::Written(version_of(bytes))).ok_or_else(conflict)
            }
            Operation::List => Ok(Reply::Listed(list(objects, key))),
            Operation::Delete(names) => {
                names.iter().for_each(|name| drop(objects.remove(&format!("{key}/{name}"))));
                Ok(Reply::Deleted)
            }
        });
    }

    /// Gives the caller the outcome, or a timeout.
    pub(crate) fn answer(&mut self, is_lost: bool) {
        let timeout = || RemoteError::Store {
            action: "reach",
            url: self.url.to_string(),
            detail: "timed out".to_owned(),
        };
        let reply = self.outcome.clone().filter(|_| !is_lost).unwrap_or_else(|| Err(timeout()));
        let Some(caller) = self.caller.take() else { return };
        let mut mailbox = caller.lock();
        mailbox.reply = Some(reply);
        mailbox.waker.take().into_iter().for_each(Waker::wake);
    }
}

pub(crate) fn list(objects: &Objects, folder: &str) -> Listing {
    let prefix = format!("{folder}/");
    let below = objects.range(prefix.clone()..).map_while(|(key, _)| key.strip_prefix(&prefix));
    let (mut listing, mut folders) = (Listing::default(), BTreeSet::new());
    for rest in below {
        match rest.split_once('/') {
            Some((folder, _)) => drop(folders.insert(folder)),
            None => listing.objects.push(rest.to_owned()),
        }
    }
    Listing { folders: folders.into_iter().rev().map(str::to_owned).collect(), ..listing }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SimStore {
    pub objects: Arc<Mutex<Objects>>,
    /// `None`: each request is applied and answered at once.
    pub queue: Option<Arc<Mutex<Vec<Request>>>>,
}

impl SimStore {
    fn send<T: 'static>(
        &self,
        url: BucketUrl,
        operation: Operation,
        take: fn(Reply) -> Option<T>,
    ) -> Pending<T> {
        let mailbox = Arc::<Mutex<Mailbox>>::default();
        let mut request = Request { url, operation, outcome: None, caller: Some(mailbox.clone()) };
        match &self.queue {
            Some(queue) => queue.lock().push(request),
            None => {
                request.apply(&mut self.objects.lock());
                request.answer(false);
            }
        }
        Box::pin(poll_fn(move |context| {
            let mut mailbox = mailbox.lock();
            mailbox.waker = Some(context.waker().clone());
            let matched = |reply| take(reply).expect("a reply matches its request");
            mailbox.reply.take().map_or(Poll::Pending, |reply| Poll::Ready(reply.map(matched)))
        }))
    }
}

impl Store for SimStore {
    fn get(&self, url: BucketUrl) -> Pending<Option<Object>> {
        self.send(url, Operation::Get, |reply| match reply {
            Reply::Found(found) => Some(found),
            _ => None,
        })
    }

    fn put(&self, url: BucketUrl, bytes: Bytes, condition: Condition) -> Pending<Version> {
        self.send(url, Operation::Put(bytes, condition), |reply| match reply {
            Reply::Written(version) => Some(version),
            _ => None,
        })
    }

    fn list(&self, folder: BucketUrl) -> Pending<Listing> {
        self.send(folder, Operation::List, |reply| match reply {
            Reply::Listed(listing) => Some(listing),
            _ => None,
        })
    }

    fn delete(&self, folder: BucketUrl, names: Vec<String>) -> Pending<()> {
        self.send(folder, Operation::Delete(names), |_| Some(()))
    }
}
