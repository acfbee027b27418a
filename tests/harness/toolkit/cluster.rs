//! What the commands must do with three brokers, whose ids are 1, 2 and 3.

use super::screen::Screen;
use super::{User, field};

/// Plants each fault in a healthy cluster, and removes it again.
pub fn doctor_finds_faults_of_placement(user: &User) {
    let file = |replicas: u8, least: u8| {
        format!(
            "topics:\n  wide: {{partitions: 12, replication_factor: {replicas}, \
             configs: {{min.insync.replicas: {least}}}}}"
        )
    };
    user.feed("apply --yes", file(1, 1)).ok();
    user.run("cluster configs --node 2 --set message.max.bytes=2000000").ok();
    let findings = user.until_found(&["single-replica", "config-differs"]);
    assert!(field(&findings, "config-differs", "cause").contains("2000000 on 2"));
    User::paste(&findings);
    user.run("cluster configs --node 2 --unset message.max.bytes").ok();
    user.feed("apply --yes", file(3, 1)).has(0, &["~ topic wide: replication_factor 1 -> 3"]);
    user.until_found(&["min-insync-replicas"]);
    user.feed("apply --yes", file(3, 2)).ok();
    user.until_found(&[]);

    user.run("topics alter wide -c min.insync.replicas=1").ok();
    user.run("cluster move wide --to 1,2").ok();
    user.run("cluster elect wide").ok();
    user.feed("produce wide", ("x".repeat(900_000) + "\n").repeat(120)).ok();
    User::paste(&user.until_found(&["uneven-leaders", "uneven-disks"]));
}

/// After [`doctor_finds_faults_of_placement`]. `kill` ends broker 3.
pub fn top_and_doctor_report_a_dead_broker(user: &User, kill: impl FnOnce()) {
    let mut moving = user.command("cluster move wide --to 1,2,3 --throttle 1");
    let moving = crate::process::Running::start(&mut moving, b"");
    let findings = user.with("--timeout 2s").until_found(&["stuck-move"]);
    assert!(field(&findings, "stuck-move", "cause").contains("throttled to 1 bytes"));
    drop(moving);

    let file = "topics: {full: {replication_factor: 3, configs: {min.insync.replicas: 2}}}";
    user.feed("apply --yes", file).ok();
    let mut screen = Screen::start(&user.command("top nodes --interval 100ms"), 80, 24);
    screen.until_line(&[" 3  ", "online"]);
    kill();
    screen.until_line(&["node 3 "]);
    screen.press("1");
    screen.until_line(&["full", "1 under-replicated"]);
    screen.press("q");
    assert_eq!(screen.until_clean_end(), Some(0));

    let findings = user.until_found(&["node-down", "under-replicated", "stuck-move"]);
    assert!(field(&findings, "stuck-move", "cause").contains("node 3 should get a replica"));
    User::paste(&findings);
}
