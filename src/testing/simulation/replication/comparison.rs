//! An elected replica compares its log with the others, one request at a time.

use klog_base::ErrorCode;
use klog_replica::{Compared, FetchPosition, LeaderData, Replica};

use super::follower::read;
use super::world::World;

impl World {
    /// Takes the next step of a broker's comparison, if it has one.
    pub fn compare(&mut self, id: i32) {
        let Some(mut process) = self.machine(id).process.take() else { return };
        let now = process.os.clock.now();
        let epoch = process.replica.as_ref().and_then(Replica::compares);
        if let (Some(replica), Some(epoch)) = (&mut process.replica, epoch) {
            let at = self.cx.rng.below(process.comparisons.len().max(1));
            if let Some((other, comparison)) = process.comparisons.get_mut(at) {
                let position = comparison.position(replica).expect("it compares");
                let theirs = self.machines[*other as usize - 1].process.as_ref();
                let theirs = theirs.and_then(|it| it.replica.as_ref());
                let theirs = theirs.filter(|it| it.leader_epoch() == epoch);
                let max_bytes = self.cx.rng.pick(&[1, 2000, 100_000]);
                let answer = theirs.map(|it| (it.log.start(), answer(it, &position, max_bytes)));
                let compared = match answer {
                    Some((_, Ok(data))) => comparison.apply(replica, &position, data, now).ok(),
                    Some((start, Err(_))) => comparison.reset(replica, start, now).ok(),
                    // Any replica may be left out, unless it may be the only one with all records.
                    None if self.has_lost_a_disk() => Some(Compared::Unfinished),
                    None => None,
                };
                if compared != Some(Compared::Unfinished) {
                    if comparison.has_copied() {
                        self.cx.count("copies before leading");
                    }
                    process.comparisons.remove(at);
                }
            } else if let Some(elected) = replica.compared(epoch) {
                process.assign(&elected, &mut self.cx);
            }
        }
        self.machine(id).process = Some(process);
    }
}

fn answer(
    replica: &Replica,
    position: &FetchPosition,
    max_bytes: usize,
) -> Result<LeaderData, ErrorCode> {
    let log = &replica.log;
    let (high_watermark, log_start) = (log.high_watermark().get(), log.start().get());
    let mut data = LeaderData { high_watermark, log_start, ..Default::default() };
    if let Some(last) = position.last_epoch {
        data.diverging = replica.divergence(last, position.offset)?;
    }
    if data.diverging.is_none() {
        let slice = log.slice(position.offset, log.end(), max_bytes, true);
        let slice = slice.map_err(|error| error.code())?.data().expect("all data is checked");
        data.records = read(&slice).unwrap_or_default();
    }
    Ok(data)
}
