"""ops/bench on a cluster whose owner is killed: the result says what came of it."""
import json
import os
import subprocess
import sys

from server import binary

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
LIMIT = 300.0   # seconds


def test_the_owner_is_killed_under_load(cluster):
    run = subprocess.run(
        [sys.executable, "-m", "tidemark.bench", "trial-cluster", "flags-shared", "--cluster",
         cluster.dir, "--kill-at", "1", "--clients", "6", "--seconds", "5", "--messages", "200"],
        env=dict(cluster.env, PYTHONPATH=os.path.join(ROOT, "ops", "python"),
                 BENCH=os.path.join(os.path.dirname(binary()), "bench")),
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=LIMIT)
    assert run.returncode == 0, run.stderr
    result = json.loads(run.stdout)
    assert result["lost"] == result["doubled"] == result["reordered"] == 0
    assert result["broken_connections"] > 0 and result["longest_stall_ms"] > 0
    assert result["counted"] > 0 and result["killed_node"] in cluster.nodes
