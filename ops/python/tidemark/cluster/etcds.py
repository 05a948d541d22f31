"""etcds.py: members of etcd as processes of this user, in a folder that holds the certificates, and
a folder for each member: 1, 2, ... with its data, its log, its pid and what it was started with."""
from __future__ import annotations

import os
import shutil
from collections.abc import Iterable

from tidemark import certificates, programs
from tidemark.cluster.net import LOOPBACK, Net
from tidemark.cluster.processes import Processes
from tidemark.etcd import Etcd, Silent
from tidemark.etcd_arguments import arguments
from tidemark.machine import read
from tidemark.messages import Trouble
from tidemark.process import Process, show_end
from tidemark.waiting import wait_for

ANSWER_SECONDS = 2.0
READY_SECONDS = 30
NET_MEMBERS = (1, 2, 3)


class Etcds(Processes):
    """Thread: any."""
    kind, stop_seconds = "etcd", 20

    def __init__(self, folder: str, net: Net = LOOPBACK) -> None:
        self.folder, self.net = folder, net

    def place(self, member: int, name: str) -> str:
        return os.path.join(self.folder, str(member), name)

    # ---- files ----

    def urls(self, base: int, member: int) -> tuple[str, str]:
        """Of clients, and of its peers."""
        host, port = self.net.host("etcd", member), base + 2 * (member - 1)
        return "https://%s:%d" % (host, port), "https://%s:%d" % (host, port + 1)

    def hosts(self) -> list[str]:
        """That certificates name."""
        more = [self.net.host("etcd", m) for m in NET_MEMBERS] if self.net.name else []
        return [*certificates.LOOPBACK, *more]

    def set_up(self, base: int, members: int, token: str, more: Iterable[str] = ()) -> None:
        """Certificates, and what each member is started with. Ports are from `base` on; `token` is
        the cluster's uuid, `more` are options of etcd. Nothing is started."""
        certificates.make_missing(self.folder, self.hosts())
        peers = ",".join("etcd%d=%s" % (m, self.urls(base, m)[1]) for m in range(1, members + 1))
        for m in range(1, members + 1):
            urls = self.urls(base, m)
            os.makedirs(os.path.join(self.folder, str(m)), exist_ok=True)
            words = arguments(self.folder, "etcd%d" % m, self.place(m, "data"), urls, peers, token)
            for name, lines in (("client", [urls[0]]), ("arguments", [*words, *more])):
                with open(self.place(m, name), "w", encoding="utf-8") as f:
                    f.write("\n".join(lines) + "\n")

    def url(self, member: int) -> str:
        return read(self.place(member, "client"))

    def put_aside(self, member: int) -> None:
        """What it knew."""
        data = self.place(member, "data")
        shutil.rmtree(data + ".lost", ignore_errors=True)
        if os.path.isdir(data):
            os.rename(data, data + ".lost")

    # ---- processes ----

    def process(self, member: int) -> Process:
        return Process(self.place(member, "pid"), self.place(member, "data"))

    def start(self, member: int) -> None:
        """With an empty environment: etcd takes options from there, and fails on what it does not
        know. ready() says when it answers."""
        process = self.process(member)
        if process.is_gone():
            command = [programs.etcd("etcd"), *read(self.place(member, "arguments")).split("\n")]
            with open(self.place(member, "log"), "ab") as log:
                started = process.start(self.net.inside("etcd%d" % member) + command, log, {})
            started.returncode = 0  # it is not waited for

    def answers(self, member: int) -> bool:
        """Most members are there. (/health says so too early and too late.)"""
        try:
            return Etcd([self.url(member)], self.folder, ANSWER_SECONDS).is_there()
        except Silent:
            return False

    def ready(self, member: int) -> None:
        if not wait_for(READY_SECONDS, lambda: self.answers(member)):
            show_end(self.place(member, "log"))
            raise Trouble("etcd member %d in %s is not responding" % (member, self.folder))
