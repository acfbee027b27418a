//! Chooses the event loop of a task. A load is the part of the time in which a loop, or a task,
//! works: 0 to 1.
//!
//! Waking a task on another thread costs more than a small request. So the first loops fill up
//! first, and tasks return to them when the load falls.

/// A loop above this load gives tasks away.
const BUSY: f32 = 0.75;
/// A loop takes tasks back up to this load.
const CALM: f32 = 0.6;
/// A move from a busy loop has to gain this much, or tasks would swap places for ever.
const GAIN: f32 = 0.1;
/// Each task counts this much at least, which limits the moves between two measurements.
const LEAST_LOAD: f32 = 0.002;

/// The loop for a task with the load `own`, which runs on the loop `from`. `loads` then includes
/// the move.
pub(crate) fn place(loads: &mut [f32], from: Option<usize>, own: f32) -> usize {
    let own = own.max(LEAST_LOAD);
    let first_below = |limit| loads.iter().position(|load| load + own <= limit);
    let idlest = (0..loads.len()).min_by(|a, b| loads[*a].total_cmp(&loads[*b])).unwrap_or(0);
    let to = match from {
        None => first_below(BUSY).unwrap_or(idlest),
        Some(from) if loads[from] > BUSY => {
            let to = first_below(CALM).unwrap_or(idlest);
            if loads[to] + own + GAIN < loads[from] { to } else { from }
        }
        Some(from) => first_below(CALM).map_or(from, |to| to.min(from)),
    };
    loads[to] += own;
    if let Some(from) = from {
        loads[from] -= own;
    }
    to
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The loops of tasks with these loops and loads, once no task moves any more.
    fn settled(tasks: &[(usize, f32)]) -> Vec<usize> {
        let mut loads = [0.0; 4];
        tasks.iter().for_each(|(at, load)| loads[*at] += load);
        let mut places: Vec<usize> = tasks.iter().map(|(at, _)| *at).collect();
        for _ in 0..10 {
            let before = places.clone();
            for (at, (_, load)) in places.iter_mut().zip(tasks) {
                *at = place(&mut loads, Some(*at), *load);
            }
            if places == before {
                return places;
            }
        }
        panic!("the tasks keep moving: {places:?}");
    }

    #[test]
    fn quiet_tasks_gather_on_the_first_loop() {
        assert_eq!(settled(&[(3, 0.1), (1, 0.2), (2, 0.0)]), [0, 0, 0]);
    }

    #[test]
    fn busy_tasks_get_a_loop_each() {
        assert_eq!(settled(&[(0, 0.5); 4]), [1, 2, 3, 0]);
    }

    #[test]
    fn quiet_task_leaves_the_loop_of_a_busy_one() {
        assert_eq!(settled(&[(0, 0.95), (0, 0.0)]), [0, 1]);
    }

    #[test]
    fn overloaded_loops_share_the_tasks_evenly() {
        let places = settled(&[(0, 0.1); 40]);
        let counts = [0, 1, 2, 3].map(|at| places.iter().filter(|it| **it == at).count());
        assert!(counts.iter().all(|count| (9..=11).contains(count)), "{counts:?}");
    }

    #[test]
    fn new_task_avoids_busy_loops() {
        assert_eq!(place(&mut [0.9, 0.3, 0.0], None, 0.0), 1);
    }
}
