"""Who a node is: copies of it, and strangers who know its ports."""
import os
import signal
import subprocess
import uuid

import pytest

from accidents import Copy
from lib.ports import free_ports
from loads import STALL_LIMIT, Tally, subjects

REFUSED = 78  # the exit code that systemd does not answer with another start


def test_a_copy_of_a_running_node_is_stopped(cluster, tmp_path):
    a = cluster.account()
    t = Tally(cluster.connect(cluster.others(2)[0], a))
    code, log = Copy(cluster, 2, tmp_path).run()
    assert code == REFUSED and "its data directory was copied" in log, log[-3000:]
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    assert cluster.up() == [1, 2, 3] and cluster.wait_healthy()["healthy"]


@pytest.mark.slow
def test_an_old_copy_of_a_running_node_is_stopped(cluster, tmp_path):
    """The copy does not know the node's last start, like a directory with a damaged `boots`."""
    a = cluster.account(owner=2)
    cluster.ops("stop", "--node", 2)
    copy = Copy(cluster, 2, tmp_path)
    cluster.start(2)
    cluster.wait_healthy()
    t = Tally(cluster.connect(1, a))
    code, log = copy.run()
    t.end()
    assert code == REFUSED and "its data directory was copied" in log, log[-3000:]
    assert cluster.up() == [1, 2, 3] and cluster.wait_healthy()["healthy"]
    assert subjects(cluster.connect(2, a, select="INBOX")) == t.done


@pytest.mark.ci
def test_a_node_gets_another_name(cluster):
    """What answers at its former address is itself; the others find it by the new name."""
    a = cluster.account()
    config = os.path.join(cluster.dir, "node2", "tidemarkd.yaml")
    cluster.ops("stop", "--node", 2)
    with open(config) as f:
        text = f.read()
    with open(config, "w") as f:
        f.write(text.replace('advertise: "127.0.0.1"', 'advertise: "localhost"'))
    t = Tally(cluster.connect(1, a))
    cluster.start(2)
    cluster.wait_healthy()
    t.end()
    rows = cluster.admin(1).checked("GET", "/cluster")["nodes"]
    assert [r["address"].partition(":")[0] for r in rows if r["id"] == 2] == ["localhost"], rows


def drops(cluster, node, why):
    metrics = cluster.admin(node).metrics()
    return sum(v for k, v in metrics.items()
               if k.startswith("tidemark_peer_drops_total") and '"%s"' % why in k)


@pytest.fixture
def neighbour(cluster, tmp_path):
    """A node of another cluster that takes node 2 of ours for one of its own."""
    other, base = str(uuid.uuid4()), free_ports(10)[0]
    copy = Copy.__new__(Copy)
    copy.cluster, copy.folder = cluster, str(tmp_path)
    with open(os.path.join(cluster.dir, "node1", "tidemarkd.yaml")) as f:
        text = f.read().replace(os.path.join(cluster.dir, "node1", "mail"), copy.path("mail"))
    for place in range(10):
        text = text.replace(str(cluster.port(1) + place), str(base + place))
    with open(copy.path("tidemarkd.yaml"), "w") as f:
        f.write(text)
    command = [cluster.env["TIDEMARKD"], "--config", copy.path("tidemarkd.yaml")]
    subprocess.run(command + ["--create-cluster", other, "--nodes", "2", "--partitions", "4"],
                   env=cluster.env, check=True, stdout=subprocess.DEVNULL)
    at = cluster.port(2) + 4
    cluster.etcd().put(
        "/tidemark/%s/node/2" % other,
        '{"boot":"%032x","address":"127.0.0.1:%d,%d,%d","protocol":1,"state":"member"}' % (
            5, at, at + 1, at + 2))
    p = subprocess.Popen(command, env=cluster.env, stdin=subprocess.DEVNULL,
                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    yield p
    p.send_signal(signal.SIGKILL)
    p.wait()


@pytest.mark.ci
def test_a_node_of_another_cluster_is_ignored(cluster, neighbour):
    """It even has our key. It is dropped, counted, and told in the log now and then."""
    a = cluster.account()
    t = Tally(cluster.connect(1, a))
    cluster.wait_until(lambda s: drops(cluster, 2, "other-cluster") >= 20, what="dropped")
    t.end()
    assert neighbour.poll() is None
    assert t.longest < STALL_LIMIT, t.longest
    lines = [x for x in cluster.log(2).splitlines()
             if "dropped messages between nodes" in x and "another cluster" in x]
    assert 1 <= len(lines) <= 6, lines
    cluster.wait_healthy()
