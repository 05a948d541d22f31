"""real_cluster.py: ops/bench cluster: the rates and costs of a running cluster on any machines."""
from __future__ import annotations

import argparse

from tidemark import admin, options
from tidemark.messages import Trouble

from . import cost
from .systems import RealSystem
from .tool import Failed, say

LOADS = "own:64/node,%s:32/node,large:2/node"


def main(o: argparse.Namespace) -> int:
    cost.check_common_options(o)
    if not o.server or len(o.metrics) != len(o.server) or len(o.lmtp) not in (0, len(o.server)):
        raise Failed("give --server and --metrics (and --lmtp, if at all) once for each node, in "
                     "the same order")
    loads = cost.parse_loads(o.loads or LOADS % ("lmtp" if o.lmtp else "append"))
    if not o.lmtp and any(load.mode == "lmtp" for load in loads):
        raise Failed("the load 'lmtp' requires --lmtp")
    if not o.tls and any(load.tls for load in loads):
        raise Failed("the loads 'login' and 'resume' require --tls")
    cost.check_roles(o, [len(o.server)])
    nodes = [{"imap": imap, "admin": options.admin("--metrics", metrics)}
             for imap, metrics in zip(o.server, o.metrics)]
    for node, lmtp in zip(nodes, o.lmtp):
        node["lmtp"] = lmtp
    system = RealSystem(admin.Admin(o.admin, o.token_file), nodes, o.tls,
                        o.domain and options.domain("--domain", o.domain))
    members = {node["id"] for node in system.admin.get("/cluster").get("nodes", [])
               if node["state"] == "member"}
    if missing := sorted(members - {node["id"] for node in system.nodes}):
        raise Failed("the cost is summed over all nodes, but --metrics lacks node " +
                     ", ".join(map(str, missing)))
    try:
        cost.publish(cost.measure_all([system], loads, o), o.out, "cluster.jsonl")
    finally:
        try:
            system.delete_accounts()
        except Trouble as e:
            say("cannot delete the accounts %s: %s" % (system.user.replace("%u", "*"), e))
    return 0
