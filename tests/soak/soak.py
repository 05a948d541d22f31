"""The course of a soak: rounds of work and faults, each followed by a pause. See tests/soak/run."""
import argparse
import contextlib
import itertools
import os
import random
import signal
import sys
import threading
import time

import actions
import audits
import clients
import mistakes
import resources
import upgrade
from faults import FAMILIES, SoakFaults, schedule
from lib import checker, history, replicas
from logs import Logs
from model import Model
from queues import Queue
from sites import LAYOUTS, UPLOAD_SECONDS, Site
from staff import Staff
from tally import Tally

USERS = 5
COMPLETE_SECONDS = 120  # A shorter run need not do every kind of work.
# A shorter run has only short faults, and one of each family. It may end before its erasure does.
LONG_SECONDS = 1200
ROUND_SECONDS = (20, 60)  # a third of the run, within these limits
OVERTIME_SECONDS = 420  # for the work that is still missing when the time is up
CHECKER_PAUSE = 0.4  # seconds between two requests of each of its clients


class Soak:
    def __init__(self, options, site, tally):
        self.options, self.seed, self.site, self.tally = options, options.seed, site, tally
        self.rng, self.model, self.queue = random.Random(options.seed), Model(USERS), Queue()
        self.staff = Staff(site, self.rng)
        self.is_working = threading.Event()  # The clients and the operator wait in a pause.
        self.is_long = is_long = options.seconds >= LONG_SECONDS
        self.faults = SoakFaults(site, random.Random("%d faults" % self.seed), tally.say,
                                 longest=20 if is_long else 4)
        families = self.faults.families()
        if options.only:
            families = {name: [name] for name in options.only}
        first, self.next_faults = schedule(families, random.Random("%d schedule" % self.seed),
                                           is_long)
        self.due_faults = ["fault " + name for name in first]
        self.postponed = set(upgrade.LATE_KINDS if options.upgrade else ())  # kinds of work
        self.end = tally.begun + options.seconds
        self.operator = actions.Operator(self)
        self.clients = [clients.Client(self, user) for user in self.model.users]
        self.audits, self.logs = audits.Audits(self), Logs(site, self.faults, self.staff)
        self.resources = resources.Resources(site, tally)

    def work_of_rounds(self):
        if self.options.seconds < COMPLETE_SECONDS:
            return []
        return clients.KINDS + actions.KINDS + self.due_faults

    def has_work_left(self):
        return time.monotonic() < self.end + OVERTIME_SECONDS and \
            self.tally.missing(self.work_of_rounds())

    def expected(self):
        always = ["check " + name for name in ("verify", "logs", "switch", "replicas")]
        if self.is_long:
            always += ["action erase", "action forget-backups"]
        if self.options.upgrade:
            always += upgrade.KINDS
        return always + resources.kinds() + audits.KINDS + self.work_of_rounds()

    def run(self):
        self.operator.set_up()
        self.operator.create(self.queue)
        self.staff.set_up()
        for thread in self.clients + [self.operator]:
            thread.start()
        if self.options.upgrade:
            upgrade.Upgrade(self).run()
            self.postponed.clear()
            self.end = time.monotonic() + self.options.seconds
        if self.tally.must_stop():
            return
        self.operator.mark_queue(self.queue)
        self.audits.push()
        self.operator.start_erasure()
        least, most = ROUND_SECONDS
        seconds, is_last = min(max(self.options.seconds / 3, least), most), False
        for number in itertools.count(1):
            if is_last or self.tally.must_stop():
                break
            is_last = number > 1 and time.monotonic() + 2 * seconds > self.end
            self.tally.say("round %d, at %s" % (number, time.strftime("%T", time.gmtime())))
            self.play_round(seconds, self.seed + number, is_last)
            self.pause()
            mistakes.provoke(self.site, self.options.mistake)
            self.resources.sample()
        self.finish()

    @contextlib.contextmanager
    def working(self, seconds, seed):
        """Lets the clients and the operator work. Yields the time of the last fault's start."""
        races = checker.Checker(self.site.cluster)
        self.site.callback(races.kill)
        races.start(seconds, seed, "--clients", "2", "--pause", str(CHECKER_PAUSE))
        self.is_working.set()
        races.wait_for_clients()
        yield races.end - 3
        self.is_working.clear()
        with self.tally.checking("check verify"):
            races.check_verdict()
            races.check_clients(races.read_clients(self.faults, upload_seconds=UPLOAD_SECONDS))
            races.reset_accounts()
            self.tally.count("check verify")

    def play_round(self, seconds, seed, is_last):
        with self.working(seconds, seed) as end:
            while not self.tally.must_stop() and (time.monotonic() < end or
                                                  is_last and self.has_work_left()):
                if time.monotonic() < end or self.tally.missing(self.due_faults):
                    self.inflict(next(self.next_faults))
                time.sleep(self.rng.uniform(0.3, 1.5))

    def play_faults(self, seconds, names):
        """Plays a round with exactly these faults, and its pause."""
        with self.working(seconds, self.rng.randrange(2 ** 31)) as end:
            for name in names:
                if not self.tally.must_stop():
                    self.inflict(name)
            time.sleep(max(end - time.monotonic(), 0))
        self.pause()

    def inflict(self, name):
        if name is None or not self.faults.is_possible(name):
            return
        with self.tally.checking("action erase"):
            if name in ("add-node", "remove-node") and \
                    time.monotonic() + actions.ERASURE_LIMIT / 2 < self.end:
                self.operator.start_erasure()
            else:  # Only a poll passes the request to new nodes and to the standby.
                self.operator.is_erased()
        with self.tally.checking("fault " + name):
            self.faults.inflict(name)
            self.tally.count("fault " + name)

    def pause(self):
        with self.operator.lock:
            for client in self.clients:
                with client.user.lock:
                    client.disconnect()
        if not self.tally.must_stop():
            self.audits.run()
        with self.tally.checking("action erase"):
            self.operator.is_erased()
        self.check_logs()

    def check_logs(self):
        with self.tally.checking("check logs"):
            self.logs.check()
            self.tally.count("check logs")

    def finish(self):
        with self.tally.checking("action erase"):
            while self.is_long and not self.tally.must_stop() and not self.operator.is_erased():
                time.sleep(1)
        self.resources.check()
        if self.tally.must_stop():
            return
        self.check_logs()
        with self.tally.checking("check switch"):
            self.audits.switch()
            self.tally.count("check switch")
        with self.tally.checking("check replicas"):
            replicas.assert_identical(self.site.cluster)
            assert not self.site.cluster.complaints(), self.site.cluster.complaints()
            self.tally.count("check replicas")


def fault_names(text):
    names = text.split(",")
    if set(names) - {name for family in FAMILIES.values() for name in family}:
        raise ValueError(text)
    return names


def main():
    p = argparse.ArgumentParser(prog="tests/soak/run", add_help=False)
    p.add_argument("--seconds", type=int, default=COMPLETE_SECONDS)
    p.add_argument("--seed", type=int, default=random.randrange(2 ** 31))
    p.add_argument("--layout", choices=LAYOUTS, default="cluster")
    p.add_argument("--only", type=fault_names)
    p.add_argument("--mistake")
    for flag in "--upgrade", "--loopback", "--keep", "--mistakes", "--help":
        p.add_argument(flag, action="store_true")
    options = p.parse_args()
    if options.help:
        with open(os.path.join(os.path.dirname(__file__), "run")) as f:
            print("".join(line[2:] or "\n" for line in f.readlines()[1:] if line.startswith("#")))
        return 0
    if options.mistakes:
        return mistakes.run(options.seed)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # and clean up
    release = history.program(upgrade.RELEASE, "release") if options.upgrade else None
    tally, expected = Tally(), []
    with Site(options.layout, tally.say, release) as site, tally.checking("check course"):
        tally.say("seed %d, layout %s, in %s" % (options.seed, options.layout, site.dir))
        site.start(options.loopback, options.mistake)
        soak = Soak(options, site, tally)
        expected = soak.expected()
        soak.run()
        site.is_kept = options.keep or not options.mistake and bool(
            tally.failed or tally.missing(expected))
    return tally.finish(expected)


if __name__ == "__main__":
    sys.exit(main())
