"""weights.py: ops/node balance and ops/node weight: how many replicas each node holds."""
from __future__ import annotations

import json

from tidemark import placement
from tidemark.admin import Json
from tidemark.messages import Trouble, Usage, counted, say
from tidemark.node.node import ApiNode, Said
from tidemark.output import print_result
from tidemark.sizes import parse_size
from tidemark.terminal import size_text

WEIGHT_MIN_BYTES, WEIGHT_MAX_BYTES = 1 << 20, 1 << 60  # of the admin API


def need_plan(node: ApiNode, query: str = "") -> Json:
    plan = placement.fetch_plan(node.admin, query)
    if plan is None:
        raise Trouble("the node has no placement plan; it may be starting, or need an upgrade")
    return plan


def show(plan: Json, headline: str) -> None:
    shares = ["node %d: %s%s" % (n["id"], counted(n["planned"], "replica", "replicas"),
                                 ", weight " + size_text(n["weight"]) if n["weight"] else "")
              for n in plan["nodes"]]
    print_result(json.dumps(plan, separators=(",", ":")),
                 "\n".join([headline, *shares, *placement.shortfalls(plan),
                            placement.moves_text(plan)]))


def warn_of_caveats(node: ApiNode, plan: Json) -> None:
    if plan["by"] == "size" and not plan.get("capacity"):
        say("warning: some disks are unknown, so these shares may change; a node may be down or "
            "need an upgrade")
    if any(n["arriving"] for n in plan["nodes"]):
        for row in node.page().get("nodes", []):
            if row.get("aside"):
                say("warning: the partitions of node %d do not move while it is slow or set aside"
                    % row["id"])


def balance(node: ApiNode, said: Said) -> int:
    if said.basis and not said.dry_run:
        node.need_coordinator()
        node.admin.post("/cluster/balance", {"by": said.basis})
    plan = need_plan(node, "?by=" + said.basis if said.basis else "")
    show(plan, "The cluster %s by %s." % ("would balance" if said.dry_run else "balances",
                                          plan["by"]))
    warn_of_caveats(node, plan)
    return 0


def weight(node: ApiNode, said: Said) -> int:
    size = None if said.weight == "auto" else parse_size(said.weight)
    if not size and said.weight != "auto":
        raise Usage("the weight must be a size such as 4T, or `auto`; to empty a node, drain it")
    if size and not WEIGHT_MIN_BYTES <= size <= WEIGHT_MAX_BYTES:
        raise Usage("the weight must be between 1M and %dT" % (WEIGHT_MAX_BYTES >> 40))
    number = node.chosen(said.node)
    node.need_coordinator()
    node.admin.post("/cluster/weights/%d" % number, {"bytes": size})
    plan = need_plan(node)
    show(plan, "Set the weight of node %d." % number)
    warn_of_caveats(node, plan)
    return 0
