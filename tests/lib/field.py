"""field.py: the cluster that the matrix is played on: each direction between two places can be cut,
each node's disk can get full and its clock can jump, as far as this machine lets us."""
import concurrent.futures
import json
import os
import signal
import struct
import subprocess
import tempfile
import threading
import time

from lib import clusters, disks, nets
from lib.backups import take_copy
from lib.clusters import Cluster, OpsError
from lib.server import binary
from lib.waiting import let_time_pass, wait_until

CLOCK = "clock_jump"
PARTITIONS = 12
IDS = 11            # nodes that may ever be; then there are no more ports
REVIVE_LIMIT = 60.0
CUT_LIMIT = 60.0
NARROW_BYTES = 160 << 20  # of free space, of which a node's log may take a twentieth
CUT_LOG_BYTES = 12 << 20  # that share, and what clients write until the next truncation
BANDWIDTH = 2 << 20       # bytes per second, so that a failure can interrupt a snapshot
COPY_LIMIT = 180.0        # seconds by which running snapshots may extend a wait
CATCH_UP_LIMIT = 10.0     # seconds from the end of the snapshots until the cluster is whole
SAMPLE_SECONDS = 2.0


class Found(disks.SmallDisk):
    """One that is mounted already (jumpy_tidemarkd)."""

    def __init__(self, where):
        self.where = where


def build_clock(folder):
    path = os.path.join(folder, CLOCK + ".so")
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", path,
                    os.path.join(clusters.HERE, CLOCK + ".c")], check=True)
    return path


class Field(Cluster):
    def __init__(self, nodes=3):
        self.net, self.why_no_net = nets.make(nodes)
        self.away = set()    # nodes that are down because somebody wants them to be
        self.reviving = threading.Lock()
        self.tools = tempfile.TemporaryDirectory(prefix="tidemark-matrix-")
        os.environ["MATRIX_TIDEMARKD"] = binary()
        os.environ["CLOCK_JUMP_SO"] = build_clock(self.tools.name)
        # What was expunged long ago shall not be copied to each new node.
        super().__init__(nodes, etcd=3, partitions=PARTITIONS, net=self.net,
                         args="--collect-after 240",
                         options=["snapshot-bandwidth: %dM" % (BANDWIDTH >> 20)],
                         program=os.path.join(clusters.HERE, "jumpy_tidemarkd"))

    def may_grow(self, by):
        return max(self.nodes_ever) + by <= IDS

    # ---- processes, as their pid files have them just now

    def is_up(self, node):
        return self.process_state("nodes", {"id": node}) != "down"

    def runs(self, node, kind="nodes"):
        """Its pid, or None: also if only what is to become it runs so far."""
        p = {"id": node}
        if self.process_state(kind, p) == "down":
            return None
        try:
            with open("/proc/%d/cmdline" % p["pid"]) as f:
                program = f.read().partition("\0")[0]
        except OSError:
            return None
        wanted = binary() if kind == "nodes" else "etcd"
        return p["pid"] if os.path.basename(program) == os.path.basename(wanted) else None

    def hit(self, node, number, kind="nodes"):
        """A signal; False if it does not run."""
        pid = self.runs(node, kind)
        if pid:
            os.kill(pid, number)
            if number == signal.SIGKILL:
                self.wait_gone(pid)
        return pid is not None

    def revive(self, node):
        """It runs again, whoever starts it, unless it is to be down, or was removed meanwhile."""
        with self.reviving:
            end = time.monotonic() + REVIVE_LIMIT
            while node in self.ids() and node not in self.away and not self.is_up(node):
                try:
                    self.ops("start", "--node", node, limit=REVIVE_LIMIT)
                except OpsError:
                    if time.monotonic() > end:
                        raise

    def revive_soon(self, node):
        """The same, also of one that is just being added; but only the process is waited for.
        The rest is the Future's."""
        self.ops("status")
        pool = concurrent.futures.ThreadPoolExecutor(1)
        revived = pool.submit(self.revive, node)
        pool.shutdown(wait=False)
        while not revived.done() and not self.is_up(node):
            time.sleep(0.01)
        return revived

    def said_by(self, verb, *args):
        """What ops/cluster said when it refused; None: it did it."""
        try:
            self.ops(verb, *args)
            return None
        except OpsError as e:
            return str(e).partition("\n--- node")[0].strip()

    def cut_logs(self):
        """Makes the running nodes drop the log that they retain for an absent one. Its budget is a
        share of the free space, so their disks shrink for a moment."""
        for node in self.up():
            for _ in range(2):  # A copy flushes the state, but holds the log since the one before.
                take_copy(self.admin(node))
            try:
                wait_until(lambda: self.log_on_narrow_disk(node) < CUT_LOG_BYTES, CUT_LIMIT, 0.2)
            finally:
                self.disk(node).widen()

    def log_on_narrow_disk(self, node):
        """Shrinks the node's disk, and returns the size of its log."""
        self.disk(node).narrow(NARROW_BYTES)
        return self.admin(node).metrics()["tidemark_log_retained_bytes"]

    def snapshots(self):
        """How many were begun to be sent."""
        return sum(self.log(n).count("sending snapshot") for n in self.nodes_ever)

    def is_copying(self):
        """Whether the nodes send at least half of one node's BANDWIDTH on the bulk lane."""
        before = self.sent_bytes("bulk")
        let_time_pass(SAMPLE_SECONDS, "measures a rate")
        return self.sent_bytes("bulk") - before > BANDWIDTH * SAMPLE_SECONDS / 2

    def wait_until(self, true_of, limit=clusters.SETTLE_LIMIT, what="so"):
        """Running snapshots extend the limit, and stalled ones do not. Their size depends on the
        earlier cells, whose expunged mail they contain until it is collected."""
        end = time.monotonic() + limit
        status = super().wait_until(
            lambda s: true_of(s) or (time.monotonic() > end and not self.is_copying()),
            limit + COPY_LIMIT, what)
        if true_of(status):
            return status
        what = "%s after %g s and with no snapshot running, nor" % (what, limit)
        return super().wait_until(true_of, CATCH_UP_LIMIT, what)

    # ---- the protocol

    def spoken(self):
        """(what every node speaks, what each may store): protocols."""
        said = [self.admin(n).checked("GET", "/cluster") for n in self.up()]
        return min(s["protocol"] for s in said), [s["coordinator"]["protocol"] for s in said]

    def unfinalize(self):
        """As if all nodes had just got the newest version, one by one. A release knows no other way
        (TIDEMARK_PROTOCOL) than the row in etcd."""
        older = self.spoken()[0] - 1
        key = "/tidemark/%s/meta" % self.admin(self.up()[0]).checked("GET", "/cluster")["cluster"]
        row = json.loads(self.etcd().get(key))
        self.etcd().put(key, json.dumps(dict(row, protocol=older)))
        self.wait_until(lambda _: set(self.spoken()[1]) == {older}, what="of an older protocol")

    # ---- disks and clocks

    def disk(self, node):
        """None if it has none of its own."""
        return Found(self.data(node)) if os.path.ismount(self.data(node)) else None

    def set_clock(self, node, ahead):
        with open(os.path.join(self.dir, "node%d" % node, "clock"), "r+b", buffering=0) as f:
            f.write(struct.pack("=q", ahead))

    def end(self, keep=False):
        for node in range(1, IDS + 1):
            if self.disk(node):
                self.disks[node] = self.disk(node)
        super().end(keep)
        self.tools.cleanup()
