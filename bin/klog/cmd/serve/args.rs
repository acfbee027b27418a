//! The options of `klog serve`.

use std::path::PathBuf;

use klog_console::values;

/// Run a broker
///
/// Without options, klog runs one node on localhost:9092 (127.0.0.1 and ::1) with data in
/// ./klog-data. The command line overrides the config file; the file overrides the defaults. klog
/// prints `listening on HOST:PORT` to stdout as soon as it accepts connections, and logs to stderr.
/// SIGTERM, SIGHUP and Ctrl-C stop the node cleanly; a second signal ends it at once.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog serve
  klog serve klog.yaml --set log.retention.ms=1d --check
  klog serve --cluster 3
  klog serve --peers node1,node2,node3 --set klog.allow.anonymous.listeners=true
  klog serve --config klog.yaml --join node1:9092 --command-config admin.properties")]
pub struct Args {
    /// The same as --config FILE
    #[arg(value_name = "FILE", conflicts_with_all = ["config", "controller_listen"])]
    pub file: Option<PathBuf>,

    /// Read the configuration from klog.yaml or server.properties
    ///
    /// The keys have Kafka's names: node.id, listeners, log.dirs, num.partitions,
    /// log.segment.bytes, and so on. klog reports all invalid values and unknown keys with their
    /// lines. In a .properties file, an unknown key is only a warning, unless it looks like a typo.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,

    /// Read KAFKA_* variables, as the apache/kafka image does
    ///
    /// KAFKA_NUM_PARTITIONS sets num.partitions; two underscores stand for one, and three for a dash.
    /// The variables override the file, and the command line overrides them.
    #[arg(long)]
    pub from_env: bool,

    /// Listen on this address; port 0 selects a free port [default: localhost:9092]
    ///
    /// localhost stands for 127.0.0.1 and ::1, and 0.0.0.0 for all addresses of IPv4 and IPv6.
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server)]
    pub listen: Option<String>,

    /// The address that clients connect to [default: that of --listen, else 127.0.0.1:9092]
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server)]
    pub advertise: Option<String>,

    /// The directory for all data [default: ./klog-data]
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,

    /// The id of this node in its cluster [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    pub node_id: Option<i32>,

    /// Run a cluster of N nodes on this machine, with data in ./klog-cluster
    ///
    /// Topics get three replicas, of which two must have a record before it is acknowledged. klog
    /// restarts a node that dies. The same command resumes the cluster. --data-dir selects another
    /// directory. All nodes get the settings of --config, with a port of their own; then they log
    /// in to each other, and admin.properties in the directory has the login of an administrator.
    #[arg(
        long,
        value_name = "N",
        value_parser = clap::value_parser!(u16).range(1..=100),
        conflicts_with_all = ["listen", "advertise", "node_id", "join", "peers", "controller_listen", "check", "print_config"]
    )]
    pub cluster: Option<u16>,

    /// The port of the first node of a new --cluster; the others follow [default: 9092]
    #[arg(long, value_name = "PORT", requires = "cluster")]
    pub base_port: Option<u16>,

    /// Run as one of these nodes, with the same command on each [default port: 9092]
    ///
    /// The node finds itself in the list by --advertise, --listen, its host name or its addresses,
    /// and at first takes its id from its position. The listed nodes are the controllers, and reach
    /// each other on a port that is 1000 higher. A node that is not listed joins as a broker. With
    /// three or more peers, topics get three replicas, of which two must have a record. The same
    /// command also starts a node that has lost its disk.
    #[arg(
        long,
        value_name = "HOST[:PORT],…",
        value_delimiter = ',',
        value_parser = |text: &str| values::server(&klog_startup::joining::with_default_port(text)),
        conflicts_with_all = ["join", "controller_listen"]
    )]
    pub peers: Vec<String>,

    /// Join the cluster of the node at this address
    ///
    /// The node takes a free node id and the id of the cluster. It becomes a voter among the controllers
    /// once their number stays odd: a second node observes until a third is there. The node at HOST:PORT needs a listener for other nodes, see --controller-listen. With
    /// --config, the file has the listeners of this node, and the security between the nodes.
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server)]
    pub join: Option<String>,

    /// Set a client property for the connection to the address of --join
    ///
    /// For example security.protocol, sasl.username and sasl.password. Without any, this node connects
    /// as it does to other brokers.
    #[arg(
        short = 'X',
        long = "property",
        value_name = "KEY=VALUE",
        value_parser = values::key_value,
        allow_hyphen_values = true,
        requires = "join"
    )]
    pub properties: Vec<(String, String)>,

    /// Read the client properties for the address of --join from a Java properties file
    #[arg(long, value_name = "FILE", requires = "join")]
    pub command_config: Option<PathBuf>,

    /// Let other nodes join, and listen for them on this address
    ///
    /// With --join, the default is the address of --listen with a port that is 1000 higher.
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server, conflicts_with = "config")]
    pub controller_listen: Option<String>,

    /// Serve a schema registry on this address
    ///
    /// The registry has Confluent's REST API, keeps its schemas in the topic _schemas, and has the
    /// certificate and the logins of the first listener. With --cluster, the nodes take this port
    /// and the following ones.
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server)]
    pub registry: Option<String>,

    /// Stop when stdin ends: the node is one of --cluster
    #[arg(long, hide = true)]
    pub supervised: bool,

    /// Set a configuration key; may be repeated
    ///
    /// A key that ends in .ms also takes a duration such as 7d, and one that ends in .bytes a size
    /// such as 10MiB. The same holds in the file and in variables.
    #[arg(long, value_name = "KEY=VALUE", value_parser = values::key_value)]
    pub set: Vec<(String, String)>,

    /// Check the configuration, print the role of the node, and exit: 0 if it is valid, else 1
    #[arg(long)]
    pub check: bool,

    /// Print every key with its value and the source of the value, and exit
    #[arg(long)]
    pub print_config: bool,
}

impl Args {
    /// Whether the command must change nothing, and wait for nobody.
    pub fn only_checks(&self) -> bool {
        self.check || self.print_config
    }
}
