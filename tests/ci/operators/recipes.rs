//! Runs the recipes of docs/recovery.md and the containers of docs/install.md as they stand.

use std::fs;
use std::process::Command;

use harness::checkout;
use harness::localhost::wrapped;
use harness::nodes::Nodes;
use harness::process::run;
use harness::service_user::run_nodes_as_root;
use harness::wait::{PATIENCE, until};

/// The first block of code after a heading.
fn block(page: &str, heading: &str) -> String {
    let text = fs::read_to_string(checkout::root().join("docs").join(page)).unwrap();
    let (_, section) = text.split_once(&format!("# {heading}\n")).unwrap();
    let (_, code) = section.split("```").nth(1).unwrap().split_once('\n').unwrap();
    code.to_owned()
}

fn three_nodes() -> Nodes {
    Nodes::fully_replicated("the recipes name three nodes")
}

/// Runs each line on the nodes in its comment. Ports of this machine stand for the names of nodes.
fn follow(nodes: &mut Nodes, heading: &str) {
    let mut started = Vec::new();
    for line in block("recovery.md", heading).lines() {
        let (command, on) = line.split_once(" # on ").unwrap_or((line, "node1"));
        let numbers = on.matches(|letter: char| letter.is_ascii_digit());
        for node in numbers.map(|number| number.parse::<usize>().unwrap()) {
            let mut command = command
                .trim()
                .replace("/backup/klog", &format!("{}.backup", nodes.dir(node).display()));
            for other in 1..=6 {
                command = command.replace(&format!("node{other}:9092"), nodes.at(other));
                command = command.replace(&format!("node{other}"), nodes.at(other));
            }
            if let Some(options) = command.strip_prefix("klog serve ") {
                let options = options.replace("--data-dir /var/lib/klog", "");
                nodes.start(node, &format!("{options} --listen {}", nodes.at(node)));
                started.push(node);
            } else if command == "systemctl stop klog" {
                nodes.stop(node);
            } else {
                started.drain(..).for_each(|node| nodes.until_listening(node));
                shell(nodes, &command.replace("/var/lib/klog", &nodes.dir(node).to_string_lossy()));
            }
        }
    }
}

fn shell(nodes: &Nodes, line: &str) {
    let script = format!(r#"program=("$@"); klog() {{ "${{program[@]}}" "$@"; }}; {line}"#);
    let mut command = wrapped(&["bash", "-c", &script, "recipe"], &checkout::klog());
    let servers = Some(nodes.bootstrap()).filter(|servers| !servers.is_empty());
    command.envs(servers.map(|servers| ("KLOG_BOOTSTRAP_SERVERS", servers)));
    run(&mut command, b"", PATIENCE).output();
}

#[test]
fn recipes_for_one_node_heal_the_cluster() {
    let mut nodes = three_nodes();
    follow(&mut nodes, "A replica");
    nodes.assert_healed(&[3]);
    nodes.wipe(3);
    follow(&mut nodes, "A disk");
    nodes.assert_healed(&[3]);
    nodes.wipe(3);
    follow(&mut nodes, "A machine");
    nodes.assert_healed(&[4]);
}

#[test]
fn recipe_for_a_majority_goes_on_with_one_node() {
    run_nodes_as_root("`cluster recover` leaves files of root");
    let mut nodes = three_nodes();
    nodes.assert_healed(&[1]);
    nodes.signal(2, harness::signal::Signal::STOP);
    [3, 2].into_iter().for_each(|node| nodes.wipe(node));
    follow(&mut nodes, "A majority");
    nodes.assert_healed(&[1, 2, 3]);
    nodes.until_voters(3);
}

#[test]
fn recipe_for_new_addresses_keeps_all_records() {
    run_nodes_as_root("`cluster recover` leaves files of root");
    let mut nodes = three_nodes();
    (1..=3).for_each(|node| nodes.signal(node, harness::signal::Signal::STOP));
    for node in 1..=3 {
        nodes.kill(node);
        nodes.renumber(node);
    }
    follow(&mut nodes, "All addresses");
    nodes.assert_healed(&[1, 2, 3]);
    nodes.until_voters(3);
}

#[test]
fn recipe_for_a_backup_brings_its_records_back() {
    let mut nodes = three_nodes();
    (1..=3).for_each(|node| nodes.signal(node, harness::signal::Signal::STOP));
    (1..=3).for_each(|node| drop(nodes.back_up(node)));
    (1..=3).for_each(|node| nodes.signal(node, harness::signal::Signal::CONT));
    nodes.klog("topics delete t --yes").text();
    follow(&mut nodes, "Everything, from a backup");
    nodes.assert_healed(&[1, 2, 3]);
}

#[test]
fn recipe_for_a_copy_runs_beside_the_original() {
    run_nodes_as_root("`cluster recover` leaves files of root");
    let mut nodes = three_nodes();
    (1..=3).for_each(|node| nodes.signal(node, harness::signal::Signal::STOP));
    for node in 1..=3 {
        fs::rename(nodes.back_up(node), nodes.path(&format!("{}.backup", node + 3))).unwrap();
    }
    (1..=3).for_each(|node| nodes.signal(node, harness::signal::Signal::CONT));
    nodes.write(10);
    follow(&mut nodes, "Try a backup beside production");
    let read = |node| nodes.klog_alone(&format!("consume t -e -b {}", nodes.at(node))).text();
    assert_eq!((read(1).lines().count(), read(4).lines().count()), (110, 100));
}

/// Each container is a process with a host name of its own, and a file `/etc/hosts` with the names.
#[test]
fn containers_form_a_cluster_with_their_arguments() {
    let text = block("install.md", "Three nodes");
    let (_, list) = text.split_once("command: ").unwrap();
    let arguments: Vec<String> = serde_json::from_str(list.lines().next().unwrap()).unwrap();
    let peers = &arguments[arguments.iter().position(|it| it == "--peers").unwrap() + 1];
    let mut nodes = Nodes::new();
    let address = |at: usize| format!("127.77.{}.{}", std::process::id() % 250, 10 + at);
    let hosts = peers.split(',').enumerate().map(|(at, name)| format!("{} {name}\n", address(at)));
    fs::write(nodes.path("hosts"), hosts.collect::<String>()).unwrap();
    let container = |name: &str| {
        let script = r#"mount --bind "$1" /etc/hosts && echo "$2" > /proc/sys/kernel/hostname && shift 2 && exec "$@""#;
        let mut command = Command::new("unshare");
        command.args(["--mount", "--uts", "bash", "-c", script, "container"]);
        command.arg(nodes.path("hosts")).args([name, checkout::binary()]);
        command
    };
    let mut status = container("client");
    status.args(["cluster", "quorum", "--format", "json", "-b", &format!("{}:9092", address(0))]);
    let mut all = Vec::from_iter(peers.split(',').map(container));
    for (node, command) in (1..).zip(&mut all) {
        // The fourth word is the volume.
        command.args(&arguments[1..3]).arg(nodes.dir(node)).args(&arguments[4..]);
        nodes.spawn(node, command);
    }
    (1..=3).for_each(|node| nodes.until_listening(node));
    until("the quorum has three voters", || {
        let voters = run(&mut status, b"", PATIENCE).text().matches(r#""role":"voter""#).count();
        (voters == 2).then_some(())
    });
}
