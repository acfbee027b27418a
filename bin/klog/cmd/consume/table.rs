//! A table of records that grows row by row.

use std::io::IsTerminal as _;

use klog_base::printable;
use klog_console::output::{is_narrow, local_time, table_pieces};
use klog_text::RecordView;

const HEADER: [&str; 6] = ["partition", "offset", "timestamp", "key", "value", "headers"];
/// So many rows get the same layout.
pub const ROWS_AT_ONCE: usize = 1000;
/// A row with a longer cell does not widen later rows.
const LONG_CELL: usize = 200;

pub type Row = Vec<String>;

#[derive(Default)]
pub struct Table {
    /// A few printed rows that give later ones the same columns and widths.
    samples: Vec<Row>,
    heading: Option<String>,
}

impl Table {
    /// The text of each row, and a heading for the first rows. A terminal gets another heading when
    /// the layout changes.
    pub fn add(&mut self, rows: Vec<Row>) -> (Option<String>, Vec<String>) {
        let samples = self.samples.len();
        self.samples.extend(rows);
        let mut pieces = render(self.samples.clone(), is_narrow()).into_iter();
        self.samples = samples_of(std::mem::take(&mut self.samples));
        let heading = pieces.next();
        let previous = std::mem::replace(&mut self.heading, heading.clone());
        let is_due = previous.is_none() || (previous != heading && std::io::stdout().is_terminal());
        (heading.filter(|_| is_due), pieces.skip(samples).collect())
    }
}

/// For each column, the row with the widest cell and a row with another cell.
fn samples_of(mut rows: Vec<Row>) -> Vec<Row> {
    rows.retain(|row| row.iter().all(|cell| cell.len() <= LONG_CELL));
    let mut samples = Vec::new();
    for column in 0..HEADER.len() {
        let Some(widest) = rows.iter().max_by_key(|row| row[column].len()) else { break };
        let other = rows.iter().find(|row| row[column] != widest[column]);
        for row in [widest].into_iter().chain(other) {
            if !samples.contains(row) {
                samples.push(row.clone());
            }
        }
    }
    samples
}

/// The heading and the rows. A narrow terminal needs its room for the values, so the table leaves
/// out the name of a single topic, and keys and headers that no record has.
fn render(mut rows: Vec<Row>, is_narrow: bool) -> Vec<String> {
    let mut shown = [true; HEADER.len()];
    if is_narrow {
        let topic = |row: &[String]| Some(row.first()?.split_once('[')?.0.to_owned());
        if rows.windows(2).all(|pair| topic(&pair[0]) == topic(&pair[1])) {
            for row in &mut rows {
                let number = row[0].split_once('[').and_then(|(_, rest)| rest.strip_suffix(']'));
                row[0] = number.unwrap_or_default().to_owned();
            }
        }
        for (at, name) in HEADER.iter().enumerate() {
            let is_empty = || rows.iter().all(|row| matches!(row[at].as_str(), "" | "-"));
            shown[at] = !matches!(*name, "key" | "headers") || !is_empty();
        }
    }
    let header: Vec<&str> =
        HEADER.into_iter().zip(shown).filter_map(|(name, shown)| shown.then_some(name)).collect();
    let rows = rows.into_iter().map(|row| {
        row.into_iter().zip(shown).filter_map(|(cell, shown)| shown.then_some(cell)).collect()
    });
    table_pieces(&header, rows)
}

pub fn cells(record: &RecordView<'_>) -> Row {
    let text = |bytes: Option<&[u8]>| bytes.map_or("-".to_owned(), printable);
    let headers = record.headers.iter().map(|(k, v)| format!("{}={}", text(Some(k)), text(*v)));
    vec![
        format!("{}[{}]", record.topic, record.partition),
        record.offset.to_string(),
        local_time(record.timestamp),
        text(record.key),
        text(record.value),
        headers.collect::<Vec<_>>().join(","),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(partition: &str, key: &str) -> Row {
        [partition, "7", "12-31 18:00:00+00", key, "value", ""].map(str::to_owned).to_vec()
    }

    #[test]
    fn narrow_table_leaves_out_what_no_record_needs() {
        let header = |rows: &[Row], is_narrow| -> Vec<String> {
            render(rows.to_vec(), is_narrow)[0].split_whitespace().map(str::to_owned).collect()
        };
        let rows = [row("orders[0]", "-"), row("orders[12]", "-")];
        assert_eq!(header(&rows, true), ["PARTITION", "OFFSET", "TIMESTAMP", "VALUE"]);
        assert_eq!(header(&rows, false).len(), HEADER.len());
        assert!(!render(rows.to_vec(), true).concat().contains("orders"));
        let rows = [row("orders[0]", "k"), row("events[0]", "-")];
        assert_eq!(header(&rows, true).len(), 5);
        assert!(render(rows.to_vec(), true).concat().contains("orders[0]"));
    }

    #[test]
    fn later_rows_keep_the_columns_of_earlier_ones() {
        let mut table = Table::default();
        let (heading, first) = table.add(vec![row("t[0]", "a-long-key")]);
        assert!(heading.is_some());
        let (heading, second) = table.add(vec![row("t[0]", "k")]);
        assert_eq!(heading, None);
        assert_eq!(first[0].find("value"), second[0].find("value"));
    }
}
