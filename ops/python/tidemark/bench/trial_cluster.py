"""trial_cluster.py: ops/bench MODE --cluster DIR [--kill-at S]: a run on a cluster of ops/cluster,
in which the node that leads the partition can be killed."""
import argparse
import json
import os
import shlex

from .servers import cluster_args
from .tool import ME, ROOT, Failed, measure, script


def kill_command(directory, account):
    """A shell command that kills the leader, and who that is now."""
    node = script("cluster", "owner", "--dir", directory, "--account", account)
    tool = os.path.join(ROOT, "ops", "cluster")
    return node, " ".join([shlex.quote(tool), "kill", "--dir", shlex.quote(directory),
                           "--node", node, ">/dev/null"])


def measure_with_kill(mode, args, directory, account, seconds):
    """The killed node is started again afterwards."""
    node, command = kill_command(directory, account)
    try:
        result = measure(mode, list(args) + ["--at", "%g:%s" % (seconds, command)])
    finally:
        script("cluster", "start", "--dir", directory, "--node", node)
    return dict(result, killed_node=int(node))


def main(argv):
    p = argparse.ArgumentParser(prog=ME, add_help=False, allow_abbrev=False)
    p.add_argument("mode")
    p.add_argument("--cluster", required=True)
    p.add_argument("--kill-at", type=float)
    p.add_argument("--user", default="demo")
    o, rest = p.parse_known_args(argv)
    processes = json.loads(script("cluster", "status", "--dir", o.cluster, "--quiet"))
    args = cluster_args(processes) + ["--user", o.user] + rest
    if o.kill_at is None:
        result = measure(o.mode, args)
    elif len(processes["nodes"]) < 3:
        raise Failed("--kill-at requires a cluster of at least three nodes")
    else:
        account = o.user.replace("%u", "1")
        result = measure_with_kill(o.mode, args, os.path.abspath(o.cluster), account, o.kill_at)
    print(json.dumps(result))
    return 0 if result["ok"] else 1
