"""work_registers.py: each message is a register: its flags are a number that is written once.

Ops: read {uids, polled: after a NOOP, or just after SELECT}, write {uid, flags: all of them},
swap {uid, flags, limit, passed: not in MODIFIED}. The mailbox gets new messages ("generation")
when the numbers are used up or the old have had many ops, so that each history stays short.
"""
import itertools
import threading

from .wire import uids_of
from .work import Client, condstore, literal, mail

BOX = "registers"
NAMES = ["\\answered", "\\draft", "\\flagged"] + ["v%d" % k for k in range(9)]
MESSAGES = 4
OPS_EACH = 2000     # ops of one generation, about, per message
SILENT = 0.3


def flags_of(number):
    return " ".join(sorted(n for k, n in enumerate(NAMES) if number >> k & 1))


class Generation:
    """The messages that are in use now, and the numbers that were not written yet."""

    def __init__(self):
        self.lock = threading.Lock()
        self.uids = []
        self.numbers = None
        self.ops = 0
        self.renewing = False

    def begin(self, uids):
        with self.lock:
            self.uids = list(uids)
            self.numbers = {u: itertools.count(1) for u in uids}
            self.ops = 0

    def draw(self, rng):
        """(uid, a number never written to it), or None: they are used up."""
        with self.lock:
            self.ops += 1
            if self.ops > OPS_EACH * len(self.uids):
                return None
            uid = rng.choice(self.uids)
            number = next(self.numbers[uid])
            return (uid, number) if number < 1 << len(NAMES) else None


class Registrar(Client):
    workload = BOX

    def __init__(self, run, number, generation):
        super().__init__(run, number)
        self.box = run.box(BOX)
        self.generation = generation
        self.known = {}     # uid -> modseq

    def opened(self):
        self.select(self.box, "(CONDSTORE)")
        self.read(fresh=True)

    def step(self):
        what = self.rng.random()
        if what < 0.45:
            self.read()
        else:
            drawn = self.generation.draw(self.rng)
            if drawn is None:
                self.renew()
            elif what < 0.8:
                self.write(*drawn)
            else:
                self.swap(*drawn)

    def renew(self):
        """New messages for all; one client is enough to make them."""
        with self.generation.lock:
            if self.generation.renewing:
                return self.run.over.wait(0.02)
            self.generation.renewing = True
        try:
            self.generation.begin(append_some(self))
        finally:
            self.generation.renewing = False
        return None

    def hear(self, op):
        for uid, _, modseq in op["told"]:
            if modseq is not None:
                self.known[uid] = modseq

    def read(self, fresh=False):
        uids = self.generation.uids
        some = uids if fresh or self.rng.random() < 0.2 else [self.rng.choice(uids)]
        polled = self.rng.random() < 0.6
        self.hear(self.do("read", self.box, "UID FETCH %s (FLAGS MODSEQ)" % ",".join(
            map(str, some)), first="NOOP" if polled and not fresh else None, uids=some,
            polled=polled or fresh)[0])

    def silent(self):
        return ".SILENT" if self.rng.random() < SILENT else ""

    def write(self, uid, number):
        flags = flags_of(number)
        self.hear(self.do("write", self.box, "UID STORE %d FLAGS%s (%s)" % (
            uid, self.silent(), flags), uid=uid, flags=flags)[0])

    def swap(self, uid, number):
        flags, limit = flags_of(number), self.known.get(uid, 1)

        def note(op, r):
            op["passed"] = r.ok and not (r.code == "MODIFIED" and uid in uids_of(r.code_args))
        self.hear(self.do("swap", self.box, "UID STORE %d (UNCHANGEDSINCE %d) FLAGS%s (%s)" % (
            uid, limit, self.silent(), flags), uid=uid, flags=flags, limit=limit, note=note)[0])


def append_some(client):
    """New messages without flags; their UIDs."""
    box = client.run.box(BOX)
    uids = []
    for k in range(MESSAGES):
        _, r = client.do("put", box, "APPEND %s " % client.path(box),
                         literal(client.run, mail("register-%d" % k)))
        if r.code == "APPENDUID":
            uids.append(r.code_args[1])
    if len(uids) < MESSAGES:
        there = client.do("search", box, "UID SEARCH ALL", first="NOOP")[1].search()
        uids = sorted(there)[-MESSAGES:]
    return uids


def prepare(setup):
    """The first generation."""
    box = setup.run.box(BOX)
    setup.create(box)
    setup.select(box, condstore(setup.run))
    generation = Generation()
    generation.begin(append_some(setup))
    return generation


def finish(setup):
    box = setup.run.box(BOX)
    setup.select(box, condstore(setup.run), "EXAMINE", "examine")
    setup.do("read", box, "UID FETCH 1:* (FLAGS MODSEQ)", uids="1:*", polled=True)
    setup.do("unselect", None, "CLOSE")
