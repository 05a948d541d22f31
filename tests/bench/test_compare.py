"""The method of `bench compare`."""
import pytest
from tidemark.bench import servers


@pytest.mark.parametrize("args, leader", [([], 1), (["--user", "bench7"], 2)])
def test_a_single_client_never_uses_the_leader(monkeypatch: pytest.MonkeyPatch, args: list[str],
                                               leader: int) -> None:
    """Otherwise the placement of its account would decide the result."""
    leaders = {"bench1": "1", "bench7": "2"}
    monkeypatch.setattr(servers, "script", lambda *words: leaders[words[-1]])
    monkeypatch.setattr(servers, "measure", lambda mode, words: {"nodes": [
        value for option, value in zip(words, words[1:]) if option == "--server"]})
    cluster = servers.Tidemark("three", "", "", 3, 0)
    cluster.dir = "unused"
    cluster.processes = {"nodes": [{"id": n, "pid": n, "imap": n, "lmtp": n} for n in (1, 2, 3)]}
    nodes = servers.measure_server(cluster, "noop", args)["nodes"]
    assert sorted(nodes) == [1, 2, 3] and nodes[-1] == leader
