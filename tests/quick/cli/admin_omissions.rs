//! An administrative command finishes the rest, lists what it left out, and exits with 1.

use harness::broker::Broker;
use harness::nodes::Nodes;
use harness::server::fresh;
use harness::toolkit::User;
use harness::wait::until;

/// A broker whose ACLs show the user only the topics that begin with `team-`.
fn broker_with_hidden_topic() -> Broker {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let settings =
        [("authorizer.class.name", authorizer), ("allow.everyone.if.no.acl.found", "true")];
    let broker = Broker::klog(None, &settings);
    let user = User::at(broker.address());
    user.run("topics create team-a secret").ok();
    user.run("acls create --allow User:ANONYMOUS --do all --on topic:team-*").ok();
    user.run("acls create --allow User:other --do read --on topic:*").ok();
    until("the ACLs apply", || (!user.run("topics list").ok().contains("secret")).then_some(()));
    broker
}

#[test]
fn name_that_matches_nothing_hides_no_other() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.run("cluster scrub").has(1, &["nothing was checked"]);
    user.run("topics create t u -p 2").ok();
    user.run("transactions hanging --broker 77").has(1, &["nothing was checked"]);
    user.run("topics describe nope t").has(1, &["PARTITION", "nope does not exist"]);
    user.run("groups reset g --topic t:0 --to 0").ok();
    user.run("groups delete-offsets g --topic t:0,1 --yes").has(1, &["deleted", "partition 1"]);
    user.run("quotas set producer_byte_rate=1MiB --user a").ok();
    user.run("quotas unset producer_byte_rate consumer_byte_rate --user a")
        .has(1, &["removed producer_byte_rate", "no quota consumer_byte_rate"]);
    user.run("topics delete nope.* u --yes").has(1, &["deleted topic u", "no topic matches"]);
}

#[test]
fn hidden_topics_are_omissions_of_checks_and_changes() {
    let broker = broker_with_hidden_topic();
    let user = User::at(broker.address());
    for line in [
        "cluster",
        "cluster scrub",
        "cluster elect",
        "transactions hanging",
        "topics alter .* -c flush.ms=5 --yes",
    ] {
        user.run(line).has(1, &["topics that this user may not describe"]);
    }
    user.run("cluster --can-stop 1").has(1, &["permission to describe all topics"]);
    user.feed("apply --prune", "topics: {team-a: {configs: unmanaged}}")
        .has(1, &["skipped topics"]);
    user.run("topics delete secret --yes --if-exists").has(1, &["cannot delete topic secret"]);
    user.run("topics delete team-.* --yes").has(0, &["deleted topic team-a"]);
    user.run("acls delete --allow User:other --on topic:* --on topic:nope --yes")
        .has(1, &["deleted: ", "no ACL matches --on topic:nope"]);
}

#[test]
fn stopped_node_ends_a_move_and_an_election_with_1() {
    let mut nodes = Nodes::of_peers();
    let stopped = nodes.leader();
    let running = stopped % 3 + 1;
    nodes.klog("topics create one -p 1 -r 1").text();
    nodes.klog(&format!("cluster move one --to {running}")).text();
    nodes.stop(stopped);
    let user = User::at(nodes.at(running));
    until("the election reports the stopped node", || {
        let said = user.run("cluster elect t");
        (said.code == 1 && said.stderr.contains("preferred leader is not in sync")).then_some(())
    });
    until("the move gives up", || {
        let said = user.run(&format!("cluster move one --to {running},{stopped} --timeout 1s"));
        assert_eq!(said.code, 1, "{said:?}");
        (said.stderr.contains("no progress for 1s") && said.stderr.contains("--cancel"))
            .then_some(())
    });
}
