"""Containers without an engine: a root directory, namespaces, and a private network with names."""

import functools
import itertools
import json
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
WORK = Path(os.environ["WORK"])
PATIENCE = 300
NUMBERS = itertools.count(1)


def run(*command: object, **options) -> str:
    done = subprocess.run([*map(str, command)], capture_output=True, text=True, timeout=PATIENCE, **options)
    assert done.returncode == 0, f"{command}: exit code {done.returncode}\n{done.stdout[-2000:]}{done.stderr}"
    return done.stdout


def until(what: str, condition: Callable, pause: float = 0.2):
    end = time.monotonic() + PATIENCE
    while not (value := condition()):
        assert time.monotonic() < end, f"not within {PATIENCE} s: {what}"
        time.sleep(pause)
    return value


def released(pattern: str) -> Path:
    (path,) = (WORK / "dist").glob(pattern)
    return path


def block(page: str, heading: str, index: int = 0) -> str:
    """A block of code after a heading of the manual."""
    section = (TOP / "docs" / page).read_text().split(f"# {heading}\n")[1]
    return section.split("```")[1 + 2 * index].split("\n", 1)[1]


def directory(name: str) -> Path:
    """A new directory that the image's user can write."""
    path = WORK / f"{name}.{next(NUMBERS)}"
    path.mkdir()
    os.chown(path, 1000, 1000)
    return path


@functools.cache
def image() -> tuple[str, Path, dict]:
    """The image's name, and its root and process as umoci unpacks them."""
    layout, bundle = directory("layout"), WORK / "bundle"
    run("tar", "-xf", released("*.oci.tar"), "-C", layout)
    name = run("umoci", "list", "--layout", layout).strip()
    run("umoci", "unpack", "--image", f"{layout}:{name}", bundle)
    return name, bundle / "rootfs", json.loads((bundle / "config.json").read_text())["process"]


class Network:
    """A bridge in a namespace of its own. One file /etc/hosts stands for DNS."""

    def __init__(self) -> None:
        self.name = f"bridge{next(NUMBERS)}"
        self.hosts = WORK / f"{self.name}.hosts"
        self.hosts.touch()
        self.addresses = {"localhost": "127.0.0.1"}
        self.free = itertools.count(1)
        run("ip", "netns", "add", self.name)
        run("ip", "-n", self.name, "link", "add", "switch", "up", "type", "bridge")

    def attach(self, names: list[str]) -> str:
        """Returns a namespace with a new address for these names."""
        space, address = f"host{next(NUMBERS)}", f"192.0.2.{next(self.free)}"
        run("ip", "netns", "add", space)
        run("ip", "-n", self.name, *f"link add {space} up master switch type veth peer eth0 netns {space}".split())
        run("ip", "-n", space, "-batch", "-", input=f"addr add {address}/24 dev eth0\nlink set eth0 up\nlink set lo up\n")
        self.addresses |= dict.fromkeys(names, address)
        with self.hosts.open("r+") as hosts:
            hosts.write("".join(f"{address:15} {name}\n" for name, address in self.addresses.items()))
        return space


class Container:
    """The image's command as process 1, with the image's user. The first name is the host name."""

    def __init__(
        self,
        network: Network,
        names: list[str],
        command: list[str] | None = None,
        env: dict[str, str] | None = None,
        mounts: dict[str, Path] | None = None,
        read_only: bool = False,
    ) -> None:
        _, files, process = image()
        home = directory(names[0])
        self.root, self.log, self.space = home / "root", home / "log", network.attach(names)
        run("cp", "-al", files, self.root)
        steps = [["hostname", names[0]], ["mount", "--bind", self.root, self.root]]
        devices = {path: Path(path) for path in ["/proc", "/dev/null", "/dev/urandom"]}
        for path, source in {**devices, "/etc/hosts": network.hosts, **(mounts or {})}.items():
            target = self.root / path[1:]
            target.parent.mkdir(parents=True, exist_ok=True)
            target.mkdir(exist_ok=True) if source.is_dir() else target.touch()
            steps.append(["mount", "--bind", source, target])
        if read_only:
            steps.append(["mount", "-o", "remount,bind,ro", self.root])
        user, variables = process["user"], [f"{name}={value}" for name, value in (env or {}).items()]
        self.enter = ["unshare", f"--root={self.root}", f"--wd={process['cwd']}", f"-S{user['uid']}", f"-G{user['gid']}"]
        self.enter += ["/usr/bin/env", "-i", *process["env"], *variables]
        steps += [["touch", home / "mounted"], ["exec", *self.enter, *(command or process["args"])]]
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        isolated = ["unshare", "--uts", "--pid", "--mount-proc", "--fork", "sh", "-ec", script]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(self.beside(*isolated), stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        until("the container has its mounts", (home / "mounted").exists, 0.01)
        self.pid = int(run("pgrep", "-P", self.process.pid))

    def beside(self, *command: str) -> list[str]:
        """A program of this machine in the container's network."""
        return ["nsenter", f"--net=/run/netns/{self.space}", *command]

    def inside(self, script: str) -> list[str]:
        return ["nsenter", f"--target={self.pid}", "--net", "--mount", "--uts", "--pid", *self.enter, "sh", "-ec", script]

    def sh(self, script: str, **options) -> str:
        return run(*self.inside(script), **options)

    def until_logged(self, text: str) -> None:
        until(f"{self.log} has {text}", lambda: text in self.log.read_text() or self.process.poll() is not None, 0.01)
        assert text in self.log.read_text(), self.log.read_text()

    def stop(self, how: int = signal.SIGTERM) -> int:
        """Also takes the container's address off the network. Returns the exit code."""
        if self.process.poll() is None:
            os.kill(self.pid, how)
        code = self.process.wait(PATIENCE)
        run("ip", "-n", self.space, "link", "set", "eth0", "down")
        return code

    def kill(self) -> None:
        self.stop(signal.SIGKILL)
