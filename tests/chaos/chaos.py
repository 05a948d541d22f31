"""chaos.py: see tests/chaos/run."""
import argparse
import contextlib
import os
import random
import re
import shutil
import signal
import sys
import time

from lib import matrix, nets, replicas
from lib.checker import Checker
from lib.clusters import Cluster
from lib.faults import CRASH, Faults

HERE = os.path.dirname(os.path.abspath(__file__))
SERVES_LIMIT = 30.0   # seconds until every partition takes changes again after a fault
WHOLE_LIMIT = 120.0   # ... until everything is whole again
# What a log may say only if its disk was full or damaged.
BAD = re.compile(r"level=error(?! msg=\"etcd is unreachable)")


class Chaos:
    def __init__(self, options):
        self.options = options
        self.rng = random.Random(options.seed)
        self.failures = []
        self.served = []  # how long after each fault
        self.begun = time.monotonic()
        self.make_cluster()
        self.faults = Faults(self.cluster, self.rng, self.say)

    def make_cluster(self):
        """In a network of its own and with a disk that can get full, where the machine lets us."""
        o, self.net = self.options, None
        if o.loopback:
            why = "as was asked for"
        else:
            self.net, why = nets.make(o.nodes)
        if self.net is None:
            self.say("on loopback, so nothing is cut, lost or late: " + why)
        small = [self.rng.randint(1, o.nodes)]
        try:
            self.cluster = Cluster(o.nodes, o.etcd, net=self.net, small_disks=small, jmap=True)
        except OSError as e:
            self.say("no disk gets full: " + str(e))
            self.cluster = Cluster(o.nodes, o.etcd, net=self.net, jmap=True)

    def say(self, text):
        print("%6.1f %s" % (time.monotonic() - self.begun, text), flush=True)

    def fail(self, text):
        self.failures.append(text)
        self.say("failed: " + text)

    @contextlib.contextmanager
    def checking(self):
        try:
            yield
        except AssertionError as e:
            self.fail(str(e))

    # ---- the course

    def break_things(self, checker):
        known = self.faults.all()
        chosen = [n for n in (self.options.only.split(",") if self.options.only else known)
                  if n in known]
        end = self.begun + self.options.seconds - 5
        while time.monotonic() < end and not self.failures and checker.is_running():
            time.sleep(self.rng.uniform(0.5, 3))
            name = self.rng.choice(chosen)
            try:
                known[name]()
                since = time.monotonic()
                self.faults.wait_served(SERVES_LIMIT)
                self.served.append((round(time.monotonic() - since, 1), name))
                self.faults.wait_whole(WHOLE_LIMIT)
            except AssertionError as e:
                self.fail("after %s: %s" % (name, e))
            self.faults.whole_again()

    def look_at_clients(self, checker):
        told = checker.read_clients(self.faults)
        self.say("%d ops; longest on nodes that lived: %s" % (told.ops, ", ".join(
            "%.1f s (%s at %.1f)" % (t, k, at - self.begun) for t, k, at in told.longest)))
        with self.checking():
            checker.check_clients(told)

    def look_at_logs(self):
        for node in sorted(self.cluster.nodes_ever):
            lines = self.cluster.log(node).splitlines()
            bad = [line for line in lines if CRASH.search(line) or
                   (BAD.search(line) and node not in self.faults.broken)]
            if bad:
                self.fail("node %d says: %s" % (node, "\n".join(bad[:5])))

    def look_at_disks(self):
        self.cluster.ops("down")
        reports = {node: replicas.check(self.cluster.data(node)) for node in self.cluster.ids()}
        for node, report in reports.items():
            if not report["consistent"]:
                self.fail("ops/check of node %d: %s" % (node, report["text"][-2000:]))
        compared, differences = replicas.compare(reports)
        self.say("compared the replicas of %d partitions" % compared)
        if differences or not compared:
            self.fail("replicas differ, or none could be compared: %s" % differences[:5])

    def run(self):
        self.begun = time.monotonic()
        self.say("seed %d, in %s" % (self.options.seed, self.cluster.dir))
        checker = Checker(self.cluster)
        checker.start(self.options.seconds, self.options.seed, "--clients", "3",
                      "--plot", os.path.join(self.cluster.dir, "plot.html"))
        with self.checking():
            checker.wait_for_clients()
        self.break_things(checker)
        self.say("%d faults; after the worst all was served again within %s s (%s)" % (
            len(self.served), *max(self.served, default=("?", "none"))))
        with self.checking():
            checker.check_verdict()
        with self.checking():
            self.faults.repair_all()
        self.look_at_clients(checker)
        self.look_at_logs()
        self.look_at_disks()

    def end(self, kept):
        if kept:
            copy = self.cluster.dir + ".kept"
            shutil.copytree(self.cluster.dir, copy, symlinks=True, ignore_dangling_symlinks=True,
                            ignore=shutil.ignore_patterns("owner"))  # clear_left() would take it
            print("all of it is kept in " + copy)
        self.cluster.end()


def play_cells(options):
    """The exit code."""
    begun = time.monotonic()

    def say(text):
        print("%6.1f %s" % (time.monotonic() - begun, text), flush=True)
    say("seed %d" % options.seed)
    passed, failed = matrix.play_random(options.seconds, options.seed, options.nodes,
                                        [n for n in options.only.split(",") if n], say)
    for f in failed:
        say("failed: " + f)
    if not passed and not failed:
        say("cannot judge: no failure has hit its action")
    print("%d passed, %d failed" % (passed, len(failed)))
    return 1 if failed or not passed else 0


def main():
    p = argparse.ArgumentParser(add_help=False)
    p.add_argument("--seconds", type=int, default=60)
    p.add_argument("--seed", type=int, default=random.randrange(2 ** 31))
    p.add_argument("--nodes", type=int, default=3)
    p.add_argument("--etcd", type=int, default=1)
    p.add_argument("--only", default="")
    p.add_argument("--loopback", action="store_true")
    p.add_argument("--keep", action="store_true")
    p.add_argument("--cells", action="store_true")
    p.add_argument("--help", action="store_true")
    options = p.parse_args()
    if options.help:
        with open(os.path.join(HERE, "run")) as f:
            print("".join(line[2:] for line in f.readlines()[1:] if line.startswith("#")))
        return 0
    if options.cells:
        return play_cells(options)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("told to end"))  # and clean up
    chaos = Chaos(options)
    kept = True
    try:
        chaos.run()
        kept = options.keep or bool(chaos.failures)
    finally:
        chaos.end(kept)
    print("%d passed, %d failed" % (not chaos.failures, len(chaos.failures)))
    return 1 if chaos.failures else 0


if __name__ == "__main__":
    sys.exit(main())
