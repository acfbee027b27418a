#!/usr/bin/env python3
"""Makes f17d341.txt: a data directory that Apache Kafka 4.4.0 filled first, and klog f17d341 after it.

usage: target/peers/python/bin/python tests/ci/takeover/released/make.py KLOG-f17d341 > tests/ci/takeover/released/f17d341.txt

The names have a negative hash, so that klog f17d341 keeps them elsewhere than Kafka, but for `payments`.
Only files that are not empty are printed: text as it is, all else in base64. Indexes and snapshots are left out: they are built anew.
"""

import atexit, base64, os, pathlib, shutil, signal, socket, subprocess, sys, tempfile, time
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

KLOG = sys.argv[1]
PEERS = pathlib.Path("target/peers")
CLASSES = f"{PEERS}/java:{PEERS}/kafka-4.4.0/libs/*"


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def until_up(broker, port):
    while broker.poll() is None:
        try:
            return socket.create_connection(("127.0.0.1", port)).close()
        except OSError:
            time.sleep(0.1)
    sys.exit("the broker does not start")


def kafka(home, port):
    controller = free_port()
    (home / "server.properties").write_text(
        f"process.roles=broker,controller\nnode.id=1\nlog.dirs={home}/data\n"
        f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}\n"
        f"advertised.listeners=PLAINTEXT://127.0.0.1:{port}\ncontroller.listener.names=CONTROLLER\n"
        f"controller.quorum.bootstrap.servers=127.0.0.1:{controller}\n"
        "offsets.topic.num.partitions=5\ntransaction.state.log.num.partitions=5\n"
        "offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n"
    )
    java = ["java", "-Xmx512m", "-cp", CLASSES]
    config = str(home / "server.properties")
    # The newest metadata that klog f17d341 reads.
    version = ["--release-version", "4.3", "--cluster-id", "a2xvZy1pbnRlcm9wLXRlc3"]
    storage = ["kafka.tools.StorageTool", "format", "--standalone", *version]
    subprocess.run([*java, *storage, "--config", config], check=True, stdout=sys.stderr)
    return subprocess.Popen([*java, "kafka.Kafka", config], stdout=sys.stderr)


def stop(broker):
    broker.send_signal(signal.SIGTERM)
    broker.wait()


def commit(port, group, offset, partitions=(0,)):
    consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{port}", "group.id": group})
    offsets = [TopicPartition("t", at, offset) for at in partitions]
    for patience in range(100, -1, -1):
        try:
            consumer.commit(offsets=offsets, asynchronous=False)
            break
        except KafkaException:  # The coordinator is on its way.
            if not patience:
                raise
            time.sleep(0.1)
    consumer.close()


def read(port, group, protocol):
    """A member that reads one record, commits, and stays."""
    config = {"group.id": group, "group.protocol": protocol, "auto.offset.reset": "earliest"}
    member = Consumer({"bootstrap.servers": f"127.0.0.1:{port}", **config})
    member.subscribe(["t"])
    while not (record := member.poll(1)):
        pass
    member.commit(record, asynchronous=False)
    return member


def transaction(port, name, end, group=None):
    config = {"bootstrap.servers": f"127.0.0.1:{port}", "transactional.id": name, "transaction.timeout.ms": 10000}
    producer = Producer(config)
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("t", value=name, partition=0)
    producer.flush()
    if group:
        metadata = Consumer({"bootstrap.servers": f"127.0.0.1:{port}", "group.id": group}).consumer_group_metadata()
        producer.send_offsets_to_transaction([TopicPartition("t", 0, 300)], metadata)
    if end:
        producer.commit_transaction()
    return producer


def main():
    home, port = pathlib.Path(tempfile.mkdtemp()), free_port()
    broker = kafka(home, port)
    atexit.register(lambda: broker.kill())
    until_up(broker, port)
    admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{port}"})
    admin.create_topics([NewTopic("t", 2, 1, config={"retention.ms": "-1"})])["t"].result()
    for group in ["orders", "search", "my-group", "payments"]:
        commit(port, group, 100, (0, 1))
    for name in ["orders", "my-group", "payments"]:
        transaction(port, name, True)
    stop(broker)

    listen = ["serve", "--listen", f"127.0.0.1:{port}", "--data-dir", f"{home}/data"]
    broker = subprocess.Popen([KLOG, *listen], stdout=sys.stderr)
    until_up(broker, port)
    for group in ["orders", "mailer", "payments"]:
        commit(port, group, 250)
    members = [read(port, "legacy", "classic"), read(port, "modern", "consumer")]
    delete = [KLOG, "groups", "delete", "my-group", "--yes", "-b", f"127.0.0.1:{port}"]
    subprocess.run(delete, check=True, stdout=sys.stderr)
    for name in ["my-group", "mailer", "payments"]:
        transaction(port, name, True)
    left_open = transaction(port, "orders", False, "shipping")
    stop(broker)
    for path in sorted((home / "data").rglob("*")):
        is_derived = path.suffix in [".index", ".timeindex", ".txnindex", ".snapshot"]
        if not path.is_file() or is_derived or path.stat().st_size == 0:
            continue
        body, name = path.read_bytes(), path.relative_to(home / "data")
        if body.isascii() and b"\0" not in body:
            print(f"== {name}\n{body.decode()}", end="" if body.endswith(b"\n") else "\n")
        else:
            print(f"== {name} base64\n{base64.encodebytes(body).decode()}", end="")
    sys.stdout.flush()
    shutil.rmtree(home)
    # Its producers and members are gone with the process: nobody says good-bye to a broker that is not there.
    os._exit(0 if left_open and members else 1)


main()
