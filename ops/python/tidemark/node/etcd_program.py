"""etcd_program.py: this machine's copy of etcd, and which versions of etcd work together.

Debian's package would start an etcd of its own, so the programs are copied out of it. The version
of an etcd cluster is the lowest minor version of its members. It never decreases, and a member may
be at most one minor version ahead of it.
"""
from __future__ import annotations

import filecmp
import os
import re
import subprocess

from tidemark import programs
from tidemark.machine import Machine, install_program
from tidemark.messages import Trouble, say

Version = tuple[int, ...]


def parse_version(text: str) -> Version:
    """Returns an empty version if the text contains none."""
    found = re.search(r"(\d+)\.(\d+)\.(\d+)", text)
    return tuple(map(int, found.groups())) if found else ()


def dotted(version: Version) -> str:
    return ".".join(map(str, version))


def version_of(program: str) -> Version:
    """Returns an empty version if the program is missing or does not run."""
    environment: dict[str, str] = {}
    try:
        return parse_version(subprocess.run([program, "--version"], capture_output=True, text=True,
                                            env=environment, check=False).stdout)
    except OSError:
        return ()


def why_incompatible(version: Version, cluster: Version) -> str:
    """Returns why etcd `version` cannot be a member of the cluster, or an empty string."""
    if not version or not cluster:
        return ""
    if version[:2] < cluster[:2]:
        return ("etcd %s on this machine is too old for the cluster's etcd members, which run %s. "
                "Upgrade this machine to the Debian release of the other machines" %
                (dotted(version), dotted(cluster[:2])))
    if version[:2] > (cluster[0], cluster[1] + 1):
        return ("etcd %s on this machine is too new for the cluster's etcd members, which run %s. "
                "Upgrade all machines one Debian release at a time" %
                (dotted(version), dotted(cluster[:2])))
    return ""


class EtcdProgram:
    def __init__(self, machine: Machine) -> None:
        self.library = machine.library
        self.path = os.path.join(machine.library, "etcd")

    def version(self) -> Version:
        return version_of(self.path)

    def update(self) -> str:
        """Returns the path of the system's current etcd if it should replace the copy, or an empty
        string. An older version never replaces a newer one, whose data it may not read."""
        offered = programs.current_etcd()
        if not offered and not os.path.exists(self.path):
            raise Trouble("etcd is not available; see the error above")
        if not offered:
            say("warning: continuing with the installed etcd")
            return ""
        if os.path.exists(self.path) and filecmp.cmp(offered, self.path, shallow=False):
            return ""
        version = version_of(offered)
        if not version:
            raise Trouble("`%s --version` failed" % offered)
        return offered if version >= self.version() else ""

    def install(self, offered: str) -> None:
        install_program(programs.etcd("etcdctl"), os.path.join(self.library, "etcdctl"))
        install_program(offered, self.path)

    def install_current(self) -> None:
        """For a machine on which no member runs."""
        if offered := self.update():
            self.install(offered)
