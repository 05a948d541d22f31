"""`bench hoster`, and what it shares with `bench cost`."""
import contextlib
import json
import os
import signal
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest
from lib.benchmarks import bench, command
from lib.server import binary
from tidemark.bench import cost_runs, hoster_report
from tidemark.bench.meter import Reading
from tidemark.bench.tool import ROOT, read_results


def test_a_hangup_leaves_nothing_behind(tmp_path):
    with subprocess.Popen(command(tmp_path, "hoster", "--servers", "tidemark", "--users", "10"),
                          stderr=subprocess.PIPE, text=True, start_new_session=True) as run:
        assert any("measuring" in line for line in run.stderr)
        os.killpg(run.pid, signal.SIGHUP)
        assert "interrupted" in run.communicate(timeout=300)[1]
    assert run.returncode == 2 and not os.listdir(tmp_path)


@pytest.mark.slow
def test_every_operation_is_measured(tmp_path: Path) -> None:
    done = bench(tmp_path, "hoster", "--servers", "tidemark", "--users", "10", "--runs", "1")
    assert done.returncode == 0 and "Users per machine" in done.stdout, done.stderr
    assert "noise distort these results" in done.stdout
    line = read_results([tmp_path / "hoster.jsonl"])[-1]
    assert {load: run["operations"] for load, (run,) in line["loads"].items()} == {
        "idle": 10, "delivery": 10, "full": 10, "resumed": 10, "fetch": 40, "store": 20}
    assert line["loads"]["resumed"][0]["resumed"] == 1 and 0.5 < line["disk_per_byte"] < 0.8
    assert line["compression_us"] > 0 and 0.5 < line["backup_per_byte"] < 0.8
    assert line["packed"]["disk_per_byte"] < 0.2 and line["packed"]["store_per_byte"] > 0.5
    assert "indexer" in line["loads"]["delivery"][0]["threads"]
    assert os.listdir(tmp_path) == ["hoster.jsonl"]


@pytest.mark.parametrize("words", ["hoster --users 0", "hoster --disk 16", "hoster --mail 0",
                                   "hoster --servers cyrus", "cost --loads idle:5:5",
                                   "cost --loads own:5:0", "space --messages 0",
                                   "large --messages 2000,x", "large --mail 10",
                                   "large --only all", "large --set data=elsewhere"])
def test_a_bad_option_is_named(tmp_path: Path, words: str) -> None:
    done = bench(tmp_path, *words.split())
    assert done.returncode == 2 and words.split()[1] in done.stderr


def test_a_run_ends_when_the_last_node_has_indexed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cost_runs, "POLL_SECONDS", 0)
    backlogs = [(9, 0), (0, 0), (0, 5), (0, 5), (0, 0), (0, 0)]
    readings = [[Reading(n, {"cpu_us": 0}), Reading(n, {"cpu_us": 0}, *backlog)]
                for n, backlog in enumerate(backlogs)]
    system = Mock(index=True, has_users=False, read=Mock(side_effect=readings))
    assert cost_runs.wait_for_rows(system) is readings[-1]


@pytest.mark.parametrize("scarce, answer", [
    ({}, "100,000 (CPU)"), ({"memory": 4e8}, "5,000 (memory)"),
    ({"connections": 20000}, "10,000 (connections)"), ({"disk": 1e13}, "3,000 (disk)")])
def test_the_scarcest_resource_limits_the_users(scarce: dict[str, float], answer: str) -> None:
    """A user takes 648 ms a day, which is 30 µs/s at the peak, and 10 µs/s in IDLE."""
    costs = {"idle": 500, "delivery": 6000, "full": 2000, "resumed": 1, "fetch": 400, "store": 400}
    line = {"run": "hoster", "server": "tidemark-3", "connections": 100, "disk_per_byte": 3,
            "connection_bytes": 20000,
            "loads": {load: [{"cpu_us": us, "resumed": 0.5, "threads": {}}]
                      for load, us in costs.items()}}
    text = hoster_report.report([line, {"run": "assumed", "cores": 8, "memory": 1e12, "disk": 1e16,
                                        "mail": 1e9, "connections": 1e6, **scarce}])
    assert "**%s**" % answer in text and "100,000/130,000" in text and "50% resumed" in text


def test_an_object_store_leaves_the_recent_mail_on_the_disks() -> None:
    """A tenth of each user's mail is recent, so 0.18 + 0.09 of it stays there."""
    line = {"run": "hoster", "server": "tidemark-3", "connections": 100, "connection_bytes": 0,
            "disk_per_byte": 1.8, "backup_per_byte": 0.6, "compression_us": 900,
            "packed": {"disk_per_byte": 0.1, "backup_per_byte": 0.03, "store_per_byte": 0.5},
            "loads": dict.fromkeys(("idle", "delivery", "full", "resumed", "fetch", "store"), [
                {"cpu_us": 150, "resumed": 1, "threads": {"bulk-sweeper": {"cpu_us": 50}}}])}
    text = hoster_report.report([line, {"run": "assumed", "cores": 8, "memory": 1e12,
                                        "disk": 6.75e12, "mail": 3.375e9, "connections": 1e6}])
    for cell in "**1,000 (disk)**", "**6,700 (disk)**", " 1.4 ", " 1.9/0.27 ", " 1.0/0.10/0.10 ":
        assert cell in text


@pytest.mark.slow
def test_the_login_storm_is_measured():
    output = subprocess.check_output(
        [os.path.join(ROOT, "tests", "measure", "storm"), "--clients", "10"], timeout=600,
        env={**os.environ, "BENCH": str(Path(binary()).with_name("bench")), "TIDEMARKD": binary()})
    assert {"cold", "warm"} <= json.loads(output).keys()


def test_a_slower_machine_is_not_charged_to_idle_connections(monkeypatch):
    """Once the connections are open, the same work takes half as long again."""
    state = {"speed": 1, "added": 0}
    totals = {"measured": 0, "control": 0, "seconds": 0}

    def sleep(seconds):
        totals["seconds"] += seconds
        totals["measured"] += seconds * (1000 * state["speed"] + state["added"])
        totals["control"] += seconds * 800 * state["speed"]

    def system(name, control=None):
        return Mock(control=control,
                    read=lambda: [Reading(totals["seconds"], {"cpu_us": totals[name]})])

    def connected(*_):
        state.update(speed=1.5, added=20)
        return contextlib.nullcontext()

    monkeypatch.setattr(cost_runs, "time", Mock(sleep=sleep))
    monkeypatch.setattr(cost_runs, "wait_for_rows", Mock())
    monkeypatch.setattr(cost_runs, "connected", connected)
    trial = Mock(system=system("measured", system("control")), accounts=[1], idle=[], runs=[])
    with cost_runs.idling([trial], Mock(runs=1)):
        run, = trial.runs
    used, = run.used
    assert used.without(trial.idle[0], run.drift)["cpu_us"] / used.seconds == pytest.approx(20)
