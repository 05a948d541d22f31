"""work_claims.py: a mailbox as a queue. Clients claim messages with one keyword, all the same,
under UNCHANGEDSINCE; who wins holds the message for a moment and gives it back.

Ops: read (flags and mod-sequence of one message or all, after a NOOP), claim {uid, limit, won},
release {uid}, also after a claim of unknown fate, so that it may be another's that is freed. A
claim is only tried with a number that went with the free message.

After a while all go on to the next few messages: the longer the history of one is, the harder it is
to find an order for it, above all with many ops of unknown fate.
"""
import time

from .wire import uids_of
from .work import Client, condstore

BOX = "claims"
FLAG = "claimed"
MESSAGES = 5   # at a time
MOVE_ON = 240  # seconds
HOLD = 0.003   # seconds, at most


class Claimer(Client):
    workload = BOX
    items = "(FLAGS MODSEQ)"

    def __init__(self, run, number):
        super().__init__(run, number)
        self.box = run.box(self.workload)
        self.known = {}     # uid -> (free?, modseq)
        self.mine = None    # what was won or may have been, until its release is answered
        self.hungry = 0     # looks in a row that showed nothing free
        self.uids = []      # all that there are

    def claiming(self):
        return "+FLAGS.SILENT (%s)" % FLAG

    def releasing(self):
        return "-FLAGS (%s)" % FLAG

    def opened(self):
        self.select(self.box, "(CONDSTORE)")
        self.look([])

    def now(self):
        """The messages that all want at present."""
        part = int((time.monotonic() - self.run.began) // MOVE_ON)
        last = max(len(self.uids) // MESSAGES - 1, 0)
        return self.uids[min(part, last) * MESSAGES:][:MESSAGES]

    def step(self):
        if self.mine is not None:
            self.release()
        elif self.rng.random() < 0.1:
            self.look(self.now())
        else:
            self.try_one()

    def hear(self, op):
        for uid, flags, modseq in op["told"]:
            if modseq is not None and flags is not None:
                self.known[uid] = (FLAG not in flags.split(), modseq)

    def look(self, uids):
        """[]: at all that there are."""
        asked = ",".join(map(str, uids)) or "1:*"
        op, _ = self.do("read", self.box, "UID FETCH %s %s" % (asked, self.items), first="NOOP",
                        uids=uids or asked, polled=True)
        self.hear(op)
        if not uids:
            self.uids = sorted({uid for uid, _, _ in op["told"]})

    def try_one(self):
        free = [u for u in self.now() if self.known.get(u, (False, 0))[0]]
        if not free:
            return self.wait_for_one()
        self.hungry = 0
        # all like the first best, so that they meet
        uid = free[0] if self.rng.random() < 0.7 else self.rng.choice(free)
        limit = self.known[uid][1]

        def note(op, r):
            op["won"] = r.ok and not (r.code == "MODIFIED" and uid in uids_of(r.code_args))
        self.known.pop(uid)
        self.mine = uid  # if the connection breaks: perhaps
        op, _ = self.do("claim", self.box, "UID STORE %d (UNCHANGEDSINCE %d) %s"
                        % (uid, limit, self.claiming()), uid=uid, limit=limit, note=note)
        self.hear(op)
        if op["won"]:
            self.run.over.wait(self.rng.uniform(0, HOLD))
            return None
        self.mine = None
        if uid not in self.known:
            self.look([uid])
        return None

    def wait_for_one(self):
        """A claim of unknown fate may keep a message for ever: after a while somebody frees it."""
        self.hungry += 1
        if self.hungry % 100 == 0 and self.now():
            self.mine = self.rng.choice(self.now())
        else:
            self.run.over.wait(0.005)
            self.look(self.now())

    def release(self):
        uid = self.mine
        op, r = self.do("release", self.box, "UID STORE %d %s" % (uid, self.releasing()),
                        uid=uid)
        if r.ok:
            self.mine = None
        self.hear(op)


def prepare(setup):
    make(setup, BOX)


def make(setup, name):
    box = setup.run.box(name)
    setup.create(box)
    setup.select(box, "(CONDSTORE)")  # some servers keep mod-sequences only from here on
    for k in range(MESSAGES * (1 + int(setup.run.seconds // MOVE_ON))):
        setup.put(box, "claim-%d" % k)


def finish(setup):
    """A last look, in a new session."""
    box = setup.run.box(BOX)
    setup.select(box, condstore(setup.run), "EXAMINE", "examine")
    setup.do("read", box, "UID FETCH 1:* (FLAGS MODSEQ)", uids="1:*", polled=True)
    setup.do("unselect", None, "CLOSE")
