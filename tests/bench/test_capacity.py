"""The model of tests/measure/capacity."""
import runpy
import subprocess
import sys

import pytest
from lib.waiting import wait_until
from tidemark.bench.meter import LOOPS, awake_seconds
from tidemark.bench.tool import ROOT


@pytest.fixture
def capacity(monkeypatch):
    monkeypatch.syspath_prepend(ROOT + "/tests/measure")  # as for a script that is run directly
    return runpy.run_path(ROOT + "/tests/measure/capacity")


def results(capacity, **changes):
    """The last line is that of deliveries on seven nodes."""
    lines = [{"run": "cost", "load": operation.load(nodes), "nodes": nodes, "loops": 1,
              "partitions": 32,
              "runs": [{"cpu_us": us, "operations": 14_000 * nodes, "loops_busy": 0.9,
                        "generator_busy": 0.2, "frames": 0.14, "syncs": 0.02,
                        "busiest": {"share": 0.85},
                        "threads": {"rocksdb:high": {"cpu_us": 5}}} for _ in range(3)]}
             for operation in capacity["OPERATIONS"] for nodes, us in [(1, 25), (3, 32), (7, 40)]]
    lines[-1]["runs"][1].update(changes)
    return lines


def test_the_rate_follows_from_all_cores_unless_the_disk_limits_it(capacity):
    rows = capacity["table"](results(capacity)).splitlines()
    assert rows[2] == "| Flag updates | 1 | 320,000 (CPU) | 25 | 0.14 | 0.020 |"
    assert "| 7 | 1,400,000 (CPU) |" in rows[4] and "| 7 | 460,000 (disk) |" in rows[7]


@pytest.mark.parametrize("changes, why", [
    ({"loops_busy": 0.4}, "not saturated"), ({"generator_busy": 0.9}, "not saturated"),
    ({"operations": 7000}, "too short"), ({"threads": {}}, "too short"),
    ({"cpu_us": -1}, "distorted"), ({"frames": -0.1}, "distorted")])
def test_one_faulty_run_prevents_the_publication(capacity, changes, why):
    with pytest.raises(SystemExit, match="on 7 nodes is not published: .*" + why):
        capacity["table"](results(capacity, **changes))


def test_results_of_another_method_are_refused(capacity):
    with pytest.raises(SystemExit, match="must come from"):
        capacity["table"]([line | {"loops": 8} for line in results(capacity)])


def test_only_a_loop_with_work_counts_as_awake():
    """The first one computes, on a core that it may have to share. The others sleep."""
    code = """if True:
        import ctypes, threading, time
        def run(name):
            ctypes.CDLL(None).prctl(15, name)  # PR_SET_NAME
            if name != b"loop-0":
                time.sleep(600)
            print(flush=True)
            while True:
                pass
        for name in b"loop-1", b"loop-900", b"loop-0":
            threading.Thread(target=run, args=(name,)).start()"""
    with subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            wait_until(lambda: len(awake_seconds(process.pid, LOOPS)) == 2)
            before = sorted(awake_seconds(process.pid, LOOPS))
            wait_until(lambda: max(awake_seconds(process.pid, LOOPS)) > before[1] + 0.5)
            assert min(awake_seconds(process.pid, LOOPS)) < before[1] + 0.25
        finally:
            process.kill()
