"""What ops/backup asks a server before it saves anything."""
import pytest

from tidemark.backup import node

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
    assert node.state_of(Admin("recovering", "starting", "")) == node.State(2, "", [3])


def test_damaged_partitions_are_told():
    assert node.state_of(Admin("some partitions are damaged")).trouble


def test_it_does_not_wait_for_ever(monkeypatch):
    monkeypatch.setattr(node, "MAKING_SECONDS", -1)
    with pytest.raises(node.Trouble, match="did not finish its startup recovery"):
        node.state_of(Admin("recovering"))
