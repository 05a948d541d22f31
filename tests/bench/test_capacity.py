"""The model of tests/measure/capacity."""
import runpy

import pytest
from tidemark.bench.tool import ROOT


def test_the_first_resource_that_saturates_limits_the_rate(monkeypatch):
    monkeypatch.syspath_prepend(ROOT + "/tests/measure")  # as for a script that is run directly
    capacity = runpy.run_path(ROOT + "/tests/measure/capacity")
    costs = capacity["Costs"](capacity["OPERATIONS"][0], [
        {"run": "cost", "load": "own:1000/node:5", "nodes": nodes, "loops": 8,
         "clients": 1000 * nodes, "runs": [{"cpu_us": us, "busiest": {"share": share}}]}
        for nodes, us, share in [(1, 20, 0.25), (3, 60, 0.1), (7, 80, 0.1)]])
    assert [costs.rate(n) for n in (1, 7)] == [(200_000, "one thread"), (700_000, "CPU")]
    assert "| CPU time on 1/3/7 machines | 20/60/80 µs |" in capacity["table"]([costs])
    with pytest.raises(SystemExit, match="must come from"):
        costs.rate(20)
