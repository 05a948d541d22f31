"""upgrade.py: ops/node upgrade: a restart with the program of this checkout."""
from __future__ import annotations

from tidemark.node import restart
from tidemark.node.node import Node, Said


def run(node: Node, said: Said) -> int:
    return restart.run(node, said, brings_program=True)
