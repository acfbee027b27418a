//! Two Apache Kafka brokers in racks `a` and `b`, which send consumers to the replica in their rack. They end with the value.

use harness::node_process::NodeProcess;
use harness::peers::{KAFKA, java, storage_tool};
use harness::ports::free_address;

/// The running brokers.
pub struct Cluster {
    /// `127.0.0.1:PORT` of broker 1 and broker 2.
    pub addresses: Vec<String>,
    processes: Vec<NodeProcess>,
    _folder: tempfile::TempDir,
}

impl Cluster {
    /// Ends broker 2 without a goodbye.
    pub fn kill_second(&mut self) {
        self.processes[1].kill();
    }
}

/// Starts both, and waits until they listen. Broker 1 is the controller too.
pub fn start() -> Cluster {
    let folder = tempfile::tempdir().unwrap();
    let controller = free_address();
    let mut cluster = Cluster { addresses: Vec::new(), processes: Vec::new(), _folder: folder };
    for (id, rack) in [(1, "a"), (2, "b")] {
        let address = free_address();
        let (roles, listener, format) = match id {
            1 => ("broker,controller", format!(",CONTROLLER://{controller}"), "--standalone"),
            _ => ("broker", String::new(), "--no-initial-controllers"),
        };
        let home = cluster._folder.path().join(id.to_string());
        std::fs::create_dir(&home).unwrap();
        let text = format!(
            "process.roles={roles}\nnode.id={id}\nbroker.rack={rack}\n\
             controller.quorum.bootstrap.servers={controller}\n\
             listeners=PLAINTEXT://{address}{listener}\n\
             advertised.listeners=PLAINTEXT://{address}\n\
             controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
             log.dirs={}\nreplica.lag.time.max.ms=3000\nbroker.session.timeout.ms=3000\n\
             broker.heartbeat.interval.ms=500\noffsets.topic.replication.factor=1\n\
             replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n",
            home.join("data").display()
        );
        let config = home.join("server.properties");
        std::fs::write(&config, text).unwrap();
        let config = config.to_str().unwrap();
        let formatted = ["format", format, "-t", "AAAAAAAAAAAAAAAAAAAAAA", "-c", config];
        storage_tool(KAFKA, &formatted);
        let mut kafka = java();
        kafka.args(["kafka.Kafka", config]);
        cluster.processes.push(NodeProcess::logging(&mut kafka, &home.join("log")));
        cluster.addresses.push(address);
    }
    for (process, address) in cluster.processes.iter_mut().zip(&cluster.addresses) {
        process.until_listening(address);
    }
    cluster
}
