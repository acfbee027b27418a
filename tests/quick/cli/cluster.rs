//! `klog cluster` on a single node. `tests/ci/cluster/commands.rs` has clusters of several nodes.

use serde_json::Value;

use harness::server::{Server, fresh, stderr};

/// The JSON lines of a `klog cluster` command that succeeds.
fn json(server: &Server, line: &str) -> Vec<Value> {
    let words = ["cluster"].into_iter().chain(line.split_whitespace());
    let text = server.output_of(words.chain(["--format", "json"]));
    text.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect()
}

/// The message of a `klog cluster` command that fails with this exit code.
fn refused(server: &Server, line: &str, code: i32) -> String {
    let words = ["cluster"].into_iter().chain(line.split_whitespace());
    stderr(&server.klog(words).assert().code(code))
}

#[test]
fn status_shows_the_cluster_and_its_node() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "3"]);
    server.produce("t", "a\nb\n");
    let lines = json(&server, "");
    let [cluster, node] = lines.as_slice() else { panic!("{lines:?}") };
    assert_eq!((&cluster["kind"], &cluster["partitions"]), (&"cluster".into(), &3.into()));
    assert_eq!((&cluster["offline"], &cluster["under_replicated"]), (&0.into(), &0.into()));
    assert_eq!(cluster["controller"], node["node"]);
    for (name, wanted) in [
        ("kind", Value::from("node")),
        ("role", "broker,controller".into()),
        ("address", server.address.as_str().into()),
        ("version", concat!("klog ", env!("CARGO_PKG_VERSION")).into()),
        ("state", "online".into()),
        ("leads", 3.into()),
    ] {
        assert_eq!(node[name], wanted, "{name}: {node}");
    }
    assert!(node["size_bytes"].as_i64() > Some(0) && node["free_bytes"].as_i64() > Some(0));

    let table = server.output_of(["cluster"]);
    assert!(table.contains("3 partitions  0 offline  0 under-replicated\n"), "{table}");
    assert!(table.contains("\nNODE  ROLE "), "{table}");
    // The address may stand before the command.
    let klog =
        harness::server::klog_assert(["-b", &server.address, "cluster", "--format", "plain"])
            .assert()
            .success();
    assert!(klog.get_output().stdout.starts_with(b"cluster\t"));
    assert!(refused(&server, "health", 2).contains("hint: `klog cluster`"));
}

#[test]
fn configs_are_set_for_one_node_or_all() {
    let (server, _data) = fresh();
    let id = json(&server, "")[1]["node"].to_string();
    // Each cluster begins with min.insync.replicas.
    let own = |server: &Server| {
        let mut configs = json(server, "configs");
        configs.retain(|config| config["key"] != "min.insync.replicas");
        configs
    };
    assert_eq!(own(&server), [] as [Value; 0]);
    let said = server.output_of(["cluster", "configs", "--set", "log.retention.ms=5000000"]);
    assert_eq!(said, "set log.retention.ms=5000000 for all nodes\n");
    let all = own(&server);
    assert_eq!(all.len(), 1, "{all:?}");
    assert_eq!((&all[0]["node"], &all[0]["value"]), (&Value::Null, &"5000000".into()));
    assert_eq!(all[0]["source"], "cluster");

    let set = format!("configs --node {id} --set log.retention.ms=6000000");
    assert_eq!(json(&server, &format!("{set} --dry-run"))[0]["dry_run"], true);
    let own = |server: &Server| {
        let configs = json(server, &format!("configs --node {id}"));
        let found = configs.into_iter().find(|config| config["key"] == "log.retention.ms");
        let found = found.expect("the config is set");
        (found["value"].as_str().unwrap_or_default().to_owned(), found["source"].to_string())
    };
    assert_eq!(own(&server), ("5000000".into(), "\"cluster\"".into()));
    json(&server, &set);
    assert_eq!(own(&server), ("6000000".into(), "\"node\"".into()));
    json(&server, &format!("configs --node {id} --unset log.retention.ms"));
    assert_eq!(own(&server), ("5000000".into(), "\"cluster\"".into()));
    assert!(json(&server, &format!("configs --node {id} --all")).len() > 50);

    let said = refused(&server, "configs --set log.retention.ms=soon", 1);
    assert!(
        said.contains("log.retention.ms") && said.contains("--all` lists all configs"),
        "{said}"
    );
    let said = refused(&server, "configs --node 77", 1);
    assert!(said.contains("no broker with the id 77"), "{said}");
    assert!(refused(&server, "configs --dry-run", 2).contains("nothing to change"));
}

#[test]
fn features_are_listed_and_set_together() {
    let (server, _data) = fresh();
    let level = |server: &Server, name: &str| {
        let features = json(server, "features");
        features.iter().find(|feature| feature["feature"] == name).expect("it is listed").clone()
    };
    let metadata = level(&server, "metadata.version");
    assert!(metadata["lowest"].as_i64() <= metadata["level"].as_i64(), "{metadata}");
    assert_eq!(level(&server, "transaction.version")["level"], 2);
    let set = "features --set transaction.version=1 --set group.version=0";
    let planned = json(&server, &format!("{set} --dry-run"));
    assert_eq!((&planned[0]["from"], &planned[0]["level"]), (&2.into(), &1.into()));
    assert_eq!(level(&server, "transaction.version")["level"], 2);
    json(&server, set);
    assert_eq!(level(&server, "transaction.version")["level"], 1);
    assert!(level(&server, "group.version")["level"].is_null(), "it is disabled");

    let said = refused(&server, "features --set transaction.version=2 --set group.version=77", 1);
    assert!(said.contains("group.version") && said.contains("`klog cluster features`"), "{said}");
    assert_eq!(level(&server, "transaction.version")["level"], 1);
    refused(&server, "features --set transaction.version", 2);
}

#[test]
fn only_voter_stays() {
    let (server, _data) = fresh();
    let readers = json(&server, "quorum");
    assert_eq!(readers.len(), 1, "{readers:?}");
    assert_eq!((&readers[0]["role"], &readers[0]["lag"]), (&"leader".into(), &0.into()));
    let id = &readers[0]["node"];
    assert!(refused(&server, &format!("quorum remove {id}"), 1).contains("is the only voter"));
    assert!(refused(&server, &format!("quorum add {id}"), 1).contains("is already a voter"));
    let said = refused(&server, "quorum add 77", 1);
    assert!(said.contains("node 77 does not read the metadata log"), "{said}");
    refused(&server, "quorum add", 2);
}

#[test]
fn single_node_cannot_be_drained() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t"]);
    let id = json(&server, "")[1]["node"].to_string();
    let said = refused(&server, &format!("drain {id}"), 1);
    assert!(said.contains(&format!("t[0] cannot leave node {id}")), "{said}");
    assert!(refused(&server, "drain 77", 1).contains("there is no broker with the id 77"));
    assert!(refused(&server, "move t --to 77", 1).contains("there is no broker with the id 77"));
    assert!(refused(&server, "move t", 2).contains("--to"));
    assert!(refused(&server, "move t --to 1,1", 2).contains("twice"));
    assert_eq!(json(&server, "move t --spread"), [] as [Value; 0]);
    assert_eq!(json(&server, "move t --cancel"), [] as [Value; 0]);
}
