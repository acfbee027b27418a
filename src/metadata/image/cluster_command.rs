//! The commands about brokers, replicas, users and quotas. Most arrive as requests of Kafka's
//! protocol, from brokers and admin tools, and hold them unchanged.

use super::command::Refused;
use super::generation::Fork;
use super::image::Image;
use super::records::security::DelegationTokenRecord;
use super::registrations::{self, BrokerChange, Joining};
use super::tokens::{self, TokenChange, TokenRules};
use super::{
    MetadataRecord, controllers, dir_assignments, elections, internal_topics, isr, quotas,
    reassignment, users,
};
use klog_base::Millis;
use klog_wire::alter_client_quotas::{AlterClientQuotasRequest, AlterClientQuotasResponse};
use klog_wire::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};
use klog_wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
};
use klog_wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
};
use klog_wire::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};
use klog_wire::controller_registration::ControllerRegistrationRequest;
use klog_wire::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse};

/// The most elections in one change that nobody waits for.
const MAX_ELECTIONS: usize = 1000;

/// A change to decide on, as [`super::Command`].
#[derive(Clone, Debug)]
pub enum ClusterCommand {
    /// Registers a broker.
    Join(Box<Joining>),
    /// Changes the process of a broker with this epoch.
    ChangeBroker {
        id: i32,
        epoch: i64,
        change: BrokerChange,
    },
    /// Removes a broker.
    Unregister {
        id: i32,
    },
    /// Begins a generation, because a broker has seen metadata that the controllers lack.
    Fork(Box<Fork>),
    /// Registers a controller.
    RegisterController(ControllerRegistrationRequest),
    UnregisterController {
        id: i32,
    },
    /// A leader changes the in-sync replicas of its partitions.
    AlterIsr(AlterPartitionRequest),
    /// A broker reports the log directories of its replicas.
    AssignDirs(AssignReplicasToDirsRequest),
    ElectLeaders(ElectLeadersRequest),
    /// Moves partitions to other brokers, or cancels that.
    Reassign(AlterPartitionReassignmentsRequest),
    /// Sets and deletes passwords of SCRAM.
    AlterUsers(AlterUserScramCredentialsRequest),
    /// Makes, changes or deletes delegation tokens.
    Tokens {
        change: TokenChange,
        rules: TokenRules,
        now: Millis,
    },
    /// Sets and removes quotas.
    AlterQuotas(AlterClientQuotasRequest),
    /// Returns partitions to their preferred leaders, some at a time.
    BalanceLeaders,
    /// Gives internal topics more replicas once there are more brokers.
    SpreadInternalTopics {
        topics: Vec<(String, usize)>,
    },
    /// Elects leaders where unclean elections are allowed and the only way, some at a time.
    ElectUncleanly,
}

/// The answer to a committed [`ClusterCommand`].
#[derive(Clone, PartialEq, Debug)]
pub enum ClusterAnswer {
    Done,
    /// A part is done, and the same command does more.
    Unfinished,
    BrokerEpoch(i64),
    Isr(AlterPartitionResponse),
    Dirs(AssignReplicasToDirsResponse),
    Elected(ElectLeadersResponse),
    Reassigned(AlterPartitionReassignmentsResponse),
    Users(AlterUserScramCredentialsResponse),
    /// A new or changed delegation token.
    Token(Box<DelegationTokenRecord>),
    Quotas(AlterClientQuotasResponse),
}

impl ClusterCommand {
    /// As [`super::Command::decide`].
    ///
    /// # Errors
    /// The command is refused as a whole.
    pub fn decide(&self, image: &Image) -> Result<(ClusterAnswer, Vec<MetadataRecord>), Refused> {
        let done = |records| (ClusterAnswer::Done, records);
        let elected = |records: Vec<MetadataRecord>| match records.len() < MAX_ELECTIONS {
            true => done(records),
            false => (ClusterAnswer::Unfinished, records),
        };
        Ok(match self {
            ClusterCommand::Join(joining) => {
                let (epoch, records) = registrations::join(image, joining)?;
                (ClusterAnswer::BrokerEpoch(epoch), records)
            }
            ClusterCommand::ChangeBroker { id, epoch, change } => {
                done(registrations::change(image, (*id, *epoch), change)?)
            }
            ClusterCommand::Unregister { id } => done(registrations::unregister(image, *id)?),
            ClusterCommand::Fork(fork) => done(fork.records(image)),
            ClusterCommand::RegisterController(request) => {
                done(vec![controllers::register(image, request)?.into()])
            }
            ClusterCommand::UnregisterController { id } => {
                done(vec![controllers::unregister(image, *id)?.into()])
            }
            ClusterCommand::AlterIsr(request) => {
                let (response, records) = isr::alter_isr(image, request)?;
                (ClusterAnswer::Isr(response), records)
            }
            ClusterCommand::AssignDirs(request) => {
                let (response, records) = dir_assignments::assign_dirs(image, request)?;
                (ClusterAnswer::Dirs(response), records)
            }
            ClusterCommand::ElectLeaders(request) => {
                let (response, records) = elections::elect_leaders(image, request)?;
                (ClusterAnswer::Elected(response), records)
            }
            ClusterCommand::Reassign(request) => {
                let (response, records) = reassignment::reassign_all(image, request);
                (ClusterAnswer::Reassigned(response), records)
            }
            ClusterCommand::AlterUsers(request) => {
                let (response, records) = users::alter(image, request);
                (ClusterAnswer::Users(response), records)
            }
            ClusterCommand::Tokens { change, rules, now } => {
                tokens::change(image, change, rules, *now)?
            }
            ClusterCommand::AlterQuotas(request) => {
                let (response, records) = quotas::alter(image, request)?;
                (ClusterAnswer::Quotas(response), records)
            }
            ClusterCommand::BalanceLeaders => {
                elected(elections::balance_leaders(image, MAX_ELECTIONS))
            }
            ClusterCommand::SpreadInternalTopics { topics } => {
                done(internal_topics::spread(image, topics))
            }
            ClusterCommand::ElectUncleanly => {
                elected(elections::elect_uncleanly(image, MAX_ELECTIONS))
            }
        })
    }
}
