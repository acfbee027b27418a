"""The Helm chart, with the commands of docs/kubernetes.md."""

import json
import os
import re
import shutil
import subprocess
import threading
import unittest

from containers import PATIENCE, Container, block, directory, released, run, until
from kubernetes import ControlPlane, Kubelet

IMAGE = "--set=image.repository=localhost/klog"
ANONYMOUS = "--set=security.anonymous=true"
SECURED = "--set=security.tlsSecret=a,security.loginSecret=b"


class Load(threading.Thread):
    """Writes consecutive numbers, with acks=all."""

    def __init__(self, command: list[str]) -> None:
        super().__init__(daemon=True)
        self.producer = subprocess.Popen(command, stdin=subprocess.PIPE, text=True, bufsize=1)
        self.count, self.stopping = 0, threading.Event()

    def run(self) -> None:
        with self.producer.stdin as pipe:
            while not self.stopping.wait(0.1):
                pipe.write("".join(f"{self.count + at}\n" for at in range(100)))
                self.count += 100

    def finish(self) -> int:
        self.stopping.set()
        assert self.producer.wait(PATIENCE) == 0, "the producer has failed"
        return self.count


class Chart(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.api, cls.chart, cls.home = ControlPlane(), released("*.tgz"), directory("operator")
        cls.addClassCleanup(cls.api.stop)
        shutil.copy(cls.chart, cls.home)

    def run_pods(self, release: str) -> None:
        self.kubelet = Kubelet(self.api, release)
        self.kubelet.start()
        self.addCleanup(self.kubelet.stop)

    def follow(self, heading: str, index: int = 0) -> None:
        script = block("kubernetes.md", heading, index).replace("registry.example.com", "localhost")
        for line in script.replace("\\\n", "").splitlines():
            if found := re.fullmatch(r"kubectl exec (\S+) -- (.*)", line):
                self.kubelet.pods[found[1]].container.sh(found[2])
            else:
                run("bash", "-ec", line, cwd=self.home)

    def until_ready(self, pods: int, starts: int) -> None:
        def is_done() -> bool:
            self.assertTrue(self.kubelet.is_alive())
            return [pod.is_ready for pod in list(self.kubelet.pods.values())] == pods * [True]

        until(f"{pods} pods are ready", is_done)
        self.assertEqual(self.kubelet.starts, starts)

    def test_api_server_accepts_all_variants(self) -> None:
        variants = [
            [ANONYMOUS, "--set=replicas=1,controllers=1,antiAffinity.required=false,storage.className=fast,podAnnotations.a=1"],
            [SECURED, "--set=external.host=example.com,external.type=NodePort,replicas=7,controllers=5"],
            [SECURED, "--set=external.host=k{n}.example.com,external.annotations.a=k{n},image.pullSecrets[0].name=a"],
            [SECURED, "--set=env[0].name=A,env[0].value=b,secretFiles={keytab,bucket}"],
        ]
        for options in variants:
            run("helm", "lint", "--strict", self.chart, IMAGE, *options)
            rendered = run("helm", "template", "variant", self.chart, IMAGE, *options)
            printed = run(*"kubectl create --dry-run=server --validate=strict -f -".split(), input=rendered)
            self.assertIn("poddisruptionbudget.policy/variant created", printed)

    def test_unsafe_values_are_refused(self) -> None:
        for message, options in [
            ("set either", []),
            ("set either", [ANONYMOUS, SECURED]),
            ("needs TLS", [ANONYMOUS, "--set=external.host=k{n}"]),
            ("own load balancer", [SECURED, "--set=external.host=k"]),
            ("no value external.port", [SECURED, "--set=external.port=1"]),
            ("in quotes", [ANONYMOUS, '--set-json=config={"log.retention.ms": 9223372036854775807}']),
            ("at most replicas", [ANONYMOUS, "--set=replicas=2"]),
        ]:
            self.assertRaisesRegex(AssertionError, message, run, "helm", "template", self.chart, IMAGE, *options)

    def test_single_anonymous_node_has_its_config_and_metrics(self) -> None:
        self.run_pods("lab")
        values = "{replicas: 1, controllers: 1, config: {log.retention.ms: 86400000000, auto.create.topics.enable: false}}"
        run("helm", "install", "lab", self.chart, IMAGE, ANONYMOUS, "-f", "-", input=values)
        self.until_ready(1, starts=1)
        node = self.kubelet.pods["lab-0"].container
        self.assertEqual(node.sh("klog topics create t >&2; echo a | klog produce t; klog consume t -g g -o earliest -e"), "a\n")
        configs = node.sh("klog cluster configs --node 0 --format plain")
        self.assertIn("log.retention.ms\t86400000000", configs)
        self.assertIn("auto.create.topics.enable\tfalse", configs)
        self.assertIn("process_open_fds", node.sh("wget -O- http://lab-0:9644/metrics"))
        self.assertRaisesRegex(AssertionError, "cannot change", run, "helm", "upgrade", "lab", self.chart, IMAGE, ANONYMOUS)

    def test_cluster_keeps_all_records_through_its_operations(self) -> None:
        self.run_pods("klog")
        self.follow("The secrets")
        self.follow("Install")
        self.until_ready(3, starts=3)
        self.follow("Clients outside of Kubernetes")
        self.until_ready(3, starts=6)
        self.assert_metrics_need_the_token()

        os.chown(self.home / "admin-password", 1000, 1000)
        client = Container(self.kubelet.network, ["client"], ["sleep", "inf"], mounts={"/home/appuser": self.home})
        self.addCleanup(client.kill)
        login = "-X security.protocol=SASL_SSL -X ssl.ca.location=ca.crt -X sasl.mechanism=PLAIN"
        login += " -X sasl.username=admin -X sasl.password=$(cat admin-password)"
        inside, outside = f"-b klog-0.klog-nodes.default.svc:9092 {login}", f"-b klog-0.kafka.example.com:9094 {login}"
        self.assertRaisesRegex(AssertionError, "wrong user name", client.sh, f"klog topics list {outside}x")
        client.sh(f"klog topics create events -p 8 {inside}; echo -1 | klog produce events {inside}")
        client.sh(f"klog consume events -g readers -o earliest -e {inside}")
        load = Load(client.inside(f"klog produce events --partitioner round-robin {outside}"))
        load.start()

        self.follow("Restart and upgrade")
        self.until_ready(3, starts=9)
        self.follow("Replace a volume")
        self.follow("Replace a volume", 1)
        self.until_ready(3, starts=10)
        self.assertEqual(len(self.kubelet.claims), 4)
        # The second round brings a removed node's number back.
        for starts in [11, 12]:
            self.follow("Grow")
            self.until_ready(4, starts)
            self.assertIn("events-", self.kubelet.pods["klog-3"].container.sh("ls /var/lib/kafka/data/klog"))
            self.follow("Shrink")
            self.follow("Shrink", 1)
            self.until_ready(3, starts)
        self.assert_one_eviction_at_a_time()
        self.until_ready(3, starts=13)

        count = load.finish()
        run(*"kubectl delete pod klog-0 klog-1 klog-2".split())
        until("all pods start again, at new addresses", lambda: self.kubelet.starts == 16)
        self.until_ready(3, starts=16)
        read = sorted(map(int, client.sh(f"klog consume events -g readers -e {inside}").split()))
        self.assertTrue(count > 0 and read == list(range(count)), f"{count} written, {len(read)} read")
        self.assertNotIn("klog-3", client.sh(f"klog cluster --wait {inside}; klog cluster scrub {inside}"))
        self.assertEqual(client.sh(f"klog cluster quorum --format json {inside}").count('"role":"voter"'), 2)
        print(f"{count} records", end=" ", flush=True)

    def assert_metrics_need_the_token(self) -> None:
        node, token = self.kubelet.pods["klog-0"].container, (self.home / "metrics-token").read_text().strip()
        connect = node.beside(*"openssl s_client -quiet -ignore_unexpected_eof -connect 127.0.0.1:9644".split())
        for given, status in [(token, "200"), ("wrong", "401")]:
            request = f"GET /metrics HTTP/1.1\r\nHost: klog\r\nAuthorization: Bearer {given}\r\n\r\n"
            self.assertEqual(run(*connect, input=request).split()[1], status)

    def assert_one_eviction_at_a_time(self) -> None:
        def evict(name: str) -> None:
            self.api.call(f"pods/{name}/eviction", "POST", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})

        budget, starts = "kubectl get pdb klog -o json".split(), self.kubelet.starts
        until("the budget allows an eviction", lambda: json.loads(run(*budget))["status"]["disruptionsAllowed"])
        evict("klog-1")
        self.assertRaisesRegex(OSError, "429", evict, "klog-2")
        until("the evicted pod starts again", lambda: self.kubelet.starts > starts)
