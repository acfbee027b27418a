//! The promises of the client library, as functions of a broker's address. The quick tier runs them
//! against klog, and the CI tier against Apache Kafka.

pub mod admin;
pub mod consumer_protocol;
pub mod groups;
pub mod records;
pub mod setup;
pub mod transactional_offsets;
pub mod transactions;

/// Passes the name of each module of specifications to a macro, with the names of its functions.
#[macro_export]
macro_rules! client_specs {
    ($with:ident) => {
        $with! {
            records:
            records_survive_every_codec_and_acks,
            records_keep_all_their_parts,
            oversized_records_are_refused,
            cut_connections_neither_lose_nor_duplicate_records,
            batches_are_pipelined_if_order_allows,
            deliveries_time_out,
            producer_buffer_is_bounded,
            seeks_reach_their_target,
            try_send_never_waits,
            deleted_records_reset_the_position,
            clients_follow_a_recreated_topic,
            auto_created_topic_accepts_records,
            consumer_creates_its_topic,
            first_record_creates_its_topic,
            consumer_follows_added_partitions_and_topics,
            unknown_topic_fails_within_seconds,
            keys_keep_their_partition,
        }
        $with! {
            admin:
            admin_client_sees_its_changes,
            first_record_of_each_range_is_found,
            offsets_of_many_topics_are_looked_up_at_once,
        }
        $with! {
            groups:
            members_share_partitions_and_take_over,
            group_resumes_at_its_committed_offsets,
            revoked_partitions_are_committed_first,
            member_rejoins_after_exceeding_max_poll_interval,
            added_partitions_are_assigned,
            fatal_join_errors_reach_the_program,
            offset_beyond_the_end_is_reset,
        }
    };
}

/// Passes the specifications of transactions to a macro, like [`client_specs`].
#[macro_export]
macro_rules! transaction_specs {
    ($with:ident) => {
        $with! {
            transactions:
            transaction_becomes_visible_as_a_whole,
            aborted_records_are_hidden,
            second_producer_fences_the_first,
            overdue_transaction_is_aborted,
            error_classes_match_the_recovery,
            returning_producer_aborts_its_open_transaction,
            abandoned_transaction_is_aborted_at_once,
            runtime_can_end_during_a_transaction,
            transaction_succeeds_after_a_lost_record,
            transaction_succeeds_after_a_refused_record,
            cut_connections_break_no_transaction,
            offsets_of_a_stale_member_are_refused,
            consume_transform_produce_is_exactly_once,
        }
    };
}

/// Passes the names of the functions in [`consumer_protocol`] to a macro.
#[macro_export]
macro_rules! consumer_protocol_specs {
    ($with:ident) => {
        $with! {
            members_of_both_protocols_share_a_group,
            partition_moves_only_after_its_commit,
            static_member_keeps_its_place_in_a_restart,
            pattern_follows_new_and_recreated_topics,
            removed_member_commits_nothing,
            offset_of_a_deleted_topic_spares_its_successor,
            added_partitions_are_known_once_assigned,
        }
    };
}
