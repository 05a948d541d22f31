"""ops/bench on clusters: with a leader that is killed, and measuring what operations cost."""
import json
import os
import subprocess
import sys

import pytest
from lib.server import binary
from tidemark.admin import Admin

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
LIMIT = 300.0   # seconds


@pytest.mark.slow
def test_the_owner_is_killed_under_load(cluster):
    run = subprocess.run(
        [sys.executable, "-m", "tidemark.cli", "bench", "flags-shared", "--cluster",
         cluster.dir, "--kill-at", "1", "--clients", "6", "--seconds", "5", "--messages", "200"],
        env=dict(cluster.env, PYTHONPATH=os.path.join(ROOT, "ops", "python"),
                 BENCH=os.path.join(os.path.dirname(binary()), "bench")),
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=LIMIT)
    assert run.returncode == 0, run.stderr
    result = json.loads(run.stdout)
    assert result["lost"] == result["doubled"] == result["reordered"] == 0
    assert result["broken_connections"] > 0 and result["longest_stall_ms"] > 0
    assert result["counted"] > 0 and result["killed_node"] in cluster.nodes


def bench(cluster, *arguments):
    return subprocess.run(
        [sys.executable, "-m", "tidemark.cli", "bench", *map(str, arguments)],
        env=dict(cluster.env, PYTHONPATH=os.path.join(ROOT, "ops", "python"),
                 BENCH=os.path.join(os.path.dirname(binary()), "bench")),
        capture_output=True, text=True, timeout=LIMIT)


def results(path):
    with open(path) as f:
        return {(line["run"], line.get("load"), line.get("shape")): line.get("runs")
                for line in map(json.loads, f)}


@pytest.mark.ci
def test_a_running_cluster_is_measured_and_left_as_it_was(cluster, tmp_path):
    def address(node, service):
        return "%s:%d" % (cluster.host(node), cluster.port(node, service))

    def accounts():
        return [a["name"] for a in Admin(address(1, "admin")).get("/accounts")["accounts"]]

    nodes = [word for n in cluster.nodes
             for word in ("--server", address(n, "imap"), "--metrics", address(n, "admin"))]
    common = ["--admin", address(1, "admin"), "--out", tmp_path, "--runs", 1, "--seconds", 2,
              "--loads", "append:3"]
    before = accounts()
    run = bench(cluster, "cluster", *nodes[:-4], *common)
    assert run.returncode == 2 and "lacks node" in run.stderr
    run = bench(cluster, "cluster", *nodes, *common)
    assert run.returncode == 0, run.stderr
    result, = results(tmp_path / "cluster.jsonl")["cost", "append:3", "3"]
    assert result["operations"] > 0 and result["syncs"] > 0
    assert result["bytes"] > 2 * 1024  # each message goes to two followers
    assert accounts() == before


@pytest.mark.slow
def test_the_cost_is_divided_among_roles_and_threads(cluster, tmp_path):
    run = bench(cluster, "cost", binary(), "--nodes", "1,3x2", "--loads", "own:4,rest", "--roles",
                "--mailboxes", 60, "--runs", 2, "--seconds", 0.4, "--out", tmp_path)
    assert run.returncode == 0, run.stderr
    found = results(tmp_path / "cost.jsonl")
    assert [r["operations"] for r in found["cost", "rest", "1"]] == [60, 60]
    assert all(r["rows"] >= 1 and r["bytes"] == 0 for r in found["cost", "rest", "1"])
    for r in found["roles", "own:4", "3x2"]:
        front, leader, follower = (r["roles"][k] for k in ("front end", "leader", "follower"))
        assert front["cpu_us"] + leader["cpu_us"] + 2 * follower["cpu_us"] == \
            pytest.approx(r["cpu_us"])
        assert follower["rows"] > 0 and follower["syncs"] > 0
        # The idle consumption is subtracted, so the sign depends on the machine's other work.
        # It can vary by more than the size of a follower's acknowledgments.
        assert leader["bytes"] > follower["bytes"] != 0
        assert r["threads"]["loop"]["switches"] != 0
