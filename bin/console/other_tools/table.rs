//! The words of other tools, and klog's forms of them.
//!
//! | notation | meaning |
//! |---|---|
//! | `a\|b` | either one |
//! | `topics *`, `--to-*` | any rest |
//! | `-o json`, `get topics` | a word with its value, or two words |
//! | `print.key` | a property of Kafka's console tools |
//! | `{N}`, in capitals | the value of the foreign word, or else `N` |
//! | `{topic}`, `{group}` | the value of `--topic` or `--group` |
//! | `{separator}` | the value of `key.separator`, or else a tab |
//! | `{command}` | klog's command, such as `topics describe` |
//! | `{rest}` | the other words of the line |
//! | `{options}` | the same without the topic or group that the form has, and without kcat's mode |

/// Foreign words, and klog's form of them.
type Row = (&'static str, &'static str);

/// Foreign options that select a cluster, and klog's names for them.
pub const CONNECTION: [(&str, &str); 6] = [
    ("--brokers", "--bootstrap-server"),
    ("--broker-list", "--bootstrap-server"),
    ("--bootstrap-servers", "--bootstrap-server"),
    ("--consumer.config", "--command-config"),
    ("--producer.config", "--command-config"),
    ("--context", "--profile"),
];

/// Commands of klog, and their rows. The empty name is klog itself. The first row that fits counts,
/// and an option that the command has is never foreign.
pub const FORMS: &[(&str, &[Row])] = &[
    ("", COMMANDS),
    ("serve", SERVE),
    ("produce", PRODUCE),
    ("consume", CONSUME),
    ("topics", TOPICS),
    ("topics create|topics alter", TOPIC_CHANGES),
    ("topics *", TOPIC_OPTIONS),
    ("groups", GROUPS),
    ("groups reset", RESET),
    ("groups *", GROUP_OPTIONS),
    ("acls", ACLS),
    ("acls create|acls delete", ACL_RULES),
    ("acls *", ACL_OPTIONS),
    ("cluster", CLUSTER),
    ("profiles", PROFILES),
    ("dump-segment", DUMP_SEGMENT),
    ("perf-test produce|perf-test consume|perf-test end-to-end", PERF_TEST),
    (
        "produce|consume|topics*|groups*|acls*|cluster*|users*|quotas*|tokens*|transactions*|doctor|top|apply|export|perf-test*",
        CLIENTS,
    ),
    ("*", EVERYWHERE),
];

#[rustfmt::skip]
const COMMANDS: &[Row] = &[
    ("start|run|server|broker start|redpanda start|container start", "`klog serve` starts a broker"),
    ("stop", "Ctrl-C or SIGTERM stops `klog serve`"),
    ("version", "`klog --version`"),
    ("brokers|broker|nodes|status|info|health|metadata|get brokers|describe broker|describe cluster", "`klog cluster` shows the brokers"),
    ("get topics|get topic|list topics", "`klog topics list`"),
    ("describe topic|describe topics", "`klog topics describe{rest}`"),
    ("create topic", "`klog topics create{rest}`"),
    ("alter topic", "`klog topics alter{rest}`"),
    ("clone topic", "`klog topics clone{rest}`"),
    ("delete topic", "`klog topics delete{rest}`"),
    ("delete records", "`klog topics trim TOPIC --before WHERE`"),
    ("get consumer-groups|get groups|get cg|list groups|consumer-groups", "`klog groups list`"),
    ("describe consumer-group|describe group|describe cg", "`klog groups describe{rest}`"),
    ("delete consumer-group|delete group|delete cg", "`klog groups delete{rest}`"),
    ("delete consumer-group-offset|delete offset", "`klog groups delete-offsets GROUP --topic {topic}`"),
    ("reset offset|reset consumer-group-offset", "`klog groups reset GROUP --topic {topic} --to WHERE --dry-run`"),
    ("get acl|get acls", "`klog acls list`"),
    ("create acl", "`klog acls create --allow User:NAME --do OPERATION --on RESOURCE`"),
    ("get users", "`klog users list`"),
    ("config use-context|use-context", "`klog profiles use NAME`"),
    ("config get-contexts|config current-context|contexts", "`klog profiles list`"),
    ("configs|config", "`klog topics configs TOPIC`, `klog groups configs GROUP` or `klog cluster configs`"),
    ("registry", "`klog schemas list`"),
    ("-G", "`klog consume{options} -g {group}`"),
    ("-C", "`klog consume {topic}{options}`"),
    ("-P", "`klog produce {topic}{options}`"),
    ("-L", "`klog topics describe` shows the topics, and `klog cluster` the brokers"),
    ("-Q", "`klog topics offsets TOPIC --at TIME`"),
];

#[rustfmt::skip]
const SERVE: &[Row] = &[
    ("-X|--property|--override", "--set {KEY=VALUE} sets a config of the node"),
    ("--command-config|-c|--properties", "--config {FILE} reads the configs of the node"),
    ("--port|-p", "--listen 127.0.0.1:{PORT} sets the address"),
    ("--host|--bind|--listeners|--kafka-addr|-b|--bootstrap-server", "--listen HOST:PORT sets the address"),
    ("--advertised-listeners|--advertise-kafka-addr", "--advertise HOST:PORT sets the address for clients"),
    ("--log-dirs|--log-dir|--dir", "--data-dir {DIR} sets the directory"),
    ("--broker-id|--id", "--node-id {N} sets the id"),
    ("-d|--daemon|--detach", "klog stays in the foreground; use systemd, or end the line with &"),
];

#[rustfmt::skip]
const PRODUCE: &[Row] = &[
    ("-t|--topic", "give the topic without an option: `klog produce {topic}{options}`"),
    ("-P", "leave out -P: this command needs no mode"),
    ("parse.key|key.separator|--separator", "-K {separator} splits each line into key and value"),
    ("parse.headers|headers.delimiter|headers.separator|headers.key.separator", "-H NAME=VALUE adds a header to all records; --input json gives each its own"),
    ("null.marker", "--null-marker {STR} writes null for this value"),
    ("-Z|--tombstone|--null-value", "--null-marker '' writes null for an empty value"),
    ("ignore.error", "klog stops at a line without the separator of -K, and names the line"),
    ("value.schema|value.schema.file|value.schema.id|--schema-id", "--schema takes the schema of the values"),
    ("key.schema|key.schema.file|key.schema.id|--schema-key-id", "--key-schema takes the schema of the keys"),
    ("-l|--file", "redirect the file to stdin: < {FILE}"),
    ("--value", "each line of stdin is a value: pipe it from echo"),
    ("-J|--json|--input-format", "--input json reads a record from each line of JSON"),
    ("--compression-codec", "-z {CODEC} compresses the batches"),
    ("--request-required-acks|--required-acks", "--acks {ACKS}"),
    ("--sync", "klog always waits for the acknowledgements before it exits"),
    ("--producer-property", "-X {KEY=VALUE} sets a client property"),
];

#[rustfmt::skip]
const CONSUME: &[Row] = &[
    ("-t|--topic", "give the topic without an option: `klog consume {topic}{options}`"),
    ("-C", "leave out -C: this command needs no mode"),
    ("--include|--whitelist", "-r reads all topics that match: `klog consume -r {PATTERN}`"),
    ("--from-beginning", "-o earliest starts at the first record; without -g, that is the default"),
    ("-o s@*", "-o @UNIX_MS starts at a time"),
    ("-o e@*", "--until @UNIX_MS stops at a time"),
    ("-o :end|--offset :end|--exit", "-e stops at the present end"),
    ("--offset", "-o {WHERE} sets the start"),
    ("--from-timestamp", "-o TIME starts at a time: RFC 3339, or @UNIX_MS"),
    ("--to-timestamp", "--until TIME stops at a time: RFC 3339, or @UNIX_MS"),
    ("--timeout-ms", "-e stops at the present end, and --idle {N}ms after a quiet time"),
    ("-c|--num|--count", "-n {N} limits the number of records"),
    ("-G", "-g {GROUP} joins a group"),
    ("--partitions", "-p {N} reads only these partitions"),
    ("--isolation-level", "--isolation {LEVEL}"),
    ("--read-committed", "klog reads only committed records, unless --isolation read_uncommitted is given"),
    ("-u", "klog prints each record at once"),
    ("print.key|key.separator|--print-keys|--print-key|--separator", "-K {separator} prints the key before each value"),
    ("line.separator", "-D {STR} follows each record"),
    ("null.literal", "--null-marker {STR} is printed for null"),
    ("-Z", "--null-marker NULL prints NULL for null"),
    (
        "-f|--format-string|--format %*|--formatter|--meta-only|--print-headers|--print-timestamps|--print-partitions|print.value|print.timestamp|print.partition|print.offset|print.headers|headers.separator",
        "--template '%T %p %o %h %k %v\\n' chooses among time, partition, offset, headers, key and value; --format json prints all",
    ),
    ("print.epoch|print.delivery|print.schema.ids", "--format json prints all fields of a record"),
    ("-s avro|-s key=avro|-s value=avro|--use-schema-registry", "--decode reads records with the schemas of a registry"),
    ("--consumer-property", "-X {KEY=VALUE} sets a client property"),
];

#[rustfmt::skip]
const TOPICS: &[Row] = &[
    ("--list|ls", "`klog topics list`"),
    ("--create|add", "`klog topics create{rest}`"),
    ("--describe|show|info", "`klog topics describe{rest}`"),
    ("--alter", "`klog topics alter{rest}`"),
    ("--delete|rm|remove", "`klog topics delete{rest}`"),
    ("produce", "`klog produce TOPIC`"),
    ("consume", "`klog consume TOPIC`"),
    ("add-partitions", "`klog topics alter TOPIC --partitions N`, where N is the new total"),
    ("alter-config", "`klog topics alter TOPIC -c KEY=VALUE`"),
    ("trim-prefix", "`klog topics trim TOPIC --before WHERE`"),
    ("help", "`klog help topics`"),
];

#[rustfmt::skip]
const TOPIC_CHANGES: &[Row] = &[
    ("-p", "--partitions {N} sets the number of partitions"),
    ("--replicas", "-r {N} sets the replication factor"),
    ("--set|--add-config|--topic-config", "-c {KEY=VALUE} sets a config"),
    ("--delete-config", "--unset {KEY} removes a config"),
    ("--validate-only", "--dry-run changes nothing"),
];

#[rustfmt::skip]
const TOPIC_OPTIONS: &[Row] = &[
    ("-t|--topic", "give the topic without an option: `klog {command} {topic}{options}`"),
    ("--under-replicated-partitions|--unavailable-partitions|--under-min-isr-partitions", "`klog cluster` shows the partitions that lack a leader or a replica"),
    ("--exclude-internal", "klog shows internal topics only on request"),
    ("--time", "`klog topics offsets TOPIC --at TIME`"),
];

#[rustfmt::skip]
const GROUPS: &[Row] = &[
    ("--list|ls", "`klog groups list`"),
    ("--describe|show|lag", "`klog groups describe{rest}`"),
    ("--delete|rm|remove", "`klog groups delete{rest}`"),
    ("--reset-offsets|seek|reset-offsets", "`klog groups reset {group} --topic {topic} --to WHERE --dry-run`; --all-topics selects all, and without --dry-run klog commits at once"),
    ("--delete-offsets|offset-delete", "`klog groups delete-offsets {group} --topic {topic}`"),
    ("help", "`klog help groups`"),
];

/// Kafka's script only shows the changes, unless `--execute` is given.
#[rustfmt::skip]
const RESET: &[Row] = &[
    ("--execute", "leave out --execute: klog commits at once, unless --dry-run is given"),
    ("--to-earliest|--oldest", "--to earliest; klog commits at once, unless --dry-run is given"),
    ("--to-latest|--newest", "--to latest; klog commits at once, unless --dry-run is given"),
    ("--to-offset -*|--offset -*", "--to earliest or --to latest, since a negative number moves the committed offset back; klog commits at once, unless --dry-run is given"),
    ("--to-offset|--offset", "--to {OFFSET}; klog commits at once, unless --dry-run is given"),
    ("--to-datetime", "--to {TIME}, in local time unless it has a zone; klog commits at once, unless --dry-run is given"),
    ("--shift-by -*", "--to {-N}; klog commits at once, unless --dry-run is given"),
    ("--shift-by", "--to +{N}; klog commits at once, unless --dry-run is given"),
    ("--by-duration", "--to -15m goes back 15 minutes; klog commits at once, unless --dry-run is given"),
    ("--to-current", "--to +0; klog commits at once, unless --dry-run is given"),
    ("--from-file|--to-file", "`klog groups import GROUP` commits the offsets on its stdin"),
    ("--export", "`klog groups export GROUP` prints the committed offsets"),
    ("--all-groups", "give the groups without an option"),
    ("-t", "--topic {TOPIC} selects a topic"),
];

#[rustfmt::skip]
const GROUP_OPTIONS: &[Row] = &[
    ("-g|--group", "give the group without an option: `klog {command} {group}{options}`"),
    ("--all-groups", "`klog groups list --lag` shows all groups"),
    ("--offsets", "`klog groups describe GROUP` shows the offsets"),
];

#[rustfmt::skip]
const ACLS: &[Row] = &[
    ("--list", "`klog acls list`"),
    ("--add|add", "`klog acls create --allow User:NAME --do OPERATION --on RESOURCE`"),
    ("--remove|remove", "`klog acls delete --allow User:NAME --do OPERATION --on RESOURCE`"),
    ("user", "`klog help users`"),
];

#[rustfmt::skip]
const ACL_RULES: &[Row] = &[
    ("--allow-principal", "--allow {PRINCIPAL}"),
    ("--deny-principal", "--deny {PRINCIPAL}"),
    ("--principal", "--allow {PRINCIPAL}, or --deny"),
    ("--operation", "--do {OPERATION}"),
    ("--allow-host|--deny-host", "--host {ADDRESS}"),
    ("--producer", "--do write on the topic allows a producer"),
    ("--consumer", "--do read on the topic and on the group allows a consumer"),
];

#[rustfmt::skip]
const ACL_OPTIONS: &[Row] = &[
    ("--topic", "--on topic:{NAME}"),
    ("--group", "--on group:{NAME}"),
    ("--transactional-id", "--on transactional-id:{ID}"),
    ("--cluster", "--on cluster"),
    ("--resource-pattern-type", "a star makes a prefix: --on 'topic:PREFIX*'"),
    ("--principal|--allow-principal", "--for {PRINCIPAL}"),
];

#[rustfmt::skip]
const CLUSTER: &[Row] = &[
    ("status|info|health|describe|metadata|brokers|list|cluster-id", "`klog cluster`"),
    ("logdirs", "`klog cluster disks`"),
    ("quotas", "`klog quotas list`"),
    ("txn", "`klog transactions list`"),
    ("help", "`klog help cluster`"),
];

#[rustfmt::skip]
const PROFILES: &[Row] = &[
    ("use-context|switch|select|default", "`klog profiles use NAME`"),
    ("current", "`klog profiles list` marks the default profile"),
    ("print", "`klog profiles show NAME`"),
];

#[rustfmt::skip]
const DUMP_SEGMENT: &[Row] = &[
    ("--files", "give the path without an option, and several with spaces between them: `klog dump-segment {PATH}`"),
    ("--print-data-log|--deep-iteration", "--records prints the records"),
    ("--offsets-decoder|--transaction-log-decoder|--cluster-metadata-decoder|--share-group-state-decoder", "--records decodes the records of Kafka's internal topics"),
    ("--index-sanity-check|--verify-index-only", "--verify checks the segments and their indexes"),
];

#[rustfmt::skip]
const PERF_TEST: &[Row] = &[
    ("-t", "--topic {TOPIC} names the topic"),
    ("--num-records|--messages", "--records {N} sets the number of records"),
    ("--throughput -1", "without --rate, klog sends as fast as it can"),
    ("--throughput", "--rate {N} sets the records per second"),
    ("--producer-props|--command-property", "-X KEY=VALUE sets a client property; repeat it for each"),
];

#[rustfmt::skip]
const CLIENTS: &[Row] = &[
    ("--brokers|--broker-list|--bootstrap-servers", "-b {HOST:PORT} names the brokers"),
    ("--zookeeper", "-b HOST:PORT names a broker; klog's commands do not use ZooKeeper"),
    ("--consumer.config|--producer.config|--consumer-config|--producer-config|-F", "--command-config {FILE} reads client properties"),
    ("--command-property", "-X {KEY=VALUE} sets a client property"),
    ("--context", "--profile {NAME} selects a cluster"),
    ("--password|--sasl-mechanism|--tls-enabled", "a profile holds TLS and the login: `klog help profiles`"),
];

#[rustfmt::skip]
const EVERYWHERE: &[Row] = &[
    ("-J|--json|-o json|--output json", "--format json prints JSON"),
    ("-o yaml|--output yaml", "--format json prints JSON; klog has no YAML for this"),
    ("-o wide|--output wide", "--wide shows all columns"),
];
