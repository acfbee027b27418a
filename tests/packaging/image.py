"""The image in the place of apache/kafka."""

import time
import unittest

import yaml
from containers import TOP, Container, Network, block, directory, image, released, run

READY = "Transitioning from RECOVERY to RUNNING"
CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
DATA = "/var/lib/kafka/data"


def kafka(**settings: object) -> dict[str, str]:
    return {"CLUSTER_ID": CLUSTER_ID} | {f"KAFKA_{key.upper()}": str(value) for key, value in settings.items()}


class Image(unittest.TestCase):
    def setUp(self) -> None:
        self.network = Network()

    def start(self, name: str, **options) -> Container:
        container = Container(self.network, [name], **options)
        self.addCleanup(container.kill)
        return container

    def assert_serves(self, container: Container, options: str = "") -> None:
        self.assertEqual(container.sh(f"echo hello | klog produce t {options}; klog consume t -e {options}"), "hello\n")

    def test_image_is_at_most_40_mb(self) -> None:
        if "everyday" in run(image()[1] / "usr/bin/klog", "--version"):
            self.skipTest("the limit is for the full build")
        self.assertLessEqual(released("*.oci.tar").stat().st_size, 40_000_000)

    def test_default_node_needs_no_root_and_keeps_its_volume(self) -> None:
        mounts = {DATA: directory("volume"), "/tmp": directory("tmp")}
        node = self.start("one", mounts=mounts, read_only=True)
        node.until_logged(READY)
        self.assertEqual(node.sh("nc -z localhost 9092; stat -c %u /proc/1; cat /proc/1/comm"), "1000\nklog\n")
        self.assert_serves(node)
        self.assertIn("all records are back", node.sh((TOP / "tests/packaging/round-trip").read_text()))
        self.assertEqual(node.sh("LD_PRELOAD=libgssapi_krb5.so.2 bash -c : 2>&1"), "")
        self.assertEqual(node.stop(), 0)
        node = self.start("two", mounts=mounts)
        node.until_logged(READY)
        self.assertEqual(node.sh("klog consume t -e"), "hello\n")

    def test_unused_volume_gets_a_warning(self) -> None:
        mounts = {DATA: directory("volume")}
        node = self.start("one", mounts=mounts)
        node.until_logged(READY)
        self.assertEqual(node.stop(), 0)
        node = self.start("two", mounts=mounts | {"/tmp/kafka-logs": directory("later")}, env=kafka(max_message_bytes=1))
        node.until_logged("/tmp/kafka-logs is not used")
        node.until_logged(READY)

    def test_start_sequence_of_testcontainers(self) -> None:
        """The steps of org.testcontainers.kafka.KafkaContainer."""
        script = "/tmp/testcontainers_start.sh"
        env = kafka(
            listeners="CONTROLLER://0.0.0.0:9094,BROKER://0.0.0.0:9093,PLAINTEXT://0.0.0.0:9092",
            listener_security_protocol_map="BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            inter_broker_listener_name="BROKER",
            process_roles="broker,controller",
            controller_listener_names="CONTROLLER",
            controller_quorum_voters="1@localhost:9094",
            node_id=1,
            offsets_topic_replication_factor=1,
            offsets_topic_num_partitions=1,
            transaction_state_log_replication_factor=1,
            transaction_state_log_min_isr=1,
            log_flush_interval_messages=2**63 - 1,
            group_initial_rebalance_delay_ms=0,
        )
        node = self.start("3f2a9c1b7d04", env=env, command=["sh", "-c", f"while [ ! -f {script} ]; do sleep 0.1; done; {script}"])
        # The published port, which does not exist inside the container.
        host = self.start("host", command="busybox nc -ll -p 32768 -e nc -N 3f2a9c1b7d04 9092".split())
        copy = node.root / "tmp/copy"
        advertised = "PLAINTEXT://127.0.0.1:32768,BROKER://3f2a9c1b7d04:9093"
        copy.write_text(f"#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS={advertised}\n/etc/kafka/docker/run \n")
        copy.chmod(0o777)
        copy.rename(node.root / script[1:])
        begun = time.monotonic()
        node.until_logged(READY)
        print(f"ready after {time.monotonic() - begun:.2f} s", end=" ", flush=True)
        kcat = host.beside("kcat", "-b", "127.0.0.1:32768")
        run(*kcat, "-P", "-t", "t", "-X", "transactional.id=a", input="hello\n")
        self.assertEqual(run(*kcat, "-G", "g", "-o", "beginning", "-c", 1, "t"), "hello\n")
        self.assertIn(CLUSTER_ID, host.sh("klog cluster -b 127.0.0.1:32768 --format json"))

    def test_compose_files_of_the_manual(self) -> None:
        for heading in ["Docker Compose", "Three nodes"]:
            services = yaml.safe_load(block("install.md", heading))["services"]
            nodes = [self.start(name, command=it.get("command"), env=it.get("environment")) for name, it in services.items()]
            for node, service in zip(nodes, services.values()):
                self.assertEqual(service["image"], image()[0])
                node.until_logged("listening on")
                if "healthcheck" in service:
                    node.sh(service["healthcheck"]["test"])
            self.assert_serves(nodes[0], f"-b {next(iter(services))}:9092")

    def test_dedicated_controllers_found_the_given_cluster(self) -> None:
        shared = kafka(
            controller_quorum_voters="1@n1:9093,2@n2:9093,3@n3:9093",
            controller_listener_names="CONTROLLER",
            inter_broker_listener_name="PLAINTEXT",
            log_dirs="/tmp/kraft-combined-logs",
        )
        roles = 3 * [kafka(process_roles="controller", listeners="CONTROLLER://:9093")]
        roles.append(kafka(process_roles="broker", listeners="PLAINTEXT://:9092"))
        nodes = [self.start(f"n{id}", env=shared | role | kafka(node_id=id)) for id, role in enumerate(roles, 1)]
        for node in nodes:
            node.until_logged("Kafka Server started")
        self.assert_serves(nodes[0], "-b n4:9092")
        self.assertIn(CLUSTER_ID, nodes[3].sh("klog cluster --wait --format json"))

    def test_mounted_settings_and_secrets_apply(self) -> None:
        files = directory("files")
        (files / "server.properties").write_text("advertised.listeners = \\\n  SSL://tls:9093\nlog.dirs=/tmp/own\n")
        (files / "password").write_text("secret\n")
        run(*"openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out crt -subj /CN=tls -addext subjectAltName=DNS:tls".split(), cwd=files)
        run(*"openssl pkcs12 -export -inkey key -in crt -out store -passout file:password".split(), cwd=files)
        (files / "store").chmod(0o644)
        env = kafka(ssl_keystore_filename="store", ssl_keystore_credentials="password", ssl_key_credentials="password")
        node = self.start("tls", env=env, mounts={"/mnt/shared/config": files, "/etc/kafka/secrets": files})
        node.until_logged(READY)
        self.assert_serves(node, "-b tls:9093 -X security.protocol=SSL -X ssl.ca.location=/etc/kafka/secrets/crt")
        self.assertTrue((node.root / "tmp/own/t-0").is_dir())
