//! `--key-format` and `--value-format`, which `produce`, `consume` and `dump-segment` share.

use clap::builder::{PossibleValuesParser, TypedValueParser};
use klog_text::ByteFormat;

/// How the bytes of keys and values read. The command must also have the options for schemas.
#[derive(clap::Args, Clone, Copy, Debug)]
pub struct ByteFormatArgs {
    /// How keys read: text, hex, base64, long, int, double, uuid
    ///
    /// The default is text: the bytes as they are. long, int, double and uuid are what Kafka's
    /// serializers for Java write, as in Kafka Streams: big-endian numbers, and a UUID of 36
    /// characters. klog reports a key that does not fit, and exits 1. JSON lines name the format in
    /// `key_format`, so `klog produce --input json` restores the bytes.
    #[arg(long, value_name = "FORMAT", value_parser = names(), hide_possible_values = true, conflicts_with = "key_schema", help_heading = HEADING)]
    pub key_format: Option<ByteFormat>,

    /// How values read, as with --key-format
    #[arg(long, value_name = "FORMAT", value_parser = names(), hide_possible_values = true, conflicts_with = "schema", help_heading = HEADING)]
    pub value_format: Option<ByteFormat>,
}

const HEADING: &str = "Keys and values";

impl ByteFormatArgs {
    pub fn is_on(self) -> bool {
        self.key_format.is_some() || self.value_format.is_some()
    }
}

fn names() -> impl TypedValueParser<Value = ByteFormat> {
    PossibleValuesParser::new(ByteFormat::ALL.map(ByteFormat::name))
        .try_map(|name| ByteFormat::named(&name).ok_or("it is no format"))
}
