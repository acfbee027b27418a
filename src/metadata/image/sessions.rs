//! The sessions of brokers: which ones are alive, and what a heartbeat leads to. Only the active
//! controller knows them; a new one begins with a whole session for each broker.

use std::collections::BTreeMap;

use super::cluster_command::ClusterCommand;
use super::image::Image;
use super::records::nodes::RegisterBrokerRecord;
use super::registrations::{BrokerChange, is_active};
use klog_wire::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

/// The first bytes of the incarnation id of a broker that asks for probes of its machine. Any id is
/// valid in Kafka's record, and each later controller finds it there.
pub const PROBE_MARK: [u8; 6] = *b"klog:p";

/// Whether the active controller may fence this broker as soon as its machine is gone.
pub fn asks_for_probes(broker: &RegisterBrokerRecord) -> bool {
    broker.incarnation_id.0.starts_with(&PROBE_MARK)
}

#[derive(Clone, Copy, Debug)]
struct Session {
    broker_epoch: i64,
    heard_ms: i64,
    /// How far the broker has read the metadata.
    offset: i64,
    /// The end of the metadata when the broker's leaders had moved away. The broker may stop once
    /// all others have read this far.
    leaves_at: Option<i64>,
}

/// The sessions of all brokers. Times are those of a steady clock, in ms.
#[derive(Clone, Debug)]
pub struct Sessions {
    timeout_ms: i64,
    brokers: BTreeMap<i32, Session>,
}

impl Sessions {
    pub fn new(timeout_ms: i64, image: &Image, now_ms: i64) -> Sessions {
        let mut sessions = Sessions { timeout_ms, brokers: BTreeMap::new() };
        for broker in image.brokers().filter(|broker| !broker.fenced) {
            sessions.hear(broker, -1, now_ms);
        }
        sessions
    }

    fn hear(&mut self, broker: &RegisterBrokerRecord, offset: i64, now_ms: i64) -> &mut Session {
        let new = Session {
            broker_epoch: broker.broker_epoch,
            heard_ms: now_ms,
            offset,
            leaves_at: None,
        };
        let session = self.brokers.entry(broker.broker_id).or_insert(new);
        if session.broker_epoch != broker.broker_epoch {
            *session = new;
        }
        (session.heard_ms, session.offset) = (now_ms, offset);
        session
    }

    /// Whether the registered process of a broker has been heard of lately.
    pub fn is_alive(&self, image: &Image, id: i32, now_ms: i64) -> bool {
        let registered = image.broker(id).filter(|broker| !broker.fenced);
        let session = registered.and_then(|broker| {
            self.brokers.get(&id).filter(|session| session.broker_epoch == broker.broker_epoch)
        });
        session.is_some_and(|session| now_ms <= session.heard_ms + self.timeout_ms)
    }

    /// Ends a session early: the broker's process is known to be gone.
    pub fn end(&mut self, id: i32) {
        self.brokers.remove(&id);
    }

    /// The commands that fence brokers without a session.
    pub fn expired(&self, image: &Image, now_ms: i64) -> Vec<ClusterCommand> {
        let silent = image
            .brokers()
            .filter(|broker| !broker.fenced && !self.is_alive(image, broker.broker_id, now_ms));
        silent.map(|broker| change(broker, BrokerChange::Fence)).collect()
    }

    /// Takes a heartbeat. Returns the response, and the changes to commit before it is sent. `end`
    /// is the end of the metadata log.
    pub fn heartbeat(
        &mut self,
        image: &Image,
        broker: &RegisterBrokerRecord,
        request: &BrokerHeartbeatRequest,
        end: i64,
        now_ms: i64,
    ) -> (BrokerHeartbeatResponse, Vec<ClusterCommand>) {
        let offset = request.current_metadata_offset;
        let leaves_at = self.hear(broker, offset, now_ms).leaves_at;
        let is_caught_up = offset >= broker.broker_epoch;
        let leads = || {
            let mut partitions = image.topics().flat_map(|topic| &topic.partitions);
            partitions.any(|partition| partition.leader == broker.broker_id)
        };
        let mut commands = Vec::new();
        let mut is_fenced = broker.fenced;
        let mut should_shut_down = false;
        if broker.fenced {
            should_shut_down = request.want_shut_down;
            if !request.want_shut_down && !request.want_fence && is_caught_up {
                commands.push(change(broker, BrokerChange::Unfence));
                is_fenced = false;
            }
        } else if request.want_fence {
            commands.push(change(broker, BrokerChange::Fence));
            (is_fenced, should_shut_down) = (true, request.want_shut_down);
        } else if request.want_shut_down && !leads() {
            // Others must know the new leaders before this broker goes.
            let leaves_at = leaves_at.unwrap_or(end);
            if let Some(session) = self.brokers.get_mut(&broker.broker_id) {
                session.leaves_at = Some(leaves_at);
            }
            if leaves_at <= self.slowest(image).saturating_add(1) {
                commands.push(change(broker, BrokerChange::Fence));
                (is_fenced, should_shut_down) = (true, true);
            } else if !broker.in_controlled_shutdown {
                commands.push(change(broker, BrokerChange::BeginShutdown));
            }
        } else if request.want_shut_down && !broker.in_controlled_shutdown {
            commands.push(change(broker, BrokerChange::BeginShutdown));
        }
        if broker.log_dirs.iter().any(|dir| request.offline_log_dirs.contains(dir)) {
            let failed = BrokerChange::LoseDirs(request.offline_log_dirs.clone());
            commands.push(change(broker, failed));
        }
        if let Some(cordoned) = &request.cordoned_log_dirs
            && *cordoned != broker.cordoned_log_dirs.as_deref().unwrap_or_default()
        {
            commands.push(change(broker, BrokerChange::Cordon(cordoned.clone())));
        }
        let response = BrokerHeartbeatResponse {
            is_caught_up,
            is_fenced,
            should_shut_down,
            ..Default::default()
        };
        (response, commands)
    }

    /// The lowest metadata offset that an active broker has read.
    fn slowest(&self, image: &Image) -> i64 {
        let active = image.brokers().filter(|broker| is_active(broker));
        let offsets = active.filter_map(|broker| Some(self.brokers.get(&broker.broker_id)?.offset));
        offsets.min().unwrap_or(i64::MAX)
    }
}

fn change(broker: &RegisterBrokerRecord, change: BrokerChange) -> ClusterCommand {
    ClusterCommand::ChangeBroker { id: broker.broker_id, epoch: broker.broker_epoch, change }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::topics::{PartitionRecord, TopicRecord};
    use klog_base::TopicId;

    /// Two live brokers; the first one leads a partition.
    fn image() -> Image {
        let mut image = Image::default();
        for broker_id in [1, 2] {
            let broker = RegisterBrokerRecord {
                broker_id,
                broker_epoch: 10,
                fenced: false,
                ..Default::default()
            };
            image.replay(&broker.into()).unwrap();
        }
        let topic_id = TopicId([1; 16]);
        image
            .replay(&TopicRecord { name: "t".into(), topic_id, ..Default::default() }.into())
            .unwrap();
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id,
            replicas: vec![1, 2],
            isr: vec![1, 2],
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            ..Default::default()
        };
        image.replay(&partition.into()).unwrap();
        image
    }

    fn beat(
        sessions: &mut Sessions,
        image: &mut Image,
        id: i32,
        (offset, end): (i64, i64),
        wants: (bool, bool),
    ) -> BrokerHeartbeatResponse {
        let request = BrokerHeartbeatRequest {
            current_metadata_offset: offset,
            want_fence: wants.0,
            want_shut_down: wants.1,
            ..Default::default()
        };
        let broker = image.broker(id).unwrap().clone();
        let (response, commands) = sessions.heartbeat(image, &broker, &request, end, 0);
        for command in commands {
            for record in command.decide(image).unwrap().1 {
                image.replay(&record).unwrap();
            }
        }
        response
    }

    #[test]
    fn silent_broker_is_fenced_after_its_session() {
        let image = image();
        let mut sessions = Sessions::new(9000, &image, 0);
        assert!(sessions.expired(&image, 9000).is_empty());
        sessions.hear(image.broker(2).unwrap(), 5, 4000);
        let expired = sessions.expired(&image, 9001);
        assert!(matches!(expired[..], [ClusterCommand::ChangeBroker { id: 1, .. }]), "{expired:?}");
    }

    #[test]
    fn registered_broker_is_unfenced_once_it_knows_its_registration() {
        let mut image = image();
        let mut fenced = image.broker(2).unwrap().clone();
        (fenced.fenced, fenced.broker_epoch) = (true, 20);
        image.replay(&fenced.into()).unwrap();
        let mut sessions = Sessions::new(9000, &image, 0);
        assert!(beat(&mut sessions, &mut image, 2, (19, 21), (false, false)).is_fenced);
        assert!(beat(&mut sessions, &mut image, 2, (20, 21), (true, false)).is_fenced);
        assert!(!beat(&mut sessions, &mut image, 2, (20, 21), (false, false)).is_fenced);
        assert!(!image.broker(2).unwrap().fenced);
    }

    #[test]
    fn stopping_broker_waits_until_others_know_the_new_leaders() {
        let mut image = image();
        let mut sessions = Sessions::new(9000, &image, 0);
        beat(&mut sessions, &mut image, 2, (29, 30), (false, false));
        assert!(!beat(&mut sessions, &mut image, 1, (29, 30), (false, true)).should_shut_down);
        let partition = &image.topic("t").unwrap().partitions[0];
        assert_eq!((partition.leader, &partition.isr[..]), (2, &[2][..]));
        assert!(!beat(&mut sessions, &mut image, 1, (31, 32), (false, true)).should_shut_down);
        // The log grows on its own, and this must not make the broker wait longer.
        beat(&mut sessions, &mut image, 2, (31, 40), (false, false));
        assert!(beat(&mut sessions, &mut image, 1, (31, 40), (false, true)).should_shut_down);
        assert!(image.broker(1).unwrap().fenced);
    }
}
