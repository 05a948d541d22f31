"""nodes.py: the nodes of a cluster as processes of this user. See place.py for their folders."""
from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys

from tidemark.cluster.net import Net
from tidemark.cluster.processes import Processes
from tidemark.cores import allowed_cores
from tidemark.machine import read
from tidemark.messages import Trouble, command_of, say
from tidemark.process import Process

SHOWN_LINES, SHOWN_ERRORS = 5, 3


class Nodes(Processes):
    kind, stop_seconds = "node", 60

    def __init__(self, place: str, net: Net) -> None:
        self.place, self.net = place, net

    def folder(self, node: int) -> str:
        return os.path.join(self.place, "node%d" % node)

    def file(self, node: int, name: str) -> str:
        return os.path.join(self.folder(node), name)

    def all_ids(self) -> list[int]:
        """Those that were removed as well."""
        found = (re.fullmatch("node([0-9]+)", name) for name in os.listdir(self.place))
        return sorted(int(m.group(1)) for m in found if m and os.path.isdir(
            os.path.join(self.place, m.group())))

    def ids(self) -> list[int]:
        return [n for n in self.all_ids() if not os.path.exists(self.file(n, "removed"))]

    # ---- processes ----

    def process(self, node: int) -> Process:
        return Process(self.file(node, "pid"), self.file(node, "tidemarkd.yaml"))

    def command(self, binary: str, node: int) -> list[str]:
        return [*self.net.inside("node%d" % node), binary, "--config",
                self.file(node, "tidemarkd.yaml")]

    def loops(self) -> int:
        """The nodes share the cores of this machine; one that had all to itself would start a loop
        for each."""
        return max(allowed_cores() // max(len(self.all_ids()), 1), 1)

    def start(self, node: int, binary: str) -> None:
        process = self.process(node)
        if process.runs():
            return
        options = os.environ.get("TIDEMARK_ARGS", "").split()
        log = self.file(node, "log")
        with open(log, "ab") as f:
            with open(log + ".read", "w", encoding="ascii") as read_so_far:
                print(f.tell(), file=read_so_far)  # what follows is of this run
            command = [*self.command(binary, node), "--loops", str(self.loops()), *options]
            advice = "%s {verb} --dir %s" % (command_of("cluster"), shlex.quote(self.place))
            env = dict(os.environ, TIDEMARK_CLUSTER_COMMAND=advice)  # for the web console
            process.start(command, f, env).returncode = 0  # it is not waited for

    def run_once(self, node: int, binary: str, *options: str) -> None:
        """tidemarkd does one thing and ends."""
        log = self.file(node, "log")
        with open(log, "ab") as f:
            done = subprocess.run([*self.command(binary, node), *options], stdin=subprocess.DEVNULL,
                                  stdout=f, stderr=f, check=False)
        if done.returncode != 0:
            print("\n".join(self.last_lines(node, SHOWN_LINES)), file=sys.stderr)
            raise Trouble("tidemarkd %s failed; its log is %s" % (options[0], log))

    def forget(self, node: int) -> None:
        """It never was one."""
        shutil.rmtree(self.folder(node))

    # ---- logs ----

    def last_lines(self, node: int, count: int) -> list[str]:
        with open(self.file(node, "log"), encoding="utf-8", errors="replace") as f:
            return f.read().splitlines()[-count:]

    def complain(self, node: int) -> None:
        """Its errors since it was started, or, if there are none, what it said last."""
        with open(self.file(node, "log"), "rb") as f:
            f.seek(int(read(self.file(node, "log.read")) or 0))
            said = f.read().decode(errors="replace").splitlines()
        said = [line for line in said if " level=error " in line][-SHOWN_ERRORS:] or \
            self.last_lines(node, SHOWN_LINES)
        print("\n".join(said), file=sys.stderr)
        if any("there is no node here" in line or "data directory was copied" in line
               for line in said):
            say("if the node's data is lost or is an outdated copy, run `ops/cluster remove --dir "
                "%s --node %d --lost`, then `ops/cluster add`; the other nodes have replicas of "
                "its mail" % (self.place, node))
