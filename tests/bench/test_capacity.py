"""The model of tests/measure/capacity."""
import runpy

import pytest
from tidemark.bench.tool import ROOT


@pytest.fixture
def capacity(monkeypatch):
    monkeypatch.syspath_prepend(ROOT + "/tests/measure")  # as for a script that is run directly
    return runpy.run_path(ROOT + "/tests/measure/capacity")


@pytest.mark.parametrize("sweeper_us, rate", [(2e6, (50, "compression")), (1e6, (62.5, "disk"))])
def test_large_messages_are_compressed_and_written_again(capacity, sweeper_us, rate):
    lines = [{"run": "cost", "load": "large:7:1", "nodes": 3, "loops": 8, "clients": 7,
              "runs": [{"cpu_us": 40_000, "threads": {"bulk-sweeper": {"cpu_us": 1000}}}]}]
    costs = capacity["Costs"](capacity["OPERATIONS"][2], lines)
    with pytest.raises(SystemExit, match="bench space"):
        costs.rate(3)
    lines += [{"run": "zstd", "large_bytes": 1e9, "compressed_bytes": 6e8},
              {"run": "space", "store_us": {"bulk-sweeper": sweeper_us}}]
    assert costs.rate(3) == pytest.approx(rate) and costs.cpu_us(3) == 39_000 + 0.03 * sweeper_us


def test_the_first_resource_that_saturates_limits_the_rate(capacity):
    costs = capacity["Costs"](capacity["OPERATIONS"][0], [
        {"run": "cost", "load": "own:1000/node:5", "nodes": nodes, "loops": 8,
         "clients": 1000 * nodes, "runs": [{"cpu_us": us, "busiest": {"share": share}}]}
        for nodes, us, share in [(1, 20, 0.25), (3, 60, 0.1), (7, 80, 0.1)]])
    assert [costs.rate(n) for n in (1, 7)] == [(200_000, "one thread"), (700_000, "CPU")]
    assert "| CPU time on 1/3/7 machines | 20/60/80 µs |" in capacity["table"]([costs])
    with pytest.raises(SystemExit, match="must come from"):
        costs.rate(20)
