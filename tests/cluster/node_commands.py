"""Runs a script of ops/ against one node of a cluster."""
import json
import os
import subprocess

from lib.clusters import ROOT
from lib.server import binary


def run_on(cluster, node, script, *args):
    command = [os.path.join(ROOT, "ops", script), *map(str, args),
               "--admin", cluster.nodes[node]["admin"]]
    return subprocess.run(command, env=dict(os.environ, TIDEMARKD=binary()), text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=300)


def ops(cluster, node, script, *args, code=0):
    """Its last line; with `code` what it said."""
    r = run_on(cluster, node, script, *args)
    assert r.returncode == code, r.stderr
    return r.stderr if code else json.loads(r.stdout.splitlines()[-1])
