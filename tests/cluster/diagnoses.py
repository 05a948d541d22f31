"""What the console and `tidemark status` report of a cluster."""
import os
import subprocess

import pytest

from lib.clusters import ROOT
from tidemark import cluster_state, node_reports

LIMIT = 90.0  # seconds


def console_problems(cluster, node):
    return [p["what"] for p in cluster.admin(node).checked("GET", "/cluster/health")["problems"]
            if p["severity"] == "problem"]


def problems_from_one_machine(cluster, node):
    """Returns what `tidemark status` finds if it can ask only this node, as on a real cluster."""
    ask = node_reports.ask
    with pytest.MonkeyPatch.context() as patch:
        def ask_with_token(target, *page):
            return ask(dict(target, token=cluster.nodes[node].get("token", "")), *page)
        patch.setattr(node_reports, "ask", ask_with_token)
        patch.setattr(cluster_state, "ask", ask_with_token)
        nodes = node_reports.known_to(cluster.nodes[node]["admin"], ask_others=True)
        return cluster_state.status({"nodes": nodes, "etcd": []})[0]["why"]


def screen(cluster):
    return subprocess.run([os.path.join(ROOT, "ops", "cluster"), "status", "--dir", cluster.dir],
                          env=cluster.env, capture_output=True, text=True, timeout=LIMIT).stderr
