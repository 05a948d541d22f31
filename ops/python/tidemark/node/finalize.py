"""finalize.py: ops/node finalize: the end of an upgrade."""
from __future__ import annotations

from tidemark.messages import Trouble
from tidemark.node.node import ApiNode, Said
from tidemark.output import print_result


def run(node: ApiNode, _: Said) -> int:
    node.need_coordinator()
    why = node.why_not("upgraded")
    if why:
        raise Trouble("cannot finalize the upgrade yet: " + why)
    print_result(node.admin.text("POST", "/cluster/finalize", {}), "Finalized the upgrade.")
    return 0
