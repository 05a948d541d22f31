"""servers.py: the servers that are compared, each in a directory and at ports of its own."""
import http.client
import json
import os
import shutil
import socket
import threading
import time

from .meter import process_cpu_us
from .tool import LOOK, USERS, Failed, measure, script

ADMIN_THREADS = 8
ACCOUNTS = 128      # bench1, bench2, ...
PORTS = 300         # in a row, that all servers together may use
IDLE_CORES = 0.1    # the CPU use of an idle node stays below this
IDLE_WAIT_MAX_SECONDS = 120


def is_free(port):
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


def free_ports(count=PORTS):
    """The first of `count` free ones in a row, below those that the system gives to clients."""
    for first in range(20000, 32000 - count, PORTS):
        if all(is_free(port) for port in range(first, first + count)):
            return first
    raise Failed("cannot find %d consecutive free ports above 20000" % count)


class Peer:
    """Dovecot or Cyrus, by ops/bench.d/peer."""

    def __init__(self, key, label, on_disk, program, port, fsync="optimized", jmap=False):
        self.key, self.label, self.on_disk = key, label, on_disk
        self.program, self.port, self.fsync = program, port, fsync
        self.jmap, self.pid = jmap, None

    def start(self, data, *options):
        self.dir = os.path.join(data, self.key)
        self.pid = script("bench.d/peer", "start", self.program, "--dir", self.dir,
                          "--port", self.port, "--fsync", self.fsync, "--accounts", ACCOUNTS,
                          *["--jmap"] * self.jmap, *options)

    def refresh(self):
        """Nothing to do: each connection is a process of its own."""

    def wait_idle(self) -> bool:
        """These servers do all their work before they reply."""
        return True

    def stop(self):
        script("bench.d/peer", "stop", self.program, "--dir", self.dir)
        shutil.rmtree(self.dir, ignore_errors=True)

    def args(self, account=None):
        return ["--server", "127.0.0.1:%d" % self.port, "--lmtp", "127.0.0.1:%d" % (self.port + 1),
                "--pid", self.pid, "--jmap", "127.0.0.1:%d" % (self.port + 2)] + USERS


def cluster_args(processes):
    """Where the load generator finds the nodes that ops/cluster tells of."""
    args = []
    for node in processes["nodes"]:
        if node["pid"]:
            args += ["--server", node["imap"], "--lmtp", node["lmtp"], "--pid", str(node["pid"])]
            args += ["--jmap", node["jmap"]] if "jmap" in node else []
    return args


class Tidemark:
    """A cluster of one node or more, by ops/cluster; `program`: another than the release build."""

    def __init__(self, key, label, on_disk, nodes, port, accounts=ACCOUNTS, program=None,
                 jmap=False):
        self.key, self.label, self.on_disk = key, label, on_disk
        self.environment = {"TIDEMARKD": program} if program else {}
        self.nodes, self.port, self.jmap = nodes, port, jmap
        self.accounts, self.wanted = 0, accounts
        self.partitions = 256

    def start(self, data):
        self.dir = os.path.join(data, self.key)
        self.run()
        self.have_accounts(self.wanted)

    def run(self):
        self.processes = json.loads(script("cluster", "up", "--dir", self.dir,
                                           "--nodes", self.nodes, "--base-port", self.port,
                                           "--partitions", self.partitions,
                                           *["--jmap"] * self.jmap, **self.environment))

    def refresh(self):
        """Start its processes anew: memory that they have left from before would hide what
        connections take."""
        script("cluster", "down", "--dir", self.dir)
        self.run()

    def wait_idle(self) -> bool:
        """Waits until the nodes have indexed the new mail, which can take much longer than its
        delivery. Returns false if they are still working."""
        pids = [node["pid"] for node in self.processes["nodes"] if node["pid"]]
        deadline = time.monotonic() + IDLE_WAIT_MAX_SECONDS
        while time.monotonic() < deadline:
            try:
                before = {pid: process_cpu_us(pid) for pid in pids}
                time.sleep(LOOK)
                if all(process_cpu_us(pid) - before[pid] < IDLE_CORES * LOOK * 1e6 for pid in pids):
                    return True
            except OSError:  # The next run reports that a node has died.
                return True
        return False

    def have_accounts(self, wanted):
        """bench1 to bench<wanted>, over some connections to the admin port at once."""
        failures = []
        threads = [threading.Thread(target=self.make_accounts, args=(
            range(self.accounts + 1 + i, wanted + 1, ADMIN_THREADS), failures))
            for i in range(ADMIN_THREADS)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        if failures:
            raise Failed("cannot create an account: " + failures[0])
        self.accounts = wanted

    def make_accounts(self, numbers, failures):
        host, port = self.processes["nodes"][0]["admin"].split(":")
        c = http.client.HTTPConnection(host, int(port), timeout=120)
        try:
            for n in numbers:
                c.request("POST", "/accounts", json.dumps({"name": "bench%d" % n,
                                                           "password": "bench"}),
                          {"Content-Type": "application/json"})
                answer = c.getresponse()
                text = answer.read().decode("utf-8", "replace")
                if answer.status >= 300:
                    failures.append(text)
                    return
        except (OSError, http.client.HTTPException) as e:
            failures.append(str(e))
        finally:
            c.close()

    def stop(self):
        script("cluster", "down", "--dir", self.dir)
        shutil.rmtree(self.dir, ignore_errors=True)

    def args(self, account=None):
        """The first client uses the first node. Reads are several times faster on the leader, so
        the leader of that client's `account` comes last."""
        nodes = self.processes["nodes"]
        if account and len(nodes) > 1:
            leader = int(script("cluster", "owner", "--dir", self.dir, "--account", account))
            nodes = sorted(nodes, key=lambda node: node["id"] == leader)
        return cluster_args({"nodes": nodes}) + USERS


def measure_server(server, mode, args, cold=False):
    """`cold`: on a process that did not fill the mailboxes. The memory of connections needs that."""
    if cold or mode == "connections":
        measure(mode, server.args() + args + ["--clients", 1, "--seconds", 0.1])
        server.refresh()
    account = args[args.index("--user") + 1] if "--user" in args else "bench1"
    return dict(measure(mode, server.args(account) + args), cold=cold)


def everybody(jmap=False):
    """`jmap`: those that have it, set up for it."""
    port = free_ports()
    dovecots = [
        Peer("dovecot", "Dovecot, mail_fsync=optimized (its default)",
             "new messages, but not flag changes", "dovecot", port + 200),
        Peer("dovecot-always", "Dovecot, mail_fsync=always", "all changes, on one disk", "dovecot",
             port + 210, "always"),
    ]
    return dovecots * (not jmap) + [
        Peer("cyrus", "Cyrus", "all changes, on one disk", "cyrus", port + 220, jmap=jmap),
        Tidemark("tidemark", "Tidemark, one node", "all changes, on one disk", 1, port, jmap=jmap),
        Tidemark("tidemark-3", "Tidemark, three nodes",
                 "all changes, on every in-sync replica (normally three, at least two)", 3,
                 port + 100, jmap=jmap),
    ]
