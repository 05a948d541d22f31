"""token.py: ops/node token: one more machine may join."""
from __future__ import annotations

from tidemark.node.admission import files_of_cluster, make_tokens, print_tokens
from tidemark.messages import Trouble, say
from tidemark.node.node import Node, Said


def run(node: Node, _: Said) -> int:
    if node.machine.has("lock-out"):
        raise Trouble("a machine is being locked out; try again when that has finished")
    tokens = make_tokens(node.services, 1, files_of_cluster(node.machine))
    say("within an hour, on one more machine: ops/node join --advertise ADDRESS")
    say("and when it asks: " + tokens[0])
    print_tokens(tokens)
    return 0
