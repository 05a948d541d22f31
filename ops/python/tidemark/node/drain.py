"""drain.py: ops/node drain: all partitions leave a node."""
from __future__ import annotations

from tidemark import placement
from tidemark.messages import Trouble, say
from tidemark.node.node import ApiNode, Said
from tidemark.output import print_sentence

DAY = 86400


def run(node: ApiNode, said: Said) -> int:
    number = node.chosen(said.node)
    node.need_coordinator()
    if said.undo:
        node.wish(number, "member")
        say("the drain of node %d is canceled; partitions will be assigned to the node again" %
            number)
        return 0
    why = node.why_not("left:%d" % number)
    if why:
        raise Trouble("this node cannot be drained: " + why)
    placement.announce_drain(node.admin, number)
    node.wish(number, "draining")
    say("node %d: moving its partitions to other nodes" % number)
    node.wait_until("off:%d" % number, DAY)
    print_sentence("Node %d holds no partitions now." % number)
    return 0
