//! The sticky assignor. It spreads tasks over the processes in proportion to their threads, and
//! then over the threads of each process. Within these shares, a task stays with its owner, or else
//! goes to a process that has its state. No process gets a task twice.

use std::collections::{BTreeMap, BTreeSet};

use super::member::{Task, Tasks};
use klog_base::HashMap;

/// A member, as the assignor sees it.
#[derive(Debug)]
pub(super) struct Thread<'a> {
    pub process_id: &'a str,
    /// The member's last target.
    pub previous: &'a Tasks,
    /// Further tasks whose state the member has reported on its disk.
    pub on_disk: Vec<&'a Task>,
}

/// The processes or threads that ran a task as active, and those that have a copy of its state.
type Claims<'a> = HashMap<&'a Task, [Vec<usize>; 2]>;

/// Returns the tasks of each thread. Each of `stateful` gets up to `standby_replicas` standbys.
pub(super) fn assign(
    threads: &[Thread<'_>],
    stateful: &[Task],
    stateless: &[Task],
    standby_replicas: usize,
) -> Vec<Tasks> {
    let mut targets = vec![Tasks::default(); threads.len()];
    let mut processes: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, thread) in threads.iter().enumerate() {
        processes.entry(thread.process_id).or_default().push(at);
    }
    let processes: Vec<Vec<usize>> = processes.into_values().collect();
    let weights: Vec<usize> = processes.iter().map(Vec::len).collect();
    let of_processes = processes.iter().enumerate().flat_map(|(process, members)| {
        members.iter().map(move |member| (process, &threads[*member]))
    });
    let of_processes = claims(of_processes);
    // Tasks with state come first: they cost most to move.
    let tasks: Vec<&Task> = stateful.iter().chain(stateless).collect();
    let active = spread(&tasks, &weights, &of_processes);
    let standby = place_standbys(stateful, standby_replicas, &active, &weights, &of_processes);
    for ((members, active), standby) in processes.iter().zip(active).zip(standby) {
        let of_threads = claims(members.iter().map(|member| &threads[*member]).enumerate());
        let equal = vec![1; members.len()];
        let (active, standby) =
            (spread(&active, &equal, &of_threads), spread(&standby, &equal, &of_threads));
        for ((member, active), standby) in members.iter().zip(active).zip(standby) {
            targets[*member] = Tasks {
                active: active.into_iter().cloned().collect(),
                standby: standby.into_iter().cloned().collect(),
            };
        }
    }
    targets
}

fn claims<'a>(threads: impl Iterator<Item = (usize, &'a Thread<'a>)>) -> Claims<'a> {
    let mut claims = Claims::default();
    for (at, thread) in threads {
        for task in &thread.previous.active {
            claims.entry(task).or_default()[0].push(at);
        }
        for task in thread.previous.standby.iter().chain(thread.on_disk.iter().copied()) {
            claims.entry(task).or_default()[1].push(at);
        }
    }
    claims
}

/// The number of tasks of each process or thread.
struct Loads<'a> {
    weights: &'a [usize],
    counts: Vec<usize>,
    /// Pairs of a load and an index, lightest first.
    order: BTreeSet<(u64, usize)>,
}

impl<'a> Loads<'a> {
    fn new(weights: &'a [usize], counts: Vec<usize>) -> Loads<'a> {
        let mut loads = Loads { weights, counts, order: BTreeSet::new() };
        loads.order = (0..weights.len()).map(|at| loads.key(at)).collect();
        loads
    }

    fn key(&self, at: usize) -> (u64, usize) {
        (((self.counts[at] as u64) << 24) / self.weights[at] as u64, at)
    }

    fn add(&mut self, at: usize) {
        self.order.remove(&self.key(at));
        self.counts[at] += 1;
        self.order.insert(self.key(at));
    }
}

/// Gives each process or thread its share of the tasks by weight, rounded down or up.
fn spread<'a>(tasks: &[&'a Task], weights: &[usize], claims: &Claims<'_>) -> Vec<Vec<&'a Task>> {
    let total: usize = weights.iter().sum();
    let least = |at: usize| tasks.len() * weights[at] / total;
    let most = |at: usize| (tasks.len() * weights[at]).div_ceil(total);
    // The number of shares that are still to be rounded up.
    let mut spare = tasks.len() - (0..weights.len()).map(least).sum::<usize>();
    let mut loads = Loads::new(weights, vec![0; weights.len()]);
    let mut placed = vec![Vec::new(); weights.len()];
    let mut waiting = tasks.to_vec();
    // Owners first, then holders of state, then all.
    for rank in 0..3 {
        waiting.retain(|task| {
            let has_room =
                |at: &usize| loads.counts[*at] < if spare > 0 { most(*at) } else { least(*at) };
            let chosen = match rank {
                2 => loads.order.iter().map(|(_, at)| *at).find(has_room),
                _ => claims.get(*task).and_then(|it| it[rank].iter().copied().find(has_room)),
            };
            let Some(at) = chosen else { return true };
            spare -= usize::from(loads.counts[at] >= least(at));
            loads.add(at);
            placed[at].push(*task);
            false
        });
    }
    assert!(waiting.is_empty() || weights.is_empty());
    placed
}

/// Returns the standby tasks of each process. A copy stays in its process while that has no more
/// than its share of all tasks; the other copies go to the lightest processes.
fn place_standbys<'a>(
    stateful: &'a [Task],
    replicas: usize,
    active: &[Vec<&Task>],
    weights: &[usize],
    claims: &Claims<'_>,
) -> Vec<Vec<&'a Task>> {
    let replicas = replicas.min(weights.len().saturating_sub(1));
    let mut placed = vec![Vec::new(); weights.len()];
    if replicas == 0 {
        return placed;
    }
    let mut loads = Loads::new(weights, active.iter().map(Vec::len).collect());
    let all = loads.counts.iter().sum::<usize>() + replicas * stateful.len();
    let total: usize = weights.iter().sum();
    let mut holders: HashMap<&Task, Vec<usize>> = HashMap::default();
    for (at, tasks) in active.iter().enumerate() {
        holders.extend(tasks.iter().map(|task| (*task, vec![at])));
    }
    for keeps in [true, false] {
        for task in stateful {
            let holders = holders.entry(task).or_default();
            while holders.len() <= replicas {
                let is_new = |at: &usize| !holders.contains(at);
                let has_room =
                    |at: &usize| loads.counts[*at] < (all * weights[*at]).div_ceil(total);
                let claimed = claims.get(task).into_iter().flatten().flatten().copied();
                let chosen = match keeps {
                    true => claimed.filter(is_new).find(has_room),
                    false => loads.order.iter().map(|(_, at)| *at).find(is_new),
                };
                let Some(at) = chosen else { break };
                holders.push(at);
                loads.add(at);
                placed[at].push(task);
            }
        }
    }
    placed
}
