"""packing.py: a server whose stores the test configures, and what nodes report about packing."""
import os
import random
import signal

from lib import imapc
from lib.bitflips import append_all, random_mail
from lib.cold_commands import node_reports
from lib.cold_stores import cold_section
from lib.server import Server
from lib.waiting import wait_until

HEARTBEAT_BYTES = 24
DAILY = {"min-age": 0, "min-size": 0}
FAST = DAILY | {"round": "100ms"}
ROUNDS = DAILY | {"round": "500ms"}


class Node(Server):
    """A server with one partition, which collects deleted bodies within seconds."""

    def __init__(self):
        super().__init__(args=("--collect-after", "1"), extra="partitions: 1\n")

    def start_with_account(self):
        self.start().admin.add("joe", "password")
        return self

    def connect(self):
        c = imapc.Client(self.host, self.ports["imap"])
        c.login("joe", "password")
        return c

    def configure(self, stores, **options):
        """Takes the arguments of cold_section(), and reloads a running server."""
        section = cold_section(stores, **{"test": FAST, "cache": 0} | options)
        self.extra = "partitions: 1\n" + section
        self.write_config()
        if self.running():
            self.logs.clear()
            self.signal(signal.SIGHUP)
            wait_until(lambda: 'msg="reloaded"' in "".join(self.logs) or not self.running())


def total(admin, key):
    """Adds up a number over all nodes, or over their stores."""
    return sum(n[key] if key in n else sum(s[key] for s in n["stores"])
               for n in node_reports(admin))


def reasons(admin, key):
    return "\n".join(r["reason"] for n in node_reports(admin) for r in n[key])


def packs(mock):
    """Returns the names of the objects that are not heartbeats."""
    return {name for name, data in mock.objects.copy().items() if len(data) > HEARTBEAT_BYTES}


def wait_rounds(mock, count):
    """Waits for so many listings, of which each round of each partition makes one."""
    target = mock.requests["LIST"] + count
    wait_until(lambda: mock.requests["LIST"] >= target)


def reload_with(server, section):
    server.extra = "partitions: 2\n" + section
    server.write_config()
    server.logs.clear()
    server.signal(signal.SIGHUP)
    server.wait_log('msg="reloaded"')


def store_mails(node, *sizes):
    mails = [random_mail(random, size) for size in sizes]
    append_all(node.connect(), mails)
    return mails


def set_section(cluster, node, section):
    """Replaces the node's `cold:` section, and reloads it."""
    path = os.path.join(cluster.dir, "node%d" % node, "tidemarkd.yaml")
    with open(path) as f:
        lines = [line for line in f if not line.startswith("cold:")]
    with open(path, "w") as f:
        f.writelines([*lines, section])
    reloads = cluster.log(node).count('msg="reloaded"')
    cluster.signal(node, signal.SIGHUP)
    cluster.wait_for_log(node, lambda log: log.count('msg="reloaded"') > reloads)
