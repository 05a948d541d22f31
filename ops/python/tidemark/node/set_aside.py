"""set_aside.py: ops/node set-aside: changes no longer wait for a node, which keeps its replicas."""
from __future__ import annotations

from tidemark.messages import say
from tidemark.node.node import ApiNode, Said
from tidemark.output import print_sentence

SECONDS = 120


def run(node: ApiNode, said: Said) -> int:
    number = node.chosen(said.node)
    node.need_coordinator()
    if said.undo:
        node.wish(number, "not-aside")
        print_sentence("Node %d is no longer set aside. Unless it is slow, it rejoins its "
                       "partitions now." % number)
        return 0
    node.wish(number, "aside")
    say("node %d: handing over its partitions" % number)
    node.wait_until("stepped_aside:%d" % number, SECONDS)
    needed = node.why_not("not_awaited:%d" % number)
    if needed:
        say("warning: changes still wait for node %d: %s" % (number, needed))
    print_sentence("Node %d is set aside." % number)
    return 0
