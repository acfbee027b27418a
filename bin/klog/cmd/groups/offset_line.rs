//! A committed offset as a line: JSON for export and import, CSV for import.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read};

use anyhow::Context as _;
use encoding_rs_io::DecodeReaderBytesBuilder;
use klog_client::{CommittedOffset, GroupOffsets};
use klog_console::cluster::Partition;
use klog_console::exit::Hint as _;
use klog_console::output::note;
use klog_console::values;
use klog_text::explain_json_error;
use serde::{Deserialize, Serialize};

use super::offset_csv::{CsvOffset, CsvReader};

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

/// The offsets of stdin, by the group that a row of CSV names.
#[derive(Default)]
struct Import {
    groups: BTreeMap<Option<String>, GroupOffsets>,
    is_share: bool,
    csv: CsvReader,
}

/// Reads the offsets for a group. Text with a byte-order mark may be UTF-16. Also returns whether
/// they come from a share group.
///
/// # Errors
/// The number of the first invalid line, and the reason.
pub fn read_all(input: impl Read, group: &str) -> anyhow::Result<(GroupOffsets, bool)> {
    let decoded = DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input);
    let mut input = BufReader::new(decoded);
    let mut import = Import::default();
    let mut bytes = Vec::new();
    let mut number = 1;
    loop {
        bytes.clear();
        let read = input.by_ref().take(LINE_BYTES + 1).read_until(b'\n', &mut bytes);
        let read = read.context("cannot read stdin")?;
        if read == 0 {
            return import.of_group(group);
        }
        anyhow::ensure!(
            read as u64 <= LINE_BYTES,
            "line {number} of stdin has more than {LINE_BYTES} bytes"
        );
        // Excel's "CSV (Macintosh)" ends lines with CR alone.
        for line in bytes.trim_ascii_end().split(|byte| *byte == b'\r') {
            import.add(line, number)?;
            number += 1;
        }
    }
}

impl Import {
    fn add(&mut self, line: &[u8], number: usize) -> anyhow::Result<()> {
        let failed = || format!("line {number} of stdin is not an offset");
        let hint = "a line is like {\"topic\":\"t\",\"partition\":0,\"offset\":42} or t,0,42";
        let Some((group, parsed)) = self.parse(line).with_context(failed).hint(hint)? else {
            return Ok(());
        };
        self.is_share |= parsed.kind == "share";
        let (partition, committed) = parsed.checked().with_context(failed).hint(hint)?;
        if self.groups.entry(group).or_default().insert(partition.clone(), committed).is_some() {
            let (topic, partition) = partition;
            anyhow::bail!("line {number} of stdin repeats {topic}[{partition}]");
        }
        Ok(())
    }

    fn parse(&mut self, line: &[u8]) -> anyhow::Result<Option<(Option<String>, ParsedLine)>> {
        if matches!(line.trim_ascii_start().first(), Some(b'{' | b'[')) {
            let parsed = serde_json::from_slice(line)
                .map_err(|error| anyhow::anyhow!("{}", explain_json_error(line, &error)))?;
            return Ok(Some((None, parsed)));
        }
        let row = self.csv.read(&String::from_utf8_lossy(line))?;
        Ok(row.map(|CsvOffset { group, topic, partition, offset }| {
            let parsed = ParsedLine {
                topic,
                partition,
                offset,
                leader_epoch: None,
                metadata: String::new(),
                kind: serde_json::Value::Null,
            };
            (group, parsed)
        }))
    }

    /// The offsets of a single group fit any group. Among several groups, the name has to match.
    fn of_group(mut self, group: &str) -> anyhow::Result<(GroupOffsets, bool)> {
        if self.groups.len() <= 1 {
            return Ok((self.groups.into_values().next().unwrap_or_default(), self.is_share));
        }
        anyhow::ensure!(!self.groups.contains_key(&None), "stdin mixes JSON and CSV");
        let own = self.groups.remove(&Some(group.to_owned()));
        let others = Vec::from_iter(self.groups.into_keys().flatten()).join(", ");
        let own = own.with_context(|| format!("stdin has the groups {others}, but not {group}"))?;
        note(format!("stdin also has offsets of {others}; each group needs an import of its own"));
        Ok((own, self.is_share))
    }
}

impl ParsedLine {
    fn checked(self) -> anyhow::Result<(Partition, CommittedOffset)> {
        let ParsedLine { topic, partition, offset, leader_epoch, metadata, .. } = self;
        let topic = values::topic(&topic)?;
        anyhow::ensure!(partition >= 0, "partition {partition} is negative");
        anyhow::ensure!(offset >= 0, "offset {offset} is negative");
        let leader_epoch = leader_epoch.filter(|epoch| *epoch >= 0);
        Ok(((topic, partition), CommittedOffset { offset, leader_epoch, metadata }))
    }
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
        let read = read_all(format!("{text}\n\n").as_bytes(), "g").expect("it is read");
        let committed =
            CommittedOffset { offset: 42, leader_epoch: Some(7), metadata: "a \"note\"\n".into() };
        let topic = values::topic("t").expect("a name");
        assert_eq!(read, (GroupOffsets::from([((topic, 3), committed)]), true));
    }

    #[test]
    fn csv_of_a_spreadsheet_reads_like_that_of_kafka() {
        let read = |text: &str| read_all(text.as_bytes(), "g").map(|(offsets, _)| offsets);
        let clean = read("t,0,4\nt,1,1234\n").expect("it is read");
        assert_eq!(Vec::from_iter(clean.values().map(|it| it.offset)), [4, 1234]);
        for text in [
            "other,t,0,4\nother,t,1,1234",
            "g,t,0,4\n\"a,\"\"b\",t,0,9\ng,t,1,1234\n",
            "\u{feff}sep=;\r\nt;0;4;;\r\n;;;;\r\nt;1;1234;;\r\n",
            "t\t0\t4\rt\t1\t1234\r",
            "Offset,Topic,Partition,Note\n\"4\", t ,0,late\n1234,t,1,\n",
        ] {
            assert_eq!(read(text).expect(text), clean, "{text:?}");
        }
        for bad in ["t,1,1,234", "t,1,\"1,234\"", "t,1,1.234", "t,1,1.2E+11", "t,1", "t,0,4"] {
            let error = read(&format!("t,0,4\r{bad}")).unwrap_err();
            assert!(error.to_string().starts_with("line 2 of stdin"), "{bad}: {error:#}");
        }
        assert!(read("a,t,0,4\nb,t,0,5").is_err());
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
            let error = read_all(format!("{good}\n{bad}\n").as_bytes(), "g").unwrap_err();
            assert!(format!("{error}").starts_with("line 2 of stdin"), "{bad}: {error:#}");
        }
    }
}
