"""real_cluster.py: ops/bench cluster: the rates and costs of a running cluster on any machines."""
from __future__ import annotations

import argparse

from tidemark import admin, options
from tidemark.messages import Trouble

from . import cost
from .systems import RealSystem
from .tool import ME, Failed, say

LOADS = "own:64/node,%s:32/node,large:2/node"


def parse_arguments(argv: list[str]) -> argparse.Namespace:
    p = argparse.ArgumentParser(prog=ME + " cluster", add_help=False, allow_abbrev=False)
    for option in ("--server", "--metrics", "--lmtp"):
        p.add_argument(option, action="append", default=[])
    p.add_argument("--admin", default=admin.usual())
    p.add_argument("--token-file", default="")
    p.add_argument("--domain", default="")
    p.add_argument("--tls", action="store_true")
    o = cost.parse_common_arguments(p, argv, runs=3, seconds=3.0)
    if not o.server or len(o.metrics) != len(o.server) or len(o.lmtp) not in (0, len(o.server)):
        raise Failed("give --server and --metrics (and --lmtp, if at all) once for each node, in "
                     "the same order")
    return o


def main(argv: list[str]) -> int:
    o = parse_arguments(argv)
    loads = cost.parse_loads(o.loads or LOADS % ("lmtp" if o.lmtp else "append"))
    if not o.lmtp and any(load.mode == "lmtp" for load in loads):
        raise Failed("the load 'lmtp' requires --lmtp")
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
