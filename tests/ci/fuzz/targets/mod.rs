//! Fuzzing targets. Each accepts any bytes and panics if klog breaks a guarantee. `tests/run
//! --ci fuzz::` replays the corpus, and `fuzz/run` searches for new inputs with libFuzzer.

mod agreement;
mod batches;
mod connection;
mod coordinators;
mod files;
mod forensics;
mod groups;
mod messages;
mod schemas;
mod texts;
mod tokens;

pub type Target = fn(&[u8]);

/// All targets; the names are also those of the corpus files.
pub const TARGETS: &[(&str, Target)] = &[
    ("requests", messages::request),
    ("responses", messages::response),
    ("headers", messages::header),
    ("metadata_records", messages::metadata_record),
    ("consumer_protocol", groups::consumer_protocol),
    ("batch", batches::batch),
    ("codecs", batches::codecs),
    ("fetched", batches::fetched),
    ("configs", texts::configs),
    ("json", texts::json),
    ("tokens", tokens::login),
    ("log_files", files::log_files),
    ("metadata_files", files::metadata_files),
    ("forensics", forensics::forensics),
    ("connection", connection::connection),
    ("schemas", schemas::schema),
    ("registry", schemas::registry),
];
