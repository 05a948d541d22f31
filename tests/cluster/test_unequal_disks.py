"""Clusters whose disks are small and unequal, and fill up, grow and shrink (G4, G14, G15)."""
import base64
import os
import shutil
import subprocess

import pytest

import releases
from accidents import mounted
from lib import disks
from lib.clusters import ROOT, OpsError, held
from lib.cold_stores import cold_section, file_store
from lib.imapc import Lit
from lib.server import binary
from lib.waiting import wait_until
from node_commands import ops, run_on

MB = 1 << 20
MOVE_LIMIT = 240.0
FREEING_LIMIT = 400.0  # a copy is deleted within a minute, and its files follow


def small_cluster(make_cluster, megabytes, args="", **kw):
    """`megabytes` has the nodes with small disks."""
    return mounted(make_cluster, small_disks=list(megabytes), args="--loops 1 " + args,
                   disk_bytes={node: size * MB for node, size in megabytes.items()}, **kw)


def store(cluster, megabytes, partitions):
    """Spreads mail that cannot be compressed much over all partitions."""
    clients, known = [], set()
    for _ in range(partitions):
        account, partition = cluster.account_somewhere(known)
        known.add(partition)
        clients.append(cluster.connect(1, account, timeout=MOVE_LIMIT))
    for i in range(2 * megabytes):
        mail = b"Content-Type: image/png\r\nContent-Transfer-Encoding: base64\r\n\r\n" + \
            base64.encodebytes(os.urandom(380_000)).replace(b"\n", b"\r\n")
        cluster.wait_until(lambda s: clients[i % partitions].cmd(
            "APPEND INBOX ", Lit(mail, plus=True)).ok, MOVE_LIMIT, "taking mail")


def replicas(status):
    return [counts[0] for _, counts in sorted(held(status).items())]


def wait_for_replicas(cluster, wanted):
    return cluster.wait_until(
        lambda s: s["healthy"] and sum(replicas(s)) == sum(wanted) and
        all(abs(a - b) <= 2 for a, b in zip(replicas(s), wanted)), MOVE_LIMIT, str(wanted))


def wait_for_plan(cluster, true_of, what):
    return cluster.wait_until(lambda s: "placement" in s and true_of(s["placement"]), MOVE_LIMIT,
                              what)["placement"]


def status_text(cluster):
    return " ".join(run_on(cluster, 1, "status").stderr.split())


def free_megabytes(cluster, node):
    return shutil.disk_usage(cluster.data(node)).free // MB


def occupy(cluster, node, megabytes_left):
    """Another program takes the space, so the margins stay as they are. Returns its file."""
    path = os.path.join(cluster.data(node), "foreign")
    with open(path, "wb") as f:
        os.posix_fallocate(f.fileno(), 0, (free_megabytes(cluster, node) - megabytes_left) * MB)
    return path


def test_bad_requests_get_a_clear_answer(cluster):
    admin = cluster.admin(1)
    for method, path, body, status in [
            ("POST", "/cluster/balance", {"by": "load"}, 400),
            ("POST", "/cluster/weights/2", {"bytes": 0}, 400),
            ("POST", "/cluster/weights/2", {"bytes": -1}, 400),
            ("POST", "/cluster/weights/2", {"bytes": "4T"}, 400),
            ("POST", "/cluster/weights/2", {}, 400),
            ("POST", "/cluster/weights/9", {"bytes": MB}, 404),
            ("GET", "/cluster/plan?drain=9", None, 404),
            ("GET", "/cluster/plan?drain=x", None, 400),
            ("GET", "/cluster/plan?drian=2", None, 400),
            ("GET", "/cluster/plan?drain", None, 400),
            ("GET", "/cluster/plan?drain=1&drain=2", None, 400),
            ("GET", "/cluster/plan?drain=1&by=size", None, 200),
            ("GET", "/cluster/plan?by=load", None, 400)]:
        assert admin.request(method, path, body)[0] == status, (path, body)
    assert "must be a size" in ops(cluster, 1, "node", "weight", "4", code=1)
    for size in "1K", "9999999T", "9" * 19 + "T":
        assert "between 1M and 1048576T" in ops(cluster, 1, "node", "weight", size, code=1)


def test_the_capacity_is_a_metric_and_says_when_a_copy_would_be_missing(cluster):
    plan = wait_for_plan(cluster, lambda plan: "after_loss" in plan, "measured")
    assert (plan["capacity"]["copies"], plan["after_loss"]["copies"]) == (3, 2)
    assert "), with only 2 copies" in status_text(cluster)
    wait_until(lambda: all(cluster.admin(1).metrics().get(
        'tidemark_cluster_capacity_bytes{lost="%d"}' % lost, 0) > MB for lost in (0, 1)))


def two_nodes(**changes):
    """Returns the pages of a cluster in which node 2 gets replicas. With changes, it is aside."""
    nodes = [{"id": n, "weight": 1 << 40, "share": 8, "planned": 8, "arriving": arriving,
              "leaving": 0, "lacks_space": False} for n, arriving in ((1, 0), (2, 3))]
    return {"/cluster": {"node": 1, "min_insync": 2, "coordinator": {"health": "well"},
                         "nodes": [{"id": 1}, {"id": 2, "aside": bool(changes)}]},
            "/cluster/weights/1": {},
            "/cluster/plan": {"by": "size", "complete": True, "moving_bytes": 3_000_000_000,
                              "capacity": {"bytes": MB, "node": 2}, "nodes": nodes, **changes}}


@pytest.mark.parametrize("changes", [{}, {"capacity": None}], ids=["well", "unknown-and-aside"])
@pytest.mark.parametrize("words", [["balance"], ["weight", "1T"]], ids=["balance", "weight"])
def test_the_commands_warn_of_what_their_plan_does_not_show(says, words, changes):
    done = subprocess.run([os.path.join(ROOT, "ops", "node"), *words, "--admin",
                           says(two_nodes(**changes))], text=True, capture_output=True, timeout=60)
    assert done.returncode == 0, done.stderr
    for warning in "some disks are unknown", "the partitions of node 2 do not move":
        assert ("warning: " + warning in done.stderr) == bool(changes)


@pytest.mark.ci
def test_a_full_node_gets_substitutes_or_is_named(make_cluster):
    cluster = small_cluster(make_cluster, {3: 400, 4: 400}, nodes=4, partitions=8)
    ops(cluster, 1, "node", "balance", "count")
    wait_for_replicas(cluster, [6, 6, 6, 6])
    store(cluster, 8, 8)
    assert "more (limited by the disk of node" in status_text(cluster)

    cluster.disks[4].narrow(0)
    wait_for_plan(cluster, lambda plan: plan["nodes"][3]["planned"] == 0, "relieved")
    cluster.wait_until(lambda s: replicas(s) == [8, 8, 8, 0], MOVE_LIMIT, "substituted")
    with pytest.raises(OpsError, match="no other disk has space for 8 partitions"):
        cluster.ops("drain", "--node", 2)

    def keep_full(*nodes):
        """A full node deletes its outdated copies, after which replicas would fit again."""
        for node in nodes:
            cluster.disks[node].narrow(0)
        return True

    def is_named():
        text = status_text(cluster)
        problems = cluster.admin(1).checked("GET", "/cluster/health")["problems"]
        return ("no disk has space for the missing replicas of 8 partitions" in text
                and "enlarge the disk of node 3" in text and "start " not in text
                and {"copies_fit", "copied"} & {p["check"] for p in problems} == {"copies_fit"})

    wait_until(lambda: keep_full(3, 4) and is_named(), MOVE_LIMIT)
    cluster.disks[4].widen()
    cluster.wait_until(lambda s: keep_full(3) and replicas(s) == [8, 8, 0, 8], MOVE_LIMIT, "whole")


@pytest.mark.ci
def test_leaders_with_full_followers_copy_only_what_fits(make_cluster):
    """Node 4 was a member, and is not nearly full, but would lose its margin with any replica."""
    cluster = small_cluster(make_cluster, dict.fromkeys((1, 2, 3, 4), 400), nodes=4, partitions=4)
    ops(cluster, 1, "node", "weight", "1M", "--node", 4)
    cluster.wait_until(lambda s: s["healthy"] and replicas(s) == [4, 4, 4, 0], MOVE_LIMIT, "moved")
    store(cluster, 8, 4)
    client = cluster.connect(1, cluster.account(owner=1))
    foreign = occupy(cluster, 4, 60)
    occupy(cluster, 2, 30)
    wait_for_plan(cluster, lambda plan: plan["capacity"]["bytes"] < 0, "short")
    logged = {n: len(cluster.log(n)) for n in cluster.ids()}
    occupy(cluster, 3, 2)
    cluster.wait_until(lambda s: held(s)[3][1] == 0, MOVE_LIMIT, "led by the others")
    wait_until(lambda: client.cmd("APPEND INBOX ", Lit(b"x", plus=True)).code == "UNAVAILABLE")
    assert not [n for n in logged if "adding learner" in cluster.log(n)[logged[n]:]]

    os.remove(foreign)
    cluster.wait_until(lambda s: replicas(s)[3] == 4, MOVE_LIMIT, "substituted")
    wait_until(lambda: client.cmd("APPEND INBOX ", Lit(b"x", plus=True)).ok)


@pytest.mark.ci
def test_a_full_node_keeps_its_copy_until_the_substitute_is_in_sync(make_cluster, tmp_path):
    """The copying takes longer than the node would wait. The object store forces a snapshot."""
    (tmp_path / "cold.yaml").write_text(
        cold_section({"main": file_store(tmp_path / "store")}, after="30d"))
    cluster = small_cluster(make_cluster, dict.fromkeys((1, 2, 3, 4), 400), nodes=4, partitions=1,
                            args="--collect-after 4", options=["snapshot-bandwidth: 128K"],
                            cold=tmp_path / "cold.yaml")
    store(cluster, 1, 1)
    full = cluster.wait_healthy()["partitions"][0]["followers"][0]
    occupy(cluster, full, 0)
    cluster.wait_until(lambda s: held(s)[full][0] == 0, MOVE_LIMIT, "out of sync")
    store(cluster, 1, 1)
    wait_until(lambda: "surplus replica deleted" in cluster.log(full), MOVE_LIMIT)
    assert len(cluster.status()["partitions"][0]["followers"]) == 2


@pytest.mark.slow
def test_a_small_node_overflows_frees_its_disk_and_stays_empty(make_cluster):
    cluster = small_cluster(make_cluster, {}, partitions=32)
    ops(cluster, 1, "node", "balance", "count")
    cluster.disks[4] = disks.SmallDisk(cluster.data(4), 150 * MB)
    with open(os.path.join(cluster.dir, "adding"), "w") as f:
        f.write("4\n")  # Otherwise the existing folder would make it node 5.
    cluster.add()
    store(cluster, 288, 32)
    cluster.wait_until(lambda s: s["healthy"] and free_megabytes(cluster, 4) > 35, FREEING_LIMIT,
                       "whole, with space on node 4")
    assert replicas(cluster.status())[3] < 16
    assert "node 4 gets only" in status_text(cluster)


@pytest.mark.slow
def test_replicas_follow_the_disks_and_the_operator(make_cluster):
    cluster = small_cluster(make_cluster, {1: 500, 2: 500, 3: 1000, 4: 1000, 5: 2000}, nodes=5,
                            partitions=256)
    wait_for_replicas(cluster, [85, 85, 171, 171, 256])
    cluster.wait_until(lambda s: all(leads in (51, 52) for _, leads in held(s).values()),
                       MOVE_LIMIT, "led evenly")
    cluster.disks[1].widen(1500 * MB)
    wait_for_replicas(cluster, [192, 64, 128, 128, 256])
    plan = ops(cluster, 2, "node", "weight", "500M", "--node", 5)
    assert [n["planned"] for n in plan["nodes"]] == [256, 85, 171, 171, 85]
    wait_for_replicas(cluster, [256, 85, 171, 171, 85])

    def weights():
        plan = wait_for_plan(cluster, bool, "planned")
        return plan["by"], [n["weight"] // MB for n in plan["nodes"]]
    cluster.restart(5)
    assert weights() == ("size", [1500, 500, 1000, 1000, 500])
    cluster.ops("down")
    shutil.rmtree(os.path.join(cluster.dir, "etcd", "1"))
    with pytest.raises(OpsError, match="ops/cluster recover"):
        cluster.ops("up", "--nodes", 5)
    cluster.ops("recover")
    assert weights() == ("size", [1500, 500, 1000, 1000, 500])


@pytest.mark.slow
def test_an_upgrade_rebalances_nothing_until_the_operator_says_so(make_cluster):
    cluster = small_cluster(make_cluster, {1: 500, 2: 500, 3: 500, 4: 2000}, nodes=4,
                            partitions=32, program=releases.program(11))
    cluster.env["TIDEMARKD"] = binary()
    cluster.restart(1)
    assert "finalize" in ops(cluster, 1, "node", "balance", "size", code=1)
    for node in 2, 3, 4:
        cluster.restart(node)
    cluster.ops("finalize")
    plan = wait_for_plan(cluster, lambda plan: "capacity" in plan, "measured")
    assert plan["by"] == "count" and [n["planned"] for n in plan["nodes"]] == [24] * 4
    assert "balance size" in ops(cluster, 1, "node", "weight", "1T", code=1)
    assert ops(cluster, 1, "node", "balance", "size", "--dry-run")["nodes"][3]["arriving"] == 8
    assert ops(cluster, 1, "node", "balance")["by"] == "count"
    ops(cluster, 1, "node", "balance", "size")
    wait_for_replicas(cluster, [21, 21, 22, 32])
