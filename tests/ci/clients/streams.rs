//! A Kafka Streams program with exactly-once processing, which is killed (-9) again and again while
//! its input continues. Every count of every word appears exactly once and in order, whether the
//! program finds its local state or restores it from the changelogs.
//!
//! The same program also runs as two instances of a Streams group (KIP-1071).
//!
//! The test prints its seed; `KLOG_SEED` sets it. `KLOG_LONG=1` kills 20 times instead of 2.

use rand::RngExt;

use crate::groups::classic::tool;
use crate::groups::streams::{QUICK, klog_groups};
use harness::broker::Broker;
use harness::clients::transactions::{SETTINGS, until_stable};
use harness::loads::word_count::{Input, Output, PARTITIONS, Program};
use harness::seed::{self, rounds};
use harness::wait::until;

/// The least number of uncounted words at a kill.
const AHEAD: usize = 800;

#[test]
fn killed_streams_program_counts_exactly_once() {
    let mut random = seed::chance();
    let broker = Broker::with(&SETTINGS);
    let mut input = Input::of(broker.address());
    let mut program = Program::of(broker.address(), "classic");
    let mut output = Output::of(broker.address());
    program.start();
    let first: usize = random.random_range(0..2);
    for kill in 0..rounds(20, 2) {
        // A random moment with more input waiting: the program starts, restores, counts or commits.
        let until = output.counts() + random.random_range(1..600);
        while output.counts() < until {
            while input.model.sum() < output.counts() + AHEAD {
                input.write(&mut random);
            }
            output.read(until);
            program.assert_alive();
        }
        program.kill();
        let keeps_state = (kill + first).is_multiple_of(2);
        println!("kill {kill} after {} counts; its state is kept: {keeps_state}", output.counts());
        program.restart(keeps_state);
    }
    input.write_labels(&mut random);
    output.read_until(&input.model, &mut program);
    program.stop();
    until_stable(&broker, "counts", PARTITIONS);
    until_stable(&broker, "labelled", PARTITIONS);
    output.read(usize::MAX);
    output.assert_exact(&input.model);
    broker.assert_no_warnings();
}

/// Two instances share the tasks and copy each other's state. The counts continue after a restart
/// of the broker, and after one instance has left.
#[test]
fn streams_group_counts_exactly_once() {
    let mut random = seed::chance();
    let standbys = [("group.streams.num.standby.replicas", "1")];
    let mut broker = Broker::with(&[&SETTINGS[..], &QUICK, &standbys].concat());
    let mut input = Input::of(broker.address());
    let [mut stays, mut leaves] = ["streams"; 2].map(|it| Program::of(broker.address(), it));
    let until_group_has = |broker: &Broker, members: usize| {
        until("the group is stable", || {
            let group = klog_groups(broker, "list").pop()?;
            (group["state"] == "Stable" && group["members"] == members).then_some(())
        });
    };
    let mut count_more = |program: &mut Program| {
        input.write(&mut random);
        input.write_labels(&mut random);
        // New consumers: the restart of the broker fails the old ones.
        let mut output = Output::of(&program.address);
        output.read_until(&input.model, program);
        output.assert_exact(&input.model);
    };
    stays.start();
    leaves.start();
    until_group_has(&broker, 4);
    count_more(&mut stays);
    let command = "org.apache.kafka.tools.streams.StreamsGroupCommand";
    let members = tool(&broker, command, "--describe --members --group wordcount").ok();
    assert!(members.matches("ACTIVE").count() == 4 && members.contains("STANDBY"), "{members}");
    let offsets = tool(&broker, command, "--describe --group wordcount").ok();
    assert!(offsets.contains("wordcount-words-repartition"), "{offsets}");

    broker.stop();
    broker.restart();
    count_more(&mut stays);
    leaves.assert_alive();
    leaves.stop();
    until_group_has(&broker, 2);
    count_more(&mut stays);
    stays.stop();
    assert!(tool(&broker, command, "--list --state Empty").ok().contains("wordcount"));
    tool(&broker, command, "--delete --group wordcount").ok();
    assert!(klog_groups(&broker, "list").is_empty());
}
