"""Broken networks and disks, a lost etcd, and nodes that start from a copy of their disk."""
import contextlib
import os
import shutil
import signal
import subprocess

import pytest

from lib import nets
from lib.clusters import Cluster
from lib.ports import free_ports
from lib.waiting import wait_until

ETCD_UNREACHABLE, ETCD_RESET = 1, 3  # values of tidemark_coordinator_health


@contextlib.contextmanager
def cut_cluster(nodes=3, **kw):
    """A cluster whose nodes are in network namespaces."""
    net, why = nets.make(nodes)
    if net is None:
        pytest.skip("no network namespaces here: " + why)
    c = Cluster(nodes, net=net, **kw)
    try:
        yield c
        complaints = c.complaints()
    except AssertionError:
        print(c.status()["partitions"][:16], c.log_tails(100))
        raise
    finally:
        c.end()
    assert not complaints, complaints[:10]


def mounted(make_cluster, **disks):
    try:
        return make_cluster(**disks)
    except OSError as e:
        pytest.skip("such a disk cannot be mounted here: %s" % e)


def empty_etcd(cluster):
    """It runs again, and holds nothing."""
    for e in cluster.status()["etcd"]:
        if e["state"] != "down":
            cluster.etcd_signal(e["id"], signal.SIGKILL)
            cluster.wait_gone(e["pid"])
        shutil.rmtree(os.path.join(cluster.dir, "etcd", str(e["id"]), "data"))
    for e in cluster.said["etcd"]:
        cluster.ops("start", "--etcd", e["id"])


def without(node):
    return lambda s: all(node != p["leader"] and node not in p["followers"]
                         for p in s["partitions"])


def copy_disk(cluster, node):
    runs = node in cluster.up()
    if runs:
        cluster.pause(node)
    shutil.copytree(cluster.data(node), cluster.data(node) + ".copy",
                    ignore=shutil.ignore_patterns("reserve"))
    if runs:
        cluster.resume(node)


def put_back(cluster, node):
    shutil.rmtree(cluster.data(node))
    os.rename(cluster.data(node) + ".copy", cluster.data(node))


def kill(cluster, *nodes):
    for n in nodes:
        cluster.signal(n, signal.SIGKILL)
    for n in nodes:
        cluster.wait_gone(cluster.nodes[n]["pid"])


class Copy:
    """A copy of a node's directory, as a snapshot of its machine would have it, with its own
    ports."""

    def __init__(self, cluster, node, folder, copied=True):
        """Not `copied`: other data are there already."""
        self.cluster, self.folder = cluster, str(folder)
        original = os.path.join(cluster.dir, "node%d" % node)
        if copied:
            self.copy(node, os.path.join(original, "mail"))
        with open(os.path.join(original, "tidemarkd.yaml")) as f:
            text = f.read().replace(os.path.join(original, "mail"), self.path("mail"))
        before, self.imap = cluster.port(node), free_ports(10)[0]
        for place in range(10):
            text = text.replace(str(before + place), str(self.imap + place))
        with open(self.path("tidemarkd.yaml"), "w") as f:
            f.write(text)

    def copy(self, node, mail):
        paused = self.cluster.process_state("nodes", self.cluster.nodes[node]) == "up"
        if paused:
            self.cluster.pause(node)
        shutil.copytree(mail, self.path("mail"))
        if paused:
            self.cluster.resume(node)

    def path(self, name):
        return os.path.join(self.folder, name)

    def command(self, *options):
        return [self.cluster.env["TIDEMARKD"], "--config", self.path("tidemarkd.yaml"),
                *map(str, options)]

    def run(self, *options):
        """It ends by itself; its exit code and its log."""
        r = subprocess.run(self.command(*options), env=self.cluster.env, timeout=90,
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True)
        return r.returncode, r.stdout


def wait_for_etcd_health(cluster, health):
    """Waits until every running node has noticed that etcd is ETCD_UNREACHABLE or ETCD_RESET."""
    wait_until(lambda: all(cluster.admin(n).metrics()["tidemark_coordinator_health"] == health
                           for n in cluster.up()), step=0.1)
