"""The archive and the Debian package in a minimal Debian, with the manual's commands."""

import os
import shutil
import unittest
from pathlib import Path

from containers import TOP, WORK, block, directory, run


class Files(unittest.TestCase):
    def install(self, heading: str, user: str) -> Path:
        root = directory("debian")
        self.addCleanup(shutil.rmtree, root)
        run("tar", "-xf", Path(os.environ["PEERS"]) / "debian.tar", "-C", root)
        run("cp", "-l", *(WORK / "dist").iterdir(), root)
        shutil.copy(TOP / "tests/packaging/round-trip", root)
        enter = ["unshare", f"--root={root}", "--pid", "--fork", "--mount"]
        commands = block("install.md", heading).replace("sudo ", "")
        commands = commands.replace("amd64", run("dpkg", "--print-architecture").strip())
        trip = f"mount -t proc proc /proc; setpriv --reuid={user} --regid=nogroup --clear-groups /round-trip"
        printed = run(*enter, "sh", "-ec", commands + trip, env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin"})
        self.assertIn("all records are back", printed)
        return root

    def test_archive_runs_in_a_minimal_debian(self) -> None:
        root = self.install("The archive", "nobody")
        for file in ["man/man1/klog-serve.1", "zsh/site-functions/_klog", "doc/klog/LICENSE"]:
            self.assertTrue((root / "usr/local/share" / file).is_file(), file)

    def test_package_runs_in_a_minimal_debian(self) -> None:
        root = self.install("The Debian package", "klog")
        self.assertEqual(run("chroot", root, "dpkg", "--verify", "klog"), "")

    def test_checksums_cover_all_files(self) -> None:
        self.assertEqual(run("sha256sum", "--check", "SHA256SUMS", cwd=WORK / "dist").count(": OK"), 4)

    def test_workflow_passes_actionlint(self) -> None:
        self.assertEqual(run("actionlint", TOP / ".github/workflows/release.yml"), "")
