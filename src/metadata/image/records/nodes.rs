//! Records about brokers and controllers.

use bytestring::ByteString;

use klog_wire::broker_registration::Listener;
use klog_wire::{Uuid, message};

message! {
    /// A broker registered.
    RegisterBrokerRecord {
        broker_id: i32, [0..];
        is_migrating_zk_broker: bool, [2..];
        incarnation_id: Uuid, [0..];
        broker_epoch: i64, [0..];
        end_points: Vec<BrokerEndpoint>, [0..];
        features: Vec<BrokerFeature>, [0..];
        rack: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        fenced: bool, [0..], default true;
        in_controlled_shutdown: bool, [1..];
        log_dirs: Vec<Uuid>, [3..], tag 0 [3..];
        cordoned_log_dirs: Option<Vec<Uuid>>, [4..], nullable [4..], tag 1 [4..];
    }

    /// An element of [`RegisterBrokerRecord::end_points`].
    BrokerEndpoint {
        name: ByteString, [0..];
        host: ByteString, [0..];
        port: u16, [0..];
        security_protocol: i16, [0..];
    }

    /// An element of [`RegisterBrokerRecord::features`].
    BrokerFeature {
        name: ByteString, [0..];
        min_supported_version: i16, [0..];
        max_supported_version: i16, [0..];
    }

    /// A broker was removed from the cluster.
    UnregisterBrokerRecord {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..];
    }

    /// A broker was fenced: it cannot lead partitions.
    FenceBrokerRecord {
        id: i32, [0..];
        epoch: i64, [0..];
    }

    /// A broker was unfenced: it can lead partitions.
    UnfenceBrokerRecord {
        id: i32, [0..];
        epoch: i64, [0..];
    }

    /// A broker's registration changed.
    BrokerRegistrationChangeRecord {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..];
        fenced: i8, [0..], tag 0 [0..];
        in_controlled_shutdown: i8, [1..], tag 1 [1..];
        log_dirs: Vec<Uuid>, [2..], tag 2 [2..];
        cordoned_log_dirs: Option<Vec<Uuid>>, [3..], nullable [3..], tag 3 [3..];
    }

    /// A controller registered.
    RegisterControllerRecord {
        controller_id: i32, [0..];
        incarnation_id: Uuid, [0..];
        zk_migration_ready: bool, [0..];
        end_points: Vec<ControllerEndpoint>, [0..];
        features: Vec<ControllerFeature>, [0..];
    }

    /// A controller was removed from the cluster.
    UnregisterControllerRecord {
        controller_id: i32, [0..];
    }

    /// An element of [`RegisterControllerRecord::end_points`].
    ControllerEndpoint {
        name: ByteString, [0..];
        host: ByteString, [0..];
        port: u16, [0..];
        security_protocol: i16, [0..];
    }

    /// An element of [`RegisterControllerRecord::features`].
    ControllerFeature {
        name: ByteString, [0..];
        min_supported_version: i16, [0..];
        max_supported_version: i16, [0..];
    }
}

impl From<(&str, i16, i16)> for BrokerFeature {
    fn from((name, min_supported_version, max_supported_version): (&str, i16, i16)) -> Self {
        let name = name.into();
        Self { name, min_supported_version, max_supported_version, ..Default::default() }
    }
}

impl From<&BrokerEndpoint> for Listener {
    fn from(at: &BrokerEndpoint) -> Self {
        let BrokerEndpoint { name, host, port, security_protocol, .. } = at.clone();
        Self { name, host, port, security_protocol, ..Default::default() }
    }
}
