//! Writes a dead letter for each record that was rejected or delivered too often (KIP-1191). The
//! record is archived only after that, however long it takes.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::partition::SharePartition;
use super::read::{self, led};
use crate::topic::{DECOMPRESSED_AT_MOST, build};
use klog_base::{ErrorCode, Offset, with_causes};
use klog_config::{DEAD_LETTERS_ENABLED, ShareGroupConfig};
use klog_image::{ConfigResource, NewTopic, Topic, effective_config};
use klog_log::Log;
use klog_record::{Batch, BatchOptions, Record, records, split_batches};
use klog_share::DeadLetters;
use klog_wire::Records;
use klog_wire::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

const RETRY: Duration = Duration::from_millis(500);
/// A warning follows after this many failures in a row, and again every minute.
const QUIET_FAILURES: u32 = 4;
const MAX_RECORDS: i64 = 200;
const READ_BYTES: usize = 128 << 10;
/// The size of a dead letter without key, value and group.
const LETTER_BYTES: usize = 640;

impl SharePartition {
    pub(super) async fn archive_all(self: Arc<Self>) {
        let mut failures = 0;
        loop {
            let (letters, config) = {
                let mut state = self.state.lock();
                let letters = state.delivery.as_ref().and_then(|delivery| delivery.dead_letters());
                state.is_archiving = letters.is_some();
                let Some(letters) = letters else { return };
                (letters, state.config.clone())
            };
            match self.store_letters(letters, &config).await {
                Ok(last) => {
                    let mut state = self.state.lock();
                    state.delivery.iter_mut().for_each(|it| it.archive(letters.first, last));
                    self.changed(&mut state);
                    failures = 0;
                }
                Err(cause) => {
                    failures += 1;
                    if failures % 120 == QUIET_FAILURES {
                        let (group, partition) = (&*self.key.group, &self.leadership.partition.id);
                        tracing::warn!(group, %partition, cause, "cannot store a dead letter; the group does not get past its record");
                    }
                    // Without a session here, the group's next fetch continues.
                    let is_unused = Arc::strong_count(&self) == 1 && failures > QUIET_FAILURES;
                    if is_unused
                        || self.check().is_err()
                        || self.context.states.storage.tasks.is_stopping()
                    {
                        return;
                    }
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
    }

    /// Stores the dead letters of the first records. Returns the last of their offsets.
    async fn store_letters(
        &self,
        letters: DeadLetters,
        config: &ShareGroupConfig,
    ) -> Result<i64, String> {
        // The operator has turned dead letters off since.
        let Some(name) = &config.dead_letter_topic else { return Ok(letters.last) };
        // The record is a dead letter already. Another one would be rejected too, without end.
        if **name == *self.leadership.partition.id.topic {
            return Ok(letters.last);
        }
        let (topic, max_bytes) = self.dead_letter_topic(name).await?;
        let mut last = letters.last.min(letters.first + MAX_RECORDS - 1);
        let mut originals = Vec::new();
        if config.copies_dead_letters {
            (originals, last) = self.originals(letters.first, last).await?;
        }
        let (batch, last) =
            self.build_letters(DeadLetters { last, ..letters }, &originals, max_bytes)?;
        self.produce(&topic, &batch).await.map_err(|code| format!("{name}: {}", code.name()))?;
        self.context.stats.dead_letters.fetch_add((last + 1 - letters.first) as u64, Relaxed);
        Ok(last)
    }

    /// The topic and its `max.message.bytes`. A group can write only into a topic that asks for it.
    async fn dead_letter_topic(&self, name: &str) -> Result<(Arc<Topic>, usize), String> {
        let storage = &self.context.states.storage;
        let image = storage.image();
        let config = effective_config(&storage.config, &image);
        if !name.starts_with(&config.dead_letter_prefix) {
            return Err(format!("{name} does not begin with {}", config.dead_letter_prefix));
        }
        if image.topic(name).is_none() && config.creates_dead_letter_topics {
            if image.trash().any(|it| it.name() == name && !it.is_restored()) {
                return Err(format!("topic {name} was deleted; undelete it, or create it again"));
            }
            let topic = NewTopic {
                name: name.to_owned(),
                partitions: config.num_partitions,
                replication_factor: config.default_replication_factor,
                configs: vec![(DEAD_LETTERS_ENABLED.to_owned(), "true".to_owned())],
                ..NewTopic::default()
            };
            // The client that configured the name has passed the guard of CreateTopics.
            (self.context.create_topic)(topic).await?;
        }
        let image = storage.image();
        let topic = image.topic(name).ok_or_else(|| format!("topic {name} does not exist"))?;
        let own = image.configs(&ConfigResource::topic(name));
        let config = storage.partitions.config_of(&own.cloned().unwrap_or_default());
        let enabled = own.and_then(|own| own.get(DEAD_LETTERS_ENABLED));
        match enabled.is_some_and(|value| value.trim().eq_ignore_ascii_case("true")) {
            true if config.compact => {
                Err(format!("topic {name} is compacted, and would drop letters"))
            }
            true => Ok((topic.clone(), config.max_message_bytes as usize)),
            false => Err(format!("topic {name} lacks the config {DEAD_LETTERS_ENABLED}=true")),
        }
    }

    /// The first records of a range that the log still has, and the offset up to which they reach.
    async fn originals(&self, first: i64, last: i64) -> Result<(Vec<Record>, i64), String> {
        let partition = self.leadership.partition.clone();
        let is_hidden =
            |log: &Log| (read::bound(log, false)..log.end()).contains(&Offset::new(first));
        if is_hidden(&partition.log()) {
            return Err("the high watermark of this new leader is below the record".to_owned());
        }
        let from = partition.log().first_offset().max(Offset::new(first));
        let tiering = self.context.states.storage.tiering.as_ref();
        let remote = match tiering.filter(|_| partition.log().is_remote(from)) {
            Some(tiering) => {
                tiering.read(&partition, from, READ_BYTES).await.map_err(|it| it.to_string())?
            }
            None => None,
        };
        let read = move || {
            let batches = match remote {
                Some(found) => read::Batches::of_bucket(found, false),
                None => {
                    let found = partition.read(|log| read::find(log, from, READ_BYTES, false));
                    found.map_err(|error| with_causes(&error))?.read()
                }
            };
            let batches = batches.map_err(|it| it.name())?;
            let mut all = Vec::new();
            for batch in split_batches(batches.bytes).flatten() {
                // A record that cannot be decoded may be the reason for its rejection.
                let decoded = records(&batch, DECOMPRESSED_AT_MOST).into_iter().flatten();
                all.extend(
                    decoded.map_while(Result::ok).filter(|it| (first..=last).contains(&it.offset)),
                );
            }
            Ok((all, batches.all.last().map_or(last, |batch| batch.last.min(last))))
        };
        klog_os::blocking(read).await.map_err(|error| error.to_string())?
    }

    /// As many letters as fit into a batch, and the offset of the last one's record. A letter that is
    /// too large alone has only its headers.
    fn build_letters(
        &self,
        letters: DeadLetters,
        originals: &[Record],
        max_bytes: usize,
    ) -> Result<(Batch, i64), String> {
        let (source, now) = (&self.leadership.partition.id, self.context.states.storage.now());
        let (partition, deliveries) =
            (source.partition.to_string(), letters.deliveries.to_string());
        let message = match letters.is_rejected {
            true => "A member rejected the record.",
            false => "The record reached the limit of deliveries.",
        };
        let mut last = letters.first;
        let built = build(BatchOptions::default(), |builder| {
            for offset in letters.first..=letters.last {
                let original = originals.iter().find(|record| record.offset == offset);
                let mut copy =
                    original.map_or([None, None], |it| [it.key.as_deref(), it.value.as_deref()]);
                let bytes: usize = copy.iter().flatten().map(|part| part.len()).sum();
                if builder.estimated_size() + LETTER_BYTES + self.key.group.len() + bytes
                    > max_bytes
                {
                    if !builder.is_empty() {
                        break;
                    }
                    copy = [None, None];
                }
                let number = offset.to_string();
                let headers = [
                    ("__dlq.errors.topic", source.topic.as_str()),
                    ("__dlq.errors.partition", &partition),
                    ("__dlq.errors.offset", &number),
                    ("__dlq.errors.group", &self.key.group),
                    ("__dlq.errors.delivery.count", &deliveries),
                    ("__dlq.errors.message", message),
                ];
                let headers =
                    headers.map(|(name, value)| (name.as_bytes(), Some(value.as_bytes())));
                builder.append(now.0, copy[0], copy[1], headers)?;
                last = offset;
            }
            Ok(true)
        });
        Ok((built.map_err(|error| with_causes(&error))?.ok_or("there is no record")?, last))
    }

    /// Appends with acks=all.
    async fn produce(&self, topic: &Topic, batch: &Batch) -> Result<(), ErrorCode> {
        let (storage, peers) = (&self.context.states.storage, &self.context.states.peers);
        let at = self.key.partition as usize % topic.partitions.len().max(1);
        let target = topic.partitions.get(at).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let (index, leader) = (target.partition_id, target.leader);
        let Some(peers) = peers.as_ref().filter(|_| leader != storage.config.node_id) else {
            let appended =
                led(storage, topic.id, index)?.append(storage, batch, storage.now(), None);
            let (_, durable) = appended.map_err(|error| error.code())?;
            let Some(records) = durable else { return Ok(()) };
            return records.acknowledged().await.map_err(|error| error.code());
        };
        let records = Some(Records::Bytes(batch.bytes().clone()));
        let topic_data = vec![TopicProduceData {
            name: topic.name.as_str().into(),
            topic_id: topic.id,
            partition_data: vec![PartitionProduceData { index, records, ..Default::default() }],
            ..Default::default()
        }];
        let request =
            ProduceRequest { acks: -1, timeout_ms: 10_000, topic_data, ..Default::default() };
        let response =
            peers.call(leader, &request).await.map_err(|_| ErrorCode::NetworkException)?;
        let mut results = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        match results.next().map(|result| ErrorCode::from_wire(result.error_code)) {
            Some(ErrorCode::None) => Ok(()),
            code => Err(code.unwrap_or(ErrorCode::UnknownServerError)),
        }
    }
}
