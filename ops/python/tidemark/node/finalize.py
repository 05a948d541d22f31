"""finalize.py: ops/node finalize: the end of an upgrade."""
from __future__ import annotations

from tidemark.messages import Trouble
from tidemark.node.node import ApiNode, Said


def run(node: ApiNode, _: Said) -> int:
    node.need_coordinator()
    why = node.why_not("upgraded")
    if why:
        raise Trouble("cannot finalize the upgrade yet: " + why)
    said = node.admin.text("POST", "/cluster/finalize", {}).strip()
    if said:
        print(said)
    return 0
