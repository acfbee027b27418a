//! Places the replicas of new partitions: first on different racks, then evenly on the brokers of
//! each rack.

use std::collections::BTreeMap;

use super::image::Image;
use super::records::nodes::RegisterBrokerRecord;
use super::registrations::is_active;

/// The rack of a registration that only reserves an id for a new node begins with this.
pub const RESERVATION_RACK: &str = "joining-";

/// The brokers of a rack. Those that are down come last, so they lead no new partition.
#[derive(Default)]
struct Rack {
    live: Vec<i32>,
    fenced: Vec<i32>,
}

impl Rack {
    /// The brokers in their order for the given round.
    fn in_turn(&self, round: usize, shift: usize) -> impl Iterator<Item = i32> + '_ {
        let live = order(self.live.len(), round, shift).map(|at| self.live[at]);
        live.chain(order(self.fenced.len(), round, 0).map(|at| self.fenced[at]))
    }
}

/// The numbers below `count`, from `first` on. `shift` selects the second one: the partitions of a
/// leader need different successors, or one broker gets all of them when the leader fails.
fn order(count: usize, first: usize, shift: usize) -> impl Iterator<Item = usize> {
    let distance =
        move |at: usize| if at == 0 { 0 } else { 1 + (shift % (count - 1) + at - 1) % (count - 1) };
    (0..count).map(move |at| (first % count + distance(at)) % count)
}

/// Places replicas on the brokers of a cluster.
pub(super) struct Placement {
    racks: Vec<Rack>,
    /// Where the first partition starts, so that topics do not all start at the same broker.
    start: usize,
}

impl Placement {
    /// `start` should differ from topic to topic.
    pub(crate) fn new(image: &Image, start: usize) -> Placement {
        let mut racks: BTreeMap<Option<&str>, Rack> = BTreeMap::new();
        for broker in image.brokers().filter(|broker| takes_replicas(broker)) {
            let rack = racks.entry(broker.rack.as_deref()).or_default();
            let ids = if broker.fenced { &mut rack.fenced } else { &mut rack.live };
            ids.push(broker.broker_id);
        }
        // A rack without a live broker cannot lead: it comes last.
        let (mut racks, down): (Vec<Rack>, Vec<Rack>) =
            racks.into_values().partition(|rack| !rack.live.is_empty());
        let start = if racks.is_empty() { 0 } else { start };
        racks.extend(down);
        Placement { racks, start }
    }

    /// The number of brokers that may get replicas.
    pub(crate) fn brokers(&self) -> usize {
        self.racks.iter().map(|rack| rack.live.len() + rack.fenced.len()).sum()
    }

    /// The number of these brokers that are running.
    pub(crate) fn live_brokers(&self) -> usize {
        self.racks.iter().map(|rack| rack.live.len()).sum()
    }

    pub(crate) fn has_live_brokers(&self) -> bool {
        self.live_brokers() > 0
    }

    /// The replicas of a partition, the preferred leader first. There are at least `count` brokers.
    pub(crate) fn replicas(&self, partition: usize, count: usize) -> Vec<i32> {
        let live = self.racks.iter().filter(|rack| !rack.live.is_empty()).count().max(1);
        let at = self.start.wrapping_add(partition);
        let (first, round) = (at % live, at / live);
        // The same for as many partitions as there are brokers, which keeps the followers even.
        let shift = self.start.wrapping_add(partition / self.live_brokers().max(1));
        // Each rack in turn, from another one on for each partition; live ones lead.
        let racks = order(live, first, shift).chain(live..self.racks.len());
        let mut turns: Vec<_> = racks.map(|rack| self.racks[rack].in_turn(round, shift)).collect();
        let mut replicas = Vec::with_capacity(count);
        while replicas.len() < count {
            let before = replicas.len();
            for turn in &mut turns {
                if replicas.len() < count {
                    replicas.extend(turn.next());
                }
            }
            if replicas.len() == before {
                break;
            }
        }
        replicas
    }
}

/// A broker that is stopping, has only cordoned log directories, or has never run, gets no new replicas.
fn takes_replicas(broker: &RegisterBrokerRecord) -> bool {
    let cordoned = broker.cordoned_log_dirs.as_deref().unwrap_or_default();
    let is_open =
        broker.log_dirs.is_empty() || broker.log_dirs.iter().any(|dir| !cordoned.contains(dir));
    let is_reservation =
        broker.rack.as_ref().is_some_and(|rack| rack.starts_with(RESERVATION_RACK));
    is_open && (is_active(broker) || broker.fenced && !is_reservation)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn image(racks: &[(i32, &str)]) -> Image {
        let mut image = Image::default();
        for (id, rack) in racks {
            let broker = RegisterBrokerRecord {
                broker_id: *id,
                rack: Some((*rack).into()),
                fenced: false,
                ..Default::default()
            };
            image.replay(&broker.into()).unwrap();
        }
        image
    }

    #[test]
    fn replicas_are_on_different_racks() {
        let image = image(&[(1, "a"), (2, "a"), (3, "b"), (4, "b"), (5, "c")]);
        let rack = |id: &i32| image.broker(*id).unwrap().rack.clone();
        for start in 0..20 {
            let placement = Placement::new(&image, start);
            for partition in 0..20 {
                let replicas = placement.replicas(partition, 3);
                let mut racks: Vec<_> = replicas.iter().map(rack).collect();
                racks.sort();
                racks.dedup();
                assert_eq!(racks.len(), 3, "{replicas:?}");
            }
        }
    }

    #[test]
    fn leaders_and_followers_are_spread_evenly() {
        let image = image(&[(1, "a"), (2, "a"), (3, "b"), (4, "b")]);
        let placement = Placement::new(&image, 7);
        let (mut leaders, mut all) = (BTreeMap::new(), BTreeMap::new());
        for partition in 0..40 {
            let replicas = placement.replicas(partition, 2);
            *leaders.entry(replicas[0]).or_insert(0) += 1;
            replicas.iter().for_each(|id| *all.entry(*id).or_insert(0) += 1);
        }
        assert_eq!(leaders.into_values().collect::<Vec<_>>(), [10; 4]);
        assert_eq!(all.into_values().collect::<Vec<_>>(), [20; 4]);
    }

    #[test]
    fn partitions_of_a_leader_have_all_others_as_successors() {
        for racks in [["", "", "", ""], ["a", "b", "c", "d"]] {
            let placement = Placement::new(&image(&Vec::from_iter((1..).zip(racks))), 5);
            let mut pairs = BTreeMap::new();
            for replicas in (0..36).map(|partition| placement.replicas(partition, 3)) {
                *pairs.entry((replicas[0], replicas[1])).or_insert(0) += 1;
            }
            assert_eq!(pairs.into_values().collect::<Vec<_>>(), [3; 12]);
        }
    }

    #[test]
    fn stopped_broker_gets_replicas_and_a_reserved_id_gets_none() {
        let mut image = image(&[(1, ""), (2, ""), (3, "joining-x")]);
        for id in [2, 3] {
            let mut down = image.broker(id).unwrap().clone();
            (down.fenced, down.in_controlled_shutdown) = (true, id == 2);
            image.replay(&down.into()).unwrap();
        }
        assert_eq!(Placement::new(&image, 0).replicas(0, 3), [1, 2]);
    }

    #[test]
    fn fenced_brokers_follow_and_never_lead() {
        let mut image = image(&[(1, ""), (2, ""), (3, "")]);
        let mut down = image.broker(2).unwrap().clone();
        down.fenced = true;
        image.replay(&down.into()).unwrap();
        let placement = Placement::new(&image, 0);
        for partition in 0..10 {
            assert_ne!(placement.replicas(partition, 1), [2]);
            assert_eq!(placement.replicas(partition, 3)[2], 2);
        }
    }
}
