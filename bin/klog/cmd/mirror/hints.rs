//! Adds a hint to each error of a mirror.

use klog_base::{ErrorCode, quoted};
use klog_console::connect::{self, Failure};
use klog_console::exit::advise;
use klog_console::hints::ClusterOptions;
use klog_console::omissions;
use klog_mirror::{FolderError, GroupRefusal, MirrorError, MirrorNote, SchemaFault, Side, Step};

use super::Args;
use super::sides::{SideArgs, login};

const EARLIER_TOPIC: &str = "the target has the records of the earlier topic";

/// Of several failures, returns the first, and lists the others as omissions.
pub fn explain(error: MirrorError, args: &Args) -> anyhow::Error {
    match error {
        MirrorError::Several(all) => {
            let mut all = all.into_iter().map(|error| explain(error, args));
            let first = all.next().unwrap_or_else(|| anyhow::anyhow!("the mirror has failed"));
            all.for_each(omissions::add);
            first
        }
        MirrorError::Request { step, source } | MirrorError::TopicRefused { step, source, .. } => {
            explain_step(step, (*source).into(), args)
        }
        MirrorError::StateNotStored(source) => {
            explain_step(Step::StoreState, (*source).into(), args)
        }
        // All permissions at once, so that the operator need not find them one by one.
        MirrorError::StateDenied { mirror, source } => {
            let hint = format!(
                "the mirror needs create, read and write on topic:__klog_mirror-{mirror}, and write on \
                 transactional-id:klog-mirror-{mirror}"
            );
            advise(*source, hint)
        }
        error => {
            match hint(&error, &SideArgs::of(args, Side::Target).options(), args.change.dry_run) {
                Some(hint) => advise(error, hint),
                None => error.into(),
            }
        }
    }
}

/// The hint for a failed request names its side, and the permission that the step needs.
fn explain_step(step: Step, error: Failure, args: &Args) -> anyhow::Error {
    let (side, operations) = match step {
        Step::ListTopics(Side::Source)
        | Step::DescribeTopics(Side::Source)
        | Step::ListOffsets(Side::Source) => (Side::Source, "read"),
        Step::ListTopics(side)
        | Step::DescribeTopics(side)
        | Step::ListOffsets(side)
        | Step::ReadGroups(side) => (side, "describe"),
        Step::ReadConfigs(side) => (side, "describe-configs"),
        Step::Fetch(side) => (side, "read"),
        Step::DescribeTarget => (Side::Target, "describe"),
        Step::CreateTopics | Step::CreateTopic(_) => (Side::Target, "create"),
        Step::AddPartitions | Step::AddPartitionsTo(_) => (Side::Target, "alter"),
        Step::ChangePolicy(_) => (Side::Target, "alter-configs"),
        Step::DescribeProducers | Step::CommitOffsets => (Side::Target, "read"),
        Step::InitProducerId | Step::Produce | Step::StoreState => (Side::Target, "write"),
    };
    let properties = SideArgs::of(args, side).options();
    let cluster = ClusterOptions { properties, ..ClusterOptions::default() };
    connect::explain_at(error, &cluster, &login(side), operations).context(step)
}

/// `target` are the options that point another command at the target.
pub fn explain_omission(omission: MirrorNote, target: &str) -> anyhow::Error {
    use MirrorNote as N;
    let remedy = match &omission {
        N::ConfigsDenied { topic, side } => {
            login(*side).grant("describe-configs", &format!("topic:{topic}"))
        }
        N::ShareConfigsDenied { group } => {
            login(Side::Source).grant("describe-configs", &format!("group:{group}"))
        }
        N::HiddenGroups => login(Side::Source).grant("describe", "group:*"),
        N::HiddenTopics => "name the topics, or give the pattern '.*' for the visible ones".into(),
        N::ConfigDiffers { topic, key, original, .. } => {
            format!("`klog topics alter {topic} -c {key}={}{target}` corrects it", quoted(original))
        }
        N::OtherQueue { letters, queue } => {
            let hint = format!("a run with --rename {letters}={queue} replays them");
            return advise(omission, hint);
        }
        N::EmptyDeadLetters { .. } => {
            let hint = "letters have them only if the group has errors.deadletterqueue.copy.record.enable=true";
            return advise(omission, hint);
        }
        _ => return advise(omission, "--accept-loss accepts this"),
    };
    advise(omission, format!("{remedy}; --accept-loss accepts the copy as it is"))
}

/// `there` are the options for the target.
fn hint(error: &MirrorError, there: &str, is_dry_run: bool) -> Option<String> {
    use MirrorError as E;
    let keep = |topic: &str, key: &str| {
        let when = if is_dry_run { " once the mirror has created the topic" } else { "" };
        format!(
            "`klog topics alter {topic} -c {key}=-1{there}` keeps them{when}; --accept-loss lets them expire"
        )
    };
    let larger_batches = |topic: &str| {
        format!("`klog topics alter {topic} -c max.message.bytes=N{there}` allows larger batches")
    };
    Some(match error {
        E::Folder(error) => return folder_hint(error),
        E::RetryLimit(_) => "the same command continues; --timeout sets a longer limit".into(),
        E::NoMatch { .. } => {
            "a pattern is a regular expression for the whole name: 'orders.*'".into()
        }
        E::SameCluster => "--rename FROM=TO copies a topic within a cluster".into(),
        E::SourceTruncated { .. } => {
            "the source has lost records, or is an older backup; the target has them".into()
        }
        E::Loss(_) => "--accept-loss continues without these records".into(),
        E::SourceRecreated { topic } => format!(
            "{EARLIER_TOPIC}; --rename {topic}=NAME copies the new one beside it; the copy starts \
             again after `klog topics delete {topic}{there}`"
        ),
        E::TargetDeleted { .. } => "the same command copies it again from the start".into(),
        E::ForeignRecords { .. } => {
            "--append adds to these records, --rename gives the copy another name, and --exclude \
             leaves the topic out; a copy that began with --name needs the same name"
                .into()
        }
        E::AlreadyCopied { .. } => {
            "with another --name, --since TIME appends the records that the copy lacks".into()
        }
        E::NothingToAppendTo { topic } => {
            format!("check the name in --rename; `klog topics create {topic}{there}` creates it")
        }
        E::AppendRefused { topic, source } => match source.code()? {
            ErrorCode::MessageTooLarge => larger_batches(topic),
            ErrorCode::TopicAuthorizationFailed => login(Side::Target).grant("write", &format!("topic:{topic}")),
            _ => return None,
        },
        E::LogAppendTime { topic } => {
            format!("`klog topics alter {topic} -c message.timestamp.type=CreateTime{there}`")
        }
        E::CreationDenied { topic, .. } => login(Side::Target).grant("create", &format!("topic:{topic}")),
        E::CreationRefused { .. } => {
            "create the topic on the target yourself; the mirror fills an empty topic".into()
        }
        E::BatchTooLarge { topic, .. } => larger_batches(topic),
        E::MayExpire { .. } => "allow describe-configs on the topic, or check its retention yourself and add --accept-loss".into(),
        E::WouldExpire { topic, .. } => keep(topic, "retention.ms"),
        E::WouldOverflow { partition: (topic, _), .. } => keep(topic, "retention.bytes"),
        E::NoTopics => "check --from, --exclude and the user's ACLs".into(),
        E::BeganLater { partition: (topic, _), .. } => format!(
            "repeat the --since of the first run; --rename {topic}=NAME makes a complete copy"
        ),
        E::OpenTransactions { .. } => {
            "the same command continues after the transaction; --timeout sets a longer wait".into()
        }
        E::NameTaken { topic } => format!("--exclude {topic} leaves the source's topic out"),
        E::OffsetsDenied { .. } => "the mirror needs describe on the group, or no --groups".into(),
        E::Schemas { topic, source } => return schema_hint(source, topic),
        E::GroupsNotMoved(groups)
            if groups.0.iter().all(|it| matches!(it.1, GroupRefusal::Newer)) =>
        {
            "leave out --groups; to return to the backup, delete the group on the target".into()
        }
        E::GroupsNotMoved(_) => "remove the cause on the target, and run the command again".into(),
        E::MirrorName(_) => "--name sets another name".into(),
        E::Fenced(_) => {
            "mirrors of different topics run side by side if each has its own --name".into()
        }
        E::EndNotMapped { partition: (topic, _) } => format!(
            "the target has lost records; after `klog topics delete {topic}{there}`, \
             the copy starts again"
        ),
        E::Transient(_)
        | E::Several(_)
        | E::Request { .. }
        | E::TopicRefused { .. }
        | E::Batch(_)
        | E::Unreadable { .. }
        | E::TopicName(_)
        | E::UnrequestedTopic
        | E::IncompleteResponse { .. }
        | E::NotPrepared { .. }
        | E::StateNotStored(_)
        | E::StateDenied { .. }
        | E::InvalidState { .. }
        | E::IncompleteState { .. } => return None,
    })
}

fn schema_hint(fault: &SchemaFault, topic: &str) -> Option<String> {
    Some(match fault {
        SchemaFault::OtherSchema(_) | SchemaFault::OtherVersion { .. } => {
            format!(
                "give the target the schema.registry.url of an empty registry, or --exclude {topic}"
            )
        }
        SchemaFault::Missing(_) => {
            "a copy with schema.registry.url for each cluster adds it".into()
        }
        SchemaFault::Unknown(_) => {
            "the mirror needs describe on its subject; --accept-loss continues without it".into()
        }
        SchemaFault::Registry(_) | SchemaFault::Storage(_) => return None,
    })
}

fn folder_hint(error: &FolderError) -> Option<String> {
    use FolderError as E;
    Some(match error {
        E::NoManifest { .. } => "choose a directory that `klog mirror` has written".into(),
        E::NotEmpty { .. } => "choose a new or empty directory".into(),
        E::Locked { .. } => "stop it first".into(),
        E::OtherCluster { .. } => "give each cluster a directory of its own".into(),
        E::SourceRecreated { topic } => format!(
            "{EARLIER_TOPIC}; copy the new one to another directory, and --exclude {topic} here"
        ),
        E::InvalidManifest { .. } => {
            "`klog dump-segment --records` still reads the segments of the directory".into()
        }
        E::ShortSegment { .. } => {
            "the directory is incomplete; a restore with --accept-loss copies the intact batches"
                .into()
        }
        E::UnreadableSegment { .. } => {
            "a restore with --accept-loss copies the intact batches".into()
        }
        E::Io { .. } | E::TopicName(_) | E::NotPrepared { .. } => return None,
    })
}
