"""Runs ops/verify against all nodes of a cluster that has JMAP, while faults occur."""
import os
import re
import subprocess
import time

from lib import clients
from lib.server import ROOT

VERDICT_LIMIT = 240.0  # seconds until it has its verdict, in addition to the time that it ran
PREPARE_LIMIT = 60.0   # seconds until its clients race
GUESTS = ["ann", "bob"]  # demo shares its mailboxes with them
JMAP_USER = "joe"


class Checker:
    def __init__(self, cluster):
        self.cluster, self.process = cluster, None
        self.history, self.log = (os.path.join(cluster.dir, n) for n in ("history", "verify.log"))

    def start(self, seconds, seed, *options):
        c = self.cluster
        servers, jmap = ([c.nodes[n][service + "s" * bool(c.net)] for n in c.ids()]
                         for service in ("imap", "jmap"))
        self.endpoints = dict(zip(servers + jmap, c.ids() * 2))
        for name in GUESTS + [JMAP_USER]:
            c.admin(c.ids()[0]).add(name, "demo")
        self.seconds, self.end = seconds, time.monotonic() + seconds
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [os.path.join(ROOT, "ops", "verify"), "--server", *servers, "--user", "demo",
                 "--jmap", *jmap, "--jmap-user", JMAP_USER, "--guests", *GUESTS, "--strict",
                 "--seconds", str(seconds), "--seed", str(seed), "--history", self.history,
                 *options] + ["--insecure"] * bool(c.net),
                env=dict(os.environ, IMAP_PASSWORD="demo"), stdout=subprocess.PIPE, stderr=log,
                text=True)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def wait_for_clients(self):
        """It prepares what they need through one connection, and gives up if that breaks."""
        end = time.monotonic() + PREPARE_LIMIT
        while self.is_running() and not self.clients_race():
            assert time.monotonic() < end, \
                "the checker reported no operations within %d s" % PREPARE_LIMIT
            time.sleep(0.2)

    def clients_race(self):
        with open(self.log) as f:
            return re.search(r"^ops/verify: +\d+ operations", f.read(), re.M) is not None

    def check_verdict(self):
        left = max(self.end - time.monotonic(), 0)
        try:
            output, _ = self.process.communicate(timeout=left + VERDICT_LIMIT + self.seconds)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError("the checker has no verdict") from None
        assert self.process.returncode == 0, \
            "the checker: %s" % output.strip().rpartition("\n")[2][:4000]

    def read_clients(self, faults, **options):
        return clients.read(self.history, self.endpoints, faults.excused, bool(faults.damaged),
                            **options)

    @staticmethod
    def check_clients(told):
        """Those of nodes that no fault has hit must have seen pauses, but no errors."""
        assert not told.errors, "%d clients of nodes that lived were told: %s" % (
            len(told.errors), "\n".join(told.errors[:5]))

    def reset_accounts(self):
        """Prepares another start(), and deletes what the last run has left."""
        admin = self.cluster.admin(self.cluster.ids()[0])
        for name in GUESTS + [JMAP_USER, "demo"]:
            admin.delete(name)
        admin.add("demo", "demo")

    def kill(self):
        if self.is_running():
            self.process.kill()
            self.process.wait()
