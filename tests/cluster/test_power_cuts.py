"""Power cuts: each node has its own ext4 image, which loses everything that was not synced."""
import os
import random
import subprocess

import pytest

from lib import disks
from lib.bitflips import LARGE, SMALL, append_all, flip_in_mail, random_mail, scrub
from lib.erasure import bodies, fill_account, find, places, run_erase
from lib.replicas import assert_identical
from lib.server import with_hooks
from lib.waiting import wait_until
from loads import Load

pytestmark = pytest.mark.slow

PARTITIONS = 4


@pytest.fixture(scope="module", autouse=True)
def disk(tmp_path_factory):
    try:
        made = disks.PowerDisk(str(tmp_path_factory.mktemp("power") / "disk"))
    except OSError as e:
        pytest.skip("cannot mount an ext4 image on a loop device: %s" % e)
    yield made
    made.end()
    os.remove(made.file)


def cut_power(cluster, nodes, with_etcd=False):
    """The processes stop first, because a machine without power never sees an I/O error."""
    running = [n for n in nodes if cluster.process_state("nodes", cluster.nodes[n]) != "down"]
    for node in running:
        cluster.pause(node)
    if with_etcd:
        cluster.ops("pause", "--etcd", 1)
    cut = [cluster.disks[name] for name in [*nodes, *["etcd"] * with_etcd]]
    for image in cut:
        image.cut()
    for node in running:
        cluster.kill(node)
    if with_etcd:
        cluster.ops("kill", "--etcd", 1)
    for image in cut:
        wait_until(image.power_on)


def start_all(cluster):
    cluster.ops("up")
    cluster.wait_healthy(180)


def restart(cluster, node):
    """A clean stop writes words/ to its files, and empties the caches."""
    cluster.ops("stop", "--node", node)
    cluster.start(node)
    cluster.wait_healthy()


def test_a_cut_loses_what_was_not_synced(disk):
    paths = [os.path.join(disk.where, name) for name in ("synced", "unsynced")]
    for path in paths:
        with open(path, "wb", buffering=0) as f:
            f.write(b"text")
            if path == paths[0]:
                os.fsync(f.fileno())
    # As a concurrent test may, this process keeps a copy of the mount until its stdin is closed.
    with subprocess.Popen(["unshare", "--mount", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        disk.cut()
        assert disk.power_on()
    assert os.listdir(disk.where) == ["synced"] and os.path.getsize(paths[0]) == 4


@pytest.mark.parametrize("victims", [1, 3], ids=["one_node", "all_nodes"])
def test_no_acknowledged_change_is_lost(make_cluster, seed, victims):
    cluster = make_cluster(partitions=PARTITIONS, power_disks=True)
    with Load(cluster, PARTITIONS, seed) as load:
        for _ in range(4):
            load.await_progress()
            cut_power(cluster, load.rng.sample(cluster.ids(), victims), with_etcd=victims == 3)
            start_all(cluster)
        load.await_progress()
    assert not [n for n in cluster.ids() if "missing acknowledged" in cluster.log(n)]
    scrub(cluster.admin(1), "--now")
    assert_identical(cluster)


def test_a_standalone_server_loses_no_acknowledged_change(make_cluster, seed):
    cluster = make_cluster(1, etcd=0, partitions=PARTITIONS, power_disks=True)
    with Load(cluster, PARTITIONS, seed) as load:
        for _ in range(6):
            load.await_progress()
            cut_power(cluster, [1])
            start_all(cluster)
        load.await_progress()
    assert not scrub(cluster.admin(1), "--now")[1][0]["found"]


@pytest.mark.parametrize("moment", ["copying", "rebuild.flushed", "rebuild.replaced", "done"])
def test_a_cut_during_a_rebuild(make_cluster, seed, moment):
    is_crash_point = "." in moment
    if is_crash_point and not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    cluster, rng = make_cluster(partitions=PARTITIONS, power_disks=True), random.Random(seed)
    account, mails = cluster.account(), [random_mail(rng, size) for size in [SMALL] * 300 + [LARGE]]
    append_all(cluster.connect(1, account), mails)
    with Load(cluster, PARTITIONS, seed) as load:
        load.await_progress()
        cluster.ops("stop", "--node", 2)
        if is_crash_point:
            cluster.env["TIDEMARK_CRASH_AT"] = moment + ":1"
        cluster.start(2)
        cluster.env.pop("TIDEMARK_CRASH_AT", None)
        cluster.wait_healthy()
        flip_in_mail(cluster.data(2), "state/*.blob", mails[0])
        os.sync()
        rebuilt = os.path.join(cluster.data(2), "state.rebuilt")
        cluster.admin(1).checked("POST", "/scrub", {"node": 2})
        if is_crash_point:
            wait_until(lambda: 2 not in cluster.up())
        elif moment == "copying":
            wait_until(lambda: os.path.exists(os.path.join(rebuilt, "CURRENT")), step=0.001)
            cluster.pause(2)
            assert "message store rebuilt" not in cluster.log(2)
        else:
            wait_until(lambda: "message store rebuilt" in cluster.log(2), step=0.005)
        cut_power(cluster, [2])
        start_all(cluster)
        scrub(cluster.admin(1), "--now")
        load.await_progress()
    assert bodies(cluster.connect(2, account)) == mails
    assert_identical(cluster)


@pytest.mark.parametrize("moment", ["rewriting state/", "rewriting words/", "done"])
def test_a_cut_during_an_erasure(make_cluster, monkeypatch, moment):
    """After "done", the data must be absent from the disks before any node runs again."""
    monkeypatch.setenv("NODE_OPTIONS", "erasure: {rate: 128K}")
    cluster, rng = make_cluster(partitions=2, power_disks=True), random.Random(1)
    joe, ann = cluster.account(), cluster.account()
    kept = [random_mail(rng, size) for size in (500, SMALL, LARGE)]
    append_all(cluster.connect(1, ann), kept)
    markers = fill_account(cluster.connect(1, joe))
    words = {kind: markers[kind] for kind in ("small body", "medium body", "large body", "subject")}
    for n in cluster.ids():
        def has_words():
            restart(cluster, n)
            return find(os.path.join(cluster.data(n), "words"), words).keys() == words.keys()
        wait_until(has_words, step=1)
        assert {"words/sst", "state/sst", "log/log"} <= places(find(cluster.data(n), markers))

    admin = cluster.admin(1)
    admin.delete(joe.name)
    route = "/erasures/%s" % admin.checked("POST", "/accounts/%s/erase" % joe.name, {})["id"]

    def has_reached_moment():
        progress = admin.checked("GET", route)
        assert moment == "done" or not progress["done"], "the erasure has ended too early"
        return progress["done"] or any(n["activity"] == moment != "done" for n in progress["nodes"])
    wait_until(has_reached_moment, 300)
    cut_power(cluster, cluster.ids(), with_etcd=True)
    if moment == "done":
        assert [find(cluster.data(n), markers) for n in cluster.ids()] == [{}] * 3
    start_all(cluster)
    done = run_erase(admin, joe.name)
    assert done.returncode == 0, done.stderr
    assert [find(cluster.data(n), markers) for n in cluster.ids()] == [{}] * 3
    assert bodies(cluster.connect(2, ann)) == kept
    assert_identical(cluster)
