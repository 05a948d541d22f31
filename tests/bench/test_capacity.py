"""The model of tests/measure/capacity."""
import runpy

import pytest
from tidemark.bench.tool import ROOT


def test_a_large_cluster_costs_what_its_batch_size_costs_on_seven_nodes(monkeypatch):
    monkeypatch.syspath_prepend(ROOT + "/tests/measure")  # as for a script that is run directly
    capacity = runpy.run_path(ROOT + "/tests/measure/capacity")
    measured = [(1, 1000, 20, 0.25), (3, 1000, 60, 0.1), (7, 1000, 80, 0.1), (3, 316, 72, 0.1),
                (7, 316, 100, 0.1), (7, 61, 200, 0.1)]
    costs = capacity["Costs"](capacity["OPERATIONS"][0], [
        {"run": "cost", "load": "own:%d/node:5" % clients, "nodes": nodes, "loops": 8,
         "clients": clients * nodes, "runs": [{"cpu_us": us, "busiest": {"share": share}}]}
        for nodes, clients, us, share in measured])
    assert [costs.rate(n) for n in (1, 7, 20, 100)] == [
        (200_000, "one thread"), (700_000, "CPU"), (1_600_000, "CPU"), (4_000_000, "CPU")]
    assert "| Error of the model | -10% |" in capacity["table"]([costs])
    assert "Flag updates" in capacity["plot"]([costs])
    with pytest.raises(SystemExit, match="must come from"):
        costs.rate(50)
