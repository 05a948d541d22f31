"""clusters.py: a real cluster for tests, made and handled by ops/cluster: real processes on
loopback or in a network of their own (nets.py), real etcd. What must happen at an exact moment (kill, pause) is done by pid.

Environment: TIDEMARKD (the binary), TIDEMARK_ARGS and TIDEMARK_LOOPS (as for tests/blackbox).
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import uuid

from lib import disks, imapc, lmtpc
from lib.ports import free_ports
from lib.server import Admin, binary
from tidemark import cluster_state
from tidemark.etcd import Etcd, Silent
from tidemark.process import is_alive

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
PREFIX = "tidemark cluster's-"
NODE_PORTS = 10      # in a row, for each node and for etcd
NODES_EVER = 11      # the highest id, unless a test passes another
LOOPS = 4            # of each node; with fewer, each lane between nodes has only one channel
OPS_LIMIT = 240.0    # seconds; one call of ops/cluster
SETTLE_LIMIT = 60.0  # until everything is whole again
# A report of TSan ends with a summary, unless the process was killed while it wrote the report.
TSAN_REPORT = re.compile(r"ThreadSanitizer.*?(?:^SUMMARY: [^\n]*|\Z)", re.M | re.S)


def started(pid):
    """Names a process also if its number is used again; None: there is none."""
    try:
        with open("/proc/%d/stat" % pid) as f:
            return "%d %s" % (pid, f.read().rpartition(")")[2].split()[19])
    except OSError:
        return None


def clear_left():
    """What a test left that was killed: its processes, disks and folder, which says whose it was."""
    for name in os.listdir(tempfile.gettempdir()):
        folder = os.path.join(tempfile.gettempdir(), name)
        try:
            with open(os.path.join(folder, "owner")) as f:
                owner = f.read()
        except OSError:
            continue
        if name.startswith(PREFIX) and started(int(owner.split()[0])) != owner:
            end_processes(folder)
            disks.end_below(folder)
            shutil.rmtree(folder, ignore_errors=True)


def pids(folder):
    """Where it stands -> the pid."""
    found = {}
    for where, _, files in os.walk(folder):
        if "pid" in files:
            with open(os.path.join(where, "pid")) as f:
                found[where] = int(f.read().strip() or 0)
    return found


def end_processes(folder):
    for where, pid in pids(folder).items():
        if pid and is_ours(where, pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


def is_ours(folder, pid):
    try:
        with open("/proc/%d/cmdline" % pid, "rb") as f:
            return folder.encode() in f.read()
    except OSError:
        return False


def has_live_threads(pid):
    """The main thread may exit first; the last thread to exit closes the files."""
    try:
        return is_alive(pid) or len(os.listdir("/proc/%d/task" % pid)) > 1
    except OSError:
        return False


class OpsError(AssertionError):
    """ops/cluster said no."""


class Account:
    def __init__(self, name, password, owner):
        self.name, self.password, self.owner = name, password, owner


def held(s):
    """By node: how many partitions it is a member of, and how many it leads."""
    counts = {n["id"]: [0, 0] for n in s["nodes"]}
    for p in s["partitions"]:
        for n in [p["leader"]] + p["followers"]:
            counts[n][0] += 1
        counts[p["leader"]][1] += 1
    return counts


def spread(s, nodes):
    counts = held(s)
    for i in range(2):
        of = [counts[n][i] for n in nodes]
        if max(of) - min(of) > 1:
            return False
    return True


class Cluster:
    def __init__(self, nodes=3, etcd=1, partitions=16, args="", net=None, small_disks=(),
                 disk_bytes=disks.ROOMY, hanging_disks=(), options=(), program=None, data=None,
                 jmap=False, cold=None, power_disks=False, last_node=NODES_EVER, env=None):
        """`options`: more lines for the section `cluster` of the configuration. With a `net`, which
        end() ends, its clients speak TLS: they are not on loopback. The nodes `small_disks` have
        their data on disks of `disk_bytes` (one size, or a dict by node) that can get full,
        `hanging_disks` on some that can hang (self.disks).
        `program`: instead of the binary; `data`: a data directory to begin with.
        `jmap`: the nodes have the services "jmap" and "jmaps". `cold`: the value of --cold.
        `power_disks`: each node and etcd has a disk that can lose power. `last_node`: the highest
        id that a node will get. `env`: more variables for ops/cluster and the nodes."""
        clear_left()
        self.dir = tempfile.mkdtemp(prefix=PREFIX)
        whose = os.path.join(self.dir, "owner")
        with open(whose + ".new", "w") as f:
            f.write(started(os.getpid()))
        os.rename(whose + ".new", whose)  # another worker may read it at any moment
        self.net, self.disks = net, {}
        self.env = dict(os.environ, TIDEMARKD=program or binary(), **(env or {}))
        self.last_node, self.ports = last_node, free_ports(NODE_PORTS * (last_node + 1))
        self.env.setdefault("ASAN_OPTIONS", "detect_leaks=0:abort_on_error=0:exitcode=99")
        self.env["TIDEMARK_ARGS"] = "--loops %s %s" % (  # The last --loops applies.
            self.env.get("TIDEMARK_LOOPS", LOOPS), self.env.get("TIDEMARK_ARGS", args))
        self.env.setdefault("TIDEMARK_INDEX_QUIET_MILLISECONDS", "200")
        self.env["CLUSTER_OPTIONS"] = "\n".join(options)
        self.clients = []
        self.nodes_ever = set()
        try:
            if net:
                with open(os.path.join(self.dir, "net"), "w") as f:
                    print(net.name, net.prefix, file=f)
            for node in small_disks:
                size = disk_bytes[node] if isinstance(disk_bytes, dict) else disk_bytes
                self.disks[node] = disks.SmallDisk(self.data(node), size)
            for node in hanging_disks:
                self.disks[node] = disks.HangingDisk(self.data(node))
            if power_disks:
                for node in range(1, nodes + 1):
                    self.disks[node] = disks.PowerDisk(self.data(node))
            if power_disks and etcd:
                self.disks["etcd"] = disks.PowerDisk(os.path.join(self.dir, "etcd", "1", "data"))
            self.ops("up", "--nodes", nodes, *(["--etcd", etcd] if etcd else []),
                     "--partitions", partitions,
                     "--base-port", self.ports[0],
                     "--account", "demo:demo",
                     *(["--from", data] if data else []), *["--jmap"] * jmap,
                     *(["--cold", cold] if cold else []), limit=OPS_LIMIT)
        except BaseException:
            self.end()
            raise

    # ---- ops/cluster

    def ops(self, verb, *args, limit=OPS_LIMIT):
        """Its last line on stdout, as JSON if it is; OpsError with what it said."""
        command = [os.path.join(ROOT, "ops", "cluster"), verb, "--dir", self.dir]
        try:
            r = subprocess.run(command + [str(a) for a in args], env=self.env, timeout=limit,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True)
        except subprocess.TimeoutExpired as e:
            raise OpsError("ops/cluster %s: not over after %g s: %s\n%s" % (
                verb, limit, (e.stderr or b"").decode()[-2000:], self.log_tails())) from e
        if r.returncode != 0:
            raise OpsError("ops/cluster %s: %s\n%s" % (verb, r.stderr[-2000:], self.log_tails()))
        last = r.stdout.strip().rpartition("\n")[2]
        if verb in ("up", "status", "start", "restart", "drain", "remove", "recover") and last:
            self.learn(json.loads(last))
        return last

    def learn(self, said):
        self.said = said
        self.nodes = {n["id"]: n for n in said["nodes"]}
        self.nodes_ever.update(self.nodes)

    def status(self):
        """As `ops/cluster status` has it, without its shell."""
        for kind in ("nodes", "etcd"):
            for p in self.said[kind]:
                p["state"] = self.process_state(kind, p)
        s, _ = cluster_state.status({k: [dict(p) for p in self.said[k]]
                                     for k in ("nodes", "etcd")})
        return s

    def process_state(self, kind, p):
        """up, down or paused; one that was started anew has its new pid afterwards."""
        folder = os.path.join(self.dir, "node%d" % p["id"] if kind == "nodes"
                              else "etcd/%d" % p["id"])
        try:
            with open(os.path.join(folder, "pid")) as f:
                p["pid"] = int(f.read())
        except (FileNotFoundError, ValueError):
            return "down"  # it is being started
        try:
            with open("/proc/%d/stat" % p["pid"]) as f:
                state = f.read().rpartition(")")[2].split()[0]
        except OSError:
            return "down"
        if not is_ours(folder, p["pid"]):
            return "down"
        return {"T": "paused", "Z": "down"}.get(state, "up")

    def wait_until(self, true_of, limit=SETTLE_LIMIT, what="so"):
        """Until the status is as wanted; the status."""
        end = time.monotonic() + limit
        while True:
            s = self.status()
            if true_of(s):
                return s
            assert time.monotonic() < end, "not %s within %g s: %s" % (
                what, limit, s["why"] or s["partitions"][:4])
            time.sleep(0.2)

    def wait_healthy(self, limit=SETTLE_LIMIT):
        return self.wait_until(lambda s: s["healthy"], limit, "healthy")

    def wait_spread(self):
        """Until no partition is on its way to a node that leads or holds fewer."""
        self.wait_until(lambda s: s["healthy"] and spread(s, self.ids()),
                        what="partitions are spread")

    def heal(self):
        """Everything runs and is whole; nothing is done if it is already."""
        s = self.status()
        for kind in ("nodes", "etcd"):
            for p in s[kind]:
                option = "--node" if kind == "nodes" else "--etcd"
                if p["state"] == "paused":
                    self.ops("resume", option, p["id"])
                elif p["state"] == "down":
                    self.ops("start", option, p["id"])
        return s if s["healthy"] else self.wait_healthy()

    # ---- nodes

    def ids(self):
        return sorted(self.nodes)

    def port(self, node, service="imap"):
        return int(self.nodes[node][service].rpartition(":")[2])

    def host(self, node):
        return self.nodes[node]["imap"].rpartition(":")[0]

    def data(self, node):
        return os.path.join(self.dir, "node%d" % node, "mail")

    def admin(self, node):
        return Admin(self.host(node), self.port(node, "admin"), self.nodes[node].get("token"))

    def sent_bytes(self, lane, nodes=None):
        """Returns what the nodes have sent to their peers, without the padding of probes."""
        label = '{lane="%s"}' % lane
        return sum(m["tidemark_peer_sent_bytes_total" + label] -
                   m["tidemark_peer_probe_bytes_total" + label]
                   for m in (self.admin(n).metrics() for n in nodes or self.up()))

    def signal(self, node, number):
        os.kill(self.nodes[node]["pid"], number)

    def kill(self, node):
        self.signal(node, signal.SIGKILL)
        self.wait_gone(self.nodes[node]["pid"])

    def wait_gone(self, pid, limit=10.0):
        """Until it has let go of its files, which takes a moment after its death."""
        end = time.monotonic() + limit
        while has_live_threads(pid) and time.monotonic() < end:
            time.sleep(0.01)

    def pause(self, node):
        """Until all its threads stand still: before that it may answer what is asked afterwards."""
        self.signal(node, signal.SIGSTOP)
        end = time.monotonic() + 10
        while not self.stands_still(self.nodes[node]["pid"]) and time.monotonic() < end:
            time.sleep(0.001)

    @staticmethod
    def stands_still(pid):
        for thread in os.listdir("/proc/%d/task" % pid):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                with open("/proc/%d/task/%s/stat" % (pid, thread)) as f:
                    if f.read().rpartition(")")[2].split()[0] not in "Tt":
                        return False
        return True

    def resume(self, node):
        self.signal(node, signal.SIGCONT)

    def start(self, node):
        self.ops("start", "--node", node)

    def restart(self, node):
        """Waits until the node can be spared: a stall removes another one for a moment."""
        end = time.monotonic() + SETTLE_LIMIT
        while True:
            try:
                return self.ops("restart", "--node", node)
            except OpsError as e:
                if "cannot be restarted now" not in str(e) or time.monotonic() > end:
                    raise

    def add(self):
        """One more node; its id."""
        if self.net:
            self.net.add_node(max(self.nodes_ever) + 1)
        node = int(self.ops("add"))
        self.ops("status")
        return node

    def etcd_signal(self, member, number):
        os.kill({e["id"]: e["pid"] for e in self.said["etcd"]}[member], number)

    def etcd(self):
        """A client of its first member."""
        return Etcd([self.said["etcd"][0]["client"]], os.path.join(self.dir, "etcd"), 10)

    def etcd_leader(self):
        """Which member leads the others."""
        for e in self.said["etcd"]:
            with contextlib.suppress(Silent):
                status = self.etcd().ask(e["client"], "maintenance/status", {})
                if status["leader"] == status["header"]["member_id"]:
                    return e["id"]
        raise AssertionError("no member of etcd leads")

    def log(self, node):
        try:
            with open(os.path.join(self.dir, "node%d" % node, "log"), errors="replace") as f:
                return f.read()
        except OSError:
            return ""

    def wait_for_log(self, node, true_of, limit=SETTLE_LIMIT, what="so"):
        """Until what the node has logged is as wanted."""
        end = time.monotonic() + limit
        while not true_of(self.log(node)):
            assert time.monotonic() < end, "node %d does not say %s" % (node, what)
            time.sleep(0.2)

    def log_tails(self, lines=12):
        out = []
        for n in range(1, self.last_node + 1):
            text = self.log(n)
            if text:
                out.append("--- node %d\n%s" % (n, "\n".join(text.splitlines()[-lines:])))
        return "\n".join(out)

    # ---- accounts and clients

    def owner(self, name):
        return int(self.ops("owner", "--account", name))

    def account(self, owner=None, limit=120.0):
        """A new account; with `owner`, one that this node leads. After a takeover, the node gets
        its partitions back only when they have rested for 30 s."""
        admin = self.admin(self.up()[0])
        end = time.monotonic() + limit
        while time.monotonic() < end:
            a = Account("t" + uuid.uuid4().hex[:12], "pw-" + uuid.uuid4().hex[:8], None)
            a.owner = admin.checked("GET", "/cluster/owner/" + a.name)["leader"]
            if a.owner and owner in (None, a.owner):
                admin.add(a.name, a.password)
                return a
            time.sleep(0.02)
        raise AssertionError("node %s leads nothing" % owner)

    def account_somewhere(self, known):
        """A new account in a partition that is not `known`, and which."""
        admin = self.admin(self.up()[0])
        while True:
            a = Account("m" + uuid.uuid4().hex[:8], "pw", None)
            said = admin.checked("GET", "/cluster/owner/" + a.name)
            if said["partition"] not in known:
                admin.add(a.name, a.password)
                return a, said["partition"]

    def up(self):
        return [i for i in self.ids() if self.process_state("nodes", self.nodes[i]) == "up"]

    def others(self, *nodes):
        return [i for i in self.ids() if i not in nodes]

    def connect(self, node, account=None, select=None, **kw):
        if self.net:
            kw.setdefault("tls", imapc.insecure_tls())
        service = "imaps" if kw.get("tls") else "imap"
        c = imapc.Client(self.host(node), self.port(node, service), **kw)
        self.clients.append(c)
        if account is not None:
            c.login(account.name, account.password)
        if select is not None:
            c.select(select)
        return c

    def lmtp(self, node):
        c = lmtpc.Lmtp(self.host(node), self.port(node, "lmtp"))
        self.clients.append(c)
        return c

    def close_clients(self):
        for c in self.clients:
            c.close()
        self.clients = []

    # ---- the end

    def complaints(self):
        """What a sanitizer or an assertion said."""
        out = []
        for n in range(1, self.last_node + 1):
            out += ["node %d: %s" % (n, x) for x in self.log(n).splitlines()
                    if "Sanitizer" in x or "runtime error" in x or "Assertion" in x]
        return out

    def tsan_reports(self):
        """Returns the reports of all runs of all nodes, with their stacks."""
        return ["node %d: %s" % (n, report) for n in range(1, self.last_node + 1)
                for report in TSAN_REPORT.findall(self.log(n))]

    def end(self, keep=False):
        """Everything that it started is killed, each by its pid. Fails if TSan has reported
        anything: such a node keeps running, so no other check of a test would notice."""
        self.close_clients()
        end_processes(self.dir)
        reports = self.tsan_reports()
        for disk in self.disks.values():
            disk.end()
        if self.net:
            self.net.end()
        with contextlib.suppress(FileNotFoundError):
            os.remove(os.path.join(self.dir, "owner"))
        if not keep:
            shutil.rmtree(self.dir, ignore_errors=True)
        assert not reports, "\n\n".join(reports)
