//! Adds a hint to each error of a mirror.

use klog_mirror::{FolderError, MirrorError, Step};

use crate::connect;
use crate::exit::advise;

const EARLIER_TOPIC: &str = "the target has the records of the earlier topic";

pub fn explain(error: MirrorError) -> anyhow::Error {
    match error {
        MirrorError::Request { step, source } => connect::explain(*source).context(step),
        MirrorError::StateNotStored(source) => connect::explain(*source).context(Step::StoreState),
        // All permissions at once, so that the operator need not find them one by one.
        MirrorError::StateDenied { mirror, source } => {
            let hint = format!(
                "the mirror needs create, read and write on topic:__klog_mirror-{mirror}, and write on \
                 transactional-id:klog-mirror-{mirror}"
            );
            advise(*source, hint)
        }
        error => match hint(&error) {
            Some(hint) => advise(error, hint),
            None => error.into(),
        },
    }
}

fn hint(error: &MirrorError) -> Option<String> {
    use MirrorError as E;
    Some(match error {
        E::Folder(error) => return folder_hint(error),
        E::RetryLimit(_) => "the same command continues; --timeout sets a longer limit".into(),
        E::NoMatch { .. } => {
            "a pattern is a regular expression for the whole name: 'orders.*'".into()
        }
        E::SameCluster => "`klog topics clone` makes a second topic with the same configs".into(),
        E::SourceTruncated { .. } => {
            "the source has lost records, or is an older backup; the target has them".into()
        }
        E::Loss(_) => "--accept-loss continues without these records".into(),
        E::SourceRecreated { topic } => format!(
            "{EARLIER_TOPIC}; after `klog topics delete {topic}` there, the copy starts again"
        ),
        E::TargetDeleted { .. } => "the same command copies it again from the start".into(),
        E::ForeignRecords { .. } => {
            "leave the topic out, or delete it on the target if nobody needs these records; \
             a copy that began with --name needs the same name"
                .into()
        }
        E::LogAppendTime { topic } => {
            format!("`klog topics alter {topic} -c message.timestamp.type=CreateTime` there")
        }
        E::CreationDenied { topic, .. } => format!(
            "`klog acls create --allow User:NAME --do create --on topic:{topic}` allows this"
        ),
        E::CreationRefused { .. } => {
            "create the topic on the target yourself; the mirror fills an empty topic".into()
        }
        E::BatchTooLarge { topic, .. } => format!(
            "`klog topics alter {topic} -c max.message.bytes=N` there allows larger batches"
        ),
        E::GroupsNotMoved(_) => "remove the cause on the target, and run the command again".into(),
        E::MirrorName(_) => "--name sets another name".into(),
        E::Fenced(_) => {
            "mirrors of different topics run side by side if each has its own --name".into()
        }
        E::EndNotMapped { partition: (topic, _) } => format!(
            "the target has lost records; after `klog topics delete {topic}` on the target, \
             the copy starts again"
        ),
        E::Transient(_)
        | E::Request { .. }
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

fn folder_hint(error: &FolderError) -> Option<String> {
    use FolderError as E;
    Some(match error {
        E::NoManifest { .. } => "name a folder that `klog mirror` has written".into(),
        E::NotEmpty { .. } => "name a new or empty folder".into(),
        E::Locked { .. } => "stop it first".into(),
        E::OtherCluster { .. } => "give each cluster a folder of its own".into(),
        E::SourceRecreated { .. } => format!("{EARLIER_TOPIC}; copy the new one to another folder"),
        E::InvalidManifest { .. } => {
            "`klog dump-segment --records` still reads the segments of the folder".into()
        }
        E::ShortSegment { .. } => {
            "the folder is incomplete; copy it again, or leave the topic out".into()
        }
        E::UnreadableSegment { .. } => {
            "`klog dump-segment --verify` on the file shows the damage".into()
        }
        E::Io { .. } | E::TopicName(_) | E::NotPrepared { .. } => return None,
    })
}
