"""matrix.py: a failure in the middle of what an operator does (actions.py times breaks.py), while
every partition is used. Whatever the seed, when the failure is over

- every partition serves again within SERVES_LIMIT: a SELECT, an APPEND, a conditional STORE;
- nobody who was there waits longer than WAIT_LIMIT for all of these, new connections included;
- nothing that was answered OK is lost, nothing happened twice, no number went back (ledger.py);
- the action was done, or refused with a line that says why, and can then be repeated.

A cell whose failure found nothing to hit while the action was going on is played again, with an earlier
moment; in the end it is NotDone, which is neither passed nor failed.

One cell: tests/cluster/test_matrix.py -k 'ACTION and FAILURE'. Random ones for some time, at any
size: tests/chaos/run --cells.
"""
import contextlib
import json
import os
import random
import shutil
import signal
import threading
import time

from lib import actions, breaks
from lib.field import PARTITIONS, Field
from lib.ledger import Ledger

SERVES_LIMIT = 30.0
WAIT_LIMIT = 20.0  # two on a busy machine; what hangs is refused after 30
ACTION_LIMIT = 200.0
WHOLE_LIMIT = 90.0
START_LIMIT = 60.0  # until the last process of a cluster that was down is there
TRIES = 6


class NotDone(Exception):
    """The cell was not what it is called. `took`: seconds of the action."""

    def __init__(self, why, took):
        super().__init__(why)
        self.took = took


class Doing(threading.Thread):
    """The action, while the failure comes and goes."""

    def __init__(self, action):
        super().__init__(daemon=True)
        self.action, self.said, self.error = action, None, None
        self.begun = time.monotonic()
        self.start()

    def run(self):
        try:
            self.said = self.action.run()
        except BaseException as e:  # told by over()
            self.error = e
        self.took = time.monotonic() - self.begun

    def over(self):
        """None, or what was said instead of doing it."""
        self.join(ACTION_LIMIT)
        assert not self.is_alive(), "it is not over %g s after the failure" % ACTION_LIMIT
        if self.error:
            raise self.error
        return self.said


class Matrix:
    def __init__(self, say=print, nodes=3):
        """SIGTERM ends what it started, too: a run may have a time-out."""
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        self.say, self.nodes = say, nodes
        self.field = None

    def may_be(self, name, failure):
        """Returns why this machine cannot play the cell, or None."""
        self.ready(0)
        needs = (actions.ALL[name].needs, breaks.ALL[failure].needs)
        if "net" in needs and not self.field.net:
            return "no network namespaces here: " + self.field.why_no_net
        if "disks" in needs and not self.field.disk(self.field.ids()[0]):
            return "no small disk can be mounted here"
        return None

    def ready(self, grows):
        """A cluster that is whole, and has ids left for so many new nodes."""
        if self.field and not self.field.may_grow(grows):
            self.end()
        if self.field is None:
            self.field = Field(self.nodes)
            self.field.ledger = Ledger(self.field, PARTITIONS)

    def play(self, name, failure, seed):
        """One cell. A cluster in which something went wrong is not used again."""
        kind = actions.ALL[name]
        within = kind.seconds  # the failure comes
        for left in reversed(range(TRIES)):
            self.ready(kind.grows)
            kind.clear(self.field)
            while len(self.field.ids()) < self.nodes:
                self.field.add()
            rng = random.Random("%s %s %d %d" % (name, failure, seed, left))
            try:
                self.play_in(self.field, kind(self.field, rng), breaks.ALL[failure], rng, within)
                return
            except NotDone as e:
                self.say("  not done: %s; the action took %.1f s" % (e, e.took))
                within = min(within, e.took) / 2  # a failure needs time to begin
                if not left:
                    raise
            except BaseException as e:
                self.say("  failed: %s" % str(e)[:3000])
                self.keep()
                raise

    def play_in(self, f, action, failure, rng, within):
        begun = time.monotonic()
        f.ledger.start(rng.randrange(1 << 30))
        roles = action.prepare()
        broken = failure(f, roles, rng)
        prepared = time.monotonic()
        doing = Doing(action)
        missed = self.strike(broken, doing, within, rng)
        self.say("%s, %s: %s" % (type(action).__name__, roles, missed or broken.said))
        if not action.serves:
            doing = self.started(doing)
        since = f.ledger.whole_since = time.monotonic()
        served = f.ledger.wait_served(since, SERVES_LIMIT, rng)
        broken.settle()
        self.repeat(action, doing.over())
        if action.advice:
            self.say("  rightly refused: " + action.advice)
        action.after()
        f.ops("status")
        f.wait_healthy(WHOLE_LIMIT)
        whole = time.monotonic() - since
        longest, late = f.ledger.stop()
        assert late < WAIT_LIMIT, "a client waited %.1f s more after the failure's end" % late
        f.ledger.check(rng)
        f.close_clients()
        assert not f.complaints(), f.complaints()[:5]
        self.say("  served after %.1f s, whole after %.1f s; longest wait %.1f s, %.1f s of it after "
                 "the failure; prepared in %.1f s, all took %.1f s" % (
                     served, whole, longest, late, prepared - begun, time.monotonic() - begun))
        if missed:
            raise NotDone(missed, doing.took)

    @staticmethod
    def strike(broken, doing, within, rng):
        """The failure comes and goes. None, or why it did not while the action was going on."""
        moment, lasts = rng.uniform(0, within), rng.uniform(*broken.lasts)
        doing.join(moment)
        while doing.is_alive():
            if broken.begin():
                moment, in_time = time.monotonic() - doing.begun, doing.is_alive()
                if in_time:
                    time.sleep(lasts)
                broken.end()
                broken.said += ", at %.1f s for %.1f s" % (moment, lasts)
                return None if in_time else "too late: " + broken.said
            doing.join(rng.uniform(0, within / 4))
        return "nothing was hit while the action was going on"

    def started(self, doing):
        """Until each node runs: only then can they be expected to serve. Who refused is asked again."""
        f, end = self.field, time.monotonic() + START_LIMIT
        while not all(f.is_up(n) for n in f.ids()):
            assert time.monotonic() < end, "not every node was started within %g s" % START_LIMIT
            if not doing.is_alive() and (said := doing.over()):
                self.say("  it said: " + said)
                doing = Doing(doing.action)
            time.sleep(0.02)
        return doing

    def repeat(self, action, said):
        """What was refused is done when there is nothing in its way."""
        if said is None:
            return
        self.say("  it said: " + said)
        if action.serves and not self.field.away:  # else it is whole only afterwards
            self.field.ops("status")
            self.field.wait_until(action.may_be_repeated, WHOLE_LIMIT, "ready for another try")
        again = action.run()
        assert again is None, "said again, with nothing in its way: " + again

    def keep(self):
        """The logs, for whoever looks for the cause."""
        f = self.field
        try:
            status = f.status()
            self.say("  why: %s" % "; ".join(status["why"][:6]))
        except Exception as e:  # the first error counts
            self.say("  no status: %s" % e)
        for node in f.ids():
            with contextlib.suppress(Exception), open("%s/node%d/cluster.json" % (f.dir, node), "w") as out:
                json.dump(f.admin(node).checked("GET", "/cluster"), out)
        kept = f.dir + ".kept"
        shutil.copytree(f.dir, kept, symlinks=True, ignore_dangling_symlinks=True,
                        ignore=shutil.ignore_patterns("mail", "data", "copy", "*.key", "owner"))
        self.say("  the logs are kept in " + kept)
        self.end()

    def end(self):
        if self.field:
            self.field.end()
            self.field = None


def play_random(seconds, seed, nodes, only, say):
    """Random cells one after the other: how many passed, and those that failed. `only`: names of
    actions or failures."""
    rng, end, passed, failed = random.Random(seed), time.monotonic() + seconds, 0, []
    chosen = [(a, b) for a, b in cells() if not only or {a, b} & set(only)]
    m = Matrix(say, nodes)
    try:
        while time.monotonic() < end:
            a, b = rng.choice(chosen)
            one = rng.randrange(1 << 31)
            if m.may_be(a, b):
                continue
            say("%s and %s, seed %d" % (a, b, one))
            try:
                m.play(a, b, one)
                passed += 1
            except NotDone:
                pass  # it was said
            except Exception as e:
                failed.append("%s and %s, seed %d: %s" % (a, b, one, str(e)[:2000]))
    finally:
        m.end()
    return passed, failed


def cells():
    """(action, failure), so ordered that each finds most of what it needs."""
    return [(a, b) for b in breaks.ALL for a in actions.ALL]


def seed_of(given):
    return given if given is not None else int.from_bytes(os.urandom(4), "big")
