"""set_aside.py: ops/node set-aside: changes no longer wait for a node, which keeps its replicas."""
from __future__ import annotations

from tidemark.messages import Trouble, say
from tidemark.node.node import ApiNode, Said
from tidemark.output import print_sentence

SECONDS = 120
PROTOCOL = 12  # FEATURE_SET_ASIDE


def run(node: ApiNode, said: Said) -> int:
    number = node.chosen(said.node)
    node.need_coordinator()
    page = node.page()
    if page["protocol"] < PROTOCOL:
        raise Trouble("this needs version 0.16.0 on all nodes; upgrade them first")
    for other in page.get("nodes", []):
        if other.get("set_aside") and other["id"] != number and other["state"] != "removed":
            raise Trouble("node %d is set aside; to bring it back, use --undo --node %d" % (
                other["id"], other["id"]))
    if said.undo:
        node.wish(number, "not-aside")
        print_sentence("Node %d is not set aside. Unless it is slow, it is rejoining its "
                       "partitions." % number)
        return 0
    node.wish(number, "aside")
    say("node %d: handing over its partitions" % number)
    node.wait_until("stepped_aside:%d" % number, SECONDS)
    needed = node.why_not("not_awaited:%d" % number)
    if needed:
        say("warning: changes still wait for node %d: %s" % (number, needed))
    say("the backups of node %d do not count until it is back; make them on another node" % number)
    print_sentence("Node %d is set aside." % number)
    return 0
