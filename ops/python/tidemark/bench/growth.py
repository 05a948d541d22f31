"""growth.py: what becomes of Tidemark's speed when there is more of everything (axes.py)."""
import argparse
import os
import resource

from . import report
from .axes import AXES, Run, sizes
from .compare import own_directory, start_all, stop_all
from .servers import Tidemark, free_ports, measure_server
from .tool import Failed, Results, machine, say

FILES_BESIDE = 1000  # that a server has open beside its connections, at most


def add_defaults(o: argparse.Namespace) -> None:
    o.max = o.max or (1000 if o.quick else 10 ** 6)
    o.seconds = o.seconds or (1 if o.quick else 3)
    o.only = list(AXES) if o.only is None else o.only.split(",")
    for what in o.only:
        if what not in AXES:
            raise Failed("--only: unknown value '%s'; choose from %s" % (what, ", ".join(AXES)))


def most_connections() -> int:
    """A process has no more: the server, and the load generator as well."""
    return resource.getrlimit(resource.RLIMIT_NOFILE)[1] - FILES_BESIDE


def accounts_of(run: Run, n: int) -> int:
    """Owners of shared mailboxes come behind the account that looks."""
    args = run.args(n)
    return 1 + int(str(args[args.index("--accounts") + 1])) if "--accounts" in args else 0


class Growth:
    def __init__(self, o: argparse.Namespace, results: Results) -> None:
        self.o, self.results = o, results

    def add(self, what: str, size: int, server: Tidemark, run: Run) -> None:
        say("%s %s: %s" % ("{:,}".format(size), what, run.mode))
        line = {"run": "growth", "what": what, "size": size, "server": server.key,
                "mode": run.mode, "job": run.job}
        try:
            line.update(measure_server(server, run.mode,
                                       ["--seconds", self.o.seconds] + run.args(size)))
        except Failed as e:
            say(str(e))
            line.update(ok=False, failed=str(e))
        self.results.add(line)

    def axis(self, what: str, server: Tidemark) -> None:
        most = self.o.max
        if what == "connections" and most_connections() < min(most, AXES[what].most):
            most = most_connections()
            say("ulimit -Hn allows only {:,} connections".format(most))
        for n in sizes(what, most):
            for run in AXES[what].runs:
                if accounts_of(run, n) > server.accounts:
                    server.have_accounts(accounts_of(run, n))
                self.add(what, n, server, run)

    def nodes(self, data: str) -> None:
        for n in sizes("nodes", self.o.max):
            server = Tidemark("nodes-%d" % n, "Tidemark, %d node%s" % (n, "s" * (n > 1)), "", n,
                              free_ports(), accounts=32)
            started: list[Tidemark] = []
            try:
                start_all([server], data, started)
                for run in AXES["nodes"].runs:
                    self.add("nodes", n, server, run)
            finally:
                stop_all(started, os.path.join(data, server.key))


def main(o: argparse.Namespace) -> int:
    add_defaults(o)
    results = Results(os.path.join(o.out, "growth.jsonl"))
    o.data = own_directory(o.data)
    results.add(machine(o.data))
    growth = Growth(o, results)
    started: list[Tidemark] = []
    try:
        if set(o.only) - {"nodes"}:
            server = Tidemark("tidemark", "Tidemark, one node", "", 1, free_ports(),
                              accounts=32)
            start_all([server], o.data, started)
            for what in [w for w in AXES if w in o.only and w != "nodes"]:
                growth.axis(what, server)
        if "nodes" in o.only:
            growth.nodes(o.data)
    finally:
        stop_all(started, o.data)
    report.write(o.out)
    return 0 if results.failed == 0 else 1
