use super::assignor::{Thread, assign};
use super::*;

fn tasks(count: i32) -> Vec<Task> {
    (0..count).map(|partition| ("0".into(), partition)).collect()
}

/// Each letter is a thread of the process with that name.
fn targets(processes: &str, previous: &[Tasks], count: i32, standbys: usize) -> Vec<Tasks> {
    let none = Tasks::default();
    let threads = (0..processes.len()).map(|at| Thread {
        process_id: &processes[at..=at],
        previous: previous.get(at).unwrap_or(&none),
        on_disk: Vec::new(),
    });
    assign(&threads.collect::<Vec<_>>(), &tasks(count), &[], standbys)
}

fn active(targets: &[Tasks]) -> Vec<usize> {
    targets.iter().map(|target| target.active.len()).collect()
}

#[test]
fn processes_get_tasks_in_proportion_to_their_threads() {
    assert_eq!(active(&targets("aaab", &[], 8, 0)), [2, 2, 2, 2]);
    let alone = targets("aaaa", &[], 4, 0);
    let shared = active(&targets("aaaabbbb", &alone, 4, 0));
    assert_eq!(shared[..4].iter().sum::<usize>(), 2, "{shared:?}");
}

#[test]
fn new_member_takes_only_its_share() {
    let before = targets("abc", &[], 13, 0);
    let after = targets("abcd", &before, 13, 0);
    assert_eq!(after[3].active.len(), 3);
    assert!(after.iter().zip(&before).all(|(after, before)| after.is_subset(before)));
}

#[test]
fn standby_takes_over_from_a_lost_process() {
    let before = targets("abc", &[], 6, 1);
    assert_eq!(targets("abc", &before, 6, 1), before);
    let after = targets("ab", &before, 6, 1);
    for (after, before) in after.iter().zip(&before) {
        assert!(after.active.iter().all(|task| before.iter().any(|had| had == task)), "{after:?}");
        assert_eq!((after.active.len(), after.standby.len()), (3, 3));
    }
}

#[test]
fn single_process_gets_no_standbys() {
    assert!(targets("aa", &[], 4, 2).iter().all(|target| target.standby.is_empty()));
}

#[test]
fn task_prefers_the_process_with_its_state_on_disk() {
    let (none, all) = (Tasks::default(), tasks(2));
    let thread = |process_id, on_disk| Thread { process_id, previous: &none, on_disk };
    let targets = assign(&[thread("a", vec![&all[1]]), thread("b", vec![])], &all, &[], 0);
    assert!(targets[0].active.contains(&all[1]));
}
