"""token.py: ops/node token: one more machine may join."""
from __future__ import annotations

from tidemark.node.admission import files_of_cluster, make_tokens, print_tokens
from tidemark.node.shared_sections import explain_needs
from tidemark.messages import Trouble, say
from tidemark.node.node import Node, Said


def run(node: Node, _: Said) -> int:
    if node.machine.has("lock-out"):
        raise Trouble("cannot create a token while `ops/node lock-out` is in progress; try again "
                      "when it has finished")
    tokens = make_tokens(node.services, 1, files_of_cluster(node.machine))
    say("within an hour, run this command on the new machine: ops/node join --advertise ADDRESS")
    say("enter this token at the prompt: " + tokens[0])
    explain_needs(node.machine)
    print_tokens(tokens)
    return 0
