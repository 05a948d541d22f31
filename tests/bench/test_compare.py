"""The method of `bench compare`."""
import json
from argparse import Namespace

import pytest
from tidemark.bench import compare, servers


def cluster_of(*pids: int) -> servers.Tidemark:
    cluster = servers.Tidemark("three", "", "", len(pids), 0)
    cluster.dir = "unused"
    cluster.processes = {"nodes": [{"id": n, "pid": pid, "imap": n, "lmtp": n}
                                   for n, pid in enumerate(pids, 1)]}
    return cluster


@pytest.mark.parametrize("args, leader", [([], 1), (["--user", "bench7"], 2)])
def test_a_single_client_never_uses_the_leader(monkeypatch: pytest.MonkeyPatch, args: list[str],
                                               leader: int) -> None:
    """Otherwise the placement of its account would decide the result."""
    leaders = {"bench1": "1", "bench7": "2"}
    monkeypatch.setattr(servers, "script", lambda *words: leaders[words[-1]])
    monkeypatch.setattr(servers, "measure", lambda mode, words: {"nodes": [
        value for option, value in zip(words, words[1:]) if option == "--server"]})
    nodes = servers.measure_server(cluster_of(11, 12, 13), "noop", args)["nodes"]
    assert sorted(nodes) == [1, 2, 3] and nodes[-1] == leader


def test_only_other_servers_omit_rows() -> None:
    """tests/measure/earlier gives its servers other names."""
    rows = [compare.Row("", "jmap-events", 1, ours=True), compare.Row("", "sort-page", 1)]
    cyrus = servers.Peer("cyrus", "", "", "cyrus", 0)
    assert all(compare.can_run(cluster_of(11), row) for row in rows)
    assert not any(compare.can_run(cyrus, row) for row in rows)


def test_later_rounds_measure_the_restarted_node(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster, restarted = cluster_of(11, 12, 13), cluster_of(11, 22, 13)
    monkeypatch.setattr(servers, "script", lambda *words: json.dumps(restarted.processes))
    monkeypatch.setattr(compare, "measure_with_kill", lambda *arguments: {})
    monkeypatch.setattr(compare, "wait_quiet", lambda: None)
    comparison = compare.Comparison(Namespace(quick=True), Namespace(add=lambda line: None))
    comparison.measure_kill(cluster, 1)
    assert cluster.args() == restarted.args()


@pytest.mark.parametrize("busy_seconds", [40, 1000])
def test_a_turn_ends_when_all_nodes_are_idle(monkeypatch: pytest.MonkeyPatch,
                                             busy_seconds: int) -> None:
    """Otherwise Tidemark's indexing would slow down the next server."""
    sleeps: list[float] = []
    monkeypatch.setattr(servers, "time", Namespace(sleep=sleeps.append,
                                                   monotonic=lambda: sum(sleeps)))
    monkeypatch.setattr(servers, "process_cpu_us",
                        lambda pid: min(sum(sleeps), busy_seconds) * 1e6 * (pid == 12))
    monkeypatch.setattr(compare, "wait_quiet", lambda: None)
    comparison = compare.Comparison(Namespace(quick=False), Namespace(add=lambda line: None))
    line = comparison.add(cluster_of(11, 12, 13), "append", "compare", 1, dict)
    assert 0 <= sum(sleeps) - min(busy_seconds, servers.IDLE_WAIT_MAX_SECONDS) < 1
    assert ("still_working" in line) == (busy_seconds > servers.IDLE_WAIT_MAX_SECONDS)
