//! Nodes of a cluster whose data is on a disk of its own, and power cuts there.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use crate::cluster::kafka_node::KafkaNode;
use crate::cluster::loop_disk::LoopDisk;

/// Moves one of a node's log directories to a disk. The node starts again there.
pub fn put_on(disk: &LoopDisk, node: &mut KafkaNode, name: &str) {
    node.stop();
    let (old, new) = (node.log_dir(name), disk.path().join(node.id.to_string()).join(name));
    fs::create_dir_all(&new).expect("a folder can be made");
    let copied = Command::new("cp").args(["-a", "-T"]).args([&old, &new]).status();
    assert!(copied.expect("cp runs").success());
    // The copy must survive the power cut.
    let synced = Command::new("sync").arg("-f").arg(&new).status();
    assert!(synced.expect("sync runs").success());
    fs::remove_dir_all(&old).expect("the old data can be removed");
    symlink(&new, &old).expect("a link can be made");
    node.start();
}

/// Cuts the power of machines at the same time: each is a disk, and the nodes on it. Then the machines start
/// again, but not their nodes.
pub fn cut_power(machines: &mut [(&LoopDisk, Vec<&mut KafkaNode>)]) {
    // Without power, nothing is acknowledged any more.
    let nodes = machines.iter_mut().flat_map(|(_, nodes)| nodes);
    nodes.filter(|node| node.is_responsive()).for_each(|node| node.pause());
    machines.iter().for_each(|(disk, _)| disk.cut());
    for (disk, nodes) in machines {
        nodes.iter_mut().for_each(|node| node.kill());
        disk.power_on();
        nodes.iter().for_each(|node| forget_boot(node));
    }
}

/// After a restart of the machine its boot id is another one than the broker has noted. A test cannot
/// change that of the machine, so it changes the note.
fn forget_boot(node: &KafkaNode) {
    let note = node.log_dir("data").join(".klog-registered");
    if let Ok(text) = fs::read_to_string(&note) {
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("Linux has it");
        fs::write(&note, text.replace(boot.trim(), "an earlier boot")).expect("can be written");
    }
}
