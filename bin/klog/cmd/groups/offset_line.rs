//! A committed offset as a line of JSON, for export and import.

use std::io::{BufRead as _, BufReader, Read};

use anyhow::Context as _;
use encoding_rs_io::DecodeReaderBytesBuilder;
use klog_base::TopicName;
use klog_client::{CommittedOffset, GroupOffsets};
use serde::{Deserialize, Serialize};

use crate::exit::Hint as _;
use crate::values;
use klog_text::explain_json_error;

/// Limit for a line. Brokers limit the metadata of an offset to 4 KiB by default.
const LINE_BYTES: u64 = 1 << 20;

#[derive(Serialize)]
pub struct OffsetLine<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    pub partition: i32,
    pub offset: i64,
    pub leader_epoch: Option<i32>,
    pub metadata: &'a str,
    /// Only `share`: the offsets of all other types fit each other.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<&'static str>,
}

/// [`OffsetLine`] as it is read. Other fields are ignored, also `group`.
#[derive(Deserialize)]
struct ParsedLine {
    topic: String,
    partition: i32,
    offset: i64,
    leader_epoch: Option<i32>,
    #[serde(default)]
    metadata: String,
    #[serde(rename = "type", default)]
    kind: serde_json::Value,
}

/// Reads all lines except blank ones. Text with a byte-order mark may be UTF-16. Also returns whether
/// they come from a share group.
///
/// # Errors
/// The number of the first invalid line, and the reason.
pub fn read_all(input: impl Read) -> anyhow::Result<(GroupOffsets, bool)> {
    let decoded = DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input);
    let mut input = BufReader::new(decoded);
    let (mut out, mut line, mut is_share) = (GroupOffsets::new(), Vec::new(), false);
    for number in 1.. {
        line.clear();
        let read = input.by_ref().take(LINE_BYTES + 1).read_until(b'\n', &mut line);
        let read = read.context("cannot read stdin")?;
        if read == 0 {
            break;
        }
        anyhow::ensure!(
            read as u64 <= LINE_BYTES,
            "line {number} of stdin has more than {LINE_BYTES} bytes"
        );
        if line.trim_ascii().is_empty() {
            continue;
        }
        let failed = || format!("line {number} of stdin is not an offset");
        let (partition, committed) = offset_of(&line, &mut is_share)
            .with_context(failed)
            .hint("a line is like {\"topic\":\"t\",\"partition\":0,\"offset\":42}")?;
        if out.insert(partition.clone(), committed).is_some() {
            let (topic, partition) = partition;
            anyhow::bail!("line {number} of stdin repeats {topic}[{partition}]");
        }
    }
    Ok((out, is_share))
}

fn offset_of(
    line: &[u8],
    is_share: &mut bool,
) -> anyhow::Result<((TopicName, i32), CommittedOffset)> {
    let read: ParsedLine = serde_json::from_slice(line)
        .map_err(|error| anyhow::anyhow!("{}", explain_json_error(line, &error)))?;
    *is_share |= read.kind == "share";
    let topic = values::topic(&read.topic)?;
    anyhow::ensure!(read.partition >= 0, "partition {} is negative", read.partition);
    anyhow::ensure!(read.offset >= 0, "offset {} is negative", read.offset);
    let (leader_epoch, metadata) = (read.leader_epoch.filter(|epoch| *epoch >= 0), read.metadata);
    Ok(((topic, read.partition), CommittedOffset { offset: read.offset, leader_epoch, metadata }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exported_offset_is_read_completely() {
        let written = OffsetLine {
            group: "g",
            topic: "t",
            partition: 3,
            offset: 42,
            leader_epoch: Some(7),
            metadata: "a \"note\"\n",
            kind: Some("share"),
        };
        let text = serde_json::to_string(&written).expect("it is JSON");
        let read = read_all(format!("{text}\n\n").as_bytes()).expect("it is read");
        let committed =
            CommittedOffset { offset: 42, leader_epoch: Some(7), metadata: "a \"note\"\n".into() };
        let topic = TopicName::new("t").expect("a name");
        assert_eq!(read, (GroupOffsets::from([((topic, 3), committed)]), true));
    }

    #[test]
    fn invalid_line_is_reported_by_number() {
        let good = "{\"topic\":\"t\",\"partition\":0,\"offset\":1}";
        for bad in [
            "x",
            "{\"topic\":\"t\",\"partition\":0}",
            "{\"topic\":\"t\",\"partition\":-1,\"offset\":1}",
            "{\"topic\":\"t\",\"partition\":0,\"offset\":-1}",
            "{\"topic\":\"a b\",\"partition\":0,\"offset\":1}",
            good,
        ] {
            let error = read_all(format!("{good}\n{bad}\n").as_bytes()).unwrap_err();
            assert!(format!("{error}").starts_with("line 2 of stdin"), "{bad}: {error:#}");
        }
    }
}
