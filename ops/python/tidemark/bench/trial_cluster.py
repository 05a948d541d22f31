"""trial_cluster.py: ops/bench MODE --cluster DIR [--kill-at S]: a run on a cluster of ops/cluster,
in which the node that leads the partition can be killed. For a terminal or --json, ops/bench also
passes a run without --cluster through here."""
import json
import os
import shlex

from tidemark.output import print_result

from .result_text import result_lines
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


def measure_cluster(o):
    o.user = o.user or ["demo"]
    processes = json.loads(script("cluster", "status", "--dir", o.cluster, "--quiet"))
    args = cluster_args(processes) + load_options(o)
    if o.kill_at is None:
        return measure(o.verb, args)
    if len(processes["nodes"]) < 3:
        raise Failed("--kill-at requires a cluster of at least three nodes")
    account = o.user[-1].replace("%u", "1")
    return measure_with_kill(o.verb, args, os.path.abspath(o.cluster), account, o.kill_at)


def main(o):
    if not o.cluster and (o.kill_at is not None or not o.server):
        raise Failed("--cluster is missing" if o.server else "--server or --cluster is missing")
    result = measure_cluster(o) if o.cluster else measure(o.verb, load_options(o), limit=None)
    print_result(json.dumps(result), result_lines)
    return 0 if result["ok"] else 1
