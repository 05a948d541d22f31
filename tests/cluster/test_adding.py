"""ops/cluster add is cut off after each of its steps, and goes on when it is repeated."""
import os

import pytest

from tidemark.cluster.changes import add_node
from tidemark.cluster.cluster import Cluster
from tidemark.cluster.place import Made, Place


class Cut(BaseException):
    """The command ends here."""


class Growing(Cluster):
    """ops/cluster add, without processes; after step CUT nothing follows."""

    def __init__(self, folder, cut):
        super().__init__(Place(str(folder), Made("uuid", 11000, 1, 8, 1, "")))
        self.cut, self.steps = cut, 0
        self.nodes.run_once = self.run_once

    def step(self):
        self.steps += 1
        if self.steps == self.cut:
            raise Cut

    def write(self, node):
        os.makedirs(self.nodes.folder(node), exist_ok=True)
        self.step()

    def run_once(self, node, _binary, *_options):
        """Etcd knows who has asked before."""
        rows = self.place.file("rows")
        with open(rows, "a+") as f:
            f.seek(0)
            known = f.read().split()
            if str(node) not in known:
                print(node, file=f)
        self.step()
        os.makedirs(self.nodes.file(node, "mail"), exist_ok=True)
        for name in ("mail/node", "log"):
            with open(self.nodes.file(node, name), "a") as f:
                print('{"node":%d,}' % ([*known, str(node)].index(str(node)) + 1), file=f)
        self.step()

    def start(self, _node):
        pass

    def wait_ready(self, _node):
        pass

    def announce_moves(self, _node):
        pass

    def wait(self, _seconds, _question):
        pass


@pytest.mark.parametrize("cut", [1, 2, 3])
def test_an_interrupted_add_goes_on(tmp_path, cut):
    (tmp_path / "node1").mkdir()
    (tmp_path / "rows").write_text("1\n")
    with pytest.raises(Cut):
        add_node(Growing(tmp_path, cut))
    assert [add_node(Growing(tmp_path, 0)) for _ in range(2)] == [2, 3]
