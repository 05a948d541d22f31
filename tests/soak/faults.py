"""The faults of a soak: those of the chaos test, and those of its store, standby and witness.

To add a fault, write its method, and list it in FAMILIES and in the table of logs.py.
"""
import collections
import contextlib
import os
import shutil
import signal
import subprocess
import time

from lib import faults, slowness
from sites import LAST_NODE
from tidemark import probes

FAMILIES = {
    "kill": ["kill", "kill-leader", "stop", "kill-machine", "unmount"],
    "pause": ["pause"],
    "slow": ["slow-disk", "starve"],
    "network": ["cut-peer", "cut-peers", "cut-etcd", "cut-off", "lossy", "late", "flap-peer",
                "drop-large"],
    "etcd": ["kill-etcd", "pause-etcd", "kill-witness"],
    "store": ["store-errors", "store-stalls", "store-truncates"],
    "standby": ["pause-standby", "cut-standby"],
    "add": ["add-node"],
    "remove": ["remove-node"],
    "weight": ["weigh"],
    "restart": ["kill-all", "restart-all", "kill-standby"],
}
VETERAN = 1  # After the family "restart", this node keeps running, so that its growth shows.
SERVES_LIMIT, WHOLE_LIMIT = 60.0, 180.0
PROBATION_SECONDS = 11 * 60

Period = collections.namedtuple("Period", "name since until")


class SoakFaults(faults.Faults):
    def __init__(self, site, rng, say, longest):
        super().__init__(site.cluster, rng, say, longest)
        self.site, self.spared = site, {VETERAN}
        self.periods = []  # from each fault until the site was whole again
        self.slowed = {}  # by node: when its last slowness ended

    def families(self):
        """Returns those of FAMILIES that this site can suffer."""
        absent = [] if self.cluster.net else FAMILIES["network"]
        if self.site.layout["etcd"] == 1:
            absent = absent + ["kill-machine", "kill-witness"]
        found = {family: [name for name in names if name not in absent]
                 for family, names in FAMILIES.items()}
        return {family: names for family, names in found.items() if names}

    def is_possible(self, name):
        count, layout = len(self.cluster.ids()), self.site.layout
        if name in FAMILIES["slow"]:
            return bool(self.not_slow_lately())
        if name == "add-node":
            return count < layout["most_nodes"] and max(self.cluster.nodes_ever) < LAST_NODE
        return name != "remove-node" or count > layout["nodes"] and bool(self.removable())

    def bridges(self):
        """Returns the nodes that may have to keep leading, because others have more bad links."""
        reports = {node: self.cluster.admin(node).checked("GET", "/cluster")["probes"]
                   for node in self.cluster.up()}
        penalty = collections.Counter(n for link in probes.penalized_links(reports) for n in link)
        return [node for node in self.cluster.ids()
                if sum(p > penalty[node] for p in penalty.values()) >= self.site.layout["nodes"]]

    def removable(self):
        return sorted(set(self.cluster.ids()) - {1, 2, *self.bridges()})

    def inflict(self, name):
        self.periods.append(Period(name, time.monotonic(), float("inf")))
        getattr(self, name.replace("-", "_"))()
        self.wait_served(SERVES_LIMIT)
        self.cluster.wait_healthy(WHOLE_LIMIT)
        self.whole_again()
        self.periods[-1] = self.periods[-1]._replace(until=time.monotonic())
        self.say("... healthy")

    def between(self, since, until=float("inf")):
        """Returns the names of the faults in a period of the monotonic clock. Thread: any."""
        return {p.name for p in self.periods if p.since <= until and p.until >= since}

    def has_hit(self, node, since):
        """Returns whether a fault justifies an error of the node's clients. Thread: any."""
        return any(n == node and (until is None or until >= since)
                   for n, _, until, _ in self.excused)

    # ---- the size of the cluster

    def add_node(self):
        self.say("add a node")
        self.cluster.add()

    def remove_node(self):
        node = self.rng.choice(self.removable())
        self.say("drain and remove node %d" % node)
        self.drain_and_remove(node)
        shutil.rmtree(self.cluster.data(node))

    def weigh(self):
        """Replicas leave a node and return, if the cluster has more nodes than copies."""
        def is_as_planned(status):
            nodes = status.get("placement", {}).get("nodes", [])
            return any(n["id"] == node and n["weight"] == weight for n in nodes) and \
                (not any(n["arriving"] or n["leaving"] for n in nodes) or self.bridges())
        node = self.rng.choice(self.cluster.ids())
        admin, size = self.cluster.admin(node), shutil.disk_usage(self.cluster.data(node)).total
        self.say("give node %d a third of its weight, and cancel that" % node)
        admin.checked("POST", "/cluster/balance", {"by": "size"})  # An upgraded one counts.
        for wish, weight in (size // 3, size // 3), (None, size):
            admin.checked("POST", "/cluster/weights/%d" % node, {"bytes": wish})
            self.cluster.wait_until(is_as_planned, WHOLE_LIMIT, "balanced")

    # ---- one link

    @contextlib.contextmanager
    def bad_link(self, how):
        """Yields the places at both ends, and repairs the link afterwards."""
        node, peers, _ = self.places()
        peer = self.rng.choice(peers)
        self.say("the link between %s and %s %s" % (node, peer, how))
        self.excuse(int(node[4:]), int(peer[4:]), errors=False)
        try:
            yield node, peer
        finally:
            self.cluster.net.mend()

    def flap_peer(self):
        with self.bad_link("flaps") as ends:
            for _ in range(3):
                self.cluster.net.cut(ends[:1], ends[1:])
                self.a_while(1, 7)
                self.cluster.net.mend()
                self.a_while(1, 3)

    def drop_large(self):
        with self.bad_link("drops large packets") as ends:
            self.cluster.net.drop_large(*ends)
            self.a_while(8, 20)

    # ---- one slow node

    def not_slow_lately(self):
        """A node that is slow again would stay aside for ten minutes, and hold up all drains."""
        return [node for node in self.cluster.ids()
                if time.monotonic() > self.slowed.get(node, -PROBATION_SECONDS) + PROBATION_SECONDS]

    def slow_node(self, how, fault, seconds):
        """Lasts long enough for a verdict, unless the run limits its faults."""
        node = self.rng.choice(self.not_slow_lately())
        self.say("node %d %s %g s" % (node, how, seconds))
        self.excuse(node, errors=False)
        self.cluster.status()
        with fault(self.cluster.nodes[node]["pid"], seconds):
            self.a_while(10, 25)
        self.slowed[node] = time.monotonic()

    def slow_disk(self):
        self.slow_node("syncs in", slowness.slow_disk, self.rng.choice([0.2, 0.5]))

    def starve(self):
        self.slow_node("runs for 5 % of each", slowness.starved, self.rng.choice([0.5, 1]))

    # ---- a disk

    def unmount(self):
        node = self.a_victim()
        self.say("kill -9 node %d, and start it without its disk" % node)
        self.excuse(node)
        self.cluster.kill(node)
        data = self.cluster.data(node)
        os.rename(data, data + ".unmounted")
        os.mkdir(data, 0o700)
        done = subprocess.run([self.site.launcher, "--config", self.site.config_of(node)],
                              capture_output=True, text=True, timeout=SERVES_LIMIT)
        assert done.returncode != 0 and "--forget-installation" in done.stderr, done
        os.rename(data + ".unmounted", data)  # fails if the node has created a file
        self.cluster.start(node)

    # ---- two machines and a witness, each with a member of etcd

    def kill_machine(self):
        self.say("kill -9 etcd 2 with its node")
        self.cluster.etcd_signal(2, signal.SIGKILL)
        self.kill_for_a_while(2)
        self.cluster.ops("start", "--etcd", 2)

    def kill_witness(self):
        self.kill_etcd(3)

    # ---- the object store

    def fail_store(self, fault):
        self.say("the store fails: " + fault)
        self.site.store.fail(fault)
        try:
            self.a_while(3, 20)
        finally:
            self.site.store.fail(None)

    def store_errors(self):
        self.fail_store(self.rng.choice(["503", "500", "close", "throttled"]))

    def store_stalls(self):
        self.fail_store("stall")

    def store_truncates(self):
        self.fail_store("truncate")

    # ---- the standby

    def pause_standby(self):
        self.say("pause the standby")
        self.site.standby.signal(signal.SIGSTOP)
        self.a_while(1, 20)
        self.site.standby.signal(signal.SIGCONT)

    def cut_standby(self):
        self.say("cut the standby's links")
        for link in self.site.links:
            link.allowance = 0
        self.a_while(1, 20)
        for link in self.site.links:
            link.allowance = float("inf")

    def kill_standby(self):
        self.say("kill -9 the standby")
        self.site.standby.kill()
        self.a_while(0, 10)
        self.site.standby.start()

    # ---- the steps of upgrade.py

    def upgrade_standby(self):
        self.say("upgrade the standby")
        self.site.standby.program = None
        assert self.site.standby.stop() == 0, self.site.standby.log_tail()
        self.site.standby.start()

    def upgrade_node(self):
        node = self.rng.choice(self.cluster.others(*self.site.upgraded))
        self.say("upgrade node %d" % node)
        self.site.install(node)
        self.excuse(node)
        self.cluster.restart(node)

    def finalize(self):
        self.say("finalize")
        self.site.install(*range(1, LAST_NODE + 1))  # for the nodes that are added later
        self.cluster.ops("finalize")


def schedule(families, rng, is_long):
    """Returns the faults that a run must have, and an endless series that begins with them."""
    def shuffled(names):
        return rng.sample(names, len(names))

    def series():
        yield from first
        while regular:
            yield from shuffled(regular + [name for name in regular if name.endswith("-node")])
        yield from iter(lambda: None, True)

    regular = [name for family, names in families.items() if family != "restart" for name in names]
    first = shuffled(regular if is_long else [rng.choice(names) for family, names in
                                              families.items() if family != "restart"])
    if {"add-node", "remove-node"} <= set(first):  # Otherwise, no node can be removed.
        first.remove("add-node")
        first.insert(0, "add-node")
    first = shuffled(families.get("restart", [])) * is_long + first
    return first, series()
