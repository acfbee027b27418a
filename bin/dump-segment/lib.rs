//! `klog dump-segment`: shows, verifies and repairs log files.

mod args;
mod batches;
mod bucket;
mod damage;
mod file_listing;
mod filter;
mod follow;
mod index;
mod manifests;
mod overview;
mod record_printer;
mod records;
mod repair;
mod side_files;
mod sources;
mod stats;
mod verify;

use klog_console::logging::{self, LogArgs};
use klog_console::omissions;
use klog_console::output::Stdout;
use klog_console::signals::interruptible;
use klog_forensics::LogPath;
use klog_os::Os;

use file_listing::FileListing;

pub use args::Args;

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    logging::start(log);
    args.check()?;
    if args.mode.verify || args.mode.repair {
        Stdout::outlive_reader();
    }
    let log = log.clone();
    // Interrupting is safe at any moment, even during a repair.
    interruptible(move || dump(&args, &log))
}

fn dump(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let mode = &args.mode;
    if let Some(urls) = bucket::urls(args)? {
        return bucket::run(args, log, &urls);
    }
    let matched = sources::check_filters(&*args.os().disk, &args.paths, &args.filters);
    if !(mode.verify || mode.repair || mode.records || mode.index || mode.stats || mode.batches) {
        // The summary shows whether the selected partition has gone missing.
        by_kind(args, log)?;
        return matched;
    }
    matched?;
    if mode.verify {
        verify::run(args, log)
    } else if mode.repair {
        repair::run(args, log)
    } else if mode.records {
        records::run(args, log)
    } else if mode.index {
        index::run(args, log)
    } else if mode.stats {
        stats::run(args, log)
    } else {
        batches::run(args, log)
    }
}

/// Shows data directories as a summary, files without batches by their kind, and everything else as
/// batches.
fn by_kind(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = Os::real();
    let mut listing = FileListing::new(args.list_format());
    let mut with_batches = Vec::new();
    for path in &args.paths {
        match sources::place(&*os.disk, path)? {
            LogPath::File { path, kind } if kind.base_of_batches().is_none() => {
                side_files::file(&os, &path, &mut listing)?;
            }
            LogPath::DataDir { path } | LogPath::NoLog { path } => {
                overview::run(args, log, &path, listing.damaged())?
            }
            LogPath::File { .. } | LogPath::Partition(_) => with_batches.push(path.clone()),
        }
    }
    if with_batches.is_empty() {
        return listing.finish();
    }
    listing.finish().unwrap_or_else(omissions::add);
    batches::run(&Args { paths: with_batches, ..args.clone() }, log)
}
