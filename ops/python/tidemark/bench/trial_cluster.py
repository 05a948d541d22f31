"""trial_cluster.py: ops/bench MODE --cluster DIR [--kill-at S]: a run on a cluster of ops/cluster,
in which the node that leads the partition can be killed."""
import json
import os
import shlex

from .servers import cluster_args
from .tool import ROOT, Failed, measure, script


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


def load_options(o):
    """Returns the options that are meant for the load generator."""
    words = []
    for option in o.row.options:
        value = getattr(o, option.attribute)
        if option.repeat:
            words += [word for one in value for word in (option.name, one)]
        elif value is True:
            words.append(option.name)
    return words


def main(o):
    if not o.cluster:
        raise Failed("--cluster is missing")
    o.user = o.user or ["demo"]
    processes = json.loads(script("cluster", "status", "--dir", o.cluster, "--quiet"))
    args = cluster_args(processes) + load_options(o)
    if o.kill_at is None:
        result = measure(o.verb, args)
    elif len(processes["nodes"]) < 3:
        raise Failed("--kill-at requires a cluster of at least three nodes")
    else:
        account = o.user[-1].replace("%u", "1")
        result = measure_with_kill(o.verb, args, os.path.abspath(o.cluster), account, o.kill_at)
    print(json.dumps(result))
    return 0 if result["ok"] else 1
