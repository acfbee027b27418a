// Written by tests/api/generate at a release. Do not edit: an error here is a break of the API.

const _: () = { use klog::auth::{Accounts, Acl, AclFilter, AclHost, AclIndex, Algorithm, CLUSTER_NAME, Client, DEFAULT_ITERATIONS,
    DelegationOwner, GSSAPI, InvalidHost, IssuerKeys, IssuerKeysFault, JaasError, JaasLogin, LoggedIn, LoginModule, LoginRefused, Operation,
    PatternFilter, PatternType, Permission, Principal, PrincipalRules, ResourceType, SALT_BYTES, SaslClient, SaslCredentials, SaslError,
    SaslMechanism, SaslServer, ScramCredential, ServerToken, TokenFault, TokenOwner, TokenRules, Verdict, WILDCARD, distinguished_name,
    optional, parse_jaas, parse_jaas_file, scram_salt, scram_salted_password, target, token_credential, token_hmac, token_lifetime}; };
const _: () = { use klog::base::{BUCKETS_US, BrokerId, Counter, Cursor, CursorError, Durations, ErrorCode, Gauge, HIDDEN, Histogram,
    InvalidTopicName, LeaderEpoch, Millis, NotText, Offset, Order, PartitionIndex, ProducerEpoch, ProducerId, Property, Protection, Secret,
    Sharded, TopicId, TopicName, TopicPartition, count, decode_properties, decode_text, escape_for_terminal, escape_json, group_by_topic,
    host_port, in_parallel, is_inert, is_secret, millis, ms_text, parse_properties, printable, printable_message, put_uvarint, put_varint,
    put_varlong, quoted, repair_command, shortened, size, threads_each, unless_secret, utc_time, uvarint_len, varint_len, varlong_len,
    with_causes}; };
const _: () = { use klog::broker::{APIS, Broker, IdentityError, ListenerTlsError, Listeners, Loggers, NodeLinks, ROOT_LOGGER, Right,
    SecuredListener, SelfRefusal, Served, StartError, TakeoverError, TokenError, adopt_id, check_bucket, check_metrics_token, check_self,
    find_takeover, load_certificates, sasl_listeners, takeover_warnings}; };
const _: () = { use klog::client::{AbortCause, Acknowledgement, Acks, ActiveProducer, AddressFamily, Admin, Assignor, BatchChecksum,
    BrokerInfo, ByteString, Bytes, Choice, Client, ClientConfig, ClientError, ClientQuota, ClusterDescription, CommittedOffset, Compression,
    ConfigChange, ConfigEntry, ConfigOp, ConfigOwner, ConfigResource, ConfigSource, ConnectionError, ConsumeError, ConsumedRecord, Consumer,
    ConsumerConfig, Crc32Partitioner, CreatedTopic, DefaultPartitioner, DelegationToken, DeletedTopic, Delivery, Dialer, Ends, Error,
    ErrorClass, ErrorCode, ErrorKind, FeatureDowngrade, FeatureUpdate, Features, FencedProducer, FirstRecord, GroupConfig, GroupConsumer,
    GroupDescription, GroupError, GroupEvent, GroupListing, GroupMember, GroupMetadata, GroupOffsets, GroupProtocol, GroupState, GroupType,
    Header, InvalidTopicName, Isolation, ListedOffset, LogDir, LogDirPartition, MemberAssignment, Millis, NewTopic, OAuthSettings,
    OAuthTokens, OAuthUrl, OffsetRange, OffsetReset, OffsetSpec, OpenTransaction, PartitionChoice, PartitionDescription, Partitioner,
    PartitionerInput, Polled, ProduceError, Producer, ProducerConfig, ProducerRecord, PropertyError, QuorumDescription, QuorumEndpoint,
    QuorumReplica, RandomPartitioner, Reassignment, RecordMetadata, RegisteredBroker, RenewingLogin, ReplicaBatches, ReplicaMove, Role,
    RoundRobinPartitioner, Routed, SaslCredentials, SaslMechanism, ScramUser, Secret, Security, SecurityError, Share, ShareConfig,
    ShareConsumer, ShareOffset, ShareRecord, StartAt, StickyPartitioner, Subscription, TimestampType, Tls, TlsSettings, TlsSource,
    TlsVersion, TopicDescription, TopicId, TopicListing, TopicName, Totals, TransactionDescription, TransactionError, TransactionFilter,
    TransactionListing, TransactionState, TransactionalProducer, Trash, Watermarks, Withheld, assignor, murmur2, parse_bootstrap_servers,
    parse_properties, partitioner_by_name, runtime, shared_properties}; };
const _: () = { use klog::client::assignor::{Assignments, Assignor, Member, Members, Shares, TopicInfo, Topics}; };
const _: () = { use klog::config::{BrokerConfig, BucketUrl, CLIENT_METRICS_KEYS, CORDONED_LOG_DIRS, ClusterConfig, CompressionType,
    ConfigError, ConsumerGroupConfig, DEAD_LETTERS_ENABLED, DEAD_LETTER_COPIES, DEAD_LETTER_TOPIC, DEFAULT_PUSH_INTERVAL_MS, Entry,
    GROUP_KEYS, IgnoredProtections, KAFKA_BROKER_KEYS, KafkaBrokerKey, Key, KeySpec, Kind, Listener, Loaded, MetricsSecurity, QuorumConfig,
    QuotaConfig, REMOTE_STORAGE_ENABLE, RESTORE_FROM, RemoteConfig, ReplicaSelector, SECURITY_KEYS, STANDARD_AUTHORIZER, SecurityConfig,
    SecurityProtocol, ShareGroupConfig, ShareReset, Source, StreamsGroupConfig, TOPIC_KEYS, ThrottledReplicas, TopicConfig, TopicTiering,
    Topology, UNUSED_TOPIC_KEYS, Update, Valid, broker_key, check_dynamic, client_metrics_key, client_patterns, group_key, kafka_broker_key,
    nearest, parse_properties, parse_yaml, topic_key, unused_topic_key}; };
const _: () = { use klog::forensics::{BatchContent, BatchVisibility, CheckpointKind, CodecStats, DirFile, FileKind, Finding, FindingKind,
    Gap, IndexEntries, LogPath, PartitionDir, ReadAheadOptions, SalvageScan, ScanItem, ScannedBatch, SegmentFile, SegmentReader, Segments,
    SizeHistogram, Stats, StopAt, TxnOutcomeReader, TxnOutcomes, UnreadableRecords, decode, header_mismatch, overview, partition_dirs,
    read_content, repair, verify}; };
const _: () = { use klog::forensics::decode::{InternalTopic, Secrets, json, write_control}; };
const _: () = { use klog::forensics::decode::json::{base64, comma, hex, name, number, string}; };
const _: () = { use klog::forensics::overview::{GroupOffset, Groups, Overview, OverviewOptions, PartitionView, TransactionalId}; };
const _: () = { use klog::forensics::repair::{Change, LostOffsets, Options, RepairError, RepairedPartition, repair_in_place, repair_to}; };
const _: () = { use klog::forensics::verify::{DataDir, MISSING_PARTITION, Options, PartitionFiles, PartitionReport, VerifyError,
    bytes_to_verify, check_copy, check_partition, is_damaged_json, partition_from_path, read_text, verify, verify_indexes}; };
const _: () = { use klog::group::{Assignor, AssignorMember, ClassicGroup, ClassicGroupDescription, ClassicGroupRecord, ClassicGroupSettings,
    ClassicGroupState, ClassicMemberDescription, CommittedOffset, CommittedOffsets, Committer, ConsumerGroup, ConsumerGroupDescription,
    ConsumerGroupError, ConsumerGroupRecord, ConsumerGroupSettings, ConsumerGroupState, ConsumerMemberDescription, CoordinatorRecord,
    Effect, Group, Heartbeat, HeartbeatReply, JoinGroup, JoinGroupReply, JoinedMember, LeavingMember, MigrationPolicy, Now, PartitionsById,
    RecordError, ShareGroup, ShareGroupRecord, ShareGroupSettings, ShareHeartbeat, ShareHeartbeatReply, StateChange, StatePartition,
    StoredMember, StreamsGroup, StreamsGroupRecord, SyncGroup, SyncGroupReply, Ticket, Topics, is_blank, merge, protocol, stored, streams};
    };
const _: () = { use klog::group::merge::{GroupCopy, TimedRecord, merge}; };
const _: () = { use klog::group::protocol::{Assignment, CONSUMER, NEWEST, PartitionsByName, Places, ProtocolError, Subscription,
    put_partitions, read_partitions}; };
const _: () = { use klog::group::streams::{ASSIGNOR, CopartitionGroup, Endpoint, EndpointPartitions, InternalTopic, MAX_TASKS, Status,
    StatusCode, StreamsGroup, StreamsGroupDescription, StreamsGroupRecord, StreamsHeartbeat, StreamsHeartbeatReply,
    StreamsMemberDescription, StreamsMemberMetadata, StreamsSettings, Subtopology, Task, TaskOffsets, Tasks, Topology, by_subtopology,
    stored, tasks_of}; };
const _: () = { use klog::http::{Api, ApiRequest, BodyError, Budget, Page, PageRequest, PageSource, Reservation, Server, TlsConfigs}; };
use klog::{auth, base, broker, client, config, for_every_request, forensics, group, http, log, meta, net, os, perf, quorum, quota, raft,
    record, registry, remote, replica, schema, share, simulation, telemetry, testing, txn, wire, zookeeper};
const _: () = { use klog::log::{AbortedTxn, AppendError, AppendInfo, BUCKET_MARK, BatchMetadata, CheckResult, Checkpoint, ChecksumScan,
    CleanError, CleanLimits, CleanPlan, CleanedSegment, CopyError, Damage, Deletion, DeletionReason, DirMetrics, DirtyRange, EndTxn,
    FileBatch, FileCache, FlushPlan, FlushPoint, FollowerAppend, FutureFolder, HeaderScan, IndexEntry, KeyOffsets, LargestTimestamp,
    LeaderEpochs, Log, LogDir, LogDirError, LogOffsets, LogSlice, MetaProperties, MetaPropertiesFile, OffsetEntry, OpenError,
    PartitionFolder, PartitionOffsets, Prefetch, ProducerStateEntry, ProducerStates, RESERVED_BYTES, Read, ReadError, RecoveryReport,
    RecoveryStart, Replacement, ScanError, SeenTruncations, SegmentCheck, SegmentCopy, SnapshotEntry, SnapshotError, SpaceReserve,
    StorageError, TimeEntry, TimedOffset, TrashFolder, TxnIndexEntry, TxnMarker, Upload, Verification, VerificationGuard, file_name,
    file_names, offset_of, partition_of, path_in, read_epochs, read_meta_properties, read_offsets, read_producer_snapshot, snapshot_entries,
    topic_id_in, write_meta_properties, write_offsets, write_producer_snapshot}; };
const _: () = { use klog::log::file_names::{BOOTSTRAP_CHECKPOINT, CLEANED_SUFFIX, CLEANER_CHECKPOINT, CLEAN_SHUTDOWN, COPY_OF,
    DELETED_SUFFIX, DELETE_DIR_SUFFIX, FSYNC_FAILED, FUTURE_DIR_SUFFIX, INDEX_SUFFIX, LEADER_EPOCH_CHECKPOINT, LOCK, LOG_START_CHECKPOINT,
    LOG_SUFFIX, MEMBER, METADATA_COMMITTED, METADATA_SNAPSHOT_SUFFIX, META_PROPERTIES, PARTITION_METADATA, PRODUCER_SNAPSHOT_SUFFIX,
    QUORUM_STATE, RECOVERY_POINT_CHECKPOINT, REGISTERED, REJOINING, REPLICATION_CHECKPOINT, RETIRED, SPACE_RESERVE, STRAY_DIR_SUFFIX,
    SWAP_SUFFIX, TIME_INDEX_SUFFIX, TMP_SUFFIX, TXN_INDEX_SUFFIX, ZOOKEEPER_META_PROPERTIES, file_name, offset_of, path_in}; };
const _: () = { use klog::meta::{AclCommand, Answer, BROKER_FEATURES, BrokerChange, CHANGEABLE_VOTERS, CLAIMED_FEATURES, ClusterAnswer,
    ClusterCommand, Command, ConfigOp, ConfigResource, ConfigScope, DirLoad, FEATURES, FeatureChange, Fork, GROUP_RESOURCE, GROUP_VERSION,
    GROUP_VERSION_FEATURE, Generation, Image, Joining, MAX_CONFIG_BYTES, MAX_NEW_PARTITIONS, METADATA_VERSION, METADATA_VERSION_FEATURE,
    MetadataRecord, MorePartitions, NewToken, NewTopic, OLDEST_METADATA_VERSION, PROBE_MARK, RESERVATION_RACK, RecordError, Refused,
    ReplayError, ReplicaDir, ResourceKind, SHARE_VERSION_FEATURE, STREAMS_VERSION_FEATURE, Sessions, TRANSACTION_VERSION,
    TRANSACTION_VERSION_FEATURE, Tiered, TokenChange, TokenRules, Topic, TopicChanges, TrashCommand, TrashTime, Trashed, UNCLEAN_ELECTIONS,
    allows_unclean, asks_for_probes, change_configs, check_new_topic, claimed_features, cluster_min_isr, effective_config, group_config,
    is_replica_offline, is_token_expired, last_unclean_epoch, proven_epoch, raises_kraft_version, records, remove_newer_fields,
    scram_record, share_group_config, topic_defaults, verifies_transactions}; };
const _: () = { use klog::meta::records::{MetadataRecord, RecordError, cluster, nodes, security, topics}; };
const _: () = { use klog::meta::records::cluster::{AbortTransactionRecord, BeginTransactionRecord, ConfigRecord, EndTransactionRecord,
    FeatureLevelRecord, NoOpRecord, ProducerIdsRecord, ZkMigrationStateRecord}; };
const _: () = { use klog::meta::records::nodes::{BrokerEndpoint, BrokerFeature, BrokerRegistrationChangeRecord, ControllerEndpoint,
    ControllerFeature, FenceBrokerRecord, RegisterBrokerRecord, RegisterControllerRecord, UnfenceBrokerRecord, UnregisterBrokerRecord,
    UnregisterControllerRecord}; };
const _: () = { use klog::meta::records::security::{AccessControlEntryRecord, ClientQuotaRecord, DelegationTokenRecord, EntityData,
    RemoveAccessControlEntryRecord, RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord}; };
const _: () = { use klog::meta::records::topics::{ClearElrRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord};
    };
const _: () = { use klog::net::{AddressFamily, BindError, CertificateDetails, ClientAuth, ClientLogLimiter, ClientRateLimiter, Connection,
    ConnectionCounts, ConnectionError, ConnectionLimits, ConnectionPermit, ConnectionSettings, Credential, CredentialSource,
    DescriptorLimits, Dialer, FileSending, Frame, FrameError, FrameLimits, HandshakeError, HttpAnswer, HttpError, HttpPool, HttpRequest,
    HttpUrl, KerberosExchange, KerberosLogin, KerberosStep, KeysError, LimitReached, Link, Listener, ListenerName, ListenerTls,
    ListenerTlsSettings, LogRateLimiter, MemoryPool, OAuthSettings, OAuthTokens, OAuthUrl, PendingResponse, PoolError, PooledBytes,
    RenewingLogin, RequestConnection, SUSPECT_AFTER, Security, SecurityError, Tls, TlsSettings, TlsSource, TlsVersion, TokenEndpoint,
    TunnelFault, extensions_of, is_local_host, is_machine_gone, raise_descriptor_limit, read_file, read_keys, read_private_key,
    split_descriptors, take_turn, tls_of_issuer, token_of, xml_text}; };
const _: () = { use klog::os::{Chunk, Clock, Deadline, Disk, DiskFile, Entropy, Entry, FileSlice, FileSystem, FolderLock, LockError, Map,
    OpenMode, Os, READ_AHEAD, RealDisk, Space, StopSignal, Tasks, event_loops, own_file, platform, sim, steady_ms, with_alarm, within}; };
const _: () = { use klog::os::event_loops::{LoopMutex, Seat, aside, enable, highest_load}; };
const _: () = { use klog::os::platform::{IS_LINUX, Timer, abstract_socket, disable_huge_pages, has_unread, host_name, ignores_hangup,
    limit_unacknowledged, limit_unsent, lower_thread_priority, proc_path, read_proc, restore_huge_pages, send_file}; };
const _: () = { use klog::os::sim::{Faults, Latency, LostPages, NameOrder, Rng, SimClock, SimDisk, SimEntropy, SimOs, evict}; };
const _: () = { use klog::perf::{AckServer, ConsumeLoad, Counts, EndToEndLoad, Failure, Histogram, Interval, IntervalLog, Payload, Point,
    ProduceLoad, Run, RunLength, SendRate, Summary, consume, consume_shared, end_to_end, produce}; };
const _: () = { use klog::quorum::{ApplyError, Arrival, CONTROLLERS, ControllerError, ControllerLink, ControllerRequest, ControllerStore,
    FirstUsersError, Heard, JoinError, JoinLinks, JoinableCluster, KnownNode, METADATA_TOPIC, Memory, MetadataStore, NewNode, NodeFacts,
    Observer, ObserverSettings, QuorumSettings, QuorumView, ReplicaView, SnapshotError, SnapshotId, StartError, Status, SubmitError,
    Submitted, Surveyed, Survivor, SurvivorError, add_first_users, copy_of, find_cluster, find_cluster_id, format, format_with,
    has_no_metadata, is_rejoining, metadata_partition, set_copy_of, survey, survey_as_active}; };
const _: () = { use klog::quota::{ClientLimit, EntityType, InvalidEntity, Part, QuotaEntity, QuotaKey, QuotaLimits, SampledRate,
    TokenBucket, Windows}; };
const _: () = { use klog::raft::{Address, AppendedBatch, Body, Caller, Chunk, Effect, ElectionState, Endpoints, Failure, Fetch,
    FetchSnapshot, Fetched, Input, KRAFT_VERSION, KRAFT_VERSIONS, Leader, LogEnd, LogSummary, NodeId, QuorumApi, QuorumIdentity,
    QuorumStateError, Raft, Read, Replica, ReplicaKey, Request, RequestId, Response, Role, Settings, Status, Stored, Vote, VoterHistory,
    VoterSet}; };
const _: () = { use klog::record::{AnyBatch, AnyBatches, AnyRecords, Attributes, Batch, BatchBuilder, BatchError, BatchHeader, BatchOptions,
    BatchProducer, Batches, BuildError, Checked, Checksum, Codec, CompressError, DecompressError, FilterError, FilterOptions, FilteredBatch,
    HEADER_LEN, Header, InvalidBatch, Limits, MAX_DECOMPRESSED_BYTES, PREFIX_LEN, Prefix, ReadAnyError, ReadRecordsError, RecompressError,
    Record, RecordFault, RecordIter, RejectReason, RejectedRecords, Scratch, Stamp, TimestampType, check_crc, codec, control,
    filter_records, layout, legacy, recompress, records, set_delete_horizon, split_any, split_batches, split_fetched, validate_produced,
    without_records}; };
const _: () = { use klog::record::codec::{Codec, CompressError, DecompressError, MAX_DECOMPRESSED_BYTES, compress, decompress,
    decompress_legacy}; };
const _: () = { use klog::record::control::{ControlError, ControlRecord, DirectoryId, LeaderChange, Voter}; };
const _: () = { use klog::record::layout::{ATTRIBUTES_AT, BASE_OFFSET_AT, BASE_SEQUENCE_AT, BASE_TIMESTAMP_AT, CRC_AT, HEADER_LEN,
    LAST_OFFSET_DELTA_AT, LEADER_EPOCH_AT, LEGACY_CRC_AT, LENGTH_AT, LOG_OVERHEAD, MAGIC_AT, MAX_TIMESTAMP_AT, PREFIX_LEN,
    PRODUCER_EPOCH_AT, PRODUCER_ID_AT, RECORD_COUNT_AT}; };
const _: () = { use klog::record::legacy::{LegacyBatch, LegacyBatches, LegacyError, LegacyRecords, split}; };
const _: () = { use klog::registry::{Definition, Level, MAX_RECORD_BYTES, Mode, Reference, Registry, State, Store, StoreError, TOPIC,
    TopicEnd, api, client, context_of, qualified, records}; };
const _: () = { use klog::registry::api::{ApiError, Body, Outcome, Request, Resource, Rights, answer, answer_within}; };
const _: () = { use klog::registry::client::{Obstacle, Registered, RegistryClient, RegistryError, Settings, SettingsError, Takeover,
    VersionChoice, is_property, is_supported, tls_property}; };
const _: () = { use klog::registry::records::{Change, VersionValue}; };
const _: () = { use klog::remote::{Archive, ArchiveRules, BLOCK_BYTES, BlockInfo, Branch, BucketDisk, Claim, Condition, Entry, Limits,
    Lineage, Listing, LocalLog, Manifest, Object, Pages, Pending, Reader, Rebuild, Recall, RecallError, RemoteBatches, RemoteError,
    RemoteFolder, Retention, Sabotage, SegmentIndex, Store, Stray, Token, Version, View, bucket_id, catalog, verify_segment, write_segment};
    };
const _: () = { use klog::remote::bucket_id::{find_or_write, require}; };
const _: () = { use klog::remote::catalog::{Catalog, ClusterDocument, FoundTopic, GroupOffset, TopicDocument, cluster_folder, load_offsets,
    offset_copies, store_offsets, topic_folder}; };
const _: () = { use klog::replica::{AppendError, Applied, ApplyError, Assignment, Cause, Compared, Comparison, CopyStep, Fate,
    FetchPosition, Followers, FutureReplica, IsrAnswer, IsrChange, Leader, LeaderData, LogBounds, NotAReplica, Reader, Replica,
    ReplicaFetch, ReplicationLimits, ReplicationQuota, Role, Standing, Transition, Unopened, check_epoch}; };
const _: () = { use klog::schema::{Format, Import, Incompatibility, InvalidSchema, Mismatch, Schema, StepBudget, framing, imported_paths,
    json, limits}; };
const _: () = { use klog::schema::framing::{Guid, KEY_HEADER, NUMERIC_KEY_BYTES, SchemaId, VALUE_HEADER, prefix, split_header, split_prefix,
    take_message_path}; };
const _: () = { use klog::schema::json::{append_compact, checked, count_signs, without_comments}; };
const _: () = { use klog::schema::limits::{BYTES_PER_STEP, MAX_BRACES, MAX_COMPARISONS, MAX_DECODED_BYTES, MAX_DEPTH, MAX_IMPORTS,
    MAX_IMPORT_DEPTH, MAX_NAME_BYTES, MAX_REASONS, MAX_REQUEST_STEPS, MAX_SCHEMA_BYTES, MAX_TOTAL_BYTES}; };
const _: () = { use klog::share::{AckRange, AckType, Acquired, DeadLetters, Delivery, DeliveryRules, Demand, LogBatch, ShareKey, ShareState,
    StateRange, StateRecord, StateRecordError, StateUpdate, ack_ranges, stored}; };
const _: () = { use klog::simulation::{Counts, Finding, Network, NodeId, Quality, Report, Simulation, Subject, Trace, log, raft, remote}; };
const _: () = { use klog::simulation::log::{FOLDER, Running, StartError, StoredBatch, TOPIC_ID, World, batches, failed, partition, read}; };
const _: () = { use klog::simulation::log::batches::{Produced, random, transactional}; };
const _: () = { use klog::simulation::raft::{Invariant, Sabotage, Settings, Violation, World}; };
const _: () = { use klog::simulation::remote::{Sabotage, World}; };
const _: () = { use klog::telemetry::{ClientInstance, Sample, Series, Subscription, Telemetry, TelemetryCounts}; };
const _: () = { use klog::testing::{Broker}; };
const _: () = { use klog::txn::{EndDecision, EndRequest, InitDecision, InitRequest, ProducerIdAndEpoch, RecordError, Rejection, Transaction,
    TxnState, TxnVersion, decode, encode, stored, tombstone}; };
const _: () = { use klog::wire::{Api, DecodeError, EncodeError, Encoder, Fault, Field, Fields, GetError, Input, LocatedFault, Nullable,
    Piece, PutError, Records, Request, RequestHeader, Schema, SecretBytes, StoredRecord, Type, UnknownTags, Uuid, Value, Versions, Wire,
    add_offsets_to_txn, add_partitions_to_txn, add_raft_voter, allocate_producer_ids, alter_client_quotas, alter_configs, alter_partition,
    alter_partition_reassignments, alter_replica_log_dirs, alter_share_group_offsets, alter_user_scram_credentials, api_versions,
    assign_replicas_to_dirs, begin_quorum_epoch, broker_heartbeat, broker_registration, consumer_group_describe, consumer_group_heartbeat,
    controller_registration, create_acls, create_delegation_token, create_partitions, create_topics, decode_client_id,
    decode_response_header, default_of, delete_acls, delete_groups, delete_records, delete_share_group_offsets, delete_share_group_state,
    delete_topics, describe_acls, describe_client_quotas, describe_cluster, describe_configs, describe_delegation_token, describe_groups,
    describe_log_dirs, describe_producers, describe_quorum, describe_share_group_offsets, describe_topic_partitions, describe_transactions,
    describe_user_scram_credentials, elect_leaders, encode_request_header, encode_response_header, end_quorum_epoch, end_txn, envelope,
    expire_delegation_token, fetch, fetch_snapshot, field, find_coordinator, flag_of, get_telemetry_subscriptions, heartbeat,
    incremental_alter_configs, init_producer_id, initialize_share_group_state, join_group, leave_group, list_config_resources, list_groups,
    list_offsets, list_partition_reassignments, list_transactions, macros, message, metadata, offset_commit, offset_delete, offset_fetch,
    offset_for_leader_epoch, produce, push_telemetry, read_share_group_state, read_share_group_state_summary, remove_raft_voter,
    renew_delegation_token, sasl_authenticate, sasl_handshake, share_acknowledge, share_fetch, share_group_describe, share_group_heartbeat,
    streams_group_describe, streams_group_heartbeat, streams_group_topology_description_update, sync_group, tag_of, tags, text_of,
    txn_offset_commit, unregister_broker, unregister_controller, update_features, update_raft_voter, versions, vote,
    write_share_group_state, write_txn_markers}; };
const _: () = { use klog::wire::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse}; };
const _: () = { use klog::wire::add_partitions_to_txn::{AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse, AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction}; };
const _: () = { use klog::wire::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse, Listener}; };
const _: () = { use klog::wire::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse}; };
const _: () = { use klog::wire::alter_client_quotas::{AlterClientQuotasRequest, AlterClientQuotasResponse, EntityData, EntryData, OpData,
    response}; };
const _: () = { use klog::wire::alter_client_quotas::response::{AlterClientQuotasResponse, EntryData}; };
const _: () = { use klog::wire::alter_configs::{AlterConfigsRequest, AlterConfigsResource, AlterConfigsResourceResponse,
    AlterConfigsResponse, AlterableConfig}; };
const _: () = { use klog::wire::alter_partition::{AlterPartitionRequest, AlterPartitionResponse, BrokerState, PartitionData, TopicData,
    request}; };
const _: () = { use klog::wire::alter_partition::request::{PartitionData, TopicData}; };
const _: () = { use klog::wire::alter_partition_reassignments::{AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ReassignablePartition, ReassignablePartitionResponse, ReassignableTopic, ReassignableTopicResponse}; };
const _: () = { use klog::wire::alter_replica_log_dirs::{AlterReplicaLogDir, AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopic,
    AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse}; };
const _: () = { use klog::wire::alter_share_group_offsets::{AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic, AlterShareGroupOffsetsResponse, AlterShareGroupOffsetsResponsePartition,
    AlterShareGroupOffsetsResponseTopic}; };
const _: () = { use klog::wire::alter_user_scram_credentials::{AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult, ScramCredentialDeletion, ScramCredentialUpsertion}; };
const _: () = { use klog::wire::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey,
    SupportedFeatureKey}; };
const _: () = { use klog::wire::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, DirectoryData,
    PartitionData, TopicData, request}; };
const _: () = { use klog::wire::assign_replicas_to_dirs::request::{DirectoryData, PartitionData, TopicData}; };
const _: () = { use klog::wire::begin_quorum_epoch::{BeginQuorumEpochRequest, BeginQuorumEpochResponse, LeaderEndpoint, NodeEndpoint,
    PartitionData, TopicData, request}; };
const _: () = { use klog::wire::begin_quorum_epoch::request::{PartitionData, TopicData}; };
const _: () = { use klog::wire::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse}; };
const _: () = { use klog::wire::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse, Feature, Listener}; };
const _: () = { use klog::wire::consumer_group_describe::{Assignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
    DescribedGroup, Member, TopicPartitions}; };
const _: () = { use klog::wire::consumer_group_heartbeat::{Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    TopicPartitions}; };
const _: () = { use klog::wire::controller_registration::{ControllerRegistrationRequest, ControllerRegistrationResponse, Feature, Listener};
    };
const _: () = { use klog::wire::create_acls::{AclCreation, AclCreationResult, CreateAclsRequest, CreateAclsResponse}; };
const _: () = { use klog::wire::create_delegation_token::{CreatableRenewers, CreateDelegationTokenRequest, CreateDelegationTokenResponse};
    };
const _: () = { use klog::wire::create_partitions::{CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsResponse,
    CreatePartitionsTopic, CreatePartitionsTopicResult}; };
const _: () = { use klog::wire::create_topics::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatableTopicConfigs,
    CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse}; };
const _: () = { use klog::wire::delete_acls::{DeleteAclsFilter, DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest,
    DeleteAclsResponse}; };
const _: () = { use klog::wire::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse}; };
const _: () = { use klog::wire::delete_records::{DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest,
    DeleteRecordsResponse, DeleteRecordsTopic, DeleteRecordsTopicResult}; };
const _: () = { use klog::wire::delete_share_group_offsets::{DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
    DeleteShareGroupOffsetsResponse, DeleteShareGroupOffsetsResponseTopic}; };
const _: () = { use klog::wire::delete_share_group_state::{DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, DeleteStateData,
    DeleteStateResult, PartitionData, PartitionResult}; };
const _: () = { use klog::wire::delete_topics::{DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse}; };
const _: () = { use klog::wire::describe_acls::{AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse}; };
const _: () = { use klog::wire::describe_client_quotas::{ComponentData, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    EntityData, EntryData, ValueData}; };
const _: () = { use klog::wire::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse}; };
const _: () = { use klog::wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym}; };
const _: () = { use klog::wire::describe_delegation_token::{DescribeDelegationTokenOwner, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, DescribedDelegationToken, DescribedDelegationTokenRenewer}; };
const _: () = { use klog::wire::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup, DescribedGroupMember}; };
const _: () = { use klog::wire::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest,
    DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic}; };
const _: () = { use klog::wire::describe_producers::{DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState,
    TopicRequest, TopicResponse}; };
const _: () = { use klog::wire::describe_quorum::{DescribeQuorumRequest, DescribeQuorumResponse, Listener, Node, PartitionData,
    ReplicaState, TopicData, request}; };
const _: () = { use klog::wire::describe_quorum::request::{PartitionData, TopicData}; };
const _: () = { use klog::wire::describe_share_group_offsets::{DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic, DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponseGroup,
    DescribeShareGroupOffsetsResponsePartition, DescribeShareGroupOffsetsResponseTopic}; };
const _: () = { use klog::wire::describe_topic_partitions::{Cursor, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic, TopicRequest}; };
const _: () = { use klog::wire::describe_transactions::{DescribeTransactionsRequest, DescribeTransactionsResponse, TopicData,
    TransactionState}; };
const _: () = { use klog::wire::describe_user_scram_credentials::{CredentialInfo, DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse, DescribeUserScramCredentialsResult, UserName}; };
const _: () = { use klog::wire::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
    TopicPartitions}; };
const _: () = { use klog::wire::end_quorum_epoch::{EndQuorumEpochRequest, EndQuorumEpochResponse, LeaderEndpoint, NodeEndpoint,
    PartitionData, TopicData, request}; };
const _: () = { use klog::wire::end_quorum_epoch::request::{PartitionData, ReplicaInfo, TopicData}; };
const _: () = { use klog::wire::end_txn::{EndTxnRequest, EndTxnResponse}; };
const _: () = { use klog::wire::envelope::{EnvelopeRequest, EnvelopeResponse}; };
const _: () = { use klog::wire::expire_delegation_token::{ExpireDelegationTokenRequest, ExpireDelegationTokenResponse}; };
const _: () = { use klog::wire::fetch::{AbortedTransaction, EpochEndOffset, FetchPartition, FetchRequest, FetchResponse, FetchTopic,
    FetchableTopicResponse, ForgottenTopic, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ReplicaState, SnapshotId}; };
const _: () = { use klog::wire::fetch_snapshot::{FetchSnapshotRequest, FetchSnapshotResponse, LeaderIdAndEpoch, NodeEndpoint,
    PartitionSnapshot, SnapshotId, TopicSnapshot, request}; };
const _: () = { use klog::wire::fetch_snapshot::request::{PartitionSnapshot, SnapshotId, TopicSnapshot}; };
const _: () = { use klog::wire::field::{get, get_tagged, put}; };
const _: () = { use klog::wire::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse}; };
const _: () = { use klog::wire::get_telemetry_subscriptions::{GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse}; };
const _: () = { use klog::wire::heartbeat::{HeartbeatRequest, HeartbeatResponse}; };
const _: () = { use klog::wire::incremental_alter_configs::{AlterConfigsResource, AlterConfigsResourceResponse, AlterableConfig,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse}; };
const _: () = { use klog::wire::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse}; };
const _: () = { use klog::wire::initialize_share_group_state::{InitializeShareGroupStateRequest, InitializeShareGroupStateResponse,
    InitializeStateData, InitializeStateResult, PartitionData, PartitionResult}; };
const _: () = { use klog::wire::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse, JoinGroupResponseMember}; };
const _: () = { use klog::wire::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberIdentity, MemberResponse}; };
const _: () = { use klog::wire::list_config_resources::{ConfigResource, ListConfigResourcesRequest, ListConfigResourcesResponse}; };
const _: () = { use klog::wire::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup}; };
const _: () = { use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse}; };
const _: () = { use klog::wire::list_partition_reassignments::{ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    ListPartitionReassignmentsTopics, OngoingPartitionReassignment, OngoingTopicReassignment}; };
const _: () = { use klog::wire::list_transactions::{ListTransactionsRequest, ListTransactionsResponse, TransactionState}; };
const _: () = { use klog::wire::macros::{ErrorCode, index_of}; };
const _: () = { use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic}; };
const _: () = { use klog::wire::offset_commit::{OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic}; };
const _: () = { use klog::wire::offset_delete::{OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
    OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic}; };
const _: () = { use klog::wire::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic,
    OffsetFetchRequestTopics, OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics}; };
const _: () = { use klog::wire::offset_for_leader_epoch::{EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopic, OffsetForLeaderTopicResult}; };
const _: () = { use klog::wire::produce::{BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceData,
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData, TopicProduceResponse}; };
const _: () = { use klog::wire::push_telemetry::{PushTelemetryRequest, PushTelemetryResponse}; };
const _: () = { use klog::wire::read_share_group_state::{PartitionData, PartitionResult, ReadShareGroupStateRequest,
    ReadShareGroupStateResponse, ReadStateData, ReadStateResult, StateBatch}; };
const _: () = { use klog::wire::read_share_group_state_summary::{PartitionData, PartitionResult, ReadShareGroupStateSummaryRequest,
    ReadShareGroupStateSummaryResponse, ReadStateSummaryData, ReadStateSummaryResult}; };
const _: () = { use klog::wire::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse}; };
const _: () = { use klog::wire::renew_delegation_token::{RenewDelegationTokenRequest, RenewDelegationTokenResponse}; };
const _: () = { use klog::wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse}; };
const _: () = { use klog::wire::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse}; };
const _: () = { use klog::wire::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, LeaderIdAndEpoch,
    NodeEndpoint, PartitionData, ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareAcknowledgeTopicResponse}; };
const _: () = { use klog::wire::share_fetch::{AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, ForgottenTopic,
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchRequest, ShareFetchResponse, ShareFetchableTopicResponse}; };
const _: () = { use klog::wire::share_group_describe::{Assignment, DescribedGroup, Member, ShareGroupDescribeRequest,
    ShareGroupDescribeResponse, TopicPartitions}; };
const _: () = { use klog::wire::share_group_heartbeat::{Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    TopicPartitions}; };
const _: () = { use klog::wire::streams_group_describe::{Assignment, DescribedGroup, Endpoint, KeyValue, Member,
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, Subtopology, TaskIds, TaskOffset, TopicInfo, Topology, TopologyDescription,
    TopologyDescriptionGlobalStore, TopologyDescriptionNode, TopologyDescriptionSubtopology}; };
const _: () = { use klog::wire::streams_group_heartbeat::{CopartitionGroup, Endpoint, EndpointToPartitions, KeyValue, Status,
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Subtopology, TaskIds, TaskOffset, TopicInfo, TopicPartition, Topology}; };
const _: () = { use klog::wire::streams_group_topology_description_update::{StreamsGroupTopologyDescriptionUpdateRequest,
    StreamsGroupTopologyDescriptionUpdateResponse, TopologyDescription, TopologyDescriptionGlobalStore, TopologyDescriptionNode,
    TopologyDescriptionSubtopology}; };
const _: () = { use klog::wire::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment, SyncGroupResponse}; };
const _: () = { use klog::wire::tags::{TagReader, TagWriter, UnknownTags, keep}; };
const _: () = { use klog::wire::txn_offset_commit::{TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic}; };
const _: () = { use klog::wire::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse}; };
const _: () = { use klog::wire::unregister_controller::{UnregisterControllerRequest, UnregisterControllerResponse}; };
const _: () = { use klog::wire::update_features::{FeatureUpdateKey, UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse};
    };
const _: () = { use klog::wire::update_raft_voter::{CurrentLeader, KRaftVersionFeature, Listener, UpdateRaftVoterRequest,
    UpdateRaftVoterResponse}; };
const _: () = { use klog::wire::vote::{NodeEndpoint, PartitionData, TopicData, VoteRequest, VoteResponse, request}; };
const _: () = { use klog::wire::vote::request::{PartitionData, TopicData}; };
const _: () = { use klog::wire::write_share_group_state::{PartitionData, PartitionResult, StateBatch, WriteShareGroupStateRequest,
    WriteShareGroupStateResponse, WriteStateData, WriteStateResult}; };
const _: () = { use klog::wire::write_txn_markers::{WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse}; };
const _: () = { use klog::zookeeper::{CallError, Ensemble, InvalidZnode, OldCluster, Projection, ProjectionError, Znode, Znodes,
    ZooKeeperError, read}; };

const _: () = { // auth::Acl (struct)
    fn _fields(it: auth::Acl) {
        let auth::Acl { resource, pattern, name, principal, host, operation, permission } = it;
        is::<auth::ResourceType>(resource);
        is::<auth::PatternType>(pattern);
        is::<client::ByteString>(name);
        is::<auth::Principal>(principal);
        is::<client::ByteString>(host);
        is::<auth::Operation>(operation);
        is::<auth::Permission>(permission);
    }
    fn covers(it: &auth::Acl, wanted: auth::Operation) -> bool { <auth::Acl>::covers(it, wanted) }
    fn matches_name(it: &auth::Acl, name: &str) -> bool { <auth::Acl>::matches_name(it, name) }
    fn target(it: &auth::Acl) -> String { <auth::Acl>::target(it) }
    fn _traits_0(it: auth::Acl) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::AclFilter (struct)
    fn _fields(it: auth::AclFilter) {
        let auth::AclFilter { resource, pattern, name, principal, host, operation, permission } = it;
        is::<Option<auth::ResourceType>>(resource);
        is::<auth::PatternFilter>(pattern);
        is::<Option<client::ByteString>>(name);
        is::<Option<client::ByteString>>(principal);
        is::<Option<client::ByteString>>(host);
        is::<Option<auth::Operation>>(operation);
        is::<Option<auth::Permission>>(permission);
    }
    fn matches(it: &auth::AclFilter, acl: &auth::Acl) -> bool { <auth::AclFilter>::matches(it, acl) }
    fn _traits_0(it: auth::AclFilter) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::JaasLogin (struct)
    fn _fields(it: auth::JaasLogin) {
        let auth::JaasLogin { module, .. } = it;
        is::<auth::LoginModule>(module);
    }
    fn options<'it>(it: &'it auth::JaasLogin) -> impl Iterator<Item = (&'it str, &'it client::Secret)> { <auth::JaasLogin>::options(it) }
    fn option<'it>(it: &'it auth::JaasLogin, name: &str) -> Option<&'it client::Secret> { <auth::JaasLogin>::option(it, name) }
    fn _traits_0(it: auth::JaasLogin) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::LoginModule (enum)
    fn _variants(it: auth::LoginModule) { match it {
        auth::LoginModule::Plain => { }
        auth::LoginModule::Scram => { }
        auth::LoginModule::OAuthBearer => { }
        auth::LoginModule::Kerberos => { }
        auth::LoginModule::AwsIam => { }
    } }
    fn _traits_0(it: auth::LoginModule) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::Operation (enum)
    fn _variants(it: auth::Operation) { match it {
        auth::Operation::All => { }
        auth::Operation::Read => { }
        auth::Operation::Write => { }
        auth::Operation::Create => { }
        auth::Operation::Delete => { }
        auth::Operation::Alter => { }
        auth::Operation::Describe => { }
        auth::Operation::ClusterAction => { }
        auth::Operation::DescribeConfigs => { }
        auth::Operation::AlterConfigs => { }
        auth::Operation::IdempotentWrite => { }
        auth::Operation::CreateTokens => { }
        auth::Operation::DescribeTokens => { }
        auth::Operation::TwoPhaseCommit => { }
    } }
    fn ALL() { is::<&[auth::Operation]>(<auth::Operation>::ALL); }
    fn from_wire(code: i8) -> Option<auth::Operation> { <auth::Operation>::from_wire(code) }
    fn to_wire(it: auth::Operation) -> i8 { <auth::Operation>::to_wire(it) }
    const fn word(it: auth::Operation) -> &'static str { <auth::Operation>::word(it) }
    fn parse(text: &str) -> Option<auth::Operation> { <auth::Operation>::parse(text) }
    fn implies(it: auth::Operation, wanted: auth::Operation) -> bool { <auth::Operation>::implies(it, wanted) }
    fn _traits_0(it: auth::Operation) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::PatternFilter (enum)
    fn _variants(it: auth::PatternFilter) { match it {
        auth::PatternFilter::Any => { }
        auth::PatternFilter::Match => { }
        auth::PatternFilter::Only(_0) => { is::<auth::PatternType>(_0); }
    } }
    fn from_wire(code: i8) -> Option<auth::PatternFilter> { <auth::PatternFilter>::from_wire(code) }
    fn _traits_0(it: auth::PatternFilter) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::PatternType (enum)
    fn _variants(it: auth::PatternType) { match it {
        auth::PatternType::Literal => { }
        auth::PatternType::Prefixed => { }
    } }
    fn ALL() { is::<&[auth::PatternType]>(<auth::PatternType>::ALL); }
    fn from_wire(code: i8) -> Option<auth::PatternType> { <auth::PatternType>::from_wire(code) }
    fn to_wire(it: auth::PatternType) -> i8 { <auth::PatternType>::to_wire(it) }
    const fn word(it: auth::PatternType) -> &'static str { <auth::PatternType>::word(it) }
    fn parse(text: &str) -> Option<auth::PatternType> { <auth::PatternType>::parse(text) }
    fn _traits_0(it: auth::PatternType) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::Permission (enum)
    fn _variants(it: auth::Permission) { match it {
        auth::Permission::Deny => { }
        auth::Permission::Allow => { }
    } }
    fn ALL() { is::<&[auth::Permission]>(<auth::Permission>::ALL); }
    fn from_wire(code: i8) -> Option<auth::Permission> { <auth::Permission>::from_wire(code) }
    fn to_wire(it: auth::Permission) -> i8 { <auth::Permission>::to_wire(it) }
    const fn word(it: auth::Permission) -> &'static str { <auth::Permission>::word(it) }
    fn parse(text: &str) -> Option<auth::Permission> { <auth::Permission>::parse(text) }
    fn _traits_0(it: auth::Permission) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::Principal (struct)
    fn _fields(it: auth::Principal) {
        let auth::Principal { kind, name } = it;
        is::<client::ByteString>(kind);
        is::<client::ByteString>(name);
    }
    fn ANONYMOUS() { is::<auth::Principal>(<auth::Principal>::ANONYMOUS); }
    fn user(name: impl Into<client::ByteString>) -> auth::Principal { <auth::Principal>::user(name) }
    fn parse(text: &str) -> Option<auth::Principal> { <auth::Principal>::parse(text) }
    fn mismatch(it: &auth::Principal) -> Option<String> { <auth::Principal>::mismatch(it) }
    fn to_forwarded(it: &auth::Principal, by_token: bool) -> client::Bytes { <auth::Principal>::to_forwarded(it, by_token) }
    fn from_forwarded(bytes: client::Bytes) -> Option<(auth::Principal, bool)> { <auth::Principal>::from_forwarded(bytes) }
    fn _traits_0(it: auth::Principal) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::ResourceType (enum)
    fn _variants(it: auth::ResourceType) { match it {
        auth::ResourceType::Topic => { }
        auth::ResourceType::Group => { }
        auth::ResourceType::Cluster => { }
        auth::ResourceType::TransactionalId => { }
        auth::ResourceType::DelegationToken => { }
        auth::ResourceType::User => { }
    } }
    fn ALL() { is::<&[auth::ResourceType]>(<auth::ResourceType>::ALL); }
    fn from_wire(code: i8) -> Option<auth::ResourceType> { <auth::ResourceType>::from_wire(code) }
    fn to_wire(it: auth::ResourceType) -> i8 { <auth::ResourceType>::to_wire(it) }
    const fn word(it: auth::ResourceType) -> &'static str { <auth::ResourceType>::word(it) }
    fn parse(text: &str) -> Option<auth::ResourceType> { <auth::ResourceType>::parse(text) }
    fn _traits_0(it: auth::ResourceType) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // auth::SaslError (enum)
    fn _variants(it: auth::SaslError) { match it {
        auth::SaslError::WrongServer => { }
        auth::SaslError::Refused(_0) => { is::<String>(_0); }
        auth::SaslError::BadToken(_0) => { is::<&'static str>(_0); }
    } }
    fn _traits_0(it: auth::SaslError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // base::BrokerId (struct)
    fn ZERO() { is::<base::BrokerId>(<base::BrokerId>::ZERO); }
    const fn new(raw: i32) -> base::BrokerId { <base::BrokerId>::new(raw) }
    fn from_wire(raw: i32) -> Option<base::BrokerId> { <base::BrokerId>::from_wire(raw) }
    const fn get(it: base::BrokerId) -> i32 { <base::BrokerId>::get(it) }
    fn _traits_0(it: base::BrokerId) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // base::CursorError (enum)
    fn _variants(it: base::CursorError) { match it {
        base::CursorError::Short { wanted, left } => { is::<usize>(wanted); is::<usize>(left); }
        base::CursorError::Overlong { max } => { is::<usize>(max); }
    } }
    fn _traits_0(it: base::CursorError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // base::LeaderEpoch (struct)
    fn ZERO() { is::<base::LeaderEpoch>(<base::LeaderEpoch>::ZERO); }
    const fn new(raw: i32) -> base::LeaderEpoch { <base::LeaderEpoch>::new(raw) }
    fn from_wire(raw: i32) -> Option<base::LeaderEpoch> { <base::LeaderEpoch>::from_wire(raw) }
    const fn get(it: base::LeaderEpoch) -> i32 { <base::LeaderEpoch>::get(it) }
    fn _traits_0(it: base::LeaderEpoch) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // base::Offset (struct)
    fn ZERO() { is::<base::Offset>(<base::Offset>::ZERO); }
    const fn new(raw: i64) -> base::Offset { <base::Offset>::new(raw) }
    fn from_wire(raw: i64) -> Option<base::Offset> { <base::Offset>::from_wire(raw) }
    const fn get(it: base::Offset) -> i64 { <base::Offset>::get(it) }
    fn plus(it: base::Offset, count: i64) -> base::Offset { <base::Offset>::plus(it, count) }
    fn _traits_0(it: base::Offset) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // base::ProducerId (struct)
    fn ZERO() { is::<base::ProducerId>(<base::ProducerId>::ZERO); }
    const fn new(raw: i64) -> base::ProducerId { <base::ProducerId>::new(raw) }
    fn from_wire(raw: i64) -> Option<base::ProducerId> { <base::ProducerId>::from_wire(raw) }
    const fn get(it: base::ProducerId) -> i64 { <base::ProducerId>::get(it) }
    fn _traits_0(it: base::ProducerId) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // broker::Broker (struct)
    fn start(config: config::BrokerConfig, os: os::Os, loggers: broker::Loggers) -> impl Future<Output = Result<broker::Broker, broker::StartError>> + Send { <broker::Broker>::start(config, os, loggers) }
    fn local_addrs<'it>(it: &'it broker::Broker) -> &'it [std::net::SocketAddr] { <broker::Broker>::local_addrs(it) }
    fn metrics_addr(it: &broker::Broker) -> Option<std::net::SocketAddr> { <broker::Broker>::metrics_addr(it) }
    fn node_id(it: &broker::Broker) -> i32 { <broker::Broker>::node_id(it) }
    fn expelled(it: &broker::Broker) -> impl Future<Output = broker::StartError> + Send { <broker::Broker>::expelled(it) }
    fn disks_failed(it: &broker::Broker) -> impl Future<Output = ()> + Send { <broker::Broker>::disks_failed(it) }
    fn shutdown(it: broker::Broker) -> impl Future<Output = Result<(), log::StorageError>> + Send { <broker::Broker>::shutdown(it) }
    fn shutdown_with_cluster(it: broker::Broker) -> impl Future<Output = Result<(), log::StorageError>> + Send { <broker::Broker>::shutdown_with_cluster(it) }
    fn _traits_0(it: broker::Broker) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // broker::IdentityError (enum)
    fn _variants(it: broker::IdentityError) { match it {
        broker::IdentityError::Called { folder, by, cluster_id } => { is::<std::path::PathBuf>(folder); is::<i32>(by); is::<String>(cluster_id); }
        broker::IdentityError::NoListener(_0) => { is::<String>(_0); }
        broker::IdentityError::OtherCluster { folder, own, address, other } => { is::<std::path::PathBuf>(folder); is::<String>(own); is::<String>(address); is::<String>(other); }
        broker::IdentityError::Unknown { folder, partitions, memory } => { is::<std::path::PathBuf>(folder); is::<usize>(partitions); is::<Option<std::path::PathBuf>>(memory); }
        broker::IdentityError::Retired { folder, reason, mark } => { is::<std::path::PathBuf>(folder); is::<String>(reason); is::<std::path::PathBuf>(mark); }
        broker::IdentityError::OtherBranch { folder, other } => { is::<std::path::PathBuf>(folder); is::<String>(other); }
    } }
    fn _traits_0(it: broker::IdentityError) -> impl Clone + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: broker::StartError) -> impl From<broker::IdentityError> { it }
};

const _: () = { // broker::ListenerTlsError (struct)
    fn _fields(it: broker::ListenerTlsError) {
        let broker::ListenerTlsError { listener, source } = it;
        is::<String>(listener);
        is::<client::SecurityError>(source);
    }
    fn _traits_0(it: broker::ListenerTlsError) -> impl Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // broker::Loggers (struct)
    fn new(levels: impl IntoIterator<Item = (&'static str, Option<::tracing_subscriber::filter::LevelFilter>)>, apply: impl Fn(&[(&'static str, ::tracing_subscriber::filter::LevelFilter)]) + Send + Sync + 'static) -> broker::Loggers { <broker::Loggers>::new(levels, apply) }
    fn all(it: &broker::Loggers) -> Vec<(&'static str, &'static str, bool)> { <broker::Loggers>::all(it) }
    fn check(it: &broker::Loggers, logger: &str, level: Option<&str>) { is::<Result<(), _ /* no path */>>(<broker::Loggers>::check(it, logger, level)); }
    fn set(it: &broker::Loggers, logger: &str, level: Option<&str>) { is::<Result<(), _ /* no path */>>(<broker::Loggers>::set(it, logger, level)); }
    fn _traits_0(it: broker::Loggers) -> impl Default + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // broker::StartError (enum)
    fn _variants(it: broker::StartError) { match it {
        broker::StartError::Sasl(_0) => { is::<Vec<config::ConfigError>>(_0); }
        broker::StartError::Dir(_0) => { is::<log::LogDirError>(_0); }
        broker::StartError::Foreign { folder, node_id, cluster_id, wanted_node, wanted_cluster } => { is::<std::path::PathBuf>(folder); is::<i32>(node_id); is::<String>(cluster_id); is::<i32>(wanted_node); is::<String>(wanted_cluster); }
        broker::StartError::Unnamed { folder, partitions, properties } => { is::<std::path::PathBuf>(folder); is::<usize>(partitions); is::<log::MetaProperties>(properties); }
        broker::StartError::NoMetadata { folder, holder, partitions } => { is::<std::path::PathBuf>(folder); is::<std::path::PathBuf>(holder); is::<usize>(partitions); }
        broker::StartError::Identity(_0) => { is::<broker::IdentityError>(_0); }
        broker::StartError::Copy(_0) => { is::<quorum::SurvivorError>(_0); }
        broker::StartError::Takeover(_0) => { is::<broker::TakeoverError>(_0); }
        broker::StartError::Unprotected(_0) => { is::<config::IgnoredProtections>(_0); }
        broker::StartError::Metadata(_0) => { is::<quorum::StartError>(_0); }
        broker::StartError::Register(_0) => { is::<quorum::SubmitError>(_0); }
        broker::StartError::Join(_0) => { is::<_ /* no path */>(_0); }
        broker::StartError::Bind(_0) => { is::<net::BindError>(_0); }
        broker::StartError::Tls(_0) => { is::<broker::ListenerTlsError>(_0); }
        broker::StartError::Metrics(_0) => { is::<net::BindError>(_0); }
        broker::StartError::MetricsToken(_0) => { is::<broker::TokenError>(_0); }
        broker::StartError::Bucket(_0) => { is::<remote::RemoteError>(_0); }
        broker::StartError::NoBucket(_0) => { is::<client::TopicName>(_0); }
        broker::StartError::Threads(_0) => { is::<std::io::Error>(_0); }
        broker::StartError::Registry(_0) => { is::<net::BindError>(_0); }
        broker::StartError::Storage(_0) => { is::<log::StorageError>(_0); }
    } }
    fn _traits_0(it: broker::StartError) -> impl From<broker::IdentityError> + From<broker::ListenerTlsError> + From<broker::TakeoverError> + From<broker::TokenError> + From<config::IgnoredProtections> + From<log::LogDirError> + From<log::StorageError> + From<net::BindError> + From<quorum::StartError> + From<quorum::SubmitError> + From<quorum::SurvivorError> + From<remote::RemoteError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // broker::TakeoverError (enum)
    fn _variants(it: broker::TakeoverError) { match it {
        broker::TakeoverError::ZooKeeper(_0) => { is::<zookeeper::ZooKeeperError>(_0); }
        broker::TakeoverError::Running(_0) => { is::<Vec<i32>>(_0); }
        broker::TakeoverError::Foreign { folder, found, wanted } => { is::<std::path::PathBuf>(folder); is::<String>(found); is::<String>(wanted); }
        broker::TakeoverError::Empty(_0) => { is::<std::path::PathBuf>(_0); }
        broker::TakeoverError::Unprotected(_0) => { is::<config::IgnoredProtections>(_0); }
        broker::TakeoverError::Storage(_0) => { is::<log::StorageError>(_0); }
    } }
    fn _traits_0(it: broker::StartError) -> impl From<broker::TakeoverError> { it }
    fn _traits_1(it: broker::TakeoverError) -> impl From<config::IgnoredProtections> + From<log::StorageError> + From<zookeeper::ZooKeeperError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // broker::TokenError (enum)
    fn _variants(it: broker::TokenError) { match it {
        broker::TokenError::Unreadable { path, source } => { is::<std::path::PathBuf>(path); is::<std::io::Error>(source); }
        broker::TokenError::Invalid { place } => { is::<String>(place); }
    } }
    fn _traits_0(it: broker::StartError) -> impl From<broker::TokenError> { it }
    fn _traits_1(it: broker::TokenError) -> impl Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::AbortCause (enum)
    fn _variants(it: client::AbortCause) { match it {
        client::AbortCause::Record(_0) => { is::<client::ProduceError>(_0); }
        client::AbortCause::Refused(_0) => { is::<client::ClientError>(_0); }
    } }
    fn _traits_0(it: client::AbortCause) -> impl Clone + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::Acknowledgement (enum)
    fn _variants(it: client::Acknowledgement) { match it {
        client::Acknowledgement::Accept => { }
        client::Acknowledgement::Release => { }
        client::Acknowledgement::Reject => { }
        client::Acknowledgement::Renew => { }
        _ => {}
    } }
    fn _traits_0(it: client::Acknowledgement) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Acks (enum)
    fn _variants(it: client::Acks) { match it {
        client::Acks::None => { }
        client::Acks::Leader => { }
        client::Acks::All => { }
    } }
    fn _traits_0(it: client::Acks) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ActiveProducer (struct)
    fn _fields(it: client::ActiveProducer) {
        let client::ActiveProducer { producer_id, producer_epoch, last_sequence, last_timestamp, coordinator_epoch, transaction_start } = it;
        is::<i64>(producer_id);
        is::<i32>(producer_epoch);
        is::<i32>(last_sequence);
        is::<i64>(last_timestamp);
        is::<Option<i32>>(coordinator_epoch);
        is::<Option<i64>>(transaction_start);
    }
    fn _traits_0(it: client::ActiveProducer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::AddressFamily (enum)
    fn _variants(it: client::AddressFamily) { match it {
        client::AddressFamily::Any => { }
        client::AddressFamily::V4 => { }
        client::AddressFamily::V6 => { }
    } }
    fn _path_0(it: net::AddressFamily) -> client::AddressFamily { it }
    fn _traits_0(it: client::AddressFamily) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Admin (struct)
    fn list_acls(it: &client::Admin, filter: &auth::AclFilter) -> impl Future<Output = Result<Vec<auth::Acl>, client::ClientError>> + Send { <client::Admin>::list_acls(it, filter) }
    fn create_acls(it: &client::Admin, acls: &[auth::Acl]) -> impl Future<Output = Result<Vec<Result<(), client::ClientError>>, client::ClientError>> + Send { <client::Admin>::create_acls(it, acls) }
    fn delete_acls(it: &client::Admin, filters: &[auth::AclFilter]) -> impl Future<Output = Result<Vec<Result<Vec<auth::Acl>, client::ClientError>>, client::ClientError>> + Send { <client::Admin>::delete_acls(it, filters) }
    fn describe_brokers(it: &client::Admin) -> impl Future<Output = Result<Vec<client::RegisteredBroker>, client::ClientError>> + Send { <client::Admin>::describe_brokers(it) }
    fn klog_version(it: &client::Admin, broker: i32) -> impl Future<Output = Result<Option<String>, client::ClientError>> + Send { <client::Admin>::klog_version(it, broker) }
    fn end_of_replica(it: &client::Admin, broker: i32, topic: &client::TopicName, partition: i32) -> impl Future<Output = Result<i64, client::ClientError>> + Send { <client::Admin>::end_of_replica(it, broker, topic, partition) }
    fn start_of_replica(it: &client::Admin, broker: i32, topic: &client::TopicName, partition: i32) -> impl Future<Output = Result<i64, client::ClientError>> + Send { <client::Admin>::start_of_replica(it, broker, topic, partition) }
    fn batches_of_replica(it: &client::Admin, broker: i32, topic: &client::TopicName, partition: i32, from: i64) -> impl Future<Output = Result<client::ReplicaBatches, client::ClientError>> + Send { <client::Admin>::batches_of_replica(it, broker, topic, partition, from) }
    fn describe_cluster(it: &client::Admin) -> impl Future<Output = Result<client::ClusterDescription, client::ClientError>> + Send { <client::Admin>::describe_cluster(it) }
    fn describe_log_dirs(it: &client::Admin) -> impl Future<Output = Result<Vec<client::LogDir>, client::ClientError>> + Send { <client::Admin>::describe_log_dirs(it) }
    fn describe_log_dirs_of(it: &client::Admin, broker: i32) -> impl Future<Output = Result<Vec<client::LogDir>, client::ClientError>> + Send { <client::Admin>::describe_log_dirs_of(it, broker) }
    fn bucket_failure(it: &client::Admin, broker: i32) -> impl Future<Output = Result<Option<String>, client::ClientError>> + Send { <client::Admin>::bucket_failure(it, broker) }
    fn describe_features(it: &client::Admin) -> impl Future<Output = Result<client::Features, client::ClientError>> + Send { <client::Admin>::describe_features(it) }
    fn describe_features_of(it: &client::Admin, broker: i32) -> impl Future<Output = Result<client::Features, client::ClientError>> + Send { <client::Admin>::describe_features_of(it, broker) }
    fn describe_configs(it: &client::Admin, resources: &[client::ConfigResource], documentation: bool) -> impl Future<Output = Result<Vec<(client::ConfigResource, Result<Vec<client::ConfigEntry>, client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::describe_configs(it, resources, documentation) }
    fn alter_configs(it: &client::Admin, changes: &[(client::ConfigResource, Vec<client::ConfigChange>)], validate_only: bool) -> impl Future<Output = Result<Vec<(client::ConfigResource, Result<(), client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::alter_configs(it, changes, validate_only) }
    fn update_features(it: &client::Admin, updates: &[client::FeatureUpdate], validate_only: bool) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::update_features(it, updates, validate_only) }
    fn first_records(it: &client::Admin, ranges: &[client::OffsetRange]) -> impl Future<Output = std::collections::BTreeMap<client::OffsetRange, Result<Option<client::FirstRecord>, client::ClientError>>> + Send { <client::Admin>::first_records(it, ranges) }
    fn alter_group_offsets(it: &client::Admin, group: &str, offsets: &client::GroupOffsets) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<(), client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::alter_group_offsets(it, group, offsets) }
    fn delete_group_offsets(it: &client::Admin, group: &str, partitions: &[(client::TopicName, i32)]) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<(), client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::delete_group_offsets(it, group, partitions) }
    fn describe_groups(it: &client::Admin, groups: &[String]) -> impl Future<Output = Vec<(String, Result<client::GroupDescription, client::ClientError>)>> + Send { <client::Admin>::describe_groups(it, groups) }
    fn find_coordinators(it: &client::Admin, groups: &[String]) -> impl Future<Output = Vec<(String, Result<i32, client::ClientError>)>> + Send { <client::Admin>::find_coordinators(it, groups) }
    fn list_groups(it: &client::Admin, states: &[client::GroupState], types: &[client::GroupType]) -> impl Future<Output = Result<Vec<client::GroupListing>, client::ClientError>> + Send { <client::Admin>::list_groups(it, states, types) }
    fn list_group_offsets(it: &client::Admin, groups: &[String], stable: bool) -> impl Future<Output = Vec<(String, Result<client::GroupOffsets, client::ClientError>)>> + Send { <client::Admin>::list_group_offsets(it, groups, stable) }
    fn pending_group_offsets(it: &client::Admin, group: &str, partitions: &std::collections::BTreeSet<(client::TopicName, i32)>) -> impl Future<Output = Result<std::collections::BTreeSet<(client::TopicName, i32)>, client::ClientError>> + Send { <client::Admin>::pending_group_offsets(it, group, partitions) }
    fn list_share_offsets(it: &client::Admin, group: &str) -> impl Future<Output = Result<std::collections::BTreeMap<(client::TopicName, i32), client::ShareOffset>, client::ClientError>> + Send { <client::Admin>::list_share_offsets(it, group) }
    fn share_losses(it: &client::Admin, broker: i32) -> impl Future<Output = Result<Vec<(String, client::TopicName, i64)>, client::ClientError>> + Send { <client::Admin>::share_losses(it, broker) }
    fn alter_share_offsets(it: &client::Admin, group: &str, offsets: &std::collections::BTreeMap<(client::TopicName, i32), i64>) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::alter_share_offsets(it, group, offsets) }
    fn begin_share_topics(it: &client::Admin, group: &str, partitions: Vec<(client::TopicName, i32, client::OffsetSpec)>) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::begin_share_topics(it, group, partitions) }
    fn delete_share_offsets(it: &client::Admin, group: &str, topics: &[client::TopicName]) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::delete_share_offsets(it, group, topics) }
    fn delete_groups(it: &client::Admin, groups: &[String]) -> impl Future<Output = Vec<(String, Result<(), client::ClientError>)>> + Send { <client::Admin>::delete_groups(it, groups) }
    fn list_config_owners(it: &client::Admin, kind: client::ConfigOwner) -> impl Future<Output = Result<Vec<String>, client::ClientError>> + Send { <client::Admin>::list_config_owners(it, kind) }
    fn describe_configs_of(it: &client::Admin, kind: client::ConfigOwner, name: &str) -> impl Future<Output = Result<Vec<client::ConfigEntry>, client::ClientError>> + Send { <client::Admin>::describe_configs_of(it, kind, name) }
    fn alter_configs_of(it: &client::Admin, __arg1: (client::ConfigOwner, &str), changes: &[client::ConfigChange], validate_only: bool) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::alter_configs_of(it, __arg1, changes, validate_only) }
    fn list_offsets(it: &client::Admin, wanted: &[(client::TopicName, i32, client::OffsetSpec)], isolation: client::Isolation) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<client::ListedOffset, client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::list_offsets(it, wanted, isolation) }
    fn list_tier_offsets(it: &client::Admin, partitions: &[(client::TopicName, i32)]) -> impl Future<Output = Result<std::collections::BTreeMap<(client::TopicName, i32), (Option<i64>, Option<i64>)>, client::ClientError>> + Send { <client::Admin>::list_tier_offsets(it, partitions) }
    fn delete_records(it: &client::Admin, before: &[(client::TopicName, i32, i64)]) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<i64, client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::delete_records(it, before) }
    fn describe_producers(it: &client::Admin, partitions: &[(client::TopicName, i32)]) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<Vec<client::ActiveProducer>, client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::describe_producers(it, partitions) }
    fn describe_producers_at(it: &client::Admin, broker: Option<i32>, partitions: &[(client::TopicName, i32)]) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<Vec<client::ActiveProducer>, client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::describe_producers_at(it, broker, partitions) }
    fn elect_leaders(it: &client::Admin, partitions: Option<&[(client::TopicName, i32)]>, unclean: bool) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<(), client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::elect_leaders(it, partitions, unclean) }
    fn list_reassignments(it: &client::Admin) -> impl Future<Output = Result<Vec<client::Reassignment>, client::ClientError>> + Send { <client::Admin>::list_reassignments(it) }
    fn describe_quorum(it: &client::Admin) -> impl Future<Output = Result<client::QuorumDescription, client::ClientError>> + Send { <client::Admin>::describe_quorum(it) }
    fn add_voter(it: &client::Admin, id: i32, directory_id: client::TopicId, endpoints: &[client::QuorumEndpoint]) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::add_voter(it, id, directory_id, endpoints) }
    fn remove_voter(it: &client::Admin, id: i32, directory_id: client::TopicId) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::remove_voter(it, id, directory_id) }
    fn unregister_broker(it: &client::Admin, id: i32) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::unregister_broker(it, id) }
    fn unregister_controller(it: &client::Admin, id: i32) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::unregister_controller(it, id) }
    fn controllers_known_at(it: &client::Admin, endpoint: &client::QuorumEndpoint) -> impl Future<Output = Result<Vec<(i32, client::QuorumEndpoint)>, client::ClientError>> + Send { <client::Admin>::controllers_known_at(it, endpoint) }
    fn list_quotas(it: &client::Admin) -> impl Future<Output = Result<Vec<client::ClientQuota>, client::ClientError>> + Send { <client::Admin>::list_quotas(it) }
    fn alter_quotas(it: &client::Admin, entity: &quota::QuotaEntity, changes: &[(String, Option<f64>)], validate_only: bool) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::alter_quotas(it, entity, changes, validate_only) }
    fn move_replica_to_dir(it: &client::Admin, broker: i32, topic: &client::TopicName, partition: i32, path: &str) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::move_replica_to_dir(it, broker, topic, partition, path) }
    fn alter_reassignments(it: &client::Admin, moves: &[client::ReplicaMove]) -> impl Future<Output = Result<Vec<((client::TopicName, i32), Result<(), client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::alter_reassignments(it, moves) }
    fn sample_end_offsets(it: &client::Admin, broker: i32, partitions: &[(client::TopicName, Vec<i32>)]) -> impl Future<Output = Result<Vec<(client::TopicName, Vec<(i32, i64)>)>, client::ClientError>> + Send { <client::Admin>::sample_end_offsets(it, broker, partitions) }
    fn sample_start_offsets(it: &client::Admin, broker: i32, partitions: &[(client::TopicName, Vec<i32>)]) -> impl Future<Output = Result<Vec<(client::TopicName, Vec<(i32, i64)>)>, client::ClientError>> + Send { <client::Admin>::sample_start_offsets(it, broker, partitions) }
    fn sample_groups(it: &client::Admin, broker: i32) -> impl Future<Output = Result<Vec<(client::GroupListing, Vec<(client::TopicName, Vec<(i32, i64)>)>)>, client::ClientError>> + Send { <client::Admin>::sample_groups(it, broker) }
    fn list_tokens(it: &client::Admin) -> impl Future<Output = Result<Vec<client::DelegationToken>, client::ClientError>> + Send { <client::Admin>::list_tokens(it) }
    fn create_token(it: &client::Admin, owner: Option<&auth::Principal>, renewers: &[auth::Principal], max_life: Option<std::time::Duration>) -> impl Future<Output = Result<client::DelegationToken, client::ClientError>> + Send { <client::Admin>::create_token(it, owner, renewers, max_life) }
    fn renew_token(it: &client::Admin, token: &client::DelegationToken, period: Option<std::time::Duration>) -> impl Future<Output = Result<client::Millis, client::ClientError>> + Send { <client::Admin>::renew_token(it, token, period) }
    fn expire_token(it: &client::Admin, token: &client::DelegationToken, period: Option<std::time::Duration>) -> impl Future<Output = Result<client::Millis, client::ClientError>> + Send { <client::Admin>::expire_token(it, token, period) }
    fn list_topics(it: &client::Admin) -> impl Future<Output = Result<Vec<client::TopicListing>, client::ClientError>> + Send { <client::Admin>::list_topics(it) }
    fn sees_all_topics(it: &client::Admin) -> impl Future<Output = Result<bool, client::ClientError>> + Send { <client::Admin>::sees_all_topics(it) }
    fn describe_topics(it: &client::Admin, names: &[client::TopicName]) -> impl Future<Output = Result<Vec<(client::TopicName, Result<client::TopicDescription, client::ClientError>)>, client::ClientError>> + Send { <client::Admin>::describe_topics(it, names) }
    fn describe_all_topics(it: &client::Admin) -> impl Future<Output = Result<Vec<client::TopicDescription>, client::ClientError>> + Send { <client::Admin>::describe_all_topics(it) }
    fn create_topics(it: &client::Admin, topics: &[client::NewTopic], validate_only: bool) -> impl Future<Output = Result<Vec<(client::TopicName, Result<client::CreatedTopic, client::ClientError>)>, client::ClientError>> { <client::Admin>::create_topics(it, topics, validate_only) }
    fn new_topic_defaults(it: &client::Admin, name: &client::TopicName) -> impl Future<Output = Result<(Option<usize>, std::collections::BTreeMap<String, String>), client::ClientError>> + Send { <client::Admin>::new_topic_defaults(it, name) }
    fn delete_topics(it: &client::Admin, names: &[client::TopicName]) -> impl Future<Output = Result<Vec<(client::TopicName, Result<(), client::ClientError>)>, client::ClientError>> { <client::Admin>::delete_topics(it, names) }
    fn create_partitions(it: &client::Admin, totals: &[(client::TopicName, i32)], validate_only: bool) -> impl Future<Output = Result<Vec<(client::TopicName, Result<(), client::ClientError>)>, client::ClientError>> { <client::Admin>::create_partitions(it, totals, validate_only) }
    fn fence_producers(it: &client::Admin, ids: &[String]) -> impl Future<Output = Vec<(String, Result<client::FencedProducer, client::ClientError>)>> + Send { <client::Admin>::fence_producers(it, ids) }
    fn abort_open_transaction(it: &client::Admin, open: &client::OpenTransaction) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::abort_open_transaction(it, open) }
    fn describe_transactions(it: &client::Admin, ids: &[String]) -> impl Future<Output = Vec<(String, Result<client::TransactionDescription, client::ClientError>)>> + Send { <client::Admin>::describe_transactions(it, ids) }
    fn open_transactions(it: &client::Admin, partitions: &[(client::TopicName, i32)], broker: Option<i32>, idle_since: client::Millis) -> impl Future<Output = Result<Vec<client::OpenTransaction>, client::ClientError>> + Send { <client::Admin>::open_transactions(it, partitions, broker, idle_since) }
    fn hanging_transactions(it: &client::Admin, open: Vec<client::OpenTransaction>) -> impl Future<Output = Result<Vec<client::OpenTransaction>, client::ClientError>> + Send { <client::Admin>::hanging_transactions(it, open) }
    fn list_transactions(it: &client::Admin, filter: &client::TransactionFilter) -> impl Future<Output = Result<Vec<client::TransactionListing>, client::ClientError>> + Send { <client::Admin>::list_transactions(it, filter) }
    fn describe_trash(it: &client::Admin) -> impl Future<Output = Result<client::Trash, client::ClientError>> + Send { <client::Admin>::describe_trash(it) }
    fn undelete_topic(it: &client::Admin, name: &client::TopicName, id: client::TopicId, validate_only: bool) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::undelete_topic(it, name, id, validate_only) }
    fn purge_topic(it: &client::Admin, name: &client::TopicName, id: client::TopicId) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::purge_topic(it, name, id) }
    fn list_users(it: &client::Admin) -> impl Future<Output = Result<Vec<client::ScramUser>, client::ClientError>> + Send { <client::Admin>::list_users(it) }
    fn set_password(it: &client::Admin, user: &client::ScramUser, password: &client::Secret) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::set_password(it, user, password) }
    fn delete_password(it: &client::Admin, user: &str, mechanism: client::SaslMechanism) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Admin>::delete_password(it, user, mechanism) }
    fn new(client: &client::Client) -> client::Admin { <client::Admin>::new(client) }
    fn _traits_0(it: client::Admin) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::Assignor (enum)
    fn _variants(it: client::Assignor) { match it {
        client::Assignor::Range => { }
        client::Assignor::RoundRobin => { }
        client::Assignor::Sticky => { }
        client::Assignor::CooperativeSticky => { }
    } }
    fn _path_0(it: client::assignor::Assignor) -> client::Assignor { it }
    fn ALL() { is::<[client::Assignor; 4]>(<client::Assignor>::ALL); }
    fn name(it: client::Assignor) -> &'static str { <client::Assignor>::name(it) }
    fn named(name: &str) -> Option<client::Assignor> { <client::Assignor>::named(name) }
    fn is_cooperative(it: client::Assignor) -> bool { <client::Assignor>::is_cooperative(it) }
    fn user_data(it: client::Assignor, last_assignment: &group::protocol::PartitionsByName, generation: i32) -> Option<client::Bytes> { <client::Assignor>::user_data(it, last_assignment, generation) }
    fn assign(it: client::Assignor, members: &client::assignor::Members, topics: &client::assignor::Topics) -> client::assignor::Assignments { <client::Assignor>::assign(it, members, topics) }
    fn _traits_0(it: client::Assignor) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::BatchChecksum (struct)
    fn _fields(it: client::BatchChecksum) {
        let client::BatchChecksum { first_offset, last_offset, checksum } = it;
        is::<i64>(first_offset);
        is::<i64>(last_offset);
        is::<u32>(checksum);
    }
    fn _traits_0(it: client::BatchChecksum) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::BrokerInfo (struct)
    fn _fields(it: client::BrokerInfo) {
        let client::BrokerInfo { id, host, port, rack } = it;
        is::<i32>(id);
        is::<String>(host);
        is::<i32>(port);
        is::<Option<String>>(rack);
    }
    fn _traits_0(it: client::BrokerInfo) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Choice (type_alias)
    fn _target(it: client::Choice) -> client::PartitionChoice { it }
};

const _: () = { // client::Client (struct)
    fn connect(config: client::ClientConfig) -> impl Future<Output = Result<client::Client, client::ClientError>> + Send { <client::Client>::connect(config) }
    fn connect_to(servers: &str) -> impl Future<Output = Result<client::Client, client::Error>> + Send { <client::Client>::connect_to(servers) }
    fn config<'it>(it: &'it client::Client) -> &'it client::ClientConfig { <client::Client>::config(it) }
    fn cluster_id(it: &client::Client) -> Option<String> { <client::Client>::cluster_id(it) }
    fn close(it: &client::Client) { <client::Client>::close(it) }
    fn _traits_0(it: client::Client) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ClientConfig (struct)
    fn _fields(it: client::ClientConfig) {
        let client::ClientConfig { bootstrap, client_id, client_rack, request_timeout, api_timeout, connect_timeout, reconnect_backoff, reconnect_backoff_max, retry_backoff, retry_backoff_max, metadata_max_age, max_idle, max_in_flight, max_response_bytes, send_buffer_bytes, receive_buffer_bytes, nodelay, keepalive, address_family, broker_address, allow_auto_create, security } = it;
        is::<Vec<String>>(bootstrap);
        is::<String>(client_id);
        is::<String>(client_rack);
        is::<std::time::Duration>(request_timeout);
        is::<std::time::Duration>(api_timeout);
        is::<std::time::Duration>(connect_timeout);
        is::<std::time::Duration>(reconnect_backoff);
        is::<std::time::Duration>(reconnect_backoff_max);
        is::<std::time::Duration>(retry_backoff);
        is::<std::time::Duration>(retry_backoff_max);
        is::<std::time::Duration>(metadata_max_age);
        is::<std::time::Duration>(max_idle);
        is::<usize>(max_in_flight);
        is::<usize>(max_response_bytes);
        is::<Option<usize>>(send_buffer_bytes);
        is::<Option<usize>>(receive_buffer_bytes);
        is::<bool>(nodelay);
        is::<bool>(keepalive);
        is::<client::AddressFamily>(address_family);
        is::<Option<String>>(broker_address);
        is::<bool>(allow_auto_create);
        is::<client::Security>(security);
    }
    fn from_properties(role: client::Role, entries: &[(String, String)]) -> Result<client::ClientConfig, Vec<client::PropertyError>> { <client::ClientConfig>::from_properties(role, entries) }
    fn _traits_0(it: client::ClientConfig) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ClientError (enum)
    fn _variants(it: client::ClientError) { match it {
        client::ClientError::Unreachable { addresses, cause } => { is::<String>(addresses); is::<Option<client::ConnectionError>>(cause); }
        client::ClientError::Connection(_0) => { is::<client::ConnectionError>(_0); }
        client::ClientError::TimedOut { what, after, last } => { is::<&'static str>(what); is::<std::time::Duration>(after); is::<Option<std::sync::Arc<client::ClientError>>>(last); }
        client::ClientError::Refused { what, code, message } => { is::<String>(what); is::<client::ErrorCode>(code); is::<Option<String>>(message); }
        client::ClientError::UnknownTopic { topic } => { is::<client::TopicName>(topic); }
        client::ClientError::UnknownPartition { topic, partition, count } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<usize>(count); }
        client::ClientError::Closed => { }
    } }
    fn retriable(it: &client::ClientError) -> bool { <client::ClientError>::retriable(it) }
    fn code(it: &client::ClientError) -> Option<client::ErrorCode> { <client::ClientError>::code(it) }
    fn withheld(it: &client::ClientError) -> Option<client::Withheld> { <client::ClientError>::withheld(it) }
    fn _traits_0(it: client::ClientError) -> impl Clone + From<client::ConnectionError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
    fn _traits_1(it: client::ConsumeError) -> impl From<client::ClientError> { it }
    fn _traits_2(it: client::Error) -> impl From<client::ClientError> { it }
    fn _traits_3(it: client::GroupError) -> impl From<client::ClientError> { it }
    fn _traits_4(it: client::ProduceError) -> impl From<client::ClientError> { it }
};

const _: () = { // client::ClientQuota (struct)
    fn _fields(it: client::ClientQuota) {
        let client::ClientQuota { entity, key, value } = it;
        is::<quota::QuotaEntity>(entity);
        is::<String>(key);
        is::<f64>(value);
    }
    fn _traits_0(it: client::ClientQuota) -> impl Clone + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ClusterDescription (struct)
    fn _fields(it: client::ClusterDescription) {
        let client::ClusterDescription { cluster_id, controller, brokers } = it;
        is::<String>(cluster_id);
        is::<Option<i32>>(controller);
        is::<Vec<client::BrokerInfo>>(brokers);
    }
    fn _traits_0(it: client::ClusterDescription) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::CommittedOffset (struct)
    fn _fields(it: client::CommittedOffset) {
        let client::CommittedOffset { offset, leader_epoch, metadata } = it;
        is::<i64>(offset);
        is::<Option<i32>>(leader_epoch);
        is::<String>(metadata);
    }
    fn at(offset: i64) -> client::CommittedOffset { <client::CommittedOffset>::at(offset) }
    fn _traits_0(it: client::CommittedOffset) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Compression (enum)
    fn _variants(it: client::Compression) { match it {
        client::Compression::None => { }
        client::Compression::Gzip(_0) => { is::<Option<i32>>(_0); }
        client::Compression::Snappy => { }
        client::Compression::Lz4(_0) => { is::<Option<i32>>(_0); }
        client::Compression::Zstd(_0) => { is::<Option<i32>>(_0); }
    } }
    fn with_level(it: client::Compression, level: i32) -> Result<client::Compression, &'static str> { <client::Compression>::with_level(it, level) }
    fn _traits_0(it: client::Compression) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = &'static str> { it }
};

const _: () = { // client::ConfigChange (struct)
    fn _fields(it: client::ConfigChange) {
        let client::ConfigChange { name, op, value } = it;
        is::<String>(name);
        is::<client::ConfigOp>(op);
        is::<Option<String>>(value);
    }
    fn _traits_0(it: client::ConfigChange) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ConfigEntry (struct)
    fn _fields(it: client::ConfigEntry) {
        let client::ConfigEntry { name, value, source, read_only, sensitive, documentation } = it;
        is::<String>(name);
        is::<Option<String>>(value);
        is::<client::ConfigSource>(source);
        is::<bool>(read_only);
        is::<bool>(sensitive);
        is::<Option<String>>(documentation);
    }
    fn _traits_0(it: client::ConfigEntry) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ConfigOp (enum)
    fn _variants(it: client::ConfigOp) { match it {
        client::ConfigOp::Set => { }
        client::ConfigOp::Delete => { }
        client::ConfigOp::Append => { }
        client::ConfigOp::Subtract => { }
    } }
    fn _traits_0(it: client::ConfigOp) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ConfigOwner (enum)
    fn _variants(it: client::ConfigOwner) { match it {
        client::ConfigOwner::Subscription => { }
        client::ConfigOwner::Group => { }
        _ => {}
    } }
    fn _traits_0(it: client::ConfigOwner) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ConfigResource (enum)
    fn _variants(it: client::ConfigResource) { match it {
        client::ConfigResource::Topic(_0) => { is::<String>(_0); }
        client::ConfigResource::Broker(_0) => { is::<Option<i32>>(_0); }
        client::ConfigResource::BrokerLogger(_0) => { is::<i32>(_0); }
    } }
    fn _traits_0(it: client::ConfigResource) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ConfigSource (enum)
    fn _variants(it: client::ConfigSource) { match it {
        client::ConfigSource::Topic => { }
        client::ConfigSource::DynamicBroker => { }
        client::ConfigSource::DynamicDefaultBroker => { }
        client::ConfigSource::StaticBroker => { }
        client::ConfigSource::Default => { }
        client::ConfigSource::BrokerLogger => { }
        client::ConfigSource::Other(_0) => { is::<i8>(_0); }
    } }
    fn name(it: client::ConfigSource) -> &'static str { <client::ConfigSource>::name(it) }
    fn _traits_0(it: client::ConfigSource) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ConnectionError (enum)
    fn _variants(it: client::ConnectionError) { match it {
        client::ConnectionError::Resolve { address, cause } => { is::<String>(address); is::<Option<std::sync::Arc<std::io::Error>>>(cause); }
        client::ConnectionError::Connect { address, cause } => { is::<String>(address); is::<std::sync::Arc<std::io::Error>>(cause); }
        client::ConnectionError::SetupTimedOut { address, after, connected } => { is::<String>(address); is::<std::time::Duration>(after); is::<bool>(connected); }
        client::ConnectionError::Foreign { address, protocol } => { is::<String>(address); is::<&'static str>(protocol); }
        client::ConnectionError::Broken { address, cause } => { is::<String>(address); is::<std::sync::Arc<std::io::Error>>(cause); }
        client::ConnectionError::Closed { address } => { is::<String>(address); }
        client::ConnectionError::TimedOut { address, api, after } => { is::<String>(address); is::<&'static str>(api); is::<std::time::Duration>(after); }
        client::ConnectionError::Protocol { address, detail } => { is::<String>(address); is::<String>(detail); }
        client::ConnectionError::Unsupported { address, api } => { is::<String>(address); is::<&'static str>(api); }
    } }
    fn _path_0(it: net::ConnectionError) -> client::ConnectionError { it }
    fn retriable(it: &client::ConnectionError) -> bool { <client::ConnectionError>::retriable(it) }
    fn security<'it>(it: &'it client::ConnectionError) -> Option<&'it client::SecurityError> { <client::ConnectionError>::security(it) }
    fn _traits_0(it: client::ConnectionError) -> impl Clone + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::ConsumeError (enum)
    fn _variants(it: client::ConsumeError) { match it {
        client::ConsumeError::OffsetOutOfRange { topic, partition, offset } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<i64>(offset); }
        client::ConsumeError::Truncated { topic, partition, offset, diverges_at } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<i64>(offset); is::<i64>(diverges_at); }
        client::ConsumeError::Corrupt { topic, partition, offset, detail } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<i64>(offset); is::<String>(detail); }
        client::ConsumeError::Refused { topic, partition, code } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<client::ErrorCode>(code); }
        client::ConsumeError::NoOffset { topic, partition } => { is::<client::TopicName>(topic); is::<i32>(partition); }
        client::ConsumeError::Group(_0) => { is::<client::GroupError>(_0); }
        client::ConsumeError::NotAssigned { topic, partition } => { is::<client::TopicName>(topic); is::<i32>(partition); }
        client::ConsumeError::Client(_0) => { is::<client::ClientError>(_0); }
    } }
    fn retriable(it: &client::ConsumeError) -> bool { <client::ConsumeError>::retriable(it) }
    fn code(it: &client::ConsumeError) -> Option<client::ErrorCode> { <client::ConsumeError>::code(it) }
    fn _traits_0(it: client::ConsumeError) -> impl Clone + From<client::ClientError> + From<client::GroupError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
    fn _traits_1(it: client::Error) -> impl From<client::ConsumeError> { it }
};

const _: () = { // client::ConsumedRecord (struct)
    fn _fields(it: client::ConsumedRecord) {
        let client::ConsumedRecord { topic, partition, offset, timestamp, timestamp_type, leader_epoch, key, value, headers } = it;
        is::<client::TopicName>(topic);
        is::<i32>(partition);
        is::<i64>(offset);
        is::<Option<i64>>(timestamp);
        is::<client::TimestampType>(timestamp_type);
        is::<Option<i32>>(leader_epoch);
        is::<Option<client::Bytes>>(key);
        is::<Option<client::Bytes>>(value);
        is::<Vec<client::Header>>(headers);
    }
    fn _traits_0(it: client::ConsumedRecord) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Consumer (struct)
    fn follow(it: &client::Consumer, topics: client::Subscription, known: &[(client::TopicName, i32)], interval: std::time::Duration) { <client::Consumer>::follow(it, topics, known, interval) }
    fn new(client: &client::Client, config: client::ConsumerConfig) -> client::Consumer { <client::Consumer>::new(client, config) }
    fn assign(it: &client::Consumer, partitions: &[(client::TopicName, i32, client::StartAt)]) { <client::Consumer>::assign(it, partitions) }
    fn assign_topic(it: &client::Consumer, topic: &client::TopicName, start: client::StartAt) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::Consumer>::assign_topic(it, topic, start) }
    fn seek(it: &client::Consumer, topic: &client::TopicName, partition: i32, to: client::StartAt) -> Result<(), client::ConsumeError> { <client::Consumer>::seek(it, topic, partition, to) }
    fn pause(it: &client::Consumer, partitions: &[(client::TopicName, i32)]) { <client::Consumer>::pause(it, partitions) }
    fn resume(it: &client::Consumer, partitions: &[(client::TopicName, i32)]) { <client::Consumer>::resume(it, partitions) }
    fn poll(it: &client::Consumer, max_wait: std::time::Duration) -> impl Future<Output = Result<Vec<client::ConsumedRecord>, client::ConsumeError>> + Send { <client::Consumer>::poll(it, max_wait) }
    fn position(it: &client::Consumer, topic: &client::TopicName, partition: i32) -> Option<i64> { <client::Consumer>::position(it, topic, partition) }
    fn watermarks(it: &client::Consumer, topic: &client::TopicName, partition: i32) -> Option<client::Watermarks> { <client::Consumer>::watermarks(it, topic, partition) }
    fn ends(it: &client::Consumer, topic: &client::TopicName, partition: i32) -> Option<client::Watermarks> { <client::Consumer>::ends(it, topic, partition) }
    fn buffered_bytes(it: &client::Consumer) -> usize { <client::Consumer>::buffered_bytes(it) }
    fn _traits_0(it: client::Consumer) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ConsumerConfig (struct)
    fn _fields(it: client::ConsumerConfig) {
        let client::ConsumerConfig { fetch_min_bytes, fetch_max_wait, fetch_max_bytes, partition_max_bytes, prefetch_bytes, max_poll_records, max_decompressed_bytes, offset_reset, isolation, check_crcs, group } = it;
        is::<i32>(fetch_min_bytes);
        is::<std::time::Duration>(fetch_max_wait);
        is::<i32>(fetch_max_bytes);
        is::<i32>(partition_max_bytes);
        is::<usize>(prefetch_bytes);
        is::<usize>(max_poll_records);
        is::<usize>(max_decompressed_bytes);
        is::<client::OffsetReset>(offset_reset);
        is::<client::Isolation>(isolation);
        is::<bool>(check_crcs);
        is::<client::GroupConfig>(group);
    }
    fn from_properties(entries: &[(String, String)]) -> Result<client::ConsumerConfig, Vec<client::PropertyError>> { <client::ConsumerConfig>::from_properties(entries) }
    fn for_group(id: impl Into<String>) -> client::ConsumerConfig { <client::ConsumerConfig>::for_group(id) }
    fn _traits_0(it: client::ConsumerConfig) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Crc32Partitioner (struct)
    fn _fields(it: client::Crc32Partitioner) {
        let client::Crc32Partitioner = it;
    }
    fn _traits_0(it: client::Crc32Partitioner) -> impl Clone + Copy + Default + Send + Sync + Unpin + client::Partitioner + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::CreatedTopic (struct)
    fn _fields(it: client::CreatedTopic) {
        let client::CreatedTopic { id, partitions, replication_factor } = it;
        is::<client::TopicId>(id);
        is::<i32>(partitions);
        is::<i16>(replication_factor);
    }
    fn _traits_0(it: client::CreatedTopic) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::DefaultPartitioner (struct)
    fn _fields(it: client::DefaultPartitioner) {
        let client::DefaultPartitioner = it;
    }
    fn _traits_0(it: client::DefaultPartitioner) -> impl Clone + Copy + Default + Send + Sync + Unpin + client::Partitioner + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::DelegationToken (struct)
    fn _fields(it: client::DelegationToken) {
        let client::DelegationToken { id, owner, renewers, issued, expires, renewable_until, .. } = it;
        is::<String>(id);
        is::<auth::Principal>(owner);
        is::<Vec<auth::Principal>>(renewers);
        is::<client::Millis>(issued);
        is::<client::Millis>(expires);
        is::<client::Millis>(renewable_until);
    }
    fn password(it: &client::DelegationToken) -> client::Secret { <client::DelegationToken>::password(it) }
    fn _traits_0(it: client::DelegationToken) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::DeletedTopic (struct)
    fn _fields(it: client::DeletedTopic) {
        let client::DeletedTopic { name, id, partitions, deleted_at, expires_at, .. } = it;
        is::<client::TopicName>(name);
        is::<client::TopicId>(id);
        is::<usize>(partitions);
        is::<i64>(deleted_at);
        is::<i64>(expires_at);
    }
    fn _traits_0(it: client::DeletedTopic) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Delivery (struct)
    fn now(it: &client::Delivery) -> Option<Result<client::RecordMetadata, client::ProduceError>> { <client::Delivery>::now(it) }
    fn partition(it: &client::Delivery) -> i32 { <client::Delivery>::partition(it) }
    fn settled(it: &client::Delivery) -> Option<(std::time::Instant, Result<(), client::ProduceError>)> { <client::Delivery>::settled(it) }
    fn _traits_0(it: client::Delivery) -> impl Future<Output = Result<client::RecordMetadata, client::ProduceError>> + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::Dialer (struct)
    fn _path_0(it: net::Dialer) -> client::Dialer { it }
    fn set_proxy(it: &mut client::Dialer, url: &str) -> Result<(), &'static str> { <client::Dialer>::set_proxy(it, url) }
    fn set_address_map(it: &mut client::Dialer, pairs: &str) -> Result<(), &'static str> { <client::Dialer>::set_address_map(it, pairs) }
    fn mapped<'it>(it: &'it client::Dialer, address: &str) -> Option<&'it str> { <client::Dialer>::mapped(it, address) }
    fn is_direct(it: &client::Dialer, address: &str) -> bool { <client::Dialer>::is_direct(it, address) }
    fn connect(it: &client::Dialer, address: &str) -> impl Future<Output = std::io::Result<::tokio::net::TcpStream>> + Send { <client::Dialer>::connect(it, address) }
    fn _traits_0(it: client::Dialer) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Ends (type_alias)
    fn _target(it: client::Ends) -> client::Watermarks { it }
};

const _: () = { // client::Error (enum)
    fn _variants(it: client::Error) { match it {
        client::Error::Client(_0) => { is::<client::ClientError>(_0); }
        client::Error::Connection(_0) => { is::<client::ConnectionError>(_0); }
        client::Error::Produce(_0) => { is::<client::ProduceError>(_0); }
        client::Error::Consume(_0) => { is::<client::ConsumeError>(_0); }
        client::Error::Group(_0) => { is::<client::GroupError>(_0); }
        client::Error::Transaction(_0) => { is::<client::TransactionError>(_0); }
        client::Error::TopicName(_0) => { is::<client::InvalidTopicName>(_0); }
        client::Error::Properties(_0) => { is::<Vec<client::PropertyError>>(_0); }
        _ => {}
    } }
    fn kind(it: &client::Error) -> client::ErrorKind { <client::Error>::kind(it) }
    fn code(it: &client::Error) -> Option<client::ErrorCode> { <client::Error>::code(it) }
    fn is_retriable(it: &client::Error) -> bool { <client::Error>::is_retriable(it) }
    fn _traits_0(it: client::Error) -> impl Clone + From<Vec<client::PropertyError>> + From<client::ClientError> + From<client::ConnectionError> + From<client::ConsumeError> + From<client::GroupError> + From<client::InvalidTopicName> + From<client::ProduceError> + From<client::PropertyError> + From<client::TransactionError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::ErrorClass (enum)
    fn _variants(it: client::ErrorClass) { match it {
        client::ErrorClass::Retriable => { }
        client::ErrorClass::Abortable => { }
        client::ErrorClass::Fatal => { }
        client::ErrorClass::Misuse => { }
    } }
    fn _traits_0(it: client::ErrorClass) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ErrorCode (enum)
    fn _variants(it: client::ErrorCode) { match it {
        client::ErrorCode::UnknownServerError => { }
        client::ErrorCode::None => { }
        client::ErrorCode::OffsetOutOfRange => { }
        client::ErrorCode::CorruptMessage => { }
        client::ErrorCode::UnknownTopicOrPartition => { }
        client::ErrorCode::InvalidFetchSize => { }
        client::ErrorCode::LeaderNotAvailable => { }
        client::ErrorCode::NotLeaderOrFollower => { }
        client::ErrorCode::RequestTimedOut => { }
        client::ErrorCode::BrokerNotAvailable => { }
        client::ErrorCode::ReplicaNotAvailable => { }
        client::ErrorCode::MessageTooLarge => { }
        client::ErrorCode::StaleControllerEpoch => { }
        client::ErrorCode::OffsetMetadataTooLarge => { }
        client::ErrorCode::NetworkException => { }
        client::ErrorCode::CoordinatorLoadInProgress => { }
        client::ErrorCode::CoordinatorNotAvailable => { }
        client::ErrorCode::NotCoordinator => { }
        client::ErrorCode::InvalidTopicException => { }
        client::ErrorCode::RecordListTooLarge => { }
        client::ErrorCode::NotEnoughReplicas => { }
        client::ErrorCode::NotEnoughReplicasAfterAppend => { }
        client::ErrorCode::InvalidRequiredAcks => { }
        client::ErrorCode::IllegalGeneration => { }
        client::ErrorCode::InconsistentGroupProtocol => { }
        client::ErrorCode::InvalidGroupId => { }
        client::ErrorCode::UnknownMemberId => { }
        client::ErrorCode::InvalidSessionTimeout => { }
        client::ErrorCode::RebalanceInProgress => { }
        client::ErrorCode::InvalidCommitOffsetSize => { }
        client::ErrorCode::TopicAuthorizationFailed => { }
        client::ErrorCode::GroupAuthorizationFailed => { }
        client::ErrorCode::ClusterAuthorizationFailed => { }
        client::ErrorCode::InvalidTimestamp => { }
        client::ErrorCode::UnsupportedSaslMechanism => { }
        client::ErrorCode::IllegalSaslState => { }
        client::ErrorCode::UnsupportedVersion => { }
        client::ErrorCode::TopicAlreadyExists => { }
        client::ErrorCode::InvalidPartitions => { }
        client::ErrorCode::InvalidReplicationFactor => { }
        client::ErrorCode::InvalidReplicaAssignment => { }
        client::ErrorCode::InvalidConfig => { }
        client::ErrorCode::NotController => { }
        client::ErrorCode::InvalidRequest => { }
        client::ErrorCode::UnsupportedForMessageFormat => { }
        client::ErrorCode::PolicyViolation => { }
        client::ErrorCode::OutOfOrderSequenceNumber => { }
        client::ErrorCode::DuplicateSequenceNumber => { }
        client::ErrorCode::InvalidProducerEpoch => { }
        client::ErrorCode::InvalidTxnState => { }
        client::ErrorCode::InvalidProducerIdMapping => { }
        client::ErrorCode::InvalidTransactionTimeout => { }
        client::ErrorCode::ConcurrentTransactions => { }
        client::ErrorCode::TransactionCoordinatorFenced => { }
        client::ErrorCode::TransactionalIdAuthorizationFailed => { }
        client::ErrorCode::SecurityDisabled => { }
        client::ErrorCode::OperationNotAttempted => { }
        client::ErrorCode::KafkaStorageError => { }
        client::ErrorCode::LogDirNotFound => { }
        client::ErrorCode::SaslAuthenticationFailed => { }
        client::ErrorCode::UnknownProducerId => { }
        client::ErrorCode::ReassignmentInProgress => { }
        client::ErrorCode::DelegationTokenAuthDisabled => { }
        client::ErrorCode::DelegationTokenNotFound => { }
        client::ErrorCode::DelegationTokenOwnerMismatch => { }
        client::ErrorCode::DelegationTokenRequestNotAllowed => { }
        client::ErrorCode::DelegationTokenAuthorizationFailed => { }
        client::ErrorCode::DelegationTokenExpired => { }
        client::ErrorCode::InvalidPrincipalType => { }
        client::ErrorCode::NonEmptyGroup => { }
        client::ErrorCode::GroupIdNotFound => { }
        client::ErrorCode::FetchSessionIdNotFound => { }
        client::ErrorCode::InvalidFetchSessionEpoch => { }
        client::ErrorCode::ListenerNotFound => { }
        client::ErrorCode::TopicDeletionDisabled => { }
        client::ErrorCode::FencedLeaderEpoch => { }
        client::ErrorCode::UnknownLeaderEpoch => { }
        client::ErrorCode::UnsupportedCompressionType => { }
        client::ErrorCode::StaleBrokerEpoch => { }
        client::ErrorCode::OffsetNotAvailable => { }
        client::ErrorCode::MemberIdRequired => { }
        client::ErrorCode::PreferredLeaderNotAvailable => { }
        client::ErrorCode::GroupMaxSizeReached => { }
        client::ErrorCode::FencedInstanceId => { }
        client::ErrorCode::EligibleLeadersNotAvailable => { }
        client::ErrorCode::ElectionNotNeeded => { }
        client::ErrorCode::NoReassignmentInProgress => { }
        client::ErrorCode::GroupSubscribedToTopic => { }
        client::ErrorCode::InvalidRecord => { }
        client::ErrorCode::UnstableOffsetCommit => { }
        client::ErrorCode::ThrottlingQuotaExceeded => { }
        client::ErrorCode::ProducerFenced => { }
        client::ErrorCode::ResourceNotFound => { }
        client::ErrorCode::DuplicateResource => { }
        client::ErrorCode::UnacceptableCredential => { }
        client::ErrorCode::InconsistentVoterSet => { }
        client::ErrorCode::InvalidUpdateVersion => { }
        client::ErrorCode::FeatureUpdateFailed => { }
        client::ErrorCode::PrincipalDeserializationFailure => { }
        client::ErrorCode::SnapshotNotFound => { }
        client::ErrorCode::PositionOutOfRange => { }
        client::ErrorCode::UnknownTopicId => { }
        client::ErrorCode::DuplicateBrokerRegistration => { }
        client::ErrorCode::BrokerIdNotRegistered => { }
        client::ErrorCode::InconsistentTopicId => { }
        client::ErrorCode::InconsistentClusterId => { }
        client::ErrorCode::TransactionalIdNotFound => { }
        client::ErrorCode::FetchSessionTopicIdError => { }
        client::ErrorCode::IneligibleReplica => { }
        client::ErrorCode::NewLeaderElected => { }
        client::ErrorCode::OffsetMovedToTieredStorage => { }
        client::ErrorCode::FencedMemberEpoch => { }
        client::ErrorCode::UnreleasedInstanceId => { }
        client::ErrorCode::UnsupportedAssignor => { }
        client::ErrorCode::StaleMemberEpoch => { }
        client::ErrorCode::MismatchedEndpointType => { }
        client::ErrorCode::UnsupportedEndpointType => { }
        client::ErrorCode::UnknownControllerId => { }
        client::ErrorCode::UnknownSubscriptionId => { }
        client::ErrorCode::TelemetryTooLarge => { }
        client::ErrorCode::InvalidRegistration => { }
        client::ErrorCode::TransactionAbortable => { }
        client::ErrorCode::InvalidRecordState => { }
        client::ErrorCode::ShareSessionNotFound => { }
        client::ErrorCode::InvalidShareSessionEpoch => { }
        client::ErrorCode::FencedStateEpoch => { }
        client::ErrorCode::InvalidVoterKey => { }
        client::ErrorCode::DuplicateVoter => { }
        client::ErrorCode::VoterNotFound => { }
        client::ErrorCode::InvalidRegularExpression => { }
        client::ErrorCode::RebootstrapRequired => { }
        client::ErrorCode::StreamsInvalidTopology => { }
        client::ErrorCode::StreamsInvalidTopologyEpoch => { }
        client::ErrorCode::StreamsTopologyFenced => { }
        client::ErrorCode::ShareSessionLimitReached => { }
        client::ErrorCode::GroupDeletionFailed => { }
        client::ErrorCode::StreamsTopologyDescriptionUpdateFailed => { }
        client::ErrorCode::ControllerIdNotRegistered => { }
        client::ErrorCode::Other(_0) => { is::<i16>(_0); }
    } }
    fn _path_0(it: base::ErrorCode) -> client::ErrorCode { it }
    fn _path_1(it: wire::macros::ErrorCode) -> client::ErrorCode { it }
    fn ALL() { is::<&'static [client::ErrorCode]>(<client::ErrorCode>::ALL); }
    fn from_wire(raw: i16) -> client::ErrorCode { <client::ErrorCode>::from_wire(raw) }
    fn to_wire(it: client::ErrorCode) -> i16 { <client::ErrorCode>::to_wire(it) }
    fn name(it: client::ErrorCode) -> &'static str { <client::ErrorCode>::name(it) }
    fn is_retriable(it: client::ErrorCode) -> bool { <client::ErrorCode>::is_retriable(it) }
    fn is_none(it: client::ErrorCode) -> bool { <client::ErrorCode>::is_none(it) }
    fn ok(it: client::ErrorCode) -> Result<(), client::ErrorCode> { <client::ErrorCode>::ok(it) }
    fn _traits_0(it: client::ErrorCode) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ErrorKind (enum)
    fn _variants(it: client::ErrorKind) { match it {
        client::ErrorKind::Unreachable => { }
        client::ErrorKind::TimedOut => { }
        client::ErrorKind::NotFound => { }
        client::ErrorKind::TooLarge => { }
        client::ErrorKind::OffsetOutOfRange => { }
        client::ErrorKind::Corrupt => { }
        client::ErrorKind::Fenced => { }
        client::ErrorKind::Abortable => { }
        client::ErrorKind::Refused => { }
        client::ErrorKind::Closed => { }
        client::ErrorKind::Invalid => { }
        _ => {}
    } }
    fn _traits_0(it: client::ErrorKind) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::FeatureDowngrade (enum)
    fn _variants(it: client::FeatureDowngrade) { match it {
        client::FeatureDowngrade::Refused => { }
        client::FeatureDowngrade::Safe => { }
        client::FeatureDowngrade::Unsafe => { }
    } }
    fn _traits_0(it: client::FeatureDowngrade) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::FeatureUpdate (struct)
    fn _fields(it: client::FeatureUpdate) {
        let client::FeatureUpdate { name, level, downgrade } = it;
        is::<String>(name);
        is::<i16>(level);
        is::<client::FeatureDowngrade>(downgrade);
    }
    fn _traits_0(it: client::FeatureUpdate) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Features (struct)
    fn _fields(it: client::Features) {
        let client::Features { supported, finalized, epoch, apis } = it;
        is::<Vec<(String, i16, i16)>>(supported);
        is::<Vec<(String, i16)>>(finalized);
        is::<Option<i64>>(epoch);
        is::<Vec<(i16, i16, i16)>>(apis);
    }
    fn _traits_0(it: client::Features) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::FencedProducer (struct)
    fn _fields(it: client::FencedProducer) {
        let client::FencedProducer { producer_id, producer_epoch } = it;
        is::<i64>(producer_id);
        is::<i16>(producer_epoch);
    }
    fn _traits_0(it: client::FencedProducer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::FirstRecord (struct)
    fn _fields(it: client::FirstRecord) {
        let client::FirstRecord { offset, timestamp } = it;
        is::<i64>(offset);
        is::<Option<client::Millis>>(timestamp);
    }
    fn _traits_0(it: client::FirstRecord) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupConfig (struct)
    fn _fields(it: client::GroupConfig) {
        let client::GroupConfig { id, instance_id, session_timeout, heartbeat_interval, max_poll_interval, assignors, auto_commit, auto_store, protocol, remote_assignor } = it;
        is::<Option<String>>(id);
        is::<Option<String>>(instance_id);
        is::<std::time::Duration>(session_timeout);
        is::<std::time::Duration>(heartbeat_interval);
        is::<std::time::Duration>(max_poll_interval);
        is::<Vec<client::Assignor>>(assignors);
        is::<Option<std::time::Duration>>(auto_commit);
        is::<bool>(auto_store);
        is::<client::GroupProtocol>(protocol);
        is::<Option<String>>(remote_assignor);
    }
    fn _traits_0(it: client::GroupConfig) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupConsumer (struct)
    fn new(client: &client::Client, config: client::ConsumerConfig, subscription: client::Subscription) -> Result<client::GroupConsumer, client::GroupError> { <client::GroupConsumer>::new(client, config, subscription) }
    fn poll(it: &client::GroupConsumer, max_wait: std::time::Duration) -> impl Future<Output = Result<client::GroupEvent, client::ConsumeError>> + Send { <client::GroupConsumer>::poll(it, max_wait) }
    fn records(it: &client::GroupConsumer, max_wait: std::time::Duration) -> impl Future<Output = Result<Vec<client::ConsumedRecord>, client::ConsumeError>> + Send { <client::GroupConsumer>::records(it, max_wait) }
    fn store_all(it: &client::GroupConsumer) { <client::GroupConsumer>::store_all(it) }
    fn store(it: &client::GroupConsumer, topic: &client::TopicName, partition: i32, upto: client::CommittedOffset) { <client::GroupConsumer>::store(it, topic, partition, upto) }
    fn commit(it: &client::GroupConsumer) -> impl Future<Output = Result<(), client::GroupError>> + Send { <client::GroupConsumer>::commit(it) }
    fn commit_soon(it: &client::GroupConsumer) { <client::GroupConsumer>::commit_soon(it) }
    fn close(it: client::GroupConsumer) -> impl Future<Output = Result<(), client::GroupError>> + Send { <client::GroupConsumer>::close(it) }
    fn seek(it: &client::GroupConsumer, topic: &client::TopicName, partition: i32, to: client::StartAt) -> Result<(), client::ConsumeError> { <client::GroupConsumer>::seek(it, topic, partition, to) }
    fn group_metadata(it: &client::GroupConsumer) -> client::GroupMetadata { <client::GroupConsumer>::group_metadata(it) }
    fn reader<'it>(it: &'it client::GroupConsumer) -> &'it client::Consumer { <client::GroupConsumer>::reader(it) }
    fn _traits_0(it: client::GroupConsumer) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::GroupDescription (struct)
    fn _fields(it: client::GroupDescription) {
        let client::GroupDescription { group, kind, state, coordinator, protocol_type, protocol, epoch, assignment_epoch, members } = it;
        is::<String>(group);
        is::<client::GroupType>(kind);
        is::<client::GroupState>(state);
        is::<i32>(coordinator);
        is::<String>(protocol_type);
        is::<Option<String>>(protocol);
        is::<Option<i32>>(epoch);
        is::<Option<i32>>(assignment_epoch);
        is::<Vec<client::GroupMember>>(members);
    }
    fn _traits_0(it: client::GroupDescription) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupError (enum)
    fn _variants(it: client::GroupError) { match it {
        client::GroupError::NoGroup => { }
        client::GroupError::Refused { group, code } => { is::<String>(group); is::<client::ErrorCode>(code); }
        client::GroupError::NotMember => { }
        client::GroupError::Offset { topic, partition, code } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<client::ErrorCode>(code); }
        client::GroupError::Client(_0) => { is::<client::ClientError>(_0); }
    } }
    fn retriable(it: &client::GroupError) -> bool { <client::GroupError>::retriable(it) }
    fn code(it: &client::GroupError) -> Option<client::ErrorCode> { <client::GroupError>::code(it) }
    fn _traits_0(it: client::ConsumeError) -> impl From<client::GroupError> { it }
    fn _traits_1(it: client::Error) -> impl From<client::GroupError> { it }
    fn _traits_2(it: client::GroupError) -> impl Clone + From<client::ClientError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::GroupEvent (enum)
    fn _variants(it: client::GroupEvent) { match it {
        client::GroupEvent::Records(_0) => { is::<Vec<client::ConsumedRecord>>(_0); }
        client::GroupEvent::Assigned(_0) => { is::<Vec<(client::TopicName, i32, Option<client::CommittedOffset>)>>(_0); }
        client::GroupEvent::Revoked(_0) => { is::<Vec<(client::TopicName, i32)>>(_0); }
        client::GroupEvent::Lost(_0) => { is::<Vec<(client::TopicName, i32)>>(_0); }
    } }
    fn _traits_0(it: client::GroupEvent) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupListing (struct)
    fn _fields(it: client::GroupListing) {
        let client::GroupListing { group, kind, state, protocol_type } = it;
        is::<String>(group);
        is::<Option<client::GroupType>>(kind);
        is::<Option<client::GroupState>>(state);
        is::<String>(protocol_type);
    }
    fn _traits_0(it: client::GroupListing) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupMember (struct)
    fn _fields(it: client::GroupMember) {
        let client::GroupMember { id, instance_id, rack, client_id, host, epoch, assignment, target } = it;
        is::<String>(id);
        is::<Option<String>>(instance_id);
        is::<Option<String>>(rack);
        is::<String>(client_id);
        is::<String>(host);
        is::<Option<i32>>(epoch);
        is::<Option<client::MemberAssignment>>(assignment);
        is::<Option<client::MemberAssignment>>(target);
    }
    fn _traits_0(it: client::GroupMember) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupMetadata (struct)
    fn _fields(it: client::GroupMetadata) {
        let client::GroupMetadata { group_id, generation, member_id, instance_id } = it;
        is::<String>(group_id);
        is::<i32>(generation);
        is::<String>(member_id);
        is::<Option<String>>(instance_id);
    }
    fn of(group_id: &str) -> client::GroupMetadata { <client::GroupMetadata>::of(group_id) }
    fn _traits_0(it: client::GroupMetadata) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupOffsets (type_alias)
    fn _target(it: client::GroupOffsets) -> std::collections::BTreeMap<(client::TopicName, i32), client::CommittedOffset> { it }
};

const _: () = { // client::GroupProtocol (enum)
    fn _variants(it: client::GroupProtocol) { match it {
        client::GroupProtocol::Classic => { }
        client::GroupProtocol::Consumer => { }
        _ => {}
    } }
    fn _traits_0(it: client::GroupProtocol) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::GroupState (enum)
    fn _variants(it: client::GroupState) { match it {
        client::GroupState::Empty => { }
        client::GroupState::Stable => { }
        client::GroupState::PreparingRebalance => { }
        client::GroupState::CompletingRebalance => { }
        client::GroupState::Assigning => { }
        client::GroupState::Reconciling => { }
        client::GroupState::NotReady => { }
        client::GroupState::Dead => { }
        client::GroupState::Other(_0) => { is::<String>(_0); }
    } }
    fn ALL() { is::<&'static [client::GroupState]>(<client::GroupState>::ALL); }
    fn as_str<'it>(it: &'it client::GroupState) -> &'it str { <client::GroupState>::as_str(it) }
    fn _traits_0(it: client::GroupState) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = String> { it }
};

const _: () = { // client::GroupType (enum)
    fn _variants(it: client::GroupType) { match it {
        client::GroupType::Classic => { }
        client::GroupType::Consumer => { }
        client::GroupType::Share => { }
        client::GroupType::Streams => { }
        client::GroupType::Other(_0) => { is::<String>(_0); }
    } }
    fn ALL() { is::<&'static [client::GroupType]>(<client::GroupType>::ALL); }
    fn as_str<'it>(it: &'it client::GroupType) -> &'it str { <client::GroupType>::as_str(it) }
    fn _traits_0(it: client::GroupType) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = String> { it }
};

const _: () = { // client::Header (struct)
    fn _fields(it: client::Header) {
        let client::Header { key, value } = it;
        is::<client::Bytes>(key);
        is::<Option<client::Bytes>>(value);
    }
    fn _traits_0(it: client::Header) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::InvalidTopicName (enum)
    fn _variants(it: client::InvalidTopicName) { match it {
        client::InvalidTopicName::Empty => { }
        client::InvalidTopicName::Dots => { }
        client::InvalidTopicName::TooLong { length } => { is::<usize>(length); }
        client::InvalidTopicName::Character { found } => { is::<char>(found); }
    } }
    fn _path_0(it: base::InvalidTopicName) -> client::InvalidTopicName { it }
    fn _traits_0(it: client::InvalidTopicName) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Isolation (enum)
    fn _variants(it: client::Isolation) { match it {
        client::Isolation::ReadUncommitted => { }
        client::Isolation::ReadCommitted => { }
    } }
    fn _traits_0(it: client::Isolation) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ListedOffset (struct)
    fn _fields(it: client::ListedOffset) {
        let client::ListedOffset { offset, timestamp, leader_epoch } = it;
        is::<Option<i64>>(offset);
        is::<Option<i64>>(timestamp);
        is::<Option<i32>>(leader_epoch);
    }
    fn _traits_0(it: client::ListedOffset) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::LogDir (struct)
    fn _fields(it: client::LogDir) {
        let client::LogDir { broker, path, error, total_bytes, usable_bytes, partitions } = it;
        is::<i32>(broker);
        is::<String>(path);
        is::<Option<client::ClientError>>(error);
        is::<Option<i64>>(total_bytes);
        is::<Option<i64>>(usable_bytes);
        is::<Vec<client::LogDirPartition>>(partitions);
    }
    fn _traits_0(it: client::LogDir) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::LogDirPartition (struct)
    fn _fields(it: client::LogDirPartition) {
        let client::LogDirPartition { topic, partition, size_bytes, offset_lag, future } = it;
        is::<String>(topic);
        is::<i32>(partition);
        is::<i64>(size_bytes);
        is::<i64>(offset_lag);
        is::<bool>(future);
    }
    fn _traits_0(it: client::LogDirPartition) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::MemberAssignment (type_alias)
    fn _target(it: client::MemberAssignment) -> std::collections::BTreeMap<client::TopicName, Vec<i32>> { it }
};

const _: () = { // client::Millis (struct)
    fn _fields(it: client::Millis) {
        let client::Millis(_0) = it;
        is::<i64>(_0);
    }
    fn _path_0(it: base::Millis) -> client::Millis { it }
    fn _traits_0(it: client::Millis) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::NewTopic (struct)
    fn _fields(it: client::NewTopic) {
        let client::NewTopic { name, partitions, replication_factor, assignments, configs } = it;
        is::<client::TopicName>(name);
        is::<Option<i32>>(partitions);
        is::<Option<i16>>(replication_factor);
        is::<Vec<Vec<i32>>>(assignments);
        is::<Vec<(String, String)>>(configs);
    }
    fn new(name: client::TopicName) -> client::NewTopic { <client::NewTopic>::new(name) }
    fn _traits_0(it: client::NewTopic) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::OAuthSettings (struct)
    fn _fields(it: client::OAuthSettings) {
        let client::OAuthSettings { url, client_id, client_secret, scope, encodes_credentials, extensions, tls, .. } = it;
        is::<client::OAuthUrl>(url);
        is::<String>(client_id);
        is::<client::Secret>(client_secret);
        is::<String>(scope);
        is::<bool>(encodes_credentials);
        is::<Vec<(String, String)>>(extensions);
        is::<client::Tls>(tls);
    }
    fn _path_0(it: net::OAuthSettings) -> client::OAuthSettings { it }
    fn from_jaas(url: client::OAuthUrl, login: Option<&auth::JaasLogin>) -> Result<client::OAuthSettings, &'static str> { <client::OAuthSettings>::from_jaas(url, login) }
    fn new(url: client::OAuthUrl, client_id: impl Into<String>, client_secret: impl Into<String>) -> client::OAuthSettings { <client::OAuthSettings>::new(url, client_id, client_secret) }
    fn _traits_0(it: client::OAuthSettings) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::OAuthTokens (struct)
    fn _path_0(it: net::OAuthTokens) -> client::OAuthTokens { it }
    fn new(settings: client::OAuthSettings) -> client::OAuthTokens { <client::OAuthTokens>::new(settings) }
    fn settings<'it>(it: &'it client::OAuthTokens) -> &'it client::OAuthSettings { <client::OAuthTokens>::settings(it) }
    fn credentials(it: &client::OAuthTokens) -> impl Future<Output = Result<client::SaslCredentials, client::SecurityError>> + Send { <client::OAuthTokens>::credentials(it) }
    fn _traits_0(it: client::OAuthTokens) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::OAuthUrl (enum)
    fn _variants(it: client::OAuthUrl) { match it {
        client::OAuthUrl::File(_0) => { is::<std::path::PathBuf>(_0); }
        client::OAuthUrl::Http(_0) => { is::<net::HttpUrl>(_0); }
    } }
    fn _path_0(it: net::OAuthUrl) -> client::OAuthUrl { it }
    fn parse(text: &str) -> Result<client::OAuthUrl, &'static str> { <client::OAuthUrl>::parse(text) }
    fn _traits_0(it: client::OAuthUrl) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::OffsetRange (struct)
    fn _fields(it: client::OffsetRange) {
        let client::OffsetRange { topic, partition, from, end } = it;
        is::<client::TopicName>(topic);
        is::<i32>(partition);
        is::<i64>(from);
        is::<i64>(end);
    }
    fn _traits_0(it: client::OffsetRange) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::OffsetReset (enum)
    fn _variants(it: client::OffsetReset) { match it {
        client::OffsetReset::Earliest => { }
        client::OffsetReset::Latest => { }
        client::OffsetReset::Error => { }
        client::OffsetReset::ByDuration(_0) => { is::<std::time::Duration>(_0); }
    } }
    fn _traits_0(it: client::OffsetReset) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::OffsetSpec (enum)
    fn _variants(it: client::OffsetSpec) { match it {
        client::OffsetSpec::Earliest => { }
        client::OffsetSpec::Latest => { }
        client::OffsetSpec::MaxTimestamp => { }
        client::OffsetSpec::At(_0) => { is::<client::Millis>(_0); }
    } }
    fn _traits_0(it: client::OffsetSpec) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::OpenTransaction (struct)
    fn _fields(it: client::OpenTransaction) {
        let client::OpenTransaction { topic, partition, producer } = it;
        is::<client::TopicName>(topic);
        is::<i32>(partition);
        is::<client::ActiveProducer>(producer);
    }
    fn idle_for(it: &client::OpenTransaction, now: client::Millis) -> std::time::Duration { <client::OpenTransaction>::idle_for(it, now) }
    fn _traits_0(it: client::OpenTransaction) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::PartitionChoice (enum)
    fn _variants(it: client::PartitionChoice) { match it {
        client::PartitionChoice::Partition(_0) => { is::<u32>(_0); }
        client::PartitionChoice::Sticky => { }
    } }
    fn _traits_0(it: client::PartitionChoice) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::PartitionDescription (struct)
    fn _fields(it: client::PartitionDescription) {
        let client::PartitionDescription { partition, leader, leader_epoch, replicas, isr, offline } = it;
        is::<i32>(partition);
        is::<Option<i32>>(leader);
        is::<Option<i32>>(leader_epoch);
        is::<Vec<i32>>(replicas);
        is::<Vec<i32>>(isr);
        is::<Vec<i32>>(offline);
    }
    fn _traits_0(it: client::PartitionDescription) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Partitioner (trait)
    fn _object(it: &dyn client::Partitioner) {}
    fn _supertraits(it: impl client::Partitioner) -> impl Send + Sync + std::fmt::Debug { it }
    fn choose<This: client::Partitioner>(it: &This, record: client::PartitionerInput<'_>, partitions: u32) -> client::PartitionChoice { <This as client::Partitioner>::choose(it, record, partitions) }
    fn choose_for_record<This: client::Partitioner>(it: &This, record: &client::ProducerRecord, partitions: u32) -> client::PartitionChoice { <This as client::Partitioner>::choose_for_record(it, record, partitions) }
    struct Own<Any>(Any);
    impl<Any> client::Partitioner for Own<Any> where Self: Send + Sync + std::fmt::Debug {
        fn choose(self: &Self, _: client::PartitionerInput<'_>, _: u32) -> client::PartitionChoice { any() }
    }
};

const _: () = { // client::PartitionerInput (struct)
    fn _fields<'a>(it: client::PartitionerInput<'a>) {
        let client::PartitionerInput { topic, key, value } = it;
        is::<&'a str>(topic);
        is::<Option<&'a [u8]>>(key);
        is::<Option<&'a [u8]>>(value);
    }
    fn _traits_0<'a>(it: client::PartitionerInput<'a>) -> impl Clone + Copy + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Polled (type_alias)
    fn _target(it: client::Polled) -> client::GroupEvent { it }
};

const _: () = { // client::ProduceError (enum)
    fn _variants(it: client::ProduceError) { match it {
        client::ProduceError::TooLarge { bytes, max, limit } => { is::<usize>(bytes); is::<usize>(max); is::<&'static str>(limit); }
        client::ProduceError::Blocked { what, after, cause } => { is::<&'static str>(what); is::<std::time::Duration>(after); is::<Option<client::ClientError>>(cause); }
        client::ProduceError::TimedOut { topic, partition, after, sent, last } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<std::time::Duration>(after); is::<bool>(sent); is::<Option<std::sync::Arc<client::ClientError>>>(last); }
        client::ProduceError::Refused { topic, partition, code, message } => { is::<client::TopicName>(topic); is::<i32>(partition); is::<client::ErrorCode>(code); is::<Option<String>>(message); }
        client::ProduceError::Client(_0) => { is::<client::ClientError>(_0); }
        client::ProduceError::Aborted { topic, partition } => { is::<client::TopicName>(topic); is::<i32>(partition); }
        client::ProduceError::Transaction(_0) => { is::<client::TransactionError>(_0); }
        client::ProduceError::Closed => { }
    } }
    fn retriable(it: &client::ProduceError) -> bool { <client::ProduceError>::retriable(it) }
    fn code(it: &client::ProduceError) -> Option<client::ErrorCode> { <client::ProduceError>::code(it) }
    fn _traits_0(it: client::Error) -> impl From<client::ProduceError> { it }
    fn _traits_1(it: client::ProduceError) -> impl Clone + From<client::ClientError> + From<client::TransactionError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::Producer (struct)
    fn new(client: &client::Client, config: client::ProducerConfig) -> client::Producer { <client::Producer>::new(client, config) }
    fn send(it: &client::Producer, record: client::ProducerRecord) -> impl Future<Output = Result<client::Delivery, client::ProduceError>> + Send { <client::Producer>::send(it, record) }
    fn send_and_wait(it: &client::Producer, record: client::ProducerRecord) -> impl Future<Output = Result<client::RecordMetadata, client::ProduceError>> + Send { <client::Producer>::send_and_wait(it, record) }
    fn try_send(it: &client::Producer, record: &client::ProducerRecord) -> Option<Result<client::Delivery, client::ProduceError>> { <client::Producer>::try_send(it, record) }
    fn flush(it: &client::Producer) -> impl Future<Output = ()> + Send { <client::Producer>::flush(it) }
    fn close(it: client::Producer) -> impl Future<Output = client::Totals> + Send { <client::Producer>::close(it) }
    fn totals(it: &client::Producer) -> client::Totals { <client::Producer>::totals(it) }
    fn buffered_bytes(it: &client::Producer) -> usize { <client::Producer>::buffered_bytes(it) }
    fn _traits_0(it: client::Producer) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ProducerConfig (struct)
    fn _fields(it: client::ProducerConfig) {
        let client::ProducerConfig { acks, idempotent, batch_bytes, linger, compression, buffer_bytes, max_block, delivery_timeout, request_timeout, max_request_bytes, max_in_flight, may_reorder, retries, partitioner, transactional_id, transaction_timeout } = it;
        is::<client::Acks>(acks);
        is::<bool>(idempotent);
        is::<usize>(batch_bytes);
        is::<std::time::Duration>(linger);
        is::<client::Compression>(compression);
        is::<usize>(buffer_bytes);
        is::<std::time::Duration>(max_block);
        is::<std::time::Duration>(delivery_timeout);
        is::<std::time::Duration>(request_timeout);
        is::<usize>(max_request_bytes);
        is::<usize>(max_in_flight);
        is::<bool>(may_reorder);
        is::<u32>(retries);
        is::<std::sync::Arc<dyn client::Partitioner>>(partitioner);
        is::<Option<String>>(transactional_id);
        is::<std::time::Duration>(transaction_timeout);
    }
    fn from_properties(entries: &[(String, String)]) -> Result<client::ProducerConfig, Vec<client::PropertyError>> { <client::ProducerConfig>::from_properties(entries) }
    fn record_limit(it: &client::ProducerConfig) -> (usize, &'static str) { <client::ProducerConfig>::record_limit(it) }
    fn _traits_0(it: client::ProducerConfig) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ProducerRecord (struct)
    fn _fields(it: client::ProducerRecord) {
        let client::ProducerRecord { topic, partition, timestamp, key, value, headers } = it;
        is::<client::TopicName>(topic);
        is::<Option<i32>>(partition);
        is::<Option<i64>>(timestamp);
        is::<Option<client::Bytes>>(key);
        is::<Option<client::Bytes>>(value);
        is::<Vec<(client::ByteString, Option<client::Bytes>)>>(headers);
    }
    fn new(topic: client::TopicName, value: impl Into<client::Bytes>) -> client::ProducerRecord { <client::ProducerRecord>::new(topic, value) }
    fn with_key(it: client::ProducerRecord, key: impl Into<client::Bytes>) -> client::ProducerRecord { <client::ProducerRecord>::with_key(it, key) }
    fn _traits_0(it: client::ProducerRecord) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::PropertyError (enum)
    fn _variants(it: client::PropertyError) { match it {
        client::PropertyError::Unknown { name, nearest } => { is::<String>(name); is::<Option<&'static str>>(nearest); }
        client::PropertyError::NotHonoured { name, reason } => { is::<String>(name); is::<&'static str>(reason); }
        client::PropertyError::WrongRole { name, belongs_to } => { is::<String>(name); is::<client::Role>(belongs_to); }
        client::PropertyError::BadValue { name, value, wanted } => { is::<String>(name); is::<String>(value); is::<&'static str>(wanted); }
        client::PropertyError::BadLine { line } => { is::<usize>(line); }
    } }
    fn _traits_0(it: client::Error) -> impl From<client::PropertyError> { it }
    fn _traits_1(it: client::PropertyError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::QuorumDescription (struct)
    fn _fields(it: client::QuorumDescription) {
        let client::QuorumDescription { leader, leader_epoch, high_watermark, voters, observers, .. } = it;
        is::<i32>(leader);
        is::<i32>(leader_epoch);
        is::<i64>(high_watermark);
        is::<Vec<client::QuorumReplica>>(voters);
        is::<Vec<client::QuorumReplica>>(observers);
    }
    fn _traits_0(it: client::QuorumDescription) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::QuorumEndpoint (struct)
    fn _fields(it: client::QuorumEndpoint) {
        let client::QuorumEndpoint { listener, host, port } = it;
        is::<String>(listener);
        is::<String>(host);
        is::<u16>(port);
    }
    fn _traits_0(it: client::QuorumEndpoint) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::QuorumReplica (struct)
    fn _fields(it: client::QuorumReplica) {
        let client::QuorumReplica { id, directory_id, log_end_offset, last_fetch, last_caught_up, endpoints, .. } = it;
        is::<i32>(id);
        is::<Option<client::TopicId>>(directory_id);
        is::<Option<i64>>(log_end_offset);
        is::<Option<i64>>(last_fetch);
        is::<Option<i64>>(last_caught_up);
        is::<Vec<client::QuorumEndpoint>>(endpoints);
    }
    fn _traits_0(it: client::QuorumReplica) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::RandomPartitioner (struct)
    fn new(seed: u32) -> client::RandomPartitioner { <client::RandomPartitioner>::new(seed) }
    fn _traits_0(it: client::RandomPartitioner) -> impl Send + Sync + Unpin + client::Partitioner + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Reassignment (struct)
    fn _fields(it: client::Reassignment) {
        let client::Reassignment { topic, partition, replicas, adding, removing } = it;
        is::<String>(topic);
        is::<i32>(partition);
        is::<Vec<i32>>(replicas);
        is::<Vec<i32>>(adding);
        is::<Vec<i32>>(removing);
    }
    fn _traits_0(it: client::Reassignment) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::RecordMetadata (struct)
    fn _fields(it: client::RecordMetadata) {
        let client::RecordMetadata { topic, partition, offset, timestamp } = it;
        is::<client::TopicName>(topic);
        is::<i32>(partition);
        is::<Option<i64>>(offset);
        is::<i64>(timestamp);
    }
    fn _traits_0(it: client::RecordMetadata) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::RegisteredBroker (struct)
    fn _fields(it: client::RegisteredBroker) {
        let client::RegisteredBroker { info, fenced, .. } = it;
        is::<client::BrokerInfo>(info);
        is::<bool>(fenced);
    }
    fn _traits_0(it: client::RegisteredBroker) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::RenewingLogin (struct)
    fn _path_0(it: net::RenewingLogin) -> client::RenewingLogin { it }
    fn _traits_0(it: client::RenewingLogin) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ReplicaBatches (struct)
    fn _fields(it: client::ReplicaBatches) {
        let client::ReplicaBatches { batches, high_watermark } = it;
        is::<Vec<client::BatchChecksum>>(batches);
        is::<i64>(high_watermark);
    }
    fn _traits_0(it: client::ReplicaBatches) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ReplicaMove (struct)
    fn _fields(it: client::ReplicaMove) {
        let client::ReplicaMove { topic, partition, replicas } = it;
        is::<client::TopicName>(topic);
        is::<i32>(partition);
        is::<Option<Vec<i32>>>(replicas);
    }
    fn _traits_0(it: client::ReplicaMove) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Role (enum)
    fn _variants(it: client::Role) { match it {
        client::Role::Admin => { }
        client::Role::Producer => { }
        client::Role::Consumer => { }
    } }
    fn _traits_0(it: client::Role) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::RoundRobinPartitioner (struct)
    fn _traits_0(it: client::RoundRobinPartitioner) -> impl Default + Send + Sync + Unpin + client::Partitioner + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Routed (type_alias)
    fn _target<'a>(it: client::Routed<'a>) -> client::PartitionerInput<'a> { it }
};

const _: () = { // client::SaslCredentials (struct)
    fn _fields(it: client::SaslCredentials) {
        let client::SaslCredentials { mechanism, username, password, is_token, extensions, .. } = it;
        is::<client::SaslMechanism>(mechanism);
        is::<String>(username);
        is::<client::Secret>(password);
        is::<bool>(is_token);
        is::<Vec<(String, String)>>(extensions);
    }
    fn _path_0(it: auth::SaslCredentials) -> client::SaslCredentials { it }
    fn new(mechanism: client::SaslMechanism, username: impl Into<String>, password: impl Into<String>) -> client::SaslCredentials { <client::SaslCredentials>::new(mechanism, username, password) }
    fn _traits_0(it: client::SaslCredentials) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::SaslMechanism (enum)
    fn _variants(it: client::SaslMechanism) { match it {
        client::SaslMechanism::Plain => { }
        client::SaslMechanism::ScramSha256 => { }
        client::SaslMechanism::ScramSha512 => { }
        client::SaslMechanism::OAuthBearer => { }
    } }
    fn _path_0(it: auth::SaslMechanism) -> client::SaslMechanism { it }
    fn ALL() { is::<[client::SaslMechanism; 4]>(<client::SaslMechanism>::ALL); }
    fn WITH_PASSWORDS() { is::<[client::SaslMechanism; 3]>(<client::SaslMechanism>::WITH_PASSWORDS); }
    fn name(it: client::SaslMechanism) -> &'static str { <client::SaslMechanism>::name(it) }
    fn scram_number(it: client::SaslMechanism) -> Option<i8> { <client::SaslMechanism>::scram_number(it) }
    fn scram(number: i8) -> Option<client::SaslMechanism> { <client::SaslMechanism>::scram(number) }
    fn named(name: &str) -> Option<client::SaslMechanism> { <client::SaslMechanism>::named(name) }
    fn _traits_0(it: client::SaslMechanism) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ScramUser (struct)
    fn _fields(it: client::ScramUser) {
        let client::ScramUser { name, mechanism, iterations } = it;
        is::<String>(name);
        is::<client::SaslMechanism>(mechanism);
        is::<i32>(iterations);
    }
    fn _traits_0(it: client::ScramUser) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Secret (struct)
    fn _path_0(it: base::Secret) -> client::Secret { it }
    fn new(text: impl Into<String>) -> client::Secret { <client::Secret>::new(text) }
    fn expose<'it>(it: &'it client::Secret) -> &'it str { <client::Secret>::expose(it) }
    fn _traits_0(it: client::Secret) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Security (struct)
    fn _fields(it: client::Security) {
        let client::Security { tls, sasl, oauth, cloud, kerberos, dialer, .. } = it;
        is::<Option<client::Tls>>(tls);
        is::<Option<client::SaslCredentials>>(sasl);
        is::<Option<client::OAuthTokens>>(oauth);
        is::<Option<client::RenewingLogin>>(cloud);
        is::<Option<std::sync::Arc<dyn net::KerberosLogin>>>(kerberos);
        is::<client::Dialer>(dialer);
    }
    fn _path_0(it: net::Security) -> client::Security { it }
    fn mechanism(it: &client::Security) -> Option<&'static str> { <client::Security>::mechanism(it) }
    fn _traits_0(it: client::Security) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::SecurityError (enum)
    fn _variants(it: client::SecurityError) { match it {
        client::SecurityError::Store { name, detail } => { is::<String>(name); is::<String>(detail); }
        client::SecurityError::Settings(_0) => { is::<String>(_0); }
        client::SecurityError::NotTls => { }
        client::SecurityError::ClosedInHandshake => { }
        client::SecurityError::UnknownIssuer { issuer, trusted } => { is::<String>(issuer); is::<usize>(trusted); }
        client::SecurityError::WrongName { host, names } => { is::<String>(host); is::<String>(names); }
        client::SecurityError::NotValidNow(_0) => { is::<String>(_0); }
        client::SecurityError::BadCertificate(_0) => { is::<String>(_0); }
        client::SecurityError::RefusedByBroker(_0) => { is::<String>(_0); }
        client::SecurityError::ClientCertificateWanted => { }
        client::SecurityError::Handshake(_0) => { is::<String>(_0); }
        client::SecurityError::MechanismNotEnabled { mechanism, enabled } => { is::<client::SaslMechanism>(mechanism); is::<Vec<String>>(enabled); }
        client::SecurityError::NoSasl => { }
        client::SecurityError::LoginRefused { username, mechanism, message } => { is::<String>(username); is::<client::SaslMechanism>(mechanism); is::<String>(message); }
        client::SecurityError::Token { url, detail, may_recover } => { is::<String>(url); is::<String>(detail); is::<bool>(may_recover); }
        client::SecurityError::Credentials { origin, detail, may_recover } => { is::<String>(origin); is::<String>(detail); is::<bool>(may_recover); }
        client::SecurityError::CloudLoginRefused { mechanism, message } => { is::<&'static str>(mechanism); is::<String>(message); }
        client::SecurityError::Kerberos { detail, may_recover } => { is::<String>(detail); is::<bool>(may_recover); }
        client::SecurityError::LoginDeferred(_0) => { is::<String>(_0); }
        client::SecurityError::Proxy(_0) => { is::<String>(_0); }
        client::SecurityError::Login(_0) => { is::<auth::SaslError>(_0); }
        client::SecurityError::MayNeedTls => { }
        client::SecurityError::MayNeedSasl => { }
        _ => {}
    } }
    fn _path_0(it: net::SecurityError) -> client::SecurityError { it }
    fn within(error: &std::io::Error) -> Option<&client::SecurityError> { <client::SecurityError>::within(error) }
    fn retriable(it: &client::SecurityError) -> bool { <client::SecurityError>::retriable(it) }
    fn _traits_0(it: client::SecurityError) -> impl Clone + From<auth::SaslError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: std::io::Error) -> impl From<client::SecurityError> { it }
};

const _: () = { // client::Share (type_alias)
    fn _target(it: client::Share) -> client::MemberAssignment { it }
};

const _: () = { // client::ShareConfig (struct)
    fn _fields(it: client::ShareConfig) {
        let client::ShareConfig { max_records, is_limit_exact, .. } = it;
        is::<usize>(max_records);
        is::<bool>(is_limit_exact);
    }
    fn _traits_0(it: client::ShareConfig) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ShareConsumer (struct)
    fn subscribe(client: &client::Client, group: &str, topics: &[client::TopicName], config: client::ShareConfig) -> client::ShareConsumer { <client::ShareConsumer>::subscribe(client, group, topics, config) }
    fn set_max_records(it: &mut client::ShareConsumer, count: usize) { <client::ShareConsumer>::set_max_records(it, count) }
    fn lock_duration(it: &client::ShareConsumer) -> Option<std::time::Duration> { <client::ShareConsumer>::lock_duration(it) }
    fn take_lost(it: &mut client::ShareConsumer) -> u64 { <client::ShareConsumer>::take_lost(it) }
    fn poll(it: &mut client::ShareConsumer, wait: std::time::Duration) -> impl Future<Output = Result<Vec<client::ShareRecord>, client::ConsumeError>> + Send { <client::ShareConsumer>::poll(it, wait) }
    fn acknowledge(it: &mut client::ShareConsumer, record: &client::ShareRecord, outcome: client::Acknowledgement) { <client::ShareConsumer>::acknowledge(it, record, outcome) }
    fn commit(it: &mut client::ShareConsumer) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::ShareConsumer>::commit(it) }
    fn close(it: client::ShareConsumer) -> impl Future<Output = Result<(), client::ClientError>> + Send { <client::ShareConsumer>::close(it) }
    fn give_back(it: client::ShareConsumer) -> impl Future<Output = Result<bool, client::ClientError>> + Send { <client::ShareConsumer>::give_back(it) }
    fn _traits_0(it: client::ShareConsumer) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::ShareOffset (struct)
    fn _fields(it: client::ShareOffset) {
        let client::ShareOffset { start, lag, .. } = it;
        is::<Option<i64>>(start);
        is::<Option<i64>>(lag);
    }
    fn _traits_0(it: client::ShareOffset) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::ShareRecord (struct)
    fn _fields(it: client::ShareRecord) {
        let client::ShareRecord { record, deliveries, .. } = it;
        is::<client::ConsumedRecord>(record);
        is::<u16>(deliveries);
    }
    fn _traits_0(it: client::ShareRecord) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::StartAt (enum)
    fn _variants(it: client::StartAt) { match it {
        client::StartAt::Earliest => { }
        client::StartAt::Latest => { }
        client::StartAt::Offset(_0) => { is::<i64>(_0); }
        client::StartAt::Last(_0) => { is::<i64>(_0); }
        client::StartAt::Timestamp(_0) => { is::<client::Millis>(_0); }
    } }
    fn _traits_0(it: client::StartAt) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::StickyPartitioner (struct)
    fn _fields(it: client::StickyPartitioner) {
        let client::StickyPartitioner = it;
    }
    fn _traits_0(it: client::StickyPartitioner) -> impl Clone + Copy + Default + Send + Sync + Unpin + client::Partitioner + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Subscription (enum)
    fn _variants(it: client::Subscription) { match it {
        client::Subscription::Topics(_0) => { is::<Vec<client::TopicName>>(_0); }
        client::Subscription::Matching(_0) => { is::<std::sync::Arc<dyn Fn(&client::TopicListing) -> bool + Send + Sync>>(_0); }
    } }
    fn _traits_0(it: client::Subscription) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::TimestampType (enum)
    fn _variants(it: client::TimestampType) { match it {
        client::TimestampType::CreateTime => { }
        client::TimestampType::LogAppendTime => { }
    } }
    fn _path_0(it: record::TimestampType) -> client::TimestampType { it }
    fn _traits_0(it: client::TimestampType) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Tls (struct)
    fn _path_0(it: net::Tls) -> client::Tls { it }
    fn new(settings: client::TlsSettings) -> client::Tls { <client::Tls>::new(settings) }
    fn settings<'it>(it: &'it client::Tls) -> &'it client::TlsSettings { <client::Tls>::settings(it) }
    fn load(it: &client::Tls) -> Result<(), client::SecurityError> { <client::Tls>::load(it) }
    fn _traits_0(it: client::Tls) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::TlsSettings (struct)
    fn _fields(it: client::TlsSettings) {
        let client::TlsSettings { trusted, trusted_password, identity, identity_password, key_password, verify_certificate, verify_hostname, versions, cipher_suites, .. } = it;
        is::<Vec<client::TlsSource>>(trusted);
        is::<Option<client::Secret>>(trusted_password);
        is::<Vec<client::TlsSource>>(identity);
        is::<Option<client::Secret>>(identity_password);
        is::<Option<client::Secret>>(key_password);
        is::<bool>(verify_certificate);
        is::<bool>(verify_hostname);
        is::<Vec<client::TlsVersion>>(versions);
        is::<Vec<String>>(cipher_suites);
    }
    fn _path_0(it: net::TlsSettings) -> client::TlsSettings { it }
    fn _traits_0(it: client::TlsSettings) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TlsSource (enum)
    fn _variants(it: client::TlsSource) { match it {
        client::TlsSource::Path(_0) => { is::<std::path::PathBuf>(_0); }
        client::TlsSource::Pem(_0) => { is::<client::Secret>(_0); }
    } }
    fn _path_0(it: net::TlsSource) -> client::TlsSource { it }
    fn _traits_0(it: client::TlsSource) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TlsVersion (enum)
    fn _variants(it: client::TlsVersion) { match it {
        client::TlsVersion::V1_2 => { }
        client::TlsVersion::V1_3 => { }
    } }
    fn _path_0(it: net::TlsVersion) -> client::TlsVersion { it }
    fn _traits_0(it: client::TlsVersion) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TopicDescription (struct)
    fn _fields(it: client::TopicDescription) {
        let client::TopicDescription { name, id, internal, partitions } = it;
        is::<client::TopicName>(name);
        is::<client::TopicId>(id);
        is::<bool>(internal);
        is::<Vec<client::PartitionDescription>>(partitions);
    }
    fn _traits_0(it: client::TopicDescription) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TopicId (struct)
    fn _fields(it: client::TopicId) {
        let client::TopicId(_0) = it;
        is::<[u8; 16]>(_0);
    }
    fn _path_0(it: base::TopicId) -> client::TopicId { it }
    fn _path_1(it: wire::Uuid) -> client::TopicId { it }
    fn ZERO() { is::<client::TopicId>(<client::TopicId>::ZERO); }
    fn METADATA() { is::<client::TopicId>(<client::TopicId>::METADATA); }
    fn is_zero(it: client::TopicId) -> bool { <client::TopicId>::is_zero(it) }
    fn parse(text: &str) -> Option<client::TopicId> { <client::TopicId>::parse(text) }
    fn _traits_0(it: client::TopicId) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TopicListing (struct)
    fn _fields(it: client::TopicListing) {
        let client::TopicListing { name, id, partitions, replication_factor, internal } = it;
        is::<client::TopicName>(name);
        is::<client::TopicId>(id);
        is::<usize>(partitions);
        is::<usize>(replication_factor);
        is::<bool>(internal);
    }
    fn _traits_0(it: client::TopicListing) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TopicName (struct)
    fn _path_0(it: base::TopicName) -> client::TopicName { it }
    fn MAX_LEN() { is::<usize>(<client::TopicName>::MAX_LEN); }
    fn SCHEMAS() { is::<&str>(<client::TopicName>::SCHEMAS); }
    fn new(name: &str) -> Result<client::TopicName, client::InvalidTopicName> { <client::TopicName>::new(name) }
    fn as_str<'it>(it: &'it client::TopicName) -> &'it str { <client::TopicName>::as_str(it) }
    fn is_internal(it: &client::TopicName) -> bool { <client::TopicName>::is_internal(it) }
    fn holds_state(it: &client::TopicName) -> bool { <client::TopicName>::holds_state(it) }
    fn collision_key(it: &client::TopicName) -> String { <client::TopicName>::collision_key(it) }
    fn _traits_0(it: client::TopicName) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::borrow::Borrow<str> + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::ops::Deref<Target = str> + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Totals (struct)
    fn _fields(it: client::Totals) {
        let client::Totals { delivered, failed, first_error } = it;
        is::<u64>(delivered);
        is::<u64>(failed);
        is::<Option<client::ProduceError>>(first_error);
    }
    fn _traits_0(it: client::Totals) -> impl Clone + Default + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::TransactionDescription (struct)
    fn _fields(it: client::TransactionDescription) {
        let client::TransactionDescription { transactional_id, coordinator, state, producer_id, producer_epoch, timeout, started_at, partitions } = it;
        is::<String>(transactional_id);
        is::<i32>(coordinator);
        is::<client::TransactionState>(state);
        is::<i64>(producer_id);
        is::<i16>(producer_epoch);
        is::<std::time::Duration>(timeout);
        is::<Option<client::Millis>>(started_at);
        is::<Vec<(client::TopicName, i32)>>(partitions);
    }
    fn _traits_0(it: client::TransactionDescription) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TransactionError (enum)
    fn _variants(it: client::TransactionError) { match it {
        client::TransactionError::TimedOut { what, after, last } => { is::<&'static str>(what); is::<std::time::Duration>(after); is::<Option<std::sync::Arc<client::ClientError>>>(last); }
        client::TransactionError::Abortable { cause } => { is::<std::sync::Arc<client::AbortCause>>(cause); }
        client::TransactionError::Fenced { transactional_id, code } => { is::<String>(transactional_id); is::<client::ErrorCode>(code); }
        client::TransactionError::Fatal { transactional_id, cause } => { is::<String>(transactional_id); is::<std::sync::Arc<client::AbortCause>>(cause); }
        client::TransactionError::OutOfTurn { what, state } => { is::<&'static str>(what); is::<&'static str>(state); }
        client::TransactionError::BadConfig(_0) => { is::<&'static str>(_0); }
    } }
    fn class(it: &client::TransactionError) -> client::ErrorClass { <client::TransactionError>::class(it) }
    fn code(it: &client::TransactionError) -> Option<client::ErrorCode> { <client::TransactionError>::code(it) }
    fn _traits_0(it: client::Error) -> impl From<client::TransactionError> { it }
    fn _traits_1(it: client::ProduceError) -> impl From<client::TransactionError> { it }
    fn _traits_2(it: client::TransactionError) -> impl Clone + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // client::TransactionFilter (struct)
    fn _fields(it: client::TransactionFilter) {
        let client::TransactionFilter { states, producer_ids, older_than, pattern } = it;
        is::<Vec<client::TransactionState>>(states);
        is::<Vec<i64>>(producer_ids);
        is::<Option<std::time::Duration>>(older_than);
        is::<Option<String>>(pattern);
    }
    fn _traits_0(it: client::TransactionFilter) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TransactionListing (struct)
    fn _fields(it: client::TransactionListing) {
        let client::TransactionListing { transactional_id, coordinator, producer_id, state } = it;
        is::<String>(transactional_id);
        is::<i32>(coordinator);
        is::<i64>(producer_id);
        is::<client::TransactionState>(state);
    }
    fn _traits_0(it: client::TransactionListing) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::TransactionState (enum)
    fn _variants(it: client::TransactionState) { match it {
        client::TransactionState::Empty => { }
        client::TransactionState::Ongoing => { }
        client::TransactionState::PrepareCommit => { }
        client::TransactionState::PrepareAbort => { }
        client::TransactionState::CompleteCommit => { }
        client::TransactionState::CompleteAbort => { }
        client::TransactionState::Dead => { }
        client::TransactionState::PrepareEpochFence => { }
        client::TransactionState::Other(_0) => { is::<String>(_0); }
    } }
    fn ALL() { is::<&'static [client::TransactionState]>(<client::TransactionState>::ALL); }
    fn as_str<'it>(it: &'it client::TransactionState) -> &'it str { <client::TransactionState>::as_str(it) }
    fn _traits_0(it: client::TransactionState) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = String> { it }
};

const _: () = { // client::TransactionalProducer (struct)
    fn init(client: &client::Client, config: client::ProducerConfig) -> impl Future<Output = Result<client::TransactionalProducer, client::TransactionError>> + Send { <client::TransactionalProducer>::init(client, config) }
    fn begin(it: &client::TransactionalProducer) -> Result<(), client::TransactionError> { <client::TransactionalProducer>::begin(it) }
    fn send(it: &client::TransactionalProducer, record: client::ProducerRecord) -> impl Future<Output = Result<client::Delivery, client::ProduceError>> + Send { <client::TransactionalProducer>::send(it, record) }
    fn send_offsets(it: &client::TransactionalProducer, offsets: client::GroupOffsets, group: &client::GroupMetadata) -> impl Future<Output = Result<(), client::TransactionError>> + Send { <client::TransactionalProducer>::send_offsets(it, offsets, group) }
    fn commit(it: &client::TransactionalProducer) -> impl Future<Output = Result<(), client::TransactionError>> + Send { <client::TransactionalProducer>::commit(it) }
    fn abort(it: &client::TransactionalProducer) -> impl Future<Output = Result<(), client::TransactionError>> + Send { <client::TransactionalProducer>::abort(it) }
    fn close(it: client::TransactionalProducer) -> impl Future<Output = Result<client::Totals, client::TransactionError>> + Send { <client::TransactionalProducer>::close(it) }
    fn totals(it: &client::TransactionalProducer) -> client::Totals { <client::TransactionalProducer>::totals(it) }
    fn buffered_bytes(it: &client::TransactionalProducer) -> usize { <client::TransactionalProducer>::buffered_bytes(it) }
    fn _traits_0(it: client::TransactionalProducer) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // client::Trash (struct)
    fn _fields(it: client::Trash) {
        let client::Trash { obstacle, topics, .. } = it;
        is::<Option<String>>(obstacle);
        is::<Vec<client::DeletedTopic>>(topics);
    }
    fn _traits_0(it: client::Trash) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Watermarks (struct)
    fn _fields(it: client::Watermarks) {
        let client::Watermarks { log_start, high_watermark, last_stable } = it;
        is::<i64>(log_start);
        is::<i64>(high_watermark);
        is::<i64>(last_stable);
    }
    fn _traits_0(it: client::Watermarks) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::Withheld (enum)
    fn _variants(it: client::Withheld) { match it {
        client::Withheld::Absent => { }
        client::Withheld::Denied => { }
    } }
    fn _traits_0(it: client::Withheld) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::assignor::Assignments (type_alias)
    fn _target(it: client::assignor::Assignments) -> std::collections::BTreeMap<client::ByteString, group::protocol::PartitionsByName> { it }
};

const _: () = { // client::assignor::Member (struct)
    fn _fields(it: client::assignor::Member) {
        let client::assignor::Member { instance_id, subscription } = it;
        is::<Option<client::ByteString>>(instance_id);
        is::<group::protocol::Subscription>(subscription);
    }
    fn _traits_0(it: client::assignor::Member) -> impl Clone + Default + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::assignor::Members (type_alias)
    fn _target(it: client::assignor::Members) -> std::collections::BTreeMap<client::ByteString, client::assignor::Member> { it }
};

const _: () = { // client::assignor::Shares (type_alias)
    fn _target(it: client::assignor::Shares) -> client::assignor::Assignments { it }
};

const _: () = { // client::assignor::TopicInfo (struct)
    fn _fields(it: client::assignor::TopicInfo) {
        let client::assignor::TopicInfo { partitions, racks } = it;
        is::<i32>(partitions);
        is::<Vec<std::collections::BTreeSet<client::ByteString>>>(racks);
    }
    fn _traits_0(it: client::assignor::TopicInfo) -> impl Clone + Default + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // client::assignor::Topics (type_alias)
    fn _target(it: client::assignor::Topics) -> std::collections::BTreeMap<client::ByteString, client::assignor::TopicInfo> { it }
};

const _: () = { // client::murmur2 (function)
    fn murmur2(key: &[u8]) -> u32 { client::murmur2(key) }
};

const _: () = { // client::parse_bootstrap_servers (function)
    fn parse_bootstrap_servers(text: &str) -> Result<Vec<String>, client::PropertyError> { client::parse_bootstrap_servers(text) }
};

const _: () = { // client::parse_properties (function)
    fn parse_properties(text: &str) -> Result<Vec<(String, String)>, Vec<client::PropertyError>> { client::parse_properties(text) }
};

const _: () = { // client::partitioner_by_name (function)
    fn by_name(name: &str) -> Result<std::sync::Arc<dyn client::Partitioner>, &'static str> { client::partitioner_by_name(name) }
};

const _: () = { // client::runtime (function)
    fn runtime() -> std::io::Result<::tokio::runtime::Runtime> { client::runtime() }
};

const _: () = { // client::shared_properties (function)
    fn shared_properties(role: client::Role, entries: &[(String, String)]) -> Result<Vec<(String, String)>, Vec<client::PropertyError>> { client::shared_properties(role, entries) }
};

const _: () = { // config::BrokerConfig (struct)
    fn _fields(it: config::BrokerConfig) {
        let config::BrokerConfig { advertised_listeners, allow_without_acls, checks_acls, auto_create_topics, leader_rebalance, broker_heartbeat_ms, rack, broker_session_ms, idle_ms, controlled_shutdown, controller_listeners, quorum_bootstrap_servers, quorum_voters, cordoned_log_dirs, default_replication_factor, token_check_ms, token_lifetime_ms, token_max_lifetime_ms, token_secret, delete_topics, creates_dead_letter_topics, dead_letter_prefix, fetch_max_bytes, follower_throttled_rate, consumer_assignors, consumer_heartbeat_ms, consumer_max_size, consumer_migration, consumer_session_ms, group_initial_delay_ms, group_max_session_ms, group_max_size, group_min_session_ms, share_max_deliveries, share_heartbeat_ms, share_max_sessions, share_max_size, share_max_locks, share_lock_ms, share_session_ms, streams_assignment_ms, streams_heartbeat_ms, streams_initial_delay_ms, streams_max_size, streams_standby_replicas, streams_required_tags, streams_session_ms, registration_timeout_ms, inter_broker_listener, allow_anonymous, max_in_flight_bytes, max_in_flight, max_transactional_ids, metrics_listener, metrics_max_client_series, metrics_max_groups, metrics_max_topics, open_files, producer_ids_per_second, io_timeout_ms, registry_listener, registry_security_listener, registry_topic, scrub_bytes_per_second, sendfile, trash_ms, zookeeper_projection, imbalance_check_s, leader_throttled_rate, security_protocols, listeners, cleaner_backoff_ms, cleaner_dedupe_bytes, cleaner_enable, cleaner_load_factor, cleaner_bytes_per_second, cleaner_threads, log_dirs, checkpoint_interval_ms, retention_check_interval_ms, max_connections, max_connections_per_ip, fetch_sessions, metadata_log_dir, metadata_snapshot_bytes, node_id, num_partitions, replica_fetchers, offset_metadata_max_bytes, offsets_check_interval_ms, offsets_retention_ms, offsets_partitions, offsets_replication_factor, offsets_segment_bytes, roles, producer_id_expiration_ms, queued_request_bytes, move_bytes_per_second, replica_fetch_backoff_ms, replica_fetch_max_bytes, replica_fetch_min_bytes, replica_fetch_response_max_bytes, replica_fetch_wait_ms, hwm_checkpoint_ms, replica_lag_ms, replica_selector, replication_quota_windows, replication_quota_window_seconds, shares_min_isr, shares_partitions, shares_prune_ms, shares_replication_factor, shares_segment_bytes, backlog, request_max_bytes, super_users, telemetry_max_bytes, transaction_abort_interval_ms, transaction_max_timeout_ms, transaction_verification, transaction_remove_interval_ms, transactions_min_isr, transactions_partitions, transactions_replication_factor, transactions_segment_bytes, transactional_id_expiration_ms, zookeeper_connect, security, metrics_security, cluster, controller_sockets, advertised_controllers, quorum, quotas, remote, topic, sources, unused } = it;
        is::<Vec<config::Listener>>(advertised_listeners);
        is::<bool>(allow_without_acls);
        is::<bool>(checks_acls);
        is::<bool>(auto_create_topics);
        is::<bool>(leader_rebalance);
        is::<i64>(broker_heartbeat_ms);
        is::<Option<String>>(rack);
        is::<i64>(broker_session_ms);
        is::<i64>(idle_ms);
        is::<bool>(controlled_shutdown);
        is::<Vec<String>>(controller_listeners);
        is::<Vec<String>>(quorum_bootstrap_servers);
        is::<Vec<String>>(quorum_voters);
        is::<Vec<String>>(cordoned_log_dirs);
        is::<i16>(default_replication_factor);
        is::<i64>(token_check_ms);
        is::<i64>(token_lifetime_ms);
        is::<i64>(token_max_lifetime_ms);
        is::<Option<client::Secret>>(token_secret);
        is::<bool>(delete_topics);
        is::<bool>(creates_dead_letter_topics);
        is::<String>(dead_letter_prefix);
        is::<usize>(fetch_max_bytes);
        is::<u64>(follower_throttled_rate);
        is::<Vec<&'static str>>(consumer_assignors);
        is::<i32>(consumer_heartbeat_ms);
        is::<usize>(consumer_max_size);
        is::<&'static str>(consumer_migration);
        is::<i32>(consumer_session_ms);
        is::<i32>(group_initial_delay_ms);
        is::<i32>(group_max_session_ms);
        is::<usize>(group_max_size);
        is::<i32>(group_min_session_ms);
        is::<i64>(share_max_deliveries);
        is::<i64>(share_heartbeat_ms);
        is::<usize>(share_max_sessions);
        is::<usize>(share_max_size);
        is::<i64>(share_max_locks);
        is::<i64>(share_lock_ms);
        is::<i64>(share_session_ms);
        is::<i32>(streams_assignment_ms);
        is::<i32>(streams_heartbeat_ms);
        is::<i32>(streams_initial_delay_ms);
        is::<usize>(streams_max_size);
        is::<i32>(streams_standby_replicas);
        is::<Vec<String>>(streams_required_tags);
        is::<i32>(streams_session_ms);
        is::<i64>(registration_timeout_ms);
        is::<Option<String>>(inter_broker_listener);
        is::<bool>(allow_anonymous);
        is::<usize>(max_in_flight_bytes);
        is::<usize>(max_in_flight);
        is::<usize>(max_transactional_ids);
        is::<Option<config::Listener>>(metrics_listener);
        is::<usize>(metrics_max_client_series);
        is::<usize>(metrics_max_groups);
        is::<usize>(metrics_max_topics);
        is::<usize>(open_files);
        is::<u32>(producer_ids_per_second);
        is::<i64>(io_timeout_ms);
        is::<Option<config::Listener>>(registry_listener);
        is::<Option<String>>(registry_security_listener);
        is::<String>(registry_topic);
        is::<u64>(scrub_bytes_per_second);
        is::<bool>(sendfile);
        is::<i64>(trash_ms);
        is::<bool>(zookeeper_projection);
        is::<i64>(imbalance_check_s);
        is::<u64>(leader_throttled_rate);
        is::<Vec<(String, config::SecurityProtocol)>>(security_protocols);
        is::<Vec<config::Listener>>(listeners);
        is::<i64>(cleaner_backoff_ms);
        is::<u64>(cleaner_dedupe_bytes);
        is::<bool>(cleaner_enable);
        is::<f64>(cleaner_load_factor);
        is::<f64>(cleaner_bytes_per_second);
        is::<usize>(cleaner_threads);
        is::<Vec<std::path::PathBuf>>(log_dirs);
        is::<i64>(checkpoint_interval_ms);
        is::<i64>(retention_check_interval_ms);
        is::<usize>(max_connections);
        is::<usize>(max_connections_per_ip);
        is::<usize>(fetch_sessions);
        is::<Option<std::path::PathBuf>>(metadata_log_dir);
        is::<u64>(metadata_snapshot_bytes);
        is::<i32>(node_id);
        is::<i32>(num_partitions);
        is::<usize>(replica_fetchers);
        is::<usize>(offset_metadata_max_bytes);
        is::<i64>(offsets_check_interval_ms);
        is::<i64>(offsets_retention_ms);
        is::<i32>(offsets_partitions);
        is::<Option<i16>>(offsets_replication_factor);
        is::<u32>(offsets_segment_bytes);
        is::<Vec<&'static str>>(roles);
        is::<i64>(producer_id_expiration_ms);
        is::<i64>(queued_request_bytes);
        is::<i64>(move_bytes_per_second);
        is::<i64>(replica_fetch_backoff_ms);
        is::<i32>(replica_fetch_max_bytes);
        is::<i32>(replica_fetch_min_bytes);
        is::<i32>(replica_fetch_response_max_bytes);
        is::<i32>(replica_fetch_wait_ms);
        is::<i64>(hwm_checkpoint_ms);
        is::<i64>(replica_lag_ms);
        is::<config::ReplicaSelector>(replica_selector);
        is::<i64>(replication_quota_windows);
        is::<i64>(replication_quota_window_seconds);
        is::<Option<i32>>(shares_min_isr);
        is::<i32>(shares_partitions);
        is::<i64>(shares_prune_ms);
        is::<Option<i16>>(shares_replication_factor);
        is::<u32>(shares_segment_bytes);
        is::<i32>(backlog);
        is::<usize>(request_max_bytes);
        is::<Vec<String>>(super_users);
        is::<i32>(telemetry_max_bytes);
        is::<i64>(transaction_abort_interval_ms);
        is::<i32>(transaction_max_timeout_ms);
        is::<bool>(transaction_verification);
        is::<i64>(transaction_remove_interval_ms);
        is::<Option<i32>>(transactions_min_isr);
        is::<i32>(transactions_partitions);
        is::<Option<i16>>(transactions_replication_factor);
        is::<u32>(transactions_segment_bytes);
        is::<i64>(transactional_id_expiration_ms);
        is::<String>(zookeeper_connect);
        is::<config::SecurityConfig>(security);
        is::<config::MetricsSecurity>(metrics_security);
        is::<Option<config::ClusterConfig>>(cluster);
        is::<Vec<config::Listener>>(controller_sockets);
        is::<Vec<config::Listener>>(advertised_controllers);
        is::<config::QuorumConfig>(quorum);
        is::<config::QuotaConfig>(quotas);
        is::<config::RemoteConfig>(remote);
        is::<config::TopicConfig>(topic);
        is::<std::collections::BTreeMap<String, config::Source>>(sources);
        is::<std::collections::BTreeMap<String, String>>(unused);
    }
    fn metadata_dir<'it>(it: &'it config::BrokerConfig) -> &'it std::path::Path { <config::BrokerConfig>::metadata_dir(it) }
    fn topology(it: &config::BrokerConfig) -> config::Topology { <config::BrokerConfig>::topology(it) }
    fn is_cordoned(it: &config::BrokerConfig, dir: &std::path::Path) -> bool { <config::BrokerConfig>::is_cordoned(it, dir) }
    fn check_cordoned(it: &config::BrokerConfig, value: &str) -> Result<(), String> { <config::BrokerConfig>::check_cordoned(it, value) }
    fn is_hidden_until_set(name: &str) -> bool { <config::BrokerConfig>::is_hidden_until_set(name) }
    fn known_names() -> Vec<&'static str> { <config::BrokerConfig>::known_names() }
    fn is_dynamic(name: &str) -> bool { <config::BrokerConfig>::is_dynamic(name) }
    fn synonym_value(it: &config::BrokerConfig, name: &str) -> Option<(String, config::Source)> { <config::BrokerConfig>::synonym_value(it, name) }
    fn set_dynamic(it: &mut config::BrokerConfig, name: &str, value: &str) -> Result<bool, String> { <config::BrokerConfig>::set_dynamic(it, name, value) }
    fn check_group(it: &config::BrokerConfig, name: &str, value: &str) -> Option<Result<(), String>> { <config::BrokerConfig>::check_group(it, name, value) }
    fn check_group_sessions(it: &config::BrokerConfig, overrides: &std::collections::BTreeMap<String, String>) -> Result<(), String> { <config::BrokerConfig>::check_group_sessions(it, overrides) }
    fn consumer_group(it: &config::BrokerConfig, overrides: &std::collections::BTreeMap<String, String>) -> config::ConsumerGroupConfig { <config::BrokerConfig>::consumer_group(it, overrides) }
    fn kafka_value(it: &config::BrokerConfig, key: &str) -> Option<String> { <config::BrokerConfig>::kafka_value(it, key) }
    fn load(entries: &[config::Entry]) -> Result<config::Loaded, Vec<config::ConfigError>> { <config::BrokerConfig>::load(entries) }
    fn get(it: &config::BrokerConfig, key: &str) -> Option<String> { <config::BrokerConfig>::get(it, key) }
    fn source(it: &config::BrokerConfig, key: &str) -> config::Source { <config::BrokerConfig>::source(it, key) }
    fn is_default(it: &config::BrokerConfig, key: &str) -> bool { <config::BrokerConfig>::is_default(it, key) }
    fn own_keys() -> impl Iterator<Item = &'static config::Key> { <config::BrokerConfig>::own_keys() }
    fn keys() -> Vec<config::Key> { <config::BrokerConfig>::keys() }
    fn names() -> Vec<&'static str> { <config::BrokerConfig>::names() }
    fn registry_model<'it>(it: &'it config::BrokerConfig) -> Option<&'it config::Listener> { <config::BrokerConfig>::registry_model(it) }
    fn protocol_of(it: &config::BrokerConfig, listener: &config::Listener) -> Option<config::SecurityProtocol> { <config::BrokerConfig>::protocol_of(it, listener) }
    fn listener_of_brokers<'it>(it: &'it config::BrokerConfig) -> Option<(&'it str, config::SecurityProtocol)> { <config::BrokerConfig>::listener_of_brokers(it) }
    fn listener_of_controllers<'it>(it: &'it config::BrokerConfig) -> Option<(&'it str, config::SecurityProtocol)> { <config::BrokerConfig>::listener_of_controllers(it) }
    fn authenticates(it: &config::BrokerConfig, listener: &config::Listener) -> bool { <config::BrokerConfig>::authenticates(it, listener) }
    fn share_group(it: &config::BrokerConfig, overrides: &std::collections::BTreeMap<String, String>) -> config::ShareGroupConfig { <config::BrokerConfig>::share_group(it, overrides) }
    fn check_stored<'a>(it: &config::BrokerConfig, stored: impl Iterator<Item = (&'a String, &'a String)>) -> Result<(), config::IgnoredProtections> { <config::BrokerConfig>::check_stored(it, stored) }
    fn streams_group(it: &config::BrokerConfig, overrides: &std::collections::BTreeMap<String, String>) -> config::StreamsGroupConfig { <config::BrokerConfig>::streams_group(it, overrides) }
    fn _traits_0(it: config::BrokerConfig) -> impl Clone + Default + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::BucketUrl (struct)
    fn is_meant(text: &str) -> bool { <config::BucketUrl>::is_meant(text) }
    fn parse(text: &str) -> Result<config::BucketUrl, String> { <config::BucketUrl>::parse(text) }
    fn bucket<'it>(it: &'it config::BucketUrl) -> Option<&'it str> { <config::BucketUrl>::bucket(it) }
    fn path<'it>(it: &'it config::BucketUrl) -> &'it str { <config::BucketUrl>::path(it) }
    fn name<'it>(it: &'it config::BucketUrl) -> &'it str { <config::BucketUrl>::name(it) }
    fn join(it: &config::BucketUrl, name: &str) -> config::BucketUrl { <config::BucketUrl>::join(it, name) }
    fn parent(it: &config::BucketUrl) -> config::BucketUrl { <config::BucketUrl>::parent(it) }
    fn root(it: &config::BucketUrl) -> config::BucketUrl { <config::BucketUrl>::root(it) }
    fn contains(it: &config::BucketUrl, other: &config::BucketUrl) -> bool { <config::BucketUrl>::contains(it, other) }
    fn _traits_0(it: config::BucketUrl) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ClusterConfig (struct)
    fn _fields(it: config::ClusterConfig) {
        let config::ClusterConfig { controllers } = it;
        is::<Vec<String>>(controllers);
    }
    fn _traits_0(it: config::ClusterConfig) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::CompressionType (enum)
    fn _variants(it: config::CompressionType) { match it {
        config::CompressionType::Producer => { }
        config::CompressionType::Uncompressed => { }
        config::CompressionType::Gzip => { }
        config::CompressionType::Snappy => { }
        config::CompressionType::Lz4 => { }
        config::CompressionType::Zstd => { }
    } }
    fn _traits_0(it: config::CompressionType) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ConfigError (struct)
    fn _fields(it: config::ConfigError) {
        let config::ConfigError { key, origin, message } = it;
        is::<String>(key);
        is::<config::Source>(origin);
        is::<String>(message);
    }
    fn _traits_0(it: config::ConfigError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ConsumerGroupConfig (struct)
    fn _fields(it: config::ConsumerGroupConfig) {
        let config::ConsumerGroupConfig { session_timeout_ms, heartbeat_interval_ms } = it;
        is::<i32>(session_timeout_ms);
        is::<i32>(heartbeat_interval_ms);
    }
    fn _traits_0(it: config::ConsumerGroupConfig) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Entry (struct)
    fn _fields(it: config::Entry) {
        let config::Entry { key, value, source, shared } = it;
        is::<String>(key);
        is::<String>(value);
        is::<config::Source>(source);
        is::<bool>(shared);
    }
    fn _traits_0(it: config::Entry) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::IgnoredProtections (struct)
    fn _traits_0(it: config::IgnoredProtections) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Key (struct)
    fn _fields(it: config::Key) {
        let config::Key { name, kind, doc, dynamic } = it;
        is::<&'static str>(name);
        is::<config::Kind>(kind);
        is::<&'static str>(doc);
        is::<bool>(dynamic);
    }
    fn _traits_0(it: config::Key) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Kind (enum)
    fn _variants(it: config::Kind) { match it {
        config::Kind::Boolean => { }
        config::Kind::String => { }
        config::Kind::Int => { }
        config::Kind::Short => { }
        config::Kind::Long => { }
        config::Kind::Double => { }
        config::Kind::List => { }
        config::Kind::Class => { }
        config::Kind::Password => { }
    } }
    fn _traits_0(it: config::Kind) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Listener (struct)
    fn _fields(it: config::Listener) {
        let config::Listener { name, host, port } = it;
        is::<String>(name);
        is::<String>(host);
        is::<u16>(port);
    }
    fn plaintext(host: &str, port: u16) -> config::Listener { <config::Listener>::plaintext(host, port) }
    fn parse(text: &str) -> Result<config::Listener, String> { <config::Listener>::parse(text) }
    fn parse_all(text: &str) -> Result<Vec<config::Listener>, String> { <config::Listener>::parse_all(text) }
    fn protocol(it: &config::Listener, map: &[(String, config::SecurityProtocol)]) -> Option<config::SecurityProtocol> { <config::Listener>::protocol(it, map) }
    fn is_local(it: &config::Listener) -> bool { <config::Listener>::is_local(it) }
    fn address(it: &config::Listener) -> String { <config::Listener>::address(it) }
    fn _traits_0(it: config::Listener) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Loaded (struct)
    fn _fields(it: config::Loaded) {
        let config::Loaded { config, without_effect, unknown, warnings } = it;
        is::<config::BrokerConfig>(config);
        is::<Vec<String>>(without_effect);
        is::<Vec<String>>(unknown);
        is::<Vec<String>>(warnings);
    }
    fn _traits_0(it: config::Loaded) -> impl Clone + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::MetricsSecurity (struct)
    fn _fields(it: config::MetricsSecurity) {
        let config::MetricsSecurity { certificate_of, keystore, keystore_password, key_password, token, token_file } = it;
        is::<Option<String>>(certificate_of);
        is::<Option<std::path::PathBuf>>(keystore);
        is::<Option<client::Secret>>(keystore_password);
        is::<Option<client::Secret>>(key_password);
        is::<Option<client::Secret>>(token);
        is::<Option<std::path::PathBuf>>(token_file);
    }
    fn has_tls(it: &config::MetricsSecurity) -> bool { <config::MetricsSecurity>::has_tls(it) }
    fn has_token(it: &config::MetricsSecurity) -> bool { <config::MetricsSecurity>::has_token(it) }
    fn _traits_0(it: config::MetricsSecurity) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::QuorumConfig (struct)
    fn _fields(it: config::QuorumConfig) {
        let config::QuorumConfig { voters, servers, auto_join, joins_in_pairs, has_id_by_place, new_cluster_id, closed_ports, election_ms, election_backoff_ms, fetch_ms, request_ms, retry_backoff_ms } = it;
        is::<Vec<(i32, String, u16)>>(voters);
        is::<Vec<(String, u16)>>(servers);
        is::<bool>(auto_join);
        is::<bool>(joins_in_pairs);
        is::<bool>(has_id_by_place);
        is::<Option<String>>(new_cluster_id);
        is::<Vec<u16>>(closed_ports);
        is::<i64>(election_ms);
        is::<i64>(election_backoff_ms);
        is::<i64>(fetch_ms);
        is::<i64>(request_ms);
        is::<i64>(retry_backoff_ms);
    }
    fn _traits_0(it: config::QuorumConfig) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::QuotaConfig (struct)
    fn _fields(it: config::QuotaConfig) {
        let config::QuotaConfig { windows, window_seconds, controller_windows, controller_window_seconds, connection_rate, listener_connection_rates } = it;
        is::<i64>(windows);
        is::<i64>(window_seconds);
        is::<i64>(controller_windows);
        is::<i64>(controller_window_seconds);
        is::<i64>(connection_rate);
        is::<std::collections::BTreeMap<String, i64>>(listener_connection_rates);
    }
    fn _traits_0(it: config::QuotaConfig) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::RemoteConfig (struct)
    fn _fields(it: config::RemoteConfig) {
        let config::RemoteConfig { url, endpoint, region, access_key_id, secret_access_key, credentials_file, machine_role, cache_bytes, interval_ms, copy_bytes_per_second, fetch_bytes_per_second } = it;
        is::<Option<config::BucketUrl>>(url);
        is::<Option<String>>(endpoint);
        is::<Option<String>>(region);
        is::<Option<String>>(access_key_id);
        is::<Option<client::Secret>>(secret_access_key);
        is::<Option<std::path::PathBuf>>(credentials_file);
        is::<bool>(machine_role);
        is::<u64>(cache_bytes);
        is::<i64>(interval_ms);
        is::<u64>(copy_bytes_per_second);
        is::<u64>(fetch_bytes_per_second);
    }
    fn of(settings: &[(String, String)]) -> Result<config::RemoteConfig, String> { <config::RemoteConfig>::of(settings) }
    fn _traits_0(it: config::RemoteConfig) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ReplicaSelector (enum)
    fn _variants(it: config::ReplicaSelector) { match it {
        config::ReplicaSelector::Leader => { }
        config::ReplicaSelector::RackAware => { }
        config::ReplicaSelector::PlugIn(_0) => { is::<String>(_0); }
    } }
    fn class<'it>(it: &'it config::ReplicaSelector) -> &'it str { <config::ReplicaSelector>::class(it) }
    fn _traits_0(it: config::ReplicaSelector) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::SecurityConfig (struct)
    fn of_listener<'it>(it: &'it config::SecurityConfig, listener: &str, key: &str) -> Option<&'it client::Secret> { <config::SecurityConfig>::of_listener(it, listener, key) }
    fn of_mechanism<'it>(it: &'it config::SecurityConfig, listener: &str, mechanism: &str, key: &str) -> Option<&'it client::Secret> { <config::SecurityConfig>::of_mechanism(it, listener, mechanism, key) }
    fn text<'it>(it: &'it config::SecurityConfig, listener: &str, key: &str) -> &'it str { <config::SecurityConfig>::text(it, listener, key) }
    fn text_of_mechanism<'it>(it: &'it config::SecurityConfig, listener: &str, mechanism: &str, key: &str) -> &'it str { <config::SecurityConfig>::text_of_mechanism(it, listener, mechanism, key) }
    fn client_auth<'it>(it: &'it config::SecurityConfig, listener: &str, protocol: config::SecurityProtocol) -> &'it str { <config::SecurityConfig>::client_auth(it, listener, protocol) }
    fn _traits_0(it: config::SecurityConfig) -> impl Clone + Default + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::SecurityProtocol (enum)
    fn _variants(it: config::SecurityProtocol) { match it {
        config::SecurityProtocol::Plaintext => { }
        config::SecurityProtocol::Ssl => { }
        config::SecurityProtocol::SaslPlaintext => { }
        config::SecurityProtocol::SaslSsl => { }
    } }
    fn ALL() { is::<[config::SecurityProtocol; 4]>(<config::SecurityProtocol>::ALL); }
    fn parse(name: &str) -> Option<config::SecurityProtocol> { <config::SecurityProtocol>::parse(name) }
    fn name(it: config::SecurityProtocol) -> &'static str { <config::SecurityProtocol>::name(it) }
    fn to_wire(it: config::SecurityProtocol) -> i16 { <config::SecurityProtocol>::to_wire(it) }
    fn has_tls(it: config::SecurityProtocol) -> bool { <config::SecurityProtocol>::has_tls(it) }
    fn has_sasl(it: config::SecurityProtocol) -> bool { <config::SecurityProtocol>::has_sasl(it) }
    fn _traits_0(it: config::SecurityProtocol) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ShareGroupConfig (struct)
    fn _fields(it: config::ShareGroupConfig) {
        let config::ShareGroupConfig { session_timeout_ms, heartbeat_interval_ms, lock_ms, max_deliveries, max_locks, may_renew, backoff_ms, max_backoff_ms, reset, read_committed, dead_letter_topic, copies_dead_letters } = it;
        is::<i32>(session_timeout_ms);
        is::<i32>(heartbeat_interval_ms);
        is::<i32>(lock_ms);
        is::<i16>(max_deliveries);
        is::<i64>(max_locks);
        is::<bool>(may_renew);
        is::<i64>(backoff_ms);
        is::<i64>(max_backoff_ms);
        is::<config::ShareReset>(reset);
        is::<bool>(read_committed);
        is::<Option<String>>(dead_letter_topic);
        is::<bool>(copies_dead_letters);
    }
    fn _traits_0(it: config::ShareGroupConfig) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ShareReset (enum)
    fn _variants(it: config::ShareReset) { match it {
        config::ShareReset::Earliest => { }
        config::ShareReset::Latest => { }
        config::ShareReset::Ago(_0) => { is::<i64>(_0); }
    } }
    fn _traits_0(it: config::ShareReset) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Source (enum)
    fn _variants(it: config::Source) { match it {
        config::Source::Default => { }
        config::Source::File { line } => { is::<usize>(line); }
        config::Source::Environment => { }
        config::Source::CommandLine => { }
    } }
    fn _traits_0(it: config::Source) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::StreamsGroupConfig (struct)
    fn _fields(it: config::StreamsGroupConfig) {
        let config::StreamsGroupConfig { session_timeout_ms, heartbeat_interval_ms, initial_rebalance_delay_ms, assignment_interval_ms, num_standby_replicas, rack_aware_assignment_tags, task_offset_interval_ms, acceptable_recovery_lag } = it;
        is::<i32>(session_timeout_ms);
        is::<i32>(heartbeat_interval_ms);
        is::<i32>(initial_rebalance_delay_ms);
        is::<i32>(assignment_interval_ms);
        is::<usize>(num_standby_replicas);
        is::<Vec<String>>(rack_aware_assignment_tags);
        is::<i32>(task_offset_interval_ms);
        is::<i64>(acceptable_recovery_lag);
    }
    fn _traits_0(it: config::StreamsGroupConfig) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::ThrottledReplicas (enum)
    fn _variants(it: config::ThrottledReplicas) { match it {
        config::ThrottledReplicas::All => { }
        config::ThrottledReplicas::Listed(_0) => { is::<Vec<(i32, i32)>>(_0); }
    } }
    fn NONE() { is::<config::ThrottledReplicas>(<config::ThrottledReplicas>::NONE); }
    fn parse(value: &str) -> Result<config::ThrottledReplicas, String> { <config::ThrottledReplicas>::parse(value) }
    fn contains(it: &config::ThrottledReplicas, partition: i32, broker: i32) -> bool { <config::ThrottledReplicas>::contains(it, partition, broker) }
    fn _traits_0(it: config::ThrottledReplicas) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::TopicConfig (struct)
    fn _fields(it: config::TopicConfig) {
        let config::TopicConfig { segment_bytes, segment_ms, segment_jitter_ms, segment_index_bytes, index_interval_bytes, retention_ms, retention_bytes, max_message_bytes, max_record_bytes, flush_messages, flush_ms, file_delete_delay_ms, log_append_time, timestamp_before_max_ms, timestamp_after_max_ms, compression, gzip_level, lz4_level, zstd_level, delete, compact, delete_retention_ms, min_cleanable_dirty_ratio, min_compaction_lag_ms, max_compaction_lag_ms, min_insync_replicas, leader_throttled, follower_throttled, tiering } = it;
        is::<u32>(segment_bytes);
        is::<i64>(segment_ms);
        is::<i64>(segment_jitter_ms);
        is::<u32>(segment_index_bytes);
        is::<u32>(index_interval_bytes);
        is::<i64>(retention_ms);
        is::<i64>(retention_bytes);
        is::<u32>(max_message_bytes);
        is::<u32>(max_record_bytes);
        is::<i64>(flush_messages);
        is::<i64>(flush_ms);
        is::<i64>(file_delete_delay_ms);
        is::<bool>(log_append_time);
        is::<i64>(timestamp_before_max_ms);
        is::<i64>(timestamp_after_max_ms);
        is::<config::CompressionType>(compression);
        is::<i32>(gzip_level);
        is::<i32>(lz4_level);
        is::<i32>(zstd_level);
        is::<bool>(delete);
        is::<bool>(compact);
        is::<i64>(delete_retention_ms);
        is::<f64>(min_cleanable_dirty_ratio);
        is::<i64>(min_compaction_lag_ms);
        is::<i64>(max_compaction_lag_ms);
        is::<i32>(min_insync_replicas);
        is::<config::ThrottledReplicas>(leader_throttled);
        is::<config::ThrottledReplicas>(follower_throttled);
        is::<config::TopicTiering>(tiering);
    }
    fn total_retention(it: &config::TopicConfig) -> (i64, i64) { <config::TopicConfig>::total_retention(it) }
    fn local_retention(it: &config::TopicConfig) -> (i64, i64) { <config::TopicConfig>::local_retention(it) }
    fn check_tiering(it: &config::TopicConfig) -> Result<(), String> { <config::TopicConfig>::check_tiering(it) }
    fn set(it: &mut config::TopicConfig, name: &str, value: &str) -> Option<Result<(), String>> { <config::TopicConfig>::set(it, name, value) }
    fn get(it: &config::TopicConfig, name: &str) -> Option<String> { <config::TopicConfig>::get(it, name) }
    fn take(it: &mut config::TopicConfig, key: &str, value: &str) -> Option<Result<(), String>> { <config::TopicConfig>::take(it, key, value) }
    fn _traits_0(it: config::TopicConfig) -> impl Clone + Default + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::TopicTiering (struct)
    fn _fields(it: config::TopicTiering) {
        let config::TopicTiering { enable, local_retention_ms, local_retention_bytes, copy_lag_ms, copy_lag_bytes, copy_disable, delete_on_disable, source, source_partitions, forked_ms, retention_set_ms } = it;
        is::<bool>(enable);
        is::<i64>(local_retention_ms);
        is::<i64>(local_retention_bytes);
        is::<i64>(copy_lag_ms);
        is::<i64>(copy_lag_bytes);
        is::<bool>(copy_disable);
        is::<bool>(delete_on_disable);
        is::<Option<String>>(source);
        is::<i32>(source_partitions);
        is::<i64>(forked_ms);
        is::<(i64, i64)>(retention_set_ms);
    }
    fn _traits_0(it: config::TopicTiering) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // config::Topology (enum)
    fn _variants(it: config::Topology) { match it {
        config::Topology::Standalone => { }
        config::Topology::Combined => { }
        config::Topology::BrokerOnly => { }
        config::Topology::ControllerOnly => { }
    } }
    fn _traits_0(it: config::Topology) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // group::protocol::PartitionsByName (type_alias)
    fn _target(it: group::protocol::PartitionsByName) -> std::collections::BTreeMap<client::ByteString, Vec<i32>> { it }
};

const _: () = { // group::protocol::ProtocolError (enum)
    fn _variants(it: group::protocol::ProtocolError) { match it {
        group::protocol::ProtocolError::Cursor(_0) => { is::<base::CursorError>(_0); }
        group::protocol::ProtocolError::Version { version } => { is::<i16>(version); }
        group::protocol::ProtocolError::Count { count, left_bytes } => { is::<i32>(count); is::<usize>(left_bytes); }
        group::protocol::ProtocolError::NotUtf8 => { }
    } }
    fn _traits_0(it: group::protocol::ProtocolError) -> impl Clone + Eq + From<base::CursorError> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // group::protocol::Subscription (struct)
    fn _fields(it: group::protocol::Subscription) {
        let group::protocol::Subscription { version, topics, user_data, owned, generation_id, rack_id } = it;
        is::<i16>(version);
        is::<std::collections::BTreeSet<client::ByteString>>(topics);
        is::<Option<client::Bytes>>(user_data);
        is::<group::protocol::PartitionsByName>(owned);
        is::<i32>(generation_id);
        is::<Option<client::ByteString>>(rack_id);
    }
    fn read(bytes: client::Bytes) -> Result<group::protocol::Subscription, group::protocol::ProtocolError> { <group::protocol::Subscription>::read(bytes) }
    fn write(it: &group::protocol::Subscription, version: i16) -> client::Bytes { <group::protocol::Subscription>::write(it, version) }
    fn _traits_0(it: group::protocol::Subscription) -> impl Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // log::AppendError (enum)
    fn _variants(it: log::AppendError) { match it {
        log::AppendError::OutOfOrder { id, got, last } => { is::<base::ProducerId>(id); is::<i32>(got); is::<i32>(last); }
        log::AppendError::Fenced { id, got, current } => { is::<base::ProducerId>(id); is::<i16>(got); is::<i16>(current); }
        log::AppendError::NotInTransaction { producer_id } => { is::<i64>(producer_id); }
        log::AppendError::GuardVoid { producer_id } => { is::<i64>(producer_id); }
        log::AppendError::OutsideTransaction { id } => { is::<base::ProducerId>(id); }
        log::AppendError::CoordinatorFenced { id, got, current } => { is::<base::ProducerId>(id); is::<i32>(got); is::<i32>(current); }
        log::AppendError::TooLarge { size, segment_bytes } => { is::<usize>(size); is::<u32>(segment_bytes); }
        log::AppendError::Damaged { offset, source } => { is::<i64>(offset); is::<record::BatchError>(source); }
        log::AppendError::OutOfPlace { first, last, end } => { is::<i64>(first); is::<i64>(last); is::<base::Offset>(end); }
        log::AppendError::OldEpoch { got, latest } => { is::<base::LeaderEpoch>(got); is::<base::LeaderEpoch>(latest); }
        log::AppendError::Storage(_0) => { is::<log::StorageError>(_0); }
        log::AppendError::Offline { partition } => { is::<String>(partition); }
    } }
    fn code(it: &log::AppendError) -> client::ErrorCode { <log::AppendError>::code(it) }
    fn _traits_0(it: log::AppendError) -> impl From<log::StorageError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
    fn _traits_1(it: log::CopyError) -> impl From<log::AppendError> { it }
};

const _: () = { // log::Damage (struct)
    fn _fields(it: log::Damage) {
        let log::Damage { file, position, offset, detail } = it;
        is::<std::path::PathBuf>(file);
        is::<u64>(position);
        is::<base::Offset>(offset);
        is::<String>(detail);
    }
    fn _traits_0(it: log::Damage) -> impl Clone + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // log::LogDirError (enum)
    fn _variants(it: log::LogDirError) { match it {
        log::LogDirError::InUse { folder, pid } => { is::<std::path::PathBuf>(folder); is::<Option<i32>>(pid); }
        log::LogDirError::Twice { folder, other } => { is::<std::path::PathBuf>(folder); is::<std::path::PathBuf>(other); }
        log::LogDirError::SameId { folder, other, id } => { is::<std::path::PathBuf>(folder); is::<std::path::PathBuf>(other); is::<client::TopicId>(id); }
        log::LogDirError::ZooKeeper { folder } => { is::<std::path::PathBuf>(folder); }
        log::LogDirError::Properties { file, detail } => { is::<std::path::PathBuf>(file); is::<String>(detail); }
        log::LogDirError::Storage(_0) => { is::<log::StorageError>(_0); }
    } }
    fn _traits_0(it: log::LogDirError) -> impl From<log::StorageError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // log::MetaProperties (struct)
    fn _fields(it: log::MetaProperties) {
        let log::MetaProperties { cluster_id, node_id, directory_id } = it;
        is::<String>(cluster_id);
        is::<base::BrokerId>(node_id);
        is::<Option<client::TopicId>>(directory_id);
    }
    fn lines(it: &log::MetaProperties) -> Vec<String> { <log::MetaProperties>::lines(it) }
    fn _traits_0(it: log::MetaProperties) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // log::OpenError (enum)
    fn _variants(it: log::OpenError) { match it {
        log::OpenError::Damaged { file, folder, position, offset, detail } => { is::<std::path::PathBuf>(file); is::<std::path::PathBuf>(folder); is::<u64>(position); is::<base::Offset>(offset); is::<String>(detail); }
        log::OpenError::Foreign { file, found, wanted } => { is::<std::path::PathBuf>(file); is::<client::TopicId>(found); is::<client::TopicId>(wanted); }
        log::OpenError::Storage(_0) => { is::<log::StorageError>(_0); }
    } }
    fn _traits_0(it: log::OpenError) -> impl From<log::StorageError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // log::ReadError (enum)
    fn _variants(it: log::ReadError) { match it {
        log::ReadError::OutOfRange { wanted, start, end } => { is::<base::Offset>(wanted); is::<base::Offset>(start); is::<base::Offset>(end); }
        log::ReadError::Damaged { file, position, source } => { is::<std::path::PathBuf>(file); is::<u64>(position); is::<record::BatchError>(source); }
        log::ReadError::Corrupt(_0) => { is::<log::Damage>(_0); }
        log::ReadError::BadIndex { file } => { is::<std::path::PathBuf>(file); }
        log::ReadError::Storage(_0) => { is::<log::StorageError>(_0); }
    } }
    fn code(it: &log::ReadError) -> client::ErrorCode { <log::ReadError>::code(it) }
    fn _traits_0(it: log::ReadError) -> impl From<log::StorageError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // log::StorageError (struct)
    fn _fields(it: log::StorageError) {
        let log::StorageError { action, path, source } = it;
        is::<&'static str>(action);
        is::<std::path::PathBuf>(path);
        is::<std::io::Error>(source);
    }
    fn at(action: &'static str, path: impl Into<std::path::PathBuf>) -> impl FnOnce(std::io::Error) -> log::StorageError { <log::StorageError>::at(action, path) }
    fn is_no_room(it: &log::StorageError) -> bool { <log::StorageError>::is_no_room(it) }
    fn is_disk_failure(it: &log::StorageError) -> bool { <log::StorageError>::is_disk_failure(it) }
    fn _traits_0(it: log::AppendError) -> impl From<log::StorageError> { it }
    fn _traits_1(it: log::CleanError) -> impl From<log::StorageError> { it }
    fn _traits_2(it: log::CopyError) -> impl From<log::StorageError> { it }
    fn _traits_3(it: log::LogDirError) -> impl From<log::StorageError> { it }
    fn _traits_4(it: log::OpenError) -> impl From<log::StorageError> { it }
    fn _traits_5(it: log::ReadError) -> impl From<log::StorageError> { it }
    fn _traits_6(it: log::StorageError) -> impl Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // meta::RecordError (enum)
    fn _variants(it: meta::RecordError) { match it {
        meta::RecordError::Frame(_0) => { is::<u32>(_0); }
        meta::RecordError::Type(_0) => { is::<u32>(_0); }
        meta::RecordError::Version { kind, version } => { is::<u32>(kind); is::<u32>(version); }
        meta::RecordError::Cursor(_0) => { is::<base::CursorError>(_0); }
        meta::RecordError::Decode(_0) => { is::<wire::DecodeError>(_0); }
    } }
    fn _path_0(it: meta::records::RecordError) -> meta::RecordError { it }
    fn _traits_0(it: meta::RecordError) -> impl From<base::CursorError> + From<wire::DecodeError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // meta::Refused (struct)
    fn _fields(it: meta::Refused) {
        let meta::Refused { code, message } = it;
        is::<client::ErrorCode>(code);
        is::<String>(message);
    }
    fn _traits_0(it: meta::Refused) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // meta::ReplayError (enum)
    fn _variants(it: meta::ReplayError) { match it {
        meta::ReplayError::NoTopic { record, topic } => { is::<&'static str>(record); is::<client::TopicId>(topic); }
        meta::ReplayError::NoPartition { topic, partition } => { is::<client::TopicId>(topic); is::<i32>(partition); }
        meta::ReplayError::Name(_0) => { is::<client::InvalidTopicName>(_0); }
        meta::ReplayError::MetadataVersion(_0) => { is::<i16>(_0); }
        meta::ReplayError::Transaction(_0) => { is::<&'static str>(_0); }
    } }
    fn _traits_0(it: meta::ReplayError) -> impl From<client::InvalidTopicName> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // net::BindError (struct)
    fn _fields(it: net::BindError) {
        let net::BindError { address, source } = it;
        is::<String>(address);
        is::<std::io::Error>(source);
    }
    fn _traits_0(it: net::BindError) -> impl Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // net::HttpUrl (struct)
    fn is_secure(it: &net::HttpUrl) -> bool { <net::HttpUrl>::is_secure(it) }
    fn authority<'it>(it: &'it net::HttpUrl) -> &'it str { <net::HttpUrl>::authority(it) }
    fn is_local(it: &net::HttpUrl) -> bool { <net::HttpUrl>::is_local(it) }
    fn _traits_0(it: net::HttpUrl) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // net::KerberosExchange (trait)
    fn _object(it: &dyn net::KerberosExchange) {}
    fn _supertraits(it: impl net::KerberosExchange) -> impl Send { it }
    fn respond<This: net::KerberosExchange>(it: Box<This>, token: client::Bytes) -> BoxFuture<'static, Result<net::KerberosStep, client::SecurityError>> { <This as net::KerberosExchange>::respond(it, token) }
    fn refused<This: net::KerberosExchange>(it: &This, message: &str) -> client::SecurityError { <This as net::KerberosExchange>::refused(it, message) }
    struct Own<Any>(Any);
    impl<Any> net::KerberosExchange for Own<Any> where Self: Send {
        fn respond(self: Box<Self>, _: client::Bytes) -> BoxFuture<'static, Result<net::KerberosStep, client::SecurityError>> { any() }
        fn refused(self: &Self, _: &str) -> client::SecurityError { any() }
    }
};

const _: () = { // net::KerberosLogin (trait)
    fn _object(it: &dyn net::KerberosLogin) {}
    fn _supertraits(it: impl net::KerberosLogin) -> impl std::fmt::Debug + Send + Sync { it }
    fn begin<'it, This: net::KerberosLogin>(it: &'it This, host: &str) -> BoxFuture<'it, Result<net::KerberosStep, client::SecurityError>> { <This as net::KerberosLogin>::begin(it, host) }
    struct Own<Any>(Any);
    impl<Any> net::KerberosLogin for Own<Any> where Self: std::fmt::Debug + Send + Sync {
        fn begin(self: &Self, _: &str) -> BoxFuture<'_, Result<net::KerberosStep, client::SecurityError>> { any() }
    }
};

const _: () = { // net::KerberosStep (enum)
    fn _variants(it: net::KerberosStep) { match it {
        net::KerberosStep::Send(_0, _1) => { is::<Vec<u8>>(_0); is::<Box<dyn net::KerberosExchange>>(_1); }
        net::KerberosStep::Done => { }
    } }
    fn _traits_0(it: net::KerberosStep) -> impl Send + Unpin { it }
};

const _: () = { // os::Clock (trait)
    fn _object(it: &dyn os::Clock) {}
    fn _supertraits(it: impl os::Clock) -> impl Send + Sync + std::fmt::Debug { it }
    fn now<This: os::Clock>(it: &This) -> client::Millis { <This as os::Clock>::now(it) }
    struct Own<Any>(Any);
    impl<Any> os::Clock for Own<Any> where Self: Send + Sync + std::fmt::Debug {
        fn now(self: &Self) -> client::Millis { any() }
    }
};

const _: () = { // os::Disk (trait)
    fn _object(it: &dyn os::Disk) {}
    fn _supertraits(it: impl os::Disk) -> impl Send + Sync + std::fmt::Debug { it }
    fn open<This: os::Disk>(it: &This, path: &std::path::Path, mode: os::OpenMode) -> std::io::Result<std::sync::Arc<dyn os::DiskFile>> { <This as os::Disk>::open(it, path, mode) }
    fn rename<This: os::Disk>(it: &This, from: &std::path::Path, to: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::rename(it, from, to) }
    fn remove_file<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::remove_file(it, path) }
    fn remove_dir_all<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::remove_dir_all(it, path) }
    fn create_dir_all<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::create_dir_all(it, path) }
    fn create_private_dir<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::create_private_dir(it, path) }
    fn list<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<Vec<os::Entry>> { <This as os::Disk>::list(it, path) }
    fn sync_dir<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::sync_dir(it, path) }
    fn file_system<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<std::sync::Arc<dyn os::FileSystem>> { <This as os::Disk>::file_system(it, path) }
    fn space<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<os::Space> { <This as os::Disk>::space(it, path) }
    fn lock<This: os::Disk>(it: &This, path: &std::path::Path) -> Result<os::FolderLock, os::LockError> { <This as os::Disk>::lock(it, path) }
    fn lock_holder<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<Option<i32>> { <This as os::Disk>::lock_holder(it, path) }
    fn exchange<This: os::Disk>(it: &This, one: &std::path::Path, other: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::exchange(it, one, other) }
    fn link<This: os::Disk>(it: &This, from: &std::path::Path, to: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::link(it, from, to) }
    fn created<This: os::Disk>(it: &This, _path: &std::path::Path) -> Option<client::Millis> { <This as os::Disk>::created(it, _path) }
    fn read<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<Option<Vec<u8>>> { <This as os::Disk>::read(it, path) }
    fn remove_if_there<This: os::Disk>(it: &This, path: &std::path::Path) -> std::io::Result<()> { <This as os::Disk>::remove_if_there(it, path) }
    fn write<This: os::Disk>(it: &This, path: &std::path::Path, bytes: &[u8]) -> std::io::Result<std::sync::Arc<dyn os::DiskFile>> { <This as os::Disk>::write(it, path, bytes) }
    fn replace<This: os::Disk>(it: &This, path: &std::path::Path, bytes: &[u8]) -> std::io::Result<()> { <This as os::Disk>::replace(it, path, bytes) }
    struct Own<Any>(Any);
    impl<Any> os::Disk for Own<Any> where Self: Send + Sync + std::fmt::Debug {
        fn open(self: &Self, _: &std::path::Path, _: os::OpenMode) -> std::io::Result<std::sync::Arc<dyn os::DiskFile>> { any() }
        fn rename(self: &Self, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { any() }
        fn remove_file(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
        fn remove_dir_all(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
        fn create_dir_all(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
        fn list(self: &Self, _: &std::path::Path) -> std::io::Result<Vec<os::Entry>> { any() }
        fn sync_dir(self: &Self, _: &std::path::Path) -> std::io::Result<()> { any() }
        fn file_system(self: &Self, _: &std::path::Path) -> std::io::Result<std::sync::Arc<dyn os::FileSystem>> { any() }
        fn space(self: &Self, _: &std::path::Path) -> std::io::Result<os::Space> { any() }
        fn lock(self: &Self, _: &std::path::Path) -> Result<os::FolderLock, os::LockError> { any() }
        fn lock_holder(self: &Self, _: &std::path::Path) -> std::io::Result<Option<i32>> { any() }
        fn exchange(self: &Self, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { any() }
        fn link(self: &Self, _: &std::path::Path, _: &std::path::Path) -> std::io::Result<()> { any() }
    }
};

const _: () = { // os::DiskFile (trait)
    fn _object(it: &dyn os::DiskFile) {}
    fn _supertraits(it: impl os::DiskFile) -> impl Send + Sync + std::fmt::Debug { it }
    fn len<This: os::DiskFile>(it: &This) -> std::io::Result<u64> { <This as os::DiskFile>::len(it) }
    fn is_empty<This: os::DiskFile>(it: &This) -> std::io::Result<bool> { <This as os::DiskFile>::is_empty(it) }
    fn read_at<This: os::DiskFile>(it: &This, out: &mut [u8], position: u64) -> std::io::Result<usize> { <This as os::DiskFile>::read_at(it, out, position) }
    fn write_all_at<This: os::DiskFile>(it: &This, parts: &mut [std::io::IoSlice<'_>], position: u64) -> std::io::Result<()> { <This as os::DiskFile>::write_all_at(it, parts, position) }
    fn set_len<This: os::DiskFile>(it: &This, length: u64) -> std::io::Result<()> { <This as os::DiskFile>::set_len(it, length) }
    fn modified<This: os::DiskFile>(it: &This) -> std::io::Result<client::Millis> { <This as os::DiskFile>::modified(it) }
    fn set_modified<This: os::DiskFile>(it: &This, time: client::Millis) -> std::io::Result<()> { <This as os::DiskFile>::set_modified(it, time) }
    fn sync_data<This: os::DiskFile>(it: &This) -> std::io::Result<()> { <This as os::DiskFile>::sync_data(it) }
    fn sync_all<This: os::DiskFile>(it: &This) -> std::io::Result<()> { <This as os::DiskFile>::sync_all(it) }
    fn as_fd<'it, This: os::DiskFile>(it: &'it This) -> Option<std::os::fd::BorrowedFd<'it>> { <This as os::DiskFile>::as_fd(it) }
    fn map<This: os::DiskFile>(it: &This) -> std::io::Result<Option<os::Map>> { <This as os::DiskFile>::map(it) }
    fn read_exact_at<This: os::DiskFile>(it: &This, out: &mut [u8], position: u64) -> std::io::Result<()> { <This as os::DiskFile>::read_exact_at(it, out, position) }
    struct Own<Any>(Any);
    impl<Any> os::DiskFile for Own<Any> where Self: Send + Sync + std::fmt::Debug {
        fn len(self: &Self) -> std::io::Result<u64> { any() }
        fn read_at(self: &Self, _: &mut [u8], _: u64) -> std::io::Result<usize> { any() }
        fn write_all_at(self: &Self, _: &mut [std::io::IoSlice<'_>], _: u64) -> std::io::Result<()> { any() }
        fn set_len(self: &Self, _: u64) -> std::io::Result<()> { any() }
        fn modified(self: &Self) -> std::io::Result<client::Millis> { any() }
        fn set_modified(self: &Self, _: client::Millis) -> std::io::Result<()> { any() }
        fn sync_data(self: &Self) -> std::io::Result<()> { any() }
        fn sync_all(self: &Self) -> std::io::Result<()> { any() }
        fn as_fd(self: &Self) -> Option<std::os::fd::BorrowedFd<'_>> { any() }
        fn map(self: &Self) -> std::io::Result<Option<os::Map>> { any() }
    }
};

const _: () = { // os::Entropy (trait)
    fn _object(it: &dyn os::Entropy) {}
    fn _supertraits(it: impl os::Entropy) -> impl Send + Sync + std::fmt::Debug { it }
    fn fill<This: os::Entropy>(it: &This, out: &mut [u8]) { <This as os::Entropy>::fill(it, out) }
    struct Own<Any>(Any);
    impl<Any> os::Entropy for Own<Any> where Self: Send + Sync + std::fmt::Debug {
        fn fill(self: &Self, _: &mut [u8]) { any() }
    }
};

const _: () = { // os::Entry (struct)
    fn _fields(it: os::Entry) {
        let os::Entry { name, is_dir } = it;
        is::<String>(name);
        is::<bool>(is_dir);
    }
    fn _traits_0(it: os::Entry) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // os::FileSystem (trait)
    fn _object(it: &dyn os::FileSystem) {}
    fn _supertraits(it: impl os::FileSystem) -> impl Send + Sync + std::fmt::Debug { it }
    fn sync<This: os::FileSystem>(it: &This) -> std::io::Result<()> { <This as os::FileSystem>::sync(it) }
    struct Own<Any>(Any);
    impl<Any> os::FileSystem for Own<Any> where Self: Send + Sync + std::fmt::Debug {
        fn sync(self: &Self) -> std::io::Result<()> { any() }
    }
};

const _: () = { // os::FolderLock (struct)
    fn new(held: impl std::fmt::Debug + Send + Sync + 'static) -> os::FolderLock { <os::FolderLock>::new(held) }
    fn _traits_0(it: os::FolderLock) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // os::LockError (enum)
    fn _variants(it: os::LockError) { match it {
        os::LockError::Held(_0) => { is::<Option<i32>>(_0); }
        os::LockError::HeldHere(_0) => { is::<std::path::PathBuf>(_0); }
        os::LockError::Failed(_0) => { is::<std::io::Error>(_0); }
    } }
    fn _traits_0(it: os::LockError) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // os::Map (type_alias)
    fn _target(it: os::Map) -> ::memmap2::Mmap { it }
};

const _: () = { // os::OpenMode (enum)
    fn _variants(it: os::OpenMode) { match it {
        os::OpenMode::Read => { }
        os::OpenMode::Write => { }
        os::OpenMode::Create => { }
    } }
    fn _traits_0(it: os::OpenMode) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // os::Os (struct)
    fn _fields(it: os::Os) {
        let os::Os { disk, clock, entropy } = it;
        is::<std::sync::Arc<dyn os::Disk>>(disk);
        is::<std::sync::Arc<dyn os::Clock>>(clock);
        is::<std::sync::Arc<dyn os::Entropy>>(entropy);
    }
    fn real() -> os::Os { <os::Os>::real() }
    fn boot_id(it: &os::Os) -> Option<String> { <os::Os>::boot_id(it) }
    fn random_id(it: &os::Os) -> [u8; 16] { <os::Os>::random_id(it) }
    fn _traits_0(it: os::Os) -> impl Clone + Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // os::Space (struct)
    fn _fields(it: os::Space) {
        let os::Space { total_bytes, usable_bytes } = it;
        is::<u64>(total_bytes);
        is::<u64>(usable_bytes);
    }
    fn _traits_0(it: os::Space) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // quorum::ApplyError (enum)
    fn _variants(it: quorum::ApplyError) { match it {
        quorum::ApplyError::Batch(_0) => { is::<record::BatchError>(_0); }
        quorum::ApplyError::Records(_0) => { is::<record::ReadRecordsError>(_0); }
        quorum::ApplyError::Control { offset, source } => { is::<i64>(offset); is::<record::control::ControlError>(source); }
        quorum::ApplyError::Record { offset, source } => { is::<i64>(offset); is::<meta::RecordError>(source); }
        quorum::ApplyError::NoEpoch(_0) => { is::<i64>(_0); }
        quorum::ApplyError::Replay { offset, source } => { is::<i64>(offset); is::<meta::ReplayError>(source); }
    } }
    fn _traits_0(it: quorum::ApplyError) -> impl From<record::BatchError> + From<record::ReadRecordsError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: quorum::StartError) -> impl From<quorum::ApplyError> { it }
};

const _: () = { // quorum::SnapshotError (enum)
    fn _variants(it: quorum::SnapshotError) { match it {
        quorum::SnapshotError::Batch(_0) => { is::<record::BatchError>(_0); }
        quorum::SnapshotError::Records(_0) => { is::<record::ReadRecordsError>(_0); }
        quorum::SnapshotError::Control(_0) => { is::<record::control::ControlError>(_0); }
        quorum::SnapshotError::Record(_0) => { is::<meta::RecordError>(_0); }
        quorum::SnapshotError::NoFooter => { }
    } }
    fn _traits_0(it: quorum::SnapshotError) -> impl From<meta::RecordError> + From<record::BatchError> + From<record::ReadRecordsError> + From<record::control::ControlError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: quorum::StartError) -> impl From<quorum::SnapshotError> { it }
};

const _: () = { // quorum::StartError (enum)
    fn _variants(it: quorum::StartError) { match it {
        quorum::StartError::Unstorable(_0) => { is::<String>(_0); }
        quorum::StartError::Damaged { path, detail } => { is::<std::path::PathBuf>(path); is::<String>(detail); }
        quorum::StartError::Voters { path, voters } => { is::<std::path::PathBuf>(path); is::<Vec<i32>>(voters); }
        quorum::StartError::OtherVoters { path, cluster_id, known, named } => { is::<std::path::PathBuf>(path); is::<String>(cluster_id); is::<Vec<i32>>(known); is::<Vec<i32>>(named); }
        quorum::StartError::Forgotten { path, committed, common } => { is::<std::path::PathBuf>(path); is::<base::Offset>(committed); is::<base::Offset>(common); }
        quorum::StartError::Replay(_0) => { is::<meta::ReplayError>(_0); }
        quorum::StartError::Open(_0) => { is::<log::OpenError>(_0); }
        quorum::StartError::Read(_0) => { is::<log::ReadError>(_0); }
        quorum::StartError::Append(_0) => { is::<log::AppendError>(_0); }
        quorum::StartError::Full { folder, source } => { is::<std::path::PathBuf>(folder); is::<log::StorageError>(source); }
        quorum::StartError::Build(_0) => { is::<record::BuildError>(_0); }
        quorum::StartError::Storage(_0) => { is::<log::StorageError>(_0); }
        quorum::StartError::OtherCluster(_0) => { is::<String>(_0); }
        quorum::StartError::Diverged { committed, common } => { is::<base::Offset>(committed); is::<base::Offset>(common); }
        quorum::StartError::Apply(_0) => { is::<quorum::ApplyError>(_0); }
        quorum::StartError::Snapshot(_0) => { is::<quorum::SnapshotError>(_0); }
        quorum::StartError::Thread(_0) => { is::<std::io::Error>(_0); }
        quorum::StartError::Stopped => { }
    } }
    fn _traits_0(it: quorum::FirstUsersError) -> impl From<quorum::StartError> { it }
    fn _traits_1(it: quorum::StartError) -> impl From<log::AppendError> + From<log::OpenError> + From<log::ReadError> + From<log::StorageError> + From<meta::ReplayError> + From<quorum::ApplyError> + From<quorum::SnapshotError> + From<record::BuildError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
    fn _traits_2(it: quorum::SurvivorError) -> impl From<quorum::StartError> { it }
};

const _: () = { // quorum::SubmitError (enum)
    fn _variants(it: quorum::SubmitError) { match it {
        quorum::SubmitError::Refused(_0) => { is::<meta::Refused>(_0); }
        quorum::SubmitError::Failed(_0) => { is::<std::sync::Arc<str>>(_0); }
        quorum::SubmitError::Stopped => { }
    } }
    fn code(it: &quorum::SubmitError) -> client::ErrorCode { <quorum::SubmitError>::code(it) }
    fn _traits_0(it: quorum::SubmitError) -> impl Clone + From<meta::Refused> + From<quorum::ControllerError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // quorum::SurvivorError (enum)
    fn _variants(it: quorum::SurvivorError) { match it {
        quorum::SurvivorError::Empty(_0) => { is::<std::path::PathBuf>(_0); }
        quorum::SurvivorError::Dir(_0) => { is::<log::LogDirError>(_0); }
        quorum::SurvivorError::Metadata(_0) => { is::<quorum::StartError>(_0); }
        quorum::SurvivorError::Storage(_0) => { is::<log::StorageError>(_0); }
    } }
    fn _traits_0(it: quorum::SurvivorError) -> impl From<log::LogDirError> + From<log::StorageError> + From<quorum::StartError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display { it }
};

const _: () = { // quota::EntityType (enum)
    fn _variants(it: quota::EntityType) { match it {
        quota::EntityType::User => { }
        quota::EntityType::ClientId => { }
        quota::EntityType::Ip => { }
    } }
    fn ALL() { is::<[quota::EntityType; 3]>(<quota::EntityType>::ALL); }
    fn name(it: quota::EntityType) -> &'static str { <quota::EntityType>::name(it) }
    fn parse(name: &str) -> Option<quota::EntityType> { <quota::EntityType>::parse(name) }
    fn _traits_0(it: quota::EntityType) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // quota::InvalidEntity (enum)
    fn _variants(it: quota::InvalidEntity) { match it {
        quota::InvalidEntity::Empty => { }
        quota::InvalidEntity::Type(_0) => { is::<client::ByteString>(_0); }
        quota::InvalidEntity::Twice(_0) => { is::<quota::EntityType>(_0); }
        quota::InvalidEntity::Unnamed(_0) => { is::<quota::EntityType>(_0); }
        quota::InvalidEntity::Mixed => { }
    } }
    fn _traits_0(it: quota::InvalidEntity) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // quota::Part (enum)
    fn _variants(it: quota::Part) { match it {
        quota::Part::Any => { }
        quota::Part::Default => { }
        quota::Part::Named(_0) => { is::<client::ByteString>(_0); }
    } }
    fn _traits_0(it: quota::Part) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // quota::QuotaEntity (enum)
    fn _variants(it: quota::QuotaEntity) { match it {
        quota::QuotaEntity::Client { user, client_id } => { is::<quota::Part>(user); is::<quota::Part>(client_id); }
        quota::QuotaEntity::Ip(_0) => { is::<Option<client::ByteString>>(_0); }
    } }
    fn parse<'a>(pairs: impl IntoIterator<Item = (&'a client::ByteString, Option<&'a client::ByteString>)>) -> Result<quota::QuotaEntity, quota::InvalidEntity> { <quota::QuotaEntity>::parse(pairs) }
    fn pairs<'it>(it: &'it quota::QuotaEntity) -> Vec<(quota::EntityType, Option<&'it client::ByteString>)> { <quota::QuotaEntity>::pairs(it) }
    fn _traits_0(it: quota::QuotaEntity) -> impl Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // record::BatchError (enum)
    fn _variants(it: record::BatchError) { match it {
        record::BatchError::Short { wanted, left } => { is::<usize>(wanted); is::<usize>(left); }
        record::BatchError::Trailing { extra } => { is::<usize>(extra); }
        record::BatchError::Length { length } => { is::<i32>(length); }
        record::BatchError::Magic { magic } => { is::<i8>(magic); }
        record::BatchError::Crc { stored, computed } => { is::<u32>(stored); is::<u32>(computed); }
        record::BatchError::Codec { id } => { is::<u8>(id); }
    } }
    fn code(it: &record::BatchError) -> client::ErrorCode { <record::BatchError>::code(it) }
    fn _traits_0(it: record::BatchError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: record::InvalidBatch) -> impl From<record::BatchError> { it }
    fn _traits_2(it: record::ReadRecordsError) -> impl From<record::BatchError> { it }
    fn _traits_3(it: record::RecompressError) -> impl From<record::BatchError> { it }
    fn _traits_4(it: record::legacy::LegacyError) -> impl From<record::BatchError> { it }
};

const _: () = { // record::BuildError (enum)
    fn _variants(it: record::BuildError) { match it {
        record::BuildError::Full => { }
        record::BuildError::Timestamp { timestamp, base } => { is::<i64>(timestamp); is::<i64>(base); }
        record::BuildError::Empty => { }
        record::BuildError::Compress(_0) => { is::<record::CompressError>(_0); }
    } }
    fn _traits_0(it: record::BuildError) -> impl Clone + Eq + From<record::CompressError> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: record::FilterError) -> impl From<record::BuildError> { it }
    fn _traits_2(it: record::RecompressError) -> impl From<record::BuildError> { it }
};

const _: () = { // record::Codec (enum)
    fn _variants(it: record::Codec) { match it {
        record::Codec::None => { }
        record::Codec::Gzip => { }
        record::Codec::Snappy => { }
        record::Codec::Lz4 => { }
        record::Codec::Zstd => { }
    } }
    fn _path_0(it: record::codec::Codec) -> record::Codec { it }
    fn ALL() { is::<[record::Codec; 5]>(<record::Codec>::ALL); }
    fn from_id(id: u8) -> Option<record::Codec> { <record::Codec>::from_id(id) }
    fn id(it: record::Codec) -> u8 { <record::Codec>::id(it) }
    fn name(it: record::Codec) -> &'static str { <record::Codec>::name(it) }
    fn parse(name: &str) -> Option<record::Codec> { <record::Codec>::parse(name) }
    fn levels(it: record::Codec) -> Option<std::ops::RangeInclusive<i32>> { <record::Codec>::levels(it) }
    fn _traits_0(it: record::Codec) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // record::CompressError (enum)
    fn _variants(it: record::CompressError) { match it {
        record::CompressError::Level { codec, level } => { is::<record::Codec>(codec); is::<i32>(level); }
        record::CompressError::Failed { codec, detail } => { is::<record::Codec>(codec); is::<&'static str>(detail); }
    } }
    fn _path_0(it: record::codec::CompressError) -> record::CompressError { it }
    fn _traits_0(it: record::BuildError) -> impl From<record::CompressError> { it }
    fn _traits_1(it: record::CompressError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // record::DecompressError (enum)
    fn _variants(it: record::DecompressError) { match it {
        record::DecompressError::TooLarge { codec, cap } => { is::<record::Codec>(codec); is::<usize>(cap); }
        record::DecompressError::Corrupt { codec, detail } => { is::<record::Codec>(codec); is::<&'static str>(detail); }
    } }
    fn _path_0(it: record::codec::DecompressError) -> record::DecompressError { it }
    fn _traits_0(it: record::DecompressError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: record::InvalidBatch) -> impl From<record::DecompressError> { it }
    fn _traits_2(it: record::ReadRecordsError) -> impl From<record::DecompressError> { it }
    fn _traits_3(it: record::RecompressError) -> impl From<record::DecompressError> { it }
    fn _traits_4(it: record::legacy::LegacyError) -> impl From<record::DecompressError> { it }
};

const _: () = { // record::ReadRecordsError (enum)
    fn _variants(it: record::ReadRecordsError) { match it {
        record::ReadRecordsError::Frame(_0) => { is::<record::BatchError>(_0); }
        record::ReadRecordsError::Decompress(_0) => { is::<record::DecompressError>(_0); }
        record::ReadRecordsError::Count { count } => { is::<i32>(count); }
        record::ReadRecordsError::Record { index, fault } => { is::<i32>(index); is::<record::RecordFault>(fault); }
        record::ReadRecordsError::Trailing { extra } => { is::<usize>(extra); }
    } }
    fn _traits_0(it: record::FilterError) -> impl From<record::ReadRecordsError> { it }
    fn _traits_1(it: record::ReadAnyError) -> impl From<record::ReadRecordsError> { it }
    fn _traits_2(it: record::ReadRecordsError) -> impl Clone + Eq + From<record::BatchError> + From<record::DecompressError> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // record::RecordFault (enum)
    fn _variants(it: record::RecordFault) { match it {
        record::RecordFault::Short => { }
        record::RecordFault::Varint => { }
        record::RecordFault::Length { length } => { is::<i32>(length); }
        record::RecordFault::Size { declared, actual } => { is::<usize>(declared); is::<usize>(actual); }
        record::RecordFault::HeaderCount { count } => { is::<i32>(count); }
        record::RecordFault::OffsetDelta { found, expected } => { is::<i32>(found); is::<i32>(expected); }
        record::RecordFault::Timestamp => { }
    } }
    fn _traits_0(it: record::RecordFault) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // record::control::ControlError (enum)
    fn _variants(it: record::control::ControlError) { match it {
        record::control::ControlError::Null => { }
        record::control::ControlError::Read(_0) => { is::<base::CursorError>(_0); }
        record::control::ControlError::Version { kind, version } => { is::<i16>(kind); is::<i16>(version); }
        record::control::ControlError::Length { length, left } => { is::<u32>(length); is::<usize>(left); }
        record::control::ControlError::Text => { }
    } }
    fn _traits_0(it: record::control::ControlError) -> impl Clone + Eq + From<base::CursorError> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // remote::RemoteError (enum)
    fn _variants(it: remote::RemoteError) { match it {
        remote::RemoteError::Settings { url, detail } => { is::<String>(url); is::<String>(detail); }
        remote::RemoteError::Store { action, url, detail } => { is::<&'static str>(action); is::<String>(url); is::<String>(detail); }
        remote::RemoteError::Conflict { url } => { is::<String>(url); }
        remote::RemoteError::Unconditional { url } => { is::<String>(url); }
        remote::RemoteError::Fenced { url, found, own } => { is::<String>(url); is::<i32>(found); is::<base::LeaderEpoch>(own); }
        remote::RemoteError::Twin { url } => { is::<String>(url); }
        remote::RemoteError::OtherBucket { url, id } => { is::<String>(url); is::<String>(id); }
        remote::RemoteError::OfOriginal { url } => { is::<String>(url); }
        remote::RemoteError::Missing { url } => { is::<String>(url); }
        remote::RemoteError::Damaged { url, detail } => { is::<String>(url); is::<String>(detail); }
        remote::RemoteError::Format { url, format } => { is::<String>(url); is::<u32>(format); }
        remote::RemoteError::Gap { url, end, local_start } => { is::<String>(url); is::<base::Offset>(end); is::<base::Offset>(local_start); }
        remote::RemoteError::Foreign { url, local_start } => { is::<String>(url); is::<base::Offset>(local_start); }
        remote::RemoteError::Local { detail } => { is::<String>(detail); }
        remote::RemoteError::Outdated => { }
    } }
    fn is_damage(it: &remote::RemoteError) -> bool { <remote::RemoteError>::is_damage(it) }
    fn is_about_manifest(it: &remote::RemoteError) -> bool { <remote::RemoteError>::is_about_manifest(it) }
    fn local(error: impl std::error::Error) -> remote::RemoteError { <remote::RemoteError>::local(error) }
    fn _traits_0(it: remote::RecallError) -> impl From<remote::RemoteError> { it }
    fn _traits_1(it: remote::RemoteError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // testing::Broker (struct)
    fn start() -> testing::Broker { <testing::Broker>::start() }
    fn start_with(settings: &[(&str, &str)]) -> testing::Broker { <testing::Broker>::start_with(settings) }
    fn address<'it>(it: &'it testing::Broker) -> &'it str { <testing::Broker>::address(it) }
    fn _traits_0(it: testing::Broker) -> impl Send + Sync + Unpin + std::fmt::Debug { it }
};

const _: () = { // wire::DecodeError (struct)
    fn _fields(it: wire::DecodeError) {
        let wire::DecodeError { message, field, position, fault } = it;
        is::<&'static str>(message);
        is::<&'static str>(field);
        is::<usize>(position);
        is::<wire::Fault>(fault);
    }
    fn _traits_0(it: wire::DecodeError) -> impl Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // wire::Fault (enum)
    fn _variants(it: wire::Fault) { match it {
        wire::Fault::Cursor(_0) => { is::<base::CursorError>(_0); }
        wire::Fault::Length { length, left } => { is::<i64>(length); is::<usize>(left); }
        wire::Fault::LongString { length } => { is::<usize>(length); }
        wire::Fault::Null => { }
        wire::Fault::Memory { wanted, left } => { is::<usize>(wanted); is::<usize>(left); }
        wire::Fault::NotUtf8 => { }
        wire::Fault::TagOrder { tag, after } => { is::<u32>(tag); is::<u32>(after); }
        wire::Fault::Trailing { count } => { is::<usize>(count); }
        wire::Fault::Version { version } => { is::<i16>(version); }
        wire::Fault::Presence { byte } => { is::<i8>(byte); }
    } }
    fn _traits_0(it: wire::Fault) -> impl Clone + Eq + From<base::CursorError> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};

const _: () = { // zookeeper::CallError (enum)
    fn _variants(it: zookeeper::CallError) { match it {
        zookeeper::CallError::InvalidAddress => { }
        zookeeper::CallError::Unreachable => { }
        zookeeper::CallError::ConnectionLoss => { }
        zookeeper::CallError::SessionExpired => { }
        zookeeper::CallError::Malformed => { }
        zookeeper::CallError::TooLarge { bytes } => { is::<usize>(bytes); }
        zookeeper::CallError::NoNode => { }
        zookeeper::CallError::NodeExists => { }
        zookeeper::CallError::NoAuth => { }
        zookeeper::CallError::AuthFailed => { }
        zookeeper::CallError::Refused { code } => { is::<i32>(code); }
    } }
    fn _traits_0(it: zookeeper::CallError) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: zookeeper::ProjectionError) -> impl From<zookeeper::CallError> { it }
};

const _: () = { // zookeeper::InvalidZnode (struct)
    fn _fields(it: zookeeper::InvalidZnode) {
        let zookeeper::InvalidZnode { path, detail } = it;
        is::<String>(path);
        is::<String>(detail);
    }
    fn _traits_0(it: zookeeper::InvalidZnode) -> impl Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
    fn _traits_1(it: zookeeper::ZooKeeperError) -> impl From<zookeeper::InvalidZnode> { it }
};

const _: () = { // zookeeper::ZooKeeperError (enum)
    fn _variants(it: zookeeper::ZooKeeperError) { match it {
        zookeeper::ZooKeeperError::Unreachable(_0) => { is::<String>(_0); }
        zookeeper::ZooKeeperError::NoCluster { address, chroot } => { is::<String>(address); is::<String>(chroot); }
        zookeeper::ZooKeeperError::NotBuilt => { }
        zookeeper::ZooKeeperError::Read { path, source } => { is::<String>(path); is::<zookeeper::CallError>(source); }
        zookeeper::ZooKeeperError::Invalid(_0) => { is::<zookeeper::InvalidZnode>(_0); }
    } }
    fn _traits_0(it: zookeeper::ZooKeeperError) -> impl From<zookeeper::InvalidZnode> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe { it }
};
