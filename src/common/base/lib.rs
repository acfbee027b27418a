//! The basics of all other modules: typed numbers and names, Kafka's error codes, a bounded
//! reader for bytes from outside, cheap counters, parallel work, and text for log lines. Pure: no
//! I/O, no clock, and no allocation sized by a length field.

mod address;
mod backoff;
mod counters;
mod cursor;
mod error_code;
mod ids;
mod maps;
mod messages;
mod parallel;
mod percent;
mod printable;
mod properties;
mod protection;
mod secret;
mod sort;
mod text_file;
mod times;
mod topic_groups;
mod topic_name;
mod varint;

pub use address::{host_of, host_port, split_host_port};
pub use backoff::backoff;
pub use counters::{BUCKETS_US, Counter, Durations, Gauge, Histogram, Sharded};
pub use cursor::{Cursor, CursorError};
pub use error_code::ErrorCode;
pub use ids::{
    BrokerId, LeaderEpoch, Millis, Offset, PartitionIndex, ProducerEpoch, ProducerId, TopicId,
    TopicPartition,
};
pub use maps::{HashKeys, HashMap, HashSet, seed_maps};
pub use messages::{count, millis, quoted, repair_command, shortened, size, with_causes};
pub use parallel::{in_parallel, threads_each};
pub use percent::percent_encoded;
pub use printable::{escape_for_terminal, escape_json, is_inert, printable, printable_message};
pub use properties::{Property, parse_properties};
pub use protection::Protection;
pub use secret::{HIDDEN, Secret, is_secret, unless_secret};
pub use sort::Order;
pub use text_file::{NotText, decode_properties, decode_text};
pub use times::{iso_duration, ms_text, utc_time};
pub use topic_groups::group_by_topic;
pub use topic_name::{InvalidTopicName, TopicName};
pub use varint::{put_uvarint, put_varint, put_varlong, uvarint_len, varint_len, varlong_len};
