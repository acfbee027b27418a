//! Writes a record as plain text: the value, or key and value.

use bytes::Bytes;

use super::RecordView;

/// The plain format.
#[derive(Clone, Debug)]
pub struct Plain {
    /// Printed between key and value; `None` prints only the value.
    pub key_separator: Option<Bytes>,
    /// Printed for null.
    pub null_marker: Bytes,
    /// Printed after each record.
    pub delimiter: Bytes,
}

impl Plain {
    /// Appends one record.
    pub fn write(&self, out: &mut Vec<u8>, record: &RecordView<'_>) {
        if let Some(separator) = &self.key_separator {
            out.extend_from_slice(record.key.unwrap_or(&self.null_marker));
            out.extend_from_slice(separator);
        }
        out.extend_from_slice(record.value.unwrap_or(&self.null_marker));
        out.extend_from_slice(&self.delimiter);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_precedes_the_value_and_null_prints_its_marker() {
        let marker = Bytes::from_static(b"NULL");
        let end = Bytes::from_static(b"\n");
        let mut plain = Plain { key_separator: None, null_marker: marker, delimiter: end };
        let record = RecordView { value: Some(b"v"), ..RecordView::default() };
        let mut out = Vec::new();
        plain.write(&mut out, &record);
        plain.key_separator = Some(Bytes::from_static(b": "));
        plain.write(&mut out, &record);
        assert_eq!(out, b"v\nNULL: v\n");
    }
}
