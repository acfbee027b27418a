//! Creates topics, one after the other, until it is stopped. A controller must not forget one that it has
//! acknowledged.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use klog::base::{ErrorCode, TopicName};
use klog::client::{Admin, Client, NewTopic};
use klog::meta::Image;

use crate::wait::within;

const PAUSE: Duration = Duration::from_millis(100);
/// A quorum without a leader may need several elections.
const DEADLINE: Duration = Duration::from_secs(120);

pub struct TopicLoad {
    stop: Arc<AtomicBool>,
    creator: thread::JoinHandle<Vec<String>>,
}

impl TopicLoad {
    pub fn start(address: &str) -> TopicLoad {
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, address) = (stop.clone(), address.to_owned());
        let creator = thread::spawn(move || {
            let runtime = tokio::runtime::Runtime::new().expect("a runtime can be made");
            runtime.block_on(create_until(&stopped, &address))
        });
        TopicLoad { stop, creator }
    }

    /// Returns the created topics.
    pub fn finish(self) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        self.creator.join().expect("every topic is created")
    }
}

async fn create_until(stopped: &AtomicBool, address: &str) -> Vec<String> {
    let client = Client::connect_to(address).await.expect("a broker answers");
    let admin = Admin::new(&client);
    let mut created = Vec::new();
    while !stopped.load(Ordering::Relaxed) {
        let name = format!("created-{}", created.len());
        create(&admin, &name).await;
        created.push(name);
        tokio::time::sleep(PAUSE).await;
    }
    created
}

async fn create(admin: &Admin, name: &str) {
    let topic = NewTopic {
        partitions: Some(1),
        replication_factor: Some(1),
        ..NewTopic::new(TopicName::new(name).expect("a valid name"))
    };
    let create = async || {
        let answer = admin.create_topics(std::slice::from_ref(&topic), false).await;
        match answer.and_then(|mut topics| topics.remove(0).1.map(drop)) {
            // An earlier attempt has succeeded without an answer.
            Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => Ok(()),
            outcome => outcome,
        }
    };
    within(DEADLINE).every(PAUSE).until_async(&format!("{name} is created"), create).await;
}

/// Fails if the image lacks one of the topics.
pub fn assert_created(image: &Image, created: &[String]) {
    let missing: Vec<&String> = created.iter().filter(|name| image.topic(name).is_none()).collect();
    assert!(missing.is_empty(), "{} created topics are lost: {missing:?}", missing.len());
    assert!(!created.is_empty(), "the load has created topics");
}
