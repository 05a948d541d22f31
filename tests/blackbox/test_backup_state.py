"""What ops/backup asks a server before it saves anything."""
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from tidemark.backup import node
from tidemark.backup.vault import Vault

pytestmark = pytest.mark.tidemark_only


class Admin:
    def __init__(self, *whys):
        self.whys = list(whys)

    def ask(self, method, page):
        assert (method, page) == ("GET", "/cluster")
        return {"node": 2, "why": self.whys.pop(0), "elsewhere": [{"id": 5}],
                "partitions": [{"id": 1, "learner": 2}, {"id": 2, "learner": 3},
                               {"id": 3, "learner": 0, "damaged": True}]}


def test_it_waits_until_the_server_has_recovered():
    assert node.state_of(Admin("recovering", "starting", "")) == node.State([1, 5], "", [3])


def test_damaged_partitions_are_told():
    assert node.state_of(Admin("some partitions are damaged")).trouble


def test_it_does_not_wait_for_ever(monkeypatch):
    monkeypatch.setattr(node, "MAKING_SECONDS", -1)
    with pytest.raises(node.Trouble, match="did not finish its startup recovery"):
        node.state_of(Admin("recovering"))


def test_a_partition_that_may_be_rolled_back_is_not_trusted():
    report = {"node": 1, "why": "", "elsewhere": [],
              "partitions": [{"id": 0, "learner": 0, "awaited": [2], "why": "waits for node 2"}]}
    admin = SimpleNamespace(ask=lambda method, page: report)
    assert node.state_of(admin) == node.State([0], "waits for node 2", [])


def test_several_nodes_begin_a_backup_directory_concurrently(tmp_path):
    with ThreadPoolExecutor(8) as pool:
        for i in range(100):
            list(pool.map(Vault.make, [Vault(tmp_path / str(i))] * 8))
