//! The operations that a client may do with a resource, as responses list them (KIP-430).

use super::{Access, Right};
use klog_auth::{CLUSTER_NAME, Operation, ResourceType};

/// READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS: all operations, which
/// are allowed without an authorizer.
pub const TOPIC_OPERATIONS: i32 = 0b1101_1111_1000;
/// CREATE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE.
pub const CLUSTER_OPERATIONS: i32 = 0b1_1111_1010_0000;
/// READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS: all operations, which are allowed without
/// an authorizer.
pub const GROUP_OPERATIONS: i32 = 0b1101_0100_1000;

impl Access {
    /// A set of bits: the bit of each operation that the client may do.
    pub fn operations(&self, resource: ResourceType, name: &str) -> i32 {
        let all = match resource {
            ResourceType::Topic => TOPIC_OPERATIONS,
            ResourceType::Group => GROUP_OPERATIONS,
            _ => CLUSTER_OPERATIONS,
        };
        let known = Operation::ALL.iter().filter(|operation| all & bit(**operation) != 0);
        let allowed = known
            .filter(|operation| self.permits(Right { operation: **operation, resource }, name));
        allowed.fold(0, |bits, operation| bits | bit(*operation))
    }

    /// The same for the cluster. Nothing for a client without the right to `describe` it.
    pub fn cluster_operations(&self, describe: Right) -> i32 {
        match self.allows_cluster(describe) {
            true => self.operations(ResourceType::Cluster, CLUSTER_NAME),
            false => 0,
        }
    }
}

fn bit(operation: Operation) -> i32 {
    1 << operation.to_wire()
}
