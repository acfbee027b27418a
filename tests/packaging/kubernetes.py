"""Kubernetes' own API server and controllers, and a stand-in for the kubelet."""

import base64
import json
import os
import re
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request
from dataclasses import dataclass
from pathlib import Path

from containers import Container, Network, directory, image, run, until

SERVER = "https://127.0.0.1:6443"


class ControlPlane:
    def __init__(self) -> None:
        self.home, self.processes = directory("kubernetes"), []
        (self.home / "tokens").write_text("test,admin,1,system:masters\n")
        certificate = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out crt -subj /CN=api -addext subjectAltName=IP:127.0.0.1"
        run(*certificate.split(), cwd=self.home)
        self.tls = ssl.create_default_context(cafile=self.home / "crt")
        run("kubectl", "config", "set-cluster", "test", "--server", SERVER, "--certificate-authority", self.home / "crt")
        run(*"kubectl config set-credentials test --token test".split())
        run(*"kubectl config set-context test --cluster test --user test".split())
        run(*"kubectl config use-context test".split())
        self.start("etcd")
        self.start(
            "kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1"
            " --endpoint-reconciler-type none --tls-cert-file crt --tls-private-key-file key --token-auth-file tokens"
            " --service-account-key-file key --service-account-signing-key-file key --service-account-issuer test"
        )
        label = "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted"
        until("the API server answers", lambda: subprocess.run(label.split(), capture_output=True).returncode == 0, 2)
        self.start(
            "kube-controller-manager --kubeconfig ../.kube/config --leader-elect=false --secure-port 0"
            " --controllers statefulset,disruption,serviceaccount,pvc-protection"
        )

    def start(self, line: str) -> None:
        with (self.home / f"{line.split()[0]}.log").open("w") as log:
            self.processes.append(subprocess.Popen(line.split(), cwd=self.home, stdout=log, stderr=log))

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def call(self, path: str, method: str = "GET", body: dict | None = None) -> dict:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": "Bearer test", "Content-Type": kind}
        data = json.dumps(body).encode() if body else None
        request = urllib.request.Request(f"{SERVER}/api/v1/namespaces/default/{path}", data, headers, method=method)
        with urllib.request.urlopen(request, context=self.tls) as response:
            return json.load(response)


@dataclass
class Pod:
    container: Container
    is_ready: bool = False
    next_probe: float = 0
    failed_probes: int = 0


class Kubelet(threading.Thread):
    """Runs the pods of a release as their specs say. Each new pod gets a new address. A container that ends is a fault."""

    def __init__(self, api: ControlPlane, release: str) -> None:
        super().__init__(daemon=True)
        self.api, self.release, self.network = api, release, Network()
        self.pods: dict[str, Pod] = {}
        self.claims: dict[str, Path] = {}
        self.starts = 0
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(0.5):
            for pod in self.api.call(f"pods?labelSelector=app.kubernetes.io/instance={self.release}")["items"]:
                try:
                    self.reconcile(pod)
                except urllib.error.HTTPError as error:
                    # The pod has changed since the list, or its claim does not exist yet.
                    assert error.code in (404, 409), error.read()

    def stop(self) -> None:
        self.stopping.set()
        self.join()
        for pod in self.pods.values():
            pod.container.kill()

    def reconcile(self, pod: dict) -> None:
        name, spec = pod["metadata"]["name"], pod["spec"]
        if "deletionTimestamp" in pod["metadata"]:
            if running := self.pods.pop(name, None):
                assert running.container.stop() == 0, running.container.log.read_text()
            self.api.call(f"pods/{name}?gracePeriodSeconds=0", "DELETE")
        elif "nodeName" not in spec:
            claims = [self.claim(it) for it in spec["volumes"] if "persistentVolumeClaim" in it]
            if all("deletionTimestamp" not in claim for claim in claims):
                self.api.call(f"pods/{name}/binding", "POST", {"metadata": {"name": name}, "target": {"name": name}})
        elif name not in self.pods:
            self.pods[name] = Pod(self.launch(name, spec))
            self.starts += 1
        elif time.monotonic() >= self.pods[name].next_probe:
            self.probe(self.pods[name], spec["containers"][0])
            ready = {"type": "Ready", "status": str(self.pods[name].is_ready)}
            self.api.call(f"pods/{name}/status", "PATCH", {"status": {"phase": "Running", "conditions": [ready]}})

    def launch(self, name: str, spec: dict) -> Container:
        (container,) = spec["containers"]
        assert container["image"] == image()[0]
        env: dict[str, str] = {}
        for variable in container["env"]:
            value = variable.get("value") or {"metadata.name": name}[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            env[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda found: env[found[1]], value)
        volumes = {it["name"]: self.volume(it, spec["securityContext"]["fsGroup"]) for it in spec["volumes"]}
        mounts = {it["mountPath"]: volumes[it["name"]] for it in container["volumeMounts"]}
        assert self.api.call(f"services/{spec['subdomain']}")["spec"]["publishNotReadyAddresses"]
        # The last name stands for the pod's load balancer.
        names = [name, f"{name}.{spec['subdomain']}.default.svc", f"{name}.kafka.example.com"]
        return Container(self.network, names, container["command"], env, mounts, container["securityContext"]["readOnlyRootFilesystem"])

    def claim(self, volume: dict) -> dict:
        return self.api.call(f"persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")["metadata"]

    def volume(self, volume: dict, group: int) -> Path:
        path = directory("volume")
        if "persistentVolumeClaim" in volume:
            (path / "lost+found").mkdir(0o700)
            return self.claims.setdefault(self.claim(volume)["uid"], path)
        if source := volume.get("configMap"):
            for name, text in self.api.call(f"configmaps/{source['name']}")["data"].items():
                (path / name).write_text(text)
        elif source := volume.get("secret"):
            for name, text in self.api.call(f"secrets/{source['secretName']}")["data"].items():
                (path / name).write_bytes(base64.b64decode(text))
        for file in path.iterdir():
            file.chmod(source["defaultMode"])
            os.chown(file, 0, group)
        return path

    def probe(self, pod: Pod, spec: dict) -> None:
        def passes(probe: dict, *command: str) -> bool:
            limited = pod.container.beside("timeout", str(probe["timeoutSeconds"]), *command)
            return subprocess.run(limited, capture_output=True).returncode == 0

        assert pod.container.process.poll() is None, pod.container.log.read_text()
        ports = {port["name"]: str(port["containerPort"]) for port in spec["ports"]}
        ready, live = spec["readinessProbe"], spec["livenessProbe"]
        url = f"http://127.0.0.1:{ports[ready['httpGet']['port']]}{ready['httpGet']['path']}"
        pod.is_ready = passes(ready, "busybox", "wget", "-O-", url)
        is_alive = passes(live, "nc.openbsd", "-z", "127.0.0.1", ports[live["tcpSocket"]["port"]])
        pod.failed_probes = 0 if is_alive else pod.failed_probes + 1
        assert pod.failed_probes < live["failureThreshold"], pod.container.log.read_text()
        pod.next_probe = time.monotonic() + ready["periodSeconds"]
