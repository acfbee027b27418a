//! Adds and removes the voters of a quorum with Kafka's own tools (KIP-853).

use std::fs;

use crate::cluster::kafka_cluster::{KafkaCluster, KafkaNode, Program};
use crate::cluster::quorum_state::describe;
use crate::peers::{Printed, kafka_tool};
use crate::wait::until;

const TOOL: &str = "org.apache.kafka.tools.MetadataQuorumCommand";

/// Asks the controllers through a broker.
fn ask(cluster: &KafkaCluster, words: &[&str]) -> Printed {
    let bootstrap = cluster.bootstrap();
    kafka_tool(TOOL, &[&["--bootstrap-server", &bootstrap], words].concat(), b"")
}

fn quorum(cluster: &KafkaCluster, words: &[&str]) -> String {
    ask(cluster, words).ok()
}

/// Changes the voters, again after a timeout or an election. Returns once the change is refused because
/// it is made.
fn change_voters(cluster: &KafkaCluster, words: &[&str], refusal: &str) {
    until("the voters change", || {
        let printed = ask(cluster, words).text;
        println!("{}", printed.lines().next().unwrap_or_default());
        printed.contains(refusal).then_some(())
    });
}

/// The ids of the voters, or of the observers, in Kafka's description.
pub fn replicas(cluster: &KafkaCluster, role: &str) -> Vec<i32> {
    let described = quorum(cluster, &["describe", "--replication"]);
    let rows = described.lines().filter(|line| line.split_whitespace().next_back() == Some(role));
    let id = |row: &str| row.split_whitespace().next()?.parse().ok();
    let mut ids: Vec<i32> = rows.filter_map(id).collect();
    ids.sort_unstable();
    ids
}

/// The id of the directory that a running controller has. klog listens before it writes one.
pub fn directory(node: &KafkaNode) -> String {
    until("the node has a directory", || {
        let text = fs::read_to_string(node.log_dir("data/meta.properties")).ok()?;
        let id = text.lines().find_map(|line| line.strip_prefix("directory.id="));
        id.map(str::to_owned)
    })
}

/// The files of a controller's metadata log and snapshots, by their first or last offsets.
fn offsets(node: &KafkaNode, kind: &str) -> Vec<i64> {
    let files = fs::read_dir(node.metadata_folder()).into_iter().flatten().flatten();
    let names = files.filter_map(|file| file.file_name().into_string().ok());
    let names = names.filter(|name| name.ends_with(kind));
    names.filter_map(|name| name.split(['-', '.']).next()?.parse().ok()).collect()
}

/// Starts a controller, which follows the quorum, and makes it a voter. It has to fetch a snapshot first.
pub fn add(cluster: &mut KafkaCluster, program: Program) {
    until("the leader writes a snapshot", || {
        let leader = &cluster.controllers[cluster.active_controller()];
        offsets(leader, ".checkpoint").iter().any(|end| *end > 0).then_some(())
    });
    let id = cluster.join_controller(program);
    until("the new controller has the metadata log", || {
        let quorum = describe(cluster);
        let new = quorum.observers.iter().find(|observer| observer.replica_id == id)?;
        (new.log_end_offset >= quorum.high_watermark).then_some(())
    });
    let new = cluster.controllers.last().expect("the new controller");
    assert!(offsets(new, ".log").iter().all(|begin| *begin > 0), "the log begins at a snapshot");
    let config = new.config();
    let config = config.to_str().expect("a path in UTF-8");
    let add = ["--command-config", config, "add-controller"];
    change_voters(cluster, &add, "DuplicateVoterException");
    assert!(replicas(cluster, "Observer").iter().all(|observer| *observer != id));
}

/// Removes the first controller, and stops it.
pub fn remove_first(cluster: &mut KafkaCluster) {
    let first = &cluster.controllers[0];
    let (id, directory) = (first.id.to_string(), directory(first));
    let which = ["--controller-id", &id, "--controller-directory-id", &directory];
    let remove = [&["remove-controller"], &which[..]].concat();
    change_voters(cluster, &remove, "VoterNotFoundException");
    cluster.controllers.remove(0).stop();
}
