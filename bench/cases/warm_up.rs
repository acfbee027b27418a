//! Warms a broker up until its CPU time per record stops falling. Kafka's compiler needs minutes.

use std::time::{Duration, Instant};

use crate::broker::{Kind, Subject};
use crate::options::Options;
use crate::report::figure::Figure;
use crate::usage::{Server, measure};

/// Minutes of bulk load must fit on the disk.
pub const SHORT_RETENTION: [&str; 5] = [
    "log.retention.bytes=134217728",
    "log.segment.bytes=134217728",
    "log.retention.check.interval.ms=1000",
    "log.segment.delete.delay.ms=0",
    "log.initial.task.delay.ms=0",
];
/// A round improves on the best one before if it takes at most this share of its CPU time.
const IMPROVES: f64 = 0.95;
/// The warm-up ends after so many rounds in a row that improve no load.
const CALM_ROUNDS: usize = 2;
const LONGEST: Duration = Duration::from_secs(420);

/// Runs a load once, and returns the amount of work that was done.
pub type Load<'a> = &'a dyn Fn() -> anyhow::Result<f64>;

/// Runs the loads in turn, until none of them gets cheaper. Returns the time that this took.
pub fn warm_up(
    server: &impl Server,
    loads: &[Load<'_>],
    subject: &Subject,
    options: &Options,
) -> anyhow::Result<Figure> {
    let (begin, mut best, mut calm) = (Instant::now(), vec![f64::INFINITY; loads.len()], 0);
    while calm < CALM_ROUNDS && begin.elapsed() < LONGEST && !options.smoke {
        calm += 1;
        for (load, best) in loads.iter().zip(&mut best) {
            let (done, used) = measure(server, load)?;
            let each = used.broker_seconds / done;
            if each <= IMPROVES * *best {
                calm = 0;
            }
            *best = best.min(each);
        }
        // klog has no compiler to wait for: further rounds would follow the noise.
        if subject.kind == Kind::Klog {
            break;
        }
    }
    Ok(Figure::new("warm-up, s", begin.elapsed().as_secs_f64()))
}
