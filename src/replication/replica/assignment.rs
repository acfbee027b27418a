use klog_base::LeaderEpoch;
use klog_image::records::topics::PartitionRecord;

/// A partition's replicas, as the controller decided them.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Assignment {
    /// -1: none.
    pub leader: i32,
    /// Counts the leaders.
    pub leader_epoch: LeaderEpoch,
    /// Counts all changes.
    pub partition_epoch: i32,
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The leader was elected although it may lack committed records.
    pub recovering: bool,
}

impl From<&PartitionRecord> for Assignment {
    fn from(record: &PartitionRecord) -> Assignment {
        Assignment {
            leader: record.leader,
            leader_epoch: LeaderEpoch::from_wire(record.leader_epoch).unwrap_or_default(),
            partition_epoch: record.partition_epoch,
            replicas: record.replicas.clone(),
            isr: record.isr.clone(),
            recovering: record.leader_recovery_state == 1,
        }
    }
}
