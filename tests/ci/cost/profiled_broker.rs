//! A `klog serve` under callgrind, which writes its counters to a file when it gets a certain
//! request.
//!
//! Many requests are measured between two such marks. The cost of one is the difference of the
//! counters, without the costs of the mark and of the background work, divided by the number of
//! requests. So neither the start nor the elapsed time matters. Under callgrind each request
//! outlasts the broker's time slice, which adds one `epoll_wait`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::thread;
use std::time::Duration;

use klog::wire::api_versions::ApiVersionsRequest;
use tempfile::TempDir;

use crate::cost::budgets::{BUDGETS, is_kept};
use crate::cost::cases::Case;
use crate::cost::counts::Counts;
use crate::cost::profile::Profile;
use harness::checkout;
use harness::node_process::NodeProcess;
use harness::raw::Raw;
use harness::service_user::run_nodes_as_root;

/// Callgrind writes a profile when this function is entered. No measured request calls it.
const MARK: &str = "klog_handlers::apis::api_versions::handle";
/// The version of ApiVersions that the marks use.
const VERSION: i16 = 3;
/// Measurements per case. The smallest has the least other work in it.
const ROUNDS: usize = 3;
/// Rare background work falls into some measurements. A real cost shows in all of them.
const ATTEMPTS: usize = 4;
/// Long enough for ten runs of the background work.
const IDLE: Duration = Duration::from_secs(1);

/// A broker under callgrind. Killed when dropped.
pub struct ProfiledBroker {
    _process: NodeProcess,
    address: String,
    _folder: TempDir,
    profile: PathBuf,
    parts: usize,
    marker: Raw,
    /// The cost of a mark alone.
    mark: Counts,
    /// The cost of one run of the background work.
    tick: Counts,
}

impl ProfiledBroker {
    /// `prepare` runs before anything is measured, so that the background work stays the same
    /// afterwards.
    pub fn start(settings: &[&str], prepare: impl FnOnce(Raw)) -> ProfiledBroker {
        run_nodes_as_root("valgrind must start klog itself");
        let folder = tempfile::tempdir().expect("a folder");
        let profile = folder.path().join("profile");
        let mut command = Command::new("valgrind");
        command
            .args(["--tool=callgrind", "--quiet", "--dump-line=no", "--collect-systime=nsec"])
            .arg(format!("--dump-before={MARK}"))
            .arg(format!("--callgrind-out-file={}", profile.display()))
            .arg(checkout::binary())
            .args(["serve", "--listen", "127.0.0.1:0", "--data-dir"])
            .arg(folder.path().join("data"))
            // Periodic flushes belong to no request.
            .args(["--set", "log.flush.interval.ms=9223372036854775807"])
            .args(["--set", "log.flush.offset.checkpoint.interval.ms=2147483647"])
            .args(settings.iter().flat_map(|setting| ["--set", *setting]))
            // With several threads, the number of wake-ups would vary.
            .env("TOKIO_WORKER_THREADS", "1");
        let (process, address) = NodeProcess::serve(&mut command, Some(&folder.path().join("log")));
        let marker = Raw::connect(&address);
        let (mark, tick) = Default::default();
        let mut profiled = ProfiledBroker {
            _process: process,
            address,
            _folder: folder,
            profile,
            parts: 0,
            marker,
            mark,
            tick,
        };
        let start = profiled.part().counts;
        assert!(
            start.allocations > 0.0 && start.syscall("futex") > 0.0,
            "names have changed: {start:?}"
        );
        prepare(profiled.connect());
        profiled.part();
        profiled.count_background();
        profiled
    }

    /// Measures a short and a long idle period, to separate the costs of the mark and of the
    /// background work.
    fn count_background(&mut self) {
        let short = self.least(|| ());
        thread::sleep(IDLE);
        let long = self.part();
        let ticks = long.ticks - short.ticks;
        assert!(ticks >= 3.0, "the background got {ticks} turns in {IDLE:?}: has it another name?");
        self.tick = long.counts.less(&short.counts, 1.0).over(ticks);
        self.mark = short.counts.less(&self.tick, short.ticks);
    }

    pub fn connect(&self) -> Raw {
        Raw::connect(&self.address)
    }

    /// The cost of one request, if `ask` makes `requests` of them.
    pub fn cost_of(&mut self, case: Case, requests: usize, mut ask: impl FnMut()) -> Counts {
        // The first run opens files and grows buffers.
        ask();
        self.part();
        let budget = BUDGETS.iter().find(|budget| budget.case == case).expect("a budget");
        let mut cost = Counts::default();
        for _ in 0..ATTEMPTS {
            let Profile { counts, ticks } = self.least(&mut ask);
            cost = counts.less(&self.mark, 1.0).less(&self.tick, ticks).over(requests as f64);
            if is_kept(budget, &cost) {
                break;
            }
        }
        cost
    }

    fn least(&mut self, mut ask: impl FnMut()) -> Profile {
        let rounds = (0..ROUNDS).map(|_| {
            ask();
            self.part()
        });
        rounds
            .min_by(|a, b| a.counts.instructions.total_cmp(&b.counts.instructions))
            .expect("there is a round")
    }

    /// The counters since the last mark.
    fn part(&mut self) -> Profile {
        self.marker.call(VERSION, &ApiVersionsRequest::default());
        self.parts += 1;
        let part = self.profile.with_extension(self.parts.to_string());
        let text = fs::read_to_string(&part);
        let text = text.unwrap_or_else(|error| panic!("entering {MARK} made no part: {error}"));
        Profile::parse(&text)
    }
}
