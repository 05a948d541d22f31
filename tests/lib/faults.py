"""faults.py: what can be done to a cluster. Each method is one fault: it is done, lasts for a
moment drawn from the seed, and is undone.

Clients of a node that ends may be told anything; those of a node that is paused, cut off or full
stand still for as long as that lasts; those of the others see a short pause. excuse() notes it.
"""
import concurrent.futures
import contextlib
import glob
import os
import re
import signal
import time

DISK_LEFT = 256 * 1024   # bytes that a full disk still has
LOSS = (0.05, 0.3)       # of all packets
HEAL_LIMIT = 30.0        # seconds until a damaged node is whole, or says that it never will be
REPAIR_LIMIT = 120.0     # seconds without another fault until all known damage is repaired
RESTART_LIMIT = 120.0    # seconds for each node, on a busy machine
DELAY = (0.05, 0.5)      # seconds; jitter comes on top
# What no fault justifies in a log.
CRASH = re.compile(r"ERROR: \w+Sanitizer|ThreadSanitizer|runtime error:|Assertion .* failed"
                   r"|assertion failed")


class Faults:
    def __init__(self, cluster, rng, say, longest=float("inf")):
        """`longest` limits the seconds for which a fault lasts."""
        self.cluster, self.rng, self.say, self.longest = cluster, rng, say, longest
        self.spared = set()  # nodes that only kill-all and restart-all end
        self.excused = []    # [node, from, until, errors?]: its clients may stall, or see errors
        self.broken = set()  # nodes whose log may speak of errors
        self.damaged = set()  # nodes with a damaged file, which they may not have read yet
        self.first = set(cluster.ids())  # the checker talks to these

    def all(self):
        """By name, what this cluster can be made to suffer."""
        names = ["kill-leader", "kill", "kill-all", "pause", "stop", "kill-etcd", "pause-etcd",
                 "restart-all", "grow", "damage"]
        if self.cluster.net:
            names += ["cut-peer", "cut-peers", "cut-etcd", "cut-off", "lossy", "late"]
        if self.cluster.disks:
            names += ["full-disk"]
        return {n: getattr(self, n.replace("-", "_")) for n in names}

    def excuse(self, *nodes, errors=True):
        now = time.monotonic()
        self.excused += [[n, now, None, errors] for n in nodes]

    def whole_again(self):
        now = time.monotonic()
        for e in self.excused:
            e[2] = e[2] or now

    def a_while(self, least, most):
        time.sleep(min(self.rng.uniform(least, most), self.longest))

    def a_node(self):
        return self.rng.choice(self.cluster.ids())

    def a_victim(self):
        return self.rng.choice(self.cluster.others(*self.spared))

    def the_leader(self):
        node = self.cluster.owner("demo")
        return self.a_victim() if node in self.spared else node

    # ---- processes

    def kill_for_a_while(self, node):
        self.say("kill -9 node %d" % node)
        self.excuse(node)
        self.cluster.kill(node)
        self.a_while(0, 6)
        self.cluster.start(node)

    def kill_leader(self):
        self.kill_for_a_while(self.the_leader())

    def kill(self):
        self.kill_for_a_while(self.a_victim())

    def kill_all(self):
        self.say("kill -9 all nodes")
        self.excuse(*self.cluster.ids())
        for node in self.cluster.ids():
            self.cluster.kill(node)
        # At once: one alone is not ready before it has given up the others, after half a minute.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(self.cluster.start, self.cluster.ids()))

    def pause(self):
        node, long = self.a_node(), min(self.rng.choice([0.2, 0.9, 1.5, 5, 20]), self.longest)
        self.say("pause node %d for %g s" % (node, long))
        self.excuse(node, errors=False)
        self.cluster.pause(node)
        time.sleep(long)
        self.cluster.resume(node)

    def stop(self):
        node = self.a_victim()
        self.say("stop node %d" % node)
        self.excuse(node)
        self.cluster.ops("stop", "--node", node)
        self.a_while(0, 4)
        self.cluster.start(node)

    def restart_all(self):
        self.say("restart one after the other")
        self.excuse(*self.cluster.ids())
        self.ops_or_replace("restart", "--rolling", limit=RESTART_LIMIT * len(self.cluster.ids()))

    def grow(self):
        """One comes, and one goes: the new one, or another, but for the first two."""
        self.say("add a node")
        new = self.add()
        gone = self.rng.choice([new] + [n for n in self.cluster.ids() if n > 2])
        self.say("node %d came; drain and remove node %d" % (new, gone))
        self.drain_and_remove(gone)

    def drain_and_remove(self, node):
        self.excuse(node)
        self.ops_or_replace("drain", "--node", node)
        self.cluster.ops("remove", "--node", node)
        self.cluster.ops("status")

    # ---- etcd

    def an_etcd(self):
        return self.rng.choice([e["id"] for e in self.cluster.said["etcd"]])

    def kill_etcd(self, member=None):
        member = member or self.an_etcd()
        self.say("kill -9 etcd %d" % member)
        self.cluster.ops("kill", "--etcd", member)
        self.a_while(0, 8)
        self.cluster.ops("start", "--etcd", member)

    def pause_etcd(self):
        member = self.an_etcd()
        self.say("pause etcd %d, and kill the owner" % member)
        self.cluster.etcd_signal(member, signal.SIGSTOP)
        node = self.the_leader()
        self.excuse(node)
        self.cluster.kill(node)
        self.a_while(0.2, 8)
        self.cluster.etcd_signal(member, signal.SIGCONT)
        self.cluster.start(node)

    # ---- the network

    def places(self):
        """(one node, the others, the members of etcd)"""
        node = self.a_node()
        return ("node%d" % node, ["node%d" % n for n in self.cluster.others(node)],
                ["etcd%d" % e["id"] for e in self.cluster.said["etcd"]])

    @contextlib.contextmanager
    def spoilt_net(self):
        try:
            yield self.cluster.net
            time.sleep(min(self.rng.choice([0.3, 1.2, 3, 8, 20]), self.longest))
        finally:
            self.cluster.net.mend()

    def cut(self, some, others):
        """In both directions, or in one of them."""
        ways = self.rng.choice([(some, others, True), (some, others, False),
                                (others, some, False)])
        self.say("cut %s from %s%s" % (" ".join(ways[0]), " ".join(ways[1]),
                                       "" if ways[2] else ", in this direction"))
        with self.spoilt_net() as net:
            net.cut(*ways)

    def cut_peer(self):
        node, peers, _ = self.places()
        peer = self.rng.choice(peers)
        self.excuse(int(node[4:]), int(peer[4:]), errors=False)
        self.cut([node], [peer])

    def cut_peers(self):
        node, peers, _ = self.places()
        self.excuse(int(node[4:]), errors=False)
        self.cut([node], peers)

    def cut_etcd(self):
        node, _, etcd = self.places()
        self.cut([node], etcd)

    def cut_off(self):
        node, peers, etcd = self.places()
        self.excuse(int(node[4:]), errors=False)
        self.cut([node], peers + etcd)

    def spoil_all(self, node, others, **how):
        with self.spoilt_net() as net:
            for other in others:
                net.spoil(node, other, **how)
                net.spoil(other, node, **how)

    def lossy(self):
        node, peers, etcd = self.places()
        loss = self.rng.uniform(*LOSS)
        self.say("%s loses %d %% of all packets, both ways" % (node, loss * 100))
        self.excuse(int(node[4:]), errors=False)
        self.spoil_all(node, peers + etcd, loss=loss)

    def late(self):
        node, peers, etcd = self.places()
        delay = self.rng.uniform(*DELAY)
        self.say("what %s says and hears is %d to %d ms late" % (node, delay * 1000, delay * 1500))
        self.excuse(int(node[4:]), errors=False)
        self.spoil_all(node, peers + etcd, loss=0.0, delay=delay, jitter=delay / 2)

    # ---- disks

    def full_disk(self):
        node, disk = next(iter(self.cluster.disks.items()))
        if node not in self.cluster.ids():
            return
        self.say("the disk of node %d is full" % node)
        self.excuse(node, errors=False)
        self.broken.add(node)
        end = time.monotonic() + self.rng.uniform(5, 25)
        while time.monotonic() < end:
            disk.narrow(DISK_LEFT)
            time.sleep(0.2)
        self.say("... and has room again")
        disk.widen()

    def damage(self):
        """A node is killed, and a file of its log or its state is damaged. It is made whole from
        the others; or it says clearly that it cannot be, and another one takes its place. The
        checker keeps somebody to talk to. Any fault except this one may interrupt a repair."""
        node = self.a_node()
        if not self.first & set(self.cluster.ids()) - self.broken - {node}:
            return
        self.wait_repaired()
        data = self.cluster.data(node)
        self.excuse(node)
        self.broken.add(node)
        self.cluster.kill(node)
        files = sorted(f for kind in ("log/*.log", "bulk/*", "state/*.sst", "marks")
                       for f in glob.glob(os.path.join(data, kind)) if os.path.getsize(f))
        path = self.rng.choice(files)
        how = self.rng.choice([flip, cut_end, cut_middle])
        how(path)
        self.damaged.add(node)
        self.say("kill -9 node %d, and %s %s" % (node, how.__name__, os.path.relpath(path, data)))
        try:
            self.cluster.start(node)
            self.cluster.wait_healthy(HEAL_LIMIT)
        except AssertionError as e:
            if self.wait_repaired() and self.becomes_healthy():
                return
            said = [line for line in str(e).splitlines() if "level=error" in line]
            self.say("it cannot be healed: " + (said[-1] if said else str(e))[:300])
            self.replace(node)

    def becomes_healthy(self):
        with contextlib.suppress(AssertionError):
            return self.cluster.wait_healthy(HEAL_LIMIT)
        return False

    def running_damaged(self):
        return sorted(self.damaged & set(self.cluster.up()))

    def unfinished_repairs(self):
        """Returns the scrubber's report of each node that is repairing or has damage left."""
        found = []
        for node in self.running_damaged():
            admin = self.cluster.admin(node)
            try:
                is_repairing = admin.checked("GET", "/cluster").get("repairing")
                found += [r for r in admin.checked("GET", "/scrub")["nodes"] if r["node"] == node
                          and (is_repairing or r["requested"] or r["damage"])]
            except (AssertionError, OSError) as e:  # it is starting or ending
                found.append({"node": node, "error": str(e)})
        return found

    def wait_repaired(self):
        """Fails if a repair does not end. Returns True if there was one to wait for."""
        begun, waited = time.monotonic(), False
        while reports := self.unfinished_repairs():
            assert time.monotonic() < begun + REPAIR_LIMIT, "not repaired within %g s: %s" % (
                REPAIR_LIMIT, reports)
            waited = True
            time.sleep(0.5)
        if waited:
            self.say("waited %.1f s for repairs" % (time.monotonic() - begun))
        return waited

    def repair_all(self):
        """Also has the nodes find and repair the damage that no client has read."""
        self.wait_repaired()
        for node in self.running_damaged():
            self.cluster.admin(node).checked("POST", "/scrub", {"node": node})
        self.wait_repaired()

    def stopped(self, status):
        """The nodes of which the status says that they hold what they cannot read."""
        return [n for n in self.broken if any(
            "damaged on node %d: its log or data" % n in why for why in status["why"])]

    def wait_served(self, limit):
        """Until no partition is without a leader, or can only be read."""
        self.cluster.wait_until(lambda s: self.stopped(s) or not any(
            " unavailable: " in why or " read-only: " in why for why in s["why"]), limit, "served")

    def wait_whole(self, limit):
        """Until all is whole. What was damaged may be found out only when somebody reads it."""
        self.cluster.wait_until(lambda s: s["healthy"] or self.stopped(s), limit, "healthy")
        if self.replace_stopped():
            self.cluster.wait_healthy(limit)

    def add(self):
        """Another node; its id. Damage may be found when its partitions are copied."""
        new = max(self.cluster.nodes_ever) + 1
        try:
            return self.cluster.add()
        except AssertionError:
            self.cluster.ops("status")
            if new not in self.cluster.ids() or not self.replace_stopped():
                raise
            return new

    def ops_or_replace(self, *args, **kw):
        """Damage may be found on the way: then once more, with another node in its place."""
        try:
            self.cluster.ops(*args, **kw)
        except AssertionError:
            if not self.replace_stopped():
                raise
            self.cluster.ops(*args, **kw)

    def replace_stopped(self):
        """Returns the nodes that had stopped replicas. Replaces those that no repair helps."""
        nodes = self.stopped(self.cluster.status())
        if nodes:
            self.wait_repaired()
        for node in sorted(set(nodes) & set(self.stopped(self.cluster.status()))):
            self.say("node %d has found damage that it does not repair" % node)
            self.replace(node)
        return nodes

    def replace(self, node):
        """What an operator does with a node whose disk is broken."""
        self.excuse(node)
        if node in self.cluster.up():
            self.cluster.kill(node)
        self.cluster.ops("remove", "--node", node, "--lost")
        self.say("node %d takes its place" % self.add())


def flip(path):
    """Some bytes in the middle are others."""
    with open(path, "r+b") as f:
        f.seek(os.path.getsize(path) // 2)
        old = f.read(16)
        f.seek(-len(old), os.SEEK_CUR)
        f.write(bytes(b ^ 0x55 for b in old))


def cut_end(path):
    os.truncate(path, max(os.path.getsize(path) - 20, 0))


def cut_middle(path):
    os.truncate(path, os.path.getsize(path) // 2)
