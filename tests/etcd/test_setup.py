"""How a cluster begins, and how nodes join it: interrupted and repeated, two at a time, wrongly.
(replication/cluster_setup.h)"""
import json
import os
import secrets
import signal
import subprocess
import uuid

import pytest

import etcds

PORTS = iter(range(40000, 60000, 3))


def binary():
    return os.environ.get("TIDEMARKD") or os.path.join(etcds.ROOT, "build", "debug", "tidemarkd")


class Node:
    """A data directory and a configuration."""

    def __init__(self, folder, etcd, port=None, **options):
        self.etcd, self.folder = etcd, str(folder)
        os.makedirs(self.folder, exist_ok=True)
        self.port = port or next(PORTS)
        self.config = os.path.join(self.folder, "c.yaml")
        self.data = os.path.join(self.folder, "data")
        key = os.path.join(self.folder, "key")
        with open(os.open(key, os.O_CREAT | os.O_WRONLY, 0o600), "w") as f:
            f.write("7 %s\n" % secrets.token_hex(32))
        with open(self.config, "w") as f:
            f.write("data: %s\ncluster:\n  etcd: [\"%s\"]\n  advertise: 127.0.0.1\n"
                    "  control-port: %d\n  bulk-port: %d\n  heartbeat-port: %d\n  key: %s\n" % (
                        self.data, etcd.url(), self.port, self.port + 1, self.port + 2, key))
            for what, name in (("ca", "ca.pem"), ("cert", "client.pem"), ("key", "client.key")):
                f.write("  etcd-%s: %s/%s\n" % (what, etcd.folder, name))
            for k, v in options.items():
                f.write("  %s: %s\n" % (k.replace("_", "-"), v))

    def start(self, *args, crash=None):
        env = dict(os.environ, **({"TIDEMARK_CRASH_AT": crash} if crash else {}))
        return subprocess.Popen([binary(), "--config", self.config] + [str(a) for a in args],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=env)

    def run(self, *args, crash=None):
        p = self.start(*args, crash=crash)
        out, err = p.communicate(timeout=60)
        return p.returncode, out, err

    def must(self, *args):
        code, out, err = self.run(*args)
        assert code == 0, err
        return json.loads(out)

    def must_not(self, *args):
        code, out, err = self.run(*args)
        assert code not in (0, -signal.SIGABRT, -signal.SIGSEGV) and out == ""
        assert len(err.strip().splitlines()) == 1
        return err

    def create(self, nodes=3, partitions=5, cluster=None):
        return ("--create-cluster", cluster or self.etcd.cluster, "--nodes", nodes,
                "--partitions", partitions)

    def identity(self):
        with open(os.path.join(self.data, "node")) as f:
            return f.read()


@pytest.fixture
def etcd(one_member, monkeypatch):
    """The shared etcd, with a cluster of its own."""
    monkeypatch.setattr(one_member, "cluster", str(uuid.uuid4()))
    return one_member


def everything(etcd, nodes, partitions):
    return ([etcd.value("meta")] + [etcd.value("node/%d" % i) for i in range(1, nodes + 1)] +
            [etcd.value("part/%05d" % i) for i in range(partitions)])


def test_a_cluster_is_made(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd, zone="a")
    assert n.must(*n.create(5, 7)) == {"cluster": etcd.cluster, "node": 1, "partitions": 7}
    assert "node 1\n" in n.identity() and etcd.cluster in n.identity()
    assert etcd.value("meta") == {"partitions": 7, "protocol": 12, "keys": 7, "by_size": True}
    assert etcd.value("node/1")["zone"] == "a"
    assert "address" not in etcd.value("node/5")
    assert etcd.value("node/6") is None
    assert etcd.value("part/00006") == {"version": 1, "leader": 5, "followers": [1, 2]}
    assert etcd.value("part/00004") == {"version": 1, "leader": 3, "followers": [4, 5]}


@pytest.mark.parametrize("nodes,copies,followers", [(1, 3, []), (2, 3, [2]), (3, 2, [2])])
def test_few_nodes_hold_all(etcd, tmp_path, nodes, copies, followers):
    n = Node(tmp_path / "n", etcd, copies=copies, min_insync=1)
    n.must(*n.create(nodes, 2))
    assert etcd.value("part/00000").get("followers", []) == followers


@pytest.mark.parametrize("point", ["setup.identity", "setup.rows"])
def test_making_it_is_interrupted_and_repeated(etcd, tmp_path, point):
    n = Node(tmp_path / "n", etcd)
    code, _, err = n.run(*n.create(), crash=point + ":1")
    if code == 0:
        pytest.skip("built without TIDEMARK_HOOKS")
    assert code == -signal.SIGKILL, err
    assert etcd.value("meta") is None
    other = Node(tmp_path / "o", etcd)
    assert "no cluster" in other.must_not("--join", etcd.cluster)
    n.must(*n.create())
    before = everything(etcd, 3, 5)
    assert None not in before
    n.must(*n.create())
    assert everything(etcd, 3, 5) == before


def test_it_is_there_already(etcd, tmp_path):
    n, other = Node(tmp_path / "n", etcd), Node(tmp_path / "o", etcd)
    n.must(*n.create())
    assert "already exists, with 5 partitions" in other.must_not(*other.create(partitions=6))
    assert not os.path.exists(other.data)


def test_a_directory_is_one_nodes(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd)
    n.must(*n.create())
    err = n.must_not(*n.create(cluster=str(uuid.uuid4())))
    assert "belongs to node 1 of cluster " + etcd.cluster in err
    assert "belongs to node 1" in n.must_not("--join", etcd.cluster, "--node", 2)
    stale = Node(tmp_path / "s", etcd)
    os.makedirs(os.path.join(stale.data, "state"))
    assert "but its identity" in stale.must_not("--join", etcd.cluster, "--node", 2)


def test_nodes_join_by_their_id(etcd, tmp_path):
    n, two = Node(tmp_path / "n", etcd), Node(tmp_path / "2", etcd)
    n.must(*n.create())
    assert two.must("--join", etcd.cluster, "--node", 2)["node"] == 2
    assert etcd.value("node/2")["address"] == "127.0.0.1:%d,%d,%d" % (
        two.port, two.port + 1, two.port + 2)
    assert two.must("--join", etcd.cluster, "--node", 2)["node"] == 2
    assert two.must("--join", etcd.cluster)["node"] == 2
    late = Node(tmp_path / "l", etcd)
    assert "node ID 2 is in use" in late.must_not("--join", etcd.cluster, "--node", 2)
    assert "no node 9" in late.must_not("--join", etcd.cluster, "--node", 9)


def test_new_nodes_get_new_ids(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd)
    n.must(*n.create())
    nodes = [Node(tmp_path / str(i), etcd) for i in range(5)]
    started = [x.start("--join", etcd.cluster) for x in nodes]
    ids = [json.loads(p.communicate(timeout=60)[0])["node"] for p in started]
    assert sorted(ids) == [4, 5, 6, 7, 8]


@pytest.mark.parametrize("args", [(), ("--node", 2)])
def test_joining_is_interrupted_and_repeated(etcd, tmp_path, args):
    n, new = Node(tmp_path / "n", etcd), Node(tmp_path / "x", etcd)
    n.must(*n.create())
    code, _, err = new.run("--join", etcd.cluster, *args, crash="setup.claimed:1")
    if code == 0:
        pytest.skip("built without TIDEMARK_HOOKS")
    assert code == -signal.SIGKILL, err
    assert not os.path.exists(new.data)
    wanted = 2 if args else 4
    assert new.must("--join", etcd.cluster, *args)["node"] == wanted
    assert "node %d\n" % wanted in new.identity()
    assert etcd.value("node/5") is None


def test_two_nodes_at_one_address(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd)
    n.must(*n.create())
    row = dict(etcd.value("node/1"), boot="0" * 32)
    etcd.ctl("put", "/tidemark/%s/node/1" % etcd.cluster, json.dumps(row))
    twin = Node(tmp_path / "t", etcd, port=n.port)
    assert "node 1 already uses the address" in twin.must_not("--join", etcd.cluster)


@pytest.mark.slow
def test_without_etcd_or_section(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd)
    with open(n.config, "a") as f:
        f.write("  min-insync: 1\n")
    text = open(n.config).read()
    with open(n.config, "w") as f:
        f.write("data: %s\n" % n.data)
    assert "no `cluster` section" in n.must_not("--join", etcd.cluster)
    with open(n.config, "w") as f:
        f.write(text.replace(etcd.url(), "https://127.0.0.1:1"))
    assert "does not answer" in n.must_not("--join", etcd.cluster)


def test_only_a_uuid_names_a_cluster(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd)
    for name in ("", "x", etcd.cluster.upper(), etcd.cluster[:-1], etcd.cluster + "/"):
        code, _, err = n.run("--create-cluster", name, "--nodes", 1)
        assert code == 1 and "usage" in err
    for args in (("--nodes", 1), ("--create-cluster", etcd.cluster), ("--node", 1),
                 ("--join", etcd.cluster, "--nodes", 2), ("--join", etcd.cluster, "--node", 0),
                 ("--create-cluster", etcd.cluster, "--join", etcd.cluster, "--nodes", 1)):
        code, _, err = n.run(*args)
        assert code == 1 and "usage" in err


def test_one_of_several_never_runs_alone(etcd, tmp_path):
    n = Node(tmp_path / "n", etcd)
    assert "no node here" in n.must_not()
    n.must(*n.create())
    with open(n.config, "w") as f:
        f.write("data: %s\nimap: {listen: []}\nimaps: {listen: []}\nlmtp: {listen: []}\n"
                "admin: {listen: []}\n" % n.data)
    assert "has no `cluster` section" in n.must_not()
