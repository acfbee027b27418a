//! Under random signals, exit codes and broken outputs, each job of a queue ends accepted, rejected by
//! its own verdict, or reported as given up. The jobs keep a journal, which klog never sees.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Stdio};

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use harness::seed::{chance, rounds};
use harness::signal::{self, Signal};
use harness::toolkit::User;
use harness::wait::until;

use super::workers::queue;

const JOBS: usize = 40;
const ATTEMPTS: usize = 3;
/// A value lists the action of each delivery.
const SCRIPT: &str = r#"
set -- $(cat)
shift $((KLOG_DELIVERIES - 1))
echo "$KLOG_OFFSET start" >>journal
sleep 0.02
[ $((KLOG_OFFSET % 2)) = 0 ] || trap '' PIPE
echo working || exit 1
echo "$KLOG_OFFSET $1" >>journal
case $1 in
    accept) exit 0;;
    reject) exit $((KLOG_OFFSET + 1));;
    again) exit 75;;
    crash) kill -KILL $$;;
    child-crash) sh -c 'kill -TERM $$'; exit;;
esac
"#;
const VERDICTS: [&str; 3] = ["accept", "accept", "reject"];
const RELEASES: [&str; 3] = ["again", "crash", "child-crash"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mishap {
    Signal(Signal),
    ClosedPipe,
    FullOutput,
    WrongCommand(&'static str),
}

const MISHAPS: [Mishap; 8] = [
    Mishap::Signal(Signal::TERM),
    Mishap::Signal(Signal::INT),
    Mishap::Signal(Signal::KILL),
    Mishap::ClosedPipe,
    Mishap::ClosedPipe,
    Mishap::FullOutput,
    Mishap::WrongCommand("no-such-program"),
    Mishap::WrongCommand("sh no-such-script.sh"),
];

struct Worker {
    child: Child,
    mishap: Option<Mishap>,
    log: String,
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

struct Trial<'a> {
    user: User,
    home: &'a Path,
    chance: StdRng,
    workers: usize,
    /// The workers that died without giving their records back, which costs these an attempt.
    deaths: usize,
}

impl Trial<'_> {
    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.home.join(file)).unwrap_or_default()
    }

    fn start(&mut self, mishap: Option<Mishap>) -> Worker {
        self.workers += 1;
        let (log, jobs) = (format!("worker-{}", self.workers), self.chance.random_range(1..=3));
        let script = if let Some(Mishap::WrongCommand(wrong)) = mishap { wrong } else { SCRIPT };
        let mut command = self.user.command(&format!("consume t -g g --share -e --jobs {jobs}"));
        command.args(["--exec", script]).current_dir(self.home);
        command.stderr(File::create(self.home.join(&log)).unwrap()).stdout(match mishap {
            Some(Mishap::FullOutput) => File::create("/dev/full").unwrap().into(),
            _ => Stdio::piped(),
        });
        Worker { child: command.spawn().unwrap(), mishap, log }
    }

    fn disturb(&mut self, worker: &mut Worker) {
        let lines = self.read("journal").lines().count() + self.chance.random_range(1..12);
        let has_ended = until("jobs run", || {
            let has_ended = worker.child.try_wait().unwrap().is_some();
            (has_ended || self.read("journal").lines().count() >= lines).then_some(has_ended)
        });
        match worker.mishap {
            Some(Mishap::Signal(signal)) if !has_ended => signal::send(&worker.child, signal),
            Some(Mishap::ClosedPipe) => worker.child.stdout = None,
            _ => {}
        }
    }

    fn finish(&mut self, mut worker: Worker) {
        let status = until("the worker ends", || worker.child.try_wait().unwrap());
        let log = self.read(&worker.log);
        let tally = log.lines().find(|line| line.ends_with(" given up"));
        println!("{:?}: {status}, {tally:?}", worker.mishap);
        assert!(tally.is_some() || matches!(worker.mishap, Some(Mishap::Signal(_))), "{log}");
        assert!(!(status.success() && log.contains("is given up")), "exit code 0 after\n{log}");
        self.deaths += usize::from(tally.is_none());
    }
}

/// The offsets in the broker's warnings.
fn given_up(log: &str) -> BTreeSet<usize> {
    let warnings = log.lines().filter(|line| line.contains("gave up records"));
    let ranges = warnings.filter_map(|line| {
        let (first, end) = line.split_once("offsets=")?.1.split(' ').next()?.split_once("..")?;
        Some(first.parse().ok()?..end.parse().ok()?)
    });
    ranges.flatten().collect()
}

fn try_seed(mut chance: StdRng) {
    let ((user, mut broker), home) = (queue(0, &[]), tempfile::tempdir().unwrap());
    user.run("groups reset g --share --topic t --to 0").ok();
    user.run(&format!("groups configs g -c share.delivery.count.limit={ATTEMPTS}")).ok();
    let actions = [VERDICTS, RELEASES].concat();
    let job = |_| [(); ATTEMPTS].map(|()| *actions.choose(&mut chance).unwrap()).join(" ") + "\n";
    user.feed("produce t", String::from_iter((0..JOBS).map(job))).ok();

    let mut trial = Trial { user, home: home.path(), chance, workers: 0, deaths: 0 };
    for _ in 0..6 {
        let mut workers = Vec::from_iter((0..trial.chance.random_range(1..=2)).map(|_| {
            let mishap = MISHAPS.choose(&mut trial.chance).copied();
            trial.start(mishap)
        }));
        workers.iter_mut().for_each(|worker| trial.disturb(worker));
        workers.into_iter().for_each(|worker| trial.finish(worker));
    }
    // Only a success lets a worker reject the records whose jobs have failed.
    trial.user.feed("produce t", "accept\n").ok();
    let last = trial.start(None);
    trial.finish(last);
    assert_eq!(trial.user.run("groups describe g --format json").json()[0]["committed"], JOBS + 1);

    broker.stop();
    let (journal, reported) = (trial.read("journal"), given_up(&broker.log()));
    for offset in 0..JOBS {
        let prefix = format!("{offset} ");
        let story = Vec::from_iter(journal.lines().filter_map(|line| line.strip_prefix(&prefix)));
        if reported.contains(&offset) {
            let releases = story.iter().filter(|it| RELEASES.contains(it)).count();
            assert!(releases + trial.deaths >= ATTEMPTS, "job {offset} lost attempts: {story:?}");
        } else {
            assert!(
                story.iter().any(|it| VERDICTS.contains(it)),
                "job {offset} is lost: {story:?}"
            );
        }
    }
}

#[test]
fn job_ends_by_its_verdict_or_is_reported_as_given_up() {
    (0..rounds(40, 2)).for_each(|_| try_seed(chance()));
}
