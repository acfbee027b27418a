//! Lists groups: ListGroups to every broker, filtered by state (KIP-518) or type (KIP-848).

use std::collections::BTreeMap;

use super::super::super::error::ClientError;
use super::super::super::handle::Purpose;
use super::super::text_enum::text_enum;
use super::super::{Admin, refuse_filters};
use klog_wire::list_groups::{ListGroupsRequest, ListGroupsResponse};

/// First version of ListGroups with group states.
const WITH_STATES: i16 = 4;
/// First version of ListGroups with group types.
const WITH_TYPES: i16 = 5;

text_enum! {
    /// The protocol of a group.
    GroupType {
        /// Members assign the partitions (JoinGroup and SyncGroup).
        Classic = "classic",
        /// The coordinator assigns the partitions (KIP-848).
        Consumer = "consumer",
        /// Share groups (KIP-932).
        Share = "share",
        /// Streams groups (KIP-1071).
        Streams = "streams",
    }
}

text_enum! {
    /// The state of a group.
    GroupState {
        /// No members.
        Empty = "Empty",
        /// All members have their assignment.
        Stable = "Stable",
        /// Waits for members to join (classic).
        PreparingRebalance = "PreparingRebalance",
        /// Waits for the leader's assignment (classic).
        CompletingRebalance = "CompletingRebalance",
        /// The coordinator computes the assignment (KIP-848).
        Assigning = "Assigning",
        /// Members change to their new assignment (KIP-848).
        Reconciling = "Reconciling",
        /// Required topics are missing (KIP-1071).
        NotReady = "NotReady",
        /// Being removed, or does not exist.
        Dead = "Dead",
    }
}

/// A short description of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupListing {
    /// The group id.
    pub group: String,
    /// `None` with brokers before 3.8.
    pub kind: Option<GroupType>,
    /// `None` with brokers before 2.6.
    pub state: Option<GroupState>,
    /// For example `consumer` or `connect`. Empty for groups that only commit offsets.
    pub protocol_type: String,
}

impl Admin {
    /// Lists the groups of all brokers with these states and types, sorted by group id. Empty
    /// filters match all groups.
    ///
    /// # Errors
    /// If a broker does not answer or refuses after retries within `api_timeout`.
    /// UNSUPPORTED_VERSION if the broker does not support the filter.
    pub async fn list_groups(
        &self,
        states: &[GroupState],
        types: &[GroupType],
    ) -> Result<Vec<GroupListing>, ClientError> {
        let request = ListGroupsRequest {
            states_filter: states.iter().map(|state| state.as_str().into()).collect(),
            types_filter: types.iter().map(|kind| kind.as_str().into()).collect(),
            ..ListGroupsRequest::default()
        };
        let responses = self.call_every_broker(|broker| self.list_of(broker, &request)).await?;
        // While a group moves, two brokers may list it.
        let mut out: BTreeMap<String, GroupListing> = BTreeMap::new();
        for listed in responses.into_iter().flat_map(|(_, response)| response.groups) {
            let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
            let group = listed.group_id.to_string();
            let listing = GroupListing {
                group: group.clone(),
                kind: text(&listed.group_type).map(|text| GroupType::from_broker(&text)),
                state: text(&listed.group_state).map(|text| GroupState::from_broker(&text)),
                protocol_type: listed.protocol_type.to_string(),
            };
            out.insert(group, listing);
        }
        Ok(out.into_values().collect())
    }

    async fn list_of(
        &self,
        broker: i32,
        request: &ListGroupsRequest,
    ) -> Result<ListGroupsResponse, ClientError> {
        let connection = self.client.broker(broker, Purpose::General).await?;
        let version = connection.version::<ListGroupsRequest>()?;
        let what = || format!("groups of broker {broker}");
        let by_state = (!request.states_filter.is_empty(), WITH_STATES);
        let by_type = (!request.types_filter.is_empty(), WITH_TYPES);
        refuse_filters(version, [by_state, by_type], what)?;
        let response = connection.call(request, self.client.config().request_timeout).await?;
        ClientError::check(response.error_code, None, what)?;
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_state_is_refused_with_a_list_of_states() {
        assert_eq!("preparingrebalance".parse(), Ok(GroupState::PreparingRebalance));
        assert_eq!(GroupType::from_broker("Consumer"), GroupType::Consumer);
        assert_eq!(GroupState::from_broker("Dreaming"), GroupState::Other("Dreaming".into()));
        let error = "Dreaming".parse::<GroupState>().unwrap_err();
        assert!(error.starts_with("must be one of Empty, Stable, "), "{error}");
    }
}
