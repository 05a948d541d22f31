"""Clients on the nodes of a cluster, and what they notice of a lasting fault."""
import contextlib
import os
import random
import threading
import time

from lib import ledger
from lib.waiting import wait_until
from loads import LARGE

SERVED_SECONDS = 20  # after the fault has begun
LEADERS_MAX, CONFIGURATIONS_MAX = 6, 20
ACCOUNTS = 6
LIMIT = 90.0

# The duration of a fault that is observed, in seconds. It exceeds that of a verdict, and the 30 s
# after which the placer moves a new leader.
DURATION = int(os.environ.get("TIDEMARK_FAULT_SECONDS", 50))


class Repeating(threading.Thread):
    """Calls `step` until end(), which raises its first error."""

    def __init__(self, step, pause):
        super().__init__(daemon=True)
        self.step, self.pause, self.ending, self.error = step, pause, threading.Event(), None
        self.spans = []  # when each call began and ended
        self.start()

    def run(self):
        try:
            while not self.ending.wait(self.pause):
                began = time.monotonic()
                self.step()
                self.spans.append((began, time.monotonic()))
        except Exception as e:  # end() raises it
            self.error = e

    def end(self):
        self.ending.set()
        self.join()
        if self.error:
            raise self.error


class Observed:
    """Has a client on every node for each of several partitions, and watches /serving and the
    configurations. Leaving the `with` block compares the accounts with every acknowledged
    change."""

    def __init__(self, cluster, nodes=None):
        self.cluster, self.nodes = cluster, nodes or cluster.ids()
        self.ledger = ledger.Ledger(cluster, ACCOUNTS)
        self.ledger.check(random.Random(1))
        self.first = self.last = self.configurations()
        self.leader_changes = dict.fromkeys(self.first, 0)
        self.clients = [self.client(node, box, seed) for node in self.nodes
                        for seed, box in enumerate(self.ledger.boxes.values())]
        self.watcher = Repeating(self.watch, 0.3)

    def client(self, node, box, seed):
        c, rng = self.cluster.connect(node, box.account, timeout=LIMIT), random.Random(seed)
        return Repeating(lambda: box.round(c, LARGE if rng.random() < 0.05 else 3000), 0.5)

    def configurations(self):
        said = self.cluster.admin(self.nodes[-1]).checked("GET", "/cluster")
        return {p["id"]: p for p in said["partitions"] + said.get("elsewhere", [])}

    def watch(self):
        for node in self.nodes:
            for path in "/serving", "/readyz":
                status, body, _ = self.cluster.admin(node).request("GET", path)
                assert status == 200 or b"has stalled" in body, (node, path, body)
        now = self.configurations()
        for i, p in now.items():
            self.leader_changes[i] += p["leader"] != self.last[i]["leader"]
        self.last = now

    def wait_served(self, limit=LIMIT):
        """Waits until every client has completed a round that it began after this call."""
        now = time.monotonic()
        wait_until(lambda: all(c.error or (c.spans and c.spans[-1][0] > now)
                               for c in self.clients), limit)

    def most_configurations(self):
        return max(p["version"] - self.first[i]["version"] for i, p in self.last.items())

    def longest_round(self, since):
        return max(ended - began for c in self.clients for began, ended in c.spans
                   if ended > since)

    def __enter__(self):
        self.wait_served()
        return self

    def __exit__(self, failure, *_):
        self.watcher.ending.set()
        self.watcher.join()
        if self.cluster.net:
            self.cluster.net.mend()
        with contextlib.ExitStack() as stack:
            for thread in (self.watcher, *self.clients):
                thread.ending.set()
                stack.callback(thread.join if failure else thread.end)
        if not failure:
            self.ledger.check(random.Random(2))
