"""report.py: ops/node report: what this node knows, for ops/node recover on another machine."""
from __future__ import annotations

from tidemark.messages import say
from tidemark.node.node import ApiNode, Node, Said
from tidemark.output import print_result
from tidemark.waiting import wait_for

MISS_SECONDS = 30  # until then a node's report proves nothing


def misses_etcd(node: Node) -> bool:
    return bool(node.page()["coordinator"].get("health") != "well")


def print_report(node: ApiNode, _: Said) -> int:
    print_result(node.admin.text("GET", "/cluster"),
                 "The report is input for `ops/node recover`. To save it, add: > FILE")
    return 0


def run(node: Node, said: Said) -> int:
    if node.has_etcd():
        say("etcd is still working, so `ops/node recover` will not accept this report")
    else:
        wait_for(MISS_SECONDS, lambda: misses_etcd(node))
    return print_report(node, said)
