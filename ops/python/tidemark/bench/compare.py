"""compare.py: Tidemark, Dovecot and Cyrus on this machine, in turns."""
import os
import re
import shutil
import signal
import tempfile

from . import report
from .servers import ACCOUNTS, Tidemark, everybody, measure_server
from .tool import Failed, Results, machine, measure, say, wait_quiet
from .trial_cluster import measure_with_kill

RATES = (250, 1000, 4000, 8000, 16000, 32000)
KILL_ROW = "flags-shared, owner killed"


class Row:
    def __init__(self, name, mode, clients, *args, seconds=None, cold=False, ours=False):
        """`ours`: only Tidemark is measured."""
        self.name, self.mode, self.clients = name, mode, clients
        self.args, self.seconds = list(args), seconds
        self.cold, self.ours = cold, ours


# Modes that need an extension which a program does not have.
LACKING = {"annotations": "dovecot", "sort-page": "cyrus"}


def can_run(server, row):
    return isinstance(server, Tidemark) or not (row.ours or LACKING.get(row.mode) == server.program)


def thousands(n):
    return "{:,}".format(n)


def rows_of(o):
    """What is measured, in the order of the table."""
    few = o.quick
    large = o.large
    rows = [Row("%s, %d client%s" % (mode, n, "s" * (n > 1)), mode, n)
            for mode, clients in (("flags-shared", (1, 8, 32, 128)), ("flags-own", (1, 8, 32)),
                                  ("flags-people", (8, 32)), ("annotations", (8, 32)),
                                  ("claims", (1, 8, 32)))
            for n in clients if n in (8, 32) or not few]
    one = ["--accounts", 1]
    rows += [
        Row("flags-mixed, 32 clients", "flags-mixed", 32, "--mailboxes", 10 if few else 100),
        Row("changedsince, 10 of 1,000", "changedsince", 8),
        Row("qresync, 10 of 1,000", "qresync", 8),
        Row("changedsince, 10 of %s" % thousands(large), "changedsince", 8, "--messages", large,
            *one),
        Row("qresync, 10 of %s" % thousands(large), "qresync", 8, "--messages", large, *one),
        Row("append, 1 to 4 KiB", "append", 32),
        Row("append, 10 MB", "append", 2, "--size", 10 * 1000 * 1000, seconds=max(5, o.seconds)),
        Row("lmtp, 1 to 4 KiB", "lmtp", 32),
        Row("fetch, 1 to 4 KiB", "fetch", 32, "--messages", 250),
        Row("noop, 32 clients", "noop", 32, *one),
        Row("idle, 32 clients told", "idle", 33),
        Row("select, %s messages" % thousands(large), "select", 8, "--messages", large, *one),
        Row("search, %s messages" % thousands(large), "search", 1, "--messages", large, *one),
        Row("sort, %s messages" % thousands(large), "sort", 1, "--messages", large, *one),
        Row("sort-page, %s messages" % thousands(large), "sort-page", 1, "--messages", large, *one),
        Row("thread, %s messages" % thousands(large), "thread", 1, "--messages", large, *one),
        Row("connections, %s idle" % thousands(o.connections), "connections", o.connections,
            "--accounts", 32, "--messages", 100, seconds=1),
        Row("day, 32 clients", "day", 32),
        Row("list-own, %s mailboxes" % thousands(o.listed), "list-own", 8, "--mailboxes", o.listed),
        Row("list-shared, %s mailboxes" % thousands(o.listed), "list-shared", 8, "--mailboxes",
            o.listed),
    ]
    return [r for r in rows if re.search(o.rows, r.name)]


def jmap_rows_of(o):
    """The large mailboxes have accounts of their own. Cyrus has no events, and needs many minutes
    to take in the larger mailbox."""
    small, large = (("--messages", o.large * 10**i, "--user", "bench%d" % (ACCOUNTS - i))
                    for i in range(2))
    few, many, streams = thousands(small[1]), thousands(large[1]), o.connections * 10
    rows = [
        Row("jmap-seen-own, 1 client", "jmap-seen-own", 1),
        Row("jmap-seen-shared, 32 clients", "jmap-seen-shared", 32),
        Row("jmap-seen-own, 32 clients", "jmap-seen-own", 32, "--messages", 100),
        *(Row("%s, %s mails" % (mode, few), mode, 1, *small)
          for mode in ("jmap-page", "jmap-page-mails", "jmap-page-changed", "jmap-changes")),
        *(Row("%s, %s mails" % (mode, many), mode, 1, *large, ours=True)
          for mode in ("jmap-page", "jmap-page-mails", "jmap-page-changed")),
        Row("jmap-page, %s mails, after a restart" % many, "jmap-page", 1, *large, seconds=0.1,
            cold=True, ours=True),
        Row("jmap-events, %s streams" % thousands(streams), "jmap-events", streams + 1,
            "--accounts", ACCOUNTS, "--messages", 10, "--warm-up", 1,
            seconds=o.seconds if o.quick else 5, ours=True),
    ]
    return [r for r in rows if re.search(o.rows, r.name)]


def add_defaults(o):
    o.rounds = o.rounds or (1 if o.quick else 3)
    o.seconds = o.seconds or (1 if o.quick else 2)
    o.large = o.large or (2000 if o.quick else 10000)
    o.connections = o.connections or (100 if o.quick else 1000)
    o.listed = 50 if o.quick else 1000


def chosen(o, jmap=False):
    servers = everybody()
    names = o.servers.split(",") if o.servers else [s.key for s in servers]
    for name in names:
        if name not in [s.key for s in servers]:
            raise Failed("unknown server '%s'; choose from %s"
                         % (name, ", ".join(s.key for s in servers)))
    return [s for s in everybody(jmap) if s.key in names]


class Comparison:
    def __init__(self, o, results):
        self.o, self.results = o, results

    def add(self, server, row, kind, number, run):
        """Measure, or note why that was not possible: the others go on."""
        wait_quiet()
        line = {"run": kind, "round": number, "row": row, "server": server.key,
                "label": server.label, "on_disk": server.on_disk}
        try:
            line.update(run())
        except Failed as e:
            say("%s, %s: %s" % (server.key, row, e))
            line.update(ok=False, failed=str(e))
        if not self.o.quick and not server.wait_idle():
            say("%s is still working, which distorts the next run" % server.key)
            line.update(still_working=True)
        self.results.add(line)
        return line

    def measure_row(self, server, row, number):
        args = ["--clients", row.clients, "--seed", number,
                "--seconds", row.seconds or self.o.seconds,
                "--warm-up", 1 if self.o.seconds >= 2 else 0.3] + row.args
        self.add(server, row.name, "compare", number,
                 lambda: measure_server(server, row.mode, args, row.cold))

    def measure_rates(self, server, number):
        """Latency at a given load, until the server does not keep up."""
        for rate in RATES:
            args = server.args() + ["--clients", 32, "--seconds", self.o.seconds, "--rate", rate,
                                    "--warm-up", 0.5]
            line = self.add(server, "rate %d" % rate, "rates", number,
                            lambda: measure("flags-shared", args))
            if line.get("per_second", 0) < 0.9 * rate or line.get("p50_us", 0) > 500000:
                return

    def measure_kill(self, server, number):
        seconds = 6 if self.o.quick else 12
        args = server.args() + ["--clients", 32, "--seconds", seconds]

        def run():
            try:
                return measure_with_kill("flags-shared", args, server.dir, "bench1", seconds / 3)
            finally:
                server.run()  # learns the new process id, by which CPU time and memory are read
        self.add(server, KILL_ROW, "kill", number, run)

    def measure_rows(self, servers, rows, number):
        """Row by row, each server once; another begins each time."""
        for k, row in enumerate(rows):
            first = (k + number) % len(servers)
            for server in servers[first:] + servers[:first]:
                if can_run(server, row):
                    say("round %d of %d: %s: %s" % (number, self.o.rounds, row.name, server.key))
                    self.measure_row(server, row, number)

    def jmap_round(self, servers, number):
        self.measure_rows(servers, jmap_rows_of(self.o), number)

    def round(self, servers, number):
        where = "round %d of %d: " % (number, self.o.rounds)
        self.measure_rows(servers, rows_of(self.o), number)
        for server in servers:
            if re.search(self.o.rows, "rates"):
                say(where + "latency at a given load: " + server.key)
                self.measure_rates(server, number)
            if server.key == "tidemark-3" and re.search(self.o.rows, "kill"):
                say(where + "killing the leader")
                self.measure_kill(server, number)


def own_directory(parent):
    """A new one, that the users of other servers may enter."""
    os.makedirs(parent, exist_ok=True)
    made = tempfile.mkdtemp(prefix="tidemark-bench-", dir=parent)
    os.chmod(made, 0o755)
    return made


def start_all(servers, data, started):
    for server in servers:
        say("starting " + server.label)
        started.append(server)
        server.start(data)


def stop_each(started):
    while started:
        try:
            started[0].stop()
        except Failed as e:
            say("%s: %s" % (started[0].key, e))
        del started[0]


def stop_all(started, data):
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    stop_each(started)
    shutil.rmtree(data, ignore_errors=True)


def minutes(o, servers):
    """A run, with what is prepared and verified; and the loads, of which some are given up."""
    runs = len(rows_of(o) + jmap_rows_of(o)) + len(RATES) / 2 * bool(re.search(o.rows, "rates"))
    return 1 + o.rounds * len(servers) * runs * (o.seconds + 2.5) / 60


def main(o):
    add_defaults(o)
    servers = chosen(o)
    results = Results(os.path.join(o.out, "compare.jsonl"))
    o.data = own_directory(o.data)
    results.add(machine(o.data))
    started = []
    try:
        comparison = Comparison(o, results)
        say("this takes about %d minutes" % minutes(o, servers))
        if rows_of(o) or re.search(o.rows, "rates") or re.search(o.rows, "kill"):
            start_all(servers, o.data, started)
            for number in range(1, o.rounds + 1):
                comparison.round(servers, number)
            stop_each(started)
        servers = chosen(o, jmap=True) # others: what Cyrus needs for JMAP slows its IMAP
        if servers and jmap_rows_of(o):
            start_all(servers, o.data, started)
            for number in range(1, o.rounds + 1):
                comparison.jmap_round(servers, number)
    finally: # also of a run that was ended early
        stop_all(started, o.data)
        report.write(o.out)
    return 0 if results.failed == 0 else 1
